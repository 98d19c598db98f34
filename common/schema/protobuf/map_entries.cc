// See map_entries.h.
#include "common/schema/protobuf/map_entries.h"

#include <algorithm>
#include <map>

namespace proto {
namespace {

namespace pb = google::protobuf;
using Field = pb::FieldDescriptorProto;

bool is_entry_field(const Field &field, const char *name, int number)
{
    return field.name() == name && field.number() == number && field.label() == Field::LABEL_OPTIONAL &&
           field.type() != Field::TYPE_GROUP && !field.has_default_value();
}

std::string entry_name(const Field &field)
{
    return camel_case("_" + field.name()) + "Entry";
}

// has_map_shape, whatever the entry's name.
bool has_map_members(const Field &field, const pb::DescriptorProto &entry)
{
    const int others = entry.nested_type_size() + entry.enum_type_size() + entry.oneof_decl_size() +
                       entry.extension_size() + entry.extension_range_size() + entry.reserved_range_size() +
                       entry.reserved_name_size();

    if (field.label() != Field::LABEL_REPEATED || field.type() == Field::TYPE_GROUP || entry.field_size() != 2 ||
        others > 0) {
        return false;
    }
    const Field &key = entry.field(0);

    return is_entry_field(key, "key", 1) && is_entry_field(entry.field(1), "value", 2) && !key.has_type_name() &&
           key.type() != Field::TYPE_DOUBLE && key.type() != Field::TYPE_FLOAT && key.type() != Field::TYPE_BYTES;
}

std::string last_part(const std::string &name)
{
    return name.substr(name.rfind('.') + 1);
}

// Removes the option map_entry in both spellings, and returns whether it was true.
bool take_claim(pb::DescriptorProto &message)
{
    if (!message.has_options()) {
        return false;
    }
    pb::MessageOptions &options = *message.mutable_options();
    auto &list = *options.mutable_uninterpreted_option();
    bool claimed = options.map_entry();
    const auto take = [&](const pb::UninterpretedOption &option) {
        const bool found = option.name_size() > 0 && option.name(0).name_part() == MAP_ENTRY_ALIAS;

        claimed = claimed || (found && option.identifier_value() == "true");
        return found;
    };

    list.erase(std::remove_if(list.begin(), list.end(), take), list.end());
    options.clear_map_entry();
    return claimed;
}

void keep_claim_as_text(pb::DescriptorProto &message)
{
    pb::UninterpretedOption &option = *message.mutable_options()->add_uninterpreted_option();

    option.add_name()->set_name_part(MAP_ENTRY_ALIAS);
    option.mutable_name(0)->set_is_extension(false);
    option.set_identifier_value("true");
}

struct MapMarker {
    // The fields of one message whose types have one name.
    struct Users {
        Field *last = nullptr;
        int count = 0;
    };

    bool was_descriptor;
    bool proto3;
    std::map<std::string, int> uses = {}; // by absolute type name, or by the last part of a relative one
    MessageSet implicit = {};

    void count(const pb::DescriptorProto &message)
    {
        for (const Field &field : message.field()) {
            const std::string &type = field.type_name();

            uses[type[0] == '.' ? type : last_part(type)]++;
        }
        for (const pb::DescriptorProto &nested : message.nested_type()) {
            count(nested);
        }
    }

    // Karapace drops the option when it prints a descriptor, and names the entry in full, with a leading dot. A list of
    // entries that a person wrote has a relative name, and stays a list.
    bool has_lost_option(const Field &user, const pb::DescriptorProto &nested)
    {
        return proto3 && !was_descriptor && !nested.has_options() && user.type_name()[0] == '.' &&
               uses[nested.name()] == 0 && has_map_shape(user, nested);
    }

    // Confluent's Java library calls the entry of `labels` labelsEntry, and Kafka Connect numbers its entries.
    static bool rename(Field &user, pb::DescriptorProto &entry, std::set<std::string> &taken)
    {
        const std::string name = entry_name(user);

        if (entry.name() != name && !taken.insert(name).second) {
            return false;
        }
        user.set_type_name(user.type_name().substr(0, user.type_name().rfind('.') + 1) + name);
        entry.set_name(name);
        return true;
    }

    // `scope` is the message's full name, and ends with a dot.
    void mark_nested(pb::DescriptorProto &message, const std::string &scope)
    {
        std::map<std::string, Users> users;
        std::set<std::string> taken;

        for (Field &field : *message.mutable_field()) {
            const std::string &type = field.type_name();

            if (!type.empty() && (type[0] != '.' || type.compare(0, type.rfind('.') + 1, scope) == 0)) {
                Users &own = users[last_part(type)];

                own = {&field, own.count + 1};
            }
        }
        for (const pb::DescriptorProto &nested : message.nested_type()) {
            taken.insert(nested.name());
        }
        for (pb::DescriptorProto &nested : *message.mutable_nested_type()) {
            if (!was_descriptor && nested.options().map_entry()) {
                implicit.insert(&nested);
                continue;
            }
            const bool claimed = take_claim(nested);
            const Users own = users[nested.name()];
            const bool has_one_user =
                own.count == 1 && uses[scope + nested.name()] == (own.last->type_name()[0] == '.' ? 1 : 0);

            if (has_one_user && (claimed ? has_map_members(*own.last, nested) && rename(*own.last, nested, taken)
                                         : has_lost_option(*own.last, nested))) {
                nested.mutable_options()->set_map_entry(true);
            } else if (claimed) {
                keep_claim_as_text(nested);
            }
        }
    }

    // `scope` ends with a dot, and is restored.
    void mark(pb::DescriptorProto &message, std::string &scope)
    {
        const size_t outer = scope.size();

        scope += message.name() + ".";
        if (message.nested_type_size() > 0) {
            mark_nested(message, scope);
        }
        for (pb::DescriptorProto &nested : *message.mutable_nested_type()) {
            mark(nested, scope);
        }
        scope.resize(outer);
    }
};

} // namespace

std::string camel_case(const std::string &name)
{
    std::string result;
    char previous = 0;

    for (const char c : name) {
        if (c != '_') {
            result += previous == '_' && c >= 'a' && c <= 'z' ? static_cast<char>(c - 'a' + 'A') : c;
        }
        previous = c;
    }
    return result;
}

bool has_map_shape(const Field &field, const pb::DescriptorProto &entry)
{
    return has_map_members(field, entry) && entry.name() == entry_name(field);
}

MessageSet mark_map_entries(pb::FileDescriptorProto &file, bool was_descriptor)
{
    MapMarker marker{was_descriptor, file.syntax() == "proto3"};
    std::string scope = file.package().empty() ? "." : "." + file.package() + ".";

    for (const pb::DescriptorProto &message : file.message_type()) {
        marker.count(message);
    }
    for (pb::DescriptorProto &message : *file.mutable_message_type()) {
        if (take_claim(message)) {
            keep_claim_as_text(message);
        }
        marker.mark(message, scope);
    }
    return std::move(marker.implicit);
}

} // namespace proto

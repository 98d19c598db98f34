// Whether one schema reads what another writes. Messages are paired by name, and their fields by number.
#include "common/schema/protobuf/tree.h"

namespace proto {
namespace {

// Types of one class can replace each other on the wire. A class is named by one of its types.
Field::Type class_of(const Element &field)
{
    switch (field.field().type()) {
    case Field::TYPE_INT64:
    case Field::TYPE_UINT32:
    case Field::TYPE_UINT64:
    case Field::TYPE_BOOL:
    case Field::TYPE_ENUM:
        return Field::TYPE_INT32;
    case Field::TYPE_SINT64:
        return Field::TYPE_SINT32;
    case Field::TYPE_SFIXED32:
        return Field::TYPE_FIXED32;
    case Field::TYPE_SFIXED64:
        return Field::TYPE_FIXED64;
    case Field::TYPE_STRING:
        return Field::TYPE_BYTES;
    default:
        return field.field().type();
    }
}

bool is_scalar(const Element &field)
{
    return class_of(field) != Field::TYPE_MESSAGE && class_of(field) != Field::TYPE_GROUP;
}

bool is_required(const Element *field)
{
    return field != nullptr && field->field().label() == Field::LABEL_REQUIRED;
}

bool has_label(const Element &field)
{
    return field.oneof == nullptr && (!field.proto3() || field.repeated() || field.field().proto3_optional());
}

// Keeps the end of a long name, so that a finding has room for its remedy.
std::string brief(const std::string &name)
{
    return name.size() > 100 ? "..." + name.substr(name.size() - 97) : name.substr(name[0] == '.' ? 1 : 0);
}

std::string describe(const Element &field)
{
    return "the field " + brief(field.full_name) + " (number " + std::to_string(field.number) + ")";
}

std::string type_of(const Element &field)
{
    if (field.is_like_map()) {
        return "map<" + type_of(*field.type.element->find(1)) + ", " + type_of(*field.type.element->find(2)) + ">";
    }
    return (class_of(field) == Field::TYPE_GROUP ? "group " : "") + brief(field.type_text());
}

// The parameter that Kafka Connect and ksqlDB give a decimal; empty without it.
std::string scale_of(const Element &field)
{
    for (const char *name : {"(confluent.field_meta)", "(.confluent.field_meta)"}) {
        const Option *meta = find_option(field.canonical, name);
        const Option *params = meta != nullptr ? find_option(meta->members, "params") : nullptr;

        for (size_t i = 0; params != nullptr && i < params->members.size(); i++) {
            const Option *key = find_option(params->members[i].members, "key");
            const Option *value = find_option(params->members[i].members, "value");

            if (key != nullptr && value != nullptr && key->text == "scale") {
                return brief(value->text);
            }
        }
    }
    return "";
}

class Comparer {
public:
    Comparer(const Tree &reader, const Tree &writer, schema_comparison *comparison)
        : reader_(reader), writer_(writer), comparison_(comparison), backward_(comparison->reader_is_new)
    {
    }

    void run()
    {
        const Element &read = *reader_.file;
        const Element &written = *writer_.file;

        if (read.full_name != written.full_name) {
            refuse("PACKAGE_CHANGED",
                   "the package" + change('"' + brief(read.full_name) + '"', '"' + brief(written.full_name) + '"') +
                       "; keep it, or use a new subject");
            return;
        }
        pair_declared(*read.scope, written);
        while (!pending_.empty()) { // not by recursion, since a chain of messages may have any length
            compare_messages(*pending_.front().first, *pending_.front().second);
            pending_.pop_front();
        }
    }

private:
    const Tree &reader_;
    const Tree &writer_;
    schema_comparison *comparison_;
    const bool backward_;
    std::deque<std::pair<const Element *, const Element *>> pending_;
    std::map<const Element *, const Element *> reader_of_;
    std::set<const Element *> readers_;

    void refuse(const char *type, const std::string &text)
    {
        schema_comparison_refuse(comparison_, type, "%s", text.c_str());
    }

    void warn(const char *type, const std::string &text)
    {
        schema_comparison_warn(comparison_, type, "%s", text.c_str());
    }

    std::string change(const std::string &read, const std::string &written) const
    {
        return " is " + (backward_ ? written : read) + " in the old schema, but " + (backward_ ? read : written) +
               " in the new one";
    }

    // False if either has another partner, which keeps the work linear.
    bool pair(const Element *read, const Element *written)
    {
        const Element *&partner = reader_of_[written];

        if (partner == nullptr && readers_.insert(read).second) {
            partner = read;
            pending_.emplace_back(read, written);
        }
        return partner == read;
    }

    // A record may be any message of the writer's file, except for the entry of a map.
    void pair_declared(const Element &scope, const Element &parent)
    {
        std::set<const Element *> entries;

        for (const Element *field : parent.children) {
            if (field->is_like_map()) {
                entries.insert(field->type.element);
            }
        }
        for (const Element *written : parent.all(Kind::MESSAGE)) {
            const Element *read = scope.find(written->name);

            if (entries.count(written) > 0) {
                continue;
            }
            if (read != nullptr && read->kind == Kind::MESSAGE && read->file == reader_.file) {
                pair(read, written);
                pair_declared(*read, *written);
            } else {
                refuse("MESSAGE_REMOVED", "the message " + brief(written->full_name) + change("missing", "declared") +
                                              (backward_ ? "; keep it, even if it is unused"
                                                         : "; import it from another file, or use the level BACKWARD"));
            }
        }
    }

    // Returns the type of the finding, or null if the fields' types fit.
    const char *compare_types(const Element &read, const Element &written)
    {
        if (class_of(read) != class_of(written)) {
            return is_scalar(read) && is_scalar(written) ? "FIELD_SCALAR_KIND_CHANGED" : "FIELD_KIND_CHANGED";
        }
        if (read.is_like_map() && written.is_like_map()) { // renaming a map renames its entry
            const char *key = compare_types(*read.type.element->find(1), *written.type.element->find(1));

            return key != nullptr ? key : compare_types(*read.type.element->find(2), *written.type.element->find(2));
        }
        if (!is_scalar(read)) {
            const Element *to = read.type.element;
            const Element *from = written.type.element;

            // An imported message may move to another package, because its fields are compared.
            if (to != nullptr && from != nullptr ? to->name != from->name || !pair(to, from)
                                                 : read.type.absolute() != written.type.absolute()) {
                return "FIELD_NAMED_TYPE_CHANGED";
            }
        }
        return nullptr;
    }

    void compare_labels(const Element &read, const Element &written)
    {
        if (read.repeated() == written.repeated() || !is_scalar(read) || class_of(read) == Field::TYPE_BYTES) {
            return;
        }
        const std::string text = describe(written) +
                                 (read.repeated() ? change("repeated", "singular") : change("singular", "repeated")) +
                                 ", and a singular field ignores packed numbers; add a field with a new number instead";

        // As in Confluent's registry, a label only counts as changed if both fields state one.
        if (has_label(read) && has_label(written)) {
            refuse("FIELD_NUMERIC_LABEL_CHANGED", text);
        } else if (written.repeated()) {
            warn("FIELD_NUMERIC_LABEL_CHANGED", text);
        }
    }

    void compare_fields(const Element &read, const Element &written)
    {
        const std::string scales[] = {scale_of(read), scale_of(written)};

        if (const char *type = compare_types(read, written)) {
            refuse(type, "the type of " + describe(written) + change(type_of(read), type_of(written)) +
                             "; keep the type, or add a field with a new number");
            return;
        }
        compare_labels(read, written);
        if (scales[0] != scales[1] && !scales[0].empty() && !scales[1].empty()) {
            warn("DECIMAL_SCALE_CHANGED", "the scale of " + describe(written) + change(scales[0], scales[1]) +
                                              ", so readers may misplace the decimal point; add a new field instead");
        }
    }

    // The reader keeps one field of a oneof, so the writer must not be able to set two.
    void compare_oneof(const Element &oneof, const Element &message)
    {
        const Element *stayed = nullptr;
        const Element *moved = nullptr;
        const Element *second = nullptr;

        for (const Element *read : oneof.children) {
            const Element *written = writer_.member(message, read->number);

            if (written == nullptr) {
                continue;
            }
            if (written->oneof != nullptr && written->oneof->name == oneof.name) {
                stayed = written;
            } else if (moved == nullptr) {
                moved = written;
            } else if (written->oneof == nullptr || written->oneof != moved->oneof) {
                second = written;
            }
        }
        if (const Element *other = second != nullptr ? second : stayed; moved != nullptr && other != nullptr) {
            refuse(second != nullptr ? "MULTIPLE_FIELDS_MOVED_TO_ONEOF" : "FIELD_MOVED_TO_EXISTING_ONEOF",
                   describe(*moved) +
                       change("in the oneof " + brief(oneof.name) + " with " + brief(other->name), "separate") +
                       ", so one of two values would be lost; leave it where it was, and add a new field");
        }
    }

    void compare_messages(const Element &reading, const Element &writing)
    {
        std::map<int, const Element *> members = writing.numbered;

        if (const auto found = writer_.extensions.find(writing.full_name); found != writer_.extensions.end()) {
            members.insert(found->second.begin(), found->second.end());
        }
        std::map<const Element *, const Element *> renamed; // a writer's oneof, and the reader's that has its fields

        for (const auto &[number, read] : reading.numbered) {
            if (const Element *written = writing.find(number);
                written != nullptr && written->oneof != nullptr && read->oneof != nullptr) {
                renamed[written->oneof] = read->oneof;
            }
        }
        for (const auto &[number, written] : members) {
            const Element *read = reader_.member(reading, number);
            const Element *oneof = written->oneof != nullptr ? reading.find(written->oneof->name) : nullptr;

            if (oneof == nullptr && read == nullptr) {
                oneof = renamed[written->oneof];
            }
            if (read != nullptr) {
                compare_fields(*read, *written);
            } else if (is_required(written)) {
                refuse("REQUIRED_FIELD_REMOVED", describe(*written) + change("missing", "required") +
                                                     (backward_ ? "; keep it" : "; make it optional"));
            }
            if (oneof != nullptr && oneof->kind == Kind::ONEOF && (read == nullptr || read->oneof != oneof)) {
                refuse("ONEOF_FIELD_REMOVED",
                       "in the oneof " + brief(oneof->name) + ", " + describe(*written) + change("missing", "present") +
                           (backward_ ? "; keep it there" : "; add it outside, or use the level BACKWARD"));
            }
        }
        for (const auto &[number, read] : reading.numbered) {
            const Element *written = writing.find(number);

            if (is_required(read) && !is_required(written)) {
                refuse("REQUIRED_FIELD_ADDED", describe(*read) +
                                                   change("required", written != nullptr ? "not required" : "missing") +
                                                   (backward_ ? "; make it optional" : "; keep it required"));
            }
        }
        for (const Element *oneof : reading.all(Kind::ONEOF)) {
            compare_oneof(*oneof, writing);
        }
    }
};

} // namespace

void compare(const Tree &reader, const Tree &writer, schema_comparison *comparison)
{
    Comparer(reader, writer, comparison).run();
}

} // namespace proto

// The positions of nested messages, which depend on how the entries of maps are declared. See map_entries.h.
#include "common/schema/protobuf/tree.h"

namespace proto {
namespace {

// The entries of the message's maps, and of lists that identities take for maps.
std::set<const Element *> entries_of(const Element &message)
{
    std::set<const Element *> entries;

    for (const Element *field : message.children) {
        if (field->is_like_map() && (field->type.element->is_map_entry() || field->type.element->canonical.empty())) {
            entries.insert(field->type.element);
        }
    }
    return entries;
}

// The messages that a field of another message has as its type. Such a part is rarely sent as a record.
void collect_parts(const Element &parent, std::set<const Element *> &parts)
{
    for (const Element *child : parent.children) {
        if (child->kind == Kind::MESSAGE) {
            collect_parts(*child, parts);
        } else if (child->kind == Kind::FIELD && child->type.element != &parent) {
            parts.insert(child->type.element);
        }
    }
}

// Describes the messages whose positions depend on the entries of maps.
struct Describer {
    enum schema_form form;
    bool folded; // declared entries count as `map<>` fields
    std::set<const Element *> ignored = {};
    std::string out = {};

    // `path` has the number of counted entries before each enclosing message.
    void describe(const Element &parent, const std::string &path, bool follows_implicit)
    {
        const Elements messages = parent.all(Kind::MESSAGE);
        const auto entries = messages.empty() ? std::set<const Element *>() : entries_of(parent);
        int counted = 0;

        for (const Element *message : messages) {
            if (entries.count(message) > 0) {
                follows_implicit = follows_implicit || message->is_implicit;
                counted += message->is_implicit || (message->is_map_entry() && folded) ? 0 : 1;
                continue;
            }
            const std::string own = counted > 0 || !path.empty() ? path + "+" + std::to_string(counted) : "";

            if (ignored.count(message) == 0) {
                add(*message, own, follows_implicit);
            }
            describe(*message, own, follows_implicit);
        }
    }

    void add(const Element &message, const std::string &path, bool follows_implicit)
    {
        if (form == SCHEMA_FORM_AMBIGUITY || form == SCHEMA_FORM_RECORD_AMBIGUITY) {
            out = out.empty() && follows_implicit ? message.full_name.substr(1) : out;
        } else if (!path.empty()) {
            out += message.full_name + path + "\n";
        }
    }
};

void move_implicit_entries(const Element &message, pb::DescriptorProto &copy)
{
    const Elements nested = message.all(Kind::MESSAGE);
    auto &list = *copy.mutable_nested_type();
    MessageSet implicit;

    for (int i = 0; i < list.size(); i++) {
        move_implicit_entries(*nested[i], list[i]);
        if (nested[i]->is_implicit) {
            implicit.insert(&list[i]);
        }
    }
    std::stable_partition(list.pointer_begin(), list.pointer_end(),
                          [&](const pb::DescriptorProto *each) { return implicit.count(each) == 0; });
}

} // namespace

// With normalize.schemas, Java's serializer counts no entry. Python's sends a descriptor and counts them all, but its
// users set that option to get the version of their .proto file, which harms only a message that is sent as a record.
bool folds_all_entries(const Tree &tree, enum schema_form form)
{
    if (form != SCHEMA_FORM_NORMALIZED && form != SCHEMA_FORM_NORMALIZED_POSITIONS) {
        return form == SCHEMA_FORM_FOLDED;
    }
    return !tree.was_descriptor || tree.was_javas_descriptor ||
           describe_positions(tree, SCHEMA_FORM_RECORD_POSITIONS).empty();
}

// Only an entry that another message follows must stay a message. The others become `map<>`, because the parser of
// Confluent's Go client refuses the option map_entry.
std::set<const Element *> entries_to_declare(const Element &message)
{
    std::set<const Element *> declared;
    Elements pending;

    for (const Element *nested : message.all(Kind::MESSAGE)) {
        if (!nested->is_map_entry()) {
            declared.insert(pending.begin(), pending.end());
            pending.clear();
        } else if (!nested->is_implicit) {
            pending.push_back(nested);
        }
    }
    return declared;
}

std::string describe_positions(const Tree &tree, enum schema_form form)
{
    Describer describer{form, folds_all_entries(tree, form)};

    if (form == SCHEMA_FORM_RECORD_POSITIONS || form == SCHEMA_FORM_RECORD_AMBIGUITY) {
        collect_parts(*tree.file, describer.ignored);
    }
    describer.describe(*tree.file, "", false);
    return describer.out;
}

std::string serialize(const Tree &tree, enum schema_form form)
{
    pb::FileDescriptorProto file = tree.file->as<pb::FileDescriptorProto>();
    const Elements messages = tree.file->all(Kind::MESSAGE);

    if (tree.undefined.first != nullptr && !tree.missing_imports.empty()) {
        tree.refuse_undefined(*tree.undefined.first, tree.undefined.second);
    }
    remove_imports(file, tree.missing_imports);
    for (int i = 0; form == SCHEMA_FORM_SERIALIZED && i < file.message_type_size(); i++) {
        move_implicit_entries(*messages[i], *file.mutable_message_type(i));
    }
    return file.SerializePartialAsString();
}

} // namespace proto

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

// With normalize.schemas, Java's serializer counts no entry. Python's counts them all, and sends a descriptor.
bool folds_all_entries(const Tree &tree, enum schema_form form)
{
    return (form == SCHEMA_FORM_NORMALIZED || form == SCHEMA_FORM_NORMALIZED_POSITIONS) &&
           (!tree.was_descriptor || tree.was_javas_descriptor);
}

void describe_nested(const Tree &tree, const Element &parent, enum schema_form form, std::string &out)
{
    const std::set<const Element *> entries = entries_of(parent);
    int counted = 0;
    bool follows_implicit = false;

    for (const Element *message : parent.all(Kind::MESSAGE)) {
        if (entries.count(message) > 0) {
            follows_implicit = follows_implicit || message->is_implicit;
            counted += message->is_implicit || (message->is_map_entry() && folds_all_entries(tree, form)) ? 0 : 1;
            continue;
        }
        if (form == SCHEMA_FORM_AMBIGUITY) {
            out = out.empty() && follows_implicit ? message->full_name.substr(1) : out;
        } else if (counted > 0) {
            out += message->full_name + "+" + std::to_string(counted) + "\n";
        }
        describe_nested(tree, *message, form, out);
    }
}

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

// Only an entry that another message follows must stay a message. The others become `map<>`, because the parser of
// Confluent's Go client refuses the option map_entry.
std::set<const Element *> entries_to_declare(const Tree &tree, const Element &message, enum schema_form form)
{
    std::set<const Element *> declared;
    Elements pending;

    for (const Element *nested : folds_all_entries(tree, form) ? Elements() : message.all(Kind::MESSAGE)) {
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
    std::string out;

    describe_nested(tree, *tree.file, form, out);
    return out;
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

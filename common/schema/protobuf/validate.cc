// The checks of a new schema that descriptor.cc leaves out. Without them, a consumer's library would refuse the schema
// after records were written with it.
#include "common/schema/protobuf/tree.h"

namespace proto {
namespace {

// `ranges` are sorted and disjoint.
bool contains(const Ranges &ranges, int64_t number)
{
    const auto after = std::upper_bound(ranges.begin(), ranges.end(), Ranges::value_type(number, INT64_MAX));

    return after != ranges.begin() && number <= std::prev(after)->second;
}

void check_reservations(const Element &parent, Kind members, int64_t lowest)
{
    const std::vector<std::string> listed = parent.reserved_names();
    const std::set<std::string> names(listed.begin(), listed.end());
    Ranges ranges = parent.reserved_ranges();

    for (const auto &range : parent.extension_ranges()) {
        ranges.push_back(range);
    }
    std::sort(ranges.begin(), ranges.end());
    for (const auto &[first, last] : ranges) {
        if (first < lowest || last < first) {
            parent.refuse("has an invalid or overlapping range that begins at " + std::to_string(first));
        }
        lowest = last + 1;
    }
    if (names.size() < listed.size()) {
        parent.refuse("reserves a name twice");
    }
    for (const Element *member : parent.all(members)) {
        if (contains(ranges, member->number)) {
            member->refuse("has the number " + std::to_string(member->number) + ", which is reserved; choose another");
        }
        if (names.count(member->name) > 0) {
            member->refuse("has a reserved name; choose another");
        }
    }
}

void check_field(const Element &element)
{
    const Field &field = element.field();
    const auto type = static_cast<pb::FieldDescriptor::Type>(field.type());

    if (element.proto3() &&
        (field.label() == Field::LABEL_REQUIRED || field.has_default_value() || field.type() == Field::TYPE_GROUP)) {
        element.refuse("cannot be required, be a group or have a default in proto3");
    }
    if (field.has_default_value() && (element.repeated() || !default_of(element))) {
        element.refuse("has a default that does not fit its type");
    }
    if (field.options().packed() && !(element.repeated() && pb::FieldDescriptor::IsTypePackable(type))) {
        element.refuse("is packed, but is not a repeated number");
    }
    if (field.type() == Field::TYPE_MESSAGE && element.type.element->is_map_entry() && !element.is_like_map()) {
        element.refuse("has the type of a map's entry, but is not that map");
    }
}

struct Validator {
    const Tree &tree;
    std::map<const Element *, Ranges> extension_ranges; // sorted

    void check_extension(const Element &extension)
    {
        const Element &target = *extension.target.element;
        Ranges &ranges = extension_ranges[&target];

        if (ranges.empty()) {
            ranges = target.extension_ranges();
            std::sort(ranges.begin(), ranges.end());
        }
        if (!contains(ranges, extension.number)) {
            extension.refuse("has a number that is in no extension range of " + target.title());
        }
        const Element *first = tree.member(target, extension.number);

        if (first != &extension && first->file == extension.file) {
            extension.refuse("has the number of " + first->title());
        }
        if (extension.field().label() == Field::LABEL_REQUIRED) {
            extension.refuse("cannot be required");
        }
        check_field(extension);
    }

    void check(const Element &element)
    {
        if (element.kind == Kind::MESSAGE) {
            check_reservations(element, Kind::FIELD, 1);
        } else if (element.kind == Kind::ENUM) {
            // Kafka Connect writes proto3 enums that do not begin with 0, and drops the option allow_alias.
            check_reservations(element, Kind::VALUE, INT32_MIN);
        } else if (element.kind == Kind::FIELD) {
            check_field(element);
        } else if (element.kind == Kind::EXTENSION) {
            check_extension(element);
        } else if (element.kind == Kind::RANGE && element.proto3()) {
            element.refuse("is not allowed in proto3");
        }
        for (const Element *child : element.children) {
            check(*child);
        }
    }
};

} // namespace

void validate(const Tree &tree)
{
    Validator{tree, {}}.check(*tree.file);
}

} // namespace proto

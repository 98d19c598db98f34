/* Recognizes the messages that are the entries of maps, in all their spellings. C++ only.
 *
 * A record names its message by position. An entry that a schema declares as a message has a position for every
 * reader. One that `map<>` declares has none for Confluent's Java library (docs/decisions/0092-schema-registry.md). */
#ifndef PROTOBUF_MAP_ENTRIES_H
#define PROTOBUF_MAP_ENTRIES_H

#include <google/protobuf/descriptor.pb.h>

#include <set>
#include <string>

namespace proto {

// Newer parsers refuse the option map_entry, which Confluent's registry prints, so they get it under this name. It has
// the same length, which keeps the columns in error messages right.
const char MAP_ENTRY_ALIAS[] = "mAp_eNtRy";

using MessageSet = std::set<const google::protobuf::DescriptorProto *>;

// The default JSON name of a field.
std::string camel_case(const std::string &name);
// Whether `entry` is what the compiler would generate if `field` were a map, apart from the option map_entry.
bool has_map_shape(const google::protobuf::FieldDescriptorProto &field, const google::protobuf::DescriptorProto &entry);

// Leaves the option map_entry on exactly the messages that compilers accept as entries, and gives them the names that
// compilers demand. Any other message that claims to be one keeps MAP_ENTRY_ALIAS as an uninterpreted option. Returns
// the entries that `map<>` declares.
MessageSet mark_map_entries(google::protobuf::FileDescriptorProto &file, bool was_descriptor);

} // namespace proto

#endif

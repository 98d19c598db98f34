/* Spellings that Confluent's Java library writes and reads, but libprotobuf does not. C++ only. */
#ifndef PROTOBUF_SPELLINGS_H
#define PROTOBUF_SPELLINGS_H

#include <google/protobuf/descriptor.pb.h>

#include <string>
#include <string_view>

namespace proto {

// Kafka Connect derives packages such as `my-db.2024.orders`. Whether `part` may be one part of a package.
bool is_package_part(std::string_view part);
// Replaces the parts of a dotted name that only a package may have by identifiers, and back.
std::string escape_name(std::string_view name);
std::string unescape_name(std::string_view name);

// The text with escaped packages, with quotes around the defaults of bytes, and with -Infinity as a number. Lines keep
// their numbers.
std::string respell(std::string_view text);
// Applies `change` to the file's package and to every name that can contain a package.
void change_names(google::protobuf::FileDescriptorProto &file, std::string (*change)(std::string_view name));

} // namespace proto

#endif

/* Reads one Protobuf file, as text or as a descriptor in base64, within limits that protect libprotobuf. C++ only. */
#ifndef PROTOBUF_READER_H
#define PROTOBUF_READER_H

#include "common/schema/protobuf/map_entries.h"

extern "C" {
#include "common/schema/format.h"
}

#include <google/protobuf/descriptor.pb.h>
#include <google/protobuf/io/tokenizer.h>
#include <google/protobuf/io/zero_copy_stream_impl_lite.h>
#include <google/protobuf/stubs/common.h>
#if GOOGLE_PROTOBUF_VERSION >= 4022000
#include <absl/log/globals.h>
#endif

namespace proto {

namespace pb = google::protobuf;

#if GOOGLE_PROTOBUF_VERSION >= 4022000
#define ON_ERROR RecordError
using Text = absl::string_view;

// The level is the process's, and stays: nothing else of ours logs through Abseil.
struct LogSilencer {
    LogSilencer() { absl::SetMinLogLevel(absl::LogSeverityAtLeast::kFatal); }
};

// These versions refuse names that collide in JSON even in proto2, although registries hold such schemas.
template <typename Options> void allow_similar_names(Options *options)
{
#pragma GCC diagnostic push
#pragma GCC diagnostic ignored "-Wdeprecated-declarations"
    options->set_deprecated_legacy_json_field_conflicts(true);
#pragma GCC diagnostic pop
}
#else
#define ON_ERROR AddError
using Text = const std::string &;
using pb::LogSilencer;

template <typename Options> void allow_similar_names(Options * /* options */) {}
#endif

using Field = pb::FieldDescriptorProto;

// Limit of all files. libprotobuf stores the full name of every message, field and enum value.
const size_t DECLARED_SIZE_MAX = 64U << 20;
const size_t DECLARATION_SIZE = 256; // without the name

// Returns the status of `work`, or of what libprotobuf throws when memory is exhausted or, in version 3, a check fails.
template <typename Work> enum status guarded(schema_problem *problem, Work work)
{
    const LogSilencer silencer;

    try {
        return work();
    } catch (const std::bad_alloc &) {
        return schema_fail(problem, STATUS_TOO_LARGE, "the schema needs too much memory");
    } catch (const std::exception &error) {
        return schema_fail(problem, STATUS_INVALID, "libprotobuf refuses the schema: %s", error.what());
    }
}

// Both return null for an unknown path. A reference takes precedence over a built-in file.
string built_in(const std::string &path);
string imported_text(const schema_file *files, size_t count, const std::string &path);

// Removes the imports of these paths, and the repetitions of others.
void remove_imports(pb::FileDescriptorProto &file, const std::set<std::string> &paths);

// Keeps the first error in the file.
struct Reader : pb::io::ErrorCollector, pb::DescriptorPool::ErrorCollector {
    const std::string &path;
    schema_problem *problem;
    enum status status = STATUS_OK;
    bool strict = false; // refuses invalid escapes, which Karapace stores in the options of fields
    bool was_descriptor = false;
    bool lacked_labels = false;
    MessageSet implicit_entries; // those that `map<>` declares in the file that was read

    Reader(const std::string &file_path, schema_problem *first_problem) : path(file_path), problem(first_problem) {}

    // A text's type names stay unresolved, and its options uninterpreted, except for map_entry.
    enum status read(string text, pb::FileDescriptorProto *file);
    enum status fail(enum status error, std::string what);
    void refuse_depth();
    void ON_ERROR(int line, int column, Text what) override;
    void ON_ERROR(Text file, Text element, const pb::Message *descriptor, ErrorLocation location, Text what) override;

private:
    void refuse_editions();
    std::string prepare(string text);
    void read_text(string text, pb::FileDescriptorProto *file);
    void read_respelled(string text, pb::FileDescriptorProto *file);
    void read_descriptor(struct bytes bytes, pb::FileDescriptorProto *file);
};

} // namespace proto

#endif

// Builds the model of model.h with libprotobuf, which parses the files and resolves their type names. The library
// recurses without limit and takes quadratic time or memory for some schemas, so its input is bounded and simplified.
// That also hides where its versions differ: see docs/decisions/0068-decoding-records.md.
#include "common/schema/protobuf/reader.h"
#include "common/schema/protobuf/spellings.h"

extern "C" {
#include "common/schema/protobuf/model.h"
#include "common/schema/protobuf/protobuf.h"
}

#include <map>
#include <set>
#include <vector>

namespace proto {
namespace {

constexpr char VALUE_SEPARATOR[] = "_vAlUe_";

// The value of a boolean option that the parser has left uninterpreted, else `otherwise`.
template <typename Options> bool option_of(const Options &options, const char *name, bool otherwise)
{
    for (const pb::UninterpretedOption &option : options.uninterpreted_option()) {
        if (option.name_size() == 1 && !option.name(0).is_extension() && option.name(0).name_part() == name) {
            return option.identifier_value() == "true";
        }
    }
    return otherwise;
}

// Removes from a file what does not affect its payloads, and makes it proto2. So an option needs no definition, and the
// library does not refuse names that newer compilers and registries accept in proto3.
struct Simplifier {
    Reader &reader;
    size_t &declared;
    bool proto3;

    // Returns the size of the full name.
    size_t declare(size_t scope, const std::string &name)
    {
        declared += DECLARATION_SIZE + scope + name.size();
        if (declared > DECLARED_SIZE_MAX) {
            reader.fail(STATUS_TOO_LARGE, "the schema declares too many names, or names that are too long");
        }
        return scope + name.size() + 1;
    }

    void simplify(pb::EnumDescriptorProto &values, size_t scope)
    {
        scope = declare(scope, values.name());
        values.clear_options();
        values.mutable_options()->set_allow_alias(true);
        allow_similar_names(values.mutable_options());
        values.clear_reserved_range();
        values.clear_reserved_name();
        for (pb::EnumValueDescriptorProto &value : *values.mutable_value()) {
            if (reader.status != STATUS_OK) {
                return; // the longer names would take more memory than the limit allows
            }
            value.clear_options();
            // Java lets the enums of one scope share the names of values.
            value.set_name(values.name() + VALUE_SEPARATOR + value.name());
            declare(scope, value.name());
        }
    }

    // The option `deprecated`, which is valid on any field, tells the model that it is packed if its type allows that.
    void simplify(pb::FieldDescriptorProto &field, size_t scope)
    {
        const pb::FieldOptions &options = field.options();
        const bool packed = option_of(options, "packed", options.has_packed() ? options.packed() : proto3);

        // Only a descriptor can have such a name, which JSON would confuse with a field's number.
        if (field.name()[0] >= '0' && field.name()[0] <= '9') {
            reader.fail(STATUS_INVALID, "the field name " + field.name() + " begins with a digit");
        }
        if (field.number() >= pb::FieldDescriptor::kFirstReservedNumber &&
            field.number() <= pb::FieldDescriptor::kLastReservedNumber) {
            reader.fail(STATUS_INVALID, field.name().substr(0, 100) + ": field numbers 19000 to 19999 are reserved");
        }
        declare(scope, field.name());
        field.clear_options();
        field.mutable_options()->set_deprecated(packed);
        field.clear_proto3_optional(); // the field stays in a oneof of its own
        field.clear_default_value();
    }

    // The option `deprecated` tells the model that `map<>` has declared the message.
    void simplify(pb::DescriptorProto &message, size_t scope, int depth)
    {
        const bool is_map_entry = message.options().map_entry();

        if (depth == SCHEMA_INDEXES_MAX) {
            reader.refuse_depth();
        }
        scope = declare(scope, message.name());
        message.clear_options();
        message.mutable_options()->set_map_entry(is_map_entry);
        message.mutable_options()->set_deprecated(reader.implicit_entries.count(&message) > 0);
        allow_similar_names(message.mutable_options());
        message.clear_extension();
        message.clear_extension_range();
        message.clear_reserved_range();
        message.clear_reserved_name();
        for (pb::OneofDescriptorProto &oneof : *message.mutable_oneof_decl()) {
            declare(scope, oneof.name());
            oneof.clear_options();
        }
        for (pb::FieldDescriptorProto &field : *message.mutable_field()) {
            simplify(field, scope);
        }
        for (pb::EnumDescriptorProto &values : *message.mutable_enum_type()) {
            simplify(values, scope);
        }
        for (pb::DescriptorProto &nested : *message.mutable_nested_type()) {
            simplify(nested, scope, depth + 1);
        }
    }

    // Takes only what is needed, since newer versions know further members, such as the edition.
    void simplify(pb::FileDescriptorProto &file)
    {
        pb::FileDescriptorProto whole;

        whole.Swap(&file);
        file.set_name(reader.path.empty() ? "the schema" : reader.path);
        file.set_package(whole.package());
        file.mutable_dependency()->Swap(whole.mutable_dependency());
        file.mutable_public_dependency()->Swap(whole.mutable_public_dependency());
        file.mutable_enum_type()->Swap(whole.mutable_enum_type());
        file.mutable_message_type()->Swap(whole.mutable_message_type());
        for (pb::EnumDescriptorProto &values : *file.mutable_enum_type()) {
            simplify(values, file.package().size());
        }
        for (pb::DescriptorProto &message : *file.mutable_message_type()) {
            simplify(message, file.package().size(), 1);
        }
        change_names(file, escape_name);
    }
};

class Loader {
public:
    Loader(const schema_file *files, size_t count, protobuf_schema *schema, schema_problem *problem)
        : files_(files), count_(count), schema_(schema), problem_(problem)
    {
    }

    enum status run()
    {
        const schema_file &last = files_[count_ - 1];
        const pb::FileDescriptor *file = nullptr;
        const enum status status = load(std::string(last.name.data, last.name.data + last.name.size), last.text, &file);

        if (status != STATUS_OK || file == nullptr) {
            return status;
        }
        schema_->file.nested = allocate<protobuf_message *>(file->message_type_count());
        for (int i = 0; i < file->message_type_count(); i++) {
            schema_->file.nested[schema_->file.nested_count++] = model_of(file->message_type(i));
        }
        schema_->messages = allocate<protobuf_message *>(messages_.size());
        for (const auto &entry : messages_) {
            schema_->messages[schema_->message_count++] = entry.second;
        }
        schema_->enums = allocate<protobuf_enum *>(enums_.size());
        for (const auto &entry : enums_) {
            schema_->enums[schema_->enum_count++] = entry.second;
        }
        return STATUS_OK;
    }

private:
    const schema_file *files_;
    size_t count_;
    protobuf_schema *schema_;
    schema_problem *problem_;
    size_t declared_ = 0;
    pb::DescriptorPool pool_;
    std::set<std::string> begun_; // paths; the pool has those that are complete
    std::map<const pb::Descriptor *, protobuf_message *> messages_;
    std::map<const pb::EnumDescriptor *, protobuf_enum *> enums_;

    enum status load_import(const std::string &path, Reader &importer)
    {
        const pb::FileDescriptor *file = pool_.FindFileByName(path);

        if (file != nullptr) {
            return STATUS_OK;
        }
        if (begun_.count(path) > 0) {
            return importer.fail(STATUS_INVALID, "the import of \"" + path + "\" is circular");
        }
        return load(path, imported_text(files_, count_, path), &file);
    }

    enum status load(const std::string &path, string text, const pb::FileDescriptor **file)
    {
        Reader reader(path, problem_);
        pb::FileDescriptorProto proto;

        begun_.insert(path);
        if (reader.read(text, &proto) != STATUS_OK) {
            return reader.status;
        }
        const bool proto3 = proto.syntax() == "proto3";
        std::set<std::string> missing; // a file may be imported only for its options

        for (const std::string &import : proto.dependency()) {
            if (imported_text(files_, count_, import).data == nullptr) {
                missing.insert(import);
            }
        }
        remove_imports(proto, missing);
        Simplifier{reader, declared_, proto3}.simplify(proto);
        for (int i = 0; i < proto.dependency_size() && reader.status == STATUS_OK; i++) {
            reader.status = load_import(proto.dependency(i), reader);
        }
        if (reader.status != STATUS_OK || (*file = pool_.BuildFileCollectingErrors(proto, &reader)) == nullptr) {
            const enum status status = reader.fail(STATUS_INVALID, "the schema is invalid");

            return missing.empty() || strstr(problem_->text, "is not defined") == nullptr
                       ? status
                       : schema_fail(problem_, status, "%s; the import \"%s\" is not among the schema's references",
                                     problem_->text, missing.begin()->c_str());
        }
        for (int i = 0; i < (*file)->message_type_count(); i++) {
            fill((*file)->message_type(i), proto3, reader);
        }
        return reader.status;
    }

    template <typename Item> Item *allocate(size_t count)
    {
        return static_cast<Item *>(arena_need(&schema_->arena, count, sizeof(Item[1])));
    }

    string copy(Text text) { return arena_copy_string(&schema_->arena, {text.data(), text.size()}); }

    string copy_name(Text name) { return copy(unescape_name({name.data(), name.size()})); }

    // A message is filled with the file that declares it.
    protobuf_message *model_of(const pb::Descriptor *descriptor)
    {
        protobuf_message *&message = messages_[descriptor];

        if (message == nullptr) {
            message = allocate<protobuf_message>(1);
        }
        return message;
    }

    protobuf_enum *model_of(const pb::EnumDescriptor *descriptor)
    {
        protobuf_enum *&values = enums_[descriptor];

        if (values == nullptr) {
            values = allocate<protobuf_enum>(1);
            values->name = copy_name(descriptor->full_name());
            values->by_number = allocate<protobuf_name>(descriptor->value_count());
            for (int i = 0; i < descriptor->value_count(); i++) {
                const pb::EnumValueDescriptor *value = descriptor->value(i);
                const size_t prefix = descriptor->name().size() + sizeof(VALUE_SEPARATOR) - 1;

                values->by_number[values->count++] = {copy(value->name().substr(prefix)), value->number(), i};
            }
        }
        return values;
    }

    static protobuf_label label_of(const pb::FieldDescriptor *field, bool proto3)
    {
        if (field->is_repeated()) {
            return field->is_map() ? PROTOBUF_MAP : PROTOBUF_REPEATED;
        }
        if (field->is_required()) {
            return PROTOBUF_REQUIRED;
        }
        return proto3 && field->message_type() == nullptr && field->containing_oneof() == nullptr ? PROTOBUF_IMPLICIT
                                                                                                  : PROTOBUF_OPTIONAL;
    }

    void fill(const pb::Descriptor *descriptor, bool proto3, Reader &reader)
    {
        protobuf_message *message = model_of(descriptor);

        message->name = copy_name(descriptor->full_name());
        message->is_map_entry = descriptor->options().map_entry();
        message->is_implicit = descriptor->options().deprecated();
        message->oneof_count = descriptor->oneof_decl_count();
        message->fields = allocate<protobuf_field>(descriptor->field_count());
        for (int i = 0; i < descriptor->field_count(); i++) {
            const pb::FieldDescriptor *from = descriptor->field(i);
            const pb::OneofDescriptor *oneof = from->containing_oneof();
            protobuf_field &field = message->fields[message->field_count++];

            // In version 35, is_map() aborts for such a field.
            if (from->type() == pb::FieldDescriptor::TYPE_GROUP && from->message_type()->options().map_entry()) {
                reader.fail(STATUS_INVALID, std::string(from->name()) + ": groups cannot be map entries");
                return;
            }
            field.name = copy(from->name());
            field.json_name = copy(from->json_name());
            field.message = from->message_type() != nullptr ? model_of(from->message_type()) : nullptr;
            field.values = from->enum_type() != nullptr ? model_of(from->enum_type()) : nullptr;
            field.number = from->number();
            field.oneof = oneof != nullptr && oneof->field_count() > 1 ? oneof->index() : PROTOBUF_NO_ONEOF;
            field.type = static_cast<protobuf_type>(from->type());
            field.label = label_of(from, proto3);
            field.packed = from->is_packable() && from->options().deprecated();
        }
        message->nested = allocate<protobuf_message *>(descriptor->nested_type_count());
        for (int i = 0; i < descriptor->nested_type_count(); i++) {
            message->nested[message->nested_count++] = model_of(descriptor->nested_type(i));
            fill(descriptor->nested_type(i), proto3, reader);
        }
    }
};

} // namespace
} // namespace proto

enum status protobuf_model_load(const schema_file *files, size_t count, protobuf_schema *schema,
                                schema_problem *problem)
{
    return proto::guarded(problem, [=] { return proto::Loader(files, count, schema, problem).run(); });
}

size_t protobuf_imports(string text, struct arena *arena, string **names)
{
    const std::string path;
    google::protobuf::FileDescriptorProto file; // out here, `pb` is also a namespace of newer versions
    schema_problem problem;
    size_t count = 0;

    if (proto::guarded(&problem, [&] { return proto::Reader(path, &problem).read(text, &file); }) != STATUS_OK) {
        return 0;
    }
    *names = static_cast<string *>(arena_alloc_array(arena, file.dependency_size(), sizeof(string)));
    for (const std::string &import : file.dependency()) {
        void *name = *names != nullptr ? arena_alloc(arena, import.size() + 1) : nullptr;

        if (name == nullptr) {
            return 0;
        }
        if (proto::built_in(import).data == nullptr) {
            (*names)[count++] = {static_cast<char *>(memcpy(name, import.data(), import.size())), import.size()};
        }
    }
    return count;
}

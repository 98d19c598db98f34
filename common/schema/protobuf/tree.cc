// See tree.h.
#include "common/schema/protobuf/tree.h"

#include "common/schema/protobuf/spellings.h"

namespace proto {
namespace {

const size_t FULL_NAME_MAX = 1024;
const int PACKAGE_PARTS_MAX = 32;

// The names and numbers of descriptor.proto, whose installed version may be older than a client's.
const char STANDARD_OPTIONS[] = R"(syntax = "proto3"; package google.protobuf;
message FileOptions { string java_package = 1; string java_outer_classname = 8; Mode optimize_for = 9;
    bool java_multiple_files = 10; string go_package = 11; bool cc_generic_services = 16;
    bool java_generic_services = 17; bool py_generic_services = 18; bool java_generate_equals_and_hash = 20;
    bool deprecated = 23; bool java_string_check_utf8 = 27; bool cc_enable_arenas = 31; string objc_class_prefix = 36;
    string csharp_namespace = 37; string swift_prefix = 39; string php_class_prefix = 40; string php_namespace = 41;
    bool php_generic_services = 42; string php_metadata_namespace = 44; string ruby_package = 45; }
message MessageOptions { bool message_set_wire_format = 1; bool no_standard_descriptor_accessor = 2;
    bool deprecated = 3; bool map_entry = 7; bool deprecated_legacy_json_field_conflicts = 11; }
message FieldOptions { CType ctype = 1; bool packed = 2; bool deprecated = 3; bool lazy = 5; JSType jstype = 6;
    bool weak = 10; bool unverified_lazy = 15; bool debug_redact = 16; Retention retention = 17;
    repeated Target targets = 19; }
message OneofOptions {}
message ExtensionRangeOptions {}
message EnumOptions { bool allow_alias = 2; bool deprecated = 3; bool deprecated_legacy_json_field_conflicts = 6; }
message EnumValueOptions { bool deprecated = 1; bool debug_redact = 3; }
message ServiceOptions { bool deprecated = 33; }
message MethodOptions { bool deprecated = 33; Level idempotency_level = 34; }
enum Mode { SPEED = 1; CODE_SIZE = 2; LITE_RUNTIME = 3; }
enum CType { STRING = 0; CORD = 1; STRING_PIECE = 2; }
enum JSType { JS_NORMAL = 0; JS_STRING = 1; JS_NUMBER = 2; }
enum Retention { RETENTION_UNKNOWN = 0; RETENTION_RUNTIME = 1; RETENTION_SOURCE = 2; }
enum Target { TARGET_TYPE_UNKNOWN = 0; TARGET_TYPE_FILE = 1; TARGET_TYPE_EXTENSION_RANGE = 2; TARGET_TYPE_MESSAGE = 3;
    TARGET_TYPE_FIELD = 4; TARGET_TYPE_ONEOF = 5; TARGET_TYPE_ENUM = 6; TARGET_TYPE_ENUM_ENTRY = 7;
    TARGET_TYPE_SERVICE = 8; TARGET_TYPE_METHOD = 9; }
enum Level { IDEMPOTENCY_UNKNOWN = 0; NO_SIDE_EFFECTS = 1; IDEMPOTENT = 2; })";

// In the order of Kind.
const struct {
    const char *noun;
    const char *options;
} KINDS[] = {{"package", ""},
             {"file", "FileOptions"},
             {"message", "MessageOptions"},
             {"field", "FieldOptions"},
             {"extension", "FieldOptions"},
             {"oneof", "OneofOptions"},
             {"extension range of", "ExtensionRangeOptions"},
             {"enum", "EnumOptions"},
             {"enum value", "EnumValueOptions"},
             {"service", "ServiceOptions"},
             {"method", "MethodOptions"}};

template <typename List> Ranges ranges_of(const List &list, int64_t excess)
{
    Ranges ranges;

    for (const auto &range : list) {
        ranges.emplace_back(range.start(), range.end() - excess);
    }
    return ranges;
}

} // namespace

std::string TypeName::absolute() const
{
    return element != nullptr ? element->full_name : written;
}

bool Element::is_like_map() const
{
    const Element *entry = type.element;

    return kind == Kind::FIELD && entry != nullptr && entry->kind == Kind::MESSAGE && entry->scope == scope &&
           has_map_shape(field(), entry->as<pb::DescriptorProto>());
}

Elements Element::all(Kind wanted) const
{
    Elements found;

    std::copy_if(children.begin(), children.end(), std::back_inserter(found),
                 [=](const Element *child) { return child->kind == wanted; });
    return found;
}

const Element *Element::find(const std::string &path) const
{
    const Element *element = this;

    for (size_t start = 0; element != nullptr && start <= path.size();) {
        const size_t end = std::min(path.find('.', start), path.size());
        const auto found = element->named.find(path.substr(start, end - start));

        element = found != element->named.end() ? found->second : nullptr;
        start = end + 1;
    }
    return element;
}

const Element *Element::find(int wanted) const
{
    const auto found = numbered.find(wanted);

    return found != numbered.end() ? found->second : nullptr;
}

Ranges Element::reserved_ranges() const
{
    return kind == Kind::ENUM ? ranges_of(as<pb::EnumDescriptorProto>().reserved_range(), 0)
                              : ranges_of(as<pb::DescriptorProto>().reserved_range(), 1);
}

std::vector<std::string> Element::reserved_names() const
{
    const auto &names =
        kind == Kind::ENUM ? as<pb::EnumDescriptorProto>().reserved_name() : as<pb::DescriptorProto>().reserved_name();

    return {names.begin(), names.end()};
}

Ranges Element::extension_ranges() const
{
    return kind == Kind::MESSAGE ? ranges_of(as<pb::DescriptorProto>().extension_range(), 1) : Ranges();
}

std::string Element::type_text() const
{
    if (field().has_type_name()) {
        return type.absolute();
    }
    return std::string(pb::FieldDescriptor::TypeName(static_cast<pb::FieldDescriptor::Type>(field().type())));
}

std::string Element::title() const
{
    if (kind == Kind::FILE) {
        return name.empty() ? "the schema" : name;
    }
    return std::string("the ") + KINDS[static_cast<int>(kind)].noun + " " + full_name.substr(1);
}

void Element::refuse(const std::string &predicate, enum status status) const
{
    schema_problem problem;

    status = schema_fail(&problem, status, "%.120s %s", title().c_str(), predicate.c_str());
    throw Failure{status, problem};
}

// Adds one file to a tree, after its imports.
struct Builder {
    struct Pending {
        Element *element;
        pb::Message *options;
        Uninterpreted *uninterpreted;
    };

    Tree &tree;
    const schema_file *files;
    size_t count;
    bool strict;
    Element *file = nullptr;
    std::vector<Pending> pending = {};
    MessageSet implicit_entries = {};

    Element &create(Kind kind, Element &scope, const std::string &name)
    {
        Element &element = tree.elements_.emplace_back();
        const bool has_name = kind != Kind::FILE && kind != Kind::RANGE;

        element.kind = kind;
        element.name = name;
        element.full_name = has_name ? scope.full_name + "." + name : scope.full_name;
        element.scope = &scope;
        element.file = file;
        tree.spend(DECLARATION_SIZE + element.full_name.size());
        if (element.full_name.size() > FULL_NAME_MAX + 1) {
            element.refuse("has a name of more than " + std::to_string(FULL_NAME_MAX) + " bytes", STATUS_TOO_LARGE);
        }
        if (has_name && !(kind == Kind::PACKAGE ? is_package_part(name) : pb::io::Tokenizer::IsIdentifier(name))) {
            element.refuse("has an invalid name");
        }
        if (has_name && !scope.named.emplace(name, &element).second && strict) {
            element.refuse("is already defined");
        }
        return element;
    }

    template <typename Descriptor> void attach(Element &element, Descriptor &descriptor)
    {
        element.descriptor = &descriptor;
        if (descriptor.has_options()) {
            auto *options = descriptor.mutable_options();

            pending.push_back({&element, options, options->mutable_uninterpreted_option()});
        }
    }

    template <typename Descriptor> Element &declare(Kind kind, Element &parent, Descriptor &descriptor)
    {
        Element &element = create(kind, &parent == file ? *file->scope : parent, descriptor.name());

        parent.children.push_back(&element);
        attach(element, descriptor);
        return element;
    }

    template <typename Descriptor> Element &declare_numbered(Kind kind, Element &parent, Descriptor &descriptor)
    {
        Element &element = declare(kind, parent, descriptor);

        element.number = descriptor.number();
        parent.numbered.emplace(element.number, &element);
        return element;
    }

    template <typename Descriptor> void declare_enums_and_extensions(Element &parent, Descriptor &descriptor)
    {
        for (auto &values : *descriptor.mutable_enum_type()) {
            Element &element = declare(Kind::ENUM, parent, values);

            for (auto &value : *values.mutable_value()) {
                declare_numbered(Kind::VALUE, element, value);
            }
        }
        for (Field &extension : *descriptor.mutable_extension()) {
            declare(Kind::EXTENSION, parent, extension).number = extension.number();
        }
    }

    // The reader has bounded the depth.
    void declare_message(Element &parent, pb::DescriptorProto &descriptor)
    {
        Element &message = declare(Kind::MESSAGE, parent, descriptor);
        std::vector<Element *> oneofs;

        message.is_implicit = implicit_entries.count(&descriptor) > 0;
        for (auto &oneof : *descriptor.mutable_oneof_decl()) {
            oneofs.push_back(&declare(Kind::ONEOF, message, oneof));
        }
        for (Field &field : *descriptor.mutable_field()) {
            Element &element = declare_numbered(Kind::FIELD, message, field);

            if (field.has_oneof_index() && !field.proto3_optional()) {
                if (static_cast<size_t>(field.oneof_index()) >= oneofs.size()) {
                    element.refuse("is in a oneof that does not exist");
                }
                element.oneof = oneofs[field.oneof_index()];
                oneofs[field.oneof_index()]->children.push_back(&element);
            }
        }
        for (auto &range : *descriptor.mutable_extension_range()) {
            Element &element = create(Kind::RANGE, message, "");

            message.children.push_back(&element);
            attach(element, range);
        }
        for (auto &nested : *descriptor.mutable_nested_type()) {
            declare_message(message, nested);
        }
        declare_enums_and_extensions(message, descriptor);
    }

    Element &declare_package(Element &root, const std::string &name)
    {
        Element *package = &root;
        int parts = 0;

        for (size_t start = 0; !name.empty() && start <= name.size();) {
            const std::string part = name.substr(start, name.find('.', start) - start);

            package = package->named.count(part) > 0 ? package->named[part] : &create(Kind::PACKAGE, *package, part);
            if (package->kind != Kind::PACKAGE) {
                package->refuse("has the name of a package");
            }
            if (++parts > PACKAGE_PARTS_MAX) {
                package->refuse("is nested too deeply", STATUS_TOO_LARGE);
            }
            start += part.size() + 1;
        }
        return *package;
    }

    TypeName link(const Element &user, std::string *name, bool may_be_enum)
    {
        TypeName type{*name, tree.resolve(user, *name, false)};

        if (type.element == nullptr && strict) {
            tree.refuse_undefined(user, *name);
        }
        if (type.element == nullptr && tree.undefined.first == nullptr) {
            tree.undefined = {&user, *name};
        }
        if (type.element != nullptr && type.element->kind == Kind::ENUM && !may_be_enum) {
            user.refuse("needs a message, but " + *name + " is an enum");
        }
        *name = type.absolute();
        tree.spend(name->size());
        return type;
    }

    void link_field(Element &element)
    {
        Field &field = *static_cast<Field *>(element.descriptor);
        const bool group = field.type() == Field::TYPE_GROUP;

        if (!field.has_type() || group || field.type() == Field::TYPE_MESSAGE || field.type() == Field::TYPE_ENUM) {
            element.type = link(element, field.mutable_type_name(), !group);
            const bool is_enum = element.type.element != nullptr && element.type.element->kind == Kind::ENUM;

            field.set_type(group ? Field::TYPE_GROUP : is_enum ? Field::TYPE_ENUM : Field::TYPE_MESSAGE);
        } else {
            field.clear_type_name();
        }
        if (!field.has_json_name()) {
            field.set_json_name(camel_case(field.name())); // the JavaScript library does not derive it
        }
        if (element.kind == Kind::EXTENSION) {
            element.target = link(element, field.mutable_extendee(), false);
            tree.extensions[field.extendee()].emplace(element.number, &element);
        }
    }

    void declare_all(pb::FileDescriptorProto &descriptor)
    {
        const size_t first = tree.elements_.size();

        for (auto &message : *descriptor.mutable_message_type()) {
            declare_message(*file, message);
        }
        declare_enums_and_extensions(*file, descriptor);
        for (auto &service : *descriptor.mutable_service()) {
            Element &parent = declare(Kind::SERVICE, *file, service);

            for (auto &method : *service.mutable_method()) {
                Element &element = declare(Kind::METHOD, parent, method);

                element.type = link(element, method.mutable_input_type(), false);
                element.target = link(element, method.mutable_output_type(), false);
            }
        }
        for (size_t i = first; i < tree.elements_.size(); i++) {
            if (tree.elements_[i].kind == Kind::FIELD || tree.elements_[i].kind == Kind::EXTENSION) {
                link_field(tree.elements_[i]);
            }
        }
    }

    void load_imports(const pb::FileDescriptorProto &descriptor)
    {
        const std::set<int> is_public(descriptor.public_dependency().begin(), descriptor.public_dependency().end());

        tree.visible_[file] = tree.exported_[file] = {file};
        for (int i = 0; i < descriptor.dependency_size(); i++) {
            const std::string &path = descriptor.dependency(i);

            if (tree.files_.count(path) == 0) {
                const string text = imported_text(files, count, path);

                if (text.data == nullptr) {
                    tree.spend(path.size());
                    tree.missing_imports.insert(path);
                    continue;
                }
                tree.files_[path] = nullptr;
                tree.files_[path] = Builder{tree, files, count, false}.load(tree.root, path, text);
            } else if (tree.files_[path] == nullptr) {
                file->refuse("has a circular import of \"" + path + "\"");
            }
            const std::set<const Element *> &imported = tree.exported_[tree.files_[path]];

            tree.spend(imported.size() * sizeof(void *));
            tree.visible_[file].insert(imported.begin(), imported.end());
            if (is_public.count(i) > 0) {
                tree.exported_[file].insert(imported.begin(), imported.end());
            }
        }
    }

    const Element *load(Element &root, const std::string &path, string text)
    {
        pb::FileDescriptorProto &descriptor = tree.descriptors_.emplace_back();
        schema_problem problem = {};
        Reader reader(path, &problem);

        reader.strict = strict;
        if (reader.read(text, &descriptor) != STATUS_OK) {
            throw Failure{reader.status, problem};
        }
        const bool is_javas = descriptor.name() == "default";

        implicit_entries = std::move(reader.implicit_entries);
        descriptor.clear_source_code_info();
        descriptor.set_name(path.empty() ? "default" : path); // clients rename a referenced file
        file = &create(Kind::FILE, declare_package(root, descriptor.package()), path);
        file->file = file;
        attach(*file, descriptor);
        load_imports(descriptor);
        declare_all(descriptor);
        if (!path.empty() && text.data == built_in(path).data) {
            pending.clear(); // nothing uses these options, and most schemas then need no definitions of any
        }
        if (!pending.empty() && tree.standard_.named.empty()) {
            Builder{tree, files, count, false}.load(tree.standard_, "", string_of(STANDARD_OPTIONS));
        }
        for (const Pending &item : pending) {
            const std::string type = KINDS[static_cast<int>(item.element->kind)].options;

            interpret_options(tree, *item.element, *tree.standard_.find("google.protobuf." + type), *item.options,
                              *item.uninterpreted, strict);
        }
        tree.was_descriptor = reader.was_descriptor; // the last file finishes last
        tree.was_javas_descriptor = is_javas;
        return file;
    }
};

Tree::Tree(const schema_file *files, size_t count, bool strict)
{
    file = Builder{*this, files, count, strict}.load(root, "", files[count - 1].text);
}

// More tolerant than the compiler: it goes on after a partial match, and falls back on files that are not imported.
const Element *Tree::resolve(const Element &user, const std::string &name, bool extension) const
{
    const bool absolute = name[0] == '.';
    const Element *hidden = nullptr;

    for (const Element *scope = absolute ? &root : user.scope; scope != nullptr; scope = scope->scope) {
        const Element *found = absolute ? scope->find(name.substr(1)) : scope->find(name);

        if (found != nullptr &&
            (extension ? found->kind == Kind::EXTENSION : found->kind == Kind::MESSAGE || found->kind == Kind::ENUM)) {
            if (visible_.at(user.file).count(found->file) > 0) {
                return found;
            }
            hidden = hidden != nullptr ? hidden : found;
        }
    }
    return hidden;
}

const Element *Tree::member(const Element &message, int number) const
{
    if (const Element *field = message.find(number)) {
        return field;
    }
    const auto found = extensions.find(message.full_name);

    return found != extensions.end() && found->second.count(number) > 0 ? found->second.at(number) : nullptr;
}

bool Tree::is_standard(const Element &field) const
{
    const Element *top = &field;

    while (top->scope != nullptr) {
        top = top->scope;
    }
    return top == &standard_;
}

void Tree::refuse_undefined(const Element &user, const std::string &type) const
{
    const std::string remedy = missing_imports.empty() ? "declare it, or import its file"
                                                       : "the import \"" + *missing_imports.begin() +
                                                             "\" is not among the schema's references";

    user.refuse("has the type \"" + type + "\", which is not defined; " + remedy);
}

void Tree::spend(size_t size)
{
    spent_ += size;
    if (spent_ > DECLARED_SIZE_MAX) {
        throw Failure{STATUS_TOO_LARGE, {"the schema has too many names and options, or names that are too long"}};
    }
}

} // namespace proto

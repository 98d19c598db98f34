// Prints a file as .proto text, in the layout that Confluent's registry returns. The identities are such texts too.
#include "common/schema/protobuf/tree.h"

extern "C" {
#include "common/base/encoding.h"
}

namespace proto {
namespace {

std::string quote(const std::string &text)
{
    const bool is_utf8 = utf8_valid(bytes_of(text.data(), text.size()));
    std::string quoted = "\"";

    for (const char c : text) {
        const auto byte = static_cast<unsigned char>(c);
        char octal[5];

        if (c == '"' || c == '\\' || c == '\n') {
            quoted += {'\\', c == '\n' ? 'n' : c};
        } else if (byte < ' ' || byte == 0x7f || (byte > 0x7f && !is_utf8)) {
            quoted.append(octal, snprintf(octal, sizeof(octal), "\\%03o", byte));
        } else {
            quoted += c;
        }
    }
    return quoted + '"';
}

void append_value(std::string &out, const Option &option, size_t indent)
{
    const bool list = option.kind == Option::LIST;

    if (option.kind == Option::WORD || option.kind == Option::QUOTED) {
        out += option.kind == Option::WORD ? option.text : quote(option.text);
        return;
    }
    out += list ? "[\n" : "{\n";
    for (const Option &member : option.members) {
        out.append(indent + 2, ' ').append(list ? "" : member.name + ": ");
        append_value(out, member, indent + 2);
        out += &member != &option.members.back() ? ",\n" : "\n";
    }
    out.append(indent, ' ').append(list ? "]" : "}");
}

std::string option_text(const Option &option, size_t indent)
{
    if (option.kind == Option::PATH) {
        return option.name + "." + option_text(option.members[0], indent);
    }
    std::string text = option.name + " = ";

    // Outside of braces, the parser of version 3 reads no infinity by name.
    if (option.kind == Option::WORD && option.text == "-inf" && option.name != "default") {
        return text + "-1e999";
    }
    append_value(text, option, indent);
    return text;
}

std::string range_text(int64_t first, int64_t last, bool with_max)
{
    const bool max = with_max && last == pb::FieldDescriptor::kMaxNumber;

    return std::to_string(first) + (first == last ? "" : " to " + (max ? "max" : std::to_string(last)));
}

Ranges merged(Ranges ranges)
{
    Ranges result;

    std::sort(ranges.begin(), ranges.end());
    for (const auto &range : ranges) {
        if (!result.empty() && range.first <= result.back().second + 1) {
            result.back().second = std::max(result.back().second, range.second);
        } else {
            result.push_back(range);
        }
    }
    return result;
}

// Whether Confluent's registry lacks the option's definition when it reads a descriptor.
bool is_custom(const Option &option)
{
    return option.name[0] == '(' && option.name.rfind("(confluent.", 0) != 0 &&
           option.name.rfind("(.confluent.", 0) != 0;
}

bool has_custom_options(const Element &element)
{
    return std::any_of(element.canonical.begin(), element.canonical.end(), is_custom) ||
           std::any_of(element.children.begin(), element.children.end(),
                       [](const Element *child) { return has_custom_options(*child); });
}

bool by_number(const Element *a, const Element *b)
{
    return a->number < b->number;
}

// The contents of a file or a message while they are printed. Records name a message by its position, and maps and
// groups declare one where they stand, so the messages before them have to be printed first.
struct Body {
    Elements messages;
    Elements extensions;
    std::map<const Element *, const Element *> owners; // the map or group field that declares a message
    size_t next_message = 0;
    size_t next_extension = 0;
    bool has_groups = false;

    bool declares(const Element &field) const
    {
        const auto found = owners.find(field.type.element);

        return found != owners.end() && found->second == &field;
    }
};

class Printer {
public:
    Printer(const Tree &tree, enum schema_form form, Statements *statements)
        : form_(form), loose_(form == SCHEMA_FORM_LOOSE_IDENTITY),
          identity_(schema_form_is_identity(form)),
          sorted_(form == SCHEMA_FORM_NORMALIZED || (identity_ && form != SCHEMA_FORM_IDENTITY)),
          canonical_(identity_ || sorted_), folded_(identity_ || folds_all_entries(tree, form)), statements_(statements)
    {
    }

    std::string print_file(const Element &file)
    {
        Body body = body_of(file);

        statement(HEAD, file, file.proto3() ? "syntax = \"proto3\"" : "syntax = \"proto2\"");
        if (!file.full_name.empty()) {
            statement(HEAD, file, "package " + file.full_name.substr(1));
        }
        print_imports(file);
        print_options(file);
        print_types(file, body);
        for (const Element *service : loose_ ? Elements() : file.all(Kind::SERVICE)) {
            print_service(*service);
        }
        return std::move(out_);
    }

private:
    // An empty line separates the sections of a block.
    enum Section { NONE, HEAD, IMPORTS, RESERVED, OPTIONS, FIELDS, ONEOFS, RANGES, TYPES, EXTENDS, SERVICES };

    const enum schema_form form_;
    const bool loose_, identity_, sorted_, canonical_, folded_;
    Statements *statements_;
    std::string out_;
    size_t indent_ = 0;
    Section section_ = NONE;

    void statement(Section section, const Element &subject, const std::string &text, const char *end = ";\n")
    {
        out_.append(section_ != NONE && section_ != section ? "\n" : "").append(indent_, ' ').append(text).append(end);
        section_ = section;
        if (out_.size() > SCHEMA_TEXT_MAX) {
            subject.file->refuse("is too long when it is printed", STATUS_TOO_LARGE);
        }
        if (statements_ != nullptr) {
            statements_->emplace_back(&subject, text);
        }
    }

    template <typename Contents>
    void block(Section section, const Element &subject, const std::string &head, Contents contents)
    {
        statement(section, subject, head, " {\n");
        section_ = NONE;
        indent_ += 2;
        contents();
        indent_ -= 2;
        if (section_ == NONE) {
            out_.pop_back();
        } else {
            out_.append(indent_, ' ');
        }
        out_ += subject.kind == Kind::METHOD ? "};\n" : "}\n";
        section_ = section;
    }

    Options options_of(const Element &element) const
    {
        Options options;

        for (const Option &option : canonical_ ? element.canonical : element.written) {
            if (loose_ ? element.kind == Kind::FILE && option.name[0] != '('
                       : form_ != SCHEMA_FORM_BARE_IDENTITY || !is_custom(option)) {
                options.push_back(option);
                options.back().name = option.name == MAP_ENTRY_ALIAS ? "map_entry" : option.name;
            }
        }
        return options;
    }

    void print_options(const Element &element, Section section = OPTIONS)
    {
        for (const Option &option : options_of(element)) {
            statement(section, element, "option " + option_text(option, indent_));
        }
    }

    std::string bracketed(const Options &options) const
    {
        std::string text;

        if (options.size() <= 1) {
            return options.empty() ? "" : " [" + option_text(options[0], indent_) + "]";
        }
        for (const Option &option : options) {
            text.append(text.empty() ? " [\n" : ",\n").append(indent_ + 2, ' ') += option_text(option, indent_ + 2);
        }
        return text.append("\n").append(indent_, ' ') + "]";
    }

    void print_imports(const Element &file)
    {
        const auto &descriptor = file.as<pb::FileDescriptorProto>();
        const std::set<int> is_public(descriptor.public_dependency().begin(), descriptor.public_dependency().end());
        const std::set<int> is_weak(descriptor.weak_dependency().begin(), descriptor.weak_dependency().end());
        std::vector<std::string> imports;

        for (int i = 0; i < descriptor.dependency_size(); i++) {
            const char *modifier = is_public.count(i) > 0 ? "public " : is_weak.count(i) > 0 && !loose_ ? "weak " : "";

            imports.push_back(modifier + quote(descriptor.dependency(i)));
        }
        std::stable_sort(imports.begin(), imports.end(),
                         [this](const std::string &a, const std::string &b) { return sorted_ ? a < b : a[0] < b[0]; });
        for (const std::string &import : imports) {
            statement(IMPORTS, file, "import " + import);
        }
    }

    void print_reserved(const Element &element)
    {
        std::vector<std::string> names = element.reserved_names();
        std::string lists[2];

        if (sorted_) {
            std::sort(names.begin(), names.end());
        }
        for (const auto &[first, last] : sorted_ ? merged(element.reserved_ranges()) : element.reserved_ranges()) {
            lists[0] += ", " + range_text(first, last, false); // Karapace cannot parse `max` here
        }
        for (const std::string &name : names) {
            lists[1] += ", " + quote(name);
        }
        for (const std::string &list : lists) {
            if (!list.empty()) {
                statement(RESERVED, element, "reserved" + list.substr(1));
            }
        }
    }

    std::string name_of(const TypeName &type) const { return canonical_ ? type.absolute() : type.written; }

    std::string type_of(const Element &field) const
    {
        if (field.is_like_map() && !field.type.element->is_map_entry() && field.proto3() &&
            (canonical_ || field.type.written[0] == '.')) {
            return field.type.element->name; // with an absolute name, the reader would take this list for a map
        }
        return field.field().has_type_name() ? name_of(field.type) : field.type_text();
    }

    static std::string label_of(const Element &field)
    {
        if (field.field().label() != Field::LABEL_OPTIONAL) {
            return field.repeated() ? "repeated " : "required ";
        }
        return field.oneof == nullptr && (!field.proto3() || field.field().proto3_optional()) ? "optional " : "";
    }

    Body body_of(const Element &parent) const
    {
        Body body{parent.all(Kind::MESSAGE), loose_ ? Elements() : parent.all(Kind::EXTENSION), {}};
        const auto declared = folded_ ? std::set<const Element *>() : entries_to_declare(parent);

        for (const Element *child : parent.children) {
            const Element *type = child->type.element;

            if (child->is_like_map() && declared.count(type) == 0 &&
                (type->is_map_entry() || (identity_ && type->canonical.empty()))) {
                body.owners.emplace(type, child);
            } else if ((child->kind == Kind::FIELD || child->kind == Kind::EXTENSION) &&
                       child->field().type() == Field::TYPE_GROUP) {
                if (type == nullptr || type->scope != child->scope || type->file != child->file ||
                    !body.owners.emplace(type, child).second) {
                    child->refuse("is a group without a message of its own");
                }
                body.has_groups = true;
            }
        }
        if (identity_) { // the positions are compared separately
            const auto is_entry = [&](const Element *message) {
                return body.owners.count(message) > 0 && body.owners[message]->is_like_map();
            };

            body.messages.erase(std::remove_if(body.messages.begin(), body.messages.end(), is_entry),
                                body.messages.end());
        }
        if (sorted_ && !body.has_groups) {
            std::stable_sort(body.extensions.begin(), body.extensions.end(), by_number);
        }
        return body;
    }

    void print_field(const Element &element, const Body &body)
    {
        const Field &field = element.field();
        const Element *type = element.type.element;
        Options options = options_of(element);

        if (!loose_ && field.has_default_value()) {
            options.push_back(default_of(element).value_or(Option{"default", Option::WORD, field.default_value(), {}}));
        }
        if (!loose_ && element.kind == Kind::FIELD && field.json_name() != camel_case(element.name)) {
            options.push_back({"json_name", Option::QUOTED, field.json_name(), {}});
        }
        const std::string tail = " = " + std::to_string(element.number) + bracketed(options);

        if (!body.declares(element)) {
            statement(FIELDS, element, label_of(element) + type_of(element) + " " + element.name + tail);
        } else if (field.type() == Field::TYPE_GROUP) {
            block(FIELDS, element, label_of(element) + "group " + type->name + tail, [&] { print_message(*type); });
        } else {
            statement(FIELDS, element,
                      "map<" + type_of(*type->find(1)) + ", " + type_of(*type->find(2)) + "> " + element.name + tail);
        }
    }

    // Prints the remaining extensions up to `last`, or all of them.
    void print_extensions(Body &body, const Element *last)
    {
        size_t &next = body.next_extension;
        const auto more = [&] {
            return next < body.extensions.size() && (next == 0 || body.extensions[next - 1] != last);
        };

        while (more()) {
            const Element &first = *body.extensions[next];

            block(EXTENDS, first, "extend " + name_of(first.target), [&] {
                while (more() && body.extensions[next]->field().extendee() == first.field().extendee()) {
                    print_field(*body.extensions[next++], body);
                }
            });
        }
    }

    // Prints messages until it has passed one that a field declares.
    void print_messages(Body &body)
    {
        while (body.next_message < body.messages.size()) {
            const Element &message = *body.messages[body.next_message++];
            const auto owner = body.owners.find(&message);

            if (owner == body.owners.end()) {
                block(TYPES, message, "message " + message.name, [&] { print_message(message); });
            } else if (owner->second->kind == Kind::EXTENSION) {
                print_extensions(body, owner->second);
            } else {
                return;
            }
        }
    }

    void print_types(const Element &parent, Body &body)
    {
        while (body.next_message < body.messages.size()) {
            print_messages(body);
        }
        for (const Element *values : parent.all(Kind::ENUM)) {
            block(TYPES, *values, "enum " + values->name, [&] { print_enum(*values); });
        }
        print_extensions(body, nullptr);
    }

    // Prints a field, or the whole oneof that it is in.
    void print_member(const Element &first, Body &body)
    {
        Elements fields = first.oneof != nullptr ? first.oneof->children : Elements{&first};

        for (const Element *field : fields) {
            if (body.declares(*field) && !(identity_ && field->is_like_map())) {
                print_messages(body);
            }
        }
        if (first.oneof == nullptr) {
            print_field(first, body);
            return;
        }
        if (sorted_ && !body.has_groups) {
            std::stable_sort(fields.begin(), fields.end(), by_number);
        }
        block(ONEOFS, *first.oneof, "oneof " + first.oneof->name, [&] {
            print_options(*first.oneof);
            for (const Element *field : fields) {
                print_field(*field, body);
            }
        });
    }

    void print_message(const Element &message)
    {
        Body body = body_of(message);
        Elements fields = message.all(Kind::FIELD);
        std::set<const Element *> oneofs;

        print_reserved(message);
        print_options(message);
        if (!body.has_groups) { // a group that moved would change its position among the messages
            if (sorted_) {
                std::stable_sort(fields.begin(), fields.end(), by_number);
            }
            std::stable_partition(fields.begin(), fields.end(), [](const Element *f) { return f->oneof == nullptr; });
        }
        for (const Element *field : fields) {
            if (field->oneof == nullptr || oneofs.insert(field->oneof).second) {
                print_member(*field, body);
            }
        }
        for (const Element *element : loose_ ? Elements() : message.all(Kind::RANGE)) {
            const auto &range = element->as<pb::DescriptorProto::ExtensionRange>();
            const std::string text = range_text(range.start(), int64_t{range.end()} - 1, true);

            statement(RANGES, message, "extensions " + text + bracketed(options_of(*element)));
        }
        print_types(message, body);
    }

    void print_enum(const Element &element)
    {
        Elements values = element.children;

        if (!loose_) {
            print_reserved(element);
        }
        print_options(element, FIELDS);
        if (sorted_ && !values.empty()) {
            std::stable_sort(values.begin() + 1, values.end(), by_number); // the first is the default
        }
        for (const Element *value : values) {
            statement(FIELDS, *value,
                      value->name + " = " + std::to_string(value->number) + bracketed(options_of(*value)));
        }
    }

    void print_service(const Element &service)
    {
        block(SERVICES, service, "service " + service.name, [&] {
            print_options(service);
            for (const Element *method : service.children) {
                const auto &descriptor = method->as<pb::MethodDescriptorProto>();
                const std::string head = "rpc " + method->name + (descriptor.client_streaming() ? " (stream " : " (") +
                                         name_of(method->type) + ") returns (" +
                                         (descriptor.server_streaming() ? "stream " : "") + name_of(method->target) +
                                         ")";

                if (options_of(*method).empty()) {
                    statement(FIELDS, *method, head);
                } else {
                    block(FIELDS, *method, head, [&] { print_options(*method); });
                }
            }
        });
    }
};

} // namespace

std::string print(const Tree &tree, enum schema_form form, Statements *statements)
{
    if (form == SCHEMA_FORM_BARE_IDENTITY && !(tree.was_descriptor && has_custom_options(*tree.file))) {
        return "";
    }
    return Printer(tree, form, statements).print_file(*tree.file);
}

} // namespace proto

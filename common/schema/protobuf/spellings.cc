// See spellings.h.
#include "common/schema/protobuf/spellings.h"

#include <algorithm>
#include <cstdlib>

namespace proto {
namespace {

namespace pb = google::protobuf;

const std::string_view ESCAPED_DIGIT = "dIgIt_";
const std::string_view ESCAPED_HYPHEN = "_hYpHeN_";
const char BLANKS[] = " \t\r\n";

bool is_digit(char c)
{
    return c >= '0' && c <= '9';
}

bool is_letter(char c)
{
    return c == '_' || ((c | 0x20) >= 'a' && (c | 0x20) <= 'z');
}

bool is_word_character(char c)
{
    return is_letter(c) || is_digit(c) || c == '-' || c == '.';
}

// Whether a word such as `.my-db.Row` names a type. Numbers such as `-1.e5` and `1.f` look alike.
bool is_qualified_name(std::string_view word)
{
    const size_t dot = word.rfind('.');

    if (dot == std::string_view::npos || dot + 1 == word.size() || !is_letter(word[dot + 1])) {
        return false;
    }
    const std::string text(word);
    char *end = nullptr;

    (void)strtod(text.c_str(), &end);
    return end == text.c_str() || (end[0] != 0 && ((end[0] | 0x20) != 'f' || end[1] != 0));
}

// The size of the comment, string or word at the start of `rest`; 1 for any other character.
size_t token_size(std::string_view rest)
{
    size_t size = 1;

    if (rest.substr(0, 2) == "//") {
        size = rest.find('\n');
    } else if (rest.substr(0, 2) == "/*") {
        size = std::min(rest.find("*/", 2), rest.size()) + 2;
    } else if (rest[0] == '"' || rest[0] == '\'') {
        while (size < rest.size() && rest[size] != rest[0]) {
            size += rest[size] == '\\' ? 2 : 1;
        }
        size++;
    } else if (is_word_character(rest[0])) {
        size = std::find_if_not(rest.begin(), rest.end(), is_word_character) - rest.begin();
    }
    return std::min(size, rest.size());
}

// Follows the tokens of a text, without blanks and comments.
struct Statement {
    std::string_view previous;
    std::string_view before_previous;
    size_t length = 0;
    bool declares_bytes = false;

    void add(std::string_view token)
    {
        const bool ends = token == ";" || token == "{" || token == "}";
        const bool is_type = length == 0 || (length == 1 && (previous == "optional" || previous == "required"));

        declares_bytes = !ends && (declares_bytes || (token == "bytes" && is_type));
        length = ends ? 0 : length + 1;
        before_previous = previous;
        previous = token;
    }

    bool expects_package() const { return length == 1 && previous == "package"; }
    bool expects_default() const { return previous == "=" && before_previous == "default"; }
};

// The size of a default that is not in quotes. A bracket, a comma or the end of the line follows it.
size_t bare_default_size(std::string_view rest)
{
    const std::string_view value = rest.substr(0, rest.find_first_of("],\n"));

    return value.find_last_not_of(BLANKS) + 1;
}

template <typename Options> void change_options(Options *options, std::string (*change)(std::string_view))
{
    for (pb::UninterpretedOption &option : *options->mutable_uninterpreted_option()) {
        for (auto &part : *option.mutable_name()) {
            part.set_name_part(change(part.name_part()));
        }
    }
}

struct NameChanger {
    std::string (*change)(std::string_view);

    template <typename Descriptor> void options(Descriptor &descriptor) const
    {
        if (descriptor.has_options()) {
            change_options(descriptor.mutable_options(), change);
        }
    }

    void fields(pb::RepeatedPtrField<pb::FieldDescriptorProto> &list) const
    {
        for (pb::FieldDescriptorProto &field : list) {
            if (field.has_type_name()) {
                field.set_type_name(change(field.type_name()));
            }
            if (field.has_extendee()) {
                field.set_extendee(change(field.extendee()));
            }
            options(field);
        }
    }

    // Of a file or a message.
    template <typename Descriptor>
    void members(Descriptor &descriptor, pb::RepeatedPtrField<pb::DescriptorProto> &messages) const
    {
        options(descriptor);
        fields(*descriptor.mutable_extension());
        for (pb::EnumDescriptorProto &values : *descriptor.mutable_enum_type()) {
            options(values);
            for (pb::EnumValueDescriptorProto &value : *values.mutable_value()) {
                options(value);
            }
        }
        for (pb::DescriptorProto &message : messages) {
            fields(*message.mutable_field());
            members(message, *message.mutable_nested_type());
        }
    }
};

} // namespace

bool is_package_part(std::string_view part)
{
    return !part.empty() && std::all_of(part.begin(), part.end(), is_word_character);
}

std::string escape_name(std::string_view name)
{
    std::string escaped;
    char previous = '.';

    for (const char c : name) {
        if (previous == '.' && is_digit(c)) {
            escaped += ESCAPED_DIGIT;
        }
        escaped += c == '-' ? ESCAPED_HYPHEN : std::string_view(&c, 1);
        previous = c;
    }
    return escaped;
}

std::string unescape_name(std::string_view name)
{
    std::string plain;

    for (std::string_view rest = name; !rest.empty();) {
        if (rest.substr(0, ESCAPED_HYPHEN.size()) == ESCAPED_HYPHEN) {
            plain += '-';
            rest.remove_prefix(ESCAPED_HYPHEN.size());
        } else if (rest.substr(0, ESCAPED_DIGIT.size()) == ESCAPED_DIGIT && rest.size() > ESCAPED_DIGIT.size() &&
                   is_digit(rest[ESCAPED_DIGIT.size()]) && (plain.empty() || plain.back() == '.')) {
            rest.remove_prefix(ESCAPED_DIGIT.size());
        } else {
            plain += rest[0];
            rest.remove_prefix(1);
        }
    }
    return plain;
}

std::string respell(std::string_view text)
{
    std::string out;
    Statement statement;

    out.reserve(text.size());
    while (!text.empty()) {
        std::string_view token = text.substr(0, token_size(text));
        const char first = token[0];

        if (static_cast<unsigned char>(first) <= ' ' || (first == '/' && token.size() > 1)) {
            out += token;
            text.remove_prefix(token.size());
            continue;
        }
        if (statement.declares_bytes && statement.expects_default() && first != '"' && first != '\'') {
            token = text.substr(0, bare_default_size(text));
            out.append("\"").append(token).append("\"");
        } else if (token == "-Infinity") {
            out += "-1e999   "; // of the same length, which keeps the columns in error messages right
        } else if (is_word_character(first) && (statement.expects_package() || is_qualified_name(token))) {
            out += escape_name(token);
        } else {
            out += token;
        }
        statement.add(token);
        text.remove_prefix(token.size());
    }
    return out;
}

void change_names(pb::FileDescriptorProto &file, std::string (*change)(std::string_view name))
{
    const NameChanger changer{change};

    if (file.has_package()) {
        file.set_package(change(file.package()));
    }
    changer.members(file, *file.mutable_message_type());
    for (pb::ServiceDescriptorProto &service : *file.mutable_service()) {
        changer.options(service);
        for (pb::MethodDescriptorProto &method : *service.mutable_method()) {
            method.set_input_type(change(method.input_type()));
            method.set_output_type(change(method.output_type()));
            changer.options(method);
        }
    }
}

} // namespace proto

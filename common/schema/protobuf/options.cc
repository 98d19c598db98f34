// Converts options between their text and their encoding in a descriptor. Encoding and decoding again gives the
// canonical spelling.
#include "common/schema/protobuf/tree.h"

#include <google/protobuf/wire_format_lite.h>

#include <charconv>
#include <cmath>

namespace proto {
namespace {

using Tokenizer = pb::io::Tokenizer;
using Wire = pb::internal::WireFormatLite;

const int OPTION_DEPTH_MAX = 24;

void check_depth(const Element &element, int depth)
{
    if (depth > OPTION_DEPTH_MAX) {
        element.refuse("has an option that is nested too deeply", STATUS_TOO_LARGE);
    }
}

// The shortest text that reads back the same. It has no plus sign, which Karapace cannot parse.
template <typename Real> std::string real_text(Real value)
{
    char text[32];
    char *end = std::to_chars(text, text + sizeof(text), value, std::chars_format::general).ptr;

    if (value == 0 && std::signbit(value)) {
        return "-0.0"; // as an integer it would lose the sign
    }
    return std::isnan(value) ? "nan" : std::string(text, std::remove(text, end, '+'));
}

// Parses the text format between the braces of an option.
struct Aggregate : pb::io::ErrorCollector {
    const Element &element;
    pb::io::ArrayInputStream input;
    Tokenizer tokens;

    Aggregate(const Element &owner, const std::string &text)
        : element(owner), input(text.data(), static_cast<int>(text.size())), tokens(&input, this)
    {
        tokens.Next();
    }

    void ON_ERROR(int /* line */, int /* column */, Text /* what */) override {} // the file's reader has seen them

    bool at(Tokenizer::TokenType type) { return tokens.current().type == type; }

    std::string take(bool expected)
    {
        std::string text = tokens.current().text;

        if (!expected) {
            element.refuse("has an option with a syntax error at " + (text.empty() ? "its end" : text));
        }
        tokens.Next();
        return text;
    }

    bool skip(const char *text)
    {
        const bool found = tokens.current().text == text;

        if (found) {
            tokens.Next();
        }
        return found;
    }

    Option value(const std::string &name, int depth, bool in_list)
    {
        Option option{name, Option::WORD, "", {}};

        if (const char *end = skip("{") ? "}" : skip("<") ? ">" : nullptr) {
            option.kind = Option::MESSAGE;
            option.members = members(end, depth + 1);
        } else if (!in_list && skip("[")) {
            for (option.kind = Option::LIST; !skip("]"); skip(",")) {
                option.members.push_back(value("", depth, true));
            }
        } else if (at(Tokenizer::TYPE_STRING)) {
            for (option.kind = Option::QUOTED; at(Tokenizer::TYPE_STRING);) {
                Tokenizer::ParseStringAppend(take(true), &option.text);
            }
        } else {
            option.text = skip("-") ? "-" : "";
            option.text +=
                take(at(Tokenizer::TYPE_IDENTIFIER) || at(Tokenizer::TYPE_INTEGER) || at(Tokenizer::TYPE_FLOAT));
            option.text.erase(std::remove(option.text.begin(), option.text.end(), '+'), option.text.end());
        }
        return option;
    }

    Options members(const char *end, int depth)
    {
        Options options;

        check_depth(element, depth);
        while (!skip(end)) {
            std::string name = skip("[") ? "[" : "";

            name += take(at(Tokenizer::TYPE_IDENTIFIER));
            while (name[0] == '[' && !skip("]")) {
                name += take(tokens.current().text == "." || tokens.current().text == "/");
                name += take(at(Tokenizer::TYPE_IDENTIFIER));
            }
            skip(":");
            options.push_back(value(name[0] == '[' ? name + "]" : name, depth, false));
            if (!skip(",")) {
                skip(";");
            }
        }
        return options;
    }
};

Option parse_option(const Element &element, const pb::UninterpretedOption &source, int part)
{
    if (source.name_size() == 0) {
        element.refuse("has an option without a name");
    }
    check_depth(element, part);
    const std::string &name = source.name(part).name_part();
    Option option{source.name(part).is_extension() ? "(" + name + ")" : name, Option::WORD, "", {}};

    if (part + 1 < source.name_size()) {
        option.kind = Option::PATH;
        option.members.push_back(parse_option(element, source, part + 1));
    } else if (source.has_aggregate_value()) {
        option.kind = Option::MESSAGE;
        option.members = Aggregate(element, source.aggregate_value()).members("", part + 1);
    } else if (source.has_string_value()) {
        option.kind = Option::QUOTED;
        option.text = source.string_value();
    } else if (source.has_identifier_value()) {
        option.text = source.identifier_value();
    } else if (source.has_double_value()) {
        option.text = real_text(source.double_value());
    } else {
        option.text = source.has_negative_int_value() ? std::to_string(source.negative_int_value())
                                                      : std::to_string(source.positive_int_value());
    }
    return option;
}

Wire::WireType wire_type(const Element &field)
{
    return Wire::WireTypeForFieldType(static_cast<Wire::FieldType>(field.field().type()));
}

pb::FieldDescriptor::CppType value_type(const Element &field)
{
    return pb::FieldDescriptor::TypeToCppType(static_cast<pb::FieldDescriptor::Type>(field.field().type()));
}

bool is_zigzag(const Element &field)
{
    return field.field().type() == Field::TYPE_SINT32 || field.field().type() == Field::TYPE_SINT64;
}

std::optional<uint64_t> integer_bits(const Element &field, const std::string &text, uint64_t max, bool is_signed)
{
    const bool negative = is_signed && text[0] == '-';
    const std::string digits = text.substr(negative ? 1 : 0);
    uint64_t value = 0;

    if (digits[0] < '0' || digits[0] > '9' || !Tokenizer::ParseInteger(digits, max + (negative ? 1 : 0), &value)) {
        return {};
    }
    value = negative ? 0 - value : value;
    return is_zigzag(field) ? Wire::ZigZagEncode64(static_cast<int64_t>(value)) : value;
}

// What the wire holds for a number, a truth value or an enum value; nothing if `text` does not fit the field's type.
std::optional<uint64_t> bits_of(const Element &field, const std::string &text)
{
    switch (value_type(field)) {
    case pb::FieldDescriptor::CPPTYPE_BOOL:
        if (text == "true" || text == "True" || text == "t") {
            return 1;
        }
        return text == "false" || text == "False" || text == "f" ? 0 : integer_bits(field, text, 1, false);
    case pb::FieldDescriptor::CPPTYPE_ENUM:
        if (const Element *value = field.type.element->find(text)) {
            return value->number;
        }
        [[fallthrough]];
    case pb::FieldDescriptor::CPPTYPE_INT32:
        return integer_bits(field, text, INT32_MAX, true);
    case pb::FieldDescriptor::CPPTYPE_INT64:
        return integer_bits(field, text, INT64_MAX, true);
    case pb::FieldDescriptor::CPPTYPE_UINT32:
        return integer_bits(field, text, UINT32_MAX, false);
    case pb::FieldDescriptor::CPPTYPE_UINT64:
        return integer_bits(field, text, UINT64_MAX, false);
    case pb::FieldDescriptor::CPPTYPE_FLOAT:
    case pb::FieldDescriptor::CPPTYPE_DOUBLE:
        break;
    default:
        return {};
    }
    char *end = nullptr;
    const double real = strtod(text.c_str(), &end);

    if (text.empty() || *end != 0) {
        return {};
    }
    return field.field().type() == Field::TYPE_FLOAT ? Wire::EncodeFloat(static_cast<float>(real))
                                                     : Wire::EncodeDouble(real);
}

std::string text_of(const Element &field, uint64_t bits)
{
    const int64_t integer = is_zigzag(field) ? Wire::ZigZagDecode64(bits) : static_cast<int64_t>(bits);

    switch (value_type(field)) {
    case pb::FieldDescriptor::CPPTYPE_BOOL:
        return bits != 0 ? "true" : "false";
    case pb::FieldDescriptor::CPPTYPE_ENUM:
        if (const Element *value = field.type.element->find(static_cast<int32_t>(integer))) {
            return value->name;
        }
        [[fallthrough]];
    case pb::FieldDescriptor::CPPTYPE_INT32:
        return std::to_string(static_cast<int32_t>(integer));
    case pb::FieldDescriptor::CPPTYPE_INT64:
        return std::to_string(integer);
    case pb::FieldDescriptor::CPPTYPE_FLOAT:
        return real_text(Wire::DecodeFloat(static_cast<uint32_t>(bits)));
    case pb::FieldDescriptor::CPPTYPE_DOUBLE:
        return real_text(Wire::DecodeDouble(bits));
    default:
        return std::to_string(bits);
    }
}

void add_bits(const Element &field, uint64_t bits, pb::UnknownFieldSet &out)
{
    if (wire_type(field) == Wire::WIRETYPE_FIXED32) {
        out.AddFixed32(field.number, static_cast<uint32_t>(bits));
    } else if (wire_type(field) == Wire::WIRETYPE_FIXED64) {
        out.AddFixed64(field.number, bits);
    } else {
        out.AddVarint(field.number, bits);
    }
}

std::string bytes_in(const pb::UnknownFieldSet &fields)
{
    std::string bytes;

    return fields.SerializeToString(&bytes) ? bytes : "";
}

// The options of one element.
struct Converter {
    // What the wire holds for one field.
    struct Values {
        std::vector<uint64_t> numbers;
        std::vector<std::string> contents;
    };

    Tree &tree;
    const Element &element;
    bool strict;

    const Element *field_named(const Element &type, std::string name) const
    {
        if (name[0] == '(' || name[0] == '[') {
            const std::string path = name.substr(1, name.size() - 2);
            const Element *found = name[0] == '[' ? tree.resolve(element, "." + path, true) : nullptr;

            found = found != nullptr ? found : tree.resolve(element, path, true);
            return found != nullptr && tree.member(type, found->number) == found ? found : nullptr;
        }
        const Element *found = type.find(name);

        if (found != nullptr && found->kind == Kind::MESSAGE) { // a group is named by its type
            std::transform(name.begin(), name.end(), name.begin(), ::tolower);
            found = type.find(name);
        }
        return found != nullptr && found->kind == Kind::FIELD ? found : nullptr;
    }

    // Quotes do not matter around a number or a word, because Karapace adds them inside braces.
    bool encode_value(const Element &field, const Option &value, pb::UnknownFieldSet &out) const
    {
        const bool scalar = value.kind == Option::WORD || value.kind == Option::QUOTED;
        const auto all = [&](auto step) { return std::all_of(value.members.begin(), value.members.end(), step); };
        pb::UnknownFieldSet nested;

        if (value.kind == Option::LIST) {
            return all([&](const Option &item) { return encode_value(field, item, out); });
        }
        if (!scalar && value_type(field) == pb::FieldDescriptor::CPPTYPE_MESSAGE) {
            const Element *type = field.type.element;

            if (type == nullptr || !all([&](const Option &member) { return encode(*type, member, nested); })) {
                return false;
            }
            if (field.field().type() == Field::TYPE_GROUP) {
                out.AddGroup(field.number)->MergeFrom(nested);
            } else {
                out.AddLengthDelimited(field.number, bytes_in(nested));
            }
        } else if (value.kind == Option::QUOTED && value_type(field) == pb::FieldDescriptor::CPPTYPE_STRING) {
            out.AddLengthDelimited(field.number, value.text);
        } else if (const auto bits = bits_of(field, value.text)) {
            add_bits(field, *bits, out);
        } else if (strict && tree.is_standard(field)) { // Java prints large unsigned values as negative ones
            element.refuse("has a value for the option " + field.name + " that is not a valid " + field.type_text());
        } else {
            return false;
        }
        return true;
    }

    // Returns false if the option or a part of it has no definition, or does not fit it.
    bool encode(const Element &type, const Option &option, pb::UnknownFieldSet &out) const
    {
        const Element *field = field_named(type, option.name);

        return field != nullptr && field->number > 0 && field->number <= pb::FieldDescriptor::kMaxNumber &&
               encode_value(*field, option, out);
    }

    void check_encoding(bool valid) const
    {
        if (!valid) {
            element.refuse("has an option whose encoding is invalid");
        }
    }

    void unpack(const Element &field, const std::string &packed, std::vector<uint64_t> &numbers) const
    {
        const int size = static_cast<int>(packed.size());
        pb::io::CodedInputStream input(reinterpret_cast<const uint8_t *>(packed.data()), size);

        while (input.CurrentPosition() < size) {
            uint32_t narrow = 0;
            uint64_t wide = 0;

            check_encoding(wire_type(field) == Wire::WIRETYPE_FIXED32   ? input.ReadLittleEndian32(&narrow)
                           : wire_type(field) == Wire::WIRETYPE_FIXED64 ? input.ReadLittleEndian64(&wide)
                                                                        : input.ReadVarint64(&wide));
            numbers.push_back(wide | narrow);
        }
    }

    std::map<int, Values> split(const std::string &bytes) const
    {
        std::map<int, Values> values;
        pb::UnknownFieldSet fields;

        check_encoding(fields.ParseFromString(bytes));
        for (int i = 0; i < fields.field_count(); i++) {
            const pb::UnknownField &field = fields.field(i);
            Values &found = values[field.number()];

            if (field.type() == pb::UnknownField::TYPE_LENGTH_DELIMITED) {
                found.contents.emplace_back(field.length_delimited());
            } else if (field.type() == pb::UnknownField::TYPE_GROUP) {
                found.contents.push_back(bytes_in(field.group()));
            } else {
                found.numbers.push_back(field.type() == pb::UnknownField::TYPE_VARINT    ? field.varint()
                                        : field.type() == pb::UnknownField::TYPE_FIXED32 ? field.fixed32()
                                                                                         : field.fixed64());
            }
        }
        return values;
    }

    std::string name_of(const Element &field, int depth) const
    {
        if (field.kind == Kind::FIELD) {
            return field.field().type() == Field::TYPE_GROUP ? field.type.element->name : field.name;
        }
        const std::string path = field.full_name.substr(1);
        const std::string first = path.substr(0, path.find('.'));
        bool shadowed = false; // as `confluent` is in the package io.confluent

        for (const Element *scope = element.scope; scope->scope != nullptr; scope = scope->scope) {
            shadowed = shadowed || scope->named.count(first) > 0;
        }
        return depth > 0 ? "[" + path + "]" : (shadowed ? "(." : "(") + path + ")";
    }

    Options decode_field(const Element &field, Values &values, int depth) const
    {
        const std::string name = name_of(field, depth);
        Options items;
        std::string merged;
        bool zero = false;
        const auto add = [&](Option::Kind kind, const std::string &text, Options members) {
            tree.spend(sizeof(Option) + name.size() + text.size());
            items.resize(field.repeated() ? items.size() : 0);
            items.push_back({name, kind, text, std::move(members)});
        };

        for (const std::string &content : values.contents) {
            if (value_type(field) == pb::FieldDescriptor::CPPTYPE_STRING) {
                add(Option::QUOTED, content, {});
                zero = content.empty();
            } else if (value_type(field) != pb::FieldDescriptor::CPPTYPE_MESSAGE) {
                unpack(field, content, values.numbers);
            } else if (merged += content; field.repeated() || &content == &values.contents.back()) {
                add(Option::MESSAGE, "", decode(*field.type.element, merged, depth + 1));
                merged.clear();
            }
        }
        for (const uint64_t bits : values.numbers) {
            add(Option::WORD, text_of(field, bits), {});
            zero = bits == 0;
        }
        // Compilers differ in whether they encode the zero of a field without presence.
        if (zero && depth > 0 && field.kind == Kind::FIELD && field.proto3() && !field.repeated() &&
            !field.field().has_oneof_index() && !field.scope->is_map_entry()) {
            items.clear();
        }
        if (field.is_like_map()) {
            std::stable_sort(items.begin(), items.end(), [](const Option &a, const Option &b) {
                return !b.members.empty() && (a.members.empty() || a.members[0].text < b.members[0].text);
            });
        }
        return items;
    }

    // In the order of the numbers. Those without a definition have no text, and are left out.
    Options decode(const Element &type, const std::string &bytes, int depth) const
    {
        Options options;

        check_depth(element, depth);
        for (auto &[number, values] : split(bytes)) {
            const Element *field = tree.member(type, number);

            if (field == nullptr || (field->field().has_type_name() && field->type.element == nullptr)) {
                continue;
            }
            Options items = decode_field(*field, values, depth);

            if (depth > 0 && field->repeated() && !items.empty()) {
                options.push_back({name_of(*field, depth), Option::LIST, "", std::move(items)});
            } else {
                std::move(items.begin(), items.end(), std::back_inserter(options));
            }
        }
        return options;
    }
};

size_t memory_of(const Option &option)
{
    size_t size = sizeof(Option) + option.name.size() + option.text.size();

    for (const Option &member : option.members) {
        size += memory_of(member);
    }
    return size;
}

} // namespace

void interpret_options(Tree &tree, Element &element, const Element &type, pb::Message &message,
                       Uninterpreted &uninterpreted, bool strict)
{
    const Converter converter{tree, element, strict};
    Uninterpreted sources;
    Options undefined;

    sources.Swap(&uninterpreted);
    std::string bytes = message.SerializePartialAsString();

    element.written = converter.decode(type, bytes, 0);
    for (const pb::UninterpretedOption &source : sources) {
        const Option &option = element.written.emplace_back(parse_option(element, source, 0));
        pb::UnknownFieldSet encoded;

        tree.spend(memory_of(option));
        if (converter.encode(type, option, encoded)) {
            bytes += bytes_in(encoded);
        } else {
            undefined.push_back(option);
        }
    }
    element.canonical = converter.decode(type, bytes, 0);
    std::move(undefined.begin(), undefined.end(), std::back_inserter(element.canonical));
    std::stable_sort(element.canonical.begin(), element.canonical.end(),
                     [](const Option &a, const Option &b) { return a.name < b.name; });
    converter.check_encoding(message.ParsePartialFromString(bytes));
}

std::optional<Option> default_of(const Element &field)
{
    const std::string &text = field.field().default_value();
    Option option{"default", Option::QUOTED, text, {}};

    if (field.field().type() == Field::TYPE_BYTES) {
        Tokenizer::ParseString('"' + text + '"', &option.text);
    } else if (field.field().type() != Field::TYPE_STRING) {
        const bool is_enum = field.field().type() == Field::TYPE_ENUM;
        const auto bits = bits_of(field, text);

        if (!bits || (is_enum && field.type.element->find(text) == nullptr)) {
            return {};
        }
        option.kind = Option::WORD;
        option.text = is_enum ? text : text_of(field, *bits);
    }
    return option;
}

const Option *find_option(const Options &options, const char *name)
{
    const auto found = std::find_if(options.begin(), options.end(), [=](const Option &o) { return o.name == name; });

    return found != options.end() ? &*found : nullptr;
}

} // namespace proto

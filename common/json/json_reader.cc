// Builds the tree of json.h from the events of RapidJSON's parser. RapidJSON's own tree does not keep the source text.
#include "common/json/library.hh"

extern "C" {
#include "common/json/json_deep.h"
}

#include <algorithm>
#include <charconv>

namespace {

bool is_digit(char c)
{
    return c >= '0' && c <= '9';
}

bool precedes_token(char c)
{
    return c == ',' || c == ':' || c == ' ' || c == '[' || c == '{' || c == '\n' || c == '\t' || c == '\r';
}

// The encoding that selects the Transcoder below.
struct Unchecked : rapidjson::UTF8<> {};

// The input as a RapidJSON stream. It also records where the current token starts, which the parser does not report.
struct Input {
    using Ch = char;

    const char *start;
    const char *at;
    const char *end;
    const char *token;
    bool in_string;
    bool escaped; // the previous character began an escape sequence

    char Peek() const { return at < end ? *at : '\0'; }
    size_t Tell() const { return static_cast<size_t>(at - start); }

    char Take()
    {
        ASSERT(at < end);
        const char c = *at++;

        if (in_string) {
            in_string = escaped || c != '"';
            escaped = !escaped && c == '\\';
        } else if (c == '"') {
            in_string = true;
        } else if (precedes_token(c)) {
            token = at;
        } else if (c != '0' && is_digit(c)) {
            // The parser rejects numbers beyond the range of a double, which are valid JSON. It needs only the first
            // significant digit of each part to check the grammar, and json_integer reads the source text.
            while (is_digit(Peek())) {
                at++;
            }
        }
        return c;
    }

    // Only parsing in place writes to the stream.
    static char *PutBegin() { UNREACHABLE(); }
    static void Put(char /* c */) { UNREACHABLE(); }
    static void *Push(size_t /* size */) { UNREACHABLE(); }
    static size_t PutEnd(char * /* begin */) { UNREACHABLE(); }
};

} // namespace

// Copies a string's characters up to its end or its next escape sequence.
template <> struct rapidjson::Transcoder<Unchecked, Unchecked> {
    template <typename Output> static bool Transcode(Input &input, Output &output)
    {
        const char *end = std::find_if(input.at, input.end,
                                       [](char c) { return c == '"' || c == '\\' || static_cast<uint8_t>(c) < ' '; });
        const auto size = static_cast<SizeType>(end - input.at);

        memcpy(output.Push(size), input.at, size);
        input.at += size;
        return true;
    }

    template <typename Output> static bool Validate(Input &input, Output &output) { return Transcode(input, output); }
};

namespace {

// Counts the three-byte encodings of U+DC00 to U+DFFF.
size_t count_low_surrogates(string text)
{
    size_t count = 0;

    for (size_t i = 0; i + 1 < text.size; i++) {
        count += text.data[i] == '\xed' && (static_cast<uint8_t>(text.data[i + 1]) & 0xf0) == 0xb0 ? 1 : 0;
    }
    return count;
}

// Handles the parser's events. A method returns false to stop the parser.
struct Builder {
    const Input &input;
    struct arena *arena;
    json_value **link;       // where the next value is attached
    json_value **containers; // the open arrays and objects
    size_t depth;
    size_t depth_max;
    string name;    // of the next member
    bool too_large; // the arena or the depth is exhausted

    string token() const { return {input.token, static_cast<size_t>(input.at - input.token)}; }

    json_value *add(json_kind kind, string text = {})
    {
        auto *value = static_cast<json_value *>(arena_alloc(arena, sizeof(json_value)));

        too_large = value == nullptr;
        if (value != nullptr) {
            *value = {kind, kind == JSON_BOOL && *input.token == 't', token(), text, name, nullptr, nullptr};
            *link = value;
            link = &value->next;
            name = {};
        }
        return value;
    }

    // Returns the unescaped current token in memory that outlives the parser, or null.
    string keep(const char *text, size_t size)
    {
        const string source = token();

        // Every escape sequence is longer than its value, so this string has none.
        if (size == source.size - 2) {
            return {source.data + 1, size};
        }
        // The parser accepts an escaped low surrogate that follows no high one.
        if (count_low_surrogates({text, size}) > count_low_surrogates(source)) {
            return {};
        }
        void *copy = arena_alloc(arena, size + 1);

        too_large = copy == nullptr;
        return too_large ? string{} : string{static_cast<char *>(memcpy(copy, text, size)), size};
    }

    bool open(json_kind kind)
    {
        json_value *value = add(kind);

        too_large = too_large || depth == depth_max;
        if (!too_large) {
            value->source.data = input.at - 1;
            containers[depth++] = value;
            link = &value->first;
        }
        return !too_large;
    }

    bool close()
    {
        json_value *value = containers[--depth];

        value->source.size = static_cast<size_t>(input.at - value->source.data);
        link = &value->next;
        return true;
    }

    bool String(const char *text, size_t size, bool /* copy */)
    {
        const string kept = keep(text, size);

        return kept.data != nullptr && add(JSON_STRING, kept) != nullptr;
    }

    bool Key(const char *text, size_t size, bool /* copy */)
    {
        name = keep(text, size);
        return name.data != nullptr;
    }

    bool Null() { return add(JSON_NULL) != nullptr; }
    bool Bool(bool /* value */) { return add(JSON_BOOL) != nullptr; }
    bool Double(double /* value */) { return add(JSON_NUMBER) != nullptr; }
    bool Int(int /* value */) { return Double(0); }
    bool Uint(unsigned /* value */) { return Double(0); }
    bool Int64(int64_t /* value */) { return Double(0); }
    bool Uint64(uint64_t /* value */) { return Double(0); }
    bool RawNumber(const char * /* text */, size_t /* size */, bool /* copy */) { return Double(0); }
    bool StartObject() { return open(JSON_OBJECT); }
    bool StartArray() { return open(JSON_ARRAY); }
    bool EndObject(size_t /* count */) { return close(); }
    bool EndArray(size_t /* count */) { return close(); }
};

enum status read_to_depth(string input, size_t depth_max, struct arena *arena, json_value **value, size_t *error_at)
{
    json_value *containers[JSON_DEEP_MAX] UNINITIALIZED;
    Input stream = {input.data, input.data, input.data + input.size, input.data, false, false};
    Builder builder = {stream, arena, value, containers, 0, depth_max, {}, false};
    rapidjson::CrtAllocator allocator;
    rapidjson::GenericReader<Unchecked, Unchecked> reader(&allocator);
    // The parser takes a zero byte for the end of the input.
    const bool valid = !reader.Parse(stream, builder).IsError() && stream.at == stream.end;

    *error_at = stream.Tell();
    if (builder.too_large) {
        return STATUS_TOO_LARGE;
    }
    return valid ? STATUS_OK : STATUS_INVALID;
}

} // namespace

enum status json_read(string input, struct arena *arena, json_value **value, size_t *error_at)
{
    return read_to_depth(input, JSON_DEPTH_MAX, arena, value, error_at);
}

enum status json_read_deep(string input, struct arena *arena, json_value **value, size_t *error_at)
{
    return read_to_depth(input, JSON_DEEP_MAX, arena, value, error_at);
}

const json_value *json_find(const json_value *object, const char *name)
{
    const json_value *found = nullptr;

    if (object->kind != JSON_OBJECT) {
        return nullptr;
    }
    for (const json_value *member = object->first; member != nullptr; member = member->next) {
        if (string_is(member->name, name)) {
            found = member;
        }
    }
    return found;
}

enum status json_integer(const json_value *value, int64_t *number)
{
    if (value->kind != JSON_NUMBER) {
        return STATUS_INVALID;
    }
    const char *end = value->source.data + value->source.size;
    auto [at, error] = std::from_chars(value->source.data, end, *number);

    if (error != std::errc()) {
        return STATUS_OUT_OF_RANGE;
    }
    // Some programs write every number with a fraction: 5.0.
    if (at < end && *at == '.') {
        do {
            at++;
        } while (at < end && *at == '0');
    }
    return at == end ? STATUS_OK : STATUS_INVALID;
}

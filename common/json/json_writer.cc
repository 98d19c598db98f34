// Writes JSON with RapidJSON's writer, extended so that the output is always valid UTF-8 and safe on a terminal.
#include "common/json/library.hh"

extern "C" {
#include "common/json/json_verbatim.h"
}

#include <new>

namespace {

// The encoding that selects the Transcoder below.
struct Printable : rapidjson::UTF8<> {};

// A buffer as a RapidJSON stream.
struct Output {
    using Ch = char;

    buffer *out;
    size_t text_size; // of the string that is being written
    bool escaped;     // the previous character began an escape sequence

    // Receives everything but the plain characters of strings. Escapes keep the spelling of released versions, which
    // scripts may match: lower-case hexadecimal digits, and no \b or \f.
    void Put(char c)
    {
        if (escaped && (c == 'b' || c == 'f')) {
            buffer_append(out, c == 'b' ? "u0008" : "u000c", 5);
        } else {
            *buffer_reserve(out, 1) = static_cast<uint8_t>(c >= 'A' && c <= 'F' ? c - 'A' + 'a' : c);
            out->size++;
        }
        escaped = !escaped && c == '\\';
    }

    static void Flush() {}
};

// Holds the writer's stack of open containers, so that a json_writer needs no destructor.
struct Stack {
    size_t levels[2 * JSON_DEPTH_MAX];

    void *Realloc(void * /* old */, size_t /* old_size */, size_t size)
    {
        ASSERT(size <= sizeof(levels));
        return levels;
    }

    static void Free(void * /* memory */) {}
};

bool is_plain_ascii(uint8_t c)
{
    return c >= ' ' && c < 0x7f && c != '"' && c != '\\';
}

// The size of the longest prefix that is written as it is.
size_t plain_prefix(const uint8_t *text, size_t size)
{
    size_t at = 0;

    while (at < size) {
        if (is_plain_ascii(text[at])) {
            at++;
            continue;
        }
        const size_t sequence = utf8_sequence(text + at, size - at);

        if (sequence < 2 || utf8_control(text + at, sequence) >= 0) {
            break;
        }
        at += sequence;
    }
    return at;
}

} // namespace

// Copies the characters up to the next one that needs an escape. Replaces invalid UTF-8, and escapes DEL and the C1
// controls, which RapidJSON does not.
template <> struct rapidjson::Transcoder<Printable, Printable> {
    static bool TranscodeUnsafe(GenericStringStream<Printable> &text, Output &output)
    {
        const auto *at = reinterpret_cast<const uint8_t *>(text.src_);
        const size_t left = output.text_size - text.Tell();
        const size_t plain = plain_prefix(at, left);
        const size_t size = plain > 0 ? plain : utf8_sequence(at, left);

        if (plain > 0) {
            buffer_append(output.out, at, size);
        } else if (size > 0) {
            buffer_append_format(output.out, "\\u%04x", static_cast<unsigned>(utf8_control(at, size)));
        } else {
            buffer_append(output.out, "\xef\xbf\xbd", 3);
        }
        text.src_ += size > 0 ? size : 1;
        return true;
    }

    static bool Validate(GenericStringStream<Printable> &text, Output &output) { return TranscodeUnsafe(text, output); }
};

namespace {

struct State {
    explicit State(buffer *out) : output{out, 0, false}, writer(output, &stack, JSON_DEPTH_MAX) {}

    Output output;
    Stack stack{};
    rapidjson::Writer<Output, Printable, Printable, Stack> writer;
};

static_assert(sizeof(State) <= sizeof(json_writer) && alignof(json_writer) % alignof(State) == 0);

State &state_of(json_writer *json)
{
    return *std::launder(reinterpret_cast<State *>(json->state));
}

} // namespace

void json_writer_init(json_writer *json, buffer *out)
{
    new (json->state) State(out);
}

void json_begin_object(json_writer *json)
{
    state_of(json).writer.StartObject();
}

void json_end_object(json_writer *json)
{
    state_of(json).writer.EndObject();
}

void json_begin_array(json_writer *json)
{
    state_of(json).writer.StartArray();
}

void json_end_array(json_writer *json)
{
    state_of(json).writer.EndArray();
}

void json_name(json_writer *json, const char *name)
{
    json_text(json, name);
}

void json_string(json_writer *json, string text)
{
    if (text.data == nullptr) {
        json_null(json);
        return;
    }
    ASSERT(text.size <= UINT32_MAX);
    state_of(json).output.text_size = text.size;
    state_of(json).writer.String(text.data, static_cast<rapidjson::SizeType>(text.size));
}

void json_text(json_writer *json, const char *text)
{
    json_string(json, string_of(text));
}

void json_bytes(json_writer *json, struct bytes bytes)
{
    buffer encoded;

    if (bytes.data == nullptr || utf8_valid(bytes)) {
        json_string(json, {reinterpret_cast<const char *>(bytes.data), bytes.size});
        return;
    }
    buffer_init(&encoded);
    base64_append(&encoded, bytes);
    json_begin_object(json);
    json_member_string(json, "base64", {reinterpret_cast<const char *>(encoded.data), encoded.size});
    json_end_object(json);
    buffer_deinit(&encoded);
}

void json_verbatim(json_writer *json, string text)
{
    // The writer adds only the punctuation, because Output::Put would change the case of some letters.
    state_of(json).writer.RawValue("", 0, rapidjson::kObjectType);
    buffer_append(state_of(json).output.out, text.data, text.size);
}

void json_number(json_writer *json, int64_t number)
{
    state_of(json).writer.Int64(number);
}

void json_real(json_writer *json, double number)
{
    state_of(json).writer.Double(number);
}

void json_bool(json_writer *json, bool value)
{
    state_of(json).writer.Bool(value);
}

void json_null(json_writer *json)
{
    state_of(json).writer.Null();
}

void json_member_string(json_writer *json, const char *name, string value)
{
    json_name(json, name);
    json_string(json, value);
}

void json_member_text(json_writer *json, const char *name, const char *value)
{
    json_name(json, name);
    json_text(json, value);
}

void json_member_number(json_writer *json, const char *name, int64_t value)
{
    json_name(json, name);
    json_number(json, value);
}

void json_member_known(json_writer *json, const char *name, int64_t value)
{
    json_name(json, name);
    if (value < 0) {
        json_null(json);
    } else {
        json_number(json, value);
    }
}

void json_member_ids(json_writer *json, const char *name, const int32_t *ids, int32_t count)
{
    json_name(json, name);
    json_begin_array(json);
    for (int32_t i = 0; i < count; i++) {
        json_number(json, ids[i]);
    }
    json_end_array(json);
}

void json_member_bool(json_writer *json, const char *name, bool value)
{
    json_name(json, name);
    json_bool(json, value);
}

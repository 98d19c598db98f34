/* Prints Avro's binary encoding as JSON, without allocating. Every value prints at least one character, so the limit on
 * the output also limits the time, even for values that take no bytes. */
#include "common/schema/avro/types.h"

#include <inttypes.h>
#include <math.h>

struct avro_decoder {
    struct avro_walk *walk;
    struct buffer *out;
    const struct schema_selection *selection;
    struct string field; /* the name of the last one that was entered */
    const uint8_t *at;
    const uint8_t *end;
};

static inline bool decode_value(struct avro_decoder *decoder, const struct avro_type *type);

static bool fail_truncated(struct avro_decoder *decoder)
{
    return avro_fail(decoder->walk, STATUS_INVALID, "the data ends within the value");
}

static bool take_long_number(struct avro_decoder *decoder, unsigned bits, int64_t *number)
{
    uint64_t zigzag = 0;
    const size_t size = varint_read(decoder->at, decoder->end, bits, &zigzag);

    decoder->at += size;
    *number = zigzag_decode(zigzag);
    if (LIKELY(size > 0)) {
        return true;
    }
    if ((size_t)(decoder->end - decoder->at) * 7 < bits) {
        return fail_truncated(decoder);
    }
    return avro_fail(decoder->walk, STATUS_INVALID, "a number has more than %u bits", bits);
}

/* Most lengths, counts and indexes take one byte. */
static inline bool take_number(struct avro_decoder *decoder, unsigned bits, int64_t *number)
{
    if (decoder->at < decoder->end && *decoder->at < 0x80) {
        *number = zigzag_decode(*decoder->at++);
        return true;
    }
    return take_long_number(decoder, bits, number);
}

/* A copy of a constant size needs no call. */
static inline void print_name(struct buffer *out, const struct avro_member *member)
{
    if (member->json.size > AVRO_SHORT_NAME) {
        json_append_raw(out, member->json);
    } else {
        memcpy(buffer_reserve(out, AVRO_SHORT_NAME), member->json.data, AVRO_SHORT_NAME);
        out->size += member->json.size;
    }
}

static inline bool take_bytes(struct avro_decoder *decoder, int64_t size, struct bytes *bytes)
{
    *bytes = bytes_of(decoder->at, 0);
    if (UNLIKELY(size < 0)) {
        return avro_fail(decoder->walk, STATUS_INVALID, "a length is negative");
    }
    if (UNLIKELY(size > decoder->end - decoder->at)) {
        return fail_truncated(decoder);
    }
    bytes->size = (size_t)size;
    decoder->at += size;
    return avro_output_fits(decoder->walk, bytes->size);
}

static inline bool take_sized(struct avro_decoder *decoder, struct bytes *bytes)
{
    int64_t size;

    return take_number(decoder, 64, &size) && take_bytes(decoder, size, bytes);
}

/* An enum's symbol or a union's branch; NULL after an error. */
static const struct avro_member *take_member(struct avro_decoder *decoder, const struct avro_type *type)
{
    int64_t index;

    if (!take_number(decoder, 32, &index)) {
        return NULL;
    }
    if (UNLIKELY(index < 0 || index >= type->member_count)) {
        avro_fail(decoder->walk, STATUS_INVALID, "the %s has no %s %" PRId64,
                  type->kind == AVRO_ENUM ? "enum" : "union", type->kind == AVRO_ENUM ? "symbol" : "branch", index);
        return NULL;
    }
    return &type->members[index];
}

/* An array or a map is a series of blocks, of which the last has no items. A negative count is followed by the block's
 * size in bytes. */
static inline bool take_block(struct avro_decoder *decoder, uint64_t *items)
{
    int64_t count;
    int64_t size;

    if (!take_number(decoder, 64, &count) || (count < 0 && !take_number(decoder, 64, &size))) {
        return false;
    }
    *items = count < 0 ? -(uint64_t)count : (uint64_t)count;
    return *items <= SCHEMA_OUTPUT_MAX ||
           avro_fail(decoder->walk, STATUS_TOO_LARGE, "a block claims %" PRIu64 " items", *items);
}

static bool skip_value(struct avro_decoder *decoder, const struct avro_type *type);

static bool skip_container(struct avro_decoder *decoder, const struct avro_type *type)
{
    bool valid = avro_descend(decoder->walk);
    struct bytes key;

    for (uint32_t i = 0; valid && type->kind == AVRO_RECORD && i < type->member_count; i++) {
        valid = skip_value(decoder, type->members[i].type);
    }
    for (uint64_t items = 1; valid && type->kind != AVRO_RECORD && items > 0;) {
        valid = take_block(decoder, &items);
        for (uint64_t i = 0; valid && i < items; i++) {
            valid = (type->kind == AVRO_ARRAY || take_sized(decoder, &key)) && skip_value(decoder, type->items);
        }
    }
    decoder->walk->depth--;
    return valid;
}

/* A skipped value counts as one character of the output, so that the limit on the output still limits the time. */
static bool skip_value(struct avro_decoder *decoder, const struct avro_type *type)
{
    const struct avro_member *member;
    struct bytes bytes;
    int64_t number;

    if (!avro_output_fits(decoder->walk, 1)) {
        return false;
    }
    decoder->walk->out_max--;
    switch (type->kind) {
    case AVRO_NULL:
        return true;
    case AVRO_INT:
    case AVRO_LONG:
        return take_number(decoder, type->kind == AVRO_INT ? 32 : 64, &number);
    case AVRO_BOOLEAN:
        return take_bytes(decoder, 1, &bytes);
    case AVRO_FLOAT:
    case AVRO_DOUBLE:
        return take_bytes(decoder, type->kind == AVRO_FLOAT ? 4 : 8, &bytes);
    case AVRO_FIXED:
        return take_bytes(decoder, type->size, &bytes);
    case AVRO_BYTES:
    case AVRO_STRING:
        return take_sized(decoder, &bytes);
    case AVRO_ENUM:
    case AVRO_UNION:
        member = take_member(decoder, type);
        return member != NULL && (type->kind == AVRO_ENUM || skip_value(decoder, member->type));
    default:
        return skip_container(decoder, type);
    }
}

static bool decode_null(struct avro_decoder *decoder, const struct avro_type *type UNUSED)
{
    json_append_raw(decoder->out, STRING("null"));
    return true;
}

static bool decode_boolean(struct avro_decoder *decoder, const struct avro_type *type UNUSED)
{
    struct bytes bytes;

    if (!take_bytes(decoder, 1, &bytes)) {
        return false;
    }
    if (bytes.data[0] > 1) {
        return avro_fail(decoder->walk, STATUS_INVALID, "a boolean is neither 0 nor 1");
    }
    json_append_raw(decoder->out, bytes.data[0] == 1 ? STRING("true") : STRING("false"));
    return true;
}

static bool prints_marked_time(const struct avro_decoder *decoder)
{
    const struct schema_selection *selection = decoder->selection;
    bool prints = selection != NULL && selection->marked_times;

    for (size_t i = 0; prints && i < selection->number_count; i++) {
        prints = !string_equal(selection->numbers[i], decoder->field);
    }
    return prints;
}

static bool decode_integer(struct avro_decoder *decoder, const struct avro_type *type)
{
    int64_t number;

    if (!take_number(decoder, type->kind == AVRO_INT ? 32 : 64, &number)) {
        return false;
    }
    if (type->logical != NULL) {
        type->logical->print_integer(type->logical, number, decoder->out);
    } else if (type->marked != NULL && prints_marked_time(decoder)) {
        type->marked->print_integer(type->marked, number, decoder->out);
    } else {
        json_append_int64(decoder->out, number);
    }
    return true;
}

/* The float or double that comes next, without taking it; 0 if the data ends before. */
static double peek_real(const struct avro_decoder *decoder, const struct avro_type *type)
{
    const size_t size = type->kind == AVRO_FLOAT ? 4 : 8;
    const uint64_t bits = (size_t)(decoder->end - decoder->at) >= size ? avro_load_little(decoder->at, size) : 0;
    const union avro_float single = {.bits = (uint32_t)bits};

    return type->kind == AVRO_FLOAT ? single.number : (union avro_double){.bits = bits}.number;
}

static bool decode_real(struct avro_decoder *decoder, const struct avro_type *type)
{
    const double number = peek_real(decoder, type);
    struct bytes bytes;

    if (type->kind == AVRO_FLOAT) {
        json_append_float(decoder->out, (float)number);
    } else {
        json_append_double(decoder->out, number);
    }
    return take_bytes(decoder, type->kind == AVRO_FLOAT ? 4 : 8, &bytes);
}

static bool print_binary(struct avro_decoder *decoder, const struct avro_type *type, struct bytes bytes)
{
    if (type->logical != NULL) {
        return type->logical->print_bytes(decoder->walk, type, bytes);
    }
    json_append_base64(decoder->out, bytes);
    return true;
}

static bool decode_binary(struct avro_decoder *decoder, const struct avro_type *type)
{
    struct bytes bytes;

    return (type->kind == AVRO_FIXED ? take_bytes(decoder, type->size, &bytes) : take_sized(decoder, &bytes)) &&
           print_binary(decoder, type, bytes);
}

static inline bool decode_text(struct avro_decoder *decoder, struct string *text)
{
    struct bytes bytes;

    if (!take_sized(decoder, &bytes)) {
        return false;
    }
    *text = (struct string){(const char *)bytes.data, bytes.size};
    return json_append_string(decoder->out, *text) || avro_fail(decoder->walk, STATUS_INVALID, "a string is not UTF-8");
}

static bool decode_string(struct avro_decoder *decoder, const struct avro_type *type UNUSED)
{
    struct string text;

    return decode_text(decoder, &text);
}

static inline bool open_container(struct avro_decoder *decoder, char bracket)
{
    json_append_char(decoder->out, bracket);
    return avro_descend(decoder->walk);
}

static inline bool close_container(struct avro_decoder *decoder, char bracket)
{
    json_append_char(decoder->out, bracket);
    decoder->walk->depth--;
    return true;
}

static bool decode_record(struct avro_decoder *decoder, const struct avro_type *type)
{
    if (!open_container(decoder, '{')) {
        return false;
    }
    for (uint32_t i = 0, printed = 0; i < type->member_count; i++) {
        const struct avro_member *field = &type->members[i];
        const bool selected = decoder->walk->depth > 1 || schema_selects(decoder->selection, field->name);

        decoder->field = field->name;
        if (selected) {
            if (printed++ > 0) {
                json_append_char(decoder->out, ',');
            }
            print_name(decoder->out, field);
        }
        if (!(selected ? decode_value(decoder, field->type) : skip_value(decoder, field->type))) {
            return avro_fail_in_member(decoder->walk, field->name);
        }
    }
    return close_container(decoder, '}');
}

static bool decode_item(struct avro_decoder *decoder, const struct avro_type *type, size_t index)
{
    struct string key;

    if (index > 0) {
        json_append_char(decoder->out, ',');
    }
    if (type->kind == AVRO_ARRAY) {
        return decode_value(decoder, type->items) || avro_fail_in_item(decoder->walk, index);
    }
    if (!decode_text(decoder, &key)) {
        return false;
    }
    json_append_char(decoder->out, ':');
    return decode_value(decoder, type->items) || avro_fail_in_member(decoder->walk, key);
}

static bool decode_blocks(struct avro_decoder *decoder, const struct avro_type *type)
{
    size_t index = 0;
    uint64_t items;

    if (!open_container(decoder, type->kind == AVRO_ARRAY ? '[' : '{')) {
        return false;
    }
    do {
        if (!take_block(decoder, &items)) {
            return false;
        }
        for (uint64_t i = 0; i < items; i++) {
            if (!decode_item(decoder, type, index++)) {
                return false;
            }
        }
    } while (items > 0);
    return close_container(decoder, type->kind == AVRO_ARRAY ? ']' : '}');
}

static bool decode_choice(struct avro_decoder *decoder, const struct avro_type *type)
{
    const struct avro_member *member = take_member(decoder, type);

    if (member == NULL) {
        return false;
    }
    if (type->kind == AVRO_ENUM) {
        print_name(decoder->out, member);
        return true;
    }
    if (member->wrap == AVRO_WRAP_NEVER ||
        (member->wrap == AVRO_WRAP_NOT_FINITE && isfinite(peek_real(decoder, member->type)))) {
        return decode_value(decoder, member->type);
    }
    if (!open_container(decoder, '{')) {
        return false;
    }
    print_name(decoder->out, member);
    return decode_value(decoder, member->type) && close_container(decoder, '}');
}

/* With a switch, the compiler merges all cases into one function, whose large frame every value then pays for. */
static inline bool decode_value(struct avro_decoder *decoder, const struct avro_type *type)
{
    static bool (*const decoders[AVRO_UNDEFINED])(struct avro_decoder *, const struct avro_type *) = {
        [AVRO_NULL] = decode_null,    [AVRO_BOOLEAN] = decode_boolean, [AVRO_INT] = decode_integer,
        [AVRO_LONG] = decode_integer, [AVRO_FLOAT] = decode_real,      [AVRO_DOUBLE] = decode_real,
        [AVRO_BYTES] = decode_binary, [AVRO_STRING] = decode_string,   [AVRO_ARRAY] = decode_blocks,
        [AVRO_MAP] = decode_blocks,   [AVRO_RECORD] = decode_record,   [AVRO_ENUM] = decode_choice,
        [AVRO_FIXED] = decode_binary, [AVRO_UNION] = decode_choice};

    return avro_output_fits(decoder->walk, 0) && decoders[type->kind](decoder, type);
}

bool avro_decode(struct avro_walk *walk, const struct avro_type *type, struct bytes payload,
                 const struct schema_selection *selection)
{
    const uint8_t *start = payload.data != NULL ? payload.data : (const uint8_t *)"";
    struct avro_decoder decoder = {
        .walk = walk, .out = walk->out, .selection = selection, .at = start, .end = start + payload.size};
    struct bytes bytes;
    const bool decoded = type->kind == AVRO_BYTES ? take_bytes(&decoder, (int64_t)payload.size, &bytes) &&
                                                        print_binary(&decoder, type, bytes)
                                                  : decode_value(&decoder, type);

    if (decoded && decoder.at != decoder.end) {
        return avro_fail(walk, STATUS_INVALID, "the value takes only %td of the %zu bytes", decoder.at - start,
                         payload.size);
    }
    return decoded && avro_output_fits(walk, 0);
}

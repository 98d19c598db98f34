/* Encodes JSON in Avro's binary encoding. The JSON has the form that decode.c prints, except within a field's default,
 * for which the specification has its own: bytes are Latin-1 text, logical types are not converted, and a union's value
 * belongs to the first branch that it fits. */
#include "common/base/base64.h"
#include "common/base/encoding.h"
#include "common/schema/avro/types.h"

#include <stdio.h>

/* Defaults and the trials of a union's branches can multiply the work without any output, so the work is counted: in
 * bytes of JSON, with a fixed cost for each value and each failed trial. */
#define VALUE_COST 4
#define TRIAL_COST 256
#define COST_MAX (8 * (size_t)SCHEMA_OUTPUT_MAX)
#define SCRATCH_MAX (64U << 20)
#define QUOTED_MAX 40

struct avro_encoder {
    struct avro_walk *walk;
    struct buffer *out;
    struct buffer bytes;  /* of the current bytes or fixed */
    struct arena scratch; /* used as a stack */
    size_t cost;
    bool in_default;
};

static bool encode_value(struct avro_encoder *encoder, const struct avro_type *type, const struct json_value *value);

static bool charge(struct avro_encoder *encoder, size_t cost)
{
    encoder->cost += cost;
    return encoder->cost <= COST_MAX || avro_fail(encoder->walk, STATUS_TOO_LARGE, "encoding takes too many steps");
}

static bool fail_expected(struct avro_encoder *encoder, const char *expected, const struct json_value *value)
{
    size_t size = value->source.size < QUOTED_MAX ? value->source.size : QUOTED_MAX;

    /* Do not cut within a character. */
    while (size > 0 && size < value->source.size && (value->source.data[size] & 0xc0) == 0x80) {
        size--;
    }
    return avro_fail(encoder->walk, STATUS_INVALID, "expected %s, not %.*s%s", expected, (int)size, value->source.data,
                     size < value->source.size ? "..." : "");
}

static bool encode_integer(struct avro_encoder *encoder, const struct avro_type *type, const struct json_value *value)
{
    const struct avro_logical *meaning = type->logical != NULL ? type->logical : type->marked;
    const struct avro_logical *logical = encoder->in_default ? NULL : meaning;
    const char *expected = type->kind == AVRO_INT ? "an integer of 32 bits" : "an integer of 64 bits";
    int64_t number;

    if (logical != NULL && value->kind != JSON_NUMBER) {
        if (!logical->read_integer(encoder->walk, logical, value->text, &number)) {
            return false;
        }
        expected = "a value in the range of its type";
    } else if (json_integer(value, &number) != STATUS_OK) {
        return fail_expected(encoder, expected, value);
    }
    if (type->kind == AVRO_INT && (number < INT32_MIN || number > INT32_MAX)) {
        return fail_expected(encoder, expected, value);
    }
    avro_append_long(encoder->out, number);
    return true;
}

static bool encode_real(struct avro_encoder *encoder, const struct avro_type *type, const struct json_value *value)
{
    union avro_float single;
    union avro_double twice;

    if (type->kind == AVRO_FLOAT && json_float(value, &single.number)) {
        avro_append_little(encoder->out, single.bits, sizeof(single));
    } else if (type->kind == AVRO_DOUBLE && json_double(value, &twice.number)) {
        avro_append_little(encoder->out, twice.bits, sizeof(twice));
    } else {
        return fail_expected(encoder, type->kind == AVRO_FLOAT ? "a float" : "a double", value);
    }
    return true;
}

static bool append_bytes(struct avro_encoder *encoder, struct bytes bytes, bool with_length)
{
    if (!avro_output_fits(encoder->walk, bytes.size)) {
        return false;
    }
    if (with_length) {
        avro_append_long(encoder->out, (int64_t)bytes.size);
    }
    buffer_append(encoder->out, bytes.data, bytes.size);
    return true;
}

static bool encode_text(struct avro_encoder *encoder, struct string text)
{
    if (!utf8_valid(bytes_of_string(text))) {
        return avro_fail(encoder->walk, STATUS_INVALID, "a string is not UTF-8");
    }
    return append_bytes(encoder, bytes_of_string(text), true);
}

static bool read_latin1(struct string text, struct buffer *bytes)
{
    for (size_t i = 0; i < text.size; i++) {
        uint8_t byte = (uint8_t)text.data[i];

        if (byte >= 0x80) {
            if ((byte != 0xc2 && byte != 0xc3) || ++i == text.size) {
                return false;
            }
            byte = (uint8_t)(byte << 6 | (text.data[i] & 0x3f));
        }
        buffer_append(bytes, &byte, 1);
    }
    return true;
}

/* Fills encoder->bytes. */
static bool read_binary(struct avro_encoder *encoder, const struct avro_type *type, const struct json_value *value)
{
    const struct arena_mark mark = arena_mark(&encoder->scratch);
    struct bytes bytes;

    buffer_clear(&encoder->bytes);
    if (encoder->in_default) {
        return (value->kind == JSON_STRING && read_latin1(value->text, &encoder->bytes)) ||
               fail_expected(encoder, "a string of the characters 0 to 255", value);
    }
    if (type->logical != NULL) {
        return type->logical->read_bytes(encoder->walk, type, value, &encoder->bytes) &&
               charge(encoder, encoder->bytes.size);
    }
    if (!avro_output_fits(encoder->walk, value->text.size / 4 * 3)) {
        return false;
    }
    const bool valid = base64_read(value->text, &encoder->scratch, &bytes) == STATUS_OK;

    if (valid) {
        buffer_append(&encoder->bytes, bytes.data, bytes.size);
    }
    arena_rewind(&encoder->scratch, &mark);
    return valid || fail_expected(encoder, "a string in base64", value);
}

static bool encode_binary(struct avro_encoder *encoder, const struct avro_type *type, const struct json_value *value,
                          bool with_length)
{
    if (!read_binary(encoder, type, value)) {
        return false;
    }
    if (type->kind == AVRO_FIXED && encoder->bytes.size != type->size) {
        return avro_fail(encoder->walk, STATUS_INVALID, "expected %u bytes, not %zu", type->size, encoder->bytes.size);
    }
    return append_bytes(encoder, buffer_bytes(&encoder->bytes), with_length);
}

/* Fails with the names of the type's symbols or branches, as many as there is room for. */
static bool fail_no_member(struct avro_encoder *encoder, const struct avro_type *type, const struct json_value *value)
{
    char expected[120];
    size_t size = (size_t)snprintf(expected, sizeof(expected), "one of (");

    for (uint32_t i = 0; i < type->member_count; i++) {
        const struct string name = type->members[i].name;
        const bool fits = size + name.size + sizeof(", , ...)") <= sizeof(expected);

        size += (size_t)snprintf(expected + size, sizeof(expected) - size, "%s%.*s", i > 0 ? ", " : "",
                                 fits ? (int)name.size : 3, fits ? name.data : "...");
        if (!fits) {
            break;
        }
    }
    snprintf(expected + size, sizeof(expected) - size, ")");
    return fail_expected(encoder, expected, value);
}

static bool encode_symbol(struct avro_encoder *encoder, const struct avro_type *type, const struct json_value *value)
{
    const struct avro_member *symbol = value->kind == JSON_STRING ? avro_find_member(type, value->text) : NULL;

    if (symbol == NULL) {
        return fail_no_member(encoder, type, value);
    }
    avro_append_long(encoder->out, symbol - type->members);
    return true;
}

static bool encode_items(struct avro_encoder *encoder, const struct avro_type *type, const struct json_value *value)
{
    size_t count = 0;

    for (const struct json_value *item = value->first; item != NULL; item = item->next) {
        count++;
    }
    if (count > 0) {
        avro_append_long(encoder->out, (int64_t)count);
    }
    if (!charge(encoder, count)) {
        return false;
    }
    count = 0;
    for (const struct json_value *item = value->first; item != NULL; item = item->next, count++) {
        if (type->kind == AVRO_ARRAY && !encode_value(encoder, type->items, item)) {
            return avro_fail_in_item(encoder->walk, count);
        }
        if (type->kind == AVRO_MAP && !(charge(encoder, item->name.size) && encode_text(encoder, item->name) &&
                                        encode_value(encoder, type->items, item))) {
            return avro_fail_in_member(encoder->walk, item->name);
        }
    }
    avro_append_long(encoder->out, 0);
    return true;
}

static bool encode_default(struct avro_encoder *encoder, const struct avro_member *field)
{
    const bool nested = encoder->in_default;

    if (field->default_value == NULL) {
        return avro_fail(encoder->walk, STATUS_INVALID, "the field is missing and has no default");
    }
    encoder->in_default = true;
    const bool encoded = encode_value(encoder, field->type, field->default_value);

    encoder->in_default = nested;
    if (!encoded && !nested && encoder->walk->status == STATUS_INVALID) {
        schema_fail(encoder->walk->problem, STATUS_INVALID, "the field is missing and its default is invalid: %s",
                    encoder->walk->problem->text);
    }
    return encoded;
}

/* `given` has a null entry for each field. */
static bool encode_fields(struct avro_encoder *encoder, const struct avro_type *type, const struct json_value *value,
                          const struct json_value **given)
{
    for (const struct json_value *member = value->first; member != NULL; member = member->next) {
        const struct avro_member *field = avro_find_member(type, member->name);

        if (!charge(encoder, VALUE_COST + member->name.size)) {
            return false;
        }
        if (field != NULL) {
            given[field - type->members] = member;
        } else if (!encoder->in_default) {
            avro_fail(encoder->walk, STATUS_INVALID, "the record %.*s has no such field", STRING_ARGS(type->name));
            return avro_fail_in_member(encoder->walk, member->name);
        }
    }
    for (uint32_t i = 0; i < type->member_count; i++) {
        const struct avro_member *field = &type->members[i];

        if (!(given[i] != NULL ? encode_value(encoder, field->type, given[i]) : encode_default(encoder, field))) {
            return avro_fail_in_member(encoder->walk, field->name);
        }
    }
    return true;
}

static bool encode_record(struct avro_encoder *encoder, const struct avro_type *type, const struct json_value *value)
{
    const struct arena_mark mark = arena_mark(&encoder->scratch);
    const struct json_value **given = arena_alloc_array(&encoder->scratch, type->member_count, sizeof(void *));

    if (given == NULL) {
        return avro_fail(encoder->walk, STATUS_TOO_LARGE, "the records have too many fields");
    }
    const bool encoded = charge(encoder, type->member_count) && encode_fields(encoder, type, value, given);

    arena_rewind(&encoder->scratch, &mark);
    return encoded;
}

static bool encode_container(struct avro_encoder *encoder, const struct avro_type *type, const struct json_value *value)
{
    if (value->kind != avro_json_kind(type)) {
        return fail_expected(encoder, type->kind == AVRO_ARRAY ? "an array" : "an object", value);
    }
    const bool encoded =
        avro_descend(encoder->walk) &&
        (type->kind == AVRO_RECORD ? encode_record(encoder, type, value) : encode_items(encoder, type, value));

    encoder->walk->depth--;
    return encoded;
}

static bool encode_branch(struct avro_encoder *encoder, const struct avro_type *type, const struct avro_member *branch,
                          const struct json_value *value)
{
    avro_append_long(encoder->out, branch - type->members);
    return encode_value(encoder, branch->type, value);
}

/* Takes the first branch that the value fits. An object must fit only one: records with the same fields often mean
 * different things, such as the kinds of an event. */
static bool try_branches(struct avro_encoder *encoder, const struct avro_type *type, const struct json_value *value)
{
    const struct avro_member *chosen = NULL;

    for (uint32_t i = 0; i < type->member_count; i++) {
        const struct avro_member *branch = &type->members[i];
        const size_t start = encoder->out->size;

        if (!encode_branch(encoder, type, branch, value)) {
            encoder->out->size = start;
            if (encoder->walk->status != STATUS_INVALID || !charge(encoder, TRIAL_COST)) {
                return false;
            }
        } else if (chosen != NULL) {
            return avro_fail(encoder->walk, STATUS_INVALID, "the object fits both %.*s and %.*s: write {%.*s ...}",
                             STRING_ARGS(chosen->name), STRING_ARGS(branch->name), STRING_ARGS(chosen->json));
        } else if (value->kind != JSON_OBJECT || encoder->in_default) {
            return true;
        } else {
            chosen = branch;
        }
    }
    return chosen != NULL || fail_no_member(encoder, type, value);
}

/* The branch that prints this kind of JSON without a wrapper, or the only one that could take it; else NULL. */
static const struct avro_member *bare_branch(const struct avro_type *type, enum json_kind kind)
{
    const struct avro_member *other = NULL;
    uint32_t others = 0;

    for (uint32_t i = 0; i < type->member_count; i++) {
        const struct avro_member *branch = &type->members[i];

        if (avro_json_kind(branch->type) == kind && branch->wrap != AVRO_WRAP_ALWAYS) {
            return branch;
        }
        if (branch->type->kind != AVRO_NULL) {
            other = branch;
            others++;
        }
    }
    return others == 1 ? other : NULL;
}

static bool encode_union(struct avro_encoder *encoder, const struct avro_type *type, const struct json_value *value)
{
    if (encoder->in_default) {
        return try_branches(encoder, type, value);
    }
    const struct json_value *only = value->kind == JSON_OBJECT && value->first != NULL && value->first->next == NULL
                                        ? value->first
                                        : NULL;
    const struct avro_member *named = only != NULL ? avro_find_member(type, only->name) : NULL;

    if (named != NULL && named->wrap == AVRO_WRAP_ALWAYS) {
        return encode_branch(encoder, type, named, only);
    }
    const struct avro_member *bare = bare_branch(type, value->kind);
    /* A wrapper that is not needed is accepted too, unless the object can be a map or a record of this union. */
    const bool is_content = named != NULL && bare != NULL &&
                            (bare->type->kind == AVRO_MAP ||
                             (bare->type->kind == AVRO_RECORD && avro_find_member(bare->type, only->name) != NULL));

    if (!charge(encoder, type->member_count / VALUE_COST)) {
        return false;
    }
    if (named != NULL && !is_content) {
        return encode_branch(encoder, type, named, only);
    }
    return bare != NULL ? encode_branch(encoder, type, bare, value) : try_branches(encoder, type, value);
}

static bool encode_value(struct avro_encoder *encoder, const struct avro_type *type, const struct json_value *value)
{
    const bool scalar = value->kind != JSON_ARRAY && value->kind != JSON_OBJECT;

    if (!charge(encoder, VALUE_COST + (scalar ? value->source.size : 0)) || !avro_output_fits(encoder->walk, 0)) {
        return false;
    }
    switch (type->kind) {
    case AVRO_BOOLEAN:
        avro_append_little(encoder->out, value->truth ? 1 : 0, 1);
        return value->kind == JSON_BOOL || fail_expected(encoder, "true or false", value);
    case AVRO_INT:
    case AVRO_LONG:
        return encode_integer(encoder, type, value);
    case AVRO_FLOAT:
    case AVRO_DOUBLE:
        return encode_real(encoder, type, value);
    case AVRO_BYTES:
    case AVRO_FIXED:
        return encode_binary(encoder, type, value, type->kind == AVRO_BYTES);
    case AVRO_STRING:
        return value->kind == JSON_STRING ? encode_text(encoder, value->text)
                                          : fail_expected(encoder, "a string", value);
    case AVRO_ENUM:
        return encode_symbol(encoder, type, value);
    case AVRO_ARRAY:
    case AVRO_MAP:
    case AVRO_RECORD:
        return encode_container(encoder, type, value);
    case AVRO_UNION:
        return encode_union(encoder, type, value);
    default:
        return value->kind == JSON_NULL || fail_expected(encoder, "null", value);
    }
}

bool avro_encode(struct avro_walk *walk, const struct avro_type *type, const struct json_value *value)
{
    struct avro_encoder encoder = {.walk = walk, .out = walk->out};

    buffer_init(&encoder.bytes);
    arena_init(&encoder.scratch, SCRATCH_MAX);
    const bool encoded =
        type->kind == AVRO_BYTES ? encode_binary(&encoder, type, value, false) : encode_value(&encoder, type, value);

    arena_deinit(&encoder.scratch);
    buffer_deinit(&encoder.bytes);
    return encoded;
}

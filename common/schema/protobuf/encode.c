/* Encodes JSON as a Protobuf payload. Fields are written in the order of their numbers, and implicit defaults are left
 * out, as Protobuf's libraries do: so a key gets the bytes, and the partition, that an application would give it. */
#include "common/base/encoding.h"
#include "common/base/varint.h"
#include "common/schema/protobuf/field_path.h"
#include "common/schema/protobuf/numbered.h"

#include <stdlib.h>

/* Bounds the time for many small objects of a message with very many fields. */
#define CHECKED_MAX (1U << 27)

struct encoder {
    struct protobuf_schema *schema;
    struct buffer *out;
    struct schema_problem *problem;
    const struct field_path *path;
    size_t limit;   /* of out->size */
    size_t checked; /* declared fields and oneofs, summed over all objects so far */
};

/* A member of a JSON object. Those of all open objects are on the schema's stack. */
struct given_field {
    const struct json_value *value;
    const struct protobuf_field *field; /* NULL if the schema lacks the number */
    uint32_t number;
};

#define ENCODE_FAIL(encoder, ...) field_path_fail((encoder)->path, (encoder)->problem, STATUS_INVALID, __VA_ARGS__)

static enum status write_message(struct encoder *encoder, const struct protobuf_message *message,
                                 const struct json_value *value);

static enum status expected(const struct encoder *encoder, const char *what, const struct json_value *value)
{
    const int shown = value->source.size < 40 ? (int)value->source.size : 40;

    return ENCODE_FAIL(encoder, "expected %s, not %.*s%s", what, shown, value->source.data,
                       (size_t)shown < value->source.size ? "..." : "");
}

/* Reads an integer of `size` bytes from a number, or from a string as Protobuf's libraries print 64-bit integers. A
 * negative one is extended to 64 bits. */
static bool read_integer(const struct json_value *value, size_t size, bool is_signed, uint64_t *bits)
{
    struct json_decimal decimal;

    if (json_decimal(value, &(int32_t){0}, &decimal) != STATUS_OK) {
        return false;
    }
    const bool negative = decimal.unscaled[0] >= 0x80;

    *bits = negative ? UINT64_MAX : 0;
    for (size_t i = 0; i < decimal.size; i++) {
        *bits = *bits << 8 | decimal.unscaled[i];
    }
    return is_signed ? decimal.size <= size : !negative && decimal.size - (decimal.unscaled[0] == 0 ? 1 : 0) <= size;
}

static enum status read_real(const struct encoder *encoder, bool wide, const struct json_value *value, uint64_t *bits)
{
    double number = 0;
    float narrow = 0;

    if (wide ? !json_double(value, &number) : !json_float(value, &narrow)) {
        return expected(encoder, wide ? "a double" : "a float", value);
    }
    memcpy(bits, wide ? (const void *)&number : (const void *)&narrow, wide ? sizeof(number) : sizeof(narrow));
    return STATUS_OK;
}

static enum status read_enum(const struct encoder *encoder, const struct protobuf_enum *values,
                             const struct json_value *value, uint64_t *bits)
{
    const struct protobuf_name *named = value->kind == JSON_STRING ? protobuf_value_named(values, value->text) : NULL;

    if (named != NULL) {
        *bits = (uint64_t)(int64_t)named->number;
    } else if (!(values->is_null && value->kind == JSON_NULL) && !read_integer(value, 4, true, bits)) {
        return ENCODE_FAIL(encoder, "the enum %.*s has no value %.*s", STRING_ARGS(values->name),
                           STRING_ARGS(value->source));
    }
    return STATUS_OK;
}

/* Sets *bits, which is zero, to what the wire holds for a field that is neither a string, nor bytes, nor a message. */
static enum status read_number(const struct encoder *encoder, const struct protobuf_field *field,
                               const struct json_value *value, uint64_t *bits)
{
    bool valid;
    const char *what;

    switch (field->type) {
    case PROTOBUF_DOUBLE:
    case PROTOBUF_FLOAT:
        return read_real(encoder, field->type == PROTOBUF_DOUBLE, value, bits);
    case PROTOBUF_ENUM:
        return read_enum(encoder, field->values, value, bits);
    case PROTOBUF_BOOL:
        *bits = value->truth;
        return value->kind == JSON_BOOL ? STATUS_OK : expected(encoder, "true or false", value);
    case PROTOBUF_UINT32:
    case PROTOBUF_FIXED32:
        valid = read_integer(value, 4, false, bits);
        what = "an unsigned 32-bit integer";
        break;
    case PROTOBUF_UINT64:
    case PROTOBUF_FIXED64:
        valid = read_integer(value, 8, false, bits);
        what = "an unsigned 64-bit integer";
        break;
    case PROTOBUF_INT32:
    case PROTOBUF_SINT32:
    case PROTOBUF_SFIXED32:
        valid = read_integer(value, 4, true, bits);
        what = "a 32-bit integer";
        break;
    default:
        valid = read_integer(value, 8, true, bits);
        what = "a 64-bit integer";
    }
    if (field->type == PROTOBUF_SINT32 || field->type == PROTOBUF_SINT64) {
        *bits = zigzag_encode((int64_t)*bits);
    }
    return valid ? STATUS_OK : expected(encoder, what, value);
}

/* Writes a value without its tag and length. *is_default tells whether it is zero or empty. */
static enum status write_content(struct encoder *encoder, const struct protobuf_field *field,
                                 const struct json_value *value, bool *is_default)
{
    const size_t start = encoder->out->size;
    enum status status = STATUS_OK;
    uint64_t bits = 0;

    if (field->message != NULL) {
        status = write_message(encoder, field->message, value);
    } else if (field->type == PROTOBUF_BYTES) {
        status = protobuf_write_base64(value, encoder->out) ? STATUS_OK : expected(encoder, "a base64 string", value);
    } else if (field->type != PROTOBUF_STRING) {
        status = read_number(encoder, field, value, &bits);
        protobuf_write_number(encoder->out, field->wire, bits);
    } else if (value->kind == JSON_STRING && utf8_valid(bytes_of_string(value->text))) {
        buffer_append(encoder->out, value->text.data, value->text.size);
    } else {
        status = expected(encoder, "a string in UTF-8", value);
    }
    *is_default = field->wire == PROTOBUF_WIRE_LENGTH ? encoder->out->size == start : bits == 0;
    if (status == STATUS_OK && encoder->out->size > encoder->limit) {
        return field_path_fail(encoder->path, encoder->problem, STATUS_TOO_LARGE, "the payload would exceed %u MiB",
                               SCHEMA_OUTPUT_MAX >> 20);
    }
    return status;
}

static enum status write_single(struct encoder *encoder, const struct protobuf_field *field,
                                const struct json_value *value, bool omit_default)
{
    const enum protobuf_wire wire = field->wire;
    const size_t tag = encoder->out->size;
    bool is_default;

    protobuf_write_tag(encoder->out, field->number, wire);
    const size_t start = encoder->out->size;
    const enum status status = write_content(encoder, field, value, &is_default);

    if (omit_default && is_default) {
        encoder->out->size = tag;
    } else if (wire == PROTOBUF_WIRE_LENGTH) {
        protobuf_insert_length(encoder->out, start);
    } else if (wire == PROTOBUF_WIRE_GROUP) {
        protobuf_write_tag(encoder->out, field->number, PROTOBUF_WIRE_GROUP_END);
    }
    return status;
}

/* Begins a field of wire type LENGTH, and returns the position for protobuf_insert_length. */
static size_t begin_length(const struct encoder *encoder, uint32_t number)
{
    protobuf_write_tag(encoder->out, number, PROTOBUF_WIRE_LENGTH);
    return encoder->out->size;
}

static enum status write_entry(struct encoder *encoder, const struct protobuf_field *field,
                               const struct json_value *member)
{
    const struct protobuf_field *fields = field->message->fields;
    const bool truth = string_is(member->name, "true");
    const bool boolean = fields[0].type == PROTOBUF_BOOL && (truth || string_is(member->name, "false"));
    const struct json_value key = {
        .kind = boolean ? JSON_BOOL : JSON_STRING, .truth = truth, .source = member->name, .text = member->name};
    const size_t start = begin_length(encoder, field->number);
    enum status status = write_single(encoder, &fields[0], &key, false);

    if (status == STATUS_OK) {
        status = write_single(encoder, &fields[1], member, false);
    }
    protobuf_insert_length(encoder->out, start);
    return status;
}

static enum status write_field(struct encoder *encoder, const struct protobuf_field *field,
                               const struct json_value *value)
{
    /* A map may also be given as the list of its entries, which is how some registries declare it. */
    const bool map = field->label == PROTOBUF_MAP && value->kind != JSON_ARRAY;
    struct field_path path = {.parent = encoder->path};
    enum status status = STATUS_OK;
    bool is_default;

    if (field->label != PROTOBUF_MAP && field->label != PROTOBUF_REPEATED) {
        return write_single(encoder, field, value, field->label == PROTOBUF_IMPLICIT);
    }
    if (value->kind != (map ? JSON_OBJECT : JSON_ARRAY)) {
        return expected(encoder, map ? "an object" : "an array", value);
    }
    const bool packed = field->packed && value->first != NULL;
    const size_t start = packed ? begin_length(encoder, field->number) : 0;

    encoder->path = &path;
    for (const struct json_value *item = value->first; item != NULL && status == STATUS_OK; item = item->next) {
        if (map) {
            path.name = item->name;
            status = write_entry(encoder, field, item);
        } else {
            status = packed ? write_content(encoder, field, item, &is_default)
                            : write_single(encoder, field, item, false);
        }
        path.index++;
    }
    encoder->path = path.parent;
    if (packed) {
        protobuf_insert_length(encoder->out, start);
    }
    return status;
}

/* Null leaves a field unset, except where it is a value of the field's type. */
static bool is_unset(const struct protobuf_field *field, const struct json_value *value)
{
    const bool has_null = (field->values != NULL && field->values->is_null) ||
                          (field->message != NULL && field->message->form == PROTOBUF_FORM_VALUE);

    return value->kind == JSON_NULL && (field->label == PROTOBUF_REPEATED || !has_null);
}

/* Takes decimal digits off `text`, at most `limit` of them, and returns their number. */
static size_t take_digits(struct string *text, size_t limit, int64_t *number)
{
    size_t count = 0;

    for (*number = 0; count < limit && text->size > 0 && *text->data >= '0' && *text->data <= '9'; count++) {
        *number = *number * 10 + (*text->data++ - '0');
        text->size--;
    }
    return count;
}

static bool take_character(struct string *text, char c)
{
    const bool found = text->size > 0 && *text->data == c;

    *text = found ? (struct string){text->data + 1, text->size - 1} : *text;
    return found;
}

static enum status push_member(const struct encoder *encoder, const struct protobuf_message *message,
                               const struct json_value *member)
{
    struct given_field given = {.value = member};
    struct string rest = member->name;
    int64_t number;

    if (take_digits(&rest, 9, &number) > 0 && rest.size == 0 && number > 0 && number <= PROTOBUF_NUMBER_MAX &&
        protobuf_field_numbered(message, (uint32_t)number) == NULL) {
        given.number = (uint32_t)number;
    } else if ((given.field = protobuf_field_named(message, member->name)) != NULL) {
        given.number = given.field->number;
    } else {
        return ENCODE_FAIL(encoder, "the message %.*s has no field named \"%.*s\"", STRING_ARGS(message->name),
                           STRING_ARGS(member->name));
    }
    if (given.field == NULL || !is_unset(given.field, member)) {
        buffer_append(&encoder->schema->stack, &given, sizeof(given));
    }
    return STATUS_OK;
}

static int compare_given(const void *left, const void *right)
{
    const uint32_t a = ((const struct given_field *)left)->number;
    const uint32_t b = ((const struct given_field *)right)->number;

    return (a > b) - (a < b);
}

/* Checks sorted members for duplicates, for two of one oneof, and for missing required fields. */
static enum status check_members(struct encoder *encoder, const struct protobuf_message *message,
                                 const struct given_field *given, size_t count)
{
    encoder->checked += message->expected_count + message->oneof_count;
    if (encoder->checked > CHECKED_MAX) {
        return field_path_fail(encoder->path, encoder->problem, STATUS_TOO_LARGE, "the value has too many objects");
    }
    const struct protobuf_field **chosen =
        (void *)buffer_reserve(&encoder->schema->winners, message->oneof_count * sizeof(const struct protobuf_field *));

    memset((void *)chosen, 0, message->oneof_count * sizeof(const struct protobuf_field *));
    for (size_t i = 0; i < count; i++) {
        const struct protobuf_field *field = given[i].field;

        if (i > 0 && given[i].number == given[i - 1].number) {
            return ENCODE_FAIL(encoder, "the field %.*s is given twice", STRING_ARGS(given[i].value->name));
        }
        if (field == NULL || field->oneof == PROTOBUF_NO_ONEOF) {
            continue;
        }
        if (chosen[field->oneof] != NULL) {
            return ENCODE_FAIL(encoder, "%.*s and %.*s belong to a oneof, so only one of them may be given",
                               STRING_ARGS(chosen[field->oneof]->name), STRING_ARGS(field->name));
        }
        chosen[field->oneof] = field;
    }
    for (size_t i = 0; i < message->expected_count; i++) {
        const struct protobuf_field *field = message->expected[i];
        const struct given_field key = {.number = field->number};

        if (field->label == PROTOBUF_REQUIRED && bsearch(&key, given, count, sizeof(key), compare_given) == NULL) {
            return ENCODE_FAIL(encoder, "the required field %.*s is missing", STRING_ARGS(field->name));
        }
    }
    return STATUS_OK;
}

/* Writes the members of `object` other than `skipped`, which may be NULL. */
static enum status write_members(struct encoder *encoder, const struct protobuf_message *message,
                                 const struct json_value *object, const struct json_value *skipped)
{
    struct buffer *stack = &encoder->schema->stack;
    struct field_path path = {.parent = encoder->path};
    const size_t base = stack->size;
    enum status status = STATUS_OK;

    for (const struct json_value *item = object->first; item != NULL && status == STATUS_OK; item = item->next) {
        status = item != skipped ? push_member(encoder, message, item) : STATUS_OK;
    }
    const size_t count = (stack->size - base) / sizeof(struct given_field);
    struct given_field *all = (struct given_field *)(void *)buffer_reserve(stack, 0) - count;

    qsort(all, count, sizeof(*all), compare_given);
    status = status == STATUS_OK ? check_members(encoder, message, all, count) : status;
    encoder->path = &path;
    for (size_t i = 0; i < count && status == STATUS_OK; i++) {
        const struct given_field given = ((struct given_field *)(void *)(stack->data + base))[i]; /* the stack moves */

        path.name = given.value->name;
        if (given.field != NULL) {
            status = write_field(encoder, given.field, given.value);
        } else if (!numbered_write(given.number, given.value, encoder->out)) {
            status = expected(encoder, "the form in which a field without a name is shown", given.value);
        }
    }
    encoder->path = path.parent;
    stack->size = base;
    return status;
}

static void write_unless_zero(const struct encoder *encoder, uint32_t number, int64_t value)
{
    if (value != 0) {
        protobuf_write_tag(encoder->out, number, PROTOBUF_WIRE_VARINT);
        protobuf_write_number(encoder->out, PROTOBUF_WIRE_VARINT, (uint64_t)value);
    }
}

/* Both parts of a negative duration are negative. */
static bool read_duration(struct string text, struct json_time *time)
{
    const int sign = take_character(&text, '-') ? -1 : 1;
    int64_t nanos = 0;

    if (take_digits(&text, 12, &time->seconds) == 0 || time->seconds > PROTOBUF_DURATION_MAX) {
        return false;
    }
    for (size_t digits = take_character(&text, '.') ? take_digits(&text, 9, &nanos) : 9; digits < 9; digits++) {
        nanos *= 10;
    }
    *time = (struct json_time){.seconds = sign * time->seconds, .nanos = sign * (int32_t)nanos};
    return string_is(text, "s");
}

static enum status write_time(const struct encoder *encoder, enum protobuf_form form, const struct json_value *value)
{
    const struct string text = value->kind == JSON_STRING ? value->text : STRING("");
    struct json_time time = {0};

    if (form == PROTOBUF_FORM_DURATION && !read_duration(text, &time)) {
        return expected(encoder, "a duration such as \"1.5s\"", value);
    }
    if (form == PROTOBUF_FORM_TIMESTAMP &&
        !(json_time(text, JSON_TIME_INSTANT, &time) && protobuf_is_timestamp(time))) {
        return expected(encoder, "a time such as \"2026-01-31T12:00:00Z\"", value);
    }
    write_unless_zero(encoder, 1, time.seconds);
    write_unless_zero(encoder, 2, time.nanos);
    return STATUS_OK;
}

static enum status write_decimal(const struct encoder *encoder, const struct json_value *value)
{
    struct json_decimal decimal;

    if (json_decimal(value, NULL, &decimal) != STATUS_OK) {
        return expected(encoder, "a decimal number", value);
    }
    const size_t start = begin_length(encoder, 1);

    buffer_append(encoder->out, decimal.unscaled, decimal.size);
    protobuf_insert_length(encoder->out, start);
    write_unless_zero(encoder, 2, decimal.precision > 0 ? decimal.precision : 1);
    write_unless_zero(encoder, 3, decimal.scale);
    return STATUS_OK;
}

static enum status write_any(struct encoder *encoder, const struct protobuf_message *any,
                             const struct json_value *object, const struct json_value *url)
{
    const struct protobuf_message *message =
        url->kind == JSON_STRING ? protobuf_message_of_url(encoder->schema, url->text) : NULL;
    const struct json_value *content = json_find(object, "value");

    if (message == NULL) {
        return expected(encoder, "in \"@type\" the URL of a message that the schema has", url);
    }
    if (message->form != PROTOBUF_FORM_OBJECT && (content == NULL || object->first->next->next != NULL)) {
        return expected(encoder, "the members \"@type\" and \"value\"", object);
    }
    enum status status = write_single(encoder, &any->fields[0], url, true);
    const size_t tag = encoder->out->size;
    const size_t start = begin_length(encoder, 2);

    if (status == STATUS_OK) {
        status = message->form == PROTOBUF_FORM_OBJECT ? write_members(encoder, message, object, url)
                                                       : write_message(encoder, message, content);
    }
    if (encoder->out->size == start) {
        encoder->out->size = tag;
    } else {
        protobuf_insert_length(encoder->out, start);
    }
    return status;
}

static enum status write_message(struct encoder *encoder, const struct protobuf_message *message,
                                 const struct json_value *value)
{
    /* The field of google.protobuf.Value for each kind of JSON value. */
    static const size_t KINDS[] = {
        [JSON_NULL] = 0, [JSON_NUMBER] = 1, [JSON_STRING] = 2, [JSON_BOOL] = 3, [JSON_OBJECT] = 4, [JSON_ARRAY] = 5};
    const enum protobuf_form form = message->form;

    if (form == PROTOBUF_FORM_WRAPPER || form == PROTOBUF_FORM_VALUE) {
        return write_field(encoder, &message->fields[form == PROTOBUF_FORM_VALUE ? KINDS[value->kind] : 0], value);
    }
    if (value->kind == JSON_OBJECT) {
        const struct json_value *url = form == PROTOBUF_FORM_ANY ? json_find(value, "@type") : NULL;

        return url != NULL ? write_any(encoder, message, value, url) : write_members(encoder, message, value, NULL);
    }
    if (form == PROTOBUF_FORM_TIMESTAMP || form == PROTOBUF_FORM_DURATION) {
        return write_time(encoder, form, value);
    }
    return form == PROTOBUF_FORM_DECIMAL ? write_decimal(encoder, value) : expected(encoder, "an object", value);
}

enum status protobuf_encode(struct protobuf_schema *schema, const struct protobuf_message *message,
                            const struct json_value *value, struct buffer *out, struct schema_problem *problem)
{
    struct encoder encoder = {.schema = schema, .out = out, .problem = problem, .limit = out->size + SCHEMA_OUTPUT_MAX};
    const enum status status = write_message(&encoder, message, value);

    protobuf_scratch_release(schema);
    return status;
}

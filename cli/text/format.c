/* See format.h. */
#include "cli/text/format.h"

#include "cli/text/csv_cells.h"
#include "cli/text/text.h"
#include "common/base/assert.h"
#include "common/base/base64.h"
#include "common/base/endian.h"
#include "common/base/memory.h"
#include "common/json/json_text.h"
#include "common/schema/codec/json_scan.h"

#include <inttypes.h>

#define VERBS "sSRkKhtpoTx"

/* Adds a character of plain text, to the last step if that is text too. */
static void add_text(struct format *format, char *to, char c)
{
    *to = c;
    if (format->count == 0 || format->steps[format->count - 1].verb != 0) {
        format->steps[format->count++] = (struct format_step){.verb = 0, .text = {to, 0}};
    }
    format->steps[format->count - 1].text.size++;
}

enum status format_compile(struct format *format, const char *text, size_t *error_at)
{
    const size_t size = strlen(text);
    char *to;

    *format = (struct format){
        .steps = memory_alloc_zero(size + 1, sizeof(struct format_step)),
        .texts = memory_alloc(size + 1),
    };
    to = format->texts;
    for (const char *at = text; *at != '\0'; at++) {
        char c = *at;

        if (*at == '%' && at[1] != '\0' && strchr(VERBS, at[1]) != NULL) {
            format->steps[format->count++].verb = *++at;
            continue;
        }
        if (*at == '%' && at[1] == '%') {
            at++;
        } else if (*at == '%') {
            *error_at = (size_t)(at - text);
            format_deinit(format);
            return STATUS_INVALID;
        } else if (*at == '\\') {
            const size_t used = text_read_escape(at + 1, &c);

            if (used == 0) {
                *error_at = (size_t)(at - text);
                format_deinit(format);
                return STATUS_INVALID;
            }
            at += used;
        }
        add_text(format, to++, c);
    }
    return STATUS_OK;
}

void format_deinit(struct format *format)
{
    memory_free(format->steps);
    memory_free(format->texts);
    *format = (struct format){0};
}

bool format_has_verb(const struct format *format, char verb)
{
    for (size_t i = 0; i < format->count; i++) {
        if (format->steps[i].verb == verb) {
            return true;
        }
    }
    return false;
}

/* "aborted", "open" or NULL. */
static const char *mark_of(const struct placed_record *placed)
{
    return placed->outcome != OUTCOME_COMMITTED ? record_outcome_name(placed->outcome) : NULL;
}

/* The decoded JSON if there is any, else the bytes. */
static struct bytes shown_part(const struct placed_record *placed, enum record_part part)
{
    if (placed->decoded != NULL && placed->decoded[part].form != DECODED_RAW) {
        return bytes_of_string(placed->decoded[part].json);
    }
    return part == RECORD_KEY ? placed->record->key : placed->record->value;
}

static void print_bytes(const struct format *format, struct bytes bytes, struct buffer *out)
{
    if (bytes.data == NULL) {
        buffer_append_format(out, "%s", format->null_word ? "NULL" : "");
    } else {
        buffer_append(out, bytes.data, bytes.size);
    }
}

static int64_t size_or_null(struct bytes bytes)
{
    return bytes.data != NULL ? (int64_t)bytes.size : -1;
}

static void print_headers(const struct format *format, const struct record *record, struct buffer *out)
{
    struct bytes rest = record->headers;
    struct record_header header;
    const char *comma = "";

    while (record_header_next(&rest, &header)) {
        buffer_append_format(out, "%s%.*s=", comma, STRING_ARGS(header.key));
        print_bytes(format, header.value, out);
        comma = ",";
    }
}

/* Binary data among decoded records is printed as JSON too. */
static void print_part(const struct format *format, const struct placed_record *placed, enum record_part part,
                       struct buffer *out)
{
    const struct bytes bytes = shown_part(placed, part);
    struct json_writer json;

    if (placed->decoded != NULL && placed->decoded[part].form == DECODED_RAW && !utf8_is_plain_text(bytes)) {
        json_writer_init(&json, out);
        json_bytes(&json, bytes);
    } else {
        print_bytes(format, bytes, out);
    }
}

static void print_binary_size(const struct format *format, const struct placed_record *placed, struct buffer *out)
{
    const size_t before = out->size;
    int64_t printed = size_or_null(placed->record->value);
    uint8_t size[4];

    if (placed->decoded != NULL && printed >= 0) {
        print_part(format, placed, RECORD_VALUE, out);
        printed = (int64_t)(out->size - before);
        out->size = before;
    }
    store_i32(size, (int32_t)printed);
    buffer_append(out, size, sizeof(size));
}

void format_print(const struct format *format, const struct placed_record *placed, struct buffer *out)
{
    const struct record *record = placed->record;
    const char *mark = mark_of(placed);

    if (format->marks && mark != NULL) {
        buffer_append_format(out, "(%s) ", mark);
    }
    for (size_t i = 0; i < format->count; i++) {
        const struct format_step *step = &format->steps[i];

        switch (step->verb) {
        case 0:
            buffer_append(out, step->text.data, step->text.size);
            break;
        case 's':
            print_part(format, placed, RECORD_VALUE, out);
            break;
        case 'S':
            buffer_append_format(out, "%" PRId64, size_or_null(record->value));
            break;
        case 'R':
            print_binary_size(format, placed, out);
            break;
        case 'k':
            print_part(format, placed, RECORD_KEY, out);
            break;
        case 'K':
            buffer_append_format(out, "%" PRId64, size_or_null(record->key));
            break;
        case 'h':
            print_headers(format, record, out);
            break;
        case 't':
            buffer_append(out, placed->topic.data, placed->topic.size);
            break;
        case 'p':
            buffer_append_format(out, "%" PRId32, placed->partition);
            break;
        case 'o':
            buffer_append_format(out, "%" PRId64, record->offset);
            break;
        case 'T':
            buffer_append_format(out, "%" PRId64, record->timestamp);
            break;
        case 'x':
            buffer_append_format(out, "%s", mark != NULL ? mark : "");
            break;
        default:
            UNREACHABLE();
        }
    }
}

void format_json_headers(struct json_writer *json, const struct record *record)
{
    struct bytes rest = record->headers;
    struct record_header header;

    json_begin_array(json);
    while (record_header_next(&rest, &header)) {
        json_string(json, header.key);
        json_bytes(json, header.value);
    }
    json_end_array(json);
}

static void write_schema(struct json_writer *json, const struct decoded *decoded)
{
    char guid[SCHEMA_GUID_TEXT_SIZE + 1];

    json_begin_object(json);
    json_member_text(json, "format", schema_type_name(decoded->type));
    if (decoded->id != SCHEMA_ID_NONE) {
        json_member_number(json, "id", decoded->id);
    }
    if (!uuid_is_zero(decoded->guid)) {
        json_member_text(json, "guid", schema_guid_format(decoded->guid, guid));
    }
    if (decoded->name.size > 0) {
        json_member_string(json, "name", decoded->name);
    }
    if (decoded->in_header) {
        json_member_bool(json, "in_header", true);
    }
    json_end_object(json);
}

static void write_part(struct json_writer *json, const struct placed_record *placed, enum record_part part)
{
    const bool key = part == RECORD_KEY;
    const struct decoded *decoded = placed->decoded != NULL ? &placed->decoded[part] : NULL;

    json_name(json, key ? "key" : "payload");
    if (decoded != NULL && decoded->form == DECODED_SCHEMA && !decoded->missing) {
        json_verbatim(json, decoded->json);
        json_name(json, key ? "key_schema" : "value_schema");
        write_schema(json, decoded);
        return;
    }
    json_bytes(json, key ? placed->record->key : placed->record->value);
    if (decoded == NULL) {
        return;
    }
    if (decoded->form != DECODED_RAW) {
        json_name(json, key ? "key_decoded" : "value_decoded");
        json_verbatim(json, decoded->json);
    }
    if (decoded->id != SCHEMA_ID_NONE) {
        json_member_number(json, key ? "key_schema_id" : "value_schema_id", decoded->id);
    }
    if (decoded->problem.size > 0) {
        json_member_string(json, key ? "key_error" : "value_error", decoded->problem);
    }
}

void format_print_json(const struct placed_record *placed, struct buffer *out)
{
    const struct record *record = placed->record;
    struct json_writer json;

    json_writer_init(&json, out);
    json_begin_object(&json);
    json_member_string(&json, "topic", placed->topic);
    json_member_number(&json, "partition", placed->partition);
    json_member_number(&json, "offset", record->offset);
    json_member_text(&json, "tstype", placed->append_time ? "logappend" : "create");
    json_member_number(&json, "ts", record->timestamp);
    json_member_number(&json, "broker", placed->leader_id);
    if (placed->delivery_count > 0) {
        json_member_number(&json, "delivery_count", placed->delivery_count);
    }
    if (mark_of(placed) != NULL) {
        json_member_text(&json, "transaction", mark_of(placed));
    }
    if (record->header_count > 0) {
        json_name(&json, "headers");
        format_json_headers(&json, record);
    }
    write_part(&json, placed, RECORD_KEY);
    write_part(&json, placed, RECORD_VALUE);
    json_end_object(&json);
    buffer_append(out, "\n", 1);
}

static const char *separator_of(const struct csv_form *form)
{
    return form->decimal_comma ? ";" : ",";
}

/* Also for what a reader could take for another separator, or for padding. */
static bool needs_quotes(const struct csv_form *form, struct bytes text)
{
    static const bool special[256] = {['"'] = true, [','] = true, [';'] = true, ['|'] = true};
    bool needed = !form->only_fields || text.size == 0 || text.data[0] == ' ' || text.data[text.size - 1] == ' ';

    for (size_t at = 0; at < text.size && !needed; at++) {
        needed = special[text.data[at]] || text.data[at] < ' ';
    }
    return needed;
}

static bool needs_apostrophe(const struct csv_form *form, struct bytes text)
{
    return cell_resembles_formula(text) || (form->excel && cell_is_changed_by_excel(text, form->decimal_comma)) ||
           (form->only_fields && cell_has_guard(text));
}

void format_print_csv_text(const struct csv_form *form, struct bytes bytes, struct buffer *out)
{
    json_append_char(out, *separator_of(form));
    if (bytes.data == NULL) {
        return;
    }
    const size_t quotes = needs_quotes(form, bytes) ? 1 : 0;

    json_append_raw(out, (struct string){"\"", quotes});
    if (utf8_is_plain_text(bytes) || (form->keeps_controls && utf8_valid(bytes))) {
        if (needs_apostrophe(form, bytes)) {
            json_append_char(out, '\'');
        }
        for (const uint8_t *quote; quotes > 0 && (quote = memchr(bytes.data, '"', bytes.size)) != NULL;) {
            const size_t size = (size_t)(quote - bytes.data) + 1;

            buffer_append(out, bytes.data, size);
            buffer_append(out, "\"", 1);
            bytes = bytes_of(bytes.data + size, bytes.size - size);
        }
        buffer_append(out, bytes.data, bytes.size);
    } else {
        buffer_append_format(out, "base64:");
        base64_append(out, bytes);
    }
    json_append_raw(out, (struct string){"\"", quotes});
}

void format_print_csv_field(const struct csv_form *form, struct string json, struct buffer *out)
{
    struct exact_number number;

    if (json.size == 0 || string_is(json, "null")) {
        format_print_csv_text(form, BYTES_NULL, out);
    } else if (json.size >= 2 && json.data[0] == '"') {
        struct buffer scratch = {0};
        const struct string text = json_unescape((struct string){json.data + 1, json.size - 2}, &scratch);

        format_print_csv_text(form, bytes_of_string(text), out);
        buffer_deinit(&scratch);
    } else if (exact_number_read(json, &number) && !(form->excel && cell_has_fragile_digits(bytes_of_string(json)))) {
        json_append_char(out, *separator_of(form));
        for (size_t i = 0; i < json.size; i++) {
            json_append_char(out, json.data[i] == '.' && form->decimal_comma ? ',' : json.data[i]);
        }
    } else {
        format_print_csv_text(form, bytes_of_string(json), out);
    }
}

void format_print_csv_cell(const struct csv_form *form, struct string name, struct string json, struct buffer *out)
{
    const size_t start = out->size + 1;

    format_print_csv_field(form, json, out);
    /* Without quotes, a row of such cells would be skipped as a repeated header. */
    if (form->only_fields && name.size > 0 &&
        string_equal((struct string){(const char *)out->data + start, out->size - start}, name)) {
        out->size = start;
        buffer_append_format(out, "\"%.*s\"", STRING_ARGS(name));
    }
}

void format_end_csv_row(size_t start, struct buffer *out)
{
    size_t separators = 0;

    while (start + separators < out->size && out->data[start + separators] == out->data[start]) {
        separators++;
    }
    /* Readers skip a row without text, so its first cell gets quotes. */
    if (start + separators == out->size) {
        json_append_char(out, (char)out->data[start]);
        memcpy(out->data + start, "\"\"", 2);
    } else {
        out->size--;
        memmove(out->data + start, out->data + start + 1, out->size - start);
    }
    json_append_raw(out, STRING("\r\n"));
}

static void print_column_cells(struct csv_form *form, const struct placed_record *placed, struct buffer *out)
{
    for (size_t i = 0; i < form->columns.count; i++) {
        const struct string cell = columns_cell(&form->columns, i, placed->record, placed->decoded);

        form->found[i] = form->found[i] || cell.data != NULL;
        format_print_csv_cell(form, form->columns.names[i], cell, out);
    }
}

void format_print_csv_heading(const struct csv_form *form, struct buffer *out)
{
    const char *gap = separator_of(form);

    buffer_append_format(out, "%s", form->excel ? UTF8_MARK : "");
    const size_t start = out->size;

    if (!form->only_fields) {
        buffer_append_format(out, "%spartition%soffset%stime%skey", gap, gap, gap, gap);
    }
    for (size_t i = 0; i < form->columns.count; i++) {
        format_print_csv_text(form, bytes_of_string(form->columns.names[i]), out);
    }
    if (!form->only_fields) {
        buffer_append_format(out, "%svalue%sheaders%stransaction", gap, gap, gap);
    }
    format_end_csv_row(start, out);
}

void format_print_csv(struct csv_form *form, const struct placed_record *placed, struct buffer *out)
{
    const struct record *record = placed->record;
    struct json_writer json;
    struct buffer headers;
    const char *gap = separator_of(form);

    if (form->only_fields) {
        const size_t start = out->size;

        print_column_cells(form, placed, out);
        format_end_csv_row(start, out);
        return;
    }
    buffer_append_format(out, "%" PRId32 "%s%" PRId64 "%s", placed->partition, gap, record->offset, gap);
    if (record->timestamp >= 0) {
        const struct json_time time = {record->timestamp / 1000, (int32_t)(record->timestamp % 1000) * 1000000};

        json_append_time(out, JSON_TIME_INSTANT, time, 3);
    }
    format_print_csv_text(form, shown_part(placed, RECORD_KEY), out);
    print_column_cells(form, placed, out);
    format_print_csv_text(form, shown_part(placed, RECORD_VALUE), out);
    buffer_init(&headers);
    if (record->header_count > 0) {
        json_writer_init(&json, &headers);
        format_json_headers(&json, record);
    }
    format_print_csv_text(form, bytes_of(headers.data, headers.size), out);
    buffer_deinit(&headers);
    buffer_append_format(out, "%s%s\r\n", gap, mark_of(placed) != NULL ? mark_of(placed) : "");
}

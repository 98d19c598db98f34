/* The format language of kcat's -f: how `consume` prints a record. Compiled once, run for each record.
 *
 *     %s value   %S its size (-1: null)   %R its size as 32 bits, big-endian
 *     %k key     %K its size (-1: null)   %h headers as name=value,...
 *     %t topic   %p partition   %o offset   %T timestamp in ms   %% a percent sign
 *     %x "aborted" or "open" if the record's transaction is, else nothing
 *     \n \t \r \0 \\ \xNN as in C */
#ifndef CLI_FORMAT_H
#define CLI_FORMAT_H

#include "common/base/buffer.h"
#include "common/base/status.h"
#include "common/batch/consumer.h"
#include "common/json/json.h"
#include "common/schema/codec/columns.h"

struct format_step {
    char verb;           /* one of the letters above; 0: the text */
    struct string text;  /* borrows format->texts */
};

struct format {
    struct format_step *steps;
    size_t count;
    char *texts;
    bool null_word; /* print null as NULL instead of nothing (-Z) */
    bool marks;     /* print "(aborted) " or "(open) " before such a record */
};

/* A record where it belongs. */
struct placed_record {
    struct string topic;
    int32_t partition;
    bool append_time; /* the timestamp is the log's */
    enum compression compression; /* of its batch; only set for a fetched record */
    int32_t leader_id;
    int16_t delivery_count; /* of a record that a share group has acquired; else 0 */
    enum record_outcome outcome;
    const struct record *record;
    /* NULL, or one for each record_part. %s, %k and %R then stand for the JSON; %S and %K remain the stored sizes. */
    const struct decoded *decoded;
};

/* INVALID: *error_at is the offset in `text` of what is not understood, and there is nothing to deinit. */
MUST_USE enum status format_compile(struct format *format, const char *text, size_t *error_at);
void format_deinit(struct format *format);
bool format_has_verb(const struct format *format, char verb);
void format_print(const struct format *format, const struct placed_record *placed, struct buffer *out);
/* kcat's JSON envelope, one line: topic, partition, offset, tstype, ts, broker, headers, key, payload. A share
 * group's record also has delivery_count, and an aborted or open one has transaction.
 *
 * A part that its schema has decoded is that JSON, and key_schema or value_schema has the format and, as far as they
 * are known, id, guid, name and in_header. Any other part keeps its bytes, so that produce_json.h reads every line back
 * without loss; what is known of it is in key_decoded, key_schema_id and key_error, or those of the value. */
void format_print_json(const struct placed_record *placed, struct buffer *out);
/* Writes the record's headers as they appear in that envelope: ["name", value, ...]. */
void format_json_headers(struct json_writer *json, const struct record *record);

struct csv_form {
    struct columns columns; /* follow the key; they need decoded records */
    bool excel;             /* a byte-order mark, and an apostrophe before digits that a number would not keep */
    bool decimal_comma;     /* in the columns' numbers, with semicolons between the cells */
    bool only_fields;       /* `columns` are the only ones, and a cell has quotes only if it needs them */
    bool keeps_controls;    /* text with control characters is not treated as binary data */
    bool found[FILTER_COMPARISONS_MAX]; /* for each column: a printed record had its field */
};

void format_print_csv_heading(const struct csv_form *form, struct buffer *out);
/* One row of RFC 4180. Null is an empty cell, and binary data is "base64:...". An apostrophe precedes text that a
 * spreadsheet would take for a formula. */
void format_print_csv(struct csv_form *form, const struct placed_record *placed, struct buffer *out);
/* For other tables in the same form. These three append a separator and a cell, which may be null: text, JSON, or
 * JSON in the column `name`. The last ends a row of at least one such cell that begins at out->data[start], and removes
 * its first separator. */
void format_print_csv_text(const struct csv_form *form, struct bytes bytes, struct buffer *out);
void format_print_csv_field(const struct csv_form *form, struct string json, struct buffer *out);
void format_print_csv_cell(const struct csv_form *form, struct string name, struct string json, struct buffer *out);
void format_end_csv_row(size_t start, struct buffer *out);

#endif

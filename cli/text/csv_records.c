/* See csv_records.h. */
#include "cli/text/csv_records.h"

#include "cli/text/csv_cells.h"
#include "common/base/encoding.h"
#include "common/base/memory.h"
#include "common/json/json_text.h"
#include "common/schema/codec/json_schema.h"

#include <inttypes.h>
#include <stdio.h>

#define NO_COLUMN SIZE_MAX

struct csv_column {
    struct string heading;     /* trimmed; empty if the column has no name */
    struct schema_field field; /* has no name if the column is not part of the value */
    struct string member;      /* the field's name as JSON, and a colon */
};

struct csv_records {
    const struct csv_options *options;
    struct buffer start;   /* the text, until its layout is known */
    struct csv_rows *rows; /* NULL until then */
    struct arena arena;   /* of the header */
    struct arena scratch; /* of the current row */
    struct cell_reader cells;
    struct csv_column *columns; /* NULL until the header has been read */
    size_t column_count;        /* up to the last one with a name */
    size_t key_columns[KEY_FIELDS_MAX];
    size_t deleted_column; /* or NO_COLUMN */
    struct csv_row header; /* as the file has it, with trimmed cells; zeroed if it has none */
    int64_t row_number;    /* the last one in a first column without a name; -1: none yet */
    struct buffer notes;   /* each ends with a line feed */
    size_t notes_taken;    /* in bytes */
    struct buffer key;
    struct buffer value;
    bool counting;         /* the next row must continue that number */
    bool awaits_header;
    bool ended;
    bool stopped;
};

struct csv_records *csv_records_create(const struct csv_options *options)
{
    struct csv_records *records = memory_alloc_zero(1, sizeof(*records));

    records->options = options;
    records->deleted_column = NO_COLUMN;
    records->row_number = -1;
    arena_init(&records->arena, SIZE_MAX / 2);
    arena_init(&records->scratch, JSON_TREE_MAX);
    records->cells = (struct cell_reader){.scratch = &records->scratch, .decimal_comma = options->decimal_comma};
    return records;
}

void csv_records_destroy(struct csv_records *records)
{
    if (records != NULL) {
        csv_rows_destroy(records->rows);
        arena_deinit(&records->arena);
        arena_deinit(&records->scratch);
        buffer_deinit(&records->start);
        buffer_deinit(&records->notes);
        buffer_deinit(&records->key);
        buffer_deinit(&records->value);
        memory_free(records);
    }
}

void csv_records_add(struct csv_records *records, struct bytes bytes)
{
    if (records->rows != NULL) {
        csv_rows_add(records->rows, bytes);
    } else {
        buffer_append(&records->start, bytes.data, bytes.size);
    }
}

void csv_records_end(struct csv_records *records)
{
    records->ended = true;
    if (records->rows != NULL) {
        csv_rows_end(records->rows);
    }
}

struct string csv_records_take_note(struct csv_records *records)
{
    if (records->notes_taken == records->notes.size) {
        records->notes_taken = 0;
        records->notes.size = 0;
        return STRING_NULL;
    }
    const char *note = (const char *)records->notes.data + records->notes_taken;
    const size_t size = (size_t)((const char *)memchr(note, '\n', records->notes.size - records->notes_taken) - note);

    records->notes_taken += size + 1;
    return (struct string){note, size};
}

/* A byte-order mark begins the header of a file that was appended to another. */
static struct string heading_of(struct string cell)
{
    struct bytes text = bytes_of_string(cell_text(cell));

    return text_skip_mark(&text) ? csv_trim((struct string){(const char *)text.data, text.size}) : cell;
}

static enum status find_key_columns(struct csv_records *records, struct schema_problem *problem)
{
    const struct key_fields *key = records->options->key;
    struct schema_field *headings = arena_need(&records->arena, records->column_count, sizeof(*headings));
    const struct schema_fields header = {.items = headings, .count = records->column_count};

    for (size_t i = 0; i < records->column_count; i++) {
        headings[i].name = records->columns[i].heading;
    }
    for (size_t i = 0; i < key->count; i++) {
        const struct schema_field *found = field_find(&header, key->names[i]);

        if (found == NULL) {
            return schema_fail(problem, STATUS_INVALID,
                               "the header has no column \"%.*s\" for --key-field; its %zu columns begin with \"%.*s\"",
                               STRING_ARGS(key->names[i]), header.count,
                               STRING_ARGS(cell_shortened(headings[0].name)));
        }
        records->key_columns[i] = (size_t)(found - headings);
    }
    return STATUS_OK;
}

static bool is_key_column(const struct csv_records *records, size_t index)
{
    for (size_t i = 0; i < records->options->key->count; i++) {
        if (records->key_columns[i] == index) {
            return true;
        }
    }
    return false;
}

static enum status bind_column(struct csv_records *records, size_t index, struct schema_problem *problem)
{
    const struct schema_fields *fields = records->options->fields;
    struct csv_column *column = &records->columns[index];
    const struct schema_field *field = fields != NULL ? field_find(fields, column->heading) : NULL;

    if (field == NULL && string_is(column->heading, CSV_DELETED_KEY) && !is_key_column(records, index)) {
        records->deleted_column = index;
        return records->options->key->count > 0
                   ? STATUS_OK
                   : schema_fail(problem, STATUS_INVALID,
                                 "the column " CSV_DELETED_KEY " has the keys of tombstones, so the other rows need "
                                 "keys too; name their field with --key-field");
    }
    if (field == NULL && fields != NULL && !fields->open) {
        return is_key_column(records, index)
                   ? STATUS_OK
                   : schema_fail(problem, STATUS_INVALID,
                                 "the schema has no field for the column \"%.*s\"; rename or remove it; if this row is "
                                 "not the header, use --header-line, or --columns if there is none",
                                 STRING_ARGS(cell_shortened(column->heading)));
    }
    column->field = field != NULL ? *field : (struct schema_field){column->heading, SCHEMA_FIELD_STRING};
    for (size_t i = 0; i < index; i++) {
        if (string_equal(records->columns[i].field.name, column->field.name)) {
            return schema_fail(problem, STATUS_INVALID, "the columns %zu and %zu are both named \"%.*s\"", i + 1,
                               index + 1, STRING_ARGS(cell_shortened(column->field.name)));
        }
    }
    buffer_clear(&records->value);
    if (!json_append_string(&records->value, column->field.name)) {
        return schema_fail(problem, STATUS_INVALID, "the name of column %zu is not UTF-8", index + 1);
    }
    json_append_char(&records->value, ':');
    column->member =
        arena_copy_string(&records->arena, (struct string){(const char *)records->value.data, records->value.size});
    return STATUS_OK;
}

static enum status take_header(struct csv_records *records, const struct csv_row *row, struct schema_problem *problem)
{
    records->columns = arena_need(&records->arena, row->count, sizeof(*records->columns));
    for (size_t i = 0; i < row->count; i++) {
        records->columns[i].heading = arena_copy_string(&records->arena, heading_of(row->cells[i]));
        records->column_count = records->columns[i].heading.size > 0 ? i + 1 : records->column_count;
    }
    if (records->column_count == 0) {
        return schema_fail(problem, STATUS_INVALID, "the header has no names");
    }
    /* An export of nothing but tombstones has no column for the key's field. */
    if (records->column_count == 1 && records->options->key->count > 0 &&
        string_is(records->columns[0].heading, CSV_DELETED_KEY) &&
        !field_names_agree(records->options->key->names[0], STRING(CSV_DELETED_KEY))) {
        records->deleted_column = 0;
        return STATUS_OK;
    }
    enum status status = find_key_columns(records, problem);

    for (size_t i = 0; i < records->column_count && status == STATUS_OK; i++) {
        status = records->columns[i].heading.size > 0 ? bind_column(records, i, problem) : STATUS_OK;
    }
    return status;
}

static void keep_header(struct csv_records *records, const struct csv_row *row)
{
    struct string *cells = arena_need(&records->arena, row->count, sizeof(*cells));

    for (size_t i = 0; i < row->count; i++) {
        cells[i] = arena_copy_string(&records->arena, heading_of(row->cells[i]));
    }
    records->header = *row;
    records->header.cells = cells;
}

/* `names` is NULL without --columns. Sets row->line for an error. */
static enum status take_layout(struct csv_records *records, const struct csv_row *names, struct csv_row *row,
                               struct schema_problem *problem)
{
    struct csv_layout layout;
    const enum status status =
        csv_layout_detect(buffer_bytes(&records->start), records->options, names, &layout, problem);

    row->line = layout.dialect.first_line;
    if (status != STATUS_OK) {
        return status;
    }
    records->rows = csv_rows_create(layout.dialect);
    csv_rows_add(records->rows, buffer_bytes(&records->start));
    if (records->ended) {
        csv_rows_end(records->rows);
    }
    records->awaits_header = layout.has_header;
    if (layout.has_title) {
        buffer_append_format(&records->notes, "the header is in line %" PRId64 ", and the lines above it are skipped\n",
                             row->line);
    }
    if (layout.has_header && names != NULL) {
        buffer_append_format(&records->notes, "--columns replaces the header in line %" PRId64 "\n", row->line);
    }
    return names != NULL ? take_header(records, names, problem) : STATUS_OK;
}

static enum status begin_table(struct csv_records *records, struct csv_row *row, struct schema_problem *problem)
{
    if (records->options->names.data == NULL) {
        return take_layout(records, NULL, row, problem);
    }
    struct csv_rows *list = csv_rows_create((struct csv_dialect){.separator = ',', .padded = true});
    struct csv_row names;
    const char *why = NULL;

    row->line = 1;
    csv_rows_add(list, bytes_of_string(records->options->names));
    csv_rows_end(list);
    const enum status status = csv_rows_next(list, &names, &why) == STATUS_OK
                                   ? take_layout(records, &names, row, problem)
                                   : schema_fail(problem, STATUS_INVALID, "--columns needs names between commas");

    csv_rows_destroy(list);
    return status;
}

/* An export puts quotes around a value that equals its column's name, which tells such a record from a header. */
static bool repeats_header(const struct csv_records *records, const struct csv_row *row)
{
    const struct csv_row *header = &records->header;
    bool repeats = header->count > 1 && row->count == header->count && row->quotes == header->quotes;

    for (size_t i = 0; i < header->count && repeats; i++) {
        repeats = string_equal(heading_of(row->cells[i]), header->cells[i]);
    }
    return repeats;
}

static bool is_number(struct string cell, int64_t number)
{
    char text[sizeof("-9223372036854775808")];

    (void)snprintf(text, sizeof(text), "%" PRId64, number);
    return string_is(csv_trim(cell), text);
}

/* pandas and R number the rows in a first column without a name. Leaving it out loses nothing only while it counts
 * from 0 or 1, which it does anew in each of several joined files. */
static bool take_row_number(struct csv_records *records, struct string cell)
{
    const int64_t candidates[] = {records->counting ? records->row_number + 1 : 0, 1};

    for (size_t i = 0; i < (records->counting ? 1 : ARRAY_COUNT(candidates)); i++) {
        if (is_number(cell, candidates[i])) {
            if (records->row_number < 0) {
                buffer_append_format(&records->notes, "column 1 is left out: it has no name, and numbers the rows\n");
            }
            records->row_number = candidates[i];
            records->counting = true;
            return true;
        }
    }
    return false;
}

static enum status check_shape(struct csv_records *records, const struct csv_row *row, struct schema_problem *problem)
{
    const bool numbered = records->columns[0].heading.size == 0 && take_row_number(records, row->cells[0]);

    if (row->count < records->column_count) {
        return schema_fail(problem, STATUS_INVALID, "the row has %zu cell%s, but the header has %zu", row->count,
                           row->count == 1 ? "" : "s", records->column_count);
    }
    for (size_t i = numbered; i < row->count; i++) {
        if ((i < records->column_count && records->columns[i].heading.size > 0) || csv_trim(row->cells[i]).size == 0) {
            continue;
        }
        const char *advice =
            i < records->column_count ? "name the column, or remove it (in pandas, save with index=False)"
            : records->column_count == 1 && records->header.count <= 1
                ? "give the header's line with --header-line, or another --separator if there is only one column"
                : "put a cell with the separator in quotes, or give the header's line with --header-line";

        return schema_fail(problem, STATUS_INVALID, "column %zu has \"%.*s\", but no name in the header; %s", i + 1,
                           STRING_ARGS(cell_shortened(row->cells[i])), advice);
    }
    return STATUS_OK;
}

static enum status append_cell(struct csv_records *records, const struct csv_row *row, size_t index,
                               const struct schema_field *field, struct buffer *out, struct schema_problem *problem)
{
    const char *fault = cell_append_json(&records->cells, row->cells[index], field, out);

    if (fault == NULL) {
        return STATUS_OK;
    }
    return schema_fail(problem, STATUS_INVALID, "%.*s: \"%.*s\" %s",
                       STRING_ARGS(cell_shortened(records->columns[index].heading)),
                       STRING_ARGS(cell_shortened(row->cells[index])), fault);
}

static enum status make_value(struct csv_records *records, const struct csv_row *row, struct schema_problem *problem)
{
    struct buffer *out = &records->value;
    enum status status = STATUS_OK;

    buffer_clear(out);
    json_append_char(out, '{');
    for (size_t i = 0; i < records->column_count && status == STATUS_OK; i++) {
        const struct csv_column *column = &records->columns[i];
        const bool empty = cell_is_empty(row->cells[i], &column->field);

        if (column->member.data == NULL || (empty && !column->field.nullable)) {
            continue;
        }
        if (out->size > 1) {
            json_append_char(out, ',');
        }
        json_append_raw(out, column->member);
        if (empty) {
            json_append_raw(out, STRING("null"));
        } else {
            status = append_cell(records, row, i, &column->field, out, problem);
        }
    }
    json_append_char(out, '}');
    return status;
}

static enum status make_key(struct csv_records *records, const struct csv_row *row, struct schema_problem *problem)
{
    const struct key_fields *key = records->options->key;
    enum status status = STATUS_OK;

    buffer_clear(&records->key);
    for (size_t i = 0; i < key->count && status == STATUS_OK; i++) {
        const size_t index = records->key_columns[i];
        const struct schema_field *field = &records->columns[index].field;
        const struct string text = cell_text(row->cells[index]);

        if (csv_trim(text).size == 0) {
            return schema_fail(problem, STATUS_INVALID, "the key's column \"%.*s\" is empty",
                               STRING_ARGS(cell_shortened(records->columns[index].heading)));
        }
        key_fields_punctuate(key, i, &records->key);
        if (key->encoded) {
            status = append_cell(records, row, index, &key->types[i], &records->key, problem);
        } else if (field->kind == SCHEMA_FIELD_NUMBER) {
            status = append_cell(records, row, index, field, &records->key, problem);
        } else {
            json_append_raw(&records->key, field->kind == SCHEMA_FIELD_STRING ? text : csv_trim(text));
        }
        if ((key->encoded ? key->types[i].kind : field->kind) == SCHEMA_FIELD_NUMBER) {
            key_fields_drop_zero_fraction(&records->key);
        }
    }
    key_fields_punctuate(key, key->count, &records->key);
    return status;
}

/* The cell has the whole key, as `consume --fields` prints it. */
static enum status make_tombstone(struct csv_records *records, const struct csv_row *row,
                                  struct schema_problem *problem)
{
    static const struct schema_field object = {.kind = SCHEMA_FIELD_NESTED};
    const struct key_fields *key = records->options->key;
    const size_t index = records->deleted_column;

    for (size_t i = 0; i < records->column_count; i++) {
        if (i != index && records->columns[i].heading.size > 0 && row->cells[i].size > 0) {
            return schema_fail(problem, STATUS_INVALID,
                               "a row with a " CSV_DELETED_KEY " is a tombstone, but this one has a value in column "
                               "%zu; empty one of them, or rename the column", i + 1);
        }
    }
    buffer_clear(&records->key);
    if (key->encoded) {
        return append_cell(records, row, index, key->types[0].name.data != NULL ? &object : key->types, &records->key,
                           problem);
    }
    json_append_raw(&records->key, cell_text(row->cells[index]));
    return STATUS_OK;
}

static enum status end_table(struct csv_records *records, struct csv_row *row, struct schema_problem *problem)
{
    int64_t line;
    const int64_t empty = csv_rows_count_empty(records->rows, &line);

    records->stopped = true;
    if (records->awaits_header) {
        row->line = records->options->header_line > 0 ? records->options->header_line : 1;
        return schema_fail(problem, STATUS_INVALID, "the input %s, so there is no header",
                           row->line > 1 ? "has no text from this line on" : "is empty");
    }
    if (empty > 0) {
        buffer_append_format(&records->notes, "%" PRId64 " row%s without text skipped, from line %" PRId64 " on\n",
                             empty, empty == 1 ? "" : "s", line);
    }
    return STATUS_END;
}

/* Passes over headers. Every error ends the table. */
static enum status next_data_row(struct csv_records *records, struct csv_row *row, struct schema_problem *problem)
{
    if (records->rows == NULL && !records->ended && records->start.size < CSV_SAMPLE_SIZE) {
        return STATUS_END;
    }
    enum status status = records->rows == NULL ? begin_table(records, row, problem) : STATUS_OK;
    const char *why = NULL;

    while (status == STATUS_OK && (status = csv_rows_next(records->rows, row, &why)) == STATUS_OK) {
        if (records->awaits_header) {
            records->awaits_header = false;
            keep_header(records, row);
            status = records->columns == NULL ? take_header(records, row, problem) : STATUS_OK;
        } else if (repeats_header(records, row)) {
            records->counting = false;
            buffer_append_format(&records->notes, "line %" PRId64 " repeats the header and is skipped\n", row->line);
        } else {
            return STATUS_OK;
        }
    }
    if (status == STATUS_END && records->ended) {
        return end_table(records, row, problem);
    }
    return why != NULL ? schema_fail(problem, STATUS_INVALID, "%s", why) : status;
}

enum status csv_records_next(struct csv_records *records, struct csv_record *record, struct schema_problem *problem)
{
    struct csv_row row = {0};
    enum status status = records->stopped ? STATUS_END : next_data_row(records, &row, problem);

    records->stopped = records->stopped || status == STATUS_INVALID;
    *record = (struct csv_record){.line = row.line, .last = records->stopped};
    if (status != STATUS_OK || (status = check_shape(records, &row, problem)) != STATUS_OK) {
        return status;
    }
    arena_reset(&records->scratch);
    if (records->deleted_column != NO_COLUMN && row.cells[records->deleted_column].size > 0) {
        status = make_tombstone(records, &row, problem);
    } else {
        status = make_value(records, &row, problem);
        status = status == STATUS_OK ? make_key(records, &row, problem) : status;
        record->value = buffer_bytes(&records->value);
    }
    record->key = records->options->key->count > 0 ? buffer_bytes(&records->key) : BYTES_NULL;
    record->zone_assumed = records->cells.zone_assumed;
    return status;
}

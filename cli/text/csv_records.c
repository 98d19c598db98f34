/* See csv_records.h. */
#include "cli/text/csv_records.h"

#include "cli/text/csv_cells.h"
#include "common/base/encoding.h"
#include "common/base/memory.h"
#include "common/json/json_text.h"
#include "common/schema/codec/json_scan.h"
#include "common/schema/codec/json_schema.h"

#define CELL_SHOWN_MAX 40

struct csv_column {
    struct string heading;     /* trimmed; empty if the column has no name */
    struct schema_field field; /* has no name if the column is not part of the value */
    struct string member;      /* the field's name as JSON, and a colon */
};

struct csv_records {
    const struct csv_options *options;
    struct csv_rows *rows;
    struct arena arena;   /* of the header */
    struct arena scratch; /* of the current row */
    struct cell_reader cells;
    struct csv_column *columns; /* NULL until the header has been read */
    size_t column_count;        /* up to the last one with a name */
    size_t key_columns[KEY_FIELDS_MAX];
    int64_t title_line;
    struct buffer key;
    struct buffer value;
    bool stopped;
};

struct csv_records *csv_records_create(const struct csv_options *options)
{
    struct csv_records *records = memory_alloc_zero(1, sizeof(*records));

    records->options = options;
    records->rows = csv_rows_create(options->separator);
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
        buffer_deinit(&records->key);
        buffer_deinit(&records->value);
        memory_free(records);
    }
}

struct csv_rows *csv_records_rows(struct csv_records *records)
{
    return records->rows;
}

static struct string shortened(struct string text)
{
    size_t size = text.size < CELL_SHOWN_MAX ? text.size : CELL_SHOWN_MAX;

    while (size < text.size && (text.data[size] & 0xc0) == 0x80) {
        size++;
    }
    return (struct string){text.data, size};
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
                               STRING_ARGS(key->names[i]), header.count, STRING_ARGS(shortened(headings[0].name)));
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
    struct exact_number number;

    if (field == NULL && fields != NULL && !fields->open) {
        return is_key_column(records, index)
                   ? STATUS_OK
                   : schema_fail(problem, STATUS_INVALID,
                                 "the schema has no field for the column \"%.*s\"; rename or remove it, or name the "
                                 "columns with --columns if the file has no header",
                                 STRING_ARGS(shortened(column->heading)));
    }
    /* The first row of a file without a header would be lost. */
    if (field == NULL && records->options->key->count == 0 && exact_number_read(column->heading, &number)) {
        return schema_fail(problem, STATUS_INVALID,
                           "the header has the number %.*s as a name; if the file has no header, name its columns "
                           "with --columns", STRING_ARGS(shortened(column->heading)));
    }
    column->field = field != NULL ? *field : (struct schema_field){column->heading, SCHEMA_FIELD_STRING};
    for (size_t i = 0; i < index; i++) {
        if (string_equal(records->columns[i].field.name, column->field.name)) {
            return schema_fail(problem, STATUS_INVALID, "the columns %zu and %zu are both named \"%.*s\"", i + 1,
                               index + 1, STRING_ARGS(shortened(column->field.name)));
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
    enum status status = find_key_columns(records, problem);

    for (size_t i = 0; i < records->column_count && status == STATUS_OK; i++) {
        status = records->columns[i].heading.size > 0 ? bind_column(records, i, problem) : STATUS_OK;
    }
    return status;
}

static enum status take_given_header(struct csv_records *records, struct schema_problem *problem)
{
    struct csv_rows *names = csv_rows_create(',');
    struct csv_row row;
    const char *why = NULL;

    csv_rows_add(names, bytes_of_string(records->options->names));
    csv_rows_end(names);
    const enum status status = csv_rows_next(names, &row, &why) == STATUS_OK
                                   ? take_header(records, &row, problem)
                                   : schema_fail(problem, STATUS_INVALID, "--columns needs names between commas");

    csv_rows_destroy(names);
    return status;
}

static bool is_title(const struct csv_records *records, const struct csv_row *row)
{
    size_t filled = 0;

    for (size_t i = 0; i < row->count; i++) {
        filled += csv_trim(row->cells[i]).size > 0;
    }
    return filled == 1 && csv_rows_have_columns(records->rows);
}

static bool repeats_header(const struct csv_records *records, const struct csv_row *row)
{
    bool repeats = records->column_count > 1 && row->count >= records->column_count;

    for (size_t i = 0; i < records->column_count && repeats; i++) {
        repeats = string_equal(heading_of(row->cells[i]), records->columns[i].heading);
    }
    return repeats;
}

static enum status check_shape(const struct csv_records *records, const struct csv_row *row,
                               struct schema_problem *problem)
{
    if (row->count < records->column_count) {
        return schema_fail(problem, STATUS_INVALID, "the row has %zu cell%s, but the header has %zu", row->count,
                           row->count == 1 ? "" : "s", records->column_count);
    }
    for (size_t i = 0; i < row->count; i++) {
        if ((i >= records->column_count || records->columns[i].heading.size == 0) && csv_trim(row->cells[i]).size > 0) {
            return schema_fail(problem, STATUS_INVALID,
                               "column %zu has \"%.*s\", but no name in the header; put a cell with the separator in "
                               "quotes, and remove rows above the header", i + 1,
                               STRING_ARGS(shortened(row->cells[i])));
        }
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
                       STRING_ARGS(shortened(records->columns[index].heading)),
                       STRING_ARGS(shortened(row->cells[index])), fault);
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

/* Some programs write the id 12 as 12.0, which must not become another key. */
static void drop_zero_fraction(struct buffer *number)
{
    size_t size = number->size;

    while (size > 0 && number->data[size - 1] == '0') {
        size--;
    }
    number->size = size > 0 && number->data[size - 1] == '.' ? size - 1 : number->size;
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
                               STRING_ARGS(shortened(records->columns[index].heading)));
        }
        key_fields_punctuate(key, i, &records->key);
        if (key->encoded) {
            status = append_cell(records, row, index, &key->types[i], &records->key, problem);
        } else if (field->kind == SCHEMA_FIELD_NUMBER) {
            status = append_cell(records, row, index, field, &records->key, problem);
            drop_zero_fraction(&records->key);
        } else {
            json_append_raw(&records->key, field->kind == SCHEMA_FIELD_STRING ? text : csv_trim(text));
        }
    }
    key_fields_punctuate(key, key->count, &records->key);
    return status;
}

/* Passes over titles and headers. Every error ends the table. */
static enum status next_data_row(struct csv_records *records, struct csv_row *row, struct schema_problem *problem)
{
    enum status status = STATUS_OK;
    const char *why = NULL;

    while (status == STATUS_OK && (status = csv_rows_next(records->rows, row, &why)) == STATUS_OK) {
        if (records->columns == NULL && records->options->names.data == NULL) {
            const bool title = is_title(records, row);

            records->title_line = title ? row->line : records->title_line;
            status = title ? STATUS_OK : take_header(records, row, problem);
            continue;
        }
        status = records->columns == NULL ? take_given_header(records, problem) : STATUS_OK;
        if (status == STATUS_OK && !repeats_header(records, row)) {
            return STATUS_OK;
        }
    }
    if (status == STATUS_END && records->columns == NULL && records->options->names.data == NULL &&
        csv_rows_have_ended(records->rows)) {
        row->line = records->title_line > 0 ? records->title_line : 1;
        why = records->title_line > 0 ? "no row has text in more than one cell, so there is no header"
                                      : "the input is empty, so there is no header";
    }
    return why != NULL ? schema_fail(problem, STATUS_INVALID, "%s", why) : status;
}

enum status csv_records_next(struct csv_records *records, struct csv_record *record, struct schema_problem *problem)
{
    struct csv_row row = {0};
    enum status status = records->stopped ? STATUS_END : next_data_row(records, &row, problem);

    records->stopped = records->stopped || status == STATUS_INVALID;
    *record = (struct csv_record){.line = row.line, .last = records->stopped};
    if (status != STATUS_OK) {
        return status;
    }
    arena_reset(&records->scratch);
    status = check_shape(records, &row, problem);
    status = status == STATUS_OK ? make_value(records, &row, problem) : status;
    status = status == STATUS_OK ? make_key(records, &row, problem) : status;
    record->key = records->options->key->count > 0 ? buffer_bytes(&records->key) : BYTES_NULL;
    record->value = buffer_bytes(&records->value);
    record->zone_assumed = records->cells.zone_assumed;
    record->title_line = records->title_line;
    records->title_line = 0;
    return status;
}

/* See csv_layout.h. */
#include "cli/text/csv_layout.h"

#include "cli/text/csv_cells.h"
#include "common/base/encoding.h"
#include "common/json/json_text.h"
#include "common/schema/codec/json_scan.h"

#include <ctype.h>
#include <inttypes.h>

#define SAMPLE_ROWS 32
#define TITLE_ROWS_MAX 10

/* The first rows, as one separator splits them. */
struct csv_reading {
    struct csv_dialect dialect;
    struct csv_row rows[SAMPLE_ROWS];
    size_t count;
    size_t header; /* the index of its row, or else 0 */
    size_t misfit; /* the number of rows from the header on that lack the separator; SAMPLE_ROWS more after a fault */
    bool faulty;   /* the text after the last row is not CSV with this separator */
};

static void read_rows(struct csv_reading *reading, struct bytes start, struct arena *arena)
{
    struct csv_rows *rows = csv_rows_create(reading->dialect);
    bool ended = start.size < CSV_SAMPLE_SIZE;
    const char *why = NULL;
    struct csv_row row;

    csv_rows_add(rows, bytes_of(start.data, ended ? start.size : CSV_SAMPLE_SIZE));
    while (reading->count < SAMPLE_ROWS && !reading->faulty) {
        if (ended) {
            csv_rows_end(rows);
        }
        const enum status status = csv_rows_next(rows, &row, &why);

        if (status == STATUS_END && (ended || reading->count > 0)) {
            break;
        }
        /* A row that the sample cuts off is used only if there is no other. */
        ended = ended || status == STATUS_END;
        reading->faulty = status == STATUS_INVALID;
        if (status == STATUS_OK) {
            struct string *cells = arena_need(arena, row.count, sizeof(*cells));

            for (size_t i = 0; i < row.count; i++) {
                cells[i] = arena_copy_string(arena, csv_trim(cell_text(row.cells[i])));
            }
            row.cells = cells;
            reading->rows[reading->count++] = row;
        }
    }
    csv_rows_destroy(rows);
}

static struct string cell_at(const struct csv_row *row, size_t column)
{
    return column < row->count ? row->cells[column] : STRING("");
}

static size_t count_texts(const struct csv_row *row)
{
    size_t count = 0;

    for (size_t i = 0; i < row->count; i++) {
        count += row->cells[i].size > 0;
    }
    return count;
}

/* The number of marks in text such as 007 or 01.03.2026; -1 if it has anything but digits and these marks. */
static int count_marks_among_digits(struct string cell)
{
    int marks = 0;

    for (size_t i = 0; i < cell.size; i++) {
        const bool mark = i > 0 && (cell.data[i] == '.' || cell.data[i] == ',' || cell.data[i] == '/');

        if (!mark && !isdigit((unsigned char)cell.data[i])) {
            return -1;
        }
        marks += mark;
    }
    return cell.size > 0 ? marks : -1;
}

/* Whether the cell is a number, a date or a time. */
static bool is_figure(struct string cell)
{
    struct exact_number number;
    enum json_time_form form;
    struct json_time time;

    return cell.size > 0 && (count_marks_among_digits(cell) >= 0 || exact_number_read(cell, &number) ||
                             json_time_detect(cell, &form, &time));
}

/* Whether the cell is a year, or a figure that is no plain number, such as 2026-03-01, 01.03.2026 or 2025/26. */
static bool is_period(struct string cell)
{
    const int marks = count_marks_among_digits(cell);
    enum json_time_form form;
    struct json_time time;

    if (marks == 0) {
        return cell.size == 4 && (string_starts_with(cell, STRING("19")) || string_starts_with(cell, STRING("20")));
    }
    return marks > 0 ? marks == 2 || memchr(cell.data, '/', cell.size) != NULL
                     : cell.size > 0 && json_time_detect(cell, &form, &time);
}

/* The first figure among the row's cells, or NULL. Those of a header such as region,2025,2026 do not count: several
 * periods with a plain number below one of them. */
static const struct string *find_figure(const struct csv_reading *reading, size_t index)
{
    const struct csv_row *row = &reading->rows[index];
    const struct string *first = NULL;
    size_t periods = 0;
    bool above_number = false;

    for (size_t i = 0; i < row->count; i++) {
        if (!is_figure(row->cells[i])) {
            continue;
        }
        if (!is_period(row->cells[i])) {
            return &row->cells[i];
        }
        const struct string below = index + 1 < reading->count ? cell_at(row + 1, i) : STRING("");

        first = periods++ == 0 ? &row->cells[i] : first;
        above_number = above_number || (is_figure(below) && !is_period(below));
    }
    return periods > 1 && above_number ? NULL : first;
}

static bool names_field(const struct csv_row *row, const struct csv_options *options)
{
    for (const struct string *cell = row->cells; cell < row->cells + row->count; cell++) {
        bool known = cell->size > 0 && options->fields != NULL && field_find(options->fields, *cell) != NULL;

        for (size_t i = 0; i < options->key->count; i++) {
            known = known || field_names_agree(options->key->names[i], *cell);
        }
        if (known) {
            return true;
        }
    }
    return false;
}

/* Whether the row has only names, and one of them stands above nothing but figures. */
static bool heads_figures(const struct csv_reading *reading, size_t index)
{
    const struct csv_row *row = &reading->rows[index];
    bool heads = false;

    for (size_t i = 0; i < row->count && !heads; i++) {
        size_t figures = 0;
        size_t texts = 0;

        for (const struct csv_row *below = row + 1; below < reading->rows + reading->count; below++) {
            figures += is_figure(cell_at(below, i));
            texts += cell_at(below, i).size > 0;
        }
        heads = row->cells[i].size > 0 && figures > 0 && figures == texts;
    }
    return heads && find_figure(reading, index) == NULL;
}

/* Whether there is an empty row above this one, in a file that does not have one after every row. */
static bool is_set_off(const struct csv_reading *reading, size_t index)
{
    const struct csv_row *row = &reading->rows[index];

    return row->line - reading->rows[0].line > (int64_t)index && index + 1 < reading->count &&
           row[1].line == row->line + 1;
}

static size_t find_header(const struct csv_reading *reading, const struct csv_options *options)
{
    size_t index = 0;

    while (index < reading->count && count_texts(&reading->rows[index]) == 1) {
        index++;
    }
    if (index == 0 || index == reading->count || index > TITLE_ROWS_MAX) {
        return 0;
    }
    if (names_field(&reading->rows[index], options)) {
        return index;
    }
    const struct csv_row *first = &reading->rows[0];
    /* A spreadsheet pads a title with separators. With only two columns, it could be a header that lacks a name. */
    const bool widened = first->cells[0].size > 0 && first->count > 2 && count_texts(&reading->rows[index]) > 2;
    /* A blank after each separator suggests a single column of text such as "Doe, Jane". */
    const bool evident =
        widened || heads_figures(reading, index) || (is_set_off(reading, index) && !reading->dialect.padded);

    return evident && !names_field(first, options) ? index : 0;
}

static void read_with(struct csv_reading *reading, struct bytes start, const struct csv_options *options,
                      struct arena *arena)
{
    reading->dialect.padded = csv_is_padded(
        bytes_of(start.data, start.size < CSV_SAMPLE_SIZE ? start.size : CSV_SAMPLE_SIZE), reading->dialect.separator);
    read_rows(reading, start, arena);
    reading->header = options->header_line == 0 && options->names.data == NULL ? find_header(reading, options) : 0;
    reading->misfit = reading->faulty ? SAMPLE_ROWS : 0;
    for (size_t i = reading->header; i < reading->count; i++) {
        reading->misfit += reading->rows[i].count == 1;
    }
}

static bool splits_header(const struct csv_reading *reading)
{
    return reading->count > 0 && reading->rows[reading->header].count > 1;
}

/* Whether most rows have the separator, from the first one that has it, and at least two do. */
static bool splits_later_rows(const struct csv_reading *reading)
{
    size_t split = 0;
    size_t whole = 0;

    for (size_t i = 0; i < reading->count; i++) {
        split += reading->rows[i].count > 1;
        whole += reading->rows[i].count == 1 && split > 0;
    }
    return split > 1 && split > whole;
}

/* Sets *rival to another reading that fits as well, or to NULL. */
static const struct csv_reading *choose_reading(const struct csv_reading *readings, size_t count, bool decimal_comma,
                                                const struct csv_reading **rival)
{
    const struct csv_reading *best = NULL;

    *rival = NULL;
    for (const struct csv_reading *next = readings; next < readings + count; next++) {
        /* Commas remain possible with --decimal-comma, because some programs put such numbers in quotes. */
        const bool yields = decimal_comma && next->dialect.separator == ',' && best != NULL;

        if (splits_header(next) && !yields && (best == NULL || next->misfit <= best->misfit)) {
            *rival = best != NULL && next->misfit == best->misfit ? best : NULL;
            best = next;
        }
    }
    /* The first row is the header of a single column, or a title. If it may be a title, the rows are split, so that
     * they fail with advice instead of becoming records of one field. */
    for (const struct csv_reading *next = readings; next < readings + count && best == NULL; next++) {
        best = splits_later_rows(next) && !(decimal_comma && next->dialect.separator == ',') ? next : NULL;
    }
    return best != NULL ? best : readings;
}

/* With --columns, the first row is a record unless it has the same names. */
static enum status compare_with_names(const struct csv_reading *reading, const struct csv_row *names,
                                      struct csv_layout *layout, struct schema_problem *problem)
{
    const struct csv_row *row = &reading->rows[0];
    size_t agreeing = 0;

    for (size_t i = 0; i < row->count; i++) {
        agreeing += row->cells[i].size > 0 && field_names_agree(row->cells[i], cell_at(names, i));
    }
    layout->has_header = agreeing > 0 && agreeing == count_texts(row);
    if (layout->has_header || (agreeing == 0 && !heads_figures(reading, 0))) {
        return STATUS_OK;
    }
    return schema_fail(problem, STATUS_INVALID,
                       "the row looks like a header; add --header-line %" PRId64 " to replace it with --columns, or "
                       "--header-line 0 if it is a record", row->line);
}

/* A record or a title that is taken for the header would be lost, and would give the fields wrong names. */
static enum status check_header(const struct csv_reading *reading, const struct csv_options *options,
                                struct schema_problem *problem)
{
    const size_t index = reading->header;
    const struct string *figure = find_figure(reading, index);

    if (names_field(&reading->rows[index], options)) {
        return STATUS_OK;
    }
    if (figure != NULL) {
        return schema_fail(problem, STATUS_INVALID,
                           "the row has the value %.*s, so it may not be the header; give the header's line with "
                           "--header-line, or name the columns with --columns if there is none",
                           STRING_ARGS(cell_shortened(*figure)));
    }
    if (index == 0 && reading->count > 1 && is_set_off(reading, 1) &&
        (reading->rows[0].count == 1 || heads_figures(reading, 1))) {
        return schema_fail(problem, STATUS_INVALID,
                           "this row or that in line %" PRId64 " may be the header; choose with --header-line",
                           reading->rows[1].line);
    }
    return STATUS_OK;
}

/* Why the text is no table at all, or NULL. */
static const char *other_format(struct bytes start)
{
    const struct string text = {(const char *)start.data, start.size};
    const char *end = text.data + text.size;
    const char *at = json_skip_space(text.data, end);
    const bool array = at < end && *at == '[';

    if (string_starts_with(text, STRING("\x1f\x8b")) || string_starts_with(text, STRING("\x28\xb5\x2f\xfd"))) {
        return "the input is compressed; unpack it first, as in: zcat FILE | millrace produce ...";
    }
    if (string_starts_with(text, STRING("PK\3\4"))) {
        return "the input is a workbook or a zip archive; save its table as CSV in UTF-8";
    }
    at = array ? json_skip_space(at + 1, end) : at;
    if (at == end || *at != '{' || (at = json_skip_space(at + 1, end)) == end || *at != '"') {
        return NULL;
    }
    return array ? "the input is a JSON array, not a table; omit --csv, and " JSON_ARRAY_ADVICE
                 : "the input is JSON, not a table; omit --csv";
}

static const char *separator_as_typed(const struct csv_reading *reading)
{
    const char separator = reading->dialect.separator;

    return separator == ',' ? "," : separator == ';' ? ";" : separator == '|' ? "|" : "\\t";
}

static enum status take_reading(const struct csv_reading *reading, const struct csv_reading *rival,
                                const struct csv_options *options, const struct csv_row *names,
                                struct csv_layout *layout, struct schema_problem *problem)
{
    layout->dialect = reading->dialect;
    if (reading->count == 0) {
        return STATUS_OK;
    }
    layout->dialect.first_line = reading->rows[reading->header].line;
    layout->has_title = layout->has_title || reading->header > 0;
    if (rival != NULL) {
        return schema_fail(problem, STATUS_INVALID,
                           "two separators fit the rows; choose with --separator '%s' or --separator '%s'",
                           separator_as_typed(reading), separator_as_typed(rival));
    }
    if (options->header_line != 0) {
        return STATUS_OK;
    }
    return names != NULL ? compare_with_names(reading, names, layout, problem)
                         : check_header(reading, options, problem);
}

enum status csv_layout_detect(struct bytes start, const struct csv_options *options, const struct csv_row *names,
                              struct csv_layout *layout, struct schema_problem *problem)
{
    const size_t named = strlen("sep=");
    struct bytes text = start;
    const char *fault = text_skip_mark(&text) ? other_format(text) : TEXT_IS_UTF16;
    const bool declared = text.size > named + 1 && memcmp(text.data, "sep=", named) == 0 &&
                          (text.data[named + 1] == '\r' || text.data[named + 1] == '\n');
    const char given[] = {declared ? (char)text.data[named] : options->separator, 0};
    /* The first is used if no row has any. */
    const char *candidates = given[0] != 0 ? given : options->decimal_comma ? ";\t|," : ",;\t|";
    const size_t count = strlen(candidates);
    const int64_t first_line = options->header_line > 1 ? options->header_line : 1 + declared;
    const struct csv_reading *rival = NULL;
    struct arena arena;

    *layout = (struct csv_layout){
        .dialect = {.separator = candidates[0], .first_line = 1},
        .has_title = options->header_line > 1,
        .has_header = options->header_line > 0 || (options->header_line == 0 && names == NULL)};
    if (fault != NULL) {
        return schema_fail(problem, STATUS_INVALID, "%s", fault);
    }
    arena_init(&arena, SIZE_MAX / 2);
    struct csv_reading *readings = arena_need(&arena, count, sizeof(*readings));

    for (size_t i = 0; i < count; i++) {
        readings[i].dialect = (struct csv_dialect){.separator = candidates[i], .first_line = first_line};
        read_with(&readings[i], start, options, &arena);
    }
    const struct csv_reading *best = choose_reading(readings, count, options->decimal_comma, &rival);
    const enum status status = take_reading(best, rival, options, names, layout, problem);

    arena_deinit(&arena);
    return status;
}

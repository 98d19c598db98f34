/* See seek_file.h. */
#include "cli/group/seek_file.h"

#include "cli/text/csv_layout.h"
#include "common/client/lag.h"
#include "common/config/addresses.h"

#include <inttypes.h>
#include <stdlib.h>
#include <strings.h>

#define FORMS "topic,partition,offset or group,topic,partition,offset"
/* Of a cell in a message. */
#define SHOWN_MAX 64

/* A file without the column of groups has the last three. */
static const char *const COLUMNS[] = {"group", "topic", "partition", "offset"};

struct file_reader {
    struct seek_file *file;
    struct string group;
    size_t width; /* the cells of the first row; 0 before it */
    int64_t first_line;
};

static bool refuse_line(struct seek_file *file, int64_t line, struct string why)
{
    file->problem = arena_format(&file->arena, "line %" PRId64 ": %.*s", line, STRING_ARGS(why));
    return false;
}

/* A spreadsheet pads all rows to the widest one. */
static size_t used_cells(const struct csv_row *row)
{
    size_t count = row->count;

    while (count > 0 && csv_trim(row->cells[count - 1]).size == 0) {
        count--;
    }
    return count;
}

static bool is_heading_row(const struct csv_row *row, size_t width)
{
    for (size_t i = 0; i < width; i++) {
        const char *name = COLUMNS[ARRAY_COUNT(COLUMNS) - width + i];
        const struct string cell = csv_trim(row->cells[i]);

        if (cell.size != strlen(name) || strncasecmp(cell.data, name, cell.size) != 0) {
            return false;
        }
    }
    return true;
}

/* As in 1.23457E+11, which is how a spreadsheet saves a long number. */
static bool has_exponent(struct string cell)
{
    for (size_t i = 1; i + 1 < cell.size; i++) {
        if ((cell.data[i] == 'E' || cell.data[i] == 'e') && cell.data[i + 1] == '+') {
            return true;
        }
    }
    return false;
}

static bool read_whole_number(struct seek_file *file, int64_t line, const char *name, struct string cell, int64_t max,
                              int64_t *number)
{
    const int shown = (int)(cell.size < SHOWN_MAX ? cell.size : SHOWN_MAX);

    if (cell.size == 0) {
        return refuse_line(file, line, arena_format(&file->arena, "the %s is missing", name));
    }
    if (config_read_number(cell, max, number)) {
        return true;
    }
    if (has_exponent(cell)) {
        return refuse_line(file, line,
                           arena_format(&file->arena, "a spreadsheet has rounded the %s to %.*s; export it again, and "
                                        "open that column as text", name, shown, cell.data));
    }
    return refuse_line(file, line,
                       arena_format(&file->arena, "the %s \"%.*s\" is not a number from 0 to %" PRId64 " in digits "
                                    "alone; a row is " FORMS, name, shown, cell.data, max));
}

static bool check_width(struct file_reader *reader, int64_t line, size_t width)
{
    struct arena *arena = &reader->file->arena;

    if (reader->width == 0 && (width == ARRAY_COUNT(COLUMNS) || width == ARRAY_COUNT(COLUMNS) - 1)) {
        reader->width = width;
        reader->first_line = line;
    }
    if (reader->width == 0) {
        return refuse_line(reader->file, line,
                           arena_format(arena, "it has %zu cell%s, but a row is " FORMS, width, width == 1 ? "" : "s"));
    }
    return width == reader->width ||
           refuse_line(reader->file, line,
                       arena_format(arena, "it has %zu cell%s, but line %" PRId64 " has %zu", width,
                                    width == 1 ? "" : "s", reader->first_line, reader->width));
}

static bool take_row(struct file_reader *reader, const struct csv_row *row)
{
    struct seek_file *file = reader->file;
    const size_t width = used_cells(row);
    struct file_offset item = {.line = row->line};
    int64_t partition = 0;

    if (width == 0) {
        return true;
    }
    if (!check_width(reader, row->line, width)) {
        return false;
    }
    if (row->line == reader->first_line && is_heading_row(row, width)) {
        return true;
    }
    const bool has_group = width == ARRAY_COUNT(COLUMNS);
    const struct string *cells = &row->cells[has_group ? 1 : 0];

    if (csv_trim(row->cells[0]).size == 0 || csv_trim(cells[0]).size == 0) {
        return refuse_line(file, row->line,
                           string_of(csv_trim(cells[0]).size == 0 ? "the topic is missing" : "the group is missing"));
    }
    if (!read_whole_number(file, row->line, "partition", csv_trim(cells[1]), INT32_MAX, &partition) ||
        !read_whole_number(file, row->line, "offset", csv_trim(cells[2]), INT64_MAX, &item.offset)) {
        return false;
    }
    /* A group's name may begin or end with a blank. */
    if (has_group && !string_equal(row->cells[0], reader->group) &&
        !string_equal(csv_trim(row->cells[0]), reader->group)) {
        file->other_groups++;
        return true;
    }
    item.topic = arena_copy_string(&file->arena, csv_trim(cells[0]));
    item.partition = (int32_t)partition;
    buffer_append(&file->rows, &item, sizeof(item));
    return true;
}

static int compare_file_partitions(const void *left, const void *right)
{
    const struct file_offset *a = left;
    const struct file_offset *b = right;

    return partition_order(a->topic, a->partition, b->topic, b->partition);
}

static int compare_file_rows(const void *left, const void *right)
{
    const struct file_offset *a = left;
    const struct file_offset *b = right;
    const int order = compare_file_partitions(a, b);

    return order != 0 ? order : (a->line > b->line) - (a->line < b->line);
}

/* Keeps each partition once. The file has a row. */
static bool sort_file_rows(struct seek_file *file)
{
    struct file_offset *rows = (void *)file->rows.data;
    const size_t count = file->rows.size / sizeof(*rows);
    size_t kept = 1;

    qsort(rows, count, sizeof(*rows), compare_file_rows);
    for (size_t i = 1; i < count; i++) {
        const struct file_offset *last = &rows[kept - 1];

        if (compare_file_partitions(last, &rows[i]) != 0) {
            rows[kept++] = rows[i];
        } else if (last->offset != rows[i].offset) {
            return refuse_line(file, rows[i].line,
                               arena_format(&file->arena, "%.*s-%" PRId32 " has another offset in line %" PRId64,
                                            STRING_ARGS(last->topic), last->partition, last->line));
        }
    }
    file->offsets = rows;
    file->count = kept;
    return true;
}

bool seek_file_parse(struct seek_file *file, struct bytes text, struct string group)
{
    struct file_reader reader = {.file = file, .group = group};
    struct schema_problem ignored;
    struct csv_layout layout;

    /* take_row refuses the rows that a doubtful separator has split wrongly. */
    (void)csv_layout_detect(text, &(struct csv_options){.header_line = CSV_NO_HEADER}, NULL, &layout, &ignored);
    struct csv_rows *rows = csv_rows_create(layout.dialect);
    struct csv_row row;
    const char *why = NULL;
    enum status status;
    bool valid = true;

    *file = (struct seek_file){0};
    arena_init(&file->arena, SIZE_MAX / 2);
    csv_rows_add(rows, text);
    csv_rows_end(rows);
    while (valid && (status = csv_rows_next(rows, &row, &why)) != STATUS_END) {
        valid = status == STATUS_OK ? take_row(&reader, &row) : refuse_line(file, row.line, string_of(why));
    }
    csv_rows_destroy(rows);
    if (valid && file->rows.size == 0) {
        file->problem = file->other_groups > 0
                            ? arena_format(&file->arena, "its rows name other groups than %.*s; to use them for this "
                                           "group, remove their first column", STRING_ARGS(group))
                            : STRING("it has no offsets");
        return false;
    }
    return valid && sort_file_rows(file);
}

void seek_file_deinit(struct seek_file *file)
{
    arena_deinit(&file->arena);
    buffer_deinit(&file->rows);
}

const struct file_offset *seek_file_find(const struct seek_file *file, struct string topic, int32_t partition)
{
    const struct file_offset key = {.topic = topic, .partition = partition};

    return file->count > 0 ? bsearch(&key, file->offsets, file->count, sizeof(key), compare_file_partitions) : NULL;
}

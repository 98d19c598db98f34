/* See csv_rows.h. */
#include "cli/text/csv_rows.h"

#include "common/base/encoding.h"
#include "common/base/memory.h"

#include <csv.h>

/* libcsv grows the memory of a cell by a fixed step. */
#define CELL_GROWTH (1U << 20U)
#define LENIENT_OPTIONS (CSV_STRICT_FINI | CSV_EMPTY_IS_NULL)

struct csv_rows {
    struct csv_parser parser;
    struct buffer text; /* added, and parsed up to `at` */
    size_t at;
    struct buffer contents; /* of the row's cells, one after the other */
    struct string cells[CSV_CELLS_MAX];
    size_t count;    /* of the row's cells; may exceed CSV_CELLS_MAX */
    size_t row_size; /* bytes that were parsed since the last row */
    size_t quotes;   /* among those */
    int64_t line;    /* of the byte at `at` */
    int64_t row_line;
    int64_t empty_count;
    int64_t empty_line;
    struct csv_dialect dialect;
    bool has_quoted_cell; /* in the current row; only known if tabs separate the cells */
    bool has_bare_cell;   /* some cell so far has had no quotes */
    bool begun;
    bool ended;
    bool stopped;
    bool row_complete;
    uint8_t last; /* the last parsed byte */
};

struct padding_count {
    size_t width;    /* of the current row */
    size_t unpadded; /* cells that follow a separator directly */
    size_t padded;   /* cells that follow a separator and a blank */
};

static int is_never_space(unsigned char character UNUSED)
{
    return 0;
}

static int is_space(unsigned char character)
{
    return character == ' ';
}

struct csv_rows *csv_rows_create(struct csv_dialect dialect)
{
    struct csv_rows *rows = memory_alloc_zero(1, sizeof(*rows));

    (void)csv_init(&rows->parser, CSV_STRICT | LENIENT_OPTIONS);
    csv_set_blk_size(&rows->parser, CELL_GROWTH);
    csv_set_delim(&rows->parser, (unsigned char)dialect.separator);
    csv_set_space_func(&rows->parser, dialect.padded ? is_space : is_never_space);
    rows->dialect = dialect;
    rows->line = 1;
    return rows;
}

void csv_rows_destroy(struct csv_rows *rows)
{
    if (rows != NULL) {
        csv_free(&rows->parser);
        buffer_deinit(&rows->text);
        buffer_deinit(&rows->contents);
        memory_free(rows);
    }
}

void csv_rows_add(struct csv_rows *rows, struct bytes bytes)
{
    if (rows->at == rows->text.size || rows->stopped) {
        buffer_clear(&rows->text);
        rows->at = 0;
    }
    buffer_append(&rows->text, bytes.data, bytes.size);
}

void csv_rows_end(struct csv_rows *rows)
{
    rows->ended = true;
}

int64_t csv_rows_count_empty(const struct csv_rows *rows, int64_t *first_line)
{
    *first_line = rows->empty_line;
    return rows->empty_count;
}

struct string csv_trim(struct string cell)
{
    while (cell.size > 0 && (cell.data[0] == ' ' || cell.data[0] == '\t')) {
        cell = (struct string){cell.data + 1, cell.size - 1};
    }
    while (cell.size > 0 && (cell.data[cell.size - 1] == ' ' || cell.data[cell.size - 1] == '\t')) {
        cell.size--;
    }
    return cell;
}

static void count_cell(void *data, size_t size, void *context)
{
    struct padding_count *count = context;

    if (count->width++ > 0 && size > 0) {
        *(*(const char *)data == ' ' ? &count->padded : &count->unpadded) += 1;
    }
}

static void count_row(int terminator UNUSED, void *context)
{
    ((struct padding_count *)context)->width = 0;
}

bool csv_is_padded(struct bytes text, char separator)
{
    struct padding_count count = {0};
    struct csv_parser parser;

    (void)csv_init(&parser, 0);
    csv_set_delim(&parser, (unsigned char)separator);
    csv_set_space_func(&parser, is_never_space);
    csv_set_blk_size(&parser, CELL_GROWTH);
    (void)csv_parse(&parser, text.data, text.size, count_cell, count_row, &count);
    (void)csv_fini(&parser, count_cell, count_row, &count);
    csv_free(&parser);
    return count.padded > 4 * count.unpadded;
}

/* Until the row is complete, a cell's `data` only tells whether it is null, because `contents` may move. */
static void take_cell(void *data, size_t size, void *context)
{
    struct csv_rows *rows = context;

    if (rows->count < CSV_CELLS_MAX) {
        rows->cells[rows->count] = (struct string){data != NULL ? "" : NULL, size};
        memcpy(buffer_reserve(&rows->contents, size), data != NULL ? data : "", size);
        rows->contents.size += size;
    }
    rows->count++;
}

static void take_row(int terminator UNUSED, void *context)
{
    ((struct csv_rows *)context)->row_complete = true;
}

static size_t count_quotes(struct bytes text)
{
    const uint8_t *first = memchr(text.data, '"', text.size);
    size_t count = 0;

    for (const uint8_t *at = first; first != NULL && at < text.data + text.size; at++) {
        count += *at == '"';
    }
    return count;
}

/* Databases write tab-separated text without quoting, so a quote inside such a cell is text, as in 5" nail. A row with
 * a cell in quotes is still parsed strictly, because libcsv would otherwise let a stray quote swallow later rows. */
static void allow_inner_quotes(struct csv_rows *rows, struct bytes piece)
{
    rows->has_quoted_cell = rows->has_quoted_cell || memmem(piece.data, piece.size, "\t\"", 2) != NULL ||
                            (piece.data[0] == '"' && (rows->row_size == 0 || rows->last == '\t'));
    (void)csv_set_opts(&rows->parser, rows->has_quoted_cell ? CSV_STRICT | LENIENT_OPTIONS : LENIENT_OPTIONS);
}

/* Parses up to the next line end, so that at most one row is completed. False if the text is not CSV. */
static bool parse_line(struct csv_rows *rows)
{
    const uint8_t *start = rows->text.data + rows->at;
    size_t size = rows->text.size - rows->at;
    const uint8_t *end = memchr(start, '\n', size);
    const uint8_t *early = memchr(start, '\r', end != NULL ? (size_t)(end - start) : size);

    end = early != NULL ? early : end;
    size = end != NULL ? (size_t)(end - start) + 1 : size;
    const bool ignored = rows->line < rows->dialect.first_line;

    if (rows->dialect.separator == '\t' && !rows->dialect.padded && !ignored) {
        allow_inner_quotes(rows, bytes_of(start, size));
    }
    rows->row_line = rows->row_size == 0 ? rows->line : rows->row_line;
    rows->line += end != NULL && !(rows->last == '\r' && *start == '\n');
    rows->last = start[size - 1];
    rows->at += size;
    if (ignored) {
        return true;
    }
    rows->row_size += rows->row_size > 0 || start != end ? size : 0;
    rows->quotes += count_quotes(bytes_of(start, size));
    return csv_parse(&rows->parser, start, size, take_cell, take_row, rows) == size;
}

/* Parses until a row is complete or the text ends. Returns the fault, or NULL. */
static const char *parse_row(struct csv_rows *rows)
{
    if (rows->row_complete) {
        rows->row_complete = false;
        rows->count = 0;
        rows->row_size = 0;
        rows->quotes = 0;
        rows->has_quoted_cell = false;
        buffer_clear(&rows->contents);
    }
    while (!rows->row_complete && rows->at < rows->text.size) {
        if (!parse_line(rows)) {
            return "a quote is inside a cell; put the whole cell in quotes, and double the quotes in it";
        }
        if (rows->row_size > CSV_ROW_SIZE_MAX) {
            return "the row is longer than 64 MiB; a closing quote may be missing";
        }
    }
    if (!rows->row_complete && rows->ended && csv_fini(&rows->parser, take_cell, take_row, rows) != 0) {
        return "a cell has no closing quote";
    }
    return rows->count > CSV_CELLS_MAX ? "the row has more than 4096 cells" : NULL;
}

/* Points the cells to their contents. Returns the fault, or NULL. */
static const char *finish_row(struct csv_rows *rows)
{
    const char *at = (const char *)buffer_bytes(&rows->contents).data;
    /* Zero bytes betray UTF-16 in the first row. An export has them only in quotes. */
    bool valid = utf8_valid(buffer_bytes(&rows->contents)) &&
                 ((rows->has_bare_cell && rows->quotes > 0) || memchr(at, 0, rows->contents.size) == NULL);

    /* libcsv does not tell which cells had quotes. Those that had them account for two, and two for each inner one. */
    rows->has_bare_cell =
        rows->has_bare_cell || rows->quotes != 2 * (rows->count + count_quotes(buffer_bytes(&rows->contents)));
    for (struct string *cell = rows->cells; cell < rows->cells + rows->count; cell++) {
        /* The contents as a whole are valid, so a cell is unless it begins within a character. */
        valid = valid && (cell->size == 0 || (*at & 0xc0) != 0x80);
        cell->data = cell->size > 0 || (cell->data != NULL && rows->has_bare_cell) ? at : NULL;
        at += cell->size;
    }
    return valid ? NULL : "the text is not UTF-8; save the file as CSV in UTF-8";
}

enum status csv_rows_next(struct csv_rows *rows, struct csv_row *row, const char **why)
{
    *why = NULL;
    if (rows->stopped || (!rows->begun && rows->text.size == 0)) {
        return STATUS_END;
    }
    if (!rows->begun) {
        struct bytes text = buffer_bytes(&rows->text);

        rows->begun = true;
        rows->row_line = 1;
        *why = text_skip_mark(&text) ? NULL : TEXT_IS_UTF16;
        rows->at = rows->text.size - text.size;
    }
    while (*why == NULL && (*why = parse_row(rows)) == NULL) {
        const struct bytes contents = buffer_bytes(&rows->contents);

        if (!rows->row_complete) {
            return STATUS_END;
        }
        if (csv_trim((struct string){(const char *)contents.data, contents.size}).size > 0 ||
            (rows->has_bare_cell && rows->quotes > 0)) {
            *why = finish_row(rows);
            break;
        }
        if (rows->count > 1 && rows->empty_count++ == 0) {
            rows->empty_line = rows->row_line;
        }
    }
    *row = (struct csv_row){rows->cells, *why == NULL ? rows->count : 0, rows->row_line, rows->quotes};
    rows->stopped = *why != NULL;
    return rows->stopped ? STATUS_INVALID : STATUS_OK;
}

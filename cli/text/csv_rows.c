/* See csv_rows.h. */
#include "cli/text/csv_rows.h"

#include "common/base/encoding.h"
#include "common/base/memory.h"

#include <csv.h>

/* The separator is detected in this much text, and in at most so many rows. */
#define DETECTION_BYTES 65536
#define DETECTION_ROWS 32
/* libcsv grows the memory of a cell by a fixed step. */
#define CELL_GROWTH (1U << 20U)

struct csv_rows {
    struct csv_parser parser;
    struct buffer text; /* added, and parsed up to `at` */
    size_t at;
    struct buffer contents; /* of the row's cells, one after the other */
    struct string cells[CSV_CELLS_MAX];
    size_t count;    /* of the row's cells; may exceed CSV_CELLS_MAX */
    size_t row_size; /* bytes that were parsed since the last row */
    size_t quotes;   /* among those; counted until there is a bare cell */
    int64_t line;    /* of the byte at `at` */
    int64_t row_line;
    char separator;
    bool has_columns;
    bool has_bare_cell; /* some cell so far has had no quotes */
    bool begun;
    bool ended;
    bool stopped;
    bool row_complete;
    bool after_return; /* the last parsed byte is a carriage return */
};

/* The shape of the first rows with one separator. */
struct separator_trial {
    size_t widths[DETECTION_ROWS];
    size_t row_count;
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

struct csv_rows *csv_rows_create(char separator)
{
    struct csv_rows *rows = memory_alloc_zero(1, sizeof(*rows));

    (void)csv_init(&rows->parser, CSV_STRICT | CSV_STRICT_FINI | CSV_EMPTY_IS_NULL);
    csv_set_blk_size(&rows->parser, CELL_GROWTH);
    rows->separator = separator;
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

bool csv_rows_have_columns(const struct csv_rows *rows)
{
    return rows->has_columns;
}

bool csv_rows_have_ended(const struct csv_rows *rows)
{
    return rows->ended;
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
    struct separator_trial *trial = context;

    if (trial->width++ > 0 && size > 0 && trial->row_count < DETECTION_ROWS) {
        *(*(const char *)data == ' ' ? &trial->padded : &trial->unpadded) += 1;
    }
}

static void count_row(int terminator UNUSED, void *context)
{
    struct separator_trial *trial = context;

    if (trial->row_count < DETECTION_ROWS) {
        trial->widths[trial->row_count++] = trial->width;
    }
    trial->width = 0;
}

/* Grows with the number of rows that have the same width, and then with that width. 0 if no row has the separator. */
static size_t try_separator(struct bytes text, char separator, struct separator_trial *trial)
{
    struct csv_parser parser;
    size_t best = 0;

    (void)csv_init(&parser, 0);
    csv_set_delim(&parser, (unsigned char)separator);
    csv_set_space_func(&parser, is_never_space);
    csv_set_blk_size(&parser, DETECTION_BYTES);
    (void)csv_parse(&parser, text.data, text.size < DETECTION_BYTES ? text.size : DETECTION_BYTES, count_cell,
                    count_row, trial);
    (void)csv_fini(&parser, count_cell, count_row, trial);
    csv_free(&parser);
    for (size_t i = 0; i < trial->row_count; i++) {
        size_t score = trial->widths[i];

        for (size_t k = 0; k < trial->row_count; k++) {
            score += trial->widths[k] == trial->widths[i] ? DETECTION_BYTES : 0;
        }
        best = trial->widths[i] > 1 && score > best ? score : best;
    }
    return best;
}

/* False if the text is UTF-16. */
static bool begin_text(struct csv_rows *rows)
{
    struct bytes text = buffer_bytes(&rows->text);
    const size_t named = strlen("sep=");
    char candidates[] = ",;\t|";
    size_t best = 0;

    if (!text_skip_mark(&text)) {
        return false;
    }
    if (text.size > named + 1 && memcmp(text.data, "sep=", named) == 0 &&
        (text.data[named + 1] == '\r' || text.data[named + 1] == '\n')) {
        rows->separator = (char)text.data[named];
        text = bytes_of(text.data + named + 1, text.size - named - 1);
    }
    if (rows->separator != 0) {
        candidates[0] = rows->separator;
        candidates[1] = 0;
    }
    rows->at = rows->text.size - text.size;
    for (const char *candidate = candidates; *candidate != 0; candidate++) {
        struct separator_trial trial = {0};
        const size_t score = try_separator(text, *candidate, &trial);

        if (candidate == candidates || score > best) {
            best = score;
            csv_set_delim(&rows->parser, (unsigned char)*candidate);
            /* Blanks belong to a cell, unless the file has one after nearly every separator. */
            csv_set_space_func(&rows->parser, trial.padded > 4 * trial.unpadded ? is_space : is_never_space);
        }
    }
    rows->has_columns = best > 0;
    return true;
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
    size_t count = 0;

    for (size_t i = 0; i < text.size; i++) {
        count += text.data[i] == '"';
    }
    return count;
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
    rows->row_line = rows->row_size == 0 ? rows->line : rows->row_line;
    rows->line += end != NULL && !(rows->after_return && *start == '\n');
    rows->after_return = early != NULL;
    rows->row_size += rows->row_size > 0 || start != end ? size : 0;
    rows->quotes += rows->has_bare_cell ? 0 : count_quotes(bytes_of(start, size));
    rows->at += size;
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
    bool valid = utf8_valid(buffer_bytes(&rows->contents)) && memchr(at, 0, rows->contents.size) == NULL;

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
    if (rows->stopped || (!rows->begun && !rows->ended && rows->text.size < DETECTION_BYTES)) {
        return STATUS_END;
    }
    if (!rows->begun) {
        rows->begun = true;
        rows->row_line = 1;
        *why = begin_text(rows) ? NULL : TEXT_IS_UTF16;
    }
    while (*why == NULL && (*why = parse_row(rows)) == NULL) {
        const struct bytes contents = buffer_bytes(&rows->contents);

        if (!rows->row_complete) {
            return STATUS_END;
        }
        if (csv_trim((struct string){(const char *)contents.data, contents.size}).size > 0) {
            *why = finish_row(rows);
            break;
        }
    }
    *row = (struct csv_row){.cells = rows->cells, .count = *why == NULL ? rows->count : 0, .line = rows->row_line};
    rows->stopped = *why != NULL;
    return rows->stopped ? STATUS_INVALID : STATUS_OK;
}

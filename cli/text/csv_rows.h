/* Splits CSV into rows with libcsv, as spreadsheets and databases save it. Pure: bytes are added as they come, and rows
 * are taken until there is none.
 *
 * A byte-order mark is dropped, and lines may end in any of the three ways. A row without text is skipped, unless its
 * quotes mark empty text. */
#ifndef CLI_CSV_ROWS_H
#define CLI_CSV_ROWS_H

#include "common/base/buffer.h"
#include "common/base/status.h"

#define CSV_ROW_SIZE_MAX (64U << 20U)
#define CSV_CELLS_MAX 4096

/* The views live until the next call of csv_rows_next. */
struct csv_row {
    /* UTF-8. An empty cell is null, unless it has quotes in a file that does not put them around every cell. */
    const struct string *cells;
    size_t count;
    int64_t line;  /* where the row begins, from 1 */
    size_t quotes; /* the number of quote characters that it was written with */
};

struct csv_dialect {
    char separator;
    bool padded;        /* blanks around a cell are not part of it */
    int64_t first_line; /* earlier lines are ignored, and need not be CSV */
};

struct csv_rows;

/* Never NULL. */
struct csv_rows *csv_rows_create(struct csv_dialect dialect);
/* NULL is allowed. */
void csv_rows_destroy(struct csv_rows *rows);
/* Copies. The first piece must not end within a byte-order mark. */
void csv_rows_add(struct csv_rows *rows, struct bytes bytes);
/* No more bytes will come. */
void csv_rows_end(struct csv_rows *rows);
/* STATUS_END: there is no row now. STATUS_INVALID: the text at row->line is not CSV in UTF-8 or exceeds a limit, and
 * *why, a constant, says so. Only STATUS_END follows that. */
MUST_USE enum status csv_rows_next(struct csv_rows *rows, struct csv_row *row, const char **why);

/* The number of rows that were skipped although they have separators, and the line of the first. */
int64_t csv_rows_count_empty(const struct csv_rows *rows, int64_t *first_line);

/* Whether the text has a blank after nearly every separator. */
bool csv_is_padded(struct bytes text, char separator);
/* `cell` without the blanks around it. */
struct string csv_trim(struct string cell);

#endif

/* Splits CSV into rows with libcsv, as spreadsheets and databases save it. Pure: bytes are added as they come, and rows
 * are taken until there is none.
 *
 * The separator is a comma, a semicolon, a tab or a vertical bar: the one that Excel's line "sep=;" names, or else the
 * one that gives most of the first rows the same number of cells. A byte-order mark is dropped, lines may end in any of
 * the three ways, and rows without text are skipped. */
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
    int64_t line; /* where the row begins, from 1 */
};

struct csv_rows;

/* `separator` 0: detect it. Never NULL. */
struct csv_rows *csv_rows_create(char separator);
/* NULL is allowed. */
void csv_rows_destroy(struct csv_rows *rows);
/* Copies. */
void csv_rows_add(struct csv_rows *rows, struct bytes bytes);
/* No more bytes will come. */
void csv_rows_end(struct csv_rows *rows);
/* STATUS_END: there is no row now. STATUS_INVALID: the text at row->line is not CSV in UTF-8 or exceeds a limit, and
 * *why, a constant, says so. Only STATUS_END follows that. */
MUST_USE enum status csv_rows_next(struct csv_rows *rows, struct csv_row *row, const char **why);

/* Once a row has been taken: whether the first rows have a separator, so that the table has several columns. */
bool csv_rows_have_columns(const struct csv_rows *rows);
/* Whether csv_rows_end has been called. */
bool csv_rows_have_ended(const struct csv_rows *rows);

/* `cell` without the blanks around it. */
struct string csv_trim(struct string cell);

#endif

/* Finds a table's separator and header in its first rows. Pure. Where two readings fit, it refuses the table and names
 * the option that decides, because a wrong guess would load wrong records.
 *
 * The header is the first row. A later row is the header only if each row above it has text in one cell, and there is
 * evidence for it: it names a field, it has words above a column of numbers or dates, an empty row sets it off, or it
 * names two or more columns that the first row leaves empty.
 *
 * The separator is the one that Excel's line "sep=;" names. Otherwise it is the one of , ; | and the tab that splits
 * the header and the most rows below it. */
#ifndef CLI_CSV_LAYOUT_H
#define CLI_CSV_LAYOUT_H

#include "cli/text/csv_rows.h"
#include "cli/text/key_fields.h"

/* The layout is detected in this much text. */
#define CSV_SAMPLE_SIZE 65536
#define CSV_NO_HEADER (-1)

/* All that it points to is borrowed for the life of the reader. */
struct csv_options {
    const struct schema_fields *fields; /* of the values, with names; NULL: every value is text */
    const struct key_fields *key;       /* bound; may be NULL only with CSV_NO_HEADER */
    struct string names;                /* of the columns, between commas, instead of a header; else null */
    int64_t header_line;                /* from 1; 0: detect it; or CSV_NO_HEADER, which needs `names` for records */
    char separator;                     /* 0: detect it */
    bool decimal_comma;
};

struct csv_layout {
    struct csv_dialect dialect; /* its first row is the header, if there is one */
    bool has_title;             /* lines above the header are skipped */
    bool has_header;
};

/* `start` is the whole text, or at least CSV_SAMPLE_SIZE bytes of it. `names` is options->names as a row, or NULL.
 * STATUS_INVALID: the problem concerns layout->dialect.first_line, and the dialect is the likeliest one. */
enum status csv_layout_detect(struct bytes start, const struct csv_options *options, const struct csv_row *names,
                              struct csv_layout *layout, struct schema_problem *problem);

#endif

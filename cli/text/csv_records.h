/* Makes a JSON record of each row of a table, for `produce --csv`. Pure, like csv_rows.h, which supplies the rows.
 *
 * The first row with text in more than one cell is the header, and the rows above it are titles. A table with a single
 * column has no title. A later row that repeats the header, as where files were joined, is skipped. */
#ifndef CLI_CSV_RECORDS_H
#define CLI_CSV_RECORDS_H

#include "cli/text/csv_rows.h"
#include "cli/text/key_fields.h"

/* All that it points to is borrowed for the life of the reader. */
struct csv_options {
    const struct schema_fields *fields; /* of the values, with names; NULL: every value is text */
    const struct key_fields *key;       /* bound; never NULL */
    struct string names;                /* of the columns, between commas, if the file has no header; else null */
    char separator;                     /* 0: detect it */
    bool decimal_comma;
};

/* The views live until the next call of csv_records_next. */
struct csv_record {
    struct bytes key; /* null without key fields */
    struct bytes value;
    int64_t line;       /* where the row begins; also set for an error */
    int64_t title_line; /* in the first record only: the last line that was skipped as a title; else 0 */
    bool zone_assumed;  /* a time without a zone was read as UTC, in this record or an earlier one */
    bool last;          /* for an error: no further row will be read */
};

struct csv_records;

/* Never NULL. */
struct csv_records *csv_records_create(const struct csv_options *options);
/* NULL is allowed. */
void csv_records_destroy(struct csv_records *records);
/* The reader to which the caller adds the text. It lives as long as `records`. */
struct csv_rows *csv_records_rows(struct csv_records *records);
/* STATUS_END: there is no record now. STATUS_INVALID: a row is bad. */
MUST_USE enum status csv_records_next(struct csv_records *records, struct csv_record *record,
                                      struct schema_problem *problem);

#endif

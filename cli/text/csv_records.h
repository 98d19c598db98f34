/* Makes a JSON record of each row of a table, for `produce --csv`. Pure, like csv_rows.h, which supplies the rows.
 *
 * csv_layout.h finds the header. A later row that repeats it, as where files were joined, is skipped, and so is a first
 * column without a name that only counts the rows. A note reports whatever is skipped. */
#ifndef CLI_CSV_RECORDS_H
#define CLI_CSV_RECORDS_H

#include "cli/text/csv_layout.h"

/* The column that has the keys of tombstones. */
#define CSV_DELETED_KEY "deleted_key"

/* The views live until the next call of csv_records_next. */
struct csv_record {
    struct bytes key;   /* null without key fields */
    struct bytes value; /* null for a tombstone */
    int64_t line;       /* where the row begins; also set for an error */
    bool zone_assumed;  /* a time without a zone was read as UTC, in this record or an earlier one */
    bool last;          /* for an error: no further row will be read */
};

struct csv_records;

/* Never NULL. */
struct csv_records *csv_records_create(const struct csv_options *options);
/* NULL is allowed. */
void csv_records_destroy(struct csv_records *records);
/* Copies. */
void csv_records_add(struct csv_records *records, struct bytes bytes);
/* No more bytes will come. */
void csv_records_end(struct csv_records *records);
/* The next note about what csv_records_next has skipped, or null. It lives until the next call of either. */
struct string csv_records_take_note(struct csv_records *records);
/* STATUS_END: there is no record now. STATUS_INVALID: a row is bad. */
MUST_USE enum status csv_records_next(struct csv_records *records, struct csv_record *record,
                                      struct schema_problem *problem);

#endif

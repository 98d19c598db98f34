/* Fields of records as the columns of a table. A path names what it does in a filter. No schema is parsed here, so a
 * server may use it in its own process. */
#ifndef SCHEMA_COLUMNS_H
#define SCHEMA_COLUMNS_H

#include "common/schema/codec/search.h"

/* Zeroed, it has no column. */
struct columns {
    struct string names[FILTER_COMPARISONS_MAX]; /* the paths as they were written, each once */
    size_t count;
    /* Private. */
    struct filter *paths;
    struct filter *owned;
    size_t fields[FILTER_COMPARISONS_MAX];
    enum record_part parts[FILTER_COMPARISONS_MAX];
    struct buffer cell;
};

/* Copies paths that are separated by commas. If `list` is empty, borrows the fields of `filter`, which may be NULL.
 * STATUS_INVALID; columns_deinit must follow in any case. */
MUST_USE enum status columns_init(struct columns *columns, struct string list, struct filter *filter,
                                  struct schema_problem *problem);
void columns_deinit(struct columns *columns);
/* The field's JSON, which is not validated; an array if the path leads to several values, and null if to none. It
 * lives until the next call. */
struct string columns_cell(struct columns *columns, size_t index, const struct record *record,
                           const struct decoded decoded[RECORD_PARTS]);

#endif

/* The positions of groups in what they read, and how far they are behind: made anew each second, then never changed, so
 * that it can be handed from thread to thread by counting who has it.
 *
 * Pure: who asks the leaders is end_offset_client.c. */
#ifndef LAG_LAG_TABLE_H
#define LAG_LAG_TABLE_H

#include "common/base/arena.h"
#include "common/base/uuid.h"

#include <stdatomic.h>

/* More offsets than this are not looked after; the others of the node are. */
#define LAG_ROWS_MAX ((size_t)1 << 19)

/* So long it is not asked again when a record was written: it may have been deleted. */
#define LAG_TIME_KNOWN_MS 60000

struct lag_row {
    struct string group;
    struct string topic;
    struct uuid topic_id;
    int32_t partition;
    int32_t asked;     /* 1 + the index of `committed` in what lag_rows_plan gave; 0: it is not among them */
    int64_t committed; /* offset of the next record to be read */
    int64_t end;       /* high watermark; -1: not known */
    int64_t time_ms;   /* when the first record that was not read was written; -1: not known */
    int64_t timed_ms;  /* wall clock when that was told */
};

struct lag_table {
    atomic_uint references;
    struct arena arena;
    struct lag_row *rows; /* by topic, partition and group */
    size_t count;
    int64_t now_ms; /* wall clock when the ends were asked for */
};

struct lag_table *lag_table_create(void); /* with one reference */
struct lag_table *lag_table_ref(struct lag_table *table);
void lag_table_unref(struct lag_table *table); /* NULL is allowed */

/* The rows are in: puts them in order, each once, and takes over times that `before`, which may be NULL, knows of the
 * same records. */
void lag_table_order(struct lag_table *table, const struct lag_table *before);
/* The first row of a partition; *count gets how many there are. NULL: none. */
struct lag_row *lag_table_find(const struct lag_table *table, struct string topic, int32_t partition, size_t *count);
/* The offsets whose times are to be asked for, of `count` rows of one partition: each once, ascending, and at most
 * `wanted_max`, so that the groups that lag most come first. `offsets` has room for `count`. Sets the rows' `asked`;
 * returns how many there are. */
size_t lag_rows_plan(struct lag_row *rows, size_t count, size_t wanted_max, int64_t *offsets);
/* Records left to read; -1: not known. */
int64_t lag_row_records(const struct lag_row *row);
/* For how long the first of them waits, in ms; 0 if there is none, -1: not known. */
int64_t lag_row_ms(const struct lag_row *row, int64_t now_ms);

#endif

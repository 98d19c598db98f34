/* A snapshot of committed offsets and consumer lag, with one row per group and partition. The lag service builds a new
 * table for a scrape. A complete table is immutable and reference-counted, so threads can share it.
 *
 * Free of I/O: lag_service.c queries the leaders. */
#ifndef LAG_LAG_TABLE_H
#define LAG_LAG_TABLE_H

#include "common/base/arena.h"
#include "common/base/uuid.h"
#include "common/client/lag.h"
#include "wire/share_parts.h"

#include <stdatomic.h>

/* How long a record's timestamp is cached. It is then looked up again, because the record may have been deleted; by
 * default, retention runs at this interval. */
#define LAG_TIME_KNOWN_MS 300000

struct lag_row {
    struct string group;
    struct string topic;
    struct uuid topic_id;
    int32_t partition; /* -1: stands for those without a commit that were left out; its lag stays unknown */
    int32_t asked;     /* 1 + the index of its offset in those from lag_rows_plan; 0: not among them */
    int64_t committed; /* the offset of the next record to consume */
    int64_t start;     /* of the log; -1: unknown */
    int64_t end;       /* the high watermark; -1: unknown */
    int64_t time_ms;   /* timestamp of the first unconsumed record; -1: unknown; or KAFKA_NO_RECORD */
    int64_t timed_ms;  /* wall clock when `time_ms` was looked up */
    int64_t skip_to;   /* only markers and aborted records lie between `committed` and this offset; or 0 */
    bool watched;      /* the log was examined from `committed` on, before any of those offsets were deleted */
    bool markers;      /* the partition may have transaction markers */
    bool uncommitted;  /* members subscribe to the topic, but the partition has no offset; `committed` is -1 */
    bool hidden;       /* not to be reported: see lag_rows_prepare */
    bool abandoned;    /* the group has members, and none subscribes to the topic */
    bool mirrored;     /* the topic is a mirror, and no client has committed the offset in this cluster */
};

struct members_row {
    struct string group;
    int32_t members;
};

/* A share-partition; see queue_backlog.h. */
struct queue_row {
    struct share_position position;
    struct share_backlog backlog; /* zeroed until the leader has answered */
    int32_t leader;               /* -1: none */
    bool mirrored;                /* the topic is a mirror */
};

struct lag_table {
    atomic_uint references;
    struct arena arena;
    struct lag_row *rows; /* sorted by topic, partition and group */
    size_t count;
    struct members_row *groups; /* sorted by name */
    size_t group_count;
    struct queue_row *queues;
    size_t queue_count;
    int64_t now_ms; /* wall clock when the high watermarks were requested */
};

struct lag_table *lag_table_create(void); /* with one reference */
struct lag_table *lag_table_ref(struct lag_table *table);
void lag_table_unref(struct lag_table *table); /* NULL is allowed */

/* Call once the rows are filled in. Sorts them, removes duplicates, and copies the timestamps that the previous table
 * `before` (may be NULL) has cached for the same records. */
void lag_table_order(struct lag_table *table, const struct lag_table *before);
/* The number of rows of the partition whose first row has the index `first`. */
size_t lag_table_partition_size(const struct lag_table *table, size_t first);
/* Returns the first row of a partition and sets `*count` to the number of its rows; NULL if there are none. */
struct lag_row *lag_table_find(const struct lag_table *table, struct string topic, int32_t partition, size_t *count);
/* Prepares the `count` rows of one partition for a round at `now_ms`: forgets their `end`, and timestamps older than
 * LAG_TIME_KNOWN_MS. `topic_id` is that of the topic which has the name now, or zero. Hides rows with a negative
 * commit, and those of a deleted topic, which say nothing about its successor. Returns whether any row is visible. */
bool lag_rows_prepare(struct lag_row *rows, size_t count, struct uuid topic_id, int64_t now_ms);
/* Selects, from the `count` rows of one partition, the offsets whose timestamps must be looked up. They are
 * distinct, ascending and at most `wanted_max`, so the groups that lag most come first. `offsets` must have capacity
 * for `count`. Sets each row's `asked` and returns the number of offsets. */
size_t lag_rows_plan(struct lag_row *rows, size_t count, size_t wanted_max, int64_t *offsets);
/* Stores a leader's answers for the offsets from lag_rows_plan in the partition's rows. */
void lag_table_take(struct lag_table *table, const struct partition_offsets *partition);
struct lag lag_row_lag(const struct lag_row *row, int64_t now_ms);
/* How many offsets after the row's commit were deleted, except the markers and aborted records that follow the commit
 * of a consumer that has caught up. 0 if they may all have been such, and were deleted before this node looked. */
int64_t lag_row_deleted(const struct lag_row *row);

#endif

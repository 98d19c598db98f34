/* A query of the due index (log_due.h), and its result. */
#ifndef LOG_DUE_QUERY_H
#define LOG_DUE_QUERY_H

#include "common/env/env.h"
#include "storage-node/log/due/due_key.h"

struct due_search_job;

/* The keys after a query's `after`, in its offset range. Those below its `untouched_from` are pending. */
struct due_census {
    int64_t pending_due; /* by `until_ms` */
    int64_t pending_later;
    int64_t pending_deleted; /* below `log_start`, as far as the index still has their keys */
    int64_t untouched_later;
    int64_t first_pending;  /* an offset; INT64_MAX: none. In a run that is in a file, that of the earliest key */
    int64_t first_unlisted; /* the first untouched offset that has no such key; `offset_max`: none; -1: unknown */
    int64_t next_listed;    /* the first after that one that has one; `offset_max`: none */
    struct due_key oldest;  /* of those that are due; the time is INT64_MAX if there is none */
};

struct due_result {
    /* STATUS_OK, or nothing else is valid and the caller asks again after a pause. STATUS_CLOSED: the log left its loop
     * or was truncated. STATUS_OUT_OF_RANGE: the log ends before `offset_max`. STATUS_CORRUPT: a batch below it, or
     * the index, is damaged. Otherwise the error of the disk. */
    enum status status;
    const struct due_key *keys; /* ascending; borrowed for the call */
    size_t count;
    /* Every record of the query's offset range in (after, reached] is in `keys`, or was deleted from the log. It is not
     * before `after`, and not later than `until_ms` unless `after` is. */
    struct due_key reached;
    /* No record of the offset range after `reached` is due before this time; INT64_MAX: there is none. A time up to
     * `until_ms` means that the search stopped early, perhaps without any key: ask again from `reached`. */
    int64_t next_due_ms;
    /* For statistics: at least the number of those records. It may include others from outside the offset range,
     * unless the query `counts` and at most about a million keys remain. */
    uint64_t remaining;
    struct due_census census; /* the only result of a query that `takes_census` */
};

/* Embedded in its owner, who sets the public fields and leaves them alone until `done` or due_query_cancel. */
struct due_query {
    struct due_key after; /* exclusive */
    int64_t until_ms;     /* inclusive */
    int64_t offset_min;   /* inclusive; records below the log start offset are left out in any case */
    int64_t offset_max;   /* exclusive; not above the high watermark */
    size_t count_max;     /* at least 1 */
    bool counts;          /* `remaining` is to be exact, which may cost a pass over the remaining keys */
    bool takes_census;
    struct due_key cursor;  /* for a census: replaces `after`, which is not later, below ... */
    int64_t untouched_from; /* ... this offset, which is not above `offset_max` */
    int64_t log_start;      /* not above `untouched_from`. A census also sees keys below it, ... */
    int64_t deleted_end;    /* ... up to this offset */
    /* Called once, on the log's loop, never inside another call of the log. It may start the query again. */
    void (*done)(struct due_query *query, const struct due_result *result);

    /* Private; zero at first. */
    struct list link;
    struct env_hook failure_hook;
    enum status failure;
    struct due_search_job *job;
    bool active;
};

static inline struct due_census due_census_empty(const struct due_query *query)
{
    return (struct due_census){.first_pending = INT64_MAX,
                               .first_unlisted = query->untouched_from,
                               .next_listed = query->offset_max,
                               .oldest = {INT64_MAX, INT64_MAX}};
}

#endif

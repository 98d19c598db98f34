/* Asks the leaders of many partitions for their start and end offsets, for the offset of a time, and for the times of
 * records. All leaders are asked at once. A partition that fails keeps its unknown values and does not affect the
 * others. */
#ifndef KAFKA_OFFSETS_H
#define KAFKA_OFFSETS_H

#include "common/client/call.h"

/* An offset, a count or a time that is not known. */
#define KAFKA_UNKNOWN (-1)
/* Known not to exist: no record is as late as a time, or only transaction markers and aborted records follow an offset.
 * ListOffsets uses the same value in `read_times`. */
#define KAFKA_NO_RECORD (-2)

struct partition_offsets {
    struct string topic;
    int32_t partition;
    /* Optional: ascending offsets. `times` receives for each the timestamp of the first record from there on. */
    int64_t *read_from;
    int64_t *times;
    size_t time_count;
    /* The results. */
    int64_t start;
    int64_t end;
    int64_t at_time;
    struct kafka_server *leader; /* the last that was asked; may be NULL */
    int32_t end_epoch;           /* the leader epoch that came with `end`; -1: none */
    int16_t error;               /* why `start`, `end` or `at_time` is unknown although it was wanted */
    /* Private. */
    bool answered; /* in the current stage */
};

/* The order of a query's partitions: by topic, and then by number. */
int partition_order(struct string topic, int32_t partition, struct string other_topic, int32_t other_partition);
/* The same for qsort and bsearch on struct partition_offsets. */
int partition_offsets_compare(const void *a, const void *b);

struct offsets_options {
    bool start;
    bool end; /* required for the times of records */
    bool by_time;
    int64_t time_ms;     /* with `by_time`: `at_time` is the first record that is at least so late */
    bool by_age;         /* with `by_time`: a record that was appended since then counts too, as for retention */
    bool read_committed; /* the end is the last stable offset */
    /* Fetches the records whose times the leader has not given, because it is not Millrace or they are not in its page
     * cache. If few times are wanted, it fetches all, since a leader interpolates within a batch. */
    bool fetch;
    uint32_t timeout_ms;  /* of each request */
    uint32_t patience_ms; /* for how long retriable errors are retried; 0: never */
};

/* Embedded in its owner, who zeroes it and sets the first fields. */
struct offsets_query {
    struct offsets_options options;
    struct partition_offsets *partitions; /* distinct, and sorted by topic and partition; borrowed until `done` */
    size_t count;
    void (*done)(void *context); /* never called inside offsets_query_start; may free the query */
    void *context;
    /* Private. */
    struct kafka_client *client; /* NULL: not running */
    struct list requests;
    struct env_timer timer;
    uint64_t retry_until_ns;
    uint64_t backoff_ns;
    int stage;
    bool refreshed;    /* the leaders have been looked up for the next round */
    size_t times_done; /* so many times of each partition have been asked for */
    size_t times_max;  /* the largest `time_count` */
    size_t times_total;
    size_t fetch_partition; /* the indexes of the time that is fetched next */
    size_t fetch_time;
    size_t fetched; /* times for which a fetch was started */
};

void offsets_query_start(struct kafka_client *client, struct offsets_query *query);
/* `done` is not called afterwards. Does nothing unless the query is running. */
void offsets_query_cancel(struct offsets_query *query);

#endif

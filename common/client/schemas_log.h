/* The reader of the topic _schemas for the command, the console and the nodes. It replays committed records into a
 * table, and skips malformed ones, as registries do. An owner that can wait calls schemas_log_catch_up; an event-driven
 * one takes the steps itself. */
#ifndef KAFKA_SCHEMAS_LOG_H
#define KAFKA_SCHEMAS_LOG_H

#include "common/client/fetch.h"
#include "common/schema/table.h"

/* Of one batch, compressed or not. */
#define SCHEMA_BATCH_BYTES_MAX (64U << 20)

struct schemas_log {
    struct schema_table *table; /* never NULL; the first replay after a restart replaces it */
    struct uuid topic_id;
    int64_t *offsets; /* the next to read in each partition; -1 after a restart, until it is set to the log's start */
    int64_t records_end; /* the offset after the last record that was replayed */
    bool full;        /* a schema did not fit into `table` */
    bool changed;     /* set by a restart and by each record; the owner may clear it */
    /* Private. */
    bool stale;         /* `table` is from before a restart */
    int32_t last_epoch; /* of the last batch that was read; -1: none */
    uint64_t restarts;
    size_t partition_count;
    enum schema_table_contents contents;
    size_t bytes_max;
};

/* With one partition. The arguments are those of schema_table_create. */
void schemas_log_init(struct schemas_log *log, enum schema_table_contents contents, size_t bytes_max);
void schemas_log_deinit(struct schemas_log *log);
/* Forgets what was read, but leaves the slow freeing of the table to the next replay. */
void schemas_log_restart(struct schemas_log *log, struct uuid topic_id);

/* Initializes the next fetch. With a leader epoch other than -1, which is for a reader of one partition, the response
 * also tells whether the log has diverged. */
void schemas_log_prepare(const struct schemas_log *log, int32_t partition, int32_t leader_epoch, int32_t wait_ms,
                         struct kafka_fetch *fetch);
/* Replays a finished or zeroed fetch, which may take long. STATUS_CORRUPT or STATUS_TOO_LARGE for the next batch. */
MUST_USE enum status schemas_log_replay(struct schemas_log *log, const struct kafka_fetch *fetch);

/* Reads the first `count` partitions up to the last stable offsets in `bounds`. It restarts if the topic is a new one
 * or unread records were deleted. Others may use the log during the runner's `call`. Returns Kafka's error code, and
 * does not retry; OFFSET_NOT_AVAILABLE if a leader has returned no records. */
int16_t schemas_log_catch_up(struct schemas_log *log, const struct kafka_runner *runner, struct uuid topic_id,
                             const struct partition_offsets *bounds, size_t count);

#endif

/* Reads partitions as a consumer does, without a fetch session.
 *
 *     kafka_fetch_init -> the owner runs `call` -> kafka_fetch_finish -> consumer_read -> kafka_fetch_deinit */
#ifndef KAFKA_FETCH_H
#define KAFKA_FETCH_H

#include "common/client/runner.h"
#include "wire/fetch.h"

/* Of common/batch/consumer.h, which a file that uses the group coordinator's types cannot include. */
struct aborted_transaction;

struct kafka_position {
    struct string topic;
    struct uuid topic_id; /* zero: the topic is found by its name */
    int32_t partition;
    int64_t offset;
    bool has_epochs;      /* the leader checks the next two, unless they are -1 */
    int32_t leader_epoch; /* its own */
    int32_t last_epoch;   /* of the last batch that was read */
};

struct kafka_fetch_options {
    int32_t bytes;       /* of each partition; a first batch comes whole even if it is larger */
    int32_t total_bytes; /* 0: as `bytes` */
    int32_t min_bytes;
    int32_t wait_ms; /* for `min_bytes` */
    bool read_committed;
    bool purged_end; /* asks a Millrace leader how far compaction has removed tombstones */
    enum kafka_retry retry;
};

/* A call that fetches from at least one position, routed to the leader of the first. Those of a topic are adjacent.
 * The request lives in `arena`, and borrows the topics' names. */
struct kafka_call kafka_fetch_call(struct arena *arena, const struct kafka_position *positions, size_t count,
                                   struct kafka_fetch_options options);
/* The aborted transactions in a response, for consumer_read. Never NULL; the caller frees them. */
struct aborted_transaction *kafka_fetch_aborted(const struct fetch_response_responses_partitions *row, size_t *count);

/* One fetch from one partition. */
struct kafka_fetch {
    struct kafka_call call; /* the owner may change its route */
    bool read_committed;
    /* The results, valid until kafka_fetch_deinit. */
    const struct fetch_response_responses_partitions *row; /* NULL only with an error that is not the partition's */
    struct bytes records;
    struct aborted_transaction *aborted; /* NULL unless `read_committed` */
    size_t aborted_count;
    /* Private. */
    struct arena arena;
};

void kafka_fetch_init(struct kafka_fetch *fetch, struct kafka_position from, struct kafka_fetch_options options);
/* Call once, when `call` is done. Returns Kafka's error code; THROTTLING_QUOTA_EXCEEDED if the fetch quota has emptied
 * the response. */
int16_t kafka_fetch_finish(struct kafka_fetch *fetch);
/* Both of these, and the call between them. */
int16_t kafka_fetch_run(struct kafka_fetch *fetch, const struct kafka_runner *runner, struct kafka_position from,
                        struct kafka_fetch_options options);
/* Cancels a running call. Allowed on a zeroed fetch, and repeatedly. */
void kafka_fetch_deinit(struct kafka_fetch *fetch);

#endif

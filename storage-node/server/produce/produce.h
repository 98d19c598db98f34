/* The state of one Produce request, shared by its main path (produce.c) and its failover cases (handover.c). All of it
 * lives in the request's arena. */
#ifndef SERVER_PRODUCE_H
#define SERVER_PRODUCE_H

#include "storage-node/server/produce/conversion.h"
#include "storage-node/server/shard/scatter.h"
#include "wire/produce.h"

/* The client id with which Kafka's own tools write to internal topics. Other clients may not write there. */
#define ADMIN_CLIENT "__admin_client"

/* One batch for one partition. */
struct produce_item {
    struct scatter_link link;
    struct partition_wait wait;
    struct verification visitor; /* of a transaction that the partition may not know yet */
    struct produce_part *part;
    struct uuid topic_id;
    struct space batch;
    const struct produce_request_topic_data_partition_data_condition *condition; /* NULL: there is none */
    struct produce_response_responses_partition_responses *answer;
    struct partition *partition;    /* while `waiting` or `parked` */
    struct conversion *conversion;  /* NULL: the producer's bytes are stored */
    struct invalid_records invalid; /* until the response is made */
    bool waiting;
    bool crc_checked; /* the checksum is known to match */
    bool admitted;    /* the partition takes part in its transaction; checked again at the append */
    bool later;       /* starts in a later loop iteration than the previous item, to limit the work */
    /* Only handover.c writes these. */
    bool parked; /* `load` waits for the partition */
    bool moved;  /* another node became the partition's leader a moment ago */
    struct partition_wait load;
    struct env_timer gap;  /* retries the append while the producer's previous batch is missing */
    uint64_t gap_since_ns; /* 0: there was no gap */
};

/* One shard's items, in the request's order: batches of one partition must not overtake each other. */
struct produce_part {
    struct scatter_part base;
    struct produce *produce;
    struct shard *shard;
    uint32_t count;
    uint32_t turn_count;          /* items that start in the same loop iteration as the last one added */
    size_t turn_size;             /* the bytes of the batches in `turn_count` */
    size_t invalid_count;         /* records in the lists of its items */
    struct env_step expiry;        /* after the request's timeout: fails the waiting items incrementally */
    struct produce_item *lapsing; /* the next item that `expiry` examines; NULL: none is left */
    bool awaits_commit;           /* one of its items does, even if acks is 1 */
    /* Only handover.c writes these. */
    struct env_timer park_timer;
    bool park_expired;
};

struct produce {
    struct scatter scatter;
    int16_t acks;
    int32_t timeout_ms;
    size_t checked_size; /* of batches whose checksum was computed for other shards */
    bool later;          /* not all items start at once */
    /* Only batch_order.c changes these. */
    bool follows_unrouted; /* a recent request of the same producer had such a batch */
    int64_t unrouted_id;   /* the producer of a batch that the home shard has refused; PRODUCER_ID_NONE: none */
};

/* Validates the batch, then appends it or waits for what has to come first. An error is left in item->answer. */
void produce_item_start(struct produce_item *item);
void produce_item_append(struct produce_item *item, struct partition *partition);
/* Ends an item that was not appended. */
void produce_item_refuse(struct produce_item *item, int16_t error);
/* Ends a wait that came before the item's append and was counted in its part's `pending`. If the batch now waits for
 * replication, the request's timeout is started, unless it is running. */
void produce_item_resumed(struct produce_item *item);

#endif

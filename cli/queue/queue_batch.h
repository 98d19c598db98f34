/* Loads many queues with a few requests for each node. It neither retries nor prints: what it could not load is left
 * to the functions of queue.h. */
#ifndef CLI_QUEUE_BATCH_H
#define CLI_QUEUE_BATCH_H

#include "cli/queue/queue.h"
#include "wire/metadata.h"

#define QUEUE_BATCH_MAX 200

struct queue_batch {
    struct queue queues[QUEUE_BATCH_MAX]; /* see queue_batch_has */
    size_t count;
    const struct metadata_response *topics; /* of the queues and their dead letters; NULL: not known */
    /* The remaining members are private. */
    struct partition_offsets *offsets;
    size_t offset_count;
    struct reply descriptions[QUEUE_BATCH_MAX];
    struct reply configs;
    struct reply metadata;
};

/* Borrows the names. queue_batch_destroy must follow, which also takes NULL. */
struct queue_batch *queue_batch_load(struct session *session, const struct string *names, size_t count);
void queue_batch_destroy(struct queue_batch *batch);
/* Whether that element of `queues` is as after queue_load. It borrows from the batch, which releases it. */
bool queue_batch_has(const struct queue_batch *batch, size_t index);
/* Like dead_letters_load, without `routes`. False: an offset is not known. The result borrows from the batch. */
bool queue_batch_dead_letters(const struct queue_batch *batch, const struct queue *queue, struct string topic,
                              struct dead_letters *letters);

#endif

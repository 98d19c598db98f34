/* Before a partition takes the first records of a producer's transaction, its leader makes sure that the coordinator
 * knows of it (KIP-890): else nobody would ever end that transaction there. Producers of version 2 leave it to the
 * leader to have the partition join; of version 1 it only asks whether it has. Of one loop.
 *
 * What comes while the coordinator is asked waits behind the first, so that batches keep their order.
 *
 * A verification holds until the producer's next marker. Records may wait after it (for a worker, for a missing batch,
 * for an earlier part of their request), so every append is preceded by transaction_verifier_check:
 *
 *     is_open ------------------> admit ... check, append ... check, append
 *        '--> enter ... passed ----^ */
#ifndef SERVER_TRANSACTION_VERIFIER_H
#define SERVER_TRANSACTION_VERIFIER_H

#include "common/base/map.h"
#include "common/env/env.h"
#include "common/metadata/image.h"
#include "storage-node/replica/partition.h"

struct peer_settings;
struct peer_queue;

struct transaction_verifier {
    struct env *env;
    struct image *const *image; /* of the loop, as it is now */
    struct peer_queue *errands;
    struct map questions; /* of struct gate_question */
    struct list again;    /* of them: to be asked once more */
    struct env_timer timer;
    bool stopping;
};

/* Whose records want to pass. Embedded in its owner, who fills the first part. */
struct verification {
    struct string transactional_id; /* borrowed until `passed` */
    int64_t producer_id;
    int16_t producer_epoch;
    bool joins; /* the partition is to join; else it has to have joined */
    /* Called once, later, in the order of coming. With an error nothing may be written: INVALID_PRODUCER_EPOCH,
     * INVALID_PRODUCER_ID_MAPPING, TRANSACTION_ABORTABLE; NOT_ENOUGH_REPLICAS for what passes, since clients repeat
     * that. */
    void (*passed)(struct verification *visitor, int16_t error);

    struct list link;    /* private, as the rest; zero at first */
    int64_t last_marker; /* partition_log_last_marker when the verification began */
    bool entered;
};

void transaction_verifier_init(struct transaction_verifier *verifier, struct env *env, int32_t node_id,
                               const struct peer_settings *way, struct image *const *image);
/* The loop's image has changed. */
void transaction_verifier_set_image(struct transaction_verifier *verifier);
/* Everybody passes with an error; connections are closed ... */
void transaction_verifier_stop(struct transaction_verifier *verifier);
/* ... until nothing is left. */
bool transaction_verifier_idle(const struct transaction_verifier *verifier);
void transaction_verifier_deinit(struct transaction_verifier *verifier);

/* Whether the producer's records may be appended to this partition now. */
bool transaction_verifier_is_open(const struct transaction_verifier *verifier, const struct partition *partition,
                                  int64_t producer_id, int16_t producer_epoch);
void transaction_verifier_enter(struct transaction_verifier *verifier, const struct partition *partition,
                                struct verification *visitor);
/* Must be called in the turn in which the gate was found open, or the visitor has passed without an error. */
void transaction_verifier_admit(const struct partition *partition, struct verification *visitor);
/* Whether the records of an admitted visitor may be appended in this turn: 0; INVALID_PRODUCER_EPOCH or
 * INVALID_TXN_STATE if their transaction has ended in the partition; NOT_ENOUGH_REPLICAS if it may have, so that the
 * client retries and is verified again. */
int16_t transaction_verifier_check(const struct partition *partition, const struct verification *visitor);

#endif

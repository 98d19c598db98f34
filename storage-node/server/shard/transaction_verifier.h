/* Transaction verification (KIP-890). Before a partition accepts the first records of a transaction, its leader makes
 * sure that the coordinator has the partition in that transaction. Otherwise no marker would ever be written there, and
 * the hanging transaction would hold back the last stable offset. With transaction version 2 the leader has the
 * coordinator add the partition; with version 1 it only verifies that the producer has done so. Each loop has one
 * verifier.
 *
 * While the coordinator is being asked, the producer's further batches for the partition queue behind the first, so
 * that they keep their order.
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
    struct image *const *image; /* points to the loop's current image */
    struct peer_queue *queue;
    struct map inquiries; /* of struct inquiry */
    struct list retries;  /* the inquiries that wait for a retry */
    struct env_timer timer;
    bool stopping;
};

/* One write that needs verification. Embedded in its owner, which sets the fields up to `passed`. */
struct verification {
    struct string transactional_id; /* borrowed until `passed` */
    int64_t producer_id;
    int16_t producer_epoch;
    bool joins; /* add the partition (version 2) instead of only verifying it */
    /* Called once, never inside transaction_verifier_enter, in order of arrival. After an error nothing may be written:
     * INVALID_PRODUCER_EPOCH, INVALID_PRODUCER_ID_MAPPING, INVALID_TXN_STATE, TRANSACTION_ABORTABLE, or
     * NOT_ENOUGH_REPLICAS for any transient failure, because clients retry that. */
    void (*passed)(struct verification *write, int16_t error);

    struct list link;    /* private from here on; initially zero */
    int64_t last_marker; /* partition_log_last_marker when the verification began */
    bool entered;
};

void transaction_verifier_init(struct transaction_verifier *verifier, struct env *env, int32_t node_id,
                               const struct peer_settings *network, struct image *const *image);
/* Call when the loop's image has changed. */
void transaction_verifier_set_image(struct transaction_verifier *verifier);
/* Fails all pending verifications and starts closing the connections. */
void transaction_verifier_stop(struct transaction_verifier *verifier);
/* After transaction_verifier_stop: whether the connections are closed, so that the verifier may be deinitialized. */
bool transaction_verifier_idle(const struct transaction_verifier *verifier);
void transaction_verifier_deinit(struct transaction_verifier *verifier);

/* Whether the producer's transaction is already open in the partition and none of its batches awaits verification. If
 * not, the write must go through transaction_verifier_enter. */
bool transaction_verifier_is_open(const struct transaction_verifier *verifier, const struct partition *partition,
                                  int64_t producer_id, int16_t producer_epoch);
void transaction_verifier_enter(struct transaction_verifier *verifier, const struct partition *partition,
                                struct verification *write);
/* Must be called in the loop iteration in which transaction_verifier_is_open returned true, or `passed` was called
 * without an error. */
void transaction_verifier_admit(const struct partition *partition, struct verification *write);
/* Whether admitted records may be appended in this loop iteration. Returns 0; INVALID_PRODUCER_EPOCH or
 * INVALID_TXN_STATE if their transaction has ended in the partition; NOT_ENOUGH_REPLICAS if it may have, so that the
 * client retries and is verified again. */
int16_t transaction_verifier_check(const struct partition *partition, const struct verification *write);

#endif

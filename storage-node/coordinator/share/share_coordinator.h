/* The share coordinator: stores the state of the share-partitions that hash to one partition of __share_group_state. It
 * is a state machine of ../runtime/coordinator.h; share_table.h has its rules.
 *
 * The topic is not compacted. The coordinator deletes the log up to the oldest snapshot that is still needed, and
 * rewrites that snapshot when it has fallen far behind, so the log that a successor loads stays short. It also deletes
 * the state of deleted topics. */
#ifndef COORDINATOR_SHARE_COORDINATOR_H
#define COORDINATOR_SHARE_COORDINATOR_H

#include "common/config/config.h"
#include "storage-node/coordinator/runtime/coordinator.h"
#include "storage-node/coordinator/share/share_state_messages.h"

struct share_coordinator;
struct share_table;
struct stored_share;

/* The share coordinators of one loop. */
struct share_coordinators {
    struct coordinators set;
    struct image *const *image; /* the loop's current metadata image */
    uint64_t prune_interval_ns;
    int32_t updates_max;
};

/* Borrows all arguments. Stop and deinitialize `set` as coordinator.h describes. */
void share_coordinators_init(struct share_coordinators *service, const struct config *config, struct env *env,
                             struct replica_set *replicas, struct image *const *image);

/* One partition of a request. Embedded in its owner, which sets the first three fields. */
struct share_state_request {
    enum share_state_operation operation;
    /* Receives the error. Its state is then replaced: after a successful read or summary by the stored one, else by
     * SHARE_STATE_NONE. The batches of a read are on the heap, for the owner to free. */
    struct share_state_entry *entry;
    void (*done)(struct share_state_request *request); /* called once, possibly inside share_coordinator_handle */
    /* Private. */
    struct list link;
    struct share_coordinator *coordinator;
    struct stored_share *share;
};

void share_coordinator_handle(struct share_coordinator *coordinator, struct share_state_request *request);
/* The committed states. Borrowed until the end of the current callback. */
const struct share_table *share_coordinator_table(const struct share_coordinator *coordinator);

#endif

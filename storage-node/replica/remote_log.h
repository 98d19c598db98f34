/* The part of a partition's log that is in the store of tiered storage, as the metadata describes it to a replica.
 *
 *     start_offset                          end_offset
 *          [ data objects in the store ........ )
 *                                 [ local segments ................ )
 *                            local start                         log end
 *
 * The local start is above the remote end only if the records between were deleted or lost, or if a follower's image
 * lags. The leader's next upload closes such a gap. */
#ifndef REPLICA_REMOTE_LOG_H
#define REPLICA_REMOTE_LOG_H

#include "common/store/name.h"
#include "common/tier/tier.h"
#include "storage-node/replica/partition_role.h"

struct partition_log;

struct remote_log {
    struct tier_pointer pointer; /* its `manifest` borrows from the next field, so copy with remote_log_copy */
    struct store_name manifest;  /* empty: the store holds nothing */
    int32_t writer_epoch;        /* the leader epoch in which the manifest was written; -1 without one */
    bool enabled;                /* remote.storage.enable; otherwise the leader erases the partition's objects */
    /* The metadata was restored after the pointer had been committed, so the store may have newer manifests. */
    bool stale;
    bool blocks; /* `stale`, and the partition is not served until its leader has looked for them */
};

/* False if the topic has never used the store. */
bool remote_log_find(const struct image *image, const struct topic_image *topic, int32_t partition,
                     struct remote_log *remote);
/* The caller frees the result with memory_free. NULL for NULL. */
struct remote_log *remote_log_copy(const struct remote_log *remote);

/* Whether the topic is tiered and has a manifest. `remote` may be NULL, here and below. */
static inline bool remote_log_exists(const struct remote_log *remote)
{
    return remote != NULL && remote->enabled && remote->manifest.text[0] != '\0';
}

/* The partition's first offset, given the local log's. `recorded` is the log start in the metadata, which the next
 * manifest includes. */
int64_t remote_log_start_offset(const struct remote_log *remote, struct log_start recorded, int64_t local_start);
/* Whether `log` does not continue the uploaded records: it ends before they do, has another leader epoch there, or
 * is empty there and does not know their producers. */
bool remote_log_contradicts(const struct remote_log *remote, const struct partition_log *log);
/* Whether `log` has forgotten producers that the manifest has. */
bool remote_log_has_forgotten_producers(const struct remote_log *remote, const struct partition_log *log);

#endif

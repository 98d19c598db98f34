/* Tiered storage on one shard (docs/decisions/0065-uploading.md). For each tiered partition that the shard leads it
 * uploads records, applies retention, and deletes segments and objects that are no longer needed. The first shard also
 * erases deleted topics. It keeps the manifests that readers use in a bounded cache.
 *
 * shard->tier is NULL on a node without a store. All functions allow that, and are called on the shard's loop. */
#ifndef NODE_TIER_H
#define NODE_TIER_H

#include "common/store/manifest.h"
#include "storage-node/replica/remote_log.h"
#include "storage-node/server/shard/shard.h"

struct tier_backup_report;

/* The hooks of node/components.h. */
void tier_create(struct shard *shard);
void tier_stop(struct shard *shard);
bool tier_idle(const struct shard *shard);
void tier_destroy(struct shard *shard);
void tier_on_image(struct shard *shard);
void tier_on_partition(struct shard *shard, struct partition *partition, bool opened); /* PARTITION_EVENT_OPENED */

/* Leading: has the controllers commit `offset` as the log start of a tiered partition. The proposal is repeated until
 * partition_may_delete_before holds, which wakes WAIT_CHANGES, or the leader epoch ends. The store may be down. */
void tier_propose_start(const struct partition *partition, int64_t offset);
/* Leading a reversed mirror: has the uploaded records from `offset`, its cut, on discarded. The request holds for the
 * present pointer, so repeat it until the pointer ends there. */
void tier_truncate(const struct partition *partition, int64_t offset);
/* Leading: begins now the upload that a request for a backup has made due. */
void tier_upload_now(const struct partition *partition);
/* Sends a copy of the report to the active controller, once. Unless it is an answer, it is dropped if many wait. */
void tier_send_backup_report(const struct shard *shard, const struct tier_backup_report *report);
/* Whether reports have yet to be sent or answered. */
bool tier_is_reporting(const struct shard *shard);

/* --- the store --- */

/* service->store, once the shard has found the cluster's marker in it; otherwise NULL. For reading only. */
struct store *tier_readable_store(const struct shard *shard);
/* The same for writing and deleting: also NULL unless the controllers have recently confirmed to this process that the
 * cluster owns its folder (common/tier/ownership.h). */
struct store *tier_store(const struct shard *shard);
/* Whether records may be uploaded to that store: the controller's claims show that it is not a copy of the cluster's.
 * True if there are no such claims, as for a guest. */
bool tier_may_upload(const struct shard *shard);
/* Why the marker was not found, or why the last look for it failed; it is repeated every minute. NULL: there is no such
 * failure. Borrowed until the caller returns to the loop. */
const char *tier_store_problem(const struct shard *shard);
/* Why that confirmation is lacking for longer than a start explains; static. NULL: it is not. */
const char *tier_ownership_problem(const struct shard *shard);
/* Zero until the node knows its cluster. */
struct uuid tier_cluster_id(const struct shard *shard);

/* --- manifests, for leaders and followers --- */

/* Finds the manifest with this name, normally partition_remote(partition)->manifest, or starts to load it.
 *
 *     OK       *manifest is borrowed until the caller returns to the loop
 *     PENDING  `wait`, unless NULL, is queued: its `done` is called once, with STATUS_OK, when the load has ended, and
 *              the caller then asks again. Only `done` and `link` are used. The link must be initialized, and leaves
 *              the list that it is in; list_remove on it cancels.
 *     other    why the last load failed, which is remembered for a second and logged. UNREACHABLE without a verified
 *              store, CLOSED after the stop. */
MUST_USE enum status tier_manifest(struct shard *shard, const struct store_name *name, struct partition_wait *wait,
                                   const struct manifest **manifest);
/* The same for one of a manifest's sealed pages. */
MUST_USE enum status tier_page(struct shard *shard, const struct object_entry *entry, struct partition_wait *wait,
                               const struct object_list **page);
/* Loads nothing. NULL: not in memory. */
const struct manifest *tier_peek_manifest(const struct shard *shard, const struct store_name *name);

/* --- monitoring --- */

struct tier_progress {
    int64_t pending_bytes; /* local bytes above the remote end; -1: not measured yet */
    /* For how long the oldest record that may be uploaded has waited; 0: there is none; -1: unknown. A record from
     * before the present leader counts from its timestamp. Records of open transactions, and those within
     * remote.copy.lag.*, may not be uploaded yet. */
    int64_t pending_age_ms;
    bool overdue;      /* that is longer than tier_overdue_ms, and the shard is not catching up */
    const char *error; /* why the partition's last work failed; NULL: it did not. Borrowed like tier_store_problem. */
};

/* False unless the partition is tiered and partition_is_elected, and the node has a store. Cheap. */
bool tier_partition_progress(const struct shard *shard, const struct partition *partition,
                             struct tier_progress *progress);

/* Since the process started. */
struct tier_counters {
    uint64_t uploaded_objects; /* data objects, and their bytes of record batches */
    uint64_t uploaded_bytes;
    uint64_t upload_failures; /* of a new manifest, with or without data objects */
    uint64_t deleted_objects;
    uint64_t delete_failures;
    uint64_t log_restarts; /* of leaders whose logs did not continue the uploaded records */
};

struct tier_counters tier_read_counters(const struct shard *shard);

#endif

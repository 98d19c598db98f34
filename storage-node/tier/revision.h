/* One change of a partition's remote log, made on a worker. In this order, a revision deletes the garbage that is due,
 * uploads data objects, applies retention, and stores a new manifest. Nothing of that counts until the leader has
 * committed the resulting pointer. */
#ifndef NODE_TIER_REVISION_H
#define NODE_TIER_REVISION_H

#include "common/base/prng.h"
#include "common/metadata/log_starts.h"
#include "common/tier/newest.h"
#include "storage-node/log/segment/log_slice.h"

/* Each may hold a file descriptor. */
#define REVISION_SLICES_MAX 32

/* The caller zeroes it and sets the input. */
struct revision {
    /* Input. */
    struct store_key key; /* of the new manifest, without `random` */
    struct uuid home;     /* the cluster in whose folder revision_recover searches; a guest has another in `key` */
    struct prng random;
    int64_t now_ms;      /* env_latest_ms, which dates new objects and garbage */
    int64_t earliest_ms; /* env_earliest_ms, by which records expire */
    struct store_name base_name; /* of the committed manifest; empty: there is none */
    struct tier_pointer base;    /* the committed pointer, of which `manifest` is not used */
    struct log_start deleted;    /* for revision_recover: what DeleteRecords has committed */
    bool loaded;                 /* `manifest` is a copy of the committed one; otherwise that is loaded */
    bool erasing;                /* for revision_recover: tiering is off, so the manifest may be gone */
    struct manifest manifest;
    int64_t start_offset; /* the partition's; the records below it are deleted */
    /* Consecutive batches, whose files are borrowed. The first may begin above the remote end. */
    struct log_slice slices[REVISION_SLICES_MAX];
    uint32_t slice_count;
    int64_t appended_ms;   /* partition_log_appended_ms at their end */
    int64_t local_start;   /* if it is above the remote end and there is no slice, an empty object covers the gap */
    struct buffer aborted; /* of struct object_aborted: the transactions that overlap the slices */
    struct buffer epochs;  /* of struct manifest_epoch: those of the slices */
    struct buffer producers; /* for the manifest, if its end advances or it is rebuilt */
    uint64_t object_bytes;
    bool flush; /* the last object may be small */
    /* Retention; -1: no limit. */
    bool retain;
    int32_t kept_below_epoch; /* garbage of earlier leader epochs is left to a later sweep */
    bool former_gone; /* objects of other clusters may be deleted; otherwise they are left to a later sweep */
    int64_t retention_ms;
    int64_t retention_bytes;
    uint64_t pending_bytes;  /* local, above the committed remote end */
    int64_t delete_delay_ms; /* -1: no garbage is deleted */

    /* Output. */
    struct store_name name;      /* of `manifest`: a new one, or `base_name` */
    struct tier_pointer pointer; /* with the base's sequence and restore_offset, and borrowing `name` */
    uint64_t uploaded_bytes;
    uint32_t uploaded_objects;
    uint32_t deleted_objects;
    bool unfinished;           /* more garbage may be due */
    bool upload_failed;        /* this and the next do not fail the revision, which then does the rest */
    bool delete_failed;
    bool log_damaged; /* the upload has met bad bytes or a read error, at or after `damaged_offset` */
    int64_t damaged_offset;
    char problem[STORE_PROBLEM_MAX]; /* of the last such failure */
    struct object_entry first;       /* the oldest object that stays; object_count 0: unknown */

    /* Private. */
    enum revision_phase { REVISION_COLLECT, REVISION_UPLOAD, REVISION_SAVE } phase;
    bool changed;
    int32_t last_epoch; /* at the remote end */
    uint32_t removed; /* how many names of the garbage are deleted */
    uint32_t slice;   /* the next to upload, ... */
    uint64_t offset;  /* ... and its bytes that are uploaded */
    struct buffer page;
};

/* Whether garbage that has waited since `since_ms` may be deleted; the last two are the bounds of agreed_time.h. A
 * clock that was put back delays nothing. */
static inline bool garbage_is_due(int64_t since_ms, int64_t delay_ms, int64_t earliest_ms, int64_t latest_ms)
{
    return since_ms >= 0 && delay_ms >= 0 && (earliest_ms - since_ms >= delay_ms || since_ms - latest_ms > delay_ms);
}

/* Blocks. After a transient failure it may be called again, and continues. */
MUST_USE enum status revision_run(struct revision *revision, struct store *store, struct store_call *call);
/* In the place of revision_run, after a restore of the metadata: continues from the newest manifest in the partition's
 * own folder, or else from its heir's. It uses only the input up to `deleted`. */
MUST_USE enum status revision_recover(struct revision *revision, struct store *store, struct store_call *call);
/* For repair.h: stores `manifest`, whose last batch has `last_epoch`, under a new name. If it is called again after a
 * transient failure, it continues. */
MUST_USE enum status revision_store(struct revision *revision, int32_t last_epoch, struct store *store,
                                    struct store_call *call);
/* Adds those of `aborted` that overlap `entry` to the builder, and marks its open transactions that are among them. */
void revision_add_aborted(struct object_builder *builder, const struct object_aborted *aborted, size_t count,
                          const struct object_entry *entry);
/* Each call gives another name, so that an attempt never overwrites what an earlier one may still store. */
struct store_name revision_name(struct revision *revision, enum store_kind kind, int64_t number);
void revision_deinit(struct revision *revision);

#endif

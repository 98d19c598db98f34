/* Compacts a single record batch by Kafka's rules (KIP-58, KIP-534). The module does no I/O.
 *
 * A record is removed if it has no key, if a later record has its key, or if its transaction was aborted. A tombstone
 * (a null value) is retained for delete.retention.ms after the first compaction that sees it, so that lagging consumers
 * still read it; the batch stores that deadline as its delete horizon. A transaction marker whose records are all gone
 * is treated like a tombstone. After the horizon both are purged, provided that every replica has them and an earlier
 * compaction has passed them. Offsets, sequence numbers and the batch's offset range are preserved. Unreadable batches
 * and transactions with an unknown outcome are left unchanged, and do not supersede other records. A no-op marker
 * (control_record.h) means nothing to any reader, and is removed at once.
 *
 * The last record that consumers can read is retained whatever it is, unless it was aborted. librdkafka's position
 * moves only over records and markers, so it would never reach the end offset of a log that ends without one. */
#ifndef LOG_COMPACT_BATCH_H
#define LOG_COMPACT_BATCH_H

#include "common/batch/batch_builder.h"
#include "storage-node/log/compaction/key_map.h"
#include "storage-node/log/compaction/transaction_outcomes.h"

/* The batches that a producer may still retry are retained, if necessary without records. A new replica, or a log that
 * is opened without a snapshot, needs them to detect duplicates and to know the next sequence number. */
struct producer_window {
    int64_t producer_id;
    int64_t last_offset; /* of the oldest such batch */
};

struct compact_rules {
    struct key_map *keys;
    struct transaction_outcomes *outcomes;
    const struct producer_window *producers; /* ascending by id */
    size_t producer_count;
    int64_t kept_end; /* see struct compaction_slot */
    int64_t keys_end; /* `keys` covers the offsets from compacted_end to here; later records are never removed */
    /* An earlier compaction has durably removed the records that those below this offset supersede. The key map starts
     * here, and only tombstones below it are purged. A tombstone can arrive from the leader with an expired horizon. If
     * it were removed in the same pass as the older value, a power failure could preserve the new file without the
     * tombstone and the old file with the value. */
    int64_t compacted_end;
    int64_t replicated_end; /* every replica has the records below this offset */
    int64_t last_offset;    /* the offset before the last stable offset */
    int64_t now_ms;   /* a horizon has passed if it is not after this time */
    int64_t doubt_ms; /* the true time may be so much later, which new horizons allow for */
    int64_t delete_retention_ms;
};

/* For qsort. */
int producer_window_compare(const void *left, const void *right);

/* Working memory, reused from batch to batch. */
struct batch_compactor {
    struct batch_builder builder;
    struct compression_context *context;
    struct buffer records;  /* decompressed */
    struct buffer verdicts; /* one byte per record: whether it is retained */
    struct record_header *headers;
    size_t header_capacity;
    /* Accumulated over all batches so far; see struct compaction_state. */
    int64_t purged_end;
    int64_t purge_due_ms;
    int64_t held_end;
};

void batch_compactor_init(struct batch_compactor *compactor);
void batch_compactor_deinit(struct batch_compactor *compactor);

/* Adds the batch's keys from rules->compacted_end on to the map. Returns the offset after the batch or, if the map
 * became full, that of the first record left out. `batch` is whole and `header` is its header. */
int64_t compact_batch_learn(struct batch_compactor *compactor, struct bytes batch, const struct batch_header *header,
                            const struct compact_rules *rules);
/* Returns what remains of the batch: `batch` itself, a rewritten batch that is valid until the next call, or nothing
 * (size 0). With `keep_range` the result is at least an empty batch with the original offset range. Pass the batches in
 * order from the start of the log: whether a marker is retained depends on the records before it. */
struct bytes compact_batch(struct batch_compactor *compactor, struct bytes batch, const struct batch_header *header,
                           const struct compact_rules *rules, bool keep_range);
/* Returns the batch without its records from `end` on, which must not be above its last offset. The result ends exactly
 * at `end`, and is valid until the next call. Size 0: the batch cannot be read. */
struct bytes compact_batch_cut(struct batch_compactor *compactor, struct bytes batch, const struct batch_header *header,
                               int64_t end);

#endif

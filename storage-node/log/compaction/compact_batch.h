/* What compaction leaves of one batch: Kafka's rules (KIP-58, KIP-534), without a file in them.
 *
 * A record goes if a later one has its key, or if it has no key. A delete marker (null value) stays for
 * delete.retention.ms after the first compaction that met it, which the batch notes as its delete horizon, so that
 * readers who are behind learn of it; so does a transaction's marker without records. After the horizon both are
 * purged, provided that every replica has them and an earlier compaction has passed them. Offsets, sequences and the
 * batch's range stay. Records of aborted transactions go. What cannot be read, and transactions of which it is not
 * known how they ended, are left as they are, and drop nothing of others. */
#ifndef LOG_COMPACT_BATCH_H
#define LOG_COMPACT_BATCH_H

#include "common/batch/batch_builder.h"
#include "storage-node/log/compaction/key_map.h"
#include "storage-node/log/compaction/transaction_outcomes.h"

/* The batches of a producer that may be sent again stay, if need be without records: a log that is opened without a
 * snapshot, and a new replica, know from them what is a duplicate and which sequence comes next. */
struct producer_window {
    int64_t producer_id;
    int64_t last_offset; /* of the oldest of them */
};

struct compact_rules {
    struct key_map *keys;
    struct transaction_outcomes *outcomes;
    const struct producer_window *producers; /* ascending by id */
    size_t producer_count;
    int64_t keys_end; /* the map knows all keys of what lies between its base and here; behind it nothing goes */
    /* An earlier compaction has durably removed what the records below this offset replace; the map's base. A tombstone
     * can arrive from the leader with an expired horizon. If it went in the same pass as the older value, a power cut
     * could keep the new file without the tombstone and the old file with the value. */
    int64_t compacted_end;
    int64_t replicated_end; /* every replica has the records below */
    int64_t now_ms;
    int64_t delete_retention_ms;
};

/* For qsort. */
int producer_window_compare(const void *left, const void *right);

/* Working memory, kept from batch to batch. */
struct batch_compactor {
    struct batch_builder builder;
    struct compression_context *context;
    struct buffer records;  /* decompressed */
    struct buffer verdicts; /* a byte for each record: whether it stays */
    struct record_header *headers;
    size_t header_capacity;
    /* Over all batches so far, as in struct compaction_state. */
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
/* What is left of the batch: itself, or one that belongs to the compactor until the next call, or nothing (size 0).
 * With `keep_range` it is at least an empty one that has the batch's offsets. Batches come from the log's beginning on:
 * a marker's fate depends on what was in front of it. */
struct bytes compact_batch(struct batch_compactor *compactor, struct bytes batch, const struct batch_header *header,
                           const struct compact_rules *rules, bool keep_range);

#endif

/* The aborted transactions of a segment, Kafka's .txnindex: those whose abort marker lies in it, in the order of
 * markers. The file exists only if there are any. Big-endian entries of 34 bytes:
 *
 *     0  version             i16  0
 *     2  producer id         i64
 *    10  first offset        i64  of the transaction
 *    18  last offset         i64  its marker
 *    26  last stable offset  i64  when the marker was written
 *
 * Kafka's format has no checksum. Every read is checked against checksums in memory, and a load against the .txncheck
 * beside the file: the number of entries (u32; all ones: rebuild the index) and their CRC-32C (u32). */
#ifndef LOG_TXN_INDEX_H
#define LOG_TXN_INDEX_H

#include "common/base/attributes.h"
#include "common/base/status.h"
#include "storage-node/log/segment/segment_name.h"

#define TXN_INDEX_ENTRY_SIZE 34

enum txn_index_state {
    TXN_INDEX_INTACT,
    TXN_INDEX_DAMAGED, /* it cannot be read until it is rebuilt from the markers */
    TXN_INDEX_PARTIAL, /* it was rebuilt from a damaged segment, and lacks the markers in the damaged ranges */
};

/* What the file should contain. With only `base_offset` set, it is empty. */
struct txn_index {
    int64_t base_offset; /* of the segment */
    uint32_t *checksums; /* owned: the CRC-32C of the file up to the end of each block of entries */
    uint32_t count;      /* of entries */
    uint8_t state;       /* enum txn_index_state */
    bool has_check;      /* the .txncheck may exist */
    bool check_written;  /* by this process, so a clean stop must sync it even if the segment is durable */
};

struct txn_index_entry {
    int64_t producer_id;
    int64_t first_offset;
    int64_t last_offset;
    int64_t last_stable_offset;
};

/* Frees the memory and leaves the index empty, without touching its files. */
void txn_index_clear(struct txn_index *index);
/* For a worker; free it with txn_index_clear. Later appends to the file do not invalidate it. */
struct txn_index txn_index_copy(const struct txn_index *index);
/* Reads both files, either of which may be missing. Damage is no failure: it sets `state`. */
MUST_USE enum status txn_index_load(const struct log_files *files, struct txn_index *index);
/* Updates or removes the .txncheck after a change, and creates it only if `create`. Not synced, and a failure is
 * ignored: an outdated file only makes the next open rebuild the index. */
void txn_index_save(const struct log_files *files, struct txn_index *index, bool create);

/* Adds entries after the last, creating the file if there is none. Not synced. */
MUST_USE enum status txn_index_append(const struct log_files *files, struct txn_index *index,
                                      const struct txn_index_entry *entries, size_t count);
/* Makes `index` that of just these entries, and writes them durably to a file whose name ends with `ending`.
 * txn_index_swap puts that in the place of the segment's file, or removes the latter if there are no entries. */
MUST_USE enum status txn_index_write_beside(const struct log_files *files, struct txn_index *index, const char *ending,
                                            const struct txn_index_entry *entries, size_t count);
MUST_USE enum status txn_index_swap(const struct log_files *files, const struct txn_index *index, const char *ending);
/* Calls `each` with the entries whose markers are at or after `from`, in order, until it returns false. COLD and
 * `file_id` as in cold_read.h. CORRUPT: the file is damaged, missing or unreadable. */
MUST_USE enum status txn_index_walk(const struct log_files *files, const struct txn_index *index, uint64_t file_id,
                                    int64_t from, bool (*each)(void *context, const struct txn_index_entry *entry),
                                    void *context);
/* All entries; fails as a walk does. The caller frees *entries with memory_free, also after a failure. */
MUST_USE enum status txn_index_read(const struct log_files *files, const struct txn_index *index,
                                    struct txn_index_entry **entries, size_t *count);
/* Drops the entries with markers at or after `offset`. Damage is no failure: it sets `state`. */
MUST_USE enum status txn_index_truncate(const struct log_files *files, struct txn_index *index, int64_t offset);

#endif

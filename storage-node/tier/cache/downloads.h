/* The parts of objects that a shard has downloaded, or is to download. Objects never change, so nothing here is ever
 * stale, and a download outlives the request that caused it, and its partition.
 *
 *     queued -> loading -> ready <-> spent -> evicted
 *                      \-> failed, for two seconds
 *
 * Chunks and footers have a pool each, with its own limit. Until it is spent, a download belongs to a reader
 * (holders.h). A reader gets another chunk only while it holds less than is free, so its partitions take turns and
 * never evict each other's chunks. A ready download is evicted only for a reader that could not go on otherwise. */
#ifndef TIER_CACHE_DOWNLOADS_H
#define TIER_CACHE_DOWNLOADS_H

#include "common/base/loop_budget.h"
#include "common/store/object.h"
#include "storage-node/tier/cache/cache.h"
#include "storage-node/tier/cache/chunk.h"
#include "storage-node/tier/cache/holders.h"

/* All pointers are borrowed for the call. */
struct download_request {
    const struct partition *partition;
    const struct object_entry *entry;
    const struct object_chunk *chunk; /* NULL: the object's footer */
    struct partition_wait *wait;      /* as `download` in struct partition_read */
    struct read_owner owner;
    bool search; /* by time, which may need two chunks at once */
    bool ahead; /* no reader needs it yet: it is dropped unless it can start at once and leaves room for others */
};

/* Has the one that was requested. */
struct download_result {
    struct object_footer footer;
    struct cached_chunk chunk;
};

struct download_pool {
    struct list queued; /* all lists are of struct download */
    struct list ahead;
    struct list loading;
    struct list ready; /* the least recently used first */
    struct list spent; /* likewise */
    struct holders holders;
    uint64_t bytes;    /* of loading, ready and spent ones */
    uint32_t count;
    uint64_t memory_bytes; /* of those that were started for memory */
    uint32_t memory_count;
    uint32_t loads;
    uint32_t slots; /* a bit for each number that a loading one has */
    uint64_t bytes_max;
    uint32_t count_max;
    uint64_t hold_ns; /* a ready one is not evicted for so long after its download */
};

struct downloads {
    struct shard *shard;
    struct tier_cache_counts counts; /* without `bytes` */
    struct download_pool chunks;

    /* Private. */
    struct download_pool footers;
    uint64_t shard_bytes; /* the shard's even share of remote.cache.bytes */
    struct loop_loan loan; /* raises or lowers the limit of the chunks */
    bool cramped;         /* the last chunk that was meant for the disk had to stay in memory */
    struct map all;
    struct list failed;
    struct env_hook hook;
    struct env_timer timer;
    uint64_t polled_ns; /* when the waiters of queued downloads were last woken */
    uint64_t turn_ns;   /* from when the node's rate limit owes this shard a chunk; 0: it does not */
    uint32_t releases; /* jobs that close files */
    bool stopping;
};

void downloads_init(struct downloads *downloads, struct shard *shard);
void downloads_stop(struct downloads *downloads);
bool downloads_idle(const struct downloads *downloads);
void downloads_deinit(struct downloads *downloads);

/* OK: `*result` is borrowed until the caller's read returns. PENDING: it is queued or loading. IO: its download
 * has just failed. CLOSED: after downloads_stop. */
MUST_USE enum status downloads_get(struct downloads *downloads, const struct download_request *request,
                                   const struct download_result **result);
/* As partition_note_position. */
void downloads_note_position(struct downloads *downloads, const struct partition *partition, struct read_owner owner,
                             int64_t offset);
/* Whether a read at `offset` continues after a chunk in the cache. Spends the footer of an object that ends there. */
bool downloads_continue_at(struct downloads *downloads, const struct partition *partition, int64_t offset);
/* `owner` has finished with a result of downloads_get. */
void downloads_spend(struct downloads *downloads, const struct download_result *result, struct read_owner owner);
/* The file of a chunk that downloads_get has returned is damaged or unreadable. A later read downloads it again. */
void downloads_discard(struct downloads *downloads, const struct download_result *result, enum status status);

#endif

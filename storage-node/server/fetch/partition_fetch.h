/* What a Fetch or ShareFetch adds to partition_read: the checks of the fetch position, the reader's bounds, and the
 * offsets of the response. Nothing is copied and nothing waits here. The callers wait: fetch_part.c for one request,
 * fetch_subscription.c across the requests of a session. */
#ifndef SERVER_PARTITION_FETCH_H
#define SERVER_PARTITION_FETCH_H

#include "storage-node/replica/partition_read.h"
#include "storage-node/server/shard/shard.h"

/* The wire type of one aborted transaction. */
#define fetch_aborted fetch_response_responses_partitions_aborted_transactions

/* What a Fetch request says about one partition. */
struct fetch_position {
    struct uuid topic_id;
    int32_t partition;
    int32_t leader_epoch;       /* the reader's current leader epoch; -1: not given */
    int32_t last_fetched_epoch; /* the epoch of the reader's last batch; -1: none */
    int32_t bytes_max;
    int32_t producers_bytes_max; /* if positive, a follower asks for the producers below `offset`, not for records */
    uint32_t reconnect_ms; /* how long a follower may need to replace its connection; 0: unknown */
    int64_t offset;       /* the fetch offset */
    int64_t durable_end;  /* a follower has made everything below it durable; at most `offset` */
    int64_t log_start;    /* the follower's log start offset */
    int64_t matched_end;  /* replaces `durable_end` if the follower's log diverges (fetcher/takeover.h); -1: none */
    int64_t repair_offset; /* with `repairs`: from where the leader is to verify its log */
    bool repairs;         /* a damaged follower asks for a verdict, not for records */
    bool bad_batch;       /* a follower has received a damaged batch for `offset` */
    bool cannot_write;    /* a follower has failed to store the records at `offset` */
    bool forget;          /* remove the partition from the subscription */
    bool durable_only;    /* only `durable_end` is new, and no result is requested */
    /* For a consumer's subscription, which reports a high watermark above `known_watermark`, or a log start offset
     * above `log_start`, even without records. */
    bool has_records;          /* the records that were readable at those offsets need not be reported again */
    bool allow_follower;       /* as in struct partition_fetch */
    bool every_batch;          /* as in struct partition_fetch */
    int32_t preferred_replica; /* as in struct partition_fetch */
    int64_t known_watermark;
};

struct fetch_request_topics_partitions;

struct fetch_position fetch_position_of(struct uuid topic_id, const struct fetch_request_topics_partitions *wanted);

/* The request's principal and connection. */
struct read_owner read_owner_of(const struct rpc_request *request);

enum read_isolation {
    READ_UNCOMMITTED, /* up to the high watermark */
    READ_COMMITTED,   /* up to the last stable offset, with the list of aborted transactions */
    READ_REPLICA      /* up to the end of the written log; the slice is lent (partition_log_lend) */
};

/* The arguments of a read. All pointers are borrowed. */
struct partition_fetch {
    const struct shard *shard;
    const struct partition *partition; /* NULL: this loop has no such replica */
    const struct fetch_position *position;
    struct cold_reads *cold;         /* as for partition_read */
    struct partition_wait *download; /* as in struct partition_read */
    struct read_owner owner;
    enum read_isolation isolation;
    int32_t preferred_replica; /* KIP-392: redirect the consumer there if that replica has its offset; -1: none */
    size_t bytes_max;          /* the first batch is returned even if it is larger */
    int64_t offset_stop;       /* if positive, the slice ends with the batch that holds the offset before it */
    bool allow_follower;       /* KIP-392: this replica need not be the leader */
    bool epoch_first;          /* on a replica that does not lead, an epoch error precedes NOT_LEADER_OR_FOLLOWER */
    bool every_batch;          /* for a mirror: empty batches carry the sequence numbers of producers */
    bool last_attempt;         /* the request will not wait for READ_COLD to pass */
    bool offsets_only;         /* do not look for records */
};

/* One partition of a Fetch response. Offsets, epochs and ids are -1 where unknown, unless noted. */
struct read_result {
    struct log_slice slice;
    struct fetch_aborted *aborted; /* the transactions that overlap `slice`, by first offset */
    struct space producers;        /* owned; for a follower that asks for them (earlier_producers.h); else empty */
    int64_t high_watermark;        /* hidden from consumers while a previous leader may have shown a higher one */
    int64_t last_stable_offset;    /* -1 if high_watermark is -1 */
    int64_t log_start_offset;
    int64_t replicated_end; /* for followers (replica_purge.h); else 0 */
    int64_t compacted_end;  /* likewise */
    int32_t recopy_epoch;   /* likewise */
    int64_t appended_ms;    /* for followers and mirrors: partition_log_appended_ms at the end of `slice` */
    int64_t purged_end;     /* sent to followers, and to mirrors that ask for it */
    int64_t diverging_end; /* KIP-320: with diverging_epoch, where the reader must truncate */
    int64_t required_end;  /* with diverging_epoch, for followers: what a replica needs to join the ISR */
    int32_t diverging_epoch;
    bool joining;              /* for followers: followers_is_joining */
    bool tiered;               /* for followers; else false */
    int32_t first_batch_epoch; /* for followers: the slice's first epoch, if known to exceed the leader epoch; else 0 */
    int32_t preferred_replica;
    int8_t source_verdict; /* enum source_verdict: for a damaged follower, or if damage may explain diverging_epoch */
    int32_t aborted_count;
    int32_t aborted_capacity;
    int16_t error;
    bool unconfirmed; /* with required_end: the leader may have lost its tail, and yields to a longer log */
    bool syncing;  /* the reader is at its end, and partition_awaits_own_sync */
    bool has_more; /* readable records follow a slice that is not empty */
};

enum read_status {
    READ_OK,       /* the slice is empty if there are no records yet */
    READ_REJECTED, /* the result has an error, a diverging epoch or a preferred replica */
    READ_NOT_YET,  /* the log is not online, or a follower knows a newer leader epoch; `error` is set for a timeout */
    READ_COLD,     /* the data is not in memory: repeat the read after partition_read_wait */
    READ_PENDING   /* it is being downloaded, which may take long; the result has only the offsets */
};

/* A result with this error code and nothing else. */
struct read_result read_result_of(int16_t error);
/* Releases the slice, the aborted transactions and the producers, and leaves the rest. */
void read_result_release(struct read_result *result);

/* The whole read. Overwrites `*result`, which the caller releases. */
enum read_status partition_fetch(const struct partition_fetch *read, struct read_result *result);

/* The steps of a read, for a caller that acts between them. This one checks state, leadership and leader epoch. */
enum read_status partition_fetch_check_leader(const struct partition_fetch *read, int16_t *error);
/* Checks the leader, then the preferred replica, divergence and the offset range. Overwrites `*result`. READ_OK: the
 * reader's log is a prefix of this one, or ahead of a follower's, and the functions below may be called. A consumer's
 * check may be READ_PENDING. */
enum read_status partition_fetch_check(const struct partition_fetch *read, struct read_result *result);
/* The offset below which the reader may see records. */
int64_t partition_fetch_end(const struct partition_fetch *read);
/* Sets the high watermark, last stable offset, log start offset, replicated end and purged end. */
void partition_fetch_offsets(const struct partition_fetch *read, struct read_result *result);
/* Sets those offsets and the producers that the position asks for. */
void partition_fetch_producers(const struct partition_fetch *read, struct read_result *result);
/* Sets those offsets and the slice. */
enum read_status partition_fetch_records(const struct partition_fetch *read, struct read_result *result);

#endif

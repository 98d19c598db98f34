/* The rules by which the leader of one mirror partition copies from its source. Pure: the caller describes the local
 * log, the time and the source's responses, and carries out what the rules return.
 *
 * Invariants:
 *   M1 Nothing is appended, and the log start does not follow the source's, until the log is verified: the source has
 *      the log's last batch, or where it has compacted that away, the batch's epoch reaches as far there. Every
 *      interruption of the fetching, and every change of the log's end other than by an append, ends that.
 *   M2 The epochs of the appended batches never fall, and stay below the mirror's leader epoch. Where that takes a
 *      higher epoch than the source's, the metadata says so first, or M1 could not tell it from a divergence.
 *   M3 Records are discarded only below the source's log start offset, within a confirmed cut, or in order to copy
 *      them again from a source that has answered, because compaction has used what the cut discards, or because
 *      the source has purged tombstones beyond the cut.
 *   M4 Within one attempt to promote, the log does not grow beyond an end at which it may have been reported as
 *      drained. The agent may have read the group offsets since, and its request to complete may arrive at any time. */
#ifndef MIRROR_COPY_RULES_H
#define MIRROR_COPY_RULES_H

#include "common/batch/record_batch.h"
#include "common/env/env.h"
#include "common/mirror/mirror.h"

/* How long the source's metadata must contradict the mirror's before that is believed: one broker's may be stale. */
#define COPY_DOUBT_NS (THRESHOLD("mirror.doubt_ms", UINT64_C(10000), 5000, 10000) * NS_PER_MS)
/* How long the source's end must stand still before a partition is drained. */
#define COPY_STANDSTILL_NS (THRESHOLD("mirror.standstill_ms", UINT64_C(5000), 300, 1000) * NS_PER_MS)
/* How long a partition gets no records that it expects before it is fetched alone. */
#define COPY_STALL_NS (THRESHOLD("mirror.stall_ms", UINT64_C(2000), 200, 1000) * NS_PER_MS)
/* How long it is not fetched alone again if the source is downloading its records. Each such fetch takes a round trip
 * from the session, and hundreds of partitions may be waiting for their turns. */
#define COPY_DOWNLOAD_NS (10 * NS_PER_SECOND)

struct copy_time {
    uint64_t now_ns;
    int64_t wall_ms;
};

/* What the metadata stores. `partition.stop_detail` is not used. */
struct copy_config {
    int8_t state; /* enum mirror_state */
    int64_t generation;
    struct uuid source_id;
    int64_t from_ms;
    int32_t cut_epoch;
    bool unmigrated; /* `partition.raised_epoch` is not kept yet, so any batch may have been raised */
    struct mirror_partition partition;
};

/* The leader's replica. */
struct copy_log {
    int64_t start;
    int64_t end;
    int64_t high_watermark;
    int64_t compacted_end;
    int64_t remote_end; /* of a tiered topic: the offsets below are uploaded */
    int32_t remote_epoch; /* of the last uploaded batch */
    int32_t leader_epoch;
    int32_t last_epoch; /* the latest in the log; -1: none */
    int32_t recopy_epoch; /* partition_log_recopy_epoch */
    bool blank;         /* no record and no open transaction */
    bool unstable;      /* a transaction is open, or its marker is not committed */
    bool doomed_tail;   /* partition_has_doomed_tail */
    bool lost_marker;   /* partition_lost_compacted_marker */
    bool has_remote;    /* records below `start` are in tiered storage */
    bool compact;
    int64_t delete_retention_ms;
    size_t batch_bytes_max; /* that followers can fetch */
};

/* How the log's end relates to the source's log. A stop or a pause suspends any phase.
 *
 *     UNVERIFIED --the last batch matches, or there is none-------------------> VERIFIED
 *                --it is compacted away--> EPOCH_PENDING --its epoch reaches--> VERIFIED
 *     these three --an interruption, or another log end--> UNVERIFIED
 *                 --OFFSET_OUT_OF_RANGE--> OUT_OF_RANGE --the source's offsets--> UNVERIFIED
 *                 --the source starts elsewhere--> RESTARTING --copy_rules_cut--> UNVERIFIED */
enum copy_phase { COPY_UNVERIFIED, COPY_EPOCH_PENDING, COPY_VERIFIED, COPY_OUT_OF_RANGE, COPY_RESTARTING };

/* What rules out that the source has purged a tombstone or marker which the log needs. */
enum copy_guard {
    COPY_GUARD_STORED, /* only what an earlier leader has stored */
    COPY_GUARD_SYNCED, /* also `progress.synced` */
    COPY_GUARD_WAIVED  /* nothing: an operator has accepted the risk, until the copy has caught up */
};

/* What the present attempt to promote has seen of the source's end. */
enum copy_drain_state {
    COPY_DRAIN_UNSEEN,
    COPY_DRAIN_WATCHING,
    COPY_DRAIN_STILL, /* for COPY_STANDSTILL_NS */
    COPY_DRAIN_VOID   /* it has moved after that, or an earlier leader has watched it: a new attempt must begin (M4) */
};

/* An offset at a wall-clock time. */
struct copy_point {
    bool known;
    int64_t offset;
    int64_t wall_ms;
};

/* Only copy_rules.c writes the fields, except `config.state`. */
struct copy_rules {
    struct copy_config config;
    struct copy_stop { /* that the metadata may not have yet */
        enum mirror_stop reason;
        int64_t offset;
        const char *detail;
    } stop;
    struct copy_tail {
        enum copy_phase phase; /* read it with copy_rules_phase */
        int64_t offset;        /* EPOCH_PENDING, VERIFIED: the log's end. RESTARTING: its new start */
        int32_t epoch;         /* EPOCH_PENDING, VERIFIED: the last fetched epoch to send, which may be -1 */
        bool was_cut;          /* by this leader */
    } tail;
    struct copy_last { /* the log's last batch, if it ends where the log does */
        bool known;
        struct batch_header header;
    } last;
    struct copy_source {
        int32_t epoch;          /* the highest in its metadata or its batches; -1: it has shown none */
        bool epochs_fell;       /* its leader epoch is below those of the copied batches */
        bool ids_match;         /* the topic id proves that it is the same topic */
        bool purged_since_cut;  /* it has purged tombstones or markers that a reversed log never got */
        uint64_t doubt_ns;      /* since when its metadata has contradicted the mirror's; 0: it does not */
        int64_t start;          /* it has no record below */
        bool start_known;
        struct copy_point from; /* the topic's from_ms */
        struct copy_point end;  /* its high watermark, and when that was last confirmed */
        uint64_t contact_ns;    /* the same time */
    } source;
    struct copy_fetching {
        uint64_t active_ns;  /* of the last response with records, the last lone fetch, or the last interruption */
        uint64_t deferred_ns; /* no stall causes a fetch alone before this time */
        int64_t gap_end;     /* a lone fetch has found no batch between the log's end and this offset */
        int32_t bad_batches; /* in a row */
        uint64_t first_bad_ns; /* when the first of them arrived */
    } fetching;
    struct copy_progress {
        struct copy_point mark;     /* an end of the source that is not committed here yet */
        struct copy_point complete; /* the last mark that was reached */
        enum copy_guard guard;
        struct copy_point synced; /* the high watermark with which the log was last complete or blank */
        int64_t lost_records;
        int32_t raised_epoch;
    } progress;
    struct copy_drain { /* WATCHING, STILL: the source's end was `end` from `since_ns` until at least `until_ns` */
        enum copy_drain_state state;
        int64_t end;
        uint64_t since_ns;
        uint64_t until_ns;
    } drain;
};

void copy_rules_init(struct copy_rules *rules);
/* A new generation ends a stop that the metadata does not have, and a drain. */
void copy_rules_configure(struct copy_rules *rules, const struct copy_config *config);
void copy_rules_stop(struct copy_rules *rules, enum mirror_stop stop, int64_t offset, const char *detail);
static inline bool copy_rules_stopped(const struct copy_rules *rules)
{
    return rules->stop.reason != MIRROR_STOP_NONE || rules->config.partition.stop != MIRROR_STOP_NONE;
}
enum copy_phase copy_rules_phase(const struct copy_rules *rules, const struct copy_log *log);
static inline bool copy_rules_verified(const struct copy_rules *rules, const struct copy_log *log)
{
    return copy_rules_phase(rules, log) == COPY_VERIFIED;
}

/* --- what to do next --- */

enum copy_action {
    COPY_WAIT,      /* for the metadata, or for the source's offsets */
    COPY_FETCH,     /* at `offset`, with `epoch` as the last fetched epoch */
    COPY_READ_LAST, /* the batch that holds `offset`, and then call copy_rules_last_batch */
    COPY_TRUNCATE,  /* to `offset`, and then call copy_rules_cut */
    COPY_RESTART,   /* at `offset`, likewise */
    COPY_TRUNCATE_REMOTE /* the uploaded records, to `offset` */
};

struct copy_plan {
    enum copy_action action;
    int64_t offset;
    int32_t epoch;
    int64_t start;      /* the log start offset to move to, if that is above the present one */
    int64_t purged_end; /* COPY_RESTART: the new log counts as purged up to here (replica_purge.h); 0: unchanged */
};

/* Call after every event and every change of the log. */
struct copy_plan copy_rules_plan(struct copy_rules *rules, const struct copy_log *log, struct copy_time time);
/* Whether the log keeps its records below the source's log start offset. After a reversal it may have some that the
 * source has never had. They stay until the source deletes later ones. */
bool copy_rules_keeps_head(const struct copy_rules *rules);
/* `header` has no records if compaction has removed the batch. */
void copy_rules_last_batch(struct copy_rules *rules, const struct batch_header *header);
void copy_rules_cut(struct copy_rules *rules);
/* Fills in the operation and its partition's fields if the controllers have to store something. */
bool copy_rules_change(const struct copy_rules *rules, const struct copy_log *log, struct mirror_change *change);
/* The partition has left its fetch session, or could not store what it had fetched. */
void copy_rules_interrupt(struct copy_rules *rules, struct copy_time time);

/* --- the source's metadata and offsets --- */

struct copy_route {
    int16_t error; /* why there is no leader; ERROR_NONE: there is one */
    struct uuid topic_id;
    int32_t leader_epoch;
};

enum copy_route_verdict { COPY_ROUTE_USE, COPY_ROUTE_STALE /* keep the previous leader */, COPY_ROUTE_NONE };

enum copy_route_verdict copy_rules_route(struct copy_rules *rules, const struct copy_log *log, struct copy_time time,
                                         const struct copy_route *route);

struct copy_offsets {
    int64_t start;
    int64_t end;
    int64_t at_time;        /* of the topic's from_ms, or the end if no record is that late; -1: not asked for */
    int64_t generation;     /* of the topic, and ... */
    struct copy_time asked; /* ... the time, before the request was sent */
};

bool copy_rules_wants_offsets(const struct copy_rules *rules, const struct copy_log *log, struct copy_time time);
bool copy_rules_wants_from(const struct copy_rules *rules, const struct copy_log *log);
void copy_rules_offsets(struct copy_rules *rules, const struct copy_log *log, struct copy_time time,
                        const struct copy_offsets *offsets);
/* The source's answer to where `tail.epoch` ends; -1 if it has no such epoch. */
void copy_rules_epoch_end(struct copy_rules *rules, const struct copy_log *log, int64_t end_offset);
/* The source has refused that question, as Kafka before 2.3 does for all but brokers. */
void copy_rules_epoch_refused(struct copy_rules *rules, const struct copy_log *log);

/* --- fetch responses --- */

/* One partition of a response. */
struct copy_response {
    int64_t offset; /* that was asked for, ... */
    int32_t epoch;  /* ... with this last fetched epoch, ... */
    struct copy_time asked;
    bool alone; /* ... as the request's only partition, so an empty response is not due to a size limit */
    bool by_name; /* the request had no topic id */
    int16_t error;
    bool redirected; /* to a follower (KIP-392), so the leader has not looked for records */
    int64_t high_watermark;
    int64_t log_start;
    int64_t purged_end; /* -1: nothing is purged; 0: the source does not say */
    int64_t diverging_end;
    struct space records; /* what is left of them; epochs may be changed in place */
    /* Private. */
    bool began_blank;
    int64_t fill_end;
    uint8_t filler[RECORD_BATCH_HEADER_SIZE];
};

/* Takes everything but the batches. False: the fetch has failed, and is to be repeated after a look-up and a pause. */
bool copy_rules_response(struct copy_rules *rules, const struct copy_log *log, struct copy_time time,
                         struct copy_response *response);
/* The next batch to append, which borrows from the response. Advances `log` as if it was appended. */
bool copy_rules_next_batch(struct copy_rules *rules, struct copy_log *log, struct copy_time time,
                           struct copy_response *response, struct space *batch);
/* A session's response to a request of that time has left the partition out, so nothing has changed for it. */
void copy_rules_unchanged(struct copy_rules *rules, const struct copy_log *log, struct copy_time asked);
/* Whether to fetch the partition alone. `slack_ns`: the time of the last request whose response had space left. */
bool copy_rules_wants_lone_fetch(const struct copy_rules *rules, const struct copy_log *log, uint64_t slack_ns);
/* The size limit of the next fetches, at most `most`, after one with `limit` has brought `bytes` or has timed out in
 * `took_ns`. A response would be requested again for ever if a slow network cannot deliver it before the timeout, or
 * if it exceeds what is left of the source's quota: Kafka then discards it, and reports that it has `throttled`. */
int32_t copy_rules_response_limit(int32_t limit, int32_t most, size_t bytes, uint64_t took_ns, bool throttled);

/* --- status --- */

/* Whether everything that the source has is committed here, for the present attempt to promote. */
bool copy_rules_drained(const struct copy_rules *rules, const struct copy_log *log, struct copy_time time);
int64_t copy_rules_lag_ms(const struct copy_rules *rules, const struct copy_log *log, struct copy_time time);

#endif

/* The internals of replica_fetcher.h, shared by two files:
 *
 *     replica_fetcher.c  connections, fetch sessions, requests and responses
 *     fetch_state.c      the state of one followed partition, and the handling of its part of a response */
#ifndef FETCHER_REPLICA_FETCHER_PRIVATE_H
#define FETCHER_REPLICA_FETCHER_PRIVATE_H

#include "common/base/buffer.h"
#include "common/rpc/client/channel.h"
#include "storage-node/fetcher/replica_fetcher.h"
#include "storage-node/fetcher/takeover.h"
#include "storage-node/replica/replica_purge.h"

#define FETCHER_ORPHAN_BITS 4096

struct fetch_response_responses_partitions;

enum fetch_state_phase {
    FETCH_STATE_IDLE,       /* there is no leader to follow, or the log is unavailable */
    FETCH_STATE_LOADING,    /* a worker is opening or truncating the log */
    FETCH_STATE_DUE,        /* to be listed in the next fetch */
    FETCH_STATE_REQUESTED,  /* listed in a fetch; the leader's response is pending */
    FETCH_STATE_PERSISTING, /* the fetched batches are being written, and synced unless the next fetch overlaps that */
    FETCH_STATE_TRUNCATING, /* the log is truncated as soon as none of its writes or syncs is in flight */
    FETCH_STATE_PAUSED      /* until its timer fires, or the backlog of its log directory has room for it */
};

struct fetch_state {
    struct replica_fetchers *fetchers;
    struct replica_fetcher *fetcher; /* for the leader; NULL: there is no leader, or this node leads */
    struct partition *partition;
    struct list link;         /* in fetcher->due, fetcher->others or fetchers->idle */
    struct partition_wait reader;
    struct list report_link;  /* in fetcher->reports, or in no list */
    struct list held_link;    /* in fetchers->held, or in no list */
    struct partition_wait wait;  /* ends FETCH_STATE_PERSISTING */
    struct partition_wait durable; /* waits for the durable end to advance */
    struct partition_wait load;
    struct env_timer timer;   /* ends a pause, or retries a truncation */
    struct replica_cut cut;
    struct purge_baseline baseline;
    struct takeover takeover;
    int64_t leader_start;     /* the leader's log start offset in the last response; -1: not known yet */
    int64_t inner_start;      /* the leader's start, if the log was restarted at the batch that contains it; else 0 */
    int64_t sent_start;       /* the log start offset in the last fetch request that listed the partition */
    int64_t sent_offset;      /* the fetch offset in that request */
    uint64_t listed_ns;       /* when that request was sent */
    size_t fetched;           /* bytes of records that have arrived since */
    size_t unpersisted;       /* fetched bytes that are not durable yet */
    size_t awaited;           /* the oldest of them, ... */
    int64_t awaited_end;      /* ... which end at this offset ... */
    uint64_t awaited_ns;      /* ... and have been waited for since this time */
    uint16_t unpersisted_in;  /* the log directory that `unpersisted` is charged to */
    int32_t leader_epoch;     /* of the leader that is being followed */
    int32_t fetch_epoch;      /* the leader epoch in the last fetch request that listed the partition */
    int64_t appended_in;      /* the fetcher's generation when it last brought records; -1: it has not */
    uint32_t pause_ms;        /* the last back-off; 0: no error since the last success */
    uint32_t rejections;      /* consecutive responses by which the node denied being the leader in this epoch */
    enum fetch_state_phase state;
    bool backfilling;         /* the last records left the replica far behind the high watermark */
    int64_t repair_offset;    /* the last request asked the leader to verify its log from here on; -1: it did not */
    bool bad_batch;           /* the leader has sent a damaged batch, and the next request says so */
    bool cannot_write;        /* the last records of this leader epoch could not be stored, and requests say so */
    bool joining;             /* the last response said that commits wait for the replica, which is outside the ISR */
    bool caught_up;           /* the last response took the log to the high watermark, or said that it is awaited */
    bool rejected_batch;      /* a batch of the response was rejected: back off once the earlier ones are durable */
};

/* The connection to one leader node, for the partitions of one local log directory. A partition that moves to another
 * directory keeps its fetcher until its leader changes: between leaving one session and joining another, the leader
 * would consider the follower disconnected. */
struct replica_fetcher {
    struct replica_fetchers *fetchers;
    struct list link;
    int32_t node_id;
    uint16_t directory;
    int64_t node_epoch;       /* the leader's broker epoch at the last attempt to connect */
    struct rpc_channel channel; /* each connection starts a new fetch session, with no fetch pending */
    /* A hash bit for each partition that left during this session. It is kept here because the replica may be
     * deleted and created again before its last response arrives. A collision only costs a new session. */
    uint64_t orphans[FETCHER_ORPHAN_BITS / 64];
    bool must_restart;        /* a partition with a pending response has rejoined: the session must be replaced */
    uint64_t sync_ns;         /* a moving average of the time until fetched records are durable */
    uint64_t last_sync_ns;    /* the latest such time, not capped */
    uint32_t generation;      /* counts the sessions; the responses of earlier ones are dropped */
    uint64_t wide_until_ns;   /* until then a partition counts as asking for more than replica.fetch.max.bytes */
    int32_t session_id;       /* 0: none yet */
    int32_t session_epoch;    /* of the next fetch */
    struct list due;          /* of struct fetch_state: to be listed in the next fetch */
    struct list others;       /* of struct fetch_state: the fetcher's remaining partitions */
    struct list reports;      /* of struct fetch_state: requested, and now more durable than the leader knows */
    struct buffer forgotten;  /* array of struct topic_partition: to be removed from the fetch session */
    uint32_t partition_count; /* in `due` and `others` */
    uint32_t in_flight;       /* fetches whose response is not fully processed */
    uint32_t unanswered;      /* fetches of this session whose response has not arrived */
    struct env_hook hook;     /* runs fetcher_run at the end of the loop iteration */
    char host[PEER_HOST_MAX + 1]; /* of the last attempt to connect */
    uint16_t port;
    uint64_t warn_ns;         /* a failed attempt is logged from this time on; 0: none failed since the last success */
};

struct replica_fetchers {
    struct replica_fetchers_options options;
    struct image *image; /* NULL: none yet */
    int64_t own_epoch;   /* this node's broker epoch in `image`; -1: this process is not registered there */
    struct list fetchers;
    struct list idle; /* of struct fetch_state: the partitions without a fetcher */
    uint32_t count;   /* of fetchers */
    int64_t unpersisted[REPLICA_DIRECTORIES_MAX]; /* per log directory: fetched bytes that are not durable yet */
    /* Of struct fetch_state that wait for that to shrink; the second list has those that are behind. */
    struct list held[REPLICA_DIRECTORIES_MAX][2];
    bool stopping;
};

/* replica_fetcher.c */
void fetcher_join(struct replica_fetchers *fetchers, int32_t node_id, struct fetch_state *follow);
void fetcher_leave(struct fetch_state *follow);
/* Adds `bytes`, which may be negative, to a log directory's backlog. Its fetchers pause while that is too large. */
void fetchers_add_unpersisted(struct replica_fetchers *fetchers, uint16_t directory, int64_t bytes);
/* Pauses a partition with large responses while its log directory has a backlog. Otherwise it would soon pause the
 * fetchers, and with them the light partitions. `behind`: no commit waits for it. False: no pause is needed. */
bool fetchers_hold(struct fetch_state *follow, bool behind);
/* Queues the partition for its fetcher's next request. */
void fetcher_add_due(struct fetch_state *follow);
/* Queues the new durable end of a partition that is requested already. */
void fetcher_add_report(struct fetch_state *follow);

/* fetch_state.c */
struct fetch_state *fetch_state_create(struct replica_fetchers *fetchers, struct partition *partition);
struct fetch_state *fetch_state_find(const struct partition *partition);
void fetch_state_free(struct fetch_state *follow);
/* Applies the partition's current role: switches fetchers if the leader has changed, and resets the back-off. */
void fetch_state_update(struct fetch_state *follow);
/* Chooses the partition's next state once no part of a response is left to process. */
void fetch_state_continue(struct fetch_state *follow);
/* The connection was lost: a partition that was waiting for a response must be requested again. */
void fetch_state_on_disconnect(struct fetch_state *follow);
/* False if the log ends with records that are not as durable as its class demands, unless the fetcher will report when
 * they are. */
bool fetch_state_may_list(const struct fetch_state *follow);
/* Whether the next fetch asks for the producers before the log's start, and not for records. */
bool fetch_state_wants_producers(const struct fetch_state *follow);
/* The offset for the next fetch. */
int64_t fetch_state_offset(struct fetch_state *follow);
/* Handles the partition's part of a response. Borrows its records until the end of the loop iteration. */
void fetch_state_on_response(struct fetch_state *follow, const struct fetch_response_responses_partitions *result);

#endif

/* The inside of replica_fetcher.h, shared by two files:
 *
 *     replica_fetcher.c  connections, sessions, requests and answers
 *     fetch_state.c      one partition that follows: what it does with its part of an answer */
#ifndef FETCHER_REPLICA_FETCHER_PRIVATE_H
#define FETCHER_REPLICA_FETCHER_PRIVATE_H

#include "storage-node/fetcher/replica_fetcher.h"
#include "storage-node/replica/replica_purge.h"

struct fetch_response_responses_partitions;
struct rpc_client;

enum fetch_state_phase {
    FETCH_STATE_IDLE,       /* there is nobody to follow, or nothing to follow with */
    FETCH_STATE_LOADING,    /* the log is being opened, or cut */
    FETCH_STATE_DUE,        /* to be named in the next fetch */
    FETCH_STATE_REQUESTED,  /* the leader owes an answer */
    FETCH_STATE_PERSISTING, /* what came is being written and synced */
    FETCH_STATE_TRUNCATING, /* the log is to be cut once nothing of it is under way */
    FETCH_STATE_PAUSED
};

struct fetch_state {
    struct replica_fetchers *fetchers;
    struct replica_fetcher *fetcher; /* of the node that leads; NULL: none does, or this one */
    struct partition *partition;
    struct list link;         /* in its feed's list `due` or `others`, or in the feeds' list `idle` */
    struct partition_reader reader;
    struct append_wait wait;
    struct load_watch load;
    struct env_timer timer;   /* the pause, or until the next try to cut */
    struct replica_cut cut;
    struct purge_baseline baseline;
    int64_t leader_start;     /* the leader's log start as told last; -1: not yet */
    int64_t inner_start;      /* the leader's start, if the log was restarted at the batch that contains it; else 0 */
    int64_t sent_start;       /* where ours begins, as the last fetch that named it said */
    size_t unpersisted;       /* bytes that are being written and synced, ... */
    uint16_t unpersisted_in;  /* ... counted for this log directory */
    int32_t leader_epoch;     /* that it follows in */
    int32_t fetch_epoch;      /* the leader epoch in the last fetch request that named it */
    uint32_t pause_ms;        /* the last pause; 0: all is well */
    uint32_t rejections;      /* consecutive responses by which the node denied being the leader in this epoch */
    enum fetch_state_phase state;
    bool trouble;             /* a pause follows what is being kept */
    bool owed;                /* it was named to a node that it does not follow any more */
};

/* The connection to a node that leads, for the partitions of one of our log directories. One that moves to another
 * directory stays until its leader changes: that one would take it for gone in between. */
struct replica_fetcher {
    struct replica_fetchers *fetchers;
    struct list link;
    int32_t node_id;
    uint16_t directory;
    int64_t node_epoch;       /* the registration of the node that was tried last */
    struct rpc_client *client;
    bool open;
    bool closing;             /* by us */
    bool owes;                /* answers for partitions that do not follow it any more */
    bool spoiled;             /* by those: it has to begin anew */
    int32_t session_id;       /* 0: none yet */
    int32_t session_epoch;    /* of the next fetch */
    struct list due;          /* of struct fetch_state */
    struct list others;       /* likewise */
    struct list forgotten;    /* of struct forgotten: in the session, and not followed there any more */
    uint32_t in_flight;       /* fetches whose answer was not worked off */
    uint32_t unanswered;      /* fetches whose answer has not come */
    struct env_hook hook;     /* sends what is due */
    struct env_timer retry;
    uint32_t retry_ms;
    char host[PEER_HOST_MAX + 1]; /* of the last attempt to connect */
    uint16_t port;
    uint64_t warn_ns;         /* a failed attempt is logged from this time on; 0: none failed since the last success */
};

struct forgotten {
    struct list link;
    struct uuid topic_id;
    int32_t partition;
};

struct replica_fetchers {
    struct replica_fetchers_options options;
    struct image *image; /* NULL: none yet */
    int64_t own_epoch;   /* of this node's registration there; -1: none by this process */
    struct list fetchers;
    struct list idle; /* of struct fetch_state: those without a feed */
    uint32_t count;   /* of feeds */
    int64_t unpersisted[REPLICA_DIRECTORIES_MAX]; /* bytes that were fetched and are not kept yet */
    bool stopping;
};

/* replica_fetcher.c */
void fetcher_join(struct replica_fetchers *fetchers, int32_t node_id, struct fetch_state *follow);
void fetcher_leave(struct fetch_state *follow);
/* So many bytes more, or less, are being kept in a log directory. While they are too many its feeds ask for nothing. */
void fetchers_add_unpersisted(struct replica_fetchers *fetchers, uint16_t directory, int64_t bytes);
/* The follow is to be named. */
void fetcher_add_due(struct fetch_state *follow);

/* fetch_state.c */
struct fetch_state *fetch_state_create(struct replica_fetchers *fetchers, struct partition *partition);
struct fetch_state *fetch_state_find(const struct partition *partition);
void fetch_state_free(struct fetch_state *follow);
/* The partition may have another role. */
void fetch_state_update(struct fetch_state *follow);
/* The connection is lost: what was named is to be named again. */
void fetch_state_on_disconnect(struct fetch_state *follow);
/* Where the leader is to go on: everything in front of it is kept. */
int64_t fetch_state_offset(struct fetch_state *follow);
/* The leader's answer; its records are borrowed until the turn's end. */
void fetch_state_on_response(struct fetch_state *follow, const struct fetch_response_responses_partitions *answer);

#endif

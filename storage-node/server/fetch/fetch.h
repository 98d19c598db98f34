/* A fetch on its way between the loops; fetch.c tells the whole of it. */
#ifndef SERVER_FETCH_H
#define SERVER_FETCH_H

#include "common/base/threshold.h"
#include "storage-node/server/fetch/fetch_session.h"
#include "storage-node/server/fetch/response_builder.h"
#include "storage-node/server/fetch/wakeups.h"
#include "storage-node/server/shard/scatter.h"

/* Slices of one share: each holds a file open until the answer is sent. What is left out comes with the next fetch. */
#define FETCH_SLICES_MAX THRESHOLD("fetch.slices", 512, 1, 3)

struct fetch_part;

/* One partition of the fetch. Lives in the request's arena. */
struct fetch_item {
    struct scatter_link link;
    struct partition_wait watch; /* for the partition or, if it is `downloading`, for the download */
    struct fetch_part *part; /* NULL: `error` was plain at home */
    struct fetch_item *next_sliced; /* of the same part, with a slice, or with none after all */
    struct session_partition *session;
    struct string topic;
    struct uuid topic_id;           /* as the request names it */
    struct fetch_position position; /* with the topic's id from the metadata */
    struct read_result result;
    struct cold_reads cold; /* has ranges while the look-up waits for them */
    int64_t high_watermark; /* the partition's when it was read, even if the result hides it */
    uint64_t readable;      /* the partition's bytes_readable when it was read */
    size_t counted; /* bytes added to partition->consumed so far: a fetch that waits reads the same records again */
    int32_t nearest;        /* where the client is to read instead; -1: here */
    bool follows;  /* another node leads it, and the client may read here all the same */
    bool listed;   /* among the part's `sliced` */
    bool watching; /* `watch` or, if it is `loading`, `load` is linked */
    bool loading;  /* with `error` for the case that it has to be answered */
    bool downloading; /* its records are on their way from the store */
};

/* What one loop does of a fetch. */
struct fetch_part {
    struct scatter_part base;   /* the order to read, and the report that it is done */
    struct env_message watch;   /* the order to watch; nothing is reported, the next order to read comes behind it */
    struct env_message wake;    /* something is readable */
    struct fetch *fetch;
    struct fetch_item *unread; /* where the READ, or the watching, goes on */
    struct env_job prefetch;   /* brings into memory what look-ups need */
    bool overdue;              /* this READ has records and is out of time: its cold look-ups are given up */
    bool woken;                /* since the watch began, or not to be woken */
    /* What the READ has found so far. */
    struct fetch_item *sliced; /* in their order */
    struct fetch_item *last_sliced;
    int64_t bytes;
    int64_t room; /* the least that a partition may still give */
    int32_t slices;
    bool urgent;  /* waiting would not make the answer better */
    bool good;    /* a partition may bring records */
    bool loading; /* a partition is being opened */
    bool downloading; /* a partition's records are on their way from the store */
    bool cold;    /* a look-up needs something that is not in memory, ... */
    uint16_t drive; /* ... the last one from here */
};

struct fetch {
    struct scatter scatter;
    struct rpc_request *request;
    struct shard *home;
    struct read_owner owner;
    struct fetch_session *session;
    struct fetch_part *parts; /* one for each shard, used or not */
    struct fetch_item *items;
    size_t item_count;
    struct fetch_item **sliced; /* of the answer, in the order of the request */
    size_t sliced_count;
    struct env_timer timer;
    uint64_t deadline_ns;
    struct wake wake; /* it was woken, and its turn comes */
    int64_t bytes_max;
    int64_t bytes_each; /* while it watches: with less than this from every partition there is not enough */
    int32_t min_bytes;
    struct env_job prefetch; /* brings the slices of the answer into memory */
    struct response_builder builder;
    bool watching;  /* between a WATCH and the next READ */
    bool home_wake; /* a wake-up of the home part is in this loop's queue: the next READ starts when it arrives */
    struct session_place place; /* how far the session knows what the request says */
    bool refused;    /* a partition had an error at home that its client must know now */
    bool prompts;    /* PROMPT_EACH_TOPIC; ignored in a session, which librdkafka does not use */
    bool full;
    bool committed; /* nothing of transactions that are open or aborted (read_committed) */
    bool hurry; /* time is up or the connection is gone: answer with what there is */
};

/* Orders to a part, delivered on the loop that owns its partitions. READ: what can be had now; then it goes home. */
void fetch_part_read(struct scatter_part *base);
/* WATCH: `fetch_part_woke` at home, once, when one of them has something new, or has already. */
void fetch_part_watch(struct env_message *message);
/* The wake-up arrives at home; in fetch.c. */
void fetch_part_woke(struct env_message *message);

/* Whether the item's error must be told now. One that lasts is no reason to end the wait for other partitions: the
 * client would ask again at once, and go on so. A session hears of it at once, but once. */
bool fetch_error_hurries(const struct fetch_item *item);
/* Answers with what was read last; the request is gone then, or soon. */
void fetch_answer(struct fetch *fetch);
/* The request's `release`. */
void fetch_release(struct rpc_request *request);

#endif

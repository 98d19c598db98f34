/* Incremental fetch sessions (KIP-227): what a consumer reads is remembered between its fetches, so that a request
 * names only what changed and an answer only what has news. Sessions belong to the loop of the connection that opened
 * them; a client that comes back on another connection starts a new one, as the protocol foresees. */
#ifndef SERVER_FETCH_SESSION_H
#define SERVER_FETCH_SESSION_H

#include "common/base/fair_limit.h"
#include "common/base/loop_budget.h"
#include "common/base/prng.h"
#include "common/base/threshold.h"
#include "storage-node/server/fetch/partition_fetch.h"

struct fetch_request;
struct rpc_rights;

/* A session makes room for another if it was not used for this long, as Kafka's
 * min.incremental.fetch.session.eviction.ms: else more consumers than sessions would only drive each other out. */
#define FETCH_SESSION_EVICTION_NS (UINT64_C(120) * 1000 * 1000 * 1000)
/* Partitions that a session takes in within a turn. */
#define FETCH_SESSION_UPDATE_MAX THRESHOLD("fetch.session_update", 512, 1, 3)
/* Partitions that all sessions of a loop may hold together; a full fetch that finds no room is answered without a
 * session. */
#define FETCH_SESSION_PARTITIONS_MAX 200000

struct session_partition {
    struct list link; /* in fetch order; those that gave data go to the end, so that each gets its turn */
    struct list named_link; /* in the session's list `named` */
    struct uuid topic_id; /* zero for requests by name */
    struct string topic;  /* owned; null for requests by id. As the client spelt it, which may be any bytes */
    struct fetch_position position; /* with the topic's id from the metadata */
    /* What the metadata said of it: its topic's id, or why this node does not serve it. Asked again when there is other
     * metadata: looking up thousands of topics for each fetch would be most of its work. */
    int64_t resolved_at; /* the image's offset; INT64_MIN: never */
    int16_t resolved_error;
    /* What the last answer said; -1 or an error make the next answer repeat it. */
    int64_t sent_high_watermark;
    int64_t sent_log_start_offset;
    bool sent_error;
    uint64_t error_due_ns; /* a fetch that is served from news repeats the error if it arrives at this time or later */
    struct response_entry *entry; /* subscribed_fetch.c: its part of the waiting fetch's response; NULL: none */
};

/* What a session knows of partitions that have news (fetch/subscribed_fetch.c), so that a fetch need not look at
 * all. */
struct session_reader {
    void (*forget)(struct session_reader *news, const struct session_partition *partition);
    void (*end)(struct session_reader *news); /* the session has none any more, or goes */
};

struct fetch_session {
    struct list link; /* in the cache, least recently used first */
    struct list owner_link; /* in the cache's `parts` */
    struct env_job end;
    int32_t id;
    int32_t epoch; /* that the next request must have */
    uint64_t owner; /* the fair_user_id of the principal that opened it; for other principals it does not exist */
    struct rpc_rights *rights; /* with which its partitions were resolved; one reference. NULL: unrestricted */
    bool uses_topic_ids;
    bool busy; /* a request of it is being answered */
    uint64_t used_ns; /* when its last request came */
    struct map by_partition;
    struct list partitions; /* of struct session_partition */
    struct session_reader *news; /* NULL: none */
    struct list named;         /* of struct session_partition: those that `news` is to hear of with the next fetch */
};

struct fetch_session_cache {
    struct env *env;
    struct map sessions;
    struct list recency;
    size_t count_max; /* max.incremental.fetch.session.cache.slots of this loop */
    size_t partition_count; /* of all sessions */
    struct fair_limit parts; /* by owner, in partitions; a session counts as its slot's part of all partitions more */
    struct loop_loan slot_loan;      /* raises or lowers `count_max` ... */
    struct loop_loan partition_loan; /* ... and FETCH_SESSION_PARTITIONS_MAX */
    struct prng prng;
};

void fetch_session_cache_init(struct fetch_session_cache *cache, struct env *env, size_t count_max, uint64_t seed);
void fetch_session_cache_deinit(struct fetch_session_cache *cache);

/* What a request that came at `now_ns` means for sessions. `*session` is NULL for a sessionless fetch (the request's
 * own list counts), else the session whose partitions are to be read, once fetch_session_update has told it what the
 * request says. Error codes: FETCH_SESSION_ID_NOT_FOUND, INVALID_FETCH_SESSION_EPOCH, FETCH_SESSION_TOPIC_ID_ERROR; 0.
 * `*full`: the answer names every partition. */
int16_t fetch_session_begin(struct fetch_session_cache *cache, const struct fetch_request *request, int16_t version,
                            struct string principal, uint64_t now_ns, struct fetch_session **session, bool *full);
/* Call with the rights of each request. If they are not those of the previous one, all partitions are authorized again:
 * an incremental fetch does not name them. */
void fetch_session_set_rights(struct fetch_session *session, struct rpc_rights *rights);
/* How far a session has taken in a request. */
struct session_place {
    int32_t topic;
    int32_t partition;
    bool forgets; /* what the request adds is done */
};

enum session_update {
    SESSION_UPDATED,
    SESSION_UPDATING, /* call it again, in another turn */
    SESSION_FULL      /* the cache has no room for what the request adds: the session is gone */
};

/* Takes in a part of what the request of fetch_session_begin adds, changes and forgets. `place` is zero at first. */
enum session_update fetch_session_update(struct fetch_session_cache *cache, struct fetch_session *session,
                                         const struct fetch_request *request, struct session_place *place);
/* From now on the session has these news; NULL: none. It hears of all its partitions first. */
void fetch_session_set_reader(struct fetch_session *session, struct session_reader *news);
/* Its news are to hear of the partition with the next fetch. */
void fetch_session_name(struct fetch_session *session, struct session_partition *partition);
/* The partition that a reader of `topic_id` knows by this, or NULL. `topic` is its name. */
struct session_partition *fetch_session_find(const struct fetch_session *session, struct string topic,
                                             struct uuid topic_id, int32_t partition);
/* For a stop: sessions have no news any more. */
void fetch_session_cache_stop(struct fetch_session_cache *cache);
/* The answer is made: the session waits for its next request. */
void fetch_session_end(struct fetch_session *session);

#endif

/* The replica fetchers' connections, fetch sessions and requests; see replica_fetcher.h. */
#include "storage-node/fetcher/replica_fetcher.h"

#include "common/base/arena.h"
#include "common/base/assert.h"
#include "common/base/integers.h"
#include "common/base/memory.h"
#include "common/base/threshold.h"
#include "common/metadata/topic_partition.h"
#include "common/trace/trace.h"
#include "common/wire/error.h"
#include "storage-node/fetcher/replica_fetcher_private.h"
#include "storage-node/log/lost_records.h"
#include "storage-node/log/producers/producer_snapshot.h"
#include "wire/fetch.h"

#define FETCHER_CONNECT_TIMEOUT_MS 3000
#define FETCHER_RETRY_MIN_MS 10
/* Attempts to connect are logged once they have failed for a while, which a leader's orderly restart does not cause,
 * and then at long intervals. */
#define FETCHER_WARN_FIRST_NS (2 * NS_PER_SECOND)
#define FETCHER_WARN_AGAIN_NS (30 * NS_PER_SECOND)
/* The first Fetch version that carries the follower's broker epoch (KIP-903). */
#define FETCHER_VERSION_MIN 15
#define FETCHER_VERSION_MAX 18
/* Fetches in flight per connection: up to two wait at the leader while the others carry records or new offsets. */
#define FETCHER_FETCHES_MAX THRESHOLD("fetcher.in_flight", 4, 3, 3)
/* The most partitions that one fetch lists, and the most that are processed from a response in one loop iteration. */
#define FETCHER_PARTITIONS_AT_ONCE THRESHOLD("fetcher.partitions", 1024, 1, 4)
#define FETCHER_BYTES_AT_ONCE THRESHOLD("fetcher.bytes_per_turn", (size_t)1024 * 1024, 1, 1000)
/* An allowance for the work of both nodes on a fetch that lists the most partitions. */
#define FETCHER_LISTING_NS (10 * NS_PER_MS)
/* Fetching for a log directory pauses while more than this many responses of maximum size are not yet durable. */
#define FETCHERS_UNPERSISTED_MAX THRESHOLD("fetcher.unsynced_responses", 4, 0, 1)
/* Partitions with large responses pause from this part of that limit on. */
#define FETCHERS_HOLD_DIVISOR 2
/* Other partitions' responses wait in the connection behind those of a replica that is far behind, so it fetches only
 * this fraction of replica.fetch.max.bytes at a time, unless the round trip is what limits it. */
#define FETCHER_BACKFILL_DIVISOR 4
/* A partition may ask for as much as it copies in this many round trips. More would use the link better, but the other
 * partitions' responses wait behind its records. */
#define FETCHER_WINDOW_ROUND_TRIPS 4
/* An idle fetch waits for this fraction of replica.socket.timeout.ms. Its deadline is that of any fetch, so a dead
 * connection is noticed no later. */
#define FETCHER_IDLE_DIVISOR 2

/* A fetch request, and then its response until all of that is stored. */
struct fetcher_call {
    struct rpc_call call;
    struct replica_fetcher *fetcher;
    struct env_message message; /* resumes processing of the response in the next loop iteration */
    struct env_hook hook;       /* frees the call, after the iteration's writes have used its records */
    int32_t topic;              /* with `partition`: index of the next entry of the response to process */
    int32_t partition;
    uint32_t generation;        /* of its session */
};

static void fetcher_update(void *context);

static struct env *fetcher_env(const struct replica_fetcher *fetcher)
{
    return fetcher->fetchers->options.env;
}

/* --- connections --- */

static void fetcher_opened(void *context)
{
    struct replica_fetcher *fetcher = context;

    fetcher->warn_ns = 0;
    disconnected_nodes_remove(fetcher->fetchers->options.lost, fetcher->node_epoch);
    fetcher_update(fetcher);
}

static void fetcher_connect_failed(struct replica_fetcher *fetcher, enum status why)
{
    const uint64_t now_ns = env_now_ns(fetcher_env(fetcher));

    if (fetcher->warn_ns == 0) {
        fetcher->warn_ns = now_ns + FETCHER_WARN_FIRST_NS;
    } else if (now_ns >= fetcher->warn_ns) {
        fetcher->warn_ns = now_ns + FETCHER_WARN_AGAIN_NS;
        trace_warn("leader_unreachable", T_INT("leader", fetcher->node_id), T_TEXT("host", fetcher->host),
                   T_UINT("port", fetcher->port), T_STATUS("why", why));
    }
}

/* The next fetch starts a new session, in which all partitions are listed again. The most recently listed go first,
 * because commits are most likely to wait for them. */
static void fetcher_end_session(struct replica_fetcher *fetcher)
{
    struct list *link = fetcher->others.previous;

    memset(fetcher->orphans, 0, sizeof(fetcher->orphans));
    fetcher->must_restart = false;
    fetcher->generation++;
    fetcher->unanswered = 0;
    fetcher->session_id = 0;
    fetcher->session_epoch = 0;
    buffer_clear(&fetcher->forgotten);
    while (!list_empty(&fetcher->reports)) {
        list_remove(fetcher->reports.next);
    }
    while (link != &fetcher->others) {
        struct fetch_state *follow = LIST_ENTRY(link, struct fetch_state, link);

        link = link->previous;
        fetch_state_on_disconnect(follow);
    }
}

static void fetcher_closed(void *context, enum rpc_channel_state was, enum status why)
{
    struct replica_fetcher *fetcher = context;

    if (was == RPC_CHANNEL_OPEN) {
        trace_info("leader_lost", T_INT("leader", fetcher->node_id), T_STATUS("why", why));
        disconnected_nodes_add(fetcher->fetchers->options.lost, fetcher->node_epoch, fetcher_env(fetcher));
    } else if (was == RPC_CHANNEL_CONNECTING) {
        fetcher_connect_failed(fetcher, why);
    }
    fetcher_end_session(fetcher);
    if (fetcher->fetchers->stopping) {
        fetcher_update(fetcher); /* a stopping fetcher is freed once its connection is closed */
    } else {
        rpc_channel_retry(&fetcher->channel);
    }
}

/* This node's registration, if the current process made it; NULL if the image does not have that yet. */
static const struct broker_image *fetchers_own(const struct replica_fetchers *fetchers)
{
    const struct broker_image *own =
        fetchers->image != NULL ? image_broker(fetchers->image, fetchers->options.node_id) : NULL;

    return own != NULL && uuid_equal(own->incarnation_id, fetchers->options.incarnation_id) ? own : NULL;
}

/* The leader has no address while the image lacks either node; the next image triggers another attempt. */
static bool fetcher_address(void *context, struct rpc_client_options *client)
{
    struct replica_fetcher *fetcher = context;
    const struct replica_fetchers_options *options = &fetcher->fetchers->options;
    const struct broker_image *broker =
        fetchers_own(fetcher->fetchers) != NULL ? image_broker(fetcher->fetchers->image, fetcher->node_id) : NULL;
    const struct endpoint_image *endpoint =
        broker != NULL ? peer_endpoint_of(fetchers_own(fetcher->fetchers), broker, options->network.listener) : NULL;
    const char *why;

    if (endpoint == NULL) {
        if (broker != NULL) {
            trace_error("leader_unreachable", T_INT("leader", fetcher->node_id),
                        T_TEXT("why", "the two nodes have no listener name in common: check listeners and "
                                      "inter.broker.listener.name"));
        }
        return false;
    }
    why = peer_reach(endpoint, &options->network, fetcher->host, client);
    if (why != NULL) {
        trace_error("leader_unreachable", T_INT("leader", fetcher->node_id), T_TEXT("why", why));
        return false;
    }
    fetcher->node_epoch = broker->epoch;
    fetcher->port = client->port;
    return true;
}

/* --- responses --- */

static void fetcher_call_free(void *context)
{
    struct fetcher_call *call = context;
    struct replica_fetcher *fetcher = call->fetcher;

    if (rpc_channel_is_open(&fetcher->channel)) {
        rpc_call_reuse(&call->call, fetcher->channel.client);
    } else {
        rpc_call_leave(&call->call, fetcher_env(fetcher));
    }
    memory_free(call);
    fetcher->in_flight--;
    fetcher_update(fetcher);
}

/* Processes as much of the response as one loop iteration may. The logs borrow the records until they are written at
 * the end of the iteration, so the call is freed only then. */
static void fetcher_process(struct fetcher_call *call)
{
    const struct fetch_response *response = call->call.response;
    struct replica_fetchers *fetchers = call->fetcher->fetchers;
    size_t partitions = 0;
    size_t bytes = 0;

    for (; call->topic < response->responses_count; call->topic++, call->partition = 0) {
        const struct fetch_response_responses *topic = &response->responses[call->topic];

        for (; call->partition < topic->partitions_count; call->partition++) {
            const struct fetch_response_responses_partitions *result = &topic->partitions[call->partition];
            const struct partition *partition;
            struct fetch_state *follow;

            if (partitions++ >= FETCHER_PARTITIONS_AT_ONCE || bytes >= FETCHER_BYTES_AT_ONCE) {
                env_post(fetchers->options.env, &call->message);
                return;
            }
            bytes += result->records.size;
            partition = replica_set_find(fetchers->options.replicas, topic->topic_id, result->partition_index);
            follow = partition != NULL ? fetch_state_find(partition) : NULL;
            if (follow != NULL && follow->fetcher == call->fetcher && !fetchers->stopping &&
                call->generation == call->fetcher->generation) {
                fetch_state_on_response(follow, result);
            }
        }
    }
    env_hook_init(&call->hook, fetcher_call_free, call);
    env_at_turn_end(fetchers->options.env, &call->hook);
}

static void fetcher_resume(struct env_message *message)
{
    fetcher_process(CONTAINER_OF(message, struct fetcher_call, message));
}

static void fetcher_on_response(struct rpc_call *base)
{
    struct fetcher_call *call = CONTAINER_OF(base, struct fetcher_call, call);
    struct replica_fetcher *fetcher = call->fetcher;
    const struct fetch_response *response = base->response;
    const bool current = call->generation == fetcher->generation;

    fetcher->unanswered -= current ? 1 : 0;
    if (!current || base->status != STATUS_OK || !rpc_channel_is_open(&fetcher->channel)) {
        fetcher_call_free(call);
        return;
    }
    if (response->error_code != ERROR_NONE || response->session_id == 0 ||
        (fetcher->session_id != 0 && response->session_id != fetcher->session_id)) {
        trace_warn("leader_refuses_fetches", T_INT("leader", fetcher->node_id),
                   T_TEXT("why", response->error_code != ERROR_NONE ? kafka_error_name(response->error_code)
                                                                    : "the leader has no fetch session"));
        rpc_channel_close(&fetcher->channel);
        fetcher_call_free(call);
        return;
    }
    fetcher->session_id = response->session_id;
    rpc_channel_reset_backoff(&fetcher->channel);
    fetcher_process(call);
}

/* --- requests --- */

/* -1, which is not sent, stands for the fetch offset. */
static int64_t fetch_durable_offset(const struct fetch_state *follow)
{
    const int64_t durable_end = partition_kept_end(follow->partition);

    return durable_end < partition_log_end_offset(follow->partition->log) ? durable_end : -1;
}

/* The byte limit for the listing that is being sent. A partition gets one response per round trip, so a fixed limit
 * would cap its rate. The limit grows only while the round trip is a large part of the time between two listings: a
 * narrow link, a slow disk or a throttle keeps it small. */
static int32_t fetch_next_window(struct fetch_state *follow)
{
    const struct replica_fetchers_options *options = &follow->fetchers->options;
    const uint64_t now_ns = env_now_ns(options->env);
    const uint64_t span_ns = FETCHER_WINDOW_ROUND_TRIPS * rpc_client_round_trip_ns(follow->fetcher->channel.client);
    const double wanted = (double)follow->fetched * (double)span_ns / (double)(now_ns - follow->listed_ns + 1);
    const int32_t least = options->partition_bytes_max / (follow->backfilling ? FETCHER_BACKFILL_DIVISOR : 1);
    const int32_t most = options->partition_bytes_fixed ? options->partition_bytes_max : options->response_bytes_max;
    const int32_t window = wanted < most ? (int32_t)wanted : most;

    follow->fetched = 0;
    follow->listed_ns = now_ns;
    if (window > options->partition_bytes_max) {
        follow->fetcher->wide_until_ns = now_ns + (2 * span_ns);
    }
    return window > least ? window : least;
}

static void fetch_add_partition(struct fetch_state *follow, struct fetch_request_topics_partitions *partition)
{
    follow->fetch_epoch = follow->leader_epoch;
    partition->current_leader_epoch = follow->fetch_epoch;
    follow->sent_offset = fetch_state_offset(follow);
    partition->fetch_offset = follow->sent_offset;
    partition->durable_offset = fetch_durable_offset(follow);
    partition->last_fetched_epoch = partition_log_latest_epoch(follow->partition->log);
    follow->sent_start = partition_log_start_offset(follow->partition->log);
    if (follow->sent_start == partition_log_end_offset(follow->partition->log)) {
        follow->sent_start = partition->fetch_offset; /* an empty log starts at its fetch offset */
    }
    /* The leader gives up first records once every replica has reported that it lacks them. */
    partition->log_start_offset =
        follow->repair_offset >= 0 ? partition_log_first_present(follow->partition->log) : follow->sent_start;
    partition->matched_offset = takeover_matched_offset(follow);
    partition->cannot_write = follow->cannot_write;
    partition->bad_batch = follow->bad_batch;
    follow->bad_batch = false;
    partition->repair_offset = follow->repair_offset;
    if (follow->repair_offset >= 0) {
        partition->last_fetched_epoch = -1;
    } else if (fetch_state_wants_producers(follow)) {
        partition->producers_max_bytes = (int32_t)PRODUCER_SNAPSHOT_SIZE_MAX;
    }
    partition->partition_max_bytes = fetch_next_window(follow);
}

/* Adds an entry to the request, whose arrays have room for it; *next is the first unused one. */
static struct fetch_request_topics_partitions *fetch_add_entry(struct fetch_request *request,
                                                               struct fetch_request_topics_partitions **next,
                                                               const struct partition *partition)
{
    struct fetch_request_topics *topic = &request->topics[request->topics_count > 0 ? request->topics_count - 1 : 0];
    struct fetch_request_topics_partitions *entry = (*next)++;

    if (request->topics_count == 0 || !uuid_equal(topic->topic_id, partition->topic->id)) {
        topic = &request->topics[request->topics_count++];
        fetch_request_topics_init(topic);
        topic->topic_id = partition->topic->id;
        topic->partitions = entry;
    }
    topic->partitions_count++;
    fetch_request_topics_partitions_init(entry);
    entry->partition = partition->index;
    return entry;
}

static size_t fetch_count(const struct list *list)
{
    size_t count = 0;

    for (const struct list *link = list->next; link != list && count < FETCHER_PARTITIONS_AT_ONCE; link = link->next) {
        count++;
    }
    return count;
}

/* Adds the reports and the partitions that are due, at most FETCHER_PARTITIONS_AT_ONCE of each. */
static void fetch_add_partitions(struct replica_fetcher *fetcher, struct arena *arena, struct fetch_request *request)
{
    const size_t reports = fetch_count(&fetcher->reports);
    const size_t due = fetch_count(&fetcher->due);
    struct fetch_request_topics_partitions *next = arena_need(arena, reports + due, sizeof(*next));

    request->topics = arena_need(arena, reports + due, sizeof(*request->topics));
    for (size_t i = 0; i < reports; i++) {
        struct fetch_state *follow = LIST_ENTRY(list_take_first(&fetcher->reports), struct fetch_state, report_link);

        /* In any other state the partition will be listed again, with its durable end. */
        if (follow->partition->log == NULL) {
            fetch_state_on_disconnect(follow); /* a worker has the log: list it when it returns */
        } else if (follow->state == FETCH_STATE_REQUESTED) {
            struct fetch_request_topics_partitions *entry = fetch_add_entry(request, &next, follow->partition);

            entry->fetch_offset = follow->sent_offset;
            entry->durable_offset = fetch_durable_offset(follow);
            entry->durable_only = true;
        }
    }
    for (size_t i = 0; i < due; i++) {
        struct fetch_state *follow = LIST_ENTRY(list_take_first(&fetcher->due), struct fetch_state, link);

        list_append(&fetcher->others, &follow->link);
        /* One response can make a partition due, by moving its log start offset, and then pause or truncate it. */
        if (follow->state != FETCH_STATE_DUE) {
            continue;
        }
        follow->state = FETCH_STATE_REQUESTED;
        if (follow->partition->log != NULL && fetch_state_may_list(follow)) {
            fetch_add_partition(follow, fetch_add_entry(request, &next, follow->partition));
        } else {
            /* Since the partition became due, a worker has taken the log, the durability class was raised to fsync, or
             * the connection was replaced. It becomes due again when the log has returned and is durable. */
            fetch_state_on_disconnect(follow);
        }
    }
}

static void fetcher_forget(struct replica_fetcher *fetcher, const struct fetch_state *follow)
{
    const struct topic_partition forgotten = {follow->partition->topic->id, follow->partition->index};

    buffer_append(&fetcher->forgotten, &forgotten, sizeof(forgotten));
}

static void fetch_add_forgotten(struct replica_fetcher *fetcher, struct arena *arena, struct fetch_request *request)
{
    const struct topic_partition *forgotten = (const void *)fetcher->forgotten.data;
    const size_t count = fetcher->forgotten.size / sizeof(*forgotten);

    request->forgotten_topics_data = arena_need(arena, count, sizeof(*request->forgotten_topics_data));
    request->forgotten_topics_data_count = (int32_t)count;
    for (size_t i = 0; i < count; i++) {
        struct fetch_request_forgotten_topics_data *topic = &request->forgotten_topics_data[i];

        fetch_request_forgotten_topics_data_init(topic);
        topic->topic_id = forgotten[i].topic_id;
        topic->partitions = arena_need(arena, 1, sizeof(*topic->partitions));
        topic->partitions[0] = forgotten[i].index;
        topic->partitions_count = 1;
    }
    buffer_clear(&fetcher->forgotten);
}

/* One fetcher's share of replica.fetch.response.max.bytes, but at least replica.fetch.max.bytes. Those with wide
 * windows share it among themselves, so that idle fetchers do not slow a move down. That at most doubles the sum. */
static int32_t fetcher_bytes_max(const struct replica_fetcher *fetcher)
{
    const struct replica_fetchers *fetchers = fetcher->fetchers;
    const uint64_t now_ns = env_now_ns(fetcher_env(fetcher));
    int32_t sharers = (int32_t)fetchers->count;

    if (now_ns < fetcher->wide_until_ns) {
        LIST_EACH(link, &fetchers->fetchers)
        {
            sharers -= now_ns < LIST_ENTRY(link, struct replica_fetcher, link)->wide_until_ns ? 0 : 1;
        }
    }
    const int32_t share = fetchers->options.response_bytes_max / sharers;

    return share > fetchers->options.partition_bytes_max ? share : fetchers->options.partition_bytes_max;
}

/* How long a new connection may take to list a partition: it may have to wait for the running sync and that of its
 * tail, and for the fetches that list the other partitions. Never 0, which a leader of the previous release
 * takes for a follower that does not report it. */
static int32_t fetcher_reconnect_ms(const struct replica_fetcher *fetcher)
{
    const uint64_t listing_ns = rpc_client_round_trip_ns(fetcher->channel.client) + FETCHER_LISTING_NS;
    const uint64_t listings = fetcher->partition_count / (uint32_t)FETCHER_PARTITIONS_AT_ONCE;

    return 1 + rpc_client_reconnect_ms(fetcher->channel.client) +
           (int32_t)(((2 * fetcher->last_sync_ns) + (listings * listing_ns)) / NS_PER_MS);
}

/* The leader responds as soon as it has anything new, and decides nothing by an empty fetch, so that can wait long. But
 * it must end before the SASL session is renewed, which holds back later fetches until then. */
static int32_t fetcher_wait_ms(const struct replica_fetcher *fetcher, const struct fetch_request *request)
{
    const struct replica_fetchers_options *options = &fetcher->fetchers->options;

    if (fetcher->session_id == 0) {
        return 0; /* until the first response arrives, the partitions that are not listed count as disconnected */
    }
    if (options->wait_fixed || request->topics_count > 0 || fetcher->unanswered > 0) {
        return (int32_t)options->wait_ms;
    }
    const int64_t session_ms = (int64_t)(rpc_client_session_left_ns(fetcher->channel.client) / NS_PER_MS);

    return (int32_t)int64_max(options->wait_ms, int64_min(options->timeout_ms / FETCHER_IDLE_DIVISOR, session_ms));
}

static void fetcher_fetch(struct replica_fetcher *fetcher)
{
    const struct replica_fetchers_options *options = &fetcher->fetchers->options;
    const struct broker_image *own = fetchers_own(fetcher->fetchers);
    const int16_t version = rpc_client_version(fetcher->channel.client, API_FETCH, FETCHER_VERSION_MAX);
    struct fetch_request request;
    struct fetcher_call *call;
    struct arena arena;

    if (version < FETCHER_VERSION_MIN || own == NULL) {
        rpc_channel_close(&fetcher->channel);
        return;
    }
    arena_init(&arena, SIZE_MAX / 2);
    fetch_request_init(&request);
    request.replica_state.replica_id = options->node_id;
    request.replica_state.replica_epoch = own->epoch;
    request.reconnect_ms = fetcher_reconnect_ms(fetcher);
    request.min_bytes = 1;
    request.session_id = fetcher->session_id;
    request.session_epoch = fetcher->session_epoch;
    fetcher->session_epoch = fetcher->session_epoch == INT32_MAX ? 1 : fetcher->session_epoch + 1;
    fetch_add_partitions(fetcher, &arena, &request);
    if (fetcher->session_id == 0 && request.topics_count == 0 && !list_empty(&fetcher->others)) {
        /* The leader chooses the connection's loop by the first fetch. A new session has nothing to forget. */
        fetcher_forget(fetcher, LIST_ENTRY(fetcher->others.next, struct fetch_state, link));
    }
    fetch_add_forgotten(fetcher, &arena, &request);
    request.max_wait_ms = fetcher_wait_ms(fetcher, &request);
    request.max_bytes = fetcher_bytes_max(fetcher);
    call = memory_alloc_zero(1, sizeof(*call));
    call->fetcher = fetcher;
    call->generation = fetcher->generation;
    call->message.deliver = fetcher_resume;
    rpc_call_init(&call->call, fetcher_on_response, call);
    fetcher->in_flight++;
    fetcher->unanswered++;
    rpc_client_call(fetcher->channel.client, &call->call, API_FETCH, version, &request,
                    options->wait_ms + options->timeout_ms);
    arena_deinit(&arena);
}

static bool fetchers_are_full(const struct replica_fetchers *fetchers, uint16_t directory)
{
    return fetchers->unpersisted[directory] > FETCHERS_UNPERSISTED_MAX * (int64_t)fetchers->options.response_bytes_max;
}

/* How many more bytes the partitions with large responses may add to the backlog; negative: it has too many. */
static int64_t fetchers_room(const struct replica_fetchers *fetchers, uint16_t directory)
{
    return (FETCHERS_UNPERSISTED_MAX * (int64_t)fetchers->options.response_bytes_max / FETCHERS_HOLD_DIVISOR) -
           fetchers->unpersisted[directory];
}

bool fetchers_hold(struct fetch_state *follow, bool behind)
{
    const uint16_t directory = follow->fetcher->directory;

    if (fetchers_room(follow->fetchers, directory) >= 0) {
        return false;
    }
    follow->state = FETCH_STATE_PAUSED;
    list_append(&follow->fetchers->held[directory][behind], &follow->held_link);
    return true;
}

/* The two lists take turns, so that neither waits for the length of the other. A resumed partition may bring no
 * records, so all resume when no sync is left that would resume the others. */
static void fetchers_resume_held(struct replica_fetchers *fetchers, uint16_t directory)
{
    const struct list *held = fetchers->held[directory];
    int64_t room = fetchers_room(fetchers, directory);

    while ((room >= 0 || fetchers->unpersisted[directory] == 0) && !(list_empty(&held[0]) && list_empty(&held[1]))) {
        for (size_t i = 0; i < 2; i++) {
            if (!list_empty(&held[i])) {
                room -= fetchers->options.partition_bytes_max;
                fetch_state_continue(LIST_ENTRY(held[i].next, struct fetch_state, held_link));
            }
        }
    }
}

void fetchers_add_unpersisted(struct replica_fetchers *fetchers, uint16_t directory, int64_t bytes)
{
    const bool full = fetchers_are_full(fetchers, directory);

    fetchers->unpersisted[directory] += bytes;
    if (bytes < 0) {
        fetchers_resume_held(fetchers, directory);
    }
    if (full && !fetchers_are_full(fetchers, directory)) {
        LIST_EACH(link, &fetchers->fetchers)
        {
            fetcher_update(LIST_ENTRY(link, struct replica_fetcher, link));
        }
    }
}

static void fetcher_free(struct replica_fetcher *fetcher)
{
    rpc_channel_stop(&fetcher->channel, NULL, NULL);
    env_hook_cancel(&fetcher->hook);
    buffer_deinit(&fetcher->forgotten);
    list_remove(&fetcher->link);
    fetcher->fetchers->count--;
    memory_free(fetcher);
}

/* A fetcher pauses while its disk's backlog would fill up memory. Only one fetch is sent until the first response
 * provides the session id. */
static bool fetcher_may_fetch(const struct replica_fetcher *fetcher)
{
    return rpc_channel_is_open(&fetcher->channel) && !fetchers_are_full(fetcher->fetchers, fetcher->directory) &&
           fetcher->in_flight < FETCHER_FETCHES_MAX && (fetcher->session_id != 0 || fetcher->unanswered == 0);
}

/* Sends the fetches that are due. Runs at the end of the loop iteration, so that one request lists all partitions that
 * became durable in it. */
static void fetcher_run(void *context)
{
    struct replica_fetcher *fetcher = context;
    const bool wanted = !fetcher->fetchers->stopping && (!list_empty(&fetcher->due) || !list_empty(&fetcher->others));

    if (!wanted) {
        rpc_channel_close(&fetcher->channel);
        if (fetcher->channel.client == NULL && fetcher->in_flight == 0) {
            fetcher_free(fetcher);
        }
        return;
    }
    rpc_channel_connect(&fetcher->channel);
    if (rpc_channel_is_open(&fetcher->channel) && fetcher->must_restart) {
        fetcher_end_session(fetcher);
    }
    /* Keep one fetch waiting at the leader even if no partition is due. The session's first fetch is the exception: all
     * others wait for its response, so it is sent empty only to learn whether partitions must wait for their syncs. */
    const bool may_be_empty = fetcher->session_id != 0 || fetcher->fetchers->unpersisted[fetcher->directory] > 0;

    while (fetcher_may_fetch(fetcher) && ((fetcher->unanswered == 0 && may_be_empty) ||
                                          !list_empty(&fetcher->due) || !list_empty(&fetcher->reports) ||
                                          fetcher->forgotten.size > 0)) {
        fetcher_fetch(fetcher);
    }
}

static void fetcher_update(void *context)
{
    struct replica_fetcher *fetcher = context;

    env_at_turn_end(fetcher_env(fetcher), &fetcher->hook);
}

/* --- partitions --- */

static struct replica_fetcher *fetcher_create(struct replica_fetchers *fetchers, int32_t node_id, uint16_t directory)
{
    const struct rpc_channel_options channel = {
        .client_id = FETCHER_CLIENT_ID,
        .connect_timeout_ms = FETCHER_CONNECT_TIMEOUT_MS,
        .response_size_max = (uint32_t)fetchers->options.response_bytes_max +
                             (uint32_t)int64_max(fetchers->options.batch_bytes_max, PRODUCER_SNAPSHOT_SIZE_MAX),
        .backoff_min_ns = FETCHER_RETRY_MIN_MS * NS_PER_MS,
        .backoff_max_ns = fetchers->options.backoff_ms * NS_PER_MS,
        .first_retry_at_once = true,
        .address = fetcher_address, .opened = fetcher_opened, .closed = fetcher_closed, .retry_due = fetcher_update};
    struct replica_fetcher *fetcher = memory_alloc_zero(1, sizeof(*fetcher));

    fetcher->fetchers = fetchers;
    fetcher->node_id = node_id;
    fetcher->directory = directory;
    fetcher->node_epoch = -1;
    list_init(&fetcher->due);
    list_init(&fetcher->others);
    list_init(&fetcher->reports);
    buffer_init(&fetcher->forgotten);
    env_hook_init(&fetcher->hook, fetcher_run, fetcher);
    rpc_channel_init(&fetcher->channel, fetchers->options.env, &channel, fetcher);
    list_append(&fetchers->fetchers, &fetcher->link);
    fetchers->count++;
    return fetcher;
}

static size_t orphan_bit(const struct partition *partition)
{
    return topic_partition_hash(partition->topic->id, partition->index) % FETCHER_ORPHAN_BITS;
}

void fetcher_join(struct replica_fetchers *fetchers, int32_t node_id, struct fetch_state *follow)
{
    const uint16_t directory = follow->partition->directory;
    const size_t bit = orphan_bit(follow->partition);
    struct replica_fetcher *fetcher = NULL;

    LIST_EACH(link, &fetchers->fetchers)
    {
        struct replica_fetcher *each = LIST_ENTRY(link, struct replica_fetcher, link);

        if (each->node_id == node_id && each->directory == directory) {
            fetcher = each;
        }
    }
    follow->fetcher = fetcher != NULL ? fetcher : fetcher_create(fetchers, node_id, directory);
    follow->fetcher->partition_count++;
    /* The partition may have left this fetcher with a fetch pending. The leader's response to that old fetch would be
     * taken for the response to the next one, so the session must be replaced. */
    follow->fetcher->must_restart |= ((follow->fetcher->orphans[bit / 64] >> (bit % 64)) & 1) != 0;
    list_remove(&follow->link);
    list_append(&follow->fetcher->others, &follow->link);
    fetcher_update(follow->fetcher);
}

void fetcher_leave(struct fetch_state *follow)
{
    struct replica_fetcher *fetcher = follow->fetcher;

    list_remove(&follow->held_link);
    if (fetcher == NULL) {
        return;
    }
    if (fetcher->session_id != 0) {
        fetcher_forget(fetcher, follow);
    }
    /* In any state a response may be pending: a partition that reports a new log start offset is requested again before
     * the previous fetch has been answered. */
    if (rpc_channel_is_open(&fetcher->channel)) {
        const size_t bit = orphan_bit(follow->partition);

        fetcher->orphans[bit / 64] |= UINT64_C(1) << (bit % 64);
    }
    fetcher->partition_count--;
    follow->fetcher = NULL;
    list_remove(&follow->report_link);
    list_remove(&follow->link);
    list_append(&follow->fetchers->idle, &follow->link);
    fetcher_update(fetcher);
}

void fetcher_add_due(struct fetch_state *follow)
{
    follow->state = FETCH_STATE_DUE;
    ASSERT(list_empty(&follow->held_link));
    list_remove(&follow->report_link);
    list_remove(&follow->link);
    list_append(&follow->fetcher->due, &follow->link);
    fetcher_update(follow->fetcher);
}

void fetcher_add_report(struct fetch_state *follow)
{
    list_remove(&follow->report_link);
    list_append(&follow->fetcher->reports, &follow->report_link);
    fetcher_update(follow->fetcher);
}

/* --- all fetchers of a loop --- */

struct replica_fetchers *replica_fetchers_create(const struct replica_fetchers_options *options)
{
    struct replica_fetchers *fetchers = memory_alloc_zero(1, sizeof(*fetchers));

    fetchers->options = *options;
    fetchers->own_epoch = -1;
    list_init(&fetchers->fetchers);
    list_init(&fetchers->idle);
    for (size_t i = 0; i < REPLICA_DIRECTORIES_MAX; i++) {
        list_init(&fetchers->held[i][0]);
        list_init(&fetchers->held[i][1]);
    }
    return fetchers;
}

void replica_fetchers_stop(struct replica_fetchers *fetchers)
{
    fetchers->stopping = true;
    LIST_EACH(link, &fetchers->fetchers)
    {
        struct replica_fetcher *fetcher = LIST_ENTRY(link, struct replica_fetcher, link);

        list_move_all(&fetcher->others, &fetcher->due);
        while (!list_empty(&fetcher->others)) {
            struct fetch_state *follow = LIST_ENTRY(fetcher->others.next, struct fetch_state, link);

            env_timer_stop(fetchers->options.env, &follow->timer);
            fetcher_leave(follow);
        }
        fetcher_update(fetcher);
    }
}

bool replica_fetchers_idle(const struct replica_fetchers *fetchers)
{
    return list_empty(&fetchers->fetchers);
}

void replica_fetchers_destroy(struct replica_fetchers *fetchers)
{
    ASSERT(replica_fetchers_idle(fetchers));
    while (!list_empty(&fetchers->idle)) {
        fetch_state_free(LIST_ENTRY(fetchers->idle.next, struct fetch_state, link));
    }
    image_unref(fetchers->image);
    memory_free(fetchers);
}

void replica_fetchers_on_role_change(struct replica_fetchers *fetchers, struct partition *partition)
{
    struct fetch_state *follow = fetch_state_find(partition);

    if (follow == NULL) {
        if (partition->role.leader || partition->role.replica_count <= 1 || fetchers->stopping) {
            return;
        }
        follow = fetch_state_create(fetchers, partition);
    }
    fetch_state_update(follow);
}

/* A fetcher reconnects without back-off if its leader has a new registration or has just appeared in the image. All
 * fetchers do so if this node has a new registration. */
bool replica_fetchers_set_image(struct replica_fetchers *fetchers, const struct image *image)
{
    const struct broker_image *own;
    bool new_epoch;

    image_unref(fetchers->image);
    fetchers->image = image_ref(image);
    own = fetchers_own(fetchers);
    new_epoch = own != NULL && own->epoch != fetchers->own_epoch;
    fetchers->own_epoch = own != NULL ? own->epoch : -1;
    LIST_EACH(link, &fetchers->fetchers)
    {
        struct replica_fetcher *fetcher = LIST_ENTRY(link, struct replica_fetcher, link);
        const struct broker_image *broker = image_broker(image, fetcher->node_id);

        if (broker != NULL && (new_epoch || broker->epoch != fetcher->node_epoch)) {
            rpc_channel_reset(&fetcher->channel);
            fetcher_update(fetcher);
        }
    }
    return own != NULL;
}

/* Connections to the nodes that lead, and the fetches on them. */
#include "storage-node/fetcher/replica_fetcher.h"

#include "common/base/arena.h"
#include "common/base/assert.h"
#include "common/base/memory.h"
#include "common/base/threshold.h"
#include "common/rpc/client/client.h"
#include "common/trace/trace.h"
#include "common/wire/error.h"
#include "storage-node/fetcher/replica_fetcher_private.h"
#include "wire/fetch.h"

#define FEED_CLIENT_ID "replica"
#define FEED_CONNECT_TIMEOUT_MS 3000
#define FEED_RETRY_MIN_MS 10
/* Attempts to connect are logged once they have failed for a while, which a leader's orderly restart does not cause,
 * and then at long intervals. */
#define FEED_WARN_FIRST_NS (2 * NS_PER_SECOND)
#define FEED_WARN_AGAIN_NS (30 * NS_PER_SECOND)
/* The first version that says which life of a node fetches. */
#define FEED_VERSION_MIN 15
#define FEED_VERSION_MAX 18
/* One waits at the leader, the others bring or fetch. */
#define FEED_FETCHES_MAX THRESHOLD("fetcher.in_flight", 4, 2, 3)
/* Partitions that one fetch names, and that are taken from an answer in a turn. */
#define FEED_PARTITIONS_AT_ONCE THRESHOLD("fetcher.partitions", 1024, 1, 4)
#define FEED_BYTES_AT_ONCE THRESHOLD("fetcher.bytes_per_turn", (size_t)1024 * 1024, 1, 1000)
/* Of answers as large as they may be: what is being written and synced in a log directory while more is fetched. */
#define FEEDS_KEEPING_MAX THRESHOLD("fetcher.unsynced_responses", 4, 0, 1)

/* A fetch, and its answer until all of it is stored. */
struct feed_call {
    struct rpc_call call;
    struct leader_feed *feed;
    struct env_message message; /* goes on with the answer in the next turn */
    struct env_hook hook;       /* lets go of it, behind the turn's writes */
    int32_t topic;              /* where it is */
    int32_t partition;
};

static void feed_look(struct leader_feed *feed);

static struct env *feed_env(const struct leader_feed *feed)
{
    return feed->feeds->options.env;
}

static void feed_forget_all(struct leader_feed *feed)
{
    struct list *link;

    while ((link = list_take_first(&feed->forgotten)) != NULL) {
        memory_free(LIST_ENTRY(link, struct forgotten, link));
    }
}

/* --- connections --- */

static void feed_opened(void *context, struct rpc_client *client)
{
    struct leader_feed *feed = context;

    (void)client;
    feed->open = !feed->closing;
    feed->warn_ns = 0;
    lost_nodes_remove(feed->feeds->options.lost, feed->node_epoch);
    feed_look(feed);
}

static void feed_connect_failed(struct leader_feed *feed, enum status why)
{
    const uint64_t now_ns = env_now_ns(feed_env(feed));

    if (feed->warn_ns == 0) {
        feed->warn_ns = now_ns + FEED_WARN_FIRST_NS;
    } else if (now_ns >= feed->warn_ns) {
        feed->warn_ns = now_ns + FEED_WARN_AGAIN_NS;
        trace_warn("leader_unreachable", T_INT("leader", feed->node_id), T_TEXT("host", feed->host),
                   T_UINT("port", feed->port), T_STATUS("why", why));
    }
}

static void feed_closed(void *context, struct rpc_client *client, enum status why)
{
    struct leader_feed *feed = context;
    struct list *link = feed->others.next;

    (void)client;
    if (why != STATUS_OK && feed->open) {
        trace_info("leader_lost", T_INT("leader", feed->node_id), T_STATUS("why", why));
        lost_nodes_add(feed->feeds->options.lost, feed->node_epoch, feed_env(feed));
    } else if (why != STATUS_OK && !feed->closing) {
        feed_connect_failed(feed, why);
    }
    feed->client = NULL;
    feed->open = false;
    feed->closing = false;
    feed->owes = false;
    feed->spoiled = false;
    feed->session_id = 0;
    feed->session_epoch = 0;
    feed_forget_all(feed);
    while (link != &feed->others) {
        struct follow *follow = LIST_ENTRY(link, struct follow, link);

        link = link->next;
        follow_lost(follow);
    }
    if (feed->feeds->stopping) {
        feed_look(feed); /* that was what it waited for */
    } else {
        env_timer_start(feed_env(feed), &feed->retry, feed->retry_ms * NS_PER_MS);
        feed->retry_ms = feed->retry_ms > 0 ? feed->retry_ms * 2 : FEED_RETRY_MIN_MS;
        if (feed->retry_ms > feed->feeds->options.backoff_ms) {
            feed->retry_ms = feed->feeds->options.backoff_ms;
        }
    }
}

static const struct rpc_client_handler FEED_HANDLER = {.opened = feed_opened, .closed = feed_closed};

/* Ends the connection. The next one begins with a session in which nothing is open. */
static void feed_close(struct leader_feed *feed)
{
    if (feed->client != NULL && !feed->closing) {
        feed->closing = true;
        feed->open = false;
        rpc_client_close(feed->client);
    }
}

/* This node, as this process has registered it; NULL: the image does not have that yet. */
static const struct broker_image *feeds_own(const struct leader_feeds *feeds)
{
    const struct broker_image *own =
        feeds->image != NULL ? image_broker(feeds->image, feeds->options.node_id) : NULL;

    return own != NULL && uuid_equal(own->incarnation_id, feeds->options.incarnation_id) ? own : NULL;
}

/* Without an image that has both nodes the next one decides. */
static void feed_connect(struct leader_feed *feed)
{
    const struct leader_feeds_options *options = &feed->feeds->options;
    const struct broker_image *broker =
        feeds_own(feed->feeds) != NULL ? image_broker(feed->feeds->image, feed->node_id) : NULL;
    const struct endpoint_image *endpoint =
        broker != NULL ? peer_endpoint_of(feeds_own(feed->feeds), broker, options->way.listener) : NULL;
    struct rpc_client_options client = {
        .client_id = FEED_CLIENT_ID,
        .connect_timeout_ms = FEED_CONNECT_TIMEOUT_MS,
        .response_size_max = (uint32_t)options->answer_bytes_max + options->batch_bytes_max,
    };
    const char *why;

    if (endpoint == NULL) {
        if (broker != NULL) {
            trace_error("leader_unreachable", T_INT("leader", feed->node_id),
                        T_TEXT("why", "the two nodes have no listener name in common: check listeners and "
                                      "inter.broker.listener.name"));
        }
        return;
    }
    why = peer_reach(endpoint, &options->way, feed->host, &client);
    if (why != NULL) {
        trace_error("leader_unreachable", T_INT("leader", feed->node_id), T_TEXT("why", why));
        return;
    }
    feed->node_epoch = broker->epoch;
    feed->port = client.port;
    feed->client = rpc_client_open(feed_env(feed), &client, &FEED_HANDLER, feed);
}

/* --- answers --- */

static void feed_call_free(void *context)
{
    struct feed_call *call = context;
    struct leader_feed *feed = call->feed;

    if (feed->client != NULL && feed->open) {
        rpc_call_reuse(&call->call, feed->client);
    } else {
        rpc_call_leave(&call->call, feed_env(feed));
    }
    memory_free(call);
    feed->in_flight--;
    feed_look(feed);
}

/* Stores a part of the answer in this turn. What a log borrows of it is written at the turn's end. */
static void feed_work(struct feed_call *call)
{
    const struct fetch_response *response = call->call.response;
    struct leader_feeds *feeds = call->feed->feeds;
    size_t partitions = 0;
    size_t bytes = 0;

    for (; call->topic < response->responses_count; call->topic++, call->partition = 0) {
        const struct fetch_response_responses *topic = &response->responses[call->topic];

        for (; call->partition < topic->partitions_count; call->partition++) {
            const struct fetch_response_responses_partitions *answer = &topic->partitions[call->partition];
            const struct partition *partition;
            struct follow *follow;

            if (partitions++ >= FEED_PARTITIONS_AT_ONCE || bytes >= FEED_BYTES_AT_ONCE) {
                env_post(feeds->options.env, &call->message);
                return;
            }
            bytes += answer->records.size;
            partition = replica_set_find(feeds->options.replicas, topic->topic_id, answer->partition_index);
            follow = partition != NULL ? follow_find(partition) : NULL;
            if (follow != NULL && follow->feed == call->feed && !feeds->stopping) {
                follow_answered(follow, answer);
            }
        }
    }
    env_hook_init(&call->hook, feed_call_free, call);
    env_at_turn_end(feeds->options.env, &call->hook);
}

static void feed_work_on(struct env_message *message)
{
    feed_work(CONTAINER_OF(message, struct feed_call, message));
}

static void feed_answered(struct rpc_call *base)
{
    struct feed_call *call = CONTAINER_OF(base, struct feed_call, call);
    struct leader_feed *feed = call->feed;
    const struct fetch_response *response = base->response;

    feed->unanswered--;
    if (base->status != STATUS_OK || !feed->open) {
        feed_call_free(call);
        return;
    }
    if (response->error_code != ERROR_NONE || response->session_id == 0 ||
        (feed->session_id != 0 && response->session_id != feed->session_id)) {
        trace_warn("leader_refuses_fetches", T_INT("leader", feed->node_id),
                   T_TEXT("why", response->error_code != ERROR_NONE ? kafka_error_name(response->error_code)
                                                                    : "the leader has no fetch session"));
        feed_close(feed);
        feed_call_free(call);
        return;
    }
    feed->session_id = response->session_id;
    feed->retry_ms = 0;
    feed_work(call);
}

/* --- fetches --- */

static void fetch_name_partition(struct follow *follow, struct fetch_request_topics_partitions *partition)
{
    const struct leader_feeds_options *options = &follow->feeds->options;

    fetch_request_topics_partitions_init(partition);
    partition->partition = follow->partition->index;
    follow->fetch_epoch = follow->leader_epoch;
    partition->current_leader_epoch = follow->fetch_epoch;
    partition->fetch_offset = follow_offset(follow);
    partition->last_fetched_epoch = partition_log_latest_epoch(follow->partition->log);
    follow->said_start = partition_log_start_offset(follow->partition->log);
    if (follow->said_start == partition_log_end_offset(follow->partition->log)) {
        follow->said_start = partition->fetch_offset; /* an empty log begins where it goes on */
    }
    partition->log_start_offset = follow->said_start;
    partition->partition_max_bytes = options->partition_bytes_max;
}

/* Names what is due, as much as one fetch may. */
static void fetch_name(struct leader_feed *feed, struct arena *arena, struct fetch_request *request)
{
    struct fetch_request_topics_partitions *partitions;
    struct fetch_request_topics *topic = NULL;
    size_t count = 0;

    LIST_EACH(link, &feed->due)
    {
        count++;
        if (count == FEED_PARTITIONS_AT_ONCE) {
            break;
        }
    }
    partitions = arena_need(arena, count, sizeof(*partitions));
    request->topics = arena_need(arena, count, sizeof(*request->topics));
    for (size_t i = 0; i < count; i++) {
        struct follow *follow = LIST_ENTRY(list_take_first(&feed->due), struct follow, link);
        const struct uuid topic_id = follow->partition->topic->id;

        follow->state = FOLLOW_NAMED;
        list_append(&feed->others, &follow->link);
        if (follow->partition->log == NULL) {
            follow_lost(follow); /* a worker has taken the log since it became due: it is named when it is back */
            continue;
        }
        if (topic == NULL || !uuid_equal(topic->topic_id, topic_id)) {
            topic = &request->topics[request->topics_count++];
            fetch_request_topics_init(topic);
            topic->topic_id = topic_id;
            topic->partitions = partitions;
        }
        topic->partitions_count++;
        fetch_name_partition(follow, partitions++);
    }
}

static void fetch_forget(struct leader_feed *feed, struct arena *arena, struct fetch_request *request)
{
    size_t count = 0;
    struct list *link;

    LIST_EACH(each, &feed->forgotten)
    {
        count++;
    }
    request->forgotten_topics_data = arena_need(arena, count, sizeof(*request->forgotten_topics_data));
    while ((link = list_take_first(&feed->forgotten)) != NULL) {
        struct forgotten *forgotten = LIST_ENTRY(link, struct forgotten, link);
        struct fetch_request_forgotten_topics_data *topic =
            &request->forgotten_topics_data[request->forgotten_topics_data_count++];
        int32_t *partition = arena_need(arena, 1, sizeof(*partition));

        fetch_request_forgotten_topics_data_init(topic);
        *partition = forgotten->partition;
        topic->topic_id = forgotten->topic_id;
        topic->partitions = partition;
        topic->partitions_count = 1;
        memory_free(forgotten);
    }
}

/* All leaders of a loop together may send so much at a time. */
static int32_t feed_bytes_max(const struct leader_feeds *feeds)
{
    const int32_t share = feeds->options.answer_bytes_max / (int32_t)feeds->count;

    return share > feeds->options.partition_bytes_max ? share : feeds->options.partition_bytes_max;
}

static void feed_fetch(struct leader_feed *feed)
{
    const struct leader_feeds_options *options = &feed->feeds->options;
    const struct broker_image *own = feeds_own(feed->feeds);
    const int16_t version = rpc_client_version(feed->client, API_FETCH, FEED_VERSION_MAX);
    struct fetch_request request;
    struct feed_call *call;
    struct arena arena;

    if (version < FEED_VERSION_MIN || own == NULL) {
        feed_close(feed);
        return;
    }
    arena_init(&arena, SIZE_MAX / 2);
    fetch_request_init(&request);
    request.replica_state.replica_id = options->node_id;
    request.replica_state.replica_epoch = own->epoch;
    request.max_wait_ms = (int32_t)options->wait_ms;
    request.min_bytes = 1;
    request.max_bytes = feed_bytes_max(feed->feeds);
    request.session_id = feed->session_id;
    request.session_epoch = feed->session_epoch;
    feed->session_epoch = feed->session_epoch == INT32_MAX ? 1 : feed->session_epoch + 1;
    fetch_name(feed, &arena, &request);
    fetch_forget(feed, &arena, &request);
    call = memory_alloc_zero(1, sizeof(*call));
    call->feed = feed;
    call->message.deliver = feed_work_on;
    rpc_call_init(&call->call, feed_answered, call);
    feed->in_flight++;
    feed->unanswered++;
    rpc_client_call(feed->client, &call->call, API_FETCH, version, &request, options->wait_ms + options->timeout_ms);
    arena_deinit(&arena);
}

static bool feeds_are_full(const struct leader_feeds *feeds, uint16_t directory)
{
    return feeds->keeping[directory] > FEEDS_KEEPING_MAX * (int64_t)feeds->options.answer_bytes_max;
}

void feeds_keep(struct leader_feeds *feeds, uint16_t directory, int64_t bytes)
{
    const bool full = feeds_are_full(feeds, directory);

    feeds->keeping[directory] += bytes;
    if (full && !feeds_are_full(feeds, directory)) {
        LIST_EACH(link, &feeds->feeds)
        {
            feed_look(LIST_ENTRY(link, struct leader_feed, link));
        }
    }
}

static void feed_free(struct leader_feed *feed)
{
    env_timer_stop(feed_env(feed), &feed->retry);
    env_hook_cancel(&feed->hook);
    feed_forget_all(feed);
    list_remove(&feed->link);
    feed->feeds->count--;
    memory_free(feed);
}

/* Not while its disk is so far behind that memory would fill up. Before the first answer the session has no name. */
static bool feed_may_fetch(const struct leader_feed *feed)
{
    return feed->open && !feeds_are_full(feed->feeds, feed->directory) && feed->in_flight < FEED_FETCHES_MAX &&
           (feed->session_id != 0 || feed->unanswered == 0);
}

/* Sends what is due; at the turn's end, so that one fetch names all that the turn has kept. */
static void feed_run(void *context)
{
    struct leader_feed *feed = context;
    const bool wanted = !feed->feeds->stopping && (!list_empty(&feed->due) || !list_empty(&feed->others));

    if (!wanted) {
        feed_close(feed);
        if (feed->client == NULL && feed->in_flight == 0) {
            feed_free(feed);
        }
        return;
    }
    if (feed->client == NULL && !env_timer_active(&feed->retry)) {
        feed_connect(feed);
    }
    if (feed->open && feed->spoiled) {
        feed_close(feed);
    }
    /* One always waits at the leader; but the first, behind which all others wait, is not sent for nothing. */
    while (feed_may_fetch(feed) && ((feed->unanswered == 0 && feed->session_id != 0) || !list_empty(&feed->due) ||
                                    !list_empty(&feed->forgotten))) {
        feed_fetch(feed);
    }
}

static void feed_look(struct leader_feed *feed)
{
    env_at_turn_end(feed_env(feed), &feed->hook);
}

static void feed_try_again(void *context)
{
    feed_look(context);
}

/* --- partitions --- */

static struct leader_feed *feed_create(struct leader_feeds *feeds, int32_t node_id, uint16_t directory)
{
    struct leader_feed *feed = memory_alloc_zero(1, sizeof(*feed));

    feed->feeds = feeds;
    feed->node_id = node_id;
    feed->directory = directory;
    feed->node_epoch = -1;
    list_init(&feed->due);
    list_init(&feed->others);
    list_init(&feed->forgotten);
    env_hook_init(&feed->hook, feed_run, feed);
    env_timer_init(&feed->retry, feed_try_again, feed);
    list_init(&feed->link);
    list_append(&feeds->feeds, &feed->link);
    feeds->count++;
    return feed;
}

void feed_join(struct leader_feeds *feeds, int32_t node_id, struct follow *follow)
{
    const uint16_t directory = follow->partition->directory;
    struct leader_feed *feed = NULL;

    LIST_EACH(link, &feeds->feeds)
    {
        struct leader_feed *each = LIST_ENTRY(link, struct leader_feed, link);

        if (each->node_id == node_id && each->directory == directory) {
            feed = each;
        }
    }
    follow->feed = feed != NULL ? feed : feed_create(feeds, node_id, directory);
    /* It may be back, and its first answer one for what it asked before. */
    follow->feed->spoiled = follow->feed->spoiled || (follow->feed->owes && follow->owed);
    list_remove(&follow->link);
    list_append(&follow->feed->others, &follow->link);
    feed_look(follow->feed);
}

void feed_leave(struct follow *follow)
{
    struct leader_feed *feed = follow->feed;

    if (feed == NULL) {
        return;
    }
    if (feed->session_id != 0) {
        struct forgotten *forgotten = memory_alloc_zero(1, sizeof(*forgotten));

        forgotten->topic_id = follow->partition->topic->id;
        forgotten->partition = follow->partition->index;
        list_init(&forgotten->link);
        list_append(&feed->forgotten, &forgotten->link);
    }
    if (follow->state == FOLLOW_NAMED) {
        feed->owes = true;
        follow->owed = true;
    }
    follow->feed = NULL;
    list_remove(&follow->link);
    list_append(&follow->feeds->idle, &follow->link);
    feed_look(feed);
}

void feed_add_due(struct follow *follow)
{
    follow->state = FOLLOW_DUE;
    list_remove(&follow->link);
    list_append(&follow->feed->due, &follow->link);
    feed_look(follow->feed);
}

/* --- of a loop --- */

struct leader_feeds *leader_feeds_create(const struct leader_feeds_options *options)
{
    struct leader_feeds *feeds = memory_alloc_zero(1, sizeof(*feeds));

    feeds->options = *options;
    feeds->own_epoch = -1;
    list_init(&feeds->feeds);
    list_init(&feeds->idle);
    return feeds;
}

void leader_feeds_stop(struct leader_feeds *feeds)
{
    feeds->stopping = true;
    LIST_EACH(link, &feeds->feeds)
    {
        struct leader_feed *feed = LIST_ENTRY(link, struct leader_feed, link);

        list_move_all(&feed->others, &feed->due);
        while (!list_empty(&feed->others)) {
            struct follow *follow = LIST_ENTRY(feed->others.next, struct follow, link);

            env_timer_stop(feeds->options.env, &follow->timer);
            feed_leave(follow);
        }
        feed_look(feed);
    }
}

bool leader_feeds_idle(const struct leader_feeds *feeds)
{
    return list_empty(&feeds->feeds);
}

void leader_feeds_destroy(struct leader_feeds *feeds)
{
    ASSERT(leader_feeds_idle(feeds));
    while (!list_empty(&feeds->idle)) {
        follow_free(LIST_ENTRY(feeds->idle.next, struct follow, link));
    }
    image_unref(feeds->image);
    memory_free(feeds);
}

void leader_feeds_look(struct leader_feeds *feeds, struct partition *partition)
{
    struct follow *follow = follow_find(partition);

    if (follow == NULL) {
        if (partition->role.leader || partition->role.replica_count <= 1 || feeds->stopping) {
            return;
        }
        follow = follow_create(feeds, partition);
    }
    follow_look(follow);
}

/* A node that has registered anew, or is known now, is tried at once; all of them if it is this one. */
void leader_feeds_set_image(struct leader_feeds *feeds, const struct image *image)
{
    const struct broker_image *own;
    bool anew;

    image_unref(feeds->image);
    feeds->image = image_ref(image);
    own = feeds_own(feeds);
    anew = own != NULL && own->epoch != feeds->own_epoch;
    feeds->own_epoch = own != NULL ? own->epoch : -1;
    LIST_EACH(link, &feeds->feeds)
    {
        struct leader_feed *feed = LIST_ENTRY(link, struct leader_feed, link);
        const struct broker_image *broker = image_broker(image, feed->node_id);

        if (broker != NULL && (anew || broker->epoch != feed->node_epoch)) {
            feed->retry_ms = 0;
            env_timer_stop(feed_env(feed), &feed->retry);
            feed_close(feed);
            feed_look(feed);
        }
    }
}

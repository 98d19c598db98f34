/* The leader's side of replication (KIP-227, KIP-903). A follower's Fetch acknowledges what it has made durable, and
 * the response carries the records it lacks.
 *
 *     home loop      keeps the connection's session; sends each position to the loop that owns its partition
 *     owning loops   fetch_subscription.c: apply the positions and report what is new
 *     home loop      the first result completes the waiting fetch; later ones are queued for the next fetch
 *
 * Nodes with the same number of loops give a partition the same loop. The connection then moves there with its first
 * fetch, and no message crosses loops.
 *
 * A fetch names only the partitions that have changed, and its cost depends only on those. It does not wait for other
 * requests of its connection. Two fetches may wait at a time; a third completes the oldest with what is available. */
#include "common/base/assert.h"
#include "common/base/memory.h"
#include "common/rpc/server/migration.h"
#include "common/wire/error.h"
#include "storage-node/server/fetch/fetch_handlers.h"
#include "storage-node/server/fetch/fetch_subscriber.h"
#include "storage-node/server/fetch/response_builder.h"
#include "wire/fetch.h"

/* The first version that carries the follower's broker epoch. */
#define REPLICA_FETCH_VERSION 15
#define REPLICA_WAIT_MAX_MS 30000
/* Fetches that may wait at a time. With only one, each acknowledgement would cost an empty response. */
#define REPLICA_FETCHES_WAITING 2

struct replica_session {
    struct fetch_subscriber reader;
    int32_t id;
    int32_t epoch;               /* of the next request */
    /* Oldest first. */
    struct rpc_request *waiting[REPLICA_FETCHES_WAITING];
    uint32_t waiting_count;
    int64_t bytes_max; /* of a response */
    uint64_t wait_ns;
    struct env_timer timer; /* max_wait_ms of the oldest fetch */
};

/* --- responses --- */

/* Completes the oldest waiting fetch with the queued results that fit into max_bytes. */
static void session_respond(struct replica_session *session)
{
    struct rpc_request *request = session->waiting[0];
    struct fetch_response *response = request->response;
    struct response_builder builder;
    const struct fetch_result *report;
    int64_t left = session->bytes_max;

    session->waiting_count--;
    memmove(session->waiting, session->waiting + 1, session->waiting_count * sizeof(struct rpc_request *));
    if (session->waiting_count > 0) {
        env_timer_start(session->reader.home->env, &session->timer, session->wait_ns);
    } else {
        env_timer_stop(session->reader.home->env, &session->timer);
    }
    response->session_id = session->id;
    response->pipelined = true;
    response_builder_init(&builder, request, fetch_subscriber_count(&session->reader));
    while ((report = fetch_subscriber_take(&session->reader, request, &left)) != NULL) {
        builder.topic = NULL;
        for (const struct fetch_result_item *item = report->items; item < report->items + report->count; item++) {
            response_builder_add(&builder, STRING_NULL, item->topic_id, item->partition, &item->result);
        }
        session->reader.home->traffic.copied_out += (uint64_t)report->bytes;
    }
    request->cancel = NULL;
    rpc_request_complete(request);
}

static void session_timed_out(void *context)
{
    session_respond(context);
}

static void replica_fetch_cancel(struct rpc_request *request)
{
    struct replica_session *session = request->handler_state;

    while (session->waiting_count > 0) {
        session_respond(session);
    }
}

/* --- the session --- */

static void session_reported(struct fetch_subscriber *reader)
{
    struct replica_session *session = CONTAINER_OF(reader, struct replica_session, reader);

    if (session->waiting_count > 0) {
        session_respond(session);
    }
    if (session->waiting_count > 0) {
        fetch_subscriber_send_updates(reader, true, session->bytes_max); /* for the fetch that still waits */
    }
}

static void session_ended(struct fetch_subscriber *reader)
{
    memory_free(CONTAINER_OF(reader, struct replica_session, reader));
}

/* Ends a session whose connection has closed or has started a new session. */
static void session_gone(void *context)
{
    struct replica_session *session = context;

    if (session == NULL) {
        return;
    }
    while (session->waiting_count > 0) {
        session_respond(session);
    }
    fetch_subscriber_end(&session->reader);
}

/* --- requests --- */

/* Sends the request's positions to the owning loops. Forgotten partitions go first: if the leadership went away and
 * came back between two fetches, the request both forgets and names the partition. In the other order the partition
 * would be dropped while the follower waits for its records. */
static void session_send_positions(struct replica_session *session, const struct fetch_request *body)
{
    for (int32_t i = 0; i < body->forgotten_topics_data_count; i++) {
        const struct fetch_request_forgotten_topics_data *topic = &body->forgotten_topics_data[i];

        for (int32_t j = 0; j < topic->partitions_count; j++) {
            fetch_subscriber_add_position(&session->reader, &(struct fetch_position){.topic_id = topic->topic_id,
                                                                                     .partition = topic->partitions[j],
                                                                                     .forget = true});
        }
    }
    for (int32_t i = 0; i < body->topics_count; i++) {
        const struct fetch_request_topics *topic = &body->topics[i];

        for (int32_t j = 0; j < topic->partitions_count; j++) {
            struct fetch_position position = fetch_position_of(topic->topic_id, &topic->partitions[j]);

            position.reconnect_ms = body->reconnect_ms > 0 ? (uint32_t)body->reconnect_ms : 0;
            fetch_subscriber_add_position(&session->reader, &position);
        }
    }
    fetch_subscriber_send_updates(&session->reader, true, body->max_bytes);
}

/* Validates the follower's id and broker epoch. A higher epoch than this node knows is accepted, because the follower's
 * registration may be newer than this node's metadata. */
static int16_t check_follower(const struct rpc_request *request)
{
    const struct fetch_request *body = request->body;
    const struct broker_image *broker =
        image_broker(shard_of_request(request)->image, body->replica_state.replica_id);

    if (request->version < REPLICA_FETCH_VERSION || broker == NULL) {
        return ERROR_CLUSTER_AUTHORIZATION_FAILED;
    }
    return body->replica_state.replica_epoch < broker->epoch ? ERROR_STALE_BROKER_EPOCH : ERROR_NONE;
}

static struct replica_session *session_create(struct rpc_request *request)
{
    const struct fetch_request *body = request->body;
    struct shard *home = shard_of_request(request);
    struct replica_session *session = memory_alloc_zero(1, sizeof(*session));

    session->reader = (struct fetch_subscriber){.home = home,
                                                .follower_id = body->replica_state.replica_id,
                                                .broker_epoch = body->replica_state.replica_epoch,
                                                .reported = session_reported,
                                                .ended = session_ended};
    fetch_subscriber_init(&session->reader);
    session->id = (int32_t)(env_random(home->env) % INT32_MAX) + 1;
    env_timer_init(&session->timer, session_timed_out, session);
    return session;
}

/* Finds the session that the request continues, or creates one for session epoch 0. */
static int16_t find_session(struct rpc_request *request, struct replica_session **session)
{
    const struct fetch_request *body = request->body;
    void **slot = rpc_request_session(request, RPC_SESSION_SERVER, session_gone);

    if (body->session_epoch == 0) {
        session_gone(*slot);
        *slot = session_create(request);
    }
    *session = *slot;
    /* A session is bound to one broker epoch. A follower may start fetching before it learns the epoch of its new
     * registration. If the session went on, the positions sent until then would keep the old epoch, and the follower
     * would never be added to the ISR of those partitions. */
    if (*session == NULL || (body->session_epoch != 0 && body->session_id != (*session)->id) ||
        body->replica_state.replica_epoch != (*session)->reader.broker_epoch) {
        return ERROR_FETCH_SESSION_ID_NOT_FOUND;
    }
    if (body->session_epoch != (*session)->epoch) {
        return ERROR_INVALID_FETCH_SESSION_EPOCH;
    }
    (*session)->epoch = (*session)->epoch == INT32_MAX ? 1 : (*session)->epoch + 1;
    return ERROR_NONE;
}

/* The shard that owns more than half of the partitions that the request names, or else the request's own. A follower
 * with another number of loops names partitions of many shards, and its connections stay spread evenly. */
static struct shard *main_owner(struct rpc_request *request)
{
    const struct fetch_request *body = request->body;
    struct shard *home = shard_of_request(request);
    uint32_t *counts = arena_need(&request->arena, home->count, sizeof(*counts));
    uint32_t total = 0;

    for (int32_t i = 0; i < body->topics_count; i++) {
        for (int32_t j = 0; j < body->topics[i].partitions_count; j++, total++) {
            counts[shard_of(home, body->topics[i].topic_id, body->topics[i].partitions[j].partition)]++;
        }
    }
    for (int32_t i = 0; i < body->forgotten_topics_data_count; i++) {
        const struct fetch_request_forgotten_topics_data *topic = &body->forgotten_topics_data[i];

        for (int32_t j = 0; j < topic->partitions_count; j++, total++) {
            counts[shard_of(home, topic->topic_id, topic->partitions[j])]++;
        }
    }
    for (uint32_t i = 0; i < home->count; i++) {
        if (counts[i] > total / 2) {
            return shard_at(home, i);
        }
    }
    return home;
}

void handle_replica_fetch(struct rpc_request *request)
{
    const struct fetch_request *body = request->body;
    struct fetch_response *response = request->response;
    const int32_t wait_ms = body->max_wait_ms < REPLICA_WAIT_MAX_MS ? body->max_wait_ms : REPLICA_WAIT_MAX_MS;
    struct replica_session *session = NULL;

    if (body->session_epoch == 0) {
        const struct shard *owner = main_owner(request);

        if (owner != shard_of_request(request) && rpc_request_migrate(request, owner->server)) {
            return;
        }
    }
    response->error_code = check_follower(request);
    if (response->error_code == ERROR_NONE) {
        response->error_code = find_session(request, &session);
    }
    if (response->error_code != ERROR_NONE) {
        rpc_request_complete(request);
        return;
    }
    if (session->waiting_count == REPLICA_FETCHES_WAITING) {
        session_respond(session);
    }
    session->waiting[session->waiting_count++] = request;
    session->wait_ns = wait_ms > 0 ? (uint64_t)wait_ms * NS_PER_MS : 0;
    session->bytes_max = body->max_bytes;
    request->cancel = replica_fetch_cancel;
    request->handler_state = session;
    if (session->waiting_count == 1) {
        env_timer_start(session->reader.home->env, &session->timer, session->wait_ns);
    }
    session_send_positions(session, body);
    if (session->waiting_count > 0 && !list_empty(&session->reader.reports)) {
        session_respond(session);
    }
}

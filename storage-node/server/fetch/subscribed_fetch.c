/* Serves a consumer's fetch session (KIP-227) of thousands of partitions, at a cost that depends only on what changed.
 *
 *     home loop      sends the owning loops the positions of the partitions that the request names, and of those in
 *                    the last response, which the client may want again
 *     owning loops   fetch_subscription.c: report the partitions that have records or an error
 *     home loop      the first result with anything new for the client completes the fetch
 *
 * An error is checked again with every fetch, but sent at most once per max_wait_ms: a client that got it in every
 * response would fetch in a busy loop. It is repeated because it may have changed, or the client may have discarded the
 * response. */
#include "common/base/memory.h"
#include "common/base/threshold.h"
#include "common/wire/error.h"
#include "storage-node/server/fetch/fetch_session.h"
#include "storage-node/server/fetch/fetch_subscriber.h"
#include "storage-node/server/fetch/response_builder.h"
#include "storage-node/server/fetch/subscribed_fetch.h"
#include "storage-node/server/shard/replica_selector.h"
#include "storage-node/server/shard/shard.h"
#include "wire/fetch.h"

/* With fewer partitions it is cheaper to read them all. */
#define SUBSCRIBE_PARTITIONS_MIN THRESHOLD("fetch.news_partitions", 32, 1, 3)
/* A client that hardly waits expects the current state, not the results that were queued after its last fetch. */
#define SUBSCRIBE_WAIT_MIN_MS 10

struct consumer {
    struct session_reader base;
    struct fetch_subscriber reader;
    struct fetch_session *session;
    struct rpc_request *request; /* the waiting fetch; NULL: none */
    struct env_timer timer;      /* max_wait_ms of the waiting fetch */
    struct list unserved;        /* of struct session_partition that this node does not serve */
    int64_t unserved_at;         /* offset of the metadata image that `unserved` is based on */
    uint64_t arrived_ns;         /* when the last fetch arrived */
    uint64_t expires_ns;         /* when the last fetch's max_wait_ms ends */
    uint32_t response;           /* the number of the response being built */
    bool positions_sent;         /* all positions of the request have been sent */
    bool complete_early;         /* respond as soon as `positions_sent` is set */
};

bool subscribed_fetch_applies(const struct rpc_request *request, const struct fetch_session *session)
{
    const struct fetch_request *body = request->body;

    return body->session_epoch > 0 && session->by_partition.count >= SUBSCRIBE_PARTITIONS_MIN && body->min_bytes <= 1 &&
           body->max_wait_ms >= SUBSCRIBE_WAIT_MIN_MS && body->isolation_level == 0 &&
           !replica_selector_applies(shard_of_request(request), body->rack_id);
}

/* --- the response --- */

/* Finds the session's partition for a result item. If the session uses topic names and the topic was deleted, the
 * metadata no longer maps its id to a name, so the session is searched. */
static struct session_partition *consumer_find(const struct consumer *consumer, const struct fetch_result_item *item)
{
    const struct topic_image *topic = image_topic_by_id(consumer->reader.home->image, item->topic_id);

    if (topic != NULL || consumer->session->uses_topic_ids) {
        return fetch_session_find(consumer->session, topic != NULL ? topic_image_name(topic) : STRING_NULL,
                                  item->topic_id, item->partition);
    }
    LIST_EACH(link, &consumer->session->partitions)
    {
        struct session_partition *partition = LIST_ENTRY(link, struct session_partition, link);

        if (partition->position.partition == item->partition &&
            uuid_equal(partition->position.topic_id, item->topic_id)) {
            return partition;
        }
    }
    return NULL;
}

static bool consumer_error_is_due(const struct consumer *consumer, const struct session_partition *partition)
{
    return !partition->sent_error || consumer->arrived_ns >= partition->error_due_ns;
}

static void response_add_error(struct response_builder *builder, const struct consumer *consumer,
                               struct session_partition *partition, int16_t error)
{
    const struct read_result result = read_result_of(error);

    response_builder_add(builder, partition->topic, partition->topic_id, partition->position.partition, &result);
    partition->sent_error = true;
    partition->error_due_ns = consumer->expires_ns;
    partition->sent_high_watermark = -1;
}

/* Refines an owning loop's NOT_LEADER_OR_FOLLOWER with the metadata, which may show that the topic is unknown. */
static int16_t consumer_error(const struct consumer *consumer, const struct session_partition *partition, int16_t error)
{
    const struct shard *home = consumer->reader.home;
    const struct topic_image *topic;
    struct partition_image row;
    int16_t known;

    if (error != ERROR_NOT_LEADER_OR_FOLLOWER) {
        return error;
    }
    known = shard_resolve(home, home->image, consumer->session->uses_topic_ids ? STRING_NULL : partition->topic,
                          partition->topic_id, partition->position.partition, &topic, &row);
    return known != ERROR_NONE ? known : error;
}

/* Adds a result item to the response, unless the client has changed its fetch offset since or the response already has
 * the partition. */
static void response_add_item(struct response_builder *builder, struct consumer *consumer,
                              const struct fetch_result_item *item)
{
    struct session_partition *partition = consumer_find(consumer, item);
    struct topic_traffic *traffic;

    if (partition == NULL || partition->position.offset != item->offset || partition->answer == consumer->response) {
        return;
    }
    fetch_session_name(consumer->session, partition); /* the position stays unless the next fetch changes it */
    if (item->result.error != ERROR_NONE) {
        if (consumer_error_is_due(consumer, partition)) {
            partition->answer = consumer->response;
            response_add_error(builder, consumer, partition, consumer_error(consumer, partition, item->result.error));
        }
        return;
    }
    partition->answer = consumer->response;
    traffic = traffic_of(&consumer->reader.home->traffic, item->topic_id);
    traffic->fetches++;
    traffic->bytes_out += item->result.slice.size;
    response_builder_add(builder, partition->topic, partition->topic_id, partition->position.partition, &item->result);
    partition->sent_error = false;
    partition->sent_high_watermark = item->result.high_watermark;
    partition->sent_log_start_offset = item->result.log_start_offset;
}

static uint32_t consumer_count_unserved(const struct consumer *consumer)
{
    uint32_t count = 0;

    LIST_EACH(link, &consumer->unserved)
    {
        count += consumer_error_is_due(consumer, LIST_ENTRY(link, struct session_partition, named_link)) ? 1 : 0;
    }
    return count;
}

/* Adds the errors that are due and the queued results to the response. */
static void consumer_fill(struct consumer *consumer, struct response_builder *builder)
{
    int64_t left = ((const struct fetch_request *)consumer->request->body)->max_bytes;
    const struct fetch_result *report;

    consumer->response++;
    response_builder_init(builder, consumer->request,
                          fetch_subscriber_count(&consumer->reader) + consumer_count_unserved(consumer));
    LIST_EACH(link, &consumer->unserved)
    {
        struct session_partition *partition = LIST_ENTRY(link, struct session_partition, named_link);

        if (consumer_error_is_due(consumer, partition)) {
            response_add_error(builder, consumer, partition, partition->resolved_error);
        }
    }
    while ((report = fetch_subscriber_take(&consumer->reader, consumer->request, &left)) != NULL) {
        for (uint32_t i = 0; i < report->count; i++) {
            response_add_item(builder, consumer, &report->items[i]);
        }
    }
}

/* Completes the waiting fetch if there is anything to send or `anyway` is set. Otherwise requests more results. */
static void consumer_respond(struct consumer *consumer, bool anyway)
{
    struct rpc_request *request = consumer->request;
    const struct fetch_request *body = request->body;
    struct response_builder builder;

    consumer_fill(consumer, &builder);
    if (builder.topic == NULL && !anyway) {
        fetch_subscriber_release(request);
        fetch_subscriber_send_updates(&consumer->reader, true, body->max_bytes);
        return;
    }
    consumer->request = NULL;
    env_timer_stop(consumer->reader.home->env, &consumer->timer);
    request->cancel = NULL;
    response_builder_complete(&builder, consumer->session);
}

/* --- the fetch --- */

static void consumer_reported(struct fetch_subscriber *reader)
{
    struct consumer *consumer = CONTAINER_OF(reader, struct consumer, reader);

    if (consumer->request != NULL && consumer->positions_sent) {
        consumer_respond(consumer, false);
    }
}

static void consumer_timed_out(void *context)
{
    struct consumer *consumer = context;

    consumer->complete_early = true;
    if (consumer->positions_sent) {
        consumer_respond(consumer, true);
    }
}

static void consumer_cancel(struct rpc_request *request)
{
    struct consumer *consumer = request->handler_state;

    if (consumer->request == request) {
        consumer_timed_out(consumer);
    }
}

/* Queues the partition's position for its owning loop, or puts the partition on `unserved`. */
static void consumer_add_position(struct consumer *consumer, struct session_partition *partition)
{
    const struct shard *home = consumer->reader.home;
    /* As in Kafka, a partition that was added to the session is reported once even if it has no records. */
    const bool lacks_watermark = partition->sent_high_watermark < 0 && partition->error_due_ns == 0;
    struct fetch_position position;
    const struct topic_image *topic;
    struct partition_image row;

    partition->resolved_at = image_offset(home->image);
    partition->resolved_error = shard_resolve_for(consumer->request, ACL_READ, home->image,
                                                  consumer->session->uses_topic_ids ? STRING_NULL : partition->topic,
                                                  partition->topic_id, partition->position.partition, &topic, &row);
    if (topic != NULL) {
        partition->position.topic_id = topic_image_id(topic);
    }
    if (partition->resolved_error != ERROR_NONE) {
        list_append(&consumer->unserved, &partition->named_link);
        return;
    }
    position = partition->position;
    position.wants_watermark = lacks_watermark;
    fetch_subscriber_add_position(&consumer->reader, &position);
}

static void consumer_send_positions(struct rpc_request *request)
{
    struct consumer *consumer = request->handler_state;
    const struct fetch_request *body = request->body;
    int32_t left = FETCH_SESSION_UPDATE_MAX;

    while (left-- > 0 && !list_empty(&consumer->session->named)) {
        consumer_add_position(
            consumer, LIST_ENTRY(list_take_first(&consumer->session->named), struct session_partition, named_link));
    }
    if (!list_empty(&consumer->session->named)) {
        fetch_subscriber_send_updates(&consumer->reader, false, 0);
        rpc_request_run_later(request, consumer_send_positions);
        return;
    }
    consumer->positions_sent = true;
    fetch_subscriber_send_updates(&consumer->reader, true, body->max_bytes);
    if (consumer->complete_early || !list_empty(&consumer->reader.reports) || consumer_count_unserved(consumer) > 0) {
        consumer_respond(consumer, consumer->complete_early);
    }
}

/* --- the session's subscription --- */

static void consumer_forget(struct session_reader *base, const struct session_partition *partition)
{
    struct consumer *consumer = CONTAINER_OF(base, struct consumer, base);
    struct fetch_position position = partition->position;

    if (partition->resolved_error == ERROR_NONE) {
        position.forget = true;
        fetch_subscriber_add_position(&consumer->reader, &position);
    }
}

static void consumer_end(struct session_reader *base)
{
    struct consumer *consumer = CONTAINER_OF(base, struct consumer, base);

    if (consumer->request != NULL) {
        consumer_respond(consumer, true);
    }
    /* The session's partitions outlive this list's head, which is freed at once if no loop has a subscription. */
    list_move_all(&consumer->session->named, &consumer->unserved);
    fetch_subscriber_end(&consumer->reader);
}

static void consumer_ended(struct fetch_subscriber *reader)
{
    memory_free(CONTAINER_OF(reader, struct consumer, reader));
}

static struct consumer *consumer_create(struct shard *home, struct fetch_session *session)
{
    struct consumer *consumer = memory_alloc_zero(1, sizeof(*consumer));

    consumer->base = (struct session_reader){.forget = consumer_forget, .end = consumer_end};
    consumer->reader = (struct fetch_subscriber){
        .home = home, .follower_id = -1, .broker_epoch = -1, .reported = consumer_reported, .ended = consumer_ended};
    fetch_subscriber_init(&consumer->reader);
    consumer->session = session;
    list_init(&consumer->unserved);
    env_timer_init(&consumer->timer, consumer_timed_out, consumer);
    return consumer;
}

void subscribed_fetch_serve(struct rpc_request *request, struct fetch_session *session)
{
    struct shard *home = shard_of_request(request);
    const struct fetch_request *body = request->body;
    struct consumer *consumer;

    if (session->news == NULL) {
        fetch_session_set_reader(session, &consumer_create(home, session)->base);
    }
    consumer = CONTAINER_OF(session->news, struct consumer, base);
    if (consumer->unserved_at != image_offset(home->image)) {
        consumer->unserved_at = image_offset(home->image);
        list_move_all(&session->named, &consumer->unserved);
    }
    consumer->request = request;
    consumer->arrived_ns = env_now_ns(home->env);
    consumer->expires_ns = consumer->arrived_ns + (uint64_t)body->max_wait_ms * NS_PER_MS;
    consumer->positions_sent = false;
    consumer->complete_early = rpc_request_is_deserted(request);
    request->release = fetch_subscriber_release;
    request->release_context = NULL;
    request->cancel = consumer_cancel;
    request->handler_state = consumer;
    env_timer_start(home->env, &consumer->timer, (uint64_t)body->max_wait_ms * NS_PER_MS);
    consumer_send_positions(request);
}

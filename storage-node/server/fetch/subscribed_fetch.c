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
#define NEWS_PARTITIONS_MIN THRESHOLD("fetch.news_partitions", 32, 1, 3)
/* A client that hardly waits expects the current state, not the results that were queued after its last fetch. */
#define NEWS_WAIT_MIN_MS 10

struct fetch_news {
    struct session_news base;
    struct fetch_subscriber reader;
    struct fetch_session *session;
    struct rpc_request *request; /* the waiting fetch; NULL: none */
    struct env_timer timer;      /* max_wait_ms of the waiting fetch */
    struct list unserved;        /* of struct session_partition that this node does not serve */
    int64_t unserved_at;         /* offset of the metadata image that `unserved` is based on */
    uint64_t arrived_ns;         /* when the last fetch arrived */
    uint64_t expires_ns;         /* when the last fetch's max_wait_ms ends */
    uint32_t answer;             /* the number of the response being built */
    bool taken_in;               /* all positions of the request have been sent */
    bool hurry;                  /* respond as soon as `taken_in` is set */
};

bool subscribed_fetch_applies(const struct rpc_request *request, const struct fetch_session *session)
{
    const struct fetch_request *body = request->body;

    return body->session_epoch > 0 && session->by_partition.count >= NEWS_PARTITIONS_MIN && body->min_bytes <= 1 &&
           body->max_wait_ms >= NEWS_WAIT_MIN_MS && body->isolation_level == 0 &&
           !replica_selector_applies(shard_of_request(request), body->rack_id);
}

/* --- the response --- */

/* Finds the session's partition for a result item. If the session uses topic names and the topic was deleted, the
 * metadata no longer maps its id to a name, so the session is searched. */
static struct session_partition *news_find(const struct fetch_news *news, const struct fetch_result_item *item)
{
    const struct topic_image *topic = image_topic_by_id(news->reader.home->image, item->topic_id);

    if (topic != NULL || news->session->uses_topic_ids) {
        return fetch_session_find(news->session, topic != NULL ? topic_image_name(topic) : STRING_NULL, item->topic_id,
                                  item->partition);
    }
    LIST_EACH(link, &news->session->partitions)
    {
        struct session_partition *partition = LIST_ENTRY(link, struct session_partition, link);

        if (partition->partition == item->partition && uuid_equal(partition->real_topic_id, item->topic_id)) {
            return partition;
        }
    }
    return NULL;
}

static bool news_error_is_due(const struct fetch_news *news, const struct session_partition *partition)
{
    return !partition->sent_error || news->arrived_ns >= partition->error_due_ns;
}

static void response_add_error(struct response_builder *builder, const struct fetch_news *news,
                               struct session_partition *partition, int16_t error)
{
    const struct read_result result = read_result_of(error);

    response_builder_add(builder, partition->topic, partition->topic_id, partition->partition, &result);
    partition->sent_error = true;
    partition->error_due_ns = news->expires_ns;
    partition->sent_high_watermark = -1;
}

/* Refines an owning loop's NOT_LEADER_OR_FOLLOWER with the metadata, which can tell that the topic is unknown. */
static int16_t news_error(const struct fetch_news *news, const struct session_partition *partition, int16_t error)
{
    const struct shard *home = news->reader.home;
    const struct topic_image *topic;
    struct partition_image row;
    int16_t known;

    if (error != ERROR_NOT_LEADER_OR_FOLLOWER) {
        return error;
    }
    known = shard_resolve(home, home->image, news->session->uses_topic_ids ? STRING_NULL : partition->topic,
                          partition->topic_id, partition->partition, &topic, &row);
    return known != ERROR_NONE ? known : error;
}

/* Adds a result item to the response, unless the client has changed its fetch offset since or the response already has
 * the partition. */
static void response_add_item(struct response_builder *builder, struct fetch_news *news,
                              const struct fetch_result_item *item)
{
    struct session_partition *partition = news_find(news, item);
    struct topic_traffic *traffic;

    if (partition == NULL || partition->fetch_offset != item->offset || partition->answer == news->answer) {
        return;
    }
    fetch_session_name(news->session, partition); /* the position stays unless the next fetch changes it */
    if (item->result.error != ERROR_NONE) {
        if (news_error_is_due(news, partition)) {
            partition->answer = news->answer;
            response_add_error(builder, news, partition, news_error(news, partition, item->result.error));
        }
        return;
    }
    partition->answer = news->answer;
    traffic = traffic_of(&news->reader.home->traffic, item->topic_id);
    traffic->fetches++;
    traffic->bytes_out += item->result.slice.size;
    response_builder_add(builder, partition->topic, partition->topic_id, partition->partition, &item->result);
    partition->sent_error = false;
    partition->sent_high_watermark = item->result.high_watermark;
    partition->sent_log_start_offset = item->result.log_start_offset;
}

static uint32_t news_count_unserved(const struct fetch_news *news)
{
    uint32_t count = 0;

    LIST_EACH(link, &news->unserved)
    {
        count += news_error_is_due(news, LIST_ENTRY(link, struct session_partition, named_link)) ? 1 : 0;
    }
    return count;
}

/* Adds the errors that are due and the queued results to the response. */
static void news_fill(struct fetch_news *news, struct response_builder *builder)
{
    int64_t left = ((const struct fetch_request *)news->request->body)->max_bytes;
    const struct fetch_result *report;

    news->answer++;
    response_builder_init(builder, news->request, fetch_subscriber_count(&news->reader) + news_count_unserved(news));
    LIST_EACH(link, &news->unserved)
    {
        struct session_partition *partition = LIST_ENTRY(link, struct session_partition, named_link);

        if (news_error_is_due(news, partition)) {
            response_add_error(builder, news, partition, partition->resolved_error);
        }
    }
    while ((report = fetch_subscriber_take(&news->reader, news->request, &left)) != NULL) {
        for (uint32_t i = 0; i < report->count; i++) {
            response_add_item(builder, news, &report->items[i]);
        }
    }
}

/* Completes the waiting fetch if there is anything to send or `anyway` is set. Otherwise requests more results. */
static void news_answer(struct fetch_news *news, bool anyway)
{
    struct rpc_request *request = news->request;
    struct response_builder builder;

    news_fill(news, &builder);
    if (builder.topic == NULL && !anyway) {
        fetch_subscriber_release(request);
        fetch_subscriber_send_updates(&news->reader, true, ((const struct fetch_request *)request->body)->max_bytes);
        return;
    }
    news->request = NULL;
    env_timer_stop(news->reader.home->env, &news->timer);
    request->cancel = NULL;
    response_builder_complete(&builder, news->session);
}

/* --- the fetch --- */

static void news_reported(struct fetch_subscriber *reader)
{
    struct fetch_news *news = CONTAINER_OF(reader, struct fetch_news, reader);

    if (news->request != NULL && news->taken_in) {
        news_answer(news, false);
    }
}

static void news_time_is_up(void *context)
{
    struct fetch_news *news = context;

    news->hurry = true;
    if (news->taken_in) {
        news_answer(news, true);
    }
}

static void news_cancel(struct rpc_request *request)
{
    struct fetch_news *news = request->cancel_context;

    if (news->request == request) {
        news_time_is_up(news);
    }
}

/* Queues the partition's position for its owning loop, or puts the partition on `unserved`. */
static void news_name(struct fetch_news *news, struct session_partition *partition)
{
    const struct shard *home = news->reader.home;
    /* As in Kafka, a partition that was added to the session is reported once even if it has no records. */
    const bool lacks_watermark = partition->sent_high_watermark < 0 && partition->error_due_ns == 0;
    const struct topic_image *topic;
    struct partition_image row;

    partition->resolved_at = image_offset(home->image);
    partition->resolved_error =
        shard_resolve(home, home->image, news->session->uses_topic_ids ? STRING_NULL : partition->topic,
                      partition->topic_id, partition->partition, &topic, &row);
    if (topic != NULL) {
        partition->real_topic_id = topic_image_id(topic);
    }
    if (partition->resolved_error != ERROR_NONE) {
        list_append(&news->unserved, &partition->named_link);
        return;
    }
    fetch_subscriber_add_position(&news->reader,
                                  &(struct fetch_position){.topic_id = partition->real_topic_id,
                                                           .partition = partition->partition,
                                                           .leader_epoch = partition->current_leader_epoch,
                                                           .last_fetched_epoch = partition->last_fetched_epoch,
                                                           .bytes_max = partition->partition_max_bytes,
                                                           .offset = partition->fetch_offset,
                                                           .wants_watermark = lacks_watermark});
}

static void news_take_in(struct rpc_request *request)
{
    struct fetch_news *news = request->cancel_context;
    const struct fetch_request *body = request->body;
    int32_t left = FETCH_SESSION_UPDATE_MAX;

    while (left-- > 0 && !list_empty(&news->session->named)) {
        news_name(news, LIST_ENTRY(list_take_first(&news->session->named), struct session_partition, named_link));
    }
    if (!list_empty(&news->session->named)) {
        fetch_subscriber_send_updates(&news->reader, false, 0);
        rpc_request_run_later(request, news_take_in);
        return;
    }
    news->taken_in = true;
    fetch_subscriber_send_updates(&news->reader, true, body->max_bytes);
    if (news->hurry || !list_empty(&news->reader.reports) || news_count_unserved(news) > 0) {
        news_answer(news, news->hurry);
    }
}

/* --- the session's subscription --- */

static void news_forget(struct session_news *base, const struct session_partition *partition)
{
    struct fetch_news *news = CONTAINER_OF(base, struct fetch_news, base);

    if (partition->resolved_error == ERROR_NONE) {
        fetch_subscriber_add_position(&news->reader, &(struct fetch_position){.topic_id = partition->real_topic_id,
                                                                              .partition = partition->partition,
                                                                              .forget = true});
    }
}

static void news_end(struct session_news *base)
{
    struct fetch_news *news = CONTAINER_OF(base, struct fetch_news, base);

    if (news->request != NULL) {
        news_answer(news, true);
    }
    /* The session's partitions outlive this list's head, which is freed at once if no loop has a subscription. */
    list_move_all(&news->session->named, &news->unserved);
    fetch_subscriber_end(&news->reader);
}

static void news_ended(struct fetch_subscriber *reader)
{
    memory_free(CONTAINER_OF(reader, struct fetch_news, reader));
}

static struct fetch_news *news_create(struct shard *home, struct fetch_session *session)
{
    struct fetch_news *news = memory_alloc_zero(1, sizeof(*news));

    news->base = (struct session_news){.forget = news_forget, .end = news_end};
    news->reader = (struct fetch_subscriber){
        .home = home, .follower_id = -1, .broker_epoch = -1, .reported = news_reported, .ended = news_ended};
    fetch_subscriber_init(&news->reader);
    news->session = session;
    list_init(&news->unserved);
    env_timer_init(&news->timer, news_time_is_up, news);
    return news;
}

void subscribed_fetch_serve(struct rpc_request *request, struct fetch_session *session)
{
    struct shard *home = shard_of_request(request);
    const struct fetch_request *body = request->body;
    struct fetch_news *news;

    if (session->news == NULL) {
        fetch_session_set_news(session, &news_create(home, session)->base);
    }
    news = CONTAINER_OF(session->news, struct fetch_news, base);
    if (news->unserved_at != image_offset(home->image)) {
        news->unserved_at = image_offset(home->image);
        list_move_all(&session->named, &news->unserved);
    }
    news->request = request;
    news->arrived_ns = env_now_ns(home->env);
    news->expires_ns = news->arrived_ns + (uint64_t)body->max_wait_ms * NS_PER_MS;
    news->taken_in = false;
    news->hurry = rpc_request_is_deserted(request);
    request->release = fetch_subscriber_release;
    request->release_context = NULL;
    request->cancel = news_cancel;
    request->cancel_context = news;
    env_timer_start(home->env, &news->timer, (uint64_t)body->max_wait_ms * NS_PER_MS);
    news_take_in(request);
}

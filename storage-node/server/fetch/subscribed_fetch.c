/* Serves a consumer's fetch session (KIP-227) of thousands of partitions, at a cost that depends only on what changed.
 *
 *     home loop      sends the owning loops the positions of the partitions that the request names, and of those in
 *                    the last response, which the client may want again
 *     owning loops   fetch_subscription.c: report the partitions that have records, new offsets or an error
 *     home loop      keeps the newest result of each partition, and responds when they hold min_bytes of records or
 *                    something that cannot wait, or when max_wait_ms has passed
 *
 * A result that does not complete the fetch is acknowledged with a position that says what the home loop has, so that
 * the partition is reported again when it has more. As in Kafka, new offsets without records do not end the wait.
 *
 * An error is checked again with every fetch, but sent at most once per max_wait_ms: a client that got it in every
 * response would fetch in a busy loop. It is repeated because it may have changed, or the client may have discarded the
 * response. */
#include "common/base/memory.h"
#include "common/base/threshold.h"
#include "common/rpc/server/auth/reauthorize.h"
#include "common/rpc/server/quota/throttling.h"
#include "common/wire/error.h"
#include "storage-node/server/fetch/fetch.h"
#include "storage-node/server/fetch/fetch_session.h"
#include "storage-node/server/fetch/fetch_subscriber.h"
#include "storage-node/server/fetch/response_builder.h"
#include "storage-node/server/fetch/subscribed_fetch.h"
#include "storage-node/server/shard/replica_selector.h"
#include "storage-node/server/shard/shard.h"
#include "wire/fetch.h"

/* With few partitions a subscription saves little (decision 57). */
#define SUBSCRIBE_PARTITIONS_MIN THRESHOLD("fetch.news_partitions", 32, 1, 3)
/* A client that hardly waits expects the current state, not the results that were queued after its last fetch. */
#define SUBSCRIBE_WAIT_MIN_MS 10
/* Results that no fetch takes for so long are dropped with their subscriptions, which the next fetch creates again. The
 * session of a client that has gone would otherwise hold deleted segments and downloaded chunks until its eviction. */
#define SUBSCRIBE_IDLE_NS ((uint64_t)THRESHOLD("fetch.idle_results_ms", 30000, 10, 1000) * NS_PER_MS)

/* One partition of the response that is being collected. Lives in the request's arena, and owns its result. */
struct response_entry {
    struct response_entry *next;
    struct session_partition *partition; /* valid until the response is built */
    struct read_result result;
};

/* The fetch that waits. Its entries start at the request's `release_context`. */
struct waiting_fetch {
    struct rpc_request *request; /* NULL: no fetch waits */
    struct response_entry *last;
    size_t entries;
    size_t slices; /* entries with records */
    int64_t bytes; /* of those records */
    int64_t min_bytes;
    int64_t bytes_max;
    uint64_t arrived_ns;
    uint64_t expires_ns; /* when its max_wait_ms ends */
    bool positions_sent; /* all positions of the request have been sent */
    bool urgent;         /* respond as soon as `positions_sent` is set */
};

struct consumer {
    struct session_reader base;
    struct fetch_subscriber reader;
    struct fetch_session *session;
    struct waiting_fetch fetch;
    struct env_timer timer; /* max_wait_ms of the waiting fetch; without one, the time left to queued results */
    struct list unserved;   /* of struct session_partition that this node does not serve */
    int64_t resolved_at;    /* offset of the metadata image that `unserved` and the selected replicas are based on */
    uint64_t rack;          /* a keyed hash of the rack for which replicas are selected; 0: none are */
};

bool subscribed_fetch_applies(const struct rpc_request *request, const struct fetch_session *session)
{
    const struct fetch_request *body = request->body;

    return body->session_epoch > 0 && session->by_partition.count >= SUBSCRIBE_PARTITIONS_MIN && body->min_bytes > 0 &&
           body->max_wait_ms >= SUBSCRIBE_WAIT_MIN_MS;
}

/* Queues the partition's position for its owning loop, with what the client or the waiting fetch already has. */
static void consumer_add_position(struct consumer *consumer, const struct session_partition *partition)
{
    const struct read_result *held = partition->entry != NULL ? &partition->entry->result : NULL;
    struct fetch_position position = partition->position;

    position.has_records = held != NULL && held->slice.size > 0;
    position.known_watermark = held != NULL ? held->high_watermark : partition->sent_high_watermark;
    position.log_start = held != NULL ? held->log_start_offset : partition->sent_log_start_offset;
    fetch_subscriber_add_position(&consumer->reader, &position);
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

static void consumer_release(struct rpc_request *request)
{
    for (struct response_entry *entry = request->release_context; entry != NULL; entry = entry->next) {
        read_result_release(&entry->result);
    }
}

/* Makes the result the partition's entry, in place of an older one, and takes over its slice and aborted
 * transactions. */
static void waiting_put(struct waiting_fetch *fetch, struct session_partition *partition, struct read_result *result)
{
    struct response_entry *entry = partition->entry;

    if (entry == NULL) {
        entry = arena_need(&fetch->request->arena, 1, sizeof(*entry));
        entry->partition = partition;
        partition->entry = entry;
        if (fetch->last != NULL) {
            fetch->last->next = entry;
        } else {
            fetch->request->release_context = entry;
        }
        fetch->last = entry;
        fetch->entries++;
    }
    fetch->bytes += (int64_t)result->slice.size - (int64_t)entry->result.slice.size;
    fetch->slices -= entry->result.slice.size > 0 ? 1 : 0;
    fetch->slices += result->slice.size > 0 ? 1 : 0;
    read_result_release(&entry->result);
    entry->result = *result;
    *result = read_result_of(ERROR_NONE);
}

static void waiting_put_error(struct waiting_fetch *fetch, struct session_partition *partition, int16_t error)
{
    if (!partition->sent_error || fetch->arrived_ns >= partition->error_due_ns) {
        struct read_result result = read_result_of(error);

        waiting_put(fetch, partition, &result);
        fetch->urgent = true;
    }
}

/* Whether a result without an error completes the fetch, however few bytes it has. */
static bool waiting_is_ended_by(const struct waiting_fetch *fetch, const struct session_partition *partition,
                                const struct read_result *result)
{
    const bool added = partition->sent_high_watermark < 0 && partition->error_due_ns == 0;

    /* With `has_more` the slice is limited by its size or its segment, so waiting would not make it larger. */
    return result->diverging_epoch >= 0 || result->preferred_replica >= 0 ||
           (result->slice.size > 0 && result->has_more) ||
           (added && result->high_watermark >= 0 && fetch->min_bytes == 1);
}

/* Each slice holds a file open until the response is sent, so their number is limited as in fetch.c. */
static bool consumer_is_due(const struct consumer *consumer)
{
    const struct waiting_fetch *fetch = &consumer->fetch;

    return fetch->urgent || fetch->bytes >= fetch->min_bytes ||
           fetch->slices >= (size_t)FETCH_SLICES_MAX * consumer->reader.home->count;
}

/* Takes a result item for the response, unless the client has changed its fetch offset or this node has stopped serving
 * the partition since. In both cases the owning loop gets a new position without this item's help. */
static void consumer_take_item(struct consumer *consumer, struct fetch_result_item *item)
{
    struct session_partition *partition = consumer_find(consumer, item);
    struct waiting_fetch *fetch = &consumer->fetch;

    if (partition == NULL || partition->position.offset != item->offset || partition->resolved_error != ERROR_NONE) {
        return;
    }
    fetch_session_name(consumer->session, partition); /* the position stays unless the next fetch changes it */
    if (item->result.error != ERROR_NONE) {
        waiting_put_error(fetch, partition, consumer_error(consumer, partition, item->result.error));
        return;
    }
    fetch->urgent = fetch->urgent || waiting_is_ended_by(fetch, partition, &item->result);
    waiting_put(fetch, partition, &item->result);
    if (!consumer_is_due(consumer)) {
        consumer_add_position(consumer, partition);
    }
}

/* Takes the queued results that fit. The first one with records always does, so that an oversized batch cannot stall
 * the client. One that does not fit completes the fetch, and is the first of the next. */
static void consumer_take_results(struct consumer *consumer)
{
    struct waiting_fetch *fetch = &consumer->fetch;
    struct fetch_result *report;

    while ((report = fetch_subscriber_pop(&consumer->reader,
                                          fetch->bytes > 0 ? fetch->bytes_max - fetch->bytes : INT64_MAX)) != NULL) {
        for (uint32_t i = 0; i < report->count; i++) {
            consumer_take_item(consumer, &report->items[i]);
        }
        fetch_result_free(report);
    }
    fetch->urgent = fetch->urgent || !list_empty(&consumer->reader.reports);
}

/* Adds the entry to the response, and notes in the session what the client is told. */
static void consumer_send_entry(struct consumer *consumer, struct response_builder *builder,
                                const struct response_entry *entry)
{
    struct shard *home = consumer->reader.home;
    struct session_partition *partition = entry->partition;
    const struct read_result *result = &entry->result;

    response_builder_add(builder, partition->topic, partition->topic_id, partition->position.partition, result);
    partition->entry = NULL;
    partition->sent_error = result->error != ERROR_NONE;
    partition->sent_high_watermark = result->high_watermark;
    partition->sent_log_start_offset = result->log_start_offset;
    if (partition->sent_error) {
        partition->error_due_ns = consumer->fetch.expires_ns;
    }
    if (!partition->sent_error || image_topic_by_id(home->image, partition->position.topic_id) != NULL) {
        struct topic_traffic *traffic = traffic_of(&home->traffic, partition->position.topic_id);

        traffic->fetches++;
        traffic->errors += partition->sent_error ? 1 : 0;
        traffic->fetches_failed += traffic_is_failure(result->error) ? 1 : 0;
        traffic->bytes_out += result->slice.size;
    }
}

/* While no fetch waits. */
static void consumer_limit_results(struct consumer *consumer)
{
    if (!list_empty(&consumer->reader.reports) && !env_timer_active(&consumer->timer)) {
        env_timer_start(consumer->reader.home->env, &consumer->timer, SUBSCRIBE_IDLE_NS);
    }
}

/* Completes the waiting fetch if it is due. Otherwise requests more results. */
static void consumer_respond(struct consumer *consumer)
{
    struct rpc_request *request = consumer->fetch.request;
    struct response_builder builder;

    consumer_take_results(consumer);
    if (!consumer_is_due(consumer)) {
        fetch_subscriber_send_updates(&consumer->reader, true, consumer->fetch.bytes_max);
        return;
    }
    response_builder_init(&builder, request, consumer->fetch.entries);
    builder.committed = consumer->reader.committed;
    const bool renewed = rpc_rights_renew(request);
    /* The client's other fetches may have run into debt while this one waited. Its next fetch reads the records. */
    const bool withheld = consumer->fetch.slices > 0 && rpc_throttle_withholds(request);

    for (struct response_entry *entry = request->release_context; entry != NULL; entry = entry->next) {
        if (renewed) {
            read_result_reauthorize(request, entry->partition->position.topic_id, &entry->result);
        }
        if (withheld) {
            read_result_release(&entry->result);
        }
        consumer_send_entry(consumer, &builder, entry);
    }
    consumer->fetch.request = NULL;
    env_timer_stop(consumer->reader.home->env, &consumer->timer);
    consumer_limit_results(consumer);
    request->cancel = NULL;
    response_builder_complete(&builder, consumer->session);
}

/* --- the fetch --- */

static void consumer_reported(struct fetch_subscriber *reader)
{
    struct consumer *consumer = CONTAINER_OF(reader, struct consumer, reader);

    if (consumer->fetch.request == NULL) {
        consumer_limit_results(consumer);
    } else if (consumer->fetch.positions_sent) {
        consumer_respond(consumer);
    }
}

static void consumer_timed_out(void *context)
{
    struct consumer *consumer = context;

    if (consumer->fetch.request == NULL) {
        if (consumer->session->busy) {
            consumer_limit_results(consumer);
        } else {
            fetch_session_set_reader(consumer->session, NULL);
        }
        return;
    }
    consumer->fetch.urgent = true;
    if (consumer->fetch.positions_sent) {
        consumer_respond(consumer);
    }
}

static void consumer_cancel(struct rpc_request *request)
{
    struct consumer *consumer = request->handler_state;

    if (consumer->fetch.request == request) {
        consumer_timed_out(consumer);
    }
}

/* Looks the partition up in the metadata, and queues its position or puts it on `unserved`. */
static void consumer_resolve(struct consumer *consumer, struct session_partition *partition)
{
    const struct shard *home = consumer->reader.home;
    const struct fetch_request *body = consumer->fetch.request->body;
    struct fetch_position *position = &partition->position;
    const struct topic_image *topic;
    struct partition_image row;
    const int16_t error = shard_resolve_for(consumer->fetch.request, ACL_READ, home->image,
                                            consumer->session->uses_topic_ids ? STRING_NULL : partition->topic,
                                            partition->topic_id, position->partition, &topic, &row);

    partition->resolved_at = image_offset(home->image);
    partition->resolved_error = replica_selector_select(home, home->image, &row, body->rack_id, error,
                                                        &position->preferred_replica, &position->allow_follower);
    position->every_batch = body->wants_purged_end;
    if (topic != NULL) {
        position->topic_id = topic_image_id(topic);
    }
    if (partition->resolved_error != ERROR_NONE) {
        list_append(&consumer->unserved, &partition->named_link);
    } else {
        consumer_add_position(consumer, partition);
    }
}

static void consumer_send_positions(struct rpc_request *request)
{
    struct consumer *consumer = request->handler_state;
    int32_t left = FETCH_SESSION_UPDATE_MAX;

    while (left-- > 0 && !list_empty(&consumer->session->named)) {
        consumer_resolve(consumer,
                         LIST_ENTRY(list_take_first(&consumer->session->named), struct session_partition, named_link));
    }
    if (!list_empty(&consumer->session->named)) {
        fetch_subscriber_send_updates(&consumer->reader, false, 0);
        rpc_request_run_later(request, consumer_send_positions);
        return;
    }
    LIST_EACH(link, &consumer->unserved)
    {
        struct session_partition *partition = LIST_ENTRY(link, struct session_partition, named_link);

        waiting_put_error(&consumer->fetch, partition, partition->resolved_error);
    }
    fetch_subscriber_send_updates(&consumer->reader, true, consumer->fetch.bytes_max);
    consumer->fetch.positions_sent = true;
    consumer_respond(consumer);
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

    if (consumer->fetch.request != NULL) {
        if (!consumer->fetch.positions_sent) {
            env_step_cancel(&consumer->fetch.request->step); /* consumer_send_positions would outlive the request */
        }
        consumer->fetch.urgent = true;
        consumer_respond(consumer);
    }
    env_timer_stop(consumer->reader.home->env, &consumer->timer);
    /* The session's partitions outlive this list's head, which is freed at once if no loop has a subscription. */
    list_move_all(&consumer->session->named, &consumer->unserved);
    fetch_subscriber_end(&consumer->reader);
}

static void consumer_ended(struct fetch_subscriber *reader)
{
    memory_free(CONTAINER_OF(reader, struct consumer, reader));
}

/* The session's consumer. A fetch with another isolation level or rack gets a new one, because the positions and the
 * queued results of the previous one do not hold for it. */
static struct consumer *consumer_of(const struct rpc_request *request, struct fetch_session *session)
{
    struct shard *home = shard_of_request(request);
    const struct fetch_request *body = request->body;
    const bool committed = body->isolation_level == 1;
    const uint64_t rack =
        replica_selector_applies(home, body->rack_id) ? hash_keyed(body->rack_id.data, body->rack_id.size) | 1U : 0;
    struct consumer *consumer = session->news != NULL ? CONTAINER_OF(session->news, struct consumer, base) : NULL;

    if (consumer != NULL && consumer->reader.committed == committed && consumer->rack == rack) {
        return consumer;
    }
    consumer = memory_alloc_zero(1, sizeof(*consumer));
    consumer->base = (struct session_reader){.forget = consumer_forget, .end = consumer_end};
    consumer->reader = (struct fetch_subscriber){.home = home,
                                                 .follower_id = -1,
                                                 .broker_epoch = -1,
                                                 .owner = read_owner_of(request),
                                                 .committed = committed,
                                                 .reported = consumer_reported,
                                                 .ended = consumer_ended};
    fetch_subscriber_init(&consumer->reader);
    consumer->session = session;
    consumer->rack = rack;
    list_init(&consumer->unserved);
    env_timer_init(&consumer->timer, consumer_timed_out, consumer);
    fetch_session_set_reader(session, &consumer->base);
    return consumer;
}

/* The owning loops notice a change of leadership, but not a partition that this node begins to serve, nor a change of
 * the ISR or of a broker that makes another replica the preferred one. */
static void consumer_check_metadata(struct consumer *consumer)
{
    struct fetch_session *session = consumer->session;
    const int64_t offset = image_offset(consumer->reader.home->image);

    if (consumer->resolved_at == offset) {
        return;
    }
    consumer->resolved_at = offset;
    list_move_all(&session->named, &consumer->unserved);
    if (consumer->rack != 0) {
        LIST_EACH(link, &session->partitions)
        {
            fetch_session_name(session, LIST_ENTRY(link, struct session_partition, link));
        }
    }
}

void subscribed_fetch_serve(struct rpc_request *request, struct fetch_session *session, int32_t min_bytes,
                            int64_t bytes_max)
{
    struct shard *home = shard_of_request(request);
    const struct fetch_request *body = request->body;
    const uint64_t now_ns = env_now_ns(home->env);
    const uint64_t wait_ns = (uint64_t)body->max_wait_ms * NS_PER_MS;
    struct consumer *consumer = consumer_of(request, session);

    consumer_check_metadata(consumer);
    consumer->fetch = (struct waiting_fetch){.request = request,
                                             .min_bytes = min_bytes > 1 ? min_bytes : 1,
                                             .bytes_max = bytes_max,
                                             .arrived_ns = now_ns,
                                             .expires_ns = now_ns + wait_ns,
                                             .urgent = rpc_request_is_deserted(request)};
    request->release = consumer_release;
    request->release_context = NULL;
    request->cancel = consumer_cancel;
    request->handler_state = consumer;
    env_timer_start(home->env, &consumer->timer, wait_ns);
    consumer_send_positions(request);
}

/* Routes each marker to its partition's leader and retries it. See marker_sender.h. */
#include "storage-node/coordinator/transaction/marker_sender.h"

#include "common/base/assert.h"
#include "common/base/memory.h"
#include "common/base/threshold.h"
#include "common/rpc/server/auth/access.h"
#include "common/trace/trace.h"
#include "common/wire/api.h"
#include "common/wire/error.h"
#include "storage-node/peer/peer_queue.h"
#include "wire/write_txn_markers.h"

#define MARKERS_PER_REQUEST THRESHOLD("transactions.markers_per_request", 512, 1, 2)
/* Request timeout. A live leader responds sooner, even if it cannot commit the markers. Only a dead connection takes
 * this long, and TCP keep-alive stops a NAT from dropping an idle one. */
#define MARKERS_TIMEOUT_MS 5000
/* Back-off before markers are sent again. */
#define MARKERS_RETRY_NS (50 * NS_PER_MS)
/* A partition missing from the metadata was deleted, or this node's metadata lags. Its marker is dropped after this
 * time. */
#define MISSING_TOPIC_NS (2 * NS_PER_SECOND)
/* Elections and restarts delay markers routinely. One that is not written after this time is logged, and again at this
 * interval. */
#define MARKERS_OVERDUE_NS (10 * NS_PER_SECOND)

/* A marker for one partition. */
struct marker {
    struct peer_queue_item item;   /* in its leader's queue, or in the sender's `paused` */
    struct list link;              /* in its order's list */
    struct marker_order *order;    /* NULL: the order was cancelled while the marker was in flight */
    struct string topic;           /* borrowed from the order */
    int32_t partition;
    int32_t leader_epoch; /* the epoch of the leader that it was routed to */
    uint64_t given_ns;
    uint64_t reported_ns; /* when it was last logged as overdue, initially given_ns */
    bool in_flight;
    bool refused; /* an error that is not retriable was logged */
};

struct marker_sender {
    struct env *env;
    struct image *image; /* NULL: none yet */
    struct peer_queue *queue;
    struct list paused; /* of struct marker */
    struct env_timer timer;
};

static void marker_free(struct marker *marker)
{
    list_remove(&marker->item.link);
    list_remove(&marker->link);
    memory_free(marker);
}

/* The marker needs no retry: it is committed or fenced, or its partition no longer exists. */
static void marker_done(struct marker *marker)
{
    struct marker_order *order = marker->order;

    marker_free(marker);
    if (list_empty(&order->markers)) {
        order->done(order);
    }
}

static void marker_report(const struct marker *marker, const char *event, int16_t error)
{
    trace_warn(event, T_STRING("topic", marker->topic), T_INT("partition", marker->partition),
               T_TEXT("error", kafka_error_name(error)), T_INT("producer", marker->order->producer_id),
               T_INT("epoch", marker->order->producer_epoch));
}

/* Retries the marker later, whatever the error: read_committed consumers of its partition wait for it. */
static void marker_pause(struct marker_sender *sender, struct marker *marker, int16_t error)
{
    const uint64_t now_ns = env_now_ns(sender->env);

    if (!kafka_error_retriable(error) && !marker->refused) {
        marker->refused = true;
        marker_report(marker, "marker_refused", error);
    } else if (now_ns - marker->reported_ns >= MARKERS_OVERDUE_NS) {
        marker->reported_ns = now_ns;
        marker_report(marker, "marker_overdue", error);
    }
    list_remove(&marker->item.link);
    list_append(&sender->paused, &marker->item.link);
    if (!env_timer_active(&sender->timer)) {
        env_timer_start(sender->env, &sender->timer, MARKERS_RETRY_NS);
    }
}

static void marker_route(struct marker_sender *sender, struct marker *marker)
{
    const struct topic_image *topic = sender->image != NULL ? image_topic_by_name(sender->image, marker->topic) : NULL;
    struct partition_image row;

    if (topic != NULL && topic_image_partition(topic, marker->partition, &row)) {
        if (row.leader >= 0) {
            marker->leader_epoch = row.leader_epoch;
            peer_queue_add(sender->queue, row.leader, &marker->item);
            return;
        }
    } else if (sender->image != NULL && env_now_ns(sender->env) - marker->given_ns > MISSING_TOPIC_NS) {
        marker_done(marker);
        return;
    }
    marker_pause(sender, marker, ERROR_LEADER_NOT_AVAILABLE);
}

static void markers_again(void *context)
{
    struct marker_sender *sender = context;
    struct list paused;
    struct list *link;

    list_init(&paused);
    list_move_all(&paused, &sender->paused);
    while ((link = list_take_first(&paused)) != NULL) {
        marker_route(sender, CONTAINER_OF(link, struct marker, item.link));
    }
}

/* --- requests --- */

/* Writes one entry per marker; the response has its entries in the same order. */
static const void *markers_write(void *context, struct list *items, int16_t version, struct arena *arena)
{
    struct write_txn_markers_request *request = arena_need(arena, 1, sizeof(*request));

    (void)context;
    (void)version;
    write_txn_markers_request_init(request);
    request->markers = arena_need(arena, MARKERS_PER_REQUEST, sizeof(*request->markers));
    LIST_EACH(link, items)
    {
        struct marker *marker = CONTAINER_OF(link, struct marker, item.link);
        const struct marker_order *order = marker->order;
        struct write_txn_markers_request_markers *row = &request->markers[request->markers_count++];
        struct write_txn_markers_request_markers_topics *topic = arena_need(arena, 1, sizeof(*topic));

        marker->in_flight = true;
        write_txn_markers_request_markers_init(row);
        write_txn_markers_request_markers_topics_init(topic);
        row->producer_id = order->producer_id;
        row->producer_epoch = order->producer_epoch;
        row->transaction_result = order->commit;
        row->coordinator_epoch = order->coordinator_epoch;
        row->transaction_version = (int8_t)order->version;
        if (order->version < 2) {
            row->decision_offset = order->decision_offset;
            row->leader_epoch = marker->leader_epoch;
        }
        row->topics = topic;
        row->topics_count = 1;
        topic->name = marker->topic;
        topic->partition_indexes = &marker->partition;
        topic->partition_indexes_count = 1;
    }
    return request;
}

/* The leader's error code for the marker in entry `index`. */
static int16_t markers_error(const struct write_txn_markers_response *response, int32_t index)
{
    const struct write_txn_markers_response_markers *row;

    if (response == NULL || index >= response->markers_count) {
        return ERROR_REQUEST_TIMED_OUT;
    }
    row = &response->markers[index];
    return row->topics_count == 1 && row->topics[0].partitions_count == 1 ? row->topics[0].partitions[0].error_code
                                                                           : ERROR_REQUEST_TIMED_OUT;
}

static void markers_answered(void *context, struct list *items, const void *response, int16_t version)
{
    struct marker_sender *sender = context;
    struct list *link;
    int32_t index = 0;

    (void)version;
    while ((link = list_take_first(items)) != NULL) {
        struct marker *marker = CONTAINER_OF(link, struct marker, item.link);
        const int16_t error = markers_error(response, index++);

        marker->in_flight = false;
        if (marker->order == NULL) {
            marker_free(marker);
            continue;
        }
        switch (error) {
        case ERROR_INVALID_PRODUCER_EPOCH:
        case ERROR_TRANSACTION_COORDINATOR_FENCED:
            /* The partition has seen a newer producer epoch or coordinator epoch, so the transaction has already ended
             * there. */
            marker_report(marker, "marker_refused", error);
            marker_done(marker);
            break;
        case ERROR_NONE:
            marker_done(marker);
            break;
        default:
            marker_pause(sender, marker, error);
            break;
        }
    }
}

/* --- orders --- */

static void sender_give(void *context, struct marker_order *order)
{
    struct marker_sender *sender = context;

    list_init(&order->markers);
    for (int32_t i = 0; i < order->topic_count; i++) {
        for (int32_t j = 0; j < order->topics[i].partition_ids_count; j++) {
            struct marker *marker = memory_alloc_zero(1, sizeof(*marker));

            marker->order = order;
            marker->topic = order->topics[i].topic;
            marker->partition = order->topics[i].partition_ids[j];
            marker->given_ns = env_now_ns(sender->env);
            marker->reported_ns = marker->given_ns;
            list_init(&marker->item.link);
            list_init(&marker->link);
            list_append(&order->markers, &marker->link);
        }
    }
    LIST_EACH(link, &order->markers)
    {
        /* No marker is done in this call, so the list does not change and `done` is not called. */
        marker_route(sender, LIST_ENTRY(link, struct marker, link));
    }
}

static void sender_cancel(void *context, struct marker_order *order)
{
    struct list *link;

    (void)context;
    while ((link = list_take_first(&order->markers)) != NULL) {
        struct marker *marker = LIST_ENTRY(link, struct marker, link);

        if (marker->in_flight) {
            marker->order = NULL;
        } else {
            marker_free(marker);
        }
    }
}

struct marker_sink marker_sender_sink(struct marker_sender *sender)
{
    return (struct marker_sink){.give = sender_give, .cancel = sender_cancel, .context = sender};
}

struct marker_sender *marker_sender_create(struct env *env, int32_t node_id, const struct peer_settings *network)
{
    struct marker_sender *sender = memory_alloc_zero(1, sizeof(*sender));
    const struct peer_queue_options options = {.env = env,
                                               .node_id = node_id,
                                               .network = *network,
                                               .client_id = RPC_MARKER_CLIENT_ID,
                                               .timeout_ms = MARKERS_TIMEOUT_MS,
                                               .count_max = MARKERS_PER_REQUEST,
                                               .api = API_WRITE_TXN_MARKERS,
                                               .version_min = 1,
                                               .version_max = 2,
                                               .write = markers_write,
                                               .answered = markers_answered,
                                               .context = sender};

    sender->env = env;
    sender->queue = peer_queue_create(&options);
    list_init(&sender->paused);
    env_timer_init(&sender->timer, markers_again, sender);
    return sender;
}

void marker_sender_set_image(struct marker_sender *sender, const struct image *image)
{
    image_unref(sender->image);
    sender->image = image_ref(image);
    peer_queue_set_image(sender->queue, image);
}

void marker_sender_stop(struct marker_sender *sender)
{
    env_timer_stop(sender->env, &sender->timer);
    peer_queue_stop(sender->queue);
}

bool marker_sender_idle(const struct marker_sender *sender)
{
    return peer_queue_idle(sender->queue);
}

void marker_sender_destroy(struct marker_sender *sender)
{
    ASSERT(list_empty(&sender->paused));
    peer_queue_destroy(sender->queue);
    image_unref(sender->image);
    memory_free(sender);
}

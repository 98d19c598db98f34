/* See transaction_verifier.h. */
#include "storage-node/server/shard/transaction_verifier.h"

#include "common/base/assert.h"
#include "common/base/memory.h"
#include "common/base/threshold.h"
#include "common/metadata/topic_partition.h"
#include "common/rpc/client_ids.h"
#include "common/wire/api.h"
#include "common/wire/error.h"
#include "storage-node/coordinator/transaction/transaction_coordinator.h"
#include "storage-node/log/markers.h"
#include "storage-node/peer/peer_queue.h"
#include "storage-node/server/shard/coordinator_route.h"
#include "wire/add_partitions_to_txn.h"

#define INQUIRIES_PER_REQUEST THRESHOLD("transactions.verified_per_request", 512, 1, 2)
/* Only a dead connection takes this long, and TCP keep-alive stops a NAT from dropping an idle one. */
#define REQUEST_TIMEOUT_MS 5000
/* Retry interval and time limit while the previous transaction is still completing or the coordinator is unavailable.
 * After the limit the client gets a retriable error. */
#define RETRY_NS (5 * NS_PER_MS)
#define TIMEOUT_NS NS_PER_SECOND

/* The pending verification of one producer for one partition. */
struct inquiry {
    struct peer_queue_item item; /* in its coordinator's queue, or in the verifier's `retries` */
    struct list writes;          /* of struct verification */
    struct uuid topic_id;
    struct string topic; /* owned */
    int32_t partition;
    int64_t producer_id;
    uint64_t since_ns;
    bool outdated; /* the metadata names a coordinator that has been replaced, which must not be asked */
};

static bool inquiry_is(const void *value, const void *key)
{
    const struct inquiry *inquiry = value;
    const struct inquiry *wanted = key;

    return inquiry->producer_id == wanted->producer_id && inquiry->partition == wanted->partition &&
           uuid_equal(inquiry->topic_id, wanted->topic_id);
}

static uint64_t inquiry_hash(const struct inquiry *inquiry)
{
    return hash_keyed(&inquiry->producer_id, sizeof(inquiry->producer_id)) ^
           topic_partition_hash(inquiry->topic_id, inquiry->partition);
}

static struct inquiry *inquiry_find(const struct transaction_verifier *verifier, const struct partition *partition,
                                    int64_t producer_id)
{
    const struct inquiry key = {
        .topic_id = partition->topic->id, .partition = partition->index, .producer_id = producer_id};

    return verifier->inquiries.count == 0 ? NULL
                                          : map_find(&verifier->inquiries, inquiry_hash(&key), inquiry_is, &key);
}

static struct verification *inquiry_first(const struct inquiry *inquiry)
{
    return LIST_ENTRY(inquiry->writes.next, struct verification, link);
}

/* Completes all writes that wait for the inquiry. It is removed from the map first, because a callback may start
 * another verification for the same producer and partition. */
static void inquiry_complete(struct transaction_verifier *verifier, struct inquiry *inquiry, int16_t error)
{
    const int16_t epoch = inquiry_first(inquiry)->producer_epoch;
    const int64_t last_marker = inquiry_first(inquiry)->last_marker;
    struct list *link;

    list_remove(&inquiry->item.link);
    map_remove(&verifier->inquiries, inquiry_hash(inquiry), inquiry);
    while ((link = list_take_first(&inquiry->writes)) != NULL) {
        struct verification *write = LIST_ENTRY(link, struct verification, link);
        /* The result holds only for the first write's transaction: the same epoch and, in version 1, no marker in
         * between. Other writes get a retriable error. */
        const bool applies = write->producer_epoch == epoch && (write->joins || write->last_marker == last_marker);

        write->passed(write, applies ? error : ERROR_NOT_ENOUGH_REPLICAS);
    }
    memory_free((char *)(uintptr_t)inquiry->topic.data);
    memory_free(inquiry);
}

static void inquiry_retry_later(struct transaction_verifier *verifier, struct inquiry *inquiry)
{
    list_remove(&inquiry->item.link);
    list_append(&verifier->retries, &inquiry->item.link);
    if (!env_timer_active(&verifier->timer)) {
        env_timer_start(verifier->env, &verifier->timer, RETRY_NS);
    }
}

static void inquiry_send(struct transaction_verifier *verifier, struct inquiry *inquiry)
{
    const struct coordinator_location location = coordinator_location_find(
        *verifier->image, COORDINATOR_KEY_TRANSACTION, inquiry_first(inquiry)->transactional_id);

    if (verifier->stopping || inquiry->outdated ||
        (location.error != ERROR_NONE && env_now_ns(verifier->env) - inquiry->since_ns >= TIMEOUT_NS)) {
        inquiry_complete(verifier, inquiry, ERROR_NOT_ENOUGH_REPLICAS);
    } else if (location.error != ERROR_NONE) {
        inquiry_retry_later(verifier, inquiry);
    } else {
        peer_queue_add(verifier->queue, location.leader, &inquiry->item);
    }
}

static void verifier_retry(void *context)
{
    struct transaction_verifier *verifier = context;
    struct list retries;
    struct list *link;

    list_init(&retries);
    list_move_all(&retries, &verifier->retries);
    while ((link = list_take_first(&retries)) != NULL) {
        inquiry_send(verifier, CONTAINER_OF(link, struct inquiry, item.link));
    }
}

/* --- requests --- */

/* Writes one entry per inquiry; the response has its entries in the same order. */
static const void *request_build(void *context, struct list *items, int16_t version, struct arena *arena)
{
    struct add_partitions_to_txn_request *request = arena_need(arena, 1, sizeof(*request));

    (void)context;
    (void)version;
    add_partitions_to_txn_request_init(request);
    request->transactions = arena_need(arena, INQUIRIES_PER_REQUEST, sizeof(*request->transactions));
    LIST_EACH(link, items)
    {
        struct inquiry *inquiry = CONTAINER_OF(link, struct inquiry, item.link);
        const struct verification *write = inquiry_first(inquiry);
        struct add_partitions_to_txn_request_transactions *row = &request->transactions[request->transactions_count++];

        add_partitions_to_txn_request_transactions_init(row);
        row->transactional_id = write->transactional_id;
        row->producer_id = write->producer_id;
        row->producer_epoch = write->producer_epoch;
        row->verify_only = !write->joins;
        row->topics = arena_need(arena, 1, sizeof(*row->topics));
        row->topics_count = 1;
        row->topics->name = inquiry->topic;
        row->topics->partitions = &inquiry->partition;
        row->topics->partitions_count = 1;
    }
    return request;
}

static int16_t response_error(const struct add_partitions_to_txn_response *response, int32_t index)
{
    const struct add_partitions_to_txn_response_results_by_transaction *row;

    if (response == NULL || response->error_code != ERROR_NONE || index >= response->results_by_transaction_count) {
        return ERROR_NOT_COORDINATOR;
    }
    row = &response->results_by_transaction[index];
    return row->topic_results_count == 1 && row->topic_results[0].results_by_partition_count == 1
               ? row->topic_results[0].results_by_partition[0].partition_error_code
               : ERROR_NOT_COORDINATOR;
}

/* Maps the coordinator's error to the one that the producer gets. */
static int16_t producer_error(int16_t error)
{
    switch (error) {
    case ERROR_PRODUCER_FENCED:
        return ERROR_INVALID_PRODUCER_EPOCH; /* Produce does not use PRODUCER_FENCED */
    case ERROR_NONE:
    case ERROR_INVALID_PRODUCER_ID_MAPPING:
    case ERROR_INVALID_TXN_STATE:
    case ERROR_TRANSACTION_ABORTABLE:
        return error;
    default:
        return ERROR_NOT_ENOUGH_REPLICAS;
    }
}

static void response_arrived(void *context, struct list *items, const void *response, int16_t version)
{
    struct transaction_verifier *verifier = context;
    struct list *link;
    int32_t index = 0;

    (void)version;
    while ((link = list_take_first(items)) != NULL) {
        struct inquiry *inquiry = CONTAINER_OF(link, struct inquiry, item.link);
        const int16_t error = response_error(response, index++);

        if ((error == ERROR_CONCURRENT_TRANSACTIONS || error == ERROR_NOT_COORDINATOR) && !verifier->stopping &&
            env_now_ns(verifier->env) - inquiry->since_ns < TIMEOUT_NS) {
            inquiry_retry_later(verifier, inquiry);
        } else {
            inquiry_complete(verifier, inquiry, producer_error(error));
        }
    }
}

/* --- the verifier --- */

void transaction_verifier_init(struct transaction_verifier *verifier, struct env *env, int32_t node_id,
                               const struct peer_settings *network, struct image *const *image)
{
    const struct peer_queue_options options = {.env = env,
                                               .node_id = node_id,
                                               .network = *network,
                                               .client_id = RPC_VERIFIER_CLIENT_ID,
                                               .timeout_ms = REQUEST_TIMEOUT_MS,
                                               .count_max = INQUIRIES_PER_REQUEST,
                                               .api = API_ADD_PARTITIONS_TO_TXN,
                                               .version_min = 4,
                                               .version_max = 5,
                                               .write = request_build,
                                               .answered = response_arrived,
                                               .context = verifier};

    *verifier = (struct transaction_verifier){.env = env, .image = image};
    verifier->queue = peer_queue_create(&options);
    map_init(&verifier->inquiries);
    list_init(&verifier->retries);
    env_timer_init(&verifier->timer, verifier_retry, verifier);
}

void transaction_verifier_set_image(struct transaction_verifier *verifier)
{
    peer_queue_set_image(verifier->queue, *verifier->image);
}

void transaction_verifier_stop(struct transaction_verifier *verifier)
{
    verifier->stopping = true;
    env_timer_stop(verifier->env, &verifier->timer);
    verifier_retry(verifier);
    peer_queue_stop(verifier->queue);
}

bool transaction_verifier_idle(const struct transaction_verifier *verifier)
{
    return peer_queue_idle(verifier->queue);
}

void transaction_verifier_deinit(struct transaction_verifier *verifier)
{
    ASSERT(verifier->inquiries.count == 0);
    map_deinit(&verifier->inquiries);
    peer_queue_destroy(verifier->queue);
}

bool transaction_verifier_is_open(const struct transaction_verifier *verifier, const struct partition *partition,
                                  int64_t producer_id, int16_t producer_epoch)
{
    return inquiry_find(verifier, partition, producer_id) == NULL &&
           partition_log_in_transaction(partition->log, producer_id, producer_epoch);
}

/* Whether the partition has a marker of the producer from a later coordinator than the metadata names. The earlier one
 * may be cut off and still take the ended transaction for ongoing. It would verify a late batch, whose transaction
 * nobody would end. A join needs no such check, because the coordinator commits a write or confirms its leadership. */
static bool coordinator_is_outdated(const struct transaction_verifier *verifier, const struct partition *partition,
                                    const struct verification *write)
{
    const struct coordinator_location location =
        coordinator_location_find(*verifier->image, COORDINATOR_KEY_TRANSACTION, write->transactional_id);
    const struct transaction_marker marker = {.producer_id = write->producer_id,
                                              .producer_epoch = write->producer_epoch,
                                              .coordinator_epoch = location.leader_epoch};

    return !write->joins && partition_log_check_marker(partition->log, &marker,
                                                       (struct marker_origin){.decision_offset = -1}) ==
                                MARKER_STALE_COORDINATOR;
}

void transaction_verifier_enter(struct transaction_verifier *verifier, const struct partition *partition,
                                struct verification *write)
{
    struct inquiry *inquiry = inquiry_find(verifier, partition, write->producer_id);

    list_init(&write->link);
    write->entered = true;
    write->last_marker = partition_log_last_marker(partition->log, write->producer_id);
    if (inquiry != NULL) {
        list_append(&inquiry->writes, &write->link);
        return;
    }
    inquiry = memory_alloc_zero(1, sizeof(*inquiry));
    list_init(&inquiry->item.link);
    list_init(&inquiry->writes);
    list_append(&inquiry->writes, &write->link);
    inquiry->topic_id = partition->topic->id;
    inquiry->topic = string_of(memory_copy_text(partition->topic->name, strlen(partition->topic->name)));
    inquiry->partition = partition->index;
    inquiry->producer_id = write->producer_id;
    inquiry->since_ns = env_now_ns(verifier->env);
    inquiry->outdated = coordinator_is_outdated(verifier, partition, write);
    map_insert(&verifier->inquiries, inquiry_hash(inquiry), inquiry);
    if (verifier->stopping || inquiry->outdated) {
        inquiry_retry_later(verifier, inquiry); /* `passed` must not be called inside this call */
    } else {
        inquiry_send(verifier, inquiry);
    }
}

void transaction_verifier_admit(const struct partition *partition, struct verification *write)
{
    /* Chooses the marker after which any further one invalidates the verification. In version 1 the coordinator may
     * verify the partition and then abort, and that marker can arrive before the response, so the value from
     * transaction_verifier_enter is kept. In version 2 the coordinator adds the partition only after the previous
     * transaction's marker is written; that marker must not count, so the value is read now. */
    if (!write->entered || write->joins) {
        write->last_marker = partition_log_last_marker(partition->log, write->producer_id);
    }
}

int16_t transaction_verifier_check(const struct partition *partition, const struct verification *write)
{
    const int64_t last_marker = partition_log_last_marker(partition->log, write->producer_id);

    if (last_marker == write->last_marker) {
        return ERROR_NONE;
    }
    if (partition_log_fences_producer(partition->log, write->producer_id, write->producer_epoch)) {
        return ERROR_INVALID_PRODUCER_EPOCH;
    }
    /* In version 2 a marker with the write's own epoch is a repeated marker of the previous transaction. */
    return write->joins || last_marker < 0 ? ERROR_NOT_ENOUGH_REPLICAS : ERROR_INVALID_TXN_STATE;
}

/* See transaction_verifier.h. */
#include "storage-node/server/shard/transaction_verifier.h"

#include "common/base/assert.h"
#include "common/base/memory.h"
#include "common/base/threshold.h"
#include "common/wire/api.h"
#include "common/wire/error.h"
#include "storage-node/coordinator/transaction/transaction_coordinator.h"
#include "storage-node/log/markers.h"
#include "storage-node/peer/peer_queue.h"
#include "storage-node/replica/partition_key.h"
#include "storage-node/server/shard/coordinator_route.h"
#include "wire/add_partitions_to_txn.h"

#define QUESTIONS_PER_REQUEST THRESHOLD("transactions.verified_per_request", 512, 1, 2)
#define QUESTIONS_TIMEOUT_MS 5000
/* Retry interval and time limit while the previous transaction is still completing or the coordinator is unavailable.
 * After the limit the client gets a retriable error. */
#define AGAIN_NS (5 * NS_PER_MS)
#define PATIENCE_NS NS_PER_SECOND

/* The pending verification of one producer for one partition. */
struct gate_question {
    struct peer_queue_item errand; /* in its coordinator's queue, or in the verifier's `again` */
    struct list visitors;          /* of struct verification */
    struct uuid topic_id;
    struct string topic; /* owned */
    int32_t partition;
    int64_t producer_id;
    uint64_t since_ns;
};

static bool question_is(const void *value, const void *key)
{
    const struct gate_question *question = value;
    const struct gate_question *wanted = key;

    return question->producer_id == wanted->producer_id && question->partition == wanted->partition &&
           uuid_equal(question->topic_id, wanted->topic_id);
}

static uint64_t question_hash(const struct gate_question *question)
{
    return hash_keyed(&question->producer_id, sizeof(question->producer_id)) ^
           partition_hash(question->topic_id, question->partition);
}

static struct gate_question *gate_find(const struct transaction_verifier *verifier, const struct partition *partition,
                                       int64_t producer_id)
{
    const struct gate_question key = {
        .topic_id = partition->topic->id, .partition = partition->index, .producer_id = producer_id};

    return verifier->questions.count == 0 ? NULL
                                          : map_find(&verifier->questions, question_hash(&key), question_is, &key);
}

static struct verification *question_first(const struct gate_question *question)
{
    return LIST_ENTRY(question->visitors.next, struct verification, link);
}

/* Completes all writes that wait for the question. It is removed from the map first, because a callback may start
 * another verification for the same producer and partition. */
static void question_answer(struct transaction_verifier *verifier, struct gate_question *question, int16_t error)
{
    const int16_t epoch = question_first(question)->producer_epoch;
    const int64_t last_marker = question_first(question)->last_marker;
    struct list *link;

    list_remove(&question->errand.link);
    map_remove(&verifier->questions, question_hash(question), question);
    while ((link = list_take_first(&question->visitors)) != NULL) {
        struct verification *visitor = LIST_ENTRY(link, struct verification, link);
        /* The result holds only for the first write's transaction: the same epoch and, in version 1, no marker in
         * between. Other writes get a retriable error. */
        const bool meant = visitor->producer_epoch == epoch && (visitor->joins || visitor->last_marker == last_marker);

        visitor->passed(visitor, meant ? error : ERROR_NOT_ENOUGH_REPLICAS);
    }
    memory_free((char *)(uintptr_t)question->topic.data);
    memory_free(question);
}

static void question_put_off(struct transaction_verifier *verifier, struct gate_question *question)
{
    list_remove(&question->errand.link);
    list_append(&verifier->again, &question->errand.link);
    if (!env_timer_active(&verifier->timer)) {
        env_timer_start(verifier->env, &verifier->timer, AGAIN_NS);
    }
}

static void question_ask(struct transaction_verifier *verifier, struct gate_question *question)
{
    const struct coordinator_location place = coordinator_location_find(*verifier->image, COORDINATOR_KEY_TRANSACTION,
                                                                        question_first(question)->transactional_id);

    if (verifier->stopping ||
        (place.error != ERROR_NONE && env_now_ns(verifier->env) - question->since_ns >= PATIENCE_NS)) {
        question_answer(verifier, question, ERROR_NOT_ENOUGH_REPLICAS);
    } else if (place.error != ERROR_NONE) {
        question_put_off(verifier, question);
    } else {
        peer_queue_add(verifier->errands, place.leader, &question->errand);
    }
}

static void gate_ask_again(void *context)
{
    struct transaction_verifier *verifier = context;
    struct list again;
    struct list *link;

    list_init(&again);
    list_move_all(&again, &verifier->again);
    while ((link = list_take_first(&again)) != NULL) {
        question_ask(verifier, CONTAINER_OF(link, struct gate_question, errand.link));
    }
}

/* --- requests --- */

/* Writes one entry per question; the response has its entries in the same order. */
static const void *gate_write(void *context, struct list *errands, int16_t version, struct arena *arena)
{
    struct add_partitions_to_txn_request *request = arena_need(arena, 1, sizeof(*request));

    (void)context;
    (void)version;
    add_partitions_to_txn_request_init(request);
    request->transactions = arena_need(arena, QUESTIONS_PER_REQUEST, sizeof(*request->transactions));
    LIST_EACH(link, errands)
    {
        struct gate_question *question = CONTAINER_OF(link, struct gate_question, errand.link);
        const struct verification *visitor = question_first(question);
        struct add_partitions_to_txn_request_transactions *row = &request->transactions[request->transactions_count++];

        add_partitions_to_txn_request_transactions_init(row);
        row->transactional_id = visitor->transactional_id;
        row->producer_id = visitor->producer_id;
        row->producer_epoch = visitor->producer_epoch;
        row->verify_only = !visitor->joins;
        row->topics = arena_need(arena, 1, sizeof(*row->topics));
        row->topics_count = 1;
        row->topics->name = question->topic;
        row->topics->partitions = &question->partition;
        row->topics->partitions_count = 1;
    }
    return request;
}

static int16_t gate_error(const struct add_partitions_to_txn_response *response, int32_t index)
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
static int16_t gate_told_error(int16_t error)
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

static void gate_answered(void *context, struct list *errands, const void *response, int16_t version)
{
    struct transaction_verifier *verifier = context;
    struct list *link;
    int32_t index = 0;

    (void)version;
    while ((link = list_take_first(errands)) != NULL) {
        struct gate_question *question = CONTAINER_OF(link, struct gate_question, errand.link);
        const int16_t error = gate_error(response, index++);

        if ((error == ERROR_CONCURRENT_TRANSACTIONS || error == ERROR_NOT_COORDINATOR) && !verifier->stopping &&
            env_now_ns(verifier->env) - question->since_ns < PATIENCE_NS) {
            question_put_off(verifier, question);
        } else {
            question_answer(verifier, question, gate_told_error(error));
        }
    }
}

/* --- the verifier --- */

void transaction_verifier_init(struct transaction_verifier *verifier, struct env *env, int32_t node_id,
                               const struct peer_settings *way, struct image *const *image)
{
    const struct peer_queue_options options = {.env = env,
                                               .node_id = node_id,
                                               .way = *way,
                                               .client_id = "leader",
                                               .timeout_ms = QUESTIONS_TIMEOUT_MS,
                                               .count_max = QUESTIONS_PER_REQUEST,
                                               .api = API_ADD_PARTITIONS_TO_TXN,
                                               .version_min = 4,
                                               .version_max = 5,
                                               .write = gate_write,
                                               .answered = gate_answered,
                                               .context = verifier};

    *verifier = (struct transaction_verifier){.env = env, .image = image};
    verifier->errands = peer_queue_create(&options);
    map_init(&verifier->questions);
    list_init(&verifier->again);
    env_timer_init(&verifier->timer, gate_ask_again, verifier);
}

void transaction_verifier_set_image(struct transaction_verifier *verifier)
{
    peer_queue_set_image(verifier->errands, *verifier->image);
}

void transaction_verifier_stop(struct transaction_verifier *verifier)
{
    verifier->stopping = true;
    env_timer_stop(verifier->env, &verifier->timer);
    gate_ask_again(verifier);
    peer_queue_stop(verifier->errands);
}

bool transaction_verifier_idle(const struct transaction_verifier *verifier)
{
    return peer_queue_idle(verifier->errands);
}

void transaction_verifier_deinit(struct transaction_verifier *verifier)
{
    ASSERT(verifier->questions.count == 0);
    map_deinit(&verifier->questions);
    peer_queue_destroy(verifier->errands);
}

bool transaction_verifier_is_open(const struct transaction_verifier *verifier, const struct partition *partition,
                                  int64_t producer_id, int16_t producer_epoch)
{
    return gate_find(verifier, partition, producer_id) == NULL &&
           partition_log_in_transaction(partition->log, producer_id, producer_epoch);
}

void transaction_verifier_enter(struct transaction_verifier *verifier, const struct partition *partition,
                                struct verification *visitor)
{
    struct gate_question *question = gate_find(verifier, partition, visitor->producer_id);

    list_init(&visitor->link);
    visitor->entered = true;
    visitor->last_marker = partition_log_last_marker(partition->log, visitor->producer_id);
    if (question != NULL) {
        list_append(&question->visitors, &visitor->link);
        return;
    }
    question = memory_alloc_zero(1, sizeof(*question));
    list_init(&question->errand.link);
    list_init(&question->visitors);
    list_append(&question->visitors, &visitor->link);
    question->topic_id = partition->topic->id;
    question->topic = string_of(memory_copy_text(partition->topic->name, strlen(partition->topic->name)));
    question->partition = partition->index;
    question->producer_id = visitor->producer_id;
    question->since_ns = env_now_ns(verifier->env);
    map_insert(&verifier->questions, question_hash(question), question);
    if (verifier->stopping) {
        question_put_off(verifier, question); /* `passed` must not be called inside this call */
    } else {
        question_ask(verifier, question);
    }
}

void transaction_verifier_admit(const struct partition *partition, struct verification *visitor)
{
    /* Chooses the marker after which any further one invalidates the verification. In version 1 the coordinator may
     * verify the partition and then abort, and that marker can arrive before the response, so the value from
     * transaction_verifier_enter is kept. In version 2 the coordinator adds the partition only after the previous
     * transaction's marker is written; that marker must not count, so the value is read now. */
    if (!visitor->entered || visitor->joins) {
        visitor->last_marker = partition_log_last_marker(partition->log, visitor->producer_id);
    }
}

int16_t transaction_verifier_check(const struct partition *partition, const struct verification *visitor)
{
    const int64_t last_marker = partition_log_last_marker(partition->log, visitor->producer_id);

    if (last_marker == visitor->last_marker) {
        return ERROR_NONE;
    }
    if (partition_log_fences_producer(partition->log, visitor->producer_id, visitor->producer_epoch)) {
        return ERROR_INVALID_PRODUCER_EPOCH;
    }
    /* In version 2 a marker with the write's own epoch is a repeated marker of the previous transaction. */
    return visitor->joins || last_marker < 0 ? ERROR_NOT_ENOUGH_REPLICAS : ERROR_INVALID_TXN_STATE;
}

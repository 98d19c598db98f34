/* Applies decisions on transactions: commits them to the log, then responds and has the markers sent. */
#include "common/base/assert.h"
#include "common/base/memory.h"
#include "common/base/threshold.h"
#include "common/env/agreed_time.h"
#include "common/trace/trace.h"
#include "common/wire/error.h"
#include "storage-node/coordinator/transaction/transaction_private.h"

/* Memory limit for one decision. A transaction may have a hundred thousand partitions. */
#define STEP_ARENA_MAX ((size_t)64 * 1024 * 1024)
/* Writes never time out. A timed-out write could still be committed, and a decision made in the meantime would rest on
 * the state before it. The transactional id therefore stays busy until the outcome is known. */
#define WRITE_NS_MAX (UINT64_MAX / 4)
/* Back-off before a failed write is retried. */
#define RETRY_MS 100
/* Transactions that are aborted, or whose markers are sent again, per loop iteration. */
#define TRANSACTIONS_PER_TURN THRESHOLD("transactions.per_turn", 64, 1, 2)

/* A transaction in a prepare state, whose markers are being written. */
struct transaction_ending {
    struct marker_order order;
    struct transaction_coordinator *transactions;
    struct transaction *transaction;
    bool marked; /* all markers are committed, but the complete state is not yet */
};

/* A state change that awaits its commit. */
struct transaction_change {
    struct transaction_coordinator *transactions;
    struct transaction *transaction;
    struct transaction_wait *wait; /* NULL: no request waits */
    int16_t answer;                /* the error code to return after the commit */
};

static int64_t service_now_ms(const struct transaction_service *service)
{
    return (int64_t)(env_now_ns(service->env) / NS_PER_MS);
}

static void step_begin(const struct transaction_coordinator *transactions, struct transaction_step *step,
                       struct arena *arena, int64_t fresh_id)
{
    arena_init(arena, STEP_ARENA_MAX);
    *step = (struct transaction_step){
        .wall_ms = env_latest_ms(transactions->service->env), .fresh_id = fresh_id, .arena = arena};
}

static void transactions_arm(struct transaction_coordinator *transactions)
{
    struct env *env = transactions->service->env;
    const int64_t now_ms = service_now_ms(transactions->service);
    int64_t at_ms;

    if (transactions->left || transaction_table_next(&transactions->table, &at_ms) == NULL) {
        env_timer_stop(env, &transactions->due_timer);
        return;
    }
    env_timer_start(env, &transactions->due_timer, at_ms >= now_ms ? (uint64_t)(at_ms - now_ms + 1) * NS_PER_MS : 0);
}

/* --- completing a transaction --- */

static void change_write(struct transaction_coordinator *transactions, struct transaction *transaction,
                         const struct transaction_step *step, struct transaction_wait *wait, int16_t answer);

static void ending_complete(struct transaction_ending *ending)
{
    struct transaction_coordinator *transactions = ending->transactions;
    struct transaction_step step;
    struct arena arena;

    step_begin(transactions, &step, &arena, -1);
    transaction_complete(&ending->transaction->view, &step);
    change_write(transactions, ending->transaction, &step, NULL, ERROR_NONE);
    arena_deinit(&arena);
}

static void ending_marked(struct marker_order *order)
{
    struct transaction_ending *ending = CONTAINER_OF(order, struct transaction_ending, order);

    ending->marked = true;
    ending_complete(ending);
}

static bool has_partitions(const struct transaction_log_value *value)
{
    for (int32_t i = 0; i < value->transaction_partitions_count; i++) {
        if (value->transaction_partitions[i].partition_ids_count > 0) {
            return true;
        }
    }
    return false;
}

/* Sends the markers of a transaction whose prepare record is committed. */
static void ending_start(struct transaction_coordinator *transactions, struct transaction *transaction)
{
    const struct transaction_log_value *value = &transaction->view.value;
    struct transaction_ending *ending = memory_alloc_zero(1, sizeof(*ending));

    ASSERT(transaction->owner == NULL);
    ending->transactions = transactions;
    ending->transaction = transaction;
    ending->order = (struct marker_order){.producer_id = value->producer_id,
                                          .producer_epoch = value->producer_epoch,
                                          .version = value->client_transaction_version,
                                          .coordinator_epoch = coordinator_epoch(transactions->coordinator),
                                          .decision_offset = transaction->offset,
                                          .commit = value->transaction_status == TRANSACTION_PREPARE_COMMIT,
                                          .topics = value->transaction_partitions,
                                          .topic_count = value->transaction_partitions_count,
                                          .done = ending_marked};
    transaction->owner = ending;
    if (!has_partitions(value)) {
        ending_marked(&ending->order); /* the producer aborted a transaction without partitions */
        return;
    }
    transactions->service->markers.give(transactions->service->markers.context, &ending->order);
}

/* Frees the transaction's ending state, if any, and cancels markers that are still being sent. */
static void ending_free(struct transaction *transaction)
{
    struct transaction_ending *ending = transaction->owner;

    if (ending != NULL && !ending->marked) {
        const struct marker_sink *sink = &ending->transactions->service->markers;

        sink->cancel(sink->context, &ending->order);
    }
    transaction->owner = NULL;
    memory_free(ending);
}

/* Resumes transactions that were in a prepare state when the log was loaded, and those whose complete record could not
 * be written. */
static void transactions_end_more(void *context)
{
    struct transaction_coordinator *transactions = context;
    struct list *link;

    for (int i = 0; i < TRANSACTIONS_PER_TURN && (link = list_take_first(&transactions->table.ending)) != NULL; i++) {
        struct transaction *transaction = LIST_ENTRY(link, struct transaction, ending);

        if (transaction->owner == NULL) {
            ending_start(transactions, transaction);
        } else {
            ending_complete(transaction->owner);
        }
    }
    if (!list_empty(&transactions->table.ending)) {
        env_timer_start(transactions->service->env, &transactions->ending_timer, 0);
    }
}

static void ending_again(struct transaction_coordinator *transactions, struct transaction *transaction)
{
    list_append(&transactions->table.ending, &transaction->ending);
    if (!env_timer_active(&transactions->ending_timer)) {
        env_timer_start(transactions->service->env, &transactions->ending_timer, RETRY_MS * NS_PER_MS);
    }
}

/* --- changes --- */

static void wait_answer(struct transaction_wait *wait, int16_t error, struct transaction_producer producer)
{
    if (wait != NULL) {
        wait->error = error;
        wait->producer = producer;
        wait->answered(wait);
    }
}

/* Acts on a committed state change: updates the timeout, and sends the markers if the state is a prepare state. */
static void change_committed(struct transaction_coordinator *transactions, struct transaction *transaction)
{
    struct transaction_service *service = transactions->service;

    transaction_table_schedule(&transactions->table, transaction, service_now_ms(service), env_wall_ms(service->env));
    transactions_arm(transactions);
    if (transaction_is_ending(&transaction->view.value)) {
        ending_start(transactions, transaction);
    } else {
        ending_free(transaction);
    }
}

static void change_written(void *context, int16_t error)
{
    struct transaction_change *change = context;
    struct transaction_coordinator *transactions = change->transactions;
    struct transaction *transaction = change->transaction;
    struct transaction_wait *wait = change->wait;
    const struct transaction_producer producer = transaction_next_producer(&transaction->view.value);
    const int16_t answer = error != ERROR_NONE ? error : change->answer;

    transaction->view.busy = false;
    if (error == ERROR_NONE && !transactions->left) {
        change_committed(transactions, transaction);
    } else if (!transactions->left && transaction->owner != NULL) {
        ending_again(transactions, transaction);
    } else if (!transactions->left && transaction->view.value.producer_id < 0) {
        transaction_table_remove(&transactions->table, transaction); /* its first record was never written */
    } else if (!transactions->left) {
        transactions_arm(transactions); /* the failed write may have been a timeout's abort */
    }
    memory_free(change);
    wait_answer(wait, answer, producer);
}

/* Writes the decided state to the log. `wait` gets `answer` after the commit, or the write's error. */
static void change_write(struct transaction_coordinator *transactions, struct transaction *transaction,
                         const struct transaction_step *step, struct transaction_wait *wait, int16_t answer)
{
    struct coordinator_write *write = coordinator_write_begin(transactions->coordinator);
    struct transaction_change *change = memory_alloc_zero(1, sizeof(*change));
    struct writer key;
    struct writer value;

    *change = (struct transaction_change){
        .transactions = transactions, .transaction = transaction, .wait = wait, .answer = answer};
    writer_init(&key);
    writer_init(&value);
    transaction_record(transaction->id, &step->next.value, &key, &value);
    coordinator_write_add(write, buffer_bytes(&key.buffer), buffer_bytes(&value.buffer));
    transaction->view.busy = true;
    coordinator_write_commit(write, change_written, change);
    writer_deinit(&key);
    writer_deinit(&value);
}

static void wait_confirmed(struct confirm_wait *confirm, int16_t error)
{
    struct transaction_wait *wait = CONTAINER_OF(confirm, struct transaction_wait, confirm);

    wait_answer(wait, error, wait->producer);
}

/* Writes the step's state change if it has one. A success without one says that the request was carried out before,
 * which needs a confirmed leadership: with transaction version 1, a replaced coordinator would take the EndTxn of a
 * transaction that it has never seen for a retry of the previous one, and acknowledge a commit that nobody stores. */
static void step_carry_out(struct transaction_coordinator *transactions, struct transaction *transaction,
                           const struct transaction_step *step, struct transaction_wait *wait, int16_t error)
{
    if (step->write) {
        ASSERT(transaction != NULL);
        change_write(transactions, transaction, step, wait, error);
        return;
    }
    wait->lacks_id = step->lacks_id;
    wait->producer = transaction != NULL ? transaction_next_producer(&transaction->view.value)
                                         : (struct transaction_producer){.id = -1, .epoch = -1};
    if (error != ERROR_NONE || step->lacks_id) {
        wait_answer(wait, error, wait->producer);
        return;
    }
    wait->confirm.done = wait_confirmed;
    coordinator_confirm(transactions->coordinator, &wait->confirm);
}

/* --- requests --- */

void transaction_coordinator_begin(struct transaction_coordinator *transactions, struct string id,
                                   struct transaction_producer producer, int32_t timeout_ms,
                                   struct transaction_wait *wait)
{
    struct transaction *transaction = transaction_table_find(&transactions->table, id);
    struct transaction_step step;
    struct arena arena;
    int16_t error;

    step_begin(transactions, &step, &arena, wait->fresh_id);
    error = timeout_ms > 0 && timeout_ms <= transactions->service->timeout_max_ms
                ? transaction_begin_producer(transaction != NULL ? &transaction->view : NULL, producer, timeout_ms,
                                             &step)
                : ERROR_INVALID_TRANSACTION_TIMEOUT;
    if (step.write && transaction == NULL) {
        transaction = transaction_table_make(&transactions->table, id);
    }
    if (step.write) {
        (void)set_string(&transaction->client, wait->client);
    }
    step_carry_out(transactions, transaction, &step, wait, error);
    arena_deinit(&arena);
}

void transaction_coordinator_join(struct transaction_coordinator *transactions, struct string id,
                                  struct transaction_producer producer, const struct transaction_topic *topics,
                                  int32_t count, int16_t version, struct transaction_wait *wait)
{
    struct transaction *transaction = transaction_table_find(&transactions->table, id);
    struct transaction_step step;
    struct arena arena;
    int16_t error;

    step_begin(transactions, &step, &arena, -1);
    error = transaction_join(transaction != NULL ? &transaction->view : NULL, producer, topics, count, version, &step);
    step_carry_out(transactions, transaction, &step, wait, error);
    arena_deinit(&arena);
}

void transaction_coordinator_verify(struct transaction_coordinator *transactions, struct string id,
                                    struct transaction_producer producer, const struct transaction_topic *topics,
                                    int32_t count, struct transaction_wait *wait)
{
    const struct transaction *transaction = transaction_table_find(&transactions->table, id);

    wait_answer(wait, transaction_verify(transaction != NULL ? &transaction->view : NULL, producer, topics, count),
                producer);
}

void transaction_coordinator_end(struct transaction_coordinator *transactions, struct string id,
                                 struct transaction_producer producer, bool commit, int16_t version,
                                 struct transaction_wait *wait)
{
    struct transaction *transaction = transaction_table_find(&transactions->table, id);
    struct transaction_step step;
    struct arena arena;
    int16_t error;

    step_begin(transactions, &step, &arena, wait->fresh_id);
    error = transaction_end(transaction != NULL ? &transaction->view : NULL, producer, commit, version, &step);
    step_carry_out(transactions, transaction, &step, wait, error);
    arena_deinit(&arena);
}

/* Aborts transactions that have timed out and fences their producers. */
static void transactions_tick(void *context)
{
    struct transaction_coordinator *transactions = context;
    const int64_t now_ms = service_now_ms(transactions->service);
    struct transaction *transaction;
    int64_t at_ms;

    for (int i = 0; i < TRANSACTIONS_PER_TURN; i++) {
        struct transaction_step step;
        struct arena arena;

        transaction = transaction_table_next(&transactions->table, &at_ms);
        if (transaction == NULL || at_ms > now_ms) {
            break;
        }
        /* Postpone rather than remove: if the abort, or the change already in flight, fails or leaves the transaction
         * open, it is due again. */
        transaction_table_postpone(&transactions->table, transaction, now_ms + RETRY_MS);
        if (transaction->view.busy) {
            continue;
        }
        trace_info("transaction_timed_out", T_STRING("id", transaction->id),
                   T_INT("producer", transaction->view.value.producer_id));
        step_begin(transactions, &step, &arena, -1);
        transaction_fence(&transaction->view, false, &step);
        change_write(transactions, transaction, &step, NULL, ERROR_NONE);
        arena_deinit(&arena);
    }
    transactions_arm(transactions);
}

/* --- struct coordinator_kind --- */

static void *transactions_create(void *context)
{
    struct transaction_service *service = context;
    struct transaction_coordinator *transactions = memory_alloc_zero(1, sizeof(*transactions));

    transactions->service = service;
    transaction_table_init(&transactions->table, env_wall_ms(service->env));
    return transactions;
}

static void transactions_replay(void *machine, const struct record *record, bool live)
{
    (void)live;
    transaction_table_replay(&((struct transaction_coordinator *)machine)->table, record);
}

static void transactions_loaded(void *machine, uint64_t now_ns)
{
    transaction_table_begin(&((struct transaction_coordinator *)machine)->table, (int64_t)(now_ns / NS_PER_MS));
}

static void transactions_serve(void *machine, struct coordinator *coordinator)
{
    struct transaction_coordinator *transactions = machine;

    transactions->coordinator = coordinator;
    env_timer_init(&transactions->due_timer, transactions_tick, transactions);
    env_timer_init(&transactions->ending_timer, transactions_end_more, transactions);
    transactions_arm(transactions);
    transaction_expiry_start(transactions);
    transactions_end_more(transactions);
}

static void transactions_leave(void *machine)
{
    struct transaction_coordinator *transactions = machine;
    struct transaction *transaction;
    size_t at = 0;

    transactions->left = true;
    env_timer_stop(transactions->service->env, &transactions->due_timer);
    env_timer_stop(transactions->service->env, &transactions->ending_timer);
    env_timer_stop(transactions->service->env, &transactions->sweep_timer);
    while ((transaction = map_next(&transactions->table.transactions, &at)) != NULL) {
        ending_free(transaction);
    }
}

static void transactions_destroy(void *machine)
{
    struct transaction_coordinator *transactions = machine;

    transaction_table_deinit(&transactions->table);
    memory_free(transactions);
}

static const struct coordinator_kind TRANSACTION_KIND = {
    .topic = TRANSACTION_TOPIC,
    .create = transactions_create,
    .replay = transactions_replay,
    .loaded = transactions_loaded,
    .serve = transactions_serve,
    .leave = transactions_leave,
    .destroy = transactions_destroy,
};

/* --- the coordinators of a loop --- */

void transaction_service_init(struct transaction_service *service, const struct config *config, struct env *env,
                              struct replica_set *replicas, const struct marker_sink *markers)
{
    service->env = env;
    service->markers = *markers;
    service->expiration_ms = config_int64(config, "transactional.id.expiration.ms");
    service->timeout_max_ms = config_int32(config, "transaction.max.timeout.ms");
    coordinators_init(&service->coordinators, &TRANSACTION_KIND, env, replicas, service, WRITE_NS_MAX);
}

void transaction_service_stop(struct transaction_service *service)
{
    coordinators_stop(&service->coordinators);
}

bool transaction_service_idle(const struct transaction_service *service)
{
    return service->coordinators.jobs == 0;
}

void transaction_service_deinit(struct transaction_service *service)
{
    coordinators_deinit(&service->coordinators);
}

void transaction_service_on_role_change(struct transaction_service *service, const struct partition *partition)
{
    coordinators_on_role_change(&service->coordinators, partition);
}

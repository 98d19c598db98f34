/* See transaction_admin.h. */
#include "tests/sim/transactions/transaction_admin.h"

#include "common/base/memory.h"
#include "common/wire/error.h"
#include "tests/sim/clients/agent.h"
#include "wire/describe_producers.h"
#include "wire/describe_transactions.h"
#include "wire/find_coordinator.h"
#include "wire/incremental_alter_configs.h"
#include "wire/list_transactions.h"
#include "wire/offset_fetch.h"

#include <inttypes.h>
#include <stdio.h>

#define WATCH_PACE_MOST_NS (800 * NS_PER_MS)
#define UNANSWERED_MAX 20
#define RETRY_NS (50 * NS_PER_MS)
#define STATE_SIZE 24
#define RESOURCE_BROKER 4
#define OFFSET_FETCH_VERSION 8

/* A goal's questions by their numbers: one for the setting, one for each transactional id and partition, and then one
 * for each transfer. */
enum {
    QUESTION_SETTING,
    QUESTION_IDS,
    QUESTION_PARTITIONS = QUESTION_IDS + TRANSFERS_IDS,
    QUESTION_TRANSFERS = QUESTION_PARTITIONS + TRANSFERS_PARTITIONS,
};

struct admin_run {
    struct transaction_admin *admin;
    struct transfers *transfers;
    struct agent agent;
    struct env_timer timer;
    struct rpc_call call;
    unsigned unanswered; /* calls in a row */
    bool pending;
    enum admin_goal goal; /* when the request was sent */
    uint64_t question;
    /* What DescribeTransactions has just said; the filters of ListTransactions. */
    int64_t producer_id;
    char state[STATE_SIZE];
};

static void admin_send(struct admin_run *run, struct rpc_client *rpc, void (*done)(struct rpc_call *call), int16_t key,
                       int16_t version, const void *request)
{
    rpc_call_init(&run->call, done, run);
    run->pending = agent_call(rpc, &run->call, key, version, request);
}

/* The call is over. Unless it has `settled` its question, that is asked again, of the next node: one of them is the
 * coordinator. */
static void admin_answered(struct admin_run *run, bool settled)
{
    struct transaction_admin *admin = run->admin;

    run->pending = false;
    rpc_call_deinit(&run->call);
    run->agent.next_host += settled ? 0 : 1;
    run->unanswered = settled ? 0 : run->unanswered + 1;
    if (settled && admin->goal == run->goal) {
        admin->question++;
    }
    if (admin->goal != ADMIN_WATCH) {
        env_timer_start(run->agent.env, &run->timer, settled ? 0 : RETRY_NS);
    }
}

/* --- transactional ids --- */

static void list_done(struct rpc_call *call)
{
    struct admin_run *run = call->context;
    const struct list_transactions_response *response = call->response;
    const struct string id = transfers_transactional_id((unsigned)(run->question - QUESTION_IDS));
    const bool answered = call->status == STATUS_OK && response->error_code == ERROR_NONE;

    if (answered && (response->unknown_state_filters_count != 1 || response->transaction_states_count > 1)) {
        transfers_fail(run->transfers, "ListTransactions has %d unknown states and %d transactions of one producer",
                       response->unknown_state_filters_count, response->transaction_states_count);
    } else if (answered && response->transaction_states_count == 1) {
        const struct list_transactions_response_transaction_states *row = response->transaction_states;

        if (!string_equal(row->transactional_id, id) || row->producer_id != run->producer_id ||
            !string_is(row->transaction_state, run->state)) {
            transfers_fail(run->transfers, "ListTransactions lists %.*s, which its filters exclude",
                           STRING_ARGS(row->transactional_id));
        }
    }
    /* The state may have changed since it was described. */
    admin_answered(run, run->goal == ADMIN_WATCH || (answered && response->transaction_states_count == 1));
}

static void admin_list(struct admin_run *run, struct rpc_client *rpc)
{
    const int16_t version = (int16_t)(env_random(run->agent.env) % 3);
    struct string states[] = {string_of(run->state), STRING("NoSuchState")};
    struct list_transactions_request request;

    list_transactions_request_init(&request);
    request.state_filters = states;
    request.state_filters_count = 2;
    request.producer_id_filters = &run->producer_id;
    request.producer_id_filters_count = 1;
    if (version >= 1 && run->goal == ADMIN_WATCH) {
        request.duration_filter = 10;
    }
    if (version >= 2) {
        request.transactional_id_pattern = STRING("one|t.*");
    }
    admin_send(run, rpc, list_done, API_LIST_TRANSACTIONS, version, &request);
}

/* Returns whether the transaction is open. */
static bool admin_check_transaction(struct admin_run *run,
                                    const struct describe_transactions_response_transaction_states *row)
{
    const struct transfers_owner *owner = &run->transfers->owners[run->question - QUESTION_IDS];
    const bool ongoing = string_is(row->transaction_state, "Ongoing");
    const bool open = ongoing || string_is(row->transaction_state, "PrepareCommit") ||
                      string_is(row->transaction_state, "PrepareAbort");
    bool right = row->transaction_timeout_ms == run->transfers->style.timeout_ms && row->producer_id >= 0 &&
                 (ongoing ? row->topics_count > 0 && row->transaction_start_time_ms > 0
                          : open || row->topics_count == 0);

    for (int32_t i = 0; i < row->topics_count; i++) {
        right = right && (string_is(row->topics[i].topic, TRANSFERS_TOPIC) ||
                          string_is(row->topics[i].topic, TRANSFERS_SCRAP_TOPIC) ||
                          string_is(row->topics[i].topic, "__consumer_offsets"));
    }
    /* In the storm a former coordinator may still respond. */
    if (run->goal != ADMIN_WATCH && !open && row->producer_id == owner->producer_id) {
        right = right && row->producer_epoch >= owner->epoch;
    }
    if (!right) {
        transfers_fail(run->transfers, "DescribeTransactions: %.*s is %.*s at epoch %d with %d topics and timeout %d",
                       STRING_ARGS(row->transactional_id), STRING_ARGS(row->transaction_state), row->producer_epoch,
                       row->topics_count, row->transaction_timeout_ms);
    }
    if (ongoing) {
        transfers_count(run->transfers, TRANSFERS_DESCRIBED_ONGOING);
    }
    return open;
}

static void describe_done(struct rpc_call *call)
{
    struct admin_run *run = call->context;
    const struct describe_transactions_response *response = call->response;
    const struct describe_transactions_response_transaction_states *row =
        call->status == STATUS_OK ? response->transaction_states : NULL;
    struct rpc_client *rpc;
    bool open;

    if (row == NULL || row->error_code != ERROR_NONE) {
        const bool unknown = row != NULL && row->error_code == ERROR_TRANSACTIONAL_ID_NOT_FOUND;

        if (unknown && run->goal == ADMIN_SETTLED && !run->transfers->style.ids_expire &&
            run->transfers->owners[run->question - QUESTION_IDS].producer_id >= 0) {
            transfers_fail(run->transfers, "transactional id %.*s is forgotten", STRING_ARGS(row->transactional_id));
        }
        admin_answered(run, unknown);
        return;
    }
    open = admin_check_transaction(run, row);
    if (run->goal == ADMIN_EXPIRED || (run->goal == ADMIN_SETTLED && open)) {
        admin_answered(run, false);
        return;
    }
    run->producer_id = row->producer_id;
    snprintf(run->state, sizeof(run->state), "%.*s", STRING_ARGS(row->transaction_state));
    run->pending = false;
    rpc_call_deinit(call);
    rpc = agent_reach_any(&run->agent);
    if (rpc != NULL) {
        admin_list(run, rpc);
    }
}

static void admin_describe(struct admin_run *run, struct rpc_client *rpc)
{
    struct string id = transfers_transactional_id((unsigned)(run->question - QUESTION_IDS));
    const struct describe_transactions_request request = {.transactional_ids = &id, .transactional_ids_count = 1};

    admin_send(run, rpc, describe_done, API_DESCRIBE_TRANSACTIONS, 0, &request);
}

/* --- partitions --- */

/* Returns the number of open transactions. */
static int32_t admin_check_producers(struct admin_run *run,
                                     const struct describe_producers_response_topics_partitions *partition)
{
    int32_t open = 0;

    for (int32_t i = 0; i < partition->active_producers_count; i++) {
        const struct describe_producers_response_topics_partitions_active_producers *row =
            &partition->active_producers[i];
        bool right = row->producer_id >= 0 && (row->current_txn_start_offset < 0 || row->last_timestamp > 0);

        for (int32_t k = 0; k < i; k++) {
            right = right && partition->active_producers[k].producer_id != row->producer_id &&
                    (row->current_txn_start_offset < 0 ||
                     partition->active_producers[k].current_txn_start_offset != row->current_txn_start_offset);
        }
        if (!right) {
            transfers_fail(run->transfers, "DescribeProducers: producer %" PRId64 " of %s-%d is listed wrongly",
                           row->producer_id, TRANSFERS_TOPIC, partition->partition_index);
        }
        open += row->current_txn_start_offset >= 0 ? 1 : 0;
    }
    return open;
}

static void producers_done(struct rpc_call *call)
{
    struct admin_run *run = call->context;
    const struct describe_producers_response *response = call->response;
    bool settled = false;

    if (call->status == STATUS_OK && response->topics[0].partitions[0].error_code == ERROR_NONE) {
        const int32_t open = admin_check_producers(run, response->topics[0].partitions);

        settled = run->goal == ADMIN_EXPIRED ? response->topics[0].partitions[0].active_producers_count == 0
                                             : open == 0;
    } else {
        agent_refresh(&run->agent);
    }
    admin_answered(run, settled || run->goal == ADMIN_WATCH);
}

static void admin_describe_producers(struct admin_run *run)
{
    int32_t partition = (int32_t)(run->question - QUESTION_PARTITIONS);
    struct rpc_client *rpc = agent_reach_leader(&run->agent, run->transfers->topic, partition);
    struct describe_producers_request_topics topic = {
        .name = STRING(TRANSFERS_TOPIC), .partition_indexes = &partition, .partition_indexes_count = 1};
    const struct describe_producers_request request = {.topics = &topic, .topics_count = 1};

    if (rpc != NULL) {
        admin_send(run, rpc, producers_done, API_DESCRIBE_PRODUCERS, 0, &request);
    }
}

/* --- offsets --- */

static void offset_done(struct rpc_call *call)
{
    struct admin_run *run = call->context;
    const struct offset_fetch_response *response = call->response;
    const uint64_t number = run->question - QUESTION_TRANSFERS;
    bool stable = call->status == STATUS_OK && response->groups[0].error_code == ERROR_NONE;
    int64_t offset = -1;

    for (int32_t i = 0; stable && i < response->groups[0].topics_count; i++) {
        const struct offset_fetch_response_groups_topics *topic = &response->groups[0].topics[i];

        for (int32_t k = 0; k < topic->partitions_count; k++) {
            stable = stable && topic->partitions[k].error_code == ERROR_NONE;
            if (topic->partitions[k].partition_index == run->transfers->rows[number].input) {
                offset = topic->partitions[k].committed_offset;
            }
        }
    }
    if (stable && run->goal == ADMIN_OFFSETS) {
        transfers_audit_offset(run->transfers, number, offset);
    }
    admin_answered(run, stable && (run->goal == ADMIN_OFFSETS || offset < 0));
}

static void find_done(struct rpc_call *call)
{
    admin_answered(call->context, false);
}

/* Only this request creates the offsets topic, and no producer may have got that far. */
static void admin_find_coordinator(struct admin_run *run, struct rpc_client *rpc)
{
    struct find_coordinator_request request;
    char name[TRANSFERS_GROUP_SIZE];

    find_coordinator_request_init(&request);
    request.key = transfers_group(run->transfers, run->question - QUESTION_TRANSFERS, name);
    run->unanswered = 0;
    admin_send(run, rpc, find_done, API_FIND_COORDINATOR, 3, &request);
}

/* All offsets of the transfer's group. */
static void admin_fetch_offsets(struct admin_run *run, struct rpc_client *rpc)
{
    struct offset_fetch_request_groups group;
    struct offset_fetch_request request;
    char name[TRANSFERS_GROUP_SIZE];

    offset_fetch_request_init(&request);
    offset_fetch_request_groups_init(&group);
    group.group_id = transfers_group(run->transfers, run->question - QUESTION_TRANSFERS, name);
    group.topics_count = -1;
    request.groups = &group;
    request.groups_count = 1;
    request.require_stable = true;
    admin_send(run, rpc, offset_done, API_OFFSET_FETCH, OFFSET_FETCH_VERSION, &request);
}

/* --- the setting --- */

static void setting_done(struct rpc_call *call)
{
    const struct incremental_alter_configs_response *response = call->response;

    admin_answered(call->context, call->status == STATUS_OK && response->responses[0].error_code == ERROR_NONE);
}

static void admin_shorten_expiry(struct admin_run *run, struct rpc_client *rpc)
{
    struct incremental_alter_configs_request_resources_configs config = {.name = STRING("producer.id.expiration.ms"),
                                                                         .value = STRING("1000")};
    struct incremental_alter_configs_request_resources resource = {
        .resource_type = RESOURCE_BROKER, .resource_name = STRING(""), .configs = &config, .configs_count = 1};
    const struct incremental_alter_configs_request request = {.resources = &resource, .resources_count = 1};

    admin_send(run, rpc, setting_done, API_INCREMENTAL_ALTER_CONFIGS, 1, &request);
}

/* --- the whole --- */

/* Whether an earlier transfer has had the same group and partition. */
static bool input_is_repeated(const struct transfers *transfers, const struct transfer *row)
{
    for (const struct transfer *other = transfers->rows; other < row; other++) {
        if (other->kind == TRANSFER_INPUT && other->id == row->id && other->input == row->input) {
            return true;
        }
    }
    return false;
}

static bool admin_asks(const struct transaction_admin *admin)
{
    const struct transfer *row;

    if (admin->question == QUESTION_SETTING) {
        return admin->goal == ADMIN_EXPIRED;
    }
    if (admin->question < QUESTION_TRANSFERS) {
        return admin->goal != ADMIN_OFFSETS;
    }
    row = &admin->transfers->rows[admin->question - QUESTION_TRANSFERS];
    if (admin->goal == ADMIN_EXPIRED ? !admin->transfers->style.offsets_expire : admin->goal != ADMIN_OFFSETS) {
        return false;
    }
    return row->kind == TRANSFER_INPUT ? !input_is_repeated(admin->transfers, row) : row->kind == TRANSFER_BOOKMARK;
}

static void admin_act(struct admin_run *run)
{
    struct transaction_admin *admin = run->admin;
    const uint64_t end = QUESTION_TRANSFERS + run->transfers->count;
    struct rpc_client *rpc;

    while (admin->question < end && !admin_asks(admin)) {
        admin->question++;
    }
    if (admin->question >= end) {
        transaction_admin_pursue(admin, admin->goal == ADMIN_WATCH ? ADMIN_WATCH : ADMIN_DONE);
        return;
    }
    run->goal = admin->goal;
    run->question = admin->question;
    if (run->question >= QUESTION_PARTITIONS && run->question < QUESTION_TRANSFERS) {
        admin_describe_producers(run);
        return;
    }
    rpc = agent_reach_any(&run->agent);
    if (rpc == NULL) {
        run->agent.next_host += env_random(run->agent.env) % 4 == 0 ? 1 : 0;
    } else if (run->question == QUESTION_SETTING) {
        admin_shorten_expiry(run, rpc);
    } else if (run->question < QUESTION_PARTITIONS) {
        admin_describe(run, rpc);
    } else if (run->unanswered >= UNANSWERED_MAX) {
        admin_find_coordinator(run, rpc);
    } else {
        admin_fetch_offsets(run, rpc);
    }
}

static void admin_step(void *context)
{
    (void)context; /* its timer drives it */
}

static void admin_due(void *context)
{
    struct admin_run *run = context;
    const enum admin_goal goal = run->admin->goal;

    env_timer_start(run->agent.env, &run->timer,
                    goal == ADMIN_WATCH ? env_random(run->agent.env) % WATCH_PACE_MOST_NS : RETRY_NS);
    if (!run->pending && goal != ADMIN_DONE && run->transfers->topic->partition_count == TRANSFERS_PARTITIONS) {
        admin_act(run);
    }
}

static enum status admin_start(struct sim_process *process, void *context)
{
    struct admin_run *run = memory_alloc_zero(1, sizeof(*run));
    struct transaction_admin *admin = context;

    run->admin = admin;
    run->transfers = admin->transfers;
    agent_init(&run->agent, process, admin->ledger, admin->hosts, admin->port, admin_step, run);
    env_timer_init(&run->timer, admin_due, run);
    env_timer_start(run->agent.env, &run->timer, 0);
    return STATUS_OK;
}

void transaction_admin_init(struct transaction_admin *admin, struct transfers *transfers, struct ledger *ledger,
                            const char *const *hosts, uint16_t port)
{
    *admin = (struct transaction_admin){.program = {.start = admin_start, .context = admin},
                                        .transfers = transfers,
                                        .ledger = ledger,
                                        .hosts = hosts,
                                        .port = port};
}

void transaction_admin_pursue(struct transaction_admin *admin, enum admin_goal goal)
{
    admin->goal = goal;
    admin->question = 0;
}

bool transaction_admin_is_done(void *context)
{
    return ((const struct transaction_admin *)context)->goal == ADMIN_DONE;
}

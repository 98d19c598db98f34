/* millrace txn ls and abort: lists open transactions, and aborts those that block read_committed consumers. */
#include "cli/client/cluster.h"
#include "cli/client/confirm.h"
#include "cli/client/groups.h"
#include "cli/transaction/hanging_transactions.h"
#include "cli/transaction/overdue.h"
#include "cli/transaction/transaction_commands.h"
#include "common/base/integers.h"
#include "common/config/addresses.h"
#include "common/wire/error.h"
#include "wire/describe_transactions.h"
#include "wire/init_producer_id.h"
#include "wire/list_transactions.h"

#include <stdio.h>

#define DESCRIBED_AT_ONCE 1000
/* For the producer that takes the transaction's place, and never begins one. Every node allows it. */
#define TIMEOUT_MS 1

struct listing {
    struct cli *cli;
    struct table table;
    int64_t now_ms;
    struct overdue overdue;
};

/* A row of `txn ls`. Null strings and negative numbers are not known. */
struct listed_transaction {
    struct string id;
    struct string state;
    int64_t age_ms;
    int64_t timeout_ms;
    int64_t producer_id;
    int64_t producer_epoch;
    int32_t coordinator;
    struct string client;
    struct buffer partitions;
};

/* Frees the row's `partitions`. */
static void list_row(struct listing *listing, struct listed_transaction *row)
{
    struct json_writer *json = &listing->cli->writer;
    const struct string partitions = row->partitions.size > 0
                                         ? (struct string){(const char *)row->partitions.data, row->partitions.size}
                                         : STRING("-");

    if (listing->cli->json) {
        json_begin_object(json);
        json_member_string(json, "id", row->id);
        json_member_string(json, "state", row->state);
        json_member_number(json, "age_ms", row->age_ms);
        json_member_known(json, "timeout_ms", row->timeout_ms);
        json_member_number(json, "producer_id", row->producer_id);
        json_member_number(json, "producer_epoch", row->producer_epoch);
        json_member_known(json, "coordinator", row->coordinator);
        json_member_string(json, "client", row->client);
        json_member_string(json, "partitions", partitions);
        json_end_object(json);
    }
    table_string(&listing->table, row->id.data != NULL ? row->id : STRING("-"));
    table_string(&listing->table, row->state);
    table_cell(&listing->table, "%.1f s", (double)row->age_ms / 1000);
    table_cell(&listing->table, "%lld", (long long)row->producer_id);
    table_known(&listing->table, row->coordinator);
    table_string(&listing->table, row->client.size > 0 ? row->client : STRING("-"));
    table_string(&listing->table, partitions);
    buffer_deinit(&row->partitions);
}

static void list_one(struct listing *listing, const struct describe_transactions_response_transaction_states *state,
                     int32_t node_id)
{
    const int64_t began_ms = state->transaction_start_time_ms;
    struct listed_transaction row = {
        .id = state->transactional_id,
        .state = state->transaction_state,
        .age_ms = began_ms > 0 && began_ms < listing->now_ms ? listing->now_ms - began_ms : 0,
        .timeout_ms = state->transaction_timeout_ms,
        .producer_id = state->producer_id,
        .producer_epoch = state->producer_epoch,
        .coordinator = node_id,
        .client = state->client};

    buffer_init(&row.partitions);
    for (int32_t i = 0; i < state->topics_count; i++) {
        partition_list_append(&row.partitions, "", state->topics[i].topic, state->topics[i].partitions,
                              state->topics[i].partitions_count);
    }
    list_row(listing, &row);
}

/* The producer may have a second row, for a transaction that its coordinator knows. */
static void list_hanging(struct listing *listing, const struct overdue_producer *producer)
{
    struct listed_transaction row = {.id = producer->id,
                                     .state = STRING("Hanging"),
                                     .timeout_ms = -1,
                                     .producer_id = producer->producer_id,
                                     .coordinator = producer->coordinator};
    struct string topic = STRING_NULL;

    buffer_init(&row.partitions);
    for (const struct overdue_partition *at = producer->partitions; at != NULL; at = at->next) {
        row.age_ms = int64_max(row.age_ms, at->reported.open_ms);
        row.producer_epoch = int64_max(row.producer_epoch, at->reported.producer_epoch);
        if (topic.data != NULL && string_equal(topic, at->reported.topic)) {
            buffer_append_format(&row.partitions, ",%d", at->reported.partition);
        } else {
            partition_list_append(&row.partitions, "", at->reported.topic, &at->reported.partition, 1);
        }
        topic = at->reported.topic;
    }
    list_row(listing, &row);
}

/* False after an error line. */
static bool list_overdue(struct listing *listing)
{
    struct overdue *overdue = &listing->overdue;

    if (!overdue_find_ids(overdue, listing->cli)) {
        return false;
    }
    for (const struct overdue_producer *producer = overdue->producers; producer != NULL; producer = producer->next) {
        list_hanging(listing, producer);
    }
    return true;
}

/* Describes transactions that the node coordinates. One that has ended meanwhile is omitted. */
static bool list_some(struct listing *listing, struct server *node, int32_t node_id, struct string *ids, int32_t count)
{
    const struct describe_transactions_request request = {.transactional_ids = ids, .transactional_ids_count = count};
    struct reply reply;
    const struct describe_transactions_response *body =
        server_call_or_complain(node, "describe transactions", API_DESCRIBE_TRANSACTIONS, &request, &reply);
    bool done = body != NULL;

    for (int32_t i = 0; done && i < body->transaction_states_count; i++) {
        const int16_t error = body->transaction_states[i].error_code;

        if (error == ERROR_NONE) {
            list_one(listing, &body->transaction_states[i], node_id);
        } else if (error != ERROR_TRANSACTIONAL_ID_NOT_FOUND) {
            done = server_check(node, "describe transactions", error, STRING_NULL);
        }
    }
    reply_deinit(&reply);
    return done;
}

/* What one node coordinates. */
static bool list_node(void *context, struct server *node, int32_t node_id, const void *response)
{
    struct listing *listing = context;
    struct string ids[DESCRIBED_AT_ONCE];
    int32_t count = 0;
    const struct list_transactions_response *body = response;
    bool done = server_check(node, "list transactions", body->error_code, STRING_NULL);

    overdue_add(&listing->overdue, node, body);
    for (int32_t i = 0; done && i < body->transaction_states_count; i++) {
        ids[count++] = body->transaction_states[i].transactional_id;
        if (count == DESCRIBED_AT_ONCE || i + 1 == body->transaction_states_count) {
            done = list_some(listing, node, node_id, ids, count);
            count = 0;
        }
    }
    return done;
}

int txn_ls_command(struct cli *cli)
{
    struct string states[] = {STRING("Ongoing"), STRING("PrepareCommit"), STRING("PrepareAbort")};
    const struct list_transactions_request request = {.state_filters = states,
                                                      .state_filters_count = (int32_t)ARRAY_COUNT(states),
                                                      .duration_filter = -1,
                                                      .include_overdue = true};
    const struct kafka_call call = {.key = API_LIST_TRANSACTIONS, .request = &request};
    struct server *node = cli_node(cli);
    struct listing listing = {.cli = cli};
    bool done;

    if (node == NULL) {
        return EXIT_FAILED;
    }
    const bool complete = cluster_all_coordinated(node, "list all transactions", "__transaction_state");

    listing.now_ms = env_wall_ms(node->session->env);
    cli_rows_begin(cli, "transactions", "ID STATE AGE> PRODUCER> NODE> CLIENT PARTITIONS", &listing.table);
    overdue_init(&listing.overdue);
    done = cluster_each_node(cli, "transactions", call, list_node, &listing) && list_overdue(&listing);
    cli_rows_end(cli, &listing.table, done);
    const bool truncated = listing.overdue.truncated;

    if (truncated) {
        cli_error("more transactions hang than a node can list: abort these, and list again");
    }
    overdue_deinit(&listing.overdue);
    return done && complete && !truncated ? EXIT_DONE : EXIT_FAILED;
}

/* --- abort --- */

static int16_t described_error(const void *response)
{
    const struct describe_transactions_response *body = response;

    return body->transaction_states_count == 1 ? body->transaction_states[0].error_code
                                               : (int16_t)ERROR_UNKNOWN_SERVER_ERROR;
}

static int16_t begun_error(const void *response)
{
    return ((const struct init_producer_id_response *)response)->error_code;
}

/* Initializes a new producer with the id, which aborts the open transaction and fences the old producer. */
static bool abort_one(struct session *session, struct string id, const char *what)
{
    struct init_producer_id_request request;
    const struct kafka_call call = {.route = {.kind = KAFKA_TO_TRANSACTION, .name = id},
                                    .key = API_INIT_PRODUCER_ID,
                                    .version_max = VERSION_ANY,
                                    .request = &request,
                                    .error_of = begun_error,
                                    .retry = KAFKA_RETRY_RETRIABLE};
    struct reply reply;

    init_producer_id_request_init(&request);
    request.transactional_id = id;
    request.transaction_timeout_ms = TIMEOUT_MS;
    const bool done = session_call(session, call, &reply) == STATUS_OK && reply.call.error == ERROR_NONE;

    if (reply.call.error == ERROR_CONCURRENT_TRANSACTIONS) {
        cli_error("%.*s is being aborted, but some of its partitions have no abort marker yet", STRING_ARGS(id));
    } else if (!done) {
        coordinator_complain(&reply.call, what);
    }
    reply_deinit(&reply);
    return done;
}

/* Checks first, so that an unknown id is not created and a producer without an open transaction is not fenced. */
static bool abort_if_open(struct session *session, struct string id, const struct overdue *overdue)
{
    const struct describe_transactions_request request = {.transactional_ids = &id, .transactional_ids_count = 1};
    struct open_partitions hanging = {0};
    struct reply reply;
    char what[300];

    snprintf(what, sizeof(what), "abort transaction %.*s", STRING_ARGS(id));
    bool open =
        transaction_call(session, id, what, API_DESCRIBE_TRANSACTIONS, VERSION_ANY, &request, described_error, &reply);

    if (open) {
        const struct describe_transactions_response *body = reply_body(&reply);
        const struct string state = body->transaction_states[0].transaction_state;
        const int64_t producer_id = body->transaction_states[0].producer_id;
        const struct overdue_producer *late = overdue_of_producer(overdue, producer_id);

        open = string_is(state, "Ongoing") || string_is(state, "PrepareAbort");
        if (!open && !string_is(state, "PrepareCommit")) {
            open_partitions_find(session, producer_id, &hanging); /* it may hang without being overdue yet */
        } else if (open && late != NULL) {
            open_partitions_of_overdue(late, &hanging); /* an earlier transaction of a producer that has gone on */
        }
        open = open || hanging.count > 0;
        if (!open && hanging.incomplete) {
            cli_error("%.*s has no open transaction in the partitions that could be searched", STRING_ARGS(id));
        } else if (!open) {
            cli_error("%.*s has no open transaction: its state is %.*s", STRING_ARGS(id), STRING_ARGS(state));
        }
    }
    reply_deinit(&reply);
    open = open && abort_one(session, id, what) && open_partitions_abort(&hanging) && !hanging.incomplete;
    open_partitions_free(&hanging);
    return open;
}

/* Only an overdue transaction may be aborted without fencing: a running one may merely be hidden from this user. */
static bool abort_producer(struct cli *cli, int64_t producer_id, struct overdue *overdue)
{
    const struct overdue_producer *producer = overdue_of_producer(overdue, producer_id);
    struct open_partitions hanging;

    if (producer == NULL) {
        cli_error("producer %lld has no hanging transaction", (long long)producer_id);
        return false;
    }
    if (!cluster_all_coordinated(cli_node(cli), "find the transactional id", "__transaction_state") ||
        !overdue_find_ids(overdue, cli)) {
        return false;
    }
    if (producer->id.data != NULL) {
        return abort_if_open(cli->session, producer->id, overdue);
    }
    if (overdue->ids_omitted) {
        /* Its coordinator may have committed the transaction in other partitions. */
        cli_error("cannot tell whether producer %lld has a transactional id", (long long)producer_id);
        cli_hint("this needs Describe on that id, and a coordinator for every id: millrace status");
        return false;
    }
    open_partitions_of_overdue(producer, &hanging);
    const bool done = open_partitions_abort(&hanging);

    open_partitions_free(&hanging);
    return done;
}

/* `id` is null for a transaction that was named by `producer_id`. */
static void print_abort(struct cli *cli, struct string id, int64_t producer_id, bool aborted)
{
    if (cli->json) {
        json_begin_object(&cli->writer);
        json_member_string(&cli->writer, "id", id);
        if (id.data == NULL) {
            json_member_number(&cli->writer, "producer_id", producer_id);
        }
        json_member_bool(&cli->writer, "aborted", aborted);
        json_end_object(&cli->writer);
    } else if (aborted && id.data != NULL) {
        cli_note("%.*s aborted", STRING_ARGS(id));
    } else if (aborted) {
        cli_note("the transaction of producer %lld aborted", (long long)producer_id);
    }
}

/* -1 if the argument is no producer id. */
static int64_t producer_id_of(const char *argument)
{
    int64_t id;

    return config_read_number(string_of(argument), INT64_MAX, &id) ? id : -1;
}

int txn_abort_command(struct cli *cli)
{
    const bool by_producer = arguments_has(&cli->arguments, "producer");
    const int count = cli->arguments.value_count;
    struct overdue overdue;

    for (int i = 0; by_producer && i < count; i++) {
        if (producer_id_of(cli->arguments.values[i]) < 0) {
            cli_error("%s is not a producer id; --producer takes the numbers that txn ls shows",
                      cli->arguments.values[i]);
            return EXIT_USAGE;
        }
    }
    struct session *session = cli_session(cli);

    if (session == NULL || !confirm(cli, "abort %d transaction%s and fence the producer%s", count,
                                    count == 1 ? "" : "s", count == 1 ? "" : "s")) {
        return EXIT_FAILED;
    }
    overdue_init(&overdue);
    /* A node that does not respond must not keep the coordinators from aborting what they know. */
    const bool searched = overdue_fetch(&overdue, cli);
    bool done = true;

    cli_list_begin(cli, "transactions");
    for (int i = 0; i < count; i++) {
        const struct string id = by_producer ? STRING_NULL : string_of(cli->arguments.values[i]);
        const int64_t producer_id = by_producer ? producer_id_of(cli->arguments.values[i]) : -1;
        const bool aborted = by_producer ? searched && abort_producer(cli, producer_id, &overdue)
                                         : abort_if_open(session, id, &overdue);

        print_abort(cli, id, producer_id, aborted);
        done = done && aborted;
    }
    cli_list_end(cli);
    overdue_deinit(&overdue);
    return done ? EXIT_DONE : EXIT_FAILED;
}

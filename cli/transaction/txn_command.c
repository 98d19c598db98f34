/* millrace txn ls and abort: lists open transactions, and aborts those that block read_committed consumers. */
#include "cli/client/cluster.h"
#include "cli/client/confirm.h"
#include "cli/client/groups.h"
#include "cli/transaction/hanging_transactions.h"
#include "cli/transaction/transaction_commands.h"
#include "common/wire/error.h"
#include "wire/describe_transactions.h"
#include "wire/init_producer_id.h"
#include "wire/list_transactions.h"

#include <stdio.h>

#define DESCRIBED_AT_ONCE 1000
/* For the producer that takes the transaction's place, and never begins one. */
#define TIMEOUT_MS 60000

struct listing {
    struct cli *cli;
    struct table table;
    int64_t now_ms;
};

static void list_one(struct listing *listing, const struct describe_transactions_response_transaction_states *row,
                     int32_t node_id)
{
    struct json_writer *json = &listing->cli->writer;
    const int64_t began_ms = row->transaction_start_time_ms;
    const int64_t age_ms = began_ms > 0 && began_ms < listing->now_ms ? listing->now_ms - began_ms : 0;
    struct buffer partitions;

    buffer_init(&partitions);
    for (int32_t i = 0; i < row->topics_count; i++) {
        partition_list_append(&partitions, "", row->topics[i].topic, row->topics[i].partitions,
                              row->topics[i].partitions_count);
    }
    const struct string shown = {partitions.size > 0 ? (const char *)partitions.data : "-",
                                 partitions.size > 0 ? partitions.size : 1};

    if (listing->cli->json) {
        json_begin_object(json);
        json_member_string(json, "id", row->transactional_id);
        json_member_string(json, "state", row->transaction_state);
        json_member_number(json, "age_ms", age_ms);
        json_member_number(json, "timeout_ms", row->transaction_timeout_ms);
        json_member_number(json, "producer_id", row->producer_id);
        json_member_number(json, "producer_epoch", row->producer_epoch);
        json_member_number(json, "coordinator", node_id);
        json_member_string(json, "client", row->client);
        json_member_string(json, "partitions", shown);
        json_end_object(json);
    }
    table_string(&listing->table, row->transactional_id);
    table_string(&listing->table, row->transaction_state);
    table_cell(&listing->table, "%.1f s", (double)age_ms / 1000);
    table_cell(&listing->table, "%lld", (long long)row->producer_id);
    table_cell(&listing->table, "%d", node_id);
    table_string(&listing->table, row->client.size > 0 ? row->client : STRING("-"));
    table_string(&listing->table, shown);
    buffer_deinit(&partitions);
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
    const struct list_transactions_request request = {
        .state_filters = states, .state_filters_count = (int32_t)ARRAY_COUNT(states), .duration_filter = -1};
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
    done = cluster_each_node(cli, "transactions", call, list_node, &listing);
    cli_rows_end(cli, &listing.table, done);
    return done && complete ? EXIT_DONE : EXIT_FAILED;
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
static bool abort_if_open(struct session *session, struct string id)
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

        open = string_is(state, "Ongoing") || string_is(state, "PrepareAbort");
        if (!open && !string_is(state, "PrepareCommit")) {
            open_partitions_find(session, body->transaction_states[0].producer_id, &hanging);
            open = hanging.count > 0;
        }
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

int txn_abort_command(struct cli *cli)
{
    struct session *session = cli_session(cli);
    int code = EXIT_DONE;

    if (session == NULL || !confirm(cli, "abort %d transaction%s and fence the producer%s",
                                    cli->arguments.value_count, cli->arguments.value_count == 1 ? "" : "s",
                                    cli->arguments.value_count == 1 ? "" : "s")) {
        return EXIT_FAILED;
    }
    cli_list_begin(cli, "transactions");
    for (int i = 0; i < cli->arguments.value_count; i++) {
        const struct string id = string_of(cli->arguments.values[i]);
        const bool aborted = abort_if_open(session, id);

        if (cli->json) {
            json_begin_object(&cli->writer);
            json_member_string(&cli->writer, "id", id);
            json_member_bool(&cli->writer, "aborted", aborted);
            json_end_object(&cli->writer);
        } else if (aborted) {
            cli_note("%s aborted", cli->arguments.values[i]);
        }
        code = aborted ? code : EXIT_FAILED;
    }
    cli_list_end(cli);
    return code;
}

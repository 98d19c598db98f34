/* millrace store claim, repair (common/tier/ownership.h) and backup. The controller records the request and carries it
 * out, then each leader does its part. The nodes' reports show both. */
#include "cli/client/confirm.h"
#include "cli/client/tier_status.h"
#include "cli/cluster/cluster_commands.h"
#include "cli/progress/progress_line.h"
#include "common/tier/ownership.h"
#include "common/wire/error.h"
#include "wire/incremental_alter_configs.h"

#include <inttypes.h>

#define STORE_POLL_MS 250
/* Beyond --timeout, for the controller. */
#define STORE_REQUEST_MS 60000

struct store_run {
    struct cli *cli;
    struct server *node;
    enum tier_operation operation;
    const char *what;
    int64_t offset;     /* of the request in the metadata */
    int32_t generation; /* after it was carried out */
    bool lost_earlier;
    bool ended; /* the controller has refused the request, or every leader has carried it out */
};

enum outcome {
    OUTCOME_INTACT,
    OUTCOME_LOST,       /* records were given up */
    OUTCOME_MISSING,    /* records would have to be */
    OUTCOME_UNREADABLE, /* the objects exist, but a read fails */
    OUTCOME_FAILED,
    OUTCOME_WORKING,
    OUTCOME_UNKNOWN,
    OUTCOME_COUNT
};

static const char *const OUTCOME_NAMES[OUTCOME_COUNT] = {"intact", "lost",    "missing", "unreadable",
                                                         "failed", "working", "unknown"};

/* The request replaces the results of the last repair, which a guest makes without being asked. */
static void store_print_earlier_losses(struct store_run *run)
{
    struct tier_status status = {0};

    tier_status_fetch(run->node, NULL, -1, &status);
    for (size_t i = 0; i < status.view.topic_count; i++) {
        const struct tier_topic_status *topic = &status.view.topics[i].status;

        for (int32_t k = 0; k < topic->partitions_count; k++) {
            const struct tier_partition_status *row = &topic->partitions[k];

            if (row->given_up) {
                cli_note("%.*s-%" PRId32 ": %" PRId64 " offsets from %" PRId64 " to %" PRId64 " were given up earlier",
                         STRING_ARGS(topic->name), row->partition, row->lost_offsets, row->lost_start,
                         row->lost_end - 1);
                run->lost_earlier = true;
            }
        }
    }
    tier_status_deinit(&status);
}

static bool store_send(struct store_run *run)
{
    struct tier_change change = tier_change_of(run->operation, UUID_ZERO);
    struct incremental_alter_configs_request request;
    struct reply reply;
    bool accepted = false;

    if (run->offset == 0 && run->operation != TIER_BACKUP) {
        store_print_earlier_losses(run);
    }
    tier_change_request(&request, &change);
    const void *body = server_call_or_complain(run->node, run->what, API_INCREMENTAL_ALTER_CONFIGS, &request, &reply);

    if (body != NULL) {
        const struct tier_change_result result = tier_change_result_of(body);

        if (result.error_code == ERROR_POLICY_VIOLATION) {
            cli_error("cannot %s: %.*s", run->what, STRING_ARGS(result.error_message));
        } else {
            accepted = server_check(run->node, run->what, result.error_code, result.error_message);
        }
        run->offset = result.offset;
    }
    reply_deinit(&reply);
    return accepted;
}

static void store_explain_refusal(const struct store_run *run, const struct tier_report *report)
{
    if (run->operation == TIER_CLAIM && report->store_error.data == NULL) {
        cli_error("cannot %s: the cluster that owns the folder still runs, or the store refuses the controller",
                  run->what);
        cli_hint("in a drill, nothing; to replace that cluster, stop it, or add --force, which at once deletes the "
                 "records that only it has in the store");
    } else if (run->operation == TIER_REPAIR) {
        cli_error("cannot %s: it has nothing of this cluster, or refuses the controller", run->what);
        cli_hint("check the settings and the mount with millrace doctor; into a new store, copy the old one's "
                 "objects; only if they are gone, add --accept-loss, which gives up all records that have left the "
                 "disks");
    } else {
        cli_error("cannot %s: the controller cannot use it, or another cluster has claimed it", run->what);
        cli_hint("see why: millrace status --controllers HOST:PORT");
    }
    if (run->operation == TIER_CLAIM || run->operation == TIER_FORCE_CLAIM) {
        cli_hint("if the store is full (the controller logs store_claim_failed), raise its quota or delete the oldest "
                 "of several backups in CLUSTER-ID/cluster/metadata/, and repeat this");
    }
}

/* Waits for the next poll. Any node can report, so one that has stopped is replaced. */
static void store_pause(struct store_run *run)
{
    session_sleep(run->cli->session, STORE_POLL_MS);
    if (!server_is_open(run->node)) {
        struct server *other = session_find_node(run->cli->session);

        run->node = other != NULL ? other : run->node;
    }
}

/* False after an error line. */
static bool store_await_controller(struct store_run *run)
{
    struct session *session = run->cli->session;
    const uint64_t end_ns =
        env_now_ns(session->env) + (((uint64_t)run->cli->timeout_ms + STORE_REQUEST_MS) * NS_PER_MS);
    bool done = false;
    bool refused = false;

    cli_note("waiting for the controller and the leaders, which go on if you interrupt this%s",
             run->operation == TIER_FORCE_REPAIR ? "; a repair without --accept-loss then withdraws the consent" : "");
    while (!done && !session_is_past(session, end_ns)) {
        struct reply reply;

        store_pause(run);
        const struct tier_report *report =
            tier_status_ask(run->node, (struct tier_query){.probe = false}, run->cli->timeout_ms, &reply);

        done = report != NULL && report->offset >= run->offset && report->request == 0;
        refused = done && report->refused;
        run->generation = done ? report->generation : 0;
        if (refused) {
            store_explain_refusal(run, report);
        }
        reply_deinit(&reply);
    }
    if (!done) {
        cli_error("cannot %s yet: the controller has not finished, and goes on trying", run->what);
        cli_hint("see whether it reaches the store: millrace status --controllers HOST:PORT");
    }
    run->ended = refused;
    return done && !refused;
}

static enum outcome outcome_of(const struct store_run *run, const struct tier_partition_status *row)
{
    if (row->leader_epoch < 0 || row->generation < run->generation) {
        return OUTCOME_UNKNOWN;
    }
    if (row->unchecked) {
        return row->error.data != NULL ? OUTCOME_FAILED : OUTCOME_WORKING;
    }
    if (row->lost_offsets > 0 && !row->given_up) {
        return OUTCOME_MISSING;
    }
    return row->unreadable ? OUTCOME_UNREADABLE : row->given_up ? OUTCOME_LOST : OUTCOME_INTACT;
}

static void store_print_row(const struct store_run *run, struct table *table, struct string topic,
                            const struct tier_partition_status *row)
{
    const enum outcome outcome = outcome_of(run, row);
    const char *state = OUTCOME_NAMES[outcome];
    const bool compared = outcome != OUTCOME_FAILED && outcome != OUTCOME_UNKNOWN;
    const bool has_loss = compared && row->lost_offsets > 0;
    const int64_t figures[] = {row->lost_offsets, row->lost_start, row->lost_end - 1};
    static const char *const NAMES[] = {"offsets", "first_offset", "last_offset"};
    struct json_writer *json = &run->cli->writer;

    if (run->cli->json) {
        json_begin_object(json);
        json_member_string(json, "topic", topic);
        json_member_number(json, "partition", row->partition);
        json_member_text(json, "state", state);
        for (size_t i = 0; i < ARRAY_COUNT(figures); i++) {
            json_member_known(json, NAMES[i], has_loss ? figures[i] : -1);
        }
        json_end_object(json);
    }
    table_string(table, topic);
    table_cell(table, "%" PRId32, row->partition);
    table_cell(table, "%s", state);
    for (size_t i = 0; i < ARRAY_COUNT(figures); i++) {
        table_cell(table, has_loss ? "%" PRId64 : "-", figures[i]);
    }
    if (!compared) {
        cli_error("%.*s-%" PRId32 ": %.*s", STRING_ARGS(topic), row->partition,
                  STRING_ARGS(outcome == OUTCOME_FAILED ? row->error : STRING("no leader has reported on it")));
    }
}

/* Counts the partitions by their outcomes. Prints those that are not intact, unless `table` is NULL. */
static void store_count(const struct store_run *run, const struct tier_view *view, struct table *table,
                        size_t counts[OUTCOME_COUNT])
{
    memset(counts, 0, OUTCOME_COUNT * sizeof(*counts));
    for (size_t i = 0; i < view->topic_count; i++) {
        const struct tier_topic_status *topic = &view->topics[i].status;

        for (int32_t k = 0; k < topic->partitions_count; k++) {
            counts[outcome_of(run, &topic->partitions[k])]++;
            if (table != NULL && outcome_of(run, &topic->partitions[k]) != OUTCOME_INTACT) {
                store_print_row(run, table, topic->name, &topic->partitions[k]);
            }
        }
    }
}

static void store_advise(const size_t counts[OUTCOME_COUNT])
{
    if (counts[OUTCOME_UNKNOWN] > 0) {
        cli_hint("repeat this when all partitions have leaders: millrace status");
    }
    if (counts[OUTCOME_UNREADABLE] > 0) {
        cli_error("the store has objects that cannot be read");
        cli_hint("see the leader's log; if remote_object_damaged names an object, put an intact version back or "
                 "delete it, and repeat this");
    }
    if (counts[OUTCOME_MISSING] > 0) {
        cli_error("the store lacks records that no leader has");
        cli_hint("put their objects back and repeat this, or give them up: millrace store repair --accept-loss");
    }
}

/* Waits as long as leaders work, and then for --timeout for those that fail or are missing. */
static bool store_await_leaders(struct store_run *run)
{
    struct cli *cli = run->cli;
    uint64_t end_ns = 0;
    struct tier_status status = {0};
    size_t counts[OUTCOME_COUNT];
    struct table table;
    bool complete;

    do {
        tier_status_deinit(&status);
        status = (struct tier_status){0};
        store_pause(run);
        tier_status_fetch(run->node, NULL, -1, &status);
        store_count(run, &status.view, NULL, counts);
        if (end_ns == 0 || counts[OUTCOME_WORKING] > 0) {
            end_ns = env_now_ns(cli->session->env) + ((uint64_t)cli->timeout_ms * NS_PER_MS);
        }
        complete =
            status.first != NULL && counts[OUTCOME_FAILED] + counts[OUTCOME_UNKNOWN] + counts[OUTCOME_UNREADABLE] == 0;
    } while (counts[OUTCOME_WORKING] > 0 || (!complete && !session_is_past(cli->session, end_ns)));
    if (status.first == NULL) {
        cli_error("cannot follow the leaders: %s does not respond", run->node->name);
    } else if (cli->json || !complete || counts[OUTCOME_LOST] + counts[OUTCOME_MISSING] > 0) {
        cli_rows_begin(cli, "partitions", "TOPIC PARTITION> STATE OFFSETS> FIRST> LAST>", &table);
        store_count(run, &status.view, &table, counts);
        cli_rows_end(cli, &table, true);
    } else {
        cli_note("no %sobject is missing in the tiered partitions that you may describe (%zu); only reading verifies "
                 "their contents",
                 run->lost_earlier ? "other " : "", counts[OUTCOME_INTACT]);
    }
    run->ended = status.first != NULL && counts[OUTCOME_FAILED] + counts[OUTCOME_UNKNOWN] == 0;
    tier_status_deinit(&status);
    store_advise(counts);
    return complete && counts[OUTCOME_MISSING] == 0;
}

int store_claim_command(struct cli *cli)
{
    struct store_run run = {.cli = cli,
                            .node = cli_node(cli),
                            .operation = arguments_has(&cli->arguments, "force") ? TIER_FORCE_CLAIM : TIER_CLAIM,
                            .what = "claim the store"};

    if (run.node == NULL ||
        !confirm(cli, "claim the store, and delete there %s what only the former owner needs",
                 run.operation == TIER_FORCE_CLAIM ? "at once" : "after log.remote.undelete.ms") ||
        !store_send(&run) || !store_await_controller(&run)) {
        return EXIT_FAILED;
    }
    cli_note("this cluster owns its folder in the store");
    return store_await_leaders(&run) ? EXIT_DONE : EXIT_FAILED;
}

/* Otherwise a leader that returns days later would give up whatever the store lacks at that moment. */
static void store_withdraw_consent(struct store_run *run)
{
    run->operation = TIER_REPAIR;
    run->what = "withdraw --accept-loss";
    if (store_send(run)) {
        cli_note("--accept-loss is withdrawn for the partitions that have not been repaired");
    } else {
        cli_hint("leaders that return will still give up records; to prevent that: millrace store repair");
    }
}

int store_repair_command(struct cli *cli)
{
    const bool forced = arguments_has(&cli->arguments, "accept-loss");
    const char *question =
        "give up for good all tiered records that the store lacks, and lost records that only a backup has";
    struct store_run run = {.cli = cli,
                            .node = cli_node(cli),
                            .operation = forced ? TIER_FORCE_REPAIR : TIER_REPAIR,
                            .what = "repair the store"};

    if (run.node == NULL || (forced && !confirm(cli, "%s", question)) || !store_send(&run)) {
        return EXIT_FAILED;
    }
    const bool repaired = store_await_controller(&run) && store_await_leaders(&run);

    if (forced && !run.ended) {
        store_withdraw_consent(&run);
    }
    return repaired ? EXIT_DONE : EXIT_FAILED;
}

/* --- store backup --- */

/* The totals of all nodes, in the form of one report. It borrows from `status`. */
static struct tier_report backup_totals(const struct tier_status *status)
{
    struct tier_report total = {.offset = -1};

    for (size_t i = 0; i < status->call_count; i++) {
        const struct tier_report *report = status->reports[i];

        if (report == NULL) {
            continue;
        }
        if (report->offset > total.offset) {
            total.offset = report->offset;
            total.backup_offset = report->backup_offset;
            total.backup_partitions = report->backup_partitions;
            total.uncovered_topics = report->uncovered_topics;
        }
        total.backup_stored += report->backup_stored;
        total.backup_held_back += report->backup_held_back;
        total.backup_pending += report->backup_pending;
        total.backup_working |= report->backup_working;
        total.obstacle = total.obstacle.data != NULL ? total.obstacle : report->obstacle;
    }
    return total;
}

static void backup_print_result(const struct store_run *run, const struct tier_report *total, bool complete)
{
    const bool has_metadata = total->backup_offset >= run->offset;

    if (run->cli->json) {
        struct json_writer *json = cli_json_begin(run->cli);

        json_member_bool(json, "complete", complete);
        json_member_bool(json, "metadata_stored", has_metadata);
        json_member_number(json, "partitions", total->backup_partitions);
        json_member_number(json, "partitions_stored", total->backup_stored);
        json_member_number(json, "partitions_held_back", total->backup_held_back);
        json_member_number(json, "topics_not_covered", total->uncovered_topics);
        cli_json_end(run->cli);
    } else if (complete) {
        cli_note("the metadata and %" PRId32 " partition%s are backed up", total->backup_stored,
                 total->backup_stored == 1 ? "" : "s");
    }
    if (total->uncovered_topics > 0) {
        cli_note("warning: %" PRId32 " topic%s neither remote.backup.enable nor remote.storage.enable, and would be "
                 "restored empty", total->uncovered_topics, total->uncovered_topics == 1 ? " has" : "s have");
    }
    if (total->backup_held_back > 0) {
        cli_note("warning: the backup lacks records of %" PRId32 " tiered partition%s, which an open transaction, "
                 "remote.copy.lag.ms or remote.log.copy.disable holds back",
                 total->backup_held_back, total->backup_held_back == 1 ? "" : "s");
    }
    if (!complete) {
        cli_error("the backup is incomplete: %" PRId32 " of %" PRId32 " partitions are stored, %s the metadata",
                  total->backup_stored, total->backup_partitions, has_metadata ? "and" : "but not");
        if (total->obstacle.data != NULL) {
            cli_line("", total->obstacle);
        }
        cli_hint("the servers go on trying; see what holds them up: millrace doctor");
    }
}

int store_backup_command(struct cli *cli)
{
    struct store_run run = {.cli = cli, .node = cli_node(cli), .operation = TIER_BACKUP, .what = "make a backup"};
    uint64_t end_ns = 0;
    int32_t stored = -1;

    if (run.node == NULL || !store_send(&run)) {
        return EXIT_FAILED;
    }
    for (;;) {
        struct tier_status status = {0};

        session_sleep(cli->session, STORE_POLL_MS);
        tier_status_ask_all(cli->session, (struct tier_query){.backup = run.offset}, &status);
        const struct tier_report total = backup_totals(&status);
        const bool complete = total.backup_offset >= run.offset && total.backup_pending == 0 &&
                              total.backup_stored == total.backup_partitions;

        if (total.backup_working || total.backup_stored > stored) {
            stored = total.backup_stored;
            end_ns = env_now_ns(cli->session->env) + ((uint64_t)cli->timeout_ms * NS_PER_MS);
        }
        const bool ends = complete || session_is_past(cli->session, end_ns);

        progress_line_show((struct progress_sample){"backed up", "partitions", total.backup_stored, total.backup_stored,
                                                    total.backup_partitions});
        if (ends) {
            backup_print_result(&run, &total, complete);
        }
        tier_status_deinit(&status);
        if (ends) {
            return complete ? EXIT_DONE : EXIT_FAILED;
        }
    }
}

/* millrace topic trim and empty: moves the beginning of partitions forward (DeleteRecords), which their leaders do. */
#include "cli/client/confirm.h"
#include "cli/client/routes.h"
#include "cli/text/text.h"
#include "cli/topic/topic_commands.h"
#include "common/base/integers.h"
#include "common/base/memory.h"
#include "common/tier/removals.h"
#include "common/wire/error.h"
#include "wire/delete_records.h"

#include <inttypes.h>

#define OFFSET_HIGH_WATERMARK (-1)
#define TRIM_RETRY_MS 200
#define TRIM_ATTEMPTS (ROUTES_PATIENCE_MS / TRIM_RETRY_MS)

struct trim {
    struct cli *cli;
    struct session *session;
    struct routes routes;
    int64_t offset;
    int32_t partition_count; /* of the topic at first */
    bool *pending;           /* for each of them: it is selected, and has no result yet */
    bool may_retry;          /* a leader may have moved */
    bool refused; /* for a reason that holds for the whole topic, and which has been reported */
    bool failed;
    int64_t removal_ms;     /* the time in the removal's name, which all leaders must agree on */
    bool undoable;          /* a leader holds records under that name */
    int32_t gaps;           /* partitions whose deleted records the store may lack, ... */
    struct buffer gap_text; /* ... and why, for the first one */
};

static void print_refusal(struct trim *trim, const struct delete_records_response_topics_partitions *answer,
                          const char *where)
{
    trim->refused = answer->error_code == ERROR_POLICY_VIOLATION ||
                    answer->error_code == ERROR_INVALID_TOPIC_EXCEPTION ||
                    answer->error_code == ERROR_TOPIC_AUTHORIZATION_FAILED;
    if (answer->error_code == ERROR_OFFSET_OUT_OF_RANGE) {
        cli_error("cannot trim %.*s-%d: OFFSET_OUT_OF_RANGE (1) from %s: the offset is beyond the end of the partition",
                  STRING_ARGS(trim->routes.topic), answer->partition_index, where);
        cli_hint("choose a lower offset: millrace topic describe %.*s --offsets", STRING_ARGS(trim->routes.topic));
    } else if (answer->error_code == ERROR_REQUEST_TIMED_OUT) {
        cli_error("cannot confirm the trim of %.*s-%d: REQUEST_TIMED_OUT (7) from %s: the records may be deleted",
                  STRING_ARGS(trim->routes.topic), answer->partition_index, where);
        cli_hint("check the controllers and the replicas with millrace status, then repeat the command");
    } else if (answer->error_code == ERROR_POLICY_VIOLATION) {
        cli_error("cannot trim %.*s-%d: POLICY_VIOLATION (44) from %s: the topic is compacted, or a mirror",
                  STRING_ARGS(trim->routes.topic), answer->partition_index, where);
        cli_hint("trim a mirror at its source; a compacted topic needs cleanup.policy=compact,delete first");
    } else {
        cli_partition_error("trim", trim->routes.topic, answer->partition_index, where, answer->error_code,
                            STRING_NULL);
    }
}

static void print_trimmed(struct trim *trim, const struct delete_records_response_topics_partitions *answer,
                          const char *where)
{
    struct json_writer *json = &trim->cli->writer;

    if (answer->error_code == ERROR_NOT_LEADER_OR_FOLLOWER && trim->may_retry && answer->partition_index >= 0 &&
        answer->partition_index < trim->partition_count) {
        trim->pending[answer->partition_index] = true;
        return;
    }
    if (answer->error_code != ERROR_NONE && !trim->refused) {
        print_refusal(trim, answer, where);
    }
    trim->failed = trim->failed || answer->error_code != ERROR_NONE;
    trim->undoable |= answer->removal.size > 0;
    if (answer->backup_gap.data != NULL && trim->gaps++ == 0) {
        text_append_shown(&trim->gap_text, answer->backup_gap);
    }
    if (trim->cli->json) {
        json_begin_object(json);
        json_member_number(json, "partition", answer->partition_index);
        json_member_text(json, "error", answer->error_code != 0 ? kafka_error_name(answer->error_code) : NULL);
        json_member_number(json, "start_offset", answer->low_watermark);
        json_member_string(json, "removal", answer->removal);
        json_end_object(json);
    } else if (answer->error_code == ERROR_NONE) {
        cli_note("%.*s-%d starts at offset %" PRId64, STRING_ARGS(trim->routes.topic), answer->partition_index,
                 answer->low_watermark);
    }
}

/* Asks one leader for its partitions. */
static void trim_leader(struct trim *trim, struct server *server, int32_t leader_id)
{
    struct delete_records_request request;
    struct delete_records_request_topics topic;
    struct reply reply;

    delete_records_request_init(&request);
    delete_records_request_topics_init(&topic);
    request.timeout_ms = (int32_t)trim->cli->timeout_ms;
    request.removal_ms = trim->removal_ms;
    request.topics = &topic;
    request.topics_count = 1;
    topic.name = trim->routes.topic;
    topic.partitions = memory_alloc_zero((size_t)trim->routes.partition_count + 1, sizeof(*topic.partitions));
    for (int32_t i = 0; i < trim->partition_count; i++) {
        if (trim->routes.leaders[i] == leader_id && trim->pending[i]) {
            trim->pending[i] = false;
            topic.partitions[topic.partitions_count].partition_index = i;
            topic.partitions[topic.partitions_count++].offset = trim->offset;
        }
    }
    if (topic.partitions_count > 0) {
        const struct delete_records_response *body =
            server_call_or_complain(server, "trim partitions", API_DELETE_RECORDS, &request, &reply);

        trim->failed = trim->failed || body == NULL;
        for (int32_t t = 0; body != NULL && t < body->topics_count; t++) {
            for (int32_t p = 0; p < body->topics[t].partitions_count; p++) {
                print_trimmed(trim, &body->topics[t].partitions[p], server->name);
            }
        }
        reply_deinit(&reply);
    }
    memory_free(topic.partitions);
}

/* Returns whether partitions are pending, and the routes still describe the same topic. */
static bool trim_find_new_leaders(struct trim *trim)
{
    const struct uuid topic_id = trim->routes.topic_id;
    int16_t code;

    if (memchr(trim->pending, true, (size_t)trim->partition_count) == NULL) {
        return false;
    }
    session_sleep(trim->session, TRIM_RETRY_MS);
    (void)!routes_refresh(trim->session, &trim->routes, &code); /* after a failure the old routes are tried again */
    return uuid_equal(topic_id, trim->routes.topic_id);
}

static void trim_all(struct trim *trim)
{
    int attempts = 0;

    trim->partition_count = trim->routes.partition_count;
    trim->pending = memory_alloc_zero((size_t)trim->partition_count, sizeof(*trim->pending));
    for (int32_t i = 0; i < trim->partition_count; i++) {
        trim->pending[i] = cli_option_selects(trim->cli, "partition", i);
    }
    cli_list_begin(trim->cli, "partitions");
    do {
        trim->may_retry = ++attempts < TRIM_ATTEMPTS;
        for (size_t i = 0; i < trim->routes.node_count; i++) {
            trim_leader(trim, trim->routes.nodes[i].server, trim->routes.nodes[i].id);
        }
    } while (trim->may_retry && trim_find_new_leaders(trim));
    for (int32_t i = 0; i < trim->partition_count; i++) {
        if (trim->pending[i]) {
            const struct delete_records_response_topics_partitions missing = {
                .partition_index = i, .low_watermark = -1, .error_code = ERROR_LEADER_NOT_AVAILABLE};

            print_trimmed(trim, &missing, "the metadata");
        }
    }
    cli_list_end(trim->cli);
    memory_free(trim->pending);
}

static void print_backup(const struct trim *trim)
{
    const struct string topic = trim->routes.topic;
    const enum removal_cause cause = trim->offset == OFFSET_HIGH_WATERMARK ? REMOVAL_EMPTY : REMOVAL_TRIM;
    char name[REMOVAL_NAME_MAX];

    if (trim->gaps > 0) {
        cli_note("warning: the deleted records of %" PRId32 " partition%s cannot be restored: %.*s",
                 trim->gaps, trim->gaps == 1 ? "" : "s", (int)trim->gap_text.size, (const char *)trim->gap_text.data);
    }
    if (trim->undoable && !trim->cli->json) {
        cli_note("to get the records back: millrace topic restore %.*s --removal %s --as %.*s-old", STRING_ARGS(topic),
                 removal_name(cause, trim->removal_ms, name), STRING_ARGS(topic));
    }
}

/* False after an error line. */
static bool named_partitions_exist(const struct trim *trim)
{
    size_t at = 0;
    int64_t partition;

    for (const char *text; (text = arguments_next(&trim->cli->arguments, "partition", &at)) != NULL;) {
        if (integer_parse(text, &partition) && partition >= trim->routes.partition_count) {
            cli_error("topic %.*s has no partition %" PRId64, STRING_ARGS(trim->routes.topic), partition);
            return false;
        }
    }
    return true;
}

/* `before` is `offset` as the question names it. */
static int trim_before(struct cli *cli, int64_t offset, const char *before)
{
    struct trim trim = {.cli = cli, .offset = offset};
    size_t named;

    if (!cli_option_ids(cli, "partition", INT32_MAX, &named)) {
        return EXIT_USAGE;
    }
    if (!confirm(cli, "delete the records of %s before %s%s%s", cli->arguments.values[0], before,
                 named == 0 ? " in all partitions" : "",
                 topic_warn_if_internal(cli->arguments.values[0]) ? INTERNAL_STATE_LOST : "")) {
        return EXIT_FAILED;
    }
    trim.session = cli_session(cli);
    if (trim.session == NULL) {
        return EXIT_FAILED;
    }
    trim.removal_ms = env_wall_ms(trim.session->env);
    routes_init(&trim.routes, string_of(cli->arguments.values[0]));
    trim.failed = !routes_learn(trim.session, &trim.routes, ROUTES_PATIENCE_MS) || !named_partitions_exist(&trim);
    if (!trim.failed) {
        trim_all(&trim);
        print_backup(&trim);
    }
    buffer_deinit(&trim.gap_text);
    routes_deinit(&trim.routes);
    return trim.failed ? EXIT_FAILED : EXIT_DONE;
}

int topic_trim_command(struct cli *cli)
{
    const char *before = arguments_value(&cli->arguments, "before");
    int64_t offset = OFFSET_HIGH_WATERMARK;

    if (before == NULL || (strcmp(before, "end") != 0 && (!integer_parse(before, &offset) || offset < 0))) {
        cli_error("topic trim needs --before OFFSET or --before end");
        cli_hint("millrace topic trim --help");
        return EXIT_USAGE;
    }
    return trim_before(cli, offset, before);
}

int topic_empty_command(struct cli *cli)
{
    return trim_before(cli, OFFSET_HIGH_WATERMARK, "the end");
}

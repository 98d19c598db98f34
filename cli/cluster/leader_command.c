/* millrace leader prefer: partitions go back to their preferred leaders, the first of their replicas.
 * millrace leader elect: partitions without a leader get one by an unclean election. */
#include "cli/client/cluster.h"
#include "cli/client/confirm.h"
#include "cli/cluster/cluster_commands.h"
#include "common/wire/error.h"
#include "wire/elect_leaders.h"

#include <inttypes.h>

/* The values of ElectionType in the request. */
enum election_kind { ELECT_PREFERRED = 0, ELECT_UNCLEAN = 1 };

struct outcome {
    int64_t elected;
    int64_t unneeded;
    int64_t failed;
};

static void count_result(const struct server *server, struct string topic,
                         const struct elect_leaders_response_replica_election_results_partition_result *row,
                         struct outcome *outcome)
{
    if (row->error_code == ERROR_NONE) {
        outcome->elected++;
    } else if (row->error_code == ERROR_ELECTION_NOT_NEEDED) {
        outcome->unneeded++;
    } else {
        cli_partition_error("elect a leader for", topic, row->partition_id, server->name, row->error_code,
                            row->error_message);
        outcome->failed++;
    }
}

static int print_outcome(struct cli *cli, const struct server *server, enum election_kind kind,
                         const struct elect_leaders_response *body)
{
    struct outcome outcome = {0};

    if (!server_check(server, "elect leaders", body->error_code, STRING_NULL)) {
        return EXIT_FAILED;
    }
    for (int32_t i = 0; i < body->replica_election_results_count; i++) {
        for (int32_t j = 0; j < body->replica_election_results[i].partition_result_count; j++) {
            count_result(server, body->replica_election_results[i].topic,
                         &body->replica_election_results[i].partition_result[j], &outcome);
        }
    }
    if (cli->json) {
        struct json_writer *json = cli_json_begin(cli);

        json_member_number(json, "elected", outcome.elected);
        json_member_number(json, "failed", outcome.failed);
        cli_json_end(cli);
    } else {
        cli_note("elected %s leader for %" PRId64 " partition%s%s", kind == ELECT_PREFERRED ? "the preferred" : "a",
                 outcome.elected, outcome.elected == 1 ? "" : "s",
                 outcome.elected == 0 && outcome.failed == 0 ? ": no election was needed" : "");
        if (kind == ELECT_UNCLEAN && outcome.elected > 0) {
            cli_note("a partition commits records only once min.insync.replicas are in sync: see millrace topic "
                     "describe TOPIC");
        }
    }
    return outcome.failed == 0 ? EXIT_DONE : EXIT_FAILED;
}

/* The partitions of the named topics, in `arena`. */
static struct elect_leaders_request_topic_partitions *name_topics(const struct metadata_response *topics,
                                                                  struct arena *arena)
{
    struct elect_leaders_request_topic_partitions *named =
        arena_need(arena, (size_t)topics->topics_count + 1, sizeof(*named));

    for (int32_t i = 0; i < topics->topics_count; i++) {
        named[i].topic = topics->topics[i].name;
        named[i].partitions_count = topics->topics[i].partitions_count;
        named[i].partitions = arena_need(arena, (size_t)named[i].partitions_count + 1, sizeof(*named[i].partitions));
        for (int32_t j = 0; j < named[i].partitions_count; j++) {
            named[i].partitions[j] = topics->topics[i].partitions[j].partition_index;
        }
    }
    return named;
}

static int request_elections(struct cli *cli, enum election_kind kind)
{
    struct server *server = cli_admin(cli);
    struct server *metadata = server != NULL ? session_metadata(cli->session) : NULL;
    struct elect_leaders_request request;
    struct reply topics_reply = {.done = false};
    struct reply reply = {.done = false};
    struct arena arena;
    int code = EXIT_FAILED;

    if (metadata == NULL) {
        return EXIT_FAILED;
    }
    arena_init(&arena, SIZE_MAX / 2);
    elect_leaders_request_init(&request);
    request.election_type = (int8_t)kind;
    request.timeout_ms = (int32_t)cli->timeout_ms;
    request.topic_partitions_count = -1;
    if (cli->arguments.value_count > 0) {
        const struct metadata_response *topics = cluster_argument_topics(cli, metadata, "elect leaders", &topics_reply);

        if (topics == NULL) {
            reply_deinit(&topics_reply);
            return EXIT_FAILED;
        }
        request.topic_partitions = name_topics(topics, &arena);
        request.topic_partitions_count = topics->topics_count;
    }
    if (server_call_or_complain(server, "elect leaders", API_ELECT_LEADERS, &request, &reply) != NULL) {
        code = print_outcome(cli, server, kind, reply_body(&reply));
    }
    reply_deinit(&reply);
    arena_deinit(&arena);
    reply_deinit(&topics_reply);
    return code;
}

int leader_prefer_command(struct cli *cli)
{
    return request_elections(cli, ELECT_PREFERRED);
}

int leader_elect_command(struct cli *cli)
{
    if (!confirm(cli,
                 "elect leaders that may lack committed records for the offline partitions of %s topics, and start "
                 "those empty whose disks are missing",
                 cli->arguments.value_count > 0 ? "these" : "all")) {
        return EXIT_FAILED;
    }
    return request_elections(cli, ELECT_UNCLEAN);
}

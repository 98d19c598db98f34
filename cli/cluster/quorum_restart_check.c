/* millrace quorum restart-check: whether a controller may stop now. It needs only DescribeQuorum, so it also works
 * while the previous release is being upgraded. */
#include "cli/client/cluster.h"
#include "cli/client/voters.h"
#include "cli/cluster/cluster_commands.h"
#include "cli/text/text.h"
#include "common/rpc/cluster_rules.h"
#include "common/wire/error.h"

#define WHAT "check the restart"
#define EXIT_UNSAFE 3
#define POLL_MS 500
/* How long one attempt waits for the election of an active controller. */
#define ELECTION_WAIT_MS 5000

static void print_verdict(struct cli *cli, int32_t id, const struct voter_restart *restart, bool safe)
{
    if (cli->json) {
        json_member_number(cli_json_begin(cli), "controller", id);
        json_member_bool(&cli->writer, "safe", safe);
        json_member_bool(&cli->writer, "controller_active", restart->verdict != VOTER_RESTART_NO_LEADER);
        json_member_bool(&cli->writer, "unavoidable", restart->verdict == VOTER_RESTART_UNAVOIDABLE);
        cli_json_end(cli);
        return;
    }
    buffer_append_format(&cli->text, "Controller %d may %sstop now", id, safe ? "" : "not ");
    if (restart->verdict == VOTER_RESTART_NO_LEADER) {
        buffer_append_format(&cli->text, ": no active controller responds");
    } else if (safe && restart->verdict == VOTER_RESTART_UNAVOIDABLE) {
        buffer_append_format(&cli->text, "; no controller will be active meanwhile");
    } else if (!safe) {
        buffer_append_format(&cli->text, ": %d of the %d voters would remain in sync, which is no majority",
                             restart->remaining, restart->voters);
    }
    buffer_append(&cli->text, "\n", 1);
    (void)cli_print(buffer_bytes(&cli->text));
    buffer_clear(&cli->text);
    if (!safe) {
        cli_hint(restart->verdict == VOTER_RESTART_UNAVOIDABLE
                     ? "waiting does not help; run three controllers, or accept the outage: --ignore-unavoidable"
                     : "see what millrace quorum reports, and wait for the others: --wait");
    }
}

/* False after an error line. */
static bool find_verdict(struct cli *cli, int32_t id, struct voter_restart *restart)
{
    const uint32_t timeout_ms = cli->timeout_ms;
    struct reply reply = {.done = false};

    cli->timeout_ms = timeout_ms < ELECTION_WAIT_MS ? timeout_ms : ELECTION_WAIT_MS;
    struct server *server = cli_admin(cli);
    const struct describe_quorum_response *body =
        server != NULL ? server_query(server, API_DESCRIBE_QUORUM, &cluster_quorum_request, &reply) : NULL;
    bool known = server != NULL;

    cli->timeout_ms = timeout_ms;
    *restart = voter_restart_of(body != NULL && body->error_code == ERROR_NONE ? quorum_of(body) : NULL, id);
    if (body != NULL && body->error_code == ERROR_CLUSTER_AUTHORIZATION_FAILED) {
        known = server_check(server, WHAT, body->error_code, body->error_message);
    } else if (restart->verdict == VOTER_RESTART_UNKNOWN_ID) {
        cli_error("controller %d is not a voter", id);
        cli_hint("list the controllers: millrace quorum");
        known = false;
    }
    reply_deinit(&reply);
    return known;
}

int quorum_restart_check_command(struct cli *cli)
{
    int64_t id;

    if (!integer_parse(cli->arguments.values[0], &id) || id < 0 || id > INT32_MAX) {
        cli_error("\"%s\" is not a valid controller id", cli->arguments.values[0]);
        cli_hint("list the controllers: millrace quorum");
        return EXIT_USAGE;
    }
    struct session *session = cli_session(cli);

    if (session == NULL) {
        return EXIT_FAILED;
    }
    const uint64_t wait_ns = arguments_has(&cli->arguments, "wait") ? cli->timeout_ms * NS_PER_MS : 0;
    const uint64_t deadline_ns = env_now_ns(session->env) + wait_ns;
    struct voter_restart restart;

    while (find_verdict(cli, (int32_t)id, &restart)) {
        const bool unavoidable = restart.verdict == VOTER_RESTART_UNAVOIDABLE;
        const bool safe = restart.verdict == VOTER_RESTART_SAFE ||
                          (unavoidable && arguments_has(&cli->arguments, "ignore-unavoidable"));

        if (safe || unavoidable || env_now_ns(session->env) >= deadline_ns) {
            print_verdict(cli, (int32_t)id, &restart, safe);
            return safe ? EXIT_DONE : EXIT_UNSAFE;
        }
        session_sleep(session, POLL_MS);
    }
    return EXIT_FAILED;
}

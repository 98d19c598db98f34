/* See voters.h. */
#include "cli/client/voters.h"

#include "cli/client/cluster.h"
#include "common/base/version.h"
#include "common/rpc/cluster_rules.h"
#include "common/rpc/verdict.h"
#include "common/wire/error.h"
#include "wire/add_raft_voter.h"
#include "wire/remove_raft_voter.h"
#include "wire/unregister_controller.h"

#define RETRY_MS 100
/* By default a controller that runs responds to the active one ten times in this time. A long round trip delays the
 * responses, but does not space them out. */
#define SILENCE_MS 1000

/* The three responses have the same fields. */
#define OUTCOME(type, body) ((struct outcome){((const struct type *)(body))->error_code,                              \
                                              ((const struct type *)(body))->error_message})

struct outcome {
    int16_t code;
    struct string message;
};

const struct describe_quorum_response_topics_partitions *quorum_of(const struct describe_quorum_response *response)
{
    return response != NULL && response->topics_count == 1 && response->topics[0].partitions_count == 1
               ? response->topics[0].partitions
               : NULL;
}

/* -1: never, or it is no voter. */
static int64_t voter_heard_ms(const struct describe_quorum_response_topics_partitions *quorum, int32_t id)
{
    for (int32_t i = 0; i < quorum->current_voters_count; i++) {
        if (quorum->current_voters[i].replica_id == id) {
            return quorum->current_voters[i].last_fetch_timestamp;
        }
    }
    return -1;
}

/* By the active controller's clock, which all the times are of; -1: unknown. */
static int64_t quorum_now_ms(const struct describe_quorum_response_topics_partitions *quorum)
{
    return voter_heard_ms(quorum, quorum->leader_id);
}

bool quorum_hears(const struct describe_quorum_response_topics_partitions *quorum, int32_t id)
{
    for (int32_t i = 0; i < quorum->current_voters_count; i++) {
        if (quorum->current_voters[i].replica_id == id) {
            const struct voter_progress voter = voter_progress_at(quorum, i);

            return voter_is_heard(&voter);
        }
    }
    return false;
}

const struct describe_quorum_response_reports *quorum_report_of(const struct describe_quorum_response *response,
                                                                int32_t id)
{
    for (int32_t i = 0; i < response->reports_count; i++) {
        if (response->reports[i].controller_id == id) {
            return &response->reports[i];
        }
    }
    return NULL;
}

void quorum_report_list(const struct describe_quorum_response_reports *report, struct problem_list *list,
                        struct releases_seen *releases)
{
    const struct problem_reporter reporter = {
        .name = arena_format(list->arena, "controller %d", report->controller_id), .node_id = -1};

    if (report->version.size > 0) {
        releases_seen_add(releases, list->arena, report->version, reporter.name);
    }
    for (int32_t i = 0; i < report->problems_count; i++) {
        const struct describe_quorum_response_reports_problems *each = &report->problems[i];
        const struct describe_cluster_response_problems problem = {
            .name = each->name, .severity = each->severity, .message = each->message, .server_id = each->server_id};

        problem_list_add(list, &reporter, &problem);
    }
}

/* Repeats the request while no controller is active; it has certainly had no effect then. */
static bool change(struct server *server, const char *what, int16_t key, const void *request)
{
    struct session *session = server->session;
    const uint64_t deadline_ns = env_now_ns(session->env) + session->cli->timeout_ms * NS_PER_MS;

    for (;;) {
        struct reply reply;
        const void *body = server_call_or_complain(server, what, key, request, &reply);
        struct outcome outcome = {ERROR_NONE, STRING_NULL};

        if (body != NULL) {
            outcome = key == API_ADD_RAFT_VOTER      ? OUTCOME(add_raft_voter_response, body)
                      : key == API_REMOVE_RAFT_VOTER ? OUTCOME(remove_raft_voter_response, body)
                                                     : OUTCOME(unregister_controller_response, body);
        }
        if (outcome.code != ERROR_NOT_CONTROLLER || env_now_ns(session->env) > deadline_ns) {
            const bool done = body != NULL && server_check(server, what, outcome.code, outcome.message);

            reply_deinit(&reply);
            return done;
        }
        reply_deinit(&reply);
        session_sleep(session, RETRY_MS);
    }
}

static bool add(struct server *server, const char *what, int32_t id, bool make_leader)
{
    struct add_raft_voter_request request;

    add_raft_voter_request_init(&request);
    request.cluster_id = STRING_NULL;
    /* The controller's reason for a timeout must arrive before this command's own timeout. */
    request.timeout_ms = (int32_t)(server->session->cli->timeout_ms / 4 * 3);
    request.voter_id = id;
    request.make_leader = make_leader;
    return change(server, what, API_ADD_RAFT_VOTER, &request);
}

bool voters_add(struct server *server, int32_t id)
{
    return add(server, "add the voter", id, false);
}

int32_t voters_successor(struct server *server)
{
    const char *what = "find a voter to take over";
    struct reply reply;
    const struct describe_quorum_response *body =
        server_call_or_complain(server, what, API_DESCRIBE_QUORUM, &cluster_quorum_request, &reply);
    int64_t newest = -2;
    int32_t id = -1;

    if (body != NULL && server_check(server, what, body->error_code, body->error_message)) {
        const struct describe_quorum_response_topics_partitions *quorum = quorum_of(body);

        for (int32_t i = 0; quorum != NULL && i < quorum->current_voters_count; i++) {
            if (quorum->current_voters[i].replica_id != quorum->leader_id &&
                quorum->current_voters[i].last_caught_up_timestamp > newest) {
                newest = quorum->current_voters[i].last_caught_up_timestamp;
                id = quorum->current_voters[i].replica_id;
            }
        }
        if (id < 0) {
            cli_error("cannot %s: the quorum has no other voter", what);
        }
    }
    reply_deinit(&reply);
    return id;
}

bool voters_transfer(struct server *server, int32_t id)
{
    return add(server, "transfer the leadership", id, true);
}

bool voters_remove(struct server *server, int32_t id)
{
    const struct remove_raft_voter_request request = {.voter_id = id};

    return change(server, "remove the voter", API_REMOVE_RAFT_VOTER, &request);
}

/* Whether the active controller has heard from this observer within SILENCE_MS. False if that cannot be found out. */
static bool observer_is_heard(struct server *server, int32_t id)
{
    struct reply reply;
    const struct describe_quorum_response *body =
        server_query(server, API_DESCRIBE_QUORUM, &cluster_quorum_request, &reply);
    const struct describe_quorum_response_topics_partitions *quorum = quorum_of(body);
    const int64_t now_ms = quorum != NULL ? quorum_now_ms(quorum) : -1;
    bool heard = false;

    for (int32_t i = 0; now_ms >= SILENCE_MS && i < quorum->observers_count; i++) {
        const struct describe_quorum_response_topics_partitions_observers *observer = &quorum->observers[i];

        /* A node may have the same id, but has no directory id here. */
        heard = heard || (observer->replica_id == id && !uuid_is_zero(observer->replica_directory_id) &&
                          observer->last_fetch_timestamp > now_ms - SILENCE_MS);
    }
    reply_deinit(&reply);
    return heard;
}

bool voters_unregister(struct server *server, int32_t id)
{
    const struct unregister_controller_request request = {.controller_id = id};

    /* A controller that was stopped a moment ago falls silent during these attempts. */
    for (uint32_t waited_ms = 0; observer_is_heard(server, id); waited_ms += RETRY_MS) {
        if (waited_ms >= 2 * SILENCE_MS) {
            cli_error("cannot unregister controller %d: it is still running, and would register again", id);
            cli_hint("stop it, then repeat the command");
            return false;
        }
        session_sleep(server->session, RETRY_MS);
    }
    return change(server, "unregister the controller", API_UNREGISTER_CONTROLLER, &request);
}

/* See tier_status.h. */
#include "cli/client/tier_status.h"

#include "cli/text/times.h"
#include "common/wire/error.h"
#include "wire/describe_cluster.h"

#define TIER_STATUS_WAIT_MS 2000
#define TIER_STATUS_BYTES_MAX ((size_t)512 * 1024 * 1024)

static struct kafka_call tier_query_call(struct server *node, struct tier_query *query, uint32_t timeout_ms,
                                         struct describe_cluster_request *request)
{
    describe_cluster_request_init(request);
    request->tier_query = query;
    request->tier_query_count = 1;
    return (struct kafka_call){.route = {.kind = KAFKA_TO_SERVER, .server = node->peer},
                               .key = API_DESCRIBE_CLUSTER,
                               .version_max = VERSION_ANY,
                               .request = request,
                               .timeout_ms = timeout_ms};
}

static const struct tier_report *tier_report_of(const struct kafka_call *call)
{
    const struct describe_cluster_response *response = call->response;

    return response != NULL && response->error_code == ERROR_NONE && response->tier_report_count > 0
               ? response->tier_report
               : NULL;
}

const struct tier_report *tier_status_ask(struct server *node, struct tier_query query, uint32_t timeout_ms,
                                          struct reply *reply)
{
    struct describe_cluster_request request;

    kafka_client_forget_failures(&node->session->client);
    (void)session_call(node->session, tier_query_call(node, &query, timeout_ms, &request), reply);
    return tier_report_of(&reply->call);
}

static void tier_node_responded(struct kafka_call *call)
{
    struct tier_status *status = call->context;

    if (--status->pending == 0) {
        status->done = true;
        env_stop(call->client->env);
    }
}

/* Asks all nodes at once, the first one included: it may have been reached by another address than it advertises. */
static void tier_ask_nodes(struct session *session, struct tier_query query, struct tier_status *status)
{
    const struct describe_cluster_response *cluster = reply_body(&status->reply);
    const size_t count = (size_t)cluster->brokers_count;
    const struct tier_report **reports = arena_need(&status->arena, count + 1, sizeof(struct tier_report *));
    struct describe_cluster_request request;

    status->calls = arena_need(&status->arena, count + 1, sizeof(*status->calls));
    status->call_count = status->pending = count;
    for (size_t i = 0; i < count; i++) {
        struct server *node = server_at_host(session, cluster->brokers[i].host, cluster->brokers[i].port);

        status->calls[i] = tier_query_call(node, &query, TIER_STATUS_WAIT_MS, &request);
        status->calls[i].done = tier_node_responded;
        status->calls[i].context = status;
        kafka_call_start(session_client(session), &status->calls[i]);
    }
    const bool interrupted = count > 0 && !session_await(session, &status->done);

    for (size_t i = 0; i < count; i++) {
        if (interrupted) {
            kafka_call_deinit(&status->calls[i]);
        }
        reports[i] = tier_report_of(&status->calls[i]);
    }
    status->reports = reports;
    reports[count] = status->first;
    if (!tier_view_build(reports, count + 1, &status->arena, &status->view)) {
        status->view.figures = TIER_FIGURES_UNKNOWN;
    }
}

void tier_status_start(struct server *node, struct string *topics, int32_t count, struct tier_status *status)
{
    arena_init(&status->arena, TIER_STATUS_BYTES_MAX);
    status->query = (struct tier_query){.topics = topics, .topics_count = count};
    session_start(node->session, tier_query_call(node, &status->query, 0, &status->request), &status->reply);
}

void tier_status_await(struct session *session, struct tier_status *status)
{
    (void)reply_await(session, &status->reply);
    status->first = tier_report_of(&status->reply.call);
    if (status->first != NULL && status->first->topics_count > 0) {
        tier_ask_nodes(session, status->query, status);
    }
}

void tier_status_fetch(struct server *node, struct string *topics, int32_t count, struct tier_status *status)
{
    tier_status_start(node, topics, count, status);
    tier_status_await(node->session, status);
}

void tier_status_ask_all(struct session *session, struct tier_query query, struct tier_status *status)
{
    struct server *node = session_find_node(session);

    arena_init(&status->arena, TIER_STATUS_BYTES_MAX);
    status->first = node != NULL ? tier_status_ask(node, query, TIER_STATUS_WAIT_MS, &status->reply) : NULL;
    if (status->first != NULL) {
        tier_ask_nodes(session, query, status);
    }
}

void tier_status_deinit(struct tier_status *status)
{
    for (size_t i = 0; i < status->call_count; i++) {
        kafka_call_deinit(&status->calls[i]);
    }
    reply_deinit(&status->reply);
    arena_deinit(&status->arena);
}

static void tier_append_size(struct buffer *out, int64_t bytes, const char *what, const char *unknown)
{
    char size[SIZE_TEXT_MAX];

    if (bytes >= 0) {
        buffer_append_format(out, "%s %s", size_format(bytes, size), what);
    } else {
        buffer_append_format(out, "%s", unknown);
    }
}

void tier_append_figures(struct buffer *out, const struct tier_figures *figures)
{
    char age[DURATION_TEXT_MAX];

    tier_append_size(out, figures->remote_bytes, "remote, ", "remote size unknown, ");
    tier_append_size(out, figures->local_bytes, "local, ", "local size unknown, ");
    tier_append_size(out, figures->pending_bytes, "not uploaded", "pending size unknown");
    if (figures->pending_age_ms > 0) {
        buffer_append_format(out, " (oldest %s)", duration_round(figures->pending_age_ms, age));
    }
}

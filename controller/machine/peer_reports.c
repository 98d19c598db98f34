/* See peer_reports.h. */
#include "controller/machine/peer_reports.h"

#include "common/wire/error.h"
#include "wire/describe_cluster.h"

#define PEER_REPORT_CLIENT_ID "millrace-problems"
#define PEER_REPORT_VERSION 1
#define PEER_REPORT_ENDPOINT_CONTROLLERS 2
#define PEER_REPORT_RESPONSE_MAX ((uint32_t)1 << 20)
/* For the call, and for each step of connecting. `status` waits 2 s for the response that includes the reports. */
#define PEER_REPORT_TIMEOUT_MS 1000

static void peer_link_answer(struct peer_report_link *link, const struct describe_cluster_response *response)
{
    struct list answered;
    struct list *entry;

    /* A callback may ask again. */
    list_init(&answered);
    while ((entry = list_take_first(&link->waiting)) != NULL) {
        list_append(&answered, entry);
    }
    while ((entry = list_take_first(&answered)) != NULL) {
        struct peer_question *question = LIST_ENTRY(entry, struct peer_question, link);

        question->answered(question, response);
    }
}

static void peer_link_call(void *context);

static void peer_link_called(struct rpc_call *call)
{
    struct peer_report_link *link = call->context;
    const struct describe_cluster_response *response = call->response;

    peer_link_answer(link, response != NULL && response->error_code == ERROR_NONE ? response : NULL);
    rpc_call_deinit(call);
    link->calling = false;
    if (response != NULL && rpc_channel_is_open(&link->channel)) {
        peer_link_call(link);
    } else {
        peer_link_answer(link, NULL);
    }
}

static void peer_link_call(void *context)
{
    static const struct describe_cluster_request request = {
        .endpoint_type = PEER_REPORT_ENDPOINT_CONTROLLERS, .include_problems = true, .include_self = true};
    struct peer_report_link *link = context;

    if (link->calling || list_empty(&link->waiting)) {
        return;
    }
    link->calling = true;
    rpc_call_init(&link->call, peer_link_called, link);
    rpc_client_call(link->channel.client, &link->call, API_DESCRIBE_CLUSTER, PEER_REPORT_VERSION, &request,
                    PEER_REPORT_TIMEOUT_MS);
}

static void peer_link_closed(void *context, enum rpc_channel_state was UNUSED, enum status why UNUSED)
{
    peer_link_answer(context, NULL);
}

static bool peer_link_address(void *context, struct rpc_client_options *client)
{
    const struct peer_report_link *link = context;
    const struct quorum_voter *voter = quorum_reach(*link->reports->quorum, link->id);

    if (voter != NULL) {
        client->host = voter->host;
        client->port = voter->port;
        client->tls = voter->tls;
        client->identity = voter->identity;
    }
    return voter != NULL;
}

void peer_reports_init(struct peer_reports *reports, struct env *env, struct quorum *const *quorum)
{
    const struct rpc_channel_options options = {.client_id = PEER_REPORT_CLIENT_ID,
                                                .connect_timeout_ms = PEER_REPORT_TIMEOUT_MS,
                                                .response_size_max = PEER_REPORT_RESPONSE_MAX,
                                                .address = peer_link_address,
                                                .opened = peer_link_call,
                                                .closed = peer_link_closed};

    *reports = (struct peer_reports){.quorum = quorum};
    for (struct peer_report_link *link = reports->links; link < reports->links + QUORUM_MEMBERS_MAX; link++) {
        link->reports = reports;
        link->id = QUORUM_ID_UNKNOWN;
        list_init(&link->waiting);
        rpc_channel_init(&link->channel, env, &options, link);
    }
}

/* The link that is in use for this controller, or else one that is not in use. NULL: there is none. */
static struct peer_report_link *peer_link_for(struct peer_reports *reports, int32_t id)
{
    struct peer_report_link *unused = NULL;

    for (struct peer_report_link *link = reports->links; link < reports->links + QUORUM_MEMBERS_MAX; link++) {
        if (link->channel.state == RPC_CHANNEL_DISCONNECTED && !link->calling) {
            unused = link;
        } else if (link->id == id) {
            return link;
        }
    }
    return unused;
}

void peer_reports_ask(struct peer_reports *reports, int32_t id, struct peer_question *question)
{
    struct peer_report_link *link = reports->closed == NULL ? peer_link_for(reports, id) : NULL;

    if (link == NULL) {
        question->answered(question, NULL);
        return;
    }
    link->id = id;
    list_append(&link->waiting, &question->link);
    rpc_channel_connect(&link->channel);
    if (rpc_channel_is_open(&link->channel)) {
        peer_link_call(link);
    } else if (link->channel.state == RPC_CHANNEL_DISCONNECTED) {
        peer_link_answer(link, NULL); /* the quorum has no address for it */
    }
}

static void peer_link_stopped(void *context)
{
    struct peer_reports *reports = context;

    if (--reports->stopping == 0) {
        reports->closed(reports->closed_context);
    }
}

void peer_reports_close(struct peer_reports *reports, void (*closed)(void *context), void *context)
{
    reports->closed = closed;
    reports->closed_context = context;
    reports->stopping = QUORUM_MEMBERS_MAX + 1; /* one more, because `closed` may free the links */
    for (struct peer_report_link *link = reports->links; link < reports->links + QUORUM_MEMBERS_MAX; link++) {
        peer_link_answer(link, NULL);
        rpc_channel_stop(&link->channel, peer_link_stopped, reports);
    }
    peer_link_stopped(reports);
}

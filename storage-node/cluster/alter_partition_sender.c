/* Batches ISR change proposals into AlterPartition requests and returns the outcomes; see alter_partition_sender.h. */
#include "storage-node/cluster/alter_partition_sender.h"

#include "common/base/assert.h"
#include "common/base/memory.h"
#include "common/base/threshold.h"
#include "common/rpc/client/client.h"
#include "common/rpc/server/access.h"
#include "common/trace/trace.h"
#include "common/wire/error.h"
#include "storage-node/cluster/controller_link.h"
#include "wire/alter_partition.h"

#define REPORTS_CONNECT_TIMEOUT_MS 1000
#define REPORTS_RETRY_NS (50 * NS_PER_MS)
#define REPORTS_RESPONSE_MAX (16U << 20)
/* Partitions per request; the controllers commit the changes of one request as one batch. */
#define REPORTS_AT_ONCE THRESHOLD("reports.isr", 1000, 1, 3)
/* The first version with broker epochs (KIP-903). */
#define REPORTS_VERSION 3

struct alter_partition_sender {
    struct env *env;
    int32_t node_id;
    struct controller_link *link;
    uint32_t timeout_ms;
    struct rpc_client *client; /* NULL: neither connected nor connecting */
    bool open;
    struct list waiting; /* of struct isr_proposal */
    struct list sent;    /* of struct isr_proposal: in the request in flight */
    struct rpc_call call;
    bool calling;
    struct env_hook hook; /* sends the proposals of a loop iteration at its end */
    struct env_timer timer; /* next attempt to connect */
    bool stopping;
    void (*stopped)(void *context);
    void *stopped_context;
};

static void reports_check_stopped(struct alter_partition_sender *reports)
{
    if (reports->stopping && reports->client == NULL && !reports->calling && reports->stopped != NULL) {
        void (*stopped)(void *context) = reports->stopped;

        reports->stopped = NULL;
        stopped(reports->stopped_context);
    }
}

static void reports_end(struct list *list, enum isr_result answer)
{
    struct list *link;

    while ((link = list_take_first(list)) != NULL) {
        struct isr_proposal *report = LIST_ENTRY(link, struct isr_proposal, link);

        report->answer = answer;
        report->done(report);
    }
}

/* --- responses --- */

static struct isr_proposal *reports_find_sent(struct alter_partition_sender *reports, struct uuid topic_id,
                                              int32_t partition)
{
    LIST_EACH(link, &reports->sent)
    {
        struct isr_proposal *report = LIST_ENTRY(link, struct isr_proposal, link);

        if (report->partition == partition && uuid_equal(report->topic_id, topic_id)) {
            return report;
        }
    }
    return NULL;
}

/* Derives a proposal's outcome from the partition state that the controller returned. */
static void report_take_answer(struct isr_proposal *report,
                               const struct alter_partition_response_topics_partitions *answer)
{
    /* Two errors are no rejections. With NOT_CONTROLLER, a deposed controller may already have appended the change, and
     * its successor may commit it. NEW_LEADER_ELECTED says that the ISR was committed and has completed a reassignment.
     * Until the metadata shows that, this node still leads, and must commit nothing that the new replicas lack. */
    report->answer = answer->error_code == ERROR_NOT_CONTROLLER || answer->error_code == ERROR_NEW_LEADER_ELECTED
                         ? ISR_UNKNOWN
                         : ISR_REFUSED;
    if (answer->error_code != ERROR_NONE) {
        trace_debug("isr_refused", T_INT("partition", report->partition),
                    T_TEXT("error", kafka_error_name(answer->error_code)));
        return;
    }
    if (answer->leader_epoch != report->leader_epoch || answer->isr_count > PARTITION_REPLICAS_MAX) {
        report->answer = ISR_UNKNOWN; /* committed in a new leader epoch: wait for the metadata */
        return;
    }
    if (answer->partition_epoch == report->partition_epoch) {
        report->answer = ISR_UNCHANGED;
        return;
    }
    report->committed = true;
    report->has_eligible = answer->has_eligible_leaders;
    report->partition_epoch = answer->partition_epoch;
    report->isr_count = (int16_t)answer->isr_count;
    for (int32_t i = 0; i < answer->isr_count; i++) {
        report->isr[i].id = answer->isr[i];
    }
}

static void reports_take_answers(struct alter_partition_sender *reports,
                                 const struct alter_partition_response *response)
{
    for (int32_t i = 0; i < response->topics_count; i++) {
        const struct alter_partition_response_topics *topic = &response->topics[i];

        for (int32_t j = 0; j < topic->partitions_count; j++) {
            /* The response is in request order, so the search ends at the first entry. */
            struct isr_proposal *report =
                reports_find_sent(reports, topic->topic_id, topic->partitions[j].partition_index);

            if (report != NULL) {
                list_remove(&report->link);
                report_take_answer(report, &topic->partitions[j]);
                report->done(report);
            }
        }
    }
}

static void reports_answered(struct rpc_call *call)
{
    struct alter_partition_sender *reports = call->context;
    const struct alter_partition_response *response = call->response;
    const bool answered = call->status == STATUS_OK;
    const int16_t error = answered ? response->error_code : ERROR_NONE;

    reports->calling = false;
    if (answered && error == ERROR_NONE) {
        reports_take_answers(reports, response);
    }
    reports_end(&reports->sent, answered && error == ERROR_NONE ? ISR_REFUSED : ISR_UNKNOWN);
    rpc_call_deinit(call);
    if (error != ERROR_NONE) {
        trace_warn("isr_reports_refused", T_TEXT("error", kafka_error_name(error)));
        alter_partition_sender_reconnect(reports);
    }
    if (!list_empty(&reports->waiting)) {
        env_at_turn_end(reports->env, &reports->hook);
    }
    reports_check_stopped(reports);
}

/* --- requests --- */

static void reports_connect(struct alter_partition_sender *reports);

/* Consecutive partitions of one topic share a topic entry. */
static void reports_fill(struct alter_partition_sender *reports, struct arena *arena, uint32_t count,
                         struct alter_partition_request *request)
{
    struct alter_partition_request_topics_partitions *partitions = arena_need(arena, count, sizeof(*partitions));
    struct alter_partition_request_topics *topic = NULL;

    request->topics = arena_need(arena, count, sizeof(*request->topics));
    LIST_EACH(link, &reports->sent)
    {
        const struct isr_proposal *report = LIST_ENTRY(link, struct isr_proposal, link);
        struct alter_partition_request_topics_partitions *partition = partitions++;

        if (topic == NULL || !uuid_equal(topic->topic_id, report->topic_id)) {
            topic = &request->topics[request->topics_count++];
            alter_partition_request_topics_init(topic);
            topic->topic_id = report->topic_id;
            topic->partitions = partition;
        }
        topic->partitions_count++;
        alter_partition_request_topics_partitions_init(partition);
        partition->partition_index = report->partition;
        partition->leader_epoch = report->leader_epoch;
        partition->partition_epoch = report->partition_epoch;
        partition->new_isr_with_epochs_count = report->isr_count + 1;
        partition->new_isr_with_epochs =
            arena_need(arena, (size_t)report->isr_count + 1, sizeof(*partition->new_isr_with_epochs));
        partition->new_isr_with_epochs[0].broker_id = reports->node_id;
        partition->new_isr_with_epochs[0].broker_epoch = request->broker_epoch;
        for (int16_t i = 0; i < report->isr_count; i++) {
            partition->new_isr_with_epochs[i + 1].broker_id = report->isr[i].id;
            partition->new_isr_with_epochs[i + 1].broker_epoch = report->isr[i].broker_epoch;
        }
    }
}

static void reports_send(void *context)
{
    struct alter_partition_sender *reports = context;
    struct alter_partition_request request;
    struct arena arena;
    uint32_t count = 0;

    if (reports->calling || list_empty(&reports->waiting)) {
        return;
    }
    if (!reports->open) {
        reports_connect(reports);
        return;
    }
    while (count < REPORTS_AT_ONCE && !list_empty(&reports->waiting)) {
        list_append(&reports->sent, list_take_first(&reports->waiting));
        count++;
    }
    arena_init(&arena, SIZE_MAX / 2);
    alter_partition_request_init(&request);
    request.broker_id = reports->node_id;
    request.broker_epoch = controller_link_broker_epoch(reports->link);
    reports_fill(reports, &arena, count, &request);
    reports->calling = true;
    rpc_call_init(&reports->call, reports_answered, reports);
    rpc_client_call(reports->client, &reports->call, API_ALTER_PARTITION, REPORTS_VERSION, &request,
                    reports->timeout_ms);
    arena_deinit(&arena);
}

void alter_partition_sender_add(struct alter_partition_sender *reports, struct isr_proposal *report)
{
    list_init(&report->link);
    list_append(&reports->waiting, &report->link);
    if (reports->stopping) {
        reports_end(&reports->waiting, ISR_REFUSED);
        return;
    }
    env_at_turn_end(reports->env, &reports->hook);
}

/* --- the connection --- */

static void reports_opened(void *context, struct rpc_client *client)
{
    struct alter_partition_sender *reports = context;

    if (rpc_client_version(client, API_ALTER_PARTITION, REPORTS_VERSION) != REPORTS_VERSION) {
        /* The controller runs a release without replication. */
        reports_end(&reports->waiting, ISR_REFUSED);
        rpc_client_close(client);
        return;
    }
    reports->open = true;
    reports_send(reports);
}

static void reports_closed(void *context, struct rpc_client *client, enum status why)
{
    struct alter_partition_sender *reports = context;

    (void)client;
    (void)why;
    reports->client = NULL;
    reports->open = false;
    if (!reports->stopping && !list_empty(&reports->waiting)) {
        env_timer_start(reports->env, &reports->timer, REPORTS_RETRY_NS);
    }
    reports_check_stopped(reports);
}

static const struct rpc_client_handler REPORTS_HANDLER = {.opened = reports_opened, .closed = reports_closed};

/* Connects to the controller that accepts this node's heartbeats; polls while there is none. */
static void reports_connect(struct alter_partition_sender *reports)
{
    const struct controller_link_listener *controller = controller_link_active(reports->link);

    if (reports->client != NULL || env_timer_active(&reports->timer)) {
        return;
    }
    if (controller == NULL) {
        env_timer_start(reports->env, &reports->timer, REPORTS_RETRY_NS);
        return;
    }
    reports->client = rpc_client_open(reports->env,
                                      &(struct rpc_client_options){.host = controller->host.data,
                                                                   .port = controller->port,
                                                                   .tls = controller->tls,
                                                                   .identity = controller->identity,
                                                                   .client_id = RPC_FORWARD_NODE_CLIENT_ID,
                                                                   .connect_timeout_ms = REPORTS_CONNECT_TIMEOUT_MS,
                                                                   .response_size_max = REPORTS_RESPONSE_MAX},
                                      &REPORTS_HANDLER, reports);
}

struct rpc_client *alter_partition_sender_client(struct alter_partition_sender *reports)
{
    if (!reports->open && !reports->stopping) {
        reports_connect(reports);
    }
    return reports->open && !reports->stopping ? reports->client : NULL;
}

void alter_partition_sender_reconnect(struct alter_partition_sender *reports)
{
    if (reports->client != NULL) {
        rpc_client_close(reports->client);
    }
}

static void reports_timer(void *context)
{
    reports_connect(context);
}

struct alter_partition_sender *alter_partition_sender_create(struct env *env, int32_t node_id,
                                                             struct controller_link *link, uint32_t timeout_ms)
{
    struct alter_partition_sender *reports = memory_alloc_zero(1, sizeof(*reports));

    reports->env = env;
    reports->node_id = node_id;
    reports->link = link;
    reports->timeout_ms = timeout_ms;
    list_init(&reports->waiting);
    list_init(&reports->sent);
    env_hook_init(&reports->hook, reports_send, reports);
    env_timer_init(&reports->timer, reports_timer, reports);
    return reports;
}

void alter_partition_sender_stop(struct alter_partition_sender *reports, void (*done)(void *context), void *context)
{
    reports->stopping = true;
    reports->stopped = done;
    reports->stopped_context = context;
    env_timer_stop(reports->env, &reports->timer);
    env_hook_cancel(&reports->hook);
    reports_end(&reports->waiting, ISR_REFUSED);
    if (reports->client != NULL) {
        rpc_client_close(reports->client);
    }
    reports_check_stopped(reports);
}

void alter_partition_sender_destroy(struct alter_partition_sender *reports)
{
    ASSERT(reports->client == NULL && list_empty(&reports->waiting) && list_empty(&reports->sent));
    memory_free(reports);
}

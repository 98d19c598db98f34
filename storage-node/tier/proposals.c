/* Sends a shard's proposed pointers, log starts and backup reports to the active controller, one AlterPartition request
 * at a time. The first shard makes the call, on the connection for forwarded requests, so that no ISR change ever waits
 * for it. */
#include "common/base/assert.h"
#include "common/base/memory.h"
#include "common/wire/error.h"
#include "storage-node/cluster/controller_link.h"
#include "storage-node/tier/tier_private.h"
#include "wire/alter_partition.h"

/* The controller decides a request on its loop. */
#define PROPOSALS_AT_ONCE THRESHOLD("tier.proposals_at_once", 200, 1, 3)
#define PROPOSALS_VERSION 3
#define QUEUED_LISTS_MAX 2000

struct queued_report {
    struct list link;
    struct tier_backup_report report;
    struct tier_copy copies[];
};

struct proposal_call {
    struct shard_call call;
    struct rpc_call rpc;
    struct arena arena;
    struct tier_proposal *proposals;
    int16_t *errors;
    int32_t count;
    struct alter_partition_request_log_starts *starts;
    int32_t start_count;
    struct tier_backup_report *reports;
    int32_t report_count;
};

static bool proposals_are_queued(const struct tier *tier)
{
    return !list_empty(&tier->proposals.queue) || !list_empty(&tier->proposals.starts) ||
           !list_empty(&tier->proposals.reports);
}

static void proposal_call_answered(struct rpc_call *rpc)
{
    struct proposal_call *call = rpc->context;
    const struct alter_partition_response *response = rpc->response;

    if (rpc->status == STATUS_OK && response->error_code == ERROR_NONE && call->count > 0 &&
        response->tier_errors_count == call->count) {
        memcpy(call->errors, response->tier_errors, (size_t)call->count * sizeof(*call->errors));
    }
    rpc_call_deinit(rpc);
    shard_call_return(&call->call);
}

static void proposal_call_run(struct shard_call *base)
{
    struct proposal_call *call = CONTAINER_OF(base, struct proposal_call, call);
    struct controller_link *link = base->shard->service->link;
    struct rpc_client *client = base->shard->replicas.stopping ? NULL : controller_link_client(link);
    struct alter_partition_request request;

    if (client == NULL || rpc_client_version(client, API_ALTER_PARTITION, PROPOSALS_VERSION) != PROPOSALS_VERSION) {
        shard_call_return(base);
        return;
    }
    alter_partition_request_init(&request);
    request.broker_id = base->shard->node_id;
    request.broker_epoch = controller_link_broker_epoch(link);
    request.tier_proposals = call->proposals;
    request.tier_proposals_count = call->count;
    request.log_starts = call->starts;
    request.log_starts_count = call->start_count;
    request.backup_reports = call->reports;
    request.backup_reports_count = call->report_count;
    rpc_call_init(&call->rpc, proposal_call_answered, call);
    rpc_client_call(client, &call->rpc, API_ALTER_PARTITION, PROPOSALS_VERSION, &request, TIER_CALL_TIMEOUT_MS);
}

static void proposal_call_done(struct shard_call *base)
{
    struct proposal_call *call = CONTAINER_OF(base, struct proposal_call, call);
    struct tier *tier = base->home->tier;

    ASSERT(tier->proposals.call == call);
    for (int32_t i = 0; i < call->count; i++) {
        const struct tier_proposal *sent = &call->proposals[i];
        const struct partition *partition =
            replica_set_find(&base->home->replicas, sent->topic_id, sent->partition_index);
        struct tier_leader *leader = partition != NULL ? tier_leader_find(partition) : NULL;

        if (leader != NULL && leader->epoch == sent->leader_epoch && leader->proposal != NULL &&
            tier_pointer_equal(&leader->proposal->pointer, &sent->pointer)) {
            tier_work_answered(leader, call->errors[i]);
        }
    }
    tier->proposals.report_count -= (size_t)call->report_count;
    arena_deinit(&call->arena);
    memory_free(call);
    tier->proposals.call = NULL;
    if (proposals_are_queued(tier)) {
        env_at_turn_end(tier->env, &tier->proposals.hook);
    }
}

static void proposals_take_reports(struct tier *tier, struct proposal_call *call)
{
    call->reports = arena_need(&call->arena, (size_t)PROPOSALS_AT_ONCE, sizeof(*call->reports));
    while (call->report_count < PROPOSALS_AT_ONCE && !list_empty(&tier->proposals.reports)) {
        struct queued_report *queued =
            LIST_ENTRY(list_take_first(&tier->proposals.reports), struct queued_report, link);
        struct tier_backup_report *report = &call->reports[call->report_count++];

        *report = queued->report;
        report->copies = arena_need(&call->arena, (size_t)report->copies_count + 1, sizeof(*report->copies));
        memcpy(report->copies, queued->copies, (size_t)report->copies_count * sizeof(*report->copies));
        memory_free(queued);
    }
}

static void proposals_send(void *context)
{
    struct tier *tier = context;

    if (tier->proposals.call != NULL || !proposals_are_queued(tier)) {
        return;
    }
    struct proposal_call *call = memory_alloc_zero(1, sizeof(*call));

    arena_init(&call->arena, SIZE_MAX / 2);
    call->proposals = arena_need(&call->arena, (size_t)PROPOSALS_AT_ONCE, sizeof(*call->proposals));
    call->errors = arena_need(&call->arena, (size_t)PROPOSALS_AT_ONCE, sizeof(*call->errors));
    for (; call->count < PROPOSALS_AT_ONCE && !list_empty(&tier->proposals.queue); call->count++) {
        const struct tier_leader *leader =
            LIST_ENTRY(list_take_first(&tier->proposals.queue), struct tier_leader, proposal_link);
        struct tier_proposal *proposal = &call->proposals[call->count];

        tier_proposal_init(proposal);
        proposal->topic_id = leader->partition->topic->id;
        proposal->partition_index = leader->partition->index;
        proposal->leader_epoch = leader->epoch;
        proposal->pointer = leader->proposal->pointer;
        proposal->pointer.manifest = arena_copy_string(&call->arena, proposal->pointer.manifest);
        call->errors[call->count] = ERROR_NOT_CONTROLLER;
    }
    call->starts = arena_need(&call->arena, (size_t)PROPOSALS_AT_ONCE, sizeof(*call->starts));
    while (call->start_count < PROPOSALS_AT_ONCE && !list_empty(&tier->proposals.starts)) {
        const struct tier_leader *leader =
            LIST_ENTRY(list_take_first(&tier->proposals.starts), struct tier_leader, start_link);

        call->starts[call->start_count++] =
            (struct alter_partition_request_log_starts){.topic_id = leader->partition->topic->id,
                                                        .partition_index = leader->partition->index,
                                                        .leader_epoch = leader->epoch,
                                                        .offset = leader->proposed_start};
    }
    proposals_take_reports(tier, call);
    call->call = (struct shard_call){
        .home = tier->shard, .shard = shard_at(tier->shard, 0), .run = proposal_call_run, .done = proposal_call_done};
    tier->proposals.call = call;
    shard_call(&call->call);
}

void tier_proposals_add(struct tier_leader *leader)
{
    struct tier *tier = leader->tier;

    ASSERT(leader->partition != NULL && leader->proposal != NULL);
    leader->resend_ns = UINT64_MAX;
    list_remove(&leader->proposal_link);
    list_append(&tier->proposals.queue, &leader->proposal_link);
    env_at_turn_end(tier->env, &tier->proposals.hook);
}

void tier_proposals_add_start(struct tier_leader *leader)
{
    struct tier *tier = leader->tier;

    if (list_empty(&leader->start_link)) {
        list_append(&tier->proposals.starts, &leader->start_link);
        env_at_turn_end(tier->env, &tier->proposals.hook);
    }
}

void tier_send_backup_report(const struct shard *shard, const struct tier_backup_report *report)
{
    struct tier *tier = shard->tier;

    if (tier == NULL || tier->stopping || (report->request <= 0 && tier->proposals.report_count >= QUEUED_LISTS_MAX)) {
        return;
    }
    struct queued_report *queued =
        memory_alloc(sizeof(*queued) + ((size_t)report->copies_count * sizeof(*report->copies)));

    queued->report = *report;
    for (int32_t i = 0; i < report->copies_count; i++) {
        queued->copies[i] = report->copies[i];
    }
    list_append(&tier->proposals.reports, &queued->link);
    tier->proposals.report_count++;
    env_at_turn_end(tier->env, &tier->proposals.hook);
}

bool tier_is_reporting(const struct shard *shard)
{
    return shard->tier != NULL && shard->tier->proposals.report_count > 0;
}

void tier_proposals_stop(struct tier *tier)
{
    struct list *link;

    env_hook_cancel(&tier->proposals.hook);
    while ((link = list_take_first(&tier->proposals.reports)) != NULL) {
        memory_free(LIST_ENTRY(link, struct queued_report, link));
        tier->proposals.report_count--;
    }
}

void tier_proposals_init(struct tier *tier)
{
    list_init(&tier->proposals.reports);
    list_init(&tier->proposals.queue);
    list_init(&tier->proposals.starts);
    env_hook_init(&tier->proposals.hook, proposals_send, tier);
}

/* BrokerHeartbeat (KIP-631). That a node was heard of is counted at once and kept in memory; only what changes its
 * state goes through the log. So a quiet cluster of any size writes nothing. */
#include "common/metadata/directory_states.h"
#include "common/metadata/restore.h"
#include "controller/api/api.h"
#include "controller/balancer/balancer.h"
#include "controller/state/nodes/broker_table.h"
#include "controller/state/nodes/disk_reports.h"
#include "controller/state/restore.h"
#include "wire/broker_heartbeat.h"

/* Several heartbeats long, so that a lost response or metadata that is still on its way does no harm. */
#define SILENCE_TOLD_NS (5 * NS_PER_SECOND)

/* With the last of them an unclean election may be due. */
static void note_log_ends(struct machine *machine, const struct broker_heartbeat_request *body)
{
    const struct image *image = machine_newest(machine);

    /* Any number of partitions may lack a leader, and a node does not repeat a report that was dropped. */
    machine->log_ends.more = image_partition_count(image);
    for (int32_t i = 0; i < body->log_ends_count; i++) {
        const struct broker_heartbeat_request_log_ends *told = &body->log_ends[i];

        if (image_topic_by_id(image, told->topic_id) != NULL) {
            log_ends_note(&machine->log_ends, told->topic_id, told->partition, told->leader_epoch,
                          &(struct log_end){body->broker_id, told->last_epoch, told->end_offset, told->latest_epoch});
        }
    }
    if (body->log_ends_count > 0) {
        elections_schedule(machine);
    }
}

static void compare_clocks(struct machine *machine, const struct image *image,
                           const struct broker_heartbeat_request *body, struct broker_heartbeat_response *response)
{
    const struct clock_report report = {.node_id = body->broker_id,
                                        .node_ms = body->wall_ms,
                                        .controller_ms = env_wall_ms(machine->env),
                                        .monotonic_ms = (int64_t)(env_now_ns(machine->env) / NS_PER_MS)};
    const struct time_range range =
        body->brief ? (struct time_range){0} : cluster_clocks_compare(&machine->clocks, image, &report);

    response->earliest_ms = range.earliest_ms;
    response->latest_ms = range.latest_ms;
}

/* A heartbeat that has changed something else leaves its strays to the next one. */
static void adopt_strays(struct machine *machine, const struct decision *decision,
                         const struct broker_heartbeat_request *body)
{
    if (body->strays_count < 0 || decision->records->count > 0 || !image_restore_is_pending(decision->image)) {
        return;
    }
    restore_adopt(decision, body);
    if (decision->records->count == 0) {
        heartbeat_table_adopted(&machine->heartbeats, body->broker_id);
        elections_schedule(machine);
    }
}

static void note_disks(struct machine *machine, const struct decision *decision,
                       const struct broker_heartbeat_request *body)
{
    disk_reports_record(decision, &machine->heartbeats, body);
    elections_review_impaired(machine);
}

void api_decide_heartbeat(const struct decision *decision, struct rpc_request *request)
{
    struct machine *machine = api_machine(request);
    const struct broker_heartbeat_request *body = request->body;
    struct broker_heartbeat_response *response = request->response;

    if (body->stalled) {
        broker_heartbeat_response_init(response);
        heartbeat_table_note_stall(&machine->heartbeats, body->broker_id, body->broker_epoch, env_now_ns(machine->env));
        note_disks(machine, decision, body);
        const struct broker_image *broker = image_broker(decision->image, body->broker_id);

        response->keeps_leading =
            broker != NULL && !broker->fenced && image_node_state(decision->image, body->broker_id) != DIRECTORY_HUNG;
        return;
    }
    broker_table_heartbeat(decision, &machine->heartbeats, env_now_ns(machine->env), request->body, request->response);
    if (response->error_code == 0) {
        api_bind_node(request, body->broker_id);
        note_log_ends(machine, body);
        if (heartbeat_table_witness(&machine->heartbeats, decision->image, body, decision->arena, response)) {
            sessions_rearm(machine);
        }
        if (machine->balancer != NULL && !body->brief) {
            balancer_hear(machine->balancer, body, decision->arena, request->response);
        }
        adopt_strays(machine, decision, body);
        note_disks(machine, decision, body);
        compare_clocks(machine, decision->image, body, response);
        if (!body->brief) {
            machine_names_refresh(machine);
        }
        response->records_disks = true;
        if (env_now_ns(machine->env) - machine->silence_ns < SILENCE_TOLD_NS) {
            response->silence_offset = machine->silence_offset;
        }
        API_LIST_CONTROLLERS(request, response);
    }
    sessions_arm(machine);
}

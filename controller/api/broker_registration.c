/* BrokerRegistration (KIP-631). The epoch of a registration is the offset of its first record; a node that registers
 * again with the same incarnation, as after a change of the active controller, keeps the epoch it has. */
#include "controller/api/api.h"

#include "common/trace/trace.h"
#include "controller/state/broker_table.h"
#include "wire/broker_registration.h"

static void heard(struct machine *machine, struct rpc_request *request, int64_t epoch)
{
    const struct broker_registration_request *body = request->body;

    heartbeat_table_touch(&machine->heartbeats, body->broker_id, epoch, -1, env_now_ns(machine->env));
    api_bind_node(request, body->broker_id);
}

void api_decide_registration(const struct decision *decision, struct rpc_request *request)
{
    struct machine *machine = api_machine(request);
    const struct broker_registration_request *body = request->body;
    struct broker_registration_response *response = request->response;

    if (string_is(body->cluster_id, machine->options.cluster_id) && api_node_history_differs(machine, body)) {
        response->error_code = ERROR_OFFSET_OUT_OF_RANGE;
        return;
    }
    broker_table_register(decision, string_of(machine->options.cluster_id), &machine->heartbeats,
                          env_now_ns(machine->env), body, request->response);
    if (response->error_code == ERROR_NONE && decision->records->count == 0) {
        heard(machine, request, response->broker_epoch);
    }
    elections_continue(machine, decision);
    if (response->error_code == ERROR_POLICY_VIOLATION) {
        /* The answer has no room for words. */
        trace_warn("registration_refused", T_INT("broker", body->broker_id),
                   T_TEXT("why", "the maximum number of registered nodes is reached"),
                   T_INT("max", BROKER_TABLE_NODES_MAX));
    }
}

void api_registered(struct machine *machine, struct rpc_request *request, int64_t offset)
{
    const struct broker_registration_request *body = request->body;
    struct broker_registration_response *response = request->response;

    const struct broker_image *broker = image_broker(machine->image, body->broker_id);

    (void)offset;
    if (response->error_code != ERROR_NONE) {
        return; /* it has left partitions, and registers next time */
    }
    response->broker_epoch = broker->epoch;
    heard(machine, request, broker->epoch);
}

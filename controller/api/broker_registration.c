/* BrokerRegistration (KIP-631). The epoch of a registration is the offset of its first record; a node that registers
 * again with the same incarnation, as after a change of the active controller, keeps the epoch it has. */
#include "controller/api/api.h"

#include "common/metadata/restore.h"
#include "common/rpc/server/connection_usage.h"
#include "common/trace/trace.h"
#include "controller/state/nodes/broker_table.h"
#include "wire/broker_registration.h"

/* A refused node tries again within a few seconds. */
#define FOREIGN_NODE_MEMORY_NS (10 * NS_PER_SECOND)

/* Whether the node has followed another history. Only a newer restore, which is an operator's decision, moves a node to
 * another one: the backup may be older than the id. */
static bool node_is_foreign(const struct image *image, const struct broker_registration_request *request)
{
    return request->history_id != 0 && (uint64_t)request->history_id != image_history_id(image) &&
           image_restored_offset(image) <= request->history_restored_offset;
}

/* Whether the node has replayed metadata that this quorum's log does not contain. A node that outlives the controllers'
 * volumes, or their restore from a backup, must not continue from the same offset of a different history, so it sends
 * the offset and the checksum of its last batch with each registration. Only on the active controller. False where the
 * node does not say, or the log no longer reaches back far enough to tell. */
static bool node_history_differs(struct machine *machine, const struct broker_registration_request *request)
{
    const int64_t restored_offset = image_restored_offset(machine->image);
    struct metadata_block *block;
    struct batch_header header;
    struct bytes batch;
    bool differs;

    if (node_is_foreign(machine->image, request)) {
        machine->foreign_node.id = request->broker_id;
        machine->foreign_node.until_ns = env_now_ns(machine->env) + FOREIGN_NODE_MEMORY_NS;
        return true;
    }
    if (request->metadata_offset >= 0 && request->metadata_offset < restored_offset) {
        observers_note(&machine->outdated_nodes, request->broker_id, 0, 0, env_wall_ms(machine->env));
        return true;
    }
    /* These controllers were replaced by a restore, and have come back. */
    if (request->restored_offset > restored_offset) {
        return true;
    }
    /* Nodes only ever read committed batches, and the active controller has applied all of those. */
    if (request->metadata_offset > image_offset(machine->image)) {
        return true;
    }
    if (request->metadata_checksum < 0) {
        return false;
    }
    batch = metadata_log_read(&machine->log, request->metadata_offset, 0, &block);
    if (batch.data == NULL) {
        return false; /* too old to compare: the node gets a snapshot, and deletes nothing without proof */
    }
    differs = batch_header_read(batch, &header) == STATUS_OK &&
              (batch_last_offset(&header) != request->metadata_offset || header.crc != request->metadata_checksum);
    metadata_block_unref(block);
    return differs;
}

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
    const struct string version = rpc_usage_millrace_version(request);

    if (version.data != NULL && old_servers_refuse_node(machine, body->broker_id, version)) {
        response->error_code = ERROR_UNSUPPORTED_VERSION;
        return;
    }
    if (string_is(body->cluster_id, machine->options.cluster_id) && node_history_differs(machine, body)) {
        response->error_code = ERROR_OFFSET_OUT_OF_RANGE;
        return;
    }
    broker_table_register(decision, string_of(machine->options.cluster_id), &machine->heartbeats,
                          env_now_ns(machine->env), body, request->response);
    API_LIST_CONTROLLERS(request, response);
    if (response->error_code == ERROR_NONE && body->broker_id == machine->foreign_node.id) {
        machine->foreign_node.until_ns = 0;
    }
    if (response->error_code == ERROR_NONE && decision->records->count == 0) {
        heard(machine, request, response->broker_epoch);
    }
    if (response->error_code == ERROR_NONE && response->broker_epoch < 0) {
        /* A new process may have lost records, and is unfenced before it has reported all its logs again. */
        log_ends_forget_node(&machine->log_ends, body->broker_id);
    }
    if (response->error_code == ERROR_POLICY_VIOLATION) {
        /* The answer has no room for words. */
        trace_warn("registration_refused", T_INT("broker", body->broker_id),
                   T_TEXT("why", "the maximum number of registered nodes is reached"),
                   T_INT("max", BROKER_TABLE_NODES_MAX));
    }
}

void api_register_broker(struct rpc_request *request)
{
    struct broker_registration_response *response = request->response;

    if (api_machine(request)->active) {
        api_write_handle(request);
        return;
    }
    /* The node may not know the active controller's address. */
    response->error_code = ERROR_NOT_CONTROLLER;
    API_LIST_CONTROLLERS(request, response);
    rpc_request_complete(request);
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

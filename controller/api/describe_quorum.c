/* DescribeQuorum (KIP-595, KIP-836): who leads the metadata quorum and how far everybody has got, as the leader knows
 * it. Other controllers pass the question on.
 *
 * The quorum counts its own entries, the metadata log counts records. A voter's log end offset is where the metadata
 * log ends once the entries are applied that the voter is known to have on its disk; for times too long ago to know,
 * where the log in memory begins. Observers are the registered storage nodes: what they fetched from this controller,
 * or said in heartbeats if that is newer. The controllers that do not vote follow them. */
#include "controller/api/api.h"

#include "common/wire/error.h"
#include "controller/api/voter_problems.h"
#include "controller/balancer/balancer.h"
#include "wire/describe_quorum.h"

/* Topics and partitions that a request may name. */
#define NAMED_MAX 256

static int64_t wall_ms_of(const struct rpc_request *request, uint64_t at_ns)
{
    return at_ns == 0 ? -1 : env_wall_ms(request->env) - (int64_t)((env_now_ns(request->env) - at_ns) / NS_PER_MS);
}

static void fill_voters(struct rpc_request *request, struct describe_quorum_response_topics_partitions *answer)
{
    const struct machine *machine = api_machine(request);
    struct quorum_status status;

    quorum_status_get(machine->quorum, &status);
    answer->current_voters_count = status.voter_count;
    answer->current_voters = arena_need(&request->arena, (size_t)status.voter_count, sizeof(*answer->current_voters));
    for (int i = 0; i < status.voter_count; i++) {
        const struct quorum_voter_status *voter = &status.voters[i];
        struct describe_quorum_response_topics_partitions_current_voters *row = &answer->current_voters[i];

        describe_quorum_response_topics_partitions_current_voters_init(row);
        row->replica_id = voter->id;
        row->replica_directory_id = members_find(machine_members(machine), voter->id)->directory_id;
        row->log_end_offset = voter->id == status.id ? machine->log.end_offset
                                                     : metadata_log_end_at(&machine->log, voter->match_index);
        row->last_fetch_timestamp = wall_ms_of(request, voter->last_contact_ns);
        row->last_caught_up_timestamp = wall_ms_of(request, voter->last_caught_up_ns);
    }
}

static void add_observing_controllers(struct rpc_request *request,
                                      struct describe_quorum_response_topics_partitions *answer)
{
    const struct machine *machine = api_machine(request);
    struct quorum_status status;

    quorum_status_get(machine->quorum, &status);
    for (int i = 0; i < status.observer_count; i++) {
        const struct quorum_voter_status *observer = &status.voters[status.voter_count + i];

        answer->observers[answer->observers_count++] = (struct describe_quorum_response_topics_partitions_observers){
            .replica_id = observer->id,
            .replica_directory_id = members_find(machine_members(machine), observer->id)->directory_id,
            .log_end_offset = metadata_log_end_at(&machine->log, observer->match_index),
            .last_fetch_timestamp = wall_ms_of(request, observer->last_contact_ns),
            .last_caught_up_timestamp = wall_ms_of(request, observer->last_caught_up_ns)};
    }
}

static void fill_observers(struct rpc_request *request, struct describe_quorum_response_topics_partitions *answer)
{
    const struct machine *machine = api_machine(request);
    const size_t count = image_broker_count(machine->image);

    answer->observers_count = (int32_t)count;
    answer->observers = arena_need(&request->arena, count + QUORUM_MEMBERS_MAX, sizeof(*answer->observers));
    for (size_t i = 0; i < count; i++) {
        struct describe_quorum_response_topics_partitions_observers *row = &answer->observers[i];
        const int32_t id = image_broker_at(machine->image, i)->id;
        const struct observer *observer = observers_find(&machine->observers, id);
        const struct heartbeat *heartbeat = heartbeat_table_find(&machine->heartbeats, id);

        describe_quorum_response_topics_partitions_observers_init(row);
        row->replica_id = id;
        if (observer != NULL) {
            row->log_end_offset = observer->end_offset;
            row->last_fetch_timestamp = observer->fetch_ms;
            row->last_caught_up_timestamp = observer->caught_up_ms;
        }
        if (heartbeat != NULL && heartbeat->metadata_offset + 1 > row->log_end_offset) {
            row->log_end_offset = heartbeat->metadata_offset + 1;
            row->last_fetch_timestamp = wall_ms_of(request, heartbeat->contact_ns);
            if (row->log_end_offset == machine->log.end_offset) {
                row->last_caught_up_timestamp = row->last_fetch_timestamp;
            }
        }
    }
}

static void fill_nodes(struct rpc_request *request, struct describe_quorum_response *response)
{
    const struct machine *machine = api_machine(request);
    const struct quorum_members *members = machine_members(machine);

    response->nodes_count = 0;
    response->nodes = arena_need(&request->arena, (size_t)members->count, sizeof(*response->nodes));
    for (int i = 0; i < members->count; i++) {
        const struct quorum_member *member = &members->list[i];
        struct describe_quorum_response_nodes *node = &response->nodes[response->nodes_count];

        if (!member->votes) {
            continue;
        }
        response->nodes_count++;
        describe_quorum_response_nodes_init(node);
        node->node_id = member->id;
        node->listeners_count = 1;
        node->listeners = arena_need(&request->arena, 1, sizeof(*node->listeners));
        describe_quorum_response_nodes_listeners_init(node->listeners);
        node->listeners->name = string_of(machine->options.listener_name);
        node->listeners->host = api_host_of(request, member);
        node->listeners->port = member->port;
    }
}

/* The whole quorum is described once: `described` says whether it was. */
static void fill_partition(struct rpc_request *request, struct string topic, int32_t index, bool *described,
                           struct describe_quorum_response_topics_partitions *answer)
{
    const struct machine *machine = api_machine(request);

    describe_quorum_response_topics_partitions_init(answer);
    answer->partition_index = index;
    answer->current_voters_count = 0;
    answer->observers_count = 0;
    if (!string_is(topic, CLUSTER_METADATA_TOPIC) || index != 0) {
        answer->error_code = ERROR_UNKNOWN_TOPIC_OR_PARTITION;
        return;
    }
    if (*described) {
        answer->error_code = ERROR_INVALID_REQUEST;
        return;
    }
    *described = true;
    answer->leader_id = machine->leader_id;
    answer->leader_epoch = (int32_t)machine->term;
    answer->high_watermark = machine->log.end_offset;
    fill_voters(request, answer);
    fill_observers(request, answer);
    add_observing_controllers(request, answer);
}

static void complete_description(struct rpc_request *request)
{
    const struct machine *machine = api_machine(request);
    const struct describe_quorum_request *body = request->body;
    struct describe_quorum_response *response = request->response;
    bool described = false;

    if (!machine_is_active(machine)) {
        api_fail(request, ERROR_NOT_CONTROLLER);
        return;
    }
    response->topics_count = body->topics_count;
    response->topics = arena_need(&request->arena, (size_t)body->topics_count, sizeof(*response->topics));
    for (int32_t i = 0; i < body->topics_count; i++) {
        const struct describe_quorum_request_topics *wanted = &body->topics[i];
        struct describe_quorum_response_topics *topic = &response->topics[i];

        describe_quorum_response_topics_init(topic);
        topic->topic_name = wanted->topic_name;
        topic->partitions_count = wanted->partitions_count;
        topic->partitions = arena_need(&request->arena, (size_t)wanted->partitions_count, sizeof(*topic->partitions));
        for (int32_t k = 0; k < wanted->partitions_count; k++) {
            fill_partition(request, topic->topic_name, wanted->partitions[k].partition_index, &described,
                           &topic->partitions[k]);
        }
    }
    fill_nodes(request, response);
    if (machine->balancer != NULL && body->include_balancer >= BALANCER_VIEW_SUMMARY &&
        body->include_balancer <= BALANCER_VIEW_PREVIEW) {
        balancer_describe(machine->balancer, (enum balancer_view)body->include_balancer, &request->arena, response);
    }
    api_confirm(request);
}

void api_describe_quorum(struct rpc_request *request)
{
    const struct machine *machine = api_machine(request);
    const struct describe_quorum_request *body = request->body;

    if (request->named > NAMED_MAX) {
        /* There is one partition to ask for. */
        api_fail(request, ERROR_INVALID_REQUEST);
    } else if (!machine->active) {
        api_pass_on(request);
    } else if (body->include_problems && machine_is_active(machine)) {
        voter_problems_collect(request, complete_description);
    } else {
        complete_description(request);
    }
}

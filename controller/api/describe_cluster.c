/* DescribeCluster (KIP-700, KIP-919): the controllers and which of them is active, or the storage nodes. Kafka's
 * controllers refuse the second question; ours answer it, because the command line talks to controllers. */
#include "controller/api/api.h"

#include "common/config/monitoring_config.h"
#include "common/mirror/mirror.h"
#include "common/rpc/server/apis/event_report.h"
#include "common/rpc/server/apis/self_report.h"
#include "common/rpc/server/apis/store_check.h"
#include "common/rpc/server/audit/audit.h"
#include "common/rpc/server/auth/authorizer.h"
#include "common/tier/tier.h"
#include "common/wire/error.h"
#include "controller/store/keeper.h"
#include "wire/describe_cluster.h"

#define ENDPOINT_TYPE_NODES 1
#define ENDPOINT_TYPE_CONTROLLERS 2

static void list_controllers(struct rpc_request *request, struct describe_cluster_response *response)
{
    const struct machine *machine = api_machine(request);
    const struct quorum_members *members = machine_members(machine);

    response->controller_id = machine->leader_id;
    response->members_changed = members->lineage != 0;
    response->brokers = arena_need(&request->arena, (size_t)members->count, sizeof(*response->brokers));
    for (int i = 0; i < members->count; i++) {
        const struct quorum_member *member = &members->list[i];
        struct describe_cluster_response_brokers *row = &response->brokers[response->brokers_count];

        if (member->votes) {
            describe_cluster_response_brokers_init(row);
            row->broker_id = member->id;
            row->host = api_host_of(request, member);
            row->port = member->port;
            response->brokers_count++;
        }
    }
}

static void list_nodes(struct rpc_request *request, struct describe_cluster_response *response)
{
    const struct machine *machine = api_machine(request);
    const struct describe_cluster_request *body = request->body;
    const size_t count = image_broker_count(machine->image);
    int32_t at = 0;

    response->brokers = arena_need(&request->arena, count, sizeof(*response->brokers));
    for (size_t i = 0; i < count; i++) {
        const struct broker_image *broker = image_broker_at(machine->image, i);

        if ((broker->fenced && !body->include_fenced_brokers) || broker->endpoint_count == 0) {
            continue;
        }
        describe_cluster_response_brokers_init(&response->brokers[at]);
        response->brokers[at].broker_id = broker->id;
        response->brokers[at].host = broker->endpoints[0].host;
        response->brokers[at].port = broker->endpoints[0].port;
        response->brokers[at].rack = broker->rack;
        response->brokers[at].is_fenced = broker->fenced;
        at++;
    }
    response->brokers_count = at;
}

static void report_self(struct rpc_request *request, const struct machine *machine)
{
    const struct store_keeper_status store = store_keeper_status(machine->keeper);
    struct string *directory = arena_need(&request->arena, 1, sizeof(*directory));

    *directory = string_of(machine->options.quorum.directory);
    const struct self_facts facts = {.config = machine->options.config,
                                     .image = machine->image,
                                     .env = request->env,
                                     .tls = machine->options.quorum.self.tls,
                                     .http_port = machine->http_port,
                                     .scraped_ms = machine->scraped_ms,
                                     .keystore = machine->options.keystore,
                                     .active = machine->active,
                                     .unjournaled_dirs = directory,
                                     .unjournaled_dirs_count = machine->lacks_journal ? 1 : 0,
                                     .state_backup = {.stored = store.backed_up, .age_ms = store.backup_age_ms}};

    rpc_report_self(request, &facts);
}

static void try_store(struct rpc_request *request, const struct machine *machine)
{
    struct describe_cluster_response *response = request->response;
    struct uuid cluster_id = UUID_ZERO;

    response->tier_report = arena_need(&request->arena, 1, sizeof(*response->tier_report));
    response->tier_report_count = 1;
    tier_report_init(response->tier_report);
    (void)!uuid_parse(string_of(machine->options.cluster_id), &cluster_id);
    rpc_check_store(request, store_keeper_status(machine->keeper).store, machine->image, cluster_id, false);
}

void api_describe_cluster(struct rpc_request *request)
{
    const struct machine *machine = api_machine(request);
    const struct describe_cluster_request *body = request->body;
    struct describe_cluster_response *response = request->response;

    api_hold_image(request, machine->image);
    response->cluster_id = string_of(machine->options.cluster_id);
    response->cluster_name = monitoring_config_cluster_name(machine->options.config);
    response->endpoint_type = body->endpoint_type;
    response->brokers_count = 0;
    if (body->include_cluster_authorized_operations) {
        response->cluster_authorized_operations = rpc_authorized_operations(request, ACL_CLUSTER, ACL_CLUSTER_NAME);
    }
    if (body->endpoint_type == ENDPOINT_TYPE_CONTROLLERS) {
        list_controllers(request, response);
    } else if (body->endpoint_type == ENDPOINT_TYPE_NODES) {
        list_nodes(request, response);
    } else {
        response->endpoint_type = ENDPOINT_TYPE_CONTROLLERS;
        response->error_code = ERROR_UNSUPPORTED_ENDPOINT_TYPE;
        response->error_message = STRING("The endpoint type must be 1 (storage nodes) or 2 (controllers).");
    }
    if (body->include_problems) {
        struct problems problems = {.arena = &request->arena, .response = response};
        const char *machine_name = config_string(machine->options.config, MACHINE_NAME_KEY);

        response->machine_name = string_of(machine_name != NULL ? machine_name : "");
        api_find_problems(machine, &problems);
        rpc_audit_find_problems(request, &problems);
    }
    rpc_report_events(request, machine->image);
    if (body->include_deleted_topics) {
        response->deleted_topics_count =
            tier_tombstones_list(machine->image, rpc_acl_view(request), &request->arena, &response->deleted_topics);
    }
    if (body->mirror_query_count > 0) {
        response->mirror_report_count = 1;
        response->mirror_report = arena_need(&request->arena, 1, sizeof(*response->mirror_report));
        mirror_report_stored(machine->image, body->mirror_query, rpc_acl_view(request), &request->arena,
                             response->mirror_report);
    }
    report_self(request, machine);
    if (body->tier_query_count > 0 && body->tier_query->probe) {
        try_store(request, machine);
    } else {
        rpc_request_complete(request);
    }
}

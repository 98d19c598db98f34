/* Nodes, disks, connections, transactions, reassignments and the quorum. */
#include "common/rpc/directory_problems.h"
#include "common/wire/error.h"
#include "controller/console/api/handlers.h"
#include "controller/console/sample/event_rows.h"
#include "wire/alter_partition_reassignments.h"

#include <inttypes.h>

static struct string address_of(struct arena *arena, struct string host, unsigned port)
{
    const bool six = host.size > 0 && memchr(host.data, ':', host.size) != NULL;

    return arena_format(arena, six ? "[%.*s]:%u" : "%.*s:%u", STRING_ARGS(host), port);
}

static const char *state_of(const struct broker_image *node, const struct node_pulse *pulse)
{
    if (node->fenced) {
        return "down";
    }
    if (pulse_is_unreachable(pulse)) {
        return "unreachable";
    }
    return node->in_controlled_shutdown ? "stopping" : "online";
}

/* Of one log directory or, if `path` is null, the worst of the node's. */
static struct string disk_state_of(struct request *request, int32_t node, struct string path)
{
    const struct problem_list *lists[] = {&request_pulse(request)->problems,
                                          &request_catalog(request)->survey->disk_problems};
    enum directory_state worst = DIRECTORY_HEALTHY;

    for (size_t i = 0; i < ARRAY_COUNT(lists); i++) {
        const enum directory_state state = problem_list_directory_state(lists[i], node, path);

        worst = state > worst ? state : worst;
        for (const struct listed_problem *problem = lists[i]->first; problem != NULL; problem = problem->next) {
            if (listed_problem_is(problem, PROBLEM_LOG_DIRECTORY_OFFLINE) && problem->subject.server_id == node &&
                (path.data == NULL || string_equal(problem->subject.path, path))) {
                return STRING("offline");
            }
        }
    }
    return string_of(worst != DIRECTORY_HEALTHY ? directory_state_name(worst) : "online");
}

static struct node_row describe_node(struct request *request, const struct catalog *catalog, size_t index)
{
    const struct image *image = catalog->dataset.image;
    const struct broker_image *node = image_broker_at(image, index);
    const struct node_pulse *pulse = pulse_node(request_pulse(request), node->id);
    struct node_row row = {
        .id = node->id,
        .state = string_of(state_of(node, pulse)),
        .address = node->endpoint_count > 0 ? address_of(request->arena, node->endpoints->host, node->endpoints->port)
                                            : STRING(""),
        .rack = node->rack,
        .down_since = UNKNOWN,
        .drained = image_broker_is_cordoned(image, node->id),
        .replicas = image_holdings(image, node->id)->replicas,
        .leaders = image_holdings(image, node->id)->leading,
        .size = UNKNOWN,
        .disk_percent = UNKNOWN,
        .disk_state = disk_state_of(request, node->id, STRING_NULL),
        .bytes_in_per_second = pulse != NULL ? pulse->measures[MEASURE_BYTES_IN] : UNKNOWN,
        .bytes_out_per_second = pulse != NULL ? pulse->measures[MEASURE_BYTES_OUT] : UNKNOWN,
        .produce_p99_ms = pulse != NULL ? pulse->measures[MEASURE_PRODUCE_P99] : UNKNOWN,
        .connections = pulse != NULL ? pulse->connections : UNKNOWN,
        .damaged_replicas = pulse != NULL ? pulse->damaged_replicas : UNKNOWN,
        .repairs = pulse != NULL ? pulse->repairs : UNKNOWN,
        .scrub_age_ms = pulse != NULL ? pulse->scrub_age_ms : UNKNOWN,
        /* Without an active controller no leader is replaced, so the count would promise too much. */
        .restart_blockers = request->loop.active >= 0 ? catalog->restart_blockers[index] : UNKNOWN};

    /* The silence of a node does not show that its disks work. */
    if ((node->fenced || pulse_is_unreachable(pulse)) && string_is(row.disk_state, "online")) {
        row.disk_state = STRING_NULL;
    }
    if (node->fenced) {
        row.down_since = event_rows_down_since(request->loop.image, node->id);
    }
    for (size_t i = 0; i < catalog->survey->disks->count; i++) {
        const struct disk_row *disk = table_row(catalog->survey->disks, i);

        if (disk->node == node->id) {
            row.size = (row.size > 0 ? row.size : 0) + disk->size;
            row.disk_percent = disk->used_percent > row.disk_percent ? disk->used_percent : row.disk_percent;
        }
    }
    return row;
}

void list_nodes(struct request *request)
{
    const struct catalog *catalog = request_catalog(request);
    struct table *table = table_create(request->scratch, &node_rows);

    for (size_t i = 0; i < image_broker_count(catalog->dataset.image); i++) {
        const struct node_row row = describe_node(request, catalog, i);

        table_add(table, &row);
    }
    respond_list(request, table, STRING_NULL);
}

struct table *disks_of(struct request *request)
{
    const struct table *surveyed = request_catalog(request)->survey->disks;
    const struct table *silent = request_catalog(request)->survey->silent_disks;
    struct table *disks = table_create(request->scratch, &disk_rows);

    disks->incomplete = surveyed->incomplete;
    for (size_t i = 0; i < surveyed->count; i++) {
        struct disk_row disk = *(const struct disk_row *)table_row(surveyed, i);

        disk.state = disk.online ? disk_state_of(request, (int32_t)disk.node, disk.path) : STRING("offline");
        table_add(disks, &disk);
    }
    for (size_t i = 0; i < silent->count; i++) {
        table_add(disks, table_row(silent, i));
    }
    return disks;
}

void list_disks(struct request *request)
{
    const int64_t node = query_integer(request, "node", (struct bounds){0, INT32_MAX, UNKNOWN});

    respond_list(request, disks_of(request),
                 node != UNKNOWN ? arena_format(request->arena, "%" PRId64, node) : STRING_NULL);
}

static struct string client_filter(struct request *request)
{
    static const char *const truths[] = {"true", "false", NULL};

    return query_word(request, "internal", truths) == 0 ? STRING_NULL : STRING("external");
}

void list_clients(struct request *request)
{
    respond_list(request, request_catalog(request)->survey->clients, client_filter(request));
}

void list_client_totals(struct request *request)
{
    respond_list(request, request_catalog(request)->survey->client_totals, client_filter(request));
}

void list_transactions(struct request *request)
{
    respond_list(request, request_catalog(request)->survey->transactions, STRING_NULL);
}

void list_reassignments(struct request *request)
{
    respond_list(request, request_catalog(request)->reassignments, STRING_NULL);
}

static struct outcome reassignment_outcome(const void *response)
{
    const struct alter_partition_reassignments_response *body = response;

    if (body->error_code != ERROR_NONE || body->responses_count < 1 || body->responses->partitions_count < 1) {
        return (struct outcome){body->error_code, body->error_message};
    }
    return (struct outcome){body->responses->partitions->error_code, body->responses->partitions->error_message};
}

void reassign_partition(struct request *request)
{
    const struct bounds id = {0, INT32_MAX, 0};
    const struct json_value *list = json_find(request->body, "replicas");
    int32_t replicas[METADATA_REPLICAS_MAX];
    struct alter_partition_reassignments_request_topics_partitions partition = {
        .partition_index = (int32_t)body_integer(request, "partition", id, REQUIRED),
        .replicas = replicas,
        .replicas_count = -1};
    struct alter_partition_reassignments_request_topics topic = {
        .name = body_text(request, "topic", TOPIC_NAME_LENGTH_MAX, REQUIRED),
        .partitions = &partition,
        .partitions_count = 1};
    const struct alter_partition_reassignments_request body = {.timeout_ms = CHANGE_TIMEOUT_MS,
                                                               .allow_replication_factor_change = true,
                                                               .topics = &topic,
                                                               .topics_count = 1,
                                                               .skip_space_check = body_flag(request, "force")};

    if (list == NULL) {
        (void)request_invalid(request, "replicas is required; null cancels a reassignment.");
    } else if (list->kind != JSON_NULL) {
        const struct json_value *item = list->first;

        partition.replicas_count = (int32_t)value_count(request, list, "replicas", JSON_ARRAY, METADATA_REPLICAS_MAX);
        for (int32_t i = 0; i < partition.replicas_count; i++, item = item->next) {
            replicas[i] = (int32_t)value_integer(request, item, "A replica", id, REQUIRED);
        }
    }
    const void *response = request_change(
        request, &(struct api_call){API_ALTER_PARTITION_REASSIGNMENTS, 0, true, &body, reassignment_outcome}, false);

    respond_warned(request, response != NULL ? reassignment_outcome(response).message : STRING_NULL);
}

/* Without the active controller's report only the voters are known, and whether they respond to this controller. */
struct table *quorum_members_of(struct request *request)
{
    const struct quorum_members known = link_members(request->link);
    const struct pulse *pulse = request_pulse(request);
    struct table *members = table_create(request->scratch, &voter_rows);

    for (size_t i = 0; i < pulse->members->count && request->loop.active >= 0; i++) {
        table_add(members, table_row(pulse->members, i));
    }
    const bool unreported = members->count == 0;

    for (int v = 0; v < known.count; v++) {
        const struct quorum_member *voter = &known.list[v];
        const struct controller_pulse *asked = pulse_controller(pulse, voter->id);

        if (unreported && voter->votes) {
            members->incomplete = members->incomplete || asked == NULL;
            table_add(members,
                      &(struct voter_row){.id = voter->id,
                                          .role = string_of(voter->id == request->loop.active ? "leader" : "follower"),
                                          .online = asked != NULL && asked->responds,
                                          .end_offset = UNKNOWN,
                                          .lag = UNKNOWN,
                                          .lag_ms = UNKNOWN,
                                          .last_contact = UNKNOWN});
        }
        for (size_t i = 0; i < members->count; i++) {
            struct voter_row *row = table_row(members, i);

            if (row->id == voter->id && voter->votes && !string_is(row->role, "observer")) {
                row->address = address_of(request->arena, string_of(voter->host), voter->port);
                row->console = asked != NULL ? asked->console : STRING_NULL;
            }
        }
    }
    return members;
}

void get_quorum(struct request *request)
{
    struct table *members = quorum_members_of(request);
    struct viewer viewer = request->viewer;

    if (members->incomplete && viewer.sight == SIGHT_CLUSTER) {
        viewer.sight = SIGHT_USER; /* shows `online` as null */
    }
    json_begin_object(request->json);
    json_member_known(request->json, "leader", request->loop.active);
    json_member_known(request->json, "epoch", request->loop.epoch);
    json_member_known(request->json, "high_watermark",
                      viewer.sight == SIGHT_CLUSTER && request->loop.active >= 0
                          ? request_pulse(request)->high_watermark
                          : UNKNOWN);
    json_name(request->json, "members");
    (void)table_write(members, &viewer, &(struct page){.limit = SIZE_MAX}, request->json);
    json_end_object(request->json);
}

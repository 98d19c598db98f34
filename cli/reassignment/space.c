/* See space.h. */
#include "cli/reassignment/space.h"

#include "cli/client/cluster.h"
#include "cli/reassignment/apply.h"
#include "common/balance/view.h"
#include "common/base/ids.h"
#include "common/wire/error.h"
#include "wire/describe_log_dirs.h"

/* A node that accepts no connection within this time has unknown disks. */
#define CONNECT_MS 5000

/* A node's replica of a partition, or the future one that a move between its directories is writing. */
struct known_replica {
    struct known_replica *next;
    int32_t node;
    struct capacity_directory *directory; /* NULL: the node has not reported it */
    int64_t size;
    bool future;
};

struct known_partition {
    struct string topic;
    int32_t index;
    int64_t size; /* of its largest replica; -1: no node has reported one */
    struct known_replica *replicas;
};

static bool is_partition(const void *value, const void *key)
{
    const struct known_partition *a = value;
    const struct known_partition *b = key;

    return a->index == b->index && string_equal(a->topic, b->topic);
}

static uint64_t partition_hash(struct string topic, int32_t index)
{
    return hash_u64(hash_bytes(topic.data, topic.size) + (uint32_t)index);
}

static struct known_partition *find_partition(const struct cluster_space *space, struct string topic, int32_t index)
{
    const struct known_partition key = {.topic = topic, .index = index};

    return map_find(&space->partitions, partition_hash(topic, index), is_partition, &key);
}

/* `partition` may be NULL. */
static struct known_replica *find_replica(const struct known_partition *partition, int32_t node, bool future)
{
    struct known_replica *replica = partition != NULL ? partition->replicas : NULL;

    while (replica != NULL && (replica->node != node || replica->future != future)) {
        replica = replica->next;
    }
    return replica;
}

/* Does nothing if the partition has that replica already. */
static void add_replica(struct cluster_space *space, struct string topic, int32_t index, struct known_replica replica)
{
    struct known_partition *partition = find_partition(space, topic, index);

    if (partition == NULL) {
        partition = arena_need(&space->arena, 1, sizeof(*partition));
        *partition = (struct known_partition){arena_copy_string(&space->arena, topic), index, -1, NULL};
        map_insert(&space->partitions, partition_hash(topic, index), partition);
    }
    if (find_replica(partition, replica.node, replica.future) != NULL) {
        return;
    }
    replica.next = partition->replicas;
    partition->replicas = arena_need(&space->arena, 1, sizeof(replica));
    *partition->replicas = replica;
    if (replica.directory != NULL && replica.size > partition->size) {
        partition->size = replica.size;
    }
}

/* --- asking --- */

/* A server that does not name its file systems is taken to share one between directories with equal figures. */
static uint64_t volume_of(const struct describe_log_dirs_response_results *result, int32_t node)
{
    const int64_t figures[] = {node, result->total_bytes, result->usable_bytes};

    return result->volume != 0 ? (uint64_t)result->volume : hash_bytes(figures, sizeof(figures));
}

static void add_directory_replicas(struct cluster_space *space, int32_t node, struct capacity_directory *directory,
                                   const struct describe_log_dirs_response_results *result)
{
    for (int32_t i = 0; i < result->topics_count; i++) {
        for (int32_t j = 0; j < result->topics[i].partitions_count; j++) {
            const struct describe_log_dirs_response_results_topics_partitions *row = &result->topics[i].partitions[j];
            const int64_t most = CAPACITY_REPLICA_MAX;
            const int64_t size = row->partition_size < most ? row->partition_size : most;

            directory->replicas++;
            add_replica(space, result->topics[i].name, row->partition_index,
                        (struct known_replica){NULL, node, directory, size > 0 ? size : 0, row->is_future_key});
        }
    }
}

static void add_node(struct cluster_space *space, int32_t id, const struct describe_log_dirs_response *body)
{
    const struct describe_log_dirs_response_results *online[CAPACITY_DIRECTORIES_MAX];
    struct capacity_report reports[CAPACITY_DIRECTORIES_MAX] = {{.total = 0}};
    int32_t count = 0;

    for (int32_t i = 0; i < body->results_count && count < CAPACITY_DIRECTORIES_MAX; i++) {
        const struct describe_log_dirs_response_results *result = &body->results[i];
        const bool measured = result->total_bytes > 0 && result->usable_bytes >= 0;

        if (result->error_code == ERROR_NONE) {
            online[count] = result;
            reports[count++] =
                (struct capacity_report){.id = result->directory_id,
                                         .path = arena_copy_string(&space->arena, result->log_dir),
                                         .volume = volume_of(result, id),
                                         .total = measured ? result->total_bytes : 0,
                                         .used = measured ? result->total_bytes - result->usable_bytes : 0};
        }
    }
    const struct capacity_node *node = capacity_add_node(space->capacity, id, reports, count);

    for (int32_t i = 0; i < count; i++) {
        add_directory_replicas(space, id, &node->directories[i], online[i]);
    }
}

/* Returns a node that has responded, or NULL. */
static struct server *ask_nodes(struct cluster_space *space, struct session *session,
                                const struct describe_cluster_response *cluster)
{
    const uint32_t connect_ms = session->cli->timeout_ms < CONNECT_MS ? session->cli->timeout_ms : CONNECT_MS;
    const uint64_t deadline_ns = env_now_ns(session->env) + connect_ms * NS_PER_MS;
    struct server **servers = arena_need(&space->arena, (size_t)cluster->brokers_count + 1, sizeof(struct server *));
    struct describe_log_dirs_request request;
    struct server *responded = NULL;

    describe_log_dirs_request_init(&request);
    request.topics_count = -1;
    request.include_ids = true;
    for (int32_t i = 0; i < cluster->brokers_count; i++) {
        const struct describe_cluster_response_brokers *node = &cluster->brokers[i];

        servers[i] = node->is_fenced ? NULL : server_at_host(session, node->host, node->port);
    }
    for (int32_t i = 0; i < cluster->brokers_count; i++) {
        const uint64_t now_ns = env_now_ns(session->env);
        const uint32_t left_ms = now_ns < deadline_ns ? (uint32_t)((deadline_ns - now_ns) / NS_PER_MS) + 1 : 1;
        struct reply reply = {.done = false};
        const struct describe_log_dirs_response *body =
            servers[i] != NULL && server_wait(servers[i], left_ms)
                ? server_query(servers[i], API_DESCRIBE_LOG_DIRS, &request, &reply)
                : NULL;

        if (body != NULL && body->error_code == ERROR_NONE) {
            add_node(space, cluster->brokers[i].broker_id, body);
            responded = servers[i];
        }
        reply_deinit(&reply);
    }
    return responded;
}

static int32_t ask_limit(struct server *server)
{
    struct describe_quorum_request request = cluster_quorum_request;
    struct reply reply;

    request.include_balancer = BALANCER_VIEW_SUMMARY;
    const struct describe_quorum_response *body = server_query(server, API_DESCRIBE_QUORUM, &request, &reply);
    const int32_t percent = body != NULL && body->balancer_count > 0 ? body->balancer->disk_max_percent : -1;

    reply_deinit(&reply);
    return percent > 0 ? percent : CAPACITY_PERCENT_DEFAULT;
}

/* A replica on a node that is down is not a new one, although no node has reported it. */
static void add_assigned_replicas(struct cluster_space *space, struct server *node)
{
    struct reply reply = {.done = false};
    const struct metadata_response *body = cluster_topics(node, NULL, 0, &reply);

    for (int32_t i = 0; body != NULL && i < body->topics_count; i++) {
        for (int32_t j = 0; j < body->topics[i].partitions_count; j++) {
            const struct metadata_response_topics_partitions *row = &body->topics[i].partitions[j];

            for (int32_t k = 0; k < row->replica_nodes_count; k++) {
                add_replica(space, body->topics[i].name, row->partition_index,
                            (struct known_replica){.node = row->replica_nodes[k]});
            }
        }
    }
    reply_deinit(&reply);
}

/* Counts what is still to be copied to a node's replica, which the node may not have created yet. */
static void add_incoming(const struct cluster_space *space, const struct known_partition *partition, int32_t node,
                         bool future)
{
    const struct known_replica *replica = find_replica(partition, node, future);

    if (partition == NULL || partition->size <= 0 || (future && replica == NULL)) {
        return;
    }
    const bool created = replica != NULL && replica->directory != NULL;
    const struct capacity_directory *directory =
        created ? replica->directory : capacity_choose(capacity_node(space->capacity, node), partition->size);

    if (directory != NULL) {
        directory->volume->incoming += partition->size - (created ? replica->size : 0);
    }
}

static void add_moves_in_progress(struct cluster_space *space, const struct list_partition_reassignments_response *body)
{
    size_t at = 0;

    for (int32_t i = 0; i < body->topics_count; i++) {
        for (int32_t j = 0; j < body->topics[i].partitions_count; j++) {
            const struct list_partition_reassignments_response_topics_partitions *row = &body->topics[i].partitions[j];

            for (int32_t k = 0; k < row->adding_replicas_count; k++) {
                add_replica(space, body->topics[i].name, row->partition_index,
                            (struct known_replica){.node = row->adding_replicas[k]});
                add_incoming(space, find_partition(space, body->topics[i].name, row->partition_index),
                             row->adding_replicas[k], false);
            }
        }
    }
    for (const struct known_partition *partition; (partition = map_next(&space->partitions, &at)) != NULL;) {
        for (const struct known_replica *replica = partition->replicas; replica != NULL; replica = replica->next) {
            if (replica->future) {
                add_incoming(space, partition, replica->node, true);
            }
        }
    }
}

/* The reassignments are listed before the directories are measured, so a copy that ends in between is not missed. */
void cluster_space_init(struct cluster_space *space, struct server *server)
{
    const struct list_partition_reassignments_request request = reassignments_list_request(server->session->cli);
    struct reply cluster_reply = {.done = false};
    struct reply moves_reply;
    const struct list_partition_reassignments_response *moves =
        server_query(server, API_LIST_PARTITION_REASSIGNMENTS, &request, &moves_reply);
    const struct describe_cluster_response *cluster = moves != NULL && moves->error_code == ERROR_NONE
                                                          ? cluster_describe(server, CLUSTER_NODES, &cluster_reply)
                                                          : NULL;

    *space = (struct cluster_space){.capacity = NULL};
    arena_init(&space->arena, SIZE_MAX / 2);
    map_init(&space->partitions);
    if (cluster != NULL && cluster->error_code == ERROR_NONE) {
        space->capacity = capacity_create(&space->arena, ask_limit(server), CAPACITY_MANUAL);
        struct server *node = ask_nodes(space, server->session, cluster);

        if (node != NULL) {
            add_assigned_replicas(space, node);
        }
        add_moves_in_progress(space, moves);
    }
    reply_deinit(&cluster_reply);
    reply_deinit(&moves_reply);
}

void cluster_space_deinit(struct cluster_space *space)
{
    map_deinit(&space->partitions);
    arena_deinit(&space->arena);
}

void cluster_space_attach(const struct cluster_space *space, struct reassignment_plan *plan)
{
    for (size_t i = 0; i < plan->node_count; i++) {
        plan->nodes[i].disks = capacity_node(space->capacity, plan->nodes[i].id);
    }
    for (size_t i = 0; i < plan->row_count; i++) {
        struct reassignment_row *row = &plan->rows[i];
        const struct known_partition *partition = find_partition(space, row->topic, row->partition);

        row->unsized = partition == NULL || partition->size < 0;
        row->size = row->unsized ? 0 : partition->size;
    }
}

/* --- checking --- */

/* A directory that the plan adds bytes to. */
struct target {
    int32_t node;
    const struct capacity_directory *directory;
    const struct known_partition *partition;
};

struct check {
    struct cluster_space *space;
    struct buffer targets;    /* of struct target */
    struct buffer unmeasured; /* of int32_t: the nodes that get replicas and whose free space is unknown */
    size_t unsized;           /* new replicas whose size is unknown */
    const struct known_partition *unsized_example;
};

static struct capacity_directory *stored_directory(const struct cluster_space *space,
                                                   const struct reassignment_row *row, int32_t at)
{
    const struct capacity_node *disks = capacity_node(space->capacity, row->replicas[at]);
    const struct reassignment_storage storage = row->storage[at];

    return disks != NULL && storage.added && storage.directory > 0 ? &disks->directories[storage.directory - 1] : NULL;
}

struct uuid cluster_space_directory(const struct cluster_space *space, const struct reassignment_row *row, int32_t at)
{
    const struct capacity_directory *directory = stored_directory(space, row, at);

    return directory != NULL ? directory->id : UUID_ZERO;
}

/* `directory` is NULL if the node's disks are unknown. */
static void reserve(struct check *check, const struct known_partition *partition, int32_t node,
                    struct capacity_directory *directory)
{
    const struct target target = {node, directory, partition};
    const int32_t *unmeasured = (const void *)check->unmeasured.data;

    if (partition->size < 0) {
        check->unsized++;
        check->unsized_example = partition;
    }
    if ((directory == NULL || directory->volume->total == 0) &&
        !ids_have(unmeasured, (int32_t)(check->unmeasured.size / sizeof(node)), node)) {
        buffer_append(&check->unmeasured, &node, sizeof(node));
    }
    if (directory != NULL) {
        capacity_reserve(directory, partition->size > 0 ? partition->size : 0);
    }
    if (directory != NULL && partition->size > 0) {
        buffer_append(&check->targets, &target, sizeof(target));
    }
}

static struct capacity_directory *named_directory(const struct capacity_node *disks, struct string path)
{
    for (int32_t i = 0; disks != NULL && i < disks->count; i++) {
        if (string_equal(disks->directories[i].path, path)) {
            return &disks->directories[i];
        }
    }
    return NULL;
}

/* `named` is the directory that the plan names for the replica, or NULL. */
static void check_replica(struct check *check, struct reassignment_row *row, int32_t at,
                          struct capacity_directory *named)
{
    const int32_t node = row->replicas[at];
    const struct capacity_node *disks = capacity_node(check->space->capacity, node);
    const struct known_partition *partition = find_partition(check->space, row->topic, row->partition);
    const struct known_replica *present = find_replica(partition, node, false);
    const struct known_replica *future = find_replica(partition, node, true);
    struct capacity_directory *directory = stored_directory(check->space, row, at);

    if (directory != NULL) {
        capacity_release(directory, row->size); /* the planner's reservation */
    }
    row->storage[at] = (struct reassignment_storage){0, false};
    if (partition == NULL) {
        check->space->checked = false; /* the controller says whether it exists */
    } else if (present == NULL) {
        directory = named != NULL ? named : directory;
        directory = directory != NULL ? directory : capacity_choose(disks, partition->size > 0 ? partition->size : 0);
        row->storage[at] = reassignment_storage_in(disks, directory, true);
        reserve(check, partition, node, directory);
    } else if (named != NULL && named != present->directory && (future == NULL || named != future->directory)) {
        reserve(check, partition, node, named);
    }
}

/* Warns of what is unknown. True: nothing is. */
static bool report_unknown(const struct check *check)
{
    const int32_t *unmeasured = (const void *)check->unmeasured.data;

    for (size_t i = 0; i < check->unmeasured.size / sizeof(*unmeasured); i++) {
        cli_note("warning: node %d has not reported its free space, so its new replicas may not fit", unmeasured[i]);
    }
    if (check->unsized > 0) {
        cli_note("warning: no node has reported the size of %zu new replica%s, such as that of %.*s-%d, so the plan "
                 "may not fit", check->unsized, check->unsized == 1 ? "" : "s",
                 STRING_ARGS(check->unsized_example->topic), check->unsized_example->index);
    }
    return check->unmeasured.size == 0 && check->unsized == 0;
}

/* Names the volume of targets[first] with its largest new replica, and clears all targets on that volume. */
static void report_exceeded(const struct check *check, struct target *targets, size_t first, size_t count, bool refuses)
{
    const struct capacity_volume *volume = targets[first].directory->volume;
    struct target largest = targets[first];
    size_t others = 0;

    for (size_t i = first + 1; i < count; i++) {
        if (targets[i].directory != NULL && targets[i].directory->volume == volume) {
            largest = targets[i].partition->size > largest.partition->size ? targets[i] : largest;
            targets[i].directory = NULL;
            others++;
        }
    }
    struct arena *arena = &check->space->arena;
    const struct string more =
        others > 0 ? arena_format(arena, " and %zu other replica%s", others, others == 1 ? "" : "s") : STRING("");
    const struct string text =
        arena_format(arena, "no room for %.*s-%d%.*s%s: %.*s", STRING_ARGS(largest.partition->topic),
                     largest.partition->index, STRING_ARGS(more), others > 0 ? " together" : "",
                     STRING_ARGS(capacity_explain(check->space->capacity, largest.node, largest.directory)));

    if (refuses) {
        cli_error("%.*s", STRING_ARGS(text));
    } else {
        cli_note("warning: %.*s", STRING_ARGS(text));
    }
}

bool cluster_space_check(struct cluster_space *space, struct reassignment_row *rows, size_t row_count,
                         const struct log_dir_move *moves, size_t move_count, bool refuses)
{
    struct check check = {.space = space};
    size_t next = 0;
    bool fits = true;

    space->checked = space->capacity != NULL;
    for (size_t i = 0; space->capacity != NULL && i < row_count; i++) {
        struct reassignment_row *row = &rows[i];

        for (int32_t at = 0; row->changed && at < row->count; at++) {
            const bool named = next < move_count && moves[next].node == row->replicas[at] &&
                               moves[next].partition == row->partition && string_equal(moves[next].topic, row->topic);
            const struct capacity_node *disks = capacity_node(space->capacity, row->replicas[at]);

            check_replica(&check, row, at, named ? named_directory(disks, moves[next++].path) : NULL);
        }
    }
    struct target *targets = (void *)check.targets.data;
    const size_t count = check.targets.size / sizeof(*targets);

    space->checked = report_unknown(&check) && space->checked;
    for (size_t i = 0; i < count; i++) {
        if (targets[i].directory != NULL && capacity_exceeded(targets[i].directory->volume)) {
            report_exceeded(&check, targets, i, count, refuses);
            fits = false;
        }
    }
    if (!fits && refuses) {
        cli_hint("nothing was moved; add a node or a disk, reduce retention, raise the setting, or use --force");
    }
    buffer_deinit(&check.targets);
    buffer_deinit(&check.unmeasured);
    return fits;
}

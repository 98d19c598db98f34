/* See topic_usage.h. */
#include "cli/topic/topic_usage.h"

#include "cli/client/cluster.h"
#include "cli/client/group_topics.h"
#include "cli/text/text.h"
#include "common/acl/acl.h"
#include "common/base/integers.h"
#include "common/wire/error.h"
#include "wire/describe_log_dirs.h"
#include "wire/list_groups.h"

#include <stdlib.h>

/* A topic is often described because a node is in trouble, which must not hold up the rest of the description. */
#define NODE_WAIT_MS 2000
#define GROUPS_SHOWN 10

struct used_topic {
    struct string name; /* first, for compare_names */
    const struct metadata_response_topics *metadata;
    int32_t leaders;       /* partitions whose leader has told its size */
    int64_t leader_bytes;  /* of those */
    int32_t replicas;      /* that have told their size */
    int64_t replica_bytes; /* of those */
    struct buffer groups;  /* of struct string, sorted in the end */
};

/* The groups of one kind that the nodes have listed. */
struct listed_groups {
    struct buffer names;  /* of struct string */
    struct buffer active; /* of bool: whether to ask for the topics of the group's members */
};

static int compare_names(const void *left, const void *right)
{
    return string_compare(*(const struct string *)left, *(const struct string *)right);
}

static size_t topic_count(const struct topic_usage *usage)
{
    return usage->topics.size / sizeof(struct used_topic);
}

static struct used_topic *topic_at(const struct topic_usage *usage, size_t index)
{
    return (struct used_topic *)(void *)usage->topics.data + index;
}

static struct used_topic *topic_named(const struct topic_usage *usage, struct string name)
{
    return topic_count(usage) > 0
               ? bsearch(&name, usage->topics.data, topic_count(usage), sizeof(struct used_topic), compare_names)
               : NULL;
}

/* Sends `call` to every node that is not fenced. The result has an element for each node, in their order. */
static struct reply *ask_nodes(struct session *session, const struct describe_cluster_response *cluster,
                               struct kafka_call call, struct arena *arena)
{
    struct reply *replies = arena_need(arena, (size_t)cluster->brokers_count + 1, sizeof(*replies));

    call.route.kind = KAFKA_TO_SERVER;
    call.version_max = VERSION_ANY;
    call.timeout_ms = NODE_WAIT_MS;
    for (int32_t i = 0; i < cluster->brokers_count; i++) {
        if (!cluster->brokers[i].is_fenced) {
            call.route.server = server_at_host(session, cluster->brokers[i].host, cluster->brokers[i].port)->peer;
            session_start(session, call, &replies[i]);
        }
    }
    return replies;
}

/* --- sizes --- */

static struct describe_log_dirs_request sizes_request(struct topic_usage *usage)
{
    struct describe_log_dirs_request request = {.topics_count = (int32_t)topic_count(usage)};

    request.topics = arena_need(&usage->arena, topic_count(usage), sizeof(*request.topics));
    for (size_t t = 0; t < topic_count(usage); t++) {
        const struct metadata_response_topics *topic = topic_at(usage, t)->metadata;
        int32_t *partitions = arena_need(&usage->arena, (size_t)topic->partitions_count, sizeof(*partitions));

        for (int32_t p = 0; p < topic->partitions_count; p++) {
            partitions[p] = topic->partitions[p].partition_index;
        }
        request.topics[t] = (struct describe_log_dirs_request_topics){
            .topic = topic->name, .partitions = partitions, .partitions_count = topic->partitions_count};
    }
    return request;
}

/* Kafka does not list partitions in order, so the search only begins at the index. */
static int32_t leader_of(const struct metadata_response_topics *topic, int32_t index)
{
    const uint32_t count = (uint32_t)topic->partitions_count;

    for (uint32_t i = 0; i < count; i++) {
        if (topic->partitions[((uint32_t)index + i) % count].partition_index == index) {
            return topic->partitions[((uint32_t)index + i) % count].leader_id;
        }
    }
    return -1;
}

static void take_sizes(struct topic_usage *usage, const struct describe_log_dirs_response_results *directory,
                       int32_t node_id)
{
    for (int32_t t = 0; t < directory->topics_count; t++) {
        struct used_topic *topic = topic_named(usage, directory->topics[t].name);

        for (int32_t p = 0; topic != NULL && p < directory->topics[t].partitions_count; p++) {
            const struct describe_log_dirs_response_results_topics_partitions *replica =
                &directory->topics[t].partitions[p];

            if (replica->is_future_key) {
                continue;
            }
            topic->replicas++;
            topic->replica_bytes += replica->partition_size;
            if (leader_of(topic->metadata, replica->partition_index) == node_id) {
                topic->leaders++;
                topic->leader_bytes += replica->partition_size;
            }
        }
    }
}

/* --- groups --- */

/* Returns whether the response has all groups of its node, and the user may describe them. */
static bool take_groups(struct topic_usage *usage, const struct list_groups_response *body, bool asks_members,
                        struct listed_groups kinds[2])
{
    bool all = body != NULL && body->error_code == ERROR_NONE;

    for (int32_t i = 0; body != NULL && i < body->groups_count; i++) {
        const struct list_groups_response_groups *group = &body->groups[i];
        const bool share = string_is(group->protocol_type, "share");
        const bool active = asks_members && !share && !string_is(group->group_state, "Empty");
        const struct string name = arena_copy_string(&usage->arena, group->group_id);

        all = all && !group->denied;
        if (!group->denied) {
            buffer_append(&kinds[share].names, &name, sizeof(name));
            buffer_append(&kinds[share].active, &active, sizeof(active));
        }
    }
    return all;
}

static void add_reader(struct topic_usage *usage, struct string group, const struct group_positions *positions)
{
    for (size_t i = 0; i < positions->count; i++) {
        const struct string name = positions->rows[i].topic;
        const bool repeated = i > 0 && string_equal(name, positions->rows[i - 1].topic);
        struct used_topic *topic = repeated ? NULL : topic_named(usage, name);

        if (topic != NULL) {
            buffer_append(&topic->groups, &group, sizeof(group));
        }
    }
}

/* A group reads the topics for which it has offsets, and those to which its members subscribe. */
static void find_readers(struct session *session, struct topic_usage *usage, const struct listed_groups *listed,
                         bool share)
{
    const struct string *names = (const void *)listed->names.data;
    const bool *active = (const void *)listed->active.data;
    const size_t total = listed->names.size / sizeof(*names);
    struct group_positions positions[GROUPS_PER_REQUEST];

    for (size_t first = 0; first < total; first += GROUPS_PER_REQUEST) {
        const size_t count = (size_t)int64_min((int64_t)(total - first), GROUPS_PER_REQUEST);

        (share ? share_positions_try_fetch : group_positions_try_fetch)(session, names + first, count, positions);
        for (size_t i = 0; i < count; i++) {
            usage->all_groups = usage->all_groups && positions[i].coordinator != NULL;
            positions[i].coordinator = active[first + i] ? positions[i].coordinator : NULL;
        }
        group_topics_add(session, names + first, positions, count);
        for (size_t i = 0; i < count; i++) {
            usage->all_groups = usage->all_groups && !positions[i].partial;
            add_reader(usage, names[first + i], &positions[i]);
            group_positions_free(&positions[i]);
        }
    }
}

/* No node lists the groups of a partition of the offsets topic that has no leader. */
static bool all_groups_have_coordinators(struct server *node)
{
    struct partition_totals totals = {0};
    struct reply reply;
    const struct metadata_response *body = cluster_topics(node, &(const char *){"__consumer_offsets"}, 1, &reply);
    const bool known = body != NULL && body->topics_count == 1 &&
                       body->topics->error_code != ERROR_TOPIC_AUTHORIZATION_FAILED;

    if (known) {
        partition_totals_add(&totals, body->topics);
    }
    reply_deinit(&reply);
    return known && totals.leaderless == 0;
}

/* Without Describe on the cluster, sizes are denied and the list of groups is filtered. Such a user is likely to be
 * denied some topics too, and with them the members of the groups that subscribe to those, so members are left out. */
static void survey_nodes(struct server *node, const struct describe_cluster_response *cluster,
                         struct topic_usage *usage)
{
    static const struct list_groups_request groups = {.include_denied = true};
    struct session *session = node->session;
    const bool may_describe = ((uint32_t)cluster->cluster_authorized_operations & 1U << ACL_DESCRIBE) != 0;
    const struct describe_log_dirs_request sizes = sizes_request(usage);
    const struct kafka_call sizes_call = {.key = API_DESCRIBE_LOG_DIRS, .request = &sizes};
    const struct kafka_call groups_call = {.key = API_LIST_GROUPS, .request = &groups};
    struct reply *directories = may_describe ? ask_nodes(session, cluster, sizes_call, &usage->arena) : NULL;
    struct reply *lists = ask_nodes(session, cluster, groups_call, &usage->arena);
    struct listed_groups kinds[2] = {0}; /* the second are share groups */
    bool any_fenced = false;

    usage->all_groups = may_describe;
    for (int32_t i = 0; i < cluster->brokers_count; i++) {
        if (cluster->brokers[i].is_fenced) {
            any_fenced = true;
            continue;
        }
        if (directories != NULL) {
            const struct describe_log_dirs_response *body = reply_await(session, &directories[i]);

            for (int32_t k = 0; body != NULL && k < body->results_count; k++) {
                take_sizes(usage, &body->results[k], cluster->brokers[i].broker_id);
            }
            reply_deinit(&directories[i]);
        }
        usage->all_groups =
            take_groups(usage, reply_await(session, &lists[i]), may_describe, kinds) && usage->all_groups;
        reply_deinit(&lists[i]);
    }
    usage->all_groups = usage->all_groups && (!any_fenced || all_groups_have_coordinators(node));
    for (size_t i = 0; i < ARRAY_COUNT(kinds); i++) {
        find_readers(session, usage, &kinds[i], i == 1);
        buffer_deinit(&kinds[i].names);
        buffer_deinit(&kinds[i].active);
    }
}

void topic_usage_fetch(struct server *node, const struct metadata_response *metadata, struct topic_usage *usage)
{
    *usage = (struct topic_usage){0};
    arena_init(&usage->arena, SIZE_MAX / 2);
    for (int32_t i = 0; i < metadata->topics_count; i++) {
        const struct used_topic topic = {.name = metadata->topics[i].name, .metadata = &metadata->topics[i]};

        if (topic.name.data != NULL && topic.metadata->partitions_count > 0) {
            buffer_append(&usage->topics, &topic, sizeof(topic));
        }
    }
    if (topic_count(usage) == 0) {
        return;
    }
    qsort(usage->topics.data, topic_count(usage), sizeof(struct used_topic), compare_names);
    if (node == NULL) {
        return;
    }
    struct describe_cluster_request request = cluster_request(node, CLUSTER_NODES);
    struct reply reply;

    request.include_cluster_authorized_operations = true;
    const struct describe_cluster_response *cluster = server_query(node, API_DESCRIBE_CLUSTER, &request, &reply);

    if (cluster != NULL && cluster->error_code == ERROR_NONE) {
        survey_nodes(node, cluster, usage);
    }
    reply_deinit(&reply);
    for (size_t i = 0; i < topic_count(usage); i++) {
        const struct buffer *groups = &topic_at(usage, i)->groups;

        if (groups->size > 0) {
            qsort(groups->data, groups->size / sizeof(struct string), sizeof(struct string), compare_names);
        }
    }
}

void topic_usage_deinit(struct topic_usage *usage)
{
    for (size_t i = 0; i < topic_count(usage); i++) {
        buffer_deinit(&topic_at(usage, i)->groups);
    }
    buffer_deinit(&usage->topics);
    arena_deinit(&usage->arena);
}

/* --- output --- */

struct shown_usage {
    int64_t bytes; /* this and the next are -1 unless every part of them is known */
    int64_t replica_bytes;
    const struct string *groups;
    size_t group_count;
};

static struct shown_usage shown_usage_of(const struct topic_usage *usage, struct string name)
{
    const struct used_topic *topic = topic_named(usage, name);
    struct partition_totals totals = {0};

    if (topic == NULL) {
        return (struct shown_usage){.bytes = -1, .replica_bytes = -1};
    }
    partition_totals_add(&totals, topic->metadata);
    return (struct shown_usage){.bytes = topic->leaders == totals.partitions ? topic->leader_bytes : -1,
                                .replica_bytes = topic->replicas >= totals.replicas ? topic->replica_bytes : -1,
                                .groups = (const void *)topic->groups.data,
                                .group_count = topic->groups.size / sizeof(struct string)};
}

void topic_usage_append(struct buffer *out, const struct topic_usage *usage, struct string topic)
{
    const struct shown_usage shown = shown_usage_of(usage, topic);
    char size[SIZE_TEXT_MAX];

    buffer_append_format(out, "Size      %s", shown.bytes >= 0 ? size_format(shown.bytes, size) : "unknown");
    if (shown.bytes >= 0 && shown.replica_bytes >= 0) {
        buffer_append_format(out, ", %s with all replicas", size_format(shown.replica_bytes, size));
    }
    buffer_append_format(out, "\nGroups    ");
    for (size_t i = 0; i < shown.group_count && i < GROUPS_SHOWN; i++) {
        buffer_append_format(out, "%s", i > 0 ? ", " : "");
        text_append_shown(out, shown.groups[i]);
    }
    if (shown.group_count > GROUPS_SHOWN) {
        buffer_append_format(out, " and %zu more", shown.group_count - GROUPS_SHOWN);
    }
    buffer_append_format(out, "%s%s\n", shown.group_count == 0 ? "none" : "",
                         usage->all_groups ? "" : " (of those that are visible to you now)");
}

void topic_usage_json(struct json_writer *json, const struct topic_usage *usage, struct string topic)
{
    const struct shown_usage shown = shown_usage_of(usage, topic);

    json_member_known(json, "bytes", shown.bytes);
    json_member_known(json, "replica_bytes", shown.replica_bytes);
    json_name(json, "groups");
    json_begin_array(json);
    for (size_t i = 0; i < shown.group_count; i++) {
        json_string(json, shown.groups[i]);
    }
    json_end_array(json);
    json_member_bool(json, "groups_partial", !usage->all_groups);
}

/* StreamsGroupDescribe at the coordinator: a streams group's topology, members and tasks. */
#include "common/wire/error.h"
#include "storage-node/coordinator/group/group_coordinator_private.h"
#include "storage-node/coordinator/runtime/names.h"

#include "wire/streams_group_describe.h"

static struct streams_group_describe_response_groups_topology_subtopologies_state_changelog_topics *
show_topics(const struct streams_group_topology_value_subtopologies_state_changelog_topics *topics, int32_t count,
            struct arena *arena)
{
    struct streams_group_describe_response_groups_topology_subtopologies_state_changelog_topics *rows =
        arena_need(arena, (size_t)count, sizeof(*rows));

    for (int32_t i = 0; i < count; i++) {
        rows[i].name = arena_copy_string(arena, topics[i].name);
        rows[i].partitions = topics[i].partitions;
        rows[i].replication_factor = topics[i].replication_factor;
        rows[i].topic_configs_count = topics[i].topic_configs_count;
        rows[i].topic_configs =
            arena_need(arena, (size_t)topics[i].topic_configs_count, sizeof(*rows[i].topic_configs));
        for (int32_t k = 0; k < topics[i].topic_configs_count; k++) {
            rows[i].topic_configs[k].key = arena_copy_string(arena, topics[i].topic_configs[k].key);
            rows[i].topic_configs[k].value = arena_copy_string(arena, topics[i].topic_configs[k].value);
        }
    }
    return rows;
}

static struct streams_group_describe_response_groups_topology *
show_topology(const struct streams_group_topology_value *topology, struct arena *arena)
{
    struct streams_group_describe_response_groups_topology *answer = arena_need(arena, 1, sizeof(*answer));

    answer->epoch = topology->epoch;
    answer->subtopologies_count = topology->subtopologies_count;
    answer->subtopologies = arena_need(arena, (size_t)topology->subtopologies_count, sizeof(*answer->subtopologies));
    for (int32_t i = 0; i < topology->subtopologies_count; i++) {
        const struct streams_group_topology_value_subtopologies *part = &topology->subtopologies[i];
        struct streams_group_describe_response_groups_topology_subtopologies *row = &answer->subtopologies[i];

        row->subtopology_id = arena_copy_string(arena, part->subtopology_id);
        row->source_topics_count = part->source_topics_count;
        row->source_topics = names_copy(part->source_topics, part->source_topics_count, arena);
        row->repartition_sink_topics_count = part->repartition_sink_topics_count;
        row->repartition_sink_topics =
            names_copy(part->repartition_sink_topics, part->repartition_sink_topics_count, arena);
        row->state_changelog_topics_count = part->state_changelog_topics_count;
        row->state_changelog_topics =
            show_topics(part->state_changelog_topics, part->state_changelog_topics_count, arena);
        row->repartition_source_topics_count = part->repartition_source_topics_count;
        row->repartition_source_topics =
            show_topics(part->repartition_source_topics, part->repartition_source_topics_count, arena);
    }
    return answer;
}

static struct streams_group_describe_response_groups_members_assignment_active_tasks *
show_tasks(const struct member_assignment *tasks, struct arena *arena, int32_t *count)
{
    struct streams_group_describe_response_groups_members_assignment_active_tasks *rows;

    *count = assignment_topic_count(tasks);
    rows = arena_need(arena, (size_t)*count, sizeof(*rows));
    for (int32_t i = 0; i < *count; i++) {
        const struct assigned_topic *topic = &tasks->topics[i];

        rows[i].subtopology_id = arena_copy_string(arena, streams_id_text(&topic->id));
        rows[i].partitions_count = topic->count;
        rows[i].partitions = assigned_topic_copy(topic, arena);
    }
    return rows;
}

static void show_assignment(const struct streams_tasks *tasks, struct arena *arena,
                            struct streams_group_describe_response_groups_members_assignment *answer)
{
    answer->active_tasks = show_tasks(tasks->by_role[TASK_ACTIVE], arena, &answer->active_tasks_count);
    answer->standby_tasks = show_tasks(tasks->by_role[TASK_STANDBY], arena, &answer->standby_tasks_count);
}

static void show_member(const struct streams_member *member, struct arena *arena,
                        struct streams_group_describe_response_groups_members *row)
{
    streams_group_describe_response_groups_members_init(row);
    row->member_id = arena_copy_string(arena, member->base.id);
    row->member_epoch = member->base.epoch;
    row->instance_id = arena_copy_string(arena, member->base.instance_id);
    row->rack_id = arena_copy_string(arena, member->base.rack_id);
    row->client_id = arena_copy_string(arena, member->base.client_id);
    row->client_host = arena_copy_string(arena, member->base.client_host);
    row->topology_epoch = member->topology_epoch;
    row->process_id = arena_copy_string(arena, member->process_id);
    if (member->endpoint_host.data != NULL) {
        row->user_endpoint = arena_need(arena, 1, sizeof(*row->user_endpoint));
        row->user_endpoint->host = arena_copy_string(arena, member->endpoint_host);
        row->user_endpoint->port = member->endpoint_port;
    }
    row->client_tags_count = member->tag_count;
    row->client_tags = arena_need(arena, (size_t)member->tag_count, sizeof(*row->client_tags));
    for (int32_t i = 0; i < member->tag_count; i++) {
        row->client_tags[i].key = arena_copy_string(arena, member->tags[i].key);
        row->client_tags[i].value = arena_copy_string(arena, member->tags[i].value);
    }
    show_assignment(&member->assigned, arena, &row->assignment);
    show_assignment(&member->target, arena, &row->target_assignment);
}

void group_coordinator_describe_streams(struct group_coordinator *groups, struct string group_id,
                                        struct streams_group_describe_response_groups *answer, struct arena *arena)
{
    const struct group *group = group_table_find(&groups->table, group_id);
    const struct streams_group *streams = group_as(group, &STREAMS_GROUP_OPS);

    if (streams == NULL) {
        answer->error_code = ERROR_GROUP_ID_NOT_FOUND;
        answer->error_message = arena_format(arena, "Streams group %.*s not found.", STRING_ARGS(group_id));
        return;
    }
    answer->group_state = string_of(group_state_name(group));
    answer->group_epoch = streams->base.epoch;
    answer->assignment_epoch = streams->base.assignment_epoch;
    answer->topology = streams->topology != NULL ? show_topology(&streams->topology->value, arena) : NULL;
    answer->members = arena_need(arena, (size_t)streams->base.member_count, sizeof(*answer->members));
    LIST_EACH(link, &streams->base.members)
    {
        show_member(LIST_ENTRY(link, struct streams_member, base.link), arena,
                    &answer->members[answer->members_count++]);
    }
}

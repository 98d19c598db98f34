/* The partitions by user endpoint in a streams heartbeat response: which member serves which state. */
#include "storage-node/coordinator/group/streams/streams_group.h"

#include "common/metadata/image.h"

/* The input partitions of the tasks, by topic. */
static struct streams_group_heartbeat_response_partitions_by_user_endpoint_active_partitions *
endpoint_partitions(const struct streams_group *group, const struct member_assignment *tasks, const struct image *image,
                    struct arena *arena, int32_t *count)
{
    struct streams_group_heartbeat_response_partitions_by_user_endpoint_active_partitions *rows;
    size_t capacity = 0;

    for (int32_t i = 0; i < group->topology->value.subtopologies_count; i++) {
        capacity += (size_t)streams_part_input_count(&group->topology->value.subtopologies[i]);
    }
    *count = 0;
    rows = arena_need(arena, capacity, sizeof(*rows));
    for (int32_t i = 0; i < group->topology->value.subtopologies_count; i++) {
        const struct streams_group_topology_value_subtopologies *part = &group->topology->value.subtopologies[i];
        const struct assigned_topic *held = NULL;
        struct uuid id;

        if (streams_id_pack(part->subtopology_id, &id)) {
            held = assignment_find(tasks, id);
        }
        for (int32_t k = 0; held != NULL && k < streams_part_input_count(part); k++) {
            const struct string name = streams_part_input(part, k);
            const struct topic_image *topic = image_topic_by_name(image, name);
            const int32_t partitions = topic != NULL ? topic_image_partition_count(topic) : 0;

            rows[*count].topic = arena_copy_string(arena, name);
            rows[*count].partitions = arena_need(arena, (size_t)held->count, sizeof(int32_t));
            for (int32_t p = 0; p < held->count && held->partitions[p] < partitions; p++) {
                rows[*count].partitions[rows[*count].partitions_count++] = held->partitions[p];
            }
            *count += rows[*count].partitions_count > 0 ? 1 : 0;
        }
    }
    return rows;
}

void streams_group_show_endpoints(const struct streams_group *group, struct streams_group_heartbeat_response *response,
                                  const struct image *image, struct arena *arena)
{
    response->partitions_by_user_endpoint_count = 0;
    response->partitions_by_user_endpoint =
        arena_need(arena, (size_t)group->base.member_count, sizeof(*response->partitions_by_user_endpoint));
    LIST_EACH(link, &group->base.members)
    {
        const struct streams_member *member = LIST_ENTRY(link, struct streams_member, base.link);
        struct streams_group_heartbeat_response_partitions_by_user_endpoint *row;

        if (member->endpoint_host.data == NULL) {
            continue;
        }
        row = &response->partitions_by_user_endpoint[response->partitions_by_user_endpoint_count++];
        row->user_endpoint.host = arena_copy_string(arena, member->endpoint_host);
        row->user_endpoint.port = member->endpoint_port;
        row->active_partitions = endpoint_partitions(group, member->assigned.by_role[TASK_ACTIVE], image, arena,
                                                     &row->active_partitions_count);
        row->standby_partitions = endpoint_partitions(group, member->assigned.by_role[TASK_STANDBY], image, arena,
                                                      &row->standby_partitions_count);
    }
}

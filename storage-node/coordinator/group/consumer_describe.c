/* ConsumerGroupDescribe at the coordinator: a consumer group's epochs, members and assignments. */
#include "common/wire/error.h"
#include "storage-node/coordinator/group/consumer/consumer_members.h"
#include "storage-node/coordinator/group/group_coordinator_private.h"
#include "storage-node/coordinator/runtime/names.h"

/* Values of the response's MemberType field. */
#define MEMBER_TYPE_CLASSIC 0
#define MEMBER_TYPE_CONSUMER 1

struct description {
    const struct image *image;
    struct arena *arena;
};

/* Copies the next topic of an assignment from the cursor `*at`, skipping deleted topics. Returns false at the end. */
static bool next_topic(const struct description *description, const struct member_assignment *assignment, int32_t *at,
                       struct string *name, struct assigned_topic *topic)
{
    while (*at < assignment_topic_count(assignment)) {
        const struct assigned_topic *held = &assignment->topics[(*at)++];
        const struct topic_image *found = image_topic_by_id(description->image, held->id);

        if (found != NULL) {
            *name = arena_copy_string(description->arena, topic_image_name(found));
            *topic = *held;
            topic->partitions = assigned_topic_copy(held, description->arena);
            return true;
        }
    }
    return false;
}

static void show_current(const struct description *description, const struct consumer_member *member,
                         struct consumer_group_describe_response_groups_members_assignment *answer)
{
    const struct member_assignment *both[] = {member->assigned, member->revoking};
    const int32_t room = assignment_topic_count(member->assigned) + assignment_topic_count(member->revoking);
    struct assigned_topic topic;
    struct string name;

    answer->topic_partitions = arena_need(description->arena, (size_t)room, sizeof(*answer->topic_partitions));
    for (size_t i = 0; i < ARRAY_COUNT(both); i++) {
        int32_t at = 0;

        while (next_topic(description, both[i], &at, &name, &topic)) {
            answer->topic_partitions[answer->topic_partitions_count++] =
                (struct consumer_group_describe_response_groups_members_assignment_topic_partitions){
                    topic.id, name, topic.count, topic.partitions};
        }
    }
}

static void show_target(const struct description *description, const struct consumer_member *member,
                        struct consumer_group_describe_response_groups_members_target_assignment *answer)
{
    struct assigned_topic topic;
    struct string name;
    int32_t at = 0;

    answer->topic_partitions = arena_need(description->arena, (size_t)assignment_topic_count(member->target),
                                          sizeof(*answer->topic_partitions));
    while (next_topic(description, member->target, &at, &name, &topic)) {
        answer->topic_partitions[answer->topic_partitions_count++] =
            (struct consumer_group_describe_response_groups_members_target_assignment_topic_partitions){
                topic.id, name, topic.count, topic.partitions};
    }
}

static void show_member(const struct description *description, const struct consumer_member *member,
                        struct consumer_group_describe_response_groups_members *row)
{
    struct arena *arena = description->arena;

    consumer_group_describe_response_groups_members_init(row);
    row->member_id = arena_copy_string(arena, member->base.id);
    row->instance_id = arena_copy_string(arena, member->base.instance_id);
    row->rack_id = arena_copy_string(arena, member->base.rack_id);
    row->member_epoch = member->base.epoch;
    row->client_id = arena_copy_string(arena, member->base.client_id);
    row->client_host = arena_copy_string(arena, member->base.client_host);
    row->subscribed_topic_names_count = member->topic_count;
    row->subscribed_topic_names = names_copy(member->topics, member->topic_count, arena);
    row->subscribed_topic_regex = arena_copy_string(arena, member->pattern);
    show_current(description, member, &row->assignment);
    show_target(description, member, &row->target_assignment);
    row->member_type = member->classic != NULL ? MEMBER_TYPE_CLASSIC : MEMBER_TYPE_CONSUMER;
}

void group_coordinator_describe_consumers(struct group_coordinator *groups, struct string group_id,
                                          struct consumer_group_describe_response_groups *answer, struct arena *arena)
{
    const struct group *group = group_table_find(&groups->table, group_id);
    const struct consumer_group *consumer = group_as(group, &CONSUMER_GROUP_OPS);
    const struct description description = {.image = *groups->service->image, .arena = arena};

    if (consumer == NULL) {
        answer->error_code = ERROR_GROUP_ID_NOT_FOUND;
        answer->error_message = arena_format(arena, "Consumer group %.*s not found.", STRING_ARGS(group_id));
        return;
    }
    answer->group_state = string_of(group_state_name(group));
    answer->group_epoch = consumer->base.epoch;
    answer->assignment_epoch = consumer->base.assignment_epoch;
    answer->assignor_name =
        string_of(consumer_assignor_name(consumer_group_assignor(consumer, groups->service->consumer.assignor)));
    answer->members = arena_need(arena, (size_t)consumer->base.member_count, sizeof(*answer->members));
    LIST_EACH(link, &consumer->base.members)
    {
        show_member(&description, LIST_ENTRY(link, struct consumer_member, base.link),
                    &answer->members[answer->members_count++]);
    }
}

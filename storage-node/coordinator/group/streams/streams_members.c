/* The members of a streams group and their sets of tasks. Used by both the rules and replay. */
#include "common/base/memory.h"
#include "storage-node/coordinator/group/streams/streams_records.h"
#include "storage-node/coordinator/runtime/owned_string.h"

static void free_tags(struct streams_member *member)
{
    for (int32_t i = 0; i < member->tag_count; i++) {
        free_string(member->tags[i].key);
        free_string(member->tags[i].value);
    }
    memory_free(member->tags);
}

static void release_member(struct epoch_member *base)
{
    struct streams_member *member = CONTAINER_OF(base, struct streams_member, base);

    free_string(member->process_id);
    free_string(member->endpoint_host);
    free_tags(member);
    streams_tasks_free(&member->assigned);
    streams_tasks_free(&member->revoking);
    streams_tasks_free(&member->target);
}

static const struct epoch_kind STREAMS_KIND = {
    .protocol_type = "streams",
    .units = "tasks",
    .member_size = sizeof(struct streams_member),
    .release_member = release_member,
    .member_record = STREAMS_RECORD_MEMBER,
    .member_target_record = STREAMS_RECORD_MEMBER_TARGET,
    .current_record = STREAMS_RECORD_CURRENT,
    .target_record = STREAMS_RECORD_TARGET,
};

void *streams_group_create(void)
{
    struct streams_group *group = memory_alloc_zero(1, sizeof(*group));

    epoch_group_init(&group->base, &STREAMS_KIND);
    group->validated_epoch = -1;
    group->standby_count = -1;
    return group;
}

void streams_group_destroy(void *state)
{
    struct streams_group *group = state;

    epoch_group_deinit(&group->base);
    streams_topology_destroy(group->topology);
    streams_plan_destroy(group->plan);
    free_string(group->stopper);
    memory_free(group);
}

bool streams_member_set_tags(struct streams_member *member, const struct streams_tag *tags, int32_t count)
{
    bool same = count == member->tag_count;

    for (int32_t i = 0; same && i < count; i++) {
        same = string_equal(tags[i].key, member->tags[i].key) && string_equal(tags[i].value, member->tags[i].value);
    }
    if (same) {
        return false;
    }
    free_tags(member);
    member->tag_count = count;
    member->tags = memory_alloc_zero((size_t)count + 1, sizeof(*member->tags));
    for (int32_t i = 0; i < count; i++) {
        member->tags[i] = (struct streams_tag){own_string(tags[i].key), own_string(tags[i].value)};
    }
    return true;
}

/* --- tasks --- */

void streams_tasks_take(struct streams_tasks *tasks, enum task_role role, const struct assigned_topic *topics,
                        int32_t count, struct arena *arena)
{
    struct member_assignment *sorted = assignment_make_sorted(topics, count, arena);

    memory_free(tasks->by_role[role]);
    tasks->by_role[role] = sorted;
}

void streams_tasks_free(struct streams_tasks *tasks)
{
    for (int role = 0; role < TASK_ROLES; role++) {
        memory_free(tasks->by_role[role]);
        tasks->by_role[role] = NULL;
    }
}

bool streams_tasks_same(const struct streams_tasks *a, const struct streams_tasks *b)
{
    return assignment_same(a->by_role[TASK_ACTIVE], b->by_role[TASK_ACTIVE]) &&
           assignment_same(a->by_role[TASK_STANDBY], b->by_role[TASK_STANDBY]);
}

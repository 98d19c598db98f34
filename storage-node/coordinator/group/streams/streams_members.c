/* The members of a streams group and their sets of tasks. Used by both the rules and replay. */
#include "common/base/memory.h"
#include "storage-node/coordinator/group/classic/classic_members.h"
#include "storage-node/coordinator/group/streams/streams_group.h"
#include "storage-node/coordinator/runtime/owned_string.h"

struct streams_group *streams_group_create(void)
{
    struct streams_group *group = memory_alloc_zero(1, sizeof(*group));

    list_init(&group->members);
    list_init(&group->changed);
    list_init(&group->departed);
    map_init(&group->by_id);
    /* Epochs start at 1: a member that waits for its first tasks gets this epoch, and 0 would mean that it is
     * joining. */
    group->epoch = 1;
    group->assignment_epoch = 1;
    group->validated_epoch = -1;
    group->standby_count = -1;
    group->topics_offset = -1;
    group->next_ms = GROUP_NEVER;
    return group;
}

void streams_group_destroy(struct streams_group *group)
{
    if (group == NULL) {
        return;
    }
    while (!list_empty(&group->members)) {
        streams_member_remove(group, LIST_ENTRY(group->members.next, struct streams_member, link));
    }
    consumer_departed_free(&group->departed);
    map_deinit(&group->by_id);
    streams_topology_destroy(group->topology);
    streams_plan_destroy(group->plan);
    free_string(group->stopper);
    memory_free(group);
}

static bool member_has_id(const void *value, const void *key)
{
    return string_equal(((const struct streams_member *)value)->id, *(const struct string *)key);
}

struct streams_member *streams_member_find(const struct streams_group *group, struct string id)
{
    return map_find(&group->by_id, hash_keyed(id.data, id.size), member_has_id, &id);
}

struct streams_member *streams_member_add(struct streams_group *group, struct string id)
{
    struct streams_member *member = memory_alloc_zero(1, sizeof(*member));

    member->id = own_string(id);
    member->state = STREAMS_STABLE;
    member->previous_epoch = -1;
    member->session_ms = GROUP_NEVER;
    member->revoke_ms = GROUP_NEVER;
    list_init(&member->changed);
    list_append(&group->members, &member->link);
    map_insert(&group->by_id, hash_keyed(id.data, id.size), member);
    group->member_count++;
    return member;
}

static void free_tags(struct streams_member *member)
{
    for (int32_t i = 0; i < member->tag_count; i++) {
        free_string(member->tags[i].key);
        free_string(member->tags[i].value);
    }
    memory_free(member->tags);
}

void streams_member_remove(struct streams_group *group, struct streams_member *member)
{
    struct consumer_departed *departed = memory_alloc(sizeof(*departed));

    map_remove(&group->by_id, hash_keyed(member->id.data, member->id.size), member);
    list_remove(&member->link);
    list_remove(&member->changed);
    group->member_count--;
    departed->id = member->id;
    list_append(&group->departed, &departed->link);
    free_string(member->rack_id);
    free_string(member->client_id);
    free_string(member->client_host);
    free_string(member->process_id);
    free_string(member->endpoint_host);
    free_tags(member);
    streams_tasks_free(&member->assigned);
    streams_tasks_free(&member->revoking);
    streams_tasks_free(&member->target);
    memory_free(member);
}

void streams_member_changed(struct streams_group *group, struct streams_member *member, unsigned changes)
{
    member->changes |= changes;
    if (list_empty(&member->changed)) {
        list_append(&group->changed, &member->changed);
    }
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
    const struct member_assignment *sorted = assignment_sort(topics, count, arena);

    memory_free(tasks->by_role[role]);
    tasks->by_role[role] = assignment_make(sorted->topics, sorted->count);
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

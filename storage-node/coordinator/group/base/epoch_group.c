/* The members, epochs and timeouts of an epoch-based group. See epoch_group.h. */
#include "storage-node/coordinator/group/base/epoch_group.h"

#include "common/base/memory.h"
#include "common/metadata/image.h"
#include "common/wire/error.h"
#include "storage-node/coordinator/runtime/names.h"
#include "storage-node/coordinator/runtime/owned_string.h"

void epoch_group_init(struct epoch_group *group, const struct epoch_kind *kind)
{
    /* Epochs start at 1: a member that waits for its first assignment gets this epoch, and 0 would mean that it is
     * joining. */
    *group = (struct epoch_group){
        .kind = kind, .epoch = 1, .assignment_epoch = 1, .topics_offset = -1, .next_ms = GROUP_NEVER};
    list_init(&group->members);
    list_init(&group->changed);
    list_init(&group->departed);
    map_init(&group->by_id);
    map_init(&group->by_instance);
}

void epoch_group_deinit(struct epoch_group *group)
{
    struct list *link;

    while ((link = list_take_first(&group->members)) != NULL) {
        epoch_member_remove(LIST_ENTRY(link, struct epoch_member, link));
    }
    epoch_group_clear_departed(group);
    map_deinit(&group->by_id);
    map_deinit(&group->by_instance);
}

struct group_status epoch_group_status(const void *state)
{
    const struct epoch_group *group = state;

    return (struct group_status){.protocol_type = string_of(group->kind->protocol_type),
                                 .next_ms = group->next_ms,
                                 .membership_ms = -1,
                                 .members = (int32_t)group->member_count,
                                 .empty = group->member_count == 0};
}

const char *epoch_group_state_name(const void *state)
{
    const struct epoch_group *group = state;

    if (group->member_count == 0) {
        return "Empty";
    }
    if (group->epoch > group->assignment_epoch) {
        return "Assigning";
    }
    LIST_EACH(link, &group->members)
    {
        const struct epoch_member *member = LIST_ENTRY(link, struct epoch_member, link);

        if (member->state != MEMBER_STABLE || member->epoch != group->assignment_epoch) {
            return "Reconciling";
        }
    }
    return "Stable";
}

/* --- members --- */

static bool member_has_id(const void *value, const void *key)
{
    return string_equal(((const struct epoch_member *)value)->id, *(const struct string *)key);
}

void *epoch_member_find(const struct epoch_group *group, struct string id)
{
    return map_find(&group->by_id, name_hash(id), member_has_id, &id);
}

static void member_link(struct epoch_member *member, struct string id)
{
    member->id = own_string(id);
    list_append(&member->group->members, &member->link);
    map_insert(&member->group->by_id, name_hash(id), member);
    member->group->member_count++;
}

/* The member's id moves to the list of departed members. */
static void member_unlink(struct epoch_member *member)
{
    struct departed_member *departed = memory_alloc(sizeof(*departed));

    map_remove(&member->group->by_id, name_hash(member->id), member);
    list_remove(&member->link);
    member->group->member_count--;
    departed->id = member->id;
    list_append(&member->group->departed, &departed->link);
}

void *epoch_member_need(struct epoch_group *group, struct string id)
{
    struct epoch_member *member = epoch_member_find(group, id);

    if (member == NULL) {
        member = memory_alloc_zero(1, group->kind->member_size);
        *member = (struct epoch_member){.group = group,
                                        .previous_epoch = -1,
                                        .stale_error = ERROR_STALE_MEMBER_EPOCH,
                                        .session_ms = GROUP_NEVER,
                                        .revoke_ms = GROUP_NEVER};
        list_init(&member->changed);
        member_link(member, id);
    }
    return member;
}

static bool member_has_instance(const void *value, const void *key)
{
    return string_equal(((const struct epoch_member *)value)->instance_id, *(const struct string *)key);
}

void *epoch_member_find_static(const struct epoch_group *group, struct string instance_id)
{
    return instance_id.data == NULL
               ? NULL
               : map_find(&group->by_instance, name_hash(instance_id), member_has_instance, &instance_id);
}

static void member_drop_instance(struct epoch_member *member)
{
    if (member != NULL && member->instance_id.data != NULL) {
        map_remove(&member->group->by_instance, name_hash(member->instance_id), member);
        (void)set_string(&member->instance_id, STRING_NULL);
    }
}

bool epoch_member_set_instance(struct epoch_member *member, struct string instance_id)
{
    if (string_equal(member->instance_id, instance_id)) {
        return false;
    }
    member_drop_instance(member);
    member_drop_instance(epoch_member_find_static(member->group, instance_id));
    if (instance_id.data != NULL) {
        (void)set_string(&member->instance_id, instance_id);
        map_insert(&member->group->by_instance, name_hash(instance_id), member);
    }
    return true;
}

void epoch_member_go_away(struct epoch_member *member, struct member_assignment *assigned)
{
    /* The successor restarts at epoch 0, and its commits must not count as older than the assignment. */
    for (int32_t i = 0; i < assignment_topic_count(assigned); i++) {
        if (assigned->topics[i].epochs != NULL) {
            memset(assigned->topics[i].epochs, 0, (size_t)assigned->topics[i].count * sizeof(int32_t));
        }
    }
    member->epoch = MEMBER_EPOCH_AWAY;
    member->revoke_ms = GROUP_NEVER;
    epoch_member_changed(member, MEMBER_CHANGE_CURRENT);
}

void epoch_member_remove(struct epoch_member *member)
{
    member_drop_instance(member);
    member->group->kind->release_member(member);
    member_unlink(member);
    list_remove(&member->changed);
    free_string(member->rack_id);
    free_string(member->client_id);
    free_string(member->client_host);
    memory_free(member);
}

void epoch_member_replace(struct epoch_member *member, struct string id)
{
    member_unlink(member);
    member_link(member, id);
    member->epoch = 0;
    member->previous_epoch = 0;
    epoch_member_changed(member, MEMBER_CHANGE_ALL);
}

void epoch_group_clear_departed(struct epoch_group *group)
{
    struct list *link;

    while ((link = list_take_first(&group->departed)) != NULL) {
        struct departed_member *departed = LIST_ENTRY(link, struct departed_member, link);

        free_string(departed->id);
        memory_free(departed);
    }
}

void epoch_member_changed(struct epoch_member *member, unsigned changes)
{
    member->changes |= changes;
    if (list_empty(&member->changed)) {
        list_append(&member->group->changed, &member->changed);
    }
}

bool epoch_member_set_client(struct epoch_member *member, struct string rack_id, struct string id, struct string host)
{
    bool changed = set_string(&member->rack_id, rack_id);

    changed |= set_string(&member->client_id, id);
    changed |= set_string(&member->client_host, host);
    return changed;
}

/* --- epochs --- */

void epoch_member_advance(struct epoch_member *member, enum member_state state, int32_t epoch, int64_t now_ms)
{
    member->previous_epoch = member->epoch;
    member->epoch = epoch;
    member->state = state;
    member->revoke_ms = GROUP_NEVER;
    if (state == MEMBER_UNREVOKED) {
        epoch_member_start_rebalance_timeout(member, now_ms);
    }
    epoch_member_changed(member, MEMBER_CHANGE_CURRENT);
}

uint64_t epoch_topic_hash(const struct image *image, struct string name)
{
    const struct topic_image *topic = image_topic_by_name(image, name);
    struct uuid id;

    if (topic == NULL) {
        return 0;
    }
    id = topic_image_id(topic);
    return hash_u64(hash_bytes(id.data, sizeof(id.data)) + (uint64_t)topic_image_partition_count(topic));
}

void epoch_group_bump(struct epoch_group *group)
{
    group->epoch++;
    group->epoch_changed = true;
}

bool epoch_group_may_assign(const struct epoch_group *group, int32_t interval_ms, int64_t wall_ms)
{
    const int64_t age_ms = wall_ms - group->assignment_ms; /* negative if the clock was set back */

    if (interval_ms < 0) {
        interval_ms = group->member_count / 10 < -interval_ms ? group->member_count / 10 : -interval_ms;
    }
    return group->assignment_ms == 0 || age_ms < 0 || age_ms >= interval_ms;
}

void epoch_group_assigned(struct epoch_group *group, int64_t wall_ms)
{
    group->assignment_epoch = group->epoch;
    group->assignment_ms = wall_ms;
    group->assignment_changed = true;
}

int16_t epoch_group_check_commit(void *state, struct group_commit *commit, const struct group_step *step)
{
    const struct epoch_group *group = state;
    const struct epoch_member *member = epoch_member_find(group, commit->member_id);

    (void)step;
    if (commit->epoch < 0 && group->member_count == 0) {
        return ERROR_NONE; /* an admin client, or a consumer with manual assignment */
    }
    if (member == NULL) {
        return ERROR_UNKNOWN_MEMBER_ID;
    }
    /* A commit can race with the heartbeat that raises the member epoch. With an older epoch, the member may still
     * commit the partitions that it has owned since that epoch. */
    commit->old_epoch = commit->epoch < member->epoch;
    return commit->epoch > member->epoch ? member->stale_error : ERROR_NONE;
}

int16_t epoch_group_check_fetch(const void *state, struct string member_id, int32_t epoch)
{
    const struct epoch_member *member;

    if (member_id.data == NULL && epoch < 0) {
        return ERROR_NONE;
    }
    member = epoch_member_find(state, member_id);
    if (member == NULL) {
        return ERROR_UNKNOWN_MEMBER_ID;
    }
    return epoch == member->epoch ? ERROR_NONE : member->stale_error;
}

/* --- timeouts --- */

static void tick_no_later_than(struct epoch_group *group, int64_t deadline_ms)
{
    group->next_ms = deadline_ms < group->next_ms ? deadline_ms : group->next_ms;
}

void epoch_member_renew_session(struct epoch_member *member, int32_t timeout_ms, int64_t now_ms)
{
    member->session_ms = now_ms + timeout_ms;
    tick_no_later_than(member->group, member->session_ms);
}

void epoch_member_start_rebalance_timeout(struct epoch_member *member, int64_t now_ms)
{
    member->revoke_ms = now_ms + member->rebalance_timeout_ms;
    tick_no_later_than(member->group, member->revoke_ms);
}

int32_t epoch_group_expire(struct epoch_group *group, int64_t now_ms)
{
    struct list *link = group->members.next;
    int32_t expired = 0;

    group->next_ms = GROUP_NEVER;
    while (link != &group->members) {
        struct epoch_member *member = LIST_ENTRY(link, struct epoch_member, link);
        const int64_t due_ms = member->session_ms < member->revoke_ms ? member->session_ms : member->revoke_ms;

        link = link->next;
        if (due_ms <= now_ms) {
            epoch_member_remove(member);
            expired++;
        } else {
            tick_no_later_than(group, due_ms);
        }
    }
    return expired;
}

void epoch_group_begin(struct epoch_group *group, int64_t now_ms)
{
    epoch_group_clear_departed(group); /* replay queued these from tombstones that are already in the log */
    LIST_EACH(link, &group->members)
    {
        struct epoch_member *member = LIST_ENTRY(link, struct epoch_member, link);

        if (member->state == MEMBER_UNREVOKED) {
            epoch_member_start_rebalance_timeout(member, now_ms);
        }
    }
}

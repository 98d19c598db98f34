/* DeleteGroups, OffsetDelete and offset expiry. This file decides what to delete and writes the tombstones; replaying
 * them (group_table.c) removes the state from memory. Group deletion and expiry write in batches, because a group may
 * have 100,000 offsets. */
#include "common/base/memory.h"
#include "common/base/threshold.h"
#include "common/env/agreed_time.h"
#include "common/metadata/removals.h"
#include "common/metadata/restore.h"
#include "common/trace/trace.h"
#include "common/wire/error.h"
#include "storage-node/coordinator/group/baseline_writes.h"
#include "storage-node/coordinator/group/copied_offsets.h"
#include "storage-node/coordinator/group/group_coordinator_private.h"
#include "storage-node/coordinator/group/group_write.h"
#include "storage-node/coordinator/group/undeleted_offsets.h"
#include "storage-node/coordinator/runtime/owned_string.h"

/* The most offset tombstones in one batch. */
#define ERASED_PER_BATCH THRESHOLD("groups.erased_per_batch", 1024, 1, 3)
/* Offsets examined per microsecond, for the loop's time budget. */
#define OFFSETS_PER_COST 5
/* The delay between a topic's deletion and the expiry round for it, which lets deletions share a round. Also the pause
 * before such a round is repeated. */
#define DELETED_PAUSE_NS (200 * NS_PER_MS)

/* Adds an offset's tombstone to `*write`, which is begun here if it is NULL. */
static void erase_offset(const struct group_coordinator *groups, struct coordinator_write **write,
                         const struct group *group, struct string topic, int32_t partition)
{
    struct writer key;

    if (*write == NULL) {
        *write = coordinator_write_begin(groups->coordinator);
    }

    writer_init(&key);
    group_record_no_offset(group->id, topic, partition, &key);
    coordinator_write_add(*write, buffer_bytes(&key.buffer), BYTES_NULL);
    writer_deinit(&key);
}

/* --- group deletion --- */

struct group_deletion {
    struct group_coordinator *groups;
    struct string group_id; /* owned */
    struct group_wait *wait; /* its response is an int16_t, the error; NULL for an expired group */
};

static void deletion_end(struct group_deletion *deletion, int16_t error)
{
    if (deletion->wait != NULL) {
        *(int16_t *)deletion->wait->response = error;
        group_respond(deletion->groups->service, deletion->wait);
    }
    free_string(deletion->group_id);
    memory_free(deletion);
}

static void deletion_continue(struct group_deletion *deletion, struct group *group);

static void deletion_written(void *context, int16_t error)
{
    struct group_deletion *deletion = context;
    struct group *group = deletion->groups->left ? NULL : group_table_find(&deletion->groups->table,
                                                                           deletion->group_id);

    /* If the group is no longer dead, its tombstone has been replayed, and offsets from a write that had timed out were
     * committed meanwhile. They count as a new group, which this deletion must leave alone. */
    if (group != NULL && group->dead) {
        if (error == ERROR_NONE) {
            deletion_continue(deletion, group);
            return;
        }
        group->dead = false;
    }
    deletion_end(deletion, error);
}

/* One batch of a group's deletion. */
struct deletion_batch {
    const struct group_coordinator *groups;
    const struct group *group;
    struct coordinator_write *write;
};

/* A pending offset needs a tombstone too, or the commit of its transaction would bring the group back. */
static void erase_pending(void *context, struct string topic, int32_t partition)
{
    struct deletion_batch *batch = context;

    erase_offset(batch->groups, &batch->write, batch->group, topic, partition);
}

/* Writes the next batch of tombstones. The last batch also has those of the group's own records. */
static void deletion_continue(struct group_deletion *deletion, struct group *group)
{
    struct group_coordinator *groups = deletion->groups;
    struct deletion_batch batch = {groups, group, coordinator_write_begin(groups->coordinator)};
    const struct committed_topic *topic;
    size_t count = 0;
    size_t at = 0;

    while (count < ERASED_PER_BATCH && (topic = map_next(&group->offsets.topics, &at)) != NULL) {
        const struct committed_offset *offset;
        size_t next = 0;

        while (count < ERASED_PER_BATCH && (offset = map_next(&topic->partitions, &next)) != NULL) {
            erase_offset(groups, &batch.write, group, topic->name, offset->partition);
            count++;
        }
    }
    count += group_baselines_erase(group, batch.write, ERASED_PER_BATCH - count);
    if (count == group->offsets.count + group->baselines.topics.count &&
        pending_offsets_each(&groups->pending, group->id, ERASED_PER_BATCH - count, erase_pending, &batch)) {
        struct group_write *last = group_write_begin(groups, group, batch.write);

        group_write_erase(last, group);
        group_write_commit(last, deletion_written, deletion);
        return;
    }
    coordinator_write_commit(batch.write, deletion_written, deletion);
}

static void delete_group(struct group_coordinator *groups, struct group *group, struct group_wait *wait)
{
    struct group_deletion *deletion = memory_alloc(sizeof(*deletion));

    *deletion = (struct group_deletion){.groups = groups, .group_id = own_string(group->id), .wait = wait};
    group->dead = true;
    deletion_continue(deletion, group);
}

/* A coordinator that loads a group with only pending offsets does not create the group until their transaction commits.
 * A deletion must still reach those offsets, so it creates the group. Returns NULL if there is no such group. */
static struct group *group_to_erase(struct group_coordinator *groups, struct string group_id)
{
    if (pending_offsets_has_group(&groups->pending, group_id)) {
        return group_table_make(&groups->table, group_id, -1);
    }
    return group_table_find(&groups->table, group_id);
}

void group_coordinator_delete(struct group_coordinator *groups, struct string group_id, struct group_wait *wait)
{
    struct group *group = group_to_erase(groups, group_id);
    int16_t error;

    if (group == NULL || group->dead) {
        error = ERROR_GROUP_ID_NOT_FOUND;
    } else if (!group_status(group).empty) {
        error = ERROR_NON_EMPTY_GROUP;
    } else if (group->commits > 0) {
        error = ERROR_COORDINATOR_LOAD_IN_PROGRESS; /* retriable: an offset commit is in flight */
    } else if (group_status(group).state_elsewhere) {
        group_delete_share_state(groups, group, wait);
        return;
    } else {
        delete_group(groups, group, wait);
        return;
    }
    *(int16_t *)wait->response = error;
    group_respond(groups->service, wait);
}

/* --- OffsetDelete --- */

struct offsets_deletion {
    struct group_coordinator *groups;
    struct string group_id; /* borrowed from the request */
    struct group_wait *wait;
};

static void offsets_deletion_end(struct group_coordinator *groups, struct group_wait *wait, int16_t error)
{
    struct offset_delete_response *response = wait->response;

    response->error_code = error;
    response->topics_count = error == ERROR_NONE ? response->topics_count : 0;
    group_respond(groups->service, wait);
}

static void offsets_deletion_written(void *context, int16_t error)
{
    struct offsets_deletion *deletion = context;
    struct group *group =
        deletion->groups->left ? NULL : group_table_find(&deletion->groups->table, deletion->group_id);

    /* A group whose last offset in a topic is gone must not get offsets when that topic grows. */
    if (error == ERROR_NONE && group != NULL && !group->dead) {
        group_baselines_review(deletion->groups, group);
    }
    offsets_deletion_end(deletion->groups, deletion->wait, error);
    memory_free(deletion);
}

static void delete_topic_offsets(const struct group_coordinator *groups, struct group *group,
                                 const struct offset_delete_request_topics *topic,
                                 struct offset_delete_response_topics *answer, struct coordinator_write **write)
{
    const struct committed_topic *committed = group_offsets_topic(&group->offsets, topic->name);
    const bool reads = group->ops->subscribes(group->state, topic->name);

    for (int32_t i = 0; i < topic->partitions_count; i++) {
        const int32_t partition = topic->partitions[i].partition_index;

        if (answer->partitions[i].error_code != ERROR_NONE) {
            continue;
        }
        if (reads) {
            answer->partitions[i].error_code = ERROR_GROUP_SUBSCRIBED_TO_TOPIC;
            continue;
        }
        if (baselines_note_deletion(&group->baselines, *groups->service->image, topic->name, partition) ||
            group->commits > 0 || (committed != NULL && committed_topic_find(committed, partition) != NULL) ||
            pending_offsets_has(&groups->pending, group->id, topic->name, partition)) {
            erase_offset(groups, write, group, topic->name, partition);
        }
    }
}

/* The subscriptions of a classic group are known only if its members are consumers. A classic group with other members
 * may not delete any offset. */
static int16_t offsets_deletion_error(const struct group *group)
{
    if (group == NULL || group->dead || group->ops->exclusive) {
        return ERROR_GROUP_ID_NOT_FOUND;
    }
    return group_status(group).subscriptions_opaque ? ERROR_NON_EMPTY_GROUP : ERROR_NONE;
}

void group_coordinator_delete_offsets(struct group_coordinator *groups, const struct offset_delete_request *request,
                                      struct group_wait *wait)
{
    struct group *group = group_to_erase(groups, request->group_id);
    struct offset_delete_response *response = wait->response;
    const int16_t error = offsets_deletion_error(group);
    struct offsets_deletion *deletion;
    struct coordinator_write *write = NULL;

    if (error != ERROR_NONE) {
        offsets_deletion_end(groups, wait, error);
        return;
    }
    for (int32_t i = 0; i < request->topics_count; i++) {
        delete_topic_offsets(groups, group, &request->topics[i], &response->topics[i], &write);
    }
    if (write == NULL) {
        offsets_deletion_end(groups, wait, ERROR_NONE);
        return;
    }
    deletion = memory_alloc(sizeof(*deletion));
    *deletion = (struct offsets_deletion){.groups = groups, .group_id = request->group_id, .wait = wait};
    group_baselines_store(groups, group);
    coordinator_write_commit(write, offsets_deletion_written, deletion);
}

/* --- expiry --- */

static bool is_id(const void *value, const void *key)
{
    return uuid_equal(*(const struct uuid *)value, *(const struct uuid *)key);
}

static bool deleted_topics_has(const struct group_coordinator *groups, struct uuid id)
{
    return groups->deleted_topics.count > 0 &&
           map_find(&groups->deleted_topics, hash_bytes(id.data, sizeof(id.data)), is_id, &id) != NULL;
}

static void deleted_topics_clear(struct group_coordinator *groups)
{
    size_t at = 0;
    void *id;

    while ((id = map_next(&groups->deleted_topics, &at)) != NULL) {
        memory_free(id);
    }
    map_deinit(&groups->deleted_topics);
    map_init(&groups->deleted_topics);
}

/* Whether the offset's topic was deleted. `present` is the topic that has its name now, or NULL. Absence alone proves
 * nothing, because the metadata may have been restored from a backup. The record of a commit with its own retention
 * time has no topic id; its topic counts as deleted if it is absent in a round that follows a topic deletion and the
 * commit is at least DELETED_PAUSE_NS old. */
static bool topic_is_deleted(const struct group_coordinator *groups, const struct topic_image *present,
                             const struct committed_offset *offset, int64_t wall_ms)
{
    if (uuid_is_zero(offset->topic_id)) {
        return present == NULL && groups->deleted_topics.count > 0 &&
               offset->commit_ms <= wall_ms - (int64_t)(DELETED_PAUSE_NS / NS_PER_MS);
    }
    return deleted_topics_has(groups, offset->topic_id) ||
           ((present == NULL || !committed_offset_is_for(offset, topic_image_id(present))) &&
            image_topic_was_deleted(*groups->service->image, offset->topic_id));
}

static void expiry_written(void *context, int16_t error)
{
    (void)context;
    if (error != ERROR_NONE) {
        trace_warn("offsets_not_expired", T_TEXT("error", kafka_error_name(error)));
    }
}

/* Commits the offset of a deleted topic for `successor`, its undeleted form, unless the group has one there already. An
 * offset that an open transaction holds for the successor must not be overtaken, so that counts too. */
static void revive_offset(const struct group_coordinator *groups, struct coordinator_write **write,
                          const struct group *group, struct string old_name, const struct committed_offset *offset,
                          const struct topic_image *successor)
{
    const struct string name = topic_image_name(successor);
    const struct committed_topic *topic = group_offsets_topic(&group->offsets, name);
    const struct committed_offset *own = topic != NULL ? committed_topic_find(topic, offset->partition) : NULL;
    const struct committed_offset revived = undeleted_offset(*groups->service->image, successor, offset);
    struct writer key;
    struct writer value;

    erase_offset(groups, write, group, old_name, offset->partition);
    if ((own != NULL && committed_offset_is_for(own, topic_image_id(successor))) ||
        pending_offsets_has(&groups->pending, group->id, name, offset->partition)) {
        return;
    }
    writer_init(&key);
    writer_init(&value);
    group_record_of_offset(group->id, name, topic_image_id(successor), &revived,
                           (struct string){offset->metadata, offset->metadata_size}, &key, &value);
    coordinator_write_add(*write, buffer_bytes(&key.buffer), buffer_bytes(&value.buffer));
    writer_deinit(&key);
    writer_deinit(&value);
}

/* While deletion is paused no offset expires: those of a restored cluster may be older than their retention.
 * `*topic_ms` caches the retention of the topic's offsets, which is costly to find; it is 0 at first. */
static bool offset_is_obsolete(const struct group_coordinator *groups, const struct group *group,
                               const struct committed_topic *topic, const struct committed_offset *offset,
                               const struct topic_fate *fate, int64_t wall_ms, int64_t *topic_ms)
{
    const struct image *image = *groups->service->image;
    const bool unused = group_offset_expired(group, offset, wall_ms, groups->service->retention_ms) &&
                        !group_needs_offsets(group, topic->name);

    if (unused && *topic_ms == 0) {
        *topic_ms = group_service_retention_ms(groups->service, topic->name);
    }
    const int64_t retention_ms = unused ? *topic_ms : groups->service->retention_ms;

    if (copied_offsets_are_kept(image, topic->name, offset, wall_ms, retention_ms)) {
        return false;
    }
    return (!fate->recoverable && topic_is_deleted(groups, image_topic_by_name(image, topic->name), offset, wall_ms)) ||
           (unused && group_offset_expired(group, offset, wall_ms, retention_ms) && !image_deletion_is_paused(image));
}

/* Writes at most one batch for the group's expired and undeleted offsets. Returns the number of offsets examined. */
static size_t expire_group(struct group_coordinator *groups, struct group *group, int64_t wall_ms)
{
    struct coordinator_write *write = NULL;
    const struct committed_topic *topic;
    struct topic_fate fate = {0};
    size_t examined = 0;
    size_t revived = 0;
    size_t count = 0;
    size_t at = 0;

    while (count < ERASED_PER_BATCH && (topic = map_next(&group->offsets.topics, &at)) != NULL) {
        struct committed_offset *offset;
        int64_t topic_ms = 0;
        size_t next = 0;

        while (count < ERASED_PER_BATCH && (offset = map_next(&topic->partitions, &next)) != NULL) {
            examined++;
            topic_fate_find(*groups->service->image, offset->topic_id, &fate);
            /* A tombstone would also erase the newer offset that an open transaction holds for the partition. */
            if (offset->leaving == groups->expiry_round ||
                undeleted_offset_waits(*groups->service->image, fate.successor, offset->partition) ||
                (fate.successor == NULL &&
                 !offset_is_obsolete(groups, group, topic, offset, &fate, wall_ms, &topic_ms)) ||
                pending_offsets_has(&groups->pending, group->id, topic->name, offset->partition)) {
                continue;
            }
            offset->leaving = groups->expiry_round;
            count++;
            if (fate.successor != NULL) {
                revive_offset(groups, &write, group, topic->name, offset, fate.successor);
                revived++;
            } else {
                if (baselines_find(&group->baselines, topic->name, offset->topic_id) != NULL ||
                    uuid_is_zero(offset->topic_id)) {
                    (void)baselines_note_deletion(&group->baselines, *groups->service->image, topic->name,
                                                  offset->partition);
                }
                erase_offset(groups, &write, group, topic->name, offset->partition);
            }
        }
    }
    groups->expiry_again = groups->expiry_again || count == ERASED_PER_BATCH;
    if (revived > 0) {
        trace_info("offsets_undeleted", T_STRING("group", group->id), T_UINT("count", revived));
    }
    if (count > revived) {
        trace_info("offsets_expired", T_STRING("group", group->id), T_UINT("count", count - revived));
    }
    group_baselines_review(groups, group);
    if (write != NULL) {
        coordinator_write_commit(write, expiry_written, NULL);
    }
    return examined;
}

/* Whether the group can be deleted as unused: it has no members and no offsets, not even pending or implied ones. */
static bool group_is_unused(const struct group_coordinator *groups, const struct group *group)
{
    const struct group_status status = group_status(group);

    return group->offsets.count == 0 && status.empty && !status.pending_members && !status.state_elsewhere &&
           !pending_offsets_has_group(&groups->pending, group->id) && !group_baselines_needed(groups, group);
}

/* Arms the timer for the next regular round. */
static void expiry_await(struct group_coordinator *groups)
{
    const uint64_t now_ns = env_now_ns(groups->service->env);

    env_timer_start(groups->service->env, &groups->expiry_timer,
                    groups->expiry_due_ns > now_ns ? groups->expiry_due_ns - now_ns : 0);
}

static void expiry_continue(struct env_step *step)
{
    struct group_coordinator *groups = CONTAINER_OF(step, struct group_coordinator, expiry_step);
    const int64_t wall_ms = env_earliest_ms(groups->service->env);
    struct group *group;

    while ((group = map_next(&groups->table.groups, &groups->expiry_at)) != NULL) {
        const bool busy = group->commits > 0 || group->dead;
        size_t examined = 0;

        groups->expiry_again = groups->expiry_again || busy;
        if (!busy && groups->expiry_regular && group_is_unused(groups, group)) {
            delete_group(groups, group, NULL);
        } else if (!busy) {
            examined = expire_group(groups, group, wall_ms);
        }
        if (env_step_spend(groups->service->env, step, 1 + (uint32_t)(examined / OFFSETS_PER_COST))) {
            return;
        }
    }
    if (groups->deleted_topics.count > 0 && groups->expiry_again) {
        env_timer_start(groups->service->env, &groups->expiry_timer, DELETED_PAUSE_NS);
        return;
    }
    deleted_topics_clear(groups);
    expiry_await(groups);
}

static void expiry_begin(void *context)
{
    struct group_coordinator *groups = context;
    const uint64_t now_ns = env_now_ns(groups->service->env);

    groups->expiry_regular = now_ns >= groups->expiry_due_ns;
    if (groups->expiry_regular) {
        groups->expiry_due_ns = now_ns + groups->service->expiry_interval_ns;
    }
    groups->expiry_round++;
    groups->expiry_again = false;
    groups->expiry_at = 0;
    env_step_later(groups->service->env, &groups->expiry_step);
}

void group_expiry_start(struct group_coordinator *groups)
{
    groups->expiry_step.run = expiry_continue;
    list_init(&groups->expiry_step.link);
    env_timer_init(&groups->expiry_timer, expiry_begin, groups);
    groups->expiry_due_ns = env_now_ns(groups->service->env) + groups->service->expiry_interval_ns;
    expiry_await(groups);
}

void group_expiry_stop(struct group_coordinator *groups)
{
    env_timer_stop(groups->service->env, &groups->expiry_timer);
    env_step_cancel(&groups->expiry_step);
    deleted_topics_clear(groups);
}

void group_service_topic_deleted(struct group_service *service, struct uuid topic_id)
{
    struct group_coordinator *groups;
    bool loading = false;
    size_t at = 0;

    while ((groups = coordinators_next(&service->coordinators, &at, &loading)) != NULL) {
        if (groups->table.groups.count == 0) {
            continue;
        }
        if (!deleted_topics_has(groups, topic_id)) {
            map_insert(&groups->deleted_topics, hash_bytes(topic_id.data, sizeof(topic_id.data)),
                       memory_copy(&topic_id, sizeof(topic_id)));
        }
        groups->expiry_again = true;
        /* An inactive timer means that a round is running; `expiry_again` then makes another one follow. */
        if (env_timer_active(&groups->expiry_timer)) {
            env_timer_start(service->env, &groups->expiry_timer, DELETED_PAUSE_NS);
        }
    }
}

void group_expiry_hasten(struct group_coordinator *groups)
{
    const uint64_t now_ns = env_now_ns(groups->service->env);

    /* A round that is running, or has just been asked for, is enough: the client asks again. */
    if (env_timer_active(&groups->expiry_timer) && now_ns >= groups->expiry_hastened_ns) {
        groups->expiry_hastened_ns = now_ns + DELETED_PAUSE_NS;
        env_timer_start(groups->service->env, &groups->expiry_timer, 0);
    }
}

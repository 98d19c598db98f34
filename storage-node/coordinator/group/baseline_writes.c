/* See baseline_writes.h. */
#include "storage-node/coordinator/group/baseline_writes.h"

#include "common/base/memory.h"
#include "common/env/agreed_time.h"
#include "common/metadata/restore.h"
#include "common/wire/error.h"
#include "storage-node/coordinator/group/undeleted_offsets.h"
#include "storage-node/coordinator/runtime/owned_string.h"

/* A bitmap of deleted offsets takes up to 12.5 KB, and a batch must stay below the topic's limit of 1 MB. */
#define BASELINES_PER_BATCH THRESHOLD("groups.baselines_per_batch", 64, 1, 2)

struct baseline_batch {
    struct group_coordinator *groups;
    struct string group_id; /* owned */
    struct coordinator_write *write;
    size_t count;
};

static void baseline_add_record(struct coordinator_write *write, struct string group_id, struct baseline *baseline,
                                bool tombstone)
{
    struct writer key;
    struct writer value;

    writer_init(&key);
    writer_init(&value);
    baseline_record(baseline, group_id, &key, tombstone ? NULL : &value);
    coordinator_write_add(write, buffer_bytes(&key.buffer), tombstone ? BYTES_NULL : buffer_bytes(&value.buffer));
    writer_deinit(&key);
    writer_deinit(&value);
    baseline->dirty = false;
    baseline->ending = tombstone;
}

/* A tombstone that failed needs no note: the baseline is still there for the next review. */
static void baseline_batch_written(void *context, int16_t error)
{
    struct baseline_batch *batch = context;
    struct group *group =
        error == ERROR_NONE || batch->groups->left ? NULL : group_table_find(&batch->groups->table, batch->group_id);
    size_t at = 0;

    for (struct baseline *baseline; group != NULL && (baseline = map_next(&group->baselines.topics, &at)) != NULL;) {
        baseline->dirty = !baseline->ending;
        group->baselines.dirty = true;
    }
    free_string(batch->group_id);
    memory_free(batch);
}

/* Appends `*batch`, if there is one. */
static void baseline_batch_end(struct baseline_batch **batch)
{
    if (*batch != NULL) {
        coordinator_write_commit((*batch)->write, baseline_batch_written, *batch);
        *batch = NULL;
    }
}

/* Adds a record to `*batch`, which is begun if it is NULL and appended when it is full. */
static void baseline_batch_add(struct group_coordinator *groups, struct baseline_batch **batch,
                               const struct group *group, struct baseline *baseline, bool tombstone)
{
    if (*batch == NULL) {
        *batch = memory_alloc(sizeof(**batch));
        **batch = (struct baseline_batch){
            .groups = groups, .group_id = own_string(group->id), .write = coordinator_write_begin(groups->coordinator)};
    }
    baseline_add_record((*batch)->write, group->id, baseline, tombstone);
    if (++(*batch)->count == (size_t)BASELINES_PER_BATCH) {
        baseline_batch_end(batch);
    }
}

void group_baselines_store(struct group_coordinator *groups, struct group *group)
{
    struct baseline_batch *batch = NULL;
    size_t at = 0;

    if (!group->baselines.dirty || group->dead) {
        return;
    }
    group->baselines.dirty = false;
    for (struct baseline *baseline; (baseline = map_next(&group->baselines.topics, &at)) != NULL;) {
        if (baseline->dirty) {
            baseline_batch_add(groups, &batch, group, baseline, false);
        }
    }
    baseline_batch_end(&batch);
}

static void note_reading(const struct group_coordinator *groups, struct group *group, struct string topic)
{
    const struct image *image = *groups->service->image;

    if (image_has_safe_defaults(image)) {
        baselines_note_reading(&group->baselines, image, topic, env_latest_ms(groups->service->env));
    }
}

void group_baselines_on_members(struct group_coordinator *groups, struct group *group)
{
    struct buffer listed;

    buffer_init(&listed);
    if (group->ops->list_topics != NULL) {
        group->ops->list_topics(group->state, &listed);
    }
    const struct string *names = (const void *)listed.data;

    for (size_t i = 0; i < listed.size / sizeof(*names); i++) {
        note_reading(groups, group, names[i]);
    }
    buffer_deinit(&listed);
    group_baselines_store(groups, group);
}

void group_baselines_on_commit(struct group_coordinator *groups, struct group *group,
                               const struct offset_commit_request *request,
                               const struct offset_commit_response *response)
{
    const bool may_delete = request->copied || request->checked;

    for (int32_t i = 0; i < request->topics_count; i++) {
        const struct offset_commit_request_topics *topic = &request->topics[i];
        const struct baseline *known = baselines_find(&group->baselines, topic->name, topic->topic_id);
        bool commits = false;

        if (known != NULL && !known->ending && !may_delete) {
            continue;
        }
        for (int32_t k = 0; k < topic->partitions_count; k++) {
            if (response->topics[i].partitions[k].error_code != ERROR_NONE) {
                continue;
            }
            if (may_delete && topic->partitions[k].committed_offset < 0) {
                (void)baselines_note_deletion(&group->baselines, *groups->service->image, topic->name,
                                              topic->partitions[k].partition_index);
            } else {
                commits = true;
            }
        }
        if (commits) {
            note_reading(groups, group, topic->name);
        }
    }
    group_baselines_store(groups, group);
}

/* Implied offsets that are all that the group has of a topic expire like committed ones. */
static bool baseline_is_needed(const struct group_coordinator *groups, const struct group *group,
                               const struct baseline *baseline)
{
    const struct image *image = *groups->service->image;
    const struct committed_offset implied = {.commit_ms = baseline->since_ms, .expire_ms = -1};

    if (group_offsets_topic(&group->offsets, baseline->topic) != NULL || group->commits > 0 ||
        pending_offsets_has_group(&groups->pending, group->id) || group_needs_offsets(group, baseline->topic)) {
        return true;
    }
    return baseline_next_implied(baseline, NULL, image, 0) >= 0 &&
           (image_deletion_is_paused(image) ||
            !group_offset_expired(group, &implied, env_earliest_ms(groups->service->env),
                                  group_service_retention_ms(groups->service, baseline->topic)));
}

bool group_baselines_needed(const struct group_coordinator *groups, const struct group *group)
{
    size_t at = 0;

    for (const struct baseline *baseline; (baseline = map_next(&group->baselines.topics, &at)) != NULL;) {
        if (baseline_is_needed(groups, group, baseline)) {
            return true;
        }
    }
    return false;
}

/* The offsets of an earlier topic of the name do not make the group a reader of the present one. */
static bool has_current_offset(const struct image *image, const struct committed_topic *committed)
{
    const struct topic_image *topic = image_topic_by_name(image, committed->name);
    size_t at = 0;

    for (const struct committed_offset *offset;
         topic != NULL && (offset = map_next(&committed->partitions, &at)) != NULL;) {
        struct topic_fate fate = {0};

        if (committed_offset_is_for(offset, topic_image_id(topic))) {
            return true;
        }
        topic_fate_find(image, offset->topic_id, &fate);
        if (fate.successor == topic) {
            return true;
        }
    }
    return false;
}

void group_baselines_review(struct group_coordinator *groups, struct group *group)
{
    struct baseline_batch *batch = NULL;
    size_t at = 0;

    for (const struct committed_topic *committed; (committed = map_next(&group->offsets.topics, &at)) != NULL;) {
        if (has_current_offset(*groups->service->image, committed)) {
            note_reading(groups, group, committed->name);
        }
    }
    group_baselines_on_members(groups, group);
    at = 0;
    for (struct baseline *baseline; (baseline = map_next(&group->baselines.topics, &at)) != NULL;) {
        if (!baseline_is_needed(groups, group, baseline)) {
            baseline_batch_add(groups, &batch, group, baseline, true);
        }
    }
    baseline_batch_end(&batch);
}

size_t group_baselines_erase(struct group *group, struct coordinator_write *write, size_t count)
{
    size_t erased = 0;
    size_t at = 0;

    for (struct baseline *baseline; erased < count && (baseline = map_next(&group->baselines.topics, &at)) != NULL;) {
        baseline_add_record(write, group->id, baseline, true);
        erased++;
    }
    return erased;
}

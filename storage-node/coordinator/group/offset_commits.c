/* OffsetCommit, TxnOffsetCommit and OffsetFetch at the coordinator. A commit is validated by the group's rules and
 * written here; its offsets become visible when group_table.c replays the records. */
#include "common/base/memory.h"
#include "common/env/agreed_time.h"
#include "common/wire/error.h"
#include "storage-node/coordinator/group/baseline_writes.h"
#include "storage-node/coordinator/group/copied_offsets.h"
#include "storage-node/coordinator/group/group_coordinator_private.h"
#include "storage-node/coordinator/group/undeleted_offsets.h"

/* A commit request in flight. Each batch is appended after the previous one has been committed. */
struct offsets_write {
    struct group_coordinator *groups;
    const struct offset_commit_request *request;
    struct group_wait *wait;
    int64_t producer_id;    /* -1: not transactional */
    int16_t producer_epoch;
    int32_t topic; /* with `partition`: the request's next entry to write */
    int32_t partition;
};

/* Sets `error` on every partition that has no error yet. */
static void commit_fail(struct offset_commit_response *response, int16_t error)
{
    for (int32_t i = 0; i < response->topics_count; i++) {
        for (int32_t k = 0; k < response->topics[i].partitions_count; k++) {
            int16_t *code = &response->topics[i].partitions[k].error_code;

            *code = *code == ERROR_NONE ? error : *code;
        }
    }
}

static void commit_answer(struct group_coordinator *groups, struct group_wait *wait, int16_t error)
{
    commit_fail(wait->response, error);
    group_respond(groups->service, wait);
}

/* Adapts an error of the group's rules to TxnOffsetCommit. */
static int16_t transactional_error(int16_t error)
{
    switch (error) {
    case ERROR_STALE_MEMBER_EPOCH:
        return ERROR_ILLEGAL_GENERATION; /* TxnOffsetCommit does not define the former */
    case ERROR_REBALANCE_IN_PROGRESS:
        /* The member and its generation are valid and only SyncGroup is outstanding. That stops a consumer, which can
         * rejoin; a producer has no way to handle the error. */
        return ERROR_NONE;
    default:
        return error;
    }
}

/* Validates a commit by the rules of the group's kind. Sets the error of each partition that the member may not commit,
 * and returns the error for the whole request. */
static int16_t check_commit(struct group *group, const struct offset_commit_request *request, bool transactional,
                            const struct group_wait *wait, const struct group_step *step)
{
    struct group_commit commit = {.member_id = request->member_id,
                                  .instance_id = request->group_instance_id,
                                  .epoch = request->generation_id_or_member_epoch,
                                  /* TxnOffsetCommit has its own versions. */
                                  .version = transactional ? INT16_MAX : wait->version};
    struct offset_commit_response *response = wait->response;
    const int16_t error = group->ops->check_commit(group->state, &commit, step);

    for (int32_t i = 0; error == ERROR_NONE && commit.old_epoch && i < request->topics_count; i++) {
        const struct offset_commit_request_topics *topic = &request->topics[i];

        for (int32_t k = 0; k < topic->partitions_count; k++) {
            int16_t *code = &response->topics[i].partitions[k].error_code;

            if (*code == ERROR_NONE) {
                *code = group->ops->check_partition(group->state, &commit, topic->name, topic->topic_id,
                                                    topic->partitions[k].partition_index);
                *code = transactional ? transactional_error(*code) : *code;
            }
        }
    }
    return transactional ? transactional_error(error) : error;
}

/* Older producers send no member id, instance id or generation with a transactional commit. */
static bool commit_is_anonymous(const struct offset_commit_request *request)
{
    return request->generation_id_or_member_epoch < 0 && request->member_id.size == 0 &&
           request->group_instance_id.data == NULL;
}

/* Returns the error for the whole request. A client that is not a member (negative generation) may commit to a group
 * that is empty or does not exist. */
static int16_t commit_error(struct group_coordinator *groups, const struct offset_commit_request *request,
                            bool transactional, const struct group_wait *wait, const struct group_step *step)
{
    struct group *group = group_table_find(&groups->table, request->group_id);

    if (group != NULL && group->dead) {
        return ERROR_COORDINATOR_NOT_AVAILABLE; /* the client retries when the deletion is complete */
    }
    if (request->copied) {
        return (int16_t)(group != NULL && group->ops->exclusive ? ERROR_GROUP_ID_NOT_FOUND : ERROR_NONE);
    }
    if (transactional && commit_is_anonymous(request) && (group == NULL || !group->ops->exclusive)) {
        return ERROR_NONE;
    }
    if (group != NULL) {
        return check_commit(group, request, transactional, wait, step);
    }
    if (request->generation_id_or_member_epoch < 0) {
        return ERROR_NONE;
    }
    if (wait->version >= 9) {
        return copied_offsets_stranger_error(step->image);
    }
    return ERROR_ILLEGAL_GENERATION;
}

/* Checked before each batch of a copy. Offsets change in memory only when their records are committed, so a copy also
 * yields to any other write in flight and to offsets in open transactions. */
static int16_t copy_error(const struct offsets_write *commit)
{
    const struct group_coordinator *groups = commit->groups;
    const struct group *group = groups->left ? NULL : group_table_find(&groups->table, commit->request->group_id);

    if (group == NULL) {
        return ERROR_NOT_COORDINATOR;
    }
    if (pending_offsets_has_group(&groups->pending, group->id) ||
        copied_offsets_any_own(*groups->service->image, &group->offsets)) {
        return ERROR_NON_EMPTY_GROUP;
    }
    return (int16_t)(group->commits > 1 ? ERROR_INVALID_UPDATE_VERSION : ERROR_NONE);
}

/* Adds the record of the request's current entry. Returns false if the entry has an error. */
static bool commit_one(const struct offsets_write *commit, int64_t wall_ms, struct coordinator_write *write)
{
    const struct offset_commit_request *request = commit->request;
    const struct offset_commit_request_topics *topic = &request->topics[commit->topic];
    const struct offset_commit_request_topics_partitions *row = &topic->partitions[commit->partition];
    struct offset_commit_response *response = commit->wait->response;
    int16_t *error = &response->topics[commit->topic].partitions[commit->partition].error_code;
    const struct image *image = *commit->groups->service->image;
    const bool deletes = (request->copied || request->checked) && row->committed_offset < 0;
    struct committed_offset offset = {
        .origin = copied_offsets_origin(image, topic->name),
        .partition = row->partition_index,
        .leader_epoch = row->committed_leader_epoch,
        .offset = row->committed_offset,
        .commit_ms = wall_ms,
        .expire_ms = request->retention_time_ms >= 0 ? time_ms_after(wall_ms, request->retention_time_ms) : -1};
    struct writer key;
    struct writer value;

    if (*error == ERROR_NONE && row->committed_metadata.size > (size_t)commit->groups->service->offset_metadata_max) {
        *error = ERROR_OFFSET_METADATA_TOO_LARGE;
    }
    if (*error == ERROR_NONE && request->copied) {
        const struct group *group = group_table_find(&commit->groups->table, request->group_id);

        if (!copied_offsets_may_replace(image, &group->offsets, topic->name, row->partition_index, row->expected)) {
            *error = ERROR_INVALID_UPDATE_VERSION;
        } else if (deletes && !group_status(group).empty) {
            *error = ERROR_NON_EMPTY_GROUP; /* it has moved here, and was then deleted at the source */
        }
        offset.origin =
            copied_offsets_copy_origin(image, &group->offsets, topic->name, offset.partition, offset.offset);
    }
    if (*error != ERROR_NONE) {
        return false;
    }
    writer_init(&key);
    writer_init(&value);
    if (deletes) {
        group_record_no_offset(request->group_id, topic->name, row->partition_index, &key);
    } else {
        group_record_of_offset(request->group_id, topic->name, topic->topic_id, &offset, row->committed_metadata, &key,
                               &value);
    }
    coordinator_write_add(write, buffer_bytes(&key.buffer), deletes ? BYTES_NULL : buffer_bytes(&value.buffer));
    writer_deinit(&key);
    writer_deinit(&value);
    return true;
}

/* Adds records until the batch is full or the request is exhausted. Returns the number added. */
static int32_t commit_part(struct offsets_write *commit, struct coordinator_write *write)
{
    const struct offset_commit_request *request = commit->request;
    const int64_t wall_ms = env_latest_ms(commit->groups->service->env);
    int32_t count = 0;

    for (; commit->topic < request->topics_count; commit->topic++) {
        for (; commit->partition < request->topics[commit->topic].partitions_count; commit->partition++) {
            if (count == GROUP_COMMITS_PER_BATCH) {
                return count;
            }
            count += commit_one(commit, wall_ms, write) ? 1 : 0;
        }
        commit->partition = 0;
    }
    return count;
}

static void commit_end(struct offsets_write *commit, int16_t error)
{
    struct group_coordinator *groups = commit->groups;
    struct group *group = groups->left ? NULL : group_table_find(&groups->table, commit->request->group_id);

    if (group != NULL) {
        group->commits--;
    }
    commit_answer(groups, commit->wait, error);
    memory_free(commit);
}

static void commit_written(void *context, int16_t error);

static void commit_continue(struct offsets_write *commit)
{
    struct coordinator *coordinator = commit->groups->coordinator;
    int16_t error = commit->wait->check_write != NULL ? commit->wait->check_write(commit->wait) : ERROR_NONE;
    struct coordinator_write *write =
        commit->producer_id < 0 ? coordinator_write_begin(coordinator)
                                : coordinator_write_begin_in(coordinator, commit->producer_id, commit->producer_epoch);

    if (error == ERROR_NONE && commit->request->copied) {
        error = copy_error(commit);
    }
    if (error != ERROR_NONE || commit_part(commit, write) == 0) {
        coordinator_write_drop(write);
        commit_end(commit, error);
        return;
    }
    coordinator_write_commit(write, commit_written, commit);
}

static void commit_written(void *context, int16_t error)
{
    struct offsets_write *commit = context;

    if (error != ERROR_NONE || commit->topic == commit->request->topics_count) {
        commit_end(commit, error);
    } else {
        commit_continue(commit);
    }
}

void group_coordinator_commit(struct group_coordinator *groups, const struct offset_commit_request *request,
                              int64_t producer_id, int16_t producer_epoch, struct group_wait *wait)
{
    struct offsets_write *commit;
    struct group_step step;
    int16_t error;

    group_step_begin(groups, &step);
    error = commit_error(groups, request, producer_id >= 0, wait, &step);
    if (error != ERROR_NONE) {
        commit_answer(groups, wait, error);
        return;
    }
    struct group *group = group_table_make(&groups->table, request->group_id, step.wall_ms);

    group->commits++;
    group_baselines_on_commit(groups, group, request, wait->response);
    commit = memory_alloc(sizeof(*commit));
    *commit = (struct offsets_write){.groups = groups,
                                      .request = request,
                                      .wait = wait,
                                      .producer_id = producer_id,
                                      .producer_epoch = producer_epoch};
    commit_continue(commit);
}

void group_coordinator_end_transaction(struct group_coordinator *groups, const struct transaction_marker *marker,
                                       void (*done)(void *context, int16_t error), void *context)
{
    coordinator_write_marker(groups->coordinator, marker, done, context);
}

/* --- OffsetFetch --- */

static void fetch_offset(const struct committed_offset *offset, int32_t partition, struct arena *arena,
                         struct offset_fetch_response_groups_topics_partitions *answer)
{
    offset_fetch_response_groups_topics_partitions_init(answer);
    answer->partition_index = partition;
    answer->committed_offset = -1;
    answer->metadata = STRING("");
    if (offset != NULL) {
        answer->committed_offset = offset->offset;
        answer->committed_leader_epoch = offset->leader_epoch;
        answer->metadata = arena_copy_string(arena, (struct string){offset->metadata, offset->metadata_size});
    }
}

/* The partition's committed offset, or NULL if there is none or it belongs to an earlier topic of the same name.
 * `topic` may be NULL. */
static const struct committed_offset *fetch_partition(const struct committed_topic *topic, struct uuid topic_id,
                                                      int32_t partition)
{
    const struct committed_offset *offset = topic != NULL ? committed_topic_find(topic, partition) : NULL;

    return offset != NULL && committed_offset_is_for(offset, topic_id) ? offset : NULL;
}

static void fetch_implied(int32_t partition, struct offset_fetch_response_groups_topics_partitions *answer)
{
    fetch_offset(NULL, partition, NULL, answer);
    answer->committed_offset = 0;
}

/* NULL if the group has none for the topic. `group` may be NULL, and the id of a topic that does not exist is zero. */
static const struct baseline *fetch_baseline(const struct group *group, struct string name, struct uuid topic_id)
{
    return group != NULL && !uuid_is_zero(topic_id) ? baselines_find(&group->baselines, name, topic_id) : NULL;
}

static void fetch_named(const struct group *group, const struct offset_fetch_request_groups *request, bool implied,
                        struct offset_fetch_response_groups *response, struct arena *arena)
{
    response->topics_count = request->topics_count;
    response->topics = arena_need(arena, (size_t)request->topics_count, sizeof(*response->topics));
    for (int32_t i = 0; i < request->topics_count; i++) {
        const struct offset_fetch_request_groups_topics *wanted = &request->topics[i];
        struct offset_fetch_response_groups_topics *answer = &response->topics[i];
        const struct committed_topic *topic =
            group != NULL && !uuid_is_zero(wanted->topic_id) ? group_offsets_topic(&group->offsets, wanted->name)
                                                             : NULL;
        const struct baseline *baseline = implied ? fetch_baseline(group, wanted->name, wanted->topic_id) : NULL;

        offset_fetch_response_groups_topics_init(answer);
        answer->name = wanted->name;
        answer->topic_id = wanted->topic_id;
        answer->partitions_count = wanted->partition_indexes_count;
        answer->partitions = arena_need(arena, (size_t)answer->partitions_count, sizeof(*answer->partitions));
        for (int32_t k = 0; k < answer->partitions_count; k++) {
            const int32_t partition = wanted->partition_indexes[k];

            if (baseline_implies(baseline, topic, partition)) {
                fetch_implied(partition, &answer->partitions[k]);
            } else {
                fetch_offset(fetch_partition(topic, wanted->topic_id, partition), partition, arena,
                             &answer->partitions[k]);
            }
        }
    }
}

/* Adds the topic to the response if the group has offsets in it. Those of a deleted topic are omitted: their tombstones
 * may not have been written yet. */
static void fetch_topic(const struct group *group, const struct image *image, struct string name, bool implied,
                        struct offset_fetch_response_groups *response, struct arena *arena)
{
    struct offset_fetch_response_groups_topics *answer = &response->topics[response->topics_count];
    const struct committed_topic *topic = group_offsets_topic(&group->offsets, name);
    const struct topic_image *present = image_topic_by_name(image, name);
    const struct committed_offset *offset;
    size_t next = 0;

    if (present == NULL) {
        return;
    }
    const struct baseline *baseline = implied ? fetch_baseline(group, name, topic_image_id(present)) : NULL;
    const int32_t first = baseline_next_implied(baseline, topic, image, 0);
    const size_t implied_max = first >= 0 ? (size_t)(topic_image_partition_count(present) - first) : 0;

    offset_fetch_response_groups_topics_init(answer);
    answer->name = arena_copy_string(arena, name);
    answer->topic_id = topic_image_id(present);
    answer->partitions =
        arena_need(arena, (topic != NULL ? topic->partitions.count : 0) + implied_max, sizeof(*answer->partitions));
    while (topic != NULL && (offset = map_next(&topic->partitions, &next)) != NULL) {
        if (committed_offset_is_for(offset, answer->topic_id)) {
            fetch_offset(offset, offset->partition, arena, &answer->partitions[answer->partitions_count++]);
        }
    }
    for (int32_t i = first; i >= 0; i = baseline_next_implied(baseline, topic, image, i + 1)) {
        fetch_implied(i, &answer->partitions[answer->partitions_count++]);
    }
    response->topics_count += answer->partitions_count > 0 ? 1 : 0;
}

static void fetch_all(const struct group *group, const struct image *image, bool implied,
                      struct offset_fetch_response_groups *response, struct arena *arena)
{
    size_t at = 0;

    if (group == NULL) {
        return;
    }
    response->topics =
        arena_need(arena, group->offsets.topics.count + group->baselines.topics.count, sizeof(*response->topics));
    for (const struct committed_topic *topic; (topic = map_next(&group->offsets.topics, &at)) != NULL;) {
        fetch_topic(group, image, topic->name, implied, response, arena);
    }
    at = 0;
    for (const struct baseline *baseline; (baseline = map_next(&group->baselines.topics, &at)) != NULL;) {
        if (group_offsets_topic(&group->offsets, baseline->topic) == NULL) {
            fetch_topic(group, image, baseline->topic, implied, response, arena);
        }
    }
}

void group_coordinator_fetch(struct group_coordinator *groups, const struct offset_fetch_request_groups *request,
                             bool implied, struct offset_fetch_response_groups *response, struct arena *arena)
{
    const struct group *group = group_table_find(&groups->table, request->group_id);

    if (group != NULL && group->ops->check_fetch != NULL) {
        response->error_code = group->ops->check_fetch(group->state, request->member_id, request->member_epoch);
    }
    if (response->error_code != ERROR_NONE) {
        return;
    }
    /* A consumer that was told of no offset would reset its position. */
    if (group != NULL && undeleted_offsets_pending(*groups->service->image, &group->offsets)) {
        response->error_code = ERROR_COORDINATOR_LOAD_IN_PROGRESS;
        group_expiry_hasten(groups);
        return;
    }
    if (request->topics_count < 0) {
        fetch_all(group, *groups->service->image, implied, response, arena);
    } else {
        fetch_named(group, request, implied, response, arena);
    }
}

bool group_coordinator_implies(const struct group_coordinator *groups, struct string group_id,
                               const struct offset_fetch_response_groups_topics *topic, int32_t partition)
{
    const struct group *group = group_table_find(&groups->table, group_id);
    const struct baseline *baseline = fetch_baseline(group, topic->name, topic->topic_id);

    return baseline != NULL && baseline_implies(baseline, group_offsets_topic(&group->offsets, topic->name), partition);
}

void group_coordinator_mark_own(const struct group_coordinator *groups, struct offset_fetch_response_groups *response)
{
    const struct group *group = group_table_find(&groups->table, response->group_id);

    for (int32_t i = 0; group != NULL && i < response->topics_count; i++) {
        const struct offset_fetch_response_groups_topics *answer = &response->topics[i];
        const struct committed_topic *topic = group_offsets_topic(&group->offsets, answer->name);

        for (int32_t k = 0; k < answer->partitions_count; k++) {
            const struct committed_offset *offset =
                fetch_partition(topic, answer->topic_id, answer->partitions[k].partition_index);

            answer->partitions[k].own =
                offset != NULL && copied_offsets_is_own(*groups->service->image, answer->name, offset);
            answer->partitions[k].outdated =
                offset != NULL && offset->origin != OFFSET_ORIGIN_COPY && !answer->partitions[k].own;
        }
    }
}

struct fetch_confirmation {
    struct confirm_wait confirm;
    struct group_service *service;
    struct group_wait *wait;
};

static void fetch_confirmed(struct confirm_wait *confirm, int16_t error)
{
    const struct fetch_confirmation *confirmation = CONTAINER_OF(confirm, struct fetch_confirmation, confirm);

    *(int16_t *)confirmation->wait->response = error;
    group_respond(confirmation->service, confirmation->wait);
}

void group_coordinator_confirm(struct group_coordinator *groups, struct group_wait *wait)
{
    struct fetch_confirmation *confirmation = arena_need(wait->arena, 1, sizeof(*confirmation));

    *confirmation =
        (struct fetch_confirmation){.confirm.done = fetch_confirmed, .service = groups->service, .wait = wait};
    coordinator_confirm(groups->coordinator, &confirmation->confirm);
}

void group_coordinator_mark_unstable(const struct group_coordinator *groups,
                                     struct offset_fetch_response_groups *response)
{
    for (int32_t i = 0; i < response->topics_count; i++) {
        const struct offset_fetch_response_groups_topics *topic = &response->topics[i];

        for (int32_t k = 0; k < topic->partitions_count; k++) {
            struct offset_fetch_response_groups_topics_partitions *row = &topic->partitions[k];

            if (topic->name.data != NULL &&
                pending_offsets_has(&groups->pending, response->group_id, topic->name, row->partition_index)) {
                row->error_code = ERROR_UNSTABLE_OFFSET_COMMIT;
                row->committed_offset = -1;
                row->committed_leader_epoch = -1;
                row->metadata = STRING("");
            }
        }
    }
}

/* The rules of a consumer group: heartbeats, the group epoch, commit validation and timeouts. */
#include "storage-node/coordinator/group/consumer/consumer_group.h"

#include "common/base/memory.h"
#include "common/wire/error.h"
#include "storage-node/coordinator/group/consumer/consumer_classic.h"
#include "storage-node/coordinator/group/consumer/consumer_records.h"

static const char *const ASSIGNOR_NAMES[ASSIGNOR_COUNT] = {[ASSIGNOR_UNIFORM] = "uniform", [ASSIGNOR_RANGE] = "range"};

const char *consumer_assignor_name(enum consumer_assignor assignor)
{
    return ASSIGNOR_NAMES[assignor];
}

enum consumer_assignor consumer_group_assignor(const struct consumer_group *group, enum consumer_assignor standard)
{
    if (group->assignors[ASSIGNOR_UNIFORM] == 0 && group->assignors[ASSIGNOR_RANGE] == 0) {
        return standard;
    }
    return group->assignors[ASSIGNOR_RANGE] > group->assignors[ASSIGNOR_UNIFORM] ? ASSIGNOR_RANGE : ASSIGNOR_UNIFORM;
}

/* From this version of OffsetCommit on, a member can send its member epoch. */
#define COMMIT_MEMBER_EPOCH_VERSION 9

/* The context of one heartbeat. */
struct beat {
    struct consumer_group *group;
    const struct consumer_group_heartbeat_request *request;
    const struct group_client *client;
    struct consumer_group_heartbeat_response *response;
    struct arena *arena;
    struct group_step *step;
    struct heartbeat_error error;
    const struct member_assignment *owned; /* the partitions that the member reported; NULL: not sent */
    struct consumer_member *member;
    bool fresh;    /* the member joined with this heartbeat */
    bool replaced; /* the member joined by replacing a static member */
};

/* --- the group epoch --- */

/* An order-independent hash of the subscribed topics' ids and partition counts. */
static uint64_t topics_hash(const struct consumer_group *group, const struct image *image)
{
    const struct read_topic *topic;
    uint64_t hash = 0;
    size_t at = 0;

    while ((topic = map_next(&group->reads, &at)) != NULL) {
        hash += epoch_topic_hash(image, topic->name);
    }
    return hash;
}

/* Bumps the group epoch if `bump` is set, or if a subscribed topic was created, deleted or given more partitions. */
static void refresh_epoch(struct consumer_group *group, bool bump, const struct group_step *step)
{
    uint64_t hash;

    if (!bump && group->base.topics_offset == image_offset(step->image)) {
        return;
    }
    hash = topics_hash(group, step->image);
    group->base.topics_offset = image_offset(step->image);
    if (bump || hash != group->base.topics_hash) {
        group->base.topics_hash = hash;
        epoch_group_bump(&group->base);
    }
}

void consumer_group_changed(struct consumer_group *group, const struct group_step *step)
{
    refresh_epoch(group, true, step);
}

/* Follows the growth of Kafka's table of members, on which the assignment order depends. */
static void grow_member_buckets(struct consumer_group *group)
{
    while ((uint64_t)group->base.member_count * 3 > (uint64_t)group->places * 4) {
        group->places *= 2;
    }
}

bool consumer_group_advance(struct consumer_group *group, struct consumer_member *member, bool fresh, bool replaced,
                            bool reads_other, const struct member_assignment *owned, const struct group_step *step)
{
    refresh_epoch(group, reads_other, step);
    if (group->base.assignment_epoch < group->base.epoch &&
        epoch_group_may_assign(&group->base, step->consumer->assignment_interval_ms, step->wall_ms)) {
        consumer_group_assign(group, fresh ? member : NULL, replaced, step);
    }
    grow_member_buckets(group);
    return consumer_member_reconcile(group, member, owned, reads_other, step);
}

/* --- finding the member --- */

/* The partitions that the member reports as owned, sorted; NULL if the request omits them. */
static const struct member_assignment *beat_owned(const struct consumer_group_heartbeat_request *request,
                                                  struct arena *arena)
{
    struct assigned_topic *topics;

    if (request->topic_partitions_count < 0) {
        return NULL;
    }
    topics = arena_need(arena, (size_t)request->topic_partitions_count, sizeof(*topics));
    for (int32_t i = 0; i < request->topic_partitions_count; i++) {
        topics[i] = (struct assigned_topic){.id = request->topic_partitions[i].topic_id,
                                            .count = request->topic_partitions[i].partitions_count,
                                            .partitions = request->topic_partitions[i].partitions};
    }
    return assignment_sort(topics, request->topic_partitions_count, arena);
}

static struct string new_member_id(const struct beat *beat)
{
    char text[UUID_TEXT_SIZE + 1];

    return arena_copy_string(beat->arena, string_of(uuid_format(beat->step->unique, text)));
}

static bool beat_find_member(struct beat *beat)
{
    const struct consumer_group_heartbeat_request *request = beat->request;
    const bool joins = request->member_epoch == MEMBER_EPOCH_JOIN;
    const struct string id = request->member_id.size > 0 ? request->member_id : new_member_id(beat);
    struct consumer_member *same = epoch_member_find(&beat->group->base, id);

    beat->member =
        request->instance_id.data != NULL ? epoch_member_find_static(&beat->group->base, request->instance_id) : same;
    if (joins && beat->member == NULL) {
        beat->fresh = same == NULL;
        beat->member = same != NULL
                           ? same
                           : epoch_group_admit(&beat->group->base, id, beat->step->consumer->size_max, &beat->error);
        return beat->member != NULL;
    }
    if (joins && same == NULL) {
        beat->fresh = beat->replaced = true;
        /* A member of the classic protocol cannot say that it leaves for a restart. */
        return epoch_member_take_over(&beat->member->base, id, beat->member->classic != NULL, &beat->error);
    }
    same = epoch_group_identify(&beat->group->base, request->group_id, id, request->instance_id, &beat->error);
    return same != NULL &&
           epoch_member_check_epoch(&same->base, request->member_epoch,
                                    beat->owned != NULL && assignment_within(beat->owned, same->assigned),
                                    &beat->error);
}

/* --- updating the member --- */

/* Returns whether the member's metadata changed, and sets `*reads_other` if its subscription did. */
static bool beat_update_member(const struct beat *beat, bool *reads_other)
{
    const struct consumer_group_heartbeat_request *request = beat->request;
    struct consumer_group *group = beat->group;
    struct consumer_member *member = beat->member;
    bool changed = epoch_member_update(&member->base, request->rack_id, request->rebalance_timeout_ms, beat->client);

    if (request->instance_id.data != NULL) {
        changed |= epoch_member_set_instance(&member->base, request->instance_id);
    }
    if (request->server_assignor.data != NULL) {
        changed |= consumer_member_set_assignor(group, member, request->server_assignor);
    }
    if (member->classic != NULL) {
        consumer_member_set_classic(group, member, NULL, 0, 0);
        changed = true;
    }
    *reads_other = false;
    if (request->subscribed_topic_names_count >= 0) {
        *reads_other |= consumer_member_set_topics(group, member, request->subscribed_topic_names,
                                                   request->subscribed_topic_names_count);
    }
    if (request->subscribed_topic_regex.data != NULL) {
        *reads_other |= consumer_member_set_pattern(group, member, request->subscribed_topic_regex);
    }
    return changed || *reads_other;
}

static void beat_show_assignment(const struct beat *beat)
{
    const struct member_assignment *assigned = beat->member->assigned;
    const int32_t count = assignment_topic_count(assigned);
    struct consumer_group_heartbeat_response_assignment *answer = arena_need(beat->arena, 1, sizeof(*answer));

    consumer_group_heartbeat_response_assignment_init(answer);
    answer->topic_partitions = arena_need(beat->arena, (size_t)count, sizeof(*answer->topic_partitions));
    answer->topic_partitions_count = count;
    for (int32_t i = 0; i < count; i++) {
        const struct assigned_topic *topic = &assigned->topics[i];
        int32_t *partitions = assigned_topic_copy(topic, beat->arena);

        answer->topic_partitions[i] = (struct consumer_group_heartbeat_response_assignment_topic_partitions){
            .topic_id = topic->id, .partitions_count = topic->count, .partitions = partitions};
    }
    beat->response->assignment = answer;
}

/* Whether this is a full request, which a member sends when it joins or after an error such as a lost response. The
 * response must then include the assignment even if it is unchanged. */
static bool is_full_request(const struct consumer_group_heartbeat_request *request)
{
    return request->member_epoch == MEMBER_EPOCH_JOIN ||
           (request->rebalance_timeout_ms != -1 && request->topic_partitions_count >= 0 &&
            (request->subscribed_topic_names_count >= 0 || request->subscribed_topic_regex.data != NULL));
}

/* --- leaving --- */

static void member_leave_for_now(struct consumer_group *group, struct consumer_member *member)
{
    struct member_assignment *kept =
        member->assigned != NULL ? assignment_make(member->assigned->topics, member->assigned->count) : NULL;

    epoch_member_go_away(&member->base, kept);
    consumer_member_set_assignment(group, member, kept, NULL);
}

static void beat_leave(struct beat *beat)
{
    const struct consumer_group_heartbeat_request *request = beat->request;

    beat->member = epoch_group_identify(&beat->group->base, request->group_id, request->member_id,
                                        request->instance_id, &beat->error);
    if (beat->member == NULL) {
        return;
    }
    if (request->member_epoch == MEMBER_EPOCH_AWAY) {
        member_leave_for_now(beat->group, beat->member);
    } else {
        epoch_member_remove(&beat->member->base);
        refresh_epoch(beat->group, true, beat->step);
    }
    beat->response->member_id = request->member_id;
    beat->response->member_epoch = request->member_epoch;
}

void consumer_group_heartbeat(struct consumer_group *group, const struct consumer_group_heartbeat_request *request,
                              const struct group_client *client, struct consumer_group_heartbeat_response *response,
                              struct arena *arena, struct group_step *step)
{
    struct beat beat = {.group = group, .request = request, .client = client, .response = response, .arena = arena,
                        .step = step, .owned = beat_owned(request, arena)};
    bool reads_other;

    beat.error = (struct heartbeat_error){&response->error_code, &response->error_message, arena};
    if (request->member_epoch < 0) {
        beat_leave(&beat);
        return;
    }
    if (!beat_find_member(&beat)) {
        return;
    }
    if (beat_update_member(&beat, &reads_other)) {
        epoch_member_changed(&beat.member->base, MEMBER_CHANGE_METADATA);
    }
    if (consumer_group_advance(group, beat.member, beat.fresh, beat.replaced, reads_other, beat.owned, step) ||
        is_full_request(request)) {
        beat_show_assignment(&beat);
    }
    epoch_member_renew_session(&beat.member->base, step->consumer->session_timeout_ms, step->now_ms);
    response->member_id = arena_copy_string(arena, beat.member->base.id);
    response->member_epoch = beat.member->base.epoch;
    response->heartbeat_interval_ms =
        epoch_member_heartbeat_ms(&beat.member->base, step->consumer->heartbeat_interval_ms);
}

/* --- the table of operations --- */

static int16_t check_commit(void *state, struct group_commit *commit, const struct group_step *step)
{
    const struct consumer_member *member = epoch_member_find(state, commit->member_id);

    if (member != NULL && member->classic == NULL && commit->version < COMMIT_MEMBER_EPOCH_VERSION) {
        return ERROR_UNSUPPORTED_VERSION;
    }
    return epoch_group_check_commit(state, commit, step);
}

static int16_t check_partition(const void *state, const struct group_commit *commit, struct string topic,
                               struct uuid topic_id, int32_t partition)
{
    const struct consumer_member *member = epoch_member_find(state, commit->member_id);

    (void)topic;
    return assignment_has_since(member->assigned, topic_id, partition, commit->epoch) ||
                   assignment_has_since(member->revoking, topic_id, partition, commit->epoch)
               ? ERROR_NONE
               : member->base.stale_error;
}

static void tick(void *state, struct group_step *step)
{
    if (epoch_group_expire(state, step->now_ms) > 0) {
        consumer_group_changed(state, step);
    }
}

static void begin(void *state, const struct group_step *step)
{
    struct consumer_group *group = state;

    epoch_group_begin(&group->base, step->now_ms);
    LIST_EACH(link, &group->base.members)
    {
        struct consumer_member *member = LIST_ENTRY(link, struct consumer_member, base.link);
        const int32_t timeout_ms =
            member->classic != NULL ? member->classic_session_timeout_ms : step->consumer->session_timeout_ms;

        epoch_member_renew_session(&member->base, timeout_ms, step->now_ms);
    }
    grow_member_buckets(group);
}

static void consumer_list_topics(const void *state, struct buffer *names)
{
    const struct consumer_group *group = state;
    size_t at = 0;

    for (const struct read_topic *topic; (topic = map_next(&group->reads, &at)) != NULL;) {
        buffer_append(names, &topic->name, sizeof(topic->name));
    }
}

const struct group_ops CONSUMER_GROUP_OPS = {
    .name = "consumer",
    .group_record = CONSUMER_RECORD_GROUP,
    .destroy = consumer_group_destroy,
    .begin = begin,
    .tick = tick,
    .status = epoch_group_status,
    .state_name = epoch_group_state_name,
    .subscribes = consumer_group_reads,
    .list_topics = consumer_list_topics,
    .check_commit = check_commit,
    .join = consumer_group_join_classic,
    .sync = consumer_group_sync_classic,
    .heartbeat = consumer_group_heartbeat_classic,
    .leave = consumer_group_leave_classic,
    .group_keys = RECORD_TYPE_BIT(CONSUMER_RECORD_GROUP) | RECORD_TYPE_BIT(CONSUMER_RECORD_TOPICS) |
                  RECORD_TYPE_BIT(CONSUMER_RECORD_TARGET),
    .named_keys = RECORD_TYPE_BIT(CONSUMER_RECORD_MEMBER) | RECORD_TYPE_BIT(CONSUMER_RECORD_MEMBER_TARGET) |
                  RECORD_TYPE_BIT(CONSUMER_RECORD_CURRENT) | RECORD_TYPE_BIT(CONSUMER_RECORD_PATTERN),
    .create = consumer_group_create,
    .check_partition = check_partition,
    .check_fetch = epoch_group_check_fetch,
    .is_dirty = consumer_group_is_dirty,
    .mark_dirty = consumer_group_mark_dirty,
    .write = consumer_group_write,
    .erase = consumer_group_erase,
    .replay = consumer_group_replay,
};

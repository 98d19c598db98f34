/* The rules of a streams group: heartbeats, the group epoch, commit validation and timeouts. */
#include "storage-node/coordinator/group/streams/streams_group.h"

#include "common/base/hash.h"
#include "common/base/memory.h"
#include "common/wire/error.h"
#include "storage-node/coordinator/group/streams/streams_records.h"
#include "storage-node/coordinator/runtime/owned_string.h"

/* The highest start of the endpoint information epoch; it leaves as many values for increments. */
#define ENDPOINTS_EPOCH_START_MAX (INT32_MAX / 2)

/* The context of one heartbeat. */
struct beat {
    struct streams_group *group;
    const struct streams_group_heartbeat_request *request;
    const struct group_client *client;
    const struct streams_limits *limits;
    struct streams_group_heartbeat_response *response;
    struct arena *arena;
    struct group_step *step;
    struct heartbeat_error error;
    const struct streams_tasks *owned; /* the tasks that the member reported; NULL: not sent */
    struct streams_member *member;
    bool delayed; /* a new target assignment is needed but postponed */
};

/* --- the group epoch --- */

/* Recomputes the plan if it is missing or the topology's topics have changed, and bumps the group epoch on a change. */
static void refresh_plan(struct streams_group *group, const struct group_step *step)
{
    const int64_t offset = image_offset(step->image);
    uint64_t hash;
    int32_t validated;

    if (group->plan != NULL && group->base.topics_offset == offset) {
        return;
    }
    hash = streams_topics_hash(group->topology, step->image);
    group->base.topics_offset = offset;
    if (group->plan != NULL && hash == group->base.topics_hash) {
        return;
    }
    streams_plan_destroy(group->plan);
    group->plan = streams_plan_make(group->topology, step->image);
    validated = group->plan->tasks != NULL ? group->topology->value.epoch : -1;
    if (hash != group->base.topics_hash || validated != group->validated_epoch) {
        group->base.topics_hash = hash;
        group->validated_epoch = validated;
        group->endpoints_epoch++; /* a task that stays in place may have gained a partition */
        epoch_group_bump(&group->base);
    }
}

/* Computes a new target if one is needed. Returns true if the initial delay or the assignment interval postpones it. */
static bool group_maybe_assign(struct streams_group *group, const struct streams_limits *limits,
                               const struct group_step *step)
{
    if (group->base.assignment_epoch >= group->base.epoch || group->plan->tasks == NULL) {
        return false;
    }
    if (group->delay_ms > step->now_ms ||
        !epoch_group_may_assign(&group->base, limits->assignment_interval_ms, step->wall_ms)) {
        return true;
    }
    group->delay_ms = 0;
    streams_group_assign(group, limits->standby_count, step->wall_ms);
    return false;
}

/* --- finding the member --- */

/* Whether the member reports its tasks, and all of them are still assigned to it. */
static bool owns_only_assigned(const struct streams_tasks *owned, const struct streams_member *member)
{
    return owned != NULL && assignment_within(owned->by_role[TASK_ACTIVE], member->assigned.by_role[TASK_ACTIVE]) &&
           assignment_within(owned->by_role[TASK_STANDBY], member->assigned.by_role[TASK_STANDBY]);
}

/* A restarted static member inherits its predecessor's tasks. */
static bool beat_take_over(struct beat *beat)
{
    if (!epoch_member_take_over(&beat->member->base, beat->request->member_id, false, &beat->error)) {
        return false;
    }
    /* In another process they may collide with a neighbour's, so it gains them as any new member does. */
    if (!string_equal(beat->member->process_id, beat->request->process_id)) {
        streams_tasks_free(&beat->member->assigned);
    }
    return true;
}

static bool beat_find_member(struct beat *beat)
{
    const struct streams_group_heartbeat_request *request = beat->request;
    struct epoch_group *group = &beat->group->base;
    struct streams_member *same = epoch_member_find(group, request->member_id);

    beat->member = epoch_member_find_static(group, request->instance_id);
    if (request->member_epoch != MEMBER_EPOCH_JOIN || (same != NULL && beat->member != NULL)) {
        beat->member =
            epoch_group_identify(group, request->group_id, request->member_id, request->instance_id, &beat->error);
        return beat->member != NULL &&
               epoch_member_check_epoch(&beat->member->base, request->member_epoch,
                                        owns_only_assigned(beat->owned, beat->member), &beat->error);
    }
    if (beat->member != NULL) {
        return beat_take_over(beat);
    }
    if (same != NULL) {
        beat->member = same;
        return true;
    }
    beat->member = epoch_group_admit(group, request->member_id, beat->limits->size_max, &beat->error);
    if (beat->member != NULL && group->member_count == 1 && beat->limits->initial_delay_ms > 0) {
        beat->group->delay_ms = beat->step->now_ms + beat->limits->initial_delay_ms;
    }
    return beat->member != NULL;
}

/* --- applying the request --- */

static bool all_members_are_away(const struct streams_group *group)
{
    LIST_EACH(link, &group->base.members)
    {
        if (LIST_ENTRY(link, struct epoch_member, link)->epoch != MEMBER_EPOCH_AWAY) {
            return false;
        }
    }
    return true;
}

/* A group has one topology, which can be replaced only while no member runs. A topology with an older epoch is
 * ignored, and its member gets the status STALE_TOPOLOGY. */
static bool beat_take_topology(const struct beat *beat)
{
    const struct streams_group_topology_value *sent = beat->request->topology;
    struct streams_group *group = beat->group;
    struct streams_topology *topology;

    if (sent == NULL && group->topology == NULL) {
        return heartbeat_reject(&beat->error, ERROR_UNKNOWN_MEMBER_ID, STRING("The member must rejoin the group."));
    }
    if (sent == NULL || (group->topology != NULL && group->topology->value.epoch > sent->epoch)) {
        return true;
    }
    topology = streams_topology_make(sent);
    if (group->topology != NULL && streams_topology_same(topology, group->topology)) {
        streams_topology_destroy(topology);
        return true;
    }
    if (group->topology != NULL && !all_members_are_away(group)) {
        streams_topology_destroy(topology);
        return heartbeat_reject(&beat->error, ERROR_INVALID_REQUEST,
                                STRING("The group has members with a different topology. Stop them first."));
    }
    while (group->topology != NULL && group->base.member_count > 0) {
        epoch_member_remove(LIST_ENTRY(group->base.members.next, struct epoch_member, link));
    }
    streams_topology_destroy(group->topology);
    streams_plan_destroy(group->plan);
    group->topology = topology;
    group->topology_changed = true;
    group->plan = NULL;
    return true;
}

static bool update_tags(const struct beat *beat)
{
    const struct streams_group_heartbeat_request *request = beat->request;
    struct streams_tag *tags;

    if (request->client_tags_count < 0) {
        return false;
    }
    tags = arena_need(beat->arena, (size_t)request->client_tags_count, sizeof(*tags));
    for (int32_t i = 0; i < request->client_tags_count; i++) {
        tags[i] = (struct streams_tag){request->client_tags[i].key, request->client_tags[i].value};
    }
    return streams_member_set_tags(beat->member, tags, request->client_tags_count);
}

static bool update_endpoint(const struct beat *beat)
{
    const struct streams_group_heartbeat_request_user_endpoint *endpoint = beat->request->user_endpoint;
    struct streams_member *member = beat->member;
    bool changed;

    if (endpoint == NULL) {
        return false;
    }
    changed = set_string(&member->endpoint_host, endpoint->host);
    changed |= member->endpoint_port != endpoint->port;
    member->endpoint_port = endpoint->port;
    beat->group->endpoints_epoch += changed ? 1 : 0;
    return changed;
}

static bool beat_update_member(const struct beat *beat)
{
    const struct streams_group_heartbeat_request *request = beat->request;
    struct streams_member *member = beat->member;
    bool changed = update_tags(beat);

    changed |= epoch_member_update(&member->base, request->rack_id, request->rebalance_timeout_ms, beat->client);
    if (request->instance_id.data != NULL) {
        changed |= epoch_member_set_instance(&member->base, request->instance_id);
    }
    if (request->process_id.data != NULL) {
        changed |= set_string(&member->process_id, request->process_id);
    }
    changed |= update_endpoint(beat);
    if (request->topology != NULL && request->topology->epoch != member->topology_epoch) {
        member->topology_epoch = request->topology->epoch;
        changed = true;
    }
    return changed;
}

/* --- building the response --- */

static void beat_add_status(const struct beat *beat, enum streams_status status, struct string detail)
{
    struct streams_group_heartbeat_response *response = beat->response;

    response->status[response->status_count].status_code = (int8_t)status;
    response->status[response->status_count++].status_detail = detail;
}

static void beat_show_status(const struct beat *beat)
{
    const struct streams_group *group = beat->group;
    const int32_t epoch = group->topology->value.epoch;

    beat->response->status = arena_need(beat->arena, 4, sizeof(*beat->response->status));
    if (beat->member->topology_epoch < epoch) {
        beat_add_status(beat, STREAMS_STATUS_STALE_TOPOLOGY,
                         arena_format(beat->arena,
                                      "The member's topology epoch %d is behind the group's topology epoch %d.",
                                      beat->member->topology_epoch, epoch));
    }
    if (group->plan->status >= 0) {
        beat_add_status(beat, (enum streams_status)group->plan->status,
                         arena_copy_string(beat->arena, group->plan->detail));
    }
    if (beat->delayed) {
        beat_add_status(beat, STREAMS_STATUS_ASSIGNMENT_DELAYED,
                         STRING("The assignment is delayed so that more members can join."));
    }
    if (group->stopper.data != NULL) {
        beat_add_status(beat, STREAMS_STATUS_SHUTDOWN,
                         arena_format(beat->arena, "Member %.*s requested the shutdown of the application.",
                                      STRING_ARGS(group->stopper)));
    }
}

static struct streams_group_heartbeat_response_active_tasks *show_tasks(const struct member_assignment *tasks,
                                                                        struct arena *arena, int32_t *count)
{
    struct streams_group_heartbeat_response_active_tasks *rows;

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

static void beat_show_tasks(const struct beat *beat)
{
    struct streams_group_heartbeat_response *response = beat->response;
    const struct streams_tasks *assigned = &beat->member->assigned;

    response->active_tasks = show_tasks(assigned->by_role[TASK_ACTIVE], beat->arena, &response->active_tasks_count);
    response->standby_tasks = show_tasks(assigned->by_role[TASK_STANDBY], beat->arena, &response->standby_tasks_count);
    response->warmup_tasks_count = 0;
}

/* Sends the endpoints unless the member echoes their current epoch. That epoch is not persisted, and a member may bring
 * one from the previous coordinator or from a deleted group of the same name. If every count began at 0, such an epoch
 * could equal the current one and the member would keep outdated endpoints, so each count has a random start. */
static void beat_show_endpoints(const struct beat *beat)
{
    struct streams_group *group = beat->group;

    if (!group->endpoints_epoch_drawn) {
        const uint64_t random = hash_bytes(beat->step->unique.data, sizeof(beat->step->unique.data));

        group->endpoints_epoch = 1 + (int32_t)(random % ENDPOINTS_EPOCH_START_MAX);
        group->endpoints_epoch_drawn = true;
    }
    beat->response->endpoint_information_epoch = group->endpoints_epoch;
    if (beat->request->endpoint_information_epoch != group->endpoints_epoch) {
        streams_group_show_endpoints(group, beat->response, beat->step->image, beat->arena);
    }
}

/* A response may have been lost if the member reports an epoch or tasks other than its current ones. The epoch alone is
 * not enough: it stays the same when the member has to revoke tasks, and when it gets tasks that others have
 * released. */
static bool beat_may_have_missed_tasks(const struct beat *beat)
{
    return beat->request->member_epoch != beat->member->base.epoch ||
           (beat->owned != NULL && !streams_tasks_same(beat->owned, &beat->member->assigned));
}

/* --- the heartbeat --- */

static void group_stop(struct streams_group *group, const struct streams_group_heartbeat_request *request)
{
    if (request->shutdown_application && group->stopper.data == NULL) {
        group->stopper = own_string(request->member_id);
    }
}

/* A shutdown request must not stop the application's next start. */
static void end_shutdown(struct streams_group *group)
{
    if (group->stopper.data != NULL && all_members_are_away(group)) {
        free_string(group->stopper);
        group->stopper = STRING_NULL;
    }
}

/* Call once for each member that has left or expired. */
static void on_member_removed(struct streams_group *group)
{
    end_shutdown(group);
    group->endpoints_epoch++;
    epoch_group_bump(&group->base);
}

static void beat_leave(struct beat *beat)
{
    const struct streams_group_heartbeat_request *request = beat->request;
    struct streams_member *member = epoch_group_identify(&beat->group->base, request->group_id, request->member_id,
                                                         request->instance_id, &beat->error);

    if (member == NULL) {
        return;
    }
    group_stop(beat->group, request);
    if (request->member_epoch == MEMBER_EPOCH_AWAY && member->base.instance_id.data != NULL) {
        streams_tasks_free(&member->revoking);
        epoch_member_go_away(&member->base, member->assigned.by_role[TASK_ACTIVE]);
        end_shutdown(beat->group);
    } else {
        epoch_member_remove(&member->base);
        on_member_removed(beat->group);
    }
    beat->response->member_id = beat->request->member_id;
    beat->response->member_epoch = beat->request->member_epoch;
}

/* Updates the plan and the target assignment. Returns false, with the error in the response, for an invalid
 * topology. */
static bool beat_plan(struct beat *beat)
{
    struct streams_group *group = beat->group;

    refresh_plan(group, beat->step);
    if (group->plan->error != ERROR_NONE) {
        return heartbeat_reject(&beat->error, group->plan->error, arena_copy_string(beat->arena, group->plan->detail));
    }
    if (beat->limits->standby_count != group->standby_count) {
        group->standby_count = beat->limits->standby_count;
        epoch_group_bump(&group->base);
    }
    beat->delayed = group_maybe_assign(group, beat->limits, beat->step);
    return true;
}

static struct streams_tasks *beat_owned(const struct streams_group_heartbeat_request *request, struct arena *arena)
{
    const struct streams_group_heartbeat_request_active_tasks *rows[] = {request->active_tasks, request->standby_tasks};
    const int32_t counts[] = {request->active_tasks_count, request->standby_tasks_count};
    struct streams_tasks *owned = arena_need(arena, 1, sizeof(*owned));

    if (counts[TASK_ACTIVE] < 0 || counts[TASK_STANDBY] < 0) {
        return NULL;
    }
    for (int role = 0; role < TASK_ROLES; role++) {
        struct assigned_topic *topics = arena_need(arena, (size_t)counts[role], sizeof(*topics));

        for (int32_t i = 0; i < counts[role]; i++) {
            topics[i].count = rows[role][i].partitions_count;
            topics[i].partitions = rows[role][i].partitions;
            if (!streams_id_pack(rows[role][i].subtopology_id, &topics[i].id)) {
                topics[i].count = 0; /* no assigned task has such an id */
            }
        }
        owned->by_role[role] = assignment_sort(topics, counts[role], arena);
    }
    return owned;
}

void streams_group_heartbeat(struct streams_group *group, const struct streams_group_heartbeat_request *request,
                             const struct group_client *client, struct streams_group_heartbeat_response *response,
                             struct arena *arena, struct group_step *step)
{
    const struct streams_limits *limits = step->streams;
    struct beat beat = {.group = group, .request = request, .client = client, .limits = limits, .response = response,
                        .arena = arena, .step = step, .owned = beat_owned(request, arena)};
    bool moved;

    beat.error = (struct heartbeat_error){&response->error_code, &response->error_message, arena};
    if (request->member_epoch < 0) {
        beat_leave(&beat);
        return;
    }
    if (!beat_take_topology(&beat) || !beat_find_member(&beat)) {
        return;
    }
    if (beat_update_member(&beat)) {
        epoch_member_changed(&beat.member->base, MEMBER_CHANGE_METADATA);
        epoch_group_bump(&group->base);
    }
    epoch_member_renew_session(&beat.member->base, limits->session_timeout_ms, step->now_ms);
    group_stop(group, request);
    if (!beat_plan(&beat)) {
        return;
    }
    moved = streams_member_reconcile(group, beat.member, beat.owned, step->now_ms);
    group->endpoints_epoch += moved && beat.member->endpoint_host.data != NULL ? 1 : 0;
    if (moved || request->member_epoch == MEMBER_EPOCH_JOIN || beat_may_have_missed_tasks(&beat)) {
        beat_show_tasks(&beat);
    }
    beat_show_status(&beat);
    response->member_id = arena_copy_string(arena, beat.member->base.id);
    response->member_epoch = beat.member->base.epoch;
    response->heartbeat_interval_ms = epoch_member_heartbeat_ms(&beat.member->base, limits->heartbeat_interval_ms);
    beat_show_endpoints(&beat);
}

/* --- the table of operations --- */

/* Whether one of the tasks reads the partition and was assigned no later than `epoch`. */
static bool tasks_read(const struct streams_group *group, const struct member_assignment *tasks, int32_t epoch,
                       struct string topic, int32_t partition)
{
    for (int32_t i = 0; i < group->topology->value.subtopologies_count; i++) {
        const struct streams_group_topology_value_subtopologies *part = &group->topology->value.subtopologies[i];
        struct uuid id;

        if (streams_part_reads(part, topic) && streams_id_pack(part->subtopology_id, &id) &&
            assignment_has_since(tasks, id, partition, epoch)) {
            return true;
        }
    }
    return false;
}

/* A member owns a partition if one of its active tasks reads it. */
static int16_t check_partition(const void *state, const struct group_commit *commit, struct string topic,
                               struct uuid topic_id, int32_t partition)
{
    const struct streams_group *group = state;
    const struct streams_member *member = epoch_member_find(&group->base, commit->member_id);

    (void)topic_id;
    return group->topology != NULL &&
                   (tasks_read(group, member->assigned.by_role[TASK_ACTIVE], commit->epoch, topic, partition) ||
                    tasks_read(group, member->revoking.by_role[TASK_ACTIVE], commit->epoch, topic, partition))
               ? ERROR_NONE
               : ERROR_STALE_MEMBER_EPOCH;
}

static void tick(void *state, struct group_step *step)
{
    for (int32_t expired = epoch_group_expire(state, step->now_ms); expired > 0; expired--) {
        on_member_removed(state);
    }
}

static void begin(void *state, const struct group_step *step)
{
    struct epoch_group *group = state;

    epoch_group_begin(group, step->now_ms);
    LIST_EACH(link, &group->members)
    {
        epoch_member_renew_session(LIST_ENTRY(link, struct epoch_member, link), step->streams->session_timeout_ms,
                                   step->now_ms);
    }
}

static bool subscribes(const void *state, struct string topic)
{
    const struct streams_group *group = state;

    return group->base.member_count > 0 && group->topology != NULL && streams_topology_reads(group->topology, topic);
}

static void list_topics(const void *state, struct buffer *names)
{
    const struct streams_group *group = state;

    for (int32_t i = 0; group->base.member_count > 0 && group->topology != NULL &&
                        i < group->topology->value.subtopologies_count; i++) {
        const struct streams_group_topology_value_subtopologies *part = &group->topology->value.subtopologies[i];

        for (int32_t k = 0; k < streams_part_input_count(part); k++) {
            const struct string name = streams_part_input(part, k);

            buffer_append(names, &name, sizeof(name));
        }
    }
}

static const char *state_name(const void *state)
{
    const struct streams_group *group = state;

    return group->base.member_count > 0 && group->validated_epoch < 0 ? "NotReady" : epoch_group_state_name(state);
}

const struct group_ops STREAMS_GROUP_OPS = {
    .name = "streams",
    .group_record = STREAMS_RECORD_GROUP,
    .destroy = streams_group_destroy,
    .begin = begin,
    .tick = tick,
    .status = epoch_group_status,
    .state_name = state_name,
    .subscribes = subscribes,
    .list_topics = list_topics,
    .check_commit = epoch_group_check_commit,
    .group_keys = RECORD_TYPE_BIT(STREAMS_RECORD_GROUP) | RECORD_TYPE_BIT(STREAMS_RECORD_TARGET) |
                  RECORD_TYPE_BIT(STREAMS_RECORD_TOPOLOGY),
    .named_keys = RECORD_TYPE_BIT(STREAMS_RECORD_MEMBER) | RECORD_TYPE_BIT(STREAMS_RECORD_MEMBER_TARGET) |
                  RECORD_TYPE_BIT(STREAMS_RECORD_CURRENT),
    .create = streams_group_create,
    .check_partition = check_partition,
    .check_fetch = epoch_group_check_fetch,
    .is_dirty = streams_group_is_dirty,
    .mark_dirty = streams_group_mark_dirty,
    .write = streams_group_write,
    .erase = streams_group_erase,
    .replay = streams_group_replay,
};

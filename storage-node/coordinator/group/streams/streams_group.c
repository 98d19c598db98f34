/* The rules of a streams group: heartbeats, the group epoch, commit validation and timeouts. */
#include "storage-node/coordinator/group/streams/streams_group.h"

#include "common/base/hash.h"
#include "common/base/memory.h"
#include "common/wire/error.h"
#include "storage-node/coordinator/group/classic/classic_members.h"
#include "storage-node/coordinator/group/consumer/consumer_members.h"
#include "storage-node/coordinator/runtime/owned_string.h"

/* The highest start of the endpoint information epoch; it leaves as many values for increments. */
#define ENDPOINTS_EPOCH_START_MAX (INT32_MAX / 2)

/* The context of one heartbeat. */
struct beat {
    struct streams_group *group;
    const struct streams_group_heartbeat_request *request;
    const struct classic_client *client;
    const struct streams_limits *limits;
    struct streams_group_heartbeat_response *response;
    struct arena *arena;
    struct group_step *step;
    const struct streams_tasks *owned; /* the tasks that the member reported; NULL: not sent */
    struct streams_member *member;
    bool delayed; /* a new target assignment is needed but postponed */
};

static bool beat_refuse(const struct beat *beat, int16_t error, struct string message)
{
    beat->response->error_code = error;
    beat->response->error_message = message;
    return false;
}

/* --- the group epoch --- */

static void group_bump(struct streams_group *group)
{
    group->epoch++;
    group->epoch_changed = true;
}

/* Recomputes the plan if it is missing or the topology's topics have changed, and bumps the group epoch on a change. */
static void group_look(struct streams_group *group, const struct group_step *step)
{
    const int64_t offset = image_offset(step->image);
    uint64_t hash;
    int32_t validated;

    if (group->plan != NULL && group->topics_offset == offset) {
        return;
    }
    hash = streams_topics_hash(group->topology, step->image);
    group->topics_offset = offset;
    if (group->plan != NULL && hash == group->topics_hash) {
        return;
    }
    streams_plan_destroy(group->plan);
    group->plan = streams_plan_make(group->topology, step->image);
    validated = group->plan->tasks != NULL ? group->topology->value.epoch : -1;
    if (hash != group->topics_hash || validated != group->validated_epoch) {
        group->topics_hash = hash;
        group->validated_epoch = validated;
        group->endpoints_epoch++; /* a task that stays in place may have gained a partition */
        group_bump(group);
    }
}

/* Computes a new target if one is needed. Returns true if the initial delay or the assignment interval postpones it. */
static bool group_maybe_assign(struct streams_group *group, const struct streams_limits *limits,
                               const struct group_step *step)
{
    const int64_t age_ms = step->wall_ms - group->assignment_ms; /* negative if the clock was set back */

    if (group->assignment_epoch >= group->epoch || group->plan->tasks == NULL) {
        return false;
    }
    if (group->delay_ms > step->now_ms ||
        (group->assignment_ms != 0 && age_ms >= 0 &&
         age_ms < group_interval_ms(limits->assignment_interval_ms, group->member_count))) {
        return true;
    }
    group->delay_ms = 0;
    streams_group_assign(group, limits->standby_count, step->wall_ms);
    return false;
}

/* --- finding the member --- */

static bool owns_only(const struct member_assignment *owned, const struct member_assignment *assigned)
{
    for (int32_t i = 0; i < assignment_topic_count(owned); i++) {
        const struct assigned_topic *topic = assignment_find(assigned, owned->topics[i].id);

        for (int32_t k = 0; k < owned->topics[i].count; k++) {
            if (assigned_topic_find(topic, owned->topics[i].partitions[k]) < 0) {
                return false;
            }
        }
    }
    return true;
}

/* Fences a member with a wrong epoch. The previous epoch is accepted, because the response with the new one may have
 * been lost, but only if the member reports its tasks and all of them are still assigned to it. */
static bool beat_check_epoch(const struct beat *beat)
{
    const int32_t epoch = beat->request->member_epoch;
    const struct streams_member *member = beat->member;

    if (epoch == MEMBER_EPOCH_JOIN || epoch == member->epoch ||
        (epoch < member->epoch && epoch == member->previous_epoch && beat->owned != NULL &&
         owns_only(beat->owned->by_role[TASK_ACTIVE], member->assigned.by_role[TASK_ACTIVE]) &&
         owns_only(beat->owned->by_role[TASK_STANDBY], member->assigned.by_role[TASK_STANDBY]))) {
        return true;
    }
    return beat_refuse(beat, ERROR_FENCED_MEMBER_EPOCH,
                       arena_format(beat->arena,
                                    "The member epoch is %d, not %d. Abandon all tasks and rejoin the group.",
                                    member->epoch, epoch));
}

static bool beat_find_member(struct beat *beat)
{
    const struct string id = beat->request->member_id;

    beat->member = streams_member_find(beat->group, id);
    if (beat->member != NULL) {
        return beat_check_epoch(beat);
    }
    if (beat->request->member_epoch != MEMBER_EPOCH_JOIN) {
        return beat_refuse(beat, ERROR_UNKNOWN_MEMBER_ID,
                           arena_format(beat->arena, "%.*s is not a member of group %.*s.", STRING_ARGS(id),
                                        STRING_ARGS(beat->request->group_id)));
    }
    if (beat->group->member_count >= beat->limits->size_max) {
        return beat_refuse(beat, ERROR_GROUP_MAX_SIZE_REACHED,
                           arena_format(beat->arena, "The group has reached its maximum size of %d members.",
                                        beat->group->member_count));
    }
    if (beat->group->member_count == 0 && beat->limits->initial_delay_ms > 0) {
        beat->group->delay_ms = beat->step->now_ms + beat->limits->initial_delay_ms;
    }
    beat->member = streams_member_add(beat->group, id);
    streams_member_changed(beat->group, beat->member, CONSUMER_CHANGE_ALL);
    return true;
}

/* --- applying the request --- */

/* A group has one topology, which can be replaced only while the group is empty. A topology with an older epoch is
 * ignored, and its member gets the status STALE_TOPOLOGY. */
static bool beat_take_topology(const struct beat *beat)
{
    const struct streams_group_topology_value *told = beat->request->topology;
    struct streams_group *group = beat->group;
    struct streams_topology *topology;

    if (told == NULL && group->topology == NULL) {
        return beat_refuse(beat, ERROR_UNKNOWN_MEMBER_ID, STRING("The member must rejoin the group."));
    }
    if (told == NULL || (group->topology != NULL && group->topology->value.epoch > told->epoch)) {
        return true;
    }
    topology = streams_topology_make(told);
    if (group->topology != NULL && streams_topology_same(topology, group->topology)) {
        streams_topology_destroy(topology);
        return true;
    }
    if (group->topology != NULL && group->member_count > 0) {
        streams_topology_destroy(topology);
        return beat_refuse(beat, ERROR_INVALID_REQUEST,
                           STRING("The group has members with a different topology. Stop them first."));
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

    if (request->rack_id.data != NULL) {
        changed |= set_string(&member->rack_id, request->rack_id);
    }
    if (request->process_id.data != NULL) {
        changed |= set_string(&member->process_id, request->process_id);
    }
    changed |= update_endpoint(beat);
    if (request->rebalance_timeout_ms != -1 && request->rebalance_timeout_ms != member->rebalance_timeout_ms) {
        member->rebalance_timeout_ms = request->rebalance_timeout_ms;
        changed = true;
    }
    if (request->topology != NULL && request->topology->epoch != member->topology_epoch) {
        member->topology_epoch = request->topology->epoch;
        changed = true;
    }
    changed |= set_string(&member->client_id, beat->client->id);
    changed |= set_string(&member->client_host, beat->client->host);
    return changed;
}

/* --- building the response --- */

static void beat_tell_status(const struct beat *beat, enum streams_status status, struct string detail)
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
        beat_tell_status(beat, STREAMS_STATUS_STALE_TOPOLOGY,
                         arena_format(beat->arena,
                                      "The member's topology epoch %d is behind the group's topology epoch %d.",
                                      beat->member->topology_epoch, epoch));
    }
    if (group->plan->status >= 0) {
        beat_tell_status(beat, (enum streams_status)group->plan->status,
                         arena_copy_string(beat->arena, group->plan->detail));
    }
    if (beat->delayed) {
        beat_tell_status(beat, STREAMS_STATUS_ASSIGNMENT_DELAYED,
                         STRING("The assignment is delayed so that more members can join."));
    }
    if (group->stopper.data != NULL) {
        beat_tell_status(beat, STREAMS_STATUS_SHUTDOWN,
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
        rows[i].partitions = arena_need(arena, (size_t)topic->count, sizeof(int32_t));
        memcpy(rows[i].partitions, topic->partitions, (size_t)topic->count * sizeof(int32_t));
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
    const struct streams_tasks *assigned = &beat->member->assigned;

    return beat->request->member_epoch != beat->member->epoch ||
           (beat->owned != NULL &&
            (!assignment_same(beat->owned->by_role[TASK_ACTIVE], assigned->by_role[TASK_ACTIVE]) ||
             !assignment_same(beat->owned->by_role[TASK_STANDBY], assigned->by_role[TASK_STANDBY])));
}

/* --- the heartbeat --- */

static void group_session(struct streams_group *group, struct streams_member *member, int64_t end_ms)
{
    member->session_ms = end_ms;
    group->next_ms = end_ms < group->next_ms ? end_ms : group->next_ms;
}

static void group_stop(struct streams_group *group, const struct streams_group_heartbeat_request *request)
{
    if (request->shutdown_application && group->stopper.data == NULL) {
        group->stopper = own_string(request->member_id);
    }
}

static void group_remove(struct streams_group *group, struct streams_member *member)
{
    streams_member_remove(group, member);
    if (group->member_count == 0) {
        free_string(group->stopper); /* a shutdown request must not stop the application's next start */
        group->stopper = STRING_NULL;
    }
    group->endpoints_epoch++;
    group_bump(group);
}

static void beat_leave(struct beat *beat)
{
    beat->member = streams_member_find(beat->group, beat->request->member_id);
    if (beat->member == NULL) {
        (void)beat_refuse(beat, ERROR_UNKNOWN_MEMBER_ID, STRING("The member is not in the group."));
        return;
    }
    group_stop(beat->group, beat->request);
    group_remove(beat->group, beat->member);
    beat->response->member_id = beat->request->member_id;
    beat->response->member_epoch = beat->request->member_epoch;
}

/* Updates the plan and the target assignment. Returns false, with the error in the response, for an invalid
 * topology. */
static bool beat_plan(struct beat *beat)
{
    struct streams_group *group = beat->group;

    group_look(group, beat->step);
    if (group->plan->error != ERROR_NONE) {
        return beat_refuse(beat, group->plan->error, arena_copy_string(beat->arena, group->plan->detail));
    }
    if (beat->limits->standby_count != group->standby_count) {
        group->standby_count = beat->limits->standby_count;
        group_bump(group);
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
                             const struct classic_client *client, const struct streams_limits *limits,
                             struct streams_group_heartbeat_response *response, struct arena *arena,
                             struct group_step *step)
{
    struct beat beat = {.group = group, .request = request, .client = client, .limits = limits, .response = response,
                        .arena = arena, .step = step, .owned = beat_owned(request, arena)};
    bool moved;

    if (request->member_epoch < 0) {
        beat_leave(&beat);
        return;
    }
    if (!beat_take_topology(&beat) || !beat_find_member(&beat)) {
        return;
    }
    if (beat_update_member(&beat)) {
        streams_member_changed(group, beat.member, CONSUMER_CHANGE_METADATA);
        group_bump(group);
    }
    group_session(group, beat.member, step->now_ms + limits->session_timeout_ms);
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
    response->member_id = arena_copy_string(arena, beat.member->id);
    response->member_epoch = beat.member->epoch;
    response->heartbeat_interval_ms =
        group_heartbeat_ms(limits->heartbeat_interval_ms,
                           beat.member->state == STREAMS_STABLE && beat.member->epoch == group->epoch);
    beat_show_endpoints(&beat);
}

/* --- commits --- */

int16_t streams_group_check_commit(const struct streams_group *group, struct string member_id, int32_t epoch,
                                   bool *partitions)
{
    const struct streams_member *member;

    *partitions = false;
    if (epoch < 0 && group->member_count == 0) {
        return ERROR_NONE; /* an admin client */
    }
    member = streams_member_find(group, member_id);
    if (member == NULL) {
        return ERROR_UNKNOWN_MEMBER_ID;
    }
    /* A commit can race with the heartbeat that raises the member epoch. With an older epoch, the member may still
     * commit the partitions of tasks that it has owned since that epoch. */
    *partitions = epoch < member->epoch;
    return epoch > member->epoch ? ERROR_STALE_MEMBER_EPOCH : ERROR_NONE;
}

/* Whether one of the tasks reads the partition and was assigned no later than `epoch`. */
static bool tasks_read(const struct streams_group *group, const struct member_assignment *tasks, int32_t epoch,
                       struct string topic, int32_t partition)
{
    for (int32_t i = 0; i < group->topology->value.subtopologies_count; i++) {
        const struct streams_group_topology_value_subtopologies *part = &group->topology->value.subtopologies[i];
        const struct assigned_topic *held;
        struct uuid id;
        int32_t at;

        if (!streams_part_reads(part, topic) || !streams_id_pack(part->subtopology_id, &id)) {
            continue;
        }
        held = assignment_find(tasks, id);
        at = assigned_topic_find(held, partition);
        if (at >= 0 && held->epochs != NULL && epoch >= held->epochs[at]) {
            return true;
        }
    }
    return false;
}

int16_t streams_group_check_partition(const struct streams_group *group, struct string member_id, int32_t epoch,
                                      struct string topic, int32_t partition)
{
    const struct streams_member *member = streams_member_find(group, member_id);

    if (member == NULL) {
        return ERROR_UNKNOWN_MEMBER_ID;
    }
    return group->topology != NULL &&
                   (tasks_read(group, member->assigned.by_role[TASK_ACTIVE], epoch, topic, partition) ||
                    tasks_read(group, member->revoking.by_role[TASK_ACTIVE], epoch, topic, partition))
               ? ERROR_NONE
               : ERROR_STALE_MEMBER_EPOCH;
}

int16_t streams_group_check_fetch(const struct streams_group *group, struct string member_id, int32_t epoch)
{
    const struct streams_member *member;

    if (member_id.data == NULL && epoch < 0) {
        return ERROR_NONE;
    }
    member = streams_member_find(group, member_id);
    if (member == NULL) {
        return ERROR_UNKNOWN_MEMBER_ID;
    }
    return epoch == member->epoch ? ERROR_NONE : ERROR_STALE_MEMBER_EPOCH;
}

/* --- timeouts --- */

void streams_group_tick(struct streams_group *group, const struct group_step *step)
{
    struct list *link = group->members.next;

    group->next_ms = GROUP_NEVER;
    while (link != &group->members) {
        struct streams_member *member = LIST_ENTRY(link, struct streams_member, link);
        const int64_t due_ms = member->session_ms < member->revoke_ms ? member->session_ms : member->revoke_ms;

        link = link->next;
        if (due_ms <= step->now_ms) {
            group_remove(group, member);
        } else if (due_ms < group->next_ms) {
            group->next_ms = due_ms;
        }
    }
}

void streams_group_begin(struct streams_group *group, int32_t session_timeout_ms, int64_t now_ms)
{
    consumer_departed_free(&group->departed); /* replay queued these from tombstones that are already in the log */
    group->next_ms = GROUP_NEVER;
    LIST_EACH(link, &group->members)
    {
        struct streams_member *member = LIST_ENTRY(link, struct streams_member, link);

        group_session(group, member, now_ms + session_timeout_ms);
        member->revoke_ms = member->state == STREAMS_UNREVOKED ? now_ms + member->rebalance_timeout_ms : GROUP_NEVER;
        group->next_ms = member->revoke_ms < group->next_ms ? member->revoke_ms : group->next_ms;
    }
}

bool streams_group_reads(const struct streams_group *group, struct string topic)
{
    return group->member_count > 0 && group->topology != NULL && streams_topology_reads(group->topology, topic);
}

const char *streams_group_state_name(const struct streams_group *group)
{
    if (group->member_count == 0) {
        return "Empty";
    }
    if (group->validated_epoch < 0) {
        return "NotReady";
    }
    if (group->epoch > group->assignment_epoch) {
        return "Assigning";
    }
    LIST_EACH(link, &group->members)
    {
        const struct streams_member *member = LIST_ENTRY(link, struct streams_member, link);

        if (member->state != STREAMS_STABLE || member->epoch != group->assignment_epoch) {
            return "Reconciling";
        }
    }
    return "Stable";
}

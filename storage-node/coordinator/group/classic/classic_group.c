/* SyncGroup, Heartbeat, LeaveGroup and commit validation for a classic group, and the conversion to and from its
 * record. JoinGroup is in join.c, the rebalance in classic_rebalance.c. */
#include "storage-node/coordinator/group/classic/classic_group.h"

#include "common/base/assert.h"
#include "common/base/memory.h"
#include "common/wire/error.h"
#include "common/wire/subscription_reader.h"
#include "storage-node/coordinator/group/classic/classic_rebalance.h"
#include "storage-node/coordinator/group/classic/subscription.h"
#include "storage-node/coordinator/runtime/owned_string.h"

void classic_group_init(struct classic_group *group, const struct classic_limits *limits, int64_t wall_ms)
{
    *group = (struct classic_group){.limits = limits,
                                    .state_ms = wall_ms,
                                    .join_deadline_ms = GROUP_NEVER,
                                    .sync_deadline_ms = GROUP_NEVER,
                                    .next_ms = GROUP_NEVER};
    list_init(&group->members);
    list_init(&group->pending);
    map_init(&group->by_id);
    map_init(&group->by_instance);
    map_init(&group->support);
}

static void remove_all(struct classic_group *group, struct list *members)
{
    while (!list_empty(members)) {
        classic_member_remove(group, LIST_ENTRY(members->next, struct classic_member, link));
    }
}

void classic_group_deinit(struct classic_group *group)
{
    remove_all(group, &group->members);
    remove_all(group, &group->pending);
    map_deinit(&group->by_id);
    map_deinit(&group->by_instance);
    map_deinit(&group->support);
    free_string(group->protocol_type);
    free_string(group->protocol);
}

int16_t classic_group_check_member(const struct classic_group *group, struct string id, struct string instance_id)
{
    const struct classic_member *member = classic_member_find(group, id);

    if (instance_id.data != NULL) {
        const struct classic_member *owner = classic_member_find_static(group, instance_id);

        if (owner != member || owner == NULL) {
            return owner == NULL ? ERROR_UNKNOWN_MEMBER_ID : ERROR_FENCED_INSTANCE_ID;
        }
    }
    return member != NULL && !member->pending ? ERROR_NONE : ERROR_UNKNOWN_MEMBER_ID;
}

/* --- SyncGroup --- */

static bool is_other(struct string sent, struct string known)
{
    return sent.data != NULL && !string_equal(sent, known);
}

static int16_t sync_error(const struct classic_group *group, const struct sync_group_request *request)
{
    const int16_t error = classic_group_check_member(group, request->member_id, request->group_instance_id);

    if (error != ERROR_NONE) {
        return error;
    }
    if (request->generation_id != group->generation) {
        return ERROR_ILLEGAL_GENERATION;
    }
    if (is_other(request->protocol_type, group->protocol_type) || is_other(request->protocol_name, group->protocol)) {
        return ERROR_INCONSISTENT_GROUP_PROTOCOL;
    }
    return group->state == CLASSIC_PREPARING ? ERROR_REBALANCE_IN_PROGRESS : ERROR_NONE;
}

/* Takes the leader's assignments as proposals and requests their write. Members that it omits get an empty one. */
static void take_assignments(struct classic_group *group, const struct sync_group_request *request,
                             struct group_step *step)
{
    for (int32_t i = 0; i < request->assignments_count; i++) {
        struct classic_member *member = classic_member_find(group, request->assignments[i].member_id);

        if (member != NULL && !member->pending) {
            classic_member_set_assignment(&member->proposed, request->assignments[i].assignment);
        }
    }
    classic_group_store(group, step);
    group->sync_store = group->store;
}

void classic_group_sync(void *state, const struct sync_group_request *request, struct group_wait *wait,
                        struct group_step *step)
{
    struct classic_group *group = state;
    struct classic_member *member = classic_member_find(group, request->member_id);
    const int16_t error = sync_error(group, request);

    if (error != ERROR_NONE) {
        classic_respond_sync(group, member, error, wait, step);
        return;
    }
    group->owing_count -= member->owes_sync ? 1 : 0;
    member->owes_sync = false;
    if (group->state == CLASSIC_STABLE) {
        classic_respond_sync(group, member, ERROR_NONE, wait, step);
        return;
    }
    if (member->syncing != NULL) {
        classic_respond_sync(group, member, ERROR_REBALANCE_IN_PROGRESS, member->syncing, step);
    }
    member->syncing = wait;
    if (member == group->leader && group->sync_store == 0) {
        take_assignments(group, request, step);
    }
}

static void adopt_assignments(struct classic_group *group, struct group_step *step)
{
    LIST_EACH(link, &group->members)
    {
        struct classic_member *member = LIST_ENTRY(link, struct classic_member, link);

        classic_member_set_assignment(&member->assignment, BYTES_NULL);
        member->assignment = member->proposed;
        member->proposed = BYTES_NULL;
    }
    group->state = CLASSIC_STABLE;
    group->state_ms = step->wall_ms;
    classic_group_respond_syncs(group, ERROR_NONE, step);
}

void classic_group_stored(struct classic_group *group, uint64_t store, int16_t error, struct group_step *step)
{
    if (group->sync_store == store && group->state == CLASSIC_COMPLETING) {
        group->sync_store = 0;
        if (error == ERROR_NONE) {
            adopt_assignments(group, step);
        } else {
            classic_group_respond_syncs(group, error, step);
            classic_group_prepare(group, step);
        }
    }
    classic_group_respond_successors(group, store, error, step);
}

/* --- heartbeats and commits --- */

int16_t classic_group_heartbeat(void *state, const struct heartbeat_request *request, const struct group_step *step)
{
    struct classic_group *group = state;
    int16_t error;

    error = classic_group_check_member(group, request->member_id, request->group_instance_id);
    if (error != ERROR_NONE) {
        return error;
    }
    if (request->generation_id != group->generation) {
        return ERROR_ILLEGAL_GENERATION;
    }
    classic_member_renew_session(group, classic_member_find(group, request->member_id), step);
    return group->state == CLASSIC_PREPARING ? ERROR_REBALANCE_IN_PROGRESS : ERROR_NONE;
}

int16_t classic_group_check_commit(struct classic_group *group, struct string member_id, struct string instance_id,
                                   int32_t generation, const struct group_step *step)
{
    int16_t error;

    if (group->state == CLASSIC_EMPTY && generation < 0) {
        return ERROR_NONE; /* an admin client, or a consumer with manual assignment */
    }
    error = classic_group_check_member(group, member_id, instance_id);
    if (error != ERROR_NONE) {
        return error;
    }
    if (generation != group->generation) {
        return ERROR_ILLEGAL_GENERATION;
    }
    if (group->state == CLASSIC_COMPLETING) {
        return ERROR_REBALANCE_IN_PROGRESS;
    }
    classic_member_renew_session(group, classic_member_find(group, member_id), step);
    return ERROR_NONE;
}

/* --- LeaveGroup --- */

static int16_t leave_one(struct classic_group *group, struct string id, struct string instance_id,
                         struct group_step *step)
{
    struct classic_member *member = classic_member_find(group, id);
    int16_t error = ERROR_NONE;

    if (id.size == 0) {
        /* An admin client removes a static member by its instance id alone. */
        member = instance_id.data != NULL ? classic_member_find_static(group, instance_id) : NULL;
        error = member != NULL ? ERROR_NONE : ERROR_UNKNOWN_MEMBER_ID;
    } else if (member == NULL || !member->pending) {
        error = classic_group_check_member(group, id, instance_id);
    }
    if (error == ERROR_NONE) {
        classic_group_expel(group, member, ERROR_UNKNOWN_MEMBER_ID, step);
    }
    return error;
}

void classic_group_leave(void *state, const struct leave_group_request *request,
                         struct leave_group_response *response, struct arena *arena, struct group_step *step)
{
    struct classic_group *group = state;
    bool left = false;

    classic_refuse_leave(request, response, arena);
    for (int32_t i = 0; i < request->members_count; i++) {
        const struct leave_group_request_members *member = &request->members[i];
        struct leave_group_response_members *answer = &response->members[i];

        answer->error_code = leave_one(group, member->member_id, member->group_instance_id, step);
        left = left || answer->error_code == ERROR_NONE;
    }
    if (left && group->state != CLASSIC_EMPTY) {
        classic_group_changed(group, step);
    }
}

/* --- coordinator failover --- */

void classic_group_abandon(void *state, int16_t error, struct group_step *step)
{
    struct classic_group *group = state;

    LIST_EACH(link, &group->members)
    {
        classic_member_fail_requests(group, LIST_ENTRY(link, struct classic_member, link), error, step);
    }
}

void classic_group_record(const struct classic_group *group, struct arena *arena, struct group_metadata_value *value)
{
    const bool proposed = group->state == CLASSIC_COMPLETING;
    struct group_metadata_value_members *row =
        arena_need(arena, (size_t)group->member_count, sizeof(*value->members));

    group_metadata_value_init(value);
    value->protocol_type = group->protocol_type;
    value->generation = group->generation;
    value->protocol = group->protocol;
    value->leader = group->leader != NULL ? group->leader->id : STRING_NULL;
    value->current_state_timestamp = group->state_ms;
    value->members_count = group->member_count;
    value->members = row;
    LIST_EACH(link, &group->members)
    {
        const struct classic_member *member = LIST_ENTRY(link, struct classic_member, link);

        *row++ = (struct group_metadata_value_members){
            .member_id = member->id,
            .group_instance_id = member->instance_id,
            .client_id = member->client_id,
            .client_host = member->client_host,
            .rebalance_timeout = member->rebalance_timeout_ms,
            .session_timeout = member->session_timeout_ms,
            .subscription = classic_member_metadata(member, group->protocol),
            .assignment = proposed ? member->proposed : member->assignment,
        };
    }
}

static void restore_member(struct classic_group *group, const struct group_metadata_value *value,
                           const struct group_metadata_value_members *row)
{
    /* The record has the metadata of the selected protocol only. */
    struct join_group_request_protocols protocol = {.name = value->protocol, .metadata = row->subscription};
    const struct join_group_request request = {.session_timeout_ms = row->session_timeout,
                                               .rebalance_timeout_ms = row->rebalance_timeout,
                                               .group_instance_id = row->group_instance_id,
                                               .protocol_type = value->protocol_type,
                                               .protocols_count = value->protocol.data != NULL ? 1 : 0,
                                               .protocols = &protocol};
    const struct group_client client = {.id = row->client_id, .host = row->client_host};
    struct classic_member *member;

    if (classic_member_find(group, row->member_id) != NULL ||
        (row->group_instance_id.data != NULL && classic_member_find_static(group, row->group_instance_id) != NULL)) {
        return;
    }
    member = classic_member_add(group, NULL, row->member_id, &request, &client);
    classic_member_set_assignment(&member->assignment, row->assignment);
    if (string_equal(row->member_id, value->leader)) {
        group->leader = member;
    }
}

void classic_group_restore(struct classic_group *group, const struct group_metadata_value *value)
{
    ASSERT(group->joining_count == 0);
    remove_all(group, &group->members);
    remove_all(group, &group->pending);
    free_string(group->protocol);
    free_string(group->protocol_type);
    group->protocol = own_string(value->protocol);
    group->protocol_type = value->protocol_type.size > 0 ? own_string(value->protocol_type) : STRING_NULL;
    group->generation = value->generation;
    group->state_ms = value->current_state_timestamp;
    for (int32_t i = 0; i < value->members_count; i++) {
        restore_member(group, value, &value->members[i]);
    }
    if (group->member_count == 0) {
        group->state = CLASSIC_EMPTY;
    } else {
        group->state = value->leader.data != NULL ? CLASSIC_STABLE : CLASSIC_PREPARING;
    }
}

void classic_group_begin(struct classic_group *group, int64_t now_ms)
{
    struct group_step step = {.now_ms = now_ms, .wall_ms = group->state_ms};

    LIST_EACH(link, &group->members)
    {
        classic_member_renew_session(group, LIST_ENTRY(link, struct classic_member, link), &step);
    }
    if (group->state == CLASSIC_PREPARING || group->member_count > group->limits->size_max) {
        /* The record names no leader, or group.max.size was lowered and the rebalance must reject the members that
         * rejoin last. No request is waiting yet, so the step has no effects to carry out. */
        classic_group_prepare(group, &step);
    }
}

/* --- the table of operations --- */

/* A consumer whose subscription cannot be decoded is assumed to subscribe to every topic. */
static bool classic_subscribes(const void *state, struct string topic)
{
    const struct classic_group *group = state;

    if (group->protocol_type.data == NULL || !string_is(group->protocol_type, SUBSCRIPTION_CONSUMER)) {
        return false;
    }
    LIST_EACH(link, &group->members)
    {
        const struct classic_member *member = LIST_ENTRY(link, struct classic_member, link);

        if (subscription_has_topic(classic_member_metadata(member, group->protocol), topic)) {
            return true;
        }
    }
    return false;
}

static void classic_list_topics(const void *state, struct buffer *names)
{
    const struct classic_group *group = state;

    if (group->protocol_type.data == NULL || !string_is(group->protocol_type, SUBSCRIPTION_CONSUMER)) {
        return;
    }
    LIST_EACH(link, &group->members)
    {
        const struct classic_member *member = LIST_ENTRY(link, struct classic_member, link);

        subscription_list_topics(classic_member_metadata(member, group->protocol), names);
    }
}

static const char *classic_state_name(const void *state)
{
    const struct classic_group *group = state;
    static const char *const NAMES[] = {"Empty", "PreparingRebalance", "CompletingRebalance", "Stable"};

    return NAMES[group->state];
}

static struct group_status classic_status(const void *state)
{
    const struct classic_group *group = state;
    const bool empty = group->state == CLASSIC_EMPTY;

    return (struct group_status){
        .protocol_type = group->protocol_type,
        .next_ms = group->next_ms,
        .membership_ms = group->protocol_type.data != NULL ? group->state_ms : -1,
        .members = (int32_t)group->member_count,
        .empty = empty,
        .pending_members = !list_empty(&group->pending),
        .subscriptions_opaque = !empty && !string_is(group->protocol_type, SUBSCRIPTION_CONSUMER),
        .subscriptions_changing = !empty && group->state != CLASSIC_STABLE};
}

struct classic_group *classic_group_create(const struct classic_limits *limits, int64_t wall_ms)
{
    struct classic_group *group = memory_alloc(sizeof(*group));

    classic_group_init(group, limits, wall_ms);
    return group;
}

static void classic_destroy(void *state)
{
    classic_group_deinit(state);
    memory_free(state);
}

static void classic_begin(void *state, const struct group_step *step)
{
    classic_group_begin(state, step->now_ms);
}

static int16_t classic_check_commit(void *state, struct group_commit *commit, const struct group_step *step)
{
    return classic_group_check_commit(state, commit->member_id, commit->instance_id, commit->epoch, step);
}

const struct group_ops CLASSIC_GROUP_OPS = {
    .name = "classic",
    .group_record = GROUP_RECORD_METADATA,
    .destroy = classic_destroy,
    .begin = classic_begin,
    .tick = classic_group_tick,
    .status = classic_status,
    .state_name = classic_state_name,
    .subscribes = classic_subscribes,
    .list_topics = classic_list_topics,
    .check_commit = classic_check_commit,
    .join = classic_group_join,
    .sync = classic_group_sync,
    .heartbeat = classic_group_heartbeat,
    .leave = classic_group_leave,
    .abandon = classic_group_abandon,
};

/* The classic protocol's requests in a consumer group, and the conversion between the two kinds of group. */
#include "storage-node/coordinator/group/consumer/consumer_classic.h"

#include "common/wire/error.h"
#include "storage-node/coordinator/group/classic/classic_members.h"
#include "storage-node/coordinator/group/classic/consumer_protocol.h"
#include "storage-node/coordinator/group/classic/subscription.h"

static void renew_session(struct consumer_member *member, const struct group_step *step)
{
    epoch_member_renew_session(&member->base, member->classic_session_timeout_ms, step->now_ms);
}

/* --- JoinGroup --- */

static struct string new_member_id(const struct group_client *client, struct arena *arena,
                                   const struct group_step *step)
{
    char text[UUID_TEXT_SIZE + 1];

    return arena_format(arena, "%.*s-%s", STRING_ARGS(client->id), uuid_format(step->unique, text));
}

/* Finds or adds the joining member. Returns NULL and sets `*error` on failure. */
static struct consumer_member *find_joining(struct consumer_group *group, const struct join_group_request *request,
                                            struct string id, bool *fresh, int16_t *error)
{
    const bool unknown = request->member_id.size == 0;
    struct consumer_member *same = epoch_member_find(&group->base, id);
    struct consumer_member *fixed = epoch_member_find_static(&group->base, request->group_instance_id);

    *fresh = false;
    if (request->group_instance_id.data != NULL && !unknown && (fixed == NULL || fixed != same)) {
        *error = fixed != NULL ? ERROR_FENCED_INSTANCE_ID : ERROR_UNKNOWN_MEMBER_ID;
        return NULL;
    }
    if (fixed != NULL && unknown) {
        /* A static member has restarted. */
        epoch_member_replace(&fixed->base, id);
        return fixed;
    }
    if (same == NULL) {
        same = epoch_member_need(&group->base, id);
        epoch_member_changed(&same->base, MEMBER_CHANGE_ALL);
        *fresh = true;
    }
    return same;
}

static bool update_joining(struct consumer_group *group, struct consumer_member *member,
                           const struct join_group_request *request, const struct group_client *client,
                           const struct classic_subscription *subscription)
{
    bool reads_other;

    consumer_member_set_classic(group, member, request->protocols, request->protocols_count,
                                request->session_timeout_ms);
    (void)epoch_member_set_instance(&member->base, request->group_instance_id);
    (void)epoch_member_set_client(&member->base, subscription->rack_id, client->id, client->host);
    member->base.rebalance_timeout_ms =
        request->rebalance_timeout_ms >= 0 ? request->rebalance_timeout_ms : request->session_timeout_ms;
    reads_other = consumer_member_set_topics(group, member, subscription->topics, subscription->topic_count);
    epoch_member_changed(&member->base, MEMBER_CHANGE_METADATA);
    return consumer_member_set_pattern(group, member, STRING_NULL) || reads_other;
}

void consumer_group_join_classic(void *state, const struct join_group_request *request,
                                 const struct group_client *client, struct group_wait *wait, struct group_step *step)
{
    struct consumer_group *group = state;
    const bool unknown = request->member_id.size == 0;
    const struct string id = unknown ? new_member_id(client, wait->arena, step) : request->member_id;
    struct join_group_response *response = wait->response;
    struct classic_subscription subscription;
    struct consumer_member *member;
    bool reads_other;
    int16_t error = ERROR_NONE;
    bool fresh;

    wait->error_code = &response->error_code;
    if (!string_is(request->protocol_type, SUBSCRIPTION_CONSUMER) || request->protocols_count < 1 ||
        !classic_subscription_read(request->protocols[0].metadata, step->image, wait->arena, &subscription)) {
        classic_refuse_join(wait, request->member_id, ERROR_INCONSISTENT_GROUP_PROTOCOL, step);
        return;
    }
    if (group->base.member_count >= step->consumer->size_max && epoch_member_find(&group->base, id) == NULL) {
        classic_refuse_join(wait, STRING(""), ERROR_GROUP_MAX_SIZE_REACHED, step);
        return;
    }
    if (unknown && request->group_instance_id.data == NULL && wait->version >= JOIN_GROUP_ID_FIRST_VERSION) {
        classic_refuse_join(wait, id, ERROR_MEMBER_ID_REQUIRED, step);
        return;
    }
    member = find_joining(group, request, id, &fresh, &error);
    if (member == NULL) {
        classic_refuse_join(wait, request->member_id, error, step);
        return;
    }
    reads_other = update_joining(group, member, request, client, &subscription);
    (void)consumer_group_advance(group, member, fresh, false, reads_other, subscription.owned, step);
    renew_session(member, step);
    epoch_member_start_rebalance_timeout(&member->base, step->now_ms); /* SyncGroup must follow */
    response->member_id = arena_copy_string(wait->arena, member->base.id);
    response->generation_id = member->base.epoch;
    response->protocol_type = STRING(SUBSCRIPTION_CONSUMER);
    response->protocol_name = arena_copy_string(wait->arena, request->protocols[0].name);
    group_step_respond(step, wait);
}

/* --- SyncGroup, Heartbeat, LeaveGroup --- */

static int16_t check_member(const struct consumer_group *group, struct string id, struct string instance_id,
                            int32_t generation, struct consumer_member **member)
{
    struct consumer_member *fixed = epoch_member_find_static(&group->base, instance_id);

    *member = epoch_member_find(&group->base, id);
    if (instance_id.data != NULL && fixed != *member) {
        return fixed != NULL ? ERROR_FENCED_INSTANCE_ID : ERROR_UNKNOWN_MEMBER_ID;
    }
    if (*member == NULL || (*member)->classic == NULL) {
        return ERROR_UNKNOWN_MEMBER_ID;
    }
    return (*member)->base.epoch == generation ? ERROR_NONE : ERROR_ILLEGAL_GENERATION;
}

void consumer_group_sync_classic(void *state, const struct sync_group_request *request,
                                 struct group_wait *wait, struct group_step *step)
{
    struct consumer_group *group = state;
    struct sync_group_response *response = wait->response;
    struct classic_subscription subscription;
    struct consumer_member *member;

    wait->error_code = &response->error_code;
    response->assignment = bytes_of("", 0);
    response->error_code =
        check_member(group, request->member_id, request->group_instance_id, request->generation_id, &member);
    if (response->error_code == ERROR_NONE && group->base.assignment_epoch > member->base.epoch &&
        member->base.state != MEMBER_UNREVOKED) {
        response->error_code = ERROR_REBALANCE_IN_PROGRESS;
    }
    if (response->error_code == ERROR_NONE) {
        (void)classic_subscription_read(member->classic[0].metadata, step->image, wait->arena, &subscription);
        response->protocol_type = STRING(SUBSCRIPTION_CONSUMER);
        response->protocol_name = arena_copy_string(wait->arena, member->classic[0].name);
        response->assignment =
            classic_assignment_write(member->assigned, subscription.version, step->image, wait->arena);
        member->base.revoke_ms = GROUP_NEVER;
        renew_session(member, step);
    }
    group_step_respond(step, wait);
}

/* Whether other members still own part of the member's target. */
static bool waits_for_others(const struct consumer_group *group, const struct consumer_member *member)
{
    for (int32_t i = 0; i < assignment_topic_count(member->target); i++) {
        const struct assigned_topic *topic = &member->target->topics[i];
        const struct assigned_topic *assigned = assignment_find(member->assigned, topic->id);

        for (int32_t k = 0; k < topic->count; k++) {
            if (assigned_topic_find(assigned, topic->partitions[k]) < 0 &&
                consumer_group_owned(group, topic->id, topic->partitions[k])) {
                return true;
            }
        }
    }
    return false;
}

int16_t consumer_group_heartbeat_classic(void *state, const struct heartbeat_request *request,
                                         const struct group_step *step)
{
    struct consumer_group *group = state;
    struct consumer_member *member;
    const int16_t error =
        check_member(group, request->member_id, request->group_instance_id, request->generation_id, &member);

    if (error != ERROR_NONE) {
        return error;
    }
    renew_session(member, step);
    if (member->base.epoch < group->base.assignment_epoch || member->base.state == MEMBER_UNREVOKED ||
        (member->base.state == MEMBER_UNRELEASED && !waits_for_others(group, member))) {
        /* The member must rejoin within the rebalance timeout, which further heartbeats do not extend. */
        if (member->base.revoke_ms == GROUP_NEVER) {
            epoch_member_start_rebalance_timeout(&member->base, step->now_ms);
        }
        return ERROR_REBALANCE_IN_PROGRESS;
    }
    return ERROR_NONE;
}

void consumer_group_leave_classic(void *state, const struct leave_group_request *request,
                                  struct leave_group_response *response, struct arena *arena, struct group_step *step)
{
    struct consumer_group *group = state;
    bool left = false;

    classic_refuse_leave(request, response, arena);
    for (int32_t i = 0; i < request->members_count; i++) {
        const struct leave_group_request_members *row = &request->members[i];
        struct consumer_member *fixed = epoch_member_find_static(&group->base, row->group_instance_id);
        struct consumer_member *member =
            row->group_instance_id.data != NULL ? fixed : epoch_member_find(&group->base, row->member_id);

        if (member == NULL) {
            response->members[i].error_code = ERROR_UNKNOWN_MEMBER_ID;
        } else if (row->member_id.size > 0 && !string_equal(member->base.id, row->member_id)) {
            response->members[i].error_code = ERROR_FENCED_INSTANCE_ID;
        } else {
            response->members[i].error_code = ERROR_NONE;
            epoch_member_remove(&member->base);
            left = true;
        }
    }
    if (left) {
        consumer_group_changed(group, step);
    }
}

/* --- upgrade and downgrade --- */

static bool read_subscription(const struct classic_group *classic, const struct classic_member *from,
                              const struct group_step *step, struct arena *arena,
                              struct classic_subscription *subscription)
{
    struct bytes metadata;

    if (from->protocol_count < 1) {
        return false; /* restored from a record without a protocol */
    }
    metadata = classic->protocol.data != NULL ? classic_member_metadata(from, classic->protocol)
                                              : from->protocols[0].metadata;
    return classic_subscription_read(metadata, step->image, arena, subscription);
}

static bool take_classic(struct consumer_group *group, const struct classic_group *classic,
                         const struct classic_member *from, const struct group_step *step, struct arena *arena)
{
    struct classic_subscription subscription;
    const struct member_assignment *assigned;
    struct consumer_member *member;

    if (!read_subscription(classic, from, step, arena, &subscription) ||
        !classic_assignment_read(from->assignment, classic->protocol, step->image, arena, &assigned)) {
        return false;
    }
    for (int32_t i = 0; i < assigned->count; i++) {
        struct assigned_topic *topic = (struct assigned_topic *)(uintptr_t)&assigned->topics[i];

        assigned_topic_complete(topic, 0, classic->generation, arena);
    }
    member = epoch_member_need(&group->base, from->id);
    consumer_member_set_classic(group, member, from->protocols, from->protocol_count, from->session_timeout_ms);
    (void)epoch_member_set_instance(&member->base, from->instance_id);
    (void)epoch_member_set_client(&member->base, subscription.rack_id, from->client_id, from->client_host);
    (void)consumer_member_set_topics(group, member, subscription.topics, subscription.topic_count);
    member->base.rebalance_timeout_ms = from->rebalance_timeout_ms;
    member->base.epoch = classic->generation;
    member->base.previous_epoch = classic->generation;
    member->target = assignment_make(assigned->topics, assigned->count);
    consumer_member_set_assignment(group, member, assignment_make(assigned->topics, assigned->count), NULL);
    epoch_member_changed(&member->base, MEMBER_CHANGE_ALL);
    renew_session(member, step);
    return true;
}

/* A cooperative rebalance (KIP-429) moves a partition in two rounds. The first assigns it to no member, and its owner
 * goes on consuming and committing until it has revoked it and rejoins. Only the subscription of the owner's last
 * JoinGroup shows such a partition. It must stay pending revocation, or another member would get it at once. Call when
 * all members have their assignments. */
static void take_revocations(struct consumer_group *group, const struct classic_group *classic,
                             const struct classic_member *from, const struct group_step *step, struct arena *arena)
{
    struct consumer_member *member = epoch_member_find(&group->base, from->id);
    struct classic_subscription subscription;
    struct member_assignment *revoking;
    struct assigned_topic *topics;

    if (!read_subscription(classic, from, step, arena, &subscription) || subscription.owned == NULL) {
        return;
    }
    topics = arena_need(arena, (size_t)subscription.owned->count, sizeof(*topics));
    for (int32_t i = 0; i < subscription.owned->count; i++) {
        const struct assigned_topic *owned = &subscription.owned->topics[i];
        struct assigned_topic *topic = &topics[i];

        *topic = (struct assigned_topic){.id = owned->id, .partitions = assigned_topic_copy(owned, arena)};
        for (int32_t k = 0; k < owned->count; k++) {
            if (!consumer_group_owned(group, owned->id, owned->partitions[k])) {
                topic->partitions[topic->count++] = owned->partitions[k];
            }
        }
        assigned_topic_complete(topic, 0, classic->generation, arena);
    }
    revoking = assignment_make(topics, subscription.owned->count);
    if (revoking != NULL) {
        struct member_assignment *assigned =
            member->assigned != NULL ? assignment_make(member->assigned->topics, member->assigned->count) : NULL;

        consumer_member_set_assignment(group, member, assigned, revoking);
        epoch_member_advance(&member->base, MEMBER_UNREVOKED, classic->generation, step->now_ms);
    }
}

bool consumer_group_from_classic(struct consumer_group *group, const struct classic_group *classic,
                                 const struct group_step *step)
{
    struct arena arena;
    bool good = true;

    arena_init(&arena, SIZE_MAX / 2);
    group->base.epoch = classic->generation;
    group->base.assignment_epoch = classic->generation;
    group->base.epoch_changed = true;
    group->base.assignment_changed = true;
    LIST_EACH(link, &classic->members)
    {
        good = good && take_classic(group, classic, LIST_ENTRY(link, struct classic_member, link), step, &arena);
    }
    for (const struct list *link = classic->members.next; good && link != &classic->members; link = link->next) {
        take_revocations(group, classic, LIST_ENTRY(link, struct classic_member, link), step, &arena);
    }
    arena_deinit(&arena);
    return good;
}

bool consumer_group_is_classic(const struct consumer_group *group)
{
    return group->base.member_count > 0 && group->classic_count == group->base.member_count;
}

void consumer_group_to_classic(const struct consumer_group *group, const struct group_step *step, struct arena *arena,
                               struct group_metadata_value *value)
{
    const struct consumer_member *first = LIST_ENTRY(group->base.members.next, struct consumer_member, base.link);

    group_metadata_value_init(value);
    value->protocol_type = STRING(SUBSCRIPTION_CONSUMER);
    value->generation = group->base.assignment_epoch; /* the epoch of reconciled members, so they can still commit */
    value->protocol = arena_copy_string(arena, first->classic[0].name);
    /* The group needs a rebalance: the partitions of the member that left have no owner, and no member knows that it
     * leads and must watch the topics. A record without a leader makes a coordinator that loads it rebalance too. */
    value->leader = STRING_NULL;
    value->current_state_timestamp = step->wall_ms;
    value->members = arena_need(arena, (size_t)group->base.member_count, sizeof(*value->members));
    LIST_EACH(link, &group->base.members)
    {
        const struct consumer_member *member = LIST_ENTRY(link, struct consumer_member, base.link);
        const struct join_group_request_protocols *protocol = &member->classic[0];
        struct classic_subscription subscription;

        (void)classic_subscription_read(protocol->metadata, step->image, arena, &subscription);
        value->members[value->members_count++] = (struct group_metadata_value_members){
            .member_id = arena_copy_string(arena, member->base.id),
            .group_instance_id = arena_copy_string(arena, member->base.instance_id),
            .client_id = arena_copy_string(arena, member->base.client_id),
            .client_host = arena_copy_string(arena, member->base.client_host),
            .rebalance_timeout = member->base.rebalance_timeout_ms,
            .session_timeout = member->classic_session_timeout_ms,
            .subscription = classic_copy_bytes(arena, protocol->metadata),
            .assignment = classic_assignment_write(member->assigned, subscription.version, step->image, arena),
        };
    }
}

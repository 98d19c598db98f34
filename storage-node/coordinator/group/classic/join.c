/* JoinGroup for a classic group: decides whether the member is admitted and whether its request starts a rebalance. */
#include "common/base/assert.h"
#include "common/wire/error.h"
#include "storage-node/coordinator/group/classic/classic_rebalance.h"
#include "storage-node/coordinator/group/classic/subscription.h"

/* From this version on, the response can tell the leader to skip the assignment (KIP-814). */
#define SKIP_ASSIGNMENT_VERSION 9

/* The instance id, or else the client id, followed by a random UUID. */
static struct string new_member_id(const struct join_group_request *request, const struct group_client *client,
                                   struct arena *arena, const struct group_step *step)
{
    const struct string name = request->group_instance_id.data != NULL ? request->group_instance_id : client->id;
    const uint8_t *u = step->unique.data;

    return arena_format(arena, "%.*s-%02x%02x%02x%02x-%02x%02x-%02x%02x-%02x%02x-%02x%02x%02x%02x%02x%02x",
                        STRING_ARGS(name), u[0], u[1], u[2], u[3], u[4], u[5], u[6], u[7], u[8], u[9], u[10], u[11],
                        u[12], u[13], u[14], u[15]);
}

static void member_wait(struct classic_group *group, struct classic_member *member, struct group_wait *wait,
                        struct group_step *step)
{
    if (member->joining != NULL) {
        /* The client has abandoned its previous request, or two clients use the same member id. */
        classic_respond_join(group, member, ERROR_REBALANCE_IN_PROGRESS, step);
    }
    member->joining = wait;
    group->joining_count++;
}

static void join_as_new(struct classic_group *group, struct classic_member *pending, struct string id,
                        const struct join_group_request *request, const struct group_client *client,
                        struct group_wait *wait, struct group_step *step)
{
    struct classic_member *member = classic_member_add(group, pending, id, request, client);

    member->fresh = true;
    group->initial_newcomer = true;
    member_wait(group, member, wait, step);
    classic_member_renew_session(group, member, step);
    classic_group_changed(group, step);
}

static void join_again(struct classic_group *group, struct classic_member *member,
                       const struct join_group_request *request, struct group_wait *wait, struct group_step *step)
{
    classic_member_update(group, member, request);
    member_wait(group, member, wait, step);
    classic_group_changed(group, step);
}

/* Whether a consumer of a stable group subscribes to different topics than before. The rest of its metadata, such as
 * the partitions that it owns, differs after every restart and is no reason to rebalance. */
static bool subscription_changes(const struct classic_group *group, const struct classic_member *member,
                                 const struct join_group_request *request)
{
    if (group->state != CLASSIC_STABLE || !string_is(group->protocol_type, SUBSCRIPTION_CONSUMER)) {
        return false;
    }
    for (int32_t i = 0; i < request->protocols_count; i++) {
        if (string_equal(request->protocols[i].name, group->protocol)) {
            return !subscription_same_topics(classic_member_metadata(member, group->protocol),
                                             request->protocols[i].metadata);
        }
    }
    return true;
}

/* A static member has restarted; the old process is fenced. If the group is stable, and neither the subscription nor
 * the selected protocol changes, there is no rebalance. The response then waits only for the write of the new member
 * id, without which the next coordinator would restore the old id and fence the new process. */
static void join_as_successor(struct classic_group *group, struct classic_member *member, struct string id,
                              const struct join_group_request *request, struct group_wait *wait,
                              struct group_step *step)
{
    const bool resubscribes = subscription_changes(group, member, request);

    classic_member_fail_requests(group, member, ERROR_FENCED_INSTANCE_ID, step);
    classic_member_rename(group, member, id);
    classic_member_update(group, member, request);
    classic_member_renew_session(group, member, step);
    member_wait(group, member, wait, step);
    if (group->state == CLASSIC_STABLE && !resubscribes &&
        string_equal(classic_group_choose_protocol(group), group->protocol)) {
        classic_group_store(group, step);
        member->joining_store = group->store;
        return;
    }
    classic_group_changed(group, step);
}

static void join_without_id(struct classic_group *group, const struct join_group_request *request,
                            const struct group_client *client, struct group_wait *wait, struct group_step *step)
{
    const struct string id = new_member_id(request, client, wait->arena, step);
    struct classic_member *member;

    if (request->group_instance_id.data != NULL) {
        member = classic_member_find_static(group, request->group_instance_id);
        if (member != NULL) {
            join_as_successor(group, member, id, request, wait, step);
        } else {
            join_as_new(group, NULL, id, request, client, wait, step);
        }
        return;
    }
    if (wait->version < JOIN_GROUP_ID_FIRST_VERSION) {
        join_as_new(group, NULL, id, request, client, wait, step);
        return;
    }
    member = classic_member_add_pending(group, id);
    member->session_timeout_ms = request->session_timeout_ms;
    classic_member_renew_session(group, member, step);
    classic_refuse_join(wait, id, ERROR_MEMBER_ID_REQUIRED, step);
}

/* Whether the member gets the current generation without a rebalance, for example after a lost response. */
static bool join_changes_nothing(const struct classic_group *group, const struct classic_member *member,
                                 const struct join_group_request *request)
{
    /* The leader of a stable group rejoins to trigger a new assignment, for example after partitions were added. */
    return classic_member_matches(member, request) &&
           (group->state == CLASSIC_COMPLETING || (group->state == CLASSIC_STABLE && member != group->leader));
}

static void join_with_id(struct classic_group *group, struct classic_member *member,
                         const struct join_group_request *request, const struct group_client *client,
                         struct group_wait *wait, struct group_step *step)
{
    int16_t error;

    if (member != NULL && member->pending && request->group_instance_id.data == NULL) {
        join_as_new(group, member, member->id, request, client, wait, step);
        return;
    }
    error = classic_group_check_member(group, request->member_id, request->group_instance_id);
    if (error != ERROR_NONE) {
        classic_refuse_join(wait, request->member_id, error, step);
        return;
    }
    if (join_changes_nothing(group, member, request)) {
        classic_fill_join(group, member, wait);
        group_step_respond(step, wait);
        return;
    }
    join_again(group, member, request, wait, step);
}

/* Whether group.max.size admits the member. In an oversized group, the members that rejoin last are rejected. */
static bool group_admits(const struct classic_group *group, const struct classic_member *member)
{
    const bool is_member = member != NULL && !member->pending;

    switch (group->state) {
    case CLASSIC_PREPARING:
        return (is_member && member->joining != NULL) || group->joining_count < group->limits->size_max;
    case CLASSIC_COMPLETING:
    case CLASSIC_STABLE:
        return is_member || group->member_count < group->limits->size_max;
    default:
        return true;
    }
}

void classic_group_join(void *state, const struct join_group_request *request,
                        const struct group_client *client, struct group_wait *wait, struct group_step *step)
{
    struct classic_group *group = state;
    struct classic_member *member = classic_member_find(group, request->member_id);

    if (!group_admits(group, member)) {
        if (member != NULL) {
            classic_group_expel(group, member, ERROR_GROUP_MAX_SIZE_REACHED, step);
            classic_group_try_complete(group, step);
        }
        classic_refuse_join(wait, STRING(""), ERROR_GROUP_MAX_SIZE_REACHED, step);
        return;
    }
    if (!classic_group_supports(group, request)) {
        classic_refuse_join(wait, request->member_id, ERROR_INCONSISTENT_GROUP_PROTOCOL, step);
    } else if (request->member_id.size == 0) {
        join_without_id(group, request, client, wait, step);
    } else {
        join_with_id(group, member, request, client, wait, step);
    }
}

/* Responds to a restarted static member after the write of its new id. The generation continues, so a leader must not
 * compute an assignment. If its version has no SkipAssignment, the response hides that it is the leader. */
static void respond_successor(struct classic_group *group, struct classic_member *member, int16_t error,
                              struct group_step *step)
{
    struct group_wait *wait = member->joining;
    struct join_group_response *response = wait->response;

    classic_respond_join(group, member, error, step); /* only queues the response, so it can still be changed */
    if (error == ERROR_NONE && member == group->leader) {
        response->skip_assignment = wait->version >= SKIP_ASSIGNMENT_VERSION;
        if (!response->skip_assignment) {
            response->leader = STRING("");
            response->members_count = 0;
        }
    }
}

void classic_group_respond_successors(struct classic_group *group, uint64_t store, int16_t error,
                                      struct group_step *step)
{
    LIST_EACH(link, &group->members)
    {
        struct classic_member *member = LIST_ENTRY(link, struct classic_member, link);

        if (member->joining != NULL && member->joining_store != 0 && member->joining_store <= store) {
            respond_successor(group, member, error, step);
        }
    }
}

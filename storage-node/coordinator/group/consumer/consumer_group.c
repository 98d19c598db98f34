/* The rules of a consumer group: heartbeats, the group epoch, commit validation and timeouts. */
#include "storage-node/coordinator/group/consumer/consumer_group.h"

#include "common/base/memory.h"
#include "common/wire/error.h"
#include "storage-node/coordinator/group/consumer/consumer_classic.h"
#include "storage-node/coordinator/runtime/owned_string.h"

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
    const struct classic_client *client;
    struct consumer_group_heartbeat_response *response;
    struct arena *arena;
    struct group_step *step;
    const struct member_assignment *owned; /* the partitions that the member reported; NULL: not sent */
    struct consumer_member *member;
    bool fresh;    /* the member joined with this heartbeat */
    bool replaced; /* the member joined by replacing a static member */
};

static bool beat_refuse(const struct beat *beat, int16_t error, struct string message)
{
    beat->response->error_code = error;
    beat->response->error_message = message;
    return false;
}

/* --- the group epoch --- */

/* An order-independent hash of the subscribed topics' ids and partition counts. */
static uint64_t topics_hash(const struct consumer_group *group, const struct image *image)
{
    const struct read_topic *topic;
    uint64_t hash = 0;
    size_t at = 0;

    while ((topic = map_next(&group->reads, &at)) != NULL) {
        const struct topic_image *found = image_topic_by_name(image, topic->name);

        if (found != NULL) {
            const struct uuid id = topic_image_id(found);

            hash += hash_u64(hash_bytes(id.data, sizeof(id.data)) + (uint64_t)topic_image_partition_count(found));
        }
    }
    return hash;
}

/* Bumps the group epoch if `bump` is set, or if a subscribed topic was created, deleted or given more partitions. */
static void group_look(struct consumer_group *group, bool bump, const struct group_step *step)
{
    uint64_t hash;

    if (!bump && group->topics_offset == image_offset(step->image)) {
        return;
    }
    hash = topics_hash(group, step->image);
    group->topics_offset = image_offset(step->image);
    if (bump || hash != group->topics_hash) {
        group->topics_hash = hash;
        group->epoch++;
        group->epoch_changed = true;
    }
}

void consumer_group_changed(struct consumer_group *group, const struct group_step *step)
{
    group_look(group, true, step);
}

static void group_maybe_assign(struct consumer_group *group, const struct consumer_member *newest, bool replaced,
                               const struct group_step *step)
{
    const int64_t age_ms = step->wall_ms - group->assignment_ms; /* negative if the clock was set back */

    if (group->assignment_epoch < group->epoch &&
        (group->assignment_ms == 0 || age_ms < 0 ||
         age_ms >= group_interval_ms(step->consumer->assignment_interval_ms, group->member_count))) {
        consumer_group_assign(group, newest, replaced, step);
    }
    while ((uint64_t)group->member_count * 3 > (uint64_t)group->places * 4) {
        group->places *= 2;
    }
}

bool consumer_group_advance(struct consumer_group *group, struct consumer_member *member, bool fresh, bool replaced,
                            bool reads_other, const struct member_assignment *owned, const struct group_step *step)
{
    group_look(group, reads_other, step);
    group_maybe_assign(group, fresh ? member : NULL, replaced, step);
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
    return owned != NULL;
}

/* Fences a member with a wrong epoch. The previous epoch is accepted, because the response with the new one may have
 * been lost, but only if the member reports its partitions and all of them are still assigned to it. */
static bool beat_check_epoch(const struct beat *beat)
{
    const int32_t epoch = beat->request->member_epoch;
    const struct consumer_member *member = beat->member;

    if (epoch == MEMBER_EPOCH_JOIN || epoch == member->epoch ||
        (epoch < member->epoch && epoch == member->previous_epoch && owns_only(beat->owned, member->assigned))) {
        return true;
    }
    return beat_refuse(beat, ERROR_FENCED_MEMBER_EPOCH,
                       arena_format(beat->arena,
                                    "The member epoch is %d, not %d. Abandon all partitions and rejoin the group.",
                                    member->epoch, epoch));
}

static bool beat_unknown(const struct beat *beat)
{
    return beat_refuse(beat, ERROR_UNKNOWN_MEMBER_ID,
                       arena_format(beat->arena, "%.*s is not a member of group %.*s.",
                                    STRING_ARGS(beat->request->member_id), STRING_ARGS(beat->request->group_id)));
}

static bool beat_add_member(struct beat *beat, struct string id)
{
    if (beat->group->member_count >= beat->step->consumer->size_max) {
        return beat_refuse(beat, ERROR_GROUP_MAX_SIZE_REACHED,
                           arena_format(beat->arena, "The group has reached its maximum size of %d members.",
                                        beat->group->member_count));
    }
    beat->member = consumer_member_add(beat->group, id);
    beat->fresh = true;
    consumer_member_changed(beat->group, beat->member, CONSUMER_CHANGE_ALL);
    return true;
}

/* A restarted static member inherits its predecessor's partitions. A predecessor that uses the consumer protocol must
 * have left first. */
static bool beat_replace_member(struct beat *beat, struct string id)
{
    if (beat->member->epoch != MEMBER_EPOCH_AWAY && beat->member->classic == NULL) {
        return beat_refuse(beat, ERROR_UNRELEASED_INSTANCE_ID,
                           arena_format(beat->arena, "Member %.*s has not released the instance id %.*s.",
                                        STRING_ARGS(beat->member->id), STRING_ARGS(beat->request->instance_id)));
    }
    consumer_member_rename(beat->group, beat->member, id);
    beat->member->epoch = 0;
    beat->member->previous_epoch = 0;
    beat->fresh = true;
    beat->replaced = true;
    return true;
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
    struct consumer_member *same = consumer_member_find(beat->group, id);

    beat->member = request->instance_id.data != NULL
                       ? consumer_member_find_static(beat->group, request->instance_id)
                       : same;
    if (beat->member == NULL) {
        if (joins && same != NULL) {
            beat->member = same;
            return true;
        }
        return joins ? beat_add_member(beat, id) : beat_unknown(beat);
    }
    if (beat->member != same) {
        if (joins && same == NULL) {
            return beat_replace_member(beat, id);
        }
        return beat_refuse(beat, ERROR_FENCED_INSTANCE_ID,
                           arena_format(beat->arena, "The instance id %.*s is owned by member %.*s.",
                                        STRING_ARGS(request->instance_id), STRING_ARGS(beat->member->id)));
    }
    return beat_check_epoch(beat);
}

/* --- updating the member --- */

/* Returns whether the member's metadata changed, and sets `*reads_other` if its subscription did. */
static bool beat_update_member(const struct beat *beat, bool *reads_other)
{
    const struct consumer_group_heartbeat_request *request = beat->request;
    struct consumer_group *group = beat->group;
    struct consumer_member *member = beat->member;
    bool changed = false;

    if (request->instance_id.data != NULL) {
        changed |= consumer_member_set_instance(group, member, request->instance_id);
    }
    if (request->rack_id.data != NULL) {
        changed |= set_string(&member->rack_id, request->rack_id);
    }
    if (request->server_assignor.data != NULL) {
        changed |= consumer_member_set_assignor(group, member, request->server_assignor);
    }
    if (request->rebalance_timeout_ms != -1 && request->rebalance_timeout_ms != member->rebalance_timeout_ms) {
        member->rebalance_timeout_ms = request->rebalance_timeout_ms;
        changed = true;
    }
    if (member->classic != NULL) {
        consumer_member_set_classic(group, member, NULL);
        changed = true;
    }
    changed |= set_string(&member->client_id, beat->client->id);
    changed |= set_string(&member->client_host, beat->client->host);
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
        int32_t *partitions = arena_need(beat->arena, (size_t)topic->count, sizeof(*partitions));

        memcpy(partitions, topic->partitions, (size_t)topic->count * sizeof(*partitions));
        answer->topic_partitions[i] = (struct consumer_group_heartbeat_response_assignment_topic_partitions){
            .topic_id = topic->id, .partitions_count = topic->count, .partitions = partitions};
    }
    beat->response->assignment = answer;
}

/* Whether this is a full request, which a member sends when it joins or after an error such as a lost response. The
 * response must then include the assignment even if it is unchanged. */
static bool tells_all(const struct consumer_group_heartbeat_request *request)
{
    return request->member_epoch == MEMBER_EPOCH_JOIN ||
           (request->rebalance_timeout_ms != -1 && request->topic_partitions_count >= 0 &&
            (request->subscribed_topic_names_count >= 0 || request->subscribed_topic_regex.data != NULL));
}

static void member_heard(struct consumer_group *group, struct consumer_member *member, const struct group_step *step)
{
    member->session_ms = step->now_ms + step->consumer->session_timeout_ms;
    group->next_ms = member->session_ms < group->next_ms ? member->session_ms : group->next_ms;
}

/* --- leaving --- */

static void member_leave_for_now(struct consumer_group *group, struct consumer_member *member)
{
    struct member_assignment *kept =
        member->assigned != NULL ? assignment_make(member->assigned->topics, member->assigned->count) : NULL;

    /* The member's successor restarts at epoch 0. Reset the assignment epochs, so that its commits for these partitions
     * pass consumer_group_check_partition. */
    for (int32_t i = 0; i < assignment_topic_count(kept); i++) {
        if (kept->topics[i].epochs != NULL) {
            memset(kept->topics[i].epochs, 0, (size_t)kept->topics[i].count * sizeof(int32_t));
        }
    }
    consumer_member_set_assignment(group, member, kept, NULL);
    member->epoch = MEMBER_EPOCH_AWAY;
    member->revoke_ms = GROUP_NEVER;
    consumer_member_changed(group, member, CONSUMER_CHANGE_CURRENT);
}

static void beat_leave(struct beat *beat)
{
    const struct consumer_group_heartbeat_request *request = beat->request;
    struct consumer_member *same = consumer_member_find(beat->group, request->member_id);

    beat->member = request->instance_id.data != NULL
                       ? consumer_member_find_static(beat->group, request->instance_id)
                       : same;
    if (beat->member == NULL) {
        (void)beat_unknown(beat);
        return;
    }
    if (beat->member != same) {
        (void)beat_refuse(beat, ERROR_FENCED_INSTANCE_ID, STRING("The instance id is owned by another member."));
        return;
    }
    if (request->member_epoch == MEMBER_EPOCH_AWAY) {
        member_leave_for_now(beat->group, beat->member);
    } else {
        consumer_member_remove(beat->group, beat->member);
        group_look(beat->group, true, beat->step);
    }
    beat->response->member_id = request->member_id;
    beat->response->member_epoch = request->member_epoch;
}

void consumer_group_heartbeat(struct consumer_group *group, const struct consumer_group_heartbeat_request *request,
                              const struct classic_client *client, struct consumer_group_heartbeat_response *response,
                              struct arena *arena, struct group_step *step)
{
    struct beat beat = {.group = group, .request = request, .client = client, .response = response, .arena = arena,
                        .step = step, .owned = beat_owned(request, arena)};
    bool reads_other;

    if (request->member_epoch < 0) {
        beat_leave(&beat);
        return;
    }
    if (!beat_find_member(&beat)) {
        return;
    }
    if (beat_update_member(&beat, &reads_other)) {
        consumer_member_changed(group, beat.member, CONSUMER_CHANGE_METADATA);
    }
    if (consumer_group_advance(group, beat.member, beat.fresh, beat.replaced, reads_other, beat.owned, step) ||
        tells_all(request)) {
        beat_show_assignment(&beat);
    }
    member_heard(group, beat.member, step);
    response->member_id = arena_copy_string(arena, beat.member->id);
    response->member_epoch = beat.member->epoch;
    response->heartbeat_interval_ms =
        group_heartbeat_ms(step->consumer->heartbeat_interval_ms,
                           beat.member->state == CONSUMER_STABLE && beat.member->epoch == group->epoch);
}

/* --- commits --- */

static int16_t member_is_stale(const struct consumer_member *member)
{
    return member->classic != NULL ? ERROR_ILLEGAL_GENERATION : ERROR_STALE_MEMBER_EPOCH;
}

int16_t consumer_group_check_commit(const struct consumer_group *group, struct string member_id, int32_t epoch,
                                    int16_t version, bool *partitions)
{
    const struct consumer_member *member;

    *partitions = false;
    if (epoch < 0 && group->member_count == 0) {
        return ERROR_NONE; /* an admin client, or a consumer with manual assignment */
    }
    member = consumer_member_find(group, member_id);
    if (member == NULL) {
        return ERROR_UNKNOWN_MEMBER_ID;
    }
    if (version < COMMIT_MEMBER_EPOCH_VERSION && member->classic == NULL) {
        return ERROR_UNSUPPORTED_VERSION;
    }
    /* A commit can race with the heartbeat that raises the member epoch. With an older epoch, the member may still
     * commit the partitions that it has owned since that epoch. */
    *partitions = epoch < member->epoch;
    return epoch > member->epoch ? member_is_stale(member) : ERROR_NONE;
}

int16_t consumer_group_check_partition(const struct consumer_group *group, struct string member_id, int32_t epoch,
                                       struct uuid topic, int32_t partition)
{
    const struct consumer_member *member = consumer_member_find(group, member_id);
    const struct assigned_topic *held;
    int32_t at;

    if (member == NULL) {
        return ERROR_UNKNOWN_MEMBER_ID;
    }
    held = assignment_find(member->assigned, topic);
    at = assigned_topic_find(held, partition);
    if (at < 0) {
        held = assignment_find(member->revoking, topic);
        at = assigned_topic_find(held, partition);
    }
    return at >= 0 && held->epochs != NULL && epoch >= held->epochs[at] ? ERROR_NONE
                                                                           : member_is_stale(member);
}

int16_t consumer_group_check_fetch(const struct consumer_group *group, struct string member_id, int32_t epoch)
{
    const struct consumer_member *member;

    if (member_id.data == NULL && epoch < 0) {
        return ERROR_NONE;
    }
    member = consumer_member_find(group, member_id);
    if (member == NULL) {
        return ERROR_UNKNOWN_MEMBER_ID;
    }
    return epoch == member->epoch ? ERROR_NONE : member_is_stale(member);
}

/* --- timeouts --- */

void consumer_group_tick(struct consumer_group *group, struct group_step *step)
{
    struct list *link = group->members.next;
    bool gone = false;

    group->next_ms = GROUP_NEVER;
    while (link != &group->members) {
        struct consumer_member *member = LIST_ENTRY(link, struct consumer_member, link);
        const int64_t due_ms = member->session_ms < member->revoke_ms ? member->session_ms : member->revoke_ms;

        link = link->next;
        if (due_ms <= step->now_ms) {
            consumer_member_remove(group, member);
            gone = true;
        } else if (due_ms < group->next_ms) {
            group->next_ms = due_ms;
        }
    }
    if (gone) {
        group_look(group, true, step);
    }
}

void consumer_group_begin(struct consumer_group *group, int32_t session_timeout_ms, int64_t now_ms)
{
    consumer_departed_free(&group->departed); /* replay queued these from tombstones that are already in the log */
    group->next_ms = GROUP_NEVER;
    LIST_EACH(link, &group->members)
    {
        struct consumer_member *member = LIST_ENTRY(link, struct consumer_member, link);

        member->session_ms =
            now_ms + (member->classic != NULL ? member->classic->session_timeout_ms : session_timeout_ms);
        member->revoke_ms =
            member->state == CONSUMER_UNREVOKED ? now_ms + member->rebalance_timeout_ms : GROUP_NEVER;
        group->next_ms = member->session_ms < group->next_ms ? member->session_ms : group->next_ms;
        group->next_ms = member->revoke_ms < group->next_ms ? member->revoke_ms : group->next_ms;
    }
    while ((uint64_t)group->member_count * 3 > (uint64_t)group->places * 4) {
        group->places *= 2;
    }
}

const char *consumer_group_state_name(const struct consumer_group *group)
{
    if (group->member_count == 0) {
        return "Empty";
    }
    if (group->epoch > group->assignment_epoch) {
        return "Assigning";
    }
    LIST_EACH(link, &group->members)
    {
        const struct consumer_member *member = LIST_ENTRY(link, struct consumer_member, link);

        if (member->state != CONSUMER_STABLE || member->epoch != group->assignment_epoch) {
            return "Reconciling";
        }
    }
    return "Stable";
}

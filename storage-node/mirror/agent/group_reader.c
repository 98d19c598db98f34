/* See group_reader.h. */
#include "storage-node/mirror/agent/group_reader.h"

#include "common/base/assert.h"
#include "common/client/group_offsets.h"
#include "common/wire/error.h"
#include "storage-node/server/shard/coordinator_route.h"

#include "wire/find_coordinator.h"

#include <stdlib.h>

#define GROUPS_PER_REQUEST THRESHOLD("mirror.groups_per_request", 100, 1, 3)
#define FIND_COORDINATOR_MANY_KEYS 4

static const char *side_text(bool local)
{
    return local ? "in this cluster" : "at the source";
}

/* --- listing --- */

static void add_group(struct round *round, const struct list_groups_response_groups *row, enum group_side side,
                      int32_t node)
{
    struct group_sync *sync = round->group_sync;

    if (sync->count == sync->capacity) {
        struct followed_group *groups = round_alloc(round, (2 * sync->capacity) + 64, sizeof(*groups));

        if (sync->count > 0) {
            memcpy(groups, sync->groups, sync->count * sizeof(*groups));
        }
        sync->groups = groups;
        sync->capacity = (2 * sync->capacity) + 64;
    }
    sync->groups[sync->count] = (struct followed_group){.id = arena_copy_string(&round->arena, row->group_id),
                                                        .share = string_is(row->protocol_type, "share"),
                                                        .sides = {{.node = -1}, {.node = -1}}};
    sync->groups[sync->count].configurable =
        row->group_type.size > 0 && !string_is(row->group_type, "classic") && !string_is(row->group_type, "Classic");
    sync->groups[sync->count].sides[side].has_members =
        row->group_state.size > 0 && !string_is(row->group_state, "Empty") && !string_is(row->group_state, "Dead");
    sync->groups[sync->count++].sides[side].node = node;
}

static void take_groups(struct round *round, struct round_call *call)
{
    const struct list_groups_response *response = call->call.response;
    const int16_t error = (int16_t)(response != NULL ? response->error_code : kafka_call_error(&call->call));
    const int32_t node = (int32_t)call->count;

    if (error != ERROR_NONE) {
        round->group_sync->incomplete = true;
        findings_add(&round->findings, finding_kind_of_read(error), "groups_unknown", STRING_NULL,
                     "cannot list the groups of broker %d %s: %s", node, side_text(call->local),
                     round_call_text(call, error));
    }
    for (int32_t i = 0; response != NULL && i < response->groups_count; i++) {
        if (round->group_sync->survey || mirror_link_selects_group(&round->link, response->groups[i].group_id)) {
            add_group(round, &response->groups[i], call->local ? SIDE_LOCAL : SIDE_SOURCE, node);
        } else {
            round->group_sync->excluded += !call->local;
        }
    }
}

static void list_at(struct round *round, int32_t node, bool local)
{
    static const struct list_groups_request ALL = {.states_filter_count = 0};

    round_send(round, &(struct round_call){
                          .call = {.route = round_to_node(round, node, local), .key = API_LIST_GROUPS, .request = &ALL},
                          .take = take_groups,
                          .count = (size_t)node,
                          .local = local});
}

void group_reader_list(struct round *round, enum group_side side)
{
    if (round->group_sync == NULL) {
        round->group_sync = round_alloc(round, 0, sizeof(*round->group_sync));
    }
    for (int32_t i = 0; side == SIDE_SOURCE && i < round->metadata->brokers_count; i++) {
        list_at(round, round->metadata->brokers[i].node_id, false);
    }
    for (size_t i = 0; side == SIDE_LOCAL && i < image_broker_count(round->image); i++) {
        if (!image_broker_at(round->image, i)->fenced) {
            list_at(round, image_broker_at(round->image, i)->id, true);
        }
    }
}

int group_compare_ids(const void *a, const void *b)
{
    return string_compare(((const struct followed_group *)a)->id, ((const struct followed_group *)b)->id);
}

/* Both sides may list a group, and so may two brokers while its coordinator moves. The source's kind counts. */
static void merge_groups(struct group_sync *sync)
{
    size_t count = 0;

    if (sync->count > 1) {
        qsort(sync->groups, sync->count, sizeof(*sync->groups), group_compare_ids);
    }
    for (size_t i = 0; i < sync->count; i++) {
        if (count == 0 || !string_equal(sync->groups[count - 1].id, sync->groups[i].id)) {
            sync->groups[count++] = sync->groups[i];
        }
        if (sync->groups[i].sides[SIDE_SOURCE].node >= 0) {
            sync->groups[count - 1].share = sync->groups[i].share;
            sync->groups[count - 1].configurable = sync->groups[i].configurable;
        }
        for (int side = 0; side < SIDE_COUNT; side++) {
            if (sync->groups[i].sides[side].node > sync->groups[count - 1].sides[side].node) {
                sync->groups[count - 1].sides[side] = sync->groups[i].sides[side];
            }
        }
    }
    sync->count = count;
}

/* --- responses --- */

int group_offset_compare(const void *a, const void *b)
{
    const struct group_offset *x = a;
    const struct group_offset *y = b;

    return partition_order(x->topic, x->partition, y->topic, y->partition);
}

const struct group_offset *group_reader_find(const struct group_presence *presence, const struct group_offset *other)
{
    return presence->count > 0
               ? bsearch(other, presence->offsets, presence->count, sizeof(*other), group_offset_compare)
               : NULL;
}

/* The offsets of one group in a response. */
struct reading {
    struct round *round;
    struct followed_group *group;
    struct buffer offsets;
    int16_t error;
};

static void reading_add(void *context, const struct kafka_group_offset *row)
{
    struct reading *reading = context;
    struct group_offset offset = {row->topic, row->partition, row->epoch, row->offset, row->metadata,
                                  .schedule_floor = row->schedule_floor, .due_ms = row->due_ms,
                                  .due_offset = row->due_offset, .own = row->own, .outdated = row->outdated};
    const struct mirror_topic *topic = round_topic(reading->round, offset.topic);

    if (reading->round->group_sync->survey) {
        struct mirror_topic mirror;
        const bool linked = mirror_topic_find(reading->round->image, offset.topic, &mirror) &&
                            string_equal(mirror.link, reading->round->link.name);

        reading->group->reads_link |= linked;
        reading->group->reads_others |= !linked;
        return;
    }
    reading->group->own = reading->group->own || offset.own;
    if (topic == NULL && offset.offset >= 0 && reading->round->task != NULL && reading->group->absent_topic.size == 0 &&
        image_topic_by_name(reading->round->image, offset.topic) == NULL) {
        reading->group->absent_topic = arena_copy_string(&reading->round->arena, offset.topic);
    }
    if (topic == NULL || offset.partition < 0 || offset.partition >= topic->partition_count) {
        return;
    }
    if (row->error != ERROR_NONE) {
        reading->error = row->error;
    } else if (offset.offset >= 0) {
        offset.topic = topic->name;
        offset.metadata =
            offset.metadata.size > 0 ? arena_copy_string(&reading->round->arena, offset.metadata) : STRING("");
        buffer_append(&reading->offsets, &offset, sizeof(offset));
    }
}

static void take_offsets(struct round *round, struct round_call *call)
{
    struct followed_group **groups = (struct followed_group **)call->item;

    for (size_t i = 0; i < call->count; i++) {
        struct group_presence *presence = &groups[i]->sides[call->local ? SIDE_LOCAL : SIDE_SOURCE];
        struct reading reading = {.round = round, .group = groups[i]};

        buffer_init(&reading.offsets);
        const int16_t error = kafka_group_offsets_read(&call->call, groups[i]->id, reading_add, &reading);

        reading.error = (int16_t)(error != ERROR_NONE ? error : reading.error);
        presence->error = (int16_t)(reading.error == ERROR_GROUP_ID_NOT_FOUND ? ERROR_NONE : reading.error);
        presence->read = presence->error == ERROR_NONE;
        presence->count = presence->error == ERROR_NONE ? reading.offsets.size / sizeof(struct group_offset) : 0;
        if (presence->count > 0) {
            presence->offsets = round_alloc(round, presence->count, sizeof(struct group_offset));
            memcpy(presence->offsets, reading.offsets.data, reading.offsets.size);
            qsort(presence->offsets, presence->count, sizeof(struct group_offset), group_offset_compare);
        }
        buffer_deinit(&reading.offsets);
        /* Nothing would be copied to a group that has committed here, so its errors hold nothing back. */
        if (presence->error != ERROR_NONE && !(groups[i]->own && round->task == NULL)) {
            findings_add(&round->findings, finding_kind_of_read(presence->error), "offsets_unknown", groups[i]->id,
                         "cannot read the group's offsets %s: %s", side_text(call->local),
                         round_call_text(call, presence->error));
        }
    }
}

/* --- requests --- */

/* The request's form depends on the version, which is known because the broker has just listed its groups. */
static int16_t offset_fetch_version(const struct kafka_server *server, bool local)
{
    const int offered = server != NULL ? kafka_server_version(server, API_OFFSET_FETCH) : -1;

    if (local || offered > OFFSET_FETCH_TOPIC_NAMES) {
        return OFFSET_FETCH_TOPIC_NAMES;
    }
    return (int16_t)(offered < OFFSET_FETCH_ALL_TOPICS ? OFFSET_FETCH_ALL_TOPICS : offered);
}

/* Returns the number of groups, from the first on, that the request names. */
static size_t ask_coordinator(struct round *round, struct followed_group **groups, size_t left, enum group_side side)
{
    const int32_t node = groups[0]->sides[side].node;
    const bool local = side == SIDE_LOCAL;
    const bool returning = round->task != NULL && round->task->kind == MIRROR_TASK_OFFSETS_TO_SOURCE;
    const struct kafka_route route = round_to_node(round, node, local);
    const int16_t version = offset_fetch_version(route.server, local);
    const size_t most = version < OFFSET_FETCH_MANY_GROUPS ? 1 : (size_t)GROUPS_PER_REQUEST;
    struct string *ids = round_alloc(round, most, sizeof(*ids));
    struct kafka_group_query query = {.groups = ids, .share = groups[0]->share, .version = version, .wants_own = local};
    struct round_call call = {.take = take_offsets, .item = (void *)groups, .local = local};

    ASSERT(node >= 0);
    while (call.count < left && call.count < most && groups[call.count]->sides[side].node == node &&
           groups[call.count]->share == query.share) {
        ids[query.count++] = groups[call.count++]->id;
    }
    /* A busy exactly-once application nearly always has offsets in an open transaction. The regular copy takes the
     * last committed ones instead, which a later round replaces. */
    query.stable = round->closing || (local && returning);
    call.call = kafka_group_offsets_call(&round->arena, query);
    call.call.route = route;
    call.call.error_of = NULL; /* one group's error must not delay the others */
    round_send(round, &call);
    return call.count;
}

static int compare_coordinators(const void *a, const void *b, enum group_side side)
{
    const struct followed_group *x = *(struct followed_group *const *)a;
    const struct followed_group *y = *(struct followed_group *const *)b;

    if (x->sides[side].node != y->sides[side].node) {
        return x->sides[side].node < y->sides[side].node ? -1 : 1;
    }
    return x->share != y->share ? x->share - y->share : string_compare(x->id, y->id);
}

int group_compare_at_source(const void *a, const void *b)
{
    return compare_coordinators(a, b, SIDE_SOURCE);
}

static int compare_locally(const void *a, const void *b)
{
    return compare_coordinators(a, b, SIDE_LOCAL);
}

/* Without __consumer_offsets, no group has offsets here. */
static void locate_group(struct round *round, struct followed_group *group)
{
    const struct coordinator_location location =
        coordinator_location_find(round->image, COORDINATOR_KEY_GROUP, group->id);

    group->sides[SIDE_LOCAL].node = location.error == ERROR_NONE ? location.leader : -1;
    if (location.error != ERROR_NONE && image_topic_by_name(round->image, STRING(GROUP_TOPIC)) != NULL) {
        group->sides[SIDE_LOCAL].error = location.error;
        findings_add(&round->findings, FINDING_TRANSIENT, "offsets_unknown", group->id,
                     "the group has no coordinator in this cluster");
    }
}

/* Nobody lists the groups of a partition that has no leader, and perhaps not those of one that moves meanwhile. */
static void confirm_local_listing(struct round *round)
{
    const struct topic_image *before = image_topic_by_name(round->image, STRING(GROUP_TOPIC));
    const struct topic_image *after = image_topic_by_name(round->agents->shard->image, STRING(GROUP_TOPIC));
    struct partition_image then;
    struct partition_image now;

    for (int32_t i = 0; before != NULL && after != NULL && topic_image_partition(before, i, &then); i++) {
        if (!topic_image_partition(after, i, &now) || now.leader < 0 || now.leader_epoch != then.leader_epoch) {
            round->group_sync->incomplete = true;
            findings_add(&round->findings, FINDING_TRANSIENT, "groups_unknown", STRING_NULL,
                         "group coordinators are missing or have moved in this cluster");
            return;
        }
    }
}

void group_reader_read(struct round *round, enum group_side side)
{
    struct group_sync *sync = round->group_sync;
    struct followed_group **asked = group_reader_selection(round);
    size_t count = 0;

    merge_groups(sync);
    if (side == SIDE_LOCAL) {
        confirm_local_listing(round);
    }
    for (size_t i = 0; i < sync->count; i++) {
        struct followed_group *group = &sync->groups[i];

        ASSERT(i == 0 || group_compare_ids(group - 1, group) < 0);
        if (side == SIDE_LOCAL) {
            locate_group(round, group);
        }
        if (group->sides[side].node >= 0) {
            asked[count++] = group;
        }
    }
    group_reader_read_selected(round, asked, count, side);
}

struct followed_group **group_reader_selection(struct round *round)
{
    return (struct followed_group **)round_alloc(round, round->group_sync->count, sizeof(struct followed_group *));
}

void group_reader_read_selected(struct round *round, struct followed_group **groups, size_t count, enum group_side side)
{
    qsort((void *)groups, count, sizeof(struct followed_group *),
          side == SIDE_LOCAL ? compare_locally : group_compare_at_source);
    for (size_t i = 0; i < count;) {
        i += ask_coordinator(round, groups + i, count - i, side);
    }
}

/* --- groups that the source has not listed --- */

static struct group_presence located_presence(const struct kafka_call *call, struct string id)
{
    const struct find_coordinator_response *response = call->response;
    struct group_presence found = {.node = -1, .error = kafka_call_error(call)};

    if (response != NULL && call->version_max < FIND_COORDINATOR_MANY_KEYS) {
        found = (struct group_presence){.node = response->node_id, .error = response->error_code};
    }
    for (int32_t i = 0; response != NULL && i < response->coordinators_count; i++) {
        if (string_equal(response->coordinators[i].key, id)) {
            found.node = response->coordinators[i].node_id;
            found.error = response->coordinators[i].error_code;
        }
    }
    if (found.error != ERROR_NONE) {
        found.node = -1;
    } else if (found.node < 0) {
        found.error = ERROR_COORDINATOR_NOT_AVAILABLE;
    }
    return found;
}

static void take_coordinators(struct round *round, struct round_call *call)
{
    struct followed_group **groups = (struct followed_group **)call->item;

    for (size_t i = 0; i < call->count; i++) {
        const struct group_presence found = located_presence(&call->call, groups[i]->id);

        groups[i]->sides[SIDE_SOURCE] = found;
        if (found.error != ERROR_NONE) {
            findings_add(&round->findings, finding_kind_of_read(found.error), "offsets_unknown", groups[i]->id,
                         "cannot ask the source whether it has deleted the group: %s; if this lasts, allow the link's "
                         "user to Describe it there, or exclude it", round_call_text(call, found.error));
        }
    }
}

void group_reader_locate(struct round *round, struct followed_group **groups, size_t count)
{
    const struct kafka_route route = round_to_node(round, round->metadata->brokers[0].node_id, false);
    const bool many =
        route.server != NULL && kafka_server_version(route.server, API_FIND_COORDINATOR) >= FIND_COORDINATOR_MANY_KEYS;
    const size_t most = many ? (size_t)GROUPS_PER_REQUEST : 1;

    for (size_t first = 0; first < count; first += most) {
        struct find_coordinator_request *request = round_alloc(round, 0, sizeof(*request));
        const struct round_call call = {.call = {.route = route,
                                                 .key = API_FIND_COORDINATOR,
                                                 .version_min = many ? FIND_COORDINATOR_MANY_KEYS : 0,
                                                 .version_max = (int16_t)(FIND_COORDINATOR_MANY_KEYS - !many),
                                                 .request = request},
                                        .take = take_coordinators,
                                        .item = (void *)(groups + first),
                                        .count = count - first < most ? count - first : most};

        request->key = many ? STRING("") : groups[first]->id;
        request->coordinator_keys = round_alloc(round, call.count, sizeof(struct string));
        for (size_t i = 0; many && i < call.count; i++) {
            request->coordinator_keys[request->coordinator_keys_count++] = groups[first + i]->id;
        }
        round_send(round, &call);
    }
}

/* Copies group offsets and their deletion from the source, and on request offsets back to it.
 *
 * A copy reads this cluster's offsets before the source's, and names the offset that it replaces. If that is still in
 * place, the copy is the newer value, whatever other agents or delayed requests have done. */
#include "common/base/assert.h"
#include "common/rpc/server/auth/on_behalf.h"
#include "common/wire/error.h"
#include "storage-node/mirror/agent/group_differences.h"
#include "storage-node/server/shard/auto_topic_creation.h"

#include <stdlib.h>

#define OFFSET_COMMIT_TAGS 8
#define OFFSET_COMMIT_TOPIC_NAMES 9 /* the last */

/* --- writing, in either direction --- */

static const void *commit_request(struct round *round, const struct followed_group *group,
                                  const struct group_offset *offsets, size_t count, bool local)
{
    struct offset_commit_request *request = round_alloc(round, 0, sizeof(*request));
    struct offset_commit_request_topics_partitions *rows = round_alloc(round, count, sizeof(*rows));

    offset_commit_request_init(request);
    request->group_id = group->id;
    request->member_id = STRING("");
    request->copied = local;
    request->topics = round_alloc(round, count, sizeof(*request->topics));
    for (size_t i = 0; i < count; i++) {
        const struct group_offset *old = local ? group_reader_find(&group->sides[SIDE_LOCAL], &offsets[i]) : NULL;

        ASSERT(!local || (group->sides[SIDE_LOCAL].read && !group->own));
        ASSERT(offsets[i].offset >= 0 || (old != NULL && !old->outdated)); /* only copies are deleted */
        if (i == 0 || !string_equal(offsets[i].topic, offsets[i - 1].topic)) {
            request->topics[request->topics_count++] =
                (struct offset_commit_request_topics){.name = offsets[i].topic, .partitions = &rows[i]};
        }
        request->topics[request->topics_count - 1].partitions_count++;
        rows[i] = (struct offset_commit_request_topics_partitions){
            .partition_index = offsets[i].partition,
            .committed_offset = offsets[i].offset,
            .committed_leader_epoch = offsets[i].epoch,
            .committed_metadata = offsets[i].metadata,
            .expected = old != NULL ? (int64_t)((uint64_t)old->offset + 1) : 0};
    }
    return request;
}

static const void *share_seek_request(struct round *round, const struct followed_group *group,
                                      const struct group_offset *offsets, size_t count, bool local)
{
    struct alter_share_group_offsets_request *request = round_alloc(round, 0, sizeof(*request));
    struct alter_share_group_offsets_request_topics_partitions *rows = round_alloc(round, count, sizeof(*rows));

    alter_share_group_offsets_request_init(request);
    request->drop_scheduled = true; /* the other side's cursor replaces what is known here */
    request->group_id = group->id;
    request->copied = local;
    request->topics = round_alloc(round, count, sizeof(*request->topics));
    for (size_t i = 0; i < count; i++) {
        if (i == 0 || !string_equal(offsets[i].topic, offsets[i - 1].topic)) {
            request->topics[request->topics_count++] = (struct alter_share_group_offsets_request_topics){
                .topic_name = offsets[i].topic, .partitions = &rows[i]};
        }
        request->topics[request->topics_count - 1].partitions_count++;
        rows[i].partition_index = offsets[i].partition;
        rows[i].start_offset = offsets[i].offset;
        rows[i].schedule_floor = offsets[i].schedule_floor;
        rows[i].due_ms = offsets[i].due_ms;
        rows[i].due_offset = offsets[i].due_offset;
    }
    return request;
}

static int16_t commit_response_error(const void *body)
{
    const struct offset_commit_response *response = body;

    for (int32_t i = 0; i < response->topics_count; i++) {
        for (int32_t k = 0; k < response->topics[i].partitions_count; k++) {
            if (response->topics[i].partitions[k].error_code != ERROR_NONE) {
                return response->topics[i].partitions[k].error_code;
            }
        }
    }
    return ERROR_NONE;
}

static int16_t share_seek_error(const void *body)
{
    const struct alter_share_group_offsets_response *response = body;

    for (int32_t i = 0; i < response->responses_count; i++) {
        for (int32_t k = 0; k < response->responses[i].partitions_count; k++) {
            if (response->responses[i].partitions[k].error_code != ERROR_NONE) {
                return response->responses[i].partitions[k].error_code;
            }
        }
    }
    return response->error_code;
}

static struct round_call write_call(struct round *round, struct followed_group *group,
                                    const struct group_offset *offsets, size_t count, bool local)
{
    struct round_call call = {.item = group, .local = local};

    if (group->share) {
        call.call = (struct kafka_call){.key = API_ALTER_SHARE_GROUP_OFFSETS,
                                        .request = share_seek_request(round, group, offsets, count, local),
                                        .error_of = share_seek_error};
    } else {
        call.call = (struct kafka_call){.key = API_OFFSET_COMMIT,
                                        .version_min = local ? OFFSET_COMMIT_TAGS : 0,
                                        .version_max = OFFSET_COMMIT_TOPIC_NAMES,
                                        .request = commit_request(round, group, offsets, count, local),
                                        .error_of = commit_response_error};
    }
    return call;
}

/* --- from the source --- */

/* A paused mirror does not notice that its source has changed, so offsets of the source may mean other records. */
void round_keep_followed_topics(struct round *round)
{
    size_t count = 0;

    for (size_t i = 0; i < round->topic_count; i++) {
        if (round->topics[i].state == MIRROR_COPYING || round->topics[i].state == MIRROR_PROMOTING) {
            round->topics[count++] = round->topics[i];
        }
    }
    round->topic_count = count;
    if (count == 0) {
        round_return(round);
    }
}

/* Only the last copy asks for __consumer_offsets, because a source may log a denial for it. */
static void ask_for_brokers(struct round *round)
{
    struct metadata_request_topics *topic = round_alloc(round, 0, sizeof(*topic));

    topic->name = STRING(GROUP_TOPIC);
    round_ask_metadata(round, topic, round->closing ? 1 : 0);
}

/* A hash of the source's group coordinators, if it shows them. A listing omits the groups of a partition that has no
 * leader, and may omit those of one that moves meanwhile. */
static uint64_t source_coordinators(struct round *round, const struct metadata_response *metadata)
{
    uint64_t hash = 0;

    for (int32_t i = 0; i < metadata->topics_count; i++) {
        const struct metadata_response_topics *topic = &metadata->topics[i];

        for (int32_t k = 0; string_is(topic->name, GROUP_TOPIC) && k < topic->partitions_count; k++) {
            const int32_t row[] = {topic->partitions[k].partition_index, topic->partitions[k].leader_id,
                                   topic->partitions[k].leader_epoch};

            hash += hash_bytes(row, sizeof(row));
            if (topic->partitions[k].leader_id < 0) {
                findings_add(&round->findings, FINDING_TRANSIENT, "groups_unknown", STRING_NULL,
                             "some groups have no coordinator at the source");
            }
        }
    }
    return hash;
}

static void take_broker_view(struct round *round, struct round_call *call)
{
    if (call->call.response == NULL ||
        source_coordinators(round, call->call.response) != source_coordinators(round, round->metadata)) {
        findings_add(&round->findings, FINDING_TRANSIENT, "groups_unknown", STRING_NULL,
                     "the source's brokers do not agree on its group coordinators");
    }
}

/* The broker that has named the coordinators may be cut off from its cluster, and name some that list no groups any
 * more. So the last copy has every broker confirm them, before and after the listing. */
static void confirm_coordinators(struct round *round)
{
    struct metadata_request_topics *topic = round_alloc(round, 0, sizeof(*topic));
    struct metadata_request *request = round_alloc(round, 0, sizeof(*request));

    topic->name = STRING(GROUP_TOPIC);
    *request = (struct metadata_request){.topics = topic, .topics_count = 1};
    for (int32_t i = 0; round->closing && i < round->metadata->brokers_count; i++) {
        round_send(round, &(struct round_call){
                              .call = {.route = round_to_node(round, round->metadata->brokers[i].node_id, false),
                                       .key = API_METADATA,
                                       .version_min = METADATA_REQUEST_VERSION_MIN,
                                       .request = request},
                              .take = take_broker_view});
    }
}

static void list_both_sides(struct round *round)
{
    group_differences_list(round);
    round->group_sync->coordinators = source_coordinators(round, round->metadata);
}

/* A reversal replaces the records after its cut. An offset that a group committed beyond the cut would skip the new
 * ones, so it is moved to the cut, unless the source has an offset to put in its place. */
static void add_cut_offsets(struct round *round, struct followed_group *group)
{
    const struct group_presence *local = &group->sides[SIDE_LOCAL];
    struct group_presence *source = &group->sides[SIDE_SOURCE];
    struct group_offset *all = NULL;
    size_t count = source->count;

    for (size_t i = 0; i < local->count; i++) {
        const struct group_offset *old = &local->offsets[i];
        struct mirror_partition stored;

        if (old->outdated && group_reader_find(source, old) == NULL &&
            mirror_partition_find(round->image, old->topic, old->partition, &stored) && stored.cut_offset >= 0 &&
            old->offset > stored.cut_offset) {
            all = all != NULL ? all : round_alloc(round, source->count + local->count, sizeof(*all));
            all[count++] = (struct group_offset){.topic = old->topic,
                                                 .partition = old->partition,
                                                 .epoch = -1,
                                                 .offset = stored.cut_offset,
                                                 .metadata = STRING("")};
        }
    }
    if (all != NULL) {
        for (size_t i = 0; i < source->count; i++) {
            all[i] = source->offsets[i];
        }
        qsort(all, count, sizeof(*all), group_offset_compare);
        source->offsets = all;
        source->count = count;
    }
}

static bool is_to_be_copied(const struct followed_group *group)
{
    return !group->own && group->sides[SIDE_LOCAL].error == ERROR_NONE && group->sides[SIDE_SOURCE].count > 0;
}

/* For the partitions with an offset to write, asks for the copy's end, and whether the source topic is still the one
 * that was copied. */
static void ask_for_ends(struct round *round)
{
    const struct group_sync *sync = round->group_sync;
    struct metadata_request_topics *names = round_alloc(round, round->topic_count + 1, sizeof(*names));
    struct offsets_query *query = &round->query;
    struct buffer changed;
    int32_t name_count = 0;

    buffer_init(&changed);
    (void)buffer_reserve(&changed, 0); /* qsort takes no NULL */
    for (size_t i = 0; i < sync->count; i++) {
        struct followed_group *group = &sync->groups[i];

        add_cut_offsets(round, group);
        for (size_t k = 0; is_to_be_copied(group) && k < group->sides[SIDE_SOURCE].count; k++) {
            const struct group_offset *offset = &group->sides[SIDE_SOURCE].offsets[k];

            if (agent_offset_differs(offset, group_reader_find(&group->sides[SIDE_LOCAL], offset))) {
                buffer_append(&changed, offset, sizeof(*offset));
            }
        }
    }
    struct group_offset *offsets = (struct group_offset *)(void *)changed.data;
    const size_t count = changed.size / sizeof(*offsets);

    qsort(offsets, count, sizeof(*offsets), group_offset_compare);
    *query = (struct offsets_query){.options.end = true,
                                    .partitions = round_alloc(round, count, sizeof(*query->partitions))};
    for (size_t i = 0; i < count; i++) {
        if (i == 0 || !string_equal(offsets[i].topic, offsets[i - 1].topic)) {
            names[name_count++].name = offsets[i].topic;
        }
        if (i == 0 || group_offset_compare(&offsets[i], &offsets[i - 1]) != 0) {
            query->partitions[query->count++] =
                (struct partition_offsets){.topic = offsets[i].topic, .partition = offsets[i].partition};
        }
    }
    buffer_deinit(&changed);
    if (round->closing) {
        names[name_count++].name = STRING(GROUP_TOPIC);
    }
    round_query(round, true);
    if (name_count > 0) {
        round_ask_metadata(round, names, name_count);
    }
}

/* False if no offset may be written for the partition. */
static bool find_copy_end(struct round *round, const struct followed_group *group, const struct group_offset *offset,
                          struct copy_end *end)
{
    const struct partition_offsets key = {.topic = offset->topic, .partition = offset->partition};
    const struct partition_offsets *found =
        bsearch(&key, round->query.partitions, round->query.count, sizeof(key), partition_offsets_compare);
    const struct cached_topic *source = metadata_cache_topic(&round->source->client.metadata, offset->topic);
    const struct mirror_topic *topic = round_topic(round, offset->topic);
    struct mirror_partition stored;

    (void)mirror_partition_find(round->agents->shard->image, offset->topic, offset->partition, &stored);
    if (found == NULL || stored.stop != MIRROR_STOP_NONE || source == NULL || source->error != ERROR_NONE ||
        !agent_is_same_topic(topic, &(struct metadata_response_topics){.topic_id = source->id})) {
        if (found != NULL && round->closing) {
            findings_add(&round->findings, FINDING_TRANSIENT, "offsets_not_copied", offset->topic,
                         "the source no longer has the topic as it was mirrored");
        }
        return false;
    }
    if (found->end < 0) {
        findings_add(&round->findings, FINDING_TRANSIENT, "offsets_not_copied", offset->topic,
                     "the end of partition %d is unknown: %s", offset->partition, kafka_error_name(found->error));
    }
    *end = (struct copy_end){
        .offset = found->end, .epoch = found->end_epoch, .reversed = topic->cut_epoch >= 0, .cut = stored.cut_offset};
    if (offset->offset < stored.start_offset) {
        findings_add(&round->findings, FINDING_NOTICE, "group_before_start", group->id,
                     "the group has not read all records of %.*s that --from has left out, and will skip them here",
                     STRING_ARGS(offset->topic));
        end->from = group->share ? -1 : stored.start_offset; /* a share group moves to the log's start by itself */
    }
    return found->end >= 0;
}

/* The node commits as a member of the cluster, so it checks the rights that a client's commit would need. */
static bool owner_may_read(struct round *round, enum acl_resource_type type, struct string name)
{
    const struct audit_actor owner = {
        .principal = round->link.owner, .address = round->link.owner_address, .client_id = STRING("mirror")};
    const struct rpc_need need = {.operation = ACL_READ, .type = type, .name = name};

    if (owner.principal.size == 0 ||
        rpc_user_authorize(round->agents->shard->server, &owner, API_OFFSET_COMMIT, &need)) {
        return true;
    }
    findings_add(&round->findings, FINDING_ERROR, "offsets_denied", name,
                 "offsets are not mirrored: the link's owner %.*s needs Read on this %s", STRING_ARGS(owner.principal),
                 type == ACL_GROUP ? "group" : "topic");
    return false;
}

static void take_copy_result(struct round *round, struct round_call *call)
{
    struct followed_group *group = call->item;
    const int16_t error = kafka_call_error(&call->call);

    if (error == ERROR_NON_EMPTY_GROUP) {
        group->own = true;
    } else if (error != ERROR_NONE) {
        group->sides[SIDE_LOCAL].error = error;
        findings_add(&round->findings, finding_kind_of(error), "offsets_not_copied", group->id,
                     "cannot write the group's offsets here: %s",
                     error == ERROR_GROUP_ID_NOT_FOUND ? "a group of another kind has its id; delete or exclude it"
                                                       : round_call_text(call, error));
    }
}

static void write_copies(struct round *round, struct followed_group *group, const struct group_offset *copies,
                         size_t count)
{
    struct group_presence *local = &group->sides[SIDE_LOCAL];

    if (count == 0) {
        return;
    }
    if (!owner_may_read(round, ACL_GROUP, group->id)) {
        local->error = ERROR_GROUP_AUTHORIZATION_FAILED;
    } else if (local->node < 0) {
        local->error = ERROR_COORDINATOR_NOT_AVAILABLE;
    } else {
        struct round_call call = write_call(round, group, copies, count, true);

        call.call.route = round_to_node(round, local->node, true);
        call.take = take_copy_result;
        round_send(round, &call);
    }
}

static void copy_group(struct round *round, struct followed_group *group)
{
    const struct group_presence *source = &group->sides[SIDE_SOURCE];
    const struct group_presence *local = &group->sides[SIDE_LOCAL];
    struct group_offset *copies = round_alloc(round, source->count, sizeof(*copies));
    size_t count = 0;

    for (size_t i = 0; i < source->count; i++) {
        const struct group_offset *offset = &source->offsets[i];
        const struct group_offset *old = group_reader_find(local, offset);
        struct copy_end end;

        count += agent_offset_differs(offset, old) && find_copy_end(round, group, offset, &end) &&
                 agent_offset_to_copy(offset, old, end, &copies[count]) &&
                 owner_may_read(round, ACL_TOPIC, offset->topic);
    }
    write_copies(round, group, copies, count);
}

static void copy_groups(struct round *round)
{
    struct group_sync *sync = round->group_sync;
    bool needs_topic = false;

    if (round->closing && source_coordinators(round, round->metadata) != sync->coordinators) {
        findings_add(&round->findings, FINDING_TRANSIENT, "groups_unknown", STRING_NULL,
                     "group coordinators have moved at the source");
    }
    for (size_t i = 0; i < sync->count; i++) {
        if (is_to_be_copied(&sync->groups[i])) {
            copy_group(round, &sync->groups[i]);
            needs_topic = needs_topic || sync->groups[i].sides[SIDE_LOCAL].error == ERROR_COORDINATOR_NOT_AVAILABLE;
        }
    }
    if (needs_topic) {
        topic_wish(round->agents->shard, STRING(GROUP_TOPIC));
        findings_add(&round->findings, FINDING_TRANSIENT, "offsets_not_copied", STRING_NULL,
                     GROUP_TOPIC " does not exist yet; it needs as many nodes as its replication factor");
    }
}

/* For each of round->topics, whether the response shows the topic that the mirror has copied. */
static const bool *shown_topics(struct round *round, const struct metadata_response *response)
{
    bool *shown = round_alloc(round, round->topic_count, sizeof(*shown));

    for (int32_t i = 0; response != NULL && i < response->topics_count; i++) {
        const struct mirror_topic *topic = round_topic(round, response->topics[i].name);

        if (topic != NULL && uuid_equal(response->topics[i].topic_id, topic->source_id)) {
            shown[topic - round->topics] = response->topics[i].error_code == ERROR_NONE;
        }
    }
    return shown;
}

/* The right to describe a topic may have returned since the offsets were read, so they are read again. */
static void take_shown_topics(struct round *round, struct round_call *call)
{
    struct followed_group **groups = (struct followed_group **)call->item;
    const bool *shown = shown_topics(round, call->call.response);

    for (size_t i = 0; i < call->count; i++) {
        const struct group_presence *local = &groups[i]->sides[SIDE_LOCAL];

        for (struct group_offset *old = local->offsets; old < local->offsets + local->count; old++) {
            if (old->vanished && !shown[round_topic(round, old->topic) - round->topics]) {
                old->vanished = false;
                findings_add(&round->findings, FINDING_TRANSIENT, "offsets_unknown", old->topic,
                             "a coordinator at the source shows neither the topic nor its offsets, so those here stay");
            }
        }
    }
    group_reader_read_selected(round, groups, call->count, SIDE_SOURCE);
}

/* The groups have one coordinator. */
static void ask_for_shown_topics(struct round *round, struct followed_group **groups, size_t count)
{
    struct metadata_request *request = round_alloc(round, 0, sizeof(*request));
    bool *asked = round_alloc(round, round->topic_count, sizeof(*asked));

    request->topics = round_alloc(round, round->topic_count, sizeof(*request->topics));
    for (size_t i = 0; i < count; i++) {
        const struct group_presence *local = &groups[i]->sides[SIDE_LOCAL];

        for (const struct group_offset *old = local->offsets; old < local->offsets + local->count; old++) {
            const ptrdiff_t index = round_topic(round, old->topic) - round->topics;

            if (old->vanished && !asked[index]) {
                asked[index] = true;
                request->topics[request->topics_count++].name = old->topic;
            }
        }
    }
    round_send(round, &(struct round_call){
                          .call = {.route = round_to_node(round, groups[0]->sides[SIDE_SOURCE].node, false),
                                   .key = API_METADATA,
                                   .version_min = METADATA_REQUEST_VERSION_MIN,
                                   .request = request},
                          .take = take_shown_topics,
                          .item = (void *)groups,
                          .count = count});
}

/* Offsets also vanish with their topic, or with the right to describe it, and a failover then needs the copies. Another
 * broker may not know that yet, so the group's coordinator must still show the topics. */
static void confirm_deletions(struct round *round)
{
    struct followed_group **groups = group_reader_selection(round);
    size_t count = 0;

    for (size_t i = 0; i < round->group_sync->count; i++) {
        struct followed_group *group = &round->group_sync->groups[i];
        const struct group_presence *local = &group->sides[SIDE_LOCAL];
        bool any = false;

        for (size_t k = 0; group->sides[SIDE_SOURCE].read && k < local->count; k++) {
            local->offsets[k].vanished = group_offset_fate(round->image, group, &local->offsets[k]) == OFFSET_DELETED;
            any |= local->offsets[k].vanished;
        }
        groups[count] = group;
        count += any;
    }
    qsort((void *)groups, count, sizeof(struct followed_group *), group_compare_at_source);
    for (size_t first = 0, end = 1; first < count; end++) {
        if (end == count || groups[end]->sides[SIDE_SOURCE].node != groups[first]->sides[SIDE_SOURCE].node) {
            ask_for_shown_topics(round, groups + first, end - first);
            first = end;
        }
    }
}

static void delete_copies(struct round *round)
{
    for (size_t i = 0; i < round->group_sync->count; i++) {
        struct followed_group *group = &round->group_sync->groups[i];
        const struct group_presence *local = &group->sides[SIDE_LOCAL];
        struct group_offset *deletions = NULL;
        size_t count = 0;

        for (size_t k = 0; group->sides[SIDE_SOURCE].read && k < local->count; k++) {
            const struct group_offset *old = &local->offsets[k];

            if (old->vanished && group_offset_fate(round->image, group, old) != OFFSET_DELETED) {
                findings_add(&round->findings, FINDING_TRANSIENT, "offsets_unknown", group->id,
                             "the source has shown the group's offsets only at the second request");
            } else if (old->vanished && owner_may_read(round, ACL_TOPIC, old->topic)) {
                deletions = deletions != NULL ? deletions : round_alloc(round, local->count, sizeof(*deletions));
                deletions[count] = *old;
                deletions[count++].offset = -1;
            }
        }
        write_copies(round, group, deletions, count);
    }
}

static void count_groups(struct round *round)
{
    round->groups_copied = 0;
    round->groups_local = 0;
    for (size_t i = 0; i < round->group_sync->count; i++) {
        const struct followed_group *group = &round->group_sync->groups[i];

        round->groups_copied += is_to_be_copied(group);
        round->groups_local += group->own && group->sides[SIDE_SOURCE].count + group->sides[SIDE_LOCAL].count > 0;
        group_differences_report_behind(round, group);
    }
}

const round_step GROUP_SYNC_STEPS[] = {
    round_keep_followed_topics, round_open_source, ask_for_brokers, confirm_coordinators, list_both_sides,
    confirm_coordinators, group_differences_read_local, group_differences_read_source, group_differences_report,
    ask_for_ends, copy_groups, confirm_deletions, delete_copies, count_groups, NULL};

/* --- back to the source --- */

static void ask_for_mirrored_topics(struct round *round)
{
    struct metadata_request_topics *names = round_alloc(round, round->topic_count, sizeof(*names));

    for (size_t i = 0; i < round->topic_count; i++) {
        names[i].name = round->topics[i].name;
    }
    round_ask_metadata(round, names, (int32_t)round->topic_count);
}

/* An offset means the same record on both sides only in a mirror that has not diverged from its source. */
static void keep_intact_mirrors(struct round *round)
{
    size_t count = 0;

    for (size_t i = 0; i < round->topic_count; i++) {
        const struct mirror_topic *topic = &round->topics[i];
        const struct cached_topic *source = metadata_cache_topic(&round->source->client.metadata, topic->name);
        struct mirror_partition stopped;

        if (round->task->topics_count > 0 && mirror_link_selects_topic(&round->link, topic->name) == NULL) {
            continue;
        }
        if (!mirror_is_read_only(topic->state)) {
            findings_add(&round->findings, FINDING_NOTICE, "topic_promoted", topic->name,
                         "its offsets are not sent back: it is promoted, so they may name records that the source "
                         "lacks");
        } else if (source == NULL || source->error != ERROR_NONE ||
                   !agent_is_same_topic(topic, &(struct metadata_response_topics){.topic_id = source->id}) ||
                   mirror_stopped_count(round->image, topic, &stopped) > 0) {
            findings_add(&round->findings, FINDING_ERROR, "topic_differs", topic->name,
                         "its offsets are not sent back: the mirror is stopped, or the source topic is gone");
        } else {
            round->topics[count++] = *topic;
        }
    }
    round->topic_count = count;
    group_differences_list(round);
}

static void read_source_offsets(struct round *round)
{
    group_reader_read(round, SIDE_SOURCE);
}

static void take_return_result(struct round *round, struct round_call *call)
{
    const struct followed_group *group = call->item;
    const int16_t error = kafka_call_error(&call->call);
    const bool active = error == ERROR_UNKNOWN_MEMBER_ID || error == ERROR_REBALANCE_IN_PROGRESS ||
                        error == ERROR_ILLEGAL_GENERATION || error == ERROR_NON_EMPTY_GROUP;

    group->row->error_code = error;
    if (error != ERROR_NONE) {
        group->row->refusal = active ? STRING("the group has members at the source; stop them first")
                                     : arena_format(&round->arena, "the source: %s", round_call_text(call, error));
    }
}

/* Copies are not returned, because the source may be ahead of them. A share group does not tell its origin, so its
 * start offsets are returned where they are ahead. */
static void return_group(struct round *round, struct followed_group *group)
{
    const struct group_presence *local = &group->sides[SIDE_LOCAL];
    struct group_offset *offsets = round_alloc(round, local->count, sizeof(*offsets));
    size_t count = 0;

    for (size_t i = 0; i < local->count; i++) {
        const struct group_offset *there = group_reader_find(&group->sides[SIDE_SOURCE], &local->offsets[i]);

        if (group->share ? there == NULL || there->offset < local->offsets[i].offset : local->offsets[i].own) {
            offsets[count] = local->offsets[i];
            /* A client may have committed this cluster's leader epoch, which the source would not know. */
            offsets[count++].epoch = -1;
        }
    }
    if (count == 0 || group->sides[SIDE_SOURCE].error != ERROR_NONE) {
        return;
    }
    group->row = &round->result->groups[round->result->groups_count++];
    mirror_task_result_groups_init(group->row);
    group->row->name = group->id;
    group->row->partition_count = (int32_t)count;
    if (!round->dry_run) {
        struct round_call call = write_call(round, group, offsets, count, false);

        call.call.route = (struct kafka_route){.kind = KAFKA_TO_GROUP, .name = group->id};
        call.call.retry = KAFKA_RETRY_ALWAYS;
        call.take = take_return_result;
        round_send(round, &call);
    }
}

static void return_groups(struct round *round)
{
    round->result->source_cluster_id = round->metadata->cluster_id;
    round->result->groups = round_alloc(round, round->group_sync->count, sizeof(*round->result->groups));
    for (size_t i = 0; i < round->group_sync->count; i++) {
        return_group(round, &round->group_sync->groups[i]);
    }
}

const round_step OFFSETS_TO_SOURCE_STEPS[] = {round_open_source, ask_for_mirrored_topics, keep_intact_mirrors,
                                              group_differences_read_local, read_source_offsets, return_groups, NULL};

/* Commits the pointers that leaders propose; see tier_table.h. */
#include "controller/state/tier/tier_table.h"

#include "common/mirror/mirror.h"
#include "common/tier/stored.h"
#include "controller/state/repeats.h"

#include "wire/alter_partition.h"

/* The offset from which a reversal discards records that the pointer covers; -1: it discards none. Records of the cut's
 * epoch or later are the new source's. */
static int64_t discarded_from(const struct image *image, struct string name, int32_t index,
                              const struct tier_pointer *pointer)
{
    struct mirror_topic topic;
    struct mirror_partition partition;

    return mirror_topic_find(image, name, &topic) && mirror_partition_find(image, name, index, &partition) &&
                   pointer->manifest.size > 0 && pointer->end_offset > partition.cut_offset &&
                   pointer->last_epoch < topic.cut_epoch
               ? partition.cut_offset
               : -1;
}

static int16_t decide_proposal(const struct decision *decision, int32_t sender, const struct tier_proposal *proposal)
{
    const struct topic_partition partition = {proposal->topic_id, proposal->partition_index};
    const struct topic_image *topic = image_topic_by_id(decision->image, proposal->topic_id);
    struct partition_image row;
    struct tier_pointer present;
    int16_t error;

    if (topic == NULL || !topic_image_partition(topic, partition.index, &row)) {
        return ERROR_UNKNOWN_TOPIC_OR_PARTITION;
    }
    if (row.leader != sender || row.leader_epoch != proposal->leader_epoch) {
        return ERROR_NOT_LEADER_OR_FOLLOWER;
    }
    (void)tier_pointer_find(decision->image, partition, &present);
    const struct string name = topic_image_name(topic);
    const bool enabled = tier_is_enabled(decision->image, name);
    const int64_t cut = discarded_from(decision->image, name, partition.index, &present);

    /* A repeated reversal replaces the cuts without a new leader epoch, so a proposal may be older than its cut. */
    if (!tier_was_used(decision->image, partition.topic_id) ||
        (enabled && cut < 0 && discarded_from(decision->image, name, partition.index, &proposal->pointer) >= 0)) {
        return ERROR_POLICY_VIOLATION;
    }
    if (cut >= 0 && proposal->pointer.end_offset == cut) { /* the offsets may fall, but only to the cut */
        present.start_offset = present.start_offset < cut ? present.start_offset : cut;
        present.end_offset = cut;
    }
    error = tier_pointer_judge(&present, &proposal->pointer, enabled);
    if (error == ERROR_NONE) {
        tier_pointer_store(decision->records, decision->image, partition, &proposal->pointer);
    }
    return error;
}

void tier_table_propose(const struct decision *decision, const struct alter_partition_request *request,
                        struct alter_partition_response *response)
{
    const int32_t count = request->tier_proposals_count;

    if (count <= 0) {
        return;
    }
    struct bytes *keys = arena_need(decision->arena, (size_t)count, sizeof(*keys));

    for (int32_t i = 0; i < count; i++) {
        const struct tier_proposal *proposal = &request->tier_proposals[i];

        keys[i] = repeats_partition_key(bytes_of(proposal->topic_id.data, sizeof(proposal->topic_id.data)),
                                        proposal->partition_index, decision->arena);
    }
    /* Two proposals for one partition would both be compared with the same pointer. */
    const enum repeat *repeats = repeats_find(keys, count, decision->arena);

    response->tier_errors_count = count;
    response->tier_errors = arena_need(decision->arena, (size_t)count, sizeof(*response->tier_errors));
    for (int32_t i = 0; i < count; i++) {
        response->tier_errors[i] = ERROR_INVALID_REQUEST;
        if (repeats[i] == REPEAT_NONE) {
            response->tier_errors[i] = decide_proposal(decision, request->broker_id, &request->tier_proposals[i]);
        }
    }
}

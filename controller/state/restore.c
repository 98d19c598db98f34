/* See restore.h. */
#include "controller/state/restore.h"

#include "common/base/assert.h"
#include "common/base/ids.h"
#include "common/batch/record_batch.h"
#include "common/metadata/restore.h"
#include "common/metadata/restored_partitions.h"
#include "common/mirror/mirror.h"
#include "common/tier/stored.h"
#include "controller/state/feature_table.h"
#include "controller/state/mirror/mirror_table.h"
#include "controller/state/partitions/election.h"
#include "controller/state/partitions/log_ends.h"
#include "controller/state/producer_ids.h"
#include "controller/state/tier/tier_table.h"
#include "controller/state/topics/placement.h"
#include "controller/state/topics/replica_growth.h"
#include "wire/broker_heartbeat.h"

#include <inttypes.h>

/* Offsets and producer ids continue at the clock's microseconds, which no lost history has reached, even one that began
 * with another restore of the same backup. They jump by this much at least, in case the clock is wrong. */
#define COUNTER_JUMP_MIN INT64_C(1000000)
/* Epochs have only 32 bits. They jump by this much, and by one more for each second that is lost. */
#define EPOCH_JUMP_MIN 100000
/* A cluster with mirrors may have promoted or reversed them since the backup, which makes epochs jump too. */
#define EPOCH_JUMP_MIRRORS (10 * MIRROR_PROMOTION_EPOCH_JUMP)
#define EPOCH_MAX (INT32_MAX - 100 * EPOCH_JUMP_MIN)
/* A directory with a higher number is not believed to be a partition that the topic has lost. */
#define RESTORE_PARTITIONS_MAX 100000
/* The replicas that a partition is still to be given have the ids from this one upwards, after all others. */
#define PLACEHOLDER_ID (INT32_MAX - METADATA_REPLICAS_MAX)

static int64_t jump(int64_t counter, int64_t now_ms)
{
    return counter + COUNTER_JUMP_MIN > now_ms * 1000 ? counter + COUNTER_JUMP_MIN : now_ms * 1000;
}

/* Replays the decision's records, and empties its list. */
static enum status replay(struct image **image, const struct decision *decision)
{
    struct buffer batch = {0};
    enum status status = STATUS_OK;

    if (decision->records->count > 0) {
        record_list_encode(decision->records, decision->now_ms, &batch);
        batch_assign((struct space){batch.data, batch.size}, image_offset(*image) + 1, image_epoch(*image));
        status = image_apply_batch(image, buffer_bytes(&batch));
    }
    buffer_deinit(&batch);
    arena_reset(decision->arena);
    record_list_init(decision->records, decision->arena);
    return status;
}

/* A reassignment that was in progress ends with all its replicas, old and new. */
static enum status forget_leaders(const struct decision *decision, const struct topic_image *topic, int64_t epochs)
{
    struct partition_image row;

    for (int32_t i = 0; topic_image_partition(topic, i, &row); i++) {
        if (row.leader_epoch + epochs > EPOCH_MAX || row.partition_epoch + epochs > EPOCH_MAX) {
            return STATUS_OUT_OF_RANGE;
        }
        record_list_add_partition(decision->records, topic_image_id(topic), i,
                                  &(struct partition_image){.leader = -1,
                                                            .leader_epoch = (int32_t)(row.leader_epoch + epochs),
                                                            .partition_epoch = (int32_t)(row.partition_epoch + epochs),
                                                            .replica_count = row.replica_count,
                                                            .replicas = row.replicas,
                                                            .directories = row.directories});
    }
    return STATUS_OK;
}

static void begin_cluster(const struct decision *decision, int64_t offset)
{
    struct feature_level_record *feature = record_list_add(decision->records, METADATA_FEATURE_LEVEL_RECORD);

    feature->name = STRING(FEATURE_DYNAMIC_QUORUM);
    feature->feature_level = 1;
    producer_ids_jump(decision, jump(image_next_producer_id(decision->image), decision->now_ms));
    for (size_t i = 0; i < image_broker_count(decision->image); i++) {
        struct broker_registration_change_record *change =
            record_list_add(decision->records, METADATA_BROKER_REGISTRATION_CHANGE_RECORD);

        change->broker_id = image_broker_at(decision->image, i)->id;
        change->broker_epoch = image_broker_at(decision->image, i)->epoch;
        change->fenced = 1;
    }
    decision_set_config(decision, CONFIG_BROKER, STRING(RESTORE_RESOURCE), STRING(RESTORE_OFFSET),
                        arena_format(decision->arena, "%" PRId64, offset));
    decision_set_config(decision, CONFIG_BROKER, STRING(RESTORE_RESOURCE), STRING(RESTORE_PENDING), STRING("true"));
    /* A topic's retention may have been raised, or its compaction turned off, in the history that is lost. */
    decision_set_config(decision, CONFIG_BROKER, STRING(""), STRING(RESTORE_PAUSE_KEY), STRING("true"));
    mirror_table_pause_all(decision);
    tier_table_restored(decision);
}

enum status restore_begin(struct image **image, int64_t taken_ms, int64_t now_ms, uint64_t seed)
{
    const int64_t epochs = EPOCH_JUMP_MIN + (mirror_topic_count(*image) > 0 ? EPOCH_JUMP_MIRRORS : 0) +
                           (now_ms > taken_ms ? (now_ms - taken_ms) / 1000 : 0);
    const int64_t offset = jump(image_offset(*image), now_ms);
    struct image *before = image_ref(*image);
    struct record_list records;
    struct arena arena;
    const struct decision decision = {
        .image = before, .arena = &arena, .records = &records, .now_ms = now_ms, .seed = seed};
    enum status status = image_next_producer_id(before) < INT64_MAX / 2 ? STATUS_OK : STATUS_OUT_OF_RANGE;

    arena_init(&arena, SIZE_MAX / 2);
    record_list_init(&records, &arena);
    if (status == STATUS_OK) {
        begin_cluster(&decision, offset);
        status = replay(image, &decision);
    }
    for (size_t i = 0; i < image_topic_count(before) && status == STATUS_OK; i++) {
        status = forget_leaders(&decision, image_topic_at(before, i), epochs);
        status = status == STATUS_OK ? replay(image, &decision) : status;
    }
    image_begin_history(image, offset);
    arena_deinit(&arena);
    image_unref(before);
    return status;
}

/* Returns `count` replicas: the `known_count` of `known`, and then placeholders. */
static int32_t *with_placeholders(struct arena *arena, const int32_t *known, int16_t known_count, int16_t count)
{
    int32_t *replicas = arena_need(arena, (size_t)count, sizeof(*replicas));

    for (int16_t i = 0; i < count; i++) {
        replicas[i] = i < known_count ? known[i] : PLACEHOLDER_ID + (i - known_count);
    }
    return replicas;
}

/* How many of the partition's replicas are no placeholders. */
static int16_t placed_count(const struct partition_image *row)
{
    int16_t count = 0;

    while (count < row->replica_count && row->replicas[count] != PLACEHOLDER_ID) {
        count++;
    }
    return count;
}

/* A partition that was being reassigned gets the number of replicas that it was to have. */
static enum status detach_topic(const struct decision *decision, const struct restore_origin *origin,
                                const struct topic_image *topic)
{
    const int32_t *placeholders = with_placeholders(decision->arena, NULL, 0, METADATA_REPLICAS_MAX);
    enum status status = STATUS_OK;
    struct partition_image row;

    for (int32_t i = 0; status == STATUS_OK && topic_image_partition(topic, i, &row); i++) {
        status = origin->find(origin->context, decision, topic, i, &row.leader_epoch);
        record_list_add_partition(
            decision->records, topic_image_id(topic), i,
            &(struct partition_image){.leader = -1,
                                      .leader_epoch = row.leader_epoch,
                                      .partition_epoch = row.partition_epoch,
                                      .replica_count = (int16_t)(row.replica_count - row.removing_count),
                                      .replicas = placeholders});
    }
    return status;
}

enum status restore_detach(struct image **image, const struct restore_origin *origin)
{
    char former[UUID_TEXT_SIZE + 1];
    struct record_list records;
    struct arena arena;

    image_forget_servers(image);
    struct image *before = image_ref(*image);
    const struct decision decision = {.image = before, .arena = &arena, .records = &records};

    arena_init(&arena, SIZE_MAX / 2);
    record_list_init(&records, &arena);
    tier_store_id_store(&records, before, origin->store_id);
    decision_set_config(&decision, CONFIG_BROKER, STRING(RESTORE_FORMER_RESOURCE),
                        string_of(uuid_format(origin->cluster_id, former)), STRING("true"));
    decision_set_config(&decision, CONFIG_BROKER, STRING(""), STRING(RESTORE_GONE_KEY), STRING_NULL);
    decision_set_config(&decision, CONFIG_BROKER, STRING(RESTORE_RESOURCE), STRING(RESTORE_FOUND), STRING_NULL);
    decision_set_config(&decision, CONFIG_BROKER, STRING(""), STRING(RESTORE_NODES_KEY),
                        arena_format(&arena, "%" PRId32, origin->nodes));
    enum status status = replay(image, &decision);

    for (size_t i = 0; i < image_topic_count(before) && status == STATUS_OK; i++) {
        status = detach_topic(&decision, origin, image_topic_at(before, i));
        status = status == STATUS_OK ? replay(image, &decision) : status;
    }
    arena_deinit(&arena);
    image_unref(before);
    return status;
}

bool restore_is_unplaced(const struct partition_image *partition)
{
    return partition->replicas[0] == PLACEHOLDER_ID;
}

/* The partition stays without a leader, so its replicas can download it, and restore_elect follows as usual. */
static void place_partition(const struct decision *decision, struct placement *placement, struct uuid topic_id,
                            int32_t index, struct partition_image row)
{
    const size_t open = placement_open_count(placement);
    const int16_t count = (int16_t)(open < (size_t)row.replica_count ? open : (size_t)row.replica_count);
    int32_t *replicas = arena_need(decision->arena, (size_t)row.replica_count, sizeof(*replicas));
    struct uuid *directories = arena_need(decision->arena, (size_t)row.replica_count, sizeof(*directories));

    if (count > 0 && placement_choose(placement, count, replicas, directories)) {
        record_list_add_partition(decision->records, topic_id, index,
                                  &(struct partition_image){.leader = -1,
                                                            .leader_epoch = row.leader_epoch,
                                                            .partition_epoch = row.partition_epoch + 1,
                                                            .replica_count = count,
                                                            .replicas = replicas,
                                                            .directories = directories});
        if (index == 0 && count < row.replica_count && image_has_safe_defaults(decision->image)) {
            replica_growth_begin(decision, topic_id, count);
        }
    }
}

/* Gives the placeholders of a partition that has other replicas to further nodes, and drops any that are left. */
static void complete_partition(const struct decision *decision, struct placement *placement, struct uuid topic_id,
                               int32_t index, struct partition_image row)
{
    int16_t count = placed_count(&row);
    struct partition_next next;

    partition_next_init(&next, &row);
    while (count < row.replica_count && placement_add(placement, count, next.replicas, next.directories)) {
        count++;
    }
    next.replica_count = count;
    (void)partition_change_add(decision, topic_id, index, &row, &next);
}

void restore_place(const struct decision *decision)
{
    const bool has_nodes = image_broker_count(decision->image) >= (size_t)image_restore_nodes(decision->image);
    struct placement placement;

    if (image_holdings(decision->image, PLACEHOLDER_ID)->replicas == 0) {
        return;
    }
    placement_init(&placement, decision->image, decision->seed, decision->arena);
    for (size_t i = 0; i < image_held_topic_count(decision->image, PLACEHOLDER_ID); i++) {
        const struct topic_image *topic = image_held_topic_at(decision->image, PLACEHOLDER_ID, i);
        struct partition_image row;

        placement_begin_topic(&placement, topic);
        for (int32_t j = 0; topic_image_partition(topic, j, &row); j++) {
            if (decision->records->count >= decision->elections_max) {
                return;
            }
            if (restore_is_unplaced(&row) && has_nodes) {
                place_partition(decision, &placement, topic_image_id(topic), j, row);
            } else if (!restore_is_unplaced(&row) && placed_count(&row) < row.replica_count) {
                complete_partition(decision, &placement, topic_image_id(topic), j, row);
            }
        }
    }
}

/* The fewest replicas of any partition: others may have gained some from a reassignment or from this restore. */
static int16_t replication_of(const struct topic_image *topic)
{
    int16_t fewest = METADATA_REPLICAS_MAX;
    struct partition_image row;

    for (int32_t i = 0; topic_image_partition(topic, i, &row); i++) {
        if (row.replica_count < fewest) {
            fewest = row.replica_count;
        }
    }
    return fewest;
}

/* The topic has grown in the lost history. A partition that was created later under the same number would start
 * without the records, and truncate them. Placeholders stand for its other replicas, since not all of those may report
 * a copy. */
static void adopt_growth(const struct decision *decision, const struct broker_heartbeat_request *request,
                         const struct topic_image *topic)
{
    const int32_t count = topic_image_partition_count(topic);
    const int16_t replication = replication_of(topic);
    const int32_t *replicas = with_placeholders(decision->arena, &request->broker_id, 1, replication);
    struct partition_image first = {0};
    int32_t last = 0;

    for (int32_t i = 0; i < request->strays_count; i++) {
        if (uuid_equal(request->strays[i].topic_id, topic_image_id(topic)) && request->strays[i].partition > last) {
            last = request->strays[i].partition;
        }
    }
    (void)topic_image_partition(topic, 0, &first);
    for (int32_t i = count; i <= last && decision->records->count < decision->elections_max; i++) {
        record_list_add_partition(decision->records, topic_image_id(topic), i,
                                  &(struct partition_image){.leader = -1,
                                                            .leader_epoch = first.leader_epoch,
                                                            .partition_epoch = first.partition_epoch,
                                                            .replica_count = replication,
                                                            .replicas = replicas});
    }
}

void restore_adopt(const struct decision *decision, const struct broker_heartbeat_request *request)
{
    for (int32_t i = 0; i < request->strays_count && decision->records->count < decision->elections_max; i++) {
        const struct broker_heartbeat_request_strays *stray = &request->strays[i];
        const struct topic_image *topic = image_topic_by_id(decision->image, stray->topic_id);
        struct partition_image row;
        struct partition_next next;

        if (topic == NULL || stray->partition < 0 || stray->partition >= RESTORE_PARTITIONS_MAX) {
            continue;
        }
        if (!topic_image_partition(topic, stray->partition, &row)) {
            adopt_growth(decision, request, topic);
            return;
        }
        const int16_t placed = placed_count(&row);

        if (image_partition_awaits_restore(decision->image, &row) && placed < METADATA_REPLICAS_MAX &&
            !ids_have(row.replicas, row.replica_count, request->broker_id)) {
            partition_next_init(&next, &row);
            next.directories[placed] = UUID_ZERO;
            next.replicas[placed] = request->broker_id;
            if (placed == row.replica_count) {
                next.replica_count++;
            }
            for (int32_t j = placed + 1; j < row.replica_count; j++) {
                next.replicas[j] = row.replicas[j - 1];
            }
            (void)partition_change_add(decision, stray->topic_id, stray->partition, &row, &next);
        }
    }
}

/* A reported epoch that leaves no room for later ones is ignored. */
static int32_t higher_epoch(int32_t known, int32_t reported)
{
    return reported > known && reported < EPOCH_MAX ? reported : known;
}

/* False: the partition goes on waiting. Replicas on nodes that the operator has unregistered are not waited for. */
static bool elect(const struct decision *decision, struct uuid topic_id, int32_t index, struct partition_image row)
{
    struct log_end longest;
    struct partition_next next;
    uint32_t registered = 0;

    partition_next_init(&next, &row);
    for (int16_t i = 0; i < row.replica_count; i++) {
        registered |= (uint32_t)(image_broker(decision->image, row.replicas[i]) != NULL) << i;
    }
    const uint32_t active = election_active(decision->image, NULL, &next);

    /* After an undelete every replica that reports has the whole copy, and the others have a prefix of it. */
    if (active == 0 || (active != registered && image_restore_is_pending(decision->image)) ||
        !log_ends_take_longest(decision->log_ends, topic_id, index, &row, active, &longest)) {
        return false;
    }
    row.leader = longest.broker_id;
    row.leader_epoch = higher_epoch(higher_epoch(row.leader_epoch, longest.last_epoch), longest.latest_epoch) + 1;
    row.partition_epoch++;
    row.isr = ids_copy(decision->arena, &row.leader, 1);
    row.isr_count = 1;
    record_list_add_partition(decision->records, topic_id, index, &row);
    decision->records->elections++;
    return true;
}

/* False: one of the topic's partitions goes on waiting, or the decision is full. */
static bool elect_partitions(const struct decision *decision, const struct topic_image *topic)
{
    struct partition_image row;
    bool all = true;

    for (int32_t i = 0; topic_image_partition(topic, i, &row); i++) {
        if (decision->records->count >= decision->elections_max) {
            return false;
        }
        if (image_partition_awaits_restore(decision->image, &row)) {
            all = elect(decision, topic_image_id(topic), i, row) && all;
        }
    }
    return all;
}

void restore_elect_undeleted(const struct decision *decision)
{
    const struct topic_image *topic;

    ASSERT(!image_restore_is_pending(decision->image));
    for (size_t i = 0; (topic = tier_undeleting_at(decision->image, i)) != NULL; i++) {
        if (elect_partitions(decision, topic)) {
            tier_undeleting_store(decision->records, decision->image, topic_image_id(topic), false);
        }
    }
}

static void elect_if_waiting(void *decision, const struct topic_image *topic, int32_t index,
                             const struct partition_image *row)
{
    if (image_partition_awaits_restore(((const struct decision *)decision)->image, row)) {
        (void)elect(decision, topic_image_id(topic), index, *row);
    }
}

/* Whether more partitions wait in the image than the decision has elected. */
static bool some_go_on_waiting(const struct decision *decision)
{
    struct partition_image row;
    size_t waiting = 0;

    for (size_t i = 0; i < image_topic_count(decision->image) && waiting <= decision->records->elections; i++) {
        const struct topic_image *topic = image_topic_at(decision->image, i);

        for (int32_t j = 0; topic_image_partition(topic, j, &row); j++) {
            waiting += row.leader < 0 && image_partition_awaits_restore(decision->image, &row);
        }
    }
    return waiting > decision->records->elections;
}

void restore_elect(const struct decision *decision, struct partition_walk *walk)
{
    struct decision context = *decision;

    partition_walk_continue(walk, decision, elect_if_waiting, &context);
    if (!partition_walk_in_progress(walk) && !some_go_on_waiting(decision) &&
        record_list_forget_restored(decision->records, decision->image, decision->elections_max)) {
        decision_set_config(decision, CONFIG_BROKER, STRING(RESTORE_RESOURCE), STRING(RESTORE_PENDING), STRING_NULL);
    }
}

/* See replica_growth.h. */
#include "controller/state/topics/replica_growth.h"

#include "common/balance/capacity.h"
#include "common/base/assert.h"
#include "common/base/integers.h"
#include "common/config/cluster/safe_defaults.h"
#include "common/metadata/min_isr.h"
#include "controller/state/partitions/election.h"

#include <stdio.h>

#define MARK_PREFIX "growth/"
#define MARK_KEY STRING("default")
#define MARK_SIZE (sizeof(MARK_PREFIX "N/") + UUID_TEXT_SIZE)

/* The result points into `text`. */
static struct string mark_name(struct uuid topic_id, int32_t replicas, char text[MARK_SIZE])
{
    char id[UUID_TEXT_SIZE + 1];

    ASSERT(replicas >= 1 && replicas < SAFE_REPLICAS);
    (void)snprintf(text, MARK_SIZE, MARK_PREFIX "%c/%s", '0' + replicas, uuid_format(topic_id, id));
    return string_of(text);
}

static void mark_store(const struct decision *decision, struct string name, struct string value)
{
    decision_set_config(decision, CONFIG_BROKER, arena_copy_string(decision->arena, name), MARK_KEY, value);
}

void replica_growth_begin(const struct decision *decision, struct uuid topic_id, int32_t replicas)
{
    char text[MARK_SIZE];

    if (replicas < SAFE_REPLICAS) {
        mark_store(decision, mark_name(topic_id, replicas, text), STRING("true"));
    }
}

bool replica_growth_is_pending(const struct image *image, struct uuid topic_id)
{
    char text[MARK_SIZE];
    size_t marks = 0;

    for (int32_t replicas = 1; replicas < SAFE_REPLICAS; replicas++) {
        marks += image_config_count(image, CONFIG_BROKER, mark_name(topic_id, replicas, text));
    }
    return marks > 0;
}

void replica_growth_end(const struct decision *decision, struct uuid topic_id)
{
    char text[MARK_SIZE];

    for (int32_t replicas = 1; replicas < SAFE_REPLICAS; replicas++) {
        const struct string name = mark_name(topic_id, replicas, text);

        if (image_config_count(decision->image, CONFIG_BROKER, name) > 0) {
            mark_store(decision, name, STRING_NULL);
        }
    }
}

/* False: no node can take another replica. */
static bool add_replica(struct placement *placement, struct partition_next *next)
{
    const int16_t slot = next->replica_count;

    if (!placement_add(placement, slot, next->replicas, next->directories)) {
        return false;
    }
    struct capacity_directory *roomy =
        capacity_choose(capacity_node(placement->capacity, next->replicas[slot]), placement->replica_bytes);

    if (roomy != NULL && placement->replica_bytes > 0) {
        capacity_reserve(roomy, placement->replica_bytes);
        next->directories[slot] = roomy->id;
    }
    next->adding[next->adding_count++] = next->replicas[next->replica_count++];
    return true;
}

void replica_growth_add(const struct decision *decision, struct placement *placement, const struct topic_image *topic,
                        int32_t factor, const struct growth_space *space)
{
    struct partition_rules rules = {.lost = -1};
    bool has_rules = false; /* resolving them costs more than a look at the partitions of a topic that waits */
    struct partition_image partition;

    placement_begin_topic(placement, topic);
    for (int32_t i = 0;
         decision->records->count < decision->elections_max && topic_image_partition(topic, i, &partition); i++) {
        struct partition_next next;

        if (partition.leader < 0 || partition.removing_count > 0) {
            continue;
        }
        partition_next_init(&next, &partition);
        placement->replica_bytes =
            space != NULL ? int64_max(space->partition_bytes(space->context, topic_image_id(topic), i), 0) : 0;
        while (next.replica_count < factor && add_replica(placement, &next)) {
        }
        if (next.replica_count > partition.replica_count) {
            rules = has_rules ? rules : election_rules(decision, topic);
            has_rules = true;
            rules.active = election_active(decision->image, NULL, &next);
            partition_change(&partition, &rules, &next);
            partition_change_add(decision, topic_image_id(topic), i, &partition, &next);
        }
    }
}

static int32_t fewest_replicas(const struct topic_image *topic)
{
    struct partition_image partition;
    int64_t fewest = METADATA_REPLICAS_MAX;

    for (int32_t i = 0; topic_image_partition(topic, i, &partition); i++) {
        fewest = int64_min(fewest, partition.replica_count - partition.adding_count);
    }
    return (int32_t)fewest;
}

/* A controller of the previous release deletes a topic without its mark. */
static void grow_marked(const struct decision *decision, struct placement *placement, struct string name,
                        int32_t factor, const struct growth_space *space)
{
    const size_t id_at = MARK_SIZE - 1 - UUID_TEXT_SIZE;
    struct uuid topic_id;
    const struct topic_image *topic =
        name.size == MARK_SIZE - 1 &&
                uuid_parse((struct string){name.data + id_at, UUID_TEXT_SIZE}, &topic_id) == STATUS_OK
            ? image_topic_by_id(decision->image, topic_id)
            : NULL;

    if (topic != NULL && fewest_replicas(topic) < factor) {
        replica_growth_add(decision, placement, topic, factor, space);
        return;
    }
    mark_store(decision, name, STRING_NULL);
    if (topic != NULL) {
        replica_growth_begin(decision, topic_image_id(topic), fewest_replicas(topic));
    }
}

bool replica_growth_continue(const struct decision *decision, const struct growth_space *space)
{
    const struct image *image = decision->image;
    const int32_t factor = (int32_t)int64_min(default_replication_factor(image, decision->config), SAFE_REPLICAS);
    const size_t first = image_config_resource_lower_bound(image, CONFIG_BROKER, STRING(MARK_PREFIX));
    const struct string first_complete = arena_format(decision->arena, MARK_PREFIX "%d", factor);
    const size_t end = image_config_resource_lower_bound(image, CONFIG_BROKER, first_complete);
    struct placement placement;

    if (first == end) {
        return false;
    }
    placement_init(&placement, image, decision->seed, decision->arena);
    placement.capacity = space != NULL ? space->capacity(space->context, decision->arena) : NULL;
    for (size_t i = first; i < end && decision->records->count < decision->elections_max; i++) {
        grow_marked(decision, &placement, image_config_resource_at(image, CONFIG_BROKER, i), factor, space);
    }
    return true;
}

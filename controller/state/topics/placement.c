/* Placement of replicas. */
#include "controller/state/topics/placement.h"

#include "common/balance/capacity.h"
#include "common/base/assert.h"
#include "common/base/ids.h"
#include "common/metadata/directory_states.h"
#include "controller/state/feature_table.h"

static struct placement_node *node_find(const struct placement *placement, int32_t id)
{
    for (size_t i = 0; i < placement->node_count; i++) {
        if (placement->nodes[i].id == id) {
            return &placement->nodes[i];
        }
    }
    return NULL;
}

/* What the node has in each of its directories. */
static uint32_t *count_directories(const struct broker_image *broker, const struct holdings_image *holdings,
                                   struct arena *arena)
{
    uint32_t *counts = arena_need(arena, (size_t)broker->log_dir_count, sizeof(*counts));

    for (int32_t i = 0; i < broker->log_dir_count; i++) {
        for (int32_t j = 0; j < holdings->directory_count; j++) {
            if (uuid_equal(broker->log_dirs[i], holdings->directories[j].id)) {
                counts[i] = (uint32_t)holdings->directories[j].replicas;
            }
        }
    }
    return counts;
}

static uint64_t find_impaired(const struct image *image, const struct broker_image *broker)
{
    uint64_t impaired = 0;

    for (int32_t i = 0; i < broker->log_dir_count; i++) {
        impaired |= (uint64_t)(image_directory_state(image, broker->id, broker->log_dirs[i]) >= DIRECTORY_SLOW) << i;
    }
    return impaired;
}

static bool is_impaired(const struct placement_node *node)
{
    return node->impaired_log_dirs != 0 && __builtin_popcountll(node->impaired_log_dirs) == node->log_dir_count;
}

/* Preferred leaders count as leaders even while another replica leads: leadership returns. */
static void nodes_find(struct placement *placement, const struct image *image, struct arena *arena)
{
    placement->nodes = arena_need(arena, image_broker_count(image), sizeof(*placement->nodes));
    for (size_t i = 0; i < image_broker_count(image); i++) {
        const struct broker_image *broker = image_broker_at(image, i);
        const struct holdings_image *holdings = image_holdings(image, broker->id);

        placement->nodes[placement->node_count++] = (struct placement_node){
            .id = broker->id,
            .rack = broker->rack,
            .active = !broker->fenced && !broker->in_controlled_shutdown,
            .leaders = (uint32_t)holdings->preferred,
            .replicas = (uint32_t)holdings->replicas,
            .log_dir_count = broker->log_dir_count,
            .log_dirs = broker->log_dirs,
            .log_dir_replicas = count_directories(broker, holdings, arena),
            .impaired_log_dirs = find_impaired(image, broker),
            .cordoned = image_broker_is_cordoned(image, broker->id),
        };
    }
}

void placement_init(struct placement *placement, const struct image *image, uint64_t seed, struct arena *arena)
{
    *placement = (struct placement){0};
    nodes_find(placement, image, arena);
    prng_init(&placement->prng, seed);
}

void placement_begin_topic(struct placement *placement, const struct topic_image *topic)
{
    struct partition_image partition;

    placement->partitions_left = 0;
    for (size_t i = 0; i < placement->node_count; i++) {
        placement->nodes[i].topic_leaders = 0;
        placement->nodes[i].topic_replicas = 0;
    }
    for (int32_t j = 0; topic != NULL && topic_image_partition(topic, j, &partition); j++) {
        for (int16_t i = 0; i < partition.replica_count; i++) {
            struct placement_node *node = node_find(placement, partition.replicas[i]);

            if (node != NULL) {
                node->topic_leaders += i == 0;
                node->topic_replicas++;
            }
        }
    }
}

/* True if one of the replicas chosen so far is in the node's rack. Nodes without a rack share none. */
static bool rack_taken(const struct placement *placement, const struct placement_node *node, const int32_t *replicas,
                       int16_t count)
{
    for (int16_t i = 0; node->rack.data != NULL && i < count; i++) {
        const struct placement_node *other = node_find(placement, replicas[i]);

        if (other != NULL && string_equal(other->rack, node->rack)) {
            return true;
        }
    }
    return false;
}

#define RANKS 8

/* True if `a` is a better place than `b`; ranks count in their order, less is better. */
static bool ranks_before(const uint32_t a[RANKS], const uint32_t b[RANKS])
{
    for (int i = 0; i < RANKS; i++) {
        if (a[i] != b[i]) {
            return a[i] < b[i];
        }
    }
    return false;
}

static bool is_available(const struct placement_node *node)
{
    return node->active || node->returning;
}

static bool has_room(const struct placement *placement, const struct placement_node *node)
{
    return placement->replica_bytes <= 0 ||
           capacity_node_room(capacity_node(placement->capacity, node->id), 0) >= placement->replica_bytes;
}

/* The best node for replica number `position`; the leader is number 0. NULL if there is none. */
static struct placement_node *node_choose(struct placement *placement, const int32_t *replicas, int16_t position,
                                          bool active_only)
{
    /* Every node gets its share of a large topic anyway, so load only decides who gets the remainder. Before that it
     * would repeat one order of the nodes, and with it the same replica sets. */
    const bool by_load = (size_t)placement->partitions_left <= placement->node_count;
    struct placement_node *best = NULL;
    uint32_t best_ranks[RANKS] = {0};

    for (size_t i = 0; i < placement->node_count; i++) {
        struct placement_node *node = &placement->nodes[i];
        const uint32_t ranks[RANKS] = {
            position > 0 && rack_taken(placement, node, replicas, position),
            !is_available(node) || is_impaired(node),
            position == 0 ? node->topic_leaders : 0,
            node->topic_replicas,
            /* The nodes that are due to lead are saved for that, or they would end with a replica too many. */
            position > 0 ? UINT32_MAX - node->topic_leaders : 0,
            by_load && position == 0 ? node->leaders : 0,
            by_load ? node->replicas : 0,
            (uint32_t)prng_next(&placement->prng),
        };

        if (node->cordoned || (active_only && !node->active) || (position == 0 && !is_available(node)) ||
            ids_have(replicas, position, node->id) || !has_room(placement, node)) {
            continue;
        }
        if (best == NULL || ranks_before(ranks, best_ranks)) {
            best = node;
            memcpy(best_ranks, ranks, sizeof(ranks));
        }
    }
    return best;
}

void placement_note_returning(struct placement *placement, const int32_t *ids, int32_t count)
{
    for (size_t i = 0; i < placement->node_count; i++) {
        placement->nodes[i].returning = ids_have(ids, count, placement->nodes[i].id);
    }
}

void placement_note_space(struct placement *placement, const struct capacity *capacity)
{
    for (size_t i = 0; i < placement->node_count; i++) {
        struct placement_node *node = &placement->nodes[i];
        const struct capacity_node *disks = capacity_node(capacity, node->id);

        for (int32_t j = 0; j < node->log_dir_count; j++) {
            const struct capacity_directory *directory = capacity_directory(disks, node->log_dirs[j]);

            if (directory != NULL && capacity_room(directory->volume, 0) < 0) {
                node->full_log_dirs |= UINT64_C(1) << j;
            }
        }
    }
}

/* Lower is better. */
static uint64_t directory_rank(const struct placement_node *node, int32_t index)
{
    return (node->impaired_log_dirs >> index & 1) << 33 | (node->full_log_dirs >> index & 1) << 32 |
           node->log_dir_replicas[index];
}

/* Counts the replica on the node and returns its directory there. */
static struct uuid node_take(struct placement_node *node, int16_t position)
{
    int32_t best = 0;

    node->leaders += position == 0;
    node->topic_leaders += position == 0;
    node->replicas++;
    node->topic_replicas++;
    if (!node->active || node->log_dir_count == 0) {
        return UUID_ZERO;
    }
    for (int32_t i = 1; i < node->log_dir_count; i++) {
        if (directory_rank(node, i) < directory_rank(node, best)) {
            best = i;
        }
    }
    node->log_dir_replicas[best]++;
    return node->log_dirs[best];
}

/* The first follower takes over when the leader fails: that must not always be the least loaded node. */
static void followers_shuffle(struct placement *placement, int16_t count, int32_t *replicas, struct uuid *directories)
{
    for (size_t i = (size_t)count - 1; i > 1; i--) {
        const size_t j = 1 + prng_below(&placement->prng, i);
        const int32_t id = replicas[i];
        const struct uuid directory = directories[i];

        replicas[i] = replicas[j];
        directories[i] = directories[j];
        replicas[j] = id;
        directories[j] = directory;
    }
}

bool placement_choose(struct placement *placement, int16_t count, int32_t *replicas, struct uuid *directories)
{
    ASSERT(count >= 1);
    if ((size_t)count > placement_open_count(placement)) {
        return false;
    }
    bool can_lead = false;

    /* One of the first two replicas is active, so that the partition has a leader at once. */
    for (int16_t i = 0; i < count; i++) {
        struct placement_node *node = node_choose(placement, replicas, i, !can_lead && (i > 0 || count == 1));

        ASSERT(node != NULL);
        can_lead = can_lead || node->active;
        replicas[i] = node->id;
        directories[i] = node_take(node, i);
    }
    followers_shuffle(placement, count, replicas, directories);
    placement->partitions_left -= placement->partitions_left > 0;
    return true;
}

bool placement_add(struct placement *placement, int16_t count, int32_t *replicas, struct uuid *directories)
{
    struct placement_node *node = node_choose(placement, replicas, count, true);

    if (node != NULL) {
        replicas[count] = node->id;
        directories[count] = node_take(node, count);
    }
    return node != NULL;
}

void placement_assign(struct placement *placement, int16_t count, const int32_t *replicas, struct uuid *directories)
{
    for (int16_t i = 0; i < count; i++) {
        struct placement_node *node = node_find(placement, replicas[i]);

        directories[i] = node != NULL ? node_take(node, i) : UUID_ZERO;
    }
}

size_t placement_open_count(const struct placement *placement)
{
    size_t count = 0;
    bool can_lead = false;

    for (size_t i = 0; i < placement->node_count; i++) {
        if (!placement->nodes[i].cordoned) {
            count++;
            can_lead = can_lead || placement->nodes[i].active;
        }
    }
    return can_lead ? count : 0;
}

bool placement_has_node(const struct placement *placement, int32_t id)
{
    const struct placement_node *node = node_find(placement, id);

    return node != NULL && node->active;
}

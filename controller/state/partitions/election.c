/* Elections after a change of one node. */
#include "controller/state/partitions/election.h"

#include "common/base/ids.h"
#include "common/config/cluster/topic_config.h"
#include "common/metadata/restore.h"
#include "common/tier/tier.h"
#include "controller/state/nodes/node_settings.h"
#include "controller/state/partitions/eligible_leaders.h"
#include "controller/state/partitions/log_ends.h"
#include "controller/state/partitions/resignation.h"

#include <stdlib.h>

/* An unassigned directory (all zero) is the node's to choose, so it is wherever the node is. */
static bool directory_online(const struct uuid *log_dirs, int32_t count, struct uuid directory)
{
    return uuid_is_zero(directory) || uuids_have(log_dirs, count, directory);
}

static bool node_active(const struct broker_image *broker)
{
    return broker != NULL && !broker->fenced && !broker->in_controlled_shutdown;
}

/* True if replica number `index` of the partition could lead. */
static bool replica_active(const struct image *image, const struct election_node *node,
                           const struct partition_next *partition, int16_t index)
{
    const int32_t id = partition->replicas[index];
    const struct uuid directory = partition->directories[index];
    const struct broker_image *broker;

    if (node != NULL && id == node->id) {
        return node->active && directory_online(node->log_dirs, node->log_dir_count, directory);
    }
    broker = image_broker(image, id);
    return node_active(broker) && directory_online(broker->log_dirs, broker->log_dir_count, directory);
}

uint32_t election_active(const struct image *image, const struct election_node *node,
                         const struct partition_next *partition)
{
    uint32_t active = 0;

    _Static_assert(METADATA_REPLICAS_MAX <= 32, "each replica needs a bit in the mask");
    for (int16_t i = 0; i < partition->replica_count; i++) {
        active |= (uint32_t)replica_active(image, node, partition, i) << i;
    }
    return active;
}

struct partition_rules election_rules(const struct decision *decision, const struct topic_image *topic)
{
    const struct topic_config_sources sources = {.image = decision->image,
                                                 .config = decision->config,
                                                 .broker_id = -1,
                                                 .topic = topic != NULL ? topic_image_name(topic) : STRING("")};
    const bool eligible = eligible_leaders_enabled(decision->image);
    const bool unclean =
        !decision->unclean_later && topic_config_integer(&sources, "unclean.leader.election.enable") != 0;

    return (struct partition_rules){
        .lost = -1,
        .longest = -1,
        .min_isr = eligible_leaders_minimum(decision, topic),
        .eligible = eligible,
        .until_released = true,
        /* An unclean election would end the download of an undeleted partition. */
        .election = unclean && (topic == NULL || !tier_is_undeleting(decision->image, topic_image_id(topic)))
                        ? ELECTION_UNCLEAN
                        : ELECTION_ANY,
    };
}

/* For one node. Records that were synced before they counted as kept are not lost with the system's cache. */
static struct partition_rules rules_for(const struct decision *decision, const struct topic_image *topic,
                                        const struct election_node *node)
{
    struct partition_rules rules = election_rules(decision, topic);

    if (node->lost && (node->unsynced || node_settings_caches(decision, node->id, topic))) {
        rules.lost = node->id;
    }
    return rules;
}

/* False if the node makes no difference to the partition, or has made it: what one decision had no room for, the next
 * one has to find among what is done. */
static bool concerns(const struct election_node *node, const struct partition_rules *rules,
                     const struct partition_image *partition)
{
    return partition->leader == node->id ||
           (partition->leader < 0 && (node->active || node->outdated_dir_count > 0)) ||
           ((partition->isr_count > 1 || rules->eligible) &&
            ids_have(partition->isr, partition->isr_count, node->id)) ||
           (node->lost && ids_have(partition->elr, partition->elr_count, node->id));
}

/* True if the node has come back without the directory of its replica: another disk is there, or none. One that it has
 * not told the place of may lie in any that it had. */
static bool replica_is_gone(const struct decision *decision, const struct election_node *node,
                            const struct partition_next *partition)
{
    const struct broker_image *before = image_broker(decision->image, node->id);
    const int32_t had = before != NULL ? before->log_dir_count : 0;

    for (int16_t i = 0; i < partition->replica_count && node->lost; i++) {
        if (partition->replicas[i] != node->id) {
            continue;
        }
        if (!uuid_is_zero(partition->directories[i])) {
            return !directory_online(node->log_dirs, node->log_dir_count, partition->directories[i]);
        }
        for (int32_t j = 0; j < had; j++) {
            if (!directory_online(node->log_dirs, node->log_dir_count, before->log_dirs[j])) {
                return true;
            }
        }
    }
    return false;
}

/* Whether the node's replica is in a log directory that is an older copy, or may be because it is unassigned. */
static bool replica_is_outdated(const struct election_node *node, const struct partition_next *partition)
{
    for (int16_t i = 0; i < partition->replica_count && node->lost && node->outdated_dir_count > 0; i++) {
        if (partition->replicas[i] == node->id) {
            return directory_online(node->outdated_dirs, node->outdated_dir_count, partition->directories[i]);
        }
    }
    return false;
}

/* Whether the last leader's log lacks records, no replica is eligible, and all can now report their log ends. */
static bool logs_can_be_compared(const struct image *image, const struct partition_image *partition)
{
    bool can = partition->last_known_elr_count > 1 && partition->isr_count == 0 && partition->elr_count == 0;

    for (int16_t i = 0; i < partition->replica_count && can; i++) {
        const struct broker_image *broker = image_broker(image, partition->replicas[i]);
        const bool lost = partition->directories != NULL && uuid_equal(partition->directories[i], DIRECTORY_LOST);

        can = broker == NULL || (node_active(broker) && !lost);
    }
    return can;
}

bool election_knows_longest(const struct decision *decision, struct uuid topic_id, int32_t index,
                            const struct partition_image *partition, const struct partition_next *next,
                            struct partition_rules *rules)
{
    struct partition_rules clean = *rules;
    struct partition_next led = *next;
    bool wait;

    if (decision->log_ends == NULL || rules->election != ELECTION_UNCLEAN) {
        return true;
    }
    if (partition->leader >= 0) {
        rules->election = ELECTION_ANY; /* first its replicas have to hear that it has no leader */
        return true;
    }
    clean.election = ELECTION_ANY;
    partition_change(partition, &clean, &led);
    if (led.leader >= 0 && !led.unclean) {
        return true;
    }
    rules->longest = log_ends_longest(decision->log_ends, topic_id, index, partition, rules->active, decision->now_ns,
                                      &wait);
    return !wait;
}

/* See partition_rules.orderly. */
static bool leaves_in_order(const struct image *image, const struct election_node *node,
                            const struct partition_image *partition, const struct partition_next *next)
{
    for (int16_t i = 0; i < partition->isr_count; i++) {
        const int32_t id = partition->isr[i];

        if (!ids_have(next->isr, next->isr_count, id) && !(id == node->id && node->stopping)) {
            const struct broker_image *broker = image_broker(image, id);

            if (broker == NULL || !broker->in_controlled_shutdown) {
                return false;
            }
        }
    }
    return true;
}

/* The partition without the node if it is gone, or with it if it can lead again. */
static void elect(const struct decision *decision, const struct election_node *node,
                  const struct partition_rules *standard, const struct topic_image *topic, int32_t index,
                  const struct partition_image *partition)
{
    struct partition_rules rules = *standard;
    struct partition_next next;

    if (image_partition_awaits_restore(decision->image, partition)) {
        return; /* restore_elect waits for all replicas, whatever the topic allows */
    }
    partition_next_init(&next, partition);
    rules.active = election_active(decision->image, node, &next);
    const bool outdated = next.replica_count > 1 && replica_is_outdated(node, &next);

    if (outdated || (next.replica_count > 1 && replica_is_gone(decision, node, &next))) {
        rules.lost = node->id; /* of whatever class the topic is; a sole replica begins anew, nobody has more */
    }
    /* All unavailable members leave together. One that remained alone would keep the eligible replicas from leading,
     * and node_is_due would not find it. */
    for (int16_t i = 0; i < next.replica_count; i++) {
        if ((rules.active >> i & 1) == 0 && (rules.eligible || next.replicas[i] == node->id)) {
            next.isr_count = ids_without(next.isr, next.isr_count, next.replicas[i]);
        }
    }
    rules.orderly = leaves_in_order(decision->image, node, partition, &next);
    if (decision->log_ends != NULL && logs_can_be_compared(decision->image, partition) &&
        log_ends_are_complete(decision->log_ends, topic_image_id(topic), index, partition, rules.active)) {
        rules.election = ELECTION_UNCLEAN;
    }
    if (!election_knows_longest(decision, topic_image_id(topic), index, partition, &next, &rules)) {
        return;
    }
    partition_change(partition, &rules, &next);
    if (outdated) {
        partition_next_distrust(&next, node->id);
    }
    partition_change_add(decision, topic_image_id(topic), index, partition, &next);
}

/* The rules of the topic that was asked for last. Most topics have no configs of their own, and share theirs. */
struct rules_cache {
    struct partition_rules standard;
    struct partition_rules rules;
    const struct topic_image *topic;
};

static void elect_if_concerned(const struct decision *decision, const struct election_node *node,
                               struct rules_cache *cache, const struct topic_image *topic, int32_t index,
                               const struct partition_image *partition)
{
    if (!concerns(node, &cache->standard, partition)) {
        return;
    }
    if (cache->topic != topic) {
        const bool plain = image_config_count(decision->image, CONFIG_TOPIC, topic_image_name(topic)) == 0;

        cache->topic = topic;
        cache->rules = plain ? cache->standard : rules_for(decision, topic, node);
    }
    elect(decision, node, &cache->rules, topic, index, partition);
}

bool election_for_node(const struct decision *decision, const struct election_node *node)
{
    const size_t records_max = decision->records->count + decision->elections_max;
    const size_t topic_count = image_held_topic_count(decision->image, node->id);
    struct rules_cache cache = {.standard = rules_for(decision, NULL, node)};
    int64_t visits_left = node->lost ? INT64_MAX : WALK_VISITS_MAX;

    for (size_t i = 0; i < topic_count; i++, visits_left -= WALK_TOPIC_VISITS) {
        const struct topic_image *topic = image_held_topic_at(decision->image, node->id, i);
        struct partition_image partition;

        for (int32_t j = 0; topic_image_partition(topic, j, &partition); j++, visits_left--) {
            if (visits_left <= 0 || decision->records->count >= records_max) {
                return false;
            }
            if (ids_have(partition.replicas, partition.replica_count, node->id)) {
                elect_if_concerned(decision, node, &cache, topic, j, &partition);
            }
        }
    }
    return true;
}

/* Whether partitions of the node may wait for an election. `broker` is NULL if it is not registered. */
static bool node_is_due(const struct broker_image *broker, const struct holdings_image *holdings)
{
    if (!node_active(broker)) {
        return holdings->leading > 0 || holdings->in_sync > 0;
    }
    for (int32_t i = 0; i < holdings->directory_count; i++) {
        const struct uuid id = holdings->directories[i].id;

        if (!uuid_equal(id, DIRECTORY_LOST) && !directory_online(broker->log_dirs, broker->log_dir_count, id)) {
            return true;
        }
    }
    return holdings->waiting > 0;
}

bool election_is_due(const struct image *image)
{
    for (size_t i = 0; i < image_holder_count(image); i++) {
        const struct holdings_image *holdings = image_holder_at(image, i);

        if (node_is_due(image_broker(image, holdings->id), holdings)) {
            return true;
        }
    }
    return false;
}

struct due_nodes {
    const struct decision *decision;
    struct election_node *nodes; /* ascending by id; none is `lost`, so they share their rules */
    size_t count;
    struct rules_cache cache;
};

static int compare_node(const void *key, const void *node)
{
    const int32_t a = *(const int32_t *)key;
    const int32_t b = ((const struct election_node *)node)->id;

    return (a > b) - (a < b);
}

/* A second record for the partition would be decided without the first. */
static void elect_for_due_node(void *context, const struct topic_image *topic, int32_t index,
                               const struct partition_image *partition)
{
    struct due_nodes *due = context;
    const size_t before = due->decision->records->count;

    for (int16_t i = 0; i < partition->replica_count && due->decision->records->count == before; i++) {
        const struct election_node *node =
            bsearch(&partition->replicas[i], due->nodes, due->count, sizeof(*node), compare_node);

        if (node != NULL) {
            elect_if_concerned(due->decision, node, &due->cache, topic, index, partition);
        }
    }
}

void election_continue(const struct decision *decision, struct partition_walk *walk)
{
    const size_t holders = image_holder_count(decision->image);
    struct due_nodes due = {.decision = decision, .nodes = arena_need(decision->arena, holders, sizeof(*due.nodes))};

    for (size_t i = 0; i < holders; i++) {
        const struct holdings_image *holdings = image_holder_at(decision->image, i);
        const struct broker_image *broker = image_broker(decision->image, holdings->id);

        if (node_is_due(broker, holdings)) {
            due.nodes[due.count++] =
                (struct election_node){.id = holdings->id,
                                       .active = node_active(broker),
                                       .log_dirs = broker != NULL ? broker->log_dirs : NULL,
                                       .log_dir_count = broker != NULL ? broker->log_dir_count : 0};
        }
    }
    due.cache.standard = election_rules(decision, NULL);
    partition_walk_continue(walk, decision, elect_for_due_node, &due);
}

struct impaired_walk {
    const struct decision *decision;
    const struct topic_image *topic; /* of `rules` */
    struct partition_rules rules;
};

static void resign_if_impaired(void *context, const struct topic_image *topic, int32_t index,
                               const struct partition_image *partition)
{
    struct impaired_walk *walk = context;
    const struct image *image = walk->decision->image;
    enum directory_state states[METADATA_REPLICAS_MAX];
    struct partition_next next;

    if (partition->leader < 0 || !image_replica_states(image, partition, states)) {
        return;
    }
    if (walk->topic != topic) {
        walk->topic = topic;
        walk->rules = election_rules(walk->decision, topic);
    }
    partition_next_init(&next, partition);
    walk->rules.active = election_active(image, NULL, &next);
    if (resignation_of_impaired(partition, &walk->rules, states, &next)) {
        partition_change_add(walk->decision, topic_image_id(topic), index, partition, &next);
    }
}

void election_resign_impaired(const struct decision *decision, struct partition_walk *walk)
{
    partition_walk_continue(walk, decision, resign_if_impaired, &(struct impaired_walk){.decision = decision});
}

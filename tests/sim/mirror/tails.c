/* See tails.h. */
#include "tests/sim/mirror/tails.h"

#include "common/tier/removals.h"
#include "tests/sim/checkers/stored_log.h"
#include "tests/sim/situations.h"

#include <inttypes.h>

WORKLOAD_SITUATIONS("mirror", "mirror: discarded records set aside");

struct tail_search {
    struct tail tail;
    bool found;
};

static void note_last_batch(void *context, const struct batch_header *header, struct record_iterator *records)
{
    struct tail_search *search = context;

    (void)records;
    search->tail.base_offset = header->base_offset;
    search->tail.leader_epoch = header->partition_leader_epoch;
    search->found = true;
}

static void find_batch(void *context, const struct batch_header *header, struct record_iterator *records)
{
    struct tail_search *search = context;

    (void)records;
    search->found |=
        header->base_offset == search->tail.base_offset && header->partition_leader_epoch == search->tail.leader_epoch;
}

/* Compaction and retention may remove the batch in the ordinary way, and the other faults may lose it. A tiered
 * partition sets aside only what is still on the disk. */
static bool tail_must_stay(const struct pair *pair, const struct partition *leader)
{
    return !pair->plan.unclean && !pair->plan.damage && !pair->plan.restore && !pair->plan.retention &&
           !leader->topic->log.compact && !partition_is_tiered(leader);
}

void tails_note(struct tails *tails, const struct pair *pair, const struct mirror_task_result_topics *topic)
{
    const struct cluster *cluster = pair->sites[pair_mirror(pair)].cluster;
    const struct image *image = peek_image(cluster);
    const struct topic_image *here = image != NULL ? image_topic_by_name(image, topic->name) : NULL;
    struct partition_image row;

    for (int32_t i = 0; here != NULL && i < topic->cuts_count && tails->count < TAILS_MAX; i++) {
        struct tail_search search = {.tail.partition = {topic_image_id(here), i}};
        const struct partition *leader =
            topic_image_partition(here, i, &row) ? peek_replica(cluster, row.leader, topic_image_id(here), i) : NULL;

        if (leader != NULL && leader->role.leader && !leader->role.mirror.active && topic->cuts[i].cut_offset >= 0 &&
            tail_must_stay(pair, leader) && partition_start_offset(leader) < leader->high_watermark) {
            stored_range_walk(cluster, row.leader, leader, topic->cuts[i].cut_offset, leader->high_watermark,
                              note_last_batch, &search);
            tails->noted[tails->count] = search.tail;
            tails->count += search.found;
        }
    }
}

static bool tail_is_listed(const struct image *image, struct tail tail)
{
    struct removal listed;

    for (size_t i = 0; tier_removal_at(image, tail.partition, REMOVALS_LISTED, i, &listed); i++) {
        if (listed.cause == REMOVAL_REVERSAL && listed.start <= tail.base_offset && tail.base_offset < listed.end) {
            return true;
        }
    }
    return false;
}

void tails_check(const struct tails *tails, const struct pair *pair)
{
    const struct scene *site = &pair->sites[pair_mirror(pair)];
    const struct image *image = peek_image(site->cluster);
    struct partition_image row;

    for (const struct tail *tail = tails->noted; image != NULL && tail < tails->noted + tails->count; tail++) {
        const struct topic_partition key = tail->partition;
        struct tail_search logs = {.tail = *tail};
        struct tail_search strays = {.tail = *tail};
        const struct partition *named = NULL;
        bool all_online = peek_row(site->cluster, key.topic_id, key.index, &row);

        for (int16_t i = 0; all_online && i < row.replica_count; i++) {
            named = peek_replica(site->cluster, row.replicas[i], key.topic_id, key.index);
            all_online = named != NULL;
            if (all_online) {
                stored_log_walk(site->cluster, row.replicas[i], named, false, find_batch, &logs);
            }
        }
        for (unsigned i = 0; all_online && i < site->shape.nodes; i++) {
            stored_strays_walk(site->cluster, CLUSTER_NODE_ID_FIRST + (int32_t)i, named, find_batch, &strays);
        }
        if (strays.found) {
            sim_reached(pair->world, "mirror: discarded records set aside");
        } else if (all_online && !logs.found && !tail_is_listed(image, *tail)) {
            sim_fail(pair->world, "M26: a reversal has destroyed the committed batch at %" PRId64 " of %s-%d",
                     tail->base_offset, named->topic->name, key.index);
        }
    }
}

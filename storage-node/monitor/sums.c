/* Adds up the loops' metrics snapshots; see sums.h. */
#include "storage-node/monitor/sums.h"

#include "common/base/hash.h"
#include "common/base/map.h"

#include <stdlib.h>

static void sum_partition(struct partition_sums *sums, const struct partition_metrics *replica)
{
    sums->replicas++;
    sums->offline += replica->offline ? 1 : 0;
    sums->bytes += (uint64_t)replica->size;
    sums->unsynced += (uint64_t)replica->unsynced;
    if (replica->leads) {
        sums->leading++;
        sums->led_replicas += (uint64_t)replica->replication_factor;
        sums->preferred += (uint64_t)replica->preferred;
        sums->under_replicated += replica->in_sync < replica->replication_factor ? 1 : 0;
        sums->under_min_isr += replica->in_sync < replica->min_isr ? 1 : 0;
        sums->at_min_isr += replica->in_sync == replica->min_isr ? 1 : 0;
    }
}

static void sum_traffic(struct topic_traffic *sums, const struct topic_traffic *traffic)
{
    sums->bytes_in += traffic->bytes_in;
    sums->bytes_out += traffic->bytes_out;
    sums->bytes_rejected += traffic->bytes_rejected;
    sums->records_in += traffic->records_in;
    sums->produces += traffic->produces;
    sums->produces_failed += traffic->produces_failed;
    sums->fetches += traffic->fetches;
    sums->fetches_failed += traffic->fetches_failed;
}

static bool topic_is(const void *value, const void *key)
{
    const struct topic_sums *topic = value;

    return uuid_equal(topic->id, *(const struct uuid *)key);
}

static int compare_topics(const void *a, const void *b)
{
    return string_compare(((const struct topic_sums *)a)->name, ((const struct topic_sums *)b)->name);
}

/* Partitions of a topic come one after the other, as a rule. */
static struct topic_sums *sum_topic(struct node_sums *sums, struct map *known, const struct image *image,
                                    struct uuid id, struct topic_sums *last)
{
    const uint64_t hash = hash_keyed(id.data, sizeof(id.data));
    const struct topic_image *topic;
    struct topic_sums *found;

    if (last != NULL && uuid_equal(last->id, id)) {
        return last;
    }
    found = map_find(known, hash, topic_is, &id);
    if (found != NULL) {
        return found;
    }
    topic = image_topic_by_id(image, id);
    if (topic == NULL) {
        return NULL;
    }
    found = &sums->topics[sums->topic_count++];
    found->id = id;
    found->name = topic_image_name(topic);
    map_insert(known, hash, found);
    return found;
}

/* Skips topics that are not in the image, because their names are unknown. */
static void sum_shard_topics(const struct image *image, const struct shard_report *shard, struct map *known,
                             struct node_sums *sums)
{
    struct topic_sums *topic = NULL;

    for (size_t i = 0; i < shard->partition_count; i++) {
        topic = sum_topic(sums, known, image, shard->partitions[i].topic_id, topic);
        if (topic != NULL) {
            sum_partition(&topic->partitions, &shard->partitions[i]);
        }
    }
    for (size_t i = 0; i < shard->traffic_count; i++) {
        topic = sum_topic(sums, known, image, shard->traffic[i].id, NULL);
        if (topic != NULL) {
            sum_traffic(&topic->traffic, &shard->traffic[i]);
        }
    }
}

static void sum_topics(const struct node_view *view, struct arena *arena, struct node_sums *sums)
{
    struct map known;

    map_init(&known);
    sums->topics = arena_need(arena, image_topic_count(view->image), sizeof(*sums->topics));
    for (uint32_t i = 0; i < view->shard_count; i++) {
        sum_shard_topics(view->image, view->shards[i], &known, sums);
    }
    map_deinit(&known);
    if (sums->topic_count > 1) {
        qsort(sums->topics, sums->topic_count, sizeof(*sums->topics), compare_topics);
    }
}

void node_sums_make(const struct node_view *view, struct arena *arena, struct node_sums *sums)
{
    *sums = (struct node_sums){0};
    sums->tallies = arena_need(arena, view->route_count, sizeof(*sums->tallies));
    for (uint32_t i = 0; i < view->shard_count; i++) {
        const struct shard_report *shard = view->shards[i];

        for (size_t j = 0; j < view->route_count; j++) {
            rpc_counters_merge(&sums->tallies[j], &shard->tallies[j]);
        }
        rpc_stats_merge(&sums->server, &shard->server);
        for (size_t j = 0; j < shard->partition_count; j++) {
            sum_partition(&sums->partitions, &shard->partitions[j]);
        }
        sums->producers += shard->producers;
        sums->copied_out += shard->copied_out;
        sums->replicas.isr_shrinks += shard->replicas.isr_shrinks;
        sums->replicas.isr_expands += shard->replicas.isr_expands;
        sums->replicas.silent_followers += shard->replicas.silent_followers;
        sums->replicas.bytes_copied += shard->replicas.bytes_copied;
        sums->replicas.wal.syncs += shard->replicas.wal.syncs;
        sums->replicas.wal.entries += shard->replicas.wal.entries;
        sums->replicas.wal.bytes += shard->replicas.wal.bytes;
        sums->replicas.wal.checkpoints += shard->replicas.wal.checkpoints;
    }
    if (view->image != NULL) {
        sum_topics(view, arena, sums);
    }
}

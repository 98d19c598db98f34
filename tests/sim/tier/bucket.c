/* See bucket.h. */
#include "tests/sim/tier/bucket.h"

#include "common/tier/tier.h"
#include "tests/sim/checkers/peek.h"
#include "tests/sim/clocks.h"
#include "tests/sim/situations.h"
#include "tests/sim/thresholds.h"
#include "tests/sim/world/process.h"
#include "tests/sim/world/store.h"

#include <stdio.h>

#define WEATHER_MOST_MS 4000
#define SLOW_NS (2 * NS_PER_SECOND)
#define LATE_NS (8 * NS_PER_SECOND)
#define SETTLE_POLL_NS (300 * NS_PER_MS)
#define LONG_KEEP_MS 20000
#define LACK_SIZE 320
/* A tombstone or a record that expires within this time is waited for. */
#define EXPIRES_SOON_MS 30000

WORKLOAD_SITUATIONS("tier", "store: slow call", "store: down", "store: access denied", "store: one server cut off",
                    "store: call refused", "store: response lost", "store: put lands late", "store: removal lands late",
                    "store: caller killed in a call", "store: object damaged", "tier: only the active segment is local",
                    "tier: settled without orphans");

static int32_t bucket_draw(const struct bucket *bucket, int32_t least, int32_t most)
{
    return least + (int32_t)prng_below(sim_prng(bucket->scene->world), (uint64_t)(most - least) + 1);
}

void bucket_configure(struct bucket *bucket, struct scene *scene)
{
    struct scene_settings *nodes = &scene->node_settings;

    bucket->scene = scene;
    bucket->store = sim_store_create(scene->world);
    bucket->backup_interval_ms = bucket_draw(bucket, 2000, 4000);
    bucket->one_segment = bucket_draw(bucket, 0, 2) > 0;
    bucket->keeps_long = bucket_draw(bucket, 0, 7) == 0;
    bucket->awaits_erasure = bucket_draw(bucket, 0, 7) == 0;
    /* In a cache of two files, the chunks that two readers have abandoned would hold up all others for ten seconds. */
    thresholds_shrink("tier.cache_hold_ms");
    thresholds_shrink("tier.cache_patience_ms");
    /* Otherwise no manifest of so small a topic has pages, and each object is one chunk. */
    if (bucket_draw(bucket, 0, 1) == 0) {
        thresholds_shrink("store.page_objects");
        thresholds_shrink("store.chunk_bytes");
    }
    scene->shape.store = bucket->store;
    scene_set(&scene->controller_settings, "remote.storage.url=s3://simulated");
    scene_set(&scene->controller_settings, "remote.backup.interval.ms=%d", bucket->backup_interval_ms);
    scene_set(nodes, "remote.storage.url=s3://simulated");
    scene_set(nodes, "remote.backup.interval.ms=%d", bucket->backup_interval_ms);
    scene_set(nodes, "remote.backup.topic.interval.ms=%d", bucket->backup_interval_ms);
    scene_set(nodes, "remote.backup.retention.ms=%d", bucket_draw(bucket, 0, 1) * bucket_draw(bucket, 1, 15000));
    scene_set(nodes, "remote.upload.bytes=%d", 1024 << (bucket_draw(bucket, 0, 1) * bucket_draw(bucket, 1, 5)));
    scene_set(nodes, "remote.upload.interval.ms=%d", bucket_draw(bucket, 500, 3000));
    scene_set(nodes, "remote.local.keep.ms=%d",
              bucket->keeps_long ? LONG_KEEP_MS : bucket_draw(bucket, 0, 1) * bucket_draw(bucket, 0, 2000));
    scene_set(nodes, "remote.delete.delay.ms=%d", bucket_draw(bucket, 0, 1) * bucket_draw(bucket, 0, 2000));
    scene_set(nodes, "remote.orphan.interval.ms=%d", bucket_draw(bucket, 2000, 5000));
    scene_set(nodes, "remote.log.manager.task.interval.ms=%d", bucket_draw(bucket, 300, 1500));
    if (bucket->one_segment) {
        scene_set(nodes, "log.local.retention.bytes=1");
    } else {
        scene_set(nodes, "log.local.retention.ms=%d", bucket_draw(bucket, 1, 2000));
    }
    if (bucket_draw(bucket, 0, 7) == 0) {
        scene_set(nodes, "remote.log.manager.copy.max.bytes.per.second=%d", bucket_draw(bucket, 30000, 100000));
        scene_set(nodes, "remote.log.manager.fetch.max.bytes.per.second=%d", bucket_draw(bucket, 100000, 300000));
    }
}

void bucket_open(struct bucket *bucket, struct ledger *ledger)
{
    bucket->archive = archive_create(bucket->scene->world, bucket->scene->cluster, bucket->store, ledger);
    if (bucket_draw(bucket, 0, 3) == 0) { /* this node must ping the controller before it uploads */
        sim_store_of(bucket->store, cluster_node(bucket->scene->cluster, 0))->url = "s3://simulated at a gateway";
    }
}

void bucket_close(struct bucket *bucket)
{
    archive_destroy(bucket->archive);
    sim_store_destroy(bucket->store);
}

/* --- faults --- */

static uint32_t bucket_draw_rate(const struct bucket *bucket, int32_t most_percent)
{
    return (uint32_t)(bucket_draw(bucket, 0, 1) * bucket_draw(bucket, 1, most_percent) * 10000);
}

static struct sim_store_faults bucket_draw_faults(const struct bucket *bucket)
{
    const struct scene *scene = bucket->scene;
    const int32_t kind = bucket_draw(bucket, 0, 15);
    struct sim_store_faults faults = {.down = kind == 0, .denied = kind == 1, .slow_ns = SLOW_NS, .late_ns = LATE_NS};

    faults.removals_denied = kind == 11;
    faults.full = kind == 12;
    if (kind == 2) {
        faults.cut_off = cluster_node(scene->cluster, (unsigned)prng_below(sim_prng(scene->world), scene->shape.nodes));
    } else if (kind < 11) {
        faults.slow_per_million = bucket_draw_rate(bucket, 30);
        faults.refuse_per_million = bucket_draw_rate(bucket, 30);
        faults.lose_per_million = bucket_draw_rate(bucket, 20);
        faults.late_per_million = bucket_draw_rate(bucket, 20);
        faults.damage_per_million = bucket_draw_rate(bucket, 20);
        faults.crash_per_million = bucket->kills ? bucket_draw_rate(bucket, 2) : 0;
    }
    return faults;
}

static void bucket_change_faults(void *context)
{
    struct bucket *bucket = context;
    struct sim_store_faults faults;

    bucket->scheduled = bucket->storming;
    if (!bucket->storming) {
        return;
    }
    faults = bucket_draw_faults(bucket);
    sim_store_faults_set(bucket->store, &faults);
    if (bucket_draw(bucket, 0, 1) == 0) {
        sim_store_repair(bucket->store);
    }
    sim_at(bucket->scene->world, (uint64_t)bucket_draw(bucket, 0, WEATHER_MOST_MS) * NS_PER_MS, bucket_change_faults,
           bucket);
}

void bucket_storm(struct bucket *bucket, bool kills)
{
    bucket->storming = true;
    bucket->kills = kills;
    if (!bucket->scheduled) {
        bucket_change_faults(bucket);
    }
}

void bucket_rest(struct bucket *bucket)
{
    sim_say(bucket->scene->world, "the store is well");
    bucket->storming = false;
    sim_store_faults_set(bucket->store, &(struct sim_store_faults){.down = false});
    sim_store_repair(bucket->store);
}

/* --- settling --- */

struct settling {
    const struct bucket *bucket;
    char lack[LACK_SIZE]; /* empty: nothing */
};

int64_t bucket_align_clocks(const struct bucket *bucket)
{
    const struct sim_world *world = bucket->scene->world;
    struct sim_process *server;
    const int64_t peak_ms = archive_latest_ms(bucket->archive);

    for (unsigned i = 0; (server = clocks_server(bucket->scene->cluster, i)) != NULL; i++) {
        const int64_t behind_ms = peak_ms - clock_wall_ms(&server->clock, world->now_ns);

        if (behind_ms > 10 * SIM_CLOCK_SKEW_MS) {
            sim_clock_jump(server, behind_ms);
        }
    }
    return peak_ms;
}

/* A pause of its uploads may have taken the local retention from `churn`. */
static const char *replicas_lack(const struct bucket *bucket, const struct partition *leader)
{
    const bool due = bucket->one_segment && !bucket->keeps_long && strcmp(leader->topic->name, "churn") != 0;

    for (int16_t i = 0; due && i < leader->role.isr_count; i++) {
        const struct partition *replica =
            peek_replica(bucket->scene->cluster, leader->role.isr[i], leader->topic->id, leader->index);

        /* The last closed segment stays while the active one is empty. */
        if (partition_log_segment_count(leader->log) > 2 || replica == NULL ||
            partition_log_start_offset(replica->log) < partition_log_start_offset(leader->log)) {
            return "B2: local retention is applied";
        }
    }
    return NULL;
}

static const char *partition_lacks(const struct bucket *bucket, const struct topic_image *topic, int32_t index)
{
    const struct uuid id = topic_image_id(topic);
    const struct archive_log *log = archive_find(bucket->archive, id, index);
    struct partition_image row;
    const struct partition *leader =
        topic_image_partition(topic, index, &row) ? peek_replica(bucket->scene->cluster, row.leader, id, index) : NULL;

    if (leader == NULL || !leader->role.leader) {
        return "a partition has a leader";
    }
    if (log == NULL) {
        return partition_start_offset(leader) < leader->high_watermark ? "B1: the first records are uploaded" : NULL;
    }
    if (log->end < leader->high_watermark || log->start != partition_start_offset(leader)) {
        return "B1: the remote start and end are the partition's";
    }
    /* Retention deletes an object if the rest has retention.bytes. */
    if (leader->topic->log.retention_bytes >= 0 && log->start < log->end &&
        archive_bytes_from(log, log->start) >= log->first_object_bytes + (uint64_t)leader->topic->log.retention_bytes) {
        return "B2: retention is applied";
    }
    if (leader->topic->log.retention_ms >= 0 && leader->topic->log.retention_ms < EXPIRES_SOON_MS &&
        log->start < log->end) {
        return "B2: retention by time is applied";
    }
    return replicas_lack(bucket, leader);
}

static void settling_look_at_topic(struct settling *settling, const struct image *image,
                                   const struct topic_image *topic)
{
    const struct string name = topic_image_name(topic);

    if (!tier_is_enabled(image, name) ||
        string_is(image_config(image, CONFIG_TOPIC, name, STRING("remote.log.copy.disable")), "true")) {
        return;
    }
    for (int32_t i = 0; i < topic_image_partition_count(topic); i++) {
        const char *lack = partition_lacks(settling->bucket, topic, i);

        if (lack != NULL) {
            (void)snprintf(settling->lack, sizeof(settling->lack), "%s (%.*s-%d)", lack, STRING_ARGS(name), i);
        }
    }
}

static bool settling_look_at_object(void *context, const struct store_entry *entry)
{
    struct settling *settling = context;
    struct store_key key;

    if (store_name_parse(string_of(entry->name), &key) && key.kind != STORE_KIND_METADATA && !key.location.copy &&
        !archive_needs(settling->bucket->archive, entry->name)) {
        (void)snprintf(settling->lack, sizeof(settling->lack), "B3: the orphan %s is deleted", entry->name);
    }
    return settling->lack[0] == '\0';
}

static bool settling_is_over(struct settling *settling, int64_t soon_ms)
{
    const struct bucket *bucket = settling->bucket;
    const struct image *image = peek_image(bucket->scene->cluster);
    struct store_call call = {.cancelled = false};
    struct tier_tombstone tombstone;

    (void)snprintf(settling->lack, sizeof(settling->lack), "%s",
                   image == NULL || sim_store_has_late_calls(bucket->store) ? "the cluster is at rest" : "");
    for (size_t i = 0; image != NULL && i < image_topic_count(image); i++) {
        settling_look_at_topic(settling, image, image_topic_at(image, i));
    }
    for (size_t i = 0; image != NULL && tier_tombstone_at(image, i, &tombstone); i++) {
        if (tombstone.erasing ? bucket->awaits_erasure : tombstone.expires_ms < soon_ms) {
            (void)snprintf(settling->lack, sizeof(settling->lack), "B3: the tombstone of %.*s ends",
                           STRING_ARGS(tombstone.name));
        }
    }
    return settling->lack[0] == '\0' &&
           store_list(sim_store_of(bucket->store, NULL), &call, "", NULL, settling_look_at_object, settling) ==
               STATUS_OK &&
           settling->lack[0] == '\0';
}

bool bucket_settles(struct bucket *bucket)
{
    struct sim_world *world = bucket->scene->world;
    const uint64_t end_ns = sim_now_ns(world) + sim_bound_ns(world, SCENE_PATIENCE_NS);
    const int64_t soon_ms = bucket_align_clocks(bucket) + EXPIRES_SOON_MS;
    struct settling settling = {.bucket = bucket};

    while (sim_failure(world) == NULL && !settling_is_over(&settling, soon_ms)) {
        if (sim_now_ns(world) >= end_ns) {
            sim_fail(world, "%s: not within %d s", settling.lack, (int)(SCENE_PATIENCE_NS / NS_PER_SECOND));
        }
        sim_run_for(world, SETTLE_POLL_NS);
    }
    sim_reached(world, "tier: settled without orphans");
    if (bucket->one_segment && !bucket->keeps_long) {
        sim_reached(world, "tier: only the active segment is local");
    }
    return sim_failure(world) == NULL;
}

/* Workload `registry`: the users of registry_users.h work through a storm while _schemas is compacted. The cluster is
 * then lost with its newest schemas, and is restored from the store or replaced by its mirror, which may fail back. */
#include "common/config/cluster/topic_config.h"
#include "common/schema/schema.h"
#include "common/tier/tier.h"
#include "tests/sim/checkers/peek.h"
#include "tests/sim/checkers/watch.h"
#include "tests/sim/mirror/history.h"
#include "tests/sim/mirror/links.h"
#include "tests/sim/mirror/orders.h"
#include "tests/sim/schemas/registry_users.h"
#include "tests/sim/situations.h"
#include "tests/sim/workloads/workload.h"
#include "tests/sim/world/world.h"

WORKLOAD_SITUATIONS("registry", "registry: restored", "mirror: failed over", "mirror: reversed", "log_compacted");

#define RESTORED_CLUSTER_ID "cmVnaXN0cnktcmVzdG9yZQ"

struct registry_trial {
    struct pair pair;
    struct orders orders;
    struct links links;
    struct model model;
    struct registry_users *users;
};

static bool registry_set(struct registry_trial *trial, const char *key, const char *value)
{
    return order_setting(&trial->orders, trial->pair.source, CONFIG_TOPIC, SCHEMAS_TOPIC, key, value);
}

static bool registry_storm(struct registry_trial *trial)
{
    struct pair *pair = &trial->pair;
    const int32_t duration_ms = pair_draw(pair, 2000, 8000);

    if (!registry_users_work(trial->users)) {
        return false;
    }
    pair_storm(pair, (uint64_t)duration_ms * NS_PER_MS);
    (void)pair_idle(pair, duration_ms, duration_ms);
    pair_calm(pair);
    return pair_await(pair, pair_is_ready, pair, "both clusters are ready after a storm") &&
           pair_await_repairs(pair) && registry_users_work(trial->users) && registry_users_pause(trial->users) &&
           registry_users_audit(trial->users, pair->source);
}

/* Registers schemas that may not reach the copy any more. */
static bool registry_work_until_loss(struct registry_trial *trial)
{
    registry_users_note_copied(trial->users);
    const bool well =
        registry_users_work(trial->users) && pair_idle(&trial->pair, 0, 500) && registry_users_pause(trial->users);

    registry_users_note_loss(trial->users);
    return well;
}

static bool registry_is_mirrored(void *context)
{
    const struct pair *pair = context;
    const struct partition *source = pair_leader(pair, pair->source, SCHEMAS_TOPIC, 0);
    const struct partition *mirror = pair_leader(pair, pair_mirror(pair), SCHEMAS_TOPIC, 0);
    const int64_t end = source != NULL ? partition_log_end_offset(source->log) : 0;

    /* Before a reversal has truncated it, the mirror may have other records at these offsets. */
    return source != NULL && mirror != NULL && mirror->topic->config.registry_managed &&
           mirror->high_watermark >= end &&
           partition_log_epoch_of(mirror->log, end - 1) == partition_log_epoch_of(source->log, end - 1);
}

static bool registry_fail_over(struct registry_trial *trial)
{
    struct pair *pair = &trial->pair;

    if (!(pair->leg == 0 ? links_add(&trial->links) : links_reverse(&trial->links)) ||
        !pair_await(pair, registry_is_mirrored, pair, "the schemas are mirrored") ||
        !registry_users_audit(trial->users, pair_mirror(pair))) {
        return false;
    }
    pair_divide(pair, true);
    if (!registry_work_until_loss(trial) || !links_fail_over(&trial->links, pair_mirror(pair))) {
        return false;
    }
    pair_divide(pair, false);
    pair->source = pair_mirror(pair);
    pair->leg++;
    return true;
}

static bool registry_has_store(void *context)
{
    const struct pair *pair = context;
    const struct image *image = peek_image(pair->sites[0].cluster);

    return image != NULL && !uuid_is_zero(tier_store_id(image));
}

static bool registry_is_led(void *pair)
{
    return pair_is_ready(pair) && pair_leader(pair, 0, SCHEMAS_TOPIC, 0) != NULL;
}

static bool registry_restore(struct registry_trial *trial)
{
    struct pair *pair = &trial->pair;
    struct scene *site = &pair->sites[0];
    const int32_t backups_ms = 5 * pair->buckets[0].backup_interval_ms;

    if (!pair_idle(pair, backups_ms, backups_ms) || !registry_work_until_loss(trial)) {
        return false;
    }
    watch_stop(site->watch);
    scene_lose_disks(site);
    cluster_restore_from_store(site->cluster, RESTORED_CLUSTER_ID);
    cluster_start(site->cluster);
    sim_reached(pair->world, "registry: restored");
    return pair_await(pair, registry_is_led, pair, "the schemas are restored") && registry_users_work(trial->users) &&
           pair_idle(pair, 0, 2000) && registry_users_pause(trial->users) && registry_users_audit(trial->users, 0);
}

static bool registry_play(struct registry_trial *trial)
{
    struct pair *pair = &trial->pair;
    bool well = pair_start(pair) && (!pair->plan.tiered || (pair_await(pair, registry_has_store, pair, "a store") &&
                                                            pair_idle(pair, 1000, 1000)));

    well = well && registry_users_work(trial->users) && registry_set(trial, "segment.ms", "500") &&
           registry_set(trial, "delete.retention.ms", "500") && registry_storm(trial);
    if (pair->plan.tiered) {
        return well && registry_restore(trial);
    }
    /* A mirror stops if tombstones expire before it has them, or if compaction has used what a reversal discards. */
    well = well && registry_set(trial, "delete.retention.ms", "86400000") &&
           (pair->plan.legs == 1 || registry_set(trial, "min.compaction.lag.ms", "86400000000"));
    while (well && pair->leg < pair->plan.legs) {
        well = registry_fail_over(trial) && registry_storm(trial);
    }
    return well && registry_users_work(trial->users) && pair_stop(pair);
}

void workload_registry(const struct sim_options *options, struct verdict *verdict)
{
    struct registry_trial *trial = sim_alloc(sizeof(*trial));
    struct pair *pair = &trial->pair;

    pair->plan = (struct plan){.registry = true,
                               .tiered = options->seed % 3 == 0,
                               .restore = options->seed % 3 == 0,
                               .legs = (unsigned)(options->seed % 3),
                               .moves = true};
    pair_open(pair, options);
    pair->topics[pair->topic_count++] = SCHEMAS_TOPIC;
    pair->history = history_create(pair);
    pair->orders = &trial->orders;
    orders_init(&trial->orders, pair);
    model_init(&trial->model, pair);
    trial->links = (struct links){.pair = pair, .model = &trial->model};
    trial->users = registry_users_create(pair);
    verdict_take(verdict, pair->world, registry_play(trial));
    pair_tally(pair, &verdict->tally);
    pair_close(pair);
    history_destroy(pair->history);
    sim_free(trial->users);
    sim_free(trial);
}

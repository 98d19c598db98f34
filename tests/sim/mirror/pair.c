/* See pair.h. */
#include "tests/sim/mirror/pair.h"

#include "common/base/assert.h"
#include "common/config/cluster/topic_config.h"
#include "tests/sim/checkers/peek.h"
#include "tests/sim/checkers/watch.h"
#include "tests/sim/clients/mover.h"
#include "tests/sim/damage/damage.h"
#include "tests/sim/mirror/orders.h"
#include "tests/sim/thresholds.h"

#include <stdio.h>

#define SECOND_CLUSTER_ID "5L6g3nShT-eMCtK--X86sw"
#define LINKS_DIRECTORY "/links"
#define LINK_FILE_SIZE 512
#define LINK_PASSWORD "link-secret"
#define PLAIN_MODULE "org.apache.kafka.common.security.plain.PlainLoginModule required"
#define LONG_INTERVAL_ONE_IN 20
#define SLOW_JOBS_MS 25000
#define AWAIT_NS (20 * NS_PER_MS)
#define MOVE_PACE_NS (1500 * NS_PER_MS)

const char *pair_link(unsigned site)
{
    return site == 0 ? "first" : "second";
}

int32_t pair_draw(const struct pair *pair, int32_t least, int32_t most)
{
    return least + (int32_t)prng_below(sim_prng(pair->world), (uint64_t)(most - least) + 1);
}

bool pair_chance(const struct pair *pair, int32_t one_in)
{
    return pair_draw(pair, 1, one_in) == 1;
}

bool pair_idle(struct pair *pair, int32_t least_ms, int32_t most_ms)
{
    sim_run_for(pair->world, (uint64_t)pair_draw(pair, least_ms, most_ms) * NS_PER_MS);
    return sim_failure(pair->world) == NULL;
}

/* --- the sites --- */

static bool plan_has(struct pair *pair, const char *feature, int32_t one_in)
{
    const bool has = pair_chance(pair, one_in);

    if (has) {
        sim_say(pair->world, "this seed has %s", feature);
    }
    return has;
}

static void plan_draw(struct pair *pair)
{
    struct plan *plan = &pair->plan;

    plan->transactions = plan_has(pair, "transactions", 2);
    plan->compaction = plan_has(pair, "compaction", 3);
    plan->short_tombstones = plan->compaction && plan_has(pair, "short-lived tombstones", 2);
    plan->retention = plan_has(pair, "retention", 3);
    plan->queue = plan_has(pair, "a queue", 4);
    plan->acls = plan_has(pair, "ACLs", 3);
    plan->quotas = plan_has(pair, "quotas", 4);
    plan->moves = plan_has(pair, "moves", 3);
    plan->restore = plan_has(pair, "a restore", 8);
    plan->full_disk = plan_has(pair, "full disks", 6);
    plan->growth = plan_has(pair, "added topics and partitions", 3);
    plan->pauses = plan_has(pair, "pauses", 4);
    plan->unclean = plan_has(pair, "an unclean election", 2);
    plan->former_leader = plan->unclean && plan_has(pair, "a former leader that returns", 2);
    plan->recreation = plan_has(pair, "a recreated topic", 6);
    plan->damage = plan_has(pair, "damage", 2);
    plan->dated = plan_has(pair, "--from", 4);
    plan->slow_jobs = plan_has(pair, "slow periodic jobs", 2);
    plan->longer_default = plan_has(pair, "different defaults", 4);
    /* A share group that has had members at a site is not copied to it. */
    plan->legs = !plan->queue && pair_chance(pair, 2) ? (unsigned)pair_draw(pair, 2, PAIR_LEGS_MAX) : 1;
    for (unsigned i = 0; i < plan->legs; i++) {
        /* Only the reversal after a failover discards uploaded records. */
        plan->fails_over[i] = plan->tiered && i + 1 < plan->legs ? !pair_chance(pair, 4) : pair_chance(pair, 4);
    }
}

static void site_set_access(struct scene_settings *settings)
{
    scene_set(settings, "authorizer.class.name=org.apache.kafka.metadata.authorizer.StandardAuthorizer");
    scene_set(settings, "super.users=User:ANONYMOUS");
    scene_set(settings, "listener.name.tenants.sasl.enabled.mechanisms=PLAIN");
    scene_set(settings, "listener.name.tenants.plain.sasl.jaas.config=" PLAIN_MODULE " user_" LINK_USER
                        "=\"" LINK_PASSWORD "\";");
}

/* Short timeouts keep a seed short. */
static void site_configure(const struct pair *pair, struct scene *site)
{
    static const char *const node_settings[] = {"broker.heartbeat.interval.ms=600",
                                                "log.retention.check.interval.ms=1500",
                                                "log.message.timestamp.after.max.ms=9223372036854775807",
                                                "log.cleaner.min.cleanable.ratio=0.01",
                                                "log.cleaner.backoff.ms=1000",
                                                "log.cleaner.dedupe.buffer.size=1048576",
                                                "offsets.topic.num.partitions=2",
                                                "transaction.state.log.num.partitions=1",
                                                "share.coordinator.state.topic.num.partitions=1",
                                                "group.share.delivery.count.limit=10",
                                                "group.share.min.record.lock.duration.ms=1000",
                                                "group.share.record.lock.duration.ms=1000"};

    for (size_t i = 0; i < ARRAY_COUNT(node_settings); i++) {
        scene_set(&site->node_settings, "%s", node_settings[i]);
    }
    scene_set(&site->node_settings, "mirror.topics.interval.ms=%d", pair->plan.slow_jobs ? SLOW_JOBS_MS : 2500);
    scene_set(&site->node_settings, "mirror.groups.interval.ms=%d", pair->plan.slow_jobs ? SLOW_JOBS_MS : 1500);
    if (pair->plan.longer_default && site == &pair->sites[0]) {
        scene_set(&site->node_settings, "log.retention.hours=720");
    }
    scene_set(&site->node_settings, "mirror.links.dir=" LINKS_DIRECTORY);
    scene_set(&site->node_settings, "default.replication.factor=%d", site->replicas);
    scene_set(&site->controller_settings, "default.replication.factor=%d", site->replicas);
    scene_set(&site->controller_settings, "min.insync.replicas=%d", site->replicas_min);
    scene_set(&site->node_settings, "replica.lag.time.max.ms=%d", sim_bound_ms(pair->world, 2000));
    scene_set(&site->controller_settings, "broker.session.timeout.ms=%d", sim_bound_ms(pair->world, 2500));
    scene_set(&site->controller_settings, "metadata.log.max.record.bytes.between.snapshots=8000");
    if (pair->plan.registry) {
        scene_set(&site->node_settings, "schema.registry.listener=http://:8081");
    }
    if (pair->plan.acls) {
        site_set_access(&site->node_settings);
        site_set_access(&site->controller_settings);
    }
}

static void site_open(struct pair *pair, unsigned index)
{
    struct scene *site = &pair->sites[index];
    const int32_t nodes_least = pair->plan.moves || (pair->plan.unclean && index == 0) ? 2 : 1;

    site->world = pair->world;
    ledger_init(&site->ledger, pair->world);
    site->shape = (struct cluster_options){.mark = index == 0 ? NULL : "b",
                                           .id = index == 0 ? NULL : SECOND_CLUSTER_ID,
                                           .tenants = pair->plan.acls,
                                           .controller_settings = site->controller_settings.list,
                                           .node_settings = site->node_settings.list};
    site->shape.controllers = !pair->plan.restore && pair_chance(pair, 5) ? 3 : 1;
    site->shape.nodes = (unsigned)pair_draw(pair, nodes_least, pair_chance(pair, 2) ? 3 : 2);
    site->shape.loops = (unsigned)pair_draw(pair, 1, 2);
    site->replicas = (int16_t)(site->shape.nodes == 3 && pair_chance(pair, 2) ? 2 : site->shape.nodes);
    site->replicas_min = (int16_t)(site->replicas == 3 ? pair_draw(pair, 1, 2) : 1);
    site_configure(pair, site);
    if (pair->plan.tiered) {
        bucket_configure(&pair->buckets[index], site);
        scene_set(&site->node_settings, "log.roll.ms=700");
    }
    damage_configure(site, pair->plan.damage);
    site->cluster = cluster_create(pair->world, &site->shape);
    site->damage = damage_create(site, &pair->ledger);
    if (pair->plan.tiered) {
        bucket_open(&pair->buckets[index], NULL);
    }
    for (unsigned i = 0; i < site->shape.nodes; i++) {
        site->hosts[i] = sim_process_name(cluster_node(site->cluster, i));
    }
    site->watch = watch_create(pair->world, site->cluster, &site->ledger);
}

/* Gives each node of the site the file of the link to the other site. */
static void site_write_links(struct pair *pair, unsigned index)
{
    const struct scene *site = &pair->sites[index];
    char text[LINK_FILE_SIZE] = "bootstrap.servers=";
    char path[DISK_PATH_MAX];
    size_t size = strlen(text);

    for (const char *const *host = pair->sites[1 - index].hosts; *host != NULL; host++) {
        size += (size_t)snprintf(text + size, sizeof(text) - size, "%s:%d%s", *host,
                                 pair->plan.acls ? CLUSTER_TENANT_PORT : CLUSTER_NODE_PORT,
                                 host[1] != NULL ? "," : "\n");
    }
    if (pair->plan.acls) {
        size += (size_t)snprintf(text + size, sizeof(text) - size,
                                 "security.protocol=SASL_PLAINTEXT\nsasl.mechanism=PLAIN\nsasl.jaas.config="
                                 PLAIN_MODULE " username=\"" LINK_USER "\" password=\"" LINK_PASSWORD "\";\n");
    }
    snprintf(path, sizeof(path), LINKS_DIRECTORY "/%s.properties", pair_link(1 - index));
    for (unsigned i = 0; i < site->shape.nodes; i++) {
        struct disk *disk = sim_disk(cluster_node(site->cluster, i));

        if (disk_make_directories(disk, LINKS_DIRECTORY) != STATUS_OK ||
            disk_replace_file(disk, path, bytes_of(text, size)) != STATUS_OK) {
            sim_fail(pair->world, "%s cannot be written", path);
        }
    }
}

/* Most seeds wait for none of mirroring's long intervals. */
static void pair_shorten_intervals(const struct pair *pair)
{
    static const char *const names[] = {"mirror.standstill_ms", "mirror.lookup_interval_ms", "mirror.note_interval_ms"};

    for (size_t i = 0; i < ARRAY_COUNT(names); i++) {
        if (!pair_chance(pair, LONG_INTERVAL_ONE_IN)) {
            thresholds_shrink(names[i]);
        }
    }
}

void pair_open(struct pair *pair, const struct sim_options *options)
{
    pair->world = sim_world_create(options);
    ledger_init(&pair->ledger, pair->world);
    if (!pair->plan.registry) {
        plan_draw(pair);
    }
    pair->ledger.tiered = pair->plan.tiered;
    pair_shorten_intervals(pair);
    for (unsigned i = 0; i < SITES; i++) {
        site_open(pair, i);
    }
    for (unsigned i = 0; i < SITES; i++) {
        site_write_links(pair, i);
    }
}

bool pair_is_ready(void *context)
{
    const struct pair *pair = context;

    return cluster_is_ready(pair->sites[0].cluster) && cluster_is_ready(pair->sites[1].cluster);
}

bool pair_start(struct pair *pair)
{
    for (unsigned i = 0; i < SITES; i++) {
        cluster_start(pair->sites[i].cluster);
    }
    return pair_await(pair, pair_is_ready, pair, "both clusters become ready");
}

bool pair_stop(struct pair *pair)
{
    const unsigned first = (unsigned)pair_draw(pair, 0, 1);

    if (!pair_await(pair, pair_is_ready, pair, "both clusters are ready again")) {
        return false;
    }
    for (unsigned i = 0; i < SITES; i++) {
        nemesis_leave(pair->sites[i].nemesis);
        watch_stop(pair->sites[i].watch);
    }
    return scene_stop_servers(&pair->sites[first]) && scene_stop_servers(&pair->sites[1 - first]);
}

void pair_close(struct pair *pair)
{
    sim_world_destroy(pair->world);
    for (unsigned i = 0; i < SITES; i++) {
        cluster_destroy(pair->sites[i].cluster);
        damage_destroy(pair->sites[i].damage);
        watch_destroy(pair->sites[i].watch);
        ledger_deinit(&pair->sites[i].ledger);
        if (pair->plan.tiered) {
            bucket_close(&pair->buckets[i]);
        }
        for (unsigned j = 0; j < pair->storm_count; j++) {
            nemesis_destroy(pair->storms[j][i]);
        }
        if (pair->movers[i] != NULL) {
            mover_destroy(pair->movers[i]);
        }
    }
    ledger_deinit(&pair->ledger);
}

void pair_tally(const struct pair *pair, struct tally *tally)
{
    char name[TALLY_NAME_SIZE];

    tally_add(tally, "records acknowledged", pair->ledger.acknowledged);
    for (int i = 0; i < NEMESIS_DISTURBANCES; i++) {
        uint64_t count = 0;

        for (unsigned j = 0; j < pair->storm_count; j++) {
            count += nemesis_counts(pair->storms[j][0])[i] + nemesis_counts(pair->storms[j][1])[i];
        }
        snprintf(name, sizeof(name), "fault: %s", nemesis_name((enum disturbance)i));
        tally_add(tally, name, count);
    }
}

bool pair_create_topic(struct pair *pair, const char *name, int32_t partitions, const char *const *settings)
{
    ASSERT(pair->topic_count < PAIR_TOPICS_MAX);
    pair->topics[pair->topic_count++] = name;
    return order_topic(pair->orders, pair->source, name, partitions, settings);
}

/* --- storms --- */

static void site_stop_member(void *context, struct sim_process *process)
{
    cluster_stop(context, process);
}

static unsigned site_members(const struct scene *site, struct sim_process **members)
{
    unsigned count = 0;

    for (unsigned i = 0; i < site->shape.controllers; i++) {
        members[count++] = cluster_controller(site->cluster, i);
    }
    for (unsigned i = 0; i < site->shape.nodes; i++) {
        members[count++] = cluster_node(site->cluster, i);
    }
    return count;
}

static void site_storm(struct pair *pair, struct scene *site)
{
    struct sim_process *members[CLUSTER_CONTROLLERS_MAX + CLUSTER_NODES_MAX];
    struct nemesis_options faults = nemesis_options_all();

    faults.members = site_members(site, members);
    faults.gap_most_ns = (uint64_t)pair_draw(pair, 2, 8) * NS_PER_SECOND;
    faults.duration_most_ns = (uint64_t)pair_draw(pair, 1, 6) * NS_PER_SECOND;
    faults.may[NEMESIS_CUT_OFF] = site->replicas > 1;
    faults.may[NEMESIS_FULL_DISK] = pair->plan.full_disk;
    faults.may[NEMESIS_DISK_ERRORS] = pair_chance(pair, 6);
    faults.may[NEMESIS_JUMP] = !pair->plan.queue; /* scheduled records would be early or an hour late */
    faults.stop = site_stop_member;
    faults.context = site->cluster;
    if (pair->plan.damage && site->replicas > 1) {
        damage_storm(site->damage, &faults);
    }
    if (site->nemesis != NULL) {
        nemesis_leave(site->nemesis);
    }
    site->nemesis = nemesis_create(pair->world, members, faults.members, &faults);
}

static void storm_expires(void *context)
{
    struct pair *pair = context;

    if (sim_now_ns(pair->world) >= pair->calm_ns) {
        pair_calm(pair);
    }
}

void pair_storm(struct pair *pair, uint64_t duration_ns)
{
    ASSERT(!pair->storming && pair->storm_count < PAIR_STORMS_MAX);
    for (unsigned i = 0; i < SITES; i++) {
        struct scene *site = &pair->sites[i];
        const struct mover_options moves = {.pace_most_ns = MOVE_PACE_NS, .replicas_min = site->replicas_min};

        site_storm(pair, site);
        if (pair->plan.tiered) {
            bucket_storm(&pair->buckets[i], true);
        }
        pair->storms[pair->storm_count][i] = site->nemesis;
        if (pair->storm_count == 0 && site->replicas > 1 && pair_chance(pair, 2)) {
            pair->movers[i] = mover_create(pair->world, site->cluster, &moves);
        }
    }
    pair->storm_count++;
    pair->storming = true;
    pair->calm_ns = sim_now_ns(pair->world) + duration_ns;
    sim_at(pair->world, duration_ns, storm_expires, pair);
}

void pair_calm(struct pair *pair)
{
    if (!pair->storming) {
        return;
    }
    pair->storming = false;
    pair->calm_ns = sim_now_ns(pair->world);
    for (unsigned i = 0; i < SITES; i++) {
        damage_rest(pair->sites[i].damage);
        nemesis_rest(pair->sites[i].nemesis);
        if (pair->plan.tiered) {
            bucket_rest(&pair->buckets[i]);
        }
        if (pair->movers[i] != NULL) {
            mover_rest(pair->movers[i]);
        }
    }
    sim_heal(pair->world);
}

bool pair_await_repairs(struct pair *pair)
{
    return damage_await_repairs(pair->sites[0].damage) && damage_await_repairs(pair->sites[1].damage);
}

void pair_divide(struct pair *pair, bool blocked)
{
    sim_say(pair->world, "the sites are %s", blocked ? "divided" : "connected");
    for (unsigned i = 0; i < pair->sites[0].shape.nodes; i++) {
        for (unsigned j = 0; j < pair->sites[1].shape.nodes; j++) {
            sim_partition(cluster_node(pair->sites[0].cluster, i), cluster_node(pair->sites[1].cluster, j), blocked);
        }
    }
}

/* --- waiting and looking --- */

bool pair_is_overdue(struct pair *pair, uint64_t since_ns, const char *what)
{
    const uint64_t bound_ns = sim_bound_ns(pair->world, SCENE_PATIENCE_NS);
    const uint64_t calm_ns = pair->calm_ns > pair->disturbed_ns ? pair->calm_ns : pair->disturbed_ns;

    if (sim_now_ns(pair->world) > (since_ns > calm_ns ? since_ns : calm_ns) + bound_ns) {
        sim_fail(pair->world, "%s: not within %d s without faults", what, (int)(bound_ns / NS_PER_SECOND));
    }
    return sim_failure(pair->world) != NULL;
}

bool pair_await(struct pair *pair, bool (*reached)(void *context), void *context, const char *what)
{
    const uint64_t since_ns = sim_now_ns(pair->world);

    while (!reached(context) && !pair_is_overdue(pair, since_ns, what)) {
        sim_run_for(pair->world, AWAIT_NS);
    }
    return sim_failure(pair->world) == NULL;
}

const struct topic_image *pair_topic(const struct pair *pair, unsigned site, const char *name)
{
    const struct image *image = peek_image(pair->sites[site].cluster);

    return image != NULL ? image_topic_by_name(image, string_of(name)) : NULL;
}

bool pair_has_setting(const struct pair *pair, unsigned site, const struct mirror_topic *copy, const char *key,
                      struct string value)
{
    const struct image *image = peek_image(pair->sites[site].cluster);
    const struct string own = image_config(image, CONFIG_TOPIC, copy->name, string_of(key));

    if (own.data != NULL || (copy->cut_epoch < 0 && copy->past_cut_epoch < 0)) {
        return string_equal(value, own);
    }
    return pair->plan.longer_default && site == 0 && strcmp(key, "retention.ms") == 0
               ? string_is(value, "2592000000")
               : string_is(value, topic_config_find(string_of(key))->definition.standard);
}

const struct partition *pair_leader(const struct pair *pair, unsigned site, const char *name, int32_t partition)
{
    const struct topic_image *topic = pair_topic(pair, site, name);
    struct partition_image row;
    const struct partition *leader =
        topic != NULL && topic_image_partition(topic, partition, &row)
            ? peek_replica(pair->sites[site].cluster, row.leader, topic_image_id(topic), partition)
            : NULL;

    return leader != NULL && leader->role.leader && leader->role.leader_epoch == row.leader_epoch ? leader : NULL;
}

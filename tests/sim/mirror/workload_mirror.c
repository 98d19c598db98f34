/* Workload `mirror`: an application writes at one of two clusters (pair.h), and the other copies it and takes over, up
 * to three times in turn. One *leg* is
 *
 *     storm: add or reverse -> deeds -> [calm: catch-up audit -> restore -> storm] -> promote or failover
 *
 * The promises M1 to M25 are stated where they are checked: history.h, links.h, visitors.h, jobs.h, catch_up.c,
 * cut_over.c, model.h and last_work.h.
 * At the end the application's ledger and transfers are audited at the site where it then writes. */
#include "common/metadata/restore.h"
#include "tests/sim/checkers/peek.h"
#include "tests/sim/checkers/watch.h"
#include "tests/sim/clients/keyed.h"
#include "tests/sim/mirror/history.h"
#include "tests/sim/mirror/trial.h"
#include "tests/sim/situations.h"
#include "tests/sim/tier/gaps.h"
#include "tests/sim/workloads/workload.h"
#include "tests/sim/world/world.h"

#define STORM_LEAST_MS 4000
#define STORM_MOST_MS 14000
#define BACKLOG_MOST_MS 3000
#define WRITING_MOST_MS 1500
#define RESTORED_MOST_MS 4000

WORKLOAD_SITUATIONS("mirror", "met: mirroring, restore", "mirror: restored to before its promotion",
                    "mirror: reversed twice", "mirror: cut-over in a storm", "met: mirroring, damage");

/* --- restore --- */

/* Only a backup with every topic is taken: one that lacks a topic loses its records and groups. */
static void trial_back_up(struct trial *trial)
{
    const struct pair *pair = &trial->pair;
    const struct scene *site = &pair->sites[pair_mirror(pair)];
    struct backup backup = {.image = (struct image *)(uintptr_t)peek_image(site->cluster),
                            .taken_ms = INT64_C(1) << 59}; /* no time is lost: the epochs make their smallest jump */

    buffer_clear(&trial->backup);
    if (backup.image != NULL && mirror_topic_count(backup.image) == pair->topic_count &&
        image_topic_by_name(backup.image, STRING("__consumer_offsets")) != NULL &&
        (!pair->plan.queue || image_topic_by_name(backup.image, STRING("__share_group_state")) != NULL) &&
        uuid_parse(string_of(site->shape.id != NULL ? site->shape.id : CLUSTER_ID), &backup.cluster_id) == STATUS_OK) {
        backup_encode(&backup, &trial->backup);
        trial->backup_repairs = trial->links.repairs;
        trial->backup_partitions = topic_image_partition_count(image_topic_by_name(backup.image, STRING(STORM_TOPIC)));
    }
}

static bool site_is_restored(void *context)
{
    const struct scene *site = context;
    const struct image *image = peek_image(site->cluster);

    return image != NULL && image_restored_offset(image) >= 0 && !image_restore_is_pending(image) &&
           cluster_is_ready(site->cluster);
}

/* A partition that the backup lacks is created again, and its leader epochs start again. */
static void forget_added_partitions(const struct trial *trial, struct ledger *ledger)
{
    struct ledger_topic *topic = ledger_find_name(ledger, STORM_TOPIC);

    for (int32_t i = trial->backup_partitions; topic != NULL && i < LEDGER_PARTITIONS_MAX; i++) {
        topic->partitions[i].epoch_count = 0;
    }
}

/* The site loses its controller, which a seed with a restore has one of. */
static bool trial_restore(struct trial *trial, unsigned index)
{
    struct scene *site = &trial->pair.sites[index];
    struct sim_process *controller = cluster_controller(site->cluster, 0);

    trial->pair.plan.restore = false;
    watch_stop(site->watch);
    sim_process_crash(controller, SIM_POWER_CUT);
    sim_disk_replace(controller);
    cluster_restore_at_start(site->cluster, 0, buffer_bytes(&trial->backup));
    for (unsigned i = 0; i < site->shape.nodes; i++) {
        sim_process_crash(cluster_node(site->cluster, i), SIM_KILL);
    }
    forget_added_partitions(trial, &site->ledger);
    return pair_await(&trial->pair, site_is_restored, site, "every restored partition has a leader") &&
           operator_accepts_gaps(site, &trial->pair.ledger);
}

static bool trial_can_restore(const struct trial *trial)
{
    return trial->pair.plan.restore && trial->backup.size > 0 && trial->backup_repairs == trial->links.repairs;
}

/* The copy goes on from restored metadata. */
static bool trial_restore_mirror(struct trial *trial)
{
    struct pair *pair = &trial->pair;

    application_start(&trial->application);
    if (!trial_restore(trial, pair_mirror(pair)) || !pair_idle(pair, 0, WRITING_MOST_MS)) {
        return false;
    }
    application_stop(&trial->application);
    sim_reached(pair->world, "met: mirroring, restore");
    return catch_up_audit(trial);
}

/* Topics with records of their own become mirrors again. They must keep those records until a failover frees them. */
static bool trial_restore_promoted(struct trial *trial)
{
    struct pair *pair = &trial->pair;

    pair->writing = false;
    pair->restored_late = true;
    if (!trial_restore(trial, pair->source) || !pair_idle(pair, 0, RESTORED_MOST_MS) ||
        !links_fail_over(&trial->links, pair->source)) {
        return false;
    }
    sim_reached(pair->world, "mirror: restored to before its promotion");
    return application_audit(&trial->application);
}

/* --- tiering --- */

static bool mirror_has_topics(void *context)
{
    const struct pair *pair = context;
    bool all = true;

    for (unsigned i = 0; all && i < pair->topic_count; i++) {
        all = pair_topic(pair, pair_mirror(pair), pair->topics[i]) != NULL;
    }
    return all;
}

/* A mirror does not copy these settings, so each site gets them from the administrator. */
static bool trial_tier_topics(struct trial *trial, unsigned site)
{
    struct pair *pair = &trial->pair;
    bool well = !pair->plan.tiered || site == pair->source ||
                pair_await(pair, mirror_has_topics, pair, "the mirror has every topic");

    for (unsigned i = 0; well && pair->plan.tiered && i < pair->topic_count; i++) {
        const char *name = pair->topics[i];

        if (strcmp(name, KEYED_TOPIC) != 0 && strcmp(name, JOBS_TOPIC) != 0 &&
            (strcmp(name, TRANSFERS_TOPIC) != 0 || !pair->plan.compaction)) {
            well = order_setting(&trial->orders, site, CONFIG_TOPIC, name, "remote.storage.enable", "true");
        }
    }
    return well;
}

/* --- legs --- */

static bool trial_storm(struct trial *trial)
{
    struct pair *pair = &trial->pair;

    pair_calm(pair);
    if (!pair_await(pair, pair_is_ready, pair, "both clusters are ready after a storm")) {
        return false;
    }
    pair_storm(pair, (uint64_t)pair_draw(pair, STORM_LEAST_MS, STORM_MOST_MS) * NS_PER_MS);
    return true;
}

/* A failover before a reversal has cut the logs would bring back records that the ledger has given up. */
static bool leg_needs_cut(const struct pair *pair)
{
    return pair->leg > 0 && pair->plan.fails_over[pair->leg];
}

static bool trial_pause_for_audit(struct trial *trial)
{
    struct pair *pair = &trial->pair;

    pair_calm(pair);
    application_stop(&trial->application);
    if (!pair_await_repairs(pair) || !catch_up_audit(trial) || !links_audit_status(&trial->links) ||
        (pair->leg == 0 && pair_chance(pair, 2) && !catch_up_return_group(trial)) ||
        (trial_can_restore(trial) && pair_chance(pair, 2) && !trial_restore_mirror(trial))) {
        return false;
    }
    if (pair->plan.former_leader && pair->leg == 0 &&
        !(deeds_return_to_former_leader(trial) && catch_up_audit(trial))) {
        return false;
    }
    if (leg_needs_cut(pair) && !(links_mend(&trial->links, true) && catch_up_audit(trial))) {
        return false;
    }
    application_start(&trial->application);
    return (pair_chance(pair, 2) || trial_storm(trial)) && pair_idle(pair, WRITING_MOST_MS / 3, WRITING_MOST_MS);
}

static bool trial_leg(struct trial *trial)
{
    struct pair *pair = &trial->pair;
    const struct plan *plan = &pair->plan;
    const bool audits = plan->unclean || plan->restore || leg_needs_cut(pair) || pair_chance(pair, 2);

    if (!trial_storm(trial) || !pair_idle(pair, 0, pair->leg == 0 ? BACKLOG_MOST_MS : 0) ||
        !pair_await(pair, visitors_have_crossed, &trial->visitors, "the requests from before a cut-over end") ||
        !(pair->leg == 0 ? links_add(&trial->links) : links_reverse(&trial->links))) {
        return false;
    }
    pair->linked = true;
    model_begin(&trial->model);
    if (pair->leg == 2) {
        sim_reached(pair->world, "mirror: reversed twice");
    }
    if (!trial_tier_topics(trial, pair_mirror(pair)) || !deeds_do(trial)) {
        return false;
    }
    trial_back_up(trial);
    if (!pair_idle(pair, 0, WRITING_MOST_MS) || (audits && !trial_pause_for_audit(trial))) {
        return false;
    }
    if (pair->storming) {
        sim_reached(pair->world, "mirror: cut-over in a storm");
    }
    return cut_over(trial);
}

static bool trial_play(struct trial *trial)
{
    struct pair *pair = &trial->pair;
    bool well = pair_start(pair) && application_install(&trial->application) && deeds_install(trial) &&
                (!pair->plan.queue || jobs_install(&trial->jobs)) && trial_tier_topics(trial, pair->source);

    application_start(&trial->application);
    visitors_start(&trial->visitors);
    for (unsigned leg = 0; well && leg < pair->plan.legs; leg++) {
        pair->leg = leg;
        well = trial_leg(trial);
    }
    pair_calm(pair);
    return well && pair_await_repairs(pair) && application_audit(&trial->application) &&
           (!pair->plan.queue || jobs_audit(&trial->jobs)) &&
           (!trial_can_restore(trial) || trial_restore_promoted(trial)) &&
           (!pair->plan.tiered || undo_mistakes(&trial->undo, &pair->buckets[pair->source])) && pair_stop(pair);
}

static void trial_run(const struct sim_options *options, struct verdict *verdict, bool tiered)
{
    struct trial *trial = sim_alloc(sizeof(*trial));
    struct pair *pair = &trial->pair;

    pair->plan.tiered = tiered;
    pair_open(pair, options);
    pair->history = history_create(pair);
    pair->orders = &trial->orders;
    orders_init(&trial->orders, pair);
    trial->links.pair = pair;
    trial->links.model = &trial->model;
    model_init(&trial->model, pair);
    application_init(&trial->application, pair);
    visitors_init(&trial->visitors, pair);
    jobs_init(&trial->jobs, pair);
    verdict_take(verdict, pair->world, trial_play(trial));
    pair_tally(pair, &verdict->tally);
    tally_add(&verdict->tally, "records copied", history_copied_count(pair->history));
    pair_close(pair);
    history_destroy(pair->history);
    application_deinit(&trial->application);
    buffer_deinit(&trial->backup);
    sim_free(trial);
}

void workload_mirror(const struct sim_options *options, struct verdict *verdict)
{
    trial_run(options, verdict, false);
}

void workload_tiered_mirror(const struct sim_options *options, struct verdict *verdict)
{
    trial_run(options, verdict, true);
}

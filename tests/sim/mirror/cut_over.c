/* The end of a leg (trial.h):
 *
 *     M17 a promoted topic has copied everything that its source had committed when the application stopped
 *     M18 the status reports what a forgotten writer adds at the source */
#include "tests/sim/checkers/peek.h"
#include "tests/sim/mirror/history.h"
#include "tests/sim/mirror/last_work.h"
#include "tests/sim/mirror/trial.h"
#include "tests/sim/situations.h"

#include <inttypes.h>

#define WAIT_MOST_MS 3000
#define FORGOTTEN_MOST_MS 4000
#define POLL_MS 400

WORKLOAD_SITUATIONS("mirror", "mirror: producers cross before the promotion", "mirror: forgotten writer reported",
                    "mirror: promoted", "mirror: promotion attempted again");

struct cut_over {
    struct trial *trial;
    unsigned site; /* that takes over */
    /* What the source had committed, by the index in pair.topics. */
    int64_t owed[PAIR_TOPICS_MAX][LEDGER_PARTITIONS_MAX];
    struct uuid source_ids[PAIR_TOPICS_MAX];
    struct last_work work;
    struct model_report report;
};

/* --- promote --- */

static bool all_topics_exist(void *context)
{
    const struct pair *pair = context;
    bool all = true;

    for (unsigned i = 0; all && i < pair->topic_count; i++) {
        all = pair_topic(pair, 0, pair->topics[i]) != NULL && pair_topic(pair, 1, pair->topics[i]) != NULL;
    }
    return all;
}

/* Whether each leader has taken over and committed its whole log, so that it is known what was lost. */
static bool leaders_have_settled(void *context)
{
    const struct cut_over *cut = context;
    const struct pair *pair = &cut->trial->pair;

    for (unsigned i = 0; i < pair->topic_count; i++) {
        const struct topic_image *topic = pair_topic(pair, cut->site, pair->topics[i]);

        for (int32_t j = 0; topic == NULL || j < topic_image_partition_count(topic); j++) {
            const struct partition *leader = pair_leader(pair, cut->site, pair->topics[i], j);

            if (leader == NULL || leader->high_watermark < partition_log_end_offset(leader->log)) {
                return false;
            }
        }
    }
    return true;
}

static void owed_note(struct cut_over *cut)
{
    const struct pair *pair = &cut->trial->pair;

    for (unsigned i = 0; i < pair->topic_count; i++) {
        const struct topic_image *topic = pair_topic(pair, pair->source, pair->topics[i]);

        cut->source_ids[i] = topic_image_id(topic);
        for (int32_t j = 0; j < topic_image_partition_count(topic); j++) {
            const struct history_bounds bounds = history_bounds(pair->history, cut->source_ids[i], j);

            cut->owed[i][j] = bounds.end > bounds.start && strcmp(pair->topics[i], UNCLEAN_TOPIC) != 0 ? bounds.end : 0;
        }
    }
}

static bool owed_check(const struct cut_over *cut)
{
    const struct pair *pair = &cut->trial->pair;
    const struct image *image = peek_image(pair->sites[cut->site].cluster);

    for (unsigned i = 0; i < pair->topic_count; i++) {
        struct mirror_topic topic;

        if (!mirror_topic_find(image, string_of(pair->topics[i]), &topic) ||
            !uuid_equal(topic.source_id, cut->source_ids[i])) {
            sim_fail(pair->world, "M17: %s is promoted, but is no copy of the source's topic", pair->topics[i]);
        }
        for (int32_t j = 0; j < LEDGER_PARTITIONS_MAX && sim_failure(pair->world) == NULL; j++) {
            const struct history_bounds bounds =
                cut->owed[i][j] > 0 ? history_bounds(pair->history, topic.id, j) : (struct history_bounds){.end = 0};

            if (bounds.copied_end < cut->owed[i][j] && bounds.start < cut->owed[i][j]) {
                sim_fail(pair->world, "M17: %s-%d is promoted at offset %" PRId64 ", and the source had %" PRId64,
                         pair->topics[i], j, bounds.copied_end, cut->owed[i][j]);
            }
        }
    }
    if (!jobs_configs_are_copied(&cut->trial->jobs)) {
        sim_fail(pair->world, "M24: the queue is promoted without the configs that it has at the source");
    }
    return sim_failure(pair->world) == NULL;
}

/* The promotion is requested even if its check has failed, as it is when a fault begins just after the check. */
static void promotion_begin(struct cut_over *cut)
{
    struct trial *trial = cut->trial;
    struct pair *pair = &trial->pair;

    trial->jobs.finishing = true;
    (void)links_mend(&trial->links, true);
    cut->report.accepted = &trial->links.accepted[cut->site];
    cut->report.checked = false;
    (void)links_compare(&trial->links, &cut->report);
    if (pair->plan.acls && pair_chance(pair, 2)) {
        (void)deeds_change_acls(trial);
    }
    (void)jobs_configure(&trial->jobs);
    last_work_begin(&cut->work, &trial->model);
    for (enum model_kind kind = MODEL_SETTING; kind < MODEL_KINDS; kind++) {
        cut->report.until_ns[kind] = sim_now_ns(pair->world);
    }
    (void)links_promote(&trial->links);
    /* Each obstacle must often be the only one that holds the promotion back. */
    if (!cut->work.transactional || pair_chance(pair, 6)) {
        request_faults_begin(&trial->request_faults, pair, false);
    }
    last_work_finish(&cut->work);
    trial->jobs.finishing = false;
}

/* Repeats the command, and removes obstacles, until everything is promoted and the link is sealed. */
static bool promotion_complete(struct cut_over *cut)
{
    struct trial *trial = cut->trial;
    struct pair *pair = &trial->pair;
    const uint64_t since_ns = sim_now_ns(pair->world);

    while (!(links_are_promoted(&trial->links) && links_seal(&trial->links) && links_are_promoted(&trial->links)) &&
           !pair_is_overdue(pair, since_ns, "every topic is promoted") && links_mend(&trial->links, true)) {
        if (links_promote(&trial->links) > 0) {
            sim_reached(pair->world, "mirror: promotion attempted again");
            trial->visitors.forgotten = -1;
            (void)deeds_lift(trial);
            (void)links_compare(&trial->links, &cut->report);
        }
        (void)pair_idle(pair, POLL_MS / 2, POLL_MS);
    }
    trial->visitors.forgotten = -1;
    sim_reached(pair->world, "mirror: promoted");
    return sim_failure(pair->world) == NULL;
}

/* The command's last comparison answers for the topics and records that the source has by then. */
static bool promotion_check(struct cut_over *cut)
{
    struct trial *trial = cut->trial;
    struct pair *pair = &trial->pair;
    uint64_t *until_ns = cut->report.until_ns;
    const uint64_t since_ns = sim_now_ns(pair->world);
    const uint64_t copied_ns = last_work_check(&cut->work);

    if (copied_ns > 0) {
        until_ns[MODEL_SETTING] = until_ns[MODEL_OFFSET] = copied_ns;
    }
    model_read_offsets(&trial->model);
    if (pair_chance(pair, 2)) {
        last_work_write(&cut->work);
        request_faults_begin(&trial->request_faults, pair, true);
    }
    while (pair_idle(pair, POLL_MS / 2, POLL_MS) && !pair_is_overdue(pair, since_ns, "M19: promote succeeds")) {
        until_ns[MODEL_TOPIC] = until_ns[MODEL_PARTITIONS] = until_ns[MODEL_RECORDS] = sim_now_ns(pair->world);
        if (links_compare(&trial->links, &cut->report)) {
            model_check(&trial->model, &cut->report);
            break;
        }
    }
    trial->request_faults.until_ns = 0;
    return sim_failure(pair->world) == NULL;
}

static bool cut_over_promote(struct cut_over *cut)
{
    struct trial *trial = cut->trial;
    struct pair *pair = &trial->pair;

    /* A repair would give a topic another id. */
    if (!pair->plan.short_tombstones && pair->leg == 0 && pair_chance(pair, 2)) {
        if (!application_move(&trial->application, cut->site)) {
            return false;
        }
        application_start_producers(&trial->application);
        sim_reached(pair->world, "mirror: producers cross before the promotion");
    }
    if (pair_chance(pair, 12)) {
        trial->visitors.forgotten = (int)pair->source;
    }
    promotion_begin(cut);
    return promotion_complete(cut) &&
           pair_await(pair, leaders_have_settled, cut, "every promoted partition has a leader") &&
           promotion_check(cut) &&
           application_move(&trial->application, cut->site) &&
           pair_await(pair, all_topics_exist, pair, "both sites have an active controller") && owed_check(cut);
}

/* --- failover --- */

static bool cut_over_fail_over(struct cut_over *cut, int64_t *jobs_end)
{
    struct trial *trial = cut->trial;
    struct pair *pair = &trial->pair;

    if (!links_fail_over(&trial->links, cut->site) || !application_move(&trial->application, cut->site) ||
        !pair_await(pair, leaders_have_settled, cut, "every partition has a leader after the failover")) {
        return false;
    }
    application_accept_loss(&trial->application, cut->site);
    *jobs_end = pair->plan.queue ? pair_leader(pair, cut->site, JOBS_TOPIC, 0)->high_watermark : 0;
    pair_divide(pair, false);
    return true;
}

/* --- afterwards --- */

/* The offsets of NOTES_TOPIC that the former source has committed, and the promoted topic has not copied. */
static int64_t notes_left_behind(const struct pair *pair, const struct mirror_topic_view *view)
{
    int64_t count = 0;

    for (int32_t i = 0; i < view->stored->partition_count; i++) {
        count += history_bounds(pair->history, view->stored->source_id, i).end -
                 history_bounds(pair->history, view->stored->id, i).copied_end;
    }
    return count;
}

static bool forgotten_writer_is_reported(struct trial *trial)
{
    struct pair *pair = &trial->pair;
    uint64_t since_ns;

    trial->visitors.forgotten = (int)pair_mirror(pair);
    (void)pair_idle(pair, POLL_MS, FORGOTTEN_MOST_MS);
    trial->visitors.forgotten = -1;
    since_ns = sim_now_ns(pair->world);
    if (pair->plan.slow_jobs) {
        (void)links_hurry(&trial->links, pair->source);
    }
    while (!pair_is_overdue(pair, since_ns, "M18: the status counts the records of a forgotten writer")) {
        const struct mirror_view *view = links_status(&trial->links, pair->source, true);

        for (size_t i = 0; view != NULL && i < view->topic_count; i++) {
            const struct mirror_topic_view *topic = &view->topics[i];

            if (string_is(topic->stored->name, NOTES_TOPIC) &&
                topic->figures.stranded_records == notes_left_behind(pair, topic)) {
                if (topic->figures.verdict == MIRROR_VERDICT_STRANDED) {
                    sim_reached(pair->world, "mirror: forgotten writer reported");
                }
                return true;
            }
        }
        (void)pair_idle(pair, POLL_MS, 2 * POLL_MS);
    }
    return false;
}

bool cut_over(struct trial *trial)
{
    struct pair *pair = &trial->pair;
    struct cut_over cut = {.trial = trial, .site = pair_mirror(pair), .report.command = "promote"};
    const bool planned = !pair->plan.fails_over[pair->leg];
    int64_t jobs_end = -1;

    if (pair->plan.slow_jobs && !all_topics_exist(pair)) {
        (void)links_hurry(&trial->links, cut.site);
    }
    if (!planned && pair_await(pair, all_topics_exist, pair, "the mirror has every topic") && pair_chance(pair, 2)) {
        pair_divide(pair, true);
        (void)pair_idle(pair, 0, WAIT_MOST_MS);
    }
    if (!pair_await(pair, all_topics_exist, pair, "the mirror has every topic")) {
        return false;
    }
    application_stop(&trial->application);
    pair->linked = false;
    owed_note(&cut);
    if (!pair_chance(pair, 4)) {
        ambush_lay(&trial->ambushes[pair->leg], pair, planned);
    }
    if (!(planned ? cut_over_promote(&cut) : cut_over_fail_over(&cut, &jobs_end))) {
        return false;
    }
    pair->source = cut.site;
    visitors_cross(&trial->visitors, planned);
    jobs_cross(&trial->jobs, jobs_end);
    application_start(&trial->application);
    if (!jobs_configure(&trial->jobs)) {
        return false;
    }
    if (!(pair->leg == 0 && pair_chance(pair, 4) ? forgotten_writer_is_reported(trial)
                                                 : pair_idle(pair, POLL_MS, WAIT_MOST_MS))) {
        return false;
    }
    /* The new source then purges tombstones that the former one has never seen. */
    if (pair->plan.short_tombstones && pair->leg + 1 < pair->plan.legs && pair_chance(pair, 2) &&
        !pair_idle(pair, TOMBSTONE_RETENTION_MS, 3 * TOMBSTONE_RETENTION_MS)) {
        return false;
    }
    history_watch(pair->history, NULL, NULL);
    const bool well = pair->storming || pair_chance(pair, 2) || links_audit_status(&trial->links);

    trial->model.active = false;
    return well;
}

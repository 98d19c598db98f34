/* See sampler.h. */
#include "controller/console/sample/sampler.h"

#include "common/base/memory.h"
#include "common/http/snapshot_handoff.h"
#include "common/http/workers.h"
#include "controller/console/sample/clock.h"

#define LOOK_TIMEOUT_NS (100 * NS_PER_MS)
#define SETTLE_MS 1000
#define SETTLE_PAUSE_MS 5
#define PULSE_MS 1000
/* The pause after a survey grows with its cost, so that the nodes' share of it is the same in a cluster of any size. */
#define SURVEY_PAUSE_MS 2000
#define SURVEY_PAUSE_MS_MIN 250
#define SURVEY_COST_PER_MS 5
/* How long a request waits for a sample. Sampling goes on, so with distant nodes a later request gets it. */
#define PATIENCE_MS 1200

struct sampler {
    struct sampler_options options;
    pthread_t threads[2];
    int thread_count;
    struct history *history;

    pthread_mutex_t look_lock; /* of this group; `draft` belongs to the loop while a view is requested */
    struct handoffs handoffs;
    struct handoff handoff;
    struct loop_view draft;
    struct loop_view view;

    pthread_mutex_t catalog_lock; /* held while one is built; taken before `lock` */
    struct catalog *catalog;

    pthread_mutex_t lock; /* of the rest */
    pthread_cond_t changed;
    struct waking {
        int64_t since_ms;
        int64_t until_ms;
    } pulses, surveys;
    int64_t survey_earliest_ms; /* of the next one, even if it is wanted */
    int64_t survey_wanted_ms; /* a survey that began before this time does not do */
    struct pulse *pulse;
    struct survey *survey;
    struct journal journal;
};

static void gather(struct handoff *handoff)
{
    struct sampler *sampler = CONTAINER_OF(handoff, struct sampler, handoff);

    sampler->options.look(sampler->options.context, &sampler->draft);
    handoff_give(handoff);
}

static void take_view(struct sampler *sampler)
{
    if (handoff_take(&sampler->handoff)) {
        image_unref(sampler->view.image);
        sampler->view = sampler->draft;
        sampler->draft.image = NULL;
    }
}

struct loop_view sampler_look(struct sampler *sampler)
{
    struct loop_view view;

    pthread_mutex_lock(&sampler->look_lock);
    /* Only if nothing is pending can no view arrive between taking the last one and requesting the next. */
    const bool pending = handoff_is_pending(&sampler->handoff);

    take_view(sampler);
    sampler->view.outdated = true; /* until take_view replaces the view with one that is requested below */
    if (!pending && !atomic_load(&sampler->options.links->stopping)) {
        handoffs_request(&sampler->handoffs, LOOK_TIMEOUT_NS);
        take_view(sampler);
    }
    view = sampler->view;
    view.image = view.image != NULL ? image_ref(view.image) : NULL;
    pthread_mutex_unlock(&sampler->look_lock);
    return view;
}

static bool is_stopping(const struct sampler *sampler)
{
    return atomic_load(&sampler->options.links->stopping);
}

struct loop_view sampler_look_settled(struct sampler *sampler)
{
    const int64_t until_ms = clock_now_ms() + SETTLE_MS;
    const int32_t own_id = config_int32(sampler->options.config, "node.id");
    uint64_t goal = 0;

    for (;;) {
        const struct loop_view view = sampler_look(sampler);
        const bool standby = view.image != NULL && view.active >= 0 && view.active != own_id;

        goal = goal == 0 && !view.outdated ? view.stored : goal;
        if ((!view.outdated && (!standby || view.applied >= goal)) || clock_now_ms() >= until_ms ||
            is_stopping(sampler)) {
            return view;
        }
        image_unref(view.image);
        clock_sleep_ms(SETTLE_PAUSE_MS);
    }
}

/* With the lock held: waits for a change. False if the time has come or the sampler is stopping. */
static bool wait_until(struct sampler *sampler, int64_t until_ms)
{
    const struct timespec until = clock_timespec(until_ms);

    return !is_stopping(sampler) &&
           pthread_cond_clockwait(&sampler->changed, &sampler->lock, CLOCK_MONOTONIC, &until) == 0;
}

/* This thread alone replaces `pulse`, so it reads that without the lock. The same holds for `survey` below. */
static void *run_pulses(void *context)
{
    struct sampler *sampler = context;
    struct link *link = link_create(sampler->options.links);
    bool awake = false;

    http_thread_in_background("console-pulse");
    while (!is_stopping(sampler)) {
        const int64_t next_ms = clock_now_ms() + PULSE_MS;
        const struct loop_view view = sampler_look(sampler);
        struct pulse *pulse = awake && view.image != NULL
                                  ? pulse_take(link, view.image, view.active, sampler->pulse)
                                  : pulse_create_empty();

        pthread_mutex_lock(&sampler->lock);
        if (pulse->taken_ms != 0) {
            journal_add_point(&sampler->journal, pulse->measures, clock_wall_ms());
        }
        dataset_unref(&sampler->pulse->dataset);
        sampler->pulse = pulse;
        pthread_cond_broadcast(&sampler->changed);
        while ((awake || clock_now_ms() >= sampler->pulses.until_ms) && wait_until(sampler, next_ms)) {
        }
        awake = clock_now_ms() < sampler->pulses.until_ms;
        pthread_mutex_unlock(&sampler->lock);
        image_unref(view.image);
    }
    link_destroy(link);
    return NULL;
}

static void drop_catalog(struct sampler *sampler)
{
    pthread_mutex_lock(&sampler->catalog_lock);
    dataset_unref(sampler->catalog != NULL ? &sampler->catalog->dataset : NULL);
    sampler->catalog = NULL;
    pthread_mutex_unlock(&sampler->catalog_lock);
}

/* Builds the catalog of a new survey, so that no request has to, and adds its values to the history. */
static void renew_catalog(struct sampler *sampler, bool awake)
{
    const struct loop_view view = awake ? sampler_look(sampler) : (struct loop_view){0};

    if (view.image == NULL) {
        drop_catalog(sampler);
        return;
    }
    struct catalog *catalog = sampler_catalog(sampler, view.image);

    history_add(sampler->history, catalog, clock_wall_ms());
    dataset_unref(&catalog->dataset);
    image_unref(view.image);
}

static void *run_surveys(void *context)
{
    struct sampler *sampler = context;
    struct link *link = link_create(sampler->options.links);
    bool awake = false;

    http_thread_in_background("console-survey");
    while (!is_stopping(sampler)) {
        const int64_t begun_ms = clock_now_ms();
        const struct loop_view view = awake ? sampler_look(sampler) : (struct loop_view){0};
        struct survey *previous = sampler->survey;
        struct survey *survey = view.image != NULL ? survey_take(link, view.image, previous) : survey_create_empty();
        const int64_t pause_ms =
            awake ? SURVEY_PAUSE_MS + (int64_t)survey->cost / SURVEY_COST_PER_MS : SAMPLER_AWAKE_MS;
        const int64_t next_ms = clock_now_ms() + pause_ms;

        image_unref(view.image);
        pthread_mutex_lock(&sampler->lock);
        sampler->survey = survey;
        sampler->survey_earliest_ms = awake ? next_ms - SURVEY_PAUSE_MS + SURVEY_PAUSE_MS_MIN : 0;
        pthread_cond_broadcast(&sampler->changed);
        pthread_mutex_unlock(&sampler->lock);
        renew_catalog(sampler, awake);
        dataset_unref(&previous->dataset);
        pthread_mutex_lock(&sampler->lock);
        while ((awake ? sampler->survey_wanted_ms <= begun_ms : clock_now_ms() >= sampler->surveys.until_ms) &&
               wait_until(sampler, next_ms)) {
        }
        while (clock_now_ms() < sampler->survey_earliest_ms && wait_until(sampler, sampler->survey_earliest_ms)) {
        }
        awake = clock_now_ms() < sampler->surveys.until_ms;
        pthread_mutex_unlock(&sampler->lock);
    }
    link_destroy(link);
    return NULL;
}

/* With the lock held. */
static void prolong(struct sampler *sampler, struct waking *waking)
{
    const int64_t now_ms = clock_now_ms();

    if (now_ms >= waking->until_ms) {
        waking->since_ms = now_ms;
        pthread_cond_broadcast(&sampler->changed);
    }
    waking->until_ms = now_ms + SAMPLER_AWAKE_MS;
}

void sampler_wake(struct sampler *sampler, bool surveys)
{
    pthread_mutex_lock(&sampler->lock);
    prolong(sampler, &sampler->pulses);
    if (surveys) {
        prolong(sampler, &sampler->surveys);
    }
    while (sampler->pulse->taken_ms == 0 && wait_until(sampler, sampler->pulses.since_ms + PATIENCE_MS)) {
    }
    while (surveys && sampler->survey->taken_ms == 0 && wait_until(sampler, sampler->surveys.since_ms + PATIENCE_MS)) {
    }
    pthread_mutex_unlock(&sampler->lock);
}

void sampler_refresh(struct sampler *sampler)
{
    const int64_t wanted_ms = clock_now_ms() + 1;

    pthread_mutex_lock(&sampler->lock);
    sampler->survey_wanted_ms = wanted_ms;
    pthread_cond_broadcast(&sampler->changed);
    while (sampler->survey->taken_ms < wanted_ms && sampler->survey_earliest_ms < wanted_ms + PATIENCE_MS &&
           wait_until(sampler, wanted_ms + PATIENCE_MS)) {
    }
    pthread_mutex_unlock(&sampler->lock);
}

struct pulse *sampler_pulse(struct sampler *sampler)
{
    struct pulse *pulse;

    pthread_mutex_lock(&sampler->lock);
    pulse = dataset_ref(&sampler->pulse->dataset);
    pthread_mutex_unlock(&sampler->lock);
    return pulse;
}

struct catalog *sampler_catalog(struct sampler *sampler, const struct image *image)
{
    struct catalog *catalog;
    struct survey *survey;
    struct pulse *pulse;

    pthread_mutex_lock(&sampler->catalog_lock);
    pthread_mutex_lock(&sampler->lock);
    survey = dataset_ref(&sampler->survey->dataset);
    pulse = dataset_ref(&sampler->pulse->dataset);
    pthread_mutex_unlock(&sampler->lock);
    catalog = sampler->catalog;
    if (catalog == NULL || catalog->survey != survey || image_offset(catalog->dataset.image) < image_offset(image) ||
        !catalog_agrees_with(catalog, &pulse->problems)) {
        dataset_unref(catalog != NULL ? &catalog->dataset : NULL);
        sampler->catalog = catalog_create(image, survey, &pulse->problems, sampler->options.config);
    }
    catalog = dataset_ref(&sampler->catalog->dataset);
    pthread_mutex_unlock(&sampler->catalog_lock);
    dataset_unref(&pulse->dataset);
    dataset_unref(&survey->dataset);
    return catalog;
}

struct history *sampler_history(struct sampler *sampler)
{
    return sampler->history;
}

const struct journal *sampler_lock_journal(struct sampler *sampler)
{
    pthread_mutex_lock(&sampler->lock);
    return &sampler->journal;
}

void sampler_unlock(struct sampler *sampler)
{
    pthread_mutex_unlock(&sampler->lock);
}

struct sampler *sampler_create(const struct sampler_options *options)
{
    struct sampler *sampler = memory_alloc_zero(1, sizeof(*sampler));

    sampler->options = *options;
    sampler->handoff = (struct handoff){.env = options->env, .gather = gather};
    handoffs_init(&sampler->handoffs);
    handoffs_add(&sampler->handoffs, &sampler->handoff);
    pthread_mutex_init(&sampler->look_lock, NULL);
    pthread_mutex_init(&sampler->catalog_lock, NULL);
    pthread_mutex_init(&sampler->lock, NULL);
    pthread_cond_init(&sampler->changed, NULL);
    sampler->history = history_create();
    sampler->pulse = pulse_create_empty();
    sampler->survey = survey_create_empty();
    return sampler;
}

bool sampler_start(struct sampler *sampler)
{
    void *(*const runs[])(void *) = {run_pulses, run_surveys};

    while (sampler->thread_count < 2 &&
           pthread_create(&sampler->threads[sampler->thread_count], NULL, runs[sampler->thread_count], sampler) == 0) {
        sampler->thread_count++;
    }
    return sampler->thread_count == 2;
}

void sampler_stop(struct sampler *sampler)
{
    pthread_mutex_lock(&sampler->lock);
    pthread_cond_broadcast(&sampler->changed);
    pthread_mutex_unlock(&sampler->lock);
    while (sampler->thread_count > 0) {
        (void)pthread_join(sampler->threads[--sampler->thread_count], NULL);
    }
}

void sampler_destroy(struct sampler *sampler)
{
    drop_catalog(sampler);
    dataset_unref(&sampler->survey->dataset);
    dataset_unref(&sampler->pulse->dataset);
    history_destroy(sampler->history);
    image_unref(sampler->view.image);
    image_unref(sampler->draft.image);
    handoffs_deinit(&sampler->handoffs);
    pthread_cond_destroy(&sampler->changed);
    pthread_mutex_destroy(&sampler->lock);
    pthread_mutex_destroy(&sampler->catalog_lock);
    pthread_mutex_destroy(&sampler->look_lock);
    memory_free(sampler);
}

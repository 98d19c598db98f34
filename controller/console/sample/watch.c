/* See watch.h. */
#include "controller/console/sample/watch.h"

#include "common/base/memory.h"
#include "common/http/snapshot_handoff.h"
#include "common/http/workers.h"
#include "controller/console/sample/clock.h"

#define LOOK_TIMEOUT_NS (100 * NS_PER_MS)
#define PULSE_MS 1000
/* The pause after a survey grows with its cost, so that the nodes' share of it is the same in a cluster of any size. */
#define SURVEY_PAUSE_MS 2000
#define SURVEY_COST_PER_MS 5
/* How long a request waits for a sample. */
#define PATIENCE_MS 1200

struct watch {
    struct watch_options options;
    pthread_t threads[2];
    int thread_count;

    pthread_mutex_t look_lock; /* of this group; `draft` belongs to the loop while a view is requested */
    struct handoffs handoffs;
    struct handoff handoff;
    struct loop_view draft;
    struct loop_view view;

    pthread_mutex_t catalog_lock; /* held while one is built; taken before `lock` */
    struct catalog *catalog;

    pthread_mutex_t lock; /* of the rest */
    pthread_cond_t changed;
    int64_t woken_ms; /* when sampling began */
    int64_t awake_until_ms;
    int64_t survey_wanted_ms; /* a survey that began before this time does not do */
    struct pulse *pulse;
    struct survey *survey;
    struct journal journal;
};

static void gather(struct handoff *handoff)
{
    struct watch *watch = CONTAINER_OF(handoff, struct watch, handoff);

    watch->options.look(watch->options.context, &watch->draft);
    handoff_give(handoff);
}

static void take_view(struct watch *watch)
{
    if (handoff_take(&watch->handoff)) {
        image_unref(watch->view.image);
        watch->view = watch->draft;
        watch->draft.image = NULL;
    }
}

struct loop_view watch_look(struct watch *watch)
{
    struct loop_view view;

    pthread_mutex_lock(&watch->look_lock);
    /* Only if nothing is pending can no view arrive between taking the last one and requesting the next. */
    const bool pending = handoff_is_pending(&watch->handoff);

    take_view(watch);
    if (!pending && !atomic_load(&watch->options.links->stopping)) {
        handoffs_request(&watch->handoffs, LOOK_TIMEOUT_NS);
        take_view(watch);
    }
    view = watch->view;
    view.image = view.image != NULL ? image_ref(view.image) : NULL;
    pthread_mutex_unlock(&watch->look_lock);
    return view;
}

static bool is_stopping(const struct watch *watch)
{
    return atomic_load(&watch->options.links->stopping);
}

/* With the lock held: waits for a change. False if the time has come or the watch is stopping. */
static bool wait_until(struct watch *watch, int64_t until_ms)
{
    const struct timespec until = clock_timespec(until_ms);

    return !is_stopping(watch) && pthread_cond_clockwait(&watch->changed, &watch->lock, CLOCK_MONOTONIC, &until) == 0;
}

static void add_events(struct watch *watch, const struct loop_view *before, const struct loop_view *view)
{
    if (before->image != NULL && before->active != view->active) {
        journal_add_election(&watch->journal, view->active, clock_wall_ms());
    }
    if (before->image != NULL && before->image != view->image) {
        journal_compare(&watch->journal, before->image, view->image, clock_wall_ms());
    }
}

/* This thread alone replaces `pulse`, so it reads that without the lock. The same holds for `survey` below. */
static void *run_pulses(void *context)
{
    struct watch *watch = context;
    struct link *link = link_create(watch->options.links);
    struct loop_view before = {0};
    bool awake = false;

    http_thread_in_background("console-pulse");
    while (!is_stopping(watch)) {
        const int64_t next_ms = clock_now_ms() + PULSE_MS;
        const struct loop_view view = watch_look(watch);
        struct pulse *pulse = awake && view.image != NULL
                                  ? pulse_take(link, watch->options.links, view.image, view.active, watch->pulse)
                                  : pulse_create_empty();

        pthread_mutex_lock(&watch->lock);
        add_events(watch, &before, &view);
        if (pulse->taken_ms != 0) {
            journal_add_point(&watch->journal, pulse->measures, clock_wall_ms());
        }
        dataset_unref(&watch->pulse->dataset);
        watch->pulse = pulse;
        pthread_cond_broadcast(&watch->changed);
        while ((awake || clock_now_ms() >= watch->awake_until_ms) && wait_until(watch, next_ms)) {
        }
        awake = clock_now_ms() < watch->awake_until_ms;
        pthread_mutex_unlock(&watch->lock);
        image_unref(before.image);
        before = view;
    }
    image_unref(before.image);
    link_destroy(link);
    return NULL;
}

static void drop_catalog(struct watch *watch)
{
    pthread_mutex_lock(&watch->catalog_lock);
    dataset_unref(watch->catalog != NULL ? &watch->catalog->dataset : NULL);
    watch->catalog = NULL;
    pthread_mutex_unlock(&watch->catalog_lock);
}

static void *run_surveys(void *context)
{
    struct watch *watch = context;
    struct link *link = link_create(watch->options.links);
    bool awake = false;

    http_thread_in_background("console-survey");
    while (!is_stopping(watch)) {
        const int64_t begun_ms = clock_now_ms();
        const struct loop_view view = awake ? watch_look(watch) : (struct loop_view){0};
        struct survey *previous = watch->survey;
        struct survey *survey = view.image != NULL ? survey_take(link, view.image, previous) : survey_create_empty();
        const int64_t pause_ms = awake ? SURVEY_PAUSE_MS + (int64_t)survey->cost / SURVEY_COST_PER_MS : WATCH_AWAKE_MS;
        const int64_t next_ms = clock_now_ms() + pause_ms;

        image_unref(view.image);
        pthread_mutex_lock(&watch->lock);
        watch->survey = survey;
        pthread_cond_broadcast(&watch->changed);
        pthread_mutex_unlock(&watch->lock);
        drop_catalog(watch);
        dataset_unref(&previous->dataset);
        pthread_mutex_lock(&watch->lock);
        while ((awake ? watch->survey_wanted_ms <= begun_ms : clock_now_ms() >= watch->awake_until_ms) &&
               wait_until(watch, next_ms)) {
        }
        awake = clock_now_ms() < watch->awake_until_ms;
        pthread_mutex_unlock(&watch->lock);
    }
    link_destroy(link);
    return NULL;
}

void watch_wake(struct watch *watch)
{
    const int64_t now_ms = clock_now_ms();

    pthread_mutex_lock(&watch->lock);
    if (now_ms >= watch->awake_until_ms) {
        watch->woken_ms = now_ms;
        pthread_cond_broadcast(&watch->changed);
    }
    watch->awake_until_ms = now_ms + WATCH_AWAKE_MS;
    while ((watch->pulse->taken_ms == 0 || watch->survey->taken_ms == 0) &&
           wait_until(watch, watch->woken_ms + PATIENCE_MS)) {
    }
    pthread_mutex_unlock(&watch->lock);
}

void watch_refresh(struct watch *watch)
{
    const int64_t wanted_ms = clock_now_ms() + 1;

    pthread_mutex_lock(&watch->lock);
    watch->survey_wanted_ms = wanted_ms;
    pthread_cond_broadcast(&watch->changed);
    while (watch->survey->taken_ms < wanted_ms && wait_until(watch, wanted_ms + PATIENCE_MS)) {
    }
    pthread_mutex_unlock(&watch->lock);
}

struct pulse *watch_pulse(struct watch *watch)
{
    struct pulse *pulse;

    pthread_mutex_lock(&watch->lock);
    pulse = dataset_ref(&watch->pulse->dataset);
    pthread_mutex_unlock(&watch->lock);
    return pulse;
}

struct catalog *watch_catalog(struct watch *watch, const struct image *image)
{
    struct catalog *catalog;
    struct survey *survey;

    pthread_mutex_lock(&watch->catalog_lock);
    pthread_mutex_lock(&watch->lock);
    survey = dataset_ref(&watch->survey->dataset);
    pthread_mutex_unlock(&watch->lock);
    catalog = watch->catalog;
    if (catalog == NULL || catalog->survey != survey || image_offset(catalog->dataset.image) < image_offset(image)) {
        dataset_unref(catalog != NULL ? &catalog->dataset : NULL);
        watch->catalog = catalog_create(image, survey, watch->options.config);
    }
    catalog = dataset_ref(&watch->catalog->dataset);
    pthread_mutex_unlock(&watch->catalog_lock);
    dataset_unref(&survey->dataset);
    return catalog;
}

const struct journal *watch_lock_journal(struct watch *watch)
{
    pthread_mutex_lock(&watch->lock);
    return &watch->journal;
}

void watch_unlock(struct watch *watch)
{
    pthread_mutex_unlock(&watch->lock);
}

struct watch *watch_create(const struct watch_options *options)
{
    struct watch *watch = memory_alloc_zero(1, sizeof(*watch));

    watch->options = *options;
    watch->handoff = (struct handoff){.env = options->env, .gather = gather};
    handoffs_init(&watch->handoffs);
    handoffs_add(&watch->handoffs, &watch->handoff);
    pthread_mutex_init(&watch->look_lock, NULL);
    pthread_mutex_init(&watch->catalog_lock, NULL);
    pthread_mutex_init(&watch->lock, NULL);
    pthread_cond_init(&watch->changed, NULL);
    watch->pulse = pulse_create_empty();
    watch->survey = survey_create_empty();
    return watch;
}

bool watch_start(struct watch *watch)
{
    void *(*const runs[])(void *) = {run_pulses, run_surveys};

    while (watch->thread_count < 2 &&
           pthread_create(&watch->threads[watch->thread_count], NULL, runs[watch->thread_count], watch) == 0) {
        watch->thread_count++;
    }
    return watch->thread_count == 2;
}

void watch_stop(struct watch *watch)
{
    pthread_mutex_lock(&watch->lock);
    pthread_cond_broadcast(&watch->changed);
    pthread_mutex_unlock(&watch->lock);
    while (watch->thread_count > 0) {
        (void)pthread_join(watch->threads[--watch->thread_count], NULL);
    }
}

void watch_destroy(struct watch *watch)
{
    drop_catalog(watch);
    dataset_unref(&watch->survey->dataset);
    dataset_unref(&watch->pulse->dataset);
    image_unref(watch->view.image);
    image_unref(watch->draft.image);
    handoffs_deinit(&watch->handoffs);
    pthread_cond_destroy(&watch->changed);
    pthread_mutex_destroy(&watch->lock);
    pthread_mutex_destroy(&watch->catalog_lock);
    pthread_mutex_destroy(&watch->look_lock);
    memory_free(watch);
}

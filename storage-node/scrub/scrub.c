/* See scrub.h. */
#include "storage-node/scrub/scrub.h"

#include "common/base/ids.h"
#include "common/base/memory.h"
#include "common/config/cluster/topic_config.h"
#include "common/trace/trace.h"
#include "storage-node/log/log_damage.h"
#include "storage-node/log_dirs/directories.h"
#include "storage-node/scrub/scrub_file.h"
#include "storage-node/server/shard/call.h"
#include "storage-node/server/shard/service.h"

/* A little less than a multiple of the device reader's window: a step reads past its limit to finish a batch, and the
 * unused rest of its last window is read again by the next step. */
#define SCRUB_STEP_BYTES THRESHOLD("scrub.step_bytes", 928U * 1024, 500, 20000)
/* Every step counts as this many bytes more, so that tiny and empty partitions are paced too. */
#define SCRUB_STEP_OVERHEAD (SCRUB_STEP_BYTES / 64)
#define SCRUB_RATE_MIN (1024.0 * 1024)
/* The part of the interval that a pass is planned to take. The rest allows for overhead, growth and downtime. */
#define SCRUB_PLANNED_SHARE 0.8
/* A directory is measured again after so many steps, because it may grow during a pass. */
#define SCRUB_MEASURE_STEPS THRESHOLD("scrub.measure_steps", 4096U, 2, 20)
#define SCRUB_SAVE_MS 1000
#define SCRUB_SAVE_RETRY_MS 60000
#define SCRUB_RETRY_MS 200
/* How long a pass waits for a log that is not open. A background pass adds a hundredth of its interval. */
#define SCRUB_OPEN_TIMEOUT_MS 30000

enum step_result {
    STEP_MORE,    /* the partition has more to verify */
    STEP_NEXT,    /* it is finished, or is not in this directory */
    STEP_RETRY,   /* its log cannot be read at the moment */
    STEP_OFFLINE, /* ... or until the node restarts */
};

/* Belongs to the call's target shard until the call returns. */
struct scrub_step {
    struct shard_call call;
    uint16_t directory;
    struct scrub_position position;
    struct log_check check;
    enum step_result result;
    struct replica_walk walk; /* for measuring, like `cost` */
    uint64_t cost;            /* of a whole pass, in bytes */
};

struct scrub_save {
    struct env_job job;
    struct scrub_progress progress;
    int64_t clock_offset_ms;
    enum status status;
};

/* All times are on the monotonic clock, so that a jump of the wall clock does not affect a running node. Those of an
 * earlier process may be negative. */
struct directory_scrub {
    struct scrub *scrub;
    const char *path;
    struct scrub_progress progress;
    struct env_timer timer;
    struct scrub_step step;
    struct scrub_save save;
    bool busy;      /* `step` or `save` is in flight */
    bool requested; /* a requested pass begins as soon as the directory is not busy */
    bool dirty;     /* `progress` is newer than the file */
    bool save_failed;
    bool incomplete; /* the last pass has left out a replica */
    bool repeating;  /* the last step has only read records that the pass had verified before */
    uint32_t steps_until_measuring;
    uint32_t retries; /* in a row */
    uint64_t step_began_ns;
    uint64_t step_cost;
    uint64_t bytes;
    int64_t save_due_ms;
};

struct scrub {
    struct shard *shard;
    int64_t interval_ms; /* 0: off */
    double rate_max;
    bool started;
    bool stopping;
    size_t count;
    struct directory_scrub directories[];
};

static void scrub_advance(void *context);

static int64_t scrub_now_ms(const struct scrub *scrub)
{
    return (int64_t)(env_now_ns(scrub->shard->env) / NS_PER_MS);
}

static int64_t scrub_clock_offset_ms(const struct scrub *scrub)
{
    return env_wall_ms(scrub->shard->env) - scrub_now_ms(scrub);
}

static bool scrub_is_offline(const struct directory_scrub *directory)
{
    return directories_failed(directory->scrub->shard->service->directories, directory->step.directory);
}

/* --- on the shards of the partitions --- */

static uint32_t measure_partition(struct replica_walk *walk, struct partition *partition)
{
    struct scrub_step *step = CONTAINER_OF(walk, struct scrub_step, walk);

    step->cost += SCRUB_STEP_OVERHEAD;
    /* While the node stops, a worker may have the logs. */
    if (partition->directory == step->directory && partition->state == PARTITION_ONLINE && !walk->set->stopping) {
        step->cost += partition_log_size(partition->log);
    }
    return 1;
}

static void measure_walked(struct replica_walk *walk)
{
    shard_call_return(&CONTAINER_OF(walk, struct scrub_step, walk)->call);
}

static void measure_run(struct shard_call *call)
{
    struct scrub_step *step = CONTAINER_OF(call, struct scrub_step, call);

    replica_walk_init(&step->walk, &call->shard->replicas, measure_partition, measure_walked);
    replica_walk_start(&step->walk);
}

static void step_return(struct scrub_step *step, enum step_result result)
{
    step->result = result;
    shard_call_return(&step->call);
}

static void step_checked(struct log_check *check, enum status status)
{
    struct scrub_step *step = CONTAINER_OF(check, struct scrub_step, check);

    if (status != STATUS_OK) {
        step_return(step, STEP_RETRY);
    } else {
        step_return(step, check->offset < step->position.end ? STEP_MORE : STEP_NEXT);
    }
}

static void step_run(struct shard_call *call)
{
    struct scrub_step *step = CONTAINER_OF(call, struct scrub_step, call);
    const struct replica_set *set = &call->shard->replicas;
    const struct partition *partition = replica_set_find(set, step->position.topic_id, step->position.partition);

    if (partition == NULL || partition->directory != step->directory) {
        step_return(step, STEP_NEXT);
    } else if (set->stopping || partition->state == PARTITION_LOADING) {
        step_return(step, STEP_RETRY);
    } else if (partition->state != PARTITION_ONLINE || partition_log_failure(partition->log) != STATUS_OK) {
        step_return(step, STEP_OFFLINE);
    } else {
        if (step->position.end == 0) {
            step->position.end = partition_log_written_end(partition->log);
        }
        if (!partition_log_check(partition->log, &step->check)) {
            step_return(step, STEP_NEXT);
        }
    }
}

/* --- a pass --- */

static void scrub_call(struct directory_scrub *directory, uint32_t shard, void (*run)(struct shard_call *call),
                       void (*done)(struct shard_call *call))
{
    struct shard *home = directory->scrub->shard;

    directory->busy = true;
    directory->step.call = (struct shard_call){.home = home, .shard = shard_at(home, shard), .run = run, .done = done};
    shard_call(&directory->step.call);
}

static void measure_done(struct shard_call *call)
{
    struct directory_scrub *directory = CONTAINER_OF(call, struct directory_scrub, step.call);

    if (call->shard->index + 1 < call->shard->count) {
        scrub_call(directory, call->shard->index + 1, measure_run, measure_done);
        return;
    }
    directory->steps_until_measuring = SCRUB_MEASURE_STEPS;
    directory->busy = false;
    scrub_advance(directory);
}

static void pass_move_to(struct directory_scrub *directory, struct uuid topic_id, int32_t partition)
{
    directory->progress.position = (struct scrub_position){.topic_id = topic_id, .partition = partition};
    directory->step.check = (struct log_check){0};
    directory->retries = 0;
}

static void pass_begin(struct directory_scrub *directory)
{
    directory->progress.began_ms = scrub_now_ms(directory->scrub);
    directory->progress.running = true;
    directory->progress.requested = directory->requested;
    directory->progress.skipped = false;
    directory->requested = false;
    directory->steps_until_measuring = 0;
    directory->dirty = true;
    pass_move_to(directory, UUID_ZERO, 0);
}

static void pass_end(struct directory_scrub *directory)
{
    struct scrub_progress *progress = &directory->progress;
    const int64_t now_ms = scrub_now_ms(directory->scrub);

    progress->running = false;
    progress->requested = false;
    directory->incomplete = progress->skipped;
    directory->dirty = true;
    directory->save_due_ms = now_ms;
    if (!progress->skipped) {
        progress->completed = true;
        progress->completed_ms = now_ms;
        trace_info("scrub_completed", T_TEXT("path", directory->path), T_INT("ms", now_ms - progress->began_ms));
    }
}

static void pass_skip(struct directory_scrub *directory)
{
    const struct scrub_position *position = &directory->progress.position;
    const struct topic_image *topic = image_topic_by_id(directory->scrub->shard->image, position->topic_id);

    if (topic != NULL) {
        directory->progress.skipped = true;
        trace_warn("scrub_skipped", T_STRING("topic", topic_image_name(topic)),
                   T_INT("partition", position->partition));
    }
}

static void step_done(struct shard_call *call)
{
    struct directory_scrub *directory = CONTAINER_OF(call, struct directory_scrub, step.call);
    const struct scrub_step *step = &directory->step;
    struct scrub_position *position = &directory->progress.position;
    const int64_t timeout_ms =
        SCRUB_OPEN_TIMEOUT_MS + (directory->progress.requested ? 0 : directory->scrub->interval_ms / 100);

    directory->busy = false;
    directory->dirty = true;
    directory->bytes += step->check.bytes;
    directory->step_cost = step->check.bytes + SCRUB_STEP_OVERHEAD;
    directory->retries = step->result == STEP_RETRY ? directory->retries + 1 : 0;
    directory->repeating = step->result == STEP_MORE && step->check.offset <= position->offset;
    if (step->result == STEP_MORE && !directory->repeating) {
        position->offset = step->check.offset;
        position->end = step->position.end;
    } else if (step->result == STEP_NEXT) {
        pass_move_to(directory, position->topic_id, position->partition + 1);
    } else if (step->result == STEP_OFFLINE || directory->retries > timeout_ms / SCRUB_RETRY_MS) {
        pass_skip(directory);
        pass_move_to(directory, position->topic_id, position->partition + 1);
    }
    scrub_advance(directory);
}

/* The index of the node's first topic whose id is not below `id`. */
static size_t held_topic_lower_bound(const struct shard *shard, struct uuid id)
{
    size_t low = 0;
    size_t high = image_held_topic_count(shard->image, shard->node_id);

    while (low < high) {
        const size_t middle = low + (high - low) / 2;

        if (uuid_compare(topic_image_id(image_held_topic_at(shard->image, shard->node_id, middle)), id) < 0) {
            low = middle + 1;
        } else {
            high = middle;
        }
    }
    return low;
}

/* Moves the position forward, if necessary, to a partition that has a replica on this node. False: none is left. */
static bool pass_find_replica(struct directory_scrub *directory)
{
    const struct shard *shard = directory->scrub->shard;
    const struct scrub_position *position = &directory->progress.position;
    const size_t count = image_held_topic_count(shard->image, shard->node_id);
    struct partition_image row;

    for (size_t i = held_topic_lower_bound(shard, position->topic_id); i < count; i++) {
        const struct topic_image *topic = image_held_topic_at(shard->image, shard->node_id, i);

        if (!uuid_equal(topic_image_id(topic), position->topic_id)) {
            pass_move_to(directory, topic_image_id(topic), 0);
        }
        while (topic_image_partition(topic, position->partition, &row)) {
            if (ids_have(row.replicas, row.replica_count, shard->node_id)) {
                return true;
            }
            pass_move_to(directory, position->topic_id, position->partition + 1);
        }
    }
    return false;
}

static void pass_continue(struct directory_scrub *directory)
{
    const struct shard *shard = directory->scrub->shard;
    struct scrub_step *step = &directory->step;

    if (!pass_find_replica(directory)) {
        pass_end(directory);
    } else if (directory->steps_until_measuring == 0) {
        step->cost = 0;
        scrub_call(directory, 0, measure_run, measure_done);
    } else {
        directory->steps_until_measuring--;
        directory->step_began_ns = env_now_ns(shard->env);
        step->position = directory->progress.position;
        step->check.bytes = 0;
        step->check.bytes_max = SCRUB_STEP_BYTES;
        step->check.lane = directory->progress.requested ? ENV_LANE_READ : ENV_LANE_COMPACTION;
        step->check.done = step_checked;
        scrub_call(directory, shard_of(shard, step->position.topic_id, step->position.partition), step_run, step_done);
    }
}

/* Bytes per second. */
static double pass_rate(const struct directory_scrub *directory)
{
    const struct scrub *scrub = directory->scrub;
    double rate;

    /* After a restart the log reads the segment from its start again. At the usual rate, a node that restarts often
     * would never get past a large segment. */
    if (directory->progress.requested || directory->repeating) {
        return scrub->rate_max;
    }
    rate = (double)directory->step.cost * 1000 / (SCRUB_PLANNED_SHARE * (double)scrub->interval_ms);
    rate = rate > SCRUB_RATE_MIN ? rate : SCRUB_RATE_MIN;
    return rate < scrub->rate_max ? rate : scrub->rate_max;
}

/* --- saving --- */

static void save_work(struct env_job *job)
{
    struct directory_scrub *directory = CONTAINER_OF(job, struct directory_scrub, save.job);
    struct scrub_save *save = &directory->save;

    save->status = scrub_file_write(job->env->disk, directory->path, save->clock_offset_ms, &save->progress);
}

static void save_done(struct env_job *job)
{
    struct directory_scrub *directory = CONTAINER_OF(job, struct directory_scrub, save.job);
    const bool failed = directory->save.status != STATUS_OK;

    if (failed && !directory->save_failed) {
        trace_warn("scrub_save_failed", T_TEXT("path", directory->path), T_STATUS("why", directory->save.status));
    }
    directory->busy = false;
    directory->save_failed = failed;
    directory->dirty = failed && !directory->scrub->stopping;
    directory->save_due_ms = scrub_now_ms(directory->scrub) + (failed ? SCRUB_SAVE_RETRY_MS : SCRUB_SAVE_MS);
    scrub_advance(directory);
}

static void save_begin(struct directory_scrub *directory)
{
    const struct scrub *scrub = directory->scrub;

    directory->busy = true;
    directory->save = (struct scrub_save){.job = {.work = save_work, .done = save_done},
                                          .progress = directory->progress,
                                          .clock_offset_ms = scrub_clock_offset_ms(scrub)};
    env_submit_to(scrub->shard->env, ENV_LANE_BACKGROUND, replica_drive(directory->step.directory),
                  &directory->save.job);
}

static void scrub_load(struct directory_scrub *directory)
{
    const struct scrub *scrub = directory->scrub;
    const int64_t now_ms = scrub_now_ms(scrub);
    struct scrub_progress *progress = &directory->progress;
    enum status status;

    *progress = (struct scrub_progress){.began_ms = now_ms, .completed_ms = now_ms, .running = true};
    status = scrub_file_read(scrub->shard->env->disk, directory->path, scrub_clock_offset_ms(scrub), progress);
    if (status != STATUS_OK && status != STATUS_NOT_FOUND) {
        trace_info("scrub_progress_lost", T_TEXT("path", directory->path), T_STATUS("why", status));
    }
    /* The wall clock has been set back, so the age of the last pass is unknown. */
    if (progress->began_ms > now_ms || progress->completed_ms > now_ms) {
        progress->began_ms = now_ms;
        progress->completed_ms = now_ms;
        progress->completed = false;
    }
    /* The restart may have opened the logs that the last pass left out. */
    if (!progress->running && (!progress->completed || progress->skipped)) {
        pass_begin(directory);
    }
    directory->step.check.offset = progress->position.offset;
}

/* --- scheduling: each delay is in nanoseconds from now, and UINT64_MAX means never --- */

static uint64_t scrub_delay_until(const struct scrub *scrub, int64_t due_ms)
{
    const int64_t now_ms = scrub_now_ms(scrub);

    if (due_ms <= now_ms) {
        return 0;
    }
    /* An interval may be too long for a timer, which then only fires early. */
    return (uint64_t)(due_ms - now_ms < INT32_MAX ? due_ms - now_ms : INT32_MAX) * NS_PER_MS;
}

static uint64_t save_delay(const struct directory_scrub *directory)
{
    if (!directory->dirty) {
        return UINT64_MAX;
    }
    return directory->scrub->stopping ? 0 : scrub_delay_until(directory->scrub, directory->save_due_ms);
}

/* Until the next step, or the next pass. A slow step is not made up for, so a busy disk never gets a burst. */
static uint64_t pass_delay(const struct directory_scrub *directory)
{
    const struct scrub *scrub = directory->scrub;
    const uint64_t elapsed_ns = env_now_ns(scrub->shard->env) - directory->step_began_ns;
    uint64_t period_ns = SCRUB_RETRY_MS * NS_PER_MS;

    if (scrub->stopping || (scrub->interval_ms == 0 && !directory->progress.requested)) {
        return UINT64_MAX;
    }
    if (!directory->progress.running) {
        return scrub_delay_until(scrub, time_ms_after(directory->progress.began_ms, scrub->interval_ms));
    }
    if (directory->retries == 0) {
        period_ns = (uint64_t)((double)directory->step_cost * (double)NS_PER_SECOND / pass_rate(directory));
    }
    return period_ns > elapsed_ns ? period_ns - elapsed_ns : 0;
}

/* Starts what is due in a directory, or the timer for it. */
static void scrub_advance(void *context)
{
    struct directory_scrub *directory = context;
    struct env *env = directory->scrub->shard->env;

    env_timer_stop(env, &directory->timer);
    while (directory->scrub->started && !directory->busy && !scrub_is_offline(directory)) {
        const uint64_t save_ns = save_delay(directory);
        const uint64_t pass_ns = pass_delay(directory);

        if (directory->requested || (pass_ns == 0 && !directory->progress.running)) {
            pass_begin(directory);
        } else if (save_ns == 0) {
            save_begin(directory);
        } else if (pass_ns == 0) {
            pass_continue(directory);
        } else {
            if (save_ns != UINT64_MAX || pass_ns != UINT64_MAX) {
                env_timer_start(env, &directory->timer, save_ns < pass_ns ? save_ns : pass_ns);
            }
            return;
        }
    }
}

static void scrub_advance_all(struct scrub *scrub)
{
    for (size_t i = 0; i < scrub->count; i++) {
        scrub_advance(&scrub->directories[i]);
    }
}

/* --- the component --- */

void scrub_create(struct shard *shard)
{
    const size_t count = directories_count(shard->service->directories);
    struct scrub *scrub;

    if (shard->index != 0) {
        return;
    }
    scrub = memory_alloc_zero(1, sizeof(*scrub) + count * sizeof(scrub->directories[0]));
    scrub->shard = shard;
    scrub->count = count;
    shard->scrub = scrub;
    for (size_t i = 0; i < count; i++) {
        struct directory_scrub *directory = &scrub->directories[i];

        directory->scrub = scrub;
        directory->path = directories_path(shard->service->directories, i);
        directory->step.directory = (uint16_t)i;
        env_timer_init(&directory->timer, scrub_advance, directory);
        scrub_load(directory);
    }
}

void scrub_on_image(struct shard *shard)
{
    const struct topic_config_sources sources = {
        .image = shard->image, .config = shard->service->config, .broker_id = shard->node_id};

    if (shard->scrub != NULL) {
        shard->scrub->interval_ms = node_config_number(&sources, "log.scrub.interval.ms");
        shard->scrub->rate_max = (double)node_config_number(&sources, "log.scrub.max.bytes.per.second");
        scrub_advance_all(shard->scrub);
    }
}

void scrub_start(struct scrub *scrub)
{
    scrub->started = true;
    scrub_on_image(scrub->shard);
}

void scrub_stop(struct shard *shard)
{
    if (shard->scrub != NULL) {
        shard->scrub->stopping = true;
        scrub_advance_all(shard->scrub);
    }
}

bool scrub_idle(const struct shard *shard)
{
    for (size_t i = 0; shard->scrub != NULL && i < shard->scrub->count; i++) {
        if (shard->scrub->directories[i].busy) {
            return false;
        }
    }
    return true;
}

void scrub_destroy(struct shard *shard)
{
    memory_free(shard->scrub);
    shard->scrub = NULL;
}

bool scrub_request(struct scrub *scrub)
{
    bool all_new = true;

    for (size_t i = 0; i < scrub->count; i++) {
        if (scrub_status(scrub, i).requested) {
            all_new = false;
        } else {
            scrub->directories[i].requested = true;
        }
    }
    scrub_advance_all(scrub);
    return all_new;
}

struct scrub_status scrub_status(const struct scrub *scrub, size_t index)
{
    const struct directory_scrub *directory = &scrub->directories[index];
    const int64_t age_ms = scrub_now_ms(scrub) - directory->progress.completed_ms;
    const bool offline = scrub_is_offline(directory);

    /* A short pass may be followed by one that takes its whole interval, hence two. */
    return (struct scrub_status){.age_ms = directory->progress.completed ? age_ms : -1,
                                 .bytes = directory->bytes,
                                 .enabled = scrub->interval_ms > 0,
                                 .requested = !offline && (directory->requested || directory->progress.requested),
                                 .incomplete = offline || directory->incomplete,
                                 .overdue = !offline && scrub->interval_ms > 0 && age_ms / 2 > scrub->interval_ms};
}

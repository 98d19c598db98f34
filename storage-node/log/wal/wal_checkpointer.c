/* The checkpoints of a write-ahead log. The one rule: a frame is overwritten or removed only after the success of a
 * checkpoint that collected the pins of every loop after the frame was written. Its entries were in their segments
 * before they were added, and those are pinned, so that checkpoint covers them, wherever their partitions are by then.
 *
 * The segments are collected in the pins of the first loop. */
#include "storage-node/log/wal/wal_state.h"

#include "common/env/bulk_job.h"

/* Bounds the time for which a quiet partition's segment stays open. */
#define CHECKPOINT_INTERVAL_NS (THRESHOLD("wal.checkpoint_ms", UINT64_C(30000), 20, 3000) * NS_PER_MS)
/* A sync of the file system puts the writes of all segments and indexes before the next frame in the disk's queue. So a
 * checkpoint syncs its segments in steps, unless it has more segments than this. */
#define SINGLE_SYNCS_MAX THRESHOLD("wal.single_syncs", (size_t)2048, 0, 3)
/* A step takes this part of the segments that are left, because each step costs a commit of the journal. */
#define STEP_PARTS THRESHOLD("wal.step_parts", (size_t)32, 1, 2)
#define STEP_SEGMENTS_MAX 8
/* An urgent checkpoint does so for this part of the interval. */
#define URGENT_PARTS 16
/* A checkpoint costs the device a tenth of this for each segment. It comes early only after so many bytes for each,
 * and for a few more, and after this part of the interval. */
#define EARLY_SEGMENT_BYTES THRESHOLD("wal.early_segment_bytes", (uint64_t)192 << 10, 1, 1000)
#define EARLY_SEGMENTS_MIN 8
#define EARLY_PARTS 8

static struct env *first_env(const struct wal_group *group)
{
    return group->loops[0]->options.env;
}

static void start_interval(struct wal_group *group)
{
    if (!group->loops[0]->stopping && !env_timer_active(&group->checkpointer.interval)) {
        env_timer_start(first_env(group), &group->checkpointer.interval, CHECKPOINT_INTERVAL_NS);
    }
}

/* --- on each loop --- */

static void visit_arrived(struct env_message *message)
{
    struct wal_group *group = CONTAINER_OF(message, struct wal_group, checkpointer.visit.message);
    struct wal_visit *visit = &group->checkpointer.visit;

    if (visit->loop == group->count) {
        visit->run = NULL;
        visit->done(group);
        return;
    }
    struct shared_wal *wal = group->loops[visit->loop++];

    visit->run(wal);
    wal_send(wal, group->loops[visit->loop < group->count ? visit->loop : 0], message);
}

static void visit_loops(struct wal_group *group, void (*run)(struct shared_wal *wal), void (*done)(void *group))
{
    struct wal_visit *visit = &group->checkpointer.visit;

    ASSERT(visit->run == NULL);
    visit->loop = 0;
    visit->run = run;
    visit->done = done;
    visit_arrived(&visit->message);
}

static void collect_pins(struct shared_wal *wal)
{
    const bool idle = list_empty(&wal->pins.all);

    for (size_t i = 0; i < WAL_BATCHES; i++) {
        if (idle && wal->batches[i].entries.size == 0) {
            wal_buffer_release(&wal->batches[i].entries);
        }
    }
    wal_pins_begin_checkpoint(&wal->pins);
    wal_pins_move_covered(&wal->group->loops[0]->pins, &wal->pins);
}

static void release_pins(struct shared_wal *wal)
{
    wal_pins_end_checkpoint(&wal->pins);
}

static void clear_pins(struct shared_wal *wal)
{
    wal_pins_clear(&wal->pins);
}

/* --- on a worker --- */

static void witness_sync_work(struct env_job *job)
{
    const struct wal_group *group = CONTAINER_OF(job, struct wal_group, checkpointer.witness_sync);

    (void)!disk_sync_directory(first_env(group)->disk, group->directory); /* an older witness is still true */
}

static void checkpoint_step_work(struct env_job *job)
{
    struct wal_group *group = CONTAINER_OF(job, struct wal_group, checkpointer.step);
    struct wal_pins *pins = &group->loops[0]->pins;
    const size_t count = 1 + ((wal_pins_left(pins) - 1) / STEP_PARTS);

    group->checkpointer.status = wal_pins_sync_some(pins, count < STEP_SEGMENTS_MAX ? count : STEP_SEGMENTS_MAX);
}

static void checkpoint_work(struct env_job *job)
{
    struct wal_group *group = CONTAINER_OF(job, struct wal_group, checkpointer.job);
    struct wal_checkpointer *checkpointer = &group->checkpointer;

    checkpointer->status = wal_pins_sync(&group->loops[0]->pins, group->held, &checkpointer->foreign_error);
    if (checkpointer->status == STATUS_OK && checkpointer->salt != 0) {
        wal_file_reuse(&checkpointer->file, checkpointer->salt);
    } else if (checkpointer->status == STATUS_OK) {
        wal_file_remove(&checkpointer->file);
    }
}

/* --- on the first loop --- */

static void checkpoint_end(void *context)
{
    struct wal_group *group = context;

    group->checkpointer.state = CHECKPOINT_NONE;
    wal_schedule(group->loops[0]);
    wal_activity_end(group);
}

/* Unless the log has failed, shared_wal_shutdown syncs what is left. */
static void checkpoint_abandon(void *context)
{
    struct wal_group *group = context;

    group->checkpointer.state = CHECKPOINT_ENDED;
    wal_activity_end(group);
}

/* After a failure the other directories need the descriptors. No loop may clear its pins on its own: a checkpoint that
 * has yet to collect them would succeed without their segments, and discard their entries. */
static void checkpoint_fail(struct wal_group *group)
{
    ASSERT(atomic_load(&group->failure) != STATUS_OK);
    group->checkpointer.state = CHECKPOINT_RELEASING;
    visit_loops(group, clear_pins, checkpoint_abandon);
}

static void checkpoint_done(struct env_job *job)
{
    struct wal_group *group = CONTAINER_OF(job, struct wal_group, checkpointer.job);
    struct wal_checkpointer *checkpointer = &group->checkpointer;
    struct shared_wal *wal = group->loops[0];

    ASSERT(checkpointer->state == CHECKPOINT_SYNCING && wal_pins_left(&wal->pins) == 0);
    if (checkpointer->status != STATUS_OK) {
        wal_fail(wal, checkpointer->status);
        checkpoint_fail(group);
        return;
    }
    if (checkpointer->foreign_error && wal->options.foreign_error != NULL) {
        wal->options.foreign_error(wal->options.context, wal->options.drive);
    }
    if (checkpointer->file.file != NULL) {
        start_interval(group);
    }
    checkpointer->state = CHECKPOINT_RELEASING;
    visit_loops(group, release_pins, checkpoint_end);
}

static void checkpoint_continue(void *context)
{
    struct wal_group *group = context;
    struct wal_checkpointer *checkpointer = &group->checkpointer;
    const size_t left = wal_pins_left(&group->loops[0]->pins);
    const bool late = env_now_ns(first_env(group)) >= checkpointer->deadline_ns;

    ASSERT(checkpointer->state == CHECKPOINT_SYNCING && checkpointer->visit.loop == group->count);
    bulk_job_submit(first_env(group),
                    (struct bulk_work){.lane = ENV_LANE_BACKGROUND,
                                       .drive = group->loops[0]->options.drive,
                                       .class = DISK_CLASS_CHECKPOINT},
                    left > 0 && left <= SINGLE_SYNCS_MAX && !late ? &checkpointer->step : &checkpointer->job);
}

static void checkpoint_step_done(struct env_job *job)
{
    struct wal_group *group = CONTAINER_OF(job, struct wal_group, checkpointer.step);

    if (group->checkpointer.status != STATUS_OK) {
        checkpoint_done(&group->checkpointer.job);
    } else if (group->loops[0]->stopping) {
        checkpoint_abandon(group);
    } else {
        checkpoint_continue(group);
    }
}

/* For how long a checkpoint may still sync in steps. */
static uint64_t checkpoint_allowance_ns(const struct wal_group *group, bool urgent)
{
    const bool next_is_full = group->checkpointer.state == CHECKPOINT_SYNCING &&
                              atomic_load(&group->file_end) >= wal_file_limit(group->loops[0]);

    if (next_is_full || atomic_load(&group->pause) != STATUS_OK) {
        return 0;
    }
    return urgent ? CHECKPOINT_INTERVAL_NS / URGENT_PARTS : CHECKPOINT_INTERVAL_NS / 2;
}

/* Zeros double the bytes of a file that grows. A checkpoint frees the other file, which has its zeros already. */
static bool checkpoint_saves_zeros(struct wal_group *group)
{
    const uint64_t segments = (group->loops[0]->pins.count * group->count) + EARLY_SEGMENTS_MIN;

    return atomic_exchange(&group->growing, false) && atomic_load(&group->file_end) >= segments * EARLY_SEGMENT_BYTES &&
           env_now_ns(first_env(group)) - group->checkpointer.began_ns >= CHECKPOINT_INTERVAL_NS / EARLY_PARTS;
}

/* The file gets no more frames. */
static void checkpoint_switched(struct env_message *message)
{
    struct wal_group *group = CONTAINER_OF(message, struct wal_group, checkpointer.switched);
    struct wal_checkpointer *checkpointer = &group->checkpointer;
    struct shared_wal *wal = group->loops[0];
    const bool idle = !wal_file_has_frames(&checkpointer->file);

    ASSERT(checkpointer->state == CHECKPOINT_SWITCHING);
    if (atomic_load(&group->failure) != STATUS_OK) {
        checkpoint_fail(group);
        return;
    }
    wal->options.counts->checkpoints += idle ? 0 : 1;
    checkpointer->used_ns = idle ? checkpointer->used_ns : checkpointer->began_ns;
    /* Checkpoints can follow each other at once, and a new file has slower frames until it has grown. */
    const bool needed =
        checkpointer->file.file != NULL && checkpointer->began_ns - checkpointer->used_ns <= CHECKPOINT_INTERVAL_NS / 2;

    checkpointer->salt = needed && atomic_load(&group->pause) == STATUS_OK && wal->enabled ? wal_random(wal) : 0;
    checkpointer->state = CHECKPOINT_SYNCING;
    wal_schedule(wal); /* a reason to hurry may have come up during the switch */
    visit_loops(group, collect_pins, checkpoint_continue);
}

static void checkpoint_start(struct wal_group *group)
{
    struct wal_checkpointer *checkpointer = &group->checkpointer;
    const uint64_t now_ns = env_now_ns(first_env(group));
    const bool urgent = atomic_exchange(&group->urgent, false);

    wal_activity_begin(group);
    checkpointer->state = CHECKPOINT_SWITCHING;
    checkpointer->due = false;
    checkpointer->began_ns = now_ns;
    checkpointer->deadline_ns = now_ns + checkpoint_allowance_ns(group, urgent);
    if (checkpointer->file.file != NULL) {
        start_interval(group);
    }
    atomic_store(&group->switch_due, true);
}

static void witness_sync_done(struct env_job *job)
{
    struct wal_group *group = CONTAINER_OF(job, struct wal_group, checkpointer.witness_sync);

    group->checkpointer.syncing_witness = false;
    wal_schedule(group->loops[0]);
    wal_activity_end(group);
}

void wal_checkpointer_run(struct wal_group *group)
{
    struct wal_checkpointer *checkpointer = &group->checkpointer;
    const bool pressing =
        atomic_load(&group->urgent) || atomic_load(&group->file_end) >= wal_file_limit(group->loops[0]);

    if (!checkpointer->syncing_witness && atomic_exchange(&group->witness_sync_due, false)) {
        checkpointer->syncing_witness = true;
        wal_activity_begin(group);
        env_submit_to(first_env(group), ENV_LANE_BACKGROUND, group->loops[0]->options.drive,
                      &checkpointer->witness_sync);
    }
    if (checkpointer->state == CHECKPOINT_NONE && atomic_load(&group->failure) != STATUS_OK) {
        wal_activity_begin(group);
        checkpoint_fail(group);
    } else if (checkpointer->state == CHECKPOINT_NONE &&
               (checkpointer->due || pressing || checkpoint_saves_zeros(group))) {
        checkpoint_start(group);
    } else if (checkpointer->state == CHECKPOINT_SYNCING && pressing) {
        const uint64_t deadline_ns = env_now_ns(first_env(group)) + checkpoint_allowance_ns(group, true);

        checkpointer->deadline_ns = deadline_ns < checkpointer->deadline_ns ? deadline_ns : checkpointer->deadline_ns;
    }
}

static void on_interval(void *context)
{
    struct wal_group *group = context;

    atomic_store(&group->pause, STATUS_OK);
    group->checkpointer.due = true;
    wal_schedule(group->loops[0]);
}

static void on_wake(struct env_message *message)
{
    struct wal_group *group = CONTAINER_OF(message, struct wal_group, wake);

    atomic_store(&group->waking, false);
    start_interval(group);
    wal_schedule(group->loops[0]);
    wal_activity_end(group);
}

void wal_checkpointer_init(struct wal_group *group)
{
    group->wake.deliver = on_wake;
    group->checkpointer = (struct wal_checkpointer){
        .file = {.disk = first_env(group)->disk, .directory = group->directory},
        .switched.deliver = checkpoint_switched,
        .visit.message.deliver = visit_arrived,
        .step = {.work = checkpoint_step_work, .done = checkpoint_step_done},
        .job = {.work = checkpoint_work, .done = checkpoint_done},
        .witness_sync = {.work = witness_sync_work, .done = witness_sync_done},
        .began_ns = env_now_ns(first_env(group)),
    };
    env_timer_init(&group->checkpointer.interval, on_interval, group);
}

void wal_checkpointer_stop(struct wal_group *group)
{
    env_timer_stop(first_env(group), &group->checkpointer.interval);
}

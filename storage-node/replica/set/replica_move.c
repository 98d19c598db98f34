/* Moves a replica between the log directories of a node (KIP-113). Workers copy the log while it is in use. For the
 * last part the log is detached from its loop, and requests wait as they do for a log that is loading. */
#include "storage-node/replica/set/replica_set.h"

#include "common/base/assert.h"
#include "common/base/memory.h"
#include "common/base/threshold.h"
#include "common/env/bulk_job.h"
#include "common/env/disk.h"
#include "common/trace/trace.h"
#include "storage-node/log/log_copy.h"
#include "storage-node/replica/throttle.h"

#include <stdio.h>

/* Bytes that one job copies; a cancellation takes effect between jobs. */
#define MOVE_PART THRESHOLD("move.part_bytes", 1U << 20, 500, 8000)
/* The log is detached once at most this many bytes remain to be copied. */
#define MOVE_LAST THRESHOLD("move.last_bytes", 2U << 20, 2000, 8000)
#define MOVE_RETRY_NS NS_PER_SECOND
/* New batches are held back while the log's writes and syncs drain, for at most this many attempts in a row. */
#define MOVE_HOLD_TRIES 500
#define MOVE_HOLD_RETRY_NS NS_PER_MS

struct replica_move {
    struct env_job job;
    struct replica_set *set;
    struct partition *partition; /* NULL: the move has ended, but its job is still running */
    struct log_copy *copy;
    struct env_timer timer;
    uint16_t directory;
    int tries; /* attempts to detach the log */
    bool working;
    bool throttled;  /* the next step waits for the throttle */
    bool finishing;  /* a worker owns the log */
    uint64_t copied; /* bytes, by the last job */
    uint64_t size;   /* bytes copied, as of the loop's last check */
    int64_t lag;     /* offsets left to copy, as of the loop's last check */
    char *path;      /* of the destination log directory */
    enum status status;
};

/* --- ending a move --- */

static void move_drop_work(struct env_job *job)
{
    log_copy_destroy(CONTAINER_OF(job, struct replica_move, job)->copy);
}

static void move_dropped(struct env_job *job)
{
    struct replica_move *move = CONTAINER_OF(job, struct replica_move, job);

    move->set->moving--;
    memory_free(move->path);
    memory_free(move);
}

/* Frees the move and deletes its partial copy. At shutdown the directory stays, so that the next start repeats the
 * move. */
static void move_drop(struct replica_move *move)
{
    if (move->set->stopping) {
        log_copy_leave(move->copy);
    }
    move->job.work = move_drop_work;
    move->job.done = move_dropped;
    move->set->moving++;
    env_submit(move->set->env, ENV_LANE_BACKGROUND, &move->job);
}

static void partition_release(struct partition *partition)
{
    if (partition->held) {
        partition->held = false;
        partition_tell_loaded(partition);
    }
}

void replica_hold_batches(struct partition *partition, bool held)
{
    if (held || partition->state != PARTITION_ONLINE) {
        partition->held = held; /* batches also wait while the partition is loading */
    } else {
        partition_release(partition);
    }
}

void replica_move_end(struct partition *partition)
{
    struct replica_move *move = partition->move;

    if (move == NULL || move->finishing) {
        return; /* a finishing move ends in replica_move_finished */
    }
    if (partition->held && partition->waits.loads != NULL) {
        /* Batches wait for the log. They resume in a later iteration: the caller may be about to take the log away. */
        env_step_later(move->set->env, &partition->waits.loads->step);
    }
    partition->move = NULL;
    partition->held = false;
    move->partition = NULL;
    env_timer_stop(move->set->env, &move->timer);
    if (!move->working) {
        move_drop(move);
    }
}

/* --- copying --- */

static void move_step(void *context);

static void move_later(struct replica_move *move, uint64_t delay_ns)
{
    env_timer_start(move->set->env, &move->timer, delay_ns);
}

static void move_work(struct env_job *job)
{
    struct replica_move *move = CONTAINER_OF(job, struct replica_move, job);

    move->copied = 0;
    move->status = log_copy_run(move->copy, MOVE_PART, &move->copied);
}

static void move_worked(struct env_job *job)
{
    struct replica_move *move = CONTAINER_OF(job, struct replica_move, job);
    struct partition *partition = move->partition;

    move->set->moving--;
    move->working = false;
    if (partition == NULL) {
        move_drop(move);
        return;
    }
    if (move->status != STATUS_OK) {
        trace_warn("replica_move_waits", T_TEXT("topic", partition->topic->name), T_INT("partition", partition->index),
                   T_STATUS("why", move->status));
        move_later(move, MOVE_RETRY_NS);
        return;
    }
    if (move->set->options.move_throttle != NULL) {
        throttle_take(move->set->options.move_throttle, move->copied, env_now_ns(move->set->env));
        move->throttled = true;
    }
    move_later(move, move->copied > 0 ? 0 : MOVE_RETRY_NS / 10); /* nothing: a segment is deleted or missing */
}

static void move_copy(struct replica_move *move)
{
    move->working = true;
    move->job.work = move_work;
    move->job.done = move_worked;
    move->set->moving++;
    bulk_job_submit(move->set->env,
                    (struct bulk_work){.lane = ENV_LANE_BACKGROUND,
                                       .drive = replica_drive(move->directory),
                                       .any_worker = true,
                                       .class = DISK_CLASS_MOVE},
                    &move->job);
}

/* Hands the log to a worker for the last part of the copy, once none of its writes or syncs is in flight. */
static void move_take_log(struct replica_move *move)
{
    struct partition *partition = move->partition;

    partition->held = true;
    if (replica_set_cut(move->set, partition, &(struct replica_cut){.copy = move->copy})) {
        move->working = true;
        move->finishing = true;
        return;
    }
    if (++move->tries < MOVE_HOLD_TRIES) {
        move_later(move, MOVE_HOLD_RETRY_NS);
        return;
    }
    move->tries = 0;
    partition_release(partition);
    move_later(move, MOVE_RETRY_NS);
}

static void move_step(void *context)
{
    struct replica_move *move = context;
    struct partition *partition = move->partition;
    const uint64_t wait_ns =
        move->throttled ? throttle_wait(move->set->options.move_throttle, env_now_ns(move->set->env)) : 0;

    move->throttled = wait_ns > 0;
    if (move->throttled) {
        move_later(move, wait_ns);
        return;
    }
    if (partition->state != PARTITION_ONLINE || !log_copy_note(move->copy, partition->log)) {
        partition_release(partition);
        move_later(move, MOVE_RETRY_NS / 10);
        return;
    }
    move->size = log_copy_size(move->copy);
    move->lag = log_copy_lag(move->copy);
    if (log_copy_left(move->copy) > MOVE_LAST) {
        partition_release(partition);
        move_copy(move);
    } else {
        move_take_log(move);
    }
}

void replica_move_finished(struct partition *partition, const char *path, enum status status, enum status settled)
{
    struct replica_move *move = partition->move;
    struct replica_set *set = partition->set;
    const uint16_t source = partition->directory;

    ASSERT(move != NULL && move->finishing);
    move->working = false;
    move->finishing = false;
    partition->held = false;
    if (status != STATUS_OK) {
        trace_warn("replica_move_failed", T_TEXT("topic", partition->topic->name), T_INT("partition", partition->index),
                   T_STATUS("why", status));
        replica_move_end(partition);
        return;
    }
    trace_info("replica_moved", T_TEXT("topic", partition->topic->name), T_INT("partition", partition->index),
               T_TEXT("from", path));
    partition->directory = move->directory;
    partition->move = NULL;
    move->partition = NULL;
    if (settled != STATUS_OK) {
        trace_warn("partition_retire_failed", T_TEXT("path", path), T_STATUS("why", settled));
    }
    if (log_copy_retired(move->copy) != NULL) {
        replica_set_remove_retired(set, log_copy_retired(move->copy));
    }
    move_drop(move);
    /* A replica that is being deleted has no directory to report: the partition may have a new replica by now. */
    if (set->options.moved != NULL && !partition->opening.remove) {
        set->options.moved(set->options.context, partition, source, settled == STATUS_OK);
    }
}

/* --- starting a move --- */

void replica_set_move_on(struct replica_set *set, struct partition *partition, uint16_t directory, const char *path,
                         struct uuid unique)
{
    struct replica_move *move = memory_alloc_zero(1, sizeof(*move));
    char destination[DISK_PATH_MAX];

    ASSERT(partition->move == NULL);
    snprintf(destination, sizeof(destination), "%s/%s-%d", path, partition->topic->name, (int)partition->index);
    move->set = set;
    move->partition = partition;
    move->directory = directory;
    move->path = memory_copy_text(path, strlen(path));
    move->copy = log_copy_create(set->env->disk, destination, unique);
    move->lag = partition->state == PARTITION_ONLINE ? partition_log_end_offset(partition->log) : 0;
    env_timer_init(&move->timer, move_step, move);
    partition->move = move;
    if (partition->state == PARTITION_ONLINE) {
        (void)partition_log_cancel_compaction(partition->log, 0); /* the copy would wait for its end */
    }
    move_later(move, 0);
}

bool replica_set_move(struct replica_set *set, struct partition *partition, uint16_t directory, const char *path)
{
    const struct replica_move *move = partition->move;
    const uint64_t bits[2] = {env_random(set->env), env_random(set->env)};
    struct uuid unique;

    if (move != NULL && (move->directory == directory || move->finishing)) {
        return move->directory == directory;
    }
    replica_move_end(partition);
    if (partition->directory != directory) {
        memcpy(unique.data, bits, sizeof(unique.data));
        replica_set_move_on(set, partition, directory, path, unique);
    }
    return true;
}

void replica_move_again(struct partition *partition)
{
    const struct replica_move *move = partition->move;

    if (move != NULL && !move->finishing) {
        char *path = memory_copy_text(move->path, strlen(move->path));
        const uint16_t directory = move->directory;

        replica_move_end(partition);
        (void)replica_set_move(partition->set, partition, directory, path);
        memory_free(path);
    }
}

void replica_move_leave(struct partition *partition, uint16_t directory)
{
    if (partition->move != NULL && (partition->directory == directory || partition->move->directory == directory)) {
        replica_move_end(partition);
    }
}

bool replica_move_progress(const struct partition *partition, struct replica_move_progress *progress)
{
    const struct replica_move *move = partition->move;

    if (move != NULL) {
        *progress =
            (struct replica_move_progress){.directory = move->directory, .size = move->size, .lag = move->lag};
    }
    return move != NULL;
}

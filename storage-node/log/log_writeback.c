/* Takes the bytes of a large sync to the device through its scheduler (common/env/disk_queue.h). They wait in the page
 * cache, and workers write them back in slices, so that the sync itself finds little more than metadata:
 *
 *     log_sync_start --> [ turn --> slice ] ... --> the sync
 *
 * Writeback makes nothing durable, so only the sync advances durable_end. A failure is as final as that of a sync.
 *
 * A *lap* covers the bytes that were dirty when it began. The sync would also flush what has arrived meanwhile, so
 * another lap follows unless that is little. A producer that waits for acknowledgements soon runs out of records. One
 * that does not might never let the laps end, so only a few follow a time limit. */
#include "storage-node/log/log_state.h"

#include "common/base/assert.h"
#include "common/base/memory.h"

#define LAPS_NS (THRESHOLD("writeback.laps_ms", UINT64_C(1000), 0, 50) * NS_PER_MS)
#define LATE_LAPS_MAX 3
/* A sync of a batch of the usual maximum size keeps its turn, or it would wait for all other logs after each slice. */
#define ONE_TURN_BYTES (THRESHOLD("writeback.turn_bytes", UINT64_C(1100), 0, 4) << 10)
/* A slice that takes less had no dirty pages: the kernel has written them on its own. */
#define CLEAN_SLICE_NS UINT64_C(30000)

/* Exists from a sync's first turn until that sync starts. */
struct log_writeback {
    struct partition_log *log; /* NULL: it was closed while a slice was in flight */
    struct disk_turn turn;
    struct disk_grant grant; /* of the slice in flight; zeroed: there is none */
    int64_t base_offset;     /* of that slice's segment */
    uint64_t lap_left;       /* bytes */
    uint64_t written;        /* bytes, in all laps */
    uint64_t began_ns;
    unsigned late_laps;      /* that have ended after the time limit */
    bool ended;              /* the sync is next */
    /* The remaining fields belong to the worker while a slice is in flight. */
    struct env_job job;
    struct disk *disk;
    struct file *file;
    uint32_t from;
    uint32_t position; /* the end of what has been written back */
    uint32_t end;      /* clean slices are skipped up to here */
    uint32_t slice;
    uint64_t took_ns; /* the last slice */
    enum status status;
};

struct disk_queue *log_disk_queue(const struct partition_log *log)
{
    return log->env != NULL ? env_disk_queue(log->env, log->files.drive) : NULL;
}

static enum disk_class writeback_class(const struct partition_log *log)
{
    return log->sync.behind || log->config.durability != DURABILITY_FSYNC ? DISK_CLASS_CATCH_UP : DISK_CLASS_COMMIT;
}

uint32_t log_write_slice(const struct partition_log *log)
{
    const struct disk_queue *queue = log_disk_queue(log);

    return queue != NULL && log->config.durability == DURABILITY_FSYNC ? disk_queue_slice(queue, writeback_class(log))
                                                                       : 0;
}

static struct file *segment_written_file(const struct segment *segment)
{
    return segment->pinned != NULL ? segment->pinned : segment->slot.file;
}

/* The dirty bytes of the open segments that the next sync covers. *first is the oldest that has any, or NULL. */
static uint64_t writeback_dirty(const struct partition_log *log, struct segment **first)
{
    const size_t count = log->segment_count - (log->sync.wanted_end > log_active(log)->base_offset ? 0 : 1);
    uint64_t dirty = 0;

    *first = NULL;
    for (size_t i = count; i > 0 && log->segments[i - 1]->end_offset > log->sync.settled_end; i--) {
        struct segment *segment = log->segments[i - 1];

        if (segment_dirty_bytes(segment) > 0 && segment_written_file(segment) != NULL) {
            dirty += segment_dirty_bytes(segment);
            *first = segment;
        }
    }
    return dirty;
}

/* Slices end where those of the writes did, unless the rest is small enough for one. */
static uint32_t writeback_next_size(const struct log_writeback *writeback)
{
    const uint32_t left = writeback->end - writeback->position;

    return left <= writeback->slice ? left : writeback->slice - (writeback->position % writeback->slice);
}

static void writeback_work(struct env_job *job)
{
    struct log_writeback *writeback = CONTAINER_OF(job, struct log_writeback, job);

    do {
        const uint32_t size = writeback_next_size(writeback);
        const uint64_t began_ns = disk_clock_ns(writeback->disk);

        writeback->status = file_write_back(writeback->file, writeback->position, size);
        writeback->position += size;
        writeback->took_ns = disk_clock_ns(writeback->disk) - began_ns;
    } while (writeback->status == STATUS_OK && writeback->position < writeback->end &&
             writeback->took_ns < CLEAN_SLICE_NS);
}

static void writeback_note_slice(struct log_writeback *writeback)
{
    const struct partition_log *log = writeback->log;
    struct segment *segment = log->segments[log_segment_at(log, writeback->base_offset)];
    const uint32_t size = writeback->position - writeback->from;
    const uint64_t now_ns = env_now_ns(log->env);
    struct segment *first;

    /* Retention may have deleted the segment. */
    if (segment->base_offset == writeback->base_offset && writeback->position <= segment->size &&
        segment->size - writeback->position < segment->dirty) {
        segment->dirty = segment->size - writeback->position;
    }
    writeback->lap_left -= size < writeback->lap_left ? size : writeback->lap_left;
    writeback->written += size;
    if (writeback->lap_left == 0) {
        writeback->late_laps += now_ns - writeback->began_ns >= LAPS_NS ? 1 : 0;
        writeback->ended = writeback_dirty(log, &first) <= writeback->slice || writeback->late_laps >= LATE_LAPS_MAX;
    }
    if (log->offload.pace != NULL) {
        disk_load_note_slice(&log->offload.pace->load, now_ns - writeback->began_ns,
                             writeback_class(log) == DISK_CLASS_COMMIT, now_ns);
    }
}

static void writeback_done(struct env_job *job)
{
    struct log_writeback *writeback = CONTAINER_OF(job, struct log_writeback, job);
    struct partition_log *log = writeback->log;
    const struct disk_grant grant = writeback->grant;
    const uint64_t took_ns = writeback->took_ns;

    file_unref(writeback->file);
    writeback->grant = (struct disk_grant){0};
    if (log == NULL) {
        memory_free(writeback);
        disk_queue_end(grant, took_ns);
        return;
    }
    if (writeback->status != STATUS_OK) {
        log_fail(log, STATUS_IO);
    }
    writeback_note_slice(writeback);
    if (writeback->lap_left > 0 && writeback->written + writeback->lap_left <= ONE_TURN_BYTES) {
        disk_queue_keep_turn(grant, &writeback->turn);
    }
    disk_queue_end(grant, took_ns);
    log_sync_start(log);
}

static void writeback_start(struct disk_turn *turn)
{
    struct log_writeback *writeback = CONTAINER_OF(turn, struct log_writeback, turn);
    struct partition_log *log = writeback->log;
    struct disk_queue *queue = log_disk_queue(log);
    struct segment *segment;
    const uint64_t dirty = writeback_dirty(log, &segment);

    ASSERT(writeback->grant.queue == NULL && log->sync.job == NULL);
    if (segment == NULL || log->failure != STATUS_OK) {
        writeback->ended = true;
        log_sync_start(log);
        return;
    }
    writeback->slice = disk_queue_slice(queue, writeback_class(log));
    writeback->from = writeback->position = segment->size - segment_dirty_bytes(segment);
    writeback->end = segment->size;
    const uint32_t size = writeback_next_size(writeback);

    writeback->grant = disk_queue_begin(queue, writeback_class(log), size, dirty - size);
    writeback->base_offset = segment->base_offset;
    writeback->lap_left = writeback->lap_left > 0 ? writeback->lap_left : dirty;
    writeback->job = (struct env_job){.work = writeback_work, .done = writeback_done};
    writeback->file = file_ref(segment_written_file(segment));
    env_submit_to(log->env, ENV_LANE_SYNC, log->files.drive, &writeback->job);
}

static void writeback_enter(struct partition_log *log)
{
    struct disk_queue *queue = log_disk_queue(log);

    if (log->writeback == NULL) {
        log->writeback = memory_alloc(sizeof(*log->writeback));
        *log->writeback = (struct log_writeback){
            .log = log, .turn.start = writeback_start, .began_ns = env_now_ns(log->env), .disk = log->files.disk};
        list_init(&log->writeback->turn.link);
    }
    if (disk_queue_admits(queue, writeback_class(log))) {
        writeback_start(&log->writeback->turn);
    } else {
        disk_queue_wait(queue, &log->writeback->turn, writeback_class(log));
    }
}

bool log_writeback_is_active(const struct partition_log *log)
{
    return log->writeback != NULL && (log->writeback->grant.queue != NULL || !list_empty(&log->writeback->turn.link));
}

/* Whether the sync may write its bytes itself, which saves the workers a sleep. */
static bool writeback_is_needless(const struct partition_log *log, uint64_t dirty)
{
    const struct disk_queue *queue = log_disk_queue(log);
    const enum disk_class class = writeback_class(log);

    return dirty <= disk_queue_slice(queue, class) && disk_queue_admits_sync(queue, class, env_now_ns(log->env));
}

bool log_writeback_admits_sync(struct partition_log *log, struct disk_grant *grant)
{
    struct disk_queue *queue = log_disk_queue(log);
    const bool exempt = queue == NULL || (log->writeback != NULL && log->writeback->ended);
    struct segment *first;
    const uint64_t dirty = exempt ? 0 : writeback_dirty(log, &first);

    ASSERT(!log_writeback_is_active(log));
    *grant = (struct disk_grant){0};
    if (dirty > 0 && (dirty >= WINDOW_SYNC_BYTES || log->wal.window.busy)) {
        if (!writeback_is_needless(log, dirty)) {
            writeback_enter(log);
            return false;
        }
        *grant = disk_queue_begin(queue, writeback_class(log), (uint32_t)dirty, 0);
    }
    log_writeback_detach(log);
    return true;
}

/* The leader may hold up commits for a follower that is about to join the ISR. */
void log_writeback_review_class(struct partition_log *log)
{
    struct log_writeback *writeback = log->writeback;

    if (writeback != NULL && !list_empty(&writeback->turn.link) && writeback->turn.class != writeback_class(log)) {
        disk_queue_leave(log_disk_queue(log), &writeback->turn);
        writeback_enter(log);
    }
}

void log_writeback_detach(struct partition_log *log)
{
    struct log_writeback *writeback = log->writeback;

    log->writeback = NULL;
    if (writeback != NULL && writeback->grant.queue != NULL) {
        writeback->log = NULL; /* writeback_done frees it */
    } else if (writeback != NULL) {
        disk_queue_leave(log_disk_queue(log), &writeback->turn);
        memory_free(writeback);
    }
}

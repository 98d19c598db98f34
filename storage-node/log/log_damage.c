/* See log_damage.h. */
#include "storage-node/log/log_damage.h"

#include "common/base/assert.h"
#include "common/base/memory.h"
#include "common/env/bulk_job.h"
#include "storage-node/log/log_state.h"
#include "storage-node/log/segment/cold_read.h"
#include "storage-node/log/segment/first_mark.h"

#define SUSPECT_STEP_BYTES THRESHOLD("verify.suspect_step_bytes", 8U << 20, 100, 4000)
#define REINDEX_OPEN_MAX 8

/* One step of a verification. It carries all that it needs, because the log may be gone when it ends. */
struct check_job {
    struct env_job job;
    struct list link;          /* in the log's `checks` */
    struct partition_log *log; /* only for the loop; NULL: the log has left it */
    struct log_check *check;
    struct log_files files; /* with its own copy of the path */
    struct txn_index aborted;
    struct segment_verify verify;
    uint32_t bytes_max;
    struct file *cached; /* a reference to a suspect file, whose verified pages are evicted; or NULL */
    uint32_t first_crc;  /* to compare the segment with; FIRST_CRC_NONE after its first step */
    bool foreign;        /* the segment violates its first mark */
    bool disk_failed;    /* nothing can be read, so a repair would not help */
    enum status status;
};

/* The verification of a suspect segment. */
struct suspect_check {
    struct log_check check;
    struct partition_log *log; /* invalid once a step ends with CLOSED */
    int64_t base_offset;
    int64_t end_offset;
};

/* --- what is known --- */

void log_note_damage(struct partition_log *log, struct segment *segment)
{
    char path[DISK_PATH_MAX];

    log->integrity.met_damage = true;
    log_forget_positions(log);
    verified_bytes_reset(&segment->verified);
    segment->damage.wrong_epoch = false;
    log_mark_dirty(log, DIRTY_NAMES | DIRTY_SINCE_OPEN);
    /* After a failure, a reader or the scrub has to find the damage again after a restart. */
    segment_path(&log->files, segment->base_offset, SEGMENT_DAMAGED, "", path);
    (void)!(segment->damage.count > 0 ? path_probe(log->files.disk, path, FILE_WRITE | FILE_CREATE)
                                      : path_remove(log->files.disk, path));
}

const struct damaged_range *log_damage_from(const struct partition_log *log, int64_t offset)
{
    if (!log->integrity.met_damage) {
        return NULL;
    }
    for (size_t i = log_segment_at(log, offset); i < log->segment_count; i++) {
        const struct damaged_range *range = segment_damage_from(&log->segments[i]->damage, offset);

        if (range != NULL) {
            return range;
        }
    }
    return NULL;
}

bool partition_log_damage(const struct partition_log *log, struct log_damage *damage)
{
    struct log_damage sum = {0};

    for (size_t i = 0; log->integrity.met_damage && i < log->segment_count; i++) {
        const struct segment_damage *known = &log->segments[i]->damage;
        const struct damaged_range *first = segment_damage_from(known, log->log_start);

        if (first == NULL) {
            continue;
        }
        if (sum.ranges == 0) {
            sum.from = first->from > log->log_start ? first->from : log->log_start;
            sum.segment = log->segments[i]->base_offset;
            sum.kind = first->kind;
        }
        sum.to = known->ranges[known->count - 1].to;
        sum.ranges += (uint32_t)(known->ranges + known->count - first);
    }
    if (damage != NULL && sum.ranges > 0) {
        *damage = sum;
    }
    return sum.ranges > 0;
}

bool partition_log_truncation_meets_damage(const struct partition_log *log, int64_t offset)
{
    const int64_t base_offset = log->segments[log_segment_at(log, offset)]->base_offset;
    const int64_t from = base_offset < offset ? base_offset : offset - 1;
    const struct damaged_range *range = log_damage_from(log, from > log->log_start ? from : log->log_start);

    return offset > log->log_start && range != NULL && range->from < offset;
}

bool log_damage_precedes(const struct partition_log *log, int64_t offset_min, int64_t offset)
{
    const struct damaged_range *range = offset > offset_min ? log_damage_from(log, offset - 1) : NULL;

    return range != NULL && range->from < offset;
}

bool partition_log_guesses_epoch_start(const struct partition_log *log, int64_t offset)
{
    return log->integrity.guessed_epoch && log_damage_precedes(log, log->log_start, offset);
}

bool partition_log_damage_stops_follower(const struct partition_log *log, int64_t offset)
{
    return log_damage_precedes(log, log->log_start, offset + 1) || partition_log_guesses_epoch_start(log, offset);
}

bool partition_log_doubts_producers(const struct partition_log *log)
{
    return log->integrity.opened_damaged && partition_log_damage(log, NULL);
}

int64_t partition_log_repair_offset(const struct partition_log *log)
{
    struct log_damage damage = {0};
    const bool damaged = partition_log_damage(log, &damage);

    ASSERT(damaged);
    /* Compaction may have removed earlier records because of what it read in the damaged segment. */
    return damage.segment < log->compacted.state.compacted_end ? log->segments[0]->base_offset : damage.segment;
}

void partition_log_watch_damage(struct partition_log *log, void (*changed)(void *context))
{
    log->integrity.changed = changed;
    log_check_suspects(log); /* from the time when the log was detached */
}

enum status log_leave_suspects(struct partition_log *log, enum status status)
{
    char path[DISK_PATH_MAX];
    enum status result = status == STATUS_TRUNCATED ? STATUS_CORRUPT : status;

    for (size_t i = 0; i < log->segment_count && status != STATUS_OK; i++) {
        const struct segment_damage *damage = &log->segments[i]->damage;

        if (status == STATUS_IO ? damage->read_failed : damage->suspect) {
            segment_path(&log->files, log->segments[i]->base_offset, SEGMENT_DAMAGED, "", path);
            (void)!path_probe(log->files.disk, path, FILE_WRITE | FILE_CREATE);
            result = status == STATUS_IO ? STATUS_CORRUPT : result;
        }
    }
    return result;
}

/* --- aborted transaction indexes --- */

static size_t log_first_damaged_index(const struct partition_log *log)
{
    size_t i = 0;

    while (i < log->segment_count && log->segments[i]->aborted.state != TXN_INDEX_DAMAGED) {
        i++;
    }
    return i;
}

bool partition_log_needs_reindex(const struct partition_log *log)
{
    return log->integrity.met_damage && log_first_damaged_index(log) < log->segment_count;
}

/* Replays the batches from `offset` on, which lists the transactions that they complete. A replay across damage misses
 * markers and would leave their transactions open for ever, so the log then keeps the producer state that it has. */
static enum status log_replay_transactions(struct partition_log *log, int64_t offset)
{
    if (log_damage_from(log, 0) == NULL) {
        return log_load_producers(log, offset);
    }
    const struct producer_state producers = log->producers;
    const struct log_saved saved = log->saved;
    const bool skipped_damage = log->integrity.skipped_damage;

    producer_state_init(&log->producers);
    const enum status status = log_load_producers(log, offset);

    producer_state_deinit(&log->producers);
    log->producers = producers;
    log->saved = saved;
    log->integrity.skipped_damage = skipped_damage;
    return status;
}

enum status log_reindex(struct partition_log *log)
{
    const size_t first = log_first_damaged_index(log);

    if (first == log->segment_count) {
        return STATUS_OK;
    }
    enum status status = log_replay_transactions(log, log->segments[first]->base_offset);

    for (size_t i = first; i < log->segment_count && status == STATUS_OK; i++) {
        struct segment *segment = log->segments[i];
        const bool had_files = segment->aborted.count > 0 || segment->aborted.has_check;

        if (segment->aborted.state == TXN_INDEX_DAMAGED) {
            status = log_renew_aborted(log, segment);
            log->integrity.reindexed += segment->damage.count == 0 && (had_files || segment->aborted.count > 0) ? 1 : 0;
        }
    }
    return status == STATUS_OK ? log_sync_names(&log->files) : status;
}

enum status partition_log_reindex(struct partition_log *log)
{
    ASSERT(log->env == NULL);
    log->files.cache = file_cache_create(log->files.disk, REINDEX_OPEN_MAX);
    const enum status status = log_leave_suspects(log, log_reindex(log));

    log_destroy_cache(log);
    return status;
}

uint32_t partition_log_take_reindexed(struct partition_log *log)
{
    const uint32_t count = log->integrity.reindexed;

    log->integrity.reindexed = 0;
    return count;
}

/* --- verification --- */

static void check_work(struct env_job *base)
{
    struct check_job *job = CONTAINER_OF(base, struct check_job, job);
    const uint32_t start = job->verify.position;

    job->status = segment_verify(&job->files, &job->verify, job->bytes_max);
    job->foreign = first_mark_is_violated(&job->files, job->verify.base_offset, job->first_crc);
    bool unreadable = job->status == STATUS_IO;

    for (uint32_t i = 0; i < job->verify.found.count; i++) {
        unreadable |= job->verify.found.ranges[i].kind == DAMAGE_UNREADABLE;
    }
    job->disk_failed = unreadable && log_disk_is_unreadable(&job->files);
    if (job->cached != NULL) {
        /* The reader may have met damage that only the page cache has. */
        file_evict(job->cached, start, job->verify.position - start);
        file_unref(job->cached);
    }
}

/* Records what the step has found in `segment`. Returns whether the log's owner has to know. */
static bool check_record(const struct check_job *job, struct segment *segment)
{
    const struct segment_verify *verify = &job->verify;
    struct partition_log *log = job->log;
    const uint32_t end = verify->position == segment->size ? UINT32_MAX : verify->position;
    /* The batches of an outdated segment are intact, so no verification can refute that damage. */
    const bool outdated = segment->damage.count > 0 && segment->damage.ranges[0].kind == DAMAGE_OUTDATED;
    const bool was_intact = log_damage_from(log, log->log_start) == NULL;
    bool changed = !outdated && segment_damage_update(&segment->damage, &verify->found, job->check->position, end);

    if (job->foreign && !outdated) {
        segment_damage_outdate(&segment->damage, segment->base_offset, segment->end_offset, segment->size);
        changed = true;
    }
    if (changed) {
        (void)log_recreate_directory(log);
        log_note_damage(log, segment);
    }
    if (changed && was_intact) {
        log->integrity.present_end = 0; /* files are rarely deleted alone, so maintenance looks for all of them */
    }
    /* The rebuild of an index replays the producers too, and so takes in batches that have become readable again. */
    const bool recovered = segment->damage.count == 0 && log->integrity.skipped_damage;

    if (verify->index_wrong || (changed && (recovered || segment->aborted.state == TXN_INDEX_PARTIAL))) {
        log->integrity.met_damage = true;
        segment->aborted.state = TXN_INDEX_DAMAGED;
    }
    if (verify->index_wrong || (job->status == STATUS_END && !segment->aborted.has_check)) {
        txn_index_save(&log->files, &segment->aborted, true);
        log_mark_dirty(log, segment->aborted.check_written ? DIRTY_SINCE_OPEN : 0);
    }
    return changed || verify->index_wrong;
}

static void check_done(struct env_job *base)
{
    struct check_job *job = CONTAINER_OF(base, struct check_job, job);
    struct partition_log *log = job->log;
    struct log_check *check = job->check;
    enum status status = job->status == STATUS_END ? STATUS_OK : job->status;

    check->bytes = job->verify.position - check->position;
    if (log != NULL && job->disk_failed) {
        status = STATUS_IO;
        log_fail(log, status);
    }
    if (log != NULL && status == STATUS_OK && log->failure == STATUS_OK) {
        struct segment *segment = log->segments[log_segment_at(log, job->verify.base_offset)];

        if (segment->check_id == check->file_id) {
            const bool changed = check_record(job, segment);

            check->offset = job->status == STATUS_END ? job->verify.end_offset : job->verify.next_offset;
            check->position = job->verify.position;
            check->epoch = job->verify.epoch;
            if (changed && log->integrity.changed != NULL) {
                log->integrity.changed(log->failed_context); /* which may detach the log */
            }
        }
    }
    status = job->log != NULL ? status : STATUS_CLOSED;
    list_remove(&job->link);
    segment_damage_clear(&job->verify.found);
    txn_index_clear(&job->aborted);
    memory_free(job->files.directory);
    memory_free(job);
    check->resume_offset = check->offset;
    check->done(check, status);
}

static void check_start(struct partition_log *log, struct segment *segment, struct log_check *check, bool suspect)
{
    struct check_job *job = memory_alloc_zero(1, sizeof(*job));
    const int32_t epoch = epoch_cache_latest(&log->epochs);
    const int32_t epoch_before = epoch_cache_of(&log->epochs, segment->base_offset - 1);

    if (segment->check_id == 0) {
        segment->check_id = file_slot_id(log->files.cache, &(struct file_slot){0});
    }
    if (check->file_id != segment->check_id || check->offset != check->resume_offset) {
        check->file_id = segment->check_id;
        check->position = 0;
        check->epoch = epoch_cache_of(&log->epochs, segment->base_offset);
    }
    job->job = (struct env_job){.work = check_work, .done = check_done};
    job->log = log;
    job->check = check;
    job->files = (struct log_files){.disk = log->files.disk, .directory = partition_log_copy_directory(log)};
    job->aborted = txn_index_copy(&segment->aborted);
    job->bytes_max = check->bytes_max;
    job->first_crc = check->position == 0 ? segment->first_crc : FIRST_CRC_NONE;
    job->cached = suspect && segment->slot.file != NULL ? file_ref(segment->slot.file) : NULL;
    job->verify = (struct segment_verify){.base_offset = segment->base_offset,
                                          .end_offset = segment->end_offset,
                                          .size = segment->size,
                                          .epoch_end = epoch < INT32_MAX ? epoch + 1 : 0,
                                          .aborted = job->aborted.state != TXN_INDEX_PARTIAL ? &job->aborted : NULL,
                                          .position = check->position,
                                          .next_offset = check->offset,
                                          .starts_epoch = check->epoch > epoch_before,
                                          .epoch = check->epoch};
    list_append(&log->integrity.checks, &job->link);
    if (suspect) {
        env_submit_to(log->env, check->lane, log->files.drive, &job->job); /* readers wait for the result */
    } else {
        bulk_job_submit(log->env,
                        (struct bulk_work){.lane = check->lane, .drive = log->files.drive, .class = DISK_CLASS_SCRUB},
                        &job->job);
    }
}

static bool log_can_check(const struct partition_log *log)
{
    return log->env != NULL && log->failure == STATUS_OK && !log->stopping;
}

bool partition_log_check(struct partition_log *log, struct log_check *check)
{
    const int64_t offset = check->offset > log->log_start ? check->offset : log->log_start;

    for (size_t i = log_segment_at(log, offset); log_can_check(log) && i < log->segment_count; i++) {
        if (log->segments[i]->end_offset > offset) {
            check_start(log, log->segments[i], check, false);
            return true;
        }
    }
    return false;
}

void log_checks_detach(struct partition_log *log)
{
    while (!list_empty(&log->integrity.checks)) {
        LIST_ENTRY(list_take_first(&log->integrity.checks), struct check_job, link)->log = NULL;
    }
    for (size_t i = 0; i < log->segment_count; i++) {
        log->segments[i]->damage.read_failed = false; /* see log_leave_suspects */
    }
    log->integrity.checks_suspect = false;
}

/* --- suspects --- */

static void suspect_step_done(struct log_check *check, enum status status)
{
    struct suspect_check *suspect = CONTAINER_OF(check, struct suspect_check, check);
    struct partition_log *log = suspect->log;

    if (status == STATUS_CLOSED || !log_can_check(log)) {
        memory_free(suspect);
        return;
    }
    struct segment *segment = log->segments[log_segment_at(log, suspect->base_offset)];

    if (status == STATUS_OK && segment->check_id == check->file_id) {
        if (check->offset < suspect->end_offset) {
            check_start(log, segment, check, true);
            return;
        }
        segment->damage.suspect = false;
        segment->damage.verified = true;
    }
    memory_free(suspect);
    log->integrity.checks_suspect = false;
    if (status == STATUS_OK) {
        log_check_suspects(log); /* after a failure, the next reader or maintenance does */
    }
}

void log_check_suspects(struct partition_log *log)
{
    for (size_t i = 0; i < log->segment_count && log_can_check(log) && !log->integrity.checks_suspect; i++) {
        struct segment *segment = log->segments[i];

        if (segment->damage.suspect) {
            struct suspect_check *suspect = memory_alloc(sizeof(*suspect));

            *suspect = (struct suspect_check){
                .check = {.bytes_max = SUSPECT_STEP_BYTES, .lane = ENV_LANE_BACKGROUND, .done = suspect_step_done},
                .log = log,
                .base_offset = segment->base_offset,
                .end_offset = segment->end_offset};
            log->integrity.checks_suspect = true;
            check_start(log, segment, &suspect->check, true);
        }
    }
}

void partition_log_suspect(struct partition_log *log, int64_t offset)
{
    struct segment *segment = log->segments[log_segment_at(log, offset)];

    if (offset >= segment->base_offset && offset < segment->end_offset) {
        segment->damage.suspect = true;
        log_check_suspects(log);
    }
}

enum status log_read_failed(struct partition_log *log, struct segment *segment, enum status status)
{
    if (status == STATUS_COLD && !cold_reads_await_task(log->files.cold)) {
        log_note_uncached(log, segment);
    }
    if (status != STATUS_CORRUPT && status != STATUS_TRUNCATED && status != STATUS_IO) {
        return status;
    }
    segment->damage.suspect = true;
    log_check_suspects(log);
    return status == STATUS_IO ? status : STATUS_CORRUPT;
}

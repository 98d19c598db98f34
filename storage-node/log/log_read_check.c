/* A look-up returns only bytes that this process has written or verified since they entered the page cache. For any
 * others it ends with COLD, and a worker loads and verifies them (docs/decisions/0071-damage.md).
 *
 * The kernel reports no eviction, and one missing page makes it read ahead over others. So a segment forgets all that
 * it knows when any of its pages is found missing. It also does so once a minute, because another program may have
 * loaded evicted pages again. */
#include "common/base/assert.h"
#include "common/base/integers.h"
#include "common/base/memory.h"
#include "storage-node/log/log_damage.h"
#include "storage-node/log/log_state.h"
#include "storage-node/log/segment/backfill.h"
#include "storage-node/log/segment/cold_read.h"
#include "storage-node/log/slice_verify.h"

#define VERIFIED_MS THRESHOLD("log.verified_ms", 60000, 500, 3000)
/* How far the kernel may read beyond what it was asked for. */
#define KERNEL_AHEAD_BYTES (32U << 20)
/* For a sequential reader, a worker verifies about so many further slices, within these limits. */
#define AHEAD_SLICES 3
#define AHEAD_BYTES_MIN THRESHOLD("log.ahead_bytes", 256U << 10, 1, 2000)
#define AHEAD_BYTES_MAX (3U << 20)

/* It carries all that it needs, because the log may be gone when it ends. */
struct verification {
    struct cold_task task;
    struct env *env;
    struct verified_ranges *ranges; /* a reference */
    struct slice_verify verify;     /* with a copy of the epochs, and a reference to the file until it has ended */
    uint64_t slice_position;        /* of the slice that waits for it */
    bool repeated;                  /* an earlier one for that slice was in vain */
    int64_t ended_ms;
    enum status status;
};

/* --- what is known --- */

static void segment_forget_below(const struct partition_log *log, struct segment *segment, uint32_t position)
{
    segment->verified.written_from = position;
    segment->verified.expiry_ms = log_clock_ms(log) + VERIFIED_MS;
    if (segment->verified.ranges != NULL) {
        segment->verified.ranges->count = 0;
    }
}

void log_note_uncached(const struct partition_log *log, struct segment *segment)
{
    if (segment->slot.file != NULL) {
        (void)file_take_miss(segment->slot.file);
    }
    segment_forget_below(log, segment, segment->size);
}

void log_expire_verified(const struct partition_log *log, struct segment *segment, uint32_t position)
{
    if (log_clock_ms(log) >= segment->verified.expiry_ms) {
        segment_forget_below(log, segment, position);
    }
}

void log_reset_verified(struct partition_log *log)
{
    for (size_t i = 0; i < log->segment_count; i++) {
        verified_bytes_reset(&log->segments[i]->verified);
    }
}

static struct verified_range range_empty_at(const struct log_slice *slice)
{
    return (struct verified_range){(uint32_t)slice->position, (uint32_t)slice->position, slice->first_offset};
}

/* The intact batches among which the slice begins; an empty range if its first batch is not known. */
static struct verified_range segment_known_at(const struct segment *segment, const struct log_slice *slice)
{
    const struct verified_range *found = verified_ranges_from(segment->verified.ranges, (uint32_t)slice->position);
    const struct verified_range known = found != NULL && found->start <= slice->position ? *found
                                                                                         : range_empty_at(slice);

    return known.end >= segment->verified.written_from
               ? (struct verified_range){known.start, segment->size, segment->end_offset}
               : known;
}

/* The batches from `position` up to the next known damage. */
static struct verified_range segment_undamaged_from(const struct segment *segment, uint32_t position)
{
    for (uint32_t i = 0; i < segment->damage.count; i++) {
        const struct damaged_range *damaged = &segment->damage.ranges[i];

        if (damaged->end_position > position) {
            return (struct verified_range){position, damaged->position > position ? damaged->position : position,
                                           damaged->from};
        }
    }
    return (struct verified_range){position, segment->size, segment->end_offset};
}

/* Whether the known bytes that a read of [start, end) may touch are still cached. It would bring the others back from
 * the device unnoticed. */
static bool segment_known_is_cached(const struct segment *segment, struct file *file, uint32_t start, uint32_t end)
{
    const struct verified_bytes *known = &segment->verified;
    const uint32_t reach = segment->size - end > KERNEL_AHEAD_BYTES ? end + KERNEL_AHEAD_BYTES : segment->size;
    const struct verified_range *range = verified_ranges_from(known->ranges, start);

    for (; range != NULL && range->start < reach; range = verified_ranges_from(known->ranges, range->end)) {
        const uint32_t from = range->start > start ? range->start : start;

        if (!file_is_cached(file, from, (range->end < reach ? range->end : reach) - from)) {
            return false;
        }
    }
    return known->written_from >= reach || file_is_cached(file, known->written_from, reach - known->written_from);
}

/* --- verifications --- */

static void verification_work(struct env_job *job)
{
    struct verification *verification = CONTAINER_OF(job, struct verification, task.job);
    struct slice_verify *verify = &verification->verify;

    backfill_survey(verify->file, verify->intact.end, verify->wanted_end - verify->intact.end);
    verification->status = slice_verify(verify);
}

static void verification_done(struct env_job *job)
{
    struct verification *verification = CONTAINER_OF(job, struct verification, task.job);

    verified_ranges_add(verification->ranges, verification->verify.intact);
    verification->ended_ms = (int64_t)(env_now_ns(verification->env) / NS_PER_MS);
    file_unref(verification->verify.file);
    verification->verify.file = NULL;
}

static void verification_free(struct cold_task *task)
{
    struct verification *verification = CONTAINER_OF(task, struct verification, task);

    file_unref(verification->verify.file);
    epoch_cache_deinit(&verification->verify.epochs);
    verified_ranges_unref(verification->ranges);
    memory_free(verification);
}

/* For the batches after `known` that begin below `end`, where no damage is known. */
static struct verification *verification_create(struct partition_log *log, struct segment *segment, struct file *file,
                                                struct verified_range known, uint32_t end)
{
    struct verification *verification = memory_alloc(sizeof(*verification));

    *verification = (struct verification){
        .task = {.job = {.work = verification_work, .done = verification_done}, .release = verification_free},
        .env = log->env,
        .ranges = verified_ranges_ref(&segment->verified),
        .verify = {.file = file_ref(file),
                   .wanted_end = end,
                   .limit = segment_undamaged_from(segment, known.end).end,
                   .end_offset = segment->end_offset,
                   .intact = {known.end, known.end, known.next_offset}}};
    /* The epoch cache has dropped the higher epochs of a log whose epochs descend, so segment_verify overrules it. */
    const bool overruled = segment->damage.wrong_epoch && segment->damage.verified;

    for (uint32_t i = 0; i < log->epochs.count && !overruled; i++) {
        (void)epoch_cache_start(&verification->verify.epochs, log->epochs.starts[i].epoch,
                                log->epochs.starts[i].offset);
    }
    if (!segment_known_is_cached(segment, file, known.end, end)) {
        log_note_uncached(log, segment);
    }
    return verification;
}

/* Returns its status, and makes sure that no verdict from before a wrong epoch excuses that epoch. */
static enum status verification_report(const struct verification *verification, struct segment *segment)
{
    if (verification->verify.wrong_epoch && !segment->damage.wrong_epoch) {
        segment->damage.wrong_epoch = true;
        segment->damage.verified = false;
    }
    return verification->status;
}

/* --- slices --- */

/* CORRUPT if nothing remains. In a shortened file, the slice loses only offsets. */
static enum status slice_end_with(struct log_slice *slice, struct verified_range range)
{
    ASSERT(range.start <= slice->position && slice->position <= range.end);
    if (range.end <= slice->position + slice->size) {
        slice->size = (size_t)(range.end - slice->position);
        slice->next_offset = int64_min(slice->next_offset, range.next_offset);
    }
    return slice->size > 0 ? STATUS_OK : STATUS_CORRUPT;
}

/* The last verification for which this look-up has waited at the slice's position; NULL: none, or too long ago. */
static const struct verification *log_own_verification(const struct partition_log *log, const struct segment *segment,
                                                       const struct log_slice *slice)
{
    for (struct cold_task *task = log->files.cold->tasks; task != NULL; task = task->next) {
        const struct verification *own = CONTAINER_OF(task, struct verification, task);

        if (own->ranges == segment->verified.ranges && own->slice_position == slice->position &&
            own->verify.file == NULL && log_clock_ms(log) < own->ended_ms + VERIFIED_MS) {
            return own;
        }
    }
    return NULL;
}

static uint32_t slice_ahead_end(const struct segment *segment, const struct log_slice *slice)
{
    const int64_t ahead = int64_min(int64_max(AHEAD_SLICES * (int64_t)slice->size, AHEAD_BYTES_MIN), AHEAD_BYTES_MAX);

    return (uint32_t)int64_min((int64_t)(slice->position + slice->size) + ahead,
                               segment_undamaged_from(segment, (uint32_t)slice->position).end);
}

static enum status log_verify_on_worker(struct partition_log *log, struct segment *segment, struct log_slice *slice,
                                        struct verified_range known, bool sequential)
{
    const struct verification *own = log_own_verification(log, segment, slice);
    const uint32_t end = (uint32_t)(slice->position + slice->size);

    /* A failure after the slice is left for the read that reaches it. */
    if (own != NULL && own->status != STATUS_OK && own->verify.intact.end < end) {
        return verification_report(own, segment);
    }
    /* The second result counts even if the page cache has not kept the bytes, so that every read ends. */
    if (own != NULL && own->repeated) {
        return slice_end_with(slice, own->verify.intact);
    }
    struct verification *verification =
        verification_create(log, segment, slice->file, own != NULL ? range_empty_at(slice) : known,
                            sequential ? slice_ahead_end(segment, slice) : end);

    verification->slice_position = slice->position;
    verification->repeated = own != NULL;
    cold_reads_add_task(log->files.cold, slice->file, &verification->task);
    return STATUS_COLD;
}

static enum status log_verify_now(struct partition_log *log, struct segment *segment, const struct log_slice *slice,
                                  struct verified_range known)
{
    struct verification *verification =
        verification_create(log, segment, slice->file, known, (uint32_t)(slice->position + slice->size));

    verification->status = slice_verify(&verification->verify);
    verified_ranges_add(verification->ranges, verification->verify.intact);
    const enum status status = verification_report(verification, segment);

    verification_free(&verification->task);
    return status;
}

enum status log_check_slice(struct partition_log *log, struct segment *segment, struct log_slice *slice,
                            uint64_t device_reads, bool sequential)
{
    if (file_take_suspicion(slice->file) ||
        slice_end_with(slice, segment_undamaged_from(segment, (uint32_t)slice->position)) != STATUS_OK) {
        return STATUS_CORRUPT;
    }
    const bool header_only = log->integrity.verification == VERIFY_NOTHING;
    const bool cold = !header_only && cold_slice(slice);

    /* A fast device can complete a read that was not to wait, which then reports no miss. */
    if (file_take_miss(slice->file) || disk_device_reads(log->files.disk) != device_reads || segment->damage.suspect) {
        log_note_uncached(log, segment);
    }
    log_expire_verified(log, segment, segment->size);
    if (header_only) {
        return STATUS_OK;
    }
    const struct verified_range known = segment_known_at(segment, slice);

    if (known.end >= slice->position + slice->size) {
        return STATUS_OK;
    }
    if (log->files.cold == NULL || (log->integrity.verification == VERIFY_AT_ONCE && !cold)) {
        return log_verify_now(log, segment, slice, known);
    }
    return log_verify_on_worker(log, segment, slice, known, sequential || known.start < slice->position);
}

enum status log_confirm_place(struct partition_log *log, struct segment *segment, const struct batch_place *place)
{
    struct batch_header next = {.base_offset = segment->end_offset};
    const uint32_t end = place->position + place->size;
    const enum status status = end < segment->size ? segment_read_header(&log->files, segment, end, &next) : STATUS_END;

    if (status != STATUS_OK && status != STATUS_END) {
        return status;
    }
    if (place->last_offset >= next.base_offset || place->last_offset >= segment->end_offset) {
        segment->damage.suspect = true;
        return STATUS_CORRUPT;
    }
    return STATUS_OK;
}

void partition_log_verify_reads(struct partition_log *log, enum read_verification verification)
{
    log->integrity.verification = verification;
}

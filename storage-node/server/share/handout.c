/* See handout.h. */
#include "storage-node/server/share/handout.h"

#include "common/base/integers.h"
#include "common/base/memory.h"
#include "common/env/disk.h"
#include "common/wire/error.h"
#include "storage-node/log/segment/batch_cursor.h"
#include "storage-node/log/slice_verify.h"
#include "storage-node/server/share/share_read.h"
#include "storage-node/server/share/window/repack.h"

/* A hand-out takes no further slice beyond this size, which bounds the memory of repacking. */
#define GATHER_BYTES_MAX THRESHOLD("share.gather_bytes", 4 * 1024 * 1024, 100, 5000)
/* Sending so few bytes costs less than rebuilding their batches. */
#define REPACK_BYTES_MIN THRESHOLD("share.repack_bytes", 32 * 1024, 0, 300)

/* A hand-out in the making. */
struct draft {
    struct share_partition *share;
    struct share_item *item;
    int64_t allowed; /* records that its share of the locks still permits */
    int64_t covered; /* the slices hold the offsets up to here; -1: there are none */
    bool refused;    /* there are records, but the request has no room for them */
    /* With pacing; else 0. */
    int64_t budget_ns;
    int64_t record_ns; /* the cost of a record, by the member's pace */
};

/* Takes up to `wanted` of the records that the request has left. Its other shards do the same concurrently. */
static int64_t demand_claim(struct share_demand *demand, int64_t wanted)
{
    long long left = atomic_load(&demand->records_left);

    while (left > 0 && !atomic_compare_exchange_weak(&demand->records_left, &left, left - int64_min(left, wanted))) {
    }
    return int64_min(left, wanted);
}

/* What the record at `offset` costs of the request's budget of work. 0 without pacing. */
static int64_t draft_cost_ns(const struct draft *draft, int64_t offset)
{
    const int64_t least_ns = draft->budget_ns / window_fetch_limit(&draft->share->window, offset);

    return draft->record_ns > least_ns ? draft->record_ns : least_ns;
}

/* How many of the `wanted` records from `offset` on fit into the budget, if `spent_ns` of it are gone. */
static int64_t draft_affordable(const struct draft *draft, int64_t offset, int64_t wanted, int64_t spent_ns)
{
    return draft->budget_ns > 0 ? int64_min(wanted, (draft->budget_ns - spent_ns) / draft_cost_ns(draft, offset))
                                : wanted;
}

/* Takes the work of up to `wanted` records from the budget, like demand_claim. Returns their number, or at most 0. */
static int64_t draft_claim_work(const struct draft *draft, int64_t offset, int64_t wanted)
{
    atomic_llong *work_ns = &draft->item->demand->work_ns;
    long long spent_ns = atomic_load(work_ns);
    int64_t count;

    do {
        count = draft_affordable(draft, offset, wanted, spent_ns);
    } while (count > 0 &&
             !atomic_compare_exchange_weak(work_ns, &spent_ns, spent_ns + count * draft_cost_ns(draft, offset)));
    return count;
}

static struct handout *draft_handout(struct draft *draft)
{
    struct share_item *item = draft->item;
    const struct share_partition *share = draft->share;

    if (item->handout == NULL) {
        item->handout = memory_alloc_zero(1, sizeof(*item->handout));
        item->handout->item = item;
        item->handout->locked_until_ns =
            share->time.now_ns + (uint64_t)share->config.record_lock_duration_ms * NS_PER_MS;
        item->handout->sieve.records_max = (size_t)share->partition->topic->config.max_decompressed_message_bytes;
        buffer_init(&item->handout->repacked);
    }
    return item->handout;
}

/* Takes over the slice's file reference. */
static void draft_add_slice(struct draft *draft, struct log_slice *slice)
{
    struct handout *handout = draft_handout(draft);
    struct log_slice *previous = handout->slice_count > 0 ? &handout->slices[handout->slice_count - 1] : NULL;

    if (previous != NULL && previous->file == slice->file && previous->position + previous->size == slice->position) {
        previous->size += slice->size;
        previous->next_offset = slice->next_offset;
        file_unref(slice->file);
    } else {
        handout->slices[handout->slice_count++] = *slice;
    }
    handout->size += slice->size;
    draft->covered = slice->next_offset - 1;
    atomic_fetch_sub(&draft->item->demand->bytes_left, (long long)slice->size);
    *slice = (struct log_slice){0};
}

static void draft_add_range(struct draft *draft, struct share_range range)
{
    struct handout *handout = draft_handout(draft);
    struct range_list *acquired = &handout->sieve.acquired;

    draft->allowed -= range.last - range.first + 1;
    handout->record_count += range.last - range.first + 1;
    range_list_add(acquired, range);
    handout->ranges = acquired->items;
    handout->range_count = acquired->count;
}

/* Finds a slice for records that the hand-out's slices do not hold. False: it has to end here. */
static bool draft_read(struct draft *draft, int64_t first, int64_t last, struct read_result *read)
{
    struct share_item *item = draft->item;
    const struct handout *handout = item->handout;
    /* As in a Fetch, the first batch of a response is sent whatever its size. */
    const bool first_of_response = atomic_load(&item->demand->records_left) == item->demand->max_records;
    int64_t room = atomic_load(&item->demand->bytes_left);

    if (handout != NULL) {
        room = int64_min(room, GATHER_BYTES_MAX - (int64_t)handout->size);
        room = handout->slice_count < HANDOUT_SLICES_MAX ? room : 0;
    }
    partition_note_position(draft->share->partition, draft->share->owner, first);
    if (room <= 0 && !first_of_response) {
        draft->refused = true;
        return false;
    }
    if (share_read(draft->share, first, last, room > 0 ? (size_t)room : 0, READ_UNCOMMITTED, item->impatient, read) !=
        READ_OK) {
        /* A failure of the store is reported when the fetch's wait ends. Otherwise its client would ask in a loop. */
        draft->refused = read->error != ERROR_NONE && !item->impatient &&
                         first < partition_log_start_offset(draft->share->partition->log);
        item->error = handout == NULL && !draft->refused ? read->error : ERROR_NONE;
        return false;
    }
    /* A damaged batch header can end the slice before `first`, which would reverse the acquired range. */
    if (read->slice.size > 0 && read->slice.next_offset <= first) {
        item->error = handout == NULL ? ERROR_KAFKA_STORAGE_ERROR : ERROR_NONE;
        return false;
    }
    draft->refused = !first_of_response && (int64_t)read->slice.size > room;
    return !draft->refused;
}

/* Acquires the first records of `next`, up to `last` and beyond if that finishes a batch. `slice` holds them, unless
 * it is empty because the hand-out does already. */
static bool draft_acquire(struct draft *draft, struct share_range next, int64_t last, bool whole_batches,
                          struct log_slice *slice)
{
    struct share_partition *share = draft->share;
    struct share_demand *demand = draft->item->demand;
    const int64_t batch_last = int64_min(next.last, slice->size > 0 ? slice->next_offset - 1 : draft->covered);
    const int64_t wanted = int64_min(last, batch_last) - next.first + 1;
    const int64_t cost_ns = draft_cost_ns(draft, next.first);
    const int64_t affordable = draft_claim_work(draft, next.first, wanted);
    const int64_t claimed = affordable > 0 ? demand_claim(demand, affordable) : 0;
    const bool alone = demand->max_records == 1 || cost_ns == draft->budget_ns;

    if (claimed == 0) {
        draft->refused = true;
        return false;
    }
    next.last = whole_batches && claimed == wanted && batch_last - next.first < draft->allowed
                    ? batch_last
                    : next.first + claimed - 1;
    if (slice->size > 0) {
        draft_add_slice(draft, slice);
    }
    if (next.first == share->window.end) {
        window_admit(&share->window, next.last, SHARE_READY);
    }
    window_acquire(&share->window, &next, demand->session, alone, &share->time);
    draft_add_range(draft, next);
    draft->item->handout->claimed += claimed;
    draft->item->handout->claimed_ns += affordable * cost_ns;
    return true;
}

/* Records that need no inspection go straight from the log to a member. */
static bool draft_next_untouched(struct draft *draft, struct share_range *next)
{
    const struct share_partition *share = draft->share;
    const struct share_item *item = draft->item;

    *next = (struct share_range){share->window.end, share_partition_readable_end(share) - 1, 1, SHARE_CAUSE_NONE};
    if (next->first > next->last || share_partition_inspects(share) || window_room(&share->window) == 0 ||
        share->partition->topic->config.delivery_headers_enable) {
        return false;
    }
    draft->refused = item->demand->min_bytes > 1 && !item->impatient && item->handout == NULL &&
                     next->first >= partition_log_start_offset(share->partition->log) &&
                     partition_log_bytes_between(share->partition->log, next->first, next->last + 1) <
                         (uint64_t)item->demand->min_bytes;
    return !draft->refused;
}

/* Suspect records get a hand-out of their own, which may be a single record. They take turns with the others, so that
 * neither kind holds up the other. */
static bool draft_next(struct draft *draft, struct share_range *next, bool *suspect)
{
    struct share_partition *share = draft->share;
    const bool empty = draft->item->handout == NULL;

    *suspect = empty && !share->suspects_wait && window_next(&share->window, SHARE_SUSPECT, &share->time, next);
    if (*suspect || window_next(&share->window, SHARE_READY, &share->time, next) || draft_next_untouched(draft, next)) {
        return true;
    }
    *suspect = empty && window_next(&share->window, SHARE_SUSPECT, &share->time, next);
    return *suspect;
}

/* Adds one range, or passes a hole. Returns whether the hand-out may go on. */
static bool draft_extend(struct draft *draft)
{
    struct share_partition *share = draft->share;
    const struct share_item *item = draft->item;
    const struct handout *handout = item->handout;
    const int64_t end = share->partition->high_watermark;
    const int64_t wanted = int64_min(draft->allowed, atomic_load(&item->demand->records_left));
    struct read_result read = read_result_of(ERROR_NONE);
    struct share_range next;
    bool suspect = false;
    bool more;

    draft->refused = wanted <= 0 && draft->allowed > 0;
    if (wanted <= 0 || !draft_next(draft, &next, &suspect)) {
        return false;
    }
    /* A new leader's high watermark may be behind records that its predecessor has delivered. */
    if (next.first >= end || (handout != NULL && next.first <= handout->ranges[handout->range_count - 1].last)) {
        return false;
    }
    const int64_t count = draft_affordable(draft, next.first, wanted, atomic_load(&item->demand->work_ns));
    const int64_t last = int64_min(int64_min(next.last, end - 1), next.first + count - 1);

    draft->refused = count <= 0;
    if (draft->refused || (next.first > draft->covered && !draft_read(draft, next.first, last, &read))) {
        more = false;
    } else if (next.first > draft->covered && (read.slice.size == 0 || read.slice.first_offset > next.first)) {
        window_skip(&share->window, next.first, (read.slice.size > 0 ? read.slice.first_offset : end) - 1,
                    &share->time);
        more = true;
    } else {
        more = draft_acquire(draft, next, last, !item->demand->strict && !share->config.pacing, &read.slice);
        share->suspects_wait = more ? suspect : share->suspects_wait;
        more = more && !suspect;
    }
    read_result_release(&read);
    return more;
}

/* Reads the batch headers of a slice, and the whole of those batches that may lack an acquired record. */
static void slice_sift(const struct log_slice *slice, struct record_sieve *sieve, struct buffer *scratch)
{
    UNINITIALIZED uint8_t buffer[CURSOR_BUFFER_SMALL];
    struct batch_cursor cursor;
    struct batch_header header;

    batch_cursor_init(&cursor, slice->file, (struct space){buffer, sizeof(buffer)}, slice->position,
                      slice->position + slice->size);
    cursor.sparse = true;
    sieve_begin_slice(sieve, slice->first_offset, slice->next_offset);
    while (batch_cursor_next(&cursor, &header) == STATUS_OK) {
        const struct log_slice batch = {.file = slice->file, .position = cursor.position, .size = batch_size(&header)};

        if (!sieve_header(sieve, &header)) {
            continue;
        }
        if (share_slice_load(&batch, scratch) != STATUS_OK) {
            break;
        }
        sieve_batch(sieve, &header, buffer_bytes(scratch));
    }
    sieve_end_slice(sieve);
}

static void prepare_work(struct env_job *job)
{
    struct handout *handout = CONTAINER_OF(job, struct handout, job);
    const struct range_list *present = &handout->sieve.sorted[SIEVE_PRESENT];
    struct buffer batches;

    buffer_init(&batches);
    for (size_t i = 0; i < handout->slice_count && !handout->failed; i++) {
        const struct log_slice *slice = &handout->slices[i];

        if (!slice_reload(slice)) {
            handout->failed = true;
            break;
        }
        slice_sift(slice, &handout->sieve, &batches);
        handout->failed = handout->repacks && present->count > 0 &&
                          (share_slice_load(slice, &batches) != STATUS_OK ||
                           !repack(buffer_bytes(&batches), present->items, present->count, handout->sieve.records_max,
                                   &handout->repacked));
    }
    buffer_deinit(&batches);
    if (!handout->repacks) {
        return;
    }
    handout->records = handout->repacked.size > 0
                           ? (struct records){.data = handout->repacked.data, .size = handout->repacked.size}
                           : RECORDS_EMPTY;
}

static void prepare_done(struct env_job *job)
{
    share_item_prepared(CONTAINER_OF(job, struct handout, job)->item);
}

static void handout_prepare(struct share_partition *share, struct handout *handout)
{
    const struct log_slice *slice = &handout->slices[0];

    handout->records = (struct records){.file = slice->file, .offset = slice->position, .size = slice->size};
    /* Pacing delivers a batch in many small parts, and a fetch quota would be charged the whole batch for each. */
    handout->repacks = handout->slice_count > 1 ||
                       ((handout->size >= (size_t)REPACK_BYTES_MIN || share->config.pacing) &&
                        handout->record_count * REPACK_DIVISOR < slice->next_offset - slice->first_offset);
    partition_count_consumed(share->partition, handout->size, share->time.now_ns);
    handout->item->preparing = true;
    handout->job.work = prepare_work;
    handout->job.done = prepare_done;
    env_submit_to(share->shard->env, ENV_LANE_READ, slice->file->drive, &handout->job);
}

enum handout_result handout_take(struct share_partition *share, struct share_item *item, struct share_pace *pace)
{
    const int64_t locks = share->config.max_record_locks;
    const int64_t members = share->members.count > 0 ? (int64_t)share->members.count : 1;
    struct draft draft = {
        .share = share,
        .item = item,
        .allowed = int64_min(locks > members ? locks / members : 1, locks - share->window.records[SHARE_ACQUIRED]),
        .covered = -1,
        .budget_ns = share->config.pacing ? pace_budget_ns(&share->config) : 0,
        .record_ns = share->config.pacing ? pace_record_ns(pace, &share->config) : 0};

    while (draft_extend(&draft)) {
    }
    if (item->handout != NULL) {
        item->delivers = true;
        pace_note_handout(pace, &share->config, share->time.now_ns);
        handout_prepare(share, item->handout);
    }
    if (item->handout != NULL || item->error != ERROR_NONE) {
        return HANDOUT_TAKEN;
    }
    return draft.refused ? HANDOUT_NOT_WANTED : HANDOUT_NO_RECORDS;
}

void handout_conclude(struct share_partition *share, struct share_item *item)
{
    struct handout *handout = item->handout;
    struct share_demand *demand = item->demand;
    const struct range_list *sorted = handout->sieve.sorted;

    for (size_t i = 0; i < sorted[SIEVE_ABSENT].count; i++) {
        window_finish_absent(&share->window, &sorted[SIEVE_ABSENT].items[i], demand->session, &share->time);
    }
    for (size_t i = 0; i < sorted[SIEVE_DOUBTFUL].count; i++) {
        window_return(&share->window, &sorted[SIEVE_DOUBTFUL].items[i], demand->session, &share->time);
    }
    handout->ranges = sorted[SIEVE_PRESENT].items;
    handout->range_count = sorted[SIEVE_PRESENT].count;
    for (size_t i = 0; i < handout->range_count; i++) {
        share->service->tally.delivered += (uint64_t)(handout->ranges[i].last - handout->ranges[i].first + 1);
    }
    item->delivers = handout->range_count > 0 && !handout->failed;
    if (handout->failed) {
        /* The locks expire, so that records which can never be read run out of attempts. */
        item->error = ERROR_KAFKA_STORAGE_ERROR;
    } else if (handout->range_count == 0) {
        atomic_fetch_add(&demand->records_left, handout->claimed);
        atomic_fetch_sub(&demand->work_ns, handout->claimed_ns);
        atomic_fetch_add(&demand->bytes_left, (long long)handout->size);
        handout_free(handout);
        item->handout = NULL;
    }
}

void handout_return(struct share_partition *share, struct share_item *item)
{
    for (size_t i = 0; i < item->handout->range_count; i++) {
        window_return(&share->window, &item->handout->ranges[i], item->demand->session, &share->time);
    }
    item->delivers = false;
}

void handout_free(struct handout *handout)
{
    if (handout == NULL) {
        return;
    }
    for (size_t i = 0; i < handout->slice_count; i++) {
        file_unref(handout->slices[i].file);
    }
    buffer_deinit(&handout->repacked);
    memory_free(handout->sieve.acquired.items);
    sieve_deinit(&handout->sieve);
    memory_free(handout);
}

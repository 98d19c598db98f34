/* See share_window.h. */
#include "storage-node/server/share/window/share_window.h"

#include "common/base/assert.h"
#include "common/base/memory.h"
#include "common/env/env.h"
#include "common/wire/error.h"
#include "storage-node/server/share/window/share_runs.h"

/* A run that waits for its due time looks at the wall clock so often, because that clock may jump. */
#define CLOCK_CHECK_MS 1000
/* Runs that are so few offsets apart are read together. */
#define COLLECT_GAP_MAX 256
/* A back-off is prolonged by up to a fifth. */
#define JITTER_DIVISOR 5
/* With pacing, a record whose lock was lost once comes in a fetch of at most LAPSED_FETCH_MAX records. After
 * LAPSES_MAX times it comes alone, so that one which blocks its consumers does run out of attempts. */
#define LAPSED_FETCH_MAX 16
#define LAPSES_MAX 2

void window_init(struct share_window *window, const struct share_config *config, struct share_tally *tally,
                 size_t tally_runs_max)
{
    *window = (struct share_window){.config = config,
                                  .tally = tally,
                                  .tally_runs_max = tally_runs_max,
                                  .end = -1,
                                  .schedule = {.floor = -1},
                                  .written_start = -1};
    for (size_t i = 0; i < SHARE_RUN_STATES; i++) {
        heap_init(&window->queues[i]);
    }
    map_init(&window->lines);
}

void window_deinit(struct share_window *window)
{
    for (size_t i = 0; i < window->run_count; i++) {
        memory_free(window->runs[i]);
    }
    window->tally->runs -= window->run_count;
    for (size_t i = 0; i < SHARE_RUN_STATES; i++) {
        window->tally->records[i] -= (uint64_t)window->records[i];
        heap_deinit(&window->queues[i]);
    }
    map_deinit(&window->lines);
    memory_free(window->runs);
    memory_free(window->changes);
}

void window_start_at(struct share_window *window, int64_t offset)
{
    ASSERT(window->end < 0 && offset >= 0);
    window->end = offset;
    window->changed = true;
}

int64_t window_start(const struct share_window *window)
{
    return window->run_count > 0 ? window->runs[0]->range.first : window->end;
}

/* --- transitions --- */

/* The number of deliveries from which records are suspect. */
static int suspect_from(const struct share_config *config)
{
    return config->delivery_count_limit > 4 ? (config->delivery_count_limit + 1) / 2 : 2;
}

static bool run_is_suspect(const struct share_window *window, const struct share_run *run)
{
    return run->lapses >= LAPSES_MAX || (!run->harmless && run->range.deliveries >= suspect_from(window->config));
}

void run_settle(struct share_window *window, struct share_run *run, const struct share_time *time)
{
    if (run->range.cause != SHARE_CAUSE_NONE) {
        run_move(window, run, SHARE_DYING, 0);
    } else if (run->retry_at_ms > time->wall_ms) {
        /* The time may be that of another node's clock. */
        const int64_t left_ms = run->retry_at_ms - time->wall_ms;
        const int64_t max_ms = window->config->retry_backoff_max_ms;

        run_move(window, run, SHARE_DELAYED,
                 time->now_ns + (uint64_t)(left_ms < max_ms ? left_ms : max_ms) * NS_PER_MS);
    } else if (run->times.due_ms > time->wall_ms) {
        const int64_t left_ms = run->times.due_ms - time->wall_ms;

        run_move(window, run, SHARE_DELAYED,
                 time->now_ns + (uint64_t)(left_ms < CLOCK_CHECK_MS ? left_ms : CLOCK_CHECK_MS) * NS_PER_MS);
    } else {
        run->retry_at_ms = 0;
        run_move(window, run, run_is_suspect(window, run) ? SHARE_SUSPECT : SHARE_READY, 0);
    }
}

static void run_finish(struct share_window *window, struct share_run *run, const struct share_time *time)
{
    struct share_run *successor;

    changes_add(window, run->range.first, run->range.last);
    successor = run_remove(window, run);
    if (successor != NULL) {
        run_settle(window, successor, time);
    }
}

static void run_bury(struct share_window *window, struct share_run *run, bool written, const struct share_time *time)
{
    window->dead_count += range_size(&run->range);
    *(written ? &window->tally->dead_lettered : &window->tally->discarded) += (uint64_t)range_size(&run->range);
    run_finish(window, run, time);
}

static void run_give_up(struct share_window *window, struct share_run *run, enum share_cause cause,
                        const struct share_time *time)
{
    if (run->accepted) {
        run_finish(window, run, time);
        return;
    }
    if (window->config->dead_letter_topic.size == 0) {
        run_bury(window, run, false, time);
        return;
    }
    run->range.cause = (int8_t)cause;
    changes_add(window, run->range.first, run->range.last);
    run_move(window, run, SHARE_DYING, 0);
}

static int64_t backoff_ms(const struct share_config *config, const struct share_range *range, uint64_t random)
{
    const int doublings = range->deliveries <= 31 ? range->deliveries - 1 : 31;
    int64_t delay_ms = (int64_t)config->retry_backoff_ms << doublings;

    delay_ms += (int64_t)(hash_u64(random + (uint64_t)range->first) % (uint64_t)(delay_ms / JITTER_DIVISOR + 1));
    return delay_ms < config->retry_backoff_max_ms ? delay_ms : config->retry_backoff_max_ms;
}

static void run_release(struct share_window *window, struct share_run *run, bool back_off,
                        const struct share_time *time)
{
    const int64_t delay_ms = back_off ? backoff_ms(window->config, &run->range, time->random) : 0;

    if (run->accepted) {
        run_finish(window, run, time);
        return;
    }
    if (run->range.deliveries >= window->config->delivery_count_limit) {
        run_give_up(window, run, SHARE_CAUSE_ATTEMPTS, time);
        return;
    }
    run->retry_at_ms = delay_ms > 0 ? time->wall_ms + delay_ms : 0;
    changes_add(window, run->range.first, run->range.last);
    run_settle(window, run, time);
}

static void run_lock(struct share_window *window, struct share_run *run, const struct share_time *time)
{
    run_move(window, run, SHARE_ACQUIRED, time->now_ns + (uint64_t)window->config->record_lock_duration_ms * NS_PER_MS);
}

/* Ends a lock without using up an attempt. */
static void run_return(struct share_window *window, struct share_run *run, const struct share_time *time)
{
    if (run->accepted) {
        run_finish(window, run, time);
        return;
    }
    run->range.deliveries--;
    run_settle(window, run, time);
}

/* Ends a lock that has expired, or whose session has closed, without an acknowledgement. */
static void run_lose_lock(struct share_window *window, struct share_run *run, bool back_off,
                          const struct share_time *time)
{
    const bool excused = window->config->pacing && !run->alone && run->lapses < LAPSES_MAX;

    run->harmless = false;
    if (window->config->pacing) {
        run->lapses = (uint8_t)(run->lapses < LAPSES_MAX ? run->lapses + 1 : LAPSES_MAX);
        window->late_until_ns = time->now_ns + (uint64_t)SHARE_LATE_ACCEPT_MS * NS_PER_MS;
    }
    if (excused) {
        run_return(window, run, time);
    } else {
        run_release(window, run, back_off, time);
    }
}

void window_tick(struct share_window *window, const struct share_time *time)
{
    struct share_run *run;

    while ((run = runs_first_of(window, SHARE_ACQUIRED)) != NULL && run->node.key <= time->now_ns) {
        window->tally->locks_expired += (uint64_t)range_size(&run->range);
        run_lose_lock(window, run, true, time);
    }
    while ((run = runs_first_of(window, SHARE_DELAYED)) != NULL && run->node.key <= time->now_ns) {
        run->retry_at_ms = 0;
        run_settle(window, run, time);
    }
}

uint64_t window_deadline(const struct share_window *window)
{
    const struct heap_node *lock = heap_first(&window->queues[SHARE_ACQUIRED]);
    const struct heap_node *delay = heap_first(&window->queues[SHARE_DELAYED]);
    const uint64_t lock_ns = lock != NULL ? lock->key : UINT64_MAX;

    return delay != NULL && delay->key < lock_ns ? delay->key : lock_ns;
}

/* Acquired records may still be acknowledged, and a dead letter can do without the record's contents. */
static bool run_needs_its_records(const struct share_run *run)
{
    return run->state != SHARE_ACQUIRED && run->state != SHARE_DYING;
}

/* The log no longer has the run's records. A run that was restored with a cause still needs its dead letter. */
static void run_lose_records(struct share_window *window, struct share_run *run, const struct share_time *time)
{
    if (run->range.cause != SHARE_CAUSE_NONE) {
        run_settle(window, run, time);
    } else {
        run_finish(window, run, time);
    }
}

void window_drop_below(struct share_window *window, int64_t log_start, const struct share_time *time)
{
    /* From the highest offset down, so that few runs are moved in the array, and the first of a line goes last. */
    for (size_t index = runs_find(window, log_start) + 1; index > 0; index--) {
        struct share_run *run = index <= window->run_count ? window->runs[index - 1] : NULL;

        if (run != NULL && run->range.first < log_start && run_needs_its_records(run)) {
            run_narrow(window, run, 0, log_start - 1);
            window->tally->deleted += (uint64_t)range_size(&run->range);
            window->deleted_count += range_size(&run->range);
            run_lose_records(window, run, time);
        }
    }
    if (window->end < log_start) {
        window->tally->deleted += (uint64_t)(log_start - window->end);
        window->deleted_count += log_start - window->end;
        changes_add(window, window->end, log_start - 1);
        window->end = log_start;
    }
}

/* --- new records --- */

size_t window_room(const struct share_window *window)
{
    const size_t runs_max = (size_t)SHARE_RUNS_MAX;
    const size_t own = window->run_count < runs_max ? runs_max - window->run_count : 0;
    const size_t granted = window->run_count < SHARE_RUNS_GRANTED ? SHARE_RUNS_GRANTED - window->run_count : 0;
    size_t shared = window->tally->runs < window->tally_runs_max ? window->tally_runs_max - window->tally->runs : 0;

    /* Each refill reads the log, so it waits until it is worth that. */
    if (window_unfinished(window) >= SHARE_UNFINISHED_MAX || own < runs_max / 10) {
        return 0;
    }
    shared = shared > granted ? shared : granted;
    return own < shared ? own : shared;
}

void window_admit(struct share_window *window, int64_t last, enum share_run_state as)
{
    run_move(window, runs_add(window, (struct share_range){.first = window->end, .last = last}), as, 0);
    window->end = last + 1;
}

size_t window_collect(const struct share_window *window, enum share_run_state of, struct share_range *ranges,
                      size_t capacity)
{
    const struct share_run *lowest = runs_first_of(window, of);
    size_t count = 0;

    if (lowest == NULL) {
        return 0;
    }
    for (size_t i = runs_find(window, lowest->range.first); i < window->run_count && count < capacity; i++) {
        if (count > 0 && window->runs[i]->range.first - ranges[count - 1].last > COLLECT_GAP_MAX) {
            break;
        }
        if (window->runs[i]->state == of) {
            ranges[count++] = window->runs[i]->range;
        }
    }
    return count;
}

/* Leaves the run's records to the due index if the cursor has not passed them. */
static bool run_becomes_pending(struct share_window *window, struct share_run *run)
{
    struct share_schedule *schedule = &window->schedule;
    const struct due_key key = {run->times.due_ms, run->range.first};

    if (schedule->floor < 0 || key.offset < schedule->floor || key.due_ms == DELIVERY_AT_ONCE ||
        run->range.deliveries > 0 || !due_key_before(schedule->cursor, key)) {
        return false;
    }
    schedule->pending += range_size(&run->range);
    schedule->next_due_ms = key.due_ms < schedule->next_due_ms ? key.due_ms : schedule->next_due_ms;
    schedule->least = due_key_before(key, schedule->least) ? key : schedule->least;
    return true;
}

/* The last offset up to which the records from `first` on are on the same side of the floor and of the cursor. */
static int64_t schedule_boundary(const struct share_schedule *schedule, int64_t first, int64_t last,
                                 int64_t due_ms)
{
    if (first < schedule->floor && last >= schedule->floor) {
        last = schedule->floor - 1;
    }
    return due_ms == schedule->cursor.due_ms && first <= schedule->cursor.offset && last > schedule->cursor.offset
               ? schedule->cursor.offset
               : last;
}

/* Inspection has found no records. An earlier release handed out transaction markers, and may have stored one as out of
 * attempts. Only in a compacted log can such an offset have had a record, which needs its dead letter. */
static void run_find_empty(struct share_window *window, struct share_run *run, const struct share_time *time)
{
    if (run->range.cause == SHARE_CAUSE_ATTEMPTS && !window->compacted) {
        run_finish(window, run, time);
    } else {
        run_lose_records(window, run, time);
    }
}

/* Applies `found` to the UNREAD runs in [first, last]; NULL: there are no records. */
static void inspect_range(struct share_window *window, int64_t first, int64_t last, const struct share_records *found,
                          const struct share_time *time)
{
    struct share_run *run;

    while ((run = runs_first_in(window, first, last)) != NULL) {
        if (run->state != SHARE_UNREAD) {
            first = run->range.last + 1;
            continue;
        }
        first = first > run->range.first ? first : run->range.first;
        run_narrow(window, run, first,
                   found != NULL ? schedule_boundary(&window->schedule, first, last, found->times.due_ms) : last);
        first = run->range.last + 1;
        if (found != NULL) {
            run->times = found->times;
        }
        if (found == NULL) {
            run_find_empty(window, run, time);
        } else if (run_becomes_pending(window, run)) {
            run_finish(window, run, time);
        } else if (found->key == 0 || run_join_line(window, run, found->key)) {
            run_settle(window, run, time);
        } else {
            run_move(window, run, SHARE_BLOCKED, 0);
        }
    }
}

void window_inspect(struct share_window *window, int64_t first, int64_t last, const struct share_records *found,
                    size_t count, const struct share_time *time)
{
    for (size_t i = 0; i < count; i++) {
        inspect_range(window, first, found[i].first - 1, NULL, time);
        inspect_range(window, found[i].first, found[i].last, &found[i], time);
        first = found[i].last + 1;
    }
    inspect_range(window, first, last, NULL, time);
}

void window_skip(struct share_window *window, int64_t first, int64_t last, const struct share_time *time)
{
    struct share_run *run;

    while ((run = runs_first_in(window, first, last)) != NULL) {
        const int64_t next = run->range.last + 1;

        if (run_needs_its_records(run)) {
            run_narrow(window, run, first, last);
            run_lose_records(window, run, time);
        }
        first = next;
    }
    if (window->end <= last) {
        changes_add(window, window->end, last);
        window->end = last + 1;
    }
}

/* --- delivery --- */

bool window_next(struct share_window *window, enum share_run_state of, const struct share_time *time,
                 struct share_range *next)
{
    struct share_run *run;

    while ((run = runs_first_of(window, of)) != NULL && run->times.expire_ms <= time->wall_ms) {
        const int64_t left_ms = run->times.expire_ms - (time->wall_ms - time->lead_ms);

        if (left_ms > 0) {
            /* The clocks disagree, and either may be right. So the record is neither delivered nor given up yet. */
            run_move(window, run, SHARE_DELAYED,
                     time->now_ns + (uint64_t)(left_ms < CLOCK_CHECK_MS ? left_ms : CLOCK_CHECK_MS) * NS_PER_MS);
        } else {
            window->tally->expired += (uint64_t)range_size(&run->range);
            run_give_up(window, run, SHARE_CAUSE_EXPIRED, time);
        }
    }
    if (run == NULL) {
        return false;
    }
    *next = run->range;
    if (of == SHARE_SUSPECT) {
        const int halvings = next->deliveries - suspect_from(window->config) + 1;
        const bool singly = halvings < 1 || next->deliveries >= window->config->delivery_count_limit - 1;

        next->last = singly ? next->first : next->first + ((next->last - next->first) >> halvings);
    }
    next->deliveries++;
    return true;
}

int64_t window_fetch_limit(const struct share_window *window, int64_t offset)
{
    const struct share_run *run = runs_first_in(window, offset, offset);

    if (run == NULL || run->lapses == 0) {
        return INT64_MAX;
    }
    return run->lapses < LAPSES_MAX ? LAPSED_FETCH_MAX : 1;
}

void window_acquire(struct share_window *window, const struct share_range *range, uint64_t owner, bool alone,
                    const struct share_time *time)
{
    struct share_run *run = runs_first_in(window, range->first, range->first);

    run_narrow(window, run, range->first, range->last);
    run->range.deliveries++;
    run->owner = owner;
    run->alone = alone;
    run_lock(window, run, time);
}

static bool run_is_held(const struct share_run *run, uint64_t owner)
{
    return run->state == SHARE_ACQUIRED && run->owner == owner;
}

/* The first run in [first, range->last] that `owner` holds by the acquisition `range`, narrowed to that; or NULL. */
static struct share_run *acquired_run(struct share_window *window, int64_t first, const struct share_range *range,
                                      uint64_t owner)
{
    struct share_run *run;

    for (; (run = runs_first_in(window, first, range->last)) != NULL; first = run->range.last + 1) {
        if (run_is_held(run, owner) && run->range.deliveries == range->deliveries) {
            run_narrow(window, run, first, range->last);
            break;
        }
    }
    return run;
}

void window_return(struct share_window *window, const struct share_range *range, uint64_t owner,
                   const struct share_time *time)
{
    struct share_run *run;

    for (int64_t at = range->first; (run = acquired_run(window, at, range, owner)) != NULL;) {
        at = run->range.last + 1;
        run_return(window, run, time);
    }
}

void window_finish_absent(struct share_window *window, const struct share_range *range, uint64_t owner,
                          const struct share_time *time)
{
    struct share_run *run;

    for (int64_t at = range->first; (run = acquired_run(window, at, range, owner)) != NULL;) {
        at = run->range.last + 1;
        run_finish(window, run, time);
    }
}

static bool batches_are_valid(const struct share_acknowledgement_batch *batches, int32_t count, bool may_renew)
{
    int64_t previous = -1;

    for (int32_t i = 0; i < count; i++) {
        const struct share_acknowledgement_batch *batch = &batches[i];
        const int32_t types = batch->acknowledge_types_count;

        if (batch->first_offset <= previous || batch->last_offset < batch->first_offset ||
            batch->last_offset == INT64_MAX || (types != 1 && types - 1 != batch->last_offset - batch->first_offset)) {
            return false;
        }
        for (int32_t j = 0; j < types; j++) {
            if (batch->acknowledge_types[j] < SHARE_ACK_GAP ||
                batch->acknowledge_types[j] > (may_renew ? SHARE_ACK_RENEW : SHARE_ACK_REJECT)) {
                return false;
            }
        }
        previous = batch->last_offset;
    }
    return true;
}

/* Returns the type of the acknowledgement of `first`, and sets `*last` to the end of the stretch with that type. */
static enum share_ack_type batch_type_at(const struct share_acknowledgement_batch *batch, int64_t first, int64_t *last)
{
    const int8_t *types = batch->acknowledge_types;
    int64_t at = first - batch->first_offset;

    if (batch->acknowledge_types_count == 1) {
        *last = batch->last_offset;
        return (enum share_ack_type)types[0];
    }
    while (at + 1 < batch->acknowledge_types_count && types[at + 1] == types[at]) {
        at++;
    }
    *last = batch->first_offset + at;
    return (enum share_ack_type)types[at];
}

static bool holds_batch(const struct share_window *window, const struct share_acknowledgement_batch *batch,
                        uint64_t owner)
{
    for (int64_t at = batch->first_offset; at <= batch->last_offset;) {
        const struct share_run *run = runs_first_in(window, at, at);

        if (run == NULL || !run_is_held(run, owner)) {
            return false;
        }
        at = run->range.last + 1;
    }
    return true;
}

static bool batch_has_type(const struct share_acknowledgement_batch *batch, enum share_ack_type type)
{
    return memchr(batch->acknowledge_types, (int)type, (size_t)batch->acknowledge_types_count) != NULL;
}

/* The acknowledgements of one request. */
struct acknowledgement {
    uint64_t owner;
    bool accepts;    /* at least one record */
    int64_t applied; /* to so many records */
};

/* Whether a member that has lost its lock may accept the run. Which members had it is not recorded: a client accepts
 * only what it was given, and any member could acquire the run and accept it. */
static bool run_may_be_accepted_late(const struct share_run *run)
{
    return run->lapses > 0 && run->state != SHARE_DYING;
}

static void acknowledge_range(struct share_window *window, int64_t first, int64_t last, enum share_ack_type type,
                              struct acknowledgement *request, const struct share_time *time)
{
    struct share_run *run;

    while ((run = runs_first_in(window, first, last)) != NULL) {
        const bool held = run_is_held(run, request->owner);

        if (!held && (type != SHARE_ACK_ACCEPT || !run_may_be_accepted_late(run))) {
            first = run->range.last + 1;
            continue;
        }
        run_narrow(window, run, first, last);
        request->applied += range_size(&run->range);
        window->tally->acknowledged[type] += (uint64_t)range_size(&run->range);
        run->harmless |= request->accepts;
        first = run->range.last + 1;
        if (type == SHARE_ACK_RENEW) {
            run_lock(window, run, time);
        } else if (type == SHARE_ACK_RELEASE) {
            run_release(window, run, true, time);
        } else if (type == SHARE_ACK_REJECT) {
            run_give_up(window, run, SHARE_CAUSE_REJECTED, time);
        } else if (!held && run->state == SHARE_ACQUIRED) {
            /* The present owner keeps its lock, so that the next record of the key does not overlap with its work. */
            run->accepted = true;
            changes_add(window, run->range.first, run->range.last);
        } else {
            run_finish(window, run, time);
        }
    }
}

int16_t window_acknowledge(struct share_window *window, const struct share_acknowledgement_batch *batches,
                           int32_t count, uint64_t owner, bool may_renew, const struct share_time *time)
{
    struct acknowledgement request = {.owner = owner};
    int64_t named = 0;

    if (!batches_are_valid(batches, count, may_renew)) {
        return ERROR_INVALID_REQUEST;
    }
    for (int32_t i = 0; i < count; i++) {
        const struct share_acknowledgement_batch *batch = &batches[i];

        if ((!window->config->pacing && !holds_batch(window, batch, owner)) ||
            (!window->config->renew_enable && batch_has_type(batch, SHARE_ACK_RENEW))) {
            return ERROR_INVALID_RECORD_STATE;
        }
        request.accepts = request.accepts || batch_has_type(batch, SHARE_ACK_ACCEPT);
        named += batch->last_offset - batch->first_offset + 1;
    }
    for (int32_t i = 0; i < count; i++) {
        for (int64_t first = batches[i].first_offset, last; first <= batches[i].last_offset; first = last + 1) {
            const enum share_ack_type type = batch_type_at(&batches[i], first, &last);

            acknowledge_range(window, first, last, type, &request, time);
        }
    }
    return request.applied == named ? ERROR_NONE : ERROR_INVALID_RECORD_STATE;
}

void window_release_all(struct share_window *window, uint64_t owner, const struct share_time *time)
{
    /* From the highest offset down, because a release may remove its run. */
    for (size_t i = window->run_count; i > 0 && window->records[SHARE_ACQUIRED] > 0; i--) {
        if (run_is_held(window->runs[i - 1], owner)) {
            run_lose_lock(window, window->runs[i - 1], false, time);
        }
    }
}

void window_bury(struct share_window *window, int64_t first, int64_t last, bool written,
                 const struct share_time *time)
{
    struct share_run *run;

    while ((run = runs_first_in(window, first, last)) != NULL) {
        const int64_t next = run->range.last + 1;

        if (run->state == SHARE_DYING) {
            run_narrow(window, run, first, last);
            run_bury(window, run, written, time);
        }
        first = next;
    }
}

int64_t window_longest_line(const struct share_window *window, int64_t *waiting)
{
    const struct share_run *head;
    int64_t offset = -1;

    *waiting = 0;
    for (size_t at = 0; (head = map_next(&window->lines, &at)) != NULL;) {
        int64_t length = 0;

        LIST_EACH(link, &head->line)
        {
            length++;
        }
        if (length > *waiting) {
            *waiting = length;
            offset = head->range.first;
        }
    }
    return offset;
}

/* --- scheduled delivery --- */

void window_schedule(struct share_window *window, bool enabled, const struct share_time *time)
{
    struct share_schedule *schedule = &window->schedule;
    const struct due_key now = {time->wall_ms, INT64_MAX};

    if (schedule->floor < 0 && enabled) {
        *schedule = (struct share_schedule){.floor = window->end, .cursor = now, .next_due_ms = INT64_MAX};
    }
    if (schedule->floor < 0 || schedule->searching) {
        return;
    }
    if (!enabled && schedule->next_due_ms == INT64_MAX) {
        /* Stored at once: with the old floor, a later leader would revive records that are delivered from now on. */
        *schedule = (struct share_schedule){.floor = -1};
        window->changed = true;
    } else if (schedule->next_due_ms > now.due_ms && due_key_before(schedule->cursor, now)) {
        schedule->cursor = now;
    }
}

void window_begin_search(struct share_window *window)
{
    window->schedule.searching = true;
    window->schedule.searched = window->schedule.pending;
    window->schedule.least = (struct due_key){INT64_MAX, INT64_MAX};
}

void window_revive(struct share_window *window, const struct due_key *keys, size_t count, struct due_key reached,
                   int64_t next_due_ms, int64_t remaining)
{
    struct share_schedule *schedule = &window->schedule;

    /* Records that became pending meanwhile lie beyond the offsets that were searched, so the cursor must stay before
     * them. The next search finds them. */
    if (!due_key_before(reached, schedule->least)) {
        reached = (struct due_key){schedule->least.due_ms, schedule->least.offset - 1};
    }
    for (size_t i = 0; i < count && !due_key_before(reached, keys[i]); i++) {
        const int64_t offset = keys[i].offset;

        /* A record that was never inspected is in a run although the cursor had not passed it. */
        if (runs_first_in(window, offset, offset) == NULL) {
            runs_add(window, (struct share_range){.first = offset, .last = offset});
            changes_add(window, offset, offset);
        }
    }
    schedule->searching = false;
    schedule->cursor = reached;
    schedule->next_due_ms = next_due_ms < schedule->least.due_ms ? next_due_ms : schedule->least.due_ms;
    schedule->pending = schedule->next_due_ms == INT64_MAX ? 0 : remaining + schedule->pending - schedule->searched;
}

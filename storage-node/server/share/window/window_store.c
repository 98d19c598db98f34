/* See window_store.h. */
#include "storage-node/server/share/window/window_store.h"

#include "common/base/integers.h"
#include "common/base/memory.h"
#include "storage-node/server/share/window/share_runs.h"

/* Extends the window up to `last` with offsets in the state of `batch`. */
static void restore_until(struct share_window *window, int64_t last, const struct share_state_batch *batch)
{
    struct share_range range = {.first = window->end, .last = last, .deliveries = batch->delivery_count};

    if (last < window->end) {
        return;
    }
    window->end = last + 1;
    if (batch->delivery_state == DELIVERY_ARCHIVING) {
        range.cause = batch->cause != SHARE_CAUSE_NONE ? batch->cause : (int8_t)SHARE_CAUSE_ATTEMPTS;
    }
    if (!delivery_is_finished(batch->delivery_state)) {
        runs_add(window, range)->retry_at_ms = batch->available_at_ms;
    }
}

void window_restore(struct share_window *window, const struct share_state *stored, int64_t log_end, bool inspect,
                    const struct share_time *time)
{
    static const struct share_state_batch UNCOVERED = {.delivery_state = DELIVERY_AVAILABLE};
    const struct share_progress *progress = &stored->progress;
    int64_t stored_end = stored->start_offset;

    window->deleted_count = progress->deleted_count;
    if (stored->start_offset < 0) {
        return;
    }
    window->written_start = stored->start_offset;
    window->end = int64_min(stored->start_offset, log_end);
    window->dead_count = progress->dead_count;
    for (int32_t i = 0; i < stored->batch_count; i++) {
        const struct share_state_batch *batch = &stored->batches[i];

        restore_until(window, int64_min(batch->first_offset, log_end) - 1, &UNCOVERED);
        restore_until(window, int64_min(batch->last_offset, log_end - 1), batch);
        stored_end = int64_min(batch->last_offset, INT64_MAX - 2) + 1;
    }
    if (stored_end > window->end && stored->batch_count > 0) {
        changes_add(window, window->end, stored_end - 1);
    }
    window->changed |= stored_end > window->end;
    if (progress->schedule_floor >= 0) {
        window->schedule.floor = int64_min(progress->schedule_floor, log_end);
        window->schedule.cursor = (struct due_key){progress->due_ms, progress->due_offset};
        window->schedule.next_due_ms = window->schedule.floor < window->end ? 0 : INT64_MAX;
    }
    for (size_t i = 0; i < window->run_count && !inspect && progress->schedule_floor < 0; i++) {
        run_settle(window, window->runs[i], time);
    }
}

struct change_draft {
    struct share_state *change;
    size_t capacity;
};

static void draft_add(struct change_draft *draft, struct share_state_batch batch, int64_t first, int64_t last)
{
    struct share_state *change = draft->change;

    if (first > last) {
        return;
    }
    MEMORY_GROW(change->batches, draft->capacity, change->batch_count + 1);
    batch.first_offset = first;
    batch.last_offset = last;
    change->batches[change->batch_count++] = batch;
}

static struct share_state_batch run_as_stored(const struct share_run *run)
{
    return (struct share_state_batch){
        .delivery_state = run->range.cause != SHARE_CAUSE_NONE ? DELIVERY_ARCHIVING : DELIVERY_AVAILABLE,
        .delivery_count = (int16_t)(run->range.deliveries - (run->state == SHARE_ACQUIRED)),
        .available_at_ms = run->retry_at_ms,
        .cause = run->range.cause};
}

static void draft_add_range(struct change_draft *draft, const struct share_window *window, int64_t first, int64_t last)
{
    static const struct share_state_batch FINISHED = {.delivery_state = DELIVERY_ACKNOWLEDGED, .delivery_count = 1};
    static const struct share_state_batch UNTOUCHED = {.delivery_state = DELIVERY_AVAILABLE};

    for (const struct share_run *run; (run = runs_first_in(window, first, last)) != NULL;) {
        const struct share_range *range = &run->range;

        draft_add(draft, FINISHED, first, range->first - 1);
        draft_add(draft, run->accepted ? FINISHED : run_as_stored(run), first > range->first ? first : range->first,
                  int64_min(range->last, last));
        first = range->last + 1;
    }
    draft_add(draft, FINISHED, first, int64_min(last, window->end - 1));
    draft_add(draft, UNTOUCHED, first > window->end ? first : window->end, last);
}

void window_take_changes(struct share_window *window, struct share_state *change)
{
    const int64_t start = window_start(window);
    const struct share_schedule *schedule = &window->schedule;
    struct change_draft draft = {.change = change};

    /* A revived record moves the start offset back, to offsets of which the coordinator has forgotten everything. */
    if (start < int64_min(window->written_start, window->end)) {
        changes_add(window, start, int64_min(window->written_start, window->end) - 1);
    }
    changes_merge(window);
    change->start_offset = start;
    change->delivery_complete_count = (int32_t)int64_min(window->end - start - window_unfinished(window), INT32_MAX);
    change->progress = (struct share_progress){.dead_count = window->dead_count,
                                               .deleted_count = window->deleted_count,
                                               .schedule_floor = schedule->floor,
                                               .due_ms = schedule->cursor.due_ms,
                                               .due_offset = schedule->cursor.offset};
    change->batch_count = 0;
    change->batches = NULL;
    for (size_t i = 0; i < window->change_count; i++) {
        const struct share_range *range = &window->changes[i];

        draft_add_range(&draft, window, range->first > start ? range->first : start, range->last);
    }
    window->written_start = start;
    window->change_count = 0;
    window->changed = false;
}

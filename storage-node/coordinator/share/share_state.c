/* See share_state.h. */
#include "storage-node/coordinator/share/share_state.h"

#include "common/base/integers.h"
#include "common/base/memory.h"

#include <stdio.h>

#define KEY_SUFFIX_MAX (UUID_TEXT_SIZE + 16)

struct string share_key_text(const struct share_key *key, struct arena *arena)
{
    char *text = arena_need(arena, key->group_id.size + KEY_SUFFIX_MAX, 1);
    char topic[UUID_TEXT_SIZE + 1];
    const int size = snprintf(text + key->group_id.size, KEY_SUFFIX_MAX, ":%s:%d", uuid_format(key->topic_id, topic),
                              key->partition);

    if (key->group_id.size > 0) {
        memcpy(text, key->group_id.data, key->group_id.size);
    }
    return (struct string){text, key->group_id.size + (size_t)size};
}

bool share_key_text_valid(struct string text)
{
    size_t digits = text.size; /* where the partition begins */
    struct uuid topic_id;

    while (digits > 0 && text.data[digits - 1] >= '0' && text.data[digits - 1] <= '9') {
        digits--;
    }
    if (digits == text.size || digits <= UUID_TEXT_SIZE + 2) {
        return false;
    }
    text = (struct string){text.data + digits - 1 - UUID_TEXT_SIZE, UUID_TEXT_SIZE};
    return text.data[-1] == ':' && text.data[UUID_TEXT_SIZE] == ':' && uuid_parse(text, &topic_id) == STATUS_OK;
}

bool share_batches_valid(const struct share_state_batch *batches, int32_t count)
{
    int64_t last = -1;

    for (int32_t i = 0; i < count; i++) {
        const struct share_state_batch *batch = &batches[i];

        if (batch->first_offset <= last || batch->last_offset < batch->first_offset ||
            batch->last_offset == INT64_MAX || batch->delivery_count < 0 ||
            batch->delivery_state < DELIVERY_AVAILABLE || batch->delivery_state > DELIVERY_ARCHIVED) {
            return false;
        }
        last = batch->last_offset;
    }
    return count <= SHARE_BATCHES_MAX;
}

static bool batches_join(const struct share_state_batch *a, const struct share_state_batch *b)
{
    return a->last_offset + 1 == b->first_offset && a->delivery_state == b->delivery_state &&
           a->delivery_count == b->delivery_count && a->available_at_ms == b->available_at_ms && a->cause == b->cause;
}

/* Appends the offsets `first` to `last` of `source`, except those below the start offset. */
static void append(struct share_state *state, const struct share_state_batch *source, int64_t first, int64_t last)
{
    struct share_state_batch batch = *source;

    batch.first_offset = first > state->start_offset ? first : state->start_offset;
    batch.last_offset = last;
    if (batch.first_offset > last) {
        return;
    }
    if (state->batch_count > 0 && batches_join(&state->batches[state->batch_count - 1], &batch)) {
        state->batches[state->batch_count - 1].last_offset = last;
    } else {
        state->batches[state->batch_count++] = batch;
    }
}

void share_state_apply(struct share_state *state, const struct share_state *change)
{
    struct share_state_batch *old = state->batches;
    const int32_t old_count = state->batch_count;
    int64_t from = 0; /* the first offset that is not decided yet */
    int32_t at = 0;

    if (change->start_offset >= 0) {
        state->start_offset = change->start_offset;
    }
    state->progress = change->progress;
    state->delivery_complete_count = change->delivery_complete_count;
    /* Each batch of the change may split an old one. */
    state->batches = memory_resize(NULL, (size_t)old_count + 2 * (size_t)change->batch_count, sizeof(*old));
    state->batch_count = 0;
    for (int32_t i = 0; i <= change->batch_count; i++) {
        const struct share_state_batch *next = i < change->batch_count ? &change->batches[i] : NULL;
        const int64_t until = next != NULL ? next->first_offset - 1 : INT64_MAX;

        for (; at < old_count && old[at].first_offset <= until; at++) {
            append(state, &old[at], old[at].first_offset > from ? old[at].first_offset : from,
                   old[at].last_offset < until ? old[at].last_offset : until);
            if (old[at].last_offset > until) {
                break;
            }
        }
        if (next != NULL) {
            append(state, next, next->first_offset, next->last_offset);
            from = next->last_offset + 1;
        }
    }
    memory_free(old);
    state->batches = memory_resize(state->batches, (size_t)state->batch_count, sizeof(*old));
}

struct share_state share_state_after_seek(const struct share_state *state, struct share_seek seek)
{
    const struct share_progress *progress = &state->progress;
    const bool has_pending = progress->schedule_floor >= 0 && progress->schedule_floor < seek.offset;
    struct share_state after = SHARE_STATE_NONE;
    int64_t finished = 0;

    after.start_offset = seek.offset;
    after.progress.deleted_count = progress->deleted_count;
    after.delivery_complete_count = seek.offset >= 0 ? 0 : -1;
    if (state->start_offset < 0 || !share_seek_keeps(seek, state->start_offset, progress->furthest_start) ||
        (!has_pending && seek.offset <= state->start_offset)) {
        return after;
    }
    /* The cursor of the due index stands for the records that are still to come due, and the batches for those that
     * have. The records from the seek's offset on become untouched. */
    after.start_offset = int64_min(state->start_offset, seek.offset);
    after.progress = *progress;
    after.progress.dead_count = 0;
    after.progress.schedule_floor = has_pending ? progress->schedule_floor : -1;
    after.progress.furthest_start = seek.offset;
    after.batches = memory_resize(NULL, (size_t)state->batch_count, sizeof(*after.batches));
    for (int32_t i = 0; i < state->batch_count && state->batches[i].first_offset < seek.offset; i++) {
        const struct share_state_batch *batch = &state->batches[i];
        const int64_t last = int64_min(batch->last_offset, seek.offset - 1);

        append(&after, batch, batch->first_offset, last);
        finished += delivery_is_finished(batch->delivery_state) ? last - batch->first_offset + 1 : 0;
    }
    after.delivery_complete_count = (int32_t)int64_min(finished, INT32_MAX);
    return after;
}

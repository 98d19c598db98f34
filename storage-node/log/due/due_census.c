/* See due_census.h. */
#include "storage-node/log/due/due_census.h"

#include "common/base/integers.h"
#include "common/base/memory.h"

#include <string.h>

/* The keys that one census reads one by one: 16 MB. */
#define CENSUS_KEYS_MAX (1 << 20)

struct census_walk {
    const struct due_query *query;
    struct due_census *census;
    int64_t keys_left;
    bool *listed; /* for the first `span` offsets from `untouched_from` on */
    int64_t span;
};

static void census_note(const struct census_walk *walk, struct due_key key)
{
    const struct due_query *query = walk->query;
    struct due_census *census = walk->census;
    const int64_t place = key.offset - query->untouched_from;
    const bool due = key.due_ms <= query->until_ms;

    if (key.offset < query->offset_min || key.offset >= query->offset_max ||
        (place < 0 && !due_key_before(query->cursor, key))) {
        return;
    }
    if (key.offset < query->log_start) {
        census->pending_deleted += key.offset < query->deleted_end ? 1 : 0;
        return;
    }
    if (place < 0) {
        *(due ? &census->pending_due : &census->pending_later) += 1;
        census->first_pending = int64_min(census->first_pending, key.offset);
    } else {
        census->untouched_later += due ? 0 : 1;
    }
    if (place >= 0 && place < walk->span) {
        walk->listed[place] = true;
    }
    if (due && due_key_before(key, census->oldest)) {
        census->oldest = key;
    }
}

/* Counts the last `rest` keys of a run by a binary search. */
static enum status census_estimate(const struct census_walk *walk, struct due_run *run, int64_t rest)
{
    struct due_reader reader;
    const enum status status = due_reader_open(&reader, &run, 1, (struct due_key){walk->query->until_ms, INT64_MAX});
    const int64_t later = int64_min((int64_t)due_reader_remaining(&reader), rest);

    due_reader_close(&reader);
    if (run->offset_max < walk->query->untouched_from) {
        walk->census->pending_later += later;
        walk->census->pending_due += rest - later;
    } else {
        walk->census->untouched_later += later;
    }
    return status;
}

static enum status census_read_run(struct census_walk *walk, struct due_run *run)
{
    const struct due_query *query = walk->query;
    /* Workers that keep up leave only such runs, so their cost must not grow with the records. */
    const bool all_pending = run->file != NULL && run->offset_min >= int64_max(query->offset_min, query->log_start) &&
                             run->offset_max < query->untouched_from;
    struct due_reader reader;
    struct due_key key;
    enum status status =
        due_reader_open(&reader, &run, 1, run->offset_max < query->untouched_from ? query->cursor : query->after);

    while (status == STATUS_OK && (status = due_reader_next(&reader, &key)) == STATUS_OK) {
        census_note(walk, key);
        if (all_pending || --walk->keys_left <= 0) {
            status = census_estimate(walk, run, (int64_t)due_reader_remaining(&reader));
            break;
        }
    }
    due_reader_close(&reader);
    return status == STATUS_END ? STATUS_OK : status;
}

enum status due_census_take(struct due_run *const *runs, size_t count, const struct due_query *query,
                            struct due_census *census)
{
    struct census_walk walk = {.query = query,
                               .census = census,
                               .keys_left = CENSUS_KEYS_MAX,
                               .span = int64_min(query->offset_max - query->untouched_from, CENSUS_KEYS_MAX)};
    enum status status = STATUS_OK;

    *census = due_census_empty(query);
    walk.listed = memory_alloc_zero((size_t)walk.span + 1, sizeof(*walk.listed));
    for (size_t i = 0; i < count && status == STATUS_OK; i++) {
        status = census_read_run(&walk, runs[i]);
    }
    while (walk.listed[census->first_unlisted - query->untouched_from]) {
        census->first_unlisted++;
    }
    const int64_t place = census->first_unlisted - query->untouched_from;
    const bool *next = memchr(walk.listed + place, true, (size_t)(walk.span - place));

    census->next_listed = next != NULL ? query->untouched_from + (next - walk.listed) : query->offset_max;
    if (walk.keys_left <= 0) {
        census->first_unlisted = -1;
    }
    memory_free(walk.listed);
    return status;
}

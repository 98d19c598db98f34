/* Where `millrace consume` begins and ends in each partition: see consume.h. */
#include "cli/client/offsets.h"
#include "cli/consume/consume.h"
#include "common/base/memory.h"

static int64_t offset_at(const struct position *position, const struct partition_offsets *row)
{
    switch (position->kind) {
    case POSITION_BEGINNING:
        return row->start;
    case POSITION_OFFSET:
        return position->value;
    case POSITION_TIME:
        return row->at_time >= 0 ? row->at_time : row->end;
    case POSITION_TAIL:
        return row->end - position->value > row->start ? row->end - position->value : row->start;
    case POSITION_END:
        break;
    }
    return row->end;
}

enum bound { BOUND_START, BOUND_STOP };

/* Stores where `position` lies in each of the partitions as its `bound`. Sets `failed` after an error line. */
static void find_bound(struct consume *consume, const int32_t *indexes, size_t count, const struct position *position,
                       enum bound bound)
{
    const enum position_kind kind = position->kind;
    /* A stop lies behind the records that open transactions withhold, so that the read waits for them. */
    const bool committed = consume->properties.read_committed && bound == BOUND_START;
    const struct offsets_options options = {.start = kind == POSITION_BEGINNING || kind == POSITION_TAIL,
                                            .end = kind != POSITION_BEGINNING && kind != POSITION_OFFSET,
                                            .by_time = kind == POSITION_TIME,
                                            .time_ms = position->value,
                                            .read_committed = committed};

    if (count == 0 || consume->failed) {
        return;
    }
    struct partition_offsets *rows = offsets_find(consume->session, &consume->routes, indexes, count, options);

    consume->failed = consume->failed || rows == NULL;
    for (size_t i = 0; i < count && rows != NULL; i++) {
        struct consume_partition *partition = consume_find_partition(consume, indexes[i]);
        const int64_t offset = offset_at(position, &rows[indexes[i]]);

        if (bound == BOUND_START) {
            partition->offset = offset;
            partition->offset_first = offset;
            partition->offset_stop = INT64_MAX;
            partition->followed = kind != POSITION_OFFSET;
            partition->placed = true;
        } else {
            partition->offset_stop = offset;
        }
    }
    if (rows != NULL && kind == POSITION_TAIL) {
        consume_find_last_records(consume, indexes, count, rows, position->value);
    }
    memory_free(rows);
}

/* Leaderless partitions are read once they have a leader, so the metadata must be refreshed. */
static void report_leaderless(struct consume *consume, size_t leaderless)
{
    consume->stale = consume->stale || leaderless > 0;
    if (leaderless > 0 && !consume->told_unled) {
        consume->told_unled = true;
        cli_note("%.*s: %zu partition%s no leader and will be read once a leader is elected",
                 STRING_ARGS(consume->routes.topic), leaderless, leaderless == 1 ? " has" : "s have");
    }
}

/* `waits`: also wait for partitions to get a leader. */
static void find_positions(struct consume *consume, bool waits)
{
    const struct positions *positions = consume->positions;
    int32_t *indexes = memory_alloc_zero(consume->partition_count + 1, sizeof(*indexes));
    const struct position beginning = {.kind = POSITION_BEGINNING};
    const struct position end = {.kind = POSITION_END};
    size_t leaderless = 0;
    size_t count = 0;
    size_t added = 0; /* the last ones of `indexes` */

    for (size_t i = 0; i < consume->partition_count; i++) {
        const struct consume_partition *partition = &consume->partitions[i];

        if (!partition->placed && !waits && consume->routes.leaders[partition->index] < 0) {
            leaderless++;
        } else if (!partition->placed) {
            indexes[count++] = partition->index;
            added += partition->added;
        }
    }
    report_leaderless(consume, leaderless);
    find_bound(consume, indexes, count - added, &positions->start, BOUND_START);
    /* Starting at the end of an added partition would skip what was written before it was noticed. */
    find_bound(consume, indexes + count - added, added,
               positions->start.kind == POSITION_TIME ? &positions->start : &beginning, BOUND_START);
    /* A new leader's fetch responses may carry a high watermark that is too low, whereas ListOffsets fails until the
     * leader has caught up. */
    if (consume->until_end) {
        find_bound(consume, indexes, count, positions->has_stop ? &positions->stop : &end, BOUND_STOP);
    }
    consume->all_placed = leaderless == 0;
    memory_free(indexes);
}

void consume_place(struct consume *consume)
{
    if (!consume->all_placed) {
        find_positions(consume, false);
    }
}

bool consume_place_all(struct consume *consume)
{
    find_positions(consume, true);
    return !consume->failed;
}

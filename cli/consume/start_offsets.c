/* Where `millrace consume` begins and ends in each partition: see consume.h. */
#include "cli/client/offsets.h"
#include "cli/consume/consume.h"
#include "common/base/memory.h"

#include <inttypes.h>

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

void consume_start_at(struct consume_partition *partition, int64_t offset)
{
    partition->offset = offset;
    /* An empty range is fetched too: the record that ends it may hide older ones. */
    partition->done = offset > partition->offset_stop || (offset == partition->offset_stop && !partition->cut);
}

enum bound { BOUND_START, BOUND_DUE, BOUND_STOP, BOUND_END };

/* Stores where `position` lies in each of the partitions as its `bound`. Sets `failed` after an error line. */
static void find_bound(struct consume *consume, const int32_t *indexes, size_t count, const struct position *position,
                       enum bound bound)
{
    const enum position_kind kind = position->kind;
    const struct offsets_options options = {.start = kind == POSITION_BEGINNING || kind == POSITION_TAIL,
                                            .end = kind != POSITION_BEGINNING && kind != POSITION_OFFSET,
                                            .by_time = kind == POSITION_TIME,
                                            .time_ms = position->value,
                                            .read_committed = consume->properties.read_committed && bound != BOUND_DUE};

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
            partition->offset_stop = INT64_MAX;
            partition->followed = kind != POSITION_OFFSET;
            partition->placed = true;
        } else if (bound == BOUND_DUE) {
            partition->offset_due = offset;
        } else if (bound == BOUND_STOP) {
            partition->offset_stop = offset;
            partition->cut = offset < rows[indexes[i]].end;
            consume_start_at(partition, partition->offset);
        } else {
            partition->done = partition->offset >= offset;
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
    /* The due offsets come first, so that records which arrive in between are not taken for withheld ones. */
    if (positions->has_stop && consume->properties.read_committed) {
        find_bound(consume, indexes, count, &positions->stop, BOUND_DUE);
    }
    if (positions->has_stop) {
        find_bound(consume, indexes, count, &positions->stop, BOUND_STOP);
    }
    consume->all_placed = leaderless == 0;
    memory_free(indexes);
}

void consume_confirm_ends(struct consume *consume)
{
    const struct position end = {.kind = POSITION_END};
    int32_t *indexes = memory_alloc_zero(consume->partition_count + 1, sizeof(*indexes));
    size_t count = 0;

    for (size_t i = 0; i < consume->partition_count; i++) {
        if (consume->partitions[i].offset < consume->partitions[i].offset_stop) {
            indexes[count++] = consume->partitions[i].index;
        }
    }
    /* The high watermarks come first: a later last stable offset is lower only if a transaction is open. */
    if (consume->properties.read_committed && !consume->positions->has_stop) {
        find_bound(consume, indexes, count, &end, BOUND_DUE);
    }
    find_bound(consume, indexes, count, &end, BOUND_END);
    consume->progress_ns = env_now_ns(consume->session->env);
    memory_free(indexes);
}

void consume_report_open_transactions(const struct consume *consume)
{
    bool any = false;

    for (size_t i = 0; i < consume->partition_count; i++) {
        const struct consume_partition *partition = &consume->partitions[i];

        if (partition->offset < partition->offset_due) {
            any = true;
            cli_note("warning: the output is incomplete: an open transaction withholds offsets %" PRId64 " to %" PRId64
                     " of %.*s-%d", partition->offset, partition->offset_due - 1, STRING_ARGS(consume->routes.topic),
                     partition->index);
        }
    }
    if (any) {
        cli_hint("read again when it has ended (millrace txn ls), or add --uncommitted");
    }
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

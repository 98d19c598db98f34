/* See scan_fetcher.h. */
#include "controller/console/api/scan/scan_fetcher.h"

#include "common/base/integers.h"
#include "common/base/memory.h"
#include "common/wire/error.h"
#include "controller/console/api/fetch.h"

/* The partitions that the scan has yet to read share this. */
#define HELD_BYTES_MAX (16 << 20)

struct prefetch {
    int64_t stable;
    int32_t leader;
    int64_t offset;        /* from which `records` were fetched */
    struct buffer records; /* empty: none are held */
    struct aborted_transaction *aborted;
    size_t aborted_count;
};

static struct prefetch *prefetch_of(const struct scan_fetcher *fetcher, const struct scan_partition *partition)
{
    return &fetcher->prefetches[partition - fetcher->scan->partitions];
}

void scan_fetcher_init(struct scan_fetcher *fetcher)
{
    const struct scan *scan = fetcher->scan;

    fetcher->prefetches = memory_alloc_zero(scan->partition_count, sizeof(*fetcher->prefetches));
    for (size_t i = 0; i < scan->partition_count; i++) {
        struct partition_image image;

        fetcher->prefetches[i].leader =
            topic_image_partition(fetcher->topic, scan->partitions[i].index, &image) ? image.leader : UNKNOWN;
    }
}

static void prefetch_release(struct scan_fetcher *fetcher, struct prefetch *prefetch)
{
    fetcher->held_bytes -= prefetch->records.size;
    buffer_deinit(&prefetch->records);
    memory_free(prefetch->aborted);
    *prefetch = (struct prefetch){.stable = prefetch->stable, .leader = prefetch->leader};
}

void scan_fetcher_deinit(struct scan_fetcher *fetcher)
{
    for (size_t i = 0; i < fetcher->scan->partition_count; i++) {
        prefetch_release(fetcher, &fetcher->prefetches[i]);
    }
    memory_free(fetcher->prefetches);
}

void scan_fetcher_set_stable(struct scan_fetcher *fetcher, const struct scan_partition *partition, int64_t offset)
{
    prefetch_of(fetcher, partition)->stable = offset;
}

bool scan_fetcher_feed_held(struct scan_fetcher *fetcher, const struct scan_partition *partition, int64_t offset)
{
    struct prefetch *prefetch = prefetch_of(fetcher, partition);
    const bool held = prefetch->records.size > 0 && prefetch->offset == offset;

    if (held) {
        scan_feed(fetcher->scan, buffer_bytes(&prefetch->records), prefetch->aborted, prefetch->aborted_count);
    }
    prefetch_release(fetcher, prefetch);
    return held;
}

/* The partitions of one fetch. The first is the one whose turn it is. */
struct fetch_plan {
    struct kafka_position *positions;
    struct prefetch **prefetches; /* for each of `positions` */
    size_t count;
    struct kafka_fetch_options options;
};

static void plan_add(struct fetch_plan *plan, const struct scan_fetcher *fetcher,
                     const struct scan_partition *partition, int64_t offset)
{
    plan->prefetches[plan->count] = prefetch_of(fetcher, partition);
    plan->positions[plan->count++] = (struct kafka_position){
        topic_image_name(fetcher->topic), topic_image_id(fetcher->topic), partition->index, .offset = offset};
}

/* The partitions are in the order of their turns, because a leader that reaches a limit leaves out the last ones. */
static struct fetch_plan plan_fetch(struct scan_fetcher *fetcher, const struct scan_partition *first, int64_t offset,
                                    struct arena *arena)
{
    const struct scan *scan = fetcher->scan;
    const struct prefetch *own = prefetch_of(fetcher, first);
    struct fetch_plan plan = {
        .positions = arena_need(arena, scan->partition_count, sizeof(*plan.positions)),
        .prefetches = arena_need(arena, scan->partition_count, sizeof(struct prefetch *)),
        .options = {.min_bytes = 1, .wait_ms = FETCH_WAIT_MS, .read_committed = offset < own->stable}};
    int64_t unread = 1;

    plan_add(&plan, fetcher, first, offset);
    for (size_t i = 1; i < scan->partition_count; i++) {
        const struct scan_partition *other =
            &scan->partitions[((size_t)(first - scan->partitions) + i) % scan->partition_count];
        struct prefetch *prefetch = prefetch_of(fetcher, other);
        const int64_t upcoming = scan_upcoming_offset(scan, other);

        if (upcoming < 0) {
            prefetch_release(fetcher, prefetch);
        } else if (prefetch->records.size == 0 && prefetch->leader == own->leader &&
                   (upcoming < prefetch->stable) == plan.options.read_committed) {
            plan_add(&plan, fetcher, other, upcoming);
        }
        unread += upcoming >= 0;
    }
    const int64_t share = int64_max(HELD_BYTES_MAX / unread, (int64_t)fetcher->batch_bytes);

    plan.options.bytes = (int32_t)(plan.count > 1 ? int64_min(share, FETCH_BYTES) : FETCH_BYTES);
    plan.options.total_bytes = (int32_t)int64_max(HELD_BYTES_MAX - (int64_t)fetcher->held_bytes, FETCH_BYTES);
    return plan;
}

/* A partition with an error or without a whole batch is fetched again in its turn, which then deals with that. */
static void hold_records(struct scan_fetcher *fetcher, const struct fetch_plan *plan, size_t index,
                         const struct fetch_response_responses_partitions *row)
{
    struct prefetch *prefetch = plan->prefetches[index];
    struct bytes rest = bytes_of(row->records.data, row->records.size);
    struct bytes batch;

    if (row->partition_index != plan->positions[index].partition || row->error_code != ERROR_NONE ||
        batch_next(&rest, &batch) != STATUS_OK) {
        return;
    }
    fetcher->batch_bytes = batch.size > fetcher->batch_bytes ? batch.size : fetcher->batch_bytes;
    fetcher->held_bytes += row->records.size;
    prefetch->offset = plan->positions[index].offset;
    buffer_append(&prefetch->records, row->records.data, row->records.size);
    prefetch->aborted = plan->options.read_committed ? kafka_fetch_aborted(row, &prefetch->aborted_count) : NULL;
}

/* One row for each partition of the plan, in its order; NULL if the response has no such rows. */
static const struct fetch_response_responses_partitions *rows_of(const struct fetch_response *response,
                                                                 const struct fetch_plan *plan)
{
    const bool whole = response != NULL && response->error_code == ERROR_NONE && response->responses_count == 1 &&
                       (size_t)response->responses->partitions_count == plan->count;

    return whole ? response->responses->partitions : NULL;
}

void scan_fetcher_fetch(struct scan_fetcher *fetcher, const struct scan_partition *partition, int64_t offset)
{
    struct arena arena;

    arena_init(&arena, SIZE_MAX / 2);
    const struct fetch_plan plan = plan_fetch(fetcher, partition, offset, &arena);
    struct kafka_call call = kafka_fetch_call(&arena, plan.positions, plan.count, plan.options);

    link_call(fetcher->request->link, &call, 1, CALL_TIMEOUT_MS);
    request_note_throttle(fetcher->request, API_FETCH);
    const struct fetch_response_responses_partitions *rows = rows_of(call.response, &plan);

    for (size_t i = 0; rows != NULL && i < plan.count; i++) {
        hold_records(fetcher, &plan, i, &rows[i]);
    }
    if (rows == NULL || rows->error_code != ERROR_NONE) {
        scan_fail(fetcher->scan, (int16_t)(rows != NULL ? rows->error_code : ERROR_BROKER_NOT_AVAILABLE));
    } else if (!scan_fetcher_feed_held(fetcher, partition, offset) &&
               (rows->records.size > 0 || offset >= rows->last_stable_offset)) {
        /* No further fetch would bring a whole batch, and the scan reports why. */
        scan_feed(fetcher->scan, bytes_of(rows->records.data, rows->records.size), NULL, 0);
    }
    kafka_call_deinit(&call);
    arena_deinit(&arena);
}

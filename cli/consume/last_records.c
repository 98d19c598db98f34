/* Finds where the last N records of partitions begin. Transaction markers, aborted records and compaction use up
 * offsets, so the records are counted, in windows of offsets that double backwards from the end. The window that
 * holds too many is read once more to pass the surplus. */
#include "cli/consume/consume.h"
#include "common/base/memory.h"
#include "common/client/fetch.h"
#include "common/wire/error.h"

/* Partitions that are fetched side by side. */
#define TAILS_AT_ONCE 32
#define TAIL_WAIT_MS 500

struct tail_search {
    struct consume_partition *partition; /* its `offset` is the start of the window, and in the end the result */
    int64_t log_start;
    int64_t window_end;
    int64_t next;    /* the offset to fetch */
    int64_t missing; /* records; negative: the surplus */
    uint64_t progress_ns;
    bool passing; /* the surplus */
    bool done;
    struct kafka_fetch fetch;
    struct reply reply;
};

static enum consumer_verdict tail_count(void *context, const struct batch_header *batch UNUSED,
                                        const struct record *record)
{
    struct tail_search *search = context;

    search->missing += search->passing ? 1 : -1;
    if (search->passing) {
        search->partition->offset = record->offset + 1;
        search->done = search->missing == 0;
    }
    return search->done ? CONSUMER_ENOUGH : CONSUMER_MORE;
}

static void tail_end_window(struct tail_search *search)
{
    const int64_t start = search->partition->offset;
    const int64_t size = search->window_end - start;

    search->done = search->passing || search->missing == 0 || (search->missing > 0 && start == search->log_start);
    search->passing = search->missing < 0;
    if (!search->done && !search->passing) {
        search->window_end = start;
        search->partition->offset = (start - search->log_start) / 2 > size ? start - 2 * size : search->log_start;
    }
    search->next = search->partition->offset;
}

static void tail_fetch(struct consume *consume, struct tail_search *search)
{
    const struct kafka_position from = {
        .topic = consume->routes.topic, .partition = search->partition->index, .offset = search->next};
    const struct kafka_fetch_options options = {.bytes = consume->properties.partition_max_bytes,
                                                .min_bytes = 1,
                                                .wait_ms = TAIL_WAIT_MS,
                                                .read_committed = consume->properties.read_committed,
                                                .retry = KAFKA_RETRY_RETRIABLE};

    kafka_fetch_init(&search->fetch, from, options);
    session_start(consume->session, search->fetch.call, &search->reply);
}

/* Returns Kafka's error code. A response may be empty because of a quota, or while the leader reads from the store. */
static int16_t tail_read(struct consume *consume, struct tail_search *search)
{
    struct kafka_fetch *fetch = &search->fetch;
    const int16_t error = kafka_fetch_finish(fetch);
    const struct consumer_limits limits = {.check_crcs = consume->properties.check_crcs,
                                           .offset_stop = search->window_end,
                                           .aborted = fetch->aborted,
                                           .aborted_count = fetch->aborted_count};
    const int64_t from = search->next;

    if (error != ERROR_NONE && error != ERROR_THROTTLING_QUOTA_EXCEEDED) {
        return error;
    }
    if (consumer_read(&consume->consumer, fetch->records, &limits, &search->next, tail_count, search) != STATUS_OK) {
        return ERROR_CORRUPT_MESSAGE;
    }
    if (search->next > from || fetch->call.throttle_ms > 0) {
        search->progress_ns = env_now_ns(consume->session->env);
    }
    const bool late = session_is_past(consume->session, search->progress_ns + consume->cli->timeout_ms * NS_PER_MS);

    return (int16_t)(late ? ERROR_REQUEST_TIMED_OUT : ERROR_NONE);
}

static void tail_await(struct consume *consume, struct tail_search *search)
{
    (void)reply_await(consume->session, &search->reply);
    search->fetch.call = search->reply.call; /* it has ended, so its address is no longer in use */
    const int16_t error = tail_read(consume, search);

    kafka_fetch_deinit(&search->fetch);
    if (error == ERROR_NONE && search->next >= search->window_end) {
        tail_end_window(search);
    }
    search->done = search->done || error != ERROR_NONE;
    /* The read that follows reports a denial, and records that retention has just deleted. */
    if (error != ERROR_NONE && error != ERROR_TOPIC_AUTHORIZATION_FAILED && error != ERROR_OFFSET_OUT_OF_RANGE) {
        cli_error("cannot count the last records of %.*s-%d: %s", STRING_ARGS(consume->routes.topic),
                  search->partition->index, kafka_error_name(error));
        consume->failed = true;
    }
}

void consume_find_last_records(struct consume *consume, const int32_t *indexes, size_t count,
                               const struct partition_offsets *rows, int64_t wanted)
{
    struct tail_search *searches = memory_alloc_zero(TAILS_AT_ONCE, sizeof(*searches));

    for (size_t begun = 0, active = 0; (begun < count || active > 0) && !consume->interrupted;) {
        for (; begun < count && active < TAILS_AT_ONCE; begun++) {
            struct consume_partition *partition = consume_find_partition(consume, indexes[begun]);
            const struct partition_offsets *row = &rows[partition->index];

            if (partition->offset > row->start && wanted > 0) {
                searches[active++] = (struct tail_search){.partition = partition,
                                                          .log_start = row->start,
                                                          .window_end = row->end,
                                                          .next = partition->offset,
                                                          .missing = wanted,
                                                          .progress_ns = env_now_ns(consume->session->env)};
            }
        }
        for (size_t i = 0; i < active; i++) {
            tail_fetch(consume, &searches[i]);
        }
        for (size_t i = active; i-- > 0;) {
            tail_await(consume, &searches[i]);
            if (searches[i].done) {
                searches[i] = searches[--active];
            }
        }
    }
    consume->progress_ns = env_now_ns(consume->session->env);
    memory_free(searches);
}

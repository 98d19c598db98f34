/* See fetch.h. */
#include "common/client/fetch.h"

#include "common/base/assert.h"
#include "common/base/memory.h"
#include "common/batch/consumer.h"
#include "common/wire/error.h"

#define FETCH_BY_NAME_VERSION 12 /* the last */
#define FETCH_BY_ID_VERSION 15

struct kafka_call kafka_fetch_call(struct arena *arena, const struct kafka_position *positions, size_t count,
                                   struct kafka_fetch_options options)
{
    ASSERT(count > 0);
    struct fetch_request *request = arena_need(arena, 1, sizeof(*request));
    struct fetch_request_topics_partitions *rows = arena_need(arena, count, sizeof(*rows));

    fetch_request_init(request);
    request->max_wait_ms = options.wait_ms;
    request->min_bytes = options.min_bytes;
    request->max_bytes = options.total_bytes > 0 ? options.total_bytes : options.bytes;
    request->isolation_level = (int8_t)options.read_committed;
    request->wants_purged_end = options.purged_end;
    request->topics = arena_need(arena, count, sizeof(*request->topics));
    for (size_t i = 0; i < count; i++) {
        const struct kafka_position *from = &positions[i];

        if (i == 0 || !string_equal(from->topic, positions[i - 1].topic)) {
            request->topics[request->topics_count++] =
                (struct fetch_request_topics){.topic = from->topic, .topic_id = from->topic_id, .partitions = &rows[i]};
        }
        request->topics[request->topics_count - 1].partitions_count++;
        fetch_request_topics_partitions_init(&rows[i]);
        rows[i].partition = from->partition;
        rows[i].fetch_offset = from->offset;
        rows[i].current_leader_epoch = from->has_epochs ? from->leader_epoch : -1;
        rows[i].last_fetched_epoch = from->has_epochs ? from->last_epoch : -1;
        rows[i].partition_max_bytes = options.bytes;
    }
    return (struct kafka_call){
        .route = {.kind = KAFKA_TO_LEADER, .name = positions->topic, .id = positions->partition},
        .key = API_FETCH,
        .version_max = uuid_is_zero(positions->topic_id) ? FETCH_BY_NAME_VERSION : FETCH_BY_ID_VERSION,
        .request = request,
        .retry = options.retry};
}

struct aborted_transaction *kafka_fetch_aborted(const struct fetch_response_responses_partitions *row, size_t *count)
{
    *count = row->aborted_transactions_count > 0 ? (size_t)row->aborted_transactions_count : 0;
    struct aborted_transaction *aborted = memory_alloc_zero(*count + 1, sizeof(*aborted));

    for (size_t i = 0; i < *count; i++) {
        aborted[i].producer_id = row->aborted_transactions[i].producer_id;
        aborted[i].first_offset = row->aborted_transactions[i].first_offset;
    }
    return aborted;
}

static bool has_one_partition(const struct fetch_response *body)
{
    return body != NULL && body->error_code == ERROR_NONE && body->responses_count == 1 &&
           body->responses->partitions_count == 1;
}

/* A throttled response causes no retry, because the quota may hold for longer than the call's timeout. */
static int16_t fetch_error(const void *response)
{
    const struct fetch_response *body = response;

    if (has_one_partition(body)) {
        return body->responses->partitions->error_code;
    }
    return (int16_t)(body->error_code != ERROR_NONE || body->throttle_time_ms > 0 ? body->error_code
                                                                                  : ERROR_UNKNOWN_SERVER_ERROR);
}

void kafka_fetch_init(struct kafka_fetch *fetch, struct kafka_position from, struct kafka_fetch_options options)
{
    *fetch = (struct kafka_fetch){.read_committed = options.read_committed};
    arena_init(&fetch->arena, SIZE_MAX / 2);
    fetch->call = kafka_fetch_call(&fetch->arena, &from, 1, options);
    fetch->call.error_of = fetch_error;
}

int16_t kafka_fetch_finish(struct kafka_fetch *fetch)
{
    const struct fetch_response *body = fetch->call.response;
    const int16_t error = kafka_call_error(&fetch->call);

    ASSERT(!fetch->call.running && fetch->row == NULL);
    if (!has_one_partition(body)) {
        return (int16_t)(error != ERROR_NONE ? error : ERROR_THROTTLING_QUOTA_EXCEEDED);
    }
    fetch->row = body->responses->partitions;
    fetch->records = bytes_of(fetch->row->records.data, fetch->row->records.size);
    fetch->aborted = fetch->read_committed ? kafka_fetch_aborted(fetch->row, &fetch->aborted_count) : NULL;
    return error;
}

int16_t kafka_fetch_run(struct kafka_fetch *fetch, const struct kafka_runner *runner, struct kafka_position from,
                        struct kafka_fetch_options options)
{
    kafka_fetch_init(fetch, from, options);
    runner->call(runner->context, &fetch->call, 1);
    return kafka_fetch_finish(fetch);
}

void kafka_fetch_deinit(struct kafka_fetch *fetch)
{
    kafka_call_deinit(&fetch->call);
    arena_deinit(&fetch->arena);
    memory_free(fetch->aborted);
    *fetch = (struct kafka_fetch){0};
}

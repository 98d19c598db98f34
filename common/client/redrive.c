/* See redrive.h. */
#include "common/client/redrive.h"

#include "common/base/string_list.h"
#include "common/batch/dead_letter.h"
#include "common/batch/delivery.h"
#include "common/wire/error.h"
#include "wire/api_keys.h"
#include "wire/delete_records.h"

#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>

#define REDRIVE_FETCH_BYTES (1 << 20)
#define REDRIVE_BATCH_BYTES (1 << 19) /* until a topic refuses a batch as too large */
#define REDRIVE_DELETE_TIMEOUT_MS 10000
#define PARTITION_DIGITS_MAX 9
#define CAUSE_SIZE 700

/* Consecutive dead letters that go to one partition as one batch. */
struct letter_chunk {
    const struct lag_position *origin;
    struct string topic; /* of that partition */
    int32_t partition;
    int64_t count;
    size_t bytes;
    int64_t first;   /* the offset of its first letter */
    int64_t untaken; /* the offset of a record that was read, but not taken; -1: none */
    bool moved;      /* the letters are empty or foreign, and go to the end of their own partition */
    bool foreign;    /* they belong to another queue */
};

struct redrive_state {
    struct redrive *redrive;
    struct consumer consumer;
    struct producer producer;
    struct string producer_topic;            /* a producer serves one topic */
    struct buffer headers;                   /* of struct record_header, for one record */
    const struct partition_offsets *letters; /* the partition being read */
    struct letter_chunk chunk;
    size_t chunk_bytes_max;  /* a chunk takes no second letter beyond this size */
    int64_t chunk_count_max; /* lowered in a partition that has an invalid letter */
    bool compress;           /* the next chunk, which is one letter that is too large otherwise */
    bool stopped;            /* at an obstacle in this partition */
    bool ended;              /* by the limit or by `proceed` */
};

bool redrive_keeps_header(struct string key)
{
    return !string_starts_with(key, STRING(DEAD_LETTER_HEADER_PREFIX)) && !string_is(key, DELIVERY_HEADER_DELIVER_AT) &&
           !string_is(key, DELIVERY_HEADER_DELAY) && !string_is(key, DELIVERY_HEADER_EXPIRE_AT) &&
           !string_is(key, DELIVERY_HEADER_TTL);
}

/* Copies `all` headers, or the record's own. Returns their number. */
static size_t copy_headers(const struct record *record, bool all, struct buffer *headers)
{
    struct bytes rest = record->headers;
    struct record_header header;

    buffer_clear(headers);
    while (record_header_next(&rest, &header)) {
        if (all || redrive_keeps_header(header.key)) {
            buffer_append(headers, &header, sizeof(header));
        }
    }
    return headers->size / sizeof(header);
}

/* The queue's partition that the dead letter names, or NULL. */
static const struct lag_position *find_origin(const struct redrive *redrive, const struct record *record)
{
    const struct string number = dead_letter_header(record, DEAD_LETTER_HEADER_PARTITION);
    struct lag_position key = {.topic = dead_letter_header(record, DEAD_LETTER_HEADER_TOPIC)};

    if (!string_equal(dead_letter_header(record, DEAD_LETTER_HEADER_GROUP), redrive->group) || number.size == 0 ||
        number.size > PARTITION_DIGITS_MAX || redrive->position_count == 0) {
        return NULL;
    }
    for (size_t i = 0; i < number.size; i++) {
        if (number.data[i] < '0' || number.data[i] > '9') {
            return NULL;
        }
        key.partition = (10 * key.partition) + (number.data[i] - '0');
    }
    return bsearch(&key, redrive->positions, redrive->position_count, sizeof(key), lag_position_compare);
}

static bool may_write_to(const struct redrive *redrive, struct string topic)
{
    return redrive->topics.data != NULL ? string_list_has(redrive->topics, topic) : string_equal(redrive->group, topic);
}

static void stop_at(struct redrive_state *state, int64_t offset, const char *cause, struct string unnamed)
{
    struct redrive *redrive = state->redrive;
    char text[CAUSE_SIZE + 400];

    (void)snprintf(text, sizeof(text),
                   "cannot return the record at offset %" PRId64 " of %.*s-%d or those after it: %s", offset,
                   STRING_ARGS(state->letters->topic), state->letters->partition, cause);
    redrive->ops->obstacle(redrive->context,
                           &(struct redrive_obstacle){state->letters->partition, offset, text, unnamed});
    redrive->obstacles++;
    state->stopped = true;
}

static bool check_origin(struct redrive_state *state, const struct lag_position *origin, int64_t offset)
{
    const struct redrive *redrive = state->redrive;
    const struct string named = redrive->topics.data != NULL ? redrive->topics : redrive->group;
    char cause[CAUSE_SIZE];

    if (origin == NULL) {
        stop_at(state, offset, "it is not a dead letter of this queue", STRING_NULL);
    } else if (!may_write_to(redrive, origin->topic)) {
        (void)snprintf(cause, sizeof(cause), "its headers name the topic %.*s, not %.*s", STRING_ARGS(origin->topic),
                       STRING_ARGS(named));
        stop_at(state, offset, cause, origin->topic);
    }
    return origin != NULL && !state->stopped;
}

/* False if the letter exceeds any batch. */
static bool add_letter(struct redrive_state *state, const struct record_draft *draft)
{
    struct producer_options options = state->redrive->producer;
    struct producer *producer = &state->producer;

    /* The producer must not split a chunk, and the topic decides which letter is too large. */
    options.batch_size = options.request_size_max = CONSUMER_RECORDS_MAX;
    if (state->compress) {
        options.compression = COMPRESSION_ZSTD;
        options.compression_level = compression_level_default(COMPRESSION_ZSTD);
    }
    if (!string_equal(state->producer_topic, state->chunk.topic)) {
        producer_deinit(producer);
        producer_init(producer, &options, 0);
        state->producer_topic = state->chunk.topic;
    }
    producer->options = options;
    producer_set_partition_count(producer, state->chunk.partition + 1);
    return producer_add(producer, state->chunk.partition, draft, 0) == STATUS_OK;
}

static enum consumer_verdict take_letter(void *context, const struct batch_header *batch, const struct record *record)
{
    struct redrive_state *state = context;
    const struct redrive *redrive = state->redrive;
    struct letter_chunk *chunk = &state->chunk;
    const struct lag_position *origin = find_origin(redrive, record);
    const size_t own_headers = copy_headers(record, false, &state->headers);
    const enum redrive_neighbour neighbour =
        redrive->ops->neighbour != NULL ? redrive->ops->neighbour(redrive->context, state->letters->partition, record)
                                        : REDRIVE_NO_NEIGHBOUR;
    const bool foreign = neighbour == REDRIVE_NEIGHBOUR_PENDING;
    const bool moved = foreign || (record->key.data == NULL && record->value.data == NULL && own_headers == 0);
    const size_t header_count = moved ? copy_headers(record, true, &state->headers) : own_headers;
    const struct record_draft draft = {.timestamp = moved ? record->timestamp : redrive->ops->now_ms(redrive->context),
                                       .key = record->key,
                                       .value = record->value,
                                       .headers = (const void *)state->headers.data,
                                       .header_count = header_count};
    const size_t size = record_size(&draft, 0, 0);

    (void)batch;
    if (neighbour == REDRIVE_NEIGHBOUR_RESOLVED ||
        resolved_letters_has(&redrive->resolved, state->letters->partition, record)) {
        return CONSUMER_MORE;
    }
    chunk->untaken = record->offset;
    if (chunk->count == 0) {
        if (!foreign && !check_origin(state, origin, record->offset)) {
            return CONSUMER_ENOUGH;
        }
        chunk->first = record->offset;
        chunk->origin = origin;
        chunk->moved = moved;
        chunk->foreign = foreign;
        chunk->topic = moved ? state->letters->topic : origin->topic;
        chunk->partition = moved ? state->letters->partition : origin->partition;
    } else if (origin != chunk->origin || moved != chunk->moved || foreign != chunk->foreign || state->compress ||
               chunk->bytes + size > state->chunk_bytes_max || chunk->count >= state->chunk_count_max) {
        return CONSUMER_ENOUGH;
    }
    if (!redrive->dry_run && !add_letter(state, &draft)) {
        stop_at(state, record->offset, "it does not fit into a batch", STRING_NULL);
        return CONSUMER_ENOUGH;
    }
    chunk->untaken = -1;
    chunk->bytes += size;
    return ++chunk->count < redrive->limit - redrive->returned || moved ? CONSUMER_MORE : CONSUMER_ENOUGH;
}

/* Chooses how the refused chunk that begins at `offset` is tried next. A single letter may have come compressed. */
static void shrink_chunks(struct redrive_state *state, int16_t refusal, int64_t offset)
{
    const struct letter_chunk *chunk = &state->chunk;
    char cause[CAUSE_SIZE];

    if (refusal == ERROR_INVALID_RECORD && chunk->count > 1) {
        state->chunk_count_max = chunk->count / 2;
    } else if (refusal == ERROR_INVALID_RECORD) {
        (void)snprintf(cause, sizeof(cause), "%.*s refuses it (INVALID_RECORD), as schema validation does if a record "
                                             "lacks a registered schema id", STRING_ARGS(chunk->topic));
        stop_at(state, offset, cause, STRING_NULL);
    } else if (chunk->count > 1) {
        state->chunk_bytes_max = chunk->bytes / 2;
    } else if (!state->compress) {
        state->compress = true;
    } else {
        (void)snprintf(cause, sizeof(cause), "its %zu bytes exceed the max.message.bytes of %.*s", chunk->bytes,
                       STRING_ARGS(chunk->topic));
        stop_at(state, offset, cause, STRING_NULL);
    }
}

static bool refuses_contents(int16_t error)
{
    return error == ERROR_MESSAGE_TOO_LARGE || error == ERROR_RECORD_LIST_TOO_LARGE || error == ERROR_INVALID_RECORD;
}

/* Returns Kafka's error code if a smaller chunk may pass. Any other is reported, and becomes UNKNOWN_SERVER_ERROR. */
static int16_t send_chunk(struct redrive_state *state)
{
    const struct redrive *redrive = state->redrive;
    const struct letter_chunk *chunk = &state->chunk;
    struct kafka_call call;

    if (chunk->count == 0 || redrive->dry_run) {
        return ERROR_NONE;
    }
    int16_t error = producer_deliver(&state->producer, &redrive->runner, chunk->topic, chunk->partition, &call);

    if (error != ERROR_NONE && !(call.key == API_PRODUCE && refuses_contents(error))) {
        error = ERROR_UNKNOWN_SERVER_ERROR;
        redrive->ops->failed(redrive->context, "write to", &call);
    }
    kafka_call_deinit(&call);
    return error;
}

static void check_end(struct redrive_state *state)
{
    const struct redrive *redrive = state->redrive;

    state->ended = state->ended || redrive->returned >= redrive->limit ||
                   (redrive->ops->proceed != NULL && !redrive->ops->proceed(redrive->context));
}

/* Writes the dead letters of `records` from *offset on, and moves *offset past those that are stored. False after a
 * failure. */
static bool write_letters(struct redrive_state *state, struct bytes records, int64_t *offset)
{
    struct redrive *redrive = state->redrive;
    const struct consumer_limits limits = {
        .check_crcs = true, .offset_stop = state->letters->end, .records_max = redrive->records_max};
    struct letter_chunk *chunk = &state->chunk;

    do {
        int64_t next = *offset;

        *chunk = (struct letter_chunk){.untaken = -1};
        const enum status status = consumer_read(&state->consumer, records, &limits, &next, take_letter, state);
        const int16_t error = send_chunk(state);

        if (refuses_contents(error)) {
            *offset = chunk->first;
            shrink_chunks(state, error, *offset);
            continue;
        }
        if (error != ERROR_NONE) {
            return false;
        }
        /* The last batch may reach past the records that were taken. */
        next = next < limits.offset_stop ? next : limits.offset_stop;
        *offset = chunk->untaken >= 0 ? chunk->untaken : next;
        state->compress = false;
        *(chunk->moved ? &redrive->empty : &redrive->returned) += chunk->foreign ? 0 : chunk->count;
        if (status != STATUS_OK) {
            stop_at(state, *offset,
                    status == STATUS_TOO_LARGE ? "its batch is too large to decompress" : "its batch is damaged",
                    STRING_NULL);
        }
        check_end(state);
    } while (chunk->count > 0 && !state->ended && !state->stopped);
    return true;
}

static int16_t deletion_error(const void *response)
{
    const struct delete_records_response *body = response;

    if (body->topics_count != 1 || body->topics->partitions_count != 1) {
        return ERROR_UNKNOWN_SERVER_ERROR;
    }
    return body->topics->partitions->error_code;
}

static bool delete_before(const struct redrive_state *state, int64_t offset)
{
    const struct redrive *redrive = state->redrive;
    struct delete_records_request_topics_partitions row = {.partition_index = state->letters->partition,
                                                           .offset = offset};
    struct delete_records_request_topics topic = {
        .name = state->letters->topic, .partitions = &row, .partitions_count = 1};
    const struct delete_records_request request = {
        .topics = &topic, .topics_count = 1, .timeout_ms = REDRIVE_DELETE_TIMEOUT_MS};
    struct kafka_call call = {.route = {.kind = KAFKA_TO_LEADER, .name = topic.name, .id = row.partition_index},
                              .key = API_DELETE_RECORDS,
                              .version_max = INT16_MAX,
                              .request = &request,
                              .error_of = deletion_error,
                              .retry = KAFKA_RETRY_RETRIABLE};

    if (redrive->dry_run) {
        return true;
    }
    redrive->runner.call(redrive->runner.context, &call, 1);
    const bool done = kafka_call_error(&call) == ERROR_NONE;

    if (!done) {
        redrive->ops->failed(redrive->context, "delete dead letters from", &call);
    }
    kafka_call_deinit(&call);
    return done;
}

static bool redrive_partition(struct redrive_state *state, struct partition_offsets *letters)
{
    struct redrive *redrive = state->redrive;

    state->letters = letters;
    state->stopped = false;
    state->chunk_count_max = INT64_MAX;
    state->compress = false;
    /* This deletes nothing. It keeps a user who may not delete from returning the same records in every run. */
    bool going = letters->start >= letters->end || delete_before(state, letters->start);

    while (going && letters->start < letters->end && !state->ended) {
        struct kafka_fetch fetch;
        int64_t offset = letters->start;
        const int16_t error =
            dead_letters_fetch(&redrive->runner, letters, offset, REDRIVE_FETCH_BYTES, KAFKA_RETRY_RETRIABLE, &fetch);

        going = error == ERROR_NONE || error == ERROR_THROTTLING_QUOTA_EXCEEDED;
        if (!going) {
            redrive->ops->failed(redrive->context, "read", &fetch.call);
        }
        going = going && write_letters(state, fetch.records, &offset);
        kafka_fetch_deinit(&fetch);
        if (offset > letters->start && !delete_before(state, offset)) {
            return false;
        }
        redrive->deleted = redrive->returned;
        letters->start = offset;
        letters->end = state->stopped ? offset : letters->end;
    }
    return going;
}

bool redrive_run(struct redrive *redrive)
{
    struct redrive_state state = {.redrive = redrive, .chunk_bytes_max = REDRIVE_BATCH_BYTES};
    bool going = true;

    consumer_init(&state.consumer);
    producer_init(&state.producer, &redrive->producer, 0);
    buffer_init(&state.headers);
    for (size_t i = 0; going && !state.ended && i < redrive->partition_count; i++) {
        going = redrive_partition(&state, &redrive->letters[i]);
    }
    buffer_deinit(&state.headers);
    producer_deinit(&state.producer);
    consumer_deinit(&state.consumer);
    return going;
}

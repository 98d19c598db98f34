/* Producing one message. It is sent again only after an error that proves that it was not appended. */
#include "common/base/memory.h"
#include "common/batch/batch_builder.h"
#include "common/batch/dead_letter.h"
#include "common/client/dead_letter_reader.h"
#include "common/client/keys/recent_keys.h"
#include "common/client/redrive.h"
#include "common/json/json_record.h"
#include "common/runtime/runtime.h"
#include "common/wire/error.h"
#include "controller/console/api/decoding.h"
#include "controller/console/api/handlers.h"
#include "controller/console/api/record_audit.h"
#include "controller/console/sample/clock.h"
#include "wire/produce.h"

#define PRODUCE_VERSION 12
#define HEADERS_MAX 1000
#define KEY_SAMPLE_WAIT_MS 5000

/* What the query says about the record's partition. */
struct placement {
    enum partitioner partitioner; /* Java's, unless one is given */
    bool has_partitioner;
    bool checks_key;
};

static struct bytes read_data(struct request *request, const struct json_value *value, const char *name, bool base64)
{
    struct bytes bytes;
    const enum status status = json_record_data(value, base64, request->arena, &bytes);

    if (status != STATUS_OK) {
        (void)request_invalid(request, "%s %s.", name,
                              status == STATUS_INVALID ? "is not base64, or is truncated" : "must be a string or null");
    }
    return bytes;
}

/* A key or value that has a schema is JSON text, whatever the body's encoding. */
static struct bytes read_part(struct request *request, enum record_part part, bool base64)
{
    const char *name = part == RECORD_KEY ? "key" : "value";
    const struct json_value *value = json_find(request->body, name);

    if (body_schema(request, part) != NULL) {
        return bytes_of_string(value_text(request, value, name, SIZE_MAX, NULLABLE));
    }
    return read_data(request, value, name, base64);
}

static struct record_draft read_draft(struct request *request)
{
    static const char *const encodings[] = {"utf8", "base64", NULL};
    const bool base64 = body_word(request, "encoding", encodings, OPTIONAL) == 1;
    const struct json_value *list = json_find(request->body, "headers");
    const size_t count = value_count(request, list, "headers", JSON_ARRAY, HEADERS_MAX);
    struct record_header *headers = arena_need(request->arena, count + 1, sizeof(*headers));
    const struct json_value *item = count > 0 ? list->first : NULL;
    const struct json_value *value;
    size_t used = 0;

    for (; item != NULL; used++) {
        if (!json_record_header(list, &item, request->arena, &headers[used].key, &value)) {
            (void)request_invalid(request, "A header needs a key, and has no members but key and value.");
            break;
        }
        headers[used].value = read_data(request, value, "A header's value", base64);
    }
    return (struct record_draft){
        .timestamp = body_integer(request, "timestamp", (struct bounds){0, INT64_MAX, clock_wall_ms()}, OPTIONAL),
        .key = read_part(request, RECORD_KEY, base64),
        .value = read_part(request, RECORD_VALUE, base64),
        .headers = headers,
        .header_count = used};
}

/* If the partitioner has no preference: any partition, but one with a leader if there is one. */
static int32_t choose_partition(const struct topic_image *topic, enum partitioner partitioner, struct bytes key)
{
    const int32_t count = topic_image_partition_count(topic);
    const int32_t placed = partitioner_place(partitioner, key, count);
    struct partition_image partition;
    uint32_t index;

    if (placed != PARTITIONER_ANYWHERE) {
        return placed;
    }
    runtime_fill_random(&index, sizeof(index));
    index %= (uint32_t)count;
    for (int32_t tried = 0; tried < count; tried++, index = (index + 1) % (uint32_t)count) {
        if (topic_image_partition(topic, (int32_t)index, &partition) && partition.leader >= 0) {
            break;
        }
    }
    return (int32_t)index;
}

static void key_sample_call(void *context, struct kafka_call *calls, size_t count)
{
    struct request *request = context;

    link_call(request->link, calls, count, CALL_TIMEOUT_MS);
    request_note_throttle(request, API_FETCH);
}

static void key_sample_offsets(void *context, struct offsets_options options, struct partition_offsets *rows,
                               size_t count)
{
    link_offsets(((struct request *)context)->link, options, rows, count);
}

/* NULL if the caller may not read the topic. The sample is a fetch, so a caller over its quota waits for it: to go on
 * without it could put the key into another partition than its earlier records. */
static struct recent_keys *read_recent_keys(struct request *request, const struct topic_image *topic)
{
    const struct kafka_runner runner = {key_sample_call, key_sample_offsets, request};

    if (!acl_view_allows(request->viewer.acls, ACL_READ, ACL_TOPIC, request->name)) {
        return NULL;
    }
    if (!request_await_quota(request, API_FETCH, clock_now_ms() + KEY_SAMPLE_WAIT_MS)) {
        (void)request_check(request, ERROR_THROTTLING_QUOTA_EXCEEDED,
                            STRING("Not sent: the fetch quota does not allow reading the topic's recent keys now. "
                                   "Try again, or name a partition or a partitioner."));
        return NULL;
    }
    return recent_keys_read(&runner, request->name, topic_image_partition_count(topic));
}

/* The record's partition, which is `given` unless that is UNKNOWN. It means nothing if the request has failed. */
static int32_t place_record(struct request *request, const struct topic_image *topic, const struct placement *asked,
                            const struct record_draft *record, int64_t given)
{
    const struct bytes key = record->key;
    const int32_t count = topic_image_partition_count(topic);
    const bool follows = key.size > 0 && given == UNKNOWN && !asked->has_partitioner && count > 1;
    const bool checks = key.size > 0 && asked->checks_key;
    struct recent_keys *keys = follows || (checks && request_await_quota(request, API_FETCH, clock_now_ms()))
                                   ? read_recent_keys(request, topic)
                                   : NULL;
    int32_t partition = (int32_t)given;
    char warning[KEY_WARNING_SIZE];

    if (given == UNKNOWN) {
        partition = follows && keys != NULL ? recent_keys_place(keys, key, count)
                                            : choose_partition(topic, asked->partitioner, key);
    }
    if (checks && keys != NULL &&
        (recent_keys_encoded_unlike(keys, key, warning) ||
         recent_keys_placed_unlike(keys, key, partition, given != UNKNOWN, warning))) {
        (void)request_fail(request, 409, "UNUSUAL_KEY", "Not sent: %s.", warning);
    }
    /* In a guessed partition, a tombstone leaves the key's value in force. */
    if (follows && keys != NULL && record->value.data == NULL &&
        recent_keys_placed_unlike(keys, key, partition, false, warning)) {
        (void)request_fail(request, 409, "UNKNOWN_PARTITIONER", "Not sent: %s. Name a partition or a partitioner.",
                           warning);
    }
    memory_free(keys);
    return partition;
}

/* NULL if the request has failed. `queue` is that of a dead letter which the batch replaces, or null. */
static const struct produce_response_responses_partition_responses *send_batch(struct request *request, int32_t index,
                                                                               struct space batch, struct string queue)
{
    const struct audit_access access = {.action = queue.size > 0 ? "return" : "produce", .topic = request->name,
                                        .queue = queue, .partition = index, .count = 1};
    struct produce_request_topic_data_partition_data data = {.index = index,
                                                             .records = {.data = batch.data, .size = batch.size}};
    struct produce_request_topic_data topic = {
        .name = request->name, .partition_data = &data, .partition_data_count = 1};
    const struct produce_request body = {
        .acks = -1, .timeout_ms = CHANGE_TIMEOUT_MS / 2, .topic_data = &topic, .topic_data_count = 1};
    const struct produce_response_responses_partition_responses *result = NULL;
    struct outcome outcome;

    do {
        const struct topic_image *known = image_topic_by_name(request->loop.image, request->name);
        struct partition_image partition = {.leader = -1};

        outcome = (struct outcome){ERROR_LEADER_NOT_AVAILABLE, STRING_NULL};
        if (known != NULL && topic_image_partition(known, index, &partition) && partition.leader >= 0) {
            const struct produce_response *response = request_call(
                request, node_server(partition.leader),
                &(struct api_call){API_PRODUCE, PRODUCE_VERSION, true, &body, NULL});

            if (response != NULL && response->responses_count == 1 &&
                response->responses->partition_responses_count == 1) {
                result = response->responses->partition_responses;
                outcome = (struct outcome){result->error_code, result->error_message};
            }
            request_audit_produce(request, access, outcome.code, response);
        }
    } while ((outcome.code == ERROR_LEADER_NOT_AVAILABLE || outcome.code == ERROR_UNKNOWN_TOPIC_OR_PARTITION) &&
             request_retry(request));
    return request_check(request, outcome.code, outcome.message) ? result : NULL;
}

static void inherit_headers(struct request *request, const struct record *letter, struct record_draft *draft)
{
    struct record_header *headers = arena_need(request->arena, HEADERS_MAX + 1, sizeof(*headers));
    struct bytes rest = letter->headers;

    draft->headers = headers;
    while (record_header_next(&rest, &headers[draft->header_count])) {
        if (redrive_keeps_header(headers[draft->header_count].key) && ++draft->header_count > HEADERS_MAX) {
            (void)request_invalid(request, "The dead letter has more than %d headers.", HEADERS_MAX);
            return;
        }
    }
}

/* Completes the draft from the letter, and encodes what the body has given. False if the request has failed. */
static bool encode_over(struct request *request, const struct record *letter, struct record_draft *draft,
                        int64_t *partition)
{
    const bool has_value = json_find(request->body, "value") != NULL;
    int64_t origin = 0;

    if (json_find(request->body, "headers") == NULL) {
        inherit_headers(request, letter, draft);
    }
    if (!request_encode(request, draft)) {
        return false;
    }
    draft->key = json_find(request->body, "key") != NULL ? draft->key : letter->key;
    draft->value = has_value ? draft->value : letter->value;
    if (!has_value && letter->key.data == NULL && letter->value.data == NULL) {
        return request_invalid(request, "value is required: the dead letter has no copy of its record.");
    }
    /* Producers differ in how they hash a key, and order per key holds only within a partition. */
    if (*partition == UNKNOWN && bytes_equal(draft->key, letter->key) &&
        decimal_parse(dead_letter_header(letter, DEAD_LETTER_HEADER_PARTITION), &origin)) {
        *partition = origin;
    }
    return true;
}

void produce_message(struct request *request)
{
    produce_in_place_of(request, NULL);
}

void produce_in_place_of(struct request *request, const struct record *letter)
{
    static const char *const truths[] = {"false", "true", NULL};
    const struct placement placement = {
        .partitioner = (enum partitioner)query_word(request, "partitioner", PARTITIONER_NAMES),
        .has_partitioner = query_text(request, "partitioner", SIZE_MAX, OPTIONAL).size > 0,
        .checks_key = query_word(request, "check_key", truths) == 1};
    struct record_draft draft = read_draft(request);
    int64_t given = body_integer(request, "partition", (struct bounds){0, INT32_MAX, UNKNOWN}, OPTIONAL);
    const struct topic_image *topic = request_topic(request, request->name, ACL_WRITE);
    const struct batch_options options = batch_options_default();
    const struct produce_response_responses_partition_responses *result = NULL;
    struct batch_builder builder;

    if (topic == NULL || !request_within_quota(request, API_PRODUCE) ||
        !(letter != NULL ? encode_over(request, letter, &draft, &given) : request_encode(request, &draft))) {
        return;
    }
    batch_builder_init(&builder, &options);
    if (given >= topic_image_partition_count(topic)) {
        (void)request_check(request, ERROR_UNKNOWN_TOPIC_OR_PARTITION, STRING_NULL);
    } else if (batch_builder_append(&builder, &draft) != STATUS_OK) {
        (void)request_check(request, ERROR_MESSAGE_TOO_LARGE, STRING_NULL);
    } else {
        const int32_t index = place_record(request, topic, &placement, &draft, given);
        const struct string queue = letter != NULL ? dead_letter_header(letter, DEAD_LETTER_HEADER_GROUP) : STRING_NULL;

        result = request->failed ? NULL : send_batch(request, index, batch_builder_finish(&builder), queue);
    }
    batch_builder_deinit(&builder);
    if (result != NULL) {
        json_begin_object(request->json);
        json_member_number(request->json, "partition", result->index);
        json_member_number(request->json, "offset", result->base_offset);
        json_member_number(request->json, "timestamp",
                           result->log_append_time_ms >= 0 ? result->log_append_time_ms : draft.timestamp);
        json_end_object(request->json);
    }
}

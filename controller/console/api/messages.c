/* Reading, searching and tailing messages: fetches for a scan (scan.h) as the caller, and writes its result. */
#include "common/base/base64.h"
#include "common/base/encoding.h"
#include "common/batch/key_partitions.h"
#include "common/wire/error.h"
#include "controller/console/api/decoding.h"
#include "controller/console/api/handlers.h"
#include "controller/console/api/record_audit.h"
#include "controller/console/api/scan/scan_fetcher.h"
#include "controller/console/sample/clock.h"

#define OPENING_WAIT_MS 500
/* A scan ends after the first time, or after the second if it is in the middle of a window. */
#define SCAN_MS 2000
#define SCAN_MS_MAX 5000
#define CLOCK_SKEW_MS 60000
#define LIMIT_DEFAULT 50
#define LIMIT_MAX 500
#define BYTES_DEFAULT 8192
#define PAGE_BYTES_MAX (4 << 20)
/* Only whole keys and values can be decoded, so a scan that decodes holds up to this much more than it shows. */
#define DECODED_BYTES_HELD (24 << 20)
/* So that a cursor fits into a request's head. */
#define PARTITIONS_MAX 5000

enum origin { FROM_NEWEST, FROM_OLDEST, FROM_OFFSET, FROM_TIME, FROM_END };

struct log_ends {
    int64_t high_watermark;
    int64_t stable; /* the last stable offset */
    int64_t tail;   /* the one of these that the isolation level reads to */
};

struct reading {
    struct request *request;
    struct scan_options options;
    struct scan_partition *partitions;
    const struct topic_image *topic;
    struct partition_offsets *offsets; /* for each of `partitions` */
    struct log_ends *ends;             /* likewise */
    size_t count;
    size_t bytes_max; /* the caller's max_bytes */
    int64_t begun_ms; /* of the scan */
    bool read_committed;
    bool by_key; /* the exact key has left out partitions */
    struct decoding decoding;
    struct scan scan;
};

static bool search_records(void *context, const struct record *records, size_t count, enum search_verdict *verdicts)
{
    struct reading *reading = context;

    return decoding_search(&reading->decoding, records, count, verdicts) &&
           clock_now_ms() < reading->begun_ms + SCAN_MS_MAX;
}

static void read_options(struct reading *reading)
{
    static const char *const isolations[] = {"read_uncommitted", "read_committed", NULL};
    struct request *request = reading->request;
    struct scan_options *options = &reading->options;

    options->limit = (size_t)query_integer(request, "limit", (struct bounds){1, LIMIT_MAX, LIMIT_DEFAULT});
    reading->bytes_max = (size_t)query_integer(request, "max_bytes", (struct bounds){1, PAGE_BYTES_MAX, BYTES_DEFAULT});
    if (options->limit > PAGE_BYTES_MAX / reading->bytes_max) {
        options->limit = PAGE_BYTES_MAX / reading->bytes_max;
    }
    options->range.until_ms = query_integer(request, "until", (struct bounds){0, INT64_MAX, UNKNOWN});
    options->range.has_until = options->range.until_ms != UNKNOWN;
    reading->read_committed = query_word(request, "isolation", isolations) == 1;
    options->keep_aborted = !reading->read_committed;
    decoding_init(&reading->decoding, request);
    options->search = decoding_has_terms(&reading->decoding) ? search_records : NULL;
    options->context = reading;
    options->future_ms = clock_wall_ms() + CLOCK_SKEW_MS;
    /* A scan holds a page and a window of limit + 1 messages. */
    options->bytes_max = reading->decoding.enabled ? DECODED_BYTES_HELD / (2 * options->limit + 1) : reading->bytes_max;
}

static bool choose_partitions(struct reading *reading)
{
    static const char *const truths[] = {"true", "false", NULL};
    struct request *request = reading->request;
    const int64_t only = query_integer(request, "partition", (struct bounds){0, INT32_MAX, UNKNOWN});
    const bool all = query_word(request, "all_partitions", truths) == 0;
    const struct topic_image *topic = request_topic(request, request->name, ACL_READ);
    int32_t chosen[KEY_PARTITIONS_MAX] = {(int32_t)only};
    size_t chosen_count = only != UNKNOWN ? 1 : 0;

    if (topic == NULL) {
        return false;
    }
    const int32_t total = topic_image_partition_count(topic);

    if (only >= total) {
        return request_check(request, ERROR_UNKNOWN_TOPIC_OR_PARTITION, STRING_NULL);
    }
    if (only == UNKNOWN && !all) {
        chosen_count = key_partitions(reading->decoding.terms.exact_key, total, chosen);
        reading->by_key = chosen_count > 0 && chosen_count < (size_t)total;
    }
    reading->count = chosen_count > 0 ? chosen_count : (size_t)total;
    if (reading->count > PARTITIONS_MAX) {
        return request_invalid(request, "The topic has more than %d partitions: choose one.", PARTITIONS_MAX);
    }
    reading->topic = topic;
    reading->partitions = arena_need(request->arena, reading->count, sizeof(*reading->partitions));
    reading->offsets = arena_need(request->arena, reading->count, sizeof(*reading->offsets));
    reading->ends = arena_need(request->arena, reading->count, sizeof(*reading->ends));
    for (size_t i = 0; i < reading->count; i++) {
        reading->partitions[i].index = chosen_count > 0 ? chosen[i] : (int32_t)i;
        reading->offsets[i].topic = topic_image_name(topic);
        reading->offsets[i].partition = reading->partitions[i].index;
    }
    return true;
}

/* Asks again while a leader has not opened its partition yet, as happens just after a topic was created. */
static void ask_offsets(const struct reading *reading, struct offsets_options options)
{
    bool opening;

    options.timeout_ms = CALL_TIMEOUT_MS;
    do {
        opening = false;
        link_offsets(reading->request->link, options, reading->offsets, reading->count);
        for (size_t i = 0; i < reading->count; i++) {
            int16_t error = reading->offsets[i].error;

            if (error == ERROR_NETWORK_EXCEPTION) {
                error = reading->offsets[i].error = ERROR_BROKER_NOT_AVAILABLE;
            }
            opening = opening || (kafka_error_retriable(error) && error != ERROR_LEADER_NOT_AVAILABLE &&
                                  error != ERROR_KAFKA_STORAGE_ERROR);
        }
    } while (opening && clock_now_ms() - reading->request->begun_ms < OPENING_WAIT_MS &&
             request_retry(reading->request));
    for (size_t i = 0; i < reading->count; i++) {
        if (reading->partitions[i].error == ERROR_NONE) {
            reading->partitions[i].error = reading->offsets[i].error;
        }
    }
}

/* The end that is read to is asked second. So with read_committed, the last stable offset is below the high watermark
 * only if a transaction is open. */
static void find_bounds(struct reading *reading)
{
    const bool committed = reading->read_committed;

    ask_offsets(reading, (struct offsets_options){.end = true, .read_committed = !committed});
    for (size_t i = 0; i < reading->count; i++) {
        reading->ends[i].high_watermark = reading->ends[i].stable = reading->offsets[i].end;
    }
    ask_offsets(reading, (struct offsets_options){.start = true, .end = true, .read_committed = committed});
    for (size_t i = 0; i < reading->count; i++) {
        struct log_ends *ends = &reading->ends[i];

        ends->tail = reading->partitions[i].end = reading->offsets[i].end;
        *(committed ? &ends->stable : &ends->high_watermark) = ends->tail;
        reading->partitions[i].start = reading->offsets[i].start;
    }
}

static bool find_positions(struct reading *reading)
{
    static const char *const origins[] = {"newest", "oldest", "offset", "time", "end", NULL};
    struct request *request = reading->request;
    const enum origin origin = (enum origin)query_word(request, "from", origins);
    const int64_t offset = query_integer(request, "offset", (struct bounds){0, INT64_MAX, UNKNOWN});
    const int64_t time = query_integer(request, "time", (struct bounds){0, INT64_MAX, UNKNOWN});
    const struct string cursor = query_text(request, "cursor", SIZE_MAX, OPTIONAL);
    struct string marks = cursor;

    reading->options.backward = origin == FROM_NEWEST;
    reading->options.range.since_ms = cursor.size == 0 && time >= 0 ? time : scan_since_read(&marks);
    reading->options.pace = scan_pace_read(&marks);
    if (cursor.size > 0 && !scan_cursor_read(marks, reading->partitions, reading->count, &reading->options.backward)) {
        return request_invalid(request, "cursor is not one of this topic and choice of partitions.");
    }
    if (cursor.size == 0 && ((origin == FROM_OFFSET && offset < 0) || (origin == FROM_TIME && time < 0))) {
        return request_invalid(request, "from=%s needs the parameter %s.", origins[origin], origins[origin]);
    }
    if (cursor.size == 0 && ((origin != FROM_OFFSET && offset >= 0) || (origin != FROM_TIME && time >= 0))) {
        return request_invalid(request, "offset needs from=offset, and time needs from=time.");
    }
    if (request->failed) {
        return false;
    }
    find_bounds(reading);
    for (size_t i = 0; i < reading->count; i++) {
        const int64_t positions[] = {SCAN_AT_END, 0, offset, 0, SCAN_AT_END};

        reading->partitions[i].position = cursor.size > 0 ? reading->partitions[i].position : positions[origin];
    }
    /* After the end: a record that is appended meanwhile must not be skipped for lack of a match by time. */
    if (cursor.size == 0 && origin == FROM_TIME) {
        ask_offsets(reading, (struct offsets_options){
                                 .by_time = true, .time_ms = time, .read_committed = reading->read_committed});
        for (size_t i = 0; i < reading->count; i++) {
            if (reading->partitions[i].error == ERROR_NONE) {
                reading->partitions[i].position =
                    reading->offsets[i].at_time >= 0 ? reading->offsets[i].at_time : SCAN_AT_END;
            }
        }
    }
    return true;
}

static void feed_scan(struct reading *reading, struct scan_fetcher *fetcher)
{
    struct request *request = reading->request;

    reading->begun_ms = clock_now_ms();
    for (bool first = true;; first = false) {
        const int64_t deadline_ms = reading->begun_ms + (scan_is_in_window(&reading->scan) ? SCAN_MS_MAX : SCAN_MS);
        int64_t offset;
        const struct scan_partition *partition = scan_next(&reading->scan, &offset);

        if (partition == NULL || request->failed || clock_now_ms() >= deadline_ms ||
            http_request_is_cancelled(request->http)) {
            return;
        }
        if (scan_fetcher_feed_held(fetcher, partition, offset)) {
            continue;
        }
        if (!request_await_quota(request, API_FETCH, deadline_ms)) {
            (void)request_check(request, first ? ERROR_THROTTLING_QUOTA_EXCEEDED : ERROR_NONE, STRING_NULL);
            return;
        }
        scan_fetcher_fetch(fetcher, partition, offset);
    }
}

static void run_scan(struct reading *reading)
{
    struct scan_fetcher fetcher = {.request = reading->request, .topic = reading->topic, .scan = &reading->scan};

    scan_fetcher_init(&fetcher);
    for (size_t i = 0; i < reading->count; i++) {
        scan_fetcher_set_stable(&fetcher, &reading->partitions[i], reading->ends[i].stable);
    }
    feed_scan(reading, &fetcher);
    scan_fetcher_deinit(&fetcher);
}

/* The length of the text that `bytes` is, or SIZE_MAX if they are none. Truncation may have cut the last character. */
static size_t text_size(struct bytes bytes, bool truncated)
{
    for (size_t at = 0; at < bytes.size;) {
        const size_t size = utf8_sequence(bytes.data + at, bytes.size - at);
        const int control = size > 0 ? utf8_control(bytes.data + at, size) : -1;

        if (size == 0) {
            return truncated && bytes.size - at < 4 && bytes.data[at] >= 0xc2 ? at : SIZE_MAX;
        }
        if (control >= 0 && control != '\t' && control != '\n' && control != '\r') {
            return SIZE_MAX;
        }
        at += size;
    }
    return bytes.size;
}

void member_data(struct json_writer *json, const char *name, struct bytes kept, size_t size)
{
    const size_t text = text_size(kept, kept.size < size);
    struct buffer encoded;

    if (name != NULL) {
        json_name(json, name);
    }
    if (kept.data == NULL) {
        json_null(json);
        return;
    }
    buffer_init(&encoded);
    if (text == SIZE_MAX) {
        base64_append(&encoded, kept);
    }
    json_begin_object(json);
    json_member_text(json, "encoding", text == SIZE_MAX ? "base64" : "utf8");
    json_member_string(json, "data",
                       text == SIZE_MAX ? (struct string){(const char *)encoded.data, encoded.size}
                                        : (struct string){(const char *)kept.data, text});
    json_member_number(json, "size", (int64_t)size);
    json_member_bool(json, "truncated", kept.size < size);
    json_end_object(json);
    buffer_deinit(&encoded);
}

static void write_message(struct reading *reading, const struct scan_message *message)
{
    struct json_writer *json = reading->request->json;
    const struct record shown = scan_truncate(&message->record, reading->bytes_max);
    struct bytes rest = shown.headers;
    struct record_header header;

    json_begin_object(json);
    json_member_number(json, "partition", message->partition->index);
    json_member_number(json, "offset", message->record.offset);
    json_member_number(json, "timestamp", message->record.timestamp);
    member_data(json, "key", shown.key, message->key_size);
    member_data(json, "value", shown.value, message->value_size);
    decoding_write(&reading->decoding, message, reading->bytes_max);
    json_name(json, "headers");
    json_begin_array(json);
    while (record_header_next(&rest, &header)) {
        json_begin_object(json);
        member_data(json, "key", bytes_of_string(header.key), header.key.size);
        member_data(json, "value", header.value, header.value.size);
        json_end_object(json);
    }
    json_end_array(json);
    json_member_number(json, "header_count", message->record.header_count);
    json_member_text(json, "compression", compression_name((enum compression)message->compression));
    json_member_bool(json, "transactional", message->outcome != OUTCOME_NONE);
    json_member_text(json, "transaction", record_outcome_name(message->outcome));
    member_dead_letter(reading->request, message->partition->index, &message->record);
    json_end_object(json);
}

static void member_cursor(const struct reading *reading, const char *name, bool backward, struct scan_pace pace)
{
    struct buffer text;

    buffer_init(&text);
    scan_since_write(reading->options.range.since_ms, &text);
    scan_cursor_write(reading->partitions, reading->count, backward, &text);
    scan_pace_write(pace, &text);
    json_member_string(reading->request->json, name, (struct string){(const char *)text.data, text.size});
    buffer_deinit(&text);
}

static void member_open_transactions(const struct reading *reading)
{
    struct json_writer *json = reading->request->json;

    json_name(json, "open_transactions");
    json_begin_array(json);
    for (size_t i = 0; i < reading->count; i++) {
        const struct scan_partition *partition = &reading->partitions[i];
        const struct log_ends *ends = &reading->ends[i];

        if (partition->error == ERROR_NONE && ends->tail < ends->high_watermark) {
            json_begin_object(json);
            json_member_number(json, "partition", partition->index);
            json_member_number(json, "withheld_records", ends->high_watermark - ends->tail);
            json_end_object(json);
        }
    }
    json_end_array(json);
}

static void member_key_partitions(const struct reading *reading)
{
    struct json_writer *json = reading->request->json;

    if (reading->by_key) {
        json_name(json, "key_partitions");
        json_begin_array(json);
        for (size_t i = 0; i < reading->count; i++) {
            json_number(json, reading->partitions[i].index);
        }
        json_end_array(json);
    }
}

/* The time index finds the first record from a time on, which may be later than the range. */
static void forget_finds_after_range(const struct reading *reading, struct partition_offsets *rows, size_t count)
{
    const struct scan_range *range = &reading->options.range;

    if (!range->has_until) {
        return;
    }
    struct partition_offsets *late = arena_need(reading->request->arena, count, sizeof(*late));
    const struct offsets_options options = {.by_time = true, .time_ms = range->until_ms, .timeout_ms = CALL_TIMEOUT_MS};

    for (size_t i = 0; i < count; i++) {
        late[i] = (struct partition_offsets){.topic = rows[i].topic, .partition = rows[i].partition};
    }
    link_offsets(reading->request->link, options, late, count);
    for (size_t i = 0; i < count; i++) {
        rows[i].at_time = rows[i].at_time == late[i].at_time ? UNKNOWN : rows[i].at_time;
    }
}

/* A cursor cannot skip records, so more than a page of old ones hides what precedes them. The time index finds that. */
static void member_hidden_newer(const struct reading *reading)
{
    struct request *request = reading->request;
    struct partition_offsets *rows = arena_need(request->arena, reading->count, sizeof(*rows));
    int64_t *positions = arena_need(request->arena, reading->count, sizeof(*positions));
    struct offsets_options options = {.by_time = true, .timeout_ms = CALL_TIMEOUT_MS};
    size_t count = 0;

    for (size_t i = 0; i < reading->count; i++) {
        const int64_t time = scan_passed_over(&reading->scan, &reading->partitions[i]);

        if (time >= 0) {
            options.time_ms = time;
            positions[count] = reading->partitions[i].position;
            rows[count++] = (struct partition_offsets){.topic = reading->offsets[i].topic,
                                                       .partition = reading->partitions[i].index};
        }
    }
    if (count > 0) {
        link_offsets(request->link, options, rows, count);
        forget_finds_after_range(reading, rows, count);
    }
    json_name(request->json, "hidden_newer");
    json_begin_array(request->json);
    for (size_t i = 0; i < count; i++) {
        if (rows[i].at_time >= 0 && rows[i].at_time < positions[i]) {
            json_begin_object(request->json);
            json_member_number(request->json, "partition", rows[i].partition);
            json_member_number(request->json, "offset", rows[i].at_time);
            json_end_object(request->json);
        }
    }
    json_end_array(request->json);
}

static void write_page(struct reading *reading)
{
    struct json_writer *json = reading->request->json;
    const struct scan *scan = &reading->scan;
    const bool complete = scan_is_complete(scan);
    const struct scan_counts passed = scan_passed(scan);
    const char *stopped = "end";
    int64_t remaining = 0;

    json_begin_object(json);
    json_name(json, "items");
    json_begin_array(json);
    for (size_t i = 0; i < scan->message_count; i++) {
        write_message(reading, scan->messages[i]);
    }
    json_end_array(json);
    json_name(json, "unavailable");
    json_begin_array(json);
    for (const struct scan_partition *at = reading->partitions; at < reading->partitions + reading->count; at++) {
        remaining += scan_remaining(scan, at);
        if (at->error != ERROR_NONE) {
            stopped = strcmp(stopped, "end") == 0 ? "unavailable" : stopped;
            json_begin_object(json);
            json_member_number(json, "partition", at->index);
            json_member_text(json, "error", kafka_error_name(at->error));
            json_end_object(json);
        } else if (scan_remaining(scan, at) > 0) {
            stopped = complete ? "limit" : "time";
        }
    }
    json_end_array(json);
    member_hidden_newer(reading);
    member_open_transactions(reading);
    member_key_partitions(reading);
    decoding_write_columns(&reading->decoding);
    json_member_number(json, "undecoded_records", passed.undecoded);
    json_member_string(json, "decode_error", passed.undecoded > 0 ? reading->decoding.first_problem : STRING_NULL);
    decoding_write_filter(&reading->decoding);
    json_member_number(json, "scanned_records", passed.records);
    json_member_number(json, "scanned_bytes", passed.bytes);
    json_member_number(json, "remaining_records", remaining);
    json_member_text(json, "stopped", stopped);
    member_cursor(reading, "cursor", scan->options.backward, scan_next_pace(scan));
    for (size_t i = 0; i < reading->count; i++) {
        reading->partitions[i].position = reading->ends[i].tail >= 0 ? reading->ends[i].tail : SCAN_AT_END;
    }
    member_cursor(reading, "tail_cursor", false, (struct scan_pace){0});
    json_end_object(json);
}

void read_messages(struct request *request)
{
    static const char *const truths[] = {"false", "true", NULL};
    const bool exports = query_word(request, "export", truths) == 1;
    struct reading reading = {.request = request};

    read_options(&reading);
    if (choose_partitions(&reading) && decoding_begin(&reading.decoding, "search") && find_positions(&reading)) {
        scan_init(&reading.scan, &reading.options, reading.partitions, reading.count);
        run_scan(&reading);
        if (!request->failed) {
            write_page(&reading);
        }
        const char *action = reading.options.search != NULL ? "search" : "view";

        request_audit_read(request, exports ? "export" : action);
        scan_deinit(&reading.scan);
    }
    decoding_deinit(&reading.decoding);
}

/* See scan.h. A message's rank is its timestamp, inverted when scanning backwards, and raised to that of the
 * partition's previous match. The lowest ranks are kept.
 *
 * Backwards, a record counts as no older than those that were read before it in its window: it was appended after them,
 * and by its own timestamp it would hide them all. */
#include "controller/console/api/scan/scan.h"

#include "common/base/integers.h"
#include "common/base/memory.h"
#include "common/wire/error.h"

#include <inttypes.h>

/* Bytes of records that one scan_feed examines, counting each record as at least RECORD_COST. */
#define FEED_BUDGET (64 << 20)
#define RECORD_COST 64
/* The next window is larger or smaller if the last one had fewer or more bytes of records than these. */
#define WINDOW_BYTES_LOW (4 << 20)
#define WINDOW_BYTES_HIGH (32 << 20)
#define WINDOW_GROWTH 4
/* So many offsets before a window are read only for their timestamps, which date its first records. */
#define WINDOW_LEAD_IN 8
#define CHUNK_RECORDS 4096
#define CHUNK_BYTES (1 << 20)

/* What a message tells of its batch. */
struct batch_facts {
    uint8_t compression;
    enum record_outcome outcome;
};

/* Copies of records that await their verdicts. A search may run in another process, so it gets many at once. */
struct scan_chunk {
    struct record records[CHUNK_RECORDS];
    struct batch_facts facts[CHUNK_RECORDS];
    enum search_verdict verdicts[CHUNK_RECORDS];
    size_t count;
    struct buffer data; /* grows only while `count` is 0 */
};

void scan_init(struct scan *scan, const struct scan_options *options, struct scan_partition *partitions, size_t count)
{
    *scan = (struct scan){.options = *options, .partitions = partitions, .partition_count = count};
    scan->messages = memory_alloc_zero(options->limit, sizeof(struct scan_message *));
    scan->window.ring = memory_alloc_zero(options->limit + 1, sizeof(struct scan_message *));
    scan->turn = (size_t)options->pace.turn;
    consumer_init(&scan->consumer);
    if (options->search != NULL) {
        scan->chunk = memory_alloc(sizeof(*scan->chunk));
        scan->chunk->count = 0;
        buffer_init(&scan->chunk->data);
    }
    for (struct scan_partition *partition = partitions; partition < partitions + count; partition++) {
        partition->rank = INT64_MIN;
        partition->passed = (struct scan_counts){0};
        partition->window = (int64_t)options->limit;
        if (options->pace.window > 0 && options->pace.window < partition->window) {
            partition->window = options->pace.window;
        }
        if (partition->error == ERROR_NONE) {
            partition->position = partition->position < partition->start ? partition->start : partition->position;
            partition->position = partition->position > partition->end ? partition->end : partition->position;
        }
    }
}

static void window_discard(struct scan *scan)
{
    for (size_t i = 0; i <= scan->options.limit; i++) {
        memory_free(scan->window.ring[i]);
        scan->window.ring[i] = NULL;
    }
    scan->window.open = false;
}

void scan_deinit(struct scan *scan)
{
    window_discard(scan);
    for (size_t i = 0; i < scan->message_count; i++) {
        memory_free(scan->messages[i]);
    }
    memory_free(scan->messages);
    memory_free(scan->window.ring);
    if (scan->chunk != NULL) {
        buffer_deinit(&scan->chunk->data);
        memory_free(scan->chunk);
    }
    consumer_deinit(&scan->consumer);
}

int64_t scan_remaining(const struct scan *scan, const struct scan_partition *partition)
{
    if (partition->start < 0 || partition->end < 0 || partition->position > partition->end) {
        return 0;
    }
    return scan->options.backward ? partition->position - partition->start : partition->end - partition->position;
}

static struct scan_counts counts_plus(struct scan_counts a, struct scan_counts b)
{
    return (struct scan_counts){a.records + b.records, a.bytes + b.bytes, a.undecoded + b.undecoded};
}

static struct scan_counts counts_minus(struct scan_counts a, struct scan_counts b)
{
    return (struct scan_counts){a.records - b.records, a.bytes - b.bytes, a.undecoded - b.undecoded};
}

struct scan_counts scan_passed(const struct scan *scan)
{
    struct scan_counts sum = {0};

    for (size_t i = 0; i < scan->partition_count; i++) {
        sum = counts_plus(sum, scan->partitions[i].passed);
    }
    return sum;
}

bool scan_is_in_window(const struct scan *scan)
{
    return scan->window.open;
}

static bool is_unsettled(const struct scan *scan, const struct scan_partition *partition)
{
    return partition->error == ERROR_NONE && !partition->closed && scan_remaining(scan, partition) > 0;
}

bool scan_is_complete(const struct scan *scan)
{
    for (size_t i = 0; i < scan->partition_count; i++) {
        if (is_unsettled(scan, &scan->partitions[i])) {
            return false;
        }
    }
    return true;
}

int64_t scan_passed_over(const struct scan *scan, const struct scan_partition *partition)
{
    if (!scan->options.backward || !partition->closed || scan_remaining(scan, partition) == 0 ||
        scan->message_count == 0) {
        return -1;
    }
    for (size_t i = 0; i < scan->message_count; i++) {
        if (scan->messages[i]->partition == partition) {
            return -1;
        }
    }
    const int64_t oldest = ~scan->messages[scan->message_count - 1]->rank;

    return oldest < INT64_MAX ? oldest + 1 : -1;
}

/* An abandoned window is followed by a smaller one, down to one offset, which a single fetch finishes. */
struct scan_pace scan_next_pace(const struct scan *scan)
{
    const int64_t covered = scan->window.open ? scan->next - scan->window.first : 0;

    return (struct scan_pace){
        .turn = scan->current == NULL || scan_is_complete(scan) ? 0 : scan->current - scan->partitions,
        .window = covered > 0 ? (covered + 1) / 2 : scan->options.pace.window};
}

static int64_t window_low(const struct scan *scan, const struct scan_partition *partition)
{
    return partition->position - int64_min(partition->window, scan_remaining(scan, partition));
}

int64_t scan_upcoming_offset(const struct scan *scan, const struct scan_partition *partition)
{
    const int64_t lead_in = scan->options.pace.window == 0 && scan->partition_count > 1 ? WINDOW_LEAD_IN : 0;

    if (!is_unsettled(scan, partition)) {
        return -1;
    }
    return scan->options.backward ? int64_max(window_low(scan, partition) - lead_in, partition->start)
                                  : partition->position;
}

static void begin_partition(struct scan *scan, struct scan_partition *partition)
{
    scan->current = partition;
    scan->next = scan_upcoming_offset(scan, partition);
    if (scan->options.backward) {
        scan->window.open = true;
        scan->window.low = window_low(scan, partition);
        scan->window.first = scan->next;
        scan->window.latest = INT64_MIN;
        scan->window.bytes = 0;
        scan->window.matches = 0;
        scan->window.counts = (struct scan_counts){0};
        scan->window.oldest_rank = INT64_MIN;
    }
}

struct scan_partition *scan_next(struct scan *scan, int64_t *offset)
{
    bool found = scan->window.open;

    for (size_t tried = 0; !found && tried < scan->partition_count; tried++) {
        struct scan_partition *partition = &scan->partitions[scan->turn++ % scan->partition_count];

        found = is_unsettled(scan, partition);
        if (found) {
            begin_partition(scan, partition);
        }
    }
    *offset = scan->next;
    return found ? scan->current : NULL;
}

static struct bytes truncated(struct bytes bytes, size_t size)
{
    return (struct bytes){bytes.data, bytes.size < size ? bytes.size : size};
}

struct record scan_truncate(const struct record *record, size_t bytes_max)
{
    struct record kept = *record;
    struct bytes rest = record->headers;
    struct record_header header;

    kept.key = truncated(record->key, bytes_max);
    kept.value = truncated(record->value, bytes_max);
    kept.headers.size = 0;
    for (int i = 0; i < SCAN_HEADERS_MAX && record_header_next(&rest, &header); i++) {
        if (record->headers.size - rest.size > bytes_max - kept.key.size) {
            break;
        }
        kept.headers.size = record->headers.size - rest.size;
    }
    return kept;
}

static size_t data_size(const struct record *record)
{
    return record->key.size + record->value.size + record->headers.size;
}

/* Copies data_size(record) bytes to `to`, and makes the record point there. */
static void move_data(struct record *record, uint8_t *to)
{
    struct bytes *parts[] = {&record->key, &record->value, &record->headers};

    for (size_t i = 0; i < ARRAY_COUNT(parts); i++) {
        if (parts[i]->data != NULL) {
            parts[i]->data = memcpy(to, parts[i]->data, parts[i]->size);
            to += parts[i]->size;
        }
    }
}

static struct scan_message *message_copy(const struct scan *scan, struct batch_facts facts, const struct record *record,
                                         int64_t rank)
{
    const struct record kept = scan_truncate(record, scan->options.bytes_max);
    struct scan_message *message = memory_alloc(sizeof(*message) + data_size(&kept));

    *message = (struct scan_message){.record = kept,
                                     .key_size = record->key.size,
                                     .value_size = record->value.size,
                                     .partition = scan->current,
                                     .compression = facts.compression,
                                     .outcome = facts.outcome,
                                     .rank = rank,
                                     .passed = scan->options.backward ? scan->window.counts : scan->current->passed};
    move_data(&message->record, message->data);
    return message;
}

static bool is_in_range(const struct scan *scan, int64_t timestamp)
{
    const struct scan_range *range = &scan->options.range;

    return (range->since_ms == 0 || timestamp >= range->since_ms) && (!range->has_until || timestamp < range->until_ms);
}

/* Takes each record's timestamp in the order of their offsets. A record outside the range is not shown, so it does not
 * date those after it. */
static int64_t next_rank(struct scan *scan, int64_t timestamp)
{
    if (!scan->options.backward) {
        return timestamp;
    }
    if (timestamp > scan->window.latest && timestamp < scan->options.future_ms && is_in_range(scan, timestamp)) {
        scan->window.latest = timestamp;
    }
    return ~(timestamp > scan->window.latest ? timestamp : scan->window.latest);
}

/* Whether a message of the current partition with this rank would be kept. */
static bool is_wanted(const struct scan *scan, int64_t rank)
{
    const int64_t raised = rank > scan->current->rank ? rank : scan->current->rank;

    return scan->message_count < scan->options.limit || raised < scan->messages[scan->message_count - 1]->rank;
}

/* The next page begins with this record. */
static void close_at(const struct scan *scan, struct scan_partition *partition, int64_t offset)
{
    partition->closed = true;
    partition->position = scan->options.backward ? offset + 1 : offset;
}

static void close_at_message(const struct scan *scan, const struct scan_message *message)
{
    close_at(scan, message->partition, message->record.offset);
    message->partition->passed = message->passed;
}

/* Takes a wanted message. The one that it displaces has a higher rank, so it is of another partition, and its last. */
static void keep(struct scan *scan, struct scan_message *message)
{
    size_t at = scan->message_count;

    message->rank = message->rank > scan->current->rank ? message->rank : scan->current->rank;
    scan->current->rank = message->rank;
    if (at == scan->options.limit) {
        close_at_message(scan, scan->messages[at - 1]);
        memory_free(scan->messages[--at]);
    } else {
        scan->message_count++;
    }
    for (; at > 0 && scan->messages[at - 1]->rank > message->rank; at--) {
        scan->messages[at] = scan->messages[at - 1];
    }
    scan->messages[at] = message;
}

/* Takes the current partition's next record, or closes the partition before it. */
static void take(struct scan *scan, struct batch_facts facts, const struct record *record, enum search_verdict verdict)
{
    const int64_t rank = next_rank(scan, record->timestamp);
    const struct scan_counts counts = {1, (int64_t)data_size(record), verdict == SEARCH_UNDECODED};

    if (!scan->options.backward && !is_wanted(scan, rank)) {
        close_at(scan, scan->current, record->offset);
        return;
    }
    scan->window.counts = counts_plus(scan->window.counts, counts);
    scan->window.oldest_rank = rank > scan->window.oldest_rank ? rank : scan->window.oldest_rank;
    if (verdict == SEARCH_MATCH && scan->options.backward) {
        struct scan_message **slot = &scan->window.ring[scan->window.matches++ % (scan->options.limit + 1)];

        memory_free(*slot);
        *slot = message_copy(scan, facts, record, rank);
    } else if (verdict == SEARCH_MATCH) {
        keep(scan, message_copy(scan, facts, record, rank));
    }
    if (!scan->options.backward) {
        scan->current->passed = counts_plus(scan->current->passed, counts);
    }
}

/* Empties the chunk. False if the search wants the feed to end. */
static bool chunk_search(struct scan *scan)
{
    struct scan_chunk *chunk = scan->chunk;
    const bool more = chunk->count == 0 || scan->current->closed ||
                      scan->options.search(scan->options.context, chunk->records, chunk->count, chunk->verdicts);

    for (size_t i = 0; i < chunk->count && !scan->current->closed; i++) {
        const struct record *record = &chunk->records[i];

        take(scan, chunk->facts[i], record, is_in_range(scan, record->timestamp) ? chunk->verdicts[i] : SEARCH_MISS);
    }
    chunk->count = 0;
    buffer_clear(&chunk->data);
    return more;
}

static bool chunk_add(struct scan *scan, struct batch_facts facts, const struct record *record)
{
    struct scan_chunk *chunk = scan->chunk;
    const size_t size = data_size(record);
    const bool more = (chunk->count < CHUNK_RECORDS && chunk->data.size + size <= CHUNK_BYTES) || chunk_search(scan);

    chunk->records[chunk->count] = *record;
    chunk->facts[chunk->count] = facts;
    move_data(&chunk->records[chunk->count],
              buffer_reserve(&chunk->data, chunk->count == 0 && size < CHUNK_BYTES ? CHUNK_BYTES : size));
    chunk->data.size += size;
    chunk->count++;
    return more;
}

static enum consumer_verdict on_record(void *context, const struct batch_header *batch, const struct record *record)
{
    struct scan *scan = context;
    const bool committed = batch->transactional && !scan->options.keep_aborted;
    const struct batch_facts facts = {.compression = batch->compression,
                                      .outcome = committed ? OUTCOME_COMMITTED : scan->consumer.outcome};
    bool more = true;

    if (scan->window.open && record->offset < scan->window.low) {
        (void)next_rank(scan, record->timestamp);
    } else if (!is_in_range(scan, record->timestamp) && (scan->chunk == NULL || scan->chunk->count == 0)) {
        /* It needs no search. It still joins a chunk that has records, because they are taken in order. */
        take(scan, facts, record, SEARCH_MISS);
    } else if (scan->chunk != NULL) {
        more = chunk_add(scan, facts, record);
    } else {
        take(scan, facts, record, SEARCH_MATCH);
    }
    scan->budget -= (int64_t)data_size(record) + RECORD_COST;
    return more && scan->budget > 0 && !scan->current->closed ? CONSUMER_MORE : CONSUMER_ENOUGH;
}

/* If the ring has lost matches it holds one more than can be kept, so the partition closes before the gap. */
static void window_finish(struct scan *scan)
{
    struct scan_partition *partition = scan->current;
    const size_t capacity = scan->options.limit + 1;

    partition->position = scan->window.low;
    partition->passed = counts_plus(partition->passed, scan->window.counts);
    for (size_t i = 0; i < scan->window.matches && i < capacity && !partition->closed; i++) {
        struct scan_message **slot = &scan->window.ring[(scan->window.matches - 1 - i) % capacity];

        (*slot)->passed = counts_minus(partition->passed, (*slot)->passed);
        if (is_wanted(scan, (*slot)->rank)) {
            keep(scan, *slot);
            *slot = NULL;
        } else {
            close_at_message(scan, *slot);
        }
    }
    partition->closed = partition->closed || !is_wanted(scan, scan->window.oldest_rank);
    if (scan->window.bytes < WINDOW_BYTES_LOW && partition->window < INT64_MAX / WINDOW_GROWTH) {
        partition->window *= WINDOW_GROWTH;
    } else if (scan->window.bytes > WINDOW_BYTES_HIGH && partition->window >= WINDOW_GROWTH) {
        partition->window /= WINDOW_GROWTH;
    }
    window_discard(scan);
}

void scan_fail(struct scan *scan, int16_t error)
{
    scan->current->error = error;
    window_discard(scan);
}

void scan_feed(struct scan *scan, struct bytes records, struct aborted_transaction *aborted, size_t aborted_count)
{
    struct scan_partition *partition = scan->current;
    const struct consumer_limits limits = {.check_crcs = true,
                                           .offset_stop = scan->options.backward ? partition->position : partition->end,
                                           .aborted = aborted,
                                           .aborted_count = aborted_count,
                                           .keep_aborted = scan->options.keep_aborted,
                                           .records_max = SCAN_BATCH_MAX};
    const int64_t from = scan->next;
    enum status status;

    scan->budget = FEED_BUDGET;
    status = consumer_read(&scan->consumer, records, &limits, &scan->next, on_record, scan);
    if (scan->chunk != NULL) {
        (void)chunk_search(scan);
    }
    status = partition->closed ? STATUS_OK : status; /* the page ends before the damage */
    scan->window.bytes += FEED_BUDGET - scan->budget;
    scan->next = scan->next < limits.offset_stop ? scan->next : limits.offset_stop;
    if (!scan->options.backward && !partition->closed) {
        partition->position = scan->next;
    }
    if (status != STATUS_OK) {
        scan_fail(scan, status == STATUS_TOO_LARGE ? ERROR_MESSAGE_TOO_LARGE : ERROR_CORRUPT_MESSAGE);
    } else if (scan->next == from) {
        scan_fail(scan, ERROR_OFFSET_NOT_AVAILABLE);
    } else if (scan->options.backward && scan->next == limits.offset_stop) {
        window_finish(scan);
    }
}

void scan_cursor_write(const struct scan_partition *partitions, size_t count, bool backward, struct buffer *out)
{
    buffer_append(out, backward ? "b" : "f", 1);
    for (size_t i = 0; i < count; i++) {
        buffer_append(out, ".", i > 0 ? 1 : 0);
        if (partitions[i].position != SCAN_AT_END) {
            buffer_append_format(out, "%" PRId64, partitions[i].position);
        }
    }
}

void scan_pace_write(struct scan_pace pace, struct buffer *out)
{
    if (pace.turn > 0 || pace.window > 0) {
        buffer_append_format(out, "_%" PRId64 "_%" PRId64, pace.turn, pace.window);
    }
}

struct scan_pace scan_pace_read(struct string *text)
{
    const char *first = text->size > 0 ? memchr(text->data, '_', text->size) : NULL;
    int64_t numbers[2] = {0, 0};
    size_t index = 0;

    if (first == NULL) {
        return (struct scan_pace){0};
    }
    for (const char *at = first + 1; at < text->data + text->size; at++) {
        if (*at == '_' && index == 0) {
            index++;
        } else if (*at >= '0' && *at <= '9' && numbers[index] < INT64_MAX / 10) {
            numbers[index] = numbers[index] * 10 + (*at - '0');
        } else {
            return (struct scan_pace){0};
        }
    }
    text->size = (size_t)(first - text->data);
    return (struct scan_pace){numbers[0], numbers[1]};
}

void scan_since_write(int64_t since_ms, struct buffer *out)
{
    if (since_ms > 0) {
        buffer_append_format(out, "t%" PRId64, since_ms);
    }
}

int64_t scan_since_read(struct string *text)
{
    int64_t since_ms = 0;
    size_t end = 1;

    if (!string_starts_with(*text, STRING("t"))) {
        return 0;
    }
    for (; end < text->size && text->data[end] >= '0' && text->data[end] <= '9'; end++) {
        const int digit = text->data[end] - '0';

        if (since_ms > (INT64_MAX - digit) / 10) {
            return 0;
        }
        since_ms = since_ms * 10 + digit;
    }
    if (since_ms > 0) {
        *text = (struct string){text->data + end, text->size - end};
    }
    return since_ms;
}

bool scan_cursor_read(struct string text, struct scan_partition *partitions, size_t count, bool *backward)
{
    size_t index = 0;

    if (text.size == 0 || count == 0 || (text.data[0] != 'f' && text.data[0] != 'b')) {
        return false;
    }
    *backward = text.data[0] == 'b';
    for (size_t i = 0; i < count; i++) {
        partitions[i].position = i == 0 ? SCAN_AT_END : 0;
    }
    for (size_t at = 1; at < text.size; at++) {
        const int digit = text.data[at] - '0';
        const int64_t before = partitions[index].position != SCAN_AT_END ? partitions[index].position : 0;

        if (text.data[at] == '.' && index + 1 < count) {
            partitions[++index].position = SCAN_AT_END;
        } else if (digit >= 0 && digit <= 9 && before <= (INT64_MAX - 1 - digit) / 10) {
            partitions[index].position = before * 10 + digit;
        } else {
            return false;
        }
    }
    return true;
}

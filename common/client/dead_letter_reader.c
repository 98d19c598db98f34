/* See dead_letter_reader.h. */
#include "common/client/dead_letter_reader.h"

#include "common/batch/dead_letter.h"
#include "common/wire/error.h"

#define LETTERS_WAIT_MS 100
#define REASON_FETCHES_MAX 16
#define REASON_FETCH_BYTES (256 << 10)
/* Nodes write dead letters uncompressed, so only somebody else's batch can grow to this size. */
#define REASON_BATCH_BYTES_MAX (32U << 20)

struct reason_count {
    struct string group;
    int64_t *reasons;
    const struct resolved_letters *resolved;
    int32_t partition;
};

const char *dead_reason_name(enum dead_reason reason)
{
    static const char *const NAMES[DEAD_REASONS] = {"rejected", "out_of_attempts", "expired", "other", "unexamined"};

    return NAMES[reason];
}

int64_t dead_letters_count(const struct partition_offsets *partitions, size_t count,
                           const struct resolved_letters *resolved)
{
    int64_t sum = 0;

    for (size_t i = 0; i < count; i++) {
        if (partitions[i].start < 0 || partitions[i].end < 0) {
            return KAFKA_UNKNOWN;
        }
        sum += partitions[i].end - partitions[i].start -
               resolved_letters_count(resolved, partitions[i].partition, partitions[i].start, partitions[i].end);
    }
    return sum;
}

struct string dead_letter_header(const struct record *record, const char *key)
{
    struct bytes value;

    return record_header_find(record, key, &value) == STATUS_OK && value.data != NULL
               ? (struct string){(const char *)value.data, value.size}
               : STRING("");
}

int16_t dead_letters_fetch(const struct kafka_runner *runner, const struct partition_offsets *partition, int64_t offset,
                           int32_t bytes, enum kafka_retry retry, struct kafka_fetch *fetch)
{
    const struct kafka_position from = {.topic = partition->topic, .partition = partition->partition, .offset = offset};
    const struct kafka_fetch_options options = {
        .bytes = bytes, .min_bytes = 1, .wait_ms = LETTERS_WAIT_MS, .retry = retry};

    return kafka_fetch_run(fetch, runner, from, options);
}

static enum consumer_verdict count_reason(void *context, const struct batch_header *batch, const struct record *record)
{
    static const char *const MESSAGES[] = {[DEAD_REJECTED] = DEAD_LETTER_REJECTED,
                                           [DEAD_OUT_OF_ATTEMPTS] = DEAD_LETTER_OUT_OF_ATTEMPTS,
                                           [DEAD_EXPIRED] = DEAD_LETTER_EXPIRED};
    const struct reason_count *count = context;
    const struct string message = dead_letter_header(record, DEAD_LETTER_HEADER_MESSAGE);
    size_t reason = string_equal(dead_letter_header(record, DEAD_LETTER_HEADER_GROUP), count->group) ? 0 : DEAD_OTHER;

    (void)batch;
    while (reason < DEAD_OTHER && !string_is(message, MESSAGES[reason])) {
        reason++;
    }
    count->reasons[reason] += resolved_letters_has(count->resolved, count->partition, record) ? 0 : 1;
    return CONSUMER_MORE;
}

void dead_reasons_count(const struct kafka_runner *runner, struct string group, const struct resolved_letters *resolved,
                        const struct partition_offsets *partitions, size_t count, int64_t reasons[DEAD_REASONS])
{
    struct reason_count counting = {group, reasons, resolved, 0};
    struct consumer consumer;
    int fetches = REASON_FETCHES_MAX;

    memset(reasons, 0, DEAD_REASONS * sizeof(*reasons));
    consumer_init(&consumer);
    for (size_t i = 0; i < count; i++) {
        const struct consumer_limits limits = {.offset_stop = partitions[i].end, .records_max = REASON_BATCH_BYTES_MAX};
        int64_t offset = partitions[i].start;

        counting.partition = partitions[i].partition;
        while (offset < limits.offset_stop && fetches > 0) {
            struct kafka_fetch fetch;
            const int16_t error =
                dead_letters_fetch(runner, &partitions[i], offset, REASON_FETCH_BYTES, KAFKA_RETRY_NEVER, &fetch);
            const bool read =
                error == ERROR_NONE && fetch.records.size > 0 &&
                consumer_read(&consumer, fetch.records, &limits, &offset, count_reason, &counting) == STATUS_OK;

            /* Further requests would repeat a denial or a timeout, or wait for the quota. */
            fetches = read && fetch.call.throttle_ms == 0 ? fetches - 1 : 0;
            kafka_fetch_deinit(&fetch);
        }
        reasons[DEAD_UNEXAMINED] += offset < limits.offset_stop ? limits.offset_stop - offset : 0;
        reasons[DEAD_UNEXAMINED] -= resolved_letters_count(resolved, counting.partition, offset, limits.offset_stop);
    }
    consumer_deinit(&consumer);
}

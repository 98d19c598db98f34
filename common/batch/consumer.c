/* See consumer.h. Aborted transactions (KIP-98): the leader names producer and first offset; from there on the
 * producer's transactional batches are skipped until its abort marker. */
#include "common/batch/consumer.h"

#include "common/base/endian.h"
#include "common/base/memory.h"

#include <stdlib.h>

#define CONTROL_ABORT 0

struct fetched_marker {
    int64_t producer_id;
    int64_t offset;
    enum record_outcome outcome;
};

const char *record_outcome_name(enum record_outcome outcome)
{
    static const char *const names[] = {
        [OUTCOME_COMMITTED] = "committed", [OUTCOME_ABORTED] = "aborted", [OUTCOME_OPEN] = "open"};

    return names[outcome];
}

void consumer_init(struct consumer *consumer)
{
    *consumer = (struct consumer){.compression = compression_context_create()};
    buffer_init(&consumer->scratch);
    buffer_init(&consumer->markers);
}

void consumer_deinit(struct consumer *consumer)
{
    compression_context_destroy(consumer->compression);
    buffer_deinit(&consumer->scratch);
    buffer_deinit(&consumer->markers);
    memory_free(consumer->aborting);
}

static size_t aborting_find(const struct consumer *consumer, int64_t producer_id)
{
    size_t i = 0;

    while (i < consumer->aborting_count && consumer->aborting[i] != producer_id) {
        i++;
    }
    return i;
}

static int compare_aborted(const void *a, const void *b)
{
    const struct aborted_transaction *left = a;
    const struct aborted_transaction *right = b;

    return (left->first_offset > right->first_offset) - (left->first_offset < right->first_offset);
}

/* Takes up the transactions that begin before `offset_end`; *next walks the list. */
static void aborting_begin(struct consumer *consumer, const struct consumer_limits *limits, int64_t offset_end,
                           size_t *next)
{
    while (limits->aborted != NULL && *next < limits->aborted_count &&
           limits->aborted[*next].first_offset < offset_end) {
        const int64_t producer_id = limits->aborted[(*next)++].producer_id;

        if (aborting_find(consumer, producer_id) < consumer->aborting_count) {
            continue;
        }
        MEMORY_GROW(consumer->aborting, consumer->aborting_capacity, consumer->aborting_count + 1);
        consumer->aborting[consumer->aborting_count++] = producer_id;
    }
}

static void aborting_end(struct consumer *consumer, int64_t producer_id)
{
    const size_t i = aborting_find(consumer, producer_id);

    if (i < consumer->aborting_count) {
        consumer->aborting[i] = consumer->aborting[--consumer->aborting_count];
    }
}

/* The first record of a control batch is the marker: key = version i16, type i16. */
static bool is_abort_marker(struct bytes batch, const struct batch_header *header)
{
    struct record_iterator iterator;
    struct record record;

    if (header->compression != COMPRESSION_NONE) {
        return false;
    }
    record_iterator_init(&iterator, header,
                         bytes_of(batch.data + RECORD_BATCH_HEADER_SIZE, batch.size - RECORD_BATCH_HEADER_SIZE));
    return record_next(&iterator, &record) == STATUS_OK && record.key.size >= 4 &&
           load_i16(record.key.data + 2) == CONTROL_ABORT;
}

static void collect_markers(struct consumer *consumer, struct bytes records)
{
    struct batch_header header;
    struct bytes batch;

    buffer_clear(&consumer->markers);
    consumer->markers_passed = 0;
    while (batch_next(&records, &batch) == STATUS_OK && batch_header_read(batch, &header) == STATUS_OK) {
        if (header.control) {
            const struct fetched_marker marker = {
                .producer_id = header.producer_id,
                .offset = header.base_offset,
                .outcome = is_abort_marker(batch, &header) ? OUTCOME_ABORTED : OUTCOME_COMMITTED};

            buffer_append(&consumer->markers, &marker, sizeof(marker));
        }
    }
}

/* After the last stable offset, a transaction may have ended although an earlier one is open. */
static enum record_outcome outcome_by_marker(struct consumer *consumer, const struct batch_header *header)
{
    const struct fetched_marker *markers = (const void *)consumer->markers.data;
    const size_t count = consumer->markers.size / sizeof(*markers);

    while (consumer->markers_passed < count && markers[consumer->markers_passed].offset < header->base_offset) {
        consumer->markers_passed++;
    }
    for (size_t i = consumer->markers_passed; i < count; i++) {
        if (markers[i].producer_id == header->producer_id) {
            return markers[i].outcome;
        }
    }
    return OUTCOME_OPEN;
}

static enum status read_batch(struct consumer *consumer, struct bytes batch, const struct batch_header *header,
                              const struct consumer_limits *limits, int64_t *offset, consumer_emit emit, void *context,
                              enum consumer_verdict *verdict)
{
    struct record_iterator iterator;
    struct record record;
    struct bytes records;
    const size_t size_max = limits->records_max > 0 ? limits->records_max : CONSUMER_RECORDS_MAX;
    enum status status = batch_records(batch, header, consumer->compression, size_max, &consumer->scratch, &records);

    if (status != STATUS_OK) {
        return status;
    }
    record_iterator_init(&iterator, header, records);
    while ((status = record_next(&iterator, &record)) == STATUS_OK) {
        if (record.offset < *offset) {
            continue;
        }
        if (record.offset >= limits->offset_stop) {
            *offset = limits->offset_stop;
            *verdict = CONSUMER_ENOUGH;
            return STATUS_OK;
        }
        *offset = record.offset + 1;
        *verdict = emit(context, header, &record);
        if (*verdict == CONSUMER_ENOUGH) {
            return STATUS_OK;
        }
    }
    return status == STATUS_END ? STATUS_OK : status;
}

/* Whether the batch's records are for the reader; keeps the list of aborted producers. */
static bool batch_wanted(struct consumer *consumer, struct bytes batch, const struct batch_header *header,
                         const struct consumer_limits *limits, size_t *aborted_next)
{
    const int64_t end = batch_last_offset(header) + 1;

    if (limits->aborted != NULL) {
        aborting_begin(consumer, limits, end, aborted_next);
    }
    if (header->control) {
        if (is_abort_marker(batch, header)) {
            aborting_end(consumer, header->producer_id);
        }
        return false;
    }
    const bool aborted =
        header->transactional && aborting_find(consumer, header->producer_id) < consumer->aborting_count;

    if (!limits->keep_aborted || !header->transactional) {
        consumer->outcome = OUTCOME_NONE;
    } else if (limits->aborted == NULL) {
        consumer->outcome = outcome_by_marker(consumer, header);
    } else {
        consumer->outcome = aborted ? OUTCOME_ABORTED : OUTCOME_COMMITTED;
    }
    return !aborted || limits->keep_aborted;
}

enum status consumer_read(struct consumer *consumer, struct bytes records, const struct consumer_limits *limits,
                          int64_t *offset, consumer_emit emit, void *context)
{
    enum consumer_verdict verdict = CONSUMER_MORE;
    size_t aborted_next = 0;
    struct bytes batch;
    enum status status = STATUS_OK;

    /* The leader names every transaction that reaches into these bytes, so nothing is carried over. */
    consumer->aborting_count = 0;
    if (limits->aborted_count > 1) {
        /* Kafka's leaders name them in the order in which they ended. */
        qsort(limits->aborted, limits->aborted_count, sizeof(*limits->aborted), compare_aborted);
    }
    if (limits->keep_aborted && limits->aborted == NULL) {
        collect_markers(consumer, records);
    }
    while (verdict == CONSUMER_MORE && (status = batch_next(&records, &batch)) == STATUS_OK) {
        struct batch_header header;

        if (batch_header_read(batch, &header) != STATUS_OK || (limits->check_crcs && !batch_crc_matches(batch))) {
            return STATUS_CORRUPT;
        }
        if (header.base_offset < 0 || header.last_offset_delta < 0 ||
            header.base_offset > INT64_MAX - 1 - header.last_offset_delta) {
            return STATUS_CORRUPT;
        }
        if (batch_last_offset(&header) < *offset) {
            continue;
        }
        if (header.base_offset >= limits->offset_stop) {
            *offset = limits->offset_stop;
            return STATUS_OK;
        }
        if (batch_wanted(consumer, batch, &header, limits, &aborted_next)) {
            status = read_batch(consumer, batch, &header, limits, offset, emit, context, &verdict);
            if (status != STATUS_OK) {
                return status;
            }
        }
        if (verdict == CONSUMER_MORE) {
            /* Compaction may have taken the last records of the batch, which still spans their offsets. */
            *offset = batch_last_offset(&header) + 1;
        }
    }
    if (verdict == CONSUMER_ENOUGH || status == STATUS_END || status == STATUS_TRUNCATED) {
        return STATUS_OK;
    }
    return STATUS_CORRUPT;
}

/* See schemas_log.h. */
#include "common/client/schemas_log.h"

#include "common/base/assert.h"
#include "common/base/memory.h"
#include "common/base/threshold.h"
#include "common/batch/consumer.h"
#include "common/wire/error.h"

#define SCHEMAS_FETCH_BYTES THRESHOLD("schemas.fetch_bytes", 1024 * 1024, 1, 1000)
#define SCHEMAS_WAIT_MS 500

static void renew_table(struct schemas_log *log)
{
    if (log->stale) {
        schema_table_destroy(log->table);
        log->table = schema_table_create(log->contents, log->bytes_max);
        log->stale = false;
    }
}

void schemas_log_init(struct schemas_log *log, enum schema_table_contents contents, size_t bytes_max)
{
    *log = (struct schemas_log){
        .offsets = memory_alloc(sizeof(int64_t)), .partition_count = 1, .contents = contents, .bytes_max = bytes_max};
    schemas_log_restart(log, UUID_ZERO);
    renew_table(log);
}

void schemas_log_deinit(struct schemas_log *log)
{
    schema_table_destroy(log->table);
    memory_free(log->offsets);
}

void schemas_log_restart(struct schemas_log *log, struct uuid topic_id)
{
    for (size_t i = 0; i < log->partition_count; i++) {
        log->offsets[i] = -1;
    }
    log->topic_id = topic_id;
    log->last_epoch = -1;
    log->records_end = 0;
    log->full = false;
    log->changed = log->stale = true;
    log->restarts++;
}

void schemas_log_prepare(const struct schemas_log *log, int32_t partition, int32_t leader_epoch, int32_t wait_ms,
                         struct kafka_fetch *fetch)
{
    ASSERT((size_t)partition < log->partition_count && (leader_epoch < 0 || log->partition_count == 1));
    kafka_fetch_init(fetch,
                     (struct kafka_position){STRING(SCHEMAS_TOPIC), log->topic_id, partition, log->offsets[partition],
                                             leader_epoch >= 0, leader_epoch, log->last_epoch},
                     (struct kafka_fetch_options){.bytes = SCHEMAS_FETCH_BYTES,
                                                  .min_bytes = wait_ms > 0 ? 1 : 0,
                                                  .wait_ms = wait_ms,
                                                  .read_committed = true,
                                                  .purged_end = leader_epoch >= 0});
}

static enum consumer_verdict replay_record(void *context, const struct batch_header *batch UNUSED,
                                           const struct record *record)
{
    struct schemas_log *log = context;

    log->full |= schema_table_replay(log->table, record) == STATUS_FULL;
    log->records_end = record->offset + 1;
    log->changed = true;
    return CONSUMER_MORE;
}

enum status schemas_log_replay(struct schemas_log *log, const struct kafka_fetch *fetch)
{
    const struct consumer_limits limits = {.check_crcs = true,
                                           .offset_stop = INT64_MAX,
                                           .aborted = fetch->aborted,
                                           .aborted_count = fetch->aborted_count,
                                           .records_max = SCHEMA_BATCH_BYTES_MAX};
    int64_t *offset = &log->offsets[fetch->call.route.id];
    struct bytes records = fetch->records;
    struct batch_header header;
    struct consumer consumer;
    struct bytes batch;

    renew_table(log);
    consumer_init(&consumer);
    const enum status status = consumer_read(&consumer, records, &limits, offset, replay_record, log);

    consumer_deinit(&consumer);
    while (batch_next(&records, &batch) == STATUS_OK && batch_header_read(batch, &header) == STATUS_OK &&
           header.base_offset < *offset) {
        log->last_epoch = header.partition_leader_epoch;
    }
    return status;
}

/* The first partition that has unread records; -1: none. */
static int32_t find_unread(struct schemas_log *log, struct uuid topic_id, const struct partition_offsets *bounds,
                           size_t count)
{
    for (size_t i = 0; i < count; i++) {
        if (!uuid_equal(log->topic_id, topic_id) || (log->offsets[i] >= 0 && log->offsets[i] < bounds[i].start)) {
            schemas_log_restart(log, topic_id);
        }
    }
    renew_table(log);
    for (size_t i = 0; i < count; i++) {
        log->offsets[i] = log->offsets[i] >= 0 ? log->offsets[i] : bounds[i].start;
        if (log->offsets[i] < bounds[i].end) {
            return (int32_t)i;
        }
    }
    return -1;
}

int16_t schemas_log_catch_up(struct schemas_log *log, const struct kafka_runner *runner, struct uuid topic_id,
                             const struct partition_offsets *bounds, size_t count)
{
    int16_t error = ERROR_NONE;

    if (count > log->partition_count) {
        log->offsets = memory_resize(log->offsets, count, sizeof(*log->offsets));
        log->partition_count = count;
        schemas_log_restart(log, topic_id);
    }
    for (int32_t partition; error == ERROR_NONE && (partition = find_unread(log, topic_id, bounds, count)) >= 0;) {
        const uint64_t restarts = log->restarts;
        const int64_t from = log->offsets[partition];
        struct kafka_fetch fetch;

        schemas_log_prepare(log, partition, -1, SCHEMAS_WAIT_MS, &fetch);
        runner->call(runner->context, &fetch.call, 1);
        error = kafka_fetch_finish(&fetch);
        /* What another user has replayed meanwhile is skipped by its offsets, but a restart would leave a gap. */
        if (error == ERROR_NONE && log->restarts == restarts) {
            if (schemas_log_replay(log, &fetch) != STATUS_OK) {
                error = ERROR_CORRUPT_MESSAGE;
            } else if (log->offsets[partition] == from) {
                error = ERROR_OFFSET_NOT_AVAILABLE;
            }
        }
        kafka_fetch_deinit(&fetch);
    }
    return error;
}

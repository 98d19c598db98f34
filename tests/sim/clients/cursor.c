/* See cursor.h. */
#include "tests/sim/clients/cursor.h"

#include "common/batch/record.h"
#include "tests/sim/checkers/excuses.h"
#include "tests/sim/clients/keyed.h"

#include <inttypes.h>

#define BATCH_BYTES_MOST (4U << 20) /* of records, decompressed */

void cursor_note(struct cursor *cursor)
{
    cursor->topic_id = cursor->topic->id;
    cursor->floor = ledger_floor(cursor->ledger, cursor->topic, cursor->partition);
    cursor->place_count = cursor->topic->partitions[cursor->partition].place_count;
}

static bool cursor_take_records(struct cursor *cursor, const struct batch_header *header, struct bytes records)
{
    struct ledger *ledger = cursor->ledger;
    struct record_iterator iterator;
    struct record record;

    if (cursor->topic->compacts && header->control && !batch_has_producer(header)) {
        /* A no-op marker: a truncation had ended the leader's log in a gap. */
        cursor->offset = header->base_offset >= cursor->offset ? header->base_offset + 1 : cursor->offset;
        return true;
    }
    record_iterator_init(&iterator, header, records);
    while (record_next(&iterator, &record) == STATUS_OK) {
        if (record.offset < cursor->offset) {
            continue;
        }
        if (record.offset != cursor->offset && !ledger->rot && !cursor->topic->compacts &&
            record.offset > cursor->topic->partitions[cursor->partition].accepted_end) {
            sim_fail(cursor->ledger->world, "%s-%d: offset %" PRId64 " follows %" PRId64, cursor->topic->name,
                     cursor->partition, record.offset, cursor->offset - 1);
            return false;
        }
        if (!ledger_observe(ledger, cursor->topic, cursor->partition, record.offset, record.timestamp,
                            cursor->topic->compacts ? keyed_number(&record) : ledger_number(record.value),
                            cursor->audit)) {
            return false;
        }
        cursor->offset = record.offset + 1;
        cursor->records++;
    }
    /* What lay behind the last one is gone. */
    if (cursor->topic->compacts && batch_last_offset(header) >= cursor->offset) {
        cursor->offset = batch_last_offset(header) + 1;
    }
    return true;
}

/* All records of a batch that were not read yet. False: it is damaged, or the world has failed. */
static bool cursor_take_batch(struct cursor *cursor, struct bytes batch)
{
    struct ledger *ledger = cursor->ledger;
    const struct batch_limits limits = batch_limits_none(BATCH_FROM_LOG);
    struct batch_header header;
    struct buffer buffer;
    struct bytes records;
    bool well = false;
    enum status status;
    const enum batch_error error = batch_validate(batch, &limits, &header);

    if (error != BATCH_ERROR_NONE) {
        const struct received_records received = {
            .topic_id = cursor->topic_id, .partition = cursor->partition, .offset = cursor->offset, .batches = batch};

        if (!ledger->rot && !ledger_excuses(ledger, &received)) {
            sim_fail(cursor->ledger->world, "%s-%d, offset %" PRId64 ": %s", cursor->topic->name, cursor->partition,
                     cursor->offset, batch_error_text(error));
        }
        return false;
    }
    if (batch_last_offset(&header) < cursor->offset && !ledger->rot) {
        sim_fail(cursor->ledger->world,
                 "%s-%d was read from offset %" PRId64 ", and a batch came that ends at %" PRId64,
                 cursor->topic->name, cursor->partition, cursor->offset, batch_last_offset(&header));
    }
    if (header.partition_leader_epoch < cursor->epoch && !ledger->rot) {
        sim_fail(cursor->ledger->world, "%s-%d, offset %" PRId64 ": leader epoch %d follows %d", cursor->topic->name,
                 cursor->partition, cursor->offset, header.partition_leader_epoch, cursor->epoch);
    }
    cursor->epoch = header.partition_leader_epoch;
    buffer_init(&buffer);
    status = batch_records(batch, &header, NULL, BATCH_BYTES_MOST, &buffer, &records);
    if (status == STATUS_OK) {
        well = cursor_take_records(cursor, &header, records);
    } else {
        /* The checksum has said that these are the bytes that were sent. */
        sim_fail(cursor->ledger->world, "%s-%d, offset %" PRId64 ": %s", cursor->topic->name, cursor->partition,
                 cursor->offset, status_text(status));
    }
    buffer_deinit(&buffer);
    return well;
}

bool cursor_take(struct cursor *cursor, struct bytes records, int64_t high_watermark)
{
    const int64_t before = cursor->offset;
    struct bytes batch;

    while (batch_next(&records, &batch) == STATUS_OK) {
        if (!cursor_take_batch(cursor, batch)) {
            return false;
        }
    }
    if (high_watermark >= 0 && cursor->offset > high_watermark && cursor->offset > before && !cursor->ledger->rot) {
        sim_fail(cursor->ledger->world, "%s-%d was read to %" PRId64 ", beyond its high watermark %" PRId64,
                 cursor->topic->name, cursor->partition, cursor->offset, high_watermark);
    }
    return true;
}

void cursor_check_time(const struct cursor *cursor, int64_t time, int64_t offset)
{
    const struct ledger *ledger = cursor->ledger;
    const struct ledger_partition *known = &cursor->topic->partitions[cursor->partition];
    const int64_t end = offset >= 0 && offset < cursor->place_count ? offset : cursor->place_count;

    if (cursor->topic->trims || cursor->topic->compacts || cursor->ledger->rot) {
        return;
    }
    for (int64_t i = 0; i < end; i++) {
        const struct ledger_place *place = &known->places[i];

        /* What was not acknowledged nor shown may have come later. */
        if (i < cursor->floor.high_watermark && place->number > 0 &&
            ledger->records[place->number - 1].timestamp >= time) {
            sim_fail(cursor->ledger->world,
                     "%s-%d: the first offset with time %" PRId64 " is said to be %" PRId64 ", but %" PRId64 " has it",
                     cursor->topic->name, cursor->partition, time, offset, i);
            return;
        }
    }
    if (offset >= 0 && offset < known->place_count && known->places[offset].number > 0 &&
        ledger->records[known->places[offset].number - 1].timestamp < time) {
        sim_fail(cursor->ledger->world, "%s-%d: offset %" PRId64 " is given for time %" PRId64 ", but it is older",
                 cursor->topic->name, cursor->partition, offset, time);
    }
}

/* That is right only for an offset before the log's start. */
void cursor_check_out_of_range(const struct cursor *cursor)
{
    if (!cursor->topic->trims && cursor->offset <= cursor->floor.high_watermark && !cursor->ledger->rot) {
        sim_fail(cursor->ledger->world,
                 "%s-%d: offset %" PRId64 " is out of range, and %" PRId64 " was the high watermark",
                 cursor->topic->name, cursor->partition, cursor->offset, cursor->floor.high_watermark);
    }
}

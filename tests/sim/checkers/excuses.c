/* See excuses.h. */
#include "tests/sim/checkers/excuses.h"

#include "common/base/assert.h"
#include "common/batch/record_batch.h"

#include <inttypes.h>
#include <stdlib.h>

#define CACHE_TRUSTED_NS (60 * NS_PER_SECOND)

/* Consecutive damaged batches, with the offsets [first, end). Compaction may have left an offset gap on either side. */
struct damaged_range {
    struct uuid topic_id;
    int32_t partition;
    int64_t previous_end; /* of the intact batch before them */
    int64_t first;
    int64_t end;
    int64_t next_base; /* of the intact batch after them */
    uint64_t damaged_ns;
};

/* Whether the flaw changes one of the bytes [from, to). A block may begin or end in bytes that are zero anyway. */
static bool zeros_change(const struct sim_inode *segment, uint64_t from, uint64_t to)
{
    uint8_t byte = 0;

    for (uint64_t at = from > segment->flaw.from ? from : segment->flaw.from;
         byte == 0 && at < to && at < segment->flaw.to; at++) {
        (void)content_read(&segment->cached, at, &byte, 1);
    }
    return byte != 0;
}

/* Reads the header as it was written: a flaw does not change the inode's contents. */
static bool header_at(const struct sim_inode *segment, uint64_t position, struct batch_header *header)
{
    uint8_t bytes[RECORD_BATCH_HEADER_SIZE];
    const size_t size = content_read(&segment->cached, position, bytes, sizeof(bytes));

    return batch_header_read(bytes_of(bytes, size), header) == STATUS_OK;
}

void ledger_record_damage(struct ledger *ledger, struct uuid topic_id, int32_t partition,
                          const struct sim_inode *segment)
{
    struct damaged_range range = {
        .topic_id = topic_id, .partition = partition, .damaged_ns = sim_now_ns(ledger->world)};
    struct batch_header header;
    int64_t previous_end = -1;

    for (uint64_t position = 0; header_at(segment, position, &header); position += batch_size(&header)) {
        const bool damaged = zeros_change(segment, position, position + batch_size(&header));

        if (damaged && range.end == 0) {
            range.previous_end = previous_end >= 0 ? previous_end : header.base_offset;
            range.first = header.base_offset;
        }
        previous_end = batch_last_offset(&header) + 1;
        if (damaged) {
            range.end = previous_end;
            range.next_base = previous_end;
        } else if (range.end > 0) {
            range.next_base = header.base_offset;
            break;
        }
    }
    ledger->damaged = realloc(ledger->damaged, (ledger->damaged_count + 1) * sizeof(*ledger->damaged));
    ASSERT(ledger->damaged != NULL);
    ledger->damaged[ledger->damaged_count++] = range;
    sim_say(ledger->world, "offsets %" PRId64 " to %" PRId64 " of partition %d are damaged under a read", range.first,
            range.end - 1, partition);
    sim_reached(ledger->world, "damage: zeroed under a read");
}

static bool begins_intact(struct bytes batches, struct batch_header *header)
{
    return batch_header_read(batches, header) == STATUS_OK && batch_crc_matches(batches);
}

static struct bytes skip_bytes(struct bytes bytes, size_t count)
{
    return bytes_of(bytes.data + count, bytes.size - count);
}

/* Whether the damage at the start of `rest` lies in the range. `previous_end` is the offset after the batch that
 * precedes it in the response, or -1. */
static bool range_has_damage(const struct damaged_range *range, struct bytes rest, int64_t previous_end,
                             int64_t requested)
{
    struct batch_header header;

    /* A block that ends inside a header can zero the base offset and leave the other fields readable. */
    if (batch_header_read(rest, &header) == STATUS_OK && header.base_offset != 0) {
        return header.base_offset >= range->first && header.base_offset < range->end;
    }
    /* A ShareFetch response may begin with batches that were not acquired, so the next intact batch is more exact than
     * the requested offset. */
    for (; previous_end < 0 && rest.size > 0; rest = skip_bytes(rest, 1)) {
        if (begins_intact(rest, &header) && header.base_offset != 0) {
            return header.base_offset > range->first && header.base_offset <= range->next_base;
        }
    }
    const int64_t offset = previous_end >= 0 ? previous_end : requested;

    return offset >= range->previous_end && offset < range->end;
}

bool ledger_excuses(const struct ledger *ledger, const struct received_records *received)
{
    struct bytes rest = received->batches;
    struct batch_header header;
    int64_t previous_end = -1;

    if (ledger->damaged_count == 0) {
        return false;
    }
    for (; begins_intact(rest, &header); rest = skip_bytes(rest, batch_size(&header))) {
        previous_end = batch_last_offset(&header) + 1;
    }
    for (size_t i = 0; i < ledger->damaged_count && rest.size > 0; i++) {
        const struct damaged_range *range = &ledger->damaged[i];

        if (uuid_equal(range->topic_id, received->topic_id) && range->partition == received->partition &&
            received->sent_ns <= range->damaged_ns + CACHE_TRUSTED_NS &&
            range_has_damage(range, rest, previous_end, received->offset)) {
            sim_reached(ledger->world, "damage: excused at a client");
            return true;
        }
    }
    return false;
}

bool ledger_check_batch(const struct ledger *ledger, const struct received_records *received)
{
    const bool intact = batch_crc_matches(received->batches);

    if (!intact && !ledger->rot && !ledger_excuses(ledger, received)) {
        sim_fail(ledger->world, "a client has received a wrong checksum from partition %d, at offset %" PRId64,
                 received->partition, received->offset);
    }
    return intact;
}

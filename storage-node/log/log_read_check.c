/* Checks the batch headers of a slice before it is handed out. A client cannot detect a wrong base offset or leader
 * epoch, because no checksum covers them: it would skip records, or wait for a leader of that epoch.
 *
 * Batches that this process has written in the last minutes, and since it last became the leader, are trusted
 * while they stay in the page cache, so that fast readers pay nothing. That is a guess: another program may write to
 * the file, and a fast device can serve a read that was not to wait. So all but the newest of them are checked too,
 * within a small budget. */
#include "storage-node/log/log_damage.h"
#include "storage-node/log/log_state.h"
#include "storage-node/log/segment/cold_read.h"

/* The slice ends after this many batches, because the loop serves other clients too. */
#define CHECKED_HEADERS_MAX THRESHOLD("log.checked_headers", 16384, 2, 200)
/* After a smaller batch, reading a whole buffer is cheaper than reading each header. */
#define DENSE_BATCH_MAX 2048
/* Another program may load evicted pages again, which no look-up here would notice. */
#define TRUST_MS 300000
/* The budget of a loop for each log directory: 2,000 headers a second, or about a thousandth of a processor. */
#define SPARE_CHECK_NS (NS_PER_SECOND / THRESHOLD("log.spare_checks", UINT64_C(2000), 1, 10))
/* librdkafka takes a batch that it cannot parse for an incomplete one, and silently fetches it again for ever. So one
 * in this many consecutive reads of the same batch verifies its checksum. */
#define REPEATS_PER_CHECKSUM 8

/* The epoch cache has dropped the higher epochs of a log whose epochs descend, so a verification overrules it. */
static bool header_has_epoch(const struct partition_log *log, const struct segment *segment,
                             const struct batch_header *header)
{
    return segment->damage.verified ||
           epoch_cache_allows(&log->epochs, header->base_offset, header->partition_leader_epoch);
}

static bool log_has_spare_checks(const struct partition_log *log)
{
    return log->offload.pace != NULL && log->offload.pace->checked_until_ns < env_now_ns(log->env) + NS_PER_SECOND;
}

static void log_charge_checks(struct partition_log *log, uint64_t headers)
{
    struct disk_pace *pace = log->offload.pace;

    if (pace != NULL) {
        const uint64_t now_ns = env_now_ns(log->env);
        const uint64_t limit_ns = now_ns + (2 * NS_PER_SECOND);
        const uint64_t until_ns =
            (pace->checked_until_ns > now_ns ? pace->checked_until_ns : now_ns) + (headers * SPARE_CHECK_NS);

        pace->checked_until_ns = until_ns < limit_ns ? until_ns : limit_ns;
    }
}

/* A batch is accepted once the header after it has confirmed its length and offsets. */
static enum status slice_walk_headers(struct partition_log *log, struct segment *segment, struct log_slice *slice)
{
    UNINITIALIZED uint8_t buffer[CURSOR_BUFFER_SMALL];
    const uint64_t end = slice->position + slice->size;
    const uint32_t repeats = slice->first_offset == log->integrity.last_read ? log->integrity.repeats + 1 : 1;
    uint64_t accepted = slice->position;
    int64_t next_offset = slice->first_offset;
    int headers = 0;
    struct batch_cursor cursor;
    struct batch_header header;
    enum status status =
        segment_cursor(&log->files, segment, (struct space){buffer, sizeof(buffer)}, (uint32_t)accepted, &cursor);

    if (status != STATUS_OK) {
        return status;
    }
    cursor.sparse = true;
    cursor.offset_min = slice->first_offset;
    status = batch_cursor_next(&cursor, &header);
    /* The cursor passes over a damaged range, and the slice ends before it. */
    for (; status == STATUS_OK && cursor.position == accepted; headers++) {
        const uint64_t batch_end = cursor.next;
        const int64_t offset_end = batch_last_offset(&header) + 1;
        const bool retried = accepted == slice->position && repeats % REPEATS_PER_CHECKSUM == 0;

        if (accepted == end || headers == CHECKED_HEADERS_MAX) {
            break;
        }
        if (batch_end > end || offset_end > slice->next_offset || !header_has_epoch(log, segment, &header)) {
            return STATUS_CORRUPT;
        }
        cursor.sparse = batch_size(&header) >= DENSE_BATCH_MAX;
        status = log->integrity.checksums || retried ? batch_cursor_check(&cursor, &header) : STATUS_OK;
        status = status == STATUS_OK ? batch_cursor_next(&cursor, &header) : status;
        if (status == STATUS_OK || status == STATUS_END) {
            accepted = batch_end;
            next_offset = offset_end;
        }
    }
    log_charge_checks(log, (uint64_t)headers);
    /* Pages that are missing even after a prefetch of the slice only shorten it. */
    if (status == STATUS_COLD && accepted > slice->position && cold_reads_have_slice(log->files.cold)) {
        log_distrust_below(log, segment->end_offset);
    } else if (status != STATUS_OK && status != STATUS_END) {
        return status;
    }
    log->integrity.last_read = slice->first_offset;
    log->integrity.repeats = repeats;
    slice->size = (size_t)(accepted - slice->position);
    slice->next_offset = next_offset;
    return slice->size > 0 ? STATUS_OK : STATUS_CORRUPT;
}

/* Ends the trust in batches that are too old, or whose pages may have come from the device. */
static void log_review_trust(struct partition_log *log, const struct segment *segment, const struct log_slice *slice,
                             bool recent)
{
    if (log_clock_ms(log) - log->integrity.trusted_ms > TRUST_MS) {
        log->integrity.trusted_ms = log_clock_ms(log);
        log_distrust_below(log, log->written_end);
    }
    /* A walk that must not wait reports missing pages by itself, so an untrusted slice needs no probe. */
    const bool probes = slice->next_offset > log->integrity.trusted_from || log->files.cold == NULL;

    if (!recent && (slice->file->backfill != NULL || (probes && cold_slice(slice)))) {
        log_distrust_below(log, segment->end_offset);
    }
}

enum status log_check_slice(struct partition_log *log, struct segment *segment, struct log_slice *slice, bool recent)
{
    if (file_take_suspicion(slice->file)) {
        return STATUS_CORRUPT;
    }
    log_review_trust(log, segment, slice, recent);
    if (slice->first_offset >= log->integrity.trusted_from && segment->damage.count == 0 &&
        (recent || !log_has_spare_checks(log))) {
        return STATUS_OK;
    }
    const enum status status = slice_walk_headers(log, segment, slice);

    if (status == STATUS_COLD && !cold_reads_have_slice(log->files.cold)) {
        struct log_slice wanted = *slice;

        wanted.size += RECORD_BATCH_HEADER_SIZE;
        cold_reads_add_slice(log->files.cold, &wanted);
    }
    return status;
}

enum status log_confirm_place(struct partition_log *log, struct segment *segment, const struct batch_place *place)
{
    struct batch_header next = {.base_offset = segment->end_offset};
    const uint32_t end = place->position + place->size;
    const enum status status = end < segment->size ? segment_read_header(&log->files, segment, end, &next) : STATUS_END;

    if (status != STATUS_OK && status != STATUS_END) {
        return status;
    }
    if (place->last_offset >= next.base_offset || place->last_offset >= segment->end_offset) {
        segment->damage.suspect = true;
        return STATUS_CORRUPT;
    }
    return STATUS_OK;
}

void partition_log_verify_reads(struct partition_log *log, bool checksums)
{
    log->integrity.checksums = checksums;
}

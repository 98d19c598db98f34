/* See record_sieve.h. */
#include "storage-node/server/share/window/record_sieve.h"

#include "common/base/integers.h"
#include "common/base/memory.h"

void range_list_add(struct range_list *list, struct share_range range)
{
    const size_t count = list->count;

    if (count > 0 && list->items[count - 1].last + 1 == range.first &&
        list->items[count - 1].deliveries == range.deliveries) {
        list->items[count - 1].last = range.last;
        return;
    }
    MEMORY_GROW(list->items, list->capacity, count + 1);
    list->items[list->count++] = range;
}

/* Gives the verdict to the acquired offsets up to `last` that have none yet. */
static void sort_until(struct record_sieve *sieve, int64_t last, enum sieve_verdict verdict)
{
    for (; sieve->range_at < sieve->acquired.count; sieve->range_at++) {
        const struct share_range *range = &sieve->acquired.items[sieve->range_at];
        struct share_range part = *range;

        part.first = range->first > sieve->next ? range->first : sieve->next;
        part.last = int64_min(range->last, last);
        if (part.first <= part.last) {
            range_list_add(&sieve->sorted[verdict], part);
        }
        if (range->last > last) {
            break;
        }
    }
    sieve->next = last >= sieve->next ? last + 1 : sieve->next;
}

void sieve_begin_slice(struct record_sieve *sieve, int64_t first_offset, int64_t next_offset)
{
    sieve->expected = first_offset;
    sieve->slice_end = next_offset;
    sieve->first = true;
}

void sieve_end_slice(struct record_sieve *sieve)
{
    sort_until(sieve, sieve->slice_end - 1, SIEVE_PRESENT);
}

bool sieve_header(struct record_sieve *sieve, const struct batch_header *header)
{
    const int64_t last = batch_last_offset(header);
    const bool follows = header->base_offset == sieve->expected;

    if (header->base_offset < sieve->expected || last >= sieve->slice_end || (sieve->first && !follows)) {
        sieve_end_slice(sieve);
        return false;
    }
    sort_until(sieve, header->base_offset - 1, SIEVE_DOUBTFUL);
    sieve->verified = follows;
    sieve->first = false;
    sieve->expected = last + 1;
    if (!header->control && header->record_count > header->last_offset_delta) {
        sort_until(sieve, last, SIEVE_PRESENT);
    }
    return sieve->next <= last && sieve->range_at < sieve->acquired.count &&
           sieve->acquired.items[sieve->range_at].first <= last;
}

void sieve_batch(struct record_sieve *sieve, const struct batch_header *header, struct bytes batch)
{
    const enum sieve_verdict missing = sieve->verified ? SIEVE_ABSENT : SIEVE_DOUBTFUL;
    const int64_t last = batch_last_offset(header);
    enum status status = batch_crc_matches(batch) ? STATUS_END : STATUS_CORRUPT;
    struct record_iterator iterator;
    struct record record;
    struct buffer scratch;
    struct bytes records;

    buffer_init(&scratch);
    if (status == STATUS_END && !header->control && header->record_count > 0 &&
        (status = batch_records(batch, header, NULL, sieve->records_max, &scratch, &records)) == STATUS_OK) {
        record_iterator_init(&iterator, header, records);
        while ((status = record_next(&iterator, &record)) == STATUS_OK && record.offset <= last) {
            sort_until(sieve, record.offset - 1, missing);
            sort_until(sieve, record.offset, SIEVE_PRESENT);
        }
    }
    sort_until(sieve, last, status == STATUS_END ? missing : SIEVE_PRESENT);
    buffer_deinit(&scratch);
}

void sieve_deinit(struct record_sieve *sieve)
{
    for (size_t i = 0; i < SIEVE_VERDICTS; i++) {
        memory_free(sieve->sorted[i].items);
    }
}

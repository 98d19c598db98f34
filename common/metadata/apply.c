/* Batches of the metadata log into an image: checksum, then the records, one by one.
 *
 * They go into a copy of an image that others hold too, which is forgotten if the batch is a bad one. An image that
 * nobody else holds is changed in place, after every record was decoded once without effect: so only one that
 * contradicts the image can stop half-way, and after that the process must not go on anyhow. Where there are many
 * records a copy costs less than looking at them twice. */
#include "common/metadata/replay.h"

#include "common/base/assert.h"
#include "common/base/threshold.h"

enum status image_visit_records(struct image *image, const struct batch_header *header, struct bytes batch,
                                enum status (*visit)(struct image *image, const struct metadata_record *record,
                                                     int64_t offset))
{
    struct arena arena;
    struct buffer scratch;
    struct bytes records;
    struct record_iterator iterator;
    struct record record;
    enum status status;

    image->own_topic = NULL; /* it may have been shared since */
    buffer_init(&scratch);
    status = batch_records(batch, header, NULL, COMPRESSION_SIZE_MAX, &scratch, &records);
    if (status != STATUS_OK) {
        buffer_deinit(&scratch);
        return STATUS_CORRUPT;
    }
    arena_init(&arena, RECORD_ARENA_LIMIT);
    record_iterator_init(&iterator, header, records);
    while ((status = record_next(&iterator, &record)) == STATUS_OK) {
        struct metadata_record decoded;

        arena_reset(&arena);
        status = metadata_record_read(record.value, &arena, &decoded);
        if (status == STATUS_UNSUPPORTED) {
            /* A later release wrote it: as far as this one knows, the log is not what it wrote. */
            status = STATUS_INVALID;
        } else if (status == STATUS_OK && visit != NULL) {
            status = visit(image, &decoded, record.offset);
        }
        if (status != STATUS_OK) {
            break;
        }
    }
    arena_deinit(&arena);
    buffer_deinit(&scratch);
    return status == STATUS_END ? STATUS_OK : status;
}

/* Of so many records a copy is made even if nobody else holds the image. */
#define RECORDS_MANY THRESHOLD("metadata.records_in_place", 256, 0, 4)

/* Replays the records into *image, or leaves it as it was. */
static enum status apply_to_copy(struct image **image, const struct batch_header *header, struct bytes batch)
{
    struct image *changed = image_own(image_ref(*image));
    const enum status status = image_visit_records(changed, header, batch, image_replay);

    if (status == STATUS_OK) {
        image_unref(*image);
        *image = changed;
    } else {
        image_unref(changed);
    }
    return status;
}

static enum status apply_records(struct image **image, const struct batch_header *header, struct bytes batch)
{
    enum status status;

    if (!counted_alone(&(*image)->counted) || header->record_count > RECORDS_MANY) {
        return apply_to_copy(image, header, batch);
    }
    status = image_visit_records(*image, header, batch, NULL);
    return status == STATUS_OK ? image_visit_records(*image, header, batch, image_replay) : status;
}

enum status image_apply_batch(struct image **image, struct bytes batch)
{
    const struct batch_limits limits = batch_limits_none(BATCH_FROM_LOG);
    struct batch_header header;
    enum status status = STATUS_OK;

    if (batch_validate(batch, &limits, &header) != BATCH_ERROR_NONE) {
        return STATUS_CORRUPT;
    }
    if (header.base_offset <= (*image)->offset) {
        return STATUS_INVALID;
    }
    if (!header.control) {
        status = apply_records(image, &header, batch);
    }
    if (status == STATUS_OK) {
        *image = image_own(*image);
        (*image)->offset = batch_last_offset(&header);
        (*image)->epoch = header.partition_leader_epoch;
    }
    return status;
}

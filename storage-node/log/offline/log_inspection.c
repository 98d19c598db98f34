/* See log_inspection.h. */
#include "storage-node/log/offline/log_inspection.h"

#include "common/base/assert.h"
#include "common/base/memory.h"
#include "common/batch/record_batch.h"
#include "storage-node/log/directory/checkpoint.h"
#include "storage-node/log/directory/log_directory.h"
#include "storage-node/log/directory/partition_metadata.h"
#include "storage-node/log/segment/first_mark.h"
#include "storage-node/log/segment/segment.h"
#include "storage-node/log/segment/segment_sizes.h"

struct listing {
    struct log_inspection *log;
    struct log_directory_entry name;
    int64_t start_mark; /* -1: none */
    bool deleting;
};

static void listing_add_file(void *context, const char *name, enum disk_kind kind)
{
    struct listing *listing = context;
    struct log_inspection *log = listing->log;
    struct first_mark first;
    enum segment_part part;
    int64_t offset;

    if (kind == DISK_DIRECTORY) {
        return;
    }
    if (first_mark_parse(name, &first)) {
        buffer_append(&log->marks, &first, sizeof(first));
    } else if (start_mark_parse(name, &offset)) {
        listing->start_mark = offset > listing->start_mark ? offset : listing->start_mark;
    } else if (segment_name_parse(name, &offset, &part) && (part == SEGMENT_LOG || part == SEGMENT_SNAPSHOT)) {
        offset_list_add(part == SEGMENT_LOG ? &log->segments : &log->snapshots, offset);
    }
    listing->deleting |= segment_name_parse_deleted(name, &offset);
    log->is_partition |= strcmp(name, PARTITION_METADATA_NAME) == 0;
    log->settled &= strcmp(name, JOINED_FILE_NAME) != 0;
}

static void listing_add_checkpoint(void *context, const struct checkpoint_entry *entry)
{
    const struct listing *listing = context;

    if (entry->partition == listing->name.partition && string_equal(entry->topic, listing->name.topic)) {
        listing->log->start_offset = entry->log_start_offset;
        /* Otherwise the log may have been truncated since, or have its end in a write-ahead log. */
        listing->log->end_offset = listing->log->settled ? entry->offset : 0;
    }
}

/* Only partitions with followers have their high watermark checkpointed. */
static void listing_add_watermark(void *context, const struct checkpoint_entry *entry)
{
    const struct listing *listing = context;

    listing->log->replicated |=
        entry->partition == listing->name.partition && string_equal(entry->topic, listing->name.topic);
}

/* Leaves out the empty files that a start would remove, because they lie within or after another segment. */
static void inspection_skip_strays(struct log_inspection *log)
{
    int64_t *offsets = log->segments.offsets;
    uint64_t previous_size = UINT64_MAX;
    size_t kept = 0;

    for (size_t i = 0; i < log->segments.count; i++) {
        const int64_t known_end = i + 1 < log->segments.count ? offsets[i + 1] : log->end_offset;
        char path[DISK_PATH_MAX];
        uint64_t size = UINT64_MAX;

        segment_path(&log->files, offsets[i], SEGMENT_LOG, "", path);
        if (disk_file_size(log->files.disk, path, &size) != STATUS_OK || size > 0 || previous_size > SEGMENT_SIZE_MAX ||
            !segment_excludes(&log->files, offsets[kept - 1], (uint32_t)previous_size, offsets[i], known_end)) {
            offsets[kept++] = offsets[i];
            previous_size = size;
        }
    }
    log->segments.count = kept;
}

enum status log_inspection_init(struct log_inspection *log, struct disk *disk, const char *directory)
{
    const char *slash = strrchr(directory, '/');
    struct listing listing = {.log = log, .start_mark = -1};
    char path[DISK_PATH_MAX];
    int64_t broker_epoch;

    ASSERT(slash != NULL);
    *log = (struct log_inspection){
        .files = {.disk = disk, .directory = memory_copy_text(directory, strlen(directory))}};
    if (strlen(directory) + SEGMENT_NAME_ROOM > DISK_PATH_MAX) {
        return STATUS_TOO_LARGE;
    }
    memcpy(log->log_directory, directory, (size_t)(slash - directory));
    log->settled = log_directory_clean_read(disk, log->log_directory, &broker_epoch) == STATUS_OK;
    const enum status status = disk_list(disk, directory, listing_add_file, &listing);

    log_directory_entry_parse(slash + 1, &listing.name);
    if (listing.name.item == LOG_DIRECTORY_PARTITION &&
        path_join(log->log_directory, CHECKPOINT_OWNERS, path) == STATUS_OK) {
        (void)!checkpoint_read_owners(disk, path, listing_add_checkpoint, &listing); /* a start does without it too */
    }
    if (listing.name.item == LOG_DIRECTORY_PARTITION &&
        path_join(log->log_directory, CHECKPOINT_HIGH_WATERMARK, path) == STATUS_OK) {
        (void)!checkpoint_read(disk, path, listing_add_watermark, &listing);
    }
    segment_sizes_read(&log->files, &log->sizes);
    offset_list_sort(&log->segments);
    inspection_skip_strays(log);
    const int64_t start = listing.start_mark > log->start_offset ? listing.start_mark : log->start_offset;
    /* A clean shutdown has checkpointed the start, which then stands in for a mark that is lost too. */
    const bool start_known = listing.start_mark >= 0 || (log->settled && log->end_offset > 0);

    /* A power failure during a deletion can leave the start mark too low. */
    log->lacks_head = log->segments.count == 0 ? start < log->end_offset
                                               : start_known && (log->settled || !listing.deleting) &&
                                                     segment_gap_is_damage(start, log->segments.offsets[0]);
    if (log->lacks_head) {
        offset_list_add(&log->segments, start);
        offset_list_sort(&log->segments);
    }
    return status;
}

void log_inspection_deinit(struct log_inspection *log)
{
    memory_free(log->files.directory);
    offset_list_free(&log->segments);
    offset_list_free(&log->snapshots);
    buffer_deinit(&log->sizes);
    buffer_deinit(&log->marks);
}

struct segment_pass {
    struct segment_verify verify;
    bool transactional;
};

static void pass_note_batch(void *context, const struct batch_header *header, uint32_t position)
{
    struct segment_pass *pass = context;

    (void)position;
    pass->transactional |= header->transactional;
}

static enum status pass_run(struct segment_pass *pass, const struct log_files *files, struct inspected_segment *segment,
                            int64_t end_offset)
{
    *pass = (struct segment_pass){.verify = {.base_offset = segment->base_offset,
                                             .end_offset = end_offset,
                                             .size = segment->size,
                                             .aborted = &segment->aborted,
                                             .intact = pass_note_batch,
                                             .context = pass}};
    const enum status status = segment_verify(files, &pass->verify, UINT64_MAX);

    segment_damage_clear(&segment->damage);
    segment->damage = pass->verify.found;
    segment->end_offset = end_offset != SEGMENT_END_UNKNOWN ? end_offset : pass->verify.next_offset;
    segment->index_wrong = pass->verify.index_wrong || segment->aborted.state != TXN_INDEX_INTACT;
    segment->transactional = pass->transactional;
    return status == STATUS_END ? STATUS_OK : status;
}

/* A preallocated or recycled file has zeros in the place of the next header. */
static void segment_drop_padding(struct disk *disk, const char *path, struct inspected_segment *segment)
{
    static const uint8_t zeros[RECORD_BATCH_HEADER_SIZE];
    const struct damaged_range *last = &segment->damage.ranges[segment->damage.count - 1];
    uint8_t header[RECORD_BATCH_HEADER_SIZE];
    struct file *file = NULL;
    size_t got;

    if (last->from == last->to && last->end_position == segment->size &&
        disk_open(disk, path, FILE_READ, &file) == STATUS_OK &&
        file_read(file, last->position, header, sizeof(header), &got) == STATUS_OK && memcmp(header, zeros, got) == 0) {
        segment->size = last->position;
        segment->damage.count--;
    }
    file_unref(file);
}

enum status log_inspect_segment(const struct log_inspection *log, size_t index, struct inspected_segment *segment)
{
    const int64_t base_offset = log->segments.offsets[index];
    const bool last = index + 1 == log->segments.count;
    const int64_t next_base = last || !log->is_partition ? SEGMENT_END_UNKNOWN : log->segments.offsets[index + 1];
    const struct first_mark *marks = (const void *)log->marks.data;
    struct segment_pass pass = {0};
    char path[DISK_PATH_MAX];
    uint64_t size = 0;

    segment_path(&log->files, base_offset, SEGMENT_LOG, "", path);
    enum status status = index == 0 && log->lacks_head ? STATUS_OK : disk_file_size(log->files.disk, path, &size);

    *segment = (struct inspected_segment){
        .base_offset = base_offset, .size = (uint32_t)size, .aborted.base_offset = base_offset};
    status = size > SEGMENT_SIZE_MAX ? STATUS_TOO_LARGE : status;
    status = status == STATUS_OK ? txn_index_load(&log->files, &segment->aborted) : status;
    status = status == STATUS_OK ? pass_run(&pass, &log->files, segment, next_base) : status;
    /* Only the checkpoint shows that the log's end is missing, or that its last base offset is too high. */
    if (status == STATUS_OK && last && segment->end_offset != log->end_offset &&
        (segment->end_offset < log->end_offset || segment->end_offset - pass.verify.last_gap == log->end_offset)) {
        status = pass_run(&pass, &log->files, segment, log->end_offset);
    }
    if (segment->damage.count > 0) {
        segment_drop_padding(log->files.disk, path, segment);
    }
    for (size_t i = 0; i < log->marks.size / sizeof(*marks) && segment->first_crc == FIRST_CRC_NONE; i++) {
        segment->first_crc = marks[i].base_offset == base_offset ? marks[i].crc : FIRST_CRC_NONE;
    }
    if (status == STATUS_OK && ((!last && segment_sizes_exceeded(&log->sizes, base_offset, next_base, segment->size)) ||
                                first_mark_is_violated(&log->files, base_offset, segment->first_crc))) {
        segment_damage_outdate(&segment->damage, base_offset, segment->end_offset, segment->size);
    }
    return status;
}

void inspected_segment_deinit(struct inspected_segment *segment)
{
    segment_damage_clear(&segment->damage);
    txn_index_clear(&segment->aborted);
}

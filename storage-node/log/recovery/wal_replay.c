/* See wal_replay.h. */
#include "storage-node/log/recovery/wal_replay.h"

#include "common/base/assert.h"
#include "common/base/buffer.h"
#include "common/base/integers.h"
#include "common/base/memory.h"
#include "storage-node/log/directory/log_directory.h"
#include "storage-node/log/log_state.h"
#include "storage-node/log/wal/wal_witness.h"

#include <stdio.h>
#include <stdlib.h>

/* Entries are gathered up to this size and sorted, so that each segment is opened and written once for all of them. */
#define PENDING_BYTES THRESHOLD("wal.replay_pending_bytes", (size_t)32 << 20, 1, 20000)
/* With fewer bytes for each segment, the entries are gathered in several scans of the files instead, each for a range
 * of permits. Reading the files again costs less than another write to each of thousands of segments. */
#define SEGMENT_BYTES_MIN THRESHOLD("wal.replay_segment_bytes", (size_t)32 << 10, 1, 20000)
#define READ_SIZE THRESHOLD("wal.replay_bytes", (size_t)1 << 20, 1, 20000)
/* A sync of the file system also waits for all unrelated files, so it is not worth it for so few segments. */
#define SINGLE_SYNCS THRESHOLD("wal.replay_single_syncs", 16U, 0, 2)
/* A block counts as bad after so many read errors. With more bad blocks the disk has failed, and may recover. */
#define READ_TRIES 4
#define BAD_BLOCKS_MAX 64

/* Borrows from `pending`. */
struct item {
    struct wal_entry entry;
    struct bytes data;
};

struct replay {
    struct disk *disk;
    const char *directory;
    const char *const *others;
    struct wal_replay_result *result;
    struct buffer names;   /* of the log's files, each with its zero byte */
    struct buffer pending; /* well-formed entries that are not written yet */
    size_t pending_count;
    uint64_t first_id; /* this scan gathers the entries of the permits with these ids */
    uint64_t last_id;
    uint64_t single_syncs; /* so many more segments are synced as they are written */
    bool unsynced;         /* others were written */
    struct file *file;     /* that is being read */
    struct buffer window;  /* its bytes from `window_start` on */
    uint64_t window_start;
    unsigned bad_blocks;
    enum status status; /* of a listing's callback */
};

/* Builds the path of a partition's directory. False: `name` is not a partition's. */
static bool partition_path(const char *directory, struct string name, char path[DISK_PATH_MAX])
{
    const int size = snprintf(path, DISK_PATH_MAX, "%s/%.*s", directory, STRING_ARGS(name));
    struct log_directory_entry entry;

    if (size + SEGMENT_NAME_ROOM > DISK_PATH_MAX) {
        return false;
    }
    log_directory_entry_parse(path + strlen(directory) + 1, &entry);
    return entry.item == LOG_DIRECTORY_PARTITION;
}

/* Sets `path` to the entry's segment in this log directory. NOT_FOUND: the entry has no permit there. */
static enum status permitted_segment(struct disk *disk, const char *log_directory, const struct wal_entry *entry,
                                     char path[DISK_PATH_MAX])
{
    char directory[DISK_PATH_MAX];
    char name[SEGMENT_NAME_ROOM];
    const struct log_files files = {.disk = disk, .directory = directory};
    enum status status;

    if (!partition_path(log_directory, entry->partition, directory)) {
        return STATUS_NOT_FOUND;
    }
    wal_permit_name(entry->permit, name);
    log_file_path(&files, name, path);
    status = path_probe(disk, path, FILE_READ);
    segment_path(&files, entry->permit.segment, SEGMENT_LOG, "", path);
    return status;
}

/* Opens the entry's segment; *file is NULL if it or its permit is gone. `moved`: it is in another log directory. */
static enum status segment_open_permitted(const struct replay *replay, const struct wal_entry *entry,
                                          struct file **file, bool *moved)
{
    char path[DISK_PATH_MAX];
    enum status status = permitted_segment(replay->disk, replay->directory, entry, path);

    *file = NULL;
    *moved = false;
    /* Another directory's failed disk must not take this one offline. */
    for (const char *const *other = replay->others; status == STATUS_NOT_FOUND && other != NULL && *other != NULL;
         other++) {
        *moved =
            strcmp(*other, replay->directory) != 0 && permitted_segment(replay->disk, *other, entry, path) == STATUS_OK;
        status = *moved ? STATUS_OK : status;
    }
    if (status != STATUS_OK) {
        return status == STATUS_NOT_FOUND ? STATUS_OK : status;
    }
    status = disk_open(replay->disk, path, FILE_WRITE, file);
    /* A killed process may have deleted the segment. A power failure must not bring it back with bytes missing. */
    return status == STATUS_NOT_FOUND ? disk_sync_parent(replay->disk, path) : status;
}

/* Writes each run of adjacent items with one call. */
static enum status write_items(struct replay *replay, struct file *file, const struct item *items, size_t count)
{
    struct bytes *parts = memory_alloc_zero(count, sizeof(*parts));
    enum status status = STATUS_OK;
    size_t first = 0;

    for (size_t i = 0; i < count && status == STATUS_OK; i++) {
        parts[i] = items[i].data;
        replay->result->bytes += parts[i].size;
        if (i + 1 == count || items[i + 1].entry.position != items[i].entry.position + items[i].entry.size) {
            status = file_write(file, items[first].entry.position, parts + first, i + 1 - first);
            first = i + 1;
        }
    }
    memory_free(parts);
    return status;
}

/* The bytes are written even if the segment seems to have them: after a failed writeback only the page cache does. */
static enum status replay_segment(struct replay *replay, const struct item *items, size_t count)
{
    struct file *file;
    bool moved;
    enum status status = segment_open_permitted(replay, &items->entry, &file, &moved);

    if (status != STATUS_OK || file == NULL) {
        return status;
    }
    status = write_items(replay, file, items, count);
    if (replay->single_syncs > 0 || moved) {
        replay->single_syncs -= moved ? 0 : 1;
        status = status == STATUS_OK ? file_sync(file) : status;
    } else {
        replay->unsynced = true;
    }
    file_unref(file);
    return status;
}

static int compare_permits(const struct wal_permit *a, const struct wal_permit *b)
{
    if (a->id != b->id) {
        return a->id < b->id ? -1 : 1;
    }
    return (a->segment > b->segment) - (a->segment < b->segment);
}

static int compare_items(const void *left, const void *right)
{
    const struct wal_entry *a = &((const struct item *)left)->entry;
    const struct wal_entry *b = &((const struct item *)right)->entry;
    const int order = compare_permits(&a->permit, &b->permit);

    return order != 0 ? order : (a->position > b->position) - (a->position < b->position);
}

/* The caller frees the pending_count items. */
static struct item *sorted_items(const struct replay *replay)
{
    struct item *items = memory_alloc_zero(replay->pending_count + 1, sizeof(*items));
    struct bytes entries = buffer_bytes(&replay->pending);
    size_t count = 0;

    while (wal_entry_take(&entries, &items[count].entry, &items[count].data)) {
        count++;
    }
    ASSERT(count == replay->pending_count);
    qsort(items, count, sizeof(*items), compare_items);
    return items;
}

static enum status replay_pending(struct replay *replay)
{
    struct item *items = sorted_items(replay);
    const size_t count = replay->pending_count;
    enum status status = STATUS_OK;
    size_t first = 0;

    for (size_t end = 1; end <= count && status == STATUS_OK; end++) {
        if (end == count || compare_permits(&items[first].entry.permit, &items[end].entry.permit) != 0) {
            status = replay_segment(replay, items + first, end - first);
            first = end;
        }
    }
    memory_free(items);
    buffer_clear(&replay->pending);
    replay->pending_count = 0;
    return status;
}

/* Appends the entries of this scan's range to `pending`, and returns what follows the last well-formed entry. `entries`
 * may be the former contents of `pending`. */
static struct bytes gather_entries(struct replay *replay, struct bytes entries)
{
    struct item item;

    for (const uint8_t *at = entries.data; wal_entry_take(&entries, &item.entry, &item.data); at = entries.data) {
        if (item.entry.permit.id >= replay->first_id && item.entry.permit.id <= replay->last_id) {
            const size_t size = (size_t)(entries.data - at);

            memmove(buffer_reserve(&replay->pending, size), at, size);
            replay->pending.size += size;
            replay->pending_count++;
        }
    }
    return entries;
}

/* Leaves half of the pending entries to a later scan, if they are spread over many segments. */
static bool narrow_scan(struct replay *replay)
{
    struct item *items = sorted_items(replay);
    const uint64_t last_id = items[replay->pending_count / 2].entry.permit.id;
    size_t segments = 1;

    for (size_t i = 1; i < replay->pending_count; i++) {
        segments += items[i].entry.permit.id != items[i - 1].entry.permit.id;
    }
    const bool narrows = replay->pending.size / segments < SEGMENT_BYTES_MIN &&
                         last_id < items[replay->pending_count - 1].entry.permit.id;

    memory_free(items);
    if (narrows) {
        const struct bytes entries = buffer_bytes(&replay->pending);

        replay->last_id = last_id;
        replay->pending.size = replay->pending_count = 0;
        (void)gather_entries(replay, entries);
    }
    return narrows;
}

static enum status replay_entries(struct replay *replay, struct bytes entries)
{
    replay->result->damaged |= gather_entries(replay, entries).size > 0;
    return replay->pending.size >= PENDING_BYTES && !narrow_scan(replay) ? replay_pending(replay) : STATUS_OK;
}

/* Fills the window block by block, with zeros for bad ones: a bad sector must not keep the node from ever starting. */
static enum status replay_read_blocks(struct replay *replay, size_t size)
{
    struct buffer *window = &replay->window;
    size_t count = WAL_BLOCK;

    for (buffer_clear(window); window->size < size && count == WAL_BLOCK; window->size += count) {
        uint8_t *block = buffer_reserve(window, WAL_BLOCK);
        enum status status = STATUS_IO;

        for (int tries = 0; tries < READ_TRIES && status == STATUS_IO; tries++) {
            status = file_read(replay->file, replay->window_start + window->size, block, WAL_BLOCK, &count);
        }
        if (status == STATUS_IO && replay->bad_blocks++ < BAD_BLOCKS_MAX) {
            memset(block, 0, WAL_BLOCK);
            count = WAL_BLOCK;
        } else if (status != STATUS_OK) {
            return status;
        }
    }
    return STATUS_OK;
}

/* Points *bytes at `size` bytes of the file, until the next call. Positions must not decrease. END: the file is
 * shorter. */
static enum status replay_read(struct replay *replay, uint64_t position, size_t size, const uint8_t **bytes)
{
    struct buffer *window = &replay->window;

    if (position + size > replay->window_start + window->size) {
        const size_t wanted = size > READ_SIZE ? size : READ_SIZE;
        enum status status;

        buffer_clear(window);
        replay->window_start = position;
        status = file_read(replay->file, position, buffer_reserve(window, wanted), wanted, &window->size);
        status = status == STATUS_IO ? replay_read_blocks(replay, wanted) : status;
        if (status != STATUS_OK || window->size < size) {
            return status != STATUS_OK ? status : STATUS_END;
        }
    }
    *bytes = window->data + (position - replay->window_start);
    return STATUS_OK;
}

/* A frame is written only after the previous one was synced. So an invalid block is the torn or unwritten end of the
 * log, unless a valid frame follows it. */
static enum status replay_frames(struct replay *replay, uint64_t salt)
{
    uint64_t position = WAL_BLOCK;
    bool skipped = false;
    const uint8_t *bytes;
    enum status status;

    while ((status = replay_read(replay, position, WAL_BLOCK, &bytes)) == STATUS_OK) {
        const size_t size = wal_frame_size(bytes, salt);
        struct bytes entries;

        status = size > 0 ? replay_read(replay, position, size, &bytes) : STATUS_END;
        if (status == STATUS_OK && wal_frame_entries(bytes, &entries)) {
            replay->result->damaged |= skipped;
            status = replay_entries(replay, entries);
            position += size;
        } else {
            skipped = true;
            position += WAL_BLOCK;
        }
        if (status != STATUS_OK && status != STATUS_END) {
            return status;
        }
    }
    return status == STATUS_END ? STATUS_OK : status;
}

/* Reads the salt of the frame at `position`. CORRUPT: no valid frame begins there. END: the file ends within it. */
static enum status replay_salt_at(struct replay *replay, uint64_t position, uint64_t *salt)
{
    const uint8_t *bytes;
    struct bytes entries;
    size_t size = 0;
    enum status status = replay_read(replay, position, WAL_BLOCK, &bytes);

    if (status == STATUS_OK) {
        *salt = wal_frame_salt(bytes);
        size = wal_frame_size(bytes, *salt);
        status = replay_read(replay, position, size, &bytes);
    }
    return status != STATUS_OK || (size > 0 && wal_frame_entries(bytes, &entries)) ? status : STATUS_CORRUPT;
}

/* For a header of zeros, which is how a lost sector may read. END: the file was never synced, so it has no valid frame.
 * CORRUPT: the first frame, which alone is known to have the newest salt, is lost too. */
static enum status replay_find_salt(struct replay *replay, uint64_t *salt)
{
    const uint8_t *bytes;
    enum status status;

    for (uint64_t at = WAL_BLOCK; (status = replay_read(replay, at, WAL_BLOCK, &bytes)) == STATUS_OK; at += WAL_BLOCK) {
        status = replay_salt_at(replay, at, salt);
        if (status != STATUS_CORRUPT && status != STATUS_END) {
            return status == STATUS_OK && at > WAL_BLOCK ? STATUS_CORRUPT : status;
        }
    }
    return status;
}

static enum status replay_file(struct replay *replay, const char *path)
{
    const uint8_t *header;
    uint64_t salt;
    enum status status = disk_open(replay->disk, path, FILE_READ, &replay->file);

    if (status != STATUS_OK) {
        return status;
    }
    buffer_clear(&replay->window);
    replay->window_start = 0;
    status = replay_read(replay, 0, WAL_BLOCK, &header);
    if (status == STATUS_OK) {
        status = wal_header_read(header, &salt);
    }
    if (status == STATUS_CORRUPT) {
        status = replay_salt_at(replay, WAL_BLOCK, &salt);
    } else if (status == STATUS_END) {
        status = replay_find_salt(replay, &salt);
    }
    if (status == STATUS_OK) {
        status = replay_frames(replay, salt);
    }
    file_unref(replay->file);
    replay->result->files++;
    replay->result->damaged |= status == STATUS_CORRUPT;
    return status == STATUS_END || status == STATUS_CORRUPT ? STATUS_OK : status;
}

static enum status remove_file(struct replay *replay, const char *path)
{
    return path_remove(replay->disk, path);
}

static enum status each_file(struct replay *replay, enum status (*visit)(struct replay *replay, const char *path))
{
    enum status status = STATUS_OK;

    for (size_t at = 0; at < replay->names.size && status == STATUS_OK;) {
        const char *name = (const char *)replay->names.data + at;
        char path[DISK_PATH_MAX];

        at += strlen(name) + 1;
        status = path_join(replay->directory, name, path);
        status = status == STATUS_OK ? visit(replay, path) : status;
    }
    return status;
}

static void note_file(void *context, const char *name, enum disk_kind kind)
{
    uint64_t id;

    if (kind == DISK_FILE && wal_file_name_parse(name, &id)) {
        buffer_append(context, name, strlen(name) + 1);
    }
}

static void note_permit(void *context, const char *name, enum disk_kind kind)
{
    int64_t *first = context;
    struct wal_permit permit;

    if (kind == DISK_FILE && wal_permit_name_parse(name, &permit) && permit.segment < *first) {
        *first = permit.segment;
    }
}

/* The checkpointed recovery point vouches for bytes that only the damaged frames may have had. */
static void distrust_partition(void *context, const struct log_directory_entry *entry)
{
    struct replay *replay = context;
    char directory[DISK_PATH_MAX];
    const struct log_files files = {.disk = replay->disk, .directory = directory};
    int64_t first = INT64_MAX;

    if (replay->status == STATUS_OK && partition_path(replay->directory, string_of(entry->name), directory)) {
        replay->status = disk_list(replay->disk, directory, note_permit, &first);
    }
    if (replay->status == STATUS_OK && first < INT64_MAX && first < log_cut_point(&files)) {
        replay->status = log_write_cut_point(&files, first);
    }
    if (replay->status == STATUS_OK && first < INT64_MAX) {
        replay->status = log_file_write(&files, LOST_FILE_NAME, "");
    }
}

/* Durably: recovery may cut bytes that these files have. */
static enum status remove_all(struct replay *replay)
{
    enum status status = wal_witness_remove(replay->disk, replay->directory, WAL_WITNESS_ALL);

    status = status == STATUS_OK ? each_file(replay, remove_file) : status;
    return status == STATUS_OK ? disk_sync_directory(replay->disk, replay->directory) : status;
}

/* Writes the entries of the range of permits, which it may shorten. */
static enum status replay_scan(struct replay *replay)
{
    replay->result->files = 0;
    replay->bad_blocks = replay->bad_blocks > 0; /* the same ones are met again */
    const enum status status = each_file(replay, replay_file);

    return status == STATUS_OK ? replay_pending(replay) : status;
}

/* Writes the entries of all files, and syncs the first `single_syncs` segments. */
static enum status replay_pass(struct replay *replay, uint64_t single_syncs)
{
    enum status status;

    *replay->result = (struct wal_replay_result){.damaged = replay->result->damaged};
    replay->single_syncs = single_syncs;
    replay->unsynced = false;
    replay->first_id = 0;
    replay->last_id = UINT64_MAX;
    while ((status = replay_scan(replay)) == STATUS_OK && replay->last_id < UINT64_MAX) {
        /* Ids are random, so the next range of this width has about as many entries. */
        const uint64_t width = replay->last_id - replay->first_id;

        replay->first_id = replay->last_id + 1;
        replay->last_id = replay->first_id + uint64_min(width, UINT64_MAX - replay->first_id);
    }
    return status;
}

/* One sync of the file system serves many segments, where it is known to work. If it fails, the error may be that of
 * any file, and a descriptor that is opened afterwards may not learn whether it was a segment's. So everything is
 * written again, and each segment synced through the descriptor that has written it. */
static enum status replay_durably(struct replay *replay)
{
    struct file *held;
    enum status status;

    if (disk_hold(replay->disk, replay->directory, &held) != STATUS_OK) {
        return replay_pass(replay, UINT64_MAX);
    }
    status = replay_pass(replay, SINGLE_SYNCS);
    if (status == STATUS_OK && replay->unsynced && file_sync_below(held) != STATUS_OK) {
        status = replay_pass(replay, UINT64_MAX);
    }
    file_unref(held);
    return status;
}

static enum status replay_all(struct replay *replay)
{
    /* Entries of a partition that a killed process has deleted are skipped, so its deletion must be durable. */
    enum status status = disk_sync_directory(replay->disk, replay->directory);

    if (status == STATUS_OK) {
        status = replay_durably(replay);
        replay->result->damaged |= status == STATUS_OK && replay->bad_blocks > 0;
    }
    if (status == STATUS_OK && replay->result->damaged) {
        status = log_directory_list(replay->disk, replay->directory, distrust_partition, replay);
        status = status == STATUS_OK ? replay->status : status;
    }
    return status == STATUS_OK ? remove_all(replay) : status;
}

static enum status with_files(struct replay replay, enum status (*action)(struct replay *replay))
{
    enum status status;

    buffer_init(&replay.names);
    buffer_init(&replay.pending);
    buffer_init(&replay.window);
    status = disk_list(replay.disk, replay.directory, note_file, &replay.names);
    if (status == STATUS_OK && (replay.names.size > 0 || (replay.result != NULL && replay.result->damaged))) {
        status = action(&replay);
    }
    buffer_deinit(&replay.names);
    buffer_deinit(&replay.pending);
    buffer_deinit(&replay.window);
    return status;
}

enum status wal_replay(struct disk *disk, const char *directory, const char *const *others,
                       struct wal_replay_result *result)
{
    *result = (struct wal_replay_result){0};
    const enum status status = wal_witness_check(disk, directory, &result->damaged);

    if (status != STATUS_OK) {
        return status;
    }
    return with_files((struct replay){.disk = disk, .directory = directory, .others = others, .result = result},
                      replay_all);
}

static enum status report_files(struct replay *replay)
{
    (void)replay;
    return STATUS_EXISTS;
}

bool wal_exists(struct disk *disk, const char *directory)
{
    return with_files((struct replay){.disk = disk, .directory = directory}, report_files) == STATUS_EXISTS;
}

enum status wal_discard(struct disk *disk, const char *directory)
{
    return with_files((struct replay){.disk = disk, .directory = directory}, remove_all);
}

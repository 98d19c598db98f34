/* Aborted transactions are rare: the file is opened for each use and kept nowhere. */
#include "storage-node/log/segment/txn_index.h"

#include "common/base/crc32c.h"
#include "common/base/endian.h"
#include "common/base/memory.h"
#include "common/base/threshold.h"
#include "storage-node/log/segment/cold_read.h"

#include <string.h>

/* Entries that share a checksum, and are therefore read together. */
#define BLOCK_MAX 64U
#define BLOCK THRESHOLD("index.transactions_per_read", BLOCK_MAX, 1, 3)
#define CHECK_SIZE 8

static uint32_t block_count(const struct txn_index *index)
{
    return (index->count + BLOCK - 1) / BLOCK;
}

/* The checksum of the first `blocks` blocks. */
static uint32_t checksum_of(const struct txn_index *index, uint32_t blocks)
{
    return blocks > 0 ? index->checksums[blocks - 1] : 0;
}

static void index_note(struct txn_index *index, const uint8_t bytes[TXN_INDEX_ENTRY_SIZE])
{
    const uint32_t checksum = crc32c_extend(checksum_of(index, block_count(index)), bytes, TXN_INDEX_ENTRY_SIZE);

    if (index->count++ % BLOCK == 0) {
        index->checksums = memory_resize(index->checksums, block_count(index), sizeof(uint32_t));
    }
    index->checksums[block_count(index) - 1] = checksum;
}

void txn_index_clear(struct txn_index *index)
{
    memory_free(index->checksums);
    *index = (struct txn_index){.base_offset = index->base_offset, .has_check = index->has_check};
}

struct txn_index txn_index_copy(const struct txn_index *index)
{
    struct txn_index copy = *index;

    copy.checksums = index->count > 0 ? memory_copy(index->checksums, block_count(index) * sizeof(uint32_t)) : NULL;
    return copy;
}

static void entry_write(const struct txn_index_entry *entry, uint8_t bytes[TXN_INDEX_ENTRY_SIZE])
{
    store_i16(bytes, 0);
    store_i64(bytes + 2, entry->producer_id);
    store_i64(bytes + 10, entry->first_offset);
    store_i64(bytes + 18, entry->last_offset);
    store_i64(bytes + 26, entry->last_stable_offset);
}

/* False: it is damaged. */
static bool entry_read(const uint8_t *from, int64_t base_offset, struct txn_index_entry *entry)
{
    *entry = (struct txn_index_entry){.producer_id = load_i64(from + 2),
                                      .first_offset = load_i64(from + 10),
                                      .last_offset = load_i64(from + 18),
                                      .last_stable_offset = load_i64(from + 26)};
    return load_i16(from) == 0 && entry->last_offset >= base_offset && entry->first_offset <= entry->last_offset;
}

static enum status index_open(const struct log_files *files, const struct txn_index *index, const char *ending,
                              unsigned flags, struct file **file)
{
    UNINITIALIZED char path[DISK_PATH_MAX];

    segment_path(files, index->base_offset, SEGMENT_TXN_INDEX, ending, path);
    return disk_open(files->disk, path, flags, file);
}

/* --- .txncheck --- */

static void check_encode(const struct txn_index *index, uint8_t bytes[CHECK_SIZE])
{
    store_u32(bytes, index->state == TXN_INDEX_INTACT ? index->count : UINT32_MAX);
    store_u32(bytes + 4, checksum_of(index, block_count(index)));
}

void txn_index_save(const struct log_files *files, struct txn_index *index, bool create)
{
    UNINITIALIZED char path[DISK_PATH_MAX];
    uint8_t bytes[CHECK_SIZE];

    segment_path(files, index->base_offset, SEGMENT_TXN_CHECK, "", path);
    if (index->count == 0 && index->state == TXN_INDEX_INTACT) {
        index->has_check = index->has_check && path_remove(files->disk, path) != STATUS_OK;
    } else if (create || index->has_check) {
        check_encode(index, bytes);
        index->has_check = index->check_written = true;
        (void)!disk_write_file(files->disk, path, FILE_WRITE | FILE_CREATE, bytes_of(bytes, sizeof(bytes)));
    }
}

static enum status check_compare(const struct log_files *files, struct txn_index *index)
{
    UNINITIALIZED char path[DISK_PATH_MAX];
    uint8_t expected[CHECK_SIZE];
    uint8_t *bytes;
    size_t size;

    segment_path(files, index->base_offset, SEGMENT_TXN_CHECK, "", path);
    enum status status = disk_read_file(files->disk, path, CHECK_SIZE, &bytes, &size);

    index->has_check = status != STATUS_NOT_FOUND;
    if (status == STATUS_OK) {
        check_encode(index, expected);
        status = size == CHECK_SIZE && memcmp(bytes, expected, size) == 0 ? STATUS_OK : STATUS_CORRUPT;
        memory_free(bytes);
    }
    return status == STATUS_NOT_FOUND ? STATUS_OK : status;
}

/* A partial last entry is left out: a write may have failed there. */
static enum status index_scan(const struct log_files *files, struct txn_index *index)
{
    uint8_t bytes[BLOCK_MAX * TXN_INDEX_ENTRY_SIZE];
    struct txn_index_entry entry;
    size_t size = sizeof(bytes);
    struct file *file;
    enum status status = index_open(files, index, "", FILE_READ, &file);

    if (status != STATUS_OK) {
        return status == STATUS_NOT_FOUND ? STATUS_OK : status;
    }
    while (status == STATUS_OK && size == sizeof(bytes)) {
        status = file_read(file, (uint64_t)index->count * TXN_INDEX_ENTRY_SIZE, bytes, sizeof(bytes), &size);
        for (size_t at = 0; status == STATUS_OK && at + TXN_INDEX_ENTRY_SIZE <= size; at += TXN_INDEX_ENTRY_SIZE) {
            status = entry_read(bytes + at, index->base_offset, &entry) ? STATUS_OK : STATUS_CORRUPT;
            index_note(index, bytes + at);
        }
    }
    file_unref(file);
    return status;
}

enum status txn_index_load(const struct log_files *files, struct txn_index *index)
{
    txn_index_clear(index);
    const enum status scanned = index_scan(files, index);
    const enum status compared = check_compare(files, index);
    const enum status status = scanned != STATUS_OK ? scanned : compared;

    if (status == STATUS_CORRUPT || status == STATUS_TOO_LARGE || status == STATUS_IO) {
        index->state = TXN_INDEX_DAMAGED;
        return STATUS_OK;
    }
    return status;
}

/* --- writing --- */

static enum status entries_write(struct file *file, struct txn_index *index, const struct txn_index_entry *entries,
                                 size_t count)
{
    enum status status = STATUS_OK;

    for (size_t i = 0; i < count && status == STATUS_OK; i++) {
        uint8_t bytes[TXN_INDEX_ENTRY_SIZE];
        const struct bytes part = bytes_of(bytes, sizeof(bytes));

        entry_write(&entries[i], bytes);
        status = file_write(file, (uint64_t)index->count * TXN_INDEX_ENTRY_SIZE, &part, 1);
        if (status == STATUS_OK) {
            index_note(index, bytes);
        }
    }
    return status;
}

enum status txn_index_append(const struct log_files *files, struct txn_index *index,
                             const struct txn_index_entry *entries, size_t count)
{
    struct file *file;
    enum status status = index_open(files, index, "", FILE_WRITE | FILE_CREATE, &file);

    if (status == STATUS_OK) {
        status = entries_write(file, index, entries, count);
        file_unref(file);
    }
    return status;
}

enum status txn_index_write_beside(const struct log_files *files, struct txn_index *index, const char *ending,
                                   const struct txn_index_entry *entries, size_t count)
{
    struct file *file;

    txn_index_clear(index);
    if (count == 0) {
        return STATUS_OK;
    }
    enum status status = index_open(files, index, ending, FILE_WRITE | FILE_CREATE | FILE_TRUNCATE, &file);

    if (status == STATUS_OK) {
        status = entries_write(file, index, entries, count);
        status = status == STATUS_OK ? file_sync(file) : status;
        file_unref(file);
    }
    return status;
}

enum status txn_index_swap(const struct log_files *files, const struct txn_index *index, const char *ending)
{
    return index->count > 0 ? segment_rename_part(files, index->base_offset, SEGMENT_TXN_INDEX, ending, "")
                            : segment_remove_part(files, index->base_offset, SEGMENT_TXN_INDEX, "");
}

/* --- reading --- */

/* An open file, and the block that was read last. */
struct index_walk {
    const struct log_files *files;
    const struct txn_index *index;
    struct cold_file from;
    struct txn_index_entry entries[BLOCK_MAX];
    size_t count;
};

static enum status walk_read(struct index_walk *walk, uint32_t block)
{
    UNINITIALIZED uint8_t bytes[BLOCK_MAX * TXN_INDEX_ENTRY_SIZE];
    const struct txn_index *index = walk->index;
    const uint32_t first = block * BLOCK;
    size_t size;

    walk->count = index->count - first < BLOCK ? index->count - first : BLOCK;
    const enum status status = cold_read(walk->files->cold, walk->from, (uint64_t)first * TXN_INDEX_ENTRY_SIZE, bytes,
                                         walk->count * TXN_INDEX_ENTRY_SIZE, &size);

    if (status != STATUS_OK) {
        return status == STATUS_IO ? STATUS_CORRUPT : status;
    }
    if (size != walk->count * TXN_INDEX_ENTRY_SIZE ||
        crc32c_extend(checksum_of(index, block), bytes, size) != index->checksums[block]) {
        return STATUS_CORRUPT;
    }
    for (size_t i = 0; i < walk->count; i++) {
        (void)entry_read(bytes + i * TXN_INDEX_ENTRY_SIZE, index->base_offset, &walk->entries[i]);
    }
    return STATUS_OK;
}

/* The first block with a marker at or after `from`, or the last block. */
static enum status walk_seek(struct index_walk *walk, int64_t from, uint32_t *block)
{
    uint32_t last = from > walk->index->base_offset ? block_count(walk->index) - 1 : 0;

    for (*block = 0; *block < last;) {
        const uint32_t middle = *block + (last - *block) / 2;
        const enum status status = walk_read(walk, middle);

        if (status != STATUS_OK) {
            return status;
        }
        if (walk->entries[walk->count - 1].last_offset < from) {
            *block = middle + 1;
        } else {
            last = middle;
        }
    }
    return STATUS_OK;
}

enum status txn_index_walk(const struct log_files *files, const struct txn_index *index, uint64_t file_id, int64_t from,
                           bool (*each)(void *context, const struct txn_index_entry *entry), void *context)
{
    if (index->state == TXN_INDEX_DAMAGED || index->count == 0) {
        return index->state == TXN_INDEX_DAMAGED ? STATUS_CORRUPT : STATUS_OK;
    }
    struct index_walk walk = {
        .files = files, .index = index, .from = {.id = file_id, .end = (uint64_t)index->count * TXN_INDEX_ENTRY_SIZE}};
    enum status status = index_open(files, index, "", FILE_READ, &walk.from.file);
    bool wanted = true;
    uint32_t block;

    if (status != STATUS_OK) {
        return status == STATUS_NOT_FOUND ? STATUS_CORRUPT : status;
    }
    status = walk_seek(&walk, from, &block);
    while (status == STATUS_OK && wanted && block < block_count(index)) {
        status = walk_read(&walk, block++);
        for (size_t i = 0; status == STATUS_OK && wanted && i < walk.count; i++) {
            wanted = walk.entries[i].last_offset < from || each(context, &walk.entries[i]);
        }
    }
    file_unref(walk.from.file);
    return status;
}

static bool entry_collect(void *context, const struct txn_index_entry *entry)
{
    struct txn_index_entry **next = context;

    *(*next)++ = *entry;
    return true;
}

enum status txn_index_read(const struct log_files *files, const struct txn_index *index,
                           struct txn_index_entry **entries, size_t *count)
{
    struct txn_index_entry *next = memory_alloc_zero((size_t)index->count + 1, sizeof(*next));

    *entries = next;
    const enum status status = txn_index_walk(files, index, 0, 0, entry_collect, &next);

    *count = status == STATUS_OK ? (size_t)(next - *entries) : 0;
    return status;
}

enum status txn_index_truncate(const struct log_files *files, struct txn_index *index, int64_t offset)
{
    struct txn_index kept = {.base_offset = index->base_offset, .has_check = index->has_check};
    struct txn_index_entry *entries = NULL;
    enum status status = STATUS_OK;
    struct file *file;
    size_t count = 0;

    if (offset > index->base_offset) {
        kept.state = index->state;
        status = txn_index_read(files, index, &entries, &count);
    }
    for (size_t i = 0; i < count && entries[i].last_offset < offset; i++) {
        uint8_t bytes[TXN_INDEX_ENTRY_SIZE];

        entry_write(&entries[i], bytes);
        index_note(&kept, bytes);
    }
    memory_free(entries);
    if (status == STATUS_CORRUPT) {
        kept.state = TXN_INDEX_DAMAGED;
        status = STATUS_OK;
    } else if (status == STATUS_OK && kept.count == 0) {
        status = segment_remove_part(files, index->base_offset, SEGMENT_TXN_INDEX, "");
    } else if (status == STATUS_OK && (status = index_open(files, index, "", FILE_WRITE, &file)) == STATUS_OK) {
        status = file_truncate(file, (uint64_t)kept.count * TXN_INDEX_ENTRY_SIZE);
        file_unref(file);
    }
    if (status != STATUS_OK) {
        txn_index_clear(&kept);
        return status;
    }
    txn_index_clear(index);
    *index = kept;
    txn_index_save(files, index, false);
    return STATUS_OK;
}

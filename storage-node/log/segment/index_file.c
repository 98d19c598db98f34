/* The file holds `stored` entries, memory the `waiting_count` behind them. */
#include "storage-node/log/segment/index_file.h"

#include "common/base/assert.h"
#include "common/base/memory.h"
#include "common/base/threshold.h"
#include "common/env/disk.h"
#include "storage-node/log/segment/cold_read.h"

/* The first that wait; INDEX_WAITING_MAX is this times a power of two. */
#define INDEX_WAITING_MIN 4
/* Look-ups halve the file until this many are left, which one read brings in: of an offset index what a slice of
 * 1 MiB in batches of 4 KiB goes by. */
#define BLOCK_ENTRIES_MAX 256
#define BLOCK_ENTRIES THRESHOLD("index.block_entries", BLOCK_ENTRIES_MAX, 2, 8)

void index_file_init(struct index_file *index, int64_t base_offset, enum segment_part part, size_t entry_size)
{
    ASSERT(entry_size <= INDEX_ENTRY_SIZE_MAX);
    *index = (struct index_file){.base_offset = base_offset,
                                 .stored = INDEX_COUNT_UNKNOWN,
                                 .part = (uint8_t)part,
                                 .entry_size = (uint8_t)entry_size};
    file_slot_init(&index->slot);
}

void index_file_deinit(struct log_files *files, struct index_file *index)
{
    if (files->cache != NULL) {
        file_cache_drop(files->cache, &index->slot);
    }
    ASSERT(index->slot.file == NULL);
    memory_free(index->waiting);
    index->waiting = NULL;
    index->waiting_count = 0;
    index->waiting_capacity = 0;
}

static enum status index_file_open(struct log_files *files, struct index_file *index, unsigned flags,
                                   struct file **file)
{
    UNINITIALIZED char path[DISK_PATH_MAX];

    if (file_cache_find(files->cache, &index->slot, flags, file)) {
        return STATUS_OK;
    }
    segment_path(files, index->base_offset, (enum segment_part)index->part, index->renewed ? RENEWED_ENDING : "", path);
    return file_cache_use(files->cache, &index->slot, files->drive, path, flags, file);
}

enum status index_file_count(struct log_files *files, struct index_file *index, uint32_t *count)
{
    if (index->stored == INDEX_COUNT_UNKNOWN) {
        struct file *file;
        uint64_t size;
        enum status status = index_file_open(files, index, FILE_READ, &file);

        if (status == STATUS_OK) {
            status = file_size(file, &size);
        }
        if (status != STATUS_OK) {
            return status;
        }
        if (size / index->entry_size >= INDEX_COUNT_UNKNOWN) {
            return STATUS_CORRUPT;
        }
        index->stored = (uint32_t)(size / index->entry_size);
    }
    *count = index->stored + index->waiting_count;
    return STATUS_OK;
}

enum status index_file_load(struct log_files *files, struct index_file *index)
{
    uint32_t count;
    enum status status = index_file_count(files, index, &count);

    if (status == STATUS_NOT_FOUND) {
        index->stored = 0;
        status = STATUS_OK;
    }
    return status;
}

/* Reads `count` stored entries from `first` on. CORRUPT: the file is shorter, or unreadable. */
static enum status index_file_read(struct log_files *files, struct index_file *index, uint32_t first, uint32_t count,
                                   uint8_t *entries)
{
    const size_t size = (size_t)count * index->entry_size;
    struct file *file;
    size_t got;
    enum status status = index_file_open(files, index, FILE_READ, &file);

    if (status == STATUS_OK) {
        const struct cold_file from = {file, files->cold != NULL ? file_slot_id(files->cache, &index->slot) : 0,
                                       (uint64_t)index->stored * index->entry_size};

        status = cold_read(files->cold, from, (uint64_t)first * index->entry_size, entries, size, &got);
    }
    return status == STATUS_IO || (status == STATUS_OK && got < size) ? STATUS_CORRUPT : status;
}

enum status index_file_get(struct log_files *files, struct index_file *index, uint32_t at,
                           uint8_t entry[INDEX_ENTRY_SIZE_MAX])
{
    ASSERT(index->stored != INDEX_COUNT_UNKNOWN);
    ASSERT(at < index->stored + index->waiting_count);
    if (at >= index->stored) {
        memcpy(entry, index->waiting + (size_t)(at - index->stored) * index->entry_size, index->entry_size);
        return STATUS_OK;
    }
    return index_file_read(files, index, at, 1, entry);
}

enum status index_file_append(struct log_files *files, struct index_file *index, const uint8_t *entry)
{
    enum status status = index_file_load(files, index);

    if (status == STATUS_OK && index->waiting_count == INDEX_WAITING_MAX) {
        status = index_file_write(files, index);
    }
    if (status != STATUS_OK) {
        return status;
    }
    if (index->waiting_count == index->waiting_capacity) {
        /* Little for a segment that gets little: there may be thousands of them. */
        index->waiting_capacity =
            (uint16_t)(index->waiting_capacity > 0 ? index->waiting_capacity * 2 : INDEX_WAITING_MIN);
        index->waiting = memory_resize(index->waiting, index->waiting_capacity, index->entry_size);
    }
    memcpy(index->waiting + (size_t)index->waiting_count * index->entry_size, entry, index->entry_size);
    index->waiting_count++;
    return STATUS_OK;
}

enum status index_file_truncate(struct log_files *files, struct index_file *index, uint32_t count)
{
    struct file *file;
    enum status status;

    if (index->stored != INDEX_COUNT_UNKNOWN && count >= index->stored) {
        const uint32_t kept = count - index->stored;

        index->waiting_count = kept < index->waiting_count ? (uint16_t)kept : index->waiting_count;
        return STATUS_OK;
    }
    index->slot.id = 0;
    status = index_file_open(files, index, FILE_WRITE | FILE_CREATE, &file);
    if (status == STATUS_OK) {
        status = file_truncate(file, (uint64_t)count * index->entry_size);
    }
    if (status == STATUS_OK) {
        index->stored = count;
        index->waiting_count = 0;
    }
    return status;
}

enum status index_file_renew(struct log_files *files, struct index_file *index)
{
    file_cache_drop(files->cache, &index->slot);
    index->renewed = true;
    index->stored = INDEX_COUNT_UNKNOWN;
    return index_file_truncate(files, index, 0);
}

enum status index_file_replace(struct log_files *files, struct index_file *index)
{
    enum status status;

    if (!index->renewed) {
        return STATUS_OK;
    }
    status = segment_rename_part(files, index->base_offset, (enum segment_part)index->part, RENEWED_ENDING, "");
    index->renewed = status != STATUS_OK;
    return status;
}

void index_file_drop_renewed(struct log_files *files, struct index_file *index)
{
    if (index->renewed) {
        /* After a failure the next start removes it. */
        (void)!segment_remove_part(files, index->base_offset, (enum segment_part)index->part, RENEWED_ENDING);
    }
}

/* What waits and where it belongs; file and entries are borrowed. */
static enum status index_file_show(struct log_files *files, struct index_file *index, struct index_copy *shown)
{
    struct file *file = NULL;
    uint32_t count;
    enum status status = index_file_open(files, index, FILE_WRITE | FILE_CREATE, &file);

    if (status == STATUS_OK) {
        status = index_file_count(files, index, &count);
    }
    *shown = (struct index_copy){.file = file,
                                 .entries = index->waiting,
                                 .first = index->stored,
                                 .count = index->waiting_count,
                                 .entry_size = index->entry_size};
    return status;
}

static void index_file_note_written(struct index_file *index)
{
    index->stored += index->waiting_count;
    index->waiting_count = 0;
    index->waiting_capacity = 0;
    memory_free(index->waiting);
    index->waiting = NULL;
}

enum status index_file_write(struct log_files *files, struct index_file *index)
{
    struct index_copy shown;
    enum status status = index_file_show(files, index, &shown);

    if (status == STATUS_OK) {
        status = index_copy_write(&shown);
    }
    if (status == STATUS_OK) {
        index_file_note_written(index);
    }
    return status;
}

enum status index_file_copy(struct log_files *files, struct index_file *index, struct index_copy *copy)
{
    const enum status status = index_file_show(files, index, copy);

    if (status != STATUS_OK) {
        *copy = (struct index_copy){0};
        return status;
    }
    copy->file = file_ref(copy->file);
    copy->entries = memory_copy(copy->entries, (size_t)copy->count * copy->entry_size);
    return STATUS_OK;
}

enum status index_copy_write(const struct index_copy *copy)
{
    const struct bytes part = bytes_of(copy->entries, (size_t)copy->count * copy->entry_size);

    return part.size > 0 ? file_write(copy->file, (uint64_t)copy->first * copy->entry_size, &part, 1) : STATUS_OK;
}

void index_file_note_copy(struct index_file *index, const struct index_copy *copy)
{
    /* Else the loop has written them meanwhile, or has made the index anew. */
    if (copy->count > 0 && !index->renewed && index->stored == copy->first && index->waiting_count == copy->count) {
        index_file_note_written(index);
    }
}

void index_copy_deinit(struct index_copy *copy)
{
    file_unref(copy->file);
    memory_free(copy->entries);
    *copy = (struct index_copy){0};
}

/* A search under way: `before` holds below `low`, whose last entry is `last`, and does not hold from `high` on. */
struct index_search {
    index_before before;
    const void *key;
    uint32_t low;
    uint32_t high;
    uint8_t last[INDEX_ENTRY_SIZE_MAX];
};

static bool index_search_try(struct index_search *search, const struct index_file *index, const uint8_t *entry)
{
    const bool before = search->before(entry, search->key);

    if (before) {
        memcpy(search->last, entry, index->entry_size);
    }
    return before;
}

/* Looks at `count` stored entries from `first` on by one read; all below `first` are known to lie before the key, or
 * the first one shows that. */
static enum status index_search_block(struct log_files *files, struct index_file *index, struct index_search *search,
                                      uint32_t first, uint32_t count)
{
    UNINITIALIZED uint8_t block[BLOCK_ENTRIES_MAX * INDEX_ENTRY_SIZE_MAX];
    uint32_t n = 0;
    const enum status status = index_file_read(files, index, first, count, block);

    if (status != STATUS_OK) {
        return status;
    }
    while (n < count && index_search_try(search, index, block + (size_t)n * index->entry_size)) {
        n++;
    }
    if (n < count) {
        search->high = first + n;
    }
    if (n > 0) {
        search->low = first + n;
    }
    return STATUS_OK;
}

/* Halves until one block holds the rest. */
static enum status index_search_run(struct log_files *files, struct index_file *index, struct index_search *search)
{
    while (search->low < search->high) {
        const uint32_t middle = search->low + (search->high - search->low) / 2;
        uint8_t entry[INDEX_ENTRY_SIZE_MAX];
        enum status status;

        if (search->high - search->low <= BLOCK_ENTRIES && search->high <= index->stored) {
            const uint32_t low = search->low;

            status = index_search_block(files, index, search, low, search->high - low);
            search->high = search->low;
            return status;
        }
        status = index_file_get(files, index, middle, entry);
        if (status != STATUS_OK) {
            return status;
        }
        if (index_search_try(search, index, entry)) {
            search->low = middle + 1;
        } else {
            search->high = middle;
        }
    }
    return STATUS_OK;
}

enum status index_file_search(struct log_files *files, struct index_file *index, index_before before, const void *key,
                              uint32_t near, uint32_t *count, uint8_t last[INDEX_ENTRY_SIZE_MAX])
{
    struct index_search search = {.before = before, .key = key};
    enum status status = index_file_count(files, index, &search.high);

    if (status == STATUS_OK && near > 0 && near <= index->stored) {
        const uint32_t left = index->stored - (near - 1);

        status = index_search_block(files, index, &search, near - 1, left < BLOCK_ENTRIES ? left : BLOCK_ENTRIES);
    }
    if (status == STATUS_OK) {
        status = index_search_run(files, index, &search);
    }
    *count = search.low;
    memcpy(last, search.last, sizeof(search.last));
    return status == STATUS_OK && search.low == 0 ? STATUS_NOT_FOUND : status;
}

enum status index_file_truncate_at(struct log_files *files, struct index_file *index, index_before before,
                                   const void *key)
{
    uint8_t last[INDEX_ENTRY_SIZE_MAX];
    uint32_t count;
    const enum status status = index_file_search(files, index, before, key, 0, &count, last);

    if (status == STATUS_NOT_FOUND || status == STATUS_CORRUPT) {
        /* Nothing that could be kept: starts anew, look-ups walk the segment until it has entries again. */
        return index_file_truncate(files, index, 0);
    }
    return status == STATUS_OK ? index_file_truncate(files, index, count) : status;
}

/* Queries and changes of a manifest in memory. See manifest.h. */
#include "common/store/manifest.h"

#include "common/base/assert.h"
#include "common/base/memory.h"
#include "common/store/envelope.h"

void object_list_deinit(struct object_list *list)
{
    memory_free(list->entries);
    *list = (struct object_list){0};
}

void manifest_deinit(struct manifest *manifest)
{
    object_list_deinit(&manifest->pages);
    object_list_deinit(&manifest->objects);
    memory_free(manifest->epochs);
    memory_free(manifest->garbage);
    memory_free(manifest->open);
    buffer_deinit(&manifest->producers);
    *manifest = (struct manifest){0};
}

static void *array_copy(const void *items, uint32_t count, size_t size)
{
    return count > 0 ? memory_copy(items, count * size) : NULL;
}

static void array_drop_front(void *items, uint32_t *count, size_t size, uint32_t dropped)
{
    ASSERT(dropped <= *count);
    if (dropped > 0) {
        *count -= dropped;
        memmove(items, (uint8_t *)items + dropped * size, *count * size);
    }
}

void manifest_copy(struct manifest *to, const struct manifest *from)
{
    *to = *from;
    to->pages.entries = array_copy(from->pages.entries, from->pages.count, sizeof(*from->pages.entries));
    to->objects.entries = array_copy(from->objects.entries, from->objects.count, sizeof(*from->objects.entries));
    to->epochs = array_copy(from->epochs, from->epoch_count, sizeof(*from->epochs));
    to->garbage = array_copy(from->garbage, from->garbage_count, sizeof(*from->garbage));
    to->open = array_copy(from->open, from->open_count, sizeof(*from->open));
    buffer_init(&to->producers);
    manifest_set_producers(to, buffer_bytes(&from->producers));
}

uint32_t object_list_find(const struct object_list *list, int64_t offset)
{
    uint32_t low = 0;
    uint32_t high = list->count;

    while (low < high) {
        const uint32_t middle = low + (high - low) / 2;

        if (list->entries[middle].end_offset <= offset) {
            low = middle + 1;
        } else {
            high = middle;
        }
    }
    return low;
}

/* Describes the entries from `first` on as one, without a name or an index. */
static struct object_entry list_summarize(const struct object_list *list, uint32_t first)
{
    struct object_entry sum = {.first_timestamp = -1, .max_timestamp = -1};

    for (uint32_t i = first; i < list->count; i++) {
        const struct object_entry *entry = &list->entries[i];

        if (sum.bytes == 0) {
            sum.first_timestamp = entry->first_timestamp;
        }
        sum.base_offset = list->entries[first].base_offset;
        sum.end_offset = entry->end_offset;
        sum.bytes += entry->bytes;
        sum.object_count += entry->object_count;
        sum.max_timestamp = entry->max_timestamp > sum.max_timestamp ? entry->max_timestamp : sum.max_timestamp;
        sum.uploaded_ms = entry->uploaded_ms > sum.uploaded_ms ? entry->uploaded_ms : sum.uploaded_ms;
    }
    return sum;
}

uint64_t manifest_bytes(const struct manifest *manifest)
{
    return list_summarize(&manifest->pages, 0).bytes + list_summarize(&manifest->objects, 0).bytes;
}

uint64_t manifest_object_count(const struct manifest *manifest)
{
    return (uint64_t)list_summarize(&manifest->pages, 0).object_count + manifest->objects.count;
}

int32_t manifest_epoch_of(const struct manifest *manifest, int64_t offset)
{
    for (uint32_t i = manifest->epoch_count; i > 0; i--) {
        if (manifest->epochs[i - 1].start_offset <= offset) {
            return manifest->epochs[i - 1].epoch;
        }
    }
    return -1;
}

size_t manifest_memory(const struct manifest *manifest)
{
    return ((size_t)manifest->pages.count + manifest->objects.count) * sizeof(struct object_entry) +
           manifest->epoch_count * sizeof(*manifest->epochs) + manifest->garbage_count * sizeof(*manifest->garbage) +
           manifest->open_count * sizeof(*manifest->open) + manifest->producers.size;
}

static void list_add_entry(struct object_list *list, const struct object_entry *entry)
{
    list->entries = memory_resize(list->entries, (size_t)list->count + 1, sizeof(*list->entries));
    list->entries[list->count++] = *entry;
}

void manifest_append(struct manifest *manifest, const struct object_entry *entry)
{
    ASSERT(entry->base_offset == manifest->end_offset);
    ASSERT(entry->end_offset > entry->base_offset);
    list_add_entry(&manifest->objects, entry);
    manifest->end_offset = entry->end_offset;
}

void manifest_set_open(struct manifest *manifest, const struct open_transaction *open, uint32_t count)
{
    memory_free(manifest->open);
    manifest->open = array_copy(open, count, sizeof(*open));
    manifest->open_count = count;
}

void manifest_set_producers(struct manifest *manifest, struct bytes producers)
{
    buffer_clear(&manifest->producers);
    if (producers.size > 0) {
        buffer_append(&manifest->producers, producers.data, producers.size);
    }
}

void manifest_add_epoch(struct manifest *manifest, int32_t epoch, int64_t start_offset)
{
    uint32_t count = manifest->epoch_count;

    if (epoch <= (count > 0 ? manifest->epochs[count - 1].epoch : -1)) {
        return;
    }
    while (count > 0 && manifest->epochs[count - 1].start_offset >= start_offset) {
        count--;
    }
    manifest->epochs = memory_resize(manifest->epochs, (size_t)count + 1, sizeof(*manifest->epochs));
    manifest->epochs[count] = (struct manifest_epoch){.epoch = epoch, .start_offset = start_offset};
    manifest->epoch_count = count + 1;
}

void manifest_seal(struct manifest *manifest, const struct store_name *name, struct buffer *out)
{
    struct object_entry page = list_summarize(&manifest->objects, 0);
    const size_t before = out->size;

    ASSERT(manifest->objects.count > 0);
    manifest_page_encode(&manifest->objects, out);
    page.name = *name;
    page.index_size = (uint32_t)(out->size - before);
    page.index_crc = envelope_crc(buffer_bytes(out));
    list_add_entry(&manifest->pages, &page);
    object_list_deinit(&manifest->objects);
}

void manifest_advance_start(struct manifest *manifest, int64_t start_offset)
{
    uint32_t ended = 0;

    if (start_offset > manifest->start_offset) {
        manifest->start_offset = start_offset;
    }
    if (start_offset > manifest->end_offset) {
        manifest->end_offset = start_offset;
    }
    while (ended + 1 < manifest->epoch_count && manifest->epochs[ended + 1].start_offset <= manifest->start_offset) {
        ended++;
    }
    array_drop_front(manifest->epochs, &manifest->epoch_count, sizeof(*manifest->epochs), ended);
}

void manifest_add_garbage(struct manifest *manifest, const struct store_name *name, int64_t now_ms)
{
    const struct manifest_garbage garbage = {.name = *name, .since_ms = now_ms};

    manifest->garbage = memory_resize(manifest->garbage, (size_t)manifest->garbage_count + 1, sizeof(garbage));
    manifest->garbage[manifest->garbage_count++] = garbage;
}

void manifest_forget_garbage(struct manifest *manifest, uint32_t count)
{
    array_drop_front(manifest->garbage, &manifest->garbage_count, sizeof(*manifest->garbage), count);
}

/* Adds the entries from `first` on that end at or below the start to the garbage. Returns the index after them. */
static uint32_t manifest_discard(struct manifest *manifest, const struct object_list *list, uint32_t first,
                                 int64_t now_ms)
{
    while (first < list->count && list->entries[first].end_offset <= manifest->start_offset) {
        manifest_add_garbage(manifest, &list->entries[first++].name, now_ms);
    }
    return first;
}

bool manifest_trim(struct manifest *manifest, const struct object_list *first_page, int64_t now_ms)
{
    struct object_list *pages = &manifest->pages;
    struct object_list *objects = &manifest->objects;

    if (pages->count > 0 && first_page != NULL) {
        struct object_entry *page = &pages->entries[0];
        const uint32_t kept =
            manifest_discard(manifest, first_page, object_list_find(first_page, page->base_offset), now_ms);

        ASSERT(first_page->count > 0 && first_page->entries[first_page->count - 1].end_offset == page->end_offset);
        if (kept < first_page->count) {
            struct object_entry rest = list_summarize(first_page, kept);

            rest.name = page->name;
            rest.index_size = page->index_size;
            rest.index_crc = page->index_crc;
            *page = rest;
            return false;
        }
        manifest_add_garbage(manifest, &page->name, now_ms);
        array_drop_front(pages->entries, &pages->count, sizeof(*page), 1);
    }
    if (pages->count > 0) {
        return pages->entries[0].base_offset < manifest->start_offset;
    }
    array_drop_front(objects->entries, &objects->count, sizeof(*objects->entries),
                     manifest_discard(manifest, objects, 0, now_ms));
    return false;
}

/* See time_merge.h. */
#include "cli/copy/time_merge.h"

#include "common/base/assert.h"
#include "common/base/memory.h"

/* Precedes the key, the value and the headers of a waiting record. A size of -1 stands for null. */
struct merge_entry {
    int64_t timestamp;
    int64_t offset;
    int32_t sizes[3];
    int32_t header_count;
    enum compression compression;
};

struct merge_queue {
    struct buffer entries;
    size_t at;         /* of the first record that waits */
    int64_t timestamp; /* of that record */
    bool finished;
};

void time_merge_init(struct time_merge *merge, int32_t partition_count)
{
    *merge = (struct time_merge){.queues = memory_alloc_zero((size_t)partition_count, sizeof(struct merge_queue)),
                                 .count = partition_count,
                                 .heap = memory_alloc_zero((size_t)partition_count, sizeof(int32_t)),
                                 .starved = partition_count};
}

void time_merge_deinit(struct time_merge *merge)
{
    for (int32_t i = 0; i < merge->count; i++) {
        buffer_deinit(&merge->queues[i].entries);
    }
    memory_free(merge->queues);
    memory_free(merge->heap);
}

size_t time_merge_size(const struct time_merge *merge, int32_t partition)
{
    return merge->queues[partition].entries.size - merge->queues[partition].at;
}

static bool is_earlier(const struct time_merge *merge, int32_t partition, int32_t other)
{
    const int64_t timestamp = merge->queues[partition].timestamp;

    return timestamp != merge->queues[other].timestamp ? timestamp < merge->queues[other].timestamp : partition < other;
}

static void heap_insert(struct time_merge *merge, int32_t partition)
{
    int32_t at = merge->heap_size++;

    for (; at > 0 && is_earlier(merge, partition, merge->heap[(at - 1) / 2]); at = (at - 1) / 2) {
        merge->heap[at] = merge->heap[(at - 1) / 2];
    }
    merge->heap[at] = partition;
}

static void heap_replace_first(struct time_merge *merge, int32_t partition)
{
    int32_t at = 0;

    for (int32_t child = 1; child < merge->heap_size; at = child, child = (2 * at) + 1) {
        child += child + 1 < merge->heap_size && is_earlier(merge, merge->heap[child + 1], merge->heap[child]);
        if (!is_earlier(merge, merge->heap[child], partition)) {
            break;
        }
        merge->heap[at] = merge->heap[child];
    }
    merge->heap[at] = partition;
}

void time_merge_add(struct time_merge *merge, int32_t partition, const struct record *record,
                    enum compression compression)
{
    struct merge_queue *queue = &merge->queues[partition];
    const struct bytes parts[] = {record->key, record->value, record->headers};
    struct merge_entry entry = {record->timestamp, record->offset, .header_count = record->header_count,
                                .compression = compression};
    const size_t waiting = time_merge_size(merge, partition);

    ASSERT(!queue->finished);
    if (queue->at > waiting) {
        memmove(queue->entries.data, queue->entries.data + queue->at, waiting);
        queue->entries.size = waiting;
        queue->at = 0;
    }
    uint8_t *start = buffer_reserve(&queue->entries, sizeof(entry) + parts[0].size + parts[1].size + parts[2].size);
    uint8_t *to = start + sizeof(entry);

    for (size_t i = 0; i < ARRAY_COUNT(parts); i++) {
        entry.sizes[i] = parts[i].data != NULL ? (int32_t)parts[i].size : -1;
        to = parts[i].data != NULL ? mempcpy(to, parts[i].data, parts[i].size) : to;
    }
    memcpy(start, &entry, sizeof(entry));
    queue->entries.size += (size_t)(to - start);
    if (waiting == 0) {
        queue->timestamp = record->timestamp;
        merge->starved--;
        heap_insert(merge, partition);
    }
}

void time_merge_finish(struct time_merge *merge, int32_t partition)
{
    merge->starved -= !merge->queues[partition].finished && time_merge_size(merge, partition) == 0;
    merge->queues[partition].finished = true;
}

bool time_merge_next(struct time_merge *merge, int32_t *partition, struct record *record,
                     enum compression *compression)
{
    struct bytes *parts[] = {&record->key, &record->value, &record->headers};
    struct merge_entry entry;

    if (merge->starved > 0 || merge->heap_size == 0) {
        return false;
    }
    *partition = merge->heap[0];
    struct merge_queue *queue = &merge->queues[*partition];

    memcpy(&entry, queue->entries.data + queue->at, sizeof(entry));
    queue->at += sizeof(entry);
    *compression = entry.compression;
    *record = (struct record){.offset = entry.offset, .timestamp = entry.timestamp, .header_count = entry.header_count};
    for (size_t i = 0; i < ARRAY_COUNT(parts); i++) {
        *parts[i] =
            entry.sizes[i] >= 0 ? bytes_of(queue->entries.data + queue->at, (size_t)entry.sizes[i]) : BYTES_NULL;
        queue->at += parts[i]->size;
    }
    if (queue->at < queue->entries.size) {
        memcpy(&queue->timestamp, queue->entries.data + queue->at + offsetof(struct merge_entry, timestamp),
               sizeof(queue->timestamp));
        heap_replace_first(merge, *partition);
    } else {
        merge->starved += !queue->finished;
        merge->heap_size--;
        heap_replace_first(merge, merge->heap[merge->heap_size]);
    }
    return true;
}

/* See seek_undo.h. */
#include "cli/group/seek_undo.h"

#include "cli/text/text.h"
#include "common/config/addresses.h"

#include <inttypes.h>
#include <stdlib.h>

/* In one command, so that it fits into a terminal's line of 4,096 bytes. */
#define OFFSETS_PER_COMMAND 128

static int compare_partitions(const void *left, const void *right)
{
    const struct listed_offset *a = left;
    const struct listed_offset *b = right;

    return (a->partition > b->partition) - (a->partition < b->partition);
}

bool listed_offsets_parse(const char *text, struct buffer *offsets)
{
    do {
        const size_t size = strcspn(text, ",");
        const char *equals = memchr(text, '=', size);
        struct listed_offset item = {0};
        int64_t partition;

        if (equals == NULL ||
            !config_read_number((struct string){text, (size_t)(equals - text)}, INT32_MAX, &partition) ||
            !config_read_number((struct string){equals + 1, (size_t)(text + size - equals - 1)}, INT64_MAX,
                                &item.offset)) {
            return false;
        }
        item.partition = (int32_t)partition;
        buffer_append(offsets, &item, sizeof(item));
        text += size;
    } while (*text++ == ',');
    const struct listed_offset *items = (const void *)offsets->data;
    const size_t count = offsets->size / sizeof(*items);

    qsort(offsets->data, count, sizeof(*items), compare_partitions);
    for (size_t i = 1; i < count; i++) {
        if (items[i].partition == items[i - 1].partition) {
            return false;
        }
    }
    return true;
}

int64_t listed_offsets_find(const struct buffer *offsets, int32_t partition)
{
    const struct listed_offset key = {.partition = partition};
    const struct listed_offset *found =
        offsets->size > 0 ? bsearch(&key, offsets->data, offsets->size / sizeof(key), sizeof(key), compare_partitions)
                          : NULL;

    return found != NULL ? found->offset : -1;
}

static void append_names(struct buffer *commands, struct string group, struct string topic)
{
    const bool like_option = string_starts_with(group, STRING("-")) || string_starts_with(topic, STRING("-"));

    buffer_append_format(commands, like_option ? " -- " : " ");
    text_append_word(commands, group);
    buffer_append_format(commands, " %.*s\n", STRING_ARGS(topic));
}

size_t seek_undo_append(struct buffer *commands, struct string group, const struct lag_position *positions,
                        size_t count)
{
    size_t listed = 0;

    for (size_t i = 0; i < count; i++) {
        if (positions[i].facts.committed < 0) {
            continue;
        }
        buffer_append_format(commands, "%s%" PRId32 "=%" PRId64,
                             listed % OFFSETS_PER_COMMAND == 0 ? "millrace group seek --offsets " : ",",
                             positions[i].partition, positions[i].facts.committed);
        if (++listed % OFFSETS_PER_COMMAND == 0) {
            append_names(commands, group, positions->topic);
        }
    }
    if (listed % OFFSETS_PER_COMMAND != 0) {
        append_names(commands, group, positions->topic);
    }
    return count - listed;
}

/* See resolved_letters.h. */
#include "common/client/resolved_letters.h"

#include "common/base/string_list.h"

#include <inttypes.h>
#include <stdio.h>

#define RESOLVED_ENTRY_SIZE 96
#define RESOLVED_DIGITS_MAX 18

/* Removes the text before the first separator, and that separator, from `rest`, which must not be null. */
static struct string take_until(struct string *rest, char separator)
{
    const char *found = memchr(rest->data, separator, rest->size);
    const struct string taken = {rest->data, found != NULL ? (size_t)(found - rest->data) : rest->size};
    const size_t used = taken.size + (found != NULL ? 1 : 0);

    *rest = (struct string){rest->data + used, rest->size - used};
    return taken;
}

static bool take_number(struct string *rest, int64_t *number)
{
    const struct string digits = take_until(rest, ':');

    *number = 0;
    for (size_t i = 0; i < digits.size; i++) {
        if (digits.data[i] < '0' || digits.data[i] > '9' || i == RESOLVED_DIGITS_MAX) {
            return false;
        }
        *number = (10 * *number) + (digits.data[i] - '0');
    }
    return digits.size > 0;
}

/* False if the entry is malformed or belongs to another topic. */
static bool read_entry(const struct resolved_letters *resolved, struct string entry, int64_t *partition,
                       int64_t *offset)
{
    struct uuid id;

    return uuid_parse(take_until(&entry, ':'), &id) == STATUS_OK && uuid_equal(id, resolved->topic_id) &&
           take_number(&entry, partition) && take_number(&entry, offset) && entry.size > 0;
}

static struct string format_entry(const struct resolved_letters *resolved, int32_t partition,
                                  const struct record *record, char text[RESOLVED_ENTRY_SIZE])
{
    char id[UUID_TEXT_SIZE + 1];

    (void)snprintf(text, RESOLVED_ENTRY_SIZE, "%s:%" PRId32 ":%" PRId64 ":%" PRId64,
                   uuid_format(resolved->topic_id, id), partition, record->offset, record->timestamp);
    return string_of(text);
}

struct string resolved_letters_entry(const struct resolved_letters *resolved, int32_t partition,
                                     const struct record *record, struct arena *arena)
{
    char text[RESOLVED_ENTRY_SIZE];

    return arena_copy_string(arena, format_entry(resolved, partition, record, text));
}

bool resolved_letters_has(const struct resolved_letters *resolved, int32_t partition, const struct record *record)
{
    char text[RESOLVED_ENTRY_SIZE];

    return resolved->list.size > 0 && string_list_has(resolved->list, format_entry(resolved, partition, record, text));
}

int64_t resolved_letters_count(const struct resolved_letters *resolved, int32_t partition, int64_t start, int64_t end)
{
    int64_t count = 0;

    for (struct string rest = resolved->list; rest.size > 0 && count < end - start;) {
        int64_t index = 0;
        int64_t offset = 0;

        if (read_entry(resolved, take_until(&rest, ','), &index, &offset) && index == partition && offset >= start &&
            offset < end) {
            count++;
        }
    }
    return count;
}

struct string resolved_letters_obsolete(const struct resolved_letters *resolved,
                                        const struct partition_offsets *partitions, size_t count, struct arena *arena)
{
    char *text = arena_need(arena, resolved->list.size + 1, 1);
    size_t size = 0;

    for (struct string rest = resolved->list; rest.size > 0;) {
        const struct string entry = take_until(&rest, ',');
        int64_t index = 0;
        int64_t offset = 0;

        if (!read_entry(resolved, entry, &index, &offset) ||
            ((size_t)index < count && offset < partitions[index].start)) {
            memcpy(text + size, entry.data, entry.size);
            size += entry.size;
            text[size++] = ',';
        }
    }
    return (struct string){text, size > 0 ? size - 1 : 0};
}

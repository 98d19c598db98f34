/* See resolved_letters.h. */
#include "common/client/resolved_letters.h"

#include "common/base/buffer.h"
#include "common/base/integers.h"

#include <inttypes.h>
#include <stdlib.h>

#define RESOLVED_DIGITS_MAX 18
#define RESOLVED_OFFSET_LIMIT INT64_C(1000000000000000000)
/* An entry is removed only when all of its letters are deleted, so it must not grow without end. */
#define RUNS_PER_ENTRY 32

/* Consecutive letters of an entry. */
struct letter_run {
    int64_t partition;
    int64_t first;
    int64_t end;
    int64_t timestamp;
    bool exact; /* the entry is not folded */
};

/* Visits the runs of a list. Set `rest`, and zero the others. */
struct run_cursor {
    struct resolved_letters rest;
    struct string entry;
    struct string runs; /* those of `entry` that follow `run` */
    struct letter_run run;
};

/* Removes the text before the first separator, and that separator, from `rest`, which must not be null. */
static struct string take_until(struct string *rest, char separator)
{
    const char *found = memchr(rest->data, separator, rest->size);
    const struct string taken = {rest->data, found != NULL ? (size_t)(found - rest->data) : rest->size};
    const size_t used = taken.size + (found != NULL ? 1 : 0);

    *rest = (struct string){rest->data + used, rest->size - used};
    return taken;
}

static bool take_number(struct string *rest, char separator, int64_t *number)
{
    const struct string digits = take_until(rest, separator);

    *number = 0;
    for (size_t i = 0; i < digits.size; i++) {
        if (digits.data[i] < '0' || digits.data[i] > '9' || i == RESOLVED_DIGITS_MAX) {
            return false;
        }
        *number = (10 * *number) + (digits.data[i] - '0');
    }
    return digits.size > 0;
}

/* An entry that is malformed or belongs to another topic has no runs. */
static void open_next_entry(struct run_cursor *cursor)
{
    struct string text = cursor->entry = take_until(&cursor->rest.list, ',');
    struct letter_run *run = &cursor->run;
    struct uuid id;
    const bool own = uuid_parse(take_until(&text, ':'), &id) == STATUS_OK && uuid_equal(id, cursor->rest.topic_id) &&
                     take_number(&text, ':', &run->partition);
    const struct string runs = take_until(&text, ':');

    run->end = 0;
    run->timestamp = -1;
    run->exact = memchr(runs.data, '+', runs.size) == NULL;
    cursor->runs = own && (string_is(text, "-1") || take_number(&text, ',', &run->timestamp)) ? runs : STRING("");
}

static bool next_run(struct run_cursor *cursor)
{
    for (;; open_next_entry(cursor)) {
        int64_t gap = 0;
        int64_t length = 1;

        if (cursor->runs.size > 0 && take_number(&cursor->runs, '+', &gap) &&
            (cursor->run.exact || take_number(&cursor->runs, '+', &length)) && length > 0 &&
            cursor->run.end + gap + length < RESOLVED_OFFSET_LIMIT) {
            cursor->run.first = cursor->run.end + gap;
            cursor->run.end = cursor->run.first + length;
            return true;
        }
        if (cursor->rest.list.size == 0) {
            return false;
        }
    }
}

struct string resolved_letters_entry(const struct resolved_letters *resolved, int32_t partition,
                                     const struct record *record, enum letter_outcome outcome, struct arena *arena)
{
    char id[UUID_TEXT_SIZE + 1];

    return arena_format(arena, "%s:%.*s%" PRId32 ":%" PRId64 ":%" PRId64, uuid_format(resolved->topic_id, id),
                        (int)outcome, "00", partition, record->offset, record->timestamp);
}

/* The entry that names the record; null if there is none. */
static struct string find_entry(const struct resolved_letters *resolved, int32_t partition, const struct record *record)
{
    for (struct run_cursor cursor = {.rest = *resolved}; next_run(&cursor);) {
        const struct letter_run *run = &cursor.run;

        if (run->partition == partition && record->offset >= run->first && record->offset < run->end &&
            (run->exact ? record->timestamp == run->timestamp : record->timestamp <= run->timestamp)) {
            return cursor.entry;
        }
    }
    return STRING_NULL;
}

bool resolved_letters_has(const struct resolved_letters *resolved, int32_t partition, const struct record *record)
{
    return find_entry(resolved, partition, record).data != NULL;
}

enum letter_outcome resolved_letters_outcome(const struct resolved_letters *resolved, int32_t partition,
                                             const struct record *record)
{
    struct string entry = find_entry(resolved, partition, record);
    size_t zeros = 0;

    if (entry.data == NULL) {
        return LETTER_OUTCOME_UNKNOWN;
    }
    (void)take_until(&entry, ':');
    const struct string digits = take_until(&entry, ':');

    while (zeros + 1 < digits.size && digits.data[zeros] == '0') {
        zeros++;
    }
    return zeros <= LETTER_DISCARDED ? (enum letter_outcome)zeros : LETTER_OUTCOME_UNKNOWN;
}

int64_t resolved_letters_count(const struct resolved_letters *resolved, int32_t partition, int64_t start, int64_t end)
{
    int64_t count = 0;

    for (struct run_cursor cursor = {.rest = *resolved}; count < end - start && next_run(&cursor);) {
        const int64_t overlap = int64_min(cursor.run.end, end) - int64_max(cursor.run.first, start);

        count += cursor.run.partition == partition && overlap > 0 ? int64_min(overlap, end - start - count) : 0;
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
        struct run_cursor cursor = {.rest = {entry, resolved->topic_id}};
        bool needed = false;

        while (!needed && next_run(&cursor)) {
            needed = (size_t)cursor.run.partition >= count || cursor.run.end > partitions[cursor.run.partition].start;
        }
        if (!needed) {
            memcpy(text + size, entry.data, entry.size);
            size += entry.size;
            text[size++] = ',';
        }
    }
    return (struct string){text, size > 0 ? size - 1 : 0};
}

struct string resolved_letters_last(const struct resolved_letters *resolved, int32_t partition, int64_t *offset)
{
    struct string entry = STRING_NULL;

    *offset = -1;
    for (struct run_cursor cursor = {.rest = *resolved}; next_run(&cursor);) {
        if (cursor.run.partition == partition && cursor.run.end - 1 > *offset) {
            *offset = cursor.run.end - 1;
            entry = cursor.entry;
        }
    }
    return entry;
}

bool resolved_letters_repeat(struct string list, struct string entry)
{
    struct run_cursor cursor = {.rest.list = entry};

    return uuid_parse(take_until(&entry, ':'), &cursor.rest.topic_id) == STATUS_OK && next_run(&cursor) &&
           resolved_letters_has(&(struct resolved_letters){list, cursor.rest.topic_id}, (int32_t)cursor.run.partition,
                                &(struct record){.offset = cursor.run.first, .timestamp = cursor.run.timestamp});
}

static int letter_run_order(const void *one, const void *other)
{
    const struct letter_run *a = one;
    const struct letter_run *b = other;
    const int64_t difference = a->partition != b->partition ? a->partition - b->partition : a->first - b->first;

    return (difference > 0) - (difference < 0);
}

/* Appends the rest of an entry for the first of the sorted `runs`, and returns how many of them it covers. */
static size_t append_runs(struct buffer *text, const struct letter_run *runs, size_t count)
{
    int64_t timestamp = runs->timestamp;
    int64_t end = 0;
    size_t at = 0;

    for (int written = 0; written < RUNS_PER_ENTRY && at < count && runs[at].partition == runs->partition; written++) {
        const int64_t first = runs[at].first;
        const int64_t gap = first - end;

        for (end = first; at < count && runs[at].partition == runs->partition && runs[at].first <= end; at++) {
            end = int64_max(end, runs[at].end);
            timestamp = int64_max(timestamp, runs[at].timestamp);
        }
        buffer_append_format(text, "%c%" PRId64 "+%" PRId64, written == 0 ? ':' : '+', gap, end - first);
    }
    buffer_append_format(text, ":%" PRId64, timestamp);
    return at;
}

struct string resolved_letters_fold(const struct resolved_letters *resolved, struct arena *arena)
{
    /* A run takes at least four characters. */
    struct letter_run *runs = arena_need(arena, (resolved->list.size / 4) + 1, sizeof(*runs));
    char id[UUID_TEXT_SIZE + 1];
    struct buffer text;
    size_t count = 0;

    for (struct run_cursor cursor = {.rest = *resolved}; next_run(&cursor);) {
        runs[count++] = cursor.run;
    }
    qsort(runs, count, sizeof(*runs), letter_run_order);
    buffer_init(&text);
    for (size_t at = 0; at < count;) {
        buffer_append_format(&text, "%s%s:%" PRId64, at > 0 ? "," : "", uuid_format(resolved->topic_id, id),
                             runs[at].partition);
        at += append_runs(&text, runs + at, count - at);
    }
    const struct string list =
        count > 0 ? arena_copy_string(arena, (struct string){(const char *)text.data, text.size}) : STRING("");

    buffer_deinit(&text);
    return list;
}

struct string resolved_letters_for_copy(const struct resolved_letters *resolved, struct uuid to, struct arena *arena)
{
    char *text = arena_need(arena, resolved->list.size + 1, 1);
    char old_id[UUID_TEXT_SIZE + 1];
    char new_id[UUID_TEXT_SIZE + 1];

    (void)uuid_format(resolved->topic_id, old_id);
    (void)uuid_format(to, new_id);
    if (resolved->list.size > 0) {
        memcpy(text, resolved->list.data, resolved->list.size);
    }
    for (char *at = strstr(text, old_id); at != NULL; at = strstr(at + UUID_TEXT_SIZE, old_id)) {
        memcpy(at, new_id, UUID_TEXT_SIZE);
    }
    return (struct string){text, resolved->list.size};
}

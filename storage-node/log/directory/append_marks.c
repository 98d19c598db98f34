/* See append_marks.h. */
#include "storage-node/log/directory/append_marks.h"

#include "common/base/assert.h"

#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#define APPEND_MARK_PREFIX ".millrace_appended."

static void marks_remove(struct append_marks *marks, uint32_t index)
{
    marks->count--;
    memmove(&marks->marks[index], &marks->marks[index + 1], (marks->count - index) * sizeof(*marks->marks));
}

/* Merges the two neighbours that span the shortest time. The first mark is spared: it is the next to expire, and would
 * otherwise be renewed for ever. */
static void marks_merge(struct append_marks *marks)
{
    struct append_mark *all = marks->marks;
    uint32_t best = 1;

    for (uint32_t i = 2; i + 1 < marks->count; i++) {
        if (all[i + 1].time_ms - all[i - 1].time_ms < all[best + 1].time_ms - all[best - 1].time_ms) {
            best = i;
        }
    }
    all[best].time_ms = all[best + 1].time_ms;
    marks_remove(marks, best + 1);
}

int64_t append_marks_time(const struct append_marks *marks, int64_t end_offset)
{
    uint32_t count = marks->count;

    while (count > 0 && marks->marks[count - 1].offset >= end_offset) {
        count--;
    }
    return count > 0 ? marks->marks[count - 1].time_ms : 0;
}

void append_marks_add(struct append_marks *marks, struct append_mark mark)
{
    uint32_t slot = 0;

    ASSERT(mark.offset >= 0 && mark.offset < INT64_MAX && marks->count <= APPEND_MARKS_MAX);
    if (append_marks_time(marks, mark.offset + 1) >= mark.time_ms) {
        return;
    }
    while (slot < marks->count && marks->marks[slot].offset < mark.offset) {
        slot++;
    }
    while (slot < marks->count && marks->marks[slot].time_ms <= mark.time_ms) {
        marks_remove(marks, slot);
    }
    memmove(&marks->marks[slot + 1], &marks->marks[slot], (marks->count - slot) * sizeof(mark));
    marks->marks[slot] = mark;
    if (++marks->count > APPEND_MARKS_MAX) {
        marks_merge(marks);
    }
}

void append_marks_trim(struct append_marks *marks, int64_t start_offset)
{
    while (marks->count > 1 && marks->marks[1].offset <= start_offset) {
        marks_remove(marks, 0);
    }
}

void append_marks_limit(struct append_marks *marks, int64_t now_ms)
{
    for (uint32_t i = 0; i < marks->count; i++) {
        if (marks->marks[i].time_ms >= now_ms) {
            marks->marks[i].time_ms = now_ms;
            marks->count = i + 1;
        }
    }
}

bool append_marks_have(const struct append_marks *marks, struct append_mark mark)
{
    for (uint32_t i = 0; i < marks->count; i++) {
        if (marks->marks[i].offset == mark.offset && marks->marks[i].time_ms == mark.time_ms) {
            return true;
        }
    }
    return false;
}

void append_mark_name(struct append_mark mark, char name[SEGMENT_NAME_ROOM])
{
    (void)snprintf(name, SEGMENT_NAME_ROOM, APPEND_MARK_PREFIX "%020" PRId64 ".%" PRId64, mark.offset, mark.time_ms);
}

bool append_mark_parse(const char *name, struct append_mark *mark)
{
    char canonical[SEGMENT_NAME_ROOM];
    char *rest;

    if (strncmp(name, APPEND_MARK_PREFIX, strlen(APPEND_MARK_PREFIX)) != 0) {
        return false;
    }
    mark->offset = strtoll(name + strlen(APPEND_MARK_PREFIX), &rest, 10);
    mark->time_ms = *rest == '.' ? strtoll(rest + 1, NULL, 10) : 0;
    append_mark_name(*mark, canonical);
    return mark->offset >= 0 && mark->offset < INT64_MAX && mark->time_ms > 0 && strcmp(name, canonical) == 0;
}

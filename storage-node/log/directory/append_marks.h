/* Append marks say when records were appended whose own timestamps are too early to age by, such as an import. A mark
 * is an offset and a time: no such record from that offset up to the next mark was appended after that time. A log
 * whose timestamps are current has none. Each mark is an empty file, .millrace_appended.OFFSET.TIME. Pure. */
#ifndef LOG_APPEND_MARKS_H
#define LOG_APPEND_MARKS_H

#include "storage-node/log/segment/segment_name.h"

/* Beyond this many, two neighbours are merged. That delays expiry by about 1/15 of the time that all marks span. */
#define APPEND_MARKS_MAX 32

struct append_mark {
    int64_t offset;
    int64_t time_ms;
};

/* Offsets and times ascend strictly. Empty when zeroed. */
struct append_marks {
    uint32_t count;
    struct append_mark marks[APPEND_MARKS_MAX + 1];
};

/* The time of the last mark below `end_offset`, or 0. */
int64_t append_marks_time(const struct append_marks *marks, int64_t end_offset);
/* Ensures that the records from mark.offset on have at least mark.time_ms. No offset's time falls. */
void append_marks_add(struct append_marks *marks, struct append_mark mark);
/* Drops the marks that only cover offsets below `start_offset`. */
void append_marks_trim(struct append_marks *marks, int64_t start_offset);
/* Lowers the times after `now_ms` to it. */
void append_marks_limit(struct append_marks *marks, int64_t now_ms);
bool append_marks_have(const struct append_marks *marks, struct append_mark mark);

void append_mark_name(struct append_mark mark, char name[SEGMENT_NAME_ROOM]);
/* False if `name` is not exactly that of a mark. */
bool append_mark_parse(const char *name, struct append_mark *mark);

#endif

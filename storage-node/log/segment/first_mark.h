/* The first mark binds a segment to its log. It is an empty file, .millrace_first.BASE.CRC, whose name has the checksum
 * of the segment's first batch. A segment of a deleted topic of the same name can fit in every other respect.
 *
 * The mark is created after that batch is written, and removed durably before another batch takes its place. A segment
 * without a mark is not checked. All functions but first_mark_parse block. */
#ifndef LOG_FIRST_MARK_H
#define LOG_FIRST_MARK_H

#include "storage-node/log/segment/segment_name.h"

/* 0 stands for no mark, so a batch with that checksum gets none. */
#define FIRST_CRC_NONE 0

struct first_mark {
    int64_t base_offset;
    uint32_t crc;
};

/* False if `name` is not exactly that of a mark. */
bool first_mark_parse(const char *name, struct first_mark *mark);
/* Neither syncs the directory. A failure to create the mark is ignored, and a missing mark is no failure to remove. */
void first_mark_create(const struct log_files *files, int64_t base_offset, uint32_t crc);
MUST_USE enum status first_mark_remove(const struct log_files *files, int64_t base_offset, uint32_t crc);
/* Whether the segment begins with an intact batch that has another checksum. False after any failure. */
bool first_mark_is_violated(const struct log_files *files, int64_t base_offset, uint32_t crc);

#endif

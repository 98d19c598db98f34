/* SIZES_FILE_NAME: the sizes of the segments as the last compaction left them. A segment from before that compaction
 * has intact batches and the same offset range, but would bring back deleted keys and aborted records.
 *
 * Big-endian: base offset (i64), end offset (i64) and size (u32) of each segment, then the CRC-32C of all entries. The
 * file is written when the segments are durable, and removed durably before one of them changes. */
#ifndef LOG_SEGMENT_SIZES_H
#define LOG_SEGMENT_SIZES_H

#include "common/base/buffer.h"
#include "storage-node/log/segment/segment_name.h"

/* Adds an entry after those with lower offsets. */
void segment_sizes_add(struct buffer *sizes, int64_t base_offset, int64_t end_offset, uint32_t size);
/* Blocks. Not synced, and a failure is ignored: without the file the sizes are not checked. */
void segment_sizes_write(const struct log_files *files, struct buffer *sizes);
/* Blocks. Fills an empty buffer; it stays empty if the file is missing or damaged. */
void segment_sizes_read(const struct log_files *files, struct buffer *sizes);
/* Whether a segment with these offsets has an entry. */
bool segment_sizes_lists(const struct buffer *sizes, int64_t base_offset, int64_t end_offset);
/* Whether the segment with these offsets is larger than its entry says. */
bool segment_sizes_exceeded(const struct buffer *sizes, int64_t base_offset, int64_t end_offset, uint32_t size);

#endif

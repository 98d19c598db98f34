/* A read-only view of a file as the device has it. It neither uses nor fills the page cache, where the file system
 * allows that. No read fails: a block that the device cannot read comes back as noise, which no checksum accepts. */
#ifndef LOG_DEVICE_READER_H
#define LOG_DEVICE_READER_H

#include "common/env/disk.h"

struct device_reader {
    struct file view;  /* for file_read only */
    struct file *file; /* NULL: it is missing, and reads as empty */
    uint64_t size;     /* of the file when it was opened */
    uint64_t failed_from; /* the unreadable blocks that were met lie in [failed_from, failed_to) */
    uint64_t failed_to;
    uint8_t *memory;
    uint8_t *window; /* aligned, in `memory` */
    uint64_t window_position;
    size_t window_size;
};

/* Blocks. Fails only for a cause outside the file, such as NO_DESCRIPTORS; there is nothing to close then. */
MUST_USE enum status device_reader_open(struct device_reader *reader, struct disk *disk, const char *path);
void device_reader_close(struct device_reader *reader);

#endif

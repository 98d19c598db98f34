/* The offsets of `group seek --from-file`: the CSV that kafka-consumer-groups.sh --export writes, also after a
 * spreadsheet has saved it. A row is topic,partition,offset or group,topic,partition,offset. Pure. */
#ifndef CLI_SEEK_FILE_H
#define CLI_SEEK_FILE_H

#include "common/base/arena.h"
#include "common/base/buffer.h"

struct file_offset {
    struct string topic;
    int32_t partition;
    int64_t offset;
    int64_t line;
};

struct seek_file {
    const struct file_offset *offsets; /* by topic and partition, each once */
    size_t count;
    size_t other_groups;   /* the number of rows that name another group, and are left out */
    struct string problem; /* begins with "line N: " if one line has it */
    /* Private. */
    struct arena arena;
    struct buffer rows;
};

/* Takes the rows of `group`, and those that name none. False: `problem` says why the file cannot be used, which it
 * also cannot without such rows. Call seek_file_deinit either way. */
bool seek_file_parse(struct seek_file *file, struct bytes text, struct string group);
/* A zeroed file is allowed. */
void seek_file_deinit(struct seek_file *file);
/* NULL if the file lacks the partition. */
const struct file_offset *seek_file_find(const struct seek_file *file, struct string topic, int32_t partition);

#endif

/* The progress of a log directory's scrub, in its file .millrace_scrub.
 *
 * The file has a fixed size and a checksum. It is overwritten in place, which works on a full disk, and is never
 * synced: an older, damaged or missing file only makes the scrub read records again. */
#ifndef SCRUB_SCRUB_FILE_H
#define SCRUB_SCRUB_FILE_H

#include "common/base/uuid.h"

#define SCRUB_FILE ".millrace_scrub"

struct disk;

/* A pass visits partitions in the order of topic id and index, which does not depend on the number of loops. */
struct scrub_position {
    struct uuid topic_id;
    int32_t partition;
    int64_t offset; /* the records below are verified */
    int64_t end;    /* the log end offset when the pass reached the partition; 0: it has not yet */
};

struct scrub_progress {
    int64_t began_ms;     /* the start of the current or last pass */
    int64_t completed_ms; /* the end of the last complete pass; without one, the start of the first */
    bool completed;       /* there has been a complete pass */
    bool running;
    bool requested; /* an operator has started the running pass */
    bool skipped;   /* the current or last pass has left out a replica whose log was not open */
    struct scrub_position position;
};

/* Both block. The times in the file are those of `progress` plus `clock_offset_ms`. A failed read leaves `progress`
 * unchanged; CORRUPT: the file is damaged or has an unknown version. */
MUST_USE enum status scrub_file_read(struct disk *disk, const char *directory, int64_t clock_offset_ms,
                                     struct scrub_progress *progress);
MUST_USE enum status scrub_file_write(struct disk *disk, const char *directory, int64_t clock_offset_ms,
                                      const struct scrub_progress *progress);

#endif

/* The history of the metadata that a node has followed (docs/decisions/0042-history-identity.md). The node sends it
 * with each registration, and controllers of another history refuse the node.
 *
 *     LOG_DIR/.millrace_history     in the first log directory
 *
 *         ID RESTORED_OFFSET CRC-32C     in hexadecimal; the checksum covers the text before it */
#ifndef CLUSTER_KNOWN_HISTORY_H
#define CLUSTER_KNOWN_HISTORY_H

#include "common/env/disk.h"
#include "common/metadata/image.h"

#define KNOWN_HISTORY_FILE ".millrace_history"

struct known_history {
    uint64_t id;             /* image_history_id; 0: the node follows any history */
    int64_t restored_offset; /* image_restored_offset of the same image */
    struct disk *disk;
    const char *directory; /* NULL: nothing is stored */
    bool unsaved;          /* the last attempt to store has failed */
};

/* Reads the file, if there is one; an unreadable one is logged and ignored. Borrows `disk` and `directory`. */
void known_history_load(struct known_history *history, struct disk *disk, const char *directory);
/* The node follows this image. Blocks on the disk if its history is new, or could not be stored before. */
void known_history_note(struct known_history *history, const struct image *image);

#endif

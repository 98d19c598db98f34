/* Tells a copy of a controller's directory from the original. The file DIR/.birthmark contains its own birth time,
 * which a reboot, a remount and a rename preserve, and a copy of the files does not. A clone of the volume preserves it
 * too, so the file also identifies the mount on which it was written. Both functions block briefly. */
#ifndef CONTROLLER_STORE_BIRTHMARK_H
#define CONTROLLER_STORE_BIRTHMARK_H

#include "common/env/disk.h"

struct birthmark {
    struct disk *disk;
    const char *directory;                                     /* borrowed */
    uint64_t (*birth_ns)(struct disk *disk, const char *path); /* as in struct controller_options */
};

enum birthmark_verdict {
    BIRTHMARK_ORIGINAL,  /* or there is no evidence */
    BIRTHMARK_REMOUNTED, /* the original after a reboot or a remount, or a clone of its volume */
    BIRTHMARK_COPIED,
};

/* At the start. A mark that is missing or damaged is renewed and synced. */
enum birthmark_verdict birthmark_check(const struct birthmark *mark);
/* Makes this directory the original. Not synced: after a failure or a power cut, the next start finds the old state. */
void birthmark_renew(const struct birthmark *mark);

#endif

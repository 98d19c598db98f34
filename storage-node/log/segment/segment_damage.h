/* The parts of a segment that are known to be damaged. */
#ifndef LOG_SEGMENT_DAMAGE_H
#define LOG_SEGMENT_DAMAGE_H

#include <stdbool.h>
#include <stdint.h>

/* Beyond this many ranges, the last one is extended over the intact batches between them. */
#define SEGMENT_DAMAGE_MAX 256

enum damage_kind {
    DAMAGE_CORRUPT,    /* a checksum, length, offset or leader epoch is wrong */
    DAMAGE_MISSING,    /* the file is missing or too short, or the following segments are missing */
    DAMAGE_UNREADABLE, /* the device reports a read error */
    DAMAGE_OUTDATED,   /* the file is from before the last compaction (segment_sizes.h) or of another log */
};

/* The bytes [position, end_position) of a .log should hold the offsets [from, to). Either range may be empty. Intact
 * batches end at `position` and begin at `end_position`. */
struct damaged_range {
    int64_t from;
    int64_t to;
    uint32_t position;
    uint32_t end_position;
    enum damage_kind kind;
};

/* All zero: no damage is known. */
struct segment_damage {
    struct damaged_range *ranges; /* ascending and disjoint */
    uint32_t count;
    bool suspect;     /* a reader has met bad bytes outside the ranges, and no verification has ended since */
    bool read_failed; /* ... and it was a read error */
    bool wrong_epoch; /* a reader has met a leader epoch that contradicts the log's since the ranges last changed */
    bool verified;    /* the whole segment has been verified because it was suspect */
};

/* Adds a range that lies after all others. */
void segment_damage_add(struct segment_damage *damage, struct damaged_range range);
/* Replaces what is known of the bytes [position, end_position) with the ranges of `found`, which lie within them.
 * Returns whether anything has changed. */
bool segment_damage_update(struct segment_damage *damage, const struct segment_damage *found, uint32_t position,
                           uint32_t end_position);
/* The first range that has an offset at or after `offset`; NULL: none. */
const struct damaged_range *segment_damage_from(const struct segment_damage *damage, int64_t offset);
/* Replaces all ranges with one of DAMAGE_OUTDATED for the whole segment, which has these offsets and `size` bytes. */
void segment_damage_outdate(struct segment_damage *damage, int64_t from, int64_t to, uint32_t size);
void segment_damage_clear(struct segment_damage *damage);
/* "corrupt", "missing", "unreadable" or "outdated". */
const char *damage_kind_name(enum damage_kind kind);

#endif

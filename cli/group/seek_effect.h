/* What a reset of offsets does to a group, in words. */
#ifndef CLI_SEEK_EFFECT_H
#define CLI_SEEK_EFFECT_H

#include "common/client/reset.h"

#define SEEK_EFFECT_TEXT_SIZE 192

/* The sum over a reset's partitions. Begin with all members but `share` zero. */
struct seek_effect {
    bool share; /* it is a share group */
    int64_t dropped;
    int64_t repeated;
    bool dropped_unknown; /* in some partition */
};

/* `dropped` is negative if it is unknown. */
void seek_effect_add(struct seek_effect *effect, const struct lag_position *position, struct reset_plan plan,
                     int64_t dropped);
/* Continues "the group will", as in "read 12 records again". Returns `text`. */
const char *seek_effect_format(const struct seek_effect *effect, char text[SEEK_EFFECT_TEXT_SIZE]);

#endif

/* Warns of keys that are placed or encoded unlike the topic's recent keys, once for each of the two. */
#ifndef CLI_KEY_WARNING_H
#define CLI_KEY_WARNING_H

#include "cli/produce/produce.h"

/* Starts zeroed. */
struct key_warning {
    struct recent_keys *keys; /* for memory_free; NULL if they were not read */
    bool asked;
    bool told_encoding;
    bool told_placement;
};

/* Reads the recent keys when it gets its first key, and waits for that. `named`: the user has chosen the partition. */
void key_warning_check(struct key_warning *warning, struct produce *produce, struct bytes key, int32_t partition,
                       bool named);

#endif

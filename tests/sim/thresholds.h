/* Draws the programs' internal thresholds (common/base/threshold.h) for a run. A value depends on the seed and the
 * threshold's name alone, not on the world's generator, so a new threshold changes only the runs in which it is small.
 * Of four seeds, one has no small threshold, and the others have about an eighth, a quarter or a half of them. */
#ifndef SIM_THRESHOLDS_H
#define SIM_THRESHOLDS_H

#include "tests/sim/tally.h"

#include <stdint.h>
#include <stdio.h>

/* From now on thresholds are those of `seed`. `only` is NULL, or a text: then exactly the thresholds whose names
 * contain it are small, in every seed. It is borrowed until thresholds_end. */
void thresholds_begin(uint64_t seed, const char *only);
/* The threshold of that name, which is static, is small in this run unless `only` was given. For a part that needs the
 * code behind it; call it before the threshold's first use. */
void thresholds_shrink(const char *name);
/* The run has several sites or slow disks: thresholds whose small values need fast fetches keep their usual ones.
 * Call it before their first use. */
void thresholds_allow_slow_fetches(void);
/* Small messages are encoded and decoded on their loop, as they are in production. On a worker, a handshake can wait
 * behind other jobs for longer than a leader waits for a reconnection. Call it before the servers start. */
void thresholds_keep_handshakes_quick(void);
/* Thresholds have their usual values again. */
void thresholds_end(void);
/* These two tell which thresholds were asked for and small since the last thresholds_begin: as rows "small: NAME", and
 * as one line, if there are any. */
void thresholds_tally(struct tally *tally);
void thresholds_print(FILE *file);

#endif

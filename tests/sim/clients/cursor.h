/* A reader's position in a partition, and the checks of what it is sent there. */
#ifndef SIM_CURSOR_H
#define SIM_CURSOR_H

#include "tests/sim/checkers/ledger.h"

struct cursor {
    struct ledger *ledger;
    struct ledger_topic *topic;
    int32_t partition;
    int64_t offset;   /* next to read */
    int32_t epoch;    /* of the last batch read; -1: none */
    uint32_t audit;   /* the number of the reading, if the ledger is to note what it has read; else 0 */
    uint64_t records; /* read so far */
    /* What the ledger knew when the request went out. */
    struct ledger_floor floor;
    int64_t place_count;
    struct uuid topic_id; /* ledger_move may change the topic's id before the response arrives */
};

/* A request goes out. */
void cursor_note(struct cursor *cursor);
/* Holds the batches of a Fetch response against the ledger and moves behind them. False if one has a wrong checksum
 * that is excused (excuses.h) or where disks rot, or the world has failed. */
bool cursor_take(struct cursor *cursor, struct bytes records, int64_t high_watermark);
/* ListOffsets says that `offset` (-1: none) is the first with a timestamp of at least `time`. */
void cursor_check_time(const struct cursor *cursor, int64_t time, int64_t offset);
/* The leader says that the cursor's offset is out of range. */
void cursor_check_out_of_range(const struct cursor *cursor);

#endif

/* Notes every record that a leader at either site commits, after each turn of its node, and checks the mirror's:
 *
 *     M1 a record that a mirror commits was committed by its source topic at that offset, with the same bytes,
 *        timestamp, producer and leader epoch
 *     M2 a mirror has no gap, unless the topic is compacted or the operator has accepted the loss
 *     M3 a mirror's log does not start after the source's, except where --from says in a partition that existed then
 *     M4 a mirror's own leader epoch is not below those of the copied batches */
#ifndef SIM_HISTORY_H
#define SIM_HISTORY_H

#include "common/batch/record.h"
#include "tests/sim/mirror/pair.h"

/* The highest offsets that any leader of a partition has had. */
struct history_bounds {
    int64_t start;
    int64_t end;        /* the high watermark; since the last cut-over to this topic, if there was one */
    int64_t copied_end; /* after the last batch that was copied from the other site */
    bool truncated;     /* a leader has lacked records that an earlier one had committed */
    bool raised;        /* a reversal has copied records back in a higher epoch than they have at the source */
};

/* Becomes the world's observer. */
struct history *history_create(struct pair *pair);
/* After the world is destroyed. */
void history_destroy(struct history *history);
/* `watcher` is called after each turn of any process, and may do what an observer may (sim.h). NULL: none is. */
void history_watch(struct history *history, void (*watcher)(void *context, const struct sim_process *process),
                   void *context);

/* Of the topic with that id at either site; zeroes if it has had no leader. */
struct history_bounds history_bounds(struct history *history, struct uuid topic_id, int32_t partition);
/* Whether the topic with that id has committed this record. */
bool history_has(const struct history *history, struct uuid topic_id, int32_t partition,
                 const struct batch_header *header, const struct record *record);
uint64_t history_copied_count(const struct history *history);

#endif

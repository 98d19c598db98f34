/* The log of a replica as it lies on a simulated disk, read between events without the product's code for logs.
 * Of a tiered partition, the uploaded batches that have left the disk come first. */
#ifndef SIM_STORED_LOG_H
#define SIM_STORED_LOG_H

#include "common/batch/record.h"
#include "tests/sim/checkers/peek.h"
#include "tests/sim/world/inode.h"

/* The base offset in the name of a segment's .log file; -1 for any other name. */
int64_t stored_segment_base(const char *name);
/* The segment with the smallest base offset above *base, which becomes its own; NULL if there is none. */
const struct sim_inode *stored_segment_next(const struct sim_inode *log, int64_t *base);
/* Takes the next batch of a segment that has been read up to the offset `next`; false: there is none. Skips a hole
 * that has held only records below the log's `start`, because no node repairs that. */
bool stored_batch_next(struct bytes *rest, struct bytes *batch, int64_t next, int64_t start);

/* One batch whose checksum matches. `records` is positioned before its first record. */
typedef void (*stored_visit)(void *context, const struct batch_header *header, struct record_iterator *records);

/* Visits the batches in the page cache of an online replica on the node with that id, in the order of their offsets.
 * Without `with_records` nothing is decompressed, and `records` is NULL. A batch that is damaged fails the world. */
void stored_log_walk(const struct cluster *cluster, int32_t node_id, const struct partition *replica, bool with_records,
                     stored_visit visit, void *context);
/* The same, with records, for the batches that end in the offsets [from, to). */
void stored_range_walk(const struct cluster *cluster, int32_t node_id, const struct partition *replica, int64_t from,
                       int64_t to, stored_visit visit, void *context);
/* The same, without records, for the copies of that partition which the node has set aside. */
void stored_strays_walk(const struct cluster *cluster, int32_t node_id, const struct partition *replica,
                        stored_visit visit, void *context);

#endif

/* Hanging transactions (KIP-664): open in a partition, although their coordinator has ended them. No timeout ends one,
 * and read_committed consumers wait at it. */
#ifndef CLI_HANGING_TRANSACTIONS_H
#define CLI_HANGING_TRANSACTIONS_H

#include "cli/client/session.h"

struct open_partition;
struct overdue_producer;

/* The partitions in which one producer has a transaction open. */
struct open_partitions {
    int64_t producer_id;
    struct open_partition *rows;
    size_t count;
    bool incomplete; /* some leader could not be asked; an error line says which */
};

/* Asks the leaders of all partitions. *found is for open_partitions_free. */
void open_partitions_find(struct session *session, int64_t producer_id, struct open_partitions *found);
/* Like open_partitions_find, but only the partitions in which the producer's transaction is overdue. */
void open_partitions_of_overdue(const struct overdue_producer *producer, struct open_partitions *found);
/* Writes an abort marker to each. If a coordinator has the producer, it must have been fenced since they were found, or
 * a marker could end a part of a transaction that is then committed. False after an error line. */
bool open_partitions_abort(const struct open_partitions *found);
void open_partitions_free(struct open_partitions *found);

#endif

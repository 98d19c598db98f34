/* The backlog of the share-partitions whose state this node stores: their positions are read from the share
 * coordinators and sent to the partitions' leaders (server/share/share_backlog.c). */
#ifndef LAG_QUEUE_BACKLOG_H
#define LAG_QUEUE_BACKLOG_H

#include "common/client/call.h"
#include "storage-node/coordinator/share/share_table.h"
#include "storage-node/lag/lag_table.h"

struct image;

/* Appends a struct queue_row to `rows` for each share-partition of a topic in `image`. Group ids go into `arena`. */
void queue_rows_read(const struct share_table *table, const struct image *image, int64_t now_ms, struct arena *arena,
                     struct buffer *rows);

/* Embedded in its owner, who zeroes it and sets the first fields. */
struct backlog_query {
    uint32_t timeout_ms;
    void (*done)(void *context); /* never called inside backlog_query_start */
    void *context;
    /* Private. */
    struct backlog_request *requests;
    size_t pending;
};

/* Asks for the backlogs of all rows of `table`, or `again` for those that lack only their age. A failure leaves a row
 * as it is. Uses `arena` until `done`. False: there is nothing to ask, and `done` is not called. */
bool backlog_query_start(struct backlog_query *query, struct kafka_client *client, const struct lag_table *table,
                         bool again, struct arena *arena);
/* Does nothing unless the query is running. */
void backlog_query_cancel(struct backlog_query *query);

#endif

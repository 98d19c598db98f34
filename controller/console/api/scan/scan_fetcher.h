/* Fetches for a scan (scan.h), as the request's caller. A scan reads one partition at a time, so a fetch also asks for
 * the other partitions of the same leader, and their records are held until their turn. */
#ifndef CONSOLE_SCAN_FETCHER_H
#define CONSOLE_SCAN_FETCHER_H

#include "controller/console/api/request.h"
#include "controller/console/api/scan/scan.h"

struct scan_fetcher {
    struct request *request;
    const struct topic_image *topic;
    struct scan *scan;
    /* Private. */
    struct prefetch *prefetches; /* for each of the scan's partitions */
    size_t held_bytes;
    size_t batch_bytes; /* of the largest batch with which a partition's records have begun */
};

/* The caller sets the first three members and zeroes the rest. */
void scan_fetcher_init(struct scan_fetcher *fetcher);
void scan_fetcher_deinit(struct scan_fetcher *fetcher);
/* Only a read_committed fetch names the aborted transactions, so it is used below this last stable offset. */
void scan_fetcher_set_stable(struct scan_fetcher *fetcher, const struct scan_partition *partition, int64_t offset);
/* These take the result of scan_next. The first feeds the scan if the records are held, and returns whether they were.
 * The second fetches them, and feeds the scan or fails the partition; it does neither while the leader is still
 * getting them from the store. */
bool scan_fetcher_feed_held(struct scan_fetcher *fetcher, const struct scan_partition *partition, int64_t offset);
void scan_fetcher_fetch(struct scan_fetcher *fetcher, const struct scan_partition *partition, int64_t offset);

#endif

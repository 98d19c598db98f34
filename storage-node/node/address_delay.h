/* Keeps a node out of service while DNS may still give others its earlier address (advertised.listeners.delay.ms,
 * decision 101). Its own connections work meanwhile, so it registers, follows the metadata and copies records. But it
 * asks to stay fenced: it then leads nothing, and no client is sent to it.
 *
 *     HELD --a partition needs the node--> NEEDED --the delay passes--> OVER
 *       '--------------------------the delay passes----------------------^
 *
 * No state is entered twice, so the node never asks to be fenced once it has served. Pure. */
#ifndef NODE_ADDRESS_DELAY_H
#define NODE_ADDRESS_DELAY_H

#include "common/config/config.h"
#include "common/metadata/image.h"

/* All zero: there is no delay. */
struct address_delay {
    uint64_t end_ns;
    bool held;
    int64_t checked_offset; /* of the last image in which nothing needed the node; -1: none */
};

/* What the node knows when it decides. All is borrowed for the call. */
struct address_delay_view {
    const struct image *image; /* may be NULL */
    const struct config *config;
    int32_t node_id;
    int64_t broker_epoch; /* -1: not registered */
    uint64_t now_ns;
};

void address_delay_init(struct address_delay *delay, const struct config *config, uint64_t now_ns);
/* Whether the delay has not passed yet. The node is not ready then, and gets no preferred election. */
bool address_delay_is_pending(const struct address_delay *delay, uint64_t now_ns);
/* Rounded up; 0 once the delay has passed. */
int32_t address_delay_left_ms(const struct address_delay *delay, uint64_t now_ns);
/* Whether the node is to stay fenced. Visits the node's partitions once for each image. */
bool address_delay_holds(struct address_delay *delay, const struct address_delay_view *view);

#endif

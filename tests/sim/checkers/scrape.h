/* The metrics pages of a node, made by the node's own code for lag, facts and pages. It stands in for node_monitor.c,
 * whose HTTP thread waits for the loops in real time. For the calm spell. */
#ifndef SIM_SCRAPE_H
#define SIM_SCRAPE_H

#include "tests/sim/scene.h"

/* Runs the lag service on that running node and scrapes it each second, until the pages have all `lines`, which ends
 * with NULL, or `limit_ns` has passed. `*missing` is the first line that the last pages lacked, or NULL. False if the
 * world has failed. */
bool scrape_until(struct scene *scene, unsigned node, const char *const *lines, uint64_t limit_ns,
                  const char **missing);
/* Scrapes that running node once, and adds to `sums` the numbers that follow those of `lines` which the pages have.
 * False if the world has failed. */
bool scrape_add(struct scene *scene, unsigned node, const char *const *lines, int64_t *sums);

#endif

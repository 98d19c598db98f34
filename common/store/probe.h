/* The test of a store that `millrace doctor` asks for. */
#ifndef STORE_PROBE_H
#define STORE_PROBE_H

#include "common/env/store.h"

/* Makes every kind of request that servers depend on, and compares the results: puts, whole and ranged gets, a listing
 * from a given name, both removals, and a get of a missing object. Its objects are in `folder`, with `random` in their
 * names. They stay only if the store fails to remove them or to respond. Blocks, and may be repeated. */
MUST_USE enum status store_probe(struct store *store, struct store_call *call, const char *folder, uint64_t random);

#endif

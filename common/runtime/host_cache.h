/* The addresses that host names had when they were last resolved, shared by the threads of a process. Private to
 * common/runtime.
 *
 * The cache never replaces a lookup. It is the fallback of a connection attempt whose own lookup is slow, as every
 * lookup is while the first name server is silent. */
#ifndef RUNTIME_HOST_CACHE_H
#define RUNTIME_HOST_CACHE_H

#include "common/base/list.h"
#include "common/runtime/address.h"

#include <pthread.h>

#define HOST_ADDRESSES_MAX 8
/* The entry that was resolved longest ago makes room for a new one. */
#define HOST_CACHE_ENTRIES_MAX 1024

struct host_addresses {
    struct address items[HOST_ADDRESSES_MAX];
    size_t count;
};

struct host_cache {
    pthread_mutex_t mutex;
    struct list entries; /* oldest first */
    size_t count;
};

void host_cache_init(struct host_cache *cache);
void host_cache_deinit(struct host_cache *cache);

/* Replaces the entry of `host` and `port` by a copy of `addresses`; an empty list removes it. `host` has at most
 * NET_HOST_MAX bytes. */
void host_cache_store(struct host_cache *cache, const char *host, uint16_t port,
                      const struct host_addresses *addresses);
/* Copies the entry to `addresses`. False, with `addresses` unchanged, if there is none. */
bool host_cache_find(struct host_cache *cache, const char *host, uint16_t port, struct host_addresses *addresses);

#endif

/* The last known addresses of host names: see host_cache.h. */
#include "common/runtime/host_cache.h"

#include "common/base/assert.h"
#include "common/base/memory.h"
#include "common/env/net.h"

#include <string.h>

struct host_entry {
    struct list link;
    struct host_addresses addresses;
    uint16_t port;
    char host[NET_HOST_MAX + 1];
};

void host_cache_init(struct host_cache *cache)
{
    pthread_mutex_init(&cache->mutex, NULL);
    list_init(&cache->entries);
    cache->count = 0;
}

static void host_cache_remove(struct host_cache *cache, struct host_entry *entry)
{
    list_remove(&entry->link);
    cache->count--;
    memory_free(entry);
}

void host_cache_deinit(struct host_cache *cache)
{
    struct list *link;

    while ((link = list_take_first(&cache->entries)) != NULL) {
        memory_free(LIST_ENTRY(link, struct host_entry, link));
    }
    pthread_mutex_destroy(&cache->mutex);
}

/* The caller holds the mutex. */
static struct host_entry *host_cache_entry(struct host_cache *cache, const char *host, uint16_t port)
{
    for (struct list *link = cache->entries.next; link != &cache->entries; link = link->next) {
        struct host_entry *entry = LIST_ENTRY(link, struct host_entry, link);

        if (entry->port == port && strcmp(entry->host, host) == 0) {
            return entry;
        }
    }
    return NULL;
}

void host_cache_store(struct host_cache *cache, const char *host, uint16_t port, const struct host_addresses *addresses)
{
    struct host_entry *entry;

    ASSERT(strlen(host) <= NET_HOST_MAX);
    pthread_mutex_lock(&cache->mutex);
    entry = host_cache_entry(cache, host, port);
    if (entry == NULL && addresses->count > 0 && cache->count == HOST_CACHE_ENTRIES_MAX) {
        entry = LIST_ENTRY(cache->entries.next, struct host_entry, link);
    }
    if (entry != NULL) {
        host_cache_remove(cache, entry);
    }
    if (addresses->count > 0) {
        entry = memory_alloc_zero(1, sizeof(*entry));
        entry->addresses = *addresses;
        entry->port = port;
        memcpy(entry->host, host, strlen(host) + 1);
        list_append(&cache->entries, &entry->link);
        cache->count++;
    }
    pthread_mutex_unlock(&cache->mutex);
}

bool host_cache_find(struct host_cache *cache, const char *host, uint16_t port, struct host_addresses *addresses)
{
    const struct host_entry *entry;

    pthread_mutex_lock(&cache->mutex);
    entry = host_cache_entry(cache, host, port);
    if (entry != NULL) {
        *addresses = entry->addresses;
    }
    pthread_mutex_unlock(&cache->mutex);
    return entry != NULL;
}

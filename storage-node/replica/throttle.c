/* A lock-free rate limit: the only state is the time at which all charged bytes are within the rate. */
#include "storage-node/replica/throttle.h"

#include <stdio.h>

#define NS_PER_SECOND UINT64_C(1000000000)

void throttle_set(struct throttle *throttle, int64_t rate)
{
    const uint64_t limit = rate > 0 && rate < INT64_MAX ? (uint64_t)rate : 0;

    if (__atomic_exchange_n(&throttle->rate, limit, __ATOMIC_RELAXED) != limit) {
        /* Forget the delay that accrued at the old rate: it would be too long for a higher one. */
        __atomic_store_n(&throttle->free_ns, 0, __ATOMIC_RELAXED);
    }
}

uint64_t throttle_wait(const struct throttle *throttle, uint64_t now_ns)
{
    const uint64_t free_ns = __atomic_load_n(&throttle->free_ns, __ATOMIC_RELAXED);

    if (!throttle_is_set(throttle) || free_ns <= now_ns) {
        return 0;
    }
    return free_ns - now_ns < NS_PER_SECOND ? free_ns - now_ns : NS_PER_SECOND;
}

void throttle_take(struct throttle *throttle, size_t bytes, uint64_t now_ns)
{
    const uint64_t rate = __atomic_load_n(&throttle->rate, __ATOMIC_RELAXED);
    uint64_t free_ns = __atomic_load_n(&throttle->free_ns, __ATOMIC_RELAXED);
    uint64_t price_ns;
    uint64_t next_ns;

    if (rate == 0) {
        return;
    }
    price_ns = (uint64_t)((double)bytes * (double)NS_PER_SECOND / (double)rate);
    do {
        next_ns = (free_ns > now_ns ? free_ns : now_ns) + price_ns;
    } while (!__atomic_compare_exchange_n(&throttle->free_ns, &free_ns, next_ns, true, __ATOMIC_RELAXED,
                                          __ATOMIC_RELAXED));
}

bool throttle_list_has(struct string list, int32_t partition, int32_t node_id)
{
    char wanted[32];
    const size_t size = (size_t)snprintf(wanted, sizeof(wanted), "%d:%d", (int)partition, (int)node_id);

    if (string_is(list, "*")) {
        return true;
    }
    while (list.size > 0) {
        const char *comma = memchr(list.data, ',', list.size);
        size_t item = comma != NULL ? (size_t)(comma - list.data) : list.size;

        while (item > 0 && list.data[0] == ' ') {
            list.data++;
            list.size--;
            item--;
        }
        if (item == size && memcmp(list.data, wanted, size) == 0) {
            return true;
        }
        list.data += comma != NULL ? item + 1 : item;
        list.size -= comma != NULL ? item + 1 : item;
    }
    return false;
}

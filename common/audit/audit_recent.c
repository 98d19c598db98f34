/* See audit_recent.h. Open addressing in a table that is at most half full. The lowest bit marks a used slot. */
#include "common/audit/audit_recent.h"

#include "common/base/assert.h"

#include <string.h>

/* The slot that has the key, or else the free one where it belongs. */
static size_t recent_slot(const struct audit_recent *recent, uint64_t key)
{
    const size_t count = sizeof(recent->slots) / sizeof(recent->slots[0]);
    size_t slot = (size_t)(key >> 1) % count;

    while (recent->slots[slot] != 0 && recent->slots[slot] != (key | 1)) {
        slot = (slot + 1) % count;
    }
    return slot;
}

bool audit_recent_has(const struct audit_recent *recent, uint64_t key)
{
    return recent->slots[recent_slot(recent, key)] != 0;
}

void audit_recent_add(struct audit_recent *recent, uint64_t key)
{
    ASSERT(!audit_recent_has(recent, key));
    if (recent->count == AUDIT_RECENT_MAX) {
        memset(recent, 0, sizeof(*recent));
    }
    recent->slots[recent_slot(recent, key)] = key | 1;
    recent->count++;
}

bool audit_recent_age(struct audit_recent *recent, uint64_t passed_ns, uint64_t age_max_ns)
{
    recent->age_ns += recent->count > 0 ? passed_ns : 0;
    if (recent->age_ns >= age_max_ns) {
        memset(recent, 0, sizeof(*recent));
    }
    return recent->count > 0;
}

/* The accesses to records that the audit log has named lately, so that polling adds no lines. Private to common/audit.
 * Pure. */
#ifndef AUDIT_AUDIT_RECENT_H
#define AUDIT_AUDIT_RECENT_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

/* One key more empties the set. Forgetting a key only causes another line. */
#define AUDIT_RECENT_MAX 4096

/* A set of hashes. All zeros is the empty set. */
struct audit_recent {
    uint64_t slots[2 * AUDIT_RECENT_MAX];
    size_t count;
    uint64_t age_ns; /* since the oldest key was added */
};

bool audit_recent_has(const struct audit_recent *recent, uint64_t key);
/* The key must not be in the set. */
void audit_recent_add(struct audit_recent *recent, uint64_t key);
/* Lets time pass, and empties the set once its oldest key is `age_max_ns` old. Returns whether keys are left. */
bool audit_recent_age(struct audit_recent *recent, uint64_t passed_ns, uint64_t age_max_ns);

#endif

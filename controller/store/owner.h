/* On the active controller: renews the cluster's claim to its folder in the store, notices that the cluster is a copy,
 * and carries out `millrace store claim` and `repair` (common/tier/ownership.h). It is a part of keeper.h with a task
 * of its own, because a long backup must not delay a claim. All functions run on the controller's loop. */
#ifndef CONTROLLER_STORE_OWNER_H
#define CONTROLLER_STORE_OWNER_H

#include "common/base/uuid.h"

#define OWNER_PERIOD_MAX_NS (10 * NS_PER_SECOND)
/* A cluster that runs makes a claim within this time. */
#define OWNER_SILENCE_NS(period_ns) ((2 * (period_ns)) + NS_PER_SECOND)

struct decision;
struct machine;
struct store;
struct store_owner;

/* Borrows the machine and the store. Claims are renewed every 10 s, or twice per backup interval if that is sooner. */
struct store_owner *store_owner_create(struct machine *machine, struct store *store, struct uuid cluster_id,
                                       uint64_t backup_interval_ns);
/* These two are as in keeper.h. */
void store_owner_activate(struct store_owner *owner);
void store_owner_stop(struct store_owner *owner, void (*done)(void *context), void *context);
void store_owner_destroy(struct store_owner *owner);

/* Whether this controller may write and delete in the folder. */
bool store_owner_is_confirmed(const struct store_owner *owner);
/* Why the active controller's last check has failed; NULL: it has not. Borrowed for the turn. */
const char *store_owner_error(const struct store_owner *owner);
/* Whether a cluster that was given up at the wall-clock time `since_ms` has had its time to return. That is as long as
 * a deleted topic has by default. */
bool store_grace_has_passed(const struct decision *decision, int64_t since_ms);

#endif

/* Checks the operator's remote.old.cluster.gone against the claims and backups of the former clusters. The setting
 * takes effect when they have made none for the grace period of owner.h, and for 21 s in which this controller has
 * watched. If one does, the setting is removed: left in place, it would take effect at that cluster's next outage.
 *
 * Meanwhile RESTORE_FOUND has the wall-clock time and the hash of the first listing, so a restart misses nothing. */
#ifndef CONTROLLER_STORE_FORMER_WATCH_H
#define CONTROLLER_STORE_FORMER_WATCH_H

#include "common/env/store.h"
#include "controller/state/decision.h"

/* Zero it first, and whenever the series of listings is interrupted. */
struct former_watch {
    uint64_t listed;   /* a hash of the names in the last listing; 0: there were none */
    uint64_t first_ns; /* when the first listing of the series had ended */
};

/* Whether the setting and the recorded result of its check disagree. */
bool former_watch_is_due(const struct image *image);
/* Lists the claims and backups. Blocks. */
MUST_USE enum status former_watch_list(struct former_watch *watch, const struct image *image, struct store *store,
                                       struct store_call *call);
/* After a successful listing that lasted from `began_ns` to `ended_ns`: adds the result's records, if there is one. */
void former_watch_decide(struct former_watch *watch, const struct decision *decision, uint64_t began_ns,
                         uint64_t ended_ns);

#endif

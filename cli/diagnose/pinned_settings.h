/* Finds promoted topics that have every copied setting as their own, as mirrors of release 0.7.0 and earlier leave
 * them. A later change of the cluster's defaults misses such a topic. */
#ifndef CLI_PINNED_SETTINGS_H
#define CLI_PINNED_SETTINGS_H

#include "cli/client/session.h"
#include "cli/diagnose/findings.h"
#include "common/mirror/status.h"

void pinned_settings_check(struct server *node, const struct mirror_view *view, struct findings *findings);

#endif

/* The cluster's default for remote.backup.enable. Leaders, deletions and restores must agree on which topics have
 * copies, so the active controller records the value that is in effect, and all of them read only that record. */
#ifndef STATE_BACKUP_DEFAULT_H
#define STATE_BACKUP_DEFAULT_H

#include "controller/state/decision.h"

/* Whether the cluster has a store and its settings ask for backups, with or without FEATURE_DEFAULTS. */
bool backup_default_is_wanted(const struct decision *decision, bool safe_defaults);
/* Adds records if the settings ask for another value than the recorded one: one for each topic that follows it, and
 * then the value. Many topics need several decisions. Without a change it takes time in proportion to the nodes. */
void backup_default_agree(const struct decision *decision);
/* Call for each new topic, with its own configs. */
void backup_default_topic_created(const struct decision *decision, struct string name, struct uuid topic_id,
                                  const struct config_image *configs, int32_t config_count);

#endif

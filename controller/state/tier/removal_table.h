/* Decides what becomes of the removals of backed-up topics (common/tier/removals.h). A decision may call one of the
 * first two functions once for each partition, because they build on its image. */
#ifndef STATE_REMOVAL_TABLE_H
#define STATE_REMOVAL_TABLE_H

#include "common/tier/removals.h"
#include "controller/state/decision.h"

struct alter_partition_request_log_starts;
struct tier_backup_report;

/* Commits the log start offset that the partition's present leader has set, and holds the removed records. */
void removal_table_move_start(const struct decision *decision, const struct topic_image *topic,
                              const struct alter_partition_request_log_starts *wanted);
/* Does the same for a report of the present leader. It also lists the removals that the reported backup covers, and
 * gives up those whose records or backups are gone. */
void removal_table_note_report(const struct decision *decision, const struct topic_image *topic,
                               const struct tier_backup_report *report);
/* Whether the reported backup is the first since the topic's retention or compaction has changed. */
bool removal_table_policy_changed(const struct image *image, const struct tier_backup_report *report);
/* A restore could not read this part of a removal, so it is no longer offered. */
void removal_table_note_damage(const struct decision *decision, struct topic_partition original,
                               struct removal removal);

/* The topic's removal of that name, in the decision's arena; NULL: there is none, or it has expired. */
const struct named_removal *removal_table_find(const struct decision *decision, const struct topic_image *topic,
                                               struct string name);
/* Has the leaders back up its held parts now. */
void removal_table_hasten(const struct decision *decision, struct uuid topic_id, const struct named_removal *named);
/* Carries the removals of a deleted topic over to the undeleted one. */
void removal_table_inherit(const struct decision *decision, struct removal_scope deleted, struct uuid topic_id);

#endif

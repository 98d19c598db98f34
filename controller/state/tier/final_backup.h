/* The backup that precedes the deletion of a topic, and the leaders' reports (common/tier/backup_state.h). */
#ifndef STATE_FINAL_BACKUP_H
#define STATE_FINAL_BACKUP_H

#include "common/metadata/topic_partition.h"
#include "controller/state/decision.h"

struct alter_partition_request;

/* All zero if the decision has no backup_wait. Texts are in the decision's arena. */
struct final_backup {
    bool pending;          /* the deletion is to wait */
    struct string refusal; /* or it is to fail, with this message */
    bool complete;         /* or every leader has stored what was committed when it learnt of the request */
    struct string gap;     /* or it goes ahead although they have not, for this reason: a lower-case clause */
    bool needs_room;       /* that reason is a disk */
};

/* For a topic that can be undeleted. Adds no records. */
struct final_backup final_backup_of(const struct decision *decision, const struct topic_image *topic);
/* Asks the topic's leaders for a backup, unless the topic gets none, or this deletion has asked. */
void final_backup_request(const struct decision *decision, const struct topic_image *topic);
/* Raises the notice that a backup of the partition is damaged. A restore that is under way names its original. */
void final_backup_note_damage(const struct decision *decision, struct topic_partition partition);
/* Records the backup_reports of present leaders, and those of replicas about damaged copies. The sender's broker epoch
 * has been checked. */
void final_backup_note_reports(const struct decision *decision, const struct alter_partition_request *request);

#endif

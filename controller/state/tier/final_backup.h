/* The backup that precedes the deletion of a topic, and the leaders' reports (common/tier/backup_state.h). */
#ifndef STATE_FINAL_BACKUP_H
#define STATE_FINAL_BACKUP_H

#include "controller/state/decision.h"

struct alter_partition_request;

/* All zero if the decision has no backup_wait. */
struct final_backup {
    bool pending;      /* the deletion is to wait */
    bool complete;     /* every leader has stored what was committed when it learnt of the request */
    struct string gap; /* otherwise why not, as a lower-case clause in the decision's arena */
};

/* For a topic that can be undeleted. Adds no records. */
struct final_backup final_backup_of(const struct decision *decision, const struct topic_image *topic);
/* Asks the topic's leaders for a backup, unless none can be made, or this deletion has asked. */
void final_backup_request(const struct decision *decision, const struct topic_image *topic);
/* Records the backup_reports of present leaders, and those of replicas about damaged copies. The sender's broker epoch
 * has been checked. */
void final_backup_note_reports(const struct decision *decision, const struct alter_partition_request *request);

#endif

/* The backup that precedes the deletion of a topic, and the leaders' reports (common/tier/backup_state.h). */
#ifndef STATE_FINAL_BACKUP_H
#define STATE_FINAL_BACKUP_H

#include "controller/state/decision.h"

struct alter_partition_request;

/* All zero if the decision has no backup_wait, or servers of earlier releases may run. */
struct final_backup {
    bool pending;      /* the deletion is to wait */
    bool complete;     /* every leader has stored what was committed when it learnt of the request */
    struct string gap; /* otherwise why not, as a lower-case clause in the decision's arena */
};

/* For a topic that can be undeleted: how long the deletion has waited for its backup. -1: a node has forwarded the
 * deletion, and the backup has yet to be requested. */
int64_t final_backup_waited_ms(const struct decision *decision, const struct topic_image *topic);
/* For such a topic, of a deletion that has waited for so long. Adds no records. */
struct final_backup final_backup_of(const struct decision *decision, const struct topic_image *topic,
                                    int64_t waited_ms);
/* Asks the topic's leaders for a backup, unless none can be made, or this deletion has asked and `renew` is false. */
void final_backup_request(const struct decision *decision, const struct topic_image *topic, bool renew);
/* Records the backup_reports of present leaders, and those of replicas about damaged copies. The sender's broker epoch
 * has been checked. */
void final_backup_note_reports(const struct decision *decision, const struct alter_partition_request *request);

#endif

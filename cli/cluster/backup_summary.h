/* How many topics are backed up, and how old the oldest of their latest backups is, for `millrace status`. */
#ifndef CLI_BACKUP_SUMMARY_H
#define CLI_BACKUP_SUMMARY_H

#include "cli/client/session.h"

/* Of the topics that the user may describe. A zeroed one is unknown. */
struct backup_summary {
    bool known;
    int32_t topics;
    int32_t incomplete;    /* those of them with a partition that has no backup yet */
    int64_t oldest_age_ms; /* since the backups of all others were last found to be complete; -1: there are none */
};

/* Sends the question to a node. `reply` is for reply_deinit. */
void backup_summary_start(struct server *node, struct reply *reply);
/* Waits for the response. Prints nothing. */
struct backup_summary backup_summary_await(struct session *session, struct reply *reply);
/* Appends "6 topics, the oldest 4 min ago". */
void backup_summary_append(struct buffer *out, const struct backup_summary *summary);
/* Writes the member "backups", which is null if the summary is unknown. */
void backup_summary_json(struct json_writer *json, const struct backup_summary *summary);

#endif

/* What `topic undelete` and `topic restore` share: waiting for a new topic's backup, and reporting what it contains. */
#ifndef CLI_BACKUP_DOWNLOAD_H
#define CLI_BACKUP_DOWNLOAD_H

#include "cli/client/tier_status.h"
#include "common/tier/tier.h"

struct backup_download {
    /* The backups that the partitions get; NULL: the controller has not chosen all of them. It lives in `status`. */
    const struct tier_report *report;
    int64_t bytes; /* that the nodes have downloaded since they started, of any topic */
    bool failing;  /* a node's last attempt to download has failed */
    struct tier_status status;
};

/* Sends a change of the store's metadata. NULL after an error line; otherwise the response is for
 * tier_change_result_of. */
const void *tier_change_send(struct server *server, struct tier_change change, bool dry, struct reply *reply);

/* Waits until every partition of the topic has a leader, or until nothing has progressed for --timeout. Fills a zeroed
 * `download`, which needs backup_download_deinit. */
void backup_download_await(struct session *session, const char *topic, struct uuid topic_id,
                           struct backup_download *download);
void backup_download_deinit(struct backup_download *download);

/* False after error lines, unless every partition has downloaded the backup that was asked for, and knows the outcomes
 * of its transactions. Without `cut`, the original still has those records, and they only cause a warning. `state`
 * is a verb for the topic, such as "was created". */
bool backup_download_check(const struct backup_download *download, struct string topic, const char *state, bool cut);
/* Writes those faults as members of an open object. */
void backup_download_json(const struct backup_download *download, struct json_writer *json);
/* "1000 offsets, 12 KiB", or without the size if `bytes` is negative. Returns `text`. The store's figures count
 * offsets, which include transaction markers and records that compaction has removed. */
#define BACKUP_CONTENT_TEXT_MAX 80
const char *backup_content_format(int64_t records, int64_t bytes, char text[BACKUP_CONTENT_TEXT_MAX]);

#endif

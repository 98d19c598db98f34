/* The administrator of tiered storage. It turns tiering on for the other clients' topics as they appear, unless they
 * are compacted; the compacted topic gets remote.backup.enable. In the storm it also plays with the topic `churn`,
 * which is deleted again and again: it pauses its uploads, turns its tiering off, purges it, or undeletes it under
 * another name. The endings give it one task at a time. */
#ifndef SIM_CURATOR_H
#define SIM_CURATOR_H

#include "tests/sim/clients/caller.h"
#include "tests/sim/tier/archive.h"

#define CURATOR_UNDELETED_PREFIX LEDGER_FOREIGN_PREFIX "back-"
#define CURATOR_TOPIC "storm" /* of the tasks */

enum curator_task {
    CURATOR_PLAYS,
    CURATOR_RESTS,     /* it only turns tiering on; it returns to this after each of the next tasks */
    CURATOR_COMMITS,   /* `offset`, for its group and partition 0 */
    CURATOR_FETCHES,   /* sets `offset` to that offset */
    CURATOR_DELETES,   /* the topic with `topic_id` */
    CURATOR_UNDELETES, /* likewise */
    CURATOR_REPEATS,   /* produces `batch` to `log`, and sets `offset` to the one in the response */
    CURATOR_RESUMES,   /* ends the pause of deletion after a restore, and says that the old cluster is gone */
};

struct curator {
    struct caller caller;
    enum curator_task task;
    enum curator_task sent; /* the task of the request in flight */
    struct uuid topic_id;
    bool backed_up; /* as the response to the last deletion says */
    int64_t offset;
    const struct archive_log *log;
    struct bytes batch;
    int32_t undelete_ms; /* of topics other than CURATOR_TOPIC */
    unsigned undeletes;  /* that it has asked for in the storm */
};

void curator_add(struct curator *curator, struct scene *scene);
/* Runs the world until the task is done. False: the world has failed. */
bool curator_do(struct curator *curator, enum curator_task task);
/* The same, but it is no failure if the task is not done in that time. The curator then goes on with it. */
bool curator_try(struct curator *curator, enum curator_task task, uint64_t patience_ns);

#endif

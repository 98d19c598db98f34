/* The operator of the link from the pair's source to its other site. It sends the requests of `millrace mirror`, and
 * checks each status that it gets, by the model (model.h) and for these:
 *
 *     M5 no partition is stopped without the cause that it names
 *     M6 no figure claims more than has happened
 *     M23 no acceptance is demanded for a loss without a cause
 *
 * All functions run the world. False or NULL: the world has failed. */
#ifndef SIM_LINKS_H
#define SIM_LINKS_H

#include "common/client/mirror_calls.h"
#include "tests/sim/mirror/model.h"
#include "tests/sim/mirror/orders.h"

struct links {
    struct pair *pair;
    struct model *model;
    unsigned site; /* of the present request */
    struct mirror_status_call status;
    uint64_t status_ns; /* when it was asked for */
    struct mirror_changes_call changes;
    struct model_report accepted[SITES]; /* in any leg */
    unsigned repairs; /* mirrors that were deleted and added again */
};

/* `mirror check` and `mirror add` of all topics. */
bool links_add(struct links *links);
/* One attempt to get the status at that site. The view is empty if there was no response, and valid until the next. */
const struct mirror_view *links_status(struct links *links, unsigned site, bool live);
/* Pauses or resumes one topic, with one attempt. */
bool links_pause(struct links *links, const char *topic, bool paused);
/* Bytes per second; 0: no limit. */
bool links_limit(struct links *links, int64_t rate);
/* Resumes every paused topic, and with `repair` applies the remedy of each stopped one. One attempt of each. */
bool links_mend(struct links *links, bool repair);
/* Changes the link at that site, so that its periodic jobs run at once. One attempt. */
bool links_hurry(struct links *links, unsigned site);
/* Without faults: accepts differences until the status succeeds with a comparison that has begun after this call, and
 * checks that. Does nothing if a partition is stopped. */
bool links_audit_status(struct links *links);
/* `mirror offsets --to-source` of one group. The result is valid until the next order. */
bool links_return_offsets(struct links *links, const char *group, struct mirror_task_result *result);

/* The steps of `promote`. Its check, whose differences are added to `report`, and accepted afterwards.
 * Returns whether the command would end with success. */
bool links_compare(struct links *links, struct model_report *report);
/* One attempt to begin the promotion of all topics that are copying. Returns their number. */
int32_t links_promote(struct links *links);
/* Whether each of the pair's topics is promoted, and no other mirror is left. Does not run the world. */
bool links_are_promoted(const struct links *links);
bool links_seal(struct links *links);
/* Returns when every topic of the other site is promoted at that one. */
bool links_fail_over(struct links *links, unsigned site);
/* Makes the other site, which was the source before, a mirror. */
bool links_reverse(struct links *links);

#endif

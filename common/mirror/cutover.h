/* The rules that the command and the console share when they change the states of a link's topics. Pure. Each `view`
 * has one link, and those of its topics that the operator has selected.
 *
 *     pause, resume   validate mirror_state_changes, then apply them
 *     failover        the same, after showing mirror_failover_risks and the differences; a seal goes with the changes
 *     promote         validate; compare; apply; wait for mirror_promotion_of; seal; compare again, because the source
 *                     may have changed meanwhile. The seal comes late, so that a timeout leaves the link as it was.
 *
 * To compare is to run MIRROR_TASK_CHECK with `as_stored`, and to fail unless mirror_differences_pass. */
#ifndef MIRROR_CUTOVER_H
#define MIRROR_CUTOVER_H

#include "common/mirror/status.h"

struct mirror_change_list {
    struct mirror_change *items; /* with room for one more */
    int32_t count;
};

/* For the promotion of a whole link: removes the mirrors whose source topic is deleted from the view, and returns their
 * number. A promotion compares each mirror with its source topic, so only a failover can take these. */
size_t mirror_leave_out_deleted(struct mirror_view *view);
/* What the operator is told of `count` such mirrors, in `arena`; null if there are none. */
struct string mirror_left_out_text(size_t count, struct string link, struct arena *arena);
/* One change for each topic that is not promoted. They are in `arena`, and outlive the view. */
struct mirror_change_list mirror_state_changes(const struct mirror_view *view, enum mirror_operation operation,
                                               struct arena *arena);
/* Whether a promotion or failover must be followed by MIRROR_SEAL. `whole_link`: the operator has named no topics. */
bool mirror_needs_seal(const struct mirror_view *view, bool whole_link);
size_t mirror_count_in_state(const struct mirror_view *view, enum mirror_state state);

/* The link's patterns of topics, the exclusions that an operator has added, and `acls`. All is allocated from `arena`,
 * and the other fields have their defaults. `link` may be NULL, which selects nothing. */
struct mirror_link mirror_link_selection(const struct mirror_link *link, struct arena *arena);
/* The MIRROR_ADD that follows the reversal of a whole link, so that it also mirrors the topics that are new since the
 * cut-over. It selects what `forward`, the other cluster's link to this one, has selected, because a wider choice would
 * bring topics and ACLs that the clusters have never shared. If `own`, the link here, has patterns already, it keeps
 * its exclusions and its choice of ACLs. Both may be NULL. The change borrows only `name`, and may have no `topics`. */
struct mirror_change mirror_way_back_change(struct string name, const struct mirror_link *own,
                                            const struct mirror_link *forward, struct arena *arena);

enum mirror_promotion {
    MIRROR_PROMOTION_RUNNING,
    MIRROR_PROMOTION_DONE,  /* all topics are promoted */
    MIRROR_PROMOTION_FAILED /* no attempt is left, but a mirror is */
};

enum mirror_promotion mirror_promotion_of(const struct mirror_view *view);

struct mirror_risks {
    int64_t missing_records;    /* the last known lag of the partitions that have one */
    int64_t unknown_partitions; /* the others */
    int64_t deleted_topics;     /* mirrors of topics that the source no longer has */
    int64_t groups_age_ms;      /* since the offsets of all partitions were copied; -1: unknown */
    bool source_alive;          /* it has responded recently, so a promotion may be possible */
};

/* The view must have the nodes' reports. */
struct mirror_risks mirror_failover_risks(const struct mirror_view *view);

#endif

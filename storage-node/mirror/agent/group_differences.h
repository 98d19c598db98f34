/* Compares the group offsets of both clusters, for the agent and for `check`. */
#ifndef MIRROR_GROUP_DIFFERENCES_H
#define MIRROR_GROUP_DIFFERENCES_H

#include "storage-node/mirror/agent/group_reader.h"

/* What happens to an offset of this cluster. */
enum offset_fate {
    OFFSET_STAYS,   /* the source has one too, the group is in use here, or the partition does not follow the source */
    OFFSET_DELETED, /* it is a copy, and the source has deleted the original */
    OFFSET_LISTED   /* the source lacks it, but may never have had it */
};

/* Three steps, in this order: they list the groups of both sides, and read their offsets. */
void group_differences_list(struct round *round);
void group_differences_read_local(struct round *round);
void group_differences_read_source(struct round *round);

/* `local` is one of the group's offsets here. Holds only if the source's offsets are known. */
enum offset_fate group_offset_fate(const struct image *image, const struct followed_group *group,
                                   const struct group_offset *local);
/* A step that adds a finding for each difference that the agent does not mend. */
void group_differences_report(struct round *round);
/* Adds a finding if the group is not copied any more, but is further or still in use at the source. */
void group_differences_report_behind(struct round *round, const struct followed_group *group);

#endif

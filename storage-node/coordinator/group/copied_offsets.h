/* The rules for group offsets that a mirror link copies from its source (docs/decisions/0062-following-a-source.md).
 * Each offset's record says whether it is a copy, so the rules hold after a change of coordinator and after compaction.
 * A copy of a negative offset deletes the stored one, unless the group has members. Pure. */
#ifndef COORDINATOR_COPIED_OFFSETS_H
#define COORDINATOR_COPIED_OFFSETS_H

#include "common/metadata/image.h"
#include "storage-node/coordinator/group/group_offsets.h"

/* The `origin` of a copy. That of a client's commit is 0, or the cut_epoch of a topic that has been reversed. */
#define OFFSET_ORIGIN_COPY (-1)

/* The origin of a client's commit for the topic. */
int32_t copied_offsets_origin(const struct image *image, struct string topic);
/* Whether a client has committed the offset in this cluster, on a topic that is or was a mirror. Commits from before a
 * reversal do not count, because the group has moved to the source since; nor do its old ones on other topics. */
bool copied_offsets_is_own(const struct image *image, struct string topic, const struct committed_offset *offset);
/* Whether that is true of any of a group's offsets. No copy is then written to the group. */
bool copied_offsets_any_own(const struct image *image, const struct group_offsets *offsets);
/* Whether a copy may replace the partition's offset: the topic is still a mirror, and the offset is the one that the
 * sender has seen. `expected` is that offset plus 1, or 0 for none. A delayed copy thus never replaces a later one. */
bool copied_offsets_may_replace(const struct image *image, const struct group_offsets *offsets, struct string topic,
                                int32_t partition, int64_t expected);
/* The origin of a copy that sets the partition's offset. A commit from before a reversal that is only moved to the cut
 * does not become a copy, or the link would delete it because the source lacks it. */
int32_t copied_offsets_copy_origin(const struct image *image, const struct group_offsets *offsets, struct string topic,
                                   int32_t partition, int64_t offset);
/* Whether the offset is a copy that must not expire yet. The source refreshes only offsets that change, so their
 * retention begins when the topic is promoted. */
bool copied_offsets_are_kept(const struct image *image, struct string topic, const struct committed_offset *offset,
                             int64_t wall_ms, int64_t retention_ms);
/* The error for a member whose group does not exist here, or not in its kind. It may have moved from a link's source,
 * and joins again on UNKNOWN_MEMBER_ID, while GROUP_ID_NOT_FOUND ends it. */
int16_t copied_offsets_stranger_error(const struct image *image);

#endif

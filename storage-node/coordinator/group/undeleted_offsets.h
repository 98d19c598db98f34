/* The rules for the group offsets of a deleted stored topic (docs/decisions/0067-restoring-from-the-store.md). They
 * stay, hidden by their topic id, while the topic can be undeleted. After an undelete an expiry round commits them
 * again for the new topic. Pure. */
#ifndef COORDINATOR_UNDELETED_OFFSETS_H
#define COORDINATOR_UNDELETED_OFFSETS_H

#include "common/metadata/image.h"
#include "storage-node/coordinator/group/group_offsets.h"

/* What has become of the topic with an id. */
struct topic_fate {
    struct uuid id;
    bool recoverable;                    /* it has a tombstone, or gets one when this image learns of its deletion */
    const struct topic_image *successor; /* the topic that it was undeleted as, borrowed from the image; NULL: none */
};

/* Makes *fate that of `id`, unless it is already. Zero it first, and again for another image. */
void topic_fate_find(const struct image *image, struct uuid id, struct topic_fate *fate);
/* Whether there is a successor, and it is not known yet where its partition continues. */
bool undeleted_offset_waits(const struct image *image, const struct topic_image *successor, int32_t partition);
/* The offset for the successor: `offset`, but at most where the partition continued. The result has no metadata. */
struct committed_offset undeleted_offset(const struct image *image, const struct topic_image *successor,
                                         const struct committed_offset *offset);
/* Whether any of a group's offsets has yet to be committed for an undeleted topic. */
bool undeleted_offsets_pending(const struct image *image, const struct group_offsets *offsets);

#endif

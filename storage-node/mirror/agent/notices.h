/* Notices about what a link will not copy although its operator probably expects it. They go to round->findings. */
#ifndef MIRROR_NOTICES_H
#define MIRROR_NOTICES_H

#include "storage-node/mirror/agent/round.h"

/* Names the link's patterns that match no topic, and the topics that it may exclude by accident.
 * round->metadata must list all of the source's topics. */
void notice_unmatched_topics(struct round *round);
/* Names the promoted topics that round->metadata lacks, which must list all. */
void notice_unwatched_topics(struct round *round);
/* Names the link's patterns that match no group, and the groups that need a step of their own at the cut-over. The
 * source's offsets must have been read. */
void notice_groups(struct round *round);

#endif

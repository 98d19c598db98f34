/* The log start offsets that DeleteRecords has set (docs/decisions/0044-log-start-in-the-metadata.md).
 *
 * Each is a ConfigRecord of type BROKER, which every release can replay, on a resource that no request can name:
 * "start/TOPIC_ID/PARTITION". Its value is "LEADER_EPOCH OFFSET". The removal of a topic removes them too.
 * Another key of that resource has the partition's unclean epoch. */
#ifndef METADATA_LOG_STARTS_H
#define METADATA_LOG_STARTS_H

#include "common/base/bytes.h"
#include "common/metadata/topic_partition.h"

struct arena;
struct image;
struct record_list;

/* The records below `offset` that were written in `leader_epoch` or before are deleted. The epoch matters after an
 * unclean election, when later epochs reuse those offsets. */
struct log_start {
    int64_t offset; /* 0: no records were deleted */
    int32_t leader_epoch;
};

struct log_start image_log_start(const struct image *image, struct topic_partition partition);
/* For image_changes.config_changed: whether `resource`, of type BROKER, is the log start of a partition. */
bool log_start_resource_partition(struct string resource, struct topic_partition *partition);
/* Adds the record that replaces the partition's log start. Its strings are allocated from `arena`. */
void record_list_add_log_start(struct record_list *records, struct arena *arena, struct topic_partition partition,
                               struct log_start start);

/* The last leader epoch whose leader may have lacked committed records; 0: none. Followers set aside what they truncate
 * of earlier epochs. */
int32_t image_unclean_epoch(const struct image *image, struct topic_partition partition);
/* Adds the record that replaces it. Its strings are allocated from `arena`. */
void record_list_add_unclean_epoch(struct record_list *records, struct arena *arena, struct topic_partition partition,
                                   int32_t leader_epoch);

#endif

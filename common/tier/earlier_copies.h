/* The whole copies of a topic as its leaders list them in the metadata, and the restore of an earlier one as a new
 * topic (docs/decisions/0098-undoing-mistakes.md). The lists serve only to show copies, and to refuse a restore early.
 * A restore takes what it finds in the store. All times are wall-clock milliseconds. */
#ifndef TIER_EARLIER_COPIES_H
#define TIER_EARLIER_COPIES_H

#include "common/json/json.h"
#include "common/tier/tier.h"

/* Of a partition's list, and of a topic's restore points. */
#define COPY_LIST_MAX 32

/* The copies of one partition; all zero: none is known. */
struct copy_list {
    int64_t current_ms; /* the newest copy has all that was committed then */
    int64_t oldest_ms;  /* when the oldest was written, which `copies` may have no room for */
    int32_t count;
    struct tier_copy copies[COPY_LIST_MAX]; /* the newest first */
};

/* Adds a copy that is older than the others. */
void copy_list_add(struct copy_list *list, struct tier_copy copy);
/* Includes the copies from before an undelete, while the topic keeps them. The topic may be deleted. */
struct copy_list tier_copy_list(const struct image *image, struct topic_partition partition);
/* The `current_ms` that the partition's leader has last reported; 0: none. */
int64_t tier_reported_copy_ms(const struct image *image, struct topic_partition partition);

/* Merges the lists of the topic's partitions. Copies that were written in one round make one restore point. The result
 * is allocated from `arena`. */
struct tier_backup_status tier_backup_status_of(const struct image *image, const struct topic_image *topic,
                                                struct arena *arena);
/* Writes it as an object. */
void tier_backup_status_json(const struct tier_backup_status *status, struct json_writer *json);

/* What a topic was restored from by TIER_RESTORE. */
struct restore_source {
    struct uuid topic_id; /* the original's present id, if it was undeleted since; zero: the topic was not restored */
    int64_t before_ms;
};

struct restore_source tier_restore_source(const struct image *image, struct uuid topic_id);
/* Whether a restore has yet to choose or download copies of the topic, so that none may be removed. */
bool tier_is_being_restored(const struct image *image, struct uuid topic_id);
/* When the copy was written from which the partition was undeleted or restored; 0: unknown, or there was none. */
int64_t tier_undeleted_copy_ms(const struct image *image, struct topic_partition partition);
/* Whether that copy was chosen because a newer one is damaged or incomplete. */
bool tier_undeleted_skipped_copy(const struct image *image, struct topic_partition partition);

#endif

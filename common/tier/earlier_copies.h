/* The whole copies of a topic as its leaders list them in the metadata, and the restore of an earlier one as a new
 * topic (docs/decisions/0098-undoing-mistakes.md). The lists serve only to show copies, and to refuse a restore early.
 * A restore takes what it finds in the store. All times are wall-clock milliseconds. */
#ifndef TIER_EARLIER_COPIES_H
#define TIER_EARLIER_COPIES_H

#include "common/json/json.h"
#include "common/tier/removals.h"
#include "common/tier/tier.h"

/* Of a partition's list, and of a topic's restore points. */
#define COPY_LIST_MAX 32

/* Of the undecided transactions of a partition, so many are named. */
#define UNDECIDED_NAMED_MAX 4

/* The copies of one partition; all zero: none is known. */
struct copy_list {
    int64_t current_ms; /* the newest copy has all that was committed then */
    int64_t oldest_ms;  /* when the oldest was written, which `copies` may have no room for */
    int64_t policy;     /* a digest of the retention and cleanup settings at that time; 0: unknown */
    int64_t policy_ms;  /* of the first backup after the last change of those settings; 0: there was none */
    int64_t end_offset; /* of the newest copy; 0: unknown */
    int32_t count;
    int32_t own_count; /* of those that tier_copy_list returns: how many are from after an undelete */
    struct tier_copy copies[COPY_LIST_MAX]; /* the newest first */
};

/* Adds a copy that is older than the others. */
void copy_list_add(struct copy_list *list, struct tier_copy copy);
/* Includes the copies from before an undelete, while the topic keeps them. The topic may be deleted. */
struct copy_list tier_copy_list(const struct image *image, struct topic_partition partition);
/* The `current_ms` that the partition's leader has last reported; 0: none. */
int64_t tier_reported_copy_ms(const struct image *image, struct topic_partition partition);

/* Finds the copy that a restore with `before_ms` would choose; all zero: there is none. False: the list does not reach
 * back that far, or the partition has no list yet. */
bool copy_list_choose(const struct copy_list *list, int64_t before_ms, struct tier_copy *copy);
/* The bytes of a copy; -1: unknown. */
static inline int64_t tier_copy_bytes(struct tier_copy copy)
{
    return copy.bytes == 0 && copy.records > 0 ? -1 : copy.bytes;
}
/* Sums up those copies of all partitions. Its `before_ms` follows the newest. False: one of them is not listed. */
bool tier_restore_preview(const struct image *image, const struct topic_image *topic, int64_t before_ms,
                          struct tier_restore_point *preview);

/* When the backups of all partitions were last found to have everything that was committed; -1: one has none. */
int64_t tier_backed_up_ms(const struct image *image, const struct topic_image *topic);
/* Merges the lists of the topic's partitions. Copies that were written in one round make one restore point.
 * `retention_ms` is topic_config_backup_retention_ms. The result is allocated from `arena`. */
struct tier_backup_status tier_backup_status_of(const struct image *image, const struct topic_image *topic,
                                                int64_t retention_ms, int64_t now_ms, struct arena *arena);
/* What a restore of the removal brings back. The result borrows its name. */
struct tier_restore_point tier_removal_preview(const struct named_removal *named);
/* Writes it as an object. */
void tier_backup_status_json(const struct tier_backup_status *status, struct json_writer *json);

/* What a topic was restored from by TIER_RESTORE. */
struct restore_source {
    struct uuid topic_id; /* the original's present id, if it was undeleted since; zero: the topic was not restored */
    int64_t before_ms;
    int64_t request_id; /* of the change; 0: it had none */
    bool of_removal;    /* the partitions get their tier_restored_removal, and before_ms does not count */
};

struct restore_source tier_restore_source(const struct image *image, struct uuid topic_id);
/* Whether the partition of an undeleted or restored topic is empty for want of a backup. */
bool tier_lacks_copy(const struct image *image, struct topic_partition partition);
/* Whether a restore has yet to choose or download copies of the topic, so that none may be removed. */
bool tier_is_being_restored(const struct image *image, struct uuid topic_id);

/* The copy from which a partition was undeleted or restored. Release 0.7.0 records only the first two fields. */
struct chosen_copy {
    int64_t written_ms; /* 0: unknown, or there was none */
    bool skipped;       /* a newer one is damaged or incomplete */
    int64_t records;    /* this and the next are -1 if they are unknown */
    int64_t bytes;
    int32_t undecided;  /* transactions that were open in it */
    int64_t producer_ids[UNDECIDED_NAMED_MAX]; /* of the first of those transactions */
};

struct chosen_copy tier_chosen_copy(const struct image *image, struct topic_partition partition);

/* A chosen copy that a replica could not download. The partition gets an older one that lacks the damaged object. */
struct rejected_copy {
    int64_t written_ms; /* 0: no copy was rejected */
    int64_t object;     /* whole_copy_object_digest of that object's name, or of the manifest's */
};

struct rejected_copy tier_rejected_copy(const struct image *image, struct topic_partition partition);
/* The `object` for which a restore has last rejected one of this partition's own copies; 0: none. */
int64_t tier_damaged_object(const struct image *image, struct topic_partition partition);

#endif

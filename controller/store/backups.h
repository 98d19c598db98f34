/* Backups of the metadata in the store: the file of `millrace quorum backup`, in an envelope.
 *
 * A backup's name has the history where other names have an epoch, and the metadata offset as its sequence number.
 * Controllers that have lost their disks may begin a new history under the same cluster id. They must neither delete
 * nor hide the backups of the first one, so each history is a source of its own.
 *
 * The functions block, and set the call's problem when they fail. */
#ifndef CONTROLLER_STORE_BACKUPS_H
#define CONTROLLER_STORE_BACKUPS_H

#include "common/metadata/restore.h"
#include "common/store/inventory.h"

/* How many backups of a history stay. */
#define STORE_BACKUPS_KEPT 3

/* One history of one cluster. */
struct backup_source {
    struct uuid cluster_id;
    int32_t history;
    struct store_name newest[STORE_BACKUPS_KEPT]; /* the newest first */
    size_t count;                                 /* of those, at least 1 */
};

/* Stores the backup. `random` is part of its name. May be repeated with the same arguments. */
MUST_USE enum status store_backup_save(struct store *store, struct store_call *call, const struct backup *backup,
                                       uint64_t random);
/* Removes the backups of that one's history that are not among the newest. */
MUST_USE enum status store_backup_prune(struct store *store, struct store_call *call, const struct backup *backup);
/* Replaces the contents of `sources` by a struct backup_source for each history that has a backup in the store. */
MUST_USE enum status store_backup_list(struct store *store, struct store_call *call, struct buffer *sources);
/* Loads the source's newest intact backup; the caller owns backup->image. *skipped is the number of newer ones. */
MUST_USE enum status store_backup_load(struct store *store, struct store_call *call, const struct backup_source *source,
                                       struct backup *backup, size_t *skipped);
/* Removes a former cluster's backups, whole copies and markers. The objects of its tiered topics stay, and so do the
 * copies that `image` keeps. */
MUST_USE enum status store_backup_erase_cluster(struct store *store, struct store_call *call, const struct image *image,
                                                struct uuid cluster_id);

#endif

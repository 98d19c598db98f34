/* Backups of the metadata, and what an image says about its restore (docs/decisions/0025-restoring-the-metadata.md) and
 * its history (0042-history-identity.md).
 *
 * A backup file, all numbers big-endian:
 *
 *      0  8    magic "MLBACK\0\1"     32  i64  offset of the last record
 *      8  16   cluster id             40  i32  its epoch
 *     24  i64  wall clock, ms         44  u32  CRC-32C of bytes 0-43 and of all that follows
 *     48  the snapshot, as image_write_snapshot writes it */
#ifndef METADATA_RESTORE_H
#define METADATA_RESTORE_H

#include "common/base/buffer.h"
#include "common/metadata/image.h"

/* ConfigRecords of type BROKER, on a resource that no request can name. */
#define RESTORE_RESOURCE "restore"
#define RESTORE_OFFSET "offset"   /* at which the history after the newest restore begins */
#define RESTORE_PENDING "pending" /* set until the restored partitions have leaders */
#define RESTORE_FOUND "former"    /* what the check of RESTORE_GONE_KEY has found: one of the next two */
#define RESTORE_FOUND_STOPPED "stopped"
#define RESTORE_FOUND_RUNNING "running"
#define HISTORY_RESOURCE "history"
#define HISTORY_ID "id" /* in decimal; a restore keeps it */
/* The nodes' setting that a restore turns on for the whole cluster. */
#define RESTORE_PAUSE_KEY "log.deletion.paused"
/* The message of the notice deletion_paused, which controllers and nodes report. */
#define RESTORE_PAUSE_NOTICE \
    "retention and compaction are paused, so the disks fill up: check the topics' configs, then " \
    "unset " RESTORE_PAUSE_KEY
/* For a restore from the store (docs/decisions/0067-restoring-from-the-store.md): the resource whose keys are the ids
 * of the former clusters, and two settings of the whole cluster. */
#define RESTORE_FORMER_RESOURCE "former-clusters"
#define RESTORE_NODES_KEY "remote.restore.nodes"
#define RESTORE_GONE_KEY "remote.old.cluster.gone"
/* Its keys are the ids of the topics that are being undeleted from whole copies (common/tier/tier.h). */
#define RESTORE_UNDELETING_RESOURCE "undeleting"

#define BACKUP_BYTES_MAX ((size_t)1024 * 1024 * 1024)

struct backup {
    struct uuid cluster_id;
    int64_t taken_ms;
    struct image *image;
};

void backup_encode(const struct backup *backup, struct buffer *into);
/* On STATUS_OK the caller owns backup->image. STATUS_INVALID: no backup. STATUS_CORRUPT: a damaged one. Otherwise a
 * snapshot that this release cannot replay. */
MUST_USE enum status backup_decode(struct bytes file, struct backup *backup);

/* The offset of the newest restore; -1: the metadata was never restored. */
int64_t image_restored_offset(const struct image *image);
/* The id of the image's history; 0: no controller that writes one has led yet. */
uint64_t image_history_id(const struct image *image);
/* The history id that this batch of the metadata log sets, which only its first record can do; 0: none. */
uint64_t batch_history_id(struct bytes batch);
bool image_restore_is_pending(const struct image *image);
/* Whether RESTORE_PAUSE_KEY is set for the cluster. */
bool image_deletion_is_paused(const struct image *image);
/* Whether the partition has had no leader since a restore, or since it was undeleted from a whole copy, so that nothing
 * is known about its replicas. */
bool image_partition_awaits_restore(const struct image *image, const struct partition_image *partition);
/* Moves the image to `offset`, and forgets every proof on which a node deletes files: a removed replica may have
 * returned in the history that is lost, and a deletion in one controller's log may never have been committed. Takes the
 * reference `*image` and replaces it. */
void image_begin_history(struct image **image, int64_t offset);

/* The clusters that this one was restored from through the store, directly or not; zero past the last one. Its pointers
 * and manifests may name their objects. */
struct uuid image_former_cluster_at(const struct image *image, size_t index);
/* Whether RESTORE_GONE_KEY is set, and whether RESTORE_FOUND has this value (controller/store/former_watch.h). */
bool image_old_cluster_is_declared_gone(const struct image *image);
bool image_old_cluster_was_found(const struct image *image, const char *found);
/* Whether both say that no former cluster runs, so that their objects may be deleted. */
bool image_old_cluster_is_gone(const struct image *image);
/* How many nodes must be active before the replicas of a cluster that was restored from the store are placed. */
int32_t image_restore_nodes(const struct image *image);
/* Removes all nodes and controllers with their settings, the balancer's marks, and what an unfinished restore has noted
 * about partitions. Takes the reference `*image` and replaces it. */
void image_forget_servers(struct image **image);

#endif

/* After a restore of the metadata, the longest log among the nodes that are present leads each partition. A node that
 * comes later may have records that the leader lacks, and would truncate them as a follower. It sets such copies aside
 * before it opens any partition (docs/decisions/0025-restoring-the-metadata.md).
 *
 *     LOG_DIR/.millrace_restored     the offset of the newest restore that the directory has dealt with, in decimal;
 *                                    one less until the node has seen the elections begin */
#include "common/base/ids.h"
#include "common/base/memory.h"
#include "common/config/addresses.h"
#include "common/env/disk.h"
#include "common/metadata/restore.h"
#include "common/trace/trace.h"
#include "storage-node/log/directory/log_directory.h"
#include "storage-node/log/directory/partition_directory.h"
#include "storage-node/log/directory/partition_metadata.h"
#include "storage-node/node/node_private.h"

#include <inttypes.h>
#include <stdio.h>

#define MARK_NAME ".millrace_restored"
#define MARK_SIZE_MAX 24

struct copy_scan {
    struct node *node;
    const struct image *image;
    const char *log_directory;
    enum status status;
};

static const char *mark_path(const struct node *node, size_t directory, char path[DISK_PATH_MAX])
{
    snprintf(path, DISK_PATH_MAX, "%s/" MARK_NAME, directories_path(node->service.directories, directory));
    return path;
}

/* -1 if the mark is missing or unreadable, which at worst sets aside copies that are out of sync. */
static int64_t mark_read(const struct node *node, size_t directory)
{
    char path[DISK_PATH_MAX];
    int64_t offset;
    uint8_t *text;
    size_t size;

    if (disk_read_file(node->env->disk, mark_path(node, directory, path), MARK_SIZE_MAX, &text, &size) != STATUS_OK) {
        return -1;
    }
    if (!config_read_number((struct string){(const char *)text, size}, INT64_MAX / 16, &offset)) {
        offset = -1;
    }
    memory_free(text);
    return offset;
}

void node_read_restore_marks(struct node *node)
{
    node->restore_seen = -1;
    node->restore_marked = INT64_MAX;
    for (size_t i = 0; i < directories_count(node->service.directories); i++) {
        const int64_t offset = mark_read(node, i);

        node->restore_seen = offset > node->restore_seen ? offset : node->restore_seen;
        node->restore_marked = offset < node->restore_marked ? offset : node->restore_marked;
    }
}

/* Every directory has its own mark, because a disk can miss a restore too. */
static void marks_write(struct node *node, int64_t offset)
{
    char text[MARK_SIZE_MAX];
    const size_t size = (size_t)snprintf(text, sizeof(text), "%" PRId64, offset);

    for (size_t i = 0; i < directories_count(node->service.directories); i++) {
        char path[DISK_PATH_MAX];
        enum status status;

        if (directories_failed(node->service.directories, i)) {
            continue;
        }
        status = disk_replace_file(node->env->disk, mark_path(node, i, path), bytes_of(text, size));
        if (status != STATUS_OK) {
            trace_warn("restore_mark_failed", T_TEXT("path", path), T_STATUS("why", status));
        }
    }
    node->restore_marked = offset;
}

/* Whether the partition's history has been decided without this node's copy. */
static bool was_passed_over(const struct copy_scan *scan, const struct topic_image *topic, int32_t partition)
{
    const int32_t id = scan->node->id;
    struct partition_image row;

    if (!topic_image_partition(topic, partition, &row)) {
        return !image_restore_is_pending(scan->image); /* the topic may grow, and assign that number to this node */
    }
    return !image_partition_awaits_restore(scan->image, &row) && !ids_have(row.isr, row.isr_count, id) &&
           !ids_have(row.elr, row.elr_count, id) && !ids_have(row.last_known_elr, row.last_known_elr_count, id);
}

/* Sets *has if the directory holds records of that topic. Other directories are left to stray_partitions.c. */
static enum status has_records_of(struct disk *disk, const char *directory, struct uuid topic_id, bool *has)
{
    struct partition_identity identity;
    char path[DISK_PATH_MAX];
    enum status status;

    *has = false;
    snprintf(path, sizeof(path), "%s/" PARTITION_METADATA_NAME, directory);
    status = partition_metadata_read(disk, path, topic_id, &identity);
    if (status != STATUS_OK || (identity.owner != OWNER_PROVEN && identity.owner != OWNER_CLAIMED) ||
        !uuid_equal(identity.topic_id, topic_id)) {
        return status;
    }
    return partition_directory_has_records(disk, directory, has);
}

static void judge_copy(void *context, const char *path)
{
    struct copy_scan *scan = context;
    struct node *node = scan->node;
    const char *slash = strrchr(path, '/');
    struct log_directory_entry entry;
    const struct topic_image *topic;
    char renamed[DISK_PATH_MAX];
    bool has_records;

    if (!string_is((struct string){path, (size_t)(slash - path)}, scan->log_directory)) {
        return;
    }
    log_directory_entry_parse(slash + 1, &entry);
    topic = image_topic_by_name(scan->image, entry.topic);
    if (scan->status != STATUS_OK || topic == NULL || !was_passed_over(scan, topic, entry.partition)) {
        return;
    }
    scan->status = has_records_of(node->env->disk, path, topic_image_id(topic), &has_records);
    if (scan->status != STATUS_OK || !has_records) {
        return;
    }
    scan->status = partition_directory_retire(node->env->disk, path, uuid_random(node_random, node->env),
                                              PARTITION_DIRECTORY_STRAY, renamed);
    if (scan->status != STATUS_OK) {
        return;
    }
    scan->status = disk_sync_parent(node->env->disk, renamed);
    directories_forget(node->service.directories, entry.topic, entry.partition);
    trace_error("partition_missed_restore", T_TEXT("path", path), T_TEXT("now", renamed),
                T_TEXT("why", "after the metadata was restored, a leader was elected without this replica, which may "
                              "have records that the leader lacks"),
                T_TEXT("to_do", "compare its log with the partition, and remove it if it is not needed"));
}

/* Judges the copies in each working log directory that has not dealt with the image's restore. What an operator has put
 * into a new directory comes from the node's other ones. */
static enum status judge_directories(struct node *node, const struct image *image)
{
    const struct directories *directories = node->service.directories;
    struct copy_scan scan = {.node = node, .image = image};

    for (size_t i = 0; i < directories_count(directories); i++) {
        const int64_t mark = directories_is_new(directories, i) ? node->restore_seen : mark_read(node, i);

        if (mark < image_restored_offset(image) && !directories_failed(directories, i)) {
            scan.log_directory = directories_path(directories, i);
            directories_strays(directories, judge_copy, &scan);
        }
    }
    return scan.status;
}

/* Until then the node can still miss the elections: it may fail, and be unregistered. A restore can stay pending for a
 * single partition, so the first of the node's partitions that no longer waits is enough. */
static bool elections_have_begun(const struct image *image, int32_t id)
{
    struct partition_image row;

    if (!image_restore_is_pending(image)) {
        return true;
    }
    for (size_t i = 0; i < image_held_topic_count(image, id); i++) {
        const struct topic_image *topic = image_held_topic_at(image, id, i);

        for (int32_t j = 0; topic_image_partition(topic, j, &row); j++) {
            if (!image_partition_awaits_restore(image, &row) && ids_have(row.replicas, row.replica_count, id)) {
                return true;
            }
        }
    }
    return false;
}

bool node_handle_restore(struct node *node, const struct image *image)
{
    const int64_t offset = image_restored_offset(image);
    const struct broker_image *self = image_broker(image, node->id);
    int64_t mark;

    if (offset <= node->restore_marked) {
        return true;
    }
    if (!node->restore_judged) {
        /* From this registration on the elections wait for the node, so this image has all that it has missed. */
        if (self == NULL || self->epoch != controller_link_broker_epoch(node->service.link)) {
            return false;
        }
        if (judge_directories(node, image) != STATUS_OK) {
            node->options.fatal(node->options.context, "the node has missed a restore of the metadata, and cannot set "
                                                       "its partitions aside: check its disks");
            return false;
        }
        node->restore_judged = true;
    }
    /* The lower mark is enough to refuse the old controllers, and makes the next start judge the copies again. */
    mark = elections_have_begun(image, node->id) ? offset : offset - 1;
    if (mark > node->restore_marked) {
        marks_write(node, mark);
    }
    return true;
}

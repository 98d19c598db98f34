/* Partition directories that the metadata does not assign to this node. Their files are deleted only on proof that the
 * topic was deleted, or that the replica was reassigned and the partition has a leader elsewhere; that the metadata
 * does not know them proves nothing (docs/decisions/0014-delete-on-proof.md). Without proof a directory stays under its
 * name, is reported, and is judged again whenever the metadata changes. It is set aside if a new topic needs the name,
 * or if it has records and does not say whose they are (docs/decisions/0008-directory-ownership.md).
 *
 * A topic of the same name may have come since. Its partition waits for the name (see replica_set.c) and asks for it;
 * what counts as found at the start was never opened, since the places of deletions that this process has seen are
 * forgotten by then (directories_caught_up). Directories that were opened at the start are not looked at here: there
 * may be thousands. */
#include "common/base/ids.h"
#include "common/base/memory.h"
#include "common/env/disk.h"
#include "common/metadata/removals.h"
#include "common/metadata/restore.h"
#include "common/rpc/problems.h"
#include "common/trace/trace.h"
#include "storage-node/log/directory/epoch_cache.h"
#include "storage-node/log/directory/log_directory.h"
#include "storage-node/log/directory/partition_directory.h"
#include "storage-node/log/directory/partition_metadata.h"
#include "storage-node/log/directory/tail_directory.h"
#include "storage-node/node/node_private.h"
#include "wire/broker_heartbeat.h"

#include <stdio.h>

/* A report checks that this many directories still exist, and assumes it of the rest. */
#define STRAYS_VERIFIED_MAX 64
/* The limit of a heartbeat. */
#define STRAYS_TOLD_MAX 100000

enum stray_fate {
    STRAY_STAYS, /* it cannot be read, or a partition of today's metadata owns it */
    STRAY_GOES,
    STRAY_HAS_MOVED,  /* it goes too */
    STRAY_IS_UNKNOWN, /* it names its topic, and there is no proof that it may go */
    STRAY_IS_KEPT,    /* under another name, for the operator */
    STRAY_IS_NONE,    /* somebody keeps other things there, under a name like a partition's */
};

/* A directory that is being judged; in node->strays while it waits for proof or for the operator. */
struct stray {
    struct list link;
    struct partition_identity identity;
    struct log_directory_entry entry; /* points into `path` */
    int32_t log_epoch;                /* the newest leader epoch of its records, or EPOCH_NONE */
    bool set_aside;
    char path[];
};

static bool stray_names_topic(const struct stray *stray)
{
    return (stray->identity.owner == OWNER_PROVEN || stray->identity.owner == OWNER_CLAIMED) &&
           !uuid_is_zero(stray->identity.topic_id);
}

static int32_t read_log_epoch(struct disk *disk, const char *directory)
{
    char path[DISK_PATH_MAX];
    struct epoch_cache epochs;
    int32_t epoch = EPOCH_NONE;
    uint8_t *text;
    size_t size;

    if (snprintf(path, sizeof(path), "%s/%s", directory, EPOCH_FILE_NAME) >= (int)sizeof(path) ||
        disk_read_file(disk, path, EPOCH_FILE_SIZE_MAX, &text, &size) != STATUS_OK) {
        return EPOCH_NONE;
    }
    epoch_cache_init(&epochs);
    if (epoch_cache_decode(bytes_of(text, size), &epochs) == STATUS_OK) {
        epoch = epoch_cache_latest(&epochs);
    }
    epoch_cache_deinit(&epochs);
    memory_free(text);
    return epoch;
}

/* Reads what the directory says of itself; the caller frees the result. NULL: it cannot be read. */
static struct stray *stray_read(const struct node *node, const char *path)
{
    const size_t size = strlen(path) + 1;
    struct stray *stray = memory_alloc_zero(1, sizeof(*stray) + size);
    const struct topic_image *topic;
    char metadata[DISK_PATH_MAX];
    const char *slash;

    memcpy(stray->path, path, size);
    slash = strrchr(stray->path, '/');
    log_directory_entry_parse(slash != NULL ? slash + 1 : stray->path, &stray->entry);
    topic = stray->entry.item == LOG_DIRECTORY_PARTITION ? image_topic_by_name(node->image, stray->entry.topic) : NULL;
    if (snprintf(metadata, sizeof(metadata), "%s/%s", path, PARTITION_METADATA_NAME) >= (int)sizeof(metadata) ||
        partition_metadata_read(node->env->disk, metadata, topic != NULL ? topic_image_id(topic) : UUID_ZERO,
                                &stray->identity) != STATUS_OK) {
        memory_free(stray);
        return NULL;
    }
    stray->log_epoch = read_log_epoch(node->env->disk, path);
    return stray;
}

static bool stray_was_reassigned(const struct node *node, const struct stray *stray)
{
    return image_replica_was_removed(node->image, stray->identity.topic_id, stray->entry.partition, node->id,
                                     stray->log_epoch);
}

/* The fate of a directory that names its topic. Does not touch the disk. */
static enum stray_fate stray_judge_named(const struct node *node, const struct stray *stray)
{
    const struct uuid topic_id = stray->identity.topic_id;
    const struct topic_image *topic = image_topic_by_id(node->image, topic_id);
    struct partition_image row;

    if (image_topic_was_deleted(node->image, topic_id)) {
        return STRAY_GOES;
    }
    if (topic == NULL || !topic_image_partition(topic, stray->entry.partition, &row)) {
        return STRAY_IS_UNKNOWN;
    }
    if (ids_have(row.replicas, row.replica_count, node->id)) {
        return STRAY_STAYS;
    }
    /* Without a leader these records might be the last ones. */
    return row.leader >= 0 && stray_was_reassigned(node, stray) ? STRAY_HAS_MOVED : STRAY_IS_UNKNOWN;
}

static enum stray_fate stray_judge(const struct node *node, const struct stray *stray)
{
    bool is_partition;
    bool records;

    if (stray_names_topic(stray)) {
        return stray_judge_named(node, stray);
    }
    /* Not sooner: this looks into the segments. */
    if (partition_directory_has_records(node->env->disk, stray->path, &records) != STATUS_OK) {
        return STRAY_STAYS;
    }
    if (records) {
        return STRAY_IS_KEPT;
    }
    if (log_directory_check_partition(node->env->disk, stray->path, &is_partition) != STATUS_OK) {
        return STRAY_STAYS;
    }
    return is_partition ? STRAY_GOES : STRAY_IS_NONE;
}

static void stray_drop(struct stray *stray)
{
    list_remove(&stray->link);
    memory_free(stray);
}

static void stray_log_unknown(const struct stray *stray)
{
    trace_error("partition_unknown", T_TEXT("path", stray->path), T_UUID("topic_id", stray->identity.topic_id),
                T_TEXT("why", "the metadata neither assigns the partition to this node nor records its removal, so it "
                              "is retained"),
                T_TEXT("to_do", "restore the controllers' metadata, or remove the directory if it is not needed"));
}

static void stray_free_name(struct node *node, const struct stray *stray, enum stray_fate fate)
{
    struct replica_set *replicas = &node->service.shards[0].replicas;

    if (fate == STRAY_GOES || fate == STRAY_HAS_MOVED) {
        trace_info(fate == STRAY_GOES ? "partition_of_deleted_topic" : "partition_of_other_nodes",
                   T_TEXT("path", stray->path));
        replica_set_remove_directory(replicas, stray->path);
    } else if (fate != STRAY_STAYS) {
        if (fate == STRAY_IS_UNKNOWN) {
            stray_log_unknown(stray);
        }
        replica_set_keep_directory(replicas, stray->path);
        node->set_aside_listed = false;
    }
}

/* Carries out the fate of a directory whose name no partition needs. */
static void stray_settle(struct node *node, const struct stray *stray, enum stray_fate fate)
{
    if (fate == STRAY_STAYS) {
        trace_warn("partition_stray", T_TEXT("path", stray->path));
        return;
    }
    directories_forget(node->service.directories, stray->entry.topic, stray->entry.partition);
    if (fate == STRAY_IS_NONE) {
        trace_warn("not_a_partition", T_TEXT("path", stray->path),
                   T_TEXT("why", "the directory is named like a partition but contains other files; it is ignored: "
                                 "move it elsewhere"));
        return;
    }
    stray_free_name(node, stray, fate);
}

/* Asks every loop whether it still uses the name of a directory. A closing partition, its jobs and a removal in place
 * all work by name, for as long as the disk takes, and would hit the files of the name's next owner. Rounds keep their
 * order, so each loop has begun to close what the metadata removed before it answers. */
struct name_inquiry {
    struct stray *stray;
    bool used; /* atomic */
};

static void shard_inquire_name(struct shard *shard, struct broadcast *broadcast)
{
    struct name_inquiry *inquiry = broadcast->context;
    const struct stray *stray = inquiry->stray;
    const struct uuid topic_id = stray_names_topic(stray) ? stray->identity.topic_id : UUID_ZERO;

    if (replica_set_closes(&shard->replicas, topic_id, stray->entry.topic, stray->entry.partition) ||
        replica_set_removes(&shard->replicas, stray->path)) {
        __atomic_store_n(&inquiry->used, true, __ATOMIC_RELAXED);
    }
    broadcast_done(shard, broadcast);
}

static void name_inquiry_finish(struct broadcast *broadcast)
{
    struct node *node = CONTAINER_OF(broadcast->service, struct node, service);
    struct name_inquiry *inquiry = broadcast->context;
    const struct partition_identity *asked = &inquiry->stray->identity;

    if (node->state == NODE_RUNNING && !__atomic_load_n(&inquiry->used, __ATOMIC_RELAXED)) {
        /* The directory may have been replaced before the loops answered. */
        struct stray *stray = stray_read(node, inquiry->stray->path);

        if (stray != NULL && stray->identity.owner == asked->owner &&
            uuid_equal(stray->identity.topic_id, asked->topic_id)) {
            stray_free_name(node, stray, stray_judge(node, stray));
        }
        memory_free(stray);
    }
    memory_free(inquiry->stray);
    memory_free(inquiry);
    broadcast_destroy(broadcast);
}

void node_free_name(struct node *node, const char *path, bool late)
{
    struct stray *stray = node->ready ? stray_read(node, path) : NULL;
    enum partition_owner owner;
    bool found;

    if (stray == NULL) {
        return;
    }
    owner = stray->identity.owner;
    /* A directory that was not found at the start was opened here and may not be closed yet: as a rule its partition
     * frees the name before it is `late`. What is nobody's may have been of the topic that waits. That begins again
     * with nothing, and the checkpoints must not speak of its old log any more: the partition had forgotten those
     * offsets before it was `late`. */
    found = directories_found(node->service.directories, stray->entry.topic, stray->entry.partition);
    if ((late || found) &&
        (owner == OWNER_CLAIMED || owner == OWNER_PROVEN || (late && node_checkpointed(node, REPLICA_NAME_LATE_NS)))) {
        if (!found) {
            struct name_inquiry *inquiry = memory_alloc_zero(1, sizeof(*inquiry));

            inquiry->stray = stray;
            shard_broadcast(&node->service, shard_inquire_name, name_inquiry_finish, inquiry);
            return;
        }
        stray_free_name(node, stray, stray_judge(node, stray));
    }
    memory_free(stray);
}

void node_keep_stray(struct node *node, const char *path)
{
    struct stray *stray = stray_read(node, path);

    if (stray != NULL && stray_names_topic(stray)) {
        stray_log_unknown(stray);
        list_append(&node->strays, &stray->link);
        return;
    }
    if (stray != NULL && stray->identity.owner == OWNER_NOBODY) {
        /* A partition that never had records has no directory. */
        directories_forget(node->service.directories, stray->entry.topic, stray->entry.partition);
    }
    memory_free(stray);
}

/* A partition that the metadata has assigned under the same name meanwhile asks for the name itself. */
static void stray_settle_abandoned(struct node *node, const struct stray *stray)
{
    const struct topic_image *topic = image_topic_by_name(node->image, stray->entry.topic);
    struct partition_image row;

    if (topic == NULL || !topic_image_partition(topic, stray->entry.partition, &row) ||
        !ids_have(row.replicas, row.replica_count, node->id)) {
        stray_settle(node, stray, stray_judge(node, stray));
    }
}

/* The directory is not deleted here: its own partition may still be closing, and would then delete whatever has taken
 * the name meanwhile. */
static void stray_note_abandoned(struct node *node, const struct stray *stray)
{
    struct directories *directories = node->service.directories;
    const size_t size = (size_t)(strrchr(stray->path, '/') - stray->path);

    for (size_t i = 0; i < directories_count(directories); i++) {
        if (string_is((struct string){stray->path, size}, directories_path(directories, i))) {
            directories_abandon(directories, (uint16_t)i, stray->entry.topic, stray->entry.partition);
        }
    }
}

void node_judge_abandoned(struct node *node, const char *path)
{
    struct stray *stray = stray_read(node, path);

    if (stray != NULL && stray_names_topic(stray)) {
        stray_note_abandoned(node, stray);
    } else if (stray != NULL) {
        if (!node->ready) {
            list_append(&node->strays, &stray->link); /* for node_remove_strays */
            return;
        }
        stray_settle_abandoned(node, stray);
    }
    memory_free(stray);
}

/* --- at the start --- */

struct stray_scan {
    struct node *node;
    struct list found; /* of struct stray */
    const char *log_directory;
};

static void scan_unassigned(void *context, const char *path)
{
    struct stray_scan *scan = context;
    struct stray *stray = stray_read(scan->node, path);

    if (stray != NULL) {
        list_append(&scan->found, &stray->link);
    } else {
        trace_warn("partition_stray", T_TEXT("path", path));
    }
}

void node_remove_strays(struct node *node)
{
    struct stray_scan scan = {.node = node};
    struct list *link;

    LIST_EACH(each, &node->strays) {
        const struct stray *stray = LIST_ENTRY(each, struct stray, link);

        if (!stray->set_aside && !stray_names_topic(stray)) {
            stray_settle_abandoned(node, stray);
        }
    }
    node_drop_strays(node); /* the scan finds again what was kept while the node started */
    /* Removing changes what is walked: collect first. */
    list_init(&scan.found);
    directories_strays(node->service.directories, scan_unassigned, &scan);
    while ((link = list_take_first(&scan.found)) != NULL) {
        struct stray *stray = LIST_ENTRY(link, struct stray, link);
        const enum stray_fate fate = stray_judge(node, stray);

        if (fate == STRAY_IS_UNKNOWN) {
            if (stray_was_reassigned(node, stray)) {
                trace_warn("partition_stray", T_TEXT("path", stray->path),
                           T_TEXT("why", "the partition was reassigned to other nodes and is retained until one of "
                                         "them is its leader"));
            } else {
                stray_log_unknown(stray);
            }
            list_append(&node->strays, &stray->link);
        } else {
            stray_settle(node, stray, fate);
            memory_free(stray);
        }
    }
}

/* --- while the node runs --- */

/* True once a partition of the metadata has claimed the directory's name, which makes it node_free_name's concern. */
static bool stray_name_claimed(const struct node *node, const struct stray *stray)
{
    return !stray->set_aside &&
           !directories_unclaimed(node->service.directories, stray->entry.topic, stray->entry.partition);
}

void node_judge_strays(struct node *node)
{
    for (struct list *link = node->strays.next, *next; link != &node->strays; link = next) {
        struct stray *stray = LIST_ENTRY(link, struct stray, link);
        const enum stray_fate fate = stray->set_aside ? STRAY_IS_KEPT : stray_judge_named(node, stray);

        next = link->next;
        if (stray_name_claimed(node, stray)) {
            stray_drop(stray);
        } else if (fate == STRAY_GOES || fate == STRAY_HAS_MOVED) {
            stray_settle(node, stray, fate);
            stray_drop(stray);
        }
    }
}

static bool has_ending(const char *name, const char *ending)
{
    const size_t size = strlen(name);

    return size > strlen(ending) && strcmp(name + size - strlen(ending), ending) == 0;
}

static void scan_set_aside(void *context, const struct log_directory_entry *entry)
{
    const struct stray_scan *scan = context;
    char path[DISK_PATH_MAX];
    struct stray *stray;

    if (!has_ending(entry->name, PARTITION_DIRECTORY_STRAY) ||
        snprintf(path, sizeof(path), "%s/%s", scan->log_directory, entry->name) >= (int)sizeof(path)) {
        return;
    }
    stray = stray_read(scan->node, path);
    if (stray != NULL) {
        stray->set_aside = true;
        list_append(&scan->node->strays, &stray->link);
    }
}

/* Brings the directories that were set aside, by this process or an earlier one, into node->strays. */
static void list_set_aside(struct node *node)
{
    struct stray_scan scan = {.node = node};

    node->set_aside_listed = true; /* first, because a shard may add a directory during the scan */
    for (struct list *link = node->strays.next, *next; link != &node->strays; link = next) {
        next = link->next;
        if (LIST_ENTRY(link, struct stray, link)->set_aside) {
            stray_drop(LIST_ENTRY(link, struct stray, link));
        }
    }
    for (size_t i = 0; i < directories_count(node->service.directories); i++) {
        scan.log_directory = directories_path(node->service.directories, i);
        if (!directories_failed(node->service.directories, i)) {
            (void)!log_directory_list(node->env->disk, scan.log_directory, scan_set_aside, &scan);
        }
    }
}

void shard_records_set_aside(void *context)
{
    node_of_shard(context)->set_aside_listed = false;
}

static bool stray_exists(const struct node *node, const struct stray *stray)
{
    bool is_partition;

    return log_directory_check_partition(node->env->disk, stray->path, &is_partition) != STATUS_NOT_FOUND;
}

/* An obsolete copy that was set aside belongs to a topic that the metadata has. */
static bool stray_lacks_metadata(const struct node *node, const struct stray *stray)
{
    return stray_names_topic(stray) && !image_topic_was_deleted(node->image, stray->identity.topic_id) &&
           !(stray->set_aside && image_topic_by_id(node->image, stray->identity.topic_id) != NULL);
}

void node_report_strays(struct node *node, struct problems *problems)
{
    struct stray_count {
        size_t count;
        const char *example;
    } unknown = {0}, nameless = {0}, tails = {0};

    if (!node->set_aside_listed) {
        list_set_aside(node);
    }
    for (struct list *link = node->strays.next, *next; link != &node->strays; link = next) {
        struct stray *stray = LIST_ENTRY(link, struct stray, link);
        struct stray_count *kind = stray_lacks_metadata(node, stray) ? &unknown : &nameless;

        kind = has_ending(stray->path, TAIL_DIRECTORY_ENDING) ? &tails : kind;
        next = link->next;
        if (stray_name_claimed(node, stray)) {
            stray_drop(stray);
        } else if (!stray->set_aside && stray_was_reassigned(node, stray)) {
            continue; /* it goes by itself when the partition has a leader */
        } else if (kind->count < STRAYS_VERIFIED_MAX && !stray_exists(node, stray)) {
            if (!stray->set_aside) {
                directories_forget(node->service.directories, stray->entry.topic, stray->entry.partition);
            }
            stray_drop(stray);
        } else if (kind->count++ == 0) {
            kind->example = stray->path;
        }
    }
    if (unknown.count > 0) {
        problems_add(problems, PROBLEM_UNKNOWN_PARTITIONS,
                     "the node retains %zu partition%s missing from the metadata, such as %s: restore the "
                     "controllers' metadata, or remove the directories if they are not needed",
                     unknown.count, unknown.count == 1 ? "" : "s", unknown.example);
    }
    if (nameless.count > 0) {
        problems_add(problems, PROBLEM_PARTITIONS_SET_ASIDE,
                     "the node has set aside %zu partition%s, such as %s: remove the "
                     "directories if other replicas have the records",
                     nameless.count, nameless.count == 1 ? "" : "s", nameless.example);
    }
    if (tails.count > 0) {
        problems_add(problems, PROBLEM_RECORDS_SET_ASIDE,
                     "records that may have been acknowledged are not served, and were set aside in %zu director%s, "
                     "such as %s: save them with `millrace log export LOG-DIRECTORY`, then remove that one",
                     tails.count, tails.count == 1 ? "y" : "ies", tails.example);
    }
}

void node_drop_strays(struct node *node)
{
    while (!list_empty(&node->strays)) {
        stray_drop(LIST_ENTRY(node->strays.next, struct stray, link));
    }
}

void node_tell_strays(struct node *node)
{
    struct broker_heartbeat_request_strays *told;
    size_t capacity = 1;
    int32_t count = 0;

    if (!image_restore_is_pending(node->image)) {
        return;
    }
    LIST_EACH(link, &node->strays) {
        capacity++;
    }
    told = memory_alloc_zero(capacity, sizeof(*told));
    LIST_EACH(link, &node->strays) {
        const struct stray *stray = LIST_ENTRY(link, struct stray, link);

        if (count < STRAYS_TOLD_MAX && !stray->set_aside && stray_names_topic(stray) &&
            image_topic_by_id(node->image, stray->identity.topic_id) != NULL) {
            told[count++] = (struct broker_heartbeat_request_strays){stray->identity.topic_id, stray->entry.partition};
        }
    }
    controller_link_tell_strays(node->service.link, told, count);
}

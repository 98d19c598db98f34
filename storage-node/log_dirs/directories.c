/* The log directories of a node. docs/on-disk-format.md lists their files.
 *
 * A missing or damaged checkpoint costs time, never data: recovery then reads the whole log. */
#include "storage-node/log_dirs/directories.h"

#include "common/base/assert.h"
#include "common/base/buffer.h"
#include "common/base/integers.h"
#include "common/base/map.h"
#include "common/base/memory.h"
#include "common/env/disk.h"
#include "common/trace/trace.h"
#include "storage-node/log/directory/checkpoint.h"
#include "storage-node/log/directory/log_directory.h"
#include "storage-node/log/directory/log_journal.h"
#include "storage-node/log/directory/partition_directory.h"
#include "storage-node/log/partition_log.h"
#include "storage-node/log_dirs/directory_start.h"
#include "storage-node/log_dirs/future_logs.h"
#include "storage-node/log_dirs/identity_copy.h"
#include "storage-node/log_dirs/missing_logs.h"
#include "storage-node/log_dirs/partition_paths.h"

#include <stdarg.h>
#include <stdio.h>

#define PROBLEM_MAX 512

/* A partition that lies, or was put, somewhere. */
struct place {
    char *name; /* TOPIC-N */
    uint16_t directory;
    bool found; /* it was there at the start */
    bool asked; /* the metadata knows it */
    bool freed; /* a topic of that name was deleted since, and may have been the one that lay there */
    bool abandoned; /* its directory has the files of another topic, which no partition will delete */
    bool obsolete;  /* it was removed, but the files are still there: abandoned, or on a failed disk */
    int64_t recovery_point;
    int64_t log_start_offset;
    int64_t high_watermark;
    int64_t checked_watermark; /* of CHECKPOINT_CHECKED_WATERMARK */
    struct uuid owner; /* the topic that these are of; zero: whoever has the name */
    bool owned;        /* the file of owners knows */
    const struct future_log *move; /* it was on its way when the node stopped; NULL: it was not, or was told */
};

struct directory {
    char *path;
    struct uuid id;
    struct file *lock;
    int64_t last_epoch; /* of the node that used it last, if it left all that it had written; else -1 */
    bool new;           /* nobody has used it */
    bool clean;
    bool kept;  /* nothing that was written has been lost since */
    bool alive; /* the next start may say the same of what this process writes */
    bool failed;
    bool unowned; /* there are checkpoints, and nothing that says of which topics they speak */
    bool stale;   /* they speak of partitions that do not lie there */
    struct log_journal *journal; /* NULL: nobody needs it, or none can be trusted */
    size_t partitions;
    enum status wal; /* of directory_recover_wal */
};

struct directories {
    struct disk *disk;
    struct directory *items;
    struct uuid *ids;
    const char **paths; /* those of `items`, then NULL */
    size_t count;
    int32_t node_id;
    char *cluster_id;
    bool caught_up;
    struct map places; /* by name */
    size_t asked_count; /* of the places; usually all, and then a checkpoint need not search them */
    struct map missing; /* of struct missing_log */
    struct future_logs unfinished;
};

static bool place_is(const void *value, const void *key)
{
    return string_equal(string_of(((const struct place *)value)->name), *(const struct string *)key);
}

/* Clients choose the names of topics. */
static uint64_t place_hash(struct string name)
{
    return hash_keyed(name.data, name.size);
}

static struct place *directories_find(const struct directories *directories, struct string name)
{
    return map_find(&directories->places, place_hash(name), place_is, &name);
}

static struct place *directories_add(struct directories *directories, struct string name, uint16_t directory)
{
    struct place *place = memory_alloc_zero(1, sizeof(*place));

    place->name = memory_copy_text(name.data, name.size);
    place->directory = directory;
    map_insert(&directories->places, place_hash(name), place);
    directories->items[directory].partitions++;
    return place;
}

/* Cut to the size, if paths are long. */
PRINTF_LIKE(2, 3) static void directories_say(char problem[PROBLEM_MAX], const char *format, ...)
{
    va_list arguments;

    va_start(arguments, format);
    vsnprintf(problem, PROBLEM_MAX, format, arguments);
    va_end(arguments);
}

/* --- opening --- */

/* They are of another topic, or may be. */
static void place_drop_offsets(struct place *place)
{
    place->recovery_point = 0;
    place->log_start_offset = 0;
    place->high_watermark = 0;
}

struct directory_scan {
    struct directories *directories;
    uint16_t index;
    const char *twice; /* a partition that lies in two directories */
};

/* Settles which of two directories of a name is the partition. False: nobody can say. */
static bool directory_choose(const struct directory_scan *scan, struct place *there, const char *name)
{
    struct directories *directories = scan->directories;
    const struct directory *first = &directories->items[there->directory];
    const struct directory *second = &directories->items[scan->index];
    const struct copy_location copies[2] = {{first->path, first->id}, {second->path, second->id}};
    const int kept = duplicate_resolve(directories->disk, copies, name);

    if (kept != 1) {
        return kept == 0;
    }
    directories->items[there->directory].partitions--;
    directories->items[scan->index].partitions++;
    there->directory = scan->index;
    place_drop_offsets(there);
    there->owner = UUID_ZERO;
    there->owned = false;
    return true;
}

static void directory_entry(void *context, const struct log_directory_entry *entry)
{
    struct directory_scan *scan = context;
    struct directories *directories = scan->directories;
    const struct string name = string_of(entry->name);

    if (entry->item == LOG_DIRECTORY_RETIRED) {
        char path[DISK_PATH_MAX];

        /* What is left of a partition that was deleted before the last stop. */
        snprintf(path, sizeof(path), "%s/%s", directories->items[scan->index].path, entry->name);
        (void)!partition_directory_remove(directories->disk, path);
    } else if (entry->item == LOG_DIRECTORY_FUTURE) {
        future_logs_note(&directories->unfinished, entry, scan->index);
    } else if (entry->item == LOG_DIRECTORY_PARTITION) {
        struct place *there = directories_find(directories, name);

        if (there != NULL) {
            scan->twice = directory_choose(scan, there, entry->name) ? scan->twice : there->name;
        } else {
            directories_add(directories, name, scan->index)->found = true;
        }
    }
}

/* Reads the checkpoints of one directory. */
struct checkpoint_scan {
    struct directories *directories;
    struct directory *directory;
    bool checked; /* the places have their checked_watermark */
};

static struct string checkpoint_name(char name[DISK_PATH_MAX], const struct checkpoint_entry *entry)
{
    snprintf(name, DISK_PATH_MAX, "%.*s-%d", STRING_ARGS(entry->topic), entry->partition);
    return string_of(name);
}

/* NULL also for a partition that lies in another directory by now: a checkpoint that could not be written since speaks
 * of an earlier topic of that name. */
static struct place *checkpoint_place(const struct checkpoint_scan *scan, const struct checkpoint_entry *entry)
{
    char name[DISK_PATH_MAX];
    struct place *place;

    place = directories_find(scan->directories, checkpoint_name(name, entry));
    return place != NULL && &scan->directories->items[place->directory] == scan->directory ? place : NULL;
}

static void checkpoint_miss(const struct checkpoint_scan *scan, const struct checkpoint_entry *entry,
                            struct uuid owner)
{
    char name[DISK_PATH_MAX];

    missing_logs_note(&scan->directories->missing, checkpoint_name(name, entry),
                      (uint16_t)(scan->directory - scan->directories->items), owner,
                      entry->offset > 0 ? entry->offset : 1); /* a log has a line once it has records */
}

static void directory_recovery_point(void *context, const struct checkpoint_entry *entry)
{
    struct place *place = checkpoint_place(context, entry);

    if (place != NULL) {
        place->recovery_point = entry->offset;
    }
}

static void directory_start_offset(void *context, const struct checkpoint_entry *entry)
{
    struct place *place = checkpoint_place(context, entry);

    if (place != NULL) {
        place->log_start_offset = entry->offset;
    }
}

static void directory_checked_watermark(void *context, const struct checkpoint_entry *entry)
{
    struct place *place = checkpoint_place(context, entry);

    if (place != NULL) {
        place->checked_watermark = entry->offset;
    }
}

static void directory_high_watermark(void *context, const struct checkpoint_entry *entry)
{
    const struct checkpoint_scan *scan = context;
    struct place *place = checkpoint_place(context, entry);

    if (place != NULL) {
        place->high_watermark = scan->checked ? int64_min(entry->offset, place->checked_watermark) : entry->offset;
    } else {
        checkpoint_miss(context, entry, UUID_ZERO);
    }
}

static void directory_owner(void *context, const struct checkpoint_entry *entry)
{
    const struct checkpoint_scan *scan = context;
    struct place *place = checkpoint_place(scan, entry);

    if (place != NULL) {
        place->owner = entry->owner;
        place->owned = true;
        /* Kafka's files have no checksum. What is lower hides nothing and makes recovery read more; the two also differ
         * if a stop came between them. */
        place->recovery_point = int64_min(place->recovery_point, entry->offset);
        place->log_start_offset = int64_min(place->log_start_offset, entry->log_start_offset);
    } else {
        scan->directory->stale = true;
        checkpoint_miss(scan, entry, entry->owner);
    }
}

/* Of offsets without an owner nobody knows whether they are of a topic that was deleted since. */
static void directory_drop_unowned(struct directories *directories, const struct directory *directory)
{
    struct place *place;
    size_t at = 0;

    while ((place = map_next(&directories->places, &at)) != NULL) {
        if (&directories->items[place->directory] == directory && !place->owned) {
            place_drop_offsets(place);
        }
    }
}

/* Damaged or missing: recovery reads more. */
static void directory_read_checkpoints(struct directories *directories, struct directory *directory)
{
    struct checkpoint_scan scan = {directories, directory, false};
    char path[DISK_PATH_MAX];
    bool any;
    enum status status;

    snprintf(path, sizeof(path), "%s/%s", directory->path, CHECKPOINT_RECOVERY_POINT);
    any = checkpoint_read(directories->disk, path, directory_recovery_point, &scan) == STATUS_OK;
    snprintf(path, sizeof(path), "%s/%s", directory->path, CHECKPOINT_LOG_START);
    any = checkpoint_read(directories->disk, path, directory_start_offset, &scan) == STATUS_OK || any;
    snprintf(path, sizeof(path), "%s/%s", directory->path, CHECKPOINT_CHECKED_WATERMARK);
    scan.checked = checkpoint_read_owners(directories->disk, path, directory_checked_watermark, &scan) == STATUS_OK;
    snprintf(path, sizeof(path), "%s/%s", directory->path, CHECKPOINT_HIGH_WATERMARK);
    any = checkpoint_read(directories->disk, path, directory_high_watermark, &scan) == STATUS_OK || any;
    snprintf(path, sizeof(path), "%s/%s", directory->path, CHECKPOINT_OWNERS);
    status = checkpoint_read_owners(directories->disk, path, directory_owner, &scan);
    if (status != STATUS_NOT_FOUND) { /* else Kafka has written the others */
        directory_drop_unowned(directories, directory);
    }
    directory->unowned = any && status == STATUS_NOT_FOUND;
}

static enum status directory_check_identity(struct directories *directories, struct directory *directory,
                                            const struct log_directory_meta *meta, struct string cluster_id,
                                            char problem[PROBLEM_MAX])
{
    const struct string known =
        directories->cluster_id != NULL ? string_of(directories->cluster_id) : cluster_id;

    if (meta->node_id != directories->node_id) {
        directories_say(problem, "%s belongs to node %d, but this is node %d: check node.id and log.dirs",
                        directory->path, meta->node_id, directories->node_id);
        return STATUS_INVALID;
    }
    if (known.data != NULL && !string_equal(known, string_of(meta->cluster_id))) {
        directories_say(problem, "%s belongs to cluster %s, not %.*s: check cluster.id and log.dirs",
                 directory->path, meta->cluster_id, STRING_ARGS(known));
        return STATUS_INVALID;
    }
    for (size_t i = 0; &directories->items[i] != directory; i++) {
        if (!uuid_is_zero(meta->directory_id) && uuid_equal(directories->items[i].id, meta->directory_id)) {
            directories_say(problem,
                            "%s and %s have the same directory.id: one is a copy of the other; remove it from log.dirs",
                            directories->items[i].path, directory->path);
            return STATUS_INVALID;
        }
    }
    if (directories->cluster_id == NULL) {
        directories->cluster_id = memory_copy_text(meta->cluster_id, strlen(meta->cluster_id));
    }
    directory->id = meta->directory_id;
    return STATUS_OK;
}

static enum status directory_take(struct directories *directories, struct directory *directory,
                                  char problem[PROBLEM_MAX])
{
    enum status status = disk_take_directory(directories->disk, directory->path);

    if (status != STATUS_OK) {
        directories_say(problem, "cannot create log directory %s: %s", directory->path, status_text(status));
        return status;
    }
    status = directory_lock(directories->disk, directory->path, &directory->lock);
    if (status != STATUS_OK) {
        directories_say(problem, "cannot lock %s: %s; %s", directory->path, status_text(status),
                 status == STATUS_LOCKED ? "another node is using this directory; stop it or change log.dirs"
                                         : "check the directory's owner and file system");
    }
    return status;
}

static enum status directory_open(struct directories *directories, uint16_t index,
                                  const struct directories_options *options,
                                  char problem[PROBLEM_MAX])
{
    struct directory *directory = &directories->items[index];
    struct directory_scan scan = {.directories = directories, .index = index};
    struct log_directory_meta meta;
    enum status status = directory_take(directories, directory, problem);

    if (status != STATUS_OK) {
        return status;
    }
    status = identity_load(directories->disk, directory->path, options->node_id, &meta);
    if (status == STATUS_OK) {
        status = directory_check_identity(directories, directory, &meta, options->cluster_id, problem);
    } else if (status == STATUS_NOT_FOUND) {
        directory->new = true;
        directory_reset_if_emptied(directories->disk, directory->path);
        status = STATUS_OK;
    } else if (status == STATUS_CORRUPT) {
        directories_say(problem, "%s/meta.properties cannot be used: it is damaged and has no copy; to use the "
                        "directory like a replaced disk, run: rm %s/meta.properties", directory->path, directory->path);
    } else {
        directories_say(problem, "%s/meta.properties cannot be used: %s", directory->path, status_text(status));
    }
    if (status != STATUS_OK) {
        return status;
    }
    if (uuid_is_zero(directory->id)) {
        /* New, or from a Kafka that gave its directories no ids. */
        directory->id = uuid_random(options->random, options->random_context);
    }
    directory->clean =
        log_directory_clean_read(directories->disk, directory->path, &directory->last_epoch) == STATUS_OK;
    status = log_directory_list(directories->disk, directory->path, directory_entry, &scan);
    if (status != STATUS_OK || scan.twice != NULL) {
        directories_say(problem, "cannot use %s: %s%s", directory->path,
                 scan.twice != NULL ? "a partition also exists in another log directory: " : status_text(status),
                 scan.twice != NULL ? scan.twice : "");
        return status != STATUS_OK ? status : STATUS_INVALID;
    }
    directory->kept = log_directory_life_goes_on(directories->disk, directory->path);
    if (directory->clean && directory_wal_was_ignored(directories->disk, directory->path, directory->last_epoch)) {
        directory->clean = directory->kept = false;
    }
    if (!directory->clean) {
        directory->last_epoch = directory->kept ? log_directory_epoch_read(directories->disk, directory->path) : -1;
    }
    directory_read_checkpoints(directories, directory);
    /* If only meta.properties is gone, a new id would leave the partitions with one replica without a leader. */
    if (directory->new && directory->partitions > 0 && !directory->stale) {
        directory->new = !identity_recall_id(directories->disk, directory->path, options->node_id, &directory->id);
    }
    return STATUS_OK;
}

/* Each partition learns of its move. What is there of others, or of those that have arrived, goes. */
static void directories_settle_moves(struct directories *directories)
{
    const struct future_logs *unfinished = &directories->unfinished;

    for (size_t i = 0; i < unfinished->count; i++) {
        const struct future_log *move = &unfinished->moves[i];
        struct place *place = directories_find(directories, string_of(move->name));
        char path[DISK_PATH_MAX];
        char left[DISK_PATH_MAX];

        if (place != NULL && place->directory != move->directory && place->move == NULL) {
            place->move = move;
            continue;
        }
        snprintf(path, sizeof(path), "%s/%s", directories->items[move->directory].path, move->name);
        if (partition_directory_name(path, move->unique, PARTITION_DIRECTORY_FUTURE, left) == STATUS_OK) {
            (void)!partition_directory_remove(directories->disk, left);
        }
    }
}

enum status directories_open(const struct directories_options *options, struct directories **out,
                             char problem[PROBLEM_MAX])
{
    struct directories *directories = memory_alloc_zero(1, sizeof(*directories));
    enum status status = STATUS_OK;

    ASSERT(options->count > 0);
    ASSERT(options->count <= DIRECTORIES_MAX);
    directories->disk = options->disk;
    directories->node_id = options->node_id;
    directories->count = options->count;
    directories->items = memory_alloc_zero(options->count, sizeof(*directories->items));
    directories->ids = memory_alloc_zero(options->count, sizeof(*directories->ids));
    directories->paths = memory_alloc_zero(options->count + 1, sizeof(*directories->paths));
    map_init(&directories->places);
    map_init(&directories->missing);
    for (size_t i = 0; i < options->count; i++) {
        directories->items[i].path = memory_copy_text(options->paths[i].data, options->paths[i].size);
        directories->items[i].last_epoch = -1;
    }
    for (size_t i = 0; i < options->count && status == STATUS_OK; i++) {
        status = directory_open(directories, (uint16_t)i, options, problem);
        directories->ids[i] = directories->items[i].id;
        directories->paths[i] = directories->items[i].path;
    }
    if (status == STATUS_OK) {
        directories_settle_moves(directories);
        obsolete_notes_expire(directories->disk, directories->paths, directories->ids, directories->count);
    }
    if (status == STATUS_OK && directories->cluster_id == NULL && options->cluster_id.data != NULL) {
        directories->cluster_id = memory_copy_text(options->cluster_id.data, options->cluster_id.size);
    }
    if (status == STATUS_OK && directories->cluster_id != NULL) {
        status = directories_set_cluster_id(directories, string_of(directories->cluster_id));
        if (status != STATUS_OK) {
            directories_say(problem, "cannot write meta.properties: %s", status_text(status));
        }
    }
    if (status != STATUS_OK) {
        directories_close(directories);
        return status;
    }
    *out = directories;
    return STATUS_OK;
}

void directories_close(struct directories *directories)
{
    struct place *place;
    size_t at = 0;

    while ((place = map_next(&directories->places, &at)) != NULL) {
        memory_free(place->name);
        memory_free(place);
    }
    map_deinit(&directories->places);
    missing_logs_deinit(&directories->missing);
    future_logs_deinit(&directories->unfinished);
    for (size_t i = 0; i < directories->count; i++) {
        file_unref(directories->items[i].lock);
        memory_free(directories->items[i].path);
        log_journal_destroy(directories->items[i].journal);
    }
    memory_free(directories->items);
    memory_free(directories->ids);
    memory_free(directories->paths);
    memory_free(directories->cluster_id);
    memory_free(directories);
}

/* --- identity --- */

struct string directories_cluster_id(const struct directories *directories)
{
    return string_of(directories->cluster_id);
}

enum status directories_set_cluster_id(struct directories *directories, struct string cluster_id)
{
    if (cluster_id.size > LOG_CLUSTER_ID_MAX) {
        return STATUS_TOO_LARGE;
    }
    for (size_t i = 0; i < directories->count; i++) {
        struct log_directory_meta meta = {.node_id = directories->node_id, .directory_id = directories->items[i].id};
        enum status status;

        memcpy(meta.cluster_id, cluster_id.data, cluster_id.size);
        status = identity_store(directories->disk, directories->items[i].path, &meta);
        if (status != STATUS_OK) {
            return status;
        }
    }
    if (directories->cluster_id == NULL) {
        directories->cluster_id = memory_copy_text(cluster_id.data, cluster_id.size);
    }
    return STATUS_OK;
}

size_t directories_count(const struct directories *directories)
{
    return directories->count;
}

const char *directories_path(const struct directories *directories, size_t index)
{
    ASSERT(index < directories->count);
    return directories->items[index].path;
}

struct uuid directories_id(const struct directories *directories, size_t index)
{
    ASSERT(index < directories->count);
    return directories->items[index].id;
}

const struct uuid *directories_ids(const struct directories *directories)
{
    return directories->ids;
}

int64_t directories_previous_epoch(const struct directories *directories)
{
    const struct directory *first = NULL;

    for (size_t i = 0; i < directories->count; i++) {
        const struct directory *directory = &directories->items[i];

        if (directory->new) {
            continue;
        }
        if (first != NULL && directory->last_epoch != first->last_epoch) {
            return -1;
        }
        first = directory;
    }
    return first != NULL ? first->last_epoch : -1;
}

bool directories_intact(const struct directories *directories, int64_t broker_epoch)
{
    bool intact = true;

    for (const struct directory *at = directories->items; at < directories->items + directories->count; at++) {
        intact = intact && !at->new && !at->failed && (at->clean || at->kept) &&
                 (at->last_epoch < 0 || at->last_epoch >= broker_epoch);
    }
    return intact;
}

void directories_say_alive(struct directories *directories, size_t index)
{
    struct directory *directory = &directories->items[index];

    ASSERT(index < directories->count);
    if (!directory->alive && !directory->failed) {
        /* Else the next start reads more than it had to. */
        directory->alive = log_directory_life_write(directories->disk, directory->path) == STATUS_OK;
    }
}

/* After a power cut nobody knows whether what the journal speaks of is there. */
static enum status directory_begin_journal(struct directories *directories, struct directory *directory)
{
    if (!(directory->clean || directory->kept) ||
        log_journal_load(directories->disk, directory->path, &directory->journal) != STATUS_OK) {
        return log_journal_remove(directories->disk, directory->path);
    }
    return log_journal_gather(directories->disk, directory->path, directory->journal);
}

void directories_drop_journal(struct directories *directories, size_t index)
{
    struct directory *directory = &directories->items[index];

    ASSERT(index < directories->count);
    log_journal_destroy(directory->journal);
    directory->journal = NULL;
}

/* Writes down of which topics the checkpoints speak that were found. Of those that do not lie there it says no more
 * than that they did: they may begin again with nothing, and the next start must not hold the old offsets against their
 * new records. */
static void directory_begin_owners(struct directories *directories, struct directory *directory)
{
    struct checkpoint_draft owners;
    char path[DISK_PATH_MAX];
    const struct missing_log *missing;
    struct uuid owner;
    struct place *place;
    size_t at = 0;

    checkpoint_draft_init(&owners);
    while ((place = map_next(&directories->places, &at)) != NULL) {
        if (&directories->items[place->directory] == directory) {
            if (directory->unowned && partition_owner_read(directories->disk, directory->path, place->name, &owner)) {
                place->owner = owner;
                place->owned = !uuid_is_zero(owner); /* else it is set aside, and its offsets apply to nothing */
            }
            if (place->owned) {
                checkpoint_owners_add(&owners, place->name, place->owner, place->recovery_point,
                                      place->log_start_offset);
            }
        }
    }
    for (at = 0; (missing = map_next(&directories->missing, &at)) != NULL;) {
        if (&directories->items[missing->directory] == directory && !uuid_is_zero(missing->owner)) {
            checkpoint_owners_add(&owners, missing->name, missing->owner, 0, 0);
        }
    }
    snprintf(path, sizeof(path), "%s/%s", directory->path, CHECKPOINT_OWNERS);
    /* On a full disk the first checkpoint that finds room does it. */
    (void)!checkpoint_draft_write_owners(&owners, directories->disk, path);
    checkpoint_draft_deinit(&owners);
}

enum status directories_begin(struct directories *directories)
{
    for (size_t i = 0; i < directories->count; i++) {
        struct directory *directory = &directories->items[i];

        directory->wal =
            directory_recover_wal(directories->disk, directory->path, directories->paths, directory->clean);
        if (directory->wal != STATUS_OK) {
            continue;
        }
        enum status status = log_directory_clean_remove(directories->disk, directory->path);

        if (status == STATUS_OK) {
            status = directory_begin_journal(directories, directory);
        }
        if (status != STATUS_OK) {
            return status;
        }
        if (directory->unowned || directory->stale) {
            directory_begin_owners(directories, directory);
        }
        directory->alive = directory->kept;
        if (directory->clean || directory->partitions == 0) {
            directories_say_alive(directories, i);
        }
    }
    return STATUS_OK;
}

enum status directories_wal_status(const struct directories *directories, size_t index)
{
    return directories->items[index].wal;
}

bool directories_may_be_clean(const struct directories *directories, size_t index)
{
    const struct place *place;
    size_t at = 0;

    ASSERT(index < directories->count);
    if (directories->items[index].clean || directories->asked_count == directories->places.count) {
        return true;
    }
    while ((place = map_next(&directories->places, &at)) != NULL) {
        if (place->directory == index && !place->asked) {
            return false;
        }
    }
    return true;
}

void directories_unasked(const struct directories *directories,
                         void (*each)(void *context, uint16_t directory, struct string topic, int32_t partition,
                                      struct uuid owner, int64_t recovery_point, int64_t log_start_offset,
                                      int64_t high_watermark),
                         void *context)
{
    const struct place *place;
    size_t at = 0;

    while (directories->asked_count < directories->places.count && (place = map_next(&directories->places, &at))) {
        struct log_directory_entry entry;

        if (!place->asked) {
            log_directory_entry_parse(place->name, &entry);
            each(context, place->directory, entry.topic, entry.partition, place->owner, place->recovery_point,
                 place->log_start_offset, place->high_watermark);
        }
    }
}

/* --- places --- */

static bool directories_choose(const struct directories *directories, struct uuid assigned, uint16_t *index)
{
    bool found = false;

    for (size_t i = 0; i < directories->count; i++) {
        if (uuid_equal(directories->items[i].id, assigned)) {
            *index = (uint16_t)i;
            /* In another one it would lose its leader, with all that it had got, once the controllers know. */
            return !directories->items[i].failed;
        }
        if (!directories->items[i].failed &&
            (!found || directories->items[i].partitions < directories->items[*index].partitions)) {
            *index = (uint16_t)i;
            found = true;
        }
    }
    return found;
}

/* Of a log with followers what was committed: it may have given up what it had beyond that. */
static int64_t place_known_end(const struct place *place)
{
    return place->high_watermark > 0 ? place->high_watermark : place->recovery_point;
}

/* NULL: the partition was not on its way. */
static const struct directory_target *directories_find_target(const struct directories *directories,
                                                              struct arena *arena, struct place *place)
{
    const struct future_log *move = place->move;
    struct directory_target *target;

    place->move = NULL;
    if (move == NULL || directories->items[move->directory].failed) {
        return NULL;
    }
    target = arena_need(arena, 1, sizeof(*target));
    *target = (struct directory_target){
        .directory = move->directory, .path = directories->items[move->directory].path, .unique = move->unique};
    return target;
}

bool directories_place(struct directories *directories, struct arena *arena, struct uuid topic_id, struct string topic,
                       int32_t partition, struct uuid assigned, struct directory_place *out)
{
    char text[DISK_PATH_MAX];
    const struct string name = partition_path_name(text, topic, partition);
    struct place *place = directories_find(directories, name);
    uint16_t index = 0;
    bool committed;

    *out = (struct directory_place){.exists = place != NULL && !place->obsolete};
    if (place == NULL || place->obsolete) {
        if (!directories_choose(directories, assigned, &index)) {
            return false;
        }
        if (place != NULL && place->directory != index) {
            obsolete_copy_note(directories->disk, directories->items[index].path,
                               directories->items[place->directory].id, place->name);
            directories_move(directories, topic, partition, index);
        }
        place = place != NULL ? place : directories_add(directories, name, index);
        place->obsolete = place->found = false;
    } else if (directories->items[place->directory].failed) {
        return false;
    } else if (directory_is_absent(assigned, directories->ids, directories->count)) {
        moved_copy_note(directories->disk, directories->items[place->directory].path, assigned, place->name);
    }
    directories->asked_count += !place->asked;
    place->asked = true;
    place->abandoned = false;
    out->directory = place->directory;
    out->path = place_path(arena, directories->items[place->directory].path, place->name);
    if (uuid_is_zero(place->owner) || uuid_equal(place->owner, topic_id)) {
        out->recovery_point = place->recovery_point;
        out->log_start_offset = place->log_start_offset;
        out->high_watermark = place->high_watermark;
    }
    out->known_end = missing_logs_take(&directories->missing, name, topic_id, &committed);
    if (uuid_equal(place->owner, topic_id) && place_known_end(place) > out->known_end) {
        out->known_end = place_known_end(place);
    }
    out->uncommitted = out->exists && !committed && out->high_watermark == 0;
    out->clean = directories->items[place->directory].clean;
    out->kept = directories->items[place->directory].kept;
    out->target = directories_find_target(directories, arena, place);
    return true;
}

void directories_find_producers(const struct directories *directories, struct arena *arena, struct uuid topic_id,
                                int32_t partition, struct directory_place *place)
{
    const struct log_journal *journal = directories->items[place->directory].journal;
    struct log_journal_entry found;
    struct log_journal_entry *copy;

    if (journal != NULL && log_journal_find(journal, topic_id, partition, &found)) {
        copy = arena_need(arena, 1, sizeof(*copy));
        *copy = found;
        log_journal_entry_move(copy, arena_need(arena, log_journal_entry_room(copy), 1));
        place->producers = copy;
    }
}

static struct place *directories_find_partition(const struct directories *directories, struct string topic,
                                               int32_t partition)
{
    char text[DISK_PATH_MAX];

    return directories_find(directories, partition_path_name(text, topic, partition));
}

bool directories_found(const struct directories *directories, struct string topic, int32_t partition)
{
    const struct place *place = directories_find_partition(directories, topic, partition);

    return place != NULL && place->found && !place->freed;
}

static void directories_remove(struct directories *directories, struct place *place)
{
    if (directories->items[place->directory].failed || place->abandoned) {
        directories->asked_count += !place->asked;
        *place = (struct place){.name = place->name, .directory = place->directory, .asked = true, .obsolete = true};
        return;
    }
    directories->asked_count -= place->asked;
    map_remove(&directories->places, place_hash(string_of(place->name)), place);
    directories->items[place->directory].partitions--;
    memory_free(place->name);
    memory_free(place);
}

void directories_forget(struct directories *directories, struct string topic, int32_t partition)
{
    struct place *place = directories_find_partition(directories, topic, partition);

    if (place == NULL) {
        return;
    }
    if (directories->caught_up || !place->found) {
        directories_remove(directories, place);
        return;
    }
    directories->asked_count -= place->asked;
    place->asked = false;
    place->freed = true;
    if (uuid_is_zero(place->owner)) {
        place_drop_offsets(place);
    }
}

const char *directories_release(struct directories *directories, struct arena *arena, struct string topic,
                                int32_t partition)
{
    struct place *place = directories_find_partition(directories, topic, partition);

    if (place == NULL) {
        return NULL;
    }
    place->found = true;
    directories->asked_count -= place->asked;
    place->asked = false;
    /* The log has changed since the start and is not shut down: whoever opens it next must recover all of it. */
    place_drop_offsets(place);
    directories->items[place->directory].clean = false;
    return place_path(arena, directories->items[place->directory].path, place->name);
}

void directories_abandon(struct directories *directories, uint16_t index, struct string topic, int32_t partition)
{
    char text[DISK_PATH_MAX];
    struct place *place = directories_find_partition(directories, topic, partition);

    if (place == NULL) {
        place = directories_add(directories, partition_path_name(text, topic, partition), index);
        place->asked = place->obsolete = true;
        directories->asked_count++;
    } else if (place->directory == index) {
        place->abandoned = !place->asked;
    } else {
        obsolete_copy_note(directories->disk, directories->items[place->directory].path, directories->items[index].id,
                           place->name);
    }
}

bool directories_unclaimed(const struct directories *directories, struct string topic, int32_t partition)
{
    const struct place *place = directories_find_partition(directories, topic, partition);

    return place != NULL && !place->asked;
}

void directories_caught_up(struct directories *directories)
{
    /* Removing changes what is walked: note first. */
    struct place **freed = memory_alloc((directories->places.count + 1) * sizeof(struct place *));
    struct place *place;
    size_t count = 0;
    size_t at = 0;

    directories->caught_up = true;
    while ((place = map_next(&directories->places, &at)) != NULL) {
        if (place->freed && !place->asked) {
            freed[count++] = place;
        }
    }
    for (size_t i = 0; i < count; i++) {
        directories_remove(directories, freed[i]);
    }
    memory_free(freed);
}

bool directories_fail(struct directories *directories, size_t index)
{
    ASSERT(index < directories->count);
    if (directories->items[index].failed) {
        return false;
    }
    directories->items[index].failed = true;
    /* Who knows what the disk has dropped. */
    directories->items[index].alive = false;
    const enum status status = log_directory_life_forget(directories->disk, directories->items[index].path);
    if (status != STATUS_OK) {
        trace_warn("log_directory_still_trusted", T_TEXT("path", directories->items[index].path),
                   T_STATUS("why", status), T_TEXT("before_the_next_start", "remount the file system"));
    }
    return true;
}

bool directories_is_new(const struct directories *directories, size_t index)
{
    return directories->items[index].new;
}

bool directories_failed(const struct directories *directories, size_t index)
{
    ASSERT(index < directories->count);
    return directories->items[index].failed;
}

size_t directories_working(const struct directories *directories)
{
    size_t working = 0;

    for (size_t i = 0; i < directories->count; i++) {
        working += directories->items[i].failed ? 0 : 1;
    }
    return working;
}

void directories_strays(const struct directories *directories, void (*each)(void *context, const char *path),
                        void *context)
{
    const struct place *place;
    size_t at = 0;

    while ((place = map_next(&directories->places, &at)) != NULL) {
        if (place->found && !place->asked) {
            char path[DISK_PATH_MAX];

            snprintf(path, sizeof(path), "%s/%s", directories->items[place->directory].path, place->name);
            each(context, path);
        }
    }
}

void directories_move(struct directories *directories, struct string topic, int32_t partition, uint16_t index)
{
    struct place *place = directories_find_partition(directories, topic, partition);

    ASSERT(index < directories->count);
    if (place != NULL && place->directory != index) {
        directories->items[place->directory].partitions--;
        directories->items[index].partitions++;
        place->directory = index;
        place_drop_offsets(place);
    }
}

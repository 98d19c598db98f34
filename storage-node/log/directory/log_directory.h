/* What lies in a log directory beside the partitions: whose it is, its lock, the mark of a clean stop.
 *
 *     .lock                     held while a process uses the directory
 *     meta.properties           cluster, node and directory id
 *     .kafka_cleanshutdown      there only between a clean stop and the next start
 *     .millrace_life            the life of the disk's cache in which every partition here was opened, or made
 *     millrace.seal             tells these files from a restored backup
 *     .millrace_epoch           the broker epoch of the node that has written here last
 *     *-checkpoint              checkpoint.h
 *     TOPIC-N/                  partitions
 *     TOPIC-N.<id>-delete/      given up, to be removed
 *     TOPIC-N.<id>-future/      a partition on its way here from another directory, not complete
 */
#ifndef LOG_LOG_DIRECTORY_H
#define LOG_LOG_DIRECTORY_H

#include "common/base/attributes.h"
#include "common/base/bytes.h"
#include "common/base/status.h"
#include "common/base/uuid.h"

struct disk;
struct file;

#define LOG_CLUSTER_ID_MAX 63
#define META_NAME "meta.properties"

/* meta.properties, version 1 (KIP-858). */
struct log_directory_meta {
    char cluster_id[LOG_CLUSTER_ID_MAX + 1];
    int32_t node_id;
    struct uuid directory_id; /* zero: the file names none */
};

/* `directory` is the log directory's path. Locks it for this process until the file is unreferenced. LOCKED. */
MUST_USE enum status log_directory_lock(struct disk *disk, const char *directory, struct file **lock);

/* NOT_FOUND: new directory. CORRUPT. UNSUPPORTED: another version. */
MUST_USE enum status log_directory_meta_read(struct disk *disk, const char *directory, struct log_directory_meta *meta);
MUST_USE enum status log_directory_meta_write(struct disk *disk, const char *directory,
                                              const struct log_directory_meta *meta);

/* The broker epoch under which the last stop was clean. NOT_FOUND: it was not. CORRUPT: better believe it was not. */
MUST_USE enum status log_directory_clean_read(struct disk *disk, const char *directory, int64_t *broker_epoch);
/* The last thing a clean stop does. */
MUST_USE enum status log_directory_clean_write(struct disk *disk, const char *directory, int64_t broker_epoch);
/* The first thing a start does once it has read the mark, before anything is written (KAFKA-15375). Durable on
 * return. */
MUST_USE enum status log_directory_clean_remove(struct disk *disk, const char *directory);

/* True if all that any process wrote here since the last start that looked after every partition is still there: then a
 * killed process has left no more than a torn end. False whenever that is not known. */
bool log_directory_life_goes_on(struct disk *disk, const char *directory);
/* Says that from now on it is so. Needs no sync: a power cut ends the life that it names. */
MUST_USE enum status log_directory_life_write(struct disk *disk, const char *directory);
/* Replaces the seal, a file that names its own inode. If an earlier backup is then copied over the directory,
 * log_directory_life_goes_on is false. A broken seal stays until log_directory_life_write. Failures are ignored. */
void log_directory_renew_seal(struct disk *disk, const char *directory);

/* The broker epoch in which a node has used the directory last; -1: nobody knows. The write is durable but not atomic:
 * after a crash in between, the epoch is the old one, the new one or unknown. */
int64_t log_directory_epoch_read(struct disk *disk, const char *directory);
MUST_USE enum status log_directory_epoch_write(struct disk *disk, const char *directory, int64_t broker_epoch);
/* STATUS_OK also if there is none. */
MUST_USE enum status log_directory_epoch_remove(struct disk *disk, const char *directory);

/* A registration whose broker epoch has not been written yet. It is not synced: a power cut outdates it. */
struct pending_registration {
    struct uuid incarnation_id;
    int64_t previous_epoch; /* -1: none */
};

/* False if there is no complete one. */
bool log_directory_registration_read(struct disk *disk, const char *directory, struct pending_registration *out);
MUST_USE enum status log_directory_registration_write(struct disk *disk, const char *directory,
                                                      const struct pending_registration *registration);
/* STATUS_OK also if there is none. */
MUST_USE enum status log_directory_registration_remove(struct disk *disk, const char *directory);

/* Takes that back, on a disk that may fail: tries more than once, and more than one way. */
MUST_USE enum status log_directory_life_forget(struct disk *disk, const char *directory);

enum log_directory_item {
    LOG_DIRECTORY_PARTITION, /* topic and partition are set */
    LOG_DIRECTORY_RETIRED,   /* of partition_directory_retire: to be removed */
    LOG_DIRECTORY_FUTURE,    /* of log_copy.h; topic and partition are set, and the two below */
    LOG_DIRECTORY_OTHER,
};

/* Calls `each` for every directory in it; `name` and `topic` are borrowed for the call. */
struct log_directory_entry {
    enum log_directory_item item;
    const char *name;
    struct string topic;
    int32_t partition;
    size_t partition_size; /* of `name`, up to the end of TOPIC-N */
    struct uuid unique;
};
MUST_USE enum status log_directory_list(struct disk *disk, const char *directory,
                                        void (*each)(void *context, const struct log_directory_entry *entry),
                                        void *context);
/* Takes a directory's name apart. */
void log_directory_entry_parse(const char *name, struct log_directory_entry *entry);
/* A name like TOPIC-N alone does not make a partition: true if the directory `path` holds nothing but files that one
 * may have. */
MUST_USE enum status log_directory_check_partition(struct disk *disk, const char *path, bool *is_partition);

#endif

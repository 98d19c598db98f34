/* The log directories of a node: identity, locks, what lies in them, and the checkpoints that say what a crash cannot
 * have touched. Belongs to the first loop. */
#ifndef LOG_DIRS_DIRECTORIES_H
#define LOG_DIRS_DIRECTORIES_H

#include "common/base/arena.h"
#include "common/base/attributes.h"
#include "common/base/bytes.h"
#include "common/base/status.h"
#include "common/base/uuid.h"

#define DIRECTORIES_MAX 64

struct disk;
struct directories;
struct log_journal_entry;

/* Another log directory that a partition goes to. */
struct directory_target {
    uint16_t directory;
    const char *path; /* of the log directory; borrowed from `directories` */
    struct uuid unique; /* in the name of what is there of it */
};

/* Where a partition lies, or will lie. */
struct directory_place {
    uint16_t directory;
    const char *path; /* of the partition's directory; in the arena */
    int64_t recovery_point;
    int64_t log_start_offset;
    int64_t high_watermark;
    int64_t known_end; /* the partition's log had all below, as far as checkpoints say, wherever it lay then */
    bool uncommitted;  /* the log exists, and only a recovery point stands behind `known_end`, no high watermark */
    bool clean; /* its directory was shut down cleanly */
    bool kept;  /* ... or at least all that was written there is still there */
    bool exists;
    /* It was on its way from there to another log directory when the node stopped; NULL: it was not. In the arena. */
    const struct directory_target *target;
    const struct log_journal_entry *producers; /* from the journal, in the arena. NULL: it says nothing */
};

struct directories_options {
    struct disk *disk;
    const struct string *paths;
    size_t count;
    int32_t node_id;
    struct string cluster_id; /* null: take what the directories say */
    uint64_t (*random)(void *context);
    void *random_context;
};

/* Locks and reads every directory, making those that are missing. `problem` gets a sentence for the operator on
 * failure. */
MUST_USE enum status directories_open(const struct directories_options *options, struct directories **directories,
                                      char problem[512]);
void directories_close(struct directories *directories);

/* Null if no directory knows it yet. */
struct string directories_cluster_id(const struct directories *directories);
/* Writes the cluster id into every directory. */
MUST_USE enum status directories_set_cluster_id(struct directories *directories, struct string cluster_id);
size_t directories_count(const struct directories *directories);
const char *directories_path(const struct directories *directories, size_t index);
struct uuid directories_id(const struct directories *directories, size_t index);
const struct uuid *directories_ids(const struct directories *directories);
/* The broker epoch in which this node was here last with all that it had written, stopped cleanly or only killed; -1 if
 * any directory may have lost something since (D13). One that is new had nothing: the controllers miss the id of that
 * which it may have come for. */
int64_t directories_previous_epoch(const struct directories *directories);
/* Every directory was used before and has all that was written to it; none is from before `broker_epoch`. */
bool directories_intact(const struct directories *directories, int64_t broker_epoch);
/* Removes the marks of the clean stop, from now on a crash is a crash, and log journals that no partition will be
 * opened with. Replays the write-ahead log of each directory that was not shut down cleanly. */
MUST_USE enum status directories_begin(struct directories *directories);
/* Not OK: that replay has failed, and the directory must be taken out of service before a partition is placed. */
enum status directories_wal_status(const struct directories *directories, size_t index);

/* Every partition of the directory is in order: a process that is killed from now on leaves nothing that needs more
 * than a look at its end, as long as the disk's cache lives. Does nothing where that was said before. */
void directories_say_alive(struct directories *directories, size_t index);
/* Every partition of the directory is open: what was read of its log journal is not needed any more. */
void directories_drop_journal(struct directories *directories, size_t index);
/* True unless partitions lie there that were not shut cleanly the last time and were not asked for, so not recovered,
 * since. */
bool directories_may_be_clean(const struct directories *directories, size_t index);
/* What the checkpoints said of the partitions that nobody has asked for yet: the next checkpoints have to say it again.
 * Offsets are 0 where they said nothing, `owner` is zero where they did not say of which topic. `topic` is borrowed for
 * the call. */
void directories_unasked(const struct directories *directories,
                         void (*each)(void *context, uint16_t directory, struct string topic, int32_t partition,
                                      struct uuid owner, int64_t recovery_point, int64_t log_start_offset,
                                      int64_t high_watermark),
                         void *context);

/* The place of a partition: where it lies already, else the directory whose id is `assigned`, else the working one with
 * the fewest partitions. Its offsets are 0 if the checkpoints speak of another topic of that name. False if that
 * directory has failed, or none works. */
bool directories_place(struct directories *directories, struct arena *arena, struct uuid topic_id, struct string topic,
                       int32_t partition, struct uuid assigned, struct directory_place *place);
/* Adds what the log journal of a place says of this partition of this topic. */
void directories_find_producers(const struct directories *directories, struct arena *arena, struct uuid topic_id,
                                int32_t partition, struct directory_place *place);
/* A topic's partition is here no more. What a start replays may tell that of a topic of long ago, while a later one of
 * the name has its records there: until directories_caught_up a place that was found keeps its directory and what the
 * checkpoints said of it, for whoever asks next. */
void directories_forget(struct directories *directories, struct string topic, int32_t partition);
/* The partition is closed and its files stay: from now on it counts as found at the start, after a crash. Returns its
 * path, in the arena, or NULL if it has no place. */
const char *directories_release(struct directories *directories, struct arena *arena, struct string topic,
                                int32_t partition);
/* A partition was closed while it waited for its name in log directory `index`, where files of another topic remain.
 * If the name is then used in a different log directory, the next start can tell that these files are obsolete. */
void directories_abandon(struct directories *directories, uint16_t index, struct string topic, int32_t partition);
/* Whether a directory of this name is known that no partition of the metadata has asked for. */
bool directories_unclaimed(const struct directories *directories, struct string topic, int32_t partition);
/* It lies in another directory from now on. */
void directories_move(struct directories *directories, struct string topic, int32_t partition, uint16_t index);
/* The metadata is that of today. */
void directories_caught_up(struct directories *directories);
/* Takes a directory out of service. False if it was out already. */
bool directories_fail(struct directories *directories, size_t index);
/* Whether no node had used the directory before this start. */
bool directories_is_new(const struct directories *directories, size_t index);
bool directories_failed(const struct directories *directories, size_t index);
size_t directories_working(const struct directories *directories);
/* Whether a partition of this name was found on the disk at the start, and no topic of the name was deleted since. */
bool directories_found(const struct directories *directories, struct string topic, int32_t partition);
/* Partitions found on the disk at the start that directories_place was not asked for: the metadata does not assign
 * them to this node. */
void directories_strays(const struct directories *directories, void (*each)(void *context, const char *path),
                        void *context);

#endif

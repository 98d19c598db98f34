/* Whole copies on one shard (docs/decisions/0067-restoring-from-the-store.md). The leaders of the group offsets, of the
 * state of queues and of topics with remote.backup.enable copy their logs to the store periodically. After a restore
 * from the store or an undelete, every replica of such a partition downloads its copy before the election.
 *
 * Unless stated otherwise, the functions are called on the shard's loop. */
#ifndef BACKUP_BACKUPS_H
#define BACKUP_BACKUPS_H

#include "common/tier/backup_state.h"
#include "storage-node/server/shard/shard.h"
#include "storage-node/tier/report.h"

/* The hooks of node/components.h. `report_end` tells the controllers where the log of a leaderless partition ends, and
 * begins by asking backups_withhold_end. `needs_room` is as in struct backup_cover. Without a store the component has
 * no timer and starts no work. */
void backups_create(struct shard *shard, void (*report_end)(struct shard *shard, const struct partition *partition),
                    bool (*needs_room)(const struct shard *shard, const struct partition *partition));
void backups_stop(struct shard *shard);
bool backups_idle(const struct shard *shard);
void backups_destroy(struct shard *shard);
void backups_on_image(struct shard *shard);

/* For an online partition without a leader. True: its log may have to be downloaded first, and `report_end` is called
 * again when that is settled. The election waits for every replica's report. */
bool backups_withhold_end(struct backups *backups, const struct partition *partition);

/* As `backup_cover` in struct replica_set_options. */
struct backup_cover backups_cover(struct backups *backups, const struct partition *partition);

struct backups_status {
    /* The longest time since a partition that the shard leads was last known to be fully copied, or since the shard has
     * led it; -1: it leads none that is copied. */
    int64_t copy_age_ms;
    uint64_t unconfirmed; /* of those partitions: not copied since the shard has led them, or the last copy failed */
    bool overdue;         /* the copy of one of them is */
    bool awaits_recopy;   /* one of them is a reversed mirror that is being copied again, and is not backed up */
    uint64_t failures;    /* of copies and downloads, since the process started */
    uint64_t damaged;     /* copies and downloads that have found a missing or damaged object, likewise */
    uint64_t downloading; /* partitions, including those that wait */
    const char *error;    /* of a copy or download that has not succeeded since; NULL: none. Borrowed for the turn */
};

struct backups_status backups_status(const struct backups *backups);
/* For an online partition that is copied or tiered, and the request for a backup at this offset. */
struct backup_progress backups_progress(const struct backups *backups, const struct partition *partition,
                                        int64_t request);
/* Whether the cluster is a guest, or the backup of the metadata or a copy by this shard is overdue. */
bool backups_have_stopped(const struct backups *backups);
/* Adds the problems of backups and uploads that are overdue or waiting, unless another shard has. */
void backups_find_problems(const struct backups *backups, struct problems *problems);
/* On any thread: whether the last copy of a partition has failed. */
bool backups_are_failing(const struct backups *backups);
/* On any thread: adds the bytes that the shard has downloaded, and returns whether one of its downloads is failing. */
bool backups_downloads(const struct backups *backups, int64_t *bytes);
/* On any thread: how many of the partitions that the shard leads it has copied, as of its last pass over the internal
 * topics or the others. Lowers *oldest_ns to the time of the oldest of those copies. */
uint32_t backups_stored(const struct backups *backups, bool internal, uint64_t *oldest_ns);

#endif

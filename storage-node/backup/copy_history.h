/* Finds the backups of a partition that stay, and the objects that they need.
 *
 * A manifest never changes, so a leader remembers what it has read: the figures of each backup, and for each object the
 * newest backup that needs it. Backups expire from the oldest on, so an object is needed for as long as that one stays.
 * Every survey compares this history with a fresh listing. If any remembered object is missing or was rewritten, it
 * reads all manifests again, which shows the backups that are affected. */
#ifndef BACKUP_COPY_HISTORY_H
#define BACKUP_COPY_HISTORY_H

#include "common/tier/copies.h"
#include "common/tier/earlier_copies.h"

/* All zero: nothing is known. It takes 32 bytes for each backup, and 16 for each object or manifest. */
struct copy_history {
    struct tier_copy *copies; /* the newest first */
    uint32_t copy_count;
    struct remembered_object *objects; /* in the order of their names */
    size_t object_count;
};

/* Leaves it zeroed. */
void copy_history_deinit(struct copy_history *history);

/* The caller sets the first group of fields, and zeroes the others. */
struct copy_survey {
    const struct store_inventory *inventory; /* of the partition's folder of backups */
    int64_t expired_ms;   /* backups that were replaced before this time go, except for the newest ones */
    const char *own_name; /* of a manifest that the caller has just stored, which is not read back; may be NULL */
    const struct manifest *own;
    struct manifest *newest; /* unless NULL: empty, and receives the newest complete manifest, read from the store */
    bool *kept;              /* a cleared flag for each item of the inventory; set for those that stay */

    int32_t newest_epoch;  /* of the writer of `newest`; -1: there is no complete backup */
    struct copy_list list; /* the backups that stay, with the end of the newest if it was read */
    bool vanished;         /* an object of the history is missing or was rewritten */
    uint32_t skipped;      /* backups that are damaged, incomplete or of a later format */
    bool doubtful;         /* one of those would stay for its retention. That ends when its successor has expired */
};

/* Blocks. Updates `history` unless it fails. The caller deinitializes `newest` in either case. */
MUST_USE enum status copy_survey_run(struct copy_survey *survey, struct copy_history *history, struct store *store,
                                     struct store_call *call);

/* Whether the history has the backup that was written at this time. */
bool copy_history_has(const struct copy_history *history, int64_t written_ms);

struct tier_copy copy_figures(const struct manifest *manifest);

#endif

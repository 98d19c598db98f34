/* What the metadata records about backups to the store. Through it, nodes notice that the controllers' backups have
 * stopped, and `millrace store backup` reaches every server. */
#ifndef TIER_BACKUP_STATE_H
#define TIER_BACKUP_STATE_H

#include "common/metadata/features.h"
#include "common/metadata/image.h"

/* The least time that a server gets to catch up, for example after a start or an election. */
#define TIER_OVERDUE_MARGIN_MS 60000

/* All zero in metadata that has none. */
struct tier_backup_state {
    int64_t request_offset; /* of the last TIER_BACKUP in the metadata log */
    int64_t stored_offset;  /* of the image in the newest backup of the metadata */
    int64_t taken_ms;       /* the wall-clock time of that backup */
    int64_t interval_ms;    /* remote.backup.interval.ms of the controller that made it */
};

struct tier_backup_state tier_backup_state_of(const struct image *image);

/* Whether every server keeps and follows that state. */
static inline bool tier_has_backup_state(const struct image *image)
{
    return image_feature(image, STRING(FEATURE_STORE)) >= STORE_VERSION_WITH_BACKUP_STATE;
}

/* The age beyond which an upload or a backup with this interval is overdue. */
static inline int64_t tier_overdue_ms(int64_t interval_ms)
{
    return interval_ms + (interval_ms > TIER_OVERDUE_MARGIN_MS ? interval_ms : TIER_OVERDUE_MARGIN_MS);
}

#endif

/* What the metadata records about backups to the store. Through it, nodes notice that the controllers' backups have
 * stopped, and `millrace store backup` reaches every server. The deletion of a topic likewise reaches its leaders:
 *
 *     DeleteTopics --> request --> each leader stops taking writes, backs up and answers --> the topic is deleted */
#ifndef TIER_BACKUP_STATE_H
#define TIER_BACKUP_STATE_H

#include "common/metadata/image.h"
#include "common/metadata/topic_partition.h"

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

/* How long a deletion of topics waits for their backups before it fails, unless it has a controller's connection to
 * itself. Kafka's clients wait 30 seconds for a response. */
#define BACKUP_WAIT_MS 25000
#define BACKUP_WAIT_TEXT                                                                                               \
    "Nothing was deleted, because the last backup has not ended. Try again, or see millrace doctor. To delete "        \
    "without it, purge the topic or set remote.backup.enable=false."
/* How long after a request its topic takes no writes. The controller relies on the answers for BACKUP_WAIT_MS, and the
 * rest is for the deletion to reach the leaders. */
#define DELETION_PAUSE_MS (BACKUP_WAIT_MS + 5000)
/* How long a disk that needs the room waits for the backup of removed records. */
#define BACKUP_ROOM_WAIT_MS 10000

/* A request for a backup of one topic. It ends with the topic. */
struct backup_request {
    int64_t offset;       /* in the metadata log; 0: there is no request */
    int64_t requested_ms; /* by the controller's wall clock */
};

struct backup_request tier_backup_request_of(const struct image *image, struct uuid topic_id);
/* The topics that have a request; zero if `index` is past the last one. */
struct uuid tier_backup_requested_at(const struct image *image, size_t index);

/* A leader's answer. The values are stored and sent. */
enum backup_outcome {
    BACKUP_PENDING,
    BACKUP_STORED,    /* the store has all that was committed when the leader stopped taking writes */
    BACKUP_HELD_BACK, /* except for what may not be uploaded */
    BACKUP_FAILED,
    BACKUP_NEEDS_ROOM, /* it is not stored, and a replica's disk cannot wait */
};

/* The answer to the request at this offset, or to a later one. */
enum backup_outcome tier_backup_outcome(const struct image *image, struct topic_partition partition, int64_t request);

/* The age beyond which an upload or a backup with this interval is overdue. */
static inline int64_t tier_overdue_ms(int64_t interval_ms)
{
    return interval_ms + (interval_ms > TIER_OVERDUE_MARGIN_MS ? interval_ms : TIER_OVERDUE_MARGIN_MS);
}

#endif

/* Counts the features that meet on a partition of the queue, for the table of features in docs/testing.md. Two features
 * meet if both act on one partition within QUEUE_MEETING_NS. A meeting is counted, as the situation "met: A, B", only
 * after the queue has passed its audit. */
#ifndef SIM_QUEUE_MEETINGS_H
#define SIM_QUEUE_MEETINGS_H

#include "tests/sim/queues/queue_model.h"

#define QUEUE_MEETING_NS NS_PER_SECOND

/* In the order of the table. Each comment says when the feature acts. */
enum queue_feature {
    QUEUE_TRANSACTIONS, /* a transaction is open in the leader's log */
    QUEUE_COMPACTION,   /* a replica is being compacted */
    QUEUE_RETENTION,    /* retention or DeleteRecords advances the log start offset */
    QUEUE_QUEUES,       /* a share group gets a record */
    QUEUE_SCHEDULING,   /* a committed record is not due yet */
    QUEUE_ACLS,         /* ACLs, and not the status of a super user, allow a delivery */
    QUEUE_QUOTAS,       /* the response to a producer or consumer has a throttle time */
    QUEUE_MOVES,        /* the set of replicas changes, or a replica moves to another log directory */
    QUEUE_RESTORE,      /* the metadata is restored */
    QUEUE_FULL_DISK,    /* the disk of a replica is full */
    QUEUE_TIERING,      /* records are uploaded */
    QUEUE_DAMAGE,       /* a replica is damaged and not repaired yet */
    QUEUE_FEATURES
};

struct queue_meetings {
    bool under_acls;
    struct partition_meetings {
        uint64_t acted_ns[QUEUE_FEATURES]; /* 0: never */
        int64_t remote_end;
        int64_t log_start;                 /* the highest of any replica so far */
        unsigned replicas;                 /* a bit for each node; 0: not seen yet */
    } partitions[QUEUE_PARTITIONS_MAX];
    bool met[QUEUE_FEATURES][QUEUE_FEATURES]; /* and not counted yet; the first index is the lower */
};

/* Sets queue->meetings, and watches the queue until it is retired. */
void queue_meetings_start(struct queue_meetings *meetings, struct queue *queue);
/* For what only clients see. */
void queue_feature_acts(const struct queue *queue, int32_t partition, enum queue_feature feature);
/* The metadata was restored while the partition had unfinished records. The restore meets what is open or scheduled
 * there now, and what compaction and retention have done to the log at any time. */
void queue_meetings_restored(const struct queue *queue, int32_t partition);
/* The queue has passed an audit: counts the meetings since the last call. */
void queue_meetings_count(const struct queue *queue);

#endif

/* The durable state of a share-partition, which is one share group's progress in one partition (KIP-932). The
 * partition's leader keeps it in memory and stores it with a share coordinator. */
#ifndef COORDINATOR_SHARE_STATE_H
#define COORDINATOR_SHARE_STATE_H

#include "common/base/arena.h"
#include "common/base/uuid.h"

#include "wire/share_parts.h"

#define SHARE_STATE_TOPIC "__share_group_state"
/* The most batches in a state or a change. */
#define SHARE_BATCHES_MAX 250000

/* The values of share_state_batch.delivery_state. DELIVERY_ACQUIRED is never stored. */
enum delivery_state {
    DELIVERY_AVAILABLE = 0,
    DELIVERY_ACQUIRED = 1,
    DELIVERY_ACKNOWLEDGED = 2,
    DELIVERY_ARCHIVING = 3,
    DELIVERY_ARCHIVED = 4,
};

static inline bool delivery_is_finished(int state)
{
    return state == DELIVERY_ACKNOWLEDGED || state == DELIVERY_ARCHIVED;
}

struct share_key {
    struct string group_id;
    struct uuid topic_id;
    int32_t partition;
};

/* Our additions to the state. The coordinator stores them as written; the share-partition gives them their meaning. */
struct share_progress {
    int64_t dead_count;     /* the records that were given up on */
    int64_t schedule_floor; /* with the next two, the cursors of scheduled delivery; -1: there are none */
    int64_t due_ms;
    int64_t due_offset;
    int32_t writer_epoch; /* the leader epoch of the last write, which a read does not change; -1: none */
    /* The highest start offset since the last reset, if a scheduled record has moved the start offset back from it. */
    int64_t furthest_start;
    int64_t deleted_count; /* the records that left the log while unfinished */
};

/* Lists them as X(field of a message, field of a struct share_state named `state`). */
#define SHARE_PROGRESS_FIELDS(X)                                                                                      \
    X(dead_count, state.progress.dead_count)                                                                          \
    X(schedule_floor, state.progress.schedule_floor)                                                                  \
    X(due_ms, state.progress.due_ms)                                                                                  \
    X(due_offset, state.progress.due_offset)                                                                          \
    X(writer_epoch, state.progress.writer_epoch)                                                                      \
    X(deleted_count, state.progress.deleted_count)                                                                    \
    X(furthest_start, state.progress.furthest_start)

/* The whole state, or a change to it. */
struct share_state {
    int32_t state_epoch;             /* set by the group coordinator each time it creates or resets the state */
    int32_t leader_epoch;            /* of the partition's latest leader that has read the state; -1: none */
    int64_t start_offset;            /* all records below it are finished; -1: not chosen yet, or not changed */
    int32_t delivery_complete_count; /* the finished records from start_offset on; -1: unknown */
    struct share_progress progress;
    int32_t batch_count;
    struct share_state_batch *batches; /* ascending and disjoint */
    /* Orders the initializations and deletions, which may arrive late: the epoch of the group coordinator in the upper
     * half, and a counter in the lower. Unlike the state epoch, it keeps rising when a group is deleted and created. */
    int64_t generation;
    int64_t end_offset; /* not stored: the result of SHARE_STATE_END_OFFSET */
    bool drop_scheduled; /* not stored: of an initialization, see struct share_seek */
};

/* A state without epochs, offsets or batches. */
#define SHARE_STATE_NONE                                                                                              \
    ((struct share_state){.leader_epoch = -1,                                                                         \
                          .start_offset = -1,                                                                         \
                          .delivery_complete_count = -1,                                                              \
                          .progress = {.schedule_floor = -1, .writer_epoch = -1}})

/* The key by which FindCoordinator and the partitions of __share_group_state know it: GROUP:TOPIC_ID:PARTITION. */
struct string share_key_text(const struct share_key *key, struct arena *arena);
bool share_key_text_valid(struct string text);

/* Whether the batches are ascending and disjoint, with possible offsets, states and counts. */
bool share_batches_valid(const struct share_state_batch *batches, int32_t count);

/* Applies `change`, whose batches are valid, to `state`, whose batches are on the heap (memory_free). The epochs are
 * left alone. The start offset is taken as written and may move back. The batches of the change replace what was stored
 * for their offsets; then offsets below the start offset are dropped, and equal adjacent batches are joined. Takes time
 * proportional to the number of batches. */
void share_state_apply(struct share_state *state, const struct share_state *change);

/* A reset of the start offset. */
struct share_seek {
    int64_t offset;      /* -1: the leader chooses it */
    bool drop_scheduled; /* drop the unfinished records below `offset` even if the seek is not forwards */
};

/* Whether a seek keeps the unfinished records below its offset; otherwise it drops all of them. It keeps them unless it
 * goes beyond every start offset since the last reset. Only scheduled records can be unfinished below that point. A
 * seek to the present start offset keeps them too, because it may be the repetition of a seek backwards. */
static inline bool share_seek_keeps(struct share_seek seek, int64_t start_offset, int64_t furthest_start)
{
    return !seek.drop_scheduled && (seek.offset <= start_offset || seek.offset <= furthest_start);
}

/* The state after a seek, without epochs or generation. The caller frees its batches (memory_free). */
struct share_state share_state_after_seek(const struct share_state *state, struct share_seek seek);

#endif

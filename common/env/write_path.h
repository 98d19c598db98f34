/* Chooses the path on which a log directory's heavy partitions become durable (docs/decisions/0091-writing-once.md).
 * No I/O.
 *
 * The write-ahead log writes each byte twice, but needs one sync for all partitions. Rounds write each byte once, but
 * need a sync for each partition. Which carries more depends on the disk and on the load, so both are measured:
 *
 *     calm: the write-ahead log --- writes queue for a period ---> flood: rounds  <--- the other path has carried more,
 *       ^                                                                    ^ |       or its turn has come
 *       |                                                                    | v
 *       +------------------- a period without queued writes ---------- flood: the write-ahead log
 *
 * Rounds also end if their load is one that the write-ahead log has carried calmly.
 *
 * The choice cannot lose a record, because each path is durable by itself and a log may change between them at any
 * write. All loops share one choice, without a lock. The loop that ends a period makes the decision. */
#ifndef ENV_WRITE_PATH_H
#define ENV_WRITE_PATH_H

#include <stdint.h>

/* The values are sent. */
enum write_path_state {
    WRITE_PATH_CALM,   /* no writes queue, and all use the write-ahead log */
    WRITE_PATH_ROUNDS, /* a flood: heavy partitions sync their own segments */
    WRITE_PATH_WAL,    /* a flood that stays in the write-ahead log */
    WRITE_PATH_STATES
};

/* Starts zeroed. Times are monotonic nanoseconds. */
struct write_path {
    /* The bytes per second that each path is thought to carry. That of the rounds is 0 until a flood has measured it,
     * and is valid only for that flood's load. */
    _Atomic uint64_t wal_rate;
    _Atomic uint64_t rounds_rate;
    /* The remaining members are private. */
    _Atomic enum write_path_state state;
    _Atomic uint32_t periods;       /* that have ended in this state */
    _Atomic uint64_t turn_bytes;    /* of those */
    _Atomic uint32_t waited;        /* periods of rounds, of all floods, since the write-ahead log's last turn */
    _Atomic uint32_t losses;        /* of its turns in a row */
    _Atomic uint64_t calm_rate;     /* the most that it has carried without a queue */
    _Atomic uint64_t calm_until_ns; /* it has until then to work off the backlog that a stall has left */
    _Atomic uint64_t last_rate;     /* of the previous period */
    /* The current period. */
    _Atomic uint64_t began_ns;
    _Atomic uint64_t bytes;
    _Atomic uint64_t queued_bytes;
    _Atomic uint64_t written_back_bytes;
};

/* A write that the write-ahead log could take. */
struct path_write {
    uint32_t size;
    bool queued;         /* its log is heavy by this write, or the disk has a queue */
    uint64_t latency_ns; /* of the disk */
};

/* Any thread may call these functions. */
void write_path_note(struct write_path *path, struct path_write write, uint64_t now_ns);
/* Counts bytes of the write-ahead log whose writeback to their segment has begun before a checkpoint. */
void write_path_note_writeback(struct write_path *path, uint32_t size);
enum write_path_state write_path_state(const struct write_path *path, uint64_t now_ns);
/* In lower case, with underscores. */
const char *write_path_state_name(enum write_path_state state);

#endif

/* The state behind shared_wal.h, private to this folder. The loops that share a log form a group:
 *
 *     shared_wal.c         each loop gathers its entries in a batch, and offers that
 *     wal_writer.c         any loop that finds no frame in flight takes all offered batches, and writes them as one
 *     wal_checkpointer.c   the group's first loop retires the files
 *
 * No loop ever blocks for another. Each field is constant while the loops run, or atomic, or has one owner at a time.
 * All atomic operations are sequentially consistent. */
#ifndef LOG_WAL_STATE_H
#define LOG_WAL_STATE_H

#include "common/base/assert.h"
#include "common/base/hash.h"
#include "common/env/durable_write.h"
#include "storage-node/log/wal/shared_wal.h"
#include "storage-node/log/wal/wal_file.h"

#include <stdatomic.h>

/* Entries, after the space for a frame header. */
struct wal_buffer {
    uint8_t *memory;
    uint8_t *data; /* within `memory`, aligned for FILE_DIRECT */
    size_t capacity;
    size_t size; /* of the entries */
};

/* Entries of one loop that go into the same frame. The writer borrows it from taking it until it sends `result`. */
struct wal_batch {
    struct shared_wal *wal;
    struct wal_buffer entries; /* the writer leaves the size alone */
    bool slow_disk;            /* no loop may submit its frame */
    struct list link;          /* in the writer's `batches` */
    struct env_message result;
    enum status status;
    /* These always belong to the loop. */
    uint64_t opened_ns;
    struct list waits; /* of struct wal_wait */
    bool returned;     /* `result` has arrived */
};

/* Belongs to the loop that has set the group's `writing`. One of the two jobs writes the frame. */
struct wal_writer {
    struct shared_wal *wal; /* that loop's; NULL: none */
    struct env_job job;
    struct durable_write overwrite;
    struct wal_file file;
    struct list batches;      /* of struct wal_batch: the frame in flight */
    size_t size;              /* of their entries */
    struct wal_buffer merged; /* their copy, if there are several */
    size_t next_loop;         /* whose offer is taken next, so that full frames starve no loop */
    size_t mean_size;         /* of the entries of a frame */
    uint64_t began_ns;
    bool alone;   /* the disk had no bulk work when the frame began */
    bool extends; /* the frame does not only replace zeros or outdated frames */
    bool witness_changed;
    enum status status;
};

/* Belongs to the group's first loop. A checkpoint goes through the first four states in order. */
struct wal_checkpointer {
    enum {
        CHECKPOINT_NONE,
        CHECKPOINT_SWITCHING, /* the writer exchanges `file` for its own, and then sends `switched` */
        CHECKPOINT_SYNCING,   /* the pins of all loops are collected; `step` runs for each segment, and then `job` */
        CHECKPOINT_RELEASING, /* the loops release their pins */
        CHECKPOINT_ENDED,     /* none follows, because of a failure or the shutdown */
    } state;
    struct wal_file file; /* the one that the writer does not have */
    struct env_message switched;
    /* Runs `run` on each loop in turn, and then `done` on the first. Belongs to the loop that has the message. */
    struct wal_visit {
        struct env_message message;
        size_t loop;
        void (*run)(struct shared_wal *wal);
        void (*done)(void *group);
    } visit;
    struct env_job step;
    struct env_job job;
    struct env_timer interval;
    struct env_job witness_sync; /* no client waits for it */
    bool syncing_witness;
    bool due;
    uint64_t salt;        /* for the file's next use; 0: remove it */
    uint64_t began_ns;    /* of env_now_ns; stays until the next checkpoint */
    uint64_t used_ns;     /* `began_ns` of the last checkpoint whose file had frames */
    uint64_t deadline_ns; /* what is left then is synced with the file system */
    enum status status;
    bool foreign_error;
};

struct wal_group {
    char *directory;
    struct file *held; /* the directory; NULL: disk_hold has failed, and no entry is accepted */
    struct shared_wal *loops[SHARED_WAL_LOOPS_MAX];
    size_t count;
    size_t destroyed; /* of the loops */
    struct wal_writer writer;
    struct wal_checkpointer checkpointer;
    struct env_message wake; /* to the first loop; belongs to the loop that has set `waking` */
    atomic_bool waking;
    atomic_bool writing;
    atomic_bool switch_due;
    atomic_bool witness_sync_due;
    atomic_bool growing; /* zeros were written since the checkpointer last looked */
    atomic_bool urgent; /* a checkpoint is due that gives disk space back, so it and the one before it must not rest */
    _Atomic uint64_t file_end;   /* of the writer's file */
    _Atomic enum status pause;   /* NO_SPACE or NO_DESCRIPTORS: no frame is written until `interval` fires */
    _Atomic enum status failure; /* no frame is written and no checkpoint begins ever again */
    /* Counts the loops that have not stopped, and the batches, checkpoints, jobs and wake-ups in flight. Only these
     * start others, so 0 is final, and the shutdown then has the group to itself. */
    atomic_size_t activity;
    atomic_size_t shut_down; /* of the loops */
};

struct shared_wal {
    struct shared_wal_options options;
    struct wal_group *group;
    /* A ring. From `oldest` on, `sent` batches wait for their results. The next one is open for entries. */
    struct wal_batch batches[WAL_BATCHES];
    unsigned oldest;
    unsigned sent;
    /* The last one sent, until the writer takes it, or the loop takes it back to add an entry. */
    _Atomic(struct wal_batch *) offer;
    struct wal_pins pins;
    struct wal_writeback {
        struct env_job job;
        struct file *segment; /* NULL: none is in flight */
        uint64_t size;
        uint64_t logged; /* bytes of entries since the last one began */
    } writeback;
    struct env_hook hook; /* runs the checkpointer, on the first loop, and then the writer */
    bool enabled;
    bool stopping;
};

static inline uint64_t wal_file_limit(const struct shared_wal *wal)
{
    return THRESHOLD("wal.file_bytes", wal->options.file_bytes, 8192, 200000);
}

/* The writer learns a batch's size only by taking it, so a frame that holds this much has room for one more. */
static inline size_t wal_batch_limit(const struct wal_group *group)
{
    return THRESHOLD("wal.frame_bytes", (size_t)WAL_FRAME_SIZE_MAX / (group->count > 1 ? 2 : 1), 600, 20000);
}

/* Why no frame can be written now, or OK. */
static inline enum status wal_refusal(const struct wal_group *group)
{
    const enum status failure = atomic_load(&group->failure);

    return failure != STATUS_OK ? failure : atomic_load(&group->pause);
}

/* Never 0. Records in outdated frames stay in the file, so a producer must not be able to predict the next salt. */
static inline uint64_t wal_random(const struct shared_wal *wal)
{
    const uint64_t random = env_random(wal->options.env);

    return hash_keyed(&random, sizeof(random)) | 1;
}

static inline void wal_activity_begin(struct wal_group *group)
{
    const size_t before = atomic_fetch_add(&group->activity, 1);

    ASSERT(before > 0);
}

static inline void wal_activity_end(struct wal_group *group)
{
    const size_t before = atomic_fetch_sub(&group->activity, 1);

    ASSERT(before > 0);
}

static inline void wal_schedule(struct shared_wal *wal)
{
    env_at_turn_end(wal->options.env, &wal->hook);
}

/* A message to the sender's own loop is delivered within the call. */
static inline void wal_send(const struct shared_wal *from, const struct shared_wal *to, struct env_message *message)
{
    if (from == to) {
        message->deliver(message);
    } else {
        env_post(to->options.env, message);
    }
}

/* In all of these, `wal` is the calling loop's. */

/* --- wal_writer.c --- */

/* Makes room for `size` more bytes of entries, and returns where they go. */
uint8_t *wal_buffer_extend(struct wal_buffer *buffer, size_t size);
void wal_buffer_release(struct wal_buffer *buffer);
/* Switches the files if that is due, and writes what is offered, unless a frame is in flight. Whoever makes an offer or
 * sets `switch_due` must call it afterwards. */
void wal_writer_run(struct shared_wal *wal);
/* Has the checkpointer look at the group's atomic fields, and start its timer. */
void wal_wake_checkpointer(struct shared_wal *wal);
void wal_fail(struct shared_wal *wal, enum status status);

/* --- wal_checkpointer.c, on the first loop --- */

void wal_checkpointer_init(struct wal_group *group);
/* Starts what is due. */
void wal_checkpointer_run(struct wal_group *group);
void wal_checkpointer_stop(struct wal_group *group);

#endif

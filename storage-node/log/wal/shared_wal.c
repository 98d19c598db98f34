/* See shared_wal.h. The one rule: a frame is overwritten or removed only after a checkpoint that began after the frame
 * was written has succeeded. Its entries were in their segments before they were added, and those are pinned, so that
 * checkpoint covers them, wherever their partitions are by then. */
#include "storage-node/log/wal/shared_wal.h"

#include "common/base/assert.h"
#include "common/base/hash.h"
#include "common/base/memory.h"
#include "common/env/durable_write.h"
#include "storage-node/log/wal/wal_witness.h"

/* Bounds the time for which a quiet partition's segment stays open. */
#define CHECKPOINT_INTERVAL_NS (THRESHOLD("wal.checkpoint_ms", UINT64_C(30000), 20, 3000) * NS_PER_MS)
/* A sync of the file system puts the writes of all segments and indexes before the next frame in the disk's queue. So a
 * checkpoint syncs one segment at a time and rests in between, unless it has more segments than this. */
#define SINGLE_SYNCS_MAX THRESHOLD("wal.single_syncs", (size_t)2048, 0, 3)
#define REST_MAX_NS (50 * NS_PER_MS)
#define FILE_BYTES(wal) THRESHOLD("wal.file_bytes", (wal)->options.file_bytes, 8192, 200000)
#define FRAME_SIZE_MAX THRESHOLD("wal.frame_bytes", (size_t)WAL_FRAME_SIZE_MAX, 600, 20000)
#define FRAME_CAPACITY_MIN ((size_t)4 * WAL_BLOCK)
/* A file name has at most 255 bytes. */
#define ENTRY_OVERHEAD_MAX (WAL_ENTRY_HEADER_SIZE + 255)
/* A sync that extends a file also writes the file system's metadata, which takes twice as long. So a small frame that
 * extends the file is followed by zeros, which the next frames overwrite. Reserved blocks would not help: they are
 * marked as written by each sync. Zeros double the bytes written, which costs large frames more than the metadata. */
#define ZEROS_MAX (256U << 10)
#define ZEROS_MEAN_FRAME_MAX THRESHOLD("wal.zeros_frame_bytes", (size_t)16 << 10, 100, 5000)
/* The mean size of a frame follows about this many of the latest. */
#define MEAN_FRAMES 32
/* Under an even load all segments are due for writeback at the same moment. One for this many logged bytes, which is
 * more than what makes a segment due (log_wal.c), lets writeback follow the rate of the writes without a burst. */
#define WRITEBACK_SPACING THRESHOLD("wal.writeback_spacing", (uint64_t)128 << 10, 1, 1500)
/* The loop seals and submits a frame of up to this size itself. */
#define OVERWRITE_SIZE_MAX THRESHOLD("wal.overwrite_bytes", (size_t)256 << 10, 100, 5000)
/* If the device finishes a write before its submission has returned, the kernel runs the sync on the submitting thread.
 * So after a frame that took this long, workers write the frames for a while. Their hand-overs then hardly count. */
#define SLOW_FRAME_NS (20 * NS_PER_MS)
#define SLOW_FRAME_HOLD_NS (2 * NS_PER_SECOND)

/* Entries, after the space for a frame header. */
struct frame {
    uint8_t *memory;
    uint8_t *data; /* within `memory`, aligned for FILE_DIRECT */
    size_t capacity;
    size_t size;    /* of the entries */
    bool slow_disk; /* the loop must not submit it */
};

/* Belongs to the job that works on it. */
struct wal_file {
    struct file *file; /* NULL: it does not exist */
    uint64_t id;
    uint64_t salt;
    uint64_t end;  /* of its frames; 0: the file and its name are not durable yet */
    uint64_t size; /* with zeros and outdated frames */
    struct wal_witness witness;
    bool witnessed; /* it is to have a witness, and may have one */
};

/* One of the two jobs writes the frame. */
struct flush {
    struct env_job job;
    struct durable_write overwrite;
    size_t mean_size; /* of the entries of a frame */
    uint64_t began_ns;
    uint64_t slow_until_ns; /* the loop submits no frame before this time */
    struct wal_file *file; /* NULL: none is in flight */
    struct frame frame;
    struct list clients; /* of struct wal_wait */
    bool witness_due;    /* the file's witness has changed, and needs a sync */
    enum status status;
};

/* Runs `step` for one segment after the other, and `job` at the end. */
struct checkpoint {
    struct env_job step;
    struct env_job job;
    struct env_timer rest;
    bool working;          /* a worker has one of the jobs */
    struct wal_file *file; /* NULL: none is in flight */
    uint64_t salt;         /* for the file's next use; 0: remove it */
    uint64_t began_ns;     /* of env_now_ns; stays until the next checkpoint */
    uint64_t deadline_ns;  /* what is left then is synced with the file system */
    enum status status;
    bool foreign_error;
};

struct writeback {
    struct env_job job;
    struct file *segment; /* NULL: none is in flight */
    uint64_t size;
    uint64_t logged; /* bytes of frames since the last one began */
};

/* Makes the witnesses durable. No client waits for it. */
struct name_sync {
    struct env_job job;
    bool due;
    bool working;
};

struct shared_wal {
    struct shared_wal_options options;
    char *directory;
    struct file *held; /* the directory; NULL: disk_hold has failed, and no entry is accepted */
    struct wal_file files[2];
    unsigned current;
    struct wal_pins pins;
    struct frame next;
    struct list waiting; /* of struct wal_wait, for `next` */
    struct flush flush;
    struct checkpoint checkpoint;
    struct writeback writeback;
    struct name_sync names;
    struct env_hook hook;
    struct env_timer timer;
    enum status failure;
    bool enabled;
    bool witnesses;
    bool checkpoint_due;
    bool urgent;  /* the checkpoint that is due gives disk space back, so it and the one before it must not rest */
    bool overdue; /* the current file has reached twice its limit */
    bool paused;  /* the disk is full or descriptors ran out: no entry is accepted until the timer fires */
    bool stopping;
};

/* Not const, so that it takes no room in the program file. */
static _Alignas(WAL_BLOCK) uint8_t zeros[ZEROS_MAX];

/* --- files, on a worker --- */

static bool file_has_frames(const struct wal_file *file)
{
    return file->end > WAL_BLOCK;
}

static enum status wal_path(const struct shared_wal *wal, uint64_t id, char path[DISK_PATH_MAX])
{
    char name[SEGMENT_NAME_ROOM];

    wal_file_name(id, name);
    return path_join(wal->directory, name, path);
}

static void file_update_witness(const struct shared_wal *wal, struct wal_file *file)
{
    wal_witness_update(wal->options.env->disk, wal->directory, &file->witness,
                       (struct wal_witness){.id = file->id, .salt = file->salt, .size = file->size});
}

/* False: a witness may remain, so the file must stay as it is. */
static bool file_remove_witness(const struct shared_wal *wal, struct wal_file *file)
{
    file->witness.size = 0;
    return !file->witnessed || file->end == 0 ||
           wal_witness_remove(wal->options.env->disk, wal->directory, file->id) == STATUS_OK;
}

/* A file that remains does no harm (wal_format.h), unless an earlier release uses the directory next. */
static void file_remove(const struct shared_wal *wal, struct wal_file *file)
{
    char path[DISK_PATH_MAX];

    if (file->file != NULL) {
        file_unref(file->file);
        if (file_remove_witness(wal, file) && wal_path(wal, file->id, path) == STATUS_OK &&
            disk_remove(wal->options.env->disk, path) == STATUS_OK) {
            (void)!disk_sync_directory(wal->options.env->disk, wal->directory);
        }
    }
    *file = (struct wal_file){0};
}

static enum status file_write_header(struct wal_file *file, uint64_t salt)
{
    _Alignas(WAL_BLOCK) uint8_t block[WAL_BLOCK];
    const struct bytes part = {block, sizeof(block)};

    wal_header_write(block, salt);
    file->salt = salt;
    return file_write(file->file, 0, &part, 1);
}

static enum status file_create(const struct shared_wal *wal, struct wal_file *file)
{
    char path[DISK_PATH_MAX];
    enum status status = wal_path(wal, file->id, path);

    if (status == STATUS_OK) {
        status = disk_open(wal->options.env->disk, path, FILE_WRITE | FILE_CREATE | FILE_DIRECT, &file->file);
    }
    return status == STATUS_OK ? file_write_header(file, file->salt) : status;
}

/* Writes the frame after the file's last one, and makes it durable. */
static enum status file_append(const struct shared_wal *wal, struct wal_file *file, struct frame *frame)
{
    const size_t size = wal_frame_seal(frame->data, frame->size, file->salt);
    const uint64_t start = file->end > 0 ? file->end : WAL_BLOCK;
    const uint64_t end = start + size;
    const size_t most = end < ZEROS_MAX ? (size_t)end : ZEROS_MAX;
    const size_t ahead = end > file->size && wal->flush.mean_size <= ZEROS_MEAN_FRAME_MAX ? most : 0;
    const struct bytes parts[] = {{frame->data, size}, {zeros, ahead}};
    enum status status = file_write(file->file, start, parts, ARRAY_COUNT(parts));

    if (status == STATUS_OK && file_sync(file->file) != STATUS_OK) {
        status = STATUS_IO;
    }
    if (status == STATUS_OK && file->end == 0) {
        status = disk_sync_directory(wal->options.env->disk, wal->directory);
    }
    if (status == STATUS_OK) {
        file->end = end;
        file->size = end + ahead > file->size ? end + ahead : file->size;
    }
    return status;
}

static void flush_work(struct env_job *job)
{
    struct shared_wal *wal = CONTAINER_OF(job, struct shared_wal, flush.job);
    struct flush *flush = &wal->flush;

    flush->status = flush->file->end == 0 ? file_create(wal, flush->file) : STATUS_OK;
    if (flush->status == STATUS_OK) {
        flush->status = file_append(wal, flush->file, &flush->frame);
    }
    if (flush->file->end == 0) {
        file_remove(wal, flush->file);
    } else if (flush->file->witnessed && flush->file->witness.size < flush->file->size) {
        /* Without zeros ahead every frame extends the file, and the next one commits the file system's journal. */
        flush->witness_due = flush->file->witness.size == 0 || flush->file->end < flush->file->size;
        file_update_witness(wal, flush->file);
    }
}

static void name_sync_work(struct env_job *job)
{
    const struct shared_wal *wal = CONTAINER_OF(job, struct shared_wal, names.job);

    (void)!disk_sync_directory(wal->options.env->disk, wal->directory); /* an older witness is still true */
}

static void checkpoint_step_work(struct env_job *job)
{
    struct shared_wal *wal = CONTAINER_OF(job, struct shared_wal, checkpoint.step);

    wal->checkpoint.status = wal_pins_sync_one(&wal->pins);
}

static void checkpoint_work(struct env_job *job)
{
    struct shared_wal *wal = CONTAINER_OF(job, struct shared_wal, checkpoint.job);
    struct checkpoint *checkpoint = &wal->checkpoint;
    struct wal_file *file = checkpoint->file;

    checkpoint->status = wal_pins_sync(&wal->pins, wal->held, &checkpoint->foreign_error);
    if (checkpoint->status != STATUS_OK) {
        return;
    }
    /* The new salt is synced before a frame is overwritten, or a replay would take the old frames for damaged. */
    if (checkpoint->salt != 0 && file_remove_witness(wal, file) &&
        file_write_header(file, checkpoint->salt) == STATUS_OK && file_sync(file->file) == STATUS_OK) {
        file->end = WAL_BLOCK;
        if (file->witnessed) {
            file_update_witness(wal, file);
            name_sync_work(&wal->names.job);
        }
    } else {
        file_remove(wal, file);
    }
}

/* --- frames --- */

/* Makes room for `size` more bytes of entries, and returns where they go. */
static uint8_t *frame_extend(struct frame *frame, size_t size)
{
    const size_t used = WAL_FRAME_HEADER_SIZE + frame->size;

    if (used + size > frame->capacity) {
        const size_t least = frame->capacity > 0 ? 2 * frame->capacity : FRAME_CAPACITY_MIN;
        const size_t capacity = wal_padded(used + size > least ? used + size : least);
        uint8_t *memory = memory_alloc(capacity + WAL_BLOCK);
        uint8_t *data = memory + (WAL_BLOCK - (uintptr_t)memory % WAL_BLOCK) % WAL_BLOCK;

        if (frame->size > 0) {
            memcpy(data, frame->data, used);
        }
        memory_free(frame->memory);
        frame->memory = memory;
        frame->data = data;
        frame->capacity = capacity;
    }
    frame->size += size;
    return frame->data + used;
}

static void frame_release(struct frame *frame)
{
    memory_free(frame->memory);
    *frame = (struct frame){0};
}

/* --- on the loop --- */

/* Never 0. Records in outdated frames stay in the file, so a producer must not be able to predict the next salt. */
static uint64_t wal_random(const struct shared_wal *wal)
{
    const uint64_t random = env_random(wal->options.env);

    return hash_keyed(&random, sizeof(random)) | 1;
}

static void wal_start_timer(struct shared_wal *wal)
{
    if (!wal->stopping && !env_timer_active(&wal->timer)) {
        env_timer_start(wal->options.env, &wal->timer, CHECKPOINT_INTERVAL_NS);
    }
}

static void wal_fail(struct shared_wal *wal, enum status status)
{
    wal->failure = status;
    wal_pins_clear(&wal->pins); /* no checkpoint follows, and the other directories need the descriptors */
    wal->options.failed(wal->options.context, wal->options.drive, status);
}

/* Hands the clients that wait for the next frame over to the flush. */
static void flush_take_clients(struct shared_wal *wal)
{
    struct list *link;

    while ((link = list_take_first(&wal->waiting)) != NULL) {
        struct wal_client *client = LIST_ENTRY(link, struct wal_client, next.link);

        client->in_flight.end = client->next.end;
        list_remove(&client->in_flight.link);
        list_append(&wal->flush.clients, &client->in_flight.link);
    }
}

static void flush_end(struct shared_wal *wal, enum status status)
{
    const uint64_t now_ns = env_now_ns(wal->options.env);
    struct list *link;

    if (now_ns - wal->flush.began_ns >= SLOW_FRAME_NS) {
        wal->flush.slow_until_ns = now_ns + SLOW_FRAME_HOLD_NS;
    }
    wal->overdue = wal->flush.file->end >= 2 * FILE_BYTES(wal);
    wal->flush.file = NULL;
    wal->flush.frame.size = 0;
    wal->flush.frame.slow_disk = false;
    if (status == STATUS_OK) {
        wal->options.counts->syncs++;
    } else {
        /* A client's next entries would follow a gap, so they fail too. */
        flush_take_clients(wal);
        wal->next.size = 0;
        wal->paused = true;
        wal->checkpoint_due = true; /* gives the file's space back */
        wal->urgent = true;
        if (status != STATUS_NO_SPACE && status != STATUS_NO_DESCRIPTORS) {
            wal_fail(wal, status);
        }
    }
    while ((link = list_take_first(&wal->flush.clients)) != NULL) {
        struct wal_client *client = LIST_ENTRY(link, struct wal_client, in_flight.link);

        client->logged(client, client->in_flight.end, status);
    }
    wal_start_timer(wal);
    env_at_turn_end(wal->options.env, &wal->hook);
}

static void flush_done(struct env_job *job)
{
    struct shared_wal *wal = CONTAINER_OF(job, struct shared_wal, flush.job);

    wal->names.due |= wal->flush.witness_due;
    wal->flush.witness_due = false;
    flush_end(wal, wal->flush.status);
}

static void name_sync_done(struct env_job *job)
{
    struct shared_wal *wal = CONTAINER_OF(job, struct shared_wal, names.job);

    wal->names.working = false;
    env_at_turn_end(wal->options.env, &wal->hook);
}

static void overwrite_done(struct env_job *job)
{
    struct shared_wal *wal = CONTAINER_OF(job, struct shared_wal, flush.overwrite.job);
    const struct durable_write *overwrite = &wal->flush.overwrite;

    if (overwrite->status == STATUS_OK) {
        wal->flush.file->end += overwrite->data.size;
    }
    flush_end(wal, overwrite->status);
}

/* A frame that replaces zeros or outdated frames changes no metadata, so it needs only its own range to be durable. */
static void flush_submit(struct shared_wal *wal)
{
    struct flush *flush = &wal->flush;
    const struct wal_file *file = flush->file;
    const struct frame *frame = &flush->frame;

    flush->began_ns = env_now_ns(wal->options.env);
    if (frame->slow_disk || flush->began_ns < flush->slow_until_ns || frame->size > OVERWRITE_SIZE_MAX ||
        file->end + wal_padded(WAL_FRAME_HEADER_SIZE + frame->size) > file->size) {
        env_submit_to(wal->options.env, ENV_LANE_SYNC, wal->options.drive, &flush->job);
        return;
    }
    flush->overwrite = (struct durable_write){
        .job = {.done = overwrite_done},
        .file = file->file,
        .offset = file->end,
        .data = bytes_of(frame->data, wal_frame_seal(frame->data, frame->size, file->salt))};
    durable_write_submit(wal->options.env, wal->options.drive, &flush->overwrite);
}

static void flush_start(struct shared_wal *wal)
{
    struct flush *flush = &wal->flush;
    const struct frame empty = flush->frame;

    wal->writeback.logged += wal->next.size;
    flush->frame = wal->next;
    wal->next = empty;
    flush->file = &wal->files[wal->current];
    flush->file->witnessed = wal->witnesses;
    if (flush->file->end == 0) {
        flush->file->id = wal_random(wal);
        flush->file->salt = wal_random(wal);
    }
    flush->mean_size = (flush->mean_size * (MEAN_FRAMES - 1) + flush->frame.size) / MEAN_FRAMES;
    flush_take_clients(wal);
    flush_submit(wal);
}

static void checkpoint_done(struct env_job *job)
{
    struct shared_wal *wal = CONTAINER_OF(job, struct shared_wal, checkpoint.job);

    wal->checkpoint.working = false;
    if (wal->checkpoint.status != STATUS_OK) {
        wal_fail(wal, wal->checkpoint.status);
    } else {
        wal_pins_end_checkpoint(&wal->pins);
        if (wal->checkpoint.file->file != NULL || !list_empty(&wal->pins.all)) {
            wal_start_timer(wal);
        }
    }
    if (wal->checkpoint.foreign_error && wal->options.foreign_error != NULL) {
        wal->options.foreign_error(wal->options.context, wal->options.drive);
    }
    wal->checkpoint.file = NULL;
    env_at_turn_end(wal->options.env, &wal->hook);
}

static void checkpoint_continue(void *context)
{
    struct shared_wal *wal = context;
    struct checkpoint *checkpoint = &wal->checkpoint;
    const size_t left = wal_pins_left(&wal->pins);
    const bool single = left > 0 && left <= SINGLE_SYNCS_MAX && env_now_ns(wal->options.env) < checkpoint->deadline_ns;

    checkpoint->working = true;
    env_submit_to(wal->options.env, ENV_LANE_BACKGROUND, wal->options.drive,
                  single ? &checkpoint->step : &checkpoint->job);
}

static void checkpoint_step_done(struct env_job *job)
{
    struct shared_wal *wal = CONTAINER_OF(job, struct shared_wal, checkpoint.step);
    struct checkpoint *checkpoint = &wal->checkpoint;
    const uint64_t now_ns = env_now_ns(wal->options.env);
    const size_t left = wal_pins_left(&wal->pins);
    /* The other half of the time is for the syncs. */
    const uint64_t rest_ns =
        left > 0 && now_ns < checkpoint->deadline_ns ? (checkpoint->deadline_ns - now_ns) / 2 / left : 0;

    checkpoint->working = false;
    if (checkpoint->status != STATUS_OK) {
        checkpoint_done(&checkpoint->job);
    } else if (wal->stopping) {
        return; /* shared_wal_shutdown syncs what is left */
    } else if (rest_ns < NS_PER_MS) {
        checkpoint_continue(wal);
    } else {
        env_timer_start(wal->options.env, &checkpoint->rest, rest_ns < REST_MAX_NS ? rest_ns : REST_MAX_NS);
    }
}

/* The checkpoint in flight syncs all that is left at once. */
static void checkpoint_hurry(struct shared_wal *wal)
{
    wal->checkpoint.deadline_ns = 0;
    if (env_timer_active(&wal->checkpoint.rest)) {
        env_timer_stop(wal->options.env, &wal->checkpoint.rest);
        checkpoint_continue(wal);
    }
}

/* Switches to the other file, which the previous checkpoint has freed. */
static void checkpoint_start(struct shared_wal *wal)
{
    struct wal_file *file = &wal->files[wal->current];
    const bool idle = !file_has_frames(file);
    const uint64_t now_ns = env_now_ns(wal->options.env);
    const uint64_t since_ns = now_ns - wal->checkpoint.began_ns;
    /* The other file probably takes as long to fill as this one did. */
    const uint64_t allowed_ns = (since_ns < CHECKPOINT_INTERVAL_NS ? since_ns : CHECKPOINT_INTERVAL_NS) / 2;

    wal->checkpoint.began_ns = now_ns;
    wal->checkpoint.deadline_ns = wal->urgent ? 0 : now_ns + allowed_ns;
    wal->checkpoint.foreign_error = false;
    wal->urgent = false;
    wal->current ^= 1;
    wal->checkpoint_due = false;
    wal->overdue = false;
    wal->options.counts->checkpoints += idle ? 0 : 1;
    wal->checkpoint.file = file;
    wal->checkpoint.salt = idle || wal->paused || !wal->enabled ? 0 : wal_random(wal);
    if (wal->files[wal->current].file != NULL) {
        wal_start_timer(wal);
    }
    if (idle && wal->next.size == 0) {
        frame_release(&wal->next);
        frame_release(&wal->flush.frame);
    }
    wal_pins_begin_checkpoint(&wal->pins);
    checkpoint_continue(wal);
}

/* At the end of a turn, so that a frame has the entries of all of it. */
static void wal_run(void *context)
{
    struct shared_wal *wal = context;

    if (wal->names.due && !wal->names.working && !wal->stopping) {
        wal->names = (struct name_sync){.job = {.work = name_sync_work, .done = name_sync_done}, .working = true};
        env_submit_to(wal->options.env, ENV_LANE_BACKGROUND, wal->options.drive, &wal->names.job);
    }
    if (wal->flush.file != NULL) {
        return;
    }
    if (wal->checkpoint.file == NULL && wal->failure == STATUS_OK && !wal->stopping &&
        (wal->checkpoint_due || wal->files[wal->current].end >= FILE_BYTES(wal))) {
        checkpoint_start(wal);
    } else if (wal->checkpoint.file != NULL && (wal->urgent || wal->files[wal->current].end >= FILE_BYTES(wal))) {
        checkpoint_hurry(wal);
    }
    if (wal->next.size > 0) {
        flush_start(wal);
    }
}

static void wal_on_timer(void *context)
{
    struct shared_wal *wal = context;

    wal->paused = false;
    wal->checkpoint_due = true;
    env_at_turn_end(wal->options.env, &wal->hook);
}

struct shared_wal *shared_wal_create(const struct shared_wal_options *options)
{
    struct shared_wal *wal = memory_alloc_zero(1, sizeof(*wal));

    wal->options = *options;
    wal->directory = memory_copy_text(options->directory, strlen(options->directory));
    wal->options.directory = wal->directory;
    if (disk_hold(options->env->disk, wal->directory, &wal->held) != STATUS_OK) {
        wal->held = NULL;
    }
    wal->flush.job = (struct env_job){.work = flush_work, .done = flush_done};
    wal->checkpoint.job = (struct env_job){.work = checkpoint_work, .done = checkpoint_done};
    wal->checkpoint.step = (struct env_job){.work = checkpoint_step_work, .done = checkpoint_step_done};
    wal->checkpoint.began_ns = env_now_ns(options->env);
    env_timer_init(&wal->checkpoint.rest, checkpoint_continue, wal);
    wal_pins_init(&wal->pins, options->files);
    list_init(&wal->waiting);
    list_init(&wal->flush.clients);
    env_hook_init(&wal->hook, wal_run, wal);
    env_timer_init(&wal->timer, wal_on_timer, wal);
    return wal;
}

void shared_wal_destroy(struct shared_wal *wal)
{
    ASSERT(shared_wal_idle(wal));
    env_hook_cancel(&wal->hook);
    shared_wal_stop(wal);
    file_unref(wal->files[0].file);
    file_unref(wal->files[1].file);
    file_unref(wal->held);
    frame_release(&wal->next);
    frame_release(&wal->flush.frame);
    wal_pins_deinit(&wal->pins);
    memory_free(wal->directory);
    memory_free(wal);
}

void shared_wal_enable(struct shared_wal *wal, bool enabled)
{
    if (wal->enabled && !enabled) {
        wal_on_timer(wal); /* an earlier release may follow, which would not replay the log */
        wal->urgent = true;
    }
    wal->enabled = enabled && wal->held != NULL && wal->options.file_bytes > 0;
}

void shared_wal_use_witnesses(struct shared_wal *wal)
{
    wal->witnesses = true;
}

bool shared_wal_available(const struct shared_wal *wal)
{
    return wal->held != NULL;
}

void wal_client_init(struct wal_client *client, void (*logged)(struct wal_client *, int64_t, enum status),
                     void (*released)(struct wal_pin_owner *))
{
    list_init(&client->next.link);
    list_init(&client->in_flight.link);
    client->pin = (struct wal_pin_owner){.released = released};
    client->logged = logged;
}

bool wal_client_waits(const struct wal_client *client)
{
    return !list_empty(&client->next.link) || !list_empty(&client->in_flight.link);
}

void shared_wal_leave(struct shared_wal *wal, struct wal_client *client)
{
    list_remove(&client->next.link);
    list_remove(&client->in_flight.link);
    /* The log may be about to be deleted, and the open descriptor would keep the segment's blocks. */
    if (client->pin.pin != NULL && !wal->stopping) {
        wal->checkpoint_due = true;
        wal->urgent = true;
        env_at_turn_end(wal->options.env, &wal->hook);
    }
    wal_pin_disown(&client->pin);
}

bool shared_wal_accepts(const struct shared_wal *wal, const struct wal_client *client, const struct file *segment,
                        size_t size)
{
    return wal->enabled && !wal->paused && !wal->overdue && wal->failure == STATUS_OK &&
           wal->next.size + ENTRY_OVERHEAD_MAX + size <= FRAME_SIZE_MAX &&
           wal_pins_accept(&wal->pins, &client->pin, segment);
}

void shared_wal_add(struct shared_wal *wal, struct wal_client *client, struct file *segment, int64_t end,
                    const struct wal_entry *entry, const struct bytes *parts, size_t count)
{
    const size_t size = WAL_ENTRY_HEADER_SIZE + entry->partition.size + entry->size;
    uint8_t *at = wal_entry_write(frame_extend(&wal->next, size), entry);

    ASSERT(wal->next.size <= WAL_FRAME_SIZE_MAX);
    for (size_t i = 0; i < count; i++) {
        memcpy(at, parts[i].data, parts[i].size);
        at += parts[i].size;
    }
    ASSERT(at == wal->next.data + WAL_FRAME_HEADER_SIZE + wal->next.size);
    wal_pins_add(&wal->pins, &client->pin, segment);
    wal->options.counts->entries++;
    wal->options.counts->bytes += size;
    client->next.end = end;
    if (list_empty(&client->next.link)) {
        list_append(&wal->waiting, &client->next.link);
    }
    env_at_turn_end(wal->options.env, &wal->hook);
}

void shared_wal_note_slow_disk(struct shared_wal *wal)
{
    wal->next.slow_disk = true;
}

static void writeback_work(struct env_job *job)
{
    const struct writeback *writeback = CONTAINER_OF(job, struct writeback, job);

    /* The last block is still being filled. */
    file_start_writeback(writeback->segment, writeback->size / WAL_BLOCK * WAL_BLOCK);
}

static void writeback_done(struct env_job *job)
{
    struct writeback *writeback = CONTAINER_OF(job, struct writeback, job);

    file_unref(writeback->segment);
    writeback->segment = NULL;
}

bool shared_wal_write_back(struct shared_wal *wal, struct file *segment, uint64_t size)
{
    if (wal->writeback.logged < WRITEBACK_SPACING || wal->writeback.segment != NULL) {
        return false;
    }
    wal->writeback = (struct writeback){
        .job = {.work = writeback_work, .done = writeback_done}, .segment = file_ref(segment), .size = size};
    env_submit_to(wal->options.env, ENV_LANE_WRITE, wal->options.drive, &wal->writeback.job);
    return true;
}

void shared_wal_stop(struct shared_wal *wal)
{
    wal->stopping = true;
    env_timer_stop(wal->options.env, &wal->checkpoint.rest);
    env_timer_stop(wal->options.env, &wal->timer);
}

bool shared_wal_idle(const struct shared_wal *wal)
{
    return wal->flush.file == NULL && !wal->checkpoint.working && wal->writeback.segment == NULL &&
           !wal->names.working && wal->next.size == 0;
}

enum status shared_wal_shutdown(struct shared_wal *wal)
{
    enum status status = wal->failure;
    bool foreign_error;

    if (status == STATUS_OK) {
        wal_pins_begin_checkpoint(&wal->pins);
        status = wal_pins_sync(&wal->pins, wal->held, &foreign_error);
    }
    if (status == STATUS_OK) {
        file_remove(wal, &wal->files[0]);
        file_remove(wal, &wal->files[1]);
    }
    return status;
}

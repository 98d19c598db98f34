/* Writes the frames of a write-ahead log. The writer is a role that a loop has for one frame, so a lone entry is
 * written by its own loop, and crosses to no other thread.
 *
 * No offer is left behind, because both sides first write and then read:
 *
 *     a loop: make the offer, then try to set `writing`        the writer: clear `writing`, then look for offers */
#include "storage-node/log/wal/wal_state.h"

#include "common/base/memory.h"
#include "common/env/disk_queue.h"

#define BUFFER_CAPACITY_MIN ((size_t)4 * WAL_BLOCK)
#define BUFFER_CAPACITY_MAX ((size_t)WAL_FRAME_HEADER_SIZE + WAL_FRAME_SIZE_MAX)
/* The mean size of a frame follows about this many of the latest. */
#define MEAN_FRAMES 32
/* The loop seals and submits a frame of up to this size itself. */
#define OVERWRITE_SIZE_MAX THRESHOLD("wal.overwrite_bytes", (size_t)256 << 10, 100, 5000)

uint8_t *wal_buffer_extend(struct wal_buffer *buffer, size_t size)
{
    const size_t used = WAL_FRAME_HEADER_SIZE + buffer->size;

    if (used + size > buffer->capacity) {
        const size_t doubled = buffer->capacity > 0 ? 2 * buffer->capacity : BUFFER_CAPACITY_MIN;
        const size_t least = doubled < BUFFER_CAPACITY_MAX ? doubled : BUFFER_CAPACITY_MAX;
        const size_t capacity = wal_padded(used + size > least ? used + size : least);
        uint8_t *memory = memory_alloc(capacity + WAL_BLOCK);
        uint8_t *data = memory + (WAL_BLOCK - (uintptr_t)memory % WAL_BLOCK) % WAL_BLOCK;

        if (buffer->size > 0) {
            memcpy(data, buffer->data, used);
        }
        memory_free(buffer->memory);
        buffer->memory = memory;
        buffer->data = data;
        buffer->capacity = capacity;
    }
    buffer->size += size;
    return buffer->data + used;
}

void wal_buffer_release(struct wal_buffer *buffer)
{
    memory_free(buffer->memory);
    *buffer = (struct wal_buffer){0};
}

void wal_wake_checkpointer(struct shared_wal *wal)
{
    struct wal_group *group = wal->group;

    if (!atomic_exchange(&group->waking, true)) {
        wal_activity_begin(group);
        wal_send(wal, group->loops[0], &group->wake);
    }
}

void wal_fail(struct shared_wal *wal, enum status status)
{
    atomic_store(&wal->group->failure, status);
    wal->options.failed(wal->options.context, wal->options.drive, status);
}

/* --- the end of a frame --- */

/* Gives up the role, and returns the batches to their loops. */
static void writer_finish(struct wal_writer *writer, enum status status)
{
    struct shared_wal *wal = writer->wal;
    struct list batches;
    struct list *link;

    list_init(&batches);
    list_move_all(&batches, &writer->batches);
    writer->size = 0;
    writer->wal = NULL;
    atomic_store(&wal->group->writing, false);
    while ((link = list_take_first(&batches)) != NULL) {
        struct wal_batch *batch = LIST_ENTRY(link, struct wal_batch, link);

        batch->status = status;
        wal_send(wal, batch->wal, &batch->result);
    }
    wal_schedule(wal);
}

static struct disk_queue *writer_queue(const struct wal_writer *writer)
{
    return env_disk_queue(writer->wal->options.env, writer->wal->options.drive);
}

/* A frame of `bytes`, with its zeros, has become durable after so many `writes` in a row. */
static void frame_note_written(const struct wal_writer *writer, uint64_t bytes, uint32_t writes)
{
    const struct shared_wal_options *options = &writer->wal->options;
    const struct disk_queue *queue = writer_queue(writer);
    const uint64_t now_ns = env_now_ns(options->env);

    options->counts->syncs++;
    if (options->load != NULL) {
        options->load->syncs++;
        disk_load_note_bytes(options->load, (struct disk_bytes){.written = bytes}, now_ns);
    }
    if (queue != NULL) {
        const bool free = bytes <= DISK_SLICE_MIN / 4 && writer->alone && disk_queue_is_empty(queue);

        disk_estimate_note(disk_queue_estimate(queue),
                           (struct disk_sample){.kind = free ? DISK_SAMPLE_FREE : DISK_SAMPLE_DURABLE,
                                                .writes = writes,
                                                .bytes = bytes,
                                                .took_ns = now_ns - writer->began_ns},
                           now_ns);
    }
}

static void frame_end(struct wal_writer *writer, enum status status)
{
    struct shared_wal *wal = writer->wal;
    struct wal_group *group = wal->group;
    const uint64_t start = atomic_exchange(&group->file_end, writer->file.end);
    const bool filled = start < wal_file_limit(wal) && writer->file.end >= wal_file_limit(wal);

    disk_load_count_sync(wal->options.load, -1, env_now_ns(wal->options.env));
    if (status == STATUS_OK) {
        ASSERT(writer->file.end > start + writer->size);
    } else if (status == STATUS_NO_SPACE || status == STATUS_NO_DESCRIPTORS) {
        atomic_store(&group->pause, status);
        atomic_store(&group->urgent, true); /* gives the file's space back */
    } else {
        wal_fail(wal, status);
    }
    if (status != STATUS_OK || start <= WAL_BLOCK || filled) {
        wal_wake_checkpointer(wal);
    }
    writer_finish(writer, status);
}

static void append_done(struct env_job *job)
{
    struct wal_writer *writer = CONTAINER_OF(job, struct wal_writer, job);

    if (writer->status == STATUS_OK) {
        frame_note_written(writer, wal_padded(WAL_FRAME_HEADER_SIZE + writer->size) + writer->file.zeros,
                           writer->extends ? DISK_SYNC_WRITES : 1);
    }
    if (writer->status == STATUS_OK && writer->file.zeros > 0) {
        atomic_store(&writer->wal->group->growing, true);
        wal_wake_checkpointer(writer->wal);
    }
    if (writer->witness_changed) {
        atomic_store(&writer->wal->group->witness_sync_due, true);
        wal_wake_checkpointer(writer->wal);
    }
    frame_end(writer, writer->status);
}

static void overwrite_done(struct env_job *job)
{
    struct wal_writer *writer = CONTAINER_OF(job, struct wal_writer, overwrite.job);

    if (writer->overwrite.status == STATUS_OK) {
        writer->file.end += writer->overwrite.data.size;
        frame_note_written(writer, writer->overwrite.data.size, 1);
    }
    frame_end(writer, writer->overwrite.status);
}

/* --- the start of a frame --- */

/* A single batch is sealed in place. */
static struct bytes frame_seal(struct wal_writer *writer)
{
    struct wal_buffer *frame = &LIST_ENTRY(writer->batches.next, struct wal_batch, link)->entries;

    if (frame->size < writer->size) {
        frame = &writer->merged;
        frame->size = 0;
        LIST_EACH(link, &writer->batches) {
            const struct wal_buffer *entries = &LIST_ENTRY(link, struct wal_batch, link)->entries;

            memcpy(wal_buffer_extend(frame, entries->size), entries->data + WAL_FRAME_HEADER_SIZE, entries->size);
        }
    }
    ASSERT(frame->size == writer->size && frame->size <= WAL_FRAME_SIZE_MAX);
    return bytes_of(frame->data, wal_frame_seal(frame->data, frame->size, writer->file.salt));
}

static void append_work(struct env_job *job)
{
    struct wal_writer *writer = CONTAINER_OF(job, struct wal_writer, job);

    writer->status = wal_file_append(&writer->file, frame_seal(writer), writer->mean_size);
    writer->witness_changed = wal_file_update_witness(&writer->file);
}

/* A frame that replaces zeros or outdated frames changes no metadata, so it needs only its own range to be durable.
 * If the device finishes a write before its submission has returned, the kernel runs the sync on the submitting thread.
 * So workers write the frames while the disk is slow, where their hand-overs hardly count. */
static bool loop_may_submit(const struct wal_writer *writer)
{
    const struct disk_queue *queue = writer_queue(writer);

    LIST_EACH(link, &writer->batches) {
        if (LIST_ENTRY(link, struct wal_batch, link)->slow_disk) {
            return false;
        }
    }
    return !writer->extends && writer->size <= OVERWRITE_SIZE_MAX &&
           (queue == NULL || writer->began_ns >= disk_queue_estimate(queue)->slow_until_ns);
}

static void frame_start(struct wal_writer *writer)
{
    const struct shared_wal *wal = writer->wal;
    struct wal_file *file = &writer->file;

    if (file->end == 0) {
        file->id = wal_random(wal);
        file->salt = wal_random(wal);
    }
    writer->mean_size = (writer->mean_size * (MEAN_FRAMES - 1) + writer->size) / MEAN_FRAMES;
    writer->began_ns = env_now_ns(wal->options.env);
    disk_load_count_sync(wal->options.load, 1, writer->began_ns);
    writer->alone = writer_queue(writer) != NULL && disk_queue_is_empty(writer_queue(writer));
    writer->extends = file->end + wal_padded(WAL_FRAME_HEADER_SIZE + writer->size) > file->size;
    if (loop_may_submit(writer)) {
        writer->overwrite = (struct durable_write){
            .job = {.done = overwrite_done}, .file = file->file, .offset = file->end, .data = frame_seal(writer)};
        durable_write_submit(wal->options.env, wal->options.drive, &writer->overwrite);
    } else {
        writer->job = (struct env_job){.work = append_work, .done = append_done};
        env_submit_to(wal->options.env, ENV_LANE_SYNC, wal->options.drive, &writer->job);
    }
}

static void take_offers(struct wal_group *group)
{
    struct wal_writer *writer = &group->writer;

    for (size_t i = 0; i < group->count && writer->size <= wal_batch_limit(group); i++) {
        struct shared_wal *wal = group->loops[writer->next_loop];
        struct wal_batch *batch = atomic_load(&wal->offer) != NULL ? atomic_exchange(&wal->offer, NULL) : NULL;

        writer->next_loop = (writer->next_loop + 1) % group->count;
        if (batch != NULL) {
            ASSERT(batch->entries.size > 0);
            list_append(&writer->batches, &batch->link);
            writer->size += batch->entries.size;
        }
    }
}

/* Takes the file that the previous checkpoint has freed, and gives the current one to the next checkpoint. */
static void switch_files(struct wal_group *group)
{
    struct wal_writer *writer = &group->writer;
    const struct wal_file freed = group->checkpointer.file;

    ASSERT(!wal_file_has_frames(&freed));
    if (!wal_file_has_frames(&writer->file)) {
        wal_buffer_release(&writer->merged);
    }
    group->checkpointer.file = writer->file;
    writer->file = freed;
    atomic_store(&group->file_end, freed.end);
    wal_send(writer->wal, group->loops[0], &group->checkpointer.switched);
}

static bool has_work(const struct wal_group *group)
{
    for (size_t i = 0; i < group->count; i++) {
        if (atomic_load(&group->loops[i]->offer) != NULL) {
            return true;
        }
    }
    return atomic_load(&group->switch_due);
}

void wal_writer_run(struct shared_wal *wal)
{
    struct wal_group *group = wal->group;
    struct wal_writer *writer = &group->writer;

    if (atomic_load(&group->writing) || !has_work(group) || atomic_exchange(&group->writing, true)) {
        return;
    }
    ASSERT(writer->wal == NULL && writer->size == 0 && list_empty(&writer->batches));
    writer->wal = wal;
    if (atomic_exchange(&group->switch_due, false)) {
        switch_files(group);
    }
    take_offers(group);
    const enum status refusal = wal_refusal(group);

    if (writer->size > 0 && refusal == STATUS_OK) {
        frame_start(writer);
    } else {
        writer_finish(writer, refusal);
    }
}

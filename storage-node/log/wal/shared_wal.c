/* See shared_wal.h: one loop's part of a write-ahead log. wal_state.h has the whole. */
#include "storage-node/log/wal/wal_state.h"

#include "common/base/memory.h"
#include "common/env/bulk_job.h"

/* A file name has at most 255 bytes. */
#define ENTRY_OVERHEAD_MAX (WAL_ENTRY_HEADER_SIZE + 255)
/* Under an even load all segments are due for writeback at the same moment. One for this many logged bytes, which is
 * more than what makes a segment due (log_wal.c), lets writeback follow the rate of the writes without a burst. */
#define WRITEBACK_SPACING THRESHOLD("wal.writeback_spacing", (uint64_t)128 << 10, 1, 1500)

/* --- batches --- */

static unsigned open_index(const struct shared_wal *wal)
{
    ASSERT(wal->sent < WAL_BATCHES);
    return (wal->oldest + wal->sent) % WAL_BATCHES;
}

/* Offers the open batch, if it has entries and another one is free to be opened. */
static void batch_offer(struct shared_wal *wal)
{
    struct wal_batch *batch = &wal->batches[open_index(wal)];

    if (batch->entries.size > 0 && wal->sent + 1 < WAL_BATCHES) {
        ASSERT(atomic_load(&wal->offer) == NULL);
        wal->sent++;
        atomic_store(&wal->offer, batch);
        wal_schedule(wal);
    }
}

/* The batch for the next entry: the one on offer, if the writer has not taken it yet. */
static struct wal_batch *batch_open(struct shared_wal *wal)
{
    const struct wal_batch *offer = atomic_exchange(&wal->offer, NULL);

    wal->sent -= offer != NULL ? 1 : 0;
    struct wal_batch *batch = &wal->batches[open_index(wal)];

    ASSERT(offer == NULL || offer == batch);
    if (batch->entries.size == 0) {
        batch->opened_ns = env_now_ns(wal->options.env);
        wal_activity_begin(wal->group);
    }
    return batch;
}

/* A frame's size is limited, so its duration does not show how much waits. On a free disk an entry waits for the frame
 * in flight, and then for its own. */
static void batch_note_wait(const struct wal_batch *batch)
{
    const struct shared_wal_options *options = &batch->wal->options;
    const struct disk_queue *queue = env_disk_queue(options->env, options->drive);
    const uint64_t now_ns = env_now_ns(options->env);

    if (queue != NULL) {
        disk_estimate_note(disk_queue_estimate(queue),
                           (struct disk_sample){.writes = 2, .took_ns = now_ns - batch->opened_ns}, now_ns);
    }
}

static void batch_complete_oldest(struct shared_wal *wal)
{
    struct wal_batch *batch = &wal->batches[wal->oldest];
    struct list *link;

    ASSERT(wal->sent > 0 && batch->returned);
    batch_note_wait(batch);
    while ((link = list_take_first(&batch->waits)) != NULL) {
        struct wal_wait *wait = LIST_ENTRY(link, struct wal_wait, link);
        struct wal_client *client = CONTAINER_OF(wait - wal->oldest, struct wal_client, waits[0]);

        client->logged(client, wait->end, batch->status);
    }
    wal->writeback.logged += batch->entries.size;
    batch->entries.size = 0;
    batch->slow_disk = false;
    batch->returned = false;
    wal->oldest = (wal->oldest + 1) % WAL_BATCHES;
    wal->sent--;
    wal_activity_end(wal->group);
}

/* Results come from different loops, so one may overtake another. Clients get them in order, or they would take the
 * success of an entry for that of an earlier one that has failed. */
static void batch_returned(struct env_message *message)
{
    struct wal_batch *batch = CONTAINER_OF(message, struct wal_batch, result);
    struct shared_wal *wal = batch->wal;

    ASSERT(!batch->returned);
    batch->returned = true;
    while (wal->batches[wal->oldest].returned) {
        batch_complete_oldest(wal);
    }
    batch_offer(wal);
}

/* At the end of a turn, so that a frame has the entries of all of it. */
static void wal_run(void *context)
{
    struct shared_wal *wal = context;

    if (wal == wal->group->loops[0] && !wal->stopping) {
        wal_checkpointer_run(wal->group);
    }
    wal_writer_run(wal);
}

/* --- creation and settings --- */

static void group_init(struct wal_group *group, struct disk *disk, const char *directory)
{
    group->directory = memory_copy_text(directory, strlen(directory));
    if (disk_hold(disk, directory, &group->held) != STATUS_OK) {
        group->held = NULL;
    }
    group->writer.file = (struct wal_file){.disk = disk, .directory = group->directory};
    list_init(&group->writer.batches);
    wal_checkpointer_init(group);
}

static void group_destroy(struct wal_group *group)
{
    ASSERT(atomic_load(&group->activity) == 0 && !atomic_load(&group->writing));
    for (size_t i = 0; i < group->count; i++) {
        memory_free(group->loops[i]);
    }
    file_unref(group->writer.file.file);
    file_unref(group->checkpointer.file.file);
    file_unref(group->held);
    wal_buffer_release(&group->writer.merged);
    memory_free(group->directory);
    memory_free(group);
}

struct shared_wal *shared_wal_create(const struct shared_wal_options *options)
{
    struct shared_wal *wal = memory_alloc_zero(1, sizeof(*wal));
    struct wal_group *group = options->join != NULL ? options->join->group : memory_alloc_zero(1, sizeof(*group));

    ASSERT(group->count < SHARED_WAL_LOOPS_MAX);
    wal->options = *options;
    wal->group = group;
    group->loops[group->count++] = wal;
    atomic_fetch_add(&group->activity, 1);
    if (options->join == NULL) {
        group_init(group, options->env->disk, options->directory);
    }
    ASSERT(strcmp(group->directory, options->directory) == 0);
    wal->options.directory = group->directory;
    wal->options.file_bytes = group->loops[0]->options.file_bytes;
    wal->enabled = shared_wal_available(wal) && wal->options.file_bytes > 0;
    for (size_t i = 0; i < WAL_BATCHES; i++) {
        wal->batches[i] = (struct wal_batch){.wal = wal, .result.deliver = batch_returned};
        list_init(&wal->batches[i].waits);
    }
    wal_pins_init(&wal->pins, options->files);
    env_hook_init(&wal->hook, wal_run, wal);
    return wal;
}

void shared_wal_destroy(struct shared_wal *wal)
{
    ASSERT(wal->sent == 0 && wal->writeback.segment == NULL);
    shared_wal_stop(wal);
    env_hook_cancel(&wal->hook);
    for (size_t i = 0; i < WAL_BATCHES; i++) {
        wal_buffer_release(&wal->batches[i].entries);
    }
    wal_pins_deinit(&wal->pins);
    if (++wal->group->destroyed == wal->group->count) {
        group_destroy(wal->group);
    }
}

static void request_urgent_checkpoint(struct shared_wal *wal)
{
    if (!wal->stopping) {
        atomic_store(&wal->group->urgent, true);
        wal_wake_checkpointer(wal);
    }
}

bool shared_wal_available(const struct shared_wal *wal)
{
    return wal->group->held != NULL;
}

/* --- clients --- */

void wal_client_init(struct wal_client *client, void (*logged)(struct wal_client *, int64_t, enum status),
                     void (*released)(struct wal_pin_owner *))
{
    for (size_t i = 0; i < WAL_BATCHES; i++) {
        list_init(&client->waits[i].link);
    }
    client->pin = (struct wal_pin_owner){.released = released};
    client->logged = logged;
}

bool wal_client_waits(const struct wal_client *client)
{
    for (size_t i = 0; i < WAL_BATCHES; i++) {
        if (!list_empty(&client->waits[i].link)) {
            return true;
        }
    }
    return false;
}

void shared_wal_leave(struct shared_wal *wal, struct wal_client *client)
{
    for (size_t i = 0; i < WAL_BATCHES; i++) {
        list_remove(&client->waits[i].link);
    }
    /* The log may be about to be deleted, and the open descriptor would keep the segment's blocks. */
    if (client->pin.pin != NULL) {
        request_urgent_checkpoint(wal);
    }
    wal_pin_disown(&client->pin);
}

bool shared_wal_accepts(const struct shared_wal *wal, const struct wal_client *client, const struct file *segment,
                        size_t size)
{
    const struct wal_group *group = wal->group;
    const struct wal_batch *offer = atomic_load(&wal->offer);
    const struct wal_batch *batch = offer != NULL ? offer : &wal->batches[open_index(wal)];

    return wal->enabled && !wal->stopping && wal_refusal(group) == STATUS_OK &&
           atomic_load(&group->file_end) < 2 * wal_file_limit(wal) &&
           batch->entries.size + ENTRY_OVERHEAD_MAX + size <= wal_batch_limit(group) &&
           wal_pins_accept(&wal->pins, &client->pin, segment);
}

void shared_wal_add(struct shared_wal *wal, struct wal_client *client, struct file *segment, int64_t end,
                    const struct wal_entry *entry, const struct bytes *parts, size_t count, bool slow_disk)
{
    const size_t size = WAL_ENTRY_HEADER_SIZE + entry->partition.size + entry->size;
    struct wal_batch *batch = batch_open(wal);
    struct wal_wait *wait = &client->waits[open_index(wal)];
    uint8_t *at = wal_entry_write(wal_buffer_extend(&batch->entries, size), entry);

    ASSERT(batch->entries.size <= wal_batch_limit(wal->group));
    for (size_t i = 0; i < count; i++) {
        memcpy(at, parts[i].data, parts[i].size);
        at += parts[i].size;
    }
    ASSERT(at == batch->entries.data + WAL_FRAME_HEADER_SIZE + batch->entries.size);
    wal_pins_add(&wal->pins, &client->pin, segment);
    wal->options.counts->entries++;
    wal->options.counts->bytes += size;
    wait->end = end;
    if (list_empty(&wait->link)) {
        list_append(&batch->waits, &wait->link);
    }
    batch->slow_disk |= slow_disk;
    batch_offer(wal);
}

static void writeback_work(struct env_job *job)
{
    const struct wal_writeback *writeback = CONTAINER_OF(job, struct wal_writeback, job);

    /* The last block is still being filled. */
    file_start_writeback(writeback->segment, 0, writeback->size / WAL_BLOCK * WAL_BLOCK);
}

static void writeback_done(struct env_job *job)
{
    struct wal_writeback *writeback = CONTAINER_OF(job, struct wal_writeback, job);

    file_unref(writeback->segment);
    writeback->segment = NULL;
}

bool shared_wal_write_back(struct shared_wal *wal, struct file *segment, uint64_t size)
{
    if (wal->writeback.logged < WRITEBACK_SPACING || wal->writeback.segment != NULL) {
        return false;
    }
    wal->writeback = (struct wal_writeback){
        .job = {.work = writeback_work, .done = writeback_done}, .segment = file_ref(segment), .size = size};
    bulk_job_submit(
        wal->options.env,
        (struct bulk_work){.lane = ENV_LANE_WRITE, .drive = wal->options.drive, .class = DISK_CLASS_CHECKPOINT},
        &wal->writeback.job);
    return true;
}

/* --- shutdown --- */

void shared_wal_stop(struct shared_wal *wal)
{
    if (wal->stopping) {
        return;
    }
    wal->stopping = true;
    if (wal == wal->group->loops[0]) {
        wal_checkpointer_stop(wal->group);
    }
    wal_activity_end(wal->group);
}

bool shared_wal_idle(const struct shared_wal *wal)
{
    return atomic_load(&wal->group->activity) == 0 && wal->writeback.segment == NULL;
}

enum status shared_wal_shutdown(struct shared_wal *wal)
{
    struct wal_group *group = wal->group;
    struct wal_pins *pins = &group->loops[0]->pins;
    enum status status = atomic_load(&group->failure);
    bool foreign_error;

    ASSERT(shared_wal_idle(wal));
    if (status != STATUS_OK) {
        return status;
    }
    wal_pins_begin_checkpoint(&wal->pins);
    if (atomic_fetch_add(&group->shut_down, 1) + 1 < group->count) {
        return STATUS_OK;
    }
    for (size_t i = 1; i < group->count; i++) {
        wal_pins_move_covered(pins, &group->loops[i]->pins);
    }
    status = wal_pins_sync(pins, group->held, &foreign_error);
    if (status == STATUS_OK) {
        wal_file_remove(&group->writer.file);
        wal_file_remove(&group->checkpointer.file);
    }
    return status;
}

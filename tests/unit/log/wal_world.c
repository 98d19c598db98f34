/* See wal_world.h. */
#include "tests/unit/log/wal_world.h"

#include "common/base/memory.h"
#include "common/batch/batch_builder.h"
#include "storage-node/log/compaction/compaction.h"
#include "storage-node/log/directory/partition_directory.h"
#include "storage-node/log/log_copy.h"

#include <stdio.h>

/* The key of a record is its offset modulo this. */
#define KEYS 3

const char *const WAL_DIRECTORY_PATHS[WAL_DIRECTORIES] = {"/data", "/other"};

static bool is_online(const struct wal_partition *partition)
{
    return partition->log != NULL && partition_log_failure(partition->log) == STATUS_OK;
}

static void partition_path(const struct wal_partition *partition, unsigned directory, char path[DISK_PATH_MAX])
{
    snprintf(path, DISK_PATH_MAX, "%s/events-%d", WAL_DIRECTORY_PATHS[directory], partition->index);
}

static struct uuid unique_id(struct wal_world *node)
{
    const uint64_t random = env_random(&node->world->env);
    struct uuid id = {{0}};

    memcpy(id.data, &random, sizeof(random));
    return id;
}

/* --- the model --- */

/* Sets present[offset] for each record of the log, which must be the one that was appended there last. */
static void read_log(const struct wal_partition *partition, bool present[WAL_OFFSETS_MAX])
{
    const int64_t end = partition_log_written_end(partition->log);

    for (int64_t offset = partition_log_start_offset(partition->log); offset < end;) {
        struct log_slice slice;
        struct bytes all;
        struct bytes rest;
        struct bytes batch;

        assert_int_equal(partition_log_read(partition->log, offset, end, 1 << 20, true, &slice), STATUS_OK);
        assert_true(slice.next_offset > offset);
        all = slice_take(&slice);
        for (rest = all; batch_next(&rest, &batch) == STATUS_OK;) {
            struct batch_header header;

            assert_int_equal(batch_header_read(batch, &header), STATUS_OK);
            assert_true(batch_crc_matches(batch));
            assert_in_range(header.base_offset, offset, partition->end - 1);
            if (header.record_count > 0) {
                assert_int_equal(header.crc, partition->records[header.base_offset].checksum);
                present[header.base_offset] = true;
            }
            offset = header.base_offset + 1;
        }
        assert_int_equal(rest.size, 0);
        offset = slice.next_offset;
        memory_free((void *)(uintptr_t)all.data);
    }
}

/* Compares the log with the model, and notes what compaction has removed. Its disk calls neither count nor fail. */
static void check_log(struct wal_world *node, struct wal_partition *partition)
{
    struct fault_disk *faults = &node->world->faults;
    const struct fault_disk before = *faults;
    const int64_t end = partition_log_end_offset(partition->log);
    bool present[WAL_OFFSETS_MAX] = {false};

    assert_in_range(end, partition->acked, partition->end);
    assert_true(partition_log_start_offset(partition->log) <= partition->start_max);
    faults->fail_at = 0;
    read_log(partition, present);
    faults->fail_at = before.fail_at;
    faults->calls = before.calls;
    for (int64_t offset = partition_log_start_offset(partition->log); offset < end; offset++) {
        struct model_record *record = &partition->records[offset];

        if (present[offset]) {
            assert_int_not_equal(record->state, RECORD_DURABLY_COMPACTED);
            record->state = RECORD_PRESENT;
        } else {
            assert_true(partition->config.compact && offset + KEYS < end);
            record->state = record->state == RECORD_PRESENT ? RECORD_COMPACTED : record->state;
        }
    }
    partition->end = end;
}

static void note_progress(struct wal_world *node)
{
    const bool names_durable = node->world->memory.step_count == 0;

    for (size_t i = 0; i < node->count; i++) {
        struct wal_partition *partition = &node->partitions[i];

        if (!is_online(partition)) {
            continue;
        }
        if (partition_log_durable_end(partition->log) > partition->acked) {
            partition->acked = partition_log_durable_end(partition->log);
        }
        for (int64_t offset = 0; names_durable && partition->config.compact && offset < partition->end; offset++) {
            if (partition->records[offset].state == RECORD_COMPACTED) {
                partition->records[offset].state = RECORD_DURABLY_COMPACTED;
            }
        }
    }
}

/* --- the loop --- */

/* Takes the first or the last job; NULL: there is none. */
static struct env_job *take_job(struct list *jobs, bool last)
{
    struct list *link = last ? jobs->previous : jobs->next;

    if (link == jobs) {
        return NULL;
    }
    list_remove(link);
    return LIST_ENTRY(link, struct env_job, link);
}

void wal_world_step(struct wal_world *node, uint64_t choice)
{
    const bool last = choice % 4 == 3;
    struct list *messages = &node->world->messages;
    struct env_job *job;

    env_run_hooks(&node->world->env);
    if (node->loops > 1 && choice / 8 % 2 == 0 && !list_empty(messages)) {
        struct env_message *message = LIST_ENTRY(last ? messages->previous : messages->next, struct env_message, link);

        list_remove(&message->link);
        message->deliver(message);
    } else if (choice / 4 % 2 == 0 && !list_empty(&node->worked)) {
        job = take_job(&node->worked, last);
        job->done(job);
    } else {
        job = take_job(&node->world->jobs, last);
        if (job != NULL && job->done != NULL) { /* any other may free itself */
            list_append(&node->worked, &job->link);
        }
        if (job != NULL) {
            job->work(job);
        }
    }
    env_run_hooks(&node->world->env);
    note_progress(node);
}

static bool has_work(const struct wal_world *node)
{
    return !list_empty(&node->worked) || !list_empty(&node->world->jobs) ||
           (node->loops > 1 && !list_empty(&node->world->messages));
}

void wal_world_work(struct wal_world *node)
{
    do {
        wal_world_step(node, 0);
    } while (has_work(node));
    world_work(node->world);
}

void wal_world_wait(struct wal_world *node, int64_t ms)
{
    struct world *world = node->world;

    world->wall_ms += ms;
    world->now_ns += (uint64_t)ms * NS_PER_MS;
    env_fire_timers(&world->env, world->now_ns);
    for (size_t i = 0; i < node->count; i++) {
        struct wal_partition *partition = &node->partitions[i];
        struct log_expired expired;

        if (is_online(partition)) {
            partition->start_max = partition->config.retention_bytes >= 0 ? partition->acked : partition->start_max;
            partition_log_maintain(partition->log, world->wall_ms, partition->acked);
            partition_log_retain(partition->log, world->wall_ms, partition->acked, &expired);
        }
    }
}

struct file_search {
    const char *directory;
    const char *prefix;
    char last[DISK_PATH_MAX];
    size_t count;
};

static void note_file(void *context, const char *name, enum disk_kind kind)
{
    struct file_search *search = context;

    if (kind == DISK_FILE && strncmp(name, search->prefix, strlen(search->prefix)) == 0) {
        search->count++;
        assert_int_equal(path_join(search->directory, name, search->last), STATUS_OK);
    }
}

size_t wal_world_files(struct wal_world *node, const char *directory, const char *prefix, char *last)
{
    struct file_search search = {.directory = directory, .prefix = prefix};

    (void)!disk_list(&node->world->memory.disk, directory, note_file, &search); /* a missing directory has none */
    if (last != NULL) {
        memcpy(last, search.last, sizeof(search.last));
    }
    return search.count;
}

/* --- opening and closing --- */

static void on_synced(struct log_sync *sync, enum status status)
{
    struct wal_partition *partition = CONTAINER_OF(sync, struct wal_partition, sync);

    partition->waits = false;
    assert_true(status != STATUS_OK || partition_log_durable_end(partition->log) >= sync->offset);
}

static void on_written(void *context, enum status status)
{
    (void)context;
    (void)status;
}

static void on_wal_failed(void *context, uint16_t drive, enum status status)
{
    struct wal_world *node = context;

    assert_in_range(drive, 0, WAL_DIRECTORIES - 1);
    assert_int_not_equal(status, STATUS_OK);
    node->failures++;
}

static void on_foreign_error(void *context, uint16_t drive)
{
    struct wal_world *node = context;

    (void)drive;
    node->foreign_errors++;
}

static void attach(struct wal_world *node, struct wal_partition *partition)
{
    const size_t loop = (size_t)partition->index % node->loops;

    partition_log_attach(partition->log, &node->world->env, node->world->cache, NULL, NULL);
    partition_log_set_drive(partition->log, WAL_LOG_DRIVE);
    partition_log_share_wal(partition->log, node->wals[loop * WAL_DIRECTORIES + partition->directory]);
    if (node->world->pace != NULL) {
        partition_log_write_aside(partition->log, node->world->pace, on_written);
    }
}

/* Runs jobs until the log has none. False: it is offline, or a full disk holds up its sync. */
static bool detach(struct wal_world *node, struct wal_partition *partition)
{
    wal_world_step(node, 0);
    while (is_online(partition) && partition_log_syncing(partition->log)) {
        assert_true(has_work(node));
        wal_world_step(node, 0);
    }
    if (!is_online(partition) || !partition_log_idle(partition->log)) {
        return false;
    }
    partition_log_detach(partition->log);
    return true;
}

static void close_detached(struct wal_partition *partition)
{
    partition_log_close(partition->log);
    partition->log = NULL;
}

static enum status delete_directory(struct wal_world *node, struct disk *disk, const char *path)
{
    char retired[DISK_PATH_MAX];
    const enum status status =
        partition_directory_retire(disk, path, unique_id(node), PARTITION_DIRECTORY_DELETE, retired);

    return status == STATUS_OK ? partition_directory_remove(disk, retired) : status;
}

/* Of two directories of a partition, the target of the move is the valid one. */
static void resolve_move(struct wal_world *node, struct wal_partition *partition)
{
    char path[DISK_PATH_MAX];

    partition_path(partition, partition->directory ^ 1U, path);
    if (partition->moving && wal_world_files(node, path, "", NULL) > 0) {
        enum status status;

        partition_path(partition, partition->directory, path);
        status = delete_directory(node, &node->world->memory.disk, path);
        assert_true(status == STATUS_OK || status == STATUS_NOT_FOUND);
        partition->directory ^= 1U;
    }
    partition->moving = false;
}

static bool open_partition(struct wal_world *node, struct wal_partition *partition, bool fresh)
{
    char path[DISK_PATH_MAX];
    const struct partition_log_options options = {.directory = path,
                                                  .topic = STRING("events"),
                                                  .topic_id = {{1, partition->incarnation}},
                                                  .partition = partition->index,
                                                  .config = partition->config,
                                                  .recovery_point = partition->recovery_point,
                                                  .clean = node->clean,
                                                  .kept = node->kept,
                                                  .fresh = fresh,
                                                  .now_ms = node->world->wall_ms};
    struct partition_log *log;
    enum status status;

    resolve_move(node, partition);
    partition_path(partition, partition->directory, path);
    status = partition_log_open(&node->world->faults.disk, &options, &log);
    if (status == STATUS_EXISTS) {
        /* The directory is that of a deleted topic, or its identity had not become durable. */
        assert_int_equal(partition->acked, 0);
        assert_int_equal(delete_directory(node, &node->world->memory.disk, path), STATUS_OK);
        status = partition_log_open(&node->world->faults.disk, &options, &log);
    }
    if (status != STATUS_OK) {
        return false;
    }
    partition->log = log;
    attach(node, partition);
    check_log(node, partition);
    return true;
}

bool wal_world_start(struct wal_world *node)
{
    struct world *world = node->world;
    bool good = true;

    node->replayed = (struct wal_replay_result){0};
    for (size_t i = 0; i < node->loops * WAL_DIRECTORIES; i++) {
        const uint16_t drive = i % WAL_DIRECTORIES;

        node->wals[i] = shared_wal_create(&(struct shared_wal_options){.env = &world->env,
                                                                       .join = node->wals[drive],
                                                                       .directory = WAL_DIRECTORY_PATHS[drive],
                                                                       .drive = drive,
                                                                       .file_bytes = node->file_bytes,
                                                                       .files = world->cache,
                                                                       .counts = &node->counts,
                                                                       .failed = on_wal_failed,
                                                                       .foreign_error = on_foreign_error,
                                                                       .context = node});
    }
    for (size_t i = 0; i < WAL_DIRECTORIES; i++) {
        struct wal_replay_result result = {0};
        const char *const others[] = {WAL_DIRECTORY_PATHS[i ^ 1U], NULL};

        good = good && wal_replay(&world->faults.disk, WAL_DIRECTORY_PATHS[i], others, &result) == STATUS_OK;
        node->replayed.files += result.files;
        node->replayed.bytes += result.bytes;
        node->replayed.damaged |= result.damaged;
    }
    for (size_t i = 0; i < node->count && good; i++) {
        good = open_partition(node, &node->partitions[i], false);
    }
    node->kept = node->kept || good;
    node->clean = false;
    note_progress(node);
    return good;
}

void wal_world_crash(struct wal_world *node, enum memory_crash how)
{
    struct world *world = node->world;

    memory_disk_crash(&world->memory, how);
    node->kept = node->kept && how == MEMORY_CRASH_KILLS;
    /* Jobs in flight have not happened, but their memory must be freed. */
    world->faults.stopped = true;
    for (size_t i = 0; i < ARRAY_COUNT(node->wals) && node->wals[i] != NULL; i++) {
        shared_wal_stop(node->wals[i]);
    }
    for (size_t i = 0; i < node->count; i++) {
        if (node->partitions[i].log != NULL) {
            partition_log_give_up(node->partitions[i].log);
        }
    }
    for (struct env_job *job; (job = take_job(&node->worked, false)) != NULL;) {
        job->done(job);
    }
    world_work(world);
    for (size_t i = 0; i < node->count; i++) {
        if (node->partitions[i].log != NULL) {
            close_detached(&node->partitions[i]);
        }
    }
    world_work(world);
    for (size_t i = 0; i < ARRAY_COUNT(node->wals) && node->wals[i] != NULL; i++) {
        shared_wal_destroy(node->wals[i]);
        node->wals[i] = NULL;
    }
    world->faults.stopped = false;
    node->failures = 0;
}

void wal_world_stop(struct wal_world *node)
{
    bool clean = true;

    for (size_t i = 0; i < node->loops * WAL_DIRECTORIES; i++) {
        shared_wal_stop(node->wals[i]);
    }
    wal_world_work(node);
    for (size_t i = 0; i < node->count; i++) {
        struct wal_partition *partition = &node->partitions[i];
        const bool detached = detach(node, partition);

        clean = clean && detached && partition_log_shutdown(partition->log, true) == STATUS_OK;
        if (detached) {
            close_detached(partition);
        }
    }
    for (size_t i = 0; i < node->loops * WAL_DIRECTORIES; i++) {
        assert_true(shared_wal_idle(node->wals[i]));
        clean = shared_wal_shutdown(node->wals[i]) == STATUS_OK && clean;
    }
    wal_world_crash(node, MEMORY_CRASH_KILLS);
    node->clean = clean;
}

struct wal_world *wal_world_create(size_t count, uint32_t segment_bytes)
{
    struct wal_world *node = memory_alloc_zero(1, sizeof(*node));
    void *state;

    world_setup(&state);
    node->world = state;
    node->world->cache = file_cache_create(&node->world->faults.disk, (size_t)4 * WAL_PARTITIONS_MAX);
    node->file_bytes = 1 << 20;
    node->loops = 1;
    node->count = count;
    list_init(&node->worked);
    for (size_t i = 0; i < count; i++) {
        node->partitions[i].index = (int32_t)i;
        node->partitions[i].config = world_config(segment_bytes);
        node->partitions[i].sync.done = on_synced;
    }
    for (size_t i = 0; i < WAL_DIRECTORIES; i++) {
        assert_int_equal(disk_make_directories(&node->world->memory.disk, WAL_DIRECTORY_PATHS[i]), STATUS_OK);
    }
    return node;
}

void wal_world_destroy(struct wal_world *node)
{
    void *state = node->world;

    wal_world_crash(node, MEMORY_CRASH_KILLS);
    file_cache_destroy(node->world->cache);
    world_teardown(&state);
    memory_free(node);
}

/* --- what happens to a partition --- */

void wal_append(struct wal_world *node, struct wal_partition *partition, size_t value_size)
{
    const struct batch_options options = batch_options_default();
    struct batch_builder builder;
    struct batch_header header;
    struct append_result result;
    struct space batch;
    uint8_t *value;
    uint8_t key;

    if (!is_online(partition)) {
        return;
    }
    key = (uint8_t)(partition_log_end_offset(partition->log) % KEYS);
    value = memory_alloc(value_size);
    memset(value, 'v', value_size);
    batch_builder_init(&builder, &options);
    assert_int_equal(batch_builder_append(&builder, &(struct record_draft){.timestamp = ++node->appends,
                                                                           .key = bytes_of(&key, 1),
                                                                           .value = bytes_of(value, value_size)}),
                     STATUS_OK);
    batch = batch_builder_finish(&builder);
    assert_int_equal(batch_header_read(bytes_of(batch.data, batch.size), &header), STATUS_OK);
    if (partition_log_append(partition->log, batch, 0, &result) == APPEND_OK) {
        assert_in_range(result.base_offset, partition->acked, WAL_OFFSETS_MAX - 1);
        partition->records[result.base_offset] = (struct model_record){.checksum = header.crc};
        partition->end = result.base_offset + 1;
    }
    if (partition_log_flush(partition->log) == STATUS_OK && partition->config.durability == DURABILITY_FSYNC &&
        !partition->waits) {
        partition->waits = true;
        partition->sync.offset = partition_log_end_offset(partition->log);
        partition_log_sync(partition->log, &partition->sync);
    }
    batch_builder_deinit(&builder);
    memory_free(value);
}

void wal_checkpoint_recovery_point(struct wal_partition *partition)
{
    if (is_online(partition)) {
        partition->recovery_point =
            partition_log_checkpoint(partition->log, partition->checkpoints + 1, partition->checkpoints);
        partition->checkpoints++;
    }
}

void wal_truncate(struct wal_world *node, struct wal_partition *partition, int64_t offset)
{
    if (!detach(node, partition)) {
        return;
    }
    partition->acked = offset < partition->acked ? offset : partition->acked;
    if (partition_log_cut(partition->log, offset, false, node->world->wall_ms) != STATUS_OK) {
        close_detached(partition);
        return;
    }
    partition->end = partition_log_end_offset(partition->log);
    attach(node, partition);
}

static void on_compacted(struct compaction_slot *place, const struct compaction_result *result)
{
    (void)place;
    (void)result;
}

void wal_compact(struct wal_world *node, struct wal_partition *partition)
{
    struct compaction_slot slot = {.map_size = 4096, .ended = on_compacted};

    if (!is_online(partition) ||
        partition_log_compaction_need(partition->log, node->world->wall_ms, partition->acked) != COMPACTION_NOW) {
        return;
    }
    partition_log_compact(partition->log, node->world->wall_ms, partition->acked, &slot);
    wal_world_work(node);
    assert_false(slot.taken);
    if (is_online(partition)) {
        check_log(node, partition);
    }
}

void wal_recreate(struct wal_world *node, struct wal_partition *partition)
{
    char path[DISK_PATH_MAX];

    if (!detach(node, partition)) {
        return;
    }
    close_detached(partition);
    partition->incarnation++;
    partition->recovery_point = 0;
    partition->acked = 0;
    partition->end = 0;
    partition_path(partition, partition->directory, path);
    if (delete_directory(node, &node->world->faults.disk, path) == STATUS_OK) {
        assert_true(open_partition(node, partition, true));
    }
}

static enum status refuse_directory(struct disk *disk, const char *path)
{
    (void)disk;
    (void)path;
    return STATUS_NO_SPACE;
}

void wal_move(struct wal_world *node, struct wal_partition *partition, bool target_full)
{
    struct disk *disk = &node->world->faults.disk;
    const struct disk_ops *usual = disk->ops;
    struct disk_ops full = *usual;
    char path[DISK_PATH_MAX];
    struct log_copy *copy;

    if (!detach(node, partition)) {
        return;
    }
    full.make_directory = refuse_directory;
    disk->ops = target_full ? &full : usual;
    partition_path(partition, partition->directory ^ 1U, path);
    copy = log_copy_create(disk, path, unique_id(node));
    partition->moving = true;
    partition->recovery_point = 0;
    if (log_copy_finish(copy, partition->log) == STATUS_OK) {
        partition->moving = log_copy_retire(copy) != STATUS_OK;
        partition->directory ^= partition->moving ? 0U : 1U;
    } else {
        partition->moving = !target_full;
    }
    log_copy_destroy(copy);
    disk->ops = usual;
    if (partition->moving || !is_online(partition)) {
        close_detached(partition);
    } else {
        attach(node, partition);
    }
}

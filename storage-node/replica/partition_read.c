/* See partition_read.h. */
#include "storage-node/replica/partition_read.h"

#include "common/base/memory.h"
#include "common/env/bulk_job.h"
#include "common/batch/record_batch.h"
#include "common/env/disk.h"
#include "common/store/manifest.h"
#include "storage-node/log/log_damage.h"
#include "storage-node/replica/remote_log.h"

struct read_wait {
    struct env_job job;
    struct cold_reads *cold;
    void (*done)(void *context);
    void *context;
};

static enum status read_slice(struct partition_log *log, const struct partition_read *read, struct log_slice *slice)
{
    int64_t end = read->end;

    if (read->offset_stop > 0 && read->offset_stop < end) {
        struct log_slice last;
        const enum status status = partition_log_read(log, read->offset_stop - 1, end, 0, true, &last);

        if (status != STATUS_OK) {
            return status;
        }
        end = last.size > 0 ? last.next_offset : end;
        file_unref(last.file);
    }
    switch (read->kind) {
    case READ_RECORDS:
        return partition_log_read_records(log, read->offset, end, read->bytes_max, slice);
    case READ_LENT:
        return partition_log_lend(log, read->offset, end, read->bytes_max, slice);
    case READ_BY_TIME:
        return partition_log_find_time(log, read->timestamp_ms, read->offset, end, slice);
    case READ_MAX_TIME:
        return partition_log_find_max_time(log, end, read->largest, slice);
    default:
        return partition_log_read(log, read->offset, end, read->bytes_max, true, slice);
    }
}

static void slice_release(struct log_slice *slice)
{
    file_unref(slice->file);
    *slice = (struct log_slice){0};
}

static enum status read_local(struct partition_log *log, const struct partition_read *read, struct cold_reads *cold,
                              struct log_slice *slice)
{
    enum status status;

    partition_log_avoid_disk(log, cold);
    partition_log_verify_reads(log, read->verification);
    status = read_slice(log, read, slice);
    partition_log_verify_reads(log, VERIFY_ON_WORKER);
    if (status == STATUS_OK && slice->size > 0 && read->header != NULL) {
        status = partition_log_read_header(log, slice, read->header);
    }
    if (status == STATUS_OK && slice->size > 0 && read->aborted != NULL &&
        (read->header == NULL || read->header->transactional)) {
        status = partition_log_aborted(log, read->offset, slice->next_offset, read->aborted, read->context);
    }
    partition_log_avoid_disk(log, NULL);
    if (status != STATUS_OK && slice->file != NULL) {
        slice_release(slice);
    }
    return status;
}

static enum status read_remote(const struct partition *partition, const struct partition_read *read,
                               struct cold_reads *cold, struct log_slice *slice)
{
    struct remote_reader *reader = partition->host->remote;
    const struct tier_pointer *pointer = &partition_remote(partition)->pointer;

    /* A search for a recent time works while the store is down. */
    if ((read->kind == READ_BY_TIME || read->kind == READ_MAX_TIME) && read->timestamp_ms > pointer->max_timestamp &&
        pointer->end_offset >= partition_log_start_offset(partition->log)) {
        return STATUS_NOT_FOUND;
    }
    return reader != NULL ? reader->read(reader, partition, read, cold, slice) : STATUS_IO;
}

/* The local log goes first. Timestamps mostly rise, so its largest one normally spares all downloads. */
static enum status read_max_time(const struct partition *partition, struct partition_read read, struct cold_reads *cold,
                                 struct log_slice *slice)
{
    struct batch_header header = {.max_timestamp = 0};
    struct log_slice earlier = {0};

    read.header = &header;
    const enum status local = read_local(partition->log, &read, cold, slice);

    if (local != STATUS_OK && local != STATUS_NOT_FOUND) {
        return local;
    }
    read.timestamp_ms = header.max_timestamp;
    const enum status status = read_remote(partition, &read, cold, &earlier);

    if (status == STATUS_NOT_FOUND) {
        return local;
    }
    slice_release(slice);
    *slice = earlier;
    return status;
}

static enum status read_anywhere(const struct partition *partition, struct partition_read read, struct cold_reads *cold,
                                 struct log_slice *slice)
{
    const int64_t start = partition_start_offset(partition);
    const int64_t local_start = partition_log_start_offset(partition->log);

    if ((read.kind == READ_BY_TIME || read.kind == READ_MAX_TIME) && read.offset < start) {
        read.offset = start;
    }
    if (read.offset < start) {
        return STATUS_OUT_OF_RANGE;
    }
    /* The log has records below the start while they wait for their backup. */
    if (read.kind == READ_MAX_TIME && start > local_start &&
        (read.largest->next_offset < start || (read.largest->best_end > 0 && read.largest->best_end <= start))) {
        *read.largest = (struct max_time_search){.next_offset = start};
    }
    if (read.offset >= local_start) {
        return read_local(partition->log, &read, cold, slice);
    }
    if (read.kind == READ_MAX_TIME) {
        return read_max_time(partition, read, cold, slice);
    }
    const enum status status = read_remote(partition, &read, cold, slice);

    read.offset = local_start;
    return status == STATUS_NOT_FOUND ? read_local(partition->log, &read, cold, slice) : status;
}

enum status partition_read(const struct partition *partition, const struct partition_read *read,
                           struct cold_reads *cold, struct log_slice *slice)
{
    *slice = (struct log_slice){0};
    /* The log can only guess the timestamps of damaged records, and another replica may know them. */
    if ((read->kind == READ_BY_TIME || read->kind == READ_MAX_TIME) && partition->role.replica_count > 1 &&
        partition_log_damage(partition->log, NULL)) {
        cold_reads_clear(cold);
        return STATUS_CORRUPT;
    }
    const enum status status = read->remote ? read_anywhere(partition, *read, cold, slice)
                                            : read_local(partition->log, read, cold, slice);

    if (status != STATUS_COLD) {
        cold_reads_clear(cold);
    }
    return status;
}

static void wait_work(struct env_job *job)
{
    cold_reads_load(CONTAINER_OF(job, struct read_wait, job)->cold);
}

static void wait_done(struct env_job *job)
{
    struct read_wait *wait = CONTAINER_OF(job, struct read_wait, job);

    cold_reads_loaded(wait->cold);
    wait->done(wait->context);
    memory_free(wait);
}

void partition_read_wait(struct env *env, struct cold_reads *cold, void (*done)(void *context), void *context)
{
    struct read_wait *wait = memory_alloc(sizeof(*wait));

    *wait = (struct read_wait){{.work = wait_work, .done = wait_done}, cold, done, context};
    if (cold_reads_await_task(cold)) {
        bulk_job_read(env, cold->file->drive, &wait->job);
    } else {
        env_submit_to(env, ENV_LANE_READ, cold->file->drive, &wait->job); /* a few pages */
    }
}

void partition_note_position(const struct partition *partition, struct read_owner owner, int64_t offset)
{
    struct remote_reader *reader = partition->host->remote;

    if (reader != NULL && partition_remote(partition) != NULL) {
        reader->note_position(reader, partition, owner, offset);
    }
}

bool partition_may_be_tiered(const struct partition *partition)
{
    return partition_is_tiered(partition) || partition->host->remote != NULL;
}

bool partition_lags_store(const struct partition *partition, int64_t offset)
{
    const struct remote_log *remote = partition_remote(partition);

    return !partition->role.leader && partition_may_be_tiered(partition) &&
           offset < partition_log_start_offset(partition->log) &&
           offset >= (remote != NULL ? remote->pointer.end_offset : 0);
}

int64_t partition_estimate_time(const struct partition *partition, int64_t offset)
{
    struct remote_reader *reader = partition->host->remote;

    return reader != NULL ? reader->estimate_time(reader, partition, offset) : -1;
}

/* `leader_epoch` is below the manifest's last. */
static struct epoch_end epoch_end_in(const struct manifest *manifest, int32_t leader_epoch)
{
    uint32_t later = 0;

    while (later < manifest->epoch_count && manifest->epochs[later].epoch <= leader_epoch) {
        later++;
    }
    return (struct epoch_end){
        .epoch = later > 0 ? manifest->epochs[later - 1].epoch : leader_epoch,
        .offset = later < manifest->epoch_count ? manifest->epochs[later].start_offset : manifest->end_offset};
}

enum status partition_epoch_end(const struct partition *partition, int32_t leader_epoch,
                                struct partition_wait *download, struct epoch_end *end)
{
    const struct remote_log *remote = partition_remote(partition);
    const int64_t local_start = partition_log_start_offset(partition->log);
    struct remote_reader *reader = partition->host->remote;
    const struct manifest *manifest;

    partition_log_epoch_end(partition->log, leader_epoch, &end->epoch, &end->offset);
    /* The local log lets every epoch that it does not have end at its start. */
    if (remote == NULL || leader_epoch < 0 || end->offset > local_start ||
        partition_start_offset(partition) >= local_start) {
        return STATUS_OK;
    }
    if (leader_epoch >= remote->pointer.last_epoch) {
        *end = end->offset >= 0 ? *end : (struct epoch_end){.epoch = remote->pointer.last_epoch, .offset = local_start};
        return STATUS_OK;
    }
    const enum status status = reader != NULL ? reader->manifest(reader, partition, download, &manifest) : STATUS_IO;

    if (status == STATUS_OK) {
        *end = epoch_end_in(manifest, leader_epoch);
    }
    return status;
}

int32_t partition_epoch_of(const struct partition *partition, int64_t offset)
{
    struct remote_reader *reader = partition->host->remote;

    if (offset >= partition_log_start_offset(partition->log) || reader == NULL || partition_remote(partition) == NULL) {
        return partition_log_epoch_of(partition->log, offset);
    }
    const struct manifest *manifest = reader->peek_manifest(reader, partition);

    return manifest != NULL ? manifest_epoch_of(manifest, offset) : -1;
}

int32_t partition_latest_epoch(const struct partition *partition)
{
    const struct remote_log *remote = partition_remote(partition);
    const int32_t local = partition_log_latest_epoch(partition->log);

    return local < 0 && remote != NULL ? remote->pointer.last_epoch : local;
}

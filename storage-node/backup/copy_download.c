/* Downloads whole copies into the logs of restored or undeleted partitions; see backups_private.h.
 *
 * Such a partition has no leader, so nobody else reads or writes its log. The log's end is the only state of a
 * download, and a restarted node goes on from there. All replicas append the same bytes, including the markers that
 * abort the copy's open transactions, so any of them can be elected and the others have nothing to truncate.
 *
 * If the copy of a restored topic is damaged, the controller chooses an older one. A log may then hold a part of the
 * rejected copy, so each process empties it once.
 *
 * The download of a removal ends before its copy does. It then reads on only for the markers of open transactions. */
#include "common/base/crc32c.h"
#include "common/base/integers.h"
#include "common/base/memory.h"
#include "common/env/disk.h"
#include "common/metadata/restore.h"
#include "common/metadata/restored_partitions.h"
#include "common/store/envelope.h"
#include "common/trace/trace.h"
#include "storage-node/backup/backups_private.h"
#include "storage-node/backup/offset_caps.h"
#include "storage-node/backup/removal_range.h"
#include "storage-node/log/aging/log_append_times.h"
#include "storage-node/log/markers.h"
#include "storage-node/log_dirs/directories.h"
#include "storage-node/server/shard/service.h"
#include "storage-node/tier/tier.h"

#include <stdio.h>

/* While the log is being written, synced or opened. */
#define DOWNLOAD_POLL_NS (5 * NS_PER_MS)
#define DOWNLOAD_RETRY_NS NS_PER_SECOND
/* After so many failures in a row, the damage is in the store and has not happened on the way. */
#define DAMAGED_READS_MAX 3
/* The download of a restored topic leaves this share of its disk to the other topics: the controller's check may have
 * been forced, or its figures outdated. A copy that takes only a hundredth of the free space goes on. */
#define SPARED_PERCENT 10

/* A log that was empty after the rejection that began this leader epoch. */
struct restarted_log {
    struct topic_partition key;
    int32_t leader_epoch;
};

struct copy_download {
    struct backups *backups;
    struct topic_partition key;
    struct list link; /* in `waiting` */
    struct env_timer timer;
    bool failed;  /* it has been logged */
    bool failing; /* its last attempt has failed */
    uint32_t damaged_reads;
    int32_t leader_epoch; /* in which `name` was chosen */

    /* The worker's, while the task runs. */
    struct store_task task;
    struct image *image;
    struct store_name name;
    struct manifest manifest;
    bool loaded;
    struct object_footer footer; /* of the object with this index, if it has chunks */
    uint32_t footer_index;
    const char *spared;   /* the log directory whose free space is checked; NULL: none */
    uint64_t reserved;    /* its part of `reserved_bytes` in struct worker_share */
    int64_t object;       /* whole_copy_object_digest of the object that was read last */
    int64_t end;          /* of the records that the partition gets */
    int64_t log_end;      /* when the task began */
    int64_t offset;       /* the log's end, or past `end` the next offset to search for markers */
    struct buffer result; /* batches from there on */
};

/* --- on a worker --- */

/* Fetches the batches of an object together with its footer. Each backup of a slow partition adds a small object. */
static enum status download_small_object(struct copy_download *download, const struct object_entry *entry,
                                         struct buffer *batches)
{
    struct store_task *task = &download->task;
    struct object_footer footer;
    enum status status =
        store_get(task->store, &task->call, entry->name.text, 0, entry->bytes + entry->index_size, batches);

    if (status != STATUS_OK) {
        return status;
    }
    batches->size = entry->bytes;
    status = object_footer_decode(bytes_of(batches->data + entry->bytes, entry->index_size), entry, &footer);
    if (status == STATUS_OK &&
        (object_footer_find(&footer, download->offset) == footer.chunk_count ||
         crc32c_extend(0, batches->data, batches->size) != footer.chunks[footer.chunk_count - 1].crc_after)) {
        status = STATUS_CORRUPT;
    }
    object_footer_deinit(&footer);
    return envelope_explain(&task->call, entry->name.text, status);
}

static enum status download_chunk(struct copy_download *download, uint32_t index, struct buffer *chunk)
{
    struct store_task *task = &download->task;
    const struct object_entry *entry = &download->manifest.objects.entries[index];

    download->object = whole_copy_object_digest(entry->name.text);
    if (entry->bytes <= OBJECT_CHUNK_BYTES) {
        return download_small_object(download, entry, chunk);
    }
    if (download->footer.chunk_count == 0 || download->footer_index != index) {
        object_footer_deinit(&download->footer);
        download->footer_index = index;
        const enum status status = object_footer_load(task->store, &task->call, entry, &download->footer);

        if (status != STATUS_OK) {
            return status;
        }
    }
    const uint32_t at = object_footer_find(&download->footer, download->offset);

    return at < download->footer.chunk_count
               ? object_chunk_load(task->store, &task->call, entry->name.text, &download->footer.chunks[at], chunk)
               : envelope_explain(&task->call, entry->name.text, STATUS_CORRUPT);
}

static void download_reserve(struct copy_download *download, uint64_t bytes)
{
    download->backups->share.reserved_bytes += bytes - download->reserved;
    download->reserved = bytes;
}

/* The chunks that other downloads are about to write count as written. Their reservations are read before the free
 * space, so a chunk that is written meanwhile counts twice rather than not at all. */
static bool download_lacks_space(const struct copy_download *download)
{
    const struct shard *shard = download->backups->shard;
    const uint64_t others = worker_share_reserved_bytes(shard) - download->reserved;
    struct disk_space space;

    if (download->spared == NULL || disk_space(shard->env->disk, download->spared, &space) != STATUS_OK) {
        return false;
    }
    const uint64_t usable = space.usable > others ? space.usable - others : 0;

    return usable < space.total / 100 * SPARED_PERCENT && usable / 100 < manifest_bytes(&download->manifest);
}

static enum status download_work(struct store_task *task)
{
    struct copy_download *download = CONTAINER_OF(task, struct copy_download, task);
    const struct topic_image *topic = image_topic_by_id(download->image, download->key.topic_id);
    const char *name = download->name.text;
    enum status status =
        download->loaded ? STATUS_OK : manifest_load(task->store, &task->call, name, &download->manifest);
    const uint32_t index = object_list_find(&download->manifest.objects, download->offset);
    struct buffer chunk = {0};

    download->loaded = status == STATUS_OK;
    download->object = whole_copy_object_digest(name);
    buffer_clear(&download->result);
    if (status != STATUS_OK || index == download->manifest.objects.count) {
        return status;
    }
    const uint64_t object_bytes = download->manifest.objects.entries[index].bytes;

    download_reserve(download, object_bytes < OBJECT_CHUNK_BYTES ? object_bytes : OBJECT_CHUNK_BYTES);
    if (download_lacks_space(download)) {
        return store_fail(&task->call, STATUS_NO_SPACE,
                          "less than %d %% of the disk of %s is free: free some space, or delete the restored topic",
                          SPARED_PERCENT, download->spared);
    }
    status = download_chunk(download, index, &chunk);
    if (status == STATUS_OK && download->offset < download->end) {
        status = envelope_explain(&task->call, name, removal_range_cut(&chunk, download->end));
    }
    if (status == STATUS_OK) {
        status = offset_caps_apply(download->image, topic_image_name(topic), buffer_bytes(&chunk), &download->result);
    }
    buffer_deinit(&chunk);
    return status;
}

/* --- on the loop --- */

static bool download_has_key(const void *value, const void *key)
{
    const struct topic_partition *a = &((const struct copy_download *)value)->key;
    const struct topic_partition *b = key;

    return a->index == b->index && uuid_equal(a->topic_id, b->topic_id);
}

static bool log_may_have_rejected_copy(const struct backups *backups, const struct partition *partition)
{
    const struct topic_partition key = {partition->topic->id, partition->index};
    const struct restarted_log *logs = (const void *)backups->downloads.restarted.data;

    for (size_t i = 0; i < backups->downloads.restarted.size / sizeof(*logs); i++) {
        if (uuid_equal(logs[i].key.topic_id, key.topic_id) && logs[i].key.index == key.index &&
            logs[i].leader_epoch == partition->role.leader_epoch) {
            return false;
        }
    }
    return tier_is_undeleting(backups->shard->image, key.topic_id) &&
           tier_rejected_copy(backups->shard->image, key).written_ms > 0;
}

/* Whether the partition's log, which is open, lacks something of a copy or has not stored it as its class requires. */
static bool download_is_needed(const struct backups *backups, const struct partition *partition,
                               struct restored_partition *restored)
{
    const struct image *image = backups->shard->image;
    const struct topic_partition key = {partition->topic->id, partition->index};
    const struct topic_image *topic = image_topic_by_id(image, key.topic_id);
    const int64_t end = partition_log_end_offset(partition->log);
    struct partition_image row;

    *restored = tier_download(image, key);
    if (partition->role.leader_id >= 0 || topic == NULL || !topic_image_partition(topic, partition->index, &row) ||
        !image_partition_awaits_restore(image, &row) || tier_undelete_offset(image, key) < 0 ||
        (tier_is_undeleting(image, key.topic_id) && row.leader_epoch < partition->role.leader_epoch)) {
        return false;
    }
    return log_may_have_rejected_copy(backups, partition) ||
           (restored->copy.size > 0 &&
            (end < restored->end_offset || partition_kept_end(partition) < end ||
             partition_log_copied_transactions(partition->log, restored->end_offset, NULL, 0) > 0));
}

static void download_drop_memory(struct copy_download *download)
{
    download_reserve(download, 0);
    manifest_deinit(&download->manifest);
    download->loaded = false;
    download->offset = 0;
    object_footer_deinit(&download->footer);
    buffer_deinit(&download->result);
    buffer_init(&download->result);
}

static void download_set_failing(struct copy_download *download, bool failing)
{
    download->backups->downloads.failing += (uint32_t)failing - (uint32_t)download->failing;
    download->failing = failing;
}

static void download_free(struct copy_download *download)
{
    ASSERT(!download->task.running && download->image == NULL);
    download_set_failing(download, false);
    env_timer_stop(download->backups->shard->env, &download->timer);
    list_remove(&download->link);
    (void)map_remove(&download->backups->downloads.all,
                     topic_partition_hash(download->key.topic_id, download->key.index), download);
    download_drop_memory(download);
    memory_free(download);
}

/* An active download holds one chunk in memory. */
static void downloads_activate(void *context)
{
    struct backups *backups = context;
    struct copy_downloads *downloads = &backups->downloads;

    while (!list_empty(&downloads->waiting) && worker_share_has_room(backups->shard, STORE_JOB_DOWNLOAD)) {
        struct copy_download *download = LIST_ENTRY(list_take_first(&downloads->waiting), struct copy_download, link);

        backups->share.jobs[STORE_JOB_DOWNLOAD]++;
        list_init(&download->link);
        env_timer_start(backups->shard->env, &download->timer, 0);
    }
}

/* The download gives its turn to the others, so that one damaged copy does not hold them up. */
static void download_postpone(struct copy_download *download)
{
    struct copy_downloads *downloads = &download->backups->downloads;

    ASSERT(download->backups->share.jobs[STORE_JOB_DOWNLOAD] > 0 && list_empty(&download->link));
    download_drop_memory(download);
    download->backups->share.jobs[STORE_JOB_DOWNLOAD]--;
    list_append(&downloads->waiting, &download->link);
    if (!env_timer_active(&downloads->timer)) {
        env_timer_start(download->backups->shard->env, &downloads->timer, DOWNLOAD_RETRY_NS);
    }
}

static void download_fail(struct copy_download *download, const char *why)
{
    struct backups *backups = download->backups;

    (void)snprintf(backups->downloads.error, sizeof(backups->downloads.error), "%s", why);
    backups->failures++;
    if (!download->failed) {
        trace_error("copy_download_failed", T_UUID("topic_id", download->key.topic_id),
                    T_INT("partition", download->key.index), T_TEXT("why", why));
    }
    download->failed = true;
    download_set_failing(download, true);
    download_postpone(download);
}

/* Appends the batches from the log's end on, and writes them, because the log borrows them until then. */
static void download_append(struct copy_download *download, struct partition *partition, struct bytes batches)
{
    const size_t size = batches.size;
    int64_t end = partition_log_end_offset(partition->log);
    enum status status = STATUS_OK;
    struct batch_header header;
    struct bytes batch;

    ASSERT(partition->role.leader_id < 0 && !partition->held);
    while (status == STATUS_OK && batch_next(&batches, &batch) == STATUS_OK &&
           batch_header_read(batch, &header) == STATUS_OK) {
        if (batch_last_offset(&header) >= end) {
            partition_log_date_append(partition->log, header.max_timestamp); /* a restore is an import */
            status = partition_append_copy(partition, batch);
            end = batch_last_offset(&header) + 1;
        }
    }
    partition_flush(partition);
    if (status != STATUS_OK || partition->state != PARTITION_ONLINE ||
        partition_log_end_offset(partition->log) != end) {
        download_fail(download, "the log cannot be written: its directory may be full");
    } else {
        download->backups->downloads.bytes += size;
        download_set_failing(download, false);
        env_timer_start(download->backups->shard->env, &download->timer, 0);
        if (!env_timer_active(&download->backups->downloads.timer)) { /* which runs while failed ones pause */
            downloads_activate(download->backups); /* other shards may have freed workers */
        }
    }
}

/* No coordinator will end these transactions. The log lists them in the order of their first offsets. */
static void download_abort_transactions(struct copy_download *download, struct partition *partition, int64_t copy_end)
{
    const size_t count = partition_log_copied_transactions(partition->log, copy_end, NULL, 0);
    struct transaction_marker *markers = memory_alloc_zero(count, sizeof(*markers));
    uint8_t *batches = memory_alloc_zero(count, TRANSACTION_MARKER_SIZE);

    (void)partition_log_copied_transactions(partition->log, copy_end, markers, count);
    for (size_t i = 0; i < count; i++) {
        const struct space batch = {batches + (i * TRANSACTION_MARKER_SIZE), TRANSACTION_MARKER_SIZE};

        markers[i].timestamp = download->manifest.written_ms;
        transaction_marker_write(&markers[i], batch.data);
        batch_assign(batch, partition_log_end_offset(partition->log) + (int64_t)i,
                     partition_log_latest_epoch(partition->log));
    }
    download_append(download, partition, bytes_of(batches, count * TRANSACTION_MARKER_SIZE));
    memory_free(batches);
    memory_free(markers);
}

/* Appends the markers in `result` that decide open transactions. A restarted node finds the same ones again. */
static void download_append_outcomes(struct copy_download *download, struct partition *partition)
{
    const size_t count = partition_log_copied_transactions(partition->log, download->end, NULL, 0);
    struct outcome_search search = {.open = memory_alloc_zero(count + 1, sizeof(*search.open)),
                                    .open_count = count,
                                    .from = download->offset,
                                    .log_end = download->log_end,
                                    .leader_epoch = partition_log_latest_epoch(partition->log)};
    struct buffer markers = {0};

    (void)partition_log_copied_transactions(partition->log, download->end, search.open, count);
    removal_range_find_outcomes(&search, buffer_bytes(&download->result), &markers);
    download->offset = search.from > download->offset ? search.from : download->manifest.end_offset;
    download_append(download, partition, buffer_bytes(&markers));
    buffer_deinit(&markers);
    memory_free(search.open);
}

static struct partition *download_partition(const struct copy_download *download)
{
    return replica_set_find(&download->backups->shard->replicas, download->key.topic_id, download->key.index);
}

/* Repeated with each further failure, because a report may be lost. */
static void download_report_damage(const struct copy_download *download)
{
    const struct shard *shard = download->backups->shard;
    const bool restores = !uuid_is_zero(tier_restore_source(shard->image, download->key.topic_id).topic_id);

    tier_send_backup_report(shard, &(struct tier_backup_report){.topic_id = download->key.topic_id,
                                                                .partition_index = download->key.index,
                                                                .leader_epoch = download->leader_epoch,
                                                                .request = -1,
                                                                .found_damage = true,
                                                                .damaged_object = restores ? download->object : 0});
}

static void download_done(struct store_task *task, enum status status)
{
    struct copy_download *download = CONTAINER_OF(task, struct copy_download, task);
    struct partition *partition = download_partition(download);

    image_unref(download->image);
    download->image = NULL;
    download->damaged_reads = store_status_is_damage(status) ? download->damaged_reads + 1 : 0;
    if (download->backups->stopping) {
        download_free(download);
    } else if (status != STATUS_OK) {
        if (download->damaged_reads == DAMAGED_READS_MAX && partition != NULL) {
            backups_note_damage(download->backups, partition);
        }
        if (download->damaged_reads >= DAMAGED_READS_MAX) {
            download_report_damage(download);
        }
        if (status == STATUS_NOT_FOUND) {
            (void)!store_fail(&task->call, status,
                              "%s; if the original runs, it has replaced that backup: restore again",
                              task->call.problem);
        }
        download_fail(download, task->call.problem);
    } else if (partition != NULL && partition->state == PARTITION_ONLINE && !partition->held &&
               partition->role.leader_id < 0 && partition->role.leader_epoch == download->leader_epoch &&
               partition_log_end_offset(partition->log) == download->log_end) {
        if (download->log_end < download->end) {
            download_append(download, partition, buffer_bytes(&download->result));
        } else {
            download_append_outcomes(download, partition);
        }
    } else {
        env_timer_start(download->backups->shard->env, &download->timer, 0);
    }
}

static void download_fetch(struct copy_download *download, const struct restored_partition *restored, int64_t log_end)
{
    struct shard *shard = download->backups->shard;

    if (shard->service->store == NULL) {
        download_fail(download, "this node has no remote.storage.url");
    } else if (tier_readable_store(shard) == NULL && tier_store_problem(shard) != NULL) {
        download_fail(download, tier_store_problem(shard));
    } else if (tier_readable_store(shard) == NULL) {
        download_postpone(download);
    } else if (!store_name_set(&download->name, restored->copy)) {
        download_fail(download, "the metadata names no valid backup");
    } else {
        download->end = restored->end_offset;
        download->log_end = log_end;
        download->offset = log_end < download->end ? log_end : int64_max(download->offset, download->end);
        download->image = image_ref(shard->image);
        download->task =
            (struct store_task){.work = download_work, .done = download_done, .attempts_max = STORE_ATTEMPTS};
        store_task_start(&download->task, shard->env, tier_readable_store(shard), ENV_LANE_STORE_READ);
    }
}

/* `partition` is NULL if it is gone, or offline. */
static void download_finish(struct copy_download *download, const struct partition *partition)
{
    struct backups *backups = download->backups;

    ASSERT(backups->share.jobs[STORE_JOB_DOWNLOAD] > 0);
    backups->share.jobs[STORE_JOB_DOWNLOAD]--;
    download_free(download);
    downloads_activate(backups);
    if (partition != NULL) {
        backups->report_end(backups->shard, partition);
    }
}

/* Empties the log, or notes that it is empty. If it is busy, the next poll tries again. */
static void download_restart(struct copy_download *download, struct partition *partition, int64_t first_offset)
{
    struct backups *backups = download->backups;
    const struct restarted_log restarted = {download->key, partition->role.leader_epoch};

    if (partition_log_start_offset(partition->log) == first_offset &&
        partition_log_end_offset(partition->log) == first_offset) {
        buffer_append(&backups->downloads.restarted, &restarted, sizeof(restarted));
    } else {
        (void)replica_set_cut(
            &backups->shard->replicas, partition,
            &(struct replica_cut){.reason = DISCARD_DOWNLOAD, .offset = first_offset, .restart = true});
    }
    env_timer_start(backups->shard->env, &download->timer, DOWNLOAD_POLL_NS);
}

static void download_continue(void *context)
{
    struct copy_download *download = context;
    struct shard *shard = download->backups->shard;
    struct partition *partition = download_partition(download);
    struct restored_partition restored;

    if (partition == NULL || (partition->state != PARTITION_ONLINE && partition->state != PARTITION_LOADING)) {
        download_finish(download, NULL);
        return;
    }
    if (partition->state == PARTITION_LOADING || partition->held || shard->replicas.unregistered) {
        env_timer_start(shard->env, &download->timer, DOWNLOAD_POLL_NS);
        return;
    }
    const int64_t end = partition_log_end_offset(partition->log);

    if (download->leader_epoch != partition->role.leader_epoch) {
        download_drop_memory(download);
        download->leader_epoch = partition->role.leader_epoch;
        download->damaged_reads = 0;
    }
    if (!download_is_needed(download->backups, partition, &restored)) {
        download_finish(download, partition);
    } else if (partition_kept_end(partition) < end) {
        env_timer_start(shard->env, &download->timer, DOWNLOAD_POLL_NS);
    } else if (log_may_have_rejected_copy(download->backups, partition) ||
               (end < restored.end_offset && partition_log_start_offset(partition->log) != restored.first_offset)) {
        /* In the second case the log is new, or a power failure has taken its first segments. */
        download_restart(download, partition, restored.first_offset);
    } else if (end < restored.end_offset || !download->loaded ||
               int64_max(download->offset, restored.end_offset) < download->manifest.end_offset) {
        download->spared = uuid_is_zero(tier_restore_source(shard->image, download->key.topic_id).topic_id)
                               ? NULL
                               : directories_path(shard->service->directories, partition->directory);
        download_fetch(download, &restored, end);
    } else {
        download_abort_transactions(download, partition, restored.end_offset);
    }
}

bool copy_downloads_add(struct backups *backups, const struct partition *partition)
{
    const struct topic_partition key = {partition->topic->id, partition->index};
    const uint64_t hash = topic_partition_hash(key.topic_id, key.index);
    struct restored_partition restored;

    if (!download_is_needed(backups, partition, &restored)) {
        return false;
    }
    if (!backups->stopping && map_find(&backups->downloads.all, hash, download_has_key, &key) == NULL) {
        struct copy_download *download = memory_alloc_zero(1, sizeof(*download));

        download->backups = backups;
        download->key = key;
        env_timer_init(&download->timer, download_continue, download);
        list_init(&download->link);
        list_append(&backups->downloads.waiting, &download->link);
        map_insert(&backups->downloads.all, hash, download);
        downloads_activate(backups);
    }
    return true;
}

void copy_downloads_init(struct backups *backups)
{
    map_init(&backups->downloads.all);
    list_init(&backups->downloads.waiting);
    env_timer_init(&backups->downloads.timer, downloads_activate, backups);
}

void copy_downloads_stop(struct backups *backups)
{
    struct copy_download *download;
    struct list idle;
    size_t at = 0;

    env_timer_stop(backups->shard->env, &backups->downloads.timer);
    list_init(&idle);
    while ((download = map_next(&backups->downloads.all, &at)) != NULL) {
        store_task_cancel(&download->task);
        if (!download->task.running) {
            list_remove(&download->link);
            list_append(&idle, &download->link);
        }
    }
    while (!list_empty(&idle)) {
        download_free(LIST_ENTRY(idle.next, struct copy_download, link));
    }
}

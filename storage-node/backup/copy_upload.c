/* Makes one whole copy of a partition; see backups_private.h.
 *
 *     find the previous copy --> for each piece of a segment: reuse or store an object --> manifest --> prune
 *
 * The copy ends at the high watermark of its last read, not of its first. Compaction may remove a record that is not
 * copied yet, and the record that replaces it must then be in the copy. */
#include "common/base/integers.h"
#include "common/base/memory.h"
#include "common/env/agreed_time.h"
#include "common/env/disk.h"
#include "common/metadata/restore.h"
#include "common/tier/copies.h"
#include "common/tier/ownership.h"
#include "storage-node/backup/backups_private.h"
#include "storage-node/log/log_damage.h"
#include "storage-node/log/markers.h"
#include "storage-node/tier/tier.h"

#define COPY_OBJECT_BYTES THRESHOLD("backup.object_bytes", (size_t)16 << 20, 1000, 20000)
/* So many objects of the previous copy that fit into one are merged. Each periodic copy of a slow partition adds a
 * small object, and every manifest lists them all. */
#define COPY_MERGE_OBJECTS THRESHOLD("backup.merge_objects", 200U, 2, 8)
#define COPY_CLOCK_SKEW_MS 60000

/* --- on a worker --- */

/* Raises *sequence above those of the inventory's manifests. Fails for a deposed leader, which must not prune, because
 * its successor reuses objects. */
static enum status upload_check_epochs(struct copy_upload *upload, const struct store_inventory *inventory,
                                       int64_t *sequence)
{
    for (size_t i = 0; i < inventory->count; i++) {
        struct store_key key;

        if (!store_name_parse(string_of(inventory->items[i].name.text), &key)) {
            continue;
        }
        if (key.epoch > upload->leader_epoch) {
            return store_fail(&upload->task.call, STATUS_NOT_LEADER, "%s was written in a later leader epoch than %d",
                              inventory->items[i].name.text, (int)upload->leader_epoch);
        }
        *sequence = key.kind == STORE_KIND_MANIFEST && key.number >= *sequence ? key.number + 1 : *sequence;
    }
    return STATUS_OK;
}

static void keep_earlier_epochs(const struct store_inventory *inventory, bool *kept, int32_t epoch)
{
    for (size_t i = 0; i < inventory->count; i++) {
        struct store_key key;

        kept[i] |= store_name_parse(string_of(inventory->items[i].name.text), &key) && key.epoch < epoch;
    }
}

static enum status upload_erase_inherited(struct copy_upload *upload)
{
    const struct store_name *folders = (const void *)upload->inherited.data;
    enum status status = STATUS_OK;

    for (size_t i = 0; i < upload->inherited.size / sizeof(*folders) && status == STATUS_OK; i++) {
        status = store_inventory_erase_folder(upload->task.store, &upload->task.call, folders[i].text);
    }
    return status;
}

/* Finds the newest copy, and makes it `previous` unless the survey follows the upload of `next`. With `prune` it
 * removes everything but the copies that stay, which also collects what failed attempts have left. A manifest may have
 * been damaged only on its way here, so nothing is removed after such a read unless the copy that was just written is
 * complete. A failed removal fails only an erasure: copies go on in a store that denies deletions. */
static enum status upload_survey(struct copy_upload *upload, bool prune, int64_t *sequence)
{
    struct store_task *task = &upload->task;
    struct store_inventory inventory = {0};
    enum status status =
        store_inventory_load(&inventory, task->store, &task->call, store_folder_of_partition(&upload->location).text);
    bool *kept = memory_alloc_zero(inventory.count, sizeof(*kept));
    struct copy_survey survey = {.inventory = &inventory,
                                 .expired_ms = upload->expired_ms,
                                 .own_name = upload->name.text,
                                 .own = &upload->next,
                                 .newest = upload->name.text[0] == '\0' ? &upload->previous : NULL,
                                 .kept = kept};

    status = status == STATUS_OK ? upload_check_epochs(upload, &inventory, sequence) : status;
    if (status == STATUS_OK && !upload->erase) {
        manifest_deinit(&upload->previous);
        status = copy_survey_run(&survey, upload->history, task->store, &task->call);
        upload->previous_epoch = survey.newest_epoch;
        upload->kept = survey.list;
        upload->lost |= survey.vanished;
    }
    if (upload->in_grace) {
        keep_earlier_epochs(&inventory, kept, upload->leader_epoch);
    }
    const struct inventory_item *own = store_inventory_find(&inventory, upload->name.text);
    const bool stored = own != NULL && kept[own - inventory.items];
    const bool safe = prune && (survey.skipped == 0 || stored) && !survey.doubtful && !upload->pinned;
    enum status removal =
        status == STATUS_OK && safe ? store_inventory_erase(&inventory, task->store, &task->call, kept) : status;

    if (removal == STATUS_OK && prune && !upload->pinned && (stored || upload->erase)) {
        removal = upload_erase_inherited(upload);
    }
    upload->cleanup_failed = removal != STATUS_OK && removal != STATUS_CLOSED;
    memory_free(kept);
    store_inventory_deinit(&inventory);
    return upload->erase ? removal : status;
}

/* A new leader remembers nothing, but the metadata lists what its predecessors have stored. A copy whose successor has
 * expired may have been removed since. Until its first backup, a restored cluster lists those of the old one. */
static bool upload_misses_listed(const struct copy_upload *upload)
{
    const struct copy_list *listed = &upload->listed;

    for (int32_t i = 0; i < listed->own_count && (upload->history->copy_count > 0 || !upload->was_restored); i++) {
        const int64_t replaced_ms = i > 0 ? listed->copies[i - 1].written_ms : listed->current_ms;

        if (replaced_ms >= upload->may_be_gone_ms && !copy_history_has(upload->history, listed->copies[i].written_ms)) {
            return true;
        }
    }
    return false;
}

static enum status upload_begin_work(struct store_task *task)
{
    struct copy_upload *upload = CONTAINER_OF(task, struct copy_upload, task);
    const enum status status = upload_survey(upload, upload->prunes_before, &upload->next.sequence);

    upload->lost |= status == STATUS_OK && !upload->erase && upload_misses_listed(upload);
    return status;
}

/* The previous copy's object with the offsets and the size of `entry`; NULL: it has none. */
static const struct object_entry *upload_candidate(const struct copy_upload *upload)
{
    const struct object_list *objects = &upload->previous.objects;
    const uint32_t index = object_list_find(objects, upload->entry.base_offset);
    const struct object_entry *old = index < objects->count ? &objects->entries[index] : NULL;

    return old != NULL && !upload->distrusts && old->base_offset == upload->entry.base_offset &&
                   old->end_offset == upload->entry.end_offset && old->bytes == upload->slice.size
               ? old
               : NULL;
}

/* The footer's checksum covers those of the chunks, so it tells whether the candidate has the same bytes. */
static enum status upload_object_work(struct store_task *task)
{
    struct copy_upload *upload = CONTAINER_OF(task, struct copy_upload, task);
    const struct object_entry *old = upload_candidate(upload);
    struct object_builder builder = {0};
    struct store_body body;
    enum status status = object_builder_add_file(&builder, upload->slice.file, upload->slice.position,
                                                 upload->slice.size, INT64_MAX, OBJECT_BYTES_MAX);

    upload->damaged = status != STATUS_OK || builder.end_offset != upload->entry.end_offset;
    if (upload->damaged) {
        status = store_fail(&task->call, STATUS_CORRUPT, "the local log is damaged or unreadable after offset %lld",
                            (long long)upload->entry.base_offset);
    }
    status = status == STATUS_OK ? object_builder_finish(&builder, &upload->entry, &body) : status;
    if (status == STATUS_OK && old != NULL && old->index_crc == upload->entry.index_crc) {
        upload->entry = *old;
    } else if (status == STATUS_OK) {
        status = store_put(task->store, &task->call, upload->entry.name.text, &body);
    }
    object_builder_deinit(&builder);
    return status;
}

/* The listing may lag behind the store, and the previous copy must not pass for the new one. */
static void upload_list_own_copy(struct copy_upload *upload)
{
    const struct copy_list found = upload->kept;
    const struct tier_copy own = copy_figures(&upload->next);

    if (found.count > 0 && found.copies[0].written_ms == own.written_ms) {
        return;
    }
    upload->kept = (struct copy_list){.end_offset = upload->next.end_offset};
    copy_list_add(&upload->kept, own);
    for (int32_t i = 0; i < found.count; i++) {
        copy_list_add(&upload->kept, found.copies[i]);
    }
    upload->kept.oldest_ms = found.count > 0 ? found.oldest_ms : upload->kept.oldest_ms;
}

static enum status upload_finish_work(struct store_task *task)
{
    struct copy_upload *upload = CONTAINER_OF(task, struct copy_upload, task);
    enum status status = manifest_save(task->store, &task->call, upload->name.text, &upload->next);
    int64_t sequence = 0;

    if (status == STATUS_OK) {
        status = upload_survey(upload, true, &sequence);
    }
    if (status == STATUS_OK) {
        upload_list_own_copy(upload);
    }
    return status;
}

/* --- on the loop --- */

static void upload_end(struct store_task *task, enum status status)
{
    struct copy_upload *upload = CONTAINER_OF(task, struct copy_upload, task);

    ASSERT(upload->running);
    buffer_deinit(&upload->inherited);
    cold_reads_clear(&upload->cold);
    manifest_deinit(&upload->previous);
    manifest_deinit(&upload->next);
    upload->running = false;
    upload->done(upload, status);
}

static void upload_finished(struct store_task *task, enum status status)
{
    struct copy_upload *upload = CONTAINER_OF(task, struct copy_upload, task);

    if (upload->lost) {
        upload->found_loss(upload);
    }
    upload_end(task, status);
}

bool copy_awaits_recopy(const struct partition *partition)
{
    return partition_may_be_recopied(partition) && partition->high_watermark < partition->role.mirror.cut_offset;
}

/* NULL: the copy has to end. */
static const struct partition *upload_partition(const struct copy_upload *upload)
{
    const struct partition *partition =
        replica_set_find(&upload->shard->replicas, upload->partition.topic_id, upload->partition.index);

    return partition != NULL && partition->state == PARTITION_ONLINE && partition->role.leader &&
                   partition->role.leader_epoch == upload->leader_epoch && !upload->shard->backups->stopping &&
                   tier_store(upload->shard) != NULL && (!upload->before_cut || partition_has_doomed_tail(partition)) &&
                   (upload->erase || !copy_awaits_recopy(partition))
               ? partition
               : NULL;
}

static void upload_retrying(struct store_task *task, enum status status)
{
    struct copy_upload *upload = CONTAINER_OF(task, struct copy_upload, task);

    (void)status;
    if (upload_partition(upload) == NULL) {
        store_task_cancel(task);
    } else {
        upload->delayed(upload);
    }
}

static void upload_run(struct copy_upload *upload, enum status (*work)(struct store_task *task),
                       void (*done)(struct store_task *task, enum status status))
{
    upload->task = (struct store_task){.work = work, .done = done, .retrying = upload_retrying};
    store_task_start(&upload->task, upload->shard->env, tier_store(upload->shard), ENV_LANE_STORE_WRITE);
}

static struct store_name upload_name(const struct copy_upload *upload, enum store_kind kind, int64_t number)
{
    return store_name_format(&(struct store_key){.location = upload->location,
                                                 .kind = kind,
                                                 .epoch = upload->leader_epoch,
                                                 .number = number,
                                                 .random = env_random(upload->shard->env)});
}

/* The listing does not show a manifest whose put has timed out and lands later. With the same sequence as this one, it
 * could pass for the newer of the two. */
static void upload_name_manifest(struct copy_upload *upload)
{
    struct backups *backups = upload->shard->backups;

    upload->next.sequence = int64_max(upload->next.sequence, backups->next_sequence);
    backups->next_sequence = upload->next.sequence + 1;
    upload->name = upload_name(upload, STORE_KIND_MANIFEST, upload->next.sequence);
}

/* Begins the manifest at the log's start, without objects. */
static void upload_rewind(struct copy_upload *upload, const struct partition *partition)
{
    const int64_t sequence = upload->next.sequence;

    manifest_deinit(&upload->next);
    upload->next.sequence = sequence;
    upload->next.start_offset = upload->next.end_offset = partition_log_start_offset(partition->log);
    upload->purged_end = partition_log_purged_end(partition->log);
}

static void note_open_transaction(void *context, int64_t producer_id)
{
    const struct open_transaction open = {.producer_id = producer_id};

    buffer_append(context, &open, sizeof(open));
}

/* Call when the copy's last piece is read, because the log forgets a transaction once its marker is committed. */
static void upload_note_undecided(struct copy_upload *upload, const struct partition *partition)
{
    const int64_t high_watermark = partition->high_watermark;
    struct buffer open = {0};

    partition_log_undecided(partition->log, high_watermark, high_watermark, note_open_transaction, &open);
    manifest_set_open(&upload->next, (const void *)open.data, (uint32_t)(open.size / sizeof(struct open_transaction)));
    buffer_deinit(&open);
}

static void upload_continue(void *context);

static void upload_object_done(struct store_task *task, enum status status)
{
    struct copy_upload *upload = CONTAINER_OF(task, struct copy_upload, task);
    const struct partition *partition = upload_partition(upload);

    file_unref(upload->slice.file);
    if (upload->damaged && partition != NULL) {
        partition_log_suspect(partition->log, upload->entry.end_offset - 1);
    }
    if (status != STATUS_OK) {
        upload_end(task, status);
        return;
    }
    upload->next.end_offset = upload->entry.base_offset; /* it differs only if the first batch begins below the start */
    manifest_append(&upload->next, &upload->entry);
    upload->advanced(upload, upload->entry.base_offset);
    upload_continue(upload);
}

/* Where the piece that begins at `offset` is to end, so that it is an object of the previous copy; 0: anywhere. Were
 * the last object stored again with the new records, every retained copy would have its own. */
static int64_t upload_piece_end(const struct copy_upload *upload, int64_t offset)
{
    const struct object_list *objects = &upload->previous.objects;
    const uint32_t first = object_list_find(objects, offset);
    uint64_t bytes = 0;

    if (upload->retention_ms == 0 || first == objects->count) {
        return 0;
    }
    for (uint32_t i = first; i < objects->count && (bytes += objects->entries[i].bytes) <= COPY_OBJECT_BYTES; i++) {
        if (i - first + 1 == COPY_MERGE_OBJECTS) {
            return objects->entries[i].end_offset;
        }
    }
    return objects->entries[first].end_offset;
}

/* Finds the next piece of the log, and describes it in `entry`. END: there is none. */
static enum status upload_read(struct copy_upload *upload, const struct partition *partition)
{
    const int64_t purged_end = partition_log_purged_end(partition->log);

    /* Retention has overtaken the copy, or compaction has purged a tombstone or marker that the copied part needs. */
    if (partition_log_start_offset(partition->log) > upload->next.end_offset ||
        (purged_end != upload->purged_end && purged_end > upload->next.end_offset)) {
        upload_rewind(upload, partition);
    }
    const int64_t offset = upload->next.end_offset;
    const struct partition_read read = {.offset = offset,
                                        .end = partition->high_watermark,
                                        .offset_stop = upload_piece_end(upload, offset),
                                        .bytes_max = COPY_OBJECT_BYTES};
    const enum status status =
        offset < read.end ? partition_read(partition, &read, &upload->cold, &upload->slice) : STATUS_END;
    const bool found = status == STATUS_OK && upload->slice.file != NULL;

    if (!found && status != STATUS_OK && status != STATUS_END) {
        return status;
    }
    upload->last = !found || upload->slice.next_offset >= read.end;
    if (upload->last) {
        upload_note_undecided(upload, partition);
    }
    if (!found) {
        return STATUS_END;
    }
    upload->entry = (struct object_entry){
        .base_offset = upload->slice.first_offset < offset ? upload->slice.first_offset : offset,
        .end_offset = upload->slice.next_offset,
        .uploaded_ms = env_wall_ms(upload->shard->env)};
    upload->entry.name = upload_name(upload, STORE_KIND_DATA, upload->entry.base_offset);
    return STATUS_OK;
}

/* A reused object makes the same trip to a worker as a new one, so that a long log is walked over many turns. */
static enum status upload_no_work(struct store_task *task)
{
    (void)task;
    return STATUS_OK;
}

static void upload_note_last_epoch(struct manifest *copy, const struct partition_log *log)
{
    const int32_t epoch = copy->objects.count > 0 ? partition_log_epoch_of(log, copy->end_offset - 1) : -1;

    if (epoch >= 0) {
        manifest_add_epoch(copy, epoch, copy->end_offset - 1);
    }
}

/* Whether the copy ends with records that the operator has given up by reversing a mirror. */
static bool copy_ends_beyond_cut(const struct manifest *copy, const struct mirror_role *mirror)
{
    return copy->end_offset > mirror->cut_offset && copy->end_offset <= mirror->cut_end &&
           manifest_epoch_of(copy, copy->end_offset - 1) < mirror->cut_epoch;
}

/* Whether the log lacks the copy's offset `last`, or a later leader has used it again. An earlier epoch shows nothing:
 * a replica that has fetched a compacted log does not know where each epoch began. */
static bool log_lacks_records_of(const struct partition_log *log, const struct manifest *copy, int64_t last)
{
    const int32_t epoch = manifest_epoch_of(copy, copy->end_offset - 1);

    return copy->objects.count > 0 && last >= partition_log_start_offset(log) &&
           (last >= partition_log_end_offset(log) || (epoch >= 0 && partition_log_epoch_of(log, last) > epoch));
}

/* Whether a former owner has added records of its own to a history that this log shares. The operator has decided
 * against those by the takeover. A log that began again on an empty disk shares nothing with the copy. */
static bool copy_is_of_former_owner(const struct copy_upload *upload, const struct partition_log *log)
{
    const struct manifest *copy = &upload->previous;
    const int64_t start = partition_log_start_offset(log);
    const int32_t epoch = start < partition_log_end_offset(log) ? partition_log_epoch_of(log, start) : -1;

    return copy->written_ms < tier_ownership_of(upload->shard->image).takeover_ms && epoch >= 0 &&
           epoch <= manifest_epoch_of(copy, copy->end_offset - 1);
}

/* A restore chooses by time, so a copy must not seem older than the previous one, whose leader's clock may have been a
 * little ahead. A clock that was far ahead is not followed. */
static int64_t upload_time(const struct copy_upload *upload)
{
    const int64_t now_ms = env_wall_ms(upload->shard->env);
    /* The newest listed backup may be from before an undelete, and in another folder. */
    const int64_t previous_ms =
        int64_max(upload->previous.written_ms, upload->listed.count > 0 ? upload->listed.copies->written_ms : 0);

    return previous_ms >= now_ms && previous_ms - now_ms < COPY_CLOCK_SKEW_MS ? previous_ms + 1 : now_ms;
}

static void upload_continue(void *context)
{
    struct copy_upload *upload = context;
    const struct partition *partition = upload_partition(upload);
    const enum status status = partition == NULL ? STATUS_CLOSED
                               : upload->last    ? STATUS_END
                                                 : upload_read(upload, partition);

    if (status == STATUS_OK) {
        /* Without compaction, the committed records of one leader epoch never change, and need not be read again. */
        const struct object_entry *same =
            upload->previous_epoch == upload->leader_epoch && !partition->topic->log.compact ? upload_candidate(upload)
                                                                                             : NULL;

        upload->entry = same != NULL ? *same : upload->entry;
        upload_run(upload, same != NULL ? upload_no_work : upload_object_work, upload_object_done);
    } else if (status == STATUS_COLD) {
        partition_read_wait(upload->shard->env, &upload->cold, upload_continue, upload);
    } else if (status == STATUS_END) {
        ASSERT(!upload->erase && upload->next.pages.count == 0 && upload->next.garbage_count == 0);
        upload_note_last_epoch(&upload->next, partition->log);
        upload->next.written_ms = upload_time(upload);
        upload->pinned = tier_is_being_restored(upload->shard->image, upload->partition.topic_id);
        upload_name_manifest(upload);
        upload_run(upload, upload_finish_work, upload_finished);
    } else {
        upload_end(&upload->task,
                   store_fail(&upload->task.call, status, "the local log cannot be read: %s", status_text(status)));
    }
}

static void upload_begun(struct store_task *task, enum status status)
{
    struct copy_upload *upload = CONTAINER_OF(task, struct copy_upload, task);
    const struct partition *partition = upload_partition(upload);

    if (status == STATUS_OK && upload->lost && partition != NULL) {
        backups_note_damage(upload->shard->backups, partition);
        upload->found_loss(upload);
    }
    upload->confirmed = upload->checks_only && !upload->lost;
    upload->lost = false;
    if (status != STATUS_OK || upload->erase || upload->confirmed || partition == NULL) {
        upload_end(task, partition == NULL ? STATUS_CLOSED : status);
        return;
    }
    int64_t needed_end = upload->previous.end_offset;

    upload->distrusts = whole_copy_has_object(&upload->previous, upload->damaged_object);
    if (copy_ends_beyond_cut(&upload->previous, &partition->role.mirror)) {
        needed_end = partition->role.mirror.cut_offset;
        upload->previous_epoch = -1; /* the cut replaces records within one leader epoch */
    }
    upload->before_cut = partition_has_doomed_tail(partition);
    const bool differs = log_lacks_records_of(partition->log, &upload->previous, needed_end - 1);

    upload->lacks_records = differs && !copy_is_of_former_owner(upload, partition->log);
    if (upload->lacks_records && !upload->accepts_loss) {
        upload->lacked_epoch = manifest_epoch_of(&upload->previous, upload->previous.end_offset - 1);
        upload_end(task, store_fail(&task->call, STATUS_TRUNCATED,
                                    "the log has lost records that its backup has, up to offset %lld, so no backup is "
                                    "made for remote.undelete.ms; replace the log by the backup with an undelete or a "
                                    "restore, or keep the log with millrace store repair --accept-loss",
                                    (long long)upload->previous.end_offset - 1));
        return;
    }
    upload_rewind(upload, partition);
    upload_continue(upload);
}

bool copies_may_be_erased(const struct image *image, struct uuid topic_id)
{
    /* Those of a deleted topic belong to its tombstone. */
    return image_topic_by_id(image, topic_id) != NULL && tier_kept_copies_expiry(image, topic_id) < 0 &&
           !image_deletion_is_paused(image) && tier_ownership_of(image).grace_ms == 0 &&
           !tier_is_being_restored(image, topic_id);
}

/* Whether a removal that is still offered may be in a backup of the cluster from which this one was restored. */
static bool upload_inherits_removal(const struct copy_upload *upload)
{
    struct removal listed;

    for (size_t i = 0; tier_removal_at(upload->shard->image, upload->partition, REMOVALS_LISTED, i, &listed); i++) {
        if (listed.listed_ms >= upload->expired_ms && listed.start < listed.end &&
            (upload->history->copy_count == 0 || listed.backup_ms < upload->listed.oldest_ms)) {
            return true;
        }
    }
    return false;
}

static void upload_find_inherited(struct copy_upload *upload)
{
    const struct image *image = upload->shard->image;
    const struct store_location *own = &upload->location;
    struct store_location former;

    for (size_t i = 1; copies_may_be_erased(image, own->topic) && whole_copy_location(image, own, i, &former); i++) {
        const struct store_name folder = store_folder_of_partition(&former);

        if (uuid_equal(former.cluster, own->cluster) ? !uuid_equal(former.topic, own->topic)
                                                     : image_old_cluster_is_gone(image) &&
                                                           !upload_inherits_removal(upload)) {
            buffer_append(&upload->inherited, &folder, sizeof(folder));
        }
    }
}

/* The controller's clock, as of its last backup of the metadata, must have passed the retention too. So one clock that
 * jumps removes no copy early. */
static int64_t upload_expired_ms(const struct copy_upload *upload)
{
    const int64_t now_ms =
        int64_min(env_earliest_ms(upload->shard->env), tier_backup_state_of(upload->shard->image).taken_ms);

    return upload->retention_ms > 0 ? int64_max(now_ms, 0) - upload->retention_ms : INT64_MAX;
}

void copy_upload_start(struct copy_upload *upload)
{
    ASSERT(!upload->running && tier_store(upload->shard) != NULL && (upload->prunes_before || !upload->erase));
    upload->running = true;
    upload->location = (struct store_location){.cluster = tier_cluster_id(upload->shard),
                                               .topic = upload->partition.topic_id,
                                               .partition = upload->partition.index,
                                               .copy = true};
    upload->in_grace = tier_ownership_of(upload->shard->image).grace_ms != 0;
    upload->pinned = tier_is_being_restored(upload->shard->image, upload->partition.topic_id);
    upload->expired_ms = upload_expired_ms(upload);
    upload->may_be_gone_ms =
        upload->retention_ms > 0 ? env_latest_ms(upload->shard->env) - upload->retention_ms : INT64_MAX;
    upload->listed = tier_copy_list(upload->shard->image, upload->partition);
    upload->was_restored = !uuid_is_zero(image_former_cluster_at(upload->shard->image, 0));
    upload_find_inherited(upload);
    upload_run(upload, upload_begin_work, upload_begun);
}

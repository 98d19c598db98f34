/* See archive.h. Its memory is no process' memory. */
#include "tests/sim/tier/archive.h"

#include "common/base/assert.h"
#include "common/base/integers.h"
#include "common/batch/control_record.h"
#include "common/metadata/restore.h"
#include "common/mirror/mirror.h"
#include "common/store/manifest.h"
#include "common/tier/tier.h"
#include "controller/controller.h"
#include "tests/sim/checkers/stored_log.h"
#include "tests/sim/clients/cursor.h"
#include "tests/sim/damage/damage.h"
#include "tests/sim/queues/queue_model.h"
#include "tests/sim/situations.h"
#include "tests/sim/tier/curator.h"
#include "tests/sim/tier/manifest_check.h"
#include "tests/sim/transactions/transfers.h"
#include "tests/sim/world/process.h"
#include "tests/sim/world/store.h"
#include "tests/sim/world/world.h"

#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>

#define NUMBER_SIZE 24

WORKLOAD_SITUATIONS("tier", "tier: pointers committed", "tier: manifest has pages", "tier: object spans leader epochs",
                    "tier: retention deletes uploaded records", "tier: DeleteRecords deletes uploaded records",
                    "tier: pointer recovered after a restore", "tier: upload during a reassignment",
                    "tier: objects removed", "tier: aborted transaction spans objects",
                    "tier: uploaded records expire by time", "tier: transaction open at the remote end");

/* One new pointer of a log. */
struct commit {
    struct archive *archive;
    struct archive_log *log;
    struct tier_pointer pointer;
    struct store_call call;
    struct object_footer footer; /* of the object that is being read, which begins at ... */
    int64_t object_base;
    int64_t aged_ms; /* of that object, as in struct archive_batch */
    int64_t latest_ms;
    int64_t next;   /* the offset after the objects so far; -1: there was none */
    uint64_t bytes; /* of the objects so far */
    bool reversed;  /* it takes the end back to a reversal's cut */
};

/* --- queries --- */

static struct archive_log *archive_log_of(const struct archive *archive, struct uuid topic_id, int32_t partition)
{
    for (size_t i = 0; archive != NULL && i < archive->log_count; i++) {
        if (archive->logs[i].partition == partition && uuid_equal(archive->logs[i].topic_id, topic_id)) {
            return (struct archive_log *)(uintptr_t)&archive->logs[i];
        }
    }
    return NULL;
}

const struct archive_log *archive_find(const struct archive *archive, struct uuid topic_id, int32_t partition)
{
    const struct archive_log *log = archive_log_of(archive, topic_id, partition);

    return log != NULL && log->live ? log : NULL;
}

int64_t archive_end(const struct archive *archive, struct uuid topic_id, int32_t partition)
{
    const struct archive_log *log = archive_find(archive, topic_id, partition);

    return log != NULL ? log->end : 0;
}

bool archive_needs(const struct archive *archive, const char *name)
{
    for (size_t i = 0; archive != NULL && i < archive->log_count; i++) {
        const struct archive_log *log = &archive->logs[i];

        for (size_t k = 0; log->live && k < log->name_count; k++) {
            if (strcmp(log->names[k].text, name) == 0) {
                return true;
            }
        }
    }
    return false;
}

size_t archive_seek(const struct archive_log *log, int64_t offset)
{
    size_t at = log->batch_count;

    while (at > 0 && batch_last_offset(&log->batches[at - 1].header) >= offset) {
        at--;
    }
    return at;
}

uint64_t archive_bytes_from(const struct archive_log *log, int64_t offset)
{
    uint64_t bytes = 0;

    for (size_t i = archive_seek(log, offset); i < log->batch_count; i++) {
        bytes += log->batches[i].bytes.size;
    }
    return bytes;
}

int64_t archive_latest_ms(const struct archive *archive)
{
    const struct sim_world *world = archive->world;
    int64_t latest_ms = 0;

    for (unsigned i = 0; i < world->process_count; i++) {
        latest_ms = int64_max(latest_ms, clock_carried_wall_ms(&world->processes[i]->clock, world->now_ns));
    }
    /* The server that carries a reading forward has a drift of its own. */
    return latest_ms + 1000;
}

static bool archive_checks(const struct archive *archive)
{
    return archive->ledger == NULL || !archive->ledger->rot;
}

/* --- logs --- */

static void log_forget(struct archive_log *log)
{
    for (size_t i = 0; i < log->batch_count; i++) {
        sim_free((void *)(uintptr_t)log->batches[i].bytes.data);
    }
    log->batch_count = 0;
    log->name_count = 0;
    log->start = 0;
    log->end = 0;
    log->live = false;
    log->manifest.text[0] = '\0';
}

/* Makes room for one more of `count` things. */
static void *things_grow(void *things, size_t count, size_t size)
{
    if (count % 64 == 0) {
        things = realloc(things, (count + 64) * size);
        ASSERT(things != NULL);
    }
    return things;
}

static void log_add_name(struct archive_log *log, const struct store_name *name)
{
    log->names = things_grow(log->names, log->name_count, sizeof(*log->names));
    log->names[log->name_count++] = *name;
}

static void log_add_batch(struct archive_log *log, struct archive_batch batch)
{
    uint8_t *copy = sim_alloc(batch.bytes.size);

    memcpy(copy, batch.bytes.data, batch.bytes.size);
    batch.bytes.data = copy;
    log->batches = things_grow(log->batches, log->batch_count, sizeof(*log->batches));
    log->batches[log->batch_count++] = batch;
}

static bool name_begins(const char *name, const char *prefix)
{
    return strncmp(name, prefix, strlen(prefix)) == 0;
}

static struct archive_log *archive_add_log(struct archive *archive, const struct topic_image *topic, int32_t partition)
{
    struct archive_log *log = &archive->logs[archive->log_count];

    ASSERT(archive->log_count < ARCHIVE_LOGS_MAX);
    archive->log_count++;
    *log = (struct archive_log){
        .topic_id = topic_image_id(topic), .partition = partition, .retention_least = -1, .retention_ms_least = -1};
    (void)snprintf(log->topic, sizeof(log->topic), "%.*s", STRING_ARGS(topic_image_name(topic)));
    log->trims = strcmp(log->topic, "trim") == 0 || strcmp(log->topic, "churn") == 0 ||
                 strcmp(log->topic, LEDGER_FOREIGN_PREFIX "dated") == 0 || /* a mirror that --from begins later */
                 strcmp(log->topic, QUEUE_TOPIC) == 0 || name_begins(log->topic, CURATOR_UNDELETED_PREFIX);
    log->lossy = strcmp(log->topic, LEDGER_FOREIGN_PREFIX "lossy") == 0 ||
                 strcmp(log->topic, LEDGER_FOREIGN_PREFIX "unclean") == 0;
    return log;
}

/* --- a new pointer --- */

static bool commit_fail(const struct commit *commit, const char *what, int64_t offset)
{
    sim_fail(commit->archive->world, "%s-%d, pointer %" PRId64 " to %" PRId64 ": %s, at offset %" PRId64 " %s",
             commit->log->topic, commit->log->partition, commit->pointer.start_offset, commit->pointer.end_offset, what,
             offset, commit->call.problem);
    return false;
}

/* `field` is a result of manifest_check.h. */
static bool commit_agrees(const struct commit *commit, const char *field)
{
    if (field != NULL) {
        sim_fail(commit->archive->world, "A7: %s-%d, %s: something is wrong with %s", commit->log->topic,
                 commit->log->partition, commit->log->manifest.text, field);
    }
    return field == NULL;
}

static struct ledger_topic *commit_ledger_topic(const struct commit *commit)
{
    struct ledger *ledger = commit->archive->ledger;

    return ledger != NULL && commit->archive->restored_offset < 0 && strcmp(commit->log->topic, TRANSFERS_TOPIC) != 0
               ? ledger_find(ledger, commit->log->topic_id)
               : NULL;
}

static bool commit_lists_as_aborted(const struct commit *commit, const struct batch_header *header)
{
    bool listed = false;

    for (uint32_t i = 0; i < commit->footer.aborted_count; i++) {
        const struct object_aborted *aborted = &commit->footer.aborted[i];

        listed |= aborted->producer_id == header->producer_id && aborted->first_offset <= header->base_offset &&
                  aborted->last_offset >= header->base_offset;
    }
    return listed;
}

/* Looks back to the producer's previous marker, or to a gap, which may hide that marker. */
static bool commit_check_marker(const struct commit *commit, const struct batch_header *marker, struct bytes bytes)
{
    const struct archive_log *log = commit->log;
    int64_t next = marker->base_offset;
    struct record_iterator records;
    struct control_record control;
    struct record record;

    record_iterator_init(&records, marker,
                         bytes_of(bytes.data + RECORD_BATCH_HEADER_SIZE, bytes.size - RECORD_BATCH_HEADER_SIZE));
    if (record_next(&records, &record) != STATUS_OK || control_record_read(&record, &control) != STATUS_OK) {
        return commit_fail(commit, "A1: a marker cannot be read", next);
    }
    for (size_t i = log->batch_count; i > 0 && batch_last_offset(&log->batches[i - 1].header) + 1 == next; i--) {
        const struct archive_batch *batch = &log->batches[i - 1];
        const bool own = batch->header.producer_id == marker->producer_id;

        if (own && batch->header.control) {
            break;
        }
        next = batch->header.base_offset;
        if (own && next >= commit->pointer.start_offset && batch->aborted != (control.type == CONTROL_ABORT)) {
            return commit_fail(commit, "A6: a footer contradicts the marker of a transaction", next);
        }
        if (own && batch->aborted && next < commit->object_base) {
            sim_reached(commit->archive->world, "tier: aborted transaction spans objects");
        }
    }
    return true;
}

static bool commit_take_batch(const struct commit *commit, const struct batch_header *header, struct bytes batch)
{
    struct archive_log *log = commit->log;
    const size_t at = archive_seek(log, header->base_offset);
    const int64_t expected = at > 0 ? batch_last_offset(&log->batches[at - 1].header) + 1 : 0;
    struct cursor cursor = {.ledger = commit->archive->ledger,
                            .topic = commit_ledger_topic(commit),
                            .partition = log->partition,
                            .offset = header->base_offset,
                            .epoch = -1};

    if (at < log->batch_count) {
        if (commit->reversed) {
            log->batches[at].aborted = commit_lists_as_aborted(commit, header);
            log->batches[at].aged_ms = commit->aged_ms;
        }
        return batch_last_offset(header) < log->batches[at].header.base_offset ||
               bytes_equal(log->batches[at].bytes, batch) ||
               commit_fail(commit, "A2: an uploaded batch has changed", header->base_offset);
    }
    if (header->base_offset > int64_max(expected, commit->pointer.start_offset) && !log->lossy && !log->trims) {
        return commit_fail(commit, "A1: a record is left out", expected);
    }
    if (header->control && batch_has_producer(header) && !commit_check_marker(commit, header, batch)) {
        return false;
    }
    log_add_batch(log,
                  (struct archive_batch){*header, batch, commit_lists_as_aborted(commit, header), commit->aged_ms});
    return cursor.topic == NULL || cursor_take(&cursor, batch, -1);
}

static bool commit_take_batches(struct commit *commit, const struct object_entry *entry, struct bytes batches)
{
    struct batch_header header;
    struct bytes batch;
    int64_t next = entry->base_offset;
    int32_t epoch = -1;

    object_footer_deinit(&commit->footer);
    commit->object_base = entry->base_offset;
    commit->aged_ms = int64_min(entry->max_timestamp, entry->uploaded_ms);
    if (object_footer_load(sim_store_of(commit->archive->store, NULL), &commit->call, entry, &commit->footer) !=
        STATUS_OK) {
        return commit_fail(commit, "A1: a footer cannot be read", next);
    }
    while (batch_next(&batches, &batch) == STATUS_OK) {
        if (!batch_crc_matches(batch) || batch_header_read(batch, &header) != STATUS_OK ||
            (epoch >= 0 && header.base_offset < next) || batch_last_offset(&header) < next ||
            batch_last_offset(&header) >= entry->end_offset) {
            return commit_fail(commit, "A1: a batch is damaged or lies outside its object's offsets", next);
        }
        if (!commit_take_batch(commit, &header, batch)) {
            return false;
        }
        if (epoch >= 0 && header.partition_leader_epoch != epoch) {
            sim_reached(commit->archive->world, "tier: object spans leader epochs");
        }
        next = batch_last_offset(&header) + 1;
        epoch = header.partition_leader_epoch;
    }
    return next == entry->end_offset || commit->log->lossy || commit->log->trims ||
           commit_fail(commit, "A1: an object lacks its last records", next);
}

/* Objects that end at or below `from` are not listed any more. */
static bool commit_take_objects(struct commit *commit, const struct object_list *objects, int64_t from)
{
    struct archive_log *log = commit->log;

    for (uint32_t i = object_list_find(objects, from); i < objects->count; i++) {
        const struct object_entry *entry = &objects->entries[i];
        const struct bytes contents = sim_store_object(commit->archive->store, entry->name.text);
        const bool is_new = entry->end_offset > log->end || commit->archive->restored_offset >= 0 || commit->reversed;

        if (commit->next >= 0 ? entry->base_offset != commit->next
                              : entry->base_offset > commit->pointer.start_offset) {
            return commit_fail(commit, "A1: the objects have a gap or an overlap", entry->base_offset);
        }
        if (contents.size != entry->bytes + entry->index_size) {
            return commit_fail(commit, "A1: a data object is missing", entry->base_offset);
        }
        const struct bytes batches = bytes_of(contents.data, (size_t)entry->bytes);

        if ((is_new && !commit_take_batches(commit, entry, batches)) ||
            !commit_agrees(commit, manifest_check_object(entry, batches, commit->latest_ms))) {
            return false;
        }
        log->first_object_bytes = commit->next < 0 ? entry->bytes : log->first_object_bytes;
        commit->next = entry->end_offset;
        commit->bytes += entry->bytes;
        log_add_name(log, &entry->name);
    }
    return true;
}

static bool commit_take_pages(struct commit *commit, const struct object_list *pages)
{
    bool well = true;

    for (uint32_t i = 0; well && i < pages->count; i++) {
        const struct object_entry *entry = &pages->entries[i];
        struct object_list page;

        if (manifest_page_load(sim_store_of(commit->archive->store, NULL), &commit->call, entry, &page) != STATUS_OK) {
            return commit_fail(commit, "A1: a page cannot be read", entry->base_offset);
        }
        log_add_name(commit->log, &entry->name);
        well = commit_take_objects(commit, &page, entry->base_offset) &&
               commit_agrees(commit, manifest_check_page(entry, &page));
        object_list_deinit(&page);
    }
    if (pages->count > 0) {
        sim_reached(commit->archive->world, "tier: manifest has pages");
    }
    return well;
}

static bool commit_take_manifest(struct commit *commit)
{
    const struct tier_pointer *pointer = &commit->pointer;
    struct archive_log *log = commit->log;
    struct manifest manifest;
    bool well;

    log->name_count = 0;
    commit->latest_ms = archive_latest_ms(commit->archive);
    if (!store_name_set(&log->manifest, pointer->manifest) ||
        manifest_load(sim_store_of(commit->archive->store, NULL), &commit->call, log->manifest.text, &manifest) !=
            STATUS_OK) {
        return commit_fail(commit, "A1: the manifest cannot be read", pointer->start_offset);
    }
    log_add_name(log, &log->manifest);
    well = commit_take_pages(commit, &manifest.pages) && commit_take_objects(commit, &manifest.objects, -1);
    if (well && (manifest.start_offset != pointer->start_offset || manifest.end_offset != pointer->end_offset ||
                 int64_max(commit->next, pointer->start_offset) != pointer->end_offset ||
                 commit->bytes != (uint64_t)pointer->bytes)) {
        well = commit_fail(commit, "A1: the pointer has other offsets or bytes than its objects", commit->next);
    }
    well = well && commit_agrees(commit, manifest_check(&manifest, log, commit->latest_ms)) &&
           commit_agrees(commit, manifest_check_pointer(pointer, &manifest, log));
    if (manifest.open_count > 0) {
        sim_reached(commit->archive->world, "tier: transaction open at the remote end");
    }
    object_footer_deinit(&commit->footer);
    manifest_deinit(&manifest);
    return well;
}

/* The replica that has proposed the pointer; NULL if it does not lead any more. */
static const struct partition *commit_leader(const struct commit *commit, const struct partition_image *row)
{
    const struct partition *leader =
        peek_replica(commit->archive->cluster, row->leader, commit->log->topic_id, commit->log->partition);

    return leader != NULL && leader->role.leader && leader->role.leader_epoch == row->leader_epoch &&
                   partition_end_is_known(leader) && commit->archive->restored_offset < 0
               ? leader
               : NULL;
}

static void commit_check_end(const struct commit *commit, const struct partition *leader)
{
    const int64_t unstable = partition_log_first_unstable(leader->log, leader->high_watermark);
    const int64_t stable = unstable >= 0 ? int64_min(unstable, leader->high_watermark) : leader->high_watermark;

    if (commit->pointer.end_offset > int64_max(stable, commit->pointer.start_offset)) {
        (void)commit_fail(commit, "A2: records are uploaded that are not stable", stable);
    }
}

struct local_sum {
    int64_t from;
    uint64_t bytes;
};

static void local_sum_add(void *context, const struct batch_header *header, struct record_iterator *records)
{
    struct local_sum *sum = context;

    (void)records;
    sum->bytes += header->base_offset >= sum->from ? batch_size(header) : 0;
}

/* Whether the last batch below the new start is older than retention.ms by some clock. */
static bool commit_deletes_by_time(const struct commit *commit)
{
    const struct archive_log *log = commit->log;
    const size_t kept = archive_seek(log, commit->pointer.start_offset);

    return log->retention_ms_least >= 0 && kept > 0 &&
           commit->latest_ms - log->batches[kept - 1].aged_ms > log->retention_ms_least;
}

/* Retention leaves at least retention.bytes, of which some are uploaded and the rest are local. */
static void commit_check_start(const struct commit *commit, const struct partition *leader)
{
    const struct archive_log *log = commit->log;
    const struct ledger_topic *topic = commit_ledger_topic(commit);
    const int64_t start = commit->pointer.start_offset;
    struct local_sum sum = {.from = commit->pointer.end_offset, .bytes = archive_bytes_from(log, start)};

    if (!log->trims && !log->lossy) {
        (void)commit_fail(commit, "A4: records are deleted that are to be kept", log->start);
    } else if (topic != NULL && start <= topic->partitions[log->partition].delete_asked) {
        sim_reached(commit->archive->world, "tier: DeleteRecords deletes uploaded records");
    } else if (commit_deletes_by_time(commit)) {
        sim_reached(commit->archive->world, "tier: uploaded records expire by time");
    } else if (topic != NULL && log->retention_least >= 0 && leader != NULL && start <= log->end &&
               !damage_affects(cluster_damage(commit->archive->cluster), leader->topic->id, leader->index) &&
               partition_log_written_end(leader->log) == partition_log_end_offset(leader->log)) {
        stored_log_walk(commit->archive->cluster, leader->role.leader_id, leader, false, local_sum_add, &sum);
        if (sum.bytes < (uint64_t)log->retention_least) {
            (void)commit_fail(commit, "A4: retention leaves less than retention.bytes", start);
        }
        sim_reached(commit->archive->world, "tier: retention deletes uploaded records");
    }
}

static void commit_check(struct commit *commit, const struct partition_image *row)
{
    struct archive_log *log = commit->log;
    const struct tier_pointer *pointer = &commit->pointer;
    const struct partition *leader = commit_leader(commit, row);
    const bool continues = log->live;

    if (pointer->start_offset < log->start || pointer->end_offset < log->end) {
        (void)commit_fail(commit, "A3: the remote start or end goes back", log->end);
    } else if (commit_take_manifest(commit)) {
        if (leader != NULL && pointer->end_offset > log->end) {
            commit_check_end(commit, leader);
        }
        if (continues && pointer->start_offset > log->start) {
            commit_check_start(commit, leader);
        }
    }
    if (row->adding_count > 0 && pointer->end_offset > log->end) {
        sim_reached(commit->archive->world, "tier: upload during a reassignment");
    }
    sim_reached(commit->archive->world, commit->archive->restored_offset >= 0 && continues
                                            ? "tier: pointer recovered after a restore"
                                            : "tier: pointers committed");
}

/* --- a new image --- */

/* An undeleted partition continues the log of its former id. */
static void log_inherit(struct archive *archive, const struct image *image, struct archive_log *log)
{
    struct uuid former_id;

    for (size_t i = 0; !uuid_is_zero(former_id = tier_former_id_at(image, log->topic_id, i)); i++) {
        const struct archive_log *former = archive_find(archive, former_id, log->partition);

        for (size_t k = 0; former != NULL && k < former->batch_count; k++) {
            log_add_batch(log, former->batches[k]);
        }
        if (former != NULL) {
            log->start = former->start;
            log->end = former->end;
        }
    }
}

static void log_note_retention(const struct archive_log *log, const struct image *image, struct string key,
                               int64_t *least)
{
    const struct string text = image_config(image, CONFIG_TOPIC, string_of(log->topic), key);
    char number[NUMBER_SIZE];
    int64_t limit;

    (void)snprintf(number, sizeof(number), "%.*s", STRING_ARGS(text.size > 0 ? text : STRING("-1")));
    limit = strtoll(number, NULL, 10);
    if (limit >= 0 && (*least < 0 || limit < *least)) {
        *least = limit;
    }
}

/* A reversal may take the remote end back to its cut. The batches below stay as they are, but all objects are read
 * again, because the transactions that are open at the cut are aborted now. */
static void log_follow_reversal(struct commit *commit, const struct image *image)
{
    struct archive_log *log = commit->log;
    const int64_t end = commit->pointer.end_offset;
    struct mirror_partition stored;
    struct mirror_topic topic;

    commit->reversed = end < log->end && mirror_topic_find(image, string_of(log->topic), &topic) &&
                       mirror_partition_find(image, topic.name, log->partition, &stored) && stored.cut_offset == end;
    if (!commit->reversed) {
        return;
    }
    for (const size_t kept = log->start < end ? archive_seek(log, end) : 0; log->batch_count > kept;) {
        const struct archive_batch *batch = &log->batches[--log->batch_count];

        if (topic.cut_epoch >= 0 && batch->header.partition_leader_epoch >= topic.cut_epoch) {
            (void)commit_fail(commit, "A3: a reversal discards a record of the new source", batch->header.base_offset);
        }
        sim_free((void *)(uintptr_t)batch->bytes.data);
    }
    log->start = int64_min(log->start, end);
    log->end = end;
    sim_reached(commit->archive->world, "tier: reversal discards uploaded records");
}

static void archive_look_at_partition(struct archive *archive, const struct image *image,
                                      const struct topic_image *topic, int32_t partition)
{
    struct archive_log *log = archive_log_of(archive, topic_image_id(topic), partition);
    struct commit commit = {.archive = archive, .next = -1};
    struct partition_image row;

    if (log == NULL) {
        log = archive_add_log(archive, topic, partition);
        log_inherit(archive, image, log);
    }
    log_note_retention(log, image, STRING("retention.bytes"), &log->retention_least);
    log_note_retention(log, image, STRING("retention.ms"), &log->retention_ms_least);
    /* A pointer from before a restore may lead to objects that have been deleted since. */
    if (!tier_pointer_find(image, (struct topic_partition){log->topic_id, partition}, &commit.pointer) ||
        commit.pointer.restore_offset != archive->restored_offset ||
        string_is(commit.pointer.manifest, log->manifest.text) || !topic_image_partition(topic, partition, &row)) {
        return;
    }
    commit.log = log;
    log_follow_reversal(&commit, image);
    if (archive_checks(archive)) {
        commit_check(&commit, &row);
    }
    log->live = true;
    log->start = commit.pointer.start_offset;
    log->end = commit.pointer.end_offset;
}

/* Whether the metadata allows the log's objects to be deleted, or has given them to an undeleted topic. A restore may
 * have forgotten the topic, or that it is tiered, and that allows nothing. Topics that trim are exempt, because a
 * restore may bring back an order to erase them. */
static bool log_is_released(const struct archive_log *log, const struct image *image, bool restored)
{
    const struct topic_image *topic = image_topic_by_id(image, log->topic_id);
    struct tier_tombstone tombstone;

    if (tier_tombstone_find(image, log->topic_id, &tombstone)) {
        return tombstone.erasing;
    }
    if (topic == NULL) {
        return !restored || !uuid_is_zero(tier_successor(image, log->topic_id));
    }
    return !restored && !tier_is_enabled(image, topic_image_name(topic));
}

static void archive_look(struct archive *archive, const struct image *image)
{
    archive->image_offset = image_offset(image);
    archive->restored_offset = image_restored_offset(image);
    for (size_t i = 0; i < image_topic_count(image); i++) {
        const struct topic_image *topic = image_topic_at(image, i);
        const int32_t count = tier_is_enabled(image, topic_image_name(topic)) ? topic_image_partition_count(topic) : 0;

        for (int32_t partition = 0; partition < count; partition++) {
            archive_look_at_partition(archive, image, topic, partition);
        }
    }
    for (size_t i = 0; i < archive->log_count; i++) {
        struct archive_log *log = &archive->logs[i];

        if (log->live && log_is_released(log, image, archive->restored_offset >= 0 && !log->trims)) {
            log_forget(log);
        }
    }
}

static void archive_observe(void *context, const struct sim_process *process)
{
    struct archive *archive = context;

    for (unsigned i = 0; i < cluster_controller_count(archive->cluster); i++) {
        const struct controller *controller =
            cluster_controller(archive->cluster, i) == process ? cluster_controller_running(archive->cluster, i) : NULL;
        const struct image *image = controller != NULL ? controller_image(controller) : NULL;

        if (image != NULL && image_offset(image) > archive->image_offset &&
            image_restored_offset(image) >= archive->restored_offset) {
            archive_look(archive, image);
        }
    }
}

/* --- the whole --- */

static void archive_removing(void *context, const char *name)
{
    struct archive *archive = context;
    struct store_key key;

    if (store_name_parse(string_of(name), &key) && key.kind != STORE_KIND_METADATA && !key.location.copy) {
        archive->removed_count++;
        sim_reached(archive->world, "tier: objects removed");
    }
    if (archive_checks(archive) && archive_needs(archive, name)) {
        sim_fail(archive->world, "A5: %s is deleted, and the newest pointer leads to it", name);
    }
}

struct archive *archive_create(struct sim_world *world, struct cluster *cluster, struct sim_store *store,
                               struct ledger *ledger)
{
    struct archive *archive = sim_alloc(sizeof(*archive));

    archive->world = world;
    archive->cluster = cluster;
    archive->store = store;
    archive->ledger = ledger;
    archive->image_offset = -1;
    archive->restored_offset = -1;
    sim_store_watch(store, archive_removing, archive);
    sim_observer_add(world, archive_observe, archive);
    cluster_set_archive(cluster, archive);
    return archive;
}

void archive_destroy(struct archive *archive)
{
    for (size_t i = 0; i < archive->log_count; i++) {
        log_forget(&archive->logs[i]);
        free(archive->logs[i].batches);
        free(archive->logs[i].names);
    }
    sim_free(archive);
}

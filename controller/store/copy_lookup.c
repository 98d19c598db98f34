/* See copy_lookup.h. */
#include "controller/store/copy_lookup.h"

#include "common/base/assert.h"
#include "common/base/integers.h"
#include "common/base/memory.h"
#include "common/tier/copies.h"
#include "common/tier/stored.h"
#include "common/trace/trace.h"
#include "controller/state/tier/final_backup.h"
#include "controller/state/tier/removal_table.h"

/* The partitions whose choices are committed together. */
#define LOOKUPS_AT_ONCE THRESHOLD("store.lookups_at_once", (size_t)64, 1, 2)
#define FENCE_CONTENTS STRING("This topic was undeleted under another id.\n")

struct found_copy {
    struct topic_partition partition;
    struct whole_copy copy;
};

/* The lookup of one partition. Its worker only reads the fields of `lookup` that the caller has set. */
struct lookup_task {
    struct list link;
    struct copy_lookup *lookup;
    struct store_task task;
    struct found_copy found;
};

/* Finds the next partition that waits, from *at on. */
static bool lookup_next(const struct image *image, struct lookup_position *at, struct topic_partition *partition)
{
    const struct topic_image *topic;

    for (; (topic = tier_undeleting_at(image, at->topic)) != NULL; at->topic++, at->partition = 0) {
        while (at->partition < topic_image_partition_count(topic)) {
            *partition = (struct topic_partition){topic_image_id(topic), at->partition++};
            if (tier_undelete_offset(image, *partition) < 0) {
                return true;
            }
        }
    }
    return false;
}

bool copy_lookup_is_due(const struct image *image)
{
    struct topic_partition partition;

    return lookup_next(image, &(struct lookup_position){0}, &partition);
}

/* A leader that has not learnt of the deletion goes on making copies, and would prune the chosen one. It stops when it
 * lists an object of a later epoch. If it has listed before, it keeps its newest copy, and no older one is chosen. */
static enum status lookup_fence(const struct copy_lookup *lookup, const struct store_location *own, struct store *store,
                                struct store_call *call)
{
    struct partition_image row = {0};
    enum status status = STATUS_OK;

    (void)topic_image_partition(image_topic_by_id(lookup->image, own->topic), own->partition, &row);
    struct store_key key = {.kind = STORE_KIND_PAGE, .epoch = row.leader_epoch};

    for (size_t i = 1; status == STATUS_OK && whole_copy_location(lookup->image, own, i, &key.location); i++) {
        if (lookup->fences && uuid_equal(key.location.cluster, own->cluster)) {
            status = store_put_bytes(store, call, store_name_format(&key).text, bytes_of_string(FENCE_CONTENTS));
        }
    }
    /* A store that refuses writes gets no new copies either. */
    return store_status_is_transient(status) ? status : STATUS_OK;
}

/* Narrows the manifest, which is not stored again, to the offsets of a removal. If it has none of them, the partition
 * gets no backup. The replicas find the outcomes of transactions in the rest of the backup. */
static void narrow_to_removal(struct whole_copy *copy, const struct removal *removal)
{
    struct manifest *manifest = &copy->manifest;
    struct object_list *objects = &manifest->objects;
    const int64_t start = int64_max(manifest->start_offset, removal->start);
    const int64_t end = int64_min(manifest->end_offset, removal->end);

    if (start >= end || objects->count == 0) {
        manifest_deinit(manifest);
        *copy = (struct whole_copy){0};
        return;
    }
    const uint32_t first = object_list_find(objects, start);

    objects->count = object_list_find(objects, end - 1) + 1 - first;
    memmove(objects->entries, objects->entries + first, objects->count * sizeof(*objects->entries));
    manifest->open_count = end < manifest->end_offset ? 0 : manifest->open_count;
    manifest->start_offset = start;
    manifest->end_offset = end;
}

/* The time from before which the partition gets its newest backup; 0: any time, or it gets none of a removal. */
static int64_t wanted_before_ms(const struct image *image, struct topic_partition partition)
{
    struct removal removal;

    return tier_restored_removal(image, partition, &removal) ? removal.backup_ms + 1
                                                             : tier_restore_source(image, partition.topic_id).before_ms;
}

/* The leaders of a restored topic's original go on making copies, so they are not fenced. A restore passes over damaged
 * copies, because it replaces nothing, and reports that. */
static enum status lookup_partition(const struct copy_lookup *lookup, struct store *store, struct store_call *call,
                                    struct found_copy *found)
{
    const struct restore_source source = tier_restore_source(lookup->image, found->partition.topic_id);
    const bool restores = !uuid_is_zero(source.topic_id);
    const struct store_location location = {.cluster = lookup->cluster_id,
                                            .topic = restores ? source.topic_id : found->partition.topic_id,
                                            .partition = found->partition.index,
                                            .copy = true};
    const struct rejected_copy rejected = tier_rejected_copy(lookup->image, found->partition);
    const int64_t before_ms = wanted_before_ms(lookup->image, found->partition);
    const struct whole_copy_filter filter = {.strict = !restores,
                                             .before_ms = rejected.written_ms > 0 ? rejected.written_ms : before_ms,
                                             .damaged_object = rejected.object};
    const enum status status = restores ? STATUS_OK : lookup_fence(lookup, &location, store, call);

    found->copy = (struct whole_copy){0};
    if (status != STATUS_OK || (source.of_removal && before_ms == 0)) {
        return status;
    }
    struct removal removal;
    const enum status result = whole_copy_find(store, call, lookup->image, &location, filter, &found->copy);

    if (result == STATUS_OK && tier_restored_removal(lookup->image, found->partition, &removal)) {
        /* A backup that was passed over on the way to the removal's own is no fault of that one. */
        found->copy.skipped = 0;
        narrow_to_removal(&found->copy, &removal);
    }
    return result;
}

static enum status lookup_work(struct store_task *task)
{
    struct lookup_task *one = CONTAINER_OF(task, struct lookup_task, task);

    return lookup_partition(one->lookup, task->store, &task->call, &one->found);
}

/* Damage concerns one partition. Any other failure would probably meet the remaining ones too. */
static bool lookup_goes_on(const struct copy_lookup *lookup)
{
    return lookup->failure == STATUS_OK || store_status_is_damage(lookup->failure);
}

static void lookup_task_done(struct store_task *task, enum status status);

static void lookup_start_tasks(struct copy_lookup *lookup)
{
    struct topic_partition partition;

    while (lookup_goes_on(lookup) && lookup->running < lookup->workers &&
           (lookup->found.size / sizeof(struct found_copy)) + lookup->running < LOOKUPS_AT_ONCE &&
           lookup_next(lookup->image, &lookup->next, &partition)) {
        struct lookup_task *one = memory_alloc(sizeof(*one));

        *one = (struct lookup_task){.lookup = lookup,
                                    .task = {.work = lookup_work, .done = lookup_task_done, .attempts_max = 1},
                                    .found = {.partition = partition}};
        list_append(&lookup->tasks, &one->link);
        lookup->running++;
        store_task_start(&one->task, lookup->env, lookup->store, ENV_LANE_STORE_WRITE);
    }
}

static void lookup_task_done(struct store_task *task, enum status status)
{
    struct lookup_task *one = CONTAINER_OF(task, struct lookup_task, task);
    struct copy_lookup *lookup = one->lookup;

    if (status == STATUS_OK) {
        buffer_append(&lookup->found, &one->found, sizeof(one->found));
    } else {
        manifest_deinit(&one->found.copy.manifest);
    }
    if (status != STATUS_OK && lookup_goes_on(lookup)) {
        lookup->failure = status;
        memcpy(lookup->problem, task->call.problem, sizeof(lookup->problem));
    }
    list_remove(&one->link);
    memory_free(one);
    lookup->running--;
    lookup_start_tasks(lookup);
    if (lookup->running == 0) {
        lookup->done(lookup, lookup->failure);
    }
}

void copy_lookup_start(struct copy_lookup *lookup)
{
    list_init(&lookup->tasks);
    lookup->failure = STATUS_OK;
    lookup_start_tasks(lookup);
    ASSERT(lookup->running > 0);
}

void copy_lookup_cancel(struct copy_lookup *lookup)
{
    if (lookup->running > 0) {
        lookup->failure = STATUS_CLOSED;
        LIST_EACH(link, &lookup->tasks) {
            store_task_cancel(&LIST_ENTRY(link, struct lookup_task, link)->task);
        }
    }
}

/* A manifest that has vanished leaves no trace in the store, but the leader has listed it. */
static bool lists_newer_copy(const struct image *image, struct topic_partition partition, int64_t written_ms)
{
    const struct restore_source source = tier_restore_source(image, partition.topic_id);
    const bool restores = !uuid_is_zero(source.topic_id);
    const struct copy_list list =
        tier_copy_list(image, restores ? (struct topic_partition){source.topic_id, partition.index} : partition);
    struct tier_copy listed;

    if (source.of_removal) {
        return wanted_before_ms(image, partition) - 1 > written_ms;
    }
    return copy_list_choose(&list, restores ? source.before_ms : INT64_MAX, &listed) && listed.written_ms > written_ms;
}

static struct chosen_copy describe_choice(const struct whole_copy *copy, int64_t start_offset, bool passed_over)
{
    const struct manifest *manifest = &copy->manifest;
    struct chosen_copy chosen = {.written_ms = manifest->written_ms,
                                 .skipped = copy->skipped > 0 || passed_over,
                                 .records = manifest->end_offset - int64_max(manifest->start_offset, start_offset),
                                 .bytes = (int64_t)manifest_bytes(manifest)};

    /* After an undelete, transactions that a trim had cut are still listed, although their records may be gone. */
    chosen.undecided = chosen.records > 0 ? (int32_t)manifest->open_count : 0;
    for (int32_t i = 0; i < chosen.undecided && i < UNDECIDED_NAMED_MAX; i++) {
        chosen.producer_ids[i] = manifest->open[i].producer_id;
    }
    return chosen;
}

/* An older backup may have all records of a removal whose own backup is damaged. */
static void note_lost_removal(const struct decision *decision, const struct found_copy *found)
{
    const struct manifest *manifest = &found->copy.manifest;
    const struct topic_partition original = {tier_restore_source(decision->image, found->partition.topic_id).topic_id,
                                             found->partition.index};
    struct removal removal;

    if (tier_restored_removal(decision->image, found->partition, &removal) &&
        manifest->end_offset - manifest->start_offset < removal.end - removal.start) {
        removal_table_note_damage(decision, original, removal);
    }
}

static void lookup_record(const struct decision *decision, const struct found_copy *found)
{
    const struct manifest *manifest = &found->copy.manifest;
    const struct log_start deleted = image_log_start(decision->image, found->partition);
    const struct restored_partition download = {
        .end_offset = manifest->end_offset,
        .first_offset = manifest->objects.count > 0 ? manifest->objects.entries[0].base_offset : manifest->start_offset,
        .copy = string_of(found->copy.name.text)};
    const bool rejected = tier_rejected_copy(decision->image, found->partition).written_ms > 0;
    struct log_start start = deleted;

    /* New records reuse the offsets of deleted ones that the copy does not reach. A restored topic has no deleted
     * records, but may have the log start of a rejected copy. */
    start.offset = rejected ? 0 : int64_min(deleted.offset, manifest->end_offset);
    /* DeleteRecords had cut the copy's first batch, and a restored topic inherits no log start that says so. */
    if (download.first_offset < manifest->start_offset && start.offset < manifest->start_offset) {
        struct partition_image row = {0};

        (void)topic_image_partition(image_topic_by_id(decision->image, found->partition.topic_id),
                                    found->partition.index, &row);
        start = (struct log_start){.offset = manifest->start_offset, .leader_epoch = row.leader_epoch};
    }
    if (start.offset != deleted.offset) {
        record_list_add_log_start(decision->records, decision->arena, found->partition, start);
    }
    const bool passed_over = rejected || lists_newer_copy(decision->image, found->partition, manifest->written_ms);
    const struct chosen_copy chosen = describe_choice(&found->copy, start.offset, passed_over);

    if (passed_over) {
        final_backup_note_damage(decision, found->partition);
        note_lost_removal(decision, found);
    }
    tier_download_store(decision->records, decision->image, found->partition, &download, &chosen);
    trace_info("copy_chosen", T_UUID("topic_id", found->partition.topic_id), T_INT("partition", found->partition.index),
               T_INT("end", manifest->end_offset), T_INT("copied_ms", manifest->written_ms),
               T_UINT("incomplete", found->copy.skipped));
}

void copy_lookup_decide(const struct copy_lookup *lookup, const struct decision *decision)
{
    const struct found_copy *found = (const void *)lookup->found.data;

    for (size_t i = 0; i < lookup->found.size / sizeof(*found); i++) {
        if (tier_undelete_offset(decision->image, found[i].partition) < 0 &&
            tier_rejected_copy(decision->image, found[i].partition).written_ms ==
                tier_rejected_copy(lookup->image, found[i].partition).written_ms) {
            lookup_record(decision, &found[i]);
        }
    }
}

void copy_lookup_deinit(struct copy_lookup *lookup)
{
    struct found_copy *found = (void *)lookup->found.data;

    for (size_t i = 0; i < lookup->found.size / sizeof(*found); i++) {
        manifest_deinit(&found[i].copy.manifest);
    }
    buffer_deinit(&lookup->found);
    image_unref(lookup->image);
}

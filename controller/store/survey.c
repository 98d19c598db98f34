/* Finds what the store holds of each partition, and reports it topic by topic; see survey.h. */
#include "controller/store/survey.h"

#include "common/base/assert.h"
#include "common/base/integers.h"
#include "common/base/memory.h"
#include "common/metadata/acls.h"
#include "common/metadata/restored_partitions.h"
#include "common/store/task.h"
#include "common/tier/copies.h"
#include "common/tier/newest.h"
#include "common/tier/stored.h"
#include "controller/state/restore.h"

#include <inttypes.h>

/* What was found of a partition, or the sums for a topic. */
struct survey_tally {
    int32_t found;   /* partitions with a manifest */
    int32_t lost;    /* partitions that had one, and have no usable one */
    int32_t older;   /* partitions whose newest copy is damaged, so that an older one is used */
    int32_t broken;  /* found partitions whose manifest must be rebuilt from their data objects */
    int64_t missing; /* data objects that a manifest names and the store lacks */
    int64_t offsets;
    uint64_t bytes;
    int64_t written_ms; /* of the newest upload or copy */
    int64_t oldest_ms;  /* of a topic: the least written_ms of its found partitions */
};

/* What the restore needs of a partition. The manifests of all partitions might not fit into memory. */
struct survey_finding {
    struct store_location location;
    bool tiered;
    struct survey_tally tally;
    struct store_name name;      /* of the manifest; the rest is zero without one */
    struct tier_pointer pointer; /* borrows `name` */
    int64_t first_offset;        /* of the manifest's first batch */
};

struct store_survey {
    struct store *store;
    struct store_call call;
    const struct image *image;       /* while the partitions are searched */
    struct survey_finding *findings; /* of all partitions, in the image's order */
    size_t count;
    size_t applied; /* of the findings */
    struct survey_tally topic;
    struct buffer restored; /* lines of the report */
    struct buffer missing;
};

/* One thread's search for one partition. */
struct partition_search {
    struct store *store;
    struct store_call *call;
    struct survey_tally tally;
    struct store_inventory inventory;
    struct store_name name;
    struct manifest manifest;
};

/* A manifest may name the objects of a former cluster or topic id, which are in other folders. */
static enum status survey_count_missing(struct partition_search *search, const struct object_list *objects)
{
    enum status status = STATUS_OK;

    for (uint32_t i = 0; i < objects->count && status == STATUS_OK; i++) {
        const struct object_entry *entry = &objects->entries[i];
        struct store_key key;

        if (entry->end_offset <= search->manifest.start_offset) {
            continue;
        }
        if (store_name_parse(string_of(entry->name.text), &key)) {
            const struct store_name folder = store_folder_of_kind(&key.location, STORE_KIND_DATA);

            if (strcmp(folder.text, search->inventory.folder.text) != 0) {
                status = store_inventory_load(&search->inventory, search->store, search->call, folder.text);
            }
        }
        search->tally.missing += inventory_has_object(&search->inventory, entry) ? 0 : 1;
    }
    return status;
}

static enum status survey_check_objects(struct partition_search *search)
{
    const struct object_list *pages = &search->manifest.pages;
    enum status status = STATUS_OK;

    for (uint32_t i = 0; i < pages->count && status == STATUS_OK; i++) {
        struct object_list page = {0};

        status = manifest_page_load(search->store, search->call, &pages->entries[i], &page);
        if (status == STATUS_OK) {
            status = survey_count_missing(search, &page);
        } else if (store_status_is_damage(status)) {
            search->tally.missing += pages->entries[i].object_count;
            status = STATUS_OK;
        }
        object_list_deinit(&page);
    }
    return status == STATUS_OK ? survey_count_missing(search, &search->manifest.objects) : status;
}

/* Without a usable manifest, the backup's pointer stays if a repair could use the data objects. If no manifest exists
 * at all, they must be complete: a purge erases the manifests first, and what it has left is not to come back. */
static enum status survey_find_data(struct partition_search *search, const struct store_location *location,
                                    const struct tier_pointer *known, bool erased)
{
    const enum status status = store_inventory_load(&search->inventory, search->store, search->call,
                                                    store_folder_of_kind(location, STORE_KIND_DATA).text);
    uint64_t bytes = 0;

    for (size_t i = 0; i < search->inventory.count; i++) {
        const struct inventory_item *item = &search->inventory.items[i];

        bytes += item->size;
        search->tally.written_ms = int64_max(search->tally.written_ms, item->written_ms);
    }
    if (known->bytes > 0 && bytes > (erased ? (uint64_t)known->bytes : 0)) {
        search->tally.found = search->tally.broken = 1;
    } else {
        search->tally = (struct survey_tally){.lost = 1};
    }
    return status;
}

/* The backup's pointer may be up to an interval old. It counts if the partition has no usable manifest of its own:
 * after an undelete or an earlier restore, or because the newest data object is missing. */
static enum status survey_find_tiered(struct partition_search *search, const struct store_location *location,
                                      const struct tier_pointer *known)
{
    enum status status =
        tier_newest_manifest(search->store, search->call, location, &search->name, &search->manifest);
    const bool none = status == STATUS_NOT_FOUND;
    const bool damaged = status == STATUS_CORRUPT;

    if ((none || damaged) && store_name_set(&search->name, known->manifest)) {
        status = manifest_load(search->store, search->call, search->name.text, &search->manifest);
    }
    if (status == STATUS_OK) {
        search->tally.found = 1;
        search->tally.older = damaged || search->manifest.end_offset < known->end_offset ? 1 : 0;
        return survey_check_objects(search);
    }
    if (status == STATUS_UNSUPPORTED || !store_status_is_damage(status)) {
        return status;
    }
    return !none || known->manifest.size > 0 ? survey_find_data(search, location, known, none) : STATUS_OK;
}

static enum status survey_find_copy(struct partition_search *search, const struct image *image,
                                    const struct store_location *location)
{
    struct whole_copy copy;
    const enum status status =
        whole_copy_find(search->store, search->call, image, location, (struct whole_copy_filter){0}, &copy);
    const bool found = copy.name.text[0] != '\0';

    search->name = copy.name;
    search->manifest = copy.manifest;
    search->tally.found = found ? 1 : 0;
    search->tally.older = found && copy.skipped > 0 ? 1 : 0;
    search->tally.lost = !found && copy.skipped > 0 ? 1 : 0;
    return status;
}

static void survey_keep(const struct partition_search *search, const struct tier_pointer *known,
                        struct survey_finding *finding)
{
    const struct manifest *manifest = &search->manifest;
    const struct object_list *newest = manifest->objects.count > 0 ? &manifest->objects : &manifest->pages;

    finding->tally = search->tally;
    if (search->tally.found == 0) {
        return;
    }
    finding->name = search->name;
    if (search->tally.broken > 0) {
        finding->pointer = *known;
        finding->pointer.manifest = string_of(finding->name.text);
    } else {
        finding->pointer = tier_pointer_of(manifest, &finding->name);
        finding->pointer.sequence = manifest->sequence;
        finding->pointer.generation = search->tally.missing > 0 ? TIER_GENERATION_SUSPECT : 0;
        /* Retention and repairs also write the manifest of a tiered partition. */
        finding->tally.written_ms = finding->tiered && newest->count > 0
                                        ? newest->entries[newest->count - 1].uploaded_ms
                                        : manifest->written_ms;
    }
    finding->tally.offsets = finding->pointer.end_offset - finding->pointer.start_offset;
    finding->tally.bytes = (uint64_t)finding->pointer.bytes;
    finding->first_offset =
        manifest->objects.count > 0 ? manifest->objects.entries[0].base_offset : manifest->start_offset;
}

/* On any thread. In a dry run the old cluster may still run, and delete a manifest that was listed: that gives BUSY. */
static enum status survey_search(void *context, size_t index, struct store_call *call)
{
    const struct store_survey *survey = context;
    struct survey_finding *finding = &survey->findings[index];
    const struct store_location *location = &finding->location;
    enum status status = location->copy || finding->tiered ? STATUS_BUSY : STATUS_OK;
    struct tier_pointer known;

    (void)tier_pointer_find(survey->image, (struct topic_partition){location->topic, location->partition}, &known);
    for (int i = 0; i < STORE_ATTEMPTS && status == STATUS_BUSY; i++) {
        struct partition_search search = {.store = survey->store, .call = call};

        status = location->copy ? survey_find_copy(&search, survey->image, location)
                                : survey_find_tiered(&search, location, &known);
        if (status == STATUS_OK) {
            survey_keep(&search, &known, finding);
        }
        manifest_deinit(&search.manifest);
        store_inventory_deinit(&search.inventory);
    }
    return status;
}

static enum status survey_search_all(struct store_survey *survey, const struct backup *backup)
{
    const struct image *image = backup->image;

    survey->image = image;
    survey->findings = memory_alloc_zero(image_partition_count(image) + 1, sizeof(*survey->findings));
    for (size_t i = 0; i < image_topic_count(image); i++) {
        const struct topic_image *topic = image_topic_at(image, i);
        const struct string name = topic_image_name(topic);
        struct survey_finding finding = {
            .location = {.cluster = backup->cluster_id,
                         .topic = topic_image_id(topic),
                         .copy = whole_copy_is_automatic(name) || tier_has_copies(image, topic)},
            .tiered = tier_is_enabled(image, name)};

        for (; finding.location.partition < topic_image_partition_count(topic); finding.location.partition++) {
            survey->findings[survey->count++] = finding;
        }
    }
    return store_for_each(survey->store, &survey->call, survey->count, survey_search, survey);
}

static void survey_add_records(const struct survey_finding *finding, const struct decision *decision,
                               const struct tier_pointer *known, int32_t *leader_epoch)
{
    const struct topic_partition partition = {finding->location.topic, finding->location.partition};
    struct tier_pointer pointer = finding->pointer;
    struct restored_partition restored = {.end_offset = pointer.end_offset, .first_offset = pointer.start_offset};
    struct store_key key = {0};

    (void)!store_name_parse(pointer.manifest, &key);
    *leader_epoch = key.epoch > *leader_epoch ? key.epoch : *leader_epoch;
    if (finding->location.copy) {
        restored.copy = pointer.manifest;
        if (finding->first_offset < pointer.start_offset) {
            /* DeleteRecords has cut the first batch. */
            restored.first_offset = finding->first_offset;
            record_list_add_log_start(decision->records, decision->arena, partition,
                                      (struct log_start){.offset = pointer.start_offset, .leader_epoch = key.epoch});
        }
    } else {
        pointer.sequence = pointer.sequence > known->sequence ? pointer.sequence : known->sequence;
        tier_pointer_store(decision->records, decision->image, partition, &pointer);
    }
    if (restored.end_offset > 0) {
        record_list_add_restored(decision->records, partition, &restored);
    }
}

static void survey_count(struct survey_tally *sum, const struct survey_tally *partition)
{
    if (partition->found > 0) {
        sum->oldest_ms = sum->found > 0 ? int64_min(sum->oldest_ms, partition->written_ms) : partition->written_ms;
    }
    sum->found += partition->found;
    sum->lost += partition->lost;
    sum->older += partition->older;
    sum->broken += partition->broken;
    sum->missing += partition->missing;
    sum->offsets += partition->offsets;
    sum->bytes += partition->bytes;
    sum->written_ms = partition->written_ms > sum->written_ms ? partition->written_ms : sum->written_ms;
}

static void survey_report_topic(struct store_survey *survey, struct string name, int32_t partitions, bool tiered,
                                bool copied)
{
    const struct survey_tally *sum = &survey->topic;
    const int32_t absent = partitions - sum->found - sum->lost;
    char when[SURVEY_TIME_SIZE];

    if (sum->found > 0) {
        buffer_append_format(&survey->restored, "  %.*s: %" PRId64 " offsets, %" PRIu64 " bytes, last %s at %s",
                             STRING_ARGS(name), sum->offsets, sum->bytes, tiered ? "uploaded" : "backed up",
                             survey_time(sum->oldest_ms, when));
        if (sum->written_ms / 1000 != sum->oldest_ms / 1000) {
            buffer_append_format(&survey->restored, " (some partitions as late as %s)",
                                 survey_time(sum->written_ms, when));
        }
        buffer_append_format(&survey->restored, "\n");
    }
    if (!tiered && !copied) {
        buffer_append_format(&survey->missing, "  %.*s: %s\n", STRING_ARGS(name),
                             string_is(name, "__transaction_state")
                                 ? "it is never copied, so transactional producers begin anew"
                                 : "all records: it has neither remote.storage.enable nor remote.backup.enable");
    } else if (absent > 0) {
        buffer_append_format(&survey->missing, "  %.*s: any records of %d of %d partitions, which were never %s\n",
                             STRING_ARGS(name), (int)absent, (int)partitions, tiered ? "uploaded" : "backed up");
    }
    if (sum->lost > 0) {
        buffer_append_format(&survey->missing, "  %.*s: all records of %d of %d partitions (damaged or deleted)\n",
                             STRING_ARGS(name), (int)sum->lost, (int)partitions);
    }
    if (sum->older > 0) {
        buffer_append_format(&survey->missing, "  %.*s: the newest records of %d of %d partitions (damaged)\n",
                             STRING_ARGS(name), (int)sum->older, (int)partitions);
    }
    if (sum->broken > 0) {
        buffer_append_format(&survey->missing,
                             "  %.*s: the manifests of %d of %d partitions, which are not served until millrace store "
                             "repair --accept-loss has rebuilt them\n",
                             STRING_ARGS(name), (int)sum->broken, (int)partitions);
    }
    if (sum->missing > 0) {
        buffer_append_format(&survey->missing,
                             "  %.*s: %" PRId64 " of its objects, so reads of those offsets fail\n",
                             STRING_ARGS(name), sum->missing);
    }
    survey->topic = (struct survey_tally){0};
}

/* The `find` of struct restore_origin. */
static enum status survey_partition(void *context, const struct decision *decision, const struct topic_image *topic,
                                    int32_t index, int32_t *leader_epoch)
{
    struct store_survey *survey = context;
    const struct survey_finding *finding = &survey->findings[survey->applied++];
    const struct topic_partition partition = {topic_image_id(topic), index};
    struct tier_pointer known;
    const bool had_manifest = tier_pointer_find(decision->image, partition, &known);

    ASSERT(uuid_equal(finding->location.topic, partition.topic_id) && finding->location.partition == index);
    if (had_manifest && (finding->location.copy || finding->tally.found == 0)) {
        struct tier_pointer empty;

        tier_pointer_init(&empty);
        empty.sequence = known.sequence + 1;
        tier_pointer_store(decision->records, decision->image, partition, &empty);
    }
    if (image_log_start(decision->image, partition).offset > finding->pointer.end_offset) {
        /* The new records will reuse the offsets of deleted ones that were not restored. */
        struct log_start start = image_log_start(decision->image, partition);

        start.offset = finding->pointer.end_offset;
        record_list_add_log_start(decision->records, decision->arena, partition, start);
    }
    if (finding->tally.found > 0) {
        survey_add_records(finding, decision, &known, leader_epoch);
    }
    survey_count(&survey->topic, &finding->tally);
    if (index + 1 == topic_image_partition_count(topic)) {
        survey_report_topic(survey, topic_image_name(topic), index + 1, finding->tiered, finding->location.copy);
    }
    return STATUS_OK;
}

/* Reports the topic ids below `folder` that the backup does not know. */
static enum status survey_unknown_topics(struct store_survey *survey, const struct image *image, const char *folder)
{
    struct store_inventory topics = {0};
    const enum status status = store_inventory_load_folders(&topics, survey->store, &survey->call, folder);

    for (size_t i = 0; i < topics.count; i++) {
        const char *name = topics.items[i].name.text + strlen(folder);
        const struct string text = {name, strlen(name) - 1};
        struct uuid id;

        if (uuid_parse(text, &id) == STATUS_OK && image_topic_by_id(image, id) == NULL && !tier_was_used(image, id) &&
            uuid_is_zero(tier_successor(image, id))) {
            buffer_append_format(&survey->missing, "  the topic with id %.*s, which the metadata does not know\n",
                                 STRING_ARGS(text));
        }
    }
    store_inventory_deinit(&topics);
    return status;
}

static size_t survey_user_count(const struct image *image)
{
    size_t users = 0;

    for (size_t i = 0; i < image_credential_count(image); i++) {
        if (i == 0 || !string_equal(image_credential_at(image, i)->user, image_credential_at(image, i - 1)->user)) {
            users++;
        }
    }
    return users;
}

static void survey_report(const struct store_survey *survey, const struct backup *backup, int32_t nodes,
                          struct buffer *report)
{
    const struct image *image = backup->image;
    char cluster_id[UUID_TEXT_SIZE + 1];
    char when[SURVEY_TIME_SIZE];

    buffer_append_format(report,
                         "%s has the metadata of cluster %s as of %s:\n"
                         "%zu topics, %zu partitions, %zu users, %zu ACLs.\n\nRestored records:\n%s",
                         survey->store->url, uuid_format(backup->cluster_id, cluster_id),
                         survey_time(backup->taken_ms, when), image_topic_count(image), image_partition_count(image),
                         survey_user_count(image), acl_set_count(image_acls(image)),
                         survey->restored.size == 0 ? "  none\n" : "");
    buffer_append(report, buffer_bytes(&survey->restored).data, survey->restored.size);
    buffer_append_format(report, "\nMissing:\n");
    buffer_append(report, buffer_bytes(&survey->missing).data, survey->missing.size);
    buffer_append_format(
        report,
        "  all records and group offsets after the last upload or backup of their partition\n"
        "  all changes of topics, configs, users, ACLs and quotas after %s, including revocations\n\n"
        "New records reuse the offsets of missing ones. Group offsets are capped at the restored ends.\n"
        "A transaction can return in part, because each partition was uploaded by itself.\n"
        "Replicas are placed when %d nodes run (--nodes). They must start with empty log directories.\n"
        "Retention and compaction are paused until you unset " RESTORE_PAUSE_KEY ". The old cluster's objects\n"
        "are used where they are, and none is deleted until you set " RESTORE_GONE_KEY "=true.\n",
        when, (int)nodes);
}

enum status survey_partitions(struct store *store, struct backup *backup, struct uuid store_id, int32_t nodes,
                              struct buffer *report, struct config_problem *problem)
{
    struct store_survey survey = {.store = store};
    const int32_t old_nodes = image_broker_count(backup->image) > 0 ? (int32_t)image_broker_count(backup->image) : 1;
    const struct restore_origin origin = {.cluster_id = backup->cluster_id,
                                          .store_id = store_id,
                                          .nodes = nodes > 0 ? nodes : old_nodes,
                                          .find = survey_partition,
                                          .context = &survey};
    enum status status = survey_search_all(&survey, backup);

    status = status == STATUS_OK ? restore_detach(&backup->image, &origin) : status;
    if (status == STATUS_OK) {
        status = survey_unknown_topics(&survey, backup->image, store_folder_of_cluster(backup->cluster_id).text);
    }
    if (status == STATUS_OK) {
        status = survey_unknown_topics(&survey, backup->image, store_folder_of_copies(backup->cluster_id).text);
    }
    if (status == STATUS_OK) {
        survey_report(&survey, backup, origin.nodes, report);
    } else {
        config_problem_set(problem, "cannot restore from the store: %s",
                           survey.call.problem[0] != '\0' ? survey.call.problem : status_text(status));
    }
    memory_free(survey.findings);
    buffer_deinit(&survey.restored);
    buffer_deinit(&survey.missing);
    return status;
}

/* The rules of tier.h that do not depend on how the metadata is stored. */
#include "common/tier/tier.h"

#include "common/metadata/acls.h"
#include "common/metadata/topic_name.h"
#include "common/wire/error.h"

#include "wire/incremental_alter_configs.h"

#include <stdlib.h>

bool tier_is_enabled(const struct image *image, struct string topic)
{
    return string_is(image_config(image, CONFIG_TOPIC, topic, STRING("remote.storage.enable")), "true");
}

bool tier_backup_is_enabled(const struct image *image, struct string topic)
{
    return string_is(image_config(image, CONFIG_TOPIC, topic, STRING("remote.backup.enable")), "true") ||
           (tier_backup_is_default(image) && tier_follows_backup_default(image, topic));
}

bool tier_backup_is_default(const struct image *image)
{
    /* The cluster's REPORTED_BACKUP in common/config/cluster/reported_settings.h, which is not below this folder. */
    return image_config(image, CONFIG_BROKER, STRING("reported"), STRING("log.remote.backup.enable")).data != NULL;
}

bool tier_follows_backup_default(const struct image *image, struct string topic)
{
    return !topic_name_internal(topic) && !tier_is_enabled(image, topic) &&
           image_config(image, CONFIG_TOPIC, topic, STRING("remote.backup.enable")).data == NULL;
}

bool tier_has_copies(const struct image *image, const struct topic_image *topic)
{
    const struct string name = topic_image_name(topic);

    return tier_backup_is_enabled(image, name) ||
           (!tier_is_enabled(image, name) && tier_kept_copies_expiry(image, topic_image_id(topic)) >= 0);
}

bool tier_has_objects(const struct image *image, const struct topic_image *topic)
{
    struct topic_partition partition = {topic_image_id(topic), 0};
    const int32_t count = tier_was_used(image, partition.topic_id) ? topic_image_partition_count(topic) : 0;
    struct tier_pointer pointer;

    for (; partition.index < count; partition.index++) {
        if (tier_pointer_find(image, partition, &pointer)) {
            return true;
        }
    }
    return false;
}

bool tier_store_is_needed(const struct image *image)
{
    for (size_t i = 0; i < image_topic_count(image); i++) {
        const struct topic_image *topic = image_topic_at(image, i);

        if (tier_is_enabled(image, topic_image_name(topic)) || tier_has_copies(image, topic) ||
            tier_has_objects(image, topic)) {
            return true;
        }
    }
    return tier_tombstone_count(image) > 0;
}

int64_t tier_undelete_ms(const struct image *image, struct string topic, int64_t setting_ms)
{
    const struct topic_image *found = image_topic_by_name(image, topic);
    const bool copied = found != NULL && tier_has_copies(image, found);

    return copied || tier_is_enabled(image, topic) ? setting_ms : 0;
}

/* --- pointers --- */

bool tier_pointer_equal(const struct tier_pointer *a, const struct tier_pointer *b)
{
    return a->sequence == b->sequence && a->manifest.size == b->manifest.size &&
           (a->manifest.size == 0 || string_equal(a->manifest, b->manifest)) && a->start_offset == b->start_offset &&
           a->end_offset == b->end_offset && a->last_epoch == b->last_epoch && a->bytes == b->bytes &&
           a->max_timestamp == b->max_timestamp && a->first_timestamp == b->first_timestamp &&
           a->garbage_ms == b->garbage_ms && a->restore_offset == b->restore_offset &&
           a->garbage_removed == b->garbage_removed && a->open_count == b->open_count &&
           a->has_producers == b->has_producers && a->generation == b->generation;
}

static bool pointer_is_valid(const struct tier_pointer *pointer)
{
    for (size_t i = 0; i < pointer->manifest.size; i++) {
        if (pointer->manifest.data[i] <= ' ' || pointer->manifest.data[i] > '~' || pointer->manifest.data[0] == '/') {
            return false;
        }
    }
    return pointer->manifest.size <= TIER_NAME_MAX && pointer->sequence > 0 && pointer->start_offset >= 0 &&
           pointer->start_offset <= pointer->end_offset && pointer->last_epoch >= -1 && pointer->bytes >= 0;
}

int16_t tier_pointer_judge(const struct tier_pointer *present, const struct tier_pointer *next, bool enabled)
{
    if (!pointer_is_valid(next)) {
        return ERROR_INVALID_REQUEST;
    }
    if (tier_pointer_equal(present, next)) {
        return ERROR_NONE;
    }
    if (next->sequence - 1 != present->sequence) {
        return ERROR_INVALID_UPDATE_VERSION;
    }
    if (enabled ? present->manifest.size > 0 && next->manifest.size == 0
                : next->manifest.size > 0 && !string_equal(next->manifest, present->manifest)) {
        return ERROR_POLICY_VIOLATION;
    }
    if (enabled && present->manifest.size > 0 &&
        (next->start_offset < present->start_offset ||
         (next->end_offset < present->end_offset && next->generation <= present->generation))) {
        return ERROR_INVALID_REQUEST;
    }
    return ERROR_NONE;
}

/* --- tombstones --- */

/* Rendezvous hashing, so that a node that comes or goes interrupts no other node's work. */
int32_t tier_eraser(const struct image *image, struct uuid topic_id)
{
    uint64_t highest = 0;
    int32_t eraser = -1;

    for (size_t i = 0; i < image_broker_count(image); i++) {
        const struct broker_image *broker = image_broker_at(image, i);
        const uint64_t weight = topic_partition_hash(topic_id, broker->id);

        if (!broker->fenced && weight >= highest) {
            highest = weight;
            eraser = broker->id;
        }
    }
    return eraser;
}

static int compare_newest_first(const void *left, const void *right)
{
    const struct tier_tombstone *a = left;
    const struct tier_tombstone *b = right;

    if (a->deleted_ms != b->deleted_ms) {
        return a->deleted_ms > b->deleted_ms ? -1 : 1;
    }
    return uuid_compare(a->topic_id, b->topic_id);
}

bool tier_tombstone_is_visible(const struct acl_view *rights, struct string name)
{
    return acl_view_allows(rights, ACL_DESCRIBE, ACL_TOPIC, name) ||
           acl_view_allows(rights, ACL_DESCRIBE, ACL_CLUSTER, ACL_CLUSTER_NAME);
}

int32_t tier_tombstones_list(const struct image *image, const struct acl_view *rights, struct arena *arena,
                             struct tier_tombstone **tombstones)
{
    const size_t total = tier_tombstone_count(image);
    struct tier_tombstone *list = arena_need(arena, total + 1, sizeof(*list));
    const bool sees_sizes = acl_view_allows(rights, ACL_DESCRIBE, ACL_CLUSTER, ACL_CLUSTER_NAME);
    int32_t count = 0;

    for (size_t i = 0; i < total; i++) {
        struct tier_tombstone *next = &list[count];

        if (tier_tombstone_at(image, i, next) && tier_tombstone_is_visible(rights, next->name)) {
            next->name = arena_copy_string(arena, next->name);
            next->bytes = sees_sizes ? next->bytes : -1;
            count++;
        }
    }
    qsort(list, (size_t)count, sizeof(*list), compare_newest_first);
    *tombstones = list;
    return count;
}

/* --- changes --- */

const char *tier_operation_name(int8_t operation)
{
    static const char *const names[TIER_OPERATION_COUNT] = {
        "unknown",     "undelete", "purge",        "erase",  "erased", "claim",
        "force_claim", "repair",   "force_repair", "backup", "restore"};

    return names[operation > 0 && operation < TIER_OPERATION_COUNT ? operation : 0];
}

const char *tier_operation_resource(int8_t operation)
{
    return operation == TIER_RESTORE ? "Topic" : operation < TIER_CLAIM ? "DeletedTopic" : "Store";
}

struct tier_change tier_change_of(enum tier_operation operation, struct uuid topic_id)
{
    struct tier_change change;

    tier_change_init(&change);
    change.operation = (int8_t)operation;
    change.topic_id = topic_id;
    return change;
}

void tier_change_request(struct incremental_alter_configs_request *request, struct tier_change *change)
{
    incremental_alter_configs_request_init(request);
    request->tier_change = change;
    request->tier_change_count = 1;
}

struct tier_change_result tier_change_result_of(const struct incremental_alter_configs_response *response)
{
    struct tier_change_result result;

    if (response->tier_result_count > 0) {
        return response->tier_result[0];
    }
    tier_change_result_init(&result);
    result.error_code = ERROR_UNSUPPORTED_VERSION;
    result.error_message = STRING("The server runs a version without tiered storage.");
    return result;
}

int16_t tier_change_error(const void *response)
{
    return tier_change_result_of(response).error_code;
}

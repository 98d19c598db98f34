/* What the store keeps of topics: listing, undeleting and erasing deleted ones, and restoring earlier backups. */
#include "common/runtime/runtime.h"
#include "common/tier/earlier_copies.h"
#include "common/tier/tier.h"
#include "common/wire/error.h"
#include "controller/console/api/handlers.h"
#include "wire/incremental_alter_configs.h"

#define BACKUP_POLL_MS 250

struct deleted_topic_row {
    struct string name;
    struct string id;
    int64_t partitions;
    int64_t messages;
    int64_t remote_bytes;
    int64_t deleted;
    int64_t expires;
    bool erasing;
    bool backup_incomplete;
};

#define DELETED_COLUMN(member, kind, sight)                                                                            \
    {#member, offsetof(struct deleted_topic_row, member), COLUMN_##kind, SIGHT_##sight}

static const struct column deleted_topic_columns[] = {
    DELETED_COLUMN(name, NAME, USER),
    DELETED_COLUMN(id, TEXT, USER),
    DELETED_COLUMN(partitions, COUNT, USER),
    DELETED_COLUMN(messages, COUNT, USER),
    DELETED_COLUMN(remote_bytes, COUNT, USER),
    DELETED_COLUMN(deleted, COUNT, USER),
    DELETED_COLUMN(expires, COUNT, USER),
    DELETED_COLUMN(erasing, BOOL, USER),
    DELETED_COLUMN(backup_incomplete, BOOL, USER),
    {0},
};

void list_deleted_topics(struct request *request)
{
    static const struct row_type type = {.size = sizeof(struct deleted_topic_row), .columns = deleted_topic_columns};
    struct table *table = table_create(request->scratch, &type);
    struct tier_tombstone *tombstones = NULL;
    const int32_t count = tier_tombstones_list(request->loop.image, request->viewer.acls, request->arena, &tombstones);

    for (int32_t i = 0; i < count; i++) {
        char *id = arena_need(request->arena, UUID_TEXT_SIZE + 1, 1);

        table_add(table, &(struct deleted_topic_row){.name = tombstones[i].name,
                                                     .id = string_of(uuid_format(tombstones[i].topic_id, id)),
                                                     .partitions = tombstones[i].partition_count,
                                                     .messages = tombstones[i].records,
                                                     .remote_bytes = tombstones[i].bytes,
                                                     .deleted = tombstones[i].deleted_ms,
                                                     .expires = tombstones[i].expires_ms,
                                                     .erasing = tombstones[i].erasing,
                                                     .backup_incomplete = tombstones[i].backup_incomplete});
    }
    respond_list(request, table, STRING_NULL);
}

static struct outcome tier_change_outcome(const void *response)
{
    const struct tier_change_result result = tier_change_result_of(response);

    return (struct outcome){result.error_code, result.error_message};
}

/* The backup of a removal may still be on its way, which send_restore waits for. */
static struct outcome restore_outcome(const void *response)
{
    const struct outcome outcome = tier_change_outcome(response);

    return outcome.code == ERROR_OFFSET_NOT_AVAILABLE ? (struct outcome){ERROR_NONE, STRING_NULL} : outcome;
}

/* NULL if the request has failed. */
static const void *send_tier_change(struct request *request, struct tier_change change, bool validate_only)
{
    const bool restores = change.operation == TIER_RESTORE;
    struct incremental_alter_configs_request body;

    tier_change_request(&body, &change);
    body.validate_only = validate_only;
    return request_change(request,
                          &(struct api_call){API_INCREMENTAL_ALTER_CONFIGS, TIER_REQUEST_VERSION, true, &body,
                                             restores ? restore_outcome : tier_change_outcome},
                          validate_only);
}

static const void *send_restore(struct request *request, struct tier_change change, bool validate_only)
{
    for (int waited_ms = 0;; waited_ms += BACKUP_POLL_MS) {
        const void *response = send_tier_change(request, change, validate_only);
        const struct outcome outcome = response != NULL ? tier_change_outcome(response) : (struct outcome){0};

        if (outcome.code == ERROR_NONE || waited_ms >= CHANGE_TIMEOUT_MS) {
            return response != NULL && request_check(request, outcome.code, outcome.message) ? response : NULL;
        }
        request_pause(request, BACKUP_POLL_MS);
    }
}

/* Applies `change` to the tombstone that the path names. */
static const void *change_tombstone(struct request *request, struct tier_change change)
{
    if (uuid_parse(request->name, &change.topic_id) != STATUS_OK) {
        (void)request_check(request, ERROR_UNKNOWN_TOPIC_ID, STRING_NULL);
    }
    return send_tier_change(request, change, false);
}

/* The undeleted topic, once this controller knows what its partitions return with; until then NULL. */
static const struct topic_image *settled_topic(const struct image *image, struct uuid id)
{
    const struct topic_image *topic = image_topic_by_id(image, id);

    for (int32_t i = 0; topic != NULL && i < topic_image_partition_count(topic); i++) {
        if (tier_undelete_offset(image, (struct topic_partition){id, i}) < 0) {
            return NULL;
        }
    }
    return topic;
}

/* Returns the warning for the partitions' copies, or NULL. */
static const char *write_partitions_without_copy(struct request *request, const struct topic_image *topic)
{
    const char *warning = NULL;
    bool any = false;

    json_name(request->json, "partitions_without_copy");
    json_begin_array(request->json);
    for (int32_t i = 0; i < topic_image_partition_count(topic); i++) {
        const struct topic_partition partition = {topic_image_id(topic), i};
        const struct chosen_copy copy = tier_chosen_copy(request->loop.image, partition);

        if (tier_lacks_copy(request->loop.image, partition)) {
            json_number(request->json, i);
            any = true;
        } else if (copy.skipped) {
            warning = "The topic may lack records, because a newer backup is damaged or incomplete.";
        } else if (copy.undecided > 0 && warning == NULL) {
            warning = "The backup lacks the outcome of transactions that were open, so they count as aborted.";
        }
    }
    json_end_array(request->json);
    return any ? "The topic exists again, but the partitions that have no complete backup are empty." : warning;
}

/*
 * Waits until the partitions' copies are chosen, and writes their faults as members of an open object. If the wait
 * ends first, the warning is `unknown`. It follows `known`, which may be empty.
 */
static void write_copy_faults(struct request *request, struct uuid id, struct string known, const char *unknown)
{
    const struct topic_image *topic;
    const char *fault = NULL;

    do {
        topic = settled_topic(request->loop.image, id);
    } while (topic == NULL && request_retry(request));
    if (topic == NULL) {
        fault = unknown;
    } else if (!tier_is_enabled(request->loop.image, topic_image_name(topic))) {
        fault = write_partitions_without_copy(request, topic);
    }
    if (fault != NULL) {
        known = arena_format(request->arena, "%.*s%s%s", STRING_ARGS(known), known.size > 0 ? " " : "", fault);
    }
    if (known.size > 0) {
        json_member_string(request->json, "warning", known);
    }
}

/* Of the tombstone that the path names; empty if there is none. */
static struct string incomplete_backup_warning(struct request *request)
{
    struct tier_tombstone tombstone;
    struct uuid id;

    if (uuid_parse(request->name, &id) != STATUS_OK || !tier_tombstone_find(request->loop.image, id, &tombstone) ||
        !tombstone.backup_incomplete) {
        return STRING("");
    }
    return arena_format(request->arena, TIER_INCOMPLETE_BACKUP_FORMAT ".", STRING_ARGS(tombstone.name));
}

void undelete_topic(struct request *request)
{
    struct tier_change change = tier_change_of(TIER_UNDELETE, UUID_ZERO);
    const struct string name = body_text(request, "name", TOPIC_NAME_LENGTH_MAX, OPTIONAL);

    change.new_name = name.data != NULL ? name : STRING("");
    change.replication_factor =
        (int16_t)body_integer(request, "replication_factor", (struct bounds){1, INT16_MAX, -1}, OPTIONAL);
    const struct string incomplete = incomplete_backup_warning(request);
    const void *response = change_tombstone(request, change);

    if (response != NULL) {
        json_begin_object(request->json);
        json_member_bool(request->json, "ok", true);
        write_copy_faults(request, tier_change_result_of(response).topic_id, incomplete,
                          "The topic exists again, but whether the store has its records is not known yet. A partition "
                          "without a complete backup returns empty. Repeat the request for the result.");
        json_end_object(request->json);
    }
}

void restore_topic(struct request *request)
{
    const struct topic_image *topic = request_topic(request, request->name, ACL_DESCRIBE);
    struct tier_change change = tier_change_of(TIER_RESTORE, topic != NULL ? topic_image_id(topic) : UUID_ZERO);
    const bool validate_only = body_flag(request, "validate_only");
    const struct string removal = body_text(request, "removal", REMOVAL_NAME_MAX, OPTIONAL);

    change.new_name = body_text(request, "name", TOPIC_NAME_LENGTH_MAX, REQUIRED);
    change.before_ms = body_integer(request, "before_ms", (struct bounds){1, INT64_MAX, 0},
                                    removal.data != NULL ? OPTIONAL : REQUIRED);
    change.removal = removal.data != NULL ? removal : STRING("");
    change.replication_factor =
        (int16_t)body_integer(request, "replication_factor", (struct bounds){1, INT16_MAX, -1}, OPTIONAL);
    change.skip_space_check = body_flag(request, "force");
    /* With an id, a change that is sent again after a lost answer finds the topic that it created. */
    runtime_fill_random(&change.request_id, sizeof(change.request_id));
    change.request_id |= 1;
    const void *response = send_restore(request, change, validate_only);

    if (response == NULL) {
        return;
    }
    const struct tier_change_result result = tier_change_result_of(response);
    const bool listed = result.preview_count > 0 && result.preview->partitions > 0;

    json_begin_object(request->json);
    json_member_bool(request->json, "ok", true);
    json_member_known(request->json, "records", listed ? result.preview->records : -1);
    json_member_known(request->json, "bytes", listed ? result.preview->bytes : -1);
    json_member_known(request->json, "copied_ms", listed && removal.data == NULL ? result.preview->before_ms - 1 : -1);
    json_member_number(request->json, "lost_offsets", listed ? result.preview->lost : 0);
    if (!validate_only) {
        write_copy_faults(request, result.topic_id, STRING(""),
                          "The new topic exists, but whether the store has its records is not known yet. A partition "
                          "without a complete backup stays empty. Check the topic's offsets when it is online.");
    }
    json_end_object(request->json);
}

void purge_topic(struct request *request)
{
    (void)change_tombstone(request, tier_change_of(TIER_PURGE, UUID_ZERO));
    respond_done(request);
}

/* The tombstones of tiered topics: listing, undeleting and erasing them. */
#include "common/tier/tier.h"
#include "common/wire/error.h"
#include "controller/console/api/handlers.h"
#include "wire/incremental_alter_configs.h"

struct deleted_topic_row {
    struct string name;
    struct string id;
    int64_t partitions;
    int64_t messages;
    int64_t remote_bytes;
    int64_t deleted;
    int64_t expires;
    bool erasing;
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
                                                     .erasing = tombstones[i].erasing});
    }
    respond_list(request, table, STRING_NULL);
}

static struct outcome tier_change_outcome(const void *response)
{
    const struct tier_change_result result = tier_change_result_of(response);

    return (struct outcome){result.error_code, result.error_message};
}

/* Applies `change` to the tombstone that the path names. NULL if the request has failed. */
static const void *change_tombstone(struct request *request, struct tier_change change)
{
    struct incremental_alter_configs_request body;

    if (uuid_parse(request->name, &change.topic_id) != STATUS_OK) {
        (void)request_check(request, ERROR_UNKNOWN_TOPIC_ID, STRING_NULL);
    }
    tier_change_request(&body, &change);
    return request_change(
        request,
        &(struct api_call){API_INCREMENTAL_ALTER_CONFIGS, TIER_REQUEST_VERSION, true, &body, tier_change_outcome},
        false);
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

static void write_partitions_without_copy(struct request *request, const struct topic_image *topic)
{
    bool any = false;

    json_name(request->json, "partitions_without_copy");
    json_begin_array(request->json);
    for (int32_t i = 0; i < topic_image_partition_count(topic); i++) {
        if (!tier_undeleted_has_copy(request->loop.image, (struct topic_partition){topic_image_id(topic), i})) {
            json_number(request->json, i);
            any = true;
        }
    }
    json_end_array(request->json);
    if (any) {
        json_member_text(request->json, "warning",
                         "The topic exists again, but the partitions that have no complete copy are empty.");
    }
}

static void respond_undeleted(struct request *request, struct uuid id)
{
    const struct topic_image *topic;

    do {
        topic = settled_topic(request->loop.image, id);
    } while (topic == NULL && request_retry(request));
    json_begin_object(request->json);
    json_member_bool(request->json, "ok", true);
    if (topic == NULL) {
        json_member_text(request->json, "warning",
                         "The topic exists again, but whether the store has its records is not known yet. A partition "
                         "without a complete copy returns empty. Repeat the request for the result.");
    } else if (!tier_is_enabled(request->loop.image, topic_image_name(topic))) {
        write_partitions_without_copy(request, topic);
    }
    json_end_object(request->json);
}

void undelete_topic(struct request *request)
{
    struct tier_change change = tier_change_of(TIER_UNDELETE, UUID_ZERO);
    const struct string name = body_text(request, "name", TOPIC_NAME_LENGTH_MAX, OPTIONAL);

    change.new_name = name.data != NULL ? name : STRING("");
    change.replication_factor =
        (int16_t)body_integer(request, "replication_factor", (struct bounds){1, INT16_MAX, -1}, OPTIONAL);
    const void *response = change_tombstone(request, change);

    if (response != NULL) {
        respond_undeleted(request, tier_change_result_of(response).topic_id);
    }
}

void purge_topic(struct request *request)
{
    (void)change_tombstone(request, tier_change_of(TIER_PURGE, UUID_ZERO));
    respond_done(request);
}

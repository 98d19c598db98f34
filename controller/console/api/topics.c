/* Topics and their partitions. */
#include "common/base/integers.h"
#include "common/config/cluster/change_preview.h"
#include "common/mirror/mirror.h"
#include "common/tier/backup_state.h"
#include "common/tier/earlier_copies.h"
#include "common/wire/error.h"
#include "controller/console/api/handlers.h"
#include "controller/console/sample/clock.h"
#include "wire/create_partitions.h"
#include "wire/create_topics.h"
#include "wire/delete_records.h"
#include "wire/delete_topics.h"

#define OFFSET_HIGH_WATERMARK (-1)

OUTCOME_OF_FIRST(creation_outcome, create_topics_response, topics)
OUTCOME_OF_FIRST(deletion_outcome, delete_topics_response, responses)
OUTCOME_OF_FIRST(growth_outcome, create_partitions_response, results)

void list_topics(struct request *request)
{
    static const char *const truths[] = {"true", "false", NULL};
    const bool internal = query_word(request, "internal", truths) == 0;

    respond_list(request, request_catalog(request)->topics, internal ? STRING_NULL : STRING("external"));
}

void create_topic(struct request *request)
{
    size_t count;
    const struct config_image *settings = body_settings(request, &count);
    struct create_topics_request_topics topic = {
        .name = body_text(request, "name", TOPIC_NAME_LENGTH_MAX, REQUIRED),
        .num_partitions = (int32_t)body_integer(request, "partitions", (struct bounds){1, INT32_MAX, -1}, OPTIONAL),
        .replication_factor =
            (int16_t)body_integer(request, "replication_factor", (struct bounds){1, INT16_MAX, -1}, OPTIONAL),
        .configs = arena_need(request->arena, count + 1, sizeof(*topic.configs))};
    const struct create_topics_request body = {.topics = &topic,
                                               .topics_count = 1,
                                               .timeout_ms = CHANGE_TIMEOUT_MS,
                                               .validate_only = body_flag(request, "validate_only")};

    for (size_t i = 0; i < count; i++) {
        if (settings[i].value.data != NULL) {
            topic.configs[topic.configs_count].name = settings[i].name;
            topic.configs[topic.configs_count++].value = settings[i].value;
        }
    }
    (void)request_change(request, &(struct api_call){API_CREATE_TOPICS, 7, true, &body, creation_outcome},
                         body.validate_only);
    respond_created(request, settings, count);
}

/* Makes the catalog's image the request's, which may be a moment newer, and finds the path's topic in it. */
static const struct topic_image *cataloged_topic(struct request *request, struct topic_config *settings)
{
    request->loop.image = request_catalog(request)->dataset.image;
    topic_settings(request->loop.image, request->service->config, request->name, settings);
    return request_topic(request, request->name, ACL_DESCRIBE);
}

/* The time for an undeletion follows the active controller's rule, on this controller's metadata. */
static void write_topic_tiering(struct request *request, const struct topic_image *topic)
{
    const struct topic_config_sources sources = {
        .image = request->loop.image, .config = request->service->config, .broker_id = -1, .topic = request->name};
    const struct topic_sample *sample = survey_topic(request_catalog(request)->survey, topic);
    const bool shown = sample != NULL && sample->tier != NULL && request->viewer.sight == SIGHT_CLUSTER;

    json_member_number(
        request->json, "undelete_ms",
        tier_undelete_ms(sources.image, sources.topic, topic_config_undelete_ms(&sources)));
    json_member_string(request->json, "upload_problem",
                       shown ? tier_uploads_problem(sample->tier, 1, request->arena) : STRING_NULL);
    if (tier_has_copies(sources.image, topic)) {
        const int64_t retention_ms = topic_config_backup_retention_ms(&sources);
        const struct tier_backup_status backup =
            tier_backup_status_of(sources.image, topic, retention_ms, clock_wall_ms(), request->arena);

        json_name(request->json, "backup");
        tier_backup_status_json(&backup, request->json);
    }
}

void get_topic(struct request *request)
{
    struct topic_config settings;
    const struct topic_image *topic = cataloged_topic(request, &settings);
    char id[UUID_TEXT_SIZE + 1];
    struct mirror_topic mirror;
    struct partition_image first = {0};

    if (topic == NULL) {
        return;
    }
    json_begin_object(request->json);
    json_name(request->json, "topic");
    row_write(&topic_rows,
              table_row(request_catalog(request)->topics, image_topic_lower_bound(request->loop.image, request->name)),
              &request->viewer, request->json);
    json_member_text(request->json, "id", uuid_format(topic_image_id(topic), id));
    (void)topic_image_partition(topic, 0, &first);
    json_member_number(request->json, "min_insync_replicas",
                       partition_image_min_isr(&first, settings.min_insync_replicas));
    json_member_text(request->json, "deletion_warning", internal_topic_loss(request->name));
    (void)mirror_topic_find(request->loop.image, request->name, &mirror);
    json_member_string(request->json, "mirror_link", mirror_is_read_only(mirror.state) ? mirror.link : STRING_NULL);
    write_topic_tiering(request, topic);
    member_operations(request, "operations", ACL_TOPIC, request->name);
    json_end_object(request->json);
}

void delete_topic(struct request *request)
{
    static const char *const truths[] = {"false", "true", NULL};
    struct delete_topics_request_topics topic = {.name = request->name};
    const struct delete_topics_request body = {.topics = &topic,
                                               .topics_count = 1,
                                               .timeout_ms = CHANGE_TIMEOUT_MS,
                                               .purge = query_word(request, "purge", truths) == 1};
    const char *loss = internal_topic_loss(request->name);
    const struct delete_topics_response *response =
        request_change(request, &(struct api_call){API_DELETE_TOPICS, 6, true, &body, deletion_outcome}, false);

    if (!request->failed) {
        json_begin_object(request->json);
        json_member_bool(request->json, "ok", true);
        if (loss != NULL) {
            json_member_text(request->json, "warning", loss);
        }
        if (response->responses->undelete_ms > 0) {
            json_member_number(request->json, "undelete_ms", response->responses->undelete_ms);
            json_member_bool(request->json, "backed_up", response->responses->backed_up);
            json_member_string(request->json, "backup_gap", response->responses->backup_gap);
        }
        json_end_object(request->json);
    }
}

/* NULL if the node leads none of the topic's partitions. */
static struct call *send_deletion(struct request *request, const struct topic_image *topic, int32_t node,
                                  int64_t removal_ms)
{
    const int32_t count = topic_image_partition_count(topic);
    struct delete_records_request *body = arena_need(request->arena, 1, sizeof(*body));
    struct delete_records_request_topics *wanted = arena_need(request->arena, 1, sizeof(*wanted));
    struct partition_image partition;
    size_t led = 0;

    for (int32_t i = 0; i < count; i++) {
        led += topic_image_partition(topic, i, &partition) && partition.leader == node ? 1 : 0;
    }
    if (led == 0) {
        return NULL;
    }
    wanted->name = request->name;
    wanted->partitions = arena_need(request->arena, led, sizeof(*wanted->partitions));
    for (int32_t i = 0; i < count; i++) {
        if (topic_image_partition(topic, i, &partition) && partition.leader == node) {
            wanted->partitions[wanted->partitions_count].partition_index = i;
            wanted->partitions[wanted->partitions_count++].offset = OFFSET_HIGH_WATERMARK;
        }
    }
    *body = (struct delete_records_request){
        .topics = wanted, .topics_count = 1, .timeout_ms = CHANGE_TIMEOUT_MS * 4 / 5, .removal_ms = removal_ms};
    return link_add(request->link, node_server(node), API_DELETE_RECORDS, 2, body);
}

static const char *explain_not_emptied(int16_t error)
{
    switch (error) {
    case ERROR_POLICY_VIOLATION:
        return "A mirror, or a topic whose cleanup.policy is only compact, cannot be emptied.";
    case ERROR_INVALID_TOPIC_EXCEPTION:
        return "An internal topic cannot be emptied.";
    default:
        return "The others may still have their messages; try again.";
    }
}

/* The leaders decide whether the topic may be emptied. */
void empty_topic(struct request *request)
{
    const struct topic_image *topic = request_topic(request, request->name, ACL_DELETE);
    const size_t node_count = image_broker_count(request->loop.image);
    struct call **calls = arena_need(request->arena, node_count + 1, sizeof(struct call *));
    int16_t error = ERROR_LEADER_NOT_AVAILABLE;
    int32_t emptied = 0;
    const int64_t removal_ms = clock_wall_ms();
    struct string removal = STRING_NULL;
    struct string gap = STRING_NULL;

    if (topic == NULL) {
        return;
    }
    for (size_t i = 0; i < node_count; i++) {
        calls[i] = send_deletion(request, topic, image_broker_at(request->loop.image, i)->id, removal_ms);
    }
    link_wait(request->link, CHANGE_TIMEOUT_MS);
    for (size_t i = 0; i < node_count; i++) {
        const struct delete_records_response *response = calls[i] != NULL ? calls[i]->response : NULL;

        if (calls[i] != NULL && response == NULL) {
            error = ERROR_BROKER_NOT_AVAILABLE;
        }
        for (int32_t p = 0; response != NULL && response->topics_count == 1 && p < response->topics->partitions_count;
             p++) {
            const struct delete_records_response_topics_partitions *row = &response->topics->partitions[p];

            if (row->error_code == ERROR_NONE) {
                emptied++;
            } else {
                error = row->error_code;
            }
            removal = row->removal.size > 0 ? row->removal : removal;
            gap = gap.data != NULL ? gap : row->backup_gap;
        }
    }
    if (emptied < topic_image_partition_count(topic)) {
        (void)request_check(request, error,
                            arena_format(request->arena, "%d of %d partitions were emptied. %s", emptied,
                                         topic_image_partition_count(topic), explain_not_emptied(error)));
        return;
    }
    json_begin_object(request->json);
    json_member_bool(request->json, "ok", true);
    if (removal.size > 0) {
        json_member_string(request->json, "removal", removal);
    }
    if (gap.data != NULL) {
        json_member_string(request->json, "backup_gap", gap);
    }
    json_end_object(request->json);
}

void list_partitions(struct request *request)
{
    struct topic_config settings;
    const struct topic_image *topic = cataloged_topic(request, &settings);

    if (topic != NULL) {
        respond_list(request, catalog_partitions(request_catalog(request), topic, settings.min_insync_replicas),
                     STRING_NULL);
    }
}

void add_partitions(struct request *request)
{
    struct create_partitions_request_topics topic = {
        .name = request->name,
        .count = (int32_t)body_integer(request, "count", (struct bounds){1, INT32_MAX, 1}, REQUIRED),
        .assignments_count = -1};
    const struct create_partitions_request body = {
        .topics = &topic,
        .topics_count = 1,
        .timeout_ms = CHANGE_TIMEOUT_MS,
        .validate_only = body_flag(request, "validate_only")};

    (void)request_change(request, &(struct api_call){API_CREATE_PARTITIONS, 3, true, &body, growth_outcome},
                         body.validate_only);
    respond_done(request);
}

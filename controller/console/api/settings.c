/* The settings of topics and nodes. */
#include "common/config/cluster/change_preview.h"
#include "common/config/cluster/setting_scope.h"
#include "common/mirror/mirror.h"
#include "common/tier/status.h"
#include "common/wire/error.h"
#include "controller/console/api/handlers.h"
#include "controller/console/sample/clock.h"
#include "wire/describe_configs.h"
#include "wire/incremental_alter_configs.h"

#define SETTINGS_MAX 200
#define OPERATION_SET 0
#define OPERATION_DELETE 1

OUTCOME_OF_FIRST(description_outcome, describe_configs_response, results)
OUTCOME_OF_FIRST(change_outcome, incremental_alter_configs_response, responses)

struct config_image *body_settings(struct request *request, size_t *count)
{
    const struct json_value *object = json_find(request->body, "settings");
    const struct json_value *member = object != NULL ? object->first : NULL;
    struct config_image *settings;

    *count = value_count(request, object, "settings", JSON_OBJECT, SETTINGS_MAX);
    settings = arena_need(request->arena, *count + 1, sizeof(*settings));
    for (size_t i = 0; i < *count && member != NULL; i++, member = member->next) {
        if (member->name.size == 0 || member->name.size > TEXT_MAX) {
            (void)request_invalid(request, "A setting's name must have 1 to %d bytes.", TEXT_MAX);
        }
        settings[i].name = member->name;
        settings[i].value = value_text(request, member, "A setting's value", INT16_MAX, NULLABLE);
    }
    return settings;
}

static struct setting_row describe_setting(const struct describe_configs_response_results_configs *config,
                                           bool of_topic)
{
    static const char *const sources[] = {
        [TOPIC_CONFIG_FROM_TOPIC] = "topic", [TOPIC_CONFIG_FROM_BROKER] = "node",
        [TOPIC_CONFIG_FROM_BROKER_DEFAULT] = "cluster", [TOPIC_CONFIG_FROM_FILE] = "file",
        [TOPIC_CONFIG_FROM_DEFAULT] = "default"};
    const struct topic_config_definition *definition = of_topic ? topic_config_find(config->name) : NULL;
    const int source = config->config_source > 0 && config->config_source < TOPIC_CONFIG_FROM_DEFAULT
                           ? config->config_source
                           : TOPIC_CONFIG_FROM_DEFAULT;
    struct setting_row row = {.name = config->name,
                              .value = config->value,
                              .source = {string_of(sources[source]), source},
                              .read_only = config->read_only,
                              .sensitive = config->is_sensitive,
                              .documentation = config->documentation};

    for (int32_t i = 0; i < config->synonyms_count; i++) {
        if (config->synonyms[i].source == TOPIC_CONFIG_FROM_DEFAULT &&
            string_equal(config->synonyms[i].name, config->name)) {
            row.standard = config->synonyms[i].value;
        }
    }
    if (definition != NULL) {
        row.standard = string_of(definition->definition.standard);
    }
    return row;
}

static void list_settings(struct request *request, struct server_id server, enum config_resource type,
                          struct string name)
{
    struct describe_configs_request_resources resource = {
        .resource_type = (int8_t)type, .resource_name = name, .configuration_keys_count = -1};
    const struct describe_configs_request body = {
        .resources = &resource, .resources_count = 1, .include_synonyms = true, .include_documentation = true};
    const struct api_call call = {API_DESCRIBE_CONFIGS, 4, false, &body, description_outcome};
    const bool of_mirror =
        type == CONFIG_TOPIC && mirror_topic_is_read_only(request->loop.image, name);
    struct table *table = table_create(request->scratch, &setting_rows);
    const struct describe_configs_response *response;
    struct outcome outcome;

    do {
        response = request_call(request, server, &call);
        if (response == NULL) {
            return;
        }
        outcome = description_outcome(response);
    } while (outcome.code == ERROR_UNKNOWN_TOPIC_OR_PARTITION && request_retry(request));
    if (!request_check(request, outcome.code, outcome.message)) {
        return;
    }
    for (int32_t i = 0; i < response->results->configs_count; i++) {
        struct setting_row row = describe_setting(&response->results->configs[i], type == CONFIG_TOPIC);

        row.mirrored = of_mirror && mirror_config_is_copied(row.name);
        row.cluster_wide = type == CONFIG_BROKER && setting_is_cluster_wide(request->loop.image, row.name);
        table_add(table, &row);
    }
    table->incomplete = server.controller; /* its defaults may differ from those in the nodes' files */
    table_sort(table);
    respond_list(request, table, STRING_NULL);
}

static struct change_preview preview_of(struct request *request, const struct config_image *settings, size_t count)
{
    struct change_preview preview = {.changes = arena_need(request->arena, count + 1, sizeof(*preview.changes)),
                                     .count = count};

    for (size_t i = 0; i < count; i++) {
        preview.changes[i] = (struct setting_change){.name = settings[i].name, .value = settings[i].value};
    }
    return preview;
}

static void respond_preview(struct request *request, const struct change_preview *preview)
{
    if (!request->failed) {
        json_begin_object(request->json);
        json_member_bool(request->json, "ok", true);
        change_preview_json(preview, request->json);
        json_end_object(request->json);
    }
}

void respond_created(struct request *request, const struct config_image *settings, size_t count)
{
    struct change_preview preview = preview_of(request, settings, count);

    preview.type = CONFIG_TOPIC;
    preview.creates = true;
    change_preview_build(&preview, request->arena);
    respond_preview(request, &preview);
}

/* Sizes are those of the last survey, and are shown only to a caller that may describe the cluster. */
static void estimate(struct request *request, struct change_preview *preview)
{
    struct catalog *catalog = request_catalog(request);
    const struct topic_image *topic = image_topic_by_name(request->loop.image, preview->resource);
    const struct topic_image *surveyed = image_topic_by_name(catalog->dataset.image, preview->resource);
    const size_t count = topic != NULL ? (size_t)topic_image_partition_count(topic) : 0;
    const int64_t now_ms = clock_wall_ms();
    const struct offsets_options options = {.start = true,
                                            .end = true,
                                            .by_time = true,
                                            .by_age = true,
                                            .time_ms = now_ms > preview->age_ms ? now_ms - preview->age_ms : 0,
                                            .timeout_ms = CALL_TIMEOUT_MS};
    struct partition_extent *extents = arena_need(request->arena, count + 1, sizeof(*extents));
    struct partition_offsets *found = request_partitions(request, topic);
    const bool tiered = tier_is_enabled(request->loop.image, preview->resource);
    struct table *rows = NULL;

    link_offsets(request->link, options, found, count);
    if (surveyed != NULL && request->viewer.sight == SIGHT_CLUSTER) {
        struct topic_config settings;

        topic_settings(catalog->dataset.image, request->service->config, preview->resource, &settings);
        rows = catalog_partitions(catalog, surveyed, settings.min_insync_replicas);
    }
    for (size_t i = 0; i < count; i++) {
        const struct partition_row *row = rows != NULL && i < rows->count ? table_row(rows, i) : NULL;
        const int64_t kept = found[i].at_time == KAFKA_NO_RECORD ? found[i].end : found[i].at_time;

        extents[i] = (struct partition_extent){found[i].start, found[i].end, kept, UNKNOWN};
        if (row != NULL) {
            extents[i].size = tiered ? tier_whole_bytes(row->remote_bytes, row->pending_bytes) : row->size;
        }
    }
    change_preview_estimate(preview, extents, count, request->arena);
}

/* Unlike request_call, this does not fail the request: what the caller cannot read from `node` is unknown. */
static void build_preview(struct request *request, int32_t node, struct change_preview *preview)
{
    struct describe_configs_request_resources resource = {
        .resource_type = (int8_t)preview->type, .resource_name = preview->resource, .configuration_keys_count = -1};
    const struct describe_configs_request body = {
        .resources = &resource, .resources_count = 1, .include_synonyms = true};

    if (node >= 0) {
        const struct call *sent = link_add(request->link, node_server(node), API_DESCRIBE_CONFIGS, 4, &body);

        link_wait(request->link, CALL_TIMEOUT_MS);
        const struct describe_configs_response *response = sent->response;

        preview->described = response != NULL && response->results_count == 1 ? response->results : NULL;
    }
    change_preview_build(preview, request->arena);
    if (change_preview_needs_estimate(preview)) {
        estimate(request, preview);
    }
    request_note_throttle(request, API_DESCRIBE_CONFIGS);
}

void alter_settings(struct request *request, enum config_resource type, struct string name,
                    const struct config_image *settings, size_t count, bool validate_only)
{
    struct incremental_alter_configs_request_resources resource = {
        .resource_type = (int8_t)type,
        .resource_name = name,
        .configs = arena_need(request->arena, count + 1, sizeof(*resource.configs)),
        .configs_count = (int32_t)count};
    const struct incremental_alter_configs_request body = {
        .resources = &resource, .resources_count = 1, .validate_only = validate_only};

    for (size_t i = 0; i < count; i++) {
        resource.configs[i].name = settings[i].name;
        resource.configs[i].value = settings[i].value;
        resource.configs[i].config_operation = settings[i].value.data != NULL ? OPERATION_SET : OPERATION_DELETE;
    }
    (void)request_change(request, &(struct api_call){API_INCREMENTAL_ALTER_CONFIGS, 1, true, &body, change_outcome},
                         validate_only);
}

/* `node` describes the present values; negative: none can. */
static void change_settings(struct request *request, enum config_resource type, struct string name, int32_t node)
{
    size_t count;
    const struct config_image *settings = body_settings(request, &count);
    const bool validate_only = body_flag(request, "validate_only");
    struct change_preview preview = preview_of(request, settings, count);

    if (json_find(request->body, "settings") == NULL) {
        (void)request_invalid(request, "settings is required.");
    }
    if (request->failed) {
        return;
    }
    preview.type = type;
    preview.resource = name;
    build_preview(request, node, &preview);
    alter_settings(request, type, name, settings, count, validate_only);
    respond_preview(request, &preview);
}

/* A topic's defaults come from the files of the nodes, so a node is asked if one is up. */
void list_topic_settings(struct request *request)
{
    const int32_t node = request_any_node(request);

    if (request_topic(request, request->name, ACL_DESCRIBE_CONFIGS) != NULL) {
        list_settings(request, node >= 0 ? node_server(node) : controller_server_id(request->service->id), CONFIG_TOPIC,
                      request->name);
    }
}

void change_topic_settings(struct request *request)
{
    change_settings(request, CONFIG_TOPIC, request->name, request_any_node(request));
}

/* The registered node that the path names; NULL if the request has failed. */
static const struct broker_image *path_node(struct request *request)
{
    int64_t id;
    const struct broker_image *node =
        decimal_parse(request->name, &id) && id <= INT32_MAX ? image_broker(request->loop.image, (int32_t)id) : NULL;

    if (node == NULL) {
        (void)request_fail(request, 404, "NOT_FOUND", "There is no node %.*s.", STRING_ARGS(request->name));
    }
    return node;
}

void list_node_settings(struct request *request)
{
    const struct broker_image *node = path_node(request);

    if (node != NULL) {
        list_settings(request, node_server(node->id), CONFIG_BROKER, arena_format(request->arena, "%d", node->id));
    }
}

void change_node_settings(struct request *request)
{
    const struct broker_image *node = path_node(request);

    if (node != NULL) {
        change_settings(request, CONFIG_BROKER, arena_format(request->arena, "%d", node->id),
                        node->fenced ? UNKNOWN : node->id);
    }
}

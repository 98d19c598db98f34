/* DescribeConfigs. A topic has every config of the topic table. A node that describes itself has all keys of its own
 * file; of another node, and of the cluster-wide default, only what was set dynamically is known here. */
#include "common/config/cluster/config_describe.h"

#include "common/base/assert.h"
#include "common/config/cluster/broker_logger.h"
#include "common/metadata/dead_letter_owner.h"
#include "common/config/cluster/group_config.h"
#include "common/config/cluster/agreed_retention.h"
#include "common/config/cluster/reported_settings.h"
#include "common/config/cluster/safe_defaults.h"
#include "common/config/controller_config.h"
#include "common/config/node_config.h"
#include "common/metadata/topic_name.h"
#include "common/trace/control.h"
#include "common/wire/error.h"

#include "wire/describe_configs.h"

#include <inttypes.h>
#include <stdlib.h>
#include <string.h>

#define SOURCE_BROKER_LOGGER 6

/* What a topic is that has no configs of its own: every row of the topic table. */
struct plain_topic {
    struct describe_configs_response_results_configs *configs; /* NULL: not needed yet */
    int32_t count;
};

struct description {
    const struct config_describe_options *options;
    const struct describe_configs_request *request;
    const struct describe_configs_request_resources *resource;
    struct describe_configs_response_results *result;
    struct arena *arena;
    struct plain_topic *plain; /* shared by the resources of a request; one for each default of min.insync.replicas */
};

static bool wanted(const struct description *description, struct string name)
{
    const struct describe_configs_request_resources *resource = description->resource;

    for (int32_t i = 0; i < resource->configuration_keys_count; i++) {
        if (string_equal(resource->configuration_keys[i], name)) {
            return true;
        }
    }
    return resource->configuration_keys_count <= 0;
}

static void fail(const struct description *description, enum kafka_error error, struct string text)
{
    description->result->error_code = (int16_t)error;
    description->result->error_message = text;
}

/* The next row of the result, whose array has room for it. */
static struct describe_configs_response_results_configs *add_row(const struct description *description,
                                                                 const struct config_definition *definition)
{
    struct describe_configs_response_results_configs *row =
        &description->result->configs[description->result->configs_count++];

    describe_configs_response_results_configs_init(row);
    row->value = STRING_NULL;
    row->name = string_of(definition->name);
    row->config_type = (int8_t)definition->type;
    row->is_sensitive = definition->type == CONFIG_TYPE_PASSWORD;
    row->read_only = (definition->flags & CONFIG_FLAG_DYNAMIC) == 0;
    row->documentation = description->request->include_documentation ? string_of(definition->doc) : STRING_NULL;
    return row;
}

static void add_synonym(const struct description *description, struct describe_configs_response_results_configs *row,
                        struct topic_config_value value)
{
    row->synonyms[row->synonyms_count++] = (struct describe_configs_response_results_configs_synonyms){
        .name = value.key,
        .value = value.text,
        .source = (int8_t)value.source,
    };
    ASSERT(description->request->include_synonyms);
}

/* Value and source of the row from `values`, strongest first. */
static void set_values(const struct description *description, struct describe_configs_response_results_configs *row,
                       const struct topic_config_value *values, size_t count)
{
    row->config_source = (int8_t)values[0].source;
    if (row->is_sensitive) {
        return;
    }
    row->value = values[0].text;
    if (!description->request->include_synonyms) {
        return;
    }
    row->synonyms = arena_need(description->arena, count, sizeof(*row->synonyms));
    for (size_t i = 0; i < count; i++) {
        add_synonym(description, row, values[i]);
    }
}

/* The rows that the request wants of a topic. */
static void add_topic_rows(const struct description *description, struct string topic)
{
    const struct config_describe_options *options = description->options;
    const struct topic_config_sources sources = {
        .image = options->image, .config = options->config, .broker_id = options->own_id, .topic = topic};

    description->result->configs =
        arena_need(description->arena, topic_config_count(), sizeof(*description->result->configs));
    for (size_t i = 0; i < topic_config_count(); i++) {
        const struct topic_config_definition *definition = topic_config_at(i);
        struct topic_config_value values[TOPIC_CONFIG_VALUES_MAX];
        size_t count;

        if (wanted(description, string_of(definition->definition.name))) {
            count = topic_config_values(&sources, definition, description->arena, values);
            set_values(description, add_row(description, &definition->definition), values, count);
        }
    }
}

/* Most topics of a cluster have few configs of their own or none: thousands of them share their rows. */
static bool is_plain(const struct description *description)
{
    return description->resource->configuration_keys_count <= 0 &&
           image_config_count(description->options->image, CONFIG_TOPIC, description->resource->resource_name) == 0;
}

static void describe_topic(const struct description *description)
{
    const struct string topic = description->resource->resource_name;
    const struct topic_image *found = image_topic_by_name(description->options->image, topic);
    struct partition_image first = {0};

    if (!topic_name_valid(topic)) {
        fail(description, ERROR_INVALID_TOPIC_EXCEPTION, STRING("The topic name is invalid."));
        return;
    }
    if (found == NULL) {
        fail(description, ERROR_UNKNOWN_TOPIC_OR_PARTITION,
             arena_format(description->arena, "Topic %.*s does not exist.", STRING_ARGS(topic)));
        return;
    }
    if (!is_plain(description)) {
        add_topic_rows(description, topic);
        return;
    }
    (void)topic_image_partition(found, 0, &first);
    struct plain_topic *plain = &description->plain[partition_image_min_isr(&first, MIN_ISR_UNSET) - 1];

    if (plain->configs == NULL) {
        add_topic_rows(description, topic);
        *plain = (struct plain_topic){description->result->configs, description->result->configs_count};
    }
    description->result->configs = plain->configs;
    description->result->configs_count = plain->count;
}

static void collect(struct topic_config_value *values, size_t *count, struct string key, struct string text,
                    enum topic_config_source source)
{
    if (text.data != NULL) {
        values[(*count)++] = (struct topic_config_value){.key = key, .text = text, .source = source};
    }
}

/* What the files of the cluster make of a setting in place of the server's own file; null if that counts. */
static struct string agreed_instead(const struct description *description, const struct config_entry *entry)
{
    const struct config_describe_options *options = description->options;
    const char *key = entry->definition->name;
    const struct topic_config_definition *retention = retention_reported_as(key);

    if (retention != NULL && reported_by(options->image, -1)) {
        const struct string own = topic_config_of_file(options->config, retention, description->arena);
        const struct string value = retention_in_effect(options->image, retention, own);

        return string_equal(value, own) ? STRING_NULL : value;
    }
    return entry->source == CONFIG_SOURCE_DEFAULT &&
                   (strcmp(key, REPORTED_MIN_ISR) == 0 || strcmp(key, REPORTED_FACTOR) == 0)
               ? reported_value(options->image, -1, key)
               : STRING_NULL;
}

/* What one key of a node is: set for that node, for all, in the file (only if it is ours), or by default. */
static size_t broker_values(const struct description *description, const struct config_entry *entry, bool own,
                            struct topic_config_value values[4])
{
    const struct image *image = description->options->image;
    const struct string resource = description->resource->resource_name;
    const struct string key = string_of(entry->definition->name);
    size_t count = 0;

    if (resource.size > 0) {
        collect(values, &count, key, image_config(image, CONFIG_BROKER, resource, key), TOPIC_CONFIG_FROM_BROKER);
    }
    collect(values, &count, key, image_config(image, CONFIG_BROKER, STRING(""), key), TOPIC_CONFIG_FROM_BROKER_DEFAULT);
    if (!own) {
        return count;
    }
    const struct string agreed = agreed_instead(description, entry);
    const struct string standard =
        cluster_default(image, description->options->config, entry->definition->name, 0, entry->standard.text);

    if (agreed.data != NULL || entry->source != CONFIG_SOURCE_DEFAULT) {
        collect(values, &count, key, agreed.data != NULL ? agreed : entry->value.text, TOPIC_CONFIG_FROM_FILE);
    }
    collect(values, &count, key, standard, TOPIC_CONFIG_FROM_DEFAULT);
    return count;
}

/* The node id that a BROKER resource names, -1 for the default of all, -2 if it is none. */
static int32_t resource_broker(struct string name)
{
    int64_t id = 0;

    if (name.size == 0) {
        return -1;
    }
    if (name.size > 1 && name.data[0] == '0') {
        return -2; /* a node has one name: what is named twice is told once */
    }
    return config_read_number(name, INT32_MAX, &id) ? (int32_t)id : -2;
}

/* Tools choose their features by this key, or else by metadata.version, whose levels above Kafka's they do not know. */
static const struct config_definition PROTOCOL_VERSION = {
    .name = "inter.broker.protocol.version",
    .type = CONFIG_TYPE_STRING,
    .doc = "The release of Apache Kafka whose protocol this server offers. Setting it has no effect."};

/* What was set for `resource`, the node or all, of Kafka's settings that have no counterpart here, and of the
 * controllers' settings if a node describes them. The former are sensitive, as in Kafka: nothing says whether a key
 * that we do not define holds a secret. No plugin uses internal.*, where the Helm chart keeps its marks. */
static void add_foreign_rows(const struct description *description, struct string resource,
                             enum topic_config_source source)
{
    static const struct config_definition foreign = {
        .name = "", .type = CONFIG_TYPE_PASSWORD, .flags = CONFIG_FLAG_DYNAMIC, .doc = "Has no effect in Millrace."};
    static const struct config_definition internal = {
        .name = "", .type = CONFIG_TYPE_STRING, .flags = CONFIG_FLAG_DYNAMIC, .doc = "Has no effect in Millrace."};
    const struct image *image = description->options->image;
    const size_t count = image_config_count(image, CONFIG_BROKER, resource);

    for (size_t i = 0; i < count; i++) {
        const struct config_image config = image_config_at(image, CONFIG_BROKER, resource, i);
        const struct topic_config_value value = {.key = config.name, .text = config.value, .source = source};
        struct describe_configs_response_results_configs *row;
        const bool weaker = resource.size == 0 && description->resource->resource_name.size > 0 &&
                            image_config(image, CONFIG_BROKER, description->resource->resource_name,
                                         config.name).data != NULL;
        const struct config_definition *of_controllers = config_find(description->options->config, config.name) == NULL
                                                             ? controller_config_dynamic(config.name)
                                                             : NULL;

        if (!weaker && (of_controllers != NULL || node_config_is_idle(config.name)) &&
            wanted(description, config.name)) {
            const struct config_definition *idle = string_is(config.name, PROTOCOL_VERSION.name) ? &PROTOCOL_VERSION
                                                   : string_starts_with(config.name, STRING("internal.")) ? &internal
                                                                                                          : &foreign;

            row = add_row(description, of_controllers != NULL ? of_controllers : idle);
            row->name = config.name;
            set_values(description, row, &value, 1);
        }
    }
}

static void add_protocol_version(const struct description *description)
{
    const struct topic_config_value value = {
        .key = string_of(PROTOCOL_VERSION.name), .text = STRING("4.3-IV0"), .source = TOPIC_CONFIG_FROM_DEFAULT};

    for (int32_t i = 0; i < description->result->configs_count; i++) {
        if (string_equal(description->result->configs[i].name, value.key)) {
            return; /* it was set dynamically */
        }
    }
    if (wanted(description, value.key)) {
        set_values(description, add_row(description, &PROTOCOL_VERSION), &value, 1);
    }
}

static void describe_broker(const struct description *description)
{
    const struct config *config = description->options->config;
    const struct image *image = description->options->image;
    const struct string resource = description->resource->resource_name;
    const int32_t id = resource_broker(resource);
    const bool own = id >= 0 && id == description->options->own_id;

    if (id == -2 || (id >= 0 && !own && image_broker(image, id) == NULL)) {
        fail(description, ERROR_INVALID_REQUEST,
             arena_format(description->arena, "Node %.*s does not exist.", STRING_ARGS(resource)));
        return;
    }
    description->result->configs =
        arena_need(description->arena,
                   config_count(config) + 1 + image_config_count(image, CONFIG_BROKER, resource) +
                       image_config_count(image, CONFIG_BROKER, STRING("")),
                   sizeof(*description->result->configs));
    if (id >= 0) {
        add_foreign_rows(description, resource, TOPIC_CONFIG_FROM_BROKER);
    }
    add_foreign_rows(description, STRING(""), TOPIC_CONFIG_FROM_BROKER_DEFAULT);
    if (own) {
        add_protocol_version(description);
    }
    for (size_t i = 0; i < config_count(config); i++) {
        const struct config_entry *entry = config_at(config, i);
        struct topic_config_value values[4];
        size_t count;

        if (!wanted(description, string_of(entry->definition->name))) {
            continue;
        }
        count = broker_values(description, entry, own, values);
        if (count > 0) {
            set_values(description, add_row(description, entry->definition), values, count);
        } else if (own) {
            add_row(description, entry->definition)->config_source = TOPIC_CONFIG_FROM_DEFAULT;
        }
    }
}

/* Only on request, because tools that copy all of a group's configs could not set these. */
static const struct config_definition OWNER_CONFIGS[] = {
    {.name = GROUP_CONFIG_DEAD_LETTER_OWNER,
     .type = CONFIG_TYPE_STRING,
     .doc = "The dead-letter topic, and the address and the principal of the user who named it."},
    {.name = GROUP_CONFIG_DEAD_LETTER_VERIFIED,
     .type = CONFIG_TYPE_STRING,
     .doc = "Equals " GROUP_CONFIG_DEAD_LETTER_OWNER " if that user had access to the queue's topic."}};

static void add_dead_letter_owner(const struct description *description, struct string group)
{
    const struct image *image = description->options->image;
    struct dead_letter_owner owner;

    for (size_t i = 0; i < ARRAY_COUNT(OWNER_CONFIGS); i++) {
        const struct string key = string_of(OWNER_CONFIGS[i].name);
        const struct topic_config_value value = {
            .key = key, .text = image_config(image, CONFIG_GROUP, group, key), .source = TOPIC_CONFIG_FROM_GROUP};

        if (description->resource->configuration_keys_count > 0 && wanted(description, key) && value.text.size > 0 &&
            dead_letter_owner_find(image, group, &owner)) {
            set_values(description, add_row(description, &OWNER_CONFIGS[i]), &value, 1);
        }
    }
}

/* Of the node's own keys a controller knows the defaults only. */
static void describe_group(const struct description *description)
{
    const struct string group = description->resource->resource_name;

    if (group.size == 0) {
        fail(description, ERROR_INVALID_REQUEST, STRING("The group id must not be empty."));
        return;
    }
    description->result->configs =
        arena_need(description->arena, group_config_count() + ARRAY_COUNT(OWNER_CONFIGS),
                   sizeof(*description->result->configs));
    add_dead_letter_owner(description, group);
    for (size_t i = 0; i < group_config_count(); i++) {
        const struct group_config_definition *definition = group_config_at(i);
        const struct string key = string_of(definition->definition.name);
        const struct string node_key = definition->node_key != NULL ? string_of(definition->node_key) : key;
        const struct config_entry *entry = config_find(description->options->config, node_key);
        struct topic_config_value values[3];
        size_t count = 0;

        if (!wanted(description, key)) {
            continue;
        }
        collect(values, &count, key, image_config(description->options->image, CONFIG_GROUP, group, key),
                TOPIC_CONFIG_FROM_GROUP);
        if (entry != NULL && entry->source != CONFIG_SOURCE_DEFAULT) {
            collect(values, &count, node_key, entry->value.text, TOPIC_CONFIG_FROM_FILE);
        }
        collect(values, &count, node_key, string_of(definition->definition.standard), TOPIC_CONFIG_FROM_DEFAULT);
        set_values(description, add_row(description, &definition->definition), values, count);
    }
}

static void describe_logger(const struct description *description)
{
    static const struct config_definition root = {.name = BROKER_LOGGER_ROOT,
                                                  .type = CONFIG_TYPE_STRING,
                                                  .flags = CONFIG_FLAG_DYNAMIC,
                                                  .doc = "The server's log level, until it restarts."};
    const struct string problem = broker_logger_check_resource(
        description->options->config, description->resource->resource_name, description->arena);

    if (problem.data != NULL) {
        fail(description, ERROR_INVALID_REQUEST, problem);
    } else if (wanted(description, string_of(root.name))) {
        struct describe_configs_response_results_configs *row;

        description->result->configs = arena_need(description->arena, 1, sizeof(*row));
        row = add_row(description, &root);
        row->value = string_of(broker_logger_level_name(trace_level_get()));
        row->config_source = SOURCE_BROKER_LOGGER;
    }
}

static int resources_compare(const void *a, const void *b)
{
    const struct describe_configs_request_resources *x = a;
    const struct describe_configs_request_resources *y = b;

    return x->resource_type != y->resource_type ? x->resource_type - y->resource_type
                                                : string_compare(x->resource_name, y->resource_name);
}

void config_describe_drop_repeated(struct describe_configs_request *request)
{
    int32_t kept = 0;

    if (request->resources_count > 1) {
        qsort(request->resources, (size_t)request->resources_count, sizeof(*request->resources), resources_compare);
    }
    for (int32_t i = 0; i < request->resources_count; i++) {
        if (kept == 0 || resources_compare(&request->resources[kept - 1], &request->resources[i]) != 0) {
            request->resources[kept++] = request->resources[i];
        }
    }
    request->resources_count = kept;
}

size_t config_describe_size(const struct describe_configs_request *request)
{
    size_t size = 0;

    for (int32_t i = 0; i < request->resources_count; i++) {
        const int32_t keys = request->resources[i].configuration_keys_count;

        size += 1 + (keys <= 0 ? topic_config_count() : (size_t)keys);
    }
    return size;
}

void config_describe(const struct config_describe_options *options, const struct describe_configs_request *request,
                     struct arena *arena, struct describe_configs_response *response)
{
    struct plain_topic plain[SAFE_REPLICAS - 1] = {0};

    describe_configs_response_init(response);
    response->results = arena_need(arena, (size_t)request->resources_count, sizeof(*response->results));
    response->results_count = request->resources_count;
    for (int32_t i = 0; i < request->resources_count; i++) {
        const struct description description = {.options = options,
                                                .request = request,
                                                .resource = &request->resources[i],
                                                .result = &response->results[i],
                                                .arena = arena,
                                                .plain = plain};

        describe_configs_response_results_init(description.result);
        description.result->resource_type = description.resource->resource_type;
        description.result->resource_name = description.resource->resource_name;
        switch (description.resource->resource_type) {
        case CONFIG_TOPIC:
            describe_topic(&description);
            break;
        case CONFIG_BROKER:
            describe_broker(&description);
            break;
        case CONFIG_GROUP:
            describe_group(&description);
            break;
        case CONFIG_BROKER_LOGGER:
            describe_logger(&description);
            break;
        default:
            fail(&description, ERROR_INVALID_REQUEST,
                 STRING("Only topic, broker, broker logger and group configs can be described."));
            break;
        }
    }
}

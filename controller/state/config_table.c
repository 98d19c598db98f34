/* Configs of topics and nodes, as decisions. Both requests come down to a list of changes per resource: key, and the
 * value that it is to have, or null to go back to what the layers below say. Only real changes become records. */
#include "controller/state/config_table.h"

#include "common/base/assert.h"
#include "common/client/resolved_letters.h"
#include "common/metadata/dead_letter_owner.h"
#include "common/config/cluster/group_config.h"
#include "common/config/cluster/reported_settings.h"
#include "common/config/cluster/setting_scope.h"
#include "common/config/cluster/topic_config.h"
#include "common/config/controller_config.h"
#include "common/config/node_config.h"
#include "common/config/tls_config.h"
#include "common/metadata/topic_name.h"
#include "controller/state/dead_letter_config.h"
#include "controller/state/mirror/mirror_table.h"
#include "controller/state/nodes/node_settings.h"
#include "controller/state/partitions/eligible_leaders.h"
#include "controller/state/repeats.h"
#include "controller/state/tier/tier_table.h"

#include "wire/alter_configs.h"
#include "wire/incremental_alter_configs.h"

/* Changes of one resource: a topic has fewer configs, and no node needs more. */
#define CHANGES_MAX 256
/* What judging one value may take. */
#define CHANGE_ROOM ((size_t)256 * 1024)

enum operation { OPERATION_SET = 0, OPERATION_DELETE = 1, OPERATION_APPEND = 2, OPERATION_SUBTRACT = 3 };

/* A topic that loses its own min.insync.replicas, and follows the cluster's from now on. */
struct released_topic {
    struct released_topic *next;
    const struct topic_image *topic;
};

/* A request, whichever it is, and the resource of it that is judged. */
struct alteration {
    const struct decision *decision;
    struct topic_policy *policy;
    int8_t type;
    struct string name;
    size_t change_count;
    struct config_image changes[CHANGES_MAX]; /* value null: remove */
    enum kafka_error error;
    struct string text;
    int hints; /* topic_config_unknown; of the whole request */
    struct unsynced_marks marks; /* of the whole request */
    struct released_topic *released; /* likewise */
    int32_t cluster_minimum;         /* the cluster's min.insync.replicas after the request */
};

/* The next resource of the request. */
static void begin(struct alteration *alteration, int8_t type, struct string name)
{
    alteration->type = type;
    alteration->name = name;
    alteration->change_count = 0;
    alteration->error = ERROR_NONE;
    alteration->text = STRING_NULL;
}

static bool fail(struct alteration *alteration, enum kafka_error error, struct string text)
{
    alteration->error = error;
    alteration->text = text;
    return false;
}

/* A node's key that may be changed at any time. Kafka's that have no counterpart here are kept and shown, as they are
 * passed over in files. */
static const struct config_definition *find_node_definition(struct alteration *alteration, struct string key)
{
    struct arena *arena = alteration->decision->arena;
    const struct config_definition *definition = node_config_definition(key);
    const struct config_foreign_key *foreign = config_foreign_find(node_config_schema(), key);
    struct config_definition *made;
    struct string listener;
    const struct string listener_key = config_listener_key(key, &listener);

    if (definition != NULL && (definition->flags & CONFIG_FLAG_DYNAMIC) != 0) {
        return definition;
    }
    if (tls_config_store_key(key, &listener) != NULL) {
        fail(alteration, ERROR_INVALID_CONFIG,
             arena_format(arena, "%.*s cannot be changed while nodes are running: replace the contents of the store, "
                          "which a node reloads by itself within 10 seconds", STRING_ARGS(key)));
        return NULL;
    }
    if (definition != NULL || (foreign == NULL && listener.size > 0 && node_config_definition(listener_key) != NULL)) {
        fail(alteration, ERROR_INVALID_REQUEST,
             arena_format(arena, "%.*s cannot be changed while nodes are running: set it in each node's file, and "
                          "restart the nodes", STRING_ARGS(key)));
        return NULL;
    }
    if (foreign == NULL && config_definition_find(controller_keys.rows, controller_keys.count, key) != NULL) {
        fail(alteration, ERROR_INVALID_CONFIG,
             arena_format(arena, "%.*s cannot be changed at run time: set it in each controller's file, and restart "
                          "the controllers", STRING_ARGS(key)));
        return NULL;
    }
    if (foreign == NULL || foreign->why != NULL) {
        fail(alteration, ERROR_INVALID_CONFIG,
             arena_format(arena, "%.*s: %s", STRING_ARGS(key),
                          foreign != NULL ? foreign->why : "unknown broker config"));
        return NULL;
    }
    made = arena_need(arena, 1, sizeof(*made));
    *made = (struct config_definition){.name = arena_copy_string(arena, key).data, .type = CONFIG_TYPE_STRING};
    return made;
}

/* The key's definition for this type of resource; NULL after failing. */
static const struct config_definition *find_definition(struct alteration *alteration, struct string key)
{
    struct arena *arena = alteration->decision->arena;
    struct config_problem problem;

    if (alteration->type == CONFIG_BROKER) {
        if (alteration->name.size > 0 && setting_is_cluster_wide(alteration->decision->image, key)) {
            fail(alteration, ERROR_INVALID_CONFIG,
                 arena_format(arena, "%.*s cannot be set per node: set it %sfor the whole cluster", STRING_ARGS(key),
                              string_is(key, MIN_INSYNC_REPLICAS) ? "for a topic or " : ""));
            return NULL;
        }
        return controller_config_dynamic(key) != NULL ? controller_config_dynamic(key)
                                                      : find_node_definition(alteration, key);
    }
    if (alteration->type == CONFIG_GROUP) {
        if (group_config_find(key) != NULL) {
            return &group_config_find(key)->definition;
        }
        fail(alteration, ERROR_INVALID_CONFIG,
             arena_format(arena, "%.*s is not a supported group config", STRING_ARGS(key)));
        return NULL;
    }
    if (topic_config_find(key) != NULL) {
        return &topic_config_find(key)->definition;
    }
    topic_config_unknown(key, &alteration->hints, &problem);
    fail(alteration, ERROR_INVALID_CONFIG, arena_copy_string(arena, string_of(problem.text)));
    return NULL;
}

/* Judges the value and notes the change. */
static bool add_value(struct alteration *alteration, const struct config_definition *definition, struct string value)
{
    struct arena *arena = alteration->decision->arena;
    struct config_image *change = &alteration->changes[alteration->change_count];
    struct config_problem problem;
    struct config_value parsed;
    enum status status;

    change->name = string_of(definition->name);
    if (alteration->type == CONFIG_TOPIC) {
        status = topic_config_check(change->name, value, arena, &change->value, &problem);
    } else {
        struct topic_policy *trial = NULL;

        status = config_value_parse(definition, value, arena, &parsed, &problem);
        change->value = parsed.text;
        status = status == STATUS_OK ? topic_policy_add(&trial, *change, &problem) : status;
        topic_policy_destroy(trial);
    }
    if (status != STATUS_OK) {
        return fail(alteration, ERROR_INVALID_CONFIG, arena_copy_string(arena, string_of(problem.text)));
    }
    /* For the group's own dead-letter topic this is the only check. For another, nodes repeat it for each batch. */
    if (alteration->type == CONFIG_GROUP && string_is(change->name, "errors.deadletterqueue.topic.name") &&
        change->value.size > 0) {
        const struct string denial = dead_letter_config_denial(alteration->decision, alteration->name, change->value);

        if (denial.data != NULL) {
            return fail(alteration, ERROR_TOPIC_AUTHORIZATION_FAILED, denial);
        }
    }
    alteration->change_count++;
    return true;
}

/* The list that APPEND and SUBTRACT start from: the effective one. */
static struct string present_list(const struct alteration *alteration, const struct config_definition *definition)
{
    const struct decision *decision = alteration->decision;
    struct string value;

    if (alteration->type == CONFIG_TOPIC) {
        const struct topic_config_sources sources = {
            .image = decision->image, .config = decision->config, .broker_id = -1, .topic = alteration->name};
        struct topic_config_value values[TOPIC_CONFIG_VALUES_MAX];

        topic_config_values(&sources, topic_config_find(string_of(definition->name)), decision->arena, values);
        return values[0].text;
    }
    value = image_config(decision->image, (enum config_resource)alteration->type, alteration->name,
                         string_of(definition->name));
    if (value.data == NULL && alteration->type == CONFIG_BROKER) {
        value = image_config(decision->image, CONFIG_BROKER, STRING(""), string_of(definition->name));
    }
    return value.data != NULL ? value : string_of(definition->standard != NULL ? definition->standard : "");
}

static bool item_in(const struct config_value *list, struct string item)
{
    for (size_t i = 0; i < list->item_count; i++) {
        if (string_equal(list->items[i], item)) {
            return true;
        }
    }
    return false;
}

static void add_item(struct string *list, char *text, struct string item)
{
    if (list->size > 0) {
        text[list->size++] = ',';
    }
    memcpy(text + list->size, item.data, item.size);
    list->size += item.size;
}

/* The list with the items of `value` added or taken away; null after failing. */
static struct string changed_list(struct alteration *alteration, const struct config_definition *definition,
                                  enum operation operation, struct string value)
{
    struct arena *arena = alteration->decision->arena;
    struct config_problem problem;
    const bool resolves = operation == OPERATION_APPEND && strcmp(definition->name, GROUP_CONFIG_RESOLVED_LETTERS) == 0;
    struct config_value present;
    struct config_value items;
    struct string list;
    char *text;

    if (definition->type != CONFIG_TYPE_LIST) {
        fail(alteration, ERROR_INVALID_CONFIG,
             arena_format(arena, "%s is not a list, so it does not support APPEND or SUBTRACT", definition->name));
        return STRING_NULL;
    }
    if (config_value_parse(definition, present_list(alteration, definition), arena, &present, &problem) != STATUS_OK ||
        config_value_parse(definition, value, arena, &items, &problem) != STATUS_OK) {
        fail(alteration, ERROR_INVALID_CONFIG, arena_copy_string(arena, string_of(problem.text)));
        return STRING_NULL;
    }
    text = arena_need(arena, present.text.size + items.text.size + 2, 1);
    list = (struct string){text, 0};
    for (size_t i = 0; i < present.item_count; i++) {
        if (operation == OPERATION_APPEND || !item_in(&items, present.items[i])) {
            add_item(&list, text, present.items[i]);
        }
    }
    for (size_t i = 0; operation == OPERATION_APPEND && i < items.item_count; i++) {
        if (!item_in(&present, items.items[i]) &&
            !(resolves && resolved_letters_repeat(present.text, items.items[i]))) {
            add_item(&list, text, items.items[i]);
        } else if (resolves) {
            /* Of two consoles that resolve the same letter, only one may succeed. */
            fail(alteration, ERROR_INVALID_RECORD_STATE,
                 STRING("This dead letter has already been returned or discarded."));
            return STRING_NULL;
        }
    }
    list = resolves ? dead_letter_config_fit(alteration->decision, alteration->name, list) : list;
    if (list.data == NULL) {
        fail(alteration, ERROR_INVALID_CONFIG,
             STRING("The resolved dead letters are too scattered to list: resolve those between them first, or "
                    "redrive or trim their topic."));
    }
    return list;
}

/* Notes one change of an incremental request; `operation` is as it came. */
static bool add_change(struct alteration *alteration, struct string key, int8_t operation, struct string value)
{
    const struct config_definition *definition;

    if (alteration->change_count == CHANGES_MAX || !decision_has_room(alteration->decision, CHANGE_ROOM)) {
        return fail(alteration, ERROR_INVALID_REQUEST, STRING("Too many configs in one request."));
    }
    for (size_t i = 0; i < alteration->change_count; i++) {
        if (string_equal(alteration->changes[i].name, key)) {
            return fail(alteration, ERROR_INVALID_REQUEST,
                        arena_format(alteration->decision->arena, "%.*s is specified more than once",
                                     STRING_ARGS(key)));
        }
    }
    /* Whether it is set or not, and whether this release knows it or not. */
    if (operation == OPERATION_DELETE) {
        alteration->changes[alteration->change_count++] = (struct config_image){key, STRING_NULL};
        return true;
    }
    definition = find_definition(alteration, key);
    if (definition == NULL) {
        return false;
    }
    if (value.data == NULL) {
        return fail(alteration, ERROR_INVALID_REQUEST,
                    arena_format(alteration->decision->arena,
                                 "%s: a value is required; delete the config to restore the default",
                                 definition->name));
    }
    switch (operation) {
    case OPERATION_SET:
        return add_value(alteration, definition, value);
    case OPERATION_APPEND:
    case OPERATION_SUBTRACT:
        value = changed_list(alteration, definition, (enum operation)operation, value);
        return value.data != NULL && add_value(alteration, definition, value);
    default:
        return fail(alteration, ERROR_INVALID_REQUEST,
                    arena_format(alteration->decision->arena, "Unknown config operation %d.", operation));
    }
}

/* Nodes are named by their id in decimal digits, without sign or leading zeros. NULL if no node has the name. */
static const struct broker_image *named_broker(const struct image *image, struct string name)
{
    int64_t id = 0;

    for (size_t i = 0; i < name.size; i++) {
        if (name.data[i] < '0' || name.data[i] > '9' || (name.data[0] == '0' && name.size > 1)) {
            return NULL;
        }
        id = id * 10 + (name.data[i] - '0');
        if (id > INT32_MAX) {
            return NULL;
        }
    }
    return name.size > 0 ? image_broker(image, (int32_t)id) : NULL;
}

static bool check_resource(struct alteration *alteration, bool repeated)
{
    const struct image *image = alteration->decision->image;
    struct arena *arena = alteration->decision->arena;
    struct string governed = alteration->name;
    const enum acl_resource_type type = acl_resource_of_config(alteration->type, &governed);
    const struct string denial = decision_denial(alteration->decision, ACL_ALTER_CONFIGS, type, governed);

    if (denial.data != NULL) {
        return fail(alteration, acl_denial_error(type), denial);
    }
    if (repeated) {
        return fail(alteration, ERROR_INVALID_REQUEST, STRING("The request contains this resource more than once."));
    }
    switch (alteration->type) {
    case CONFIG_TOPIC:
        if (alteration->name.size == 0) {
            return fail(alteration, ERROR_INVALID_REQUEST, STRING("The topic name must not be empty."));
        }
        if (!topic_name_valid(alteration->name)) {
            return fail(alteration, ERROR_INVALID_TOPIC_EXCEPTION, STRING("The topic name is invalid."));
        }
        if (image_topic_by_name(image, alteration->name) == NULL) {
            return fail(alteration, ERROR_UNKNOWN_TOPIC_OR_PARTITION, STRING("The topic does not exist."));
        }
        return true;
    case CONFIG_BROKER:
        if (alteration->name.size > 0 && named_broker(image, alteration->name) == NULL) {
            return fail(alteration, ERROR_INVALID_REQUEST,
                        arena_format(arena, "Node %.*s does not exist.", STRING_ARGS(alteration->name)));
        }
        return true;
    case CONFIG_BROKER_LOGGER:
        return fail(alteration, ERROR_INVALID_REQUEST,
                    STRING("Send a log level to its server, as the only resource of IncrementalAlterConfigs."));
    case CONFIG_GROUP:
        return alteration->name.size > 0 ||
               fail(alteration, ERROR_INVALID_REQUEST, STRING("The group id must not be empty."));
    default:
        return fail(alteration, ERROR_INVALID_REQUEST,
                    STRING("Only topic, broker and group configs can be altered."));
    }
}

/* The value that the resource will have of its own; null: none. */
static struct string next_value(const struct alteration *alteration, struct string key)
{
    for (size_t i = 0; i < alteration->change_count; i++) {
        if (string_equal(alteration->changes[i].name, key)) {
            return alteration->changes[i].value;
        }
    }
    return image_config(alteration->decision->image, (enum config_resource)alteration->type, alteration->name, key);
}

/* The topic's configs after the change. */
static struct topic_config_sources next_sources(const struct alteration *alteration)
{
    const struct decision *decision = alteration->decision;
    struct config_image *own = arena_need(decision->arena, topic_config_count(), sizeof(*own));
    struct topic_config_sources sources = {.image = decision->image,
                                           .config = decision->config,
                                           .broker_id = -1,
                                           .topic = alteration->name,
                                           .overrides = own};

    for (size_t i = 0; i < topic_config_count(); i++) {
        const struct string key = string_of(topic_config_at(i)->definition.name);
        const struct string value = next_value(alteration, key);

        if (value.data != NULL) {
            own[sources.override_count++] = (struct config_image){key, value};
        }
    }
    return sources;
}

static bool check_tiering(struct alteration *alteration)
{
    const struct decision *decision = alteration->decision;
    bool concerned = tier_is_enabled(decision->image, alteration->name);
    struct string refusal = STRING_NULL;

    for (size_t i = 0; i < alteration->change_count && refusal.data == NULL; i++) {
        concerned |= string_starts_with(alteration->changes[i].name, STRING("remote."));
        if (alteration->type == CONFIG_BROKER) {
            refusal = tier_table_default_refusal(decision, alteration->changes[i]);
        }
    }
    if (alteration->type == CONFIG_TOPIC && concerned) {
        const struct topic_config_sources next = next_sources(alteration);
        const struct topic_image *topic = image_topic_by_name(decision->image, alteration->name);

        refusal = tier_table_config_refusal(decision, &next, topic_image_partition_count(topic));
    }
    return refusal.data == NULL || fail(alteration, ERROR_INVALID_CONFIG, refusal);
}

static bool check_config_policy(struct alteration *alteration)
{
    if (alteration->type != CONFIG_TOPIC || alteration->policy == NULL) {
        return true;
    }
    const struct topic_config_sources next = next_sources(alteration);
    const struct topic_config_sources present = {
        .image = next.image, .config = next.config, .broker_id = -1, .topic = next.topic};
    const struct policy_topic before = {.name = next.topic, .config = policy_config_of_sources, .context = &present};
    const struct policy_topic after = {.name = next.topic, .config = policy_config_of_sources, .context = &next};
    const struct string violation =
        topic_policy_violation(alteration->policy, &before, &after, alteration->decision->arena);

    return violation.data == NULL || fail(alteration, ERROR_POLICY_VIOLATION, violation);
}

/* Judges what the topic will have altogether. Only if that changes: stored values may not have been checked. */
static bool check_agreement(struct alteration *alteration)
{
    struct topic_config_sources sources;
    struct config_problem problem;
    bool changes = topic_is_managed_by_registry(alteration->decision->image, alteration->name);

    if (!check_tiering(alteration) || !check_config_policy(alteration)) {
        return false;
    }
    for (size_t i = 0; i < alteration->change_count; i++) {
        changes |= string_is(alteration->changes[i].name, "min.compaction.lag.ms") ||
                   string_is(alteration->changes[i].name, "max.compaction.lag.ms") ||
                   string_is(alteration->changes[i].name, "cleanup.policy") ||
                   string_starts_with(alteration->changes[i].name, STRING("confluent.")) ||
                   string_is(alteration->changes[i].name, REGISTRY_MANAGED) ||
                   string_is(alteration->changes[i].name, "delivery.headers.enable") ||
                   string_is(alteration->changes[i].name, "errors.deadletterqueue.group.enable");
    }
    if (alteration->type != CONFIG_TOPIC || !changes) {
        return true;
    }
    sources = next_sources(alteration);
    return topic_config_agree(&sources, &problem) == STATUS_OK ||
           fail(alteration, ERROR_INVALID_CONFIG,
                arena_copy_string(alteration->decision->arena, string_of(problem.text)));
}

/* Refuses what a mirror's link would undo, and dead letters that could not be written. Values that stay may be named,
 * as tools do that replace all of a topic's configs. */
static bool check_mirror(struct alteration *alteration)
{
    const struct decision *decision = alteration->decision;

    for (size_t i = 0; i < alteration->change_count; i++) {
        const struct config_image *change = &alteration->changes[i];
        const enum config_resource type = (enum config_resource)alteration->type;
        struct string refusal = STRING_NULL;

        if (string_equal(image_config(decision->image, type, alteration->name, change->name), change->value)) {
            continue;
        }
        if (type == CONFIG_TOPIC && mirror_config_is_copied(change->name)) {
            refusal = mirror_table_refusal(decision, alteration->name, "this config follows the source");
        } else if (type == CONFIG_GROUP && string_is(change->name, GROUP_CONFIG_DEAD_LETTER_TOPIC)) {
            refusal = mirror_table_refusal(decision, change->value, "it cannot take dead letters");
        }
        if (refusal.data != NULL) {
            return fail(alteration, ERROR_POLICY_VIOLATION,
                        arena_format(decision->arena, "%.*s: %.*s", STRING_ARGS(change->name), STRING_ARGS(refusal)));
        }
    }
    return true;
}

/* Adds the records that follow from a change of a setting that elections or the store depend on. */
static void add_consequences(struct alteration *alteration, const struct config_image *change)
{
    const struct decision *decision = alteration->decision;
    const struct topic_image *topic =
        alteration->type == CONFIG_TOPIC ? image_topic_by_name(decision->image, alteration->name) : NULL;
    const struct broker_image *broker =
        alteration->type == CONFIG_BROKER ? named_broker(decision->image, alteration->name) : NULL;

    if (topic != NULL) {
        tier_table_config_set(decision, topic_image_id(topic), *change);
    }
    if (string_is(change->name, MIN_INSYNC_REPLICAS) && topic != NULL && change->value.data == NULL) {
        struct released_topic *released = arena_need(decision->arena, 1, sizeof(*released));

        *released = (struct released_topic){.next = alteration->released, .topic = topic};
        alteration->released = released;
    } else if (string_is(change->name, MIN_INSYNC_REPLICAS)) {
        const int32_t of_files =
            eligible_leaders_file_minimum(decision->image, reported_value(decision->image, -1, REPORTED_MIN_ISR));
        const int32_t minimum = eligible_leaders_read_minimum(change->value, of_files);

        if (alteration->type == CONFIG_BROKER && alteration->name.size == 0) {
            alteration->cluster_minimum = minimum;
        }
        eligible_leaders_settle(decision, topic, minimum);
    } else if (string_is(change->name, topic != NULL ? "durability" : REPORTED_DURABILITY)) {
        node_settings_class_changes(decision, &alteration->marks, topic, broker != NULL ? broker->id : -1,
                                    change->value);
    }
}

static void add_records(struct alteration *alteration)
{
    const struct decision *decision = alteration->decision;
    const enum config_resource type = (enum config_resource)alteration->type;

    for (size_t i = 0; i < alteration->change_count; i++) {
        const struct config_image *change = &alteration->changes[i];

        if (type == CONFIG_GROUP && !dead_letter_config_change(decision, alteration->name, change)) {
            continue;
        }
        if (!string_equal(image_config(decision->image, type, alteration->name, change->name), change->value)) {
            decision_set_config(decision, type, alteration->name, change->name, change->value);
            add_consequences(alteration, change);
        }
    }
}

/* At the end of the request, because any of its resources may have changed the minimum that these topics follow. */
static void settle_released(const struct alteration *alteration)
{
    for (const struct released_topic *released = alteration->released; released != NULL; released = released->next) {
        eligible_leaders_settle(alteration->decision, released->topic, alteration->cluster_minimum);
    }
}

/* A resource is its type and its name. */
static struct bytes resource_key(struct arena *arena, int8_t type, struct string name)
{
    return bytes_of_string(arena_format(arena, "%d %.*s", type, STRING_ARGS(name)));
}

void config_table_alter(const struct decision *decision, const struct incremental_alter_configs_request *request,
                        struct incremental_alter_configs_response *response)
{
    const int32_t count = request->resources_count;
    struct bytes *keys = arena_need(decision->arena, (size_t)count, sizeof(*keys));
    struct alteration *alteration = arena_need(decision->arena, 1, sizeof(*alteration));
    const enum repeat *repeats;

    for (int32_t i = 0; i < count; i++) {
        keys[i] =
            resource_key(decision->arena, request->resources[i].resource_type, request->resources[i].resource_name);
    }
    alteration->decision = decision;
    alteration->policy = decision_policy(decision);
    alteration->cluster_minimum = eligible_leaders_minimum(decision, NULL);
    repeats = repeats_find(keys, count, decision->arena);
    incremental_alter_configs_response_init(response);
    response->responses_count = count;
    response->responses = arena_need(decision->arena, (size_t)count, sizeof(*response->responses));
    for (int32_t i = 0; i < count; i++) {
        const struct incremental_alter_configs_request_resources *resource = &request->resources[i];
        bool good;

        begin(alteration, resource->resource_type, resource->resource_name);
        good = check_resource(alteration, repeats[i] != REPEAT_NONE);
        for (int32_t j = 0; good && j < resource->configs_count; j++) {
            good = add_change(alteration, resource->configs[j].name, resource->configs[j].config_operation,
                              resource->configs[j].value);
        }
        good = good && check_mirror(alteration) && check_agreement(alteration);
        if (good && !request->validate_only) {
            add_records(alteration);
        }
        response->responses[i].resource_type = resource->resource_type;
        response->responses[i].resource_name = resource->resource_name;
        response->responses[i].error_code = (int16_t)alteration->error;
        response->responses[i].error_message = alteration->text;
    }
    settle_released(alteration);
    topic_policy_destroy(alteration->policy);
}

/* What is set now and not named in the request goes, except the rules of access: a tool for Kafka that replaces the
 * configs does not mean to lift the denials of groups, or the protection of topics or of the registry's schemas. */
static bool remove_others(struct alteration *alteration, const struct alter_configs_request_resources *resource)
{
    const struct image *image = alteration->decision->image;
    const enum config_resource type = (enum config_resource)alteration->type;

    for (size_t i = 0; i < image_config_count(image, type, alteration->name); i++) {
        const struct config_image set = image_config_at(image, type, alteration->name, i);
        bool named = controller_config_is_access_rule(set.name) || string_is(set.name, REGISTRY_MANAGED);

        for (int32_t j = 0; j < resource->configs_count; j++) {
            named = named || string_equal(resource->configs[j].name, set.name);
        }
        if (!named && !add_change(alteration, set.name, OPERATION_DELETE, STRING_NULL)) {
            return false;
        }
    }
    return true;
}

void config_table_replace(const struct decision *decision, const struct alter_configs_request *request,
                          struct alter_configs_response *response)
{
    const int32_t count = request->resources_count;
    struct bytes *keys = arena_need(decision->arena, (size_t)count, sizeof(*keys));
    struct alteration *alteration = arena_need(decision->arena, 1, sizeof(*alteration));
    const enum repeat *repeats;

    for (int32_t i = 0; i < count; i++) {
        keys[i] =
            resource_key(decision->arena, request->resources[i].resource_type, request->resources[i].resource_name);
    }
    alteration->decision = decision;
    alteration->policy = decision_policy(decision);
    alteration->cluster_minimum = eligible_leaders_minimum(decision, NULL);
    repeats = repeats_find(keys, count, decision->arena);
    alter_configs_response_init(response);
    response->responses_count = count;
    response->responses = arena_need(decision->arena, (size_t)count, sizeof(*response->responses));
    for (int32_t i = 0; i < count; i++) {
        const struct alter_configs_request_resources *resource = &request->resources[i];
        bool good;

        begin(alteration, resource->resource_type, resource->resource_name);
        good = check_resource(alteration, repeats[i] != REPEAT_NONE);
        for (int32_t j = 0; good && j < resource->configs_count; j++) {
            const bool remove = resource->configs[j].value.data == NULL;

            good = add_change(alteration, resource->configs[j].name, remove ? OPERATION_DELETE : OPERATION_SET,
                              resource->configs[j].value);
        }
        good = good && remove_others(alteration, resource) && check_mirror(alteration) && check_agreement(alteration);
        if (good && !request->validate_only) {
            add_records(alteration);
        }
        response->responses[i].resource_type = resource->resource_type;
        response->responses[i].resource_name = resource->resource_name;
        response->responses[i].error_code = (int16_t)alteration->error;
        response->responses[i].error_message = alteration->text;
    }
    settle_released(alteration);
    topic_policy_destroy(alteration->policy);
}

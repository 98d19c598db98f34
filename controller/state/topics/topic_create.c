/* CreateTopics (KIP-4, KIP-525), as a decision. */
#include "controller/state/topics/topic_table.h"

#include "common/base/assert.h"
#include "common/base/prng.h"
#include "common/config/cluster/safe_defaults.h"
#include "common/config/cluster/topic_config.h"
#include "controller/state/mirror/mirror_table.h"
#include "controller/state/repeats.h"
#include "controller/state/tier/backup_default.h"
#include "controller/state/tier/tier_table.h"
#include "controller/state/topics/assignment.h"
#include "controller/state/topics/replica_growth.h"
#include "controller/state/topics/topic_name.h"

#include "wire/create_topics.h"

/* The described configs of one topic, and what reading them takes. */
#define TOPIC_ROOM ((size_t)256 * 1024)

struct creation {
    const struct decision *decision;
    const struct create_topics_request *request;
    struct topic_policy *policy;
    struct placement placement;
    struct topic_name_search names;
    struct prng prng;
    int32_t partitions_left;
    int16_t default_factor;
    int hints; /* topic_config_unknown */
};

/* One topic of the request while it is judged. */
struct new_topic {
    const struct create_topics_request_topics *request;
    struct create_topics_response_topics *response;
    struct assignment assignment;
    struct config_image *configs; /* canonical */
    bool collides;                /* with one before it in the request */
    bool grows;                   /* its replication factor follows the number of nodes */
};

static void fail(struct new_topic *topic, enum kafka_error error, struct string text)
{
    topic->response->error_code = (int16_t)error;
    topic->response->error_message = text;
}

static bool check_name(struct creation *creation, struct new_topic *topic)
{
    const struct image *image = creation->decision->image;
    struct arena *arena = creation->decision->arena;
    const struct string name = topic->request->name;
    const char *error = topic_name_error(name, arena);
    struct string other;

    if (error != NULL) {
        fail(topic, ERROR_INVALID_TOPIC_EXCEPTION, string_of(error));
        return false;
    }
    if (string_is(name, CLUSTER_METADATA_TOPIC)) {
        fail(topic, ERROR_INVALID_TOPIC_EXCEPTION,
             STRING("The topic __cluster_metadata is reserved for the controllers."));
        return false;
    }
    if (image_topic_by_name(image, name) != NULL) {
        fail(topic, ERROR_TOPIC_ALREADY_EXISTS, arena_format(arena, "Topic '%.*s' already exists.", STRING_ARGS(name)));
        return false;
    }
    other = topic_name_collision(&creation->names, name);
    if (other.data != NULL || topic->collides) {
        other = other.data != NULL ? arena_format(arena, "'%.*s'", STRING_ARGS(other))
                                   : STRING("another topic in this request");
        fail(topic, ERROR_INVALID_TOPIC_EXCEPTION,
             arena_format(arena, "Topic '%.*s' collides with %.*s: '.' and '_' are treated as the same character.",
                          STRING_ARGS(name), STRING_ARGS(other)));
        return false;
    }
    return true;
}

/* The manual assignment in order of the partitions; false if their numbers are not 0 to n-1. */
static bool manual_assignment(const struct creation *creation, struct new_topic *topic)
{
    const int32_t count = topic->request->assignments_count;
    struct assignment_replicas *replicas = arena_need(creation->decision->arena, (size_t)count, sizeof(*replicas));

    if (topic->request->num_partitions != -1 || topic->request->replication_factor != -1) {
        fail(topic, ERROR_INVALID_REQUEST,
             STRING("With a manual assignment the number of partitions and the replication factor must be -1."));
        return false;
    }
    for (int32_t i = 0; i < count; i++) {
        const struct create_topics_request_topics_assignments *from = &topic->request->assignments[i];

        if (from->partition_index < 0 || from->partition_index >= count ||
            replicas[from->partition_index].ids != NULL || from->broker_ids_count < 1 ||
            from->broker_ids_count > METADATA_REPLICAS_MAX) {
            fail(topic, ERROR_INVALID_REPLICA_ASSIGNMENT,
                 STRING("A manual assignment must list each partition once, "
                        "consecutively from 0, with at least one replica."));
            return false;
        }
        replicas[from->partition_index] =
            (struct assignment_replicas){.count = from->broker_ids_count, .ids = from->broker_ids};
    }
    topic->assignment =
        (struct assignment){.count = count, .replication = (int16_t)replicas[0].count, .manual = replicas};
    return true;
}

static bool check_assignment(const struct creation *creation, struct new_topic *topic)
{
    const struct config *config = creation->decision->config;
    const int32_t partitions = topic->request->num_partitions;
    const int16_t replication = topic->request->replication_factor;
    enum kafka_error error;
    struct string text = STRING_NULL;

    if (topic->request->assignments_count > 0) {
        if (!manual_assignment(creation, topic)) {
            return false;
        }
    } else {
        topic->assignment = (struct assignment){
            .count = partitions == -1 ? config_int32(config, "num.partitions") : partitions,
            .replication = replication == -1 ? creation->default_factor : replication};
        topic->grows = replication == -1 && default_replication_follows_nodes(creation->decision->image, config);
    }
    error = assignment_check(creation->decision, &creation->placement, &topic->assignment, &text);
    if (error != ERROR_NONE) {
        fail(topic, error, text);
        return false;
    }
    if (topic->assignment.count > creation->partitions_left) {
        fail(topic, ERROR_INVALID_PARTITIONS, assignment_partitions_text(creation->decision));
        return false;
    }
    return true;
}

static bool check_config(struct creation *creation, const struct create_topics_request_topics_configs *config,
                         struct config_image *checked, struct config_problem *problem)
{
    if (topic_config_find(config->name) == NULL) {
        topic_config_unknown(config->name, &creation->hints, problem);
        return false;
    }
    checked->name = config->name;
    return topic_config_check(config->name, config->value, creation->decision->arena, &checked->value,
                              problem) == STATUS_OK;
}

static struct topic_config_sources config_sources(const struct creation *creation, const struct new_topic *topic)
{
    return (struct topic_config_sources){.image = creation->decision->image,
                                         .config = creation->decision->config,
                                         .broker_id = -1,
                                         .topic = topic->request->name,
                                         .overrides = topic->configs,
                                         .override_count = (size_t)topic->request->configs_count,
                                         .replicas = topic->assignment.replication};
}

static bool check_configs(struct creation *creation, struct new_topic *topic)
{
    struct arena *arena = creation->decision->arena;
    const struct create_topics_request_topics_configs *configs = topic->request->configs;
    struct topic_config_sources sources;
    struct config_problem problem;
    struct string refusal;

    if (topic->request->configs_count > (int32_t)topic_config_count()) {
        fail(topic, ERROR_INVALID_CONFIG, STRING("A config is specified more than once."));
        return false;
    }
    topic->configs = arena_need(arena, (size_t)topic->request->configs_count, sizeof(*topic->configs));
    for (int32_t i = 0; i < topic->request->configs_count; i++) {
        for (int32_t j = 0; j < i; j++) {
            if (string_equal(configs[i].name, configs[j].name)) {
                fail(topic, ERROR_INVALID_CONFIG,
                     arena_format(arena, "%.*s is specified more than once", STRING_ARGS(configs[i].name)));
                return false;
            }
        }
        if (!check_config(creation, &configs[i], &topic->configs[i], &problem)) {
            fail(topic, ERROR_INVALID_CONFIG, arena_copy_string(arena, string_of(problem.text)));
            return false;
        }
    }
    sources = config_sources(creation, topic);
    refusal = tier_table_config_refusal(creation->decision, &sources, topic->assignment.count);
    if (refusal.data != NULL) {
        fail(topic, ERROR_INVALID_CONFIG, refusal);
        return false;
    }
    if (topic->request->configs_count > 0 && topic_config_agree(&sources, &problem) != STATUS_OK) {
        fail(topic, ERROR_INVALID_CONFIG, arena_copy_string(arena, string_of(problem.text)));
        return false;
    }
    return true;
}

static bool check_new_topic_policy(const struct creation *creation, struct new_topic *topic)
{
    const struct topic_config_sources sources = config_sources(creation, topic);
    const struct policy_topic after = {sources.topic, topic->assignment.count, topic->assignment.replication,
                                       policy_config_of_sources, &sources};
    const struct string violation = topic_policy_violation(creation->policy, NULL, &after, creation->decision->arena);

    if (violation.data != NULL) {
        fail(topic, ERROR_POLICY_VIOLATION, violation);
    }
    return violation.data == NULL;
}

/* The configs that the topic will have (KIP-525). */
static void describe_configs(const struct creation *creation, const struct new_topic *topic)
{
    struct arena *arena = creation->decision->arena;
    const struct topic_config_sources sources = config_sources(creation, topic);
    struct create_topics_response_topics *response = topic->response;

    response->configs = arena_need(arena, topic_config_count(), sizeof(*response->configs));
    response->configs_count = (int32_t)topic_config_count();
    for (size_t i = 0; i < topic_config_count(); i++) {
        const struct topic_config_definition *definition = topic_config_at(i);
        struct topic_config_value values[TOPIC_CONFIG_VALUES_MAX];

        topic_config_values(&sources, definition, arena, values);
        create_topics_response_topics_configs_init(&response->configs[i]);
        response->configs[i].name = string_of(definition->definition.name);
        response->configs[i].value = values[0].text;
        response->configs[i].config_source = (int8_t)values[0].source;
    }
}

static void add_records(struct creation *creation, const struct new_topic *topic)
{
    const struct decision *decision = creation->decision;
    const struct uuid id = decision_random_id(&creation->prng);
    struct topic_record *record = record_list_add(decision->records, METADATA_TOPIC_RECORD);

    record->name = topic->request->name;
    record->topic_id = id;
    for (int32_t i = 0; i < topic->request->configs_count; i++) {
        decision_set_config(decision, CONFIG_TOPIC, record->name, topic->configs[i].name, topic->configs[i].value);
        tier_table_config_set(decision, id, topic->configs[i]);
    }
    backup_default_topic_created(decision, record->name, id, topic->configs, topic->request->configs_count);
    if (topic->grows) {
        replica_growth_begin(decision, id, topic->assignment.replication);
    }
    placement_begin_topic(&creation->placement, NULL);
    assignment_add(decision, &creation->placement, &topic->assignment, id);
    topic->response->topic_id = id;
}

static void create_one(struct creation *creation, struct new_topic *topic)
{
    const struct string denial = acl_view_allows(creation->decision->rights, ACL_CREATE, ACL_CLUSTER, ACL_CLUSTER_NAME)
                                     ? STRING_NULL
                                     : decision_denial(creation->decision, ACL_CREATE, ACL_TOPIC, topic->request->name);

    if (denial.data != NULL) {
        fail(topic, ERROR_TOPIC_AUTHORIZATION_FAILED, denial);
        return;
    }
    if (!check_name(creation, topic) || !check_assignment(creation, topic)) {
        return;
    }
    if (!decision_has_room(creation->decision, TOPIC_ROOM + assignment_room(&topic->assignment))) {
        fail(topic, ERROR_INVALID_REQUEST, STRING("Too many topics in one request."));
        return;
    }
    if (!check_configs(creation, topic) || !check_new_topic_policy(creation, topic)) {
        return;
    }
    if (!creation->request->validate_only &&
        !mutation_budget_take(creation->decision->mutations, topic->assignment.count)) {
        fail(topic, ERROR_THROTTLING_QUOTA_EXCEEDED, STRING(MUTATION_REFUSAL_TEXT));
        return;
    }
    topic->assignment.leader_epoch = mirror_table_first_epoch(creation->decision, topic->request->name);
    creation->partitions_left -= topic->assignment.count;
    if (acl_view_allows(creation->decision->rights, ACL_DESCRIBE_CONFIGS, ACL_TOPIC, topic->request->name)) {
        topic->response->num_partitions = topic->assignment.count;
        topic->response->replication_factor = topic->assignment.replication;
        describe_configs(creation, topic);
    } else {
        topic->response->topic_config_error_code = ERROR_TOPIC_AUTHORIZATION_FAILED;
    }
    if (!creation->request->validate_only) {
        add_records(creation, topic);
    }
}

/* The names of the request, or with `plain` the names with '_' for '.': equal ones collide. */
static const enum repeat *find_repeats(const struct decision *decision, const struct create_topics_request *request,
                                       bool plain)
{
    struct bytes *keys = arena_need(decision->arena, (size_t)request->topics_count, sizeof(*keys));

    for (int32_t i = 0; i < request->topics_count; i++) {
        keys[i] = bytes_of_string(plain ? topic_name_plain(request->topics[i].name, decision->arena)
                                        : request->topics[i].name);
    }
    return repeats_find(keys, request->topics_count, decision->arena);
}

void topic_table_create(const struct decision *decision, const struct create_topics_request *request,
                        struct create_topics_response *response)
{
    struct creation creation = {.decision = decision,
                                .request = request,
                                .policy = decision_policy(decision),
                                .partitions_left = assignment_partitions_left(decision->image),
                                .default_factor = default_replication_factor(decision->image, decision->config)};
    const enum repeat *repeats = find_repeats(decision, request, false);
    const enum repeat *collisions = find_repeats(decision, request, true);

    create_topics_response_init(response);
    response->topics = arena_need(decision->arena, (size_t)request->topics_count, sizeof(*response->topics));
    topic_name_search_init(&creation.names, decision->image);
    prng_init(&creation.prng, decision->seed);
    placement_init(&creation.placement, decision->image, prng_next(&creation.prng), decision->arena);
    placement_note_space(&creation.placement, decision->capacity);
    placement_note_returning(&creation.placement, decision->pending_addresses, decision->pending_address_count);
    for (int32_t i = 0; i < request->topics_count; i++) {
        struct new_topic topic = {.request = &request->topics[i],
                                  .response = &response->topics[response->topics_count],
                                  .collides = collisions[i] == REPEAT_LATER};

        if (repeats[i] == REPEAT_LATER) {
            continue;
        }
        create_topics_response_topics_init(topic.response);
        topic.response->error_message = STRING_NULL;
        topic.response->name = topic.request->name;
        response->topics_count++;
        if (repeats[i] == REPEAT_FIRST) {
            fail(&topic, ERROR_INVALID_REQUEST, STRING("The request contains this topic more than once."));
        } else {
            create_one(&creation, &topic);
        }
    }
    topic_name_search_deinit(&creation.names);
    topic_policy_destroy(creation.policy);
}

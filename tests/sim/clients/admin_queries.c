/* The queries of an admin client (admin.h), and requests that change nothing that other clients depend on. Every
 * response must be consistent in itself. In the calm spell it must also match the metadata, if all servers had the same
 * from the request to the response: the checks get that as `image`, else NULL. */
#include "tests/sim/clients/admin.h"

#include "common/base/ids.h"
#include "common/rpc/problems.h"
#include "common/wire/error.h"
#include "tests/sim/checkers/peek.h"
#include "tests/sim/checkers/watch.h"
#include "wire/alter_configs.h"
#include "wire/alter_user_scram_credentials.h"
#include "wire/create_topics.h"
#include "wire/describe_cluster.h"
#include "wire/describe_configs.h"
#include "wire/describe_log_dirs.h"
#include "wire/describe_quorum.h"
#include "wire/describe_topic_partitions.h"
#include "wire/describe_user_scram_credentials.h"
#include "wire/incremental_alter_configs.h"
#include "wire/list_config_resources.h"
#include "wire/list_partition_reassignments.h"
#include "wire/metadata.h"
#include "wire/update_features.h"

#include <stdio.h>

#define TOPIC "storm"
#define USER "erika" /* no tenant, whose password a stored one would replace */
#define SCRAM_SHA_256 1
#define SCRAM_ITERATIONS 4096
#define SHA_256_SIZE 32
#define ENDPOINT_NODES 1
#define ENDPOINT_CONTROLLERS 2
#define PARTITION_LIMIT_MOST 12
/* From these versions on a Metadata request can forbid the creation of topics, and can name a topic by its id. */
#define METADATA_VERSION_NO_CREATION 4
#define METADATA_VERSION_IDS 12

#define EXPECT(admin, condition) expect(admin, condition, __func__, #condition)

static void expect(const struct admin *admin, bool holds, const char *check, const char *condition)
{
    if (!holds && !admin->scene->ledger.rot) {
        sim_fail(admin->scene->world, "a response to an admin client is wrong: %s: %s", check, condition);
    }
}

static uint64_t draw(const struct admin *admin, uint64_t bound)
{
    return prng_below(sim_prng(admin->scene->world), bound);
}

static bool ids_within(const int32_t *ids, int32_t count, const int32_t *all, int32_t all_count)
{
    bool within = true;

    for (int32_t i = 0; i < count; i++) {
        within = within && ids_have(all, all_count, ids[i]) && !ids_have(ids, i, ids[i]);
    }
    return within;
}

/* --- partitions --- */

static void send_reassignments(struct admin *admin)
{
    int32_t partitions[] = {0, 1, LEDGER_PARTITIONS_MAX};
    struct list_partition_reassignments_request_topics topics[] = {
        {.name = STRING(TOPIC), .partition_indexes_count = ARRAY_COUNT(partitions), .partition_indexes = partitions},
        {.name = STRING("missing"), .partition_indexes_count = 1, .partition_indexes = partitions}};
    const struct list_partition_reassignments_request request = {
        .timeout_ms = AGENT_TIMEOUT_MS, .topics_count = draw(admin, 2) == 0 ? -1 : 2, .topics = topics};

    admin_send(admin, ADMIN_ANY_SERVER, API_LIST_PARTITION_REASSIGNMENTS, 0, &request);
}

static int16_t check_reassignments(const struct admin *admin, const void *message, const struct image *image)
{
    const struct list_partition_reassignments_response *response = message;

    for (int32_t i = 0; i < response->topics_count; i++) {
        const struct topic_image *topic = image != NULL ? image_topic_by_name(image, response->topics[i].name) : NULL;

        for (int32_t j = 0; j < response->topics[i].partitions_count; j++) {
            const struct list_partition_reassignments_response_topics_partitions *row =
                &response->topics[i].partitions[j];
            struct partition_image known;

            EXPECT(admin, row->adding_replicas_count + row->removing_replicas_count > 0);
            EXPECT(admin,
                   ids_within(row->adding_replicas, row->adding_replicas_count, row->replicas, row->replicas_count));
            EXPECT(admin, ids_within(row->removing_replicas, row->removing_replicas_count, row->replicas,
                                     row->replicas_count));
            EXPECT(admin,
                   image == NULL || (topic != NULL && topic_image_partition(topic, row->partition_index, &known) &&
                                     known.adding_count == row->adding_replicas_count));
        }
    }
    return response->error_code;
}

static void send_partitions(struct admin *admin)
{
    struct describe_topic_partitions_request_topics topics[] = {{.name = STRING(TOPIC)}, {.name = STRING("missing")}};
    struct describe_topic_partitions_request_cursor cursor = {.topic_name = STRING(TOPIC),
                                                              .partition_index = (int32_t)draw(admin, 2)};
    struct describe_topic_partitions_request request = {.topics = topics};

    request.topics_count = (int32_t)draw(admin, 3);
    request.response_partition_limit = 1 + (int32_t)draw(admin, PARTITION_LIMIT_MOST);
    request.cursor = draw(admin, 2) == 0 ? &cursor : NULL;
    admin_send(admin, ADMIN_ANY_SERVER, API_DESCRIBE_TOPIC_PARTITIONS, 0, &request);
}

static void check_partition(const struct admin *admin,
                            const struct describe_topic_partitions_response_topics_partitions *row,
                            const struct topic_image *topic)
{
    struct partition_image known = {.leader = -1};

    EXPECT(admin, ids_within(row->isr_nodes, row->isr_nodes_count, row->replica_nodes, row->replica_nodes_count));
    EXPECT(admin, row->leader_id < 0 || ids_have(row->isr_nodes, row->isr_nodes_count, row->leader_id));
    for (int32_t i = 0; i < row->eligible_leader_replicas_count; i++) {
        EXPECT(admin, ids_have(row->replica_nodes, row->replica_nodes_count, row->eligible_leader_replicas[i]));
        EXPECT(admin, !ids_have(row->isr_nodes, row->isr_nodes_count, row->eligible_leader_replicas[i]));
    }
    if (topic != NULL) {
        EXPECT(admin, topic_image_partition(topic, row->partition_index, &known));
        EXPECT(admin, known.leader == row->leader_id && known.leader_epoch == row->leader_epoch);
        EXPECT(admin, ids_equal(known.replicas, known.replica_count, row->replica_nodes, row->replica_nodes_count));
        EXPECT(admin, known.isr_count == row->isr_nodes_count);
    }
}

static int16_t check_partitions(const struct admin *admin, const void *message, const struct image *image)
{
    const struct describe_topic_partitions_response *response = message;
    int32_t count = 0;

    for (int32_t i = 0; i < response->topics_count; i++) {
        const struct describe_topic_partitions_response_topics *row = &response->topics[i];
        const struct topic_image *topic = image != NULL ? image_topic_by_name(image, row->name) : NULL;

        if (row->error_code != ERROR_NONE && row->error_code != ERROR_UNKNOWN_TOPIC_OR_PARTITION) {
            return row->error_code;
        }
        EXPECT(admin, image == NULL || (topic != NULL) == (row->error_code == ERROR_NONE));
        for (int32_t j = 0; j < row->partitions_count; j++) {
            check_partition(admin, &row->partitions[j], topic);
        }
        count += row->partitions_count;
    }
    EXPECT(admin, count <= PARTITION_LIMIT_MOST);
    return ERROR_NONE;
}

static void send_log_dirs(struct admin *admin)
{
    int32_t partitions[] = {0, 1, LEDGER_PARTITIONS_MAX};
    struct describe_log_dirs_request_topics topic = {
        .topic = STRING(TOPIC), .partitions_count = ARRAY_COUNT(partitions), .partitions = partitions};
    const struct describe_log_dirs_request request = {.topics_count = draw(admin, 3) == 0 ? 1 : -1, .topics = &topic};

    admin_send(admin, ADMIN_ANY_NODE, API_DESCRIBE_LOG_DIRS, 1, &request);
}

static int16_t check_log_dirs(const struct admin *admin, const void *message, const struct image *image)
{
    const struct describe_log_dirs_response *response = message;
    uint32_t seen = 0;

    for (int32_t i = 0; i < response->results_count; i++) {
        const struct describe_log_dirs_response_results *directory = &response->results[i];

        EXPECT(admin, image == NULL || directory->error_code == ERROR_NONE);
        for (int32_t j = 0; j < directory->topics_count; j++) {
            for (int32_t k = 0; k < directory->topics[j].partitions_count; k++) {
                const struct describe_log_dirs_response_results_topics_partitions *row =
                    &directory->topics[j].partitions[k];

                EXPECT(admin, row->partition_size >= 0);
                if (!row->is_future_key && string_is(directory->topics[j].name, TOPIC)) {
                    EXPECT(admin, (seen >> row->partition_index & 1) == 0);
                    seen |= 1U << row->partition_index;
                }
            }
        }
    }
    return response->error_code;
}

/* --- servers --- */

static void send_quorum(struct admin *admin)
{
    struct describe_quorum_request_topics_partitions partition = {.partition_index = 0};
    struct describe_quorum_request_topics topic = {
        .topic_name = STRING("__cluster_metadata"), .partitions_count = 1, .partitions = &partition};
    const struct describe_quorum_request request = {.topics_count = 1, .topics = &topic};

    admin_send(admin, ADMIN_ANY_SERVER, API_DESCRIBE_QUORUM, 0, &request);
}

static int16_t check_quorum(const struct admin *admin, const void *message, const struct image *image)
{
    const struct describe_quorum_response *response = message;
    const struct describe_quorum_response_topics_partitions *row;

    if (response->error_code != ERROR_NONE || response->topics_count != 1 ||
        response->topics[0].partitions_count != 1) {
        EXPECT(admin, response->error_code != ERROR_NONE);
        return response->error_code;
    }
    row = &response->topics[0].partitions[0];
    if (row->error_code == ERROR_NONE) {
        EXPECT(admin, row->current_voters_count == (int32_t)admin->scene->shape.controllers);
        EXPECT(admin, row->leader_id >= 1 && row->leader_id <= row->current_voters_count);
        EXPECT(admin, image == NULL || row->high_watermark == image_offset(image) + 1);
    }
    return row->error_code;
}

static void send_cluster(struct admin *admin)
{
    const bool controllers = draw(admin, 3) == 0;
    const struct describe_cluster_request request = {.endpoint_type =
                                                         controllers ? ENDPOINT_CONTROLLERS : ENDPOINT_NODES,
                                                     .include_fenced_brokers = !controllers,
                                                     .include_problems = true};

    admin_send(admin, controllers ? ADMIN_ANY_CONTROLLER : ADMIN_ANY_NODE, API_DESCRIBE_CLUSTER, 2, &request);
}

static int16_t check_cluster(const struct admin *admin, const void *message, const struct image *image)
{
    const struct describe_cluster_response *response = message;

    if (response->error_code != ERROR_NONE || image == NULL) {
        return response->error_code;
    }
    EXPECT(admin, (size_t)response->brokers_count == (response->endpoint_type == ENDPOINT_NODES
                                                          ? image_broker_count(image)
                                                          : admin->scene->shape.controllers));
    for (int32_t i = 0; i < response->problems_count; i++) {
        const struct describe_cluster_response_problems *problem = &response->problems[i];

        /* A node learns of the store's repair only after its back-off, and looks once a second whether a repaired
         * replica is in sync. The query is repeated, and must succeed. */
        if (string_is(problem->name, "remote_unreadable") || string_is(problem->name, "backup_overdue") ||
            string_is(problem->name, "replica_repairing")) {
            return ERROR_KAFKA_STORAGE_ERROR;
        }
        if (problem->severity == PROBLEM_UNHEALTHY) {
            sim_fail(admin->scene->world, "a server of a recovered cluster reports %.*s: %.*s", (int)problem->name.size,
                     problem->name.data, (int)problem->message.size, problem->message.data);
        }
    }
    return ERROR_NONE;
}

/* Asks for a level that no server supports, or only validates one. */
static void send_features(struct admin *admin)
{
    const struct image *image = peek_image(admin->scene->cluster);
    struct update_features_request_feature_updates update = {
        .feature = draw(admin, 2) == 0 ? STRING("metadata.version") : STRING("transaction.version"), .upgrade_type = 1};
    struct update_features_request request = {
        .timeout_ms = AGENT_TIMEOUT_MS, .feature_updates_count = 1, .feature_updates = &update};

    request.validate_only = draw(admin, 2) == 0;
    update.max_version_level = INT16_MAX;
    if (request.validate_only && image != NULL) {
        update.max_version_level = (int16_t)(image_feature(image, update.feature) - (int16_t)draw(admin, 2));
        update.upgrade_type = (int8_t)(1 + draw(admin, 3));
    }
    admin_send(admin, ADMIN_ANY_SERVER, API_UPDATE_FEATURES, request.validate_only ? 1 : 0, &request);
}

static int16_t check_features(const struct admin *admin, const void *message, const struct image *image)
{
    const struct update_features_response *response = message;

    for (size_t i = 0; image != NULL && i < image_feature_count(image); i++) {
        EXPECT(admin, image_feature_at(image, i).level < INT16_MAX);
    }
    return response->error_code == ERROR_INVALID_UPDATE_VERSION ? ERROR_NONE : response->error_code;
}

/* --- topics --- */

/* Names TOPIC twice, a topic that does not exist and one that cannot; in new versions also TOPIC and no topic by id. */
static void send_metadata(struct admin *admin)
{
    const struct ledger_topic *known = ledger_find_name(&admin->scene->ledger, TOPIC);
    const bool by_id = known != NULL && draw(admin, 2) == 0;
    struct metadata_request_topics topics[] = {{.name = STRING(TOPIC)},
                                               {.name = STRING("missing")},
                                               {.name = STRING(TOPIC)},
                                               {.name = STRING("?")},
                                               {.topic_id = {{1}}, .name = STRING_NULL},
                                               {.topic_id = by_id ? known->id : UUID_ZERO, .name = STRING_NULL}};
    const struct metadata_request request = {.topics_count = (int32_t)ARRAY_COUNT(topics) - (by_id ? 0 : 2),
                                             .topics = topics};

    admin_send(admin, ADMIN_ANY_NODE, API_METADATA, by_id ? METADATA_VERSION_IDS : METADATA_VERSION_NO_CREATION,
               &request);
}

static void check_described(const struct admin *admin, const struct metadata_response_topics *row,
                            const struct image *image)
{
    const struct topic_image *topic = image != NULL ? image_topic_by_name(image, STRING(TOPIC)) : NULL;

    EXPECT(admin, row->error_code != ERROR_NONE || string_is(row->name, TOPIC));
    if (topic != NULL) {
        EXPECT(admin, row->error_code == ERROR_NONE && row->partitions_count == topic_image_partition_count(topic));
    }
}

static int16_t check_metadata(const struct admin *admin, const void *message, const struct image *image)
{
    const struct metadata_response *response = message;
    const struct metadata_response_topics *rows = response->topics;

    if (response->topics_count != 3 && response->topics_count != 5) {
        EXPECT(admin, response->topics_count == 3);
        return ERROR_NONE;
    }
    check_described(admin, &rows[0], image);
    EXPECT(admin, rows[1].error_code == ERROR_UNKNOWN_TOPIC_OR_PARTITION);
    EXPECT(admin, rows[2].error_code == ERROR_INVALID_TOPIC_EXCEPTION);
    EXPECT(admin, image == NULL || image_topic_by_name(image, STRING("missing")) == NULL);
    if (response->topics_count == 5) {
        EXPECT(admin, rows[3].error_code == ERROR_UNKNOWN_TOPIC_ID);
        check_described(admin, &rows[4], image);
    }
    return ERROR_NONE;
}

/* Topics that CreateTopics only validates. Those with `partitions` -1 have a manual assignment: partition i is on the
 * first replicas[i] of `nodes`. */
static const struct creation {
    const char *name;
    int16_t error;
    int32_t partitions;
    int16_t replication;
    int32_t replicas[2];
    int32_t nodes[2];
} creations[] = {
    {"assigned", ERROR_NONE, -1, -1, {1, 1}, {CLUSTER_NODE_ID_FIRST}},
    {"uneven", ERROR_INVALID_REPLICA_ASSIGNMENT, -1, -1, {1, 2}, {CLUSTER_NODE_ID_FIRST, CLUSTER_NODE_ID_FIRST + 1}},
    {"twice", ERROR_INVALID_REPLICA_ASSIGNMENT, -1, -1, {2, 2}, {CLUSTER_NODE_ID_FIRST, CLUSTER_NODE_ID_FIRST}},
    {"unregistered", ERROR_INVALID_REPLICA_ASSIGNMENT, -1, -1, {1, 1}, {CLUSTER_NODE_ID_FIRST + CLUSTER_NODES_MAX}},
    {"no-partitions", ERROR_INVALID_PARTITIONS, 0, 1, {0}, {0}},
    {"too-many-partitions", ERROR_INVALID_PARTITIONS, INT32_MAX, 1, {0}, {0}},
    {"no-replicas", ERROR_INVALID_REPLICATION_FACTOR, 1, 0, {0}, {0}},
    {"too-many-replicas", ERROR_INVALID_REPLICATION_FACTOR, 1, INT16_MAX, {0}, {0}},
};

static void send_creations(struct admin *admin)
{
    struct create_topics_request_topics_assignments assignments[ARRAY_COUNT(creations)][2];
    struct create_topics_request_topics topics[ARRAY_COUNT(creations)];
    int32_t nodes[ARRAY_COUNT(creations)][2];
    const struct create_topics_request request = {
        .topics_count = ARRAY_COUNT(topics), .topics = topics, .timeout_ms = AGENT_TIMEOUT_MS, .validate_only = true};

    for (size_t i = 0; i < ARRAY_COUNT(creations); i++) {
        for (int32_t j = 0; j < 2; j++) {
            nodes[i][j] = creations[i].nodes[j];
            assignments[i][j] = (struct create_topics_request_topics_assignments){
                .partition_index = j, .broker_ids_count = creations[i].replicas[j], .broker_ids = nodes[i]};
        }
        topics[i] = (struct create_topics_request_topics){.name = string_of(creations[i].name),
                                                          .num_partitions = creations[i].partitions,
                                                          .replication_factor = creations[i].replication,
                                                          .assignments_count = creations[i].partitions < 0 ? 2 : 0,
                                                          .assignments = assignments[i]};
    }
    admin_send(admin, ADMIN_ANY_SERVER, API_CREATE_TOPICS, 2, &request);
}

/* The valid assignment is refused too while its node is fenced. */
static int16_t check_creations(const struct admin *admin, const void *message, const struct image *image)
{
    const struct create_topics_response *response = message;
    const struct create_topics_response_topics *rows = response->topics;

    if (response->topics_count != ARRAY_COUNT(creations)) {
        EXPECT(admin, response->topics_count == ARRAY_COUNT(creations));
        return ERROR_NONE;
    }
    for (size_t i = 0; i < ARRAY_COUNT(creations); i++) {
        EXPECT(admin, string_is(rows[i].name, creations[i].name));
        EXPECT(admin, rows[i].error_code == creations[i].error ||
                          (rows[0].error_code != ERROR_NONE && rows[i].error_code != ERROR_NONE));
        EXPECT(admin, image == NULL || image_topic_by_name(image, rows[i].name) == NULL);
    }
    return rows[0].error_code;
}

/* --- configs --- */

static void send_configs(struct admin *admin)
{
    struct describe_configs_request_resources resources[] = {
        {.resource_type = CONFIG_TOPIC, .resource_name = STRING(TOPIC), .configuration_keys_count = -1},
        {.resource_type = CONFIG_BROKER, .resource_name = STRING(""), .configuration_keys_count = -1},
        {.resource_type = CONFIG_GROUP, .resource_name = STRING(USER), .configuration_keys_count = -1}};
    struct describe_configs_request request = {.resources_count = ARRAY_COUNT(resources), .resources = resources};
    int32_t server = ADMIN_ANY_SERVER;
    char node[ADMIN_NAME_SIZE];

    if (draw(admin, 3) == 0) {
        server = CLUSTER_NODE_ID_FIRST + (int32_t)draw(admin, admin->scene->shape.nodes);
        snprintf(node, sizeof(node), "%d", server);
        resources[1].resource_name = string_of(node);
    }
    request.include_synonyms = draw(admin, 2) == 0;
    admin_send(admin, server, API_DESCRIBE_CONFIGS, 1, &request);
}

static int16_t check_configs(const struct admin *admin, const void *message, const struct image *image)
{
    const struct describe_configs_response *response = message;

    for (int32_t i = 0; i < response->results_count && image != NULL; i++) {
        const struct describe_configs_response_results *result = &response->results[i];

        if (result->error_code != ERROR_NONE) {
            return result->error_code;
        }
        for (int32_t j = 0; j < result->configs_count; j++) {
            const struct describe_configs_response_results_configs *config = &result->configs[j];
            const struct string set =
                image_config(image, (enum config_resource)result->resource_type, result->resource_name, config->name);

            EXPECT(admin, set.data == NULL || string_equal(set, config->value));
            /* Every server knows the minimum, whichever file has it. */
            if (result->resource_type == CONFIG_TOPIC && string_is(config->name, "min.insync.replicas")) {
                EXPECT(admin, config->value.size == 1 && config->value.data[0] - '0' >= admin->scene->replicas_min);
            }
        }
    }
    return ERROR_NONE;
}

static void send_resources(struct admin *admin)
{
    int8_t types[] = {CONFIG_TOPIC, CONFIG_BROKER, CONFIG_GROUP};
    const struct list_config_resources_request request = {.resource_types_count = (int32_t)draw(admin, 4),
                                                          .resource_types = types};

    admin_send(admin, ADMIN_ANY_SERVER, API_LIST_CONFIG_RESOURCES, 1, &request);
}

static int16_t check_resources(const struct admin *admin, const void *message, const struct image *image)
{
    const struct list_config_resources_response *response = message;
    size_t topics = 0;

    for (int32_t i = 0; i < response->config_resources_count; i++) {
        topics += response->config_resources[i].resource_type == CONFIG_TOPIC ? 1 : 0;
    }
    EXPECT(admin, image == NULL || response->error_code != ERROR_NONE || topics == image_topic_count(image));
    return response->error_code;
}

/* AlterConfigs replaces all settings of a resource: here of a group without members. The last two are invalid. */
static void send_replace(struct admin *admin)
{
    struct alter_configs_request_resources_configs good = {.name = STRING("streams.num.standby.replicas"),
                                                           .value = STRING("1")};
    struct alter_configs_request_resources_configs bad = {.name = STRING("min.insync.replicas"), .value = STRING("0")};
    struct alter_configs_request_resources resources[] = {
        {.resource_type = CONFIG_GROUP, .resource_name = STRING(USER), .configs = &good},
        {.resource_type = CONFIG_TOPIC, .resource_name = STRING(TOPIC), .configs_count = 1, .configs = &bad},
        {.resource_type = CONFIG_BROKER, .resource_name = STRING(""), .configs_count = 1, .configs = &bad}};
    struct alter_configs_request request = {.resources_count = ARRAY_COUNT(resources), .resources = resources};

    resources[0].configs_count = (int32_t)draw(admin, 2);
    request.validate_only = draw(admin, 4) == 0;
    admin_send(admin, ADMIN_ANY_SERVER, API_ALTER_CONFIGS, 0, &request);
}

static int16_t check_replace(const struct admin *admin, const void *message, const struct image *image)
{
    const struct alter_configs_response *response = message;
    int16_t code = ERROR_NONE;

    (void)image;
    for (int32_t i = 0; i < response->responses_count; i++) {
        if (response->responses[i].resource_type == CONFIG_GROUP) {
            code = response->responses[i].error_code;
        } else {
            EXPECT(admin, response->responses[i].error_code != ERROR_NONE);
        }
    }
    return code;
}

/* The limits of a group's settings are in the nodes' files: a node refuses the second group and forwards the first. */
static void send_group_limits(struct admin *admin)
{
    struct incremental_alter_configs_request_resources_configs good = {.name = STRING("streams.num.standby.replicas"),
                                                                       .value = STRING("1")};
    struct incremental_alter_configs_request_resources_configs bad = {.name = STRING("consumer.session.timeout.ms"),
                                                                      .value = STRING("2000000000")};
    struct incremental_alter_configs_request_resources resources[] = {
        {.resource_type = CONFIG_GROUP, .resource_name = STRING(USER), .configs_count = 1, .configs = &good},
        {.resource_type = CONFIG_GROUP, .resource_name = STRING("missing"), .configs_count = 1, .configs = &bad}};
    const struct incremental_alter_configs_request request = {.resources_count = ARRAY_COUNT(resources),
                                                              .resources = resources};

    admin_send(admin, ADMIN_ANY_NODE, API_INCREMENTAL_ALTER_CONFIGS, 0, &request);
}

static int16_t check_group_limits(const struct admin *admin, const void *message, const struct image *image)
{
    const struct incremental_alter_configs_response *response = message;
    int16_t code = ERROR_NONE;

    EXPECT(admin, response->responses_count == 2);
    EXPECT(admin, image == NULL || image_config_count(image, CONFIG_GROUP, STRING("missing")) == 0);
    for (int32_t i = 0; i < response->responses_count; i++) {
        if (string_is(response->responses[i].resource_name, USER)) {
            code = response->responses[i].error_code;
        } else {
            EXPECT(admin, response->responses[i].error_code == ERROR_INVALID_CONFIG);
        }
    }
    return code;
}

/* --- users --- */

static void send_password(struct admin *admin)
{
    static const uint8_t secret[SHA_256_SIZE] = {1};
    struct alter_user_scram_credentials_request_deletions deletion = {.name = STRING(USER), .mechanism = SCRAM_SHA_256};
    struct alter_user_scram_credentials_request_upsertions upsertion = {.name = STRING(USER),
                                                                        .mechanism = SCRAM_SHA_256,
                                                                        .iterations = SCRAM_ITERATIONS,
                                                                        .salt = {secret, sizeof(secret)},
                                                                        .salted_password = {secret, sizeof(secret)}};
    const int32_t deletes = draw(admin, 3) == 0 ? 1 : 0;
    const struct alter_user_scram_credentials_request request = {
        .deletions_count = deletes, .deletions = &deletion, .upsertions_count = 1 - deletes, .upsertions = &upsertion};

    admin_send(admin, ADMIN_ANY_SERVER, API_ALTER_USER_SCRAM_CREDENTIALS, 0, &request);
}

static int16_t check_password(const struct admin *admin, const void *message, const struct image *image)
{
    const struct alter_user_scram_credentials_response *response = message;
    const int16_t code = response->results_count > 0 ? response->results[0].error_code : ERROR_NONE;

    (void)image;
    EXPECT(admin, response->results_count == 1);
    return code == ERROR_RESOURCE_NOT_FOUND ? ERROR_NONE : code;
}

static void send_users(struct admin *admin)
{
    struct describe_user_scram_credentials_request_users user = {.name = STRING(USER)};
    const struct describe_user_scram_credentials_request request = {.users_count = draw(admin, 2) == 0 ? 1 : -1,
                                                                    .users = &user};

    admin_send(admin, ADMIN_ANY_SERVER, API_DESCRIBE_USER_SCRAM_CREDENTIALS, 0, &request);
}

static int16_t check_users(const struct admin *admin, const void *message, const struct image *image)
{
    const struct describe_user_scram_credentials_response *response = message;
    bool listed = false;

    for (int32_t i = 0; i < response->results_count; i++) {
        listed |= string_is(response->results[i].user, USER) && response->results[i].credential_infos_count > 0;
    }
    EXPECT(admin, image == NULL || response->error_code != ERROR_NONE ||
                      listed == (image_credential(image, STRING(USER), SCRAM_SHA_256) != NULL));
    return response->error_code;
}

/* --- all of them --- */

static const struct query {
    void (*send)(struct admin *admin);
    int16_t (*check)(const struct admin *admin, const void *response, const struct image *image);
} queries[] = {
    {send_password, check_password},
    {send_replace, check_replace},
    {send_group_limits, check_group_limits},
    {send_features, check_features},
    {send_creations, check_creations},
    {send_metadata, check_metadata},
    {send_reassignments, check_reassignments},
    {send_partitions, check_partitions},
    {send_log_dirs, check_log_dirs},
    {send_quorum, check_quorum},
    {send_cluster, check_cluster},
    {send_configs, check_configs},
    {send_resources, check_resources},
    {send_users, check_users},
};

unsigned admin_query_count(void)
{
    return ARRAY_COUNT(queries);
}

void admin_query_send(struct admin *admin)
{
    const struct image *image = peek_image(admin->scene->cluster);

    admin->agreed_offset =
        admin->calm && image != NULL && watch_images_agree(admin->scene->watch) ? image_offset(image) : -1;
    queries[admin->order.query].send(admin);
}

int16_t admin_query_check(struct admin *admin, const void *response)
{
    const struct image *image = peek_image(admin->scene->cluster);
    const bool agreed = image != NULL && admin->agreed_offset >= 0 && image_offset(image) == admin->agreed_offset;

    if (agreed) {
        sim_reached(admin->scene->world, "query compared with the metadata");
    }
    return queries[admin->order.query].check(admin, response, agreed ? image : NULL);
}

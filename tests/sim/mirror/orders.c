/* See orders.h. */
#include "tests/sim/mirror/orders.h"

#include "common/base/assert.h"
#include "common/tier/ownership.h"
#include "common/tier/tier.h"
#include "common/wire/error.h"
#include "tests/sim/checkers/peek.h"
#include "wire/alter_client_quotas.h"
#include "wire/alter_partition_reassignments.h"
#include "wire/create_acls.h"
#include "wire/create_partitions.h"
#include "wire/create_topics.h"
#include "wire/delete_acls.h"
#include "wire/delete_records.h"
#include "wire/delete_topics.h"
#include "wire/incremental_alter_configs.h"

#define RECONNECT_MS 200
#define RESPONSE_SIZE_MAX (1024 * 1024)
#define RETRY_NS (200 * NS_PER_MS)
#define TOPIC_SETTINGS_MAX 8
#define DELETE_BY_ID_VERSION 6

struct attempt {
    struct orders *orders;
    unsigned site;
    const struct kafka_call *call;
};

static enum status orders_start(struct sim_process *process, void *context)
{
    struct orders *orders = context;
    const struct kafka_client_options options = {.connection = {.client_id = "administrator",
                                                                .connect_timeout_ms = ORDER_TIMEOUT_MS,
                                                                .response_size_max = RESPONSE_SIZE_MAX},
                                                 .reconnect_ms = RECONNECT_MS};

    for (unsigned i = 0; i < SITES; i++) {
        kafka_client_init(&orders->clients[i], sim_env(process, 0), &options);
        for (const char *const *host = orders->pair->sites[i].hosts; *host != NULL; host++) {
            kafka_client_bootstrap(&orders->clients[i], string_of(*host), CLUSTER_NODE_PORT);
        }
    }
    return STATUS_OK;
}

void orders_init(struct orders *orders, struct pair *pair)
{
    *orders = (struct orders){.pair = pair, .program = {.start = orders_start, .context = orders}};
    orders->process = sim_process_add(pair->world, "administrator", 1, &orders->program);
    sim_process_start(orders->process);
}

static bool orders_are_idle(void *context)
{
    return !((const struct orders *)context)->pending;
}

bool orders_run(struct orders *orders, void (*start)(void *context), void *context)
{
    if (sim_failure(orders->pair->world) != NULL) {
        return false;
    }
    orders->pending = true;
    sim_process_run(orders->process, 0, start, context);
    return scene_wait(&orders->pair->sites[0], orders_are_idle, orders, "an administrator's request ends");
}

void orders_done(void *orders)
{
    ((struct orders *)orders)->pending = false;
}

static void attempt_done(struct kafka_call *call)
{
    /* The next attempt goes to another node, because this one may be cut off from its cluster. */
    if (kafka_call_error(call) != ERROR_NONE && call->server != NULL) {
        kafka_server_demote(call->server);
    }
    orders_done(call->context);
}

static void attempt_start(void *context)
{
    const struct attempt *attempt = context;
    struct orders *orders = attempt->orders;

    kafka_call_deinit(&orders->call);
    kafka_client_drop_stalled(&orders->clients[attempt->site]);
    orders->call = *attempt->call;
    orders->call.version_max = orders->call.version_max > 0 ? orders->call.version_max : INT16_MAX;
    orders->call.retry = KAFKA_RETRY_UNAPPLIED;
    if (orders->call.timeout_ms == 0) {
        orders->call.timeout_ms = sim_bound_ms(orders->pair->world, ORDER_TIMEOUT_MS);
    }
    orders->call.done = attempt_done;
    orders->call.context = orders;
    kafka_call_start(&orders->clients[attempt->site], &orders->call);
}

int16_t orders_try(struct orders *orders, unsigned site, const struct kafka_call *call)
{
    int16_t error;

    if (!orders_run(orders, attempt_start, &(struct attempt){.orders = orders, .site = site, .call = call})) {
        return ERROR_UNKNOWN_SERVER_ERROR;
    }
    error = kafka_call_error(&orders->call);
    sim_say(orders->pair->world, "%s at site %u: %s", api_find(call->key)->name, site, kafka_error_name(error));
    return error;
}

bool orders_insist(struct orders *orders, unsigned site, const struct kafka_call *call, int16_t harmless)
{
    const uint64_t since_ns = sim_now_ns(orders->pair->world);

    while (!pair_is_overdue(orders->pair, since_ns, api_find(call->key)->name)) {
        const int16_t error = orders_try(orders, site, call);

        if (error == ERROR_NONE || error == harmless) {
            return true;
        }
        sim_run_for(orders->pair->world, RETRY_NS);
    }
    return false;
}

/* --- topics --- */

static int16_t creation_error(const void *response)
{
    return ((const struct create_topics_response *)response)->topics[0].error_code;
}

bool order_topic(struct orders *orders, unsigned site, const char *name, int32_t partitions,
                 const char *const *settings)
{
    struct create_topics_request_topics_configs configs[TOPIC_SETTINGS_MAX];
    struct create_topics_request_topics topic = {.name = string_of(name),
                                                 .num_partitions = partitions,
                                                 .replication_factor = orders->pair->sites[site].replicas,
                                                 .configs = configs};
    const struct create_topics_request request = {.topics = &topic, .topics_count = 1, .timeout_ms = ORDER_TIMEOUT_MS};
    const struct kafka_call call = {.key = API_CREATE_TOPICS, .request = &request, .error_of = creation_error};

    for (; *settings != NULL; settings++) {
        const size_t size = strcspn(*settings, "=");

        ASSERT(topic.configs_count < TOPIC_SETTINGS_MAX);
        configs[topic.configs_count++] = (struct create_topics_request_topics_configs){
            .name = {*settings, size}, .value = string_of(*settings + size + 1)};
    }
    return orders_insist(orders, site, &call, ERROR_TOPIC_ALREADY_EXISTS);
}

static int16_t deletion_error(const void *response)
{
    return ((const struct delete_topics_response *)response)->responses[0].error_code;
}

bool order_deletion(struct orders *orders, unsigned site, struct uuid topic_id)
{
    struct delete_topics_request_topics topic = {.topic_id = topic_id};
    const struct image *image = peek_image(orders->pair->sites[site].cluster);
    const struct topic_image *found = image != NULL ? image_topic_by_id(image, topic_id) : NULL;
    /* A restored cluster makes no backup until it has claimed its folder, so promise 10 leaves only a purge. */
    const bool purge = found != NULL && tier_ownership_of(image).role == TIER_GUEST &&
                       tier_backup_is_enabled(image, topic_image_name(found));
    const struct delete_topics_request request = {
        .topics = &topic, .topics_count = 1, .timeout_ms = ORDER_TIMEOUT_MS, .purge = purge};
    const struct kafka_call call = {
        .key = API_DELETE_TOPICS, .version_min = DELETE_BY_ID_VERSION, .request = &request, .error_of = deletion_error};

    return orders_insist(orders, site, &call, ERROR_UNKNOWN_TOPIC_ID);
}

static int16_t growth_error(const void *response)
{
    return ((const struct create_partitions_response *)response)->results[0].error_code;
}

bool order_partitions(struct orders *orders, unsigned site, const char *name, int32_t count)
{
    struct create_partitions_request_topics topic = {.name = string_of(name), .count = count, .assignments_count = -1};
    const struct create_partitions_request request = {
        .topics = &topic, .topics_count = 1, .timeout_ms = ORDER_TIMEOUT_MS};
    const struct kafka_call call = {.key = API_CREATE_PARTITIONS, .request = &request, .error_of = growth_error};

    return orders_insist(orders, site, &call, ERROR_INVALID_PARTITIONS);
}

void order_trim(struct orders *orders, unsigned site, const char *name, int32_t partition, int64_t offset)
{
    struct delete_records_request_topics_partitions row = {.partition_index = partition, .offset = offset};
    struct delete_records_request_topics topic = {.name = string_of(name), .partitions = &row, .partitions_count = 1};
    const struct delete_records_request request = {.topics = &topic, .topics_count = 1, .timeout_ms = ORDER_TIMEOUT_MS};
    const struct kafka_route route = {.kind = KAFKA_TO_LEADER, .name = topic.name, .id = partition};
    const struct kafka_call call = {.route = route, .key = API_DELETE_RECORDS, .request = &request};

    (void)orders_try(orders, site, &call);
}

void order_move(struct orders *orders, unsigned site, const char *name, int32_t partition, int32_t *replicas,
                int32_t count)
{
    struct alter_partition_reassignments_request_topics_partitions row = {.partition_index = partition,
                                                                          .replicas_count = count};
    struct alter_partition_reassignments_request_topics topic = {
        .name = string_of(name), .partitions = &row, .partitions_count = 1};
    const struct alter_partition_reassignments_request request = {
        .timeout_ms = ORDER_TIMEOUT_MS, .allow_replication_factor_change = true, .topics = &topic, .topics_count = 1};

    row.replicas = replicas;
    (void)orders_try(orders, site, &(struct kafka_call){.key = API_ALTER_PARTITION_REASSIGNMENTS, .request = &request});
}

/* --- settings, ACLs and quotas --- */

#define CONFIG_REMOVAL 1 /* an operation of IncrementalAlterConfigs */

static int16_t setting_error(const void *response)
{
    return ((const struct incremental_alter_configs_response *)response)->responses[0].error_code;
}

bool order_setting(struct orders *orders, unsigned site, enum config_resource type, const char *resource,
                   const char *key, const char *value)
{
    struct incremental_alter_configs_request_resources_configs config = {
        .name = string_of(key),
        .config_operation = value == NULL ? CONFIG_REMOVAL : 0,
        .value = value != NULL ? string_of(value) : STRING_NULL};
    struct incremental_alter_configs_request_resources row = {
        .resource_type = (int8_t)type, .resource_name = string_of(resource), .configs = &config, .configs_count = 1};
    const struct incremental_alter_configs_request request = {.resources = &row, .resources_count = 1};
    const struct kafka_call call = {
        .key = API_INCREMENTAL_ALTER_CONFIGS, .request = &request, .error_of = setting_error};

    return orders_insist(orders, site, &call, ERROR_NONE);
}

static int16_t grant_error(const void *response)
{
    return ((const struct create_acls_response *)response)->results[0].error_code;
}

static int16_t revocation_error(const void *response)
{
    return ((const struct delete_acls_response *)response)->filter_results[0].error_code;
}

bool order_acl(struct orders *orders, unsigned site, const struct acl *acl, bool present)
{
    struct create_acls_request_creations creation = {.resource_type = acl->resource_type,
                                                     .resource_name = acl->name,
                                                     .resource_pattern_type = acl->pattern_type,
                                                     .principal = acl->principal,
                                                     .host = acl->host,
                                                     .operation = acl->operation,
                                                     .permission_type = acl->permission};
    struct delete_acls_request_filters filter = {.resource_type_filter = acl->resource_type,
                                                 .resource_name_filter = acl->name,
                                                 .pattern_type_filter = acl->pattern_type,
                                                 .principal_filter = acl->principal,
                                                 .host_filter = acl->host,
                                                 .operation = acl->operation,
                                                 .permission_type = acl->permission};
    const struct create_acls_request grant = {.creations = &creation, .creations_count = 1};
    const struct delete_acls_request revocation = {.filters = &filter, .filters_count = 1};
    const struct kafka_call calls[] = {{.key = API_DELETE_ACLS, .request = &revocation, .error_of = revocation_error},
                                       {.key = API_CREATE_ACLS, .request = &grant, .error_of = grant_error}};

    return orders_insist(orders, site, &calls[present], ERROR_NONE);
}

static int16_t quota_error(const void *response)
{
    return ((const struct alter_client_quotas_response *)response)->entries[0].error_code;
}

bool order_fetch_quota(struct orders *orders, unsigned site, int32_t rate)
{
    struct alter_client_quotas_request_entries_entity entity = {.entity_type = STRING("client-id")};
    struct alter_client_quotas_request_entries_ops operation = {
        .key = STRING("consumer_byte_rate"), .value = rate, .remove = rate == 0};
    struct alter_client_quotas_request_entries entry = {
        .entity = &entity, .entity_count = 1, .ops = &operation, .ops_count = 1};
    const struct alter_client_quotas_request request = {.entries = &entry, .entries_count = 1};
    const struct kafka_call call = {.key = API_ALTER_CLIENT_QUOTAS, .request = &request, .error_of = quota_error};

    return orders_insist(orders, site, &call, ERROR_NONE);
}

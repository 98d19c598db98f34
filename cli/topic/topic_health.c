/* See topic_health.h. */
#include "cli/topic/topic_health.h"

#include "cli/client/configs.h"
#include "cli/text/text.h"
#include "common/acl/acl.h"
#include "common/base/assert.h"
#include "common/base/memory.h"
#include "common/client/offsets.h"
#include "common/wire/error.h"
#include "wire/describe_topic_partitions.h"
#include "wire/list_partition_reassignments.h"

/* Topics that are asked for together, and the result for each. */
struct health_batch {
    const struct metadata_response_topics *topics;
    struct topic_health *healths;
    int32_t count;
};

/* NULL if the topic is not in the batch. */
static struct topic_health *health_of(const struct health_batch *batch, struct string name)
{
    for (int32_t i = 0; i < batch->count; i++) {
        if (string_equal(batch->topics[i].name, name)) {
            return &batch->healths[i];
        }
    }
    return NULL;
}

static bool is_described(const struct metadata_response_topics *topic)
{
    return topic->name.data != NULL && topic->partitions_count > 0;
}

static void take_settings(const struct describe_configs_response_results *result, struct topic_health *health)
{
    health->minimum = (int32_t)configs_number(result, "min.insync.replicas");
    health->settings_known = result->error_code == ERROR_NONE;
    for (int32_t i = 0; health->settings_known && i < result->configs_count; i++) {
        const struct describe_configs_response_results_configs *config = &result->configs[i];

        if (config->config_source != SOURCE_DEFAULT && config->value.data != NULL) {
            buffer_append_format(&health->settings, "%.*s%c%.*s%c", STRING_ARGS(config->name), '\0',
                                 STRING_ARGS(config->value), '\0');
        }
    }
}

static void fetch_settings(struct server *server, const struct health_batch *batch)
{
    struct describe_configs_request_resources resources[TOPIC_HEALTH_BATCH];
    struct describe_configs_request request = {.resources = resources};
    struct reply reply;

    for (int32_t i = 0; i < batch->count; i++) {
        if (is_described(&batch->topics[i]) && !batch->healths[i].settings_denied) {
            resources[request.resources_count++] =
                (struct describe_configs_request_resources){.resource_type = RESOURCE_TOPIC,
                                                            .resource_name = batch->topics[i].name,
                                                            .configuration_keys_count = -1};
        }
    }
    const struct describe_configs_response *body = server_query(server, API_DESCRIBE_CONFIGS, &request, &reply);

    for (int32_t i = 0; body != NULL && i < body->results_count; i++) {
        struct topic_health *health = health_of(batch, body->results[i].resource_name);

        if (health != NULL) {
            take_settings(&body->results[i], health);
        }
    }
    reply_deinit(&reply);
}

static void take_partition(const struct describe_topic_partitions_response_topics_partitions *row,
                           struct topic_health *health)
{
    struct eligible_ids *eligible;

    if (row->partition_index < 0 || row->partition_index >= health->count) {
        return;
    }
    eligible = &health->eligible[row->partition_index];
    for (int32_t i = 0; i < row->eligible_leader_replicas_count && i < TOPIC_HEALTH_IDS_MAX; i++) {
        eligible->ids[eligible->count++] = row->eligible_leader_replicas[i];
        health->any_eligible = true;
    }
}

/* Reads the page at the request's cursor. Returns the response, which lives in `reply`, if another page follows. */
static const struct describe_topic_partitions_response *
fetch_page(struct server *server, const struct describe_topic_partitions_request *request,
           const struct health_batch *batch, struct reply *reply)
{
    const struct describe_topic_partitions_response *body =
        server_query(server, API_DESCRIBE_TOPIC_PARTITIONS, request, reply);

    for (int32_t t = 0; body != NULL && t < body->topics_count; t++) {
        struct topic_health *health = health_of(batch, body->topics[t].name);
        const int32_t operations = body->topics[t].topic_authorized_operations;

        if (health != NULL && operations != INT32_MIN) {
            health->settings_denied = ((uint32_t)operations & 1U << ACL_DESCRIBE_CONFIGS) == 0;
        }
        for (int32_t p = 0; health != NULL && p < body->topics[t].partitions_count; p++) {
            take_partition(&body->topics[t].partitions[p], health);
        }
    }
    return body != NULL && body->next_cursor != NULL ? body : NULL;
}

static void fetch_eligible(struct server *server, const struct health_batch *batch)
{
    struct describe_topic_partitions_request_topics topics[TOPIC_HEALTH_BATCH];
    struct describe_topic_partitions_request_cursor cursor = {.topic_name = STRING("")};
    struct describe_topic_partitions_request request;

    describe_topic_partitions_request_init(&request);
    request.topics = topics;
    for (int32_t i = 0; i < batch->count; i++) {
        if (is_described(&batch->topics[i])) {
            topics[request.topics_count++] =
                (struct describe_topic_partitions_request_topics){.name = batch->topics[i].name};
        }
    }
    /* A request without topics would describe all. */
    for (bool more = request.topics_count > 0; more; request.cursor = &cursor) {
        struct reply reply;
        const struct describe_topic_partitions_response *page = fetch_page(server, &request, batch, &reply);
        const struct topic_health *next = page != NULL ? health_of(batch, page->next_cursor->topic_name) : NULL;

        more = next != NULL && partition_order(page->next_cursor->topic_name, page->next_cursor->partition_index,
                                               cursor.topic_name, cursor.partition_index) > 0;
        if (more) {
            cursor.topic_name = batch->topics[next - batch->healths].name;
            cursor.partition_index = page->next_cursor->partition_index;
        }
        reply_deinit(&reply);
    }
}

void topic_health_fetch(struct server *node, const struct metadata_response_topics *topics, int32_t count,
                        struct topic_health *healths)
{
    const struct health_batch batch = {topics, healths, count};

    ASSERT(count <= TOPIC_HEALTH_BATCH);
    for (int32_t i = 0; i < count; i++) {
        healths[i] = (struct topic_health){.count = topics[i].partitions_count};
        healths[i].eligible = memory_alloc_zero((size_t)healths[i].count + 1, sizeof(struct eligible_ids));
    }
    if (node != NULL) {
        /* The first response says which settings the user may read. Asking for others would be audited as a denial. */
        fetch_eligible(node, &batch);
        fetch_settings(node, &batch);
    }
}

void topic_health_deinit(struct topic_health *health)
{
    memory_free(health->eligible);
    buffer_deinit(&health->settings);
    *health = (struct topic_health){0};
}

/* The key or value at *at, which it advances. */
static struct string next_text(const struct topic_health *health, size_t *at)
{
    const struct string text = string_of((const char *)health->settings.data + *at);

    *at += text.size + 1;
    return text;
}

void topic_health_append_settings(struct buffer *out, const struct topic_health *health)
{
    const char *none = health->settings_known ? "the defaults" : "unknown";

    buffer_append_format(out, "Settings  %s", health->settings.size == 0 ? none : "");
    for (size_t at = 0; at < health->settings.size;) {
        buffer_append_format(out, "%s", at > 0 ? "\n          " : "");
        text_append_shown(out, next_text(health, &at));
        buffer_append(out, "=", 1);
        text_append_shown(out, next_text(health, &at));
    }
    buffer_append(out, "\n", 1);
}

void topic_health_settings_json(struct json_writer *json, const struct topic_health *health)
{
    json_name(json, "configs");
    if (!health->settings_known) {
        json_null(json);
        return;
    }
    json_begin_object(json);
    for (size_t at = 0; at < health->settings.size;) {
        const char *key = next_text(health, &at).data;

        json_member_string(json, key, next_text(health, &at));
    }
    json_end_object(json);
}

const struct eligible_ids *topic_health_eligible(const struct topic_health *health, int32_t partition)
{
    static const struct eligible_ids none;

    return partition >= 0 && partition < health->count ? &health->eligible[partition] : &none;
}

/* `moves` may be NULL. The rule is the leader's: replicas that are being added do not raise the minimum. */
static int32_t count_under(const struct metadata_response_topics *topic, int32_t minimum,
                           const struct list_partition_reassignments_response *moves)
{
    const uint32_t count = (uint32_t)topic->partitions_count;
    int32_t *adding = memory_alloc_zero((size_t)count + 1, sizeof(*adding)); /* by partition index */
    int32_t under = 0;

    for (int32_t t = 0; moves != NULL && t < moves->topics_count; t++) {
        const struct list_partition_reassignments_response_topics *moving = &moves->topics[t];

        for (int32_t p = 0; p < moving->partitions_count && string_equal(moving->name, topic->name); p++) {
            if ((uint32_t)moving->partitions[p].partition_index < count) {
                adding[moving->partitions[p].partition_index] = moving->partitions[p].adding_replicas_count;
            }
        }
    }
    for (uint32_t i = 0; i < count; i++) {
        const struct metadata_response_topics_partitions *partition = &topic->partitions[i];
        const uint32_t index = (uint32_t)partition->partition_index;
        const int32_t settled = partition->replica_nodes_count - (index < count ? adding[index] : 0);

        under += partition->leader_id >= 0 && partition->isr_nodes_count < (minimum < settled ? minimum : settled);
    }
    memory_free(adding);
    return under;
}

int32_t topic_health_count_under(struct cli *cli, const struct metadata_response_topics *topic, int32_t minimum)
{
    const struct list_partition_reassignments_request request = {.timeout_ms = 1000, .topics_count = -1};
    int32_t under = count_under(topic, minimum, NULL);
    struct server *server = under > 0 ? session_find_node(cli->session) : NULL;
    struct reply reply;

    if (server != NULL) {
        under = count_under(topic, minimum, server_query(server, API_LIST_PARTITION_REASSIGNMENTS, &request, &reply));
        reply_deinit(&reply);
    }
    return under;
}

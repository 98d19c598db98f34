/* More about a topic's replicas. */
#include "cli/topic/topic_health.h"

#include "cli/client/configs.h"
#include "common/base/memory.h"
#include "wire/describe_topic_partitions.h"
#include "wire/list_partition_reassignments.h"

#include <stdlib.h>

static void fetch_min_isr(struct server *server, struct string name, struct topic_health *health)
{
    struct string key = STRING("min.insync.replicas");
    struct reply reply;
    const struct describe_configs_response_results *result =
        configs_describe(server, RESOURCE_TOPIC, name, &key, 1, &reply);

    if (result != NULL && result->configs_count == 1 && result->configs[0].value.data != NULL) {
        char text[16] = {0};
        const struct string value = result->configs[0].value;

        memcpy(text, value.data, value.size < sizeof(text) ? value.size : sizeof(text) - 1);
        health->minimum = (int32_t)strtol(text, NULL, 10);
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

/* One page from partition `first` on; where the next begins, -1: that was the last. */
static int32_t fetch_page(struct server *server, struct string name, int32_t first, struct topic_health *health)
{
    struct describe_topic_partitions_request_cursor cursor = {.topic_name = name, .partition_index = first};
    struct describe_topic_partitions_request_topics topic = {.name = name};
    struct describe_topic_partitions_request request;
    struct reply reply;
    int32_t next = -1;

    describe_topic_partitions_request_init(&request);
    request.topics_count = 1;
    request.topics = &topic;
    request.cursor = first > 0 ? &cursor : NULL;
    if (server_call(server, API_DESCRIBE_TOPIC_PARTITIONS, VERSION_ANY, &request, &reply) == STATUS_OK) {
        const struct describe_topic_partitions_response *body = reply_body(&reply);

        for (int32_t i = 0; body->topics_count == 1 && i < body->topics[0].partitions_count; i++) {
            take_partition(&body->topics[0].partitions[i], health);
        }
        if (body->next_cursor != NULL && body->next_cursor->partition_index > first) {
            next = body->next_cursor->partition_index;
        }
    }
    reply_deinit(&reply);
    return next;
}

void topic_health_fetch(struct cli *cli, const struct metadata_response_topics *topic, struct topic_health *health)
{
    struct server *server = session_find_node(cli->session);
    int32_t first = 0;

    *health = (struct topic_health){.count = topic->partitions_count};
    health->eligible = memory_alloc_zero((size_t)topic->partitions_count + 1, sizeof(*health->eligible));
    if (server == NULL) {
        return;
    }
    fetch_min_isr(server, topic->name, health);
    while (first >= 0 && server_version(server, API_DESCRIBE_TOPIC_PARTITIONS) >= 0) {
        first = fetch_page(server, topic->name, first, health);
    }
}

void topic_health_deinit(struct topic_health *health)
{
    memory_free(health->eligible);
    *health = (struct topic_health){0};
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

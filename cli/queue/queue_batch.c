/* See queue_batch.h. */
#include "cli/queue/queue_batch.h"

#include "cli/client/offsets.h"
#include "common/base/assert.h"
#include "common/base/memory.h"
#include "common/wire/error.h"

#include <stdlib.h>

/* NULL if the batch has no such queue. */
static struct queue *queue_named(struct queue_batch *batch, struct string name)
{
    for (size_t i = 0; i < batch->count; i++) {
        if (string_equal(batch->queues[i].name, name)) {
            return &batch->queues[i];
        }
    }
    return NULL;
}

/* Describes the groups whose coordinator is that of the queue at `first`, unless that has been done. */
static void describe_groups(struct queue_batch *batch, size_t first)
{
    struct server *coordinator = batch->queues[first].positions.coordinator;
    struct string names[QUEUE_BATCH_MAX];
    struct share_group_describe_request request = {.group_ids = names};

    for (size_t i = 0; i < batch->count && coordinator != NULL; i++) {
        if (batch->queues[i].positions.coordinator == coordinator) {
            if (i < first) {
                return;
            }
            names[request.group_ids_count++] = batch->queues[i].name;
        }
    }
    const struct share_group_describe_response *body =
        coordinator != NULL ? server_query(coordinator, API_SHARE_GROUP_DESCRIBE, &request, &batch->descriptions[first])
                            : NULL;

    for (int32_t i = 0; body != NULL && i < body->groups_count; i++) {
        struct queue *queue = queue_named(batch, body->groups[i].group_id);

        if (queue != NULL && body->groups[i].error_code == ERROR_NONE) {
            queue->group = &body->groups[i];
        }
    }
}

static void describe_configs(struct queue_batch *batch, struct server *node)
{
    struct describe_configs_request_resources resources[QUEUE_BATCH_MAX];
    const struct describe_configs_request request = {.resources = resources, .resources_count = (int32_t)batch->count};

    for (size_t i = 0; i < batch->count; i++) {
        resources[i] = (struct describe_configs_request_resources){
            .resource_type = RESOURCE_GROUP, .resource_name = batch->queues[i].name, .configuration_keys_count = -1};
    }
    const struct describe_configs_response *body = server_query(node, API_DESCRIBE_CONFIGS, &request, &batch->configs);

    for (int32_t i = 0; body != NULL && i < body->results_count; i++) {
        struct queue *queue = queue_named(batch, body->results[i].resource_name);

        if (queue != NULL && body->results[i].error_code == ERROR_NONE) {
            queue->configs = &body->results[i];
        }
    }
}

static void want_topic(struct buffer *wanted, struct string name)
{
    const struct metadata_request_topics *topics = (const void *)wanted->data;

    for (size_t i = wanted->size / sizeof(*topics); i > 0; i--) {
        if (string_equal(topics[i - 1].name, name)) {
            return;
        }
    }
    buffer_append(wanted, &(struct metadata_request_topics){.name = name}, name.size > 0 ? sizeof(*topics) : 0);
}

static void describe_topics(struct queue_batch *batch, struct server *node)
{
    struct buffer wanted = {0};

    for (size_t i = 0; i < batch->count; i++) {
        const struct queue *queue = &batch->queues[i];

        if (queue_batch_has(batch, i)) {
            want_topic(&wanted, queue_config(queue, DEAD_LETTER_TOPIC_KEY));
            for (size_t k = 0; k < queue->positions.count; k++) {
                want_topic(&wanted, queue->positions.rows[k].topic);
            }
        }
    }
    const struct metadata_request request = {.topics = (void *)wanted.data,
                                             .topics_count = (int32_t)(wanted.size / sizeof(*request.topics))};

    batch->topics = request.topics_count > 0 ? server_query(node, API_METADATA, &request, &batch->metadata) : NULL;
    if (batch->topics != NULL) {
        batch->offsets = offsets_find_of_topics(node->session, batch->topics->topics, batch->topics->topics_count,
                                                &batch->offset_count);
    }
    buffer_deinit(&wanted);
}

struct queue_batch *queue_batch_load(struct session *session, const struct string *names, size_t count)
{
    struct queue_batch *batch = memory_alloc_zero(1, sizeof(*batch));
    struct group_positions positions[QUEUE_BATCH_MAX];
    struct server *node = session_find_node(session);

    ASSERT(count <= QUEUE_BATCH_MAX);
    batch->count = count;
    share_positions_try_fetch(session, names, count, positions);
    for (size_t i = 0; i < count; i++) {
        batch->queues[i] = (struct queue){.session = session, .name = names[i], .positions = positions[i]};
    }
    for (size_t i = 0; i < count; i++) {
        describe_groups(batch, i);
    }
    if (node != NULL) {
        describe_configs(batch, node);
        describe_topics(batch, node);
    }
    return batch;
}

void queue_batch_destroy(struct queue_batch *batch)
{
    if (batch == NULL) {
        return;
    }
    for (size_t i = 0; i < batch->count; i++) {
        queue_deinit(&batch->queues[i]);
        reply_deinit(&batch->descriptions[i]);
    }
    memory_free(batch->offsets);
    reply_deinit(&batch->configs);
    reply_deinit(&batch->metadata);
    memory_free(batch);
}

bool queue_batch_has(const struct queue_batch *batch, size_t index)
{
    return batch->queues[index].group != NULL && batch->queues[index].configs != NULL;
}

bool queue_batch_dead_letters(const struct queue_batch *batch, const struct queue *queue, struct string topic,
                              struct dead_letters *letters)
{
    const struct cached_topic *known = metadata_cache_topic(&queue->session->client.metadata, topic);
    const struct partition_offsets key = {.topic = topic, .partition = 0};
    struct partition_offsets *first =
        batch->offset_count > 0 && known != NULL
            ? bsearch(&key, batch->offsets, batch->offset_count, sizeof(key), partition_offsets_compare)
            : NULL;
    const struct partition_offsets *end = first;

    while (first != NULL && end < batch->offsets + batch->offset_count && string_equal(end->topic, topic)) {
        end++;
    }
    if (first == NULL || end - first != known->partition_count) {
        return false;
    }
    *letters = (struct dead_letters){.partition_count = known->partition_count,
                                     .offsets = first,
                                     .resolved = {queue_config(queue, RESOLVED_LETTERS_KEY), known->id}};
    letters->count = dead_letters_count(first, (size_t)letters->partition_count, &letters->resolved);
    return letters->count >= 0;
}

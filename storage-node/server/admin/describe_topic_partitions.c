/* DescribeTopicPartitions (KIP-966): topics page by page. */
#include "storage-node/server/admin/admin_handlers.h"

#include "common/metadata/topic_name.h"
#include "common/rpc/server/error_response.h"
#include "common/rpc/server/image_request.h"
#include "common/wire/error.h"
#include "storage-node/server/shard/describe.h"
#include "wire/describe_topic_partitions.h"

#include <stdlib.h>

/* max.request.partition.size.limit: partitions in one answer at most. */
#define PARTITIONS_MAX 2000

struct partitions_page {
    const struct image *image;
    struct rpc_request *request;
    struct describe_topic_partitions_response *response;
    int32_t left;
    const struct describe_topic_partitions_request_cursor *cursor; /* NULL: from the beginning */
};

static void partitions_fill(struct partitions_page *page, int32_t index, const struct partition_image *row,
                            struct describe_topic_partitions_response_topics_partitions *answer)
{
    const struct shard *shard = shard_of_request(page->request);

    describe_topic_partitions_response_topics_partitions_init(answer);
    answer->partition_index = index;
    answer->error_code = describe_leader(shard, page->image, row, page->request->listener, &answer->leader_id);
    answer->leader_epoch = row->leader_epoch;
    answer->replica_nodes_count = row->replica_count;
    answer->replica_nodes = (int32_t *)(uintptr_t)row->replicas;
    answer->isr_nodes_count = row->isr_count;
    answer->isr_nodes = (int32_t *)(uintptr_t)row->isr;
    answer->eligible_leader_replicas_count = row->elr_count;
    answer->eligible_leader_replicas = (int32_t *)(uintptr_t)row->elr;
    answer->last_known_elr_count = row->last_known_elr_count;
    answer->last_known_elr = (int32_t *)(uintptr_t)row->last_known_elr;
    answer->offline_replicas_count = describe_offline(shard, page->image, &page->request->arena, row,
                                                      page->request->listener, &answer->offline_replicas);
}

/* One topic, or as much of it as fits. False: the page is full and the cursor is set. */
static bool partitions_topic(struct partitions_page *page, const struct topic_image *topic, struct string name)
{
    struct describe_topic_partitions_response_topics *answer;
    const int32_t count = topic != NULL ? topic_image_partition_count(topic) : 0;
    int32_t first = 0;

    if (page->left == 0) {
        page->response->next_cursor = arena_need(&page->request->arena, 1, sizeof(*page->response->next_cursor));
        page->response->next_cursor->topic_name = name;
        page->response->next_cursor->partition_index = 0;
        return false;
    }
    answer = &page->response->topics[page->response->topics_count++];
    describe_topic_partitions_response_topics_init(answer);
    answer->name = name;
    if (!rpc_authorize(page->request, ACL_DESCRIBE, ACL_TOPIC, name)) {
        answer->error_code = ERROR_TOPIC_AUTHORIZATION_FAILED;
        return true;
    }
    answer->topic_authorized_operations = rpc_authorized_operations(page->request, ACL_TOPIC, name);
    if (topic == NULL) {
        answer->error_code = topic_name_valid(name) ? ERROR_UNKNOWN_TOPIC_OR_PARTITION : ERROR_INVALID_TOPIC_EXCEPTION;
        return true;
    }
    answer->topic_id = topic_image_id(topic);
    answer->is_internal = topic_name_internal(name);
    if (page->cursor != NULL && string_equal(page->cursor->topic_name, name)) {
        first = page->cursor->partition_index < count ? page->cursor->partition_index : count;
    }
    answer->partitions = arena_need(&page->request->arena, (size_t)(count - first), sizeof(*answer->partitions));
    for (int32_t i = first; i < count; i++) {
        struct partition_image row;

        if (page->left == 0) {
            page->response->next_cursor = arena_need(&page->request->arena, 1, sizeof(*page->response->next_cursor));
            page->response->next_cursor->topic_name = name;
            page->response->next_cursor->partition_index = i;
            return false;
        }
        if (topic_image_partition(topic, i, &row)) {
            partitions_fill(page, i, &row, &answer->partitions[answer->partitions_count++]);
            page->left--;
        }
    }
    return true;
}

static int partitions_compare_names(const void *a, const void *b)
{
    return string_compare(((const struct describe_topic_partitions_request_topics *)a)->name,
                          ((const struct describe_topic_partitions_request_topics *)b)->name);
}

/* Whether the next page can begin where the cursor says: at a partition, of a topic that the request names if it names
 * any. */
static bool partitions_cursor_valid(const struct describe_topic_partitions_request *body)
{
    if (body->cursor == NULL) {
        return true;
    }
    for (int32_t i = 0; i < body->topics_count; i++) {
        if (string_equal(body->topics[i].name, body->cursor->topic_name)) {
            return body->cursor->partition_index >= 0;
        }
    }
    return body->topics_count == 0 && body->cursor->partition_index >= 0;
}

static void partitions_look(struct rpc_request *request, const struct image *image)
{
    struct describe_topic_partitions_request *body = request->body;
    struct partitions_page page = {.image = image, .request = request, .response = request->response};
    const bool all = body->topics_count == 0;
    const size_t count = all ? image_topic_count(image) : (size_t)body->topics_count;
    const size_t first = all && body->cursor != NULL ? image_topic_lower_bound(image, body->cursor->topic_name) : 0;

    describe_hold_image(image, request);
    page.left = body->response_partition_limit < PARTITIONS_MAX ? body->response_partition_limit : PARTITIONS_MAX;
    page.left = page.left > 0 ? page.left : 1;
    page.cursor = body->cursor;
    page.response->topics = arena_need(&request->arena, count, sizeof(*page.response->topics));
    if (!all) {
        qsort(body->topics, (size_t)body->topics_count, sizeof(*body->topics), partitions_compare_names);
    }
    for (size_t i = first; i < count; i++) {
        const struct topic_image *topic = all ? image_topic_at(image, i)
                                              : image_topic_by_name(image, body->topics[i].name);
        const struct string name = all ? topic_image_name(topic) : body->topics[i].name;

        if (all && !rpc_is_allowed(request, ACL_DESCRIBE, ACL_TOPIC, name)) {
            continue;
        }
        if (!all && page.cursor != NULL && string_compare(name, page.cursor->topic_name) < 0) {
            continue;
        }
        if (!all && i > 0 && string_equal(name, body->topics[i - 1].name)) {
            continue; /* named twice */
        }
        if (!partitions_topic(&page, topic, name)) {
            break;
        }
    }
    rpc_request_complete(request);
}

void handle_describe_topic_partitions(struct rpc_request *request)
{
    const struct describe_topic_partitions_request *body = request->body;
    struct image *image = shard_of_request(request)->image;

    if (!partitions_cursor_valid(body)) {
        rpc_answer_failure(request, ERROR_INVALID_REQUEST, NULL);
        rpc_request_complete(request);
        return;
    }
    /* A page of all topics holds as many partitions as it may, if there are so many. */
    rpc_request_look(request, image, body->topics_count > 0 ? request->named : image_partition_count(image),
                     partitions_look);
}

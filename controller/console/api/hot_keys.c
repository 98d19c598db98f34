/* A topic's busiest partitions, with the keys and clients that write most to them. Keys are the users' data, so the
 * leaders are asked as the caller, and nothing is kept in the sample. */
#include "controller/console/api/handlers.h"
#include "controller/console/api/record_audit.h"
#include "wire/describe_cluster.h"

#include <stdlib.h>

#define PARTITIONS_SHOWN 20

#define hot_partition describe_cluster_response_hot_partitions

static int compare_busiest(const void *left, const void *right)
{
    const int64_t a = (*(const struct hot_partition *const *)left)->bytes_in_per_second;
    const int64_t b = (*(const struct hot_partition *const *)right)->bytes_in_per_second;

    return (a < b) - (a > b);
}

static void member_percent(struct json_writer *json, double share)
{
    json_name(json, "percent");
    json_real(json, 100 * share);
}

static void write_partition(struct json_writer *json, const struct hot_partition *row)
{
    json_begin_object(json);
    json_member_number(json, "partition", row->partition);
    json_member_number(json, "bytes_per_second", row->bytes_in_per_second);
    json_name(json, "keys");
    json_begin_array(json);
    for (int32_t i = 0; i < row->keys_count; i++) {
        json_begin_object(json);
        member_data(json, "key", row->keys[i].key, (size_t)row->keys[i].size);
        member_percent(json, row->keys[i].share);
        json_end_object(json);
    }
    json_end_array(json);
    json_name(json, "clients");
    json_begin_array(json);
    for (int32_t i = 0; i < row->clients_count; i++) {
        json_begin_object(json);
        json_member_string(json, "principal", row->clients[i].principal);
        json_member_string(json, "client_id", row->clients[i].client_id);
        member_percent(json, row->clients[i].share);
        json_end_object(json);
    }
    json_end_array(json);
    json_end_object(json);
}

void list_hot_keys(struct request *request)
{
    const struct describe_cluster_request body = {
        .endpoint_type = 1, .hot_partitions = PARTITIONS_SHOWN, .hot_topic = request->name, .include_hot_keys = true};
    const size_t nodes = image_broker_count(request->loop.image);
    const struct hot_partition **rows =
        arena_need(request->arena, nodes * PARTITIONS_SHOWN + 1, sizeof(struct hot_partition *));
    bool incomplete = false;
    size_t count = 0;

    if (request_topic(request, request->name, ACL_READ) == NULL) {
        return;
    }
    struct call **calls = link_ask_nodes(request->link, API_DESCRIBE_CLUSTER, 0, &body, CALL_TIMEOUT_MS);

    request_note_throttle(request, API_DESCRIBE_CLUSTER);
    for (size_t i = 0; i < nodes; i++) {
        const struct describe_cluster_response *response = calls[i]->response;

        if (response == NULL || !response->hot_partitions_known) {
            incomplete = incomplete || !image_broker_at(request->loop.image, i)->fenced;
            continue;
        }
        for (int32_t k = 0; k < response->hot_partitions_count && k < PARTITIONS_SHOWN; k++) {
            rows[count++] = &response->hot_partitions[k];
        }
    }
    request_audit_read(request, "keys");
    qsort(rows, count, sizeof(struct hot_partition *), compare_busiest);
    json_begin_object(request->json);
    json_member_bool(request->json, "incomplete", incomplete);
    json_name(request->json, "items");
    json_begin_array(request->json);
    for (size_t i = 0; i < count && i < PARTITIONS_SHOWN; i++) {
        write_partition(request->json, rows[i]);
    }
    json_end_array(request->json);
    json_end_object(request->json);
}

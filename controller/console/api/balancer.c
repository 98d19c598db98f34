/* What the active controller's balancer is doing and why, and pausing it. */
#include "common/balance/view.h"
#include "common/metadata/records.h"
#include "common/wire/error.h"
#include "controller/console/api/handlers.h"
#include "wire/describe_quorum.h"

static void write_step(struct json_writer *json, const struct describe_quorum_response_balancer_steps *step)
{
    json_begin_object(json);
    json_member_string(json, "topic", step->topic);
    json_member_number(json, "partition", step->partition);
    json_member_string(json, "reason", step->reason);
    json_member_string(json, "explanation", step->explanation);
    json_member_ids(json, "from_nodes", step->from_nodes, step->from_nodes_count);
    json_member_ids(json, "to_nodes", step->to_nodes, step->to_nodes_count);
    json_member_bool(json, "running", step->running);
    json_member_known(json, "total_bytes", step->bytes);
    json_member_known(json, "copied_bytes", step->copied);
    json_end_object(json);
}

static void write_unhealed(struct request *request, const struct describe_quorum_response_balancer *balancer)
{
    struct json_writer *json = request->json;

    json_member_known(json, "unhealed_total", balancer->unhealed_total);
    json_name(json, "unhealed");
    json_begin_array(json);
    for (int32_t i = 0; i < balancer->unhealed_count; i++) {
        const struct describe_quorum_response_balancer_unhealed *row = &balancer->unhealed[i];

        if (acl_view_allows(request->viewer.acls, ACL_DESCRIBE, ACL_TOPIC, row->topic)) {
            json_begin_object(json);
            json_member_string(json, "topic", row->topic);
            json_member_number(json, "partition", row->partition);
            json_member_number(json, "node", row->node_id);
            json_member_string(json, "reason", row->reason);
            json_member_string(json, "explanation", row->explanation);
            json_end_object(json);
        }
    }
    json_end_array(json);
}

void get_balancer(struct request *request)
{
    struct describe_quorum_request_topics_partitions partition = {0};
    struct describe_quorum_request_topics topic = {
        .topic_name = STRING(CLUSTER_METADATA_TOPIC), .partitions = &partition, .partitions_count = 1};
    const struct describe_quorum_request body = {
        .topics = &topic, .topics_count = 1, .include_balancer = BALANCER_VIEW_STATUS};
    struct json_writer *json = request->json;

    if (request->loop.active < 0) {
        (void)request_check(request, ERROR_NOT_CONTROLLER, STRING_NULL);
    }
    const struct describe_quorum_response *response =
        request_call(request, controller_server_id(request->loop.active),
                     &(struct api_call){API_DESCRIBE_QUORUM, 0, false, &body, NULL});

    if (response == NULL || !request_check(request, response->error_code, response->error_message)) {
        return;
    }
    if (response->balancer_count < 1) {
        (void)request_fail(request, 503, "UNAVAILABLE", "The active controller has changed, or has no balancer.");
        return;
    }
    const struct describe_quorum_response_balancer *balancer = response->balancer;

    json_begin_object(json);
    json_member_string(json, "mode", balancer->mode);
    json_member_string(json, "state", balancer->state);
    json_member_string(json, "summary", balancer->summary);
    json_member_number(json, "steps_left", balancer->steps_left);
    json_member_bool(json, "truncated", balancer->truncated);
    json_member_known(json, "bytes_left", balancer->bytes_left);
    json_member_known(json, "seconds_left", balancer->seconds_left);
    json_name(json, "steps");
    json_begin_array(json);
    for (int32_t i = 0; i < balancer->steps_count; i++) {
        if (acl_view_allows(request->viewer.acls, ACL_DESCRIBE, ACL_TOPIC, balancer->steps[i].topic)) {
            write_step(json, &balancer->steps[i]);
        }
    }
    json_end_array(json);
    write_unhealed(request, balancer);
    json_end_object(json);
}

void pause_balancer(struct request *request)
{
    const struct config_image setting = {.name = STRING("balance.paused"),
                                         .value = string_of(body_flag(request, "paused") ? "true" : "false")};

    if (json_find(request->body, "paused") == NULL) {
        (void)request_invalid(request, "paused is required.");
    }
    alter_settings(request, CONFIG_BROKER, STRING(""), &setting, 1, false);
    respond_done(request);
}

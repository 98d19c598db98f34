/* See registry_calls.h. */
#include "common/client/registry_calls.h"

#include "common/schema/registry_api.h"
#include "wire/describe_cluster.h"

static void registry_reply_read(struct registry_reply *reply, const struct describe_cluster_response_registry *result,
                                struct arena *arena)
{
    const struct string body = arena_copy_string(arena, (struct string){(const char *)result->body.data,
                                                                        result->body.size});
    struct json_value *json = NULL;
    size_t error_at = 0;

    if (json_read(body, arena, &json, &error_at) != STATUS_OK) {
        reply->status = STATUS_UNREACHABLE;
        reply->message = STRING("the registry's response is not JSON");
        return;
    }
    reply->status = result->status == 503 ? STATUS_UNREACHABLE : STATUS_OK;
    reply->message = schema_member_text(json, "message");
    if (reply->status == STATUS_OK) {
        reply->http_status = result->status;
        reply->code = schema_member_int32(json, "error_code");
        reply->body = body;
        reply->json = result->status == 200 ? json : NULL;
    }
}

struct registry_reply registry_client_ask(struct registry_client *client, struct registry_question question,
                                          struct arena *arena)
{
    const struct string body = question.body.data != NULL ? question.body : STRING("");
    struct describe_cluster_request_registry asked = {.method = string_of(question.method),
                                                      .target = question.target,
                                                      .body = {(const uint8_t *)body.data, body.size}};
    const struct describe_cluster_request request = {.endpoint_type = 1, .registry = &asked, .registry_count = 1};
    struct registry_reply reply = {.status = STATUS_UNREACHABLE, .message = STRING("no node responds")};
    size_t off = 0;
    bool on = false;

    if (question.target.size > INT16_MAX) {
        return (struct registry_reply){.http_status = 413, .body = STRING(""), .message = STRING("a name is too long")};
    }
    for (size_t i = 0; i < client->node_count && (on || off == 0 || !client->stops_if_off); i++) {
        const size_t index = (client->current + i) % client->node_count;
        struct kafka_call call = {.route = {.kind = KAFKA_TO_SERVER, .id = client->nodes[index]},
                                  .key = API_DESCRIBE_CLUSTER,
                                  .version_max = INT16_MAX,
                                  .request = &request};

        client->runner.call(client->runner.context, &call, 1);
        const struct describe_cluster_response *response = call.response;
        const bool is_off = response != NULL ? response->registry_count == 0 : call.status == STATUS_UNSUPPORTED;

        if (response != NULL && !is_off) {
            on = true;
            registry_reply_read(&reply, response->registry, arena);
        }
        kafka_call_deinit(&call);
        if (reply.status == STATUS_OK) {
            client->current = index;
            return reply;
        }
        off += is_off;
        reply.repeated |= call.sent && !is_off;
    }
    if (off > 0 && !on) {
        reply.status = STATUS_UNSUPPORTED;
        reply.message = off == client->node_count ? STRING("the schema registry is off")
                                                  : STRING("the schema registry is off on the nodes that respond");
    }
    return reply;
}

static enum status registry_client_get(struct registry_client *client, const struct schema_key *key,
                                       struct arena *arena, struct schema_definition *definition,
                                       struct schema_problem *problem)
{
    struct schema_problem name;
    struct buffer path = {0};

    registry_request_path(key, &path);
    const struct registry_reply reply = registry_client_ask(
        client, (struct registry_question){.method = "GET", .target = {(const char *)path.data, path.size}}, arena);

    buffer_deinit(&path);
    if (reply.json != NULL || reply.code / 100 == 404) {
        return registry_response_read(key, reply.http_status, reply.body, arena, definition, problem);
    }
    const enum status refusal = reply.http_status == 403 ? STATUS_DENIED : STATUS_INVALID;
    struct string why = reply.message;

    why.size -= why.size > 0 && why.data[why.size - 1] == '.';
    if (reply.status != STATUS_OK) {
        return schema_fail(problem, reply.status, "schemas cannot be looked up: %.*s", STRING_ARGS(why));
    }
    return schema_fail(problem, refusal, "%s is unknown: %.*s", schema_key_describe(key, &name), STRING_ARGS(why));
}

enum status registry_client_find(struct registry_client *client, const struct schema_key *key, struct arena *arena,
                                 struct schema_definition *definition, struct schema_problem *problem)
{
    const enum status status = registry_client_get(client, key, arena, definition, problem);

    if (status != STATUS_OK || key->subject.data == NULL) {
        return status;
    }
    /* Another registry may have given the id twice. As in schema_table_lookup, the schema that readers find counts. */
    return registry_client_get(client, &(struct schema_key){.id = definition->id}, arena, definition, problem);
}

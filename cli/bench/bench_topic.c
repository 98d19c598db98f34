/* The temporary topic of `millrace bench`: see bench.h. */
#include "cli/bench/bench.h"

#include "common/wire/error.h"
#include "wire/create_topics.h"
#include "wire/delete_topics.h"

bool bench_topic_create(const struct bench *bench, int32_t partitions, int16_t replicas)
{
    const char *what = "create the temporary topic";
    struct server *server = cli_node(bench->cli);
    const struct create_topics_response *body;
    struct create_topics_request_topics topic;
    struct create_topics_request request;
    struct reply reply;
    bool created;

    if (server == NULL) {
        return false;
    }
    create_topics_request_topics_init(&topic);
    topic.name = string_of(bench->topic);
    topic.num_partitions = partitions;
    topic.replication_factor = replicas;
    create_topics_request_init(&request);
    request.timeout_ms = (int32_t)bench->cli->timeout_ms;
    request.topics = &topic;
    request.topics_count = 1;
    body = server_call_or_complain(server, what, API_CREATE_TOPICS, &request, &reply);
    created = body != NULL && (body->topics_count == 1
                                   ? server_check(server, what, body->topics->error_code, body->topics->error_message)
                                   : server_check(server, what, ERROR_UNKNOWN_SERVER_ERROR, STRING_NULL));
    if (!created) {
        cli_note("if %s exists nevertheless, delete it; to use an existing topic: millrace bench TOPIC", bench->topic);
    }
    reply_deinit(&reply);
    return created;
}

bool bench_topic_delete(const struct bench *bench)
{
    const char *what = "delete the temporary topic";
    struct server *server = cli_node(bench->cli);
    struct delete_topics_request_topics topic = {.name = string_of(bench->topic)};
    /* Without a purge, a cluster that backs up all topics would first upload this one, and keep it. */
    struct delete_topics_request request = {.timeout_ms = (int32_t)bench->cli->timeout_ms, .purge = true};
    const struct delete_topics_response *body = NULL;
    struct reply reply = {.done = false};
    bool deleted;

    if (server != NULL) {
        request.topic_names = &topic.name;
        request.topic_names_count = 1;
        request.topics = &topic;
        request.topics_count = server_version(server, API_DELETE_TOPICS) >= 6 ? 1 : 0;
        body = server_call_or_complain(server, what, API_DELETE_TOPICS, &request, &reply);
    }
    deleted = body != NULL && body->responses_count == 1 &&
              server_check(server, what, body->responses->error_code, body->responses->error_message);
    if (!deleted) {
        cli_hint("delete it later: millrace topic delete %s", bench->topic);
    }
    reply_deinit(&reply);
    return deleted;
}

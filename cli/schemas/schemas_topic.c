/* See schemas_topic.h. */
#include "cli/schemas/schemas_topic.h"

#include "cli/client/offsets.h"
#include "common/base/memory.h"
#include "common/wire/error.h"

#define TABLE_BYTES_MAX ((size_t)1 << 30)
#define RETRY_MS 100

static void topic_call(void *context, struct kafka_call *call, size_t count UNUSED)
{
    struct schemas_topic *topic = context;
    struct reply reply;

    if (topic->log.changed) {
        topic->log.changed = false;
        topic->progress_ns = env_now_ns(topic->session->env);
    }
    call->timeout_ms = topic->timeout_ms;
    (void)session_call(topic->session, *call, &reply);
    *call = reply.call;
}

/* One attempt to reach the end of every partition. The ends come from ListOffsets, because the high watermark in a new
 * leader's fetch response may be too low. Returns Kafka's error code. */
static int16_t try_reading(struct schemas_topic *topic)
{
    const struct kafka_runner runner = {.call = topic_call, .context = topic};
    int16_t code = ERROR_NONE;

    if (routes_refresh(topic->session, &topic->routes, &code) != STATUS_OK) {
        return ERROR_NETWORK_EXCEPTION;
    }
    if (code != ERROR_NONE) {
        return code;
    }
    struct partition_offsets *rows = offsets_find_now(
        topic->session, &topic->routes, (struct offsets_options){.start = true, .end = true, .read_committed = true});

    for (int32_t i = 0; i < topic->routes.partition_count && code == ERROR_NONE; i++) {
        if (rows[i].start < 0 || rows[i].end < 0) {
            code = rows[i].error;
            /* The topic exists, so a leader that does not know the partition has only not opened it yet. */
            if (code == ERROR_NONE || code == ERROR_UNKNOWN_TOPIC_OR_PARTITION) {
                code = ERROR_LEADER_NOT_AVAILABLE;
            }
        }
    }
    if (code == ERROR_NONE) {
        code = schemas_log_catch_up(&topic->log, &runner, topic->routes.topic_id, rows,
                                    (size_t)topic->routes.partition_count);
    }
    memory_free(rows);
    return code;
}

static void read_to_end(struct schemas_topic *topic)
{
    int16_t code;

    topic->progress_ns = env_now_ns(topic->session->env);
    while ((code = try_reading(topic)) != ERROR_NONE && code != ERROR_UNKNOWN_TOPIC_OR_PARTITION &&
           kafka_error_retriable(code) &&
           !session_is_past(topic->session, topic->progress_ns + topic->timeout_ms * NS_PER_MS)) {
        session_sleep(topic->session, RETRY_MS);
    }
    topic->current = true;
    if (code == ERROR_TOPIC_AUTHORIZATION_FAILED) {
        topic->failure = schema_fail(&topic->problem, STATUS_DENIED, "you may not read the topic " SCHEMAS_TOPIC);
    } else if (code != ERROR_NONE && code != ERROR_UNKNOWN_TOPIC_OR_PARTITION) {
        topic->failure = schema_fail(&topic->problem, STATUS_UNREACHABLE,
                                     "the topic " SCHEMAS_TOPIC " cannot be read: %s", kafka_error_name(code));
    }
}

static enum status find_in_topic(struct schema_source *source, const struct schema_key *key, struct arena *arena,
                                 struct schema_definition *definition, struct schema_problem *problem)
{
    struct schemas_topic *topic = CONTAINER_OF(source, struct schemas_topic, source);
    /* What was read so far may know a subject, but not its latest version. */
    const bool settled = (key->subject.data == NULL || key->version != SCHEMA_VERSION_LATEST) &&
                         schema_table_find(topic->log.table, key) != NULL;
    struct schema_problem name;

    (void)arena;
    if (!settled && !topic->current && topic->failure == STATUS_OK) {
        read_to_end(topic);
    }
    if (!settled && topic->failure != STATUS_OK) {
        return schema_fail(problem, topic->failure, "%s is unknown: %s", schema_key_describe(key, &name),
                           topic->problem.text);
    }
    if (topic->routes.partition_count == 0) {
        return schema_fail(problem, STATUS_NOT_FOUND, "%s is unknown: there is no topic " SCHEMAS_TOPIC,
                           schema_key_describe(key, &name));
    }
    return schema_table_lookup(topic->log.table, key, definition, problem);
}

void schemas_topic_init(struct schemas_topic *topic, struct session *session, uint32_t timeout_ms)
{
    *topic = (struct schemas_topic){.source = {.find = find_in_topic}, .session = session, .timeout_ms = timeout_ms};
    routes_init(&topic->routes, STRING(SCHEMAS_TOPIC));
    schemas_log_init(&topic->log, SCHEMA_TABLE_TEXTS, TABLE_BYTES_MAX);
}

void schemas_topic_deinit(struct schemas_topic *topic)
{
    schemas_log_deinit(&topic->log);
    routes_deinit(&topic->routes);
}

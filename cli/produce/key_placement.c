/* See key_placement.h. */
#include "cli/produce/key_placement.h"

#include "cli/client/offsets.h"
#include "common/acl/acl.h"
#include "common/base/memory.h"
#include "common/client/keys/recent_keys.h"
#include "wire/metadata.h"

#define RIGHTS_VERSION_MIN 8
#define RIGHTS_TIMEOUT_MS 2000

/* A user who may only write must not leave a denied fetch in the audit log with every command. */
static bool may_read_topic(struct produce *produce)
{
    struct metadata_request_topics topic = {.name = produce->routes.topic};
    const struct metadata_request request = {
        .topics = &topic, .topics_count = 1, .include_topic_authorized_operations = true};
    const struct kafka_call call = {.route = {.kind = KAFKA_TO_ANY_NODE},
                                    .key = API_METADATA,
                                    .version_min = RIGHTS_VERSION_MIN,
                                    .version_max = VERSION_ANY,
                                    .request = &request,
                                    .timeout_ms = RIGHTS_TIMEOUT_MS};
    struct reply reply;

    (void)session_call(produce->session, call, &reply);
    const struct metadata_response *body = reply_body(&reply);
    const bool allowed = body != NULL && body->topics_count == 1 &&
                         ((uint32_t)body->topics->topic_authorized_operations & 1U << ACL_READ) != 0;

    reply_deinit(&reply);
    return allowed;
}

/* With connections of its own, because a fetch over the quota would hold up the records behind it. May be NULL. */
static struct recent_keys *read_sample(struct produce *produce)
{
    struct cli *reader = memory_alloc(sizeof(*reader));
    struct recent_keys *keys = NULL;

    *reader = *produce->session->cli;
    reader->session = NULL;
    if (cli_node(reader) != NULL) {
        const struct kafka_runner runner = session_runner(reader->session);

        keys = recent_keys_read(&runner, produce->routes.topic, produce->routes.partition_count);
        if (recent_keys_are_unknown(keys)) {
            cli_note("warning: the topic's recent keys could not be read, so new ones are placed as Java does");
        }
    }
    if (reader->session != NULL) {
        session_destroy(reader->session);
    }
    memory_free(reader);
    return keys;
}

static void warn_of_unusual_key(struct key_placement *placement, const struct produce *produce, struct bytes key,
                                int32_t partition, bool named)
{
    char text[KEY_WARNING_SIZE];

    if (!placement->told_encoding && recent_keys_encoded_unlike(placement->keys, key, text)) {
        placement->told_encoding = true;
        cli_note("warning: %s", text);
        cli_hint("only equal bytes are the same key; use --key-schema-id for a schema, or --json with "
                 "\"key\": {\"base64\": ...} for binary keys");
    }
    if (!placement->told_placement && recent_keys_placed_unlike(placement->keys, key, partition, named, text)) {
        placement->told_placement = true;
        cli_note("warning: %s", text);
        cli_hint("to find a key's partition: millrace consume %.*s --key KEY --exit --json",
                 STRING_ARGS(produce->routes.topic));
    }
}

int32_t key_placement_choose(struct key_placement *placement, struct produce *produce, struct bytes key, int32_t named)
{
    int32_t partition = named;

    if (key.size > 0 && !placement->asked) {
        placement->asked = true;
        placement->has_partitioner = property_options_get(&produce->cli->given, "partitioner") != NULL;
        if (!arguments_has(&produce->cli->arguments, "no-key-check") && may_read_topic(produce)) {
            placement->keys = read_sample(produce);
        }
    }
    const bool compared = key.size > 0 && placement->keys != NULL;

    if (named == PRODUCE_PARTITION_ANY) {
        partition = compared && !placement->has_partitioner
                        ? recent_keys_place(placement->keys, key, produce->producer.partition_count)
                        : producer_choose(&produce->producer, key);
    }
    if (compared) {
        warn_of_unusual_key(placement, produce, key, partition, named != PRODUCE_PARTITION_ANY);
    }
    return partition;
}

/* See key_placement.h. */
#include "cli/produce/key_placement.h"

#include "cli/client/configs.h"
#include "cli/client/offsets.h"
#include "cli/produce/topic_checks.h"
#include "common/acl/acl.h"
#include "common/base/memory.h"
#include "common/client/keys/recent_keys.h"

/* Reads the recent keys, or adds older ones to them. It has connections of its own, because a fetch over the quota
 * would hold up the records behind it. False after an error line. */
static bool read_sample(struct key_placement *placement, struct produce *produce)
{
    struct cli *reader = memory_alloc(sizeof(*reader));

    *reader = *produce->session->cli;
    reader->session = NULL;
    const bool connected = cli_node(reader) != NULL;

    if (connected) {
        const struct kafka_runner runner = session_runner(reader->session);

        if (placement->keys == NULL) {
            placement->keys = recent_keys_read(&runner, produce->routes.topic, produce->routes.partition_count);
        } else {
            recent_keys_read_older(placement->keys, &runner, produce->routes.topic, reader->timeout_ms);
        }
    }
    if (reader->session != NULL) {
        session_destroy(reader->session);
    }
    memory_free(reader);
    return connected;
}

/* False for a user who may not read the settings. If the request fails, the topic counts as compacted. */
static bool is_compacted(struct key_placement *placement, struct produce *produce)
{
    if (!placement->asked_policy && (placement->rights & 1U << ACL_DESCRIBE_CONFIGS) != 0) {
        struct string key = STRING("cleanup.policy");
        struct server *node = session_find_node(produce->session);
        struct reply reply = {0};
        const struct describe_configs_response_results *result =
            node != NULL ? configs_describe(node, RESOURCE_TOPIC, produce->routes.topic, &key, 1, &reply) : NULL;

        placement->compacted = result == NULL || configs_has_policy(result, "compact");
        reply_deinit(&reply);
    }
    placement->asked_policy = true;
    return placement->compacted;
}

/* Why the partition that the sample gives the key is a guess; NULL if it is none. The result may be in `text`. */
static const char *find_doubt(const struct recent_keys *keys, struct bytes key, int32_t partition_count,
                              char text[KEY_WARNING_SIZE])
{
    const size_t places = recent_keys_partitions_of(keys, key);

    if (places > 1) {
        return "a key has records in several partitions";
    }
    if (places == 0 && recent_keys_are_unknown(keys)) {
        return "the topic's keys could not be read within the timeout and the fetch quota";
    }
    return recent_keys_placed_unlike(keys, key, recent_keys_place(keys, key, partition_count), false, text) ? text
                                                                                                           : NULL;
}

/* False if the record must not be placed by the sample, which has then been reported. */
static bool check_placement(struct key_placement *placement, struct produce *produce, const struct record_draft *record)
{
    const struct recent_keys *keys = placement->keys;
    const int32_t count = produce->producer.partition_count;
    char text[KEY_WARNING_SIZE];
    const bool sure = (recent_keys_suffice(keys) || recent_keys_partitions_of(keys, record->key) > 0) &&
                      find_doubt(keys, record->key, count, text) == NULL;

    if (sure || (record->value.data != NULL && !is_compacted(placement, produce))) {
        return true;
    }
    if (!placement->read_older && !recent_keys_suffice(keys)) {
        placement->read_older = true;
        produce->hopeless = !read_sample(placement, produce) || produce->hopeless;
    }
    const char *doubt = find_doubt(keys, record->key, count, text);

    if (doubt != NULL && produce_count_error(produce)) {
        cli_error("a %s was not sent: %s", record->value.data == NULL ? "tombstone" : "record", doubt);
        if (!placement->told_refusal) {
            placement->told_refusal = true;
            cli_hint("name the producers' partitioner: -X partitioner=murmur2_random (Java), consistent_random "
                     "(librdkafka) or fnv1a_random (Sarama)");
            cli_hint("or, as after topic grow, use --partition for each one that has the key: millrace consume %.*s "
                     "--key KEY --exit --json", STRING_ARGS(produce->routes.topic));
        }
    }
    return doubt == NULL && !produce->hopeless;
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

int32_t key_placement_choose(struct key_placement *placement, struct produce *produce,
                             const struct record_draft *record, int32_t named)
{
    const struct bytes key = record->key;
    int32_t partition = named;

    if (key.size > 0 && !placement->asked) {
        placement->asked = true;
        placement->has_partitioner = property_options_get(&produce->cli->given, "partitioner") != NULL;
        /* A user who may only write must not leave a denied fetch in the audit log with every command. Without a
         * response, all rights are assumed, because the keys must not go unchecked for that. */
        placement->rights =
            arguments_has(&produce->cli->arguments, "no-key-check") ? 0 : topic_rights(produce, UINT32_MAX);
        if ((placement->rights & 1U << ACL_READ) != 0 && !read_sample(placement, produce)) {
            produce->hopeless = true;
        }
    }
    const bool compared = key.size > 0 && placement->keys != NULL;
    const bool follows = compared && named == PRODUCE_PARTITION_ANY && !placement->has_partitioner &&
                         produce->producer.partition_count > 1;

    if (follows && !check_placement(placement, produce, record)) {
        produce->producer.failed++;
        return -1;
    }
    if (follows && !placement->told_placement && recent_keys_are_unknown(placement->keys) &&
        recent_keys_partitions_of(placement->keys, key) == 0) {
        placement->told_placement = true;
        cli_note("warning: the topic's recent keys could not be read, so a key may miss its earlier records");
    }
    if (named == PRODUCE_PARTITION_ANY) {
        partition = follows ? recent_keys_place(placement->keys, key, produce->producer.partition_count)
                            : producer_choose(&produce->producer, key);
    }
    if (compared) {
        warn_of_unusual_key(placement, produce, key, partition, named != PRODUCE_PARTITION_ANY);
    }
    return partition;
}

/* See metadata_prompt.h. */
#include "storage-node/server/fetch/metadata_prompt.h"

#include "common/wire/error.h"

/* The first version whose clients know FETCH_SESSION_TOPIC_ID_ERROR. */
#define FETCH_VERSION_WITH_TOPIC_IDS 13

enum metadata_prompt metadata_prompt_take(const struct rpc_request *request)
{
    struct string software;

    if (!rpc_request_take_stale_mark(request, &software)) {
        return PROMPT_NONE;
    }
    /* "kgo" is franz-go. */
    if (string_is(software, "apache-kafka-java") || string_is(software, "kgo")) {
        return request->version >= FETCH_VERSION_WITH_TOPIC_IDS ? PROMPT_WHOLE_FETCH : PROMPT_NONE;
    }
    /* Confluent's bindings of librdkafka report their own names. */
    if (string_is(software, "librdkafka") || string_starts_with(software, STRING("confluent-kafka"))) {
        return PROMPT_EACH_TOPIC;
    }
    return PROMPT_NONE;
}

int16_t metadata_prompt_error(const struct image *image, struct uuid topic_id)
{
    const struct topic_image *topic = image_topic_by_id(image, topic_id);
    struct partition_image partition;

    for (int32_t index = 0; topic != NULL && topic_image_partition(topic, index, &partition); index++) {
        for (int i = 0; i < partition.replica_count; i++) {
            const struct broker_image *broker = image_broker(image, partition.replicas[i]);

            if (broker != NULL && broker->fenced) {
                return ERROR_LEADER_NOT_AVAILABLE;
            }
        }
    }
    return ERROR_NONE;
}

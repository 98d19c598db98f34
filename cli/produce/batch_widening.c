/* See batch_widening.h. */
#include "cli/produce/batch_widening.h"

#include "cli/client/configs.h"
#include "common/base/integers.h"

#include <string.h>

/* A link is quick if it delivers so many bytes within this time. */
#define TRIAL_BYTES (1 << 20)
#define TRIAL_NS (250 * NS_PER_MS)
/* Smaller records fill a batch of the default size with enough of them. */
#define LARGE_RECORD_BYTES 1200

static bool batch_size_is_given(const struct cli *cli)
{
    for (size_t i = 0; i < cli->given.count; i++) {
        if (strcmp(cli->given.items[i].name, "batch.size") == 0) {
            return true;
        }
    }
    return false;
}

/* Batches keep their size if the user may not read the topic's limits. They use only half of those, because
 * compression, here or on the node, can make random bytes larger. */
static void widen_batches(struct produce *produce)
{
    struct string keys[] = {STRING("max.message.bytes"), STRING("segment.bytes")};
    struct server *node = session_find_node(produce->session);
    struct reply reply;

    if (node == NULL) {
        return;
    }
    const struct describe_configs_response_results *result =
        configs_describe(node, RESOURCE_TOPIC, produce->routes.topic, keys, ARRAY_COUNT(keys), &reply);

    if (result != NULL) {
        const int64_t limit = int64_min(configs_number(result, keys[0].data), configs_number(result, keys[1].data));

        producer_widen_batches(&produce->producer, (size_t)int64_max(limit, 0) / 2);
    }
    reply_deinit(&reply);
}

void batch_widening_review(struct batch_widening *widening, struct produce *produce)
{
    struct producer *producer = &produce->producer;
    const size_t memory_max = produce->properties.producer.memory_max;
    const uint64_t now_ns = env_now_ns(produce->session->env);

    if (widening->decided) {
        return;
    }
    producer->options.memory_max = uint64_min(memory_max, TRIAL_BYTES);
    /* Acknowledgements may have made room since the last addition. */
    if (widening->full_ns == 0 && producer->memory >= producer->options.memory_max / 2) {
        widening->full_ns = now_ns;
        widening->full_bytes = producer->bytes;
    }
    if (widening->full_ns == 0) {
        return;
    }
    const bool large = (int64_t)producer->memory >= producer->pending * LARGE_RECORD_BYTES;
    /* With acks=0, a record counts as delivered once the kernel has it. */
    const bool possible = large && produce->properties.acks != 0 && now_ns - widening->full_ns < TRIAL_NS &&
                          !batch_size_is_given(produce->cli);

    widening->decided = !possible || producer->bytes - widening->full_bytes >= TRIAL_BYTES;
    if (widening->decided) {
        producer->options.memory_max = memory_max;
    }
    if (widening->decided && possible) {
        widen_batches(produce);
    }
}

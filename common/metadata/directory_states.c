/* See directory_states.h. */
#include "common/metadata/directory_states.h"

#include "common/base/assert.h"
#include "common/base/ids.h"
#include "common/metadata/min_isr.h"

#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>

const char *directory_state_name(enum directory_state state)
{
    static const char *const NAMES[DIRECTORY_STATE_COUNT] = {"healthy", "recovering", "slow", "full", "hung"};

    ASSERT(state < DIRECTORY_STATE_COUNT);
    return NAMES[state];
}

struct string directory_state_key(int32_t node, struct uuid directory, char text[DIRECTORY_STATE_KEY_SIZE])
{
    char id[UUID_TEXT_SIZE + 1];

    (void)snprintf(text, DIRECTORY_STATE_KEY_SIZE, "%" PRId32 "/%s", node, uuid_format(directory, id));
    return string_of(text);
}

/* Sets only `state` and `path`. `value` may be null. */
static struct impaired_directory impaired_parse(struct string value)
{
    for (enum directory_state state = DIRECTORY_RECOVERING; state < DIRECTORY_STATE_COUNT; state++) {
        const struct string name = string_of(directory_state_name(state));

        if (value.size > name.size && string_starts_with(value, name) && value.data[name.size] == ' ') {
            return (struct impaired_directory){.state = state,
                                               .path = {value.data + name.size + 1, value.size - name.size - 1}};
        }
    }
    return (struct impaired_directory){.state = DIRECTORY_HEALTHY};
}

size_t image_impaired_count(const struct image *image)
{
    return image_config_count(image, CONFIG_BROKER, DIRECTORY_STATES_RESOURCE);
}

struct impaired_directory image_impaired_at(const struct image *image, size_t index)
{
    const struct config_image entry = image_config_at(image, CONFIG_BROKER, DIRECTORY_STATES_RESOURCE, index);
    struct impaired_directory directory = impaired_parse(entry.value);
    char key[DIRECTORY_STATE_KEY_SIZE];

    (void)snprintf(key, sizeof(key), "%.*s", STRING_ARGS(entry.name));
    directory.key = entry.name;
    directory.node = (int32_t)strtol(key, NULL, 10);
    return directory;
}

enum directory_state image_directory_state(const struct image *image, int32_t node, struct uuid directory)
{
    char text[DIRECTORY_STATE_KEY_SIZE];

    if (image_impaired_count(image) == 0) {
        return DIRECTORY_HEALTHY;
    }
    const struct broker_image *broker = uuid_is_zero(directory) ? image_broker(image, node) : NULL;
    const struct string key =
        directory_state_key(node, broker != NULL && broker->log_dir_count == 1 ? broker->log_dirs[0] : directory, text);

    return impaired_parse(image_config(image, CONFIG_BROKER, DIRECTORY_STATES_RESOURCE, key)).state;
}

enum directory_state image_node_state(const struct image *image, int32_t node)
{
    const struct broker_image *broker = image_broker(image, node);
    enum directory_state worst = DIRECTORY_HEALTHY;

    for (int32_t i = 0; broker != NULL && i < broker->log_dir_count; i++) {
        const enum directory_state state = image_directory_state(image, node, broker->log_dirs[i]);

        worst = state > worst ? state : worst;
    }
    return worst;
}

bool image_replica_states(const struct image *image, const struct partition_image *partition,
                          enum directory_state states[METADATA_REPLICAS_MAX])
{
    bool impaired = false;

    for (int16_t i = 0; i < partition->replica_count; i++) {
        states[i] = image_directory_state(image, partition->replicas[i],
                                          partition_image_directory(partition, i));
        impaired |= states[i] != DIRECTORY_HEALTHY;
    }
    return impaired;
}

uint32_t replicas_fitter_than(const struct partition_image *partition, const enum directory_state *states, int16_t at)
{
    uint32_t fitter = 0;

    ASSERT(at >= 0 && at < partition->replica_count);
    for (int16_t i = 0; i < partition->replica_count; i++) {
        fitter |= (uint32_t)(states[i] < states[at] && states[i] < DIRECTORY_FULL) << i;
    }
    return fitter;
}

bool replica_is_dispensable(const struct partition_image *partition, const enum directory_state *states, int16_t at,
                            int32_t min_isr)
{
    const uint32_t fitter = replicas_fitter_than(partition, states, at);
    int32_t count = 0;

    for (int16_t i = 0; i < partition->replica_count; i++) {
        count += (fitter >> i & 1) != 0 && ids_have(partition->isr, partition->isr_count, partition->replicas[i]);
    }
    return count >= partition_image_min_isr(partition, min_isr) && count >= (states[at] >= DIRECTORY_FULL ? 1 : 2);
}

/* See machine_defaults.h. */
#include "common/config/machine_defaults.h"

#include "common/base/arena.h"
#include "common/base/integers.h"

#include <inttypes.h>
#include <stdlib.h>

/* A batch of the default message.max.bytes must fit into each bound. */
#define MEMORY_BOUND_MIN (INT64_C(2) << 20)
/* Several buffers have a fixed size for each loop, and a container may see all processors of a large machine. */
#define MEMORY_PER_LOOP (UINT64_C(64) << 20)

/* The default of each key is at most one part in `divisor` of the memory. */
static const struct memory_bound {
    const char *key;
    uint32_t divisor;
} MEMORY_BOUNDS[] = {
    {"queued.max.request.bytes", 8},          /* used twice: for incoming and for waiting requests */
    {"socket.request.max.bytes", 4},          /* one frame may exceed the bound above */
    {"log.cleaner.dedupe.buffer.size", 16},   /* for all loops */
    {"replica.fetch.response.max.bytes", 64}, /* used four times by each loop */
};

bool machine_name_is_valid(struct string name)
{
    static const char allowed[] = "abcdefghijklmnopqrstuvwxyzABCDEFGHIJKLMNOPQRSTUVWXYZ0123456789.-_";

    for (size_t i = 0; i < name.size; i++) {
        if (memchr(allowed, name.data[i], sizeof(allowed) - 1) == NULL) {
            return false;
        }
    }
    return name.size > 0 && name.size <= MACHINE_NAME_MAX;
}

enum status machine_name_check(const struct config_value *value, struct arena *arena UNUSED,
                               struct config_problem *problem)
{
    return value->text.size == 0 || machine_name_is_valid(value->text)
               ? STATUS_OK
               : config_invalid(problem, "expected " MACHINE_NAME_RULE);
}

int64_t machine_memory_share(uint64_t memory_limit, int64_t bytes, uint32_t divisor)
{
    return memory_limit > 0 && memory_limit / divisor < (uint64_t)bytes ? (int64_t)(memory_limit / divisor) : bytes;
}

struct string machine_default(const struct machine_facts *facts, const struct config_definition *definition,
                              struct arena *arena)
{
    const struct string key = string_of(definition->name);

    if (string_is(key, MACHINE_NAME_KEY) && machine_name_is_valid(string_of(facts->host_name))) {
        return arena_copy_string(arena, string_of(facts->host_name));
    }
    for (size_t i = 0; i < ARRAY_COUNT(MEMORY_BOUNDS); i++) {
        if (string_is(key, MEMORY_BOUNDS[i].key)) {
            const int64_t bytes = machine_memory_share(facts->memory_limit, strtoll(definition->standard, NULL, 10),
                                                       MEMORY_BOUNDS[i].divisor);

            return arena_format(arena, "%" PRId64, int64_max(bytes, MEMORY_BOUND_MIN));
        }
    }
    return string_of(definition->standard);
}

uint32_t machine_default_loops(uint64_t memory_limit, uint32_t processors)
{
    const uint64_t affordable = memory_limit > 0 ? memory_limit / MEMORY_PER_LOOP : processors;

    return (uint32_t)int64_max(1, int64_min((int64_t)affordable, processors));
}

/* See replica_order.h. */
#include "controller/state/partitions/replica_order.h"

#include "common/base/ids.h"
#include "common/metadata/move_marks.h"

static struct string order_mark(const struct image *image, struct topic_partition key)
{
    char text[MOVE_MARK_KEY_SIZE];

    return image_config(image, CONFIG_BROKER, ORDER_MARK_RESOURCE, move_mark_key(key, text));
}

/* Moves the replica on node `id` to the position `to`, if it is there or after it. Returns whether it was. */
static bool move_forward(struct partition_next *next, int32_t id, int16_t to)
{
    for (int16_t i = to; i < next->replica_count; i++) {
        if (next->replicas[i] == id) {
            const struct uuid directory = next->directories[i];

            memmove(&next->replicas[to + 1], &next->replicas[to], (size_t)(i - to) * sizeof(*next->replicas));
            memmove(&next->directories[to + 1], &next->directories[to], (size_t)(i - to) * sizeof(directory));
            next->replicas[to] = id;
            next->directories[to] = directory;
            return true;
        }
    }
    return false;
}

void replica_order_restore(const struct image *image, struct topic_partition key, struct partition_next *next)
{
    const struct string mark = order_mark(image, key);
    int16_t placed = 0;
    uint32_t id = 0;

    for (size_t i = 0; mark.size > 0 && i <= mark.size; i++) {
        if (i < mark.size && mark.data[i] != ',') {
            id = id * 10 + (uint32_t)(mark.data[i] - '0');
            continue;
        }
        placed = (int16_t)(placed + move_forward(next, (int32_t)(id & INT32_MAX), placed));
        id = 0;
    }
}

/* The replicas that a cancellation would leave, in their present order, as the value of a mark. */
static struct string former_replicas(const struct partition_next *next, struct arena *arena)
{
    struct string text = STRING("");

    for (int16_t i = 0; i < next->replica_count; i++) {
        if (!ids_have(next->adding, next->adding_count, next->replicas[i])) {
            text = arena_format(arena, "%s%s%d", text.data, text.size > 0 ? "," : "", next->replicas[i]);
        }
    }
    return text;
}

void replica_order_record(const struct decision *decision, struct topic_partition key,
                          const struct partition_image *before, const struct partition_next *next)
{
    char text[MOVE_MARK_KEY_SIZE];
    struct string wanted = STRING_NULL;
    struct partition_next former;

    if (next->adding_count > 0 || next->removing_count > 0) {
        partition_next_init(&former, before);
        if (former.adding_count > 0 || former.removing_count > 0) {
            replica_order_restore(decision->image, key, &former);
        }
        wanted = former_replicas(&former, decision->arena);
        wanted = string_equal(wanted, former_replicas(next, decision->arena)) ? STRING_NULL : wanted;
    }
    if (!string_equal(order_mark(decision->image, key), wanted)) {
        decision_set_config(decision, CONFIG_BROKER, ORDER_MARK_RESOURCE,
                            arena_copy_string(decision->arena, move_mark_key(key, text)), wanted);
    }
}

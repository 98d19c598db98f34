/* See offset_deletion.h. */
#include "common/client/offset_deletion.h"

#include "common/wire/error.h"

struct offset_delete_request offset_deletion_request(struct string group, struct string topic,
                                                     const struct lag_position *positions, size_t count,
                                                     struct arena *arena)
{
    struct offset_delete_request_topics *row = arena_need(arena, 1, sizeof(*row));

    row->name = topic;
    row->partitions = arena_need(arena, count + 1, sizeof(*row->partitions));
    for (size_t i = 0; i < count; i++) {
        if (string_equal(positions[i].topic, topic) && positions[i].facts.committed >= 0) {
            row->partitions[row->partitions_count++].partition_index = positions[i].partition;
        }
    }
    return (struct offset_delete_request){.group_id = group, .topics = row, .topics_count = 1};
}

int16_t offset_deletion_error(const void *response)
{
    const struct offset_delete_response *body = response;
    int16_t error = body->error_code;

    for (int32_t i = 0; i < body->topics_count; i++) {
        for (int32_t k = 0; k < body->topics[i].partitions_count && error == ERROR_NONE; k++) {
            error = body->topics[i].partitions[k].error_code;
        }
    }
    return error;
}

/* See replica_selector.h. */
#include "storage-node/server/shard/replica_selector.h"

#include "common/wire/error.h"
#include "storage-node/server/shard/service.h"
#include "storage-node/server/shard/shard.h"

bool replica_selector_applies(const struct shard *home, struct string rack)
{
    return home->service->nearest && rack.size > 0;
}

static bool broker_is_in(const struct image *image, int32_t id, struct string rack)
{
    const struct broker_image *broker = image_broker(image, id);

    return broker != NULL && !broker->fenced && !broker->in_controlled_shutdown && string_equal(broker->rack, rack);
}

static int32_t preferred_replica(const struct shard *home, const struct image *image, const struct partition_image *row,
                                 struct string rack)
{
    if (broker_is_in(image, home->node_id, rack)) {
        return -1;
    }
    for (int16_t i = 0; i < row->isr_count; i++) {
        if (broker_is_in(image, row->isr[i], rack)) {
            return row->isr[i];
        }
    }
    return -1;
}

int16_t replica_selector_select(const struct shard *home, const struct image *image, const struct partition_image *row,
                                struct string rack, int16_t error, int32_t *preferred, bool *follows)
{
    const bool applies = replica_selector_applies(home, rack);

    *preferred = applies && error == ERROR_NONE ? preferred_replica(home, image, row, rack) : -1;
    *follows = applies && error == ERROR_NOT_LEADER_OR_FOLLOWER && replica_selector_is_local(home, row);
    return *follows ? (int16_t)ERROR_NONE : error;
}

bool replica_selector_is_local(const struct shard *home, const struct partition_image *row)
{
    for (int16_t i = 0; i < row->replica_count; i++) {
        if (row->replicas[i] == home->node_id) {
            return true;
        }
    }
    return false;
}

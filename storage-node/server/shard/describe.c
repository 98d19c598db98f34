/* Facts of the image as several answers tell them. */
#include "storage-node/server/shard/describe.h"

#include "common/base/assert.h"
#include "common/wire/error.h"
#include "storage-node/server/shard/service.h"

static void describe_release_image(struct rpc_request *request)
{
    image_unref(request->release_context);
}

void describe_hold_image(const struct image *image, struct rpc_request *request)
{
    ASSERT(request->release == NULL);
    request->release = describe_release_image;
    request->release_context = image_ref(image);
}

const struct endpoint_image *describe_endpoint(const struct shard *shard, const struct broker_image *broker,
                                               uint32_t listener)
{
    const struct string name =
        listener < shard->service->listener_count ? shard->service->listener_names[listener] : STRING_NULL;

    for (int32_t i = 0; i < broker->endpoint_count; i++) {
        if (string_equal(broker->endpoints[i].name, name)) {
            return &broker->endpoints[i];
        }
    }
    return NULL;
}

bool describe_lost(const struct shard *shard, const struct broker_image *broker)
{
    return disconnected_nodes_has(&shard->service->lost, broker->epoch, shard->env);
}

bool describe_in_service(const struct shard *shard, const struct image *image, const struct broker_image *broker)
{
    if (!broker->fenced || broker->id != shard->node_id) {
        return !broker->fenced || describe_lost(shard, broker);
    }
    for (size_t i = 0; i < image_broker_count(image); i++) {
        if (!image_broker_at(image, i)->fenced) {
            return false;
        }
    }
    return true;
}

int16_t describe_leader(const struct shard *shard, const struct image *image, const struct partition_image *row,
                        uint32_t listener, int32_t *leader)
{
    const struct broker_image *broker = row->leader >= 0 ? image_broker(image, row->leader) : NULL;

    *leader = row->leader;
    if (broker == NULL || broker->fenced) {
        return ERROR_LEADER_NOT_AVAILABLE;
    }
    if (describe_lost(shard, broker)) {
        *leader = -1;
        return ERROR_LEADER_NOT_AVAILABLE;
    }
    if (describe_endpoint(shard, broker, listener) == NULL) {
        *leader = -1;
        return ERROR_LISTENER_NOT_FOUND;
    }
    return ERROR_NONE;
}

/* Whether a node still has the directory that a replica lies in (KIP-858). */
static bool broker_has_directory(const struct broker_image *broker, struct uuid id)
{
    /* Instead of a directory: it has failed; it is not known yet, as with zero. */
    static const struct uuid LOST = {{[15] = 1}};
    static const struct uuid MIGRATING = {{[15] = 2}};

    if (uuid_equal(id, LOST)) {
        return false;
    }
    for (int32_t i = 0; i < broker->log_dir_count; i++) {
        if (uuid_equal(broker->log_dirs[i], id)) {
            return true;
        }
    }
    return broker->log_dir_count == 0 || uuid_is_zero(id) || uuid_equal(id, MIGRATING);
}

int32_t describe_offline(const struct shard *shard, const struct image *image, struct arena *arena,
                         const struct partition_image *row, uint32_t listener, int32_t **offline)
{
    int32_t count = 0;

    *offline = NULL;
    for (int16_t i = 0; i < row->replica_count; i++) {
        const struct broker_image *broker = image_broker(image, row->replicas[i]);

        if (broker == NULL || broker->fenced || describe_endpoint(shard, broker, listener) == NULL ||
            (row->directories != NULL && !broker_has_directory(broker, row->directories[i]))) {
            if (*offline == NULL) {
                *offline = arena_need(arena, (size_t)row->replica_count, sizeof(**offline));
            }
            (*offline)[count++] = row->replicas[i];
        }
    }
    return count;
}

/* See deleted_topics.h. */
#include "storage-node/coordinator/group/deleted_topics.h"

#include "common/base/memory.h"

static bool is_id(const void *value, const void *key)
{
    return uuid_equal(*(const struct uuid *)value, *(const struct uuid *)key);
}

static uint64_t id_hash(struct uuid id)
{
    return hash_bytes(id.data, sizeof(id.data));
}

void deleted_topics_init(struct deleted_topics *gone)
{
    *gone = (struct deleted_topics){.again = false};
    map_init(&gone->ids);
}

void deleted_topics_deinit(struct deleted_topics *gone)
{
    size_t at = 0;
    void *id;

    while ((id = map_next(&gone->ids, &at)) != NULL) {
        memory_free(id);
    }
    map_deinit(&gone->ids);
}

void deleted_topics_add(struct deleted_topics *gone, struct uuid id)
{
    if (!deleted_topics_has(gone, id)) {
        struct uuid *copy = memory_alloc(sizeof(*copy));

        *copy = id;
        map_insert(&gone->ids, id_hash(id), copy);
    }
}

bool deleted_topics_has(const struct deleted_topics *gone, struct uuid id)
{
    return gone->ids.count > 0 && map_find(&gone->ids, id_hash(id), is_id, &id) != NULL;
}

void deleted_topics_clear(struct deleted_topics *gone)
{
    deleted_topics_deinit(gone);
    deleted_topics_init(gone);
}

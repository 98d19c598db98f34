/* A set of ids. */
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

void gone_topics_init(struct gone_topics *gone)
{
    *gone = (struct gone_topics){.again = false};
    map_init(&gone->ids);
}

void gone_topics_deinit(struct gone_topics *gone)
{
    size_t at = 0;
    void *id;

    while ((id = map_next(&gone->ids, &at)) != NULL) {
        memory_free(id);
    }
    map_deinit(&gone->ids);
}

void gone_topics_add(struct gone_topics *gone, struct uuid id)
{
    if (!gone_topics_has(gone, id)) {
        struct uuid *copy = memory_alloc(sizeof(*copy));

        *copy = id;
        map_insert(&gone->ids, id_hash(id), copy);
    }
}

bool gone_topics_has(const struct gone_topics *gone, struct uuid id)
{
    return gone->ids.count > 0 && map_find(&gone->ids, id_hash(id), is_id, &id) != NULL;
}

void gone_topics_clear(struct gone_topics *gone)
{
    gone_topics_deinit(gone);
    gone_topics_init(gone);
}

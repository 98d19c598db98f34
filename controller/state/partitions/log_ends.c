/* See log_ends.h. */
#include "controller/state/partitions/log_ends.h"

#include "common/base/memory.h"
#include "common/metadata/topic_partition.h"

struct ended_partition {
    struct uuid topic_id;
    int32_t index;
    int32_t leader_epoch; /* the epoch in which the partition has no leader */
    uint64_t since_ns;    /* when log_ends_longest was first called; 0: not yet */
    int16_t count;
    struct log_end *ends;
};

static bool ended_is(const void *value, const void *key)
{
    const struct ended_partition *ended = value;
    const struct topic_partition *wanted = key;

    return ended->index == wanted->index && uuid_equal(ended->topic_id, wanted->topic_id);
}

/* Finds or creates the partition's entry, and resets it if `leader_epoch` is newer. NULL: the table is full. */
static struct ended_partition *ends_of(struct log_ends *ends, struct uuid topic_id, int32_t index,
                                       int32_t leader_epoch)
{
    const struct topic_partition key = {topic_id, index};
    const uint64_t hash = topic_partition_hash(topic_id, index);
    struct ended_partition *ended = map_find(&ends->partitions, hash, ended_is, &key);

    if (ended == NULL) {
        if (ends->partitions.count >= LOG_ENDS_MAX + ends->more) {
            return NULL;
        }
        ended = memory_alloc_zero(1, sizeof(*ended));
        ended->topic_id = topic_id;
        ended->index = index;
        ended->leader_epoch = leader_epoch;
        map_insert(&ends->partitions, hash, ended);
    }
    if (ended->leader_epoch < leader_epoch) {
        ended->leader_epoch = leader_epoch;
        ended->since_ns = 0;
        ended->count = 0;
    }
    return ended;
}

void log_ends_init(struct log_ends *ends)
{
    map_init(&ends->partitions);
    ends->more = 0;
    ends->wait_ns = LOG_ENDS_WAIT_NS;
    ends->awaited = 0;
}

void log_ends_deinit(struct log_ends *ends)
{
    struct ended_partition *ended;
    size_t at = 0;

    while ((ended = map_next(&ends->partitions, &at)) != NULL) {
        memory_free(ended->ends);
        memory_free(ended);
    }
    map_deinit(&ends->partitions);
}

void log_ends_copy(struct log_ends *ends, const struct log_ends *from)
{
    const struct ended_partition *ended;
    size_t at = 0;

    log_ends_init(ends);
    while ((ended = map_next(&from->partitions, &at)) != NULL) {
        struct ended_partition *copy = memory_alloc(sizeof(*copy));

        *copy = *ended;
        copy->ends = memory_copy(ended->ends, (size_t)ended->count * sizeof(*ended->ends));
        map_insert(&ends->partitions, topic_partition_hash(copy->topic_id, copy->index), copy);
    }
}

void log_ends_clear(struct log_ends *ends)
{
    log_ends_deinit(ends);
    log_ends_init(ends);
}

void log_ends_note(struct log_ends *ends, struct uuid topic_id, int32_t partition, int32_t leader_epoch,
                   const struct log_end *end)
{
    struct ended_partition *ended = ends_of(ends, topic_id, partition, leader_epoch);
    int16_t at = 0;

    if (ended == NULL || ended->leader_epoch != leader_epoch) {
        return;
    }
    while (at < ended->count && ended->ends[at].broker_id != end->broker_id) {
        at++;
    }
    if (at < METADATA_REPLICAS_MAX) {
        ended->count = at == ended->count ? at + 1 : ended->count;
        ended->ends = memory_resize(ended->ends, (size_t)ended->count, sizeof(*ended->ends));
        ended->ends[at] = *end;
    }
}

void log_ends_forget_node(struct log_ends *ends, int32_t broker_id)
{
    struct ended_partition *ended;
    size_t at = 0;

    while ((ended = map_next(&ends->partitions, &at)) != NULL) {
        for (int16_t i = 0; i < ended->count; i++) {
            if (ended->ends[i].broker_id == broker_id) {
                ended->ends[i] = ended->ends[--ended->count];
                break;
            }
        }
    }
}

static const struct log_end *end_of(const struct ended_partition *ended, int32_t broker_id)
{
    for (int16_t i = 0; i < ended->count; i++) {
        if (ended->ends[i].broker_id == broker_id) {
            return &ended->ends[i];
        }
    }
    return NULL;
}

static bool is_longer(const struct log_end *end, const struct log_end *than)
{
    return than == NULL || end->last_epoch > than->last_epoch ||
           (end->last_epoch == than->last_epoch && end->offset > than->offset);
}

/* Whether `end` is a log whose records were all deleted, and `other` a copy that had fallen behind it. Electing the
 * copy would bring deleted records back and use their offsets again. A copy with a later epoch is a newer history. */
static bool has_deleted_all_of(const struct log_end *end, const struct log_end *other)
{
    return end->last_epoch < 0 && end->offset > other->offset && end->latest_epoch >= other->last_epoch;
}

/* NULL: none has reported. */
static const struct log_end *longest_of(const struct ended_partition *ended, const struct partition_image *partition,
                                        uint32_t active, bool *all)
{
    const struct log_end *longest = NULL;

    *all = true;
    for (int16_t i = 0; i < partition->replica_count; i++) {
        const struct log_end *end = (active >> i & 1) != 0 ? end_of(ended, partition->replicas[i]) : NULL;

        *all = *all && (end != NULL || (active >> i & 1) == 0);
        if (end != NULL && is_longer(end, longest)) {
            longest = end;
        }
    }
    const struct log_end *first = longest;

    for (int16_t i = 0; first != NULL && i < partition->replica_count; i++) {
        const struct log_end *end = (active >> i & 1) != 0 ? end_of(ended, partition->replicas[i]) : NULL;

        if (end != NULL && end->offset > longest->offset && has_deleted_all_of(end, first)) {
            longest = end;
        }
    }
    return longest;
}

int32_t log_ends_longest(struct log_ends *ends, struct uuid topic_id, int32_t index,
                         const struct partition_image *partition, uint32_t active, uint64_t now_ns, bool *wait)
{
    struct ended_partition *ended = ends_of(ends, topic_id, index, partition->leader_epoch);
    const struct log_end *longest;
    bool all;

    *wait = false;
    if (ended == NULL) {
        return -1;
    }
    longest = longest_of(ended, partition, active, &all);
    ended->since_ns = ended->since_ns == 0 ? now_ns : ended->since_ns;
    *wait = !all && now_ns - ended->since_ns < ends->wait_ns;
    ends->awaited += *wait;
    return longest != NULL ? longest->broker_id : -1;
}

bool log_ends_has_records(const struct log_ends *ends, struct uuid topic_id, int32_t index,
                          const struct partition_image *partition, int32_t broker_id)
{
    const struct topic_partition key = {topic_id, index};
    const struct ended_partition *ended =
        map_find(&ends->partitions, topic_partition_hash(topic_id, index), ended_is, &key);
    const struct log_end *end =
        ended != NULL && ended->leader_epoch == partition->leader_epoch ? end_of(ended, broker_id) : NULL;

    return end != NULL && end->offset > 0;
}

bool log_ends_are_complete(const struct log_ends *ends, struct uuid topic_id, int32_t index,
                           const struct partition_image *partition, uint32_t active)
{
    const struct topic_partition key = {topic_id, index};
    const struct ended_partition *ended =
        map_find(&ends->partitions, topic_partition_hash(topic_id, index), ended_is, &key);
    bool all = false;

    return ended != NULL && ended->leader_epoch == partition->leader_epoch &&
           longest_of(ended, partition, active, &all) != NULL && all;
}

bool log_ends_take_longest(struct log_ends *ends, struct uuid topic_id, int32_t index,
                           const struct partition_image *partition, uint32_t active, struct log_end *longest)
{
    const struct topic_partition key = {topic_id, index};
    const uint64_t hash = topic_partition_hash(topic_id, index);
    struct ended_partition *ended = map_find(&ends->partitions, hash, ended_is, &key);
    bool all = false;
    const struct log_end *found = ended != NULL && ended->leader_epoch == partition->leader_epoch
                                      ? longest_of(ended, partition, active, &all)
                                      : NULL;

    if (found == NULL || !all) {
        return false;
    }
    *longest = *found;
    (void)map_remove(&ends->partitions, hash, ended);
    memory_free(ended->ends);
    memory_free(ended);
    return true;
}

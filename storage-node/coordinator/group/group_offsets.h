/* The offsets that a group has committed, by topic and partition. */
#ifndef COORDINATOR_GROUP_OFFSETS_H
#define COORDINATOR_GROUP_OFFSETS_H

#include "common/base/map.h"
#include "common/base/uuid.h"

struct committed_offset {
    int32_t partition;
    int32_t leader_epoch; /* of the last record that was read; -1: not told */
    int64_t offset;       /* of the next record to be read */
    int64_t commit_ms;    /* wall clock */
    int64_t place;        /* the record's offset in the log */
    int64_t expire_ms;    /* that the client chose; -1: as the node's configuration says */
    struct uuid topic_id; /* of the topic that had the name at the commit; zero: the record has none */
    uint32_t leaving;     /* the round of erasing in which its end was written down; 0: none */
    size_t metadata_size;
    char metadata[]; /* the client's own words */
};

struct committed_topic {
    struct string name; /* owned */
    struct map partitions; /* of struct committed_offset; never empty */
};

struct group_offsets {
    struct map topics; /* of struct committed_topic */
    size_t count;      /* of partitions */
};

void group_offsets_init(struct group_offsets *offsets);
void group_offsets_deinit(struct group_offsets *offsets);
/* Copies `value`, and `metadata`, which stands for the value's own. One that is older than what is there by its place
 * in the log counts no more: its transaction has committed late. No other partition is affected, whatever the topic id:
 * compaction keeps records key by key, and replay must give the same offsets before and after it. */
void group_offsets_put(struct group_offsets *offsets, struct string topic, struct uuid id,
                       const struct committed_offset *value, struct string metadata);
void group_offsets_remove(struct group_offsets *offsets, struct string topic, int32_t partition);
/* NULL: nothing was committed, whatever the id. Borrowed. */
const struct committed_topic *group_offsets_topic(const struct group_offsets *offsets, struct string topic);
const struct committed_offset *committed_topic_find(const struct committed_topic *topic, int32_t partition);

/* False if the offset was committed for another topic of the same name. */
static inline bool committed_offset_is_for(const struct committed_offset *offset, struct uuid topic_id)
{
    return uuid_is_zero(offset->topic_id) || uuid_equal(offset->topic_id, topic_id);
}

#endif

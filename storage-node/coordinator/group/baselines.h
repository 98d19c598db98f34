/* Makes a group start at the beginning of partitions that are added to a topic which it reads
 * (docs/decisions/0106-added-partitions.md).
 *
 * A group's *baseline* for a topic is the number of partitions that the topic had when the group began to read it. In
 * each later partition the group has an *implied offset*, the log's start, until it commits an offset there or the
 * offset is deleted. Nothing is written when a topic grows, so no coordinator has to witness the growth.
 *
 * A baseline is created and changed in memory first, and removed only by the replay of its tombstone.
 * baseline_writes.h decides when. Pure. */
#ifndef COORDINATOR_BASELINES_H
#define COORDINATOR_BASELINES_H

#include "common/base/buffer.h"
#include "common/batch/record.h"
#include "common/metadata/image.h"
#include "storage-node/coordinator/group/group_offsets.h"

#include "wire/baselines.h"

/* The record type: the int16 at the start of a key. It is far above Kafka's, whose tools skip unknown types. */
#define GROUP_RECORD_BASELINE 10000

struct baseline {
    struct string topic; /* owned; first, for has_name */
    struct uuid topic_id;
    int32_t partitions;
    struct buffer deleted; /* as in TopicBaselineValue */
    int64_t since_ms;      /* wall clock: when it was created or, after loading, last written */
    bool dirty;            /* its record has to be written */
    bool ending;           /* a tombstone was written after its last record */
};

struct baselines {
    struct map topics; /* of struct baseline, by name */
    bool dirty;        /* some baseline may be dirty */
};

void baselines_init(struct baselines *baselines);
void baselines_deinit(struct baselines *baselines);
/* Borrowed; NULL if there is none for this name, or only one for an earlier topic of the name. */
const struct baseline *baselines_find(const struct baselines *baselines, struct string topic, struct uuid topic_id);
/* The group reads the topic of this name in `image`, if there is one. Creates the baseline unless it exists. */
void baselines_note_reading(struct baselines *baselines, const struct image *image, struct string topic,
                            int64_t wall_ms);
/* The group's offset in the partition is being deleted, so none may be implied afterwards. Returns whether the
 * partition is one that was added. */
bool baselines_note_deletion(struct baselines *baselines, const struct image *image, struct string topic,
                             int32_t partition);

/* Whether the group has an implied offset in the partition. `committed` are its offsets under the topic's name; both
 * pointers may be NULL. The partition need not be in this node's metadata, which may lag behind a consumer's. */
bool baseline_implies(const struct baseline *baseline, const struct committed_topic *committed, int32_t partition);
/* The first partition from `from` on that is in `image` and has an implied offset; -1: none. `baseline` may be NULL. */
int32_t baseline_next_implied(const struct baseline *baseline, const struct committed_topic *committed,
                              const struct image *image, int32_t from);

/* Appends the encoded key to `key` and, unless `value` is NULL, the encoded value to that. */
void baseline_record(const struct baseline *baseline, struct string group, struct writer *key, struct writer *value);
/* Applies the record for `topic`; `live` is as in group_table_replay, and `arena` is scratch memory. Returns false if
 * the value cannot be decoded. */
bool baselines_replay(struct baselines *baselines, struct string topic, const struct record *record, bool live,
                      struct arena *arena);

#endif

/* See baselines.h. */
#include "storage-node/coordinator/group/baselines.h"

#include "common/base/assert.h"
#include "common/base/memory.h"
#include "storage-node/coordinator/group/undeleted_offsets.h"
#include "storage-node/coordinator/runtime/names.h"
#include "storage-node/coordinator/runtime/owned_string.h"

#include <limits.h>

#define BASELINE_VALUE_VERSION 0

void baselines_init(struct baselines *baselines)
{
    map_init(&baselines->topics);
    baselines->dirty = false;
}

static void baseline_free(struct baseline *baseline)
{
    buffer_deinit(&baseline->deleted);
    free_string(baseline->topic);
    memory_free(baseline);
}

void baselines_deinit(struct baselines *baselines)
{
    size_t at = 0;

    for (struct baseline *baseline; (baseline = map_next(&baselines->topics, &at)) != NULL;) {
        baseline_free(baseline);
    }
    map_deinit(&baselines->topics);
}

const struct baseline *baselines_find(const struct baselines *baselines, struct string topic, struct uuid topic_id)
{
    const struct baseline *baseline = name_map_find(&baselines->topics, topic);

    return baseline != NULL && uuid_equal(baseline->topic_id, topic_id) ? baseline : NULL;
}

/* Replaces any baseline of that name with one that has no deleted offsets. The caller sets the id. */
static struct baseline *baseline_reset(struct baselines *baselines, struct string topic, int32_t partitions,
                                       int64_t wall_ms)
{
    struct baseline *baseline = name_map_find(&baselines->topics, topic);

    ASSERT(partitions >= 0);
    if (baseline == NULL) {
        baseline = memory_alloc_zero(1, sizeof(*baseline));
        baseline->topic = own_string(topic);
        buffer_init(&baseline->deleted);
        map_insert(&baselines->topics, name_hash(topic), baseline);
    }
    buffer_clear(&baseline->deleted);
    baseline->partitions = partitions;
    baseline->since_ms = wall_ms;
    return baseline;
}

static void baseline_mark_changed(struct baselines *baselines, struct baseline *baseline)
{
    baseline->ending = false;
    baseline->dirty = true;
    baselines->dirty = true;
}

/* An undeleted topic has a new id, and its groups continue where they were. */
static bool baseline_applies(const struct baseline *baseline, const struct image *image,
                             const struct topic_image *topic)
{
    struct topic_fate fate = {0};

    if (uuid_equal(baseline->topic_id, topic_image_id(topic))) {
        return true;
    }
    topic_fate_find(image, baseline->topic_id, &fate);
    return fate.successor == topic;
}

void baselines_note_reading(struct baselines *baselines, const struct image *image, struct string topic,
                            int64_t wall_ms)
{
    const struct topic_image *present = image_topic_by_name(image, topic);
    struct baseline *baseline = name_map_find(&baselines->topics, topic);

    if (present == NULL) {
        return;
    }
    if (baseline == NULL || !baseline_applies(baseline, image, present)) {
        baseline = baseline_reset(baselines, topic, topic_image_partition_count(present), wall_ms);
    }
    if (baseline->ending || !uuid_equal(baseline->topic_id, topic_image_id(present))) {
        baseline->topic_id = topic_image_id(present);
        baseline_mark_changed(baselines, baseline);
    }
}

bool baselines_note_deletion(struct baselines *baselines, const struct image *image, struct string topic,
                             int32_t partition)
{
    struct baseline *baseline = name_map_find(&baselines->topics, topic);
    const struct topic_image *present = baseline != NULL ? image_topic_by_id(image, baseline->topic_id) : NULL;

    /* The partition count also bounds the bitmap. */
    if (present == NULL || partition < baseline->partitions || partition >= topic_image_partition_count(present)) {
        return false;
    }
    const size_t bit = (size_t)(partition - baseline->partitions);

    while (baseline->deleted.size <= bit / CHAR_BIT) {
        buffer_append(&baseline->deleted, &(uint8_t){0}, 1);
    }
    baseline->deleted.data[bit / CHAR_BIT] |= (uint8_t)(1U << (bit % CHAR_BIT));
    baseline_mark_changed(baselines, baseline);
    return true;
}

bool baseline_implies(const struct baseline *baseline, const struct committed_topic *committed, int32_t partition)
{
    if (baseline == NULL || partition < baseline->partitions) {
        return false;
    }
    const struct committed_offset *offset = committed != NULL ? committed_topic_find(committed, partition) : NULL;
    const size_t bit = (size_t)(partition - baseline->partitions);

    if (offset != NULL && committed_offset_is_for(offset, baseline->topic_id)) {
        return false;
    }
    return bit / CHAR_BIT >= baseline->deleted.size ||
           (baseline->deleted.data[bit / CHAR_BIT] & (1U << (bit % CHAR_BIT))) == 0;
}

int32_t baseline_next_implied(const struct baseline *baseline, const struct committed_topic *committed,
                              const struct image *image, int32_t from)
{
    const struct topic_image *topic = baseline != NULL ? image_topic_by_id(image, baseline->topic_id) : NULL;

    if (topic == NULL) {
        return -1;
    }
    const int32_t count = topic_image_partition_count(topic);

    for (int32_t i = from > baseline->partitions ? from : baseline->partitions; i < count; i++) {
        if (baseline_implies(baseline, committed, i)) {
            return i;
        }
    }
    return -1;
}

void baseline_record(const struct baseline *baseline, struct string group, struct writer *key, struct writer *value)
{
    write_int16(key, GROUP_RECORD_BASELINE);
    topic_baseline_key_write(&(struct topic_baseline_key){.group = group, .topic = baseline->topic}, key, 0);
    if (value != NULL) {
        const struct topic_baseline_value body = {.topic_id = baseline->topic_id,
                                                  .partitions = baseline->partitions,
                                                  .deleted = buffer_bytes(&baseline->deleted)};

        write_int16(value, BASELINE_VALUE_VERSION);
        topic_baseline_value_write(&body, value, BASELINE_VALUE_VERSION);
    }
}

bool baselines_replay(struct baselines *baselines, struct string topic, const struct record *record, bool live,
                      struct arena *arena)
{
    struct baseline *baseline = name_map_find(&baselines->topics, topic);
    struct topic_baseline_value body;
    struct reader reader;

    if (record->value.data == NULL) {
        if (baseline != NULL) {
            map_remove(&baselines->topics, name_hash(topic), baseline);
            baseline_free(baseline);
        }
        return true;
    }
    /* Memory is at least as new as the record, unless the replay of an earlier tombstone has removed the baseline. */
    if (live && baseline != NULL) {
        return true;
    }
    reader_init(&reader, record->value, arena);
    if (read_int16(&reader) != BASELINE_VALUE_VERSION) {
        return false;
    }
    topic_baseline_value_init(&body);
    topic_baseline_value_read(&body, &reader, BASELINE_VALUE_VERSION);
    if (!reader_done(&reader) || body.partitions < 0) {
        return false;
    }
    baseline = baseline_reset(baselines, topic, body.partitions, record->timestamp);
    baseline->topic_id = body.topic_id;
    buffer_append(&baseline->deleted, body.deleted.data, body.deleted.size);
    return true;
}

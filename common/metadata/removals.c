/* See removals.h. */
#include "common/metadata/removals.h"

#include "common/base/arena.h"
#include "common/base/ids.h"
#include "common/base/memory.h"
#include "common/base/threshold.h"
#include "common/metadata/replay.h"

#define REMOVALS_PER_RECORD THRESHOLD("metadata.removals_per_record", 256, 1, 3)

struct removal_item {
    struct counted counted;
    struct removal_image image;
    uint64_t age;
};

static const void *item_key(const void *item)
{
    return &((const struct removal_item *)item)->image;
}

static int item_compare_key(const void *item, const void *key)
{
    const struct removal_image *a = item_key(item);
    const struct removal_image *b = key;
    const int order = uuid_compare(a->topic_id, b->topic_id);

    if (order != 0) {
        return order;
    }
    if (a->partition != b->partition) {
        return a->partition < b->partition ? -1 : 1;
    }
    return (a->node > b->node) - (a->node < b->node);
}

static const void *item_age(const void *item)
{
    return &((const struct removal_item *)item)->age;
}

static int item_compare_age(const void *item, const void *key)
{
    const uint64_t a = ((const struct removal_item *)item)->age;
    const uint64_t b = *(const uint64_t *)key;

    return (a > b) - (a < b);
}

static const struct ordered_type BY_KEY = {item_key, item_compare_key, NULL, memory_free};
static const struct ordered_type BY_AGE = {item_age, item_compare_age, NULL, memory_free};

void removals_init(struct removals *removals)
{
    ordered_init(&removals->by_key, &BY_KEY);
    ordered_init(&removals->by_age, &BY_AGE);
    removals->added = 0;
}

void removals_deinit(struct removals *removals)
{
    ordered_deinit(&removals->by_key);
    ordered_deinit(&removals->by_age);
}

void removals_copy(struct removals *copy, const struct removals *removals)
{
    ordered_copy(&copy->by_key, &removals->by_key);
    ordered_copy(&copy->by_age, &removals->by_age);
    copy->added = removals->added;
}

static void removals_drop(struct removals *removals, const struct removal_item *item)
{
    const uint64_t age = item->age;

    ordered_remove(&removals->by_key, &item->image); /* by_age keeps the item alive meanwhile */
    ordered_remove(&removals->by_age, &age);
}

static void removals_insert(struct removals *removals, const struct removal_image *removal, size_t limit)
{
    const struct removal_item *earlier = ordered_find(&removals->by_key, removal);
    struct removal_item *item = memory_alloc(sizeof(*item));

    counted_init(&item->counted);
    item->image = *removal;
    item->age = removals->added++;
    if (earlier != NULL) {
        removals_drop(removals, earlier);
    } else if (removals->by_age.count >= limit) {
        removals_drop(removals, ordered_at(&removals->by_age, 0));
    }
    counted_ref(&item->counted);
    ordered_insert(&removals->by_key, item);
    ordered_insert(&removals->by_age, item);
}

void removals_add(struct image *image, const struct removal_image *removal)
{
    removals_insert(&image->removals, removal, REMOVALS_MAX + image->partition_count);
}

size_t removals_count(const struct removals *removals)
{
    return removals->by_age.count;
}

void removals_read(struct removals *removals, const struct no_op_record *record)
{
    for (int32_t i = 0; i < record->removals_count; i++) {
        const struct no_op_record_removals *row = &record->removals[i];

        /* The cluster may have had more partitions than it has now. */
        removals_insert(removals, &(struct removal_image){row->topic_id, row->partition, row->node, row->leader_epoch},
                        SIZE_MAX);
    }
}

size_t removals_write(const struct removals *removals, size_t first, struct arena *arena, struct no_op_record *record)
{
    size_t at = first;

    record->removals = arena_need(arena, REMOVALS_PER_RECORD, sizeof(*record->removals));
    for (; at < removals_count(removals) && at - first < REMOVALS_PER_RECORD; at++) {
        const struct removal_image *removal = item_key(ordered_at(&removals->by_age, at));

        record->removals[at - first] = (struct no_op_record_removals){.topic_id = removal->topic_id,
                                                                      .partition = removal->partition,
                                                                      .node = removal->node,
                                                                      .leader_epoch = removal->leader_epoch};
    }
    record->removals_count = (int32_t)(at - first);
    return at;
}

static const struct removal_item *removal_find(const struct image *image, struct uuid topic_id, int32_t partition,
                                               int32_t node)
{
    const struct removal_image key = {.topic_id = topic_id, .partition = partition, .node = node};

    return ordered_find(&image->removals.by_key, &key);
}

bool image_topic_was_deleted(const struct image *image, struct uuid topic_id)
{
    return removal_find(image, topic_id, REMOVAL_OF_TOPIC, REMOVAL_OF_TOPIC) != NULL &&
           image_topic_by_id(image, topic_id) == NULL;
}

bool image_replica_was_removed(const struct image *image, struct uuid topic_id, int32_t partition, int32_t node,
                               int32_t log_epoch)
{
    const struct removal_item *item = removal_find(image, topic_id, partition, node);
    const struct topic_image *topic = image_topic_by_id(image, topic_id);
    struct partition_image row;

    return item != NULL && log_epoch <= item->image.leader_epoch && topic != NULL &&
           topic_image_partition(topic, partition, &row) && !ids_have(row.replicas, row.replica_count, node);
}

int32_t image_replica_removal_epoch(const struct image *image, struct uuid topic_id, int32_t partition, int32_t node)
{
    const struct removal_item *item = removal_find(image, topic_id, partition, node);

    return item != NULL ? item->image.leader_epoch : -1;
}

bool image_has_removals(const struct image *image)
{
    return removals_count(&image->removals) > 0;
}

static void recover_replicas(struct image *image, struct uuid topic_id, int32_t partition, const int32_t *replicas,
                             int32_t count)
{
    const struct topic_image *topic = image_topic_by_id(image, topic_id);
    struct partition_image row;

    if (topic == NULL || !topic_image_partition(topic, partition, &row)) {
        return;
    }
    for (int32_t i = 0; i < count; i++) {
        if (!ids_have(row.replicas, row.replica_count, replicas[i])) {
            /* The epoch in which it left is not known; the present one is no lower. */
            removals_add(image, &(struct removal_image){topic_id, partition, replicas[i], row.leader_epoch});
        }
    }
}

static enum status recover_record(struct image *image, const struct metadata_record *record, int64_t offset)
{
    const struct remove_topic_record *removed = record->message;
    const struct partition_record *created = record->message;
    const struct partition_change_record *changed = record->message;

    (void)offset;
    if (record->type == METADATA_REMOVE_TOPIC_RECORD && image_topic_by_id(image, removed->topic_id) == NULL) {
        removals_add(image, &(struct removal_image){removed->topic_id, REMOVAL_OF_TOPIC, REMOVAL_OF_TOPIC, -1});
    } else if (record->type == METADATA_PARTITION_RECORD) {
        recover_replicas(image, created->topic_id, created->partition_id, created->replicas, created->replicas_count);
    } else if (record->type == METADATA_PARTITION_CHANGE_RECORD) {
        recover_replicas(image, changed->topic_id, changed->partition_id, changed->replicas, changed->replicas_count);
    }
    return STATUS_OK;
}

void image_recover_removals(struct image **image, struct bytes batch)
{
    const struct batch_limits limits = batch_limits_none(BATCH_FROM_LOG);
    struct batch_header header;

    if (batch_validate(batch, &limits, &header) != BATCH_ERROR_NONE || header.control) {
        return;
    }
    *image = image_own(*image);
    /* A record that cannot be decoded ends the batch; the removals before it still hold. */
    (void)!image_visit_records(*image, &header, batch, recover_record);
}

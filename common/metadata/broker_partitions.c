/* The index of partitions by broker. Every record updates it, so that a node's partitions can be found and counted
 * without scanning those of all nodes.
 *
 * Each item has the set of its node's topics, whose items are the topics' keys: one pointer for each. */
#include "common/metadata/parts.h"

#include "common/base/assert.h"
#include "common/base/ids.h"
#include "common/base/memory.h"

static const void *holdings_key(const void *item)
{
    return &((const struct holdings_item *)item)->image.id;
}

static int holdings_compare(const void *item, const void *key)
{
    const int32_t a = ((const struct holdings_item *)item)->image.id;
    const int32_t b = *(const int32_t *)key;

    return (a > b) - (a < b);
}

static void *holdings_clone(const void *item)
{
    const struct holdings_item *from = item;
    struct holdings_item *copy = memory_alloc_zero(1, sizeof(*copy));

    counted_init(&copy->counted);
    copy->image = from->image;
    ordered_copy(&copy->topics, &from->topics);
    copy->image.directories =
        memory_copy(from->image.directories, (size_t)from->image.directory_count * sizeof(*from->image.directories));
    return copy;
}

static void holdings_destroy(void *item)
{
    struct holdings_item *holdings = item;

    ordered_deinit(&holdings->topics);
    memory_free(holdings->image.directories);
    memory_free(holdings);
}

const struct ordered_type holdings_items = {holdings_key, holdings_compare, holdings_clone, holdings_destroy};

/* The node's holdings for changing them. */
static struct holdings_item *holdings_own(struct image *image, int32_t id)
{
    struct holdings_item *item = ordered_own(&image->holdings, &id);

    if (item == NULL) {
        item = memory_alloc_zero(1, sizeof(*item));
        counted_init(&item->counted);
        item->image.id = id;
        ordered_init(&item->topics, &topic_keys);
        ordered_insert(&image->holdings, item);
    }
    return item;
}

/* There are few: a node's directories, and those it had. */
static void count_directory(struct holdings_image *image, struct uuid id, int by)
{
    int32_t at = 0;

    while (at < image->directory_count && !uuid_equal(image->directories[at].id, id)) {
        at++;
    }
    if (at == image->directory_count) {
        image->directories = memory_resize(image->directories, (size_t)at + 1, sizeof(*image->directories));
        image->directories[at] = (struct directory_holdings){.id = id};
        image->directory_count++;
    }
    image->directories[at].replicas += by;
    if (image->directories[at].replicas == 0) {
        image->directories[at] = image->directories[--image->directory_count];
    }
}

/* What replica number `index` means for its node, besides being there. */
struct role {
    bool away;
    bool leading;
    bool in_sync;
    bool waiting;
};

static struct role role_of(const struct partition_image *partition, int16_t index)
{
    const int32_t id = partition->replicas[index];

    return (struct role){
        .away = index == 0 && partition->leader >= 0 && partition->leader != id,
        .leading = partition->leader == id,
        .in_sync = partition->isr_count > 1 && ids_have(partition->isr, partition->isr_count, id),
        .waiting = partition->leader < 0,
    };
}

static void count_role(struct holdings_image *image, struct role role, int by)
{
    image->away += role.away ? by : 0;
    image->leading += role.leading ? by : 0;
    image->in_sync += role.in_sync ? by : 0;
    image->waiting += role.waiting ? by : 0;
}

/* Counts the partition's replicas, or takes them out again. */
static void count_replicas(struct image *image, struct topic_key *topic, const struct partition_image *partition,
                           int by)
{
    for (int16_t i = 0; i < partition->replica_count; i++) {
        struct holdings_item *item = holdings_own(image, partition->replicas[i]);

        item->image.replicas += by;
        item->image.preferred += i == 0 ? by : 0;
        count_role(&item->image, role_of(partition, i), by);
        if (partition->directories != NULL) {
            count_directory(&item->image, partition->directories[i], by);
        }
        if (by > 0 && ordered_find(&item->topics, &topic->id) == NULL) {
            counted_ref(&topic->counted);
            ordered_insert(&item->topics, topic);
        }
    }
}

static bool assignments_equal(const struct partition_image *a, const struct partition_image *b)
{
    const size_t count = (size_t)a->replica_count;

    return a->replica_count == b->replica_count && memcmp(a->replicas, b->replicas, count * sizeof(int32_t)) == 0 &&
           (a->directories == NULL) == (b->directories == NULL) &&
           (a->directories == NULL || memcmp(a->directories, b->directories, count * sizeof(struct uuid)) == 0);
}

/* The replicas stay where they are: only the nodes for which something changed are touched. */
static void count_roles(struct image *image, const struct partition_image *before, const struct partition_image *after)
{
    for (int16_t i = 0; i < after->replica_count; i++) {
        const struct role old = role_of(before, i);
        const struct role new = role_of(after, i);

        if (old.away != new.away || old.leading != new.leading || old.in_sync != new.in_sync ||
            old.waiting != new.waiting) {
            struct holdings_item *item = holdings_own(image, after->replicas[i]);

            count_role(&item->image, old, -1);
            count_role(&item->image, new, 1);
        }
    }
}

/* The topic has no replica on the node any more. */
static void remove_topic(struct image *image, struct uuid topic, int32_t id)
{
    struct holdings_item *item = ordered_own(&image->holdings, &id);

    if (item != NULL) {
        ordered_remove(&item->topics, &topic);
        if (item->image.replicas == 0) {
            ordered_remove(&image->holdings, &id);
        }
    }
}

/* Partitions are usually reassigned away from a node in order, so a search that starts at `from` soon finds the topic's
 * next replica on that node. */
static bool topic_is_on(const struct topic_image *topic, int32_t from, int32_t id)
{
    for (int32_t i = 0; i < topic->partition_count; i++) {
        struct partition_image partition;

        if (topic_image_partition(topic, (from + i) % topic->partition_count, &partition) &&
            ids_have(partition.replicas, partition.replica_count, id)) {
            return true;
        }
    }
    return false;
}

void holdings_add(struct image *image, const struct topic_image *topic, const struct partition_image *partition)
{
    count_replicas(image, topic->key, partition, 1);
}

void holdings_change(struct image *image, const struct topic_image *topic, const struct partition_image *before,
                     const struct partition_image *after)
{
    if (assignments_equal(before, after)) {
        count_roles(image, before, after);
        return;
    }
    count_replicas(image, topic->key, after, 1);
    count_replicas(image, topic->key, before, -1);
}

void holdings_left(struct image *image, const struct topic_image *topic, int32_t index, const int32_t *left,
                   int16_t count)
{
    for (int16_t i = 0; i < count; i++) {
        if (!topic_is_on(topic, index, left[i])) {
            remove_topic(image, topic->key->id, left[i]);
        }
    }
}

void holdings_remove(struct image *image, const struct topic_image *topic)
{
    struct partition_image partition;

    for (int32_t i = 0; topic_image_partition(topic, i, &partition); i++) {
        count_replicas(image, topic->key, &partition, -1);
        for (int16_t j = 0; j < partition.replica_count; j++) {
            remove_topic(image, topic->key->id, partition.replicas[j]);
        }
    }
}

const struct holdings_image *image_holdings(const struct image *image, int32_t id)
{
    static const struct holdings_image none;
    const struct holdings_item *item = ordered_find(&image->holdings, &id);

    return item != NULL ? &item->image : &none;
}

size_t image_holder_count(const struct image *image)
{
    return image->holdings.count;
}

const struct holdings_image *image_holder_at(const struct image *image, size_t index)
{
    return &((const struct holdings_item *)ordered_at(&image->holdings, index))->image;
}

size_t image_held_topic_count(const struct image *image, int32_t id)
{
    const struct holdings_item *item = ordered_find(&image->holdings, &id);

    return item != NULL ? item->topics.count : 0;
}

const struct topic_image *image_held_topic_at(const struct image *image, int32_t id, size_t index)
{
    const struct holdings_item *item = ordered_find(&image->holdings, &id);
    const struct topic_key *key;

    ASSERT(item != NULL);
    key = ordered_at(&item->topics, index);
    return ordered_find(&image->topics, &key->name);
}

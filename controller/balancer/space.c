/* See space.h. */
#include "controller/balancer/space.h"

#include "common/base/ids.h"
#include "common/base/memory.h"

struct topic_sizes {
    struct uuid id;
    int32_t count;
    int64_t sizes[]; /* -1: unknown */
};

/* A replica that a reassignment adds. It is counted beyond the end of the reassignment, until its node has measured
 * its disks again: the last report may be from before most of the bytes arrived. */
struct copy {
    struct topic_partition partition;
    int32_t node;
    struct uuid directory;
    int64_t ended_offset; /* of the first image that was seen without the reassignment; -1: it is in progress */
};

/* --- sizes --- */

static bool topic_has_id(const void *value, const void *key)
{
    return uuid_equal(((const struct topic_sizes *)value)->id, *(const struct uuid *)key);
}

static struct topic_sizes *find_topic(const struct space_ledger *ledger, struct uuid id)
{
    return map_find(&ledger->topics, topic_partition_hash(id, 0), topic_has_id, &id);
}

void space_ledger_set_size(struct space_ledger *ledger, const struct image *image, struct topic_partition partition,
                           int64_t size)
{
    const struct topic_image *topic = image_topic_by_id(image, partition.topic_id);
    const int32_t count = topic != NULL ? topic_image_partition_count(topic) : 0;
    struct topic_sizes *known = find_topic(ledger, partition.topic_id);
    const int32_t before = known != NULL ? known->count : 0;

    if (partition.index < 0 || partition.index >= count) {
        return;
    }
    if (known == NULL || before < count) {
        if (known != NULL) {
            (void)map_remove(&ledger->topics, topic_partition_hash(partition.topic_id, 0), known);
        }
        known = memory_resize(known, 1, sizeof(*known) + (size_t)count * sizeof(known->sizes[0]));
        known->id = partition.topic_id;
        known->count = count;
        for (int32_t i = before; i < count; i++) {
            known->sizes[i] = -1;
        }
        map_insert(&ledger->topics, topic_partition_hash(partition.topic_id, 0), known);
    }
    known->sizes[partition.index] = size;
}

int64_t space_ledger_size(const struct space_ledger *ledger, struct topic_partition partition)
{
    const struct topic_sizes *known = find_topic(ledger, partition.topic_id);

    return known != NULL && partition.index >= 0 && partition.index < known->count ? known->sizes[partition.index] : -1;
}

/* --- copies --- */

static bool is_same_copy(const void *value, const void *key)
{
    const struct copy *a = value;
    const struct copy *b = key;

    return a->node == b->node && a->partition.index == b->partition.index &&
           uuid_equal(a->partition.topic_id, b->partition.topic_id);
}

static uint64_t copy_hash(const struct copy *copy)
{
    return topic_partition_hash(copy->partition.topic_id, copy->partition.index);
}

static void partition_changed(void *context, const struct topic_image *topic, int32_t index)
{
    struct space_ledger *ledger = context;
    struct partition_image partition;

    ledger->changed = true;
    if (!topic_image_partition(topic, index, &partition)) {
        return;
    }
    for (int16_t i = 0; partition.adding_count > 0 && i < partition.replica_count; i++) {
        if (!ids_have(partition.adding, partition.adding_count, partition.replicas[i])) {
            continue;
        }
        const struct copy wanted = {{topic_image_id(topic), index},
                                    partition.replicas[i],
                                    partition_image_directory(&partition, i),
                                    -1};
        struct copy *copy = map_find(&ledger->copies, copy_hash(&wanted), is_same_copy, &wanted);

        if (copy == NULL) {
            copy = memory_alloc(sizeof(*copy));
            map_insert(&ledger->copies, copy_hash(&wanted), copy);
        }
        *copy = wanted;
    }
}

static void topic_removed(void *context, const struct topic_image *topic)
{
    struct space_ledger *ledger = context;
    struct topic_sizes *known = find_topic(ledger, topic_image_id(topic));

    ledger->changed = true;
    if (known != NULL) {
        (void)map_remove(&ledger->topics, topic_partition_hash(known->id, 0), known);
        memory_free(known);
    }
}

static void ignore_topic(void *context, const struct topic_image *topic)
{
    (void)context;
    (void)topic;
}

static void ignore_config(void *context, enum config_resource type, struct string resource)
{
    (void)context;
    (void)type;
    (void)resource;
}

static void ignore_broker(void *context, int32_t id)
{
    (void)context;
    (void)id;
}

static bool is_in_progress(const struct image *image, const struct copy *copy)
{
    const struct topic_image *topic = image_topic_by_id(image, copy->partition.topic_id);
    struct partition_image partition;

    return topic != NULL && topic_image_partition(topic, copy->partition.index, &partition) &&
           ids_have(partition.adding, partition.adding_count, copy->node);
}

static void forget_measured_copies(struct space_ledger *ledger, const struct roster *roster)
{
    struct buffer measured;
    size_t at = 0;

    buffer_init(&measured);
    for (struct copy *copy; (copy = map_next(&ledger->copies, &at)) != NULL;) {
        const struct roster_node *node = roster_find(roster, copy->node);

        if (copy->ended_offset < 0 && !is_in_progress(ledger->image, copy)) {
            copy->ended_offset = image_offset(ledger->image);
        }
        if (copy->ended_offset >= 0 && (node == NULL || node->directories_offset >= copy->ended_offset)) {
            buffer_append(&measured, (const void *)&copy, sizeof(struct copy *));
        }
    }
    struct copy **list = (struct copy **)(void *)measured.data;

    for (size_t i = 0; i < measured.size / sizeof(struct copy *); i++) {
        (void)map_remove(&ledger->copies, copy_hash(list[i]), list[i]);
        memory_free(list[i]);
    }
    buffer_deinit(&measured);
    map_fit(&ledger->copies);
}

void space_ledger_follow(struct space_ledger *ledger, const struct image *image, const struct roster *roster)
{
    static const struct image_changes changes = {.topic_added = ignore_topic,
                                                 .topic_removed = topic_removed,
                                                 .partition_changed = partition_changed,
                                                 .config_changed = ignore_config,
                                                 .broker_changed = ignore_broker};

    if (image != ledger->image) {
        image_compare(ledger->image, image, &changes, ledger);
        image_unref(ledger->image);
        ledger->image = image_ref(image);
    }
    forget_measured_copies(ledger, roster);
}

/* --- the capacity --- */

static void add_node(struct capacity *capacity, const struct image *image, const struct roster_node *node)
{
    const struct broker_image *broker = image_broker(image, node->id);
    const struct holdings_image *holdings = image_holdings(image, node->id);
    struct capacity_report reports[METADATA_LOG_DIRS_MAX] = {{.total = 0}};
    int32_t count = 0;

    if (broker == NULL || broker->fenced || broker->in_controlled_shutdown || node->directory_count == 0) {
        return;
    }
    for (int32_t i = 0; i < node->directory_count; i++) {
        const struct broker_heartbeat_request_directories *reported = &node->directories[i];

        /* A directory that has failed since it was measured is no longer registered. */
        if (broker->log_dir_count > 0 && !uuids_have(broker->log_dirs, broker->log_dir_count, reported->id)) {
            continue;
        }
        reports[count] = (struct capacity_report){
            .id = reported->id, .volume = (uint64_t)reported->volume, .total = reported->total, .used = reported->used};
        for (int32_t j = 0; j < holdings->directory_count; j++) {
            if (uuid_equal(holdings->directories[j].id, reported->id)) {
                reports[count].replicas = holdings->directories[j].replicas;
            }
        }
        count++;
    }
    (void)capacity_add_node(capacity, node->id, reports, count);
}

/* What has been copied already is part of a volume's `used`. */
static void subtract_copied(const struct capacity *capacity, const struct roster_node *node)
{
    const struct capacity_node *disks = capacity_node(capacity, node->id);

    for (int32_t i = 0; i < node->directory_count; i++) {
        const struct capacity_directory *directory = capacity_directory(disks, node->directories[i].id);
        const int64_t copied = node->directories[i].copied;

        if (directory != NULL) {
            directory->volume->incoming -= copied < directory->volume->incoming ? copied : directory->volume->incoming;
        }
    }
}

void space_ledger_fill(struct space_ledger *ledger, const struct image *image, const struct roster *roster,
                       struct capacity *capacity)
{
    size_t at = 0;

    space_ledger_follow(ledger, image, roster);
    for (size_t i = 0; i < roster->count; i++) {
        add_node(capacity, image, &roster->nodes[i]);
    }
    for (const struct copy *copy; (copy = map_next(&ledger->copies, &at)) != NULL;) {
        const struct capacity_node *disks = capacity_node(capacity, copy->node);
        const int64_t size = space_ledger_size(ledger, copy->partition);
        const struct capacity_directory *directory =
            uuid_is_zero(copy->directory) ? capacity_choose(disks, size) : capacity_directory(disks, copy->directory);

        if (directory != NULL && size > 0 && directory->volume->incoming < CAPACITY_VOLUME_MAX) {
            directory->volume->incoming += size;
        }
    }
    for (size_t i = 0; i < roster->count; i++) {
        subtract_copied(capacity, &roster->nodes[i]);
    }
}

static void free_values(struct map *map)
{
    size_t at = 0;

    for (void *value; (value = map_next(map, &at)) != NULL;) {
        memory_free(value);
    }
    map_deinit(map);
}

void space_ledger_deinit(struct space_ledger *ledger)
{
    free_values(&ledger->topics);
    free_values(&ledger->copies);
    image_unref(ledger->image);
    *ledger = (struct space_ledger){.image = NULL};
}

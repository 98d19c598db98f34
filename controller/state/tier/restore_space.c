/* See restore_space.h. */
#include "controller/state/tier/restore_space.h"

#include "common/balance/capacity.h"
#include "common/base/integers.h"
#include "common/metadata/restore.h"

/* The bytes that each replica downloads. If the list does not tell, the largest known size of the partition counts.
 * `present` is its size on the leader, or -1. */
static int64_t download_bytes(const struct image *image, struct restore_source source, int32_t index, int64_t present)
{
    const struct copy_list list = tier_copy_list(image, (struct topic_partition){source.topic_id, index});
    struct tier_copy copy;
    int64_t bytes = int64_max(present, 0);

    if (copy_list_choose(&list, source.before_ms, &copy) && tier_copy_bytes(copy) >= 0) {
        bytes = copy.bytes;
    } else {
        for (int32_t i = 0; i < list.count; i++) {
            bytes = int64_max(bytes, list.copies[i].bytes);
        }
    }
    return int64_min(bytes, CAPACITY_REPLICA_MAX);
}

/* NULL: the node's disks are unknown. */
static struct capacity_directory *directory_of(const struct capacity *capacity, int32_t node, struct uuid id,
                                               int64_t bytes)
{
    const struct capacity_node *disks = capacity_node(capacity, node);
    struct capacity_directory *directory = capacity_directory(disks, id);

    return directory != NULL ? directory : capacity_choose(disks, bytes);
}

/* What a download has written so far counts twice, which errs on the safe side until it has ended. */
static void count_download(const struct decision *decision, const struct topic_image *topic)
{
    const struct image *image = decision->image;
    const struct restore_source source = tier_restore_source(image, topic_image_id(topic));
    struct partition_image row;

    for (struct topic_partition at = {topic_image_id(topic), 0}; topic_image_partition(topic, at.index, &row);
         at.index++) {
        const int64_t chosen = int64_min(tier_chosen_copy(image, at).bytes, CAPACITY_REPLICA_MAX);
        const int64_t bytes = chosen >= 0 ? chosen : download_bytes(image, source, at.index, -1);

        for (int16_t i = 0; i < row.replica_count && image_partition_awaits_restore(image, &row); i++) {
            const struct capacity_directory *directory =
                directory_of(decision->capacity, row.replicas[i], partition_image_directory(&row, i), bytes);

            if (directory != NULL && directory->volume->incoming < CAPACITY_VOLUME_MAX) {
                directory->volume->incoming += bytes;
            }
        }
    }
}

/* Returns null, or the refusal. */
static struct string reserve_partition(const struct decision *decision, const struct partition_record *partition,
                                       int64_t bytes)
{
    for (int32_t i = 0; i < partition->replicas_count && bytes > 0; i++) {
        const struct uuid id = i < partition->directories_count ? partition->directories[i] : UUID_ZERO;
        struct capacity_directory *directory = directory_of(decision->capacity, partition->replicas[i], id, bytes);

        if (directory == NULL) {
            continue;
        }
        capacity_reserve(directory, bytes);
        if (capacity_exceeded(directory->volume)) {
            return arena_format(decision->arena,
                                "The backup does not fit: %.*s. Free some space, ask for fewer replicas, or use "
                                "millrace topic restore --force.",
                                STRING_ARGS(capacity_explain(decision->capacity, partition->replicas[i], directory)));
        }
    }
    return STRING_NULL;
}

static int64_t *removal_bytes(const struct decision *decision, struct uuid topic_id, const struct named_removal *named)
{
    const int32_t count = topic_image_partition_count(image_topic_by_id(decision->image, topic_id));
    int64_t *bytes = arena_need(decision->arena, (size_t)count, sizeof(*bytes));

    for (const struct removal_part *part = named->parts; part != NULL; part = part->next) {
        bytes[part->partition] = part->removal.gone ? 0 : int64_min(part->removal.bytes, CAPACITY_REPLICA_MAX);
    }
    return bytes;
}

struct string restore_space_refusal(const struct decision *decision, struct restore_source source,
                                    const struct named_removal *named, size_t first)
{
    const int64_t *removed = named != NULL ? removal_bytes(decision, source.topic_id, named) : NULL;
    const struct topic_image *topic;
    struct string refusal = STRING_NULL;

    for (size_t i = 0; (topic = tier_undeleting_at(decision->image, i)) != NULL; i++) {
        count_download(decision, topic);
    }
    for (size_t i = first; i < decision->records->count && refusal.data == NULL; i++) {
        if (decision->records->records[i].type == METADATA_PARTITION_RECORD) {
            const struct partition_record *partition = decision->records->records[i].message;
            const int32_t index = partition->partition_id;
            const int64_t present = decision->partition_sizes != NULL ? decision->partition_sizes[index] : -1;
            const int64_t bytes =
                removed != NULL ? removed[index] : download_bytes(decision->image, source, index, present);

            refusal = reserve_partition(decision, partition, bytes);
        }
    }
    return refusal;
}

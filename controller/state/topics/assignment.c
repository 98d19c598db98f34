/* Assignments of partitions to nodes. */
#include "controller/state/topics/assignment.h"

#include "common/base/assert.h"
#include "common/base/ids.h"

/* One partition's record and the growth of the list, and what each replica adds: ids and a directory. */
#define PARTITION_ROOM ((size_t)480)
#define REPLICA_ROOM ((size_t)32)

size_t assignment_room(const struct assignment *assignment)
{
    return (size_t)assignment->count * (PARTITION_ROOM + (size_t)assignment->replication * REPLICA_ROOM);
}

int32_t assignment_partitions_left(const struct image *image)
{
    const size_t count = image_partition_count(image);
    const size_t left = count < ASSIGNMENT_CLUSTER_PARTITIONS_MAX ? ASSIGNMENT_CLUSTER_PARTITIONS_MAX - count : 0;

    return left < ASSIGNMENT_PARTITIONS_MAX ? (int32_t)left : ASSIGNMENT_PARTITIONS_MAX;
}

struct string assignment_partitions_text(const struct decision *decision)
{
    return arena_format(decision->arena,
                        "A request can create at most %d partitions, and the cluster can have at most %d; it has %zu.",
                        ASSIGNMENT_PARTITIONS_MAX, ASSIGNMENT_CLUSTER_PARTITIONS_MAX,
                        image_partition_count(decision->image));
}

static enum kafka_error count_error(const struct decision *decision, const struct assignment *assignment,
                                    struct string *text)
{
    if (assignment->count < 1) {
        *text = STRING("The number of partitions must be at least 1.");
        return ERROR_INVALID_PARTITIONS;
    }
    if (assignment->count > ASSIGNMENT_PARTITIONS_MAX) {
        *text = assignment_partitions_text(decision);
        return ERROR_INVALID_PARTITIONS;
    }
    if (assignment->replication < 1) {
        *text = STRING("The replication factor must be at least 1.");
        return ERROR_INVALID_REPLICATION_FACTOR;
    }
    if (assignment->replication > METADATA_REPLICAS_MAX) {
        *text = arena_format(decision->arena, "A partition can have at most %d replicas, not %d.",
                             METADATA_REPLICAS_MAX, assignment->replication);
        return ERROR_INVALID_REPLICATION_FACTOR;
    }
    if (assignment->count > ASSIGNMENT_REPLICAS_MAX / assignment->replication) {
        *text = arena_format(decision->arena,
                             "A request can create at most %d replicas, not %d partitions with %d replicas each.",
                             ASSIGNMENT_REPLICAS_MAX, assignment->count, assignment->replication);
        return ERROR_INVALID_PARTITIONS;
    }
    return ERROR_NONE;
}

/* One partition's manual replicas. */
static enum kafka_error replicas_error(const struct decision *decision, const struct placement *placement,
                                       const struct assignment *assignment, int32_t index, struct string *text)
{
    const struct assignment_replicas *replicas = &assignment->manual[index];
    bool active = false;

    if (replicas->count != assignment->replication) {
        *text = arena_format(decision->arena, "Partition %d has %d replicas, but the other partitions have %d.",
                             assignment->first + index,
                             replicas->count, assignment->replication);
        return ERROR_INVALID_REPLICA_ASSIGNMENT;
    }
    for (int32_t i = 0; i < replicas->count; i++) {
        if (ids_have(replicas->ids, i, replicas->ids[i])) {
            *text = arena_format(decision->arena, "The assignment of partition %d lists node %d twice.",
                                 assignment->first + index, replicas->ids[i]);
            return ERROR_INVALID_REPLICA_ASSIGNMENT;
        }
        if (image_broker(decision->image, replicas->ids[i]) == NULL) {
            *text = arena_format(decision->arena,
                                 "The assignment of partition %d lists node %d, which is not registered.",
                                 assignment->first + index, replicas->ids[i]);
            return ERROR_INVALID_REPLICA_ASSIGNMENT;
        }
        active = active || placement_has_node(placement, replicas->ids[i]);
    }
    if (!active) {
        *text = arena_format(decision->arena, "All nodes assigned to partition %d are fenced or shutting down.",
                             assignment->first + index);
        return ERROR_INVALID_REPLICA_ASSIGNMENT;
    }
    return ERROR_NONE;
}

enum kafka_error assignment_check(const struct decision *decision, const struct placement *placement,
                                  const struct assignment *assignment, struct string *text)
{
    enum kafka_error error = count_error(decision, assignment, text);

    if (error != ERROR_NONE) {
        return error;
    }
    if (assignment->manual == NULL && (size_t)assignment->replication > placement_open_count(placement)) {
        *text = arena_format(decision->arena,
                             "Replication factor %d requires as many nodes, at least one of them active; available "
                             "nodes: %zu.", assignment->replication, placement_open_count(placement));
        return ERROR_INVALID_REPLICATION_FACTOR;
    }
    for (int32_t i = 0; assignment->manual != NULL && i < assignment->count; i++) {
        error = replicas_error(decision, placement, assignment, i, text);
        if (error != ERROR_NONE) {
            return error;
        }
    }
    return ERROR_NONE;
}

/* Replicas on active nodes start in sync: an empty log lacks nothing. */
static void set_isr(const struct decision *decision, const struct placement *placement, struct partition_record *record)
{
    record->isr = arena_need(decision->arena, (size_t)record->replicas_count, sizeof(*record->isr));
    for (int32_t i = 0; i < record->replicas_count; i++) {
        if (placement_has_node(placement, record->replicas[i])) {
            record->isr[record->isr_count++] = record->replicas[i];
        }
    }
    ASSERT(record->isr_count > 0);
    record->leader = record->isr[0];
}

void assignment_add(const struct decision *decision, struct placement *placement, const struct assignment *assignment,
                    struct uuid topic_id)
{
    placement->partitions_left = assignment->count;
    for (int32_t i = 0; i < assignment->count; i++) {
        struct partition_record *record = record_list_add(decision->records, METADATA_PARTITION_RECORD);
        const size_t count = (size_t)assignment->replication;

        record->topic_id = topic_id;
        record->partition_id = assignment->first + i;
        record->leader_epoch = assignment->leader_epoch;
        record->partition_epoch = 0;
        record->replicas_count = assignment->replication;
        record->replicas = arena_need(decision->arena, count, sizeof(*record->replicas));
        record->directories_count = assignment->replication;
        record->directories = arena_need(decision->arena, count, sizeof(*record->directories));
        if (assignment->manual != NULL) {
            memcpy(record->replicas, assignment->manual[i].ids, count * sizeof(*record->replicas));
            placement_assign(placement, assignment->replication, record->replicas, record->directories);
        } else {
            const bool chosen =
                placement_choose(placement, assignment->replication, record->replicas, record->directories);

            ASSERT(chosen);
        }
        set_isr(decision, placement, record);
    }
}

/* See offline_partitions.h. */
#include "common/rpc/offline_partitions.h"

#include "common/base/ids.h"
#include "common/metadata/image.h"
#include "common/metadata/restore.h"

/* Further groups are only counted, so that other problems still fit into the response. */
#define OFFLINE_GROUPS_MAX 16

/* What keeps a replica from leading, in ascending order of how easily an operator can remove it. */
enum obstacle { OBSTACLE_NONE, OBSTACLE_LOST_RECORDS, OBSTACLE_DIRECTORY, OBSTACLE_NODE_DOWN };

static const struct {
    const char *state;
    const char *remedy;
} OBSTACLE_TEXTS[] = {
    [OBSTACLE_LOST_RECORDS] = {"has lost records", "see its log"},
    [OBSTACLE_DIRECTORY] = {"has a failed or replaced log directory", "restart it with the original disk"},
    [OBSTACLE_NODE_DOWN] = {"is down", "start it"},
};

/* Offline partitions with the same explanation. */
struct offline_group {
    enum obstacle obstacle;
    int32_t node;   /* that has the obstacle */
    bool complete;  /* its replica is known to have all committed records */
    bool available; /* another replica could be elected uncleanly */
    bool absent;    /* the node of a replica is down */
    struct string topic; /* of the first partition */
    int32_t index;
    int32_t count;
};

static enum obstacle replica_obstacle(const struct image *image, const struct partition_image *row, int16_t at)
{
    const struct broker_image *node = image_broker(image, row->replicas[at]);
    const struct uuid directory = partition_image_directory(row, at);

    if (node == NULL || node->fenced || node->in_controlled_shutdown) {
        return OBSTACLE_NODE_DOWN;
    }
    if (uuid_is_zero(directory) || uuids_have(node->log_dirs, node->log_dir_count, directory)) {
        return OBSTACLE_NONE;
    }
    return uuid_equal(directory, DIRECTORY_LOST) ? OBSTACLE_LOST_RECORDS : OBSTACLE_DIRECTORY;
}

/* The election waits for an in-sync or eligible replica, or else for the last known ones. */
static struct offline_group offline_explain(const struct image *image, const struct partition_image *row)
{
    struct offline_group group = {.complete = row->isr_count + row->elr_count > 0};

    for (int16_t i = 0; i < row->replica_count; i++) {
        const int32_t id = row->replicas[i];
        const enum obstacle obstacle = replica_obstacle(image, row, i);
        const bool awaited = group.complete
                                 ? ids_have(row->isr, row->isr_count, id) || ids_have(row->elr, row->elr_count, id)
                                 : ids_have(row->last_known_elr, row->last_known_elr_count, id);

        group.available |= obstacle == OBSTACLE_NONE;
        group.absent |= obstacle == OBSTACLE_NODE_DOWN;
        if (awaited && (obstacle > group.obstacle || (obstacle == group.obstacle && id < group.node))) {
            group.obstacle = obstacle;
            group.node = id;
        }
    }
    return group;
}

/* False: the partition would need a further group. */
static bool offline_count(struct offline_group *groups, const struct offline_group *partition)
{
    for (struct offline_group *group = groups; group < groups + OFFLINE_GROUPS_MAX; group++) {
        if (group->count == 0) {
            *group = *partition;
        }
        if (group->obstacle == partition->obstacle && group->node == partition->node &&
            group->complete == partition->complete && group->available == partition->available &&
            group->absent == partition->absent) {
            group->count++;
            return true;
        }
    }
    return false;
}

static void offline_report(struct problems *problems, const struct offline_group *group)
{
    struct arena *arena = problems->arena;
    const char *verb = group->count == 1 ? "has" : arena_format(arena, "and %d more have", group->count - 1).data;
    const char *cause = "the election is still in progress: wait";
    const char *choice = ", or if no replica can return, delete the topic: millrace topic delete TOPIC";

    if (group->obstacle != OBSTACLE_NONE) {
        const char *role = group->complete ? "had all committed records" : "may have had the newest records";

        cause = arena_format(arena, "node %d %s and %s: %s", group->node, role, OBSTACLE_TEXTS[group->obstacle].state,
                             OBSTACLE_TEXTS[group->obstacle].remedy).data;
    }
    if (group->available) {
        choice = ", or accept a possible loss of records: millrace leader elect";
    } else if (group->absent) {
        choice = group->obstacle == OBSTACLE_NODE_DOWN ? "" : ", or start the node of another replica";
    } else if (group->obstacle == OBSTACLE_DIRECTORY) {
        choice = ", or give up that disk's records and continue on its present one, which is empty if it is new: "
                 "millrace leader elect TOPIC";
    }
    problems_add(problems, PROBLEM_PARTITION_OFFLINE, "%.*s-%d %s no leader, because %s%s",
                 STRING_ARGS(group->topic), group->index, verb, cause, choice);
}

void problems_add_offline_partitions(struct problems *problems, const struct image *image)
{
    struct offline_group groups[OFFLINE_GROUPS_MAX] = {{.count = 0}};
    int32_t others = 0;
    bool any = false;

    for (size_t i = 0; i < image_holder_count(image); i++) {
        any |= image_holder_at(image, i)->waiting > 0;
    }
    for (size_t i = 0; any && i < image_topic_count(image); i++) {
        const struct topic_image *topic = image_topic_at(image, i);
        struct partition_image row;

        for (int32_t j = 0; topic_image_partition(topic, j, &row); j++) {
            if (row.leader < 0 && !image_partition_awaits_restore(image, &row)) {
                struct offline_group partition = offline_explain(image, &row);

                partition.topic = topic_image_name(topic);
                partition.index = j;
                others += offline_count(groups, &partition) ? 0 : 1;
            }
        }
    }
    for (size_t i = 0; i < OFFLINE_GROUPS_MAX && groups[i].count > 0; i++) {
        offline_report(problems, &groups[i]);
    }
    if (others > 0) {
        problems_add(problems, PROBLEM_PARTITION_OFFLINE,
                     "%d more have no leader, and wait for other nodes: see millrace topic ls --no-leader", others);
    }
}

/* See queue_meetings.h. */
#include "tests/sim/queues/queue_meetings.h"

#include "storage-node/log/due/due_index.h"
#include "storage-node/log/log_state.h"
#include "tests/sim/checkers/peek.h"
#include "tests/sim/damage/damage.h"
#include "tests/sim/situations.h"
#include "tests/sim/tier/archive.h"

#include <stdio.h>

#define LOOK_NS (20 * NS_PER_MS)

/* Of the meetings, those that the table relies on. */
SITUATIONS("met: transactions, retention", "met: transactions, queues", "met: transactions, scheduling",
           "met: transactions, quotas", "met: transactions, moves", "met: transactions, restore",
           "met: transactions, full disk", "met: compaction, retention", "met: compaction, queues",
           "met: compaction, quotas", "met: compaction, moves", "met: compaction, restore",
           "met: compaction, full disk", "met: retention, queues", "met: retention, scheduling",
           "met: retention, quotas", "met: retention, moves", "met: retention, restore", "met: queues, scheduling",
           "met: queues, ACLs", "met: queues, quotas", "met: queues, moves", "met: queues, restore",
           "met: queues, full disk", "met: scheduling, ACLs", "met: scheduling, quotas", "met: scheduling, moves",
           "met: scheduling, restore", "met: scheduling, full disk", "met: quotas, moves", "met: quotas, full disk",
           "met: transactions, damage", "met: queues, damage", "met: scheduling, damage", "met: ACLs, damage",
           "met: quotas, damage", "queue: due index merged before records are due");

static const char *const names[QUEUE_FEATURES] = {
    [QUEUE_TRANSACTIONS] = "transactions", [QUEUE_COMPACTION] = "compaction",
    [QUEUE_RETENTION] = "retention",       [QUEUE_QUEUES] = "queues",
    [QUEUE_SCHEDULING] = "scheduling",     [QUEUE_ACLS] = "ACLs",
    [QUEUE_QUOTAS] = "quotas",             [QUEUE_MOVES] = "moves",
    [QUEUE_RESTORE] = "restore",           [QUEUE_FULL_DISK] = "full disk",
    [QUEUE_TIERING] = "tiering",           [QUEUE_DAMAGE] = "damage"};

void queue_feature_acts(const struct queue *queue, int32_t partition, enum queue_feature feature)
{
    struct queue_meetings *meetings = queue->meetings;
    uint64_t *acted_ns = meetings->partitions[partition].acted_ns;
    const uint64_t now_ns = sim_now_ns(queue->scene->world);

    if (feature == QUEUE_ACLS && !meetings->under_acls) {
        return;
    }
    for (unsigned other = 0; other < QUEUE_FEATURES; other++) {
        if (other != feature && acted_ns[other] != 0 && now_ns - acted_ns[other] <= QUEUE_MEETING_NS) {
            meetings->met[other < feature ? other : feature][other < feature ? feature : other] = true;
        }
    }
    acted_ns[feature] = now_ns;
}

static void acts_if(const struct queue *queue, int32_t partition, enum queue_feature feature, bool acts)
{
    if (acts) {
        queue_feature_acts(queue, partition, feature);
    }
}

static void look_at_leader(const struct queue *queue, const struct partition *leader, int32_t node)
{
    const struct due_index *due = leader->log->due;
    const int64_t wall_ms = queue_wall_ms(queue, node);
    bool scheduled = false;

    acts_if(queue, leader->index, QUEUE_TRANSACTIONS,
            partition_log_first_unstable(leader->log, leader->high_watermark) >= 0);
    for (int i = queue->record_count - 1; queue->scheduled && i >= 0 && !scheduled; i--) {
        const struct queue_record *record = &queue->records[i];

        scheduled = record->partition == leader->index && record->times.due_ms > wall_ms &&
                    record->offset >= partition_log_start_offset(leader->log);
    }
    acts_if(queue, leader->index, QUEUE_SCHEDULING, scheduled);
    /* Runs in files come first, and only a merge writes one. */
    if (due != NULL && due->run_count > 0 && due->runs[0]->file != NULL && due->runs[0]->last.due_ms > wall_ms) {
        sim_reached(queue->scene->world, "queue: due index merged before records are due");
    }
}

static void look_at_replica(const struct queue *queue, const struct partition *replica, unsigned node)
{
    struct partition_meetings *own = &queue->meetings->partitions[replica->index];
    const int64_t log_start = partition_start_offset(replica);

    acts_if(queue, replica->index, QUEUE_COMPACTION, replica->log->compaction.job != NULL);
    acts_if(queue, replica->index, QUEUE_RETENTION, log_start > own->log_start);
    acts_if(queue, replica->index, QUEUE_MOVES, replica->move != NULL);
    own->log_start = log_start > own->log_start ? log_start : own->log_start;
    if (replica->role.leader) {
        look_at_leader(queue, replica, CLUSTER_NODE_ID_FIRST + (int32_t)node);
    }
}

static void look_at_partition(const struct queue *queue, int32_t partition)
{
    const struct cluster *cluster = queue->scene->cluster;
    struct partition_meetings *own = &queue->meetings->partitions[partition];
    const int64_t remote_end = archive_end(cluster_archive(cluster), queue->topic_id, partition);
    struct partition_image row;
    unsigned replicas = 0;

    if (!peek_row(cluster, queue->topic_id, partition, &row)) {
        return;
    }
    for (int16_t i = 0; i < row.replica_count; i++) {
        const unsigned node = (unsigned)(row.replicas[i] - CLUSTER_NODE_ID_FIRST);
        const struct partition *replica = peek_replica(cluster, row.replicas[i], queue->topic_id, partition);

        replicas |= 1U << node;
        if (replica != NULL) {
            acts_if(queue, partition, QUEUE_FULL_DISK, scene_disk_is_full(queue->scene, node));
            look_at_replica(queue, replica, node);
        }
    }
    acts_if(queue, partition, QUEUE_MOVES, row.adding_count > 0 || (own->replicas != 0 && own->replicas != replicas));
    own->replicas = replicas;
    acts_if(queue, partition, QUEUE_TIERING, remote_end > own->remote_end);
    own->remote_end = remote_end;
    acts_if(queue, partition, QUEUE_DAMAGE, damage_affects(queue->scene->damage, queue->topic_id, partition));
}

static void meetings_look(void *context)
{
    const struct queue *queue = context;

    if (queue->retired) {
        return;
    }
    for (int32_t i = 0; i < queue->partition_count; i++) {
        look_at_partition(queue, i);
    }
    sim_at(queue->scene->world, LOOK_NS, meetings_look, context);
}

void queue_meetings_start(struct queue_meetings *meetings, struct queue *queue)
{
    *meetings = (struct queue_meetings){.under_acls = false};
    for (const char *const *setting = queue->scene->node_settings.list; *setting != NULL; setting++) {
        meetings->under_acls |= strstr(*setting, "super.users=") == *setting && strstr(*setting, "ANONYMOUS") == NULL;
    }
    queue->meetings = meetings;
    sim_at(queue->scene->world, LOOK_NS, meetings_look, queue);
}

void queue_meetings_restored(const struct queue *queue, int32_t partition)
{
    struct queue_meetings *meetings = queue->meetings;
    const uint64_t *acted_ns = meetings->partitions[partition].acted_ns;

    look_at_partition(queue, partition);
    queue_feature_acts(queue, partition, QUEUE_RESTORE);
    meetings->met[QUEUE_QUEUES][QUEUE_RESTORE] = true;
    meetings->met[QUEUE_COMPACTION][QUEUE_RESTORE] = acted_ns[QUEUE_COMPACTION] != 0;
    meetings->met[QUEUE_RETENTION][QUEUE_RESTORE] = acted_ns[QUEUE_RETENTION] != 0;
}

void queue_meetings_count(const struct queue *queue)
{
    char situation[TALLY_NAME_SIZE];

    for (unsigned first = 0; first < QUEUE_FEATURES; first++) {
        for (unsigned second = first + 1; second < QUEUE_FEATURES; second++) {
            if (queue->meetings->met[first][second]) {
                snprintf(situation, sizeof(situation), "met: %s, %s", names[first], names[second]);
                sim_reached(queue->scene->world, situation);
            }
        }
    }
    memset(queue->meetings->met, 0, sizeof(queue->meetings->met));
}

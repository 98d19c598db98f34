/* What a node does beside serving: checkpoints of recovery points and log starts. Every loop writes down its
 * partitions, a worker writes the files. */
#include "common/base/buffer.h"
#include "common/base/ids.h"
#include "common/base/integers.h"
#include "common/base/memory.h"
#include "common/env/disk.h"
#include "common/trace/trace.h"
#include "storage-node/log/directory/checkpoint.h"
#include "storage-node/log/directory/log_directory.h"
#include "storage-node/node/node_private.h"

#include <stdio.h>

/* Roughly in microseconds. */
#define CHECKPOINT_LINE_COST 2
/* Until the first checkpoint after a power failure, a kill counts as another one: recovery and waits are repeated. */
#define CHECKPOINT_AFTER_RECOVERY_MS 10000

struct checkpoint_lines {
    struct checkpoint_draft recovery;
    struct checkpoint_draft start;
    struct checkpoint_draft committed; /* of partitions with followers: others have committed all that they have */
    struct checkpoint_draft checked;   /* the same, for CHECKPOINT_CHECKED_WATERMARK */
    struct checkpoint_draft owners; /* of which topics the lines of both speak, and these once more */
    bool unsettled; /* a partition is not open yet, or could not be opened */
};

/* A loop's share. */
struct checkpoint_walk {
    struct replica_walk walk;
    struct shard *shard;
    struct broadcast *broadcast;
};

/* One for each loop and directory: loops fill their own. */
struct checkpoint {
    struct env_job job;
    struct node *node;
    void (*done)(struct node *node);
    uint64_t began_ns;
    uint64_t number;  /* counted from 1 */
    uint64_t written; /* the last one that is on the disk; 0: none */
    size_t directory_count;
    struct checkpoint_lines *lines; /* [loop][directory] */
    struct checkpoint_walk *walks;  /* [loop] */
    bool skip[DIRECTORIES_MAX];
    bool asked[DIRECTORIES_MAX]; /* loops have heard of all partitions that lie there */
    enum status status;
};

static struct checkpoint_lines *checkpoint_lines_of(struct checkpoint *checkpoint, uint32_t loop, size_t directory)
{
    return &checkpoint->lines[loop * checkpoint->directory_count + directory];
}

static void checkpoint_add(struct checkpoint_lines *lines, struct checkpoint_entry *entry, int64_t recovery_point,
                           int64_t log_start_offset, int64_t high_watermark)
{
    entry->offset = recovery_point;
    entry->log_start_offset = log_start_offset;
    checkpoint_draft_add_owner(&lines->owners, entry);
    checkpoint_draft_add(&lines->recovery, entry);
    entry->offset = log_start_offset;
    if (entry->offset > 0) {
        checkpoint_draft_add(&lines->start, entry);
    }
    entry->offset = high_watermark;
    if (entry->offset > 0) {
        checkpoint_draft_add(&lines->committed, entry);
        checkpoint_draft_add_owner(&lines->checked, entry);
    }
}

/* A partition on the disk that the metadata has not named yet. */
static void checkpoint_add_unasked(void *context, uint16_t directory, struct string topic, int32_t partition,
                                   struct uuid owner, int64_t recovery_point, int64_t log_start_offset,
                                   int64_t high_watermark)
{
    struct checkpoint_entry entry = {.topic = topic, .partition = partition, .owner = owner};

    checkpoint_add(checkpoint_lines_of(context, 0, directory), &entry, recovery_point, log_start_offset,
                   high_watermark);
}

/* 0: the next start is to expect no committed records. An empty follower that has restarted at its leader's log start
 * offset restarts again, lower, if that offset lies inside a batch. A crash after that must not look like a loss. */
static int64_t checkpoint_high_watermark(const struct partition *partition)
{
    const struct partition_role *role = &partition->role;
    const bool empty = partition->state == PARTITION_ONLINE &&
                       partition_log_start_offset(partition->log) == partition_log_end_offset(partition->log);

    if (partition->lost_end > 0) {
        return partition->lost_end; /* the next start must not reuse the lost offsets either */
    }
    return role->replica_count <= 1 || (empty && !ids_have(role->isr, role->isr_count, partition->host->node_id))
               ? 0
               : partition->high_watermark;
}

static uint32_t checkpoint_add_partition(struct replica_walk *base, struct partition *partition)
{
    struct checkpoint_walk *walk = CONTAINER_OF(base, struct checkpoint_walk, walk);
    struct checkpoint *checkpoint = walk->broadcast->context;
    struct checkpoint_lines *lines = checkpoint_lines_of(checkpoint, walk->shard->index, partition->directory);
    struct checkpoint_entry entry = {.topic = string_of(partition->topic->name),
                                     .partition = partition->index,
                                     .owner = partition->topic->id};
    const int64_t high_watermark = checkpoint_high_watermark(partition);

    lines->unsettled = lines->unsettled || partition->state != PARTITION_ONLINE;
    /* Once the directory is settled, a start after a kill no longer sees that there was a power failure. Only the
     * doubt of a waiting leader lasts long enough to be worth a file. */
    if (!lines->unsettled && partition_tail_is_in_doubt(partition)) {
        lines->unsettled = !partition_tail_is_awaited(partition) || !partition_log_doubt_tail(partition->log);
    }
    if (partition->log == NULL) {
        /* One that waits for its name has nothing to say, and the topic that has it may have. */
        if (partition->recovery_point > 0 || partition->log_start_offset > 0 || partition->lacks) {
            checkpoint_add(lines, &entry, partition->recovery_point, partition->log_start_offset, high_watermark);
        }
    } else if (partition->state == PARTITION_ONLINE && partition_log_head_is_doubtful(partition->log)) {
        /* The next start has to doubt the head again. */
        lines->unsettled = true;
        checkpoint_add(lines, &entry, 0, 0, high_watermark);
    } else if (partition->state == PARTITION_ONLINE && partition_log_made(partition->log)) {
        checkpoint_add(lines, &entry,
                       partition_log_checkpoint(partition->log, checkpoint->number, checkpoint->written),
                       partition_log_start_offset(partition->log), high_watermark);
    }
    return CHECKPOINT_LINE_COST;
}

static void checkpoint_added_all(struct replica_walk *base)
{
    struct checkpoint_walk *walk = CONTAINER_OF(base, struct checkpoint_walk, walk);

    broadcast_done(walk->shard, walk->broadcast);
}

static void shard_collect_checkpoint(struct shard *shard, struct broadcast *broadcast)
{
    struct checkpoint_walk *walk = &((struct checkpoint *)broadcast->context)->walks[shard->index];

    walk->shard = shard;
    walk->broadcast = broadcast;
    replica_walk_init(&walk->walk, &shard->replicas, checkpoint_add_partition, checkpoint_added_all);
    replica_walk_start(&walk->walk);
}

static void checkpoint_merge(struct checkpoint_draft *into, const struct checkpoint_draft *from)
{
    buffer_append(&into->lines, from->lines.data, from->lines.size);
    into->count += from->count;
}

static enum status checkpoint_write_directory(struct checkpoint *checkpoint, size_t directory)
{
    struct disk *disk = checkpoint->node->env->disk;
    const char *directory_path = directories_path(checkpoint->node->service.directories, directory);
    struct checkpoint_lines *all = checkpoint_lines_of(checkpoint, 0, directory);
    char path[DISK_PATH_MAX];
    enum status status;

    for (uint32_t loop = 1; loop < checkpoint->node->service.shard_count; loop++) {
        const struct checkpoint_lines *lines = checkpoint_lines_of(checkpoint, loop, directory);

        checkpoint_merge(&all->recovery, &lines->recovery);
        checkpoint_merge(&all->start, &lines->start);
        checkpoint_merge(&all->committed, &lines->committed);
        checkpoint_merge(&all->checked, &lines->checked);
        checkpoint_merge(&all->owners, &lines->owners);
    }
    snprintf(path, sizeof(path), "%s/%s", directory_path, CHECKPOINT_RECOVERY_POINT);
    status = checkpoint_draft_write(&all->recovery, disk, path);
    if (status == STATUS_OK) {
        snprintf(path, sizeof(path), "%s/%s", directory_path, CHECKPOINT_LOG_START);
        status = checkpoint_draft_write(&all->start, disk, path);
    }
    if (status == STATUS_OK && all->checked.count > 0) {
        snprintf(path, sizeof(path), "%s/%s", directory_path, CHECKPOINT_CHECKED_WATERMARK);
        status = checkpoint_draft_write_owners(&all->checked, disk, path);
    }
    if (status == STATUS_OK) {
        snprintf(path, sizeof(path), "%s/%s", directory_path, CHECKPOINT_HIGH_WATERMARK);
        status = checkpoint_draft_write(&all->committed, disk, path);
    }
    /* Last: until it is there, what the others say of a topic that was made anew is nobody's. */
    if (status == STATUS_OK) {
        snprintf(path, sizeof(path), "%s/%s", directory_path, CHECKPOINT_OWNERS);
        status = checkpoint_draft_write_owners(&all->owners, disk, path);
    }
    log_directory_renew_seal(disk, directory_path);
    return status;
}

static void checkpoint_work(struct env_job *job)
{
    struct checkpoint *checkpoint = CONTAINER_OF(job, struct checkpoint, job);

    for (size_t directory = 0; directory < checkpoint->directory_count; directory++) {
        if (!checkpoint->skip[directory]) {
            const enum status status = checkpoint_write_directory(checkpoint, directory);

            if (status != STATUS_OK) {
                checkpoint->status = status;
            }
        }
    }
}

/* Once all partitions of a directory have been looked after, a killed process leaves little to do. */
static void checkpoint_say_alive(const struct checkpoint *checkpoint, size_t directory)
{
    struct directories *directories = checkpoint->node->service.directories;

    for (uint32_t loop = 0; loop < checkpoint->node->service.shard_count; loop++) {
        if (checkpoint->lines[loop * checkpoint->directory_count + directory].unsettled) {
            return;
        }
    }
    if (checkpoint->asked[directory]) {
        directories_drop_journal(directories, directory);
        directories_say_alive(directories, directory);
    }
}

static void checkpoint_finished(struct env_job *job)
{
    struct checkpoint *checkpoint = CONTAINER_OF(job, struct checkpoint, job);
    struct node *node = checkpoint->node;
    void (*done)(struct node *node) = checkpoint->done;

    if (checkpoint->status != STATUS_OK) {
        /* Not fatal: an old checkpoint only makes recovery read more. */
        trace_warn("checkpoint_failed", T_STATUS("why", checkpoint->status));
    } else {
        node->checkpointed_ns = checkpoint->began_ns;
        node->checkpoint_written = checkpoint->number;
    }
    for (size_t i = 0; i < checkpoint->directory_count; i++) {
        checkpoint_say_alive(checkpoint, i);
    }
    for (size_t i = 0; i < node->service.shard_count * checkpoint->directory_count; i++) {
        checkpoint_draft_deinit(&checkpoint->lines[i].recovery);
        checkpoint_draft_deinit(&checkpoint->lines[i].start);
        checkpoint_draft_deinit(&checkpoint->lines[i].committed);
        checkpoint_draft_deinit(&checkpoint->lines[i].checked);
        checkpoint_draft_deinit(&checkpoint->lines[i].owners);
    }
    memory_free(checkpoint->lines);
    memory_free(checkpoint->walks);
    memory_free(checkpoint);
    node->checkpointing = false;
    if (done != NULL) {
        done(node);
    } else if (node->last_checkpoint != NULL) {
        node_checkpoint_start(node, node->last_checkpoint);
    } else if (node->state == NODE_STARTING || node->state == NODE_RUNNING) {
        env_timer_start(node->env, &node->checkpoint_timer,
                        (uint64_t)config_int64(node->options.config,
                                               "log.flush.offset.checkpoint.interval.ms") * NS_PER_MS);
    }
}

static void checkpoint_collected(struct broadcast *broadcast)
{
    struct checkpoint *checkpoint = broadcast->context;

    checkpoint->job.work = checkpoint_work;
    checkpoint->job.done = checkpoint_finished;
    env_submit(checkpoint->node->env, ENV_LANE_BACKGROUND, &checkpoint->job);
    broadcast_destroy(broadcast);
}

void node_checkpoint_start(struct node *node, void (*done)(struct node *node))
{
    struct checkpoint *checkpoint;

    if (node->checkpointing) {
        /* Two would be at the same files, and the older one might be the last. */
        node->last_checkpoint = done;
        return;
    }
    checkpoint = memory_alloc_zero(1, sizeof(*checkpoint));
    node->checkpointing = true;
    checkpoint->node = node;
    checkpoint->done = done;
    checkpoint->began_ns = env_now_ns(node->env);
    checkpoint->number = ++node->checkpoints;
    checkpoint->written = node->checkpoint_written;
    checkpoint->directory_count = directories_count(node->service.directories);
    checkpoint->lines = memory_alloc_zero(node->service.shard_count * checkpoint->directory_count,
                                          sizeof(*checkpoint->lines));
    checkpoint->walks = memory_alloc_zero(node->service.shard_count, sizeof(*checkpoint->walks));
    for (size_t i = 0; i < node->service.shard_count * checkpoint->directory_count; i++) {
        checkpoint_draft_init(&checkpoint->lines[i].recovery);
        checkpoint_draft_init(&checkpoint->lines[i].start);
        checkpoint_draft_init(&checkpoint->lines[i].committed);
        checkpoint_draft_init(&checkpoint->lines[i].checked);
        checkpoint_draft_init(&checkpoint->lines[i].owners);
    }
    directories_unasked(node->service.directories, checkpoint_add_unasked, checkpoint);
    for (size_t i = 0; i < checkpoint->directory_count; i++) {
        checkpoint->skip[i] = directories_failed(node->service.directories, i);
        checkpoint->asked[i] = directories_may_be_clean(node->service.directories, i);
    }
    shard_broadcast(&node->service, shard_collect_checkpoint, checkpoint_collected, checkpoint);
}

static void node_checkpoint_due(void *context)
{
    struct node *node = context;

    if (!node->checkpointing) {
        node_checkpoint_start(node, NULL);
    }
}

bool node_checkpointed(struct node *node, uint64_t age_ns)
{
    if (node->checkpointed_ns > 0 && env_now_ns(node->env) - node->checkpointed_ns < age_ns) {
        return true;
    }
    node_checkpoint_due(node);
    return false;
}

void node_checkpoint_init(struct node *node)
{
    const struct directories *directories = node->service.directories;
    int64_t delay_ms = config_int64(node->options.config, "log.flush.offset.checkpoint.interval.ms");

    for (size_t i = 0; i < directories_count(directories) && directories_previous_epoch(directories) < 0; i++) {
        if (!directories_may_be_clean(directories, i)) {
            delay_ms = int64_min(delay_ms, CHECKPOINT_AFTER_RECOVERY_MS);
        }
    }
    env_timer_init(&node->checkpoint_timer, node_checkpoint_due, node);
    env_timer_start(node->env, &node->checkpoint_timer, (uint64_t)delay_ms * NS_PER_MS);
}

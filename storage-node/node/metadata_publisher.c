/* Changes of the metadata reach every loop: the first loop compares, each loop opens, closes and configures its
 * partitions and then serves by the new image. Rounds are started in order and loops take messages in order, so every
 * loop sees the same images one after the other.
 *
 *     image --compare--> changes --a part in each turn--> actions --round--> loops --the last part--> the image
 *
 * A topic may have ten thousands of partitions. The first loop finds places for a part of them
 * in a turn, and every loop does a part of its list; images that come meanwhile wait, and the newest of them is the
 * next. The places of a part and its round come in one turn, so that a checkpoint sees a partition either as one that
 * nobody has asked for yet or on its loop. */
#include "common/base/assert.h"
#include "common/base/memory.h"
#include "common/base/threshold.h"
#include "common/rpc/server/auth/login_session.h"
#include "common/trace/trace.h"
#include "storage-node/cluster/directory_assignments.h"
#include "storage-node/cluster/reconcile.h"
#include "storage-node/node/components.h"
#include "storage-node/node/node_private.h"
#include "storage-node/replica/set/replica_repair.h"
#include "storage-node/scrub/scrub.h"

#include <inttypes.h>
#include <stdio.h>

/* What an action costs (env_spend). */
#define OPEN_COST 4
#define ROLE_COST 1
#define CLOSE_COST 2
#define REMOVE_COST 30 /* its directory is renamed */
#define CONFIGURED_PER_COST 8

/* Parts on their way to the loops and back. The others wait where they are small: loops may take longer for theirs than
 * the first one takes to begin it, and images may come without end. */
#define PARTS_UNDER_WAY_MAX THRESHOLD("metadata.parts_in_flight", 2, 1, 1)

/* A loop's list of actions, and where it is. */
struct publication_share {
    struct env_step step;
    struct shard *shard;
    struct broadcast *broadcast;
    const struct replica_action *next;
};

struct publication {
    struct arena arena; /* of the first loop; of what it holds the others change nothing but their shares */
    struct image *before;
    struct image *image; /* one reference for each loop is taken when it arrives */
    struct reconciler *reconciler;
    size_t parts; /* under way, and one while more of them are to come */
    bool caught_up;
};

/* In the publication's arena. */
struct publication_part {
    struct publication *publication;
    struct replica_actions *actions;
    struct publication_share *shares; /* one for each loop */
    bool last;
};

static uint32_t node_loop_of(void *context, struct uuid topic_id, int32_t partition)
{
    const struct node *node = context;

    return shard_of(&node->service.shards[0], topic_id, partition);
}

static void node_placed(void *context, struct uuid topic_id, int32_t partition, struct uuid directory)
{
    struct node *node = context;

    if (node->place_reports != NULL) {
        directory_assignments_add(node->place_reports, topic_id, partition, directory, -1);
    }
}

static void node_kept(void *context, const char *path)
{
    node_keep_stray(context, path);
}

/* After a crash, the checkpoint may be from before a reversal's cut, and its start would delete the records that were
 * copied since. If it was right after all, a mirror gets its start again from the source, and a tiered topic from the
 * metadata. */
static int64_t checkpointed_start(const struct replica_action *action)
{
    const struct mirror_role *mirror = &action->role.mirror;
    const int64_t start = action->place->log_start_offset;
    const bool discarded = start > mirror->cut_offset && start <= mirror->cut_end;

    return discarded && !action->place->clean && (mirror->active || action->log->tiered) ? mirror->cut_offset : start;
}

/* Whether a directory is there is known of topics that came up while this process ran. What a start replays may name
 * topics of long ago before the one that the directory is of: then the disk is asked. */
static struct partition *shard_open(struct shard *shard, const struct replica_action *action, bool caught_up)
{
    const struct replica_options options = {
        .topic_id = action->topic_id,
        .topic = action->topic,
        .config = action->config,
        .log = action->log,
        .partition = action->partition,
        .role = action->role,
        .directory = action->place->directory,
        .path = action->place->path,
        .recovery_point = action->place->recovery_point,
        .log_start_offset = checkpointed_start(action),
        .high_watermark = action->place->high_watermark,
        .known_end = action->place->known_end,
        .uncommitted = action->place->uncommitted,
        .clean = action->place->clean,
        .kept = action->place->kept,
        .producers = action->place->producers,
        .exists = action->place->exists,
        .fresh = caught_up && !action->place->exists,
        .successor = action->successor,
        .unsynced = action->unsynced,
    };
    const struct directory_place *place = action->place;
    struct partition *partition = replica_set_open(&shard->replicas, &options);

    if (place->target != NULL) {
        replica_set_move_on(&shard->replicas, partition, place->target->directory, place->target->path,
                            place->target->unique);
    }
    return partition;
}

static uint32_t shard_close(struct shard *shard, struct partition *partition, bool remove, const struct image *image)
{
    const bool on_disk = partition->log == NULL || partition_log_made(partition->log);

    if (image_topic_by_id(image, partition->topic->id) != NULL) {
        replica_set_close_reassigned(&shard->replicas, partition, remove);
    } else {
        replica_set_close(&shard->replicas, partition, remove);
    }
    return on_disk ? REMOVE_COST : CLOSE_COST;
}

/* Returns what it has cost. */
static uint32_t shard_act(struct shard *shard, const struct replica_action *action,
                          const struct publication *publication)
{
    struct partition *partition = replica_set_find(&shard->replicas, action->topic_id, action->partition);

    switch (action->kind) {
    case REPLICA_OPEN:
        partition = partition != NULL ? partition : shard_open(shard, action, publication->caught_up);
        shard_components_on_partition(shard, partition, PARTITION_EVENT_ADDED);
        return OPEN_COST;
    case REPLICA_ROLE:
        if (partition != NULL) {
            partition_set_role(partition, &action->role);
            shard_components_on_partition(shard, partition, PARTITION_EVENT_ROLE_CHANGED);
            shard_tell_end(shard, partition);
        }
        /* A report of lost records can reach the controllers after the log was opened: a retry that was delayed, or
         * one for a replica that was removed and added again. It may not join the ISR until it has a directory. */
        if (partition != NULL && partition->role.lost && partition->state == PARTITION_ONLINE) {
            shard_tell_place(shard, partition);
        }
        return ROLE_COST;
    case REPLICA_CLOSE:
        return partition != NULL ? shard_close(shard, partition, action->remove, publication->image) : CLOSE_COST;
    case REPLICA_CONFIGURE:
        replica_set_configure(&shard->replicas, action->topic_id, action->partition_count, action->config, action->log);
        return 1 + (uint32_t)action->partition_count / CONFIGURED_PER_COST;
    case REPLICA_TOPIC_GONE:
        if (publication->caught_up) {
            const struct topic_image *topic = image_topic_by_id(publication->before, action->topic_id);

            deleted_topics_add(&shard->deleted_topics, topic_image_name(topic), env_now_ns(shard->env));
            group_service_topic_deleted(&shard->groups, action->topic_id);
        }
        return 1;
    }
    return 0;
}

static void shard_set_image(struct shard *shard, const struct image *image)
{
    image_unref(shard->image);
    shard->image = image_ref(image);
    shard_components_on_image(shard);
}

static void shard_go_on(struct env_step *step)
{
    struct publication_share *share = CONTAINER_OF(step, struct publication_share, step);
    const struct publication_part *part = share->broadcast->context;
    const struct publication *publication = part->publication;
    struct shard *shard = share->shard;

    while (share->next != NULL) {
        const uint32_t cost = shard_act(shard, share->next, publication);

        share->next = share->next->next;
        if (share->next != NULL && env_step_spend(shard->env, step, cost)) {
            return;
        }
    }
    if (part->last) {
        shard_set_image(shard, publication->image);
        if (!shard->replicas.unregistered) {
            replica_set_note_outdated(&shard->replicas, shard->service->outdated_directories);
        }
        rpc_login_sessions_review(shard->server);
    }
    broadcast_done(shard, share->broadcast);
}

static void shard_take_publication(struct shard *shard, struct broadcast *broadcast)
{
    const struct publication_part *part = broadcast->context;
    struct publication_share *share = &part->shares[shard->index];

    *share = (struct publication_share){
        .step.run = shard_go_on, .shard = shard, .broadcast = broadcast, .next = part->actions[shard->index].first};
    list_init(&share->step.link);
    /* A checkpoint must not tell of a topic on one loop and of its successor on another. */
    broadcast_block_later(shard, broadcast);
    /* Logs finish opening between the parts, and a coordinator that loads one must not find the metadata empty. No
     * client sees the first image early, because none is served before its last part. */
    if (image_offset(shard->image) < 0) {
        shard_set_image(shard, part->publication->image);
    }
    shard_go_on(&share->step);
}

static void publication_release(struct publication *publication)
{
    publication->parts--;
    if (publication->parts > 0) {
        return;
    }
    image_unref(publication->before);
    image_unref(publication->image);
    arena_deinit(&publication->arena);
    memory_free(publication);
}

/* What may change while the node runs, and is not a config of topics. */
static void node_set_limits(struct node *node, const struct image *image)
{
    const struct topic_config_sources sources = {
        .image = image, .config = node->options.config, .broker_id = node->id};
    struct service *service = &node->service;
    const int64_t creation_rate = node_config_number(&sources, "max.connection.creation.rate");

    node->gate.creation_rate = creation_rate < INT32_MAX ? (uint32_t)creation_rate : 0;
    throttle_set(&service->fetch_throttle, node_config_number(&sources, "follower.replication.throttled.rate"));
    throttle_set(&service->move_throttle,
                 node_config_number(&sources, "replica.alter.log.dirs.io.max.bytes.per.second"));
    throttle_set(&service->send_throttle, node_config_number(&sources, "leader.replication.throttled.rate"));
    throttle_set(&service->upload_throttle,
                 node_config_number(&sources, "remote.log.manager.copy.max.bytes.per.second"));
    throttle_set(&service->download_throttle,
                 node_config_number(&sources, "remote.log.manager.fetch.max.bytes.per.second"));
    compaction_limits_set(&service->compaction, &sources, service->shard_count);
    node_tune_gate(node, node_config_number(&sources, "max.connections"),
                   node_config_number(&sources, "max.connections.per.ip"));
    node_reserve_connections(node, image);
}

/* Notes the nodes that `image` fences, before any loop serves by it. */
static void node_note_fenced(struct node *node, const struct image *image)
{
    for (size_t i = 0; node->ready && i < image_broker_count(node->image); i++) {
        const struct broker_image *before = image_broker_at(node->image, i);
        const struct broker_image *after = image_broker(image, before->id);

        if (!before->fenced && after != NULL && after->fenced) {
            disconnected_nodes_add_fenced(&node->service.lost, before->id, node->env);
        }
    }
}

/* If there is more to publish. */
static void node_publish_later(struct node *node)
{
    if (node->publication != NULL || node->next_image != NULL) {
        env_step_later(node->env, &node->publish_step);
    }
}

static void publication_part_finish(struct broadcast *broadcast)
{
    struct node *node = CONTAINER_OF(broadcast->service, struct node, service);
    const struct publication_part *part = broadcast->context;

    if (part->last) {
        node_published(node, part->publication->image);
        if (node->ready) {
            scrub_start(node->service.shards[0].scrub);
        }
        node_judge_strays(node);
        node_sync_check(node, part->publication->image);
    }
    publication_release(part->publication);
    broadcast_destroy(broadcast);
    node->publishing--;
    node_publish_later(node);
}

/* Starts the next part. False: it was the last. */
static bool publication_go_on(struct publication *publication, struct node *node)
{
    struct service *service = &node->service;
    struct arena *arena = &publication->arena;
    struct publication_part *part = arena_need(arena, 1, sizeof(*part));

    part->publication = publication;
    part->actions = arena_need(arena, service->shard_count, sizeof(*part->actions));
    part->shares = arena_need(arena, service->shard_count, sizeof(*part->shares));
    part->last = !reconcile_next(publication->reconciler, node->options.partitions_at_once, part->actions);
    publication->parts++;
    node->publishing++;
    shard_broadcast(service, shard_take_publication, publication_part_finish, part);
    return !part->last;
}

static struct publication *publication_create(struct node *node, struct image *image)
{
    struct publication *publication = memory_alloc_zero(1, sizeof(*publication));
    const struct reconcile_options options = {
        .before = node->image,
        .after = image,
        .node_id = node->id,
        .config = node->options.config,
        .directories = node->service.directories,
        .loop_count = node->service.shard_count,
        .loop_of = node_loop_of,
        .placed = node_placed,
        .kept = node_kept,
        .context = node,
    };

    arena_init(&publication->arena, SIZE_MAX / 2);
    publication->before = image_ref(node->image);
    publication->image = image_ref(image);
    publication->caught_up = node->ready;
    publication->reconciler = reconcile_begin(&options, &publication->arena);
    publication->parts = 1;
    return publication;
}

static void node_publish_on(struct env_step *step)
{
    struct node *node = CONTAINER_OF(step, struct node, publish_step);
    /* The end of an image may make the node ready. It then takes unclaimed directories for strays, so the next image
     * must not be half placed. */
    const bool may_become_ready = !node->ready && node->publication == NULL && node->publishing > 0;

    if (may_become_ready || node->publishing >= PARTS_UNDER_WAY_MAX) {
        return; /* goes on when one of them is done */
    }
    if (node->publication == NULL) {
        node->publication = publication_create(node, node->next_image);
        node_set_limits(node, node->next_image);
        node_note_fenced(node, node->next_image);
        image_unref(node->image);
        node->image = node->next_image;
        node->next_image = NULL;
    }
    if (!publication_go_on(node->publication, node)) {
        publication_release(node->publication);
        node->publication = NULL;
    }
    node_publish_later(node);
}

void node_publish(struct node *node, struct image *image)
{
    image_unref(node->next_image);
    node->next_image = image_ref(image);
    if (list_empty(&node->publish_step.link)) {
        node_publish_on(&node->publish_step);
    }
}

void node_publish_init(struct node *node)
{
    node->publish_step.run = node_publish_on;
    list_init(&node->publish_step.link);
}

void node_publish_end(struct node *node)
{
    env_step_cancel(&node->publish_step);
    node_sync_check_cancel(node);
    image_unref(node->next_image);
    node->next_image = NULL;
    if (node->publication != NULL) {
        publication_release(node->publication);
        node->publication = NULL;
    }
}

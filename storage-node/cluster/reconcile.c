/* From a change of the metadata to lists of actions. */
#include "storage-node/cluster/reconcile.h"

#include "common/base/assert.h"
#include "common/base/ids.h"
#include "common/base/threshold.h"
#include "common/config/cluster/reported_settings.h"
#include "common/metadata/compare.h"
#include "common/metadata/removals.h"
#include "common/metadata/restore.h"
#include "common/mirror/mirror.h"
#include "common/tier/removals.h"
#include "storage-node/replica/remote_log.h"
#include "storage-node/replica/topic_log.h"

#include <inttypes.h>
#include <stdio.h>

_Static_assert(METADATA_REPLICAS_MAX <= PARTITION_REPLICAS_MAX, "a role must hold all replicas of a partition");

#define COMPARED_AT_ONCE THRESHOLD("metadata.compared_per_turn", 4096, 1, 8)

enum change_kind { CHANGE_REMOVED, CHANGE_PARTITIONS, CHANGE_ROLE, CHANGE_CONFIG, CHANGE_ALL_CONFIGS };

/* Something that is to be looked at, from `next` up to `end`: partitions of a topic, or topics of the image. */
struct change {
    struct change *following;
    enum change_kind kind;
    const struct topic_image *topic;
    size_t next;
    size_t end;
};

struct reconciler {
    struct reconcile_options options;
    struct arena *arena;
    struct image_comparison comparison;
    bool comparing; /* no action comes before the list of changes is complete */
    struct change *changes;
    struct change *last;
    bool unsynced; /* the node has an unsynced mark */
    struct replica_actions *actions; /* of the present call */
    /* The topic of the last change and what it was before: partitions of a topic come together. */
    const struct topic_image *topic;
    const struct topic_image *topic_before; /* NULL: it was not there */
    struct string topic_name;               /* in the arena */
    struct mirror_topic mirror;
    /* Its effective config, if an action needed it. */
    struct topic_config *config;
    struct log_config *log;
    /* The same for all topics without configs of their own, of which there may be a hundred thousand. */
    struct topic_config *plain_config;
    struct log_config *plain_log;
};

static struct replica_action *reconcile_add(struct reconciler *reconciler, enum replica_action_kind kind,
                                            struct uuid topic_id,
                                            int32_t partition, uint32_t loop)
{
    struct replica_action *action = arena_need(reconciler->arena, 1, sizeof(*action));
    struct replica_actions *actions = &reconciler->actions[loop];

    ASSERT(loop < reconciler->options.loop_count);
    action->kind = kind;
    action->topic_id = topic_id;
    action->partition = partition;
    if (actions->first == NULL) {
        actions->first = action;
    } else {
        actions->last->next = action;
    }
    actions->last = action;
    return action;
}

static void reconcile_config(struct reconciler *reconciler, const struct topic_image *topic)
{
    const struct topic_config_sources sources = {
        .image = reconciler->options.after,
        .config = reconciler->options.config,
        .broker_id = reconciler->options.node_id,
        .topic = topic_image_name(topic),
    };
    const bool plain = image_config_count(reconciler->options.after, CONFIG_TOPIC, topic_image_name(topic)) == 0;

    if (plain && reconciler->plain_config != NULL) {
        reconciler->config = reconciler->plain_config;
        reconciler->log = reconciler->plain_log;
        return;
    }
    reconciler->config = arena_need(reconciler->arena, 1, sizeof(*reconciler->config));
    reconciler->log = arena_need(reconciler->arena, 1, sizeof(*reconciler->log));
    topic_config_effective(&sources, reconciler->config);
    topic_log_config(reconciler->config, node_config_number(&sources, "producer.id.expiration.ms"),
                     reconciler->log);
    reconciler->log->deletion_paused = node_config_flag(&sources, RESTORE_PAUSE_KEY);
    if (plain) {
        reconciler->plain_config = reconciler->config;
        reconciler->plain_log = reconciler->log;
    }
}

/* Whether the file with which this node last registered gives the topic a class without syncs. Logs are opened before
 * the next registration, so an edit of that file has not set the unsynced mark yet. */
static bool reconcile_was_cached(const struct reconciler *reconciler, const struct topic_image *topic)
{
    const struct topic_config_sources reported = {
        .image = reconciler->options.after, .broker_id = reconciler->options.node_id, .topic = topic_image_name(topic)};

    return reported_value(reported.image, reported.broker_id, REPORTED_DURABILITY).data != NULL &&
           topic_config_durability(&reported) != TOPIC_DURABILITY_FSYNC;
}

static bool reconcile_hosts(const struct reconciler *reconciler, const struct partition_image *row)
{
    return ids_have(row->replicas, row->replica_count, reconciler->options.node_id);
}

/* The directory that the controllers have noted for this node's replica. When that fails nobody leads the partition, so
 * a partition without records, which a start finds nowhere, has to go there and not to a disk that was added since. */
static struct uuid reconcile_assigned(const struct reconciler *reconciler, const struct partition_image *row)
{
    for (int16_t i = 0; row->directories != NULL && i < row->replica_count; i++) {
        if (row->replicas[i] == reconciler->options.node_id) {
            return row->directories[i];
        }
    }
    return UUID_ZERO;
}

static void reconcile_topic(struct reconciler *reconciler, const struct topic_image *topic)
{
    const struct image *before = reconciler->options.before;

    if (reconciler->topic != topic) {
        /* Topics come in the order of their names, so this search stays in the processor's cache. */
        const struct topic_image *old = before != NULL ? image_topic_by_name(before, topic_image_name(topic)) : NULL;

        reconciler->topic = topic;
        reconciler->topic_before = old != NULL && uuid_equal(topic_image_id(old), topic_image_id(topic)) ? old : NULL;
        reconciler->topic_name = arena_copy_string(reconciler->arena, topic_image_name(topic));
        reconciler->config = NULL;
        (void)mirror_topic_find(reconciler->options.after, reconciler->topic_name, &reconciler->mirror);
    }
}

static struct mirror_role reconcile_mirror(const struct reconciler *reconciler, int32_t partition)
{
    const struct image *image = reconciler->options.after;
    const struct mirror_topic *topic = &reconciler->mirror;
    struct mirror_role role = {.active = mirror_is_read_only(topic->state)};
    const int32_t cut_epoch = role.active ? topic->cut_epoch : topic->past_cut_epoch;
    struct mirror_partition stored;

    if (topic->state == MIRROR_PROMOTED) {
        role.first_own_epoch = topic->own_epoch;
        role.producer_ids_end = mirror_low_producer_ids_end(image);
    } else if (!role.active && mirror_low_producer_ids_end(image) > 0) {
        /* A tombstone does not say whether its topic has ever been a mirror. */
        role.undeleted_end =
            tier_undeleted_copy_end(image, (struct topic_partition){topic_image_id(reconciler->topic), partition});
        role.producer_ids_end = mirror_low_producer_ids_end(image);
    }
    /* Some stored promotions have the cut's offsets, but not its epoch. */
    if ((cut_epoch > 0 || topic->state == MIRROR_PROMOTED) &&
        mirror_partition_find(image, topic->name, partition, &stored) && stored.cut_offset >= 0) {
        role.cut_epoch = cut_epoch > 0 ? cut_epoch : 0;
        role.cut_offset = stored.cut_offset;
        role.cut_end = stored.cut_end;
    }
    return role;
}

static const struct remote_log *reconcile_remote(const struct reconciler *reconciler, int32_t partition)
{
    struct remote_log remote;

    if (!remote_log_find(reconciler->options.after, reconciler->topic, partition, &remote)) {
        return NULL;
    }
    struct remote_log *copy = arena_need(reconciler->arena, 1, sizeof(*copy));

    *copy = remote;
    copy->pointer.manifest = string_of(copy->manifest.text);
    return copy;
}

static bool reconcile_hosted_before(const struct reconciler *reconciler, int32_t partition)
{
    const struct topic_image *topic = reconciler->topic_before;
    struct partition_image row;

    return topic != NULL && topic_image_partition(topic, partition, &row) && reconcile_hosts(reconciler, &row);
}

static uint32_t reconcile_loop(const struct reconciler *reconciler, struct uuid topic_id, int32_t partition)
{
    return reconciler->options.loop_of(reconciler->options.context, topic_id, partition);
}

static void reconcile_close(struct reconciler *reconciler, const struct topic_image *topic, int32_t partition,
                            uint32_t loop)
{
    const struct reconcile_options *options = &reconciler->options;
    const struct uuid topic_id = topic_image_id(topic);
    struct replica_action *action = reconcile_add(reconciler, REPLICA_CLOSE, topic_id, partition, loop);
    const char *path;

    /* A snapshot may lack a partition for another reason than its removal: it can be from controllers that have lost
     * their metadata. */
    action->remove = image_topic_was_deleted(options->after, topic_id) ||
                     image_replica_was_removed(options->after, topic_id, partition, options->node_id, -1);
    if (action->remove) {
        directories_forget(options->directories, topic_image_name(topic), partition);
        return;
    }
    path = directories_release(options->directories, reconciler->arena, topic_image_name(topic), partition);
    if (path != NULL && options->kept != NULL) {
        options->kept(options->context, path);
    }
}

static void reconcile_tell_place(const struct reconciler *reconciler, struct uuid topic_id, int32_t partition,
                                 const struct partition_image *row, const struct directory_place *place)
{
    const struct reconcile_options *options = &reconciler->options;
    const struct uuid directory = directories_id(options->directories, place->directory);

    if (options->placed != NULL && !uuid_equal(reconcile_assigned(reconciler, row), directory)) {
        options->placed(options->context, topic_id, partition, directory);
    }
}

/* Whether this node has had a log of the partition: one that a reassignment removed, or one that was missing at the
 * start. A successor's directory is created at once. That must not happen while the replica's assigned log directory is
 * absent: the log may be there, and the node would not start with two copies when that disk returns. */
static bool reconcile_had_log(const struct reconciler *reconciler, struct uuid topic_id, int32_t partition,
                              const struct partition_image *row, const struct directory_place *place)
{
    const struct reconcile_options *options = &reconciler->options;
    const struct uuid assigned = reconcile_assigned(reconciler, row);
    const bool elsewhere = !uuid_is_zero(assigned) && !uuid_equal(assigned, DIRECTORY_LOST) &&
                           !uuid_equal(assigned, directories_id(options->directories, place->directory));

    return place->known_end > 0 ||
           (!elsewhere && image_replica_removal_epoch(options->after, topic_id, partition, options->node_id) >= 0);
}

static void reconcile_partition(struct reconciler *reconciler, const struct topic_image *topic, int32_t partition)
{
    const struct uuid topic_id = topic_image_id(topic);
    const uint32_t loop = reconcile_loop(reconciler, topic_id, partition);
    struct replica_action *action;
    struct partition_image row;
    bool hosted;
    bool hosts;

    reconcile_topic(reconciler, topic);
    hosted = reconcile_hosted_before(reconciler, partition);
    hosts = topic_image_partition(topic, partition, &row) && reconcile_hosts(reconciler, &row);
    if (!hosts) {
        if (hosted) {
            reconcile_close(reconciler, topic, partition, loop);
        }
        return;
    }
    if (hosted) {
        action = reconcile_add(reconciler, REPLICA_ROLE, topic_id, partition, loop);
    } else {
        struct directory_place *place = arena_need(reconciler->arena, 1, sizeof(*place));

        if (!directories_place(reconciler->options.directories, reconciler->arena, topic_id, topic_image_name(topic),
                               partition, reconcile_assigned(reconciler, &row), place)) {
            return;
        }
        reconcile_tell_place(reconciler, topic_id, partition, &row, place);
        directories_find_producers(reconciler->options.directories, reconciler->arena, topic_id, partition, place);
        if (reconciler->config == NULL) {
            reconcile_config(reconciler, topic);
        }
        action = reconcile_add(reconciler, REPLICA_OPEN, topic_id, partition, loop);
        action->successor = !place->exists && reconcile_had_log(reconciler, topic_id, partition, &row, place);
        action->unsynced = reconciler->unsynced || reconcile_was_cached(reconciler, topic);
        action->topic = reconciler->topic_name;
        action->config = reconciler->config;
        action->log = reconciler->log;
        action->place = place;
    }
    struct removal held = {0};
    const bool holds = tier_removal_at(reconciler->options.after, (struct topic_partition){topic_id, partition},
                                       REMOVALS_HELD, 0, &held);

    action->role = (struct partition_role){
        .leader = row.leader == reconciler->options.node_id,
        .lost = uuid_equal(reconcile_assigned(reconciler, &row), DIRECTORY_LOST),
        .has_eligible = row.elr_count > 0,
        .leader_id = row.leader,
        .leader_epoch = row.leader_epoch,
        .partition_epoch = row.partition_epoch,
        .unclean_epoch = image_unclean_epoch(reconciler->options.after, (struct topic_partition){topic_id, partition}),
        .replica_count = row.replica_count,
        .isr_count = row.isr_count,
        .adding_count = row.adding_count,
        .log_start = image_log_start(reconciler->options.after, (struct topic_partition){topic_id, partition}),
        .holds_removed = holds,
        .held_start = held.start,
        .mirror = reconcile_mirror(reconciler, partition),
        .remote = reconcile_remote(reconciler, partition),
        .replicas = row.replicas,
        .isr = row.isr,
    };
    for (int16_t i = 0; i < row.replica_count; i++) {
        action->role.eligible |= ids_have(row.elr, row.elr_count, row.replicas[i]) ? 1U << i : 0;
    }
}

/* Repeats the role of a replica whose remote log or unclean epoch has changed. One that comes or goes has a change of
 * its own. */
static void reconcile_role_changed(struct reconciler *reconciler, const struct topic_image *topic, int32_t partition)
{
    struct partition_image row;

    reconcile_topic(reconciler, topic);
    if (reconcile_hosted_before(reconciler, partition) && topic_image_partition(topic, partition, &row) &&
        reconcile_hosts(reconciler, &row)) {
        reconcile_partition(reconciler, topic, partition);
    }
}

static void reconcile_removed(struct reconciler *reconciler, const struct topic_image *topic, int32_t partition)
{
    const bool deleted = partition == 0 && image_topic_was_deleted(reconciler->options.after, topic_image_id(topic));
    struct partition_image row;

    for (uint32_t loop = 0; deleted && loop < reconciler->options.loop_count; loop++) {
        (void)reconcile_add(reconciler, REPLICA_TOPIC_GONE, topic_image_id(topic), -1, loop);
    }
    if (topic_image_partition(topic, partition, &row) && reconcile_hosts(reconciler, &row)) {
        reconcile_close(reconciler, topic, partition, reconcile_loop(reconciler, topic_image_id(topic), partition));
    }
}

static void reconcile_configure(struct reconciler *reconciler, const struct topic_image *topic)
{
    reconciler->topic = NULL;
    reconcile_config(reconciler, topic);
    for (uint32_t loop = 0; loop < reconciler->options.loop_count; loop++) {
        struct replica_action *action =
            reconcile_add(reconciler, REPLICA_CONFIGURE, topic_image_id(topic), -1, loop);

        action->partition_count = topic_image_partition_count(topic);
        action->config = reconciler->config;
        action->log = reconciler->log;
    }
}

/* A node's own settings, or those of all nodes. */
static bool reconcile_concerns_us(const struct reconciler *reconciler, struct string resource)
{
    char own[16];

    snprintf(own, sizeof(own), "%" PRId32, reconciler->options.node_id);
    return resource.size == 0 || string_is(resource, own) || string_is(resource, REPORTED_CLUSTER_RESOURCE);
}

/* The next of the change's items. */
static void reconcile_one(struct reconciler *reconciler, struct change *change)
{
    const size_t at = change->next++;

    switch (change->kind) {
    case CHANGE_REMOVED:
        reconcile_removed(reconciler, change->topic, (int32_t)at);
        break;
    case CHANGE_PARTITIONS:
        reconcile_partition(reconciler, change->topic, (int32_t)at);
        break;
    case CHANGE_ROLE:
        reconcile_role_changed(reconciler, change->topic, (int32_t)at);
        break;
    case CHANGE_CONFIG:
        reconcile_configure(reconciler, change->topic);
        break;
    case CHANGE_ALL_CONFIGS:
        reconcile_configure(reconciler, image_topic_at(reconciler->options.after, at));
        break;
    }
}

static bool compare_more(struct reconciler *reconciler);

bool reconcile_next(struct reconciler *reconciler, size_t partitions, struct replica_actions *actions)
{
    if (reconciler->comparing && compare_more(reconciler)) {
        return true;
    }
    reconciler->actions = actions;
    while (reconciler->changes != NULL) {
        struct change *change = reconciler->changes;

        for (; change->next < change->end; partitions--) {
            if (partitions == 0) {
                return true;
            }
            reconcile_one(reconciler, change);
        }
        reconciler->changes = change->following;
    }
    return false;
}

/* --- the comparison --- */

static void note_change(struct reconciler *reconciler, enum change_kind kind, const struct topic_image *topic,
                        size_t first, size_t end)
{
    struct change *change = reconciler->last;

    if (change != NULL && change->kind == kind && change->topic == topic && change->end == first) {
        change->end = end;
        return;
    }
    change = arena_need(reconciler->arena, 1, sizeof(*change));
    *change = (struct change){.kind = kind, .topic = topic, .next = first, .end = end};
    if (reconciler->last == NULL) {
        reconciler->changes = change;
    } else {
        reconciler->last->following = change;
    }
    reconciler->last = change;
}

static void note_topic_added(void *context, const struct topic_image *topic)
{
    /* Its partitions are told one by one. */
    (void)context;
    (void)topic;
}

static void note_topic_removed(void *context, const struct topic_image *topic)
{
    note_change(context, CHANGE_REMOVED, topic, 0, (size_t)topic_image_partition_count(topic));
}

static void note_partition(void *context, const struct topic_image *topic, int32_t partition)
{
    note_change(context, CHANGE_PARTITIONS, topic, (size_t)partition, (size_t)partition + 1);
}

/* At a start all partitions are new, and are opened with their configs. */
static void note_all_configs(struct reconciler *reconciler)
{
    const struct reconcile_options *options = &reconciler->options;

    if (options->before != NULL && image_topic_count(options->before) > 0) {
        note_change(reconciler, CHANGE_ALL_CONFIGS, NULL, 0, image_topic_count(options->after));
    }
}

static void note_config(void *context, enum config_resource type, struct string resource)
{
    struct reconciler *reconciler = context;
    const struct image *before = reconciler->options.before;
    const struct image *after = reconciler->options.after;
    struct topic_partition partition;

    if (type == CONFIG_TOPIC) {
        const struct topic_image *topic = image_topic_by_name(after, resource);

        if (topic != NULL) {
            note_change(reconciler, CHANGE_CONFIG, topic, 0, 1);
        }
        if (topic != NULL && before != NULL && tier_is_enabled(before, resource) != tier_is_enabled(after, resource)) {
            note_change(reconciler, CHANGE_ROLE, topic, 0, (size_t)topic_image_partition_count(topic));
        }
    } else if (tier_resource_partition(type, resource, &partition) ||
               (type == CONFIG_BROKER && log_start_resource_partition(resource, &partition))) {
        const struct topic_image *topic = image_topic_by_id(after, partition.topic_id);

        if (topic != NULL && partition.index >= 0 &&
            (tier_was_used(after, partition.topic_id) ||
             (before != NULL && image_unclean_epoch(before, partition) != image_unclean_epoch(after, partition)))) {
            note_change(reconciler, CHANGE_ROLE, topic, (size_t)partition.index, (size_t)partition.index + 1);
        }
    } else if (type == CONFIG_BROKER && reconcile_concerns_us(reconciler, resource)) {
        /* A default for all topics may have changed. */
        note_all_configs(reconciler);
    }
}

static void note_broker(void *context, int32_t id)
{
    (void)context;
    (void)id;
}

/* False: the list of changes is complete. */
static bool compare_more(struct reconciler *reconciler)
{
    const struct reconcile_options *options = &reconciler->options;

    if (image_comparison_continue(&reconciler->comparison, COMPARED_AT_ONCE)) {
        return true;
    }
    if (options->before != NULL &&
        image_has_safe_defaults(options->before) != image_has_safe_defaults(options->after)) {
        note_all_configs(reconciler);
    }
    reconciler->comparing = false;
    return false;
}

struct reconciler *reconcile_begin(const struct reconcile_options *options, struct arena *arena)
{
    /* A topic that was deleted and made anew is removed before it is added: its name, and directory, are free by
     * then. */
    static const struct image_changes changes = {
        .topic_added = note_topic_added,
        .broker_changed = note_broker,
        .topic_removed = note_topic_removed,
        .partition_changed = note_partition,
        .config_changed = note_config,
    };
    struct reconciler *reconciler = arena_need(arena, 1, sizeof(*reconciler));

    *reconciler = (struct reconciler){.options = *options, .arena = arena, .comparing = true};
    reconciler->unsynced = reported_number(options->after, options->node_id, REPORTED_UNSYNCED_MARK) >= 0;
    image_comparison_begin(&reconciler->comparison, options->before, options->after, &changes, reconciler);
    return reconciler;
}

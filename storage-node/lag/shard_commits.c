/* A loop's committed offsets: see shard_commits.h. */
#include "storage-node/lag/shard_commits.h"

#include "common/base/memory.h"
#include "common/base/threshold.h"
#include "common/mirror/mirror.h"
#include "storage-node/coordinator/group/copied_offsets.h"
#include "storage-node/coordinator/transaction/transaction_coordinator.h"
#include "storage-node/lag/queue_backlog.h"

/* The offsets scanned per loop iteration, and per unit of cost (env_spend). */
#define OFFSETS_PER_TURN THRESHOLD("lag.offsets_per_turn", 512, 1, 4)
#define OFFSETS_PER_COST 8
/* A row for a commit takes about as much memory as the coordinator spends on it, and needs no limit. A subscription
 * costs one name and yields a row for each partition. Beyond so many of those, a group's lag is unknown. */
#define UNCOMMITTED_ROWS_MAX ((size_t)1 << 19)

static void scan_returned(struct env_message *message)
{
    struct shard_commits *share = CONTAINER_OF(message, struct shard_commits, message);

    share->gathered(share);
}

static void scan_append(struct shard_commits *share, struct lag_row row)
{
    const struct lag_row *last;

    MEMORY_GROW(share->rows, share->capacity, share->count + 1);
    last = share->count > 0 ? &share->rows[share->count - 1] : NULL;
    row.group = last != NULL && string_equal(last->group, row.group) ? last->group
                                                                     : arena_copy_string(&share->arena, row.group);
    row.topic = last != NULL && string_equal(last->topic, row.topic) ? last->topic
                                                                     : arena_copy_string(&share->arena, row.topic);
    row.abandoned = share->abandoned && !row.uncommitted;
    row.end = -1;
    row.time_ms = -1;
    share->rows[share->count++] = row;
}

/* The first transaction of a cluster creates its topic. A mirror has the markers of its source. */
static bool may_have_markers(const struct image *image, struct string topic)
{
    return image_topic_by_name(image, STRING(TRANSACTION_TOPIC)) != NULL ||
           mirror_topic_state(image, topic) != MIRROR_NONE;
}

static void scan_add(void *context, struct string group, const struct committed_topic *topic,
                     const struct committed_offset *offset)
{
    const struct shard_commits *share = context;
    const struct image *image = share->shard->image;

    /* Offsets can outlive their topic, whose lag is then not unknown but gone. */
    if (image_topic_by_name(image, topic->name) == NULL) {
        return;
    }
    const bool mirrored = mirror_topic_is_read_only(image, topic->name) &&
                          !copied_offsets_is_own(image, topic->name, offset);

    scan_append(context, (struct lag_row){.group = group,
                                          .topic = topic->name,
                                          .topic_id = offset->topic_id,
                                          .partition = offset->partition,
                                          .committed = offset->offset,
                                          .markers = may_have_markers(image, topic->name),
                                          .mirrored = mirrored});
}

static size_t scan_add_uncommitted(void *context, struct string group, struct string name,
                                   const struct committed_topic *offsets)
{
    struct shard_commits *share = context;
    const struct topic_image *topic = image_topic_by_name(share->shard->image, name);
    const int32_t count = topic != NULL ? topic_image_partition_count(topic) : 0;

    for (int32_t i = 0; i < count; i++) {
        if (offsets == NULL || committed_topic_find(offsets, i) == NULL) {
            const bool fits = atomic_fetch_add(share->uncommitted, 1) < UNCOMMITTED_ROWS_MAX;

            scan_append(share, (struct lag_row){.group = group,
                                                .topic = name,
                                                .topic_id = topic_image_id(topic),
                                                .partition = fits ? i : -1,
                                                .committed = -1,
                                                .uncommitted = true});
            if (!fits) {
                return (size_t)i;
            }
        }
    }
    return (size_t)count;
}

static void scan_add_group(void *context, struct string group, int32_t members)
{
    struct shard_commits *share = context;
    const struct members_row row = {arena_copy_string(&share->arena, group), members};

    buffer_append(&share->groups, &row, sizeof(row));
}

static void scan_note_topic(void *context, bool abandoned)
{
    ((struct shard_commits *)context)->abandoned = abandoned;
}

/* False: the step continues in the next loop iteration. */
static bool scan_queues(struct shard_commits *share)
{
    const struct shard *shard = share->shard;
    const struct share_coordinator *coordinator;
    bool loading = false;

    while ((coordinator = coordinators_next(&shard->share_coordinators.set, &share->share_cursor, &loading)) != NULL) {
        const struct share_table *table = share_coordinator_table(coordinator);

        queue_rows_read(table, shard->image, env_wall_ms(shard->env), &share->arena, &share->queues);
        if (env_step_spend(shard->env, &share->step, (uint32_t)(table->shares.count / OFFSETS_PER_COST))) {
            return false;
        }
    }
    return true;
}

static void scan_resume(struct env_step *step)
{
    struct shard_commits *share = CONTAINER_OF(step, struct shard_commits, step);
    const struct offset_scan scan = {.group = scan_add_group,
                                     .topic = scan_note_topic,
                                     .offset = scan_add,
                                     .subscribed = scan_add_uncommitted,
                                     .context = share};
    struct group_service *groups = &share->shard->groups;

    while (group_service_scan_offsets(groups, &scan, OFFSETS_PER_TURN)) {
        if (env_step_spend(share->shard->env, step, OFFSETS_PER_TURN / OFFSETS_PER_COST)) {
            return;
        }
    }
    if (!scan_queues(share)) {
        return;
    }
    share->image = image_ref(share->shard->image);
    share->message = (struct env_message){.deliver = scan_returned};
    env_post(share->asker, &share->message);
}

static void scan_begin(struct env_message *message)
{
    struct shard_commits *share = CONTAINER_OF(message, struct shard_commits, message);

    group_service_begin_scan(&share->shard->groups);
    share->share_cursor = 0;
    scan_resume(&share->step);
}

void shard_commits_init(struct shard_commits *share, struct shard *shard, struct env *asker)
{
    *share = (struct shard_commits){.shard = shard, .asker = asker, .step.run = scan_resume};
    list_init(&share->step.link);
    arena_init(&share->arena, SIZE_MAX / 2);
}

void shard_commits_deinit(struct shard_commits *share)
{
    image_unref(share->image);
    shard_commits_free_rows(share);
    arena_deinit(&share->arena);
}

void shard_commits_free_rows(struct shard_commits *share)
{
    memory_free(share->rows);
    buffer_deinit(&share->groups);
    buffer_deinit(&share->queues);
    buffer_init(&share->groups);
    buffer_init(&share->queues);
    share->rows = NULL;
    share->capacity = 0;
    share->count = 0;
    arena_reset(&share->arena);
}

void shard_commits_gather(struct shard_commits *share)
{
    image_unref(share->image);
    share->image = NULL;
    shard_commits_free_rows(share);
    share->message = (struct env_message){.deliver = scan_begin};
    env_post(share->shard->env, &share->message);
}

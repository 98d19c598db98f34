/* See backups.h. */
#include "common/base/memory.h"
#include "storage-node/backup/backups_private.h"
#include "storage-node/server/shard/service.h"

void backups_create(struct shard *shard, void (*report_end)(struct shard *shard, const struct partition *partition),
                    bool (*needs_room)(const struct shard *shard, const struct partition *partition))
{
    struct backups *backups = memory_alloc_zero(1, sizeof(*backups));

    backups->shard = shard;
    backups->report_end = report_end;
    backups->needs_room = needs_room;
    copy_schedule_init(&backups->schedules[0], backups, true);
    copy_schedule_init(&backups->schedules[1], backups, false);
    copy_downloads_init(backups);
    env_timer_init(&backups->request_timer, backups_serve_requests, backups);
    shard->backups = backups;
}

void backups_stop(struct shard *shard)
{
    struct backups *backups = shard->backups;

    backups->stopping = true;
    env_timer_stop(shard->env, &backups->request_timer);
    copy_schedule_stop(&backups->schedules[0]);
    copy_schedule_stop(&backups->schedules[1]);
    copy_downloads_stop(backups);
}

bool backups_idle(const struct shard *shard)
{
    const struct backups *backups = shard->backups;

    return copy_schedule_is_idle(&backups->schedules[0]) && copy_schedule_is_idle(&backups->schedules[1]) &&
           backups->downloads.all.count == 0;
}

void backups_destroy(struct shard *shard)
{
    struct backups *backups = shard->backups;

    ASSERT(backups_idle(shard));
    copy_schedule_deinit(&backups->schedules[0]);
    copy_schedule_deinit(&backups->schedules[1]);
    map_deinit(&backups->downloads.all);
    buffer_deinit(&backups->downloads.restarted);
    buffer_deinit(&backups->deferred);
    memory_free(backups);
    shard->backups = NULL;
}

void backups_on_image(struct shard *shard)
{
    struct backups *backups = shard->backups;
    struct buffer deferred = backups->deferred;
    const struct topic_partition *keys = (const void *)deferred.data;

    shard->has_backup_requests = !uuid_is_zero(tier_backup_requested_at(shard->image, 0));
    buffer_init(&backups->deferred);
    for (size_t i = 0; i < deferred.size / sizeof(*keys); i++) {
        const struct partition *partition = replica_set_find(&shard->replicas, keys[i].topic_id, keys[i].index);

        if (partition != NULL) {
            backups->report_end(shard, partition);
        }
    }
    buffer_deinit(&deferred);
    if (tier_undeleting_at(shard->image, 0) == NULL) {
        buffer_clear(&backups->downloads.restarted);
    }
    backups_watch_metadata(backups);
    copy_schedule_begin(&backups->schedules[0]);
    copy_schedule_begin(&backups->schedules[1]);
    if (shard->service->store != NULL && !backups->stopping && !env_timer_active(&backups->request_timer) &&
        shard->has_backup_requests) {
        env_timer_start(shard->env, &backups->request_timer, 0);
    }
}

bool backups_withhold_end(struct backups *backups, const struct partition *partition)
{
    const struct topic_partition key = {partition->topic->id, partition->index};
    const struct image *image = backups->shard->image;
    const struct topic_image *topic = image_topic_by_id(image, key.topic_id);
    struct partition_image row;

    ASSERT(partition->state == PARTITION_ONLINE && partition->role.leader_id < 0);
    if (partition->role.isr_count > 0 || partition->role.has_eligible) {
        return false; /* a restore clears both */
    }
    /* Partitions are opened before the shard gets the image that they come from, and an undeleted one before the
     * controller has chosen its copy. A newer leader epoch than the image's means that the copy was rejected. */
    if (topic == NULL || tier_undelete_offset(image, key) < 0 ||
        (tier_is_undeleting(image, key.topic_id) && topic_image_partition(topic, key.index, &row) &&
         row.leader_epoch < partition->role.leader_epoch)) {
        buffer_append(&backups->deferred, &key, sizeof(key));
        return true;
    }
    return copy_downloads_add(backups, partition);
}

struct backups_status backups_status(const struct backups *backups)
{
    struct backups_status status = {
        .copy_age_ms = -1, .failures = backups->failures, .damaged = backups->damaged,
        .downloading = backups->downloads.all.count};

    for (size_t i = 0; i < ARRAY_COUNT(backups->schedules); i++) {
        const struct copy_schedule *schedule = &backups->schedules[i];

        copy_schedule_measure(schedule, &status);
        status.error = schedule->failing > 0 ? schedule->error : status.error;
    }
    if (status.downloading > 0 && backups->downloads.error[0] != '\0') {
        status.error = backups->downloads.error;
    }
    return status;
}

bool backups_are_failing(const struct backups *backups)
{
    return backups->schedules[0].failing > 0 || backups->schedules[1].failing > 0;
}

bool backups_downloads(const struct backups *backups, int64_t *bytes)
{
    *bytes += (int64_t)backups->downloads.bytes;
    return backups->downloads.failing > 0;
}

uint32_t backups_stored(const struct backups *backups, bool internal, uint64_t *oldest_ns)
{
    const struct copy_schedule *schedule = &backups->schedules[internal ? 0 : 1];
    const uint32_t stored = schedule->stored;
    const uint64_t stored_ns = schedule->stored_ns;

    if (stored > 0 && stored_ns < *oldest_ns) {
        *oldest_ns = stored_ns;
    }
    return stored;
}

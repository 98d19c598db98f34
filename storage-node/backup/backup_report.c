/* Reports backups that are overdue or damaged, and the progress of one that was requested; see backups.h. */
#include "common/metadata/restore.h"
#include "common/rpc/problems.h"
#include "common/tier/ownership.h"
#include "common/trace/trace.h"
#include "storage-node/backup/backups_private.h"
#include "storage-node/server/shard/service.h"
#include "storage-node/tier/tier.h"
#include "wire/describe_cluster.h"

void backups_watch_metadata(struct backups *backups)
{
    const struct shard *shard = backups->shard;
    struct metadata_watch *watch = &backups->metadata;
    const bool has_store = shard->service->store != NULL;
    const int64_t offset = tier_backup_state_of(shard->image).stored_offset;

    if (!watch->expected || (has_store && offset != watch->stored_offset)) {
        *watch = (struct metadata_watch){
            .inherited = !watch->expected, .stored_offset = offset, .since_ns = env_now_ns(shard->env)};
    }
    /* The clock starts when the node has joined the cluster, however long it has waited for the controllers. Until the
     * metadata is migrated, they may not record their backups. */
    watch->expected = !shard->replicas.unregistered && !image_restore_is_pending(shard->image) &&
                      image_feature(shard->image, STRING(FEATURE_STORE)) >= STORE_VERSION_WITH_BACKUP_STATE &&
                      tier_ownership_of(shard->image).role == TIER_OWNER &&
                      (has_store || !uuid_is_zero(tier_store_id(shard->image)));
}

/* A node without a store stores nothing of the partitions that it leads, which counts after the same time. */
static bool metadata_is_overdue(const struct backups *backups)
{
    const struct shard *shard = backups->shard;
    const struct metadata_watch *watch = &backups->metadata;

    if (!watch->expected) {
        return false;
    }
    const struct tier_backup_state state = tier_backup_state_of(shard->image);
    const int64_t waited_ms = (int64_t)((env_now_ns(shard->env) - watch->since_ns) / NS_PER_MS);
    const int64_t limit_ms = tier_overdue_ms(
        state.interval_ms > 0 ? state.interval_ms : config_int32(shard->service->config, "remote.backup.interval.ms"));

    if (shard->service->store == NULL) {
        return waited_ms > limit_ms && tier_store_is_needed(shard->image);
    }
    /* Only the wall clock covers the time before a restart. The margin lets a cluster that was off make its backup. */
    return waited_ms > limit_ms || (watch->inherited && state.taken_ms > 0 && waited_ms > TIER_OVERDUE_MARGIN_MS &&
                                    env_wall_ms(shard->env) - state.taken_ms > limit_ms);
}

bool backups_have_stopped(const struct backups *backups)
{
    const struct image *image = backups->shard->image;

    return (image != NULL && tier_ownership_of(image).role == TIER_GUEST) || metadata_is_overdue(backups) ||
           backups_status(backups).overdue;
}

const char *backups_obstacle(const struct shard *shard)
{
    if (shard->service->store == NULL) {
        return "remote.storage.url is not set";
    }
    return tier_store_problem(shard) != NULL ? tier_store_problem(shard) : tier_ownership_problem(shard);
}

void backups_note_damage(struct backups *backups, const struct partition *partition)
{
    backups->damaged++;
    trace_error("backup_damaged", T_TEXT("topic", partition->topic->name), T_INT("partition", partition->index));
}

void backups_find_problems(const struct backups *backups, struct problems *problems)
{
    const struct shard *shard = backups->shard;
    const struct backups_status status = backups_status(backups);
    const char *why = backups_obstacle(shard);
    const char *what = NULL;

    if (status.awaits_recopy && !problems_have(problems, PROBLEM_BACKUP_AWAITS_MIRROR)) {
        problems_add(problems, PROBLEM_BACKUP_AWAITS_MIRROR,
                     "a reversed mirror is being copied again, and keeps its previous backup until that is done: see "
                     "millrace mirror status");
    }
    if (problems_have(problems, PROBLEM_BACKUP_OVERDUE)) {
        return; /* from another shard */
    }
    if (metadata_is_overdue(backups)) {
        what = shard->service->store != NULL ? "backups of the metadata" : "backups";
    } else if (status.overdue) {
        what = "backups of topics or group offsets";
        why = why != NULL ? why : status.error;
    } else if (tier_report_overdue(shard)) {
        what = "uploads of tiered topics";
    }
    if (what != NULL) {
        problems_add(problems, PROBLEM_BACKUP_OVERDUE, "%s are overdue%s%s%s: run millrace doctor", what,
                     why != NULL ? " (" : "", why != NULL ? why : "", why != NULL ? ")" : "");
    }
}

struct backup_progress backups_progress(const struct backups *backups, const struct partition *partition,
                                        int64_t request)
{
    const bool internal = whole_copy_is_automatic(string_of(partition->topic->name));
    struct backup_progress progress =
        partition_is_tiered(partition)
            ? tier_report_backup(partition, request)
            : copy_schedule_progress(&backups->schedules[internal ? 0 : 1], partition, request);

    progress.failed |= backups_obstacle(backups->shard) != NULL;
    progress.error = progress.error != NULL ? progress.error : backups_obstacle(backups->shard);
    return progress;
}

/* Decides when the partitions that a shard leads are copied; see backups_private.h. */
#include "common/base/backoff.h"
#include "common/base/integers.h"
#include "common/base/memory.h"
#include "common/config/cluster/topic_config.h"
#include "common/tier/copies.h"
#include "common/tier/ownership.h"
#include "common/trace/trace.h"
#include "storage-node/backup/copy_target.h"
#include "storage-node/server/shard/service.h"
#include "storage-node/tier/tier.h"

#define PASS_PAUSE_MAX_NS (5 * NS_PER_SECOND)
/* Bounds how long copies stay overdue after the store has been repaired. */
#define RETRY_MAX_NS (300 * NS_PER_SECOND)
/* An unchanged log is copied again after so many intervals, which replaces objects that the store has lost. */
#define COPY_SKIPS_MAX 5

/* One upload, from its start to its end. */
struct copy_job {
    struct list link;
    struct copy_schedule *schedule;
    struct copy_target *target;
    enum store_job_kind kind;
    uint64_t begun_ns;
    struct copy_upload upload;
};

static bool target_has_key(const void *value, const void *key)
{
    const struct topic_partition *a = &((const struct copy_target *)value)->key;
    const struct topic_partition *b = key;

    return a->index == b->index && uuid_equal(a->topic_id, b->topic_id);
}

static void target_set_failing(struct copy_schedule *schedule, struct copy_target *target, bool failing)
{
    if (failing && !target->failing) {
        schedule->failing++;
    } else if (!failing && target->failing) {
        ASSERT(schedule->failing > 0);
        schedule->failing--;
    }
    target->failing = failing;
}

static struct copy_target *target_find(const struct copy_schedule *schedule, const struct partition *partition)
{
    const struct topic_partition key = {partition->topic->id, partition->index};

    return map_find(&schedule->targets, topic_partition_hash(key.topic_id, key.index), target_has_key, &key);
}

static void target_release(struct copy_schedule *schedule, struct copy_target *target)
{
    ASSERT(!target->running);
    target_set_failing(schedule, target, false);
    list_remove(&target->queue_link);
    list_remove(&target->urgent_link);
    memory_free(target->list);
    copy_history_deinit(&target->history);
}

struct copy_target *copy_target_of(struct copy_schedule *schedule, const struct partition *partition, bool erase)
{
    const struct topic_partition key = {partition->topic->id, partition->index};
    const struct tier_ownership ownership = tier_ownership_of(schedule->backups->shard->image);
    struct copy_target *target = target_find(schedule, partition);

    if (target == NULL) {
        target = memory_alloc(sizeof(*target));
        *target = (struct copy_target){.key = key, .leader_epoch = -1};
        list_init(&target->queue_link);
        list_init(&target->urgent_link);
        map_insert(&schedule->targets, topic_partition_hash(key.topic_id, key.index), target);
    }
    if (!target->running && (target->leader_epoch != partition->role.leader_epoch || target->erase != erase ||
                             target->generation != ownership.generation)) {
        const bool accepted =
            target->loss_ns > 0 && target->generation != ownership.generation && ownership.accepts_loss;

        target_release(schedule, target);
        *target = (struct copy_target){.key = key,
                                       .leader_epoch = partition->role.leader_epoch,
                                       .generation = ownership.generation,
                                       .loss_accepted = accepted,
                                       .erase = erase,
                                       .whole_ns = env_now_ns(schedule->backups->shard->env)};
        list_init(&target->queue_link);
        list_init(&target->urgent_link);
    }
    target->pass = schedule->pass;
    return target;
}

/* The store has all that the last attempt has found, which was at `since_ns`. */
static void target_note_whole(const struct copy_schedule *schedule, struct copy_target *target, uint64_t since_ns)
{
    target->whole_ns = since_ns;
    target->stored_request = target->request;
    target->due_ns = since_ns + schedule->interval_ns;
}

static void target_note_upload(struct copy_target *target, const struct copy_upload *upload)
{
    if (upload->cleanup_failed && !target->cleanup_failing) {
        trace_warn("copy_cleanup_failed", T_UUID("topic_id", upload->partition.topic_id),
                   T_INT("partition", upload->partition.index), T_TEXT("why", upload->task.call.problem));
    }
    target->cleanup_failing = upload->cleanup_failed;
    target->loss_accepted = false;
    target->loss_ns = 0;
    target->stored = !target->erase;
    target->skips = 0;
}

static void schedule_note_failure(struct copy_upload *upload)
{
    const struct copy_job *job = CONTAINER_OF(upload, struct copy_job, upload);
    struct copy_schedule *schedule = job->schedule;

    /* Erasing is retried, and endangers no backup. It also runs for tiered topics that never had copies, because the
     * metadata does not record which of the two settings a topic has had. */
    if (upload->erase) {
        return;
    }
    memcpy(schedule->error, upload->task.call.problem, sizeof(schedule->error));
    schedule->backups->failures++;
    if (!job->target->failing) {
        trace_error("copy_upload_failed", T_UUID("topic_id", upload->partition.topic_id),
                    T_INT("partition", upload->partition.index), T_TEXT("why", schedule->error));
    }
    target_set_failing(schedule, job->target, true);
}

static void schedule_note_loss(struct copy_upload *upload)
{
    const struct copy_job *job = CONTAINER_OF(upload, struct copy_job, upload);

    copy_target_note_loss(job->schedule, job->target, &upload->kept);
}

/* A leader's first copy covers the whole log, which may take many intervals, and other partitions may wait for it.
 * Records that have arrived meanwhile do not count, or a copy that is slower than the producers would never be late. */
static void schedule_note_advance(struct copy_upload *upload, int64_t offset)
{
    const struct copy_job *job = CONTAINER_OF(upload, struct copy_job, upload);
    const struct copy_target *target = job->target;

    /* A repeated attempt passes the objects of the failed one again, which is no progress. */
    if (!target->stored && target->backoff_ns == 0 && offset < target->extent.end) {
        job->schedule->gained_ns = env_now_ns(upload->shard->env);
    }
}

static uint64_t schedule_pause_ns(const struct copy_schedule *schedule)
{
    return schedule->interval_ns / 4 < PASS_PAUSE_MAX_NS ? schedule->interval_ns / 4 : PASS_PAUSE_MAX_NS;
}

static void schedule_dispatch_later(struct copy_schedule *schedule)
{
    if (!schedule->backups->stopping) {
        env_step_later(schedule->backups->shard->env, &schedule->dispatch);
    }
}

/* A target keeps its place if it is queued already. Other shards may have freed workers since. */
static void schedule_enqueue(struct copy_schedule *schedule, struct list *queue, struct list *link)
{
    if (list_empty(link)) {
        list_append(queue, link);
    }
    schedule_dispatch_later(schedule);
}

static void schedule_copied(struct copy_upload *upload, enum status status)
{
    struct copy_job *job = CONTAINER_OF(upload, struct copy_job, upload);
    struct copy_schedule *schedule = job->schedule;
    struct copy_target *target = job->target;
    struct env *env = upload->shard->env;

    target->running = false;
    target->finished = status == STATUS_OK;
    target->ended_ns = env_now_ns(env);
    if (upload->lacks_records && target->loss_ns == 0) {
        target->loss_ns = env_now_ns(env);
        target->loss_epoch = upload->lacked_epoch;
        target_set_failing(schedule, target, false); /* so that this is logged after another failure too */
    }
    if (status == STATUS_OK) {
        target_set_failing(schedule, target, false);
        target->backoff_ns = 0;
        if (!upload->confirmed) {
            target_note_upload(target, upload);
        }
        target_note_whole(schedule, target, job->begun_ns);
        copy_target_note_backups(schedule, target, &upload->kept);
    } else if (status != STATUS_CLOSED) {
        schedule_note_failure(upload);
        target->backoff_ns = backoff_next(target->backoff_ns, schedule_pause_ns(schedule),
                                          schedule->interval_ns < RETRY_MAX_NS ? schedule->interval_ns : RETRY_MAX_NS);
        target->due_ns = env_now_ns(env) + target->backoff_ns;
    }
    /* A request for a backup that has arrived during this one does not wait for the next pass. */
    if (target->request < schedule->request) {
        schedule_enqueue(schedule, &schedule->queue, &target->queue_link);
    }
    schedule_dispatch_later(schedule);
    schedule->backups->share.jobs[job->kind]--;
    list_remove(&job->link);
    memory_free(job);
}

/* Lost records stay in the store for as long as deleted ones. */
static bool target_accepts_loss(const struct copy_target *target, const struct shard *shard,
                                const struct topic_config_sources *sources)
{
    const int64_t waited_ms = (int64_t)((env_now_ns(shard->env) - target->loss_ns) / NS_PER_MS);

    return target->loss_accepted || (target->loss_ns > 0 && waited_ms >= topic_config_undelete_ms(sources));
}

static void job_start(struct copy_schedule *schedule, enum store_job_kind kind, struct copy_target *target,
                      const char *topic, bool checks_only)
{
    struct copy_job *job = memory_alloc(sizeof(*job));
    struct shard *shard = schedule->backups->shard;
    const struct topic_config_sources sources = {.image = shard->image,
                                                 .config = shard->service->config,
                                                 .broker_id = shard->node_id,
                                                 .topic = string_of(topic)};

    ASSERT(!target->running); /* two copies would prune each other's objects */
    target->running = true;
    list_remove(&target->urgent_link);
    *job = (struct copy_job){.schedule = schedule, .target = target, .kind = kind, .begun_ns = env_now_ns(shard->env)};
    list_append(&schedule->jobs, &job->link);
    schedule->backups->share.jobs[kind]++;
    job->upload = (struct copy_upload){
        .shard = shard,
        .partition = target->key,
        .leader_epoch = target->leader_epoch,
        .history = &target->history,
        .erase = target->erase,
        .accepts_loss = target_accepts_loss(target, shard, &sources),
        .retention_ms = schedule->internal ? 0 : topic_config_backup_retention_ms(&sources),
        .checks_only = checks_only,
        .damaged_object = target->damaged_object,
        .prunes_before = !target->finished,
        .done = schedule_copied,
        .delayed = schedule_note_failure,
        .found_loss = schedule_note_loss,
        .advanced = schedule_note_advance};
    copy_upload_start(&job->upload);
}

static struct copy_extent extent_of(const struct shard *shard, const struct partition *partition)
{
    return (struct copy_extent){
        .start = partition_log_start_offset(partition->log),
        .end = partition->high_watermark,
        .bytes = partition_log_size(partition->log),
        .covered_end = copy_removals_covered_end(shard, partition, false),
        .policy = partition->topic->policy,
        .cut_epoch = partition_has_doomed_tail(partition) ? partition->role.mirror.cut_epoch : 0};
}

/* Starts a job if the partition is due, and has changed or is to be checked. */
static void schedule_visit(struct copy_schedule *schedule, enum store_job_kind kind, const struct partition *partition,
                           bool erase)
{
    struct shard *shard = schedule->backups->shard;
    struct copy_target *target = copy_target_of(schedule, partition, erase);
    const uint64_t now_ns = env_now_ns(shard->env);

    ASSERT(partition->role.leader);
    if (partition->state != PARTITION_ONLINE) {
        return;
    }
    copy_target_report(schedule, target, partition);
    if (target->running) {
        return;
    }
    const int64_t damaged_object = tier_damaged_object(shard->image, target->key);
    const bool damaged = !erase && damaged_object != target->damaged_object;
    const bool awaited = !erase && !schedule->internal && copy_target_is_awaited(target, shard, partition);
    const bool requested = schedule->request > target->request || kind == STORE_JOB_URGENT || awaited;

    target->awaits_recopy = copy_awaits_recopy(partition);
    if (requested || (damaged && target->backoff_ns == 0)) {
        target->due_ns = target->backoff_ns = 0;
    }
    /* Records that are in the store cannot be decoded without their schemas, so a new schema does not wait. */
    if (target->finished && partition->high_watermark > target->extent.end &&
        topic_is_managed_by_registry(shard->image, string_of(partition->topic->name))) {
        target->due_ns = 0;
    }
    if (now_ns < target->due_ns || !partition_end_is_known(partition) || shard->replicas.unregistered ||
        tier_store(shard) == NULL || (!erase && (!tier_may_upload(shard) || target->awaits_recopy)) ||
        (erase && (target->finished || !copies_may_be_erased(shard->image, target->key.topic_id)))) {
        return;
    }
    const struct copy_extent extent = extent_of(shard, partition);
    const bool unchanged = target->finished && !damaged && extent.start == target->extent.start &&
                           extent.end == target->extent.end && extent.bytes == target->extent.bytes;
    const bool checked = requested || extent.covered_end > 0;
    const bool up_to_date = unchanged && (checked || target->skips < COPY_SKIPS_MAX);

    target->request = int64_max(schedule->request, target->deletion);
    target->extent = extent;
    if (up_to_date && !checked) {
        target->skips++;
        target_note_whole(schedule, target, now_ns);
        copy_target_note_backups(schedule, target, target->list);
        return;
    }
    target->damaged_object = damaged_object;
    if (damaged) {
        copy_history_deinit(&target->history); /* the restore may have found a manifest damaged */
    }
    job_start(schedule, kind, target, partition->topic->name, up_to_date);
}

/* Judged by the shard's image, which says in one step that a topic is no longer copied and that its copies are kept.
 * The partition's own settings may be ahead of it. */
static bool schedule_erases(const struct copy_schedule *schedule, const struct partition *partition)
{
    return !schedule->internal &&
           !tier_backup_is_enabled(schedule->backups->shard->image, string_of(partition->topic->name));
}

/* Takes the next target for which there is room, and sets the kind of its job. NULL: there is none. */
static struct copy_target *schedule_take(struct copy_schedule *schedule, enum store_job_kind *kind)
{
    const struct shard *shard = schedule->backups->shard;

    *kind = STORE_JOB_URGENT;
    if (!list_empty(&schedule->urgent) && worker_share_has_room(shard, *kind)) {
        return LIST_ENTRY(list_take_first(&schedule->urgent), struct copy_target, urgent_link);
    }
    *kind = schedule->internal ? STORE_JOB_INTERNAL : STORE_JOB_PERIODIC;
    if (!list_empty(&schedule->queue) && worker_share_has_room(shard, *kind)) {
        return LIST_ENTRY(list_take_first(&schedule->queue), struct copy_target, queue_link);
    }
    return NULL;
}

static void schedule_publish_totals(struct copy_schedule *schedule)
{
    const struct copy_target *target;
    uint64_t oldest_ns = UINT64_MAX;
    uint32_t stored = 0;
    size_t at = 0;

    while ((target = map_next(&schedule->targets, &at)) != NULL) {
        stored += target->stored;
        oldest_ns = target->stored && target->whole_ns < oldest_ns ? target->whole_ns : oldest_ns;
    }
    schedule->stored_ns = oldest_ns;
    schedule->stored = stored;
}

/* A target that cannot begin is queued again by the next pass, or by whoever waits for it. */
static void schedule_dispatch(struct env_step *step)
{
    struct copy_schedule *schedule = CONTAINER_OF(step, struct copy_schedule, dispatch);
    struct shard *shard = schedule->backups->shard;
    const struct copy_target *target;
    enum store_job_kind kind;

    while ((target = schedule_take(schedule, &kind)) != NULL) {
        const struct partition *partition = replica_set_find(&shard->replicas, target->key.topic_id, target->key.index);

        if (partition != NULL && partition->role.leader) {
            const bool erase = schedule_erases(schedule, partition);

            if (!erase || kind != STORE_JOB_URGENT) {
                schedule_visit(schedule, kind, partition, erase);
            }
        }
        if (env_step_spend(shard->env, step, 1)) {
            return;
        }
    }
    if (copy_schedule_is_idle(schedule)) {
        schedule_publish_totals(schedule);
    }
}

void copy_target_queue(struct copy_schedule *schedule, struct copy_target *target)
{
    if (!target->running) {
        schedule_enqueue(schedule, &schedule->urgent, &target->urgent_link);
    }
}

/* Forgets the targets that the pass has not seen. */
static void schedule_end_pass(struct copy_schedule *schedule)
{
    struct copy_target *target;
    struct map kept;
    size_t at = 0;

    map_init(&kept);
    while ((target = map_next(&schedule->targets, &at)) != NULL) {
        if (target->pass == schedule->pass || target->running) {
            map_insert(&kept, topic_partition_hash(target->key.topic_id, target->key.index), target);
        } else {
            target_release(schedule, target);
            memory_free(target);
        }
    }
    map_deinit(&schedule->targets);
    schedule->targets = kept;
    schedule_publish_totals(schedule);
    image_unref(schedule->image);
    schedule->image = NULL;
}

static bool schedule_has_topic(const struct copy_schedule *schedule, const struct topic_image *topic)
{
    return whole_copy_is_automatic(topic_image_name(topic))
               ? schedule->internal
               : !schedule->internal && tier_was_used(schedule->image, topic_image_id(topic));
}

static void schedule_continue(struct env_step *step)
{
    struct copy_schedule *schedule = CONTAINER_OF(step, struct copy_schedule, step);
    struct shard *shard = schedule->backups->shard;

    while (schedule->topic_at < image_held_topic_count(schedule->image, shard->node_id)) {
        const struct topic_image *topic = image_held_topic_at(schedule->image, shard->node_id, schedule->topic_at);

        if (schedule->partition_at == topic_image_partition_count(topic) ||
            (schedule->partition_at == 0 && !schedule_has_topic(schedule, topic))) {
            schedule->topic_at++;
            schedule->partition_at = 0;
        } else {
            const struct partition *partition =
                replica_set_find(&shard->replicas, topic_image_id(topic), schedule->partition_at++);

            if (partition != NULL && partition->role.leader) {
                struct copy_target *target = copy_target_of(schedule, partition, schedule_erases(schedule, partition));

                schedule_enqueue(schedule, &schedule->queue, &target->queue_link);
            }
        }
        if (env_step_spend(shard->env, step, 1)) {
            return;
        }
    }
    schedule_end_pass(schedule);
    copy_schedule_begin(schedule);
}

static void schedule_begin_pass(void *context)
{
    struct copy_schedule *schedule = context;

    schedule->image = image_ref(schedule->backups->shard->image);
    schedule->request = tier_backup_state_of(schedule->image).request_offset;
    schedule->topic_at = 0;
    schedule->partition_at = 0;
    schedule->pass++;
    env_step_later(schedule->backups->shard->env, &schedule->step);
}

void copy_schedule_init(struct copy_schedule *schedule, struct backups *backups, bool internal)
{
    const char *key = internal ? "remote.backup.interval.ms" : "remote.backup.topic.interval.ms";

    schedule->backups = backups;
    schedule->internal = internal;
    schedule->interval_ns = (uint64_t)config_int32(backups->shard->service->config, key) * NS_PER_MS;
    map_init(&schedule->targets);
    list_init(&schedule->queue);
    list_init(&schedule->urgent);
    list_init(&schedule->jobs);
    env_timer_init(&schedule->timer, schedule_begin_pass, schedule);
    schedule->step.run = schedule_continue;
    list_init(&schedule->step.link);
    schedule->dispatch.run = schedule_dispatch;
    list_init(&schedule->dispatch.link);
}

void copy_schedule_begin(struct copy_schedule *schedule)
{
    struct shard *shard = schedule->backups->shard;

    if (shard->service->store == NULL || schedule->backups->stopping || schedule->image != NULL) {
        return;
    }
    if (tier_backup_state_of(shard->image).request_offset > schedule->request) {
        env_timer_start(shard->env, &schedule->timer, 0);
    } else if (!env_timer_active(&schedule->timer)) {
        env_timer_start(shard->env, &schedule->timer, schedule_pause_ns(schedule));
    }
}

void copy_schedule_stop(struct copy_schedule *schedule)
{
    env_timer_stop(schedule->backups->shard->env, &schedule->timer);
    env_step_cancel(&schedule->step);
    env_step_cancel(&schedule->dispatch);
    LIST_EACH(link, &schedule->jobs) {
        store_task_cancel(&LIST_ENTRY(link, struct copy_job, link)->upload.task);
    }
}

bool copy_schedule_is_idle(const struct copy_schedule *schedule)
{
    return list_empty(&schedule->jobs);
}

void copy_schedule_deinit(struct copy_schedule *schedule)
{
    schedule->pass++;
    schedule_end_pass(schedule);
    map_deinit(&schedule->targets);
}

void copy_schedule_measure(const struct copy_schedule *schedule, struct backups_status *status)
{
    const uint64_t now_ns = env_now_ns(schedule->backups->shard->env);
    const struct copy_target *target;
    size_t at = 0;
    const int64_t limit_ms = tier_overdue_ms((int64_t)(schedule->interval_ns / NS_PER_MS));
    const bool catching_up = (int64_t)((now_ns - schedule->gained_ns) / NS_PER_MS) <= limit_ms;

    while ((target = map_next(&schedule->targets, &at)) != NULL) {
        const int64_t age_ms = (int64_t)((now_ns - target->whole_ns) / NS_PER_MS);

        if (!target->erase) {
            status->copy_age_ms = age_ms > status->copy_age_ms ? age_ms : status->copy_age_ms;
            status->unconfirmed += !target->stored || target->failing;
            status->awaits_recopy |= target->awaits_recopy;
            status->overdue |= age_ms > limit_ms && (target->backoff_ns > 0 || !catching_up);
        }
    }
}

struct backup_progress copy_schedule_progress(const struct copy_schedule *schedule, const struct partition *partition,
                                              int64_t request)
{
    const struct copy_target *target = target_find(schedule, partition);
    bool working = false;

    LIST_EACH(link, &schedule->jobs) {
        working |= !LIST_ENTRY(link, struct copy_job, link)->target->failing;
    }
    return (struct backup_progress){
        .stored = target != NULL && target->stored && target->stored_request >= request,
        .working = working,
        .failed = copy_awaits_recopy(partition) ||
                  (target != NULL && target->request >= request && copy_target_has_failed(target)),
        .error = copy_awaits_recopy(partition)         ? "it is a reversed mirror that is still being copied again"
                 : target != NULL && target->failing ? schedule->error
                                                     : NULL};
}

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
    buffer_deinit(&target->copies);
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

/* Sends the list of the target's copies, unless the metadata has it. Each pass repeats that. */
static void target_report(const struct copy_schedule *schedule, const struct copy_target *target)
{
    const struct shard *shard = schedule->backups->shard;

    if (target->stored && !schedule->internal &&
        tier_reported_copy_ms(shard->image, target->key) != target->whole_ms) {
        tier_send_backup_report(
            shard, &(struct tier_backup_report){
                       .topic_id = target->key.topic_id,
                       .partition_index = target->key.index,
                       .leader_epoch = target->leader_epoch,
                       .current_ms = target->whole_ms,
                       .oldest_ms = target->oldest_ms,
                       .policy = target->whole.policy,
                       .policy_ms = target->policy_ms,
                       .copies = (void *)target->copies.data,
                       .copies_count = (int32_t)(target->copies.size / sizeof(struct tier_copy))});
    }
}

/* The store has all that the last attempt has found, which was at `since_ns`. */
static void target_note_whole(const struct copy_schedule *schedule, struct copy_target *target, uint64_t since_ns)
{
    struct env *env = schedule->backups->shard->env;

    target->whole_ns = since_ns;
    target->whole_ms = env_wall_ms(env) - (int64_t)((env_now_ns(env) - since_ns) / NS_PER_MS);
    target->stored_request = target->request;
    target->whole = target->extent;
    target->due_ns = since_ns + schedule->interval_ns;
    target_report(schedule, target);
}

/* Takes the list of copies from a successful upload. One that has not pruned knows only the newest. */
static void target_note_copies(struct copy_target *target, const struct copy_upload *upload)
{
    const struct tier_copy *known = (const void *)target->copies.data;
    struct copy_list list = upload->kept;

    if (upload->prunes_after) {
        target->oldest_ms = list.oldest_ms;
        target->unpruned_ns = 0;
    } else {
        for (size_t i = 0; i < target->copies.size / sizeof(*known); i++) {
            if (known[i].written_ms != upload->kept.oldest_ms) {
                copy_list_add(&list, known[i]);
            }
        }
        target->unpruned_ns = target->unpruned_ns > 0 ? target->unpruned_ns : target->begun_ns;
    }
    buffer_clear(&target->copies);
    buffer_append(&target->copies, list.copies, (size_t)list.count * sizeof(struct tier_copy));
}

static void target_note_upload(struct copy_target *target, const struct copy_upload *upload)
{
    if (upload->cleanup_failed && !target->cleanup_failing) {
        trace_warn("copy_cleanup_failed", T_UUID("topic_id", upload->partition.topic_id),
                   T_INT("partition", upload->partition.index), T_TEXT("why", upload->task.call.problem));
    }
    target->cleanup_failing = upload->prunes_after ? upload->cleanup_failed : target->cleanup_failing;
    target->loss_accepted = false;
    target->loss_ns = 0;
    target->stored = !target->erase;
    target->skips = 0;
    target->cut_end = upload->cut_end;
    target->extent.start = upload->start_offset; /* an extended copy is not one of the log as it is */
    target_note_copies(target, upload);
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
    job->target->stuck_ns = job->target->stuck_ns > 0 ? job->target->stuck_ns : env_now_ns(upload->shard->env);
}

/* Until the next copy is stored, no removal of records may rely on the last one. */
static void schedule_forget_copy(struct copy_upload *upload)
{
    struct copy_target *target = CONTAINER_OF(upload, struct copy_job, upload)->target;

    target->stored = false;
    target->whole = (struct copy_extent){0};
}

/* A leader's first copy covers the whole log, which may take many intervals, and other partitions may wait for it.
 * Records that have arrived meanwhile do not count, or a copy that is slower than the producers would never be late. */
static void schedule_note_advance(struct copy_upload *upload, int64_t offset)
{
    const struct copy_job *job = CONTAINER_OF(upload, struct copy_job, upload);
    struct copy_target *target = job->target;

    /* A repeated attempt passes the objects of the failed one again, which is no progress. */
    target->stuck_ns = target->backoff_ns > 0 ? target->stuck_ns : 0;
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
    if (upload->lacks_records && target->loss_ns == 0) {
        target->loss_ns = env_now_ns(env);
        target_set_failing(schedule, target, false); /* so that this is logged after another failure too */
    }
    if (status == STATUS_OK) {
        target_set_failing(schedule, target, false);
        target->backoff_ns = target->stuck_ns = 0;
        if (!upload->confirmed) {
            target_note_upload(target, upload);
        }
        target_note_whole(schedule, target, target->begun_ns);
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

/* A copy that a removal waits for is `urgent`. It leaves the pruning to the next periodic copy, an interval later,
 * unless the leader has yet to list its copies, or removals keep postponing that copy. */
static void job_start(struct copy_schedule *schedule, enum store_job_kind kind, struct copy_target *target,
                      const char *topic, bool urgent, bool checks_only)
{
    struct copy_job *job = memory_alloc(sizeof(*job));
    struct shard *shard = schedule->backups->shard;
    const uint64_t interval_ns = schedule->interval_ns;
    const struct tier_copy *known = (const void *)target->copies.data;
    const struct topic_config_sources sources = {.image = shard->image,
                                                 .config = shard->service->config,
                                                 .broker_id = shard->node_id,
                                                 .topic = string_of(topic)};

    ASSERT(!target->running); /* two copies would prune each other's objects */
    target->running = true;
    list_remove(&target->urgent_link);
    *job = (struct copy_job){.schedule = schedule, .target = target, .kind = kind};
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
        .removal_end = target->removal_end,
        .stored_ms = target->stored ? known[0].written_ms : 0,
        .checks_only = checks_only,
        .damaged_object = target->damaged_object,
        .prunes_before = !urgent && !target->finished,
        .prunes_after = !urgent || !target->stored ||
                        (target->unpruned_ns > 0 && target->begun_ns - target->unpruned_ns > interval_ns),
        .done = schedule_copied,
        .delayed = schedule_note_failure,
        .invalidated = schedule_forget_copy,
        .advanced = schedule_note_advance};
    copy_upload_start(&job->upload);
}

static struct copy_extent target_extent(const struct copy_target *target, const struct partition *partition)
{
    return (struct copy_extent){.start = partition_log_start_offset(partition->log),
                                .end = partition->high_watermark,
                                .bytes = partition_log_size(partition->log),
                                .covered_end = int64_max(partition_stable_end(partition), target->removal_end),
                                .policy = target->policy};
}

/* Starts a job if the partition is due, and has changed. */
static void schedule_visit(struct copy_schedule *schedule, enum store_job_kind kind, const struct partition *partition,
                           bool erase)
{
    struct shard *shard = schedule->backups->shard;
    struct copy_target *target = copy_target_of(schedule, partition, erase);
    const uint64_t now_ns = env_now_ns(shard->env);
    const int64_t deletion = tier_backup_request_of(shard->image, target->key.topic_id).offset;
    const int64_t request = int64_max(schedule->request, deletion);
    const bool periodic = kind != STORE_JOB_URGENT;
    const bool decided = copy_target_is_decided(target, partition);
    const int64_t damaged_object = tier_damaged_object(shard->image, target->key);
    const bool damaged = !erase && damaged_object != target->damaged_object;
    const bool urgent = !erase && (!periodic || decided || deletion > target->request);

    ASSERT(partition->role.leader);
    if (target->running) {
        return;
    }
    target->awaits_recopy = copy_awaits_recopy(partition);
    if (!erase && !schedule->internal) {
        copy_target_note_policy(target, shard, partition);
    }
    if (request > target->request || !periodic || ((decided || damaged) && target->backoff_ns == 0)) {
        target->due_ns = target->backoff_ns = 0;
    }
    /* Records that are in the store cannot be decoded without their schemas, so a new schema does not wait. */
    if (target->finished && partition->high_watermark > target->extent.end &&
        topic_is_managed_by_registry(shard->image, string_of(partition->topic->name))) {
        target->due_ns = 0;
    }
    if (now_ns < target->due_ns || partition->state != PARTITION_ONLINE || !partition_end_is_known(partition) ||
        shard->replicas.unregistered || tier_store(shard) == NULL ||
        (!erase && (!tier_may_upload(shard) || target->awaits_recopy)) ||
        (erase && (target->finished || !copies_may_be_erased(shard->image, target->key.topic_id)))) {
        target_report(schedule, target);
        return;
    }
    if (deletion > target->request) {
        target->removal_end = partition->high_watermark;
        target->request_ns = now_ns;
    }
    const struct copy_extent extent = target_extent(target, partition);
    const bool unchanged = extent.start == target->extent.start && extent.end == target->extent.end &&
                           extent.bytes == target->extent.bytes && extent.covered_end == target->extent.covered_end;
    const bool may_skip = target->finished && !decided && !damaged;
    const bool up_to_date = may_skip && unchanged && (urgent || target->skips < COPY_SKIPS_MAX);
    /* `store backup` checks that the store still has the copy. A removal of records does not wait for such a check. */
    const bool requested = periodic && schedule->request > target->request;

    target->request = int64_max(target->request, request);
    target->trim_copies = periodic ? 0 : target->trim_copies;
    target->extent = extent;
    target->skips += up_to_date ? 1 : 0;
    if (up_to_date && !requested) {
        target_note_whole(schedule, target, now_ns);
        return;
    }
    target->begun_ns = now_ns;
    target->damaged_object = damaged_object;
    if (damaged) {
        copy_history_deinit(&target->history); /* the restore may have found a manifest damaged */
    }
    job_start(schedule, kind, target, partition->topic->name, urgent, up_to_date);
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

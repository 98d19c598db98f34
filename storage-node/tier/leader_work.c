/* Runs a leader's revision or sweep on a worker, and proposes the resulting pointer.
 *
 *     gather slices -> worker -> propose -> the role has the pointer -> the next work
 *
 * A proposal is repeated unchanged until it is committed or refused, because a lost one may still be committed. */
#include "common/base/assert.h"
#include "common/base/memory.h"
#include "common/env/agreed_time.h"
#include "common/metadata/restore.h"
#include "common/trace/trace.h"
#include "common/wire/error.h"
#include "storage-node/log/log_damage.h"
#include "storage-node/tier/remote_producers.h"
#include "storage-node/tier/tier_private.h"
#include "storage-node/tier/truncation.h"

#include <stdio.h>

#define PROPOSAL_RESEND_NS (500 * NS_PER_MS)
/* Uploads go on between the attempts of a sweep that fails. */
#define SWEEP_RETRY_NS (600 * NS_PER_SECOND)
/* A repair that keeps failing downloads 100 kB/s on average. */
#define REPAIR_PAUSE_NS_PER_BYTE 10000

static bool work_is_erasing(const struct tier_leader *leader)
{
    return !leader->enabled && leader->partition->role.remote->manifest.text[0] != '\0';
}

/* Only the first failure in a row is logged. */
static void work_note_result(struct tier_leader *leader, const char *problem)
{
    const struct partition *partition = leader->partition;

    if (problem != NULL && leader->error == NULL) {
        trace_warn("tiering_failed", T_TEXT("topic", partition->topic->name), T_INT("partition", partition->index),
                   T_TEXT("why", problem));
    }
    memory_free(leader->error);
    leader->error = problem != NULL ? memory_copy_text(problem, strlen(problem)) : NULL;
}

static void work_back_off(struct tier_leader *leader)
{
    struct env *env = leader->tier->env;

    leader->retry_ns = env_now_ns(env) + store_backoff_ns(++leader->failures, env_random(env));
}

static void work_free(struct tier_leader *leader)
{
    struct tier *tier = leader->tier;

    ASSERT(!leader->work->task.running && tier->working > 0);
    tier_leader_release_slices(leader);
    revision_deinit(&leader->work->revision);
    sweep_deinit(&leader->work->sweep);
    memory_free(leader->work);
    leader->work = NULL;
    tier->working--;
    if (!tier->stopping) {
        env_at_turn_end(tier->env, &tier->waiting_hook);
    }
}

/* --- proposals --- */

static void work_propose(struct tier_leader *leader, struct tier_pointer pointer, const struct store_name *manifest)
{
    ASSERT(leader->proposal == NULL);
    pointer.sequence = leader->partition->role.remote->pointer.sequence + 1;
    pointer.restore_offset = image_restored_offset(leader->tier->shard->image);
    leader->proposal = remote_log_copy(&(struct remote_log){.pointer = pointer, .manifest = *manifest});
    leader->fenced = false;
    tier_proposals_add(leader);
}

static void work_end_proposal(struct tier_leader *leader)
{
    list_remove(&leader->proposal_link);
    memory_free(leader->proposal);
    leader->proposal = NULL;
}

void tier_work_review_proposal(struct tier_leader *leader)
{
    const struct remote_log *remote = leader->partition->role.remote;

    if (leader->proposal != NULL && remote->pointer.sequence >= leader->proposal->pointer.sequence) {
        leader->fenced = tier_pointer_equal(&remote->pointer, &leader->proposal->pointer);
        if (leader->fenced) {
            tier_manifests_forget(leader->tier, &leader->replaced);
        }
        work_end_proposal(leader);
    }
}

void tier_work_answered(struct tier_leader *leader, int16_t error)
{
    leader->resend_ns = env_now_ns(leader->tier->env) + PROPOSAL_RESEND_NS;
    if (error == ERROR_NONE || error == ERROR_NOT_CONTROLLER) {
        return;
    }
    if (error == ERROR_INVALID_REQUEST) {
        work_note_result(leader, "the controller has refused the pointer to the new manifest");
    }
    work_end_proposal(leader); /* other errors mean that the role is about to change */
    work_back_off(leader);
}

/* --- results --- */

static void work_take_revision(struct tier_leader *leader)
{
    struct revision *revision = &leader->work->revision;
    const struct remote_log *remote = leader->partition->role.remote;
    const bool recovered = leader->work->kind == WORK_RECOVER;

    /* A recovery does not compare the manifest with the objects. */
    revision->pointer.generation = recovered && remote->pointer.generation == TIER_GENERATION_SUSPECT
                                       ? TIER_GENERATION_SUSPECT
                                       : leader->generation;
    if (leader->work->kind == WORK_REVISE || leader->work->kind == WORK_TRUNCATE) {
        revision->pointer.lost_offsets = remote->pointer.lost_offsets;
        revision->pointer.lost_start = remote->pointer.lost_start;
        revision->pointer.lost_end = remote->pointer.lost_end;
    } else if (revision->pointer.lost_offsets > 0) {
        trace_error("remote_records_missing", T_TEXT("topic", leader->partition->topic->name),
                    T_INT("partition", leader->partition->index), T_INT("offsets", revision->pointer.lost_offsets),
                    T_INT("from", revision->pointer.lost_start), T_INT("to", revision->pointer.lost_end));
    }
    work_note_result(leader, revision->upload_failed || revision->delete_failed ? revision->problem : NULL);
    if (revision->upload_failed) {
        work_back_off(leader);
    } else {
        leader->failures = 0;
    }
    leader->check_due |= revision->unfinished;
    if (revision->first.object_count > 0) {
        leader->first = (struct first_object){.start_offset = revision->pointer.start_offset,
                                              .time_ms = tier_entry_time(&revision->first, revision->now_ms),
                                              .bytes = revision->first.bytes};
    }
    if (revision->name.text[0] != '\0') {
        tier_manifests_add(leader->tier, &revision->name, &revision->manifest);
    }
    if (strcmp(revision->name.text, remote->manifest.text) != 0) {
        leader->replaced = remote->manifest;
    }
    if (recovered && revision->pointer.end_offset > remote->pointer.end_offset) {
        trace_info("remote_log_recovered", T_TEXT("topic", leader->partition->topic->name),
                   T_INT("partition", leader->partition->index), T_INT("from", remote->pointer.end_offset),
                   T_INT("remote_end", revision->pointer.end_offset));
    }
    if (recovered || !tier_pointer_equal(&revision->pointer, &remote->pointer)) {
        work_propose(leader, revision->pointer, &revision->name);
    }
}

static void work_take_sweep(struct tier_leader *leader, enum status status)
{
    const uint64_t orphan_ns = leader->tier->settings.orphan_ns;
    const bool erasing = work_is_erasing(leader);
    struct tier_pointer none;

    if (status == STATUS_OK) {
        work_note_result(leader, NULL);
        leader->failures = 0;
    }
    if (status == STATUS_OK && erasing) {
        tier_pointer_init(&none);
        work_propose(leader, none, &(struct store_name){0});
    } else if (!erasing) {
        leader->sweep_ns = env_now_ns(leader->tier->env) +
                           (status == STATUS_OK || orphan_ns < SWEEP_RETRY_NS ? orphan_ns : SWEEP_RETRY_NS);
    }
}

static void work_count(struct tier_leader *leader, enum status status)
{
    const struct tier_work *work = leader->work;
    struct tier_counters *counters = &leader->tier->counters;
    const bool failed = status != STATUS_OK && status != STATUS_CLOSED;

    counters->uploaded_objects += work->revision.uploaded_objects;
    counters->uploaded_bytes += work->revision.uploaded_bytes;
    counters->deleted_objects += work->revision.deleted_objects + work->sweep.deleted_objects;
    counters->upload_failures += work->revision.upload_failed || (failed && work->kind != WORK_SWEEP) ? 1 : 0;
    counters->delete_failures += work->revision.delete_failed || (failed && work->kind == WORK_SWEEP) ? 1 : 0;
}

static void work_done(struct store_task *task, enum status status)
{
    struct tier_work *work = CONTAINER_OF(task, struct tier_work, task);
    struct tier_leader *leader = work->leader;
    const struct partition *partition = leader->partition;

    work_count(leader, status);
    /* A log that is loading may be cut. A pointer that has changed was that of a proposal which had been given up. */
    if (partition != NULL && !work->abandoned && partition->state == PARTITION_ONLINE &&
        partition->role.remote->pointer.sequence == work->revision.base.sequence) {
        if (work->revision.log_damaged) {
            /* The first batch may begin below the log start offset. */
            const int64_t start = partition_log_start_offset(partition->log);
            const int64_t offset = work->revision.damaged_offset;

            partition_log_suspect(partition->log, offset > start ? offset : start);
        }
        if (status != STATUS_OK) {
            work_note_result(leader, task->call.problem);
            work_back_off(leader);
            leader->retry_ns += work->repair.downloaded_bytes * REPAIR_PAUSE_NS_PER_BYTE;
            tier_doubt_store(leader->tier);
        }
        if (repair_may_help(status)) {
            /* Readers need the same manifest. Trying it tells `millrace status` before a consumer does. */
            unreadable_note(leader->tier->shard, partition,
                            &(struct partition_read){.offset = partition_start_offset(partition)});
        }
        if (work->kind == WORK_SWEEP) {
            work_take_sweep(leader, status);
        } else if (status == STATUS_OK) {
            work_take_revision(leader);
        }
    }
    work_free(leader);
    if (partition == NULL) {
        tier_leader_retire(leader);
    }
}

/* --- starting --- */

static enum status work_run(struct store_task *task)
{
    struct tier_work *work = CONTAINER_OF(task, struct tier_work, task);

    if (work->kind == WORK_REPAIR) {
        return repair_run(&work->repair, task->store, &task->call);
    }
    const enum status status =
        work->kind == WORK_SWEEP      ? sweep_partition(&work->sweep, task->store, &task->call)
        : work->kind == WORK_RECOVER  ? revision_recover(&work->revision, task->store, &task->call)
        : work->kind == WORK_TRUNCATE ? truncation_run(&work->revision, work->truncate_to, task->store, &task->call)
                                      : revision_run(&work->revision, task->store, &task->call);

    if (!repair_may_help(status)) {
        return status;
    }
    if (work->kind == WORK_RECOVER && work->repair.accepts_loss) {
        return repair_run(&work->repair, task->store, &task->call);
    }
    return store_fail(&task->call, status, "%s; %s", task->call.problem,
                      work->kind == WORK_RECOVER ? "put the objects back, or run millrace store repair --accept-loss"
                                                 : "run millrace store repair");
}

static void work_prepare_repair(struct tier_leader *leader)
{
    const struct tier *tier = leader->tier;
    const struct partition *partition = leader->partition;
    struct tier_work *work = leader->work;

    if (tier_is_guest(&tier->ownership)) {
        buffer_append(&work->sweep.clusters, &tier->ownership.guest_folder, sizeof(struct uuid));
    }
    work->repair = (struct repair){.revision = &work->revision,
                                   .folders = &work->sweep,
                                   .accepts_loss = tier->ownership.accepts_loss,
                                   .accepts_later_start = tier_is_guest(&tier->ownership),
                                   .stale = work->kind == WORK_RECOVER};
    /* A stale pointer may end below records that only the store has. */
    work->revision.start_offset = work->repair.stale ? 0 : partition_start_offset(partition);
    work->revision.local_start = remote_log_contradicts(partition->role.remote, partition->log)
                                     ? INT64_MAX
                                     : partition_log_start_offset(partition->log);
    if (!work->repair.stale && work->revision.local_start != INT64_MAX &&
        !remote_log_has_forgotten_producers(partition->role.remote, partition->log)) {
        remote_producers_capture(partition, &work->revision.producers);
    } else if (work->repair.stale || work->revision.base.has_producers) {
        work->repair.finds_producers = remote_producers_are_kept(partition);
        work->repair.expired_ms = work->revision.now_ms - partition->topic->log.producer_expiry_ms;
    }
}

static void work_prepare_revision(struct tier_leader *leader)
{
    const struct tier *tier = leader->tier;
    const struct partition *partition = leader->partition;
    const struct log_config *config = &partition->topic->log;
    const bool expires = config->delete_old && !config->deletion_paused && !partition->role.mirror.active;
    struct revision *revision = &leader->work->revision;

    revision->start_offset = partition_start_offset(partition);
    revision->local_start = partition_log_start_offset(partition->log);
    revision->object_bytes = tier->settings.object_bytes;
    revision->retain = leader->check_due;
    revision->retention_ms = expires ? config->retention_ms : -1;
    revision->retention_bytes = expires ? config->retention_bytes : -1;
    /* Not tier_leader_pending_bytes, which also counts the appends that a full disk has refused since. */
    revision->pending_bytes = leader->measured_from == tier_leader_pending_from(leader) ? leader->measured_bytes : 0;
    revision->delete_delay_ms =
        config->deletion_paused || !tier->owns || !leader->check_due ? -1 : tier->settings.delete_delay_ms;
    revision->former_gone = image_old_cluster_is_gone(tier->shard->image);
    leader->check_due = false;
    revision->kept_below_epoch = tier->ownership.grace_ms != 0 ? leader->epoch : 0;
    if (revision->start_offset < revision->base.end_offset && revision->local_start > revision->base.end_offset &&
        !partition->role.mirror.active && leader->error == NULL) {
        trace_error("records_lost_before_upload", T_TEXT("topic", partition->topic->name),
                    T_INT("partition", partition->index), T_INT("from", revision->base.end_offset),
                    T_INT("to", revision->local_start));
    }
}

void tier_work_continue(struct tier_leader *leader)
{
    struct tier *tier = leader->tier;
    struct tier_work *work = leader->work;
    const struct partition *partition = leader->partition;

    /* DeleteRecords may have passed the slices while they were gathered. */
    if (!partition->role.leader || tier_leader_store(tier) == NULL ||
        partition_log_start_offset(partition->log) != work->revision.local_start) {
        work_free(leader);
        return;
    }
    const enum status status = tier_leader_gather(leader);

    if (status != STATUS_OK && status != STATUS_COLD) {
        tier_leader_release_slices(leader); /* retention goes on */
        work->revision.upload_failed = true;
        (void)snprintf(work->revision.problem, sizeof(work->revision.problem), "the leader's log cannot be read: %s",
                       status_text(status));
    }
    if (status == STATUS_COLD) {
        return;
    }
    if (work->revision.slice_count == 0 && !work->revision.upload_failed && !work->needed) {
        work_free(leader);
        return;
    }
    remote_producers_capture(partition, &work->revision.producers);
    for (uint32_t i = 0; i < work->revision.slice_count; i++) {
        throttle_take(&tier->shard->service->upload_throttle, work->revision.slices[i].size, env_now_ns(tier->env));
    }
    store_task_start(&work->task, tier->env, tier_leader_store(tier), ENV_LANE_STORE_WRITE);
}

void tier_work_start(struct tier_leader *leader, enum tier_work_kind kind, bool upload)
{
    struct tier *tier = leader->tier;
    const struct partition *partition = leader->partition;
    const struct remote_log *remote = partition->role.remote;

    ASSERT(leader->work == NULL && leader->proposal == NULL && leader->epoch == partition->role.leader_epoch);
    leader->replaced = (struct store_name){0};
    if (kind == WORK_FENCE) {
        work_propose(leader, remote->pointer, &remote->manifest);
        return;
    }
    struct tier_work *work = memory_alloc_zero(1, sizeof(*work));
    struct revision *revision = &work->revision;

    work->task = (struct store_task){.work = work_run, .done = work_done, .attempts_max = STORE_ATTEMPTS};
    work->leader = leader;
    work->kind = kind;
    leader->work = work;
    tier->working++;
    revision->key = (struct store_key){.location = {.cluster = tier_cluster_id(tier->shard),
                                                    .topic = partition->topic->id,
                                                    .partition = partition->index},
                                       .epoch = leader->epoch,
                                       .number = ++leader->number};
    prng_init(&revision->random, env_random(tier->env));
    revision->now_ms = env_latest_ms(tier->env);
    revision->earliest_ms = env_earliest_ms(tier->env);
    revision->base_name = remote->manifest;
    revision->base = remote->pointer;
    revision->erasing = work_is_erasing(leader);
    revision->deleted = partition->role.log_start;
    revision->home = revision->key.location.cluster;
    if (!tier->owns) {
        ASSERT(tier_is_guest(&tier->ownership) && kind != WORK_SWEEP);
        revision->key.location.cluster = tier->ownership.guest_folder;
    }
    const struct manifest *cached = tier_peek_manifest(tier->shard, &remote->manifest);

    revision->loaded = cached != NULL && (kind == WORK_REVISE || kind == WORK_REPAIR);
    if (revision->loaded) {
        manifest_copy(&revision->manifest, cached);
    }
    if (kind == WORK_REVISE) {
        work->needed = !upload || leader->check_due;
        work->gather_end = upload ? leader->eligible_end : 0;
        revision->flush = upload && tier_leader_must_flush(leader);
        work_prepare_revision(leader);
        tier_work_continue(leader);
        return;
    }
    tier_prepare_sweep(tier, partition->topic->id, &work->sweep);
    work->sweep.partition = partition->index;
    if (kind == WORK_TRUNCATE) {
        work->truncate_to = leader->truncate_to;
        revision->start_offset = partition_start_offset(partition);
    } else if (kind != WORK_SWEEP) {
        work_prepare_repair(leader);
    } else {
        ASSERT(leader->fenced); /* no earlier proposal can be committed any more */
        work->sweep.leader_epoch = leader->epoch;
        work->sweep.garbage_removed = (uint32_t)remote->pointer.garbage_removed;
        work->sweep.pending_from = remote->pointer.end_offset;
        work->sweep.pending_end =
            leader->enabled && leader->generation > 0 ? partition_log_end_offset(partition->log) : 0;
        work->sweep.manifest = leader->enabled ? remote->manifest : (struct store_name){0};
    }
    store_task_start(&work->task, tier->env, tier_leader_store(tier), ENV_LANE_STORE_WRITE);
}

void tier_work_abandon(struct tier_leader *leader)
{
    if (leader->work == NULL) {
        return;
    }
    leader->work->abandoned = true;
    if (leader->work->task.running) {
        store_task_cancel(&leader->work->task);
    } else {
        work_free(leader);
    }
}

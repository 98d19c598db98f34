/* A partition that the shard leads: its life cycle, and which work is due. */
#include "common/base/assert.h"
#include "common/base/memory.h"
#include "common/env/agreed_time.h"
#include "storage-node/tier/tier_private.h"

/* Leaders of one shard that have work on a worker. Each holds file descriptors and a copy of its manifest. */
#define LEADERS_WORKING_MAX THRESHOLD("tier.working", 4U, 1, 2)

/* --- which work is due --- */

static bool leader_upload_is_due(const struct tier_leader *leader)
{
    struct tier *tier = leader->tier;
    const bool wanted = leader->eligible_end > tier_leader_pending_from(leader) && tier_may_upload(tier->shard) &&
                        (tier_leader_must_flush(leader) ||
                         (leader->eligible_end != leader->sparse_end &&
                          tier_leader_pending_bytes(leader) >= (int64_t)tier->settings.object_bytes));
    const uint64_t wait_ns = wanted ? throttle_wait(&tier->shard->service->upload_throttle, env_now_ns(tier->env)) : 0;

    if (wait_ns > 0 && !env_timer_active(&tier->throttle_timer)) {
        env_timer_start(tier->env, &tier->throttle_timer, wait_ns);
    }
    return wanted && wait_ns == 0;
}

/* Whether the oldest object may be past the retention. Without knowledge of that object it errs towards true. */
static bool leader_may_expire(const struct tier_leader *leader, const struct tier_pointer *pointer)
{
    const struct log_config *config = &leader->partition->topic->log;
    const int64_t now_ms = env_earliest_ms(leader->tier->env);
    const int64_t pending = tier_leader_pending_bytes(leader);
    struct first_object first = leader->first;

    if (!config->delete_old || config->deletion_paused || leader->partition->role.mirror.active) {
        return false;
    }
    if (first.start_offset != pointer->start_offset) {
        first = (struct first_object){.time_ms = pointer->first_timestamp <= now_ms ? pointer->first_timestamp : -1};
    }
    return (config->retention_ms >= 0 && (first.time_ms < 0 || now_ms - first.time_ms > config->retention_ms)) ||
           (config->retention_bytes >= 0 &&
            pointer->bytes - (int64_t)first.bytes + (pending > 0 ? pending : 0) >= config->retention_bytes);
}

/* Whether a revision is due although there is nothing to upload. */
static bool leader_revision_is_due(const struct tier_leader *leader)
{
    const struct partition *partition = leader->partition;
    const struct remote_log *remote = partition_remote(partition);

    if (remote == NULL) {
        return false;
    }
    const struct tier_pointer *pointer = &remote->pointer;
    const int64_t start = partition_start_offset(partition);

    if (start < pointer->end_offset && partition_log_start_offset(partition->log) > pointer->end_offset) {
        return true; /* readers wait at the gap */
    }
    if (pointer->start_offset < pointer->end_offset && start > pointer->start_offset) {
        return true; /* until a manifest has the deletion, a restore would forget it */
    }
    if (!leader->check_due) {
        return false;
    }
    struct env *env = leader->tier->env;
    const int64_t delay_ms =
        partition->topic->log.deletion_paused || !leader->tier->owns ? -1 : leader->tier->settings.delete_delay_ms;

    return garbage_is_due(pointer->garbage_ms, delay_ms, env_earliest_ms(env), env_latest_ms(env)) ||
           (pointer->start_offset < pointer->end_offset && leader_may_expire(leader, pointer));
}

static bool leader_repair_is_due(const struct tier_leader *leader)
{
    const struct remote_log *remote = partition_remote(leader->partition);

    return remote != NULL && remote->pointer.generation < leader->generation;
}

/* Work of an earlier generation may write to the wrong folder, and its failures may have been repaired. */
static void leader_follow_generation(struct tier_leader *leader)
{
    if (leader->generation != leader->tier->ownership.generation) {
        leader->generation = leader->tier->ownership.generation;
        tier_work_abandon(leader);
        memory_free(leader->error);
        leader->error = NULL;
        leader->retry_ns = 0;
    }
}

static enum tier_work_kind leader_choose(struct tier_leader *leader, bool *upload)
{
    const struct partition *partition = leader->partition;

    *upload = false;
    if (partition->role.remote->stale) {
        return WORK_RECOVER;
    }
    if (leader_repair_is_due(leader)) {
        return WORK_REPAIR;
    }
    if (!partition->role.leader) {
        return WORK_NONE; /* its log is about to restart */
    }
    if (leader->truncate_sequence == partition->role.remote->pointer.sequence) {
        return WORK_TRUNCATE;
    }
    if (leader->tier->owns && env_now_ns(leader->tier->env) >= leader->sweep_ns &&
        !partition->topic->log.deletion_paused && leader->tier->ownership.grace_ms == 0) {
        return leader->fenced ? WORK_SWEEP : WORK_FENCE;
    }
    /* Until a reversal has cut the local log too, that may start beyond the remote end, which is no gap to fill. */
    if (!leader->enabled || partition_has_doomed_tail(partition)) {
        return WORK_NONE;
    }
    *upload = leader_upload_is_due(leader);
    if (*upload || leader_revision_is_due(leader)) {
        return WORK_REVISE;
    }
    leader->check_due = false;
    return WORK_NONE;
}

/* `first`: the leader has waited longer than all that still wait. */
static void leader_begin_work(struct tier_leader *leader, bool first)
{
    struct tier *tier = leader->tier;
    bool upload;

    if (leader->partition->state != PARTITION_ONLINE || leader->work != NULL || leader->proposal != NULL ||
        leader->cold_wait || !list_empty(&leader->waiting_link) || tier_leader_store(tier) == NULL ||
        env_now_ns(tier->env) < leader->retry_ns || leader->generation != tier->ownership.generation) {
        return;
    }
    const enum tier_work_kind kind = leader_choose(leader, &upload);

    if (kind != WORK_NONE && (first || (tier->working < LEADERS_WORKING_MAX && list_empty(&tier->waiting)))) {
        tier_work_start(leader, kind, upload);
    } else if (kind != WORK_NONE) {
        list_append(&tier->waiting, &leader->waiting_link);
    }
}

void tier_leaders_resume(void *context)
{
    struct tier *tier = context;

    while (tier->working < LEADERS_WORKING_MAX && !list_empty(&tier->waiting)) {
        leader_begin_work(LIST_ENTRY(list_take_first(&tier->waiting), struct tier_leader, waiting_link), true);
    }
}

void tier_leader_visit(struct tier_leader *leader)
{
    const struct partition *partition = leader->partition;
    const uint64_t now_ns = env_now_ns(leader->tier->env);

    /* Until the node is registered, its roles may come from old metadata. */
    if (partition->state != PARTITION_ONLINE || partition->set->unregistered) {
        return;
    }
    leader_follow_generation(leader);
    if (leader->proposal != NULL && now_ns >= leader->resend_ns) {
        tier_proposals_add(leader);
    }
    if (!partition_may_delete_before(partition, leader->proposed_start)) {
        tier_proposals_add_start(leader);
    }
    if (leader->work != NULL && !leader->work->task.running && !leader->cold_wait) {
        tier_work_continue(leader);
    }
    if (partition->role.leader && partition_lacks_markers(partition)) {
        tier_leader_restore_markers(leader);
        if (leader_repair_is_due(leader)) {
            leader_begin_work(leader, false);
        }
        return;
    }
    if (leader->enabled && partition->role.leader) {
        const bool checks = now_ns >= leader->check_ns;

        if (checks) {
            leader->measured_from = -1; /* retention needs the present size */
        }
        tier_leader_observe(leader);
        if (checks) {
            leader->check_ns = now_ns + leader->tier->settings.check_ns;
            leader->check_due = true;
        }
        /* No restore finds what a guest has uploaded, and a repair uploads again what the disk still has. */
        if (checks && leader->tier->ownership.role == TIER_OWNER && !leader_repair_is_due(leader) &&
            !leader->tier->marker.differs) {
            tier_leader_retain_local(leader);
        }
    }
    leader_begin_work(leader, false);
}

void tier_propose_start(const struct partition *partition, int64_t offset)
{
    struct tier_leader *leader = tier_leader_find(partition);

    if (leader != NULL && offset > leader->proposed_start) {
        leader->proposed_start = offset;
        tier_proposals_add_start(leader);
    }
}

void tier_upload_now(const struct partition *partition)
{
    struct tier_leader *leader = tier_leader_find(partition);

    if (leader != NULL) {
        tier_leader_visit(leader);
    }
}

void tier_truncate(const struct partition *partition, int64_t offset)
{
    struct tier_leader *leader = tier_leader_find(partition);

    ASSERT(partition->role.mirror.active && offset < partition->role.remote->pointer.end_offset);
    if (leader != NULL) {
        leader->truncate_to = offset;
        leader->truncate_sequence = partition->role.remote->pointer.sequence;
    }
}

/* --- life cycle --- */

static void leader_partition_changed(struct partition_wait *wait, enum status status)
{
    struct tier_leader *leader = CONTAINER_OF(wait, struct tier_leader, changes);

    (void)status;
    if (leader->partition->state == PARTITION_CLOSING) {
        tier_leader_retire(leader);
    }
}

struct tier_leader *tier_leader_find(const struct partition *partition)
{
    LIST_EACH(link, partition_waiters(partition, WAIT_CHANGES))
    {
        struct partition_wait *wait = LIST_ENTRY(link, struct partition_wait, link);

        if (wait->done == leader_partition_changed) {
            return CONTAINER_OF(wait, struct tier_leader, changes);
        }
    }
    return NULL;
}

static void leader_forget_log(struct tier_leader *leader)
{
    leader->arrivals = (struct arrivals){0};
    leader->eligible_end = 0;
    leader->inherited_end = -1;
    leader->measured_from = -1;
}

static struct tier_leader *leader_create(struct tier *tier, struct partition *partition, bool erase)
{
    const struct remote_log *remote = partition->role.remote;
    const struct image *image = tier->shard->image;
    struct tier_leader *leader = memory_alloc_zero(1, sizeof(*leader));

    ASSERT(!tier->stopping && tier_leader_find(partition) == NULL);
    leader->tier = tier;
    leader->partition = partition;
    leader->epoch = partition->role.leader_epoch;
    leader->enabled = remote->enabled;
    leader_forget_log(leader);
    leader->first.start_offset = -1;
    leader->truncate_sequence = -1;
    leader->number = remote->pointer.sequence;
    /* At a random time, so that leaders which change more often than the interval still sweep now and then. */
    leader->sweep_ns = erase ? 0 : env_now_ns(tier->env) + (env_random(tier->env) % tier->settings.orphan_ns);
    /* If a topic that only ever had backups has tiered objects, a restore has forgotten them, and they must stay. */
    if (!erase && !remote->enabled && !tier_was_turned_off(image, partition->topic->id) &&
        uuid_is_zero(tier_former_id_at(image, partition->topic->id, 0))) {
        leader->sweep_ns = UINT64_MAX;
    }
    list_init(&leader->waiting_link);
    list_init(&leader->proposal_link);
    list_init(&leader->start_link);
    list_append(&tier->leaders, &leader->link);
    leader->changes = (struct partition_wait){.event = WAIT_CHANGES, .done = leader_partition_changed};
    partition_wait(partition, &leader->changes);
    return leader;
}

void tier_leader_update(struct tier *tier, struct partition *partition, bool opened)
{
    const struct remote_log *remote = partition->role.remote;
    struct tier_leader *leader = tier_leader_find(partition);
    const bool was_enabled = leader != NULL && leader->enabled;
    const bool leads = remote != NULL && partition_is_elected(partition) && partition->state != PARTITION_OFFLINE;

    if (leader != NULL && (!leads || leader->epoch != partition->role.leader_epoch || was_enabled != remote->enabled)) {
        tier_leader_retire(leader);
        leader = NULL;
    }
    if (!leads) {
        return;
    }
    if (leader == NULL) {
        /* An upload may be in flight when tiering is turned off, even if no pointer names a manifest yet. */
        leader = leader_create(tier, partition, !remote->enabled && (was_enabled || remote->manifest.text[0] != '\0'));
    } else if (opened) {
        tier_work_abandon(leader);
        leader_forget_log(leader);
    }
    tier_work_review_proposal(leader);
    tier_leader_visit(leader);
}

void tier_leader_retire(struct tier_leader *leader)
{
    struct tier *tier = leader->tier;

    if (leader->partition != NULL) {
        tier_work_abandon(leader);
        leader->partition = NULL;
        list_remove(&leader->changes.link);
        list_remove(&leader->link);
        list_remove(&leader->waiting_link);
        list_remove(&leader->proposal_link);
        list_remove(&leader->start_link);
        tier->retired++;
    }
    if (leader->work == NULL && !leader->cold_wait) {
        ASSERT(tier->retired > 0);
        tier->retired--;
        cold_reads_clear(&leader->cold);
        memory_free(leader->proposal);
        memory_free(leader->error);
        memory_free(leader);
    }
}

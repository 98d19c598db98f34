/* The component: one timer drives the check of the marker, a round over the leaders, and the eraser. An append costs it
 * nothing. */
#include "common/base/assert.h"
#include "common/base/memory.h"
#include "common/metadata/restore.h"
#include "common/store/marker.h"
#include "common/tier/backup_state.h"
#include "common/trace/trace.h"
#include "storage-node/tier/tier_private.h"

#include <stdio.h>

#define TIER_ROUND_NS NS_PER_SECOND
#define TIER_VISIT_COST 2
#define MARKER_CHECK_NS (60 * NS_PER_SECOND)
#define CLAIM_EXPIRY_NS (60 * NS_PER_SECOND)
#define CLAIM_STALLED_NS (20 * NS_PER_SECOND)
#define PING_TIMEOUT_NS (45 * NS_PER_SECOND)
#define PING_ADDRESS_SHIFT 31 /* the highest that keeps a token positive */

/* --- the store --- */

struct uuid tier_cluster_id(const struct shard *shard)
{
    struct uuid id;

    /* The first loop writes the id before it publishes an image. */
    return image_offset(shard->image) >= 0 && uuid_parse(string_of(shard->service->cluster_id), &id) == STATUS_OK
               ? id
               : UUID_ZERO;
}

struct store *tier_readable_store(const struct shard *shard)
{
    return shard->tier != NULL && !uuid_is_zero(shard->tier->marker.found) ? shard->service->store : NULL;
}

struct store *tier_store(const struct shard *shard)
{
    return shard->tier != NULL && shard->tier->owns ? tier_readable_store(shard) : NULL;
}

bool tier_may_upload(const struct shard *shard)
{
    const struct tier *tier = shard->tier;

    return tier != NULL && (tier->marker.same || tier_is_guest(&tier->ownership) || !tier_has_claims(shard->image));
}

const char *tier_ownership_problem(const struct shard *shard)
{
    if (shard->tier != NULL && shard->tier->ownership.role == TIER_GUEST) {
        return TIER_GUEST_NOTICE;
    }
    return shard->tier != NULL && shard->tier->claim_expired
               ? "nothing is uploaded, because no controller has renewed the claim to the store for a minute"
               : NULL;
}

/* A copy of the cluster has all confirmations of the original, so only one after this process has registered counts. */
static void tier_follow_ownership(struct tier *tier)
{
    const struct shard *shard = tier->shard;
    const struct broker_image *self = image_broker(shard->image, shard->node_id);
    const struct tier_ownership ownership = tier_ownership_of(shard->image);
    const bool claims = tier_has_claims(shard->image) && !uuid_is_zero(tier_store_id(shard->image));
    const bool confirmed = self != NULL && !shard->replicas.unregistered && self->epoch <= ownership.confirmed_offset;

    if (!claims || shard->replicas.unregistered || ownership.claim.number != tier->ownership.claim.number ||
        ownership.confirmed_offset != tier->ownership.confirmed_offset) { /* all that changes while the store is full */
        tier->claimed_ns = env_now_ns(tier->env);
    }
    if (ownership.claim.number != tier->ownership.claim.number) {
        tier->renewed_ns = env_now_ns(tier->env);
    }
    if (ownership.store_address != tier->ownership.store_address) {
        tier->marker.same = false; /* the controller may now use a store of which this one is a replica */
    }
    tier->ownership = ownership;
    tier->claim_expired = env_now_ns(tier->env) - tier->claimed_ns >= CLAIM_EXPIRY_NS;
    tier->owns = ownership.role == TIER_OWNER && (!claims || (confirmed && !tier->claim_expired));
}

const char *tier_store_problem(const struct shard *shard)
{
    return shard->tier != NULL && shard->tier->marker.problem[0] != '\0' ? shard->tier->marker.problem : NULL;
}

static bool marker_is_verified(const struct tier *tier)
{
    return !tier->stopping && !uuid_is_zero(tier->marker.found) && tier->marker.problem[0] == '\0';
}

bool tier_is_usable(const struct tier *tier)
{
    /* A full store takes no claim, and only deletions make room in it. Unlike an outage, it does not stop the
     * confirmations. */
    return marker_is_verified(tier) && tier->owns &&
           (tier_may_upload(tier->shard) || tier->claimed_ns >= tier->renewed_ns + CLAIM_STALLED_NS);
}

struct store *tier_leader_store(const struct tier *tier)
{
    return tier_is_usable(tier) || (marker_is_verified(tier) && tier_is_guest(&tier->ownership))
               ? tier->shard->service->store
               : NULL;
}

static enum status marker_work(struct store_task *task)
{
    struct tier_marker *marker = CONTAINER_OF(task, struct tier_marker, task);
    enum status status = store_marker_check(task->store, &task->call, marker->cluster, marker->id);

    marker->marked = status == STATUS_OK;
    marker->claimed = false;
    if (marker->marked && marker->claim.number > 0) {
        status = store_claim_find(task->store, &task->call, &marker->claims, marker->claim, &marker->claimed);
    }
    if (status == STATUS_OK && marker->ping_token >= 0) {
        status = store_claim_ping(task->store, &task->call, &marker->claims, marker->claim, marker->ping_token,
                                  &marker->claimed);
    }
    return status;
}

/* Fails a check whose pings have stayed unanswered while the controller went on making claims. */
static enum status marker_review_pings(struct tier *tier, enum status status)
{
    struct tier_marker *marker = &tier->marker;
    const uint64_t now_ns = env_now_ns(tier->env);

    if (status != STATUS_OK || marker->ping_token < 0 || marker->claimed ||
        (now_ns - tier->renewed_ns >= CLAIM_STALLED_NS && !marker->differs)) {
        marker->pinged_ns = 0;
        return status;
    }
    if (marker->pinged_ns == 0) {
        marker->pinged_ns = now_ns;
    }
    /* A replica that lags has the recent claims only now and then, which must not clear the problem. */
    return now_ns - marker->pinged_ns < PING_TIMEOUT_NS && !marker->differs
               ? STATUS_OK
               : store_fail(&marker->task.call, STATUS_NOT_FOUND,
                            "the active controller does not see what is written to %s, which may be a replica of its "
                            "store: compare their remote.storage.* settings",
                            marker->task.store->url);
}

static void marker_done(struct store_task *task, enum status status)
{
    struct tier *tier = CONTAINER_OF(task, struct tier, marker.task);
    struct tier_marker *marker = &tier->marker;
    const bool reports = tier->shard->index == 0;

    if (tier->stopping || !uuid_equal(marker->id, tier_store_id(tier->shard->image))) {
        return;
    }
    status = marker_review_pings(tier, status);
    if (status == STATUS_OK) {
        if (reports && !marker_is_verified(tier)) {
            trace_info("store_available", T_TEXT("store", task->store->url));
        }
        marker->found = marker->id;
        marker->problem[0] = '\0';
        marker->differs = false;
        marker->same |= marker->claimed && marker->address == tier->ownership.store_address;
        marker->failures = marker->same || marker->claim.number == 0 ? 0 : marker->failures + 1;
        marker->due_ns = env_now_ns(tier->env);
        marker->due_ns +=
            marker->failures == 0 ? MARKER_CHECK_NS : store_backoff_ns(marker->failures, env_random(tier->env));
        env_timer_start(tier->env, &tier->timer, 0);
        return;
    }
    if (reports && marker->problem[0] == '\0') {
        trace_error("store_unavailable", T_TEXT("store", task->store->url), T_TEXT("why", task->call.problem));
    }
    if (marker->marked) {
        marker->found = marker->id; /* objects never change, so a copy may be read */
    } else if (status == STATUS_NOT_FOUND) {
        marker->found = UUID_ZERO;
    }
    if (status == STATUS_NOT_FOUND) {
        marker->differs = marker->marked;
        marker->same = false;
    }
    marker->problem_ns = marker->problem[0] != '\0' ? marker->problem_ns : env_now_ns(tier->env);
    (void)snprintf(marker->problem, sizeof(marker->problem), "%s", task->call.problem);
    marker->due_ns = env_now_ns(tier->env) + store_backoff_ns(++marker->failures, env_random(tier->env));
}

/* Another address than the controller's may be another path to the same store, or a replica of it. The token
 * tells the answers for this process, and from that address, from all others. */
static int64_t marker_ping_token(const struct tier *tier)
{
    const struct shard *shard = tier->shard;
    const struct broker_image *self = image_broker(shard->image, shard->node_id);
    const uint32_t address = tier->ownership.store_address;

    return self != NULL && tier->marker.claim.number > 0 && !tier->marker.same && address != 0 &&
                   address != store_address_hash(shard->service->store)
               ? self->epoch ^ ((int64_t)address << PING_ADDRESS_SHIFT)
               : -1;
}

static void marker_check(struct tier *tier)
{
    struct tier_marker *marker = &tier->marker;
    const struct uuid id = tier_store_id(tier->shard->image);
    /* The controller confirms a node with a claim that it has made after the node's registration. */
    const struct store_claim claim =
        tier->owns && tier_has_claims(tier->shard->image) ? tier->ownership.claim : (struct store_claim){0};
    const bool new_claim = !marker->same && claim.number > marker->claim.number;

    if (!uuid_equal(id, marker->found)) {
        marker->found = UUID_ZERO;
    }
    if (tier->stopping || marker->task.running || uuid_is_zero(id) ||
        (uuid_equal(id, marker->id) && !new_claim && env_now_ns(tier->env) < marker->due_ns)) {
        return;
    }
    marker->id = id;
    marker->cluster = tier_cluster_id(tier->shard);
    marker->claims = store_folder_of_claims(marker->cluster, tier_history(tier->shard->image));
    marker->claim = claim;
    marker->address = tier->ownership.store_address;
    marker->ping_token = marker_ping_token(tier);
    store_task_start(&marker->task, tier->env, tier->shard->service->store, ENV_LANE_STORE_READ);
}

void tier_doubt_store(struct tier *tier)
{
    if (marker_is_verified(tier)) {
        tier->marker.due_ns = 0;
        marker_check(tier);
    }
}

void tier_prepare_sweep(const struct tier *tier, struct uuid topic_id, struct sweep *sweep)
{
    const struct image *image = tier->shard->image;
    struct uuid id = tier_cluster_id(tier->shard);

    for (size_t i = 0; !uuid_is_zero(id); id = image_former_cluster_at(image, i++)) {
        buffer_append(&sweep->clusters, &id, sizeof(id));
    }
    id = topic_id;
    for (size_t i = 0; !uuid_is_zero(id); id = tier_former_id_at(image, topic_id, i++)) {
        buffer_append(&sweep->topics, &id, sizeof(id));
    }
    sweep->former_gone = image_old_cluster_is_gone(image);
}

/* --- rounds --- */

static void tier_visit_leaders(struct env_step *step)
{
    struct tier *tier = CONTAINER_OF(step, struct tier, step);
    struct list *link;

    while ((link = list_take_first(&tier->due)) != NULL) {
        list_append(&tier->leaders, link);
        tier_leader_visit(LIST_ENTRY(link, struct tier_leader, link));
        if (env_step_spend(tier->env, step, TIER_VISIT_COST)) {
            return;
        }
    }
}

static void tier_begin_round(void *context)
{
    struct tier *tier = context;
    const struct tier_settings *settings = &tier->settings;
    const uint64_t shortest_ns = settings->upload_ns < settings->check_ns ? settings->upload_ns : settings->check_ns;

    env_timer_start(tier->env, &tier->timer, shortest_ns < TIER_ROUND_NS ? shortest_ns : TIER_ROUND_NS);
    tier_follow_ownership(tier);
    marker_check(tier);
    tier_manifests_trim(tier);
    unreadable_repeat(tier->shard);
    if (tier->eraser != NULL) {
        tier_eraser_visit(tier->eraser);
    }
    if (list_empty(&tier->due) && !list_empty(&tier->leaders)) {
        list_move_all(&tier->due, &tier->leaders);
        env_step_later(tier->env, &tier->step);
    }
}

/* --- monitoring --- */

bool tier_partition_progress(const struct shard *shard, const struct partition *partition,
                             struct tier_progress *progress)
{
    const struct tier_leader *leader = partition_is_tiered(partition) ? tier_leader_find(partition) : NULL;

    if (leader == NULL) {
        return false;
    }
    const int64_t limit_ms = tier_overdue_ms((int64_t)(shard->tier->settings.upload_ns / NS_PER_MS));
    const bool catching_up = shard->tier->gained_ns > 0 &&
                             (int64_t)((env_now_ns(shard->env) - shard->tier->gained_ns) / NS_PER_MS) <= limit_ms;

    *progress = (struct tier_progress){.pending_bytes = -1, .pending_age_ms = -1};
    progress->error = tier_store_problem(shard);
    if (progress->error == NULL && tier_leader_store(shard->tier) == NULL) {
        progress->error = tier_ownership_problem(shard);
    }
    if (progress->error == NULL && leader->generation == shard->tier->ownership.generation) {
        progress->error = leader->error;
    }
    if (partition->state == PARTITION_ONLINE && partition->role.leader) {
        progress->pending_bytes = tier_leader_pending_bytes(leader);
        progress->pending_age_ms = tier_leader_pending_age_ms(leader, true);
        /* Old records are not overdue while a topic that has just been tiered is catching up, nor because the
         * first attempt after a long stop has failed. */
        progress->overdue = tier_leader_pending_age_ms(leader, progress->error != NULL) > limit_ms &&
                            (progress->error != NULL || !catching_up) &&
                            env_now_ns(shard->env) - shard->tier->created_ns > TIER_OVERDUE_MARGIN_MS * NS_PER_MS;
    }
    return true;
}

struct tier_counters tier_read_counters(const struct shard *shard)
{
    struct tier_counters counters = shard->tier != NULL ? shard->tier->counters : (struct tier_counters){0};

    counters.log_restarts = shard->replicas.host.tally.remote_restarts;
    return counters;
}

/* --- life cycle --- */

static uint64_t tier_setting_ns(const struct shard *shard, const char *key)
{
    return (uint64_t)config_int64(shard->service->config, key) * NS_PER_MS;
}

void tier_create(struct shard *shard)
{
    if (shard->service->store == NULL) {
        return;
    }
    struct tier *tier = memory_alloc_zero(1, sizeof(*tier));

    tier->shard = shard;
    tier->env = shard->env;
    tier->created_ns = tier->claimed_ns = env_now_ns(tier->env);
    tier->settings =
        (struct tier_settings){.object_bytes = (uint64_t)config_int64(shard->service->config, "remote.upload.bytes"),
                               .upload_ns = tier_setting_ns(shard, "remote.upload.interval.ms"),
                               .keep_ns = tier_setting_ns(shard, "remote.local.keep.ms"),
                               .check_ns = tier_setting_ns(shard, "remote.log.manager.task.interval.ms"),
                               .orphan_ns = tier_setting_ns(shard, "remote.orphan.interval.ms"),
                               .delete_delay_ms = config_int64(shard->service->config, "remote.delete.delay.ms")};
    tier->marker.task = (struct store_task){.work = marker_work, .done = marker_done, .attempts_max = STORE_ATTEMPTS};
    env_timer_init(&tier->timer, tier_begin_round, tier);
    env_timer_init(&tier->throttle_timer, tier_begin_round, tier);
    list_init(&tier->leaders);
    list_init(&tier->due);
    list_init(&tier->waiting);
    list_init(&tier->step.link);
    tier->step.run = tier_visit_leaders;
    env_hook_init(&tier->waiting_hook, tier_leaders_resume, tier);
    tier_manifests_init(tier);
    tier_proposals_init(tier);
    tier->eraser = shard->index == 0 ? tier_eraser_create(tier) : NULL;
    shard->tier = tier;
}

void tier_on_image(struct shard *shard)
{
    struct tier *tier = shard->tier;

    if (tier == NULL || tier->stopping) {
        return;
    }
    const struct tier_ownership before = tier->ownership;

    tier_follow_ownership(tier);
    const bool changed = tier->ownership.generation != before.generation || tier->ownership.request != before.request;

    if (changed) {
        tier->marker.due_ns = 0; /* a repair may have written it */
    }
    marker_check(tier);
    if (changed || !env_timer_active(&tier->timer)) {
        env_timer_start(tier->env, &tier->timer, 0);
    }
}

void tier_on_partition(struct shard *shard, struct partition *partition, bool opened)
{
    if (shard->tier != NULL && !shard->tier->stopping) {
        tier_leader_update(shard->tier, partition, opened);
    }
}

void tier_stop(struct shard *shard)
{
    struct tier *tier = shard->tier;

    if (tier == NULL) {
        return;
    }
    tier->stopping = true;
    env_timer_stop(tier->env, &tier->timer);
    env_timer_stop(tier->env, &tier->throttle_timer);
    env_step_cancel(&tier->step);
    list_move_all(&tier->leaders, &tier->due);
    while (!list_empty(&tier->leaders)) {
        tier_leader_retire(LIST_ENTRY(list_take_first(&tier->leaders), struct tier_leader, link));
    }
    env_hook_cancel(&tier->waiting_hook);
    tier_proposals_stop(tier);
    store_task_cancel(&tier->marker.task);
    tier_manifests_stop(tier);
    if (tier->eraser != NULL) {
        tier_eraser_stop(tier->eraser);
    }
}

bool tier_idle(const struct shard *shard)
{
    const struct tier *tier = shard->tier;

    return tier == NULL || (!tier->marker.task.running && tier->retired == 0 && tier->proposals.call == NULL &&
                            list_empty(&tier->manifests.loading) &&
                            (tier->eraser == NULL || tier_eraser_idle(tier->eraser)));
}

void tier_destroy(struct shard *shard)
{
    struct tier *tier = shard->tier;

    if (tier != NULL) {
        ASSERT(tier_idle(shard) && tier->working == 0 && list_empty(&tier->leaders));
        tier_eraser_destroy(tier->eraser);
        tier_manifests_deinit(tier);
        memory_free(tier);
        shard->tier = NULL;
    }
}

/* Erases the deleted topics that tier_eraser assigns to this node. Several topics take these steps at once:
 *
 *     expired -> TIER_ERASE -> erasing -> sweep -> pause -> sweep -> TIER_ERASED
 *
 * The second sweep finds the objects of uploads that were in flight when the topic was deleted. Once the tombstone has
 * ended, nothing proves that they may be deleted.
 *
 * The kept copies of a topic that exists take only the first step. Its leaders then erase them. */
#include "common/base/assert.h"
#include "common/base/memory.h"
#include "common/env/agreed_time.h"
#include "common/metadata/restore.h"
#include "common/trace/trace.h"
#include "common/wire/error.h"
#include "storage-node/cluster/controller_link.h"
#include "storage-node/tier/report.h"
#include "storage-node/tier/tier_private.h"
#include "wire/incremental_alter_configs.h"

#include <stdio.h>

#define ERASER_PAUSE_NS (30 * NS_PER_SECOND)
#define ERASER_SWEEPS 2
/* The pauses after a request to the controller. */
#define ERASER_ACCEPTED_NS (100 * NS_PER_MS)
#define ERASER_REFUSED_NS (5 * NS_PER_SECOND)

/* What this process has done for one tombstone. */
struct erasure {
    struct list link;
    struct tier_eraser *eraser;
    struct uuid topic_id;
    uint64_t due_ns;
    uint32_t sweeps; /* that have left nothing */
    uint32_t failures;
    char problem[STORE_PROBLEM_MAX]; /* of the last sweep that has failed; empty: none has */
    bool busy; /* the task or the call is in flight */
    struct store_task task;
    struct sweep sweep;
    struct rpc_call call;
};

struct tier_eraser {
    struct tier *tier;
    struct list erasures; /* the one that was served last is at the end */
    int64_t image_offset; /* at which they were last compared with the tombstones */
    int64_t expires_ms;   /* of the next tombstone that has no erasure yet */
    uint32_t busy;        /* erasures */
    uint32_t busy_max;    /* half of the lane's threads, so that uploads go on */
};

static void eraser_mark_busy(struct erasure *erasure)
{
    ASSERT(!erasure->busy && erasure->eraser->busy < erasure->eraser->busy_max);
    erasure->busy = true;
    erasure->eraser->busy++;
}

/* Ends the step in flight, and begins those that are due. May free the erasure. */
static void eraser_end_step(struct erasure *erasure, uint64_t pause_ns)
{
    struct tier_eraser *eraser = erasure->eraser;

    ASSERT(erasure->busy);
    erasure->due_ns = env_now_ns(eraser->tier->env) + pause_ns;
    erasure->busy = false;
    eraser->busy--;
    tier_eraser_visit(eraser);
}

static void eraser_note_failure(struct erasure *erasure, const char *problem)
{
    if (erasure->problem[0] == '\0') {
        trace_warn("topic_erase_failed", T_UUID("topic_id", erasure->topic_id), T_TEXT("why", problem));
    }
    (void)snprintf(erasure->problem, sizeof(erasure->problem), "%s", problem);
}

static enum status eraser_work(struct store_task *task)
{
    return sweep_topic(&CONTAINER_OF(task, struct erasure, task)->sweep, task->store, &task->call);
}

static void eraser_swept(struct store_task *task, enum status status)
{
    struct erasure *erasure = CONTAINER_OF(task, struct erasure, task);
    const struct tier_eraser *eraser = erasure->eraser;
    uint64_t pause_ns = ERASER_PAUSE_NS;

    eraser->tier->counters.deleted_objects += erasure->sweep.deleted_objects;
    if (status != STATUS_OK && status != STATUS_CLOSED) {
        eraser->tier->counters.delete_failures++;
        eraser_note_failure(erasure, task->call.problem);
        pause_ns = store_backoff_ns(++erasure->failures, env_random(eraser->tier->env));
    } else if (erasure->sweep.former_left) {
        eraser_note_failure(erasure, "a former cluster has objects of the topic: set " RESTORE_GONE_KEY
                                     " when that cluster no longer runs");
    } else if (status == STATUS_OK && ++erasure->sweeps == ERASER_SWEEPS) {
        pause_ns = 0;
    }
    sweep_deinit(&erasure->sweep);
    eraser_end_step(erasure, pause_ns);
}

/* The image shows the outcome. */
static void eraser_answered(struct rpc_call *call)
{
    struct erasure *erasure = call->context;
    const bool accepted = call->status == STATUS_OK && tier_change_error(call->response) == ERROR_NONE;

    rpc_call_deinit(call);
    eraser_end_step(erasure, accepted ? ERASER_ACCEPTED_NS : ERASER_REFUSED_NS);
}

static void eraser_send(struct tier_eraser *eraser, struct erasure *erasure, enum tier_operation operation)
{
    struct rpc_client *client = controller_link_client(eraser->tier->shard->service->link);
    struct tier_change change = tier_change_of(operation, erasure->topic_id);
    struct incremental_alter_configs_request request;

    if (client != NULL &&
        rpc_client_version(client, API_INCREMENTAL_ALTER_CONFIGS, TIER_REQUEST_VERSION) == TIER_REQUEST_VERSION) {
        eraser_mark_busy(erasure);
        tier_change_request(&request, &change);
        rpc_call_init(&erasure->call, eraser_answered, erasure);
        rpc_client_call(client, &erasure->call, API_INCREMENTAL_ALTER_CONFIGS, TIER_REQUEST_VERSION, &request,
                        TIER_CALL_TIMEOUT_MS);
    }
}

/* Finds the tombstone, or describes the kept copies of a topic as one that is not erasing. */
static bool eraser_find(const struct image *image, struct uuid topic_id, struct tier_tombstone *tombstone)
{
    if (tier_tombstone_find(image, topic_id, tombstone)) {
        return true;
    }
    tombstone->topic_id = topic_id;
    tombstone->expires_ms = tier_kept_copies_expiry(image, topic_id);
    return tombstone->expires_ms >= 0;
}

static void eraser_begin_step(struct tier_eraser *eraser, struct erasure *erasure)
{
    struct tier *tier = eraser->tier;
    struct tier_tombstone tombstone;

    if (!eraser_find(tier->shard->image, erasure->topic_id, &tombstone)) {
        return;
    }
    if (!tombstone.erasing || erasure->sweeps >= ERASER_SWEEPS) {
        eraser_send(eraser, erasure, tombstone.erasing ? TIER_ERASED : TIER_ERASE);
    } else if (tier_is_usable(tier) && tier->ownership.grace_ms == 0) {
        eraser_mark_busy(erasure);
        erasure->task = (struct store_task){.work = eraser_work, .done = eraser_swept, .attempts_max = STORE_ATTEMPTS};
        erasure->sweep = (struct sweep){0};
        tier_prepare_sweep(tier, erasure->topic_id, &erasure->sweep);
        store_task_start(&erasure->task, tier->env, tier_store(tier->shard), ENV_LANE_STORE_WRITE);
    }
}

static const struct erasure *erasure_of(const struct tier_eraser *eraser, struct uuid topic_id)
{
    LIST_EACH(link, &eraser->erasures)
    {
        if (uuid_equal(LIST_ENTRY(link, struct erasure, link)->topic_id, topic_id)) {
            return LIST_ENTRY(link, struct erasure, link);
        }
    }
    return NULL;
}

/* Makes `erasures` those of this node's tombstones that have expired or are erasing. */
static void eraser_follow_image(struct tier_eraser *eraser, int64_t now_ms)
{
    const struct shard *shard = eraser->tier->shard;
    struct tier_tombstone tombstone;
    struct uuid id;
    struct list known;
    struct list *link;

    eraser->image_offset = image_offset(shard->image);
    list_init(&known);
    list_move_all(&known, &eraser->erasures);
    while ((link = list_take_first(&known)) != NULL) {
        struct erasure *erasure = LIST_ENTRY(link, struct erasure, link);

        if (eraser_find(shard->image, erasure->topic_id, &tombstone) &&
            (tombstone.erasing || tombstone.expires_ms <= now_ms) &&
            tier_eraser(shard->image, erasure->topic_id) == shard->node_id) {
            list_append(&eraser->erasures, link);
        } else if (erasure->busy) {
            /* It is compared again before it can take another step. */
            list_append(&eraser->erasures, link);
            eraser->image_offset = -1;
        } else {
            memory_free(erasure);
        }
    }
    eraser->expires_ms = INT64_MAX;
    for (size_t i = 0; !uuid_is_zero(id = tier_used_at(shard->image, i)); i++) {
        if (!eraser_find(shard->image, id, &tombstone)) {
            continue;
        }
        if (!tombstone.erasing && tombstone.expires_ms > now_ms) {
            eraser->expires_ms = tombstone.expires_ms < eraser->expires_ms ? tombstone.expires_ms : eraser->expires_ms;
        } else if (tier_eraser(shard->image, tombstone.topic_id) == shard->node_id &&
                   erasure_of(eraser, tombstone.topic_id) == NULL) {
            struct erasure *erasure = memory_alloc_zero(1, sizeof(*erasure));

            erasure->eraser = eraser;
            erasure->topic_id = tombstone.topic_id;
            list_append(&eraser->erasures, &erasure->link);
        }
    }
}

void tier_eraser_visit(struct tier_eraser *eraser)
{
    const struct tier *tier = eraser->tier;
    const struct image *image = tier->shard->image;
    const int64_t now_ms = env_earliest_ms(tier->env);

    if (tier->stopping || eraser->busy == eraser->busy_max || tier->shard->replicas.unregistered ||
        image_deletion_is_paused(image)) {
        return;
    }
    if (image_offset(image) != eraser->image_offset || now_ms >= eraser->expires_ms) {
        eraser_follow_image(eraser, now_ms);
    }
    struct list served;

    list_init(&served);
    for (struct list *link = eraser->erasures.next; link != &eraser->erasures && eraser->busy < eraser->busy_max;) {
        struct erasure *erasure = LIST_ENTRY(link, struct erasure, link);

        link = link->next;
        if (!erasure->busy && env_now_ns(tier->env) >= erasure->due_ns) {
            list_remove(&erasure->link);
            list_append(&served, &erasure->link);
            eraser_begin_step(eraser, erasure);
        }
    }
    list_move_all(&eraser->erasures, &served);
}

/* Why no node may erase anything; NULL: they may. */
static const char *erasure_obstacle(const struct image *image)
{
    const struct tier_ownership ownership = tier_ownership_of(image);

    if (ownership.role == TIER_GUEST) {
        return TIER_GUEST_NOTICE;
    }
    if (image_deletion_is_paused(image)) {
        return RESTORE_PAUSE_NOTICE;
    }
    return ownership.grace_ms != 0 ? "the grace period after millrace store claim has not ended" : NULL;
}

enum tier_erasure tier_report_erasure(const struct shard *shard, struct uuid topic_id, const char **why)
{
    const struct erasure *erasure = shard->tier != NULL ? erasure_of(shard->tier->eraser, topic_id) : NULL;
    struct tier_tombstone tombstone;

    if (!tier_was_used(shard->image, topic_id)) {
        return TIER_ERASURE_NEEDLESS;
    }
    if (!tier_tombstone_find(shard->image, topic_id, &tombstone) || !tombstone.erasing) {
        return TIER_ERASURE_WAITING; /* for the metadata that has the purge */
    }
    /* The second sweep only looks for uploads that were in flight. */
    if (erasure != NULL && erasure->sweeps > 0) {
        return TIER_ERASURE_DONE;
    }
    *why = erasure_obstacle(shard->image);
    if (*why != NULL) {
        return TIER_ERASURE_BLOCKED;
    }
    if (erasure == NULL) {
        return TIER_ERASURE_WAITING;
    }
    *why = erasure->problem[0] != '\0' ? erasure->problem : tier_store_problem(shard);
    *why = *why != NULL ? *why : tier_ownership_problem(shard);
    if (*why != NULL) {
        return TIER_ERASURE_FAILING;
    }
    return erasure->eraser->busy > 0 ? TIER_ERASURE_WORKING : TIER_ERASURE_WAITING;
}

struct tier_eraser *tier_eraser_create(struct tier *tier)
{
    struct tier_eraser *eraser = memory_alloc_zero(1, sizeof(*eraser));

    eraser->tier = tier;
    eraser->busy_max =
        ((uint32_t)config_int32(tier->shard->service->config, "remote.log.manager.copier.thread.pool.size") + 1) / 2;
    list_init(&eraser->erasures);
    return eraser;
}

void tier_eraser_stop(struct tier_eraser *eraser)
{
    LIST_EACH(link, &eraser->erasures)
    {
        store_task_cancel(&LIST_ENTRY(link, struct erasure, link)->task);
    }
}

bool tier_eraser_idle(const struct tier_eraser *eraser)
{
    return eraser->busy == 0;
}

void tier_eraser_destroy(struct tier_eraser *eraser)
{
    struct list *link;

    ASSERT(eraser == NULL || tier_eraser_idle(eraser));
    while (eraser != NULL && (link = list_take_first(&eraser->erasures)) != NULL) {
        memory_free(LIST_ENTRY(link, struct erasure, link));
    }
    memory_free(eraser);
}

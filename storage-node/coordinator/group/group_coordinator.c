/* The core of the group coordinator: its callbacks for the coordinator runtime, the group timer and the requests of the
 * classic protocol. Each event runs a group's rules in a step, whose effects group_step_end carries out. */
#include "storage-node/coordinator/group/copied_offsets.h"
#include "storage-node/coordinator/group/group_coordinator_private.h"

#include "common/base/assert.h"
#include "common/base/memory.h"
#include "common/base/threshold.h"
#include "common/env/agreed_time.h"
#include "common/wire/error.h"
#include "storage-node/coordinator/group/baseline_writes.h"
#include "storage-node/coordinator/group/group_write.h"
#include "storage-node/coordinator/group/share_state_job.h"

/* --- callbacks of the coordinator runtime --- */

static void *groups_create(void *context)
{
    struct group_service *service = context;
    struct group_coordinator *groups = memory_alloc_zero(1, sizeof(*groups));

    groups->service = service;
    groups->serial = ++service->serials;
    group_table_init(&groups->table, &service->limits);
    pending_offsets_init(&groups->pending);
    map_init(&groups->deleted_topics);
    list_init(&groups->share_jobs);
    return groups;
}

static void groups_replay(void *machine, const struct record *record, bool live)
{
    struct group_coordinator *groups = machine;

    pending_offsets_apply_tombstone(&groups->pending, record);
    group_table_replay(&groups->table, record, live);
}

/* Offsets committed in a transaction wait in pending_offsets.h until a commit marker moves them to the group table or
 * an abort marker discards them. */
static void groups_replay_pending(void *machine, int64_t producer_id, const struct record *record)
{
    pending_offsets_add(&((struct group_coordinator *)machine)->pending, producer_id, record);
}

/* Transactions hold only offsets, which are replayed alike during and after loading. */
static void replay_now(void *context, const struct record *record)
{
    group_table_replay(context, record, false);
}

static void groups_replay_end(void *machine, int64_t producer_id, bool commit)
{
    struct group_coordinator *groups = machine;

    pending_offsets_end(&groups->pending, producer_id, commit ? replay_now : NULL, &groups->table);
}

static void groups_loaded(void *machine, uint64_t now_ns)
{
    struct group_coordinator *groups = machine;
    const struct group_step step = {.now_ms = (int64_t)(now_ns / NS_PER_MS),
                                    .consumer = &groups->service->consumer,
                                    .share = &groups->service->share,
                                    .streams = &groups->service->streams};

    group_table_begin(&groups->table, &step);
}

static void groups_destroy(void *machine)
{
    struct group_coordinator *groups = machine;

    group_table_deinit(&groups->table);
    pending_offsets_deinit(&groups->pending);
    memory_free(groups);
}

static void groups_tick(void *context);

static void groups_arm(struct group_coordinator *groups)
{
    const int64_t now_ms = (int64_t)(env_now_ns(groups->service->env) / NS_PER_MS);
    int64_t at_ms;

    if (groups->left || group_table_next(&groups->table, &at_ms) == NULL) {
        env_timer_stop(groups->service->env, &groups->timer);
        return;
    }
    /* Add a millisecond, because deadlines and `now_ms` are rounded down and a timeout must not fire early. */
    env_timer_start(groups->service->env, &groups->timer,
                    at_ms >= now_ms ? (uint64_t)(at_ms - now_ms + 1) * NS_PER_MS : 0);
}

static void groups_serve(void *machine, struct coordinator *coordinator)
{
    struct group_coordinator *groups = machine;

    groups->coordinator = coordinator;
    env_timer_init(&groups->timer, groups_tick, groups);
    groups_arm(groups);
    group_expiry_start(groups);
}

void group_step_begin(const struct group_coordinator *groups, struct group_step *step)
{
    struct env *env = groups->service->env;
    const uint64_t unique[2] = {env_random(env), env_random(env)};

    *step = (struct group_step){.now_ms = (int64_t)(env_now_ns(env) / NS_PER_MS),
                                .wall_ms = env_latest_ms(env),
                                .image = *groups->service->image,
                                .consumer = &groups->service->consumer,
                                .share = &groups->service->share,
                                .streams = &groups->service->streams};
    memcpy(step->unique.data, unique, sizeof(step->unique.data));
    list_init(&step->answered);
}

static void service_answer(void *context)
{
    struct group_service *service = context;
    struct list *link;

    while ((link = list_take_first(&service->answered)) != NULL) {
        struct group_wait *wait = LIST_ENTRY(link, struct group_wait, link);

        wait->answered(wait);
    }
}

void group_respond_later(struct group_service *service, struct list *answered)
{
    if (!list_empty(answered)) {
        list_move_all(&service->answered, answered);
        env_at_turn_end(service->env, &service->response_hook);
    }
}

void group_respond(struct group_service *service, struct group_wait *wait)
{
    list_append(&service->answered, &wait->link);
    env_at_turn_end(service->env, &service->response_hook);
}

static void groups_leave(void *machine)
{
    struct group_coordinator *groups = machine;
    struct group_step step;
    struct group *group;
    size_t at = 0;

    groups->left = true;
    group_expiry_stop(groups);
    share_jobs_abandon(groups);
    env_timer_stop(groups->service->env, &groups->timer);
    group_step_begin(groups, &step);
    while ((group = map_next(&groups->table.groups, &at)) != NULL) {
        if (group->ops->abandon != NULL) {
            group->ops->abandon(group->state, ERROR_NOT_COORDINATOR, &step);
        }
    }
    group_respond_later(groups->service, &step.answered);
}

static const struct coordinator_kind GROUP_KIND = {
    .topic = GROUP_TOPIC,
    .create = groups_create,
    .replay = groups_replay,
    .replay_pending = groups_replay_pending,
    .replay_end = groups_replay_end,
    .loaded = groups_loaded,
    .serve = groups_serve,
    .leave = groups_leave,
    .destroy = groups_destroy,
};

/* --- steps --- */

void group_step_end(struct group_coordinator *groups, struct group *group, struct group_step *step)
{
    if (group != NULL) {
        if (step->store || (group->ops->write != NULL && group->ops->is_dirty(group->state))) {
            group_baselines_on_members(groups, group);
        }
        if (step->store) {
            group_store_classic(groups, group);
        }
        group_maybe_downgrade(groups, group, step);
        if (group->ops->write != NULL) {
            group_store_changes(groups, group, &step->answered);
        }
        group_table_schedule(&groups->table, group);
        groups_arm(groups);
    }
    group_respond_later(groups->service, &step->answered);
}

/* The most groups whose deadlines are handled in one loop iteration; the rest wait for the next. */
#define TICKS_PER_TURN THRESHOLD("groups.ticks_per_turn", 64, 1, 2)

static void groups_tick(void *context)
{
    struct group_coordinator *groups = context;
    struct group_step step;

    for (int i = 0; i < TICKS_PER_TURN; i++) {
        int64_t at_ms = 0;
        struct group *group = group_table_next(&groups->table, &at_ms);

        group_step_begin(groups, &step);
        if (group == NULL || at_ms > step.now_ms) {
            break;
        }
        if (group_status(group).next_ms <= step.now_ms) {
            group->ops->tick(group->state, &step);
        }
        group_step_end(groups, group, &step);
    }
    groups_arm(groups);
}

/* --- requests --- */

int16_t group_check_heartbeat(const struct group *group, const struct group_ops *ops, int32_t member_epoch,
                              bool upgradable, const struct image *image)
{
    if (group != NULL && group->dead) {
        return ERROR_COORDINATOR_NOT_AVAILABLE;
    }
    if (group_as(group, ops) != NULL) {
        return ERROR_NONE;
    }
    if (group != NULL && group->ops->exclusive) {
        return ERROR_GROUP_ID_NOT_FOUND;
    }
    if (group != NULL && !upgradable && !group_status(group).empty) {
        return ERROR_GROUP_ID_NOT_FOUND;
    }
    if (member_epoch != MEMBER_EPOCH_JOIN) {
        return copied_offsets_stranger_error(image);
    }
    return ERROR_NONE;
}

/* The error for a JoinGroup that does not reach the rules of a group. `group` may be NULL. */
static int16_t join_error(const struct group_service *service, const struct group *group,
                          const struct join_group_request *request)
{
    if (request->session_timeout_ms < service->limits.session_timeout_min_ms ||
        request->session_timeout_ms > service->limits.session_timeout_max_ms) {
        return ERROR_INVALID_SESSION_TIMEOUT;
    }
    if (group == NULL) {
        return request->member_id.size > 0 ? ERROR_UNKNOWN_MEMBER_ID : ERROR_NONE;
    }
    if (group->ops == &CLASSIC_GROUP_OPS || (group_status(group).empty && !group->ops->exclusive)) {
        return ERROR_NONE;
    }
    /* A classic member among members of another protocol needs a migration policy that allows mixed groups. */
    return group->ops->join != NULL && (service->upgrades || service->downgrades) ? ERROR_NONE
                                                                                  : ERROR_INCONSISTENT_GROUP_PROTOCOL;
}

void group_coordinator_join(struct group_coordinator *groups, const struct join_group_request *request,
                            const struct group_client *client, struct group_wait *wait)
{
    struct group *group = group_table_find(&groups->table, request->group_id);
    const int16_t error = join_error(groups->service, group, request);
    struct group_step step;

    if (error != ERROR_NONE) {
        list_init(&step.answered);
        classic_refuse_join(wait, request->member_id, error, &step);
        group_respond_later(groups->service, &step.answered);
        return;
    }
    group_step_begin(groups, &step);
    group = group_table_make(&groups->table, request->group_id, step.wall_ms);
    if (group->dead) {
        classic_refuse_join(wait, request->member_id, ERROR_COORDINATOR_NOT_AVAILABLE, &step);
    } else {
        if (group->ops != &CLASSIC_GROUP_OPS && group_status(group).empty) {
            group_convert_empty(groups, group, &CLASSIC_GROUP_OPS, step.wall_ms);
        }
        group->ops->join(group->state, request, client, wait, &step);
    }
    group_step_end(groups, group, &step);
}

/* The error for a SyncGroup, Heartbeat or LeaveGroup that does not reach the rules of a group. `group` may be NULL. A
 * consumer group that is being deleted responds by its rules, as any empty one does: the member is unknown. */
static int16_t member_request_error(const struct group *group)
{
    if (group != NULL && group->dead && group->ops != &CONSUMER_GROUP_OPS) {
        return ERROR_COORDINATOR_NOT_AVAILABLE;
    }
    return group != NULL && group->ops->join != NULL ? ERROR_NONE : ERROR_UNKNOWN_MEMBER_ID;
}

void group_coordinator_sync(struct group_coordinator *groups, const struct sync_group_request *request,
                            struct group_wait *wait)
{
    struct group *group = group_table_find(&groups->table, request->group_id);
    const int16_t error = member_request_error(group);
    struct group_step step;

    group_step_begin(groups, &step);
    if (error == ERROR_NONE) {
        group->ops->sync(group->state, request, wait, &step);
    } else {
        ((struct sync_group_response *)wait->response)->error_code = error;
        group_step_respond(&step, wait);
    }
    group_step_end(groups, group, &step);
}

int16_t group_coordinator_heartbeat(struct group_coordinator *groups, const struct heartbeat_request *request)
{
    struct group *group = group_table_find(&groups->table, request->group_id);
    const struct group_step step = {.now_ms = (int64_t)(env_now_ns(groups->service->env) / NS_PER_MS)};
    const int16_t error = member_request_error(group);

    /* A heartbeat only postpones the member's deadline, so there are no effects for group_step_end. */
    return error == ERROR_NONE ? group->ops->heartbeat(group->state, request, &step) : error;
}

void group_coordinator_leave(struct group_coordinator *groups, const struct leave_group_request *request,
                             struct group_wait *wait)
{
    struct group *group = group_table_find(&groups->table, request->group_id);
    struct leave_group_response *response = wait->response;
    const int16_t error = member_request_error(group);
    struct group_step step;

    group_step_begin(groups, &step);
    group_step_respond(&step, wait);
    if (error == ERROR_NONE) {
        wait->error_code = &response->error_code;
        group->ops->leave(group->state, request, response, wait->arena, &step);
    } else if (error == ERROR_UNKNOWN_MEMBER_ID) {
        classic_refuse_leave(request, response, wait->arena);
    } else {
        response->error_code = error;
    }
    group_step_end(groups, group, &step);
}

/* --- the coordinators of a loop --- */

void group_service_init(struct group_service *service, const struct config *config, struct env *env,
                        struct replica_set *replicas, struct image *const *image,
                        struct share_state_client *share_state)
{
    service->share_state = share_state;
    service->env = env;
    service->limits =
        (struct classic_limits){.size_max = config_int32(config, "group.max.size"),
                                .initial_delay_ms = config_int32(config, "group.initial.rebalance.delay.ms"),
                                .session_timeout_min_ms = config_int32(config, "group.min.session.timeout.ms"),
                                .session_timeout_max_ms = config_int32(config, "group.max.session.timeout.ms")};
    group_service_init_settings(service, config);
    service->image = image;
    service->config = config;
    service->keeps_baselines = false;
    service->retention_ms = (int64_t)config_int32(config, "offsets.retention.minutes") * 60 * 1000;
    service->expiry_interval_ns = (uint64_t)config_int64(config, "offsets.retention.check.interval.ms") * NS_PER_MS;
    service->offset_metadata_max = config_int32(config, "offset.metadata.max.bytes");
    list_init(&service->answered);
    env_hook_init(&service->response_hook, service_answer, service);
    coordinators_init(&service->coordinators, &GROUP_KIND, env, replicas, service,
                      (uint64_t)config_int32(config, "offsets.commit.timeout.ms") * NS_PER_MS);
}

void group_service_stop(struct group_service *service)
{
    coordinators_stop(&service->coordinators);
}

bool group_service_idle(const struct group_service *service)
{
    return service->coordinators.jobs == 0 && service->pattern_jobs == 0 && list_empty(&service->answered);
}

void group_service_deinit(struct group_service *service)
{
    ASSERT(list_empty(&service->answered));
    coordinators_deinit(&service->coordinators);
}

void group_service_on_role_change(struct group_service *service, const struct partition *partition)
{
    coordinators_on_role_change(&service->coordinators, partition);
}

void group_service_on_image(struct group_service *service)
{
    struct group_coordinator *groups;
    bool loading = false;
    size_t at = 0;

    if (service->keeps_baselines || !image_has_safe_defaults(*service->image)) {
        return;
    }
    service->keeps_baselines = true;
    while ((groups = group_service_next(service, &at, &loading)) != NULL) {
        group_expiry_hasten(groups);
    }
}

int16_t group_coordinator_find(struct group_service *service, struct uuid topic_id, int32_t partition,
                               struct group_coordinator **coordinator)
{
    void *machine = NULL;
    const int16_t error = coordinators_find(&service->coordinators, topic_id, partition, &machine);

    *coordinator = machine;
    return error;
}

struct group_coordinator *group_service_next(const struct group_service *service, size_t *at, bool *loading)
{
    return coordinators_next(&service->coordinators, at, loading);
}

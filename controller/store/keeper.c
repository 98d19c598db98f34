/* See keeper.h. A timer compares the metadata with what has been done, and starts one job at a time. */
#include "controller/store/keeper.h"

#include "common/base/memory.h"
#include "common/metadata/acls.h"
#include "common/store/marker.h"
#include "common/store/task.h"
#include "common/tier/stored.h"
#include "common/trace/trace.h"
#include "controller/machine/machine.h"
#include "controller/store/backups.h"
#include "controller/store/copy_lookup.h"
#include "controller/store/former_watch.h"
#include "controller/store/owner.h"

#define KEEPER_TICK_NS (100 * NS_PER_MS)
#define KEEPER_WATCH_NS (4 * NS_PER_SECOND)
/* A change by an administrator is backed up after this part of the interval. */
#define KEEPER_EARLY_DIVISOR 10

struct store_keeper {
    struct machine *machine;
    struct store *store;
    struct uuid cluster_id;
    uint64_t interval_ns;
    struct store_owner *owner;
    struct env_timer timer;
    uint32_t failures; /* in a row */

    /* The job in flight, and what its worker uses. */
    struct store_task task;
    struct uuid marker;
    struct backup backup;
    uint64_t random;
    uint64_t started_ns;
    bool erasing; /* the backup job also erases the former clusters */
    enum status cleanup; /* of the deletions that follow a backup */
    struct copy_lookup lookup;
    struct image *watched;
    struct machine_write write;
    bool writing;

    struct uuid proposed; /* the id for a new marker; kept for the next attempt, so that failures leave one object */
    struct uuid verified; /* the marker that was last read ... */
    uint64_t verified_ns; /* ... and when */
    struct uuid missing;  /* a recorded marker that the store lacks */
    char marker_error[STORE_PROBLEM_MAX];

    struct image *saved;  /* of the last backup while this controller is active; NULL: none */
    uint64_t saved_ns;    /* when that began; without one, the last moment at which the controller was not active */
    uint64_t compared_ns; /* when `saved` was last compared with the metadata */
    bool erased;
    uint64_t backup_failures;
    char backup_error[STORE_PROBLEM_MAX];
    char cleanup_error[STORE_PROBLEM_MAX];

    struct former_watch watch;
    uint64_t watch_due_ns;

    uint64_t lookup_due_ns;
    uint32_t lookup_failures;
    char lookup_error[STORE_PROBLEM_MAX];

    void (*stopped)(void *context);
    void *stopped_context;
    int stopping; /* how many of the job and the owner have yet to end */
};

static uint64_t keeper_now(const struct store_keeper *keeper)
{
    return env_now_ns(keeper->machine->env);
}

static void keeper_part_stopped(void *context)
{
    struct store_keeper *keeper = context;

    if (--keeper->stopping == 0) {
        keeper->stopped(keeper->stopped_context);
    }
}

static uint64_t keeper_back_off(const struct store_keeper *keeper, uint32_t *failures)
{
    return store_backoff_ns(++*failures, env_random(keeper->machine->env));
}

/* Ends a job: plans the next tick, or completes the stop. */
static void keeper_rest(struct store_keeper *keeper, enum status status)
{
    if (keeper->stopped != NULL) {
        keeper_part_stopped(keeper);
        return;
    }
    if (status == STATUS_OK && keeper->backup_error[0] == '\0') {
        keeper->failures = 0;
    }
    env_timer_start(keeper->machine->env, &keeper->timer,
                    status == STATUS_OK ? KEEPER_TICK_NS : keeper_back_off(keeper, &keeper->failures));
}

/* Keeps the job's problem in `error`, or empties that. Returns true for the first failure after a success. */
static bool keeper_note(const struct store_keeper *keeper, char error[STORE_PROBLEM_MAX], enum status status)
{
    const bool first = error[0] == '\0';

    if (status == STATUS_OK || status == STATUS_CLOSED) {
        error[0] = '\0';
        return false;
    }
    memcpy(error, keeper->task.call.problem, STORE_PROBLEM_MAX);
    return first;
}

static void keeper_start(struct store_keeper *keeper, enum status (*work)(struct store_task *task),
                         void (*done)(struct store_task *task, enum status status))
{
    /* One attempt: the next tick decides again, on newer metadata. */
    keeper->task = (struct store_task){.work = work, .done = done, .attempts_max = 1};
    keeper->started_ns = keeper_now(keeper);
    store_task_start(&keeper->task, keeper->machine->env, keeper->store, ENV_LANE_STORE_WRITE);
}

static void keeper_recorded(struct machine_write *write, enum status status)
{
    struct store_keeper *keeper = write->context;

    keeper->writing = false;
    keeper_rest(keeper, status);
}

/* Ends a job by committing the records that `decide` adds, if the controller is still active. */
static void keeper_decide(struct store_keeper *keeper,
                          void (*decide)(struct store_keeper *keeper, const struct decision *decision))
{
    struct record_list records = {0};
    struct decision decision;
    struct arena arena;

    arena_init(&arena, SIZE_MAX / 2);
    if (machine_is_active(keeper->machine)) {
        machine_begin(keeper->machine, &arena, &records, &decision);
        decide(keeper, &decision);
    }
    if (records.count > 0) {
        keeper->writing = true;
        keeper->write = (struct machine_write){.done = keeper_recorded, .context = keeper};
        machine_propose(keeper->machine, &decision, &keeper->write);
    } else {
        keeper_rest(keeper, STATUS_OK);
    }
    arena_deinit(&arena);
}

/* --- the marker --- */

static void marker_note(struct store_keeper *keeper, enum status status)
{
    keeper->verified = status == STATUS_OK ? keeper->marker : UUID_ZERO;
    keeper->verified_ns = keeper_now(keeper);
    if (keeper_note(keeper, keeper->marker_error, status)) {
        trace_error("store_unusable", T_TEXT("store", keeper->store->url), T_TEXT("why", keeper->marker_error));
    }
}

static enum status marker_check_work(struct store_task *task)
{
    const struct store_keeper *keeper = CONTAINER_OF(task, struct store_keeper, task);

    return store_marker_check(task->store, &task->call, keeper->cluster_id, keeper->marker);
}

static void marker_checked(struct store_task *task, enum status status)
{
    struct store_keeper *keeper = CONTAINER_OF(task, struct store_keeper, task);

    keeper->missing = status == STATUS_NOT_FOUND ? keeper->marker : UUID_ZERO;
    marker_note(keeper, status);
    keeper_rest(keeper, status);
}

/* A cluster may change to another store as long as no topic depends on the recorded one. */
static bool marker_is_wanted(const struct store_keeper *keeper, const struct image *image)
{
    const struct uuid id = tier_store_id(image);

    return machine_is_active(keeper->machine) &&
           (uuid_is_zero(id) || (uuid_equal(id, keeper->missing) && !tier_store_is_needed(image)));
}

static enum status marker_write_work(struct store_task *task)
{
    const struct store_keeper *keeper = CONTAINER_OF(task, struct store_keeper, task);

    return store_marker_write(task->store, &task->call, keeper->cluster_id, keeper->marker);
}

static void marker_decide(struct store_keeper *keeper, const struct decision *decision)
{
    trace_info("store_marker_written", T_TEXT("store", keeper->store->url), T_UUID("id", keeper->marker));
    tier_store_id_store(decision->records, decision->image, keeper->marker);
    keeper->proposed = UUID_ZERO; /* an id that may have been recorded is never written again */
}

static void marker_written(struct store_task *task, enum status status)
{
    struct store_keeper *keeper = CONTAINER_OF(task, struct store_keeper, task);

    marker_note(keeper, status);
    if (status != STATUS_OK || !marker_is_wanted(keeper, machine_newest(keeper->machine))) {
        keeper->missing = UUID_ZERO;
        keeper_rest(keeper, status);
        return;
    }
    keeper_decide(keeper, marker_decide);
}

static uint64_t keeper_random(void *env)
{
    return env_random(env);
}

static void marker_write(struct store_keeper *keeper)
{
    if (uuid_is_zero(keeper->proposed)) {
        keeper->proposed = uuid_random(keeper_random, keeper->machine->env);
    }
    keeper->marker = keeper->proposed;
    keeper_start(keeper, marker_write_work, marker_written);
}

/* --- backups --- */

static void note_topic(void *changed, const struct topic_image *topic)
{
    (void)topic;
    *(bool *)changed = true;
}

static void note_config(void *changed, enum config_resource type, struct string resource)
{
    *(bool *)changed |= type == CONFIG_TOPIC || type == CONFIG_GROUP || (type == CONFIG_BROKER && resource.size == 0);
}

static void ignore_partition(void *changed, const struct topic_image *topic, int32_t partition)
{
    (void)changed;
    (void)topic;
    (void)partition;
}

static void ignore_broker(void *changed, int32_t id)
{
    (void)changed;
    (void)id;
}

/* Leaders and pointers change all the time, and a restore does not depend on them. */
static bool administration_differs(const struct image *before, const struct image *after)
{
    static const struct image_changes changes = {.topic_added = note_topic,
                                                 .topic_removed = note_topic,
                                                 .partition_changed = ignore_partition,
                                                 .config_changed = note_config,
                                                 .broker_changed = ignore_broker};
    bool changed = image_partition_count(before) != image_partition_count(after) ||
                   image_broker_count(before) != image_broker_count(after) ||
                   image_old_cluster_is_gone(before) != image_old_cluster_is_gone(after) ||
                   tier_backup_is_default(before) != tier_backup_is_default(after) ||
                   image_credential_count(before) != image_credential_count(after) ||
                   image_acls(before) != image_acls(after) || !uuid_equal(tier_store_id(before), tier_store_id(after));

    image_compare(before, after, &changes, &changed);
    return changed;
}

static bool backup_is_due(struct store_keeper *keeper)
{
    const struct image *image = keeper->machine->image;
    const uint64_t now_ns = keeper_now(keeper);

    /* Until a restore has ended the cluster has no copies of its own, and is better restored from its origin again. */
    if (!store_owner_is_confirmed(keeper->owner) || image_restore_is_pending(image)) {
        return false;
    }
    if (keeper->saved == NULL || keeper->backup_error[0] != '\0' || now_ns - keeper->saved_ns >= keeper->interval_ns ||
        tier_backup_state_of(image).request_offset > image_offset(keeper->saved) ||
        tier_ownership_of(keeper->saved).generation != tier_ownership_of(image).generation) {
        return true;
    }
    if (now_ns - keeper->compared_ns < keeper->interval_ns / KEEPER_EARLY_DIVISOR) {
        return false;
    }
    keeper->compared_ns = now_ns;
    return administration_differs(keeper->saved, image);
}

static enum status backup_clean_up(struct store_task *task)
{
    const struct store_keeper *keeper = CONTAINER_OF(task, struct store_keeper, task);
    enum status status = store_backup_prune(task->store, &task->call, &keeper->backup);

    for (size_t i = 0; keeper->erasing && status == STATUS_OK; i++) {
        const struct uuid former = image_former_cluster_at(keeper->backup.image, i);

        if (uuid_is_zero(former)) {
            break;
        }
        if (!uuid_equal(former, keeper->cluster_id)) {
            status = store_backup_erase_cluster(task->store, &task->call, keeper->backup.image, former);
        }
    }
    return status;
}

/* A failed deletion does not fail the backup: each repetition would store one more that cannot be deleted. */
static enum status backup_work(struct store_task *task)
{
    struct store_keeper *keeper = CONTAINER_OF(task, struct store_keeper, task);
    const enum status status = store_backup_save(task->store, &task->call, &keeper->backup, keeper->random);

    keeper->cleanup = status == STATUS_OK ? backup_clean_up(task) : status;
    return status;
}

static void backup_done(struct store_task *task, enum status status)
{
    struct store_keeper *keeper = CONTAINER_OF(task, struct store_keeper, task);

    if (keeper_note(keeper, keeper->backup_error, status)) {
        trace_error("store_backup_failed", T_TEXT("why", keeper->backup_error));
    }
    if (status == STATUS_OK) {
        image_unref(keeper->saved);
        keeper->saved = keeper->backup.image;
        keeper->saved_ns = keeper->compared_ns = keeper->started_ns;
        keeper->erased = keeper->erased || (keeper->erasing && keeper->cleanup == STATUS_OK);
        if (keeper_note(keeper, keeper->cleanup_error, keeper->cleanup)) {
            trace_warn("backup_cleanup_failed", T_TEXT("why", keeper->cleanup_error));
        }
    } else {
        image_unref(keeper->backup.image);
        keeper->verified = UUID_ZERO; /* the marker may have gone */
        keeper->backup_failures += status != STATUS_CLOSED ? 1 : 0;
    }
    keeper->backup.image = NULL;
    keeper_rest(keeper, status);
}

static void backup_record(struct store_keeper *keeper, const struct decision *decision)
{
    struct tier_backup_state state = tier_backup_state_of(decision->image);

    state.stored_offset = image_offset(keeper->saved);
    state.taken_ms = decision->now_ms - (int64_t)((keeper_now(keeper) - keeper->saved_ns) / NS_PER_MS);
    state.interval_ms = (int64_t)(keeper->interval_ns / NS_PER_MS);
    tier_backup_state_store(decision->records, decision->image, &state);
}

static void backup_start(struct store_keeper *keeper)
{
    struct machine *machine = keeper->machine;

    keeper->backup = (struct backup){
        .cluster_id = keeper->cluster_id, .taken_ms = env_wall_ms(machine->env), .image = image_ref(machine->image)};
    keeper->random = env_random(machine->env);
    keeper->erasing = !keeper->erased && image_old_cluster_is_gone(machine->image) &&
                      !image_deletion_is_paused(machine->image) && tier_ownership_of(machine->image).grace_ms == 0;
    keeper_start(keeper, backup_work, backup_done);
}

/* --- the copies of undeleted topics --- */

static void lookup_decide(struct store_keeper *keeper, const struct decision *decision)
{
    copy_lookup_decide(&keeper->lookup, decision);
}

static void lookup_done(struct copy_lookup *ended, enum status status)
{
    struct store_keeper *keeper = CONTAINER_OF(ended, struct store_keeper, lookup);
    struct copy_lookup lookup = keeper->lookup; /* the end of a job may complete a stop */

    memcpy(keeper->task.call.problem, lookup.problem, STORE_PROBLEM_MAX);
    if (keeper_note(keeper, keeper->lookup_error, status)) {
        trace_error("copy_lookup_failed", T_TEXT("why", keeper->lookup_error));
    }
    if (status == STATUS_OK) {
        keeper->lookup_failures = 0;
    } else { /* backups go on between the attempts */
        keeper->lookup_due_ns = keeper_now(keeper) + keeper_back_off(keeper, &keeper->lookup_failures);
    }
    keeper_decide(keeper, lookup_decide);
    copy_lookup_deinit(&lookup);
}

static void lookup_start(struct store_keeper *keeper)
{
    struct machine *machine = keeper->machine;

    keeper->lookup = (struct copy_lookup){
        .env = machine->env,
        .store = keeper->store,
        .image = image_ref(machine->image),
        .cluster_id = keeper->cluster_id,
        .fences = store_owner_is_confirmed(keeper->owner),
        .workers = (uint32_t)config_int32(machine->options.config, "remote.log.manager.copier.thread.pool.size"),
        .done = lookup_done};
    copy_lookup_start(&keeper->lookup);
}

/* Until an owner is confirmed it may be a clone, which must not fence the original's leaders. */
static bool lookup_is_due(const struct store_keeper *keeper)
{
    const struct tier_ownership ownership = tier_ownership_of(keeper->machine->image);

    return keeper->machine->active && keeper_now(keeper) >= keeper->lookup_due_ns &&
           (store_owner_is_confirmed(keeper->owner) || tier_is_guest(&ownership)) &&
           copy_lookup_is_due(keeper->machine->image);
}

/* --- the claims of former clusters --- */

static enum status watch_work(struct store_task *task)
{
    struct store_keeper *keeper = CONTAINER_OF(task, struct store_keeper, task);

    return former_watch_list(&keeper->watch, keeper->watched, task->store, &task->call);
}

static void watch_decide(struct store_keeper *keeper, const struct decision *decision)
{
    former_watch_decide(&keeper->watch, decision, keeper->started_ns, keeper_now(keeper));
}

static void watch_done(struct store_task *task, enum status status)
{
    struct store_keeper *keeper = CONTAINER_OF(task, struct store_keeper, task);

    image_unref(keeper->watched);
    keeper->watch_due_ns = keeper_now(keeper) + KEEPER_WATCH_NS;
    if (status == STATUS_OK) {
        keeper_decide(keeper, watch_decide);
    } else {
        keeper->watch = (struct former_watch){0};
        keeper_rest(keeper, STATUS_OK); /* backups go on */
    }
}

/* --- life cycle --- */

static void keeper_tick(void *context)
{
    struct store_keeper *keeper = context;
    const struct machine *machine = keeper->machine;
    const struct uuid id = tier_store_id(machine->image);
    const uint64_t now_ns = keeper_now(keeper);

    if (!machine->active) {
        image_unref(keeper->saved);
        keeper->saved = NULL;
        keeper->saved_ns = now_ns;
        keeper->backup_error[0] = '\0';
    }
    const bool verified = !uuid_is_zero(id) && uuid_equal(id, keeper->verified);
    const bool watches = verified && store_owner_is_confirmed(keeper->owner) && former_watch_is_due(machine->image);

    /* While this cluster cannot make claims, the silence of a former one proves nothing. */
    if (!watches) {
        keeper->watch = (struct former_watch){0};
    }
    if (marker_is_wanted(keeper, machine_newest(machine))) {
        marker_write(keeper);
    } else if (keeper->saved != NULL &&
               tier_backup_state_of(machine->image).stored_offset < image_offset(keeper->saved)) {
        keeper_decide(keeper, backup_record);
    } else if (verified && lookup_is_due(keeper)) {
        lookup_start(keeper);
    } else if (watches && now_ns >= keeper->watch_due_ns) {
        keeper->watched = image_ref(machine->image);
        keeper_start(keeper, watch_work, watch_done);
    } else if (verified && backup_is_due(keeper)) {
        backup_start(keeper);
    } else if (!uuid_is_zero(id) && (!verified || now_ns - keeper->verified_ns >= keeper->interval_ns)) {
        keeper->marker = id;
        keeper_start(keeper, marker_check_work, marker_checked);
    } else {
        keeper_rest(keeper, STATUS_OK);
    }
}

struct store_keeper *store_keeper_create(struct machine *machine, struct store *store, struct uuid cluster_id)
{
    if (store == NULL) {
        return NULL;
    }
    struct store_keeper *keeper = memory_alloc_zero(1, sizeof(*keeper));

    keeper->machine = machine;
    keeper->store = store;
    keeper->cluster_id = cluster_id;
    keeper->interval_ns = (uint64_t)config_int32(machine->options.config, "remote.backup.interval.ms") * NS_PER_MS;
    keeper->saved_ns = keeper_now(keeper);
    keeper->owner = store_owner_create(machine, store, cluster_id, keeper->interval_ns);
    env_timer_init(&keeper->timer, keeper_tick, keeper);
    keeper_rest(keeper, STATUS_OK);
    return keeper;
}

void store_keeper_activate(struct store_keeper *keeper)
{
    if (keeper != NULL) {
        store_owner_activate(keeper->owner);
    }
}

void store_keeper_stop(struct store_keeper *keeper, void (*done)(void *context), void *context)
{
    if (keeper == NULL) {
        return;
    }
    keeper->stopped = done;
    keeper->stopped_context = context;
    env_timer_stop(keeper->machine->env, &keeper->timer);
    store_task_cancel(&keeper->task);
    copy_lookup_cancel(&keeper->lookup);
    keeper->stopping = keeper->task.running || keeper->lookup.running > 0 || keeper->writing ? 2 : 1;
    store_owner_stop(keeper->owner, keeper_part_stopped, keeper);
}

void store_keeper_destroy(struct store_keeper *keeper)
{
    if (keeper != NULL) {
        env_timer_stop(keeper->machine->env, &keeper->timer);
        image_unref(keeper->saved);
        store_owner_destroy(keeper->owner);
        memory_free(keeper);
    }
}

struct store_keeper_status store_keeper_status(const struct store_keeper *keeper)
{
    if (keeper == NULL) {
        return (struct store_keeper_status){.backup_age_ms = -1};
    }
    const bool active = keeper->machine->active;

    return (struct store_keeper_status){
        .store = keeper->store,
        .backup_age_ms = active ? (int64_t)((keeper_now(keeper) - keeper->saved_ns) / NS_PER_MS) : -1,
        .backed_up = active && keeper->saved != NULL,
        .backup_failures = keeper->backup_failures,
        .marker_error = keeper->marker_error[0] != '\0' ? keeper->marker_error : store_owner_error(keeper->owner),
        .backup_error = active && keeper->backup_error[0] != '\0' ? keeper->backup_error : NULL};
}

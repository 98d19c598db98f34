/* Callbacks of the quorum, roles, and the life of the machine. */
#include "controller/machine/machine.h"

#include "common/base/assert.h"
#include "common/base/memory.h"
#include "common/batch/record_batch.h"
#include "common/env/disk.h"
#include "common/metadata/restore.h"
#include "common/trace/trace.h"
#include "controller/state/feature_table.h"

#include <inttypes.h>

static void machine_fail(struct machine *machine, const char *what, enum status why)
{
    if (!machine->failed) {
        machine->failed = true;
        machine->handler->fatal(machine->context, what, why);
    }
}

static void wake_all(void *context)
{
    struct machine *machine = context;
    struct list woken;
    struct list *link;

    if (machine->quorum != NULL) {
        quorum_allow_changes(machine->quorum, image_feature(machine->image, STRING(FEATURE_DYNAMIC_QUORUM)) > 0);
    }
    list_init(&woken);
    list_move_all(&woken, &machine->watches);
    while ((link = list_take_first(&woken)) != NULL) {
        struct machine_watch *watch = LIST_ENTRY(link, struct machine_watch, link);

        watch->wake(watch);
    }
}

void machine_wake_watches(struct machine *machine)
{
    env_at_turn_end(machine->env, &machine->watch_hook);
}

const struct quorum_members *machine_members(const struct machine *machine)
{
    static const struct quorum_members none;

    return machine->quorum != NULL ? quorum_current_members(machine->quorum) : &none;
}

void machine_quorum_status(const struct machine *machine, struct quorum_status *status)
{
    if (machine->quorum != NULL) {
        quorum_status_get(machine->quorum, status);
    } else {
        *status = machine->closed_status;
    }
}

void machine_watch(struct machine *machine, struct machine_watch *watch)
{
    list_append(&machine->watches, &watch->link);
}

/* Makes the batch a part of the committed image. Of what was decided here the outcome is known. */
static enum status take_batch(struct machine *machine, const struct batch_header *header, struct bytes entry)
{
    struct image *known = writes_image(machine, header, entry.size);

    if (known == NULL) {
        return image_apply_batch(&machine->image, entry);
    }
    image_unref(machine->image);
    machine->image = image_ref(known);
    return STATUS_OK;
}

bool machine_apply(struct machine *machine, uint64_t index, uint64_t term, struct bytes entry)
{
    struct batch_header header;
    enum status status = batch_header_read(entry, &header);

    if (status != STATUS_OK) {
        machine_fail(machine, "the metadata log contains an entry that is not a record batch", STATUS_CORRUPT);
        return false;
    }
    if (header.base_offset != image_offset(machine->image) + 1 || header.partition_leader_epoch != (int32_t)term) {
        machine->passed_over_total++;
        trace_warn("batch_passed_over", T_UINT("index", index), T_UINT("term", term),
                   T_INT("offset", image_offset(machine->image) + 1), T_INT("decided_at", header.base_offset),
                   T_INT("decided_in", header.partition_leader_epoch));
        return false;
    }
    status = take_batch(machine, &header, entry);
    if (status != STATUS_OK) {
        trace_error("metadata_replay_failed", T_UINT("index", index), T_INT("offset", header.base_offset),
                    T_STATUS("why", status));
        machine_fail(machine, "a batch of the metadata log cannot be replayed", status);
        return false;
    }
    const struct snapshot_bytes *served = machine->snapshots.newest;
    const bool ready = served != NULL && served->image == NULL;

    metadata_log_keep_after(&machine->log, ready ? served->end_offset : 0, ready ? served->data.size : 0);
    metadata_log_append(&machine->log, entry, image_offset(machine->image) + 1, index);
    return true;
}

static void forget_offered(struct machine *machine)
{
    image_unref(machine->offered);
    machine->offered = NULL;
}

static void on_apply(void *context, uint64_t index, uint64_t term, struct bytes entry)
{
    struct machine *machine = context;
    struct machine_write *write;

    if (machine->failed) {
        return;
    }
    forget_offered(machine); /* it is not being installed: nothing is applied meanwhile */
    if (machine_apply(machine, index, term, entry)) {
        machine_wake_watches(machine);
        return;
    }
    /* Entries of this leader come back in the order they were proposed, each just before its proposal is done. */
    if (!list_empty(&machine->writes)) {
        write = LIST_ENTRY(machine->writes.next, struct machine_write, link);
        write->passed_over = machine->active;
    }
}

static bool on_accept(void *context, uint64_t index, struct bytes snapshot)
{
    struct machine *machine = context;
    enum status status;

    forget_offered(machine);
    status = snapshot_read(snapshot, &machine->offered);
    if (status != STATUS_OK) {
        trace_error("snapshot_refused", T_UINT("index", index), T_UINT("bytes", snapshot.size),
                    T_STATUS("why", status));
    }
    return status == STATUS_OK;
}

/* What was read to see whether it can be is not read again. */
static enum status take_snapshot(struct machine *machine, struct bytes snapshot)
{
    if (machine->offered == NULL) {
        return snapshot_read(snapshot, &machine->image);
    }
    image_unref(machine->image);
    machine->image = machine->offered;
    machine->offered = NULL;
    return STATUS_OK;
}

static void on_restore(void *context, uint64_t index, uint64_t term, struct bytes snapshot)
{
    struct machine *machine = context;
    const enum status status = take_snapshot(machine, snapshot);

    (void)term;
    if (status != STATUS_OK) {
        machine_fail(machine, "the metadata snapshot cannot be replayed", status);
        return;
    }
    trace_info("metadata_restored", T_UINT("index", index), T_INT("offset", image_offset(machine->image)),
               T_UINT("topics", image_topic_count(machine->image)));
    metadata_log_reset(&machine->log, image_offset(machine->image) + 1);
    machine_wake_watches(machine);
}

/* An image that somebody else holds too does not change. */
struct frozen_image {
    struct image *image;
    int64_t now_ms;
};

static void *on_freeze(void *context)
{
    struct machine *machine = context;
    struct frozen_image *frozen = memory_alloc_zero(1, sizeof(*frozen));

    *frozen = (struct frozen_image){image_ref(machine->image), env_wall_ms(machine->env)};
    metadata_log_note_snapshot(&machine->log);
    return frozen;
}

static void on_encode(const void *context, struct buffer *into)
{
    const struct frozen_image *frozen = context;

    snapshot_write(frozen->image, frozen->now_ms, into);
}

static void on_release(void *context)
{
    struct frozen_image *frozen = context;

    image_unref(frozen->image);
    memory_free(frozen);
}

static void features_written(struct machine_write *write, enum status status)
{
    write->machine->feature_writing = false;
    if (status != STATUS_OK && status != STATUS_CLOSED) {
        trace_warn("first_records_failed", T_STATUS("why", status));
    }
}

/* The first batch of a cluster: the id of its history and the levels of its features. A cluster whose metadata has
 * levels but no id gets only the id. */
static void write_first_records(struct machine *machine)
{
    struct arena arena;
    struct record_list records;
    struct decision decision;

    if (machine->feature_writing) {
        return;
    }
    arena_init(&arena, SIZE_MAX / 2);
    machine_begin(machine, &arena, &records, &decision);
    if (image_history_id(decision.image) == 0) {
        const uint64_t id = quorum_history_id(env_random(machine->env), image_offset(decision.image) < 0);

        decision_set_config(&decision, CONFIG_BROKER, STRING(HISTORY_RESOURCE), STRING(HISTORY_ID),
                            arena_format(&arena, "%" PRIu64, id));
    }
    feature_table_bootstrap(&decision);
    if (records.count > 0) {
        machine->feature_writing = true;
        machine->feature_write = (struct machine_write){.done = features_written};
        machine_propose(machine, &decision, &machine->feature_write);
    }
    arena_deinit(&arena);
}

static void lead(void *context)
{
    struct machine *machine = context;

    if (!machine_is_active(machine)) {
        return;
    }
    sessions_restart(machine);
    event_watch_start(machine);
    write_first_records(machine);
    elections_start(machine);
    upkeep_schedule(machine);
}

static void orphan(void *context)
{
    struct machine *machine = context;

    machine->orphaned = true;
    machine_wake_watches(machine);
}

static void on_role(void *context, bool leader, uint64_t term, int32_t leader_id)
{
    struct machine *machine = context;
    const bool was_active = machine->active;

    if (leader_id != machine->leader_id || leader != was_active) {
        trace_info(leader ? "became_active_controller" : was_active ? "lost_active_controller" : "active_controller",
                   T_INT("leader", leader_id), T_UINT("term", term), T_INT("offset", image_offset(machine->image)));
    }
    machine->active = leader;
    machine->changes++;
    machine->term = term;
    machine->leader_id = leader_id;
    if (was_active) {
        writes_abandon(machine);
        sessions_stop(machine);
        elections_stop(machine);
        upkeep_stop(machine);
        event_watch_stop(machine);
    }
    if (leader) {
        env_at_turn_end(machine->env, &machine->lead_hook);
    }
    /* A request may be decided before the end of the turn, and the first batch of a log must have the id: see
     * history_conflicts. */
    if (machine_is_active(machine) && machine->quorum != NULL && image_offset(machine_newest(machine)) < 0) {
        write_first_records(machine);
    }
    forwarder_aim(&machine->forwarder, leader ? QUORUM_ID_UNKNOWN : leader_id);
    if (leader_id != QUORUM_ID_UNKNOWN) {
        env_timer_stop(machine->env, &machine->orphan_timer);
        machine->orphaned = false;
    } else if (!machine->orphaned && !env_timer_active(&machine->orphan_timer)) {
        /* The leader was missed for one election timeout before that is known. */
        env_timer_start(machine->env, &machine->orphan_timer, machine->options.quorum.election_timeout_ms * NS_PER_MS);
    }
    if (machine->handler->role != NULL) {
        machine->handler->role(machine->context);
    }
}

static void on_connected(void *context, int32_t id)
{
    old_servers_check_controller(context, id);
}

static void on_fatal(void *context, const char *what, enum status why)
{
    machine_fail(context, what, why);
}

static bool on_is_empty(void *context)
{
    const struct machine *machine = context;

    return image_offset(machine->image) < 0;
}

static uint64_t on_history(void *context)
{
    const struct machine *machine = context;

    return image_history_id(machine->image);
}

static const struct quorum_handler QUORUM_HANDLER = {
    .apply = on_apply,
    .accept = on_accept,
    .restore = on_restore,
    .freeze = on_freeze,
    .encode = on_encode,
    .release = on_release,
    .role = on_role,
    .connected = on_connected,
    .fatal = on_fatal,
    .is_empty = on_is_empty,
    .history = on_history,
    .history_in = batch_history_id,
};

static void machine_free(struct machine *machine)
{
    sessions_stop(machine);
    elections_stop(machine);
    upkeep_stop(machine);
    event_watch_stop(machine);
    heartbeat_table_deinit(&machine->heartbeats);
    env_timer_stop(machine->env, &machine->orphan_timer);
    env_hook_cancel(&machine->lead_hook);
    env_hook_cancel(&machine->watch_hook);
    env_hook_cancel(&machine->refused_hook);
    snapshot_cache_deinit(&machine->snapshots);
    metadata_log_deinit(&machine->log);
    observers_deinit(&machine->observers);
    observers_deinit(&machine->outdated_nodes);
    image_unref(machine->image);
    image_unref(machine->offered);
    image_unref(machine->ahead);
    cluster_clocks_deinit(&machine->clocks);
    memory_free(machine);
}

enum status machine_create(struct env *env, const struct machine_options *options,
                           const struct machine_handler *handler, void *context, struct machine **out)
{
    struct machine *machine = memory_alloc_zero(1, sizeof(*machine));
    enum status status;

    *out = NULL;
    machine->env = env;
    machine->options = *options;
    machine->handler = handler;
    machine->context = context;
    machine->image = image_create();
    machine->leader_id = QUORUM_ID_UNKNOWN;
    list_init(&machine->watches);
    env_hook_init(&machine->lead_hook, lead, machine);
    env_hook_init(&machine->watch_hook, wake_all, machine);
    env_timer_init(&machine->orphan_timer, orphan, machine);
    writes_init(machine);
    sessions_init(machine);
    elections_init(machine);
    upkeep_init(machine);
    event_watch_init(machine);
    metadata_log_init(&machine->log, options->log_bytes_max);
    snapshot_cache_init(&machine->snapshots, env);
    observers_init(&machine->observers);
    observers_init(&machine->outdated_nodes);
    forwarder_init(&machine->forwarder, env,
                   &(struct forwarder_options){.id = options->quorum.id,
                                               .quorum = &machine->quorum,
                                               .timeout_ms = options->forward_timeout_ms,
                                               .waiting_max = options->forwarded_max});
    peer_reports_init(&machine->peer_reports, env, &machine->quorum);
    status = quorum_create(env, &options->quorum, &QUORUM_HANDLER, machine, &machine->quorum);
    if (status == STATUS_OK && machine->failed) {
        /* The state did not load, although the log did. */
        quorum_destroy(machine->quorum);
        status = STATUS_CORRUPT;
    }
    if (status != STATUS_OK) {
        machine_free(machine);
        return status;
    }
    struct file_system file_system;

    machine->lacks_journal =
        disk_file_system(env->disk, options->quorum.directory, &file_system) == STATUS_OK && file_system.lacks_journal;
    if (machine->leader_id == QUORUM_ID_UNKNOWN) {
        env_timer_start(env, &machine->orphan_timer, 2 * options->quorum.election_timeout_ms * NS_PER_MS);
    }
    *out = machine;
    return STATUS_OK;
}

static void close_peer_reports(void *context)
{
    struct machine *machine = context;

    peer_reports_close(&machine->peer_reports, machine->closed, machine->closed_context);
}

void machine_close(struct machine *machine, void (*closed)(void *context), void *context)
{
    struct quorum *quorum = machine->quorum;

    ASSERT(!machine->closing);
    machine->closing = true;
    machine->active = false;
    sessions_stop(machine);
    elections_stop(machine);
    upkeep_stop(machine);
    event_watch_stop(machine);
    env_timer_stop(machine->env, &machine->orphan_timer);
    env_hook_cancel(&machine->lead_hook);
    quorum_status_get(quorum, &machine->closed_status);
    machine->closed_status.leader_id = QUORUM_ID_UNKNOWN;
    machine->closed_status.is_leader = false;
    machine->closed_status.caught_up = false;
    machine->quorum = NULL;
    quorum_destroy(quorum);
    machine_wake_watches(machine);
    machine->closed = closed;
    machine->closed_context = context;
    forwarder_close(&machine->forwarder, close_peer_reports, machine);
}

void machine_destroy(struct machine *machine)
{
    ASSERT(machine->closing);
    ASSERT(list_empty(&machine->writes));
    ASSERT(list_empty(&machine->deliberated));
    machine_free(machine);
}

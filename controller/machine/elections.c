/* Leader elections that the active controller starts by itself.
 *
 * When a node is fenced or returns, more partitions may change than fit into one log entry. The first changes are
 * committed with the node's own record. The others follow here, in a sweep over all partitions that takes one step in a
 * turn and has one entry in flight, so its cost does not depend on how many nodes have failed. What remains is read
 * from the image, so a new active controller continues where its predecessor stopped.
 *
 * Automatic unclean elections happen only here: a partition that loses its leader first becomes leaderless, which gives
 * its replicas time to report their log end offsets (log_ends.h).
 *
 * A timer periodically returns leadership to the preferred replicas. The balancer can bring that forward. */
#include "controller/machine/machine.h"

#include "common/metadata/directory_states.h"
#include "common/metadata/restore.h"
#include "common/tier/tier.h"
#include "common/trace/trace.h"
#include "controller/state/partitions/election.h"
#include "controller/state/partitions/partition_table.h"
#include "controller/state/restore.h"

/* The back-off after an entry could not be committed. */
#define RETRY_NS (20 * NS_PER_MS)
/* Disks that fill up together are all reported within this time, and then nothing moves. */
#define IMPAIRED_DELAY_NS NS_PER_SECOND
/* How long a node that the restored metadata does not know is waited for, after it has stopped to be restarted. */
#define OUTDATED_NODE_WAIT_MS 60000

static void written(struct machine_write *write, enum status status)
{
    struct machine *machine = write->machine;

    machine->electing = false;
    if (!machine->active || machine->closing) {
        return;
    }
    env_timer_start(machine->env, &machine->election_timer, status == STATUS_OK ? 0 : RETRY_NS);
}

static void await_log_ends(struct machine *machine)
{
    if (!env_timer_active(&machine->log_ends_timer)) {
        env_timer_start(machine->env, &machine->log_ends_timer, LOG_ENDS_WAIT_NS);
    }
}

static void elect_unavailable(struct machine *machine, const struct decision *decision, struct partition_walk *walk)
{
    /* However distant a node is, within a session it sends a heartbeat or is fenced. */
    machine->log_ends.wait_ns = machine->options.session_timeout_ns;
    election_continue(decision, walk);
    if (decision->records->count > 0) {
        trace_info("elections_continued", T_INT("broker", -1), T_UINT("partitions", decision->records->count));
    }
    if (machine->log_ends.awaited > 0) {
        await_log_ends(machine);
    }
    machine->log_ends.awaited = 0;
}

static void resign_impaired(const struct decision *decision, struct partition_walk *walk)
{
    election_resign_impaired(decision, walk);
    if (decision->records->count > 0) {
        trace_info("impaired_replicas_resigned", T_UINT("partitions", decision->records->count));
    }
}

static void elect_preferred(const struct decision *decision, struct partition_walk *walk)
{
    partition_table_balance(decision, walk);
    if (decision->records->count > 0) {
        trace_info("preferred_leaders_elected", T_INT("broker", -1), T_UINT("partitions", decision->records->count));
    }
}

int32_t machine_restore_awaits(const struct machine *machine)
{
    const struct image *image = machine_newest(machine);
    const struct observer *outdated;
    size_t at = 0;

    /* Any node may have been given any partition in the history that is lost. */
    for (size_t i = 0; i < image_broker_count(image); i++) {
        const struct broker_image *broker = image_broker_at(image, i);
        const struct heartbeat *heartbeat = heartbeat_table_find(&machine->heartbeats, broker->id);

        if (broker->fenced || heartbeat == NULL || heartbeat->epoch != broker->epoch || !heartbeat->strays_adopted) {
            return broker->id;
        }
    }
    while ((outdated = map_next(&machine->outdated_nodes.rows, &at)) != NULL) {
        if (image_broker(image, outdated->id) == NULL &&
            env_wall_ms(machine->env) - outdated->fetch_ms < OUTDATED_NODE_WAIT_MS) {
            return outdated->id;
        }
    }
    return -1;
}

static bool restored_are_due(const struct machine *machine)
{
    const struct image *image = machine_newest(machine);

    return image_restore_is_pending(image) ? image_broker_count(image) > 0 && machine_restore_awaits(machine) < 0
                                           : tier_undeleting_at(image, 0) != NULL;
}

/* The elections after a restore or an undelete. */
static void elect_restored(struct machine *machine, const struct decision *decision, struct partition_walk *walk)
{
    const bool restoring = image_restore_is_pending(decision->image);

    /* An undeleted partition stops waiting for a node that is fenced, which no report announces. */
    if (!restoring) {
        await_log_ends(machine);
    }
    restore_place(decision);
    if (decision->records->count > 0) {
        trace_info("restored_replicas_placed", T_UINT("partitions", decision->records->count));
    } else if (restoring) {
        restore_elect(decision, walk);
    } else {
        restore_elect_undeleted(decision);
    }
    if (decision->records->elections > 0) {
        trace_info("restored_leaders_elected", T_UINT("partitions", decision->records->elections));
    }
}

static bool sweep_is_due(const struct election_sweep *sweep)
{
    return sweep->wanted || partition_walk_in_progress(&sweep->walk);
}

static void sweep_step(struct machine *machine, enum election_sweep_kind kind)
{
    struct election_sweep *sweep = &machine->sweeps[kind];
    struct arena arena;
    struct record_list records;
    struct decision decision;

    if ((kind == SWEEP_RESTORED && !restored_are_due(machine)) ||
        (kind == SWEEP_UNAVAILABLE && !election_is_due(machine_newest(machine)))) {
        *sweep = (struct election_sweep){.wanted = false};
        return;
    }
    sweep->wanted = sweep->wanted && partition_walk_in_progress(&sweep->walk);
    arena_init(&arena, SIZE_MAX / 2);
    machine_begin(machine, &arena, &records, &decision);
    decision.unclean_later = false;
    decision.log_ends = &machine->log_ends;
    if (kind == SWEEP_RESTORED) {
        elect_restored(machine, &decision, &sweep->walk);
    } else if (kind == SWEEP_UNAVAILABLE) {
        elect_unavailable(machine, &decision, &sweep->walk);
    } else if (kind == SWEEP_IMPAIRED) {
        resign_impaired(&decision, &sweep->walk);
    } else {
        decision.pending_addresses =
            heartbeat_table_pending_addresses(&machine->heartbeats, &arena, &decision.pending_address_count);
        elect_preferred(&decision, &sweep->walk);
    }
    if (records.count > 0) {
        /* The entry may fail, or allow further changes. Only a walk that finds nothing ends the sweep. */
        sweep->wanted = true;
        machine->sweeps[SWEEP_UNAVAILABLE].wanted |= kind == SWEEP_RESTORED;
        machine->electing = true;
        machine->election_write = (struct machine_write){.done = written};
        machine_propose(machine, &decision, &machine->election_write);
    }
    arena_deinit(&arena);
}

static void continue_elections(void *context)
{
    struct machine *machine = context;
    bool more = false;

    if (!machine->active || machine->closing) {
        return;
    }
    for (enum election_sweep_kind kind = SWEEP_RESTORED; kind < SWEEP_KINDS && !machine->electing; kind++) {
        if (sweep_is_due(&machine->sweeps[kind]) && machine_is_active(machine)) {
            sweep_step(machine, kind);
        }
        more = more || sweep_is_due(&machine->sweeps[kind]);
    }
    if (more && !machine->electing) {
        env_timer_start(machine->env, &machine->election_timer, machine_is_active(machine) ? 0 : RETRY_NS);
    }
}

void elections_schedule(struct machine *machine)
{
    machine->sweeps[SWEEP_RESTORED].wanted = true;
    machine->sweeps[SWEEP_UNAVAILABLE].wanted = true;
    if (!machine->electing && !env_timer_active(&machine->election_timer)) {
        env_at_turn_end(machine->env, &machine->election_hook);
    }
}

static void repeat_elections(void *machine)
{
    elections_schedule(machine);
}

static void start_impaired_sweep(void *context)
{
    struct machine *machine = context;

    machine->impaired_offset = image_offset(machine_newest(machine));
    machine->sweeps[SWEEP_IMPAIRED].wanted = true;
    elections_schedule(machine);
}

/* Almost any change can make a replica dispensable: a new topic, a larger ISR, a lower minimum. */
void elections_review_impaired(struct machine *machine)
{
    const struct image *image = machine_newest(machine);

    if (image_impaired_count(image) > 0 && image_offset(image) != machine->impaired_offset &&
        !env_timer_active(&machine->impaired_timer)) {
        env_timer_start(machine->env, &machine->impaired_timer, IMPAIRED_DELAY_NS);
    }
}

static void start_balance_timer(struct machine *machine)
{
    const struct config *config = machine->options.config;

    if (config_boolean(config, "auto.leader.rebalance.enable")) {
        env_timer_start(machine->env, &machine->balance_timer,
                        (uint64_t)config_int64(config, "leader.imbalance.check.interval.seconds") * NS_PER_SECOND);
    }
}

static void balance(void *context)
{
    struct machine *machine = context;

    machine->sweeps[SWEEP_PREFERRED].wanted = true;
    elections_schedule(machine);
    start_balance_timer(machine);
}

void machine_prefer_leaders(struct machine *machine)
{
    if (env_timer_active(&machine->balance_timer)) {
        env_timer_start(machine->env, &machine->balance_timer, 0);
    }
}

void elections_init(struct machine *machine)
{
    log_ends_init(&machine->log_ends);
    env_hook_init(&machine->election_hook, continue_elections, machine);
    env_timer_init(&machine->election_timer, continue_elections, machine);
    env_timer_init(&machine->log_ends_timer, repeat_elections, machine);
    env_timer_init(&machine->balance_timer, balance, machine);
    env_timer_init(&machine->impaired_timer, start_impaired_sweep, machine);
}

void elections_start(struct machine *machine)
{
    elections_schedule(machine);
    start_balance_timer(machine);
}

void elections_stop(struct machine *machine)
{
    memset(machine->sweeps, 0, sizeof(machine->sweeps));
    log_ends_clear(&machine->log_ends);
    env_hook_cancel(&machine->election_hook);
    env_timer_stop(machine->env, &machine->election_timer);
    env_timer_stop(machine->env, &machine->log_ends_timer);
    env_timer_stop(machine->env, &machine->balance_timer);
    env_timer_stop(machine->env, &machine->impaired_timer);
    machine->impaired_offset = -1;
}

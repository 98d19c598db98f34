/* Leader elections that the active controller starts by itself.
 *
 * When a node is fenced or returns, more partitions may change than fit into one log entry. The first changes are
 * committed with the node's own record, and the others follow here, one entry at a time. What remains is read from the
 * image, so a new active controller continues where its predecessor stopped.
 *
 * Automatic unclean elections happen only here: a partition that loses its leader first becomes leaderless, which gives
 * its replicas time to report their log end offsets (log_ends.h).
 *
 * A timer periodically returns leadership to the preferred replicas. The balancer can bring that forward. */
#include "controller/machine/machine.h"

#include "common/metadata/restore.h"
#include "common/tier/tier.h"
#include "common/trace/trace.h"
#include "controller/state/partitions/election.h"
#include "controller/state/partitions/partition_table.h"
#include "controller/state/restore.h"

/* The back-off after an entry could not be committed. */
#define RETRY_NS (20 * NS_PER_MS)
/* How long a node that the restored metadata does not know is waited for, after it has stopped to be restarted. */
#define OUTDATED_NODE_WAIT_MS 60000

static void written(struct machine_write *write, enum status status)
{
    struct machine *machine = write->machine;

    machine->electing = false;
    if (!machine->active || machine->closing) {
        return;
    }
    if (status == STATUS_OK) {
        env_at_turn_end(machine->env, &machine->election_hook);
    } else {
        env_timer_start(machine->env, &machine->election_timer, RETRY_NS);
    }
}

/* Proposes the next entry of elections for this node, or for preferred leaders if it is -1. False: nothing to
 * change. */
static bool elect(struct machine *machine, int32_t broker_id)
{
    struct arena arena;
    struct record_list records;
    struct decision decision;
    size_t changed;

    arena_init(&arena, SIZE_MAX / 2);
    machine_begin(machine, &arena, &records, &decision);
    decision.unclean_later = false;
    decision.log_ends = &machine->log_ends;
    /* However distant a node is, within a session it sends a heartbeat or is fenced. */
    machine->log_ends.wait_ns = machine->options.session_timeout_ns;
    changed = broker_id >= 0 ? election_again(&decision, broker_id) : partition_table_balance(&decision);
    if (changed > 0) {
        trace_info(broker_id >= 0 ? "elections_continued" : "preferred_leaders_elected", T_INT("broker", broker_id),
                   T_UINT("partitions", changed));
        machine->electing = true;
        machine->election_write = (struct machine_write){.done = written};
        machine_propose(machine, &decision, &machine->election_write);
    }
    arena_deinit(&arena);
    if (machine->log_ends.awaited > 0 && !env_timer_active(&machine->election_timer)) {
        env_timer_start(machine->env, &machine->election_timer, LOG_ENDS_WAIT_NS);
    }
    machine->log_ends.awaited = 0;
    return changed > 0;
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

/* Proposes the next entry of elections after a restore or an undelete. False: there is none now. */
static bool elect_restored(struct machine *machine)
{
    const struct image *image = machine_newest(machine);
    const bool restoring = image_restore_is_pending(image);
    struct arena arena;
    struct record_list records;
    struct decision decision;

    if (restoring ? image_broker_count(image) == 0 || machine_restore_awaits(machine) >= 0
                  : tier_undeleting_at(image, 0) == NULL) {
        return false;
    }
    /* An undeleted partition stops waiting for a node that is fenced, which no report announces. */
    if (!restoring && !env_timer_active(&machine->election_timer)) {
        env_timer_start(machine->env, &machine->election_timer, LOG_ENDS_WAIT_NS);
    }
    arena_init(&arena, SIZE_MAX / 2);
    machine_begin(machine, &arena, &records, &decision);
    decision.log_ends = &machine->log_ends;
    restore_place(&decision);
    if (records.count > 0) {
        trace_info("restored_replicas_placed", T_UINT("partitions", records.count));
    } else if (restoring) {
        restore_elect(&decision);
    } else {
        restore_elect_undeleted(&decision);
    }
    if (records.elections > 0) {
        trace_info("restored_leaders_elected", T_UINT("partitions", records.elections));
    }
    if (records.count > 0) {
        machine->electing = true;
        machine->election_write = (struct machine_write){.done = written};
        machine_propose(machine, &decision, &machine->election_write);
    }
    arena_deinit(&arena);
    return machine->electing;
}

static void continue_elections(void *context)
{
    struct machine *machine = context;
    const struct image *image;

    if (!machine_is_active(machine) || machine->electing || elect_restored(machine)) {
        return;
    }
    image = machine_newest(machine);
    for (size_t i = 0; i < image_holder_count(image); i++) {
        const int32_t id = image_holder_at(image, i)->id;

        if (election_is_due(image, id) && elect(machine, id)) {
            return;
        }
    }
    if (machine->balancing) {
        machine->balancing = elect(machine, -1);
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

    machine->balancing = true;
    continue_elections(machine);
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
    env_timer_init(&machine->balance_timer, balance, machine);
}

void elections_start(struct machine *machine)
{
    env_at_turn_end(machine->env, &machine->election_hook);
    start_balance_timer(machine);
}

void elections_continue(struct machine *machine, const struct decision *decision)
{
    if (decision->records->count >= decision->elections_max) {
        env_at_turn_end(machine->env, &machine->election_hook);
    }
}

void elections_stop(struct machine *machine)
{
    machine->balancing = false;
    log_ends_clear(&machine->log_ends);
    env_hook_cancel(&machine->election_hook);
    env_timer_stop(machine->env, &machine->election_timer);
    env_timer_stop(machine->env, &machine->balance_timer);
}

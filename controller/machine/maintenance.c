/* Changes that follow from the metadata itself and that no request asks for: the cluster's values of the settings that
 * nodes report, missing replicas of topics, the secret for SCRAM salts, and the removal of expired delegation
 * tokens. The active controller checks after every change, so what is left to do is always read from the image, also
 * by its successor. */
#include "controller/machine/machine.h"

#include "common/metadata/tokens.h"
#include "common/metadata/features.h"
#include "common/trace/trace.h"
#include "controller/state/access/token_table.h"
#include "controller/state/access/user_table.h"
#include "controller/state/migration.h"
#include "controller/state/nodes/node_settings.h"
#include "controller/state/tier/backup_default.h"
#include "controller/state/topics/internal_growth.h"
#include "controller/state/topics/replica_growth.h"

/* The retry interval after an entry could not be committed, and while the controller cannot make decisions. */
#define RETRY_NS (100 * NS_PER_MS)
#define ROOM_CHECK_NS (10 * NS_PER_SECOND)

static void written(struct machine_write *write, enum status status)
{
    struct machine *machine = write->machine;

    machine->upkeep.writing = false;
    if (!machine->active || machine->closing) {
        return;
    }
    if (status == STATUS_OK) {
        upkeep_schedule(machine);
    } else {
        env_timer_start(machine->env, &machine->upkeep.timer, RETRY_NS);
    }
}

/* Scans the tokens once per interval, and not after every change. */
static void remove_expired_tokens(struct machine *machine, const struct decision *decision)
{
    if (image_token_count(decision->image) > 0 && !env_timer_active(&machine->upkeep.token_timer)) {
        const int64_t interval_ms = config_int64(decision->config, "delegation.token.expiry.check.interval.ms");

        token_table_remove_expired(decision);
        env_timer_start(machine->env, &machine->upkeep.token_timer, (uint64_t)interval_ms * NS_PER_MS);
    }
}

static void run(void *context)
{
    struct machine *machine = context;
    struct arena arena;
    struct record_list records;
    struct decision decision;

    if (!machine->active || machine->closing || machine->upkeep.writing) {
        return;
    }
    if (!machine_is_active(machine)) {
        env_timer_start(machine->env, &machine->upkeep.timer, RETRY_NS);
        return;
    }
    arena_init(&arena, SIZE_MAX / 2);
    machine_begin(machine, &arena, &records, &decision);
    if (migration_decide(&decision)) {
        trace_info("metadata_migrated",
                   T_INT("from", image_feature(decision.image, STRING(FEATURE_METADATA_VERSION))));
    }
    node_settings_agree(&decision);
    /* These steps may change the same partition, so they do not share a decision. */
    if (records.count == 0) {
        internal_topics_grow(&decision);
        if (records.count > 0) {
            trace_info("internal_topics_strengthened", T_UINT("changes", records.count));
        }
    }
    if (records.count == 0 && replica_growth_continue(&decision, machine->space)) {
        env_timer_start(machine->env, &machine->upkeep.timer, ROOM_CHECK_NS);
    }
    backup_default_agree(&decision);
    user_table_make_salt_secret(&decision, machine->options.secret);
    remove_expired_tokens(machine, &decision);
    if (records.count > 0) {
        machine->upkeep.writing = true;
        machine->upkeep.write = (struct machine_write){.done = written};
        machine_propose(machine, &decision, &machine->upkeep.write);
    }
    arena_deinit(&arena);
}

void upkeep_init(struct machine *machine)
{
    env_hook_init(&machine->upkeep.hook, run, machine);
    env_timer_init(&machine->upkeep.timer, run, machine);
    env_timer_init(&machine->upkeep.token_timer, run, machine);
}

void upkeep_schedule(struct machine *machine)
{
    env_at_turn_end(machine->env, &machine->upkeep.hook);
}

void upkeep_stop(struct machine *machine)
{
    env_hook_cancel(&machine->upkeep.hook);
    env_timer_stop(machine->env, &machine->upkeep.timer);
    env_timer_stop(machine->env, &machine->upkeep.token_timer);
}

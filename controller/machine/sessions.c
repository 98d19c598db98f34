/* Liveness of nodes: one timer, at the earliest end of a session. Contact moves sessions on without touching the timer;
 * when it fires too early it is set again. So heartbeats cost nothing here, however many nodes there are. */
#include "controller/machine/machine.h"

#include "common/base/memory.h"
#include "common/trace/trace.h"
#include "controller/state/nodes/broker_table.h"

/* A timer that is later than this part of a session says that the process stood still. Its nodes' heartbeats wait in
 * the sockets then, and none of them may be fenced before they were read. */
#define LATENESS_PARTS 4

struct session_write {
    struct machine_write write;
    int32_t broker_id;
    bool silent;
    bool disconnected;
};

static const char *fence_reason(const struct session_write *ended)
{
    if (ended->silent) {
        return "silent to the controller and to all other nodes";
    }
    return ended->disconnected ? "its connection closed, and it did not reconnect in time" : "session expired";
}

static void session_ended(struct machine_write *write, enum status status)
{
    struct session_write *ended = CONTAINER_OF(write, struct session_write, write);
    struct machine *machine = write->machine;

    trace_warn("broker_fenced", T_INT("broker", ended->broker_id), T_TEXT("why", fence_reason(ended)),
               T_STATUS("status", status));
    machine->tally.silent_nodes += ended->silent && status == STATUS_OK ? 1 : 0;
    if (status == STATUS_OK && (ended->silent || !ended->disconnected)) {
        machine->silence_ns = env_now_ns(machine->env);
        machine->silence_offset = image_offset(machine->image);
    }
    memory_free(ended);
    if (machine->active) {
        sessions_arm(machine);
    }
}

static void fence(struct machine *machine, int32_t broker_id)
{
    struct session_write *ended = memory_alloc_zero(1, sizeof(*ended));
    const struct heartbeat *heartbeat = heartbeat_table_find(&machine->heartbeats, broker_id);
    struct arena arena;
    struct record_list records;
    struct decision decision;

    ended->write.done = session_ended;
    ended->broker_id = broker_id;
    ended->silent = heartbeat != NULL && heartbeat->silent;
    ended->disconnected = heartbeat != NULL && heartbeat->lost_ns != 0;
    arena_init(&arena, SIZE_MAX / 2);
    machine_begin(machine, &arena, &records, &decision);
    broker_table_expire(&decision, broker_id);
    machine_propose(machine, &decision, &ended->write);
    arena_deinit(&arena);
}

static void session_due(void *context)
{
    struct machine *machine = context;
    const uint64_t now_ns = env_now_ns(machine->env);
    int32_t broker_id;

    if (!machine->active || machine->closing) {
        return;
    }
    if (now_ns - machine->session_deadline_ns > machine->options.session_timeout_ns / LATENESS_PARTS) {
        trace_warn("process_stood_still", T_UINT("ms", (now_ns - machine->session_deadline_ns) / NS_PER_MS));
        sessions_restart(machine);
        return;
    }
    /* One node in a turn, because each comes with elections. The timer fires again for the next. */
    if (machine_is_active(machine) &&
        (broker_id = heartbeat_table_expired(&machine->heartbeats, machine_newest(machine), now_ns)) >= 0) {
        const int64_t before = image_offset(machine_newest(machine));

        fence(machine, broker_id);
        if (image_offset(machine_newest(machine)) == before) {
            /* Too much is on its way: when that is back the timer is set again. */
            return;
        }
    }
    sessions_arm(machine);
}

void sessions_arm(struct machine *machine)
{
    const uint64_t now_ns = env_now_ns(machine->env);
    uint64_t deadline_ns;

    if (!machine->active || machine->closing || env_timer_active(&machine->session_timer)) {
        return;
    }
    deadline_ns = heartbeat_table_deadline(&machine->heartbeats, machine_newest(machine));
    if (deadline_ns == UINT64_MAX) {
        return;
    }
    /* A node that is silent while nothing can be decided is looked at again soon. */
    machine->session_deadline_ns = deadline_ns > now_ns ? deadline_ns : now_ns + NS_PER_MS;
    env_timer_start(machine->env, &machine->session_timer, machine->session_deadline_ns - now_ns);
}

void sessions_rearm(struct machine *machine)
{
    env_timer_stop(machine->env, &machine->session_timer);
    sessions_arm(machine);
}

void sessions_init(struct machine *machine)
{
    heartbeat_table_init(&machine->heartbeats, machine->options.session_timeout_ns);
    env_timer_init(&machine->session_timer, session_due, machine);
}

void sessions_restart(struct machine *machine)
{
    env_timer_stop(machine->env, &machine->session_timer);
    heartbeat_table_restart(&machine->heartbeats, machine_newest(machine), env_now_ns(machine->env));
    sessions_arm(machine);
}

void sessions_lost(struct machine *machine, int32_t broker_id, uint64_t connection)
{
    if (heartbeat_table_lose(&machine->heartbeats, broker_id, connection, env_now_ns(machine->env))) {
        sessions_rearm(machine);
    }
}

void sessions_stop(struct machine *machine)
{
    env_timer_stop(machine->env, &machine->session_timer);
}

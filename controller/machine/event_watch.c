/* The active controller's own part of the cluster's history (common/events/event_log.h): it writes what has happened
 * to nodes and partitions, and removes expired events. It looks at the metadata a second after a change, so that a
 * failover is a few events, and their write does not compete with it. Events that cannot be committed are dropped. */
#include "controller/machine/machine.h"

#include "common/base/integers.h"
#include "common/base/threshold.h"
#include "common/events/event_log.h"
#include "controller/state/event_table.h"

#define LOOK_DELAY_NS NS_PER_SECOND
#define EXPIRY_CHECK_MAX_MS (INT64_C(3600) * 1000)
#define PARTITIONS_PER_TURN THRESHOLD("events.partitions_per_turn", 4096, 1, 8)

static void forget_events(struct event_watch *watch)
{
    arena_reset(&watch->arena);
    watch->events = (struct event_list){.arena = &watch->arena};
}

static void written(struct machine_write *write, enum status status)
{
    (void)status;
    write->machine->event_watch.writing = false;
    event_watch_schedule(write->machine);
}

static void await_expiry(struct machine *machine)
{
    const int64_t oldest_ms = event_log_oldest_ms(machine->image);

    if (oldest_ms < INT64_MAX) {
        const int64_t left_ms = config_int64(machine->options.config, EVENT_RETENTION_KEY) -
                                int64_max(env_wall_ms(machine->env) - oldest_ms, 0);

        env_timer_start(machine->env, &machine->event_watch.timer,
                        LOOK_DELAY_NS + ((uint64_t)int64_max(int64_min(left_ms, EXPIRY_CHECK_MAX_MS), 0) * NS_PER_MS));
    }
}

static void write_events(struct machine *machine)
{
    struct event_watch *watch = &machine->event_watch;
    struct record_list records;
    struct decision decision;

    machine_begin(machine, &watch->arena, &records, &decision);
    event_table_add(&decision, EVENTS_OF_STATE, watch->events.events, watch->events.count);
    event_table_add(&decision, EVENTS_OF_CONTROLLERS, NULL, 0);
    event_table_add(&decision, EVENTS_OF_NODES, NULL, 0);
    if (records.count > 0) {
        watch->writing = true;
        watch->write = (struct machine_write){.done = written};
        machine_propose(machine, &decision, &watch->write);
    } else if (watch->seen != machine_newest(machine)) {
        event_watch_schedule(machine);
    } else {
        await_expiry(machine);
    }
    forget_events(watch);
}

static void look(void *context)
{
    struct machine *machine = context;
    struct event_watch *watch = &machine->event_watch;

    if (watch->before == NULL) {
        watch->before = watch->seen;
        watch->seen = image_ref(machine->image);
        state_events_begin(&watch->comparison, watch->before, watch->seen, env_wall_ms(machine->env), &watch->events);
    }
    if (state_events_continue(&watch->comparison, PARTITIONS_PER_TURN)) {
        watch->due = true;
        env_timer_start(machine->env, &watch->timer, NS_PER_MS);
        return;
    }
    image_unref(watch->before);
    watch->before = NULL;
    watch->due = false;
    if (machine_is_active(machine) && !watch->writing) {
        write_events(machine);
    } else {
        event_watch_schedule(machine);
    }
}

void event_watch_init(struct machine *machine)
{
    arena_init(&machine->event_watch.arena, SIZE_MAX / 2);
    forget_events(&machine->event_watch);
    env_timer_init(&machine->event_watch.timer, look, machine);
}

void event_watch_start(struct machine *machine)
{
    struct event_watch *watch = &machine->event_watch;

    if (watch->seen == NULL) {
        struct cluster_event *event = event_list_add(&watch->events, "controller_active", env_wall_ms(machine->env));

        event->text = arena_format(&watch->arena, "controller %d became active", machine->options.quorum.id);
        event->of_cluster = true;
        watch->seen = image_ref(machine->image);
    }
    event_watch_schedule(machine);
}

void event_watch_schedule(struct machine *machine)
{
    struct event_watch *watch = &machine->event_watch;

    if (watch->seen != NULL && !watch->due) {
        watch->due = true;
        env_timer_start(machine->env, &watch->timer, LOOK_DELAY_NS);
    }
}

void event_watch_stop(struct machine *machine)
{
    struct event_watch *watch = &machine->event_watch;

    env_timer_stop(machine->env, &watch->timer);
    image_unref(watch->before);
    image_unref(watch->seen);
    watch->before = NULL;
    watch->seen = NULL;
    watch->due = false;
    arena_deinit(&watch->arena);
    arena_init(&watch->arena, SIZE_MAX / 2);
    forget_events(watch);
}

/* See stall_watch.h. */
#include "storage-node/cluster/stall_watch.h"

#include "common/base/memory.h"
#include "common/rpc/client/channel.h"
#include "common/rpc/server/auth/access.h"
#include "common/trace/trace.h"
#include "common/wire/error.h"
#include "storage-node/cluster/controller_list.h"
#include "storage-node/cluster/directory_watch.h"
#include "wire/broker_heartbeat.h"

#include <stdatomic.h>

/* A stall is noticed within two ticks. The other nodes learn of it up to 500 ms later, and must do so before their
 * probes time out after a second. */
#define STALL_TICK_MS 150
/* Shorter stalls are not logged. */
#define STALL_LOGGED_MS 1000
/* A loop that stands still for this long while a disk hangs is taken to wait for that disk. */
#define STALL_BLOCKED_MS 1500
/* No shorter pause of the process gets a node fenced. */
#define PAUSE_NS NS_PER_SECOND
/* After a pause, the node has this long to learn what the controller has decided meanwhile. */
#define PAUSE_CATCH_UP_NS (2 * NS_PER_SECOND)
#define STALL_CALL_TIMEOUT_MS 3000
#define STALL_RESPONSE_MAX (64U * 1024)

struct stall_beat {
    struct env_message message;
    struct stall_watch *watch;
    struct env *env;
    atomic_bool pending; /* cleared by the watched loop */
    uint32_t missed;     /* consecutive ticks that found it pending; a pause of the whole process adds one at most */
};

struct stall_target {
    struct controller_link_listener controller; /* its host is not set */
    struct controller_place place;              /* port 0: there is no controller */
    int64_t broker_epoch;
};

struct stall_watch {
    struct env *env;
    int32_t node_id;
    const struct directory_watch *disks;
    atomic_bool blocked; /* written by the watch's loop */
    struct stall_target handed; /* travels with the first beat: the first watched loop has it while that is pending */
    _Atomic uint64_t ticked_ns;  /* this and the next are written by the watch's loop; 0: never */
    _Atomic uint64_t resumed_ns; /* the first tick after the last pause */
    /* The target of stall_watch_report_hang. Either loop skips its access while the other has the lock, because both
     * repeat it. */
    atomic_bool fallback_locked;
    struct stall_target fallback;
    /* These belong to the first watched loop. */
    struct stall_target wanted;
    bool started;
    struct env_message start;
    struct env_message stop;
    void (*stopped)(void *context);
    void *stopped_context;
    /* These belong to the watch's loop. */
    struct stall_target target; /* of the channel */
    struct env_timer timer;
    struct rpc_channel channel;
    struct rpc_call call;
    bool calling;
    bool replaced; /* during this stall, the controller has said that other nodes take over, or has ended */
    uint32_t beat_count;
    struct stall_beat beats[];
};

/* --- on the watched loops --- */

static void stall_beat_arrived(struct env_message *message)
{
    atomic_store(&CONTAINER_OF(message, struct stall_beat, message)->pending, false);
}

static void stall_first_beat_arrived(struct env_message *message)
{
    struct stall_watch *watch = CONTAINER_OF(message, struct stall_beat, message)->watch;

    watch->handed = watch->wanted;
    stall_beat_arrived(message);
}

/* --- on the watch's loop --- */

static bool stall_address(void *context, struct rpc_client_options *client)
{
    const struct stall_watch *watch = context;

    (void)controller_address(&watch->target.controller, client);
    client->host = watch->target.place.host;
    return watch->target.place.port != 0;
}

static void stall_reported(struct rpc_call *call)
{
    struct stall_watch *watch = call->context;
    const struct broker_heartbeat_response *response = call->response;

    if (call->status == STATUS_OK && response->error_code == ERROR_NONE) {
        watch->replaced = !response->keeps_leading;
    }
    watch->calling = false;
    rpc_call_deinit(call);
}

/* A blocked node cannot find the successor of a controller that has ended, which will fence it. A timeout proves
 * nothing, because the controller's disk may hang too. */
static void stall_channel_closed(void *context, enum rpc_channel_state was, enum status why)
{
    struct stall_watch *watch = context;

    watch->replaced |= was == RPC_CHANNEL_CONNECTING && why != STATUS_TIMEOUT;
}

static void stall_report(void *context)
{
    struct stall_watch *watch = context;
    struct broker_heartbeat_request request;
    struct arena arena;

    if (!rpc_channel_is_open(&watch->channel)) {
        rpc_channel_connect(&watch->channel);
        return;
    }
    const int16_t version = rpc_client_version(watch->channel.client, API_BROKER_HEARTBEAT, INT16_MAX);

    if (watch->calling || version < 0) {
        return;
    }
    broker_heartbeat_request_init(&request);
    request.broker_id = watch->node_id;
    request.broker_epoch = watch->target.broker_epoch;
    request.current_metadata_offset = -1;
    request.stalled = true;
    arena_init(&arena, SIZE_MAX / 2);
    directory_watch_report(watch->disks, &arena, &request);
    watch->calling = true;
    rpc_call_init(&watch->call, stall_reported, watch);
    rpc_client_call(watch->channel.client, &watch->call, API_BROKER_HEARTBEAT, version, &request,
                    STALL_CALL_TIMEOUT_MS);
    arena_deinit(&arena);
}

static void stall_take_target(struct stall_watch *watch, const struct stall_target *target)
{
    const struct controller_place before = watch->target.place;

    watch->target = *target;
    if (before.port != watch->target.place.port || strcmp(before.host, watch->target.place.host) != 0) {
        rpc_channel_close(&watch->channel);
    }
}

/* The time since the last tick, if that is long enough to be a pause; else 0. */
static uint64_t stall_pause_ns(const struct stall_watch *watch, uint64_t now_ns)
{
    const uint64_t ticked_ns = atomic_load(&watch->ticked_ns);

    return ticked_ns != 0 && now_ns > ticked_ns + PAUSE_NS ? now_ns - ticked_ns : 0;
}

/* Another loop may run before the watch's first tick after a pause. That tick writes `resumed_ns` first. */
bool stall_watch_paused_lately(const struct stall_watch *watch, uint64_t now_ns)
{
    if (stall_pause_ns(watch, now_ns) > 0) {
        return true;
    }
    const uint64_t resumed_ns = atomic_load(&watch->resumed_ns);

    return resumed_ns != 0 && now_ns < resumed_ns + PAUSE_CATCH_UP_NS;
}

bool stall_watch_is_blocked(const struct stall_watch *watch)
{
    return atomic_load(&watch->blocked);
}

static void stall_set_blocked(struct stall_watch *watch, bool blocked)
{
    const bool before = atomic_exchange(&watch->blocked, blocked);

    if (blocked) {
        net_disconnect_inbound(watch->env->net);
    }
    if (blocked && !before) {
        trace_error("node_blocked", T_TEXT("why", "an event loop waits for a disk that hangs, so the node closes all "
                                                  "connections until the disk responds"));
    }
}

static void stall_tick(void *context)
{
    struct stall_watch *watch = context;
    const uint64_t now_ns = env_now_ns(watch->env);
    const uint64_t pause_ns = stall_pause_ns(watch, now_ns);
    bool stalled = false;
    bool lasting = false;

    if (pause_ns > 0) {
        atomic_store(&watch->resumed_ns, now_ns);
        trace_warn("process_stood_still", T_UINT("ms", (pause_ns / NS_PER_MS) - STALL_TICK_MS));
    }
    atomic_store(&watch->ticked_ns, now_ns);
    for (uint32_t i = 0; i < watch->beat_count; i++) {
        struct stall_beat *beat = &watch->beats[i];
        const uint64_t stalled_ms = (uint64_t)beat->missed * STALL_TICK_MS;

        if (atomic_load(&beat->pending)) {
            beat->missed++;
            stalled = true;
            lasting |= stalled_ms >= STALL_BLOCKED_MS;
            continue;
        }
        if (stalled_ms >= STALL_LOGGED_MS) {
            trace_warn("loop_stalled", T_UINT("loop", i), T_UINT("ms", stalled_ms));
        }
        beat->missed = 0;
        if (i == 0) {
            stall_take_target(watch, &watch->handed);
        } else if (env_is_asleep(beat->env)) {
            continue; /* it would take the message at once */
        }
        atomic_store(&beat->pending, true);
        beat->message.deliver = i == 0 ? stall_first_beat_arrived : stall_beat_arrived;
        env_post(beat->env, &beat->message);
    }
    if (stalled) {
        stall_report(watch);
    }
    watch->replaced &= stalled;
    stall_set_blocked(watch, lasting && watch->replaced && directory_watch_finds_hang(watch->disks));
    env_timer_start(watch->env, &watch->timer, STALL_TICK_MS * NS_PER_MS);
}

void stall_watch_report_hang(struct stall_watch *watch)
{
    if (atomic_load(&watch->ticked_ns) != 0 || atomic_exchange(&watch->fallback_locked, true)) {
        return;
    }
    stall_take_target(watch, &watch->fallback);
    atomic_store(&watch->fallback_locked, false);
    stall_report(watch);
}

static void stall_start(struct env_message *message)
{
    stall_tick(CONTAINER_OF(message, struct stall_watch, start));
}

static void stall_stopped(struct env_message *message)
{
    const struct stall_watch *watch = CONTAINER_OF(message, struct stall_watch, stop);

    watch->stopped(watch->stopped_context);
}

static void stall_channel_stopped(void *context)
{
    struct stall_watch *watch = context;

    watch->stop.deliver = stall_stopped;
    env_post(watch->beats[0].env, &watch->stop);
}

static void stall_stop(struct env_message *message)
{
    struct stall_watch *watch = CONTAINER_OF(message, struct stall_watch, stop);

    env_timer_stop(watch->env, &watch->timer);
    rpc_channel_stop(&watch->channel, stall_channel_stopped, watch);
}

/* --- on the first watched loop --- */

struct stall_watch *stall_watch_create(struct env *env, struct env *const *loops, uint32_t loop_count, int32_t node_id,
                                       const struct directory_watch *disks)
{
    static const struct rpc_channel_options CHANNEL = {.client_id = RPC_FORWARD_NODE_CLIENT_ID,
                                                       .closed = stall_channel_closed,
                                                       .connect_timeout_ms = STALL_CALL_TIMEOUT_MS,
                                                       .response_size_max = STALL_RESPONSE_MAX,
                                                       .address = stall_address,
                                                       .opened = stall_report};
    struct stall_watch *watch = memory_alloc_zero(1, sizeof(*watch) + loop_count * sizeof(watch->beats[0]));

    watch->env = env;
    watch->node_id = node_id;
    watch->disks = disks;
    env_timer_init(&watch->timer, stall_tick, watch);
    rpc_channel_init(&watch->channel, env, &CHANNEL, watch);
    watch->beat_count = loop_count;
    for (uint32_t i = 0; i < loop_count; i++) {
        watch->beats[i].watch = watch;
        watch->beats[i].env = loops[i];
    }
    return watch;
}

static struct stall_target stall_target_of(const struct controller_link_listener *controller, int64_t broker_epoch)
{
    struct stall_target target = {.broker_epoch = broker_epoch};

    if (controller != NULL && controller->host.size <= NET_HOST_MAX) {
        target.controller = *controller;
        target.controller.host = STRING_NULL;
        target.place.port = controller->port;
        memcpy(target.place.host, controller->host.data, controller->host.size);
    }
    return target;
}

void stall_watch_set_fallback(struct stall_watch *watch, const struct controller_link_listener *controller,
                              int64_t broker_epoch)
{
    if (!watch->started && !atomic_exchange(&watch->fallback_locked, true)) {
        watch->fallback = stall_target_of(controller, broker_epoch);
        atomic_store(&watch->fallback_locked, false);
    }
}

void stall_watch_set_controller(struct stall_watch *watch, const struct controller_link_listener *controller,
                                int64_t broker_epoch)
{
    const struct stall_target target = stall_target_of(controller, broker_epoch);

    watch->wanted = target;
    if (controller != NULL && !watch->started) {
        watch->started = true;
        watch->handed = target;
        watch->start.deliver = stall_start;
        env_post(watch->env, &watch->start);
    }
}

void stall_watch_stop(struct stall_watch *watch, void (*done)(void *context), void *context)
{
    watch->stopped = done;
    watch->stopped_context = context;
    watch->stop.deliver = stall_stop;
    env_post(watch->env, &watch->stop);
}

void stall_watch_destroy(struct stall_watch *watch)
{
    memory_free(watch);
}

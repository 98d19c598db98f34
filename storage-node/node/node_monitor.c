/* Collects snapshots from the node's loops and serves the health and metrics pages from them; see node_monitor.h. */
#include "storage-node/node/node_monitor.h"

#include "common/base/memory.h"
#include "common/env/disk.h"
#include "common/http/monitor.h"
#include "common/rpc/server/quota/quota_ledger.h"
#include "storage-node/lag/lag_service.h"
#include "storage-node/monitor/node_pages.h"
#include "storage-node/monitor/topic_metrics.h"
#include "storage-node/node/node_private.h"
#include "storage-node/registry/service.h"

#include <string.h>
#include <time.h>

/* The shortest interval over which a loop's idle ratio is measured. */
#define IDLE_NS (5 * NS_PER_SECOND)

struct loop_idle {
    uint64_t now_ns;
    uint64_t idle_ns;
    double share;
};

/* One thread's copy of the state of the whole node. Renewing it visits no partition. */
struct state_copy {
    struct node *node;
    struct handoffs handoffs;
    struct handoff handoff;
    struct node_metrics draft; /* belongs to the first loop while it is requested */
    struct node_metrics last;
};

struct node_monitor {
    struct node *node;
    struct monitor *pages;
    /* Of the thread that serves the probes. */
    struct handoffs pings;
    struct handoff ping[NODE_LOOPS_MAX];
    struct state_copy probed;
    struct image *counted; /* a reference to the image in which `out_of_sync` replicas were counted, or NULL */
    size_t out_of_sync;
    /* Of the thread that serves the metrics. */
    struct state_copy logins; /* so that a wrong password does not cost a scrape */
    struct handoffs handoffs;
    struct shard_metrics *shards;
    uint32_t shard_count;
    struct loop_idle idles[NODE_LOOPS_MAX];
    struct topic_metrics topics;
    struct lag_service lag;
    struct lag_table *lag_table; /* the latest snapshot, or NULL */
};

/* Runs on the first loop, which owns this state. */
static void node_snapshot(void *context, struct node_metrics *state)
{
    const struct node *node = context;

    memcpy(state->cluster_id, node->service.cluster_id, sizeof(state->cluster_id));
    state->image = image_ref(node->image);
    state->ready = node->ready;
    state->fenced = node->fenced;
    state->unheard = node->ready && node_is_unheard(node, env_now_ns(node->env));
    state->address_pending = address_delay_is_pending(&node->address_delay, env_now_ns(node->env));
    state->stopping = node->state >= NODE_STOPPING;
    for (size_t i = 0; i < directories_count(node->service.directories); i++) {
        state->failed |= (uint64_t)directories_failed(node->service.directories, i) << i;
        state->scrubs[i] = scrub_status(node->service.shards[0].scrub, i);
    }
}

static void state_gather(struct handoff *handoff)
{
    struct state_copy *copy = CONTAINER_OF(handoff, struct state_copy, handoff);

    image_unref(copy->draft.image);
    copy->draft = (struct node_metrics){0};
    node_snapshot(copy->node, &copy->draft);
    handoff_give(handoff);
}

static void state_init(struct state_copy *copy, struct node *node)
{
    copy->node = node;
    copy->handoff = (struct handoff){.env = node->env, .gather = state_gather};
    handoffs_init(&copy->handoffs);
    handoffs_add(&copy->handoffs, &copy->handoff);
}

static void state_deinit(struct state_copy *copy)
{
    image_unref(copy->draft.image);
    image_unref(copy->last.image);
    handoffs_deinit(&copy->handoffs);
}

/* False if the first loop has not responded in time; `last` then stays as it was. */
static bool state_renew(struct state_copy *copy, uint64_t timeout_ns)
{
    handoffs_request(&copy->handoffs, timeout_ns);
    if (!handoff_take(&copy->handoff)) {
        return false;
    }
    image_unref(copy->last.image);
    copy->last = copy->draft;
    copy->draft.image = NULL;
    return true;
}

/* Takes over the snapshots that the loops have delivered since the last call. */
static void monitor_take(struct node_monitor *monitor)
{
    for (uint32_t i = 0; i < monitor->shard_count; i++) {
        shard_metrics_take(&monitor->shards[i]);
    }
    if (handoff_take(&monitor->lag.handoff)) {
        lag_table_unref(monitor->lag_table);
        monitor->lag_table = lag_table_ref(monitor->lag.last);
    }
}

static void monitor_refresh(struct node_monitor *monitor)
{
    monitor_take(monitor);
    handoffs_request(&monitor->handoffs, MONITOR_SCRAPE_WAIT_NS);
    monitor_take(monitor);
}

/* --- health --- */

static void check_loops(struct node_monitor *monitor, struct health *health)
{
    uint64_t silent_ns = 0;

    handoffs_request(&monitor->pings, 0);
    for (uint32_t i = 0; i < monitor->shard_count; i++) {
        const uint64_t pending_ns = handoff_pending_ns(&monitor->ping[i]);

        silent_ns = pending_ns > silent_ns ? pending_ns : silent_ns;
    }
    if (silent_ns < MONITOR_HANGS_NS) {
        health_add(health, "loops", true, "all event loops are responsive");
    } else {
        health_add(health, "loops", false, "an event loop has not responded for %llu seconds",
                   (unsigned long long)(silent_ns / NS_PER_SECOND));
    }
}

static void check_replicas(struct node_monitor *monitor, struct image *image, struct health *health)
{
    if (image != monitor->counted) {
        image_unref(monitor->counted);
        monitor->counted = image_ref(image);
        monitor->out_of_sync = node_replicas_out_of_sync(image, monitor->node->id);
    }
    const size_t lagging = monitor->out_of_sync;

    if (lagging == 0) {
        health_add(health, "replicas", true, "all replicas of partitions with a leader are in sync");
    } else {
        health_add(health, "replicas", false, "%zu of the node's replicas %s not in sync yet", lagging,
                   lagging == 1 ? "is" : "are");
    }
}

static void node_health(void *context, enum health_question question, struct health *health)
{
    struct node_monitor *monitor = context;
    const struct node_metrics *state = &monitor->probed.last;

    check_loops(monitor, health);
    if (question == HEALTH_LIVE) {
        return;
    }
    const bool current = state_renew(&monitor->probed, MONITOR_PROBE_WAIT_NS);

    health_add(health, "started", state->ready, "%s",
               state->ready ? "the node is registered and has all metadata"
                            : "the node is waiting for the controllers or loading its logs: see the server log");
    if (question == HEALTH_STARTED) {
        return;
    }
    if (!current) {
        health_add(health, "serving", false, "the first event loop is not responding");
        return;
    }
    if (state->address_pending) {
        health_add(health, "address", false, MONITOR_ADDRESS_PENDING);
        return;
    }
    health_add(health, "serving", state->ready && !state->stopping && !state->fenced && !state->unheard, "%s",
               state->stopping  ? "the node is shutting down"
               : state->fenced  ? "the node is fenced: the controllers do not receive its heartbeats"
               : state->unheard ? "no controller accepts heartbeats: the node is fenced, or no controller is active"
               : state->ready   ? "the node is serving clients"
                                : "the node is still starting");
    check_replicas(monitor, state->image, health);
    health_add(health, "disks", state->failed == 0, "%s",
               state->failed == 0 ? "all log directories are online" : "a log directory is offline");
}

/* --- metrics --- */

static double idle_share(struct loop_idle *idle, const struct shard_report *report)
{
    const uint64_t passed_ns = report->now_ns > idle->now_ns ? report->now_ns - idle->now_ns : 0;

    if (passed_ns >= IDLE_NS || idle->idle_ns == 0) {
        idle->share = passed_ns > 0 ? (double)(report->idle_ns - idle->idle_ns) / (double)passed_ns : 1;
        idle->share = idle->share > 1 ? 1 : idle->share;
        idle->now_ns = report->now_ns;
        idle->idle_ns = report->idle_ns;
    }
    return idle->share;
}

static void measure_directories(const struct node_monitor *monitor, struct directory_metrics *directories, size_t count)
{
    const struct node *node = monitor->node;

    for (size_t i = 0; i < count; i++) {
        const char *path = directories_path(node->service.directories, i);

        directories[i] = (struct directory_metrics){
            .path = path, .failed = (monitor->shards[0].last->node.failed >> i & 1) != 0};
        directories[i].measured =
            !directories[i].failed && disk_space(node->env->disk, path, &directories[i].space) == STATUS_OK;
    }
}

static int64_t wall_ms(void)
{
    struct timespec now;

    clock_gettime(CLOCK_REALTIME, &now);
    return (int64_t)now.tv_sec * 1000 + now.tv_nsec / (int64_t)NS_PER_MS;
}

/* Whether every loop has delivered at least one snapshot. */
static bool monitor_has_snapshots(const struct node_monitor *monitor)
{
    for (uint32_t i = 0; i < monitor->shard_count; i++) {
        if (!monitor->shards[i].last->known) {
            return false;
        }
    }
    return true;
}

/* A loop that waits for a hung disk delivers no snapshot, so the directories' watch is read on this thread. */
static void write_problems(const struct node_monitor *monitor, struct exposition *out)
{
    struct problem_set set = {0};
    struct arena arena;

    for (uint32_t i = 0; i < monitor->shard_count; i++) {
        for (int id = 0; id < PROBLEM_COUNT; id++) {
            set.has[id] = set.has[id] || monitor->shards[i].last->problems.has[id];
        }
    }
    arena_init(&arena, SIZE_MAX / 2);
    node_check_own_directories(monitor->node, monitor->shards[0].last->node.image,
                               &(struct problems){.arena = &arena, .set = &set});
    arena_deinit(&arena);
    problem_set_write_metric(&set, out);
}

static void write_page(struct node_monitor *monitor, bool partitions, struct exposition *out)
{
    const struct shard_report *reports[NODE_LOOPS_MAX];
    struct directory_metrics directories[REPLICA_DIRECTORIES_MAX];
    double idle[NODE_LOOPS_MAX];
    struct node_view view = {
        .shards = reports,
        .shard_count = monitor->shard_count,
        .idle = idle,
        .routes = monitor->shards[0].routes,
        .route_count = monitor->shards[0].route_count,
        .listener_names = monitor->node->service.listener_names,
        .listener_count = monitor->node->service.listener_count,
        .directories = directories,
        .directory_count = directories_count(monitor->node->service.directories),
    };

    for (size_t i = 0; i < view.directory_count; i++) {
        view.estimates[i] = replica_set_estimate(&monitor->node->service.shards[0].replicas, i);
        view.full_in_ms[i] = monitor->node->service.full_in_ms[i];
        view.write_paths[i] = write_path_state(&view.estimates[i]->path, env_clock_ns(monitor->node->env));
    }
    monitor_refresh(monitor);
    monitor_write_staleness(&monitor->handoffs, out);
    if (!monitor_has_snapshots(monitor)) {
        return; /* omit unknown metrics: a 0 would be taken for a measurement */
    }
    view.lag = monitor->lag_table;
    view.now_ms = wall_ms();
    for (uint32_t i = 0; i < monitor->shard_count; i++) {
        reports[i] = monitor->shards[i].last;
        idle[i] = idle_share(&monitor->idles[i], reports[i]);
    }
    view.image = monitor->shards[0].last->node.image;
    measure_directories(monitor, directories, view.directory_count);
    if (partitions) {
        node_pages_partitions(&view, out);
    } else {
        node_pages_metrics(&view, &monitor->topics, out);
        write_problems(monitor, out);
        quota_ledger_write_metrics(monitor->node->gate.quotas, out);
        registry_service_write_metrics(node_registry(monitor->node), out);
    }
}

static void node_metrics(void *context, struct exposition *out)
{
    struct node_monitor *monitor = context;

    write_page(monitor, false, out);
    monitor_write_cluster(monitor->node->options.config, monitor->shards[0].last->node.cluster_id, out);
}

static void node_partitions(void *context, struct exposition *out)
{
    write_page(context, true, out);
}

static const struct image *node_image(void *context)
{
    struct node_monitor *monitor = context;

    (void)state_renew(&monitor->logins, MONITOR_PROBE_WAIT_NS);
    return monitor->logins.last.image;
}

struct monitor_server node_monitor_server(struct node *node)
{
    return (struct monitor_server){node->options.config,    node->security,   node->logins, node->audit, NULL,
                                   MONITOR_SPARE_PORT_NODE, &node->scraped_ms};
}

struct registry_service *node_registry(const struct node *node)
{
    return node->service.registry;
}

struct node_monitor *node_monitor_start(struct node *node, struct env *env)
{
    static const struct monitor_pages pages = {
        .health = node_health, .metrics = node_metrics, .partitions = node_partitions, .image = node_image};
    const struct monitor_server server = node_monitor_server(node);
    struct node_monitor *monitor = memory_alloc_zero(1, sizeof(*monitor));

    monitor->node = node;
    monitor->shard_count = node->service.shard_count;
    monitor->shards = memory_alloc_zero(monitor->shard_count, sizeof(*monitor->shards));
    handoffs_init(&monitor->handoffs);
    handoffs_init(&monitor->pings);
    state_init(&monitor->probed, node);
    state_init(&monitor->logins, node);
    topic_metrics_init(&monitor->topics);
    for (uint32_t i = 0; i < monitor->shard_count; i++) {
        shard_metrics_init(&monitor->shards[i], &node->service.shards[i]);
        monitor->shards[i].find_problems = node_note_problems;
        handoffs_add(&monitor->handoffs, &monitor->shards[i].handoff);
        monitor->ping[i] = (struct handoff){.env = node->service.shards[i].env, .gather = handoff_give};
        handoffs_add(&monitor->pings, &monitor->ping[i]);
        monitor->idles[i].now_ns = env_now_ns(node->service.shards[i].env);
    }
    monitor->shards[0].look = node_snapshot;
    monitor->shards[0].look_context = node;
    lag_service_init(&monitor->lag, env, &node->service);
    handoffs_add(&monitor->handoffs, &monitor->lag.handoff);
    monitor->pages = monitor_start(&server, &pages, monitor);
    node->http_port = monitor_port(monitor->pages);
    return monitor;
}

static void lag_stopped(void *context)
{
    env_stop(context);
}

void node_monitor_stop(struct node_monitor *monitor)
{
    handoffs_cancel(&monitor->handoffs);
    handoffs_cancel(&monitor->probed.handoffs);
    handoffs_cancel(&monitor->logins.handoffs);
    monitor_stop(monitor->pages);
    lag_service_stop(&monitor->lag, lag_stopped, monitor->lag.handoff.env);
}

void node_monitor_destroy(struct node_monitor *monitor)
{
    for (uint32_t i = 0; i < monitor->shard_count; i++) {
        shard_metrics_deinit(&monitor->shards[i]);
    }
    lag_table_unref(monitor->lag_table);
    lag_service_deinit(&monitor->lag);
    handoffs_deinit(&monitor->handoffs);
    handoffs_deinit(&monitor->pings);
    state_deinit(&monitor->probed);
    state_deinit(&monitor->logins);
    image_unref(monitor->counted);
    topic_metrics_deinit(&monitor->topics);
    memory_free(monitor->shards);
    memory_free(monitor);
}

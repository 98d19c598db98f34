/* Collects snapshots from the controller's loop and serves the health and metrics pages from them; see
 * controller_monitor.h. There are two snapshots: the loop writes one while the HTTP thread reads the other. */
#include "controller/controller_monitor.h"

#include "common/base/memory.h"
#include "common/config/controller_config.h"
#include "common/http/disk_metrics.h"
#include "common/http/monitor.h"
#include "common/http/snapshot_handoff.h"
#include "common/rpc/cluster_rules.h"
#include "common/rpc/server/quota/quota_ledger.h"
#include "controller/api/api.h"
#include "controller/console/console.h"
#include "controller/controller.h"
#include "controller/controller_metrics.h"
#include "controller/store/keeper.h"

/* The shortest interval over which rates are measured. */
#define RATE_INTERVAL_NS (5 * NS_PER_SECOND)

/* The counters at the start of the current interval, and the rates of the previous one. */
struct rates {
    uint64_t now_ns;
    uint64_t last_index;
    struct machine_tally tally;
    double commit_seconds;
    double entries_a_second;
};

/* Probes run on another thread than scrapes, so they have a snapshot of their own. */
struct probe_state {
    struct handoffs handoffs;
    struct handoff handoff;
    struct quorum_status quorum; /* belongs to the loop while it is requested */
    bool address_pending;        /* likewise; advertised.listeners.delay.ms has not passed */
    bool started;                /* the loop has responded once */
};

struct controller_monitor {
    struct env *env;
    const struct config *config;
    const char *cluster_id;
    const char *directory; /* of the metadata */
    uint64_t address_delay_end_ns;
    struct rates rates;
    struct controller *controller;
    struct monitor *pages;
    struct console *console;
    struct probe_state probe;
    struct handoffs handoffs;
    struct handoff handoff;
    struct controller_metrics metrics[2];
    struct controller_metrics *last;  /* belongs to the HTTP thread */
    struct controller_metrics *draft; /* belongs to the loop while a snapshot is requested */
};

/* Runs on the controller's loop. */
static void monitor_gather(struct handoff *handoff)
{
    const struct controller_monitor *monitor = CONTAINER_OF(handoff, struct controller_monitor, handoff);
    const struct rpc_server *server = controller_server(monitor->controller);
    const struct store_keeper *keeper = controller_machine(monitor->controller)->keeper;
    const struct store_keeper_status store = store_keeper_status(keeper);
    struct controller_metrics *metrics = monitor->draft;

    image_unref(metrics->image);
    metrics->known = true;
    metrics->now_ns = env_now_ns(monitor->env);
    metrics->stall = env_longest_stall(monitor->env);
    metrics->active = controller_is_active(monitor->controller);
    metrics->image = image_ref(controller_image(monitor->controller));
    controller_quorum_status(monitor->controller, &metrics->quorum);
    metrics->tally = controller_machine(monitor->controller)->tally;
    metrics->balancer = balancer_measure(controller_machine(monitor->controller)->balancer);
    api_note_problems(controller_machine(monitor->controller), controller_audit(monitor->controller),
                      &metrics->problems);
    machine_names_share(controller_machine(monitor->controller), &metrics->shared_machines);
    metrics->has_store = keeper != NULL;
    metrics->backup_age_ms = store.backup_age_ms;
    metrics->backup_failures = store.backup_failures;
    metrics->backup_unconfirmed = store.backup_age_ms >= 0 && (!store.backed_up || store.backup_error != NULL);
    rpc_server_stats_get(server, &metrics->server);
    memcpy(metrics->tallies, rpc_server_tallies(server), metrics->route_count * sizeof(*metrics->tallies));
    handoff_give(handoff);
}

static void monitor_take(struct controller_monitor *monitor)
{
    if (handoff_take(&monitor->handoff)) {
        struct controller_metrics *given = monitor->draft;

        monitor->draft = monitor->last;
        monitor->last = given;
    }
}

static void monitor_refresh(struct controller_monitor *monitor)
{
    monitor_take(monitor);
    handoffs_request(&monitor->handoffs, MONITOR_SCRAPE_WAIT_NS);
    monitor_take(monitor);
}

/* Runs on the controller's loop. */
static void probe_gather(struct handoff *handoff)
{
    struct controller_monitor *monitor = CONTAINER_OF(handoff, struct controller_monitor, probe.handoff);

    controller_quorum_status(monitor->controller, &monitor->probe.quorum);
    monitor->probe.address_pending = env_now_ns(monitor->env) < monitor->address_delay_end_ns;
    handoff_give(handoff);
}

static void controller_health(void *context, enum health_question question, struct health *health)
{
    struct probe_state *probe = &((struct controller_monitor *)context)->probe;

    probe->started = handoff_take(&probe->handoff) || probe->started;
    handoffs_request(&probe->handoffs, question == HEALTH_LIVE ? 0 : MONITOR_PROBE_WAIT_NS);
    const bool current = handoff_take(&probe->handoff);
    const bool responds = question == HEALTH_READY ? current : handoff_pending_ns(&probe->handoff) < MONITOR_HANGS_NS;

    probe->started = probe->started || current;
    health_add(health, "loop", responds, "%s",
               responds ? "the event loop is responsive" : "the event loop is not responding");
    if (question == HEALTH_LIVE) {
        return;
    }
    health_add(health, "started", probe->started, "%s",
               probe->started ? "the metadata is loaded" : "the controller is still starting");
    if (question == HEALTH_READY && current) {
        const int32_t leader = probe->quorum.leader_id;
        const bool caught_up = probe->quorum.caught_up;

        health_add(health, "quorum", leader >= 0, leader >= 0 ? "controller %d is active" : "no controller is active",
                   leader);
        health_add(health, "metadata", caught_up, "%s",
                   caught_up ? "the controller has all committed metadata"
                             : "the controller has not caught up with the active controller");
        if (probe->address_pending) {
            health_add(health, "address", false, MONITOR_ADDRESS_PENDING);
        }
    }
}

/* Updates the metrics that Kafka reports as rates and averages, at most once in RATE_INTERVAL_NS. */
static void monitor_update_rates(struct controller_monitor *monitor)
{
    struct controller_metrics *metrics = monitor->last;
    struct rates *rates = &monitor->rates;

    if (metrics->known && metrics->now_ns - rates->now_ns >= RATE_INTERVAL_NS) {
        const uint64_t commits = metrics->tally.commits - rates->tally.commits;
        const uint64_t entries = metrics->quorum.last_index - rates->last_index;

        rates->commit_seconds =
            commits > 0 ? (double)(metrics->tally.commit_ns - rates->tally.commit_ns) / (double)commits / 1e9 : 0;
        rates->entries_a_second =
            rates->now_ns > 0 ? (double)entries * 1e9 / (double)(metrics->now_ns - rates->now_ns) : 0;
        rates->tally = metrics->tally;
        rates->last_index = metrics->quorum.last_index;
        rates->now_ns = metrics->now_ns;
    }
    metrics->commit_seconds = rates->commit_seconds;
    metrics->entries_a_second = rates->entries_a_second;
}

static void monitor_write_problems(const struct controller_monitor *monitor, const struct directory_metrics *directory,
                                   struct exposition *out)
{
    const struct controller_metrics *metrics = monitor->last;
    struct problem_set set = metrics->problems;
    struct problems problems = {.set = &set};

    if (directory->measured) {
        api_check_disk_space(directory->path, &directory->space, &problems);
    }
    if (metrics->active) {
        problems_add_metadata(&problems, metrics->image, monitor->config);
        set.has[PROBLEM_MACHINE_HOLDS_MAJORITY] =
            shared_machines_hold_majority(&metrics->shared_machines, metrics->image);
    }
    problem_set_write_metric(&set, out);
}

static void controller_metrics(void *context, struct exposition *out)
{
    struct controller_monitor *monitor = context;
    struct directory_metrics directory = {.path = monitor->directory};

    monitor_write_cluster(monitor->config, monitor->cluster_id, out);
    directory.measured = disk_space(monitor->env->disk, directory.path, &directory.space) == STATUS_OK;
    disk_metrics_write(&directory, 1, out);
    monitor_refresh(monitor);
    monitor_update_rates(monitor);
    monitor_write_staleness(&monitor->handoffs, out);
    controller_metrics_write(monitor->last, out);
    monitor_write_problems(monitor, &directory, out);
    quota_ledger_write_metrics(controller_quotas(monitor->controller), out);
}

static const struct image *monitor_image(void *context)
{
    struct controller_monitor *monitor = context;

    monitor_refresh(monitor);
    return monitor->last->quorum.has_caught_up ? monitor->last->image : NULL;
}

static const struct image *monitor_written_image(void *context)
{
    const struct controller_monitor *monitor = context;

    return monitor->last->image;
}

/* Runs on the controller's loop. */
static void console_look(void *context, struct loop_view *view)
{
    struct controller_monitor *monitor = context;
    const struct machine *machine = controller_machine(monitor->controller);
    struct quorum_status quorum;

    controller_quorum_status(monitor->controller, &quorum);
    console_set_members(monitor->console, machine_members(machine));
    view->image = quorum.has_caught_up ? image_ref(controller_image(monitor->controller)) : NULL;
    view->active = quorum.leader_id;
    view->epoch = (int64_t)quorum.term;
    /* The console outlives the quorum during a shutdown. */
    view->stored = machine->quorum != NULL ? quorum_commands_end(machine->quorum) : 0;
    view->applied = quorum.applied_index;
}

struct controller_monitor *controller_monitor_start(struct env *env, struct controller *controller,
                                                    const struct config *config, uint64_t console_descriptors)
{
    static const struct monitor_pages pages = {.health = controller_health,
                                               .metrics = controller_metrics,
                                               .image = monitor_image,
                                               .written_image = monitor_written_image};
    struct machine *machine = controller_machine(controller);
    struct monitor_server server = {config, controller_security(controller), controller_credentials(controller),
                                    controller_audit(controller), NULL, MONITOR_SPARE_PORT_CONTROLLER,
                                    &machine->scraped_ms};
    struct controller_monitor *monitor = memory_alloc_zero(1, sizeof(*monitor));

    monitor->env = env;
    monitor->config = config;
    monitor->cluster_id = machine->options.cluster_id;
    monitor->directory = controller_config_directory(config);
    monitor->address_delay_end_ns =
        env_now_ns(env) + (uint64_t)config_int32(config, "advertised.listeners.delay.ms") * NS_PER_MS;
    monitor->controller = controller;
    monitor->handoff = (struct handoff){.env = env, .gather = monitor_gather};
    for (int i = 0; i < 2; i++) {
        struct controller_metrics *metrics = &monitor->metrics[i];

        metrics->routes = rpc_server_routes(controller_server(controller), &metrics->route_count);
        metrics->tallies = memory_alloc_zero(metrics->route_count, sizeof(*metrics->tallies));
    }
    monitor->last = &monitor->metrics[0];
    monitor->draft = &monitor->metrics[1];
    handoffs_init(&monitor->handoffs);
    handoffs_add(&monitor->handoffs, &monitor->handoff);
    monitor->probe.handoff = (struct handoff){.env = env, .gather = probe_gather};
    handoffs_init(&monitor->probe.handoffs);
    handoffs_add(&monitor->probe.handoffs, &monitor->probe.handoff);
    monitor->console = console_create(&(struct console_options){server, machine_members(machine),
                                                                machine->options.cluster_id,
                                                                console_descriptors, env, console_look, monitor});
    server.application = console_application(monitor->console);
    monitor->pages = monitor_start(&server, &pages, monitor);
    machine->http_port = monitor_port(monitor->pages);
    return monitor;
}

void controller_monitor_stop(struct controller_monitor *monitor)
{
    handoffs_cancel(&monitor->handoffs);
    handoffs_cancel(&monitor->probe.handoffs);
    console_stop(monitor->console);
    monitor_stop(monitor->pages);
}

void controller_monitor_destroy(struct controller_monitor *monitor)
{
    for (int i = 0; i < 2; i++) {
        image_unref(monitor->metrics[i].image);
        memory_free(monitor->metrics[i].tallies);
    }
    console_destroy(monitor->console);
    handoffs_deinit(&monitor->handoffs);
    handoffs_deinit(&monitor->probe.handoffs);
    memory_free(monitor);
}

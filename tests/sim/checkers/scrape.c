/* See scrape.h. */
#include "tests/sim/checkers/scrape.h"

#include "common/base/memory.h"
#include "storage-node/lag/lag_service.h"
#include "storage-node/monitor/node_pages.h"
#include "storage-node/monitor/topic_metrics.h"
#include "storage-node/node/node_private.h"

#include <stdlib.h>

/* Every loop of a calm node has had its turns after this time. */
#define TURNS_NS (500 * NS_PER_MS)

/* What it allocates belongs to the node's process. */
struct scrape {
    struct node *node;
    struct env *env;
    struct handoffs handoffs;
    struct shard_metrics shards[SIM_LOOPS_MAX];
    struct lag_service lag;
    struct topic_metrics topics;
    const char *const *lines;
    const char *missing; /* the first of them that the last pages lacked; NULL: none */
    int64_t *sums;       /* see scrape_add; or NULL */
};

static void scrape_look(void *context, struct node_metrics *facts)
{
    const struct scrape *scrape = context;

    facts->image = image_ref(scrape->node->image);
}

static void scrape_begin(void *context)
{
    struct scrape *scrape = context;
    struct service *service = &scrape->node->service;

    handoffs_init(&scrape->handoffs);
    topic_metrics_init(&scrape->topics);
    for (uint32_t i = 0; i < service->shard_count; i++) {
        shard_metrics_init(&scrape->shards[i], &service->shards[i]);
        handoffs_add(&scrape->handoffs, &scrape->shards[i].handoff);
    }
    scrape->shards[0].look = scrape_look;
    scrape->shards[0].look_context = scrape;
    lag_service_init(&scrape->lag, scrape->env, service);
    handoffs_add(&scrape->handoffs, &scrape->lag.handoff);
}

/* Without patience it only posts the questions. */
static void scrape_ask(void *context)
{
    struct scrape *scrape = context;

    handoffs_request(&scrape->handoffs, 0);
}

static void scrape_write(struct scrape *scrape, const struct shard_report *const *reports, struct exposition *out)
{
    const struct service *service = &scrape->node->service;
    const struct directory_metrics directory = {.path = "/data", .measured = true};
    const double idle[SIM_LOOPS_MAX] = {0};
    const struct node_view view = {.image = reports[0]->node.image,
                                   .shards = reports,
                                   .shard_count = service->shard_count,
                                   .idle = idle,
                                   .routes = scrape->shards[0].routes,
                                   .route_count = scrape->shards[0].route_count,
                                   .lag = handoff_take(&scrape->lag.handoff) ? scrape->lag.last : NULL,
                                   .now_ms = env_wall_ms(scrape->env),
                                   .listener_names = service->listener_names,
                                   .listener_count = service->listener_count,
                                   .directories = &directory,
                                   .estimates = {replica_set_estimate(&service->shards[0].replicas, 0)},
                                   .directory_count = 1};

    node_pages_metrics(&view, &scrape->topics, out);
    node_pages_partitions(&view, out);
    buffer_append(&out->text, "", 1);
}

static void scrape_read(void *context)
{
    struct scrape *scrape = context;
    const struct shard_report *reports[SIM_LOOPS_MAX] = {scrape->shards[0].last};
    const char *const *line = scrape->lines;
    struct exposition out;

    for (uint32_t i = 0; i < scrape->node->service.shard_count; i++) {
        shard_metrics_take(&scrape->shards[i]);
        reports[i] = scrape->shards[i].last;
        if (!reports[i]->known) {
            return;
        }
    }
    exposition_init(&out, false);
    scrape_write(scrape, reports, &out);
    for (; scrape->sums != NULL && scrape->lag.last != NULL && *line != NULL; line++) {
        const char *found = strstr((const char *)out.text.data, *line);

        scrape->sums[line - scrape->lines] += found != NULL ? strtoll(found + strlen(*line), NULL, 10) : 0;
    }
    while (*line != NULL && strstr((const char *)out.text.data, *line) != NULL) {
        line++;
    }
    scrape->missing = *line;
    exposition_deinit(&out);
}

static void scrape_stopped(void *context)
{
    (void)context;
}

static void scrape_stop(void *context)
{
    struct scrape *scrape = context;

    lag_service_stop(&scrape->lag, scrape_stopped, NULL);
}

static void scrape_end(void *context)
{
    struct scrape *scrape = context;

    for (uint32_t i = 0; i < scrape->node->service.shard_count; i++) {
        shard_metrics_deinit(&scrape->shards[i]);
    }
    lag_service_deinit(&scrape->lag);
    handoffs_deinit(&scrape->handoffs);
    topic_metrics_deinit(&scrape->topics);
}

/* Runs `step` in the node, then lets the loops work. False if the world has failed: then the scrape is left as it is,
 * and the world never runs again. */
static bool scrape_step(struct scene *scene, unsigned node, void (*step)(void *context), struct scrape *scrape)
{
    if (cluster_node_running(scene->cluster, node) != scrape->node) {
        sim_fail(scene->world, "%s ends while it is scraped", scene->hosts[node]);
        return false;
    }
    sim_process_run(cluster_node(scene->cluster, node), 0, step, scrape);
    sim_run_for(scene->world, TURNS_NS);
    return sim_failure(scene->world) == NULL;
}

static void scrape_create(void *context)
{
    *(struct scrape **)context = memory_alloc_zero(1, sizeof(struct scrape));
}

static bool scrape_run(struct scene *scene, unsigned node, const char *const *lines, uint64_t limit_ns,
                       const char **missing, int64_t *sums)
{
    struct sim_process *process = cluster_node(scene->cluster, node);
    const uint64_t end_ns = sim_now_ns(scene->world) + limit_ns;
    struct scrape *scrape = NULL;
    bool well;

    sim_process_run(process, 0, scrape_create, &scrape);
    scrape->node = cluster_node_running(scene->cluster, node);
    scrape->env = sim_env(process, 0);
    scrape->lines = lines;
    scrape->sums = sums;
    scrape->missing = lines[0];
    well = scrape_step(scene, node, scrape_begin, scrape);
    while (well && scrape->missing != NULL && sim_now_ns(scene->world) < end_ns) {
        well = scrape_step(scene, node, scrape_ask, scrape) && scrape_step(scene, node, scrape_read, scrape);
    }
    *missing = scrape->missing;
    if (!well || !scrape_step(scene, node, scrape_stop, scrape)) {
        return false;
    }
    sim_process_run(process, 0, scrape_end, scrape);
    sim_process_run(process, 0, memory_free, scrape);
    return true;
}

bool scrape_until(struct scene *scene, unsigned node, const char *const *lines, uint64_t limit_ns,
                  const char **missing)
{
    return scrape_run(scene, node, lines, limit_ns, missing, NULL);
}

bool scrape_add(struct scene *scene, unsigned node, const char *const *lines, int64_t *sums)
{
    const char *missing;

    return scrape_run(scene, node, lines, 10 * NS_PER_SECOND, &missing, sums);
}

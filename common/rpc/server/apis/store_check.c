/* See store_check.h. */
#include "common/rpc/server/apis/store_check.h"

#include "common/rpc/server/server.h"
#include "common/store/marker.h"
#include "common/store/probe.h"
#include "common/store/task.h"
#include "common/tier/ownership.h"
#include "common/tier/status.h"
#include "wire/describe_cluster.h"

struct store_probe {
    struct store_task task;
    struct env_timer deadline;
    struct rpc_request *request;
    struct tier_report *report;
    struct uuid cluster_id;
    struct uuid store_id;
    const char *folder;
    struct store_name claims;
    struct store_claim claim; /* the newest in the metadata; zero: the cluster makes none */
    uint64_t random;
    uint64_t began_ns;
    bool late;
};

static bool probe_visit(void *context, const struct store_entry *entry)
{
    (void)context, (void)entry;
    return false;
}

/* Without a marker nothing may be written. A listing still shows the usual reasons why the controllers could not write
 * one, such as a missing bucket or a wrong key. */
static enum status probe_unmarked(struct store_probe *probe)
{
    struct store_task *task = &probe->task;
    const enum status status = store_list(task->store, &task->call, probe->folder, NULL, probe_visit, probe);

    if (status != STATUS_OK) {
        return status;
    }
    return store_fail(&task->call, STATUS_NOT_FOUND,
                      "it can be listed, but no controller has written the cluster's marker: check the controllers' "
                      "settings, and their findings or logs");
}

/* On a worker. The marker comes first, so that nothing is written to another store than the cluster's. */
static enum status probe_work(struct store_task *task)
{
    struct store_probe *probe = CONTAINER_OF(task, struct store_probe, task);

    if (uuid_is_zero(probe->store_id)) {
        return probe_unmarked(probe);
    }
    enum status status = store_marker_check(task->store, &task->call, probe->cluster_id, probe->store_id);

    status = status == STATUS_OK ? store_probe(task->store, &task->call, probe->folder, probe->random) : status;
    return status == STATUS_OK && probe->claim.number > 0
               ? store_claim_find(task->store, &task->call, &probe->claims, probe->claim, &(bool){false})
               : status;
}

static void probe_is_late(void *context)
{
    struct store_probe *probe = context;

    probe->late = true;
    store_task_cancel(&probe->task);
}

static void probe_done(struct store_task *task, enum status status)
{
    struct store_probe *probe = CONTAINER_OF(task, struct store_probe, task);
    struct rpc_request *request = probe->request;
    struct tier_report *report = probe->report;

    env_timer_stop(request->env, &probe->deadline);
    report->probe_ms = (int32_t)((env_now_ns(request->env) - probe->began_ns) / NS_PER_MS);
    if (status == STATUS_CLOSED && probe->late) {
        report->probe_error = arena_format(&request->arena, "no response within %d s", TIER_PROBE_MS / 1000);
    } else if (status != STATUS_OK) {
        report->probe_error = string_of(task->call.problem);
    }
    rpc_request_complete(request);
}

/* The deadline also bounds how long the request delays the server's shutdown. */
void rpc_check_store(struct rpc_request *request, struct store *store, const struct image *image,
                     struct uuid cluster_id, bool owns)
{
    struct tier_report *report = ((struct describe_cluster_response *)request->response)->tier_report;

    if (store == NULL) {
        report->probe_error = STRING("remote.storage.url is not set");
        rpc_request_complete(request);
        return;
    }
    struct store_probe *probe = arena_need(&request->arena, 1, sizeof(*probe));
    const struct store_name cluster = store_folder_of_cluster(cluster_id);

    *probe = (struct store_probe){.task = {.work = probe_work, .done = probe_done, .attempts_max = STORE_ATTEMPTS},
                                  .request = request,
                                  .report = report,
                                  .cluster_id = cluster_id,
                                  .store_id = tier_store_id(image),
                                  .began_ns = env_now_ns(request->env)};
    if (owns && tier_has_claims(image)) {
        probe->claims = store_folder_of_claims(cluster_id, tier_history(image));
        probe->claim = tier_ownership_of(image).claim;
    }
    report->store = string_of(store->url);
    probe->folder = arena_format(&request->arena, "%scluster/probe/", cluster.text).data;
    probe->random = env_random(request->env);
    rpc_request_hold_back(request);
    env_timer_init(&probe->deadline, probe_is_late, probe);
    env_timer_start(request->env, &probe->deadline, TIER_PROBE_MS * NS_PER_MS);
    store_task_start(&probe->task, request->env, store, ENV_LANE_STORE_READ);
}

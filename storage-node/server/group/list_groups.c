/* ListGroups: the groups that this node coordinates, optionally filtered by state and type. Visits every loop. */
#include "common/base/threshold.h"
#include "common/wire/error.h"
#include "storage-node/server/group/group_handlers.h"
#include "storage-node/server/shard/serial_visit.h"

/* Groups examined per loop iteration. */
#define GROUPS_PER_TURN THRESHOLD("groups.listed_per_turn", 500, 1, 2)

/* The partial result and the cursor of the listing. */
struct list_walk {
    struct group_list list;
    struct group_coordinator *groups; /* the coordinator being listed; NULL: take the next one */
    size_t coordinator;
    size_t group;
    bool loading;
};

static void list_visit(struct shard *shard, struct tour *tour)
{
    struct list_walk *walk = tour->context;
    struct rpc_request *request = tour->request;

    if (walk->groups != NULL && !group_service_has(&shard->groups, walk->groups)) {
        walk->groups = NULL; /* the coordinator has ended since the last iteration */
        walk->loading = true;
    }
    for (;;) {
        if (walk->groups == NULL) {
            walk->groups = group_service_next(&shard->groups, &walk->coordinator, &walk->loading);
            walk->group = 0;
        }
        if (walk->groups == NULL) {
            break;
        }
        if (group_coordinator_list(walk->groups, request->body, &walk->group, GROUPS_PER_TURN, &request->arena,
                                   &walk->list)) {
            tour_pause(tour, list_visit, NULL);
            return;
        }
        walk->groups = NULL;
    }
    walk->loading = walk->loading || shard_opens_leader(shard, STRING(GROUP_TOPIC));
    walk->coordinator = 0;
    tour_next(tour);
}

static void list_finish(struct tour *tour)
{
    const struct list_walk *walk = tour->context;
    struct rpc_request *request = tour->request;
    struct list_groups_response *response = request->response;

    response->error_code = walk->loading ? ERROR_COORDINATOR_LOAD_IN_PROGRESS : ERROR_NONE;
    response->groups = arena_need(&request->arena, (size_t)walk->list.count, sizeof(*response->groups));
    for (const struct group_listed *row = walk->list.first; row != NULL && !walk->loading; row = row->next) {
        response->groups[response->groups_count++] = row->group;
    }
    rpc_request_complete(request);
}

void handle_list_groups(struct rpc_request *request)
{
    tour_start(request, list_visit, list_finish, arena_need(&request->arena, 1, sizeof(struct list_walk)));
}

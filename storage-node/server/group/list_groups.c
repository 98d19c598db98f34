/* ListGroups: the groups that this node coordinates, optionally filtered by state and type. Visits every loop. */
#include "common/base/threshold.h"
#include "common/wire/error.h"
#include "storage-node/server/group/group_handlers.h"
#include "storage-node/server/shard/coordinator_route.h"

/* Groups examined per loop iteration. */
#define GROUPS_PER_TURN THRESHOLD("groups.listed_per_turn", 500, 1, 2)

struct list_walk {
    struct coordinator_listing listing;
    struct group_list list;
};

static bool list_some(struct coordinator_listing *listing, struct rpc_request *request, void *coordinator,
                      size_t *cursor)
{
    return group_coordinator_list(coordinator, request->body, cursor, GROUPS_PER_TURN, &request->arena,
                                  &CONTAINER_OF(listing, struct list_walk, listing)->list);
}

static void list_finish(struct coordinator_listing *listing, struct rpc_request *request)
{
    const struct list_walk *walk = CONTAINER_OF(listing, struct list_walk, listing);
    const struct list_groups_request *body = request->body;
    struct list_groups_response *response = request->response;
    const bool all = rpc_is_allowed(request, ACL_DESCRIBE, ACL_CLUSTER, ACL_CLUSTER_NAME);

    response->error_code = listing->incomplete ? ERROR_COORDINATOR_LOAD_IN_PROGRESS : ERROR_NONE;
    response->groups = arena_need(&request->arena, (size_t)walk->list.count, sizeof(*response->groups));
    for (const struct group_listed *row = walk->list.first; row != NULL && !listing->incomplete; row = row->next) {
        const bool denied =
            (!all || body->include_denied) && !rpc_is_allowed(request, ACL_DESCRIBE, ACL_GROUP, row->group.group_id);

        if (all || !denied) {
            response->groups[response->groups_count] = row->group;
            response->groups[response->groups_count++].denied = denied;
        }
    }
    rpc_request_complete(request);
}

void handle_list_groups(struct rpc_request *request)
{
    struct list_walk *walk = arena_need(&request->arena, 1, sizeof(*walk));

    walk->listing =
        (struct coordinator_listing){.type = COORDINATOR_KEY_GROUP, .list = list_some, .finish = list_finish};
    coordinator_listing_start(&walk->listing, request);
}

/* See coordinator_route.h. */
#include "storage-node/server/shard/coordinator_route.h"

#include "common/wire/error.h"
#include "storage-node/server/shard/scatter.h"

static const struct {
    const char *topic;
    size_t offset; /* of the kind's struct coordinators in struct shard */
} kinds[COORDINATOR_KEY_TYPES] = {
    [COORDINATOR_KEY_GROUP] = {GROUP_TOPIC, offsetof(struct shard, groups.coordinators)},
    [COORDINATOR_KEY_TRANSACTION] = {TRANSACTION_TOPIC, offsetof(struct shard, transactions.coordinators)},
    [COORDINATOR_KEY_SHARE] = {SHARE_STATE_TOPIC, offsetof(struct shard, share_coordinators.set)},
};

static struct coordinators *coordinators_of(struct shard *shard, enum coordinator_key_type type)
{
    return (void *)((char *)shard + kinds[type].offset);
}

struct string coordinator_topic(enum coordinator_key_type type)
{
    return string_of(kinds[type].topic);
}

struct coordinator_location coordinator_location_find(const struct image *image, enum coordinator_key_type type,
                                                      struct string key)
{
    const struct topic_image *topic = image_topic_by_name(image, coordinator_topic(type));
    struct coordinator_location location = {.type = type, .leader = -1, .error = ERROR_COORDINATOR_NOT_AVAILABLE};
    struct partition_image row;

    if (topic == NULL || topic_image_partition_count(topic) == 0) {
        return location;
    }
    location.topic_id = topic_image_id(topic);
    location.partition = group_partition(key, topic_image_partition_count(topic));
    if (topic_image_partition(topic, location.partition, &row) && row.leader >= 0) {
        location.leader = row.leader;
        location.leader_epoch = row.leader_epoch;
        location.error = ERROR_NONE;
    }
    return location;
}

static void route_arrived(struct shard_call *call)
{
    struct coordinator_route *route = CONTAINER_OF(call, struct coordinator_route, call);
    const struct coordinator_location *location = &route->location;
    void *coordinator = NULL;
    const int16_t error = coordinators_find(coordinators_of(call->shard, location->type), location->topic_id,
                                            location->partition, &coordinator);

    route->run(route, coordinator, error);
}

static void request_arrived(struct rpc_request *request)
{
    route_arrived(&((struct coordinator_route *)request->handler_state)->call);
}

bool coordinator_route(struct coordinator_route *route)
{
    const struct shard *home = route->call.home;

    if (route->location.error != ERROR_NONE || route->location.leader != home->node_id) {
        return false;
    }
    route->call.shard = shard_at(home, shard_of(home, route->location.topic_id, route->location.partition));
    if (route->request != NULL) {
        route->request->handler_state = route;
        rpc_request_run_on(route->request, route->call.shard->env, request_arrived);
    } else {
        route->call.run = route_arrived;
        shard_call(&route->call);
    }
    return true;
}

static bool coordinators_contain(const struct coordinators *set, const void *coordinator)
{
    const void *other;
    bool loading = false;
    size_t position = 0;

    do {
        other = coordinators_next(set, &position, &loading);
    } while (other != NULL && other != coordinator);
    return other != NULL;
}

static void listing_visit(struct shard *shard, struct scatter *scatter)
{
    struct coordinator_listing *listing = scatter->context;
    const struct coordinators *set = coordinators_of(shard, listing->type);

    if (listing->coordinator != NULL && !coordinators_contain(set, listing->coordinator)) {
        listing->coordinator = NULL; /* the coordinator has ended since the last iteration */
        listing->incomplete = true;
    }
    for (;;) {
        if (listing->coordinator == NULL) {
            listing->coordinator = coordinators_next(set, &listing->position, &listing->incomplete);
            listing->cursor = 0;
        }
        if (listing->coordinator == NULL) {
            break;
        }
        if (listing->list(listing, scatter->request, listing->coordinator, &listing->cursor)) {
            scatter_pause(scatter, listing_visit, NULL);
            return;
        }
        listing->coordinator = NULL;
    }
    listing->incomplete = listing->incomplete || shard_opens_leader(shard, coordinator_topic(listing->type));
    listing->position = 0;
    scatter_next(scatter);
}

static void listing_finish(struct scatter *scatter)
{
    struct coordinator_listing *listing = scatter->context;

    listing->finish(listing, scatter->request);
}

void coordinator_listing_start(struct coordinator_listing *listing, struct rpc_request *request)
{
    shard_scatter_all(request, listing_visit, listing_finish, listing);
}

/* See group_request.h. */
#include "storage-node/server/shard/group_request.h"

#include "common/base/threshold.h"
#include "common/wire/error.h"

/* Groups handled per loop iteration. A request may name thousands. */
#define GROUPS_PER_TURN THRESHOLD("groups.requested_per_turn", 32, 1, 2)

struct coordinator_location group_location_find(const struct image *image, struct string group_id)
{
    return coordinator_location_find(image, STRING(GROUP_TOPIC), group_id);
}

struct coordinator_location coordinator_location_find(const struct image *image, struct string name, struct string key)
{
    const struct topic_image *topic = image_topic_by_name(image, name);
    struct coordinator_location place = {.leader = -1, .error = ERROR_COORDINATOR_NOT_AVAILABLE};
    struct partition_image row;

    if (topic == NULL || topic_image_partition_count(topic) == 0) {
        return place;
    }
    place.topic_id = topic_image_id(topic);
    place.partition = group_partition(key, topic_image_partition_count(topic));
    if (topic_image_partition(topic, place.partition, &row) && row.leader >= 0) {
        place.leader = row.leader;
        place.error = ERROR_NONE;
    }
    return place;
}

/* "/" and the address, as Kafka's tools show it. */
static struct string client_host(struct rpc_request *request)
{
    const struct string peer = string_of(rpc_request_peer(request));
    size_t size = peer.size;

    while (size > 0 && peer.data[size - 1] != ':') {
        size--;
    }
    size -= size > 0 ? 1 : 0;
    return arena_format(&request->arena, "/%.*s", (int)size, peer.data);
}

struct group_client *group_request_client(struct rpc_request *request)
{
    struct group_client *client = arena_need(&request->arena, 1, sizeof(*client));

    client->id = request->client_id.data != NULL ? request->client_id : STRING("");
    client->host = client_host(request);
    return client;
}

static void group_request_answered(struct group_wait *wait)
{
    rpc_request_complete(CONTAINER_OF(wait, struct group_request, wait)->request);
}

static void group_request_arrive(struct rpc_request *request)
{
    struct group_request *group = request->cancel_context;
    struct shard *home = shard_of_request(request);
    struct shard *shard = shard_at(home, shard_of(home, group->place.topic_id, group->place.partition));

    group->run(group, group_coordinator_find(&shard->groups, group->place.topic_id, group->place.partition,
                                             &group->coordinator));
}

static void group_request_visit(struct group_request *group, const struct coordinator_location *place)
{
    struct shard *home = shard_of_request(group->request);

    group->place = *place;
    if (place->error != ERROR_NONE || place->leader != home->node_id) {
        group->run(group, ERROR_NOT_COORDINATOR);
        return;
    }
    rpc_request_run_on(group->request, shard_at(home, shard_of(home, place->topic_id, place->partition))->env,
                       group_request_arrive);
}

static struct group_request *group_request_make(struct rpc_request *request, void *context,
                                                void (*run)(struct group_request *group, int16_t error))
{
    struct group_request *group = arena_need(&request->arena, 1, sizeof(*group));

    *group = (struct group_request){.request = request, .context = context, .run = run};
    group->wait = (struct group_wait){.arena = &request->arena,
                                      .response = request->response,
                                      .version = request->version,
                                      .answered = group_request_answered};
    list_init(&group->wait.link);
    /* The request has no cancel callback: when the connection closes, the group notices by the member's session
     * timeout. That leaves cancel_context free to carry this state. */
    request->cancel_context = group;
    return group;
}

void group_request_start(struct rpc_request *request, struct string group_id, void *context,
                         void (*run)(struct group_request *group, int16_t error))
{
    const struct coordinator_location place = group_location_find(shard_of_request(request)->image, group_id);

    group_request_visit(group_request_make(request, context, run), &place);
}

void group_request_start_all(struct rpc_request *request, const struct string *group_ids, int32_t count, void *context,
                             void (*each)(struct group_request *group, int16_t error),
                             void (*finish)(struct group_request *group))
{
    struct coordinator_location *places = arena_need(&request->arena, (size_t)count, sizeof(*places));
    struct group_request *group = group_request_make(request, context, each);

    for (int32_t i = 0; i < count; i++) {
        places[i] = group_location_find(shard_of_request(request)->image, group_ids[i]);
    }
    group->count = count;
    group->places = places;
    group->finish = finish;
    group_request_visit(group, places);
}

/* Continues with the next group in a later loop iteration. */
static void group_request_go_on(struct rpc_request *request)
{
    struct group_request *group = request->cancel_context;

    group_request_visit(group, &group->places[group->number]);
}

void group_request_next(struct group_request *group)
{
    group->number++;
    if (group->number == group->count) {
        group->finish(group);
    } else if (group->number % GROUPS_PER_TURN == 0) {
        rpc_request_run_later(group->request, group_request_go_on);
    } else {
        group_request_visit(group, &group->places[group->number]);
    }
}

/* A request visits every loop. */
#include "storage-node/server/shard/serial_visit.h"

#include "common/wire/error.h"

struct shard *tour_shard(const struct tour *tour)
{
    return shard_at(tour->home, (tour->home->index + tour->visited) % tour->home->count);
}

static void tour_arrive(struct rpc_request *request)
{
    struct tour *tour = request->cancel_context;

    tour->visit(tour_shard(tour), tour);
}

void tour_start(struct rpc_request *request, tour_visit visit, void (*finish)(struct tour *tour), void *context)
{
    struct tour *tour = arena_need(&request->arena, 1, sizeof(*tour));

    *tour = (struct tour){
        .request = request, .home = shard_of_request(request), .context = context, .visit = visit, .finish = finish};
    /* Not cancelled when the connection closes: a tour is short. The place is free to find the tour by. */
    request->cancel_context = tour;
    rpc_request_run_on(request, request->env, tour_arrive);
}

void tour_next(struct tour *tour)
{
    tour->visited++;
    if (tour->visited == tour->home->count) {
        tour->finish(tour);
        return;
    }
    rpc_request_run_on(tour->request, tour_shard(tour)->env, tour_arrive);
}

static void tour_resume(struct rpc_request *request)
{
    struct tour *tour = request->cancel_context;

    tour->go_on(tour_shard(tour), tour);
}

void tour_pause(struct tour *tour, tour_visit go_on, void *rest)
{
    tour->go_on = go_on;
    tour->rest = rest;
    rpc_request_run_later(tour->request, tour_resume);
}

void tour_spend(struct tour *tour, uint32_t cost)
{
    env_spend(tour_shard(tour)->env, &tour->request->step.budget, cost);
}

bool tour_has_had_its_turn(const struct tour *tour)
{
    return env_spent(tour_shard(tour)->env, &tour->request->step.budget) >= ENV_TURN_PART;
}

static void stops_go_on(struct shard *shard, struct tour *tour)
{
    struct tour_stops *stops = tour->context;

    for (struct tour_stop *stop = tour->rest; stop != NULL; stop = stop->next) {
        if (stop->shard != shard->index) {
            continue;
        }
        if (tour_has_had_its_turn(tour)) {
            tour_pause(tour, stops_go_on, stop);
            return;
        }
        stop->again = false;
        stop->held = false;
        stops->visit(shard, tour, stop);
        if (stop->held) {
            return;
        }
        if (stop->again) {
            tour_pause(tour, stops_go_on, stop);
            return;
        }
        tour_spend(tour, 1);
    }
    tour_next(tour);
}

void tour_revisit(struct tour *tour, struct tour_stop *stop)
{
    tour->rest = stop;
    stops_go_on(tour_shard(tour), tour);
}

static void stops_visit(struct shard *shard, struct tour *tour)
{
    tour->rest = ((struct tour_stops *)tour->context)->first;
    stops_go_on(shard, tour);
}

static void stops_finish(struct tour *tour)
{
    rpc_request_complete(tour->request);
}

struct tour_stops *tour_plan(struct rpc_request *request,
                             void (*visit)(struct shard *shard, struct tour *tour, struct tour_stop *stop))
{
    struct tour_stops *stops = arena_need(&request->arena, 1, sizeof(*stops));

    *stops = (struct tour_stops){.last = &stops->first, .visit = visit, .finish = stops_finish};
    return stops;
}

void tour_add_known(struct rpc_request *request, struct tour_stops *stops, struct uuid topic_id, int32_t partition,
                    const void *wanted, void *answer)
{
    struct tour_stop *stop = arena_need(&request->arena, 1, sizeof(*stop));

    *stop = (struct tour_stop){.topic_id = topic_id,
                               .shard = shard_of(shard_of_request(request), topic_id, partition),
                               .wanted = wanted,
                               .answer = answer};
    *stops->last = stop;
    stops->last = &stop->next;
}

int16_t tour_add(struct rpc_request *request, const struct image *image, struct tour_stops *stops, struct string topic,
                 int32_t partition, const void *wanted, void *answer)
{
    struct shard *home = shard_of_request(request);
    const struct topic_image *found;
    struct partition_image row;
    const int16_t error = shard_resolve(home, image, topic, UUID_ZERO, partition, &found, &row);

    if (error == ERROR_NONE) {
        tour_add_known(request, stops, topic_image_id(found), partition, wanted, answer);
    }
    return error;
}

void tour_begin(struct rpc_request *request, struct tour_stops *stops)
{
    tour_start(request, stops_visit, stops->finish, stops);
}

/* See scatter.h. */
#include "storage-node/server/shard/scatter.h"

#include "common/wire/error.h"

static size_t part_size(const struct scatter *scatter)
{
    return scatter->parallel != NULL ? scatter->parallel->part_size : sizeof(struct scatter_part);
}

static struct scatter_part *part_at(const struct scatter *scatter, uint32_t index)
{
    return (void *)((char *)scatter->parts + (index * part_size(scatter)));
}

void scatter_init(struct scatter *scatter, struct rpc_request *request, const struct scatter_parallel *parallel)
{
    *scatter = (struct scatter){.request = request, .home = shard_of_request(request), .parallel = parallel};
    scatter->parts = arena_need(&request->arena, scatter->home->count, part_size(scatter));
}

void *scatter_add(struct scatter *scatter, struct scatter_link *item, struct uuid topic_id, int32_t partition)
{
    const uint32_t owner = shard_of(scatter->home, topic_id, partition);
    struct scatter_part *part = part_at(scatter, owner);

    if (part->first == NULL) {
        part->call.shard = shard_at(scatter->home, owner);
        part->scatter = scatter;
        part->first = item;
        part->next = item;
        list_init(&part->step.link);
    } else {
        part->last->next = item;
    }
    part->last = item;
    return part;
}

/* Counts one shard as finished. Returns true after the last, when the scatter may already be gone. */
static bool scatter_release(struct scatter *scatter)
{
    scatter->pending--;
    if (scatter->pending > 0) {
        return false;
    }
    if (scatter->finish != NULL) {
        scatter->finish(scatter);
    } else {
        rpc_request_complete(scatter->request);
    }
    return true;
}

/* --- parallel --- */

static void part_step(struct env_step *step)
{
    struct scatter_part *part = CONTAINER_OF(step, struct scatter_part, step);

    part->scatter->parallel->run(part);
}

static void part_arrived(struct shard_call *call)
{
    struct scatter_part *part = CONTAINER_OF(call, struct scatter_part, call);

    part->pending = 1;
    part->next = part->first;
    part->step.run = part_step;
    env_timer_init(&part->timer, part->scatter->parallel->timeout, part);
    part_step(&part->step);
}

void scatter_part_release(struct scatter_part *part)
{
    part->pending--;
    if (part->pending > 0) {
        return;
    }
    env_timer_stop(part->call.shard->env, &part->timer);
    if (part->scatter->parallel->leave != NULL) {
        part->scatter->parallel->leave(part);
    }
    shard_call_return(&part->call);
}

static void part_returned(struct shard_call *call)
{
    scatter_release(CONTAINER_OF(call, struct scatter_part, call)->scatter);
}

static void parallel_start(struct scatter *scatter)
{
    /* The extra count keeps a direct call that returns at once from finishing the scatter before all have started. */
    scatter->pending = 1;
    for (uint32_t i = 0; i < scatter->home->count; i++) {
        struct scatter_part *part = part_at(scatter, i);

        if (part->first != NULL) {
            part->call.home = scatter->home;
            part->call.run = part_arrived;
            part->call.done = part_returned;
            part->call.direct = scatter->parallel->direct;
            scatter->pending++;
            shard_call(&part->call);
        }
    }
    scatter_release(scatter);
}

/* --- serial --- */

struct shard *scatter_shard(const struct scatter *scatter)
{
    const struct shard *home = scatter->home;

    return shard_at(home, (home->index + home->count - scatter->pending) % home->count);
}

static void serial_resume(struct rpc_request *request)
{
    struct scatter *scatter = request->handler_state;

    scatter->resume(scatter_shard(scatter), scatter);
}

static void serial_move(struct scatter *scatter)
{
    scatter->resume = scatter->visit;
    rpc_request_run_on(scatter->request, scatter_shard(scatter)->env, serial_resume);
}

void scatter_next(struct scatter *scatter)
{
    if (!scatter_release(scatter)) {
        serial_move(scatter);
    }
}

void scatter_pause(struct scatter *scatter, scatter_visit resume, void *rest)
{
    scatter->resume = resume;
    scatter->rest = rest;
    rpc_request_run_later(scatter->request, serial_resume);
}

void scatter_spend(struct scatter *scatter, uint32_t cost)
{
    env_spend(scatter_shard(scatter)->env, &scatter->request->step.budget, cost);
}

bool scatter_budget_spent(const struct scatter *scatter)
{
    return env_spent(scatter_shard(scatter)->env, &scatter->request->step.budget) >= ENV_TURN_PART;
}

static void serial_retry(void *context)
{
    serial_resume(context);
}

static void serial_visit_items(struct shard *shard, struct scatter *scatter)
{
    struct scatter_part *part = part_at(scatter, shard->index);

    for (struct scatter_item *item; (item = part->next) != NULL; part->next = item->link.next) {
        item->again = scatter_budget_spent(scatter);
        item->retry_ns = 0;
        if (!item->again) {
            scatter->visit_item(shard, scatter, item);
        }
        if (item->retry_ns > 0) {
            env_timer_init(&part->timer, serial_retry, scatter->request);
            env_timer_start(shard->env, &part->timer, item->retry_ns);
            return;
        }
        if (item->again) {
            scatter_pause(scatter, serial_visit_items, NULL);
            return;
        }
        scatter_spend(scatter, 1);
    }
    scatter_next(scatter);
}

struct scatter *scatter_create_serial(struct rpc_request *request, scatter_item_visit visit)
{
    struct scatter *scatter = arena_need(&request->arena, 1, sizeof(*scatter));

    scatter_init(scatter, request, NULL);
    scatter->visit = serial_visit_items;
    scatter->visit_item = visit;
    return scatter;
}

void scatter_add_replica(struct scatter *scatter, struct uuid topic_id, int32_t partition, const void *wanted,
                         void *answer)
{
    struct scatter_item *item = arena_need(&scatter->request->arena, 1, sizeof(*item));

    *item = (struct scatter_item){.topic_id = topic_id, .wanted = wanted, .answer = answer};
    scatter_add(scatter, &item->link, topic_id, partition);
}

int16_t scatter_add_leader(struct scatter *scatter, enum acl_operation operation, const struct image *image,
                           struct string topic, int32_t partition, const void *wanted, void *answer)
{
    const struct topic_image *found;
    struct partition_image row;
    const int16_t error =
        shard_resolve_for(scatter->request, operation, image, topic, UUID_ZERO, partition, &found, &row);

    if (error == ERROR_NONE) {
        scatter_add_replica(scatter, topic_image_id(found), partition, wanted, answer);
    }
    return error;
}

void shard_scatter(struct rpc_request *request, struct scatter *scatter)
{
    if (scatter->parallel != NULL) {
        parallel_start(scatter);
        return;
    }
    request->handler_state = scatter;
    scatter->pending = scatter->home->count;
    serial_move(scatter);
}

void shard_scatter_all(struct rpc_request *request, scatter_visit visit, void (*finish)(struct scatter *scatter),
                       void *context)
{
    struct scatter *scatter = arena_need(&request->arena, 1, sizeof(*scatter));

    *scatter = (struct scatter){
        .request = request, .home = shard_of_request(request), .context = context, .finish = finish, .visit = visit};
    shard_scatter(request, scatter);
}

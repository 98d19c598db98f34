/* See election_wait.h. */
#include "storage-node/server/admin/election_wait.h"

#include "storage-node/server/shard/describe.h"

#define PATIENCE_NS (150 * NS_PER_MS)
#define PAUSE_NS (5 * NS_PER_MS)

struct next_leaders {
    struct env_timer timer;
    struct rpc_request *request;
    void (*look)(struct rpc_request *request);
    bool decided; /* the election is over; one more pause lets the new leaders learn of it too */
};

static bool leader_is_lost(const struct shard *shard)
{
    const struct image *image = shard->image;

    for (size_t i = 0; i < image_broker_count(image); i++) {
        const struct broker_image *broker = image_broker_at(image, i);

        if (describe_lost(shard, broker) && image_holdings(image, broker->id)->leading > 0) {
            return true;
        }
    }
    return false;
}

static void next_leaders_turn(void *context)
{
    struct next_leaders *next = context;
    struct rpc_request *request = next->request;

    if (next->decided || env_now_ns(request->env) - request->received_ns >= PATIENCE_NS) {
        next->look(request);
        return;
    }
    next->decided = !leader_is_lost(shard_of_request(request));
    env_timer_start(request->env, &next->timer, PAUSE_NS);
}

void election_wait(struct rpc_request *request, void (*look)(struct rpc_request *request))
{
    struct next_leaders *next;

    if (!leader_is_lost(shard_of_request(request))) {
        look(request);
        return;
    }
    next = arena_need(&request->arena, 1, sizeof(*next));
    *next = (struct next_leaders){.request = request, .look = look};
    env_timer_init(&next->timer, next_leaders_turn, next);
    env_timer_start(request->env, &next->timer, PAUSE_NS);
}

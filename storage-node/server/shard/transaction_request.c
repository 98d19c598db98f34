/* See transaction_request.h. */
#include "storage-node/server/shard/transaction_request.h"

#include "common/wire/error.h"

/* The first and the last back-off after CONCURRENT_TRANSACTIONS. It doubles with each retry. */
#define PAUSE_NS (2 * NS_PER_MS)
#define PAUSE_NS_MAX (64 * NS_PER_MS)

static void visit_go(struct transaction_request *visit);

static void visit_has_id(struct producer_id_request *wish)
{
    struct transaction_request *visit = CONTAINER_OF(wish, struct transaction_request, wish);

    if (wish->id < 0) {
        visit->wait.error = ERROR_COORDINATOR_LOAD_IN_PROGRESS; /* clients retry this */
        visit->answered(visit);
        return;
    }
    visit->wait.fresh_id = wish->id;
    visit_go(visit);
}

static void visit_depart(void *context);

static void visit_home(struct env_message *message)
{
    struct transaction_request *visit = CONTAINER_OF(message, struct transaction_request, message);

    if (visit->wait.error == ERROR_CONCURRENT_TRANSACTIONS && visit->patient && visit->pause_ns <= PAUSE_NS_MAX) {
        env_timer_start(visit->home->env, &visit->timer, visit->pause_ns);
        visit->pause_ns *= 2;
        return;
    }
    if (visit->wait.lacks_id) {
        visit->wait.lacks_id = false;
        visit->wish.taken = visit_has_id;
        producer_id_take(visit->home, &visit->wish);
        return;
    }
    visit->answered(visit);
}

static void visit_return(struct transaction_wait *wait)
{
    struct transaction_request *visit = CONTAINER_OF(wait, struct transaction_request, wait);

    visit->message.deliver = visit_home;
    env_post(visit->home->env, &visit->message);
}

static void visit_arrive(struct env_message *message)
{
    struct transaction_request *visit = CONTAINER_OF(message, struct transaction_request, message);
    struct shard *shard = shard_at(visit->home, shard_of(visit->home, visit->place.topic_id, visit->place.partition));
    struct transaction_coordinator *coordinator;

    visit->wait.error = transaction_coordinator_find(&shard->transactions, visit->place.topic_id,
                                                     visit->place.partition, &coordinator);
    if (visit->wait.error != ERROR_NONE) {
        visit_return(&visit->wait);
        return;
    }
    visit->ask(visit, coordinator);
}

static void visit_go(struct transaction_request *visit)
{
    visit->message.deliver = visit_arrive;
    env_post(shard_at(visit->home, shard_of(visit->home, visit->place.topic_id, visit->place.partition))->env,
             &visit->message);
}

static void visit_depart(void *context)
{
    struct transaction_request *visit = context;

    visit->place = coordinator_location_find(visit->home->image, STRING(TRANSACTION_TOPIC), visit->id);
    if (visit->place.error != ERROR_NONE || visit->place.leader != visit->home->node_id) {
        visit->wait.error = ERROR_NOT_COORDINATOR;
        visit->answered(visit);
        return;
    }
    visit_go(visit);
}

void transaction_request_start(struct shard *home, struct transaction_request *visit)
{
    visit->home = home;
    visit->wait = (struct transaction_wait){
        .fresh_id = -1, .answered = visit_return, .producer = {.id = -1, .epoch = -1}};
    visit->pause_ns = PAUSE_NS;
    env_timer_init(&visit->timer, visit_depart, visit);
    if (visit->id.size == 0) {
        visit->wait.error = ERROR_INVALID_REQUEST;
        visit->answered(visit);
        return;
    }
    visit_depart(visit);
}

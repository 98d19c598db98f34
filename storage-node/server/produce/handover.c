/* See handover.h. */
#include "storage-node/server/produce/handover.h"

#include "common/wire/error.h"
#include "storage-node/server/produce/produce_relay.h"
#include "storage-node/server/shard/leader_hint.h"

/* Within this time an election that a producer already knows of has reached this node. This wait and the next only save
 * the producer a retry, which it makes if the link is slower. */
#define ELECTION_TIMEOUT_NS (50 * NS_PER_MS)
/* A sequence gap is polled at this interval. The timeout is shorter than a producer's retry back-off: after that, the
 * producer would know that the error is wrong. */
#define GAP_POLL_NS (2 * NS_PER_MS)
#define GAP_TIMEOUT_NS (25 * NS_PER_MS)

/* --- the new leader waits for its election, or for the log to open --- */

static void park_ended(struct partition_wait *load, enum status status)
{
    struct produce_item *item = CONTAINER_OF(load, struct produce_item, load);

    (void)status;
    item->parked = false;
    produce_item_start(item);
    scatter_part_release(&item->part->base);
}

/* Nothing was appended, so the producer may retry here or elsewhere. Batches that were parked later, by any request,
 * are refused too: if a later batch of the same producer were stored first, the log would refuse this one for ever. */
void handover_unpark(struct produce_item *item)
{
    const struct list *loads = partition_waiters(item->partition, WAIT_LOADED);
    struct list *before = item->load.link.previous;

    item->part->park_expired = true;
    while (before->next != loads) {
        struct partition_wait *load = LIST_ENTRY(before->next, struct partition_wait, link);
        struct produce_item *next = CONTAINER_OF(load, struct produce_item, load);

        if (load->done != park_ended) {
            before = before->next; /* another kind of request */
            continue;
        }
        list_remove(&load->link);
        next->parked = false;
        produce_item_refuse(next, ERROR_NOT_LEADER_OR_FOLLOWER);
        handover_name_leader(next, item->partition, true);
        scatter_part_release(&next->part->base);
    }
    partition_end_loads(item->partition);
}

static void park_timeout(void *context)
{
    struct produce_part *part = context;

    part->base.pending++;
    part->park_expired = true;
    for (struct produce_item *item = part->base.first; item != part->base.next; item = item->link.next) {
        if (item->parked) {
            handover_unpark(item);
        }
    }
    scatter_part_release(&part->base);
}

void handover_part_init(struct produce_part *part)
{
    env_timer_init(&part->park_timer, park_timeout, part);
}

void handover_part_leave(struct scatter_part *base)
{
    env_timer_stop(base->call.shard->env, &CONTAINER_OF(base, struct produce_part, base)->park_timer);
}

bool handover_park(struct produce_item *item)
{
    struct produce_part *part = item->part;
    const struct replica_set *replicas = &part->shard->replicas;
    struct partition *partition = replica_set_find(replicas, item->topic_id, item->answer->index);
    uint64_t timeout_ns = SHARD_LOAD_PATIENCE_NS;

    if (part->park_expired) {
        produce_item_refuse(item, ERROR_NOT_LEADER_OR_FOLLOWER); /* it may follow a refused batch of its partition */
        return true;
    }
    if (partition == NULL || replicas->stopping) {
        return false;
    }
    /* A former leader parks too while the outcome of earlier batches is open: this one must not reach the new leader
     * before them. */
    if (!partition_is_awaited(partition) && !partition_awaits_successor(partition)) {
        if (!partition_may_lead_soon(partition)) {
            return false;
        }
        timeout_ns = ELECTION_TIMEOUT_NS;
    }
    item->load = (struct partition_wait){.event = WAIT_LOADED, .bytes = item->batch.size, .done = park_ended};
    partition_wait(partition, &item->load);
    item->partition = partition;
    item->parked = true;
    part->base.pending++;
    if (!env_timer_active(&part->park_timer)) {
        env_timer_start(part->shard->env, &part->park_timer, timeout_ns);
    }
    return true;
}

/* --- the new leader waits for a missing batch --- */

static void gap_retry(void *context)
{
    struct produce_item *item = context;
    struct partition *partition;

    item->answer->error_code = shard_partition(item->part->shard, item->topic_id, item->answer->index, &partition);
    if (item->answer->error_code == ERROR_NONE) {
        produce_item_append(item, partition);
    } else {
        produce_item_refuse(item, item->answer->error_code);
        handover_name_leader(item, partition, true);
    }
    produce_item_resumed(item);
}

/* A producer may have sent one batch to the former leader and the next one here. It sends the first again as soon as
 * the former leader has refused it. */
bool handover_await_gap(struct produce_item *item, const struct partition *partition)
{
    struct env *env = item->part->shard->env;
    const uint64_t now_ns = env_now_ns(env);

    if (!partition_leads_newly(partition) || item->conversion != NULL ||
        (item->gap_since_ns > 0 && now_ns - item->gap_since_ns >= GAP_TIMEOUT_NS)) {
        return false;
    }
    if (item->gap_since_ns == 0) {
        item->gap_since_ns = now_ns;
        env_timer_init(&item->gap, gap_retry, item);
    }
    item->part->base.pending++;
    env_timer_start(env, &item->gap, GAP_POLL_NS);
    return true;
}

/* --- the former leader names the new one, or relays the request to it --- */

/* The partition learns of its new leader before the home shard's metadata does. */
void handover_name_leader(struct produce_item *item, const struct partition *partition, bool absent)
{
    if (item->answer->error_code == ERROR_NOT_LEADER_OR_FOLLOWER && partition != NULL && !partition->role.leader &&
        partition->role.leader_id >= 0) {
        item->answer->current_leader.leader_id = partition->role.leader_id;
        item->answer->current_leader.leader_epoch = partition->role.leader_epoch;
        item->moved = absent && partition_led_lately(partition);
    }
}

/* Names the leaders of the partitions that this node does not lead, with their addresses (KIP-951). */
static void name_leaders(struct rpc_request *request)
{
    struct produce_response *response = request->response;
    struct leader_endpoint endpoints[LEADER_HINT_MAX];
    struct leader_hint hint = {.request = request};

    if (request->version < 10) {
        return;
    }
    for (int32_t i = 0; i < response->responses_count; i++) {
        const struct produce_response_responses *topic = &response->responses[i];

        for (int32_t j = 0; j < topic->partition_responses_count; j++) {
            struct produce_response_responses_partition_responses *answer = &topic->partition_responses[j];

            leader_hint_partition(&hint, answer->error_code, topic->name, topic->topic_id, answer->index,
                                  &answer->current_leader.leader_id, &answer->current_leader.leader_epoch);
        }
    }
    response->node_endpoints_count = leader_hint_endpoints(&hint, endpoints);
    response->node_endpoints =
        arena_need(&request->arena, (size_t)response->node_endpoints_count, sizeof(*response->node_endpoints));
    for (int32_t i = 0; i < response->node_endpoints_count; i++) {
        response->node_endpoints[i] = (struct produce_response_node_endpoints){.node_id = endpoints[i].node_id,
                                                                               .host = endpoints[i].host,
                                                                               .port = endpoints[i].port,
                                                                               .rack = endpoints[i].rack};
    }
}

/* The one node that has just taken over all of the request's partitions from this one; -1: do not relay. */
static int32_t relay_target(const struct scatter *scatter)
{
    const struct produce_request *body = scatter->request->body;
    const struct produce_part *parts = scatter->parts;
    int32_t leader = -1;
    int32_t count = 0;

    /* Do not relay transactional or admin-client requests: the relay changes the request version and the client id. */
    if (body->transactional_id.data != NULL || string_is(scatter->request->client_id, ADMIN_CLIENT)) {
        return -1;
    }
    for (uint32_t i = 0; i < scatter->home->count; i++) {
        for (const struct produce_item *item = parts[i].base.first; item != NULL; item = item->link.next) {
            if (!item->moved || (leader >= 0 && item->answer->current_leader.leader_id != leader)) {
                return -1;
            }
            leader = item->answer->current_leader.leader_id;
            count++;
        }
    }
    for (int32_t i = 0; i < body->topic_data_count; i++) {
        count -= body->topic_data[i].partition_data_count;
    }
    return count == 0 ? leader : -1;
}

void handover_respond(const struct produce *produce)
{
    const struct scatter *scatter = &produce->scatter;
    int32_t leader;

    name_leaders(scatter->request);
    leader = relay_target(scatter);
    if (leader >= 0) {
        produce_relay_pass(scatter->home->relay, scatter->request, scatter->home->image, leader);
    } else {
        rpc_request_complete(scatter->request);
    }
}

/* Batches ISR change proposals into AlterPartition requests and returns the outcomes; see alter_partition_sender.h. */
#include "storage-node/cluster/alter_partition_sender.h"

#include "common/base/assert.h"
#include "common/base/map.h"
#include "common/base/memory.h"
#include "common/base/threshold.h"
#include "common/metadata/topic_partition.h"
#include "common/rpc/client/channel.h"
#include "common/rpc/server/auth/access.h"
#include "common/trace/trace.h"
#include "common/wire/error.h"
#include "storage-node/cluster/controller_link.h"
#include "wire/alter_partition.h"

#define SENDER_CONNECT_TIMEOUT_MS 1000
#define SENDER_RETRY_NS (50 * NS_PER_MS)
#define SENDER_RESPONSE_MAX (16U << 20)
/* Partitions per request; the controllers commit the changes of one request as one batch. */
#define SENDER_AT_ONCE THRESHOLD("reports.isr", 1000, 1, 3)
/* The first version with broker epochs (KIP-903). */
#define SENDER_VERSION 3

struct alter_partition_sender {
    struct env *env;
    int32_t node_id;
    struct controller_link *link;
    uint32_t timeout_ms;
    struct rpc_channel channel;
    struct list waiting; /* of struct isr_proposal */
    struct list sent;    /* of struct isr_proposal: in the request in flight */
    struct rpc_call call;
    bool calling;
    struct env_hook hook; /* sends the proposals of a loop iteration at its end */
};

static void sender_end(struct list *list, enum isr_result answer)
{
    struct list *link;

    while ((link = list_take_first(list)) != NULL) {
        struct isr_proposal *proposal = LIST_ENTRY(link, struct isr_proposal, link);

        proposal->answer = answer;
        proposal->done(proposal);
    }
}

/* --- responses --- */

static struct isr_proposal *sender_find_sent(struct alter_partition_sender *sender, struct uuid topic_id,
                                             int32_t partition)
{
    LIST_EACH(link, &sender->sent)
    {
        struct isr_proposal *proposal = LIST_ENTRY(link, struct isr_proposal, link);

        if (proposal->partition == partition && uuid_equal(proposal->topic_id, topic_id)) {
            return proposal;
        }
    }
    return NULL;
}

/* Derives a proposal's outcome from the partition state that the controller returned. */
static void proposal_take_result(struct isr_proposal *proposal,
                                 const struct alter_partition_response_topics_partitions *answer)
{
    /* Two errors are no rejections. With NOT_CONTROLLER, a deposed controller may already have appended the change, and
     * its successor may commit it. NEW_LEADER_ELECTED says that the ISR was committed and has completed a reassignment.
     * Until the metadata shows that, this node still leads, and must commit nothing that the new replicas lack. */
    proposal->answer = answer->error_code == ERROR_NOT_CONTROLLER || answer->error_code == ERROR_NEW_LEADER_ELECTED
                         ? ISR_UNKNOWN
                         : ISR_REFUSED;
    if (answer->error_code != ERROR_NONE) {
        trace_debug("isr_refused", T_INT("partition", proposal->partition),
                    T_TEXT("error", kafka_error_name(answer->error_code)));
        return;
    }
    if (answer->leader_epoch != proposal->leader_epoch || answer->isr_count > PARTITION_REPLICAS_MAX) {
        proposal->answer = ISR_UNKNOWN; /* committed in a new leader epoch: wait for the metadata */
        return;
    }
    proposal->committed = true;
    proposal->has_eligible = answer->has_eligible_leaders;
    proposal->partition_epoch = answer->partition_epoch;
    proposal->isr_count = (int16_t)answer->isr_count;
    for (int32_t i = 0; i < answer->isr_count; i++) {
        proposal->isr[i].id = answer->isr[i];
    }
}

static void sender_take_results(struct alter_partition_sender *sender,
                                const struct alter_partition_response *response)
{
    for (int32_t i = 0; i < response->topics_count; i++) {
        const struct alter_partition_response_topics *topic = &response->topics[i];

        for (int32_t j = 0; j < topic->partitions_count; j++) {
            /* The response is in request order, so the search ends at the first entry. */
            struct isr_proposal *proposal =
                sender_find_sent(sender, topic->topic_id, topic->partitions[j].partition_index);

            if (proposal != NULL) {
                list_remove(&proposal->link);
                proposal_take_result(proposal, &topic->partitions[j]);
                proposal->done(proposal);
            }
        }
    }
}

static void sender_on_response(struct rpc_call *call)
{
    struct alter_partition_sender *sender = call->context;
    const struct alter_partition_response *response = call->response;
    const bool answered = call->status == STATUS_OK;
    const int16_t error = answered ? response->error_code : ERROR_NONE;

    sender->calling = false;
    if (answered && error == ERROR_NONE) {
        sender_take_results(sender, response);
    }
    sender_end(&sender->sent, answered && error == ERROR_NONE ? ISR_REFUSED : ISR_UNKNOWN);
    rpc_call_deinit(call);
    if (error != ERROR_NONE) {
        trace_warn("isr_reports_refused", T_TEXT("error", kafka_error_name(error)));
        rpc_channel_close(&sender->channel);
    }
    if (!list_empty(&sender->waiting)) {
        env_at_turn_end(sender->env, &sender->hook);
    }
}

/* --- requests --- */

/* Consecutive partitions of one topic share a topic entry. */
static void sender_fill(struct alter_partition_sender *sender, struct arena *arena, uint32_t count,
                        struct alter_partition_request *request)
{
    struct alter_partition_request_topics_partitions *partitions = arena_need(arena, count, sizeof(*partitions));
    struct alter_partition_request_topics *topic = NULL;

    request->topics = arena_need(arena, count, sizeof(*request->topics));
    LIST_EACH(link, &sender->sent)
    {
        const struct isr_proposal *proposal = LIST_ENTRY(link, struct isr_proposal, link);
        struct alter_partition_request_topics_partitions *partition = partitions++;

        if (topic == NULL || !uuid_equal(topic->topic_id, proposal->topic_id)) {
            topic = &request->topics[request->topics_count++];
            alter_partition_request_topics_init(topic);
            topic->topic_id = proposal->topic_id;
            topic->partitions = partition;
        }
        topic->partitions_count++;
        alter_partition_request_topics_partitions_init(partition);
        partition->partition_index = proposal->partition;
        partition->leader_epoch = proposal->leader_epoch;
        partition->partition_epoch = proposal->partition_epoch;
        partition->new_isr_with_epochs_count = proposal->isr_count + 1;
        partition->new_isr_with_epochs =
            arena_need(arena, (size_t)proposal->isr_count + 1, sizeof(*partition->new_isr_with_epochs));
        partition->new_isr_with_epochs[0].broker_id = sender->node_id;
        partition->new_isr_with_epochs[0].broker_epoch = request->broker_epoch;
        for (int16_t i = 0; i < proposal->isr_count; i++) {
            partition->new_isr_with_epochs[i + 1].broker_id = proposal->isr[i].id;
            partition->new_isr_with_epochs[i + 1].broker_epoch = proposal->isr[i].broker_epoch;
        }
    }
}

static bool proposals_share_partition(const void *value, const void *key)
{
    const struct isr_proposal *first = value;
    const struct isr_proposal *second = key;

    return first->partition == second->partition && uuid_equal(first->topic_id, second->topic_id);
}

/* Moves the proposals of the next request to `sent`, and returns their number. New metadata can bring a partition's
 * next proposal while the last one still waits, and the controller would refuse both if they came in one request. */
static uint32_t sender_take_waiting(struct alter_partition_sender *sender)
{
    struct map taken;
    uint32_t count = 0;

    map_init(&taken);
    for (; count < SENDER_AT_ONCE && !list_empty(&sender->waiting); count++) {
        struct isr_proposal *proposal = LIST_ENTRY(sender->waiting.next, struct isr_proposal, link);
        const uint64_t hash = topic_partition_hash(proposal->topic_id, proposal->partition);

        if (map_find(&taken, hash, proposals_share_partition, proposal) != NULL) {
            break;
        }
        map_insert(&taken, hash, proposal);
        list_append(&sender->sent, list_take_first(&sender->waiting));
    }
    map_deinit(&taken);
    return count;
}

static void sender_send(void *context)
{
    struct alter_partition_sender *sender = context;
    struct alter_partition_request request;
    struct arena arena;

    if (sender->calling || list_empty(&sender->waiting)) {
        return;
    }
    if (!rpc_channel_is_open(&sender->channel)) {
        rpc_channel_connect(&sender->channel);
        return;
    }
    const uint32_t count = sender_take_waiting(sender);

    arena_init(&arena, SIZE_MAX / 2);
    alter_partition_request_init(&request);
    request.broker_id = sender->node_id;
    request.broker_epoch = controller_link_broker_epoch(sender->link);
    sender_fill(sender, &arena, count, &request);
    sender->calling = true;
    rpc_call_init(&sender->call, sender_on_response, sender);
    rpc_client_call(sender->channel.client, &sender->call, API_ALTER_PARTITION, SENDER_VERSION, &request,
                    sender->timeout_ms);
    arena_deinit(&arena);
}

void alter_partition_sender_add(struct alter_partition_sender *sender, struct isr_proposal *proposal)
{
    list_append(&sender->waiting, &proposal->link);
    if (sender->channel.stopped) {
        sender_end(&sender->waiting, ISR_REFUSED);
        return;
    }
    env_at_turn_end(sender->env, &sender->hook);
}

/* --- the connection --- */

static void sender_opened(void *context)
{
    struct alter_partition_sender *sender = context;

    if (rpc_client_version(sender->channel.client, API_ALTER_PARTITION, SENDER_VERSION) != SENDER_VERSION) {
        /* The controller runs a release without replication. */
        sender_end(&sender->waiting, ISR_REFUSED);
        rpc_channel_close(&sender->channel);
        return;
    }
    sender_send(sender);
}

static void sender_closed(void *context, enum rpc_channel_state was, enum status why)
{
    struct alter_partition_sender *sender = context;

    (void)was;
    (void)why;
    if (!list_empty(&sender->waiting)) {
        rpc_channel_retry(&sender->channel);
    }
}

/* The controller that accepts this node's heartbeats. The channel polls while there is none. */
static bool sender_address(void *context, struct rpc_client_options *client)
{
    struct alter_partition_sender *sender = context;
    const struct controller_link_listener *controller = controller_link_active(sender->link);

    if (controller == NULL) {
        rpc_channel_retry(&sender->channel);
        return false;
    }
    return controller_address(controller, client);
}

static const struct rpc_channel_options SENDER_CHANNEL = {
    .client_id = RPC_FORWARD_NODE_CLIENT_ID,
    .connect_timeout_ms = SENDER_CONNECT_TIMEOUT_MS,
    .response_size_max = SENDER_RESPONSE_MAX,
    .backoff_min_ns = SENDER_RETRY_NS, .backoff_max_ns = SENDER_RETRY_NS,
    .address = sender_address, .opened = sender_opened, .closed = sender_closed};

struct rpc_channel *alter_partition_sender_channel(struct alter_partition_sender *sender)
{
    return &sender->channel;
}

struct alter_partition_sender *alter_partition_sender_create(struct env *env, int32_t node_id,
                                                             struct controller_link *link, uint32_t timeout_ms)
{
    struct alter_partition_sender *sender = memory_alloc_zero(1, sizeof(*sender));

    sender->env = env;
    sender->node_id = node_id;
    sender->link = link;
    sender->timeout_ms = timeout_ms;
    list_init(&sender->waiting);
    list_init(&sender->sent);
    env_hook_init(&sender->hook, sender_send, sender);
    rpc_channel_init(&sender->channel, env, &SENDER_CHANNEL, sender);
    return sender;
}

void alter_partition_sender_stop(struct alter_partition_sender *sender, void (*done)(void *context), void *context)
{
    sender_end(&sender->waiting, ISR_REFUSED);
    env_hook_cancel(&sender->hook);
    rpc_channel_stop(&sender->channel, done, context);
}

void alter_partition_sender_destroy(struct alter_partition_sender *sender)
{
    ASSERT(sender->channel.client == NULL && list_empty(&sender->waiting) && list_empty(&sender->sent));
    memory_free(sender);
}

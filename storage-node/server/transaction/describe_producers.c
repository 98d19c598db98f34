/* DescribeProducers (KIP-664): whose sequences a partition remembers. */
#include "storage-node/server/transaction/transaction_handlers.h"

#include "common/rpc/server/image_request.h"
#include "common/wire/error.h"
#include "storage-node/server/shard/scatter.h"
#include "wire/describe_producers.h"

/* Producers in an answer at most: a request may name a partition as often as it likes. */
#define PRODUCERS_MAX 100000
/* What a producer takes in an answer, with its bytes on the wire. */
#define PRODUCER_BYTES 100
/* Producers that are told of in a microsecond. */
#define PRODUCERS_PER_COST 10

/* How far an answer has come. */
struct producers_told {
    int32_t left; /* how many producers it may still name */
    int32_t room; /* how many of those of the present partition */
    size_t at;    /* in the partition's */
};

static void producers_each(void *context, const struct producer_view *producer)
{
    struct describe_producers_response_topics_partitions *answer = context;
    struct describe_producers_response_topics_partitions_active_producers *row =
        &answer->active_producers[answer->active_producers_count++];

    describe_producers_response_topics_partitions_active_producers_init(row);
    row->producer_id = producer->producer_id;
    row->producer_epoch = producer->producer_epoch;
    row->last_sequence = producer->last_sequence;
    row->last_timestamp = producer->last_timestamp_ms;
    row->coordinator_epoch = producer->coordinator_epoch;
    row->current_txn_start_offset = producer->txn_first_offset;
}

/* Any replica knows its producers. */
static int16_t producers_partition(const struct shard *shard, const struct scatter_item *item, int32_t index,
                                   struct partition **partition)
{
    const int16_t error = shard_complete_partition(shard, item->topic_id, index, partition);

    return error == ERROR_NOT_LEADER_OR_FOLLOWER && *partition != NULL && !shard->replicas.stopping &&
                   (*partition)->state == PARTITION_ONLINE
               ? ERROR_NONE
               : error;
}

/* A shortened list could hide an open transaction, so a partition that does not fit gets an error instead. */
static void producers_refuse(struct describe_producers_response_topics_partitions *answer)
{
    answer->error_code = ERROR_MESSAGE_TOO_LARGE;
    answer->error_message = STRING("Too many producers for one response.");
    answer->active_producers_count = 0;
}

/* In one step, so that none is missed while other producers come and go. */
static void producers_list_open(struct scatter *scatter, const struct partition_log *log,
                                struct describe_producers_response_topics_partitions *answer)
{
    struct producers_told *told = scatter->context;
    const size_t count = partition_log_open_producers(log, (size_t)told->left + 1, NULL, NULL);

    scatter_spend(scatter, (uint32_t)count / PRODUCERS_PER_COST);
    if (count > (size_t)told->left) {
        told->left = 0; /* or a request that repeats the partition would have it counted again and again */
        producers_refuse(answer);
        return;
    }
    answer->active_producers = arena_need(&scatter->request->arena, count, sizeof(*answer->active_producers));
    told->left -= (int32_t)partition_log_open_producers(log, count, producers_each, answer);
}

static void producers_visit(struct shard *shard, struct scatter *scatter, struct scatter_item *item)
{
    const struct describe_producers_request *body = scatter->request->body;
    struct describe_producers_response_topics_partitions *answer = item->answer;
    struct producers_told *told = scatter->context;
    struct partition *partition;
    int32_t count;

    answer->error_code = producers_partition(shard, item, answer->partition_index, &partition);
    if (answer->error_code != ERROR_NONE) {
        answer->active_producers_count = 0; /* it has gone since the last turn */
        told->at = 0;
        return;
    }
    if (body->open_transactions_only) {
        producers_list_open(scatter, partition->log, answer);
        return;
    }
    if (told->at == 0) {
        const size_t all = partition_log_producer_count(partition->log);

        if (all > (size_t)told->left) {
            producers_refuse(answer);
            return;
        }
        told->left -= (int32_t)all;
        told->room = (int32_t)(all + all / 4 + 1); /* more may arrive between two turns */
        answer->active_producers =
            arena_need(&scatter->request->arena, (size_t)told->room, sizeof(*answer->active_producers));
    }
    count = told->room - answer->active_producers_count;
    count = count < ENV_TURN_PART * PRODUCERS_PER_COST ? count : ENV_TURN_PART * PRODUCERS_PER_COST;
    scatter_spend(scatter, (uint32_t)count / PRODUCERS_PER_COST);
    item->again = partition_log_producers(partition->log, &told->at, (size_t)count, producers_each, answer) &&
                  answer->active_producers_count < told->room;
    if (answer->active_producers_count == told->room) {
        producers_refuse(answer);
    }
    if (!item->again) {
        told->at = 0;
    }
}

static void producers_told_all(struct scatter *scatter)
{
    scatter->request->borrowed = 0; /* now they are in its arena */
    rpc_request_complete(scatter->request);
}

/* On a worker, which begins when there is room for such an answer: how many producers there are only the partitions'
 * loops know. */
static void producers_plan(struct rpc_request *request, const struct image *image)
{
    const struct describe_producers_request *body = request->body;
    struct describe_producers_response *response = request->response;
    struct scatter *scatter = scatter_create_serial(request, producers_visit);
    struct producers_told *told;
    struct partition_image row;

    response->topics_count = body->topics_count;
    response->topics = arena_need(&request->arena, (size_t)body->topics_count, sizeof(*response->topics));
    for (int32_t i = 0; i < body->topics_count; i++) {
        const struct describe_producers_request_topics *topic = &body->topics[i];
        struct describe_producers_response_topics *answer = &response->topics[i];
        const struct topic_image *known = image_topic_by_name(image, topic->name);
        const bool allowed = rpc_authorize(request, ACL_READ, ACL_TOPIC, topic->name);

        describe_producers_response_topics_init(answer);
        answer->name = topic->name;
        answer->partitions_count = topic->partition_indexes_count;
        answer->partitions =
            arena_need(&request->arena, (size_t)topic->partition_indexes_count, sizeof(*answer->partitions));
        for (int32_t j = 0; j < topic->partition_indexes_count; j++) {
            describe_producers_response_topics_partitions_init(&answer->partitions[j]);
            answer->partitions[j].partition_index = topic->partition_indexes[j];
            if (!allowed || known == NULL || !topic_image_partition(known, topic->partition_indexes[j], &row)) {
                answer->partitions[j].error_code =
                    allowed ? ERROR_UNKNOWN_TOPIC_OR_PARTITION : ERROR_TOPIC_AUTHORIZATION_FAILED;
                continue;
            }
            scatter_add_replica(scatter, topic_image_id(known), topic->partition_indexes[j], NULL,
                                &answer->partitions[j]);
        }
    }
    told = arena_need(&request->arena, 1, sizeof(*told));
    told->left = PRODUCERS_MAX;
    scatter->context = told;
    scatter->finish = producers_told_all;
    request->borrowed = PRODUCERS_MAX * PRODUCER_BYTES;
    shard_scatter(request, scatter);
}

void handle_describe_producers(struct rpc_request *request)
{
    rpc_request_hold_back(request);
    rpc_request_look(request, shard_of_request(request)->image, SIZE_MAX, producers_plan);
}

/* The shared Kafka client in a simulated process, with the requests that several tests send. */
#ifndef SIM_CLIENT_RIG_H
#define SIM_CLIENT_RIG_H

#include "common/base/crc32c.h"
#include "common/client/lag.h"
#include "common/wire/error.h"
#include "tests/sim/scene.h"
#include "tests/sim/tests/test_world.h"
#include "tests/unit/fixtures/batches.h"
#include "wire/add_partitions_to_txn.h"
#include "wire/create_topics.h"
#include "wire/describe_cluster.h"
#include "wire/end_txn.h"
#include "wire/init_producer_id.h"
#include "wire/offset_commit.h"
#include "wire/offset_fetch.h"
#include "wire/produce.h"

#define PATIENCE_MS 60000
#define PARTITIONS 3
#define GROUP STRING("billing")
#define TRANSACTION STRING("pay")
#define RECORD_TIME_MS 1000
/* Positions in a record batch. */
#define CRC_AT 17
#define ATTRIBUTES_AT 21
#define TRANSACTIONAL_BIT 0x10

/* The client's memory belongs to its process, so the test hands it jobs. */
struct rig {
    struct scene scene;
    struct sim_program program;
    struct sim_process *process;
    struct kafka_client client;
    struct env_timer poll;
    void (*job)(struct rig *rig);
    bool done;
    bool throttled; /* the client is subject to quotas */
    bool leader_only; /* produce with acks=1 */
    struct string topic; /* of produce and commit */
    struct kafka_call call;
    struct kafka_call next;
    struct lag_query query;
    struct lag_position positions[PARTITIONS];
};

static inline void rig_poll(void *context)
{
    struct rig *rig = context;
    void (*job)(struct rig *rig) = rig->job;

    env_timer_start(rig->client.env, &rig->poll, 10 * NS_PER_MS);
    rig->job = NULL;
    if (job != NULL) {
        job(rig);
    }
}

/* Only one node is a bootstrap server, beside a name that does not resolve. */
static inline enum status rig_start(struct sim_process *process, void *context)
{
    struct rig *rig = context;
    const struct kafka_client_options options = {.connection = {.client_id = "test",
                                                                .connect_timeout_ms = 3000,
                                                                .throttled = rig->throttled,
                                                                .response_size_max = 1U << 20},
                                                 .reconnect_ms = 100};

    kafka_client_init(&rig->client, sim_env(process, 0), &options);
    kafka_client_bootstrap(&rig->client, STRING("nowhere"), CLUSTER_NODE_PORT);
    kafka_client_bootstrap(&rig->client, string_of(rig->scene.hosts[0]), CLUSTER_NODE_PORT);
    env_timer_init(&rig->poll, rig_poll, rig);
    rig_poll(rig);
    return STATUS_OK;
}

static inline void finish_job(void *rig)
{
    ((struct rig *)rig)->done = true;
}

static inline bool job_is_done(void *rig)
{
    return ((struct rig *)rig)->done;
}

static inline void run(struct rig *rig, void (*job)(struct rig *rig))
{
    rig->job = job;
    rig->done = false;
    assert_true(sim_run_until(rig->scene.world, job_is_done, rig, 2 * PATIENCE_MS * NS_PER_MS));
}

static inline void call_done(struct kafka_call *call)
{
    finish_job(call->context);
}

static inline void start_call(struct rig *rig)
{
    kafka_call_deinit(&rig->call);
    rig->call = rig->next;
    kafka_call_start(&rig->client, &rig->call);
}

/* The call must succeed. The response is valid until the next call. */
static inline const void *ask(struct rig *rig, struct kafka_route route, int16_t key, int16_t version,
                              const void *request, int16_t (*error_of)(const void *response))
{
    rig->next = (struct kafka_call){.route = route, .key = key, .version_max = version, .request = request,
                                    .error_of = error_of, .retry = KAFKA_RETRY_ALWAYS, .timeout_ms = PATIENCE_MS,
                                    .done = call_done, .context = rig};
    run(rig, start_call);
    assert_int_equal(rig->call.status, STATUS_OK);
    assert_int_equal(rig->call.error, ERROR_NONE);
    return rig->call.response;
}

#define ERROR_OF(message, field)                                                                                       \
    static inline int16_t message##_error(const void *response)                                                        \
    {                                                                                                                  \
        return ((const struct message##_response *)response)->field;                                                   \
    }
ERROR_OF(create_topics, topics->error_code)
ERROR_OF(produce, responses->partition_responses->error_code)
ERROR_OF(offset_commit, topics->partitions->error_code)
ERROR_OF(offset_fetch, error_code)
ERROR_OF(init_producer_id, error_code)
ERROR_OF(add_partitions_to_txn, results_by_topic_v3_and_below->results_by_partition->partition_error_code)
ERROR_OF(end_txn, error_code)

/* The message of the problem of that name, valid until the next call; null: the node does not report it. */
static inline struct string reported_problem(struct rig *rig, struct kafka_route node, const char *name)
{
    const struct describe_cluster_request request = {.endpoint_type = 1, .include_problems = true};
    const struct describe_cluster_response *response = ask(rig, node, API_DESCRIBE_CLUSTER, 1, &request, NULL);

    for (int32_t i = 0; i < response->problems_count; i++) {
        if (string_is(response->problems[i].name, name)) {
            return response->problems[i].message;
        }
    }
    return STRING_NULL;
}

static inline struct kafka_route to_group(void)
{
    return (struct kafka_route){.kind = KAFKA_TO_GROUP, .name = GROUP};
}

/* `producer_id` is 0 outside a transaction. */
static inline void produce_at(struct rig *rig, int32_t partition, int32_t records, int64_t producer_id,
                              int32_t sequence)
{
    const struct space batch = batch_make(&(struct batch_recipe){
        .records = records, .timestamp = RECORD_TIME_MS, .producer_id = producer_id, .sequence = sequence});
    struct produce_request_topic_data_partition_data row = {.index = partition,
                                                            .records = {.data = batch.data, .size = batch.size}};
    struct produce_request_topic_data topic = {.name = rig->topic, .partition_data = &row, .partition_data_count = 1};
    struct produce_request request = {
        .acks = rig->leader_only ? 1 : -1, .timeout_ms = 5000, .topic_data = &topic, .topic_data_count = 1};

    if (producer_id != 0) {
        request.transactional_id = TRANSACTION;
        batch.data[ATTRIBUTES_AT + 1] |= TRANSACTIONAL_BIT;
        const uint32_t crc = crc32c(batch.data + ATTRIBUTES_AT, batch.size - ATTRIBUTES_AT);

        for (int i = 0; i < 4; i++) {
            batch.data[CRC_AT + i] = (uint8_t)(crc >> (24 - (8 * i)));
        }
    }
    ask(rig, (struct kafka_route){.kind = KAFKA_TO_LEADER, .name = rig->topic, .id = partition}, API_PRODUCE, 9,
        &request, produce_error);
    memory_free(batch.data);
}

static inline void produce(struct rig *rig, int32_t partition, int32_t records, int64_t producer_id)
{
    produce_at(rig, partition, records, producer_id, 0);
}

static inline void commit(struct rig *rig, int32_t partition, int64_t offset)
{
    struct offset_commit_request_topics_partitions row = {.partition_index = partition, .committed_offset = offset};
    struct offset_commit_request_topics topic = {.name = rig->topic, .partitions = &row, .partitions_count = 1};
    const struct offset_commit_request request = {.group_id = GROUP, .generation_id_or_member_epoch = -1,
                                                  .member_id = STRING(""), .topics = &topic, .topics_count = 1};

    ask(rig, to_group(), API_OFFSET_COMMIT, 8, &request, offset_commit_error);
}

static inline struct kafka_route to_transaction(void)
{
    return (struct kafka_route){.kind = KAFKA_TO_TRANSACTION, .name = TRANSACTION};
}

/* Adds partition 0 of the topic to the producer's transaction. */
static inline void add_partition(struct rig *rig, int64_t producer_id)
{
    int32_t partition = 0;
    struct add_partitions_to_txn_request_v3_and_below_topics topic = {
        .name = rig->topic, .partitions = &partition, .partitions_count = 1};
    const struct add_partitions_to_txn_request add = {.v3_and_below_transactional_id = TRANSACTION,
                                                      .v3_and_below_producer_id = producer_id,
                                                      .v3_and_below_topics = &topic,
                                                      .v3_and_below_topics_count = 1};

    ask(rig, to_transaction(), API_ADD_PARTITIONS_TO_TXN, 3, &add, add_partitions_to_txn_error);
}

/* Begins a transaction on partition 0 of the topic. Returns its producer id. */
static inline int64_t begin_transaction(struct rig *rig)
{
    struct init_producer_id_request init = {.transaction_timeout_ms = 60000, .producer_id = -1, .producer_epoch = -1};

    init.transactional_id = STRING("takes producer id 0");
    ask(rig, to_transaction(), API_INIT_PRODUCER_ID, 4, &init, init_producer_id_error);
    init.transactional_id = TRANSACTION;
    ask(rig, to_transaction(), API_INIT_PRODUCER_ID, 4, &init, init_producer_id_error);
    const int64_t id = ((const struct init_producer_id_response *)rig->call.response)->producer_id;

    add_partition(rig, id);
    return id;
}

#endif

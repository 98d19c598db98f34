/* The shared Kafka client against whole clusters whose servers fail, and the lag that it and the metrics report. */
#include "tests/sim/checkers/scrape.h"
#include "tests/sim/tests/client_rig.h"
#include "wire/alter_client_quotas.h"
#include "wire/join_group.h"
#include "wire/metadata.h"

#define NODES 3
#define TOPIC STRING("orders")

ERROR_OF(alter_client_quotas, entries->error_code)
ERROR_OF(join_group, error_code)

static void create_topic(struct rig *rig, struct string name)
{
    struct create_topics_request_topics topic = {.name = name, .num_partitions = PARTITIONS, .replication_factor = 3};
    const struct create_topics_request request = {.topics = &topic, .topics_count = 1, .timeout_ms = PATIENCE_MS};

    ask(rig, (struct kafka_route){.kind = KAFKA_TO_ANY_NODE}, API_CREATE_TOPICS, 7, &request, create_topics_error);
}

static void start_query(struct rig *rig)
{
    lag_query_start(&rig->client, &rig->query);
}

/* With every partition's offset at `committed`. */
static void measure(struct rig *rig, int64_t committed, uint32_t patience_ms)
{
    for (int32_t i = 0; i < PARTITIONS; i++) {
        rig->positions[i] = (struct lag_position){.topic = TOPIC, .partition = i, .facts.committed = committed};
    }
    rig->query = (struct lag_query){.options = {.fetch = true, .timeout_ms = 2000, .patience_ms = patience_ms},
                                    .times = true, .positions = rig->positions, .count = PARTITIONS,
                                    .done = finish_job, .context = rig};
    run(rig, start_query);
}

/* With an initial state, the client is subject to quotas. */
static int setup(void **state)
{
    static const char *const settings[] = {"offsets.topic.num.partitions=1", "transaction.state.log.num.partitions=1",
                                           NULL};
    struct rig *rig = memory_alloc_zero(1, sizeof(*rig));
    struct scene *scene = &rig->scene;

    rig->throttled = *state != NULL;
    rig->topic = TOPIC;
    scene->world = sim_world_create(&(struct sim_options){.seed = 1});
    scene->shape =
        (struct cluster_options){.controllers = NODES, .nodes = NODES, .loops = 1, .node_settings = settings};
    scene->cluster = cluster_create(scene->world, &scene->shape);
    for (unsigned i = 0; i < NODES; i++) {
        scene->hosts[i] = sim_process_name(cluster_node(scene->cluster, i));
        scene->controller_hosts[i] = sim_process_name(cluster_controller(scene->cluster, i));
    }
    cluster_start(scene->cluster);
    sim_run_for(scene->world, 10 * NS_PER_SECOND);
    rig->program = (struct sim_program){.start = rig_start, .context = rig};
    rig->process = test_process(scene->world, "client", 1, &rig->program);
    create_topic(rig, TOPIC);
    *state = rig;
    return 0;
}

static int teardown(void **state)
{
    struct rig *rig = *state;

    assert_null(sim_failure(rig->scene.world));
    sim_world_destroy(rig->scene.world);
    cluster_destroy(rig->scene.cluster);
    memory_free(rig);
    return 0;
}

static void answers_stay_right_while_each_node_fails_in_turn(void **state)
{
    const struct offset_fetch_request fetch = {.group_id = GROUP, .topics_count = -1};
    struct rig *rig = *state;

    for (unsigned round = 0; round < 2 * NODES; round++) {
        struct sim_process *node = cluster_node(rig->scene.cluster, round % NODES);
        unsigned unknown = 0;

        for (int32_t i = 0; i < PARTITIONS; i++) {
            produce(rig, i, i + 1, 0);
        }
        commit(rig, 0, round);
        sim_run_for(rig->scene.world, NS_PER_SECOND);
        if (round < NODES) {
            sim_process_crash(node, SIM_KILL);
        } else {
            sim_isolate(node, true);
        }
        /* Without patience a partition may be unknown, but never wrong. */
        for (uint32_t patience_ms = 0; patience_ms <= PATIENCE_MS; patience_ms += PATIENCE_MS) {
            measure(rig, 0, patience_ms);
            for (int32_t i = 0; i < PARTITIONS; i++) {
                if (patience_ms == 0 && rig->positions[i].error != ERROR_NONE) {
                    assert_int_equal(rig->positions[i].lag.records, KAFKA_UNKNOWN);
                    unknown++;
                } else {
                    assert_int_equal(rig->positions[i].lag.records, (int64_t)(round + 1) * (i + 1));
                    assert_int_equal(rig->positions[i].facts.time_ms, RECORD_TIME_MS);
                }
            }
        }
        assert_true(round > 0 || unknown == 1);
        const struct offset_fetch_response *fetched =
            ask(rig, to_group(), API_OFFSET_FETCH, 7, &fetch, offset_fetch_error);

        assert_int_equal(fetched->topics->partitions->committed_offset, round);
        sim_heal(rig->scene.world);
        if (round < NODES) {
            sim_process_start(node);
        }
        sim_run_for(rig->scene.world, 20 * NS_PER_SECOND);
    }
}

static void set_latency(struct sim_process *a, struct sim_process *b, uint64_t ms)
{
    const struct sim_link_options link = {.latency_least_ns = ms * NS_PER_MS, .latency_most_ns = ms * NS_PER_MS};

    sim_link_set(a, b, &link);
    sim_link_set(b, a, &link);
}

static void start_call_to_last_node(struct rig *rig)
{
    rig->next.route.server = kafka_server_at(&rig->client, string_of(rig->scene.hosts[NODES - 1]), CLUSTER_NODE_PORT);
    assert_null(rig->next.route.server->channel.client);
    start_call(rig);
}

/* The call's timeout and the connection's each cover one round trip, of the three that are needed. */
static void timeouts_apply_to_each_step_of_connecting(void **state)
{
    const struct metadata_request request = {.topics_count = 0};
    struct rig *rig = *state;

    set_latency(rig->process, cluster_node(rig->scene.cluster, NODES - 1), 1200);
    rig->next = (struct kafka_call){.route.kind = KAFKA_TO_SERVER, .key = API_METADATA, .version_max = 9,
                                    .request = &request, .timeout_ms = 2500, .done = call_done, .context = rig};
    run(rig, start_call_to_last_node);
    assert_int_equal(rig->call.status, STATUS_OK);
}

static void expect_metrics(struct rig *rig, const char *const *lines)
{
    const char *missing = NULL;

    ask(rig, to_group(), API_OFFSET_FETCH, 7, NULL, NULL);
    assert_true(scrape_until(&rig->scene, (unsigned)(rig->call.server->id - CLUSTER_NODE_ID_FIRST), lines,
                             30 * NS_PER_SECOND, &missing));
    assert_string_equal(missing != NULL ? missing : "", "");
}

static void markers_and_aborted_records_have_no_age(void **state)
{
    struct rig *rig = *state;
    const int64_t id = begin_transaction(rig);

    produce(rig, 0, 1, 0);
    produce(rig, 0, 2, id);
    measure(rig, 1, PATIENCE_MS);
    assert_int_equal(rig->positions[0].facts.time_ms, RECORD_TIME_MS);
    ask(rig, to_transaction(), API_END_TXN, 3,
        &(struct end_txn_request){.transactional_id = TRANSACTION, .producer_id = id}, end_txn_error);
    commit(rig, 0, 1);
    sim_run_for(rig->scene.world, NS_PER_SECOND);
    measure(rig, 1, PATIENCE_MS);
    assert_int_equal(rig->positions[0].lag.records, 3);
    assert_int_equal(rig->positions[0].lag.ms, 0);
    expect_metrics(rig, (const char *const[]){"group_sum_lag{group=\"billing\"} 3\n",
                                              "group_max_lag_seconds{group=\"billing\"} 0\n", NULL});
}

static void subscribed_partitions_without_a_commit_count_in_the_metrics(void **state)
{
    static const char subscription[] = "\0\0\0\0\0\1\0\6orders\0\0\0\0";
    struct join_group_request_protocols protocol = {.name = STRING("range"),
                                                    .metadata = bytes_of(subscription, sizeof(subscription) - 1)};
    const struct join_group_request join = {.group_id = GROUP, .session_timeout_ms = 60000,
                                            .rebalance_timeout_ms = 60000, .member_id = STRING(""),
                                            .protocol_type = STRING("consumer"), .protocols = &protocol,
                                            .protocols_count = 1};
    struct rig *rig = *state;

    produce(rig, 0, 5, 0);
    produce(rig, 1, 50, 0);
    commit(rig, 0, 4);
    ask(rig, to_group(), API_JOIN_GROUP, 3, &join, join_group_error);
    expect_metrics(rig, (const char *const[]){"millrace_group_lag{group=\"billing\"} 51\n",
                                              "group_sum_lag{group=\"billing\"} 1\n", NULL});
}

static void drop_stalled_and_call(struct rig *rig)
{
    kafka_client_drop_stalled(&rig->client);
    start_call(rig);
}

static void a_dropped_server_fails_calls_without_another_timeout(void **state)
{
    const struct offset_fetch_request fetch = {.group_id = GROUP, .topics_count = -1};
    struct rig *rig = *state;

    ask(rig, to_group(), API_OFFSET_FETCH, 7, &fetch, offset_fetch_error);
    for (unsigned i = 0; i < NODES; i++) {
        sim_process_pause(cluster_node(rig->scene.cluster, i));
    }
    rig->next.route = (struct kafka_route){.kind = KAFKA_TO_SERVER, .server = rig->call.server};
    rig->next.retry = KAFKA_RETRY_NEVER;
    rig->next.timeout_ms = 1000;
    run(rig, start_call);
    assert_int_equal(rig->call.status, STATUS_TIMEOUT);
    rig->job = drop_stalled_and_call;
    rig->done = false;
    sim_run_for(rig->scene.world, 100 * NS_PER_MS);
    assert_true(rig->done);
    assert_int_equal(rig->call.status, STATUS_TIMEOUT);
    for (unsigned i = 0; i < NODES; i++) {
        sim_process_resume(cluster_node(rig->scene.cluster, i));
    }
}

static void a_quota_delays_the_search_for_a_coordinator_without_failing_it(void **state)
{
    struct alter_client_quotas_request_entries_entity entity = {STRING("client-id"), STRING("test")};
    struct alter_client_quotas_request_entries_ops limit = {.key = STRING("producer_byte_rate"), .value = 100};
    struct alter_client_quotas_request_entries entry = {1, &entity, 1, &limit};
    const struct alter_client_quotas_request quota = {.entries = &entry, .entries_count = 1};
    const struct offset_fetch_request fetch = {.group_id = GROUP, .topics_count = -1};
    struct rig *rig = *state;

    ask(rig, to_group(), API_OFFSET_FETCH, 7, &fetch, offset_fetch_error);
    const struct kafka_call short_call = rig->next;

    ask(rig, (struct kafka_route){.kind = KAFKA_TO_ANY_NODE}, API_ALTER_CLIENT_QUOTAS, 1, &quota,
        alter_client_quotas_error);
    sim_run_for(rig->scene.world, NS_PER_SECOND);
    for (int32_t i = 0; i < PARTITIONS; i++) {
        produce(rig, i, 100, 0);
        assert_true(rig->call.throttle_ms > 5000);
    }
    rig->next = short_call;
    rig->next.timeout_ms = 1000;
    run(rig, start_call);
    assert_int_equal(rig->call.status, STATUS_OK);
}

#define TEST(name) cmocka_unit_test_setup_teardown(name, setup, teardown)

int main(void)
{
    const struct CMUnitTest tests[] = {
        TEST(answers_stay_right_while_each_node_fails_in_turn),
        TEST(timeouts_apply_to_each_step_of_connecting),
        TEST(a_dropped_server_fails_calls_without_another_timeout),
        cmocka_unit_test_prestate_setup_teardown(a_quota_delays_the_search_for_a_coordinator_without_failing_it, setup,
                                                 teardown, &(bool){true}),
        TEST(markers_and_aborted_records_have_no_age),
        TEST(subscribed_partitions_without_a_commit_count_in_the_metrics),
    };

    return cmocka_run_group_tests_name("sim client", tests, NULL, NULL);
}

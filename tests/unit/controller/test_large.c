/* Writes that take long to decide: on a worker, while others go on. The tests hold the worker as long as they like. */
#include "tests/unit/controller/support.h"

#include "common/base/memory.h"
#include "common/metadata/parts.h"
#include "controller/api/api.h"

#include "wire/delete_topics.h"
#include "wire/describe_configs.h"

#include <stdatomic.h>
#include <stdio.h>
#include <unistd.h>

/* With their parts more than RPC_LOOK_AT_ONCE, and few enough to be decoded at once. */
#define CROWD 150
#define THOUSANDS 3000
#define STOPPERS 5
#define NAME_SIZE 16

/* A job that keeps the lane's only thread. */
struct stopper {
    struct env_job job;
    atomic_bool begun;
    atomic_bool over;
    bool back;
};

struct fixture {
    struct cluster *cluster;
    struct client node; /* open, or the node would be taken for gone */
    struct client client;
    struct client large;
    struct stopper stoppers[STOPPERS];
};

/* A request for many topics. */
struct crowd {
    struct create_topics_request request;
    struct create_topics_request_topics topics[THOUSANDS];
    char names[THOUSANDS][NAME_SIZE];
};

static void stop(struct env_job *job)
{
    struct stopper *stopper = CONTAINER_OF(job, struct stopper, job);

    atomic_store(&stopper->begun, true);
    while (!atomic_load(&stopper->over)) {
        usleep(100);
    }
}

static bool has_begun(void *context)
{
    return atomic_load(&((struct stopper *)context)->begun);
}

static void stopper_back(struct env_job *job)
{
    CONTAINER_OF(job, struct stopper, job)->back = true;
}

static bool is_back(void *context)
{
    return ((const struct stopper *)context)->back;
}

/* The clock stands still meanwhile: nothing may time out because the worker's thread is slow. */
static void wait_for_worker(struct fixture *fixture, bool (*condition)(void *context), int index)
{
    while (!condition(&fixture->stoppers[index])) {
        usleep(100);
        cluster_run_for(fixture->cluster, 0);
    }
}

/* Whatever comes to the worker from now on waits for the end of stopper `index`. */
static void hold_worker(struct fixture *fixture, int index)
{
    struct stopper *stopper = &fixture->stoppers[index];

    *stopper = (struct stopper){.job = {.work = stop, .done = stopper_back}};
    fixture->cluster->jobs_held++;
    env_submit(fixture->cluster->env, ENV_LANE_REQUESTS, &stopper->job);
}

static void free_worker(struct fixture *fixture, int index)
{
    atomic_store(&fixture->stoppers[index].over, true);
    fixture->cluster->jobs_held--;
    wait_for_worker(fixture, is_back, index);
}

/* Everything that is on its way arrives, however busy the machine is. */
static void take_turns(struct fixture *fixture)
{
    for (int i = 0; i < 20; i++) {
        cluster_run_for(fixture->cluster, NS_PER_MS);
    }
}

static void add_broker(struct fixture *fixture, int index)
{
    int64_t epoch;

    client_open(&fixture->node, fixture->cluster, index);
    epoch = register_broker(&fixture->node, 1);
    assert_false(heartbeat(&fixture->node, 1, epoch, epoch));
}

static struct fixture *fixture_open(int controllers)
{
    struct fixture *fixture = memory_alloc_zero(1, sizeof(*fixture));
    int active;

    fixture->cluster = cluster_open(controllers);
    for (int i = 0; i < controllers; i++) {
        fixture->cluster->options[i].broker_session_timeout_ms = 60000;
        cluster_start(fixture->cluster, i);
    }
    active = cluster_active(fixture->cluster);
    add_broker(fixture, active);
    client_open(&fixture->client, fixture->cluster, active);
    client_open(&fixture->large, fixture->cluster, active);
    return fixture;
}

static int setup(void **state)
{
    *state = fixture_open(1);
    return 0;
}

static int setup_three(void **state)
{
    *state = fixture_open(3);
    return 0;
}

static int teardown(void **state)
{
    struct fixture *fixture = *state;

    client_close(&fixture->node);
    client_close(&fixture->client);
    client_close(&fixture->large);
    cluster_close(fixture->cluster);
    memory_free(fixture);
    return 0;
}

/* Topics PREFIX-0 to PREFIX-(count - 1). */
static struct crowd *crowd_create(const char *prefix, int count)
{
    struct crowd *crowd = memory_alloc_zero(1, sizeof(*crowd));

    create_topics_request_init(&crowd->request);
    crowd->request.topics = crowd->topics;
    crowd->request.topics_count = count;
    for (int i = 0; i < count; i++) {
        snprintf(crowd->names[i], NAME_SIZE, "%s-%d", prefix, i);
        create_topics_request_topics_init(&crowd->topics[i]);
        crowd->topics[i].name = string_of(crowd->names[i]);
        crowd->topics[i].num_partitions = 1;
        crowd->topics[i].replication_factor = 1;
    }
    return crowd;
}

/* Sends the request and waits until it is at the worker, which is held. */
static void send_crowd(struct fixture *fixture, struct client *client, const char *prefix)
{
    struct crowd *crowd = crowd_create(prefix, CROWD);

    client_begin(client, API_CREATE_TOPICS, 7, &crowd->request);
    memory_free(crowd);
    take_turns(fixture);
    assert_false(client->done);
}

/* The answer says `error` of the topics that `failed` names, and that all others were created. */
static void check_crowd(struct client *client, const char *const *failed, int16_t error)
{
    const struct create_topics_response *response = client_end(client);

    assert_int_equal(response->topics_count, CROWD);
    for (int i = 0; i < CROWD; i++) {
        int16_t expected = ERROR_NONE;

        for (int j = 0; failed != NULL && failed[j] != NULL; j++) {
            expected = string_is(response->topics[i].name, failed[j]) ? error : expected;
        }
        assert_string_equal(kafka_error_name(response->topics[i].error_code), kafka_error_name(expected));
    }
}

static const struct image *image_of(const struct fixture *fixture)
{
    return controller_image(fixture->cluster->controllers[0]);
}

static void each_of_thousands_is_told_its_own(void **state)
{
    struct fixture *fixture = *state;
    struct crowd *crowd = crowd_create("t", THOUSANDS);
    const struct create_topics_response *response;

    for (int i = 0; i < THOUSANDS; i += 100) {
        crowd->topics[i + 1].name = STRING("no name");
        crowd->topics[i + 2].name = crowd->topics[i + 3].name;
    }
    crowd->topics[1].name = STRING("neither name");
    response = client_call(&fixture->large, API_CREATE_TOPICS, 7, &crowd->request);
    /* What is named often is told once. */
    assert_int_equal(response->topics_count, THOUSANDS - THOUSANDS / 100 - (THOUSANDS / 100 - 2));
    for (int32_t i = 0; i < response->topics_count; i++) {
        const struct string name = response->topics[i].name;
        const bool there = image_topic_by_name(image_of(fixture), name) != NULL;

        assert_true(there == (response->topics[i].error_code == ERROR_NONE));
    }
    assert_int_equal(response->topics[0].error_code, ERROR_NONE);
    assert_int_equal(response->topics[1].error_code, ERROR_INVALID_TOPIC_EXCEPTION);
    assert_int_equal(response->topics[2].error_code, ERROR_INVALID_REQUEST);
    assert_int_equal(image_topic_count(image_of(fixture)), THOUSANDS - 3 * (THOUSANDS / 100));
    memory_free(crowd);
}

static void small_writes_pass_a_large_one(void **state)
{
    struct fixture *fixture = *state;

    hold_worker(fixture, 0);
    send_crowd(fixture, &fixture->large, "t");
    assert_int_equal(create_topic(&fixture->client, "small", 1), ERROR_NONE);
    assert_false(fixture->large.done);
    free_worker(fixture, 0);
    check_crowd(&fixture->large, NULL, ERROR_NONE);
    assert_int_equal(image_topic_count(image_of(fixture)), CROWD + 1);
}

static void a_topic_that_a_small_write_creates_meanwhile_is_created_once(void **state)
{
    static const char *const existing[] = {"t-7", NULL};
    struct fixture *fixture = *state;

    hold_worker(fixture, 0);
    send_crowd(fixture, &fixture->large, "t");
    assert_int_equal(create_topic(&fixture->client, "t-7", 5), ERROR_NONE);
    free_worker(fixture, 0);
    check_crowd(&fixture->large, existing, ERROR_TOPIC_ALREADY_EXISTS);
    assert_int_equal(image_topic_count(image_of(fixture)), CROWD);
    assert_int_equal(topic_image_partition_count(image_topic_by_name(image_of(fixture), STRING("t-7"))), 5);
}

/* Each decision is overtaken by a small write, until the loop makes the last one: the worker is still held then. */
static void one_that_is_overtaken_again_and_again_comes_to_an_end(void **state)
{
    static const char *const existing[] = {"t-0", "t-1", "t-2", NULL};
    struct fixture *fixture = *state;

    hold_worker(fixture, 0);
    send_crowd(fixture, &fixture->large, "t");
    for (int i = 0; existing[i] != NULL; i++) {
        assert_int_equal(image_topic_count(image_of(fixture)), i);
        assert_int_equal(create_topic(&fixture->client, existing[i], 1), ERROR_NONE);
        hold_worker(fixture, i + 1);
        free_worker(fixture, i);
        wait_for_worker(fixture, has_begun, i + 1);
        take_turns(fixture);
    }
    cluster_settle(fixture->cluster, CROWD);
    assert_int_equal(image_topic_count(image_of(fixture)), CROWD);
    free_worker(fixture, 3);
    check_crowd(&fixture->large, existing, ERROR_TOPIC_ALREADY_EXISTS);
}

static void large_ones_are_decided_in_their_order(void **state)
{
    struct fixture *fixture = *state;
    const struct create_topics_response *response;

    hold_worker(fixture, 0);
    send_crowd(fixture, &fixture->large, "t");
    send_crowd(fixture, &fixture->client, "t");
    free_worker(fixture, 0);
    check_crowd(&fixture->large, NULL, ERROR_NONE);
    response = client_end(&fixture->client);
    for (int i = 0; i < CROWD; i++) {
        assert_int_equal(response->topics[i].error_code, ERROR_TOPIC_ALREADY_EXISTS);
    }
}

static void second_done(struct rpc_call *call)
{
    *(bool *)call->context = true;
}

static bool is_true(void *context)
{
    return *(const bool *)context;
}

/* Creates t-1 over the connection that has a crowd on its way, and returns the error. */
static int16_t create_behind(struct client *client, struct fixture *fixture)
{
    struct crowd *crowd = crowd_create("t", 2);
    const struct create_topics_response *response;
    struct rpc_call call;
    bool done = false;
    int16_t error;

    crowd->request.topics = &crowd->topics[1];
    crowd->request.topics_count = 1;
    rpc_call_init(&call, second_done, &done);
    rpc_client_call(client->rpc, &call, API_CREATE_TOPICS, 7, &crowd->request, 10000);
    memory_free(crowd);
    take_turns(fixture);
    free_worker(fixture, 0);
    cluster_until(fixture->cluster, is_true, &done);
    assert_int_equal(call.status, STATUS_OK);
    response = call.response;
    error = response->topics[0].error_code;
    rpc_call_deinit(&call);
    return error;
}

static void what_one_client_asks_is_decided_in_its_order(void **state)
{
    struct fixture *fixture = *state;

    /* Also while it waits behind another one's. */
    hold_worker(fixture, 0);
    send_crowd(fixture, &fixture->client, "other");
    send_crowd(fixture, &fixture->large, "t");
    assert_int_equal(create_behind(&fixture->large, fixture), ERROR_TOPIC_ALREADY_EXISTS);
    check_crowd(&fixture->client, NULL, ERROR_NONE);
    check_crowd(&fixture->large, NULL, ERROR_NONE);
}

static void what_a_node_passes_on_does_not_wait_for_others(void **state)
{
    static const char *const existing[] = {"t-1", NULL};
    struct fixture *fixture = *state;
    struct client node;

    client_open_as(&node, fixture->cluster, 0, "node");
    hold_worker(fixture, 0);
    send_crowd(fixture, &node, "t");
    assert_int_equal(create_behind(&node, fixture), ERROR_NONE);
    check_crowd(&node, existing, ERROR_TOPIC_ALREADY_EXISTS);
    client_close(&node);
}

static void a_client_that_goes_leaves_the_others_their_turn(void **state)
{
    struct fixture *fixture = *state;
    struct client first;
    struct client second;

    client_open_as(&first, fixture->cluster, 0, "node");
    client_open_as(&second, fixture->cluster, 0, "node");
    hold_worker(fixture, 0);
    send_crowd(fixture, &first, "a");
    send_crowd(fixture, &second, "b");
    send_crowd(fixture, &fixture->large, "c");
    client_close(&first);
    client_close(&second);
    take_turns(fixture);
    free_worker(fixture, 0);
    check_crowd(&fixture->large, NULL, ERROR_NONE);
    assert_int_equal(image_topic_count(image_of(fixture)), 3 * CROWD);
}

static void on_stopped(void *context)
{
    *(bool *)context = true;
}

static void a_stop_ends_those_that_wait(void **state)
{
    struct fixture *fixture = *state;
    bool stopped = false;

    hold_worker(fixture, 0);
    send_crowd(fixture, &fixture->large, "a");
    send_crowd(fixture, &fixture->client, "b");
    controller_stop(fixture->cluster->controllers[0], on_stopped, &stopped);
    take_turns(fixture);
    assert_false(stopped);
    free_worker(fixture, 0);
    cluster_until(fixture->cluster, is_true, &stopped);
    controller_destroy(fixture->cluster->controllers[0]);
    fixture->cluster->controllers[0] = NULL;
    assert_int_not_equal(fixture->large.call.status, STATUS_OK);
    assert_int_not_equal(fixture->client.call.status, STATUS_OK);
}

static void a_controller_that_loses_its_office_tells_all_who_wait(void **state)
{
    struct fixture *fixture = *state;
    const int active = cluster_active(fixture->cluster);
    const struct quorum *quorum = controller_quorum(fixture->cluster->controllers[active]);

    hold_worker(fixture, 0);
    send_crowd(fixture, &fixture->large, "a");
    send_crowd(fixture, &fixture->client, "b");
    quorum_resign((struct quorum *)(uintptr_t)quorum);
    cluster_run_for(fixture->cluster, ELECTION_MS * NS_PER_MS);
    assert_int_not_equal(cluster_active(fixture->cluster), active);
    free_worker(fixture, 0);
    for (int i = 0; i < 2; i++) {
        const struct create_topics_response *response = client_end(i == 0 ? &fixture->large : &fixture->client);

        assert_int_equal(response->topics_count, CROWD);
        assert_int_equal(response->topics[CROWD - 1].error_code, ERROR_NOT_CONTROLLER);
    }
    assert_int_equal(image_topic_count(controller_image(fixture->cluster->controllers[active])), 0);
}

static void hand_over(struct cluster *cluster)
{
    const struct quorum *quorum = controller_quorum(cluster->controllers[cluster_active(cluster)]);

    quorum_resign((struct quorum *)(uintptr_t)quorum);
    cluster_run_for(cluster, ELECTION_MS * NS_PER_MS);
}

/* In between another may have been active: what this one finds missing in its old image may have been created by it. */
static void a_controller_that_was_deposed_meanwhile_looks_again(void **state)
{
    struct fixture *fixture = *state;
    struct cluster *cluster = fixture->cluster;
    const struct delete_topics_response *response;
    struct delete_topics_request request;
    struct string names[2 * CROWD];
    int active;

    /* Office goes to the first who can take it: from now on two have it in turn. */
    hand_over(cluster);
    hand_over(cluster);
    active = cluster_active(cluster);
    client_close(&fixture->client);
    client_close(&fixture->large);
    client_open(&fixture->client, cluster, active);
    client_open(&fixture->large, cluster, active);
    delete_topics_request_init(&request);
    request.topic_names = names;
    request.topic_names_count = 2 * CROWD;
    for (int i = 0; i < 2 * CROWD; i++) {
        names[i] = i == 0 ? STRING("t") : STRING("nobody's");
    }
    hold_worker(fixture, 0);
    client_begin(&fixture->large, API_DELETE_TOPICS, 5, &request);
    take_turns(fixture);
    assert_int_equal(create_topic(&fixture->client, "t", 1), ERROR_NONE);
    do {
        hand_over(cluster);
    } while (cluster_active(cluster) != active);
    free_worker(fixture, 0);
    response = client_end(&fixture->large);
    assert_string_equal(kafka_error_name(response->responses[0].error_code), "NONE");
    assert_int_equal(image_topic_count(controller_image(cluster->controllers[active])), 0);
}

static uint32_t image_refs(const struct fixture *fixture)
{
    return atomic_load(&((struct image *)(uintptr_t)image_of(fixture))->counted.refs);
}

static void ask_for_configs(struct fixture *fixture, struct client *client)
{
    struct describe_configs_request_resources *resources = memory_alloc_zero(CROWD, sizeof(*resources));
    struct describe_configs_request request;
    char names[CROWD][NAME_SIZE];

    describe_configs_request_init(&request);
    request.resources = resources;
    request.resources_count = CROWD;
    for (int i = 0; i < CROWD; i++) {
        describe_configs_request_resources_init(&resources[i]);
        snprintf(names[i], NAME_SIZE, "t-%d", i);
        resources[i].resource_type = CONFIG_TOPIC;
        resources[i].resource_name = string_of(names[i]);
        resources[i].configuration_keys_count = -1;
    }
    client_begin(client, API_DESCRIBE_CONFIGS, 4, &request);
    memory_free(resources);
    take_turns(fixture);
    assert_false(client->done);
}

/* One is at the worker, the other waits for it. A node's connection is listened to meanwhile, so its end is noticed. */
static void clients_that_go_before_they_were_told_leave_no_image(void **state)
{
    struct fixture *fixture = *state;
    const uint32_t refs = image_refs(fixture);
    struct client clients[2];

    hold_worker(fixture, 0);
    for (int i = 0; i < 2; i++) {
        client_open_as(&clients[i], fixture->cluster, 0, "node");
        ask_for_configs(fixture, &clients[i]);
    }
    assert_int_equal(image_refs(fixture), refs + 2);
    client_close(&clients[0]);
    client_close(&clients[1]);
    take_turns(fixture);
    assert_int_equal(image_refs(fixture), refs + 1);
    free_worker(fixture, 0);
    take_turns(fixture);
    assert_int_equal(image_refs(fixture), refs);
}

/* A machine whose quorum refuses what the machine takes for good. */

struct lone {
    struct fixture fixture;
    struct machine *machine;
    struct rpc_server *server;
    struct listener *listener;
    int closing;
};

static void on_fatal(void *context, const char *what, enum status why)
{
    (void)context;
    (void)what;
    (void)why;
    fail();
}

static const struct machine_handler LONE_HANDLER = {.fatal = on_fatal};

static void on_accepted(void *context, struct net_accepted *accepted)
{
    rpc_server_adopt(((struct lone *)context)->server, accepted, 0, NULL);
}

static bool lone_active(void *context)
{
    const struct lone *lone = context;

    return machine_is_active(lone->machine) && image_offset(lone->machine->image) >= 0 &&
           list_empty(&lone->machine->writes);
}

static void lone_serve(struct lone *lone)
{
    struct cluster *cluster = lone->fixture.cluster;
    struct rpc_server_options options = {
        .service = lone->machine, .frame_size_max = 1 << 20, .requests_in_flight_max = 8, .receive_bytes_max = 8 << 20};

    options.routes = api_routes(&options.route_count);
    lone->server = rpc_server_create(cluster->env, &options);
    assert_int_equal(net_listen(cluster->env->net, "127.0.0.1", cluster->options[0].listeners[0].port, on_accepted,
                                lone, &lone->listener),
                     STATUS_OK);
}

static int setup_lone(void **state)
{
    struct lone *lone = memory_alloc_zero(1, sizeof(*lone));
    struct cluster *cluster = cluster_open(1);
    struct machine_options options = {.config = cluster->config,
                                      .session_timeout_ns = 60 * NS_PER_SECOND,
                                      .log_bytes_max = 1 << 20,
                                      .forward_timeout_ms = 1000,
                                      .forwarded_max = 10};

    lone->fixture.cluster = cluster;
    quorum_options_init(&options.quorum);
    options.quorum.id = 100;
    options.quorum.voter_count = 1;
    options.quorum.voters[0] = cluster->options[0].voters[0];
    options.quorum.cluster_id = cluster->options[0].cluster_id;
    options.quorum.directory = cluster->directories[0];
    options.quorum.entry_bytes_max = 4096;
    uuid_format(options.quorum.cluster_id, options.cluster_id);
    assert_int_equal(machine_create(cluster->env, &options, &LONE_HANDLER, lone, &lone->machine), STATUS_OK);
    lone->machine->options.quorum.entry_bytes_max = 1 << 20;
    cluster_until(cluster, lone_active, lone);
    lone_serve(lone);
    add_broker(&lone->fixture, 0);
    client_open(&lone->fixture.client, cluster, 0);
    client_open(&lone->fixture.large, cluster, 0);
    *state = lone;
    return 0;
}

static void part_closed(void *context)
{
    ((struct lone *)context)->closing--;
}

static bool is_closed(void *context)
{
    return ((const struct lone *)context)->closing == 0;
}

static int teardown_lone(void **state)
{
    struct lone *lone = *state;

    client_close(&lone->fixture.node);
    client_close(&lone->fixture.client);
    client_close(&lone->fixture.large);
    listener_close(lone->listener);
    lone->closing = 2;
    machine_close(lone->machine, part_closed, lone);
    rpc_server_stop(lone->server, part_closed, lone);
    cluster_until(lone->fixture.cluster, is_closed, lone);
    rpc_server_destroy(lone->server);
    machine_destroy(lone->machine);
    cluster_close(lone->fixture.cluster);
    memory_free(lone);
    return 0;
}

/* The second decision begins when the first is on its way, and is over when the first has failed. */
static void nobody_is_told_of_a_topic_that_never_came_to_be(void **state)
{
    struct lone *lone = *state;
    struct fixture *fixture = &lone->fixture;
    struct crowd *crowd = crowd_create("t", CROWD);
    const struct create_topics_response *response;

    for (int i = 1; i < CROWD; i++) {
        crowd->topics[i].name = STRING("no name");
    }
    hold_worker(fixture, 0);
    send_crowd(fixture, &fixture->large, "t");
    client_begin(&fixture->client, API_CREATE_TOPICS, 7, &crowd->request);
    memory_free(crowd);
    take_turns(fixture);
    free_worker(fixture, 0);
    response = client_end(&fixture->large);
    assert_int_equal(response->topics[0].error_code, ERROR_POLICY_VIOLATION);
    response = client_end(&fixture->client);
    assert_string_equal(kafka_error_name(response->topics[0].error_code), "NONE");
    assert_int_equal(image_topic_count(lone->machine->image), 1);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
#define TEST(name) cmocka_unit_test_setup_teardown(name, setup, teardown)
        TEST(each_of_thousands_is_told_its_own),
        TEST(small_writes_pass_a_large_one),
        TEST(a_topic_that_a_small_write_creates_meanwhile_is_created_once),
        TEST(one_that_is_overtaken_again_and_again_comes_to_an_end),
        TEST(large_ones_are_decided_in_their_order),
        TEST(what_one_client_asks_is_decided_in_its_order),
        TEST(what_a_node_passes_on_does_not_wait_for_others),
        TEST(a_client_that_goes_leaves_the_others_their_turn),
        TEST(a_stop_ends_those_that_wait),
        TEST(clients_that_go_before_they_were_told_leave_no_image),
        cmocka_unit_test_setup_teardown(a_controller_that_was_deposed_meanwhile_looks_again, setup_three, teardown),
        cmocka_unit_test_setup_teardown(a_controller_that_loses_its_office_tells_all_who_wait, setup_three, teardown),
        cmocka_unit_test_setup_teardown(nobody_is_told_of_a_topic_that_never_came_to_be, setup_lone, teardown_lone),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}

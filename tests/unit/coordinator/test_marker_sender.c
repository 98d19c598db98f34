/* Markers on their way, and leaders that say what the test has them say. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

#include "storage-node/coordinator/transaction/marker_sender.h"

#include "common/trace/trace.h"
#include "common/wire/error.h"
#include "storage-node/peer/peer_queue.h"
#include "tests/unit/fixtures/images.h"
#include "tests/unit/fixtures/peer.h"
#include "wire/write_txn_markers.h"

#include <stdio.h>
#include <string.h>

#define OWN_ID 1
#define LEADER_ID 2
#define OTHER_ID 3
#define VERSION 2
#define TOPIC 1
#define PARTITIONS 3
#define ORDERS (PEER_QUEUE_IN_FLIGHT_MAX + 2)

struct order {
    struct marker_order order;
    struct transaction_log_value_transaction_partitions topic;
    int done;
};

struct fixture {
    struct world world;
    struct image_maker maker;
    struct marker_sender *sender;
    struct marker_sink way;
    struct peer leader;
    struct write_txn_markers_request request; /* the last one */
    struct order orders[ORDERS];
};

static int32_t ALL[PARTITIONS] = {0, 1, 2};

static void order_done(struct marker_order *order)
{
    struct order *mine = CONTAINER_OF(order, struct order, order);

    mine->done++;
}

/* Producer `number` commits in so many partitions. */
static struct order *give(struct fixture *fixture, int number, const char *topic, int32_t partitions)
{
    struct order *order = &fixture->orders[number];

    transaction_log_value_transaction_partitions_init(&order->topic);
    order->topic.topic = string_of(topic);
    order->topic.partition_ids = ALL;
    order->topic.partition_ids_count = partitions;
    order->order = (struct marker_order){.producer_id = number,
                                         .version = 1,
                                         .decision_offset = 90 + number,
                                         .commit = true,
                                         .topics = &order->topic,
                                         .topic_count = 1,
                                         .done = order_done};
    fixture->way.give(fixture->way.context, &order->order);
    world_run(&fixture->world);
    return order;
}

static bool take(struct fixture *fixture, struct peer *peer)
{
    write_txn_markers_request_init(&fixture->request);
    return peer_take(peer, &fixture->request);
}

/* Says the same of all markers of the last request, but `first` of the first one. */
static void tell(struct fixture *fixture, struct peer *peer, int16_t first, int16_t others)
{
    struct write_txn_markers_response response;
    const int32_t count = fixture->request.markers_count;

    write_txn_markers_response_init(&response);
    response.markers = arena_need(&peer->arena, (size_t)count, sizeof(*response.markers));
    response.markers_count = count;
    for (int32_t i = 0; i < count; i++) {
        struct write_txn_markers_response_markers *row = &response.markers[i];

        row->topics = arena_need(&peer->arena, 1, sizeof(*row->topics));
        row->topics_count = 1;
        row->topics->partitions = arena_need(&peer->arena, 1, sizeof(*row->topics->partitions));
        row->topics->partitions_count = 1;
        row->topics->partitions->error_code = i == 0 ? first : others;
    }
    peer_answer(peer, &response);
}

static void apply(struct fixture *fixture)
{
    maker_apply(&fixture->maker);
    marker_sender_set_image(fixture->sender, fixture->maker.image);
}

static int setup(void **state)
{
    static struct fixture fixture;

    fixture = (struct fixture){.request = {0}};
    world_init(&fixture.world);
    peer_listen(&fixture.world);
    image_maker_init(&fixture.maker);
    maker_add_broker(&fixture.maker, OWN_ID, "own", false);
    maker_add_broker(&fixture.maker, LEADER_ID, "leader", false);
    maker_add_broker(&fixture.maker, OTHER_ID, "other", false);
    maker_add_topic(&fixture.maker, "events", TOPIC, PARTITIONS, LEADER_ID);
    fixture.sender =
        marker_sender_create(world_env(&fixture.world, 0), OWN_ID, &(struct peer_settings){.security = NULL});
    fixture.way = marker_sender_sink(fixture.sender);
    apply(&fixture);
    *state = &fixture;
    return 0;
}

static int teardown(void **state)
{
    struct fixture *fixture = *state;

    for (size_t i = 0; i < ARRAY_COUNT(fixture->orders); i++) {
        if (fixture->orders[i].order.done != NULL && fixture->orders[i].done == 0) {
            fixture->way.cancel(fixture->way.context, &fixture->orders[i].order);
        }
    }
    marker_sender_stop(fixture->sender);
    world_run(&fixture->world);
    assert_true(marker_sender_idle(fixture->sender));
    marker_sender_destroy(fixture->sender);
    peer_deinit(&fixture->leader);
    image_maker_deinit(&fixture->maker);
    world_deinit(&fixture->world);
    return 0;
}

/* The leader has the markers of the first order, for all partitions. */
static struct order *give_first(struct fixture *fixture)
{
    struct order *order = give(fixture, 0, "events", PARTITIONS);

    peer_greet(&fixture->leader, &fixture->world, API_WRITE_TXN_MARKERS, VERSION);
    assert_true(take(fixture, &fixture->leader));
    assert_int_equal(fixture->request.markers_count, PARTITIONS);
    return order;
}

static void an_order_is_done_when_all_its_markers_are_written(void **state)
{
    struct fixture *fixture = *state;
    const struct order *order = give_first(fixture);

    tell(fixture, &fixture->leader, ERROR_NOT_ENOUGH_REPLICAS, ERROR_NONE);
    assert_int_equal(order->done, 0);
    assert_false(take(fixture, &fixture->leader));
    world_sleep(&fixture->world, NS_PER_SECOND);
    assert_true(take(fixture, &fixture->leader));
    assert_int_equal(fixture->request.markers_count, 1);
    assert_int_equal(fixture->request.markers[0].topics[0].partition_indexes[0], 0);
    tell(fixture, &fixture->leader, ERROR_NONE, ERROR_NONE);
    assert_int_equal(order->done, 1);
}

static void a_marker_goes_to_whoever_leads_now(void **state)
{
    struct fixture *fixture = *state;
    const struct order *order = give_first(fixture);
    struct peer other;

    maker_remove_topic(&fixture->maker, TOPIC);
    maker_add_topic(&fixture->maker, "events", TOPIC + 1, PARTITIONS, OTHER_ID);
    apply(fixture);
    tell(fixture, &fixture->leader, ERROR_NOT_LEADER_OR_FOLLOWER, ERROR_NONE);
    world_sleep(&fixture->world, NS_PER_SECOND);
    peer_greet(&other, &fixture->world, API_WRITE_TXN_MARKERS, VERSION);
    assert_true(take(fixture, &other));
    assert_int_equal(fixture->request.markers_count, 1);
    tell(fixture, &other, ERROR_NONE, ERROR_NONE);
    assert_int_equal(order->done, 1);
    peer_deinit(&other);
}

static void a_marker_of_version_1_names_its_decision_and_the_current_leader_epoch(void **state)
{
    struct fixture *fixture = *state;
    int32_t leader_epoch;

    (void)give_first(fixture);
    leader_epoch = fixture->request.markers[0].leader_epoch;
    maker_lead(&fixture->maker, TOPIC, 0, LEADER_ID);
    apply(fixture);
    tell(fixture, &fixture->leader, ERROR_FENCED_LEADER_EPOCH, ERROR_NONE);
    world_sleep(&fixture->world, NS_PER_SECOND);
    assert_true(take(fixture, &fixture->leader));
    assert_int_equal(fixture->request.markers[0].leader_epoch, leader_epoch + 1);
    assert_int_equal(fixture->request.markers[0].decision_offset, 90);
}

static void a_fenced_marker_is_not_sent_again(void **state)
{
    struct fixture *fixture = *state;
    const struct order *order = give_first(fixture);

    tell(fixture, &fixture->leader, ERROR_INVALID_PRODUCER_EPOCH, ERROR_TRANSACTION_COORDINATOR_FENCED);
    assert_int_equal(order->done, 1);
}

static bool keep_line(void *context, const char *line, size_t size)
{
    (void)snprintf(context, TRACE_LINE_MAX, "%.*s", (int)size, line);
    return true;
}

static void a_marker_that_is_refused_or_overdue_is_logged(void **state)
{
    static char line[TRACE_LINE_MAX];
    struct fixture *fixture = *state;
    const struct trace_options options = {.level = TRACE_WARN, .write = keep_line, .context = line};
    struct trace *trace = trace_create(&options);
    const struct order *order = give_first(fixture);

    trace_install(trace);
    tell(fixture, &fixture->leader, ERROR_INVALID_REQUEST, ERROR_NONE);
    assert_non_null(strstr(line, "event=marker_refused topic=events partition=0 error=INVALID_REQUEST"));
    for (int second = 0; second < 11; second++) {
        world_sleep(&fixture->world, NS_PER_SECOND);
        assert_true(take(fixture, &fixture->leader));
        tell(fixture, &fixture->leader, ERROR_NOT_ENOUGH_REPLICAS, ERROR_NONE);
    }
    assert_non_null(strstr(line, "event=marker_overdue topic=events partition=0 error=NOT_ENOUGH_REPLICAS"));
    assert_int_equal(order->done, 0);
    trace_install(NULL);
    trace_destroy(trace);
}

static void a_lost_connection_loses_no_marker(void **state)
{
    struct fixture *fixture = *state;
    const struct order *order = give_first(fixture);

    stream_end(fixture->leader.stream);
    world_run(&fixture->world);
    peer_deinit(&fixture->leader);
    world_sleep(&fixture->world, NS_PER_SECOND);
    peer_greet(&fixture->leader, &fixture->world, API_WRITE_TXN_MARKERS, VERSION);
    assert_true(take(fixture, &fixture->leader));
    assert_int_equal(fixture->request.markers_count, PARTITIONS);
    tell(fixture, &fixture->leader, ERROR_NONE, ERROR_NONE);
    assert_int_equal(order->done, 1);
}

static void what_is_taken_back_is_not_told_and_not_sent_again(void **state)
{
    struct fixture *fixture = *state;
    struct order *order = give_first(fixture);

    fixture->way.cancel(fixture->way.context, &order->order);
    tell(fixture, &fixture->leader, ERROR_NOT_ENOUGH_REPLICAS, ERROR_NONE);
    world_sleep(&fixture->world, NS_PER_SECOND);
    assert_false(take(fixture, &fixture->leader));
    assert_int_equal(order->done, 0);
}

static void a_topic_that_is_gone_needs_no_marker(void **state)
{
    struct fixture *fixture = *state;
    const struct order *order = give(fixture, 0, "nothing", 1);

    arena_init(&fixture->leader.arena, 1); /* nobody connects */
    assert_int_equal(order->done, 0);
    world_sleep(&fixture->world, 3 * NS_PER_SECOND);
    assert_int_equal(order->done, 1);
}

static void what_comes_while_a_leader_is_busy_shares_a_request(void **state)
{
    struct fixture *fixture = *state;
    const struct order *last = &fixture->orders[ORDERS - 1];

    (void)give_first(fixture);
    for (int i = 1; i < ORDERS; i++) {
        (void)give(fixture, i, "events", 1);
    }
    for (int i = 1; i < PEER_QUEUE_IN_FLIGHT_MAX; i++) {
        assert_true(take(fixture, &fixture->leader));
        assert_int_equal(fixture->request.markers_count, 1);
    }
    assert_false(take(fixture, &fixture->leader));
    /* Answers come in order. */
    fixture->leader.header.correlation_id -= PEER_QUEUE_IN_FLIGHT_MAX - 1;
    fixture->request.markers_count = PARTITIONS;
    tell(fixture, &fixture->leader, ERROR_NONE, ERROR_NONE);
    assert_true(take(fixture, &fixture->leader));
    assert_int_equal(fixture->request.markers_count, ORDERS - PEER_QUEUE_IN_FLIGHT_MAX);
    assert_int_equal(last->done, 0);
}

int main(void)
{
#define SENDS(name) cmocka_unit_test_setup_teardown(name, setup, teardown)
    const struct CMUnitTest tests[] = {
        SENDS(an_order_is_done_when_all_its_markers_are_written),
        SENDS(a_marker_goes_to_whoever_leads_now),
        SENDS(a_marker_of_version_1_names_its_decision_and_the_current_leader_epoch),
        SENDS(a_fenced_marker_is_not_sent_again),
        SENDS(a_marker_that_is_refused_or_overdue_is_logged),
        SENDS(a_lost_connection_loses_no_marker),
        SENDS(what_is_taken_back_is_not_told_and_not_sent_again),
        SENDS(a_topic_that_is_gone_needs_no_marker),
        SENDS(what_comes_while_a_leader_is_busy_shares_a_request),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}

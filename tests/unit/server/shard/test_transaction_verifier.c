/* Records that want into a transaction, and a coordinator that says what the test has it say. */
#include "tests/unit/fixtures/replicas.h"

#include "common/wire/error.h"
#include "storage-node/coordinator/transaction/transaction_coordinator.h"
#include "storage-node/peer/peer_endpoint.h"
#include "storage-node/server/shard/transaction_verifier.h"
#include "tests/unit/fixtures/images.h"
#include "tests/unit/fixtures/peer.h"
#include "wire/add_partitions_to_txn.h"

#define OWN_ID 1
#define COORDINATOR_ID 2
#define VERSION 5
#define PRODUCER 1000
#define VISITORS 3
#define NOT_YET (-100)

struct visitor {
    struct verification visitor;
    int16_t error; /* NOT_YET: he waits */
    int place;     /* in which he passed */
};

struct gate {
    struct fixture *fixture;
    struct image_maker maker;
    struct transaction_verifier gate;
    struct peer coordinator;
    struct add_partitions_to_txn_request request; /* the last one */
    struct visitor visitors[VISITORS];
    int passed;
};

static struct gate gate;

static void visitor_passed(struct verification *visitor, int16_t error)
{
    struct visitor *mine = CONTAINER_OF(visitor, struct visitor, visitor);

    assert_int_equal(mine->error, NOT_YET);
    mine->error = error;
    mine->place = gate.passed++;
}

static struct visitor *enter(int number, int16_t epoch, bool joins)
{
    struct visitor *visitor = &gate.visitors[number];

    *visitor = (struct visitor){.visitor = {.transactional_id = STRING("payments"),
                                            .producer_id = PRODUCER,
                                            .producer_epoch = epoch,
                                            .joins = joins,
                                            .passed = visitor_passed},
                                .error = NOT_YET};
    transaction_verifier_enter(&gate.gate, partition_of(gate.fixture, 1), &visitor->visitor);
    assert_int_equal(visitor->error, NOT_YET);
    return visitor;
}

static bool take(void)
{
    add_partitions_to_txn_request_init(&gate.request);
    return peer_take(&gate.coordinator, &gate.request);
}

/* The coordinator has heard of the first visitor. */
static void greet(void)
{
    world_run(&gate.fixture->world);
    peer_greet(&gate.coordinator, &gate.fixture->world, API_ADD_PARTITIONS_TO_TXN, VERSION);
    assert_true(take());
    assert_int_equal(gate.request.transactions_count, 1);
}

static void tell(int16_t error)
{
    struct add_partitions_to_txn_response_results_by_transaction_topic_results_results_by_partition partition = {
        .partition_error_code = error};
    struct add_partitions_to_txn_response_results_by_transaction_topic_results topic = {
        .results_by_partition = &partition, .results_by_partition_count = 1};
    struct add_partitions_to_txn_response_results_by_transaction transaction = {.topic_results = &topic,
                                                                                .topic_results_count = 1};
    struct add_partitions_to_txn_response response;

    add_partitions_to_txn_response_init(&response);
    response.results_by_transaction = &transaction;
    response.results_by_transaction_count = 1;
    peer_answer(&gate.coordinator, &response);
}

static int setup_gate(void **state)
{
    (void)setup(state);
    gate = (struct gate){.fixture = *state};
    peer_listen(&gate.fixture->world);
    image_maker_init(&gate.maker);
    maker_add_broker(&gate.maker, OWN_ID, "own", false);
    maker_add_broker(&gate.maker, COORDINATOR_ID, "coordinator", false);
    maker_add_topic(&gate.maker, TRANSACTION_TOPIC, 9, 1, COORDINATOR_ID);
    maker_apply(&gate.maker);
    transaction_verifier_init(&gate.gate, world_env(&gate.fixture->world, 0), OWN_ID,
                              &(struct peer_settings){.security = NULL}, &gate.maker.image);
    transaction_verifier_set_image(&gate.gate);
    (void)open_leader(gate.fixture);
    return 0;
}

static int teardown_gate(void **state)
{
    transaction_verifier_stop(&gate.gate);
    world_run(&gate.fixture->world);
    assert_true(transaction_verifier_idle(&gate.gate));
    transaction_verifier_deinit(&gate.gate);
    peer_deinit(&gate.coordinator);
    image_maker_deinit(&gate.maker);
    return teardown(state);
}

static void who_comes_meanwhile_waits_behind_the_first(void **state)
{
    struct visitor *first = enter(0, 4, true);
    struct visitor *second = enter(1, 4, true);
    const struct add_partitions_to_txn_request_transactions *asked;

    (void)state;
    greet();
    asked = gate.request.transactions;
    assert_true(string_is(asked->transactional_id, "payments"));
    assert_int_equal(asked->producer_id, PRODUCER);
    assert_int_equal(asked->producer_epoch, 4);
    assert_false(asked->verify_only);
    assert_true(string_is(asked->topics[0].name, "events"));
    assert_int_equal(asked->topics[0].partitions[0], 3);
    assert_false(transaction_verifier_is_open(&gate.gate, partition_of(gate.fixture, 1), PRODUCER, 4));
    tell(ERROR_NONE);
    assert_int_equal(first->error, ERROR_NONE);
    assert_int_equal(second->error, ERROR_NONE);
    assert_true(first->place < second->place);
    assert_false(take());
}

static void the_answer_is_for_the_epoch_that_was_asked_about(void **state)
{
    struct visitor *first = enter(0, 4, true);
    struct visitor *second = enter(1, 5, true);

    (void)state;
    greet();
    tell(ERROR_PRODUCER_FENCED);
    assert_int_equal(first->error, ERROR_INVALID_PRODUCER_EPOCH);
    assert_int_equal(second->error, ERROR_NOT_ENOUGH_REPLICAS); /* he comes again, and is asked about then */
}

static void the_end_of_the_transaction_before_is_waited_for(void **state)
{
    struct visitor *visitor = enter(0, 4, true);

    (void)state;
    greet();
    tell(ERROR_CONCURRENT_TRANSACTIONS);
    assert_int_equal(visitor->error, NOT_YET);
    world_sleep(&gate.fixture->world, 10 * NS_PER_MS);
    assert_true(take());
    tell(ERROR_NONE);
    assert_int_equal(visitor->error, ERROR_NONE);
}

static void it_is_not_waited_for_without_end(void **state)
{
    struct visitor *visitor = enter(0, 4, true);

    (void)state;
    greet();
    world_sleep(&gate.fixture->world, NS_PER_SECOND);
    tell(ERROR_CONCURRENT_TRANSACTIONS);
    assert_int_equal(visitor->error, ERROR_NOT_ENOUGH_REPLICAS);
}

static void who_only_asks_is_too_late_behind_a_marker(void **state)
{
    const struct transaction_marker abort = {.producer_id = PRODUCER, .producer_epoch = 4};
    struct partition *partition = partition_of(gate.fixture, 1);
    struct visitor *visitor = enter(0, 4, false);
    uint8_t marker[TRANSACTION_MARKER_SIZE];
    struct append_result result;
    struct visitor *next;

    (void)state;
    greet();
    assert_true(gate.request.transactions->verify_only);
    transaction_marker_write(&abort, marker);
    assert_int_equal(partition_append(partition, (struct space){marker, sizeof(marker)}, NULL, &result), APPEND_OK);
    next = enter(1, 4, false);
    tell(ERROR_NONE);
    transaction_verifier_admit(partition, &visitor->visitor);
    assert_int_equal(transaction_verifier_check(partition, &visitor->visitor), ERROR_INVALID_TXN_STATE);
    assert_int_equal(next->error, ERROR_NOT_ENOUGH_REPLICAS); /* it may belong to the next transaction */
}

static void a_coordinator_older_than_the_last_marker_is_not_asked(void **state)
{
    const struct transaction_marker abort = {.producer_id = PRODUCER, .producer_epoch = 4, .coordinator_epoch = 1000};
    uint8_t marker[TRANSACTION_MARKER_SIZE];
    struct append_result result;
    struct visitor *visitor;

    (void)state;
    transaction_marker_write(&abort, marker);
    assert_int_equal(
        partition_append(partition_of(gate.fixture, 1), (struct space){marker, sizeof(marker)}, NULL, &result),
        APPEND_OK);
    visitor = enter(0, 4, false);
    world_sleep(&gate.fixture->world, 10 * NS_PER_MS);
    assert_int_equal(visitor->error, ERROR_NOT_ENOUGH_REPLICAS);
}

static void nobody_waits_where_the_gate_closes(void **state)
{
    struct visitor *visitor = enter(0, 4, true);

    (void)state;
    greet();
    transaction_verifier_stop(&gate.gate);
    world_run(&gate.fixture->world);
    assert_int_equal(visitor->error, ERROR_NOT_ENOUGH_REPLICAS);
}

int main(void)
{
#define PASSES(name) cmocka_unit_test_setup_teardown(name, setup_gate, teardown_gate)
    const struct CMUnitTest tests[] = {
        PASSES(who_comes_meanwhile_waits_behind_the_first),
        PASSES(the_answer_is_for_the_epoch_that_was_asked_about),
        PASSES(the_end_of_the_transaction_before_is_waited_for),
        PASSES(it_is_not_waited_for_without_end),
        PASSES(who_only_asks_is_too_late_behind_a_marker),
        PASSES(a_coordinator_older_than_the_last_marker_is_not_asked),
        PASSES(nobody_waits_where_the_gate_closes),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}

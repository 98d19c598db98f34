/* Records and markers of transactions that reach a leader in an unlucky order. The test plays the producer and the
 * transaction coordinator. */
#include "tests/unit/server/talk.h"

#include "common/base/memory.h"
#include "common/rpc/server/connection.h"
#include "common/wire/error.h"
#include "tests/unit/fixtures/peer.h"
#include "wire/add_partitions_to_txn.h"
#include "wire/txn_offset_commit.h"
#include "wire/write_txn_markers.h"

#define EVENTS 1
#define OFFSETS 3
#define PRODUCER 700
/* Versions of Produce and TxnOffsetCommit for transactions of version 1 and 2. */
#define PRODUCE_1 11
#define PRODUCE_2 12
#define COMMIT_1 4
#define COMMIT_2 5
/* More than a loop validates itself, and more than a batch of offsets holds. */
#define MANY 3000

static struct peer coordinator;

static int setup_transactions(void **state)
{
    struct fixture *fixture;

    (void)setup(state);
    fixture = *state;
    maker_add_topic(&fixture->box.maker, GROUP_TOPIC, OFFSETS, 1, BOX_NODE);
    maker_add_topic(&fixture->box.maker, TRANSACTION_TOPIC, 4, 1, 2);
    box_apply(&fixture->box);
    peer_listen(&fixture->box.world);
    produce_to(fixture, 0, 1, 1); /* an empty log has rules of its own for first batches */
    coordinator = (struct peer){0};
    return 0;
}

static int teardown_transactions(void **state)
{
    if (coordinator.stream != NULL) {
        peer_deinit(&coordinator);
    }
    return teardown(state);
}

static struct partition_log *log_of(struct fixture *fixture, uint8_t topic)
{
    return box_partition(&fixture->box, topic, 0)->log;
}

static void set_leader(struct fixture *fixture, bool leader)
{
    struct partition *partition = box_partition(&fixture->box, EVENTS, 0);

    partition_set_role(partition, &(struct partition_role){.leader = leader,
                                                           .leader_id = leader ? BOX_NODE : 2,
                                                           .leader_epoch = partition->role.leader_epoch + 1});
    world_run(&fixture->box.world);
}

/* Responds to the leader's AddPartitionsToTxn request. */
static void verify(struct fixture *fixture, int16_t error)
{
    struct add_partitions_to_txn_response_results_by_transaction_topic_results_results_by_partition partition = {
        .partition_error_code = error};
    struct add_partitions_to_txn_response_results_by_transaction_topic_results topic = {
        .results_by_partition = &partition, .results_by_partition_count = 1};
    struct add_partitions_to_txn_response_results_by_transaction row = {.topic_results = &topic,
                                                                        .topic_results_count = 1};
    const struct add_partitions_to_txn_response response = {.results_by_transaction = &row,
                                                            .results_by_transaction_count = 1};
    struct add_partitions_to_txn_request request;

    if (coordinator.stream == NULL) {
        peer_greet(&coordinator, &fixture->box.world, API_ADD_PARTITIONS_TO_TXN, 5);
    }
    add_partitions_to_txn_request_init(&request);
    assert_true(peer_take(&coordinator, &request));
    peer_answer(&coordinator, &response);
}

/* A batch of the transaction. */
static void send_batch(struct fixture *fixture, int16_t version, int16_t epoch, int32_t sequence, int32_t records)
{
    const struct batch_recipe recipe = {.records = records, .producer_id = PRODUCER, .sequence = sequence};
    struct batch_header header;
    struct space batch;
    struct records bytes;

    begin_produce(fixture, -1);
    fixture->produce.transactional_id = STRING("payments");
    bytes = add_produce(fixture, 0, &recipe)->records;
    batch = (struct space){(uint8_t *)(uintptr_t)bytes.data, bytes.size};
    assert_int_equal(batch_header_read(bytes_of(batch.data, batch.size), &header), STATUS_OK);
    header.attributes |= BATCH_TRANSACTIONAL;
    header.producer_epoch = epoch;
    batch_header_write(&header, batch);
    batch_set_crc(batch);
    box_send(&fixture->box, fixture->stream, API_PRODUCE, version, &fixture->produce);
    world_run(&fixture->box.world);
}

static int16_t batch_result(struct fixture *fixture, int16_t version)
{
    world_run(&fixture->box.world);
    assert_true(box_take(fixture->stream, API_PRODUCE, version, &fixture->arena, &fixture->produced));
    return produced(fixture, 0)->error_code;
}

/* The first batch of a transaction, which the coordinator confirms. */
static int16_t open_with(struct fixture *fixture, int16_t version, int16_t epoch, int32_t sequence)
{
    send_batch(fixture, version, epoch, sequence, 1);
    verify(fixture, ERROR_NONE);
    return batch_result(fixture, version);
}

static void send_offsets(struct fixture *fixture, int16_t version, int16_t epoch, int32_t count)
{
    struct txn_offset_commit_request_topics topic = {.name = STRING("events"), .partitions_count = count};
    struct txn_offset_commit_request request;

    topic.partitions = arena_need(&fixture->arena, (size_t)count, sizeof(*topic.partitions));
    txn_offset_commit_request_init(&request);
    request.transactional_id = STRING("payments");
    request.group_id = STRING("readers");
    request.producer_id = PRODUCER;
    request.producer_epoch = epoch;
    request.topics = &topic;
    request.topics_count = 1;
    box_send(&fixture->box, fixture->stream, API_TXN_OFFSET_COMMIT, version, &request);
    world_run(&fixture->box.world);
}

static int16_t offsets_result(struct fixture *fixture, int16_t version)
{
    struct txn_offset_commit_response response;

    world_run(&fixture->box.world);
    assert_true(box_take(fixture->stream, API_TXN_OFFSET_COMMIT, version, &fixture->arena, &response));
    return response.topics[0].partitions[0].error_code;
}

static void load_groups(struct fixture *fixture)
{
    const uint32_t loop = shard_of(&fixture->box.shards[0], maker_topic_id(OFFSETS), 0);

    group_service_on_role_change(&fixture->box.shards[loop].groups, box_partition(&fixture->box, OFFSETS, 0));
    world_run(&fixture->box.world);
}

static struct write_txn_markers_request_markers marker_of(int8_t version, int16_t epoch)
{
    struct write_txn_markers_request_markers marker;

    write_txn_markers_request_markers_init(&marker);
    marker.producer_id = PRODUCER;
    marker.producer_epoch = epoch;
    marker.transaction_version = version;
    return marker;
}

static void send_marker(struct fixture *fixture, const char *name, struct write_txn_markers_request_markers marker)
{
    int32_t partition = 0;
    struct write_txn_markers_request_markers_topics topic = {
        .name = string_of(name), .partition_indexes = &partition, .partition_indexes_count = 1};
    const struct write_txn_markers_request request = {.markers = &marker, .markers_count = 1};

    marker.topics = &topic;
    marker.topics_count = 1;
    box_send(&fixture->box, fixture->other, API_WRITE_TXN_MARKERS, 2, &request);
    world_run(&fixture->box.world);
}

static int16_t write_marker(struct fixture *fixture, const char *name, struct write_txn_markers_request_markers marker)
{
    struct write_txn_markers_response response;

    send_marker(fixture, name, marker);
    assert_true(box_take(fixture->other, API_WRITE_TXN_MARKERS, 2, &fixture->arena, &response));
    return response.markers[0].topics[0].partitions[0].error_code;
}

static void a_late_marker_of_version_2_does_not_end_the_next_transaction(void **state)
{
    struct fixture *fixture = *state;

    assert_int_equal(open_with(fixture, PRODUCE_2, 0, 0), ERROR_NONE);
    assert_int_equal(write_marker(fixture, "events", marker_of(2, 1)), ERROR_NONE);
    assert_int_equal(write_marker(fixture, "events", marker_of(2, 1)), ERROR_NONE); /* a retry */
    assert_int_equal(open_with(fixture, PRODUCE_2, 1, 0), ERROR_NONE);
    assert_int_equal(write_marker(fixture, "events", marker_of(2, 1)), ERROR_INVALID_PRODUCER_EPOCH);
    assert_true(partition_log_in_transaction(log_of(fixture, EVENTS), PRODUCER, 1));
    /* An administrator aborts with the transaction's own epoch. */
    assert_int_equal(write_marker(fixture, "events", marker_of(0, 1)), ERROR_NONE);
    assert_false(partition_log_in_transaction(log_of(fixture, EVENTS), PRODUCER, 1));
}

static void a_late_marker_does_not_end_the_offsets_of_the_next_transaction(void **state)
{
    struct fixture *fixture = *state;
    struct write_txn_markers_request_markers old = marker_of(1, 1);

    load_groups(fixture);
    old.decision_offset = 40;
    assert_int_equal(write_marker(fixture, GROUP_TOPIC, old), ERROR_NONE);
    send_offsets(fixture, COMMIT_2, 1, 1);
    verify(fixture, ERROR_NONE);
    assert_int_equal(offsets_result(fixture, COMMIT_2), ERROR_NONE);
    assert_int_equal(write_marker(fixture, GROUP_TOPIC, marker_of(2, 1)), ERROR_INVALID_PRODUCER_EPOCH);
    assert_int_equal(write_marker(fixture, GROUP_TOPIC, old), ERROR_NONE);
    assert_true(partition_log_in_transaction(log_of(fixture, OFFSETS), PRODUCER, 1));
}

static void a_late_marker_of_version_1_does_not_end_the_next_transaction(void **state)
{
    struct fixture *fixture = *state;
    struct write_txn_markers_request_markers marker = marker_of(1, 0);

    marker.decision_offset = 40;
    marker.leader_epoch = box_partition(&fixture->box, EVENTS, 0)->role.leader_epoch;
    assert_int_equal(open_with(fixture, PRODUCE_1, 0, 0), ERROR_NONE);
    assert_int_equal(write_marker(fixture, "events", marker), ERROR_NONE);
    assert_int_equal(open_with(fixture, PRODUCE_1, 0, 1), ERROR_NONE);
    assert_int_equal(write_marker(fixture, "events", marker), ERROR_NONE);
    assert_true(partition_log_in_transaction(log_of(fixture, EVENTS), PRODUCER, 0));
    /* In another leader epoch the leader cannot know which markers were committed meanwhile. */
    set_leader(fixture, true);
    marker.decision_offset = 43;
    assert_int_equal(write_marker(fixture, "events", marker), ERROR_FENCED_LEADER_EPOCH);
    assert_true(partition_log_in_transaction(log_of(fixture, EVENTS), PRODUCER, 0));
    marker.leader_epoch++;
    assert_int_equal(write_marker(fixture, "events", marker), ERROR_NONE);
    assert_false(partition_log_in_transaction(log_of(fixture, EVENTS), PRODUCER, 0));
}

static void the_decision_offset_of_a_client_is_ignored(void **state)
{
    struct fixture *fixture = *state;
    struct write_txn_markers_request_markers marker = marker_of(1, 0);
    struct rpc_connection *client = fixture->other->context;

    client->role = CALLER_CLIENT;
    marker.decision_offset = INT64_MAX;
    assert_int_equal(write_marker(fixture, "events", marker), ERROR_NONE);
    assert_int_equal(open_with(fixture, PRODUCE_1, 0, 0), ERROR_NONE);
    fixture->other = box_connect(&fixture->box, 0);
    marker.decision_offset = 40;
    assert_int_equal(write_marker(fixture, "events", marker), ERROR_NONE);
    assert_false(partition_log_in_transaction(log_of(fixture, EVENTS), PRODUCER, 0));
}

static void a_transaction_in_the_greatest_epoch_is_ended_by_that_epoch(void **state)
{
    struct fixture *fixture = *state;

    assert_int_equal(open_with(fixture, PRODUCE_2, INT16_MAX, 0), ERROR_NONE);
    assert_int_equal(write_marker(fixture, "events", marker_of(2, INT16_MAX)), ERROR_NONE);
    assert_false(partition_log_in_transaction(log_of(fixture, EVENTS), PRODUCER, INT16_MAX));
}

static void a_batch_at_a_worker_is_not_appended_after_its_marker(void **state)
{
    struct fixture *fixture = *state;

    /* Once as the first batch of its transaction, once as a later one. */
    for (int32_t opened = 0; opened < 2; opened++) {
        if (opened == 1) {
            assert_int_equal(open_with(fixture, PRODUCE_1, 0, 0), ERROR_NONE);
        }
        fixture->box.world.hold_jobs = true;
        send_batch(fixture, PRODUCE_1, 0, opened, MANY);
        if (opened == 0) {
            verify(fixture, ERROR_NONE);
        }
        send_marker(fixture, "events", marker_of(1, 0));
        fixture->box.world.hold_jobs = false;
        assert_int_equal(batch_result(fixture, PRODUCE_1), ERROR_INVALID_TXN_STATE);
        assert_false(partition_log_in_transaction(log_of(fixture, EVENTS), PRODUCER, 0));
    }
}

static void a_batch_that_waits_for_a_gap_is_not_appended_after_its_marker(void **state)
{
    struct fixture *fixture = *state;
    struct fake_stream *first = fixture->stream;

    assert_int_equal(open_with(fixture, PRODUCE_1, 0, 0), ERROR_NONE);
    set_leader(fixture, false);
    world_sleep(&fixture->box.world, NS_PER_MS); /* an election at time 0 counts as none */
    set_leader(fixture, true);
    send_batch(fixture, PRODUCE_1, 0, 2, 1);
    fixture->stream = box_connect(&fixture->box, 0);
    send_batch(fixture, PRODUCE_1, 0, 1, 1);
    assert_int_equal(batch_result(fixture, PRODUCE_1), ERROR_NONE);
    assert_int_equal(write_marker(fixture, "events", marker_of(1, 0)), ERROR_NONE);
    world_sleep(&fixture->box.world, 10 * NS_PER_MS);
    fixture->stream = first;
    assert_int_equal(batch_result(fixture, PRODUCE_1), ERROR_INVALID_TXN_STATE);
    assert_false(partition_log_in_transaction(log_of(fixture, EVENTS), PRODUCER, 0));
}

static void the_marker_of_the_previous_transaction_does_not_refuse_a_joining_batch(void **state)
{
    struct fixture *fixture = *state;

    assert_int_equal(open_with(fixture, PRODUCE_2, 0, 0), ERROR_NONE);
    send_batch(fixture, PRODUCE_2, 1, 0, 1);
    assert_int_equal(write_marker(fixture, "events", marker_of(2, 1)), ERROR_NONE);
    verify(fixture, ERROR_NONE);
    assert_int_equal(batch_result(fixture, PRODUCE_2), ERROR_NONE);
}

static void the_rest_of_a_large_offset_commit_is_not_appended_after_its_marker(void **state)
{
    struct fixture *fixture = *state;

    load_groups(fixture);
    send_offsets(fixture, COMMIT_1, 0, MANY);
    fixture->box.world.hold_jobs = true; /* the first batch is not synced */
    verify(fixture, ERROR_NONE);
    assert_true(partition_log_in_transaction(log_of(fixture, OFFSETS), PRODUCER, 0));
    send_marker(fixture, GROUP_TOPIC, marker_of(1, 0));
    fixture->box.world.hold_jobs = false;
    assert_int_equal(offsets_result(fixture, COMMIT_1), ERROR_INVALID_TXN_STATE);
    assert_false(partition_log_in_transaction(log_of(fixture, OFFSETS), PRODUCER, 0));
}

/* The producer's batch 0 was refused, and its batch 1 was in flight. */
static void expect_first_batch_first(struct fixture *fixture)
{
    assert_true(kafka_error_retriable(open_with(fixture, PRODUCE_2, 0, 1)));
    assert_int_equal(open_with(fixture, PRODUCE_2, 0, 0), ERROR_NONE);
    send_batch(fixture, PRODUCE_2, 0, 1, 1);
    assert_int_equal(batch_result(fixture, PRODUCE_2), ERROR_NONE);
}

static void a_first_batch_that_could_not_be_verified_stays_the_first(void **state)
{
    struct fixture *fixture = *state;

    send_batch(fixture, PRODUCE_2, 0, 0, 1);
    verify(fixture, ERROR_COORDINATOR_LOAD_IN_PROGRESS);
    assert_int_equal(batch_result(fixture, PRODUCE_2), ERROR_NOT_ENOUGH_REPLICAS);
    expect_first_batch_first(fixture);
}

static void a_first_batch_that_came_before_the_election_stays_the_first(void **state)
{
    struct fixture *fixture = *state;

    set_leader(fixture, false);
    send_batch(fixture, PRODUCE_2, 0, 0, 1);
    world_sleep(&fixture->box.world, 3 * NS_PER_SECOND);
    assert_int_equal(batch_result(fixture, PRODUCE_2), ERROR_NOT_LEADER_OR_FOLLOWER);
    set_leader(fixture, true);
    expect_first_batch_first(fixture);
}

static void a_first_batch_that_came_while_the_log_was_opened_stays_the_first(void **state)
{
    struct fixture *fixture = *state;
    struct partition *partition = box_partition(&fixture->box, EVENTS, 0);

    partition->state = PARTITION_LOADING;
    send_batch(fixture, PRODUCE_2, 0, 0, 1);
    world_sleep(&fixture->box.world, SHARD_LOAD_PATIENCE_NS + NS_PER_MS);
    partition->state = PARTITION_ONLINE;
    assert_int_equal(batch_result(fixture, PRODUCE_2), ERROR_NOT_LEADER_OR_FOLLOWER);
    expect_first_batch_first(fixture);
}

static void an_idempotent_batch_does_not_fence_the_marker_of_an_open_transaction(void **state)
{
    struct fixture *fixture = *state;
    const struct space batch = batch_make(&(struct batch_recipe){.producer_id = PRODUCER});
    struct append_result result;
    struct batch_header header;

    assert_int_equal(open_with(fixture, PRODUCE_1, 0, 0), ERROR_NONE);
    assert_int_equal(batch_header_read(bytes_of(batch.data, batch.size), &header), STATUS_OK);
    header.producer_epoch = 5;
    batch_header_write(&header, batch);
    assert_int_equal(partition_log_append(log_of(fixture, EVENTS), batch, 0, &result), APPEND_IN_TRANSACTION);
    memory_free(batch.data);
}

static void a_batch_that_waits_for_verification_is_counted_once(void **state)
{
    struct fixture *fixture = *state;
    const struct partition *partition = box_partition(&fixture->box, EVENTS, 0);
    struct shard *owner = CONTAINER_OF(partition->set, struct shard, replicas);
    const struct topic_traffic *traffic = traffic_of(&owner->traffic, partition->topic->id);
    const uint64_t before = traffic->produces;

    assert_int_equal(open_with(fixture, PRODUCE_2, 0, 0), ERROR_NONE);
    assert_int_equal(traffic->produces, before + 1);
}

int main(void)
{
#define TEST(name) cmocka_unit_test_setup_teardown(name, setup_transactions, teardown_transactions)
    const struct CMUnitTest tests[] = {
        TEST(a_late_marker_of_version_2_does_not_end_the_next_transaction),
        TEST(a_late_marker_does_not_end_the_offsets_of_the_next_transaction),
        TEST(a_late_marker_of_version_1_does_not_end_the_next_transaction),
        TEST(the_decision_offset_of_a_client_is_ignored),
        TEST(a_transaction_in_the_greatest_epoch_is_ended_by_that_epoch),
        TEST(a_batch_at_a_worker_is_not_appended_after_its_marker),
        TEST(a_batch_that_waits_for_a_gap_is_not_appended_after_its_marker),
        TEST(the_marker_of_the_previous_transaction_does_not_refuse_a_joining_batch),
        TEST(the_rest_of_a_large_offset_commit_is_not_appended_after_its_marker),
        TEST(a_first_batch_that_could_not_be_verified_stays_the_first),
        TEST(a_first_batch_that_came_before_the_election_stays_the_first),
        TEST(a_first_batch_that_came_while_the_log_was_opened_stays_the_first),
        TEST(an_idempotent_batch_does_not_fence_the_marker_of_an_open_transaction),
        TEST(a_batch_that_waits_for_verification_is_counted_once),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}

/* Produce and ListOffsets as clients see them, with partitions on two loops. */
#include "tests/unit/server/talk.h"

#include "common/base/memory.h"
#include "common/wire/error.h"
#include "wire/list_offsets.h"

/* Of both loops, so that requests are split. */
static void the_partitions_are_of_both_loops(void **state)
{
    struct fixture *fixture = *state;
    size_t counts[BOX_LOOPS] = {0};

    for (int32_t i = 0; i < PARTITIONS; i++) {
        counts[shard_of(&fixture->box.shards[0], maker_topic_id(1), i)]++;
        assert_int_equal(box_partition(&fixture->box, 1, i)->state, PARTITION_ONLINE);
    }
    assert_int_equal(counts[0], 2);
    assert_int_equal(counts[1], 2);
}

/* --- produce --- */

static void batches_for_both_loops_are_stored_and_read_back(void **state)
{
    static const int16_t VERSIONS[] = {4, 6, 7, 11, 12, 13, 17, 18};
    struct fixture *fixture = *state;

    produce_to(fixture, 0, PARTITIONS, 3);
    produce_to(fixture, 0, PARTITIONS, 2);
    for (int32_t i = 0; i < PARTITIONS; i++) {
        assert_int_equal(produced(fixture, i)->index, i);
        assert_int_equal(produced(fixture, i)->base_offset, 3);
        assert_int_equal(produced(fixture, i)->log_start_offset, 0);
        assert_int_equal(produced(fixture, i)->log_append_time_ms, -1);
    }
    for (size_t v = 0; v < sizeof(VERSIONS) / sizeof(VERSIONS[0]); v++) {
        begin_fetch(fixture, 0);
        for (int32_t i = 0; i < PARTITIONS; i++) {
            add_fetch(fixture, i, i % 2 == 0 ? 0 : 3);
        }
        ask_fetch(fixture, VERSIONS[v]);
        for (int32_t i = 0; i < PARTITIONS; i++) {
            struct bytes rest = bytes_of(fetched(fixture, i)->records.data, fetched(fixture, i)->records.size);
            struct batch_header header;
            struct bytes batch;

            assert_int_equal(fetched(fixture, i)->error_code, ERROR_NONE);
            assert_int_equal(fetched(fixture, i)->high_watermark, 5);
            assert_int_equal(batch_next(&rest, &batch), STATUS_OK);
            assert_true(batch_crc_matches(batch));
            assert_int_equal(batch_header_read(batch, &header), STATUS_OK);
            assert_int_equal(header.base_offset, i % 2 == 0 ? 0 : 3);
            assert_int_equal(batch_next(&rest, &batch), i % 2 == 0 ? STATUS_OK : STATUS_END);
        }
    }
}

static void every_version_of_produce_is_answered(void **state)
{
    static const struct batch_recipe RECIPE = {.records = 1, .timestamp = 5};
    struct fixture *fixture = *state;

    for (int16_t version = 3; version <= 13; version++) {
        begin_produce(fixture, version % 2 == 0 ? 1 : -1);
        add_produce(fixture, 0, &RECIPE);
        add_produce(fixture, 1, &RECIPE);
        add_produce(fixture, 99, &RECIPE);
        ask_produce(fixture, version);
        assert_int_equal(produced(fixture, 0)->error_code, ERROR_NONE);
        assert_int_equal(produced(fixture, 0)->base_offset, version - 3);
        assert_int_equal(produced(fixture, 1)->error_code, ERROR_NONE);
        assert_int_equal(produced(fixture, 2)->error_code, ERROR_UNKNOWN_TOPIC_OR_PARTITION);
        assert_int_equal(produced(fixture, 2)->base_offset, -1);
    }
}

static void two_batches_for_one_partition_keep_their_order(void **state)
{
    struct fixture *fixture = *state;

    begin_produce(fixture, -1);
    for (int32_t i = 0; i < 4; i++) {
        add_produce(fixture, 0, &(struct batch_recipe){.records = i + 1, .timestamp = 5});
    }
    ask_produce(fixture, 9);
    assert_int_equal(produced(fixture, 0)->base_offset, 0);
    assert_int_equal(produced(fixture, 1)->base_offset, 1);
    assert_int_equal(produced(fixture, 2)->base_offset, 3);
    assert_int_equal(produced(fixture, 3)->base_offset, 6);
}

static void pipelined_sequences_arrive_in_order(void **state)
{
    struct fixture *fixture = *state;

    for (int32_t i = 0; i < 50; i++) {
        begin_produce(fixture, -1);
        for (int32_t partition = 0; partition < PARTITIONS; partition++) {
            add_produce(fixture, partition,
                        &(struct batch_recipe){.records = 2, .timestamp = 5, .producer_id = 9, .sequence = i * 2});
        }
        box_send(&fixture->box, fixture->stream, API_PRODUCE, 9, &fixture->produce);
    }
    world_run(&fixture->box.world);
    for (int32_t i = 0; i < 50; i++) {
        assert_true(box_take(fixture->stream, API_PRODUCE, 9, &fixture->arena, &fixture->produced));
        for (int32_t partition = 0; partition < PARTITIONS; partition++) {
            assert_int_equal(produced(fixture, partition)->error_code, ERROR_NONE);
            assert_int_equal(produced(fixture, partition)->base_offset, i * 2);
        }
    }
}

/* One of the loops is the connection's, the other is handed the batches. */
static void check_refusals(struct fixture *fixture, int32_t partition)
{
    struct produce_request_topic_data_partition_data *row;

    begin_produce(fixture, -1);
    fixture->produce.timeout_ms = INT32_MIN;
    add_produce(fixture, partition, NULL);
    row = add_produce(fixture, partition, &(struct batch_recipe){.timestamp = 1});
    row->records.size--;
    row = add_produce(fixture, partition, &(struct batch_recipe){.timestamp = 1});
    ((uint8_t *)(uintptr_t)row->records.data)[40] ^= 1;
    row = add_produce(fixture, partition, NULL);
    row->records = (struct records){.data = (const uint8_t *)"x", .size = 1};
    add_produce(fixture, -1, &(struct batch_recipe){.timestamp = 1});
    add_produce(fixture, INT32_MIN, &(struct batch_recipe){.timestamp = 1});
    add_produce(fixture, partition, &(struct batch_recipe){.timestamp = INT64_MAX});
    add_produce(fixture, partition, &(struct batch_recipe){.timestamp = 1, .value_size = 2000000});
    ask_produce(fixture, 9);
    assert_int_equal(produced(fixture, 0)->error_code, ERROR_INVALID_RECORD);
    assert_int_equal(produced(fixture, 1)->error_code, ERROR_INVALID_RECORD);
    assert_int_equal(produced(fixture, 2)->error_code, ERROR_CORRUPT_MESSAGE);
    assert_int_equal(produced(fixture, 3)->error_code, ERROR_INVALID_RECORD);
    assert_int_equal(produced(fixture, 4)->error_code, ERROR_UNKNOWN_TOPIC_OR_PARTITION);
    assert_int_equal(produced(fixture, 5)->error_code, ERROR_UNKNOWN_TOPIC_OR_PARTITION);
    assert_int_equal(produced(fixture, 6)->error_code, ERROR_INVALID_TIMESTAMP);
    assert_int_equal(produced(fixture, 7)->error_code, ERROR_MESSAGE_TOO_LARGE);
}

static void what_cannot_be_stored_is_refused_one_by_one(void **state)
{
    struct fixture *fixture = *state;

    for (uint32_t loop = 0; loop < BOX_LOOPS; loop++) {
        check_refusals(fixture, partition_on(fixture, loop));
    }
    begin_produce(fixture, 7);
    add_produce(fixture, 0, &(struct batch_recipe){.timestamp = 1});
    ask_produce(fixture, 9);
    assert_int_equal(produced(fixture, 0)->error_code, ERROR_INVALID_REQUIRED_ACKS);
    assert_int_equal(partition_log_end_offset(box_partition(&fixture->box, 1, 0)->log), 0);
}

static void acks_zero_is_silent_unless_something_fails(void **state)
{
    struct fixture *fixture = *state;
    bool gone = false;

    fixture->stream->gone = &gone;
    begin_produce(fixture, 0);
    add_produce(fixture, 0, &(struct batch_recipe){.timestamp = 1});
    add_produce(fixture, 1, &(struct batch_recipe){.timestamp = 1});
    box_send(&fixture->box, fixture->stream, API_PRODUCE, 9, &fixture->produce);
    world_run(&fixture->box.world);
    assert_int_equal(fixture->stream->out.size, 0);
    assert_int_equal(box_partition(&fixture->box, 1, 1)->high_watermark, 1);
    add_produce(fixture, 99, &(struct batch_recipe){.timestamp = 1});
    box_send(&fixture->box, fixture->stream, API_PRODUCE, 9, &fixture->produce);
    world_run(&fixture->box.world);
    assert_true(gone);
    assert_int_equal(box_partition(&fixture->box, 1, 1)->high_watermark, 2);
}

static void a_produce_that_is_not_kept_in_time_is_told(void **state)
{
    struct fixture *fixture = *state;

    fixture->box.world.hold_jobs = true;
    begin_produce(fixture, -1);
    add_produce(fixture, 0, &(struct batch_recipe){.timestamp = 1});
    add_produce(fixture, 1, &(struct batch_recipe){.timestamp = 1});
    box_send(&fixture->box, fixture->stream, API_PRODUCE, 9, &fixture->produce);
    world_sleep(&fixture->box.world, 4999 * NS_PER_MS);
    assert_int_equal(fixture->stream->out.size, 0);
    world_sleep(&fixture->box.world, NS_PER_MS);
    assert_true(box_take(fixture->stream, API_PRODUCE, 9, &fixture->arena, &fixture->produced));
    assert_int_equal(produced(fixture, 0)->error_code, ERROR_REQUEST_TIMED_OUT);
    assert_int_equal(produced(fixture, 1)->error_code, ERROR_REQUEST_TIMED_OUT);
}

static void a_producer_may_leave_before_it_is_answered(void **state)
{
    struct fixture *fixture = *state;

    fixture->box.world.hold_jobs = true;
    for (int i = 0; i < 10; i++) {
        begin_produce(fixture, -1);
        for (int32_t partition = 0; partition < PARTITIONS; partition++) {
            add_produce(fixture, partition, &(struct batch_recipe){.timestamp = 1, .value_size = 10000});
        }
        box_send(&fixture->box, fixture->stream, API_PRODUCE, 9, &fixture->produce);
    }
    world_run(&fixture->box.world);
    stream_end(fixture->stream);
    world_run(&fixture->box.world);
    fixture->box.world.hold_jobs = false;
    world_run(&fixture->box.world);
    assert_int_equal(box_partition(&fixture->box, 1, 3)->high_watermark, 10);
}

static void leaders_elsewhere_are_named_with_the_clients_listener(void **state)
{
    struct fixture *fixture = *state;

    begin_produce(fixture, -1);
    fixture->produce_topic.name = STRING("theirs");
    add_produce(fixture, 0, &(struct batch_recipe){.timestamp = 1});
    box_ask(&fixture->box, fixture->other, API_PRODUCE, 10, &fixture->produce, &fixture->arena, &fixture->produced);
    assert_int_equal(produced(fixture, 0)->error_code, ERROR_NOT_LEADER_OR_FOLLOWER);
    assert_int_equal(produced(fixture, 0)->current_leader.leader_id, 2);
    assert_int_equal(fixture->produced.node_endpoints_count, 1);
    assert_true(string_is(fixture->produced.node_endpoints[0].host, "other-two"));
    assert_int_equal(fixture->produced.node_endpoints[0].port, 9093);
    begin_fetch(fixture, 0);
    fixture->fetch_topic.topic_id = maker_topic_id(2);
    add_fetch(fixture, 0, 0);
    ask_fetch(fixture, 16);
    assert_int_equal(fetched(fixture, 0)->error_code, ERROR_NOT_LEADER_OR_FOLLOWER);
    assert_int_equal(fixture->fetched.node_endpoints_count, 1);
    assert_true(string_is(fixture->fetched.node_endpoints[0].host, "two"));
}

/* --- offsets --- */

static struct list_offsets_response_topics_partitions ask_offset(struct fixture *fixture, int16_t version,
                                                                 int32_t partition,
                                                                 int64_t time)
{
    struct list_offsets_request_topics_partitions row;
    struct list_offsets_request_topics topic;
    struct list_offsets_request request;
    struct list_offsets_response response;

    list_offsets_request_init(&request);
    list_offsets_request_topics_init(&topic);
    list_offsets_request_topics_partitions_init(&row);
    request.replica_id = -1;
    request.topics = &topic;
    request.topics_count = 1;
    topic.name = STRING("events");
    topic.partitions = &row;
    topic.partitions_count = 1;
    row.partition_index = partition;
    row.timestamp = time;
    box_ask(&fixture->box, fixture->stream, API_LIST_OFFSETS, version, &request, &fixture->arena, &response);
    assert_int_equal(response.topics_count, 1);
    assert_int_equal(response.topics[0].partitions_count, 1);
    return response.topics[0].partitions[0];
}

/* Which of its times was meant? */
static void a_partition_that_is_named_twice_is_refused(void **state)
{
    struct list_offsets_request_topics_partitions rows[4];
    struct list_offsets_request_topics topic;
    struct list_offsets_request request;
    struct list_offsets_response response;
    struct fixture *fixture = *state;

    list_offsets_request_init(&request);
    list_offsets_request_topics_init(&topic);
    request.topics = &topic;
    request.topics_count = 1;
    topic.name = STRING("events");
    topic.partitions = rows;
    topic.partitions_count = 4;
    for (int32_t i = 0; i < 4; i++) {
        list_offsets_request_topics_partitions_init(&rows[i]);
        rows[i].partition_index = i == 1 ? 0 : 2; /* 2, 0, 2, 2 */
        rows[i].timestamp = -1;
    }
    box_ask(&fixture->box, fixture->stream, API_LIST_OFFSETS, 7, &request, &fixture->arena, &response);
    assert_int_equal(response.topics[0].partitions_count, 2);
    assert_int_equal(response.topics[0].partitions[0].partition_index, 2);
    assert_int_equal(response.topics[0].partitions[0].error_code, ERROR_INVALID_REQUEST);
    assert_int_equal(response.topics[0].partitions[1].partition_index, 0);
    assert_int_equal(response.topics[0].partitions[1].error_code, ERROR_NONE);
}

static void offsets_are_told_in_every_version(void **state)
{
    /* Of the special times from -7 to -3. */
    static const int16_t SINCE[] = {12, 11, 9, 8, 7};
    struct fixture *fixture = *state;

    produce_to(fixture, 0, PARTITIONS, 3);
    produce_to(fixture, 0, PARTITIONS, 3);
    for (int16_t version = 1; version <= 11; version++) {
        for (int32_t i = 0; i < PARTITIONS; i++) {
            assert_int_equal(ask_offset(fixture, version, i, -1).offset, 6);
            assert_int_equal(ask_offset(fixture, version, i, -2).offset, 0);
            assert_int_equal(ask_offset(fixture, version, i, 500).offset, 0);
            assert_int_equal(ask_offset(fixture, version, i, 500).timestamp, 1000);
            assert_int_equal(ask_offset(fixture, version, i, 1001).offset, -1);
            assert_int_equal(ask_offset(fixture, version, i, -3).timestamp, version < 7 ? -1 : 1000);
            assert_int_equal(ask_offset(fixture, version, i, INT64_MAX).offset, -1);
            assert_int_equal(ask_offset(fixture, version, i, INT64_MIN).error_code, ERROR_UNSUPPORTED_VERSION);
        }
        for (int64_t time = -7; time < -2; time++) {
            assert_int_equal(ask_offset(fixture, version, 0, time).error_code,
                             version < SINCE[time + 7] ? ERROR_UNSUPPORTED_VERSION : ERROR_NONE);
        }
        assert_int_equal(ask_offset(fixture, version, 77, -1).error_code, ERROR_UNKNOWN_TOPIC_OR_PARTITION);
        assert_int_equal(ask_offset(fixture, version, 0, -1).leader_epoch, version < 4 ? -1 : 0);
    }
}

static void a_batch_too_large_to_look_into_is_found_by_its_header(void **state)
{
    struct fixture *fixture = *state;
    const int32_t partition = partition_on(fixture, 1);
    struct topic_state *settings = box_partition(&fixture->box, 1, partition)->topic;
    const struct batch_recipe bomb = {
        .records = 4, .timestamp = 1000, .value_size = 50000, .compression = COMPRESSION_ZSTD};

    begin_produce(fixture, -1);
    add_produce(fixture, partition, &bomb);
    ask_produce(fixture, 9);
    assert_int_equal(produced(fixture, 0)->error_code, ERROR_NONE);
    settings->config.max_decompressed_message_bytes = 100000;
    assert_int_equal(ask_offset(fixture, 7, partition, 900).offset, 0);
    assert_int_equal(ask_offset(fixture, 7, partition, 900).timestamp, 1000);
    assert_int_equal(ask_offset(fixture, 7, partition, 1001).offset, -1);
    assert_int_equal(ask_offset(fixture, 7, partition, -3).offset, 3);
    settings->config.max_decompressed_message_bytes = 1000000;
    assert_int_equal(ask_offset(fixture, 7, partition, -3).offset, 0);
}

/* --- batches that a worker takes apart --- */

/* Three batches of one idempotent producer, pipelined on two connections, the last of them of the topic's codec. */
static void send_three(struct fixture *fixture, int32_t partition)
{
    for (int32_t i = 0; i < 3; i++) {
        begin_produce(fixture, -1);
        add_produce(fixture, partition,
                    &(struct batch_recipe){.records = 2,
                                           .timestamp = 5,
                                           .value_size = 300,
                                           .producer_id = 9,
                                           .sequence = i * 2,
                                           .compression = i == 2 ? COMPRESSION_ZSTD : COMPRESSION_LZ4});
        box_send(&fixture->box, fixture->stream, API_PRODUCE, 9, &fixture->produce);
    }
}

static void batches_that_are_converted_keep_their_order(void **state)
{
    struct fixture *fixture = *state;

    fixture->box.world.newest_first = true;
    for (uint32_t loop = 0; loop < 2; loop++) {
        const int32_t partition = partition_on(fixture, loop);
        struct partition *owner = box_partition(&fixture->box, 1, partition);

        owner->topic->config.compression_type = TOPIC_COMPRESSION_ZSTD;
        fixture->box.world.hold_jobs = true;
        send_three(fixture, partition);
        world_run(&fixture->box.world);
        assert_int_equal(partition_log_end_offset(owner->log), 0);
        fixture->box.world.hold_jobs = false;
        world_run(&fixture->box.world);
        for (int32_t i = 0; i < 3; i++) {
            assert_true(box_take(fixture->stream, API_PRODUCE, 9, &fixture->arena, &fixture->produced));
            assert_int_equal(produced(fixture, 0)->error_code, ERROR_NONE);
            assert_int_equal(produced(fixture, 0)->base_offset, i * 2);
        }
        begin_fetch(fixture, 0);
        add_fetch(fixture, partition, 0);
        ask_fetch(fixture, 12);
        assert_int_equal(fetched(fixture, 0)->error_code, ERROR_NONE);
        assert_int_equal(count_records(bytes_of(fetched(fixture, 0)->records.data, fetched(fixture, 0)->records.size),
                                       COMPRESSION_ZSTD), 6);
    }
}

static void a_batch_whose_partition_goes_while_it_is_converted_is_not_stored(void **state)
{
    struct fixture *fixture = *state;
    const int32_t partition = partition_on(fixture, 1);

    box_partition(&fixture->box, 1, partition)->topic->config.compression_type = TOPIC_COMPRESSION_GZIP;
    fixture->box.world.hold_jobs = true;
    begin_produce(fixture, -1);
    add_produce(fixture, partition, &(struct batch_recipe){.timestamp = 1});
    box_send(&fixture->box, fixture->stream, API_PRODUCE, 9, &fixture->produce);
    world_run(&fixture->box.world);
    replica_set_stop(&fixture->box.shards[1].replicas);
    fixture->box.world.hold_jobs = false;
    world_run(&fixture->box.world);
    assert_true(box_take(fixture->stream, API_PRODUCE, 9, &fixture->arena, &fixture->produced));
    assert_int_equal(produced(fixture, 0)->error_code, ERROR_NOT_LEADER_OR_FOLLOWER);
}

static void a_batch_that_cannot_be_converted_holds_up_nobody(void **state)
{
    struct fixture *fixture = *state;
    const int32_t partition = partition_on(fixture, 0);
    struct topic_config *config = &box_partition(&fixture->box, 1, partition)->topic->config;

    config->cleanup_compact = true;
    fixture->box.world.hold_jobs = true;
    for (int32_t i = 0; i < 2; i++) {
        begin_produce(fixture, 1);
        add_produce(fixture, partition, &(struct batch_recipe){.timestamp = 1, .no_key = i == 0});
        box_send(&fixture->box, fixture->stream, API_PRODUCE, 9, &fixture->produce);
    }
    fixture->box.world.hold_jobs = false;
    world_run(&fixture->box.world);
    assert_true(box_take(fixture->stream, API_PRODUCE, 9, &fixture->arena, &fixture->produced));
    assert_int_equal(produced(fixture, 0)->error_code, ERROR_INVALID_RECORD);
    assert_true(produced(fixture, 0)->error_message.size > 0);
    assert_true(box_take(fixture->stream, API_PRODUCE, 9, &fixture->arena, &fixture->produced));
    assert_int_equal(produced(fixture, 0)->error_code, ERROR_NONE);
    assert_int_equal(produced(fixture, 0)->base_offset, 0);
}

/* --- stopping --- */

static void a_loop_that_stops_leaves_its_logs_alone(void **state)
{
    struct fixture *fixture = *state;
    const int32_t far = partition_on(fixture, 1);

    replica_set_stop(&fixture->box.shards[1].replicas);
    begin_produce(fixture, -1);
    add_produce(fixture, far, &(struct batch_recipe){.timestamp = 1});
    add_produce(fixture, 1 - far, &(struct batch_recipe){.timestamp = 1});
    ask_produce(fixture, 9);
    assert_int_equal(produced(fixture, 0)->error_code, ERROR_NOT_LEADER_OR_FOLLOWER);
    assert_int_equal(produced(fixture, 1)->error_code, ERROR_NONE);
    begin_fetch(fixture, 30000);
    add_fetch(fixture, far, 0);
    ask_fetch(fixture, 12);
    assert_int_equal(fetched(fixture, 0)->error_code, ERROR_NOT_LEADER_OR_FOLLOWER);
    assert_int_equal(ask_offset(fixture, 5, far, -1).error_code, ERROR_NOT_LEADER_OR_FOLLOWER);
}

static void a_node_stops_with_requests_of_all_kinds_in_flight(void **state)
{
    struct fixture *fixture = *state;

    fixture->box.world.hold_jobs = true;
    begin_produce(fixture, -1);
    for (int32_t i = 0; i < PARTITIONS; i++) {
        add_produce(fixture, i, &(struct batch_recipe){.timestamp = 1});
    }
    box_send(&fixture->box, fixture->stream, API_PRODUCE, 9, &fixture->produce);
    begin_fetch(fixture, 30000);
    for (int32_t i = 0; i < PARTITIONS; i++) {
        add_fetch(fixture, i, 0);
    }
    box_send(&fixture->box, fixture->other, API_FETCH, 12, &fixture->fetch);
    world_turn(&fixture->box.world, 0);
    /* The teardown stops it. */
}

#define TEST(name) cmocka_unit_test_setup_teardown(name, setup, teardown)

int main(void)
{
    static const struct CMUnitTest tests[] = {
        TEST(the_partitions_are_of_both_loops),
        TEST(batches_for_both_loops_are_stored_and_read_back),
        TEST(every_version_of_produce_is_answered),
        TEST(two_batches_for_one_partition_keep_their_order),
        TEST(pipelined_sequences_arrive_in_order),
        TEST(what_cannot_be_stored_is_refused_one_by_one),
        TEST(acks_zero_is_silent_unless_something_fails),
        TEST(a_produce_that_is_not_kept_in_time_is_told),
        TEST(a_producer_may_leave_before_it_is_answered),
        TEST(leaders_elsewhere_are_named_with_the_clients_listener),
        TEST(offsets_are_told_in_every_version),
        TEST(a_partition_that_is_named_twice_is_refused),
        TEST(a_batch_too_large_to_look_into_is_found_by_its_header),
        TEST(a_loop_that_stops_leaves_its_logs_alone),
        TEST(batches_that_are_converted_keep_their_order),
        TEST(a_batch_whose_partition_goes_while_it_is_converted_is_not_stored),
        TEST(a_batch_that_cannot_be_converted_holds_up_nobody),
        TEST(a_node_stops_with_requests_of_all_kinds_in_flight),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}

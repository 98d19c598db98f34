/* Fetch as clients see it, with partitions on two loops. */
#include "tests/unit/server/talk.h"

#include "common/base/memory.h"
#include "common/wire/error.h"

static void a_fetch_waits_for_data_on_either_loop(void **state)
{
    struct fixture *fixture = *state;

    for (uint32_t loop = 0; loop < BOX_LOOPS; loop++) {
        const int32_t partition = partition_on(fixture, loop);
        struct fake_stream *consumer = fixture->stream;

        begin_fetch(fixture, 500);
        for (int32_t i = 0; i < PARTITIONS; i++) {
            add_fetch(fixture, i, i == partition ? 0 : partition_log_end_offset(box_partition(&fixture->box, 1,
                                                                                              i)->log));
        }
        send_fetch(fixture, 12);
        assert_false(fetch_answered(fixture, 12));
        fixture->stream = fixture->other;
        produce_to(fixture, partition, 1, 1);
        fixture->stream = consumer;
        assert_true(fetch_answered(fixture, 12));
        assert_true(fetched(fixture, partition)->records.size > 0);
    }
}

static void a_fetch_answers_when_its_time_is_up(void **state)
{
    struct fixture *fixture = *state;

    begin_fetch(fixture, 500);
    add_fetch(fixture, 0, 0);
    add_fetch(fixture, 1, 0);
    send_fetch(fixture, 12);
    world_sleep(&fixture->box.world, 499 * NS_PER_MS);
    assert_false(fetch_answered(fixture, 12));
    world_sleep(&fixture->box.world, NS_PER_MS);
    assert_true(fetch_answered(fixture, 12));
    assert_int_equal(fetched(fixture, 1)->error_code, ERROR_NONE);
    assert_int_equal(fetched(fixture, 1)->records.size, 0);
    /* Without time it does not wait, nor with a negative one. */
    begin_fetch(fixture, INT32_MIN);
    add_fetch(fixture, 0, 0);
    ask_fetch(fixture, 12);
}

static void a_fetch_may_be_told_to_wait_for_much(void **state)
{
    struct fixture *fixture = *state;

    begin_fetch(fixture, 500);
    add_fetch(fixture, 0, 0);
    fixture->fetch.min_bytes = 150;
    send_fetch(fixture, 12);
    for (int i = 0; i < 2; i++) {
        struct fake_stream *consumer = fixture->stream;

        assert_false(fetch_answered(fixture, 12));
        fixture->stream = fixture->other;
        produce_to(fixture, 0, 1, 1);
        fixture->stream = consumer;
    }
    assert_true(fetch_answered(fixture, 12));
    /* For more than the answer may hold there is no use in waiting. */
    begin_fetch(fixture, 500);
    add_fetch(fixture, 0, 0);
    fixture->fetch.min_bytes = INT32_MAX;
    fixture->fetch.max_bytes = 100;
    ask_fetch(fixture, 12);
    assert_true(fetched(fixture, 0)->records.size <= 100);
}

static void a_fetch_and_a_busy_loop_do_not_get_in_each_others_way(void **state)
{
    struct fixture *fixture = *state;
    struct world *world = &fixture->box.world;
    const int32_t far = partition_on(fixture, 1);

    /* However far the far loop has come with its orders, the fetch's time may be up. */
    for (int turns = 0; turns < 8; turns++) {
        begin_fetch(fixture, 5);
        add_fetch(fixture, far, partition_log_end_offset(box_partition(&fixture->box, 1, far)->log));
        add_fetch(fixture, 1 - far, 0);
        box_send(&fixture->box, fixture->stream, API_FETCH, 12, &fixture->fetch);
        for (int i = 0; i < turns; i++) {
            world_turn(world, i % 2 == 0 ? 0 : 1);
        }
        world->now_ns += 6 * NS_PER_MS;
        for (int i = 0; i < 4; i++) {
            world_turn(world, 0);
        }
        world_sleep(world, 6 * NS_PER_MS);
        assert_true(fetch_answered(fixture, 12));
        assert_int_equal(fixture->fetched.responses[0].partitions_count, 2);
    }
}

static void a_consumer_may_leave_at_any_time(void **state)
{
    struct fixture *fixture = *state;
    struct world *world = &fixture->box.world;

    for (int turns = 0; turns < 12; turns++) {
        struct fake_stream *consumer = box_connect(&fixture->box, 0);
        bool gone = false;

        consumer->gone = &gone;
        begin_fetch(fixture, 30000);
        for (int32_t i = 0; i < PARTITIONS; i++) {
            add_fetch(fixture, i, partition_log_end_offset(box_partition(&fixture->box, 1, i)->log));
        }
        for (int i = 0; i < 5; i++) {
            box_send(&fixture->box, consumer, API_FETCH, 12, &fixture->fetch);
        }
        for (int i = 0; i < turns; i++) {
            world_turn(world, i % 2 == 0 ? 0 : 1);
        }
        stream_end(consumer);
        if (turns % 3 == 0) {
            produce_to(fixture, 0, PARTITIONS, 1);
        }
        world_run(world);
        assert_true(gone);
    }
    for (int32_t i = 0; i < PARTITIONS; i++) {
        assert_true(list_empty(&box_partition(&fixture->box, 1, i)->waits.watches));
    }
}

static void a_partition_that_goes_away_ends_the_wait(void **state)
{
    struct fixture *fixture = *state;
    struct partition *partition;

    for (int32_t i = 0; i < 2; i++) {
        begin_fetch(fixture, 30000);
        add_fetch(fixture, i, 0);
        send_fetch(fixture, 12);
        assert_false(fetch_answered(fixture, 12));
        partition = box_partition(&fixture->box, 1, i);
        replica_set_close(partition->set, partition, true);
        world_run(&fixture->box.world);
        assert_true(fetch_answered(fixture, 12));
        assert_int_equal(fetched(fixture, 0)->error_code, ERROR_NOT_LEADER_OR_FOLLOWER);
    }
}

static void a_role_that_is_lost_between_look_and_watch_ends_the_wait(void **state)
{
    struct fixture *fixture = *state;
    const int32_t far = partition_on(fixture, 1);

    begin_fetch(fixture, 30000);
    add_fetch(fixture, far, 0);
    box_send(&fixture->box, fixture->stream, API_FETCH, 12, &fixture->fetch);
    world_turn(&fixture->box.world, 0);
    world_turn(&fixture->box.world, 1);
    partition_set_role(box_partition(&fixture->box, 1, far),
                       &(struct partition_role){.leader = false, .leader_epoch = 9});
    world_run(&fixture->box.world);
    assert_true(fetch_answered(fixture, 12));
    assert_int_equal(fetched(fixture, 0)->error_code, ERROR_NOT_LEADER_OR_FOLLOWER);
}

static void an_epoch_that_changes_between_look_and_watch_ends_the_wait(void **state)
{
    struct fixture *fixture = *state;
    const int32_t far = partition_on(fixture, 1);

    begin_fetch(fixture, 30000);
    add_fetch(fixture, far, 0)->current_leader_epoch = 0;
    box_send(&fixture->box, fixture->stream, API_FETCH, 12, &fixture->fetch);
    world_turn(&fixture->box.world, 0);
    world_turn(&fixture->box.world, 1);
    partition_set_role(box_partition(&fixture->box, 1, far),
                       &(struct partition_role){.leader = true, .leader_epoch = 9});
    world_run(&fixture->box.world);
    assert_true(fetch_answered(fixture, 12));
    assert_int_equal(fetched(fixture, 0)->error_code, ERROR_FENCED_LEADER_EPOCH);
}

static void offsets_and_epochs_that_are_wrong_are_told_at_once(void **state)
{
    struct fixture *fixture = *state;

    produce_to(fixture, 0, 2, 3);
    begin_fetch(fixture, 30000);
    add_fetch(fixture, 0, -1);
    add_fetch(fixture, 1, 4);
    add_fetch(fixture, 0, INT64_MAX);
    add_fetch(fixture, 0, INT64_MIN);
    add_fetch(fixture, 0, 0)->current_leader_epoch = 5;
    add_fetch(fixture, -1, 0);
    add_fetch(fixture, 1, 0)->partition_max_bytes = INT32_MIN;
    ask_fetch(fixture, 12);
    assert_int_equal(fetched(fixture, 0)->error_code, ERROR_OFFSET_OUT_OF_RANGE);
    assert_int_equal(fetched(fixture, 1)->error_code, ERROR_OFFSET_OUT_OF_RANGE);
    assert_int_equal(fetched(fixture, 2)->error_code, ERROR_OFFSET_OUT_OF_RANGE);
    assert_int_equal(fetched(fixture, 3)->error_code, ERROR_OFFSET_OUT_OF_RANGE);
    assert_int_equal(fetched(fixture, 3)->high_watermark, -1);
    assert_int_equal(fetched(fixture, 3)->log_start_offset, -1);
    assert_int_equal(fetched(fixture, 4)->error_code, ERROR_UNKNOWN_LEADER_EPOCH);
    assert_int_equal(fetched(fixture, 5)->error_code, ERROR_UNKNOWN_TOPIC_OR_PARTITION);
    assert_int_equal(fetched(fixture, 6)->error_code, ERROR_NONE);
}

/* Older clients take an error that they do not know for the end. */
static void old_fetches_are_told_what_they_understand(void **state)
{
    struct fixture *fixture = *state;
    struct partition *failed = box_partition(&fixture->box, 1, 1);

    failed->state = PARTITION_OFFLINE;
    for (int16_t version = 4; version <= 12; version++) {
        begin_fetch(fixture, 0);
        add_fetch(fixture, 0, 0);
        add_fetch(fixture, 1, 0);
        ask_fetch(fixture, version);
        assert_int_equal(fetched(fixture, 0)->error_code, ERROR_NONE);
        assert_int_equal(fetched(fixture, 1)->error_code,
                         version < 6 ? ERROR_NOT_LEADER_OR_FOLLOWER : ERROR_KAFKA_STORAGE_ERROR);
    }
    failed->state = PARTITION_ONLINE;
}

static void an_answer_holds_no_more_than_the_node_allows(void **state)
{
    struct fixture *fixture = *state;

    for (int i = 0; i < 20; i++) {
        produce_to(fixture, 0, 2, 5);
    }
    fixture->box.service.fetch_bytes_max = 1000;
    begin_fetch(fixture, 0);
    add_fetch(fixture, 0, 0);
    add_fetch(fixture, 1, 0);
    ask_fetch(fixture, 12);
    assert_in_range(fetched(fixture, 0)->records.size + fetched(fixture, 1)->records.size, 500, 1000);
}

static void an_answer_holds_no_more_than_the_client_allows(void **state)
{
    static const int32_t LIMITS[] = {INT32_MIN, 0, 100, 1000, 5000};
    struct fixture *fixture = *state;

    for (int i = 0; i < 20; i++) {
        produce_to(fixture, 0, PARTITIONS, 5);
    }
    for (size_t i = 0; i < sizeof(LIMITS) / sizeof(LIMITS[0]); i++) {
        size_t size = 0;

        begin_fetch(fixture, 0);
        fixture->fetch.max_bytes = LIMITS[i];
        for (int32_t j = 0; j < PARTITIONS; j++) {
            add_fetch(fixture, j, 0);
        }
        ask_fetch(fixture, 12);
        for (int32_t j = 0; j < PARTITIONS; j++) {
            size += fetched(fixture, j)->records.size;
        }
        /* The first batch goes whatever the limit is. */
        assert_true(size > 0);
        assert_true(size < 400 || (int64_t)size <= LIMITS[i]);
        assert_true(fetched(fixture, 0)->records.size > 0);
    }
}

static void sessions_tell_what_is_new(void **state)
{
    struct fixture *fixture = *state;
    int32_t id;

    begin_fetch(fixture, 0);
    fixture->fetch.session_epoch = 0;
    for (int32_t i = 0; i < PARTITIONS; i++) {
        add_fetch(fixture, i, 0);
    }
    ask_fetch(fixture, 12);
    id = fixture->fetched.session_id;
    assert_true(id > 0);
    assert_int_equal(fixture->fetched.responses[0].partitions_count, PARTITIONS);
    /* Nothing new: an empty answer when the time is up. */
    begin_fetch(fixture, 100);
    fixture->fetch.session_id = id;
    fixture->fetch.session_epoch = 1;
    fixture->fetch.topics_count = 0;
    send_fetch(fixture, 12);
    world_sleep(&fixture->box.world, 101 * NS_PER_MS);
    assert_true(fetch_answered(fixture, 12));
    assert_int_equal(fixture->fetched.session_id, id);
    assert_int_equal(fixture->fetched.responses_count, 0);
    /* One partition has news. */
    fixture->fetch.session_epoch = 2;
    send_fetch(fixture, 12);
    assert_false(fetch_answered(fixture, 12));
    {
        struct fake_stream *consumer = fixture->stream;

        fixture->stream = fixture->other;
        produce_to(fixture, 2, 1, 1);
        fixture->stream = consumer;
    }
    assert_true(fetch_answered(fixture, 12));
    assert_int_equal(fetched(fixture, 0)->partition_index, 2);
    assert_int_equal(fixture->fetched.responses[0].partitions_count, 1);
    /* The wrong epoch, then a session that is not there. */
    ask_fetch(fixture, 12);
    assert_int_equal(fixture->fetched.error_code, ERROR_INVALID_FETCH_SESSION_EPOCH);
    fixture->fetch.session_id = id ^ 1;
    ask_fetch(fixture, 12);
    assert_int_equal(fixture->fetched.error_code, ERROR_FETCH_SESSION_ID_NOT_FOUND);
}

/* The next request of a session, with nothing to add, answered when half a second is over. */
static void wait_in_session(struct fixture *fixture, int32_t id, int32_t epoch)
{
    begin_fetch(fixture, 500);
    fixture->fetch.session_id = id;
    fixture->fetch.session_epoch = epoch;
    fixture->fetch.topics_count = 0;
    send_fetch(fixture, 12);
    world_sleep(&fixture->box.world, 499 * NS_PER_MS);
    assert_false(fetch_answered(fixture, 12));
    world_sleep(&fixture->box.world, NS_PER_MS);
    assert_true(fetch_answered(fixture, 12));
}

/* A consumer of which one topic was deleted would ask again at once, hundreds of times a second. */
static void an_error_that_lasts_does_not_end_the_wait_for_others(void **state)
{
    struct fixture *fixture = *state;

    begin_fetch(fixture, 500);
    add_fetch(fixture, 0, 0);
    add_fetch(fixture, 77, 0);
    send_fetch(fixture, 12);
    world_sleep(&fixture->box.world, 499 * NS_PER_MS);
    assert_false(fetch_answered(fixture, 12));
    world_sleep(&fixture->box.world, NS_PER_MS);
    assert_true(fetch_answered(fixture, 12));
    assert_int_equal(fetched(fixture, 0)->error_code, ERROR_NONE);
    assert_int_equal(fetched(fixture, 1)->error_code, ERROR_UNKNOWN_TOPIC_OR_PARTITION);
    /* Where there is no other there is nothing to wait for. */
    begin_fetch(fixture, 30000);
    add_fetch(fixture, 77, 0);
    ask_fetch(fixture, 12);
    assert_int_equal(fetched(fixture, 0)->error_code, ERROR_UNKNOWN_TOPIC_OR_PARTITION);
}

static void a_session_hears_of_an_error_at_once_but_once(void **state)
{
    struct fixture *fixture = *state;
    const uint16_t directory = box_partition(&fixture->box, 1, 0)->directory;
    int32_t id;

    begin_fetch(fixture, 30000);
    fixture->fetch.session_epoch = 0;
    for (int32_t i = 0; i < PARTITIONS; i++) {
        add_fetch(fixture, i, 0);
    }
    add_fetch(fixture, 77, 0);
    ask_fetch(fixture, 12);
    id = fixture->fetched.session_id;
    assert_int_equal(fetched(fixture, PARTITIONS)->error_code, ERROR_UNKNOWN_TOPIC_OR_PARTITION);
    wait_in_session(fixture, id, 1);
    assert_int_equal(fetched(fixture, 0)->error_code, ERROR_UNKNOWN_TOPIC_OR_PARTITION);
    /* A disk fails under a part of them. */
    for (uint32_t loop = 0; loop < BOX_LOOPS; loop++) {
        replica_set_fail_directory(&fixture->box.shards[loop].replicas, directory);
    }
    begin_fetch(fixture, 30000);
    fixture->fetch.session_id = id;
    fixture->fetch.session_epoch = 2;
    fixture->fetch.topics_count = 0;
    ask_fetch(fixture, 12);
    assert_int_equal(fetched(fixture, 0)->error_code, ERROR_KAFKA_STORAGE_ERROR);
    wait_in_session(fixture, id, 3);
    assert_int_equal(fetched(fixture, 0)->error_code, ERROR_KAFKA_STORAGE_ERROR);
}

static void who_says_to_be_a_replica_is_not_served(void **state)
{
    struct fixture *fixture = *state;

    begin_fetch(fixture, 0);
    fixture->fetch.replica_id = 2;
    add_fetch(fixture, 0, 0);
    ask_fetch(fixture, 12);
    assert_int_equal(fixture->fetched.error_code, ERROR_CLUSTER_AUTHORIZATION_FAILED);
}

static void what_the_page_cache_lacks_a_worker_reads_first(void **state)
{
    struct fixture *fixture = *state;
    struct fake_stream *reader = fixture->stream;

    produce_to(fixture, 0, PARTITIONS, 2);
    world_sleep(&fixture->box.world, NS_PER_SECOND);
    fixture->box.disk.cold = true;
    fixture->box.world.hold_jobs = true;
    begin_fetch(fixture, 0);
    for (int32_t i = 0; i < PARTITIONS; i++) {
        add_fetch(fixture, i, 0);
    }
    send_fetch(fixture, 12);
    assert_false(fetch_answered(fixture, 12));
    /* The loop serves others meanwhile, and time that is up changes nothing. */
    world_sleep(&fixture->box.world, NS_PER_SECOND);
    fixture->stream = fixture->other;
    begin_fetch(fixture, 0);
    add_fetch(fixture, 0, 2);
    ask_fetch(fixture, 12);
    assert_int_equal(fetched(fixture, 0)->high_watermark, 2);
    fixture->stream = reader;
    assert_false(fetch_answered(fixture, 12));
    fixture->box.world.hold_jobs = false;
    world_run(&fixture->box.world);
    assert_true(fetch_answered(fixture, 12));
    for (int32_t i = 0; i < PARTITIONS; i++) {
        assert_int_equal(fetched(fixture, i)->error_code, ERROR_NONE);
        assert_int_equal(count_records(bytes_of(fetched(fixture, i)->records.data, fetched(fixture, i)->records.size),
                                       COMPRESSION_NONE),
                         2);
    }
}

static void a_connection_may_close_while_its_slices_are_read(void **state)
{
    struct fixture *fixture = *state;

    produce_to(fixture, 0, 1, 2);
    fixture->box.disk.cold = true;
    fixture->box.world.hold_jobs = true;
    begin_fetch(fixture, 30000);
    add_fetch(fixture, 0, 0);
    send_fetch(fixture, 12);
    stream_end(fixture->stream);
    world_run(&fixture->box.world);
    fixture->box.world.hold_jobs = false;
    world_run(&fixture->box.world);
    /* The teardown sees that nothing is left. */
}

#define TEST(name) cmocka_unit_test_setup_teardown(name, setup, teardown)

int main(void)
{
    static const struct CMUnitTest tests[] = {
        TEST(a_fetch_waits_for_data_on_either_loop),
        TEST(a_fetch_answers_when_its_time_is_up),
        TEST(a_fetch_may_be_told_to_wait_for_much),
        TEST(a_fetch_and_a_busy_loop_do_not_get_in_each_others_way),
        TEST(a_consumer_may_leave_at_any_time),
        TEST(a_partition_that_goes_away_ends_the_wait),
        TEST(a_role_that_is_lost_between_look_and_watch_ends_the_wait),
        TEST(an_epoch_that_changes_between_look_and_watch_ends_the_wait),
        TEST(offsets_and_epochs_that_are_wrong_are_told_at_once),
        TEST(old_fetches_are_told_what_they_understand),
        TEST(an_answer_holds_no_more_than_the_node_allows),
        TEST(an_answer_holds_no_more_than_the_client_allows),
        TEST(sessions_tell_what_is_new),
        TEST(an_error_that_lasts_does_not_end_the_wait_for_others),
        TEST(a_session_hears_of_an_error_at_once_but_once),
        TEST(who_says_to_be_a_replica_is_not_served),
        TEST(what_the_page_cache_lacks_a_worker_reads_first),
        TEST(a_connection_may_close_while_its_slices_are_read),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}

/* A Produce request with more batches, or more bytes, than a loop appends, writes or gives up in one turn. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

#include "common/base/memory.h"
#include "common/wire/error.h"
#include "tests/unit/fixtures/batches.h"
#include "tests/unit/server/box.h"
#include "wire/produce.h"

#define PARTITIONS 4
#define BATCHES 1200
#define LARGE_BATCHES 8
#define LARGE_SIZE 1000000
#define TURN_SIZE_MAX (LARGE_SIZE * 5 / 4)

struct fixture {
    struct box box;
    struct fake_stream *stream;
    struct arena arena;
    struct produce_request request;
    struct produce_request_topic_data topic;
    struct produce_request_topic_data_partition_data rows[BATCHES];
    struct produce_response response;
};

static int setup(void **state)
{
    struct fixture *fixture = memory_alloc_zero(1, sizeof(*fixture));
    const struct space batch = batch_make(&(struct batch_recipe){.records = 1, .timestamp = 1000});

    box_init(&fixture->box);
    arena_init(&fixture->arena, SIZE_MAX / 2);
    maker_add_broker(&fixture->box.maker, 1, "one", false);
    maker_add_topic(&fixture->box.maker, "events", 1, PARTITIONS, 1);
    box_apply(&fixture->box);
    fixture->stream = box_connect(&fixture->box, 0);
    produce_request_init(&fixture->request);
    produce_request_topic_data_init(&fixture->topic);
    fixture->request.acks = -1;
    fixture->request.topic_data = &fixture->topic;
    fixture->request.topic_data_count = 1;
    fixture->topic.name = STRING("events");
    fixture->topic.partition_data = fixture->rows;
    fixture->topic.partition_data_count = BATCHES;
    for (int32_t i = 0; i < BATCHES; i++) {
        produce_request_topic_data_partition_data_init(&fixture->rows[i]);
        fixture->rows[i].index = i % PARTITIONS;
        fixture->rows[i].records.size = batch.size;
        fixture->rows[i].records.data = memcpy(arena_need(&fixture->arena, batch.size, 1), batch.data, batch.size);
    }
    memory_free(batch.data);
    *state = fixture;
    return 0;
}

static int teardown(void **state)
{
    struct fixture *fixture = *state;

    box_deinit(&fixture->box);
    arena_deinit(&fixture->arena);
    memory_free(fixture);
    return 0;
}

static void check_answers(struct fixture *fixture, int16_t error)
{
    for (int32_t i = 0; i < BATCHES; i++) {
        const struct produce_response_responses_partition_responses *answer =
            &fixture->response.responses[0].partition_responses[i];

        assert_int_equal(answer->error_code, error);
        assert_int_equal(answer->base_offset, error == ERROR_NONE ? i / PARTITIONS : -1);
    }
}

/* All batches are stored, in order, and all are answered with `error`. */
static void check_all(struct fixture *fixture, int16_t error)
{
    check_answers(fixture, error);
    for (int32_t i = 0; i < PARTITIONS; i++) {
        assert_int_equal(partition_log_written_end(box_partition(&fixture->box, 1, i)->log), BATCHES / PARTITIONS);
    }
}

static void all_are_stored_in_order(void **state)
{
    struct fixture *fixture = *state;

    fixture->request.timeout_ms = 5000;
    box_ask(&fixture->box, fixture->stream, API_PRODUCE, 9, &fixture->request, &fixture->arena, &fixture->response);
    check_all(fixture, ERROR_NONE);
}

static void all_are_given_up_when_the_time_is_up(void **state)
{
    struct fixture *fixture = *state;

    fixture->request.timeout_ms = 0;
    box_send(&fixture->box, fixture->stream, API_PRODUCE, 9, &fixture->request);
    /* So large a request needs a worker before. */
    while (partition_log_end_offset(box_partition(&fixture->box, 1, 0)->log) == 0) {
        world_turn(&fixture->box.world, 0);
        world_turn(&fixture->box.world, 1);
    }
    fixture->box.world.hold_jobs = true;
    world_sleep(&fixture->box.world, NS_PER_MS);
    fixture->box.world.hold_jobs = false;
    world_run(&fixture->box.world);
    assert_true(box_take(fixture->stream, API_PRODUCE, 9, &fixture->arena, &fixture->response));
    check_all(fixture, ERROR_REQUEST_TIMED_OUT);
}

/* Each batch that a worker has validated starts the timeout again. Giving up this number of batches uses the turn's
 * budget exactly at the last one. The worker returns in each turn around that, so that the next timeout comes before
 * the rest of that step. */
static void a_request_that_times_out_repeatedly_gets_its_response(void **state)
{
    struct fixture *fixture = *state;
    const struct space batch = batch_make(
        &(struct batch_recipe){.records = 1, .timestamp = 1000, .value_size = 300000, .compression = COMPRESSION_GZIP});

    fixture->request.timeout_ms = 0;
    fixture->rows[0].records.data = batch.data;
    fixture->rows[0].records.size = batch.size;
    for (int32_t i = 0; i < BATCHES; i++) {
        fixture->rows[i].index = 0;
    }
    fixture->topic.partition_data_count = ENV_TURN_PART;
    for (int release = 0; release < 20; release++) {
        fixture->box.world.hold_jobs = true;
        box_send(&fixture->box, fixture->stream, API_PRODUCE, 9, &fixture->request);
        for (int turn = 0; turn < 40; turn++) {
            fixture->box.world.hold_jobs = turn < release;
            fixture->box.world.now_ns += NS_PER_MS / 10;
            world_turn(&fixture->box.world, 0);
            world_turn(&fixture->box.world, 1);
        }
        world_sleep(&fixture->box.world, NS_PER_SECOND);
        assert_true(box_take(fixture->stream, API_PRODUCE, 9, &fixture->arena, &fixture->response));
    }
    memory_free(batch.data);
}

static uint64_t appended(struct fixture *fixture)
{
    uint64_t size = 0;

    for (int32_t i = 0; i < PARTITIONS; i++) {
        size += box_partition(&fixture->box, 1, i)->bytes_appended;
    }
    return size;
}

/* Sends the first `count` rows with batches of `size`, and behind them one more for the last partition. Returns in how
 * many turns of loops they were appended. */
static uint32_t send_large(struct fixture *fixture, int32_t count, size_t size)
{
    const struct space batch = batch_make(&(struct batch_recipe){.records = 1, .timestamp = 1000, .value_size = size});
    struct produce_request_topic_data_partition_data last = fixture->rows[PARTITIONS - 1];
    uint32_t turns = 0;

    for (int32_t i = 0; i < count; i++) {
        fixture->rows[i].records.data = batch.data;
        fixture->rows[i].records.size = batch.size;
    }
    fixture->request.timeout_ms = 5000;
    fixture->topic.partition_data_count = count;
    box_send(&fixture->box, fixture->stream, API_PRODUCE, 9, &fixture->request);
    fixture->topic.partition_data = &last;
    fixture->topic.partition_data_count = 1;
    box_send(&fixture->box, fixture->stream, API_PRODUCE, 9, &fixture->request);
    memory_free(batch.data);
    while (appended(fixture) < (uint64_t)count * size) {
        for (size_t i = 0; i < WORLD_LOOPS; i++) {
            const uint64_t before = appended(fixture);

            world_turn(&fixture->box.world, i);
            assert_true(appended(fixture) - before <= TURN_SIZE_MAX);
            turns += appended(fixture) > before ? 1 : 0;
        }
    }
    world_run(&fixture->box.world);
    return turns;
}

static void check_large(struct fixture *fixture, int32_t count)
{
    for (int32_t i = 0; i <= count; i++) {
        const struct produce_response_responses_partition_responses *answer;

        if (i == 0 || i == count) {
            assert_true(box_take(fixture->stream, API_PRODUCE, 9, &fixture->arena, &fixture->response));
        }
        answer = &fixture->response.responses[0].partition_responses[i % count];
        assert_int_equal(answer->error_code, ERROR_NONE);
        assert_int_equal(answer->base_offset, i / PARTITIONS);
    }
}

static void large_batches_take_turns_and_nothing_overtakes_them(void **state)
{
    struct fixture *fixture = *state;

    assert_true(send_large(fixture, LARGE_BATCHES, LARGE_SIZE) >= LARGE_BATCHES);
    check_large(fixture, LARGE_BATCHES);
}

static void a_megabyte_in_all_is_appended_at_once(void **state)
{
    struct fixture *fixture = *state;

    assert_true(send_large(fixture, PARTITIONS, LARGE_SIZE / PARTITIONS) <= WORLD_LOOPS);
    check_large(fixture, PARTITIONS);
}

static void those_that_waited_for_their_partition_take_turns_and_nothing_overtakes_them(void **state)
{
    struct fixture *fixture = *state;
    struct partition *partition = box_partition(&fixture->box, 1, 0);
    struct fake_stream *other = box_connect(&fixture->box, 0);
    int64_t end = 0;

    fixture->request.timeout_ms = 5000;
    partition->state = PARTITION_LOADING;
    box_send(&fixture->box, fixture->stream, API_PRODUCE, 9, &fixture->request);
    world_run(&fixture->box.world);
    partition->state = PARTITION_ONLINE;
    partition_tell_loaded(partition);
    fixture->topic.partition_data_count = 1;
    box_send(&fixture->box, other, API_PRODUCE, 9, &fixture->request);
    while (end <= BATCHES / PARTITIONS) {
        const int64_t before = end;

        world_turn(&fixture->box.world, 0);
        world_turn(&fixture->box.world, 1);
        end = partition_log_end_offset(partition->log);
        /* Some were told before the first turn. */
        assert_true(end <= before + 2 * (1 + ENV_TURN_PART / append_cost(0)));
    }
    world_run(&fixture->box.world);
    assert_true(box_take(other, API_PRODUCE, 9, &fixture->arena, &fixture->response));
    assert_int_equal(fixture->response.responses[0].partition_responses[0].base_offset, BATCHES / PARTITIONS);
    assert_true(box_take(fixture->stream, API_PRODUCE, 9, &fixture->arena, &fixture->response));
    check_answers(fixture, ERROR_NONE);
}

#define TEST(name) cmocka_unit_test_setup_teardown(name, setup, teardown)

int main(void)
{
    static const struct CMUnitTest tests[] = {
        TEST(all_are_stored_in_order),
        TEST(all_are_given_up_when_the_time_is_up),
        TEST(a_request_that_times_out_repeatedly_gets_its_response),
        TEST(large_batches_take_turns_and_nothing_overtakes_them),
        TEST(a_megabyte_in_all_is_appended_at_once),
        TEST(those_that_waited_for_their_partition_take_turns_and_nothing_overtakes_them),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}

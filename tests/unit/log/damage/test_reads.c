/* Look-ups that must not wait: what may have come from the device is verified by a worker, and only once. */
#include "tests/unit/log/damage/damage_world.h"

#include "storage-node/log/segment/cold_read.h"
#include "storage-node/log/slice_verify.h"

#define RECORD_BIT 800
#define EPOCH_BIT 105

struct outcome {
    enum status status;
    int waits;
};

static enum status attempt(struct world *world, int64_t offset, struct cold_reads *cold)
{
    struct log_slice slice;

    partition_log_avoid_disk(world->log, cold);
    const enum status status = partition_log_read(world->log, offset, INT64_MAX, 1, true, &slice);

    partition_log_avoid_disk(world->log, NULL);
    file_unref(slice.file);
    return status;
}

/* Reads one batch. */
static struct outcome fetch(struct world *world, int64_t offset)
{
    struct cold_reads cold = {0};
    struct outcome outcome = {attempt(world, offset, &cold), 0};

    for (; outcome.status == STATUS_COLD; outcome.waits++) {
        assert_in_range(outcome.waits, 0, 10);
        cold_reads_load(&cold);
        cold_reads_loaded(&cold);
        outcome.status = attempt(world, offset, &cold);
    }
    cold_reads_clear(&cold);
    world_work(world);
    return outcome;
}

static void expect_waits(struct world *world, int64_t offset, int waits)
{
    const struct outcome outcome = fetch(world, offset);

    assert_int_equal(outcome.status, STATUS_OK);
    assert_int_equal(outcome.waits, waits);
}

static struct world *restarted(void **state)
{
    fill_and_stop(*state, STOP_CLEAN);
    start_as_leader(*state, STOP_CLEAN);
    return *state;
}

/* The batch at offset 6 is verified, and then damaged. */
static struct world *damaged_after_a_read(void **state)
{
    struct world *world = restarted(state);

    expect_waits(world, 6, 1);
    flip(world, 6, RECORD_BIT);
    return world;
}

static void no_flipped_bit_passes_the_first_read_or_the_read_ahead(void **state)
{
    const size_t bits = 8 * restarted(state)->sent[0].bytes.size;

    for (size_t bit = 0; bit < bits; bit++) {
        struct world *world = restarted(state);

        flip(world, 6, bit);
        for (int64_t offset = bit % 2 == 0 ? 4 : 6; offset < 6; offset++) {
            (void)fetch(world, offset);
        }
        assert_int_equal(fetch(world, 6).status, STATUS_CORRUPT);
        expect_damage(world, 6, 7);
    }
}

static void batches_are_verified_once_and_ahead_of_their_reader(void **state)
{
    struct world *world = restarted(state);

    expect_waits(world, 4, 1);
    expect_waits(world, 5, 1);
    for (int64_t offset = 7; offset >= 4; offset--) {
        expect_waits(world, offset, 0);
    }
}

static void cached_writes_need_no_worker(void **state)
{
    fill_and_stop(*state, STOP_NONE);
    for (int64_t offset = 0; offset < RECORDS; offset++) {
        expect_waits(*state, offset, 0);
    }
}

static void a_read_ends_even_if_nothing_stays_cached(void **state)
{
    struct world *world = restarted(state);

    world->memory.cold = true;
    assert_int_equal(fetch(world, 6).status, STATUS_OK);
    flip(world, 6, RECORD_BIT);
    assert_int_equal(fetch(world, 6).status, STATUS_CORRUPT);
}

/* As that of a TLS connection, after which the kernel reads ahead. */
static void a_miss_elsewhere_in_the_file_ends_a_verification(void **state)
{
    struct world *world = damaged_after_a_read(state);

    world->memory.cold = true;
    assert_false(file_is_cached(world->log->segments[1]->slot.file, 0, 1));
    world->memory.cold = false;
    assert_int_equal(fetch(world, 6).status, STATUS_CORRUPT);
}

static uint64_t count_a_read(struct disk *disk)
{
    static uint64_t reads;

    (void)disk;
    return ++reads;
}

static void a_device_read_without_a_miss_ends_a_verification(void **state)
{
    static struct disk_ops ops;
    struct world *world = damaged_after_a_read(state);

    ops = *world->log->files.disk->ops;
    ops.device_reads = count_a_read;
    world->log->files.disk->ops = &ops;
    assert_int_equal(fetch(world, 6).status, STATUS_CORRUPT);
}

static void a_verification_expires(void **state)
{
    struct world *world = damaged_after_a_read(state);

    world->now_ns += 60 * NS_PER_SECOND;
    assert_int_equal(fetch(world, 6).status, STATUS_CORRUPT);
}

static void a_reader_that_cannot_wait_verifies_cached_batches_itself(void **state)
{
    struct world *world = restarted(state);

    flip(world, 6, RECORD_BIT);
    partition_log_verify_reads(world->log, VERIFY_AT_ONCE);
    expect_waits(world, 4, 0);
    assert_int_equal(fetch(world, 6).status, STATUS_CORRUPT);
}

static void an_earlier_verdict_does_not_excuse_a_flipped_epoch(void **state)
{
    struct world *world = restarted(state);

    partition_log_suspect(world->log, 6);
    world_work(world);
    flip(world, 6, EPOCH_BIT);
    assert_int_equal(fetch(world, 6).status, STATUS_CORRUPT);
    expect_damage(world, 6, 7);
}

static void the_epoch_of_a_batch_around_the_log_start_is_verified(void **state)
{
    struct world *world = *state;
    struct batch_recipe three = recipe(10, 1000);

    begin(world);
    three.records = 3;
    assert_int_equal(world_append(world, &three, NULL), APPEND_OK);
    world_fill(world, 2, 10);
    assert_int_equal(partition_log_delete_before(world->log, 1, 5), STATUS_OK);
    world->now_ns += NS_PER_SECOND;
    world->memory.cold = true;
    flip(world, 0, EPOCH_BIT);
    assert_int_equal(fetch(world, 1).status, STATUS_CORRUPT);
    assert_true(partition_log_damage(world->log, NULL));
}

static void a_slice_that_is_evicted_after_its_look_up_is_verified(void **state)
{
    struct world *world = restarted(state);
    struct log_slice slice;

    assert_int_equal(partition_log_read(world->log, 4, INT64_MAX, 1 << 20, true, &slice), STATUS_OK);
    world->memory.cold = true;
    assert_true(slice_reload(&slice));
    flip(world, 7, RECORD_BIT);
    assert_false(slice_reload(&slice));
    assert_true(file_take_suspicion(slice.file));
    file_unref(slice.file);
}

#define READ_TEST(name) cmocka_unit_test_setup_teardown(name, world_setup, world_teardown)

int main(void)
{
    static const struct CMUnitTest tests[] = {
        READ_TEST(no_flipped_bit_passes_the_first_read_or_the_read_ahead),
        READ_TEST(batches_are_verified_once_and_ahead_of_their_reader),
        READ_TEST(cached_writes_need_no_worker),
        READ_TEST(a_read_ends_even_if_nothing_stays_cached),
        READ_TEST(a_miss_elsewhere_in_the_file_ends_a_verification),
        READ_TEST(a_device_read_without_a_miss_ends_a_verification),
        READ_TEST(a_verification_expires),
        READ_TEST(a_reader_that_cannot_wait_verifies_cached_batches_itself),
        READ_TEST(an_earlier_verdict_does_not_excuse_a_flipped_epoch),
        READ_TEST(the_epoch_of_a_batch_around_the_log_start_is_verified),
        READ_TEST(a_slice_that_is_evicted_after_its_look_up_is_verified),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}

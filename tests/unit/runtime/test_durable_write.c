/* Durable writes, by io_uring where this system offers it, and by a worker. */
#include "tests/unit/runtime/world.h"

#include "common/env/durable_write.h"

#include <errno.h>
#include <stdatomic.h>
#include <stdio.h>
#include <stdlib.h>
#include <sys/syscall.h>
#include <unistd.h>

#define BLOCK FILE_DIRECT_ALIGNMENT
#define BLOCKS 200 /* more than a ring holds */

static struct {
    struct world *world;
    char path[32];
    struct file *file;
    struct durable_write writes[BLOCKS];
    size_t pending;
    bool stop_at_once;
    long refused;   /* the number of a system call that fails; 0: none does */
    bool silent;    /* the kernel signals no completion */
    bool ring_made; /* the kernel has created a ring */
    atomic_uint syncs;
} test;

static _Alignas(BLOCK) uint8_t blocks[BLOCKS][BLOCK];

long __real_syscall(long number, ...);
long __wrap_syscall(long number, long a, long b, long c, long d, long e, long f);
int __real_fdatasync(int descriptor);
int __wrap_fdatasync(int descriptor);

long __wrap_syscall(long number, long a, long b, long c, long d, long e, long f)
{
    long result;

    if (number == test.refused) {
        errno = EPERM;
        return -1;
    }
    if (number == SYS_io_uring_register && test.silent) {
        return 0;
    }
    result = __real_syscall(number, a, b, c, d, e, f);
    if (number == SYS_io_uring_setup && result >= 0) {
        test.ring_made = true;
    }
    return result;
}

int __wrap_fdatasync(int descriptor)
{
    atomic_fetch_add(&test.syncs, 1);
    return __real_fdatasync(descriptor);
}

static void reopen(unsigned flags)
{
    file_unref(test.file);
    assert_int_equal(disk_open(test.world->env->disk, test.path, flags, &test.file), STATUS_OK);
}

static int setup(void **state)
{
    const struct bytes zeros = {blocks[0], sizeof(blocks)};

    memset(&test, 0, sizeof(test));
    memset(blocks, 0, sizeof(blocks));
    (void)world_open(state);
    test.world = *state;
    (void)snprintf(test.path, sizeof(test.path), "/tmp/millrace-write-XXXXXX");
    assert_int_equal(close(mkstemp(test.path)), 0);
    reopen(FILE_WRITE | FILE_DIRECT);
    assert_int_equal(file_write(test.file, 0, &zeros, 1), STATUS_OK);
    assert_int_equal(file_sync(test.file), STATUS_OK);
    atomic_store(&test.syncs, 0);
    return 0;
}

static int teardown(void **state)
{
    file_unref(test.file);
    assert_int_equal(unlink(test.path), 0);
    return world_close(state);
}

static void on_done(struct env_job *job)
{
    if (--test.pending == 0) {
        env_stop(job->env);
    }
}

static void submit_all(void *context)
{
    (void)context;
    for (size_t i = 0; i < test.pending; i++) {
        durable_write_submit(test.world->env, 0, &test.writes[i]);
    }
    if (test.stop_at_once) {
        env_stop(test.world->env);
    }
}

/* Overwrites the first `size` bytes of `count` blocks, from within one turn. */
static void write_blocks(size_t count, size_t size)
{
    struct env_hook hook;

    for (size_t i = 0; i < count; i++) {
        memset(blocks[i], (int)i + 1, size);
        test.writes[i] = (struct durable_write){.job = {.done = on_done},
                                                .file = test.file,
                                                .offset = i * BLOCK,
                                                .data = {blocks[i], size},
                                                .status = STATUS_BUSY};
    }
    test.pending = count;
    env_hook_init(&hook, submit_all, NULL);
    env_at_turn_end(test.world->env, &hook);
    world_run(test.world);
}

static void expect_written(size_t count)
{
    uint8_t *data;
    size_t size;

    assert_int_equal(test.pending, 0);
    for (size_t i = 0; i < count; i++) {
        assert_int_equal(test.writes[i].status, STATUS_OK);
    }
    assert_int_equal(disk_read_file(test.world->env->disk, test.path, sizeof(blocks), &data, &size), STATUS_OK);
    assert_int_equal(size, sizeof(blocks));
    assert_memory_equal(data, blocks, size);
    memory_free(data);
}

static void no_worker_syncs_where_there_is_a_ring(void **state)
{
    (void)state;
    for (unsigned run = 1; run <= 2; run++) {
        write_blocks(3, BLOCK);
        expect_written(3);
        assert_int_equal(test.syncs, test.ring_made ? 0 : 3 * run);
    }
}

static void a_write_ends_although_its_signal_is_lost(void **state)
{
    (void)state;
    test.silent = true;
    write_blocks(3, BLOCK);
    expect_written(3);
}

static void workers_take_what_the_ring_has_no_room_for(void **state)
{
    (void)state;
    write_blocks(BLOCKS, BLOCK);
    expect_written(BLOCKS);
    assert_int_equal(test.syncs, test.ring_made ? BLOCKS - ENV_DRIVES_MAX : BLOCKS);
}

static void a_worker_writes_if_a_call_is_forbidden(void **state)
{
    static const long calls[] = {SYS_io_uring_enter, SYS_io_uring_register, SYS_io_uring_setup};

    for (size_t i = 0; i < ARRAY_COUNT(calls); i++) {
        (void)teardown(state);
        (void)setup(state);
        test.refused = calls[i];
        write_blocks(2, BLOCK);
        expect_written(2);
        assert_int_equal(test.syncs, 2);
    }
}

static void a_worker_writes_through_the_page_cache(void **state)
{
    (void)state;
    reopen(FILE_WRITE);
    write_blocks(1, BLOCK);
    expect_written(1);
    assert_false(test.ring_made);
    assert_int_equal(test.syncs, 1);
}

/* As on a device whose blocks are larger than FILE_DIRECT_ALIGNMENT. */
static void a_misaligned_write_succeeds(void **state)
{
    (void)state;
    write_blocks(1, 100);
    expect_written(1);
}

static void a_failure_is_reported(void **state)
{
    (void)state;
    reopen(FILE_READ | FILE_DIRECT);
    write_blocks(1, BLOCK);
    assert_int_equal(test.writes[0].status, STATUS_IO);
    assert_int_equal(test.syncs, 0);
}

static void writes_in_flight_outlast_a_stop(void **state)
{
    (void)state;
    test.stop_at_once = true;
    write_blocks(3, BLOCK);
    runtime_loop_drain(test.world->loop);
    expect_written(3);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test_setup_teardown(no_worker_syncs_where_there_is_a_ring, setup, teardown),
        cmocka_unit_test_setup_teardown(a_write_ends_although_its_signal_is_lost, setup, teardown),
        cmocka_unit_test_setup_teardown(workers_take_what_the_ring_has_no_room_for, setup, teardown),
        cmocka_unit_test_setup_teardown(a_worker_writes_if_a_call_is_forbidden, setup, teardown),
        cmocka_unit_test_setup_teardown(a_worker_writes_through_the_page_cache, setup, teardown),
        cmocka_unit_test_setup_teardown(a_misaligned_write_succeeds, setup, teardown),
        cmocka_unit_test_setup_teardown(a_failure_is_reported, setup, teardown),
        cmocka_unit_test_setup_teardown(writes_in_flight_outlast_a_stop, setup, teardown),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}

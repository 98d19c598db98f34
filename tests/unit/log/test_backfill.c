/* Which pages a backfill evicts, on a model of the page cache that reads ahead by itself. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

#include "common/base/memory.h"
#include "common/env/disk.h"
#include "common/env/env.h"
#include "storage-node/log/segment/backfill.h"

/* All positions of these tests are in MiB, which is also the size of the model's pages. */
#define MIB (UINT64_C(1) << 20)
#define PAGES 200
#define KERNEL_AHEAD 4

struct model {
    struct env env;
    struct file file;
    struct list jobs;
    uint64_t now_ns;
    bool cached[PAGES];
    bool dirty[PAGES];
    int disk_reads;   /* pages */
    int reader_waits; /* fetches that found their page missing */
    bool closed;
    int memory; /* pages; 0: no memory is free */
    int others; /* the pages that other logs and programs use */
};

static struct model *model_of(struct file *file)
{
    return CONTAINER_OF(file, struct model, file);
}

static enum status model_read(struct file *file, uint64_t offset, void *into, size_t size, size_t *got)
{
    struct model *model = model_of(file);
    const uint64_t first = offset / MIB;
    const bool missed = first < PAGES && !model->cached[first];

    (void)into;
    for (uint64_t page = first; missed && page <= first + KERNEL_AHEAD && page < PAGES; page++) {
        model->disk_reads += model->cached[page] ? 0 : 1;
        model->cached[page] = true;
    }
    *got = first < PAGES ? size : 0;
    return STATUS_OK;
}

static bool model_resident(struct file *file, uint64_t offset)
{
    return offset / MIB >= PAGES || model_of(file)->cached[offset / MIB];
}

static void model_evict(struct file *file, uint64_t offset, uint64_t size)
{
    struct model *model = model_of(file);

    assert_true(offset + size <= PAGES * MIB);
    for (uint64_t page = offset / MIB; page < (offset + size) / MIB; page++) {
        model->cached[page] = model->dirty[page];
        model->dirty[page] = false;
    }
}

static int count_cached(const struct model *model, int from, int to)
{
    int count = 0;

    for (int page = from; page < to; page++) {
        count += model->cached[page] ? 1 : 0;
    }
    return count;
}

static enum free_memory model_free_memory(struct file *file)
{
    const struct model *model = model_of(file);

    return free_memory_level((uint64_t)model->memory * MIB,
                             (uint64_t)(model->others + count_cached(model, 0, PAGES)) * MIB);
}

static void model_destroy(struct file *file)
{
    model_of(file)->closed = true;
}

static uint64_t model_now(struct env *env)
{
    return CONTAINER_OF(env, struct model, env)->now_ns;
}

static void model_submit(struct env *env, enum env_lane lane, struct env_job *job)
{
    struct model *model = CONTAINER_OF(env, struct model, env);

    assert_int_equal(lane, ENV_LANE_READ);
    assert_true(list_empty(&model->jobs));
    list_append(&model->jobs, &job->link);
}

static void model_work(struct model *model)
{
    struct list *link = list_take_first(&model->jobs);

    if (link != NULL) {
        struct env_job *job = LIST_ENTRY(link, struct env_job, link);

        job->work(job);
        job->done(job);
    }
}

static int setup(void **state)
{
    static const struct env_ops env_ops = {.now_ns = model_now, .submit = model_submit};
    static const struct file_ops file_ops = {.read = model_read,
                                             .resident = model_resident,
                                             .evict = model_evict,
                                             .free_memory = model_free_memory,
                                             .destroy = model_destroy};
    struct model *model = memory_alloc_zero(1, sizeof(*model));

    model->env.ops = &env_ops;
    model->file = (struct file){.ops = &file_ops, .references = 1};
    list_init(&model->jobs);
    *state = model;
    return 0;
}

/* The log closes the file, perhaps while a job is in flight. */
static int teardown(void **state)
{
    struct model *model = *state;

    file_unref(&model->file);
    assert_int_equal(model->closed, list_empty(&model->jobs));
    model_work(model);
    assert_true(model->closed);
    memory_free(model);
    return 0;
}

static void fetch_without_worker(struct model *model, int page)
{
    const struct log_slice slice = {.file = &model->file, .position = (uint64_t)page * MIB, .size = MIB};

    if (!model->cached[page]) {
        model->reader_waits++;
        backfill_load(&model->file, slice.position, slice.size);
    }
    if (page + 1 < PAGES) {
        backfill_load(&model->file, slice.position + MIB, MIB); /* as the log does, to verify the next slice */
    }
    backfill_note_read(&model->env, &slice, page + 1 < PAGES);
}

static void fetch(struct model *model, int from, int to)
{
    for (int page = from; page < to; page++) {
        model->now_ns += 2 * NS_PER_MS;
        fetch_without_worker(model, page);
        model_work(model);
        assert_true(model->cached[page]);
    }
}

static void cache(struct model *model, int from, int to)
{
    for (int page = from; page < to; page++) {
        model->cached[page] = true;
    }
}

static void give_memory(struct model *model, int pages, int others)
{
    model->memory = pages;
    model->others = others;
}

/* The readers, spread over the log, read all of it three times. Returns the most pages that were cached at once. */
static int go_round(struct model *model, int readers)
{
    int most = 0;

    for (int step = 0; step < 3 * PAGES; step++) {
        for (int reader = 0; reader < readers; reader++) {
            const int page = (step + reader * PAGES / readers) % PAGES;

            fetch(model, page, page + 1);
            most = count_cached(model, 0, PAGES) > most ? count_cached(model, 0, PAGES) : most;
        }
    }
    return most;
}

static void ample_memory_keeps_a_log_after_one_read(void **state)
{
    struct model *model = *state;

    give_memory(model, 1000, 0);
    (void)go_round(model, 8);
    assert_int_equal(model->disk_reads, PAGES);
}

static void a_log_that_fits_the_free_memory_is_read_at_most_twice(void **state)
{
    struct model *model = *state;

    give_memory(model, 1000, 700);
    (void)go_round(model, 8);
    assert_in_range(model->disk_reads, PAGES, 2 * PAGES);
}

static void a_single_pass_takes_no_memory_beyond_the_half(void **state)
{
    struct model *model = *state;

    give_memory(model, 1000, 450);
    fetch(model, 0, PAGES);
    assert_in_range(count_cached(model, 0, PAGES), 40, 56);
}

static void readers_of_a_log_that_does_not_fit_never_fill_the_memory(void **state)
{
    struct model *model = *state;

    give_memory(model, 256, 80);
    assert_in_range(go_round(model, 4), 1, 256 - 80 - 1);
}

static void kept_blocks_are_evicted_once_memory_is_short(void **state)
{
    struct model *model = *state;

    give_memory(model, 1000, 0);
    fetch(model, 0, PAGES);
    assert_int_equal(count_cached(model, 0, PAGES), PAGES);
    model->others = 950;
    model->now_ns += 10 * NS_PER_SECOND;
    fetch(model, 0, PAGES);
    assert_int_equal(count_cached(model, 0, PAGES - 4), 0);
}

static void a_new_replica_keeps_its_log_in_ample_memory(void **state)
{
    struct model *model = *state;

    give_memory(model, 1000, 0);
    cache(model, 0, 100);
    assert_true(backfill_note_copy(&model->env, &model->file, 100 * MIB, 100.0 * MIB));
    model_work(model);
    assert_int_equal(count_cached(model, 0, PAGES), 100);
}

static void a_cold_log_is_read_once_in_a_few_blocks_of_memory(void **state)
{
    struct model *model = *state;

    for (int page = 0; page < PAGES; page++) {
        fetch(model, page, page + 1);
        assert_in_range(count_cached(model, 0, PAGES), 1, 6 + KERNEL_AHEAD);
    }
    assert_int_equal(model->disk_reads, PAGES);
    assert_int_equal(model->reader_waits, 1);
}

static void a_cached_log_is_left_alone(void **state)
{
    struct model *model = *state;

    cache(model, 0, PAGES);
    backfill_load(&model->file, 0, MIB);
    fetch(model, 0, PAGES);
    assert_int_equal(count_cached(model, 0, PAGES), PAGES);
    assert_null(model->file.backfill);
}

static void what_was_cached_before_stays(void **state)
{
    struct model *model = *state;

    cache(model, 40, 60);
    cache(model, 151, PAGES);
    fetch(model, 0, PAGES);
    assert_int_equal(count_cached(model, 0, 40), 0);
    assert_int_equal(count_cached(model, 40, 60), 20);
    assert_int_equal(count_cached(model, 60, 150), 0);
    assert_int_equal(count_cached(model, 151, PAGES), PAGES - 151);
}

static void readers_close_together_share_one_pass_over_the_disk(void **state)
{
    struct model *model = *state;

    fetch(model, 0, 3);
    fetch(model, 0, 1);
    fetch(model, 3, 20);
    for (int page = 20; page < PAGES; page++) {
        fetch(model, page, page + 1);
        fetch(model, page - 19, page - 18);
    }
    assert_int_equal(model->disk_reads, PAGES);
    assert_int_equal(count_cached(model, 0, PAGES - 24), 0);
}

static void a_reader_that_is_far_behind_holds_a_bounded_amount(void **state)
{
    struct model *model = *state;

    fetch(model, 0, 3);
    fetch(model, 0, 1);
    fetch(model, 3, 100);
    assert_int_equal(count_cached(model, 0, 96), 32);
}

static void a_reader_that_is_gone_holds_nothing(void **state)
{
    struct model *model = *state;

    fetch(model, 0, 3);
    fetch(model, 0, 1);
    assert_true(backfill_has_reader(&model->env, &model->file));
    model->now_ns += 10 * NS_PER_SECOND;
    assert_false(backfill_has_reader(&model->env, &model->file));
    fetch(model, 3, 100);
    assert_int_equal(count_cached(model, 0, 96), 0);
}

static void eviction_catches_up_after_a_slow_job(void **state)
{
    struct model *model = *state;

    for (int page = 0; page < 50; page++) {
        fetch_without_worker(model, page);
    }
    fetch(model, 50, 52);
    assert_int_equal(count_cached(model, 0, 48), 0);
    fetch_without_worker(model, 52);
    fetch_without_worker(model, 53);
    assert_false(list_empty(&model->jobs));
}

static void a_new_replica_keeps_only_the_end_of_its_log(void **state)
{
    struct model *model = *state;

    for (int page = 0; page < PAGES; page++) {
        model->cached[page] = model->dirty[page] = true;
        const int lag = PAGES - page - 1;

        assert_int_equal(backfill_note_copy(&model->env, &model->file, (uint64_t)(page + 1) * MIB, (double)lag * MIB),
                         lag > 32);
        model_work(model);
        assert_in_range(count_cached(model, 0, PAGES), 1, page < PAGES - 32 ? 4 : 36);
    }
    assert_int_equal(count_cached(model, PAGES - 32, PAGES), 32);
}

#define TEST(name) cmocka_unit_test_setup_teardown(name, setup, teardown)

int main(void)
{
    static const struct CMUnitTest tests[] = {
        TEST(ample_memory_keeps_a_log_after_one_read),
        TEST(a_log_that_fits_the_free_memory_is_read_at_most_twice),
        TEST(a_single_pass_takes_no_memory_beyond_the_half),
        TEST(readers_of_a_log_that_does_not_fit_never_fill_the_memory),
        TEST(kept_blocks_are_evicted_once_memory_is_short),
        TEST(a_new_replica_keeps_its_log_in_ample_memory),
        TEST(a_cold_log_is_read_once_in_a_few_blocks_of_memory),
        TEST(a_cached_log_is_left_alone),
        TEST(what_was_cached_before_stays),
        TEST(readers_close_together_share_one_pass_over_the_disk),
        TEST(a_reader_that_is_far_behind_holds_a_bounded_amount),
        TEST(a_reader_that_is_gone_holds_nothing),
        TEST(eviction_catches_up_after_a_slow_job),
        TEST(a_new_replica_keeps_only_the_end_of_its_log),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}

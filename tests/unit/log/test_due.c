/* The due index against a list of due times by offset, and retention of scheduled records. Its thresholds are small
 * here, so that a few records fill pages, runs and files. */
#include "common/base/memory.h"
#include "common/batch/batch_builder.h"
#include "common/batch/delivery.h"
#include "storage-node/log/log_due.h"
#include "tests/support/errands.h"
#include "tests/unit/log/world.h"

#include <inttypes.h>
#include <stdio.h>

#define OFFSETS_MAX 4096
#define TIME_MAX 500

static int64_t due_times[OFFSETS_MAX];
static uint64_t threshold_seed;

struct search {
    struct due_query query;
    struct partition_log *log;
    int64_t log_start; /* when it began */
    int calls;
    struct due_result result; /* without its keys */
};

static int64_t small_threshold(const char *name, int64_t usual, int64_t least, int64_t most)
{
    return strncmp(name, "due.", 4) == 0 ? least + (int64_t)(threshold_seed * strlen(name)) % (most - least + 1)
                                         : usual;
}

static void open_log(struct world *world, uint32_t segment_bytes)
{
    world->config = world_config(segment_bytes);
    world->config.delivery_headers = true;
    world_open(world, false);
}

static void append(struct world *world, const int64_t *times, size_t count, enum compression codec)
{
    const int64_t base_offset = partition_log_end_offset(world->log);
    struct batch_options options = batch_options_default();
    struct batch_builder builder;
    struct append_result result;
    struct space batch;

    options.compression = codec;
    options.compression_level = compression_level_default(codec);
    batch_builder_init(&builder, &options);
    for (size_t i = 0; i < count; i++) {
        char text[24];
        const int size = snprintf(text, sizeof(text), "%" PRId64, times[i]);
        const struct record_header header = {STRING(DELIVERY_HEADER_DELIVER_AT), bytes_of(text, (size_t)size)};
        const struct record_draft draft = {.timestamp = 1, .headers = &header, .header_count = times[i] != 0 ? 1 : 0};

        assert_int_equal(batch_builder_append(&builder, &draft), STATUS_OK);
        due_times[base_offset + (int64_t)i] = times[i];
    }
    batch = batch_builder_finish(&builder);
    batch.data = memory_copy(batch.data, batch.size);
    assert_int_equal(world_append_batch(world, batch, &result), APPEND_OK);
    assert_int_equal(partition_log_flush(world->log), STATUS_OK);
    batch_builder_deinit(&builder);
}

static void append_random(struct world *world)
{
    const size_t count = 1 + prng_below(&world->prng, 6);
    int64_t times[6];

    for (size_t i = 0; i < count; i++) {
        times[i] = prng_below(&world->prng, 4) == 0 ? 0 : (int64_t)prng_below(&world->prng, TIME_MAX);
    }
    append(world, times, count, prng_below(&world->prng, 4) == 0 ? COMPRESSION_LZ4 : COMPRESSION_NONE);
}

/* Checks every promise of struct due_result. */
static void search_done(struct due_query *query, const struct due_result *result)
{
    struct search *search = CONTAINER_OF(query, struct search, query);
    uint64_t later = 0;

    search->calls++;
    search->result = *result;
    if (result->status != STATUS_OK) {
        return;
    }
    assert_true(result->count <= query->count_max && !due_key_before(result->reached, query->after));
    assert_true(result->reached.due_ms <= query->until_ms || !due_key_before(query->after, result->reached));
    assert_true(result->next_due_ms > query->until_ms || due_key_before(query->after, result->reached));
    for (size_t i = 0; i < result->count; i++) {
        const struct due_key key = result->keys[i];

        assert_true(due_key_before(i > 0 ? result->keys[i - 1] : query->after, key));
        assert_false(due_key_before(result->reached, key));
        assert_true(key.offset >= query->offset_min && key.offset >= search->log_start);
        assert_true(key.offset < query->offset_max && key.due_ms == due_times[key.offset]);
    }
    for (int64_t offset = partition_log_start_offset(search->log); offset < query->offset_max; offset++) {
        const struct due_key key = {due_times[offset], offset};
        bool found = false;

        if (offset < query->offset_min || key.due_ms == DELIVERY_AT_ONCE || !due_key_before(query->after, key)) {
            continue;
        }
        for (size_t i = 0; i < result->count; i++) {
            found |= result->keys[i].offset == offset;
        }
        assert_true(found || (due_key_before(result->reached, key) && result->next_due_ms <= key.due_ms));
        later += found ? 0 : 1;
    }
    assert_true(result->remaining >= later);
}

static void search_start(struct world *world, struct search *search, struct due_query query)
{
    *search = (struct search){.query = query, .log = world->log, .log_start = partition_log_start_offset(world->log)};
    search->query.done = search_done;
    partition_log_find_due(world->log, &search->query);
    assert_int_equal(search->calls, 0);
}

static struct due_query query_all(const struct world *world)
{
    return (struct due_query){
        .until_ms = INT64_MAX, .offset_max = partition_log_end_offset(world->log), .count_max = OFFSETS_MAX};
}

static struct due_result search_all(struct world *world)
{
    struct search search;

    search_start(world, &search, query_all(world));
    world_work(world);
    assert_int_equal(search.calls, 1);
    return search.result;
}

static struct due_query query_random(struct world *world)
{
    struct prng *prng = &world->prng;
    const uint64_t end = (uint64_t)partition_log_end_offset(world->log);

    return (struct due_query){.after = {(int64_t)prng_below(prng, TIME_MAX), (int64_t)prng_below(prng, end + 1)},
                              .until_ms = (int64_t)prng_below(prng, 2 * TIME_MAX),
                              .offset_min = (int64_t)prng_below(prng, end / 2 + 1),
                              .offset_max = (int64_t)(end - prng_below(prng, end / 4 + 1)),
                              .count_max = 1 + prng_below(prng, 40)};
}

static void truncate_log(struct world *world, int64_t offset)
{
    assert_int_equal(partition_log_truncate(world->log, offset), STATUS_OK);
    world_forget_from(world, partition_log_end_offset(world->log));
}

static void random_step(struct world *world, struct search *search)
{
    const int64_t start = partition_log_start_offset(world->log);
    const int64_t end = partition_log_end_offset(world->log);
    const int64_t some = (int64_t)prng_below(&world->prng, (uint64_t)(end - start) / 3 + 1);
    const uint64_t choice = prng_below(&world->prng, 200);

    if (choice < 50) {
        append_random(world);
    } else if (choice < 80 && !search->query.active) {
        search_start(world, search, query_random(world));
    } else if (choice < 85) {
        (void)partition_log_maintain(world->log, world->wall_ms, end - some);
    } else if (choice == 85) {
        assert_int_equal(partition_log_delete_before(world->log, start + some, end), STATUS_OK);
    } else if (choice == 86) {
        world_work(world);
        (void)partition_log_maintain(world->log, world->wall_ms, end - some / 2);
        truncate_log(world, end - some);
    } else if (choice == 87) {
        due_query_cancel(&search->query);
    } else if (choice == 88) {
        world->config.delivery_headers = !world->config.delivery_headers;
        partition_log_configure(world->log, &world->config);
    } else if (choice == 89) {
        assert_true(world_sync(world));
        world->log_start = start;
        world_crash(world, MEMORY_CRASH_TEARS);
        world_open(world, false);
        assert_int_equal(world_count_files(world, ".tmp"), 0);
    } else {
        env_run_hooks(&world->env);
        (void)peer_queue_do_next(&world->messages, &world->jobs);
    }
}

static void searches_match_the_log_whatever_happens_meanwhile(void **state)
{
    (void)state;
    for (threshold_seed = 0; threshold_seed < 24; threshold_seed++) {
        struct search search = {0};
        struct world *world;
        void *own;

        world_setup(&own);
        world = own;
        prng_init(&world->prng, threshold_seed);
        open_log(world, 2000);
        for (int step = 0; step < 800; step++) {
            random_step(world, &search);
        }
        world_work(world);
        assert_false(search.query.active);
        assert_int_equal(search_all(world).status, STATUS_OK);
        world_teardown(&own);
    }
    threshold_seed = 0;
}

static void fill(struct world *world, int batches)
{
    for (int i = 0; i < batches; i++) {
        append_random(world);
    }
}

static void many_keys_take_few_files_without_names(void **state)
{
    struct world *world = *state;
    size_t open_files;
    size_t names;

    open_log(world, 1 << 20);
    fill(world, 1000);
    world_work(world);
    open_files = world->faults.open_files;
    names = world_count_files(world, "");
    assert_true(search_all(world).count > 2000);
    assert_in_range(world->faults.open_files - open_files, 1, 12);
    assert_int_equal(world_count_files(world, ""), names);
    world->config.delivery_headers = false;
    partition_log_configure(world->log, &world->config);
    world_work(world);
    assert_int_equal(world->faults.open_files, open_files);
}

static void a_disk_error_fails_one_search_and_loses_no_key(void **state)
{
    struct world *world = *state;
    size_t count;
    int failures = 0;

    open_log(world, 1 << 20);
    fill(world, 12);
    assert_true(world_sync(world));
    count = search_all(world).count;
    world->faults.failed = true;
    for (uint64_t call = 1; world->faults.failed; call++) {
        world_close(world);
        world_open(world, false);
        world->faults.failed = false;
        world->faults.fail_at = world->faults.calls + call;
        failures += search_all(world).status != STATUS_OK ? 1 : 0;
        world->faults.fail_at = 0;
        assert_int_equal(search_all(world).count, count);
    }
    assert_true(failures > 10);
}

static void the_index_survives_a_truncation_of_uncommitted_records_on_a_worker(void **state)
{
    struct world *world = *state;
    struct search search;
    int64_t committed;
    uint64_t writes;

    open_log(world, 1 << 20);
    fill(world, 20);
    committed = partition_log_end_offset(world->log);
    assert_int_equal(search_all(world).status, STATUS_OK);
    search_start(world, &search, query_all(world));
    fill(world, 5);
    partition_log_detach(world->log);
    assert_int_equal(partition_log_cut(world->log, committed, false, world->wall_ms), STATUS_OK);
    partition_log_attach(world->log, &world->env, world->cache, NULL, NULL);
    world_work(world);
    assert_int_equal(search.calls, 1);
    assert_int_equal(search.result.status, STATUS_CLOSED);
    writes = world->faults.writes;
    assert_int_equal(search_all(world).status, STATUS_OK);
    assert_int_equal(world->faults.writes, writes);
}

/* Three segments of one batch each; the second has a record that is due at `due_ms`. */
static void open_with_one_scheduled(struct world *world, int64_t due_ms)
{
    world->config = world_config(100);
    world->config.retention_ms = 1000;
    world_open(world, false);
    append(world, (const int64_t[]){2, 3, 4}, 3, COMPRESSION_NONE);
    append(world, (const int64_t[]){due_ms, 0, 5}, 3, COMPRESSION_NONE);
    append(world, (const int64_t[]){0}, 1, COMPRESSION_NONE);
    assert_true(world_sync(world));
    assert_int_equal(partition_log_segment_count(world->log), 3);
    world->config.delivery_headers = true;
    partition_log_configure(world->log, &world->config);
}

static int64_t start_after_retention(struct world *world, int64_t now_ms, struct log_expired *expired)
{
    (void)partition_log_retain(world->log, now_ms, partition_log_end_offset(world->log), expired);
    world_work(world);
    return partition_log_start_offset(world->log);
}

static void catch_up(struct world *world)
{
    (void)partition_log_maintain(world->log, world->wall_ms, partition_log_end_offset(world->log));
    world_work(world);
}

static void a_search_that_counts_leaves_out_other_offsets(void **state)
{
    struct world *world = *state;
    struct search search;
    struct due_query query;

    open_log(world, 10000);
    append(world, (const int64_t[]){90, 10, 80, 70, 0, 60, 50}, 7, COMPRESSION_NONE);
    assert_true(world_sync(world));
    query = (struct due_query){.until_ms = 20, .offset_min = 1, .offset_max = 6, .count_max = 10, .counts = true};
    assert_int_equal(search_all(world).count, 6);
    search_start(world, &search, query);
    world_work(world);
    assert_int_equal(search.result.count, 1);
    assert_int_equal(search.result.remaining, 3);
}

static void time_retention_counts_from_the_latest_due_time(void **state)
{
    struct world *world = *state;
    const int64_t due_ms = world->wall_ms + 5000;
    struct log_expired expired;

    open_with_one_scheduled(world, due_ms);
    assert_false(partition_log_quiet(world->log));
    assert_int_equal(start_after_retention(world, due_ms + 5000, &expired), 0); /* nothing was read yet */
    catch_up(world);
    assert_int_equal(start_after_retention(world, due_ms + 1000, &expired), 3);
    world_crash(world, MEMORY_CRASH_KEEPS);
    world_open(world, false);
    assert_int_equal(start_after_retention(world, due_ms + 1000, &expired), 3);
    catch_up(world);
    assert_int_equal(start_after_retention(world, due_ms + 1000, &expired), 3);
    assert_int_equal(start_after_retention(world, due_ms + 1001, &expired), 7);
    assert_false(expired.scheduled);
}

static void size_retention_does_not_wait_and_says_so(void **state)
{
    struct world *world = *state;
    struct log_expired expired;

    open_with_one_scheduled(world, world->wall_ms + 5000);
    catch_up(world);
    world->config.retention_bytes = 1;
    partition_log_configure(world->log, &world->config);
    assert_true(start_after_retention(world, world->wall_ms, &expired) >= 6);
    assert_true(expired.scheduled);
    assert_int_equal(search_all(world).count, 0);
}

static void time_retention_works_on_a_full_disk(void **state)
{
    struct world *world = *state;
    struct log_expired expired;

    open_with_one_scheduled(world, world->wall_ms + 5000);
    world->memory.fail_at = world->memory.operations;
    world->memory.fail_status = STATUS_NO_SPACE;
    assert_int_equal(search_all(world).status, STATUS_NO_SPACE);
    world->memory.fail_at = 0;
    assert_int_equal(start_after_retention(world, world->wall_ms, &expired), 3);
    assert_int_equal(search_all(world).count, 2);
}

static void a_damaged_batch_fails_searches_until_retention_deletes_it(void **state)
{
    struct world *world = *state;
    struct log_expired expired;

    open_with_one_scheduled(world, world->wall_ms + 5000);
    memory_disk_contents(&world->memory, world_path("00000000000000000000.log"))->data[70] ^= 1;
    assert_int_equal(search_all(world).status, STATUS_CORRUPT);
    assert_int_equal(start_after_retention(world, world->wall_ms, &expired), 3);
    assert_int_equal(search_all(world).count, 2);
}

static void damage_below_the_log_start_does_not_fail_searches(void **state)
{
    struct world *world = *state;

    world->config = world_config(1 << 20);
    world_open(world, false);
    append(world, (const int64_t[]){2}, 1, COMPRESSION_NONE);
    append(world, (const int64_t[]){3, 4}, 2, COMPRESSION_NONE);
    assert_true(world_sync(world));
    world->config.delivery_headers = true;
    partition_log_configure(world->log, &world->config);
    memory_disk_contents(&world->memory, world_path("00000000000000000000.log"))->data[70] ^= 1;
    assert_int_equal(search_all(world).status, STATUS_CORRUPT);
    assert_int_equal(partition_log_delete_before(world->log, 1, 1), STATUS_OK);
    assert_int_equal(search_all(world).count, 2);
}

#define TEST(name) cmocka_unit_test_setup_teardown(name, world_setup, world_teardown)

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(searches_match_the_log_whatever_happens_meanwhile),
        TEST(many_keys_take_few_files_without_names),
        TEST(a_disk_error_fails_one_search_and_loses_no_key),
        TEST(the_index_survives_a_truncation_of_uncommitted_records_on_a_worker),
        TEST(a_search_that_counts_leaves_out_other_offsets),
        TEST(time_retention_counts_from_the_latest_due_time),
        TEST(size_retention_does_not_wait_and_says_so),
        TEST(time_retention_works_on_a_full_disk),
        TEST(a_damaged_batch_fails_searches_until_retention_deletes_it),
        TEST(damage_below_the_log_start_does_not_fail_searches),
    };

    threshold_source = small_threshold;
    return cmocka_run_group_tests(tests, NULL, NULL);
}

/* The scrub's passes, pace and saved progress, and the reports of damage, on a node without controllers. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

#include "common/base/memory.h"
#include "common/rpc/problems.h"
#include "storage-node/log_dirs/directories.h"
#include "storage-node/scrub/damage_report.h"
#include "storage-node/scrub/scrub.h"
#include "storage-node/scrub/scrub_file.h"
#include "tests/unit/fixtures/batches.h"
#include "tests/unit/server/box.h"
#include "wire/describe_cluster.h"

#define PARTITIONS 4 /* the even ones are in /a, the odd ones in /b */
#define BATCHES 30   /* of 100 KB, so a directory has 6 MB */
#define INTERVAL_MS 100000
#define DAY_MS 86400000

struct rig {
    struct box box;
    struct shard *first;
    struct env_ops ops;
    struct arena arena;
    uint64_t size; /* of each directory */
};

static int64_t clock_error_ms;

static int64_t wrong_wall_ms(struct env *env)
{
    return (int64_t)(env_now_ns(env) / NS_PER_MS) + INT64_C(1800000000000) + clock_error_ms;
}

static void run_for(struct rig *rig, uint64_t ms)
{
    world_sleep(&rig->box.world, ms * NS_PER_MS);
}

static void configure(struct rig *rig, const char *key, const char *value)
{
    maker_add_config(&rig->box.maker, CONFIG_BROKER, "", key, value);
    box_tell(&rig->box);
    scrub_on_image(rig->first);
}

static void fill(struct rig *rig, int32_t partition, int batches)
{
    for (int i = 0; i < batches; i++) {
        const struct space batch = batch_make(&(struct batch_recipe){
            .records = 10, .value_size = 10000, .timestamp = env_wall_ms(rig->first->env)});
        struct append_result result;

        assert_true(partition_append(box_partition(&rig->box, 1, partition), batch, NULL, &result) < APPEND_DUPLICATE);
        world_run(&rig->box.world);
        memory_free(batch.data);
    }
}

static void start(struct rig *rig)
{
    scrub_create(rig->first);
    scrub_start(rig->first->scrub);
}

static void stop(struct rig *rig)
{
    scrub_stop(rig->first);
    world_run(&rig->box.world);
    assert_true(scrub_idle(rig->first));
    scrub_destroy(rig->first);
}

static struct scrub_status status_of(const struct rig *rig)
{
    return scrub_status(rig->first->scrub, 0);
}

static void find_no_problems(struct service *service, struct problems *problems)
{
    (void)service;
    (void)problems;
}

static struct describe_cluster_response describe(struct rig *rig, bool start_scrub)
{
    const struct describe_cluster_request request = {
        .endpoint_type = 1, .include_problems = true, .start_scrub = start_scrub};
    struct describe_cluster_response response;

    box_ask(&rig->box, box_connect(&rig->box, 0), API_DESCRIBE_CLUSTER, 1, &request, &rig->arena, &response);
    assert_int_equal(response.integrity_count, 1);
    return response;
}

static void assert_message(struct rig *rig, struct string message, const char *expected)
{
    assert_string_equal(arena_format(&rig->arena, "%.*s", STRING_ARGS(message)).data, expected);
}

static int rig_setup(void **state)
{
    struct rig *rig = memory_alloc_zero(1, sizeof(*rig));

    box_init(&rig->box);
    arena_init(&rig->arena, SIZE_MAX / 2);
    rig->box.service.find_problems = find_no_problems;
    rig->first = &rig->box.shards[0];
    rig->ops = *rig->first->env->ops;
    rig->ops.wall_ms = wrong_wall_ms;
    rig->first->env->ops = &rig->ops;
    clock_error_ms = 0;
    maker_add_broker(&rig->box.maker, BOX_NODE, "node", false);
    maker_add_topic(&rig->box.maker, "events", 1, PARTITIONS, BOX_NODE);
    maker_add_topic(&rig->box.maker, "unused", 2, PARTITIONS, BOX_NODE);
    box_apply(&rig->box);
    for (int32_t i = 0; i < PARTITIONS; i++) {
        fill(rig, i, BATCHES);
    }
    rig->size = 2 * partition_log_size(box_partition(&rig->box, 1, 0)->log);
    configure(rig, "log.scrub.interval.ms", "100000");
    start(rig);
    *state = rig;
    return 0;
}

static int rig_teardown(void **state)
{
    struct rig *rig = *state;

    stop(rig);
    box_deinit(&rig->box);
    arena_deinit(&rig->arena);
    memory_free(rig);
    return 0;
}

static void every_byte_is_read_once_in_an_interval(void **state)
{
    struct rig *rig = *state;

    run_for(rig, 3000);
    assert_in_range(status_of(rig).bytes, 2500000, 4200000);
    assert_int_equal(status_of(rig).age_ms, -1);
    assert_int_equal(describe(rig, false).problems_count, 0);
    run_for(rig, INTERVAL_MS - 4000);
    assert_int_equal(status_of(rig).bytes, rig->size);
    assert_in_range(status_of(rig).age_ms, 90000, 95000);
    run_for(rig, 10000);
    assert_int_equal(describe(rig, false).integrity->scrub_bytes, 4 * rig->size);
}

static void the_rate_follows_the_interval_up_to_the_limit(void **state)
{
    struct rig *rig = *state;

    configure(rig, "log.scrub.interval.ms", "2000");
    run_for(rig, 1200);
    assert_int_equal(status_of(rig).age_ms, -1);
    run_for(rig, 700);
    assert_in_range(status_of(rig).age_ms, 0, 700);
    configure(rig, "log.scrub.max.bytes.per.second", "100000");
    run_for(rig, 20000);
    assert_in_range(status_of(rig).bytes - rig->size, 1500000, 2700000);
    const struct describe_cluster_response response = describe(rig, false);

    assert_int_equal(response.problems_count, 2);
    assert_message(rig, response.problems->name, "scrub_overdue");
    assert_int_equal(response.problems->severity, PROBLEM_NOTICE);
    configure(rig, "log.scrub.interval.ms", "9223372036854775807");
    run_for(rig, INTERVAL_MS);
    assert_int_equal(status_of(rig).bytes, 2 * rig->size);
    assert_false(status_of(rig).overdue);
}

static void a_log_that_grows_faster_does_not_hold_up_the_pass(void **state)
{
    struct rig *rig = *state;

    for (int i = 0; i < 8; i++) {
        run_for(rig, 1000);
        fill(rig, 0, 12);
    }
    assert_true(status_of(rig).age_ms >= 0);
}

/* No process lives long enough to read one segment at the usual rate, and none saves anything when it ends. */
static void a_pass_ends_despite_frequent_crashes(void **state)
{
    struct rig *rig = *state;
    struct scrub_progress saved;

    for (int i = 0; i < 8; i++) {
        run_for(rig, 1500);
        assert_int_equal(scrub_file_read(&rig->box.disk.disk, "/a", 0, &saved), STATUS_OK);
        stop(rig);
        assert_int_equal(scrub_file_write(&rig->box.disk.disk, "/a", 0, &saved), STATUS_OK);
        start(rig);
    }
    run_for(rig, 20000);
    assert_in_range(status_of(rig).age_ms, 20000, 32000);
    assert_int_equal(status_of(rig).bytes, 0);
}

static void a_clock_jump_does_not_postpone_a_pass(void **state)
{
    struct rig *rig = *state;

    run_for(rig, 10000);
    const int64_t age_ms = status_of(rig).age_ms;

    clock_error_ms = DAY_MS;
    assert_int_equal(status_of(rig).age_ms, age_ms);
    clock_error_ms = -DAY_MS;
    stop(rig);
    start(rig);
    assert_int_equal(status_of(rig).age_ms, -1);
    run_for(rig, 10000);
    assert_int_equal(status_of(rig).bytes, rig->size);
}

static void a_damaged_file_begins_a_new_pass_and_is_replaced(void **state)
{
    struct rig *rig = *state;

    run_for(rig, 10000);
    stop(rig);
    memory_disk_contents(&rig->box.disk, "/a/" SCRUB_FILE)->data[30] ^= 1;
    buffer_append(memory_disk_contents(&rig->box.disk, "/a/" SCRUB_FILE), "more", 4);
    start(rig);
    assert_int_equal(describe(rig, false).integrity->scrub_age_ms, -1);
    run_for(rig, 10000);
    assert_int_equal(describe(rig, false).integrity->scrub_bytes, rig->size);
    stop(rig);
    start(rig);
    assert_true(status_of(rig).age_ms >= 0);
}

static void a_full_disk_only_delays_the_save(void **state)
{
    struct rig *rig = *state;
    struct scrub_progress saved;

    run_for(rig, 4000);
    rig->box.disk.fail_at = rig->box.disk.operations + 1;
    rig->box.disk.fail_status = STATUS_NO_SPACE;
    run_for(rig, 6000);
    assert_true(status_of(rig).age_ms >= 0);
    rig->box.disk.fail_at = 0;
    run_for(rig, 70000);
    assert_int_equal(scrub_file_read(&rig->box.disk.disk, "/a", 0, &saved), STATUS_OK);
    assert_true(saved.completed);
}

static void a_request_reads_everything_even_if_the_scrub_is_off(void **state)
{
    struct rig *rig = *state;

    run_for(rig, 4000);
    configure(rig, "log.scrub.interval.ms", "0");
    const uint64_t before = status_of(rig).bytes;

    run_for(rig, INTERVAL_MS);
    assert_false(status_of(rig).overdue);
    assert_true(describe(rig, true).integrity->scrub_started);
    run_for(rig, 50);
    assert_false(describe(rig, true).integrity->scrub_started);
    run_for(rig, 100);
    assert_false(describe(rig, false).integrity->scrub_requested);
    assert_int_equal(status_of(rig).bytes - before, rig->size);
}

static void a_pass_that_leaves_out_a_replica_is_not_complete(void **state)
{
    struct rig *rig = *state;
    struct partition *partition = box_partition(&rig->box, 1, 0);

    partition->state = PARTITION_LOADING;
    run_for(rig, 60000);
    partition->state = PARTITION_ONLINE;
    assert_int_equal(status_of(rig).bytes, rig->size / 2);
    assert_int_equal(status_of(rig).age_ms, -1);
    assert_true(status_of(rig).incomplete);
    run_for(rig, 60000);
    assert_false(status_of(rig).incomplete);
    assert_true(directories_fail(rig->box.service.directories, 0));
    assert_true(describe(rig, true).integrity->scrub_incomplete);
    assert_false(status_of(rig).requested);
}

static void damage_on_any_shard_is_found_and_named(void **state)
{
    struct rig *rig = *state;

    memory_disk_contents(&rig->box.disk, "/a/events-2/00000000000000000000.log")->data[150000] ^= 1;
    memory_disk_contents(&rig->box.disk, "/b/events-3/00000000000000000000.log")->data[2950000] ^= 1;
    run_for(rig, 10000);
    const struct describe_cluster_response response = describe(rig, false);

    assert_int_equal(response.integrity->damaged, 2);
    assert_int_equal(response.integrity->found, 2);
    assert_int_equal(response.integrity->repairing, 0);
    assert_message(rig, response.problems[0].message,
                   "events-2 is damaged: corrupt records at offsets 10 to 19, with no intact replica available: bring "
                   "back a replica that is down, or stop the node and put back the segment file "
                   "00000000000000000000.log from a copy, or delete these and all earlier records (millrace topic trim "
                   "events --partition 2 --before 20), or stop the node and give up the damaged records (millrace log "
                   "salvage /a/events-2)");
    assert_message(rig, response.problems[1].message,
                   "also damaged, with no intact replica available: events-3 at offsets 290 to 299 (for all of a log "
                   "directory: millrace log salvage /a)");
}

static void thousands_of_replicas_make_two_whole_messages(void **state)
{
    struct rig *rig = *state;
    struct damaged_replica replica = {.directory = "/a", .damage = {.from = 5, .to = INT64_MAX, .ranges = 2}};
    struct damage_list list = {0};

    memset(replica.topic, 'x', TOPIC_NAME_MAX);
    for (int32_t i = 1; i <= 5000; i++) {
        replica.partition = i * 7 % 5000;
        damage_list_add(&list, &replica);
    }
    assert_int_equal(list.first[DAMAGE_NAMED_MAX - 1].partition, DAMAGE_NAMED_MAX - 1);
    for (int repair = 0; repair < REPAIR_STATE_COUNT; repair++) {
        struct describe_cluster_response response = {0};

        damage_list_report(&list, (enum repair_state)repair,
                           &(struct problems){.arena = &rig->arena, .response = &response});
        assert_int_equal(response.problems_count, 2);
        for (int i = 0; i < 2; i++) {
            const char *text = arena_format(&rig->arena, "%.*s", STRING_ARGS(response.problems[i].message)).data;

            assert_int_equal(response.problems[i].severity, repair == REPAIR_LOST ? PROBLEM_NOTICE : PROBLEM_UNHEALTHY);
            assert_true(strlen(text) < PROBLEM_MESSAGE_MAX);
            assert_null(strstr(text, "trim"));
            assert_non_null(strstr(text, i == 0 ? "x-0 is damaged" : "and 4996 more"));
        }
    }
}

#define TEST(name) cmocka_unit_test_setup_teardown(name, rig_setup, rig_teardown)

int main(void)
{
    const struct CMUnitTest tests[] = {
        TEST(every_byte_is_read_once_in_an_interval),
        TEST(the_rate_follows_the_interval_up_to_the_limit),
        TEST(a_log_that_grows_faster_does_not_hold_up_the_pass),
        TEST(a_pass_ends_despite_frequent_crashes),
        TEST(a_clock_jump_does_not_postpone_a_pass),
        TEST(a_damaged_file_begins_a_new_pass_and_is_replaced),
        TEST(a_full_disk_only_delays_the_save),
        TEST(a_request_reads_everything_even_if_the_scrub_is_off),
        TEST(a_pass_that_leaves_out_a_replica_is_not_complete),
        TEST(damage_on_any_shard_is_found_and_named),
        TEST(thousands_of_replicas_make_two_whole_messages),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}

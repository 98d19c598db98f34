/* A loop's compactions: whose turn it is, deadlines on idle logs, and what the other replicas allow. */
#include "tests/unit/fixtures/replicas.h"

#include "common/batch/batch_builder.h"
#include "storage-node/log/log_state.h"
#include "storage-node/replica/replica_purge.h"
#include "storage-node/replica/set/replica_last_record.h"

#include <stdio.h>

static const int32_t REPLICAS[] = {0, 2, 3};

static int setup_compacted(void **state)
{
    const int result = setup(state);
    struct fixture *fixture = *state;

    fixture->log.compact = true;
    fixture->log.delete_old = false;
    fixture->log.min_cleanable_ratio = 0.01;
    fixture->log.max_compaction_lag_ms = INT64_MAX;
    return result;
}

/* Two records with one key. */
static void write_pair(struct fixture *fixture, struct partition *partition)
{
    const struct batch_recipe recipe = {.records = 2, .timestamp = env_wall_ms(fixture->set.env)};
    struct wait wait;

    fixture->wait_count = 0;
    append(fixture, partition, &wait, 0, false, &recipe);
    world_run(&fixture->world);
    assert_int_equal(fixture->wait_count, 1);
}

static struct partition *open_numbered(struct fixture *fixture, int32_t index)
{
    char path[32];
    const struct replica_options options = {.topic_id = topic_id(1),
                                            .topic = STRING("events"),
                                            .config = &fixture->config,
                                            .log = &fixture->log,
                                            .partition = index,
                                            .role = {.leader = true, .leader_epoch = 1},
                                            .path = path};

    (void)snprintf(path, sizeof(path), "/data/events-%d", (int)index);
    replica_set_open(&fixture->set, &options);
    world_run(&fixture->world);
    return replica_set_find(&fixture->set, topic_id(1), index);
}

static void every_busy_log_gets_its_turn(void **state)
{
    struct fixture *fixture = *state;
    struct partition *partitions[20];

    fixture->log.segment_ms = 500;
    for (size_t i = 0; i < ARRAY_COUNT(partitions); i++) {
        partitions[i] = open_numbered(fixture, (int32_t)i);
    }
    for (int second = 0; second < 5; second++) {
        for (size_t i = 0; i < ARRAY_COUNT(partitions); i++) {
            write_pair(fixture, partitions[i]);
        }
        world_sleep(&fixture->world, NS_PER_SECOND);
    }
    for (size_t i = 0; i < ARRAY_COUNT(partitions); i++) {
        assert_true(partitions[i]->log->compacted.state.compacted_end >= 6);
    }
}

static void a_queued_partition_may_be_deleted(void **state)
{
    struct fixture *fixture = *state;
    struct partition *partitions[3];

    for (int32_t i = 0; i < 3; i++) {
        partitions[i] = open_numbered(fixture, i);
        write_pair(fixture, partitions[i]);
        assert_int_equal(log_roll(partitions[i]->log, 0), STATUS_OK);
    }
    world_run(&fixture->world);
    fixture->world.hold_jobs = true;
    world_sleep(&fixture->world, NS_PER_SECOND);
    assert_true(fixture->set.compaction.taken);
    replica_set_close(&fixture->set, partitions[0], true);
    replica_set_close(&fixture->set, partitions[1], true);
    fixture->world.hold_jobs = false;
    world_run(&fixture->world);
    assert_int_equal(partitions[2]->log->compacted.state.compacted_end, 2);
}

static void a_move_cancels_a_running_compaction(void **state)
{
    struct fixture *fixture = *state;
    struct partition *partition = open_numbered(fixture, 0);

    assert_int_equal(disk_make_directories(&fixture->disk.disk, "/other"), STATUS_OK);
    write_pair(fixture, partition);
    assert_int_equal(log_roll(partition->log, 0), STATUS_OK);
    world_run(&fixture->world);
    fixture->world.hold_jobs = true;
    world_sleep(&fixture->world, NS_PER_SECOND);
    assert_true(fixture->set.compaction.taken);
    assert_true(replica_set_move(&fixture->set, partition, 1, "/other"));
    fixture->world.hold_jobs = false;
    world_run(&fixture->world);
    assert_int_equal(partition->log->compacted.state.compacted_end, 0);
    world_sleep(&fixture->world, 3 * NS_PER_SECOND);
    assert_int_equal(partition->directory, 1);
    assert_int_equal(partition->log->compacted.state.compacted_end, 2);
}

static void assert_compacted_within_the_lag(struct fixture *fixture, bool restart)
{
    fixture->log.max_compaction_lag_ms = 10000;
    write_pair(fixture, open_leader(fixture));
    if (restart) {
        stop_set(fixture);
        start_set(fixture);
        open_partition(fixture, 1, true, 6);
    }
    world_sleep(&fixture->world, 9 * NS_PER_SECOND);
    assert_int_equal(partition_log_segment_count(partition_of(fixture, 1)->log), 1);
    world_sleep(&fixture->world, 4 * NS_PER_SECOND);
    assert_int_equal(partition_of(fixture, 1)->log->compacted.state.compacted_end, 2);
}

static void the_maximum_lag_holds_on_an_idle_log_after_a_restart(void **state)
{
    assert_compacted_within_the_lag(*state, true);
}

static void the_maximum_lag_holds_in_durability_class_memory(void **state)
{
    struct fixture *fixture = *state;

    fixture->log.durability = DURABILITY_MEMORY;
    assert_compacted_within_the_lag(fixture, false);
}

/* The leader is the only in-sync replica. */
static void assign(struct partition *partition, int32_t leader_epoch, int16_t replica_count)
{
    partition_set_role(partition, &(struct partition_role){.leader = true,
                                                           .leader_epoch = leader_epoch,
                                                           .partition_epoch = partition->role.partition_epoch + 1,
                                                           .replica_count = replica_count,
                                                           .isr_count = 1,
                                                           .replicas = REPLICAS,
                                                           .isr = REPLICAS});
}

static void fetched(struct partition *partition, int32_t id, int64_t end)
{
    assert_true(partition_heard(partition, &(struct follower_state){.id = id, .durable_end = end, .source = REPLICAS}));
}

static void settle(struct fixture *fixture)
{
    world_sleep(&fixture->world, REPLICAS_SETTLE_NS + NS_PER_SECOND);
}

static void the_replicated_end_follows_the_slowest_assigned_replica(void **state)
{
    struct fixture *fixture = *state;
    struct partition *partition = open_leader(fixture);

    assign(partition, 5, 2);
    write_pair(fixture, partition);
    write_pair(fixture, partition);
    assert_int_equal(partition->high_watermark, 4);
    assert_int_equal(partition->purge.replicated_end, 0);
    fetched(partition, 2, 4);
    assert_int_equal(partition->purge.replicated_end, 0);
    settle(fixture);
    assert_int_equal(partition->purge.replicated_end, 4);
    assign(partition, 5, 3);
    assert_int_equal(partition->purge.replicated_end, 0);
    fetched(partition, 3, 2);
    settle(fixture);
    partition_follower_gone(partition, 3, REPLICAS);
    (void)replica_set_compact(&fixture->set, partition);
    assert_int_equal(partition->log->compaction.replicated_end, 2);
    assign(partition, 6, 2);
    assert_int_equal(partition->purge.replicated_end, 0);
    fetched(partition, 2, 4);
    settle(fixture);
    assert_int_equal(partition->purge.replicated_end, 4);
}

static void followers_may_purge_only_what_the_leader_has_purged(void **state)
{
    struct fixture *fixture = *state;
    struct partition *partition = open_leader(fixture);

    assign(partition, 5, 2);
    write_pair(fixture, partition);
    write_pair(fixture, partition);
    fetched(partition, 2, 4);
    settle(fixture);
    assert_int_equal(partition_replicated_end(partition), 0);
    assert_int_equal(partition_log_inherit_purge(partition->log, 3, 5, 0), STATUS_OK);
    assert_true(partition_update_replicated_end(partition));
    assert_int_equal(partition_replicated_end(partition), 3);
}

static void a_copy_continues_only_from_the_leader_that_it_began_with(void **state)
{
    struct fixture *fixture = *state;
    struct partition *partition = open_leader(fixture);
    struct purge_baseline baseline = {0};

    assert_false(partition_must_recopy(partition, 0, 0, &baseline));
    assert_true(partition_must_recopy(partition, 10, 0, &baseline));
    assert_int_equal(partition_log_restart(partition->log, 0), STATUS_OK);
    assert_int_equal(partition_log_inherit_purge(partition->log, 10, 5, 0), STATUS_OK);
    assert_false(partition_must_recopy(partition, 10, 0, &baseline));
    write_pair(fixture, partition);
    assert_false(partition_must_recopy(partition, 10, 0, &baseline));
    assert_true(partition_must_recopy(partition, 11, 0, &baseline));
    assign(partition, 6, 1);
    assert_true(partition_must_recopy(partition, 3, 0, &baseline));
    assert_false(partition_must_recopy(partition, 2, 0, &baseline));
}

static void a_second_copy_of_a_mirror_continues_with_each_leader_that_has_it(void **state)
{
    struct fixture *fixture = *state;
    struct partition *partition = open_leader(fixture);
    struct purge_baseline baseline = {0};

    assert_int_equal(partition_log_restart(partition->log, 0), STATUS_OK);
    assert_int_equal(partition_log_inherit_purge(partition->log, 4, 5, 0), STATUS_OK);
    assert_true(partition_must_recopy(partition, 4, 5, &baseline));
    assert_int_equal(partition_log_inherit_purge(partition->log, 4, 5, 5), STATUS_OK);
    assert_false(partition_must_recopy(partition, 4, 5, &baseline));
    write_pair(fixture, partition);
    partition->role.leader_epoch++;
    assert_false(partition_must_recopy(partition, 4, 5, &baseline));
    assert_true(partition_must_recopy(partition, 4, 6, &baseline)); /* it has begun once more */
    assert_true(partition_must_recopy(partition, 4, 0, &baseline)); /* it has purged */
    assert_true(partition_must_recopy(partition, 0, 0, &baseline)); /* it has not emptied its log yet */
    write_pair(fixture, partition);
    assert_false(partition_must_recopy(partition, 4, 0, &baseline));
}

/* Leads, for two epochs, a log whose only batch covers the offsets 0 to 2 and has a record at `offset` unless that is
 * negative. Returns the high watermark a while later. */
static int64_t lead_log_with_record_at(struct fixture *fixture, int32_t index, int64_t offset)
{
    struct partition *partition = open_numbered(fixture, index);
    struct batch_options options = batch_options_default();
    const struct record_draft draft = {
        .timestamp = env_wall_ms(fixture->set.env), .key = bytes_of("k", 1), .value = bytes_of("v", 1)};
    struct batch_builder builder;
    struct space batch;

    options.partition_leader_epoch = 1;
    options.compression = COMPRESSION_GZIP;
    options.compression_level = compression_level_default(COMPRESSION_GZIP);
    batch_builder_init(&builder, &options);
    assert_true(offset < 0 || batch_builder_append_at(&builder, offset, &draft) == STATUS_OK);
    batch_builder_extend(&builder, 2, draft.timestamp);
    batch = batch_builder_finish(&builder);
    assert_int_equal(partition_append_copy(partition, bytes_of(batch.data, batch.size)), STATUS_OK);
    world_run(&fixture->world);
    batch_builder_deinit(&builder);
    for (int32_t epoch = 1; epoch <= 2; epoch++) {
        assign(partition, epoch, 2);
        settle(fixture);
        assert_int_equal(partition_last_record_need(partition), COMPACTION_NONE);
    }
    return partition->high_watermark;
}

static void a_leader_appends_one_marker_to_a_log_that_lacks_its_last_record(void **state)
{
    assert_int_equal(lead_log_with_record_at(*state, 0, -1), 4);
    assert_int_equal(lead_log_with_record_at(*state, 1, 1), 4);
    assert_int_equal(lead_log_with_record_at(*state, 2, 2), 3);
    ((struct fixture *)*state)->set.options.no_end_markers = true;
    assert_int_equal(lead_log_with_record_at(*state, 3, -1), 3);
}

static void a_loop_waits_for_a_permit_and_is_handed_one(void **state)
{
    struct fixture *loops[2] = {*state};
    struct compaction_limits *limits = loops[0]->set.options.compaction;
    struct partition *partitions[2];
    void *second;

    (void)setup_compacted(&second);
    loops[1] = second;
    loops[1]->set.options.index = 1;
    limits->permits_taken = 3;
    for (size_t i = 0; i < 2; i++) {
        partitions[i] = open_numbered(loops[i], 0);
        write_pair(loops[i], partitions[i]);
        assert_int_equal(log_roll(partitions[i]->log, 0), STATUS_OK);
        world_run(&loops[i]->world);
        loops[i]->world.hold_jobs = true;
        world_sleep(&loops[i]->world, NS_PER_SECOND);
        assert_int_equal(loops[i]->set.compaction.taken, i == 0);
    }
    for (size_t i = 0; i < 2; i++) {
        loops[i]->world.hold_jobs = false;
        world_run(&loops[i]->world);
        assert_int_equal(partitions[i]->log->compacted.state.compacted_end, 2);
    }
    assert_int_equal(limits->permits_taken, 3);
    limits->permits_taken = 0;
    (void)teardown(&second);
}

#define TEST(name) cmocka_unit_test_setup_teardown(name, setup_compacted, teardown)

int main(void)
{
    static const struct CMUnitTest tests[] = {
        TEST(every_busy_log_gets_its_turn),
        TEST(a_queued_partition_may_be_deleted),
        TEST(a_move_cancels_a_running_compaction),
        TEST(the_maximum_lag_holds_on_an_idle_log_after_a_restart),
        TEST(the_maximum_lag_holds_in_durability_class_memory),
        TEST(the_replicated_end_follows_the_slowest_assigned_replica),
        TEST(a_leader_appends_one_marker_to_a_log_that_lacks_its_last_record),
        TEST(followers_may_purge_only_what_the_leader_has_purged),
        TEST(a_copy_continues_only_from_the_leader_that_it_began_with),
        TEST(a_second_copy_of_a_mirror_continues_with_each_leader_that_has_it),
        TEST(a_loop_waits_for_a_permit_and_is_handed_one),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}

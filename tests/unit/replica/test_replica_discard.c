/* What becomes of the records that a replica cuts off, and of a log that turns out shorter than it was. */
#include "tests/unit/fixtures/replicas.h"

#include "common/batch/record_batch.h"
#include "storage-node/log/directory/tail_directory.h"

#define BATCHES 6
#define END 12 /* each batch has two records */
#define FIRST_SEGMENT "/data/events-3/00000000000000000000.log"
#define LATER_EPOCH 9

static const int32_t NODES[] = {0, 1, 2};

struct saved {
    struct fixture *fixture;
    char directory[DISK_PATH_MAX];
    unsigned offsets; /* a bit for each */
};

static void read_saved_file(void *context, const char *name, enum disk_kind kind)
{
    const struct batch_limits limits = batch_limits_none(BATCH_FROM_LOG);
    struct saved *saved = context;
    struct batch_header header;
    char path[DISK_PATH_MAX];
    struct bytes batch;

    assert_int_equal(kind, DISK_FILE);
    assert_int_equal(path_join(saved->directory, name, path), STATUS_OK);
    struct bytes rest = buffer_bytes(memory_disk_contents(&saved->fixture->disk, path));

    while (batch_next(&rest, &batch) == STATUS_OK) {
        assert_int_equal(batch_validate(batch, &limits, &header), BATCH_ERROR_NONE);
        saved->offsets |= 3U << header.base_offset;
    }
}

static void read_saved_directory(void *context, const char *name, enum disk_kind kind)
{
    struct saved *saved = context;

    if (kind == DISK_DIRECTORY && strstr(name, TAIL_DIRECTORY_ENDING) != NULL && strstr(name, "-delete") == NULL) {
        assert_int_equal(path_join("/data", name, saved->directory), STATUS_OK);
        assert_int_equal(disk_list(saved->fixture->set.env->disk, saved->directory, read_saved_file, saved), STATUS_OK);
    }
}

/* Exactly the records from `from` to END are set aside. */
static void expect_saved(struct fixture *fixture, int from)
{
    struct saved saved = {.fixture = fixture};

    assert_int_equal(disk_list(fixture->set.env->disk, "/data", read_saved_directory, &saved), STATUS_OK);
    assert_int_equal(saved.offsets, (1U << END) - (1U << from));
}

/* This node is 0, and the ISR has the first `isr_count` nodes. */
static struct partition_role role_of(int32_t leader, int16_t isr_count)
{
    return (struct partition_role){.leader = leader == 0,
                                   .leader_id = leader,
                                   .leader_epoch = LATER_EPOCH,
                                   .replica_count = 3,
                                   .isr_count = isr_count,
                                   .replicas = NODES,
                                   .isr = NODES};
}

static struct partition *write_log(struct fixture *fixture)
{
    struct partition *partition = open_leader(fixture);
    struct wait wait;

    for (size_t i = 0; i < BATCHES; i++) {
        append(fixture, partition, &wait, i, true, NULL);
        world_run(&fixture->world);
    }
    assert_int_equal(partition->high_watermark, END);
    return partition;
}

/* As after a power failure, without a checkpoint. */
static struct partition *recover(struct fixture *fixture, struct partition_role role)
{
    struct partition *partition = replica_set_open(&fixture->set, &(struct replica_options){.topic_id = topic_id(1),
                                                                                            .topic = STRING("events"),
                                                                                            .config = &fixture->config,
                                                                                            .log = &fixture->log,
                                                                                            .partition = 3,
                                                                                            .role = role,
                                                                                            .path = "/data/events-3"});

    world_run(&fixture->world);
    return partition;
}

static void cut(struct fixture *fixture, struct replica_cut what)
{
    assert_true(replica_set_cut(&fixture->set, partition_of(fixture, 1), &what));
    world_run(&fixture->world);
}

static struct partition *write_and_follow(struct fixture *fixture)
{
    const struct partition_role role = role_of(1, 2);

    fixture->log.segment_bytes = 250;
    struct partition *partition = write_log(fixture);

    assert_in_range(partition_log_segment_count(partition->log), 2, BATCHES - 1);
    partition_set_role(partition, &role);
    return partition;
}

static void committed_records_that_the_leader_lacks_are_set_aside(void **state)
{
    const struct partition *partition = write_and_follow(*state);

    cut(*state, (struct replica_cut){.reason = DISCARD_DIVERGED, .offset = 2});
    assert_int_equal(partition_log_end_offset(partition->log), 2);
    expect_saved(*state, 2);
}

static void an_empty_leader_deletes_no_record(void **state)
{
    const struct partition *partition = write_and_follow(*state);

    cut(*state, (struct replica_cut){.reason = DISCARD_DIVERGED, .restart = true});
    assert_int_equal(partition_log_end_offset(partition->log), 0);
    expect_saved(*state, 0);
}

static void a_crashed_follower_saves_its_tail_only_after_an_unclean_election(void **state)
{
    struct partition_role role = role_of(1, 2);
    const struct replica_cut what = {.reason = DISCARD_DIVERGED, .offset = 4};

    (void)write_log(*state);
    stop_set(*state);
    start_set(*state);
    struct partition *partition = recover(*state, role);

    assert_int_equal(replica_discard_action(partition, &what), DISCARD_CUT);
    role.unclean_epoch = partition_log_latest_epoch(partition->log);
    partition_set_role(partition, &role);
    assert_int_equal(replica_discard_action(partition, &what), DISCARD_CUT);
    role.unclean_epoch = LATER_EPOCH;
    partition_set_role(partition, &role);
    cut(*state, what);
    expect_saved(*state, 4);
}

static void recover_flipped_bit(struct fixture *fixture, int16_t isr_count)
{
    fixture->log.segment_bytes = 250;
    (void)write_log(fixture);
    stop_set(fixture);
    memory_disk_contents(&fixture->disk, FIRST_SEGMENT)->data[RECORD_BATCH_HEADER_SIZE] ^= 1;
    start_set(fixture);
    fixture->set.unregistered = true;
    struct partition *partition = recover(fixture, role_of(0, 3));
    const struct partition_role current = role_of(0, isr_count);

    assert_int_equal(partition_log_end_offset(partition->log), 0);
    partition_set_role(partition, &current);
    replica_set_note_registered(&fixture->set);
    world_run(&fixture->world);
}

static void a_restarted_leader_commits_only_after_its_registration(void **state)
{
    struct fixture *fixture = *state;

    (void)write_log(fixture);
    stop_set(fixture);
    start_set(fixture);
    fixture->set.unregistered = true;
    struct partition *partition = recover(fixture, role_of(0, 1));

    partition_advance(partition);
    assert_int_equal(partition->high_watermark, 0);
    replica_set_note_registered(&fixture->set);
    world_run(&fixture->world);
    assert_int_equal(partition->high_watermark, END);
}

static void recovery_saves_the_intact_batches_of_the_only_copy(void **state)
{
    recover_flipped_bit(*state, 1);
    expect_saved(*state, 2);
}

static void recovery_keeps_nothing_that_another_replica_has(void **state)
{
    recover_flipped_bit(*state, 2);
    expect_saved(*state, END);
}

static void a_refused_replica_keeps_its_log(void **state)
{
    struct fixture *fixture = *state;
    struct partition *partition = write_and_follow(fixture);

    cut(fixture, (struct replica_cut){.reason = DISCARD_COMPACTED, .restart = true});
    assert_true(fixture->records_lost == 1 && fixture->loss_refusable);
    replica_set_loss_told(&fixture->set, partition, false);
    world_run(&fixture->world);
    assert_int_equal(partition_log_end_offset(partition->log), END);
    assert_int_equal(partition->high_watermark, END);
}

/* A full disk makes a running leader open its log again. */
static void a_leader_whose_log_has_shrunk_does_not_go_on(void **state)
{
    struct fixture *fixture = *state;
    struct partition *partition = write_log(fixture);
    const struct partition_role role = role_of(0, 3);
    struct buffer *segment = memory_disk_contents(&fixture->disk, FIRST_SEGMENT);
    const size_t kept = partition_log_size(partition->log) / 2;

    partition_set_role(partition, &role);
    memset(segment->data + kept, 0, segment->size - kept);
    cut(fixture, (struct replica_cut){.reason = DISCARD_NOTHING});
    assert_int_equal(partition->state, PARTITION_LOADING);
    assert_true(fixture->records_lost == 1 && !fixture->loss_refusable);
}

static void note_mark(void *context, const char *name, enum disk_kind kind UNUSED)
{
    char path[DISK_PATH_MAX] = {0};

    if (strstr(name, ".millrace_") == name) {
        assert_int_equal(path_join("/data/events-3", name, path), STATUS_OK);
        buffer_append(context, path, sizeof(path));
    }
}

static void remove_marks(struct disk *disk)
{
    struct buffer marks = {0};

    assert_int_equal(disk_list(disk, "/data/events-3", note_mark, &marks), STATUS_OK);
    for (size_t at = 0; at < marks.size; at += DISK_PATH_MAX) {
        assert_int_equal(disk_remove(disk, (const char *)marks.data + at), STATUS_OK);
    }
    buffer_deinit(&marks);
}

/* Without its marks, the directory looks like one in which an early release has applied the retention. */
static void a_log_that_is_opened_again_keeps_its_start(void **state)
{
    struct fixture *fixture = *state;

    fixture->log.segment_bytes = 250;
    fixture->log.durability = DURABILITY_MEMORY; /* so that there is no recovery point */
    struct partition *partition = write_log(fixture);
    const struct partition_role role = role_of(1, 3);

    partition_set_role(partition, &role);
    assert_int_equal(disk_remove(&fixture->disk.disk, FIRST_SEGMENT), STATUS_OK);
    remove_marks(&fixture->disk.disk);
    cut(fixture, (struct replica_cut){.reason = DISCARD_NOTHING});
    assert_int_equal(partition_log_start_offset(partition->log), 0);
    assert_true(partition_log_damage(partition->log, NULL));
}

#define TEST(name) cmocka_unit_test_setup_teardown(name, setup, teardown)

int main(void)
{
    static const struct CMUnitTest tests[] = {
        TEST(committed_records_that_the_leader_lacks_are_set_aside),
        TEST(an_empty_leader_deletes_no_record),
        TEST(a_crashed_follower_saves_its_tail_only_after_an_unclean_election),
        TEST(a_restarted_leader_commits_only_after_its_registration),
        TEST(recovery_saves_the_intact_batches_of_the_only_copy),
        TEST(recovery_keeps_nothing_that_another_replica_has),
        TEST(a_refused_replica_keeps_its_log),
        TEST(a_leader_whose_log_has_shrunk_does_not_go_on),
        TEST(a_log_that_is_opened_again_keeps_its_start),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}

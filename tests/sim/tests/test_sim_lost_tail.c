/* The last leader of a partition returns first, without the tail of its log. */
#include "tests/sim/checkers/peek.h"
#include "tests/sim/scenarios/stage.h"
#include "tests/sim/tests/test_world.h"

#include <stdio.h>

#define TIMEOUT_NS (60 * NS_PER_SECOND)
#define SETTLE_NS (3 * NS_PER_SECOND)
#define SESSION_NS (12 * NS_PER_SECOND)
#define FILE_SIZE_MAX (16U << 20)
#define NODES 3
#define BATCHES 4
#define TOPIC "orders"

/* The order in which they leave is the reverse, so with min.insync.replicas=2 the outsider is not eligible. */
enum role { LEADER, ELIGIBLE, OUTSIDER };
enum ending { STOP, KILL, POWER_CUT };

struct rig {
    struct stage *stage;
    struct cluster *cluster;
    struct sim_process *nodes[NODES]; /* by role */
    const char *directory;            /* the leader's log directory with the partition, one of two */
    struct uuid topic_id;
    int16_t replicas;
    int64_t end; /* of the records that must survive */
    struct errand errand;
};

struct copy {
    struct disk *disk;
    const char *from;
    const char *to;
};

static void ignore_line(void *context, uint64_t ms, const char *text)
{
    (void)context;
    (void)ms;
    (void)text;
}

static void copy_tree(struct copy copy);

static void copy_entry(void *context, const char *name, enum disk_kind kind)
{
    const struct copy *copy = context;
    char from[DISK_PATH_MAX];
    char to[DISK_PATH_MAX];
    uint8_t *data;
    size_t size;

    assert_int_equal(path_join(copy->from, name, from), STATUS_OK);
    assert_int_equal(path_join(copy->to, name, to), STATUS_OK);
    if (kind == DISK_DIRECTORY) {
        copy_tree((struct copy){copy->disk, from, to});
    } else if (strstr(name, "reserve") == NULL) {
        assert_int_equal(disk_read_file(copy->disk, from, FILE_SIZE_MAX, &data, &size), STATUS_OK);
        assert_int_equal(disk_replace_file(copy->disk, to, bytes_of(data, size)), STATUS_OK);
        memory_free(data);
    }
}

static void copy_tree(struct copy copy)
{
    assert_int_equal(disk_make_directories(copy.disk, copy.to), STATUS_OK);
    assert_int_equal(disk_list(copy.disk, copy.from, copy_entry, &copy), STATUS_OK);
}

static void take_snapshot(const struct rig *rig)
{
    copy_tree((struct copy){sim_disk(rig->nodes[LEADER]), rig->directory, "/data/snapshot"});
}

/* Puts back the log directory, or the `part` of it that begins with a slash. */
static void put_back(const struct rig *rig, const char *part)
{
    char from[DISK_PATH_MAX];
    char to[DISK_PATH_MAX];

    (void)snprintf(from, sizeof(from), "/data/snapshot%s", part);
    (void)snprintf(to, sizeof(to), "%s%s", rig->directory, part);
    assert_int_equal(disk_rename(sim_disk(rig->nodes[LEADER]), to, "/data/replaced"), STATUS_OK);
    assert_int_equal(disk_rename(sim_disk(rig->nodes[LEADER]), from, to), STATUS_OK);
}

static struct partition_image the_row(const struct rig *rig)
{
    struct partition_image row;

    assert_true(peek_row(rig->cluster, rig->topic_id, 0, &row));
    return row;
}

static void run_errand(struct rig *rig)
{
    rig->errand.topic = TOPIC;
    rig->errand.patience_ns = TIMEOUT_NS;
    stage_do(rig->stage, &rig->errand);
    assert_true(rig->errand.good);
}

static void produce(struct rig *rig, int16_t acks)
{
    for (int i = 0; i < BATCHES; i++) {
        rig->errand = (struct errand){.kind = ERRAND_PRODUCE, .count = 1, .acks = acks, .producer_id = -1};
        rig->errand.value = string_of(acks < 0 ? "committed" : "written");
        run_errand(rig);
        rig->end += acks < 0;
    }
    stage_run_for(rig->stage, NS_PER_SECOND);
}

static void start(const struct rig *rig, enum role role)
{
    sim_process_start(rig->nodes[role]);
    stage_run_for(rig->stage, SETTLE_NS);
}

static void end_all(const struct rig *rig, enum ending ending)
{
    for (int role = rig->replicas - 1; role >= 0; role--) {
        if (ending == STOP) {
            cluster_stop(rig->cluster, rig->nodes[role]);
        } else {
            sim_process_crash(rig->nodes[role], ending == KILL ? SIM_KILL : SIM_POWER_CUT);
        }
        stage_run_for(rig->stage, SETTLE_NS);
    }
    stage_run_for(rig->stage, SESSION_NS);
}

static struct rig *rig_create(int16_t replicas, const char *setting)
{
    static const char *const node_settings[] = {"log.dirs=/data/a,/data/b",
                                                "log.flush.offset.checkpoint.interval.ms=600000", NULL};
    const char *const settings[] = {setting, NULL};
    struct rig *rig = memory_alloc_zero(1, sizeof(*rig));

    rig->stage = stage_create(&(struct stage_options){
        .seed = 1, .controllers = 1, .nodes = NODES, .loops = 1, .node_settings = node_settings, .tell = ignore_line});
    rig->cluster = stage_cluster(rig->stage);
    rig->replicas = replicas;
    cluster_start(rig->cluster);
    assert_true(stage_run_until(rig->stage, cluster_ready, rig->cluster, TIMEOUT_NS));
    rig->errand =
        (struct errand){.kind = ERRAND_CREATE_TOPIC, .partitions = 1, .replicas = replicas, .settings = settings};
    run_errand(rig);
    produce(rig, -1);
    rig->topic_id = topic_image_id(image_topic_by_name(peek_image(rig->cluster), STRING(TOPIC)));
    for (int16_t i = 0; i < replicas; i++) {
        rig->nodes[i] = cluster_node(rig->cluster, (unsigned)(the_row(rig).replicas[i] - CLUSTER_NODE_ID_FIRST));
    }
    rig->directory =
        peek_replica(rig->cluster, the_row(rig).leader, rig->topic_id, 0)->directory == 0 ? "/data/a" : "/data/b";
    return rig;
}

static void expect_whole(struct rig *rig)
{
    stage_run_for(rig->stage, SESSION_NS);
    assert_int_equal(the_row(rig).isr_count, rig->replicas);
    produce(rig, -1);
    rig->errand = (struct errand){.kind = ERRAND_CONSUME};
    run_errand(rig);
    assert_int_equal(rig->errand.record_count, rig->end);
    for (int32_t i = 0; i < rig->errand.record_count; i++) {
        assert_string_equal(rig->errand.records[i].value, "committed");
    }
    assert_null(sim_failure(stage_world(rig->stage)));
    stage_destroy(rig->stage);
    memory_free(rig);
}

/* The leader is back, with a directory from before its previous start. */
static struct rig *return_with_older_epoch(int16_t replicas, const char *setting)
{
    struct rig *rig = rig_create(replicas, setting);

    end_all(rig, STOP);
    take_snapshot(rig);
    for (int role = 0; role < replicas; role++) {
        start(rig, (enum role)role);
    }
    produce(rig, -1);
    end_all(rig, STOP);
    put_back(rig, "");
    start(rig, LEADER);
    return rig;
}

/* The leader is back and leads, with a directory that was copied while it ran. */
static struct rig *return_with_same_epoch(enum ending ending, const char *setting)
{
    struct rig *rig = rig_create(NODES, setting);

    take_snapshot(rig);
    produce(rig, -1);
    end_all(rig, ending);
    put_back(rig, "");
    start(rig, LEADER);
    assert_ptr_equal(stage_leader(rig->stage, TOPIC, 0), rig->nodes[LEADER]);
    return rig;
}

static const char *const MINIMUMS[] = {"min.insync.replicas=1", "min.insync.replicas=2", "min.insync.replicas=3"};

static void a_directory_with_an_older_epoch_does_not_lead(void **state)
{
    (void)state;
    for (size_t i = 0; i < 2; i++) {
        struct rig *rig = return_with_older_epoch(NODES, MINIMUMS[i]);

        start(rig, OUTSIDER);
        assert_int_equal(the_row(rig).leader, -1);
        start(rig, ELIGIBLE);
        expect_whole(rig);
    }
}

static void the_only_replica_continues(void **state)
{
    struct rig *rig = return_with_older_epoch(1, NULL);

    (void)state;
    rig->end -= BATCHES;
    expect_whole(rig);
}

/* After a kill or a power cut the followers do not know that their records are committed. */
static void any_follower_with_the_records_takes_over(void **state)
{
    (void)state;
    for (size_t i = 0; i < 2 * ARRAY_COUNT(MINIMUMS); i++) {
        for (enum ending ending = STOP; ending <= POWER_CUT; ending++) {
            struct rig *rig = return_with_same_epoch(ending, MINIMUMS[i / 2]);
            const enum role first = i % 2 == 0 ? ELIGIBLE : OUTSIDER;

            start(rig, first);
            assert_ptr_equal(stage_leader(rig->stage, TOPIC, 0), rig->nodes[first]);
            start(rig, first == ELIGIBLE ? OUTSIDER : ELIGIBLE);
            expect_whole(rig);
        }
    }
}

static void an_older_partition_directory_or_segment_is_refilled(void **state)
{
    static const char *const parts[] = {"/" TOPIC "-0", "/" TOPIC "-0/00000000000000000000.log"};

    (void)state;
    for (size_t i = 0; i < ARRAY_COUNT(parts); i++) {
        struct rig *rig = rig_create(NODES, "durability=memory"); /* no write-ahead log has the records */

        take_snapshot(rig);
        produce(rig, -1);
        end_all(rig, KILL);
        put_back(rig, parts[i]);
        start(rig, LEADER);
        start(rig, OUTSIDER);
        start(rig, ELIGIBLE);
        expect_whole(rig);
    }
}

static void uncommitted_writes_yield_to_a_longer_log_only_at_first(void **state)
{
    struct rig *rig = return_with_same_epoch(KILL, MINIMUMS[1]);

    (void)state;
    produce(rig, 1);
    start(rig, OUTSIDER);
    start(rig, ELIGIBLE);
    expect_whole(rig);

    rig = return_with_same_epoch(KILL, MINIMUMS[1]);
    produce(rig, 1);
    stage_run_for(rig->stage, TIMEOUT_NS);
    start(rig, OUTSIDER);
    assert_ptr_equal(stage_leader(rig->stage, TOPIC, 0), rig->nodes[LEADER]);
    stage_destroy(rig->stage);
    memory_free(rig);
}

/* The second start moves the beginning of the leader's epoch beyond the common prefix. */
static struct rig *return_with_other_records(void)
{
    struct rig *rig = return_with_same_epoch(STOP, MINIMUMS[1]);

    produce(rig, 1);
    sim_process_crash(rig->nodes[LEADER], SIM_KILL);
    stage_run_for(rig->stage, SETTLE_NS);
    start(rig, LEADER);
    start(rig, OUTSIDER);
    assert_int_equal(the_row(rig).isr_count, 1);
    return rig;
}

static void a_follower_that_cannot_take_over_waits_for_an_eligible_one(void **state)
{
    struct rig *rig = return_with_other_records();

    (void)state;
    start(rig, ELIGIBLE);
    expect_whole(rig);
}

static void that_wait_ends(void **state)
{
    struct rig *rig = return_with_other_records();

    (void)state;
    stage_run_for(rig->stage, TIMEOUT_NS);
    assert_int_equal(the_row(rig).isr_count, 2);
    stage_destroy(rig->stage);
    memory_free(rig);
}

static void records_that_the_leader_has_committed_since_are_kept(void **state)
{
    struct rig *rig = return_with_same_epoch(STOP, MINIMUMS[0]);

    (void)state;
    rig->end -= BATCHES;
    produce(rig, -1);
    produce(rig, -1);
    start(rig, ELIGIBLE);
    start(rig, OUTSIDER);
    expect_whole(rig);
}

static void note_wal(void *found, const char *name, enum disk_kind kind)
{
    uint64_t id;

    if (kind == DISK_FILE && wal_file_name_parse(name, &id)) {
        wal_file_name(id, found);
    }
}

static void a_node_without_its_write_ahead_log_does_not_lead(void **state)
{
    struct rig *rig = rig_create(NODES, MINIMUMS[1]);
    char name[SEGMENT_NAME_ROOM] = "";
    char path[DISK_PATH_MAX];

    (void)state;
    end_all(rig, POWER_CUT);
    assert_int_equal(disk_list(sim_disk(rig->nodes[LEADER]), rig->directory, note_wal, name), STATUS_OK);
    assert_int_equal(path_join(rig->directory, name, path), STATUS_OK);
    assert_int_equal(disk_remove(sim_disk(rig->nodes[LEADER]), path), STATUS_OK);
    start(rig, LEADER);
    assert_int_equal(the_row(rig).leader, -1);
    start(rig, OUTSIDER);
    start(rig, ELIGIBLE);
    expect_whole(rig);
}

int main(void)
{
    static const struct CMUnitTest tests[] = {
        cmocka_unit_test(a_directory_with_an_older_epoch_does_not_lead),
        cmocka_unit_test(the_only_replica_continues),
        cmocka_unit_test(any_follower_with_the_records_takes_over),
        cmocka_unit_test(an_older_partition_directory_or_segment_is_refilled),
        cmocka_unit_test(uncommitted_writes_yield_to_a_longer_log_only_at_first),
        cmocka_unit_test(a_follower_that_cannot_take_over_waits_for_an_eligible_one),
        cmocka_unit_test(that_wait_ends),
        cmocka_unit_test(records_that_the_leader_has_committed_since_are_kept),
        cmocka_unit_test(a_node_without_its_write_ahead_log_does_not_lead),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}

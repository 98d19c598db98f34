/* The replicas of a partition return after an outage: the last leader without the tail of its log, or not all. */
#include "common/batch/record_batch.h"
#include "common/rpc/offline_partitions.h"
#include "storage-node/log/directory/tail_directory.h"
#include "storage-node/log/recovery/wal_replay.h"
#include "storage-node/replica/set/replica_repair.h"
#include "storage-node/server/admin/waiting_leaders.h"
#include "tests/sim/checkers/peek.h"
#include "tests/sim/scenarios/stage.h"
#include "tests/sim/tests/test_world.h"
#include "tests/sim/world/process.h"
#include "wire/describe_cluster.h"

#include <stdio.h>

#define TIMEOUT_NS (60 * NS_PER_SECOND)
#define SETTLE_NS (3 * NS_PER_SECOND)
#define SESSION_NS (12 * NS_PER_SECOND)
#define FILE_SIZE_MAX (16U << 20)
#define NODES 3
#define BATCHES 4
#define TOPIC "orders"

/* The order in which they leave is the reverse, and the leader has time to release only the outsider. */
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
    } else if (strstr(name, "reserve") == NULL && strstr(name, "_life") == NULL) { /* it returns with a reboot */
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

static void end_process(const struct rig *rig, struct sim_process *process, enum ending ending)
{
    if (ending == STOP) {
        cluster_stop(rig->cluster, process);
    } else {
        sim_process_crash(process, ending == KILL ? SIM_KILL : SIM_POWER_CUT);
    }
}

static void end_all(const struct rig *rig, enum ending ending)
{
    for (int role = rig->replicas - 1; role >= 0; role--) {
        if (rig->nodes[role]->state == PROCESS_DOWN) {
            continue;
        }
        end_process(rig, rig->nodes[role], ending);
        stage_run_for(rig->stage, role == OUTSIDER ? SESSION_NS + FOLLOWERS_RELEASE_NS : SETTLE_NS);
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

static void rig_destroy(struct rig *rig)
{
    stage_destroy(rig->stage);
    memory_free(rig);
}

static void restart_leader(const struct rig *rig, enum ending ending)
{
    end_process(rig, rig->nodes[LEADER], ending);
    stage_run_for(rig->stage, ending == POWER_CUT ? SESSION_NS : SETTLE_NS);
    start(rig, LEADER);
}

static const struct partition *first_replica(const struct rig *rig)
{
    return peek_replica(rig->cluster, the_row(rig).replicas[LEADER], rig->topic_id, 0);
}

/* Lets the leader's wait for absent replicas expire. */
static void outwait(const struct rig *rig)
{
    stage_run_for(rig->stage, first_replica(rig)->host->replica_lag_ns);
}

static void note_loss(void *from, const struct partition *partition, const struct repair_report *report)
{
    (void)partition;
    assert_int_equal(report->state, REPAIR_LOST);
    *(int64_t *)from = report->damage.from;
}

/* The offset from which `status` reports lost records; -1: it reports nothing. */
static int64_t reported_loss(const struct rig *rig)
{
    int64_t from = -1;

    replica_set_each_repair(first_replica(rig)->set, note_loss, &from);
    return from;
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
    rig_destroy(rig);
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
    assert_int_equal(reported_loss(rig), rig->end);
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
            if (i / 2 < 2 && first == OUTSIDER) {
                assert_true(partition_awaits_tail(first_replica(rig))); /* the absent replica may have more */
                outwait(rig);
            }
            assert_ptr_equal(stage_leader(rig->stage, TOPIC, 0), rig->nodes[first]);
            start(rig, first == ELIGIBLE ? OUTSIDER : ELIGIBLE);
            expect_whole(rig);
        }
    }
}

static void a_crashed_leader_names_no_end_before_a_follower_has_fetched(void **state)
{
    struct rig *rig = rig_create(NODES, MINIMUMS[1]);

    (void)state;
    end_all(rig, STOP);
    start(rig, LEADER);
    assert_true(partition_end_is_known(first_replica(rig)));
    for (int alone = 1; alone >= 0; alone--) {
        restart_leader(rig, POWER_CUT);
        assert_int_equal(first_replica(rig)->high_watermark, rig->end);
        assert_false(partition_end_is_known(first_replica(rig)));
        if (alone) {
            outwait(rig);
        } else {
            start(rig, ELIGIBLE);
        }
        assert_true(partition_end_is_known(first_replica(rig)));
    }
    rig_destroy(rig);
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

/* The follower has crashed, so it cannot prove that its records are committed. */
static void uncommitted_writes_yield_to_a_longer_log(void **state)
{
    (void)state;
    for (int restarts = 0; restarts <= 1; restarts++) {
        struct rig *rig = return_with_same_epoch(POWER_CUT, MINIMUMS[1]);

        outwait(rig);
        produce(rig, 1);
        stage_run_for(rig->stage, TIMEOUT_NS);
        if (restarts > 0) {
            restart_leader(rig, KILL);
        }
        start(rig, OUTSIDER);
        start(rig, ELIGIBLE);
        expect_whole(rig);
    }
}

/* The outsider is as short as the leader, and has caught up with it when it is elected. */
static void following_a_short_leader_confirms_nothing(void **state)
{
    struct rig *rig = rig_create(NODES, MINIMUMS[1]);

    (void)state;
    cluster_stop(rig->cluster, rig->nodes[OUTSIDER]);
    stage_run_for(rig->stage, SETTLE_NS);
    take_snapshot(rig);
    produce(rig, -1);
    end_all(rig, POWER_CUT);
    put_back(rig, "");
    start(rig, LEADER);
    start(rig, OUTSIDER);
    outwait(rig);
    restart_leader(rig, KILL);
    assert_ptr_equal(stage_leader(rig->stage, TOPIC, 0), rig->nodes[OUTSIDER]);
    start(rig, ELIGIBLE);
    expect_whole(rig);
}

enum harm { FLIP_FIRST_BATCH, REMOVE_SECOND_SEGMENT, SHORTEN };

static void harm_leader(const struct rig *rig, enum harm harm)
{
    struct disk *disk = sim_disk(rig->nodes[LEADER]);
    char path[DISK_PATH_MAX];
    uint8_t *data;
    size_t size;

    (void)snprintf(path, sizeof(path), "%s/" TOPIC "-0/%020d.log", rig->directory,
                   harm == REMOVE_SECOND_SEGMENT ? BATCHES : 0);
    assert_int_equal(disk_read_file(disk, path, FILE_SIZE_MAX, &data, &size), STATUS_OK);
    data[RECORD_BATCH_HEADER_SIZE] ^= harm == FLIP_FIRST_BATCH;
    assert_int_equal(harm == REMOVE_SECOND_SEGMENT
                         ? disk_remove(disk, path)
                         : disk_replace_file(disk, path, bytes_of(data, harm == SHORTEN ? size - 1 : size)),
                     STATUS_OK);
    memory_free(data);
}

/* The leader is back after a power failure, with min.insync.replicas=1. No checkpoint covers its records. */
static struct rig *return_harmed(enum harm harm)
{
    struct rig *rig = rig_create(NODES, harm == REMOVE_SECOND_SEGMENT ? "segment.ms=900" : NULL);

    produce(rig, -1);
    produce(rig, -1);
    sim_process_crash(rig->nodes[OUTSIDER], SIM_KILL);
    sim_process_crash(rig->nodes[ELIGIBLE], SIM_KILL);
    stage_run_for(rig->stage, SETTLE_NS);
    end_all(rig, POWER_CUT);
    /* The write-ahead log would otherwise undo the harm. */
    assert_int_equal(wal_replay(sim_disk(rig->nodes[LEADER]), rig->directory, NULL, &(struct wal_replay_result){0}),
                     STATUS_OK);
    harm_leader(rig, harm);
    start(rig, LEADER);
    assert_ptr_equal(stage_leader(rig->stage, TOPIC, 0), rig->nodes[LEADER]);
    return rig;
}

/* Zeroes the header of the leader's batch with this offset, and removes the record of its epochs. */
static void destroy_batch(const struct rig *rig, int64_t offset)
{
    struct disk *disk = sim_disk(rig->nodes[LEADER]);
    char path[DISK_PATH_MAX];
    uint8_t *data;
    size_t size;
    size_t at = 0;
    struct batch_header header;

    assert_int_equal(wal_replay(disk, rig->directory, NULL, &(struct wal_replay_result){0}), STATUS_OK);
    (void)snprintf(path, sizeof(path), "%s/" TOPIC "-0/%020d.log", rig->directory, 0);
    assert_int_equal(disk_read_file(disk, path, FILE_SIZE_MAX, &data, &size), STATUS_OK);
    for (int64_t i = 0; i < offset; i++) {
        assert_int_equal(batch_header_read(bytes_of(data + at, size - at), &header), STATUS_OK);
        at += batch_size(&header);
    }
    assert_true(at + RECORD_BATCH_HEADER_SIZE < size);
    memset(data + at, 0, RECORD_BATCH_HEADER_SIZE);
    assert_int_equal(disk_replace_file(disk, path, bytes_of(data, size)), STATUS_OK);
    memory_free(data);
    (void)snprintf(path, sizeof(path), "%s/" TOPIC "-0/leader-epoch-checkpoint", rig->directory);
    const enum status removal = disk_remove(disk, path);

    assert_true(removal == STATUS_OK || removal == STATUS_NOT_FOUND);
}

/* The damage is just before or just after the end of the eligible replica, which therefore cannot fetch the longer
 * log. The damaged leader resigns to it, and must not take the leadership back. */
static void a_longer_log_that_cannot_be_fetched_does_not_take_over(void **state)
{
    (void)state;
    for (int64_t offset = BATCHES - 1; offset <= BATCHES; offset++) {
        struct rig *rig = rig_create(NODES, MINIMUMS[1]);

        for (int role = OUTSIDER; role > LEADER; role--) {
            cluster_stop(rig->cluster, rig->nodes[role]);
            stage_run_for(rig->stage, SETTLE_NS);
        }
        restart_leader(rig, STOP); /* the uncommitted records get an epoch of their own */
        produce(rig, 1);
        stage_run_for(rig->stage, 11 * TIMEOUT_NS); /* a checkpoint tells the damage from a torn write */
        end_all(rig, POWER_CUT);
        destroy_batch(rig, offset);
        start(rig, LEADER);
        start(rig, ELIGIBLE);
        stage_run_for(rig->stage, TIMEOUT_NS);
        assert_in_range(the_row(rig).leader_epoch, 1, 8);
        assert_int_equal(the_row(rig).isr_count, 2);
        produce(rig, -1);
        start(rig, OUTSIDER);
        expect_whole(rig);
    }
}

static bool accepts_a_write(struct rig *rig)
{
    rig->errand = (struct errand){.kind = ERRAND_PRODUCE, .topic = TOPIC, .count = 1, .acks = 1, .producer_id = -1};
    rig->errand.value = STRING("written");
    rig->errand.patience_ns = NS_PER_SECOND;
    stage_do(rig->stage, &rig->errand);
    return rig->errand.good;
}

static bool deletes_all_records(struct rig *rig)
{
    rig->errand = (struct errand){.kind = ERRAND_DELETE_RECORDS, .topic = TOPIC, .offset = -1};
    rig->errand.patience_ns = NS_PER_SECOND;
    stage_do(rig->stage, &rig->errand);
    return rig->errand.good;
}

static void a_crashed_leader_waits_for_the_others(void **state)
{
    (void)state;
    for (enum harm harm = FLIP_FIRST_BATCH; harm <= SHORTEN; harm++) {
        struct rig *rig = return_harmed(harm);

        assert_false(accepts_a_write(rig));
        assert_false(deletes_all_records(rig));
        assert_false(partition_end_is_known(first_replica(rig)));
        restart_leader(rig, KILL);
        assert_false(accepts_a_write(rig));
        start(rig, OUTSIDER);
        start(rig, ELIGIBLE);
        stage_run_for(rig->stage, SETTLE_NS);
        assert_false(partition_log_tail_is_doubtful(first_replica(rig)->log));
        expect_whole(rig);
    }
}

static void a_short_follower_stays_outside_during_a_takeover(void **state)
{
    static const int32_t ids[] = {1, 2, 3};
    const struct partition_role role = {.replicas = ids, .replica_count = NODES, .isr = ids, .isr_count = 1};
    struct followers *followers = followers_take_role(NULL, &role, 1, 0, 0, 0);
    const struct leader_state leader = {.min_isr = 1};
    struct isr_member isr[NODES];
    size_t count;

    (void)state;
    for (int32_t id = 2; id <= NODES; id++) {
        const struct follower_state fetch = {.id = id, .source = ids, .fetch_offset = id, .takes_over = true};

        assert_true(followers_update(followers, &fetch, &leader));
    }
    followers->tail_wait = TAIL_WAIT_TAKEOVER;
    assert_true(followers_propose_isr(followers, &leader, isr, &count));
    assert_int_equal(count, 1);
    assert_int_equal(isr[0].id, NODES);
    followers_free(followers);
}

static void that_wait_is_bounded(void **state)
{
    (void)state;
    for (enum harm harm = FLIP_FIRST_BATCH; harm <= SHORTEN; harm++) {
        struct rig *rig = return_harmed(harm);

        outwait(rig);
        assert_true(accepts_a_write(rig));
        rig_destroy(rig);
    }
}

static void a_crashed_leader_commits_nothing_with_a_lagging_follower(void **state)
{
    (void)state;
    for (size_t i = 0; i < 2; i++) {
        struct rig *rig = rig_create(NODES, MINIMUMS[i]);

        cluster_stop(rig->cluster, rig->nodes[OUTSIDER]);
        stage_run_for(rig->stage, SETTLE_NS);
        take_snapshot(rig);
        produce(rig, -1);
        end_all(rig, POWER_CUT);
        put_back(rig, "");
        start(rig, LEADER);
        start(rig, OUTSIDER);
        assert_int_equal(the_row(rig).isr_count, 1);
        assert_false(accepts_a_write(rig));
        assert_false(partition_end_is_known(first_replica(rig)));
        start(rig, ELIGIBLE);
        expect_whole(rig);
    }
}

static void a_replica_that_has_rejoined_or_is_elected_uncleanly_does_not_wait(void **state)
{
    (void)state;
    for (int unclean = 0; unclean <= 1; unclean++) {
        struct rig *rig = rig_create(2, "unclean.leader.election.enable=true");

        sim_process_crash(rig->nodes[ELIGIBLE], SIM_KILL);
        stage_run_for(rig->stage, SETTLE_NS);
        if (!unclean) {
            start(rig, ELIGIBLE);
        }
        sim_process_crash(rig->nodes[LEADER], SIM_KILL);
        stage_run_for(rig->stage, SETTLE_NS);
        if (unclean) {
            start(rig, ELIGIBLE);
        }
        assert_true(accepts_a_write(rig));
        rig_destroy(rig);
    }
}

static void the_longest_log_leads_if_the_last_eligible_one_has_lost_records(void **state)
{
    (void)state;
    for (int alone = 0; alone <= 1; alone++) {
        struct rig *rig = rig_create(NODES, MINIMUMS[0]);

        if (alone) {
            cluster_stop(rig->cluster, rig->nodes[OUTSIDER]);
            cluster_stop(rig->cluster, rig->nodes[ELIGIBLE]);
            stage_run_for(rig->stage, SETTLE_NS);
            produce(rig, -1);
            rig->end--;
        }
        end_all(rig, STOP);
        harm_leader(rig, SHORTEN);
        start(rig, OUTSIDER);
        start(rig, ELIGIBLE);
        start(rig, LEADER);
        stage_run_for(rig->stage, SESSION_NS);
        assert_int_equal(reported_loss(rig), alone ? rig->end : -1);
        expect_whole(rig);
    }
}

/* The second start moves the beginning of the leader's epoch beyond the common prefix. */
static struct rig *return_with_other_records(void)
{
    struct rig *rig = return_with_same_epoch(STOP, MINIMUMS[1]);

    outwait(rig);
    produce(rig, 1);
    restart_leader(rig, KILL);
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
    rig_destroy(rig);
}

static void records_that_the_leader_has_committed_since_are_kept(void **state)
{
    struct rig *rig = return_with_same_epoch(STOP, MINIMUMS[0]);

    (void)state;
    outwait(rig);
    rig->end -= BATCHES;
    produce(rig, -1);
    produce(rig, -1);
    start(rig, ELIGIBLE);
    start(rig, OUTSIDER);
    expect_whole(rig);
}

static void a_follower_does_not_wait_to_replace_committed_records(void **state)
{
    struct rig *rig = rig_create(NODES, MINIMUMS[1]);

    (void)state;
    cluster_stop(rig->cluster, rig->nodes[OUTSIDER]);
    stage_run_for(rig->stage, SETTLE_NS);
    take_snapshot(rig);
    produce(rig, -1);
    end_all(rig, STOP);
    put_back(rig, "");
    rig->end -= BATCHES;
    start(rig, LEADER);
    start(rig, OUTSIDER);
    outwait(rig);
    produce(rig, -1);
    cluster_stop(rig->cluster, rig->nodes[OUTSIDER]);
    start(rig, ELIGIBLE);
    assert_int_equal(the_row(rig).isr_count, 2);
    start(rig, OUTSIDER);
    expect_whole(rig);
}

static void count_tail(void *count, const char *name, enum disk_kind kind)
{
    *(int *)count += kind == DISK_DIRECTORY && strstr(name, TAIL_DIRECTORY_ENDING) != NULL;
}

/* After the power failure, the late replicas do not know that their records are committed. */
static void records_that_arrive_after_the_wait_are_set_aside(void **state)
{
    struct rig *rig = return_with_same_epoch(POWER_CUT, MINIMUMS[0]);

    (void)state;
    outwait(rig);
    rig->end -= BATCHES;
    produce(rig, -1);
    restart_leader(rig, KILL);
    produce(rig, -1);
    for (enum role role = ELIGIBLE; role <= OUTSIDER; role++) {
        int count = 0;

        start(rig, role);
        assert_int_equal(disk_list(sim_disk(rig->nodes[role]), "/data/a", count_tail, &count), STATUS_OK);
        assert_int_equal(disk_list(sim_disk(rig->nodes[role]), "/data/b", count_tail, &count), STATUS_OK);
        assert_int_equal(count, 1);
    }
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

static void survive_outage(const char *minimum, enum ending ending, int dead, uint64_t gap_ns, bool controller_too)
{
    struct rig *rig = rig_create(NODES, minimum);
    struct sim_process *controller = cluster_controller(rig->cluster, 0);

    if (controller_too) {
        end_process(rig, controller, ending);
    }
    for (int role = 0; role < NODES; role++) {
        end_process(rig, rig->nodes[role], ending);
        stage_run_for(rig->stage, gap_ns);
    }
    stage_run_for(rig->stage, TIMEOUT_NS);
    if (controller_too) {
        sim_process_start(controller);
    }
    start(rig, (enum role)((dead + 1) % NODES));
    start(rig, (enum role)((dead + 2) % NODES));
    stage_run_for(rig->stage, SETTLE_NS);
    assert_int_equal(the_row(rig).isr_count, 2);
    assert_int_equal(peek_high_watermark(rig->cluster, rig->topic_id, 0), rig->end);
    produce(rig, -1);
    start(rig, (enum role)dead);
    expect_whole(rig);
}

static void any_two_nodes_serve_however_all_went_down(void **state)
{
    (void)state;
    for (int i = 0; i < 2 * NODES; i++) {
        for (enum ending ending = STOP; ending <= POWER_CUT; ending++) {
            survive_outage(MINIMUMS[i / NODES], ending, i % NODES, 0, true);
            survive_outage(MINIMUMS[i / NODES], ending, i % NODES, 0, false);
            survive_outage(MINIMUMS[i / NODES], ending, i % NODES, SETTLE_NS, false);
        }
    }
}

static void a_leader_releases_a_replica_before_it_commits_or_after_a_while(void **state)
{
    (void)state;
    for (int writes = 0; writes <= 1; writes++) {
        struct rig *rig = rig_create(NODES, MINIMUMS[1]);

        end_process(rig, rig->nodes[OUTSIDER], KILL);
        stage_run_for(rig->stage, SETTLE_NS);
        assert_int_equal(the_row(rig).elr_count, 1);
        if (writes) {
            produce(rig, -1);
        } else {
            stage_run_for(rig->stage, FOLLOWERS_RELEASE_NS);
        }
        assert_int_equal(the_row(rig).elr_count, 0);
        rig_destroy(rig);
    }
}

/* The one problem that `status` reports about the partition has `text` and the id of the node with that role. */
static void expect_problem(const struct rig *rig, enum role role, const char *text)
{
    struct describe_cluster_response response = {0};
    struct arena arena;
    struct problems problems = {.arena = &arena, .response = &response};

    arena_init(&arena, SIZE_MAX / 2);
    problems_add_offline_partitions(&problems, peek_image(rig->cluster));
    if (first_replica(rig) != NULL) {
        waiting_leaders_report(first_replica(rig)->set, &problems);
    }
    assert_int_equal(response.problems_count, 1);
    const char *message = arena_format(&arena, "%.*s", STRING_ARGS(response.problems[0].message)).data;

    assert_non_null(strstr(message, text));
    assert_non_null(strstr(message, arena_format(&arena, "node %d", the_row(rig).replicas[role]).data));
    arena_deinit(&arena);
}

static void only_a_power_failure_causes_a_wait_and_only_one(void **state)
{
    (void)state;
    for (enum ending ending = STOP; ending <= KILL; ending++) {
        struct rig *rig = rig_create(NODES, MINIMUMS[1]);

        end_all(rig, KILL);
        start(rig, LEADER);
        assert_false(partition_awaits_tail(first_replica(rig)));
        restart_leader(rig, POWER_CUT);
        stage_run_for(rig->stage, SESSION_NS); /* beyond the first checkpoint */
        restart_leader(rig, ending);
        expect_problem(rig, ELIGIBLE, TOPIC "-0 waits for another replica");
        outwait(rig);
        restart_leader(rig, ending);
        assert_false(partition_awaits_tail(first_replica(rig)));
        restart_leader(rig, POWER_CUT);
        outwait(rig);
        restart_leader(rig, ending);
        assert_false(partition_awaits_tail(first_replica(rig)));
        rig_destroy(rig);
    }
}

static struct rig *commit_alone(void)
{
    struct rig *rig = rig_create(NODES, MINIMUMS[0]);

    end_process(rig, rig->nodes[OUTSIDER], STOP);
    end_process(rig, rig->nodes[ELIGIBLE], STOP);
    stage_run_for(rig->stage, SETTLE_NS);
    produce(rig, -1);
    return rig;
}

static void a_leader_that_has_committed_alone_waits_for_no_absent_replica(void **state)
{
    struct rig *rig = commit_alone();

    (void)state;
    end_all(rig, POWER_CUT);
    start(rig, LEADER);
    assert_true(accepts_a_write(rig));
    rig_destroy(rig);
}

static void return_with_new_disk(const struct rig *rig)
{
    assert_int_equal(disk_rename(sim_disk(rig->nodes[LEADER]), "/data/a", "/data/old-a"), STATUS_OK);
    assert_int_equal(disk_rename(sim_disk(rig->nodes[LEADER]), "/data/b", "/data/old-b"), STATUS_OK);
    start(rig, LEADER);
}

static void a_new_disk_in_the_last_node_to_stop_is_refilled(void **state)
{
    struct rig *rig = rig_create(NODES, MINIMUMS[0]);

    (void)state;
    end_all(rig, STOP);
    return_with_new_disk(rig);
    start(rig, OUTSIDER);
    start(rig, ELIGIBLE);
    expect_whole(rig);
}

static void an_offline_partition_is_explained(void **state)
{
    struct rig *rig = commit_alone();

    (void)state;
    end_all(rig, STOP);
    expect_problem(rig, LEADER, "is down: start it");
    start(rig, OUTSIDER);
    expect_problem(rig, LEADER, "millrace leader elect");
    return_with_new_disk(rig);
    expect_problem(rig, LEADER, "restart it with the original disk, or accept");
    rig_destroy(rig);
}

int main(void)
{
    static const struct CMUnitTest tests[] = {
        cmocka_unit_test(a_directory_with_an_older_epoch_does_not_lead),
        cmocka_unit_test(the_only_replica_continues),
        cmocka_unit_test(any_follower_with_the_records_takes_over),
        cmocka_unit_test(a_crashed_leader_names_no_end_before_a_follower_has_fetched),
        cmocka_unit_test(an_older_partition_directory_or_segment_is_refilled),
        cmocka_unit_test(uncommitted_writes_yield_to_a_longer_log),
        cmocka_unit_test(following_a_short_leader_confirms_nothing),
        cmocka_unit_test(a_longer_log_that_cannot_be_fetched_does_not_take_over),
        cmocka_unit_test(a_crashed_leader_waits_for_the_others),
        cmocka_unit_test(a_short_follower_stays_outside_during_a_takeover),
        cmocka_unit_test(that_wait_is_bounded),
        cmocka_unit_test(a_crashed_leader_commits_nothing_with_a_lagging_follower),
        cmocka_unit_test(a_replica_that_has_rejoined_or_is_elected_uncleanly_does_not_wait),
        cmocka_unit_test(the_longest_log_leads_if_the_last_eligible_one_has_lost_records),
        cmocka_unit_test(a_follower_that_cannot_take_over_waits_for_an_eligible_one),
        cmocka_unit_test(that_wait_ends),
        cmocka_unit_test(records_that_arrive_after_the_wait_are_set_aside),
        cmocka_unit_test(records_that_the_leader_has_committed_since_are_kept),
        cmocka_unit_test(a_follower_does_not_wait_to_replace_committed_records),
        cmocka_unit_test(a_node_without_its_write_ahead_log_does_not_lead),
        cmocka_unit_test(any_two_nodes_serve_however_all_went_down),
        cmocka_unit_test(a_leader_releases_a_replica_before_it_commits_or_after_a_while),
        cmocka_unit_test(only_a_power_failure_causes_a_wait_and_only_one),
        cmocka_unit_test(a_leader_that_has_committed_alone_waits_for_no_absent_replica),
        cmocka_unit_test(a_new_disk_in_the_last_node_to_stop_is_refilled),
        cmocka_unit_test(an_offline_partition_is_explained),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}

/* A tiered partition on three nodes: uploads, both retentions, new leaders and replicas, and the end of tiering. */
#include "common/metadata/restore.h"
#include "common/store/inventory.h"
#include "common/store/marker.h"
#include "storage-node/log/log_state.h"
#include "tests/sim/clocks.h"
#include "tests/sim/tests/tiering_rig.h"
#include "tests/sim/tier/twin.h"
#include "tests/support/sweep_stride.h"

static void a_topic_with_records_is_tiered_from_its_start(void **state)
{
    (void)state;
    produce(&site.rig, 0, 10, 0);
    send_records(20);
    delete_before(4); /* inside the first batch */
    wait_ns(SETTLE_NS);
    assert_int_equal(objects(""), 0);
    configure(CONFIG_TOPIC, "remote.storage.enable", "true");
    wait_ns(KEEP_NS / 2);
    assert_int_equal(pointer().end_offset, 30);
    expect_starts(4, 4); /* the records are older than the local retention, but this leader cannot know their arrival */
    wait_ns(KEEP_NS);
    expect_starts(4, 30);
    (void)expect_records(10, 30);
}

/* KAFKA-15351 */
static void a_restart_keeps_the_start_and_the_old_epochs(void **state)
{
    (void)state;
    send_records(10);
    const int32_t epoch = row().leader_epoch;

    restart(leader_index(), SIM_KILL);
    send_records(10);
    wait_ns(SETTLE_NS);
    for (unsigned i = 0; i < NODES; i++) {
        sim_process_crash(node(i), SIM_POWER_CUT);
        sim_process_start(node(i));
    }
    wait_ns(2 * FAILOVER_NS);
    expect_starts(0, 20);
    assert_int_equal(epoch_end(epoch), 10);
    (void)expect_records(0, 20);
}

/* KAFKA-20732 */
static void a_new_leader_deletes_nothing_within_the_retention(void **state)
{
    char limit[32];

    (void)state;
    configure(CONFIG_TOPIC, "local.retention.ms", "-2");
    send_records(30);
    (void)snprintf(limit, sizeof(limit), "%zu", 30 * site.batch_size);
    configure(CONFIG_TOPIC, "retention.bytes", limit);
    wait_ns(SETTLE_NS);
    assert_int_equal(pointer().end_offset, 30);
    restart(leader_index(), SIM_KILL);
    wait_ns(SETTLE_NS);
    expect_starts(0, 0);
    send_records(30);
    wait_ns(SETTLE_NS);
    assert_in_range(pointer().start_offset, 25, 30);
    (void)expect_records(pointer().start_offset, 60);
}

static void refused_appends_do_not_count_for_the_retention(void **state)
{
    char limit[32];

    (void)state;
    configure(CONFIG_TOPIC, "local.retention.ms", "-2");
    send_records(10);
    (void)snprintf(limit, sizeof(limit), "%zu", 11 * site.batch_size);
    configure(CONFIG_TOPIC, "retention.bytes", limit);
    wait_ns(SETTLE_NS);
    sim_disk_faults_set(node(leader_index()), &(struct sim_disk_faults){.capacity = 1});
    for (int i = 0; i < 30; i++) {
        assert_int_equal(offer_record(0, 0, NULL)->base_offset, -1);
        wait_ns(NS_PER_SECOND / 2);
    }
    assert_int_equal(pointer().end_offset, 10);
    assert_int_equal(pointer().start_offset, 0);
    sim_disk_faults_set(node(leader_index()), &(struct sim_disk_faults){.capacity = 0});
}

/* KAFKA-15168 and KAFKA-16511 */
static void the_uploads_of_a_deposed_leader_do_not_stay(void **state)
{
    (void)state;
    send_records(1);
    const unsigned deposed = leader_index();

    sim_partition(node(deposed), cluster_controller(site.cluster, 0), true);
    send_records(20);
    wait_ns(3 * NS_PER_SECOND);
    assert_true(objects("data/") > 0);
    assert_int_equal(pointer().end_offset, 0);
    wait_ns(SETTLE_NS);
    assert_int_equal(partition_log_start_offset(replica(deposed)->log), 0);
    sim_heal(site.world);
    wait_ns(SETTLE_NS);
    assert_int_equal(pointer().bytes, 21 * site.batch_size);
    (void)expect_records(0, 21);
    configure(CONFIG_TOPIC, "retention.ms", "1");
    wait_ns(SETTLE_NS);
    expect_starts(21, 21);
    assert_int_equal(objects(""), 1); /* the manifest */
}

static void records_stay_local_while_the_store_is_down(void **state)
{
    (void)state;
    send_records(10);
    wait_ns(SETTLE_NS);
    assert_int_equal(progress().pending_bytes, 0);
    assert_int_equal(progress().pending_age_ms, 0);
    set_store_down(true);
    send_records(10);
    wait_ns(60 * NS_PER_SECOND);
    restart(leader_index(), SIM_KILL);
    wait_ns(FAILOVER_NS);
    expect_starts(0, 10);
    assert_int_equal(progress().pending_bytes, 10 * site.batch_size);
    assert_in_range(progress().pending_age_ms, 89000, 92000);
    assert_true(progress().overdue);
    assert_non_null(progress().error);
    set_store_down(false);
    wait_ns(SETTLE_NS);
    expect_starts(0, 20);
    assert_null(progress().error);
}

static void a_store_without_the_marker_is_not_used(void **state)
{
    struct store *store = sim_store_of(site.store, NULL);
    const struct uuid id = tier_store_id(peek_image(site.cluster));
    struct store_call call = {0};
    struct uuid cluster;

    (void)state;
    configure(CONFIG_TOPIC, "local.retention.ms", "100000");
    send_records(10);
    wait_ns(SETTLE_NS);
    assert_int_equal(store_inventory_erase_folder(store, &call, CLUSTER_ID "/cluster/"), STATUS_OK);
    wait_ns(60 * NS_PER_SECOND);
    send_records(10);
    wait_ns(60 * NS_PER_SECOND);
    assert_int_equal(pointer().end_offset, 10);
    expect_starts(0, 0);
    assert_non_null(progress().error);
    assert_int_equal(uuid_parse(STRING(CLUSTER_ID), &cluster), STATUS_OK);
    assert_int_equal(store_marker_write(store, &call, cluster, id), STATUS_OK);
    wait_ns(SETTLE_NS);
    assert_int_equal(pointer().end_offset, 20);
    expect_starts(0, 10);
}

static void uploads_keep_to_the_rate_limit(void **state)
{
    (void)state;
    configure(CONFIG_BROKER, "remote.log.manager.copy.max.bytes.per.second", "100");
    send_records(20);
    configure(CONFIG_TOPIC, "remote.storage.enable", "true"); /* only now, so that the first upload sees them all */
    wait_ns(4 * NS_PER_SECOND);
    const int64_t end = pointer().end_offset;

    assert_in_range(end, 15, 20); /* which takes more than 25 s at that rate */
    send_records(20);
    wait_ns(SETTLE_NS);
    assert_int_equal(pointer().end_offset, end);
    wait_ns(60 * NS_PER_SECOND);
    assert_int_equal(pointer().end_offset, 40);
}

static void delete_records_needs_no_store(void **state)
{
    (void)state;
    send_records(20);
    wait_ns(SETTLE_NS);
    set_store_down(true);
    delete_before(7);
    wait_ns(NS_PER_SECOND);
    expect_starts(7, 20);
    restart(leader_index(), SIM_POWER_CUT);
    send_records(5);
    wait_ns(FAILOVER_NS);
    expect_starts(7, 20);
    delete_before(22);
    set_store_down(false);
    wait_ns(SETTLE_NS);
    expect_starts(22, 25);
    assert_int_equal(pointer().start_offset, 22);
    assert_int_equal(objects("data/"), 1);
    (void)expect_records(22, 25);
}

static void a_deletion_that_is_not_committed_deletes_nothing(void **state)
{
    struct delete_records_request_topics_partitions wanted = {.offset = 22};
    struct delete_records_request_topics topic = {.name = STRING(TOPIC), .partitions = &wanted, .partitions_count = 1};
    const struct delete_records_request request = {.topics = &topic, .topics_count = 1, .timeout_ms = 1000};

    (void)state;
    send_records(20);
    wait_ns(SETTLE_NS);
    set_store_down(true);
    send_records(5);
    const unsigned leader = leader_index();

    sim_process_crash(cluster_controller(site.cluster, 0), SIM_POWER_CUT);
    assert_int_equal(delete_records_error(ask(&site.rig, to_leader(), API_DELETE_RECORDS, 2, &request, no_error)),
                     ERROR_REQUEST_TIMED_OUT);
    expect_starts(0, 20);
    sim_process_start(cluster_controller(site.cluster, 0));
    restart(leader, SIM_POWER_CUT);
    set_store_down(false);
    wait_ns(SETTLE_NS);
    (void)expect_records(0, 25);
}

/* Leaves the node after the leader stopped, with a log that ends below the leader's start. Returns that start, which
 * lies inside a batch. */
static int64_t trim_past_follower(void)
{
    cluster_stop(site.cluster, node(leader_index() + 1));
    wait_ns(NS_PER_SECOND);
    const int64_t start = send_record(0, 0) + 5;

    produce(&site.rig, 0, 10, 0);
    delete_before(start);
    return start;
}

static bool follower_starts_at(void *offset)
{
    const struct partition *follower =
        peek_replica(site.cluster, CLUSTER_NODE_ID_FIRST + (int32_t)((leader_index() + 1) % NODES), site.id, 0);

    return follower != NULL && partition_log_start_offset(follower->log) == *(const int64_t *)offset;
}

static bool restart_has_begun(void *context)
{
    (void)context;
    return was_logged("log_cut");
}

static bool follower_has_last_batch(void *context)
{
    int64_t start = partition_start_offset(replica(leader_index()));

    (void)context;
    return follower_starts_at(&start) && partition_log_end_offset(replica(leader_index() + 1)->log) > start;
}

static void checkpoint_follower(void *context)
{
    (void)context;
    node_checkpoint_start(cluster_node_running(site.cluster, (leader_index() + 1) % NODES), NULL);
}

static void expect_follower_to_rejoin_without_alarm(int64_t start)
{
    sim_process_start(node(leader_index() + 1));
    wait_ns(FAILOVER_NS);
    assert_int_equal(row().isr_count, NODES);
    expect_starts(start, start);
    assert_true(was_logged("log_cut"));
    assert_false(was_logged("committed_records_cut"));
    assert_false(was_logged("records_lost"));
}

static void a_follower_that_restarts_inside_a_batch_raises_no_alarm(void **state)
{
    (void)state;
    send_records(3);
    struct sim_process *follower = node(leader_index() + 1);
    int64_t start = trim_past_follower();
    int64_t batch_start = start - 4;
    const struct sim_link_options slow = {.latency_least_ns = NS_PER_SECOND / 4, .latency_most_ns = NS_PER_SECOND / 4};
    struct sim_link_options usual;

    sim_link_get(node(leader_index()), follower, &usual);
    sim_link_set(node(leader_index()), follower, &slow); /* leaves time for a checkpoint between the two restarts */
    sim_process_start(follower);
    assert_true(sim_run_until(site.world, follower_starts_at, &start, FAILOVER_NS));
    sim_process_run(follower, 0, checkpoint_follower, NULL);
    assert_true(sim_run_until(site.world, follower_starts_at, &batch_start, FAILOVER_NS));
    sim_process_crash(follower, SIM_KILL);
    sim_link_set(node(leader_index()), follower, &usual);
    expect_follower_to_rejoin_without_alarm(start);
}

static void a_follower_that_crashes_at_any_step_of_its_restart_raises_no_alarm(void **state)
{
    (void)state;
    send_records(3);
    struct sim_process *follower = node(leader_index() + 1);
    bool crashed = true;

    for (uint64_t step = 2; crashed; step += sweep_stride()) {
        const int64_t start = trim_past_follower();

        narration_ring_clear(&site.ring);
        sim_process_start(follower);
        assert_true(sim_run_until(site.world, restart_has_begun, NULL, FAILOVER_NS));
        sim_disk_faults_set(follower, &(struct sim_disk_faults){.crash_call = step / 2,
                                                                .crash_how = step % 2 == 0 ? SIM_KILL : SIM_POWER_CUT});
        (void)!sim_run_until(site.world, follower_has_last_batch, NULL, NS_PER_SECOND);
        crashed = !sim_process_running(follower);
        sim_disk_faults_set(follower, &(struct sim_disk_faults){0});
        sim_process_crash(follower, SIM_KILL);
        expect_follower_to_rejoin_without_alarm(start);
    }
}

static void an_upload_reports_a_damaged_batch_and_an_intact_replica_takes_over(void **state)
{
    (void)state;
    send_records(1);
    const unsigned leader = leader_index();

    wait_ns(NS_PER_SECOND);
    send_records(4);
    assert_int_equal(sim_disk_flip(node(leader), "/data/" TOPIC "-0/00000000000000000000.log", VALUE_SIZE, 0),
                     STATUS_OK);
    configure(CONFIG_TOPIC, "remote.storage.enable", "true");
    wait_ns(2 * SETTLE_NS);
    assert_true(was_logged("tiering_failed"));
    assert_int_equal(pointer().end_offset, 5);
    assert_int_equal(row().isr_count, NODES);
    (void)expect_records(0, 5);
}

static void a_follower_with_metadata_from_before_tiering_restarts_with_the_producers(void **state)
{
    (void)state;
    assert_int_equal(send_record(7, 0), 0);
    const unsigned stale = leader_index() == 1 ? 2 : 1; /* the client may know only the first node */

    sim_isolate(node(stale), true);
    wait_ns(FAILOVER_NS);
    restart(leader_index(), SIM_KILL); /* the new leader will not know the epoch of the follower's record */
    wait_ns(FAILOVER_NS);
    sim_partition(node(stale), cluster_controller(site.cluster, 0), false);
    wait_ns(FAILOVER_NS);
    sim_isolate(node(stale), true);
    configure(CONFIG_TOPIC, "remote.storage.enable", "true");
    wait_ns(SETTLE_NS);
    configure(CONFIG_TOPIC, "local.retention.ms", "-2");
    send_records(1);
    sim_partition(node(stale), node(leader_index()), false);
    wait_ns(3 * FAILOVER_NS);
    assert_false(partition_is_tiered(replica(stale)));
    assert_int_equal(partition_log_start_offset(replica(stale)->log), 1);
    assert_int_equal(partition_log_end_offset(replica(stale)->log), 2);
    assert_int_equal(partition_log_producer_count(replica(stale)->log), 1);

    configure(CONFIG_TOPIC, "local.retention.ms", "1"); /* it saves them before it deletes a segment, too */
    wait_ns(2 * SETTLE_NS);
    assert_int_equal(
        disk_file_size(sim_disk(node(stale)), "/data/events-0/00000000000000000002.producers", &(uint64_t){0}),
        STATUS_OK);
    sim_heal(site.world);
}

static void a_replica_whose_directory_has_no_owner_outlasts_a_full_disk(void **state)
{
    (void)state;
    send_records(1);
    struct sim_process *follower = node(leader_index() + 1);

    sim_process_crash(follower, SIM_POWER_CUT);
    assert_int_equal(disk_remove(sim_disk(follower), "/data/" TOPIC "-0/partition.metadata"), STATUS_OK);
    sim_disk_faults_set(follower, &(struct sim_disk_faults){.capacity = 1});
    sim_process_start(follower);
    wait_ns(700 * NS_PER_SECOND);
    assert_int_equal(row().isr_count, NODES - 1);
    sim_disk_faults_set(follower, &(struct sim_disk_faults){0});
    wait_ns(2 * FAILOVER_NS);
    assert_int_equal(row().isr_count, NODES);
}

static void a_backlog_is_uploaded_as_fast_as_the_rate_limit_allows(void **state)
{
    (void)state;
    configure(CONFIG_BROKER, "remote.log.manager.copy.max.bytes.per.second", "100000");
    send_records(4000); /* 680 kB */
    wait_ns(SETTLE_NS);
    configure(CONFIG_TOPIC, "remote.storage.enable", "true");
    wait_ns(9 * NS_PER_SECOND);
    assert_int_equal(pointer().end_offset, 4000);
}

static void a_backup_reports_a_damaged_batch(void **state)
{
    (void)state;
    send_records(5);
    const unsigned leader = leader_index();

    assert_int_equal(sim_disk_flip(node(leader), "/data/" TOPIC "-0/00000000000000000000.log", VALUE_SIZE, 0),
                     STATUS_OK);
    configure(CONFIG_TOPIC, "remote.backup.enable", "true");
    wait_ns(2 * SETTLE_NS);
    assert_int_not_equal(leader_index(), leader);
    assert_int_equal(row().isr_count, NODES);
}

static void a_new_replica_knows_open_transactions_and_recent_batches(void **state)
{
    (void)state;
    send_records(10);
    wait_ns(NS_PER_SECOND);
    const int64_t producer_id = begin_transaction(&site.rig);
    const struct end_txn_request abort = {.transactional_id = TRANSACTION, .producer_id = producer_id};
    const unsigned leader = leader_index();

    produce(&site.rig, 0, 1, producer_id);
    send_records(10);
    wait_ns(SETTLE_NS);
    assert_int_equal(pointer().end_offset, 10);
    expect_starts(0, 10);

    set_store_down(true);
    for (unsigned i = leader + 1; i < leader + NODES; i++) {
        sim_process_crash(node(i), SIM_KILL);
        sim_disk_replace(node(i));
        sim_process_start(node(i));
        wait_ns(FAILOVER_NS);
        assert_int_equal(partition_log_start_offset(replica(i)->log), 10);
        assert_int_equal(partition_stable_end(replica(i)), 10);
    }
    ask(&site.rig, to_transaction(), API_END_TXN, 3, &abort, end_txn_error);
    wait_ns(NS_PER_SECOND);
    assert_int_equal(send_record(producer_id + 1, 0), 22);
    sim_process_crash(node(leader), SIM_KILL);
    set_store_down(false);
    wait_ns(KEEP_NS);
    assert_int_equal(send_record(producer_id + 1, 0), 22);
    wait_ns(SETTLE_NS);
    assert_int_equal(partition_log_start_offset(replica(leader_index())->log), 23);
    assert_int_equal(expect_records(0, 23), 10);
}

/* Returns the index of a follower that is now down and out of sync. */
static unsigned leave_one_behind(void)
{
    configure(CONFIG_TOPIC, "unclean.leader.election.enable", "true");
    configure(CONFIG_TOPIC, "min.insync.replicas", "1");
    const unsigned behind = leader_index() == 1 ? 2 : 1; /* the client may know only the first node */

    sim_process_crash(node(behind), SIM_KILL);
    wait_ns(FAILOVER_NS);
    return behind;
}

static void elect_without_store(unsigned behind)
{
    set_store_down(true);
    sim_process_crash(node(behind + 1), SIM_KILL);
    sim_process_crash(node(behind + 2), SIM_KILL);
    sim_process_start(node(behind));
    wait_ns(6 * FAILOVER_NS);
    assert_int_equal(leader_index(), behind);
    site.rig.scene.hosts[0] = sim_process_name(node(behind)); /* the client may know only the other two */
    sim_process_crash(site.rig.process, SIM_KILL);
    site.rig.call = (struct kafka_call){0};
    sim_process_start(site.rig.process);
}

static void the_store_wins_an_unclean_election(void **state)
{
    (void)state;
    send_records(5);
    const unsigned behind = leave_one_behind();

    send_records(15);
    wait_ns(SETTLE_NS);
    elect_without_store(behind);
    assert_int_equal(send_record(0, 0), 20);
    set_store_down(false);
    wait_ns(FAILOVER_NS);
    (void)expect_records(0, 21);
}

static void a_leader_that_restarts_at_the_remote_end_recognizes_a_retry(void **state)
{
    (void)state;
    const unsigned behind = leave_one_behind();

    assert_int_equal(send_record(7, 0), 0);
    wait_ns(SETTLE_NS);
    elect_without_store(behind);
    set_store_down(false);
    wait_ns(FAILOVER_NS);
    assert_int_equal(send_record(7, 0), 0);
    sim_process_crash(node(behind), SIM_KILL); /* as if between the restart of the log and these two files */
    assert_int_equal(disk_remove(sim_disk(node(behind)), "/data/events-0/00000000000000000001.producers"), STATUS_OK);
    assert_int_equal(disk_remove(sim_disk(node(behind)), "/data/events-0/00000000000000000001.snapshot"), STATUS_OK);
    sim_process_start(node(behind));
    wait_ns(6 * FAILOVER_NS);
    assert_int_equal(send_record(7, 0), 0);
    assert_int_equal(send_record(7, 1), 1);
}

#define KEPT_SEGMENT "/data/events-0/00000000000000000002"

/* As after a crash on a disk that was too full for both files. The leader uses the manifest; its followers ask it. */
static void replicas_with_records_recall_their_earlier_producers(void **state)
{
    (void)state;
    assert_int_equal(send_record(7, 0), 0);
    assert_int_equal(send_record(8, 0), 1);
    wait_ns(SETTLE_NS);
    expect_starts(0, 2);
    configure(CONFIG_TOPIC, "local.retention.ms", "-2");
    set_store_down(true);
    assert_int_equal(send_record(8, 1), 2);
    for (unsigned i = 0; i < NODES; i++) {
        sim_process_crash(node(i), SIM_KILL);
        assert_int_equal(disk_remove(sim_disk(node(i)), KEPT_SEGMENT ".producers"), STATUS_OK);
        assert_int_equal(disk_remove(sim_disk(node(i)), KEPT_SEGMENT ".snapshot"), STATUS_OK);
        sim_process_start(node(i));
    }
    set_store_down(false);
    wait_ns(2 * SETTLE_NS);
    assert_int_equal(row().isr_count, NODES);
    for (unsigned i = 0; i < NODES; i++) {
        assert_int_equal(partition_log_producer_count(replica(i)->log), 2);
        assert_int_equal(partition_log_end_offset(replica(i)->log), 3);
        assert_int_equal(disk_file_size(sim_disk(node(i)), KEPT_SEGMENT ".producers", &(uint64_t){0}), STATUS_OK);
    }
    for (int leaders = 0; leaders < 2; leaders++) {
        assert_int_equal(send_record(7, 0), 0);
        assert_int_equal(send_record(8, 0), 1);
        assert_int_equal(send_record(8, 1), 2);
        restart(leader_index(), SIM_KILL);
    }
    assert_int_equal(send_record(8, 2), 3);
}

#define MANY_PRODUCERS 25000

/* As if each had written the first batch: sending that many would take too long. */
static void add_many_producers(void *log)
{
    struct producer producer = {.seen_ms = PRODUCER_UNSEEN, .txn_first_offset = OFFSET_NONE, .batch_count = 1};

    for (producer.id = 1; producer.id <= MANY_PRODUCERS; producer.id++) {
        producer_state_restore(&((struct partition_log *)log)->producers, &producer);
    }
}

static void a_manifest_has_all_of_many_producers(void **state)
{
    (void)state;
    const unsigned behind = leave_one_behind();

    send_records(1);
    sim_process_run(node(leader_index()), leader_shard()->index, add_many_producers, replica(leader_index())->log);
    send_records(1);
    wait_ns(SETTLE_NS);
    elect_without_store(behind);
    set_store_down(false);
    wait_ns(FAILOVER_NS);
    assert_int_equal(partition_log_producer_count(replica(behind)->log), MANY_PRODUCERS);
    assert_int_equal(send_record(1, 0), 0);
}

static void a_producer_continues_on_a_replica_that_has_only_its_marker(void **state)
{
    (void)state;
    const int64_t producer_id = begin_transaction(&site.rig);
    const struct end_txn_request end = {.transactional_id = TRANSACTION, .producer_id = producer_id, .committed = true};
    const unsigned leader = leader_index();

    produce(&site.rig, 0, 3, producer_id);
    wait_ns(2 * NS_PER_SECOND);
    configure(CONFIG_TOPIC, "local.retention.ms", "100000000");
    ask(&site.rig, to_transaction(), API_END_TXN, 3, &end, end_txn_error);
    configure(CONFIG_TOPIC, "local.retention.bytes", "1");
    wait_ns(SETTLE_NS);
    expect_starts(0, 3);
    for (unsigned i = leader + 1; i < leader + NODES; i++) {
        sim_process_crash(node(i), SIM_KILL);
        sim_disk_replace(node(i));
        sim_process_start(node(i));
        wait_ns(FAILOVER_NS);
    }
    restart(leader, SIM_KILL);
    assert_int_not_equal(leader_index(), leader);
    add_partition(&site.rig, producer_id);
    produce_at(&site.rig, 0, 1, producer_id, 3);
    produce_at(&site.rig, 0, 1, producer_id, 3);
    assert_int_equal(partition_log_end_offset(replica(leader_index())->log), 5);
}

static bool has_uploaded(void *context)
{
    (void)context;
    return pointer().end_offset > 0;
}

/* The first object is full before the transaction's marker, and the store is down from then on. */
static void upload_without_marker(int64_t producer_id, bool commit)
{
    const struct end_txn_request end = {
        .transactional_id = TRANSACTION, .producer_id = producer_id, .committed = commit};

    produce(&site.rig, 0, 1, producer_id);
    send_records(7);
    ask(&site.rig, to_transaction(), API_END_TXN, 3, &end, end_txn_error);
    assert_true(sim_run_until(site.world, has_uploaded, NULL, SETTLE_NS));
    set_store_down(true);
    assert_int_equal(pointer().open_count, 1);
}

static void undelete_without_marker(bool commit)
{
    struct delete_topics_request_topics topic = {.topic_id = site.id};
    const struct delete_topics_request deletion = {.topics = &topic, .topics_count = 1, .timeout_ms = PATIENCE_MS};
    struct tier_change change = tier_change_of(TIER_UNDELETE, site.id);
    struct incremental_alter_configs_request undeletion;

    upload_without_marker(begin_transaction(&site.rig), commit);
    configure(CONFIG_TOPIC, "remote.log.copy.disable", "true"); /* so that the deletion needs no store */
    ask(&site.rig, to_any_node(), API_DELETE_TOPICS, 6, &deletion, delete_topics_error);
    set_store_down(false);
    tier_change_request(&undeletion, &change);
    ask(&site.rig, to_any_node(), API_INCREMENTAL_ALTER_CONFIGS, TIER_REQUEST_VERSION, &undeletion, no_error);
    expect_mirrored(commit, !commit);
    assert_true(was_logged("transaction_markers_restored"));
}

static void a_mirror_of_an_undeleted_topic_gets_the_lost_commit_marker(void **state)
{
    (void)state;
    undelete_without_marker(true);
}

static void a_mirror_of_an_undeleted_topic_gets_the_lost_abort_marker(void **state)
{
    (void)state;
    undelete_without_marker(false);
}

/* An unclean election loses what was not uploaded. */
static void lose_marker(bool commit)
{
    const int64_t producer_id = begin_transaction(&site.rig);
    const unsigned behind = leave_one_behind();

    upload_without_marker(producer_id, commit);
    const int64_t remote_end = pointer().end_offset;

    elect_without_store(behind);
    assert_true(partition_must_restart(replica(behind)));
    wait_ns(30 * NS_PER_SECOND);
    assert_non_null(reported_problem(&site.rig, to_leader(), "writes_refused").data);
    set_store_down(false);
    wait_ns(4 * FAILOVER_NS); /* the node's back-off has grown */
    assert_null(reported_problem(&site.rig, to_leader(), "writes_refused").data);
    assert_int_equal(send_record(0, 0), remote_end + 1);
    (void)expect_records(0, remote_end + 2);
    assert_int_equal(site.marker.producer_id, producer_id);
    assert_int_equal(site.marker.commit, commit);
    wait_ns(SETTLE_NS);
    assert_int_equal(pointer().end_offset, remote_end + 2);
    assert_int_equal(pointer().open_count, 0);
    expect_mirrored(commit, !commit);
}

static void a_lost_commit_marker_is_written_before_any_record(void **state)
{
    (void)state;
    lose_marker(true);
}

static void a_lost_abort_marker_is_written_before_any_record(void **state)
{
    (void)state;
    lose_marker(false);
}

static void a_restore_of_the_metadata_keeps_the_later_uploads(void **state)
{
    struct backup backup = {.taken_ms = SIM_WALL_START_MS};
    struct buffer file = {0};

    (void)state;
    send_records(10);
    wait_ns(SETTLE_NS);
    backup.image = image_ref(peek_image(site.cluster));
    assert_int_equal(uuid_parse(STRING(CLUSTER_ID), &backup.cluster_id), STATUS_OK);
    backup_encode(&backup, &file);
    image_unref(backup.image);
    send_records(20);
    wait_ns(SETTLE_NS);
    sim_process_crash(cluster_controller(site.cluster, 0), SIM_POWER_CUT);
    sim_disk_replace(cluster_controller(site.cluster, 0));
    cluster_restore_at_start(site.cluster, 0, buffer_bytes(&file));
    for (unsigned i = 0; i < NODES; i++) {
        sim_process_crash(node(i), SIM_KILL);
    }
    set_store_down(true);
    cluster_start(site.cluster);
    wait_ns(2 * FAILOVER_NS);
    assert_false(replica(leader_index())->role.leader);
    set_store_down(false);
    wait_ns(FAILOVER_NS);
    expect_starts(0, 30);
    (void)expect_records(0, 30);

    const size_t count = objects("");

    configure(CONFIG_TOPIC, "retention.ms", "1");
    wait_ns(SETTLE_NS);
    assert_int_equal(objects(""), count);
    configure(CONFIG_BROKER, RESTORE_PAUSE_KEY, "false");
    assert_true(operator_requests(site.world, site.cluster, TIER_FORCE_CLAIM));
    wait_ns(SETTLE_NS);
    assert_int_equal(objects(""), 1);
    buffer_deinit(&file);
}

/* The first object ends inside a transaction, and the manifest is lost with the caches. */
static void rebuild_manifest_inside_transaction(bool with_log)
{
    const int64_t producer_id = begin_transaction(&site.rig);
    const unsigned behind = leave_one_behind();
    struct store *store = sim_store_of(site.store, NULL);
    struct store_name name;

    assert_int_equal(send_record(producer_id + 1, 0), 0);
    upload_without_marker(producer_id, with_log);
    const int64_t remote_end = pointer().end_offset;

    configure(CONFIG_TOPIC, "local.retention.ms", "-2");
    configure(CONFIG_TOPIC, "remote.log.copy.disable", "true");
    assert_true(store_name_set(&name, pointer().manifest));
    assert_int_equal(store_remove(store, &(struct store_call){0}, name.text), STATUS_OK);
    if (with_log) {
        restart(leader_index(), SIM_KILL);
    } else {
        elect_without_store(behind);
    }
    set_store_down(false);
    assert_true(operator_requests(site.world, site.cluster, TIER_REPAIR));
    wait_ns(FAILOVER_NS);
    assert_int_equal(pointer().generation, 1);
    if (with_log) {
        elect_without_store(behind);
        set_store_down(false);
        wait_ns(FAILOVER_NS);
    }
    assert_int_equal(send_record(producer_id + 1, 0), 0);
    (void)expect_records(0, remote_end + 1);
    assert_int_equal(site.marker.producer_id, producer_id);
    assert_int_equal(site.marker.commit, with_log);
}

static void a_rebuilt_manifest_has_the_producers_and_open_transactions(void **state)
{
    (void)state;
    rebuild_manifest_inside_transaction(true);
}

static void a_leader_without_the_records_rebuilds_them_from_the_objects(void **state)
{
    (void)state;
    rebuild_manifest_inside_transaction(false);
}

static void uploads_can_lag_and_stop(void **state)
{
    (void)state;
    configure(CONFIG_TOPIC, "local.retention.ms", "30000");
    configure(CONFIG_TOPIC, "remote.copy.lag.ms", "20000");
    send_records(10);
    wait_ns(SETTLE_NS);
    assert_int_equal(objects(""), 0);
    assert_int_equal(progress().pending_age_ms, 0);
    wait_ns(SETTLE_NS + KEEP_NS);
    expect_starts(0, 10);

    configure(CONFIG_TOPIC, "local.retention.ms", "-2");
    configure(CONFIG_TOPIC, "remote.log.copy.disable", "true");
    send_records(10);
    wait_ns(2 * SETTLE_NS);
    assert_int_equal(pointer().end_offset, 10);
    (void)expect_records(0, 20);
    configure(CONFIG_TOPIC, "retention.ms", "20000");
    wait_ns(SETTLE_NS);
    expect_starts(20, 20);
    assert_int_equal(objects("data/"), 0);
}

static void turning_tiering_off_and_deleting_the_topic_leave_nothing(void **state)
{
    struct string name = STRING(TOPIC);
    const struct delete_topics_request request = {.topic_names = &name, .topic_names_count = 1, .timeout_ms = 10000};

    (void)state;
    send_records(10);
    wait_ns(SETTLE_NS);
    send_records(2);
    configure(CONFIG_TOPIC, "remote.log.delete.on.disable", "true");
    configure(CONFIG_TOPIC, "remote.storage.enable", "false");
    wait_ns(3 * NS_PER_SECOND);
    expect_starts(10, 10);
    assert_int_equal(objects(""), 0);

    configure(CONFIG_TOPIC, "remote.storage.enable", "true");
    configure(CONFIG_TOPIC, "remote.undelete.ms", "20000");
    wait_ns(SETTLE_NS);
    expect_starts(10, 12);
    (void)expect_records(10, 12);
    ask(&site.rig, to_any_node(), API_DELETE_TOPICS, 5, &request, delete_topics_error);
    wait_ns(SETTLE_NS);
    assert_int_equal(objects(""), 2);
    wait_ns(KEEP_NS);
    assert_int_equal(objects(""), 0);
    wait_ns(2 * SETTLE_NS);
    assert_int_equal(tier_tombstone_count(peek_image(site.cluster)), 0);
}

static void an_import_stays_in_the_store_for_a_whole_retention(void **state)
{
    const int64_t day_ms = 86400000;

    (void)state;
    configure(CONFIG_TOPIC, "retention.ms", "604800000");
    clocks_advance_by(site.cluster, 10 * day_ms); /* the rig's timestamps stay behind */
    wait_ns(SETTLE_NS);
    send_records(10);
    wait_ns(SETTLE_NS);
    clocks_advance_by(site.cluster, 6 * day_ms);
    wait_ns(2 * SETTLE_NS);
    expect_starts(0, 10);
    restart(leader_index(), SIM_POWER_CUT);
    wait_ns(2 * SETTLE_NS);
    assert_int_equal(pointer().start_offset, 0);
    clocks_advance_by(site.cluster, 2 * day_ms);
    wait_ns(2 * SETTLE_NS);
    expect_starts(10, 10);
}

int main(int count, char **arguments)
{
#define TEST(name) cmocka_unit_test_setup_teardown(name, set_up, tear_down)
#define LOCAL_TEST(name) cmocka_unit_test_setup_teardown(name, set_up_local, tear_down)
    const struct CMUnitTest tests[] = {
        cmocka_unit_test_setup_teardown(a_topic_with_records_is_tiered_from_its_start, set_up_local, tear_down),
        TEST(a_restart_keeps_the_start_and_the_old_epochs),
        TEST(a_new_leader_deletes_nothing_within_the_retention),
        TEST(refused_appends_do_not_count_for_the_retention),
        TEST(the_uploads_of_a_deposed_leader_do_not_stay),
        TEST(records_stay_local_while_the_store_is_down),
        TEST(a_store_without_the_marker_is_not_used),
        LOCAL_TEST(uploads_keep_to_the_rate_limit),
        TEST(delete_records_needs_no_store),
        TEST(a_deletion_that_is_not_committed_deletes_nothing),
        LOCAL_TEST(a_follower_that_restarts_inside_a_batch_raises_no_alarm),
        LOCAL_TEST(a_follower_that_crashes_at_any_step_of_its_restart_raises_no_alarm),
        LOCAL_TEST(an_upload_reports_a_damaged_batch_and_an_intact_replica_takes_over),
        LOCAL_TEST(a_follower_with_metadata_from_before_tiering_restarts_with_the_producers),
        LOCAL_TEST(a_replica_whose_directory_has_no_owner_outlasts_a_full_disk),
        LOCAL_TEST(a_backlog_is_uploaded_as_fast_as_the_rate_limit_allows),
        LOCAL_TEST(a_backup_reports_a_damaged_batch),
        TEST(a_new_replica_knows_open_transactions_and_recent_batches),
        TEST(the_store_wins_an_unclean_election),
        TEST(a_leader_that_restarts_at_the_remote_end_recognizes_a_retry),
        TEST(replicas_with_records_recall_their_earlier_producers),
        TEST(a_manifest_has_all_of_many_producers),
        TEST(a_producer_continues_on_a_replica_that_has_only_its_marker),
        TEST(a_mirror_of_an_undeleted_topic_gets_the_lost_commit_marker),
        TEST(a_mirror_of_an_undeleted_topic_gets_the_lost_abort_marker),
        TEST(a_lost_commit_marker_is_written_before_any_record),
        TEST(a_lost_abort_marker_is_written_before_any_record),
        TEST(a_restore_of_the_metadata_keeps_the_later_uploads),
        TEST(a_rebuilt_manifest_has_the_producers_and_open_transactions),
        TEST(a_leader_without_the_records_rebuilds_them_from_the_objects),
        TEST(uploads_can_lag_and_stop),
        TEST(turning_tiering_off_and_deleting_the_topic_leave_nothing),
        TEST(an_import_stays_in_the_store_for_a_whole_retention),
    };

    if (count > 1) {
        cmocka_set_test_filter(arguments[1]);
    }
    return cmocka_run_group_tests(tests, NULL, NULL);
}

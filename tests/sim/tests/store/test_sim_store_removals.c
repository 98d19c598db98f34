/* What a mistake removes between two periodic backups, which are an hour apart here, can be restored. */
#include "common/tier/backup_state.h"
#include "storage-node/log/compacted_end.h"
#include "tests/sim/clocks.h"
#include "tests/sim/tests/store/store_rig.h"

/* The records are from 1970, so they age from their append, and never roll a segment by their timestamps. */
#define SHORT_RETENTION "1000"
#define VOLUME_BYTES UINT64_C(100000000000)

static int setup_hourly(void **state)
{
    static const char *const settings[] = {"offsets.topic.num.partitions=1",
                                           "transaction.state.log.num.partitions=1",
                                           "remote.backup.interval.ms=1000",
                                           "remote.backup.retention.ms=0",
                                           "log.retention.check.interval.ms=1000",
                                           "log.retention.ms=-1",
                                           NULL};

    return setup_with(state, settings);
}

static int setup_watched(void **state)
{
    nodes_watch_disks = true;
    const int result = setup_hourly(state);

    nodes_watch_disks = false;
    return result;
}

/* A topic with one periodic backup, which lacks its records. */
static struct rig *orders_with(struct site *site, int32_t records)
{
    struct rig *rig = &site->old;

    create_topic(rig, "orders", COPIED);
    sim_run_for(site->world, 3 * SETTLE_NS);
    assert_int_equal(listed(rig, "orders").count, 1);
    produce(rig, 0, records, 0);
    return rig;
}

static void restore_newest(struct rig *rig)
{
    start_restore(rig, "orders", listed(rig, "orders").copies[0].written_ms + 1, "old");
    sim_run_for(rig->scene.world, 3 * SETTLE_NS);
}

static void expect_removed_and_restorable(struct rig *rig, int64_t records)
{
    sim_run_for(rig->scene.world, 5 * SETTLE_NS);
    assert_int_equal(partition_log_start_offset(leader_of(rig, "orders")->log), records);
    restore_removal(rig, "orders", 0, "old");
    expect_log(rig, "old", 3, 0, records);
}

static void fill_disks(struct rig *rig, uint64_t percent)
{
    for (unsigned i = 0; i < OLD_NODES; i++) {
        sim_disk_volume(cluster_node(rig->scene.cluster, i), "/data", VOLUME_BYTES, VOLUME_BYTES / 100 * percent);
    }
}

static void set_store_down(struct site *site, bool down)
{
    sim_store_faults_set(site->store, &(struct sim_store_faults){.down = down});
}

/* Clients see no record of "orders", and every replica has the files from `kept_start` on. */
static void expect_hidden(const struct rig *rig, int64_t kept_start, int64_t end)
{
    expect_log(rig, "orders", 3, end, end);
    for (int32_t i = 0; i < OLD_NODES; i++) {
        const struct partition *replica =
            peek_replica(rig->scene.cluster, CLUSTER_NODE_ID_FIRST + i, id_of(rig, "orders"), 0);

        assert_int_equal(partition_log_start_offset(replica->log), kept_start);
    }
}

static void a_changed_retention_of_the_topic_waits_for_a_backup(void **state)
{
    struct rig *rig = orders_with(*state, 7);

    configure(rig, CONFIG_TOPIC, "orders", "retention.ms", SHORT_RETENTION);
    expect_removed_and_restorable(rig, 7);
}

static void restored_records_stay_for_a_whole_retention(void **state)
{
    const int64_t day_ms = 86400000;
    struct rig *rig = orders_with(*state, 7);

    configure(rig, CONFIG_TOPIC, "orders", "retention.ms", "604800000");
    sim_run_for(rig->scene.world, 5 * SETTLE_NS);
    clocks_advance_by(rig->scene.cluster, 6 * day_ms);
    restore_newest(rig);
    clocks_advance_by(rig->scene.cluster, 2 * day_ms);
    sim_run_for(rig->scene.world, 5 * SETTLE_NS);
    assert_int_equal(partition_start_offset(leader_of(rig, "orders")), 7);
    expect_log(rig, "old", 3, 0, 7);
}

static void a_changed_retention_of_the_cluster_waits_for_a_backup(void **state)
{
    struct rig *rig = orders_with(*state, 7);

    configure(rig, CONFIG_BROKER, "", "log.retention.ms", SHORT_RETENTION);
    expect_removed_and_restorable(rig, 7);
}

static void a_restart_hides_no_changed_retention(void **state)
{
    struct rig *rig = orders_with(*state, 7);

    configure(rig, CONFIG_TOPIC, "orders", "retention.ms", SHORT_RETENTION);
    restart_nodes(rig);
    expect_removed_and_restorable(rig, 7);
}

static void nothing_expires_before_the_first_backup(void **state)
{
    struct rig *rig = &((struct site *)*state)->old;

    configure(rig, CONFIG_BROKER, "", "log.retention.ms", SHORT_RETENTION);
    create_topic(rig, "orders", COPIED);
    produce(rig, 0, 7, 0);
    expect_removed_and_restorable(rig, 7);
}

static void expect_undo_after_outage(struct site *site, void (*mistake)(struct rig *rig))
{
    struct rig *rig = orders_with(site, 7);

    set_store_down(site, true);
    mistake(rig);
    sim_run_for(site->world, SETTLE_NS);
    expect_hidden(rig, 0, 7);
    restart_nodes(rig);
    sim_run_for(site->world, 7200 * NS_PER_SECOND);
    expect_hidden(rig, 0, 7);
    set_store_down(site, false);
    sim_run_for(site->world, 400 * NS_PER_SECOND);
    expect_hidden(rig, 7, 7);
    expect_removed_and_restorable(rig, 7);
}

static void shorten_retention(struct rig *rig)
{
    configure(rig, CONFIG_TOPIC, "orders", "retention.ms", SHORT_RETENTION);
}

static void a_changed_retention_outlasts_restarts_and_an_outage_of_the_store(void **state)
{
    expect_undo_after_outage(*state, shorten_retention);
}

static void an_emptying_outlasts_restarts_and_an_outage_of_the_store(void **state)
{
    expect_undo_after_outage(*state, empty_manually);
}

static void a_disk_that_needs_the_room_gives_up_removed_records_and_says_so(void **state)
{
    struct site *site = *state;
    struct rig *rig = orders_with(site, 7);

    set_store_down(site, true);
    fill_disks(rig, 96);
    empty_manually(rig);
    sim_run_for(site->world, 5 * SETTLE_NS);
    expect_hidden(rig, 7, 7);
    assert_int_equal(removal_of(rig, "orders", 0).lost, 7);
    assert_true(reports(rig, "removed_without_backup", "removed records of orders-0 (offsets 0 to 6) "));
    produce(rig, 0, 1, 0);
    assert_true(string_is(delete_by_name(rig, rig->topic, 5)->backup_gap, "a disk needed the room"));
}

static void turning_backups_off_releases_removed_records(void **state)
{
    struct site *site = *state;
    struct rig *rig = orders_with(site, 7);

    set_store_down(site, true);
    empty_manually(rig);
    configure(rig, CONFIG_TOPIC, "orders", COPIED, "false");
    sim_run_for(site->world, 3 * SETTLE_NS);
    expect_hidden(rig, 7, 7);
    assert_false(leader_of(rig, "orders")->role.holds_removed);
    assert_true(reports(rig, "removed_without_backup", "removed records of orders-0 (offsets 0 to 6) "));
}

static void a_disk_that_needs_the_room_has_a_routine_removal_backed_up(void **state)
{
    struct site *site = *state;
    struct rig *rig = orders_with(site, 7);

    delete_records(rig, 2);
    sim_run_for(site->world, SETTLE_NS);
    delete_records(rig, 7);
    sim_run_for(site->world, 10 * SETTLE_NS);
    expect_hidden(rig, 2, 7);
    fill_disks(rig, 96);
    sim_run_for(site->world, 10 * SETTLE_NS);
    expect_hidden(rig, 7, 7);
    assert_int_equal(removal_of(rig, "orders", 0).records, 5);
    assert_false(reports(rig, "removed_without_backup", ""));
}

static void the_trims_of_a_repartition_topic_are_ordinary_expiry(void **state)
{
    struct site *site = *state;
    struct rig *rig = &site->old;

    create_topic(rig, "app-repartition", COPIED);
    sim_run_for(site->world, 3 * SETTLE_NS);
    produce(rig, 0, 7, 0);
    delete_records(rig, 3);
    assert_int_equal(partition_log_start_offset(leader_of(rig, "app-repartition")->log), 3);
    empty_manually(rig);
    assert_int_equal(removal_of(rig, "app-repartition", 0).records, 4);
    assert_int_equal(removal_of(rig, "app-repartition", 1).records, 0);
}

/* Kills a follower of `orders`, and writes three records without it. Returns the index of its node. */
static unsigned leave_follower_behind(struct rig *rig)
{
    const unsigned behind = (unsigned)(leader_id(rig, "orders") - CLUSTER_NODE_ID_FIRST + 1) % OLD_NODES;

    configure(rig, CONFIG_TOPIC, "orders", "unclean.leader.election.enable", "true");
    sim_process_crash(cluster_node(rig->scene.cluster, behind), SIM_KILL);
    sim_run_for(rig->scene.world, 10 * SETTLE_NS);
    produce(rig, 0, 3, 0);
    return behind;
}

static void a_removal_has_no_records_that_reuse_its_offsets(void **state)
{
    struct site *site = *state;
    struct rig *rig = orders_with(site, 4);
    const unsigned behind = leave_follower_behind(rig);

    set_store_down(site, true);
    empty_manually(rig);
    for (unsigned i = 1; i < OLD_NODES; i++) {
        sim_process_crash(cluster_node(rig->scene.cluster, (behind + i) % OLD_NODES), SIM_KILL);
    }
    for (unsigned i = 0; i < OLD_NODES; i++) {
        sim_process_start(cluster_node(rig->scene.cluster, (behind + i) % OLD_NODES));
        sim_run_for(site->world, 100 * SETTLE_NS);
    }
    produce(rig, 0, 5, 0);
    set_store_down(site, false);
    sim_run_for(site->world, 400 * NS_PER_SECOND);
    assert_int_equal(removal_of(rig, "orders", 0).lost, 3);
    restore_removal(rig, "orders", 0, "old");
    expect_log(rig, "old", 3, 0, 4);
}

static void a_retention_that_changes_before_the_first_backup_is_a_removal(void **state)
{
    struct site *site = *state;
    struct rig *rig = &site->old;

    set_store_down(site, true);
    create_topic(rig, "orders", COPIED);
    sim_run_for(site->world, SETTLE_NS);
    shorten_retention(rig);
    set_store_down(site, false);
    sim_run_for(site->world, 10 * SETTLE_NS);
    assert_int_equal(listed(rig, "orders").count, 1);
    produce(rig, 0, 7, 0);
    expect_removed_and_restorable(rig, 7);
}

static void delete_and_undelete(struct rig *rig)
{
    const struct uuid id = id_of(rig, "orders");

    (void)delete_by_name(rig, rig->topic, 5);
    send_change(rig, tier_change_of(TIER_UNDELETE, id));
    sim_run_for(rig->scene.world, 5 * SETTLE_NS);
}

static void a_changed_retention_is_still_a_removal_after_an_undelete(void **state)
{
    struct rig *rig = &((struct site *)*state)->old;

    create_topic(rig, "orders", COPIED);
    sim_run_for(rig->scene.world, 3 * SETTLE_NS);
    shorten_retention(rig);
    delete_and_undelete(rig);
    produce(rig, 0, 7, 0);
    expect_removed_and_restorable(rig, 7);
}

static void a_removal_with_an_open_transaction_outlasts_an_undelete(void **state)
{
    struct rig *rig = orders_with(*state, 7);

    configure(rig, CONFIG_TOPIC, "orders", "remote.backup.retention.ms", "86400000");
    produce(rig, 0, 1, begin_transaction(rig));
    empty_manually(rig);
    delete_and_undelete(rig);
    assert_int_equal(removal_of(rig, "orders", 0).records, 8);
    restore_removal(rig, "orders", 0, "old");
    assert_int_equal(partition_start_offset(leader_of(rig, "old")), 0);
    assert_true(leader_of(rig, "old")->high_watermark >= 8);
}

static void trims_inside_one_batch_are_restored_without_overlap(void **state)
{
    struct rig *rig = orders_with(*state, 7);

    delete_records(rig, 2);
    sim_run_for(rig->scene.world, SETTLE_NS);
    delete_records(rig, 5); /* routine, so only the restore has it backed up */
    sim_run_for(rig->scene.world, SETTLE_NS);
    assert_int_equal(removal_of(rig, "orders", 0).kept_ms, -1);
    restore_removal(rig, "orders", 0, "second");
    restore_removal(rig, "orders", 1, "first");
    expect_log(rig, "first", 3, 0, 2);
    expect_log(rig, "second", 3, 2, 5);
}

/* An application trims what it has processed, twice a minute. */
static void routine_trims_cause_one_backup_an_hour(void **state)
{
    struct site *site = *state;
    struct rig *rig = orders_with(site, 1);

    configure(rig, CONFIG_TOPIC, "orders", "remote.backup.retention.ms", "86400000");
    for (int64_t end = 1; end <= 300; end++) {
        delete_records(rig, end);
        produce(rig, 0, 1, 0);
        sim_run_for(site->world, 30 * NS_PER_SECOND);
    }
    assert_in_range(listed(rig, "orders").count, 4, 5);
    assert_true(partition_log_start_offset(leader_of(rig, "orders")->log) > 200);
}

static void compaction_after_a_change_waits_for_a_backup_on_every_replica(void **state)
{
    struct site *site = *state;
    struct rig *rig = orders_with(site, 7);

    set_store_down(site, true);
    configure(rig, CONFIG_TOPIC, "orders", "segment.ms", "1000");
    configure(rig, CONFIG_TOPIC, "orders", "cleanup.policy", "compact");
    sim_run_for(site->world, 7200 * NS_PER_SECOND);
    for (int32_t i = 0; i < OLD_NODES; i++) {
        assert_int_equal(
            partition_log_compacted_end(
                peek_replica(rig->scene.cluster, CLUSTER_NODE_ID_FIRST + i, id_of(rig, "orders"), 0)->log),
            0);
    }
    set_store_down(site, false);
    sim_run_for(site->world, 400 * NS_PER_SECOND);
    assert_int_equal(partition_log_compacted_end(leader_of(rig, "orders")->log), 7);
    assert_true(string_starts_with(string_of(removal_of(rig, "orders", 0).name), STRING("compaction-")));
    restore_removal(rig, "orders", 0, "old");
    expect_log(rig, "old", 3, 0, 7);
}

static void a_disk_that_needs_the_room_is_compacted_and_says_so(void **state)
{
    struct site *site = *state;
    struct rig *rig = orders_with(site, 7);

    set_store_down(site, true);
    fill_disks(rig, 96);
    sim_run_for(site->world, 5 * SETTLE_NS);
    configure(rig, CONFIG_TOPIC, "orders", "segment.ms", "1000");
    configure(rig, CONFIG_TOPIC, "orders", "cleanup.policy", "compact");
    sim_run_for(site->world, 400 * NS_PER_SECOND);
    assert_int_equal(partition_log_compacted_end(leader_of(rig, "orders")->log), 7);
    assert_true(reports(rig, "removed_without_backup", "removed records of orders-0 (those that compaction "));
}

/* Sixty checks of the retention remove records, in the minute after a change. */
static void continuous_expiry_causes_few_backups(void **state)
{
    struct site *site = *state;
    struct rig *rig = orders_with(site, 1);

    configure(rig, CONFIG_TOPIC, "orders", "segment.ms", "500");
    configure(rig, CONFIG_TOPIC, "orders", "retention.ms", SHORT_RETENTION);
    for (int second = 0; second < 60; second++) {
        produce(rig, 0, 1, 0);
        sim_run_for(site->world, NS_PER_SECOND);
    }
    assert_true(partition_start_offset(leader_of(rig, "orders")) > 20);
    assert_in_range(sim_store_count(site->store, copies_of(rig, "orders", STORE_KIND_MANIFEST).text), 2, 6);
}

static void count_aborted(void *context, int64_t producer_id, int64_t first_offset)
{
    (void)producer_id;
    (void)first_offset;
    ++*(int *)context;
}

static void expect_outcome_of_trimmed_transaction(struct site *site, bool committed)
{
    struct rig *rig = &site->old;
    int aborted = 0;

    create_topic(rig, "orders", COPIED);
    sim_run_for(site->world, SETTLE_NS);
    const int64_t id = begin_transaction(rig);

    produce(rig, 0, 5, id);
    delete_records(rig, 3);
    produce(rig, 0, 4, 0);
    sim_run_for(site->world, SETTLE_NS);
    assert_int_equal(removal_of(rig, "orders", 0).kept_ms, -1);
    ask(rig, to_transaction(), API_END_TXN, 3,
        &(struct end_txn_request){.transactional_id = TRANSACTION, .producer_id = id, .committed = committed},
        end_txn_error);
    restore_removal(rig, "orders", 0, "old");
    expect_log(rig, "old", 3, 0, 4); /* with the marker */
    assert_int_equal(partition_log_aborted(leader_of(rig, "old")->log, 0, 4, count_aborted, &aborted), STATUS_OK);
    assert_int_equal(aborted, committed ? 0 : 1);
}

static void a_transaction_that_commits_after_a_trim_is_restored_as_committed(void **state)
{
    expect_outcome_of_trimmed_transaction(*state, true);
}

static void a_transaction_that_aborts_after_a_trim_is_restored_as_aborted(void **state)
{
    expect_outcome_of_trimmed_transaction(*state, false);
}

static struct chosen_copy chosen_for(const struct rig *rig, const char *topic)
{
    return tier_chosen_copy(image_of(rig), (struct topic_partition){id_of(rig, topic), 0});
}

static void a_periodic_backup_names_its_open_transactions(void **state)
{
    struct site *site = *state;
    struct rig *rig = &site->old;

    create_topic(rig, "orders", NULL);
    const int64_t id = begin_transaction(rig);

    produce(rig, 0, 5, id);
    configure(rig, CONFIG_TOPIC, "orders", COPIED, "true");
    sim_run_for(site->world, 3 * SETTLE_NS);
    restore_newest(rig);
    assert_int_equal(chosen_for(rig, "old").undecided, 1);
    assert_int_equal(chosen_for(rig, "old").producer_ids[0], id);
}

static void list_objects(struct site *site, enum store_kind kind, struct store_inventory *inventory)
{
    assert_int_equal(store_inventory_load(inventory, sim_store_of(site->store, NULL), &(struct store_call){0},
                                          copies_of(&site->old, "orders", kind).text),
                     STATUS_OK);
}

static void a_restore_notices_a_manifest_that_has_vanished(void **state)
{
    struct site *site = *state;
    struct rig *rig = orders_with(site, 3);
    struct store_inventory manifests = {0};

    delete_records(rig, 3);
    sim_run_for(site->world, SETTLE_NS);
    list_objects(site, STORE_KIND_MANIFEST, &manifests);
    assert_int_equal(store_remove(sim_store_of(site->store, NULL), &(struct store_call){0},
                                  manifests.items[manifests.count - 1].name.text),
                     STATUS_OK);
    restore_newest(rig);
    assert_true(chosen_for(rig, "old").skipped);
    store_inventory_deinit(&manifests);
}

static void the_leader_replaces_a_backup_that_a_restore_has_found_damaged(void **state)
{
    struct site *site = *state;
    struct rig *rig = orders_with(site, 7);
    struct store_inventory data = {0};

    configure(rig, CONFIG_TOPIC, "orders", "retention.bytes", "1000000000");
    sim_run_for(site->world, 3 * SETTLE_NS);
    list_objects(site, STORE_KIND_DATA, &data);
    assert_true(sim_store_damage(site->store, data.items[0].name.text, SIM_DAMAGE_FLIPPED, 100));
    start_restore(rig, "orders", listed(rig, "orders").copies[0].written_ms + 1, "first");
    sim_run_for(site->world, 5 * SETTLE_NS);
    assert_true(chosen_for(rig, "first").skipped);
    delete_records(rig, 7);
    sim_run_for(site->world, SETTLE_NS);
    restore_newest(rig);
    expect_log(rig, "old", 3, 0, 7);
    store_inventory_deinit(&data);
}

static void back_up_now(struct rig *rig)
{
    send_change(rig, tier_change_of(TIER_BACKUP, (struct uuid){0}));
    sim_run_for(rig->scene.world, 3 * SETTLE_NS);
}

/* The partition has had no record since that backup. A check that finds the backup whole adds no other. */
static void a_requested_backup_replaces_a_lost_one(void **state)
{
    struct site *site = *state;
    struct rig *rig = orders_with(site, 7);

    back_up_now(rig);
    const struct copy_list before = listed(rig, "orders");

    back_up_now(rig);
    assert_int_equal(before.copies[0].records, 7);
    assert_int_equal(listed(rig, "orders").count, before.count);
    assert_int_equal(listed(rig, "orders").copies[0].written_ms, before.copies[0].written_ms);
    assert_int_equal(store_inventory_erase_folder(sim_store_of(site->store, NULL), &(struct store_call){0},
                                                  copies_of(rig, "orders", STORE_KIND_DATA).text),
                     STATUS_OK);
    back_up_now(rig);
    restore_newest(rig);
    expect_log(rig, "old", 3, 0, 7);
}

/* The newest backup had every record, but the store has lost its objects. */
static struct rig *orders_with_lost_backup(struct site *site)
{
    struct rig *rig = orders_with(site, 7);

    back_up_now(rig);
    assert_int_equal(store_inventory_erase_folder(sim_store_of(site->store, NULL), &(struct store_call){0},
                                                  copies_of(rig, "orders", STORE_KIND_DATA).text),
                     STATUS_OK);
    return rig;
}

static void an_emptying_checks_the_backup_that_has_its_records(void **state)
{
    struct rig *rig = orders_with_lost_backup(*state);

    empty_manually(rig);
    expect_removed_and_restorable(rig, 7);
}

static void a_deletion_checks_the_backup_that_has_its_records(void **state)
{
    struct rig *rig = orders_with_lost_backup(*state);
    const struct uuid id = id_of(rig, "orders");

    assert_true(delete_by_name(rig, rig->topic, 5)->backed_up);
    send_change(rig, tier_change_of(TIER_UNDELETE, id));
    sim_run_for(rig->scene.world, 3 * SETTLE_NS);
    expect_log(rig, "orders", 3, 0, 7);
}

static void a_lost_backup_that_cannot_be_replaced_is_not_offered(void **state)
{
    struct site *site = *state;
    struct rig *rig = orders_with_lost_backup(site);

    sim_store_faults_set(site->store, &(struct sim_store_faults){.full = true});
    back_up_now(rig);
    assert_int_equal(listed(rig, "orders").copies[0].records, 0);
    assert_true(reports(rig, "backup_damaged", "an object of a backup of orders-0 "));
}

static void a_removal_that_a_restore_has_found_damaged_is_not_offered(void **state)
{
    struct site *site = *state;
    struct rig *rig = orders_with(site, 7);
    struct store_inventory data = {0};

    configure(rig, CONFIG_TOPIC, "orders", "remote.backup.retention.ms", "86400000");
    empty_manually(rig);
    sim_run_for(site->world, SETTLE_NS);
    list_objects(site, STORE_KIND_DATA, &data);
    assert_true(sim_store_damage(site->store, data.items[0].name.text, SIM_DAMAGE_FLIPPED, 100));
    restore_removal(rig, "orders", 0, "old");
    back_up_now(rig);
    assert_int_equal(removal_of(rig, "orders", 0).lost, 7);
    store_inventory_deinit(&data);
}

static void a_restored_topic_is_not_compacted(void **state)
{
    struct rig *rig = orders_with(*state, 1);

    configure(rig, CONFIG_TOPIC, "orders", "cleanup.policy", "compact");
    restore_newest(rig);
    assert_true(string_is(image_config(image_of(rig), CONFIG_TOPIC, STRING("old"), STRING("min.compaction.lag.ms")),
                          "9223372036854775807"));
}

static void an_undelete_shortens_the_life_of_no_backup(void **state)
{
    struct site *site = *state;
    struct rig *rig = orders_with(site, 7);
    const struct uuid id = id_of(rig, "orders");

    configure(rig, CONFIG_TOPIC, "orders", "remote.backup.retention.ms", "86400000");
    configure(rig, CONFIG_TOPIC, "orders", "remote.undelete.ms", "15000");
    delete_records(rig, 7);
    sim_run_for(site->world, SETTLE_NS);
    const int64_t before_ms = listed(rig, "orders").copies[0].written_ms + 1;

    (void)delete_by_name(rig, rig->topic, 5);
    send_change(rig, tier_change_of(TIER_UNDELETE, id));
    sim_run_for(site->world, 20 * SETTLE_NS);
    assert_true(tier_kept_copies_expiry(image_of(rig), id_of(rig, "orders")) > before_ms + 86400000);
    restore_removal(rig, "orders", 0, "old");
    expect_log(rig, "old", 3, 0, 7);
}

static void a_damaged_data_object_gives_the_previous_backup(void **state)
{
    struct site *site = *state;
    struct rig *rig = orders_with(site, 3);
    struct store_inventory before = {0};
    struct store_inventory after = {0};

    back_up_now(rig);
    list_objects(site, STORE_KIND_DATA, &before);
    produce(rig, 0, 4, 0);
    back_up_now(rig);
    list_objects(site, STORE_KIND_DATA, &after);
    assert_true(before.count == 1 && after.count == 2);
    const bool first_is_old = strcmp(after.items[0].name.text, before.items[0].name.text) == 0;

    assert_true(sim_store_damage(site->store, after.items[first_is_old ? 1 : 0].name.text, SIM_DAMAGE_FLIPPED, 100));
    restore_newest(rig);
    expect_log(rig, "old", 3, 0, 3);
    assert_true(chosen_for(rig, "old").skipped);
    assert_true(reports(rig, "backup_damaged", "an object of a backup of orders-0 "));
    store_inventory_deinit(&before);
    store_inventory_deinit(&after);
}

static struct kafka_call waiting_deletion;

static void ignore_response(struct kafka_call *call)
{
    (void)call;
}

static void start_waiting_deletion(struct rig *rig)
{
    static struct string names[] = {{"orders", 6}, {"prices", 6}};
    static const struct delete_topics_request request = {
        .topic_names = names, .topic_names_count = ARRAY_COUNT(names), .timeout_ms = PATIENCE_MS};

    waiting_deletion = (struct kafka_call){.route = to_any_node(), .key = API_DELETE_TOPICS, .version_max = 5,
                                           .request = &request, .timeout_ms = PATIENCE_MS, .done = ignore_response};
    kafka_call_start(&rig->client, &waiting_deletion);
    finish_job(rig);
}

static void slow_store_down(struct site *site, uint64_t delay_ns)
{
    sim_store_faults_set(site->store, &(struct sim_store_faults){.slow_per_million = 1000000, .slow_ns = delay_ns});
}

/* The second client is another process, since one connection keeps its requests in order. */
static void a_waiting_deletion_spares_a_new_topic_of_the_same_name(void **state)
{
    struct site *site = *state;
    struct rig *rig = orders_with(site, 7);
    static struct rig other; /* the world outlives this function */

    other.scene = rig->scene;
    add_client(&other, "other");
    create_topic(&other, "prices", NULL);
    slow_store_down(site, 3 * NS_PER_SECOND);
    run(rig, start_waiting_deletion);
    sim_run_for(site->world, 100 * NS_PER_MS);
    (void)delete_by_name(&other, other.topic, 5);
    create_topic(&other, "prices", NULL);
    assert_non_null(image_topic_by_name(image_of(rig), STRING("orders")));
    sim_run_for(site->world, 10 * SETTLE_NS);
    assert_null(image_topic_by_name(image_of(rig), STRING("orders")));
    assert_non_null(image_topic_by_name(image_of(rig), STRING("prices")));
}

/* Makes one attempt, and returns whether it has succeeded. */
static bool try_call(struct rig *rig, struct kafka_call call)
{
    call.timeout_ms = PATIENCE_MS;
    call.done = call_done;
    call.context = rig;
    rig->next = call;
    run(rig, start_call);
    return rig->call.status == STATUS_OK && rig->call.error == ERROR_NONE;
}

static bool try_write(struct rig *rig)
{
    const struct space batch = batch_make(&(struct batch_recipe){.records = 1, .timestamp = RECORD_TIME_MS});
    struct produce_request_topic_data_partition_data row = {.records = {.data = batch.data, .size = batch.size}};
    struct produce_request_topic_data topic = {.name = rig->topic, .partition_data = &row, .partition_data_count = 1};
    const struct produce_request request = {
        .acks = -1, .timeout_ms = 5000, .topic_data = &topic, .topic_data_count = 1};
    const bool written = try_call(rig, (struct kafka_call){.route = {.kind = KAFKA_TO_LEADER, .name = rig->topic},
                                                           .key = API_PRODUCE, .version_max = 9, .request = &request,
                                                           .error_of = produce_error});

    memory_free(batch.data);
    return written;
}

static void check_deletion_under_writes(struct site *site, const char *setting)
{
    struct rig *rig = &site->old;
    static struct rig writer; /* the world outlives this function */
    int64_t acknowledged = 0;

    create_topic(rig, "prices", NULL);
    create_topic(rig, "orders", setting);
    sim_run_for(site->world, 3 * SETTLE_NS);
    const struct uuid id = id_of(rig, "orders");

    writer = (struct rig){.scene = rig->scene, .topic = rig->topic};
    add_client(&writer, "writer");
    acknowledged += try_write(&writer);
    slow_store_down(site, 300 * NS_PER_MS);
    run(rig, start_waiting_deletion);
    while (image_topic_by_name(image_of(rig), STRING("orders")) != NULL) {
        acknowledged += try_write(&writer);
        sim_run_for(site->world, NS_PER_MS);
    }
    sim_store_faults_set(site->store, &(struct sim_store_faults){0});
    send_change(rig, tier_change_of(TIER_UNDELETE, id));
    sim_run_for(site->world, 10 * SETTLE_NS);
    assert_int_equal(leader_of(rig, "orders")->high_watermark, acknowledged);
}

static void an_undelete_has_the_records_that_were_acknowledged_during_the_deletion(void **state)
{
    check_deletion_under_writes(*state, COPIED);
}

static void an_undelete_of_a_tiered_topic_has_them_too(void **state)
{
    check_deletion_under_writes(*state, TIERED);
}

static bool try_deletion(struct rig *rig)
{
    const struct delete_topics_request request = {
        .topic_names = &rig->topic, .topic_names_count = 1, .timeout_ms = PATIENCE_MS};

    return try_call(rig, (struct kafka_call){.route = to_any_node(), .key = API_DELETE_TOPICS, .version_max = 5,
                                             .request = &request, .error_of = delete_topics_error});
}

static void writes_resume_after_a_deletion_that_has_failed(void **state)
{
    struct site *site = *state;
    struct rig *rig = orders_with(site, 7);

    slow_store_down(site, 60 * NS_PER_SECOND);
    assert_false(try_deletion(rig));
    assert_false(try_write(rig));
    assert_int_equal(rig->call.error, ERROR_NOT_ENOUGH_REPLICAS);
    sim_run_for(site->world, DELETION_PAUSE_MS * NS_PER_MS);
    assert_true(try_write(rig));

    set_store_down(site, true);
    sim_run_for(site->world, 30 * SETTLE_NS);
    assert_false(try_deletion(rig));
    sim_run_for(site->world, SETTLE_NS);
    assert_true(try_write(rig));
}

/* The backup has seven records, and after an unclean election the log has only the first four. */
static struct rig *orders_behind_their_backup(struct site *site)
{
    struct rig *rig = orders_with(site, 4);
    const unsigned behind = leave_follower_behind(rig);

    send_change(rig, tier_change_of(TIER_BACKUP, UUID_ZERO));
    sim_run_for(site->world, 10 * SETTLE_NS);
    assert_int_equal(listed(rig, "orders").end_offset, 7);
    for (unsigned i = 1; i < OLD_NODES; i++) {
        sim_process_crash(cluster_node(rig->scene.cluster, (behind + i) % OLD_NODES), SIM_KILL);
        sim_disk_replace(cluster_node(rig->scene.cluster, (behind + i) % OLD_NODES));
    }
    for (unsigned i = 0; i < OLD_NODES; i++) {
        sim_process_start(cluster_node(rig->scene.cluster, (behind + i) % OLD_NODES));
        sim_run_for(site->world, 100 * SETTLE_NS);
    }
    expect_log(rig, "orders", 3, 0, 4);
    return rig;
}

static void an_undelete_brings_back_what_a_log_has_lost(void **state)
{
    struct rig *rig = orders_behind_their_backup(*state);
    const struct uuid id = id_of(rig, "orders");

    assert_true(try_deletion(rig));
    send_change(rig, tier_change_of(TIER_UNDELETE, id));
    sim_run_for(rig->scene.world, 3 * SETTLE_NS);
    expect_log(rig, "orders", 3, 0, 7);
}

static void records_that_follow_a_loss_are_not_deleted_without_a_backup(void **state)
{
    struct rig *rig = orders_behind_their_backup(*state);

    produce(rig, 0, 2, 0);
    assert_false(try_deletion(rig));
    assert_int_equal(rig->call.error, ERROR_KAFKA_STORAGE_ERROR);
    sim_run_for(rig->scene.world, SETTLE_NS);
    expect_log(rig, "orders", 3, 0, 6);
}

static void a_restore_spares_the_disks_and_is_no_outage(void **state)
{
    struct site *site = *state;
    struct rig *rig = orders_with(site, 20000);
    struct tier_change change = tier_change_of(TIER_RESTORE, id_of(rig, "orders"));
    struct incremental_alter_configs_request request;

    back_up_now(rig);
    fill_disks(rig, 100);
    sim_run_for(site->world, 10 * SETTLE_NS);
    change.before_ms = listed(rig, "orders").copies[0].written_ms + 1;
    change.new_name = STRING("old");
    tier_change_request(&request, &change);
    assert_int_not_equal(
        tier_change_error(ask(rig, to_any_node(), API_INCREMENTAL_ALTER_CONFIGS, TIER_REQUEST_VERSION, &request, NULL)),
        ERROR_NONE);
    assert_null(image_topic_by_name(image_of(rig), STRING("old")));

    change.skip_space_check = true;
    send_change(rig, change);
    sim_run_for(site->world, 10 * SETTLE_NS);
    assert_int_equal(leader_id(rig, "old"), -1);
    assert_null(reported_problem(rig, to_any_node(), "partition_offline").data);
    fill_disks(rig, 0);
    sim_run_for(site->world, 3 * SETTLE_NS);
    expect_log(rig, "old", 3, 0, 20000);
}

#define TEST(name) cmocka_unit_test_setup_teardown(name, setup_hourly, teardown)

int main(void)
{
    const struct CMUnitTest tests[] = {
        TEST(a_changed_retention_of_the_topic_waits_for_a_backup),
        TEST(restored_records_stay_for_a_whole_retention),
        TEST(a_changed_retention_of_the_cluster_waits_for_a_backup),
        TEST(a_restart_hides_no_changed_retention),
        TEST(nothing_expires_before_the_first_backup),
        TEST(a_changed_retention_outlasts_restarts_and_an_outage_of_the_store),
        TEST(an_emptying_outlasts_restarts_and_an_outage_of_the_store),
        cmocka_unit_test_setup_teardown(a_disk_that_needs_the_room_gives_up_removed_records_and_says_so, setup_watched,
                                        teardown),
        TEST(turning_backups_off_releases_removed_records),
        cmocka_unit_test_setup_teardown(a_disk_that_needs_the_room_has_a_routine_removal_backed_up, setup_watched,
                                        teardown),
        TEST(the_trims_of_a_repartition_topic_are_ordinary_expiry),
        TEST(a_removal_has_no_records_that_reuse_its_offsets),
        TEST(a_retention_that_changes_before_the_first_backup_is_a_removal),
        TEST(a_changed_retention_is_still_a_removal_after_an_undelete),
        TEST(a_removal_with_an_open_transaction_outlasts_an_undelete),
        TEST(a_removal_that_a_restore_has_found_damaged_is_not_offered),
        TEST(trims_inside_one_batch_are_restored_without_overlap),
        TEST(routine_trims_cause_one_backup_an_hour),
        TEST(compaction_after_a_change_waits_for_a_backup_on_every_replica),
        cmocka_unit_test_setup_teardown(a_disk_that_needs_the_room_is_compacted_and_says_so, setup_watched, teardown),
        TEST(continuous_expiry_causes_few_backups),
        TEST(a_transaction_that_commits_after_a_trim_is_restored_as_committed),
        TEST(a_transaction_that_aborts_after_a_trim_is_restored_as_aborted),
        TEST(a_periodic_backup_names_its_open_transactions),
        TEST(a_restore_notices_a_manifest_that_has_vanished),
        TEST(the_leader_replaces_a_backup_that_a_restore_has_found_damaged),
        TEST(a_requested_backup_replaces_a_lost_one),
        TEST(an_emptying_checks_the_backup_that_has_its_records),
        TEST(a_deletion_checks_the_backup_that_has_its_records),
        TEST(a_lost_backup_that_cannot_be_replaced_is_not_offered),
        TEST(a_restored_topic_is_not_compacted),
        TEST(an_undelete_shortens_the_life_of_no_backup),
        TEST(a_damaged_data_object_gives_the_previous_backup),
        TEST(a_waiting_deletion_spares_a_new_topic_of_the_same_name),
        TEST(an_undelete_has_the_records_that_were_acknowledged_during_the_deletion),
        TEST(an_undelete_of_a_tiered_topic_has_them_too),
        TEST(writes_resume_after_a_deletion_that_has_failed),
        TEST(an_undelete_brings_back_what_a_log_has_lost),
        TEST(records_that_follow_a_loss_are_not_deleted_without_a_backup),
        TEST(a_restore_spares_the_disks_and_is_no_outage),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}

/* What a mistake removes between two periodic backups, which are an hour apart here, can be restored. */
#include "common/tier/backup_state.h"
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
    assert_int_equal(partition_start_offset(leader_of(rig, "orders")), records);
    assert_int_equal(listed(rig, "orders").copies[0].records, records);
    restore_newest(rig);
    expect_log(rig, "old", 3, 0, records);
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
    for (unsigned i = 0; i < OLD_NODES; i++) {
        sim_process_crash(cluster_node(rig->scene.cluster, i), SIM_KILL);
        sim_process_start(cluster_node(rig->scene.cluster, i));
    }
    await_service(rig);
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

static void a_store_that_is_down_only_delays_a_changed_retention(void **state)
{
    struct site *site = *state;
    struct rig *rig = orders_with(site, 7);

    sim_store_faults_set(site->store, &(struct sim_store_faults){.down = true});
    configure(rig, CONFIG_TOPIC, "orders", "retention.ms", SHORT_RETENTION);
    sim_run_for(site->world, 60 * NS_PER_SECOND);
    assert_int_equal(partition_start_offset(leader_of(rig, "orders")), 0);
    sim_run_for(site->world, 120 * NS_PER_SECOND);
    assert_int_equal(partition_start_offset(leader_of(rig, "orders")), 7);
}

/* The store is slow, so that the retention is checked while the copy is made. */
static void one_backup_has_all_records_of_a_changed_retention(void **state)
{
    struct site *site = *state;
    struct rig *rig = &site->old;

    create_topic(rig, "orders", COPIED);
    configure(rig, CONFIG_TOPIC, "orders", "segment.ms", "1000");
    produce(rig, 0, 5, 0);
    sim_run_for(site->world, 3 * SETTLE_NS);
    produce(rig, 0, 2, 0);
    sim_store_faults_set(site->store, &(struct sim_store_faults){.refuse_per_million = 300000,
                                                                 .slow_per_million = 1000000,
                                                                 .slow_ns = 4 * NS_PER_SECOND});
    configure(rig, CONFIG_TOPIC, "orders", "retention.ms", SHORT_RETENTION);
    for (int i = 0; listed(rig, "orders").copies[0].records < 7; i++) {
        assert_true(i < 1000);
        assert_int_not_equal(partition_start_offset(leader_of(rig, "orders")), 5);
        sim_run_for(site->world, 100 * NS_PER_MS);
    }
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

/* The leader of another partition may be in a rolling restart, and make its first backup half a minute later. */
static void expect_newest_backup_stays(struct rig *rig, int64_t records)
{
    configure(rig, CONFIG_TOPIC, "orders", "segment.ms", "500");
    for (int second = 0; second < 30; second++) {
        produce(rig, 0, 1, 0);
        sim_run_for(rig->scene.world, NS_PER_SECOND);
    }
    assert_true(partition_start_offset(leader_of(rig, "orders")) >= records);
    assert_true(listed(rig, "orders").copies[0].records >= records);
}

static void the_backup_before_a_changed_retention_stays_the_newest(void **state)
{
    struct rig *rig = orders_with(*state, 100);

    configure(rig, CONFIG_TOPIC, "orders", "retention.ms", SHORT_RETENTION);
    expect_newest_backup_stays(rig, 100);
}

/* The log is unchanged at the change, so the backup that it has already stands for the first one. */
static void a_backup_that_a_changed_retention_reuses_stays_the_newest_too(void **state)
{
    struct site *site = *state;
    struct rig *rig = orders_with(site, 100);

    configure(rig, CONFIG_TOPIC, "orders", "retention.bytes", "1000000000");
    sim_run_for(site->world, 60 * NS_PER_SECOND);
    configure(rig, CONFIG_TOPIC, "orders", "retention.ms", SHORT_RETENTION);
    sim_run_for(site->world, SETTLE_NS);
    expect_newest_backup_stays(rig, 100);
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
    delete_records(rig, 5);
    sim_run_for(site->world, SETTLE_NS);
    assert_int_equal(listed(rig, "orders").copies[0].undecided, 1);
    ask(rig, to_transaction(), API_END_TXN, 3,
        &(struct end_txn_request){.transactional_id = TRANSACTION, .producer_id = id, .committed = committed},
        end_txn_error);
    sim_run_for(site->world, 3 * SETTLE_NS);
    assert_int_equal(listed(rig, "orders").copies[0].undecided, 0);
    restore_newest(rig);
    expect_log(rig, "old", 3, 0, 6);
    assert_int_equal(partition_log_aborted(leader_of(rig, "old")->log, 0, 6, count_aborted, &aborted), STATUS_OK);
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
    assert_int_equal(listed(rig, "orders").copies[0].undecided, 0); /* no restore waits for it */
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

/* The newest backup has every record, and the store has gone down since. */
static struct rig *backed_up_orders_without_store(struct site *site)
{
    struct rig *rig = orders_with(site, 7);

    back_up_now(rig);
    sim_store_faults_set(site->store, &(struct sim_store_faults){.down = true});
    return rig;
}

static void emptying_a_backed_up_topic_needs_no_store(void **state)
{
    struct site *site = *state;
    struct rig *rig = backed_up_orders_without_store(site);
    const uint64_t begun_ns = sim_now_ns(site->world);

    empty_manually(rig);
    assert_null(last_trim(rig)->backup_gap.data);
    assert_int_equal(last_trim(rig)->copied_ms, listed(rig, "orders").copies[0].written_ms);
    assert_true(sim_now_ns(site->world) - begun_ns < NS_PER_SECOND);
}

static void deleting_a_backed_up_topic_needs_no_store(void **state)
{
    struct rig *rig = backed_up_orders_without_store(*state);

    assert_true(delete_by_name(rig, rig->topic, 5)->backed_up);
}

/* The next periodic backup would be the one that checks the store, which a deletion does not wait for. */
static void deleting_a_long_idle_topic_needs_no_store(void **state)
{
    struct site *site = *state;
    struct rig *rig = orders_with(site, 7);

    back_up_now(rig);
    sim_run_for(site->world, 5 * 3660 * NS_PER_SECOND);
    sim_store_faults_set(site->store, &(struct sim_store_faults){.down = true});
    assert_true(delete_by_name(rig, rig->topic, 5)->backed_up);
}

/* The leader has found that its newest backup is lost, and the store has no space for another. */
static struct rig *orders_with_lost_backup(struct site *site)
{
    struct rig *rig = orders_with(site, 7);

    back_up_now(rig);
    assert_int_equal(store_inventory_erase_folder(sim_store_of(site->store, NULL), &(struct store_call){0},
                                                  copies_of(rig, "orders", STORE_KIND_DATA).text),
                     STATUS_OK);
    sim_store_faults_set(site->store, &(struct sim_store_faults){.full = true});
    back_up_now(rig);
    return rig;
}

static void a_trim_does_not_trust_a_backup_that_is_known_to_be_lost(void **state)
{
    struct rig *rig = orders_with_lost_backup(*state);

    empty_manually(rig);
    assert_non_null(last_trim(rig)->backup_gap.data);
}

static void a_changed_retention_of_a_backed_up_topic_needs_no_store(void **state)
{
    struct rig *rig = backed_up_orders_without_store(*state);

    configure(rig, CONFIG_TOPIC, "orders", "retention.ms", SHORT_RETENTION);
    sim_run_for(rig->scene.world, 5 * SETTLE_NS);
    assert_int_equal(partition_start_offset(leader_of(rig, "orders")), 7);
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
    const int64_t before_ms = listed(rig, "orders").copies[0].written_ms + 1;

    sim_run_for(site->world, SETTLE_NS);
    (void)delete_by_name(rig, rig->topic, 5);
    send_change(rig, tier_change_of(TIER_UNDELETE, id));
    sim_run_for(site->world, 20 * SETTLE_NS);
    assert_true(tier_kept_copies_expiry(image_of(rig), id_of(rig, "orders")) > before_ms + 86400000);
}

static void a_damaged_data_object_gives_the_previous_backup(void **state)
{
    struct site *site = *state;
    struct rig *rig = orders_with(site, 3);
    struct store_inventory before = {0};
    struct store_inventory after = {0};

    delete_records(rig, 1);
    list_objects(site, STORE_KIND_DATA, &before);
    sim_run_for(site->world, SETTLE_NS);
    produce(rig, 0, 4, 0);
    delete_records(rig, 7);
    sim_run_for(site->world, SETTLE_NS);
    list_objects(site, STORE_KIND_DATA, &after);
    assert_true(before.count == 1 && after.count == 2);
    const bool first_is_old = strcmp(after.items[0].name.text, before.items[0].name.text) == 0;

    assert_true(sim_store_damage(site->store, after.items[first_is_old ? 1 : 0].name.text, SIM_DAMAGE_FLIPPED, 100));
    restore_newest(rig);
    expect_log(rig, "old", 3, 0, 3);
    assert_true(chosen_for(rig, "old").skipped);
    bool reported = false;

    for (int32_t i = 0; i < OLD_NODES; i++) {
        reachable_node = kafka_server_of(&rig->client, CLUSTER_NODE_ID_FIRST + i, false);
        assert_non_null(reachable_node);
        reported |= reports(rig, "backup_damaged", "an object of a backup of old-0 ");
    }
    reachable_node = NULL;
    assert_true(reported);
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

/* The second client is another process, since one connection keeps its requests in order. */
static void a_waiting_deletion_spares_a_new_topic_of_the_same_name(void **state)
{
    struct site *site = *state;
    struct rig *rig = orders_with(site, 7);
    static struct rig other; /* the world outlives this function */

    other.scene = rig->scene;
    add_client(&other, "other");
    create_topic(&other, "prices", NULL);
    sim_store_faults_set(site->store, &(struct sim_store_faults){.slow_per_million = 1000000,
                                                                 .slow_ns = 3 * NS_PER_SECOND});
    run(rig, start_waiting_deletion);
    sim_run_for(site->world, 100 * NS_PER_MS);
    (void)delete_by_name(&other, other.topic, 5);
    create_topic(&other, "prices", NULL);
    assert_non_null(image_topic_by_name(image_of(rig), STRING("orders")));
    sim_run_for(site->world, 10 * SETTLE_NS);
    assert_null(image_topic_by_name(image_of(rig), STRING("orders")));
    assert_non_null(image_topic_by_name(image_of(rig), STRING("prices")));
}

static void fill_disks(struct rig *rig, uint64_t percent)
{
    for (unsigned i = 0; i < OLD_NODES; i++) {
        sim_disk_volume(cluster_node(rig->scene.cluster, i), "/data", VOLUME_BYTES, VOLUME_BYTES / 100 * percent);
    }
}

static void a_restore_spares_the_disks_and_is_no_outage(void **state)
{
    struct site *site = *state;
    struct rig *rig = orders_with(site, 20000);
    struct tier_change change = tier_change_of(TIER_RESTORE, id_of(rig, "orders"));
    struct incremental_alter_configs_request request;

    delete_records(rig, 20000);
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
        TEST(a_store_that_is_down_only_delays_a_changed_retention),
        TEST(continuous_expiry_causes_few_backups),
        TEST(the_backup_before_a_changed_retention_stays_the_newest),
        TEST(a_backup_that_a_changed_retention_reuses_stays_the_newest_too),
        TEST(a_transaction_that_commits_after_a_trim_is_restored_as_committed),
        TEST(a_transaction_that_aborts_after_a_trim_is_restored_as_aborted),
        TEST(one_backup_has_all_records_of_a_changed_retention),
        TEST(a_periodic_backup_names_its_open_transactions),
        TEST(a_restore_notices_a_manifest_that_has_vanished),
        TEST(the_leader_replaces_a_backup_that_a_restore_has_found_damaged),
        TEST(a_requested_backup_replaces_a_lost_one),
        TEST(emptying_a_backed_up_topic_needs_no_store),
        TEST(deleting_a_backed_up_topic_needs_no_store),
        TEST(deleting_a_long_idle_topic_needs_no_store),
        TEST(a_trim_does_not_trust_a_backup_that_is_known_to_be_lost),
        TEST(a_changed_retention_of_a_backed_up_topic_needs_no_store),
        TEST(a_restored_topic_is_not_compacted),
        TEST(an_undelete_shortens_the_life_of_no_backup),
        TEST(a_damaged_data_object_gives_the_previous_backup),
        TEST(a_waiting_deletion_spares_a_new_topic_of_the_same_name),
        TEST(a_restore_spares_the_disks_and_is_no_outage),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}

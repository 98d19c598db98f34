/* Backups before deletions, and the retention and restore of earlier copies. One second stands for an hour. */
#include "common/tier/backup_state.h"
#include "tests/sim/tests/store/store_rig.h"

#define RETENTION "remote.backup.retention.ms"
#define HOURS_PER_DAY 24

static size_t manifests(const struct site *site, const char *topic)
{
    return sim_store_count(site->store, copies_of(&site->old, topic, STORE_KIND_MANIFEST).text);
}

static uint64_t stored_bytes(const struct site *site, const char *topic, enum store_kind kind)
{
    struct store_inventory inventory = {0};
    uint64_t bytes = 0;

    assert_int_equal(store_inventory_load(&inventory, sim_store_of(site->store, NULL), &(struct store_call){0},
                                          copies_of(&site->old, topic, kind).text),
                     STATUS_OK);
    for (size_t i = 0; i < inventory.count; i++) {
        bytes += inventory.items[i].size;
    }
    store_inventory_deinit(&inventory);
    return bytes;
}

/* Writes for so many hours, and returns when the last records are copied. */
static void grow(struct rig *rig, int hours, int32_t records)
{
    for (int hour = 0; hour < hours; hour++) {
        produce(rig, 0, records, 0);
        sim_run_for(rig->scene.world, 1300 * NS_PER_MS);
    }
}

static void a_day_of_copies_takes_little_more_than_the_topic(void **state)
{
    struct site *site = *state;
    struct rig *rig = &site->old;

    create_topic(rig, "orders", COPIED);
    configure(rig, CONFIG_TOPIC, "orders", RETENTION, "86400000");
    grow(rig, HOURS_PER_DAY / 2, 5000);
    struct sim_process *leader =
        cluster_node(rig->scene.cluster, (unsigned)(leader_of(rig, "orders")->role.leader_id - CLUSTER_NODE_ID_FIRST));

    sim_process_crash(leader, SIM_KILL);
    sim_process_start(leader);
    await_service(rig);
    grow(rig, HOURS_PER_DAY / 2, 5000);
    const uint64_t size = partition_log_size(leader_of(rig, "orders")->log);
    const uint64_t stored =
        stored_bytes(site, "orders", STORE_KIND_DATA) + stored_bytes(site, "orders", STORE_KIND_MANIFEST);

    print_message("%zu copies of %llu bytes take %llu\n", manifests(site, "orders"), (unsigned long long)size,
                  (unsigned long long)stored);
    assert_true(manifests(site, "orders") >= HOURS_PER_DAY);
    assert_in_range(stored, size, size * 12 / 10);
}

static void copies_go_when_their_successors_have_expired(void **state)
{
    struct site *site = *state;
    struct rig *rig = &site->old;

    create_topic(rig, "orders", COPIED);
    configure(rig, CONFIG_TOPIC, "orders", RETENTION, "6000");
    grow(rig, 16, 1);
    const struct copy_list list = listed(rig, "orders");

    assert_int_equal(manifests(site, "orders"), list.count);
    /* Every moment of the retention can be restored. The controller's clock is known to within its interval. */
    assert_in_range(list.copies[0].written_ms - list.oldest_ms, 6000, 6000 + 3000);

    configure(rig, CONFIG_TOPIC, "orders", RETENTION, "0");
    grow(rig, 1, 1);
    assert_in_range(manifests(site, "orders"), 2, 3); /* each stays for an interval after the next one */
}

static void a_clock_that_jumps_removes_no_copy(void **state)
{
    struct site *site = *state;
    struct rig *rig = &site->old;

    create_topic(rig, "orders", COPIED);
    configure(rig, CONFIG_TOPIC, "orders", RETENTION, "60000");
    grow(rig, 4, 1);
    const int64_t oldest_ms = listed(rig, "orders").oldest_ms;

    for (unsigned i = 0; i < OLD_NODES; i++) {
        sim_clock_jump(cluster_node(rig->scene.cluster, i), 3600000);
    }
    grow(rig, 3, 1);
    assert_int_equal(listed(rig, "orders").oldest_ms, oldest_ms);
}

static void a_restore_keeps_its_copy_and_outlasts_a_mistyped_retention(void **state)
{
    struct site *site = *state;
    struct rig *rig = &site->old;
    struct sim_process *slow = cluster_node(rig->scene.cluster, 0);

    create_topic(rig, "orders", COPIED);
    grow(rig, 1, 5);
    delete_records(rig, 2); /* in the middle of a batch */
    grow(rig, 1, 4);
    const int64_t before_ms = listed(rig, "orders").copies[0].written_ms + 1;

    if (leader_of(rig, "orders")->role.leader_id == CLUSTER_NODE_ID_FIRST) {
        slow = cluster_node(rig->scene.cluster, 1);
    }
    sim_store_faults_set(site->store, &(struct sim_store_faults){.cut_off = slow});
    configure(rig, CONFIG_TOPIC, "orders", "retention.ms", "1");
    start_restore(rig, "orders", before_ms, "old");
    grow(rig, 5, 1);
    assert_true(manifests(site, "orders") > 2);

    sim_store_faults_set(site->store, &(struct sim_store_faults){0});
    sim_run_for(site->world, 400 * NS_PER_SECOND); /* beyond a check of the retention */
    expect_log(rig, "old", 3, 2, 9);
    assert_int_equal(manifests(site, "orders"), 2);
}

/* Version 1 has no room for fields of our own. */
static void an_old_client_deletes_a_tiered_topic_with_a_lag(void **state)
{
    struct site *site = *state;
    struct rig *rig = &site->old;

    create_topic(rig, "events", TIERED);
    configure(rig, CONFIG_TOPIC, "events", "remote.copy.lag.ms", "4000000000000"); /* the records are from 1970 */
    sim_run_for(site->world, SETTLE_NS);
    const struct uuid id = id_of(rig, "events");

    produce(rig, 0, 7, 0);
    (void)delete_by_name(rig, rig->topic, 1);
    assert_true(uuid_is_zero(tier_backup_requested_at(image_of(rig), 0)));
    send_change(rig, tier_change_of(TIER_UNDELETE, id));
    sim_run_for(site->world, SETTLE_NS);
    assert_int_equal(peek_high_watermark(rig->scene.cluster, id_of(rig, "events"), 0), 7);
}

static void a_tiered_topic_is_not_deleted_while_a_transaction_holds_records_back(void **state)
{
    struct site *site = *state;
    struct rig *rig = &site->old;
    struct string name = STRING("events");
    const struct delete_topics_request request = {.topic_names = &name, .topic_names_count = 1, .timeout_ms = 1000};

    create_topic(rig, "events", TIERED);
    const int64_t id = begin_transaction(rig);

    produce(rig, 0, 1, id);
    produce(rig, 0, 3, 0);
    assert_int_equal(delete_topics_error(ask(rig, to_any_node(), API_DELETE_TOPICS, 5, &request, NULL)),
                     ERROR_KAFKA_STORAGE_ERROR);
    sim_run_for(site->world, 100 * NS_PER_SECOND); /* the transaction times out */
    assert_true(delete_by_name(rig, name, 5)->backed_up);
}

static void a_store_that_is_down_or_full_delays_no_trim_and_fails_a_deletion(void **state)
{
    struct site *site = *state;
    struct rig *rig = &site->old;
    const struct sim_store_faults faults[] = {{.down = true}, {.full = true}};
    struct string name = STRING("orders");
    const struct delete_topics_request request = {.topic_names = &name, .topic_names_count = 1, .timeout_ms = 1000};

    for (size_t i = 0; i < ARRAY_COUNT(faults); i++) {
        create_topic(rig, "orders", COPIED);
        grow(rig, 1, 1);
        sim_store_faults_set(site->store, &faults[i]);
        produce(rig, 0, 3, 0);
        const uint64_t begun_ns = sim_now_ns(site->world);

        delete_records(rig, 2);
        assert_true(last_trim(rig)->low_watermark == 2 && sim_now_ns(site->world) - begun_ns < NS_PER_SECOND);
        assert_int_equal(delete_topics_error(ask(rig, to_any_node(), API_DELETE_TOPICS, 5, &request, NULL)),
                         ERROR_KAFKA_STORAGE_ERROR);
        sim_store_faults_set(site->store, &(struct sim_store_faults){0});
        sim_run_for(site->world, 20 * SETTLE_NS);
        expect_log(rig, "orders", 3, 2, 4);
        assert_true(delete_by_name(rig, rig->topic, 5)->backed_up);
    }
}

static void the_copies_of_frequent_manual_trims_are_pruned(void **state)
{
    struct site *site = *state;
    struct rig *rig = &site->old;

    create_topic(rig, "orders", COPIED);
    grow(rig, 1, 1);
    for (int i = 0; i < 40; i++) {
        produce(rig, 0, 1, 0);
        empty_manually(rig);
        sim_run_for(site->world, 300 * NS_PER_MS);
    }
    assert_in_range(manifests(site, "orders"), 2, 15);
}

static void an_emptying_can_be_undone_while_its_backup_is_retained(void **state)
{
    struct site *site = *state;
    struct rig *rig = &site->old;

    create_topic(rig, "orders", COPIED);
    configure(rig, CONFIG_TOPIC, "orders", RETENTION, "24000");
    grow(rig, 2, 5);
    empty_manually(rig);
    sim_run_for(site->world, 23 * NS_PER_SECOND);
    restore_removal(rig, "orders", 0, "old");
    expect_log(rig, "old", 3, 0, 10);
    sim_run_for(site->world, 60 * NS_PER_SECOND);
    assert_int_equal(stored_bytes(site, "orders", STORE_KIND_DATA), 0);
}

static void a_removal_is_listed_however_many_backups_follow_it(void **state)
{
    struct rig *rig = &((struct site *)*state)->old;

    create_topic(rig, "orders", COPIED);
    configure(rig, CONFIG_TOPIC, "orders", RETENTION, "86400000");
    for (int i = 0; i < 2 * COPY_LIST_MAX; i++) {
        produce(rig, 0, 3, 0);
        empty_manually(rig);
        sim_run_for(rig->scene.world, 1300 * NS_PER_MS);
    }
    restore_removal(rig, "orders", (2 * COPY_LIST_MAX) - 2, "old");
    expect_log(rig, "old", 3, 3, 6);
}

static void records_after_an_emptying_are_copied_in_time(void **state)
{
    struct site *site = *state;
    struct rig *rig = &site->old;

    create_topic(rig, "orders", COPIED);
    grow(rig, 2, 5);
    empty_manually(rig);
    grow(rig, 2, 1);
    sim_run_for(site->world, 1300 * NS_PER_MS);
    assert_int_equal(listed(rig, "orders").copies[0].records, 2);
}

#define TEST(name) cmocka_unit_test_setup_teardown(name, setup, teardown)

int main(void)
{
    const struct CMUnitTest tests[] = {
        TEST(a_day_of_copies_takes_little_more_than_the_topic),
        TEST(copies_go_when_their_successors_have_expired),
        TEST(a_clock_that_jumps_removes_no_copy),
        TEST(a_restore_keeps_its_copy_and_outlasts_a_mistyped_retention),
        TEST(an_old_client_deletes_a_tiered_topic_with_a_lag),
        TEST(a_tiered_topic_is_not_deleted_while_a_transaction_holds_records_back),
        TEST(a_store_that_is_down_or_full_delays_no_trim_and_fails_a_deletion),
        TEST(a_removal_is_listed_however_many_backups_follow_it),
        TEST(the_copies_of_frequent_manual_trims_are_pruned),
        TEST(an_emptying_can_be_undone_while_its_backup_is_retained),
        TEST(records_after_an_emptying_are_copied_in_time),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}

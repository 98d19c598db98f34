/* How many requests backups and undeletes make, and how many of them at a time. Backups are made only on demand. */
#include "tests/sim/tests/store/store_rig.h"
#include "tests/sim/world/process.h"

#define WORKERS 4 /* as in the simulator's lanes */
#define WIDE_PARTITIONS 90

static const char *const SETTINGS[] = {"remote.log.manager.copier.thread.pool.size=4",
                                       "remote.log.reader.threads=4",
                                       "remote.backup.topic.interval.ms=3600000",
                                       "log.retention.ms=-1",
                                       NULL};

static int setup_on_demand(void **state)
{
    return setup_with(state, SETTINGS);
}

static void back_up_now(struct rig *rig)
{
    send_change(rig, tier_change_of(TIER_BACKUP, UUID_ZERO));
    sim_run_for(rig->scene.world, SETTLE_NS);
}

/* Writes a record to "orders", and returns the requests that its leader makes for the `action`. */
static uint64_t requests_after_a_record(struct site *site, void (*action)(struct rig *rig))
{
    struct rig *rig = &site->old;
    const struct store *store = sim_store_of(
        site->store, cluster_node(rig->scene.cluster, (unsigned)(leader_id(rig, "orders") - CLUSTER_NODE_ID_FIRST)));
    uint64_t requests = 0;

    produce(rig, 0, 1, 0);
    const struct store_counters before = store_read_counters(store);

    action(rig);
    for (int i = 0; i < STORE_OPERATION_COUNT; i++) {
        requests += store_read_counters(store).calls[i] - before.calls[i];
    }
    return requests;
}

static uint64_t back_up_a_record(struct site *site)
{
    return requests_after_a_record(site, back_up_now);
}

static struct rig *orders_with_backups(struct site *site, int backups)
{
    create_topic(&site->old, "orders", COPIED);
    for (int i = 0; i < backups; i++) {
        (void)back_up_a_record(site);
    }
    return &site->old;
}

static void remove_object(struct site *site, enum store_kind kind, size_t index)
{
    struct store *store = sim_store_of(site->store, NULL);
    struct store_inventory inventory = {0};
    struct store_call call = {0};

    assert_int_equal(store_inventory_load(&inventory, store, &call, copies_of(&site->old, "orders", kind).text),
                     STATUS_OK);
    assert_true(index < inventory.count);
    assert_int_equal(store_remove(store, &call, inventory.items[index].name.text), STATUS_OK);
    store_inventory_deinit(&inventory);
}

/* It lists the folder before and afterwards, reads the previous manifest, and stores an object and a manifest. */
static void a_backup_makes_five_requests_however_many_are_retained(void **state)
{
    struct site *site = *state;
    struct rig *rig = orders_with_backups(site, 2);

    assert_int_equal(back_up_a_record(site), 5);
    for (int i = 0; i < 20; i++) {
        (void)back_up_a_record(site);
    }
    assert_int_equal(back_up_a_record(site), 5);
    assert_true(listed(rig, "orders").count >= 24);
}

static void earlier_backups_that_have_lost_an_object_are_no_longer_listed(void **state)
{
    struct site *site = *state;
    struct rig *rig = orders_with_backups(site, 3);

    empty_manually(rig);
    sim_run_for(site->world, SETTLE_NS);
    (void)back_up_a_record(site);
    (void)back_up_a_record(site);
    const int32_t count = listed(rig, "orders").count;

    remove_object(site, STORE_KIND_DATA, 1); /* the second and the third backup have it */
    (void)back_up_a_record(site);
    assert_int_equal(listed(rig, "orders").count, count + 1 - 2);
    assert_true(reports(rig, "backup_damaged", "an object of a backup of orders-0 "));
}

static void a_lost_manifest_is_reported_across_restarts_until_a_repair(void **state)
{
    struct site *site = *state;
    struct rig *rig = orders_with_backups(site, 4);
    const int32_t count = listed(rig, "orders").count;

    remove_object(site, STORE_KIND_MANIFEST, 1);
    restart_nodes(rig); /* so that only the metadata remembers it */
    (void)back_up_a_record(site);
    assert_in_range(listed(rig, "orders").count, count, count + 1);
    restart_nodes(rig);
    assert_true(reports(rig, "backup_damaged", "an object of a backup of orders-0 "));
    send_change(rig, tier_change_of(TIER_REPAIR, UUID_ZERO));
    (void)back_up_a_record(site);
    assert_false(reports(rig, "backup_damaged", ""));
}

/* Removes the newest manifest of "orders", as if its put were still on the way, and returns its sequence. */
static int64_t hold_back_newest_manifest(struct site *site)
{
    struct store_inventory manifests = {0};
    struct store_key key;

    assert_int_equal(store_inventory_load(&manifests, sim_store_of(site->store, NULL), &(struct store_call){0},
                                          copies_of(&site->old, "orders", STORE_KIND_MANIFEST).text),
                     STATUS_OK);
    assert_true(store_name_parse(string_of(manifests.items[manifests.count - 1].name.text), &key));
    remove_object(site, STORE_KIND_MANIFEST, manifests.count - 1);
    store_inventory_deinit(&manifests);
    return key.number;
}

static void a_manifest_that_lands_late_is_older_than_its_successor(void **state)
{
    struct site *site = *state;

    (void)orders_with_backups(site, 2);
    const int64_t late = hold_back_newest_manifest(site);

    (void)back_up_a_record(site);
    assert_true(hold_back_newest_manifest(site) > late);
}

static void a_download_fetches_a_small_object_in_one_request(void **state)
{
    struct site *site = *state;
    struct rig *rig = orders_with_backups(site, 10);
    const struct store *store = sim_store_of(site->store, cluster_node(rig->scene.cluster, 0));
    const uint64_t before = store_read_counters(store).calls[STORE_GET];

    start_restore(rig, "orders", listed(rig, "orders").copies[0].written_ms + 1, "old");
    sim_run_for(site->world, SETTLE_NS);
    expect_log(rig, "old", 3, 0, 10);
    assert_int_equal(store_read_counters(store).calls[STORE_GET] - before, 1 + 10); /* with the manifest */
}

/* The second backup is the last to have the first two objects, and expires an hour after the third. */
static void an_object_stays_as_long_as_the_last_backup_that_has_it(void **state)
{
    struct site *site = *state;
    struct rig *rig = &site->old;

    create_topic(rig, "orders", COPIED);
    configure(rig, CONFIG_TOPIC, "orders", "remote.backup.retention.ms", "0");
    const struct store_name data = copies_of(rig, "orders", STORE_KIND_DATA);

    (void)back_up_a_record(site);
    (void)back_up_a_record(site);
    empty_manually(rig);
    sim_run_for(site->world, SETTLE_NS);
    sim_run_for(site->world, 1800 * NS_PER_SECOND);
    (void)back_up_a_record(site);
    sim_run_for(site->world, 2400 * NS_PER_SECOND);
    (void)back_up_a_record(site);
    assert_int_equal(listed(rig, "orders").count, 3);
    assert_int_equal(sim_store_count(site->store, data.text), 4);
    sim_run_for(site->world, 2400 * NS_PER_SECOND);
    (void)back_up_a_record(site);
    assert_int_equal(sim_store_count(site->store, data.text), 3);
}

/* --- workers --- */

struct lane_use {
    const struct sim_lane *lane;
    unsigned most;  /* jobs that ran at a time */
    bool had_queue; /* a job has waited for a thread */
};

static bool observe_lane(void *context)
{
    struct lane_use *use = context;

    use->most = use->lane->running > use->most ? use->lane->running : use->most;
    use->had_queue |= !list_empty(&use->lane->waiting);
    return false;
}

static struct lane_use lane_use_of(struct site *site, const struct sim_process *process, enum env_lane lane)
{
    struct lane_use use = {.lane = &process->lanes[lane]};

    assert_false(sim_run_until(site->world, observe_lane, &use, 5 * SETTLE_NS));
    return use;
}

/* Its first backups are still to come, and each request takes up to `slow_ns`. */
static void create_wide_topic(struct site *site, uint64_t slow_ns)
{
    struct create_topics_request_topics_configs config = {.name = STRING(COPIED), .value = STRING("true")};
    struct create_topics_request_topics topic = {.name = STRING("wide"),
                                                 .num_partitions = WIDE_PARTITIONS,
                                                 .replication_factor = 1,
                                                 .configs = &config,
                                                 .configs_count = 1};
    const struct create_topics_request request = {.topics = &topic, .topics_count = 1, .timeout_ms = PATIENCE_MS};

    sim_store_faults_set(site->store, &(struct sim_store_faults){.slow_per_million = 1000000, .slow_ns = slow_ns});
    ask(&site->old, to_any_node(), API_CREATE_TOPICS, 7, &request, create_topics_error);
}

static int32_t backed_up_partitions(const struct rig *rig)
{
    int32_t count = 0;

    for (int32_t i = 0; i < WIDE_PARTITIONS; i++) {
        count += tier_reported_copy_ms(image_of(rig), (struct topic_partition){id_of(rig, "wide"), i}) > 0;
    }
    return count;
}

static void periodic_backups_use_the_workers_and_let_no_job_wait(void **state)
{
    struct site *site = *state;

    create_wide_topic(site, 60 * NS_PER_MS);
    const struct lane_use use = lane_use_of(site, cluster_node(site->old.scene.cluster, 0), ENV_LANE_STORE_WRITE);

    assert_in_range(use.most, WORKERS - 1, WORKERS);
    assert_false(use.had_queue);
    assert_int_equal(backed_up_partitions(&site->old), WIDE_PARTITIONS);
}

static void the_backup_for_a_deletion_overtakes_periodic_ones(void **state)
{
    struct site *site = *state;
    struct rig *rig = orders_with_backups(site, 1);

    produce(rig, 0, 1, 0);
    create_wide_topic(site, 2 * NS_PER_SECOND);
    sim_run_for(site->world, 2 * SETTLE_NS);
    assert_true(delete_by_name(rig, rig->topic, 5)->backed_up);
    assert_in_range(backed_up_partitions(rig), 1, WIDE_PARTITIONS * 2 / 3);
}

static void an_undelete_looks_up_several_partitions_at_a_time(void **state)
{
    struct site *site = *state;
    struct rig *rig = &site->old;

    create_wide_topic(site, 60 * NS_PER_MS);
    sim_run_for(site->world, SETTLE_NS);
    const struct uuid id = id_of(rig, "wide");

    assert_true(delete_by_name(rig, STRING("wide"), 5)->backed_up);
    send_change(rig, tier_change_of(TIER_UNDELETE, id));
    assert_int_equal(lane_use_of(site, cluster_controller(rig->scene.cluster, 0), ENV_LANE_STORE_WRITE).most, WORKERS);
    assert_false(tier_is_undeleting(image_of(rig), id_of(rig, "wide")));
}

/* The disk has room for one of the node's partitions before it reaches the tenth that a restore leaves free. */
static void concurrent_downloads_do_not_overrun_the_free_space(void **state)
{
    struct site *site = *state;
    struct rig *rig = &site->old;
    struct sim_process *node = cluster_node(rig->scene.cluster, 0);

    create_wide_topic(site, 0);
    rig->topic = STRING("wide");
    for (int32_t i = 0; i < WIDE_PARTITIONS; i++) {
        produce(rig, i, 5000, 0);
    }
    back_up_now(rig);
    const uint64_t size = (uint64_t)listed(rig, "wide").copies[0].bytes;
    const uint64_t used = sim_disk_bytes_below(node, "/data");
    struct tier_change change = tier_change_of(TIER_RESTORE, id_of(rig, "wide"));

    sim_disk_volume(node, "/data", 500 * size, (450 * size) - used - (size / 2));
    change.before_ms = listed(rig, "wide").copies[0].written_ms + 1000;
    change.new_name = STRING("old");
    change.skip_space_check = true;
    send_change(rig, change);
    sim_run_for(site->world, 5 * SETTLE_NS);
    assert_in_range(sim_disk_bytes_below(node, "/data") - used, size, size * 3 / 2);
}

#define TEST(name) cmocka_unit_test_setup_teardown(name, setup_on_demand, teardown)

int main(void)
{
    const struct CMUnitTest tests[] = {
        TEST(a_backup_makes_five_requests_however_many_are_retained),
        TEST(earlier_backups_that_have_lost_an_object_are_no_longer_listed),
        TEST(a_lost_manifest_is_reported_across_restarts_until_a_repair),
        TEST(a_manifest_that_lands_late_is_older_than_its_successor),
        TEST(a_download_fetches_a_small_object_in_one_request),
        TEST(an_object_stays_as_long_as_the_last_backup_that_has_it),
        TEST(periodic_backups_use_the_workers_and_let_no_job_wait),
        TEST(the_backup_for_a_deletion_overtakes_periodic_ones),
        TEST(an_undelete_looks_up_several_partitions_at_a_time),
        TEST(concurrent_downloads_do_not_overrun_the_free_space),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}

/* Second clusters beside the owner of a folder in the store, takeovers, and repairs. */
#include "common/store/inventory.h"
#include "common/tier/newest.h"
#include "controller/store/backups.h"
#include "tests/sim/tests/tiering_rig.h"
#include "tests/sim/tier/twin.h"
#include "tests/sim/world/disk.h"
#include "tests/sim/world/names.h"
#include "tests/sim/world/process.h"

/* Longer than a clone waits for the original's claim. */
#define EXPOSED_NS (40 * NS_PER_SECOND)

static struct twin twin;

/* In one data object. */
static void offload(int records)
{
    send_records(records);
    wait_ns(SETTLE_NS);
}

/* Three objects with four records each, which have left the disks. */
static int set_up_offloaded(void **state)
{
    twin = (struct twin){0};
    (void)set_up(state);
    for (int i = 0; i < 3; i++) {
        offload(4);
    }
    assert_int_equal(objects("data"), 3);
    expect_starts(0, 12);
    return 0;
}

static int tear_down_both(void **state)
{
    (void)tear_down(state);
    twin_destroy(&twin);
    return 0;
}

static void make_twin(enum twin_kind kind)
{
    const struct cluster_options shape = {
        .controllers = 1, .nodes = NODES, .loops = 2, .store = site.store, .node_settings = NODE_SETTINGS};

    twin_create(&twin, site.world, site.cluster, shape, kind);
}

static struct sim_process *server(const struct cluster *cluster, unsigned index)
{
    return index < NODES ? cluster_node(cluster, index) : cluster_controller(cluster, 0);
}

static void kill_all(void)
{
    for (unsigned i = 0; i <= NODES; i++) {
        sim_process_crash(server(site.cluster, i), SIM_KILL);
    }
}

/* The caches are empty afterwards. */
static void start_all(void)
{
    cluster_start(site.cluster);
    wait_ns(EXPOSED_NS);
}

static bool request(enum tier_operation operation)
{
    const bool done = operator_requests(site.world, site.cluster, operation);

    wait_ns(SETTLE_NS);
    return done;
}

static struct store_location home(void)
{
    struct store_location location = {.topic = site.id};

    assert_int_equal(uuid_parse(STRING(CLUSTER_ID), &location.cluster), STATUS_OK);
    return location;
}

static void lose_folder(const char *folder)
{
    assert_int_equal(store_inventory_erase_folder(sim_store_of(site.store, NULL), &(struct store_call){0}, folder),
                     STATUS_OK);
}

static void lose_object(enum store_kind kind, size_t index)
{
    const struct store_location location = home();
    struct store *store = sim_store_of(site.store, NULL);
    struct store_inventory all = {0};
    struct store_call call = {0};

    assert_int_equal(store_inventory_load(&all, store, &call, store_folder_of_kind(&location, kind).text), STATUS_OK);
    assert_true(index < all.count);
    assert_int_equal(store_remove(store, &call, all.items[index].name.text), STATUS_OK);
    store_inventory_deinit(&all);
}

static void expect_loss(int64_t offsets, int64_t start, int64_t end)
{
    assert_int_equal(pointer().generation, ownership_of(site.cluster).generation);
    assert_int_equal(pointer().lost_offsets, offsets);
    assert_int_equal(pointer().lost_start, start);
    assert_int_equal(pointer().lost_end, end);
}

/* A restore from the store would find this cluster's manifest and backup, and no other source. */
static void expect_restorable(void)
{
    const struct store_location location = home();
    struct store *store = sim_store_of(site.store, NULL);
    struct store_call call = {0};
    struct buffer sources = {0};
    struct manifest manifest;
    struct store_name name;
    struct backup backup;
    size_t skipped;

    assert_int_equal(tier_newest_manifest(store, &call, &location, &name, &manifest), STATUS_OK);
    assert_true(string_is(pointer().manifest, name.text));
    assert_int_equal(store_backup_list(store, &call, &sources), STATUS_OK);
    assert_int_equal(sources.size, sizeof(struct backup_source));
    assert_int_equal(store_backup_load(store, &call, (const void *)sources.data, &backup, &skipped), STATUS_OK);
    assert_int_equal(tier_ownership_of(backup.image).generation, ownership_of(site.cluster).generation);
    image_unref(backup.image);
    buffer_deinit(&sources);
    manifest_deinit(&manifest);
}

static void expect_harmless(enum twin_kind kind)
{
    make_twin(kind);
    cluster_start(twin.cluster);
    operator_allows_deletion(site.world, twin.cluster);
    offload(4);
    wait_ns(EXPOSED_NS);
    assert_true(cluster_is_guest(twin.cluster));
    assert_false(operator_requests(site.world, twin.cluster, TIER_CLAIM));
    kill_all();
    start_all();
    offload(4);
    expect_starts(0, 20);
    (void)expect_records(0, 20);
    expect_restorable();
    assert_int_equal(ownership_of(site.cluster).generation, 0);
}

static void a_drill_with_a_backup_leaves_the_live_cluster_alone(void **state)
{
    (void)state;
    expect_harmless(TWIN_RESTORED);
}

static void a_clone_that_starts_at_once_leaves_the_live_cluster_alone(void **state)
{
    (void)state;
    expect_harmless(TWIN_CLONED);
}

static void a_copy_elsewhere_is_a_guest_while_the_original_is_stopped(void **state)
{
    (void)state;
    kill_all();
    make_twin(TWIN_MOVED);
    cluster_start(twin.cluster);
    wait_ns(EXPOSED_NS);
    assert_true(cluster_is_guest(twin.cluster));
    start_all();
    offload(4);
    expect_starts(0, 16);
}

static void a_forced_claim_makes_the_running_owner_a_guest(void **state)
{
    (void)state;
    make_twin(TWIN_RESTORED);
    sim_store_protect(site.store, NULL);
    cluster_start(twin.cluster);
    assert_true(operator_requests(site.world, twin.cluster, TIER_FORCE_CLAIM));
    assert_true(cluster_is_guest(site.cluster));
    offload(4);
    assert_int_equal(objects("data"), 3);
    assert_int_equal(ownership_of(twin.cluster).role, TIER_OWNER);
}

static void nodes_stop_uploading_when_the_claim_is_not_renewed(void **state)
{
    (void)state;
    sim_store_faults_set(site.store, &(struct sim_store_faults){.cut_off = cluster_controller(site.cluster, 0)});
    wait_ns(2 * EXPOSED_NS);
    offload(4);
    assert_int_equal(pointer().end_offset, 12);
    assert_non_null(tier_ownership_problem(leader_shard()));
    (void)expect_records(0, 16);
    set_store_down(false);
    wait_ns(SETTLE_NS);
    assert_int_equal(pointer().end_offset, 16);
}

static void a_copy_that_is_put_back_serves_and_takes_over(void **state)
{
    (void)state;
    kill_all();
    make_twin(TWIN_CLONED); /* it only holds the copies */
    start_all();
    for (int i = 0; i < 3; i++) { /* the lost history gets higher epochs and offsets than the copy will reach */
        kill_all();
        start_all();
        offload(4);
    }
    kill_all();
    for (unsigned i = 0; i <= NODES; i++) {
        disk_put_back(server(site.cluster, i)->disk, "/data",
                      names_resolve(disk_root(server(twin.cluster, i)->disk), "/data"));
    }
    start_all();
    offload(3);
    (void)expect_records(0, 15);
    assert_int_equal(pointer().end_offset, 15);
    assert_int_equal(objects("data"), 6);
    expect_starts(0, 12);
    assert_non_null(strstr(tier_ownership_problem(leader_shard()), "millrace store claim"));

    assert_true(request(TIER_CLAIM));
    expect_starts(0, 15);
    (void)expect_records(0, 15);
    expect_restorable();
    assert_int_equal(objects("data"), 3);
}

static void a_lost_marker_returns_by_itself(void **state)
{
    (void)state;
    kill_all();
    lose_folder(CLUSTER_ID "/cluster/marker/");
    start_all();
    (void)expect_records(0, 12);
    assert_true(was_logged("store_marker_restored"));
}

static void a_repair_writes_the_marker_into_a_store_that_has_only_records(void **state)
{
    (void)state;
    kill_all();
    lose_folder(CLUSTER_ID "/cluster/");
    start_all();
    assert_non_null(tier_store_problem(leader_shard()));
    assert_true(request(TIER_REPAIR));
    expect_loss(0, 0, 0);
    (void)expect_records(0, 12);
}

static void a_new_bucket_gets_the_local_records_again(void **state)
{
    (void)state;
    configure(CONFIG_TOPIC, "local.retention.ms", "-2");
    offload(4);
    lose_folder(CLUSTER_ID "/");
    assert_false(request(TIER_REPAIR));
    assert_true(request(TIER_FORCE_REPAIR));
    expect_loss(12, 0, 12);
    configure(CONFIG_TOPIC, "local.retention.ms", "1");
    wait_ns(SETTLE_NS);
    expect_starts(12, 16);
    (void)expect_records(12, 16);
    expect_restorable();
}

static void a_lost_manifest_is_rebuilt_from_the_data_objects(void **state)
{
    const struct tier_pointer before = pointer();

    (void)state;
    kill_all();
    lose_object(STORE_KIND_MANIFEST, 0);
    start_all();
    assert_non_null(strstr(progress().error, "millrace store repair"));
    assert_true(request(TIER_REPAIR));
    expect_loss(0, 0, 0);
    assert_int_equal(pointer().bytes, before.bytes);
    assert_int_equal(pointer().max_timestamp, before.max_timestamp);
    assert_int_equal(epoch_end(before.last_epoch), 12);
    (void)expect_records(0, 12);
}

static void missing_records_are_given_up_only_with_consent(void **state)
{
    const int64_t bytes = pointer().bytes;

    (void)state;
    lose_object(STORE_KIND_DATA, 1);
    assert_true(request(TIER_REPAIR));
    expect_loss(4, 4, 8);
    assert_int_equal(pointer().bytes, bytes);

    kill_all();
    lose_object(STORE_KIND_MANIFEST, 0);
    start_all();
    assert_true(request(TIER_REPAIR));
    assert_non_null(strstr(progress().error, "4 offsets from 4 to 7"));
    assert_true(request(TIER_FORCE_REPAIR));
    expect_loss(4, 4, 8);
    assert_int_equal(pointer().bytes, bytes / 3 * 2);
    (void)expect_records(8, 12);
    assert_true(request(TIER_REPAIR));
    expect_loss(0, 0, 0);
    expect_starts(0, 12);
}

#define TEST(name) cmocka_unit_test_setup_teardown(name, set_up_offloaded, tear_down_both)

int main(void)
{
    const struct CMUnitTest tests[] = {
        TEST(a_drill_with_a_backup_leaves_the_live_cluster_alone),
        TEST(a_clone_that_starts_at_once_leaves_the_live_cluster_alone),
        TEST(a_copy_elsewhere_is_a_guest_while_the_original_is_stopped),
        TEST(a_forced_claim_makes_the_running_owner_a_guest),
        TEST(nodes_stop_uploading_when_the_claim_is_not_renewed),
        TEST(a_copy_that_is_put_back_serves_and_takes_over),
        TEST(a_lost_marker_returns_by_itself),
        TEST(a_repair_writes_the_marker_into_a_store_that_has_only_records),
        TEST(a_new_bucket_gets_the_local_records_again),
        TEST(a_lost_manifest_is_rebuilt_from_the_data_objects),
        TEST(missing_records_are_given_up_only_with_consent),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}

/* Second clusters beside the owner of a folder in the store, takeovers, and repairs. */
#include "common/metadata/restore.h"
#include "common/store/inventory.h"
#include "common/tier/copies.h"
#include "common/tier/newest.h"
#include "controller/store/backups.h"
#include "storage-node/backup/backups.h"
#include "tests/sim/tests/tiering_rig.h"
#include "tests/sim/thresholds.h"
#include "tests/sim/tier/twin.h"
#include "tests/sim/world/disk.h"
#include "tests/sim/world/names.h"
#include "tests/sim/world/process.h"
#include "wire/add_raft_voter.h"
#include "wire/remove_raft_voter.h"
#include "wire/update_features.h"

/* Longer than a clone waits for the original's claim. */
#define EXPOSED_NS (40 * NS_PER_SECOND)

ERROR_OF(add_raft_voter, error_code)
ERROR_OF(remove_raft_voter, error_code)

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
    twin = (struct twin){0};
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

static void kill_cluster(const struct cluster *cluster)
{
    for (unsigned i = 0; i <= NODES; i++) {
        sim_process_crash(server(cluster, i), SIM_KILL);
    }
}

static void kill_all(void)
{
    kill_cluster(site.cluster);
}

/* The caches are empty afterwards. */
static void start_all(void)
{
    cluster_start(site.cluster);
    wait_ns(EXPOSED_NS);
}

/* Stops all servers, and gives them the twin's disks. */
static void put_back(void)
{
    kill_all();
    for (unsigned i = 0; i <= NODES; i++) {
        disk_put_back(server(site.cluster, i)->disk, "/data",
                      names_resolve(disk_root(server(twin.cluster, i)->disk), "/data"));
    }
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
    set_store_down(true); /* a restart before the first check must not forget the evidence */
    cluster_start(twin.cluster);
    wait_ns(SETTLE_NS);
    kill_cluster(twin.cluster);
    set_store_down(false);
    cluster_start(twin.cluster);
    wait_ns(EXPOSED_NS);
    assert_true(cluster_is_guest(twin.cluster));
    start_all();
    offload(4);
    expect_starts(0, 16);
}

static void expect_claim_back(int64_t end)
{
    kill_cluster(twin.cluster);
    assert_true(cluster_is_guest(site.cluster));
    assert_true(request(TIER_CLAIM));
    expect_loss(0, 0, 0);
    expect_starts(0, end);
    (void)expect_records(0, end);
    expect_restorable();
}

static void a_copy_at_the_addresses_of_a_stopped_owner_is_the_owner(void **state)
{
    (void)state;
    kill_all();
    make_twin(TWIN_CLONED);
    sim_store_protect(site.store, NULL);
    cluster_start(twin.cluster);
    wait_ns(EXPOSED_NS);
    assert_int_equal(ownership_of(twin.cluster).role, TIER_OWNER);
    assert_int_equal(ownership_of(twin.cluster).grace_ms, 0);
    start_all();
    expect_claim_back(12);
}

static void a_reboot_does_not_delay_deletions(void **state)
{
    (void)state;
    sim_process_crash(server(site.cluster, NODES), SIM_POWER_CUT);
    kill_all();
    start_all();
    offload(4);
    expect_starts(0, 16);
    delete_before(12);
    wait_ns(EXPOSED_NS);
    assert_int_equal(objects("data"), 1);
}

static void an_owner_that_is_deposed_while_it_hangs_loses_nothing(void **state)
{
    (void)state;
    configure(CONFIG_BROKER, "log.remote.undelete.ms", "120000");
    make_twin(TWIN_MOVED);
    offload(4); /* an orphan to the twin, to which the others are garbage */
    sim_store_protect(site.store, NULL);
    sim_store_faults_set(site.store, &(struct sim_store_faults){.cut_off = cluster_controller(site.cluster, 0)});
    cluster_start(twin.cluster);
    wait_ns(EXPOSED_NS);
    assert_true(operator_requests(site.world, twin.cluster, TIER_CLAIM));
    operator_allows_deletion(site.world, twin.cluster);
    wait_ns(EXPOSED_NS);
    assert_false(cluster_is_contested(twin.cluster));
    set_store_down(false);
    wait_ns(4 * EXPOSED_NS);
    assert_true(cluster_is_contested(twin.cluster));
    expect_claim_back(16);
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

static void a_refused_claim_does_not_take_effect_later(void **state)
{
    (void)state;
    make_twin(TWIN_RESTORED);
    kill_all();
    cluster_start(twin.cluster);
    sim_store_faults_set(site.store, &(struct sim_store_faults){.full = true});
    assert_false(operator_requests(site.world, twin.cluster, TIER_CLAIM));
    set_store_down(false);
    start_all();
    assert_int_equal(ownership_of(site.cluster).role, TIER_OWNER);
    assert_false(operator_requests(site.world, twin.cluster, TIER_CLAIM));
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
    put_back();
    start_all();
    offload(3);
    (void)expect_records(0, 15);
    assert_int_equal(pointer().end_offset, 15);
    assert_int_equal(objects("data"), 6);
    expect_starts(0, 12);
    assert_non_null(strstr(tier_ownership_problem(leader_shard()), "millrace store claim"));
    const struct uuid guest_folder = ownership_of(site.cluster).guest_folder;

    assert_true(request(TIER_CLAIM));
    assert_true(uuid_equal(image_former_cluster_at(peek_image(site.cluster), 0), guest_folder));
    expect_starts(0, 15);
    (void)expect_records(0, 15);
    expect_restorable();
    assert_int_equal(objects("data"), 6);
    configure(CONFIG_BROKER, "log.remote.undelete.ms", "30000");
    wait_ns(EXPOSED_NS);
    assert_int_equal(objects("data"), 3);
}

static void a_drill_serves_a_tiered_partition_whose_only_replica_is_empty(void **state)
{
    struct create_topics_request_topics_configs config = {.name = STRING("remote.storage.enable"),
                                                          .value = STRING("true")};
    struct create_topics_request_topics topic = {
        .name = STRING("single"), .num_partitions = 1, .replication_factor = 1, .configs = &config, .configs_count = 1};
    const struct create_topics_request creation = {.topics = &topic, .topics_count = 1, .timeout_ms = PATIENCE_MS};

    (void)state;
    ask(&site.rig, to_any_node(), API_CREATE_TOPICS, 7, &creation, create_topics_error);
    site.rig.topic = topic.name;
    produce(&site.rig, 0, 5, 0);
    wait_ns(SETTLE_NS);
    make_twin(TWIN_RESTORED);
    cluster_start(twin.cluster);
    wait_ns(EXPOSED_NS);
    const struct uuid id = topic_image_id(image_topic_by_name(peek_image(site.cluster), topic.name));

    assert_int_equal(peek_high_watermark(twin.cluster, id, 0), 5);
}

static void a_store_that_is_rolled_back_is_compared_without_a_request(void **state)
{
    (void)state;
    lose_object(STORE_KIND_DATA, 2);
    wait_ns(EXPOSED_NS);
    assert_int_equal(ownership_of(site.cluster).generation, 0);
    lose_folder(CLUSTER_ID "/cluster/claim/");
    wait_ns(EXPOSED_NS);
    expect_loss(4, 8, 12);
    assert_false(ownership_of(site.cluster).accepts_loss);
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

static void a_repair_does_not_fill_a_gap_with_the_former_owners_records(void **state)
{
    (void)state;
    kill_all();
    make_twin(TWIN_CLONED); /* it only holds the copies */
    start_all();
    offload(4);
    put_back();
    start_all();
    assert_true(request(TIER_CLAIM));
    offload(4);
    assert_int_equal(objects("data"), 5);
    lose_object(STORE_KIND_DATA, 4);
    assert_true(request(TIER_REPAIR));
    expect_loss(4, 12, 16);
}

static void a_lost_page_is_not_rebuilt_from_the_former_owners_objects(void **state)
{
    thresholds_begin(1, "store.page_objects"); /* at most 6 */
    (void)set_up_offloaded(state);
    kill_all();
    make_twin(TWIN_CLONED); /* it only holds the copies */
    start_all();
    for (int i = 0; i < 2; i++) {
        produce(&site.rig, 0, 2, 0); /* in one batch, so the size differs */
        wait_ns(SETTLE_NS);
    }
    put_back();
    start_all();
    assert_true(request(TIER_CLAIM));
    for (int i = 0; i < 7; i++) {
        offload(4);
    }
    const struct store_location location = home();
    const struct tier_pointer before = pointer();

    assert_true(objects("page") > 0);
    lose_folder(store_folder_of_kind(&location, STORE_KIND_PAGE).text);
    assert_true(request(TIER_REPAIR));
    thresholds_end();
    expect_loss(0, 0, 0);
    assert_int_equal(pointer().bytes, before.bytes);
}

static void objects_after_a_missing_one_stay_until_they_are_replaced(void **state)
{
    (void)state;
    configure(CONFIG_TOPIC, "local.retention.ms", "-2");
    offload(4);
    offload(4);
    configure(CONFIG_TOPIC, "remote.log.copy.disable", "true");
    lose_object(STORE_KIND_DATA, 3);
    assert_true(request(TIER_REPAIR));
    assert_int_equal(pointer().end_offset, 12);
    assert_int_equal(objects("data"), 4);
}

static void readers_get_past_a_loss_at_the_end(void **state)
{
    (void)state;
    lose_object(STORE_KIND_DATA, 2);
    assert_true(request(TIER_FORCE_REPAIR));
    expect_loss(4, 8, 12);
    (void)expect_records(11, 12);
}

static void a_guest_skips_only_what_the_owner_has_deleted(void **state)
{
    (void)state;
    make_twin(TWIN_CLONED);
    delete_before(4);
    wait_ns(EXPOSED_NS);
    put_back();
    start_all();
    expect_starts(4, 12);

    put_back();
    lose_object(STORE_KIND_DATA, 0);
    start_all();
    expect_starts(0, 12);
    assert_non_null(strstr(progress().error, "--accept-loss"));
}

static void a_restore_does_not_take_a_lost_manifest_for_a_purge(void **state)
{
    (void)state;
    kill_all();
    lose_object(STORE_KIND_MANIFEST, 0);
    cluster_restore_at_start(site.cluster, 0, (struct bytes){0});
    start_all();
    assert_non_null(strstr(progress().error, "millrace store repair"));
    assert_true(request(TIER_FORCE_REPAIR));
    expect_loss(0, 0, 0);
    (void)expect_records(0, 12);
}

static void a_restore_leaves_a_gap_only_with_consent(void **state)
{
    (void)state;
    make_twin(TWIN_RESTORED);
    set_store_down(true);
    send_records(4);
    delete_before(14);
    wait_ns(EXPOSED_NS);
    kill_all();
    set_store_down(false);
    sim_disk_replace(server(site.cluster, NODES));
    cluster_restore_at_start(site.cluster, 0, buffer_bytes(&twin.backup));
    start_all();
    assert_non_null(strstr(progress().error, "from 12 to 13"));
    assert_false(replica(leader_index())->role.leader);
    assert_true(request(TIER_FORCE_REPAIR));
    expect_loss(2, 12, 14);
    (void)expect_records(0, 12);
    (void)expect_records(14, 16);
}

static void a_restore_gives_up_an_empty_folder_only_with_consent(void **state)
{
    const struct store_location location = home();

    (void)state;
    kill_all();
    lose_folder(store_folder_of_partition(&location).text);
    cluster_restore_at_start(site.cluster, 0, (struct bytes){0});
    start_all();
    assert_true(request(TIER_CLAIM));
    assert_int_equal(pointer().start_offset, 0);
    assert_non_null(strstr(progress().error, "--accept-loss"));
    assert_true(request(TIER_FORCE_REPAIR));
    expect_loss(12, 0, 12);
    offload(4);
    (void)expect_records(12, 16);
}

static void end_transaction(int64_t producer_id, bool commit)
{
    ask(&site.rig, to_transaction(), API_END_TXN, 3,
        &(struct end_txn_request){.transactional_id = TRANSACTION, .producer_id = producer_id, .committed = commit},
        end_txn_error);
    wait_ns(SETTLE_NS);
}

/* The producer's next transaction has two records, and the opposite outcome. */
static void lose_marker(bool commit)
{
    const int64_t producer_id = begin_transaction(&site.rig);

    produce(&site.rig, 0, 1, producer_id);
    send_records(7); /* the object is full before the marker */
    end_transaction(producer_id, commit);
    assert_int_equal(objects("data"), 5);
    add_partition(&site.rig, producer_id);
    produce_at(&site.rig, 0, 2, producer_id, 1);
    end_transaction(producer_id, !commit);
    lose_object(STORE_KIND_DATA, 4);
    assert_true(request(TIER_FORCE_REPAIR));
    assert_int_equal(pointer().lost_end, 21);
    expect_mirrored(commit ? 1 : 2, commit ? 2 : 1);
}

static void a_mirror_gets_the_abort_marker_of_a_lost_object(void **state)
{
    (void)state;
    lose_marker(false);
}

static void a_mirror_gets_the_commit_marker_of_a_lost_object(void **state)
{
    (void)state;
    lose_marker(true);
}

/* Of the whole copy that a restore or an undelete would use. */
static int64_t copy_end(void)
{
    struct store_location location = home();
    struct whole_copy copy;

    location.copy = true;
    assert_int_equal(whole_copy_find(sim_store_of(site.store, NULL), &(struct store_call){0}, peek_image(site.cluster),
                                     &location, (struct whole_copy_filter){.strict = true}, &copy),
                     STATUS_OK);
    const int64_t end = copy.manifest.end_offset;

    manifest_deinit(&copy.manifest);
    return end;
}

/* A copy has four records. Then the metadata is restored, and the nodes are empty. */
static int set_up_emptied(void **state)
{
    (void)set_up_local(state);
    send_records(4);
    configure(CONFIG_TOPIC, "remote.backup.enable", "true");
    wait_ns(EXPOSED_NS);
    kill_all();
    for (unsigned i = 0; i < NODES; i++) {
        sim_disk_replace(node(i));
    }
    cluster_restore_at_start(site.cluster, 0, (struct bytes){0});
    start_all();
    return 0;
}

static void an_empty_log_replaces_its_copy_only_with_consent(void **state)
{
    (void)state;
    assert_true(request(TIER_CLAIM));
    assert_true(request(TIER_REPAIR));
    assert_int_equal(copy_end(), 4);
    assert_true(backups_are_failing(leader_shard()->backups));
    assert_true(request(TIER_FORCE_REPAIR));
    assert_int_equal(copy_end(), 0);
    assert_false(backups_are_failing(leader_shard()->backups));
}

static void a_log_with_other_records_replaces_its_copy_after_the_undelete_time(void **state)
{
    (void)state;
    configure(CONFIG_TOPIC, "remote.undelete.ms", "30000");
    send_records(6);
    assert_true(request(TIER_CLAIM));
    assert_int_equal(copy_end(), 4);
    wait_ns(2 * EXPOSED_NS);
    assert_int_equal(copy_end(), 6);
}

static void a_takeover_supersedes_the_whole_copy_of_the_other_history(void **state)
{
    (void)set_up_local(state);
    send_records(4);
    configure(CONFIG_TOPIC, "remote.backup.enable", "true");
    wait_ns(EXPOSED_NS);
    kill_all();
    make_twin(TWIN_CLONED); /* it only holds the copies */
    start_all();
    send_records(6);
    kill_all(); /* new leaders make a copy at once */
    start_all();
    assert_int_equal(copy_end(), 10);
    put_back();
    start_all();
    send_records(1);
    assert_true(request(TIER_CLAIM));
    assert_int_equal(copy_end(), 5);
}

static void whole_copies_outlast_pruning_and_a_purge_in_the_grace_period(void **state)
{
    struct delete_topics_request_topics topic = {.topic_id = site.id};
    struct store_location location = home();

    (void)state;
    location.copy = true;
    const struct store_name data = store_folder_of_kind(&location, STORE_KIND_DATA);

    configure(CONFIG_BROKER, RESTORE_PAUSE_KEY, "false");
    assert_true(request(TIER_CLAIM));
    for (int i = 0; i < 3; i++) { /* each makes a copy of the empty log */
        assert_true(request(TIER_FORCE_REPAIR));
    }
    ask(&site.rig, to_any_node(), API_DELETE_TOPICS, 6,
        &(struct delete_topics_request){.topics = &topic, .topics_count = 1, .timeout_ms = PATIENCE_MS, .purge = true},
        delete_topics_error);
    wait_ns(SETTLE_NS);
    assert_true(sim_store_count(site.store, data.text) > 0);
    assert_true(request(TIER_FORCE_CLAIM));
    assert_int_equal(sim_store_count(site.store, data.text), 0);
}

static void a_full_store_can_be_emptied(void **state)
{
    struct delete_topics_request_topics topic = {.topic_id = site.id};

    (void)state;
    configure(CONFIG_TOPIC, "remote.undelete.ms", "0");
    sim_store_faults_set(site.store, &(struct sim_store_faults){.full = true});
    wait_ns(2 * EXPOSED_NS);
    assert_non_null(tier_store(leader_shard()));

    kill_all(); /* it might be a clone now */
    start_all();
    ask(&site.rig, to_any_node(), API_DELETE_TOPICS, 6,
        &(struct delete_topics_request){.topics = &topic, .topics_count = 1, .timeout_ms = PATIENCE_MS},
        delete_topics_error);
    assert_false(request(TIER_CLAIM));
    assert_int_equal(objects("data"), 3);
    assert_true(request(TIER_FORCE_CLAIM));
    assert_int_equal(objects(""), 0);
}

static void a_guest_is_told_how_to_claim_a_full_store(void **state)
{
    const char *line;
    bool told = false;

    (void)state;
    sim_store_faults_set(site.store, &(struct sim_store_faults){.full = true});
    assert_false(operator_requests(site.world, site.cluster, TIER_FORCE_CLAIM));
    for (size_t i = 0; (line = narration_ring_line(&site.ring, i)) != NULL; i++) {
        told |= strstr(line, "make room") != NULL;
    }
    assert_true(told);
    set_store_down(false);
    assert_true(request(TIER_CLAIM));
}

static void a_long_repair_outlasts_refused_requests(void **state)
{
    (void)state;
    offload(600);
    kill_all();
    lose_object(STORE_KIND_MANIFEST, 0);
    start_all();
    sim_store_faults_set(site.store, &(struct sim_store_faults){.refuse_per_million = 100000});
    assert_true(request(TIER_REPAIR));
    wait_ns(EXPOSED_NS);
    expect_loss(0, 0, 0);
}

/* Where DELETE is denied, a listing of all claims would take longer every day. */
static void tidying_looks_only_at_recent_claims(void **state)
{
    static const int64_t NUMBERS[] = {1, 4000, 4096};
    const struct store_name folder = {"claims/"};
    struct store_claims found;

    (void)state;
    for (size_t i = 0; i < ARRAY_COUNT(NUMBERS); i++) {
        assert_int_equal(store_claim_put(sim_store_of(site.store, NULL), &(struct store_call){0}, &folder,
                                         (struct store_claim){.number = NUMBERS[i]}, &found),
                         STATUS_OK);
    }
    assert_int_equal(sim_store_count(site.store, folder.text), 2);
}

static void a_new_bucket_gets_the_whole_copies_at_once(void **state)
{
    (void)set_up_local(state);
    send_records(4);
    configure(CONFIG_TOPIC, "remote.backup.enable", "true");
    wait_ns(EXPOSED_NS);
    const size_t before = sim_store_count(site.store, CLUSTER_ID "/cluster/copy/");

    assert_true(before > 0);
    lose_folder(CLUSTER_ID "/");
    assert_true(request(TIER_FORCE_REPAIR));
    assert_int_equal(sim_store_count(site.store, CLUSTER_ID "/cluster/copy/"), before);
}

static void add_voter(int32_t id)
{
    ask(&site.rig, to_any_node(), API_ADD_RAFT_VOTER, 1,
        &(struct add_raft_voter_request){.timeout_ms = PATIENCE_MS, .voter_id = id, .ack_when_committed = true},
        add_raft_voter_error);
}

static void change_to_second_controller(void)
{
    add_voter(2);
    ask(&site.rig, to_any_node(), API_REMOVE_RAFT_VOTER, 0, &(struct remove_raft_voter_request){.voter_id = 1},
        remove_raft_voter_error);
    wait_ns(SETTLE_NS);
    sim_process_crash(cluster_controller(site.cluster, 0), SIM_KILL);
    wait_ns(2 * EXPOSED_NS);
}

static void moving_the_controllers_one_at_a_time_keeps_the_owner(void **state)
{
    (void)state;
    set_up_site(3);
    configure(CONFIG_TOPIC, "remote.storage.enable", "true");
    wait_ns(SETTLE_NS);
    add_voter(2);
    add_voter(3);
    wait_ns(SETTLE_NS);
    set_store_down(true); /* so no claim records the addresses */
    wait_ns(SETTLE_NS);
    for (unsigned i = 0; i < 3; i++) {
        sim_process_crash(cluster_controller(site.cluster, i), SIM_KILL);
        cluster_move_controller(site.cluster, i);
        sim_process_start(cluster_controller(site.cluster, i));
        wait_ns(FAILOVER_NS);
    }
    set_store_down(false);
    wait_ns(2 * EXPOSED_NS);
    assert_int_equal(ownership_of(site.cluster).role, TIER_OWNER);
    offload(4);
    expect_restorable();
}

static void replacing_the_controller_during_an_outage_keeps_the_owner(void **state)
{
    (void)state;
    set_up_site(2);
    configure(CONFIG_TOPIC, "remote.storage.enable", "true");
    sim_process_crash(cluster_controller(site.cluster, 1), SIM_KILL);
    wait_ns(2 * EXPOSED_NS); /* a silent observer is dropped */
    set_store_down(true);
    wait_ns(SETTLE_NS);
    sim_process_start(cluster_controller(site.cluster, 1));
    wait_ns(SETTLE_NS);
    change_to_second_controller();
    set_store_down(false);
    wait_ns(EXPOSED_NS);
    offload(4);
    expect_starts(0, 4);
}

/* The log of such a quorum has the addresses of the original. */
static void a_copy_of_a_changed_quorum_is_a_guest_too(void **state)
{
    set_up_site(2);
    configure(CONFIG_TOPIC, "remote.storage.enable", "true");
    offload(12);
    sim_process_crash(cluster_controller(site.cluster, 1), SIM_KILL);
    a_copy_elsewhere_is_a_guest_while_the_original_is_stopped(state);
}

#define TEST(name) cmocka_unit_test_setup_teardown(name, set_up_offloaded, tear_down_both)
#define EMPTIED_TEST(name) cmocka_unit_test_setup_teardown(name, set_up_emptied, tear_down_both)

int main(void)
{
    const struct CMUnitTest tests[] = {
        TEST(a_drill_with_a_backup_leaves_the_live_cluster_alone),
        TEST(a_clone_that_starts_at_once_leaves_the_live_cluster_alone),
        TEST(a_copy_elsewhere_is_a_guest_while_the_original_is_stopped),
        TEST(a_copy_at_the_addresses_of_a_stopped_owner_is_the_owner),
        TEST(a_reboot_does_not_delay_deletions),
        TEST(an_owner_that_is_deposed_while_it_hangs_loses_nothing),
        TEST(a_forced_claim_makes_the_running_owner_a_guest),
        TEST(a_refused_claim_does_not_take_effect_later),
        TEST(nodes_stop_uploading_when_the_claim_is_not_renewed),
        TEST(a_copy_that_is_put_back_serves_and_takes_over),
        TEST(a_drill_serves_a_tiered_partition_whose_only_replica_is_empty),
        TEST(a_store_that_is_rolled_back_is_compared_without_a_request),
        TEST(a_lost_marker_returns_by_itself),
        TEST(a_repair_writes_the_marker_into_a_store_that_has_only_records),
        TEST(a_new_bucket_gets_the_local_records_again),
        TEST(a_lost_manifest_is_rebuilt_from_the_data_objects),
        TEST(missing_records_are_given_up_only_with_consent),
        TEST(a_repair_does_not_fill_a_gap_with_the_former_owners_records),
        TEST(objects_after_a_missing_one_stay_until_they_are_replaced),
        TEST(readers_get_past_a_loss_at_the_end),
        TEST(a_guest_skips_only_what_the_owner_has_deleted),
        TEST(a_restore_does_not_take_a_lost_manifest_for_a_purge),
        TEST(a_restore_leaves_a_gap_only_with_consent),
        TEST(a_restore_gives_up_an_empty_folder_only_with_consent),
        TEST(a_mirror_gets_the_abort_marker_of_a_lost_object),
        TEST(a_mirror_gets_the_commit_marker_of_a_lost_object),
        EMPTIED_TEST(an_empty_log_replaces_its_copy_only_with_consent),
        EMPTIED_TEST(a_log_with_other_records_replaces_its_copy_after_the_undelete_time),
        EMPTIED_TEST(whole_copies_outlast_pruning_and_a_purge_in_the_grace_period),
        TEST(a_full_store_can_be_emptied),
        EMPTIED_TEST(a_guest_is_told_how_to_claim_a_full_store),
        TEST(a_long_repair_outlasts_refused_requests),
        TEST(tidying_looks_only_at_recent_claims),
        cmocka_unit_test_teardown(a_lost_page_is_not_rebuilt_from_the_former_owners_objects, tear_down_both),
        cmocka_unit_test_teardown(a_takeover_supersedes_the_whole_copy_of_the_other_history, tear_down_both),
        cmocka_unit_test_teardown(a_new_bucket_gets_the_whole_copies_at_once, tear_down_both),
        cmocka_unit_test_teardown(replacing_the_controller_during_an_outage_keeps_the_owner, tear_down_both),
        cmocka_unit_test_teardown(moving_the_controllers_one_at_a_time_keeps_the_owner, tear_down_both),
        cmocka_unit_test_teardown(a_copy_of_a_changed_quorum_is_a_guest_too, tear_down_both),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}

/* Nodes whose store is damaged, down or slow: what they report, and how long a purge takes. */
#include "common/rpc/problems.h"
#include "common/store/inventory.h"
#include "storage-node/backup/backups.h"
#include "tests/sim/tests/tiering_rig.h"
#include "tests/sim/tier/twin.h"
#include "wire/describe_cluster.h"

static bool reports(const char *name, enum problem_severity severity)
{
    const struct describe_cluster_request request = {.endpoint_type = 1, .include_problems = true};
    const struct kafka_route leader = {.kind = KAFKA_TO_SERVER,
                                       .server = kafka_server_of(&site.rig.client, row().leader, false)};
    const struct describe_cluster_response *response =
        ask(&site.rig, leader, API_DESCRIBE_CLUSTER, 1, &request, no_error);

    for (int32_t i = 0; i < response->problems_count; i++) {
        if (string_is(response->problems[i].name, name)) {
            return response->problems[i].severity == (int8_t)severity;
        }
    }
    return false;
}

static bool reports_unreadable(void)
{
    return reports("remote_unreadable", PROBLEM_UNHEALTHY);
}

/* Damages the first object, which one consumer then asks for once. */
static void fail_one_read(enum sim_damage damage)
{
    struct fetch_request_topics_partitions wanted = {.partition_max_bytes = 1000};
    struct fetch_request_topics topic = {.topic = STRING(TOPIC), .partitions = &wanted, .partitions_count = 1};
    const struct store_location location = {.cluster = tier_cluster_id(leader_shard()), .topic = site.id};
    struct store_inventory data = {0};
    struct fetch_request request;

    assert_int_equal(store_inventory_load(&data, sim_store_of(site.store, NULL), &(struct store_call){0},
                                          store_folder_of_kind(&location, STORE_KIND_DATA).text), STATUS_OK);
    assert_true(sim_store_damage(site.store, data.items[0].name.text, damage, VALUE_SIZE));
    store_inventory_deinit(&data);
    fetch_request_init(&request);
    wanted.current_leader_epoch = wanted.last_fetched_epoch = -1;
    request.topics = &topic;
    request.topics_count = request.min_bytes = 1;
    request.max_wait_ms = 2000;
    assert_int_equal(fetch_error(ask(&site.rig, to_leader(), API_FETCH, 12, &request, no_error)),
                     ERROR_KAFKA_STORAGE_ERROR);
}

static void a_node_is_unhealthy_while_it_cannot_read_an_object(void **state)
{
    (void)state;
    send_records(20);
    wait_ns(SETTLE_NS);
    assert_false(reports_unreadable());
    fail_one_read(SIM_DAMAGE_FLIPPED);
    for (int i = 0; i < 20; i++) {
        wait_ns(3 * NS_PER_SECOND);
        assert_true(reports_unreadable());
    }
    sim_store_repair(site.store);
    wait_ns(SETTLE_NS);
    assert_false(reports_unreadable());

    wait_ns(600 * NS_PER_SECOND); /* the chunk leaves the cache */
    fail_one_read(SIM_DAMAGE_MISSING);
    delete_before(1);
    wait_ns(SETTLE_NS);
    assert_true(reports_unreadable());
    delete_before(19);
    wait_ns(SETTLE_NS);
    assert_false(reports_unreadable());
}

static void lose_objects(enum store_kind kind)
{
    const struct store_location location = {.cluster = tier_cluster_id(leader_shard()), .topic = site.id};

    assert_int_equal(store_inventory_erase_folder(sim_store_of(site.store, NULL), &(struct store_call){0},
                                                  store_folder_of_kind(&location, kind).text), STATUS_OK);
}

static void offload_and_lose(enum store_kind kind)
{
    send_records(4);
    wait_ns(SETTLE_NS);
    lose_objects(kind);
}

static void repair(enum tier_operation operation)
{
    assert_true(operator_requests(site.world, site.cluster, operation));
    wait_ns(2 * SETTLE_NS);
}

static void a_loss_is_unhealthy_until_it_is_given_up_and_then_a_notice(void **state)
{
    (void)state;
    offload_and_lose(STORE_KIND_DATA);
    repair(TIER_REPAIR);
    assert_true(reports_unreadable());
    repair(TIER_FORCE_REPAIR);
    assert_false(reports_unreadable());
    assert_true(reports("remote_records_lost", PROBLEM_NOTICE));
    repair(TIER_REPAIR);
    assert_false(reports_unreadable() || reports("remote_records_lost", PROBLEM_NOTICE));
}

static void a_lost_manifest_is_unhealthy_before_a_consumer_needs_it(void **state)
{
    (void)state;
    offload_and_lose(STORE_KIND_MANIFEST);
    for (unsigned i = 0; i < NODES; i++) {
        sim_process_crash(cluster_node(site.cluster, i), SIM_KILL);
        sim_process_start(cluster_node(site.cluster, i));
    }
    wait_ns(60 * NS_PER_SECOND);
    send_records(1); /* the client learns the new leader */
    assert_true(reports_unreadable());
    repair(TIER_REPAIR);
    assert_false(reports_unreadable());
}

static void an_outage_is_unhealthy_once_records_have_left_the_disk(void **state)
{
    (void)state;
    for (int outage = 0; outage < 2; outage++) {
        set_store_down(true);
        send_records(10);
        wait_ns(SETTLE_NS);
        assert_int_equal(reports_unreadable(), outage > 0);
        set_store_down(false);
        wait_ns(2 * SETTLE_NS);
        assert_false(reports_unreadable());
    }
}

#define KEPT_SEGMENT "/data/events-0/00000000000000000001"

static void a_leader_without_its_producers_is_unhealthy_until_a_repair_finds_them(void **state)
{
    (void)state;
    assert_int_equal(send_record(7, 0), 0);
    wait_ns(SETTLE_NS);
    configure(CONFIG_TOPIC, "local.retention.ms", "-2");
    set_store_down(true);
    assert_int_equal(send_record(8, 0), 1);
    lose_objects(STORE_KIND_MANIFEST);
    for (unsigned i = 0; i < NODES; i++) {
        sim_process_crash(node(i), SIM_KILL);
        assert_int_equal(disk_remove(sim_disk(node(i)), KEPT_SEGMENT ".producers"), STATUS_OK);
        assert_int_equal(disk_remove(sim_disk(node(i)), KEPT_SEGMENT ".snapshot"), STATUS_OK);
        sim_process_start(node(i));
    }
    for (int reachable = 0; reachable < 2; reachable++) {
        set_store_down(!reachable);
        wait_ns(60 * NS_PER_SECOND);
        assert_true(reports_unreadable());
    }
    repair(TIER_REPAIR);
    assert_int_equal(send_record(7, 0), 0);
    assert_false(reports_unreadable());
}

static void restart_nodes_with(struct sim_store *store)
{
    for (unsigned i = 0; i < NODES; i++) {
        sim_process_crash(node(i), SIM_KILL);
        sim_store_divert(site.store, node(i), store);
        sim_process_start(node(i));
    }
}

/* The copy has the newest claim when the nodes start. */
static void nodes_with_a_copy_of_the_store_are_unhealthy_and_upload_nothing(void **state)
{
    (void)state;
    send_records(2);
    wait_ns(SETTLE_NS);
    send_records(2);
    struct sim_store *copy = sim_store_copy(site.store);
    const size_t count = sim_store_count(copy, "");

    restart_nodes_with(copy);
    wait_ns(3 * SETTLE_NS);
    send_records(1);
    assert_int_equal(sim_store_count(copy, ""), count);
    assert_true(reports("store_differs", PROBLEM_UNHEALTHY));
    expect_starts(0, 2);

    restart_nodes_with(site.store);
    wait_ns(3 * SETTLE_NS);
    expect_starts(0, 5);
    (void)expect_records(0, 5);
    assert_false(reports("store_differs", PROBLEM_UNHEALTHY));
    sim_store_destroy(copy);
}

static void another_address_is_accepted_unless_it_is_a_replica(void **state)
{
    (void)state;
    send_records(2);
    wait_ns(SETTLE_NS);
    struct sim_store *replicated = sim_store_replicate(site.store);

    for (unsigned i = 0; i < NODES; i++) {
        sim_store_of(site.store, node(i))->url = "s3://other";
    }
    restart_nodes_with(replicated);
    wait_ns(SETTLE_NS);
    send_records(3);
    wait_ns(70 * NS_PER_SECOND);
    assert_int_equal(pointer().end_offset, 2);
    assert_true(reports("store_differs", PROBLEM_UNHEALTHY));

    restart_nodes_with(site.store);
    wait_ns(50 * NS_PER_SECOND);
    expect_starts(0, 5);
    (void)expect_records(0, 5);
    assert_false(reports("store_differs", PROBLEM_UNHEALTHY));
    assert_true(sim_store_count(site.store, CLUSTER_ID "/cluster/claim/") <= 2); /* the notes are gone */
}

static void a_ping_that_arrives_after_the_next_claim_is_answered(void **state)
{
    struct store *store = sim_store_of(site.store, NULL);
    const struct store_name folder = {"slow/"};
    const struct store_claim first = {.number = 1};
    struct store_call call = {0};
    struct store_claims found;
    bool answered;

    (void)state;
    for (int64_t number = 2; number <= 3; number++) {
        assert_int_equal(store_claim_put(store, &call, &folder, (struct store_claim){.number = number}, &found),
                         STATUS_OK);
        assert_int_equal(store_claim_ping(store, &call, &folder, first, 7, &answered), STATUS_OK);
        assert_int_equal(answered, number == 3);
    }
    assert_int_equal(sim_store_count(site.store, folder.text), 2); /* the last claim and the answer */
}

static void an_outage_does_not_let_nodes_write_manifests_to_a_replica(void **state)
{
    (void)state;
    send_records(2);
    wait_ns(SETTLE_NS);
    for (unsigned i = 0; i < NODES; i++) {
        sim_store_of(site.store, node(i))->url = "s3://other";
    }
    restart_nodes_with(sim_store_replicate(site.store));
    wait_ns(SETTLE_NS);
    delete_before(1);
    for (int known = 0; known < 2; known++) { /* before and after the pings have timed out */
        set_store_down(true);
        wait_ns(45 * NS_PER_SECOND);
        assert_int_equal(pointer().start_offset, 0);
        assert_int_equal(reports("store_differs", PROBLEM_UNHEALTHY), known);
        set_store_down(false);
        wait_ns(90 * NS_PER_SECOND);
    }
}

static void running_nodes_ping_a_controller_with_a_new_address(void **state)
{
    struct store *controllers = sim_store_of(site.store, cluster_controller(site.cluster, 0));

    (void)state;
    send_records(2);
    wait_ns(SETTLE_NS);
    controllers->url = "s3://alias";
    wait_ns(40 * NS_PER_SECOND);
    send_records(1);
    wait_ns(SETTLE_NS);
    assert_int_equal(pointer().end_offset, 3);
    struct sim_store *replicated = sim_store_replicate(site.store);

    for (unsigned i = 0; i < NODES; i++) {
        sim_store_divert(site.store, node(i), replicated);
    }
    controllers->url = "s3://source";
    wait_ns(15 * NS_PER_SECOND);
    send_records(1);
    wait_ns(70 * NS_PER_SECOND);
    assert_int_equal(pointer().end_offset, 3);
    assert_true(reports("store_differs", PROBLEM_UNHEALTHY));
}

static void running_nodes_notice_that_the_controller_has_moved_to_a_copy(void **state)
{
    struct sim_process *controller = cluster_controller(site.cluster, 0);

    (void)state;
    wait_ns(SETTLE_NS);
    struct sim_store *copy = sim_store_copy(site.store);

    sim_store_divert(site.store, controller, copy);
    wait_ns(90 * NS_PER_SECOND);
    send_records(2);
    wait_ns(SETTLE_NS);
    assert_int_equal(pointer().end_offset, 0);
    assert_true(reports("store_differs", PROBLEM_UNHEALTHY));

    sim_store_divert(site.store, controller, site.store);
    wait_ns(2 * SETTLE_NS);
    assert_int_equal(pointer().end_offset, 2);
    assert_false(reports("store_differs", PROBLEM_UNHEALTHY));
    sim_store_destroy(copy);
}

/* Creates the topic `name`, which the same node will erase as TOPIC. */
static struct uuid create_neighbour(char name[2])
{
    struct create_topics_request_topics_configs configs[] = {
        {.name = STRING("remote.storage.enable"), .value = STRING("true")},
        {.name = STRING("remote.undelete.ms"), .value = STRING("2000")}};
    struct create_topics_request_topics topic = {
        .name = {name, 1}, .num_partitions = 1, .replication_factor = 1, .configs = configs, .configs_count = 2};
    const struct create_topics_request request = {.topics = &topic, .topics_count = 1, .timeout_ms = PATIENCE_MS};

    for (name[0] = 'a';; name[0]++) {
        ask(&site.rig, to_any_node(), API_CREATE_TOPICS, 7, &request, create_topics_error);
        const struct image *image = peek_image(site.cluster);
        const struct uuid id = topic_image_id(image_topic_by_name(image, topic.name));

        if (tier_eraser(image, id) == tier_eraser(image, site.id)) {
            return id;
        }
    }
}

/* Returns the topic's folder. */
static struct store_name delete_with_objects(struct string name, struct store_location location, int count)
{
    const struct delete_topics_request request = {.topic_names = &name, .topic_names_count = 1, .timeout_ms = 10000};

    ask(&site.rig, to_any_node(), API_DELETE_TOPICS, 5, &request, delete_topics_error);
    for (struct store_key key = {.location = location, .epoch = 9}; key.number < count; key.number++) {
        assert_int_equal(store_put_bytes(sim_store_of(site.store, NULL), &(struct store_call){0},
                                         store_name_format(&key).text, bytes_of("x", 1)), STATUS_OK);
    }
    return store_folder_of_topic(&location);
}

static bool is_erased(void *folder)
{
    return sim_store_count(site.store, folder) == 0;
}

static void a_large_purge_takes_few_requests_and_holds_up_no_other(void **state)
{
    struct store_location location = {.cluster = tier_cluster_id(leader_shard()), .topic = site.id};
    char name[2] = "";
    const struct uuid neighbour = create_neighbour(name);

    (void)state;
    configure(CONFIG_TOPIC, "remote.undelete.ms", "1000");
    wait_ns(SETTLE_NS);
    sim_store_faults_set(site.store, &(struct sim_store_faults){.slow_per_million = 1000000, .slow_ns = NS_PER_SECOND});
    struct store_name large = delete_with_objects(STRING(TOPIC), location, 15 * STORE_REMOVE_MAX);

    location.topic = neighbour;
    struct store_name small = delete_with_objects(string_of(name), location, 2);

    assert_true(sim_run_until(site.world, is_erased, small.text, 10 * NS_PER_SECOND));
    assert_true(sim_run_until(site.world, is_erased, large.text, 40 * NS_PER_SECOND));
}

#define MINUTE_NS (60 * NS_PER_SECOND)

static bool reports_overdue(void)
{
    return reports("backup_overdue", PROBLEM_UNHEALTHY);
}

static void stop_all_for(uint64_t duration_ns)
{
    sim_process_crash(cluster_controller(site.cluster, 0), SIM_KILL);
    for (unsigned i = 0; i < NODES; i++) {
        sim_process_crash(node(i), SIM_KILL);
    }
    wait_ns(duration_ns);
    cluster_start(site.cluster);
    wait_ns(FAILOVER_NS);
}

static void a_controller_that_cannot_reach_the_store_makes_backups_overdue(void **state)
{
    (void)state;
    send_records(1);
    wait_ns(25 * MINUTE_NS);
    assert_false(reports_overdue()); /* the cluster is only idle */
    sim_store_faults_set(site.store, &(struct sim_store_faults){.cut_off = cluster_controller(site.cluster, 0)});
    wait_ns(21 * MINUTE_NS);
    assert_true(reports_overdue());
    stop_all_for(0);
    wait_ns(2 * MINUTE_NS);
    assert_true(reports_overdue());
    set_store_down(false);
    wait_ns(3 * MINUTE_NS);
    assert_false(reports_overdue());
}

static void a_store_that_has_never_worked_makes_backups_overdue(void **state)
{
    (void)state;
    set_up_site_with(1, true);
    send_records(1);
    assert_false(reports_overdue());
    wait_ns(21 * MINUTE_NS);
    assert_true(reports_overdue());
    set_store_down(false);
    wait_ns(3 * MINUTE_NS);
    assert_false(reports_overdue());
}

static void a_leader_that_cannot_upload_is_overdue(void **state)
{
    (void)state;
    sim_store_faults_set(site.store, &(struct sim_store_faults){.cut_off = node(leader_index())});
    send_records(1);
    wait_ns(2 * MINUTE_NS);
    assert_true(reports_overdue());
    set_store_down(false);
    wait_ns(2 * MINUTE_NS);
    assert_false(reports_overdue());
}

static void a_backlog_is_overdue_only_if_it_does_not_shrink(void **state)
{
    (void)state;
    send_records(2000);
    configure(CONFIG_BROKER, "remote.log.manager.copy.max.bytes.per.second", "2000");
    configure(CONFIG_TOPIC, "remote.storage.enable", "true");
    for (int i = 0; i < 9; i++) {
        wait_ns(10 * NS_PER_SECOND);
        assert_false(reports_overdue());
    }
    assert_in_range(pointer().end_offset, 1, 1999);
    for (int i = 0; i < 18; i++) {
        send_records(200);
        wait_ns(10 * NS_PER_SECOND);
    }
    assert_true(reports_overdue());
}

static void a_cluster_that_was_off_overnight_is_not_overdue(void **state)
{
    (void)state;
    wait_ns(SETTLE_NS);
    set_store_down(true); /* it also starts later than the cluster */
    send_records(1);
    stop_all_for(600 * MINUTE_NS);
    for (int i = 0; i < 120; i++) {
        assert_false(reports_overdue());
        set_store_down(false);
        wait_ns(NS_PER_SECOND);
    }
}

static void a_guest_is_unhealthy(void **state)
{
    (void)state;
    send_records(1);
    wait_ns(SETTLE_NS);
    cluster_restore_at_start(site.cluster, 0, (struct bytes){0});
    stop_all_for(0);
    wait_ns(MINUTE_NS);
    assert_true(reports("store_not_owned", PROBLEM_UNHEALTHY));
}

static size_t copy_objects(void)
{
    wait_ns(SETTLE_NS);
    return sim_store_count(site.store, CLUSTER_ID "/cluster/copy/");
}

static void copies_follow_the_default_and_outlast_it(void **state)
{
    (void)state;
    send_records(4);
    configure(CONFIG_TOPIC, "remote.undelete.ms", "90000");
    configure(CONFIG_BROKER, "log.remote.backup.enable", "true");
    assert_true(copy_objects() > 0);
    configure(CONFIG_BROKER, "log.remote.backup.enable", "false");
    assert_true(copy_objects() > 0);
    wait_ns(3 * MINUTE_NS);
    assert_int_equal(copy_objects(), 0);

    sim_store_faults_set(site.store, &(struct sim_store_faults){.cut_off = node(leader_index())});
    configure(CONFIG_BROKER, "log.remote.backup.enable", "true");
    wait_ns(121 * MINUTE_NS);
    assert_true(reports_overdue());
}

static void read_backups(void *status)
{
    *(struct backups_status *)status = backups_status(leader_shard()->backups);
}

static void a_long_first_copy_is_not_overdue(void **state)
{
    struct backups_status status;

    (void)state;
    for (int i = 0; i < 100; i++) {
        send_records(1);
        wait_ns(NS_PER_SECOND); /* each gets a segment, and so an object */
    }
    configure(CONFIG_TOPIC, "remote.backup.enable", "true");
    sim_store_faults_set(site.store, &(struct sim_store_faults){.slow_per_million = 1000000, .slow_ns = 4 * MINUTE_NS});
    wait_ns(125 * MINUTE_NS);
    sim_process_run(node(leader_index()), leader_shard()->index, read_backups, &status);
    assert_true(status.copy_age_ms > (int64_t)(120 * MINUTE_NS / NS_PER_MS));
    assert_false(status.overdue);
    set_store_down(false);
    wait_ns(5 * MINUTE_NS);
}

/* Waits for the next periodic backup of new records, and returns how often the leader has found damage. */
static uint64_t damage_found_by_next_backup(void)
{
    struct backups_status status;

    send_records(1);
    wait_ns(61 * MINUTE_NS);
    sim_process_run(node(leader_index()), leader_shard()->index, read_backups, &status);
    assert_int_equal(status.unconfirmed, 0);
    return status.damaged;
}

static void the_next_backup_reports_and_replaces_lost_objects(void **state)
{
    const enum store_kind kinds[] = {STORE_KIND_DATA, STORE_KIND_MANIFEST};

    (void)state;
    configure(CONFIG_TOPIC, "remote.backup.enable", "true");
    assert_int_equal(damage_found_by_next_backup(), 0);
    restart(leader_index(), SIM_KILL);
    assert_int_equal(damage_found_by_next_backup(), 0);
    assert_false(was_logged("backup_damaged") || reports("backup_damaged", PROBLEM_NOTICE));

    for (size_t i = 0; i < ARRAY_COUNT(kinds); i++) {
        const struct store_location location = {
            .cluster = tier_cluster_id(leader_shard()), .topic = site.id, .copy = true};

        assert_int_equal(store_inventory_erase_folder(sim_store_of(site.store, NULL), &(struct store_call){0},
                                                      store_folder_of_kind(&location, kinds[i]).text), STATUS_OK);
        assert_int_equal(damage_found_by_next_backup(), i + 1);
        assert_true(was_logged("backup_damaged"));
        assert_int_equal(damage_found_by_next_backup(), i + 1);
        assert_true(reports("backup_damaged", PROBLEM_NOTICE));
        repair(TIER_REPAIR);
        assert_int_equal(damage_found_by_next_backup(), i + 1);
        assert_false(reports("backup_damaged", PROBLEM_NOTICE));
    }
}

int main(int count, char **arguments)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test_setup_teardown(a_node_is_unhealthy_while_it_cannot_read_an_object, set_up, tear_down),
        cmocka_unit_test_setup_teardown(a_loss_is_unhealthy_until_it_is_given_up_and_then_a_notice, set_up, tear_down),
        cmocka_unit_test_setup_teardown(a_lost_manifest_is_unhealthy_before_a_consumer_needs_it, set_up, tear_down),
        cmocka_unit_test_setup_teardown(an_outage_is_unhealthy_once_records_have_left_the_disk, set_up, tear_down),
        cmocka_unit_test_setup_teardown(a_leader_without_its_producers_is_unhealthy_until_a_repair_finds_them, set_up,
                                        tear_down),
        cmocka_unit_test_setup_teardown(nodes_with_a_copy_of_the_store_are_unhealthy_and_upload_nothing, set_up,
                                        tear_down),
        cmocka_unit_test_setup_teardown(another_address_is_accepted_unless_it_is_a_replica, set_up, tear_down),
        cmocka_unit_test_setup_teardown(a_ping_that_arrives_after_the_next_claim_is_answered, set_up, tear_down),
        cmocka_unit_test_setup_teardown(an_outage_does_not_let_nodes_write_manifests_to_a_replica, set_up, tear_down),
        cmocka_unit_test_setup_teardown(running_nodes_ping_a_controller_with_a_new_address, set_up, tear_down),
        cmocka_unit_test_setup_teardown(running_nodes_notice_that_the_controller_has_moved_to_a_copy, set_up,
                                        tear_down),
        cmocka_unit_test_setup_teardown(a_large_purge_takes_few_requests_and_holds_up_no_other, set_up, tear_down),
        cmocka_unit_test_setup_teardown(a_controller_that_cannot_reach_the_store_makes_backups_overdue, set_up,
                                        tear_down),
        cmocka_unit_test_teardown(a_store_that_has_never_worked_makes_backups_overdue, tear_down),
        cmocka_unit_test_setup_teardown(a_leader_that_cannot_upload_is_overdue, set_up, tear_down),
        cmocka_unit_test_setup_teardown(a_backlog_is_overdue_only_if_it_does_not_shrink, set_up_local, tear_down),
        cmocka_unit_test_setup_teardown(a_cluster_that_was_off_overnight_is_not_overdue, set_up, tear_down),
        cmocka_unit_test_setup_teardown(a_guest_is_unhealthy, set_up, tear_down),
        cmocka_unit_test_setup_teardown(copies_follow_the_default_and_outlast_it, set_up_local, tear_down),
        cmocka_unit_test_setup_teardown(a_long_first_copy_is_not_overdue, set_up_local, tear_down),
        cmocka_unit_test_setup_teardown(the_next_backup_reports_and_replaces_lost_objects, set_up_local, tear_down),
    };

    if (count > 1) {
        cmocka_set_test_filter(arguments[1]);
    }
    return cmocka_run_group_tests(tests, NULL, NULL);
}

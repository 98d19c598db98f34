/* Backups in the store, restores of whole clusters from there, and the group offsets of undeleted topics. */
#include "common/config/controller_config.h"
#include "common/metadata/restored_partitions.h"
#include "common/tier/copies.h"
#include "common/tier/tier.h"
#include "controller/machine/machine.h"
#include "controller/restore.h"
#include "controller/store/backups.h"
#include "controller/store/keeper.h"
#include "controller/store/survey.h"
#include "storage-node/backup/backups_private.h"
#include "storage-node/node/node_private.h"
#include "tests/sim/checkers/peek.h"
#include "tests/sim/tests/store/store_rig.h"
#include "tests/sim/tier/twin.h"
#include "tests/sim/world/store.h"
#include "wire/delete_records.h"
#include "wire/delete_topics.h"
#include "wire/describe_cluster.h"
#include "wire/incremental_alter_configs.h"

#include <stdlib.h>

#define NEW_ID "TmV3Q2x1c3Rlcklk0000AA"
/* Long enough to find that the old cluster makes no claims. */
#define SILENCE_NS (30 * NS_PER_SECOND)
#define GRACE "log.remote.undelete.ms"

/* --- the offline command --- */

static uint64_t offline_now(struct env *env)
{
    (void)env;
    return 0;
}

static int64_t offline_wall(struct env *env)
{
    (void)env;
    return SIM_WALL_START_MS;
}

static uint64_t offline_random(struct env *env)
{
    return 0x0123456789abcdefU + env->turn++;
}

/* Runs it on the disk of the new cluster's controller, whose file has `cluster_id`. */
static enum status restore_as(struct site *site, const char *cluster_id, struct store_restore request)
{
    static const struct env_ops ops = {.now_ns = offline_now, .wall_ms = offline_wall, .random = offline_random};
    char id_setting[64];
    const char *const settings[] = {"node.id=1", "process.roles=controller", "metadata.log.dir=/data", id_setting,
                                    "listeners=CONTROLLER://controller-b1:9093",
                                    "controller.quorum.voters=1@controller-b1:9093"};
    const struct config_inputs inputs = {.settings = settings, .setting_count = ARRAY_COUNT(settings)};
    struct controller_options options;
    struct config *config;
    struct arena arena;
    struct env env;

    if (site->restored.scene.cluster == NULL) {
        add_cluster(site, &site->restored, "b", NEW_ID, request.nodes > 0 ? (unsigned)request.nodes : OLD_NODES);
    }
    (void)snprintf(id_setting, sizeof(id_setting), "cluster.id=%s", cluster_id);
    arena_init(&arena, SIZE_MAX / 2);
    assert_int_equal(config_read(controller_config_schema(), &inputs, &config, &site->problem), STATUS_OK);
    assert_int_equal(controller_options_read(config, &arena, &options, &site->problem), STATUS_OK);
    options.store = sim_store_offline(site->store);
    env_init(&env, &ops, sim_disk(cluster_controller(site->restored.scene.cluster, 0)), NULL);
    buffer_clear(&site->report);
    const enum status status = controller_restore_from_store(&env, &options, &request, &site->report, &site->problem);

    buffer_append(&site->report, "", 1);
    env_deinit(&env);
    arena_deinit(&arena);
    config_destroy(config);
    return status;
}

static void expect_text(const char *text, const char *part)
{
    if (strstr(text, part) == NULL) {
        fail_msg("\"%s\" is not in:\n%s", part, text);
    }
}

static void expect_report(const struct site *site, const char *part)
{
    expect_text((const char *)site->report.data, part);
}

static void lose_cluster(const struct rig *rig)
{
    sim_run_for(rig->scene.world, SETTLE_NS);
    sim_process_crash(cluster_controller(rig->scene.cluster, 0), SIM_POWER_CUT);
    for (unsigned i = 0; i < cluster_node_count(rig->scene.cluster); i++) {
        sim_process_crash(cluster_node(rig->scene.cluster, i), SIM_POWER_CUT);
    }
}

static void remove_newest(const struct site *site, const char *folder)
{
    struct store *store = sim_store_of(site->store, NULL);
    struct store_inventory inventory = {0};
    struct store_call call = {0};

    assert_int_equal(store_inventory_load(&inventory, store, &call, folder), STATUS_OK);
    assert_true(inventory.count > 0);
    assert_int_equal(store_remove(store, &call, inventory.items[inventory.count - 1].name.text), STATUS_OK);
    store_inventory_deinit(&inventory);
}

/* --- tests --- */

static void a_cluster_returns_on_fewer_nodes_with_capped_offsets(void **state)
{
    struct site *site = *state;
    struct rig *old = &site->old;
    struct rig *restored = &site->restored;

    create_topic(old, "tiered", TIERED);
    produce(old, 0, 7, 0);
    commit(old, 0, 1000);
    create_topic(old, "plain", NULL);
    produce(old, 0, 4, 0);
    commit(old, 0, 4);
    create_topic(old, "copied", COPIED);
    produce(old, 0, 5, 0);
    commit(old, 0, 3);
    produce(old, 0, 2, begin_transaction(old));
    lose_cluster(old);
    const size_t old_objects = sim_store_count(site->store, CLUSTER_ID "/");

    assert_int_equal(restore_as(site, NEW_ID, (struct store_restore){.nodes = 2, .confirmed = true}), STATUS_OK);
    expect_report(site, "  tiered: 7 offsets");
    expect_report(site, "  copied: 7 offsets");
    expect_report(site, "  plain: all records");
    expect_report(site, "The new cluster's id is " NEW_ID);
    expect_report(site, "Other controllers need\ncluster.id=" NEW_ID);

    sim_process_start(cluster_controller(restored->scene.cluster, 0));
    sim_process_start(cluster_node(restored->scene.cluster, 0));
    sim_run_for(site->world, 2 * SETTLE_NS);
    assert_int_equal(image_broker_count(image_of(restored)), 1);
    assert_int_equal(image_holdings(image_of(restored), CLUSTER_NODE_ID_FIRST)->replicas, 0);
    sim_process_start(cluster_node(restored->scene.cluster, 1));
    await_service(restored);
    add_client(restored, "client-b");
    sim_run_for(site->world, 70 * NS_PER_SECOND); /* beyond the retention of offsets */
    expect_log(restored, "tiered", 2, 0, 7);
    expect_log(restored, "copied", 2, 0, 8); /* with the marker that aborts the transaction */
    expect_log(restored, "plain", 2, 0, 0);
    assert_int_equal(committed(restored, "tiered"), 7);
    assert_int_equal(committed(restored, "copied"), 3);
    assert_int_equal(committed(restored, "plain"), 0);
    assert_int_equal(
        image_restored_partition(image_of(restored), (struct topic_partition){id_of(restored, "copied"), 0}).end_offset,
        0);

    restored->topic = STRING("tiered");
    produce(restored, 0, 1, 0);
    configure(restored, CONFIG_BROKER, "", RESTORE_PAUSE_KEY, "false");
    sim_run_for(site->world, SETTLE_NS);
    expect_log(restored, "tiered", 2, 0, 8);
    assert_int_equal(committed(restored, "tiered"), -1);
    assert_int_equal(sim_store_count(site->store, CLUSTER_ID "/"), old_objects);
    configure(restored, CONFIG_BROKER, "", GRACE, "10000");
    configure(restored, CONFIG_BROKER, "", RESTORE_GONE_KEY, "true");
    sim_run_for(site->world, SILENCE_NS);
    assert_int_equal(sim_store_count(site->store, CLUSTER_ID "/cluster/"), 0);
    assert_true(sim_store_count(site->store, CLUSTER_ID "/") > 0);
}

static bool has_downloaded_some(void *context)
{
    const struct rig *rig = context;
    const struct partition *replica =
        image_of(rig) != NULL ? peek_replica(rig->scene.cluster, CLUSTER_NODE_ID_FIRST, id_of(rig, "copied"), 0) : NULL;

    return replica != NULL && partition_log_end_offset(replica->log) > 0;
}

static void downloads_outlast_power_cuts_and_a_failing_store(void **state)
{
    struct site *site = *state;
    struct rig *restored = &site->restored;

    create_topic(&site->old, "copied", COPIED);
    configure(&site->old, CONFIG_TOPIC, "copied", "segment.ms", "100");
    for (int i = 0; i < 10; i++) {
        produce(&site->old, 0, 3, 0);
        sim_run_for(site->world, 2 * NS_PER_SECOND);
    }
    assert_true(sim_store_count(site->store, copies_of(&site->old, "copied", STORE_KIND_DATA).text) >= 10);
    delete_records(&site->old, 4); /* within the second batch */
    lose_cluster(&site->old);
    assert_int_equal(restore_as(site, NEW_ID, (struct store_restore){.confirmed = true}), STATUS_OK);
    sim_store_faults_set(site->store, &(struct sim_store_faults){.refuse_per_million = 200000});
    cluster_start(restored->scene.cluster);
    assert_true(sim_run_until(site->world, has_downloaded_some, restored, PATIENCE_MS * NS_PER_MS));
    sim_store_faults_set(site->store, &(struct sim_store_faults){.down = true});
    sim_process_crash(cluster_node(restored->scene.cluster, 0), SIM_POWER_CUT);
    sim_process_start(cluster_node(restored->scene.cluster, 0));
    sim_run_for(site->world, 20 * NS_PER_SECOND);
    assert_int_equal(peek_high_watermark(restored->scene.cluster, id_of(restored, "copied"), 0), -1);

    /* A stop in the middle of a download leaves no memory behind. */
    cluster_stop(restored->scene.cluster, cluster_node(restored->scene.cluster, 1));
    sim_run_for(site->world, 20 * NS_PER_SECOND);
    sim_process_start(cluster_node(restored->scene.cluster, 1));
    sim_store_faults_set(site->store, &(struct sim_store_faults){0});
    await_service(restored);
    expect_log(restored, "copied", OLD_NODES, 4, 30);
}

static void count_removal(void *context, const char *name)
{
    ((struct site *)context)->removed += strstr(name, "/copy/") != NULL && strstr(name, "/data/") != NULL ? 1 : 0;
}

static void copies_share_objects_and_two_are_kept(void **state)
{
    struct site *site = *state;
    struct rig *old = &site->old;

    create_topic(old, "copied", COPIED);
    const struct store_name data = copies_of(old, "copied", STORE_KIND_DATA);
    const struct store_name manifests = copies_of(old, "copied", STORE_KIND_MANIFEST);

    configure(old, CONFIG_TOPIC, "copied", "segment.ms", "100");
    sim_store_watch(site->store, count_removal, site);
    for (int i = 0; i < 4; i++) {
        produce(old, 0, 1, 0);
        sim_run_for(site->world, SETTLE_NS);
    }
    assert_int_equal(sim_store_count(site->store, data.text), 4);
    assert_int_equal(sim_store_count(site->store, manifests.text), 2);
    assert_int_equal(site->removed, 0);
    assert_int_equal(sim_store_count(site->store, CLUSTER_ID "/cluster/metadata/"), STORE_BACKUPS_KEPT);

    remove_newest(site, data.text);
    sim_run_for(site->world, 3 * SETTLE_NS);
    assert_int_equal(restore_as(site, NEW_ID, (struct store_restore){0}), STATUS_OK);
    expect_report(site, "  copied: 4 offsets");

    configure(old, CONFIG_TOPIC, "copied", "remote.undelete.ms", "20000");
    configure(old, CONFIG_TOPIC, "copied", COPIED, "false");
    sim_run_for(site->world, SETTLE_NS);
    assert_int_equal(restore_as(site, NEW_ID, (struct store_restore){0}), STATUS_OK);
    expect_report(site, "  copied: 4 offsets");
    sim_run_for(site->world, 30 * NS_PER_SECOND);
    assert_int_equal(sim_store_count(site->store, data.text) + sim_store_count(site->store, manifests.text), 0);
}

/* Creates a topic during a short outage of the store, and returns how many copies have failed on all nodes. */
static uint64_t copy_failures_of_outage(struct site *site, const char *topic, const char *enable)
{
    uint64_t failures = 0;

    sim_store_faults_set(site->store, &(struct sim_store_faults){.down = true});
    create_topic(&site->old, topic, enable);
    sim_run_for(site->world, SETTLE_NS);
    sim_store_faults_set(site->store, &(struct sim_store_faults){.down = false});
    sim_run_for(site->world, 5 * SETTLE_NS);
    for (unsigned i = 0; i < OLD_NODES; i++) {
        const struct service *service = &cluster_node_running(site->old.scene.cluster, i)->service;

        for (uint32_t j = 0; j < service->shard_count; j++) {
            failures += service->shards[j].backups->failures;
        }
    }
    return failures;
}

static void only_a_copied_topic_reports_failed_copies(void **state)
{
    assert_int_equal(copy_failures_of_outage(*state, "tiered", TIERED), 0);
    assert_true(copy_failures_of_outage(*state, "copied", COPIED) > 0);
}

static void the_report_names_what_the_store_has_lost(void **state)
{
    struct site *site = *state;
    struct rig *old = &site->old;
    struct store_location tiered = {0};

    create_topic(old, "tiered", TIERED);
    produce(old, 0, 7, 0);
    create_topic(old, "idle", TIERED);
    create_topic(old, "copied", COPIED);
    produce(old, 0, 5, 0);
    sim_run_for(site->world, SETTLE_NS);
    const struct store_name data = copies_of(old, "copied", STORE_KIND_DATA);

    tiered.topic = id_of(old, "tiered");
    assert_int_equal(uuid_parse(STRING(CLUSTER_ID), &tiered.cluster), STATUS_OK);
    lose_cluster(old);
    remove_newest(site, data.text);
    remove_newest(site, store_folder_of_kind(&tiered, STORE_KIND_DATA).text);
    const size_t objects = sim_store_count(site->store, "");

    assert_int_equal(restore_as(site, CLUSTER_ID, (struct store_restore){0}), STATUS_OK);
    expect_report(site, "  tiered: 1 of its objects");
    expect_report(site, "  idle: any records of 1 of 1 partitions, which were never uploaded");
    expect_report(site, "  copied: all records of 1 of 1 partitions (damaged or deleted)");
    expect_report(site, "needs a new id");
    assert_int_equal(restore_as(site, CLUSTER_ID, (struct store_restore){.confirmed = true}), STATUS_INVALID);
    expect_text(site->problem.text, "needs a new id");
    assert_int_equal(restore_as(site, NEW_ID, (struct store_restore){.source = NEW_ID}), STATUS_INVALID);
    expect_report(site, "  " CLUSTER_ID "  as of 2026-01-01");
    assert_int_equal(sim_store_count(site->store, ""), objects);
}

/* Restores a partition of seven records without its objects of one kind, and repairs it. */
static void restore_without(struct site *site, enum store_kind kind)
{
    struct rig *restored = &site->restored;
    struct store_location location = {0};
    char uploaded[SURVEY_TIME_SIZE];
    struct store_inventory data = {0};
    struct store *store = sim_store_of(site->store, NULL);
    struct store_call call = {0};

    create_topic(&site->old, "tiered", TIERED);
    produce(&site->old, 0, 7, 0);
    location.topic = id_of(&site->old, "tiered");
    assert_int_equal(uuid_parse(STRING(CLUSTER_ID), &location.cluster), STATUS_OK);
    sim_run_for(site->world, 70 * NS_PER_SECOND);
    assert_true(operator_requests(site->world, site->old.scene.cluster, TIER_REPAIR)); /* writes a later manifest */
    lose_cluster(&site->old);
    assert_int_equal(store_inventory_load(&data, store, &call, store_folder_of_kind(&location, STORE_KIND_DATA).text),
                     STATUS_OK);
    (void)survey_time(data.items[0].written_ms, uploaded);
    *strrchr(uploaded, ':') = '\0';
    store_inventory_deinit(&data);
    assert_int_equal(store_inventory_erase_folder(store, &call, store_folder_of_kind(&location, kind).text), STATUS_OK);

    assert_int_equal(restore_as(site, NEW_ID, (struct store_restore){.nodes = 1, .confirmed = true}), STATUS_OK);
    expect_report(site, uploaded);
    cluster_start(restored->scene.cluster);
    sim_run_for(site->world, 5 * SETTLE_NS);
    add_client(restored, "client-b");
    assert_true(reports(restored, "remote_unreadable", ""));
    assert_true(operator_requests(site->world, restored->scene.cluster, TIER_FORCE_REPAIR));
    sim_run_for(site->world, 5 * SETTLE_NS);
    assert_false(reports(restored, "remote_unreadable", ""));
}

static void records_without_a_manifest_are_restored(void **state)
{
    struct site *site = *state;

    restore_without(site, STORE_KIND_MANIFEST);
    expect_report(site, "  tiered: the manifests of 1 of 1 partitions");
    expect_log(&site->restored, "tiered", 1, 0, 7);
}

static void a_restored_cluster_is_unhealthy_while_objects_are_missing(void **state)
{
    struct site *site = *state;

    restore_without(site, STORE_KIND_DATA);
    expect_log(&site->restored, "tiered", 1, 7, 7);
}

/* A restart policy brings the servers back with their old files. */
static void servers_that_return_empty_do_not_replace_the_backups(void **state)
{
    struct site *site = *state;
    struct rig *old = &site->old;
    char source[64];

    create_topic(old, "copied", COPIED);
    produce(old, 0, 5, 0);
    (void)snprintf(source, sizeof(source), CLUSTER_ID "/%d", (int)(image_history_id(image_of(old)) & INT32_MAX));
    lose_cluster(old);
    sim_disk_replace(cluster_controller(old->scene.cluster, 0));
    for (unsigned i = 0; i < OLD_NODES; i++) {
        sim_disk_replace(cluster_node(old->scene.cluster, i));
    }
    cluster_start(old->scene.cluster);
    await_service(old);
    assert_int_equal(restore_as(site, NEW_ID, (struct store_restore){0}), STATUS_OK);
    expect_report(site, "  copied: 5 offsets");

    create_topic(old, "other", NULL);
    sim_run_for(site->world, SETTLE_NS);
    assert_int_equal(restore_as(site, NEW_ID, (struct store_restore){.source = CLUSTER_ID}), STATUS_INVALID);
    expect_report(site, source);
    assert_int_equal(restore_as(site, NEW_ID, (struct store_restore){.source = source}), STATUS_OK);
    expect_report(site, "  copied: 5 offsets");
}

struct keeper_look {
    const struct store_keeper *keeper;
    struct store_keeper_status status;
};

static void look_at_keeper(void *context)
{
    struct keeper_look *look = context;

    look->status = store_keeper_status(look->keeper);
}

static struct store_keeper_status keeper_of(const struct rig *rig)
{
    struct keeper_look look = {.keeper = controller_machine(cluster_controller_running(rig->scene.cluster, 0))->keeper};

    sim_process_run(cluster_controller(rig->scene.cluster, 0), 0, look_at_keeper, &look);
    return look.status;
}

static void replace_bucket(const struct site *site)
{
    assert_int_equal(
        store_inventory_erase_folder(sim_store_of(site->store, NULL), &(struct store_call){0}, CLUSTER_ID "/"),
        STATUS_OK);
}

static void a_missing_marker_is_replaced_only_while_no_topic_needs_the_store(void **state)
{
    struct site *site = *state;
    struct rig *old = &site->old;
    const struct uuid first = tier_store_id(image_of(old));

    replace_bucket(site);
    sim_run_for(site->world, SETTLE_NS);
    const struct uuid second = tier_store_id(image_of(old));

    assert_false(uuid_equal(first, second));
    assert_null(keeper_of(old).marker_error);
    assert_in_range(keeper_of(old).backup_age_ms, 0, 2000);

    create_topic(old, "tiered", TIERED);
    replace_bucket(site);
    sim_run_for(site->world, 3 * SETTLE_NS);
    assert_true(uuid_equal(second, tier_store_id(image_of(old))));
    assert_non_null(keeper_of(old).marker_error);
    assert_true(keeper_of(old).backup_age_ms > 2000);
}

/* Returns its id. */
static struct uuid delete_topic(struct rig *rig, const char *name)
{
    const struct uuid id = id_of(rig, name);

    (void)delete_by_name(rig, string_of(name), 5);
    sim_run_for(rig->scene.world, SETTLE_NS);
    return id;
}

static void undelete(struct rig *rig, struct uuid id, const char *name)
{
    struct tier_change change = tier_change_of(TIER_UNDELETE, id);
    struct incremental_alter_configs_request request;

    change.new_name = string_of(name);
    tier_change_request(&request, &change);
    ask(rig, to_any_node(), API_INCREMENTAL_ALTER_CONFIGS, TIER_REQUEST_VERSION, &request, tier_change_error);
    sim_run_for(rig->scene.world, NS_PER_SECOND);
}

static void delete_and_undelete(struct rig *rig, const char *name, const char *new_name)
{
    const struct uuid id = delete_topic(rig, name);

    assert_int_equal(committed(rig, name), -1);
    undelete(rig, id, new_name);
}

static void an_undelete_brings_back_the_group_offsets(void **state)
{
    struct rig *rig = &((struct site *)*state)->old;

    create_topic(rig, "orders", TIERED);
    produce(rig, 0, 7, 0);
    commit(rig, 0, 5);
    sim_run_for(rig->scene.world, SETTLE_NS);
    delete_and_undelete(rig, "orders", "orders");
    assert_int_equal(committed(rig, "orders"), 5);

    commit(rig, 0, 1000);
    delete_and_undelete(rig, "orders", "renamed");
    assert_int_equal(committed(rig, "renamed"), 7);
    assert_int_equal(committed(rig, "orders"), -1);
}

static void a_topic_is_undeleted_from_its_whole_copy(void **state)
{
    struct site *site = *state;
    struct rig *rig = &site->old;

    create_topic(rig, "copied", COPIED);
    configure(rig, CONFIG_TOPIC, "copied", "remote.undelete.ms", "60000");
    configure(rig, CONFIG_TOPIC, "copied", "unclean.leader.election.enable", "true");
    const struct store_name data = copies_of(rig, "copied", STORE_KIND_DATA);

    produce(rig, 0, 7, 0);
    sim_run_for(site->world, SETTLE_NS);
    sim_store_faults_set(site->store, &(struct sim_store_faults){.down = true});
    produce(rig, 0, 3, 0);
    commit(rig, 0, 9);
    delete_records(rig, 2);
    configure(rig, CONFIG_TOPIC, "copied", COPIED, "false"); /* so that the deletion needs no store */
    delete_and_undelete(rig, "copied", "copied");
    configure(rig, CONFIG_TOPIC, "copied", COPIED, "true");
    delete_and_undelete(rig, "copied", "again"); /* before anything was downloaded */
    sim_run_for(site->world, SETTLE_NS);
    assert_int_equal(peek_high_watermark(rig->scene.cluster, id_of(rig, "again"), 0), -1);
    sim_store_faults_set(site->store, &(struct sim_store_faults){0});
    sim_run_for(site->world, 4 * SETTLE_NS);
    expect_log(rig, "again", OLD_NODES, 2, 7);
    assert_int_equal(committed(rig, "again"), 7);
    assert_null(tier_undeleting_at(image_of(rig), 0));

    assert_true(sim_store_count(site->store, data.text) > 0);
    sim_run_for(site->world, 60 * NS_PER_SECOND);
    assert_int_equal(sim_store_count(site->store, data.text), 0);
    assert_int_equal(sim_store_count(site->store, copies_of(rig, "again", STORE_KIND_DATA).text), 1);
}

static void an_undelete_waits_for_a_damaged_manifest_but_not_for_a_lost_node(void **state)
{
    struct site *site = *state;
    struct rig *rig = &site->old;
    struct store_inventory manifests = {0};

    create_topic(rig, "copied", COPIED);
    const struct store_name folder = copies_of(rig, "copied", STORE_KIND_MANIFEST);

    produce(rig, 0, 7, 0);
    sim_run_for(site->world, SETTLE_NS);
    configure(rig, CONFIG_TOPIC, "copied", COPIED, "false");
    const struct uuid id = delete_topic(rig, "copied");

    assert_int_equal(
        store_inventory_load(&manifests, sim_store_of(site->store, NULL), &(struct store_call){0}, folder.text),
        STATUS_OK);
    assert_true(manifests.count > 0);
    assert_true(sim_store_damage(site->store, manifests.items[manifests.count - 1].name.text, SIM_DAMAGE_FLIPPED, 20));
    store_inventory_deinit(&manifests);
    undelete(rig, id, "copied");
    sim_run_for(site->world, SETTLE_NS);
    assert_int_equal(peek_high_watermark(rig->scene.cluster, id_of(rig, "copied"), 0), -1);
    sim_process_crash(cluster_node(rig->scene.cluster, 2), SIM_POWER_CUT);
    sim_store_repair(site->store);
    sim_run_for(site->world, 5 * SETTLE_NS);
    assert_int_equal(peek_high_watermark(rig->scene.cluster, id_of(rig, "copied"), 0), 7);
}

static void a_restored_cluster_knows_deleted_records_and_undeletes_old_copies(void **state)
{
    struct site *site = *state;
    struct rig *restored = &site->restored;

    create_topic(&site->old, "copied", COPIED);
    produce(&site->old, 0, 5, 0);
    create_topic(&site->old, "tiered", TIERED);
    produce(&site->old, 0, 7, 0);
    sim_run_for(site->world, SETTLE_NS);
    const struct uuid id = delete_topic(&site->old, "copied");

    delete_records(&site->old, 3);
    lose_cluster(&site->old);
    assert_int_equal(restore_as(site, NEW_ID, (struct store_restore){.confirmed = true}), STATUS_OK);
    expect_report(site, "  tiered: 4 offsets"); /* by the manifest, long before retention is due */
    cluster_start(restored->scene.cluster);
    await_service(restored);
    add_client(restored, "client-b");
    configure(restored, CONFIG_BROKER, "", RESTORE_PAUSE_KEY, "false");
    configure(restored, CONFIG_BROKER, "", GRACE, "10000");
    configure(restored, CONFIG_BROKER, "", RESTORE_GONE_KEY, "true");
    sim_run_for(site->world, SILENCE_NS);
    assert_int_equal(sim_store_count(site->store, CLUSTER_ID "/cluster/metadata/"), 0);
    undelete(restored, id, "copied");
    sim_run_for(site->world, SETTLE_NS);
    expect_log(restored, "copied", OLD_NODES, 0, 5);
}

static void a_drill_cannot_declare_the_live_cluster_gone(void **state)
{
    struct site *site = *state;
    struct rig *drill = &site->restored;

    create_topic(&site->old, "tiered", TIERED);
    produce(&site->old, 0, 7, 0);
    sim_run_for(site->world, SETTLE_NS);
    assert_int_equal(restore_as(site, NEW_ID, (struct store_restore){.confirmed = true}), STATUS_OK);
    cluster_start(drill->scene.cluster);
    await_service(drill);
    add_client(drill, "client-b");
    configure(drill, CONFIG_BROKER, "", RESTORE_PAUSE_KEY, "false");
    configure(drill, CONFIG_TOPIC, "tiered", "remote.undelete.ms", "0");
    configure(drill, CONFIG_BROKER, "", RESTORE_GONE_KEY, "true");
    const struct store_name folder = store_folder_of_topic(&(struct store_location){
        .cluster = image_former_cluster_at(image_of(drill), 0), .topic = delete_topic(drill, "tiered")});

    sim_run_for(site->world, SILENCE_NS);
    assert_int_equal(sim_store_count(site->store, folder.text), 2);
    assert_true(reports(drill, "old_cluster_kept", RESTORE_GONE_KEY " had no effect"));

    lose_cluster(&site->old); /* which may be a mere outage */
    sim_run_for(site->world, 2 * SILENCE_NS);
    assert_int_equal(sim_store_count(site->store, folder.text), 2);
    configure(drill, CONFIG_BROKER, "", RESTORE_GONE_KEY, "true");
    sim_run_for(site->world, 2 * SILENCE_NS);
    assert_int_equal(sim_store_count(site->store, folder.text), 2);

    /* It returns for a moment in the grace period, while nobody watches. */
    sim_process_crash(cluster_controller(drill->scene.cluster, 0), SIM_KILL);
    cluster_start(site->old.scene.cluster);
    sim_run_for(site->world, SILENCE_NS);
    lose_cluster(&site->old);
    sim_process_start(cluster_controller(drill->scene.cluster, 0));
    sim_run_for(site->world, SILENCE_NS);
    assert_true(reports(drill, "old_cluster_kept", RESTORE_GONE_KEY " had no effect"));

    configure(drill, CONFIG_BROKER, "", GRACE, "10000");
    configure(drill, CONFIG_BROKER, "", RESTORE_GONE_KEY, "true");
    sim_run_for(site->world, 2 * SILENCE_NS);
    assert_int_equal(sim_store_count(site->store, CLUSTER_ID "/"), 0);
}

static bool has_chosen_copy(void *context)
{
    const struct topic_image *topic = tier_undeleting_at(image_of(context), 0);

    return topic != NULL &&
           tier_download(image_of(context), (struct topic_partition){topic_image_id(topic), 0}).copy.size > 0;
}

static void a_cut_off_leader_keeps_the_undeleted_copy(void **state)
{
    struct site *site = *state;
    struct rig *rig = &site->old;
    struct cluster *cluster = rig->scene.cluster;
    struct partition_image row;
    struct store_name chosen;

    create_topic(rig, "copied", COPIED);
    produce(rig, 0, 7, 0);
    sim_run_for(site->world, SETTLE_NS);
    assert_true(peek_row(cluster, id_of(rig, "copied"), 0, &row));
    sim_isolate(cluster_node(cluster, (unsigned)(row.leader - CLUSTER_NODE_ID_FIRST)), true);
    reachable_node = kafka_server_of(&rig->client, row.replicas[row.replicas[0] == row.leader ? 1 : 0], false);
    const struct uuid id = delete_topic(rig, "copied");

    sim_store_faults_set(site->store, &(struct sim_store_faults){.cut_off = cluster_controller(cluster, 0)});
    undelete(rig, id, "copied");
    reachable_node = NULL;
    sim_store_faults_set(site->store, &(struct sim_store_faults){0});
    assert_true(sim_run_until(site->world, has_chosen_copy, rig, PATIENCE_MS * NS_PER_MS));
    assert_true(
        store_name_set(&chosen, tier_download(image_of(rig), (struct topic_partition){id_of(rig, "copied"), 0}).copy));
    sim_run_for(site->world, SILENCE_NS);
    assert_non_null(sim_store_object(site->store, chosen.text).data);
}

static void backups_keep_their_interval_while_deletions_are_denied(void **state)
{
    struct site *site = *state;
    struct rig *rig = &site->old;

    create_topic(rig, "copied", COPIED);
    const struct store_name manifests = copies_of(rig, "copied", STORE_KIND_MANIFEST);

    sim_run_for(site->world, SETTLE_NS);
    sim_store_faults_set(site->store, &(struct sim_store_faults){.removals_denied = true});
    for (int second = 0; second < 30; second++) {
        produce(rig, 0, 1, 0);
        sim_run_for(site->world, NS_PER_SECOND);
    }
    assert_int_equal(keeper_of(rig).backup_failures, 0);
    assert_in_range(sim_store_count(site->store, CLUSTER_ID "/cluster/metadata/"), 20, 35);
    assert_in_range(sim_store_count(site->store, manifests.text), 20, 35);
    sim_store_faults_set(site->store, &(struct sim_store_faults){0});
    sim_run_for(site->world, 3 * SETTLE_NS);
    assert_int_equal(sim_store_count(site->store, CLUSTER_ID "/cluster/metadata/"), STORE_BACKUPS_KEPT);
    assert_int_equal(sim_store_count(site->store, manifests.text), 2);
}

#define TEST(name) cmocka_unit_test_setup_teardown(name, setup, teardown)

int main(void)
{
    const struct CMUnitTest tests[] = {
        TEST(a_cluster_returns_on_fewer_nodes_with_capped_offsets),
        TEST(downloads_outlast_power_cuts_and_a_failing_store),
        TEST(copies_share_objects_and_two_are_kept),
        TEST(only_a_copied_topic_reports_failed_copies),
        TEST(the_report_names_what_the_store_has_lost),
        TEST(records_without_a_manifest_are_restored),
        TEST(a_restored_cluster_is_unhealthy_while_objects_are_missing),
        TEST(servers_that_return_empty_do_not_replace_the_backups),
        TEST(a_missing_marker_is_replaced_only_while_no_topic_needs_the_store),
        TEST(an_undelete_brings_back_the_group_offsets),
        TEST(a_topic_is_undeleted_from_its_whole_copy),
        TEST(an_undelete_waits_for_a_damaged_manifest_but_not_for_a_lost_node),
        TEST(a_restored_cluster_knows_deleted_records_and_undeletes_old_copies),
        TEST(a_drill_cannot_declare_the_live_cluster_gone),
        TEST(a_cut_off_leader_keeps_the_undeleted_copy),
        TEST(backups_keep_their_interval_while_deletions_are_denied),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}

/* From changes of the metadata to what the loops of a node do about it. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

#include "common/base/memory.h"
#include "common/base/prng.h"
#include "common/config/cluster/reported_settings.h"
#include "common/config/node_config.h"
#include "common/env/disk.h"
#include "common/mirror/stored.h"
#include "common/tier/stored.h"
#include "storage-node/cluster/reconcile.h"
#include "tests/support/memory_disk.h"
#include "tests/unit/fixtures/images.h"

#define LOOPS 3
#define NODE 1
/* The same actions come of it, however many there are in a part. */
#define PARTITIONS_AT_ONCE 2

struct fixture {
    struct memory_disk disk;
    struct prng prng;
    struct config *config;
    struct directories *directories;
    struct image_maker maker;
    struct image *before;
    struct arena arena;
    struct replica_actions actions[LOOPS];
    size_t parts; /* of the last change, but for the last one */
    size_t placed; /* replicas of which the controllers are to be told where they lie, in the last change */
    struct uuid place;
};

static uint64_t next_random(void *context)
{
    return prng_next(context);
}

static int setup(void **state)
{
    static const char *const SETTINGS[] = {"node.id=1", "controller.quorum.voters=1@localhost:9093", "log.dirs=/a,/b",
                                           "producer.id.expiration.ms=1234000"};
    struct fixture *fixture = memory_alloc_zero(1, sizeof(*fixture));
    struct string paths[] = {STRING("/a"), STRING("/b")};
    struct config_problem problem;
    char text[512];

    memory_disk_init(&fixture->disk, 1);
    prng_init(&fixture->prng, 4);
    arena_init(&fixture->arena, SIZE_MAX / 2);
    image_maker_init(&fixture->maker);
    assert_int_equal(config_read(node_config_schema(), &(struct config_inputs){.settings = SETTINGS,
                                                                               .setting_count = 4},
                                 &fixture->config, &problem),
                     STATUS_OK);
    assert_int_equal(directories_open(&(struct directories_options){.disk = &fixture->disk.disk,
                                                                    .paths = paths,
                                                                    .count = 2,
                                                                    .node_id = NODE,
                                                                    .random = next_random,
                                                                    .random_context = &fixture->prng},
                                      &fixture->directories, text),
                     STATUS_OK);
    *state = fixture;
    return 0;
}

static int teardown(void **state)
{
    struct fixture *fixture = *state;

    directories_close(fixture->directories);
    config_destroy(fixture->config);
    image_unref(fixture->before);
    image_maker_deinit(&fixture->maker);
    arena_deinit(&fixture->arena);
    memory_disk_deinit(&fixture->disk);
    memory_free(fixture);
    return 0;
}

static uint32_t loop_of(void *context, struct uuid topic_id, int32_t partition)
{
    (void)context;
    return (uint32_t)(topic_id.data[15] + partition) % LOOPS;
}

static void on_placed(void *context, struct uuid topic_id, int32_t partition, struct uuid directory)
{
    struct fixture *fixture = context;

    (void)topic_id;
    (void)partition;
    fixture->placed++;
    fixture->place = directory;
}

/* Applies what the maker has and compares with the image of the last time. */
static void go_on(struct fixture *fixture)
{
    struct reconcile_options options = {
        .before = fixture->before,
        .node_id = NODE,
        .config = fixture->config,
        .directories = fixture->directories,
        .loop_count = LOOPS,
        .loop_of = loop_of,
        .placed = on_placed,
        .context = fixture,
    };
    struct reconciler *reconciler;

    if (fixture->maker.records.count > 0) {
        maker_apply(&fixture->maker);
    }
    options.after = fixture->maker.image;
    arena_reset(&fixture->arena);
    reconciler = reconcile_begin(&options, &fixture->arena);
    memset(fixture->actions, 0, sizeof(fixture->actions));
    fixture->parts = 0;
    fixture->placed = 0;
    while (reconcile_next(reconciler, PARTITIONS_AT_ONCE, fixture->actions)) {
        fixture->parts++;
    }
    image_unref(fixture->before);
    fixture->before = image_ref(fixture->maker.image);
}

static size_t count_of(const struct fixture *fixture, enum replica_action_kind kind)
{
    size_t count = 0;

    for (uint32_t loop = 0; loop < LOOPS; loop++) {
        for (const struct replica_action *action = fixture->actions[loop].first; action != NULL;
             action = action->next) {
            count += action->kind == kind;
        }
    }
    return count;
}

/* The action about this partition, on the loop that owns it. */
static const struct replica_action *action_of(const struct fixture *fixture, uint8_t topic, int32_t partition,
                                              enum replica_action_kind kind)
{
    const struct uuid id = maker_topic_id(topic);

    for (const struct replica_action *action = fixture->actions[loop_of(NULL, id, partition)].first; action != NULL;
         action = action->next) {
        if (action->kind == kind && action->partition == partition && uuid_equal(action->topic_id, id)) {
            return action;
        }
    }
    return NULL;
}

static size_t count_all(const struct fixture *fixture)
{
    return count_of(fixture, REPLICA_OPEN) + count_of(fixture, REPLICA_ROLE) + count_of(fixture, REPLICA_CLOSE) +
           count_of(fixture, REPLICA_CONFIGURE);
}

static void new_partitions_are_opened_on_their_loops(void **state)
{
    struct fixture *fixture = *state;
    const struct replica_action *action;

    maker_add_topic(&fixture->maker, "mine", 1, 5, NODE);
    maker_add_topic(&fixture->maker, "theirs", 2, 4, 2);
    go_on(fixture);
    assert_int_equal(count_of(fixture, REPLICA_OPEN), 5);
    assert_int_equal(count_all(fixture), 5);
    assert_int_equal(fixture->parts, 4); /* with those of the others */
    for (int32_t i = 0; i < 5; i++) {
        action = action_of(fixture, 1, i, REPLICA_OPEN);
        assert_non_null(action);
        assert_true(action->role.leader);
        assert_int_equal(action->role.leader_epoch, 0);
        assert_true(string_is(action->topic, "mine"));
        assert_int_equal(action->log->producer_expiry_ms, 1234000);
        assert_int_equal(action->log->durability, DURABILITY_FSYNC);
        assert_int_equal(action->place->directory, i % 2);
        assert_false(action->place->exists);
    }
    /* The same again is nothing. */
    maker_add_topic(&fixture->maker, "more-of-theirs", 3, 1, 2);
    go_on(fixture);
    assert_int_equal(count_all(fixture), 0);
}

static void a_partition_without_records_goes_where_the_controllers_think_it_is(void **state)
{
    struct fixture *fixture = *state;

    /* Made when /b was the only disk; /a is new and empty. */
    fixture->maker.directory = directories_id(fixture->directories, 1);
    maker_add_topic(&fixture->maker, "mine", 1, 3, NODE);
    go_on(fixture);
    for (int32_t i = 0; i < 3; i++) {
        assert_int_equal(action_of(fixture, 1, i, REPLICA_OPEN)->place->directory, 1);
    }
}

static void assign_only_replica(struct fixture *fixture, int32_t partition, int32_t node, struct uuid directory)
{
    struct partition_change_record *record = record_list_add(&fixture->maker.records, METADATA_PARTITION_CHANGE_RECORD);

    record->topic_id = maker_topic_id(1);
    record->partition_id = partition;
    record->leader = node;
    record->replicas = &node;
    record->replicas_count = 1;
    record->isr = &node;
    record->isr_count = 1;
    record->directories = &directory;
    record->directories_count = 1;
    maker_apply(&fixture->maker);
}

/* A successor's directory would be a second copy of the partition when the absent disk returns. */
static void a_returned_replica_is_no_successor_while_its_disk_is_absent(void **state)
{
    struct fixture *fixture = *state;
    const struct uuid assigned[] = {directories_id(fixture->directories, 1), {{77}}};

    maker_add_topic(&fixture->maker, "mine", 1, 2, NODE);
    for (int32_t i = 0; i < 2; i++) {
        assign_only_replica(fixture, i, 2, UUID_ZERO);
        assign_only_replica(fixture, i, NODE, assigned[i]);
    }
    go_on(fixture);
    assert_true(action_of(fixture, 1, 0, REPLICA_OPEN)->successor);
    assert_false(action_of(fixture, 1, 1, REPLICA_OPEN)->successor);
}

static void a_role_says_whether_replicas_outside_the_isr_are_eligible(void **state)
{
    struct fixture *fixture = *state;
    struct partition_change_record *record;

    maker_add_topic(&fixture->maker, "mine", 1, 1, NODE);
    go_on(fixture);
    assert_false(action_of(fixture, 1, 0, REPLICA_OPEN)->role.has_eligible);
    record = record_list_add(&fixture->maker.records, METADATA_PARTITION_CHANGE_RECORD);
    record->topic_id = maker_topic_id(1);
    record->partition_id = 0;
    record->replicas = (int32_t[]){NODE, 2};
    record->replicas_count = 2;
    record->directories = (struct uuid[2]){{{0}}};
    record->directories_count = 2;
    record->eligible_leader_replicas = (int32_t[]){2};
    record->eligible_leader_replicas_count = 1;
    go_on(fixture);
    assert_true(action_of(fixture, 1, 0, REPLICA_ROLE)->role.has_eligible);
}

static void changes_of_leaders_are_roles(void **state)
{
    struct fixture *fixture = *state;
    const struct replica_action *action;

    maker_add_topic(&fixture->maker, "mine", 1, 3, NODE);
    go_on(fixture);
    maker_lead(&fixture->maker, 1, 1, -1);
    go_on(fixture);
    assert_int_equal(count_all(fixture), 1);
    action = action_of(fixture, 1, 1, REPLICA_ROLE);
    assert_non_null(action);
    assert_false(action->role.leader);
    assert_int_equal(action->role.leader_epoch, 1);
    maker_lead(&fixture->maker, 1, 1, NODE);
    go_on(fixture);
    action = action_of(fixture, 1, 1, REPLICA_ROLE);
    assert_non_null(action);
    assert_true(action->role.leader);
    assert_int_equal(action->role.leader_epoch, 2);
}

static void a_topic_that_grows_opens_what_is_new(void **state)
{
    struct fixture *fixture = *state;

    maker_add_topic(&fixture->maker, "mine", 1, 2, NODE);
    go_on(fixture);
    maker_add_partition(&fixture->maker, 1, 2, NODE);
    maker_add_partition(&fixture->maker, 1, 3, 2);
    go_on(fixture);
    assert_int_equal(count_of(fixture, REPLICA_OPEN), 1);
    assert_non_null(action_of(fixture, 1, 2, REPLICA_OPEN));
    assert_int_equal(count_of(fixture, REPLICA_CLOSE), 0);
}

static void a_deleted_topic_is_closed_and_removed(void **state)
{
    struct fixture *fixture = *state;

    maker_add_topic(&fixture->maker, "mine", 1, 3, NODE);
    maker_add_topic(&fixture->maker, "theirs", 2, 3, 2);
    go_on(fixture);
    maker_remove_topic(&fixture->maker, 1);
    maker_remove_topic(&fixture->maker, 2);
    go_on(fixture);
    assert_int_equal(count_all(fixture), 3);
    for (int32_t i = 0; i < 3; i++) {
        assert_true(action_of(fixture, 1, i, REPLICA_CLOSE)->remove);
    }
}

static void a_topic_made_anew_is_closed_before_it_is_opened(void **state)
{
    struct fixture *fixture = *state;

    maker_add_topic(&fixture->maker, "mine", 1, 3, NODE);
    go_on(fixture);
    maker_remove_topic(&fixture->maker, 1);
    maker_add_topic(&fixture->maker, "mine", 4, 2, NODE);
    go_on(fixture);
    assert_int_equal(count_of(fixture, REPLICA_CLOSE), 3);
    assert_int_equal(count_of(fixture, REPLICA_OPEN), 2);
    for (uint32_t loop = 0; loop < LOOPS; loop++) {
        bool opened = false;

        for (const struct replica_action *action = fixture->actions[loop].first; action != NULL;
             action = action->next) {
            opened = opened || action->kind == REPLICA_OPEN;
            assert_false(opened && action->kind == REPLICA_CLOSE);
        }
    }
    /* The old place is forgotten: nothing of its checkpoints is believed of the new one. */
    assert_false(action_of(fixture, 4, 0, REPLICA_OPEN)->place->exists);
}

static void configs_of_a_topic_reach_every_loop(void **state)
{
    struct fixture *fixture = *state;
    const struct replica_action *action;

    maker_add_topic(&fixture->maker, "mine", 1, 1, NODE);
    go_on(fixture);
    maker_add_config(&fixture->maker, CONFIG_TOPIC, "mine", "retention.ms", "777");
    maker_add_config(&fixture->maker, CONFIG_TOPIC, "no-such-topic", "retention.ms", "1");
    go_on(fixture);
    assert_int_equal(count_of(fixture, REPLICA_CONFIGURE), LOOPS);
    assert_int_equal(count_all(fixture), LOOPS);
    action = fixture->actions[2].first;
    assert_int_equal(action->config->retention_ms, 777);
    assert_int_equal(action->log->retention_ms, 777);
    /* Gone again: the default is back. */
    maker_add_config(&fixture->maker, CONFIG_TOPIC, "mine", "retention.ms", NULL);
    go_on(fixture);
    assert_int_equal(fixture->actions[0].first->config->retention_ms, 7 * 24 * 3600 * INT64_C(1000));
}

/* DeleteRecords is refused by the policy, so the pause must not change that. */
static void paused_deletion_keeps_the_cleanup_policy(void **state)
{
    struct fixture *fixture = *state;
    const struct log_config *log;

    maker_add_topic(&fixture->maker, "table", 1, 1, NODE);
    maker_add_config(&fixture->maker, CONFIG_TOPIC, "table", "cleanup.policy", "compact");
    go_on(fixture);
    maker_add_config(&fixture->maker, CONFIG_BROKER, "", "log.deletion.paused", "true");
    go_on(fixture);
    log = fixture->actions[0].first->log;
    assert_true(log->deletion_paused && log->compact && !log->delete_old);
}

static void defaults_of_the_cluster_concern_every_topic(void **state)
{
    struct fixture *fixture = *state;

    maker_add_topic(&fixture->maker, "a", 1, 1, NODE);
    maker_add_topic(&fixture->maker, "b", 2, 1, NODE);
    maker_add_config(&fixture->maker, CONFIG_TOPIC, "b", "retention.ms", "5");
    go_on(fixture);
    assert_int_equal(action_of(fixture, 2, 0, REPLICA_OPEN)->config->retention_ms, 5);
    maker_add_config(&fixture->maker, CONFIG_BROKER, "", "log.retention.ms", "99");
    go_on(fixture);
    assert_int_equal(count_of(fixture, REPLICA_CONFIGURE), 2 * LOOPS);
    assert_int_equal(fixture->actions[0].first->config->retention_ms, 99);
    assert_int_equal(fixture->actions[0].last->config->retention_ms, 5);
}

static void an_open_knows_of_the_unsynced_mark(void **state)
{
    struct fixture *fixture = *state;
    char resource[REPORTED_RESOURCE_MAX];

    maker_add_topic(&fixture->maker, "a", 1, 1, NODE);
    go_on(fixture);
    assert_false(action_of(fixture, 1, 0, REPLICA_OPEN)->unsynced);
    maker_add_config(&fixture->maker, CONFIG_BROKER, reported_resource(NODE, resource).data, REPORTED_UNSYNCED_MARK,
                     "7");
    maker_add_topic(&fixture->maker, "b", 2, 1, NODE);
    go_on(fixture);
    assert_true(action_of(fixture, 2, 0, REPLICA_OPEN)->unsynced);
}

static void an_open_knows_the_class_of_the_last_registration(void **state)
{
    struct fixture *fixture = *state;
    char resource[REPORTED_RESOURCE_MAX];

    maker_add_config(&fixture->maker, CONFIG_BROKER, reported_resource(NODE, resource).data, REPORTED_DURABILITY,
                     "memory");
    maker_add_topic(&fixture->maker, "a", 1, 1, NODE);
    maker_add_topic(&fixture->maker, "b", 2, 1, NODE);
    maker_add_config(&fixture->maker, CONFIG_TOPIC, "b", "durability", "fsync");
    go_on(fixture);
    assert_true(action_of(fixture, 1, 0, REPLICA_OPEN)->unsynced);
    assert_false(action_of(fixture, 2, 0, REPLICA_OPEN)->unsynced);
}

static void a_place_that_the_controllers_have_not_chosen_is_told_to_them(void **state)
{
    struct fixture *fixture = *state;

    fixture->maker.directory = directories_id(fixture->directories, 1);
    maker_add_topic(&fixture->maker, "placed", 1, 3, NODE);
    go_on(fixture);
    assert_int_equal(fixture->placed, 0);
    fixture->maker.directory = UUID_ZERO;
    maker_add_topic(&fixture->maker, "unplaced", 2, 3, NODE);
    go_on(fixture);
    assert_int_equal(fixture->placed, 3);
    assert_memory_equal(fixture->place.data, directories_id(fixture->directories, 0).data, sizeof(fixture->place.data));
    maker_lead(&fixture->maker, 2, 0, NODE);
    go_on(fixture);
    assert_int_equal(fixture->placed, 0);
}

static void partitions_without_a_working_directory_are_not_opened(void **state)
{
    struct fixture *fixture = *state;

    directories_fail(fixture->directories, 0);
    directories_fail(fixture->directories, 1);
    maker_add_topic(&fixture->maker, "mine", 1, 3, NODE);
    go_on(fixture);
    assert_int_equal(count_all(fixture), 0);
}

static void a_role_says_where_an_undeleted_copy_ends(void **state)
{
    struct fixture *fixture = *state;
    struct image_maker *maker = &fixture->maker;

    maker_add_topic(maker, "mine", 1, 1, NODE);
    mirror_low_producer_ids_store(&maker->records, maker->image, 1000);
    tier_undeleting_store(&maker->records, maker->image, maker_topic_id(1), true);
    go_on(fixture);
    tier_download_store(&maker->records, maker->image, (struct topic_partition){maker_topic_id(1), 0},
                        &(struct restored_partition){.copy = STRING("copy"), .end_offset = 42},
                        &(struct chosen_copy){0});
    tier_undeleting_store(&maker->records, maker->image, maker_topic_id(1), false);
    maker_lead(maker, 1, 0, NODE);
    go_on(fixture);
    assert_int_equal(action_of(fixture, 1, 0, REPLICA_ROLE)->role.mirror.undeleted_end, 42);
    assert_int_equal(action_of(fixture, 1, 0, REPLICA_ROLE)->role.mirror.producer_ids_end, 1000);
}

/* The end of a leader's wait changes nothing else about the partition. */
static void a_new_unclean_epoch_reaches_an_open_replica(void **state)
{
    struct fixture *fixture = *state;

    maker_add_topic(&fixture->maker, "mine", 1, 2, NODE);
    go_on(fixture);
    record_list_add_unclean_epoch(&fixture->maker.records, &fixture->arena,
                                  (struct topic_partition){maker_topic_id(1), 1}, 3);
    go_on(fixture);
    assert_int_equal(count_all(fixture), 1);
    assert_int_equal(action_of(fixture, 1, 1, REPLICA_ROLE)->role.unclean_epoch, 3);
}

#define TEST(name) cmocka_unit_test_setup_teardown(name, setup, teardown)

int main(void)
{
    static const struct CMUnitTest tests[] = {
        TEST(new_partitions_are_opened_on_their_loops),
        TEST(a_partition_without_records_goes_where_the_controllers_think_it_is),
        TEST(a_returned_replica_is_no_successor_while_its_disk_is_absent),
        TEST(changes_of_leaders_are_roles),
        TEST(a_role_says_whether_replicas_outside_the_isr_are_eligible),
        TEST(a_topic_that_grows_opens_what_is_new),
        TEST(a_deleted_topic_is_closed_and_removed),
        TEST(a_topic_made_anew_is_closed_before_it_is_opened),
        TEST(configs_of_a_topic_reach_every_loop),
        TEST(paused_deletion_keeps_the_cleanup_policy),
        TEST(defaults_of_the_cluster_concern_every_topic),
        TEST(an_open_knows_of_the_unsynced_mark),
        TEST(an_open_knows_the_class_of_the_last_registration),
        TEST(a_place_that_the_controllers_have_not_chosen_is_told_to_them),
        TEST(partitions_without_a_working_directory_are_not_opened),
        TEST(a_role_says_where_an_undeleted_copy_ends),
        TEST(a_new_unclean_epoch_reaches_an_open_replica),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}

/* What may delete records and what may not: wrong clocks, segments that are put back, lost disks, deleted topics. */
#include "common/rpc/offline_partitions.h"
#include "storage-node/log/directory/tail_directory.h"
#include "tests/sim/checkers/peek.h"
#include "tests/sim/clocks.h"
#include "tests/sim/tests/client_rig.h"
#include "tests/sim/world/process.h"
#include "wire/delete_topics.h"
#include "wire/describe_cluster.h"
#include "wire/elect_leaders.h"
#include "wire/fetch.h"
#include "wire/list_offsets.h"
#include "wire/metadata.h"

#include <stdlib.h>

#define NODES 3
#define TOPIC "orders"
#define LOG_DIRECTORY "/data/log"
#define PARTITION_DIRECTORY LOG_DIRECTORY "/" TOPIC "-0"
#define SETTLE_NS (15 * NS_PER_SECOND)
#define HOUR_MS INT64_C(3600000)
#define DAY_MS (24 * HOUR_MS)
#define MONTH_MS (30 * DAY_MS)
#define RECORDS 3 /* in a batch, and so in a segment */
#define APPEND_TIME "log.message.timestamp.type=LogAppendTime"
#define CREATE_TIME "log.message.timestamp.type=CreateTime"
#define ANY_NODE ((struct kafka_route){.kind = KAFKA_TO_ANY_NODE})

ERROR_OF(delete_topics, responses->error_code)

static struct rig rig;
static struct uuid topic_id;
static int16_t replica_count;
static int32_t replica_ids[NODES]; /* the first one leads at the start */

static int16_t no_error(const void *response)
{
    (void)response;
    return ERROR_NONE;
}

static void settle(void)
{
    sim_run_for(rig.scene.world, SETTLE_NS);
}

static struct partition_image row(void)
{
    struct partition_image found;

    assert_true(peek_row(rig.scene.cluster, topic_id, 0, &found));
    return found;
}

static struct sim_process *node(int at)
{
    return cluster_node(rig.scene.cluster, (unsigned)(replica_ids[at] - CLUSTER_NODE_ID_FIRST));
}

static const struct partition_log *log_of(int at)
{
    return peek_replica(rig.scene.cluster, replica_ids[at], topic_id, 0)->log;
}

static void begin(int16_t replicas, const char *setting)
{
    static const char *settings[] = {APPEND_TIME,
                                     "log.retention.check.interval.ms=1000",
                                     "log.flush.offset.checkpoint.interval.ms=1000",
                                     "log.segment.delete.delay.ms=0",
                                     ("log.dirs=" LOG_DIRECTORY),
                                     NULL,
                                     NULL};
    struct create_topics_request_topics topic = {
        .name = STRING(TOPIC), .num_partitions = 1, .replication_factor = replicas};
    const struct create_topics_request request = {.topics = &topic, .topics_count = 1, .timeout_ms = PATIENCE_MS};
    /* A key must not be repeated. */
    const bool replaces = setting != NULL && strcmp(setting, CREATE_TIME) == 0;

    settings[0] = replaces ? CREATE_TIME : APPEND_TIME;
    settings[ARRAY_COUNT(settings) - 2] = replaces ? NULL : setting;
    rig = (struct rig){.topic = STRING(TOPIC), .program = {.start = rig_start, .context = &rig}};
    rig.scene.world = sim_world_create(&(struct sim_options){.seed = 1, .narrate = getenv("SIM_NARRATE") != NULL});
    rig.scene.shape = (struct cluster_options){.controllers = 1, .nodes = NODES, .loops = 2, .node_settings = settings};
    rig.scene.shape.watch_loop = true;
    rig.scene.cluster = cluster_create(rig.scene.world, &rig.scene.shape);
    rig.scene.hosts[0] = sim_process_name(cluster_node(rig.scene.cluster, 0));
    cluster_start(rig.scene.cluster);
    settle();
    rig.process = test_process(rig.scene.world, "client", 1, &rig.program);
    ask(&rig, ANY_NODE, API_CREATE_TOPICS, 7, &request, create_topics_error);
    topic_id = topic_image_id(image_topic_by_name(peek_image(rig.scene.cluster), rig.topic));
    replica_count = replicas;
    memcpy(replica_ids, row().replicas, (size_t)replicas * sizeof(*replica_ids));
}

static int end(void **state)
{
    (void)state;
    if (rig.scene.world != NULL) {
        assert_null(sim_failure(rig.scene.world));
        sim_world_destroy(rig.scene.world);
        cluster_destroy(rig.scene.cluster);
        rig.scene.world = NULL;
    }
    return 0;
}

static void write_batches(int count)
{
    for (int i = 0; i < count; i++) {
        produce(&rig, 0, RECORDS, 0);
        settle();
    }
}

static void stop_all(void)
{
    for (int i = 0; i < replica_count; i++) {
        cluster_stop(rig.scene.cluster, node(i));
    }
    settle();
}

static void start_all(void)
{
    for (int i = 0; i < replica_count; i++) {
        sim_process_start(node(i));
    }
    settle();
}

static void rename_on_all(const char *from, const char *to)
{
    for (int i = 0; i < replica_count; i++) {
        assert_int_equal(disk_rename(sim_disk(node(i)), from, to), STATUS_OK);
    }
}

static void expect_logs(int64_t start, int64_t end_offset)
{
    assert_int_equal(row().isr_count, replica_count);
    for (int i = 0; i < replica_count; i++) {
        assert_int_equal(partition_log_start_offset(log_of(i)), start);
        assert_int_equal(partition_log_end_offset(log_of(i)), end_offset);
    }
}

/* --- clocks --- */

static void expect_all_to_expire_after(int64_t time_ms, int64_t end_offset)
{
    clocks_advance_by(rig.scene.cluster, time_ms);
    settle();
    expect_logs(end_offset, end_offset);
}

/* The leader's machine also runs the controller in the last variant. */
static void one_machines_clock_expires_nothing(void **state)
{
    for (int variant = 0; variant < 8; variant++) {
        const int64_t wrong_ms = variant % 2 == 0 ? MONTH_MS : -MONTH_MS;

        begin(NODES, NULL);
        struct sim_process *controller = cluster_controller(rig.scene.cluster, 0);
        struct sim_process *const machines[][2] = {{node(0)}, {node(1)}, {controller}, {node(0), controller}};
        struct sim_process *const *machine = machines[variant / 2];

        write_batches(1);
        for (int sign = 1; sign >= -1; sign -= 2) {
            for (int i = 0; i < 2 && machine[i] != NULL; i++) {
                sim_clock_jump(machine[i], sign * wrong_ms);
            }
            write_batches(1);
        }
        expect_logs(0, 3 * RECORDS);
        expect_all_to_expire_after(2 * MONTH_MS, 3 * RECORDS);
        end(state);
    }
}

static void a_clock_that_is_wrong_from_the_start_expires_nothing(void **state)
{
    (void)state;
    begin(1, NULL);
    write_batches(1);
    stop_all();
    sim_clock_jump(node(0), MONTH_MS);
    start_all();
    expect_logs(0, RECORDS);
}

static void retention_goes_on_after_a_restart_and_without_controllers(void **state)
{
    (void)state;
    begin(1, "log.retention.ms=70000");
    write_batches(1);
    stop_all();
    start_all();
    sim_process_crash(cluster_controller(rig.scene.cluster, 0), SIM_KILL);
    sim_clock_jump(node(0), MONTH_MS);
    settle();
    assert_int_equal(partition_log_start_offset(log_of(0)), 0);
    settle();
    assert_int_equal(partition_log_start_offset(log_of(0)), RECORDS);
}

/* --- old timestamps --- */

/* A job, so that the client's memory belongs to its process. */
static void add_leader_as_bootstrap(struct rig *own)
{
    kafka_client_bootstrap(&own->client, string_of(sim_process_name(node(0))), CLUSTER_NODE_PORT);
    finish_job(own);
}

static void an_import_ages_from_its_append_on_every_replica(void **state)
{
    (void)state;
    begin(NODES, CREATE_TIME);
    run(&rig, add_leader_as_bootstrap);
    cluster_stop(rig.scene.cluster, node(2));
    settle();
    produce(&rig, 0, RECORDS, 0);
    for (int i = 0; i < 2; i++) {
        sim_process_crash(node(i), SIM_POWER_CUT);
    }
    clocks_advance_by(rig.scene.cluster, 6 * DAY_MS);
    start_all();
    expect_logs(0, RECORDS);
    /* The replica that has copied the records six days late becomes the leader. */
    for (int i = 0; i < 2; i++) {
        cluster_stop(rig.scene.cluster, node(i));
        settle();
    }
    assert_int_equal(row().leader, replica_ids[2]);
    assert_int_equal(partition_log_start_offset(log_of(2)), 0);
    clocks_advance_by(rig.scene.cluster, DAY_MS + HOUR_MS);
    settle();
    assert_int_equal(partition_log_start_offset(log_of(2)), 0); /* no second node confirms its clock */
    sim_process_start(node(1));
    settle();
    assert_int_equal(row().leader, replica_ids[2]);
    assert_int_equal(partition_log_start_offset(log_of(2)), RECORDS);
}

static void an_import_beside_a_clock_that_was_ahead_is_not_kept_for_ever(void **state)
{
    (void)state;
    begin(1, CREATE_TIME);
    sim_clock_jump(node(0), 100 * MONTH_MS);
    write_batches(1);
    sim_clock_jump(node(0), -100 * MONTH_MS);
    settle();
    expect_logs(0, RECORDS);
    expect_all_to_expire_after(8 * DAY_MS, RECORDS);
}

static void a_look_up_by_time_tells_previews_about_an_import(void **state)
{
    struct list_offsets_request_topics_partitions asked = {.current_leader_epoch = -1, .timestamp = SIM_WALL_START_MS};
    struct list_offsets_request_topics topic = {.name = STRING(TOPIC), .partitions = &asked, .partitions_count = 1};
    const struct list_offsets_request request = {.replica_id = -1, .topics = &topic, .topics_count = 1};
    const struct kafka_route leader = {.kind = KAFKA_TO_LEADER, .name = STRING(TOPIC)};

    (void)state;
    begin(1, CREATE_TIME);
    write_batches(1);
    clocks_advance_by(rig.scene.cluster, DAY_MS);
    write_batches(1);
    asked.timestamp += HOUR_MS;
    const struct list_offsets_response *response = ask(&rig, leader, API_LIST_OFFSETS, 7, &request, no_error);

    assert_int_equal(response->topics->partitions->offset, -1);
    assert_int_equal(response->topics->partitions->appended_offset, RECORDS);
}

/* --- segments that are put back --- */

#define SEGMENT(offset) "/0000000000000000000" #offset ".log"

static void note_aside(void *path, const char *name, enum disk_kind kind)
{
    if (kind == DISK_DIRECTORY && strstr(name, TAIL_DIRECTORY_ENDING) != NULL) {
        assert_int_equal(path_join(LOG_DIRECTORY, name, path), STATUS_OK);
    }
}

static void expect_set_aside(const char *segment)
{
    for (int i = 0; i < replica_count; i++) {
        char directory[DISK_PATH_MAX] = "";
        char path[DISK_PATH_MAX];

        assert_int_equal(disk_list(sim_disk(node(i)), LOG_DIRECTORY, note_aside, directory), STATUS_OK);
        assert_int_equal(path_join(directory, segment + 1, path), STATUS_OK);
        assert_int_equal(path_probe(sim_disk(node(i)), path, FILE_READ), STATUS_OK);
    }
}

static void first_segments_that_are_put_back_are_set_aside(void **state)
{
    for (int variant = 0; variant < 4; variant++) {
        const bool next_is_missing = variant == 2;

        begin(variant == 0 ? NODES : 1, "log.roll.ms=5000");
        write_batches(3);
        stop_all();
        rename_on_all(PARTITION_DIRECTORY SEGMENT(0), "/data/first");
        start_all();
        expect_logs(3, 9);
        stop_all();
        rename_on_all("/data/first", PARTITION_DIRECTORY SEGMENT(0));
        if (next_is_missing) {
            rename_on_all(PARTITION_DIRECTORY SEGMENT(3), "/data/second");
        } else if (variant == 3) { /* as from a copy of the whole directory */
            assert_int_equal(path_probe(sim_disk(node(0)), PARTITION_DIRECTORY "/.millrace_start.00000000000000000000",
                                        FILE_WRITE | FILE_CREATE),
                             STATUS_OK);
        }
        start_all();
        expect_logs(next_is_missing ? 6 : 3, 9);
        expect_set_aside(SEGMENT(0));
        end(state);
    }
}

/* The first segment is rolled by a jump of the clock, so that it takes records again when the second one is gone. */
static void last_segments_that_are_put_back_displace_no_newer_records(void **state)
{
    (void)state;
    begin(1, "log.retention.ms=-1");
    write_batches(1);
    sim_clock_jump(node(0), MONTH_MS);
    settle();
    sim_clock_jump(node(0), -MONTH_MS);
    write_batches(1);
    stop_all();
    rename_on_all(PARTITION_DIRECTORY SEGMENT(3), "/data/last");
    start_all();
    write_batches(2);
    const uint64_t size = partition_log_size(log_of(0));

    stop_all();
    rename_on_all("/data/last", PARTITION_DIRECTORY SEGMENT(3));
    start_all();
    expect_logs(0, 12);
    assert_int_equal(partition_log_size(log_of(0)), size);
    expect_set_aside(SEGMENT(3));
}

/* --- lost disks --- */

static int16_t elect(void)
{
    const struct elect_leaders_request request = {
        .election_type = 1, .topic_partitions_count = -1, .timeout_ms = PATIENCE_MS};
    const struct elect_leaders_response *response = ask(&rig, ANY_NODE, API_ELECT_LEADERS, 2, &request, no_error);

    settle();
    assert_int_equal(response->replica_election_results_count, 1);
    return response->replica_election_results->partition_result->error_code;
}

static void expect_advice(const char *text)
{
    struct describe_cluster_response response = {0};
    struct arena arena;

    arena_init(&arena, SIZE_MAX / 2);
    problems_add_offline_partitions(&(struct problems){.arena = &arena, .response = &response},
                                    peek_image(rig.scene.cluster));
    assert_int_equal(response.problems_count, 1);
    assert_non_null(strstr(arena_format(&arena, "%.*s", STRING_ARGS(response.problems[0].message)).data, text));
    arena_deinit(&arena);
}

static void replace_disks(int16_t replicas)
{
    begin(replicas, NULL);
    write_batches(2);
    stop_all();
    rename_on_all(LOG_DIRECTORY, "/data/old");
}

static void an_election_starts_a_partition_on_a_new_disk_and_spares_the_old_one(void **state)
{
    (void)state;
    replace_disks(1);
    start_all();
    expect_advice("empty if it is new: millrace leader elect");
    assert_int_equal(elect(), ERROR_NONE);
    write_batches(1);
    expect_logs(0, 3);
    stop_all();
    rename_on_all(LOG_DIRECTORY, "/data/new");
    rename_on_all("/data/old", LOG_DIRECTORY);
    start_all();
    assert_int_equal(row().leader, -1);
    assert_int_equal(elect(), ERROR_NONE);
    expect_logs(0, 6);
}

static void no_partition_starts_empty_while_a_replica_is_down(void **state)
{
    (void)state;
    replace_disks(2);
    const int last = row().last_known_elr[0] == replica_ids[0] ? 0 : 1;

    sim_process_start(node(last));
    settle();
    assert_int_equal(elect(), ERROR_ELIGIBLE_LEADERS_NOT_AVAILABLE);
    sim_process_start(node(1 - last));
    settle();
    assert_int_equal(elect(), ERROR_NONE);
    write_batches(1);
    expect_logs(0, 3);
}

/* --- full disks --- */

static int16_t fetch_from_follower(void)
{
    struct fetch_request_topics_partitions partition;
    struct fetch_request_topics topic = {.topic = rig.topic, .partitions = &partition, .partitions_count = 1};
    struct fetch_request request;

    fetch_request_topics_partitions_init(&partition);
    fetch_request_init(&request);
    request.rack_id = STRING("east");
    request.topics = &topic;
    request.topics_count = 1;
    const struct kafka_route route = {.kind = KAFKA_TO_SERVER,
                                      .server = kafka_server_of(&rig.client, replica_ids[1], false)};
    const struct fetch_response *response = ask(&rig, route, API_FETCH, 11, &request, no_error);

    return response->responses->partitions->error_code;
}

static void a_follower_that_lacks_records_sends_its_consumers_away(void **state)
{
    (void)state;
    begin(NODES, "replica.selector.class=org.apache.kafka.common.replica.RackAwareReplicaSelector");
    write_batches(1);
    assert_int_equal(fetch_from_follower(), ERROR_NONE);
    sim_disk_faults_set(node(1), &(struct sim_disk_faults){.capacity = 1});
    sim_run_for(rig.scene.world, 10 * NS_PER_SECOND);
    write_batches(1);
    assert_int_equal(row().isr_count, 2);
    assert_int_equal(fetch_from_follower(), ERROR_NOT_LEADER_OR_FOLLOWER);
}

/* --- deleted topics --- */

static int16_t describe_or_create(struct string name)
{
    struct metadata_request_topics topic = {.name = name};
    const struct metadata_request request = {.topics = &topic, .topics_count = 1, .allow_auto_topic_creation = true};
    const struct metadata_response *response = ask(&rig, ANY_NODE, API_METADATA, 8, &request, no_error);

    return response->topics->error_code;
}

static void delete_topic(void)
{
    const struct delete_topics_request request = {
        .topic_names = &rig.topic, .topic_names_count = 1, .timeout_ms = PATIENCE_MS};

    ask(&rig, ANY_NODE, API_DELETE_TOPICS, 5, &request, delete_topics_error);
}

static void a_name_that_was_just_deleted_is_unknown_at_first(void **state)
{
    (void)state;
    begin(1, "auto.create.topics.enable=true");
    delete_topic();
    assert_int_equal(describe_or_create(rig.topic), ERROR_UNKNOWN_TOPIC_OR_PARTITION);
    assert_int_equal(describe_or_create(STRING("other")), ERROR_NONE);
    assert_int_equal(describe_or_create(rig.topic), ERROR_NONE);
    delete_topic();
    sim_run_for(rig.scene.world, 60 * NS_PER_SECOND);
    assert_int_equal(describe_or_create(rig.topic), ERROR_NONE);
}

#define TEST(name) cmocka_unit_test_teardown(name, end)

int main(void)
{
    static const struct CMUnitTest tests[] = {
        TEST(one_machines_clock_expires_nothing),
        TEST(a_clock_that_is_wrong_from_the_start_expires_nothing),
        TEST(retention_goes_on_after_a_restart_and_without_controllers),
        TEST(an_import_ages_from_its_append_on_every_replica),
        TEST(an_import_beside_a_clock_that_was_ahead_is_not_kept_for_ever),
        TEST(a_look_up_by_time_tells_previews_about_an_import),
        TEST(first_segments_that_are_put_back_are_set_aside),
        TEST(last_segments_that_are_put_back_displace_no_newer_records),
        TEST(an_election_starts_a_partition_on_a_new_disk_and_spares_the_old_one),
        TEST(no_partition_starts_empty_while_a_replica_is_down),
        TEST(a_follower_that_lacks_records_sends_its_consumers_away),
        TEST(a_name_that_was_just_deleted_is_unknown_at_first),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}

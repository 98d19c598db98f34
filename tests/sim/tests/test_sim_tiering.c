/* A tiered partition on three nodes: uploads, both retentions, new leaders and replicas, and the end of tiering. */
#include "common/batch/control_record.h"
#include "common/batch/record_batch.h"
#include "common/metadata/restore.h"
#include "common/store/marker.h"
#include "storage-node/node/node_private.h"
#include "storage-node/tier/tier.h"
#include "tests/sim/checkers/peek.h"
#include "tests/sim/tests/client_rig.h"
#include "tests/sim/world/narration.h"
#include "tests/sim/world/store.h"
#include "wire/delete_records.h"
#include "wire/delete_topics.h"
#include "wire/fetch.h"
#include "wire/incremental_alter_configs.h"
#include "wire/offset_for_leader_epoch.h"

#include <stdlib.h>

#define NODES 3
#define TOPIC "events"
#define KEEP_NS (10 * NS_PER_SECOND)
/* Long enough for an upload, and for its segments to leave the disks. */
#define SETTLE_NS (KEEP_NS + (6 * NS_PER_SECOND))
/* Long enough for a new leader, or for a node to come back. */
#define FAILOVER_NS (15 * NS_PER_SECOND)
#define VALUE_SIZE 100

ERROR_OF(delete_records, topics->partitions->error_code)
ERROR_OF(delete_topics, responses->error_code)
ERROR_OF(fetch, responses->partitions->error_code)
ERROR_OF(incremental_alter_configs, responses->error_code)
ERROR_OF(offset_for_leader_epoch, topics->partitions->error_code)

static struct {
    struct sim_world *world;
    struct sim_store *store;
    struct cluster *cluster;
    struct rig rig;
    struct narration_ring ring;
    struct uuid id;
    size_t batch_size;
    struct transaction_marker marker; /* the last one that expect_records has read */
} site;

static const char *const NODE_SETTINGS[] = {"transaction.state.log.num.partitions=1",
                                            "remote.upload.interval.ms=2000",
                                            "remote.upload.bytes=1024",
                                            "remote.local.keep.ms=10000",
                                            "remote.delete.delay.ms=1000",
                                            "remote.orphan.interval.ms=8000",
                                            "remote.log.manager.task.interval.ms=500",
                                            "log.retention.check.interval.ms=1000",
                                            "log.retention.ms=-1",
                                            "log.local.retention.ms=1",
                                            "log.roll.ms=500",
                                            NULL};

static struct kafka_route to_any_node(void)
{
    return (struct kafka_route){.kind = KAFKA_TO_ANY_NODE};
}

static struct kafka_route to_leader(void)
{
    return (struct kafka_route){.kind = KAFKA_TO_LEADER, .name = STRING(TOPIC)};
}

static void configure(enum config_resource type, const char *key, const char *value)
{
    struct incremental_alter_configs_request_resources_configs config = {.name = string_of(key),
                                                                         .value = string_of(value)};
    struct incremental_alter_configs_request_resources resource = {
        .resource_type = (int8_t)type,
        .resource_name = string_of(type == CONFIG_TOPIC ? TOPIC : ""),
        .configs = &config,
        .configs_count = 1};
    const struct incremental_alter_configs_request request = {.resources = &resource, .resources_count = 1};

    ask(&site.rig, to_any_node(), API_INCREMENTAL_ALTER_CONFIGS, 1, &request, incremental_alter_configs_error);
}

static bool is_serving(void *context)
{
    (void)context;
    return cluster_is_ready(site.cluster) && !uuid_is_zero(tier_store_id(peek_image(site.cluster)));
}

/* The topic is not tiered yet. */
static int set_up_local(void **state)
{
    struct create_topics_request_topics topic = {.name = STRING(TOPIC), .num_partitions = 1, .replication_factor = 3};
    const struct create_topics_request request = {.topics = &topic, .topics_count = 1, .timeout_ms = PATIENCE_MS};

    (void)state;
    memset(&site, 0, sizeof(site));
    site.world = sim_world_create(
        &(struct sim_options){.seed = 1, .ring = &site.ring, .narrate = getenv("SIM_NARRATE") != NULL});
    site.store = sim_store_create(site.world);
    site.cluster = cluster_create(site.world, &(struct cluster_options){
        .controllers = 1, .nodes = NODES, .loops = 2, .store = site.store, .node_settings = NODE_SETTINGS});
    site.rig.scene.world = site.world;
    site.rig.scene.hosts[0] = sim_process_name(cluster_node(site.cluster, 0));
    site.rig.program = (struct sim_program){.start = rig_start, .context = &site.rig};
    site.rig.topic = STRING(TOPIC);
    cluster_start(site.cluster);
    assert_true(sim_run_until(site.world, is_serving, NULL, PATIENCE_MS * NS_PER_MS));
    (void)test_process(site.world, "client", 1, &site.rig.program);
    ask(&site.rig, to_any_node(), API_CREATE_TOPICS, 7, &request, create_topics_error);
    site.id = topic_image_id(image_topic_by_name(peek_image(site.cluster), STRING(TOPIC)));
    return 0;
}

static int set_up(void **state)
{
    (void)set_up_local(state);
    configure(CONFIG_TOPIC, "remote.storage.enable", "true");
    return 0;
}

static void wait_ns(uint64_t duration_ns)
{
    sim_run_for(site.world, duration_ns);
}

/* The orderly stop shows memory that a node has not freed. */
static int tear_down(void **state)
{
    (void)state;
    for (unsigned i = 0; i < NODES; i++) {
        if (cluster_node_running(site.cluster, i) != NULL) {
            cluster_stop(site.cluster, cluster_node(site.cluster, i));
        }
    }
    wait_ns(4 * FAILOVER_NS);
    assert_string_equal(sim_failure(site.world) != NULL ? sim_failure(site.world) : "", "");
    for (unsigned i = 0; i < NODES; i++) {
        assert_false(sim_process_running(cluster_node(site.cluster, i)));
    }
    sim_world_destroy(site.world);
    sim_store_destroy(site.store);
    cluster_destroy(site.cluster);
    return 0;
}

/* --- the cluster's state --- */

static struct partition_image row(void)
{
    struct partition_image found;

    assert_true(peek_row(site.cluster, site.id, 0, &found));
    return found;
}

static unsigned leader_index(void)
{
    assert_true(row().leader >= 0);
    return (unsigned)(row().leader - CLUSTER_NODE_ID_FIRST);
}

static struct sim_process *node(unsigned index)
{
    return cluster_node(site.cluster, index % NODES);
}

static const struct partition *replica(unsigned index)
{
    const struct partition *found =
        peek_replica(site.cluster, CLUSTER_NODE_ID_FIRST + (int32_t)(index % NODES), site.id, 0);

    assert_non_null(found);
    return found;
}

static struct tier_pointer pointer(void)
{
    struct tier_pointer found;

    (void)tier_pointer_find(peek_image(site.cluster), (struct topic_partition){site.id, 0}, &found);
    return found;
}

static const struct shard *leader_shard(void)
{
    const struct shard *first = &cluster_node_running(site.cluster, leader_index())->service.shards[0];

    return shard_at(first, shard_of(first, site.id, 0));
}

static void read_progress(void *found)
{
    assert_true(tier_partition_progress(leader_shard(), replica(leader_index()), found));
}

static struct tier_progress progress(void)
{
    struct tier_progress found;

    sim_process_run(node(leader_index()), leader_shard()->index, read_progress, &found);
    return found;
}

/* Of all kinds if `kind` is "". */
static size_t objects(const char *kind)
{
    char prefix[STORE_NAME_MAX];
    char id[UUID_TEXT_SIZE + 1];

    (void)snprintf(prefix, sizeof(prefix), CLUSTER_ID "/%s/0/%s", uuid_format(site.id, id), kind);
    return sim_store_count(site.store, prefix);
}

static void expect_starts(int64_t start, int64_t local_start)
{
    for (unsigned i = 0; i < NODES; i++) {
        assert_int_equal(partition_start_offset(replica(i)), start);
        assert_int_equal(partition_log_start_offset(replica(i)->log), local_start);
    }
}

static bool was_logged(const char *event)
{
    for (size_t i = 0; i < site.ring.event_count; i++) {
        if (strcmp(site.ring.events[i].name, event) == 0) {
            return true;
        }
    }
    return false;
}

static void set_store_down(bool down)
{
    sim_store_faults_set(site.store, &(struct sim_store_faults){.down = down});
}

static void restart(unsigned index, enum sim_crash how)
{
    sim_process_crash(node(index), how);
    wait_ns(FAILOVER_NS);
    sim_process_start(node(index));
}

/* --- requests --- */

static int16_t no_error(const void *response)
{
    (void)response;
    return ERROR_NONE;
}

/* One record with the present time. */
static const struct produce_response_responses_partition_responses *
offer_record(int64_t producer_id, int32_t sequence, int16_t (*error_of)(const void *response))
{
    const struct space batch = batch_make(&(struct batch_recipe){
        .records = 1, .value_size = VALUE_SIZE, .no_key = true, .producer_id = producer_id, .sequence = sequence,
        .timestamp = SIM_WALL_START_MS + (int64_t)(sim_now_ns(site.world) / NS_PER_MS) - SIM_CLOCK_SKEW_MS});
    struct produce_request_topic_data_partition_data data = {.records = {.data = batch.data, .size = batch.size}};
    struct produce_request_topic_data topic = {.name = STRING(TOPIC), .partition_data = &data,
                                               .partition_data_count = 1};
    const struct produce_request request = {.acks = -1, .timeout_ms = 5000, .topic_data = &topic,
                                            .topic_data_count = 1};
    const struct produce_response *response = ask(&site.rig, to_leader(), API_PRODUCE, 9, &request, error_of);

    site.batch_size = batch.size;
    memory_free(batch.data);
    return response->responses->partition_responses;
}

/* Returns its offset. */
static int64_t send_record(int64_t producer_id, int32_t sequence)
{
    return offer_record(producer_id, sequence, produce_error)->base_offset;
}

static void send_records(int count)
{
    for (int i = 0; i < count; i++) {
        (void)send_record(0, 0);
    }
}

static void note_marker(const struct batch_header *header, struct bytes batch)
{
    struct record_iterator records;
    struct control_record control;
    struct record record;

    record_iterator_init(&records, header,
                         bytes_of(batch.data + RECORD_BATCH_HEADER_SIZE, batch.size - RECORD_BATCH_HEADER_SIZE));
    assert_int_equal(record_next(&records, &record), STATUS_OK);
    assert_int_equal(control_record_read(&record, &control), STATUS_OK);
    site.marker =
        (struct transaction_marker){.commit = control.type == CONTROL_COMMIT, .producer_id = header->producer_id};
}

/* Reads every offset of [from, end) as a read_committed consumer. Returns the first offset of the last aborted
 * transaction that it was told of, or -1. */
static int64_t expect_records(int64_t from, int64_t end)
{
    struct fetch_request_topics_partitions wanted;
    struct fetch_request_topics topic = {.topic = STRING(TOPIC), .partitions = &wanted, .partitions_count = 1};
    struct fetch_request request;
    int64_t aborted = -1;

    fetch_request_init(&request);
    request.max_wait_ms = 2000;
    request.min_bytes = 1;
    request.isolation_level = 1;
    request.topics = &topic;
    request.topics_count = 1;
    fetch_request_topics_partitions_init(&wanted);
    wanted.partition_max_bytes = 100000;
    for (wanted.fetch_offset = from; wanted.fetch_offset < end;) {
        const struct fetch_response *response = ask(&site.rig, to_leader(), API_FETCH, 12, &request, fetch_error);
        const struct fetch_response_responses_partitions *result = response->responses->partitions;
        struct bytes records = bytes_of(result->records.data, result->records.size);
        struct batch_header header;
        struct bytes batch;

        assert_true(records.size > 0);
        while (batch_next(&records, &batch) == STATUS_OK) {
            assert_int_equal(batch_header_read(batch, &header), STATUS_OK);
            assert_int_equal(header.base_offset, wanted.fetch_offset);
            wanted.fetch_offset = batch_last_offset(&header) + 1;
            if (header.control) {
                note_marker(&header, batch);
            }
        }
        aborted = result->aborted_transactions_count > 0 ? result->aborted_transactions->first_offset : aborted;
    }
    assert_int_equal(wanted.fetch_offset, end);
    return aborted;
}

static void delete_before(int64_t offset)
{
    struct delete_records_request_topics_partitions wanted = {.offset = offset};
    struct delete_records_request_topics topic = {.name = STRING(TOPIC), .partitions = &wanted, .partitions_count = 1};
    const struct delete_records_request request = {.topics = &topic, .topics_count = 1, .timeout_ms = 10000};
    const struct delete_records_response *response =
        ask(&site.rig, to_leader(), API_DELETE_RECORDS, 2, &request, delete_records_error);

    assert_int_equal(response->topics->partitions->low_watermark, offset);
}

static int64_t epoch_end(int32_t epoch)
{
    struct offset_for_leader_epoch_request_topics_partitions wanted = {.current_leader_epoch = -1,
                                                                       .leader_epoch = epoch};
    struct offset_for_leader_epoch_request_topics topic = {.topic = STRING(TOPIC), .partitions = &wanted,
                                                           .partitions_count = 1};
    const struct offset_for_leader_epoch_request request = {.replica_id = -1, .topics = &topic, .topics_count = 1};
    const struct offset_for_leader_epoch_response *response =
        ask(&site.rig, to_leader(), API_OFFSET_FOR_LEADER_EPOCH, 4, &request, offset_for_leader_epoch_error);

    return response->topics->partitions->end_offset;
}

/* --- tests --- */

static void a_topic_with_records_is_tiered_from_its_start(void **state)
{
    (void)state;
    produce(&site.rig, 0, 10, 0);
    send_records(20);
    delete_before(4); /* inside the first batch */
    wait_ns(SETTLE_NS);
    assert_int_equal(objects(""), 0);
    configure(CONFIG_TOPIC, "remote.storage.enable", "true");
    wait_ns(KEEP_NS / 2);
    assert_int_equal(pointer().end_offset, 30);
    expect_starts(4, 4); /* the records are older than the local retention, but this leader cannot know their arrival */
    wait_ns(KEEP_NS);
    expect_starts(4, 30);
    (void)expect_records(10, 30);
}

/* KAFKA-15351 */
static void a_restart_keeps_the_start_and_the_old_epochs(void **state)
{
    (void)state;
    send_records(10);
    const int32_t epoch = row().leader_epoch;

    restart(leader_index(), SIM_KILL);
    send_records(10);
    wait_ns(SETTLE_NS);
    for (unsigned i = 0; i < NODES; i++) {
        sim_process_crash(node(i), SIM_POWER_CUT);
        sim_process_start(node(i));
    }
    wait_ns(2 * FAILOVER_NS);
    expect_starts(0, 20);
    assert_int_equal(epoch_end(epoch), 10);
    (void)expect_records(0, 20);
}

/* KAFKA-20732 */
static void a_new_leader_deletes_nothing_within_the_retention(void **state)
{
    char limit[32];

    (void)state;
    configure(CONFIG_TOPIC, "local.retention.ms", "-2");
    send_records(30);
    (void)snprintf(limit, sizeof(limit), "%zu", 30 * site.batch_size);
    configure(CONFIG_TOPIC, "retention.bytes", limit);
    wait_ns(SETTLE_NS);
    assert_int_equal(pointer().end_offset, 30);
    restart(leader_index(), SIM_KILL);
    wait_ns(SETTLE_NS);
    expect_starts(0, 0);
    send_records(30);
    wait_ns(SETTLE_NS);
    assert_in_range(pointer().start_offset, 25, 30);
    (void)expect_records(pointer().start_offset, 60);
}

static void refused_appends_do_not_count_for_the_retention(void **state)
{
    char limit[32];

    (void)state;
    configure(CONFIG_TOPIC, "local.retention.ms", "-2");
    send_records(10);
    (void)snprintf(limit, sizeof(limit), "%zu", 11 * site.batch_size);
    configure(CONFIG_TOPIC, "retention.bytes", limit);
    wait_ns(SETTLE_NS);
    sim_disk_faults_set(node(leader_index()), &(struct sim_disk_faults){.capacity = 1});
    for (int i = 0; i < 30; i++) {
        assert_int_equal(offer_record(0, 0, NULL)->base_offset, -1);
        wait_ns(NS_PER_SECOND / 2);
    }
    assert_int_equal(pointer().end_offset, 10);
    assert_int_equal(pointer().start_offset, 0);
    sim_disk_faults_set(node(leader_index()), &(struct sim_disk_faults){.capacity = 0});
}

/* KAFKA-15168 and KAFKA-16511 */
static void the_uploads_of_a_deposed_leader_do_not_stay(void **state)
{
    (void)state;
    send_records(1);
    const unsigned deposed = leader_index();

    sim_partition(node(deposed), cluster_controller(site.cluster, 0), true);
    send_records(20);
    wait_ns(3 * NS_PER_SECOND);
    assert_true(objects("data/") > 0);
    assert_int_equal(pointer().end_offset, 0);
    wait_ns(SETTLE_NS);
    assert_int_equal(partition_log_start_offset(replica(deposed)->log), 0);
    sim_heal(site.world);
    wait_ns(SETTLE_NS);
    assert_int_equal(pointer().bytes, 21 * site.batch_size);
    (void)expect_records(0, 21);
    configure(CONFIG_TOPIC, "retention.ms", "1");
    wait_ns(SETTLE_NS);
    expect_starts(21, 21);
    assert_int_equal(objects(""), 1); /* the manifest */
}

static void records_stay_local_while_the_store_is_down(void **state)
{
    (void)state;
    send_records(10);
    wait_ns(SETTLE_NS);
    assert_int_equal(progress().pending_bytes, 0);
    assert_int_equal(progress().pending_age_ms, 0);
    set_store_down(true);
    send_records(10);
    wait_ns(60 * NS_PER_SECOND);
    restart(leader_index(), SIM_KILL);
    wait_ns(FAILOVER_NS);
    expect_starts(0, 10);
    assert_int_equal(progress().pending_bytes, 10 * site.batch_size);
    assert_in_range(progress().pending_age_ms, 89000, 92000);
    assert_true(progress().overdue);
    assert_non_null(progress().error);
    set_store_down(false);
    wait_ns(SETTLE_NS);
    expect_starts(0, 20);
    assert_null(progress().error);
}

static void a_store_without_the_marker_is_not_used(void **state)
{
    struct store *store = sim_store_of(site.store, NULL);
    const struct uuid id = tier_store_id(peek_image(site.cluster));
    struct store_call call = {0};
    char marker[STORE_NAME_MAX];
    char text[UUID_TEXT_SIZE + 1];
    struct uuid cluster;

    (void)state;
    configure(CONFIG_TOPIC, "local.retention.ms", "100000");
    send_records(10);
    wait_ns(SETTLE_NS);
    (void)snprintf(marker, sizeof(marker), CLUSTER_ID "/cluster/marker/%s", uuid_format(id, text));
    assert_int_equal(store_remove(store, &call, marker), STATUS_OK);
    wait_ns(60 * NS_PER_SECOND);
    send_records(10);
    wait_ns(60 * NS_PER_SECOND);
    assert_int_equal(pointer().end_offset, 10);
    expect_starts(0, 0);
    assert_non_null(progress().error);
    assert_int_equal(uuid_parse(STRING(CLUSTER_ID), &cluster), STATUS_OK);
    assert_int_equal(store_marker_write(store, &call, cluster, id), STATUS_OK);
    wait_ns(SETTLE_NS);
    assert_int_equal(pointer().end_offset, 20);
    expect_starts(0, 10);
}

static void uploads_keep_to_the_rate_limit(void **state)
{
    (void)state;
    configure(CONFIG_BROKER, "remote.log.manager.copy.max.bytes.per.second", "100");
    send_records(20);
    wait_ns(4 * NS_PER_SECOND);
    const int64_t end = pointer().end_offset;

    assert_in_range(end, 15, 20); /* which takes more than 25 s at that rate */
    send_records(20);
    wait_ns(SETTLE_NS);
    assert_int_equal(pointer().end_offset, end);
    wait_ns(60 * NS_PER_SECOND);
    assert_int_equal(pointer().end_offset, 40);
}

static void delete_records_needs_no_store(void **state)
{
    (void)state;
    send_records(20);
    wait_ns(SETTLE_NS);
    set_store_down(true);
    delete_before(7);
    wait_ns(NS_PER_SECOND);
    expect_starts(7, 20);
    restart(leader_index(), SIM_POWER_CUT);
    send_records(5);
    wait_ns(FAILOVER_NS);
    expect_starts(7, 20);
    delete_before(22);
    set_store_down(false);
    wait_ns(SETTLE_NS);
    expect_starts(22, 25);
    assert_int_equal(pointer().start_offset, 22);
    assert_int_equal(objects("data/"), 1);
    (void)expect_records(22, 25);
}

static void a_deletion_that_is_not_committed_deletes_nothing(void **state)
{
    struct delete_records_request_topics_partitions wanted = {.offset = 22};
    struct delete_records_request_topics topic = {.name = STRING(TOPIC), .partitions = &wanted, .partitions_count = 1};
    const struct delete_records_request request = {.topics = &topic, .topics_count = 1, .timeout_ms = 1000};

    (void)state;
    send_records(20);
    wait_ns(SETTLE_NS);
    set_store_down(true);
    send_records(5);
    const unsigned leader = leader_index();

    sim_process_crash(cluster_controller(site.cluster, 0), SIM_POWER_CUT);
    assert_int_equal(delete_records_error(ask(&site.rig, to_leader(), API_DELETE_RECORDS, 2, &request, no_error)),
                     ERROR_REQUEST_TIMED_OUT);
    expect_starts(0, 20);
    sim_process_start(cluster_controller(site.cluster, 0));
    restart(leader, SIM_POWER_CUT);
    set_store_down(false);
    wait_ns(SETTLE_NS);
    (void)expect_records(0, 25);
}

/* Leaves the node after the leader stopped, with a log that ends below the leader's start. Returns that start, which
 * lies inside a batch. */
static int64_t trim_past_follower(void)
{
    cluster_stop(site.cluster, node(leader_index() + 1));
    wait_ns(NS_PER_SECOND);
    const int64_t start = send_record(0, 0) + 5;

    produce(&site.rig, 0, 10, 0);
    delete_before(start);
    return start;
}

static bool follower_starts_at(void *offset)
{
    const struct partition *follower =
        peek_replica(site.cluster, CLUSTER_NODE_ID_FIRST + (int32_t)((leader_index() + 1) % NODES), site.id, 0);

    return follower != NULL && partition_log_start_offset(follower->log) == *(const int64_t *)offset;
}

static bool restart_has_begun(void *context)
{
    (void)context;
    return was_logged("log_cut");
}

static bool follower_has_last_batch(void *context)
{
    int64_t start = partition_start_offset(replica(leader_index()));

    (void)context;
    return follower_starts_at(&start) && partition_log_end_offset(replica(leader_index() + 1)->log) > start;
}

static void checkpoint_follower(void *context)
{
    (void)context;
    node_checkpoint_start(cluster_node_running(site.cluster, (leader_index() + 1) % NODES), NULL);
}

static void expect_follower_to_rejoin_without_alarm(int64_t start)
{
    sim_process_start(node(leader_index() + 1));
    wait_ns(FAILOVER_NS);
    assert_int_equal(row().isr_count, NODES);
    expect_starts(start, start);
    assert_true(was_logged("log_cut"));
    assert_false(was_logged("committed_records_cut"));
    assert_false(was_logged("records_lost"));
}

static void a_follower_that_restarts_inside_a_batch_raises_no_alarm(void **state)
{
    (void)state;
    send_records(3);
    struct sim_process *follower = node(leader_index() + 1);
    int64_t start = trim_past_follower();
    int64_t batch_start = start - 4;
    const struct sim_link_options slow = {.latency_least_ns = NS_PER_SECOND / 4, .latency_most_ns = NS_PER_SECOND / 4};
    struct sim_link_options usual;

    sim_link_get(node(leader_index()), follower, &usual);
    sim_link_set(node(leader_index()), follower, &slow); /* leaves time for a checkpoint between the two restarts */
    sim_process_start(follower);
    assert_true(sim_run_until(site.world, follower_starts_at, &start, FAILOVER_NS));
    sim_process_run(follower, 0, checkpoint_follower, NULL);
    assert_true(sim_run_until(site.world, follower_starts_at, &batch_start, FAILOVER_NS));
    sim_process_crash(follower, SIM_KILL);
    sim_link_set(node(leader_index()), follower, &usual);
    expect_follower_to_rejoin_without_alarm(start);
}

static void a_follower_that_crashes_at_any_step_of_its_restart_raises_no_alarm(void **state)
{
    (void)state;
    send_records(3);
    struct sim_process *follower = node(leader_index() + 1);
    bool crashed = true;

    for (uint64_t step = 2; crashed; step++) {
        const int64_t start = trim_past_follower();

        narration_ring_clear(&site.ring);
        sim_process_start(follower);
        assert_true(sim_run_until(site.world, restart_has_begun, NULL, FAILOVER_NS));
        sim_disk_faults_set(follower, &(struct sim_disk_faults){.crash_call = step / 2,
                                                                .crash_how = step % 2 == 0 ? SIM_KILL : SIM_POWER_CUT});
        (void)!sim_run_until(site.world, follower_has_last_batch, NULL, NS_PER_SECOND);
        crashed = !sim_process_running(follower);
        sim_disk_faults_set(follower, &(struct sim_disk_faults){0});
        sim_process_crash(follower, SIM_KILL);
        expect_follower_to_rejoin_without_alarm(start);
    }
}

static void an_upload_reports_a_damaged_batch_and_an_intact_replica_takes_over(void **state)
{
    (void)state;
    send_records(1);
    const unsigned leader = leader_index();

    wait_ns(NS_PER_SECOND);
    send_records(4);
    assert_int_equal(sim_disk_flip(node(leader), "/data/" TOPIC "-0/00000000000000000000.log", VALUE_SIZE, 0),
                     STATUS_OK);
    configure(CONFIG_TOPIC, "remote.storage.enable", "true");
    wait_ns(2 * SETTLE_NS);
    assert_true(was_logged("tiering_failed"));
    assert_int_equal(pointer().end_offset, 5);
    assert_int_equal(row().isr_count, NODES);
    (void)expect_records(0, 5);
}

static void a_backup_reports_a_damaged_batch(void **state)
{
    (void)state;
    send_records(5);
    const unsigned leader = leader_index();

    assert_int_equal(sim_disk_flip(node(leader), "/data/" TOPIC "-0/00000000000000000000.log", VALUE_SIZE, 0),
                     STATUS_OK);
    configure(CONFIG_TOPIC, "remote.backup.enable", "true");
    wait_ns(2 * SETTLE_NS);
    assert_int_not_equal(leader_index(), leader);
    assert_int_equal(row().isr_count, NODES);
}

static void a_new_replica_knows_open_transactions_and_recent_batches(void **state)
{
    (void)state;
    send_records(10);
    wait_ns(NS_PER_SECOND);
    const int64_t producer_id = begin_transaction(&site.rig);
    const struct end_txn_request abort = {.transactional_id = TRANSACTION, .producer_id = producer_id};
    const unsigned leader = leader_index();

    produce(&site.rig, 0, 1, producer_id);
    send_records(10);
    wait_ns(SETTLE_NS);
    assert_int_equal(pointer().end_offset, 10);
    expect_starts(0, 10);

    set_store_down(true);
    for (unsigned i = leader + 1; i < leader + NODES; i++) {
        sim_process_crash(node(i), SIM_KILL);
        sim_disk_replace(node(i));
        sim_process_start(node(i));
        wait_ns(FAILOVER_NS);
        assert_int_equal(partition_log_start_offset(replica(i)->log), 10);
        assert_int_equal(partition_stable_end(replica(i)), 10);
    }
    ask(&site.rig, to_transaction(), API_END_TXN, 3, &abort, end_txn_error);
    wait_ns(NS_PER_SECOND);
    assert_int_equal(send_record(producer_id + 1, 0), 22);
    sim_process_crash(node(leader), SIM_KILL);
    set_store_down(false);
    wait_ns(KEEP_NS);
    assert_int_equal(send_record(producer_id + 1, 0), 22);
    wait_ns(SETTLE_NS);
    assert_int_equal(partition_log_start_offset(replica(leader_index())->log), 23);
    assert_int_equal(expect_records(0, 23), 10);
}

static void the_store_wins_an_unclean_election(void **state)
{
    (void)state;
    configure(CONFIG_TOPIC, "unclean.leader.election.enable", "true");
    configure(CONFIG_TOPIC, "min.insync.replicas", "1");
    send_records(5);
    const unsigned behind = leader_index() == 0 ? 1 : 0;

    sim_process_crash(node(behind), SIM_KILL);
    wait_ns(FAILOVER_NS);
    send_records(15);
    wait_ns(SETTLE_NS);
    sim_process_crash(node(behind + 1), SIM_KILL);
    sim_process_crash(node(behind + 2), SIM_KILL);
    set_store_down(true);
    sim_process_start(node(behind));
    wait_ns(6 * FAILOVER_NS);
    assert_int_equal(leader_index(), behind);
    assert_int_equal(send_record(0, 0), 20);
    set_store_down(false);
    wait_ns(FAILOVER_NS);
    (void)expect_records(0, 21);
}

static void a_producer_continues_on_a_replica_that_has_only_its_marker(void **state)
{
    (void)state;
    const int64_t producer_id = begin_transaction(&site.rig);
    const struct end_txn_request end = {.transactional_id = TRANSACTION, .producer_id = producer_id, .committed = true};
    const unsigned leader = leader_index();

    produce(&site.rig, 0, 3, producer_id);
    wait_ns(2 * NS_PER_SECOND);
    configure(CONFIG_TOPIC, "local.retention.ms", "100000000");
    ask(&site.rig, to_transaction(), API_END_TXN, 3, &end, end_txn_error);
    configure(CONFIG_TOPIC, "local.retention.bytes", "1");
    wait_ns(SETTLE_NS);
    expect_starts(0, 3);
    for (unsigned i = leader + 1; i < leader + NODES; i++) {
        sim_process_crash(node(i), SIM_KILL);
        sim_disk_replace(node(i));
        sim_process_start(node(i));
        wait_ns(FAILOVER_NS);
    }
    restart(leader, SIM_KILL);
    assert_int_not_equal(leader_index(), leader);
    add_partition(&site.rig, producer_id);
    produce_at(&site.rig, 0, 1, producer_id, 3);
    produce_at(&site.rig, 0, 1, producer_id, 3);
    assert_int_equal(partition_log_end_offset(replica(leader_index())->log), 5);
}

static bool has_uploaded(void *context)
{
    (void)context;
    return pointer().end_offset > 0;
}

/* The first object is full before the transaction's marker, and an unclean election then loses the rest. */
static void lose_marker(bool commit)
{
    configure(CONFIG_TOPIC, "unclean.leader.election.enable", "true");
    configure(CONFIG_TOPIC, "min.insync.replicas", "1");
    const int64_t producer_id = begin_transaction(&site.rig);
    const struct end_txn_request end = {
        .transactional_id = TRANSACTION, .producer_id = producer_id, .committed = commit};
    const unsigned behind = leader_index() == 0 ? 1 : 0;

    sim_process_crash(node(behind), SIM_KILL);
    wait_ns(FAILOVER_NS);
    produce(&site.rig, 0, 1, producer_id);
    send_records(7);
    ask(&site.rig, to_transaction(), API_END_TXN, 3, &end, end_txn_error);
    assert_true(sim_run_until(site.world, has_uploaded, NULL, SETTLE_NS));
    set_store_down(true);
    const int64_t remote_end = pointer().end_offset;

    assert_int_equal(pointer().open_count, 1);
    sim_process_crash(node(behind + 1), SIM_KILL);
    sim_process_crash(node(behind + 2), SIM_KILL);
    sim_process_start(node(behind));
    wait_ns(6 * FAILOVER_NS);
    assert_true(replica(behind)->role.leader && partition_lacks_markers(replica(behind)));
    assert_int_equal(offer_record(0, 0, no_error)->error_code, ERROR_KAFKA_STORAGE_ERROR);
    set_store_down(false);
    wait_ns(FAILOVER_NS);
    assert_int_equal(send_record(0, 0), remote_end + 1);
    (void)expect_records(0, remote_end + 2);
    assert_int_equal(site.marker.producer_id, producer_id);
    assert_int_equal(site.marker.commit, commit);
    wait_ns(SETTLE_NS);
    assert_int_equal(pointer().end_offset, remote_end + 2);
    assert_int_equal(pointer().open_count, 0);
}

static void a_lost_commit_marker_is_written_before_any_record(void **state)
{
    (void)state;
    lose_marker(true);
}

static void a_lost_abort_marker_is_written_before_any_record(void **state)
{
    (void)state;
    lose_marker(false);
}

static void a_restore_of_the_metadata_keeps_the_later_uploads(void **state)
{
    struct backup backup = {.taken_ms = SIM_WALL_START_MS};
    struct buffer file = {0};

    (void)state;
    send_records(10);
    wait_ns(SETTLE_NS);
    backup.image = image_ref(peek_image(site.cluster));
    assert_int_equal(uuid_parse(STRING(CLUSTER_ID), &backup.cluster_id), STATUS_OK);
    backup_encode(&backup, &file);
    image_unref(backup.image);
    send_records(20);
    wait_ns(SETTLE_NS);
    sim_process_crash(cluster_controller(site.cluster, 0), SIM_POWER_CUT);
    sim_disk_replace(cluster_controller(site.cluster, 0));
    cluster_restore_at_start(site.cluster, 0, buffer_bytes(&file));
    for (unsigned i = 0; i < NODES; i++) {
        sim_process_crash(node(i), SIM_KILL);
    }
    set_store_down(true);
    cluster_start(site.cluster);
    wait_ns(2 * FAILOVER_NS);
    assert_false(replica(leader_index())->role.leader);
    set_store_down(false);
    wait_ns(FAILOVER_NS);
    expect_starts(0, 30);
    (void)expect_records(0, 30);

    const size_t count = objects("");

    configure(CONFIG_TOPIC, "retention.ms", "1");
    wait_ns(SETTLE_NS);
    assert_int_equal(objects(""), count);
    configure(CONFIG_BROKER, RESTORE_PAUSE_KEY, "false");
    wait_ns(SETTLE_NS);
    assert_int_equal(objects(""), 1);
    buffer_deinit(&file);
}

static void uploads_can_lag_and_stop(void **state)
{
    (void)state;
    configure(CONFIG_TOPIC, "local.retention.ms", "30000");
    configure(CONFIG_TOPIC, "remote.copy.lag.ms", "20000");
    send_records(10);
    wait_ns(SETTLE_NS);
    assert_int_equal(objects(""), 0);
    assert_int_equal(progress().pending_age_ms, 0);
    wait_ns(SETTLE_NS + KEEP_NS);
    expect_starts(0, 10);

    configure(CONFIG_TOPIC, "local.retention.ms", "-2");
    configure(CONFIG_TOPIC, "remote.log.copy.disable", "true");
    send_records(10);
    wait_ns(2 * SETTLE_NS);
    assert_int_equal(pointer().end_offset, 10);
    (void)expect_records(0, 20);
    configure(CONFIG_TOPIC, "retention.ms", "20000");
    wait_ns(SETTLE_NS);
    expect_starts(20, 20);
    assert_int_equal(objects("data/"), 0);
}

static void turning_tiering_off_and_deleting_the_topic_leave_nothing(void **state)
{
    struct string name = STRING(TOPIC);
    const struct delete_topics_request request = {.topic_names = &name, .topic_names_count = 1, .timeout_ms = 10000};

    (void)state;
    send_records(10);
    wait_ns(SETTLE_NS);
    send_records(2);
    configure(CONFIG_TOPIC, "remote.log.delete.on.disable", "true");
    configure(CONFIG_TOPIC, "remote.storage.enable", "false");
    wait_ns(3 * NS_PER_SECOND);
    expect_starts(10, 10);
    assert_int_equal(objects(""), 0);

    configure(CONFIG_TOPIC, "remote.storage.enable", "true");
    configure(CONFIG_TOPIC, "remote.undelete.ms", "20000");
    wait_ns(SETTLE_NS);
    expect_starts(10, 12);
    (void)expect_records(10, 12);
    ask(&site.rig, to_any_node(), API_DELETE_TOPICS, 5, &request, delete_topics_error);
    wait_ns(SETTLE_NS);
    assert_int_equal(objects(""), 2);
    wait_ns(KEEP_NS);
    assert_int_equal(objects(""), 0);
    wait_ns(2 * SETTLE_NS);
    assert_int_equal(tier_tombstone_count(peek_image(site.cluster)), 0);
}

int main(int count, char **arguments)
{
#define TEST(name) cmocka_unit_test_setup_teardown(name, set_up, tear_down)
#define LOCAL_TEST(name) cmocka_unit_test_setup_teardown(name, set_up_local, tear_down)
    const struct CMUnitTest tests[] = {
        cmocka_unit_test_setup_teardown(a_topic_with_records_is_tiered_from_its_start, set_up_local, tear_down),
        TEST(a_restart_keeps_the_start_and_the_old_epochs),
        TEST(a_new_leader_deletes_nothing_within_the_retention),
        TEST(refused_appends_do_not_count_for_the_retention),
        TEST(the_uploads_of_a_deposed_leader_do_not_stay),
        TEST(records_stay_local_while_the_store_is_down),
        TEST(a_store_without_the_marker_is_not_used),
        TEST(uploads_keep_to_the_rate_limit),
        TEST(delete_records_needs_no_store),
        TEST(a_deletion_that_is_not_committed_deletes_nothing),
        LOCAL_TEST(a_follower_that_restarts_inside_a_batch_raises_no_alarm),
        LOCAL_TEST(a_follower_that_crashes_at_any_step_of_its_restart_raises_no_alarm),
        LOCAL_TEST(an_upload_reports_a_damaged_batch_and_an_intact_replica_takes_over),
        LOCAL_TEST(a_backup_reports_a_damaged_batch),
        TEST(a_new_replica_knows_open_transactions_and_recent_batches),
        TEST(the_store_wins_an_unclean_election),
        TEST(a_producer_continues_on_a_replica_that_has_only_its_marker),
        TEST(a_lost_commit_marker_is_written_before_any_record),
        TEST(a_lost_abort_marker_is_written_before_any_record),
        TEST(a_restore_of_the_metadata_keeps_the_later_uploads),
        TEST(uploads_can_lag_and_stop),
        TEST(turning_tiering_off_and_deleting_the_topic_leave_nothing),
    };

    if (count > 1) {
        cmocka_set_test_filter(arguments[1]);
    }
    return cmocka_run_group_tests(tests, NULL, NULL);
}

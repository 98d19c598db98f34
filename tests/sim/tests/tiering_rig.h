/* A simulated cluster of three nodes with a store and one partition, and the requests that its tests send. */
#ifndef SIM_TIERING_RIG_H
#define SIM_TIERING_RIG_H

#include "common/batch/control_record.h"
#include "common/batch/record_batch.h"
#include "storage-node/node/node_private.h"
#include "storage-node/tier/tier.h"
#include "tests/sim/checkers/peek.h"
#include "tests/sim/tests/client_rig.h"
#include "tests/sim/tier/late_mirror.h"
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
    struct late_mirror mirror;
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
                                            "log.remote.backup.enable=false",
                                            "remote.backup.retention.ms=0",
                                            NULL};

static inline struct kafka_route to_any_node(void)
{
    return (struct kafka_route){.kind = KAFKA_TO_ANY_NODE};
}

static inline struct kafka_route to_leader(void)
{
    return (struct kafka_route){.kind = KAFKA_TO_LEADER, .name = STRING(TOPIC)};
}

static inline void configure(enum config_resource type, const char *key, const char *value)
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

static inline bool is_serving(void *context)
{
    (void)context;
    return cluster_is_ready(site.cluster) && !uuid_is_zero(tier_store_id(peek_image(site.cluster)));
}

static inline bool site_is_ready(void *context)
{
    (void)context;
    return cluster_is_ready(site.cluster);
}

/* The topic is not tiered yet. Only the first controller votes. */
static inline void set_up_site_with(unsigned controllers, bool store_denies)
{
    struct create_topics_request_topics topic = {.name = STRING(TOPIC), .num_partitions = 1, .replication_factor = 3};
    const struct create_topics_request request = {.topics = &topic, .topics_count = 1, .timeout_ms = PATIENCE_MS};

    memset(&site, 0, sizeof(site));
    site.world = sim_world_create(
        &(struct sim_options){.seed = 1, .ring = &site.ring, .narrate = getenv("SIM_NARRATE") != NULL});
    site.store = sim_store_create(site.world);
    site.cluster = cluster_create(site.world, &(struct cluster_options){
        .controllers = controllers, .first_voters = controllers > 1 ? 1 : 0, .nodes = NODES, .loops = 2,
        .store = site.store, .node_settings = NODE_SETTINGS});
    site.rig.scene.world = site.world;
    site.rig.scene.hosts[0] = sim_process_name(cluster_node(site.cluster, 0));
    site.rig.program = (struct sim_program){.start = rig_start, .context = &site.rig};
    site.rig.topic = STRING(TOPIC);
    sim_store_faults_set(site.store, &(struct sim_store_faults){.denied = store_denies});
    cluster_start(site.cluster);
    assert_true(sim_run_until(site.world, store_denies ? site_is_ready : is_serving, NULL, PATIENCE_MS * NS_PER_MS));
    site.rig.process = test_process(site.world, "client", 1, &site.rig.program);
    ask(&site.rig, to_any_node(), API_CREATE_TOPICS, 7, &request, create_topics_error);
    site.id = topic_image_id(image_topic_by_name(peek_image(site.cluster), STRING(TOPIC)));
}

static inline void set_up_site(unsigned controllers)
{
    set_up_site_with(controllers, false);
}

static inline int set_up_local(void **state)
{
    (void)state;
    set_up_site(1);
    return 0;
}

static inline int set_up(void **state)
{
    (void)set_up_local(state);
    configure(CONFIG_TOPIC, "remote.storage.enable", "true");
    return 0;
}

static inline void wait_ns(uint64_t duration_ns)
{
    sim_run_for(site.world, duration_ns);
}

/* The orderly stop shows memory that a node has not freed. */
static inline int tear_down(void **state)
{
    (void)state;
    wait_ns(NS_PER_SECOND); /* a node that the test has just started does not run yet, and would miss its stop */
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
    late_mirror_deinit(&site.mirror);
    return 0;
}

/* --- the cluster's state --- */

static inline struct partition_image row(void)
{
    struct partition_image found;

    assert_true(peek_row(site.cluster, site.id, 0, &found));
    return found;
}

static inline unsigned leader_index(void)
{
    assert_true(row().leader >= 0);
    return (unsigned)(row().leader - CLUSTER_NODE_ID_FIRST);
}

static inline struct sim_process *node(unsigned index)
{
    return cluster_node(site.cluster, index % NODES);
}

static inline const struct partition *replica(unsigned index)
{
    const struct partition *found =
        peek_replica(site.cluster, CLUSTER_NODE_ID_FIRST + (int32_t)(index % NODES), site.id, 0);

    assert_non_null(found);
    return found;
}

static inline struct tier_pointer pointer(void)
{
    struct tier_pointer found;

    (void)tier_pointer_find(peek_image(site.cluster), (struct topic_partition){site.id, 0}, &found);
    return found;
}

static inline const struct shard *leader_shard(void)
{
    const struct shard *first = &cluster_node_running(site.cluster, leader_index())->service.shards[0];

    return shard_at(first, shard_of(first, site.id, 0));
}

static inline void read_progress(void *found)
{
    assert_true(tier_partition_progress(leader_shard(), replica(leader_index()), found));
}

static inline struct tier_progress progress(void)
{
    struct tier_progress found;

    sim_process_run(node(leader_index()), leader_shard()->index, read_progress, &found);
    return found;
}

/* Of all kinds if `kind` is "". */
static inline size_t objects(const char *kind)
{
    char prefix[STORE_NAME_MAX];
    char id[UUID_TEXT_SIZE + 1];

    (void)snprintf(prefix, sizeof(prefix), CLUSTER_ID "/%s/0/%s", uuid_format(site.id, id), kind);
    return sim_store_count(site.store, prefix);
}

static inline void expect_starts(int64_t start, int64_t local_start)
{
    for (unsigned i = 0; i < NODES; i++) {
        assert_int_equal(partition_start_offset(replica(i)), start);
        assert_int_equal(partition_log_start_offset(replica(i)->log), local_start);
    }
}

static inline bool was_logged(const char *event)
{
    for (size_t i = 0; i < site.ring.event_count; i++) {
        if (strcmp(site.ring.events[i].name, event) == 0) {
            return true;
        }
    }
    return false;
}

static inline void set_store_down(bool down)
{
    sim_store_faults_set(site.store, &(struct sim_store_faults){.down = down});
}

static inline void restart(unsigned index, enum sim_crash how)
{
    sim_process_crash(node(index), how);
    wait_ns(FAILOVER_NS);
    sim_process_start(node(index));
}

/* --- requests --- */

static inline int16_t no_error(const void *response)
{
    (void)response;
    return ERROR_NONE;
}

/* One record with the present time. */
static inline const struct produce_response_responses_partition_responses *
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
static inline int64_t send_record(int64_t producer_id, int32_t sequence)
{
    return offer_record(producer_id, sequence, produce_error)->base_offset;
}

static inline void send_records(int count)
{
    for (int i = 0; i < count; i++) {
        (void)send_record(0, 0);
    }
}

static inline void note_marker(const struct batch_header *header, struct bytes batch)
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
static inline int64_t expect_records(int64_t from, int64_t end)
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

static inline void count_outcome(void *counts, const struct record *record, bool committed)
{
    (void)record;
    ((int *)counts)[committed ? 1 : 0]++;
}

/* The numbers of transactional records in a new mirror. */
static inline void expect_mirrored(int committed, int aborted)
{
    int counts[2] = {0};

    site.mirror = (struct late_mirror){
        .world = site.world, .source = site.cluster, .topic = TOPIC, .visit = count_outcome, .context = counts};
    assert_true(late_mirror_read(&site.mirror));
    assert_int_equal(counts[0], aborted);
    assert_int_equal(counts[1], committed);
}

static inline void delete_before(int64_t offset)
{
    struct delete_records_request_topics_partitions wanted = {.offset = offset};
    struct delete_records_request_topics topic = {.name = STRING(TOPIC), .partitions = &wanted, .partitions_count = 1};
    const struct delete_records_request request = {.topics = &topic, .topics_count = 1, .timeout_ms = 10000};
    const struct delete_records_response *response =
        ask(&site.rig, to_leader(), API_DELETE_RECORDS, 2, &request, delete_records_error);

    assert_int_equal(response->topics->partitions->low_watermark, offset);
}

static inline int64_t epoch_end(int32_t epoch)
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

#endif

/* Nodes that report the settings of their files, and the controller's maintenance that follows. */
#ifndef TESTS_STATE_SETTINGS_NODES_H
#define TESTS_STATE_SETTINGS_NODES_H

#include "tests/unit/state/fixture.h"

#include "controller/state/nodes/node_settings.h"
#include "controller/state/partitions/partition_table.h"
#include "controller/state/tier/backup_default.h"
#include "controller/state/topics/internal_growth.h"
#include "controller/state/topics/replica_growth.h"

#include "wire/alter_partition.h"

enum restart { AFTER_POWER_CUT, AFTER_KILL };

/* Registers a new process of the node, whose file has one setting, or none if `key` is NULL. */
static inline int16_t register_with(struct fixture *fixture, int32_t id, enum restart restart, const char *key,
                                    const char *value)
{
    const struct decision *decision = decide(fixture);
    const struct broker_image *before = image_broker(fixture->image, id);
    struct broker_registration_request request = registration_of(fixture, id, (uint8_t)fixture->seed);
    struct broker_registration_request_settings setting = {.name = string_of(key), .value = string_of(value)};
    struct broker_registration_response response;

    request.settings_count = key != NULL;
    request.settings = &setting;
    request.previous_broker_epoch = restart == AFTER_KILL ? before->epoch : -1;
    request.metadata_offset = image_offset(fixture->image);
    heartbeat_table_remove(&fixture->heartbeats, id);
    broker_table_register(decision, CLUSTER, &fixture->heartbeats, fixture->now_ns, &request, &response);
    commit(fixture);
    return response.error_code;
}

static inline void upkeep(struct fixture *fixture)
{
    node_settings_agree(decide(fixture));
    commit(fixture);
    internal_topics_grow(decide(fixture));
    commit(fixture);
    (void)replica_growth_continue(decide(fixture), NULL);
    commit(fixture);
    backup_default_agree(decide(fixture));
    commit(fixture);
}

static inline void start_with(struct fixture *fixture, int32_t first, int32_t last, const char *key, const char *value)
{
    start_nodes(fixture, 0);
    for (int32_t id = first; id <= last; id++) {
        assert_int_equal(register_with(fixture, id, AFTER_POWER_CUT, key, value), ERROR_NONE);
        heartbeat(fixture, id, false, false);
    }
    upkeep(fixture);
}

/* The leader reports all replicas of the topic's only partition in sync. */
static inline void catch_up(struct fixture *fixture, const char *name)
{
    const struct partition_image partition = partition_of(fixture, name, 0);
    int32_t isr[METADATA_REPLICAS_MAX];
    struct alter_partition_request_topics_partitions row = {.leader_epoch = partition.leader_epoch,
                                                            .partition_epoch = partition.partition_epoch,
                                                            .new_isr_count = partition.replica_count,
                                                            .new_isr = isr};
    struct alter_partition_request_topics topic = {
        .topic_id = topic_image_id(image_topic_by_name(fixture->image, string_of(name))),
        .partitions_count = 1,
        .partitions = &row};
    const struct alter_partition_request request = {
        .broker_id = partition.leader,
        .broker_epoch = image_broker(fixture->image, partition.leader)->epoch,
        .topics_count = 1,
        .topics = &topic};
    struct alter_partition_response response;

    memcpy(isr, partition.replicas, (size_t)partition.replica_count * sizeof(isr[0]));
    partition_table_alter(decide(fixture), &request, &response);
    assert_int_equal(response.topics[0].partitions[0].error_code, ERROR_NONE);
    commit(fixture);
    upkeep(fixture);
}

#endif

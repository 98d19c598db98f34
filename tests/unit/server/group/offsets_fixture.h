/* A node that coordinates the group "g", with a topic "events" that another node leads, and the group's requests. */
#ifndef TESTS_UNIT_SERVER_GROUP_OFFSETS_FIXTURE_H
#define TESTS_UNIT_SERVER_GROUP_OFFSETS_FIXTURE_H

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

#include "common/base/memory.h"
#include "common/wire/error.h"
#include "tests/unit/server/box.h"
#include "wire/delete_groups.h"

#define EVENTS 1
#define GROUPS 2
#define EVENTS_AGAIN 3
#define PARTITIONS 3000
#define PRODUCER 77
#define DAY_NS (UINT64_C(24) * 3600 * NS_PER_SECOND)
/* Longer than the week of retention. */
#define LONG_NS (8 * DAY_NS)
#define HOUR_NS (DAY_NS / 24)

struct fixture {
    struct box box;
    struct fake_stream *stream;
    struct arena arena;
    uint8_t topic; /* the id that "events" has */
};

static inline struct group_service *service(struct fixture *fixture)
{
    struct box *box = &fixture->box;

    return &box->shards[shard_of(&box->shards[0], maker_topic_id(GROUPS), 0)].groups;
}

/* A new coordinator takes over and replays the log. */
static inline void change_coordinator(struct fixture *fixture)
{
    struct partition *partition = box_partition(&fixture->box, GROUPS, 0);

    for (int leads = 0; leads <= 1; leads++) {
        partition_set_role(partition, &(struct partition_role){.leader = leads == 1,
                                                               .leader_id = leads == 1 ? BOX_NODE : 7,
                                                               .leader_epoch = partition->role.leader_epoch + 1});
        group_service_on_role_change(service(fixture), partition);
        world_run(&fixture->box.world);
    }
}

static inline int setup(void **state)
{
    struct fixture *fixture = memory_alloc_zero(1, sizeof(*fixture));

    box_init(&fixture->box);
    arena_init(&fixture->arena, SIZE_MAX / 2);
    maker_add_broker(&fixture->box.maker, BOX_NODE, "one", false);
    maker_add_topic(&fixture->box.maker, "events", EVENTS, PARTITIONS, 7);
    maker_add_topic(&fixture->box.maker, GROUP_TOPIC, GROUPS, 1, BOX_NODE);
    box_apply(&fixture->box);
    change_coordinator(fixture);
    fixture->stream = box_connect(&fixture->box, 0);
    fixture->topic = EVENTS;
    *state = fixture;
    return 0;
}

static inline int teardown(void **state)
{
    struct fixture *fixture = *state;

    box_deinit(&fixture->box);
    arena_deinit(&fixture->arena);
    memory_free(fixture);
    return 0;
}

static inline struct group_coordinator *coordinator(struct fixture *fixture)
{
    struct group_coordinator *groups;

    assert_int_equal(group_coordinator_find(service(fixture), maker_topic_id(GROUPS), 0, &groups), ERROR_NONE);
    return groups;
}

/* --- requests of the group "g" --- */

/* For `count` partitions from `first` on. */
static inline struct offset_commit_request *commit_request(struct fixture *fixture, int32_t first, int32_t count,
                                                           int64_t offset)
{
    struct offset_commit_request *request = arena_need(&fixture->arena, 1, sizeof(*request));
    struct offset_commit_request_topics *topic = arena_need(&fixture->arena, 1, sizeof(*topic));

    offset_commit_request_init(request);
    offset_commit_request_topics_init(topic);
    request->group_id = STRING("g");
    request->topics = topic;
    request->topics_count = 1;
    topic->name = STRING("events");
    topic->partitions = arena_need(&fixture->arena, (size_t)count, sizeof(*topic->partitions));
    topic->partitions_count = count;
    for (int32_t i = 0; i < count; i++) {
        offset_commit_request_topics_partitions_init(&topic->partitions[i]);
        topic->partitions[i].partition_index = first + i;
        topic->partitions[i].committed_offset = offset;
    }
    return request;
}

static inline void send_commit(struct fixture *fixture, int32_t first, int32_t count, int64_t offset)
{
    box_send(&fixture->box, fixture->stream, API_OFFSET_COMMIT, 9, commit_request(fixture, first, count, offset));
}

static inline void take(struct fixture *fixture, int16_t key, int16_t version, void *response)
{
    world_run(&fixture->box.world);
    assert_true(box_take(fixture->stream, key, version, &fixture->arena, response));
}

static inline void take_commit(struct fixture *fixture)
{
    struct offset_commit_response response;

    take(fixture, API_OFFSET_COMMIT, 9, &response);
    assert_int_equal(response.topics[0].partitions[0].error_code, ERROR_NONE);
}

static inline void commit(struct fixture *fixture, int32_t partition, int64_t offset)
{
    send_commit(fixture, partition, 1, offset);
    take_commit(fixture);
}

static inline void send_fetch(struct fixture *fixture, int32_t partition)
{
    struct offset_fetch_request_topics topic = {
        .name = STRING("events"), .partition_indexes = &partition, .partition_indexes_count = 1};
    struct offset_fetch_request request;

    offset_fetch_request_init(&request);
    request.group_id = STRING("g");
    request.topics = &topic;
    request.topics_count = 1;
    box_send(&fixture->box, fixture->stream, API_OFFSET_FETCH, 7, &request);
}

static inline int64_t take_fetch(struct fixture *fixture)
{
    struct offset_fetch_response response;

    take(fixture, API_OFFSET_FETCH, 7, &response);
    assert_int_equal(response.error_code, ERROR_NONE);
    return response.topics[0].partitions[0].committed_offset;
}

static inline int64_t committed(struct fixture *fixture, int32_t partition)
{
    send_fetch(fixture, partition);
    return take_fetch(fixture);
}

/* The present coordinator and the next one agree on it. */
static inline void assert_committed(struct fixture *fixture, int32_t partition, int64_t offset)
{
    assert_int_equal(committed(fixture, partition), offset);
    change_coordinator(fixture);
    assert_int_equal(committed(fixture, partition), offset);
}

static inline void send_deletion(struct fixture *fixture)
{
    struct string name = STRING("g");

    box_send(&fixture->box, fixture->stream, API_DELETE_GROUPS, 2,
             &(struct delete_groups_request){.groups_names = &name, .groups_names_count = 1});
}

static inline int16_t take_deletion(struct fixture *fixture)
{
    struct delete_groups_response response;

    take(fixture, API_DELETE_GROUPS, 2, &response);
    return response.results[0].error_code;
}

static inline int16_t delete_group(struct fixture *fixture)
{
    send_deletion(fixture);
    return take_deletion(fixture);
}

static inline void consumer_heartbeat(struct fixture *fixture, int32_t epoch)
{
    struct consumer_group_heartbeat_response response;
    struct consumer_group_heartbeat_request request;
    struct string topic = STRING("events");

    consumer_group_heartbeat_request_init(&request);
    request.group_id = STRING("g");
    request.member_id = STRING("m");
    request.member_epoch = epoch;
    if (epoch == MEMBER_EPOCH_JOIN) {
        request.rebalance_timeout_ms = 1000;
        request.subscribed_topic_names = &topic;
        request.subscribed_topic_names_count = 1;
        request.topic_partitions_count = 0;
    }
    box_ask(&fixture->box, fixture->stream, API_CONSUMER_GROUP_HEARTBEAT, 1, &request, &fixture->arena, &response);
    assert_int_equal(response.error_code, ERROR_NONE);
}

/* Version 3 joins at once; later ones only get a member id. */
static inline void classic_join(struct fixture *fixture, int16_t version, struct join_group_response *response)
{
    struct join_group_request_protocols protocol = {.name = STRING("range"), .metadata = bytes_of("m", 1)};
    struct join_group_request request;

    join_group_request_init(&request);
    request.group_id = STRING("g");
    request.session_timeout_ms = 10000;
    request.rebalance_timeout_ms = 10000;
    request.protocol_type = STRING("consumer");
    request.protocols = &protocol;
    request.protocols_count = 1;
    box_send(&fixture->box, fixture->stream, API_JOIN_GROUP, version, &request);
    world_sleep(&fixture->box.world, 4 * NS_PER_SECOND);
    take(fixture, API_JOIN_GROUP, version, response);
}

static inline void recreate_topic(struct fixture *fixture)
{
    maker_remove_topic(&fixture->box.maker, EVENTS);
    maker_add_topic(&fixture->box.maker, "events", EVENTS_AGAIN, 2, 7);
    box_tell(&fixture->box);
    fixture->topic = EVENTS_AGAIN;
}

#endif

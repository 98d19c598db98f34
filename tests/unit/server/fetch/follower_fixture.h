/* A follower, node 2, fetches from node 1, which leads "events". Its partitions are on both loops, the connection is on
 * the first. */
#ifndef TESTS_UNIT_SERVER_FOLLOWER_FIXTURE_H
#define TESTS_UNIT_SERVER_FOLLOWER_FIXTURE_H

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

#include "common/base/memory.h"
#include "common/wire/error.h"
#include "tests/unit/fixtures/batches.h"
#include "tests/unit/fixtures/peer.h"
#include "tests/unit/server/box.h"
#include "wire/fetch.h"
#include "wire/produce.h"

#define PARTITIONS 4
#define VERSION 18

static const int32_t REPLICAS[] = {1, 2};

struct fixture {
    struct box box;
    struct fake_stream *follower;
    struct fake_stream *producer;
    struct arena arena;
    int64_t broker_epoch;
    int32_t session_id;
    int32_t session_epoch;
    struct fetch_request_topics_partitions rows[PARTITIONS];
    int32_t row_count;
    uint8_t topic; /* that the follower fetches */
    bool forgets;  /* its fetches also forget partition 0 */
    struct fetch_response answer;
    struct produce_response produced;
};

static inline struct partition *events(struct fixture *fixture, int32_t index)
{
    return box_partition(&fixture->box, 1, index);
}

static inline void lead(struct fixture *fixture, int32_t index, int32_t epoch, int16_t isr_count)
{
    const struct partition_role role = {.leader = true,
                                        .leader_id = 1,
                                        .leader_epoch = epoch,
                                        .partition_epoch = events(fixture, index)->role.partition_epoch + 1,
                                        .replica_count = 2,
                                        .isr_count = isr_count,
                                        .replicas = REPLICAS,
                                        .isr = REPLICAS};

    partition_set_role(events(fixture, index), &role);
    world_run(&fixture->box.world);
}

static inline void follow(struct fixture *fixture, int32_t index, int32_t epoch)
{
    const struct partition_role role = {.leader_id = 2,
                                        .leader_epoch = epoch,
                                        .replica_count = 2,
                                        .isr_count = 2,
                                        .replicas = REPLICAS,
                                        .isr = REPLICAS};

    partition_set_role(events(fixture, index), &role);
    world_run(&fixture->box.world);
}

static inline int setup(void **state)
{
    struct fixture *fixture = memory_alloc_zero(1, sizeof(*fixture));

    box_init(&fixture->box);
    arena_init(&fixture->arena, SIZE_MAX / 2);
    maker_add_broker(&fixture->box.maker, 1, "one", false);
    maker_add_broker(&fixture->box.maker, 2, "two", false);
    maker_add_topic(&fixture->box.maker, "events", 1, PARTITIONS, 1);
    box_apply(&fixture->box);
    fixture->topic = 1;
    fixture->broker_epoch = image_broker(fixture->box.maker.image, 2)->epoch;
    fixture->follower = box_connect(&fixture->box, 0);
    fixture->producer = box_connect(&fixture->box, 0);
    for (int32_t i = 0; i < PARTITIONS; i++) {
        lead(fixture, i, 1, 2);
    }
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

/* --- producers --- */

static inline void produce_batch(struct fixture *fixture, int32_t partition, int16_t acks,
                                 const struct batch_recipe *recipe)
{
    const struct space batch = batch_make(recipe);
    struct produce_request_topic_data_partition_data row;
    struct produce_request_topic_data topic;
    struct produce_request request;

    produce_request_init(&request);
    produce_request_topic_data_init(&topic);
    produce_request_topic_data_partition_data_init(&row);
    request.acks = acks;
    request.timeout_ms = 5000;
    request.topic_data = &topic;
    request.topic_data_count = 1;
    topic.name = STRING("events");
    topic.partition_data = &row;
    topic.partition_data_count = 1;
    row.index = partition;
    row.records.data = batch.data;
    row.records.size = batch.size;
    box_send(&fixture->box, fixture->producer, API_PRODUCE, 10, &request);
    memory_free(batch.data);
    world_run(&fixture->box.world);
}

/* Whether the producer has its answer; the error. */
static inline void produce(struct fixture *fixture, int32_t partition, int16_t acks)
{
    produce_batch(fixture, partition, acks, &(struct batch_recipe){.records = 1, .timestamp = 1});
}

static inline bool produced(struct fixture *fixture, int16_t *error)
{
    if (!box_take(fixture->producer, API_PRODUCE, 10, &fixture->arena, &fixture->produced)) {
        return false;
    }
    *error = fixture->produced.responses[0].partition_responses[0].error_code;
    return true;
}

static inline void store(struct fixture *fixture, int32_t partition)
{
    int16_t error;

    produce(fixture, partition, 1);
    assert_true(produced(fixture, &error));
    assert_int_equal(error, ERROR_NONE);
}

/* --- the follower --- */

static inline struct fetch_request_topics_partitions *name(struct fixture *fixture, int32_t partition, int64_t offset)
{
    struct fetch_request_topics_partitions *row = &fixture->rows[fixture->row_count++];

    fetch_request_topics_partitions_init(row);
    row->partition = partition;
    row->fetch_offset = offset;
    row->log_start_offset = 0;
    row->current_leader_epoch = 1;
    row->last_fetched_epoch = offset > 0 ? 1 : -1;
    row->partition_max_bytes = 1 << 20;
    return row;
}

static inline void send_fetch(struct fixture *fixture)
{
    int32_t first = 0;
    struct fetch_request_forgotten_topics_data forgotten = {
        .topic_id = maker_topic_id(fixture->topic), .partitions = &first, .partitions_count = 1};
    struct fetch_request_topics topic;
    struct fetch_request request;

    fetch_request_init(&request);
    fetch_request_topics_init(&topic);
    request.replica_state.replica_id = 2;
    request.replica_state.replica_epoch = fixture->broker_epoch;
    request.max_wait_ms = 500;
    request.min_bytes = 1;
    request.max_bytes = 10 << 20;
    request.session_id = fixture->session_id;
    request.session_epoch = fixture->session_epoch++;
    request.topics = &topic;
    request.topics_count = fixture->row_count > 0 ? 1 : 0;
    request.forgotten_topics_data = &forgotten;
    request.forgotten_topics_data_count = fixture->forgets ? 1 : 0;
    topic.topic_id = maker_topic_id(fixture->topic);
    topic.partitions = fixture->rows;
    topic.partitions_count = fixture->row_count;
    fixture->row_count = 0;
    box_send(&fixture->box, fixture->follower, API_FETCH, VERSION, &request);
    world_run(&fixture->box.world);
}

static inline bool answered(struct fixture *fixture)
{
    if (!box_take(fixture->follower, API_FETCH, VERSION, &fixture->arena, &fixture->answer)) {
        return false;
    }
    if (fixture->answer.error_code == ERROR_NONE) {
        fixture->session_id = fixture->answer.session_id;
    }
    return true;
}

/* What the answer says of a partition, or NULL. */
static inline const struct fetch_response_responses_partitions *told(const struct fixture *fixture, int32_t partition)
{
    for (int32_t i = 0; i < fixture->answer.responses_count; i++) {
        const struct fetch_response_responses *topic = &fixture->answer.responses[i];

        for (int32_t j = 0; j < topic->partitions_count; j++) {
            if (topic->partitions[j].partition_index == partition) {
                return &topic->partitions[j];
            }
        }
    }
    return NULL;
}

static inline size_t records_of(const struct fixture *fixture, int32_t partition)
{
    return told(fixture, partition) != NULL ? told(fixture, partition)->records.size : 0;
}

#endif

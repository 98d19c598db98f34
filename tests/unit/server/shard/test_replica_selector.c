/* KIP-392: node 1 leads "events", nodes 1 and 3 have it, and node 3 is in rack "far". */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

#include "common/base/memory.h"
#include "common/wire/error.h"
#include "storage-node/replica/followers.h"
#include "tests/unit/fixtures/batches.h"
#include "tests/unit/server/box.h"
#include "wire/fetch.h"

struct fixture {
    struct box box;
    struct fake_stream *consumer;
    struct arena arena;
    struct fetch_response answer;
    int64_t offset; /* that the consumer asks for */
};

static void add_far_broker(struct image_maker *maker)
{
    struct register_broker_record *record = record_list_add(&maker->records, METADATA_REGISTER_BROKER_RECORD);

    record->broker_id = 3;
    record->broker_epoch = -1;
    record->incarnation_id = maker_topic_id(53);
    record->fenced = false;
    record->rack = STRING("far");
}

static void add_partition(struct image_maker *maker)
{
    static int32_t both[] = {1, 3};
    struct partition_record *record = record_list_add(&maker->records, METADATA_PARTITION_RECORD);

    record->topic_id = maker_topic_id(1);
    record->partition_id = 0;
    record->leader = 1;
    record->leader_epoch = 0;
    record->partition_epoch = 0;
    record->replicas = both;
    record->replicas_count = 2;
    record->isr = both;
    record->isr_count = 2;
}

static int setup(void **state)
{
    struct fixture *fixture = memory_alloc_zero(1, sizeof(*fixture));

    box_init(&fixture->box);
    arena_init(&fixture->arena, SIZE_MAX / 2);
    fixture->box.service.nearest = true;
    maker_add_broker(&fixture->box.maker, 1, "one", false);
    add_far_broker(&fixture->box.maker);
    maker_add_topic(&fixture->box.maker, "events", 1, 0, 1);
    add_partition(&fixture->box.maker);
    box_apply(&fixture->box);
    fixture->consumer = box_connect(&fixture->box, 0);
    *state = fixture;
    return 0;
}

static int teardown(void **state)
{
    struct fixture *fixture = *state;

    box_deinit(&fixture->box);
    arena_deinit(&fixture->arena);
    memory_free(fixture);
    return 0;
}

/* What a consumer in `rack` is told of the partition. */
static const struct fetch_response_responses_partitions *fetch(struct fixture *fixture, struct string rack)
{
    struct fetch_request_topics_partitions row;
    struct fetch_request_topics topic;
    struct fetch_request request;

    fetch_request_init(&request);
    fetch_request_topics_init(&topic);
    fetch_request_topics_partitions_init(&row);
    request.max_bytes = 1 << 20;
    request.rack_id = rack;
    request.topics = &topic;
    request.topics_count = 1;
    topic.topic = STRING("events");
    topic.partitions = &row;
    topic.partitions_count = 1;
    row.fetch_offset = fixture->offset;
    row.partition_max_bytes = 1 << 20;
    box_ask(&fixture->box, fixture->consumer, API_FETCH, 12, &request, &fixture->arena, &fixture->answer);
    return &fixture->answer.responses[0].partitions[0];
}

static void append(struct partition *partition)
{
    const struct space batch = batch_make(&(struct batch_recipe){.records = 1, .timestamp = 1});
    struct append_result result;

    assert_int_equal(partition_append(partition, batch, NULL, &result), APPEND_OK);
    partition_flush(partition);
    memory_free(batch.data);
}

static void a_leader_sends_a_consumer_to_its_rack(void **state)
{
    struct fixture *fixture = *state;

    append(box_partition(&fixture->box, 1, 0));
    world_run(&fixture->box.world);
    assert_int_equal(fetch(fixture, STRING("far"))->preferred_read_replica, 3);
    assert_int_equal(fixture->answer.responses[0].partitions[0].records.size, 0);
    /* Nobody is there, or it does not say where it is. */
    assert_int_equal(fetch(fixture, STRING("elsewhere"))->preferred_read_replica, -1);
    assert_int_not_equal(fixture->answer.responses[0].partitions[0].records.size, 0);
    assert_int_equal(fetch(fixture, STRING(""))->preferred_read_replica, -1);
    fixture->box.service.nearest = false;
    assert_int_equal(fetch(fixture, STRING("far"))->preferred_read_replica, -1);
}

static void a_leader_keeps_a_consumer_whose_offset_the_follower_lacks(void **state)
{
    static const int32_t both[] = {1, 3};
    struct fixture *fixture = *state;
    struct partition *partition = box_partition(&fixture->box, 1, 0);

    append(partition);
    append(partition);
    world_run(&fixture->box.world);
    partition_set_role(partition, &(struct partition_role){.leader = true,
                                                           .leader_id = 1,
                                                           .partition_epoch = 1,
                                                           .replica_count = 2,
                                                           .isr_count = 2,
                                                           .replicas = both,
                                                           .isr = both});
    partition->followers->list[0].log_start = 1;
    assert_int_equal(fetch(fixture, STRING("far"))->preferred_read_replica, -1);
    assert_int_equal(fixture->answer.responses[0].partitions[0].error_code, ERROR_NONE);
    fixture->offset = 1;
    assert_int_equal(fetch(fixture, STRING("far"))->preferred_read_replica, 3);
    fixture->offset = 3;
    assert_int_equal(fetch(fixture, STRING("far"))->error_code, ERROR_OFFSET_OUT_OF_RANGE);
    assert_int_equal(fixture->answer.responses[0].partitions[0].preferred_read_replica, -1);
}

static void a_follower_serves_who_says_where_he_is(void **state)
{
    struct fixture *fixture = *state;
    static const int32_t both[] = {1, 3};
    struct partition *partition = box_partition(&fixture->box, 1, 0);

    append(partition);
    world_run(&fixture->box.world);
    maker_lead(&fixture->box.maker, 1, 0, 3);
    box_apply(&fixture->box);
    partition_set_role(partition, &(struct partition_role){.leader_id = 3,
                                                           .leader_epoch = 1,
                                                           .partition_epoch = 2,
                                                           .replica_count = 2,
                                                           .isr_count = 2,
                                                           .replicas = both,
                                                           .isr = both});
    assert_int_equal(fetch(fixture, STRING("near"))->error_code, ERROR_NONE);
    assert_int_not_equal(fixture->answer.responses[0].partitions[0].records.size, 0);
    assert_int_equal(fetch(fixture, STRING(""))->error_code, ERROR_NOT_LEADER_OR_FOLLOWER);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test_setup_teardown(a_leader_sends_a_consumer_to_its_rack, setup, teardown),
        cmocka_unit_test_setup_teardown(a_leader_keeps_a_consumer_whose_offset_the_follower_lacks, setup, teardown),
        cmocka_unit_test_setup_teardown(a_follower_serves_who_says_where_he_is, setup, teardown),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}

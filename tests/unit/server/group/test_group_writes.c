/* The tombstones of a failed write are repeated: no record of a group outlives its member or protocol. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

#include "common/base/memory.h"
#include "common/batch/record.h"
#include "common/env/disk.h"
#include "common/wire/error.h"
#include "tests/unit/server/box.h"
#include "wire/delete_groups.h"

#define GROUPS 1
#define OTHER_NODE 7
#define SESSION_MS 10000
#define RECORDS_MAX 128

struct fixture {
    struct box box;
    struct fake_stream *stream;
    struct arena arena;
    struct partition *partition;
};

/* A new coordinator takes over. Its follower is out of sync, so min.insync.replicas decides whether it can write. */
static void change_coordinator(struct fixture *fixture)
{
    static const int32_t replicas[] = {BOX_NODE, OTHER_NODE};
    struct partition *partition = fixture->partition;

    for (int leads = 0; leads <= 1; leads++) {
        partition_set_role(partition, &(struct partition_role){.leader = leads == 1,
                                                               .leader_id = leads == 1 ? BOX_NODE : OTHER_NODE,
                                                               .leader_epoch = partition->role.leader_epoch + 1,
                                                               .replica_count = 2,
                                                               .isr_count = 1,
                                                               .replicas = replicas,
                                                               .isr = replicas});
        world_run(&fixture->box.world);
    }
}

static void fail_writes(struct fixture *fixture, bool fail)
{
    fixture->partition->topic->config.min_insync_replicas = fail ? 2 : 1;
}

static int setup(void **state)
{
    struct fixture *fixture = memory_alloc_zero(1, sizeof(*fixture));

    box_init(&fixture->box);
    arena_init(&fixture->arena, SIZE_MAX / 2);
    maker_add_broker(&fixture->box.maker, BOX_NODE, "one", false);
    maker_add_topic(&fixture->box.maker, GROUP_TOPIC, GROUPS, 1, BOX_NODE);
    box_apply(&fixture->box);
    fixture->partition = box_partition(&fixture->box, GROUPS, 0);
    fail_writes(fixture, false);
    change_coordinator(fixture);
    fixture->stream = box_connect(&fixture->box, 0);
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

/* --- requests of the group "g" --- */

/* Repeats the request once if it has made the coordinator load. */
static int16_t heartbeat(struct fixture *fixture, const char *member, int32_t epoch)
{
    struct consumer_group_heartbeat_response response = {.error_code = ERROR_COORDINATOR_LOAD_IN_PROGRESS};
    struct consumer_group_heartbeat_request request;

    consumer_group_heartbeat_request_init(&request);
    request.group_id = STRING("g");
    request.member_id = string_of(member);
    request.member_epoch = epoch;
    if (epoch == MEMBER_EPOCH_JOIN) {
        request.rebalance_timeout_ms = SESSION_MS;
        request.subscribed_topic_regex = string_of(member);
        request.topic_partitions_count = 0;
    }
    for (int i = 0; i < 2 && response.error_code == ERROR_COORDINATOR_LOAD_IN_PROGRESS; i++) {
        box_ask(&fixture->box, fixture->stream, API_CONSUMER_GROUP_HEARTBEAT, 1, &request, &fixture->arena, &response);
    }
    return response.error_code;
}

/* Version 3 joins at once; later ones only get a member id. */
static int16_t classic_join(struct fixture *fixture, int16_t version)
{
    static const char no_topics[] = "\0\0" "\0\0\0\0" "\xff\xff\xff\xff";
    struct join_group_request_protocols protocol = {.name = STRING("range"),
                                                    .metadata = bytes_of(no_topics, sizeof(no_topics) - 1)};
    struct join_group_response response;
    struct join_group_request request;

    join_group_request_init(&request);
    request.group_id = STRING("g");
    request.session_timeout_ms = SESSION_MS;
    request.rebalance_timeout_ms = SESSION_MS;
    request.protocol_type = STRING("consumer");
    request.protocols = &protocol;
    request.protocols_count = 1;
    box_ask(&fixture->box, fixture->stream, API_JOIN_GROUP, version, &request, &fixture->arena, &response);
    return response.error_code;
}

static int16_t delete_group(struct fixture *fixture)
{
    struct string name = STRING("g");
    const struct delete_groups_request request = {.groups_names = &name, .groups_names_count = 1};
    struct delete_groups_response response;

    box_ask(&fixture->box, fixture->stream, API_DELETE_GROUPS, 2, &request, &fixture->arena, &response);
    return response.results[0].error_code;
}

/* --- the log --- */

static size_t read_records(struct fixture *fixture, struct record records[RECORDS_MAX])
{
    struct log_slice slice;
    struct bytes rest;
    struct bytes batch;
    size_t count = 0;
    uint8_t *data;

    assert_int_equal(
        partition_log_read(fixture->partition->log, 0, fixture->partition->high_watermark, 1 << 20, true, &slice),
        STATUS_OK);
    data = arena_need(&fixture->arena, slice.size, 1);
    rest.data = data;
    assert_int_equal(file_read(slice.file, slice.position, data, slice.size, &rest.size), STATUS_OK);
    file_unref(slice.file);
    while (batch_next(&rest, &batch) == STATUS_OK) {
        struct record_iterator iterator;
        struct batch_header header;

        assert_int_equal(batch_header_read(batch, &header), STATUS_OK);
        record_iterator_init(&iterator, &header,
                             bytes_of(batch.data + RECORD_BATCH_HEADER_SIZE, batch.size - RECORD_BATCH_HEADER_SIZE));
        while (record_next(&iterator, &records[count]) == STATUS_OK) {
            assert_true(++count < RECORDS_MAX);
        }
    }
    return count;
}

/* After the group's deletion, compaction would leave no record of it. */
static void assert_deletion_leaves_nothing(struct fixture *fixture)
{
    struct record records[RECORDS_MAX];
    size_t count;

    fail_writes(fixture, false);
    assert_int_equal(delete_group(fixture), ERROR_NONE);
    count = read_records(fixture, records);
    assert_true(count > 0);
    for (size_t i = 0; i < count; i++) {
        bool erased = false;

        for (size_t k = i; k < count; k++) {
            erased = erased || (records[k].value.data == NULL && records[k].key.size == records[i].key.size &&
                                memcmp(records[k].key.data, records[i].key.data, records[i].key.size) == 0);
        }
        assert_true(erased);
    }
}

/* --- tests --- */

static void a_failed_downgrade_leaves_no_records(void **state)
{
    struct fixture *fixture = *state;

    assert_int_equal(heartbeat(fixture, "m", MEMBER_EPOCH_JOIN), ERROR_NONE);
    assert_int_equal(classic_join(fixture, 3), ERROR_NONE);
    fail_writes(fixture, true);
    assert_int_equal(heartbeat(fixture, "m", MEMBER_EPOCH_LEAVE), ERROR_COORDINATOR_NOT_AVAILABLE);
    fail_writes(fixture, false);
    world_sleep(&fixture->box.world, 2 * NS_PER_MS * SESSION_MS);
    assert_deletion_leaves_nothing(fixture);
}

static void a_failed_change_of_an_empty_group_leaves_no_records(void **state)
{
    struct fixture *fixture = *state;

    assert_int_equal(heartbeat(fixture, "m", MEMBER_EPOCH_JOIN), ERROR_NONE);
    assert_int_equal(heartbeat(fixture, "m", MEMBER_EPOCH_LEAVE), ERROR_NONE);
    fail_writes(fixture, true);
    assert_int_equal(classic_join(fixture, 9), ERROR_MEMBER_ID_REQUIRED);
    assert_deletion_leaves_nothing(fixture);
}

static void a_failed_leave_leaves_neither_member_nor_pattern(void **state)
{
    struct fixture *fixture = *state;

    assert_int_equal(heartbeat(fixture, "m", MEMBER_EPOCH_JOIN), ERROR_NONE);
    fail_writes(fixture, true);
    assert_int_equal(heartbeat(fixture, "m", MEMBER_EPOCH_LEAVE), ERROR_COORDINATOR_NOT_AVAILABLE);
    assert_int_equal(delete_group(fixture), ERROR_COORDINATOR_NOT_AVAILABLE);
    assert_deletion_leaves_nothing(fixture);
}

static void repeated_tombstones_spare_a_member_that_has_joined_again(void **state)
{
    struct fixture *fixture = *state;

    assert_int_equal(heartbeat(fixture, "m", MEMBER_EPOCH_JOIN), ERROR_NONE);
    assert_int_equal(heartbeat(fixture, "n", MEMBER_EPOCH_JOIN), ERROR_NONE);
    fail_writes(fixture, true);
    assert_int_equal(heartbeat(fixture, "m", MEMBER_EPOCH_LEAVE), ERROR_COORDINATOR_NOT_AVAILABLE);
    assert_int_equal(heartbeat(fixture, "n", MEMBER_EPOCH_LEAVE), ERROR_COORDINATOR_NOT_AVAILABLE);
    assert_int_equal(delete_group(fixture), ERROR_COORDINATOR_NOT_AVAILABLE);
    fail_writes(fixture, false);
    assert_int_equal(heartbeat(fixture, "m", MEMBER_EPOCH_JOIN), ERROR_NONE);
    change_coordinator(fixture);
    assert_int_equal(heartbeat(fixture, "n", MEMBER_EPOCH_LEAVE), ERROR_UNKNOWN_MEMBER_ID);
    assert_int_equal(heartbeat(fixture, "m", MEMBER_EPOCH_LEAVE), ERROR_NONE);
    assert_deletion_leaves_nothing(fixture);
}

int main(void)
{
#define TEST(name) cmocka_unit_test_setup_teardown(name, setup, teardown)
    const struct CMUnitTest tests[] = {
        TEST(a_failed_downgrade_leaves_no_records),
        TEST(a_failed_change_of_an_empty_group_leaves_no_records),
        TEST(a_failed_leave_leaves_neither_member_nor_pattern),
        TEST(repeated_tombstones_spare_a_member_that_has_joined_again),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}

/* Groups as clients meet them at a node: the whole way from the connection to the partition of __consumer_offsets and
 * back. The rules themselves are tested in tests/unit/coordinator. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

#include "common/base/memory.h"
#include "common/wire/error.h"
#include "tests/unit/server/box.h"
#include "wire/delete_groups.h"
#include "wire/find_coordinator.h"

#include <stdio.h>

#define GROUPS_TOPIC 2
#define GROUPS_PARTITIONS 4
#define SESSION_MS 10000

struct fixture {
    struct box box;
    struct fake_stream *stream;
    struct arena arena;
    char member[64];
    int32_t generation;
};

static int setup(void **state)
{
    struct fixture *fixture = memory_alloc_zero(1, sizeof(*fixture));

    box_init(&fixture->box);
    arena_init(&fixture->arena, SIZE_MAX / 2);
    maker_add_broker(&fixture->box.maker, BOX_NODE, "one", false);
    maker_add_topic(&fixture->box.maker, "events", 1, 2, BOX_NODE);
    maker_add_topic(&fixture->box.maker, GROUP_TOPIC, GROUPS_TOPIC, GROUPS_PARTITIONS, BOX_NODE);
    box_apply(&fixture->box);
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

/* The partition that has the group "g", and the loop that it is on. */
static struct partition *home(struct fixture *fixture)
{
    return box_partition(&fixture->box, GROUPS_TOPIC, group_partition(STRING("g"), GROUPS_PARTITIONS));
}

static void lead(struct fixture *fixture, bool leader)
{
    struct partition *partition = home(fixture);

    partition_set_role(partition, &(struct partition_role){.leader = leader,
                                                           .leader_id = leader ? BOX_NODE : 7,
                                                           .leader_epoch = partition->role.leader_epoch + 1});
    for (uint32_t i = 0; i < BOX_LOOPS; i++) {
        if (partition->set == &fixture->box.shards[i].replicas) {
            group_service_on_role_change(&fixture->box.shards[i].groups, partition);
        }
    }
    world_run(&fixture->box.world);
}

static void send_join(struct fixture *fixture)
{
    struct join_group_request_protocols protocol = {.name = STRING("range"), .metadata = bytes_of("m", 1)};
    struct join_group_request request;

    join_group_request_init(&request);
    request.group_id = STRING("g");
    request.session_timeout_ms = SESSION_MS;
    request.rebalance_timeout_ms = 60000;
    request.member_id = string_of(fixture->member);
    request.protocol_type = STRING("consumer");
    request.protocols = &protocol;
    request.protocols_count = 1;
    box_send(&fixture->box, fixture->stream, API_JOIN_GROUP, 9, &request);
    world_run(&fixture->box.world);
}

static int16_t take_join(struct fixture *fixture)
{
    struct join_group_response response;

    assert_true(box_take(fixture->stream, API_JOIN_GROUP, 9, &fixture->arena, &response));
    snprintf(fixture->member, sizeof(fixture->member), "%.*s", STRING_ARGS(response.member_id));
    fixture->generation = response.generation_id;
    return response.error_code;
}

static int16_t heartbeat(struct fixture *fixture)
{
    struct heartbeat_response response;
    struct heartbeat_request request;

    heartbeat_request_init(&request);
    request.group_id = STRING("g");
    request.member_id = string_of(fixture->member);
    request.generation_id = fixture->generation;
    box_ask(&fixture->box, fixture->stream, API_HEARTBEAT, 4, &request, &fixture->arena, &response);
    return response.error_code;
}

/* The only member of its group. */
static void become_member(struct fixture *fixture)
{
    struct sync_group_request_assignments assignment;
    struct sync_group_response response;
    struct sync_group_request request;

    send_join(fixture);
    assert_int_equal(take_join(fixture), ERROR_MEMBER_ID_REQUIRED);
    send_join(fixture);
    world_sleep(&fixture->box.world, 4 * NS_PER_SECOND);
    assert_int_equal(take_join(fixture), ERROR_NONE);
    sync_group_request_init(&request);
    request.group_id = STRING("g");
    request.member_id = string_of(fixture->member);
    request.generation_id = fixture->generation;
    assignment = (struct sync_group_request_assignments){request.member_id, bytes_of("all", 3)};
    request.assignments = &assignment;
    request.assignments_count = 1;
    box_ask(&fixture->box, fixture->stream, API_SYNC_GROUP, 5, &request, &fixture->arena, &response);
    assert_int_equal(response.error_code, ERROR_INCONSISTENT_GROUP_PROTOCOL); /* it has to say which it takes part in */
    request.protocol_type = STRING("consumer");
    request.protocol_name = STRING("range");
    box_ask(&fixture->box, fixture->stream, API_SYNC_GROUP, 5, &request, &fixture->arena, &response);
    assert_int_equal(response.error_code, ERROR_NONE);
    assert_int_equal(response.assignment.size, 3);
}

static int16_t commit(struct fixture *fixture, const char *topic, int32_t partition, int64_t offset)
{
    struct offset_commit_request_topics_partitions row;
    struct offset_commit_request_topics wanted;
    struct offset_commit_response response;
    struct offset_commit_request request;

    offset_commit_request_init(&request);
    offset_commit_request_topics_init(&wanted);
    offset_commit_request_topics_partitions_init(&row);
    request.group_id = STRING("g");
    request.member_id = string_of(fixture->member);
    request.generation_id_or_member_epoch = fixture->member[0] != '\0' ? fixture->generation : -1;
    request.topics = &wanted;
    request.topics_count = 1;
    wanted.name = string_of(topic);
    wanted.partitions = &row;
    wanted.partitions_count = 1;
    row.partition_index = partition;
    row.committed_offset = offset;
    row.committed_metadata = STRING("note");
    box_ask(&fixture->box, fixture->stream, API_OFFSET_COMMIT, 9, &request, &fixture->arena, &response);
    return response.topics[0].partitions[0].error_code;
}

/* -1: none. */
static int64_t committed(struct fixture *fixture, int32_t partition)
{
    struct offset_fetch_request_groups_topics topic = {
        .topic_id = maker_topic_id(1), .partition_indexes_count = 1, .partition_indexes = &partition};
    struct offset_fetch_request_groups group;
    struct offset_fetch_response response;
    struct offset_fetch_request request;

    offset_fetch_request_init(&request);
    offset_fetch_request_groups_init(&group);
    group.group_id = STRING("g");
    group.topics = &topic;
    group.topics_count = 1;
    request.groups = &group;
    request.groups_count = 1;
    box_ask(&fixture->box, fixture->stream, API_OFFSET_FETCH, 10, &request, &fixture->arena, &response);
    assert_int_equal(response.groups[0].error_code, ERROR_NONE);
    return response.groups[0].topics[0].partitions[0].committed_offset;
}

static int32_t listed(struct fixture *fixture, const char *state)
{
    struct string filter = string_of(state);
    struct list_groups_response response;
    struct list_groups_request request;

    list_groups_request_init(&request);
    request.states_filter = &filter;
    request.states_filter_count = state != NULL ? 1 : 0;
    box_ask(&fixture->box, fixture->stream, API_LIST_GROUPS, 5, &request, &fixture->arena, &response);
    assert_int_equal(response.error_code, ERROR_NONE);
    return response.groups_count;
}

static int16_t delete_group(struct fixture *fixture)
{
    struct string name = STRING("g");
    const struct delete_groups_request request = {.groups_names = &name, .groups_names_count = 1};
    struct delete_groups_response response;

    box_ask(&fixture->box, fixture->stream, API_DELETE_GROUPS, 2, &request, &fixture->arena, &response);
    return response.results[0].error_code;
}

static void the_node_of_a_group_is_found(void **state)
{
    struct fixture *fixture = *state;
    struct string key = STRING("g");
    struct find_coordinator_request request;
    struct find_coordinator_response response;

    find_coordinator_request_init(&request);
    request.coordinator_keys = &key;
    request.coordinator_keys_count = 1;
    box_ask(&fixture->box, fixture->stream, API_FIND_COORDINATOR, 6, &request, &fixture->arena, &response);
    assert_int_equal(response.coordinators[0].error_code, ERROR_NONE);
    assert_int_equal(response.coordinators[0].node_id, BOX_NODE);
    assert_true(string_is(response.coordinators[0].host, "one"));
    request.key_type = 7;
    box_ask(&fixture->box, fixture->stream, API_FIND_COORDINATOR, 6, &request, &fixture->arena, &response);
    assert_int_equal(response.coordinators[0].error_code, ERROR_INVALID_REQUEST);
}

static void what_is_committed_is_there(void **state)
{
    struct fixture *fixture = *state;

    assert_int_equal(committed(fixture, 0), -1);
    become_member(fixture);
    assert_int_equal(commit(fixture, "events", 0, 17), ERROR_NONE);
    assert_int_equal(committed(fixture, 0), 17);
    assert_int_equal(committed(fixture, 1), -1);
    assert_int_equal(commit(fixture, "events", 2, 1), ERROR_UNKNOWN_TOPIC_OR_PARTITION);
    assert_int_equal(commit(fixture, "nothing", 0, 1), ERROR_UNKNOWN_TOPIC_OR_PARTITION);
    fixture->generation++;
    assert_int_equal(commit(fixture, "events", 0, 18), ERROR_ILLEGAL_GENERATION);
    assert_int_equal(committed(fixture, 0), 17);
}

static void who_waits_learns_that_the_group_has_moved(void **state)
{
    struct fixture *fixture = *state;

    send_join(fixture);
    assert_int_equal(take_join(fixture), ERROR_MEMBER_ID_REQUIRED);
    send_join(fixture);
    lead(fixture, false);
    assert_int_equal(take_join(fixture), ERROR_NOT_COORDINATOR);
    assert_int_equal(heartbeat(fixture), ERROR_NOT_COORDINATOR);
}

static void a_new_leader_goes_on_with_members_and_offsets(void **state)
{
    struct fixture *fixture = *state;

    become_member(fixture);
    assert_int_equal(commit(fixture, "events", 1, 23), ERROR_NONE);
    lead(fixture, false);
    fixture->box.world.hold_jobs = true;
    lead(fixture, true);
    /* While the log is read, nobody is thrown out, and nobody is told that nothing was committed. */
    assert_int_equal(heartbeat(fixture), ERROR_NONE);
    assert_int_equal(commit(fixture, "events", 1, 24), ERROR_COORDINATOR_LOAD_IN_PROGRESS);
    fixture->box.world.hold_jobs = false;
    world_run(&fixture->box.world);
    assert_int_equal(heartbeat(fixture), ERROR_NONE);
    assert_int_equal(committed(fixture, 1), 23);
    assert_int_equal(commit(fixture, "events", 1, 24), ERROR_NONE);
    world_sleep(&fixture->box.world, (uint64_t)(SESSION_MS + 2) * NS_PER_MS);
    assert_int_equal(heartbeat(fixture), ERROR_UNKNOWN_MEMBER_ID);
}

static void leadership_that_ends_while_the_log_is_read_is_harmless(void **state)
{
    struct fixture *fixture = *state;

    become_member(fixture);
    lead(fixture, false);
    fixture->box.world.hold_jobs = true;
    lead(fixture, true);
    lead(fixture, false);
    assert_int_equal(heartbeat(fixture), ERROR_NOT_COORDINATOR);
    lead(fixture, true);
    fixture->box.world.hold_jobs = false;
    world_run(&fixture->box.world);
    assert_int_equal(heartbeat(fixture), ERROR_NONE);
}

static void without_its_whole_log_a_coordinator_does_not_serve(void **state)
{
    struct fixture *fixture = *state;
    struct buffer *file;
    char *directory;
    char path[200];
    const struct shard *shard = CONTAINER_OF(home(fixture)->set, struct shard, replicas);
    const struct coordinators *coordinators = &shard->groups.coordinators;
    int32_t partition;
    int64_t offset;

    assert_int_equal(commit(fixture, "events", 1, 23), ERROR_NONE);
    directory = partition_log_copy_directory(home(fixture)->log);
    snprintf(path, sizeof(path), "%s/00000000000000000000.log", directory);
    memory_free(directory);
    file = memory_disk_contents(&fixture->box.disk, path);
    file->data[RECORD_BATCH_HEADER_SIZE + 1] ^= 1;
    lead(fixture, false);
    lead(fixture, true);
    assert_int_equal(commit(fixture, "events", 0, 1), ERROR_COORDINATOR_LOAD_IN_PROGRESS);
    world_sleep(&fixture->box.world, 3 * NS_PER_SECOND);
    assert_int_equal(commit(fixture, "events", 0, 1), ERROR_COORDINATOR_LOAD_IN_PROGRESS);
    assert_int_equal(coordinators_find_failing(coordinators, 4 * NS_PER_SECOND, &partition, &offset), STATUS_OK);
    assert_int_not_equal(coordinators_find_failing(coordinators, 2 * NS_PER_SECOND, &partition, &offset), STATUS_OK);
    assert_int_equal(partition, home(fixture)->index);
    /* It tries again. */
    file->data[RECORD_BATCH_HEADER_SIZE + 1] ^= 1;
    world_sleep(&fixture->box.world, 6 * NS_PER_SECOND); /* the pauses between verifications double */
    assert_int_equal(committed(fixture, 1), 23);
    assert_int_equal(coordinators_find_failing(coordinators, 0, &partition, &offset), STATUS_OK);
}

static void a_group_is_listed_and_deleted(void **state)
{
    struct fixture *fixture = *state;

    assert_int_equal(delete_group(fixture), ERROR_GROUP_ID_NOT_FOUND);
    become_member(fixture);
    assert_int_equal(commit(fixture, "events", 0, 5), ERROR_NONE);
    assert_int_equal(listed(fixture, NULL), 1);
    assert_int_equal(listed(fixture, "stable"), 1);
    assert_int_equal(listed(fixture, "Empty"), 0);
    assert_int_equal(delete_group(fixture), ERROR_NON_EMPTY_GROUP);
    world_sleep(&fixture->box.world, (uint64_t)(SESSION_MS + 2) * NS_PER_MS);
    assert_int_equal(listed(fixture, "Empty"), 1);
    assert_int_equal(delete_group(fixture), ERROR_NONE);
    assert_int_equal(listed(fixture, NULL), 0);
    assert_int_equal(committed(fixture, 0), -1);
    /* Nor does the log know it any more. */
    lead(fixture, false);
    lead(fixture, true);
    assert_int_equal(listed(fixture, NULL), 0);
    assert_int_equal(committed(fixture, 0), -1);
}

static void offsets_of_many_partitions_go_in_parts(void **state)
{
    struct fixture *fixture = *state;
    const int32_t count = 3000;
    struct offset_commit_request_topics_partitions *rows = arena_need(&fixture->arena, (size_t)count, sizeof(*rows));
    struct offset_commit_request_topics topic;
    struct offset_commit_response response;
    struct offset_commit_request request;

    maker_add_topic(&fixture->box.maker, "wide", 3, count, 7);
    box_apply(&fixture->box);
    offset_commit_request_init(&request);
    offset_commit_request_topics_init(&topic);
    request.group_id = STRING("g");
    request.topics = &topic;
    request.topics_count = 1;
    topic.name = STRING("wide");
    topic.partitions = rows;
    topic.partitions_count = count;
    for (int32_t i = 0; i < count; i++) {
        offset_commit_request_topics_partitions_init(&rows[i]);
        rows[i].partition_index = i;
        rows[i].committed_offset = i;
    }
    box_ask(&fixture->box, fixture->stream, API_OFFSET_COMMIT, 9, &request, &fixture->arena, &response);
    for (int32_t i = 0; i < count; i++) {
        assert_int_equal(response.topics[0].partitions[i].error_code, ERROR_NONE);
    }
    assert_int_equal(delete_group(fixture), ERROR_NONE);
    lead(fixture, false);
    lead(fixture, true);
    assert_int_equal(listed(fixture, NULL), 0);
}

static void offsets_expire_when_the_group_has_been_empty_for_long(void **state)
{
    struct fixture *fixture = *state;

    become_member(fixture);
    assert_int_equal(commit(fixture, "events", 0, 5), ERROR_NONE);
    /* Seven days without a member, and the time until somebody looks. */
    world_sleep(&fixture->box.world, UINT64_C(6) * 24 * 3600 * NS_PER_SECOND);
    assert_int_equal(committed(fixture, 0), 5);
    world_sleep(&fixture->box.world, UINT64_C(25) * 3600 * NS_PER_SECOND);
    assert_int_equal(committed(fixture, 0), -1);
    assert_int_equal(listed(fixture, NULL), 0);
}

static void a_topic_that_is_made_anew_has_no_offsets(void **state)
{
    struct fixture *fixture = *state;

    assert_int_equal(commit(fixture, "events", 0, 5), ERROR_NONE);
    assert_int_equal(committed(fixture, 0), 5);
    maker_remove_topic(&fixture->box.maker, 1);
    maker_add_topic(&fixture->box.maker, "events", 4, 2, 7);
    maker_apply(&fixture->box.maker);
    for (uint32_t i = 0; i < BOX_LOOPS; i++) {
        image_unref(fixture->box.shards[i].image);
        fixture->box.shards[i].image = image_ref(fixture->box.maker.image);
    }
    assert_int_equal(commit(fixture, "events", 1, 6), ERROR_NONE);
    {
        struct offset_fetch_request request;
        struct offset_fetch_response response;

        offset_fetch_request_init(&request);
        request.group_id = STRING("g");
        request.topics_count = -1;
        box_ask(&fixture->box, fixture->stream, API_OFFSET_FETCH, 7, &request, &fixture->arena, &response);
        assert_int_equal(response.topics_count, 1);
        assert_int_equal(response.topics[0].partitions_count, 1);
        assert_int_equal(response.topics[0].partitions[0].committed_offset, 6);
    }
}

/* Version 1 has no error code for the group. Without the error, a client would take its offsets for missing. */
static void offset_fetch_version_1_has_the_group_error_in_each_partition(void **state)
{
    struct fixture *fixture = *state;
    int32_t partitions[] = {0, 1};
    struct offset_fetch_request_topics topic = {
        .name = STRING("events"), .partition_indexes = partitions, .partition_indexes_count = 2};
    struct offset_fetch_response response;
    struct offset_fetch_request request;

    lead(fixture, false);
    offset_fetch_request_init(&request);
    request.group_id = STRING("g");
    request.topics = &topic;
    request.topics_count = 1;
    box_ask(&fixture->box, fixture->stream, API_OFFSET_FETCH, 1, &request, &fixture->arena, &response);
    assert_int_equal(response.topics_count, 1);
    assert_int_equal(response.topics[0].partitions_count, 2);
    for (int32_t i = 0; i < 2; i++) {
        assert_int_equal(response.topics[0].partitions[i].partition_index, i);
        assert_int_equal(response.topics[0].partitions[i].committed_offset, -1);
        assert_int_equal(response.topics[0].partitions[i].error_code, ERROR_NOT_COORDINATOR);
    }
}

int main(void)
{
#define TEST(name) cmocka_unit_test_setup_teardown(name, setup, teardown)
    const struct CMUnitTest tests[] = {
        TEST(the_node_of_a_group_is_found),
        TEST(what_is_committed_is_there),
        TEST(who_waits_learns_that_the_group_has_moved),
        TEST(a_new_leader_goes_on_with_members_and_offsets),
        TEST(leadership_that_ends_while_the_log_is_read_is_harmless),
        TEST(without_its_whole_log_a_coordinator_does_not_serve),
        TEST(a_group_is_listed_and_deleted),
        TEST(offsets_of_many_partitions_go_in_parts),
        TEST(offsets_expire_when_the_group_has_been_empty_for_long),
        TEST(a_topic_that_is_made_anew_has_no_offsets),
        TEST(offset_fetch_version_1_has_the_group_error_in_each_partition),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}

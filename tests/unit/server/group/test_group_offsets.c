/* A group's offsets at a node: what removes them and what must not, and the order of a connection's requests. */
#include "tests/unit/server/group/offsets_fixture.h"

#include "common/mirror/stored.h"
#include "tests/unit/fixtures/batches.h"
#include "wire/list_offsets.h"
#include "wire/produce.h"

/* --- transactions, past their verification --- */

static void on_answered(struct group_wait *wait)
{
    (void)wait;
}

static int16_t commit_in_transaction(struct fixture *fixture, struct offset_commit_request *request)
{
    struct offset_commit_response_topics topic = {.partitions_count = request->topics[0].partitions_count};
    struct offset_commit_response response = {.topics = &topic, .topics_count = 1};
    struct group_wait wait = {.arena = &fixture->arena, .response = &response, .version = 10, .answered = on_answered};

    topic.partitions = arena_need(&fixture->arena, (size_t)topic.partitions_count, sizeof(*topic.partitions));
    request->topics[0].topic_id = maker_topic_id(fixture->topic);
    list_init(&wait.link);
    group_coordinator_commit(coordinator(fixture), request, PRODUCER, 0, &wait);
    world_run(&fixture->box.world);
    return topic.partitions[0].error_code;
}

static void hold(struct fixture *fixture, int32_t first, int32_t count, int64_t offset)
{
    assert_int_equal(commit_in_transaction(fixture, commit_request(fixture, first, count, offset)), ERROR_NONE);
}

static void on_ended(void *context, int16_t error)
{
    *(int16_t *)context = error;
}

static void end_transaction(struct fixture *fixture, bool commits)
{
    const struct transaction_marker marker = {.commit = commits, .producer_id = PRODUCER};
    int16_t error = -1;

    group_coordinator_end_transaction(coordinator(fixture), &marker, on_ended, &error);
    world_run(&fixture->box.world);
    assert_int_equal(error, ERROR_NONE);
}

/* --- pending offsets --- */

static void an_offset_does_not_expire_under_a_pending_one(void **state)
{
    struct fixture *fixture = *state;

    commit(fixture, 0, 5);
    commit(fixture, 1, 6);
    world_sleep(&fixture->box.world, 7 * DAY_NS - HOUR_NS);
    hold(fixture, 0, 1, 100);
    world_sleep(&fixture->box.world, 2 * HOUR_NS);
    assert_int_equal(committed(fixture, 0), 5);
    assert_int_equal(committed(fixture, 1), -1);
    end_transaction(fixture, true);
    assert_committed(fixture, 0, 100);
}

static void a_group_with_only_pending_offsets_stays(void **state)
{
    struct fixture *fixture = *state;

    hold(fixture, 0, 1, 100);
    world_sleep(&fixture->box.world, HOUR_NS);
    change_coordinator(fixture);
    world_sleep(&fixture->box.world, HOUR_NS);
    end_transaction(fixture, true);
    assert_committed(fixture, 0, 100);
}

static void a_deleted_group_does_not_come_back_with_its_transaction(void **state)
{
    struct fixture *fixture = *state;

    commit(fixture, 0, 5);
    hold(fixture, 0, PARTITIONS, 100);
    assert_int_equal(delete_group(fixture), ERROR_NONE);
    end_transaction(fixture, true);
    assert_committed(fixture, 0, -1);
    assert_int_equal(delete_group(fixture), ERROR_GROUP_ID_NOT_FOUND);
}

static void a_new_coordinator_deletes_a_group_with_only_pending_offsets(void **state)
{
    struct fixture *fixture = *state;

    hold(fixture, 0, 1, 100);
    change_coordinator(fixture);
    assert_int_equal(delete_group(fixture), ERROR_NONE);
    end_transaction(fixture, true);
    assert_committed(fixture, 0, -1);
}

static void a_group_that_is_being_deleted_takes_no_offsets(void **state)
{
    struct fixture *fixture = *state;

    commit(fixture, 0, 5);
    fixture->box.world.hold_jobs = true; /* the tombstones are not synced */
    send_deletion(fixture);
    world_run(&fixture->box.world);
    assert_int_equal(commit_in_transaction(fixture, commit_request(fixture, 1, 1, 100)),
                     ERROR_COORDINATOR_NOT_AVAILABLE);
    fixture->box.world.hold_jobs = false;
    assert_int_equal(take_deletion(fixture), ERROR_NONE);
}

static void set_unregistered(struct fixture *fixture, bool unregistered)
{
    for (uint32_t i = 0; i < fixture->box.service.shard_count; i++) {
        fixture->box.shards[i].replicas.unregistered = unregistered;
    }
}

/* After a power cut, a record in the old leader epoch could take the offset of one that only the followers have. */
static void a_coordinator_writes_nothing_before_its_node_is_registered(void **state)
{
    struct fixture *fixture = *state;

    commit(fixture, 0, 5);
    set_unregistered(fixture, true);
    assert_int_equal(delete_group(fixture), ERROR_COORDINATOR_NOT_AVAILABLE);
    assert_committed(fixture, 0, 5);
    set_unregistered(fixture, false);
    assert_int_equal(delete_group(fixture), ERROR_NONE);
}

static void offset_delete_removes_a_pending_offset(void **state)
{
    struct fixture *fixture = *state;
    struct offset_delete_request_topics_partitions rows[] = {{.partition_index = 0}, {.partition_index = 1}};
    struct offset_delete_request_topics topic = {.name = STRING("events"), .partitions = rows, .partitions_count = 2};
    const struct offset_delete_request request = {.group_id = STRING("g"), .topics = &topic, .topics_count = 1};
    struct offset_delete_response response;

    commit(fixture, 0, 5);
    hold(fixture, 0, 3, 100);
    box_ask(&fixture->box, fixture->stream, API_OFFSET_DELETE, 0, &request, &fixture->arena, &response);
    assert_int_equal(response.error_code, ERROR_NONE);
    end_transaction(fixture, true);
    assert_committed(fixture, 0, -1);
    assert_committed(fixture, 1, -1);
    assert_committed(fixture, 2, 100);
}

static void a_deleted_topic_does_not_take_the_pending_offset_of_its_successor(void **state)
{
    struct fixture *fixture = *state;

    commit(fixture, 0, 5);
    recreate_topic(fixture);
    hold(fixture, 0, 1, 100);
    group_service_topic_deleted(service(fixture), maker_topic_id(EVENTS));
    world_sleep(&fixture->box.world, HOUR_NS);
    assert_int_equal(committed(fixture, 0), -1);
    end_transaction(fixture, true);
    assert_committed(fixture, 0, 100);
}

static void a_pending_offset_of_a_deleted_topic_does_not_displace_newer_ones(void **state)
{
    struct fixture *fixture = *state;

    hold(fixture, 0, 1, 100);
    recreate_topic(fixture);
    commit(fixture, 1, 6);
    end_transaction(fixture, true);
    assert_committed(fixture, 1, 6);
    assert_committed(fixture, 0, -1);
}

static void a_transaction_commits_between_join_and_sync(void **state)
{
    struct fixture *fixture = *state;
    struct offset_commit_request *request = commit_request(fixture, 0, 1, 100);
    struct offset_commit_response response;
    struct join_group_response joined;

    classic_join(fixture, 3, &joined);
    request->member_id = joined.member_id;
    request->generation_id_or_member_epoch = joined.generation_id;
    box_ask(&fixture->box, fixture->stream, API_OFFSET_COMMIT, 9, request, &fixture->arena, &response);
    assert_int_equal(response.topics[0].partitions[0].error_code, ERROR_REBALANCE_IN_PROGRESS);
    assert_int_equal(commit_in_transaction(fixture, request), ERROR_NONE);
    request->generation_id_or_member_epoch++;
    assert_int_equal(commit_in_transaction(fixture, request), ERROR_ILLEGAL_GENERATION);
}

/* --- expiry --- */

/* An offset that is six days old when the group's only member comes and goes. */
static void visit_late(struct fixture *fixture)
{
    commit(fixture, 0, 5);
    world_sleep(&fixture->box.world, 6 * DAY_NS);
    consumer_heartbeat(fixture, MEMBER_EPOCH_JOIN);
    consumer_heartbeat(fixture, MEMBER_EPOCH_LEAVE);
}

/* The offset stays for six days under two coordinators, and has expired after eight. */
static void assert_one_more_week(struct fixture *fixture)
{
    world_sleep(&fixture->box.world, 3 * DAY_NS);
    assert_committed(fixture, 0, 5);
    world_sleep(&fixture->box.world, 3 * DAY_NS);
    assert_committed(fixture, 0, 5);
    world_sleep(&fixture->box.world, LONG_NS - 6 * DAY_NS);
    assert_committed(fixture, 0, -1);
    assert_int_equal(delete_group(fixture), ERROR_GROUP_ID_NOT_FOUND);
}

static void retention_of_a_consumer_group_counts_from_its_last_member(void **state)
{
    visit_late(*state);
    assert_one_more_week(*state);
}

static void retention_survives_a_change_of_the_protocol(void **state)
{
    struct join_group_response joined;

    visit_late(*state);
    classic_join(*state, 9, &joined);
    assert_int_equal(joined.error_code, ERROR_MEMBER_ID_REQUIRED);
    assert_one_more_week(*state);
}

static void offsets_go_with_a_deleted_topic_and_not_with_an_unknown_one(void **state)
{
    struct fixture *fixture = *state;
    struct image_maker restored;
    struct image *const *image = service(fixture)->image;
    const struct partition *partition = box_partition(&fixture->box, GROUPS, 0);

    commit(fixture, 0, 5);
    image_maker_init(&restored);
    maker_add_topic(&restored, GROUP_TOPIC, GROUPS, 1, BOX_NODE);
    maker_apply(&restored);
    service(fixture)->image = &restored.image;
    world_sleep(&fixture->box.world, HOUR_NS);
    service(fixture)->image = image;
    image_maker_deinit(&restored);
    assert_int_equal(committed(fixture, 0), 5);
    assert_int_equal(partition_log_end_offset(partition->log), 1);
    recreate_topic(fixture);
    world_sleep(&fixture->box.world, HOUR_NS);
    assert_int_equal(delete_group(fixture), ERROR_GROUP_ID_NOT_FOUND);
}

static void retention_counts_from_a_commit_to_an_empty_group(void **state)
{
    struct fixture *fixture = *state;
    struct join_group_response joined;

    commit(fixture, 0, 4);
    classic_join(fixture, 3, &joined);
    world_sleep(&fixture->box.world, 6 * DAY_NS);
    commit(fixture, 0, 5);
    assert_one_more_week(fixture);
}

/* --- the order of a connection's requests --- */

static void a_fetch_sees_the_commit_before_it_and_not_the_next(void **state)
{
    struct fixture *fixture = *state;

    send_commit(fixture, 0, 1, 5);
    send_fetch(fixture, 0);
    send_commit(fixture, 0, 1, 6);
    take_commit(fixture);
    assert_int_equal(take_fetch(fixture), 5);
    take_commit(fixture);
}

static void a_small_commit_does_not_overtake_a_large_one(void **state)
{
    struct fixture *fixture = *state;

    send_commit(fixture, 0, PARTITIONS, 5);
    send_commit(fixture, PARTITIONS - 1, 1, 6);
    take_commit(fixture);
    take_commit(fixture);
    assert_committed(fixture, PARTITIONS - 1, 6);
}

static void a_deletion_stays_between_the_requests_around_it(void **state)
{
    struct fixture *fixture = *state;

    send_commit(fixture, 0, 1, 5);
    send_deletion(fixture);
    send_fetch(fixture, 0);
    send_commit(fixture, 0, 1, 6);
    take_commit(fixture);
    assert_int_equal(take_deletion(fixture), ERROR_NONE);
    assert_int_equal(take_fetch(fixture), -1);
    take_commit(fixture);
    assert_committed(fixture, 0, 6);
}

static void small_commits_are_appended_without_waiting_for_each_other(void **state)
{
    struct fixture *fixture = *state;
    const struct partition *partition = box_partition(&fixture->box, GROUPS, 0);

    fixture->box.world.hold_jobs = true; /* nothing is synced */
    send_commit(fixture, 0, 1, 5);
    send_commit(fixture, 0, 1, 6);
    world_run(&fixture->box.world);
    assert_int_equal(partition_log_end_offset(partition->log), 2);
    assert_int_equal(partition->high_watermark, 0);
}

static void list_offsets_sees_the_produce_before_it(void **state)
{
    struct fixture *fixture = *state;
    const struct space batch = batch_make(&(struct batch_recipe){.records = 3});
    struct produce_request_topic_data_partition_data row = {.records = {.data = batch.data, .size = batch.size}};
    struct produce_request_topic_data data = {.name = STRING("own"), .partition_data = &row, .partition_data_count = 1};
    const struct produce_request produce = {.acks = -1, .timeout_ms = 1000, .topic_data = &data, .topic_data_count = 1};
    struct list_offsets_request_topics_partitions end = {.current_leader_epoch = -1, .timestamp = -1};
    struct list_offsets_request_topics topic = {.name = STRING("own"), .partitions = &end, .partitions_count = 1};
    const struct list_offsets_request list = {.replica_id = -1, .topics = &topic, .topics_count = 1};
    struct list_offsets_response listed;
    struct produce_response produced;

    maker_add_topic(&fixture->box.maker, "own", 9, 1, BOX_NODE);
    box_apply(&fixture->box);
    box_send(&fixture->box, fixture->stream, API_PRODUCE, 9, &produce);
    box_send(&fixture->box, fixture->stream, API_LIST_OFFSETS, 7, &list);
    memory_free(batch.data);
    take(fixture, API_PRODUCE, 9, &produced);
    take(fixture, API_LIST_OFFSETS, 7, &listed);
    assert_int_equal(listed.topics[0].partitions[0].offset, 3);
}

static int16_t join_with_short_session(struct fixture *fixture)
{
    struct join_group_request_protocols protocol = {.name = STRING("range"),
                                                    .metadata = bytes_of("\0\0\0\0\0\0\0\0\0\0", 10)};
    const struct join_group_request request = {.group_id = STRING("g"),
                                               .session_timeout_ms = 1,
                                               .protocol_type = STRING("consumer"),
                                               .protocols = &protocol,
                                               .protocols_count = 1};
    struct join_group_response response;

    box_send(&fixture->box, fixture->stream, API_JOIN_GROUP, 3, &request);
    take(fixture, API_JOIN_GROUP, 3, &response);
    return response.error_code;
}

static void an_invalid_session_timeout_creates_no_group_and_joins_none(void **state)
{
    struct fixture *fixture = *state;

    assert_int_equal(join_with_short_session(fixture), ERROR_INVALID_SESSION_TIMEOUT);
    assert_int_equal(delete_group(fixture), ERROR_GROUP_ID_NOT_FOUND);
    consumer_heartbeat(fixture, 0);
    assert_int_equal(join_with_short_session(fixture), ERROR_INVALID_SESSION_TIMEOUT);
}

/* The coordinator wants the next part of the log while a worker has that log for the end of a move. */
static void a_coordinator_loads_while_its_log_moves_to_another_directory(void **state)
{
    struct fixture *fixture = *state;
    struct world *world = &fixture->box.world;
    struct partition *partition = box_partition(&fixture->box, GROUPS, 0);
    const uint16_t target = partition->directory == 0 ? 1 : 0;

    commit(fixture, 0, 5);
    world->hold_jobs = true;
    change_coordinator(fixture);
    world->hold_jobs = false;
    /* The log is read; its replay is the job before the move's. */
    world_turn(world, shard_of(&fixture->box.shards[0], maker_topic_id(GROUPS), 0));
    world->hold_jobs = true;
    assert_true(replica_set_move(partition->set, partition, target, target == 0 ? "/a" : "/b"));
    world_sleep(world, NS_PER_MS);
    assert_null(partition->log);
    world->hold_jobs = false;
    world_sleep(world, NS_PER_SECOND);
    assert_int_equal(partition->directory, target);
    assert_committed(fixture, 0, 5);
}

static void add_offset(void *context, struct string group, const struct committed_topic *topic,
                       const struct committed_offset *offset)
{
    (void)group;
    (void)topic;
    *(int64_t *)context += offset->offset;
}

/* The sum of the offsets that the rest of the current scan visits. */
static int64_t finish_scan(struct fixture *fixture)
{
    int64_t sum = 0;
    const struct offset_scan scan = {.offset = add_offset, .context = &sum};

    assert_false(group_service_scan_offsets(service(fixture), &scan, SIZE_MAX));
    return sum;
}

static int64_t scan(struct fixture *fixture)
{
    group_service_begin_scan(service(fixture));
    return finish_scan(fixture);
}

static void a_scan_visits_each_committed_offset_once(void **state)
{
    struct fixture *fixture = *state;

    commit(fixture, 0, 1);
    assert_int_equal(scan(fixture), 1);
    group_service_begin_scan(service(fixture));
    commit(fixture, 1, 10); /* does not take the group out of the scan */
    assert_int_equal(finish_scan(fixture), 11);
    hold(fixture, 1, 1, 100);
    assert_int_equal(scan(fixture), 11);
    end_transaction(fixture, true);
    assert_int_equal(scan(fixture), 101);

    change_coordinator(fixture);
    assert_int_equal(scan(fixture), 101);
    world_sleep(&fixture->box.world, LONG_NS);
    assert_int_equal(scan(fixture), 0); /* both offsets have expired */
}

/* --- offsets that a mirror link copies --- */

static void set_mirror(struct fixture *fixture, enum mirror_state state, int32_t cut_epoch)
{
    struct image_maker *maker = &fixture->box.maker;
    struct mirror_topic topic;

    mirror_topic_init(&topic);
    topic.name = STRING("events");
    topic.link = STRING("old");
    topic.state = (int8_t)state;
    topic.cut_epoch = cut_epoch;
    topic.changed_ms = env_wall_ms(world_env(&fixture->box.world, 0));
    mirror_topic_store(&maker->records, maker->image, &topic);
    box_tell(&fixture->box);
}

/* `replaced` is -1 for no offset. */
static void send_copy(struct fixture *fixture, int32_t partition, int64_t replaced, int64_t offset)
{
    struct offset_commit_request *request = commit_request(fixture, partition, 1, offset);

    request->copied = true;
    request->topics[0].partitions[0].expected = replaced + 1;
    box_send(&fixture->box, fixture->stream, API_OFFSET_COMMIT, 9, request);
}

static int16_t copy(struct fixture *fixture, int32_t partition, int64_t replaced, int64_t offset)
{
    struct offset_commit_response response;

    send_copy(fixture, partition, replaced, offset);
    take(fixture, API_OFFSET_COMMIT, 9, &response);
    return response.topics[0].partitions[0].error_code;
}

static void a_copy_replaces_only_the_offset_that_it_names_and_only_on_a_mirror(void **state)
{
    struct fixture *fixture = *state;

    assert_int_equal(copy(fixture, 0, -1, 10), ERROR_INVALID_UPDATE_VERSION);
    set_mirror(fixture, MIRROR_COPYING, -1);
    assert_int_equal(copy(fixture, 0, -1, 10), ERROR_NONE);
    change_coordinator(fixture);
    assert_int_equal(copy(fixture, 0, 10, 30), ERROR_NONE);
    assert_int_equal(copy(fixture, 0, 10, 20), ERROR_INVALID_UPDATE_VERSION);
    assert_int_equal(copy(fixture, 0, -1, 20), ERROR_INVALID_UPDATE_VERSION);
    set_mirror(fixture, MIRROR_PROMOTED, -1);
    assert_int_equal(copy(fixture, 0, 30, 40), ERROR_INVALID_UPDATE_VERSION);
}

static void a_group_that_has_committed_here_gets_no_copy(void **state)
{
    struct fixture *fixture = *state;
    struct offset_commit_response response;

    set_mirror(fixture, MIRROR_COPYING, -1);
    send_commit(fixture, 0, 1, 5);
    send_copy(fixture, 0, -1, 10); /* while the commit is not replayed yet */
    take_commit(fixture);
    take(fixture, API_OFFSET_COMMIT, 9, &response);
    assert_int_not_equal(response.topics[0].partitions[0].error_code, ERROR_NONE);
    change_coordinator(fixture);
    assert_int_equal(copy(fixture, 0, 5, 10), ERROR_NON_EMPTY_GROUP);
    assert_int_equal(copy(fixture, 1, -1, 10), ERROR_NON_EMPTY_GROUP);
}

static void commits_from_before_a_reversal_do_not_count(void **state)
{
    struct fixture *fixture = *state;
    struct offset_commit_request *other = commit_request(fixture, 0, 1, 9);

    maker_add_topic(&fixture->box.maker, "never-a-mirror", EVENTS_AGAIN, 1, 7);
    box_tell(&fixture->box);
    other->topics[0].name = STRING("never-a-mirror");
    box_send(&fixture->box, fixture->stream, API_OFFSET_COMMIT, 9, other);
    take_commit(fixture);
    commit(fixture, 0, 50);
    commit(fixture, 1, 50);
    set_mirror(fixture, MIRROR_COPYING, 100000);
    assert_int_equal(copy(fixture, 0, 50, 40), ERROR_NONE);
    commit(fixture, 1, 45);
    change_coordinator(fixture);
    assert_int_equal(copy(fixture, 0, 40, 60), ERROR_NON_EMPTY_GROUP);
    set_mirror(fixture, MIRROR_COPYING, 300000);
    assert_int_equal(copy(fixture, 0, 40, 60), ERROR_NONE);
}

static void the_retention_of_a_copy_begins_with_the_promotion(void **state)
{
    struct fixture *fixture = *state;

    set_mirror(fixture, MIRROR_COPYING, -1);
    assert_int_equal(copy(fixture, 0, -1, 10), ERROR_NONE);
    world_sleep(&fixture->box.world, LONG_NS);
    set_mirror(fixture, MIRROR_PROMOTED, -1);
    world_sleep(&fixture->box.world, DAY_NS);
    send_fetch(fixture, 0);
    assert_int_equal(take_fetch(fixture), 10);
    world_sleep(&fixture->box.world, LONG_NS);
    send_fetch(fixture, 0);
    assert_int_equal(take_fetch(fixture), -1);
}

static int16_t running_member_error(struct fixture *fixture)
{
    struct consumer_group_heartbeat_request request;
    struct consumer_group_heartbeat_response response;

    consumer_group_heartbeat_request_init(&request);
    request.group_id = STRING("g");
    request.member_id = STRING("from-the-source");
    request.member_epoch = 7;
    box_send(&fixture->box, fixture->stream, API_CONSUMER_GROUP_HEARTBEAT, 1, &request);
    take(fixture, API_CONSUMER_GROUP_HEARTBEAT, 1, &response);
    return response.error_code;
}

static void a_member_from_the_source_is_told_to_join_again(void **state)
{
    struct fixture *fixture = *state;

    assert_int_equal(running_member_error(fixture), ERROR_GROUP_ID_NOT_FOUND);
    set_mirror(fixture, MIRROR_COPYING, -1);
    assert_int_equal(running_member_error(fixture), ERROR_UNKNOWN_MEMBER_ID);
    assert_int_equal(copy(fixture, 0, -1, 10), ERROR_NONE);
    set_mirror(fixture, MIRROR_PROMOTED, -1);
    assert_int_equal(running_member_error(fixture), ERROR_UNKNOWN_MEMBER_ID);
}

static void a_copy_is_deleted_only_as_it_was_seen_and_without_members(void **state)
{
    struct fixture *fixture = *state;

    set_mirror(fixture, MIRROR_COPYING, -1);
    assert_int_equal(copy(fixture, 0, -1, 10), ERROR_NONE);
    assert_int_equal(copy(fixture, 1, -1, 10), ERROR_NONE);
    assert_int_equal(copy(fixture, 0, 9, -1), ERROR_INVALID_UPDATE_VERSION);
    assert_int_equal(copy(fixture, 0, 10, -1), ERROR_NONE);
    assert_committed(fixture, 0, -1);
    consumer_heartbeat(fixture, MEMBER_EPOCH_JOIN);
    assert_int_equal(copy(fixture, 1, 10, -1), ERROR_NON_EMPTY_GROUP);
    assert_committed(fixture, 1, 10);
}

int main(void)
{
#define TEST(name) cmocka_unit_test_setup_teardown(name, setup, teardown)
    const struct CMUnitTest tests[] = {
        TEST(an_offset_does_not_expire_under_a_pending_one),
        TEST(a_group_with_only_pending_offsets_stays),
        TEST(a_deleted_group_does_not_come_back_with_its_transaction),
        TEST(a_new_coordinator_deletes_a_group_with_only_pending_offsets),
        TEST(a_group_that_is_being_deleted_takes_no_offsets),
        TEST(a_coordinator_writes_nothing_before_its_node_is_registered),
        TEST(offset_delete_removes_a_pending_offset),
        TEST(a_deleted_topic_does_not_take_the_pending_offset_of_its_successor),
        TEST(a_pending_offset_of_a_deleted_topic_does_not_displace_newer_ones),
        TEST(a_transaction_commits_between_join_and_sync),
        TEST(retention_of_a_consumer_group_counts_from_its_last_member),
        TEST(retention_survives_a_change_of_the_protocol),
        TEST(offsets_go_with_a_deleted_topic_and_not_with_an_unknown_one),
        TEST(retention_counts_from_a_commit_to_an_empty_group),
        TEST(a_fetch_sees_the_commit_before_it_and_not_the_next),
        TEST(a_small_commit_does_not_overtake_a_large_one),
        TEST(a_deletion_stays_between_the_requests_around_it),
        TEST(small_commits_are_appended_without_waiting_for_each_other),
        TEST(list_offsets_sees_the_produce_before_it),
        TEST(an_invalid_session_timeout_creates_no_group_and_joins_none),
        TEST(a_coordinator_loads_while_its_log_moves_to_another_directory),
        TEST(a_scan_visits_each_committed_offset_once),
        TEST(a_copy_replaces_only_the_offset_that_it_names_and_only_on_a_mirror),
        TEST(a_group_that_has_committed_here_gets_no_copy),
        TEST(commits_from_before_a_reversal_do_not_count),
        TEST(the_retention_of_a_copy_begins_with_the_promotion),
        TEST(a_member_from_the_source_is_told_to_join_again),
        TEST(a_copy_is_deleted_only_as_it_was_seen_and_without_members),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}

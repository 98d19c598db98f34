/* AlterPartition: which ISR a leader may have. ElectLeaders, and leadership that returns by itself. */
#include "tests/unit/state/fixture.h"

#include "common/metadata/features.h"
#include "controller/state/partitions/partition_table.h"
#include "controller/state/partitions/partition_walk.h"

#include "wire/assign_replicas_to_dirs.h"
#include "wire/alter_partition.h"
#include "wire/elect_leaders.h"

/* A wish for partition 0 of topic "a", to be changed before it is sent. */
struct wish {
    struct alter_partition_request request;
    struct alter_partition_request_topics topic;
    struct alter_partition_request_topics_partitions partition;
    struct alter_partition_request_topics_partitions_new_isr_with_epochs isr[4];
};

/* From the leader, with the ISR as it is and right epochs. */
static void wish_init(const struct fixture *fixture, struct wish *wish)
{
    const struct partition_image partition = partition_of(fixture, "a", 0);

    alter_partition_request_init(&wish->request);
    alter_partition_request_topics_init(&wish->topic);
    alter_partition_request_topics_partitions_init(&wish->partition);
    wish->request.broker_id = partition.leader;
    wish->request.broker_epoch = image_broker(fixture->image, partition.leader)->epoch;
    wish->request.topics_count = 1;
    wish->request.topics = &wish->topic;
    wish->topic.topic_id = topic_image_id(image_topic_by_name(fixture->image, STRING("a")));
    wish->topic.partitions_count = 1;
    wish->topic.partitions = &wish->partition;
    wish->partition.leader_epoch = partition.leader_epoch;
    wish->partition.partition_epoch = partition.partition_epoch;
    wish->partition.new_isr_with_epochs = wish->isr;
    wish->partition.new_isr_with_epochs_count = partition.isr_count;
    for (int16_t i = 0; i < partition.isr_count; i++) {
        wish->isr[i].broker_id = partition.isr[i];
        wish->isr[i].broker_epoch = image_broker(fixture->image, partition.isr[i])->epoch;
    }
}

/* Decides; the response's only partition. */
static struct alter_partition_response_topics_partitions ask(struct fixture *fixture, const struct wish *wish)
{
    struct alter_partition_response response;

    partition_table_alter(decide(fixture), &wish->request, &response);
    assert_int_equal(response.error_code, ERROR_NONE);
    assert_int_equal(response.topics_count, 1);
    assert_int_equal(response.topics[0].partitions_count, 1);
    return response.topics[0].partitions[0];
}

static int16_t error_of(struct fixture *fixture, const struct wish *wish)
{
    const struct alter_partition_response_topics_partitions row = ask(fixture, wish);

    assert_int_equal(fixture->records.count, 0);
    return row.error_code;
}

/* Three nodes and topic "a" on all of them; the leader first in its ISR. */
static void prepare(struct fixture *fixture, struct wish *wish)
{
    start_nodes(fixture, 3);
    must_create_replicated(fixture, "a", 1, 3);
    wish_init(fixture, wish);
}

static void a_leader_shrinks_and_grows_its_isr(void **state)
{
    struct fixture *fixture = *state;
    struct wish wish;
    struct alter_partition_response_topics_partitions row;

    prepare(fixture, &wish);
    wish.partition.new_isr_with_epochs_count = 2;
    row = ask(fixture, &wish);
    assert_int_equal(row.error_code, ERROR_NONE);
    assert_int_equal(row.isr_count, 2);
    assert_int_equal(row.partition_epoch, 1);
    assert_int_equal(row.leader_epoch, 0);
    assert_int_equal(row.leader_id, wish.request.broker_id);
    commit(fixture);
    assert_int_equal(partition_of(fixture, "a", 0).isr_count, 2);
    assert_int_equal(partition_of(fixture, "a", 0).partition_epoch, row.partition_epoch);
    assert_int_equal(partition_of(fixture, "a", 0).leader_epoch, row.leader_epoch);

    wish.partition.new_isr_with_epochs_count = 3;
    assert_int_equal(error_of(fixture, &wish), ERROR_INVALID_UPDATE_VERSION);
    wish.partition.partition_epoch = 1;
    assert_int_equal(ask(fixture, &wish).isr_count, 3);
    commit(fixture);
    assert_int_equal(partition_of(fixture, "a", 0).isr_count, 3);
}

static void the_response_says_whether_replicas_outside_the_isr_are_eligible(void **state)
{
    struct fixture *fixture = *state;
    struct feature_level_record *feature;
    struct config_record *minimum;
    struct wish wish;

    prepare(fixture, &wish);
    decide(fixture);
    feature = record_list_add(&fixture->records, METADATA_FEATURE_LEVEL_RECORD);
    feature->name = STRING(FEATURE_ELIGIBLE_LEADERS);
    feature->feature_level = 1;
    minimum = record_list_add(&fixture->records, METADATA_CONFIG_RECORD);
    minimum->resource_type = CONFIG_BROKER;
    minimum->resource_name = STRING("");
    minimum->name = STRING("min.insync.replicas");
    minimum->value = STRING("2");
    commit(fixture);
    wish.partition.new_isr_with_epochs_count = 2;
    assert_false(ask(fixture, &wish).has_eligible_leaders);
    wish.partition.new_isr_with_epochs_count = 1;
    assert_true(ask(fixture, &wish).has_eligible_leaders);
}

static void an_unchanged_isr_gets_a_new_partition_epoch(void **state)
{
    struct fixture *fixture = *state;
    struct wish wish;
    struct alter_partition_response_topics_partitions row;

    prepare(fixture, &wish);
    row = ask(fixture, &wish);
    assert_int_equal(row.error_code, ERROR_NONE);
    assert_int_equal(row.partition_epoch, 1);
    assert_int_equal(row.isr_count, 3);
    commit(fixture);
    assert_int_equal(partition_of(fixture, "a", 0).isr_count, 3);
    assert_int_equal(partition_of(fixture, "a", 0).leader_epoch, 0);
    wish.partition.new_isr_with_epochs_count = 2;
    assert_int_equal(error_of(fixture, &wish), ERROR_INVALID_UPDATE_VERSION);
}

static void version_2_names_ids_alone(void **state)
{
    struct fixture *fixture = *state;
    struct wish wish;
    int32_t isr;

    prepare(fixture, &wish);
    isr = wish.request.broker_id;
    wish.partition.new_isr_with_epochs_count = 0;
    wish.partition.new_isr = &isr;
    wish.partition.new_isr_count = 1;
    assert_int_equal(ask(fixture, &wish).isr_count, 1);
}

static void epochs_tell_who_is_behind(void **state)
{
    struct fixture *fixture = *state;
    struct wish wish;
    struct alter_partition_response response;

    prepare(fixture, &wish);
    wish.partition.leader_epoch = 1;
    assert_int_equal(error_of(fixture, &wish), ERROR_NOT_CONTROLLER);
    wish.partition.leader_epoch = -1;
    assert_int_equal(error_of(fixture, &wish), ERROR_FENCED_LEADER_EPOCH);
    wish.partition.leader_epoch = 0;
    wish.partition.partition_epoch = 1;
    assert_int_equal(error_of(fixture, &wish), ERROR_NOT_CONTROLLER);
    wish.partition.partition_epoch = 0;
    wish.request.broker_epoch--;
    partition_table_alter(decide(fixture), &wish.request, &response);
    assert_int_equal(response.error_code, ERROR_STALE_BROKER_EPOCH);
    assert_int_equal(fixture->records.count, 0);
}

static void what_is_no_isr_is_refused(void **state)
{
    struct fixture *fixture = *state;
    struct wish wish;

    prepare(fixture, &wish);
    wish.partition.new_isr_with_epochs_count = 0;
    assert_int_equal(error_of(fixture, &wish), ERROR_INVALID_REQUEST);
    wish.partition.new_isr_with_epochs_count = 3;
    wish.isr[2] = wish.isr[1];
    assert_int_equal(error_of(fixture, &wish), ERROR_INVALID_REQUEST);
    wish.isr[2].broker_id = 4;
    assert_int_equal(error_of(fixture, &wish), ERROR_INVALID_REQUEST);
    /* Without its leader. */
    wish.isr[0] = wish.isr[1];
    wish.partition.new_isr_with_epochs_count = 1;
    assert_int_equal(error_of(fixture, &wish), ERROR_INVALID_REQUEST);
    /* From somebody else. */
    wish.request.broker_id = wish.isr[0].broker_id;
    wish.request.broker_epoch = wish.isr[0].broker_epoch;
    assert_int_equal(error_of(fixture, &wish), ERROR_INVALID_REQUEST);
}

static void who_is_not_there_does_not_join(void **state)
{
    struct fixture *fixture = *state;
    struct wish wish;
    int32_t follower;

    prepare(fixture, &wish);
    follower = wish.isr[2].broker_id;
    heartbeat(fixture, follower, true, false);
    wish.partition.partition_epoch = 1;
    assert_int_equal(error_of(fixture, &wish), ERROR_INELIGIBLE_REPLICA);
    heartbeat(fixture, follower, false, false);
    assert_int_equal(ask(fixture, &wish).error_code, ERROR_NONE);
    /* It was started anew since the leader saw it catch up. */
    wish.isr[2].broker_epoch--;
    assert_int_equal(error_of(fixture, &wish), ERROR_INELIGIBLE_REPLICA);
    wish.isr[2].broker_epoch = -1;
    assert_int_equal(ask(fixture, &wish).error_code, ERROR_NONE);
}

static void a_replica_on_a_failed_disk_does_not_join(void **state)
{
    struct fixture *fixture = *state;
    struct wish wish;
    struct broker_heartbeat_request request;
    struct broker_heartbeat_response response;
    struct broker_registration_request registration;
    struct broker_registration_response registered;
    struct uuid failed;
    int32_t follower;

    prepare(fixture, &wish);
    follower = wish.isr[2].broker_id;
    failed = uuid_of((uint8_t)(100 + follower));
    decide(fixture);
    registration = registration_of(fixture, follower, (uint8_t)follower);
    registration.log_dirs_count = 2;
    registration.log_dirs = (struct uuid[]){failed, uuid_of(99)};
    broker_table_register(&fixture->decision, CLUSTER, &fixture->heartbeats, fixture->now_ns, &registration,
                          &registered);
    commit(fixture);
    broker_heartbeat_request_init(&request);
    request.broker_id = follower;
    request.broker_epoch = image_broker(fixture->image, follower)->epoch;
    request.current_metadata_offset = image_offset(fixture->image);
    request.offline_log_dirs_count = 1;
    request.offline_log_dirs = &failed;
    broker_table_heartbeat(decide(fixture), &fixture->heartbeats, fixture->now_ns, &request, &response);
    commit(fixture);
    assert_int_equal(partition_of(fixture, "a", 0).isr_count, 2);
    wish.partition.partition_epoch = 1;
    assert_int_equal(error_of(fixture, &wish), ERROR_INELIGIBLE_REPLICA);
    wish.partition.new_isr_with_epochs_count = 2;
    assert_int_equal(ask(fixture, &wish).error_code, ERROR_NONE);
}

static void each_partition_is_judged_by_itself(void **state)
{
    struct fixture *fixture = *state;
    struct wish wish;
    struct alter_partition_request_topics topics[3];
    struct alter_partition_request_topics_partitions partitions[2];
    struct alter_partition_response response;

    prepare(fixture, &wish);
    wish.partition.new_isr_with_epochs_count = 1;
    partitions[0] = partitions[1] = wish.partition;
    partitions[1].partition_index = 7;
    topics[0] = topics[1] = topics[2] = wish.topic;
    topics[0].topic_id = uuid_of(77);
    topics[1].partitions = partitions;
    topics[1].partitions_count = 2;
    wish.request.topics = topics;
    wish.request.topics_count = 2;
    partition_table_alter(decide(fixture), &wish.request, &response);
    assert_int_equal(response.topics[0].partitions[0].error_code, ERROR_UNKNOWN_TOPIC_ID);
    assert_int_equal(response.topics[1].partitions[0].error_code, ERROR_NONE);
    assert_int_equal(response.topics[1].partitions[1].error_code, ERROR_UNKNOWN_TOPIC_OR_PARTITION);
    assert_int_equal(fixture->records.count, 1);
    /* Named twice, it is changed by neither. */
    wish.request.topics_count = 3;
    partition_table_alter(decide(fixture), &wish.request, &response);
    assert_int_equal(response.topics[1].partitions[0].error_code, ERROR_INVALID_REQUEST);
    assert_int_equal(response.topics[2].partitions[0].error_code, ERROR_INVALID_REQUEST);
    assert_int_equal(fixture->records.count, 0);
}

/* Asks for an election of partition `index` of "a"; the error of its row. */
static int16_t elect(struct fixture *fixture, int8_t type, int32_t index)
{
    struct elect_leaders_request_topic_partitions topic = {
        .topic = STRING("a"), .partitions_count = 1, .partitions = &index};
    const struct elect_leaders_request request = {
        .election_type = type, .topic_partitions_count = 1, .topic_partitions = &topic};
    struct elect_leaders_response response;

    partition_table_elect(decide(fixture), &request, &response);
    assert_int_equal(response.error_code, ERROR_NONE);
    assert_int_equal(response.replica_election_results_count, 1);
    return response.replica_election_results[0].partition_result[0].error_code;
}

/* Node 1 comes back and joins the ISR of every partition of "a" again. */
static void rejoin(struct fixture *fixture)
{
    struct wish wish;

    heartbeat(fixture, 1, false, false);
    for (int32_t i = 0; i < topic_image_partition_count(image_topic_by_name(fixture->image, STRING("a"))); i++) {
        const struct partition_image partition = partition_of(fixture, "a", i);

        wish_init(fixture, &wish);
        wish.request.broker_id = partition.leader;
        wish.request.broker_epoch = image_broker(fixture->image, partition.leader)->epoch;
        wish.partition.partition_index = i;
        wish.partition.leader_epoch = partition.leader_epoch;
        wish.partition.partition_epoch = partition.partition_epoch;
        wish.partition.new_isr_with_epochs_count = 3;
        for (int32_t id = 1; id <= 3; id++) {
            wish.isr[id - 1].broker_id = id;
            wish.isr[id - 1].broker_epoch = -1;
        }
        assert_int_equal(ask(fixture, &wish).error_code, ERROR_NONE);
        commit(fixture);
    }
}

static void preferred_leaders_are_elected_when_asked_for(void **state)
{
    struct fixture *fixture = *state;
    int32_t index = 0;

    start_nodes(fixture, 3);
    must_create_replicated(fixture, "a", 3, 3);
    while (partition_of(fixture, "a", index).leader != 1) {
        index++;
    }
    assert_int_equal(elect(fixture, 0, index), ERROR_ELECTION_NOT_NEEDED);
    assert_int_equal(elect(fixture, 0, 3), ERROR_UNKNOWN_TOPIC_OR_PARTITION);
    heartbeat(fixture, 1, true, false);
    assert_int_equal(elect(fixture, 0, index), ERROR_PREFERRED_LEADER_NOT_AVAILABLE);
    rejoin(fixture);
    assert_int_not_equal(partition_of(fixture, "a", index).leader, 1);
    assert_int_equal(elect(fixture, 0, index), ERROR_NONE);
    commit(fixture);
    assert_int_equal(partition_of(fixture, "a", index).leader, 1);
}

static size_t prefer_leaders(struct fixture *fixture)
{
    partition_table_balance(decide(fixture), &(struct partition_walk){.index = 0});
    return fixture->records.count;
}

static void leadership_returns_by_itself(void **state)
{
    struct fixture *fixture = *state;

    start_nodes(fixture, 3);
    must_create_replicated(fixture, "a", 9, 3);
    assert_int_equal(prefer_leaders(fixture), 0);
    heartbeat(fixture, 1, true, false);
    assert_int_equal(prefer_leaders(fixture), 0);
    rejoin(fixture);
    assert_int_equal(image_holdings(fixture->image, 1)->leading, 0);
    assert_int_equal(prefer_leaders(fixture), 3);
    commit(fixture);
    assert_int_equal(image_holdings(fixture->image, 1)->leading, 3);
}

static void an_unclean_election_is_for_partitions_without_a_leader(void **state)
{
    struct fixture *fixture = *state;

    start_nodes(fixture, 2);
    must_create_replicated(fixture, "a", 1, 2);
    assert_int_equal(elect(fixture, 1, 0), ERROR_ELECTION_NOT_NEEDED);
    heartbeat(fixture, 1, true, false);
    release_eligible(fixture, "a");
    heartbeat(fixture, 1, false, false);
    heartbeat(fixture, 2, true, false);
    assert_int_equal(partition_of(fixture, "a", 0).leader, -1);
    assert_int_equal(elect(fixture, 0, 0), ERROR_PREFERRED_LEADER_NOT_AVAILABLE);
    assert_int_equal(elect(fixture, 1, 0), ERROR_NONE);
    commit(fixture);
    assert_int_equal(partition_of(fixture, "a", 0).leader, 1);
}

static void an_unknown_kind_of_election_is_refused(void **state)
{
    struct fixture *fixture = *state;
    const struct elect_leaders_request request = {.election_type = 2, .topic_partitions_count = -1};
    struct elect_leaders_response response;

    partition_table_elect(decide(fixture), &request, &response);
    assert_int_equal(response.error_code, ERROR_INVALID_REQUEST);
}

static void an_election_for_all_tells_only_what_it_did(void **state)
{
    struct fixture *fixture = *state;
    const struct elect_leaders_request request = {.topic_partitions_count = -1};
    struct elect_leaders_response response;

    start_nodes(fixture, 3);
    must_create_replicated(fixture, "a", 3, 3);
    must_create_replicated(fixture, "b", 3, 1);
    partition_table_elect(decide(fixture), &request, &response);
    assert_int_equal(response.replica_election_results_count, 0);
    heartbeat(fixture, 1, true, false);
    rejoin(fixture);
    partition_table_elect(decide(fixture), &request, &response);
    assert_int_equal(response.replica_election_results_count, 1);
    assert_int_equal(response.replica_election_results[0].partition_result_count, 1);
    assert_int_equal(response.replica_election_results[0].partition_result[0].error_code, ERROR_NONE);
    assert_int_equal(fixture->records.count, 1);
}

/* Node 1 tells where its replica of the topic's first partition lies. */
static int16_t assign(struct fixture *fixture, int32_t node, const char *topic, struct uuid where, int32_t leader_epoch)
{
    struct assign_replicas_to_dirs_request_directories_topics_partitions row = {.leader_epoch = leader_epoch};
    struct assign_replicas_to_dirs_request_directories_topics topic_row = {.partitions = &row, .partitions_count = 1};
    struct assign_replicas_to_dirs_request_directories directory = {
        .id = where, .topics = &topic_row, .topics_count = 1};
    const struct assign_replicas_to_dirs_request request = {.broker_id = node,
                                                            .broker_epoch = image_broker(fixture->image, node)->epoch,
                                                            .directories = &directory,
                                                            .directories_count = 1};
    struct assign_replicas_to_dirs_response response;

    topic_row.topic_id = topic_image_id(image_topic_by_name(fixture->image, string_of(topic)));
    partition_table_assign_dirs(decide(fixture), &request, &response);
    assert_int_equal(response.error_code, ERROR_NONE);
    commit(fixture);
    return response.directories[0].topics[0].partitions[0].error_code;
}

static int16_t place(struct fixture *fixture, const char *topic, struct uuid where)
{
    return assign(fixture, 1, topic, where, 0);
}

/* Node 1 comes back with another disk, and tells that the partition lies there. */
static int16_t place_on_another_disk(struct fixture *fixture, const char *topic, int32_t nodes)
{
    struct broker_registration_request registration;
    struct broker_registration_response registered;

    heartbeat(fixture, 1, true, false);
    fixture->now_ns += 2 * SESSION_NS;
    for (int32_t id = 2; id <= nodes; id++) {
        heartbeat(fixture, id, false, false);
    }
    (void)decide(fixture);
    registration = registration_of(fixture, 1, 9);
    registration.log_dirs[0] = uuid_of(201);
    broker_table_register(&fixture->decision, CLUSTER, &fixture->heartbeats, fixture->now_ns, &registration,
                          &registered);
    assert_int_equal(registered.error_code, ERROR_NONE);
    commit(fixture);
    heartbeat(fixture, 1, false, false);
    return place(fixture, topic, uuid_of(201));
}

static bool is_one_of(const int32_t *ids, int16_t count, int32_t id)
{
    for (int16_t i = 0; i < count; i++) {
        if (ids[i] == id) {
            return true;
        }
    }
    return false;
}

static void who_begins_on_another_disk_has_to_catch_up_first(void **state)
{
    struct fixture *fixture = *state;
    struct partition_image partition;

    start_nodes(fixture, 3);
    must_create_replicated(fixture, "a", 1, 3);
    assert_int_equal(place_on_another_disk(fixture, "a", 3), ERROR_NONE);
    partition = partition_of(fixture, "a", 0);
    assert_false(is_one_of(partition.isr, partition.isr_count, 1));
    assert_false(is_one_of(partition.elr, partition.elr_count, 1));
    assert_int_not_equal(partition.leader, 1);
    assert_int_not_equal(partition.leader, -1);
}

static void nobody_leads_with_nothing_where_his_old_disk_has_the_records(void **state)
{
    struct fixture *fixture = *state;

    start_nodes(fixture, 1);
    must_create_replicated(fixture, "a", 1, 1);
    assert_int_equal(place_on_another_disk(fixture, "a", 1), ERROR_KAFKA_STORAGE_ERROR);
    assert_int_equal(partition_of(fixture, "a", 0).leader, -1);
}

static void a_last_leader_on_a_new_disk_waits_for_an_eligible_replica(void **state)
{
    struct fixture *fixture = *state;

    start_nodes(fixture, 3);
    must_create_replicated(fixture, "a", 1, 3);
    heartbeat(fixture, 2, true, false);
    heartbeat(fixture, 3, true, false);
    assert_int_equal(place_on_another_disk(fixture, "a", 1), ERROR_KAFKA_STORAGE_ERROR);
    assert_int_equal(partition_of(fixture, "a", 0).leader, -1);
    heartbeat(fixture, 2, false, false);
    assert_int_equal(place(fixture, "a", uuid_of(201)), ERROR_NONE);
    assert_int_equal(partition_of(fixture, "a", 0).leader, 2);
}

/* A directory of the partition is gone from a disk that is there. */
static void who_has_lost_records_leads_no_more(void **state)
{
    struct fixture *fixture = *state;
    static const char *const TOPICS[] = {"a", "b", "c", "d", "e"};
    size_t led = 0;

    start_nodes(fixture, 3);
    for (size_t i = 0; i < ARRAY_COUNT(TOPICS); i++) {
        struct partition_image partition;

        must_create_replicated(fixture, TOPICS[i], 1, 3);
        led += partition_of(fixture, TOPICS[i], 0).leader == 1 ? 1 : 0;
        assert_int_equal(place(fixture, TOPICS[i], DIRECTORY_LOST), ERROR_NONE);
        partition = partition_of(fixture, TOPICS[i], 0);
        assert_int_not_equal(partition.leader, -1);
        assert_int_not_equal(partition.leader, 1);
        assert_int_equal(partition.isr_count, 2);
        assert_false(is_one_of(partition.isr, partition.isr_count, 1));
        assert_false(is_one_of(partition.elr, partition.elr_count, 1));
        assert_int_equal(place(fixture, TOPICS[i], uuid_of(101)), ERROR_NONE);
        partition = partition_of(fixture, TOPICS[i], 0);
        assert_int_not_equal(partition.leader, 1);
        assert_int_equal(partition.isr_count, 2);
    }
    assert_true(led > 0);
}

/* The others may have more: until all have reported their log ends, only an operator can force an election. */
static void who_has_lost_records_does_not_lead_as_the_last_one(void **state)
{
    struct fixture *fixture = *state;

    start_nodes(fixture, 2);
    must_create_replicated(fixture, "a", 1, 2);
    heartbeat(fixture, 2, true, false);
    release_eligible(fixture, "a");
    assert_int_equal(partition_of(fixture, "a", 0).leader, 1);
    assert_int_equal(place(fixture, "a", DIRECTORY_LOST), ERROR_NONE);
    assert_int_equal(partition_of(fixture, "a", 0).leader, -1);
    assert_int_equal(partition_of(fixture, "a", 0).last_known_elr_count, 2);
    heartbeat(fixture, 2, false, false);
    assert_int_equal(partition_of(fixture, "a", 0).leader, -1);
    assert_int_equal(elect(fixture, 1, 0), ERROR_NONE);
    commit(fixture);
    assert_int_equal(partition_of(fixture, "a", 0).leader, 2);
    assert_int_equal(place(fixture, "a", uuid_of(101)), ERROR_NONE);
}

static void a_lost_replica_can_win_an_unclean_election(void **state)
{
    struct fixture *fixture = *state;
    struct broker_registration_request registration;
    struct broker_registration_response registered;

    start_nodes(fixture, 2);
    must_create_replicated(fixture, "a", 1, 2);
    assert_int_equal(place(fixture, "a", DIRECTORY_LOST), ERROR_NONE);
    heartbeat_table_remove(&fixture->heartbeats, 2);
    (void)decide(fixture);
    registration = registration_of(fixture, 2, 9);
    registration.log_dirs[0] = uuid_of(202);
    broker_table_register(&fixture->decision, CLUSTER, &fixture->heartbeats, fixture->now_ns, &registration,
                          &registered);
    commit(fixture);
    assert_int_equal(place(fixture, "a", uuid_of(101)), ERROR_NONE);
    assert_int_equal(partition_of(fixture, "a", 0).leader, -1);
    assert_int_equal(elect(fixture, 1, 0), ERROR_NONE);
    commit(fixture);
    assert_int_equal(partition_of(fixture, "a", 0).leader, 1);
}

static void an_only_replica_goes_on_with_what_there_is(void **state)
{
    struct fixture *fixture = *state;

    start_nodes(fixture, 1);
    must_create_replicated(fixture, "a", 1, 1);
    assert_int_equal(place(fixture, "a", DIRECTORY_LOST), ERROR_ELIGIBLE_LEADERS_NOT_AVAILABLE);
    assert_int_equal(partition_of(fixture, "a", 0).leader, 1);
}

static int16_t resign(struct fixture *fixture, int32_t node)
{
    return assign(fixture, node, "a", DIRECTORY_RESIGNED, partition_of(fixture, "a", 0).leader_epoch);
}

static void a_replica_that_resigns_leaves_the_isr_unless_it_is_the_last(void **state)
{
    struct fixture *fixture = *state;
    struct partition_image partition;
    int32_t nodes[3];

    start_nodes(fixture, 3);
    must_create_replicated(fixture, "a", 1, 3);
    must_set_config(fixture, CONFIG_TOPIC, "a", "min.insync.replicas", "1");
    memcpy(nodes, partition_of(fixture, "a", 0).replicas, sizeof(nodes));
    assert_int_equal(resign(fixture, nodes[1]), ERROR_NONE);
    assert_int_equal(partition_of(fixture, "a", 0).leader, nodes[0]);
    assert_int_equal(assign(fixture, nodes[0], "a", DIRECTORY_RESIGNED, 7), ERROR_FENCED_LEADER_EPOCH);
    assert_int_equal(resign(fixture, nodes[0]), ERROR_NONE);
    assert_int_equal(resign(fixture, nodes[2]), ERROR_ELIGIBLE_LEADERS_NOT_AVAILABLE);
    partition = partition_of(fixture, "a", 0);
    assert_int_equal(partition.leader, nodes[2]);
    assert_int_equal(partition.isr_count, 1);
    assert_true(uuid_equal(partition.directories[0], uuid_of((uint8_t)(100 + nodes[0]))));
}

static void replicas_that_resign_stay_eligible_and_lead_in_turn(void **state)
{
    struct fixture *fixture = *state;
    struct create_topics_request_topics_configs config = {.name = STRING("min.insync.replicas"), .value = STRING("3")};
    struct create_topics_request request;
    struct feature_level_record *record;
    int32_t nodes[3];

    start_nodes(fixture, 3);
    decide(fixture);
    record = record_list_add(&fixture->records, METADATA_FEATURE_LEVEL_RECORD);
    record->name = STRING(FEATURE_ELIGIBLE_LEADERS);
    record->feature_level = 1;
    commit(fixture);
    request = topic_request(fixture, "a", 1);
    request.topics[0].replication_factor = 3;
    request.topics[0].configs = &config;
    request.topics[0].configs_count = 1;
    assert_int_equal(create_topic(fixture, &request).error_code, ERROR_NONE);
    commit(fixture);
    memcpy(nodes, partition_of(fixture, "a", 0).replicas, sizeof(nodes));
    for (int turn = 0; turn < 6; turn++) {
        assert_int_equal(resign(fixture, nodes[turn % 3]), ERROR_NONE);
        assert_int_equal(partition_of(fixture, "a", 0).leader, nodes[(turn + 1) % 3]);
        assert_int_equal(partition_of(fixture, "a", 0).elr_count, turn == 0 ? 1 : 2);
    }
}

int run_partition_tests(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test_setup_teardown(a_leader_shrinks_and_grows_its_isr, fixture_setup, fixture_teardown),
        cmocka_unit_test_setup_teardown(an_unchanged_isr_gets_a_new_partition_epoch, fixture_setup, fixture_teardown),
        cmocka_unit_test_setup_teardown(the_response_says_whether_replicas_outside_the_isr_are_eligible, fixture_setup,
                                        fixture_teardown),
        cmocka_unit_test_setup_teardown(a_replica_that_resigns_leaves_the_isr_unless_it_is_the_last, fixture_setup,
                                        fixture_teardown),
        cmocka_unit_test_setup_teardown(replicas_that_resign_stay_eligible_and_lead_in_turn, fixture_setup,
                                        fixture_teardown),
        cmocka_unit_test_setup_teardown(version_2_names_ids_alone, fixture_setup, fixture_teardown),
        cmocka_unit_test_setup_teardown(epochs_tell_who_is_behind, fixture_setup, fixture_teardown),
        cmocka_unit_test_setup_teardown(what_is_no_isr_is_refused, fixture_setup, fixture_teardown),
        cmocka_unit_test_setup_teardown(who_is_not_there_does_not_join, fixture_setup, fixture_teardown),
        cmocka_unit_test_setup_teardown(a_replica_on_a_failed_disk_does_not_join, fixture_setup, fixture_teardown),
        cmocka_unit_test_setup_teardown(each_partition_is_judged_by_itself, fixture_setup, fixture_teardown),
        cmocka_unit_test_setup_teardown(preferred_leaders_are_elected_when_asked_for, fixture_setup, fixture_teardown),
        cmocka_unit_test_setup_teardown(leadership_returns_by_itself, fixture_setup, fixture_teardown),
        cmocka_unit_test_setup_teardown(an_unclean_election_is_for_partitions_without_a_leader, fixture_setup,
                                        fixture_teardown),
        cmocka_unit_test_setup_teardown(an_unknown_kind_of_election_is_refused, fixture_setup, fixture_teardown),
        cmocka_unit_test_setup_teardown(who_begins_on_another_disk_has_to_catch_up_first, fixture_setup,
                                        fixture_teardown),
        cmocka_unit_test_setup_teardown(a_last_leader_on_a_new_disk_waits_for_an_eligible_replica, fixture_setup,
                                        fixture_teardown),
        cmocka_unit_test_setup_teardown(nobody_leads_with_nothing_where_his_old_disk_has_the_records, fixture_setup,
                                        fixture_teardown),
        cmocka_unit_test_setup_teardown(an_election_for_all_tells_only_what_it_did, fixture_setup, fixture_teardown),
        cmocka_unit_test_setup_teardown(who_has_lost_records_leads_no_more, fixture_setup, fixture_teardown),
        cmocka_unit_test_setup_teardown(who_has_lost_records_does_not_lead_as_the_last_one, fixture_setup,
                                        fixture_teardown),
        cmocka_unit_test_setup_teardown(a_lost_replica_can_win_an_unclean_election, fixture_setup,
                                        fixture_teardown),
        cmocka_unit_test_setup_teardown(an_only_replica_goes_on_with_what_there_is, fixture_setup, fixture_teardown),
    };

    return cmocka_run_group_tests_name("partitions", tests, NULL, NULL);
}

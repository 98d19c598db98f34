/* The errors that make consumers ask for metadata after a node was fenced as silent. */
#include "tests/unit/server/talk.h"

#include "common/wire/error.h"
#include "wire/api_keys.h"
#include "wire/api_versions.h"

#define WITH_IDS 13

static void connect_as(struct fixture *fixture, const char *software)
{
    struct api_versions_request request;
    struct api_versions_response response;

    api_versions_request_init(&request);
    request.client_software_name = string_of(software);
    request.client_software_version = STRING("1");
    fixture->stream = box_connect(&fixture->box, 0);
    box_ask(&fixture->box, fixture->stream, API_API_VERSIONS, 3, &request, &fixture->arena, &response);
}

static void mark_connections(struct fixture *fixture)
{
    for (uint32_t loop = 0; loop < BOX_LOOPS; loop++) {
        rpc_server_mark_metadata_stale(fixture->box.shards[loop].server);
    }
}

/* Fetches two partitions that this node leads. */
static void expect_errors(struct fixture *fixture, int16_t version, int16_t whole, int16_t of_first_partition)
{
    begin_fetch(fixture, 0);
    add_fetch(fixture, 0, 0);
    add_fetch(fixture, 1, 0);
    ask_fetch(fixture, version);
    assert_int_equal(fixture->fetched.error_code, whole);
    if (whole == ERROR_NONE) {
        assert_int_equal(fetched(fixture, 0)->error_code, of_first_partition);
        assert_int_equal(fetched(fixture, 1)->error_code, ERROR_NONE);
    }
}

/* Node 3 is fenced, and has a further partition of the topic with this id. */
static void fence_a_replica(struct fixture *fixture, uint8_t topic, int32_t partition)
{
    maker_add_broker(&fixture->box.maker, 3, "three", true);
    maker_add_partition(&fixture->box.maker, topic, partition, 3);
    box_apply(&fixture->box);
}

static void java_and_franz_go_get_one_error_for_their_session(void **state)
{
    static const char *const NAMES[] = {"apache-kafka-java", "kgo"};

    for (size_t i = 0; i < ARRAY_COUNT(NAMES); i++) {
        connect_as(*state, NAMES[i]);
        expect_errors(*state, WITH_IDS, ERROR_NONE, ERROR_NONE);
        mark_connections(*state);
        expect_errors(*state, WITH_IDS, ERROR_FETCH_SESSION_TOPIC_ID_ERROR, ERROR_NONE);
        expect_errors(*state, WITH_IDS, ERROR_NONE, ERROR_NONE);
        mark_connections(*state);
        expect_errors(*state, WITH_IDS - 1, ERROR_NONE, ERROR_NONE);
    }
}

static void librdkafka_gets_one_error_for_one_partition(void **state)
{
    static const char *const NAMES[] = {"librdkafka", "confluent-kafka-python"};

    fence_a_replica(*state, 1, PARTITIONS);
    for (size_t i = 0; i < ARRAY_COUNT(NAMES); i++) {
        connect_as(*state, NAMES[i]);
        expect_errors(*state, 11, ERROR_NONE, ERROR_NONE);
        mark_connections(*state);
        expect_errors(*state, 11, ERROR_NONE, ERROR_LEADER_NOT_AVAILABLE);
        expect_errors(*state, 11, ERROR_NONE, ERROR_NONE);
    }
}

static void a_topic_without_a_fenced_replica_gets_no_error(void **state)
{
    fence_a_replica(*state, 2, 1);
    connect_as(*state, "librdkafka");
    mark_connections(*state);
    expect_errors(*state, WITH_IDS, ERROR_NONE, ERROR_NONE);
}

static void other_libraries_get_no_error(void **state)
{
    fence_a_replica(*state, 1, PARTITIONS);
    connect_as(*state, "sarama");
    mark_connections(*state);
    expect_errors(*state, WITH_IDS, ERROR_NONE, ERROR_NONE);
}

#define TEST(name) cmocka_unit_test_setup_teardown(name, setup, teardown)

int main(void)
{
    static const struct CMUnitTest tests[] = {
        TEST(java_and_franz_go_get_one_error_for_their_session),
        TEST(librdkafka_gets_one_error_for_one_partition),
        TEST(a_topic_without_a_fenced_replica_gets_no_error),
        TEST(other_libraries_get_no_error),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}

/* AlterClientQuotas, and mutation quotas in decisions about topics. */
#include "tests/unit/state/fixture.h"

#include "common/metadata/quotas.h"
#include "controller/state/access/quota_table.h"

#include "wire/alter_client_quotas.h"

#include <math.h>

/* One entry. A NULL name is the default, and a value of -1 removes. */
struct wish {
    const char *types[2];
    const char *name;
    const char *key;
    double value;
};

/* Sends the entry `copies` times and returns the error of the first. */
static int16_t alter(struct fixture *fixture, struct wish wish, int32_t copies, bool validate_only)
{
    struct alter_client_quotas_request_entries_entity entity[2] = {0};
    struct alter_client_quotas_request_entries_ops op = {string_of(wish.key), wish.value, wish.value <= -1};
    struct alter_client_quotas_request_entries entries[2] = {{.entity = entity, .ops_count = 1, .ops = &op}};
    const struct alter_client_quotas_request request = {
        .entries_count = copies, .entries = entries, .validate_only = validate_only};
    struct alter_client_quotas_response response;

    for (int i = 0; i < 2 && wish.types[i] != NULL; i++) {
        entity[i].entity_type = string_of(wish.types[i]);
        entity[i].entity_name = wish.name != NULL ? string_of(wish.name) : STRING_NULL;
        entries[0].entity_count++;
    }
    entries[1] = entries[0];
    quota_table_alter(decide(fixture), &request, &response);
    assert_int_equal(response.entries_count, copies);
    assert_int_equal(response.entries[0].entity_count, entries[0].entity_count);
    assert_int_equal(response.entries[0].error_code != ERROR_NONE, response.entries[0].error_message.data != NULL);
    return response.entries[0].error_code;
}

static void quotas_come_and_go(void **state)
{
    struct fixture *fixture = *state;
    struct wish wish = {{"ip"}, "0:0:0:0:0:0:0:1", "connection_creation_rate", 5};

    start_nodes(fixture, 1);
    assert_int_equal(alter(fixture, wish, 1, true), ERROR_NONE);
    assert_int_equal(fixture->records.count, 0);
    assert_int_equal(alter(fixture, wish, 2, false), ERROR_INVALID_REQUEST);
    assert_int_equal(fixture->records.count, 0);
    assert_int_equal(alter(fixture, wish, 1, false), ERROR_NONE);
    commit(fixture);
    assert_true(string_is(image_quota_at(fixture->image, 0)->entity.components[QUOTA_IP].name, "::1"));
    assert_int_equal(alter(fixture, wish, 1, false), ERROR_NONE);
    assert_int_equal(fixture->records.count, 0);
    wish.value = -1;
    assert_int_equal(alter(fixture, wish, 1, false), ERROR_NONE);
    commit(fixture);
    assert_int_equal(image_quota_count(fixture->image), 0);
}

static void invalid_entries_are_refused(void **state)
{
    static const struct wish wishes[] = {
        {{NULL}, "a", "producer_byte_rate", 1},
        {{"topic"}, "a", "producer_byte_rate", 1},
        {{"user", "user"}, "a", "producer_byte_rate", 1},
        {{"user", "ip"}, NULL, "producer_byte_rate", 1},
        {{"user"}, "", "producer_byte_rate", 1},
        {{"user"}, "a", "no_such_rate", 1},
        {{"user"}, "a", "connection_creation_rate", 1},
        {{"user"}, "a", "producer_byte_rate", 0},
        {{"user"}, "a", "producer_byte_rate", 1.5},
        {{"user"}, "a", "producer_byte_rate", 1e19},
        {{"user"}, "a", "request_percentage", (double)NAN},
        {{"user"}, "a", "request_percentage", (double)INFINITY},
        {{"ip"}, "host.example", "connection_creation_rate", 1},
        {{"ip"}, NULL, "producer_byte_rate", 1},
        {{"ip"}, NULL, "connection_creation_rate", 3e9},
    };
    struct fixture *fixture = *state;

    start_nodes(fixture, 1);
    for (size_t i = 0; i < ARRAY_COUNT(wishes); i++) {
        assert_int_equal(alter(fixture, wishes[i], 1, false), ERROR_INVALID_REQUEST);
        assert_int_equal(fixture->records.count, 0);
    }
    assert_int_equal(alter(fixture, (struct wish){{"user", "client-id"}, NULL, "request_percentage", 0.5}, 1, false),
                     ERROR_NONE);
}

static void a_topic_may_overdraw_the_budget_and_the_next_is_refused(void **state)
{
    struct fixture *fixture = *state;

    start_nodes(fixture, 3);
    for (int strict = 0; strict <= 1; strict++) {
        struct mutation_budget budget = {.left = 3, .strict = strict == 1};
        struct create_topics_request request = topic_request(fixture, "first", 4);
        struct create_topics_response response;

        request.topics_count = 2;
        request.topics[1].name = STRING("second");
        fixture->decision.mutations = &budget;
        topic_table_create(&fixture->decision, &request, &response);
        assert_int_equal(response.topics[0].error_code, ERROR_NONE);
        assert_int_equal(response.topics[1].error_code, strict == 1 ? ERROR_THROTTLING_QUOTA_EXCEEDED : ERROR_NONE);
        assert_int_equal((int)budget.taken, strict == 1 ? 4 : 8);
        assert_int_equal(budget.refused, strict);
    }
}

int run_quota_tests(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test_setup_teardown(quotas_come_and_go, fixture_setup, fixture_teardown),
        cmocka_unit_test_setup_teardown(invalid_entries_are_refused, fixture_setup, fixture_teardown),
        cmocka_unit_test_setup_teardown(a_topic_may_overdraw_the_budget_and_the_next_is_refused, fixture_setup,
                                        fixture_teardown),
    };

    return cmocka_run_group_tests_name("quotas", tests, NULL, NULL);
}

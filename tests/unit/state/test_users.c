/* Users' passwords. */
#include "tests/unit/state/fixture.h"

#include "common/sasl/scram.h"
#include "controller/state/access/user_table.h"

#include "wire/alter_user_scram_credentials.h"
#include "wire/describe_user_scram_credentials.h"
#include "wire/update_features.h"

struct wish {
    const char *name;
    int8_t mechanism;
    int32_t iterations; /* 0: the credential is to go */
};

/* Decides on deletions and then the others; `response` lives until the next decision. */
static void alter_salted(struct fixture *fixture, const struct wish *wishes, size_t count, struct bytes salt,
                         struct alter_user_scram_credentials_response *response)
{
    static const uint8_t salted[64] = "salted";
    struct alter_user_scram_credentials_request request;
    const struct decision *decision = decide(fixture);

    alter_user_scram_credentials_request_init(&request);
    request.deletions = arena_need(&fixture->arena, count, sizeof(*request.deletions));
    request.upsertions = arena_need(&fixture->arena, count, sizeof(*request.upsertions));
    for (size_t i = 0; i < count; i++) {
        const struct wish *wish = &wishes[i];

        if (wish->iterations == 0) {
            request.deletions[request.deletions_count].name = string_of(wish->name);
            request.deletions[request.deletions_count++].mechanism = wish->mechanism;
        } else {
            request.upsertions[request.upsertions_count++] = (struct alter_user_scram_credentials_request_upsertions){
                .name = string_of(wish->name),
                .mechanism = wish->mechanism,
                .iterations = wish->iterations,
                .salt = salt,
                .salted_password = bytes_of(salted, wish->mechanism == SASL_SCRAM_SHA_256 ? 32 : 64)};
        }
    }
    user_table_alter(decision, &request, response);
}

static void alter(struct fixture *fixture, const struct wish *wishes, size_t count,
                  struct alter_user_scram_credentials_response *response)
{
    alter_salted(fixture, wishes, count, bytes_of("salt", 4), response);
}

static int16_t alter_one(struct fixture *fixture, const char *name, int8_t mechanism, int32_t iterations)
{
    const struct wish wish = {name, mechanism, iterations};
    struct alter_user_scram_credentials_response response;

    alter(fixture, &wish, 1, &response);
    assert_int_equal(response.results_count, 1);
    assert_true(string_is(response.results[0].user, name));
    assert_int_equal(response.results[0].error_code != ERROR_NONE, response.results[0].error_message.data != NULL);
    return response.results[0].error_code;
}

static void passwords_come_and_go(void **state)
{
    struct fixture *fixture = *state;
    const struct credential_image *credential;
    struct describe_user_scram_credentials_request_users users[] = {{STRING("alice")}, {STRING("bob")},
                                                                    {STRING("alice")}};
    struct describe_user_scram_credentials_request request = {.users_count = -1};
    struct describe_user_scram_credentials_response response;

    assert_int_equal(alter_one(fixture, "alice", SASL_SCRAM_SHA_512, 4096), ERROR_NONE);
    commit(fixture);
    credential = image_credential(fixture->image, STRING("alice"), SASL_SCRAM_SHA_512);
    assert_int_equal(credential->iterations, 4096);
    assert_true(bytes_equal(credential->salt, bytes_of("salt", 4)));
    assert_memory_not_equal(credential->stored_key.data, "salted", 6);
    decide(fixture);
    user_table_describe(fixture->image, &fixture->arena, &request, &response);
    assert_int_equal(response.results_count, 1);
    assert_int_equal(response.results[0].credential_infos_count, 1);
    assert_int_equal(response.results[0].credential_infos[0].iterations, 4096);
    request = (struct describe_user_scram_credentials_request){.users_count = 3, .users = users};
    user_table_describe(fixture->image, &fixture->arena, &request, &response);
    assert_int_equal(response.results_count, 2);
    assert_int_equal(response.results[0].error_code, ERROR_DUPLICATE_RESOURCE);
    assert_int_equal(response.results[1].error_code, ERROR_RESOURCE_NOT_FOUND);
    assert_int_equal(alter_one(fixture, "alice", SASL_SCRAM_SHA_256, 0), ERROR_RESOURCE_NOT_FOUND);
    assert_int_equal(alter_one(fixture, "alice", SASL_SCRAM_SHA_512, 0), ERROR_NONE);
    commit(fixture);
    assert_int_equal(image_credential_count(fixture->image), 0);
}

static void what_is_not_acceptable_is_refused(void **state)
{
    struct fixture *fixture = *state;

    assert_int_equal(alter_one(fixture, "", SASL_SCRAM_SHA_512, 4096), ERROR_UNACCEPTABLE_CREDENTIAL);
    assert_int_equal(alter_one(fixture, "a", 0, 4096), ERROR_UNSUPPORTED_SASL_MECHANISM);
    assert_int_equal(alter_one(fixture, "a", 3, 0), ERROR_UNSUPPORTED_SASL_MECHANISM);
    assert_int_equal(alter_one(fixture, "a", SASL_SCRAM_SHA_512, 4095), ERROR_UNACCEPTABLE_CREDENTIAL);
    assert_int_equal(alter_one(fixture, "a", SASL_SCRAM_SHA_512, 16385), ERROR_UNACCEPTABLE_CREDENTIAL);
    assert_int_equal(fixture->records.count, 0);
}

static void a_user_changes_as_a_whole(void **state)
{
    struct fixture *fixture = *state;
    const struct wish wishes[] = {{"a", SASL_SCRAM_SHA_256, 4096}, {"b", SASL_SCRAM_SHA_512, 4096},
                                  {"a", SASL_SCRAM_SHA_512, 1},    {"c", SASL_SCRAM_SHA_256, 4096},
                                  {"c", SASL_SCRAM_SHA_512, 4096}, {"b", SASL_SCRAM_SHA_512, 4096}};
    struct alter_user_scram_credentials_response response;

    alter(fixture, wishes, ARRAY_COUNT(wishes), &response);
    assert_int_equal(response.results_count, 3);
    assert_int_equal(response.results[0].error_code, ERROR_UNACCEPTABLE_CREDENTIAL);
    assert_int_equal(response.results[1].error_code, ERROR_DUPLICATE_RESOURCE);
    assert_int_equal(response.results[2].error_code, ERROR_NONE);
    commit(fixture);
    assert_int_equal(image_credential_count(fixture->image), 2);
}

/* A second removal of one credential could not be replayed, and would fail the changes of all users in the request. */
static void a_repeated_change_is_found_after_another_mechanism(void **state)
{
    struct fixture *fixture = *state;
    const struct wish changes[] = {{"a", SASL_SCRAM_SHA_256, 0},
                                   {"a", SASL_SCRAM_SHA_512, 0},
                                   {"a", SASL_SCRAM_SHA_512, 0},
                                   {"b", SASL_SCRAM_SHA_512, 4096}};
    struct alter_user_scram_credentials_response response;

    assert_int_equal(alter_one(fixture, "a", SASL_SCRAM_SHA_256, 4096), ERROR_NONE);
    commit(fixture);
    assert_int_equal(alter_one(fixture, "a", SASL_SCRAM_SHA_512, 4096), ERROR_NONE);
    commit(fixture);
    alter(fixture, changes, ARRAY_COUNT(changes), &response);
    assert_int_equal(response.results_count, 2);
    assert_int_equal(response.results[0].error_code, ERROR_DUPLICATE_RESOURCE);
    assert_int_equal(response.results[1].error_code, ERROR_NONE);
    commit(fixture);
    assert_int_equal(image_credential_count(fixture->image), 3);
}

static const uint8_t OUR_SALT[24] = {0xfe};

/* Gives the user a credential for both mechanisms in one request. */
static void set_both(struct fixture *fixture, const char *name, struct bytes salt, int32_t iterations)
{
    const struct wish both[] = {{name, SASL_SCRAM_SHA_256, iterations}, {name, SASL_SCRAM_SHA_512, iterations}};
    struct alter_user_scram_credentials_response response;

    alter_salted(fixture, both, ARRAY_COUNT(both), salt, &response);
    assert_int_equal(response.results[0].error_code, ERROR_NONE);
    assert_int_equal(fixture->records.count, 2);
    commit(fixture);
}

/* Returns how many credentials exist afterwards. */
static size_t commit_one(struct fixture *fixture, const char *name, int8_t mechanism, int32_t iterations)
{
    assert_int_equal(alter_one(fixture, name, mechanism, iterations), ERROR_NONE);
    commit(fixture);
    return image_credential_count(fixture->image);
}

static void credentials_of_one_password_end_together(void **state)
{
    struct fixture *fixture = *state;
    const struct bytes salt = bytes_of(OUR_SALT, sizeof(OUR_SALT));

    for (int8_t named = SASL_SCRAM_SHA_256; named <= (int8_t)SASL_SCRAM_SHA_512; named++) {
        const int8_t other = named == SASL_SCRAM_SHA_256 ? SASL_SCRAM_SHA_512 : SASL_SCRAM_SHA_256;

        set_both(fixture, "a", salt, 4096);
        set_both(fixture, "a", salt, 4096);
        assert_int_equal(alter_one(fixture, "a", named, 1), ERROR_UNACCEPTABLE_CREDENTIAL);
        assert_int_equal(fixture->records.count, 0);
        assert_int_equal(commit_one(fixture, "a", named, 4096), 1);
        assert_null(image_credential(fixture->image, STRING("a"), other));
        assert_int_equal(commit_one(fixture, "a", other, 4096), 2); /* a tool's second request */
        assert_int_equal(commit_one(fixture, "a", named, 4096), 2); /* and its next run */
        set_both(fixture, "a", salt, 4096);
        assert_int_equal(commit_one(fixture, "a", named, 0), 0);
    }
}

/* Until 0.8.0, a change through Kafka's tools left the other half of a pair. */
static void the_half_that_an_earlier_change_has_left_ends_with_the_next(void **state)
{
    struct fixture *fixture = *state;
    const struct wish half = {"a", SASL_SCRAM_SHA_256, 4096};
    struct alter_user_scram_credentials_response response;

    alter_salted(fixture, &half, 1, bytes_of(OUR_SALT, sizeof(OUR_SALT)), &response);
    commit(fixture);
    assert_int_equal(commit_one(fixture, "a", SASL_SCRAM_SHA_512, 4096), 2);
    assert_int_equal(commit_one(fixture, "a", SASL_SCRAM_SHA_512, 4096), 1);
    assert_null(image_credential(fixture->image, STRING("a"), SASL_SCRAM_SHA_256));
}

static void credentials_of_kafkas_tools_are_independent(void **state)
{
    static const uint8_t long_salt[64] = {0xfe};
    const struct {
        struct bytes salt;
        int32_t iterations;
    } tools[] = {{bytes_of("3k9x0q7w1m5z8c2v6b4n0r7t", 24), 4096},
                 {bytes_of(long_salt, sizeof(long_salt)), 4096},
                 {bytes_of(OUR_SALT, sizeof(OUR_SALT)), 8192}};
    struct fixture *fixture = *state;

    for (size_t i = 0; i < ARRAY_COUNT(tools); i++) {
        set_both(fixture, "a", tools[i].salt, tools[i].iterations);
        assert_int_equal(commit_one(fixture, "a", SASL_SCRAM_SHA_512, 4096), 2);
        assert_int_equal(commit_one(fixture, "a", SASL_SCRAM_SHA_256, 0), 1);
    }
}

int run_user_tests(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test_setup_teardown(passwords_come_and_go, fixture_setup, fixture_teardown),
        cmocka_unit_test_setup_teardown(what_is_not_acceptable_is_refused, fixture_setup, fixture_teardown),
        cmocka_unit_test_setup_teardown(credentials_of_one_password_end_together, fixture_setup, fixture_teardown),
        cmocka_unit_test_setup_teardown(the_half_that_an_earlier_change_has_left_ends_with_the_next, fixture_setup,
                                        fixture_teardown),
        cmocka_unit_test_setup_teardown(credentials_of_kafkas_tools_are_independent, fixture_setup, fixture_teardown),
        cmocka_unit_test_setup_teardown(a_user_changes_as_a_whole, fixture_setup, fixture_teardown),
        cmocka_unit_test_setup_teardown(a_repeated_change_is_found_after_another_mechanism,
                                        fixture_setup, fixture_teardown),
    };

    return cmocka_run_group_tests_name("users", tests, NULL, NULL);
}

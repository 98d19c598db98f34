/* Delegation tokens, and what deleting a user means for them. */
#include "tests/unit/state/fixture.h"

#include "common/metadata/logins.h"
#include "common/metadata/tokens.h"
#include "controller/state/access/token_table.h"
#include "controller/state/access/user_table.h"

#include "wire/alter_user_scram_credentials.h"
#include "wire/create_delegation_token.h"
#include "wire/expire_delegation_token.h"
#include "wire/renew_delegation_token.h"

#define DAY_MS INT64_C(86400000)
#define ALICE STRING("User:alice")
#define BOB STRING("User:bob")
#define CAROL STRING("User:carol")
#define ADMIN STRING("User:admin")
#define CREATION struct create_delegation_token_request

static int set_up(void **state)
{
    const int failed = fixture_setup(state);

    fixture_configure(*state, "delegation.token.secret.key=key", NULL);
    return failed;
}

static const struct decision *decide_at(struct fixture *fixture, int64_t now_ms)
{
    (void)decide(fixture);
    fixture->decision.now_ms = now_ms;
    return &fixture->decision;
}

/* The response lives until the next decision. */
static struct create_delegation_token_response create(struct fixture *fixture, struct string requester,
                                                      const CREATION *request, int64_t now_ms)
{
    struct create_delegation_token_response response;

    token_table_create(decide_at(fixture, now_ms), requester, false, request, &response);
    assert_int_equal(commit(fixture) >= 0, response.error_code == ERROR_NONE);
    return response;
}

/* A token of Alice from time 0, which Bob may renew. */
static struct scram_key create_renewable(struct fixture *fixture)
{
    struct create_delegation_token_request_renewers bob = {STRING("User"), STRING("bob")};
    const CREATION request = {.renewers = &bob, .renewers_count = 1, .max_lifetime_ms = 2 * DAY_MS};
    struct scram_key hmac;

    memcpy(hmac.data, create(fixture, ALICE, &request, 0).hmac.data, sizeof(hmac.data));
    return hmac;
}

/* The new expiry, or the error code negated. */
static int64_t renew(struct fixture *fixture, struct string sender, const struct scram_key *hmac, int64_t period_ms,
                     int64_t now_ms)
{
    const struct renew_delegation_token_request request = {bytes_of(hmac->data, sizeof(hmac->data)), period_ms};
    struct renew_delegation_token_response response;

    token_table_renew(decide_at(fixture, now_ms), sender, &request, &response);
    assert_int_equal(commit(fixture) >= 0, response.error_code == ERROR_NONE);
    return response.error_code != ERROR_NONE ? -response.error_code : response.expiry_timestamp_ms;
}

static struct string deny(void *request, enum acl_operation operation, enum acl_resource_type type, struct string name)
{
    (void)request, (void)operation, (void)type, (void)name;
    return STRING("denied");
}

/* ADMIN is a super user; the others have no rights. */
static int64_t expire(struct fixture *fixture, struct string sender, const struct scram_key *hmac, int64_t period_ms,
                      int64_t now_ms)
{
    const struct expire_delegation_token_request request = {bytes_of(hmac->data, sizeof(hmac->data)), period_ms};
    struct expire_delegation_token_response response;
    const struct acl_view none = acl_view_of(image_acls(fixture->image), sender, STRING(""), false);
    struct decision decision = *decide_at(fixture, now_ms);

    decision.rights = string_equal(sender, ADMIN) ? NULL : &none;
    decision.deny = deny;
    token_table_expire(&decision, sender, &request, &response);
    assert_int_equal(commit(fixture) >= 0, response.error_code == ERROR_NONE);
    return response.error_code != ERROR_NONE ? -response.error_code : response.expiry_timestamp_ms;
}

/* Sets the credential for mechanism `set` and deletes that for `deleted`; 0: none. */
static void alter(struct fixture *fixture, const char *name, int8_t set, int8_t deleted)
{
    static const uint8_t salted[SCRAM_KEY_MAX] = "salted";
    struct alter_user_scram_credentials_request_deletions deletion = {.name = string_of(name), .mechanism = deleted};
    struct alter_user_scram_credentials_request_upsertions upsertion = {
        .name = string_of(name),
        .mechanism = set,
        .iterations = SCRAM_ITERATIONS_MIN,
        .salt = bytes_of("salt", 4),
        .salted_password = bytes_of(salted, scram_key_size((enum sasl_mechanism)set))};
    const struct alter_user_scram_credentials_request request = {
        .deletions = &deletion,
        .deletions_count = deleted != 0,
        .upsertions = &upsertion,
        .upsertions_count = set != 0};
    struct alter_user_scram_credentials_response response;

    user_table_alter(decide(fixture), &request, &response);
    assert_true(commit(fixture) >= 0);
}

static void lifetimes_are_limited_by_the_settings(void **state)
{
    struct create_delegation_token_response token = create(*state, ALICE, &(CREATION){.max_lifetime_ms = -1}, 5);

    assert_true(string_is(token.principal_name, "alice"));
    assert_int_equal(token.issue_timestamp_ms, 5);
    assert_int_equal(token.expiry_timestamp_ms, 5 + DAY_MS);
    assert_int_equal(token.max_timestamp_ms, 5 + 7 * DAY_MS);
    assert_int_equal(create(*state, ALICE, &(CREATION){.max_lifetime_ms = INT64_MAX}, 5).max_timestamp_ms,
                     5 + 7 * DAY_MS);
    token = create(*state, ALICE, &(CREATION){.max_lifetime_ms = 10}, 5);
    assert_int_equal(token.expiry_timestamp_ms, 15);
    assert_int_equal(token.max_timestamp_ms, 15);
}

static void the_owner_and_renewers_manage_a_token(void **state)
{
    struct fixture *fixture = *state;
    const struct scram_key hmac = create_renewable(fixture);
    const struct scram_key other = {{1}};

    assert_int_equal(renew(fixture, ALICE, &other, -1, 0), -ERROR_DELEGATION_TOKEN_NOT_FOUND);
    assert_int_equal(renew(fixture, CAROL, &hmac, -1, 0), -ERROR_DELEGATION_TOKEN_OWNER_MISMATCH);
    assert_int_equal(expire(fixture, CAROL, &hmac, -1, 0), -ERROR_DELEGATION_TOKEN_OWNER_MISMATCH);
    assert_int_equal(renew(fixture, BOB, &hmac, INT64_MAX, 100), 100 + DAY_MS);
    assert_int_equal(renew(fixture, ALICE, &hmac, -1, 100 + DAY_MS), 2 * DAY_MS);
    assert_int_equal(expire(fixture, BOB, &hmac, INT64_MAX, DAY_MS), 2 * DAY_MS);
    assert_int_equal(expire(fixture, BOB, &hmac, 7, DAY_MS), DAY_MS + 7);
    assert_int_equal(renew(fixture, ALICE, &hmac, -1, DAY_MS + 8), -ERROR_DELEGATION_TOKEN_EXPIRED);
    assert_int_equal(expire(fixture, ALICE, &hmac, 100, DAY_MS + 8), -ERROR_DELEGATION_TOKEN_EXPIRED);
    assert_int_equal(expire(fixture, ALICE, &hmac, -1, DAY_MS + 8), DAY_MS + 8);
    assert_int_equal(image_token_count(fixture->image), 0);
}

static void an_administrator_may_end_a_token_but_not_extend_it(void **state)
{
    struct fixture *fixture = *state;
    const struct scram_key hmac = create_renewable(fixture);

    assert_int_equal(renew(fixture, ADMIN, &hmac, -1, 0), -ERROR_DELEGATION_TOKEN_OWNER_MISMATCH);
    assert_int_equal(expire(fixture, ADMIN, &hmac, INT64_MAX, 0), DAY_MS);
    assert_int_equal(expire(fixture, ADMIN, &hmac, 7, 0), 7);
    assert_int_equal(expire(fixture, ADMIN, &hmac, -1, 1), 1);
    assert_int_equal(image_token_count(fixture->image), 0);
}

static void invalid_principals_are_refused(void **state)
{
    static char text[SCRAM_NAME_MAX + 1];
    struct create_delegation_token_request_renewers renewers[TOKEN_RENEWERS_MAX + 1];
    CREATION request = {.owner_principal_type = STRING("Group"), .owner_principal_name = STRING("admin")};

    memset(text, 'x', sizeof(text));
    for (size_t i = 0; i < ARRAY_COUNT(renewers); i++) {
        renewers[i].principal_type = STRING("User");
        renewers[i].principal_name = (struct string){text, TOKEN_RENEWER_BYTES_MAX / TOKEN_RENEWERS_MAX};
    }
    assert_int_equal(create(*state, ALICE, &request, 0).error_code, ERROR_INVALID_PRINCIPAL_TYPE);
    request = (CREATION){.owner_principal_type = STRING("User"), .owner_principal_name = {text, sizeof(text)}};
    assert_int_equal(create(*state, ALICE, &request, 0).error_code, ERROR_INVALID_REQUEST);
    request = (CREATION){.renewers = renewers, .renewers_count = TOKEN_RENEWERS_MAX + 1};
    assert_int_equal(create(*state, ALICE, &request, 0).error_code, ERROR_INVALID_REQUEST);
    request.renewers_count--;
    assert_int_equal(create(*state, ALICE, &request, 0).error_code, ERROR_NONE);
    renewers[0].principal_name.size++;
    assert_int_equal(create(*state, ALICE, &request, 0).error_code, ERROR_INVALID_REQUEST);
    renewers[0].principal_type = STRING("Group");
    assert_int_equal(create(*state, ALICE, &request, 0).error_code, ERROR_INVALID_PRINCIPAL_TYPE);
}

/* Adds tokens that expire at time 10, in one batch. */
static void add_tokens(struct fixture *fixture, struct string owner, int count)
{
    (void)decide(fixture);
    for (int i = 0; i < count; i++) {
        struct delegation_token_record *token = record_list_add(&fixture->records, METADATA_DELEGATION_TOKEN_RECORD);

        token->owner = token->requester = owner;
        token->expiration_timestamp = 10;
        token->token_id = arena_format(&fixture->arena, "%.*s-%d", STRING_ARGS(owner), i);
    }
    commit(fixture);
}

static void the_number_of_unexpired_tokens_is_limited(void **state)
{
    struct fixture *fixture = *state;
    const CREATION request = {0};

    add_tokens(fixture, ALICE, TOKENS_PER_OWNER_MAX - 1);
    assert_int_equal(create(fixture, ALICE, &request, 0).error_code, ERROR_NONE);
    assert_int_equal(create(fixture, ALICE, &request, 0).error_code, ERROR_POLICY_VIOLATION);
    add_tokens(fixture, BOB, TOKENS_MAX - TOKENS_PER_OWNER_MAX - 1);
    assert_int_equal(create(fixture, CAROL, &request, 0).error_code, ERROR_NONE);
    assert_int_equal(create(fixture, CAROL, &request, 10).error_code, ERROR_POLICY_VIOLATION);
    assert_int_equal(create(fixture, CAROL, &request, 11).error_code, ERROR_NONE);
    assert_int_equal(image_token_count(fixture->image), 3);
}

static void tokens_are_removed_with_the_last_credential(void **state)
{
    struct fixture *fixture = *state;
    const CREATION for_alice = {.owner_principal_type = STRING("User"), .owner_principal_name = STRING("alice")};
    const CREATION for_bob = {.owner_principal_type = STRING("User"), .owner_principal_name = STRING("bob")};
    struct create_delegation_token_response response;

    alter(fixture, "alice", SASL_SCRAM_SHA_256, 0);
    create(fixture, BOB, &for_alice, 0);
    create(fixture, ALICE, &for_bob, 0);
    create(fixture, BOB, &for_bob, 0);
    alter(fixture, "alice", SASL_SCRAM_SHA_256, 0);
    alter(fixture, "alice", SASL_SCRAM_SHA_512, SASL_SCRAM_SHA_256);
    alter(fixture, "alice", SASL_SCRAM_SHA_256, 0);
    alter(fixture, "alice", 0, SASL_SCRAM_SHA_256);
    assert_int_equal(image_token_count(fixture->image), 3);
    alter(fixture, "alice", 0, SASL_SCRAM_SHA_512);
    assert_int_equal(image_token_count(fixture->image), 1);
    assert_true(string_equal(image_token_at(fixture->image, 0)->requester, BOB));
    assert_true(string_equal(image_token_at(fixture->image, 0)->owner, BOB));
    /* Her request was already on its way. */
    token_table_create(decide(fixture), ALICE, true, &for_alice, &response);
    assert_int_equal(response.error_code, ERROR_DELEGATION_TOKEN_REQUEST_NOT_ALLOWED);
}

static void the_salt_secret_is_made_once_sasl_is_used(void **state)
{
    static const uint8_t random[SASL_SECRET_SIZE] = "of the process";
    struct fixture *fixture = *state;

    start_nodes(fixture, 1);
    user_table_make_salt_secret(decide(fixture), random);
    assert_int_equal(commit(fixture), -1);
    alter(fixture, "alice", SASL_SCRAM_SHA_256, 0);
    user_table_make_salt_secret(decide(fixture), random);
    commit(fixture);
    assert_non_null(image_salt_secret(fixture->image));
    user_table_make_salt_secret(decide(fixture), random);
    assert_int_equal(commit(fixture), -1);
}

int run_token_tests(void)
{
#define TEST(name) cmocka_unit_test_setup_teardown(name, set_up, fixture_teardown)
    const struct CMUnitTest tests[] = {
        TEST(lifetimes_are_limited_by_the_settings),
        TEST(the_owner_and_renewers_manage_a_token),
        TEST(an_administrator_may_end_a_token_but_not_extend_it),
        TEST(invalid_principals_are_refused),
        TEST(the_number_of_unexpired_tokens_is_limited),
        TEST(tokens_are_removed_with_the_last_credential),
        TEST(the_salt_secret_is_made_once_sasl_is_used),
    };

    return cmocka_run_group_tests_name("tokens", tests, NULL, NULL);
}

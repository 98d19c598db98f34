/* How HTTP Basic authentication slows down guessing. tests/conformance/security/https.py has stored users and ACLs. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

#include "common/http/basic_auth.h"

#include <stdio.h>

#define MEMBER {.member = {.name = STRING("member"), .password = STRING("right")}, .acls.enabled = true}

static enum basic_auth_result check(struct basic_auth *auth, const char *password, int host, uint64_t now_ns)
{
    char address[IP_ADDRESS_TEXT_MAX];

    (void)snprintf(address, sizeof(address), "10.0.0.%d", host);
    return basic_auth_check(auth, &(struct basic_auth_request){"member", password, address, NULL, now_ns});
}

static void after_a_failure_the_address_learns_nothing_for_a_while(void **state)
{
    struct basic_auth auth = MEMBER;

    (void)state;
    assert_int_equal(check(&auth, "right", 1, 0), BASIC_AUTH_ALLOWED);
    assert_int_equal(check(&auth, "wrong", 1, 0), BASIC_AUTH_FAILED);
    assert_int_equal(check(&auth, "right", 1, BASIC_AUTH_PENALTY_NS - 1), BASIC_AUTH_TOO_SOON);
    assert_int_equal(check(&auth, "right", 2, 0), BASIC_AUTH_ALLOWED);
    assert_int_equal(check(&auth, "right", 1, BASIC_AUTH_PENALTY_NS), BASIC_AUTH_ALLOWED);
    assert_int_equal(check(&auth, "", 3, 0), BASIC_AUTH_FAILED);
}

static void failures_of_many_addresses_do_not_lock_out_a_known_scraper(void **state)
{
    struct basic_auth auth = MEMBER;

    (void)state;
    assert_int_equal(check(&auth, "right", 100, 0), BASIC_AUTH_ALLOWED);
    for (int host = 0; host < BASIC_AUTH_USER_HASHES_MAX; host++) {
        assert_int_equal(check(&auth, "wrong", host, 0), BASIC_AUTH_FAILED);
    }
    assert_int_equal(check(&auth, "right", 101, 0), BASIC_AUTH_TOO_SOON);
    assert_int_equal(check(&auth, "right", 100, 0), BASIC_AUTH_ALLOWED);
}

static enum basic_auth_result fail_as(struct basic_auth *auth, int user, int host, uint64_t now_ns)
{
    char address[IP_ADDRESS_TEXT_MAX];
    char name[32];

    (void)snprintf(address, sizeof(address), "10.0.1.%d", host);
    (void)snprintf(name, sizeof(name), "shop-%d", user);
    return basic_auth_check(auth, &(struct basic_auth_request){name, "former", address, NULL, now_ns});
}

static void one_users_failures_do_not_lock_out_another(void **state)
{
    struct basic_auth auth = MEMBER;

    (void)state;
    for (int host = 0; host < 100; host++) {
        assert_int_equal(fail_as(&auth, 0, host, 0),
                         host < BASIC_AUTH_USER_HASHES_MAX ? BASIC_AUTH_FAILED : BASIC_AUTH_TOO_SOON);
    }
    assert_int_equal(check(&auth, "right", 1, 0), BASIC_AUTH_ALLOWED);
}

static void only_new_failures_count_toward_the_limit_on_hashing(void **state)
{
    struct basic_auth auth = MEMBER;

    (void)state;
    for (int round = 0; round < 2; round++) {
        const uint64_t now_ns = (uint64_t)round * BASIC_AUTH_PENALTY_NS;

        for (int host = 0; host < BASIC_AUTH_HASHES_MAX; host++) {
            assert_int_equal(fail_as(&auth, host, host, now_ns), BASIC_AUTH_FAILED);
            assert_int_equal(fail_as(&auth, host, host, now_ns), BASIC_AUTH_TOO_SOON);
        }
        assert_int_equal(check(&auth, "right", 1, now_ns), round == 0 ? BASIC_AUTH_TOO_SOON : BASIC_AUTH_ALLOWED);
    }
}

static void without_a_member_and_metadata_nobody_is_allowed(void **state)
{
    struct basic_auth auth = {0};

    (void)state;
    assert_int_equal(basic_auth_check(&auth, &(struct basic_auth_request){"", "", "::1", NULL, 0}), BASIC_AUTH_FAILED);
    assert_int_equal(check(&auth, "right", 1, 0), BASIC_AUTH_FAILED);
}

static void the_metrics_password_needs_no_metadata_and_fits_one_user(void **state)
{
    struct basic_auth auth = MEMBER;
    struct basic_auth_request request = {"prometheus", "", "10.0.0.1", NULL, 0};

    (void)state;
    assert_int_equal(basic_auth_check(&auth, &request), BASIC_AUTH_FAILED);
    auth.metrics_password = STRING("scrape");
    request.password = "scrape";
    assert_int_equal(basic_auth_check(&auth, &request), BASIC_AUTH_TOO_SOON);
    request.now_ns = BASIC_AUTH_PENALTY_NS;
    assert_int_equal(basic_auth_check(&auth, &request), BASIC_AUTH_ALLOWED);
    request.password = "scrap";
    assert_int_equal(basic_auth_check(&auth, &request), BASIC_AUTH_FAILED);
    assert_int_equal(check(&auth, "scrape", 2, 0), BASIC_AUTH_FAILED);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(after_a_failure_the_address_learns_nothing_for_a_while),
        cmocka_unit_test(failures_of_many_addresses_do_not_lock_out_a_known_scraper),
        cmocka_unit_test(one_users_failures_do_not_lock_out_another),
        cmocka_unit_test(only_new_failures_count_toward_the_limit_on_hashing),
        cmocka_unit_test(without_a_member_and_metadata_nobody_is_allowed),
        cmocka_unit_test(the_metrics_password_needs_no_metadata_and_fits_one_user),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}

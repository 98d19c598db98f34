/* The TLS properties of Kafka's Java clients on the command line. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

#include "common/client/security.h"
#include "common/runtime/runtime.h"
#include "common/tls/tls.h"

#define STORES MILLRACE_SOURCE "/tests/unit/tls/stores/"

/* Whether working properties still work with one more, which replaces an earlier one of its name. */
static bool accepts(const char *name, const char *value)
{
    struct config_setting items[] = {
        {.name = "security.protocol", .value = "SSL"},
        {.name = "ssl.keystore.location", .value = STORES "keys.p12"},
        {.name = "ssl.keystore.password", .value = "store-secret"},
        {.name = "ssl.truststore.location", .value = STORES "trust.jks"},
        {.name = "ssl.truststore.password", .value = "store-secret"},
        {.name = "ssl.enabled.protocols", .value = "TLSv1.3"},
        {.name = name, .value = value},
    };
    const struct property_options given = {.items = items, .count = ARRAY_COUNT(items)};
    struct runtime_workers *workers = runtime_workers_create(NULL);
    struct runtime_loop *loop = runtime_loop_create(&(struct runtime_options){.workers = workers});
    const uint8_t secret[SASL_SECRET_SIZE] = {0};
    struct client_security security;
    struct config_problem problem;
    const bool accepted =
        client_security_init(&security, &given, runtime_loop_env(loop)->disk, secret, &problem) == STATUS_OK;

    assert_true(!accepted || tls_is_own_subject(security.tls, STRING("CN=server")));
    client_security_deinit(&security);
    runtime_loop_destroy(loop);
    runtime_workers_destroy(workers);
    return accepted;
}

static void stores_versions_and_suites_are_read(void **state)
{
    (void)state;
    assert_true(accepts("ssl.cipher.suites", "TLS_AES_128_GCM_SHA256, TLS_AES_256_GCM_SHA384"));
    assert_false(accepts("ssl.cipher.suites", "TLS_ECDHE_ECDSA_WITH_AES_128_GCM_SHA256"));
    assert_false(accepts("ssl.truststore.password", "other"));
}

int main(void)
{
    const struct CMUnitTest tests[] = {cmocka_unit_test(stores_versions_and_suites_are_read)};

    return cmocka_run_group_tests(tests, NULL, NULL);
}

/* From a server's file to the OAUTHBEARER rules of its listeners. Nothing is loaded: no key source is started. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

#include "common/config/controller_config.h"
#include "common/config/node_config.h"
#include "common/config/oauth_config.h"
#include "common/oauth/bearer.h"
#include "common/security/credentials.h"
#include "tests/unit/config/support.h"

#include <stdio.h>

#define SECURITY "org.apache.kafka.common.security."
#define COMMON                                                                                     \
    "node.id=1\ncontroller.quorum.voters=1@localhost:9093\nlisteners=A://:1,B://:2,C://:3\n"       \
    "listener.security.protocol.map=A:SASL_PLAINTEXT,B:SASL_PLAINTEXT,C:SASL_PLAINTEXT,CONTROLLER:SASL_PLAINTEXT\n" \
    "listener.name.controller.sasl.jaas.config=" SECURITY "scram.ScramLoginModule required username=m password=p;\n" \
    "listener.name.b.sasl.enabled.mechanisms=OAUTHBEARER\nlistener.name.c.sasl.enabled.mechanisms=oauthbearer\n"
#define URL "sasl.oauthbearer.jwks.endpoint.url="
#define EXPECTED "sasl.oauthbearer.expected.issuer=idp\nsasl.oauthbearer.expected.audience=x,y\n"
#define COMPLETE URL "file:/keys.json\n" EXPECTED

static struct config_problem problem;

static struct config *config_of(const char *lines)
{
    struct one_file_disk disk;
    struct config *config;
    char file[2048];

    snprintf(file, sizeof(file), COMMON "%s", lines);
    one_file_disk_init(&disk, "f", file);
    return config_read(node_config_schema(), &(struct config_inputs){.disk = &disk.disk, .path = "f"}, &config,
                       &problem) == STATUS_OK ? config : NULL;
}

static void kafka_keys_apply_by_listener(void **state)
{
    static const uint8_t secret[SASL_SECRET_SIZE] = {0};
    struct config *config = config_of(
        COMPLETE "listener.name.b.oauthbearer.sasl.oauthbearer.expected.issuer=other\n"
                 "listener.name.b.sasl.oauthbearer.clock.skew.seconds=5\n"
                 "listener.name.b.oauthbearer.sasl.server.callback.handler.class=" SECURITY
                 "oauthbearer.OAuthBearerValidatorCallbackHandler\n"
                 "listener.name.b.oauthbearer.sasl.jaas.config=" SECURITY
                 "oauthbearer.OAuthBearerLoginModule required unsecuredLoginStringClaim_sub=\"unused\";\n");
    struct credentials *credentials;
    const struct sasl_rules *const *rules;

    (void)state;
    assert_non_null(config);
    credentials = credentials_create(config, secret);
    rules = credentials_rules(credentials);
    assert_false(rules[0]->offered[SASL_OAUTHBEARER]);
    assert_string_equal(rules[1]->bearer->jwt.issuer.data, "other");
    assert_int_equal(rules[1]->bearer->jwt.skew_ms, 5000);
    assert_string_equal(rules[2]->bearer->jwt.issuer.data, "idp");
    assert_int_equal(rules[2]->bearer->jwt.skew_ms, 30000);
    assert_int_equal(rules[2]->bearer->jwt.audience_count, 2);
    assert_ptr_equal(rules[1]->bearer->keys, rules[2]->bearer->keys);
    /* The user for the controllers is reserved although none of the node's listeners knows it. */
    assert_true(membership_names(&rules[1]->bearer->members[rules[1]->bearer->member_count - 1], STRING("m")));
    credentials_destroy(credentials);
    config_destroy(config);
}

static void the_module_may_stand_among_those_of_other_mechanisms(void **state)
{
    struct config *config = config_of(COMPLETE "listener.name.b.sasl.jaas.config=" SECURITY
                                      "scram.ScramLoginModule required; " SECURITY
                                      "oauthbearer.OAuthBearerLoginModule required ssl.truststore.location=\"/ca\";\n");
    struct oauth_settings settings;
    struct config_problem why;
    struct arena arena;

    (void)state;
    assert_non_null(config);
    arena_init(&arena, SIZE_MAX / 2);
    assert_int_equal(oauth_config_read(config, STRING("B"), &arena, &settings, &why), STATUS_OK);
    assert_string_equal(settings.keys.authorities, "/ca");
    arena_deinit(&arena);
    config_destroy(config);
}

static void only_an_explicitly_empty_prefix_shares_names(void **state)
{
    static const uint8_t secret[SASL_SECRET_SIZE] = {0};
    struct config *config = config_of(COMPLETE "listener.name.c.sasl.oauthbearer.user.prefix=\n"
                                      "listener.name.c.plain.sasl.jaas.config=" SECURITY
                                      "plain.PlainLoginModule required user_ana=\"p\";\n");

    (void)state;
    assert_non_null(config);
    struct credentials *credentials = credentials_create(config, secret);
    const struct sasl_rules *const *rules = credentials_rules(credentials);

    assert_false(rules[1]->bearer->shares_names);
    assert_true(rules[2]->bearer->shares_names);
    /* A listener knows the PLAIN users of those after it. */
    assert_int_equal(rules[1]->bearer->plain_count, 3);
    assert_non_null(jaas_find(rules[1]->bearer->plain[2], STRING("ana")));
    credentials_destroy(credentials);
    config_destroy(config);
}

static void incomplete_or_unsafe_settings_are_refused(void **state)
{
    static const char *const rows[][2] = {
        {EXPECTED, "jwks.endpoint.url (listener B): required"},
        {URL "file:///keys.json\n", "expected.issuer (listener B): required"},
        {URL "file:/keys.json\nsasl.oauthbearer.allow.unverified.issuer=true\n", "expected.audience (listener B)"},
        {EXPECTED URL "ftp://127.0.0.1/keys\n", "expected https://"},
        {EXPECTED URL "file:keys.json\n", "expected https://"},
        {EXPECTED URL "https://user:password@127.0.0.1/keys\n", "without credentials"},
        {COMPLETE "sasl.mechanism.inter.broker.protocol=OAUTHBEARER\n", "sasl.mechanism.inter.broker.protocol"},
        {COMPLETE "sasl.server.callback.handler.class=com.example.Handler\n", "callback.handler.class"},
        {COMPLETE "sasl.oauthbearer.token.endpoint.url=file:/token\n", "only validate"},
        {COMPLETE "sasl.oauthbearer.user.prefix=a;b\n", "at most 64 letters"},
        {EXPECTED URL "http://127.0.0.1/keys\nsasl.oauthbearer.jwks.endpoint.token.file=/token\n", "must be https"},
        {COMPLETE "oauthbearer.sasl.jaas.config=x\n", "must begin with"},
    };

    (void)state;
    for (size_t i = 0; i < ARRAY_COUNT(rows); i++) {
        if (config_of(rows[i][0]) != NULL || strstr(problem.text, rows[i][1]) == NULL) {
            fail_msg("row %zu: %s", i, problem.text);
        }
    }
}

/* The issuer whose tokens a controller's HTTP listener accepts: "none", or the problem of the file. */
static void expect_http_issuer(const char *lines, const char *expected)
{
    static const uint8_t secret[SASL_SECRET_SIZE] = {0};
    struct one_file_disk disk;
    struct config *config;
    char file[2048];

    snprintf(file, sizeof(file), "node.id=1\ncontroller.quorum.voters=1@localhost:9093\n%s", lines);
    one_file_disk_init(&disk, "f", file);
    if (config_read(controller_config_schema(), &(struct config_inputs){.disk = &disk.disk, .path = "f"}, &config,
                    &problem) != STATUS_OK) {
        assert_string_equal(problem.text, expected);
        return;
    }
    struct credentials *credentials = credentials_create(config, secret);
    const struct bearer_rules *rules = credentials_http_bearer(credentials);

    assert_string_equal(rules != NULL ? rules->jwt.issuer.data : "none", expected);
    credentials_destroy(credentials);
    config_destroy(config);
}

#define HTTP_MECHANISMS "listener.name.http.sasl.enabled.mechanisms="
#define OFFERED "sasl.enabled.mechanisms=SCRAM-SHA-512,OAUTHBEARER\n"
#define SASL_CONTROLLER                                                                                                \
    "listener.security.protocol.map=CONTROLLER:SASL_PLAINTEXT\n"                                                       \
    "sasl.jaas.config=" SECURITY "scram.ScramLoginModule required username=m password=p;\n"

static void the_http_listener_follows_the_controllers_unless_it_is_set(void **state)
{
    (void)state;
    expect_http_issuer(COMPLETE OFFERED SASL_CONTROLLER, "idp");
    expect_http_issuer(COMPLETE SASL_CONTROLLER, "none");
    expect_http_issuer(OFFERED, "none"); /* without a SASL listener the key has never had an effect */
    expect_http_issuer(COMPLETE OFFERED SASL_CONTROLLER HTTP_MECHANISMS "PLAIN\n", "none");
    expect_http_issuer(COMPLETE HTTP_MECHANISMS "OAUTHBEARER\n"
                       "listener.name.http.sasl.oauthbearer.expected.issuer=web\n", "web");
    expect_http_issuer(HTTP_MECHANISMS "OAUTHBEARER\n",
                       "sasl.oauthbearer.jwks.endpoint.url (listener HTTP): required for OAUTHBEARER");
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(kafka_keys_apply_by_listener),
        cmocka_unit_test(the_module_may_stand_among_those_of_other_mechanisms),
        cmocka_unit_test(only_an_explicitly_empty_prefix_shares_names),
        cmocka_unit_test(incomplete_or_unsafe_settings_are_refused),
        cmocka_unit_test(the_http_listener_follows_the_controllers_unless_it_is_set),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}

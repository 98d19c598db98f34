/* Files that were written for Kafka mean the same here, and one reading reports all their problems. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

#include "common/base/buffer.h"
#include "common/config/controller_config.h"
#include "common/config/node_config.h"
#include "common/config/tls_config.h"
#include "common/security/keystore.h"
#include "tests/support/memory_disk.h"

#include <stdio.h>

#define VOTERS "controller.quorum.voters=1@localhost:9093\n"
#define NODE "node.id=1\n" VOTERS
#define ALL_TLS "listener.security.protocol.map=SSL:SSL,CONTROLLER:SSL\n"

struct fixture {
    struct memory_disk disk;
    struct config_inputs inputs;
    struct config *config;
    struct buffer problems; /* one per line */
    size_t problem_count;
    struct arena arena;
};

static void collect(void *context, const char *problem)
{
    struct fixture *fixture = context;

    buffer_append_format(&fixture->problems, "%s\n", problem);
    fixture->problem_count++;
}

static int setup(void **state)
{
    static struct fixture fixture;

    fixture = (struct fixture){
        .inputs = {.disk = &fixture.disk.disk, .path = "f", .report = collect, .context = &fixture}};
    memory_disk_init(&fixture.disk, 1);
    arena_init(&fixture.arena, SIZE_MAX / 2);
    *state = &fixture;
    return 0;
}

static int teardown(void **state)
{
    struct fixture *fixture = *state;

    config_destroy(fixture->config);
    buffer_deinit(&fixture->problems);
    arena_deinit(&fixture->arena);
    memory_disk_deinit(&fixture->disk);
    return 0;
}

static void put(struct fixture *fixture, const char *path, struct bytes data)
{
    struct file *file;

    assert_int_equal(disk_open(&fixture->disk.disk, path, FILE_WRITE | FILE_CREATE | FILE_TRUNCATE, &file), STATUS_OK);
    assert_int_equal(file_write(file, 0, &data, 1), STATUS_OK);
    file_unref(file);
}

/* Copies one of the stores of tests/unit/tls to the disk. */
static void put_store(struct fixture *fixture, const char *name)
{
    FILE *file = fopen(arena_format(&fixture->arena, MILLRACE_SOURCE "/tests/unit/tls/stores/%s", name).data, "rb");
    uint8_t data[8192];

    assert_non_null(file);
    put(fixture, name, bytes_of(data, fread(data, 1, sizeof(data), file)));
    assert_int_equal(fclose(file), 0);
}

/* `expected`: a part of each problem, in their order, then NULL. */
static void assert_problems(struct fixture *fixture, const struct config_schema *schema, const char *file,
                            const char *const *expected)
{
    struct config_problem first;
    enum status status;
    const char *rest;
    size_t count = 0;

    put(fixture, "f", bytes_of_string(string_of(file)));
    config_destroy(fixture->config);
    buffer_clear(&fixture->problems);
    fixture->problem_count = 0;
    status = config_read(schema, &fixture->inputs, &fixture->config, &first);
    buffer_append(&fixture->problems, "", 1);
    rest = (const char *)fixture->problems.data;
    for (; expected[count] != NULL && rest != NULL; count++) {
        rest = strstr(rest, expected[count]);
    }
    if (rest == NULL || count != fixture->problem_count) {
        fail_msg("%s", (const char *)fixture->problems.data);
    }
    assert_int_equal(status == STATUS_OK, count == 0);
    assert_true(count == 0 || strstr(first.text, expected[0]) != NULL);
}

#define ASSERT_NODE(file, ...) assert_problems(fixture, node_config_schema(), file, (const char *[]){__VA_ARGS__})
#define ASSERT_CONTROLLER(file, ...)                                                                                   \
    assert_problems(fixture, controller_config_schema(), file, (const char *[]){__VA_ARGS__})

static void listener_names_have_any_case_and_hyphens(void **state)
{
    struct fixture *fixture = *state;
    const struct config_listener *listeners;
    size_t count;

    ASSERT_NODE(NODE "listeners=Tls-1://0.0.0.0:9091\nadvertised.listeners=tls-1://:19091\n"
                     "listener.security.protocol.map=TLS-1 : ssl,quorum:ssl\n"
                     "inter.broker.listener.name=tls-1\ncontroller.listener.names=Quorum\n",
                NULL);
    listeners = server_config_advertised(fixture->config, &fixture->arena, &count);
    assert_string_equal(listeners[0].name.data, "TLS-1");
    assert_int_equal(listeners[0].protocol, SECURITY_SSL);
    assert_int_equal(listeners[0].address.host.size, 0);
    assert_int_equal(listeners[0].address.port, 19091);
    assert_string_equal(node_config_inter_broker(fixture->config).data, "TLS-1");
    assert_string_equal(server_config_controller_listener(fixture->config).data, "QUORUM");
    ASSERT_NODE(NODE "listeners=a://:1,A://:2\n", "two listeners are named A", NULL);
}

static void lines_that_ask_for_nothing_missing_are_accepted(void **state)
{
    struct fixture *fixture = *state;

    ASSERT_NODE(VOTERS "broker.id=7\nssl.endpoint.identification.algorithm=HTTPS\nssl.keystore.type=pkcs12\n"
                       "ssl.enabled.protocols=TLSv1.2,TLSv1.1,TLSv1\nsecurity.inter.broker.protocol=plaintext\n"
                       "authorizer.class.name=\nallow.everyone.if.no.acl.found=true\nsecurity.protocol=SSL\n"
                       "listener.name.a.ssl.secure.random.implementation=SHA1PRNG\ninter.broker.protocol.version=3.7\n",
                NULL);
    assert_int_equal(config_int32(fixture->config, "node.id"), 7);
    assert_string_equal(config_string(fixture->config, "ssl.endpoint.identification.algorithm"), "https");
    ASSERT_NODE(NODE "allow.everyone.if.no.acl.found=false\nlistener.name.a.ssl.engine.factory.class=x\n",
                "line 4: ssl.engine.factory.class", NULL);
    ASSERT_NODE(NODE "ssl.principal.mapping.rules=DEFAULT,RULE:x\n", "ssl.principal.mapping.rules: rule 2", NULL);
}

static void the_environment_has_keys_of_single_listeners(void **state)
{
    char *environment[] = {"MILLRACE_LISTENER_NAME_IN___1_SSL_CLIENT_AUTH=required",
                           "MILLRACE_LISTENER_NAME_SASL_SSL_PLAIN_SASL_JAAS_CONFIG=text",
                           "MILLRACE_LISTENER_NAME_A__B_SSL_KEY_PASSWORD=secret", "MILLRACE_LISTENER_NAME_A_NODE_ID=2",
                           NULL};
    struct fixture *fixture = *state;

    fixture->inputs.environment = environment;
    ASSERT_NODE(NODE, NULL);
    assert_true(string_is(config_of_listener(fixture->config, STRING("IN-1"), "ssl.client.auth")->value.text,
                          "required"));
    assert_false(config_of_listener(fixture->config, STRING("SASL_SSL"), "plain.sasl.jaas.config")->value.null);
    assert_false(config_of_listener(fixture->config, STRING("A_B"), "ssl.key.password")->value.null);
    assert_int_equal(config_warning_count(fixture->config), 1);
}

static void client_auth_applies_beside_sasl_only_by_the_listeners_own_key(void **state)
{
    static const enum tls_client_auth expected[] = {TLS_CLIENT_AUTH_REQUIRED, TLS_CLIENT_AUTH_NONE,
                                                    TLS_CLIENT_AUTH_REQUESTED};
    struct fixture *fixture = *state;
    const struct config_listener *listeners;
    size_t count;

    ASSERT_NODE(NODE "listeners=A://:1,B://:2,C://:3\nssl.client.auth=required\n"
                     "listener.name.c.ssl.client.auth=requested\n"
                     "listener.security.protocol.map=A:SSL,B:SASL_SSL,C:SASL_SSL,CONTROLLER:SSL\n",
                NULL);
    listeners = server_config_listeners(fixture->config, &fixture->arena, &count);
    for (size_t i = 0; i < ARRAY_COUNT(expected); i++) {
        assert_int_equal(tls_config_client_auth(fixture->config, &listeners[i]), expected[i]);
    }
}

static void the_registry_takes_certificates_only_by_the_http_listeners_own_key(void **state)
{
#define REGISTRY                                                                                                       \
    NODE "schema.registry.listener=https://:8081\nssl.keystore.location=k\nssl.client.auth=required\n"
#define OWN_KEY "listener.name.http.ssl.client.auth="
    static const struct {
        const char *file;
        bool takes;
    } cases[] = {{REGISTRY, false},
                 {REGISTRY OWN_KEY "none\n", false},
                 {REGISTRY OWN_KEY "requested\n", true},
                 {NODE "schema.registry.listener=http://:8081\n" OWN_KEY "requested\n", false}};
    struct fixture *fixture = *state;

    for (size_t i = 0; i < ARRAY_COUNT(cases); i++) {
        ASSERT_NODE(cases[i].file, NULL);
        assert_int_equal(tls_config_registry_logins(fixture->config, &fixture->arena) != NULL, cases[i].takes);
    }
    ASSERT_NODE(REGISTRY OWN_KEY "required\n", "HTTPS cannot require certificates", NULL);
    ASSERT_NODE(REGISTRY OWN_KEY "requested\nlistener.name.http.ssl.principal.mapping.rules=RULE:(\n",
                "(listener HTTP)", NULL);
}

static void all_problems_are_reported_without_their_consequences(void **state)
{
    const char *settings[] = {"num.loops"};
    struct fixture *fixture = *state;

    ASSERT_CONTROLLER("node.id=x\ncontroller.quorum.voters=x\nlisteners=x\nadvertised.listeners=A://a:1\n",
                      "line 1: node.id", "line 2: controller.quorum.voters", "line 3: listeners", NULL);
    ASSERT_CONTROLLER("listeners=CONTROLLER://:1\nlistener.security.protocol.map=A:SSL\n", "node.id is required",
                      "CONTROLLER has no security protocol", "controller.quorum.voters is required", NULL);
    fixture->inputs.settings = settings;
    fixture->inputs.setting_count = 1;
    ASSERT_NODE(NODE "nonsense=1\nnum.partitions=0\nlisteners=A://:1,B://:2\ncluster.id=x\nlog.dirs=/a,/a\n",
                "--set", "line 3: unknown key", "line 4: num.partitions", "A has no security protocol",
                "B has no security protocol", "cluster.id", "log.dirs", NULL);
}

static void a_check_opens_the_key_files(void **state)
{
#define STORES NODE ALL_TLS "listeners=SSL://:1\nssl.keystore.location=keys.p12\nssl.truststore.location=trust.jks\n"
    struct fixture *fixture = *state;

    ASSERT_NODE(STORES, NULL);
    fixture->inputs.open_keys = true;
    ASSERT_NODE(STORES "nonsense=1\nssl.cipher.suites=TLS_NONE\n", "unknown key", "keys.p12: not found",
                "trust.jks: not found", "TLS_NONE", NULL);
    put_store(fixture, "keys.p12");
    put_store(fixture, "trust.jks");
    ASSERT_NODE(STORES "ssl.truststore.password=other\n", "set ssl.keystore.password",
                "ssl.truststore.password is wrong", NULL);
    ASSERT_NODE(STORES "ssl.keystore.password=store-secret\nssl.truststore.password=store-secret\n", NULL);
}

static void members_that_call_controllers_need_a_client_certificate(void **state)
{
#define SERVER_ONLY "node.id=1\nssl.keystore.location=server-only.p12\nssl.keystore.password=store-secret\n"
    struct fixture *fixture = *state;

    fixture->inputs.open_keys = true;
    put_store(fixture, "server-only.p12");
    ASSERT_NODE(SERVER_ONLY VOTERS ALL_TLS "listeners=SSL://:1\n", "not valid for client authentication", NULL);
    ASSERT_CONTROLLER(SERVER_ONLY ALL_TLS "controller.quorum.voters=1@a:1,2@b:1\n", "clientAuth", NULL);
    ASSERT_CONTROLLER(SERVER_ONLY ALL_TLS VOTERS, NULL);
    ASSERT_NODE(SERVER_ONLY VOTERS "listeners=SSL://:1\nlistener.security.protocol.map=SSL:SSL,CONTROLLER:SASL_SSL\n"
                                   "sasl.jaas.config=org.apache.kafka.common.security.scram.ScramLoginModule required "
                                   "username=a password=b;\n",
                NULL);
}

static void a_node_without_a_certificate_cannot_call_controllers_by_ssl(void **state)
{
#define NO_KEYSTORE NODE "listeners=PLAINTEXT://:1\nlistener.security.protocol.map=PLAINTEXT:PLAINTEXT,CONTROLLER:SSL\n"
    struct fixture *fixture = *state;

    fixture->inputs.open_keys = true;
    ASSERT_NODE(NO_KEYSTORE, "ssl.keystore.location is required", NULL);
    ASSERT_NODE(NO_KEYSTORE "super.users=User:ANONYMOUS\n", NULL);
}

int main(void)
{
#define TEST(name) cmocka_unit_test_setup_teardown(name, setup, teardown)
    const struct CMUnitTest tests[] = {
        TEST(listener_names_have_any_case_and_hyphens),
        TEST(lines_that_ask_for_nothing_missing_are_accepted),
        TEST(the_environment_has_keys_of_single_listeners),
        TEST(client_auth_applies_beside_sasl_only_by_the_listeners_own_key),
        TEST(the_registry_takes_certificates_only_by_the_http_listeners_own_key),
        TEST(all_problems_are_reported_without_their_consequences),
        TEST(a_check_opens_the_key_files),
        TEST(members_that_call_controllers_need_a_client_certificate),
        TEST(a_node_without_a_certificate_cannot_call_controllers_by_ssl),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}

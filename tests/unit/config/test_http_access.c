/* From a server's listeners to what protects its HTTP listener. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

#include <stdio.h>

#include "common/config/controller_config.h"
#include "common/config/http_access.h"
#include "common/config/node_config.h"
#include "tests/unit/config/support.h"

#define EXPOSED "http.host=0.0.0.0\n"
#define KEY "ssl.keystore.location=/server.pem\n"
#define JAAS \
    "sasl.jaas.config=org.apache.kafka.common.security.scram.ScramLoginModule required username=m password=p;\n"
#define NODE(a, b)                                                                                                     \
    "listeners=A://:9092,B://:9094\nlistener.security.protocol.map=CONTROLLER:PLAINTEXT,A:" a ",B:" b "\n" JAAS
#define CONTROLLER(protocol) "listeners=CONTROLLER://:9093\nlistener.security.protocol.map=CONTROLLER:" protocol "\n"

struct row {
    const char *lines;
    bool basic;
    bool tls;
    bool apis_need_login;
    const char *tls_listener;
};

static void check_row(const struct config_schema *schema, const struct row *row)
{
    struct one_file_disk disk;
    struct config_problem problem;
    struct config *config;
    struct arena arena;
    char file[1024];

    (void)snprintf(file, sizeof(file), "node.id=1\ncontroller.quorum.voters=1@localhost:9093\n%s", row->lines);
    one_file_disk_init(&disk, "f", file);
    if (config_read(schema, &(struct config_inputs){.disk = &disk.disk, .path = "f"}, &config, &problem) != STATUS_OK) {
        fail_msg("%s", problem.text);
    }
    arena_init(&arena, SIZE_MAX / 2);
    if (http_access_is_basic(config) != row->basic || config_boolean(config, "http.ssl.enable") != row->tls ||
        http_access_apis_need_login(config, &arena) != row->apis_need_login ||
        !string_is(http_access_tls_listener(config, &arena), row->tls_listener)) {
        fail_msg("%s", row->lines);
    }
    arena_deinit(&arena);
    config_destroy(config);
}

static void a_node_follows_its_listeners(void **state)
{
    static const struct row rows[] = {
        {EXPOSED NODE("PLAINTEXT", "PLAINTEXT"), false, false, false, "HTTP"},
        {EXPOSED NODE("PLAINTEXT", "SASL_PLAINTEXT"), true, false, true, "HTTP"},
        {EXPOSED KEY NODE("PLAINTEXT", "SASL_SSL"), true, true, true, "HTTP"},
        {"http.host=\n" KEY NODE("SASL_SSL", "SASL_SSL"), true, true, true, "HTTP"},
        {EXPOSED KEY NODE("SSL", "SSL"), false, true, false, "HTTP"},
        {EXPOSED KEY NODE("SSL", "SSL") "listener.name.b.ssl.client.auth=required\n", true, true, true, "HTTP"},
        {EXPOSED NODE("PLAINTEXT", "SASL_SSL") "listener.name.b." KEY, true, true, true, "B"},
        {KEY NODE("SASL_SSL", "SASL_SSL"), false, false, true, "HTTP"},
        {EXPOSED KEY NODE("SASL_SSL", "SASL_SSL") "http.authentication=none\n", false, true, true, "HTTP"},
        {EXPOSED KEY NODE("SASL_SSL", "SASL_SSL") "http.ssl.enable=false\n", true, false, true, "HTTP"},
        {NODE("PLAINTEXT", "PLAINTEXT") "http.authentication=basic\n", true, false, true, "HTTP"},
    };

    (void)state;
    for (size_t i = 0; i < ARRAY_COUNT(rows); i++) {
        check_row(node_config_schema(), &rows[i]);
    }
}

static void a_controller_follows_its_listener(void **state)
{
    static const struct row rows[] = {
        {EXPOSED CONTROLLER("PLAINTEXT"), false, false, false, "HTTP"},
        {EXPOSED KEY CONTROLLER("SSL"), true, true, true, "HTTP"},
        {EXPOSED JAAS CONTROLLER("SASL_PLAINTEXT"), true, false, true, "HTTP"},
    };

    (void)state;
    for (size_t i = 0; i < ARRAY_COUNT(rows); i++) {
        check_row(controller_config_schema(), &rows[i]);
    }
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(a_node_follows_its_listeners),
        cmocka_unit_test(a_controller_follows_its_listener),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}

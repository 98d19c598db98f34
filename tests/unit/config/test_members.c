/* From a server's configuration to the role of a principal on each of its listeners. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

#include <stdio.h>

#include "common/config/controller_config.h"
#include "common/config/members.h"
#include "common/config/node_config.h"
#include "common/security/credentials.h"
#include "tests/unit/config/support.h"

#define COMMON "node.id=1\ncontroller.quorum.voters=1@localhost:9093\nssl.keystore.location=/server.pem\n"
#define JAAS \
    "sasl.jaas.config=org.apache.kafka.common.security.scram.ScramLoginModule required username=m password=p;\n"
#define MAP "listener.security.protocol.map="
#define TLS_CONTROLLER "listeners=CONTROLLER://:9093\n" MAP "CONTROLLER:SSL\n"
#define TLS_NODE "listeners=SSL://:9092\n" MAP "SSL:SSL,CONTROLLER:SSL\n"
#define TWO_LISTENERS "listeners=IN://:9092,OUT://:9094\n" MAP "IN:SASL_SSL,OUT:PLAINTEXT,CONTROLLER:SASL_SSL\n" JAAS
#define ANONYMOUS "User:ANONYMOUS"

static const uint8_t secret[SASL_SECRET_SIZE] = "of the test";

struct row {
    const char *file;
    size_t listener;
    const char *principal;
    bool server_certificate;
    enum caller_role role;
};

static struct config *config_of(const struct config_schema *schema, const char *lines)
{
    struct one_file_disk disk;
    struct config_problem problem;
    struct config *config;
    char file[1024];

    snprintf(file, sizeof(file), COMMON "%s", lines);
    one_file_disk_init(&disk, "f", file);
    if (config_read(schema, &(struct config_inputs){.disk = &disk.disk, .path = "f"}, &config, &problem) != STATUS_OK) {
        fail_msg("%s", problem.text);
    }
    return config;
}

static void check_rows(const struct config_schema *schema, const struct row *rows, size_t count)
{
    for (size_t i = 0; i < count; i++) {
        struct config *config = config_of(schema, rows[i].file);
        struct credentials *logins = credentials_create(config, secret);
        const enum caller_role role = membership_decide(&credentials_members(logins)[rows[i].listener],
                                                        string_of(rows[i].principal), rows[i].server_certificate);

        credentials_destroy(logins);
        config_destroy(config);
        if (role != rows[i].role) {
            fail_msg("row %zu: role %d, expected %d", i, (int)role, (int)rows[i].role);
        }
    }
}

static void roles_on_a_controller(void **state)
{
    static const struct row rows[] = {
        {"listeners=CONTROLLER://:9093\n", 0, ANONYMOUS, false, CALLER_PRESUMED_MEMBER},
        {TLS_CONTROLLER, 0, ANONYMOUS, false, CALLER_UNAUTHENTICATED},
        {TLS_CONTROLLER, 0, "User:CN=n1", false, CALLER_PRESUMED_MEMBER},
        {TLS_CONTROLLER, 0, "User:CN=c2", true, CALLER_MEMBER},
        {TLS_CONTROLLER "super.users=User:admin\n", 0, "User:CN=n1", false, CALLER_PRESUMED_MEMBER},
        {TLS_CONTROLLER "super.users=User:CN=n2; User:CN=n1\n", 0, "User:CN=n1", false, CALLER_MEMBER},
        {TLS_CONTROLLER "super.users=User:CN=n1\n", 0, "User:CN=n1,O=x", false, CALLER_CLIENT},
        {TLS_CONTROLLER "super.users=User:SAN=DNS:n1\n", 0, "User:SAN=DNS:app", false, CALLER_CLIENT},
        {TLS_CONTROLLER "super.users=User:ANONYMOUS\n", 0, ANONYMOUS, false, CALLER_PRESUMED_MEMBER},
    };

    (void)state;
    check_rows(controller_config_schema(), rows, ARRAY_COUNT(rows));
}

static void roles_on_a_node(void **state)
{
    static const struct row rows[] = {
        {TWO_LISTENERS, 0, "User:m", false, CALLER_MEMBER},
        {TWO_LISTENERS, 0, "User:alice", false, CALLER_CLIENT},
        {TWO_LISTENERS "super.users=User:alice\n", 0, "User:alice", false, CALLER_MEMBER},
        {TWO_LISTENERS "super.users=User:ANONYMOUS\n", 0, ANONYMOUS, false, CALLER_CLIENT},
        {TWO_LISTENERS, 1, ANONYMOUS, false, CALLER_PRESUMED_MEMBER},
        {TWO_LISTENERS "inter.broker.listener.name=IN\n", 1, ANONYMOUS, false, CALLER_CLIENT},
        {TLS_NODE, 0, ANONYMOUS, false, CALLER_PRESUMED_MEMBER},
        {TLS_NODE "ssl.client.auth=requested\n", 0, ANONYMOUS, false, CALLER_CLIENT},
        {TLS_NODE "ssl.client.auth=required\n", 0, "User:CN=n2", false, CALLER_PRESUMED_MEMBER},
        {TLS_NODE "ssl.client.auth=required\nsuper.users=User:CN=n2\n", 0, "User:CN=app", false, CALLER_CLIENT},
    };

    (void)state;
    check_rows(node_config_schema(), rows, ARRAY_COUNT(rows));
}

static size_t count_notices(const struct config_schema *schema, const char *lines)
{
    struct config *config = config_of(schema, lines);
    struct arena arena;
    size_t count = 0;

    arena_init(&arena, 1 << 20);
    for (const char **notice = members_notices(config, &arena); *notice != NULL; notice++) {
        count++;
    }
    arena_deinit(&arena);
    config_destroy(config);
    return count;
}

static void every_presumption_beyond_loopback_is_reported(void **state)
{
    (void)state;
    assert_int_equal(count_notices(node_config_schema(), ""), 0);
    assert_int_equal(count_notices(node_config_schema(), TLS_NODE), 2);
    assert_int_equal(count_notices(node_config_schema(), TWO_LISTENERS), 1);
    assert_int_equal(count_notices(node_config_schema(), TWO_LISTENERS "inter.broker.listener.name=IN\n"), 0);
    assert_int_equal(count_notices(controller_config_schema(), TLS_CONTROLLER), 1);
    assert_int_equal(count_notices(controller_config_schema(), TLS_CONTROLLER "super.users=User:CN=n1\n"), 0);
    assert_true(members_listener_is_local(&(struct config_listener){.address.host = STRING("127.0.0.1")}));
    assert_false(members_listener_is_local(&(struct config_listener){.address.host = STRING("127.example.org")}));
    assert_false(members_listener_is_local(&(struct config_listener){.address.host = STRING("")}));
}

/* Every name has the credential of `context`. */
static bool find_stored(const void *context, enum sasl_mechanism mechanism, struct string name,
                        struct scram_credential *credential)
{
    (void)name;
    *credential = ((const struct sasl_member *)context)->credentials[mechanism];
    return true;
}

static enum sasl_result try_plain(const struct sasl_users *users, struct string message)
{
    struct sasl_server server;
    struct bytes response;
    enum sasl_result result;

    sasl_server_init(&server, SASL_PLAIN, (uint64_t[2]){1, 2});
    result = sasl_server_step(&server, users, bytes_of_string(message), &response);
    sasl_server_deinit(&server);
    return result;
}

static void a_stored_credential_does_not_authenticate_the_member(void **state)
{
    struct sasl_member member = {.name = STRING("m"), .password = STRING("configured")};
    struct sasl_member stored = {.name = STRING("any"), .password = STRING("stored")};
    const struct sasl_users users = {.find = find_stored, .context = &stored, .member = &member, .secret = secret};

    (void)state;
    sasl_member_prepare(&member, secret);
    sasl_member_prepare(&stored, secret);
    assert_int_equal(try_plain(&users, STRING("\0user\0stored")), SASL_DONE);
    assert_int_equal(try_plain(&users, STRING("\0m\0configured")), SASL_DONE);
    assert_int_equal(try_plain(&users, STRING("\0m\0stored")), SASL_REFUSED);
    member.alternate = STRING("next");
    assert_int_equal(try_plain(&users, STRING("\0m\0next")), SASL_DONE);
    assert_int_equal(try_plain(&users, STRING("\0user\0next")), SASL_REFUSED);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(roles_on_a_controller),
        cmocka_unit_test(roles_on_a_node),
        cmocka_unit_test(every_presumption_beyond_loopback_is_reported),
        cmocka_unit_test(a_stored_credential_does_not_authenticate_the_member),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}

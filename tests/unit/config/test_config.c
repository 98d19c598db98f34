/* Whole configurations of both programs: order of sources, refusals, warnings, rules between keys. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

#include "common/base/buffer.h"
#include "common/config/controller_config.h"
#include "common/config/node_config.h"
#include "common/env/env.h"
#include "common/security/credentials.h"
#include "tests/unit/config/support.h"

#include <stdio.h>
#include <stdlib.h>

#define NODE_FILE "node.id=1\ncontroller.quorum.voters=1@localhost:9093\n"

struct fixture {
    struct one_file_disk disk;
    struct config_inputs inputs;
    struct config *config;
    struct config_problem problem;
    struct arena arena;
};

static int setup(void **state)
{
    struct fixture *fixture = calloc(1, sizeof(*fixture));

    arena_init(&fixture->arena, 16 * 1024 * 1024);
    *state = fixture;
    return 0;
}

static int teardown(void **state)
{
    struct fixture *fixture = *state;

    config_destroy(fixture->config);
    arena_deinit(&fixture->arena);
    free(fixture);
    return 0;
}

static enum status read_config(struct fixture *fixture, const struct config_schema *schema, const char *file)
{
    one_file_disk_init(&fixture->disk, "f.properties", file);
    fixture->inputs.disk = &fixture->disk.disk;
    fixture->inputs.path = "f.properties";
    config_destroy(fixture->config);
    return config_read(schema, &fixture->inputs, &fixture->config, &fixture->problem);
}

static void assert_node(struct fixture *fixture, const char *file)
{
    if (read_config(fixture, node_config_schema(), file) != STATUS_OK) {
        fail_msg("%s", fixture->problem.text);
    }
}

static void assert_node_refused(struct fixture *fixture, const char *line, const char *problem)
{
    char file[1024];

    snprintf(file, sizeof(file), NODE_FILE "%s\n", line);
    assert_int_equal(read_config(fixture, node_config_schema(), file), STATUS_INVALID);
    assert_null(fixture->config);
    assert_string_equal(fixture->problem.text, problem);
}

static void assert_controller_refused(struct fixture *fixture, const char *file, const char *problem)
{
    assert_int_equal(read_config(fixture, controller_config_schema(), file), STATUS_INVALID);
    assert_string_equal(fixture->problem.text, problem);
}

static void defaults_are_kafkas(void **state)
{
    struct fixture *fixture = *state;
    size_t count;

    assert_node(fixture, NODE_FILE);
    assert_int_equal(config_int32(fixture->config, "node.id"), 1);
    assert_int_equal(config_int32(fixture->config, "log.segment.bytes"), 1 << 30);
    assert_int_equal(config_int32(fixture->config, "message.max.bytes"), 1048588);
    assert_true(config_boolean(fixture->config, "auto.create.topics.enable"));
    assert_true(config_int64(fixture->config, "log.flush.interval.messages") == INT64_MAX);
    assert_true(config_is_null(fixture->config, "log.flush.interval.ms"));
    assert_null(config_string(fixture->config, "broker.rack"));
    assert_false(config_is_given(fixture->config, "log.segment.bytes"));
    assert_true(config_is_given(fixture->config, "node.id"));
    assert_string_equal(config_list(fixture->config, "listeners", &count)[0].data, "PLAINTEXT://localhost:9092");
    assert_int_equal(count, 1);
    assert_string_equal(node_config_log_dirs(fixture->config, &count)[0].data, "/var/lib/millrace/node");
    assert_int_equal(config_warning_count(fixture->config), 0);
}

static void a_flag_beats_the_environment_which_beats_the_file(void **state)
{
    struct fixture *fixture = *state;
    char *environment[] = {"PATH=/bin", "MILLRACE_NUM_PARTITIONS=5", "MILLRACE_MESSAGE_MAX_BYTES=2MiB", NULL};
    const char *settings[] = {"num.partitions=7"};

    fixture->inputs.environment = environment;
    fixture->inputs.settings = settings;
    fixture->inputs.setting_count = 1;
    assert_node(fixture, NODE_FILE "num.partitions=3\nmessage.max.bytes=1MiB\nmin.insync.replicas=2\n");
    assert_int_equal(config_int32(fixture->config, "num.partitions"), 7);
    assert_int_equal(config_find(fixture->config, STRING("num.partitions"))->source, CONFIG_SOURCE_FLAG);
    assert_int_equal(config_int32(fixture->config, "message.max.bytes"), 2 << 20);
    assert_int_equal(config_find(fixture->config, STRING("message.max.bytes"))->source, CONFIG_SOURCE_ENVIRONMENT);
    assert_int_equal(config_int32(fixture->config, "min.insync.replicas"), 2);
    assert_int_equal(config_find(fixture->config, STRING("min.insync.replicas"))->source, CONFIG_SOURCE_FILE);
    assert_int_equal(config_find(fixture->config, STRING("min.insync.replicas"))->line, 5);
    assert_string_equal(config_find(fixture->config, STRING("min.insync.replicas"))->standard.text.data, "2");
}

static void everything_may_come_without_a_file(void **state)
{
    struct fixture *fixture = *state;
    char *environment[] = {"MILLRACE_NODE_ID=4", "MILLRACE_LOG_DIRS=/a,/b", NULL};
    const char *settings[] = {"controller.quorum.bootstrap.servers=c1:9093,c2:9093"};
    struct config_address *controllers;
    size_t count;

    fixture->inputs = (struct config_inputs){.environment = environment, .settings = settings, .setting_count = 1};
    assert_int_equal(config_read(node_config_schema(), &fixture->inputs, &fixture->config, &fixture->problem),
                     STATUS_OK);
    assert_string_equal(node_config_log_dirs(fixture->config, &count)[1].data, "/b");
    controllers = server_config_controllers(fixture->config, &fixture->arena, &count);
    assert_int_equal(count, 2);
    assert_string_equal(controllers[1].host.data, "c2");
}

static void an_unknown_key_is_refused_with_the_nearest_one(void **state)
{
    static const struct {
        const char *wrong;
        const char *meant;
    } cases[] = {
        {"log.retention.hour", "log.retention.hours"}, {"log.dris", "log.dirs"},
        {"log.segment.byte", "log.segment.bytes"},     {"nodeid", "node.id"},
        {"node_id", "node.id"},                        {"listener", "listeners"},
        {"advertized.listeners", "advertised.listeners"}, {"num.partition", "num.partitions"},
        {"min.isr", NULL},                             {"min.insync.replica", "min.insync.replicas"},
        {"broker.session.timeout", "broker.session.timeout.ms"}, {"auto.create.topic.enable",
                                                                  "auto.create.topics.enable"},
        {"mesage.max.bytes", "message.max.bytes"},     {"busy.poll.ms", "busy.poll.us"},
        {"num.loop", "num.loops"},                     {"retention.ms", "log.retention.ms"},
        {"Log.dirs", "log.dirs"},                      {"frobnicate", NULL},
        {"local.retention.ms", "log.local.retention.ms"},
        {"local.retention.bytes", "log.local.retention.bytes"},
    };
    struct fixture *fixture = *state;

    for (size_t i = 0; i < ARRAY_COUNT(cases); i++) {
        char line[128];
        char problem[256];

        snprintf(line, sizeof(line), "%s=1", cases[i].wrong);
        if (cases[i].meant != NULL) {
            snprintf(problem, sizeof(problem), "f.properties: line 3: unknown key \"%s\": did you mean %s?",
                     cases[i].wrong,
                     cases[i].meant);
        } else {
            snprintf(problem, sizeof(problem), "f.properties: line 3: unknown key \"%s\"", cases[i].wrong);
        }
        assert_node_refused(fixture, line, problem);
    }
}

static void a_bad_value_is_refused_where_it_stands(void **state)
{
    struct fixture *fixture = *state;
    char *environment[] = {"MILLRACE_NUM_LOOPS=many", NULL};
    const char *settings[] = {"num.loops=-1"};
    const char *no_value[] = {"num.loops"};

    assert_node_refused(fixture, "\nnum.loops=x", "f.properties: line 4: num.loops: \"x\" is not a whole number");
    assert_node_refused(fixture, "=2", "f.properties: line 3: the key is empty");
    fixture->inputs.environment = environment;
    assert_node_refused(fixture, "", "environment: num.loops: \"many\" is not a whole number");
    fixture->inputs.environment = NULL;
    fixture->inputs.settings = settings;
    fixture->inputs.setting_count = 1;
    assert_node_refused(fixture, "", "--set: num.loops: -1 is out of range: 0 to 64");
    fixture->inputs.settings = no_value;
    assert_node_refused(fixture, "", "--set: \"num.loops\" is not key=value");
}

static void a_missing_file_is_named(void **state)
{
    struct fixture *fixture = *state;

    one_file_disk_init(&fixture->disk, "other", "");
    fixture->inputs.disk = &fixture->disk.disk;
    fixture->inputs.path = "f.properties";
    assert_int_equal(config_read(node_config_schema(), &fixture->inputs, &fixture->config, &fixture->problem),
                     STATUS_NOT_FOUND);
    assert_string_equal(fixture->problem.text, "f.properties: not found");
}

static void keys_whose_absence_would_surprise_are_refused(void **state)
{
    struct fixture *fixture = *state;

    assert_node_refused(fixture, "authorizer.class.name=x",
                        "f.properties: line 3: authorizer.class.name: \"x\" is not one of: "
                        "org.apache.kafka.metadata.authorizer.StandardAuthorizer, \"\"");
    assert_node_refused(fixture, "cluster.members=User:a, User:b",
                        "cluster.members: \"User:a, User:b\" is not one principal; write User:NAME;User:NAME");
    assert_node(fixture, NODE_FILE "cluster.members=User:CN=a,O=b; User:c;\nsuper.users=ignored\n");
    assert_node(fixture, NODE_FILE "log.cleanup.policy=delete,compact\n");
    assert_node(fixture, NODE_FILE "log.cleanup.policy=\n");
    assert_node_refused(fixture, "broker.id=2", "broker.id: 2 differs from node.id, 1");
}

static void harmless_keys_are_accepted_with_one_warning(void **state)
{
    struct fixture *fixture = *state;
    char *environment[] = {"MILLRACE_BOOTSTRAP=localhost:9092", "MILLRACE_LOG_DRIS=/x", "MILLRACE_", NULL};

    fixture->inputs.environment = environment;
    assert_node(fixture, NODE_FILE "num.network.threads=3\nnum.io.threads=8\n"
                                   "transaction.remove.expired.transaction.cleanup.interval.ms=1\n"
                                   "broker.session.timeout.ms=5s\n");
    assert_int_equal(config_warning_count(fixture->config), 3);
    assert_string_equal(config_warning_at(fixture->config, 0),
                        "Kafka keys that have no effect in Millrace: num.network.threads, num.io.threads, "
                        "transaction.remove.expired.transaction.cleanup.interval.ms");
    assert_string_equal(config_warning_at(fixture->config, 1),
                        "ignored keys that belong to the other server role: broker.session.timeout.ms");
    assert_string_equal(config_warning_at(fixture->config, 2),
                        "environment variables that match no key: MILLRACE_LOG_DRIS");
}

static void tiering_keys_that_earlier_releases_accepted_still_are(void **state)
{
    assert_node(*state, NODE_FILE "remote.log.storage.system.enable=FALSE \nlog.local.retention.ms=-2 \n"
                                  "log.local.retention.bytes=-2\nfollower.fetch.last.tiered.offset.enable=false\n");
    assert_node(*state, NODE_FILE "remote.log.storage.system.enable=\nlog.local.retention.ms=\nremote.other=\n"
                                  "log.remote.other=\nremote.log.reader.threads=\nremote.storage.url=\n"
                                  "remote.log.storage.manager.class.name=\n");
    assert_node_refused(*state, "remote.storage.uri=s3://a",
                        "f.properties: line 3: unknown key \"remote.storage.uri\": did you mean remote.storage.url?");
}

static void keys_of_the_other_program_are_checked_too(void **state)
{
    assert_node_refused(*state, "broker.session.timeout.ms=soon",
                        "f.properties: line 3: broker.session.timeout.ms: \"soon\" is not a whole number");
}

static void required_keys_are_missed(void **state)
{
    struct fixture *fixture = *state;

    assert_int_equal(read_config(fixture, node_config_schema(), ""), STATUS_INVALID);
    assert_memory_equal(fixture->problem.text, "node.id is required: ", 21);
    assert_int_equal(read_config(fixture, node_config_schema(), "node.id=1\n"), STATUS_INVALID);
    assert_memory_equal(fixture->problem.text, "controller.quorum.voters is required: ", 38);
}

static void listeners_need_a_protocol_and_a_role(void **state)
{
    struct fixture *fixture = *state;

    /* Beside a listener that is secured nothing is plain by default. */
    assert_node_refused(fixture, "listeners=SSL://:9093",
                        "listeners: CONTROLLER has no security protocol: add an entry such as CONTROLLER:PLAINTEXT to "
                        "listener.security.protocol.map");
    assert_node_refused(fixture, "listeners=IN://:9093",
                        "listeners: IN has no security protocol: add an entry such as IN:PLAINTEXT to "
                        "listener.security.protocol.map");
    assert_node_refused(fixture, "listeners=IN://:9093\nlistener.security.protocol.map=IN:TLS",
                        "listener.security.protocol.map: IN:TLS is invalid: expected PLAINTEXT, SSL, SASL_PLAINTEXT or "
                        "SASL_SSL");
    assert_node_refused(fixture, "listeners=PLAINTEXT://:9092,CONTROLLER://:9093",
                        "listeners: CONTROLLER is reserved for controllers (controller.listener.names)");
    assert_node_refused(fixture, "listeners=", "listeners: at least one listener is required");
    assert_node(fixture, NODE_FILE "listeners=IN://:9092\nlistener.security.protocol.map=IN:PLAINTEXT, OUT:SSL\n");
}

static void the_way_between_nodes_is_one_listener(void **state)
{
    struct fixture *fixture = *state;

    assert_node(fixture, NODE_FILE);
    assert_null(node_config_inter_broker(fixture->config).data);
    assert_int_equal(server_config_controller_protocol(fixture->config), SECURITY_PLAINTEXT);
    assert_node(fixture, NODE_FILE "inter.broker.listener.name=IN\n");
    assert_true(string_is(node_config_inter_broker(fixture->config), "IN"));
    assert_node(fixture, NODE_FILE "security.inter.broker.protocol=PLAINTEXT\n");
    assert_true(string_is(node_config_inter_broker(fixture->config), "PLAINTEXT"));
    assert_node_refused(fixture, "security.inter.broker.protocol=SSL",
                        "security.inter.broker.protocol: no listener is named SSL; set inter.broker.listener.name "
                        "instead");
    assert_node_refused(fixture, "security.inter.broker.protocol=PLAINTEXT\ninter.broker.listener.name=PLAINTEXT",
                        "security.inter.broker.protocol: set either this key or inter.broker.listener.name, not both");
}

#define SASL_FILE                                                                                                      \
    NODE_FILE "listeners=A://:9092,B://:9093,C://:9094\n"                                                              \
              "listener.security.protocol.map=A:SASL_PLAINTEXT,B:SASL_SSL,C:PLAINTEXT,CONTROLLER:SASL_PLAINTEXT\n"
#define SCRAM_MODULE "org.apache.kafka.common.security.scram.ScramLoginModule required "
#define PLAIN_MODULE "org.apache.kafka.common.security.plain.PlainLoginModule required "

static void credentials_come_from_jaas_texts(void **state)
{
    static const uint8_t secret[SASL_SECRET_SIZE] = "s";
    struct fixture *fixture = *state;
    const struct sasl_rules *const *rules;
    struct credentials *logins;

    assert_node(fixture, SASL_FILE "sasl.jaas.config=" SCRAM_MODULE "username=node password=all;\n"
                                   "listener.name.b.plain.sasl.jaas.config=" PLAIN_MODULE "user_paula=\"p\";\n"
                                   "listener.name.controller.scram-sha-512.sasl.jaas.config=" SCRAM_MODULE
                                   "username=n2 password=two;\n"
                                   "listener.name.b.connections.max.reauth.ms=5000\n"
                                   "super.users=User:root; User:CN=c1,O=x\n");
    logins = credentials_create(fixture->config, secret);
    rules = credentials_rules(logins);
    assert_true(rules[0]->offered[SASL_SCRAM_SHA_512]);
    assert_false(rules[0]->offered[SASL_PLAIN]); /* the password would go in plain text */
    assert_true(rules[1]->offered[SASL_PLAIN]);
    assert_null(rules[2]);
    assert_true(string_is(rules[0]->member->name, "node"));
    assert_true(string_is(jaas_find(rules[1]->plain, STRING("paula"))->password, "p"));
    assert_true(membership_names(&credentials_members(logins)[0], STRING("node")));
    assert_true(membership_names(&credentials_members(logins)[0], STRING("root")));
    assert_true(membership_names(&credentials_members(logins)[1], STRING("CN=c1,O=x")));
    assert_false(membership_names(&credentials_members(logins)[0], STRING("paula")));
    assert_int_equal(rules[0]->session_ns, 0);
    assert_int_equal(rules[1]->session_ns, 5 * NS_PER_SECOND);
    assert_true(string_is(credentials_identity(logins, STRING("A"))->password, "all"));
    assert_null(credentials_identity(logins, STRING("C")));
    assert_true(string_is(credentials_to_controllers(logins)->name, "n2"));
    assert_int_equal(credentials_to_controllers(logins)->mechanism, SASL_SCRAM_SHA_512);
    credentials_destroy(logins);
    assert_node(fixture, NODE_FILE);
    logins = credentials_create(fixture->config, secret);
    assert_null(credentials_rules(logins)[0]);
    assert_null(credentials_to_controllers(logins));
    credentials_destroy(logins);
}

/* Whether the listener B, which only clients use, takes the user of a JAAS text for a member. */
static bool clients_listener_has_member(struct fixture *fixture, const char *protocols, const char *settings)
{
    static const uint8_t secret[SASL_SECRET_SIZE] = {1};
    char file[1000];

    (void)snprintf(file, sizeof(file), NODE_FILE "listeners=A://:9092,B://:9093\n"
                   "listener.security.protocol.map=B:SASL_PLAINTEXT,%s\n%s", protocols, settings);
    assert_node(fixture, file);
    struct credentials *logins = credentials_create(fixture->config, secret);
    const bool logs_in = credentials_rules(logins)[1]->member != NULL;

    assert_int_equal(credentials_members(logins)[1].user.data != NULL, logs_in);
    assert_int_equal(credentials_identity(logins, STRING("B")) != NULL, logs_in);
    credentials_destroy(logins);
    return logs_in;
}

#define GENERAL_LOGIN "sasl.jaas.config=" SCRAM_MODULE "username=node password=all;\n"
#define LOGIN_OF_B(user) "listener.name.b.scram-sha-512.sasl.jaas.config=" SCRAM_MODULE user ";\n"

static void only_a_user_that_servers_log_in_as_is_a_member(void **state)
{
    const char *open = "A:PLAINTEXT,CONTROLLER:PLAINTEXT";
    const char *closed = "A:SASL_PLAINTEXT,CONTROLLER:PLAINTEXT";

    assert_false(clients_listener_has_member(*state, open, GENERAL_LOGIN));
    assert_false(clients_listener_has_member(*state, open, LOGIN_OF_B("username=unused password=unused")));
    assert_false(clients_listener_has_member(*state, closed, GENERAL_LOGIN LOGIN_OF_B("username=node password=x")));
    assert_true(clients_listener_has_member(*state, closed, GENERAL_LOGIN));
    assert_true(clients_listener_has_member(*state, open, GENERAL_LOGIN "inter.broker.listener.name=B\n"));
    assert_false(clients_listener_has_member(*state, open, GENERAL_LOGIN "inter.broker.listener.name=A\n"));
    assert_false(clients_listener_has_member(*state, "PLAINTEXT:PLAINTEXT,A:SASL_PLAINTEXT,CONTROLLER:PLAINTEXT",
                                             GENERAL_LOGIN "listeners=A://:9092,B://:9093,PLAINTEXT://:9094\n"));
    assert_true(clients_listener_has_member(*state, "A:PLAINTEXT,CONTROLLER:SASL_PLAINTEXT", GENERAL_LOGIN));
    assert_true(clients_listener_has_member(*state, open, GENERAL_LOGIN "cluster.members=User:node\n"));
}

static void users_of_a_scram_module_cause_a_warning(void **state)
{
    struct fixture *fixture = *state;

    assert_node(fixture, SASL_FILE "sasl.jaas.config=" SCRAM_MODULE "username=node password=all user_shop=pw;\n");
    assert_int_equal(config_warning_count(fixture->config), 1);
    assert_non_null(strstr(config_warning_at(fixture->config, 0), "move them to a PlainLoginModule"));
}

static void broken_logins_are_refused(void **state)
{
    static const char sasl[] = "listeners=A://:9092\nlistener.security.protocol.map=A:SASL_SSL,CONTROLLER:PLAINTEXT\n"
                               "sasl.jaas.config=secret";

    assert_node_refused(*state, sasl,
                        "f.properties: line 5: sasl.jaas.config: the value must begin with "
                        "org.apache.kafka.common.security.plain.PlainLoginModule, "
                        "org.apache.kafka.common.security.scram.ScramLoginModule or "
                        "org.apache.kafka.common.security.oauthbearer.OAuthBearerLoginModule");
    assert_node_refused(*state, "listener.security.protocol.map=PLAINTEXT:PLAINTEXT,CONTROLLER:SASL_SSL",
                        "listener.name.CONTROLLER.scram-sha-512.sasl.jaas.config: required, with the username and "
                        "password that cluster members use to authenticate to each other; the password must not be "
                        "empty");
    assert_node_refused(*state, "listener.security.protocol.map=PLAINTEXT:PLAINTEXT,CONTROLLER:SASL_SSL\n"
                                "sasl.jaas.config=" SCRAM_MODULE "username=member password=\"\";",
                        "listener.name.CONTROLLER.scram-sha-512.sasl.jaas.config: required, with the username and "
                        "password that cluster members use to authenticate to each other; the password must not be "
                        "empty");
    assert_node_refused(*state, "sasl.kerberos.service.name=kafka",
                        "f.properties: line 3: sasl.kerberos.service.name: Kerberos (GSSAPI) is not supported: use "
                        "SCRAM");
}

static void advertised_listeners_belong_to_listeners(void **state)
{
    struct fixture *fixture = *state;

    assert_node_refused(fixture, "advertised.listeners=OUT://h:1",
                        "advertised.listeners: OUT is not one of the listeners");
    assert_node_refused(fixture, "advertised.listeners=PLAINTEXT://0.0.0.0:9092",
                        "advertised.listeners: PLAINTEXT needs a host and a port that clients can connect to");
    assert_node_refused(fixture, "advertised.listeners=PLAINTEXT://h:0",
                        "advertised.listeners: PLAINTEXT needs a host and a port that clients can connect to");
}

static void what_is_not_advertised_advertises_itself(void **state)
{
    struct fixture *fixture = *state;
    struct config_listener *advertised;
    size_t count;

    assert_node(fixture, NODE_FILE "listeners=A://:1,B://[::]:2,C://c:3\nadvertised.listeners=B://outside:20\n"
                                   "listener.security.protocol.map=A:PLAINTEXT,B:PLAINTEXT,C:PLAINTEXT\n");
    advertised = server_config_advertised(fixture->config, &fixture->arena, &count);
    assert_int_equal(count, 3);
    assert_string_equal(advertised[0].address.host.data, "");
    assert_int_equal(advertised[0].address.port, 1);
    assert_string_equal(advertised[1].address.host.data, "outside");
    assert_int_equal(advertised[1].address.port, 20);
    assert_string_equal(advertised[2].address.host.data, "c");
}

static void roles_must_be_the_programs_own(void **state)
{
    struct fixture *fixture = *state;

    assert_node(fixture, NODE_FILE "process.roles=broker\n");
    assert_node_refused(fixture, "process.roles=broker,controller",
                        "process.roles: this program is a broker only; run controllers as millrace-controller and "
                        "storage nodes as millrace-node, or both from one file with millrace server");
}

static void directories_must_differ(void **state)
{
    assert_node_refused(*state, "log.dirs=/a,/b,/a", "log.dirs: /a is listed twice");
    assert_node_refused(*state, "log.dir=", "log.dirs: a path is empty or longer than 1024 bytes");
}

static void an_empty_value_of_a_key_without_default_is_none(void **state)
{
    struct fixture *fixture = *state;

    assert_node(fixture, NODE_FILE "broker.rack=\nlog.retention.ms=\nlog.dirs=\n");
    assert_null(config_string(fixture->config, "broker.rack"));
    assert_true(config_is_null(fixture->config, "log.retention.ms"));
}

static void a_controller_must_be_one_of_the_voters(void **state)
{
    struct fixture *fixture = *state;
    struct config_voter *voters;
    size_t count;

    assert_int_equal(read_config(fixture, controller_config_schema(),
                                 "node.id=2\ncontroller.quorum.voters=1@a:9093,2@b:9093\nmetadata.log.dir=/m\n"),
                     STATUS_OK);
    voters = server_config_voters(fixture->config, &fixture->arena, &count);
    assert_int_equal(count, 2);
    assert_int_equal(voters[1].id, 2);
    assert_string_equal(controller_config_directory(fixture->config), "/m");
    assert_controller_refused(fixture, "node.id=3\ncontroller.quorum.voters=1@a:9093,2@b:9093\n",
                              "controller.quorum.voters: this controller (node.id 3) is not listed; to join a "
                              "running quorum, set controller.quorum.bootstrap.servers instead");
}

static void a_controllers_directory_has_three_names(void **state)
{
    struct fixture *fixture = *state;
    const char *head = "node.id=1\ncontroller.quorum.voters=1@a:9093\n";
    char file[256];

    assert_int_equal(read_config(fixture, controller_config_schema(), head), STATUS_OK);
    assert_string_equal(controller_config_directory(fixture->config), "/var/lib/millrace/controller");
    snprintf(file, sizeof(file), "%slog.dir=/x\n", head);
    assert_int_equal(read_config(fixture, controller_config_schema(), file), STATUS_OK);
    assert_string_equal(controller_config_directory(fixture->config), "/x");
    snprintf(file, sizeof(file), "%slog.dirs=/y,/z\nlog.dir=/x\n", head);
    assert_int_equal(read_config(fixture, controller_config_schema(), file), STATUS_OK);
    assert_string_equal(controller_config_directory(fixture->config), "/y");
}

static void a_heartbeat_must_fit_into_the_election_timeout(void **state)
{
    assert_controller_refused(*state,
                              "node.id=1\ncontroller.quorum.voters=1@a:9093\ncontroller.quorum.election.timeout.ms=1s\n"
                              "quorum.heartbeat.ms=501\n",
                              "quorum.heartbeat.ms: 501 is more than half of controller.quorum.election.timeout.ms, "
                              "1000");
}

static void a_wrong_cluster_id_is_refused(void **state)
{
    assert_node_refused(*state, "cluster.id=short", "cluster.id: \"short\" is not 22 characters of URL-safe base64");
}

static void all_keys_are_listed_in_order_with_texts(void **state)
{
    struct fixture *fixture = *state;

    assert_node(fixture, NODE_FILE);
    assert_true(config_count(fixture->config) > 60);
    for (size_t i = 0; i < config_count(fixture->config); i++) {
        const struct config_entry *entry = config_at(fixture->config, i);

        assert_ptr_equal(config_find(fixture->config, string_of(entry->definition->name)), entry);
        assert_true(strlen(entry->definition->doc) > 10);
        if (i > 0) {
            assert_true(strcmp(config_at(fixture->config, i - 1)->definition->name, entry->definition->name) < 0);
        }
    }
    assert_null(config_find(fixture->config, STRING("zzz")));
    assert_null(config_find(fixture->config, STRING("")));
}

static void a_listener_may_have_keys_of_its_own(void **state)
{
    struct fixture *fixture = *state;
    const struct config_entry *entry;

    assert_node(fixture, NODE_FILE "ssl.client.auth=requested\nlistener.name.in.ssl.client.auth=required\n");
    entry = config_of_listener(fixture->config, STRING("IN"), "ssl.client.auth");
    assert_string_equal(entry->value.text.data, "required");
    assert_int_equal(entry->line, 4);
    assert_string_equal(config_of_listener(fixture->config, STRING("OUT"), "ssl.client.auth")->value.text.data,
                        "requested");
    assert_false(config_has_text_anywhere(fixture->config, "sasl.member.alternate.password"));
    assert_node(fixture, NODE_FILE "listener.name.in.sasl.member.alternate.password=old\n");
    assert_true(config_has_text_anywhere(fixture->config, "sasl.member.alternate.password"));
    assert_node_refused(fixture, "listener.name.in.ssl.client.auth=maybe",
                        "f.properties: line 3: ssl.client.auth: \"maybe\" is not one of: none, requested, required");
    assert_node_refused(fixture, "listener.name.in.node.id=2",
                        "f.properties: line 3: listener.name.in.node.id: not a key that can be set per listener "
                        "(listener.name.NAME.KEY)");
    assert_node_refused(fixture, "listener.name.in=2",
                        "f.properties: line 3: listener.name.in: not a key that can be set per listener "
                        "(listener.name.NAME.KEY)");
}

static void printing_shows_no_secrets(void **state)
{
    struct fixture *fixture = *state;
    struct buffer text;

    buffer_init(&text);
    assert_node(fixture, NODE_FILE "ssl.key.password=planted\nlistener.name.in.ssl.key.password=planted\n");
    assert_string_equal(config_string(fixture->config, "ssl.key.password"), "planted");
    config_print(fixture->config, &text);
    buffer_append(&text, "", 1);
    assert_non_null(strstr((const char *)text.data, "\nssl.key.password=[hidden]"));
    assert_non_null(strstr((const char *)text.data, "\nlistener.name.in.ssl.key.password=[hidden]"));
    assert_null(strstr((const char *)text.data, "planted"));
    buffer_deinit(&text);
}

static void printing_shows_values_and_sources(void **state)
{
    struct fixture *fixture = *state;
    struct buffer text;

    buffer_init(&text);
    assert_node(fixture, NODE_FILE "broker.rack=a\\\\b\\u0007\n");
    config_print(fixture->config, &text);
    buffer_append(&text, "", 1);
    assert_non_null(strstr((const char *)text.data,
                           "\nnode.id=1                                                # file, line 1\n"));
    assert_non_null(strstr((const char *)text.data,
                           "\nnum.partitions=1                                         # default\n"));
    assert_non_null(strstr((const char *)text.data, "\nbroker.rack=a\\\\b\\u0007"));
    buffer_deinit(&text);
}

int main(void)
{
#define TEST(name) cmocka_unit_test_setup_teardown(name, setup, teardown)
    const struct CMUnitTest tests[] = {
        TEST(defaults_are_kafkas),
        TEST(a_flag_beats_the_environment_which_beats_the_file),
        TEST(everything_may_come_without_a_file),
        TEST(an_unknown_key_is_refused_with_the_nearest_one),
        TEST(a_bad_value_is_refused_where_it_stands),
        TEST(a_missing_file_is_named),
        TEST(keys_whose_absence_would_surprise_are_refused),
        TEST(tiering_keys_that_earlier_releases_accepted_still_are),
        TEST(harmless_keys_are_accepted_with_one_warning),
        TEST(keys_of_the_other_program_are_checked_too),
        TEST(required_keys_are_missed),
        TEST(listeners_need_a_protocol_and_a_role),
        TEST(the_way_between_nodes_is_one_listener),
        TEST(credentials_come_from_jaas_texts),
        TEST(only_a_user_that_servers_log_in_as_is_a_member),
        TEST(users_of_a_scram_module_cause_a_warning),
        TEST(broken_logins_are_refused),
        TEST(advertised_listeners_belong_to_listeners),
        TEST(what_is_not_advertised_advertises_itself),
        TEST(roles_must_be_the_programs_own),
        TEST(directories_must_differ),
        TEST(an_empty_value_of_a_key_without_default_is_none),
        TEST(a_controller_must_be_one_of_the_voters),
        TEST(a_controllers_directory_has_three_names),
        TEST(a_heartbeat_must_fit_into_the_election_timeout),
        TEST(a_wrong_cluster_id_is_refused),
        TEST(all_keys_are_listed_in_order_with_texts),
        TEST(a_listener_may_have_keys_of_its_own),
        TEST(printing_shows_no_secrets),
        TEST(printing_shows_values_and_sources),
    };
    return cmocka_run_group_tests_name("config", tests, NULL, NULL);
}

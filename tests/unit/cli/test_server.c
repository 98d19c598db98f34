/* millrace server: from an environment to the settings of each role. tests/container runs the processes. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

#include "cli/server/server_check.h"
#include "cli/server/server_jaas.h"
#include "cli/server/server_volume.h"
#include "common/config/placeholders.h"
#include "common/config/properties.h"
#include "common/sasl/jaas.h"

#include <errno.h>

#define DIVIDE(container, ...) divide(*state, container, (const char *[]){__VA_ARGS__, NULL})
#define PLAIN_USER(name) "org.apache.kafka.common.security.plain.PlainLoginModule required user_" name "=\"pw\";"
#define STORED_ID "4L6g3nShT-eMCtK--X86sw"
#define MOUNT(path) "/dev/vda " path " ext4 rw 0 0\n"
#define IMAGE_MOUNTS MOUNT("/") MOUNT("/var/lib/kafka/data")
#define QUORUM "KAFKA_CONTROLLER_QUORUM_VOTERS=1@a:9093,2@b:9193,3@c:9093"

struct fixture {
    struct arena arena;
    struct buffer unknown;
    struct server_roles roles;
    struct config_problem problem;
    const char *notes;
    const char *problems;
};

/* The files of the container; NULL: the file does not exist. */
static struct {
    const char *mounts;
    const char *formatted; /* the path of a meta.properties of the cluster STORED_ID */
} machine;

static int setup(void **state)
{
    struct fixture *fixture = test_calloc(1, sizeof(*fixture));

    arena_init(&fixture->arena, SIZE_MAX / 2);
    buffer_init(&fixture->unknown);
    machine.mounts = IMAGE_MOUNTS;
    machine.formatted = NULL;
    *state = fixture;
    return 0;
}

static int teardown(void **state)
{
    struct fixture *fixture = *state;

    arena_deinit(&fixture->arena);
    buffer_deinit(&fixture->unknown);
    test_free(fixture);
    return 0;
}

static int read_file(const char *path, struct buffer *text)
{
    if (strcmp(path, "/proc/self/mounts") == 0 && machine.mounts != NULL) {
        buffer_append_format(text, "%s", machine.mounts);
        return 0;
    }
    if (machine.formatted != NULL && strcmp(path, machine.formatted) == 0) {
        buffer_append_format(text, "version=1\ncluster.id=" STORED_ID "\nnode.id=1\n");
        return 0;
    }
    if (strcmp(path, "/jaas") == 0) {
        buffer_append_format(text, "KafkaServer {" PLAIN_USER("all") "};\n// old.KafkaServer {};\n"
                                   "in_side.KafkaServer {" PLAIN_USER("few") "};");
        return 0;
    }
    if (strcmp(path, "/kerberos") == 0) {
        buffer_append_format(text, "\nKafkaServer {\n" PLAIN_USER("all") "\n\nKrb5LoginModule required;\n};");
        return 0;
    }
    if (strcmp(path, "/zookeeper") == 0) {
        buffer_append_format(text, "Client { DigestLoginModule required password=\"${zookeeper.password}\"; };");
        return 0;
    }
    if (strcmp(path, "/unclosed") == 0) {
        buffer_append_format(text, "KafkaServer {" PLAIN_USER("all"));
        return 0;
    }
    if (strcmp(path, "/etc/kafka/secrets/creds") != 0) {
        return ENOENT;
    }
    buffer_append_format(text, " se\\cret${x} \r\n");
    return 0;
}

static bool divide(struct fixture *fixture, bool container, const char **variables)
{
    const struct server_environment environment = {(char *const *)(uintptr_t)variables, read_file};
    struct server_settings all = {.arena = &fixture->arena};
    const struct placeholder_sources sources = placeholder_sources_of(NULL, environment.variables);

    server_settings_add_environment(&all, &environment, &fixture->unknown);
    server_jaas_add(&all, &environment);
    server_settings_fill(&all, &sources);
    if (container) {
        server_volume_choose(&all, &environment);
    }
    server_roles_divide(&all, container, &fixture->roles);
    const bool valid = server_roles_check(&all, &fixture->roles, (struct config_inputs){}, NULL);

    fixture->notes = all.notes;
    fixture->problems = all.problems;
    return valid;
}

/* `expected` is a part of the notes, or NULL if there must be none. */
static void assert_note(void **state, const char *expected)
{
    const char *notes = ((const struct fixture *)*state)->notes;

    if (notes == NULL ? expected != NULL : expected == NULL || strstr(notes, expected) == NULL) {
        fail_msg("%s", notes != NULL ? notes : "no notes");
    }
}

static void assert_setting(void **state, enum server_role role, const char *key, const char *expected)
{
    const struct fixture *fixture = *state;
    const char *value = server_settings_get(&fixture->roles.settings[role], key);

    assert_true(fixture->roles.runs[role]);
    assert_string_equal(value != NULL ? value : "(none)", expected);
}

static void assert_problem(void **state, const char *expected)
{
    const struct fixture *fixture = *state;

    if (strstr(fixture->problems, expected) == NULL) {
        fail_msg("%s", fixture->problems);
    }
}

static void assert_addresses(void **state, const char *expected)
{
    const char *addresses = ((const struct fixture *)*state)->roles.addresses;

    assert_string_equal(addresses != NULL ? addresses : "(none)", expected);
}

static void commands_in_a_container_get_a_listener_that_they_can_use(void **state)
{
    const char *both = "KAFKA_ADVERTISED_LISTENERS=HOST://localhost:9092,IN://a:19092";
    const char *internal = "KAFKA_INTER_BROKER_LISTENER_NAME=in";
    const char *plain = "KAFKA_LISTENER_SECURITY_PROTOCOL_MAP=HOST:PLAINTEXT,IN:PLAINTEXT,CONTROLLER:PLAINTEXT";

    assert_true(DIVIDE(true, QUORUM, "KAFKA_NODE_ID=4", "KAFKA_PROCESS_ROLES=broker", both, internal, plain));
    assert_addresses(state, "bootstrap=localhost:19092\ncontrollers=localhost\n");
    assert_true(DIVIDE(true, QUORUM, "KAFKA_NODE_ID=2", "KAFKA_PROCESS_ROLES=controller"));
    assert_addresses(state, "controllers=localhost:9193\n");
    assert_true(DIVIDE(true, "KAFKA_LISTENERS=HOST://:9092,IN://[::1]:19092", internal, plain,
                       "KAFKA_ADVERTISED_LISTENERS=HOST://localhost:32768"));
    assert_addresses(state, "bootstrap=[::1]:19092\ncontrollers=localhost\n");

    assert_true(DIVIDE(true, both, internal, plain));
    assert_addresses(state, "(none)");
    assert_true(DIVIDE(true, QUORUM, "KAFKA_NODE_ID=4", "KAFKA_PROCESS_ROLES=broker", both, internal,
                       "KAFKA_SASL_ENABLED_MECHANISMS=SCRAM-SHA-256",
                       "KAFKA_LISTENER_SECURITY_PROTOCOL_MAP=HOST:SASL_PLAINTEXT,IN:PLAINTEXT,CONTROLLER:PLAINTEXT"));
    assert_addresses(state, "(none)");
}

static void only_a_container_listens_everywhere_by_default(void **state)
{
    assert_true(DIVIDE(false, "PATH=/bin"));
    assert_setting(state, SERVER_NODE, "listeners", "PLAINTEXT://localhost:9092");
    assert_setting(state, SERVER_NODE, "http.host", "(none)");
    assert_setting(state, SERVER_CONTROLLER, "metadata.log.dir", "(none)");
    assert_true(DIVIDE(false, "KAFKA_ADVERTISED_LISTENERS=A://localhost:1,B://h:2,C://[::1]:3",
                       "KAFKA_LISTENER_SECURITY_PROTOCOL_MAP=A:PLAINTEXT,B:PLAINTEXT,C:PLAINTEXT"));
    assert_setting(state, SERVER_NODE, "listeners", "A://localhost:1,B://:2,C://[::1]:3");
    assert_true(DIVIDE(true, "PATH=/bin"));
    assert_setting(state, SERVER_NODE, "listeners", "PLAINTEXT://:9092");
    assert_setting(state, SERVER_NODE, "advertised.listeners", "PLAINTEXT://localhost:9092");
    assert_setting(state, SERVER_NODE, "controller.quorum.voters", "1@localhost:9093");
    assert_setting(state, SERVER_CONTROLLER, "listeners", "CONTROLLER://localhost:9093");
    assert_setting(state, SERVER_CONTROLLER, "metadata.log.dir", "/var/lib/kafka/data/controller");
    assert_setting(state, SERVER_CONTROLLER, "cluster.id", "(none)");
}

static void listeners_follow_from_what_is_advertised(void **state)
{
    assert_true(DIVIDE(true, "KAFKA_BROKER_ID=7", "KAFKA_ADVERTISED_LISTENERS=a://h:9094,B://[::1]:9093",
                       "KAFKA_LISTENER_SECURITY_PROTOCOL_MAP=A:PLAINTEXT,B:PLAINTEXT,CONTROLLER:PLAINTEXT"));
    assert_setting(state, SERVER_NODE, "listeners", "A://:9094,B://:9093");
    assert_setting(state, SERVER_NODE, "controller.quorum.voters", "7@localhost:9095");
    assert_true(DIVIDE(true, "KAFKA_NODE_ID=2", "KAFKA_PROCESS_ROLES=controller", QUORUM));
    assert_setting(state, SERVER_CONTROLLER, "listeners", "CONTROLLER://:9193");
    assert_setting(state, SERVER_CONTROLLER, "http.port", "9645");
    assert_setting(state, SERVER_CONTROLLER, "cluster.id", "5L6g3nShT-eMCtK--X86sw");
    assert_true(DIVIDE(false, "KAFKA_NODE_ID=2", "KAFKA_PROCESS_ROLES=controller", "KAFKA_LOG_DIRS=/d", QUORUM));
    assert_setting(state, SERVER_CONTROLLER, "listeners", "CONTROLLER://b:9193");
    assert_setting(state, SERVER_CONTROLLER, "metadata.log.dir", "(none)");
    assert_true(DIVIDE(true, "KAFKA_NODE_ID=2", "KAFKA_PROCESS_ROLES=controller",
                       "KAFKA_CONTROLLER_QUORUM_BOOTSTRAP_SERVERS=b:9093"));
    assert_note(state, "the first controllers of a cluster need controller.quorum.voters");
}

static void two_roles_share_no_port_file_or_directory(void **state)
{
    assert_true(DIVIDE(false, "KAFKA_HTTP_PORT=8000", "KAFKA_AUDIT_LOG_FILE=/a/log", "KAFKA_LOG_DIRS=/d1,/d2",
                       "KAFKA_METADATA_LOG_DIR=/d2/", "KAFKA_TRANSACTIONAL_ID_EXPIRATION_MS=5",
                       "KAFKA_BROKER_SESSION_TIMEOUT_MS=500"));
    assert_setting(state, SERVER_NODE, "http.port", "8000");
    assert_setting(state, SERVER_CONTROLLER, "http.port", "8001");
    assert_setting(state, SERVER_CONTROLLER, "audit.log.file", "/a/log-controller");
    assert_setting(state, SERVER_CONTROLLER, "metadata.log.dir", "/d2//controller");
    assert_setting(state, SERVER_CONTROLLER, "transactional.id.expiration.ms", "(none)");
    assert_setting(state, SERVER_NODE, "broker.session.timeout.ms", "(none)");
    assert_true(DIVIDE(true, "KAFKA_HTTP_PORT=0", "KAFKA_METADATA_LOG_DIR=/m"));
    assert_setting(state, SERVER_CONTROLLER, "http.port", "0");
    assert_setting(state, SERVER_CONTROLLER, "metadata.log.dir", "/m");
    assert_true(DIVIDE(false, "KAFKA_LOG_DIRS=/d", "KAFKA_METADATA_LOG_DIR=${env:PLACE}", "PLACE=/d \t"));
    assert_setting(state, SERVER_CONTROLLER, "metadata.log.dir", "/d/controller");
}

static void variables_become_keys(void **state)
{
    const struct fixture *fixture = *state;

    assert_true(DIVIDE(true, "MILLRACE_NUM_PARTITIONS=3", "KAFKA_NUM_PARTITIONS=2", "KAFKA_CFG_BROKER_RACK=r",
                       "CLUSTER_ID=MkU3OEVBNTcwNTJENDM2Qk==", "KAFKA_LISTENER_NAME_IN_A___1_SSL_CLIENT_AUTH=required",
                       "KAFKA_PORT=tcp://10.0.0.1:9092", "KAFKA_ZOOKEEPER_PORT_2181_TCP_PROTO=tcp",
                       "KAFKA_ZOOKEEPER_SERVICE_HOST=10.0.0.2", "MILLRACE_HTTP_PORT=tcp://10.0.0.3:80",
                       "KAFKA_HEAP_OPTS=-Xmx1g", "KAFKA_CREATE_TOPICS=a", "KAFKA_X=a", "KAFKA_=", "KAFKA_NO_VALUE"));
    assert_setting(state, SERVER_NODE, "num.partitions", "3");
    assert_setting(state, SERVER_NODE, "broker.rack", "r");
    assert_setting(state, SERVER_NODE, "cluster.id", "MkU3OEVBNTcwNTJENDM2Qg");
    assert_setting(state, SERVER_NODE, "listener.name.in_a-1.ssl.client.auth", "required");
    assert_true(bytes_equal(buffer_bytes(&fixture->unknown), bytes_of_string(STRING("KAFKA_X, KAFKA_"))));
}

static void a_password_reaches_the_program_unchanged(void **state)
{
    struct fixture *fixture = *state;
    struct properties properties;
    struct buffer text;

    assert_true(DIVIDE(true, "KAFKA_SSL_KEY_CREDENTIALS=creds", "KAFKA_BROKER_RACK=a\nlisteners=b",
                       "KAFKA_SSL_KEYSTORE_PASSWORD=${env:MILLRACE_STORE}", "MILLRACE_STORE=${env:PATH}"));
    buffer_init(&text);
    server_settings_write(&fixture->roles.settings[SERVER_NODE], &text);
    assert_int_equal(properties_parse(buffer_bytes(&text), &fixture->arena, &properties, &fixture->problem), STATUS_OK);
    buffer_deinit(&text);
    assert_int_equal(properties.count, fixture->roles.settings[SERVER_NODE].count);
    assert_string_equal(properties_get(&properties, STRING("ssl.key.password"))->value.data, "se\\cret${$}{x}");
    assert_string_equal(properties_get(&properties, STRING("ssl.keystore.password"))->value.data, "${$}{env:PATH}");
}

static void text_outside_ascii_reaches_the_program_without_a_warning(void **state)
{
    struct fixture *fixture = *state;
    struct properties properties;
    struct buffer text = {};

    assert_true(DIVIDE(true, "KAFKA_BROKER_RACK=ü€😀"));
    server_settings_write(&fixture->roles.settings[SERVER_NODE], &text);
    assert_int_equal(properties_parse(buffer_bytes(&text), &fixture->arena, &properties, &fixture->problem), STATUS_OK);
    buffer_deinit(&text);
    assert_string_equal(properties_get(&properties, STRING("broker.rack"))->value.data, "ü€😀");
    assert_null(properties_warning(&properties, "f", &fixture->arena));
    assert_false(DIVIDE(true, "KAFKA_BROKER_RACK=\xfc"));
    assert_problem(state, "KAFKA_BROKER_RACK: broker.rack: the value is not UTF-8 text");
}

static void the_jaas_file_may_be_named_in_each_of_javas_ways(void **state)
{
    const char *options[] = {"KAFKA_OPTS=-Djava.security.auth.login.config==/jaas",
                             "KAFKA_OPTS=-Djava.security.auth.login.config=file:/jaas -Xmx1g",
                             "KAFKA_OPTS=-Djava.security.auth.login.config=\"/jaas\""};

    for (size_t i = 0; i < ARRAY_COUNT(options); i++) {
        assert_true(DIVIDE(true, options[i]));
    }
}

static void a_controller_serves_https_if_its_node_does(void **state)
{
    const char *listeners = "KAFKA_LISTENERS=OUT://:9092,CONTROLLER://localhost:9093";
    const char *protocols = "KAFKA_LISTENER_SECURITY_PROTOCOL_MAP=OUT:SSL,CONTROLLER:PLAINTEXT";
    const char *key = "KAFKA_LISTENER_NAME_OUT_SSL_KEYSTORE_LOCATION=/k.p12";

    assert_true(DIVIDE(true, listeners, protocols, key));
    assert_setting(state, SERVER_CONTROLLER, "http.ssl.enable", "true");
    assert_setting(state, SERVER_CONTROLLER, "listener.name.http.ssl.keystore.location", "/k.p12");
    assert_true(DIVIDE(true, listeners, protocols, key, "KAFKA_HTTP_SSL_ENABLE=false"));
    assert_setting(state, SERVER_CONTROLLER, "http.ssl.enable", "false");
    assert_true(DIVIDE(false, listeners, protocols, key));
    assert_setting(state, SERVER_CONTROLLER, "http.ssl.enable", "(none)");
}

static void one_run_names_every_problem_once(void **state)
{
    const struct fixture *fixture = *state;

    assert_false(DIVIDE(true, "KAFKA_LISTENERS=nonsense", "KAFKA_NUM_PARTITIONS=many", "KAFKA_QUORUM_HEARTBEAT_MS=x",
                        "CLUSTER_ID=${env:ID}", "KAFKA_SASL_KERBEROS_SERVICE_NAME=kafka"));
    assert_problem(state, "KAFKA_LISTENERS: listeners: ");
    assert_problem(state, "KAFKA_NUM_PARTITIONS: num.partitions: ");
    assert_problem(state, "KAFKA_QUORUM_HEARTBEAT_MS: quorum.heartbeat.ms: ");
    assert_problem(state, "CLUSTER_ID: cluster.id: cannot fill in ${env:ID}");
    assert_problem(state, "Kerberos");
    size_t lines = 0;

    for (const char *at = fixture->problems; *at != '\0'; at++) {
        lines += *at == '\n' ? 1 : 0;
    }
    assert_int_equal(lines, 5);
}

static void mistakes_and_missing_security_are_refused(void **state)
{
    static const char *const cases[][2] = {
        {QUORUM, "process.roles is required"},
        {"KAFKA_PROCESS_ROLES=broker", "controller.quorum.voters is required"},
        {"KAFKA_PROCESS_ROLES=both", "process.roles"},
        {"KAFKA_LISTENERS=nonsense", "listeners"},
        {"KAFKA_LISTENERS=CONTROLLER://:9093", "at least one listener"},
        {"KAFKA_NODE_ID=one", "node.id"},
        {"KAFKA_AUTHORIZER_CLASS_NAME=com.example.Authorizer", "authorizer.class.name"},
        {"KAFKA_PRINCIPAL_BUILDER_CLASS=com.example.Builder", "Java classes"},
        {"KAFKA_LISTENER_NAME_SSL_SSL_CLIENT_AUHT=required", "per listener"},
        {"KAFKA_SSL_KEY_CREDENTIALS=absent", "cannot read /etc/kafka/secrets/absent"},
        {"KAFKA_OPTS=-Djava.security.auth.login.config=/absent -Xmx1g", "cannot read /absent:"},
    };

    for (size_t i = 0; i < ARRAY_COUNT(cases); i++) {
        assert_false(DIVIDE(true, cases[i][0]));
        assert_problem(state, cases[i][1]);
    }
}

static void a_jaas_file_without_effect_is_reported(void **state)
{
    assert_false(DIVIDE(true, "KAFKA_OPTS=-Djava.security.auth.login.config=/unclosed"));
    assert_problem(state, "/unclosed: line 1: expected a login module, or the }");
    assert_false(DIVIDE(true, "KAFKA_OPTS=-Djava.security.auth.login.config=/kerberos"));
    assert_problem(state, "/kerberos: line 5: each entry of the section KafkaServer must begin with");
    assert_true(DIVIDE(true, "KAFKA_OPTS=-Djava.security.auth.login.config=/zookeeper"));
    assert_note(state, "/zookeeper defines no users");
}

static bool has_user(struct fixture *fixture, const char *key, const char *user)
{
    const char *text = server_settings_get(&fixture->roles.settings[SERVER_NODE], key);
    struct jaas_problem problem;
    struct jaas jaas;

    return text != NULL && jaas_read_for(string_of(text), SASL_PLAIN, &fixture->arena, &jaas, &problem) == STATUS_OK &&
           jaas.user_count == 1 && jaas_find(&jaas, string_of(user)) != NULL;
}

static void a_listener_gets_its_own_jaas_section(void **state)
{
    const struct server_settings *node = &((struct fixture *)*state)->roles.settings[SERVER_NODE];

    assert_true(DIVIDE(true, "KAFKA_OPTS=-Djava.security.auth.login.config=/unclosed "
                             "-Djava.security.auth.login.config=/jaas"));
    assert_true(has_user(*state, "sasl.jaas.config", "all"));
    assert_true(has_user(*state, "listener.name.in_side.sasl.jaas.config", "few"));
    assert_null(server_settings_get(node, "listener.name.old.sasl.jaas.config"));
}

static void any_text_is_a_cluster_id(void **state)
{
    /* Directories store the derived id, so these values must never change. */
    static const char *const cases[][2] = {
        {"CLUSTER_ID=test_kafka_cluster_id", "R_soTCal-oo5_NFbI00BTw"},
        {"KAFKA_KRAFT_CLUSTER_ID=1", "PhwZbvAQaetiDBYJtLHgdw"},
        {"KAFKA_CLUSTER_ID=\"" STORED_ID "\"", "NwybnDO9DCSk-jGVVnHmzQ"},
        {"CLUSTER_ID=" STORED_ID "==", STORED_ID},
    };

    for (size_t i = 0; i < ARRAY_COUNT(cases); i++) {
        assert_true(DIVIDE(true, cases[i][0]));
        assert_setting(state, SERVER_NODE, "cluster.id", cases[i][1]);
        assert_setting(state, SERVER_CONTROLLER, "cluster.id", cases[i][1]);
        assert_note(state, cases[i][1]);
    }
    assert_true(DIVIDE(true, "CLUSTER_ID=" STORED_ID, "KAFKA_KRAFT_CLUSTER_ID=other"));
    assert_setting(state, SERVER_NODE, "cluster.id", STORED_ID);
    assert_note(state, NULL);
}

static void a_file_for_zookeeper_gets_advice_that_works(void **state)
{
    const char *advertised = "KAFKA_ADVERTISED_LISTENERS=IN://kafka:19092,OUT://localhost:9092";
    const char *map = "KAFKA_LISTENER_SECURITY_PROTOCOL_MAP=IN:PLAINTEXT,OUT:PLAINTEXT";

    assert_false(DIVIDE(true, advertised, map, "KAFKA_CFG_ZOOKEEPER_CONNECT=zoo:2181"));
    assert_problem(state, "ZooKeeper is not supported");
    assert_true(DIVIDE(true, advertised, map, "KAFKA_ZOOKEEPER_SESSION_TIMEOUT_MS=1", "KAFKA_ZOOKEEPER_CONNECT="));
    assert_note(state, "zookeeper.session.timeout.ms");
    assert_true(DIVIDE(true, "KAFKA_ZOOKEEPER_CONNECT=zoo:2181", "KAFKA_PROCESS_ROLES=broker,controller"));
    assert_note(state, "zookeeper.connect");
    assert_false(DIVIDE(true, "KAFKA_ZOOKEEPER_METADATA_MIGRATION_ENABLE=true", "KAFKA_PROCESS_ROLES=controller"));
    assert_problem(state, "ZooKeeper is not supported");
    assert_false(DIVIDE(true, advertised, "KAFKA_LISTENER_SECURITY_PROTOCOL_MAP=IN:PLAINTEXT,OUT:SASL_PLAINTEXT"));
    assert_problem(state, "CONTROLLER has no security protocol");
}

static void the_volume_of_another_image_gets_the_data(void **state)
{
    static const char *const cases[][2] = {
        {IMAGE_MOUNTS MOUNT("/bitnami"), "/bitnami/kafka/data"},
        {IMAGE_MOUNTS MOUNT("/bitnami/kafka"), "/bitnami/kafka/data"},
        {IMAGE_MOUNTS MOUNT("/tmp/kafka-logs"), "/tmp/kafka-logs"},
        {IMAGE_MOUNTS MOUNT("/var/lib/kafka"), "/var/lib/kafka/millrace"},
        {IMAGE_MOUNTS MOUNT("/bitnami/kafka/config") MOUNT("/tmp"), "/var/lib/kafka/data"},
        {NULL, "/var/lib/kafka/data"},
    };

    for (size_t i = 0; i < ARRAY_COUNT(cases); i++) {
        machine.mounts = cases[i][0];
        assert_true(DIVIDE(true, "KAFKA_CFG_NODE_ID=0"));
        assert_setting(state, SERVER_NODE, "log.dir", cases[i][1]);
        assert_note(state, cases[i][1]);
    }
}

static void existing_data_keeps_its_directory_and_cluster_id(void **state)
{
    machine.mounts = IMAGE_MOUNTS MOUNT("/bitnami/kafka");
    machine.formatted = "/var/lib/kafka/data/controller/meta.properties";
    assert_true(DIVIDE(true, "KAFKA_KRAFT_CLUSTER_ID=other"));
    assert_setting(state, SERVER_NODE, "log.dir", "/var/lib/kafka/data");
    assert_setting(state, SERVER_NODE, "cluster.id", STORED_ID);
    assert_note(state, "the volume at /bitnami/kafka is not used");
    assert_note(state, "ignored KAFKA_KRAFT_CLUSTER_ID");
    machine.mounts = MOUNT("/") MOUNT("/var/lib/kafka");
    assert_true(DIVIDE(true, "PATH=/bin"));
    assert_setting(state, SERVER_NODE, "log.dir", "/var/lib/kafka/data");
    assert_note(state, NULL);
}

static void data_outside_the_volumes_is_reported(void **state)
{
    assert_true(DIVIDE(true, "KAFKA_LOG_DIRS=/var/lib/kafka/data/one/"));
    assert_note(state, NULL);
    assert_true(DIVIDE(true, "KAFKA_LOG_DIRS=/var/lib/kafka/data , /var/lib/kafka/data2"));
    assert_note(state, "/var/lib/kafka/data2 is not on a volume");
    assert_true(DIVIDE(true, "KAFKA_METADATA_LOG_DIR=/tmp/metadata"));
    assert_note(state, "/tmp/metadata is not on a volume");
    machine.mounts = IMAGE_MOUNTS MOUNT("/var/lib/kafka");
    assert_true(DIVIDE(true, "KAFKA_LOG_DIRS=/var/lib/kafka/data"));
    assert_note(state, "not on the volume at /var/lib/kafka,");
}

#define TEST(name) cmocka_unit_test_setup_teardown(name, setup, teardown)

int main(void)
{
    const struct CMUnitTest tests[] = {
        TEST(only_a_container_listens_everywhere_by_default),
        TEST(listeners_follow_from_what_is_advertised),
        TEST(two_roles_share_no_port_file_or_directory),
        TEST(commands_in_a_container_get_a_listener_that_they_can_use),
        TEST(variables_become_keys),
        TEST(a_password_reaches_the_program_unchanged),
        TEST(text_outside_ascii_reaches_the_program_without_a_warning),
        TEST(the_jaas_file_may_be_named_in_each_of_javas_ways),
        TEST(a_controller_serves_https_if_its_node_does),
        TEST(mistakes_and_missing_security_are_refused),
        TEST(one_run_names_every_problem_once),
        TEST(a_jaas_file_without_effect_is_reported),
        TEST(a_listener_gets_its_own_jaas_section),
        TEST(any_text_is_a_cluster_id),
        TEST(a_file_for_zookeeper_gets_advice_that_works),
        TEST(the_volume_of_another_image_gets_the_data),
        TEST(existing_data_keeps_its_directory_and_cluster_id),
        TEST(data_outside_the_volumes_is_reported),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}

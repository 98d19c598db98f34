/* Placeholders: what they give, what is refused, and that a server's configuration never prints what they gave. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

#include "common/config/node_config.h"
#include "common/config/placeholders.h"
#include "common/config/properties.h"
#include "common/config/sasl_config.h"
#include "tests/unit/config/support.h"

#define SECRET "s-4Lm"
#define PROVIDER "org.apache.kafka.common.config.provider."
#define NODE "node.id=1\ncontroller.quorum.voters=1@c:9093\n"

static const char *const variables[] = {"SHOP_PASSWORD_2=other", ("SHOP_PASSWORD=" SECRET), "EMPTY=",
                                        "NESTED=${env:EMPTY}", "COUNT=6", "PEM=MIGH\nAg==\n", NULL};

struct fixture {
    struct arena arena;
    struct buffer problems;
    struct config *config;
};

static int reads;

static int setup(void **state)
{
    struct fixture *fixture = test_calloc(1, sizeof(*fixture));

    arena_init(&fixture->arena, SIZE_MAX / 2);
    reads = 0;
    *state = fixture;
    return 0;
}

static int teardown(void **state)
{
    struct fixture *fixture = *state;

    config_destroy(fixture->config);
    buffer_deinit(&fixture->problems);
    arena_deinit(&fixture->arena);
    test_free(fixture);
    return 0;
}

static const char *read_file(struct disk *disk UNUSED, const char *path, struct buffer *text)
{
    static const char *const files[][2] = {
        {"/secrets.properties", "shop=old\nshop : a\\\n  b\nurn\\:x=colon\n"},
        {"/broken.properties", "a=1\n=" SECRET},
        {"/run/line", "\xef\xbb\xbf" SECRET "\r\n"},
        {"/run/pem", "one\ntwo\n"},
        {"/run/binary", "\xc0\x01"},
        {"/run/wide", "\xff\xfe"},
    };

    reads++;
    if (strcmp(path, "/run/large") == 0) {
        memset(buffer_reserve(text, (size_t)PROPERTIES_FILE_MAX), 'x', (size_t)PROPERTIES_FILE_MAX);
        text->size += (size_t)PROPERTIES_FILE_MAX;
        return NULL;
    }
    for (size_t i = 0; i < ARRAY_COUNT(files); i++) {
        if (strcmp(path, files[i][0]) == 0) {
            buffer_append_format(text, "%s", files[i][1]);
            return NULL;
        }
    }
    return "no such file";
}

static struct config_setting fill(struct fixture *fixture, const char *value)
{
    const struct placeholder_sources sources = {.environment = (char *const *)(uintptr_t)variables,
                                                .read_file = read_file};
    struct config_setting settings[] = {
        {.name = "config.providers.strimzienv.class", .value = PROVIDER "EnvVarConfigProvider "},
        {.name = "key", .value = value},
        {.name = "config.providers.vault.class", .value = "com.example.Vault"},
    };

    placeholders_fill(settings, ARRAY_COUNT(settings), &sources, &fixture->arena);
    return settings[1];
}

static void each_provider_gives_its_value(void **state)
{
    static const char *const cases[][2] = {
        {"${env:SHOP_PASSWORD}", SECRET},
        {"a=\"${env:SHOP_PASSWORD}\" b=${env:EMPTY}${env:COUNT};", "a=\"" SECRET "\" b=6;"},
        {"${strimzienv:COUNT}", "6"},
        {"${file:/secrets.properties:shop}", "ab"},
        {"${file:/secrets.properties:urn:x}", "colon"},
        {"${directory:/run:line}", SECRET},
        {"${directory:/run:pem}${directory:/run:pem}", "one\ntwo\none\ntwo\n"},
        {"${env:NESTED}", "${env:EMPTY}"},
        {"a${$}{b}$$", "a${b}$$"},
        {"${env:COUNT} ${open", "6 ${open"},
    };

    for (size_t i = 0; i < ARRAY_COUNT(cases); i++) {
        const struct config_setting setting = fill(*state, cases[i][0]);

        assert_null(setting.problem);
        assert_string_equal(setting.value, cases[i][1]);
        assert_string_equal(config_setting_shown(&setting), cases[i][0]);
    }
    assert_null(fill(*state, "$1 {a} $ {b} ${").written);
}

static void no_other_placeholder_becomes_a_value(void **state)
{
    static const char *const cases[][2] = {
        {"${env:MISSING}", "cannot fill in ${env:MISSING}: the variable is not set"},
        {"${env:SHOP}", "the variable is not set"},
        {"${env:MISSING:-" SECRET "}", "cannot fill in ${env:MISSING:...}: the form is ${env:NAME}, without a default"},
        {"${file:/secrets.properties:bank:-" SECRET "}", "the file has no such key"},
        {"a=\"${env:A\" b=\"" SECRET "\" c=\"${env:COUNT}\"", "lacks its closing brace"},
        {"${open ${env:SHOP_PASSWORD", "lacks its closing brace"},
        {"${env:A} ${env:COUNT} ${env:B}", "${env:A}: the variable is not set; cannot fill in ${env:B}"},
        {"${file:/absent:shop}", "cannot read the file: no such file"},
        {"${file:/secrets.properties:bank}", "the file has no such key"},
        {"${file:/broken.properties:a}", "line 2: the key is empty"},
        {"${file:/run/line}", "use ${directory:PATH:NAME}"},
        {"${directory:/run/line}", "the form is"},
        {"${directory:/run:binary}", "not UTF-8"},
        {"${directory:/run:wide}", "UTF-16"},
        {"${vault:kafka:shop}", "com.example.Vault, because Java classes cannot be loaded"},
        {"${" SECRET "}", "is none of"},
        {"${securepass:" SECRET ":x}", "is none of"},
        {"${ENV:COUNT}", "is none of"},
        {"${}", "is none of"},
    };

    for (size_t i = 0; i < ARRAY_COUNT(cases); i++) {
        const char *problem = fill(*state, cases[i][0]).problem;

        if (problem == NULL || strstr(problem, cases[i][1]) == NULL || strstr(problem, SECRET) != NULL) {
            fail_msg("%s: %s", cases[i][0], problem != NULL ? problem : "accepted");
        }
    }
}

static void a_declared_class_decides_what_a_name_means(void **state)
{
    struct fixture *fixture = *state;
    const struct placeholder_sources sources = {.read_file = read_file};
    struct config_setting settings[] = {
        {.name = "config.providers.file.class", .value = "com.example.Encrypted"},
        {.name = "key", .value = "${file:/secrets.properties:shop}"},
    };

    placeholders_fill(settings, ARRAY_COUNT(settings), &sources, &fixture->arena);
    assert_non_null(settings[1].problem);
    assert_int_equal(reads, 0);
}

static void an_escaped_value_is_read_back(void **state)
{
    static const char *const values[] = {"plain", "${env:COUNT}", "$${a}${", "${$}", "}${", "${env:open"};
    struct fixture *fixture = *state;

    for (size_t i = 0; i < ARRAY_COUNT(values); i++) {
        assert_string_equal(fill(fixture, placeholders_escape(values[i], &fixture->arena)).value, values[i]);
    }
}

static void work_and_memory_are_bounded(void **state)
{
    struct fixture *fixture = *state;

    for (int i = 0; i < 1000; i++) {
        buffer_append_format(&fixture->problems, "${file:/secrets.properties:shop}");
    }
    buffer_append(&fixture->problems, "", 1);
    assert_int_equal(strlen(fill(fixture, (const char *)fixture->problems.data).value), 2000);
    assert_int_equal(reads, 1);
    buffer_clear(&fixture->problems);
    for (int i = 0; i < 1000; i++) {
        buffer_append_format(&fixture->problems, "${directory:/run:large}");
    }
    buffer_append(&fixture->problems, "", 1);
    assert_non_null(strstr(fill(fixture, (const char *)fixture->problems.data).problem, "more than 8 MiB"));
    assert_int_equal(reads, 1 + 9);
}

static void report(void *context, const char *problem)
{
    buffer_append_format(context, "%s\n", problem);
}

/* Returns the problems, or else what --check-config prints. */
static const char *read_node(struct fixture *fixture, const char *file, const char *flag)
{
    struct one_file_disk disk;
    struct config_problem problem;

    one_file_disk_init(&disk, "f", file);
    const struct config_inputs inputs = {.disk = &disk.disk,
                                         .path = "f",
                                         .environment = (char *const *)(uintptr_t)variables,
                                         .settings = &flag,
                                         .setting_count = flag != NULL ? 1 : 0,
                                         .report = report,
                                         .context = &fixture->problems};

    if (config_read(node_config_schema(), &inputs, &fixture->config, &problem) == STATUS_OK) {
        config_print(fixture->config, &fixture->problems);
    }
    buffer_append(&fixture->problems, "", 1);
    return (const char *)fixture->problems.data;
}

static void a_server_uses_the_values_and_prints_no_secret(void **state)
{
    struct fixture *fixture = *state;
    struct config_problem problem;
    struct sasl_listener login;
    const char *printed = read_node(
        fixture,
        NODE "config.providers=env\nconfig.providers.env.class=" PROVIDER "EnvVarConfigProvider\n"
             "config.providers.env.param.allowlist.pattern=.*\n"
             "listener.name.a.plain.sasl.jaas.config=org.apache.kafka.common.security.plain.PlainLoginModule required "
             "user_shop=\"${env:SHOP_PASSWORD}\";\n"
             "num.partitions=${env:COUNT}\nbroker.rack=${env:SHOP_PASSWORD}\nlog.dirs=${env:MISSING}\n"
             "kafka.logs.dir=${kafka.home}\n",
        "log.dirs=/data/${env:COUNT}");

    assert_non_null(fixture->config);
    assert_int_equal(sasl_config_read(fixture->config, STRING("A"), &fixture->arena, &login, &problem), STATUS_OK);
    assert_true(string_is(jaas_find(&login.plain, STRING("shop"))->password, SECRET));
    assert_string_equal(config_string(fixture->config, "broker.rack"), SECRET);
    assert_true(string_is(config_find(fixture->config, STRING("log.dirs"))->value.text, "/data/6"));
    assert_non_null(strstr(printed, "\nnum.partitions=6 "));
    assert_non_null(strstr(printed, "\nbroker.rack=${env:SHOP_PASSWORD} "));
    assert_null(strstr(printed, SECRET));
}

static void a_server_names_each_setting_that_it_cannot_fill_in(void **state)
{
    struct fixture *fixture = *state;
    const char *problems = read_node(fixture,
                                     NODE "ssl.key.password=${env:MISSING}\nnum.partitions=${env:SHOP_PASSWORD}\n"
                                          "listener.name.a.ssl.key.password=${shop.password}\n",
                                     NULL);

    assert_null(fixture->config);
    assert_non_null(strstr(problems, "f: line 3: ssl.key.password: cannot fill in ${env:MISSING}"));
    assert_non_null(strstr(problems, "f: line 4: num.partitions: \"${env:SHOP_PASSWORD}\" does not give a valid"));
    assert_non_null(strstr(problems, "f: line 5: listener.name.a.ssl.key.password: the value has a placeholder"));
    assert_null(strstr(problems, SECRET));
}

static void a_server_prints_no_key_that_is_in_the_wrong_place(void **state)
{
    const char *problems = read_node(*state, NODE "ssl.keystore.location=${env:PEM}\n"
                                                  "ssl.keystore.key=-----BEGIN PRIVATE KEY-----\nMIGHAg+A/1==\n", NULL);

    assert_non_null(strstr(problems, "line 3: ssl.keystore.location: the placeholder gives a file's contents"));
    assert_non_null(strstr(problems, "line 5: this line is no setting"));
    assert_null(strstr(problems, "MIGH"));
}

static void a_placeholder_that_fails_causes_no_further_problem(void **state)
{
    const char *file = NODE "listener.security.protocol.map=PLAINTEXT:PLAINTEXT,CONTROLLER:SASL_PLAINTEXT\n"
                            "listener.name.controller.sasl.jaas.config=${env:MISSING}\n";

    assert_string_equal(read_node(*state, file, NULL),
                        "f: line 4: listener.name.controller.sasl.jaas.config: cannot fill in ${env:MISSING}: the "
                        "variable is not set\n");
}

#define TEST(name) cmocka_unit_test_setup_teardown(name, setup, teardown)

int main(void)
{
    const struct CMUnitTest tests[] = {
        TEST(a_server_prints_no_key_that_is_in_the_wrong_place),
        TEST(a_placeholder_that_fails_causes_no_further_problem),
        TEST(each_provider_gives_its_value),
        TEST(no_other_placeholder_becomes_a_value),
        TEST(a_declared_class_decides_what_a_name_means),
        TEST(an_escaped_value_is_read_back),
        TEST(work_and_memory_are_bounded),
        TEST(a_server_uses_the_values_and_prints_no_secret),
        TEST(a_server_names_each_setting_that_it_cannot_fill_in),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}

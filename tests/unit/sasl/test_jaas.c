/* JAAS texts as Kafka's configurations have them, and broken ones. */
#include "common/sasl/jaas.h"
#include "common/sasl/jaas_file.h"
#include "tests/unit/sasl/tests.h"

#include <setjmp.h>
#include <stdarg.h>

#include <cmocka.h>

#define PLAIN_MODULE "org.apache.kafka.common.security.plain.PlainLoginModule"
#define SCRAM_MODULE "org.apache.kafka.common.security.scram.ScramLoginModule"

static int set_up(void **state)
{
    static struct arena arena;

    arena_init(&arena, 1 << 20);
    *state = &arena;
    return 0;
}

static int tear_down(void **state)
{
    arena_deinit(*state);
    return 0;
}

static enum status read_text(void **state, const char *text, struct jaas *jaas, const char **why)
{
    *jaas = (struct jaas){0};
    return jaas_read(string_of(text), *state, jaas, why);
}

static void names_and_passwords_are_read(void **state)
{
    struct jaas jaas;
    const char *why;

    assert_int_equal(read_text(state,
                               PLAIN_MODULE " required\n  username=\"admin\" password=\"a;b=\\\"c\\\" \\101\\n\"\n"
                                            "  user_admin=\"x\" user_al.ice@home = \"\" serviceName=kafka"
                                            " user_bob=y;\n",
                               &jaas, &why),
                     STATUS_OK);
    assert_false(jaas.scram);
    assert_true(string_is(jaas.username, "admin"));
    assert_true(string_is(jaas.password, "a;b=\"c\" A\n"));
    assert_int_equal(jaas.user_count, 3);
    assert_true(string_is(jaas_find(&jaas, STRING("admin"))->password, "x"));
    assert_true(string_is(jaas_find(&jaas, STRING("al.ice@home"))->password, ""));
    assert_true(string_is(jaas_find(&jaas, STRING("bob"))->password, "y"));
    assert_null(jaas_find(&jaas, STRING("carol")));
    assert_int_equal(read_text(state, SCRAM_MODULE " required;", &jaas, &why), STATUS_OK);
    assert_true(jaas.scram);
    assert_null(jaas.username.data);
}

static void the_syntax_is_that_of_kafkas_tokenizer(void **state)
{
    struct jaas jaas;
    const char *why;

    assert_int_equal(read_text(state,
                               "/* ours */ " PLAIN_MODULE " REQUIRED username='a\"b' password='it\\'s; // kept'\n"
                               " // user_gone=\"x\"\n /* user_gone='y' */ \"user_c d\"=\"old\" 'user_c d'='new';//",
                               &jaas, &why),
                     STATUS_OK);
    assert_true(string_is(jaas.username, "a\"b"));
    assert_true(string_is(jaas.password, "it's; // kept"));
    assert_null(jaas_find(&jaas, STRING("gone")));
    assert_true(string_is(jaas_find(&jaas, STRING("c d"))->password, "new"));
}

static void what_is_broken_is_told(void **state)
{
    static const struct {
        const char *text;
        const char *why;
    } cases[] = {
        {"", "must begin"},
        {"com.example.Module required;", "must begin"},
        {PLAIN_MODULE, "\"required\""},
        {PLAIN_MODULE " username=\"a\";", "\"required\""},
        {PLAIN_MODULE " required username=\"a\"", "semicolon"},
        {PLAIN_MODULE " required username=\"a;", "unterminated"},
        {PLAIN_MODULE " required username=\"a\\\";", "unterminated"},
        {PLAIN_MODULE " required username;", "NAME="},
        {PLAIN_MODULE " required =b;", "NAME="},
        {PLAIN_MODULE " required username='a\";", "unterminated"},
        {PLAIN_MODULE " required /* username=a;", "semicolon"},
        {PLAIN_MODULE " required; " PLAIN_MODULE " required;", "one login module"},
    };
    struct jaas jaas;
    const char *why;

    for (size_t i = 0; i < sizeof(cases) / sizeof(*cases); i++) {
        assert_int_equal(read_text(state, cases[i].text, &jaas, &why), STATUS_INVALID);
        assert_non_null(strstr(why, cases[i].why));
    }
}

static struct jaas read_for(void **state, const char *text, enum sasl_mechanism mechanism)
{
    struct jaas_problem problem;
    struct jaas jaas;

    assert_int_equal(jaas_read_for(string_of(text), mechanism, *state, &jaas, &problem), STATUS_OK);
    return jaas;
}

static void each_module_serves_its_mechanism(void **state)
{
    const char *both = PLAIN_MODULE " required username=a password=1 user_x=first;"
                       SCRAM_MODULE " required username=b password=2 user_y=unused;"
                       PLAIN_MODULE " optional username=c password=3 user_x=second user_z=\"\\351\";";
    const struct jaas plain = read_for(state, both, SASL_PLAIN);

    assert_true(string_is(plain.username, "a") && string_is(plain.password, "1"));
    assert_true(string_is(jaas_find(&plain, STRING("x"))->password, "first"));
    assert_true(string_is(jaas_find(&plain, STRING("z"))->password, "\xc3\xa9"));
    assert_null(jaas_find(&plain, STRING("y")));
    assert_true(string_is(read_for(state, both, SASL_SCRAM_SHA_256).password, "2"));
    assert_true(string_is(read_for(state, SCRAM_MODULE " required; " PLAIN_MODULE " required username=a password=1;",
                                   SASL_SCRAM_SHA_512).username, "a"));
}

static void a_file_gives_its_sections_without_comments(void **state)
{
    const struct string text = STRING("/* KafkaServer { old }; */ Client { x.Y required a=\"KafkaServer {\"; };\r\n"
                                      "\"in.KafkaServer\"{}\rKafkaServer{ M required // ${old}\n c=\"}\" d=e/**/; }");
    struct jaas_file file;

    assert_int_equal(jaas_file_read(text, *state, &file), STATUS_OK);
    assert_int_equal(file.count, 3);
    assert_true(string_is(file.sections[1].name, "in.KafkaServer"));
    assert_true(string_is(file.sections[2].name, "KafkaServer"));
    assert_string_equal(file.sections[2].text.data, "M required \nc = \"}\" d = e ; ");
    assert_int_equal(file.sections[2].line, 3);
}

static void a_broken_file_is_reported_with_its_line(void **state)
{
    static const struct {
        const char *text;
        int line;
        const char *why;
    } cases[] = {
        {"A {\n M required a=\"b\"\n};", 3, "the semicolon that ends the login module"},
        {"A {\n M required a=\"b\n c=\"d\";\n};", 2, "does not end on its line"},
        {"A {\n M required;\n", 3, "the } that ends the section"},
        {"A { M; };", 1, "\"required\""},
        {"# a comment\nA {};", 1, "a comment begins with //"},
        {"A {};\nA {};", 2, "the same name"},
        {"A {};\n};", 2, "the name of a section"},
    };
    struct jaas_file file;

    for (size_t i = 0; i < sizeof(cases) / sizeof(*cases); i++) {
        assert_int_equal(jaas_file_read(string_of(cases[i].text), *state, &file), STATUS_INVALID);
        assert_int_equal(file.line, cases[i].line);
        assert_non_null(strstr(file.why, cases[i].why));
    }
}

int run_jaas_tests(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test_setup_teardown(names_and_passwords_are_read, set_up, tear_down),
        cmocka_unit_test_setup_teardown(the_syntax_is_that_of_kafkas_tokenizer, set_up, tear_down),
        cmocka_unit_test_setup_teardown(what_is_broken_is_told, set_up, tear_down),
        cmocka_unit_test_setup_teardown(each_module_serves_its_mechanism, set_up, tear_down),
        cmocka_unit_test_setup_teardown(a_file_gives_its_sections_without_comments, set_up, tear_down),
        cmocka_unit_test_setup_teardown(a_broken_file_is_reported_with_its_line, set_up, tear_down),
    };

    return cmocka_run_group_tests_name("jaas", tests, NULL, NULL);
}

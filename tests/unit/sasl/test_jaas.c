/* JAAS texts as Kafka's configurations have them, and broken ones. */
#include "common/sasl/jaas.h"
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

int run_jaas_tests(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test_setup_teardown(names_and_passwords_are_read, set_up, tear_down),
        cmocka_unit_test_setup_teardown(the_syntax_is_that_of_kafkas_tokenizer, set_up, tear_down),
        cmocka_unit_test_setup_teardown(what_is_broken_is_told, set_up, tear_down),
    };

    return cmocka_run_group_tests_name("jaas", tests, NULL, NULL);
}

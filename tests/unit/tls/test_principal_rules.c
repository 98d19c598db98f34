/* ssl.principal.mapping.rules: syntax, meaning and limits. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

#include "common/tls/principal_rules.h"

/* `expected` NULL: the certificate is refused. */
static void assert_maps(const char *text, const char *subject, const char *expected)
{
    char problem[PRINCIPAL_RULES_PROBLEM_MAX];
    struct principal_rules *rules = principal_rules_create(string_of(text), problem);
    struct buffer name;

    assert_non_null(rules);
    buffer_init(&name);
    assert_int_equal(principal_rules_apply(rules, string_of(subject), &name) == NULL, expected != NULL);
    if (expected != NULL) {
        buffer_append(&name, "", 1);
        assert_string_equal((const char *)name.data, expected);
    }
    buffer_deinit(&name);
    principal_rules_destroy(rules);
}

static void assert_invalid(const char *text, const char *part)
{
    char problem[PRINCIPAL_RULES_PROBLEM_MAX];

    assert_null(principal_rules_create(string_of(text), problem));
    if (strstr(problem, part) == NULL) {
        fail_msg("%s: \"%s\" lacks \"%s\"", text, problem, part);
    }
}

static void kafkas_documented_examples(void **state)
{
    const char *rules = "RULE:^CN=(.*?),OU=ServiceUsers.*$/$1/,\n"
                        "RULE:^CN=(.*?),OU=(.*?),O=(.*?),L=(.*?),ST=(.*?),C=(.*?)$/$1@$2/L,\n"
                        "RULE:^.*[Cc][Nn]=([a-zA-Z0-9.]*).*$/$1/L,\nDEFAULT";

    (void)state;
    assert_maps(rules, "CN=serviceuser,OU=ServiceUsers,O=Unknown,L=Unknown,ST=Unknown,C=Unknown", "serviceuser");
    assert_maps(rules, "CN=adminUser,OU=Admin,O=Unknown,L=Unknown,ST=Unknown,C=Unknown", "adminuser@admin");
    assert_maps(rules, "O=Example,cn=Host.One", "host.one");
    assert_maps(rules, "OU=Nameless", "OU=Nameless");
}

static void replacements_mean_what_they_do_in_kafka(void **state)
{
    static const char *const rows[][3] = {
        {"RULE:^CN=(.*)$/$1/U", "CN=a-z{", "A-Z{"},
        {"RULE:^CN=(.*)$/<$0>/", "CN=a", "<CN=a>"},
        {"RULE:^CN=(.*)$/$1@$4/", "CN=a", "a@$4"},
        {"RULE:^CN=(.*)$/$12/", "CN=a", "a2"},
        {"RULE:(.)(.)(.)(.)(.)(.)(.)(.)(.)(.)(.)/$11$10$12/", "CN=abcdefgh", "hgC2"},
        {"RULE:^CN=(a)?(b)$/[$1]$2/", "CN=b", "[]b"},
        {"RULE:^CN=(.*)\\/(.*)$/$2\\/\\$1\\\\/", "CN=a/b", "b/$1\\"},
        {"RULE:^CN=(\\w{1,2}),O=x$/$1,y/ , , DEFAULT,", "CN=ab,O=x", "ab,y"},
        /* Without anchors the search finds other matches than the one that selected the rule. */
        {"RULE:CN=(.*?)/<$1>/", "CN=a", "<>a"},
        {"RULE:(.*)/$1x/", "CN=a", "CN=axx"},
        {"RULE:.*?/-/", "O=\xc3\xa9", "-O-=-\xc3\xa9-"},
        {"DEFAULT,RULE:.*/x/", "CN=a", "CN=a"},
        {"RULE:^SAN=DNS:([^,]*).*$/$1/", "SAN=DNS:a.example,IP:::1", "a.example"},
    };

    (void)state;
    for (size_t i = 0; i < ARRAY_COUNT(rows); i++) {
        assert_maps(rows[i][0], rows[i][1], rows[i][2]);
    }
}

static void a_certificate_without_a_usable_name_is_refused(void **state)
{
    char subject[PRINCIPAL_NAME_MAX + 1] = "CN=";

    (void)state;
    assert_maps("RULE:^CN=(.*),OU=x$/$1/", "CN=a,OU=y", NULL);
    assert_maps("RULE:CN=a/x/", "CN=ab", NULL);
    assert_maps("RULE:^CN=(.*)$/$1/,DEFAULT", "CN=", NULL);
    assert_maps("RULE:^CN=(.*)$/$1/U,DEFAULT", "CN=anonymous", NULL);
    assert_maps("RULE:^CN=(.*)$/$1/,DEFAULT", "fingerprint=9f86", NULL);
    memset(subject + 3, 'a', PRINCIPAL_NAME_MAX - 3);
    assert_maps("RULE:^(.*)$/$1/", subject, subject);
    assert_maps("RULE:^(.*)$/$1x/", subject, NULL);
}

static void what_is_invalid_is_named(void **state)
{
    struct buffer many;

    (void)state;
    assert_invalid(" , ", "expected 1 to 100 rules");
    assert_invalid("default", "rule 1: expected DEFAULT or RULE:");
    assert_invalid("DEFAULT,RULE:a/b", "rule 2: expected DEFAULT or RULE:");
    assert_invalid("RULE:a/b\\/", "rule 1: expected DEFAULT or RULE:");
    assert_invalid("RULE:a\\", "rule 1: expected DEFAULT or RULE:");
    assert_invalid("DEFAULT/L", "expected a comma");
    assert_invalid("RULE:a/b/LU", "expected a comma");
    assert_invalid("RULE:a/b/c/", "expected a comma");
    assert_invalid("RULE:(a/b/", "missing )");
    assert_invalid("RULE:(?=a)/b/", "(?=");
    assert_invalid("RULE:(a)/$/", "$ must be followed");
    assert_invalid("RULE:(a)/${name}/", "$ must be followed");
    assert_invalid("RULE:a/$1/", "the pattern has none");
    assert_invalid("RULE:()()()()()()()()()()()()()()()()()()()()()()()()()()()()()()()()()/a/", "more than 32 groups");
    buffer_init(&many);
    for (int i = 0; i <= PRINCIPAL_RULES_MAX; i++) {
        buffer_append_format(&many, "DEFAULT,");
    }
    buffer_append(&many, "", 1);
    assert_invalid((const char *)many.data, "expected 1 to 100 rules");
    assert_maps((const char *)many.data + strlen("DEFAULT,"), "CN=a", "CN=a");
    buffer_deinit(&many);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(kafkas_documented_examples),
        cmocka_unit_test(replacements_mean_what_they_do_in_kafka),
        cmocka_unit_test(a_certificate_without_a_usable_name_is_refused),
        cmocka_unit_test(what_is_invalid_is_named),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}

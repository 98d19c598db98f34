/* The logic of the acl and quota commands, and the advice for denials. No server is asked. */
#include "cli/access/acl_rules.h"
#include "cli/access/quota_text.h"
#include "cli/commands.h"
#include "cli/dev/dev_secure.h"
#include "cli/text/acl_text.h"
#include "common/security/acl_verdict.h"
#include "common/wire/error.h"
#include "tests/unit/cli/tests.h"

#include <stdio.h>

#define AUTHORIZER "authorizer.class.name=org.apache.kafka.metadata.authorizer.StandardAuthorizer\n"

struct line {
    char text[256];
    char *words[32];
    struct arguments arguments;
};

static void parse(struct line *line, const char *text)
{
    struct buffer error;
    char *rest = line->text;
    int count = 0;

    snprintf(line->text, sizeof(line->text), "millrace %s", text);
    for (char *word; (word = strsep(&rest, " ")) != NULL;) {
        line->words[count++] = word;
    }
    buffer_init(&error);
    assert_int_equal(arguments_parse(command_table, count, line->words, &line->arguments, &error), STATUS_OK);
    buffer_deinit(&error);
}

/* `rules` is initialized here. */
static bool read_rules(const char *text, struct acl_list *rules)
{
    struct line line;

    parse(&line, text);
    acl_list_init(rules);
    const bool read = acl_rules_read(&line.arguments, strncmp(text, "acl rm", 6) == 0, rules);

    arguments_deinit(&line.arguments);
    return read;
}

static void expect_text(struct buffer *text, const char *expected)
{
    buffer_append(text, "", 1);
    assert_string_equal((const char *)text->data, expected);
    buffer_deinit(text);
}

static void command_lines_become_acls(void **state)
{
    static const char *const cases[][2] = {
        {"acl add a producer topic:t topic:t", "Allow User:a Write on topic:t;"},
        {"acl create User:a consumer topic:t* group:*", "Allow User:a Read on topic:t*;Allow User:a Read on group:*;"},
        {"acl add a transactional txn:x topic:t group:g",
         "Allow User:a Write on topic:t;Allow User:a Read on group:g;Allow User:a Write on transactional-id:x;"},
        {"acl add a streams group:app --from in --to topic:out",
         "Allow User:a Read on topic:in;Allow User:a Write on topic:out;Allow User:a Read on topic:app-*;"
         "Allow User:a Write on topic:app-*;Allow User:a Create on topic:app-*;Allow User:a Delete on topic:app-*;"
         "Allow User:a Read on group:app;Allow User:a Write on transactional-id:app-*;"},
        {"acl add * alter-configs,DESCRIBE cluster --deny --host 0:0:0:0:0:0:0:1",
         "Deny User:* Describe on cluster from ::1;Deny User:* AlterConfigs on cluster from ::1;"},
        {"acl add Group:g team topic:p.*", "Allow Group:g All on topic:dlq.p.*;Allow Group:g All on topic:p.*;"
                                           "Allow Group:g All on topic:p/*;"
                                           "Allow Group:g All on group:p.*;Allow Group:g All on transactional-id:p.*;"},
        {"acl add a team topic:o.p-q-*", "Allow User:a All on topic:dlq.o.p-q-*;Allow User:a All on topic:o.p-q-*;"
                                         "Allow User:a All on topic:o/p-q-*;Allow User:a All on group:o.p-q-*;"
                                         "Allow User:a All on transactional-id:o.p-q-*;"},
        {"acl add a team topic:p_*", "Allow User:a All on topic:dlq.p_*;Allow User:a All on topic:p_*;"
                                     "Allow User:a All on group:p_*;Allow User:a All on transactional-id:p_*;"},
        {"acl add a team topic:google.*", "Allow User:a All on topic:dlq.google.*;Allow User:a All on topic:google.*;"
                                          "Allow User:a All on group:google.*;"
                                          "Allow User:a All on transactional-id:google.*;"},
        {"acl add a CreateTokens user:b user:User:b user:*",
         "Allow User:a CreateTokens on user:*;Allow User:a CreateTokens on user:User:b;"},
        {"acl add CN=a:b Read group:a:\\*\\\\", "Allow User:CN=a:b Read on group:a:\\*\\\\;"},
    };
    struct acl_list rules;
    struct buffer text;

    (void)state;
    for (size_t i = 0; i < ARRAY_COUNT(cases); i++) {
        assert_true(read_rules(cases[i][0], &rules));
        buffer_init(&text);
        for (size_t k = 0; k < rules.count; k++) {
            acl_append(&text, &rules.items[k]);
            buffer_append(&text, ";", 1);
        }
        expect_text(&text, cases[i][1]);
        acl_list_deinit(&rules);
    }
}

static void acls_that_could_never_apply_are_refused(void **state)
{
    static const char *const lines[] = {
        "acl add a Write orders",        "acl add a Write topic:",           "acl add a Write topic:*-logs",
        "acl add a Write group:g",       "acl add a Wrote topic:t",          "acl add a Read, topic:t",
        "acl add a any topic:t",         "acl add any Read topic:t",         "acl add User: Read topic:t",
        "acl add a Alter cluster:other", "acl add a consumer group:g",       "acl add a producer topic:t group:g",
        "acl add a streams topic:t",     "acl add a producer topic:t --deny", "acl add a Read topic:t --from u",
        "acl add a Read topic:t,u",      "acl add team-* Read topic:t",      "acl add Group:* Read topic:t",
        "acl add a team topic:t",        "acl add a team topic:*",           "acl add Group: Read topic:t",
        "acl rm a producer",             "acl add a Read topic:t --host 10.0.0.0/8",
    };
    struct acl_list rules;

    (void)state;
    for (size_t i = 0; i < ARRAY_COUNT(lines); i++) {
        assert_false(read_rules(lines[i], &rules));
        acl_list_deinit(&rules);
    }
}

static void removing_a_right_leaves_denials(void **state)
{
    static const struct {
        const char *line;
        bool allowing;
        bool denying;
    } cases[] = {
        {"acl rm a", true, true},
        {"acl rm any any topic:t", true, true},
        {"acl rm a Write", true, false},
        {"acl rm a producer topic:t", true, false},
        {"acl rm a Write topic:t --deny", false, true},
        {"acl rm a --deny", false, true},
        {"acl rm a Write topic:*", false, false},
        {"acl rm a Write topic:t --host 10.0.0.2", false, false},
        {"acl rm *", false, false},
    };
    struct acl acl = {STRING("t"), STRING("User:a"), STRING("10.0.0.1"), ACL_TOPIC, ACL_LITERAL, ACL_WRITE, ACL_ALLOW};
    struct acl_list filters;

    (void)state;
    for (size_t i = 0; i < ARRAY_COUNT(cases); i++) {
        assert_true(read_rules(cases[i].line, &filters));
        assert_int_equal(filters.count, 1);
        acl.permission = ACL_ALLOW;
        assert_int_equal(acl_filter_selects(filters.items, &acl), cases[i].allowing);
        acl.permission = ACL_DENY;
        assert_int_equal(acl_filter_selects(filters.items, &acl), cases[i].denying);
        acl_list_deinit(&filters);
    }
}

static void the_verdict_names_what_decides(void **state)
{
    const struct acl acls[] = {
        {STRING("t"), STRING("User:a"), STRING("*"), ACL_TOPIC, ACL_PREFIXED, ACL_WRITE, ACL_ALLOW},
        {STRING("t2"), STRING("User:*"), STRING("*"), ACL_TOPIC, ACL_LITERAL, ACL_WRITE, ACL_DENY},
    };
    const struct {
        const char *principal;
        const char *topic;
        const struct acl *rule;
        enum acl_operation operation;
        enum acl_reason reason;
        bool allowed;
    } cases[] = {
        {"User:a", "t1", &acls[0], ACL_WRITE, ACL_REASON_RULE, true},
        {"User:a", "t2", &acls[1], ACL_WRITE, ACL_REASON_RULE, false},
        {"User:a", "t2", &acls[0], ACL_DESCRIBE, ACL_REASON_RULE, true},
        {"User:b", "t1", NULL, ACL_WRITE, ACL_REASON_DEFAULT, false},
        {"User:b", "u", NULL, ACL_WRITE, ACL_REASON_NO_ACL, true},
        {"User:root", "t2", NULL, ACL_WRITE, ACL_REASON_SUPER_USER, true},
        {"User:node", "t2", NULL, ACL_WRITE, ACL_REASON_MEMBER, true},
    };
    const struct acl_settings settings = {.super_users = STRING("User:root"), .enabled = true, .allow_if_no_acl = true};

    (void)state;
    for (size_t i = 0; i < ARRAY_COUNT(cases); i++) {
        const struct acl question = {.name = string_of(cases[i].topic),
                                     .principal = string_of(cases[i].principal),
                                     .host = ACL_WILDCARD,
                                     .resource_type = ACL_TOPIC,
                                     .operation = (int8_t)cases[i].operation};
        const struct acl_verdict verdict = acl_decide(&question, STRING_NULL, &settings, STRING("User:node"), acls, 2);

        assert_int_equal(verdict.allowed, cases[i].allowed);
        assert_int_equal(verdict.reason, cases[i].reason);
        assert_ptr_equal(verdict.rule, cases[i].rule);
        assert_true(acl_decide(&question, STRING_NULL, &(struct acl_settings){0}, STRING_NULL, acls, 2).allowed);
    }
}

static void a_denial_names_the_grant(void **state)
{
    const struct named_resource group = {ACL_GROUP, STRING("g*")};
    struct buffer text;
    struct line line;

    (void)state;
    parse(&line, "group seek g* t");
    buffer_init(&text);
    assert_false(denial_advice(&line.arguments, ERROR_NOT_COORDINATOR, STRING("a"), group, &text));
    assert_true(denial_advice(&line.arguments, ERROR_TOPIC_AUTHORIZATION_FAILED, STRING_NULL, group, &text));
    expect_text(&text, "this needs Read on topic:t; an administrator can grant it: millrace acl add USER Read topic:t");
    buffer_init(&text);
    assert_true(denial_advice(&line.arguments, ERROR_GROUP_AUTHORIZATION_FAILED, STRING("a b"), group, &text));
    expect_text(&text, "this needs Read on group:g\\*; an administrator can grant it: "
                       "millrace acl add 'a b' Read 'group:g\\*'");
    arguments_deinit(&line.arguments);
    parse(&line, "config set group g errors.deadletterqueue.topic.name=d");
    buffer_init(&text);
    assert_true(denial_advice(&line.arguments, ERROR_TOPIC_AUTHORIZATION_FAILED, STRING("a"), group, &text));
    expect_text(&text, "this needs Write on topic:d; an administrator can grant it: millrace acl add a Write topic:d");
    arguments_deinit(&line.arguments);
}

static void quotas_have_units(void **state)
{
    static const struct {
        const char *typed;
        const char *shown; /* NULL: refused */
        enum quota_kind kind;
    } cases[] = {
        {"10MiB/s", "10MiB/s", QUOTA_PRODUCE}, {"1048576", "1MiB/s", QUOTA_PRODUCE}, {"500KB", "500KB/s", QUOTA_FETCH},
        {"1001", "1001B/s", QUOTA_FETCH},      {"12.5%", "12.5%", QUOTA_REQUEST},    {"0.5", "0.5/s", QUOTA_MUTATIONS},
        {"0", NULL, QUOTA_PRODUCE},            {"-1", NULL, QUOTA_REQUEST},          {"10Mbit", NULL, QUOTA_FETCH},
        {"nan", NULL, QUOTA_REQUEST},          {"5%", NULL, QUOTA_CONNECTIONS},      {"", NULL, QUOTA_PRODUCE},
    };
    struct config_problem problem;
    struct buffer text;
    double value;

    (void)state;
    for (size_t i = 0; i < ARRAY_COUNT(cases); i++) {
        assert_int_equal(quota_parse_value(cases[i].kind, cases[i].typed, &value, &problem), cases[i].shown != NULL);
        if (cases[i].shown != NULL) {
            buffer_init(&text);
            quota_append_value(&text, cases[i].kind, value);
            expect_text(&text, cases[i].shown);
        }
    }
}

static void quota_entities_are_checked(void **state)
{
    static const char *const refused[] = {"user:again", "ip:localhost", "ip:", "topic:t", "client-id:batch-*"};
    struct quota_entity entity = {0};
    struct buffer text;
    struct arena arena;

    (void)state;
    arena_init(&arena, 1 << 20);
    assert_true(quota_is_component("user:CN=a"));
    assert_false(quota_is_component("produce=1:2"));
    assert_null(quota_parse_component("user:*", &arena, &entity));
    for (size_t i = 0; i < ARRAY_COUNT(refused); i++) {
        assert_non_null(quota_parse_component(refused[i], &arena, &entity));
    }
    assert_null(quota_parse_component("client-id:\\*", &arena, &entity));
    assert_int_equal(entity.components[QUOTA_USER].match, QUOTA_DEFAULT);
    assert_string(entity.components[QUOTA_CLIENT_ID].name, "*");
    buffer_init(&text);
    quota_append_entity(&text, &entity);
    expect_text(&text, "user:* client-id:\\*");
    arena_deinit(&arena);
}

static void a_local_cluster_keeps_its_administrator(void **state)
{
    static const char *const cases[][2] = {
        {NULL, AUTHORIZER "super.users=User:client\n"},
        {"super.users=User:a\nb=1\n", AUTHORIZER "super.users=User:a;User:client\nb=1\n"},
        {"super.users=\n", AUTHORIZER "super.users=User:client\n"},
        {AUTHORIZER, "super.users=User:client\n" AUTHORIZER},
        {"authorizer.class.name=\nsuper.users=User:a\n", "authorizer.class.name=\nsuper.users=User:a\n"},
    };
    struct buffer text;

    (void)state;
    for (size_t i = 0; i < ARRAY_COUNT(cases); i++) {
        buffer_init(&text);
        dev_secure_access_lines(string_of(cases[i][0]), &text);
        expect_text(&text, cases[i][1]);
    }
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(command_lines_become_acls),
        cmocka_unit_test(acls_that_could_never_apply_are_refused),
        cmocka_unit_test(removing_a_right_leaves_denials),
        cmocka_unit_test(the_verdict_names_what_decides),
        cmocka_unit_test(a_denial_names_the_grant),
        cmocka_unit_test(quotas_have_units),
        cmocka_unit_test(quota_entities_are_checked),
        cmocka_unit_test(a_local_cluster_keeps_its_administrator),
    };

    return cmocka_run_group_tests_name("access", tests, NULL, NULL);
}

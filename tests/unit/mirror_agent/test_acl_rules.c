/* Which ACLs a link creates and deletes. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

#include "common/base/endian.h"
#include "common/mirror/link_rights.h"
#include "storage-node/mirror/agent/acl_rules.h"
#include "tests/unit/fixtures/images.h"

#define ACLS_MOST 16
#define NAMES(...) \
    ((struct acl_names){(struct string[]){__VA_ARGS__}, sizeof((struct string[]){__VA_ARGS__}) / sizeof(struct string)})

static const struct mirror_link LINK = {.name = {"old", 3}, .acls = true};

/* Takes one of bob's rights to read from a text such as "+t:shop-* -g:billing". + allows and - denies; t, g and x are
 * topics, groups and transactional ids. A capital type marks an ACL that is not the link's, and @ in place of
 * the colon one for an OAuth group. */
static struct stored_acl take_acl(const char **text)
{
    const char *word = *text;
    const size_t size = strcspn(word, " ");
    const bool prefixed = size > 4 && word[size - 1] == '*';
    const int other_type = strchr("gG", word[1]) != NULL ? ACL_GROUP : ACL_TRANSACTIONAL_ID;
    struct stored_acl stored = {
        .acl = {.name = {word + 3, size - 3 - prefixed},
                .principal = word[2] == '@' ? STRING("Group:sales") : STRING("User:bob"),
                .host = ACL_WILDCARD,
                .resource_type = (int8_t)(strchr("tT", word[1]) != NULL ? ACL_TOPIC : other_type),
                .pattern_type = prefixed ? ACL_PREFIXED : ACL_LITERAL,
                .operation = ACL_READ,
                .permission = word[0] == '+' ? ACL_ALLOW : ACL_DENY}};

    store_i64(stored.id.data, word[1] >= 'a' ? mirror_acl_id_prefix(LINK.name) : 1);
    stored.id.data[15] = (uint8_t)strlen(word);
    *text += size + (word[size] == ' ');
    return stored;
}

/* `expected` has the names that each stage changes, and then the losses. */
static void assert_plan(struct acl_scope scope, const char *there, const char *here, const char *expected)
{
    struct describe_acls_response_resources_acls entries[ACLS_MOST];
    struct describe_acls_response_resources resources[ACLS_MOST];
    struct describe_acls_response source = {.resources = resources};
    struct string text = STRING("");
    struct image_maker maker;
    struct findings findings;

    image_maker_init(&maker);
    findings_init(&findings);
    for (int i = 0; *there != '\0'; i++) {
        const struct acl acl = take_acl(&there).acl;

        entries[i] = (struct describe_acls_response_resources_acls){
            .principal = acl.principal, .host = acl.host, .operation = ACL_READ, .permission_type = acl.permission};
        resources[source.resources_count++] = (struct describe_acls_response_resources){
            .resource_type = acl.resource_type, .resource_name = acl.name, .pattern_type = acl.pattern_type,
            .acls = &entries[i], .acls_count = 1};
    }
    while (*here != '\0') {
        const struct stored_acl stored = take_acl(&here);

        acl_record_add(&maker.records, &stored);
        maker_apply(&maker);
    }
    scope.link = &LINK;
    scope.acls = image_acls(maker.image);
    const struct acl_plan plan = agent_plan_acls(&source, &scope, &findings.arena, &findings);

    for (int stage = 0; stage < ACL_STAGES; stage++) {
        static const char *const VERBS[] = {"deny", "revoke", "grant", "lift"};

        for (size_t i = 0; i < plan.counts[stage]; i++) {
            const struct acl *acl = &plan.changes[stage][i];

            text = arena_format(&findings.arena, "%s%s %.*s%s;", text.data, VERBS[stage], STRING_ARGS(acl->name),
                                acl->pattern_type == ACL_PREFIXED ? "*" : "");
        }
    }
    for (size_t i = 0; i < findings.count; i++) {
        if (findings.items[i].kind == FINDING_LOSS) {
            text = arena_format(&findings.arena, "%s%s %s;", text.data, findings.items[i].row.name.data,
                                strrchr(findings.items[i].row.subject.data, '/') + 1);
        }
    }
    assert_string_equal(text.data, expected);
    findings_deinit(&findings);
    image_maker_deinit(&maker);
}

static void a_link_copies_the_acls_of_its_topics_and_deletes_only_its_own(void **state)
{
    const struct acl_scope scope = {.mirrors = NAMES(STRING("orders")), .promoted = NAMES(STRING("moved"))};

    (void)state;
    assert_plan(scope, "+t:orders -t:ord* +t:ord +t:moved +g:* +x:id", "", "deny ord*;grant orders;grant *;grant id;");
    assert_plan(scope, "+t:o*", "+t:o* +t:orders -t:orders -T:or* +t:moved", "revoke orders;lift orders;");
    assert_plan(scope, "", "+t:*", "acl_only_here *;");
    assert_plan(scope, "-t@orders", "", "deny orders;acl_without_effect orders;");
    assert_plan((struct acl_scope){.mirrors = scope.mirrors, .oauth_groups_on = true}, "-t@orders", "", "deny orders;");
}

static void an_acl_that_covers_a_local_resource_is_confined(void **state)
{
    struct acl_scope scope = {.mirrors = NAMES(STRING("a1"), STRING("b1")),
                              .local_topics = NAMES(STRING("a2")),
                              .local_groups = NAMES(STRING("ours")),
                              .link_groups = NAMES(STRING("*"), STRING("theirs"))};

    (void)state;
    assert_plan(scope, "+t:a* +t:b*", "", "grant a1;grant b*;acl_confined a*;");
    assert_plan(scope, "+t:a*", "+t:a1", "acl_confined a*;");
    assert_plan(scope, "+t:a*", "+t:a1 +T:a*", "revoke a1;");
    assert_plan(scope, "+t:a*", "+t:a*", "");
    assert_plan(scope, "+g:ours", "", "acl_confined ours;");
    assert_plan(scope, "+x:*", "+X:pay*", "acl_confined *;");
    assert_plan(scope, "-g:* +g:new* +t:b1", "+t:b1", "deny theirs;deny new*;grant new*;acl_confined *;");
    assert_plan(scope, "-g:* +g:new*", "-g:theirs -g:new* +g:new*", "acl_confined *;");
    scope.groups_unknown = true;
    assert_plan(scope, "+g:new", "+g:gone -g:gone", "revoke gone;");
}

static void after_a_reversal_the_acls_that_the_source_lacks_are_listed(void **state)
{
    const struct acl_scope scope = {.mirrors = NAMES(STRING("a1"), STRING("b1")),
                                    .reversed = NAMES(STRING("a1")),
                                    .local_groups = NAMES(STRING("ours"))};

    (void)state;
    assert_plan(scope, "+t:a1", "+T:a1 -T:a1 +T:a* +T:b1 +G:ours +G:theirs",
                "acl_only_here a1;acl_only_here a*;acl_only_here theirs;");
}

static void a_topic_that_returns_as_a_new_copy_counts_as_reversed(void **state)
{
    struct mirror_link links[] = {{.name = STRING("far"), .source_cluster_id = STRING("third")},
                                  {.name = STRING("home"), .source_cluster_id = STRING("ours")}};
    struct mirror_topic topics[] = {{.name = STRING("b"), .link = STRING("home")},
                                    {.name = STRING("c"), .link = STRING("far")},
                                    {.name = STRING("d"), .link = STRING("")},
                                    {.name = STRING("f"), .link = STRING("home")}};
    const struct mirror_report report = {.links = links, .links_count = 2, .topics = topics, .topics_count = 4};
    struct acl_scope scope = {.mirrors = NAMES(STRING("a"), STRING("b"), STRING("c"), STRING("d"), STRING("e")),
                              .reversed = NAMES(STRING("a"))};
    struct arena arena;

    (void)state;
    arena_init(&arena, SIZE_MAX / 2);
    acl_scope_add_returning(&scope, &report, STRING("ours"), &arena);
    assert_plan(scope, "", "+T:a +T:b +T:c +T:d +T:e +T:f", "acl_only_here a;acl_only_here b;acl_only_here d;");
    arena_deinit(&arena);
}

static void a_wide_grant_comes_with_its_denials_for_topics_that_do_not_exist_yet(void **state)
{
    struct acl_scope scope = {.mirrors = NAMES(STRING("a1"))};

    (void)state;
    assert_plan(scope, "+t:* -t:secret* +t:other", "", "deny secret*;grant *;");
    assert_plan(scope, "+t:a* -t:a2 -t:b2", "", "deny a2;grant a*;");
    assert_plan(scope, "+t:a* -t:a2", "+t:a* -t:a2", "");
    scope.local_topics = NAMES(STRING("ours"));
    assert_plan(scope, "+t:* -t:secret* -t:ours", "", "grant a1;acl_confined *;");
}

static void a_user_of_a_promoted_topic_keeps_its_groups_and_transactional_ids(void **state)
{
    const struct acl_scope scope = {.mirrors = NAMES(STRING("orders")), .promoted = NAMES(STRING("moved"))};

    (void)state;
    assert_plan(scope, "", "+t:moved +g:app +x:id", "acl_only_here app;acl_only_here id;");
    assert_plan(scope, "", "+t:orders +g:app", "revoke orders;revoke app;");
}

static void the_acls_of_imported_schemas_come_with_the_registry(void **state)
{
    const struct acl_names registry = NAMES(STRING("_schemas"));

    (void)state;
    assert_plan((struct acl_scope){.mirrors = NAMES(STRING("a1"))}, "+t:pay/* -t:pay*", "", "");
    assert_plan((struct acl_scope){.mirrors = registry}, "+t:pay/* +t:pay.* -t:web*", "", "grant pay/*;");
    assert_plan((struct acl_scope){.mirrors = registry}, "+t:pay/* -t:pay*", "", "deny pay*;grant pay/*;");
    assert_plan((struct acl_scope){.mirrors = registry}, "", "+t:pay/*", "revoke pay/*;");
    assert_plan((struct acl_scope){.promoted = registry}, "", "+t:pay/*", "");
}

static void an_acl_that_is_not_valid_here_is_a_loss(void **state)
{
    (void)state;
    assert_plan((struct acl_scope){.link = &LINK}, "+g: +g:app", "", "grant app;acl_refused ;");
}

static void without_copying_only_the_acls_of_applications_are_missing(void **state)
{
    static const struct {
        const char *principal;
        int8_t operation;
        int8_t permission;
        size_t losses;
    } CASES[] = {{"User:bob", ACL_WRITE, ACL_ALLOW, 1},
                 {"User:bob", ACL_READ, ACL_DENY, 1},
                 {"User:bob", ACL_WRITE, ACL_DENY, 0},
                 {"User:mirror", ACL_READ, ACL_ALLOW, 0}};
    struct image_maker maker;

    (void)state;
    image_maker_init(&maker);
    const struct acl_scope scope = {.link = &LINK, .acls = image_acls(maker.image), .mirrors = NAMES(STRING("a1"))};

    for (size_t i = 0; i < ARRAY_COUNT(CASES); i++) {
        struct describe_acls_response_resources_acls entry = {.principal = string_of(CASES[i].principal),
                                                              .host = ACL_WILDCARD,
                                                              .operation = CASES[i].operation,
                                                              .permission_type = CASES[i].permission};
        struct describe_acls_response_resources resource = {
            .resource_type = ACL_TOPIC, .resource_name = STRING("a"), .pattern_type = ACL_PREFIXED,
            .acls = &entry, .acls_count = 1};
        const struct describe_acls_response source = {.resources = &resource, .resources_count = 1};
        struct findings findings;

        findings_init(&findings);
        agent_find_missing_acls(&source, &scope, STRING("mirror"), &findings.arena, &findings);
        assert_int_equal(findings.count, CASES[i].losses);
        findings_deinit(&findings);
    }
    image_maker_deinit(&maker);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(a_link_copies_the_acls_of_its_topics_and_deletes_only_its_own),
        cmocka_unit_test(an_acl_that_covers_a_local_resource_is_confined),
        cmocka_unit_test(after_a_reversal_the_acls_that_the_source_lacks_are_listed),
        cmocka_unit_test(a_topic_that_returns_as_a_new_copy_counts_as_reversed),
        cmocka_unit_test(a_wide_grant_comes_with_its_denials_for_topics_that_do_not_exist_yet),
        cmocka_unit_test(a_user_of_a_promoted_topic_keeps_its_groups_and_transactional_ids),
        cmocka_unit_test(the_acls_of_imported_schemas_come_with_the_registry),
        cmocka_unit_test(an_acl_that_is_not_valid_here_is_a_loss),
        cmocka_unit_test(without_copying_only_the_acls_of_applications_are_missing),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}

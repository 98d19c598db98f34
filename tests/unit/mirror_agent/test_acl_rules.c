/* Which ACLs a link creates and deletes. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

#include "common/base/endian.h"
#include "common/base/memory.h"
#include "common/mirror/stored.h"
#include "common/wire/error.h"
#include "storage-node/mirror/agent/acl_rules.h"
#include "tests/unit/fixtures/images.h"

struct fixture {
    struct image_maker maker;
    struct arena arena;
    struct findings findings;
    uint8_t acl_count;
};

static int setup(void **state)
{
    struct fixture *fixture = memory_alloc_zero(1, sizeof(*fixture));

    image_maker_init(&fixture->maker);
    arena_init(&fixture->arena, SIZE_MAX / 2);
    findings_init(&fixture->findings);
    *state = fixture;
    return 0;
}

static int teardown(void **state)
{
    struct fixture *fixture = *state;

    findings_deinit(&fixture->findings);
    arena_deinit(&fixture->arena);
    image_maker_deinit(&fixture->maker);
    memory_free(fixture);
    return 0;
}

static void store_acl(struct fixture *fixture, const char *topic, enum acl_permission permission, const char *link)
{
    struct stored_acl stored = {.acl = {.name = string_of(topic),
                                        .principal = STRING("User:bob"),
                                        .host = ACL_WILDCARD,
                                        .resource_type = ACL_TOPIC,
                                        .pattern_type = ACL_LITERAL,
                                        .operation = ACL_READ,
                                        .permission = (int8_t)permission}};

    store_i64(stored.id.data, agent_acl_id_prefix(string_of(link)));
    stored.id.data[15] = ++fixture->acl_count;
    acl_record_add(&fixture->maker.records, &stored);
    maker_apply(&fixture->maker);
}

static void a_link_copies_the_acls_of_its_topics_and_deletes_only_its_own(void **state)
{
    struct fixture *fixture = *state;
    struct describe_acls_response_resources_acls entries[] = {
        {.principal = STRING("User:bob"), .host = ACL_WILDCARD, .operation = ACL_READ, .permission_type = ACL_ALLOW},
        {.principal = STRING("User:eve"), .host = ACL_WILDCARD, .operation = ACL_READ, .permission_type = ACL_DENY}};
    struct describe_acls_response_resources resources[] = {
        {.resource_type = ACL_TOPIC, .resource_name = STRING("orders"), .pattern_type = ACL_LITERAL},
        {.resource_type = ACL_TOPIC, .resource_name = STRING("ord"), .pattern_type = ACL_PREFIXED},
        {.resource_type = ACL_GROUP, .resource_name = STRING("billing"), .pattern_type = ACL_LITERAL},
        {.resource_type = ACL_TOPIC, .resource_name = STRING("ord"), .pattern_type = ACL_LITERAL},
        {.resource_type = ACL_TOPIC, .resource_name = STRING("moved"), .pattern_type = ACL_LITERAL},
        {.resource_type = ACL_CLUSTER, .resource_name = ACL_CLUSTER_NAME, .pattern_type = ACL_LITERAL}};
    const struct describe_acls_response source = {.resources = resources, .resources_count = ARRAY_COUNT(resources)};
    const struct mirror_link link = {.name = STRING("old")};
    const struct mirror_topic topics[] = {{.name = STRING("moved"), .state = MIRROR_PROMOTED},
                                          {.name = STRING("orders"), .state = MIRROR_COPYING},
                                          {.name = STRING("stock"), .state = MIRROR_COPYING}};

    for (size_t i = 0; i < ARRAY_COUNT(resources); i++) {
        resources[i].acls = entries;
        resources[i].acls_count = ARRAY_COUNT(entries);
    }
    store_acl(fixture, "orders", ACL_ALLOW, "old");
    store_acl(fixture, "orders", ACL_DENY, "old");
    store_acl(fixture, "stock", ACL_ALLOW, "old");
    store_acl(fixture, "stock", ACL_DENY, "another");
    store_acl(fixture, "moved", ACL_DENY, "old");
    const struct acl_plan plan = agent_plan_acls(&source, image_acls(fixture->maker.image), &link, topics,
                                                 ARRAY_COUNT(topics), &fixture->arena, &fixture->findings);

    assert_int_equal(plan.wanted, 6);
    assert_int_equal(plan.counts[ACL_ADD_DENIALS], 3);
    assert_int_equal(plan.counts[ACL_ADD_GRANTS], 2);
    assert_int_equal(plan.counts[ACL_DROP_GRANTS], 1);
    assert_true(string_is(plan.changes[ACL_DROP_GRANTS][0].name, "stock"));
    assert_int_equal(plan.counts[ACL_DROP_DENIALS], 1);
    assert_true(string_is(plan.changes[ACL_DROP_DENIALS][0].name, "orders"));
}

static void a_copied_acl_for_all_topics_is_named(void **state)
{
    struct fixture *fixture = *state;
    struct describe_acls_response_resources_acls entry = {
        .principal = STRING("User:bob"), .host = ACL_WILDCARD, .operation = ACL_READ, .permission_type = ACL_ALLOW};
    struct describe_acls_response_resources all = {.resource_type = ACL_TOPIC,
                                                   .resource_name = ACL_WILDCARD,
                                                   .pattern_type = ACL_LITERAL,
                                                   .acls = &entry,
                                                   .acls_count = 1};
    const struct describe_acls_response source = {.resources = &all, .resources_count = 1};
    const struct mirror_topic topic = {.name = STRING("orders"), .state = MIRROR_COPYING};

    for (size_t copied = 0; copied < 2; copied++) {
        const struct mirror_link link = {.name = STRING("old"), .acls = copied > 0};

        (void)agent_plan_acls(&source, image_acls(fixture->maker.image), &link, &topic, 1, &fixture->arena,
                              &fixture->findings);
        assert_int_equal(fixture->findings.count, copied);
    }
    assert_string_equal(fixture->findings.items[0].row.name.data, "acl_covers_all");
}

int main(void)
{
#define TEST(name) cmocka_unit_test_setup_teardown(name, setup, teardown)
    const struct CMUnitTest tests[] = {
        TEST(a_link_copies_the_acls_of_its_topics_and_deletes_only_its_own),
        TEST(a_copied_acl_for_all_topics_is_named),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}

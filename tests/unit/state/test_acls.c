/* CreateAcls and DeleteAcls, and the decisions of the stored ACLs against a plain model. */
#include "tests/unit/state/fixture.h"

#include "controller/state/access/acl_table.h"

#include "tests/support/image_hash.h"
#include "wire/create_acls.h"
#include "wire/delete_acls.h"
#include "wire/update_features.h"

#define MODEL_MAX 512
#define MODEL_SEEDS 40
#define MODEL_STEPS 40
#define AT_ONCE 4

static const char *const NAMES[] = {"a", "ab", "abc", "abd", "b", "*", "*x"};
static const char *const PRINCIPALS[] = {"User:alice", "User:bob", "User:*", "Group:alice"};
static const char *const HOSTS[] = {"*", "*", "10.0.0.1", "10.0.0.2"};
static const int8_t OPERATIONS[] = {ACL_ALL,      ACL_READ,          ACL_WRITE,
                                    ACL_DESCRIBE, ACL_ALTER_CONFIGS, ACL_DESCRIBE_CONFIGS};
static const struct acl ANY = {.resource_type = ACL_RESOURCE_ANY,
                               .pattern_type = ACL_PATTERN_ANY,
                               .operation = ACL_OPERATION_ANY,
                               .permission = ACL_PERMISSION_ANY};

#define PICK(prng, array) (array)[prng_next(prng) % ARRAY_COUNT(array)]

/* The error of the last item. */
static int16_t create(struct fixture *fixture, const struct acl *acls, int32_t count)
{
    struct create_acls_request_creations rows[AT_ONCE];
    struct create_acls_response response;

    for (int32_t i = 0; i < count; i++) {
        rows[i] = (struct create_acls_request_creations){.resource_type = acls[i].resource_type,
                                                         .resource_name = acls[i].name,
                                                         .resource_pattern_type = acls[i].pattern_type,
                                                         .principal = acls[i].principal,
                                                         .host = acls[i].host,
                                                         .operation = acls[i].operation,
                                                         .permission_type = acls[i].permission};
    }
    acl_table_create(decide(fixture), &(struct create_acls_request){.creations = rows, .creations_count = count},
                     &response);
    commit(fixture);
    return response.results[count - 1].error_code;
}

/* The result for the last filter; valid until the next decision. */
static struct delete_acls_response_filter_results remove_acls(struct fixture *fixture, const struct acl *filters,
                                                              int32_t count)
{
    struct delete_acls_request_filters rows[AT_ONCE];
    struct delete_acls_response response;

    for (int32_t i = 0; i < count; i++) {
        rows[i] = (struct delete_acls_request_filters){.resource_type_filter = filters[i].resource_type,
                                                       .resource_name_filter = filters[i].name,
                                                       .pattern_type_filter = filters[i].pattern_type,
                                                       .principal_filter = filters[i].principal,
                                                       .host_filter = filters[i].host,
                                                       .operation = filters[i].operation,
                                                       .permission_type = filters[i].permission};
    }
    acl_table_delete(decide(fixture), &(struct delete_acls_request){.filters = rows, .filters_count = count},
                     &response);
    commit(fixture);
    return response.filter_results[count - 1];
}

static struct acl topic_acl(enum acl_permission permission, enum acl_pattern_type pattern, const char *name)
{
    return (struct acl){string_of(name), STRING("User:alice"), ACL_WILDCARD, ACL_TOPIC, (int8_t)pattern,
                        ACL_WRITE,       (int8_t)permission};
}

static struct acl_view alice(const struct fixture *fixture, const char *address)
{
    return acl_view_of(image_acls(fixture->image), STRING("User:alice"), string_of(address), false);
}

/* --- the model --- */

struct model {
    struct acl acls[MODEL_MAX];
    size_t count;
};

static bool model_covers(const struct acl *acl, int8_t type, const char *name)
{
    return acl->resource_type == type &&
           (acl->pattern_type == ACL_PREFIXED ? strncmp(name, acl->name.data, acl->name.size) == 0
                                              : string_is(acl->name, name) || string_is(acl->name, "*"));
}

static bool model_allows(const struct model *model, const struct acl_view *who, int8_t operation, int8_t type,
                         const char *name)
{
    bool covered = false;
    bool allowed = false;

    for (const struct acl *acl = model->acls; acl < model->acls + model->count; acl++) {
        const bool named = acl->operation == operation || acl->operation == ACL_ALL;
        const bool implied =
            (operation == ACL_DESCRIBE && (acl->operation == ACL_READ || acl->operation == ACL_WRITE)) ||
            (operation == ACL_DESCRIBE_CONFIGS && acl->operation == ACL_ALTER_CONFIGS);
        const bool applies = model_covers(acl, type, name) &&
                             (string_equal(acl->principal, who->principal) || string_is(acl->principal, "User:*")) &&
                             (string_equal(acl->host, who->address) || string_is(acl->host, "*"));

        covered = covered || model_covers(acl, type, name);
        if (applies && acl->permission == ACL_DENY && named) {
            return false;
        }
        allowed = allowed || (applies && acl->permission == ACL_ALLOW && (named || implied));
    }
    return allowed || (!covered && who->allow_if_no_acl);
}

static void assert_like_model(const struct acl_set *set, const struct model *model, bool allow_if_no_acl)
{
    static const char *const ASKED[] = {"a", "aa", "ab", "abc", "abcd", "abd", "abe", "b", "ba", "c", "*", "*xy", ""};

    assert_int_equal(acl_set_count(set), model->count);
    for (size_t who = 0; who < 2; who++) {
        const struct acl_view view = acl_view_of(set, string_of(PRINCIPALS[who]), STRING("10.0.0.1"), allow_if_no_acl);

        for (size_t n = 0; n < ARRAY_COUNT(ASKED) * 2; n++) {
            const enum acl_resource_type type = n % 2 == 0 ? ACL_TOPIC : ACL_GROUP;

            for (size_t k = 1; k < ARRAY_COUNT(OPERATIONS); k++) {
                assert_int_equal(
                    acl_view_allows(&view, (enum acl_operation)OPERATIONS[k], type, string_of(ASKED[n / 2])),
                    model_allows(model, &view, OPERATIONS[k], (int8_t)type, ASKED[n / 2]));
            }
        }
    }
}

static struct acl random_acl(struct prng *prng)
{
    struct acl acl = {.name = string_of(PICK(prng, NAMES))};

    acl.principal = string_of(PICK(prng, PRINCIPALS));
    acl.host = string_of(PICK(prng, HOSTS));
    acl.resource_type = prng_next(prng) % 3 == 0 ? ACL_GROUP : ACL_TOPIC;
    acl.pattern_type = prng_next(prng) % 2 == 0 ? ACL_LITERAL : ACL_PREFIXED;
    acl.operation = PICK(prng, OPERATIONS);
    acl.permission = prng_next(prng) % 4 == 0 ? ACL_DENY : ACL_ALLOW;
    return acl;
}

static struct acl random_filter(struct prng *prng)
{
    const struct acl acl = random_acl(prng);
    struct acl filter = ANY;

    filter.name = prng_next(prng) % 4 > 0 ? acl.name : STRING_NULL;
    filter.principal = prng_next(prng) % 2 == 0 ? acl.principal : STRING_NULL;
    filter.resource_type = prng_next(prng) % 4 > 0 ? acl.resource_type : filter.resource_type;
    filter.pattern_type = (int8_t)(ACL_PATTERN_ANY + (prng_next(prng) % 4));
    return filter;
}

static void model_remove(struct model *model, const struct acl *filter)
{
    size_t kept = 0;

    for (size_t i = 0; i < model->count; i++) {
        if (!acl_filter_selects(filter, &model->acls[i])) {
            model->acls[kept++] = model->acls[i];
        }
    }
    model->count = kept;
}

static void change_randomly(struct fixture *fixture, struct model *model, struct prng *prng)
{
    const bool adds = prng_next(prng) % 4 > 0;
    const int32_t count = 1 + (int32_t)(prng_next(prng) % AT_ONCE);
    struct acl items[AT_ONCE];

    for (int32_t i = 0; i < count; i++) {
        items[i] = adds ? random_acl(prng) : random_filter(prng);
        items[i] = i > 0 && prng_next(prng) % 4 == 0 ? items[0] : items[i];
        model_remove(model, &items[i]);
        if (adds) {
            model->acls[model->count++] = items[i];
        }
    }
    assert_int_equal(adds ? create(fixture, items, count) : remove_acls(fixture, items, count).error_code, ERROR_NONE);
}

static void reload_from_snapshot(struct fixture *fixture)
{
    const uint64_t hash = image_hash(fixture->image);
    const uint64_t acls = acl_set_hash(image_acls(fixture->image));
    struct buffer snapshot;

    buffer_init(&snapshot);
    image_write_snapshot(fixture->image, 0, 1000, &snapshot);
    assert_int_equal(image_load_snapshot(&fixture->image, buffer_bytes(&snapshot), image_offset(fixture->image),
                                         image_epoch(fixture->image)),
                     STATUS_OK);
    assert_int_equal(image_hash(fixture->image), hash);
    assert_int_equal(acl_set_hash(image_acls(fixture->image)), acls);
    buffer_deinit(&snapshot);
}

static void decisions_agree_with_a_model_through_changes_and_snapshots(void **state)
{
    static struct model model;
    static struct model before;
    struct fixture *fixture = *state;
    struct prng prng;

    for (uint64_t seed = 1; seed <= MODEL_SEEDS; seed++) {
        prng_init(&prng, seed);
        for (int step = 0; step < MODEL_STEPS; step++) {
            /* With and without another holder, because a set that nobody else holds is changed in place. */
            struct acl_set *held = step % 3 == 0 ? acl_set_ref(image_acls(fixture->image)) : NULL;

            before = model;
            change_randomly(fixture, &model, &prng);
            if (step % 10 == 9) {
                reload_from_snapshot(fixture);
            }
            assert_like_model(image_acls(fixture->image), &model, seed % 2 == 0);
            if (held != NULL) {
                assert_like_model(held, &before, false);
            }
            acl_set_unref(held);
        }
        assert_int_equal(remove_acls(fixture, &ANY, 1).matching_acls_count, model.count);
        assert_int_equal(acl_set_hash(image_acls(fixture->image)), 0);
        model.count = 0;
    }
}

/* --- single cases --- */

static void filters_select_as_in_kafka(void **state)
{
    const struct acl acls[] = {topic_acl(ACL_ALLOW, ACL_LITERAL, "ab"), topic_acl(ACL_ALLOW, ACL_PREFIXED, "ab"),
                               topic_acl(ACL_ALLOW, ACL_PREFIXED, "a"), topic_acl(ACL_ALLOW, ACL_LITERAL, "*")};
    static const int32_t SELECTED[] = {[ACL_PATTERN_ANY] = 2, [ACL_MATCH] = 4, [ACL_LITERAL] = 1, [ACL_PREFIXED] = 1};

    for (int pattern = ACL_PATTERN_ANY; pattern < ACL_PATTERN_TYPES; pattern++) {
        const struct acl filter = topic_acl(ACL_PERMISSION_ANY, (enum acl_pattern_type)pattern, "ab");

        assert_int_equal(create(*state, acls, 4), ERROR_NONE);
        assert_int_equal(remove_acls(*state, &filter, 1).matching_acls_count, SELECTED[pattern]);
    }
}

static void an_invalid_item_fails_alone(void **state)
{
    struct fixture *fixture = *state;
    struct acl acls[2] = {topic_acl(ACL_ALLOW, ACL_LITERAL, "a")};

    for (int fault = 0; fault < 6; fault++) {
        acls[1] = topic_acl(ACL_ALLOW, fault == 0 ? ACL_MATCH : ACL_LITERAL, fault == 1 ? "" : "b");
        acls[1].principal = fault == 2 ? STRING("alice") : acls[1].principal;
        acls[1].resource_type = fault == 3 ? ACL_CLUSTER : ACL_TOPIC;
        acls[1].operation = (int8_t)(fault == 4 ? 99 : ACL_READ);
        acls[1].permission = (int8_t)(fault == 5 ? -1 : ACL_DENY);
        assert_int_equal(create(fixture, acls, 2), ERROR_INVALID_REQUEST);
        assert_int_equal(acl_set_count(image_acls(fixture->image)), 1);
    }
    assert_int_equal(remove_acls(fixture, &acls[1], 1).error_code, ERROR_INVALID_REQUEST);
}

static void any_spelling_of_an_address_matches(void **state)
{
    static const char *const SPELLINGS[][2] = {{"0:0:0:0:0:0:0:1", "::1"}, {"::ffff:10.0.0.7", "10.0.0.7"}};

    for (size_t i = 0; i < ARRAY_COUNT(SPELLINGS); i++) {
        struct acl acl = topic_acl(ACL_ALLOW, ACL_LITERAL, "a");
        struct acl_view view = alice(*state, SPELLINGS[i][1]);

        assert_false(acl_view_allows(&view, ACL_WRITE, ACL_TOPIC, STRING("a")));
        acl.host = string_of(SPELLINGS[i][0]);
        assert_int_equal(create(*state, &acl, 1), ERROR_NONE);
        view = alice(*state, SPELLINGS[i][1]);
        assert_true(acl_view_allows(&view, ACL_WRITE, ACL_TOPIC, STRING("a")));
    }
}

static bool may_write_some_topic(struct fixture *fixture, struct acl added)
{
    struct acl_view view;

    assert_int_equal(create(fixture, &added, 1), ERROR_NONE);
    view = alice(fixture, "10.0.0.1");
    return acl_view_allows_some(&view, ACL_WRITE, ACL_TOPIC);
}

static void an_allow_counts_for_some_topic_unless_a_deny_covers_all_of_it(void **state)
{
    assert_true(may_write_some_topic(*state, topic_acl(ACL_ALLOW, ACL_LITERAL, "ab")));
    assert_false(may_write_some_topic(*state, topic_acl(ACL_DENY, ACL_LITERAL, "ab")));
    assert_true(may_write_some_topic(*state, topic_acl(ACL_ALLOW, ACL_PREFIXED, "ab")));
    assert_false(may_write_some_topic(*state, topic_acl(ACL_DENY, ACL_PREFIXED, "a")));
    assert_true(may_write_some_topic(*state, topic_acl(ACL_ALLOW, ACL_LITERAL, "*")));
    assert_false(may_write_some_topic(*state, topic_acl(ACL_DENY, ACL_LITERAL, "*")));
}

static int set_up(void **state)
{
    const int failed = fixture_setup(state);

    feature_table_bootstrap(decide(*state));
    commit(*state);
    return failed;
}

int run_acl_tests(void)
{
#define TEST(name) cmocka_unit_test_setup_teardown(name, set_up, fixture_teardown)
    const struct CMUnitTest tests[] = {
        TEST(decisions_agree_with_a_model_through_changes_and_snapshots),
        TEST(filters_select_as_in_kafka),
        TEST(an_invalid_item_fails_alone),
        TEST(any_spelling_of_an_address_matches),
        TEST(an_allow_counts_for_some_topic_unless_a_deny_covers_all_of_it),
    };

    return cmocka_run_group_tests_name("acls", tests, NULL, NULL);
}

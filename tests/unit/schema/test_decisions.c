/* What the schema registry writes, as compaction and the loss of a log's end leave it. Its API is tested with real
 * processes, in tests/conformance. */
#include "tests/unit/schema/schemas.h"

#include "common/base/prng.h"
#include "tests/support/memory_registry.h"

static const char *ask(struct memory_registry *registry, const char *method, const char *target, const char *body)
{
    const struct registry_request request = {string_of(method), string_of(target), string_of(body), NULL};

    return memory_registry_ask(registry, request).data;
}

static const char *add(struct memory_registry *registry, int subject, int number)
{
    return ask(registry, "POST", arena_format(&registry->arena, "/subjects/s%d/versions", subject).data,
               arena_format(&registry->arena, "{\"schema\":\"{\\\"type\\\":\\\"int\\\",\\\"n\\\":%d}\"}", number).data);
}

static void append_foreign(struct memory_registry *registry, const char *key, const char *value)
{
    const struct record record = {.key = bytes_of_string(string_of(key)), .value = bytes_of_string(string_of(value))};

    (void)memory_registry_append(registry, NULL, &record);
}

static void a_deleted_id_is_not_given_again_after_a_compaction(void **state UNUSED)
{
    struct memory_registry registry;

    memory_registry_init(&registry);
    append_foreign(&registry, "{\"subject\":\"s1\",\"version\":1,\"magic\":1,\"keytype\":\"SCHEMA\"}",
                   "{\"subject\":\"s1\",\"version\":1,\"id\":7,\"schema\":\"\\\"int\\\"\"}");
    append_foreign(&registry, "{\"subject\":\"s1\",\"keytype\":\"CONFIG\"}", "{\"compatibilityLevel\":\"NONE\"}");
    assert_string_equal(ask(&registry, "DELETE", "/subjects/s1/versions/1", ""), "1");
    assert_string_equal(ask(&registry, "DELETE", "/subjects/s1?permanent=true", ""), "[1]");
    append_foreign(&registry, "{\"keytype\":\"NOOP\",\"magic\":0}", NULL);
    memory_registry_compact(&registry);
    assert_mentions(ask(&registry, "GET", "/schemas/ids/7", ""), "40403");
    assert_mentions(ask(&registry, "GET", "/config/s1", ""), "40408");
    assert_mentions(add(&registry, 1, 1), "\"id\":8,");
    memory_registry_deinit(&registry);
}

static void ids_are_skipped_once_for_each_possible_loss(void **state UNUSED)
{
    struct memory_registry registry;

    memory_registry_init(&registry);
    registry.state.original = false; /* even the counter may be lost */
    assert_mentions(add(&registry, 1, 1), "\"id\":100001,");
    assert_mentions(add(&registry, 1, 2), "\"id\":100002,");
    registry.state.lineage = "second";
    assert_mentions(add(&registry, 2, 1), "\"id\":100001,");
    memory_registry_compact(&registry);
    assert_mentions(add(&registry, 1, 3), "\"id\":200003,");
    memory_registry_deinit(&registry);
}

/* Each of these may follow the loss of the records that the one before it has written. */
static void an_election_a_failover_and_a_failback_skip_to_different_ids(void **state UNUSED)
{
    static const char *const CASES[][2] = {
        {"a/-1/-1/3", "\"id\":10002,"}, {"b/-1/1000/0", "\"id\":100002,"}, {"a/-1/2000/3", "\"id\":200002,"}};

    for (size_t i = 0; i < ARRAY_COUNT(CASES); i++) {
        struct memory_registry registry;

        memory_registry_init(&registry);
        registry.state.lineage = "a/-1/-1/0";
        assert_mentions(add(&registry, 1, 1), "\"id\":1,");
        registry.state.lineage = CASES[i][0];
        assert_mentions(add(&registry, 1, 2), CASES[i][1]);
        memory_registry_deinit(&registry);
    }
}

static void compaction_changes_nothing_after_random_requests(void **state UNUSED)
{
    static const char *const DELETIONS[] = {"", "?permanent=true", "/versions/1", "/versions/1?permanent=true",
                                            "/versions/latest", "/versions/2?permanent=true"};
    struct memory_registry registry;
    uint64_t seed = 84;
    int deleted = 0;

    memory_registry_init(&registry);
    for (int i = 0; i < 1500; i++) {
        const int subject = (int)(prng_splitmix(&seed) % 3);
        const size_t choice = prng_splitmix(&seed) % 12;

        if (choice < ARRAY_COUNT(DELETIONS)) {
            ask(&registry, "DELETE", arena_format(&registry.arena, "/subjects/s%d%s", subject, DELETIONS[choice]).data,
                "");
            deleted += registry.status == 200;
        } else if (choice == ARRAY_COUNT(DELETIONS)) {
            ask(&registry, "PUT", arena_format(&registry.arena, "/config/s%d", subject).data,
                "{\"compatibility\":\"FULL\"}");
            memory_registry_compact(&registry);
        } else {
            assert_mentions(add(&registry, subject, (int)(prng_splitmix(&seed) % 6)), "\"id\":");
        }
    }
    assert_true(deleted > 100);
    memory_registry_deinit(&registry);
}

static void an_id_that_a_context_has_too_decodes_with_a_warning(void **state UNUSED)
{
    const struct record record = {.value = bytes_of("\0\0\0\0\1\2", 6)};
    struct schema_problem problem;
    struct decoded decoded;
    struct codec *codec;
    struct schemas s;

    schemas_init(&s, SCHEMA_TABLE_TEXTS, SIZE_MAX);
    put_schema(&s, "users-value", 1, 1, "'int'", "");
    put_schema(&s, ":.shop:refunds-value", 1, 1, "'long'", "");
    assert_int_equal(codec_create(&(struct codec_options){.source = &s.source}, &codec, &problem), STATUS_OK);
    codec_set_topic(codec, STRING("refunds"));
    codec_decode(codec, &record, RECORD_VALUE, &decoded);
    assert_mentions(decoded.doubt.data, "context");
    codec_set_topic(codec, STRING("users"));
    codec_decode(codec, &record, RECORD_VALUE, &decoded);
    assert_null(decoded.doubt.data);
    codec_destroy(codec);
    schemas_deinit(&s);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(a_deleted_id_is_not_given_again_after_a_compaction),
        cmocka_unit_test(ids_are_skipped_once_for_each_possible_loss),
        cmocka_unit_test(an_election_a_failover_and_a_failback_skip_to_different_ids),
        cmocka_unit_test(compaction_changes_nothing_after_random_requests),
        cmocka_unit_test(an_id_that_a_context_has_too_decodes_with_a_warning),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}

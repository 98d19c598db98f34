/* The words for a change of settings, and for what it deletes. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

#include "common/config/cluster/change_preview.h"
#include "common/config/cluster/topic_config.h"

#include <stdlib.h>

#define ROWS_MAX 8

struct fixture {
    struct arena arena;
    struct describe_configs_response_results_configs rows[ROWS_MAX];
    struct describe_configs_response_results_configs_synonyms synonyms[ROWS_MAX];
    struct describe_configs_response_results described;
    struct setting_change change;
    struct change_preview preview;
};

static int setup(void **state)
{
    struct fixture *f = calloc(1, sizeof(*f));

    arena_init(&f->arena, SIZE_MAX);
    f->described.configs = f->rows;
    f->preview = (struct change_preview){.type = CONFIG_TOPIC, .resource = STRING("orders"),
                                         .described = &f->described, .changes = &f->change, .count = 1};
    *state = f;
    return 0;
}

static int teardown(void **state)
{
    struct fixture *f = *state;

    arena_deinit(&f->arena);
    free(f);
    return 0;
}

/* Adds a place where `key` is set; the strongest comes first. */
static void describe(struct fixture *f, const char *key, const char *value, enum topic_config_source source)
{
    const int32_t at = f->described.configs_count++;

    f->synonyms[at] = (struct describe_configs_response_results_configs_synonyms){
        .name = string_of(key), .value = string_of(value), .source = (int8_t)source};
    f->rows[at] = (struct describe_configs_response_results_configs){
        .name = string_of(key), .synonyms = &f->synonyms[at], .synonyms_count = 1};
}

static const char *change(struct fixture *f, const char *key, const char *value)
{
    f->change = (struct setting_change){.name = string_of(key), .value = value ? string_of(value) : STRING_NULL};
    change_preview_build(&f->preview, &f->arena);
    return f->change.text;
}

static void assert_warns(const struct fixture *f, const char *part)
{
    assert_non_null(f->preview.warning);
    assert_non_null(strstr(f->preview.warning, part));
}

static void only_a_tighter_limit_warns(void **state)
{
    struct fixture *f = *state;

    assert_string_equal(change(f, "retention.ms", "7"), "retention.ms: 7 days (default) -> 7 ms");
    assert_warns(f, "older than 7 ms");
    assert_string_equal(change(f, "retention.bytes", "1500"), "retention.bytes: no limit (default) -> about 1.5 KiB");
    assert_warns(f, "beyond about 1.5 KiB");
    assert_string_equal(change(f, "retention.ms", "8d"), "retention.ms: 7 days (default) -> 8 days");
    assert_null(f->preview.warning);
    (void)change(f, "retention.ms", "-1");
    assert_null(f->preview.warning);
}

static void any_retention_of_its_own_takes_the_jobs_of_a_queue(void **state)
{
    struct fixture *f = *state;

    describe(f, "delivery.headers.enable", "true", TOPIC_CONFIG_FROM_TOPIC);
    (void)change(f, "retention.ms", "30d");
    assert_warns(f, "unfinished jobs");
    (void)change(f, "retention.ms", "-1");
    assert_null(f->preview.warning);
    describe(f, "retention.ms", "1000", TOPIC_CONFIG_FROM_TOPIC);
    (void)change(f, "retention.ms", "30d");
    assert_null(f->preview.warning);
}

static void a_removed_value_uncovers_the_inherited_one(void **state)
{
    struct fixture *f = *state;

    describe(f, "retention.ms", "-1", TOPIC_CONFIG_FROM_TOPIC);
    describe(f, "retention.ms", "3600000", TOPIC_CONFIG_FROM_BROKER_DEFAULT);
    assert_string_equal(change(f, "retention.ms", NULL), "retention.ms: no limit -> 1 hour (from the cluster)");
    assert_warns(f, "older than 1 hour");
}

static void the_policy_decides_whether_limits_delete(void **state)
{
    struct fixture *f = *state;

    (void)change(f, "cleanup.policy", "compact");
    assert_warns(f, "latest record of each key");
    assert_null(strstr(f->preview.warning, "backed up"));
    describe(f, "remote.backup.enable", "true", TOPIC_CONFIG_FROM_TOPIC);
    (void)change(f, "cleanup.policy", "compact");
    assert_warns(f, "until a backup has them");
    describe(f, "cleanup.policy", "compact", TOPIC_CONFIG_FROM_TOPIC);
    (void)change(f, "retention.ms", "7");
    assert_null(f->preview.warning);
    (void)change(f, "cleanup.policy", NULL);
    assert_warns(f, "older than 7 days");
    f->preview.resource = STRING("__consumer_offsets");
    (void)change(f, "retention.ms", "7");
    assert_warns(f, "committed offsets");
    assert_warns(f, "only when cleanup.policy includes delete");
}

static void the_cluster_default_falls_back_to_hours(void **state)
{
    struct fixture *f = *state;

    f->preview.type = CONFIG_BROKER;
    f->preview.resource = STRING("");
    describe(f, "log.retention.ms", "5", TOPIC_CONFIG_FROM_BROKER);
    describe(f, "log.retention.hours", "48", TOPIC_CONFIG_FROM_FILE);
    assert_string_equal(change(f, "log.retention.ms", "1d"), "log.retention.ms: 2 days (from a node's file) -> 1 day");
    assert_warns(f, "every topic");
    assert_string_equal(change(f, "ssl.key.password", "secret"), "ssl.key.password: set (value not shown)");
    assert_null(f->change.after.data);
}

static void unknown_is_not_zero(void **state)
{
    struct fixture *f = *state;
    const struct partition_extent partitions[] = {{10, 110, 40, 1000}, {0, 50, -1, 1000}};

    f->preview.described = NULL;
    assert_string_equal(change(f, "retention.ms", "30d"), "retention.ms: unknown -> 30 days");
    change_preview_estimate(&f->preview, partitions, 1, &f->arena);
    assert_warns(f, "Estimate: 30 of the 100 records");
    change_preview_estimate(&f->preview, partitions, 2, &f->arena);
    assert_int_equal(f->preview.estimate, -1);
    (void)change(f, "retention.bytes", "500");
    change_preview_estimate(&f->preview, partitions, 2, &f->arena);
    assert_int_equal(f->preview.estimate, 75);
    (void)change(f, "retention.ms", NULL);
    assert_warns(f, "unknown which records");
}

static void only_a_topic_that_is_known_to_be_empty_needs_no_confirmation(void **state)
{
    struct fixture *f = *state;
    const struct partition_extent partitions[] = {{7, 7, 7, 0}, {0, 1, 0, 100}};
    const struct partition_extent unknown = {-1, -1, -1, -1};
    const char *const settings[][2] = {{"retention.ms", "1h"}, {"cleanup.policy", "compact"}};

    for (size_t i = 0; i < ARRAY_COUNT(settings); i++) {
        (void)change(f, settings[i][0], settings[i][1]);
        assert_true(change_preview_needs_estimate(&f->preview));
        assert_true(change_preview_needs_confirmation(&f->preview));
        change_preview_estimate(&f->preview, partitions, 1, &f->arena);
        assert_false(change_preview_needs_confirmation(&f->preview));
        change_preview_estimate(&f->preview, partitions, 2, &f->arena);
        assert_true(change_preview_needs_confirmation(&f->preview));
        change_preview_estimate(&f->preview, &unknown, 1, &f->arena);
        assert_true(change_preview_needs_confirmation(&f->preview));
    }
    f->preview.resource = STRING("__consumer_offsets");
    (void)change(f, "retention.ms", "1h");
    change_preview_estimate(&f->preview, partitions, 1, &f->arena);
    assert_true(change_preview_needs_confirmation(&f->preview));
}

static void a_change_that_ends_a_queue_takes_its_jobs(void **state)
{
    struct fixture *f = *state;
    const char *const dead_letters = "errors.deadletterqueue.topic.name";

    (void)change(f, "delivery.headers.enable", "false");
    assert_null(f->preview.warning);
    describe(f, "delivery.headers.enable", "true", TOPIC_CONFIG_FROM_TOPIC);
    (void)change(f, "delivery.headers.enable", "false");
    assert_warns(f, "unfinished jobs");
    (void)change(f, "delivery.headers.enable", NULL);
    assert_warns(f, "unfinished jobs");
    (void)change(f, "segment.ms", "1d");
    assert_null(f->preview.warning);

    f->preview.type = CONFIG_GROUP;
    (void)change(f, dead_letters, NULL);
    assert_null(f->preview.warning);
    describe(f, dead_letters, "dlq.orders", TOPIC_CONFIG_FROM_GROUP);
    (void)change(f, dead_letters, "dlq.all");
    assert_null(f->preview.warning);
    (void)change(f, dead_letters, NULL);
    assert_warns(f, "unfinished jobs");
    (void)change(f, dead_letters, "");
    assert_warns(f, "unfinished jobs");
}

static void turning_tiering_off_warns(void **state)
{
    struct fixture *f = *state;

    change(f, "remote.storage.enable", "false");
    assert_null(f->preview.warning);
    describe(f, "remote.storage.enable", "true", TOPIC_CONFIG_FROM_TOPIC);
    change(f, "remote.storage.enable", NULL);
    assert_string_equal(f->preview.warning, "The records that are only in the store will be deleted.");
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test_setup_teardown(turning_tiering_off_warns, setup, teardown),
        cmocka_unit_test_setup_teardown(only_a_tighter_limit_warns, setup, teardown),
        cmocka_unit_test_setup_teardown(any_retention_of_its_own_takes_the_jobs_of_a_queue, setup, teardown),
        cmocka_unit_test_setup_teardown(a_removed_value_uncovers_the_inherited_one, setup, teardown),
        cmocka_unit_test_setup_teardown(the_policy_decides_whether_limits_delete, setup, teardown),
        cmocka_unit_test_setup_teardown(the_cluster_default_falls_back_to_hours, setup, teardown),
        cmocka_unit_test_setup_teardown(a_change_that_ends_a_queue_takes_its_jobs, setup, teardown),
        cmocka_unit_test_setup_teardown(unknown_is_not_zero, setup, teardown),
        cmocka_unit_test_setup_teardown(only_a_topic_that_is_known_to_be_empty_needs_no_confirmation, setup, teardown),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}

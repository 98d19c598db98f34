/* The decisions of a link's agent about settings, group offsets and promotions. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

#include "common/base/memory.h"
#include "common/mirror/stored.h"
#include "common/wire/error.h"
#include "storage-node/mirror/agent/agent_rules.h"
#include "tests/unit/fixtures/images.h"

struct fixture {
    struct image_maker maker;
    struct arena arena;
    struct findings findings;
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

static const char *setting(struct copied_settings settings, const char *name)
{
    for (int32_t i = 0; i < settings.count; i++) {
        if (string_is(settings.items[i].name, name)) {
            return settings.items[i].value.data;
        }
    }
    return "none";
}

static void effective_settings_are_copied_and_the_others_are_named(void **state)
{
    struct fixture *fixture = *state;
    struct describe_configs_response_results_configs configs[] = {
        {.name = STRING("retention.ms"), .value = STRING("3600000"), .config_source = 5},
        {.name = STRING("min.insync.replicas"), .value = STRING("3"), .config_source = 1},
        {.name = STRING("compression.type"), .value = STRING("brotli"), .config_source = 1},
        {.name = STRING("message.timestamp.difference.max.ms"), .value = STRING("500"), .config_source = 1}};
    const struct describe_configs_response_results source = {
        .resource_name = STRING("t"), .configs = configs, .configs_count = ARRAY_COUNT(configs)};
    const struct copied_settings settings = agent_copied_settings(&source, &fixture->arena, &fixture->findings);

    assert_int_equal(settings.count, 3);
    assert_string_equal(setting(settings, "retention.ms"), "3600000");
    assert_string_equal(setting(settings, "message.timestamp.before.max.ms"), "500");
    assert_string_equal(setting(settings, "message.timestamp.after.max.ms"), "500");
    assert_int_equal(fixture->findings.count, 1);
    assert_string_equal(fixture->findings.items[0].row.name.data, "setting_refused");
}

static void without_the_right_to_read_settings_a_mirror_keeps_all_records(void **state)
{
    struct fixture *fixture = *state;
    const struct describe_configs_response_results source = {.error_code = ERROR_TOPIC_AUTHORIZATION_FAILED};
    const struct copied_settings settings = agent_copied_settings(&source, &fixture->arena, &fixture->findings);

    assert_false(agent_settings_are_known(&source, &fixture->findings));
    assert_int_equal(fixture->findings.count, 1);
    assert_int_equal(fixture->findings.failures, 0);
    assert_int_equal(settings.count, 2);
    assert_string_equal(setting(settings, "retention.ms"), "-1");
    assert_string_equal(setting(settings, "retention.bytes"), "-1");
}

static void a_topic_that_may_be_recreated_is_not_followed(void **state)
{
    struct image_maker *maker = &((struct fixture *)*state)->maker;
    struct mirror_topic mirror = {.name = STRING("orders"), .partition_count = 2, .state = MIRROR_COPYING};
    struct metadata_response_topics source = {.partitions_count = 1};
    struct mirror_partition stopped;

    assert_false(agent_follows_topic(maker->image, &mirror, &source));
    source.partitions_count = 2;
    assert_true(agent_follows_topic(maker->image, &mirror, &source));
    mirror.state = MIRROR_PAUSED;
    assert_false(agent_follows_topic(maker->image, &mirror, &source));
    mirror.state = MIRROR_COPYING;
    mirror_partition_init(&stopped);
    stopped.stop = MIRROR_STOP_RECREATED;
    mirror_partition_store(&maker->records, maker->image, mirror.name, &stopped);
    maker_apply(maker);
    assert_false(agent_follows_topic(maker->image, &mirror, &source));
    mirror.source_id = source.topic_id = (struct uuid){.data = {7}};
    assert_true(agent_follows_topic(maker->image, &mirror, &source));
}

static void only_the_undeleted_topic_continues_a_mirror(void **state)
{
    struct image_maker *maker = &((struct fixture *)*state)->maker;
    const struct mirror_topic mirror = {.name = STRING("orders"), .partition_count = 1, .source_id = {.data = {7}}};
    struct metadata_response_topics_partitions rows[] = {{.leader_id = -1}, {.leader_id = -1}};
    const struct metadata_response_topics source = {
        .topic_id = {.data = {8}}, .partitions = rows, .partitions_count = 2};
    struct mirror_report_undeleted undeleted = {.topic_id = source.topic_id, .former_id = {.data = {6}}};
    const struct mirror_report report = {.undeleted = &undeleted, .undeleted_count = 1};
    struct mirror_partition stopped;

    mirror_partition_init(&stopped);
    stopped.stop = MIRROR_STOP_DELETED;
    mirror_partition_store(&maker->records, maker->image, mirror.name, &stopped);
    maker_apply(maker);
    assert_int_equal(agent_judge_namesake(maker->image, &mirror, &source, &report), NAMESAKE_IS_NEW);
    undeleted.former_id = mirror.source_id;
    assert_int_equal(agent_judge_namesake(maker->image, &mirror, &source, &report), NAMESAKE_RETURNS);
    rows[1].leader_id = 1; /* producers can write to this partition, however long the other one takes */
    assert_int_equal(agent_judge_namesake(maker->image, &mirror, &source, &report), NAMESAKE_CONTINUES);
}

static void a_mirror_that_the_source_hides_makes_the_comparison_partial(void **state)
{
    struct fixture *fixture = *state;
    struct image_maker *maker = &fixture->maker;
    const struct mirror_topic promoted = {.name = STRING("moved"), .partition_count = 1, .state = MIRROR_PROMOTED};
    const struct mirror_topic deleted = {.name = STRING("gone"), .partition_count = 1, .state = MIRROR_COPYING};
    const struct mirror_topic hidden = {.name = STRING("orders"), .partition_count = 1, .state = MIRROR_COPYING};
    struct mirror_partition stopped;

    mirror_partition_init(&stopped);
    stopped.stop = MIRROR_STOP_DELETED;
    mirror_partition_store(&maker->records, maker->image, deleted.name, &stopped);
    maker_apply(maker);
    agent_report_undescribed(maker->image, &promoted, &fixture->findings);
    agent_report_undescribed(maker->image, &deleted, &fixture->findings);
    assert_int_equal(fixture->findings.count, 0);
    agent_report_undescribed(maker->image, &hidden, &fixture->findings);
    assert_true(findings_are_partial(&fixture->findings));
}

static void an_offset_is_capped_at_the_end_of_the_copy(void **state)
{
    const struct group_offset source = {.offset = 100, .epoch = 7, .metadata = STRING("note")};
    const struct group_offset local = {.offset = 80, .metadata = STRING("")};
    const struct group_offset ahead = {.offset = 150, .metadata = STRING("")};
    struct group_offset copy;

    (void)state;
    assert_true(agent_offset_to_copy(&source, NULL, (struct copy_end){.offset = 200, .epoch = 9}, &copy));
    assert_true(copy.offset == 100 && copy.epoch == 7 && string_is(copy.metadata, "note"));
    assert_true(agent_offset_to_copy(&source, &local, (struct copy_end){.offset = 100, .epoch = 6}, &copy));
    assert_true(copy.offset == 100 && copy.epoch == 6);
    assert_true(agent_offset_to_copy(&source, &local, (struct copy_end){.offset = 90, .epoch = 5}, &copy));
    assert_true(copy.offset == 90 && copy.epoch == 5 && copy.metadata.size == 0);
    assert_false(agent_offset_to_copy(&source, &local, (struct copy_end){.offset = 80}, &copy));
    assert_false(agent_offset_to_copy(&source, &source, (struct copy_end){.offset = 200}, &copy));
    /* A stale high watermark moves no group back, but a cut and a reset at the source do. */
    assert_false(agent_offset_to_copy(&source, &local, (struct copy_end){.offset = 70}, &copy));
    assert_true(agent_offset_to_copy(&source, &local, (struct copy_end){.offset = 70, .reversed = true}, &copy));
    assert_false(
        agent_offset_to_copy(&source, &local, (struct copy_end){.offset = 70, .reversed = true, .cut = 71}, &copy));
    assert_true(
        agent_offset_to_copy(&source, &local, (struct copy_end){.offset = 70, .reversed = true, .cut = 70}, &copy));
    assert_int_equal(copy.offset, 70);
    assert_true(agent_offset_to_copy(&source, &ahead, (struct copy_end){.offset = 200}, &copy));
    assert_int_equal(copy.offset, 100);
    assert_true(agent_offset_to_copy(&source, NULL, (struct copy_end){.offset = 200, .from = 150}, &copy));
    assert_true(copy.offset == 150 && copy.epoch == -1 && copy.metadata.size == 0);
    assert_false(agent_offset_to_copy(&source, &ahead, (struct copy_end){.offset = 200, .from = 150}, &copy));
}

static void topics_of_one_promotion_complete_together(void **state)
{
    const struct mirror_topic stored[] = {{.state = MIRROR_PROMOTING, .deadline_ms = 10},
                                          {.state = MIRROR_PROMOTING, .deadline_ms = 20},
                                          {.state = MIRROR_PROMOTING, .deadline_ms = 10},
                                          {.state = MIRROR_COPYING, .deadline_ms = -1}};
    struct mirror_topic_view topics[] = {{.stored = &stored[0]},
                                         {.stored = &stored[1]},
                                         {.stored = &stored[2], .figures.undrained = 1},
                                         {.stored = &stored[3]}};
    const struct mirror_view view = {.topics = topics, .topic_count = ARRAY_COUNT(topics)};
    bool ready[ARRAY_COUNT(topics)];

    (void)state;
    agent_find_drained(&view, ready);
    assert_true(!ready[0] && ready[1] && !ready[2] && !ready[3]);
    topics[2].figures.undrained = 0;
    agent_find_drained(&view, ready);
    assert_true(ready[0] && ready[1] && ready[2] && !ready[3]);
}

static void a_reversal_knows_which_old_records_may_never_have_been_copied(void **state)
{
    const struct mirror_topic promoted = {.planned = true};
    const struct mirror_topic failed_over = {.planned = false};
    struct mirror_partition_view partition = {.stored.start_offset = -1,
                                              .live = {.start_offset = 50, .own_offset = 100}};

    (void)state;
    assert_int_equal(agent_uncopied_below(&failed_over, &partition), -1);
    partition.stored.start_offset = 30;
    assert_int_equal(agent_uncopied_below(&failed_over, &partition), 30);
    partition.live.start_offset = partition.live.own_offset = 120;
    assert_int_equal(agent_uncopied_below(&promoted, &partition), 30);
    assert_int_equal(agent_uncopied_below(&failed_over, &partition), 120);
    partition.live.own_offset = partition.stored.own_offset = 100;
    assert_int_equal(agent_uncopied_below(&failed_over, &partition), 100);
    partition.stored.own_exact = true;
    assert_int_equal(agent_uncopied_below(&failed_over, &partition), 30);
}

static void findings_of_one_kind_are_limited_and_all_are_counted(void **state)
{
    struct findings *findings = &((struct fixture *)*state)->findings;

    for (int i = 0; i < 1000; i++) {
        findings_add(findings, FINDING_ERROR, "many", STRING("subject"), "number %d", i / 2);
    }
    assert_int_equal(findings->count, FINDINGS_PER_NAME + 1);
    assert_non_null(strstr(findings->items[FINDINGS_PER_NAME].row.message.data, "only the first"));
    assert_int_equal(findings->failures, 1000);
}

static void losses_beyond_the_limit_are_one_loss_that_changes_with_them(void **state)
{
    struct findings *findings = &((struct fixture *)*state)->findings;
    int64_t identity = 0;

    for (int i = 0; i < LOSSES_PER_NAME + 3; i++) {
        const struct loss loss = {.name = "many", .subject = arena_format(&findings->arena, "%d", i), .size = 1};

        identity = i > LOSSES_PER_NAME ? findings->items[LOSSES_PER_NAME].row.identity : 0;
        findings_add_loss(findings, loss, "lost");
    }
    assert_int_equal(findings->count, LOSSES_PER_NAME + 1);
    assert_string_equal(findings->items[LOSSES_PER_NAME].row.subject.data, LOSS_OTHERS);
    assert_int_equal(findings->items[LOSSES_PER_NAME].row.loss, 3);
    assert_int_not_equal(findings->items[LOSSES_PER_NAME].row.identity, identity);
    assert_false(findings_are_partial(findings));
}

static void the_losses_of_a_large_link_have_the_same_names_in_any_order(void **state)
{
    struct findings *findings = &((struct fixture *)*state)->findings;
    struct findings backwards;

    findings_init(&backwards);
    for (int i = 0; i < 10000; i++) {
        struct loss loss = {.name = "many", .subject = arena_format(&findings->arena, "%d", i), .size = 1};

        findings_add_loss(findings, loss, "lost");
        loss.subject = arena_format(&findings->arena, "%d", 9999 - i);
        findings_add_loss(&backwards, loss, "lost");
    }
    for (size_t i = 0; i < findings->count; i++) {
        assert_true(findings_have(&backwards, &findings->items[i]));
    }
    findings_keep_losses(findings, &backwards);
    assert_int_equal(findings->count, 10000);
    findings_deinit(&backwards);
}

int main(void)
{
#define TEST(name) cmocka_unit_test_setup_teardown(name, setup, teardown)
    const struct CMUnitTest tests[] = {
        TEST(effective_settings_are_copied_and_the_others_are_named),
        TEST(without_the_right_to_read_settings_a_mirror_keeps_all_records),
        TEST(a_topic_that_may_be_recreated_is_not_followed),
        TEST(only_the_undeleted_topic_continues_a_mirror),
        TEST(a_mirror_that_the_source_hides_makes_the_comparison_partial),
        TEST(an_offset_is_capped_at_the_end_of_the_copy),
        TEST(topics_of_one_promotion_complete_together),
        TEST(a_reversal_knows_which_old_records_may_never_have_been_copied),
        TEST(findings_of_one_kind_are_limited_and_all_are_counted),
        TEST(losses_beyond_the_limit_are_one_loss_that_changes_with_them),
        TEST(the_losses_of_a_large_link_have_the_same_names_in_any_order),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}

/* The events that changes cause, and their texts. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>

#include <cmocka.h>

#include "common/events/change_events.h"
#include "common/events/state_events.h"
#include "tests/unit/fixtures/images.h"

static void expect_list(const struct event_list *list, const char *texts)
{
    struct buffer found = {0};

    for (size_t i = 0; i < list->count; i++) {
        buffer_append_format(&found, "%s%.*s", i > 0 ? "|" : "", STRING_ARGS(list->events[i].text));
    }
    buffer_append(&found, "", 1);
    assert_string_equal((const char *)found.data, texts);
    buffer_deinit(&found);
}

/* `resources` has apostrophes in place of quotation marks. */
static void expect_change(const char *api, const char *resources, const char *texts)
{
    struct arena arena;
    struct event_list list = {.arena = &arena};
    struct buffer description = {0};

    arena_init(&arena, SIZE_MAX / 2);
    buffer_append_format(&description, "{'client_id':'app-1-admin','api':'%s','resources':[%s]}", api, resources);
    for (size_t i = 0; i < description.size; i++) {
        description.data[i] = description.data[i] == '\'' ? '"' : description.data[i];
    }
    change_events_add(&list, (struct string){(const char *)description.data, description.size}, 1);
    buffer_deinit(&description);
    expect_list(&list, texts);
    arena_deinit(&arena);
}

static void each_changed_resource_is_named(void **state)
{
    (void)state;
    expect_change("DeleteTopics",
                  "{'type':'Topic','name':'a'},{'type':'Topic','name':'b','error':'X'},{'type':'Topic','name':'c'}",
                  "topic a was deleted|topic c was deleted");
    expect_change("IncrementalAlterConfigs",
                  "{'type':'Topic','name':'a','configs':[{'name':'k','operation':'set','value':'2','former':'1'},"
                  "{'name':'same','operation':'set','value':'1','former':'1'},"
                  "{'name':'m','operation':'delete','value':null,'former':'3'}]}",
                  "the settings of topic a changed: k from 1 to 2; m from 3 to unset");
    expect_change("OffsetCommit", "{'type':'Topic','name':'a','partition':2,'group':'g','offset':5}",
                  "group g was reset in partition 2 of a from no offset to offset 5");
    expect_change("IncrementalAlterConfigs", "{'type':'MirrorLink','name':'east','operation':'failover','topic':'a'}",
                  "mirror a of link east was failed over");
}

static void routine_work_is_no_event(void **state)
{
    (void)state;
    expect_change("OffsetCommit", "{'type':'Topic','name':'a','partition':2,'group':'g','offset':5,'former_offset':5}",
                  "");
    expect_change("DeleteRecords", "{'type':'Topic','name':'app-count-repartition','partition':0,'offset':5}", "");
    expect_change("DeleteRecords",
                  "{'type':'Topic','name':'app-KTABLE-FK-JOIN-SUBSCRIPTION-RESPONSE-1-topic','partition':0,'offset':5},"
                  "{'type':'Topic','name':'orders','partition':0,'offset':5}",
                  "records of partition 0 of orders were deleted before offset 5");
    expect_change("IncrementalAlterConfigs", "{'type':'MirrorLink','name':'east','operation':'note','topic':'a'}", "");
    expect_change("IncrementalAlterConfigs",
                  "{'type':'Group','name':'jobs','configs':[{'name':'errors.deadletterqueue.resolved',"
                  "'operation':'append','value':'x','former':null}]}",
                  "");
    expect_change("RenewDelegationToken", "{'type':'DelegationToken','name':null}", "");
    expect_change("DeleteTopics", "{'type':'Topic','name':null}", "");
}

static void a_large_reset_is_split_and_loses_no_partition(void **state)
{
    struct arena arena;
    struct event_list list = {.arena = &arena};
    struct buffer text = {0};
    int64_t next = 0;

    (void)state;
    arena_init(&arena, SIZE_MAX / 2);
    buffer_append_format(&text, "{\"api\":\"OffsetCommit\",\"resources\":[");
    for (int i = 0; i < 3000; i++) {
        buffer_append_format(&text, "%s{\"name\":\"a\",\"partition\":%d,\"group\":\"g\",\"offset\":%d}",
                             i > 0 ? "," : "", i, 1000000 + i);
    }
    buffer_append_format(&text, "]}");
    change_events_add(&list, (struct string){(const char *)text.data, text.size}, 1);
    assert_true(list.count > 1);
    for (size_t i = 0; i < list.count; i++) {
        struct cluster_event stored;
        struct json_value *details = NULL;
        size_t error_at = 0;

        buffer_clear(&text);
        event_encode(&list.events[i], &text);
        assert_in_range(text.size, 1, EVENT_STORED_MAX);
        assert_true(event_decode((struct string){(const char *)text.data, text.size}, &arena, &stored));
        assert_int_equal(stored.parts, list.count);
        assert_int_equal(json_read(stored.details, &arena, &details, &error_at), STATUS_OK);
        for (const struct json_value *item = details->first; item != NULL; item = item->next) {
            assert_int_equal(event_member_number(item, "partition", -1), next++);
        }
    }
    assert_int_equal(next, 3000);
    buffer_deinit(&text);
    arena_deinit(&arena);
}

static void a_huge_request_counts_what_it_does_not_name(void **state)
{
    struct arena arena;
    struct event_list list = {.arena = &arena};
    struct buffer text = {0};

    (void)state;
    arena_init(&arena, SIZE_MAX / 2);
    buffer_append_format(&text, "{\"api\":\"DeleteTopics\",\"resources\":[");
    for (int i = 0; i < 10000; i++) {
        buffer_append_format(&text, "%s{\"name\":\"t%d\"}", i > 0 ? "," : "", i);
    }
    buffer_append_format(&text, "]}");
    change_events_add(&list, (struct string){(const char *)text.data, text.size}, 1);
    assert_in_range(list.count, 2500, 3500);
    assert_true(string_equal(list.events[list.count - 1].text,
                             arena_format(&arena, "the same DeleteTopics request made %zu more changes, which are not "
                                          "listed", 10001 - list.count)));
    buffer_deinit(&text);
    arena_deinit(&arena);
}

static void put_partition(struct image_maker *maker, const int32_t *replicas, int16_t count, int16_t adding)
{
    const struct partition_image partition = {.replicas = replicas,
                                              .replica_count = count,
                                              .isr = replicas,
                                              .isr_count = (int16_t)(count - adding),
                                              .adding = replicas + count - adding,
                                              .adding_count = adding,
                                              .leader = replicas[0]};

    record_list_add_partition(&maker->records, maker_topic_id(1), 0, &partition);
}

static void expect_state(struct image_maker *maker, const char *texts)
{
    struct image *before = image_ref(maker->image);
    struct event_list list = {.arena = &maker->arena};
    struct state_comparison comparison;

    maker_apply(maker);
    state_events_begin(&comparison, before, maker->image, 1, &list);
    while (state_events_continue(&comparison, 1)) {
    }
    expect_list(&list, texts);
    image_unref(before);
}

static void a_stopped_reassignment_is_told_from_a_finished_one(void **state)
{
    static const int32_t replicas[] = {1, 2};
    struct image_maker maker;

    (void)state;
    image_maker_init(&maker);
    maker_add_broker(&maker, 1, "one", false);
    maker_add_topic(&maker, "a", 1, 1, 1);
    expect_state(&maker, "node 1 came online");
    put_partition(&maker, replicas, 2, 1);
    expect_state(&maker, "partition 0 of a began a reassignment");
    put_partition(&maker, replicas, 1, 0);
    expect_state(&maker, "partition 0 of a stopped its reassignment");
    put_partition(&maker, replicas, 2, 1);
    maker_apply(&maker);
    put_partition(&maker, replicas, 2, 0);
    expect_state(&maker, "partition 0 of a finished its reassignment");
    image_maker_deinit(&maker);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(each_changed_resource_is_named),
        cmocka_unit_test(routine_work_is_no_event),
        cmocka_unit_test(a_large_reset_is_split_and_loses_no_partition),
        cmocka_unit_test(a_huge_request_counts_what_it_does_not_name),
        cmocka_unit_test(a_stopped_reassignment_is_told_from_a_finished_one),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}

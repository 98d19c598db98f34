/* The history of changes in the metadata: its order, its limits, and who may read it. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>

#include <cmocka.h>

#include "common/base/memory.h"
#include "common/base/prng.h"
#include "common/events/event_log.h"
#include "tests/unit/fixtures/images.h"

#define RETENTION_MS 1000000
#define MIB (INT64_C(1024) * 1024)

static int setup(void **state)
{
    struct image_maker *maker = memory_alloc_zero(1, sizeof(*maker));

    image_maker_init(maker);
    maker_add_broker(maker, 1, "host", false);
    maker_apply(maker);
    *state = maker;
    return 0;
}

static int teardown(void **state)
{
    image_maker_deinit(*state);
    memory_free(*state);
    return 0;
}

static struct cluster_event event_at(int64_t time_ms, const char *text)
{
    struct cluster_event event;

    cluster_event_init(&event);
    event.time_ms = time_ms;
    event.kind = STRING("test");
    event.text = string_of(text);
    event.of_cluster = true;
    return event;
}

static void append(struct image_maker *maker, enum event_origin origin, int64_t now_ms,
                   const struct cluster_event *events, size_t count)
{
    event_log_append(&(struct event_batch){maker->image, &maker->records, now_ms, RETENTION_MS}, origin, events, count);
    if (maker->records.count > 0) {
        maker_apply(maker);
    }
}

static void add(struct image_maker *maker, enum event_origin origin, int64_t time_ms, const char *text)
{
    const struct cluster_event event = event_at(time_ms, text);

    append(maker, origin, time_ms, &event, 1);
}

/* The texts of all pages, joined. */
static void expect_texts(struct image_maker *maker, const struct acl_view *rights, int64_t from_ms, const char *texts)
{
    struct buffer found = {0};

    for (int64_t before = INT64_MAX; before > 0;) {
        struct cluster_event *events = NULL;
        const int32_t count = event_log_read_page(maker->image, rights, from_ms, &before, &maker->arena, &events);

        for (int32_t i = 0; i < count; i++) {
            buffer_append_format(&found, "%.*s%s", STRING_ARGS(events[i].text), events[i].details.size > 0 ? "+" : "");
        }
    }
    buffer_append(&found, "", 1);
    assert_string_equal((const char *)found.data, texts);
    buffer_deinit(&found);
}

static void events_are_read_in_the_order_of_their_records(void **state)
{
    add(*state, EVENTS_OF_NODES, 50, "a");
    add(*state, EVENTS_OF_STATE, 10, "b");
    add(*state, EVENTS_OF_CONTROLLERS, 40, "c");
    add(*state, EVENTS_OF_NODES, 20, "d");
    expect_texts(*state, NULL, 0, "dcba");
    expect_texts(*state, NULL, 40, "ca");
    assert_int_equal(event_log_complete_since_ms(((struct image_maker *)*state)->image), 0);
}

static void events_expire_and_a_retention_of_zero_keeps_none(void **state)
{
    struct image_maker *maker = *state;
    const struct cluster_event late = event_at(300, "c");

    add(maker, EVENTS_OF_NODES, 100, "a");
    add(maker, EVENTS_OF_NODES, 200, "b");
    append(maker, EVENTS_OF_NODES, RETENTION_MS + 99, NULL, 0);
    assert_int_equal(event_log_oldest_ms(maker->image), 100);
    append(maker, EVENTS_OF_NODES, RETENTION_MS + 100, NULL, 0);
    expect_texts(maker, NULL, 0, "b");
    event_log_append(&(struct event_batch){maker->image, &maker->records, 0, 0}, EVENTS_OF_NODES, &late, 1);
    maker_apply(maker);
    assert_int_equal(event_log_oldest_ms(maker->image), INT64_MAX);
}

/* Batches of any size, also larger than the limit: the newest events stay, without a gap, and they fill the limit. */
static void a_flood_displaces_only_the_oldest_events_of_its_origin(void **state)
{
    struct image_maker *maker = *state;
    static char text[5001];
    static struct cluster_event batch[300];
    struct prng prng;
    int64_t next = 1;

    memset(text, 'x', sizeof(text) - 1);
    prng_init(&prng, 1);
    add(maker, EVENTS_OF_CONTROLLERS, 0, "rare");
    for (int round = 0; round < 40; round++) {
        const size_t count = round % 10 == 0 ? ARRAY_COUNT(batch) : 1 + prng_below(&prng, 100);
        struct cluster_event event;
        int64_t size = 0;

        for (size_t i = 0; i < count; i++) {
            batch[i] = event_at(next++, text + prng_below(&prng, 1000));
        }
        append(maker, EVENTS_OF_STATE, next, batch, count);
        struct event_cursor cursor = event_cursor_begin(maker->image, INT64_MAX, 0);

        for (int64_t time_ms = next - 1; event_cursor_next(&cursor, &maker->arena, &event) && event.time_ms > 0;) {
            assert_int_equal(event.time_ms, time_ms--);
            size += (int64_t)event.text.size;
        }
        assert_true(string_is(event.text, "rare"));
        assert_in_range(size, MIB * 9 / 10, MIB);
        assert_in_range(event_log_complete_since_ms(maker->image), 2, next - 1);
    }
}

static void a_repeated_request_is_recognized(void **state)
{
    struct image_maker *maker = *state;
    const struct cluster_event sent[] = {event_at(1, "a"), event_at(1, "b"), event_at(2, "c")};

    assert_int_equal(event_log_count_stored(maker->image, EVENTS_OF_NODES, sent, 3), 0);
    append(maker, EVENTS_OF_NODES, 1, sent, 2);
    add(maker, EVENTS_OF_NODES, 1, "of another node");
    assert_int_equal(event_log_count_stored(maker->image, EVENTS_OF_NODES, sent, 3), 2);
    assert_int_equal(event_log_count_stored(maker->image, EVENTS_OF_NODES, sent + 2, 1), 0);
}

static void allow(struct image_maker *maker, enum acl_resource_type type, const char *name,
                  enum acl_operation operation)
{
    struct access_control_entry_record *acl = record_list_add(&maker->records, METADATA_ACCESS_CONTROL_ENTRY_RECORD);

    *acl = (struct access_control_entry_record){.id = maker_topic_id((uint8_t)image_offset(maker->image)),
                                                .resource_type = (int8_t)type,
                                                .resource_name = string_of(name),
                                                .pattern_type = ACL_LITERAL,
                                                .principal = STRING("User:alice"),
                                                .host = STRING("*"),
                                                .operation = (int8_t)operation,
                                                .permission_type = ACL_ALLOW};
    maker_apply(maker);
}

static void expect_of_alice(struct image_maker *maker, const char *texts)
{
    const struct acl_view view = acl_view_of(image_acls(maker->image), STRING("User:alice"), STRING("::1"), false);

    expect_texts(maker, &view, 0, texts);
}

static void a_user_reads_only_what_it_may_describe(void **state)
{
    struct image_maker *maker = *state;
    struct cluster_event events[] = {event_at(1, "C"), event_at(1, "S"), event_at(1, "G"), event_at(1, "T")};

    for (size_t i = 1; i < ARRAY_COUNT(events); i++) {
        events[i].of_cluster = false;
        events[i].topic = STRING("orders");
        events[i].details = STRING("[{}]");
    }
    events[1].of_configs = true;
    events[2].group = STRING("billing");
    append(maker, EVENTS_OF_CONTROLLERS, 1, events, ARRAY_COUNT(events));
    allow(maker, ACL_GROUP, "billing", ACL_READ);
    expect_of_alice(maker, "");
    allow(maker, ACL_TOPIC, "orders", ACL_READ);
    expect_of_alice(maker, "TG+");
    allow(maker, ACL_TOPIC, "orders", ACL_DESCRIBE_CONFIGS);
    expect_of_alice(maker, "T+G+S+");
    allow(maker, ACL_CLUSTER, "kafka-cluster", ACL_DESCRIBE);
    expect_of_alice(maker, "T+G+S+C");
}

#define TEST(name) cmocka_unit_test_setup_teardown(name, setup, teardown)

int main(void)
{
    const struct CMUnitTest tests[] = {
        TEST(events_are_read_in_the_order_of_their_records),
        TEST(events_expire_and_a_retention_of_zero_keeps_none),
        TEST(a_flood_displaces_only_the_oldest_events_of_its_origin),
        TEST(a_repeated_request_is_recognized),
        TEST(a_user_reads_only_what_it_may_describe),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}

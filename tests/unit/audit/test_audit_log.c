/* The audit log on a disk in memory: durability, rotation, floods, and a disk that is full or slow. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

#include "common/audit/audit_log.h"
#include "common/audit/audit_recent.h"
#include "common/base/memory.h"
#include "tests/support/memory_disk.h"
#include "tests/unit/rpc/world.h"

#include <stdio.h>

#define PATH "/audit"
#define FILE_BYTES 4096

struct fixture {
    struct world world;
    struct memory_disk disk;
    struct audit_options options;
    struct audit_log *log;
    struct env_message done;
    int released;
};

static void on_done(struct env_message *message)
{
    CONTAINER_OF(message, struct fixture, done)->released++;
}

static void open_log(struct fixture *f)
{
    assert_int_equal(audit_log_create(world_env(&f->world, 0), &f->options, &f->log), STATUS_OK);
}

static int set_up(void **state)
{
    struct fixture *f = memory_alloc_zero(1, sizeof(*f));

    world_init(&f->world);
    memory_disk_init(&f->disk, 1);
    world_set_disk(&f->world, &f->disk.disk);
    f->options = (struct audit_options){.path = PATH, .file_bytes_max = INT64_MAX, .backups = 2, .server = "node-1"};
    f->done.deliver = on_done;
    open_log(f);
    *state = f;
    return 0;
}

static int tear_down(void **state)
{
    struct fixture *f = *state;

    world_run(&f->world);
    audit_log_destroy(f->log);
    world_deinit(&f->world);
    memory_disk_deinit(&f->disk);
    memory_free(f);
    return 0;
}

static void reopen(struct fixture *f)
{
    audit_log_destroy(f->log);
    open_log(f);
}

/* Waits on the second loop, as a request of another shard does. */
static void change(struct fixture *f, int number)
{
    struct audit_record record;

    audit_record_begin(&record, &(struct audit_actor){.principal = STRING("User:admin")});
    json_member_number(&record.json, "number", number);
    audit_log_submit_change(f->log, &record, world_env(&f->world, 1), &f->done);
    world_run(&f->world);
}

static void deny(struct fixture *f, const char *principal, struct string resource)
{
    audit_log_denial(f->log, &(struct audit_denial){{string_of(principal), STRING("10.0.0.1"), STRING_NULL},
                                                    "Produce", "Write", "Topic", resource});
}

static int occurrences(struct fixture *f, const char *path, const char *text)
{
    const struct buffer *contents = memory_disk_contents(&f->disk, path);
    const size_t size = strlen(text);
    int count = 0;

    for (size_t at = 0; contents != NULL && at + size <= contents->size; at++) {
        count += memcmp(contents->data + at, text, size) == 0 ? 1 : 0;
    }
    return count;
}

static void a_released_change_survives_a_power_cut(void **state)
{
    struct fixture *f = *state;

    change(f, 1);
    assert_int_equal(f->released, 1);
    memory_disk_crash(&f->disk, MEMORY_CRASH_LOSES);
    assert_int_equal(occurrences(f, PATH, "Z\",\"server\":\"node-1\",\"event\":\"change\",\"principal\":\"User:admin\","
                                          "\"address\":null,\"client_id\":null,\"number\":1}\n"), 1);
}

static void a_start_tells_how_the_previous_run_ended(void **state)
{
    struct fixture *f = *state;

    assert_int_equal(occurrences(f, PATH, "\"previous_run\":\"none\""), 1);
    reopen(f);
    assert_int_equal(occurrences(f, PATH, "\"previous_run\":\"complete\""), 1);
    audit_log_destroy(f->log);
    memory_disk_contents(&f->disk, PATH)->size -= 5;
    open_log(f);
    assert_int_equal(occurrences(f, PATH, "\"previous_run\":\"incomplete\""), 1);
    assert_int_equal(occurrences(f, PATH, "\n{\"time\""), 4); /* the half line has been ended */
}

static void rotation_bounds_the_files_and_keeps_the_newest(void **state)
{
    static const char *const paths[] = {PATH, PATH ".1", PATH ".2"};
    struct fixture *f = *state;
    int kept = 0;
    char text[32];

    f->options.file_bytes_max = FILE_BYTES;
    reopen(f);
    for (int number = 0; number < 200; number++) {
        change(f, number);
    }
    assert_null(memory_disk_contents(&f->disk, PATH ".3"));
    for (size_t i = 0; i < ARRAY_COUNT(paths); i++) {
        assert_in_range(memory_disk_contents(&f->disk, paths[i])->size, i == 0 ? 1 : FILE_BYTES - 200, FILE_BYTES);
        for (int line = occurrences(f, paths[i], "\n"); line > 0; line--) {
            (void)snprintf(text, sizeof(text), "\"number\":%d}", 199 - kept++);
            assert_int_equal(occurrences(f, paths[i], text), 1);
        }
    }
}

static void a_flood_is_counted_and_hides_nobody_else(void **state)
{
    struct fixture *f = *state;

    for (int i = 0; i < 100000; i++) {
        deny(f, "User:mallory", STRING("a"));
    }
    deny(f, "User:alice", STRING("line\nbreak\xff"));
    world_sleep(&f->world, AUDIT_WINDOW_NS);
    assert_int_equal(occurrences(f, PATH, "\"event\":\"denial\",\"principal\":\"User:mallory\""), AUDIT_BURST);
    assert_int_equal(occurrences(f, PATH, "\"resource\":\"line\\nbreak\xef\xbf\xbd\""), 1);
    assert_int_equal(occurrences(f, PATH, "\"suppressed_event\":\"denial\",\"count\":99990}"), 1);
    deny(f, "User:mallory", STRING("next"));
    world_run(&f->world);
    assert_int_equal(occurrences(f, PATH, "\"resource\":\"next\""), 1);
}

static void too_many_sources_are_counted_together_at_the_stop(void **state)
{
    struct fixture *f = *state;
    char principal[32];

    for (int i = 0; i < AUDIT_SOURCES_MAX + 7; i++) {
        (void)snprintf(principal, sizeof(principal), "User:%d", i);
        deny(f, principal, STRING("a"));
    }
    world_run(&f->world);
    reopen(f);
    assert_int_equal(occurrences(f, PATH, "\"event\":\"denial\""), AUDIT_SOURCES_MAX);
    assert_int_equal(occurrences(f, PATH, "null,\"suppressed_event\":\"denial\",\"count\":7}"), 1);
}

static void deny_from(struct fixture *f, const char *principal, int host)
{
    char address[32];

    (void)snprintf(address, sizeof(address), "10.1.%d.%d", host / 256, host % 256);
    audit_log_denial(f->log, &(struct audit_denial){.actor = {string_of(principal), string_of(address), STRING_NULL},
                                                    .api = "Fetch"});
}

static void a_principal_with_many_addresses_gives_way(void **state)
{
    struct fixture *f = *state;

    for (int host = 0; host < 2 * AUDIT_SOURCES_MAX; host++) {
        deny_from(f, "User:mallory", host);
    }
    deny(f, "User:alice", STRING("evidence"));
    world_run(&f->world);
    assert_int_equal(occurrences(f, PATH, "\"resource\":\"evidence\""), 1);
}

static void one_principal_cannot_replace_the_files(void **state)
{
    struct fixture *f = *state;
    int changes = 0;

    f->options.file_bytes_max = (uint64_t)256 * 1024;
    reopen(f);
    deny(f, "User:alice", STRING("evidence"));
    for (int window = 0; window < 10; window++) {
        for (int event = 0; event < 200 * AUDIT_BURST; event++) {
            deny_from(f, "User:admin", event / AUDIT_BURST);
        }
        world_sleep(&f->world, AUDIT_WINDOW_NS);
    }
    while (audit_log_has_room_for(f->log, STRING("User:admin")) && changes < 10000) {
        change(f, changes++);
    }
    assert_in_range(changes, 500, 1000); /* 128 KiB */
    assert_true(audit_log_has_room_for(f->log, STRING("User:alice")));
    assert_int_equal(occurrences(f, PATH ".2", "evidence") + occurrences(f, PATH ".1", "evidence"), 1);
    for (int window = 0; window < 20; window++) {
        world_sleep(&f->world, AUDIT_WINDOW_NS);
    }
    assert_true(audit_log_has_room_for(f->log, STRING("User:admin")));
}

/* The disk fails from each of the operations of a write on, in turn. */
static void a_full_disk_refuses_changes_and_loses_none(void **state)
{
    struct fixture *f = *state;
    char text[32];

    f->disk.fail_status = STATUS_NO_SPACE;
    for (int number = 1; number <= 2; number++) {
        f->disk.fail_at = f->disk.operations + (uint64_t)number;
        change(f, number);
        assert_int_equal(f->released, number);
        world_sleep(&f->world, 5 * AUDIT_PATIENCE_NS);
        assert_false(audit_log_allows_change(f->log));
        f->disk.fail_at = 0;
        world_sleep(&f->world, AUDIT_PATIENCE_NS);
        assert_true(audit_log_allows_change(f->log));
        (void)snprintf(text, sizeof(text), "\"number\":%d}\n", number);
        assert_true(occurrences(f, PATH, text) >= 1);
        assert_int_equal(f->released, number);
    }
}

static void a_start_on_a_full_disk_refuses_changes_until_there_is_space(void **state)
{
    struct fixture *f = *state;

    audit_log_destroy(f->log);
    f->disk.fail_status = STATUS_NO_SPACE;
    f->disk.fail_at = f->disk.operations + 1;
    open_log(f);
    assert_false(audit_log_allows_change(f->log));
    world_sleep(&f->world, 5 * AUDIT_PATIENCE_NS);
    assert_false(audit_log_allows_change(f->log));
    f->disk.fail_at = 0;
    world_sleep(&f->world, AUDIT_PATIENCE_NS);
    assert_true(audit_log_allows_change(f->log));
    assert_int_equal(occurrences(f, PATH, "\"previous_run\":\"complete\""), 1);
}

static void a_slow_disk_delays_a_response_only_for_a_while(void **state)
{
    struct fixture *f = *state;

    f->world.hold_jobs = true;
    change(f, 1);
    world_sleep(&f->world, AUDIT_PATIENCE_NS - 1);
    assert_int_equal(f->released, 0);
    assert_true(audit_log_allows_change(f->log));
    world_sleep(&f->world, 1);
    assert_int_equal(f->released, 1);
    assert_false(audit_log_allows_change(f->log));
    change(f, 2); /* it had begun before the stall */
    assert_int_equal(f->released, 2);
    f->world.hold_jobs = false;
    world_run(&f->world);
    assert_true(audit_log_allows_change(f->log));
    assert_int_equal(occurrences(f, PATH, "\"event\":\"change\""), 2);
    assert_int_equal(f->released, 2);
}

static void read_topic(struct fixture *f, const char *principal, const char *action, int number)
{
    char topic[32];

    (void)snprintf(topic, sizeof(topic), "t%d", number);
    audit_log_access(f->log, &(struct audit_access){.actor = {string_of(principal), STRING("10.0.0.1"), STRING_NULL},
                                                    .action = action, .topic = string_of(topic)});
}

static void polling_is_written_once_in_a_period(void **state)
{
    struct fixture *f = *state;

    for (uint64_t now = 0; now < 3 * AUDIT_REPEAT_NS - AUDIT_WINDOW_NS; now += NS_PER_SECOND) {
        read_topic(f, "User:ana", "view", 1);
        world_sleep(&f->world, NS_PER_SECOND);
    }
    assert_int_equal(occurrences(f, PATH, "\"action\":\"view\",\"topic\":\"t1\"}"), 3);
    assert_int_equal(occurrences(f, PATH, "suppressed"), 0);
    read_topic(f, "User:ana", "search", 1);
    read_topic(f, "User:ana", "view", 2);
    read_topic(f, "User:bob", "view", 1);
    world_run(&f->world);
    assert_int_equal(occurrences(f, PATH, "\"event\":\"records_read\""), 6);
}

static void reading_many_topics_hides_none(void **state)
{
    struct fixture *f = *state;

    for (int number = 0; number < 2 * AUDIT_RECENT_MAX + 1; number++) {
        read_topic(f, "User:mallory", "view", number);
    }
    world_run(&f->world);
    assert_int_equal(occurrences(f, PATH, "\"event\":\"records_read\""), 2 * AUDIT_RECENT_MAX + 1);
}

static void reads_beyond_a_users_part_are_counted(void **state)
{
    struct fixture *f = *state;

    f->options.file_bytes_max = 1 << 18; /* so a part is 128 KiB, and nothing is rotated */
    reopen(f);
    for (int number = 0; number < 2000; number++) {
        read_topic(f, "User:mallory", "view", number);
    }
    read_topic(f, "User:ana", "search", 0);
    world_sleep(&f->world, AUDIT_WINDOW_NS);
    assert_in_range(occurrences(f, PATH, "\"action\":\"view\""), 500, 1000);
    assert_int_equal(occurrences(f, PATH, "\"suppressed_event\":\"records_read\""), 1);
    assert_int_equal(occurrences(f, PATH, "\"action\":\"search\""), 1);
}

static void a_flood_of_writes_hides_no_topic(void **state)
{
    struct fixture *f = *state;
    struct audit_access access = {
        .actor = {.principal = STRING("User:ana")}, .action = "produce", .topic = STRING("a"), .writes = true};

    for (; access.offset < 1 + AUDIT_BURST + 50; access.offset++) {
        audit_log_access(f->log, &access);
    }
    access.topic = STRING("b");
    access.offset = -1;
    audit_log_access(f->log, &access);
    world_sleep(&f->world, AUDIT_WINDOW_NS);
    assert_int_equal(occurrences(f, PATH, "\"outcome\":\"success\""), 1 + AUDIT_BURST);
    assert_int_equal(occurrences(f, PATH, "\"suppressed_event\":\"records_written\",\"count\":50}"), 1);
    assert_int_equal(occurrences(f, PATH, "\"b\",\"partition\":0,\"offset\":null,"), 1);
    assert_int_equal(occurrences(f, PATH, "\"outcome\":\"unknown\""), 1);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test_setup_teardown(a_released_change_survives_a_power_cut, set_up, tear_down),
        cmocka_unit_test_setup_teardown(a_start_tells_how_the_previous_run_ended, set_up, tear_down),
        cmocka_unit_test_setup_teardown(rotation_bounds_the_files_and_keeps_the_newest, set_up, tear_down),
        cmocka_unit_test_setup_teardown(a_flood_is_counted_and_hides_nobody_else, set_up, tear_down),
        cmocka_unit_test_setup_teardown(too_many_sources_are_counted_together_at_the_stop, set_up, tear_down),
        cmocka_unit_test_setup_teardown(a_principal_with_many_addresses_gives_way, set_up, tear_down),
        cmocka_unit_test_setup_teardown(one_principal_cannot_replace_the_files, set_up, tear_down),
        cmocka_unit_test_setup_teardown(a_full_disk_refuses_changes_and_loses_none, set_up, tear_down),
        cmocka_unit_test_setup_teardown(a_start_on_a_full_disk_refuses_changes_until_there_is_space, set_up, tear_down),
        cmocka_unit_test_setup_teardown(a_slow_disk_delays_a_response_only_for_a_while, set_up, tear_down),
        cmocka_unit_test_setup_teardown(polling_is_written_once_in_a_period, set_up, tear_down),
        cmocka_unit_test_setup_teardown(reading_many_topics_hides_none, set_up, tear_down),
        cmocka_unit_test_setup_teardown(reads_beyond_a_users_part_are_counted, set_up, tear_down),
        cmocka_unit_test_setup_teardown(a_flood_of_writes_hides_no_topic, set_up, tear_down),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}

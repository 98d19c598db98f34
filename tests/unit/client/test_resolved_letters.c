/* An entry names one record only, and is dropped only once that record is gone. */
#include "common/client/resolved_letters.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

#define ID "AQAAAAAAAAAAAAAAAAAAAA"

static void an_entry_names_no_other_record(void **state)
{
    struct resolved_letters resolved = {STRING(ID ":1:7:100," ID ":0:9:100"), {{1}}};
    const struct record letter = {.offset = 7, .timestamp = 100};

    (void)state;
    assert_true(resolved_letters_has(&resolved, 1, &letter));
    assert_false(resolved_letters_has(&resolved, 0, &letter));
    assert_false(resolved_letters_has(&resolved, 1, &(struct record){.offset = 7, .timestamp = 10}));
    assert_int_equal(resolved_letters_count(&resolved, 1, 7, 20), 1);
    assert_int_equal(resolved_letters_count(&resolved, 1, 0, 7), 0);
    assert_int_equal(resolved_letters_count(&resolved, 1, 8, 20), 0);
    resolved.topic_id = (struct uuid){{2}};
    assert_false(resolved_letters_has(&resolved, 1, &letter));
    assert_int_equal(resolved_letters_count(&resolved, 1, 7, 20), 0);
}

static void deleted_and_malformed_entries_are_obsolete(void **state)
{
    const struct resolved_letters resolved = {
        STRING(ID ":0:4:1," ID ":0:5:1,x," ID ":1:0:1," ID ":0:99999999999999999999:1"), {{1}}};
    const struct partition_offsets partition = {.start = 5, .end = 6};
    struct arena arena;

    (void)state;
    arena_init(&arena, 1 << 20);
    assert_true(string_is(resolved_letters_obsolete(&resolved, &partition, 1, &arena),
                          ID ":0:4:1,x," ID ":0:99999999999999999999:1"));
    arena_deinit(&arena);
}

int main(void)
{
    const struct CMUnitTest tests[] = {cmocka_unit_test(an_entry_names_no_other_record),
                                       cmocka_unit_test(deleted_and_malformed_entries_are_obsolete)};

    return cmocka_run_group_tests(tests, NULL, NULL);
}

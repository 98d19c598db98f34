/* An entry names one record only, and is dropped only once that record is gone. */
#include "common/base/prng.h"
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

static void folding_keeps_exactly_the_resolved_letters(void **state)
{
    enum { LETTERS = 400 };
    struct resolved_letters resolved = {STRING("x"), {{1}}};
    bool model[2][LETTERS] = {{false}};
    int64_t counts[2] = {0};
    struct arena arena;
    struct prng prng;

    (void)state;
    arena_init(&arena, SIZE_MAX / 2);
    prng_init(&prng, 1);
    while (counts[0] + counts[1] < 2 * (int64_t)LETTERS) {
        const int32_t partition = (int32_t)(prng_next(&prng) % 2);
        const int64_t offset = (int64_t)(prng_next(&prng) % LETTERS);
        const struct record letter = {.offset = offset, .timestamp = offset};
        const enum letter_outcome outcome = (enum letter_outcome)(offset % 3);
        const struct string entry = resolved_letters_entry(&resolved, partition, &letter, outcome, &arena);

        assert_int_equal(resolved_letters_repeat(resolved.list, entry), model[partition][offset]);
        if (!model[partition][offset]) {
            model[partition][offset] = true;
            resolved.list = arena_format(&arena, "%s,%s", resolved.list.data, entry.data);
            assert_int_equal(resolved_letters_outcome(&resolved, partition, &letter), outcome);
            resolved.list = ++counts[partition] % 10 == 0 ? resolved_letters_fold(&resolved, &arena) : resolved.list;
        }
        assert_int_equal(resolved_letters_count(&resolved, partition, 0, LETTERS), counts[partition]);
    }
    assert_string_equal(resolved.list.data, ID ":0:0+400:399," ID ":1:0+400:399");
    assert_false(resolved_letters_has(&resolved, 0, &(struct record){.offset = 7, .timestamp = LETTERS}));
    const struct partition_offsets logs[] = {{.start = LETTERS}, {.start = LETTERS - 1}};

    assert_true(string_is(resolved_letters_obsolete(&resolved, logs, 2, &arena), ID ":0:0+400:399"));
    arena_deinit(&arena);
}

int main(void)
{
    const struct CMUnitTest tests[] = {cmocka_unit_test(an_entry_names_no_other_record),
                                       cmocka_unit_test(folding_keeps_exactly_the_resolved_letters),
                                       cmocka_unit_test(deleted_and_malformed_entries_are_obsolete)};

    return cmocka_run_group_tests(tests, NULL, NULL);
}

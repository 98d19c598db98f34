/* The commands that undo `group seek`, and their option --offsets. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

#include "cli/group/seek_undo.h"

#include <string.h>

static void a_list_names_each_partition_once(void **state)
{
    static const char *const wrong[] = {"",     "0",    "0=",      "=1",  "0=1,",         "0=-1",
                                        "-1=0", "0=1x", "0=1,0=2", "0=1=2", "2147483648=0", "0=9223372036854775808"};
    struct buffer offsets = {0};

    (void)state;
    assert_true(listed_offsets_parse("7=0,2=9223372036854775807", &offsets));
    assert_int_equal(listed_offsets_find(&offsets, 7), 0);
    assert_int_equal(listed_offsets_find(&offsets, 2), INT64_MAX);
    assert_int_equal(listed_offsets_find(&offsets, 3), -1);
    for (size_t i = 0; i < ARRAY_COUNT(wrong); i++) {
        buffer_clear(&offsets);
        assert_false(listed_offsets_parse(wrong[i], &offsets));
    }
    buffer_deinit(&offsets);
}

static void the_commands_suit_a_shell_and_a_terminal(void **state)
{
    static struct lag_position positions[200];
    struct buffer commands = {0};

    (void)state;
    for (int32_t i = 0; i < 200; i++) {
        positions[i] = (struct lag_position){.topic = STRING("t"), .partition = i};
        positions[i].facts.committed = i == 1 ? -1 : INT64_MAX - i;
    }
    assert_int_equal(seek_undo_append(&commands, STRING("-a b"), positions, 2), 1);
    buffer_append(&commands, "", 1);
    assert_string_equal(commands.data, "millrace group seek --offsets 0=9223372036854775807 -- '-a b' t\n");
    buffer_clear(&commands);
    assert_int_equal(seek_undo_append(&commands, STRING("g"), positions, 200), 1);
    buffer_append(&commands, "", 1);
    const size_t first_line = strcspn((const char *)commands.data, "\n");

    assert_in_range(first_line, 1, 4095);
    assert_non_null(strstr((const char *)commands.data + first_line, "\nmillrace group seek --offsets 129="));
    buffer_deinit(&commands);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(a_list_names_each_partition_once),
        cmocka_unit_test(the_commands_suit_a_shell_and_a_terminal),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}

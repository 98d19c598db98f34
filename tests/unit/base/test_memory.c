/* Growing arrays. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

#include "common/base/memory.h"

static void an_array_doubles_and_keeps_its_elements(void **state)
{
    int64_t *items = NULL;
    uint32_t capacity = 0;

    (void)state;
    MEMORY_GROW(items, capacity, 0);
    assert_null(items);
    for (int32_t count = 0; count < 100; count++) {
        MEMORY_GROW(items, capacity, count + 1);
        items[count] = count;
    }
    assert_int_equal(capacity, 128);
    MEMORY_GROW(items, capacity, 1);
    assert_int_equal(capacity, 128);
    MEMORY_GROW(items, capacity, 1000);
    assert_int_equal(capacity, 1000);
    for (int32_t i = 0; i < 100; i++) {
        assert_int_equal(items[i], i);
    }
    memory_free(items);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(an_array_doubles_and_keeps_its_elements),
    };

    return cmocka_run_group_tests_name("memory", tests, NULL, NULL);
}

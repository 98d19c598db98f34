/* Groups belong where Kafka's clients and tools expect them. */
#include "storage-node/coordinator/group/group_coordinator.h"
#include "tests/unit/coordinator/tests.h"

/* Expected: Utils.abs(id.hashCode()) % 50 in Java, where bytes that are no UTF-8 were decoded to U+FFFD. */
static void a_group_belongs_to_the_partition_that_kafka_gives_it(void **state)
{
    (void)state;
    assert_int_equal(group_partition(STRING(""), 50), 0);
    assert_int_equal(group_partition(STRING("g1"), 50), 42);
    assert_int_equal(group_partition(STRING("console-consumer-12345"), 50), 6);
    assert_int_equal(group_partition(STRING("gr\xc3\xbc\xc3\x9f"), 50), 12);
    assert_int_equal(group_partition(STRING("\xf0\x9f\x98\x80 group"), 50), 6);
    /* The hash of this text is the least int. */
    assert_int_equal(group_partition(STRING("polygenelubricants"), 50), 0);
    assert_int_equal(group_partition(STRING("\xff"), 50), 33);
}

int test_group_id(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(a_group_belongs_to_the_partition_that_kafka_gives_it),
    };

    return cmocka_run_group_tests_name("group_id", tests, NULL, NULL);
}

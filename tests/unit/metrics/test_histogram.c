/* Histograms: where values go, and that adding up loses nothing, for thousands of random values. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

#include "common/base/prng.h"
#include "common/metrics/histogram.h"

#define VALUES 20000

/* Of all sizes: as many of some microseconds as of some minutes. */
static uint64_t draw(struct prng *prng)
{
    return prng_next(prng) >> (20 + prng_next(prng) % 44);
}

static void every_value_lies_in_its_bucket(void **state)
{
    struct prng prng;

    (void)state;
    prng_init(&prng, 7);
    for (int i = 0; i < VALUES; i++) {
        const uint64_t ns = draw(&prng);
        const size_t bucket = histogram_bucket(ns);

        assert_true(ns <= histogram_end_ns(bucket));
        assert_true(bucket == 0 || ns > histogram_end_ns(bucket - 1));
    }
}

static void buckets_are_at_most_a_fourth_wide(void **state)
{
    (void)state;
    for (size_t i = HISTOGRAM_OCTAVE + 1; i + 1 < HISTOGRAM_BUCKETS; i++) {
        const uint64_t begin = histogram_end_ns(i - 1);
        const uint64_t end = histogram_end_ns(i);

        assert_true(end > begin);
        assert_true((end - begin) * HISTOGRAM_OCTAVE <= begin);
        assert_int_equal(histogram_bucket(end), i);
        assert_int_equal(histogram_bucket(end + 1), i + 1);
    }
}

static void parts_make_the_whole(void **state)
{
    struct histogram whole = {0};
    struct histogram parts[3] = {0};
    struct histogram merged = {0};
    struct prng prng;

    (void)state;
    prng_init(&prng, 8);
    for (int i = 0; i < VALUES; i++) {
        const uint64_t ns = draw(&prng);

        histogram_add(&whole, ns);
        histogram_add(&parts[prng_next(&prng) % 3], ns);
    }
    for (int i = 0; i < 3; i++) {
        histogram_merge(&merged, &parts[i]);
    }
    assert_memory_equal(&merged, &whole, sizeof(whole));
    assert_int_equal(histogram_count(&merged), VALUES);
}

static void powers_of_two_are_counted_exactly(void **state)
{
    struct histogram histogram = {0};
    uint64_t expected[HISTOGRAM_BITS + 1] = {0};
    struct prng prng;

    (void)state;
    prng_init(&prng, 9);
    for (int i = 0; i < VALUES; i++) {
        const uint64_t ns = draw(&prng);

        histogram_add(&histogram, ns);
        for (unsigned bits = 2; bits <= HISTOGRAM_BITS; bits++) {
            expected[bits] += ns <= (UINT64_C(1000) << bits) ? 1 : 0;
        }
    }
    for (unsigned bits = 2; bits <= HISTOGRAM_BITS; bits++) {
        assert_int_equal(histogram_count_to(&histogram, bits), expected[bits]);
    }
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(every_value_lies_in_its_bucket),
        cmocka_unit_test(buckets_are_at_most_a_fourth_wide),
        cmocka_unit_test(parts_make_the_whole),
        cmocka_unit_test(powers_of_two_are_counted_exactly),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}

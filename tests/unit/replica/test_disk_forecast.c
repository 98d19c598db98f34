/* The forecast of a full disk, on model logs that roll and delete segments under seeded traffic. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

#include "common/base/prng.h"
#include "common/rpc/problem_table.h"
#include "storage-node/replica/disk_forecast.h"

#define SEEDS 50
#define HOUR_MS (INT64_C(3600) * 1000)
#define MIB (INT64_C(1) << 20)
#define GIB (INT64_C(1) << 30)
#define ALERT_MS (DISK_FILLING_DAYS * DISK_DAY_MS)
#define SEGMENTS_MAX 4096

struct model {
    struct prng prng;
    struct topic_config topic;
    struct log_config config;
    struct size_history history;
    int64_t hour;
    int64_t bytes;
    size_t first;
    size_t active;
    struct {
        int64_t bytes;
        int64_t created_ms;
        int64_t newest_ms;
    } segments[SEGMENTS_MAX];
};

static struct model model;

static void begin(uint64_t seed, int64_t retention_ms, int64_t retention_bytes)
{
    model = (struct model){.topic = {.local_retention_ms = retention_ms, .local_retention_bytes = retention_bytes},
                           .config = {.segment_bytes = GIB, .segment_ms = 7 * DISK_DAY_MS, .delete_old = true}};
    prng_init(&model.prng, seed);
    size_history_add(&model.history, 0, 0);
}

static int64_t between(int64_t least, int64_t most)
{
    return least + (int64_t)prng_below(&model.prng, (uint64_t)(most - least + 1));
}

static bool oldest_has_expired(int64_t now_ms)
{
    const int64_t ms = model.topic.local_retention_ms;
    const int64_t bytes = model.topic.local_retention_bytes;

    return model.first < model.active && ((ms >= 0 && now_ms - model.segments[model.first].newest_ms > ms) ||
                                          (bytes >= 0 && model.bytes - model.segments[model.first].bytes >= bytes));
}

/* Lets an hour pass in which about `bytes` arrive. */
static void pass_hour(int64_t bytes)
{
    const int64_t now_ms = ++model.hour * HOUR_MS;

    for (int64_t left = between(bytes - (bytes / 20), bytes + (bytes / 20)); left > 0;) {
        if (model.segments[model.active].bytes == GIB ||
            now_ms - model.segments[model.active].created_ms > model.config.segment_ms) {
            assert_true(++model.active < SEGMENTS_MAX);
            model.segments[model.active].created_ms = now_ms;
        }
        const int64_t room = GIB - model.segments[model.active].bytes;
        const int64_t part = left < room ? left : room;

        model.segments[model.active].bytes += part;
        model.segments[model.active].newest_ms = now_ms;
        model.bytes += part;
        left -= part;
    }
    while (oldest_has_expired(now_ms)) {
        model.bytes -= model.segments[model.first++].bytes;
    }
    size_history_add(&model.history, model.bytes, now_ms);
}

static bool growth_after(int64_t ms, struct log_growth *growth)
{
    const int64_t now_ms = (model.hour * HOUR_MS) + ms;
    const struct log_extent log = {
        .bytes = model.bytes,
        .oldest_age_ms = model.first < model.active ? now_ms - model.segments[model.first].newest_ms : -1,
        .trimmed = model.first > 0};

    return log_growth_of(&model.history, log, &model.topic, &model.config, now_ms, growth);
}

static struct disk_forecast forecast(int64_t free_bytes)
{
    struct log_growth growth;

    assert_true(growth_after(0, &growth));
    return disk_forecast_of(&growth, 1, (uint64_t)free_bytes);
}

static void growth_is_unknown_at_first(void **state)
{
    struct log_growth growth;

    (void)state;
    begin(1, -1, -1);
    assert_false(growth_after(9000, &growth));
    assert_true(growth_after(10000, &growth));
    assert_int_equal(disk_forecast_of(&growth, 1, 1).present_ms, DISK_FORECAST_MAX_MS);
    assert_int_equal(disk_forecast_of(NULL, 0, 0).present_ms, 0);
}

/* Half of the topics have a retention that they reach too late. */
static void steady_growth_alerts_four_days_ahead(void **state)
{
    (void)state;
    for (uint64_t seed = 0; seed < SEEDS; seed++) {
        begin(seed, seed % 2 == 0 ? -1 : 30 * DISK_DAY_MS, -1);
        const int64_t hourly = between(MIB, GIB);
        const int64_t hours = between(6 * 24, 20 * 24);

        while (model.hour < hours - 12) {
            pass_hour(hourly);
            const int64_t left_ms = ((hourly * hours) - model.bytes) / hourly * HOUR_MS;
            const struct disk_forecast seen = forecast((hourly * hours) - model.bytes);

            assert_in_range(seen.present_ms, left_ms * 9 / 10, (left_ms + HOUR_MS) * 11 / 10);
            assert_true(left_ms > ALERT_MS * 9 / 10 || seen.sustained_ms < ALERT_MS);
            assert_true(left_ms < ALERT_MS * 11 / 10 || seen.sustained_ms >= ALERT_MS);
        }
    }
}

static void a_nightly_load_is_sustained_growth(void **state)
{
    (void)state;
    for (uint64_t seed = 0; seed < SEEDS; seed++) {
        begin(seed, -1, -1);
        const int64_t at = between(0, 23);

        while (model.hour < 10 * 24) {
            pass_hour(model.hour % 24 == at ? 10 * GIB : 0);
            assert_true(model.hour < 3 * 24 || forecast(30 * GIB).sustained_ms < ALERT_MS);
            assert_true(forecast(50 * GIB).sustained_ms >= ALERT_MS);
        }
    }
}

/* The disk has little more room than the topic needs at the top of its sawtooth. */
static void a_topic_that_retention_stops_never_alerts(void **state)
{
    (void)state;
    for (uint64_t seed = 0; seed < 4 * SEEDS; seed++) {
        begin(seed, -1, -1);
        const int64_t hourly = MIB << between(0, 10);
        const int64_t hours = between(1, 10 * 24);
        const int64_t tooth = hourly * 7 * 24 < GIB ? hourly * 7 * 24 : GIB;
        const int64_t capacity = ((hourly * (hours + 1)) + tooth) * 12 / 10;

        model.topic.local_retention_ms = seed % 2 == 0 ? hours * HOUR_MS : -1;
        model.topic.local_retention_bytes = seed % 2 == 0 ? -1 : hours * hourly;
        while (model.hour < 40 * 24) {
            pass_hour(hourly);
            assert_int_equal(forecast(capacity - model.bytes).sustained_ms, DISK_FORECAST_MAX_MS);
            /* Other logs may be at the top of their teeth, and leave hardly any space. */
            assert_true(model.first == 0 || forecast(tooth / 4 + (2 * hourly)).sustained_ms >= ALERT_MS);
        }
    }
}

static void a_raised_or_paused_retention_is_growth(void **state)
{
    (void)state;
    for (int paused = 0; paused < 2; paused++) {
        begin(1, DISK_DAY_MS, -1);
        while (model.hour < 7 * 24) {
            model.topic.local_retention_ms = model.hour < 5 * 24 ? DISK_DAY_MS : 30 * DISK_DAY_MS;
            pass_hour(GIB);
        }
        model.config.deletion_paused = paused == 1;
        model.topic.local_retention_ms = paused == 1 ? DISK_DAY_MS : 30 * DISK_DAY_MS;
        assert_true(forecast(48 * GIB).sustained_ms < ALERT_MS);
    }
}

/* A follower that catches up after an outage looks the same. */
static void one_bulk_load_shows_but_does_not_alert(void **state)
{
    (void)state;
    for (uint64_t seed = 0; seed < 4 * SEEDS; seed++) {
        begin(seed, -1, -1);
        const int64_t start = between(0, 5 * 24);
        const int64_t end = start + between(1, 8);

        while (model.hour < 10 * 24) {
            pass_hour(model.hour >= start && model.hour < end ? 100 * GIB : MIB);
            assert_true(forecast(10 * GIB).sustained_ms >= ALERT_MS);
            assert_true(model.hour != end || forecast(10 * GIB).present_ms < ALERT_MS);
        }
    }
}

static void a_compacted_log_counts_until_it_has_doubled(void **state)
{
    (void)state;
    begin(1, -1, -1);
    model.config.compact = true;
    while (model.hour < 24) {
        pass_hour(GIB);
    }
    assert_true(forecast(20 * GIB).sustained_ms < ALERT_MS);
    assert_int_equal(forecast(30 * GIB).sustained_ms, DISK_FORECAST_MAX_MS);
}

static void logs_share_the_space_until_each_stops(void **state)
{
    const struct log_growth logs[] = {{.present = {10, 100}}, {.present = {1, 1e9}}};

    (void)state;
    assert_int_equal(disk_forecast_of(logs, 2, 55).present_ms, 5);
    assert_int_equal(disk_forecast_of(logs, 2, 1100).present_ms, 1000);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(growth_is_unknown_at_first),
        cmocka_unit_test(steady_growth_alerts_four_days_ahead),
        cmocka_unit_test(a_nightly_load_is_sustained_growth),
        cmocka_unit_test(a_topic_that_retention_stops_never_alerts),
        cmocka_unit_test(a_raised_or_paused_retention_is_growth),
        cmocka_unit_test(one_bulk_load_shows_but_does_not_alert),
        cmocka_unit_test(a_compacted_log_counts_until_it_has_doubled),
        cmocka_unit_test(logs_share_the_space_until_each_stops),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}

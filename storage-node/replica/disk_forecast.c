/* See disk_forecast.h. */
#include "storage-node/replica/disk_forecast.h"

#include "common/rpc/problem_table.h"

#include <math.h>
#include <string.h>

#define WINDOWS 3
#define OBSERVED_MIN_MS 10000

static double smaller(double a, double b)
{
    return a < b ? a : b;
}

static double larger(double a, double b)
{
    return a > b ? a : b;
}

void size_history_add(struct size_history *history, int64_t bytes, int64_t now_ms)
{
    const int64_t elapsed_ms = now_ms - history->step_ms;

    if (history->begun && elapsed_ms < FORECAST_STEP_MS) {
        return;
    }
    if (history->begun) {
        memmove(history->rates + 1, history->rates, sizeof(history->rates) - sizeof(history->rates[0]));
        history->rates[0] = (float)((double)(bytes - history->step_bytes) / (double)elapsed_ms);
        history->count = history->count < FORECAST_STEPS ? history->count + 1 : FORECAST_STEPS;
    }
    history->begun = true;
    history->step_ms = now_ms;
    history->step_bytes = bytes;
}

static double sum_of_rates(const struct size_history *history, int first, int count)
{
    double sum = 0;

    for (int i = first; i < first + count; i++) {
        sum += (double)history->rates[i];
    }
    return sum;
}

/* Short windows notice new traffic after a day. Long ones also notice traffic that pauses every night. */
static double sustained_rate(const struct size_history *history)
{
    double rate = 0;

    for (int steps = 1; steps * WINDOWS <= history->count; steps++) {
        double slowest = HUGE_VAL;

        for (int window = 0; window < WINDOWS; window++) {
            slowest = smaller(slowest, sum_of_rates(history, window * steps, steps) / steps);
        }
        rate = larger(rate, slowest);
    }
    return rate;
}

/* The average over the current step and up to a day before it. */
static double recent_rate(const struct size_history *history, int64_t bytes, int64_t now_ms)
{
    const int steps = history->count < FORECAST_STEPS / WINDOWS ? history->count : FORECAST_STEPS / WINDOWS;
    const double grown = (double)(bytes - history->step_bytes) + (sum_of_rates(history, 0, steps) * FORECAST_STEP_MS);

    return grown / (double)(now_ms - history->step_ms + (steps * FORECAST_STEP_MS));
}

/* Retention deletes whole segments, so the size of a log at its retention is a sawtooth with teeth of one segment. The
 * first tooth is growth. Later ones are not: the disk has held them before, and those of many logs are out of phase. */
static struct growth_rate growth_at(double rate, struct log_extent log, const struct topic_config *topic,
                                    const struct log_config *config)
{
    const double bytes = (double)log.bytes;
    const double segment = smaller(config->segment_bytes, rate * (double)config->segment_ms);
    const double held_before = log.trimmed ? segment : 0;
    double most = HUGE_VAL;

    if (config->deletion_paused) {
        return (struct growth_rate){rate, most};
    }
    if (config->delete_old && topic->local_retention_bytes >= 0) {
        most = (double)topic->local_retention_bytes + segment - bytes - held_before;
    }
    if (config->delete_old && topic->local_retention_ms >= 0) {
        const double retained = rate * (double)topic->local_retention_ms;
        const double until_deletion =
            log.oldest_age_ms >= 0 ? retained - (rate * (double)log.oldest_age_ms) : retained + segment - bytes;

        most = smaller(most, until_deletion - held_before);
    }
    /* What compaction will remove is unknown, so only the growth until it is due counts: by default, until the log has
     * doubled, without its active segment. */
    if (config->compact) {
        most = smaller(most, bytes + segment);
    }
    return (struct growth_rate){rate, larger(most, 0)};
}

bool log_growth_of(const struct size_history *history, struct log_extent log, const struct topic_config *topic,
                   const struct log_config *config, int64_t now_ms, struct log_growth *growth)
{
    if (!history->begun || (history->count == 0 && now_ms - history->step_ms < OBSERVED_MIN_MS)) {
        return false;
    }
    const double sustained = sustained_rate(history);

    growth->sustained = growth_at(sustained, log, topic, config);
    growth->present = growth_at(larger(sustained, recent_rate(history, log.bytes, now_ms)), log, topic, config);
    return true;
}

static bool fills(const struct log_growth *logs, size_t count, bool sustained, int64_t after_ms, uint64_t free_bytes)
{
    double grown = 0;

    for (size_t i = 0; i < count; i++) {
        const struct growth_rate rate = sustained ? logs[i].sustained : logs[i].present;

        grown += smaller(rate.bytes_per_ms * (double)after_ms, rate.bytes_max);
    }
    return grown >= (double)free_bytes;
}

/* The first time up to `latest_ms` at which the disk is full, by bisection. */
static int64_t full_in_ms(const struct log_growth *logs, size_t count, bool sustained, int64_t latest_ms,
                          uint64_t free_bytes)
{
    int64_t earliest_ms = fills(logs, count, sustained, latest_ms, free_bytes) ? 0 : latest_ms;

    while (earliest_ms < latest_ms) {
        const int64_t middle_ms = earliest_ms + ((latest_ms - earliest_ms) / 2);

        if (fills(logs, count, sustained, middle_ms, free_bytes)) {
            latest_ms = middle_ms;
        } else {
            earliest_ms = middle_ms + 1;
        }
    }
    return latest_ms;
}

struct disk_forecast disk_forecast_of(const struct log_growth *logs, size_t count, uint64_t free_bytes)
{
    const int64_t sustained_ms = full_in_ms(logs, count, true, DISK_FORECAST_MAX_MS, free_bytes);

    return (struct disk_forecast){full_in_ms(logs, count, false, sustained_ms, free_bytes), sustained_ms};
}

/* See agreed_time.h. */
#include "common/env/agreed_time.h"

#include "common/base/integers.h"

static int64_t monotonic_ms(struct env *env)
{
    return (int64_t)(env_now_ns(env) / NS_PER_MS);
}

void agreed_time_report(struct agreed_time *time, struct env *env, int64_t earliest_ms, int64_t latest_ms)
{
    if (earliest_ms < 0 || latest_ms < 0) {
        time->source = AGREED_OWN_CLOCK;
    } else if (latest_ms > 0 && (earliest_ms > 0 || time->source != AGREED_REPORTED)) {
        /* The limit keeps later sums from overflowing. */
        time->earliest_offset_ms = int64_min(earliest_ms, INT64_MAX / 2) - monotonic_ms(env);
        time->latest_offset_ms = int64_min(latest_ms, INT64_MAX / 2) - monotonic_ms(env);
        time->source = AGREED_REPORTED;
    }
}

int64_t env_earliest_ms(struct env *env)
{
    const struct agreed_time *time = env->agreed_time;

    if (time == NULL || time->source == AGREED_OWN_CLOCK) {
        return env_wall_ms(env);
    }
    return time->source == AGREED_REPORTED
               ? int64_min(env_wall_ms(env), int64_max(monotonic_ms(env) + time->earliest_offset_ms, 0))
               : 0;
}

int64_t env_latest_ms(struct env *env)
{
    const struct agreed_time *time = env->agreed_time;

    return time != NULL && time->source == AGREED_REPORTED
               ? int64_max(env_wall_ms(env), monotonic_ms(env) + time->latest_offset_ms)
               : env_wall_ms(env);
}

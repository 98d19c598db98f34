/* Predicts when a disk will be full, from how the logs on it grow and where their retention will stop them. Pure.
 *
 *     sizes of a log over time -> struct size_history -> struct log_growth, for each log -> struct disk_forecast
 *
 * There are two rates. The present one follows a change soon, and is for display. The sustained one is for alerts: it
 * is that of the slowest of three consecutive windows, so one burst that is shorter than a window does not count. */
#ifndef REPLICA_DISK_FORECAST_H
#define REPLICA_DISK_FORECAST_H

#include "common/config/cluster/topic_config.h"
#include "storage-node/log/log_config.h"

#include <stddef.h>

#define FORECAST_STEP_MS (INT64_C(8) * 3600 * 1000)
/* Three windows of a day, which a daily cycle of traffic fills equally. */
#define FORECAST_STEPS 9

/* The recent growth of one log. A zeroed one has seen no size. */
struct size_history {
    int64_t step_ms;             /* when the current step began */
    int64_t step_bytes;          /* the log's size at that time */
    float rates[FORECAST_STEPS]; /* bytes per millisecond in the completed steps, the newest first */
    uint8_t count;               /* of `rates` */
    bool begun;
};

/* A log as it is now. */
struct log_extent {
    int64_t bytes;
    int64_t oldest_age_ms; /* the age that retention sees in the oldest segment; -1: that segment is the active one */
    bool trimmed;          /* records were deleted from its front */
};

/* How a log grows from now on. */
struct growth_rate {
    double bytes_per_ms; /* never negative */
    double bytes_max;    /* it stops after growing by so much; may be infinite */
};

struct log_growth {
    struct growth_rate present;   /* at least the sustained rate */
    struct growth_rate sustained; /* 0 until the history covers a day */
};

/* Milliseconds until the disk is full, from 0 to DISK_FORECAST_MAX_MS, which also stands for any later time. */
struct disk_forecast {
    int64_t present_ms;
    int64_t sustained_ms; /* never less than present_ms */
};

/* Notes the log's size, at any intervals. `now_ms` is of a clock that never goes back. */
void size_history_add(struct size_history *history, int64_t bytes, int64_t now_ms);
/* `topic` gives the local retention, and `config` the rest. False: the history covers less than 10 s. */
bool log_growth_of(const struct size_history *history, struct log_extent log, const struct topic_config *topic,
                   const struct log_config *config, int64_t now_ms, struct log_growth *growth);
/* For a disk that holds these logs, and on which nothing else grows. */
struct disk_forecast disk_forecast_of(const struct log_growth *logs, size_t count, uint64_t free_bytes);

#endif

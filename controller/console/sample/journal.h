/* The recent pulses' measures: a ring in memory, so it begins anew with the process. Not thread-safe. */
#ifndef CONSOLE_JOURNAL_H
#define CONSOLE_JOURNAL_H

#include "controller/console/sample/pulse.h"

#define JOURNAL_POINTS 900

/* Zero at first. */
struct journal {
    size_t point_count; /* ever added */
    struct point {
        int64_t time_ms;
        double measures[MEASURES];
    } points[JOURNAL_POINTS];
};

void journal_add_point(struct journal *journal, const double measures[MEASURES], int64_t time_ms);
/* Writes the Series of openapi.json with the points after `since_ms`. */
void journal_write_series(const struct journal *journal, int64_t since_ms, struct json_writer *json);

#endif

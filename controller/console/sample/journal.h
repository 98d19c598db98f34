/* Recent events, derived from the differences between metadata images, and the recent pulses' measures. Both are rings
 * in memory, so they begin anew with the process. Not thread-safe. */
#ifndef CONSOLE_JOURNAL_H
#define CONSOLE_JOURNAL_H

#include "controller/console/sample/pulse.h"

#define JOURNAL_EVENTS 500
#define JOURNAL_POINTS 900
#define EVENT_NAME_MAX 249

struct event {
    int64_t time_ms;
    const char *link;
    bool warning;
    bool node_down;
    char target[EVENT_NAME_MAX + 1];
    char text[EVENT_NAME_MAX + 80];
};

/* Zero at first. */
struct journal {
    struct event events[JOURNAL_EVENTS];
    size_t event_count; /* ever added, as the next */
    size_t point_count;
    struct point {
        int64_t time_ms;
        double measures[MEASURES];
    } points[JOURNAL_POINTS];
};

/* Adds an event for each node that has changed, and one for each kind of change to topics. */
void journal_compare(struct journal *journal, const struct image *before, const struct image *after, int64_t time_ms);
/* `active` is negative if there is no active controller any more. */
void journal_add_election(struct journal *journal, int32_t active, int64_t time_ms);
void journal_add_point(struct journal *journal, const double measures[MEASURES], int64_t time_ms);

/* Copies the events, newest first, into a new table of `dataset`. */
struct table *journal_events(const struct journal *journal, struct dataset *dataset);
/* When the node was last seen to go down; UNKNOWN if the journal does not reach back so far. */
int64_t journal_down_since(const struct journal *journal, int32_t node);
/* Writes the Series of openapi.json with the points after `since_ms`. */
void journal_write_series(const struct journal *journal, int64_t since_ms, struct json_writer *json);

#endif

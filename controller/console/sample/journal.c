/* See journal.h. */
#include "controller/console/sample/journal.h"

void journal_add_point(struct journal *journal, const double measures[MEASURES], int64_t time_ms)
{
    struct point *point = &journal->points[journal->point_count++ % JOURNAL_POINTS];

    point->time_ms = time_ms;
    memcpy(point->measures, measures, sizeof(point->measures));
}

static size_t oldest_kept(size_t added, size_t capacity)
{
    return added > capacity ? added - capacity : 0;
}

void journal_write_series(const struct journal *journal, int64_t since_ms, struct json_writer *json)
{
    static const char *const names[MEASURES + 1] = {
        "bytes_in_per_second", "bytes_out_per_second", "messages_per_second", "errors_per_second",
        "produce_p50_ms",      "produce_p99_ms",       "time"};

    json_begin_object(json);
    for (int measure = MEASURES; measure >= 0; measure--) {
        json_name(json, names[measure]);
        json_begin_array(json);
        for (size_t i = oldest_kept(journal->point_count, JOURNAL_POINTS); i < journal->point_count; i++) {
            const struct point *point = &journal->points[i % JOURNAL_POINTS];

            if (point->time_ms > since_ms && measure == MEASURES) {
                json_number(json, point->time_ms);
            } else if (point->time_ms > since_ms) {
                value_real(json, point->measures[measure]);
            }
        }
        json_end_array(json);
    }
    json_end_object(json);
}

/* What the console asks every server once a second: whether it responds, its problems, its traffic, and the state of
 * the quorum. The cost does not depend on the number of partitions. */
#ifndef CONSOLE_PULSE_H
#define CONSOLE_PULSE_H

#include "common/metrics/histogram.h"
#include "common/rpc/verdict.h"
#include "controller/console/sample/link.h"
#include "controller/console/sample/rows.h"

/* The arrays of the Series in openapi.json. The first four are rates of counters. */
enum measure {
    MEASURE_BYTES_IN,
    MEASURE_BYTES_OUT,
    MEASURE_MESSAGES,
    MEASURE_ERRORS,
    MEASURE_PRODUCE_P50,
    MEASURE_PRODUCE_P99,
    MEASURES
};

struct node_pulse {
    int32_t id;
    enum status silence; /* why it has not responded */
    int misses;          /* pulses in a row without a response */
    int64_t connections;
    int64_t damaged_replicas;
    int64_t repairs;
    int64_t scrub_age_ms;
    double measures[MEASURES]; /* since the previous pulse; UNKNOWN without one */
    /* Private: its counters. */
    int64_t epoch; /* of its registration; UNKNOWN: there are no counters */
    int64_t counters[MEASURE_PRODUCE_P50];
    struct histogram latency;
};

struct controller_pulse {
    int32_t id;
    bool responds;         /* it has not been silent for more than a moment */
    int misses;            /* pulses in a row without a response */
    struct string console; /* its URL; null if it is silent, or if other machines cannot open it */
};

struct pulse {
    struct dataset dataset;
    int64_t taken_ms; /* monotonic; 0: this is the empty pulse */
    double measures[MEASURES];
    struct node_pulse *nodes; /* those of the dataset's image */
    size_t node_count;
    struct controller_pulse *controllers;
    size_t controller_count;
    struct problem_list problems; /* what the servers report, and the voters that are silent or behind */
    struct table *members; /* of voter_rows; empty if no active controller has responded */
    int64_t high_watermark;
};

struct pulse *pulse_create_empty(void);
/* Takes about a second at most. `active`: the active controller's id, or negative. */
struct pulse *pulse_take(struct link *link, const struct image *image, int32_t active, const struct pulse *previous);
/* NULL if the pulse does not know the node. */
const struct node_pulse *pulse_node(const struct pulse *pulse, int32_t id);
/* NULL if the pulse has not asked the controller. */
const struct controller_pulse *pulse_controller(const struct pulse *pulse, int32_t id);
/* Whether the node has failed to respond for more than a moment. `node` may be NULL. */
bool pulse_is_unreachable(const struct node_pulse *node);

#endif

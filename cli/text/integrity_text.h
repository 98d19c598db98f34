/* Sums up and prints what nodes report about damage and the scrub, in our field `integrity` of DescribeCluster. */
#ifndef CLI_INTEGRITY_TEXT_H
#define CLI_INTEGRITY_TEXT_H

#include "common/json/json.h"
#include "wire/describe_cluster.h"

/* All zero: no node has reported. */
struct integrity_totals {
    int64_t nodes; /* that have reported */
    int64_t damaged;
    int64_t repaired;
    int64_t scrub_age_ms; /* the greatest; -1: a node knows of no complete pass */
    int64_t scrubs_off;
    int64_t scrubs_requested;
};

/* Ignores a response without the field. */
void integrity_totals_add(struct integrity_totals *totals, const struct describe_cluster_response *response);
/* One clause. `nodes` is how many should have reported. */
void integrity_append(struct buffer *out, const struct integrity_totals *totals, int64_t nodes);
/* Writes the member "integrity". Its figures are null unless all `nodes` have reported. */
void integrity_json(struct json_writer *json, const struct integrity_totals *totals, int64_t nodes);

#endif

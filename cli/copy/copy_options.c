/* The options and examples of `millrace topic copy`. */
#include "cli/consume/consume_options.h"
#include "cli/copy/copy_commands.h"

const struct option topic_copy_options[] = {
    {"to-profile", 0, "NAME", "the profile of the target's cluster (default: the source's cluster)"},
    {"partitions", 'p', "N", "number of partitions of a new target (default: the source's)"},
    {"replicas", 'r', "N", "replication factor of a new target (default: the source's, or another cluster's default)"},
    {"config", 'c', "KEY=VALUE", "a setting of a new target; without VALUE, leave it out" MAY_BE_REPEATED},
    {"append", 0, NULL, "add the records to a target that has others"},
    {"overwrite", 0, NULL, "like --append, and also replace the newer records and tombstones of a compacted target"},
    {"partitioner", 0, "NAME", "place keys by murmur2_random (Java), consistent_random (librdkafka) or fnv1a_random"},
    {"from", 0, "TIME", "only records from this time on: 2026-12-24T18:30 (UTC), or 1h (ago)"},
    {"until", 0, "TIME", "only records before this time"},
    SEARCH_OPTIONS,
    {"registry", 0, "URL", "get the source's schemas from this registry"},
    {"keep-schema-ids", 0, NULL, "copy no schemas, and leave the ids in the records as they are"},
    {"accept-loss", 0, NULL, "succeed although the target lacks records or tombstones, or will let records expire"},
    NO_OPTION,
};

const struct example topic_copy_examples[] = {
    {"topic copy orders orders-v2 --partitions 12", "copy a topic to a new one with twelve partitions"},
    {"topic copy orders orders --to-profile staging --from 1d", "copy the last day to another cluster"},
    {"topic copy orders-old orders --append", "bring restored records back into their topic"},
    NO_EXAMPLE,
};

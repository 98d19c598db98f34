/* See log_options.h. */
#include "cli/tools/log_options.h"

const struct option log_dump_options[] = {
    {"records", 'r', NULL, "also print the records of each batch"},
    NO_OPTION,
};
const struct option log_export_options[] = {
    {"topic", 't', "NAME", "only this topic's records"},
    NO_OPTION,
};
const struct example log_export_examples[] = {
    {"log export /var/lib/millrace/node --topic orders", "print them as lines for millrace produce orders --json"},
    NO_EXAMPLE,
};
const struct option log_salvage_options[] = {
    {"force", 0, NULL, "salvage although the partition has other replicas"},
    YES_OPTION,
    NO_OPTION,
};
const struct example log_examples[] = {
    {"log dump --records .local/data/node-1/hello-0/00000000000000000000.log",
     "print the batches and records of a segment"},
    {"log verify .local/data/node-1/*/*.log", "verify checksums, offsets and indexes"},
    NO_EXAMPLE,
};

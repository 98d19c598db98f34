/* The rows of `millrace disk --topics`, which show what fills a log directory. */
#ifndef CLI_CLUSTER_DISK_TOPICS_H
#define CLI_CLUSTER_DISK_TOPICS_H

#include "cli/client/cli.h"
#include "wire/describe_log_dirs.h"

#define DISK_TOPICS_COLUMNS "NODE> TOPIC REPLICAS> SIZE> DIRECTORY"

/* Adds the directory's ten largest topics, the largest first, to `table` and to the JSON array that is open. Sizes
 * include replicas that are being moved into the directory. An offline directory gets an error line instead. */
void disk_topic_rows(struct cli *cli, struct table *table, int32_t node_id,
                     const struct describe_log_dirs_response_results *directory);

#endif

/* What `millrace dev up` tells of the cluster: how to go on, and what is other than it was asked for. */
#ifndef CLI_DEV_REPORT_H
#define CLI_DEV_REPORT_H

#include "cli/client/cli.h"
#include "cli/dev/dev_cluster.h"

/* Members of a new cluster that do not listen where they were asked to, or would by default. */
void dev_report_ports(const struct dev_cluster *cluster, const struct dev_layout *layout);
/* An existing cluster keeps its ports and settings. Scripts that say them again each time are right; only what would be
 * different is told. */
void dev_report_ignored(const struct cli *cli, const struct dev_cluster *cluster);
/* The result: where the cluster is, and the next commands. `passing`: it ends with the command that made it. */
void dev_report(struct cli *cli, const struct dev_cluster *cluster, uint64_t took_ms, bool passing);

#endif

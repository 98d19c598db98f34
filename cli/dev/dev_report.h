/* The output of `millrace dev up`: the next steps, and where the cluster differs from what was requested. */
#ifndef CLI_DEV_REPORT_H
#define CLI_DEV_REPORT_H

#include "cli/client/cli.h"
#include "cli/dev/dev_cluster.h"

/* Members of a new cluster that do not listen where they were asked to, or would by default. */
void dev_report_ports(const struct dev_cluster *cluster, const struct dev_layout *layout);
/* An existing cluster keeps its ports and settings. Scripts may repeat the same options on each call, so only those
 * that differ are reported. */
void dev_report_ignored(const struct cli *cli, const struct dev_cluster *cluster);
/* True, after an error line, if the directory was copied or moved and its settings still name the original's data. */
bool dev_report_moved(const struct dev_cluster *cluster);
/* The result: where the cluster is, and the next commands. `passing`: it ends with the command that made it. */
void dev_report(struct cli *cli, const struct dev_cluster *cluster, uint64_t took_ms, bool passing);

#endif

/* Shows which defaults `millrace upgrade` changes, for which topics, and how much that uploads to the store. */
#ifndef CLI_UPGRADE_CHANGES_H
#define CLI_UPGRADE_CHANGES_H

#include "cli/client/session.h"

struct update_features_response;

/* The bytes that the first backups of the topics in `response` will upload, by the nodes' reports of their replicas.
 * -1: unknown, after an error line. */
int64_t upgrade_changes_measure(struct cli *cli, const struct update_features_response *response);
/* Prints the changes: as text, or as members of the open JSON object. `response` is NULL if nothing changes. `done`:
 * they have been made. */
void upgrade_changes_print(struct cli *cli, const struct update_features_response *response, int64_t upload_bytes,
                           bool done);

#endif

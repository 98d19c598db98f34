/* Recognizes a log directory that was put back from an older copy (docs/decisions/0073-lost-tails.md).
 *
 * A node syncs its broker epoch into each log directory before its first heartbeat, which lists the directories where
 * that has succeeded. The controllers record the list when they unfence the node. No crash or power failure can leave
 * an epoch below the recorded one, so a directory that presents one is an older copy.
 *
 * The record is a key of the node's resource in common/config/cluster/reported_settings.h, "EPOCH ID ID ...". */
#ifndef STATE_DIRECTORY_EPOCHS_H
#define STATE_DIRECTORY_EPOCHS_H

#include "controller/state/decision.h"

#define DIRECTORY_EPOCHS_KEY "directory.epochs"

struct broker_heartbeat_request;
struct broker_registration_request;

/* Replaces the node's record. Call when this heartbeat unfences it. */
void directory_epochs_record(const struct decision *decision, const struct broker_heartbeat_request *request);
/* Sets *outdated to the request's directories that are older copies, in the decision's arena, and returns their number.
 * A directory whose epoch is unknown or was not recorded is not among them. */
int32_t directory_epochs_find_outdated(const struct decision *decision,
                                       const struct broker_registration_request *request, struct uuid **outdated);

#endif

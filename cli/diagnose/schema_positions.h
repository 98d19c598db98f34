/* The check of `millrace doctor` for Protobuf schemas whose records clients may read as different messages. */
#ifndef CLI_SCHEMA_POSITIONS_H
#define CLI_SCHEMA_POSITIONS_H

#include "cli/client/session.h"
#include "cli/diagnose/findings.h"

/* Adds a finding for each affected subject that the user may read. Adds nothing if the registry is off. */
void schema_positions_check(struct session *session, uint32_t timeout_ms, struct findings *findings);

#endif

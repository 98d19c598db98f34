/* The console's sessions in the metadata (common/metadata/logins.h). */
#ifndef STATE_SESSION_TABLE_H
#define STATE_SESSION_TABLE_H

#include "controller/state/decision.h"

/* Stores a session, or removes it if `value` is empty. Also removes those that have ended, and one that is beyond the
 * limits. The caller must have checked that a member asks. */
enum kafka_error session_table_store(const struct decision *decision, struct string id, struct string value);

#endif

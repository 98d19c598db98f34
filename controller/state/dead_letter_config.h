/* Keeps a share group's dead-letter owner (common/metadata/dead_letter_owner.h) and its resolved letters
 * (common/client/resolved_letters.h) in step with its dead-letter topic. */
#ifndef STATE_DEAD_LETTER_CONFIG_H
#define STATE_DEAD_LETTER_CONFIG_H

#include "controller/state/decision.h"

/* Null if the request's sender may name this dead-letter topic; else the message of the denial. */
struct string dead_letter_config_denial(const struct decision *decision, struct string group_id, struct string topic);
/* For each accepted change of a group's config, even one that repeats the present value. If it names or removes the
 * dead-letter topic, adds the records that make the request's sender the owner, or remove the owner. Returns false if
 * the change must be skipped, because it would delete one of those records. */
bool dead_letter_config_change(const struct decision *decision, struct string group_id,
                               const struct config_image *change);
/* For a topic that is undeleted with the id `to`: adds the records that keep its letters resolved, as far as the
 * decision has room. */
void dead_letter_config_undelete(const struct decision *decision, struct uuid from, struct uuid to);

/* The value to store for a group's resolved letters: `list`, folded if it is long. Null if even that is too long. */
struct string dead_letter_config_fit(const struct decision *decision, struct string group_id, struct string list);

#endif

/* The rules for the names in a quota that a person enters, in the command or the console. They are stricter than those
 * of the Kafka API, which stores any name, including those that no client has. Pure. */
#ifndef METADATA_QUOTA_INPUT_H
#define METADATA_QUOTA_INPUT_H

#include "common/metadata/quotas.h"

#define QUOTA_NORMALIZED_TEXT "the name was stored without surrounding spaces and without User:, as clients have it"

/* NULL, or a static phrase that says why no quota should be set for this name. */
const char *quota_name_problem(struct string name);
/* Removes the spaces around each name, and "User:" before a user's. Returns NULL, or a static phrase as above. */
const char *quota_entity_normalize(struct quota_entity *entity);

#endif

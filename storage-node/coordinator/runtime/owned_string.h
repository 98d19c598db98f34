/* Strings that belong to whoever keeps them: ids and names from requests and records, which do not last. */
#ifndef COORDINATOR_OWNED_STRING_H
#define COORDINATOR_OWNED_STRING_H

#include "common/base/bytes.h"

/* A copy for free_string; null stays null. */
struct string own_string(struct string text);
void free_string(struct string text);
/* Takes a copy of `value` in place of what was there. False: it is the same as before. */
bool set_string(struct string *text, struct string value);

#endif

/* Heap copies of strings, for ids and names that coordinators keep longer than the request or record they came in. */
#ifndef COORDINATOR_OWNED_STRING_H
#define COORDINATOR_OWNED_STRING_H

#include "common/base/bytes.h"

/* Returns a copy, to be released with free_string. A null string stays null. */
struct string own_string(struct string text);
void free_string(struct string text);
/* Replaces `*text` with a copy of `value` and frees the old string. Returns false if the two were equal. */
bool set_string(struct string *text, struct string value);

#endif

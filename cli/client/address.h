/* Looks up keys in the files that Millrace itself writes, one "key=value" a line: those of a local cluster, and
 * meta.properties. A user's file needs common/config/properties.h. */
#ifndef CLI_ADDRESS_H
#define CLI_ADDRESS_H

#include "common/client/address.h"
#include "common/client/properties.h"

/* The last value of `key`, in any case, in `text`: lines "key=value", '#' comments; null if it is not there. Borrows
 * `text`. */
struct string properties_find(struct string text, const char *key);

#endif

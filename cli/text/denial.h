/* Advice for an authorization error: the right that the command needs, and the `acl add` that grants it. It names what
 * the whole command needs, not what the denied request did: `produce` is refused at Metadata, but Describe would not
 * get it far. */
#ifndef CLI_DENIAL_H
#define CLI_DENIAL_H

#include "cli/text/command.h"
#include "common/acl/acl.h"

/* The resource that a request was about. All zero: not known. */
struct named_resource {
    enum acl_resource_type type;
    struct string name;
};

/* Appends the advice; false, with nothing appended, if `code` is not a denial that an ACL lifts. `user` is a name
 * without "User:"; null: not known. What is not known appears as a placeholder in capitals. */
bool denial_advice(const struct arguments *arguments, int16_t code, struct string user, struct named_resource resource,
                   struct buffer *out);

#endif

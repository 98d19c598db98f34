/* The parts of an ACL as they are typed and printed on the command line.
 *
 *     user        alice   User:alice   * (everybody)
 *     operation   Kafka's name in any case, with or without separators: Read, describe-configs, ALTER_CONFIGS
 *     resource    cluster   TYPE:NAME   TYPE:PREFIX*   TYPE:* (all of the type)
 *
 * TYPE is topic, group, transactional-id (or txn), delegation-token or user. In a name, \* is an asterisk and \\ is a
 * backslash. */
#ifndef CLI_ACL_TEXT_H
#define CLI_ACL_TEXT_H

#include "common/acl/acl.h"
#include "common/base/arena.h"
#include "common/base/buffer.h"

/* The principal, with its "User:" prefix, in `arena`. */
struct string acl_parse_principal(const char *text, struct arena *arena);
/* The operation, or ACL_OPERATION_ANY for "any"; 0 if the text names none. */
int8_t acl_parse_operation(struct string text);
/* Sets the resource type, pattern type and name of `acl`; the name is in `arena`. Returns NULL, or a static phrase that
 * says what is wrong with the text. */
const char *acl_parse_resource(const char *text, struct arena *arena, struct acl *acl);
/* Appends the text from which acl_parse_resource reads the same pattern. */
void acl_append_resource(struct buffer *out, const struct acl *acl);
/* Appends the ACL as a phrase: "Allow User:alice Write on topic:orders", and " from HOST" if it names a host. */
void acl_append(struct buffer *out, const struct acl *acl);

#endif

/* Whether the nodes have an authorizer. A controller that has none must still apply the ACLs to the API's users if they
 * do, and the metadata does not tell. The setting changes only with a restart, so a node is asked once for each
 * registration. Thread-safe. */
#ifndef CONSOLE_AUTHORIZERS_H
#define CONSOLE_AUTHORIZERS_H

#include "controller/console/sample/link.h"

enum authorizer_state {
    AUTHORIZER_UNKNOWN, /* no node has told; the ACLs apply */
    AUTHORIZER_ABSENT,  /* a node has none, and no node is known to have one */
    AUTHORIZER_PRESENT,
};

struct authorizers;

/* Borrows `links`. */
struct authorizers *authorizers_create(struct link_settings *links);
void authorizers_destroy(struct authorizers *authorizers);
/* Waits up to two seconds if a node must be asked. */
enum authorizer_state authorizers_of_nodes(struct authorizers *authorizers, const struct image *image);

#endif

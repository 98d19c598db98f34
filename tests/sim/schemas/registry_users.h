/* Clients of the schema registry at both sites of a pair, of which those at the source are at work. They register,
 * look up and delete schemas at random nodes, and check:
 *
 *     R1 no id is acknowledged for two schemas, at any site and at any time
 *     R2 an id never leads to another schema
 *     R3 a schema that was acknowledged before a request is found by it, with the same id and version, or it gets 503
 *     R4 without faults, every node serves every such schema */
#ifndef SIM_REGISTRY_USERS_H
#define SIM_REGISTRY_USERS_H

#include "tests/sim/mirror/pair.h"

struct registry_users;

/* Adds the processes, before the pair starts. The caller frees the result with sim_free. */
struct registry_users *registry_users_create(struct pair *pair);
/* The functions that return bool run the world; false: it has failed. */

/* Lets the users of the source work until a new schema is acknowledged, and go on. */
bool registry_users_work(struct registry_users *users);
bool registry_users_pause(struct registry_users *users);
/* While they pause: R4 at that site. */
bool registry_users_audit(struct registry_users *users, unsigned site);
/* All that is acknowledged now has reached the mirror or the store. */
void registry_users_note_copied(struct registry_users *users);
/* The source is lost, and R3 with it for whatever was acknowledged since then. */
void registry_users_note_loss(struct registry_users *users);

#endif

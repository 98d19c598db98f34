/* The keys and certificates of a server: of each of its listeners that has TLS, and of the way to the controllers.
 * Files are read at start; then they are looked at every few seconds, and whenever somebody asks for it. What is new
 * holds for new connections; what is wrong is told in the log, and the old goes on. */
#ifndef SECURITY_KEYSTORE_H
#define SECURITY_KEYSTORE_H

#include "common/config/config.h"
#include "common/env/env.h"
#include "common/tls/tls.h"

struct keystore;

/* On the loop of `env`, or before it runs; blocks. Borrows `config`. STATUS_INVALID or what reading a file gave, with
 * `problem` set. */
MUST_USE enum status keystore_create(struct env *env, const struct config *config, struct keystore **keystore,
                                     struct config_problem *problem);
/* From now on nothing is read again. */
void keystore_stop(struct keystore *keystore);
/* When the loop has been drained and no connection is left. NULL is allowed. */
void keystore_destroy(struct keystore *keystore);
/* Reads all files now. On the loop. */
void keystore_reload(struct keystore *keystore);

/* What connections of this listener need, in both directions; NULL: they are plain. Borrowed, on any loop. */
struct tls *keystore_of_listener(const struct keystore *keystore, struct string name);
/* The same for connections to the controllers. */
struct tls *keystore_of_controllers(const struct keystore *keystore);

#endif

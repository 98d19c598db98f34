/* The keys and certificates of a server: of each of its listeners that has TLS, and of the way to the controllers.
 * Files are read at start; then they are looked at every few seconds, and whenever somebody asks for it. What is new
 * holds for new connections; what is wrong is told in the log, and the old goes on. */
#ifndef SECURITY_KEYSTORE_H
#define SECURITY_KEYSTORE_H

#include "common/config/config.h"
#include "common/env/env.h"
#include "common/tls/tls.h"

struct security;

/* On the loop of `env`, or before it runs; blocks. Borrows `config`. STATUS_INVALID or what reading a file gave, with
 * `problem` set. */
MUST_USE enum status security_create(struct env *env, const struct config *config, struct security **security,
                                     struct config_problem *problem);
/* From now on nothing is read again. */
void security_stop(struct security *security);
/* When the loop has been drained and no connection is left. NULL is allowed. */
void security_destroy(struct security *security);
/* Reads all files now. On the loop. */
void security_reload(struct security *security);

/* What connections of this listener need, in both directions; NULL: they are plain. Borrowed, on any loop. */
struct tls *security_of_listener(const struct security *security, struct string name);
/* The same for connections to the controllers. */
struct tls *security_of_controllers(const struct security *security);

#endif

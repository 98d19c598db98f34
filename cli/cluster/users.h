/* What other commands use of `millrace user`. */
#ifndef CLI_USERS_H
#define CLI_USERS_H

#include "cli/client/session.h"

/* Whether the user is known to have a password. Prints nothing. */
bool user_has_password(struct server *server, const char *name);
/* Creates the user or replaces its password, for both SCRAM mechanisms. False after an error line. */
MUST_USE bool user_set_password(struct server *server, const char *name, const char *password);

#endif

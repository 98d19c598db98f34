/* What other commands use of `millrace user`. */
#ifndef CLI_USERS_H
#define CLI_USERS_H

#include "cli/client/session.h"
#include "common/base/uuid.h"

#define USER_PASSWORD_SIZE (UUID_TEXT_SIZE + 1)

/* Whether the user is known to have a password. Prints nothing. */
bool user_has_password(struct server *server, const char *name);
/* Creates the user or replaces its password, for both SCRAM mechanisms. The new password has 128 random bits. False
 * after an error line. */
MUST_USE bool user_set_random_password(struct server *server, const char *name, char password[USER_PASSWORD_SIZE]);

#endif

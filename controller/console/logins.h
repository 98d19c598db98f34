/* Who a caller is: by the password of HTTP Basic, by an OAuth token, or by the cookie of a session. Users with a
 * password are the cluster's SCRAM users, the PLAIN users of this controller's configuration, and the members' user. No
 * password or token is kept. A session ends after SESSION_HOURS, with its user's password, or when its token
 * expires. Thread-safe.
 *
 * The functions that return a user return null if there is none, and fail the request if credentials are wrong. They
 * set `*groups` for a user with a token, in the request's arena. */
#ifndef CONSOLE_LOGINS_H
#define CONSOLE_LOGINS_H

#include "common/http/monitor.h"
#include "controller/console/api/request.h"

#define SESSION_HOURS 12

struct logins;

/* Borrows the server's parts, the id, and `env`, the controller's loop. */
struct logins *logins_create(const struct monitor_server *server, struct env *env, const char *cluster_id);
/* After that loop has been drained. */
void logins_destroy(struct logins *logins);
bool logins_accept_tokens(const struct logins *logins);
/* The principals that are cluster members, in the format of super.users. */
struct string logins_members(const struct logins *logins, struct arena *arena);

/* Logs once that passwords are asked for without TLS, if that is so. */
void logins_warn_of_plaintext(struct logins *logins);

/* The fair_user_id of the request's user, or 0 if it names none. Checks no password, and so does not block. */
uint64_t logins_caller(struct logins *logins, const struct http_request *http);
/* Sets `*by_session` if the user is that of a session, and not of an Authorization header. */
struct string logins_identify(struct logins *logins, struct request *request, struct string *groups, bool *by_session);
/* Checks the body's user and password, or its token, and sets the cookie of a new session. */
struct string logins_log_in(struct logins *logins, struct request *request, struct string *groups);
void logins_log_out(struct logins *logins, struct request *request);

#endif

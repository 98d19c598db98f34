/* SASL sessions that depend on the metadata. A connection that has authenticated with a stored SCRAM credential is
 * closed when that credential is deleted; one that has used a delegation token, when the token expires or is removed.
 * All functions run on the server's loop unless they say otherwise. */
#ifndef RPC_LOGIN_SESSION_H
#define RPC_LOGIN_SESSION_H

#include "common/rpc/server/server.h"
#include "common/sasl/server.h"

/* To be called whenever the server's image was replaced. Takes constant time unless something was revoked. */
void rpc_login_sessions_review(struct rpc_server *server);
/* Whether the connection, as rpc_upgrade's `open` gets it, has authenticated with a stored SCRAM credential. */
bool rpc_login_is_by_credential(const struct rpc_connection *connection);

/* Internal to rpc. */

/* Adds to `users`, whose context is an image, what that image has beside credentials. On the worker of `request`. */
void rpc_login_complete_users(const struct rpc_request *request, struct sasl_users *users);
/* Whether the credential or token that a successful exchange has proved is valid now. The client decides how long an
 * exchange takes, so it may have been revoked meanwhile. */
bool rpc_login_is_current(const struct rpc_request *request, const struct sasl_server *exchange);
/* Begins the session of a successful and current exchange, after rpc_request_sign_in. It replaces an earlier one. */
void rpc_login_session_begin(struct rpc_request *request, const struct sasl_server *exchange);
/* After that, for an OAuth token whose groups were read from `claim`: the session ends when the cluster names another
 * claim, so that no connection escapes the denial of a group. Unless the listener `shares_names`, it also ends when a
 * SCRAM user gets the token's name. */
void rpc_login_session_watch_oauth(struct rpc_connection *connection, struct string claim, bool shares_names);
/* Closes the connection if it has a session that the server's image no longer supports. */
void rpc_login_session_check(struct rpc_connection *connection);
/* Does nothing if the connection has no such session. */
void rpc_login_session_end(struct rpc_connection *connection);

#endif

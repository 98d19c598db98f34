/* Signing in at a connection whose listener wants it (SASL). Internal to rpc, but for the two handlers.
 *
 *     HANDSHAKE --a mechanism on offer--> EXCHANGE --the right password--> DONE --handshake, in time--> EXCHANGE ...
 *
 * Before DONE only requests of the exchange are read, and ApiVersions. What a password costs is a worker's. A failed
 * login is answered late, and then the connection closes. */
#ifndef RPC_SERVER_AUTHENTICATOR_H
#define RPC_SERVER_AUTHENTICATOR_H

#include "common/rpc/server/server.h"
#include "common/sasl/rules.h"

struct rpc_authenticator;

/* One for each connection of a listener with rules. */
struct rpc_authenticator *rpc_authenticator_create(const struct sasl_rules *rules);
void rpc_authenticator_destroy(struct rpc_authenticator *login); /* NULL is allowed */
/* NULL, or why a request for the API may not be read. */
const char *rpc_authenticator_refuses(const struct rpc_authenticator *login, int16_t key, uint64_t now_ns);
/* `login` NULL in those below: nobody has to sign in.
 *
 * The next frame is a message of the mechanism without a header, as clients of Kafka 0.10 send it. */
bool rpc_authenticator_takes_tokens(const struct rpc_authenticator *login);
/* Whether the caller has authenticated, and is not authenticating again. */
bool rpc_authenticator_is_done(const struct rpc_authenticator *login);
/* The largest frame that is read now; `otherwise` once somebody has signed in. */
uint32_t rpc_authenticator_frame_max(const struct rpc_authenticator *login, uint32_t otherwise);

/* SaslHandshake and SaslAuthenticate, for the routes of every server. */
void rpc_handle_sasl_handshake(struct rpc_request *request);
void rpc_handle_sasl_authenticate(struct rpc_request *request);

#endif

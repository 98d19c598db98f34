/* The client side of SASL on an outgoing connection. It authenticates first and then hands the stream to its user,
 * which sees nothing of the exchange. */
#ifndef RPC_CLIENT_AUTHENTICATOR_H
#define RPC_CLIENT_AUTHENTICATOR_H

#include "common/env/env.h"
#include "common/env/net.h"
#include "common/sasl/rules.h"

/* Connects like net_connect_secured. With an `identity`, which is borrowed for the lifetime of the stream, `opened` is
 * called only after authentication has succeeded; if that fails, `closed` is called with STATUS_LOGIN_REFUSED or
 * STATUS_LOGIN_UNKNOWN. There is no timeout: the caller must apply its own. */
struct stream *rpc_connect(struct env *env, const char *host, uint16_t port, struct tls *tls,
                           const struct sasl_identity *identity, const struct stream_handler *handler, void *context);

/* When a stream from rpc_connect last completed a step towards authentication, on env_now_ns. 0: it has not, or has no
 * identity. */
uint64_t rpc_connect_progress_ns(const struct stream *stream);

/* KIP-368: the time until the session of a stream from rpc_connect is due for renewal. 0: it must be renewed before
 * anything more is sent. UINT64_MAX without an identity, or if the server named no lifetime. */
uint64_t rpc_session_left_ns(const struct stream *stream);
/* Authenticates again on such a stream; `opened` comes once more when that is done, or `closed`. No response may be
 * outstanding, and the user sends nothing meanwhile. Servers accept this after the session has expired, too. */
void rpc_reauthenticate(struct stream *stream);

#endif

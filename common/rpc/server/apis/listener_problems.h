/* The problems (common/rpc/problems.h) that keep clients from connecting or authenticating to a server: its
 * certificates, the key sets of token issuers, and its limit of connections. */
#ifndef RPC_LISTENER_PROBLEMS_H
#define RPC_LISTENER_PROBLEMS_H

#include "common/base/bytes.h"

#include <stdint.h>

struct credentials;
struct key_source;
struct keystore;
struct problems;
struct rpc_gate;

/* Call each on the loop that owns its argument. `now_ms` is the wall clock. */
void problems_add_certificates(struct problems *problems, const struct keystore *keystore, int64_t now_ms);
void problems_add_key_sets(struct problems *problems, const struct credentials *credentials);
void problems_add_connections(struct problems *problems, const struct rpc_gate *gate);
/* The part of problems_add_key_sets for one key set, which `listener` uses. */
void problems_add_key_set(struct problems *problems, const struct key_source *source, struct string listener);

#endif

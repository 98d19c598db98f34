/* How many connections a process may have open: in all (max.connections) and from one address
 * (max.connections.per.ip), over all its loops; and how fast they may come: in all
 * (max.connection.creation.rate) and from one address (the quota connection_creation_rate, KIP-612).
 *
 * The gate belongs to the loop that accepts. A connection gets its place there before it is handed to a loop; another
 * loop gives it back by a message, so nothing is shared. */
#ifndef RPC_CONNECTION_LIMITER_H
#define RPC_CONNECTION_LIMITER_H

#include "common/base/map.h"
#include "common/env/env.h"
#include "common/env/net.h"

#include <stdint.h>

struct image;
struct quota_ledger;
struct rpc_place;

/* Places beyond both limits for those whom the process expects, however many others there are. */
#define RPC_PLACES_RESERVED 128

struct rpc_gate {
    struct env *env; /* of the loop that accepts */
    uint32_t places_max;
    const char *places_limit;        /* what set it, for the operator: "max.connections" unless somebody says more */
    uint32_t places_per_address_max; /* UINT32_MAX: addresses are not counted */
    uint32_t places;                 /* taken */
    uint64_t room_ns;                /* rpc_gate_wants_room was true last */
    struct map addresses;            /* of struct gate_address; only those with connections */
    struct quota_ledger *quotas;     /* borrowed; NULL: rates are not limited */
    struct image *const *image;      /* with `quotas`: where the gate's loop keeps the current metadata */
    uint32_t creation_rate;          /* with `quotas`: connections per second; 0: no limit */
};

void rpc_gate_init(struct rpc_gate *gate, struct env *env, uint32_t places_max, uint32_t places_per_address_max);
/* After the last place has come back. */
void rpc_gate_deinit(struct rpc_gate *gate);
/* A place for `accepted`, which stays the caller's; NULL if there is none for it. `expected`: one of those reserved, if
 * need be, and exempt from rates. On the gate's loop. */
struct rpc_place *rpc_gate_enter(struct rpc_gate *gate, const struct net_accepted *accepted, bool expected);
/* How long the connection must wait before it is served, to keep the rates. `place` may be NULL. */
uint64_t rpc_place_delay_ns(const struct rpc_place *place);
/* Whether somebody who is not expected may find no place: who comes from where need not be known otherwise. */
bool rpc_gate_is_narrow(const struct rpc_gate *gate);
/* Whether all places are taken, over all addresses: then the process's servers are to make room. Not again for a
 * moment: a storm of connections must not have them look all the time. */
bool rpc_gate_wants_room(struct rpc_gate *gate);
/* On the loop of `env`, any of the process. Takes `place`; NULL is allowed and does nothing. */
void rpc_place_leave(struct rpc_place *place, struct env *env);

#endif

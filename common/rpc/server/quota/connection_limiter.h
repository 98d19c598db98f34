/* How many connections a process may have open: in all (max.connections) and from one address
 * (max.connections.per.ip), over all its loops; and how fast they may come: in all
 * (max.connection.creation.rate) and from one address (the quota connection_creation_rate, KIP-612).
 *
 * The gate belongs to the loop that accepts. A connection gets its place there before it is handed to a loop; another
 * loop gives it back by a message.
 *
 * One holder may take all places, and gives way when others come. A holder is a user, or the address of clients without
 * a name. A newcomer's holder is known only when it has authenticated, so a few are let in on trial beyond the limit.
 * One of them stays if another holder has at least two places more than its own, and that holder loses a connection
 * (crowding.h). The counts for this are atomic, and the functions that use them may be called on any loop. */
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

/* The most connections on trial; fewer with a small limit. */
#define RPC_PLACES_ON_TRIAL 32
#define RPC_ROOM_PAUSE_NS (100 * NS_PER_MS)

/* Holders are numbered by a keyed hash; two with the same number share a part. All connections that have not
 * authenticated are one holder. Members never give way. */
enum { RPC_HOLDER_UNKNOWN, RPC_HOLDER_MEMBERS, RPC_HOLDER_FIRST, RPC_HOLDERS = 4096 };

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
    uint32_t reserved;               /* of `places`: those that were given beyond the limit to expected connections */
    uint32_t reserved_max;           /* RPC_PLACES_RESERVED unless the owner raises it */
    /* Atomic. None of them counts reserved places. */
    uint32_t on_trial;
    uint32_t settled; /* not on trial; above `places_max` until a holder has given way */
    uint32_t settled_by[RPC_HOLDERS];
};

void rpc_gate_init(struct rpc_gate *gate, struct env *env, uint32_t places_max, uint32_t places_per_address_max);
/* After the last place has come back. */
void rpc_gate_deinit(struct rpc_gate *gate);
/* A place for `accepted`, which stays the caller's; NULL if there is none for it, not even on trial. `expected`: one
 * of those reserved, if need be, and exempt from rates. On the gate's loop. */
struct rpc_place *rpc_gate_enter(struct rpc_gate *gate, const struct net_accepted *accepted, bool expected);
/* How long the connection must wait before it is served, to keep the rates. `place` may be NULL. */
uint64_t rpc_place_delay_ns(const struct rpc_place *place);
/* Whether somebody who is not expected may find no place: who comes from where need not be known otherwise. */
bool rpc_gate_is_narrow(const struct rpc_gate *gate);
/* Whether all places are taken, over all addresses: then the process's servers are to make room. Not again for a
 * moment: a storm of connections must not have them look all the time. */
bool rpc_gate_wants_room(struct rpc_gate *gate);

/* The following may be called on any loop; those with a place on the loop that has it. */

struct rpc_gate *rpc_place_gate(const struct rpc_place *place);
bool rpc_place_is_on_trial(const struct rpc_place *place);
/* Counts the place for `holder` from now on, and ends its trial. False if it may not stay: close the connection. */
bool rpc_place_claim(struct rpc_place *place, uint32_t holder);
/* The holder that must give way; RPC_HOLDERS: none. */
uint32_t rpc_gate_donor(const struct rpc_gate *gate);
/* True if the place was one too many and no longer counts: close the connection. */
bool rpc_place_yield(struct rpc_place *place);
/* Whether there are connections on trial, or a holder has yet to give way. */
bool rpc_gate_is_overfull(const struct rpc_gate *gate);
/* Whether a new connection on trial should displace an older one, so that the next finds a place too. */
bool rpc_gate_trials_are_scarce(const struct rpc_gate *gate);
/* Logs that a connection on trial is closed. */
void rpc_gate_log_refusal(const struct rpc_gate *gate, const char *peer);
/* On the loop of `env`, any of the process. Takes `place`; NULL is allowed and does nothing. */
void rpc_place_leave(struct rpc_place *place, struct env *env);

#endif

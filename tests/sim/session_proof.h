/* What a group member can prove about its own session, so that a coordinator that removes a live member is noticed.
 * Clients recover from a removal by themselves, so no other check sees one.
 *
 * A proof begins with a request that only a member can have accepted, and each accepted heartbeat within the session
 * timeout extends it. A classic heartbeat alone proves nothing, because a loading coordinator accepts all. For the calm
 * spell only: a deposed coordinator accepts heartbeats too. All times are the world's. */
#ifndef SIM_SESSION_PROOF_H
#define SIM_SESSION_PROOF_H

#include <stdbool.h>
#include <stdint.h>

struct session_proof {
    uint64_t since_ns; /* when the last proving request was sent; 0: nothing is proven */
};

/* Whether the session cannot have timed out by `now_ns`. A tenth is left for rounding and clock drift. */
static inline bool session_proof_holds(const struct session_proof *proof, uint64_t timeout_ns, uint64_t now_ns)
{
    return proof->since_ns != 0 && now_ns - proof->since_ns < timeout_ns - timeout_ns / 10;
}

/* A heartbeat that was sent at `sent_ns` is accepted at `now_ns`. */
static inline void session_proof_extend(struct session_proof *proof, uint64_t timeout_ns, uint64_t sent_ns,
                                        uint64_t now_ns)
{
    proof->since_ns = session_proof_holds(proof, timeout_ns, now_ns) ? sent_ns : 0;
}

#endif

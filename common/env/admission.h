/* The order in which new clients get the processor for a TLS handshake or a login (docs/decisions/0077-storms.md). */
#ifndef ENV_ADMISSION_H
#define ENV_ADMISSION_H

#include "common/env/env.h"

/* Whether a queue of new clients, whose oldest came at `oldest_ns`, must serve its newest first. In order of arrival,
 * an overloaded server works only for clients that are about to time out, and their retries keep it overloaded. */
static inline bool admission_is_overloaded(struct env *env, uint64_t oldest_ns)
{
    return env_now_ns(env) - oldest_ns >= THRESHOLD("admission.in_order_ms", UINT64_C(250), 0, 2) * NS_PER_MS;
}

#endif

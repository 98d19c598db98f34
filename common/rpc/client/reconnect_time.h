/* How long a server may need to replace its connection to another. It reports this time to the peer, which then does
 * not take a closed connection for a dead server any sooner (decision 74). Times are monotonic. */
#ifndef RPC_RECONNECT_TIME_H
#define RPC_RECONNECT_TIME_H

#include "common/env/env.h"

/* TCP, TLS, ApiVersions and SCRAM together take no more. */
#define RECONNECT_ROUND_TRIPS_MAX 8
/* The peer also waits while the news of the close and the first request travel. The rest is for jitter. */
#define RECONNECT_FACTOR 3

struct reconnect_time {
    uint64_t began_ns;   /* of the last attempt to connect */
    uint64_t connect_ns; /* the duration of the last successful one; 0: there was none */
};

static inline void reconnect_time_connecting(struct reconnect_time *time, uint64_t now_ns)
{
    time->began_ns = now_ns;
}

static inline void reconnect_time_opened(struct reconnect_time *time, uint64_t now_ns)
{
    time->connect_ns = now_ns - time->began_ns;
}

/* A request was answered after `took_ns`. A fast response shows that a slow start was not due to the link, but for
 * example to a peer that was starting. That must not slow down failover for as long as the connection lasts. */
static inline void reconnect_time_answered(struct reconnect_time *time, uint64_t took_ns)
{
    if (time->connect_ns > RECONNECT_ROUND_TRIPS_MAX * took_ns) {
        time->connect_ns = RECONNECT_ROUND_TRIPS_MAX * took_ns;
    }
}

static inline int32_t reconnect_time_ms(const struct reconnect_time *time)
{
    return (int32_t)(RECONNECT_FACTOR * time->connect_ns / NS_PER_MS);
}

#endif

/* A server's outgoing connection, which can be reopened: at most one rpc_client at a time, and the back-off between
 * attempts. Everything happens on the loop of `env`.
 *
 *     DISCONNECTED --connect--> CONNECTING --> OPEN --close--> CLOSING      each of the last three ends in `closed`
 *
 * To add a user: embed a channel, call rpc_channel_connect when there is something to send, and make calls on `client`
 * while rpc_channel_is_open. To reconnect without waiting for new work, call rpc_channel_retry from `closed`. Responses
 * arrive in order, so requests that must not wait for each other need separate channels. */
#ifndef RPC_CHANNEL_H
#define RPC_CHANNEL_H

#include "common/rpc/client/client.h"

enum rpc_channel_state { RPC_CHANNEL_DISCONNECTED, RPC_CHANNEL_CONNECTING, RPC_CHANNEL_OPEN, RPC_CHANNEL_CLOSING };

struct rpc_channel_options {
    const char *client_id; /* borrowed for the channel's life */
    uint32_t connect_timeout_ms;
    uint32_t response_size_max; /* bytes; a longer response closes the connection */
    uint64_t backoff_min_ns;    /* the delay of rpc_channel_retry doubles from here up to backoff_max_ns */
    uint64_t backoff_max_ns;
    bool first_retry_at_once; /* one retry without delay precedes backoff_min_ns */
    /* Sets the host, port, TLS context and SASL identity for one attempt, and may override the other fields. The host
     * must outlive the callback. False: there is no address now, so no attempt is made and `closed` is not called. */
    bool (*address)(void *context, struct rpc_client_options *client);
    void (*opened)(void *context); /* optional */
    /* Optional. The connection ended in state `was`, after its pending calls; CLOSING: the owner asked for that. */
    void (*closed)(void *context, enum rpc_channel_state was, enum status why);
    /* Optional. Called instead of connecting when a retry is due, for an owner that may no longer want to connect. */
    void (*retry_due)(void *context);
};

/* The owner may read `state`, `client`, `stopped` and `backoff_ns`. */
struct rpc_channel {
    struct env *env;
    struct rpc_channel_options options;
    void *context;
    enum rpc_channel_state state;
    struct rpc_client *client; /* NULL while DISCONNECTED */
    bool stopped;
    uint64_t backoff_ns; /* the delay of the next retry, before jitter shortens it by up to a fifth */
    struct env_timer retry;
    void (*done)(void *context); /* of rpc_channel_stop */
    void *done_context;
};

/* Does not connect. The channel may be freed whenever it is DISCONNECTED and no retry is pending. */
void rpc_channel_init(struct rpc_channel *channel, struct env *env, const struct rpc_channel_options *options,
                      void *context);
/* Starts an attempt, unless the channel has a connection in any state, waits for a retry or is stopped. */
void rpc_channel_connect(struct rpc_channel *channel);
/* Closes the connection, if there is one. `closed` follows later, never inside this call. */
void rpc_channel_close(struct rpc_channel *channel);
/* Closes the connection, cancels a pending retry and resets the back-off: for when the destination has changed. */
void rpc_channel_reset(struct rpc_channel *channel);
/* Closes the channel for good; no callback of the options follows. `done`, which may be NULL and may free the channel,
 * is called when the connection and its calls have ended: at once if there is none. */
void rpc_channel_stop(struct rpc_channel *channel, void (*done)(void *context), void *context);

/* Schedules the next attempt after the back-off, which grows. Only while DISCONNECTED and not stopped. */
void rpc_channel_retry(struct rpc_channel *channel);
/* Schedules the next attempt after `delay_ns`, and leaves the back-off as it is. */
void rpc_channel_retry_in(struct rpc_channel *channel, uint64_t delay_ns);
/* Returns the back-off in nanoseconds and lets it grow, for a request that is retried on the open connection. */
uint64_t rpc_channel_take_backoff(struct rpc_channel *channel);
/* Call when a request has succeeded. Opening does not reset the back-off: the peer may reject every request. */
void rpc_channel_reset_backoff(struct rpc_channel *channel);

static inline bool rpc_channel_is_open(const struct rpc_channel *channel)
{
    return channel->state == RPC_CHANNEL_OPEN;
}

#endif

/* The calling side of the Kafka protocol: one connection to one server, calls pipelined, answers in order. Used by
 * storage nodes towards controllers, by controllers among themselves and by the CLI towards both.
 *
 * On opening, ApiVersions is exchanged (version 5 down to what the server accepts), so `opened` means that the peer
 * speaks and rpc_client_version knows what it offers. Everything happens on the loop of `env`. */
#ifndef RPC_CLIENT_H
#define RPC_CLIENT_H

#include "common/base/arena.h"
#include "common/base/list.h"
#include "common/base/status.h"
#include "common/env/env.h"
#include "common/metadata/topic_pins.h"
#include "common/sasl/client.h"
#include "common/wire/api.h"

struct rpc_client;
struct rpc_call;
struct rpc_request;

struct rpc_client_options {
    const char *host;          /* borrowed for the call of rpc_client_open */
    uint16_t port;
    struct tls *tls;           /* NULL: plain; else borrowed for the client's life */
    const struct sasl_identity *identity; /* as whom to sign in; NULL: not at all. Borrowed likewise */
    const char *client_id;     /* borrowed likewise */
    /* For each step of opening, so that it need not grow with the number of handshakes. The steps are TCP with TLS (two
     * round trips), each SASL message, and ApiVersions (one each). */
    uint32_t connect_timeout_ms;
    bool throttled;             /* quotas apply to it: no call times out while the server has muted the connection */
    uint32_t response_size_max; /* a longer answer closes the connection */
};

struct rpc_client_handler {
    void (*opened)(void *context, struct rpc_client *client);
    /* The last callback; every pending call was finished before with STATUS_CLOSED or its cause. `client` is gone
     * afterwards. STATUS_OK: rpc_client_close was called. */
    void (*closed)(void *context, struct rpc_client *client, enum status why);
};

/* Starts connecting; never NULL. `handler` is borrowed for the client's life. */
struct rpc_client *rpc_client_open(struct env *env, const struct rpc_client_options *options,
                                   const struct rpc_client_handler *handler, void *context);
/* Closes; callbacks come later, not inside this call. */
void rpc_client_close(struct rpc_client *client);

/* The newest version of `key` that both sides know, at most `version_max`; -1 if the server does not offer the API. */
int16_t rpc_client_version(const struct rpc_client *client, int16_t key, int16_t version_max);
/* When the last step of opening was completed, on env_now_ns; 0: none has been. */
uint64_t rpc_client_progress_ns(const struct rpc_client *client);
/* The round-trip time of an open client: the shortest time that any response has taken. */
uint64_t rpc_client_round_trip_ns(const struct rpc_client *client);
/* The time until the SASL session is due for renewal; UINT64_MAX: never. From then on a request is sent only when all
 * earlier ones have their responses. */
uint64_t rpc_client_session_left_ns(const struct rpc_client *client);
/* How long the peer of an open client may have to wait for a request on a new connection if this one closes. */
int32_t rpc_client_reconnect_ms(const struct rpc_client *client);
/* "address:port" as connected, borrowed. */
const char *rpc_client_peer(const struct rpc_client *client);
/* The answer to ApiVersions as received (generated struct), borrowed for the client's life. */
struct api_versions_response;
const struct api_versions_response *rpc_client_features(const struct rpc_client *client);

/* One call, embedded in its owner, who keeps it until `done`. */
struct rpc_call {
    struct list link;
    /* Set by the caller before rpc_client_call. */
    void (*done)(struct rpc_call *call);
    void *context;
    /* True for Produce with acks=0, which nothing answers: `done` comes without a response when the system has taken
     * the last byte; any other status than STATUS_OK says that it has not. */
    bool unanswered;
    /* A long answer is decoded on a worker; then `done` may come after the client is closed. */
    bool patient;
    /* The client's request that this call forwards or relays; NULL: the call is the caller's own. Its principal is sent
     * along in an Envelope, unless the server is of a release without one. Borrowed for rpc_client_call. */
    const struct rpc_request *sender;
    /* Valid in `done`: STATUS_OK and the decoded response, or what went wrong and NULL: STATUS_TIMEOUT, STATUS_CLOSED,
     * STATUS_CORRUPT (undecodable answer; the connection closes). The response and its views live until
     * rpc_call_deinit. */
    enum status status;
    void *response;
    struct topic_pins pins; /* of its Envelope */
    /* Private to the client. */
    struct arena arena;
    uint8_t *frame;
    uint64_t started_ns;
    int32_t correlation_id;
    uint32_t timeout_ms;
    int16_t key;
    int16_t version;
    bool pending;
    bool enveloped;
    struct rpc_client *client;
    size_t frame_size;
    size_t frame_room; /* bytes that `frame` has */
    struct env_job job;
    struct env_timer timer;
};

void rpc_call_init(struct rpc_call *call, void (*done)(struct rpc_call *call), void *context);
/* Frees the response. Not while pending. */
void rpc_call_deinit(struct rpc_call *call);
/* The same, by a worker of `env` if there is much to free (common/rpc/deferred_free.h). */
void rpc_call_leave(struct rpc_call *call, struct env *env);

/* The same of a client that is still there: the next answer may come into the same memory. For those who get many large
 * ones. */
void rpc_call_reuse(struct rpc_call *call, struct rpc_client *client);

/* Bytes that the response takes. */
size_t rpc_call_size(const struct rpc_call *call);

/* Encodes `request` (generated struct of `key`) at `version` and sends it; only between opened and closed. An answer
 * that does not come within `timeout_ms` finishes the call with STATUS_TIMEOUT and closes the connection (answers are
 * matched in order). */
void rpc_client_call(struct rpc_client *client, struct rpc_call *call, int16_t key, int16_t version,
                     const void *request, uint32_t timeout_ms);
/* The same with a request that asks for nothing new: servers close connections that are silent for long. */
void rpc_client_ping(struct rpc_client *client, struct rpc_call *call, uint32_t timeout_ms);
/* In `done`: the throttle_time_ms of the response; 0 if it has none. */
uint32_t rpc_call_throttle_ms(const struct rpc_call *call);

#endif

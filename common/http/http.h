/* A process's HTTP listener. It runs on its own thread, so a slow page delays no event loop. That thread serves GET and
 * HEAD for health probes. Costly pages, and the requests of an application, which may have bodies, may block. They run
 * on workers, so they delay no probe. Slow clients give way when all connections are taken (slots.h). Built on
 * libmicrohttpd, which no other module includes. */
#ifndef HTTP_HTTP_H
#define HTTP_HTTP_H

#include "common/base/buffer.h"
#include "common/base/status.h"

#define HTTP_CERTIFICATES_MAX 16

struct http_server;
struct tls;

struct http_request {
    const char *method;
    const char *path;     /* without the query */
    const char *target;   /* the path and the query as they were sent */
    const char *accept;   /* the Accept header; "" if there is none */
    const char *address;  /* the client's, as in common/acl/ip_address.h */
    const char *user;     /* of HTTP Basic authentication, unchecked; NULL if the request has none */
    const char *password; /* likewise */
    struct bytes body;    /* only for an application */
    void *connection;     /* private */
    struct http_server *server;
};

struct http_response {
    unsigned code;       /* 200, 404, ... */
    const char *type;    /* a constant text */
    struct buffer *body; /* empty at first */
    struct buffer headers; /* private */
};

/* Of the listener's connections, an application's pending requests take at most half, which leaves room for probes.
 * Beyond that, a request of the caller with the most waiting ones gets 429. Larger bodies get 413. Both have the JSON
 * {"error": NAME, "message": TEXT}. */
struct http_application {
    /* Whether the request, of which only the head has arrived, is the application's. On the listener's thread. */
    bool (*claims)(const struct http_request *request);
    /* On a low-priority thread whose number `worker` is below `workers`. */
    void (*handle)(void *context, unsigned worker, const struct http_request *request, struct http_response *answer);
    void *context;
    unsigned workers;
    size_t body_max; /* bytes */
    /* The fair_user_id of the request's sender. On the listener's thread, so it must not block. If the function is NULL
     * or returns 0, the sender is the client's address. */
    uint64_t (*caller)(void *context, const struct http_request *request);
    /* The application has the listener to itself, and its callers are many programs. Its requests may then take all
     * connections, which stay open, and the listener's refusals are {"error_code": STATUS, "message": TEXT}. */
    bool exclusive;
};

struct http_options {
    const char *host; /* "" is every interface; borrowed for the call */
    uint16_t port;    /* 0: any free one */
    uint32_t connections_max;
    uint32_t idle_seconds_max;
    /* The key and certificates for HTTPS; borrowed; NULL: plain HTTP. When they change, the server closes its
     * connections and continues with the new ones. */
    struct tls *tls;
    bool tls_1_2; /* the version is allowed */
    bool tls_1_3;
    bool tls_suites_listed;     /* only the cipher suites of `tls` are allowed, instead of the library's defaults */
    bool asks_for_certificates; /* of clients, which may decline; it names the CAs of the truststore of `tls` */
    /* On the server's thread, one request at a time. */
    void (*handle)(void *context, const struct http_request *request, struct http_response *answer);
    /* With TLS, on the same thread: responds to a GET or HEAD in plain HTTP, or returns false to refuse it. `target` is
     * the path and the query as they were sent. NULL: such connections are closed. */
    bool (*plain)(void *context, const char *target, struct http_response *answer);
    void *context;
    /* For paths that begin with this constant text, `handle` runs on a second thread instead, where it may block.
     * Addresses take turns, and get 429 if such requests hold a quarter of the connections. NULL: there are none. */
    const char *costly_paths;
    const struct http_application *application; /* borrowed; may be NULL */
};

/* Listens, and serves from now on. STATUS_ADDRESS_IN_USE, STATUS_NOT_FOUND (no such host), STATUS_DENIED,
 * STATUS_NO_DESCRIPTORS, STATUS_TLS_FAILED (the library refuses the key or certificate), ... */
MUST_USE enum status http_server_start(const struct http_options *options, struct http_server **server);
uint16_t http_server_port(const struct http_server *server);
/* Cancels the requests that are being handled and waits for them, then closes all connections. Meanwhile, a request
 * that needs a worker gets 503. NULL is allowed. */
void http_server_stop(struct http_server *server);

/* The query parameter `name`: "" if it has no value, NULL if it is absent. Borrowed for the request. */
const char *http_request_argument(const struct http_request *request, const char *name);
/* The same for its occurrence number `index`, from 0, which may contain zero bytes; null if there are fewer. */
struct string http_request_argument_bytes(const struct http_request *request, const char *name, size_t index);
/* NULL if absent. Borrowed for the request. */
const char *http_request_header(const struct http_request *request, const char *name);
const char *http_request_cookie(const struct http_request *request, const char *name);
/* Returns how many certificates the client has sent, its own first, in DER. It has the key of that one, but nothing
 * else is verified. Borrowed for the request. */
size_t http_request_certificates(const struct http_request *request, struct bytes chain[HTTP_CERTIFICATES_MAX]);
/* Whether the client has closed its connection or the listener is stopping. Makes a system call. */
bool http_request_is_cancelled(const struct http_request *request);
/* For an application's `handle`: frees the worker, but holds the response back until http_request_finish, which any
 * thread may call. The request and the response stay valid until then, and a stop of the listener waits for it. */
void http_request_defer(const struct http_request *request);
void http_request_finish(const struct http_request *request);
/* Copies both. Replaces the listener's default for Cache-Control, Allow, WWW-Authenticate or Retry-After. */
void http_response_add_header(struct http_response *answer, const char *name, const char *value);

#endif

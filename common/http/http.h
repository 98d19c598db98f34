/* A process's HTTP listener, for metrics and health probes. It runs on its own thread, so a slow page delays no event
 * loop. Serves GET and HEAD. Built on libmicrohttpd, which no other module includes. */
#ifndef HTTP_HTTP_H
#define HTTP_HTTP_H

#include "common/base/buffer.h"
#include "common/base/status.h"

struct http_server;
struct tls;

struct http_request {
    const char *path;     /* without the query */
    const char *accept;   /* the Accept header; "" if there is none */
    const char *address;  /* the client's, as in common/acl/ip_address.h */
    const char *user;     /* of HTTP Basic authentication, unchecked; NULL if the request has none */
    const char *password; /* likewise */
    void *connection;     /* private */
};

struct http_response {
    unsigned code;       /* 200, 404, ... */
    const char *type;    /* a constant text */
    struct buffer *body; /* empty at first */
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
    /* On the server's thread, one request at a time. */
    void (*handle)(void *context, const struct http_request *request, struct http_response *answer);
    void *context;
};

/* Listens, and serves from now on. STATUS_ADDRESS_IN_USE, STATUS_NOT_FOUND (no such host), STATUS_DENIED,
 * STATUS_NO_DESCRIPTORS, STATUS_TLS_FAILED (the library refuses the key or certificate), ... */
MUST_USE enum status http_server_start(const struct http_options *options, struct http_server **server);
uint16_t http_server_port(const struct http_server *server);
/* Waits for the request that is being handled, closes all connections. NULL is allowed. */
void http_server_stop(struct http_server *server);

/* The query parameter `name`: "" if it has no value, NULL if it is absent. Borrowed for the request. */
const char *http_request_argument(const struct http_request *request, const char *name);

#endif

/* The HTTP listener on libmicrohttpd: see http.h. */
#include "common/http/http.h"

#include "common/base/assert.h"
#include "common/base/memory.h"

#include <errno.h>
#include <microhttpd.h>
#include <netdb.h>
#include <netinet/in.h>
#include <stdio.h>
#include <sys/socket.h>
#include <unistd.h>

#define BACKLOG 64

struct http_server {
    struct http_options options;
    struct MHD_Daemon *daemon;
    uint16_t port;
};

static enum MHD_Result answer_send(struct MHD_Connection *connection, const struct http_response *answer,
                                   struct buffer *body)
{
    struct MHD_Response *response;
    enum MHD_Result result;

    (void)buffer_reserve(body, 1);
    response = MHD_create_response_from_buffer_with_free_callback(body->size, body->data, memory_free);
    if (response == NULL) {
        buffer_deinit(body);
        return MHD_NO;
    }
    (void)MHD_add_response_header(response, MHD_HTTP_HEADER_CONTENT_TYPE, answer->type);
    (void)MHD_add_response_header(response, MHD_HTTP_HEADER_CACHE_CONTROL, "no-store");
    (void)MHD_add_response_header(response, "X-Content-Type-Options", "nosniff");
    if (answer->code == MHD_HTTP_METHOD_NOT_ALLOWED) {
        (void)MHD_add_response_header(response, MHD_HTTP_HEADER_ALLOW, "GET, HEAD");
    }
    result = MHD_queue_response(connection, answer->code, response);
    MHD_destroy_response(response);
    return result;
}

/* Called when the request's head is there, and again with what it sends beside that, which is of no use. */
static enum MHD_Result http_handle(void *context, struct MHD_Connection *connection, const char *url,
                                   const char *method, const char *version, const char *upload, size_t *upload_size,
                                   void **state)
{
    const struct http_server *server = context;
    const char *accept = MHD_lookup_connection_value(connection, MHD_HEADER_KIND, MHD_HTTP_HEADER_ACCEPT);
    const struct http_request request = {
        .path = url, .accept = accept != NULL ? accept : "", .connection = connection};
    struct buffer body;
    struct http_response answer = {.code = MHD_HTTP_OK, .type = "text/plain; charset=utf-8", .body = &body};

    (void)version;
    (void)upload;
    if (*state == NULL) {
        *state = connection; /* anything but NULL */
        return MHD_YES;
    }
    if (*upload_size > 0) {
        *upload_size = 0;
        return MHD_YES;
    }
    buffer_init(&body);
    if (strcmp(method, MHD_HTTP_METHOD_GET) != 0 && strcmp(method, MHD_HTTP_METHOD_HEAD) != 0) {
        answer.code = MHD_HTTP_METHOD_NOT_ALLOWED;
        buffer_append_format(&body, "only GET and HEAD are supported\n");
    } else {
        server->options.handle(server->options.context, &request, &answer);
    }
    return answer_send(connection, &answer, &body);
}

const char *http_request_argument(const struct http_request *request, const char *name)
{
    const char *value = NULL;
    size_t size;

    if (MHD_lookup_connection_value_n(request->connection, MHD_GET_ARGUMENT_KIND, name, strlen(name), &value, &size) ==
        MHD_NO) {
        return NULL;
    }
    return value != NULL ? value : "";
}

/* A listening socket; -1 with `errno` set. */
static int address_listen(const struct addrinfo *address)
{
    const int on = 1;
    const int off = 0;
    const int descriptor = socket(address->ai_family, SOCK_STREAM | SOCK_CLOEXEC | SOCK_NONBLOCK, 0);

    if (descriptor < 0) {
        return -1;
    }
    (void)setsockopt(descriptor, SOL_SOCKET, SO_REUSEADDR, &on, sizeof(on));
    if (address->ai_family == AF_INET6) {
        (void)setsockopt(descriptor, IPPROTO_IPV6, IPV6_V6ONLY, &off, sizeof(off));
    }
    if (bind(descriptor, address->ai_addr, address->ai_addrlen) != 0 || listen(descriptor, BACKLOG) != 0) {
        const int error = errno;

        close(descriptor);
        errno = error;
        return -1;
    }
    return descriptor;
}

static enum status http_listen(const struct http_options *options, int *descriptor)
{
    const struct addrinfo hints = {.ai_flags = AI_PASSIVE | AI_NUMERICSERV, .ai_socktype = SOCK_STREAM};
    /* As for Kafka's listeners, 0.0.0.0 is every interface of both address families. */
    const char *host = options->host[0] != '\0' && strcmp(options->host, "0.0.0.0") != 0 ? options->host : NULL;
    struct addrinfo *addresses;
    char port[8];
    int error = 0;

    snprintf(port, sizeof(port), "%u", options->port);
    if (getaddrinfo(host, port, &hints, &addresses) != 0) {
        return STATUS_NOT_FOUND;
    }
    *descriptor = -1;
    /* Every interface is IPv6's with IPv4 in it, where the system has IPv6. */
    for (int six = host == NULL ? 1 : 0; six >= 0 && *descriptor < 0; six--) {
        for (const struct addrinfo *at = addresses; at != NULL && *descriptor < 0; at = at->ai_next) {
            if (six == 0 || at->ai_family == AF_INET6) {
                *descriptor = address_listen(at);
                error = *descriptor < 0 ? errno : 0;
            }
        }
    }
    freeaddrinfo(addresses);
    return *descriptor >= 0 ? STATUS_OK : status_from_errno(error);
}

static uint16_t port_of(int descriptor)
{
    struct sockaddr_storage address;
    socklen_t size = sizeof(address);

    if (getsockname(descriptor, (struct sockaddr *)&address, &size) != 0) {
        return 0;
    }
    return ntohs(address.ss_family == AF_INET6 ? ((const struct sockaddr_in6 *)(const void *)&address)->sin6_port
                                               : ((const struct sockaddr_in *)(const void *)&address)->sin_port);
}

enum status http_server_start(const struct http_options *options, struct http_server **out)
{
    struct http_server *server;
    int descriptor;
    const enum status status = http_listen(options, &descriptor);

    if (status != STATUS_OK) {
        return status;
    }
    server = memory_alloc_zero(1, sizeof(*server));
    server->options = *options;
    server->options.host = NULL;
    server->port = port_of(descriptor);
    /* Without MHD_USE_ITC the library wakes its thread for a stop through the listening socket, which the thread does
     * not watch while it is at the connection limit. */
    server->daemon = MHD_start_daemon(MHD_USE_EPOLL_INTERNAL_THREAD | MHD_USE_ITC, server->port, NULL, NULL,
                                      http_handle, server,
                                      MHD_OPTION_LISTEN_SOCKET, descriptor, MHD_OPTION_CONNECTION_LIMIT,
                                      (unsigned)options->connections_max, MHD_OPTION_CONNECTION_TIMEOUT,
                                      (unsigned)options->idle_seconds_max, MHD_OPTION_END);
    if (server->daemon == NULL) {
        close(descriptor);
        memory_free(server);
        return STATUS_BUSY;
    }
    *out = server;
    return STATUS_OK;
}

uint16_t http_server_port(const struct http_server *server)
{
    return server->port;
}

void http_server_stop(struct http_server *server)
{
    if (server != NULL) {
        MHD_stop_daemon(server->daemon);
        memory_free(server);
    }
}

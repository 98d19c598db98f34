/* The HTTP listener on libmicrohttpd: see http.h. */
#include "common/http/http.h"

#include "common/acl/ip_address.h"
#include "common/base/assert.h"
#include "common/base/memory.h"
#include "common/tls/identity.h"
#include "common/trace/trace.h"

#include <errno.h>
#include <fcntl.h>
#include <microhttpd.h>
#include <netdb.h>
#include <netinet/in.h>
#include <pthread.h>
#include <semaphore.h>
#include <stdio.h>
#include <sys/socket.h>
#include <time.h>
#include <unistd.h>

#define BACKLOG 64
/* How often to look whether the keystore has loaded another certificate. */
#define RENEWAL_SECONDS 2

struct http_server {
    struct http_options options;
    struct MHD_Daemon *daemon; /* NULL while a restart fails */
    int descriptor;            /* listens; each daemon gets a duplicate, so the port stays open across restarts */
    uint16_t port;
    /* With TLS: */
    char *identity; /* PEM, which `daemon` borrows */
    pthread_t renewer;
    sem_t stopping;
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
    if (answer->code == MHD_HTTP_UNAUTHORIZED) {
        (void)MHD_add_response_header(response, MHD_HTTP_HEADER_WWW_AUTHENTICATE,
                                      "Basic realm=\"millrace\", charset=\"UTF-8\"");
    }
    if (answer->code == MHD_HTTP_TOO_MANY_REQUESTS) {
        (void)MHD_add_response_header(response, MHD_HTTP_HEADER_RETRY_AFTER, "1");
    }
    result = MHD_queue_response(connection, answer->code, response);
    MHD_destroy_response(response);
    return result;
}

static const char *client_address(struct MHD_Connection *connection, char text[IP_ADDRESS_TEXT_MAX])
{
    const void *peer = MHD_get_connection_info(connection, MHD_CONNECTION_INFO_CLIENT_ADDRESS)->client_addr;
    const bool six = ((const struct sockaddr *)peer)->sa_family == AF_INET6;
    struct ip_address address = {.size = six ? 16 : 4};

    if (six) {
        memcpy(address.data, &((const struct sockaddr_in6 *)peer)->sin6_addr, address.size);
    } else {
        memcpy(address.data, &((const struct sockaddr_in *)peer)->sin_addr, address.size);
    }
    return ip_address_format(&address, text).data;
}

static void handle_get(const struct http_server *server, struct MHD_Connection *connection, const char *path,
                       struct http_response *answer)
{
    const char *accept = MHD_lookup_connection_value(connection, MHD_HEADER_KIND, MHD_HTTP_HEADER_ACCEPT);
    char address[IP_ADDRESS_TEXT_MAX];
    char *password = NULL;
    char *user = MHD_basic_auth_get_username_password(connection, &password);
    const struct http_request request = {.path = path,
                                         .accept = accept != NULL ? accept : "",
                                         .address = client_address(connection, address),
                                         .user = password != NULL ? user : NULL,
                                         .password = password,
                                         .connection = connection};

    server->options.handle(server->options.context, &request, answer);
    MHD_free(user);
    MHD_free(password);
}

/* Called when the request's head is there, and again with what it sends beside that, which is of no use. */
static enum MHD_Result http_handle(void *context, struct MHD_Connection *connection, const char *url,
                                   const char *method, const char *version, const char *upload, size_t *upload_size,
                                   void **state)
{
    const struct http_server *server = context;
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
        handle_get(server, connection, url, &answer);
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

/* With TLS if `identity` is not NULL. NULL on failure. */
static struct MHD_Daemon *daemon_start(struct http_server *server, char *identity)
{
    const struct http_options *options = &server->options;
    const int descriptor = fcntl(server->descriptor, F_DUPFD_CLOEXEC, 0);
    char priorities[64];
    struct MHD_OptionItem items[] = {
        {MHD_OPTION_LISTEN_SOCKET, descriptor, NULL},
        {MHD_OPTION_CONNECTION_LIMIT, (intptr_t)options->connections_max, NULL},
        {MHD_OPTION_CONNECTION_TIMEOUT, (intptr_t)options->idle_seconds_max, NULL},
        {identity != NULL ? MHD_OPTION_HTTPS_MEM_KEY : MHD_OPTION_END, 0, identity},
        {MHD_OPTION_HTTPS_MEM_CERT, 0, identity},
        {MHD_OPTION_HTTPS_PRIORITIES, 0, priorities},
        {MHD_OPTION_END, 0, NULL},
    };

    if (descriptor < 0) {
        return NULL;
    }
    (void)snprintf(priorities, sizeof(priorities), "NORMAL:-RSA:-VERS-ALL%s%s", options->tls_1_3 ? ":+VERS-TLS1.3" : "",
                   options->tls_1_2 ? ":+VERS-TLS1.2" : "");
    /* Without MHD_USE_ITC the library wakes its thread for a stop through the listening socket, which the thread does
     * not watch while it is at the connection limit. After a failure the library may or may not have closed the
     * duplicate. It is left alone, because its number may already belong to another thread's file. */
    return MHD_start_daemon(MHD_USE_EPOLL_INTERNAL_THREAD | MHD_USE_ITC | (identity != NULL ? MHD_USE_TLS : 0),
                            server->port, NULL, NULL, http_handle, server, MHD_OPTION_ARRAY, items, MHD_OPTION_END);
}

static void daemon_stop(struct http_server *server)
{
    if (server->daemon != NULL) {
        /* Takes the duplicate back: the library would shut the socket down. */
        const int descriptor = MHD_quiesce_daemon(server->daemon);

        MHD_stop_daemon(server->daemon);
        close(descriptor);
        server->daemon = NULL;
    }
}

/* The library cannot replace the certificate of a running daemon. `*refused` is the last identity that it did not
 * accept, which is not tried again. */
static void renew(struct http_server *server, char **refused)
{
    char *identity = tls_identity_pem(server->options.tls);

    if (identity != NULL && strcmp(identity, server->identity) != 0 &&
        (*refused == NULL || strcmp(identity, *refused) != 0)) {
        char **kept = &server->identity;

        daemon_stop(server);
        server->daemon = daemon_start(server, identity);
        if (server->daemon == NULL) {
            trace_error("certificate_refused", T_TEXT("listener", "HTTP"), T_STATUS("why", STATUS_TLS_FAILED),
                        T_TEXT("instead", "the previous certificate stays in use"));
            kept = refused;
        }
        tls_identity_free(*kept);
        *kept = identity;
    } else {
        tls_identity_free(identity);
    }
    if (server->daemon == NULL) {
        server->daemon = daemon_start(server, server->identity);
    }
}

static void *renewer_run(void *context)
{
    struct http_server *server = context;
    char *refused = NULL;
    struct timespec next;

    for (;;) {
        clock_gettime(CLOCK_MONOTONIC, &next);
        next.tv_sec += RENEWAL_SECONDS;
        if (sem_clockwait(&server->stopping, CLOCK_MONOTONIC, &next) == 0) {
            tls_identity_free(refused);
            return NULL;
        }
        renew(server, &refused);
    }
}

static enum status start_with_tls(struct http_server *server)
{
    server->identity = tls_identity_pem(server->options.tls);
    server->daemon = server->identity != NULL ? daemon_start(server, server->identity) : NULL;
    if (server->daemon == NULL) {
        return STATUS_TLS_FAILED;
    }
    return pthread_create(&server->renewer, NULL, renewer_run, server) == 0 ? STATUS_OK : STATUS_BUSY;
}

static void server_free(struct http_server *server)
{
    daemon_stop(server);
    close(server->descriptor);
    tls_identity_free(server->identity);
    sem_destroy(&server->stopping);
    memory_free(server);
}

enum status http_server_start(const struct http_options *options, struct http_server **out)
{
    struct http_server *server;
    int descriptor;
    enum status status = http_listen(options, &descriptor);

    if (status != STATUS_OK) {
        return status;
    }
    server = memory_alloc_zero(1, sizeof(*server));
    server->options = *options;
    server->options.host = NULL;
    server->descriptor = descriptor;
    server->port = port_of(descriptor);
    ASSERT(sem_init(&server->stopping, 0, 0) == 0);
    if (options->tls != NULL) {
        status = start_with_tls(server);
    } else {
        server->daemon = daemon_start(server, NULL);
        status = server->daemon != NULL ? STATUS_OK : STATUS_BUSY;
    }
    if (status != STATUS_OK) {
        server_free(server);
        return status;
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
    if (server == NULL) {
        return;
    }
    if (server->options.tls != NULL) {
        sem_post(&server->stopping);
        (void)pthread_join(server->renewer, NULL);
    }
    server_free(server);
}

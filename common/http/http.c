/* The HTTP listener on libmicrohttpd: see http.h. */
#include "common/http/http.h"

#include "common/acl/ip_address.h"
#include "common/base/assert.h"
#include "common/base/fair_limit.h"
#include "common/base/memory.h"
#include "common/env/socket_limits.h"
#include "common/http/https.h"
#include "common/http/plain_probes.h"
#include "common/http/slots.h"
#include "common/http/workers.h"
#include "common/trace/trace.h"

#include <errno.h>
#include <fcntl.h>
#include <microhttpd.h>
#include <netdb.h>
#include <netinet/in.h>
#include <netinet/tcp.h>
#include <poll.h>
#include <pthread.h>
#include <semaphore.h>
#include <stdatomic.h>
#include <stdio.h>
#include <stdlib.h>
#include <sys/socket.h>
#include <time.h>
#include <unistd.h>

#define BACKLOG 1024
/* How often to look whether the keystore has loaded another certificate. */
#define RENEWAL_SECONDS 2
/* For a request's head. An application's query may be long. */
#define APPLICATION_HEAD_BYTES (128 << 10)
#define DEFAULT_HEAD_BYTES (32 << 10)
/* An exclusive application has too many connections for each to hold a large body. While bodies hold so much together,
 * only small ones are added. */
#define HELD_BYTES_MAX ((size_t)128 << 20)
#define SMALL_BODY_BYTES (32U << 10)

struct http_server {
    struct http_options options;
    struct MHD_Daemon *daemon; /* NULL while a restart fails */
    int descriptor;            /* listens; each daemon gets a duplicate, so the port stays open across restarts */
    uint16_t port;
    struct http_workers *workers; /* NULL without an application */
    struct http_workers *pages;   /* one thread, for the costly paths */
    struct http_slots *slots;
    bool exclusive;
    size_t held; /* by the bodies of requests and responses; of the listener's thread */
    /* With TLS: */
    struct https_keys keys; /* which `daemon` borrows */
    struct buffer priorities;
    pthread_t renewer;
    sem_t stopping;
};

struct connection_state {
    struct http_slot *slot;
    struct plain_probe probe;
};

enum exchange_state { EXCHANGE_NEW, EXCHANGE_RECEIVING, EXCHANGE_HANDLED };

/* One request and its response. While its connection is suspended, it belongs to a worker. */
struct exchange {
    struct http_job job;
    enum exchange_state state;
    bool claimed;      /* by the application */
    bool path_has_nul; /* the decoded path would end early and name another resource */
    struct http_request request;
    struct http_response answer;
    struct buffer upload;
    struct buffer body;
    char address[IP_ADDRESS_TEXT_MAX];
    char *user;
    char *password;
    char *target;
    size_t held;
    bool overflowed;    /* its body was dropped for lack of memory */
    atomic_int holders; /* the worker, and whoever has deferred the response */
};

void http_response_add_header(struct http_response *answer, const char *name, const char *value)
{
    buffer_append(&answer->headers, name, strlen(name) + 1);
    buffer_append(&answer->headers, value, strlen(value) + 1);
}

static void add_default(struct MHD_Response *response, const char *name, const char *value)
{
    if (MHD_get_response_header(response, name) == NULL) {
        (void)MHD_add_response_header(response, name, value);
    }
}

static struct http_slot *slot_of(const struct exchange *exchange)
{
    const struct connection_state *state =
        MHD_get_connection_info(exchange->request.connection, MHD_CONNECTION_INFO_SOCKET_CONTEXT)->socket_context;

    return state->slot;
}

static void enter_phase(const struct exchange *exchange, enum http_slot_phase phase)
{
    http_slot_enter(exchange->request.server->slots, slot_of(exchange), phase);
}

static void write_refusal(struct exchange *exchange, unsigned code, const char *name, const char *message)
{
    exchange->answer.code = code;
    exchange->answer.type = "application/json";
    if (exchange->request.server->exclusive) {
        buffer_append_format(&exchange->body, "{\"error_code\":%u,\"message\":\"%s\"}", code, message);
    } else {
        buffer_append_format(&exchange->body, "{\"error\":\"%s\",\"message\":\"%s\"}\n", name, message);
    }
}

static struct http_workers *workers_of(const struct exchange *exchange)
{
    return exchange->claimed ? exchange->request.server->workers : exchange->request.server->pages;
}

/* Status 503 lets a client or a load balancer turn to another server, whereas 429 tells it to slow down. */
static void write_busy(struct exchange *exchange)
{
    if (http_workers_are_paused(workers_of(exchange))) {
        write_refusal(exchange, MHD_HTTP_SERVICE_UNAVAILABLE, "UNAVAILABLE",
                      "The server is stopping, or is changing its certificate; try again.");
        http_response_add_header(&exchange->answer, MHD_HTTP_HEADER_RETRY_AFTER, "1");
    } else {
        write_refusal(exchange, MHD_HTTP_TOO_MANY_REQUESTS, "TOO_MANY_REQUESTS",
                      "The server is busy with other requests; try again.");
    }
}

/* Counts `size` more bytes for the exchange, unless there is no room for them. */
static bool exchange_hold(struct exchange *exchange, size_t size)
{
    struct http_server *server = exchange->request.server;

    if (server->exclusive && server->held > HELD_BYTES_MAX && exchange->held + size > SMALL_BODY_BYTES) {
        return false;
    }
    server->held += size;
    exchange->held += size;
    return true;
}

static enum MHD_Result answer_send(struct exchange *exchange)
{
    const struct http_server *server = exchange->request.server;
    const struct http_response *answer = &exchange->answer;
    struct buffer *body = &exchange->body;
    struct MHD_Response *response;
    enum MHD_Result result;

    enter_phase(exchange, HTTP_SLOT_TRANSFER);
    if (!exchange_hold(exchange, body->size)) {
        buffer_deinit(body);
        buffer_init(body);
        write_busy(exchange);
    }
    (void)buffer_reserve(body, 1);
    response = MHD_create_response_from_buffer_with_free_callback(body->size, body->data, memory_free);
    if (response == NULL) {
        return MHD_NO;
    }
    buffer_init(body);
    for (size_t at = 0; at < answer->headers.size;) {
        const char *name = (const char *)answer->headers.data + at;
        const char *value = name + strlen(name) + 1;

        (void)MHD_add_response_header(response, name, value);
        at += strlen(name) + strlen(value) + 2;
    }
    add_default(response, MHD_HTTP_HEADER_CONTENT_TYPE, answer->type);
    add_default(response, MHD_HTTP_HEADER_CACHE_CONTROL, "no-store");
    add_default(response, "X-Content-Type-Options", "nosniff");
    if (answer->code == MHD_HTTP_METHOD_NOT_ALLOWED) {
        add_default(response, MHD_HTTP_HEADER_ALLOW, "GET, HEAD");
    }
    if (answer->code == MHD_HTTP_UNAUTHORIZED) {
        add_default(response, MHD_HTTP_HEADER_WWW_AUTHENTICATE, "Basic realm=\"millrace\", charset=\"UTF-8\"");
    }
    if (answer->code == MHD_HTTP_TOO_MANY_REQUESTS) {
        add_default(response, MHD_HTTP_HEADER_RETRY_AFTER, "1");
    }
    /* Browsers keep several idle connections each, and a client that sends request after request is never slow. */
    if ((exchange->claimed && !server->exclusive &&
         http_slots_taken(server->slots) > server->options.connections_max / 4) ||
        http_slots_contended(server->slots)) {
        add_default(response, MHD_HTTP_HEADER_CONNECTION, "close");
    }
    result = MHD_queue_response(exchange->request.connection, answer->code, response);
    MHD_destroy_response(response);
    return result;
}

static enum MHD_Result refuse(struct exchange *exchange, unsigned code, const char *name, const char *message)
{
    write_refusal(exchange, code, name, message);
    return answer_send(exchange);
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

static void *exchange_create(void *context, const char *uri, struct MHD_Connection *connection)
{
    struct exchange *exchange = memory_alloc_zero(1, sizeof(*exchange));

    exchange->path_has_nul = uri != NULL && memmem(uri, strcspn(uri, "?"), "%00", 3) != NULL;
    exchange->target = memory_copy_text(uri != NULL ? uri : "", uri != NULL ? strlen(uri) : 0);
    exchange->request = (struct http_request){.target = exchange->target, .connection = connection, .server = context};
    atomic_init(&exchange->holders, 1);
    exchange->answer =
        (struct http_response){.code = MHD_HTTP_OK, .type = "text/plain; charset=utf-8", .body = &exchange->body};
    return exchange;
}

static void exchange_destroy(void *context, struct MHD_Connection *connection, void **state,
                             enum MHD_RequestTerminationCode why)
{
    struct exchange *exchange = *state;

    (void)context;
    (void)connection;
    (void)why;
    if (exchange != NULL) {
        enter_phase(exchange, HTTP_SLOT_HEAD);
        exchange->request.server->held -= exchange->held;
        memory_free(exchange->target);
        MHD_free(exchange->user);
        MHD_free(exchange->password);
        buffer_deinit(&exchange->upload);
        buffer_deinit(&exchange->body);
        buffer_deinit(&exchange->answer.headers);
        memory_free(exchange);
        *state = NULL;
    }
}

/* Only with TLS. */
static void *session_of(struct MHD_Connection *connection)
{
    return MHD_get_connection_info(connection, MHD_CONNECTION_INFO_GNUTLS_SESSION)->tls_session;
}

static void count_connection(void *context, struct MHD_Connection *connection, void **state,
                             enum MHD_ConnectionNotificationCode code)
{
    const struct http_server *server = context;
    struct connection_state *own = *state;
    char address[IP_ADDRESS_TEXT_MAX];

    if (code == MHD_CONNECTION_NOTIFY_STARTED) {
        const int descriptor = MHD_get_connection_info(connection, MHD_CONNECTION_INFO_CONNECTION_FD)->connect_fd;

        if (server->options.tls != NULL) {
            http_slots_shed_if_late(server->slots, descriptor);
        }
        if (server->options.asks_for_certificates) {
            https_request_certificate(session_of(connection));
        }
        own = memory_alloc_zero(1, sizeof(*own));
        if (server->options.tls != NULL && server->options.plain != NULL) {
            plain_probe_watch(&own->probe, &server->options, session_of(connection), descriptor);
        }
        own->slot = http_slot_take(server->slots, descriptor, string_of(client_address(connection, address)));
        *state = own;
    } else {
        http_slot_release(server->slots, own->slot); /* the library closes the descriptor afterwards */
        memory_free(own);
    }
}

static enum MHD_Result exchange_begin(struct exchange *exchange, const char *path, const char *method)
{
    struct http_request *request = &exchange->request;
    const struct http_application *application = request->server->options.application;
    const char *accept = http_request_header(request, MHD_HTTP_HEADER_ACCEPT);
    const char *length = http_request_header(request, MHD_HTTP_HEADER_CONTENT_LENGTH);

    exchange->state = EXCHANGE_RECEIVING;
    exchange->user = MHD_basic_auth_get_username_password(request->connection, &exchange->password);
    request->method = method;
    request->path = path;
    request->accept = accept != NULL ? accept : "";
    request->address = client_address(request->connection, exchange->address);
    request->user = exchange->password != NULL ? exchange->user : NULL;
    request->password = exchange->password;
    exchange->claimed = application != NULL && application->claims(request);
    enter_phase(exchange, HTTP_SLOT_TRANSFER);
    if (exchange->claimed && length != NULL && strtoull(length, NULL, 10) > application->body_max) {
        return refuse(exchange, MHD_HTTP_CONTENT_TOO_LARGE, "TOO_LARGE", "The request's body is too large.");
    }
    return MHD_YES;
}

static void exchange_suspend(struct http_job *job)
{
    MHD_suspend_connection(CONTAINER_OF(job, struct exchange, job)->request.connection);
}

static void exchange_release(struct exchange *exchange)
{
    if (atomic_fetch_sub(&exchange->holders, 1) == 1) {
        exchange->state = EXCHANGE_HANDLED;
        MHD_resume_connection(exchange->request.connection);
    }
}

void http_request_defer(const struct http_request *request)
{
    atomic_fetch_add(&CONTAINER_OF(request, struct exchange, request)->holders, 1);
    http_workers_hold(request->server->workers);
}

void http_request_finish(const struct http_request *request)
{
    struct http_workers *workers = request->server->workers;

    exchange_release(CONTAINER_OF(request, struct exchange, request));
    http_workers_release(workers);
}

static void exchange_run(struct http_job *job, unsigned worker)
{
    struct exchange *exchange = CONTAINER_OF(job, struct exchange, job);
    const struct http_options *options = &exchange->request.server->options;

    if (exchange->claimed) {
        options->application->handle(options->application->context, worker, &exchange->request, &exchange->answer);
    } else if (http_workers_are_paused(exchange->request.server->pages)) {
        write_busy(exchange);
    } else {
        options->handle(options->context, &exchange->request, &exchange->answer);
    }
    exchange_release(exchange);
}

static void exchange_displaced(struct http_job *job)
{
    struct exchange *exchange = CONTAINER_OF(job, struct exchange, job);

    write_busy(exchange);
    exchange_release(exchange);
}

static enum MHD_Result exchange_submit(struct exchange *exchange)
{
    struct http_request *request = &exchange->request;
    const struct http_application *application = request->server->options.application;
    const uint64_t caller =
        exchange->claimed && application->caller != NULL ? application->caller(application->context, request) : 0;

    request->body = buffer_bytes(&exchange->upload);
    exchange->job = (struct http_job){.caller = caller != 0 ? caller : fair_user_id(string_of(request->address)),
                                      .accepted = exchange_suspend,
                                      .run = exchange_run,
                                      .displaced = exchange_displaced};
    if (!exchange->overflowed && http_workers_submit(workers_of(exchange), &exchange->job)) {
        return MHD_YES;
    }
    write_busy(exchange);
    return answer_send(exchange);
}

static enum MHD_Result exchange_dispatch(struct exchange *exchange)
{
    struct http_request *request = &exchange->request;
    const struct http_server *server = request->server;
    const char *costly = server->options.costly_paths;

    enter_phase(exchange, HTTP_SLOT_SERVING);
    if (exchange->claimed && exchange->path_has_nul && !server->exclusive) {
        return refuse(exchange, MHD_HTTP_NOT_FOUND, "NOT_FOUND", "The path contains a zero byte.");
    }
    if (exchange->claimed) {
        return exchange_submit(exchange);
    }
    if (strcmp(request->method, MHD_HTTP_METHOD_GET) != 0 && strcmp(request->method, MHD_HTTP_METHOD_HEAD) != 0) {
        exchange->answer.code = MHD_HTTP_METHOD_NOT_ALLOWED;
        buffer_append_format(&exchange->body, "only GET and HEAD are supported\n");
    } else if (costly == NULL || strncmp(request->path, costly, strlen(costly)) != 0) {
        server->options.handle(server->options.context, request, &exchange->answer);
    } else {
        return exchange_submit(exchange);
    }
    return answer_send(exchange);
}

/* Called when the request's head has arrived, for each piece of its body, at its end, and after a worker has resumed
 * the connection. */
static enum MHD_Result http_handle(void *context, struct MHD_Connection *connection, const char *url,
                                   const char *method, const char *version, const char *upload, size_t *upload_size,
                                   void **state)
{
    const struct http_server *server = context;
    struct exchange *exchange = *state;

    (void)connection;
    (void)version;
    if (exchange->state == EXCHANGE_NEW) {
        return exchange_begin(exchange, url, method);
    }
    if (*upload_size == 0) {
        return exchange->state == EXCHANGE_HANDLED ? answer_send(exchange) : exchange_dispatch(exchange);
    }
    if (exchange->claimed) {
        /* Only a chunked body gets here too large. The library cannot respond in the middle of one. */
        if (exchange->upload.size + *upload_size > server->options.application->body_max) {
            return MHD_NO;
        }
        exchange->overflowed = exchange->overflowed || !exchange_hold(exchange, *upload_size);
        buffer_append(&exchange->upload, upload, exchange->overflowed ? 0 : *upload_size);
    }
    *upload_size = 0;
    return MHD_YES;
}

struct argument_lookup {
    const char *name;
    size_t skip;
    struct string value;
};

static enum MHD_Result match_argument(void *context, enum MHD_ValueKind kind UNUSED, const char *key, size_t key_size,
                                      const char *value, size_t value_size)
{
    struct argument_lookup *lookup = context;

    if (key_size != strlen(lookup->name) || strncasecmp(key, lookup->name, key_size) != 0 || lookup->skip-- > 0) {
        return MHD_YES;
    }
    lookup->value = value != NULL ? (struct string){value, value_size} : STRING("");
    return MHD_NO;
}

struct string http_request_argument_bytes(const struct http_request *request, const char *name, size_t index)
{
    struct argument_lookup lookup = {.name = name, .skip = index};

    (void)MHD_get_connection_values_n(request->connection, MHD_GET_ARGUMENT_KIND, match_argument, &lookup);
    return lookup.value;
}

const char *http_request_argument(const struct http_request *request, const char *name)
{
    return http_request_argument_bytes(request, name, 0).data;
}

const char *http_request_header(const struct http_request *request, const char *name)
{
    return MHD_lookup_connection_value(request->connection, MHD_HEADER_KIND, name);
}

const char *http_request_cookie(const struct http_request *request, const char *name)
{
    return MHD_lookup_connection_value(request->connection, MHD_COOKIE_KIND, name);
}

size_t http_request_certificates(const struct http_request *request, struct bytes chain[HTTP_CERTIFICATES_MAX])
{
    return request->server->options.asks_for_certificates
               ? https_peer_certificates(session_of(request->connection), chain)
               : 0;
}

bool http_request_is_cancelled(const struct http_request *request)
{
    struct pollfd watched = {
        .fd = MHD_get_connection_info(request->connection, MHD_CONNECTION_INFO_CONNECTION_FD)->connect_fd,
        .events = POLLRDHUP};

    return http_workers_are_paused(request->server->workers) || poll(&watched, 1, 0) > 0;
}

/* A listening socket; -1 with `errno` set. */
static int address_listen(const struct addrinfo *address)
{
    const int on = 1;
    const int off = 0;
    const int unsent_max = SOCKET_UNSENT_BYTES_MAX;
    const int descriptor = socket(address->ai_family, SOCK_STREAM | SOCK_CLOEXEC | SOCK_NONBLOCK, 0);

    if (descriptor < 0) {
        return -1;
    }
    (void)setsockopt(descriptor, SOL_SOCKET, SO_REUSEADDR, &on, sizeof(on));
    (void)setsockopt(descriptor, IPPROTO_TCP, TCP_NOTSENT_LOWAT, &unsent_max, sizeof(unsent_max));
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

/* With TLS if `keys` has an identity. NULL on failure. */
static struct MHD_Daemon *daemon_try(struct http_server *server, const struct https_keys *keys)
{
    char *identity = keys->identity;
    const struct http_options *options = &server->options;
    const int descriptor = fcntl(server->descriptor, F_DUPFD_CLOEXEC, 0);
    struct MHD_OptionItem items[] = {
        {MHD_OPTION_LISTEN_SOCKET, descriptor, NULL},
        {MHD_OPTION_CONNECTION_LIMIT, (intptr_t)options->connections_max, NULL},
        {MHD_OPTION_CONNECTION_TIMEOUT, (intptr_t)options->idle_seconds_max, NULL},
        {MHD_OPTION_CONNECTION_MEMORY_LIMIT,
         server->workers != NULL && !server->exclusive ? APPLICATION_HEAD_BYTES : DEFAULT_HEAD_BYTES, NULL},
        {identity != NULL ? MHD_OPTION_HTTPS_MEM_KEY : MHD_OPTION_END, 0, identity},
        {MHD_OPTION_HTTPS_MEM_CERT, 0, identity},
        {MHD_OPTION_HTTPS_PRIORITIES, 0, server->priorities.data},
        {keys->authorities != NULL ? MHD_OPTION_HTTPS_MEM_TRUST : MHD_OPTION_END, 0, keys->authorities},
        {MHD_OPTION_END, 0, NULL},
    };

    if (descriptor < 0) {
        return NULL;
    }
    /* Without MHD_USE_ITC the library wakes its thread for a stop through the listening socket, which the thread does
     * not watch while it is at the connection limit. After a failure the library may or may not have closed the
     * duplicate. It is left alone, because its number may already belong to another thread's file. */
    return MHD_start_daemon(MHD_USE_EPOLL_INTERNAL_THREAD | MHD_USE_ITC | MHD_ALLOW_SUSPEND_RESUME |
                                (identity != NULL ? MHD_USE_TLS : 0),
                            server->port, NULL, NULL, http_handle, server, MHD_OPTION_URI_LOG_CALLBACK, exchange_create,
                            server, MHD_OPTION_NOTIFY_COMPLETED, exchange_destroy, server, MHD_OPTION_NOTIFY_CONNECTION,
                            count_connection, server, MHD_OPTION_ARRAY, items, MHD_OPTION_END);
}

/* GnuTLS refuses some certificates that OpenSSL accepts. The authorities' names only help clients to choose a key. */
static struct MHD_Daemon *daemon_start(struct http_server *server, const struct https_keys *keys)
{
    struct MHD_Daemon *daemon = daemon_try(server, keys);

    if (daemon == NULL && keys->authorities != NULL) {
        daemon = daemon_try(server, &(struct https_keys){.identity = keys->identity});
        if (daemon != NULL) {
            trace_warn("authorities_not_named", T_TEXT("why", "GnuTLS cannot read a certificate of the truststore"));
        }
    }
    return daemon;
}

static void daemon_stop(struct http_server *server)
{
    if (server->daemon != NULL) {
        /* Takes the duplicate back: the library would shut the socket down. */
        const int descriptor = MHD_quiesce_daemon(server->daemon);

        /* The library aborts if it is stopped with a suspended connection. */
        http_workers_pause(server->workers, true);
        http_workers_pause(server->pages, true);
        MHD_stop_daemon(server->daemon);
        http_workers_pause(server->workers, false);
        http_workers_pause(server->pages, false);
        close(descriptor);
        server->daemon = NULL;
    }
}

/* The library cannot replace the certificates of a running daemon. `*refused` has the last keys that it did not
 * accept, which are not tried again. */
static void renew(struct http_server *server, struct https_keys *refused)
{
    struct https_keys keys = https_keys_read(&server->options);

    if (keys.identity != NULL && !https_keys_equal(&keys, &server->keys) && !https_keys_equal(&keys, refused)) {
        struct https_keys *kept = &server->keys;

        daemon_stop(server);
        server->daemon = daemon_start(server, &keys);
        if (server->daemon == NULL) {
            trace_error("certificate_refused", T_TEXT("listener", "HTTP"), T_STATUS("why", STATUS_TLS_FAILED),
                        T_TEXT("instead", "the previous certificate stays in use"));
            kept = refused;
        }
        https_keys_deinit(kept);
        *kept = keys;
    } else {
        https_keys_deinit(&keys);
    }
    if (server->daemon == NULL) {
        server->daemon = daemon_start(server, &server->keys);
    }
}

static void *renewer_run(void *context)
{
    struct http_server *server = context;
    struct https_keys refused = {0};
    struct timespec next;

    for (;;) {
        clock_gettime(CLOCK_MONOTONIC, &next);
        next.tv_sec += RENEWAL_SECONDS;
        if (sem_clockwait(&server->stopping, CLOCK_MONOTONIC, &next) == 0) {
            https_keys_deinit(&refused);
            return NULL;
        }
        renew(server, &refused);
    }
}

static enum status start_with_tls(struct http_server *server)
{
    https_write_priorities(&server->options, &server->priorities);
    server->keys = https_keys_read(&server->options);
    server->daemon = server->keys.identity != NULL ? daemon_start(server, &server->keys) : NULL;
    if (server->daemon == NULL) {
        return STATUS_TLS_FAILED;
    }
    return pthread_create(&server->renewer, NULL, renewer_run, server) == 0 ? STATUS_OK : STATUS_BUSY;
}

static void server_free(struct http_server *server)
{
    daemon_stop(server);
    http_workers_destroy(server->workers);
    http_workers_destroy(server->pages);
    http_slots_destroy(server->slots);
    close(server->descriptor);
    https_keys_deinit(&server->keys);
    buffer_deinit(&server->priorities);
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
    ASSERT(options->tls != NULL || !options->asks_for_certificates);
    server->descriptor = descriptor;
    server->port = port_of(descriptor);
    server->pages = http_workers_create(1, (options->connections_max + 3) / 4);
    if (options->application != NULL) {
        /* A worker's job may still count when the next request of its connection arrives. */
        server->exclusive = options->application->exclusive;
        server->workers =
            http_workers_create(options->application->workers,
                                server->exclusive ? 2 * options->connections_max : (options->connections_max + 1) / 2);
    }
    ASSERT(sem_init(&server->stopping, 0, 0) == 0);
    server->slots = http_slots_create(descriptor, options->connections_max);
    if (server->slots == NULL) {
        status = STATUS_BUSY;
    } else if (options->tls != NULL) {
        status = start_with_tls(server);
    } else {
        server->daemon = daemon_start(server, &server->keys);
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

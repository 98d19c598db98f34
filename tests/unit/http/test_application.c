/* An application on the HTTP listener: bodies, the limit on its requests, cancellation, and a stop while it works. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

#include "common/http/http.h"

#include <arpa/inet.h>
#include <semaphore.h>
#include <sys/socket.h>
#include <unistd.h>

#define WAIT_REQUEST "GET /app/wait HTTP/1.0\r\n\r\n"

static sem_t begun;
static sem_t cancelled;

static bool claims(const struct http_request *request)
{
    return strncmp(request->path, "/app/", 5) == 0;
}

static void work(void *context, unsigned worker, const struct http_request *request, struct http_response *answer)
{
    (void)context;
    (void)worker;
    if (strcmp(request->path, "/app/wait") != 0) {
        buffer_append_format(answer->body, "%s %.*s", request->method, (int)request->body.size, request->body.data);
        return;
    }
    sem_post(&begun);
    while (!http_request_is_cancelled(request)) {
        usleep(1000);
    }
    sem_post(&cancelled);
}

static void probe(void *context, const struct http_request *request, struct http_response *answer)
{
    (void)context;
    (void)request;
    buffer_append_format(answer->body, "alive");
}

static struct http_server *start(void)
{
    static const struct http_application application = {claims, work, NULL, 8, 10};
    const struct http_options options = {
        .host = "127.0.0.1", .connections_max = 4, .handle = probe, .application = &application};
    struct http_server *server = NULL;

    assert_int_equal(http_server_start(&options, &server), STATUS_OK);
    return server;
}

static int send_request(const struct http_server *server, const char *request)
{
    const struct sockaddr_in address = {
        .sin_family = AF_INET, .sin_port = htons(http_server_port(server)), .sin_addr.s_addr = htonl(INADDR_LOOPBACK)};
    const int peer = socket(AF_INET, SOCK_STREAM | SOCK_CLOEXEC, 0);

    assert_int_equal(connect(peer, (const struct sockaddr *)&address, sizeof(address)), 0);
    assert_int_equal(send(peer, request, strlen(request), MSG_NOSIGNAL), strlen(request));
    return peer;
}

/* With an empty `part`, expects no response. */
static void expect(const struct http_server *server, const char *request, const char *part)
{
    const int peer = send_request(server, request);
    char response[1024] = "";

    (void)recv(peer, response, sizeof(response) - 1, MSG_WAITALL);
    close(peer);
    assert_true(part[0] != '\0' ? strstr(response, part) != NULL : response[0] == '\0');
}

static void bodies_are_limited(void **state)
{
    struct http_server *server = start();

    (void)state;
    expect(server, "PUT /app/x HTTP/1.0\r\nContent-Length: 10\r\n\r\n0123456789", "PUT 0123456789");
    expect(server, "PUT /app/x HTTP/1.0\r\nContent-Length: 11\r\n\r\n", " 413 ");
    expect(server, "PUT /app/x HTTP/1.1\r\nTransfer-Encoding: chunked\r\n\r\nb\r\n0123456789a\r\n0\r\n\r\n", "");
    expect(server, "PUT /x HTTP/1.0\r\n\r\n", " 405 ");
    http_server_stop(server);
}

static void probes_pass_busy_workers(void **state)
{
    struct http_server *server = start();
    const int first = send_request(server, WAIT_REQUEST);
    const int second = send_request(server, WAIT_REQUEST);

    (void)state;
    sem_wait(&begun);
    sem_wait(&begun);
    expect(server, WAIT_REQUEST, " 429 ");
    expect(server, "GET /livez HTTP/1.0\r\n\r\n", "alive");
    close(first);
    sem_wait(&cancelled);
    http_server_stop(server);
    assert_int_equal(sem_trywait(&cancelled), 0);
    close(second);
}

int main(void)
{
    const struct CMUnitTest tests[] = {cmocka_unit_test(bodies_are_limited),
                                       cmocka_unit_test(probes_pass_busy_workers)};

    sem_init(&begun, 0, 0);
    sem_init(&cancelled, 0, 0);
    return cmocka_run_group_tests(tests, NULL, NULL);
}

/* An application on the HTTP listener: bodies, limits and their fair parts, cancellation, and a stop while it works. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

#include "common/base/fair_limit.h"
#include "common/http/http.h"

#include <arpa/inet.h>
#include <netinet/tcp.h>
#include <poll.h>
#include <pthread.h>
#include <semaphore.h>
#include <sys/socket.h>
#include <unistd.h>

#define WAIT_REQUEST "GET /app/wait HTTP/1.0\r\n\r\n"
#define LARGE_BYTES (16 << 20)

static sem_t begun;
static sem_t cancelled;
static sem_t page_may_end;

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
    if (strcmp(request->path, "/costly") == 0) {
        sem_post(&begun);
        sem_wait(&page_may_end);
    }
    if (strcmp(request->path, "/large") == 0) {
        buffer_append_format(answer->body, "%*s", LARGE_BYTES, "");
    }
    buffer_append_format(answer->body, "alive");
}

static uint64_t caller(void *context, const struct http_request *request)
{
    (void)context;
    return fair_user_id(string_of(http_request_header(request, "User")));
}

static struct http_server *start_with(uint32_t connections_max)
{
    static const struct http_application application = {claims, work, NULL, 2, 10, caller, false};
    const struct http_options options = {.host = "127.0.0.1",
                                         .connections_max = connections_max,
                                         .handle = probe,
                                         .costly_paths = "/costly",
                                         .application = &application};
    struct http_server *server = NULL;

    assert_int_equal(http_server_start(&options, &server), STATUS_OK);
    return server;
}

static struct http_server *start(void)
{
    return start_with(4);
}

/* `host` is the last byte of the client's loopback address. */
static int send_from(const struct http_server *server, uint32_t host, const char *request)
{
    const struct sockaddr_in source = {.sin_family = AF_INET, .sin_addr.s_addr = htonl(INADDR_LOOPBACK - 1 + host)};
    const struct timeval timeout = {.tv_sec = 30};
    const struct sockaddr_in address = {
        .sin_family = AF_INET, .sin_port = htons(http_server_port(server)), .sin_addr.s_addr = htonl(INADDR_LOOPBACK)};
    const int peer = socket(AF_INET, SOCK_STREAM | SOCK_CLOEXEC, 0);

    assert_int_equal(setsockopt(peer, SOL_SOCKET, SO_RCVTIMEO, &timeout, sizeof(timeout)), 0);
    assert_int_equal(bind(peer, (const struct sockaddr *)&source, sizeof(source)), 0);
    assert_int_equal(connect(peer, (const struct sockaddr *)&address, sizeof(address)), 0);
    assert_int_equal(send(peer, request, strlen(request), MSG_NOSIGNAL), strlen(request));
    return peer;
}

static int send_request(const struct http_server *server, const char *request)
{
    return send_from(server, 1, request);
}

/* With an empty `part`, expects no response. Closes `peer`. */
static void expect_response(int peer, const char *part)
{
    char response[1024] = "";

    (void)recv(peer, response, sizeof(response) - 1, MSG_WAITALL);
    close(peer);
    assert_true(part[0] != '\0' ? strstr(response, part) != NULL : response[0] == '\0');
}

static void expect(const struct http_server *server, const char *request, const char *part)
{
    expect_response(send_request(server, request), part);
}

/* The server's end of the connection `peer`. */
static int accepted_socket(int peer)
{
    struct sockaddr_in own = {0};
    struct sockaddr_in other = {0};
    socklen_t size = sizeof(own);
    int descriptor = 0;

    assert_int_equal(getsockname(peer, (struct sockaddr *)&own, &size), 0);
    while (getpeername(descriptor, (struct sockaddr *)&other, &(socklen_t){sizeof(other)}) != 0 ||
           memcmp(&own, &other, sizeof(own)) != 0) {
        assert_true(++descriptor < FD_SETSIZE);
    }
    return descriptor;
}

static void a_large_response_passes_through_a_bounded_send_queue(void **state)
{
    struct http_server *server = start();
    const int peer = send_request(server, "GET /large HTTP/1.0\r\n\r\n");
    int unsent_max = 0;
    socklen_t size = sizeof(unsent_max);
    static char body[LARGE_BYTES];

    (void)state;
    assert_int_equal(recv(peer, body, 1, 0), 1);
    assert_int_equal(getsockopt(accepted_socket(peer), IPPROTO_TCP, TCP_NOTSENT_LOWAT, &unsent_max, &size), 0);
    assert_in_range(unsent_max, 1, 1024 * 1024);
    assert_int_equal(recv(peer, body, LARGE_BYTES, MSG_WAITALL), LARGE_BYTES);
    expect_response(peer, " alive");
    http_server_stop(server);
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

/* The probe has the address of the slow clients, as behind a proxy. A slow client of another address keeps its slot. */
static void slow_clients_give_way(void **state)
{
    static const char *const beginnings[] = {"", "GET /livez HTTP/1.1\r\nX: ", "GET /livez HTTP/1.1\r\nHost: x\r\n\r\n",
                                             "PUT /app/x HTTP/1.0\r\nContent-Length: 5\r\n\r\n1"};

    (void)state;
    for (size_t kind = 0; kind < ARRAY_COUNT(beginnings); kind++) {
        struct http_server *server = start();
        const int other = send_from(server, 2, "GET /livez HTTP/1.0\r\n");
        int slow[40];

        for (size_t i = 0; i < ARRAY_COUNT(slow); i++) {
            slow[i] = send_request(server, beginnings[kind]);
        }
        expect(server, "GET /livez HTTP/1.0\r\n\r\n", "alive");
        expect(server, "GET /app/x HTTP/1.0\r\n\r\n", " 200 ");
        assert_int_equal(send(other, "\r\n", 2, MSG_NOSIGNAL), 2);
        expect_response(other, "alive");
        for (size_t i = 0; i < ARRAY_COUNT(slow); i++) {
            close(slow[i]);
        }
        http_server_stop(server);
    }
}

static void a_burst_above_the_limit_is_served(void **state)
{
    struct http_server *server = start();
    int peers[40];

    (void)state;
    for (size_t i = 0; i < ARRAY_COUNT(peers); i++) {
        peers[i] = send_request(server, "GET /livez HTTP/1.0\r\n\r\n");
    }
    for (size_t i = 0; i < ARRAY_COUNT(peers); i++) {
        expect_response(peers[i], "alive");
    }
    http_server_stop(server);
}

/* Expects 429 on one of the connections, and takes that one out. */
static void expect_one_refusal(struct pollfd *peers, size_t count)
{
    assert_int_equal(poll(peers, count, 30000), 1);
    for (size_t i = 0; i < count; i++) {
        if (peers[i].revents != 0) {
            expect_response(peers[i].fd, " 429 ");
            peers[i].fd = -1;
        }
    }
}

static void a_page_that_blocks_delays_no_probe(void **state)
{
    static const char PAGE[] = "GET /costly HTTP/1.0\r\n\r\n";
    struct http_server *server = start_with(12);
    struct pollfd waiting[3];

    (void)state;
    sem_init(&page_may_end, 0, 0);
    const int running = send_request(server, PAGE);

    sem_wait(&begun);
    for (size_t i = 0; i < ARRAY_COUNT(waiting); i++) {
        waiting[i] = (struct pollfd){.fd = send_request(server, PAGE), .events = POLLIN};
    }
    expect_one_refusal(waiting, ARRAY_COUNT(waiting));
    expect(server, "GET /livez HTTP/1.0\r\n\r\n", "alive");
    const int other = send_from(server, 2, PAGE);

    expect_one_refusal(waiting, ARRAY_COUNT(waiting)); /* in favour of the other address */
    for (int i = 0; i < 2; i++) {
        sem_post(&page_may_end);
        sem_wait(&begun);
    }
    sem_post(&page_may_end);
    expect_response(running, "alive");
    expect_response(other, "alive");
    for (size_t i = 0; i < ARRAY_COUNT(waiting); i++) {
        if (waiting[i].fd >= 0) {
            expect_response(waiting[i].fd, "alive");
        }
    }
    http_server_stop(server);
}

static void a_caller_that_fills_the_queue_gives_way(void **state)
{
    struct http_server *server = start_with(8);
    const int running[] = {send_request(server, WAIT_REQUEST), send_request(server, WAIT_REQUEST)};
    struct pollfd waiting[3];

    (void)state;
    sem_wait(&begun);
    sem_wait(&begun);
    for (size_t i = 0; i < ARRAY_COUNT(waiting); i++) {
        waiting[i] = (struct pollfd){.fd = send_request(server, WAIT_REQUEST), .events = POLLIN};
    }
    expect_one_refusal(waiting, ARRAY_COUNT(waiting));
    const int other = send_request(server, "GET /app/x HTTP/1.0\r\nUser: other\r\n\r\n");

    expect_one_refusal(waiting, ARRAY_COUNT(waiting));
    close(running[0]);
    close(running[1]);
    expect_response(other, " 200 ");
    http_server_stop(server);
    for (size_t i = 0; i < ARRAY_COUNT(waiting); i++) {
        if (waiting[i].fd >= 0) {
            close(waiting[i].fd);
        }
    }
}

static void *stop(void *server)
{
    http_server_stop(server);
    return NULL;
}

/* The blocked page keeps the stop from closing the connections. */
static void a_request_during_a_stop_gets_503(void **state)
{
    struct http_server *server = start_with(12);
    pthread_t stopper;

    (void)state;
    sem_init(&page_may_end, 0, 0);
    const int late[] = {send_request(server, "GET /app/x HTTP/1.0\r\n"),
                        send_request(server, "GET /app/x HTTP/1.0\r\n")};
    const int running[] = {send_request(server, WAIT_REQUEST), send_request(server, "GET /costly HTTP/1.0\r\n\r\n")};

    sem_wait(&begun);
    sem_wait(&begun);
    assert_int_equal(pthread_create(&stopper, NULL, stop, server), 0);
    sem_wait(&cancelled);
    for (size_t i = 0; i < ARRAY_COUNT(late); i++) {
        assert_int_equal(send(late[i], "\r\n", 2, MSG_NOSIGNAL), 2);
    }
    expect_response(late[0], " 503 ");
    expect_response(late[1], "\r\nRetry-After: 1\r\n");
    sem_post(&page_may_end);
    assert_int_equal(pthread_join(stopper, NULL), 0);
    close(running[0]);
    close(running[1]);
}

int main(void)
{
    const struct CMUnitTest tests[] = {cmocka_unit_test(bodies_are_limited),
cmocka_unit_test(a_large_response_passes_through_a_bounded_send_queue),
                                       cmocka_unit_test(probes_pass_busy_workers),
                                       cmocka_unit_test(a_request_during_a_stop_gets_503),
                                       cmocka_unit_test(slow_clients_give_way),
                                       cmocka_unit_test(a_burst_above_the_limit_is_served),
                                       cmocka_unit_test(a_page_that_blocks_delays_no_probe),
                                       cmocka_unit_test(a_caller_that_fills_the_queue_gives_way)};

    sem_init(&begun, 0, 0);
    sem_init(&cancelled, 0, 0);
    return cmocka_run_group_tests(tests, NULL, NULL);
}

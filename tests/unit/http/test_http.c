/* The HTTP listener over real sockets: its pages, what it refuses, a port that is taken. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

#include "common/base/buffer.h"
#include "common/http/http.h"
#include "common/http/slots.h"

#include <arpa/inet.h>
#include <stdio.h>
#include <sys/socket.h>
#include <unistd.h>

static void handle(void *context, const struct http_request *request, struct http_response *answer)
{
    const char *name = http_request_argument(request, "name");

    assert_string_equal(context, "ours");
    if (strcmp(request->path, "/address") == 0) {
        buffer_append_format(answer->body, "[%s]", request->address);
        return;
    }
    if (strcmp(request->path, "/hello") != 0) {
        answer->code = 404;
        return;
    }
    buffer_append_format(answer->body, "hello %s %s", name != NULL ? name : "nobody", request->accept);
}

static struct http_server *start(uint16_t port, enum status expected)
{
    const struct http_options options = {.host = "127.0.0.1",
                                         .port = port,
                                         .connections_max = 4,
                                         .idle_seconds_max = 5,
                                         .handle = handle,
                                         .context = (void *)(uintptr_t) "ours"};
    struct http_server *server = NULL;

    assert_int_equal(http_server_start(&options, &server), expected);
    return server;
}

/* What comes back for `request`, all of it. */
static void ask(const struct http_server *server, const char *request, struct buffer *answer)
{
    const struct sockaddr_in address = {.sin_family = AF_INET,
                                        .sin_port = htons(http_server_port(server)),
                                        .sin_addr.s_addr = htonl(INADDR_LOOPBACK)};
    const int peer = socket(AF_INET, SOCK_STREAM | SOCK_CLOEXEC, 0);
    ssize_t got;

    buffer_clear(answer);
    assert_int_equal(connect(peer, (const struct sockaddr *)&address, sizeof(address)), 0);
    assert_int_equal(send(peer, request, strlen(request), MSG_NOSIGNAL), strlen(request));
    while ((got = recv(peer, buffer_reserve(answer, 4096), 4096, 0)) > 0) {
        answer->size += (size_t)got;
    }
    close(peer);
    buffer_append(answer, "", 1);
}

static void pages_are_answered(void **state)
{
    struct http_server *server = start(0, STATUS_OK);
    struct buffer answer;
    const char *text;

    (void)state;
    buffer_init(&answer);
    ask(server, "GET /hello?name=world HTTP/1.1\r\nHost: x\r\nAccept: text/x\r\nConnection: close\r\n\r\n", &answer);
    text = (const char *)answer.data;
    assert_non_null(strstr(text, "200 OK"));
    assert_non_null(strstr(text, "\r\n\r\nhello world text/x"));
    ask(server, "GET /other HTTP/1.1\r\nHost: x\r\nConnection: close\r\n\r\n", &answer);
    assert_non_null(strstr((const char *)answer.data, " 404 "));
    buffer_deinit(&answer);
    http_server_stop(server);
}

/* A listener on every interface has an IPv6 socket, as this one has, but ACLs name an IPv4 client by its IPv4
 * address. */
static void an_ipv4_client_of_an_ipv6_socket_has_an_ipv4_address(void **state)
{
    const struct http_options options = {.host = "::ffff:127.0.0.1",
                                         .connections_max = 4,
                                         .idle_seconds_max = 5,
                                         .handle = handle,
                                         .context = (void *)(uintptr_t) "ours"};
    struct http_server *server = NULL;
    struct buffer answer;

    (void)state;
    if (http_server_start(&options, &server) != STATUS_OK) {
        skip(); /* the system has no IPv6 */
    }
    buffer_init(&answer);
    ask(server, "GET /address HTTP/1.1\r\nHost: x\r\nConnection: close\r\n\r\n", &answer);
    assert_non_null(strstr((const char *)answer.data, "[127.0.0.1]"));
    buffer_deinit(&answer);
    http_server_stop(server);
}

static void nothing_can_be_sent(void **state)
{
    struct http_server *server = start(0, STATUS_OK);
    struct buffer answer;

    (void)state;
    buffer_init(&answer);
    ask(server, "POST /hello HTTP/1.1\r\nHost: x\r\nConnection: close\r\nContent-Length: 3\r\n\r\nabc", &answer);
    assert_non_null(strstr((const char *)answer.data, " 405 "));
    assert_non_null(strstr((const char *)answer.data, "Allow: GET, HEAD"));
    ask(server, "\x16\x03\x01 nothing of ours\r\n\r\n", &answer);
    assert_null(strstr((const char *)answer.data, "hello"));
    buffer_deinit(&answer);
    http_server_stop(server);
}

static void a_taken_port_is_told(void **state)
{
    struct http_server *server = start(0, STATUS_OK);

    (void)state;
    assert_null(start(http_server_port(server), STATUS_ADDRESS_IN_USE));
    http_server_stop(server);
    http_server_stop(NULL);
}

/* The connections never time out, so a stop that waits for them does not return. */
static void a_stop_does_not_wait_for_idle_connections_at_the_limit(void **state)
{
    static const char request[] = "GET /hello HTTP/1.1\r\nHost: x\r\n\r\n";
    const struct http_options options = {
        .host = "127.0.0.1", .connections_max = 2, .handle = handle, .context = (void *)(uintptr_t) "ours"};
    struct sockaddr_in address = {.sin_family = AF_INET, .sin_addr.s_addr = htonl(INADDR_LOOPBACK)};
    struct http_server *server;
    int peers[2];
    char byte;

    (void)state;
    assert_int_equal(http_server_start(&options, &server), STATUS_OK);
    address.sin_port = htons(http_server_port(server));
    for (size_t i = 0; i < ARRAY_COUNT(peers); i++) {
        peers[i] = socket(AF_INET, SOCK_STREAM | SOCK_CLOEXEC, 0);
        assert_int_equal(connect(peers[i], (const struct sockaddr *)&address, sizeof(address)), 0);
        assert_int_equal(send(peers[i], request, strlen(request), MSG_NOSIGNAL), strlen(request));
        assert_int_equal(recv(peers[i], &byte, 1, 0), 1);
    }
    usleep(100000); /* lets the server's thread go to sleep, which is when the stop has to wake it */
    http_server_stop(server);
    close(peers[0]);
    close(peers[1]);
}

static void late_handshakes_are_shed_only_after_a_client_has_timed_out(void **state)
{
    /* Only the second client leaves. Nobody waits after the last. */
    static const bool shed[] = {false, true, true, false};
    struct sockaddr_in address = {.sin_family = AF_INET, .sin_addr.s_addr = htonl(INADDR_LOOPBACK)};
    const int listener = socket(AF_INET, SOCK_STREAM | SOCK_CLOEXEC, 0);
    struct http_slots *slots = http_slots_create(listener, 4);
    socklen_t size = sizeof(address);
    int peers[ARRAY_COUNT(shed)];

    (void)state;
    assert_int_equal(bind(listener, (const struct sockaddr *)&address, size), 0);
    assert_int_equal(listen(listener, 8), 0);
    assert_int_equal(getsockname(listener, (struct sockaddr *)&address, &size), 0);
    for (size_t i = 0; i < ARRAY_COUNT(peers); i++) {
        peers[i] = socket(AF_INET, SOCK_STREAM | SOCK_CLOEXEC, 0);
        assert_int_equal(connect(peers[i], (const struct sockaddr *)&address, size), 0);
        assert_int_equal(send(peers[i], "hello", 5, MSG_NOSIGNAL), 5);
    }
    assert_int_equal(shutdown(peers[1], SHUT_WR), 0);
    usleep(400000); /* longer than the grace */
    for (size_t i = 0; i < ARRAY_COUNT(peers); i++) {
        const int accepted = accept4(listener, NULL, NULL, SOCK_CLOEXEC);
        char hello[8];

        http_slots_shed_if_late(slots, accepted);
        assert_int_equal(recv(accepted, hello, sizeof(hello), 0), shed[i] ? 0 : 5);
        close(accepted);
        close(peers[i]);
    }
    http_slots_destroy(slots);
    close(listener);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(pages_are_answered),
        cmocka_unit_test(an_ipv4_client_of_an_ipv6_socket_has_an_ipv4_address),
        cmocka_unit_test(nothing_can_be_sent),
        cmocka_unit_test(late_handshakes_are_shed_only_after_a_client_has_timed_out),
        cmocka_unit_test(a_taken_port_is_told),
        cmocka_unit_test(a_stop_does_not_wait_for_idle_connections_at_the_limit),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}

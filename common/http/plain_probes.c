/* See plain_probes.h. */
#include "common/http/plain_probes.h"

#include <gnutls/gnutls.h>
#include <string.h>
#include <sys/socket.h>

#define TLS_HANDSHAKE_RECORD 22
#define REQUEST_BYTES_MAX 4096

/* A probe's request fits into one packet, and the response into the empty buffer of the socket. */
static void respond(const struct plain_probe *probe)
{
    char request[REQUEST_BYTES_MAX + 1] = "";
    struct buffer body = {0};
    struct buffer message = {0};
    struct http_response response = {.code = 400, .type = "text/plain; charset=utf-8", .body = &body};

    (void)recv(probe->descriptor, request, REQUEST_BYTES_MAX, 0);
    const bool head = strncmp(request, "HEAD ", strlen("HEAD ")) == 0;
    char *target = head || strncmp(request, "GET ", strlen("GET ")) == 0 ? strchr(request, ' ') + 1 : NULL;

    if (target != NULL) {
        target[strcspn(target, " \r\n")] = '\0';
    }
    if (target == NULL || !probe->options->plain(probe->options->context, target, &response)) {
        buffer_append_format(&body, "this port uses HTTPS; only the health probes also respond to plain HTTP\n");
    }
    buffer_append_format(&message,
                         "HTTP/1.1 %u %s\r\nContent-Type: %s\r\nContent-Length: %zu\r\nCache-Control: no-store\r\n"
                         "Connection: close\r\n\r\n",
                         response.code, response.code == 200 ? "OK" : "Error", response.type, body.size);
    buffer_append(&message, body.data, head ? 0 : body.size);
    (void)send(probe->descriptor, message.data, message.size, MSG_NOSIGNAL);
    buffer_deinit(&message);
    buffer_deinit(&body);
}

static ssize_t read_socket(void *transport, void *data, size_t size)
{
    struct plain_probe *probe = transport;

    if (!probe->encrypted) {
        uint8_t first;
        const ssize_t peeked = recv(probe->descriptor, &first, 1, MSG_PEEK);

        if (peeked <= 0) {
            return peeked;
        }
        if (first != TLS_HANDSHAKE_RECORD) {
            respond(probe);
            /* The handshake now fails, and no alert may follow the response. */
            (void)shutdown(probe->descriptor, SHUT_WR);
            return 0;
        }
        probe->encrypted = true;
    }
    return recv(probe->descriptor, data, size, 0);
}

void plain_probe_watch(struct plain_probe *probe, const struct http_options *options, void *session, int descriptor)
{
    void *reading;
    void *writing;

    *probe = (struct plain_probe){.options = options, .descriptor = descriptor};
    gnutls_transport_get_ptr2(session, &reading, &writing);
    gnutls_transport_set_ptr2(session, probe, writing);
    gnutls_transport_set_pull_function(session, read_socket);
}

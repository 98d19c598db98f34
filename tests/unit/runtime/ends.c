/* Ends that collect what comes and remember the order of their callbacks. */
#include "tests/unit/runtime/ends.h"

#include "common/tls/authority.h"
#include "common/tls/tls.h"

#include <netinet/in.h>
#include <stdio.h>
#include <stdlib.h>
#include <sys/socket.h>
#include <unistd.h>

void end_note(struct end *end, const char *what, const char *detail)
{
    const size_t used = strlen(end->log);

    snprintf(end->log + used, LOG_MAX - used, "%s(%s) ", what, detail);
}

static void message_sent(struct send *send, enum status status)
{
    struct message *message = CONTAINER_OF(send, struct message, send);
    struct end *end = message->end;

    end_note(end, "sent", status_text(status));
    memory_free(message->owned);
    if (message->then != NULL) {
        message->then(end);
    }
    if (message->stop) {
        env_stop(end->world->env);
    }
    memory_free(message);
}

struct message *message_create(struct end *end, size_t part_count)
{
    struct message *message = memory_alloc_zero(1, sizeof(*message));

    message->send = (struct send){.parts = message->parts, .part_count = part_count, .sent = message_sent};
    message->end = end;
    return message;
}

/* Sends a copy of `size` bytes at `data`. */
struct message *end_send(struct end *end, const void *data, size_t size)
{
    struct message *message = message_create(end, 1);

    message->owned = memory_copy(data, size);
    message->parts[0] = (struct send_part){.data = message->owned, .size = size};
    stream_send(end->stream, &message->send);
    return message;
}

static void end_opened(void *context)
{
    struct end *end = context;

    end->open = true;
    end_note(end, "opened", "");
    if (end->stop_when_open) {
        env_stop(end->world->env);
    }
}

static struct space end_space(void *context)
{
    struct end *end = context;
    const size_t left = end->into_size - end->received;

    end->spaces++;
    return (struct space){end->into + end->received, left < end->space_max ? left : end->space_max};
}

static void end_received(void *context, size_t size)
{
    struct end *end = context;

    if (end->echo) {
        end_send(end, end->into + end->received, size);
    }
    end->received += size;
    if (end->close_in_received) {
        stream_close(end->stream);
    }
    if (end->stop_at > 0 && end->received >= end->stop_at) {
        env_stop(end->world->env);
    }
}

static void end_drained(void *context)
{
    ((struct end *)context)->drained++;
}

static void end_closed(void *context, enum status why)
{
    struct end *end = context;

    end_note(end, "closed", status_text(why));
    end->stream = NULL;
    end->open = false;
    if (end->stop_when_closed) {
        env_stop(end->world->env);
    }
}

const struct stream_handler end_handler = {
    .opened = end_opened,
    .space = end_space,
    .received = end_received,
    .drained = end_drained,
    .closed = end_closed,
};

void end_init(struct end *end, struct world *world, size_t size)
{
    *end = (struct end){.world = world, .into = memory_alloc(size), .into_size = size, .space_max = size};
}

void end_deinit(struct end *end)
{
    memory_free(end->into);
}

/* Accepts into the end that `context` shows. */
void accept_end(void *context, struct net_accepted *accepted)
{
    struct end *end = context;

    assert_null(end->stream);
    end->stream = net_adopt(end->world->env->net, accepted, &end_handler, end);
    assert_non_null(end->stream);
    end->open = true;
}

uint8_t *pattern_allocate(size_t size)
{
    uint8_t *data = memory_alloc(size);
    uint32_t value = 12345;

    for (size_t i = 0; i < size; i++) {
        value = value * 1664525 + 1013904223;
        data[i] = (uint8_t)(value >> 24);
    }
    return data;
}

struct file *temporary_file(struct world *world, const uint8_t *data, size_t size)
{
    char path[] = "/tmp/millrace-runtime-XXXXXX";
    const struct bytes part = bytes_of(data, size);
    const int descriptor = mkstemp(path);
    struct file *file;

    assert_true(descriptor >= 0);
    close(descriptor);
    assert_int_equal(disk_open(world->env->disk, path, FILE_WRITE, &file), STATUS_OK);
    assert_int_equal(file_write(file, 0, &part, 1), STATUS_OK);
    assert_int_equal(disk_remove(world->env->disk, path), STATUS_OK);
    return file;
}

void pair_open(struct pair *pair, struct world *world, size_t size)
{
    end_init(&pair->server, world, size);
    end_init(&pair->client, world, size);
    assert_int_equal(net_listen(world->env->net, "127.0.0.1", 0, accept_end, &pair->server, &pair->listener),
                     STATUS_OK);
    listener_tune(pair->listener, &(struct listener_options){.backlog = 10,
                                                             .receive_buffer_bytes = -1,
                                                             .send_buffer_bytes = -1,
                                                             .tls = world->tls});
    pair->client.stream = net_connect_secured(world->env->net, "127.0.0.1", listener_port(pair->listener), world->tls,
                                              &end_handler, &pair->client);
    pair->client.stop_when_open = true;
    world_run(world);
    while (pair->server.stream == NULL) {
        world_run_for(world, NS_PER_MS);
    }
    assert_string_equal(pair->client.log, "opened() ");
    pair->client.log[0] = '\0';
    pair->client.stop_when_open = false;
}

void pair_close(struct pair *pair, struct world *world)
{
    runtime_loop_drain(world->loop);
    assert_null(pair->client.stream);
    assert_null(pair->server.stream);
    end_deinit(&pair->server);
    end_deinit(&pair->client);
}

int raw_connect(uint16_t port)
{
    const struct sockaddr_in address = {
        .sin_family = AF_INET, .sin_port = htons(port), .sin_addr.s_addr = htonl(INADDR_LOOPBACK)};
    const int small = 4096;
    const int descriptor = socket(AF_INET, SOCK_STREAM | SOCK_CLOEXEC, 0);

    assert_true(descriptor >= 0);
    assert_int_equal(setsockopt(descriptor, SOL_SOCKET, SO_RCVBUF, &small, sizeof(small)), 0);
    assert_int_equal(connect(descriptor, (const struct sockaddr *)&address, sizeof(address)), 0);
    return descriptor;
}

int world_open_secured(void **state)
{
    static const char *const hosts[] = {"127.0.0.1", "localhost", NULL};
    const struct certificate_request root = {.name = "root", .until_s = UINT32_MAX};
    const struct certificate_request wish = {.name = "server", .hosts = hosts, .until_s = UINT32_MAX};
    struct tls_settings settings = {.accepts = true, .old_version = true, .new_version = true};
    char problem[TLS_PROBLEM_MAX];
    struct authority_pair authority;
    struct authority_pair pair;
    struct world *world;

    (void)world_open(state);
    world = *state;
    authority_pair_init(&authority);
    authority_pair_init(&pair);
    assert_true(authority_issue(NULL, &root, &authority));
    assert_true(authority_issue(&authority, &wish, &pair));
    settings.authorities.text = (struct string){(const char *)authority.certificate.data, authority.certificate.size};
    settings.certificates.text = (struct string){(const char *)pair.certificate.data, pair.certificate.size};
    settings.key.text = (struct string){(const char *)pair.key.data, pair.key.size};
    assert_int_equal(tls_create(world->env->disk, &settings, &world->tls, problem), STATUS_OK);
    authority_pair_deinit(&authority);
    authority_pair_deinit(&pair);
    return 0;
}

int world_close_secured(void **state)
{
    struct world *world = *state;
    struct tls *tls = world->tls;

    (void)world_close(state);
    tls_destroy(tls);
    return 0;
}

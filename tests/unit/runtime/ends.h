/* Both ends of connections as the tests of streams use them, plain or with TLS. */
#ifndef TESTS_RUNTIME_ENDS_H
#define TESTS_RUNTIME_ENDS_H

#include "tests/unit/runtime/world.h"

#define LOG_MAX 512

/* One end of a connection as the tests use it: collects what comes, remembers the order of its callbacks. */
struct end {
    struct world *world;
    struct stream *stream;
    uint8_t *into;
    size_t into_size;    /* room in all */
    size_t space_max;    /* of one space; 0: no room */
    size_t received;
    size_t stop_at;      /* env_stop when so much was received; 0: never */
    bool echo;
    bool open;
    bool stop_when_open;
    bool stop_when_closed;
    bool close_in_received;
    unsigned spaces;     /* times `space` was asked */
    unsigned drained;
    char log[LOG_MAX];   /* "opened ", "sent(status) ", "closed(status) " */
};

struct message {
    struct send send;
    struct send_part parts[4];
    struct end *end;
    uint8_t *owned;
    bool stop;
    void (*then)(struct end *end);
};

/* A server end and a client end, connected; with TLS if the world has it. */
struct pair {
    struct listener *listener;
    struct end server;
    struct end client;
};

/* Collects and notes; its context is a struct end. */
extern const struct stream_handler end_handler;

/* A world with TLS: an authority of its own and a certificate for 127.0.0.1 and localhost. */
int world_open_secured(void **state);
int world_close_secured(void **state);

void end_note(struct end *end, const char *what, const char *detail);
struct message *message_create(struct end *end, size_t part_count);
/* Sends a copy of `size` bytes at `data`. */
struct message *end_send(struct end *end, const void *data, size_t size);
void end_init(struct end *end, struct world *world, size_t size);
void end_deinit(struct end *end);
/* Accepts into the end that `context` shows. */
void accept_end(void *context, struct net_accepted *accepted);
uint8_t *pattern_allocate(size_t size);
/* An open file without a name that holds `data`. The caller releases it. */
struct file *temporary_file(struct world *world, const uint8_t *data, size_t size);
void pair_open(struct pair *pair, struct world *world, size_t size);
void pair_close(struct pair *pair, struct world *world);
/* A connected raw socket with a small receive buffer. */
int raw_connect(uint16_t port);

#endif

/* The clients by which one loop reaches the source clusters of links. A source's link file is read on a worker when the
 * source is acquired, and again every few seconds while it has users. A source without users has no timer and no
 * connection. The clients send only the identity in the link file: never the node's, and no Envelope.
 *
 *     new contents      both clients restart (kafka_client_restart), and `generation` grows
 *     invalid contents  the previous ones stay in use, and `problem` says what is wrong
 *     no file           both clients disconnect, and `ready` is false */
#ifndef MIRROR_SOURCE_H
#define MIRROR_SOURCE_H

#include "common/client/client.h"
#include "common/config/config_definition.h"

struct link_file;
struct mirror_source;

/* What the pointers refer to must outlive the set. */
struct mirror_sources_options {
    struct env *env;
    const char *directory;      /* mirror.links.dir */
    char *const *environment;   /* the variables for placeholders in link files; may be NULL */
    const uint8_t *secret;      /* SASL_SECRET_SIZE random bytes of the node */
    uint32_t response_size_max; /* bytes */
    /* Optional. `read`, `ready`, `generation` or `problem` has changed. Not called inside a function of this header. */
    void (*changed)(void *context, struct mirror_source *source);
    void *context;
};

struct mirror_sources {
    struct mirror_sources_options options;
    struct list sources;
    bool stopped;
};

struct mirror_source {
    struct string name;  /* of the link */
    bool read;           /* the file has been read, or that has failed, since the source was acquired */
    bool ready;          /* the clients may be used */
    uint32_t generation; /* when it grows, the clients may reach another cluster: compare its id again */
    struct config_problem problem; /* with the file; "": none. It quotes no address and no secret. */
    struct kafka_client client;
    /* Has connections of its own, for requests that wait, so that these do not delay the others. Its servers are those
     * of mirror_source_fetch_server. */
    struct kafka_client fetch_client;
    /* Private. */
    struct list link;
    struct mirror_sources *set;
    uint32_t users;
    struct env_timer timer;
    struct env_job job;
    bool reading;
    struct link_file *file;
    struct link_file **retired;
    size_t retired_count;
    struct link_file *next_file; /* these three belong to the job */
    enum status next_status;
    struct config_problem next_problem;
};

void mirror_sources_init(struct mirror_sources *set, const struct mirror_sources_options *options);
/* Closes all connections for good. No call or query may be running; sources may still be released. */
void mirror_sources_stop(struct mirror_sources *set);
/* After the stop: true when no job and no connection is left. */
bool mirror_sources_idle(const struct mirror_sources *set);
/* Frees all sources, whether released or not. When the loop has ended. */
void mirror_sources_deinit(struct mirror_sources *set);

/* The source of the link `name`, which is copied; never NULL. Its users share it. */
struct mirror_source *mirror_source_acquire(struct mirror_sources *set, struct string name);
/* The caller's calls and queries must have ended or been cancelled. */
void mirror_source_release(struct mirror_source *source);
/* Reads the file now instead of in a few seconds. `read` is false until that is done. */
void mirror_source_refresh(struct mirror_source *source);
/* The server of `fetch_client` at the address of `server`, which is one of `client`. */
struct kafka_server *mirror_source_fetch_server(struct mirror_source *source, const struct kafka_server *server);

#endif

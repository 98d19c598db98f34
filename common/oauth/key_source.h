/* Keeps the key set of a token issuer up to date, from a file or an HTTP URL. The set is loaded on a worker:
 * periodically, with back-off after a failure, and on request. A key set replaces the previous one even if it has
 * no usable key. If none can be loaded, the previous one stays in use for a limited time.
 *
 * A source belongs to the loop that starts it. Only key_source_keys and key_source_await may be called elsewhere. */
#ifndef OAUTH_KEY_SOURCE_H
#define OAUTH_KEY_SOURCE_H

#include "common/env/download.h"
#include "common/env/env.h"
#include "common/oauth/jwks.h"

/* A requested load begins no sooner than this after the previous load began, because anybody can send a token with an
 * unknown key id. It is also the time limit of a download. */
#define KEY_SOURCE_INTERVAL_NS (5 * NS_PER_SECOND)
#define KEY_SOURCE_WAITERS_MAX 256

/* The strings are borrowed for the life of the source. */
struct key_source_options {
    struct string listener;  /* for the log */
    const char *path;        /* of the file; NULL: `url` applies */
    const char *url;
    const char *authorities; /* as in struct download */
    const char *token_path;  /* of the file with a bearer token for `url`, read for each download; NULL: none */
    uint64_t refresh_ns;
    uint64_t backoff_ns;     /* after a failure; doubles with each further one */
    uint64_t backoff_max_ns;
    uint64_t outage_max_ns;  /* how long after the first of consecutive failures the keys stay in use */
};

struct key_source;

/* Embedded in its owner, which must live until `done` has been called. */
struct key_waiter {
    struct env_message message;
    struct key_source *source;
    struct env *env;
    void (*done)(struct key_waiter *waiter);
};

/* Whether the file has a usable key set; if not, `problem` says why. Blocks. */
bool key_source_check_file(struct disk *disk, const char *path, char problem[DOWNLOAD_PROBLEM_MAX]);

struct key_source *key_source_create(const struct key_source_options *options);
/* Reads a file at once, which blocks, and returns false with `problem` set if it is unusable. Begins to download a URL
 * in the background. `download` may be NULL for a file. */
MUST_USE bool key_source_start(struct key_source *source, struct env *env, download_function download,
                               char problem[DOWNLOAD_PROBLEM_MAX]);
/* Requests a load. */
void key_source_reload(struct key_source *source);
/* Cancels a download, releases the waiters and loads no more. */
void key_source_stop(struct key_source *source);
/* Call after the loop has been drained. */
void key_source_destroy(struct key_source *source);

/* How the last loads went. */
struct key_source_status {
    uint32_t failures; /* consecutive loads that brought no key set, or a faulty one */
    bool has_keys;     /* some token can be verified */
    int64_t left_ms;   /* until the keys are dropped unless a load succeeds; -1: they are not about to be */
    const char *why;   /* of the last failure; valid until the loop's next callback */
};

struct key_source_status key_source_status(const struct key_source *source);

/* A new reference to the current keys; NULL before the first load and after a long outage. On any thread. */
MUST_USE struct jwks *key_source_keys(struct key_source *source);
/* Requests a load from any loop, `env`, and calls `done` on that loop when the load has succeeded or failed: within
 * about twice KEY_SOURCE_INTERVAL_NS. False, and no call, if KEY_SOURCE_WAITERS_MAX are waiting already. */
MUST_USE bool key_source_await(struct key_source *source, struct env *env, struct key_waiter *waiter,
                               void (*done)(struct key_waiter *waiter));

#endif

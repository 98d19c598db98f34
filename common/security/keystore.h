/* The TLS keys and certificates of a server, for each of its TLS listeners and for its connections to the controllers.
 * The files are read at start-up, and checked for changes every 10 seconds and on request. New contents apply to new
 * connections. Invalid contents are logged, and the previous ones stay in use. */
#ifndef SECURITY_KEYSTORE_H
#define SECURITY_KEYSTORE_H

#include "common/base/list.h"
#include "common/config/config.h"
#include "common/env/env.h"
#include "common/tls/tls.h"

/* A server warns of a certificate that expires within this time. */
#define KEYSTORE_EXPIRES_SOON_MS (INT64_C(7) * 86400000)

struct keystore;

/* Call on the loop of `env` or before that runs; blocks while it reads the files. Borrows `config`. On failure returns
 * STATUS_INVALID or the status of the failed read, and sets `problem`. */
MUST_USE enum status keystore_create(struct env *env, const struct config *config, struct keystore **keystore,
                                     struct config_problem *problem);
/* Stops reloading. A reload in flight still finishes. */
void keystore_stop(struct keystore *keystore);
/* Call after the loop has been drained and all connections are closed. NULL is allowed. */
void keystore_destroy(struct keystore *keystore);
/* Starts reloading all files on a worker. Call on the keystore's loop. */
void keystore_reload(struct keystore *keystore);

struct keystore_waiter {
    struct list link;
    void (*done)(struct keystore_waiter *waiter);
};

/* keystore_reload, and then `done` on the same loop: after a reload that began after this call, or without one if the
 * keystore is empty or stops. It may be called before this returns. Borrows the waiter until then. */
void keystore_reload_and_notify(struct keystore *keystore, struct keystore_waiter *waiter);
/* Why the last reload has refused this listener's files; NULL: it has not. Call on the keystore's loop, in `done`. */
const char *keystore_problem(const struct keystore *keystore, struct string name);
/* A message for `millrace status`, allocated from `arena`, about the first listener whose files the last finished
 * reload has refused; NULL: there is none. Call on the keystore's loop, at any time. */
const char *keystore_refusal(const struct keystore *keystore, struct arena *arena);
/* When the first of the certificates expires, by the wall clock, and in *listener whose it is. INT64_MAX: never. */
int64_t keystore_first_expiry_ms(const struct keystore *keystore, struct string *listener);

/* The TLS context for incoming and outgoing connections of this listener; NULL: plaintext. Borrowed; may be called on
 * any loop. */
struct tls *keystore_of_listener(const struct keystore *keystore, struct string name);
/* The TLS context for connections to the controllers; NULL: plaintext. Borrowed; may be called on any loop. */
struct tls *keystore_of_controllers(const struct keystore *keystore);

#endif

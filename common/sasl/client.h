/* The client side of a SASL exchange: builds the client's messages and verifies the server's. Hashing a password is
 * slow and obtaining a bearer token may block, so the steps belong on a worker. */
#ifndef SASL_CLIENT_H
#define SASL_CLIENT_H

#include "common/sasl/scram.h"

/* A server that demands more SCRAM iterations is rejected. */
#define SASL_CLIENT_ITERATIONS_MAX 1000000

/* The salted password of an identity's last SCRAM exchange (RFC 5802, section 5.1). A node opens connections from each
 * loop to each other node, and all of those name the same salt. All zero: it is empty. */
struct sasl_key_cache {
    _Atomic bool busy; /* a thread uses the other fields; others do without the cache meanwhile */
    int32_t iterations;
    struct scram_key source; /* the HMAC of the salt under the password */
    struct scram_key salted;
};

/* The credentials with which a process authenticates to servers. */
struct sasl_identity {
    enum sasl_mechanism mechanism;
    struct string name;
    struct string password;
    const uint8_t *secret; /* SASL_SECRET_SIZE random bytes of this process, for nonces */
    /* OAUTHBEARER only, instead of name and password: returns the current token, which may live in `arena`, or null if
     * there is none. Called on a worker for each authentication, so that a renewed token is used. */
    struct string (*bearer_token)(const struct sasl_identity *identity, struct arena *arena);
    bool delegated; /* SCRAM only: name and password are the id and the HMAC of a delegation token */
    struct sasl_key_cache *cache; /* borrowed; may be NULL */
    struct string alternate;      /* of a member: a password that it accepts too, but never presents; empty: none */
};

struct sasl_client {
    const struct sasl_identity *identity; /* borrowed */
    enum sasl_mechanism mechanism;
    struct arena arena; /* holds everything that the exchange keeps */
    int sent;           /* steps taken so far */
    struct string nonce;
    struct string first_bare;
    struct scram_key signature; /* the signature that the server must present */
};

/* `number` seeds the nonce and must never be reused. */
void sasl_client_init(struct sasl_client *client, const struct sasl_identity *identity, const uint64_t number[2]);
void sasl_client_deinit(struct sasl_client *client);
/* Takes the server's last message (empty in the first step) and sets `*message` to the next one to send, which lives as
 * long as `client`, or to null when the exchange is complete. STATUS_INVALID: the server's message is malformed, or the
 * server failed to prove that it has the user's credential. STATUS_NOT_FOUND: there is no bearer token. */
MUST_USE enum status sasl_client_step(struct sasl_client *client, struct bytes answer, struct bytes *message);

#endif

/* The server side of one PLAIN or SCRAM exchange, which ends with an authenticated user name or a refusal.
 *
 * Free of I/O, but hashing passwords is slow, so the steps belong on a worker. An unknown user gets the same messages
 * and costs the same work as a wrong password, so that user names cannot be probed. */
#ifndef SASL_SERVER_H
#define SASL_SERVER_H

#include "common/sasl/jaas.h"
#include "common/sasl/scram.h"

/* Longer messages are refused. */
#define SASL_MESSAGE_MAX 8192

/* The user as which cluster members authenticate to each other. They must connect before the metadata has any users, so
 * this password is in their configuration. */
struct sasl_member {
    struct string name;
    struct string password;
    struct string alternate; /* accepted too, so that servers can change the password one by one; empty: none */
    struct scram_credential credentials[SASL_MECHANISMS]; /* by SCRAM mechanism; unused for PLAIN */
    struct scram_credential alternates[SASL_MECHANISMS];  /* with the same salts, so one challenge serves both */
    struct scram_key salt;
};

/* The users that may authenticate. Must not change during a step. */
struct sasl_users {
    /* Looks up a user's stored credential. Returns false if the user has none for this SCRAM mechanism. The salt lives
     * as long as `context`. */
    bool (*find)(const void *context, enum sasl_mechanism mechanism, struct string name,
                 struct scram_credential *credential);
    const void *context;
    const struct jaas *plain;         /* further users, for PLAIN only; NULL: none */
    const struct sasl_member *member; /* takes precedence over stored users; NULL: none */
    const uint8_t *secret;            /* SASL_SECRET_SIZE bytes, constant for the process */
    /* SASL_SECRET_SIZE bytes from which the salts of unknown users and of tokens are derived. All servers must use the
     * same, as they do for real users. NULL: `secret` stands in. */
    const uint8_t *salt_secret;
    struct string token_key; /* delegation.token.secret.key; empty: tokens are refused */
    /* The name of the token's owner, which lives as long as `context`; null if there is no such token. Needed with a
     * `token_key`. Whether the token has expired is for the caller of sasl_server_step to check. */
    struct string (*find_token_owner)(const void *context, struct string id);
};

enum sasl_result { SASL_CONTINUE, SASL_DONE, SASL_REFUSED };

/* What a client has authenticated with. */
enum sasl_basis { SASL_BY_CONFIGURATION, SASL_BY_CREDENTIAL, SASL_BY_TOKEN };

struct sasl_server {
    enum sasl_mechanism mechanism;
    struct arena arena; /* holds everything that the exchange keeps */
    uint64_t number[2]; /* makes the nonce unique */
    bool challenged;    /* SCRAM: the challenge has been sent */
    struct scram_first first;
    struct string challenge;
    struct string nonce;
    struct scram_credential credential;
    bool known;         /* the user exists; otherwise `credential` is a decoy */
    struct string user; /* set with SASL_DONE, to the owner in the case of a token; lives in the arena */
    enum sasl_basis basis;                /* with SASL_DONE; a token's id is `first.name` */
    enum sasl_mechanism stored_mechanism; /* with SASL_BY_CREDENTIAL: that of `credential` */
    const char *why;    /* with SASL_REFUSED: Kafka's error message for the client, or NULL */
};

/* Derives the credentials of `member`, whose name and password must be set, with the salts that an unknown user of its
 * name would get from `secret`. Takes milliseconds. Afterwards `member` points into itself and must not be moved. */
void sasl_member_prepare(struct sasl_member *member, const uint8_t secret[SASL_SECRET_SIZE]);

/* `number` seeds the nonce and must never be reused. A counter and a random number are enough: the secret makes the
 * nonce unpredictable. */
void sasl_server_init(struct sasl_server *server, enum sasl_mechanism mechanism, const uint64_t number[2]);
void sasl_server_deinit(struct sasl_server *server);
/* Whether the next step derives keys from a password, which takes milliseconds instead of microseconds. */
bool sasl_server_will_hash(const struct sasl_server *server);
/* Processes the client's next message. Unless the result is SASL_REFUSED, `*answer` is the message to send back; it
 * lives as long as `server`. */
enum sasl_result sasl_server_step(struct sasl_server *server, const struct sasl_users *users, struct bytes message,
                                  struct bytes *answer);

#endif

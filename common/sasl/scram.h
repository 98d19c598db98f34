/* SCRAM (RFC 5802, RFC 7677) as Kafka implements it: key derivation and the four messages of an exchange.
 *
 *     client   n,,n=alice,r=CLIENT                       the user name and a nonce
 *     server   r=CLIENTSERVER,s=SALT,i=4096              the salt and the iteration count
 *     client   c=biws,r=CLIENTSERVER,p=PROOF             proves that the client knows the password
 *     server   v=SIGNATURE                               proves that the server has the credential
 *
 * Names and passwords are raw bytes: neither side applies SASLprep. The parsers accept untrusted input; their results
 * point into the message or the arena. */
#ifndef SASL_SCRAM_H
#define SASL_SCRAM_H

#include "common/base/arena.h"
#include "common/base/status.h"
#include "common/sasl/mechanism.h"

#define SCRAM_KEY_MAX 64
/* Size in bytes of the random secret that a process draws once, to derive unpredictable nonces and salts. */
#define SASL_SECRET_SIZE 32
/* Kafka's limits. Deriving a key costs about a microsecond for each iteration. */
#define SCRAM_ITERATIONS_MIN 4096
#define SCRAM_ITERATIONS_MAX 16384
#define SCRAM_SALT_MAX 256
#define SCRAM_NAME_MAX 1024

struct scram_key {
    uint8_t data[SCRAM_KEY_MAX];
};

/* Derives a nonce that is unique to this secret and number. It lives in `arena`. */
struct string scram_make_nonce(const uint8_t secret[SASL_SECRET_SIZE], const uint64_t number[2], struct arena *arena);

/* What a server stores instead of the password. */
struct scram_credential {
    struct bytes salt;
    int32_t iterations;
    struct scram_key stored_key; /* verifies the client's proof */
    struct scram_key server_key; /* makes the server's signature */
};

/* Derives the salted password. Takes milliseconds, so it belongs on a worker. In all functions of this header,
 * `mechanism` must be a SCRAM mechanism. */
void scram_salt_password(enum sasl_mechanism mechanism, struct bytes password, struct bytes salt, int32_t iterations,
                         struct scram_key *salted);
/* Sets the credential's stored key and server key from the salted password. */
void scram_make_keys(enum sasl_mechanism mechanism, const struct scram_key *salted,
                     struct scram_credential *credential);
/* HMAC of the mechanism's hash. */
void scram_hmac(enum sasl_mechanism mechanism, struct bytes key, struct bytes text, struct scram_key *out);
/* Compares in constant time. */
bool scram_equal(const void *a, const void *b, size_t size);
/* Overwrites a secret. */
void scram_cleanse(void *secret, size_t size);

/* The client's first message. */
struct scram_first {
    struct string header;        /* "n,,"; the client repeats it in its final message */
    struct string bare;          /* the message without the header */
    struct string authorization; /* the authorization id; null: the user itself */
    struct string name;
    struct string nonce;
    struct string extensions; /* what follows the nonce; null if nothing */
    bool token;               /* one of them is tokenauth=true: `name` is the id of a delegation token */
};

/* The server's first message. */
struct scram_challenge {
    struct string nonce;
    struct bytes salt;
    int32_t iterations;
};

/* The client's final message. */
struct scram_final {
    struct string binding; /* still in base64 */
    struct string nonce;
    struct string without_proof;
    struct bytes proof;
};

MUST_USE enum status scram_read_first(struct string message, struct arena *arena, struct scram_first *first);
MUST_USE enum status scram_read_challenge(struct string message, struct arena *arena,
                                          struct scram_challenge *challenge);
MUST_USE enum status scram_read_final(struct string message, struct arena *arena, struct scram_final *final);

/* Escapes ',' and '=' in a user name for use in a message. */
struct string scram_escape(struct string name, struct arena *arena);
struct string scram_write_challenge(const struct scram_challenge *challenge, struct arena *arena);
/* The text that both sides sign (AuthMessage in RFC 5802). */
struct string scram_signed_text(struct string first_bare, struct string challenge, struct string final_without_proof,
                                struct arena *arena);
/* Computes the client's proof from the salted password. */
void scram_prove(enum sasl_mechanism mechanism, const struct scram_key *salted, struct string signed_text,
                 struct scram_key *proof);
/* Whether the proof shows that the client knows the password. */
bool scram_check(enum sasl_mechanism mechanism, const struct scram_credential *credential, struct string signed_text,
                 struct bytes proof);
/* The result lives in `arena`. */
struct string scram_base64(struct bytes bytes, struct arena *arena);
/* Formats an attribute: its letter, '=' and the bytes in base64. */
struct string scram_write_bytes(char attribute, struct bytes bytes, struct arena *arena);

#endif

/* The TLS credentials of one listener or client: key, certificate, trusted CAs, and allowed versions and suites.
 *
 * tls_reload reads the files again. New connections then use the new credentials, and existing ones keep the old.
 * Sessions may be created on any thread during a reload. */
#ifndef TLS_TLS_H
#define TLS_TLS_H

#include "common/base/attributes.h"
#include "common/base/bytes.h"
#include "common/base/status.h"

#include <stdbool.h>
#include <stdint.h>

struct disk;
struct tls;

#define TLS_PROBLEM_MAX 512

/* A file (PEM, PKCS12 or JKS, recognized by its contents), or PEM text if `path` is NULL; neither: none. */
struct tls_source {
    const char *path;
    struct string text; /* line breaks may be blanks */
    const char *name;   /* of the setting, for problems */
    const char *password; /* of a PKCS12 or JKS store; NULL: none */
};

enum tls_client_auth { TLS_CLIENT_AUTH_NONE, TLS_CLIENT_AUTH_REQUESTED, TLS_CLIENT_AUTH_REQUIRED };

/* Texts are borrowed for the life of the credentials. */
struct tls_settings {
    struct tls_source certificates; /* our own, then those that link it to an authority */
    struct tls_source key;          /* may be the same file */
    const char *key_password;       /* NULL: the key is not encrypted, or has its store's password */
    struct tls_source authorities;  /* none: those that the system trusts */
    enum tls_client_auth client_auth;
    bool accepts;                   /* for a listener: key and certificate are needed */
    bool any_host;                  /* servers' certificates may be for another host */
    bool old_version;               /* TLS 1.2 is allowed */
    bool new_version;               /* TLS 1.3 is */
    bool no_kernel;                 /* never let the kernel encrypt */
    /* All suites that may be negotiated, by the standard's names or OpenSSL's, each zero-terminated. A version of TLS
     * without a suite here is not spoken. None: OpenSSL's choice. */
    const struct string *ciphers;
    size_t cipher_count;
};

/* Blocks. Unless OK, `problem` names the setting, the file and the cause. */
MUST_USE enum status tls_create(struct disk *disk, const struct tls_settings *settings, struct tls **tls,
                                char problem[TLS_PROBLEM_MAX]);
/* When no session is being made any more; those that exist live on. NULL is allowed. */
void tls_destroy(struct tls *tls);
/* Reads the files again; what is wrong with them leaves the old credentials at work. Blocks: for a worker, one at a
 * time. `*changed`: there are new ones. */
MUST_USE enum status tls_reload(struct tls *tls, struct disk *disk, bool *changed, char problem[TLS_PROBLEM_MAX]);
/* When the first of our own certificates ends, in milliseconds since 1970; INT64_MAX: there is none. */
int64_t tls_expires_ms(struct tls *tls);
/* Whether `subject` is what tls_session_peer gives for our current certificate. On any thread. */
bool tls_is_own_subject(struct tls *tls, struct string subject);
/* Whether our current certificate's key usage rules out client authentication. False if there is none. */
bool tls_is_for_servers_only(struct tls *tls);

#endif

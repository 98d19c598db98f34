/* See certificates.h. */
#include "storage-node/registry/http/certificates.h"

#include "common/audit/audit_log.h"
#include "common/base/hash.h"
#include "common/base/memory.h"
#include "common/config/server_config.h"
#include "common/config/tls_config.h"
#include "common/sasl/membership.h"
#include "common/security/credentials.h"
#include "common/security/keystore.h"
#include "common/tls/identity.h"
#include "common/tls/principal_rules.h"
#include "common/trace/trace.h"

#include <stdatomic.h>

#define CERTIFICATE_MECHANISM "HTTP certificate"
#define AUDITED_LOGINS 256

struct certificate_verifier {
    struct tls *tls;
    const struct principal_rules *mapping; /* NULL: the subject is the name */
};

struct certificate_logins {
    struct certificate_verifier *verifiers;
    size_t count;
    struct audit_log *audit;
    _Atomic uint64_t audited[AUDITED_LOGINS]; /* hashes of a name and its address; a collision adds an entry */
};

struct certificate_logins *certificate_logins_create(const struct monitor_server *server)
{
    struct certificate_logins *logins = memory_alloc_zero(1, sizeof(*logins));
    struct arena arena;
    size_t count;

    arena_init(&arena, SIZE_MAX / 2);
    const struct config_listener *listeners = server_config_listeners(server->config, &arena, &count);

    logins->audit = server->audit;
    logins->verifiers = memory_alloc_zero(count, sizeof(*logins->verifiers));
    for (size_t i = 0; i < count; i++) {
        if (listeners[i].protocol == SECURITY_SSL &&
            tls_config_client_auth(server->config, &listeners[i]) != TLS_CLIENT_AUTH_NONE) {
            logins->verifiers[logins->count++] =
                (struct certificate_verifier){keystore_of_listener(server->keystore, listeners[i].name),
                                              credentials_members(server->credentials)[i].mapping};
        }
    }
    arena_deinit(&arena);
    if (logins->count == 0) {
        certificate_logins_destroy(logins);
        return NULL;
    }
    return logins;
}

void certificate_logins_destroy(struct certificate_logins *logins)
{
    if (logins != NULL) {
        memory_free(logins->verifiers);
        memory_free(logins);
    }
}

/* Returns why the listener refuses the chain, or NULL with the owner's name in `name`. */
static const char *verifier_name(const struct certificate_verifier *verifier, const struct bytes *chain, size_t count,
                                 struct buffer *name)
{
    const char *why;
    char *subject = tls_verify_client(verifier->tls, chain, count, &why);

    if (subject != NULL && verifier->mapping != NULL) {
        why = principal_rules_apply(verifier->mapping, string_of(subject), name);
    } else if (subject != NULL) {
        why = NULL;
        buffer_clear(name);
        buffer_append(name, subject, strlen(subject));
    }
    memory_free(subject);
    return why;
}

struct string certificate_logins_check(struct certificate_logins *logins, const struct http_request *request,
                                       struct arena *arena, const char **why)
{
    struct audit_authentication login = {.actor = {.address = string_of(request->address)},
                                         .mechanism = CERTIFICATE_MECHANISM};
    struct bytes chain[HTTP_CERTIFICATES_MAX];
    const size_t count = logins != NULL ? http_request_certificates(request, chain) : 0;
    struct string user = STRING_NULL;
    struct buffer name;

    *why = NULL;
    if (count == 0) {
        return user;
    }
    buffer_init(&name);
    for (size_t i = 0; i < logins->count && user.data == NULL; i++) {
        *why = verifier_name(&logins->verifiers[i], chain, count, &name);
        if (*why == NULL) {
            user = arena_copy_string(arena, (struct string){(const char *)name.data, name.size});
        }
    }
    buffer_deinit(&name);
    if (user.data == NULL) {
        trace_info("login_failed", T_TEXT("peer", request->address), T_TEXT("mechanism", CERTIFICATE_MECHANISM));
        login.failure = "invalid credentials";
        audit_log_authentication(logins->audit, &login);
        return user;
    }
    const uint64_t hash = hash_keyed(user.data, user.size) + hash_keyed(request->address, strlen(request->address));

    if (atomic_exchange(&logins->audited[hash % AUDITED_LOGINS], hash) != hash) {
        login.actor.principal = arena_format(arena, PRINCIPAL_PREFIX "%.*s", STRING_ARGS(user));
        audit_log_authentication(logins->audit, &login);
    }
    return user;
}

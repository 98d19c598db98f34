/* See certificates.h. */
#include "storage-node/registry/http/certificates.h"

#include "common/audit/audit_log.h"
#include "common/base/assert.h"
#include "common/base/hash.h"
#include "common/base/memory.h"
#include "common/config/tls_config.h"
#include "common/sasl/membership.h"
#include "common/security/keystore.h"
#include "common/tls/identity.h"
#include "common/tls/principal_rules.h"
#include "common/trace/trace.h"

#include <stdatomic.h>

#define CERTIFICATE_MECHANISM "HTTP certificate"
#define AUDITED_LOGINS 256

struct certificate_logins {
    struct tls *tls;
    struct principal_rules *mapping; /* NULL: the subject is the name */
    struct audit_log *audit;
    _Atomic uint64_t audited[AUDITED_LOGINS]; /* hashes of a name and its address; a collision adds an entry */
};

struct certificate_logins *certificate_logins_create(const struct monitor_server *server)
{
    struct arena arena;

    arena_init(&arena, SIZE_MAX / 2);
    const struct config_listener *listener = tls_config_registry_logins(server->config, &arena);
    struct certificate_logins *logins = listener != NULL ? memory_alloc_zero(1, sizeof(*logins)) : NULL;

    if (logins != NULL) {
        logins->tls = keystore_of_listener(server->keystore, listener->name);
        logins->mapping = tls_config_principal_rules(server->config, listener);
        logins->audit = server->audit;
        ASSERT(logins->tls != NULL);
    }
    arena_deinit(&arena);
    return logins;
}

void certificate_logins_destroy(struct certificate_logins *logins)
{
    if (logins != NULL) {
        principal_rules_destroy(logins->mapping);
        memory_free(logins);
    }
}

/* Returns why the chain is refused, or NULL with the owner's name in `name`, which must be empty. */
static const char *name_of_chain(const struct certificate_logins *logins, const struct bytes *chain, size_t count,
                                 struct buffer *name)
{
    const char *why;
    char *subject = tls_verify_client(logins->tls, chain, count, &why);

    if (subject != NULL && logins->mapping != NULL) {
        why = principal_rules_apply(logins->mapping, string_of(subject), name);
    } else if (subject != NULL) {
        why = NULL;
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
    *why = name_of_chain(logins, chain, count, &name);
    if (*why == NULL) {
        user = arena_copy_string(arena, (struct string){(const char *)name.data, name.size});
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

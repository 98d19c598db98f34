/* See listener_problems.h. */
#include "common/rpc/server/apis/listener_problems.h"

#include "common/oauth/key_source.h"
#include "common/rpc/problems.h"
#include "common/rpc/server/quota/connection_limiter.h"
#include "common/security/credentials.h"
#include "common/security/keystore.h"

#include <inttypes.h>

/* One failed download is routine, and its retry follows at once. */
#define KEY_SET_FAILURES_MIN 2
#define CONNECTIONS_NEAR_PERCENT 80

void problems_add_certificates(struct problems *problems, const struct keystore *keystore, int64_t now_ms)
{
    const char *refusal = keystore_refusal(keystore, problems->arena);
    struct string listener = STRING_NULL;
    const int64_t expiry_ms = keystore_first_expiry_ms(keystore, &listener);

    if (refusal != NULL) {
        problems_add(problems, PROBLEM_CERTIFICATE_REFUSED, "%s", refusal);
    }
    if (expiry_ms <= now_ms) {
        problems_add(problems, PROBLEM_CERTIFICATE_EXPIRED,
                     "the certificate of listener %.*s has expired, so new connections fail: replace its file",
                     STRING_ARGS(listener));
    } else if (expiry_ms - now_ms < KEYSTORE_EXPIRES_SOON_MS) {
        problems_add(problems, PROBLEM_CERTIFICATE_EXPIRING,
                     "the certificate of listener %.*s expires within %" PRId64 " h: replace its file",
                     STRING_ARGS(listener), (expiry_ms - now_ms) / 3600000 + 1);
    }
}

void problems_add_key_set(struct problems *problems, const struct key_source *source, struct string listener)
{
    static const char remedy[] = "check sasl.oauthbearer.jwks.endpoint.url and the issuer";
    const struct key_source_status status = key_source_status(source);

    if (status.failures > 0 && !status.has_keys) {
        problems_add(problems, PROBLEM_KEY_SET_MISSING,
                     "listener %.*s refuses all OAuth tokens, because it has no key set (%s): %s",
                     STRING_ARGS(listener), status.why, remedy);
    } else if (status.failures >= KEY_SET_FAILURES_MIN && status.left_ms >= 0) {
        problems_add(problems, PROBLEM_KEY_SET_STALE,
                     "the key set of listener %.*s cannot be loaded (%s), and OAuth tokens will be refused within "
                     "%" PRId64 " h or after a restart: %s",
                     STRING_ARGS(listener), status.why, status.left_ms / 3600000 + 1, remedy);
    } else if (status.failures >= KEY_SET_FAILURES_MIN) {
        problems_add(problems, PROBLEM_KEY_SET_STALE, "only a part of the key set of listener %.*s is used (%s): %s",
                     STRING_ARGS(listener), status.why, remedy);
    }
}

void problems_add_key_sets(struct problems *problems, const struct credentials *credentials)
{
    const struct key_source *source;
    struct string listener;

    for (size_t i = 0; (source = credentials_key_source(credentials, i, &listener)) != NULL; i++) {
        problems_add_key_set(problems, source, listener);
    }
}

/* At the limit, too, this is only a notice: the user or address with the most connections gives way to the others. */
void problems_add_connections(struct problems *problems, const struct rpc_gate *gate)
{
    const uint64_t open = gate->places - gate->reserved;

    if (open * 100 >= (uint64_t)gate->places_max * CONNECTIONS_NEAR_PERCENT) {
        problems_add(problems, PROBLEM_CONNECTIONS_NEAR_LIMIT,
                     "%s of the %" PRIu32 " connections that %s allows are open: raise that limit, or find the "
                     "clients with many: millrace client ls",
                     open >= gate->places_max ? "all" : "most", gate->places_max, gate->places_limit);
    }
}

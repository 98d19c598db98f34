/* Checks the OAuth tokens that callers of an HTTP API present, by the rules of SASL/OAUTHBEARER. Thread-safe. */
#ifndef HTTP_BEARER_LOGINS_H
#define HTTP_BEARER_LOGINS_H

#include "common/env/env.h"
#include "common/http/http.h"
#include "common/oauth/bearer.h"

/* Follows the server's name. */
#define BEARER_KEY_MISSING                                                                                             \
    "has not loaded the key that signed the token. Try again; if that does not help, look for jwks_load_failed in "    \
    "its log."

struct audit_log;
struct bearer_logins;
struct image;

/* Borrows all. `env` is the loop of the rules' key source. `audit` may be NULL. */
struct bearer_logins *bearer_logins_create(const struct bearer_rules *rules, struct env *env, struct audit_log *audit);
/* After the last request, and after the loop has been drained. NULL is allowed. */
void bearer_logins_destroy(struct bearer_logins *logins);

/* The request's token, or null. Where tokens are not accepted (NULL), the header may be a proxy's and is ignored. */
struct string bearer_logins_token(const struct bearer_logins *logins, const struct http_request *request);
/* The subject, groups (in `arena`) and expiry; `why` is set if it is refused. A token with an unknown key blocks
 * until the key set has been loaded again, for about 10 seconds at most; `unknown_key` stays set only if that has not
 * happened. A login is audited if it begins a session, or if the token is new from this address. */
struct jwt_verdict bearer_logins_check(struct bearer_logins *logins, const struct http_request *request,
                                       struct string token, const struct image *image, bool begins_session,
                                       struct arena *arena);

#endif

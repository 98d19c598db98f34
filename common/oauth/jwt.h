/* Validates a signed JSON Web Token (RFC 7519): first its signature, then its claims. Free of I/O. */
#ifndef OAUTH_JWT_H
#define OAUTH_JWT_H

#include "common/base/arena.h"
#include "common/oauth/jwks.h"

#define JWT_SUBJECT_MAX 1024

/* What a listener demands of tokens. The strings are borrowed. */
struct jwt_rules {
    struct string issuer;           /* null: any */
    const struct string *audiences; /* the token must name one of them; none: any */
    size_t audience_count;
    const char *subject_claim;
    struct string prefix; /* is put before that claim's value to make the subject; may be empty */
    int64_t skew_ms; /* by how much the issuer's clock may differ; at most INT32_MAX seconds */
};

struct jwt_verdict {
    const char *why;       /* NULL: the token is valid. Else a static message that quotes nothing from the token */
    bool unknown_key;      /* a newer key set might change the verdict */
    struct string subject; /* with the prefix, 1 to JWT_SUBJECT_MAX bytes of UTF-8 without control characters */
    int64_t expires_ms;    /* since 1970 */
    struct string payload; /* the encoded claims, borrowed from the token */
    struct string groups;  /* after jwt_read_groups; as in common/acl/groups.h */
};

/* `keys` may be NULL. `now_ms` is the wall clock. The subject is copied into `arena`, which must have room for it. */
struct jwt_verdict jwt_validate(const struct jwt_rules *rules, const struct jwks *keys, struct string token,
                                int64_t now_ms, struct arena *arena);

/* Sets the groups of a valid token, in `arena`, from the claim that image_groups_claim names. Sets `why` instead if the
 * claim is malformed, too large or said to be left out, because dropping a group could drop a denial. */
void jwt_read_groups(struct jwt_verdict *verdict, struct string claim, struct arena *arena);

#endif

/* Judges the first message of an OAUTHBEARER client (RFC 7628), which carries its token:
 *
 *     n,a=NAME,^Aauth=Bearer TOKEN^AKEY=VALUE^A^A        the name and the extensions are optional
 *
 * A server accepts the token with an empty message. To refuse it, the server sends BEARER_ERROR as a challenge and
 * fails the exchange at the client's next message. Free of I/O; verifying a signature belongs on a worker. */
#ifndef OAUTH_BEARER_H
#define OAUTH_BEARER_H

#include "common/oauth/jwt.h"
#include "common/sasl/membership.h"

#define BEARER_MESSAGE_MAX 65536
/* As in Kafka, the client does not learn what is wrong with its token. */
#define BEARER_ERROR STRING("{\"status\":\"invalid_token\"}")
/* The `why` of a token whose subject is a user with a password. */
#define BEARER_NAME_TAKEN "the token's subject is the name of a user with a password: see sasl.oauthbearer.user.prefix"

struct jaas;

/* Of one listener; immutable after start-up. */
struct bearer_rules {
    struct jwt_rules jwt;
    struct key_source *keys;
    /* The members that this server knows on any listener. No token may have the name of one as its subject. */
    const struct membership *members;
    size_t member_count;
    /* Likewise the PLAIN users of its listeners, unless names are shared. An entry may be NULL. */
    const struct jaas *const *plain;
    size_t plain_count;
    bool shares_names; /* the prefix is explicitly empty: a token may have the name of a user with a password */
};

/* Finds the token in "Bearer TOKEN", as SASL and HTTP's Authorization header carry it. False for another scheme. */
bool bearer_read_token(struct string value, struct string *token);
/* Like jwt_validate, but also refuses a subject that is reserved and a token beyond BEARER_MESSAGE_MAX. The names
 * of SCRAM users are left to common/security/token_user.h. */
struct jwt_verdict bearer_judge_token(const struct bearer_rules *rules, const struct jwks *keys, struct string token,
                                      int64_t now_ms, struct arena *arena);
/* The same for the token in `message`. Extensions are checked for their syntax and otherwise ignored. */
struct jwt_verdict bearer_judge(const struct bearer_rules *rules, const struct jwks *keys, struct bytes message,
                                int64_t now_ms, struct arena *arena);
/* How long a session that begins at `now_ms` may last with a token that expires at `expires_ms`: until then, but at
 * least two seconds, because a client may not re-authenticate within one. */
uint64_t bearer_session_ns(int64_t expires_ms, int64_t now_ms);

#endif

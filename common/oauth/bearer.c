/* See bearer.h. */
#include "common/oauth/bearer.h"

#include "common/env/env.h"
#include "common/sasl/jaas.h"
#include "common/sasl/scram.h"

#include <strings.h>

#define SEPARATOR '\1'
#define SESSION_MIN_MS 2000
/* Clients convert a session's lifetime to nanoseconds. */
#define SESSION_MAX_MS ((int64_t)INT32_MAX * 1000)

struct first_message {
    struct string authorization; /* escaped as in SCRAM; empty: none */
    struct string token;
};

/* Takes the text before the next `mark` off `rest`, with the mark; false if there is none. */
static bool take_until(struct string *rest, char mark, struct string *text)
{
    const char *end = rest->size > 0 ? memchr(rest->data, mark, rest->size) : NULL;

    if (end == NULL) {
        return false;
    }
    *text = (struct string){rest->data, (size_t)(end - rest->data)};
    *rest = (struct string){end + 1, rest->size - text->size - 1};
    return true;
}

static bool is_pair(struct string key, struct string value)
{
    for (size_t i = 0; i < key.size; i++) {
        if ((key.data[i] | ' ') < 'a' || (key.data[i] | ' ') > 'z') {
            return false;
        }
    }
    for (size_t i = 0; i < value.size; i++) {
        const char c = value.data[i];

        if ((c < ' ' || c > '~') && c != '\t' && c != '\r' && c != '\n') {
            return false;
        }
    }
    return key.size > 0;
}

bool bearer_read_token(struct string value, struct string *token)
{
    struct string scheme;

    if (!take_until(&value, ' ', &scheme) || scheme.size != 6 || strncasecmp(scheme.data, "Bearer", 6) != 0) {
        return false;
    }
    while (value.size > 0 && value.data[0] == ' ') {
        value = (struct string){value.data + 1, value.size - 1};
    }
    *token = value;
    return true;
}

/* "n,a=NAME,^A". With "y" the client says that it would have used channel binding. */
static bool read_header(struct string *rest, struct string *authorization)
{
    struct string binding;
    struct string text;

    if (!take_until(rest, ',', &binding) || !(string_is(binding, "n") || string_is(binding, "y")) ||
        !take_until(rest, ',', authorization)) {
        return false;
    }
    if (authorization->size > 0 && !(take_until(authorization, '=', &text) && string_is(text, "a"))) {
        return false;
    }
    return take_until(rest, SEPARATOR, &text) && text.size == 0;
}

static bool read_message(struct string rest, struct first_message *first)
{
    struct string value;
    struct string key;

    if (!read_header(&rest, &first->authorization)) {
        return false;
    }
    while (take_until(&rest, SEPARATOR, &value)) {
        if (value.size == 0) {
            return rest.size == 0 && first->token.data != NULL;
        }
        if (!take_until(&value, '=', &key) || !is_pair(key, value) ||
            (string_is(key, "auth") && (first->token.data != NULL || !bearer_read_token(value, &first->token)))) {
            return false;
        }
    }
    return false;
}

/* An issuer vouches for clients only, and often lets them choose their names. */
static bool is_reserved(const struct bearer_rules *rules, struct string subject)
{
    for (size_t i = 0; i < rules->member_count; i++) {
        if (membership_names(&rules->members[i], subject)) {
            return true;
        }
    }
    return string_is(subject, "ANONYMOUS");
}

static bool is_plain_user(const struct bearer_rules *rules, struct string subject)
{
    for (size_t i = 0; i < rules->plain_count; i++) {
        if (rules->plain[i] != NULL && jaas_find(rules->plain[i], subject) != NULL) {
            return true;
        }
    }
    return false;
}

struct jwt_verdict bearer_judge_token(const struct bearer_rules *rules, const struct jwks *keys, struct string token,
                                      int64_t now_ms, struct arena *arena)
{
    if (token.size > BEARER_MESSAGE_MAX) {
        return (struct jwt_verdict){.why = "the token is longer than 65536 bytes"};
    }
    const struct jwt_verdict verdict = jwt_validate(&rules->jwt, keys, token, now_ms, arena);

    if (verdict.why == NULL && is_reserved(rules, verdict.subject)) {
        return (struct jwt_verdict){.why = "the token's subject is ANONYMOUS or the name of a cluster member"};
    }
    if (verdict.why == NULL && !rules->shares_names && is_plain_user(rules, verdict.subject)) {
        return (struct jwt_verdict){.why = BEARER_NAME_TAKEN};
    }
    return verdict;
}

struct jwt_verdict bearer_judge(const struct bearer_rules *rules, const struct jwks *keys, struct bytes message,
                                int64_t now_ms, struct arena *arena)
{
    struct first_message first = {0};
    struct jwt_verdict verdict;

    if (message.size > BEARER_MESSAGE_MAX) {
        return (struct jwt_verdict){.why = "the message with the token is longer than 65536 bytes"};
    }
    if (!read_message((struct string){(const char *)message.data, message.size}, &first)) {
        return (struct jwt_verdict){.why = "the message is not an OAUTHBEARER client response"};
    }
    verdict = bearer_judge_token(rules, keys, first.token, now_ms, arena);
    if (verdict.why != NULL) {
        return verdict;
    }
    /* A client knows only the name in its token. */
    const size_t prefix = rules->jwt.prefix.size;
    const struct string claimed = {verdict.subject.data + prefix, verdict.subject.size - prefix};

    if (first.authorization.size > 0 && !string_equal(first.authorization, scram_escape(claimed, arena))) {
        return (struct jwt_verdict){.why = "the authorization id is not the token's subject"};
    }
    return verdict;
}

uint64_t bearer_session_ns(int64_t expires_ms, int64_t now_ms)
{
    const int64_t left_ms = expires_ms - now_ms;

    return (uint64_t)(left_ms < SESSION_MIN_MS ? SESSION_MIN_MS : left_ms < SESSION_MAX_MS ? left_ms : SESSION_MAX_MS) *
           NS_PER_MS;
}

/* See jwt.h. */
#include "common/oauth/jwt.h"

#include "common/acl/groups.h"
#include "common/base/encoding.h"
#include "common/oauth/jose.h"

/* For one token, decoded and parsed. A token that needs more counts as malformed. */
#define SCRATCH_MAX ((size_t)1024 * 1024)
/* Later times count as this one, the end of the year 9999, so that no arithmetic overflows. */
#define SECONDS_MAX INT64_C(253402300799)
#define BAD_GROUP "a group of the token is not a string, is too long, or has control characters"

/* Takes the text before the next dot off `rest`; null if there is no dot. */
static struct string take_part(struct string *rest)
{
    const char *dot = rest->size > 0 ? memchr(rest->data, '.', rest->size) : NULL;
    const struct string part = {rest->data, dot != NULL ? (size_t)(dot - rest->data) : 0};

    if (dot == NULL) {
        return STRING_NULL;
    }
    *rest = (struct string){dot + 1, rest->size - part.size - 1};
    return part;
}

/* A claim in seconds since 1970, as milliseconds; a fraction is dropped. False if it is missing or no such number. */
static bool read_time(const struct json_value *claim, int64_t *time_ms)
{
    bool fraction = false;
    int64_t seconds = 0;

    if (claim == NULL || claim->kind != JSON_NUMBER) {
        return false;
    }
    for (size_t i = 0; i < claim->source.size; i++) {
        const char c = claim->source.data[i];

        if (c != '.' && (c < '0' || c > '9')) {
            return false;
        }
        fraction = fraction || c == '.';
        seconds = fraction ? seconds : seconds * 10 + (c - '0');
        seconds = seconds < SECONDS_MAX ? seconds : SECONDS_MAX;
    }
    *time_ms = seconds * 1000;
    return true;
}

static const char *check_times(const struct jwt_rules *rules, const struct json_value *claims, int64_t now_ms,
                               int64_t *expires_ms)
{
    const struct json_value *not_before = json_find(claims, "nbf");
    int64_t begins_ms = 0;
    int64_t issued_ms;

    if (!read_time(json_find(claims, "exp"), expires_ms) || !read_time(json_find(claims, "iat"), &issued_ms) ||
        (not_before != NULL && !read_time(not_before, &begins_ms))) {
        return "the token lacks exp or iat, or has a malformed time";
    }
    if (now_ms >= *expires_ms + rules->skew_ms) {
        return "the token has expired";
    }
    return now_ms < begins_ms - rules->skew_ms ? "the token is not yet valid" : NULL;
}

static bool has_audience(const struct jwt_rules *rules, const struct json_value *claims)
{
    const struct json_value *audience = json_find(claims, "aud");

    for (size_t i = 0; i < rules->audience_count; i++) {
        if (jose_contains(audience, rules->audiences[i])) {
            return true;
        }
    }
    return rules->audience_count == 0;
}

static bool is_name(struct string subject)
{
    const struct bytes bytes = bytes_of_string(subject);

    if (bytes.size == 0 || bytes.size > JWT_SUBJECT_MAX || !utf8_valid(bytes)) {
        return false;
    }
    for (size_t i = 0; i < bytes.size; i++) {
        if (bytes.data[i] < ' ' || bytes.data[i] == 0x7f) {
            return false;
        }
    }
    return true;
}

static const char *check_claims(const struct jwt_rules *rules, const struct json_value *claims, int64_t now_ms,
                                struct jwt_verdict *verdict)
{
    if (claims == NULL) {
        return "the token's claims are not a JSON object";
    }
    if (rules->issuer.data != NULL && !string_equal(jose_string(claims, "iss"), rules->issuer)) {
        return "the token's issuer is not sasl.oauthbearer.expected.issuer";
    }
    if (!has_audience(rules, claims)) {
        return "the token's audience is not in sasl.oauthbearer.expected.audience";
    }
    verdict->subject = jose_string(claims, rules->subject_claim);
    if (!is_name(verdict->subject) || rules->prefix.size + verdict->subject.size > JWT_SUBJECT_MAX) {
        return "the token's subject is missing, too long, or has control characters";
    }
    return check_times(rules, claims, now_ms, &verdict->expires_ms);
}

/* Sets `*payload` to the encoded claims. Keys that the header itself offers (jwk, jku, x5u, x5c) are never used. */
static const char *check_signature(const struct jwks *keys, struct string token, struct arena *scratch,
                                   struct string *payload, bool *unknown_key)
{
    struct string rest = token;
    const struct json_value *header = jose_object(jose_decode(take_part(&rest), scratch), scratch);
    struct bytes signature;

    *payload = take_part(&rest);
    signature = jose_decode(rest, scratch);
    if (header == NULL || payload->data == NULL || signature.data == NULL) {
        return "the token is not a signed JSON Web Token";
    }
    if (json_find(header, "crit") != NULL) {
        return "the token's header has critical extensions";
    }
    switch (jwks_verify(keys, jose_string(header, "alg"), jose_string(header, "kid"),
                        bytes_of(token.data, token.size - rest.size - 1), signature)) {
    case JWKS_VERIFIED:
        return NULL;
    case JWKS_BAD_ALGORITHM:
        return "the token's algorithm is not RS, PS or ES with 256, 384 or 512";
    case JWKS_UNKNOWN_KEY:
        *unknown_key = true;
        return "the token's key is not in the key set";
    case JWKS_BAD_SIGNATURE:
        break;
    }
    return "the token's signature is wrong";
}

struct jwt_verdict jwt_validate(const struct jwt_rules *rules, const struct jwks *keys, struct string token,
                                int64_t now_ms, struct arena *arena)
{
    struct jwt_verdict verdict = {0};
    struct string payload;
    struct arena scratch;

    arena_init(&scratch, SCRATCH_MAX);
    verdict.why = check_signature(keys, token, &scratch, &payload, &verdict.unknown_key);
    if (verdict.why == NULL) {
        verdict.payload = payload;
        verdict.why = check_claims(rules, jose_object(jose_decode(payload, &scratch), &scratch), now_ms, &verdict);
    }
    if (verdict.why == NULL && rules->prefix.size > 0) {
        verdict.subject = arena_format(arena, "%.*s%.*s", STRING_ARGS(rules->prefix), STRING_ARGS(verdict.subject));
    } else {
        verdict.subject = verdict.why == NULL ? arena_copy_string(arena, verdict.subject) : STRING_NULL;
    }
    arena_deinit(&scratch);
    return verdict;
}

static bool path_begins_with(struct string path, struct string name)
{
    return string_starts_with(path, name) && (name.size == path.size || path.data[name.size] == '.');
}

/* A dot leads into an object, unless a member has the dot in its name, as one that is named by a URL has. */
static const struct json_value *find_claim(const struct json_value *object, struct string path)
{
    while (object != NULL && object->kind == JSON_OBJECT) {
        const struct json_value *longest = NULL;

        for (const struct json_value *member = object->first; member != NULL; member = member->next) {
            if (path_begins_with(path, member->name) && (longest == NULL || member->name.size >= longest->name.size)) {
                longest = member;
            }
        }
        if (longest == NULL || longest->name.size == path.size) {
            return longest;
        }
        path = (struct string){path.data + longest->name.size + 1, path.size - longest->name.size - 1};
        object = longest;
    }
    return NULL;
}

/* Entra ID leaves out the groups of a user who has very many. It then sends a distributed claim (OpenID Connect Core,
 * 5.6.2), or `hasgroups` in place of `groups`. */
static bool groups_are_left_out(const struct json_value *claims, struct string name, bool lists_some)
{
    const struct json_value *distributed = json_find(claims, "_claim_names");
    const struct json_value *marker = json_find(claims, "hasgroups");

    if (distributed != NULL && distributed->kind == JSON_OBJECT) {
        for (const struct json_value *member = distributed->first; member != NULL; member = member->next) {
            if (path_begins_with(name, member->name)) {
                return true;
            }
        }
    }
    return !lists_some && string_is(name, "groups") && marker != NULL &&
           string_is(marker->kind == JSON_STRING ? marker->text : marker->source, "true");
}

/* Adds the group that `text` names, or with `split` those between its spaces. Returns why it cannot, or NULL. */
static const char *add_groups(struct string text, bool split, struct buffer *list, size_t *count)
{
    while (text.size > 0) {
        const char *space = split ? memchr(text.data, ' ', text.size) : NULL;
        const struct string group = {text.data, space != NULL ? (size_t)(space - text.data) : text.size};
        const size_t used = group.size + (space != NULL ? 1 : 0);

        text = (struct string){text.data + used, text.size - used};
        if (group.size == 0) {
            continue;
        }
        if (!is_name(group)) {
            return BAD_GROUP;
        }
        buffer_append_format(list, GROUP_PRINCIPAL_PREFIX "%.*s\n", STRING_ARGS(group));
        if (++*count > ACL_GROUPS_MAX || list->size > ACL_GROUPS_BYTES_MAX) {
            return "the token has more than 256 groups, or more than 16 KiB of them";
        }
    }
    return NULL;
}

static const char *list_groups(const struct json_value *claims, struct string name, struct buffer *list)
{
    const struct json_value *claim = find_claim(claims, name);
    /* Scopes come as one string (RFC 8693, 4.2), which Entra ID calls scp. Other groups' names may have spaces. */
    const bool split = string_is(name, "scope") || string_is(name, "scp");
    const char *why = NULL;
    size_t count = 0;

    if (claim != NULL && claim->kind != JSON_NULL) {
        for (const struct json_value *group = claim->kind == JSON_ARRAY ? claim->first : claim;
             group != NULL && why == NULL; group = group != claim ? group->next : NULL) {
            why = group->kind == JSON_STRING ? add_groups(group->text, split && group == claim, list, &count)
                                             : BAD_GROUP;
        }
    }
    return why == NULL && groups_are_left_out(claims, name, count > 0)
               ? "the token refers to its groups instead of listing them"
               : why;
}

void jwt_read_groups(struct jwt_verdict *verdict, struct string claim, struct arena *arena)
{
    struct arena scratch;
    struct buffer list;

    if (verdict->why != NULL || claim.size == 0) {
        return;
    }
    arena_init(&scratch, SIZE_MAX / 2); /* the claims have fitted into SCRATCH_MAX before */
    buffer_init(&list);
    verdict->why = list_groups(jose_object(jose_decode(verdict->payload, &scratch), &scratch), claim, &list);
    if (verdict->why == NULL && list.size > 0) {
        verdict->groups = arena_copy_string(arena, (struct string){(const char *)list.data, list.size});
    }
    buffer_deinit(&list);
    arena_deinit(&scratch);
}

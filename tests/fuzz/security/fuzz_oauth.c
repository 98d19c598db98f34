/* OAUTHBEARER. The first byte says what the rest is: 0, a client's message; 1, a key set; 2, a token's header, a line
 * feed and its claims, which are signed here so that the checks behind the signature are reached. */
#include "common/oauth/bearer.h"
#include "tests/fuzz/fuzz.h"
#include "tests/unit/oauth/issuer.h"

#include <openssl/ec.h>

#define NOW_MS 1000000
#define SIGNED_MAX 8192

static const struct string audience = {"cluster", 7};
static const struct membership members = {.user = {"node", 4}};
static const struct bearer_rules rules = {
    .jwt = {.issuer = {"idp", 3}, .audiences = &audience, .audience_count = 1, .subject_claim = "sub"},
    .members = &members,
    .member_count = 1};

/* New in each process, so that no saved input has a valid signature. */
static EVP_PKEY *key;
static struct jwks *keys;

static void read_key_set(struct bytes text)
{
    static const char *const algorithms[] = {"RS256", "PS384", "ES256", "ES512"};
    static const uint8_t signature[256] = {1, [32] = 1, [63] = 1, [131] = 1};
    static const size_t sizes[] = {256, 256, 64, 132};
    const char *why;
    struct jwks *set = jwks_read(text, &why);

    ASSERT(why != NULL || (set != NULL && jwks_count(set) > 0));
    for (size_t i = 0; i < ARRAY_COUNT(algorithms); i++) {
        ASSERT(jwks_verify(set, string_of(algorithms[i]), STRING("one"), text, bytes_of(signature, sizes[i])) !=
               JWKS_VERIFIED);
    }
    jwks_unref(set);
}

static void judge_signed(struct string text, struct arena *arena)
{
    const char *end = text.size <= SIGNED_MAX ? memchr(text.data, '\n', text.size) : NULL;
    struct jwt_verdict verdict;
    struct string token;
    size_t size;

    if (end == NULL) {
        return;
    }
    size = (size_t)(end - text.data);
    token = issuer_sign(key, (struct string){text.data, size}, (struct string){end + 1, text.size - size - 1}, arena);
    verdict = bearer_judge(&rules, keys, bytes_of_string(arena_format(arena, "n,,\1auth=Bearer %s\1\1", token.data)),
                           NOW_MS, arena);
    jwt_read_groups(&verdict, size % 2 == 0 ? STRING("aud") : STRING("aud.sub"), arena);
    if (verdict.why == NULL) {
        ASSERT(verdict.subject.size > 0 && strlen(verdict.subject.data) == verdict.subject.size);
        ASSERT(!string_is(verdict.subject, "node") && !string_is(verdict.subject, "ANONYMOUS"));
        ASSERT(verdict.expires_ms > NOW_MS && bearer_session_ns(verdict.expires_ms, NOW_MS) <= INT64_MAX);
    }
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
    struct arena arena;
    const char *why;

    if (size == 0) {
        return 0;
    }
    arena_init(&arena, SIZE_MAX / 2);
    if (key == NULL) {
        key = EVP_EC_gen("P-256");
        keys = jwks_read(bytes_of_string(issuer_key_set(key, "\"kid\":\"one\",", &arena)), &why);
    }
    if (data[0] % 3 == 0) {
        ASSERT(bearer_judge(&rules, keys, bytes_of(data + 1, size - 1), NOW_MS, &arena).why != NULL);
    } else if (data[0] % 3 == 1) {
        read_key_set(bytes_of(data + 1, size - 1));
    } else {
        judge_signed((struct string){(const char *)data + 1, size - 1}, &arena);
    }
    arena_deinit(&arena);
    return 0;
}

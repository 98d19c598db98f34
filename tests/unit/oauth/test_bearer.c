/* Key sets, tokens and the client's message. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

#include "common/base/buffer.h"
#include "common/env/env.h"
#include "common/oauth/bearer.h"
#include "common/sasl/client.h"
#include "common/sasl/jaas.h"
#include "tests/unit/oauth/issuer.h"

#include <openssl/ec.h>

#define NOW_MS 1000000
#define HEADER "{\"alg\":\"ES256\",\"kid\":\"one\"}"
/* The last of two members of one name counts, so a row can replace any claim. */
#define CLAIMS(more) "{\"iss\":\"idp\",\"aud\":\"cluster\",\"sub\":\"alice\",\"iat\":900,\"exp\":2000" more "}"

static const struct string audiences[] = {{"other", 5}, {"cluster", 7}};
static const struct membership members[] = {{.user = {"node", 4}}, {.listed = {"User:CN=c1", 10}}};
static const struct bearer_rules rules = {
    .jwt = {.issuer = {"idp", 3}, .audiences = audiences, .audience_count = 2, .subject_claim = "sub",
            .skew_ms = 30000},
    .members = members,
    .member_count = 2};

static struct arena arena;
static EVP_PKEY *key;
static struct jwks *keys;

static int set_up(void **state)
{
    const char *why;

    (void)state;
    arena_init(&arena, SIZE_MAX / 2);
    key = EVP_EC_gen("P-256");
    keys = jwks_read(bytes_of_string(issuer_key_set(key, "\"kid\":\"one\",", &arena)), &why);
    return keys == NULL;
}

static int tear_down(void **state)
{
    (void)state;
    jwks_unref(keys);
    EVP_PKEY_free(key);
    arena_deinit(&arena);
    return 0;
}

static const char *sign(const char *header, const char *claims)
{
    return issuer_sign(key, string_of(header), string_of(claims), &arena).data;
}

static struct jwt_verdict judge_message(struct string message)
{
    return bearer_judge(&rules, keys, bytes_of_string(message), NOW_MS, &arena);
}

static struct jwt_verdict judge(const char *token)
{
    return judge_message(arena_format(&arena, "n,,\1auth=Bearer %s\1\1", token));
}

/* `why`: a part of the expected reason; NULL: the token must be valid. */
static void expect(const char *what, const char *got, const char *why)
{
    if (why == NULL ? got != NULL : got == NULL || strstr(got, why) == NULL) {
        fail_msg("%s: expected %s, got %s", what, why != NULL ? why : "success", got != NULL ? got : "success");
    }
}

static void claims_are_checked(void **state)
{
    static const char *const rows[][2] = {
        {CLAIMS(""), NULL},
        {CLAIMS(",\"exp\":971"), NULL},
        {CLAIMS(",\"exp\":970"), "expired"},
        {CLAIMS(",\"exp\":2000.5"), NULL},
        {CLAIMS(",\"exp\":99999999999999999999999"), NULL},
        {CLAIMS(",\"exp\":-1"), "malformed time"},
        {CLAIMS(",\"exp\":\"2000\""), "malformed time"},
        {CLAIMS(",\"iat\":null"), "lacks"},
        {"{\"iss\":\"idp\",\"aud\":\"cluster\",\"sub\":\"alice\",\"iat\":900}", "lacks"},
        {CLAIMS(",\"nbf\":1030"), NULL},
        {CLAIMS(",\"nbf\":1031"), "not yet"},
        {CLAIMS(",\"nbf\":1.5e9"), "malformed time"},
        {CLAIMS(",\"iss\":\"idp2\""), "issuer"},
        {CLAIMS(",\"iss\":[\"idp\"]"), "issuer"},
        {CLAIMS(",\"aud\":[1,\"x\",\"other\"]"), NULL},
        {CLAIMS(",\"aud\":[]"), "audience"},
        {CLAIMS(",\"aud\":\"cluster2\""), "audience"},
        {CLAIMS(",\"sub\":\"\""), "subject is missing"},
        {CLAIMS(",\"sub\":7"), "subject is missing"},
        {CLAIMS(",\"sub\":\"node\\u0000\""), "control"},
        {CLAIMS(",\"sub\":\"node\""), "cluster member"},
        {CLAIMS(",\"sub\":\"CN=c1\""), "cluster member"},
        {CLAIMS(",\"sub\":\"ANONYMOUS\""), "cluster member"},
        {"[]", "not a JSON object"},
    };

    (void)state;
    for (size_t i = 0; i < ARRAY_COUNT(rows); i++) {
        expect(rows[i][0], judge(sign(HEADER, rows[i][0])).why, rows[i][1]);
    }
    for (int size = JWT_SUBJECT_MAX; size <= JWT_SUBJECT_MAX + 1; size++) {
        const struct string claims = arena_format(&arena, CLAIMS(",\"sub\":\"%0*d\""), size, 0);

        expect("a long subject", judge(sign(HEADER, claims.data)).why, size > JWT_SUBJECT_MAX ? "too long" : NULL);
    }
}

static void the_subject_claim_is_configurable(void **state)
{
    const struct jwt_rules lenient = {.subject_claim = "email"};
    const char *token = sign(HEADER, "{\"sub\":\"1\",\"email\":\"a@example.com\",\"iat\":1,\"exp\":1001}");
    const struct jwt_verdict verdict = jwt_validate(&lenient, keys, string_of(token), NOW_MS, &arena);

    (void)state;
    assert_null(verdict.why);
    assert_string_equal(verdict.subject.data, "a@example.com");
    assert_int_equal(verdict.expires_ms, 1001000);
}

static void headers_and_signatures_are_checked(void **state)
{
    static const char *const rows[][2] = {
        {"{\"alg\":\"ES256\"}", NULL},
        {"{\"alg\":\"none\",\"kid\":\"one\"}", "algorithm"},
        {"{\"alg\":\"HS256\",\"kid\":\"one\"}", "algorithm"},
        {"{\"kid\":\"one\"}", "algorithm"},
        {"{\"alg\":\"RS256\",\"kid\":\"one\"}", "signature"},
        {"{\"alg\":\"ES384\",\"kid\":\"one\"}", "signature"},
        {"{\"alg\":\"ES256\",\"kid\":\"two\"}", "not in the key set"},
        {"{\"alg\":\"ES256\",\"kid\":\"one\",\"crit\":[\"b64\"]}", "critical"},
        {"\"ES256\"", "not a signed"},
    };
    const char *token = sign(HEADER, CLAIMS(""));
    const char *other = sign(HEADER, CLAIMS(",\"sub\":\"bob\""));
    const int size = (int)(strrchr(other, '.') - other);

    (void)state;
    for (size_t i = 0; i < ARRAY_COUNT(rows); i++) {
        const struct jwt_verdict verdict = judge(sign(rows[i][0], CLAIMS("")));

        expect(rows[i][0], verdict.why, rows[i][1]);
        assert_int_equal(verdict.unknown_key, strstr(rows[i][0], "two") != NULL);
    }
    expect("other claims", judge(arena_format(&arena, "%.*s%s", size, other, strrchr(token, '.')).data).why, "wrong");
    expect("no signature", judge(arena_format(&arena, "%.*s.", size, other).data).why, "wrong");
    expect("zeros", judge(arena_format(&arena, "%.*s.%s", size, other,
                                       issuer_encode(bytes_of((uint8_t[64]){0}, 64), &arena).data).data).why, "wrong");
    expect("two parts", judge(arena_format(&arena, "%.*s", size, other).data).why, "not a signed");
    expect("four parts", judge(arena_format(&arena, "%s.AA", token).data).why, "not a signed");
    assert_true(jwt_validate(&rules.jwt, NULL, string_of(token), NOW_MS, &arena).unknown_key);
}

static void messages_follow_the_grammar(void **state)
{
    static const char *const rows[][2] = {
        {"y,,\1auth=bearer  %s\1\1", NULL},
        {"n,a=a=2Cb,\1host=h\1auth=Bearer %s\1logicalCluster=x=1 y\1\1", NULL},
        {"n,a=bob,\1auth=Bearer %s\1\1", "authorization id"},
        {"p=tls-unique,,\1auth=Bearer %s\1\1", "client response"},
        {"n,bob,\1auth=Bearer %s\1\1", "client response"},
        {"n,,auth=Bearer %s\1\1", "client response"},
        {"n,,\1auth=Basic %s\1\1", "client response"},
        {"n,,\1auth=Bearer %s\1", "client response"},
        {"n,,\1auth=Bearer %s\1\1x", "client response"},
        {"n,,\1auth=Bearer x\1auth=Bearer %s\1\1", "client response"},
        {"n,,\1auth=Bearer %s\1key2=x\1\1", "client response"},
        {"n,,\1token=%s\1\1", "client response"},
    };
    const char *token = sign(HEADER, CLAIMS(",\"sub\":\"a,b\""));

    (void)state;
    for (size_t i = 0; i < ARRAY_COUNT(rows); i++) {
        expect(rows[i][0], judge_message(arena_format(&arena, rows[i][0], token)).why, rows[i][1]);
    }
    expect("null", judge_message(STRING_NULL).why, "client response");
    expect("long", judge_message((struct string){arena_need(&arena, 65537, 1), 65537}).why, "longer than");
}

static void a_prefix_separates_the_names_of_tokens(void **state)
{
    struct bearer_rules prefixed = rules;
    const char *token = sign(HEADER, CLAIMS(",\"sub\":\"node\""));
    const struct bytes message = bytes_of_string(arena_format(&arena, "n,a=node,\1auth=Bearer %s\1\1", token));
    const char *longest = sign(HEADER, arena_format(&arena, CLAIMS(",\"sub\":\"%0*d\""), JWT_SUBJECT_MAX, 0).data);

    (void)state;
    prefixed.jwt.prefix = STRING("oauth-");
    assert_true(string_is(bearer_judge(&prefixed, keys, message, NOW_MS, &arena).subject, "oauth-node"));
    expect("too long", bearer_judge_token(&prefixed, keys, string_of(longest), NOW_MS, &arena).why, "too long");
    prefixed.jwt.prefix = STRING("no");
    token = sign(HEADER, CLAIMS(",\"sub\":\"de\""));
    expect("a member", bearer_judge_token(&prefixed, keys, string_of(token), NOW_MS, &arena).why, "cluster member");
}

static void the_name_of_a_plain_user_is_refused(void **state)
{
    struct jaas_user user = {STRING("alice"), STRING("secret")};
    const struct jaas *const plain[] = {NULL, &(struct jaas){.users = &user, .user_count = 1}};
    const struct string token = string_of(sign(HEADER, CLAIMS("")));
    struct bearer_rules own = rules;

    (void)state;
    own.plain = plain;
    own.plain_count = ARRAY_COUNT(plain);
    expect("taken", bearer_judge_token(&own, keys, token, NOW_MS, &arena).why, "user with a password");
    own.jwt.prefix = STRING("oauth-");
    expect("prefixed", bearer_judge_token(&own, keys, token, NOW_MS, &arena).why, NULL);
    own.jwt.prefix = STRING("");
    own.shares_names = true;
    expect("shared", bearer_judge_token(&own, keys, token, NOW_MS, &arena).why, NULL);
}

static void groups_are_complete_or_the_token_is_refused(void **state)
{
    /* The claim's name, the token's claims, and its groups. NULL: it is refused. */
    static const char *const rows[][3] = {
        {"scope", CLAIMS(",\"scope\":\" a  b/c \""), "Group:a\nGroup:b/c\n"},
        {"scp", CLAIMS(",\"scp\":\"a b\""), "Group:a\nGroup:b\n"},
        {"scp", CLAIMS(",\"scp\":[\"a\",\"b\"]"), "Group:a\nGroup:b\n"},
        {"groups", CLAIMS(",\"groups\":\"a b\""), "Group:a b\n"},
        {"groups", CLAIMS(",\"hasgroups\":true"), NULL},
        {"groups", CLAIMS(",\"hasgroups\":\"true\",\"groups\":[]"), NULL},
        {"groups", CLAIMS(",\"hasgroups\":false"), ""},
        {"roles", CLAIMS(",\"hasgroups\":true,\"_claim_names\":{\"groups\":\"src1\"}"), ""},
        {"groups", CLAIMS(",\"groups\":[\"a\"],\"_claim_names\":{\"groups\":\"src1\"}"), NULL},
        {"realm.roles", CLAIMS(",\"_claim_names\":{\"realm\":\"src1\"}"), NULL},
    };

    (void)state;
    for (size_t i = 0; i < ARRAY_COUNT(rows); i++) {
        struct jwt_verdict verdict = judge(sign(HEADER, rows[i][1]));

        jwt_read_groups(&verdict, string_of(rows[i][0]), &arena);
        expect(rows[i][1], verdict.why, rows[i][2] == NULL ? "refers to its groups" : NULL);
        if (rows[i][2] != NULL) {
            assert_string_equal(verdict.groups.size > 0 ? verdict.groups.data : "", rows[i][2]);
        }
    }
}

static const char *read_set(struct string text)
{
    const char *why;

    jwks_unref(jwks_read(bytes_of_string(text), &why));
    return why;
}

static const char *read_rsa(size_t size, const char *exponent, const char *more)
{
    uint8_t *modulus = memset(arena_need(&arena, size, 1), 0xff, size);

    return read_set(arena_format(&arena, "{\"keys\":[{\"kty\":\"RSA\",\"n\":\"%s\",\"e\":\"%s\"%s}]}",
                                 issuer_encode(bytes_of(modulus, size), &arena).data, exponent, more));
}

static void unfit_keys_are_skipped(void **state)
{
    static const char *const rows[][2] = {
        {"\"use\":\"sig\",\"key_ops\":[\"verify\"],\"alg\":\"ES256\",", NULL},
        {"\"kty\":\"oct\",\"k\":\"AA\"},7,{", NULL},
        {"\"use\":\"enc\",", "no signing key"},
        {"\"key_ops\":[\"encrypt\"],", "no signing key"},
        {"\"alg\":\"ES384\",", "no signing key"},
    };
    struct buffer many;

    (void)state;
    for (size_t i = 0; i < ARRAY_COUNT(rows); i++) {
        expect(rows[i][0], read_set(issuer_key_set(key, rows[i][0], &arena)), rows[i][1]);
    }
    expect("off the curve",
           read_set(STRING("{\"keys\":[{\"kty\":\"EC\",\"crv\":\"P-256\",\"x\":\"AQ\",\"y\":\"AQ\"}]}")),
           "no signing key");
    expect("2048 bits", read_rsa(256, "AQAB", ""), NULL);
    expect("2040 bits", read_rsa(255, "AQAB", ""), "no signing key");
    expect("8200 bits", read_rsa(1025, "AQAB", ""), "no signing key");
    expect("exponent 1", read_rsa(256, "AQ", ""), "no signing key");
    expect("for encryption", read_rsa(256, "AQAB", ",\"alg\":\"RSA-OAEP\""), "no signing key");
    expect("a page", read_set(STRING("<html>")), "not a JSON object");
    buffer_init(&many);
    for (int i = 0; i < JWKS_KEYS_MAX; i++) {
        buffer_append(&many, "},{", 3);
    }
    buffer_append(&many, "", 1);
    expect("too many", read_set(issuer_key_set(key, (const char *)many.data, &arena)), "more than");
    buffer_deinit(&many);
}

static void numbers_of_keys_may_be_in_standard_base64(void **state)
{
    /* The generator of P-256, whose x has a sign byte here. */
    const struct string point = STRING("{\"keys\":[{\"kty\":\"EC\",\"crv\":\"P-256\","
                                       "\"x\":\"AGsX0fLhLEJH+Lzm5WOkQPJ3A32BLeszoPShOUXYmMKW\","
                                       "\"y\":\"T+NC4v4af5uO5+tKfA+eFivOM1drMV7Oy7ZAaDe/UfU=\"}]}");

    (void)state;
    expect("a point", read_set(point), NULL);
    expect("a padded exponent", read_rsa(256, "Aw==", ""), NULL);
    expect("padding within a number", read_rsa(256, "AQ=B", ""), "no signing key");
}

static void sessions_end_with_the_token(void **state)
{
    (void)state;
    assert_int_equal(bearer_session_ns(NOW_MS + 60000, NOW_MS), 60 * NS_PER_SECOND);
    assert_int_equal(bearer_session_ns(NOW_MS - 1, NOW_MS), 2 * NS_PER_SECOND);
    assert_int_equal(bearer_session_ns(INT64_MAX, NOW_MS), INT32_MAX * NS_PER_SECOND);
}

static struct string fresh_token(const struct sasl_identity *identity, struct arena *into)
{
    (void)identity;
    return issuer_sign(key, STRING(HEADER), STRING(CLAIMS("")), into);
}

static void our_client_presents_a_token_and_acknowledges_an_error(void **state)
{
    static const uint8_t secret[SASL_SECRET_SIZE] = {0};
    const struct sasl_identity identity = {
        .mechanism = SASL_OAUTHBEARER, .secret = secret, .bearer_token = fresh_token};
    struct sasl_client client;
    struct bytes message;

    (void)state;
    for (int refused = 0; refused < 2; refused++) {
        sasl_client_init(&client, &identity, (uint64_t[2]){1, 2});
        assert_int_equal(sasl_client_step(&client, BYTES_NULL, &message), STATUS_OK);
        assert_null(bearer_judge(&rules, keys, message, NOW_MS, &arena).why);
        assert_int_equal(sasl_client_step(&client, refused ? bytes_of_string(BEARER_ERROR) : BYTES_NULL, &message),
                         STATUS_OK);
        assert_true(bytes_equal(message, refused ? bytes_of("\1", 1) : BYTES_NULL));
        assert_int_equal(sasl_client_step(&client, BYTES_NULL, &message), STATUS_INVALID);
        sasl_client_deinit(&client);
    }
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(claims_are_checked),
        cmocka_unit_test(the_subject_claim_is_configurable),
        cmocka_unit_test(headers_and_signatures_are_checked),
        cmocka_unit_test(messages_follow_the_grammar),
        cmocka_unit_test(a_prefix_separates_the_names_of_tokens),
        cmocka_unit_test(the_name_of_a_plain_user_is_refused),
        cmocka_unit_test(groups_are_complete_or_the_token_is_refused),
        cmocka_unit_test(unfit_keys_are_skipped),
        cmocka_unit_test(numbers_of_keys_may_be_in_standard_base64),
        cmocka_unit_test(sessions_end_with_the_token),
        cmocka_unit_test(our_client_presents_a_token_and_acknowledges_an_error),
    };

    return cmocka_run_group_tests(tests, set_up, tear_down);
}

/* Both sides of an exchange, against each other and against the examples of RFC 7677. */
#include "common/sasl/client.h"
#include "common/sasl/server.h"
#include "tests/unit/sasl/tests.h"

#include <setjmp.h>
#include <stdarg.h>

#include <cmocka.h>

#define PASSWORD "pencil"

static const uint8_t secret[SASL_SECRET_SIZE] = "the secret of a server process";
static const uint64_t number[2] = {1, 2};

/* One user with a kept credential. */
struct kept {
    struct string name;
    enum sasl_mechanism mechanism;
    struct scram_credential credential;
};

struct world {
    struct kept kept;
    struct jaas_user plain_user;
    struct jaas plain;
    struct sasl_member member;
    struct sasl_users users;
    struct sasl_server server;
    struct sasl_identity identity;
    struct sasl_key_cache cache;
    struct sasl_client client;
};

static bool find(const void *context, enum sasl_mechanism mechanism, struct string name,
                 struct scram_credential *credential)
{
    const struct kept *kept = context;

    *credential = kept->credential;
    return mechanism == kept->mechanism && string_equal(name, kept->name);
}

static int set_up(void **state)
{
    static struct world world;

    world = (struct world){
        .kept = {.name = STRING("al,i=ce"), .credential = {.salt = bytes_of("0123456789", 10), .iterations = 4096}},
        .plain_user = {STRING("carol"), STRING("listed")},
        .plain = {.users = &world.plain_user, .user_count = 1},
        .member = {.name = STRING("node"), .password = STRING("shared")},
        .users = {.find = find, .context = &world.kept, .plain = &world.plain, .member = &world.member,
                  .secret = secret},
    };
    sasl_member_prepare(&world.member, secret);
    *state = &world;
    return 0;
}

static void keep(struct world *world, enum sasl_mechanism mechanism)
{
    struct scram_key salted;

    world->kept.mechanism = mechanism;
    scram_salt_password(mechanism, bytes_of_string(STRING(PASSWORD)), world->kept.credential.salt,
                        world->kept.credential.iterations, &salted);
    scram_make_keys(mechanism, &salted, &world->kept.credential);
}

/* Lets the two talk until one of them has enough. `client`: what that one thought of it in the end. */
static enum sasl_result talk(struct world *world, enum sasl_mechanism mechanism, struct string name,
                             struct string password, enum status *client)
{
    enum sasl_result result = SASL_CONTINUE;
    struct bytes answer = bytes_of("", 0);
    struct bytes message;

    sasl_server_init(&world->server, mechanism, number);
    world->identity = (struct sasl_identity){mechanism, name, password, secret, NULL, false, &world->cache, {0}};
    sasl_client_init(&world->client, &world->identity, number);
    while (result == SASL_CONTINUE) {
        *client = sasl_client_step(&world->client, answer, &message);
        assert_int_equal(*client, STATUS_OK);
        result = sasl_server_step(&world->server, &world->users, message, &answer);
    }
    if (result == SASL_DONE) {
        *client = sasl_client_step(&world->client, answer, &message);
        assert_null(message.data);
        assert_true(string_equal(world->server.user, name));
    }
    return result;
}

static enum sasl_result sign_in(struct world *world, enum sasl_mechanism mechanism, const char *name,
                                const char *password)
{
    enum status client;
    const enum sasl_result result = talk(world, mechanism, string_of(name), string_of(password), &client);

    assert_int_equal(client, STATUS_OK);
    sasl_server_deinit(&world->server);
    sasl_client_deinit(&world->client);
    return result;
}

/* A cached key is spoiled here, so that a login fails if it uses that. */
static void a_password_is_hashed_again_only_for_another_challenge(void **state)
{
    struct world *world = *state;

    for (int i = 0; i < 4; i++) {
        const enum sasl_mechanism mechanism = i < 1 ? SASL_SCRAM_SHA_256 : SASL_SCRAM_SHA_512;

        world->kept.credential.salt.size -= i == 2 ? 1 : 0;
        world->kept.credential.iterations += i == 3 ? 1 : 0;
        keep(world, mechanism);
        assert_int_equal(sign_in(world, mechanism, "al,i=ce", PASSWORD), SASL_DONE);
        assert_int_equal(sign_in(world, mechanism, "al,i=ce", PASSWORD), SASL_DONE);
        world->cache.salted.data[0] ^= 1;
        assert_int_not_equal(sign_in(world, mechanism, "al,i=ce", PASSWORD), SASL_DONE);
    }
}

static void the_right_password_signs_in(void **state)
{
    struct world *world = *state;

    for (int i = SASL_SCRAM_SHA_256; i < SASL_MECHANISMS; i++) {
        keep(world, (enum sasl_mechanism)i);
        assert_int_equal(sign_in(world, (enum sasl_mechanism)i, "al,i=ce", PASSWORD), SASL_DONE);
        assert_int_equal(sign_in(world, (enum sasl_mechanism)i, "al,i=ce", "pencils"), SASL_REFUSED);
        assert_int_equal(sign_in(world, (enum sasl_mechanism)i, "bob", PASSWORD), SASL_REFUSED);
        assert_int_equal(sign_in(world, (enum sasl_mechanism)i, "node", "shared"), SASL_DONE);
        assert_int_equal(sign_in(world, (enum sasl_mechanism)i, "node", PASSWORD), SASL_REFUSED);
        /* The kept credential does for a plain password, too. */
        assert_int_equal(sign_in(world, SASL_PLAIN, "al,i=ce", PASSWORD), SASL_DONE);
        assert_int_equal(sign_in(world, SASL_PLAIN, "al,i=ce", "pencils"), SASL_REFUSED);
    }
    /* A user of the other mechanism alone. */
    assert_int_equal(sign_in(world, SASL_SCRAM_SHA_256, "al,i=ce", PASSWORD), SASL_REFUSED);
    assert_int_equal(sign_in(world, SASL_PLAIN, "carol", "listed"), SASL_DONE);
    assert_int_equal(sign_in(world, SASL_SCRAM_SHA_512, "carol", "listed"), SASL_REFUSED);
    assert_int_equal(sign_in(world, SASL_PLAIN, "carol", PASSWORD), SASL_REFUSED);
    assert_int_equal(sign_in(world, SASL_PLAIN, "node", "shared"), SASL_DONE);
    assert_int_equal(sign_in(world, SASL_PLAIN, "nobody", PASSWORD), SASL_REFUSED);
}

static void a_stored_password_replaces_that_of_the_jaas_text(void **state)
{
    struct world *world = *state;

    world->kept.name = STRING("carol");
    for (int i = SASL_SCRAM_SHA_256; i < SASL_MECHANISMS; i++) {
        keep(world, (enum sasl_mechanism)i);
        assert_int_equal(sign_in(world, SASL_PLAIN, "carol", "listed"), SASL_REFUSED);
        assert_int_equal(sign_in(world, SASL_PLAIN, "carol", PASSWORD), SASL_DONE);
    }
}

static enum sasl_result say(struct world *world, struct string message)
{
    struct bytes answer;

    return sasl_server_step(&world->server, &world->users, bytes_of_string(message), &answer);
}

static void plain_is_refused_in_kafkas_words(void **state)
{
    const struct {
        struct string message;
        const char *why;
    } cases[] = {
        {STRING(""), "Invalid SASL/PLAIN response: expected 3 tokens, got 1"},
        {STRING("carol\0listed"), "Invalid SASL/PLAIN response: expected 3 tokens, got 2"},
        {STRING("\0carol\0listed\0"), "Invalid SASL/PLAIN response: expected 3 tokens, got 4"},
        {STRING("\0\0listed"), "Authentication failed: username not specified"},
        {STRING("\0carol\0"), "Authentication failed: password not specified"},
        {STRING("\0carol\0lister"), "Authentication failed: Invalid username or password"},
        {STRING("al\0carol\0listed"),
         "Authentication failed: Client requested an authorization id that is different from username"},
    };
    struct world *world = *state;

    for (size_t i = 0; i < sizeof(cases) / sizeof(*cases); i++) {
        sasl_server_init(&world->server, SASL_PLAIN, number);
        assert_int_equal(say(world, cases[i].message), SASL_REFUSED);
        assert_string_equal(world->server.why, cases[i].why);
        sasl_server_deinit(&world->server);
    }
    sasl_server_init(&world->server, SASL_PLAIN, number);
    assert_int_equal(say(world, STRING("carol\0carol\0listed")), SASL_DONE);
    sasl_server_deinit(&world->server);
}

static void broken_first_messages_are_refused(void **state)
{
    const struct string messages[] = {
        STRING(""),
        STRING("hello"),
        STRING("n"),
        STRING("n,"),
        STRING("n,,"),
        STRING("p=tls-unique,,n=al,r=x"),
        STRING("n,,n=,r=x"),
        STRING("n,,n=al"),
        STRING("n,,n=al,r="),
        STRING("n,,n=a=2l,r=x"),
        STRING("n,,n=a\0l,r=x"),
        STRING("n,a=bob,n=al,r=x"),
        STRING("n,,m=x,n=al,r=x"),
        STRING("n,,n=al,r=x,tokenauth=true"),
    };
    struct world *world = *state;

    for (size_t i = 0; i < sizeof(messages) / sizeof(*messages); i++) {
        sasl_server_init(&world->server, SASL_SCRAM_SHA_512, number);
        assert_int_equal(say(world, messages[i]), SASL_REFUSED);
        assert_null(world->server.why);
        sasl_server_deinit(&world->server);
    }
}

/* What a server says to a name does not tell whether there is such a user: salt and iterations are there, and stay. */
static void nobody_has_a_salt_too(void **state)
{
    struct world *world = *state;
    struct scram_challenge challenges[3];
    struct bytes answer;
    struct arena arena;

    arena_init(&arena, 1 << 16);
    for (int i = 0; i < 3; i++) {
        const struct string message = i < 2 ? STRING("n,,n=nobody,r=abc") : STRING("n,,n=somebody,r=abc");

        sasl_server_init(&world->server, SASL_SCRAM_SHA_512, (uint64_t[2]){(uint64_t)i, 0});
        assert_int_equal(sasl_server_step(&world->server, &world->users, bytes_of_string(message), &answer),
                         SASL_CONTINUE);
        assert_int_equal(scram_read_challenge(arena_copy_string(&arena, (struct string){(const char *)answer.data,
                                                                                        answer.size}),
                                              &arena, &challenges[i]),
                         STATUS_OK);
        assert_int_equal(challenges[i].iterations, SCRAM_ITERATIONS_MIN);
        sasl_server_deinit(&world->server);
    }
    assert_true(bytes_equal(challenges[0].salt, challenges[1].salt));
    assert_false(string_equal(challenges[0].nonce, challenges[1].nonce));
    assert_false(bytes_equal(challenges[0].salt, challenges[2].salt));
    arena_deinit(&arena);
}

/* CVE-2024-56128: a server that does not compare the nonce takes a message that was heard before. */
static void an_old_last_message_is_refused(void **state)
{
    struct world *world = *state;
    struct bytes answer = bytes_of("", 0);
    struct bytes messages[2];

    keep(world, SASL_SCRAM_SHA_256);
    world->identity =
        (struct sasl_identity){SASL_SCRAM_SHA_256, world->kept.name, STRING(PASSWORD), secret, NULL, false, NULL, {0}};
    sasl_client_init(&world->client, &world->identity, number);
    for (uint64_t i = 0; i < 2; i++) {
        sasl_server_init(&world->server, SASL_SCRAM_SHA_256, (uint64_t[2]){i, 0});
        if (i == 0) {
            assert_int_equal(sasl_client_step(&world->client, answer, &messages[0]), STATUS_OK);
        }
        assert_int_equal(sasl_server_step(&world->server, &world->users, messages[0], &answer), SASL_CONTINUE);
        if (i == 0) {
            assert_int_equal(sasl_client_step(&world->client, answer, &messages[1]), STATUS_OK);
        }
        assert_int_equal(sasl_server_step(&world->server, &world->users, messages[1], &answer),
                         i == 0 ? SASL_DONE : SASL_REFUSED);
        sasl_server_deinit(&world->server);
    }
    sasl_client_deinit(&world->client);
}

/* An exchange with the client nonce "abc", whose last message has `prefix` before the combined nonce. */
static enum sasl_result finish_with_prefix(struct world *world, const char *prefix)
{
    struct arena *arena = &world->server.arena;
    struct scram_key salted;
    struct scram_key proof;
    struct string final;
    enum sasl_result result;

    sasl_server_init(&world->server, SASL_SCRAM_SHA_256, number);
    assert_int_equal(say(world, STRING("n,,n=node,r=abc")), SASL_CONTINUE);
    final = arena_format(arena, "c=biws,r=%s%.*s", prefix, STRING_ARGS(world->server.nonce));
    scram_salt_password(SASL_SCRAM_SHA_256, bytes_of_string(STRING("shared")), world->server.credential.salt,
                        world->server.credential.iterations, &salted);
    scram_prove(SASL_SCRAM_SHA_256, &salted,
                scram_signed_text(STRING("n=node,r=abc"), world->server.challenge, final, arena), &proof);
    result = say(world, arena_format(arena, "%s,%s", final.data,
                                     scram_write_bytes('p', bytes_of(proof.data, 32), arena).data));
    sasl_server_deinit(&world->server);
    return result;
}

static void the_client_nonce_may_be_repeated_once(void **state)
{
    assert_int_equal(finish_with_prefix(*state, ""), SASL_DONE);
    assert_int_equal(finish_with_prefix(*state, "abc"), SASL_DONE);
    assert_int_equal(finish_with_prefix(*state, "abd"), SASL_REFUSED);
    assert_int_equal(finish_with_prefix(*state, "abcabc"), SASL_REFUSED);
}

/* The example of RFC 7677. */
static void the_standards_example_holds(void **state)
{
    const struct string first = STRING("n=user,r=rOprNGfwEbeRWgbNEkqO");
    const struct string challenge =
        STRING("r=rOprNGfwEbeRWgbNEkqO%hvYDpWUa2RaTCAfuxFIlj)hNlF$k0,s=W22ZaJ0SNY7soEsUEjb6gQ==,i=4096");
    const struct string final = STRING("c=biws,r=rOprNGfwEbeRWgbNEkqO%hvYDpWUa2RaTCAfuxFIlj)hNlF$k0");
    struct scram_challenge read;
    struct scram_key salted;
    struct scram_key proof;
    struct string text;
    struct arena arena;

    (void)state;
    arena_init(&arena, 1 << 16);
    assert_int_equal(scram_read_challenge(challenge, &arena, &read), STATUS_OK);
    text = scram_signed_text(first, challenge, final, &arena);
    scram_salt_password(SASL_SCRAM_SHA_256, bytes_of_string(STRING(PASSWORD)), read.salt, read.iterations, &salted);
    scram_prove(SASL_SCRAM_SHA_256, &salted, text, &proof);
    assert_string_equal(scram_write_bytes('p', bytes_of(proof.data, 32), &arena).data,
                        "p=dHzbZapWIk4jUhN+Ute9ytag9zjfMHgsqmmiz7AndVQ=");
    arena_deinit(&arena);
}

/* A server that lets everybody in shows that it does not know the password. */
static void a_false_server_is_found_out(void **state)
{
    static const char *const answers[] = {"v=AAAA", "", "e=other-error",
                                          "v=6rriTRBi23WpRR/wtup+mMhUZUn/dB5nLTJRsjl95G4="};
    struct world *world = *state;
    struct bytes message;
    struct string challenge;

    for (size_t i = 0; i < sizeof(answers) / sizeof(*answers); i++) {
        world->identity =
            (struct sasl_identity){SASL_SCRAM_SHA_256, STRING("al"), STRING(PASSWORD), secret, NULL, false, NULL, {0}};
        sasl_client_init(&world->client, &world->identity, number);
        assert_int_equal(sasl_client_step(&world->client, BYTES_NULL, &message), STATUS_OK);
        challenge = arena_format(&world->client.arena, "r=%.*sxyz,s=W22ZaJ0SNY7soEsUEjb6gQ==,i=4096",
                                 STRING_ARGS(world->client.nonce));
        assert_int_equal(sasl_client_step(&world->client, bytes_of_string(challenge), &message), STATUS_OK);
        assert_int_equal(sasl_client_step(&world->client, bytes_of_string(string_of(answers[i])), &message),
                         STATUS_INVALID);
        sasl_client_deinit(&world->client);
    }
}

int run_exchange_tests(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test_setup(the_right_password_signs_in, set_up),
        cmocka_unit_test_setup(a_password_is_hashed_again_only_for_another_challenge, set_up),
        cmocka_unit_test_setup(a_stored_password_replaces_that_of_the_jaas_text, set_up),
        cmocka_unit_test_setup(plain_is_refused_in_kafkas_words, set_up),
        cmocka_unit_test_setup(broken_first_messages_are_refused, set_up),
        cmocka_unit_test_setup(nobody_has_a_salt_too, set_up),
        cmocka_unit_test_setup(an_old_last_message_is_refused, set_up),
        cmocka_unit_test_setup(the_client_nonce_may_be_repeated_once, set_up),
        cmocka_unit_test_setup(the_standards_example_holds, set_up),
        cmocka_unit_test_setup(a_false_server_is_found_out, set_up),
    };

    return cmocka_run_group_tests_name("exchange", tests, NULL, NULL);
}

/* Signing in: messages of strangers to a server, a server's answers to our client, and JAAS texts. Byte 0 chooses; then
 * each message has its size before it. Whoever gets in without the password is a fault. */
#include "common/sasl/client.h"
#include "common/sasl/jaas.h"
#include "common/sasl/server.h"
#include "common/sasl/token.h"
#include "tests/fuzz/fuzz.h"

#define ARENA_LIMIT (1U << 20)
#define USER "al"
#define PASSWORD "a long password that no fuzzer guesses"
#define TOKEN_ID "id"
#define TOKEN_KEY STRING("a key that no fuzzer guesses")

enum choice { CHOICE_JAAS = 3, CHOICE_CLIENT = 4, CHOICE_TOKEN = 5, CHOICES };

static const uint8_t secret[SASL_SECRET_SIZE] = "of the fuzzer";
static const uint64_t number[2] = {1, 2};

/* Everybody has a credential, of a cheap kind: nobody's would cost milliseconds. */
static bool find(const void *context, enum sasl_mechanism mechanism, struct string name,
                 struct scram_credential *credential)
{
    struct scram_key salted;

    (void)context;
    (void)name;
    credential->salt = bytes_of("salt", 4);
    credential->iterations = 1;
    scram_salt_password(mechanism, bytes_of_string(STRING(PASSWORD)), credential->salt, 1, &salted);
    scram_make_keys(mechanism, &salted, credential);
    return true;
}

static struct string find_token_owner(const void *context, struct string id)
{
    (void)context;
    return string_is(id, TOKEN_ID) ? STRING(USER) : STRING_NULL;
}

static struct sasl_users make_users(void)
{
    return (struct sasl_users){
        .find = find, .secret = secret, .token_key = TOKEN_KEY, .find_token_owner = find_token_owner};
}

static void talk_to_server(enum sasl_mechanism mechanism, struct bytes input)
{
    const struct sasl_users users = make_users();
    struct sasl_server server;
    enum sasl_result result = SASL_CONTINUE;
    struct bytes answer;

    sasl_server_init(&server, mechanism, number);
    for (int i = 0; i < 3 && result == SASL_CONTINUE; i++) {
        const struct bytes message = fuzz_take(&input, fuzz_u16(&input));

        result = sasl_server_step(&server, &users, message, &answer);
        ASSERT(result != SASL_DONE);
        ASSERT(result == SASL_REFUSED || mechanism != SASL_PLAIN);
        ASSERT(answer.data != NULL && answer.size <= 4 * SASL_MESSAGE_MAX);
    }
    ASSERT(result == SASL_REFUSED || server.challenged);
    sasl_server_deinit(&server);
}

/* A client that follows the protocol, with any name and extensions, and with the right HMAC for that name or a wrong
 * one. Random bytes would never get as far as a valid proof. */
static void use_token(struct bytes input)
{
    const struct sasl_users users = make_users();
    const int flags = fuzz_byte(&input);
    const bool knows_key = (flags & 2) != 0;
    const struct bytes name = fuzz_take(&input, fuzz_u16(&input) % SCRAM_NAME_MAX);
    const struct bytes extensions = fuzz_take(&input, input.size % SASL_MESSAGE_MAX);
    struct sasl_identity identity = {(flags & 1) != 0 ? SASL_SCRAM_SHA_512 : SASL_SCRAM_SHA_256,
                                     {(const char *)name.data, name.size}, STRING_NULL, secret, NULL, false, NULL, {0}};
    struct sasl_client client;
    struct sasl_server server;
    struct bytes message;
    struct bytes answer;

    sasl_client_init(&client, &identity, number);
    sasl_server_init(&server, identity.mechanism, number);
    identity.password =
        scram_base64(token_hmac(knows_key ? TOKEN_KEY : STRING("wrong"), identity.name, &client.arena), &client.arena);
    ASSERT(sasl_client_step(&client, BYTES_NULL, &message) == STATUS_OK);
    client.first_bare = arena_format(&client.arena, "%.*s%.*s", STRING_ARGS(client.first_bare), (int)extensions.size,
                                     (const char *)extensions.data);
    message = bytes_of_string(arena_format(&client.arena, "n,,%.*s", STRING_ARGS(client.first_bare)));
    if (sasl_server_step(&server, &users, message, &answer) == SASL_CONTINUE &&
        sasl_client_step(&client, answer, &message) == STATUS_OK) {
        const bool done = sasl_server_step(&server, &users, message, &answer) == SASL_DONE;

        ASSERT(done == (knows_key && server.first.token && string_is(identity.name, TOKEN_ID)));
        ASSERT(!done || (server.basis == SASL_BY_TOKEN && string_is(server.user, USER)));
    }
    sasl_server_deinit(&server);
    sasl_client_deinit(&client);
}

static void talk_to_client(struct bytes input)
{
    const struct sasl_identity identity = {
        .mechanism = SASL_SCRAM_SHA_256, .name = STRING(USER), .password = STRING(PASSWORD), .secret = secret};
    struct sasl_client client;
    struct bytes message;
    struct buffer challenge;
    struct bytes rest;

    sasl_client_init(&client, &identity, number);
    ASSERT(sasl_client_step(&client, BYTES_NULL, &message) == STATUS_OK);
    /* Its own nonce has to come back, which no fuzzer finds; and work that the server asks for is bounded by time. */
    buffer_init(&challenge);
    buffer_append_format(&challenge, "r=%.*s", STRING_ARGS(client.nonce));
    rest = fuzz_take(&input, fuzz_u16(&input));
    buffer_append(&challenge, rest.data, rest.size);
    if (memmem(challenge.data, challenge.size, "i=4096", 6) != NULL &&
        sasl_client_step(&client, buffer_bytes(&challenge), &message) == STATUS_OK) {
        ASSERT(message.size > 0);
        ASSERT(sasl_client_step(&client, fuzz_take(&input, input.size), &message) == STATUS_INVALID);
    }
    buffer_deinit(&challenge);
    sasl_client_deinit(&client);
}

static void read_jaas(struct bytes input)
{
    struct arena arena;
    struct jaas jaas = {0};
    const char *why = NULL;

    arena_init(&arena, ARENA_LIMIT);
    if (jaas_read((struct string){(const char *)input.data, input.size}, &arena, &jaas, &why) == STATUS_OK) {
        for (size_t i = 0; i < jaas.user_count; i++) {
            ASSERT(jaas_find(&jaas, jaas.users[i].name) != NULL);
        }
    } else {
        ASSERT(why != NULL);
    }
    arena_deinit(&arena);
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
    struct bytes input = bytes_of(data, size);
    const int choice = fuzz_byte(&input) % CHOICES;

    if (choice == CHOICE_JAAS) {
        read_jaas(input);
    } else if (choice == CHOICE_CLIENT) {
        talk_to_client(input);
    } else if (choice == CHOICE_TOKEN) {
        use_token(input);
    } else {
        talk_to_server((enum sasl_mechanism)choice, input);
    }
    return 0;
}

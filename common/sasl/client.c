/* See client.h. */
#include "common/sasl/client.h"

#include "common/base/base64.h"

#include <stdatomic.h>

#define ARENA_MAX ((size_t)1024 * 1024)
#define MESSAGE_MAX 8192

void sasl_client_init(struct sasl_client *client, const struct sasl_identity *identity, const uint64_t number[2])
{
    *client = (struct sasl_client){.identity = identity, .mechanism = identity->mechanism};
    arena_init(&client->arena, ARENA_MAX);
    client->nonce = scram_make_nonce(identity->secret, number, &client->arena);
}

void sasl_client_deinit(struct sasl_client *client)
{
    arena_deinit(&client->arena);
}

static struct bytes write_plain(struct sasl_client *client)
{
    const size_t size = 2 + client->identity->name.size + client->identity->password.size;
    char *text = arena_need(&client->arena, size, 1);

    memcpy(text + 1, client->identity->name.data, client->identity->name.size);
    memcpy(text + 2 + client->identity->name.size, client->identity->password.data, client->identity->password.size);
    return bytes_of(text, size);
}

static struct bytes write_first(struct sasl_client *client)
{
    const struct string name = scram_escape(client->identity->name, &client->arena);

    client->first_bare = arena_format(&client->arena, "n=%.*s,r=%.*s%s", STRING_ARGS(name), STRING_ARGS(client->nonce),
                                      client->identity->delegated ? ",tokenauth=true" : "");
    return bytes_of_string(arena_format(&client->arena, "n,,%.*s", STRING_ARGS(client->first_bare)));
}

static void salt_password(const struct sasl_client *client, const struct scram_challenge *challenge,
                          struct scram_key *salted)
{
    const struct bytes password = bytes_of_string(client->identity->password);
    struct sasl_key_cache *cache = client->identity->cache;
    struct scram_key source = {{0}};
    bool cached = false;

    scram_hmac(client->mechanism, password, challenge->salt, &source);
    if (cache != NULL && !atomic_exchange(&cache->busy, true)) {
        cached = cache->iterations == challenge->iterations && scram_equal(&cache->source, &source, sizeof(source));
        *salted = cache->salted;
        atomic_store(&cache->busy, false);
    }
    if (!cached) {
        scram_salt_password(client->mechanism, password, challenge->salt, challenge->iterations, salted);
    }
    if (!cached && cache != NULL && !atomic_exchange(&cache->busy, true)) {
        cache->iterations = challenge->iterations;
        cache->source = source;
        cache->salted = *salted;
        atomic_store(&cache->busy, false);
    }
    scram_cleanse(&source, sizeof(source));
}

static enum status write_final(struct sasl_client *client, struct string answer, struct bytes *message)
{
    const size_t size = scram_key_size(client->mechanism);
    struct scram_challenge challenge;
    struct scram_credential credential;
    struct scram_key salted;
    struct scram_key proof;
    struct string final;
    struct string text;

    if (scram_read_challenge(answer, &client->arena, &challenge) != STATUS_OK ||
        challenge.iterations < SCRAM_ITERATIONS_MIN || challenge.iterations > SASL_CLIENT_ITERATIONS_MAX ||
        challenge.nonce.size <= client->nonce.size ||
        memcmp(challenge.nonce.data, client->nonce.data, client->nonce.size) != 0) {
        return STATUS_INVALID;
    }
    final = arena_format(&client->arena, "c=biws,r=%.*s", STRING_ARGS(challenge.nonce));
    text = scram_signed_text(client->first_bare, answer, final, &client->arena);
    salt_password(client, &challenge, &salted);
    scram_prove(client->mechanism, &salted, text, &proof);
    scram_make_keys(client->mechanism, &salted, &credential);
    scram_hmac(client->mechanism, bytes_of(credential.server_key.data, size), bytes_of_string(text),
               &client->signature);
    scram_cleanse(&salted, sizeof(salted));
    *message = bytes_of_string(
        arena_format(&client->arena, "%.*s,%.*s", STRING_ARGS(final),
                     STRING_ARGS(scram_write_bytes('p', bytes_of(proof.data, size), &client->arena))));
    return STATUS_OK;
}

/* A server that does not know the credential could not have signed. */
static enum status check_signature(struct sasl_client *client, struct string answer)
{
    const size_t size = scram_key_size(client->mechanism);
    struct bytes signature;

    if (answer.size < 2 || memcmp(answer.data, "v=", 2) != 0 ||
        base64_read((struct string){answer.data + 2, answer.size - 2}, &client->arena, &signature) != STATUS_OK ||
        signature.size != size || !scram_equal(signature.data, client->signature.data, size)) {
        return STATUS_INVALID;
    }
    return STATUS_OK;
}

/* RFC 7628: an empty answer accepts the token. Any other is an error, which the client must acknowledge. */
static enum status step_bearer(struct sasl_client *client, struct string answer, struct bytes *message)
{
    static const struct string before = {"n,,\1auth=Bearer ", 16};
    struct string token;
    char *text;

    if (client->sent++ > 0) {
        *message = answer.size > 0 ? bytes_of("\1", 1) : BYTES_NULL;
        return client->sent == 2 ? STATUS_OK : STATUS_INVALID;
    }
    token = client->identity->bearer_token(client->identity, &client->arena);
    text = token.size > 0 ? arena_alloc(&client->arena, before.size + token.size + 2) : NULL;
    if (text == NULL) {
        return STATUS_NOT_FOUND;
    }
    memcpy(text, before.data, before.size);
    memcpy(text + before.size, token.data, token.size);
    memset(text + before.size + token.size, '\1', 2);
    *message = bytes_of(text, before.size + token.size + 2);
    return STATUS_OK;
}

enum status sasl_client_step(struct sasl_client *client, struct bytes answer, struct bytes *message)
{
    struct string text;

    if (answer.size > MESSAGE_MAX) {
        return STATUS_INVALID;
    }
    text = arena_copy_string(&client->arena, (struct string){answer.size > 0 ? (const char *)answer.data : "",
                                                             answer.size});
    *message = BYTES_NULL;
    if (client->mechanism == SASL_OAUTHBEARER) {
        return step_bearer(client, text, message);
    }
    switch (client->sent++) {
    case 0:
        *message = client->mechanism == SASL_PLAIN ? write_plain(client) : write_first(client);
        return STATUS_OK;
    case 1:
        return client->mechanism == SASL_PLAIN ? STATUS_OK : write_final(client, text, message);
    case 2:
        return check_signature(client, text);
    default:
        return STATUS_INVALID;
    }
}

/* SCRAM's keys and messages. */
#include "common/sasl/scram.h"

#include "common/base/assert.h"
#include "common/base/base64.h"
#include "common/base/endian.h"

#include <openssl/crypto.h>
#include <openssl/evp.h>
#include <openssl/hmac.h>

#include <inttypes.h>
#include <strings.h>

static const EVP_MD *hash_of(enum sasl_mechanism mechanism)
{
    ASSERT(mechanism != SASL_PLAIN);
    return mechanism == SASL_SCRAM_SHA_256 ? EVP_sha256() : EVP_sha512();
}

void scram_salt_password(enum sasl_mechanism mechanism, struct bytes password, struct bytes salt, int32_t iterations,
                         struct scram_key *salted)
{
    const int done = PKCS5_PBKDF2_HMAC((const char *)password.data, (int)password.size, salt.data, (int)salt.size,
                                       iterations, hash_of(mechanism), (int)scram_key_size(mechanism), salted->data);

    ASSERT(done == 1);
}

void scram_hmac(enum sasl_mechanism mechanism, struct bytes key, struct bytes text, struct scram_key *out)
{
    unsigned size = SCRAM_KEY_MAX;

    ASSERT(HMAC(hash_of(mechanism), key.data, (int)key.size, text.data, text.size, out->data, &size) != NULL);
}

static void hash(enum sasl_mechanism mechanism, const struct scram_key *key, struct scram_key *out)
{
    ASSERT(EVP_Digest(key->data, scram_key_size(mechanism), out->data, NULL, hash_of(mechanism), NULL) == 1);
}

static struct bytes key_bytes(enum sasl_mechanism mechanism, const struct scram_key *key)
{
    return bytes_of(key->data, scram_key_size(mechanism));
}

static void client_key(enum sasl_mechanism mechanism, const struct scram_key *salted, struct scram_key *key)
{
    scram_hmac(mechanism, key_bytes(mechanism, salted), bytes_of_string(STRING("Client Key")), key);
}

void scram_make_keys(enum sasl_mechanism mechanism, const struct scram_key *salted,
                     struct scram_credential *credential)
{
    struct scram_key key;

    client_key(mechanism, salted, &key);
    hash(mechanism, &key, &credential->stored_key);
    scram_hmac(mechanism, key_bytes(mechanism, salted), bytes_of_string(STRING("Server Key")), &credential->server_key);
    scram_cleanse(&key, sizeof(key));
}

bool scram_equal(const void *a, const void *b, size_t size)
{
    return CRYPTO_memcmp(a, b, size) == 0;
}

void scram_cleanse(void *secret, size_t size)
{
    OPENSSL_cleanse(secret, size);
}

struct string scram_make_nonce(const uint8_t secret[SASL_SECRET_SIZE], const uint64_t number[2], struct arena *arena)
{
    struct scram_key key;

    scram_hmac(SASL_SCRAM_SHA_256, bytes_of(secret, SASL_SECRET_SIZE), bytes_of(number, 2 * sizeof(*number)), &key);
    return arena_format(arena, "%016" PRIx64 "%016" PRIx64, load_u64(key.data), load_u64(key.data + 8));
}

static void mix(struct scram_key *key, const uint8_t *with, size_t size)
{
    for (size_t i = 0; i < size; i++) {
        key->data[i] ^= with[i];
    }
}

void scram_prove(enum sasl_mechanism mechanism, const struct scram_key *salted, struct string signed_text,
                 struct scram_key *proof)
{
    struct scram_key key;
    struct scram_key stored;

    client_key(mechanism, salted, &key);
    hash(mechanism, &key, &stored);
    scram_hmac(mechanism, key_bytes(mechanism, &stored), bytes_of_string(signed_text), proof);
    mix(proof, key.data, scram_key_size(mechanism));
    scram_cleanse(&key, sizeof(key));
}

bool scram_check(enum sasl_mechanism mechanism, const struct scram_credential *credential, struct string signed_text,
                 struct bytes proof)
{
    const size_t size = scram_key_size(mechanism);
    struct scram_key key;
    struct scram_key stored;

    if (proof.size != size) {
        return false;
    }
    scram_hmac(mechanism, key_bytes(mechanism, &credential->stored_key), bytes_of_string(signed_text), &key);
    mix(&key, proof.data, size);
    hash(mechanism, &key, &stored);
    scram_cleanse(&key, sizeof(key));
    return scram_equal(stored.data, credential->stored_key.data, size);
}

/* Takes what stands before the next comma, and the comma. */
static struct string take_item(struct string *rest)
{
    const char *comma = rest->size > 0 ? memchr(rest->data, ',', rest->size) : NULL;
    const size_t size = comma != NULL ? (size_t)(comma - rest->data) : rest->size;
    const struct string item = {rest->data, size};
    const size_t taken = comma != NULL ? size + 1 : size;

    rest->data += taken;
    rest->size -= taken;
    return item;
}

/* The value of the next item, which must be "NAME=value" with a value. */
static bool take_value(struct string *rest, char name, struct string *value)
{
    const struct string item = take_item(rest);

    if (item.size <= 2 || item.data[0] != name || item.data[1] != '=') {
        return false;
    }
    *value = (struct string){item.data + 2, item.size - 2};
    return true;
}

/* "=2C" and "=3D" become ',' and '='; no other '=' may be there, and no zero byte. */
static enum status unescape(struct string text, struct arena *arena, struct string *name)
{
    char *out = arena_alloc(arena, text.size + 1);
    size_t size = 0;

    if (out == NULL || text.size > SCRAM_NAME_MAX) {
        return STATUS_TOO_LARGE;
    }
    for (size_t i = 0; i < text.size; i++) {
        const struct string code = {text.data + i, text.size - i < 3 ? text.size - i : 3};
        const bool coded = string_is(code, "=2C") || string_is(code, "=3D");

        if (text.data[i] == '\0' || (text.data[i] == '=' && !coded)) {
            return STATUS_INVALID;
        }
        out[size++] = !coded ? text.data[i] : code.data[1] == '2' ? ',' : '=';
        i += coded ? 2 : 0;
    }
    *name = (struct string){out, size};
    return STATUS_OK;
}

struct string scram_escape(struct string name, struct arena *arena)
{
    char *out = arena_need(arena, 3 * name.size + 1, 1);
    size_t size = 0;

    for (size_t i = 0; i < name.size; i++) {
        if (name.data[i] == ',' || name.data[i] == '=') {
            out[size++] = '=';
            out[size++] = name.data[i] == ',' ? '2' : '3';
            out[size++] = name.data[i] == ',' ? 'C' : 'D';
        } else {
            out[size++] = name.data[i];
        }
    }
    return (struct string){out, size};
}

enum status scram_read_first(struct string message, struct arena *arena, struct scram_first *first)
{
    struct string rest = message;
    struct string text;
    enum status status = STATUS_OK;

    *first = (struct scram_first){.authorization = STRING_NULL, .extensions = STRING_NULL};
    text = take_item(&rest);
    /* 'y': the client could bind to a TLS channel and believes that we cannot, which is so. */
    if (!string_is(text, "n") && !string_is(text, "y")) {
        return STATUS_UNSUPPORTED;
    }
    text = take_item(&rest);
    if (text.size > 0) {
        struct string item = text;

        if (!take_value(&item, 'a', &text)) {
            return STATUS_INVALID;
        }
        status = unescape(text, arena, &first->authorization);
    }
    first->header = (struct string){message.data, (size_t)(rest.data - message.data)};
    first->bare = rest;
    if (status != STATUS_OK || !take_value(&rest, 'n', &text)) {
        return STATUS_INVALID;
    }
    status = unescape(text, arena, &first->name);
    if (status != STATUS_OK || !take_value(&rest, 'r', &first->nonce)) {
        return STATUS_INVALID;
    }
    if (rest.size > 0) {
        first->extensions = rest;
    }
    while (rest.size > 0 && !first->token) {
        text = take_item(&rest);
        /* Kafka reads the value as a Java boolean, which ignores case. */
        first->token = text.size == STRING("tokenauth=true").size && memcmp(text.data, "tokenauth=", 10) == 0 &&
                       strncasecmp(text.data + 10, "true", 4) == 0;
    }
    return STATUS_OK;
}

static enum status read_number(struct string text, int32_t *number)
{
    int64_t value = 0;

    for (size_t i = 0; i < text.size; i++) {
        if (text.data[i] < '0' || text.data[i] > '9' || value > INT32_MAX / 10) {
            return STATUS_INVALID;
        }
        value = value * 10 + (text.data[i] - '0');
    }
    *number = (int32_t)value;
    return value > 0 && value <= INT32_MAX ? STATUS_OK : STATUS_INVALID;
}

enum status scram_read_challenge(struct string message, struct arena *arena, struct scram_challenge *challenge)
{
    struct string rest = message;
    struct string salt;
    struct string iterations;
    enum status status;

    if (!take_value(&rest, 'r', &challenge->nonce) || !take_value(&rest, 's', &salt) ||
        !take_value(&rest, 'i', &iterations)) {
        return STATUS_INVALID;
    }
    status = base64_read(salt, arena, &challenge->salt);
    return status == STATUS_OK ? read_number(iterations, &challenge->iterations) : status;
}

enum status scram_read_final(struct string message, struct arena *arena, struct scram_final *final)
{
    struct string rest = message;
    struct string proof = STRING_NULL;

    if (!take_value(&rest, 'c', &final->binding) || !take_value(&rest, 'r', &final->nonce)) {
        return STATUS_INVALID;
    }
    /* Extensions may stand before the proof, which is the last. */
    while (rest.size > 0) {
        const char *before = rest.data - 1;

        proof = take_item(&rest);
        final->without_proof = (struct string){message.data, (size_t)(before - message.data)};
    }
    if (proof.size < 3 || memcmp(proof.data, "p=", 2) != 0) {
        return STATUS_INVALID;
    }
    return base64_read((struct string){proof.data + 2, proof.size - 2}, arena, &final->proof);
}

struct string scram_base64(struct bytes bytes, struct arena *arena)
{
    struct buffer text;
    struct string copy;

    buffer_init(&text);
    base64_append(&text, bytes);
    copy = arena_copy_string(arena, (struct string){(const char *)text.data, text.size});
    buffer_deinit(&text);
    return copy;
}

struct string scram_write_bytes(char attribute, struct bytes bytes, struct arena *arena)
{
    return arena_format(arena, "%c=%.*s", attribute, STRING_ARGS(scram_base64(bytes, arena)));
}

struct string scram_write_challenge(const struct scram_challenge *challenge, struct arena *arena)
{
    return arena_format(arena, "r=%.*s,%.*s,i=%d", STRING_ARGS(challenge->nonce),
                        STRING_ARGS(scram_write_bytes('s', challenge->salt, arena)), (int)challenge->iterations);
}

struct string scram_signed_text(struct string first_bare, struct string challenge, struct string final_without_proof,
                                struct arena *arena)
{
    return arena_format(arena, "%.*s,%.*s,%.*s", STRING_ARGS(first_bare), STRING_ARGS(challenge),
                        STRING_ARGS(final_without_proof));
}

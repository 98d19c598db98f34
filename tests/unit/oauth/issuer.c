/* See issuer.h. */
#include "tests/unit/oauth/issuer.h"

#include "common/base/assert.h"

#include <openssl/core_names.h>
#include <openssl/ec.h>

#define HALF 32

struct string issuer_encode(struct bytes bytes, struct arena *arena)
{
    char *text = arena_need(arena, bytes.size * 2 + 5, 1);
    size_t size = (size_t)EVP_EncodeBlock((uint8_t *)text, bytes.data, (int)bytes.size);

    while (size > 0 && text[size - 1] == '=') {
        text[--size] = '\0';
    }
    for (size_t i = 0; i < size; i++) {
        text[i] = text[i] == '+' ? '-' : text[i] == '/' ? '_' : text[i];
    }
    return (struct string){text, size};
}

struct string issuer_key_set(const EVP_PKEY *key, const char *members, struct arena *arena)
{
    uint8_t point[1 + 2 * HALF];
    size_t size;

    ASSERT(EVP_PKEY_get_octet_string_param(key, OSSL_PKEY_PARAM_PUB_KEY, point, sizeof(point), &size) == 1);
    return arena_format(arena, "{\"keys\":[{%s\"kty\":\"EC\",\"crv\":\"P-256\",\"x\":\"%s\",\"y\":\"%s\"}]}", members,
                        issuer_encode(bytes_of(point + 1, HALF), arena).data,
                        issuer_encode(bytes_of(point + 1 + HALF, HALF), arena).data);
}

struct string issuer_sign(EVP_PKEY *key, struct string header, struct string claims, struct arena *arena)
{
    const struct string text = arena_format(arena, "%s.%s", issuer_encode(bytes_of_string(header), arena).data,
                                            issuer_encode(bytes_of_string(claims), arena).data);
    EVP_MD_CTX *digest = EVP_MD_CTX_new();
    uint8_t der[4 * HALF];
    const uint8_t *at = der;
    size_t size = sizeof(der);
    uint8_t signature[2 * HALF];
    ECDSA_SIG *pair;

    ASSERT(EVP_DigestSignInit(digest, NULL, EVP_sha256(), NULL, key) == 1);
    ASSERT(EVP_DigestSign(digest, der, &size, (const uint8_t *)text.data, text.size) == 1);
    pair = d2i_ECDSA_SIG(NULL, &at, (long)size);
    BN_bn2binpad(ECDSA_SIG_get0_r(pair), signature, HALF);
    BN_bn2binpad(ECDSA_SIG_get0_s(pair), signature + HALF, HALF);
    ECDSA_SIG_free(pair);
    EVP_MD_CTX_free(digest);
    return arena_format(arena, "%s.%s", text.data, issuer_encode(bytes_of(signature, sizeof(signature)), arena).data);
}

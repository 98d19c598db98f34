/* Makes key sets and ES256 tokens for tests. The conformance suite covers the other algorithms. */
#ifndef TESTS_OAUTH_ISSUER_H
#define TESTS_OAUTH_ISSUER_H

#include "common/base/arena.h"

#include <openssl/evp.h>

/* All results live in `arena` and have a zero byte behind them. `key` is from EVP_EC_gen("P-256"). */
struct string issuer_encode(struct bytes bytes, struct arena *arena);
/* A set with this one key. `members` go into its object first, each with a comma behind it. */
struct string issuer_key_set(const EVP_PKEY *key, const char *members, struct arena *arena);
/* Header and claims may have up to 8 KiB each. */
struct string issuer_sign(EVP_PKEY *key, struct string header, struct string claims, struct arena *arena);

#endif

/* The secret of a delegation token (KIP-48), which every server derives from the token's id. Its holder authenticates
 * by SCRAM with the id as user name, the secret in base64 as password, and the extension tokenauth=true. */
#ifndef SASL_TOKEN_H
#define SASL_TOKEN_H

#include "common/sasl/scram.h"

#define TOKEN_HMAC_SIZE SCRAM_KEY_MAX

/* `key` is delegation.token.secret.key. The result has TOKEN_HMAC_SIZE bytes and lives in `arena`. */
static inline struct bytes token_hmac(struct string key, struct string id, struct arena *arena)
{
    struct scram_key *hmac = arena_need(arena, 1, sizeof(*hmac));

    scram_hmac(SASL_SCRAM_SHA_512, bytes_of_string(key), bytes_of_string(id), hmac);
    return bytes_of(hmac->data, TOKEN_HMAC_SIZE);
}

#endif

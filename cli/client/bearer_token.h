/* The token with which a command authenticates by OAUTHBEARER: the value of sasl.oauthbearer.token, or the contents of
 * the file in the Java client's sasl.oauthbearer.token.endpoint.url=file:PATH. */
#ifndef CLI_BEARER_TOKEN_H
#define CLI_BEARER_TOKEN_H

#include "cli/client/property_options.h"
#include "common/sasl/client.h"

/* Makes `identity` present that token. A file is read again for each authentication, so a long command picks up a
 * renewed token. Borrows `given`. False after an error line. */
MUST_USE bool bearer_token_take(const struct property_options *given, struct sasl_identity *identity);

#endif

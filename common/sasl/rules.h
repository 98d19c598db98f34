/* The SASL settings of a listener, which security/credentials.h builds and rpc/server/server_authenticator.h
 * applies. */
#ifndef SASL_RULES_H
#define SASL_RULES_H

#include "common/sasl/client.h"
#include "common/sasl/server.h"

struct bearer_rules;

/* Built at start-up and immutable afterwards, so all loops may read it. */
struct sasl_rules {
    bool offered[SASL_ALL_MECHANISMS];
    const struct bearer_rules *bearer; /* NULL unless OAUTHBEARER is offered */
    const struct jaas *plain;         /* the listener's configured PLAIN users; NULL: none */
    const struct sasl_member *member; /* the user that cluster members authenticate as; NULL: none */
    const uint8_t *secret;            /* SASL_SECRET_SIZE random bytes of this process */
    uint32_t message_size_max;        /* size limit in bytes of a request before authentication */
    uint64_t session_ns;              /* a client must re-authenticate after this time; 0: never */
    uint64_t failure_delay_ns;        /* delay of the response to a failed authentication */
};

#endif

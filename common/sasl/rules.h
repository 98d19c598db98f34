/* What the configuration says of signing in: to those who are called, and to those who call. */
#ifndef SASL_RULES_H
#define SASL_RULES_H

#include "common/sasl/client.h"
#include "common/sasl/server.h"

/* Of one listener. Made at start, read by all loops. */
struct sasl_rules {
    bool offered[SASL_MECHANISMS];
    const struct jaas *plain;          /* its own users, for PLAIN; NULL: none */
    const struct sasl_member *member;  /* whom the members of the cluster sign in as; NULL: nobody */
    const uint8_t *secret;             /* of SASL_SECRET_SIZE bytes */
    uint32_t message_size_max;         /* bytes of a request before somebody has signed in */
    uint64_t session_ns;               /* then he has to sign in again; 0: never */
    uint64_t failure_delay_ns;         /* before a failed login is answered */
};

#endif

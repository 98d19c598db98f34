/* How the connections of a listener are secured, in Kafka's words and numbers. */
#ifndef ENV_SECURITY_H
#define ENV_SECURITY_H

#include "common/base/attributes.h"
#include "common/base/bytes.h"

/* As registrations of nodes carry them. */
enum security_protocol {
    SECURITY_PLAINTEXT = 0,
    SECURITY_SSL = 1,
    SECURITY_SASL_PLAINTEXT = 2,
    SECURITY_SASL_SSL = 3,
    SECURITY_PROTOCOLS,
};

/* In capitals or not; false if `text` names none. */
MUST_USE bool security_protocol_parse(struct string text, enum security_protocol *protocol);

static inline bool security_is_encrypted(enum security_protocol protocol)
{
    return protocol == SECURITY_SSL || protocol == SECURITY_SASL_SSL;
}

/* Whether clients must authenticate with SASL first. */
static inline bool security_needs_sasl(enum security_protocol protocol)
{
    return protocol == SECURITY_SASL_PLAINTEXT || protocol == SECURITY_SASL_SSL;
}

#endif

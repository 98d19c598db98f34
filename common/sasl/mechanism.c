/* Names of the mechanisms. */
#include "common/sasl/mechanism.h"

static const char *const names[SASL_ALL_MECHANISMS] = {"PLAIN", "SCRAM-SHA-256", "SCRAM-SHA-512", "OAUTHBEARER"};

const char *sasl_mechanism_name(enum sasl_mechanism mechanism)
{
    return names[mechanism];
}

bool sasl_mechanism_find(struct string name, enum sasl_mechanism *mechanism)
{
    for (int i = 0; i < SASL_ALL_MECHANISMS; i++) {
        if (string_is(name, names[i])) {
            *mechanism = (enum sasl_mechanism)i;
            return true;
        }
    }
    return false;
}

/* Protocols by name. */
#include "common/env/security.h"

#include <strings.h>

static const char *const names[SECURITY_PROTOCOLS] = {
    [SECURITY_PLAINTEXT] = "PLAINTEXT",
    [SECURITY_SSL] = "SSL",
    [SECURITY_SASL_PLAINTEXT] = "SASL_PLAINTEXT",
    [SECURITY_SASL_SSL] = "SASL_SSL",
};

bool security_protocol_parse(struct string text, enum security_protocol *protocol)
{
    for (int i = 0; i < SECURITY_PROTOCOLS; i++) {
        if (strlen(names[i]) == text.size && strncasecmp(names[i], text.data, text.size) == 0) {
            *protocol = (enum security_protocol)i;
            return true;
        }
    }
    return false;
}

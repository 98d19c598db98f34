/* The SASL credentials with which a command authenticates, from the properties of the command line or the profile:
 * sasl.mechanism with librdkafka's sasl.username and sasl.password, or with the Java client's sasl.jaas.config. */
#ifndef CLI_IDENTITY_H
#define CLI_IDENTITY_H

#include "cli/client/property_options.h"
#include "common/sasl/client.h"

struct identity {
    struct sasl_identity sasl;
    uint8_t secret[SASL_SECRET_SIZE];
    struct arena arena;
};

/* Free `*identity` with identity_destroy; it is NULL without SASL. False after an error line. Borrows `given`. */
MUST_USE bool identity_read(const struct property_options *given, struct identity **identity);
void identity_destroy(struct identity *identity); /* NULL is allowed */

/* A line of warning if the file at `path`, which holds `text`, has a password and others can read it. */
void identity_check_file(const char *path, struct string text);

#endif

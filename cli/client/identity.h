/* As whom a command signs in, by the properties that the command line or the profile gives: sasl.mechanism with
 * sasl.username and sasl.password as librdkafka has them, or sasl.jaas.config as Kafka's own clients. */
#ifndef CLI_IDENTITY_H
#define CLI_IDENTITY_H

#include "cli/client/property_options.h"
#include "common/sasl/client.h"

struct identity {
    struct sasl_identity sasl;
    uint8_t secret[SASL_SECRET_SIZE];
    struct arena arena;
};

/* `*identity` is for identity_destroy, or NULL if nobody has to sign in. False after an error line. Borrows `given`. */
MUST_USE bool identity_read(const struct property_options *given, struct identity **identity);
void identity_destroy(struct identity *identity); /* NULL is allowed */

/* A line of warning if the file at `path`, which holds `text`, has a password and others can read it. */
void identity_check_file(const char *path, struct string text);

#endif

/* How a command's connections are secured, by the properties that the command line or the profile gives: those of
 * Kafka's clients (ssl.truststore.location, ssl.keystore.location) or of librdkafka (ssl.ca.location,
 * ssl.certificate.location, ssl.key.location). Files are PEM, PKCS12 or JKS. */
#ifndef CLI_CREDENTIALS_H
#define CLI_CREDENTIALS_H

#include "cli/client/property_options.h"
#include "common/env/disk.h"
#include "common/env/security.h"

struct tls;

/* What security.protocol says; PLAINTEXT if it is not given. False after an error line. */
MUST_USE bool credentials_protocol(const struct property_options *given, enum security_protocol *protocol);
/* `*tls` is for tls_destroy, or NULL if connections are plain. False after an error line. Borrows `given`. */
MUST_USE bool credentials_read(const struct property_options *given, struct disk *disk, struct tls **tls);

#endif

/* The supported SASL mechanisms and their names. */
#ifndef SASL_MECHANISM_H
#define SASL_MECHANISM_H

#include "common/base/bytes.h"

/* The SCRAM values are Kafka's, as used in requests and metadata records. */
enum sasl_mechanism { SASL_PLAIN = 0, SASL_SCRAM_SHA_256 = 1, SASL_SCRAM_SHA_512 = 2, SASL_OAUTHBEARER = 3 };

/* The number of mechanisms that use a password. They come first, and tables of credentials have this size. */
#define SASL_MECHANISMS 3
/* The number of all mechanisms. */
#define SASL_ALL_MECHANISMS 4

/* The size in bytes of a SCRAM mechanism's keys. */
static inline size_t scram_key_size(enum sasl_mechanism mechanism)
{
    return mechanism == SASL_SCRAM_SHA_256 ? 32 : 64;
}

/* Returns a static string such as "SCRAM-SHA-512". */
const char *sasl_mechanism_name(enum sasl_mechanism mechanism);
/* Looks up a mechanism by the name that clients and configurations use. Returns false if it is not supported. */
bool sasl_mechanism_find(struct string name, enum sasl_mechanism *mechanism);

#endif

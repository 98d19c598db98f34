/* Signature Version 4 for S3. libcurl can sign too, but its versions 8.14 to 8.18 sign a plus in a query wrongly. */
#ifndef STORE_S3_SIGNATURE_H
#define STORE_S3_SIGNATURE_H

#include "common/base/arena.h"
#include "common/store/s3/keys.h"

/* So many headers a signature adds at most. */
#define S3_SIGNATURE_HEADERS 5

struct s3_signing {
    const struct s3_keys *keys;
    const char *region;
    const char *time; /* in UTC: 20130524T000000Z */
    const char *method;
    const char *url;          /* in canonical form, as those of request.h are */
    const char *payload_hash; /* SHA-256 in hexadecimal, or UNSIGNED-PAYLOAD */
};

/* Signs a request with its `count` headers, each "name: value" with a lower-case name and without repeated blanks. Adds
 * its own, including the host, which live in `arena`; reorders all; and returns the new count. */
size_t s3_sign(const struct s3_signing *signing, const char **headers, size_t count, struct arena *arena);

#endif

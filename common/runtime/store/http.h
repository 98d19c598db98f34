/* HTTP requests to S3 and to the sources of its credentials. Blocking and thread-safe. Connections are reused, and
 * redirects are not followed. */
#ifndef RUNTIME_STORE_HTTP_H
#define RUNTIME_STORE_HTTP_H

#include "common/env/store.h"
#include "common/store/s3/keys.h"

#define STORE_HTTP_HEADERS_MAX 4

struct store_http;

struct store_http_request {
    const char *method;
    const char *url;
    const char *headers[STORE_HTTP_HEADERS_MAX]; /* as s3_sign needs them, if signed; NULL ones are skipped */
    const char *range;                           /* "FIRST-LAST"; may be NULL */
    const struct store_body *body;               /* may be NULL */
    const struct s3_keys *keys;                  /* sign the request for S3; may be NULL */
    bool direct;                                 /* ignore a proxy that the environment names */
    size_t size_max;                             /* of the body of a successful response */
};

struct store_http_response {
    long status;
    struct buffer *body; /* the caller's; the body is appended, of a failure only its start */
    bool has_crc32c;     /* it has the header x-amz-checksum-crc32c */
    int64_t range_start; /* by its Content-Range; -1: it has none */
    /* The request was signed with a wrong time, according to the response's Date. Later ones get the server's time. */
    bool clock_corrected;
};

/* Borrows the texts; `authorities` is as in struct download. NULL with `*problem` set if libcurl is missing or old. */
struct store_http *store_http_create(const char *authorities, const char *region, uint32_t timeout_ms,
                                     const char **problem);
void store_http_destroy(struct store_http *http); /* NULL is allowed */

/* OK: a response has arrived, with whatever status. TOO_LARGE: it exceeds `size_max`. Otherwise as store_put. */
MUST_USE enum status store_http_send(struct store_http *http, struct store_call *call,
                                     const struct store_http_request *request, struct store_http_response *response);

/* The wall clock, with that correction. */
int64_t store_http_now_ms(const struct store_http *http);

static inline bool store_http_succeeded(const struct store_http_response *response)
{
    return response->status >= 200 && response->status < 300;
}

#endif

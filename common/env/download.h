/* Downloads of small documents over HTTP and HTTPS. common/runtime has the implementation. */
#ifndef ENV_DOWNLOAD_H
#define ENV_DOWNLOAD_H

#include "common/base/buffer.h"

#define DOWNLOAD_PROBLEM_MAX 256

struct download {
    const char *url;
    const char *authorities; /* PEM file with the trusted CA certificates; NULL: the system's */
    const char *token;       /* is sent as "Authorization: Bearer"; NULL: none */
    const char *user;        /* with `password`, for basic authentication; NULL: none */
    const char *password;
    size_t size_max;         /* bytes */
    uint32_t timeout_ms;     /* for the whole transfer */
    const bool *cancelled;   /* read atomically; once it is true, the transfer fails within about a second */
};

/* Appends the body of a 200 response to `body`. Blocks, so it belongs on a worker. Redirects are not followed. Returns
 * false with a sentence in `problem` on any failure. */
typedef bool (*download_function)(const struct download *download, struct buffer *body,
                                  char problem[DOWNLOAD_PROBLEM_MAX]);

#endif

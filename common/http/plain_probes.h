/* Plain HTTP on a port with TLS, so that a health probe works whichever scheme it was configured with. The first byte
 * of a connection tells the two apart. A plain connection gets one response, and its headers, which may hold a
 * password, are not parsed. On the listener's thread. */
#ifndef HTTP_PLAIN_PROBES_H
#define HTTP_PLAIN_PROBES_H

#include "common/http/http.h"

/* Private. */
struct plain_probe {
    const struct http_options *options;
    int descriptor;
    bool encrypted; /* the first byte has begun a TLS handshake */
};

/* Takes over the reads of a new connection's GnuTLS session. `probe` and `options`, which must have `plain`, are
 * borrowed until the connection closes. */
void plain_probe_watch(struct plain_probe *probe, const struct http_options *options, void *session, int descriptor);

#endif

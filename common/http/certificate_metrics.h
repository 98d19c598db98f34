/* When the certificates of a server's listeners end. */
#ifndef HTTP_CERTIFICATE_METRICS_H
#define HTTP_CERTIFICATE_METRICS_H

#include "common/config/config.h"
#include "common/metrics/exposition.h"

struct security;

/* On any thread. Nothing if no listener has TLS. */
void certificate_facts_write(const struct config *config, const struct security *security, struct exposition *out);

#endif

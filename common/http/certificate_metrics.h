/* When the certificates of a server's listeners end. */
#ifndef HTTP_CERTIFICATE_METRICS_H
#define HTTP_CERTIFICATE_METRICS_H

#include "common/config/config.h"
#include "common/metrics/exposition.h"

struct keystore;

/* On any thread. Nothing if no listener has TLS. */
void certificate_metrics_write(const struct config *config, const struct keystore *security, struct exposition *out);

#endif

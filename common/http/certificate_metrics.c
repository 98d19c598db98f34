/* Certificates as metrics: see certificate_metrics.h. */
#include "common/http/certificate_metrics.h"

#include "common/config/tls_config.h"
#include "common/security/keystore.h"
#include "common/tls/tls.h"

void certificate_metrics_write(const struct config *config, const struct keystore *security, struct exposition *out)
{
    const struct tls_listener *listeners;
    struct arena arena;
    bool begun = false;
    size_t count;

    arena_init(&arena, SIZE_MAX / 2);
    listeners = tls_config_listeners(config, &arena, &count);
    for (size_t i = 0; i < count; i++) {
        const struct metric_label listener = {"listener", listeners[i].listener.name};
        struct tls *tls = listeners[i].accepts ? keystore_of_listener(security, listener.value) : NULL;
        const int64_t expires_ms = tls != NULL ? tls_expires_ms(tls) : INT64_MAX;

        if (expires_ms == INT64_MAX) {
            continue;
        }
        if (!begun) {
            exposition_family(out, METRIC_GAUGE, "millrace_certificate_expiry_timestamp_seconds",
                              "Expiry time of the listener's TLS certificate, in seconds since the Unix epoch.");
            begun = true;
        }
        exposition_number(out, &listener, 1, (double)expires_ms / 1000);
    }
    arena_deinit(&arena);
}

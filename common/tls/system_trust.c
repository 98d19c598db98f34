/* See system_trust.h. */
#include "common/tls/system_trust.h"

#include <stddef.h>
#include <unistd.h>

const char *system_trust_fallback(const char *built_in)
{
    static const char *const files[] = {
        "/etc/ssl/certs/ca-certificates.crt",                /* Debian, Ubuntu, Arch */
        "/etc/pki/tls/certs/ca-bundle.crt",                  /* Red Hat, Amazon Linux */
        "/etc/pki/ca-trust/extracted/pem/tls-ca-bundle.pem", /* Fedora */
        "/etc/ssl/ca-bundle.pem",                            /* SUSE */
        NULL,
    };
    const char *const *file = files;

    if (built_in == NULL || access(built_in, F_OK) == 0) {
        return NULL;
    }
    while (*file != NULL && access(*file, F_OK) != 0) {
        file++;
    }
    return *file;
}

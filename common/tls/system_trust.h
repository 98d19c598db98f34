/* Finds the system's CA certificates for a library that was built for another distribution, as those in the archive and
 * the wheel are. */
#ifndef TLS_SYSTEM_TRUST_H
#define TLS_SYSTEM_TRUST_H

/* The PEM file to trust instead of `built_in`, the file or directory that a library uses by default. NULL if that
 * default stays: it is NULL or exists, or this system has no known file. The result is static. */
const char *system_trust_fallback(const char *built_in);

#endif

/* libcurl, loaded on first use instead of being linked: it brings some thirty libraries (Kerberos, LDAP, SSH), which
 * every start of every program would have to map. */
#ifndef RUNTIME_LIBCURL_H
#define RUNTIME_LIBCURL_H

#include <curl/curl.h>
#include <stdbool.h>

#define LIBCURL_MISSING "libcurl.so.4 cannot be loaded: install libcurl4"

struct libcurl {
    CURL *(*init)(void);
    CURLcode (*set)(CURL *handle, CURLoption option, ...);
    CURLcode (*perform)(CURL *handle);
    CURLcode (*get)(CURL *handle, CURLINFO info, ...);
    void (*reset)(CURL *handle);
    void (*cleanup)(CURL *handle);
    curl_version_info_data *(*version)(CURLversion age);
};

/* May be called on any thread. The library stays loaded. */
bool libcurl_load(struct libcurl *curl);

/* What all transfers have in common. */
struct libcurl_transfer {
    const char *url;
    const char *authorities; /* PEM file with the trusted CA certificates; NULL: the system's */
    const bool *cancelled;   /* read atomically; once it is true, the transfer fails within about a second */
    char *problem;           /* CURL_ERROR_SIZE bytes for libcurl's message */
    size_t (*receive)(char *data, size_t one, size_t size, void *context);
    void *context;
};

/* Borrows what `transfer` points to until the handle is reset. */
bool libcurl_prepare(const struct libcurl *curl, CURL *handle, const struct libcurl_transfer *transfer);

/* Stores the address of the function `name` of a dlopen handle at `function`. False if it has none. */
bool library_find(void *library, const char *name, void *function);

#endif

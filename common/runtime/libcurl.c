/* See libcurl.h. */
#include "common/runtime/libcurl.h"

#include "common/base/version.h"
#include "common/tls/system_trust.h"

#include <dlfcn.h>
#include <string.h>

/* CURLOPT_QUICK_EXIT, which headers before 7.87 lack. */
#define OPTION_QUICK_EXIT ((CURLoption)(CURLOPTTYPE_LONG + 322))
/* CURLINFO_CAINFO, which headers before 7.84 lack. */
#define INFO_CAINFO ((CURLINFO)(CURLINFO_STRING + 61))

/* ISO C has no cast from dlsym's result to a pointer to a function. */
bool library_find(void *library, const char *name, void *function)
{
    void *address = dlsym(library, name);

    memcpy(function, &address, sizeof(address));
    return address != NULL;
}

/* curl_easy_init initializes the library, thread-safely since 7.84. */
bool libcurl_load(struct libcurl *curl)
{
    void *library = dlopen("libcurl.so.4", RTLD_NOW | RTLD_LOCAL);

    return library != NULL && library_find(library, "curl_easy_init", (void *)&curl->init) &&
           library_find(library, "curl_easy_setopt", (void *)&curl->set) &&
           library_find(library, "curl_easy_perform", (void *)&curl->perform) &&
           library_find(library, "curl_easy_getinfo", (void *)&curl->get) &&
           library_find(library, "curl_easy_reset", (void *)&curl->reset) &&
           library_find(library, "curl_easy_cleanup", (void *)&curl->cleanup) &&
           library_find(library, "curl_version_info", (void *)&curl->version);
}

static int is_cancelled(void *context, curl_off_t to_receive, curl_off_t received, curl_off_t to_send, curl_off_t sent)
{
    const bool *cancelled = context;

    (void)to_receive, (void)received, (void)to_send, (void)sent;
    return __atomic_load_n(cancelled, __ATOMIC_RELAXED);
}

/* NULL if libcurl's own CA file serves. A library before 7.84 does not name that file, but is always the system's. */
static const char *fallback_file(const struct libcurl *curl, CURL *handle)
{
    char *built_in = NULL;

    return curl->get(handle, INFO_CAINFO, &built_in) == CURLE_OK ? system_trust_fallback(built_in) : NULL;
}

bool libcurl_prepare(const struct libcurl *curl, CURL *handle, const struct libcurl_transfer *transfer)
{
    const char *authorities = transfer->authorities != NULL ? transfer->authorities : fallback_file(curl, handle);

    /* The default directory of CA certificates would be trusted in addition to the file. */
    if (authorities != NULL && (curl->set(handle, CURLOPT_CAINFO, authorities) != CURLE_OK ||
                                curl->set(handle, CURLOPT_CAPATH, (char *)NULL) != CURLE_OK)) {
        return false;
    }
    /* After a timeout libcurl would wait for its resolver thread. With this option it detaches the thread, which frees
     * its memory when the lookup ends. A library before 7.87 refuses the option and waits. */
    (void)curl->set(handle, OPTION_QUICK_EXIT, 1L);
    return curl->set(handle, CURLOPT_ERRORBUFFER, transfer->problem) == CURLE_OK &&
           curl->set(handle, CURLOPT_URL, transfer->url) == CURLE_OK &&
           curl->set(handle, CURLOPT_USERAGENT, "millrace/" MILLRACE_VERSION) == CURLE_OK &&
           curl->set(handle, CURLOPT_NOSIGNAL, 1L) == CURLE_OK &&
           curl->set(handle, CURLOPT_WRITEFUNCTION, transfer->receive) == CURLE_OK &&
           curl->set(handle, CURLOPT_WRITEDATA, transfer->context) == CURLE_OK &&
           curl->set(handle, CURLOPT_XFERINFOFUNCTION, is_cancelled) == CURLE_OK &&
           curl->set(handle, CURLOPT_XFERINFODATA, transfer->cancelled) == CURLE_OK &&
           curl->set(handle, CURLOPT_NOPROGRESS, 0L) == CURLE_OK;
}

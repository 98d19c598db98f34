/* See download.h. */
#include "common/runtime/download.h"

#include "common/runtime/libcurl.h"

#include <stdio.h>

#define HTTP_OK 200

_Static_assert(DOWNLOAD_PROBLEM_MAX >= CURL_ERROR_SIZE, "libcurl writes its message into the caller's buffer");

struct transfer {
    const struct download *download;
    struct buffer *body;
    size_t size;
};

static size_t receive(char *data, size_t one, size_t size, void *context)
{
    struct transfer *transfer = context;

    (void)one;
    transfer->size += size;
    if (transfer->size > transfer->download->size_max) {
        return 0;
    }
    buffer_append(transfer->body, data, size);
    return size;
}

static bool set_token(const struct libcurl *curl, CURL *handle, const char *token)
{
    return token == NULL || (curl->set(handle, CURLOPT_HTTPAUTH, CURLAUTH_BEARER) == CURLE_OK &&
                             curl->set(handle, CURLOPT_XOAUTH2_BEARER, token) == CURLE_OK);
}

static bool set_login(const struct libcurl *curl, CURL *handle, const struct download *download)
{
    return download->user == NULL || (curl->set(handle, CURLOPT_USERNAME, download->user) == CURLE_OK &&
                                      curl->set(handle, CURLOPT_PASSWORD, download->password) == CURLE_OK);
}

bool runtime_download(const struct download *download, struct buffer *body, char problem[DOWNLOAD_PROBLEM_MAX])
{
    struct transfer transfer = {.download = download, .body = body};
    const struct libcurl_transfer common = {.url = download->url,
                                            .authorities = download->authorities,
                                            .cancelled = download->cancelled,
                                            .problem = problem,
                                            .receive = receive,
                                            .context = &transfer};
    CURLcode code = CURLE_FAILED_INIT;
    long response = 0;
    struct libcurl curl;
    CURL *handle;

    if (!libcurl_load(&curl)) {
        snprintf(problem, DOWNLOAD_PROBLEM_MAX, LIBCURL_MISSING);
        return false;
    }
    problem[0] = '\0';
    handle = curl.init();
    if (handle != NULL && libcurl_prepare(&curl, handle, &common) && set_token(&curl, handle, download->token) &&
        set_login(&curl, handle, download) &&
        curl.set(handle, CURLOPT_TIMEOUT_MS, (long)download->timeout_ms) == CURLE_OK) {
        code = curl.perform(handle);
        (void)curl.get(handle, CURLINFO_RESPONSE_CODE, &response);
    }
    curl.cleanup(handle);
    if (transfer.size > download->size_max) {
        snprintf(problem, DOWNLOAD_PROBLEM_MAX, "the response is larger than %zu bytes", download->size_max);
    } else if (code == CURLE_OK && response != HTTP_OK) {
        snprintf(problem, DOWNLOAD_PROBLEM_MAX, "the response has the HTTP status %ld", response);
    } else if (code != CURLE_OK && problem[0] == '\0') {
        snprintf(problem, DOWNLOAD_PROBLEM_MAX, "libcurl failed with the error %d", (int)code);
    }
    return code == CURLE_OK && response == HTTP_OK;
}

/* See http.h. */
#include "common/runtime/store/http.h"

#include "common/base/memory.h"
#include "common/runtime/libcurl.h"
#include "common/store/s3/response.h"
#include "common/store/s3/signature.h"
#include "common/trace/trace.h"

#include <pthread.h>
#include <stdatomic.h>
#include <stdio.h>
#include <stdlib.h>
#include <strings.h>
#include <time.h>

/* The oldest libcurl that is tested with S3. */
#define CURL_VERSION_MIN 0x075800
#define ERROR_BODY_MAX ((size_t)64 << 10)
#define TRANSFER_BUFFER_BYTES (256L << 10)
#define PROGRESS_BYTES_PER_SECOND 1024L
/* Amazon refuses a signature that is 15 minutes off. */
#define CLOCK_TOLERANCE_S 120

struct store_http {
    struct libcurl curl;
    const char *authorities;
    const char *region;
    _Atomic int64_t clock_offset_s; /* the store's clock minus ours */
    long timeout_ms;
    pthread_mutex_t mutex;
    struct buffer idle; /* of CURL *, each with its open connection; at most one for each thread */
};

struct exchange {
    struct store_http *http;
    CURL *handle;
    struct store_call *call;
    const struct store_http_request *request;
    struct store_http_response *response;
    struct store_body_reader reader;
    size_t received;
    enum status aborted; /* why a callback has ended the transfer */
    struct curl_slist headers[STORE_HTTP_HEADERS_MAX + S3_SIGNATURE_HEADERS];
    struct arena arena;
    int64_t clock_offset_s; /* with which the request was signed */
    char problem[CURL_ERROR_SIZE];
};

struct store_http *store_http_create(const char *authorities, const char *region, uint32_t timeout_ms,
                                     const char **problem)
{
    struct libcurl curl;

    if (!libcurl_load(&curl)) {
        *problem = LIBCURL_MISSING;
        return NULL;
    }
    if (curl.version(CURLVERSION_NOW)->version_num < CURL_VERSION_MIN) {
        *problem = "libcurl is too old: install libcurl4 7.88 or later";
        return NULL;
    }
    struct store_http *http = memory_alloc_zero(1, sizeof(*http));

    http->curl = curl;
    http->authorities = authorities;
    http->timeout_ms = timeout_ms;
    http->region = region;
    pthread_mutex_init(&http->mutex, NULL);
    return http;
}

/* NULL if none is idle. */
static CURL *handle_take(struct store_http *http)
{
    CURL *handle = NULL;

    pthread_mutex_lock(&http->mutex);
    if (http->idle.size > 0) {
        http->idle.size -= sizeof(handle);
        memcpy((void *)&handle, http->idle.data + http->idle.size, sizeof(handle));
    }
    pthread_mutex_unlock(&http->mutex);
    return handle;
}

static void handle_return(struct store_http *http, CURL *handle)
{
    http->curl.reset(handle);
    pthread_mutex_lock(&http->mutex);
    buffer_append(&http->idle, (const void *)&handle, sizeof(handle));
    pthread_mutex_unlock(&http->mutex);
}

void store_http_destroy(struct store_http *http)
{
    if (http == NULL) {
        return;
    }
    for (CURL *handle = handle_take(http); handle != NULL; handle = handle_take(http)) {
        http->curl.cleanup(handle);
    }
    buffer_deinit(&http->idle);
    pthread_mutex_destroy(&http->mutex);
    memory_free(http);
}

static size_t exchange_receive(char *data, size_t one, size_t size, void *context)
{
    struct exchange *exchange = context;

    (void)one;
    (void)exchange->http->curl.get(exchange->handle, CURLINFO_RESPONSE_CODE, &exchange->response->status);
    exchange->received += size;
    if (exchange->received >
        (store_http_succeeded(exchange->response) ? exchange->request->size_max : ERROR_BODY_MAX)) {
        exchange->aborted = STATUS_TOO_LARGE;
        return 0;
    }
    buffer_append(exchange->response->body, data, size);
    return size;
}

int64_t store_http_now_ms(const struct store_http *http)
{
    return ((int64_t)time(NULL) + http->clock_offset_s) * 1000;
}

/* Only a refusal counts, because a cache may repeat the old Date of a success. Servers name a wrong time by different
 * codes, so the code is not consulted. */
static void exchange_compare_clocks(struct exchange *exchange, struct string date)
{
    struct tm parts = {0};
    long status = 0;

    (void)exchange->http->curl.get(exchange->handle, CURLINFO_RESPONSE_CODE, &status);
    if (exchange->request->keys == NULL || (status != 400 && status != 401 && status != 403) ||
        strptime(arena_copy_string(&exchange->arena, date).data, "%a, %d %b %Y %H:%M:%S GMT", &parts) == NULL) {
        return;
    }
    const int64_t offset_s = (int64_t)timegm(&parts) - (int64_t)time(NULL);
    int64_t used_s = exchange->clock_offset_s;

    exchange->response->clock_corrected = llabs(offset_s - used_s) > CLOCK_TOLERANCE_S;
    if (exchange->response->clock_corrected &&
        atomic_compare_exchange_strong(&exchange->http->clock_offset_s, &used_s, offset_s) &&
        llabs(offset_s) > CLOCK_TOLERANCE_S) {
        trace_warn("store_clock_differs", T_INT("store_ahead_s", offset_s));
    }
}

/* Whether `*line` is that header. If so, it becomes the value. */
static bool header_take(struct string *line, const char *name)
{
    const size_t size = strlen(name);

    if (line->size <= size || strncasecmp(line->data, name, size) != 0) {
        return false;
    }
    *line = s3_trim((struct string){.data = line->data + size, .size = line->size - size});
    return true;
}

static size_t exchange_receive_header(const char *data, size_t one, size_t size, void *context)
{
    struct exchange *exchange = context;
    struct string line = {.data = data, .size = one * size};

    if (header_take(&line, "x-amz-checksum-crc32c:")) {
        exchange->response->has_crc32c = true;
    } else if (header_take(&line, "content-range:")) {
        exchange->response->range_start = s3_range_start(line);
    } else if (header_take(&line, "date:")) {
        exchange_compare_clocks(exchange, line);
    }
    return size;
}

static size_t exchange_send(void *into, size_t one, size_t size, void *context)
{
    struct exchange *exchange = context;
    size_t got = 0;

    exchange->aborted =
        store_body_next(&exchange->reader, exchange->call, (struct space){.data = into, .size = one * size}, &got);
    return exchange->aborted == STATUS_OK ? got : CURL_READFUNC_ABORT;
}

/* libcurl sends the body again if the server has closed an idle connection. */
static int exchange_rewind(void *context, curl_off_t offset, int origin)
{
    struct exchange *exchange = context;

    exchange->reader = (struct store_body_reader){.body = exchange->request->body};
    return offset == 0 && origin == SEEK_SET ? CURL_SEEKFUNC_OK : CURL_SEEKFUNC_FAIL;
}

static size_t exchange_sign(struct exchange *exchange, const char **headers, size_t count)
{
    const struct store_http_request *request = exchange->request;
    const time_t now = time(NULL) + (time_t)exchange->clock_offset_s;
    struct tm parts = {0};
    char text[32];

    (void)gmtime_r(&now, &parts);
    (void)strftime(text, sizeof(text), "%Y%m%dT%H%M%SZ", &parts);
    /* The signature covers the body's checksum instead of a SHA-256, which would cost more than the upload. */
    const struct s3_signing signing = {.keys = request->keys,
                                       .region = exchange->http->region,
                                       .time = text,
                                       .method = request->method,
                                       .url = request->url,
                                       .payload_hash = "UNSIGNED-PAYLOAD"};

    return s3_sign(&signing, headers, count, &exchange->arena);
}

static struct curl_slist *exchange_headers(struct exchange *exchange)
{
    const char *texts[ARRAY_COUNT(exchange->headers)];
    struct curl_slist *list = NULL;
    size_t count = 0;

    for (size_t i = 0; i < STORE_HTTP_HEADERS_MAX; i++) {
        if (exchange->request->headers[i] != NULL) {
            texts[count++] = exchange->request->headers[i];
        }
    }
    count = exchange->request->keys != NULL ? exchange_sign(exchange, texts, count) : count;
    for (size_t i = 0; i < count; i++) {
        exchange->headers[i] = (struct curl_slist){.data = (char *)texts[i], .next = list};
        list = &exchange->headers[i];
    }
    return list;
}

static bool exchange_prepare_body(struct exchange *exchange)
{
    const struct libcurl *curl = &exchange->http->curl;
    const curl_off_t size = (curl_off_t)store_body_size(exchange->request->body);
    CURL *handle = exchange->handle;

    return curl->set(handle, CURLOPT_UPLOAD, 1L) == CURLE_OK &&
           curl->set(handle, CURLOPT_INFILESIZE_LARGE, size) == CURLE_OK &&
           curl->set(handle, CURLOPT_UPLOAD_BUFFERSIZE, TRANSFER_BUFFER_BYTES) == CURLE_OK &&
           curl->set(handle, CURLOPT_READFUNCTION, exchange_send) == CURLE_OK &&
           curl->set(handle, CURLOPT_READDATA, exchange) == CURLE_OK &&
           curl->set(handle, CURLOPT_SEEKFUNCTION, exchange_rewind) == CURLE_OK &&
           curl->set(handle, CURLOPT_SEEKDATA, exchange) == CURLE_OK;
}

static bool exchange_prepare(struct exchange *exchange)
{
    const struct store_http *http = exchange->http;
    const struct libcurl *curl = &http->curl;
    const struct store_http_request *request = exchange->request;
    const struct libcurl_transfer common = {.url = request->url,
                                            .authorities = http->authorities,
                                            .cancelled = &exchange->call->cancelled,
                                            .problem = exchange->problem,
                                            .receive = exchange_receive,
                                            .context = exchange};
    CURL *handle = exchange->handle;

    return libcurl_prepare(curl, handle, &common) && (request->body == NULL || exchange_prepare_body(exchange)) &&
           (!request->direct || curl->set(handle, CURLOPT_PROXY, "") == CURLE_OK) &&
           curl->set(handle, CURLOPT_CUSTOMREQUEST, request->method) == CURLE_OK &&
           curl->set(handle, CURLOPT_RANGE, request->range) == CURLE_OK &&
           curl->set(handle, CURLOPT_HTTPHEADER, exchange_headers(exchange)) == CURLE_OK &&
           curl->set(handle, CURLOPT_HEADERFUNCTION, exchange_receive_header) == CURLE_OK &&
           curl->set(handle, CURLOPT_HEADERDATA, exchange) == CURLE_OK &&
           curl->set(handle, CURLOPT_HTTP_VERSION, (long)CURL_HTTP_VERSION_1_1) == CURLE_OK &&
           curl->set(handle, CURLOPT_BUFFERSIZE, TRANSFER_BUFFER_BYTES) == CURLE_OK &&
           curl->set(handle, CURLOPT_CONNECTTIMEOUT_MS, http->timeout_ms) == CURLE_OK &&
           curl->set(handle, CURLOPT_LOW_SPEED_LIMIT, PROGRESS_BYTES_PER_SECOND) == CURLE_OK &&
           curl->set(handle, CURLOPT_LOW_SPEED_TIME, (http->timeout_ms + 999) / 1000) == CURLE_OK;
}

static enum status exchange_status(const struct exchange *exchange, CURLcode code)
{
    struct store_call *call = exchange->call;

    /* The status of an error is enough, however long its body is. */
    if (code == CURLE_OK || (exchange->aborted == STATUS_TOO_LARGE && !store_http_succeeded(exchange->response))) {
        return STATUS_OK;
    }
    if (exchange->aborted != STATUS_OK) {
        return exchange->aborted;
    }
    if (store_call_is_cancelled(call)) {
        return STATUS_CLOSED;
    }
    switch (code) {
    case CURLE_OPERATION_TIMEDOUT:
        return store_fail(call, STATUS_TIMEOUT, "%s", exchange->problem);
    case CURLE_PEER_FAILED_VERIFICATION:
    case CURLE_SSL_CACERT_BADFILE:
        return store_fail(call, STATUS_INVALID, "%s; see remote.storage.s3.ca.file", exchange->problem);
    case CURLE_URL_MALFORMAT:
        return store_fail(call, STATUS_INVALID, "the endpoint is not a valid URL");
    default:
        return exchange->problem[0] != '\0'
                   ? store_fail(call, STATUS_UNREACHABLE, "%s", exchange->problem)
                   : store_fail(call, STATUS_UNREACHABLE, "libcurl failed with the error %d", (int)code);
    }
}

enum status store_http_send(struct store_http *http, struct store_call *call, const struct store_http_request *request,
                            struct store_http_response *response)
{
    struct exchange exchange = {.http = http,
                                .handle = handle_take(http),
                                .call = call,
                                .request = request,
                                .response = response,
                                .reader = {.body = request->body},
                                .clock_offset_s = http->clock_offset_s};
    CURLcode code = CURLE_FAILED_INIT;

    *response = (struct store_http_response){.body = response->body, .range_start = -1};
    arena_init(&exchange.arena, SIZE_MAX / 2);
    if (exchange.handle == NULL) {
        exchange.handle = http->curl.init();
    }
    if (exchange.handle != NULL) {
        if (exchange_prepare(&exchange)) {
            code = http->curl.perform(exchange.handle);
            (void)http->curl.get(exchange.handle, CURLINFO_RESPONSE_CODE, &response->status);
        }
        handle_return(http, exchange.handle);
    }
    arena_deinit(&exchange.arena);
    return exchange_status(&exchange, code);
}

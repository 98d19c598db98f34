/* See registry.h. */
#include "common/runtime/schema/registry.h"

#include "common/base/memory.h"
#include "common/base/url.h"
#include "common/runtime/libcurl.h"
#include "common/schema/registry_api.h"

#include <strings.h>
#include <uv.h>

/* Escapes lengthen a schema's text. */
#define REGISTRY_RESPONSE_MAX (2 * (size_t)SCHEMA_TEXT_MAX)
#define REGISTRY_PAUSE_NS (5 * 1000000000ULL)

struct registry {
    struct schema_source source;
    struct registry_options options;
    struct libcurl curl;
    CURL *handle; /* NULL until the first lookup; keeps the connection */
    struct buffer body;
    uint64_t paused_until_ns;
    struct schema_problem outage; /* the reason for the pause */
    bool too_large;
    bool never_cancelled;
};

static size_t registry_receive(char *data, size_t one, size_t size, void *context)
{
    struct registry *registry = context;

    (void)one;
    registry->too_large = registry->body.size + size > REGISTRY_RESPONSE_MAX;
    if (registry->too_large) {
        return 0;
    }
    buffer_append(&registry->body, data, size);
    return size;
}

static bool set_credentials(const struct registry *registry)
{
    const struct registry_options *options = &registry->options;
    const struct libcurl *curl = &registry->curl;

    if (options->token != NULL) {
        return curl->set(registry->handle, CURLOPT_HTTPAUTH, CURLAUTH_BEARER) == CURLE_OK &&
               curl->set(registry->handle, CURLOPT_XOAUTH2_BEARER, options->token) == CURLE_OK;
    }
    return options->user_info == NULL || curl->set(registry->handle, CURLOPT_USERPWD, options->user_info) == CURLE_OK;
}

enum status registry_fetch(struct schema_source *source, struct string target, int *http_status, struct string *body,
                           struct schema_problem *problem)
{
    struct registry *registry = CONTAINER_OF(source, struct registry, source);
    const struct libcurl *curl = &registry->curl;
    char message[CURL_ERROR_SIZE] = "";
    CURLcode code = CURLE_FAILED_INIT;
    struct buffer url = {0};
    long response_code = 0;

    if (registry->handle == NULL && (!libcurl_load(&registry->curl) ||
                                     (registry->handle = registry->curl.init()) == NULL)) {
        return schema_fail(problem, STATUS_UNREACHABLE, LIBCURL_MISSING);
    }
    buffer_append_format(&url, "%s", registry->options.url);
    while (url.data[url.size - 1] == '/') {
        url.size--;
    }
    buffer_append(&url, target.data, target.size);
    buffer_append(&url, "", 1);
    const struct libcurl_transfer transfer = {.url = (const char *)url.data,
                                              .authorities = registry->options.authorities,
                                              .cancelled = registry->options.cancelled,
                                              .problem = message,
                                              .receive = registry_receive,
                                              .context = registry};

    buffer_clear(&registry->body);
    registry->too_large = false;
    if (libcurl_prepare(curl, registry->handle, &transfer) && set_credentials(registry) &&
        curl->set(registry->handle, CURLOPT_TIMEOUT_MS, (long)registry->options.timeout_ms) == CURLE_OK) {
        code = curl->perform(registry->handle);
        (void)curl->get(registry->handle, CURLINFO_RESPONSE_CODE, &response_code);
    }
    curl->reset(registry->handle);
    buffer_deinit(&url);
    *http_status = (int)response_code;
    *body = (struct string){(const char *)buffer_bytes(&registry->body).data, registry->body.size};
    if (registry->too_large) {
        return schema_fail(problem, STATUS_INVALID, "the registry's response is larger than %zu MiB",
                           REGISTRY_RESPONSE_MAX >> 20);
    }
    if (code != CURLE_OK) {
        return schema_fail(problem, STATUS_UNREACHABLE, "the registry cannot be reached: %s (libcurl error %d)",
                           message[0] != '\0' ? message : "the request failed", (int)code);
    }
    return STATUS_OK;
}

static enum status registry_find(struct schema_source *source, const struct schema_key *key, struct arena *arena,
                                 struct schema_definition *definition, struct schema_problem *problem)
{
    struct registry *registry = CONTAINER_OF(source, struct registry, source);
    struct buffer path = {0};
    struct string body = STRING("");
    int http_status = 0;

    if (!registry_can_name(key)) {
        return schema_fail(problem, STATUS_NOT_FOUND, "\"%.*s\" is not a valid subject", STRING_ARGS(key->subject));
    }
    if (uv_hrtime() < registry->paused_until_ns) {
        *problem = registry->outage;
        return STATUS_UNREACHABLE;
    }
    registry_request_path(key, &path);
    enum status status =
        registry_fetch(source, (struct string){(const char *)path.data, path.size}, &http_status, &body, problem);

    buffer_deinit(&path);
    if (status == STATUS_OK) {
        status = registry_response_read(key, http_status, body, arena, definition, problem);
    }
    if (status == STATUS_UNREACHABLE) {
        registry->paused_until_ns = uv_hrtime() + REGISTRY_PAUSE_NS;
        registry->outage = *problem;
    }
    return status;
}

/* With an unescaped /, ? or # in a password, libcurl would take the user's name for the host, and send it the rest. */
static bool is_registry_url(const char *text)
{
    const struct url url = url_parse(text);

    return url.authority.size > 0 && (strncasecmp(text, "http:", 5) == 0 || strncasecmp(text, "https:", 6) == 0) &&
           strpbrk(text, "?# ") == NULL && strchr(url.path.data, '@') == NULL;
}

enum status registry_open(const struct registry_options *options, struct schema_source **source,
                          struct schema_problem *problem)
{
    *source = NULL;
    if (!is_registry_url(options->url)) {
        return schema_fail(problem, STATUS_INVALID,
                           "a registry's URL has the form http[s]://[USER:PASSWORD@]HOST[:PORT][/PATH], with special "
                           "characters of the password percent-encoded");
    }
    if (options->token != NULL && strpbrk(options->token, " \r\n") != NULL) {
        return schema_fail(problem, STATUS_INVALID, "the registry's token contains a space or a line break");
    }
    struct registry *registry = memory_alloc(sizeof(*registry));

    *registry = (struct registry){.source = {.find = registry_find}, .options = *options};
    if (options->cancelled == NULL) {
        registry->options.cancelled = &registry->never_cancelled;
    }
    *source = &registry->source;
    return STATUS_OK;
}

void registry_close(struct schema_source *source)
{
    if (source == NULL) {
        return;
    }
    struct registry *registry = CONTAINER_OF(source, struct registry, source);

    if (registry->handle != NULL) {
        registry->curl.cleanup(registry->handle);
    }
    buffer_deinit(&registry->body);
    memory_free(registry);
}

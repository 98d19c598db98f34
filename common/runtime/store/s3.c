/* See s3.h. */
#include "common/runtime/store/s3.h"

#include "common/base/base64.h"
#include "common/base/crc32c.h"
#include "common/base/endian.h"
#include "common/base/memory.h"
#include "common/config/store_config.h"
#include "common/runtime/store/key_cache.h"
#include "common/runtime/store/xml.h"
#include "common/store/s3/request.h"
#include "common/store/s3/response.h"

#include <errno.h>
#include <inttypes.h>
#include <openssl/evp.h>
#include <time.h>
#include <unistd.h>

#define DIGEST_PIECE_BYTES ((size_t)256 << 10)
#define MD5_SIZE 16
#define HTTP_PARTIAL_CONTENT 206
#define HTTP_BAD_REQUEST 400
#define HTTP_TOO_MANY_REQUESTS 429
#define HTTP_NOT_IMPLEMENTED 501
/* Of a response whose body means nothing. */
#define IGNORED_BODY_MAX ((size_t)64 << 10)

struct s3_store {
    struct store store;
    struct arena arena; /* the texts of the settings */
    struct s3_bucket bucket;
    struct store_http *http;
    struct s3_key_cache keys;
    _Atomic bool md5; /* uploads carry Content-MD5 instead of a CRC-32C */
    const char *encryption_header; /* of uploads, like the next; NULL: none */
    const char *kms_key_header;
};

/* The state of one operation. */
struct s3_operation {
    struct s3_store *s3;
    struct store_call *call;
    struct arena arena;
    struct buffer body; /* of the response, unless the caller has a buffer for it */
    struct store_http_response response;
};

static void operation_begin(struct s3_operation *operation, struct store *store, struct store_call *call)
{
    *operation = (struct s3_operation){.s3 = CONTAINER_OF(store, struct s3_store, store), .call = call};
    operation->response.body = &operation->body;
    arena_init(&operation->arena, SIZE_MAX / 2);
}

static enum status operation_end(struct s3_operation *operation, enum status status)
{
    buffer_deinit(&operation->body);
    arena_deinit(&operation->arena);
    return status;
}

/* OK only for a successful response, whose body is then appended. */
static enum status operation_try(struct s3_operation *operation, const struct store_http_request *request)
{
    struct store_http_response *response = &operation->response;
    const size_t before = response->body->size;
    enum status status = store_http_send(operation->s3->http, operation->call, request, response);

    if (status == STATUS_OK && !store_http_succeeded(response)) {
        const struct bytes body = buffer_bytes(response->body);
        const struct xml_document error =
            xml_parse(bytes_of(body.data + before, body.size - before), &operation->arena);

        status = s3_error_explain(operation->call, response->status, &error);
        response->body->size = before;
    }
    return status;
}

/* Signs and sends. A refused request is sent once more if our clock was wrong, and once more if there are newer keys,
 * so that a rotation causes no failure. */
static enum status operation_send(struct s3_operation *operation, struct store_http_request request)
{
    struct store_call *call = operation->call;
    char refusal[STORE_PROBLEM_MAX];
    struct s3_keys keys;
    enum status status = s3_key_cache_get(&operation->s3->keys, call, &keys);

    if (status != STATUS_OK) {
        return status;
    }
    request.keys = &keys;
    status = operation_try(operation, &request);
    if (operation->response.clock_corrected) {
        call->problem[0] = '\0';
        status = operation_try(operation, &request);
    }
    if (status != STATUS_DENIED) {
        return status;
    }
    memcpy(refusal, call->problem, sizeof(refusal));
    call->problem[0] = '\0';
    return s3_key_cache_replace(&operation->s3->keys, call, &keys) ? operation_try(operation, &request)
                                                                   : store_fail(call, status, "%s", refusal);
}

/* Writes or removes one object. Some stores allow one change of a name per second, and refuse the next with 429. The
 * callers' back-offs begin far below that, and repeat whole tasks, which would change the same names again. So the
 * request itself waits for that second, once. Amazon throttles with 503, which is left to the callers. */
static enum status operation_change(struct s3_operation *operation, struct store_http_request request)
{
    const enum status status = operation_send(operation, request);

    if (status != STATUS_BUSY || operation->response.status != HTTP_TOO_MANY_REQUESTS) {
        return status;
    }
    (void)nanosleep(&(struct timespec){.tv_sec = 1}, NULL);
    operation->call->problem[0] = '\0';
    return store_call_is_cancelled(operation->call) ? STATUS_CLOSED : operation_send(operation, request);
}

static const char *header_in_base64(struct arena *arena, const char *name, struct bytes value)
{
    struct buffer text = {0};

    base64_append(&text, value);
    const char *header = arena_format(arena, "%s: %.*s", name, (int)text.size, (const char *)text.data).data;

    buffer_deinit(&text);
    return header;
}

static enum status body_digest(struct store_call *call, const struct store_body *body, uint8_t digest[MD5_SIZE])
{
    const struct space piece = {.data = memory_alloc(DIGEST_PIECE_BYTES), .size = DIGEST_PIECE_BYTES};
    struct store_body_reader reader = {.body = body};
    EVP_MD_CTX *context = EVP_MD_CTX_new();
    bool working = context != NULL && EVP_DigestInit_ex(context, EVP_md5(), NULL) == 1;
    enum status status = STATUS_OK;

    for (size_t got = 1; working && status == STATUS_OK && got > 0;) {
        status = store_body_next(&reader, call, piece, &got);
        working = status != STATUS_OK || EVP_DigestUpdate(context, piece.data, got) == 1;
    }
    if (!working || EVP_DigestFinal_ex(context, digest, NULL) != 1) {
        status = store_fail(call, STATUS_INVALID, "OpenSSL does not offer MD5");
    }
    EVP_MD_CTX_free(context);
    memory_free(piece.data);
    return status;
}

/* A server that ignores the CRC-32C would store bytes that were damaged in transit. One that verifies it repeats it in
 * its response. Otherwise the same object is sent again with an MD5, which every server verifies, and so are all later
 * ones. Servers refuse the CRC-32C with many different codes, so only success with the MD5 shows what was refused. */
static enum status s3_put(struct store *store, struct store_call *call, const char *name, const struct store_body *body)
{
    struct store_http_request request = {.method = "PUT", .body = body, .size_max = IGNORED_BODY_MAX};
    struct s3_operation operation;
    uint8_t digest[MD5_SIZE];
    enum status status = STATUS_OK;

    operation_begin(&operation, store, call);
    request.url = s3_object_url(&operation.arena, &operation.s3->bucket, name);
    request.headers[2] = operation.s3->encryption_header;
    request.headers[3] = operation.s3->kms_key_header;
    if (!operation.s3->md5) {
        store_u32(digest, body->crc);
        request.headers[0] = header_in_base64(&operation.arena, "x-amz-checksum-crc32c", bytes_of(digest, 4));
        request.headers[1] = "x-amz-sdk-checksum-algorithm: CRC32C";
        status = operation_change(&operation, request);
        const bool refused = status == STATUS_INVALID && (operation.response.status == HTTP_BAD_REQUEST ||
                                                          operation.response.status == HTTP_NOT_IMPLEMENTED);

        if (status == STATUS_OK ? operation.response.has_crc32c : !refused) {
            return operation_end(&operation, status);
        }
        if (status == STATUS_OK) {
            operation.s3->md5 = true; /* even if the repetition fails, or each retry would write the name twice */
        }
        call->problem[0] = '\0';
    }
    status = body_digest(call, body, digest);
    if (status == STATUS_OK) {
        request.headers[0] = header_in_base64(&operation.arena, "content-md5", bytes_of(digest, MD5_SIZE));
        request.headers[1] = NULL;
        status = operation_change(&operation, request);
    }
    if (status == STATUS_OK) {
        operation.s3->md5 = true;
    }
    return operation_end(&operation, status);
}

/* Content-Range decides, because some servers send a range with the status 200. */
static bool response_begins_at(const struct store_http_response *response, uint64_t offset)
{
    return response->range_start >= 0 ? (uint64_t)response->range_start == offset
                                      : response->status == HTTP_PARTIAL_CONTENT || offset == 0;
}

static enum status s3_get(struct store *store, struct store_call *call, const char *name, struct store_range range,
                          struct buffer *into)
{
    struct store_http_request request = {.method = "GET", .size_max = range.size};
    struct s3_operation operation;
    const size_t before = into->size;

    operation_begin(&operation, store, call);
    operation.response.body = into;
    request.url = s3_object_url(&operation.arena, &operation.s3->bucket, name);
    if (range.whole) {
        return operation_end(&operation, operation_send(&operation, request));
    }
    request.range =
        arena_format(&operation.arena, "%" PRIu64 "-%" PRIu64, range.offset, range.offset + range.size - 1).data;
    (void)buffer_reserve(into, range.size);
    enum status status = operation_send(&operation, request);

    if (status == STATUS_TOO_LARGE || (status == STATUS_OK && !response_begins_at(&operation.response, range.offset))) {
        status = store_fail(call, STATUS_INVALID, "the server ignores the requested range");
    } else if (status == STATUS_OK && into->size - before < range.size) {
        status = STATUS_TRUNCATED;
    }
    return operation_end(&operation, status);
}

static enum status s3_remove(struct store *store, struct store_call *call, const char *name)
{
    struct store_http_request request = {.method = "DELETE", .size_max = IGNORED_BODY_MAX};
    struct s3_operation operation;

    operation_begin(&operation, store, call);
    request.url = s3_object_url(&operation.arena, &operation.s3->bucket, name);
    const enum status status = operation_change(&operation, request);

    /* Amazon reports success for a missing key, but other servers do not. */
    return operation_end(&operation, status == STATUS_NOT_FOUND ? STATUS_OK : status);
}

/* A server that lacks DeleteObjects refuses it in one of many ways. Single removals then succeed, or name the cause. */
static enum status s3_remove_many(struct store *store, struct store_call *call, const char *const *names, size_t count)
{
    struct s3_operation operation;
    struct buffer text = {0};
    uint8_t digest[MD5_SIZE];

    operation_begin(&operation, store, call);
    s3_removal_body(&text, &operation.s3->bucket, names, count);
    const struct store_part part = {.data = text.data, .size = text.size};
    const struct store_body body = {.parts = &part, .part_count = 1, .crc = crc32c(text.data, text.size)};
    enum status status = body_digest(call, &body, digest);

    if (status == STATUS_OK) {
        const struct store_http_request request = {
            .method = "POST",
            .url = s3_removal_url(&operation.arena, &operation.s3->bucket),
            .headers = {header_in_base64(&operation.arena, "content-md5", bytes_of(digest, MD5_SIZE)),
                        "content-type: application/xml"},
            .body = &body,
            .size_max = XML_BYTES_MAX};

        status = operation_send(&operation, request);
    }
    if (status == STATUS_OK) {
        const struct xml_document result = xml_parse(buffer_bytes(&operation.body), &operation.arena);

        status = s3_removal_explain(call, &result);
    } else if (!store_status_is_transient(status)) {
        status = STATUS_UNSUPPORTED;
    }
    buffer_deinit(&text);
    return operation_end(&operation, status);
}

struct s3_listing {
    const char *folder;
    const char *after; /* may be NULL */
    store_visitor visit;
    void *context;
    char last[STORE_NAME_MAX]; /* the name that was visited last */
    char *token;               /* owned; NULL before the first page and after the last */
};

static enum status listing_visit(struct s3_listing *listing, struct store_call *call, struct s3_page *page)
{
    for (size_t i = 0; i < page->count; i++) {
        const struct store_entry *entry = &page->entries[i];

        /* Callers delete what they list, so the server's filters are not relied upon. */
        if (!string_starts_with(string_of(entry->name), string_of(listing->folder)) ||
            (listing->after != NULL && strcmp(entry->name, listing->after) <= 0)) {
            continue;
        }
        if (strcmp(entry->name, listing->last) <= 0) {
            return store_fail(call, STATUS_INVALID, "the server does not list objects in ascending order");
        }
        memcpy(listing->last, entry->name, strlen(entry->name) + 1);
        if (!listing->visit(listing->context, entry)) {
            page->token = NULL;
            break;
        }
    }
    return STATUS_OK;
}

static enum status listing_next_page(struct s3_listing *listing, struct s3_operation *operation)
{
    const struct s3_bucket *bucket = &operation->s3->bucket;
    const struct store_http_request request = {
        .method = "GET",
        .url = s3_list_url(&operation->arena, bucket, listing->folder, listing->after, listing->token),
        .size_max = XML_BYTES_MAX};
    struct s3_page page;
    enum status status = operation_send(operation, request);

    if (status != STATUS_OK) {
        return status;
    }
    const struct xml_document body = xml_parse(buffer_bytes(&operation->body), &operation->arena);

    if (!s3_page_read(&body, bucket->prefix, &operation->arena, &page) ||
        (page.token != NULL && string_is(string_of(listing->token), page.token))) {
        return store_fail(operation->call, STATUS_IO, "the response is not a valid listing");
    }
    status = listing_visit(listing, operation->call, &page);
    memory_free(listing->token);
    listing->token = page.token != NULL ? memory_copy_text(page.token, strlen(page.token)) : NULL;
    return status;
}

static enum status s3_list(struct store *store, struct store_call *call, const char *folder, const char *after,
                           store_visitor visit, void *context)
{
    struct s3_listing listing = {.folder = folder, .after = after, .visit = visit, .context = context};
    enum status status = STATUS_OK;

    do {
        struct s3_operation operation;

        operation_begin(&operation, store, call);
        status = operation_end(&operation, listing_next_page(&listing, &operation));
    } while (status == STATUS_OK && listing.token != NULL);
    memory_free(listing.token);
    return status;
}

static void s3_destroy(struct store *store)
{
    struct s3_store *s3 = CONTAINER_OF(store, struct s3_store, store);

    s3_key_cache_deinit(&s3->keys);
    store_http_destroy(s3->http);
    arena_deinit(&s3->arena);
    memory_free(s3);
}

static const char *s3_region(const struct runtime_store_options *options)
{
    const char *region = store_config_text(options->config, "remote.storage.s3.region");

    region = region != NULL ? region : environment_value(options->environment, "AWS_REGION");
    region = region != NULL ? region : environment_value(options->environment, "AWS_DEFAULT_REGION");
    return region != NULL ? region : "us-east-1";
}

static struct s3_bucket s3_bucket_of(const struct config *config, const char *region, struct arena *arena)
{
    const struct store_url url = store_config_url(config, arena);
    const char *endpoint = store_config_endpoint(config, "remote.storage.s3.endpoint", arena);

    /* Amazon's certificates do not cover a host name with a dot in the bucket. */
    return (struct s3_bucket){.endpoint = endpoint != NULL ? endpoint : s3_default_endpoint(arena, "s3", region),
                              .name = url.bucket,
                              .prefix = url.prefix,
                              .path_style = config_is_null(config, "remote.storage.s3.path.style")
                                                ? endpoint != NULL || strchr(url.bucket, '.') != NULL
                                                : config_boolean(config, "remote.storage.s3.path.style")};
}

static enum status s3_configure(struct s3_store *s3, const struct runtime_store_options *options,
                                struct s3_key_source *source, struct config_problem *problem)
{
    const struct config *config = options->config;
    const char *authorities = store_config_text(config, "remote.storage.s3.ca.file");
    const char *region = s3_region(options);
    const char *encryption = config_string(config, "remote.storage.s3.sse");
    const char *kms_key = store_config_text(config, "remote.storage.s3.sse.kms.key.id");
    const char *missing = "libexpat.so.1 cannot be loaded: install libexpat1";

    if (!store_config_is_label(string_of(region))) {
        return config_invalid(problem, "remote.storage.s3.region: \"%.100s\" is not the name of a region", region);
    }
    if (authorities != NULL && access(authorities, R_OK) != 0) {
        return config_invalid(problem, "remote.storage.s3.ca.file: %.300s: %s", authorities, strerror(errno));
    }
    if (xml_is_available()) {
        s3->http = store_http_create(authorities, region, (uint32_t)config_int32(config, "remote.storage.timeout.ms"),
                                     &missing);
    }
    if (s3->http == NULL) {
        return config_invalid(problem, "remote.storage.url: S3 cannot be used: %s", missing);
    }
    s3->bucket = s3_bucket_of(config, region, &s3->arena);
    s3->md5 = strcmp(config_string(config, "remote.storage.s3.checksum"), "md5") == 0;
    if (strcmp(encryption, "default") != 0) {
        s3->encryption_header = arena_format(&s3->arena, "x-amz-server-side-encryption: %s", encryption).data;
    }
    if (kms_key != NULL) {
        s3->kms_key_header = arena_format(&s3->arena, "x-amz-server-side-encryption-aws-kms-key-id: %s", kms_key).data;
    }
    s3->store.url =
        arena_format(&s3->arena, "%s at %s", config_string(config, "remote.storage.url"), s3->bucket.endpoint).data;
    return s3_key_source_choose(options, region, s3->http, &s3->arena, source, problem);
}

enum status s3_store_create(const struct runtime_store_options *options, struct store **store,
                            struct config_problem *problem)
{
    static const struct store_ops ops = {.put = s3_put,
                                         .get = s3_get,
                                         .list = s3_list,
                                         .remove = s3_remove,
                                         .remove_many = s3_remove_many,
                                         .destroy = s3_destroy};
    struct s3_store *s3 = memory_alloc_zero(1, sizeof(*s3));
    struct s3_key_source source = {0};

    s3->store.ops = &ops;
    arena_init(&s3->arena, SIZE_MAX / 2);
    const enum status status = s3_configure(s3, options, &source, problem);

    s3_key_cache_init(&s3->keys, &source);
    if (status != STATUS_OK) {
        s3_destroy(&s3->store);
        return status;
    }
    *store = &s3->store;
    return STATUS_OK;
}

/* See response.h. */
#include "common/store/s3/response.h"

#include "common/trace/utc.h"

#define MESSAGE_SHOWN_MAX 200
#define TOKEN_BYTES_MAX 8192
#define CONTENTS "ListBucketResult/Contents"
#define REMOVAL_ERROR "DeleteResult/Error"

/* Codes that mean something else than their HTTP status, which the comments give. */
static const struct {
    const char *code;
    enum status status;
} error_codes[] = {
    {"NoSuchKey", STATUS_NOT_FOUND},            /* 404, as is NoSuchBucket or a proxy's error page */
    {"RequestTimeout", STATUS_TIMEOUT},         /* 400 */
    {"IncompleteBody", STATUS_IO},              /* 400 */
    {"BadDigest", STATUS_IO},                   /* 400: damaged in transit, since we verify what we send */
    {"XAmzContentChecksumMismatch", STATUS_IO}, /* 400: MinIO's name for that */
    {"OperationAborted", STATUS_BUSY},          /* 409 */
    {"ConditionalRequestConflict", STATUS_BUSY}, /* 409 */
    {"Throttling", STATUS_BUSY},                /* 400, from STS */
    {"ThrottlingException", STATUS_BUSY},       /* 400, from KMS */
    {"KMS.ThrottlingException", STATUS_BUSY},
    {"IDPCommunicationError", STATUS_IO},       /* 400, from STS */
    {"ExpiredToken", STATUS_DENIED},            /* 400 */
    {"InvalidToken", STATUS_DENIED},            /* 400 */
    {"TokenRefreshRequired", STATUS_DENIED},    /* 400 */
    {"QuotaExceeded", STATUS_NO_SPACE},         /* 403, from Ceph */
    {"XMinioAdminBucketQuotaExceeded", STATUS_NO_SPACE}, /* 400 */
    {"InvalidObjectState", STATUS_INVALID},     /* 403: a lifecycle rule has archived the object */
};

enum status s3_error_status(long http_status, struct string code)
{
    for (size_t i = 0; i < ARRAY_COUNT(error_codes); i++) {
        if (string_is(code, error_codes[i].code)) {
            return error_codes[i].status;
        }
    }
    switch (http_status) {
    case 307: /* the name of a new bucket has not spread yet */
        return STATUS_UNREACHABLE;
    case 401:
    case 403:
        return STATUS_DENIED;
    case 408:
    case 504:
        return STATUS_TIMEOUT;
    case 416:
        return STATUS_TRUNCATED;
    case 429:
    case 503:
        return STATUS_BUSY;
    case 501:
        return STATUS_INVALID;
    case 507:
        return STATUS_NO_SPACE;
    default:
        return http_status >= 500 ? STATUS_IO : STATUS_INVALID;
    }
}

static enum status error_describe(struct store_call *call, enum status status, long http_status, struct string code,
                                  struct string message)
{
    message.size = message.size < MESSAGE_SHOWN_MAX ? message.size : MESSAGE_SHOWN_MAX;
    (void)store_fail(call, status, "HTTP status %ld%s%.*s%s%.*s", http_status, code.size > 0 ? " " : "",
                     STRING_ARGS(code), message.size > 0 ? ": " : "", STRING_ARGS(message));
    for (char *c = call->problem; *c != '\0'; c++) {
        if ((uint8_t)*c < ' ' || (uint8_t)*c > '~') {
            *c = '?';
        }
    }
    return status;
}

enum status s3_error_explain(struct store_call *call, long http_status, const struct xml_document *body)
{
    /* Other elements of the body may repeat the request, with its session token. */
    const struct string code = xml_text(body, "Error/Code");
    struct string message = xml_text(body, "Error/Message");

    if (http_status == 301) {
        message = STRING("the bucket has another endpoint: check remote.storage.s3.region");
    } else if (string_is(code, "RequestTimeTooSkewed")) {
        message = STRING("this machine's clock differs from the store's: synchronize them");
    }
    return error_describe(call, s3_error_status(http_status, code), http_status, code, message);
}

enum status s3_removal_explain(struct store_call *call, const struct xml_document *body)
{
    size_t first = 0; /* the children of the next Error are among the elements from here on */

    if (xml_text(body, "DeleteResult").data == NULL) {
        return store_fail(call, STATUS_IO, "the response is not the result of a removal");
    }
    for (size_t i = 0; i < body->count; i++) {
        if (!string_is(body->elements[i].path, REMOVAL_ERROR)) {
            continue;
        }
        const struct xml_document error = {.elements = body->elements + first, .count = i - first};
        const struct string code = xml_text(&error, REMOVAL_ERROR "/Code");

        first = i + 1;
        if (!string_is(code, "NoSuchKey")) {
            return error_describe(call, string_is(code, "AccessDenied") ? STATUS_DENIED : STATUS_IO, 200, code,
                                  xml_text(&error, REMOVAL_ERROR "/Message"));
        }
    }
    return STATUS_OK;
}

/* -1 unless `size` (at most 18) decimal digits are there. */
static int64_t digits_read(const char *text, size_t size)
{
    int64_t number = size > 0 && size <= 18 ? 0 : -1;

    for (size_t i = 0; i < size && number >= 0; i++) {
        number = text[i] >= '0' && text[i] <= '9' ? number * 10 + (text[i] - '0') : -1;
    }
    return number;
}

int64_t s3_range_start(struct string value)
{
    const struct string unit = STRING("bytes ");
    const char *dash = string_starts_with(value, unit) ? memchr(value.data, '-', value.size) : NULL;

    return dash != NULL ? digits_read(value.data + unit.size, (size_t)(dash - value.data) - unit.size) : -1;
}

bool s3_time_read(struct string text, int64_t *time_ms)
{
    char start[sizeof("0000-00-00T00:00:00")];
    const char *at = start;

    if (text.size < sizeof(start) ||
        (text.data[text.size - 1] != 'Z' && memcmp(text.data + text.size - 6, "+00:00", 6) != 0)) {
        return false;
    }
    memcpy(start, text.data, sizeof(start) - 1);
    start[sizeof(start) - 1] = '\0';
    return utc_read(&at, UTC_DATE "T%H:%M:%S", time_ms);
}

/* The name of a key, or NULL if the key is not ours. Of our characters, a store may encode only the slash. */
static const char *key_name(struct string key, bool encoded, struct string prefix, struct arena *arena)
{
    char *text = arena_need(arena, key.size + 1, 1);
    struct string name = {.data = text};

    for (size_t i = 0; i < key.size; i++) {
        const char *at = key.data + i;
        const bool slash = encoded && (strncmp(at, "%2F", 3) == 0 || strncmp(at, "%2f", 3) == 0);

        text[name.size++] = (char)(slash ? '/' : *at);
        i += slash ? 2 : 0;
    }
    if (!string_starts_with(name, prefix)) {
        return NULL;
    }
    name = (struct string){.data = text + prefix.size, .size = name.size - prefix.size};
    return store_name_is_valid(name) ? name.data : NULL;
}

bool s3_page_read(const struct xml_document *body, const char *prefix, struct arena *arena, struct s3_page *page)
{
    const bool encoded = string_is(xml_text(body, "ListBucketResult/EncodingType"), "url");
    const struct string truncated = xml_text(body, "ListBucketResult/IsTruncated");
    const struct string token = xml_text(body, "ListBucketResult/NextContinuationToken");
    size_t first = 0; /* the children of the next Contents are among the elements from here on */

    *page = (struct s3_page){.entries = arena_need(arena, body->count + 1, sizeof(*page->entries))};
    for (size_t i = 0; i < body->count; i++) {
        if (!string_is(body->elements[i].path, CONTENTS)) {
            continue;
        }
        const struct xml_document contents = {.elements = body->elements + first, .count = i - first};
        const struct string key = xml_text(&contents, CONTENTS "/Key");
        const struct string size_text = xml_text(&contents, CONTENTS "/Size");
        const int64_t size = digits_read(size_text.data, size_text.size);
        struct store_entry entry = {.name = key_name(key, encoded, string_of(prefix), arena), .size = (uint64_t)size};

        first = i + 1;
        if (key.size == 0) {
            return false;
        }
        if (entry.name == NULL) {
            continue;
        }
        if (size < 0 || !s3_time_read(xml_text(&contents, CONTENTS "/LastModified"), &entry.written_ms)) {
            return false;
        }
        page->entries[page->count++] = entry;
    }
    if (string_is(truncated, "true")) {
        page->token = token.data;
        return token.size > 0 && token.size <= TOKEN_BYTES_MAX;
    }
    return string_is(truncated, "false");
}

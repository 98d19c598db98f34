/* See signature.h. */
#include "common/store/s3/signature.h"

#include "common/base/assert.h"
#include "common/base/buffer.h"
#include "common/base/url.h"

#include <openssl/hmac.h>
#include <openssl/sha.h>
#include <stdio.h>
#include <stdlib.h>

static struct string header_name(const char *header)
{
    return (struct string){.data = header, .size = strcspn(header, ":")};
}

static int header_compare(const void *a, const void *b)
{
    return string_compare(header_name(*(const char *const *)a), header_name(*(const char *const *)b));
}

static const char *digest_text(const uint8_t digest[SHA256_DIGEST_LENGTH], struct arena *arena)
{
    char *text = arena_need(arena, (2 * SHA256_DIGEST_LENGTH) + 1, 1);

    for (size_t i = 0; i < SHA256_DIGEST_LENGTH; i++) {
        (void)snprintf(text + (2 * i), 3, "%02x", digest[i]);
    }
    return text;
}

/* Without the scheme's default port, which a proxy may drop. Sets `*path` to the rest of the URL. */
static struct string url_host(const char *url, const char **path)
{
    const struct url parts = url_parse(url);
    const struct string port = string_of(url_has_scheme(parts, "https") ? ":443" : ":80");
    struct string host = parts.authority;

    *path = parts.path.data;
    ASSERT(**path == '/');
    if (host.size > port.size && memcmp(*path - port.size, port.data, port.size) == 0) {
        host.size -= port.size;
    }
    return host;
}

static const char *authorization_header(const struct s3_signing *signing, struct bytes canonical, const char *names,
                                        struct arena *arena)
{
    const char *day = arena_format(arena, "%.8s", signing->time).data;
    const char *scope = arena_format(arena, "%s/%s/s3/aws4_request", day, signing->region).data;
    uint8_t hash[SHA256_DIGEST_LENGTH];

    ASSERT(SHA256(canonical.data, canonical.size, hash) != NULL);
    const char *const steps[] = {
        day, signing->region, "s3", "aws4_request",
        arena_format(arena, "AWS4-HMAC-SHA256\n%s\n%s\n%s", signing->time, scope, digest_text(hash, arena)).data};
    struct bytes key = bytes_of_string(arena_format(arena, "AWS4%s", signing->keys->secret));

    for (size_t i = 0; i < ARRAY_COUNT(steps); i++) {
        uint8_t *next = arena_need(arena, SHA256_DIGEST_LENGTH, 1);

        ASSERT(HMAC(EVP_sha256(), key.data, (int)key.size, (const uint8_t *)steps[i], strlen(steps[i]), next, NULL));
        key = bytes_of(next, SHA256_DIGEST_LENGTH);
    }
    return arena_format(arena, "Authorization: AWS4-HMAC-SHA256 Credential=%s/%s, SignedHeaders=%s, Signature=%s",
                        signing->keys->id, scope, names, digest_text(key.data, arena))
        .data;
}

size_t s3_sign(const struct s3_signing *signing, const char **headers, size_t count, struct arena *arena)
{
    const char *path;
    const struct string host = url_host(signing->url, &path);
    const int path_size = (int)strcspn(path, "?");
    struct buffer canonical = {0};
    const char *names = "";

    headers[count++] = arena_format(arena, "host: %.*s", STRING_ARGS(host)).data;
    headers[count++] = arena_format(arena, "x-amz-content-sha256: %s", signing->payload_hash).data;
    headers[count++] = arena_format(arena, "x-amz-date: %s", signing->time).data;
    if (signing->keys->token[0] != '\0') {
        headers[count++] = arena_format(arena, "x-amz-security-token: %s", signing->keys->token).data;
    }
    qsort((void *)headers, count, sizeof(*headers), header_compare);
    buffer_append_format(&canonical, "%s\n%.*s\n%s\n", signing->method, path_size, path,
                         path[path_size] == '?' ? path + path_size + 1 : "");
    for (size_t i = 0; i < count; i++) {
        const struct string name = header_name(headers[i]);

        ASSERT(strspn(name.data, "abcdefghijklmnopqrstuvwxyz0123456789-") == name.size);
        buffer_append_format(&canonical, "%.*s:%s\n", STRING_ARGS(name), name.data + name.size + strlen(": "));
        names = arena_format(arena, "%s%s%.*s", names, i > 0 ? ";" : "", STRING_ARGS(name)).data;
    }
    buffer_append_format(&canonical, "\n%s\n%s", names, signing->payload_hash);
    headers[count++] = authorization_header(signing, buffer_bytes(&canonical), names, arena);
    buffer_deinit(&canonical);
    return count;
}

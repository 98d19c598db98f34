/* See assets.h. */
#include "controller/console/assets.h"

#include "common/base/hash.h"
#include "common/base/memory.h"
#include "common/batch/compression.h"

#include <inttypes.h>

#define GZIP_LEVEL 9

/* The assembler includes the file; CMakeLists.txt tells it where to look and rebuilds this when a file changes. */
#define EMBED(symbol, file)                                                                                            \
    __asm__(".pushsection .rodata\n" #symbol ":\n.incbin \"" file "\"\n" #symbol "_end:\n.popsection");                \
    extern const uint8_t symbol[] __attribute__((visibility("hidden")));                                               \
    extern const uint8_t symbol##_end[] __attribute__((visibility("hidden")))

EMBED(console_page, "web/dist/index.html");
EMBED(console_script, "web/dist/console.js");
EMBED(console_style, "web/dist/console.css");
EMBED(console_icon, "web/dist/icon.svg");
EMBED(console_openapi, "openapi.json");

static const struct asset {
    const char *path;
    const char *type;
    const uint8_t *begin;
    const uint8_t *end;
} files[] = {
    {"/", "text/html; charset=utf-8", console_page, console_page_end},
    {"/console.js", "text/javascript; charset=utf-8", console_script, console_script_end},
    {"/console.css", "text/css; charset=utf-8", console_style, console_style_end},
    {"/icon.svg", "image/svg+xml", console_icon, console_icon_end},
    {"/api/v1/openapi.json", "application/json", console_openapi, console_openapi_end},
};

struct assets {
    pthread_mutex_t lock;
    struct buffer compressed[ARRAY_COUNT(files)]; /* each empty until it is first asked for */
};

struct assets *assets_create(void)
{
    struct assets *assets = memory_alloc_zero(1, sizeof(*assets));

    pthread_mutex_init(&assets->lock, NULL);
    return assets;
}

void assets_destroy(struct assets *assets)
{
    for (size_t i = 0; i < ARRAY_COUNT(files); i++) {
        buffer_deinit(&assets->compressed[i]);
    }
    pthread_mutex_destroy(&assets->lock);
    memory_free(assets);
}

static const struct asset *asset_of(const char *path)
{
    for (size_t i = 0; i < ARRAY_COUNT(files); i++) {
        if (strcmp(path, files[i].path) == 0) {
            return &files[i];
        }
    }
    return NULL;
}

bool assets_claim(const struct http_request *request)
{
    const struct asset *asset = asset_of(request->path);

    return asset != NULL && (asset != files || strstr(request->accept, "text/html") != NULL);
}

static bool header_has(const struct request *request, const char *name, const char *part)
{
    const char *value = http_request_header(request->http, name);

    return value != NULL && strstr(value, part) != NULL;
}

bool assets_serve(struct assets *assets, struct request *request)
{
    const struct asset *asset = asset_of(request->http->path);
    struct http_response *answer = request->answer;

    if (asset == NULL) {
        return false;
    }
    if (strcmp(request->http->method, "GET") != 0 && strcmp(request->http->method, "HEAD") != 0) {
        return !request_fail(request, 405, "METHOD_NOT_ALLOWED", "This path allows GET.");
    }
    struct bytes content = bytes_of(asset->begin, (uintptr_t)asset->end - (uintptr_t)asset->begin);
    const char *tag = arena_format(request->arena, "W/\"%016" PRIx64 "\"", hash_bytes(content.data, content.size)).data;

    answer->type = asset->type;
    http_response_add_header(answer, "ETag", tag);
    http_response_add_header(answer, "Cache-Control", "no-cache");
    http_response_add_header(answer, "Vary", "Accept, Accept-Encoding");
    if (header_has(request, "If-None-Match", tag)) {
        answer->code = 304;
        return true;
    }
    if (header_has(request, "Accept-Encoding", "gzip")) {
        struct buffer *compressed = &assets->compressed[asset - files];

        pthread_mutex_lock(&assets->lock);
        if (compressed->size == 0) {
            compression_encode(NULL, COMPRESSION_GZIP, GZIP_LEVEL, content, compressed);
        }
        content = buffer_bytes(compressed);
        pthread_mutex_unlock(&assets->lock);
        http_response_add_header(answer, "Content-Encoding", "gzip");
    }
    buffer_append(answer->body, content.data, content.size);
    return true;
}

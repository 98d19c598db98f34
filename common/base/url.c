/* See url.h. */
#include "common/base/url.h"

#include <ctype.h>
#include <stdlib.h>
#include <string.h>

#define URL_ALPHANUMERIC "abcdefghijklmnopqrstuvwxyzABCDEFGHIJKLMNOPQRSTUVWXYZ0123456789"

struct url url_parse(const char *text)
{
    const size_t scheme_size = text != NULL ? strspn(text, URL_ALPHANUMERIC "+-.") : 0;
    struct url url = {0};

    if (scheme_size == 0 || text[scheme_size] != ':') {
        return url;
    }
    const char *rest = text + scheme_size + 1;

    url.scheme = (struct string){text, scheme_size};
    if (strncmp(rest, "//", 2) == 0) {
        url.authority = (struct string){rest + 2, strcspn(rest + 2, "/?#")};
        rest += 2 + url.authority.size;
    }
    url.path = string_of(rest);
    return url;
}

bool url_has_scheme(struct url url, const char *scheme)
{
    return url.authority.data != NULL && string_is(url.scheme, scheme);
}

bool url_is_http(struct url url)
{
    return url_has_scheme(url, "http") || url_has_scheme(url, "https");
}

void url_encode(struct string text, struct buffer *out)
{
    for (size_t i = 0; i < text.size; i++) {
        const uint8_t c = (uint8_t)text.data[i];

        if (c != '\0' && strchr(URL_ALPHANUMERIC "-._~", c) != NULL) {
            buffer_append(out, &c, 1);
        } else {
            buffer_append_format(out, "%%%02X", c);
        }
    }
}

int url_read_escape(struct string text)
{
    if (text.size < 3 || text.data[0] != '%' || !isxdigit((uint8_t)text.data[1]) || !isxdigit((uint8_t)text.data[2])) {
        return -1;
    }
    return (int)strtol((const char[]){text.data[1], text.data[2], '\0'}, NULL, 16);
}

struct string url_decode(struct arena *arena, struct string text, bool query)
{
    char *decoded = arena_need(arena, text.size + 1, 1);
    size_t size = 0;

    for (size_t i = 0; i < text.size; i++) {
        const int escaped = url_read_escape((struct string){text.data + i, text.size - i});

        if (escaped >= 0) {
            decoded[size++] = (char)escaped;
            i += 2;
        } else {
            decoded[size++] = (char)(query && text.data[i] == '+' ? ' ' : text.data[i]);
        }
    }
    return (struct string){decoded, size};
}

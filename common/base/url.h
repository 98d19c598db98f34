/* Splits URLs into their parts (RFC 3986), and encodes and decodes their percent escapes. Callers decide which schemes
 * and hosts they accept. libcurl's parser is not used, because the programs load that library only for a transfer. */
#ifndef BASE_URL_H
#define BASE_URL_H

#include "common/base/arena.h"
#include "common/base/buffer.h"

/* SCHEME:[//AUTHORITY]PATH. The parts borrow the text and are not decoded. */
struct url {
    struct string scheme;    /* as written, without the colon */
    struct string authority; /* [USER@]HOST[:PORT]; null if no "//" follows the scheme */
    struct string path;      /* the rest of the text, including a query and a fragment */
};

/* Splits zero-terminated `text`, so `path` is zero-terminated too. All parts are null if `text` is NULL or has no
 * scheme. */
struct url url_parse(const char *text);
/* True if the URL begins with `scheme` and "://". The comparison is case-sensitive. */
bool url_has_scheme(struct url url, const char *scheme);
/* True if the URL begins with http:// or https://. */
bool url_is_http(struct url url);

/* Appends `text` with all but the unreserved characters (letters, digits and -._~) percent-encoded. */
void url_encode(struct string text, struct buffer *out);
/* Returns the byte that a %XX at the start of `text` stands for, or -1 if there is no such escape. */
int url_read_escape(struct string text);
/* Returns a zero-terminated copy in `arena` with each %XX decoded; a malformed escape stays as it is. In a `query`, a
 * plus sign stands for a space. The caller bounds the size, as for arena_need. */
struct string url_decode(struct arena *arena, struct string text, bool query);

#endif

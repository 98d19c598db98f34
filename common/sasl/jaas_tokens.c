/* See jaas_tokens.h. */
#include "common/sasl/jaas_tokens.h"

#include "common/base/encoding.h"

static bool is_space(char c)
{
    return (unsigned char)c <= ' ';
}

static bool is_mark(const struct jaas_tokens *tokens, char c)
{
    return c == '=' || c == ';' || (tokens->file && (c == '{' || c == '}'));
}

static bool is_line_end(char c)
{
    return c == '\n' || c == '\r';
}

static struct string take(struct jaas_tokens *tokens, size_t size)
{
    const struct string rest = tokens->rest;

    for (size_t i = 0; i < size; i++) {
        const bool before_line_feed = i + 1 < rest.size && rest.data[i + 1] == '\n';

        tokens->line += rest.data[i] == '\n' || (rest.data[i] == '\r' && !before_line_feed) ? 1 : 0;
    }
    tokens->rest = (struct string){rest.data + size, rest.size - size};
    return (struct string){rest.data, size};
}

/* The size of the Java comment at the start of `text`, or 0. One that is never closed reaches to the end. */
static size_t comment_size(struct string text)
{
    size_t size = 0;

    if (string_starts_with(text, STRING("/*"))) {
        const char *end = memmem(text.data + 2, text.size - 2, "*/", 2);

        size = end != NULL ? (size_t)(end - text.data) + 2 : text.size;
    } else if (string_starts_with(text, STRING("//"))) {
        while (size < text.size && !is_line_end(text.data[size])) {
            size++;
        }
    }
    return size;
}

static void skip_space(struct jaas_tokens *tokens)
{
    while (tokens->rest.size > 0) {
        const size_t size = is_space(tokens->rest.data[0]) ? 1 : comment_size(tokens->rest);

        if (size == 0) {
            return;
        }
        (void)take(tokens, size);
    }
}

/* With both quotes; 0 if the quotation does not end. A setting may have a line end in a quotation, because a start
 * script can put a password there that has one. */
static size_t quoted_size(const struct jaas_tokens *tokens)
{
    const struct string text = tokens->rest;

    for (size_t i = 1; i < text.size && !(tokens->file && is_line_end(text.data[i])); i++) {
        if (text.data[i] == text.data[0]) {
            return i + 1;
        }
        i += text.data[i] == '\\' ? 1 : 0;
    }
    return 0;
}

static size_t word_size(const struct jaas_tokens *tokens)
{
    const struct string text = tokens->rest;
    size_t size = 1;

    while (size < text.size && !is_space(text.data[size]) && !is_mark(tokens, text.data[size]) &&
           text.data[size] != '"' &&
           !(tokens->file && comment_size((struct string){text.data + size, text.size - size}) > 0)) {
        size++;
    }
    return size;
}

struct jaas_token jaas_token_next(struct jaas_tokens *tokens)
{
    skip_space(tokens);
    struct jaas_token token = {.kind = JAAS_END, .line = tokens->line + 1};

    if (tokens->rest.size == 0) {
        return token;
    }
    const char first = tokens->rest.data[0];

    if (first == '"' || first == '\'') {
        const size_t size = quoted_size(tokens);

        token.kind = size > 0 ? JAAS_QUOTED : JAAS_UNTERMINATED;
        token.text = take(tokens, size > 0 ? size : tokens->rest.size);
    } else {
        token.kind = is_mark(tokens, first) ? JAAS_MARK : JAAS_WORD;
        token.text = take(tokens, token.kind == JAAS_MARK ? 1 : word_size(tokens));
    }
    return token;
}

bool jaas_token_is_mark(struct jaas_token token, char mark)
{
    return token.kind == JAAS_MARK && token.text.data[0] == mark;
}

bool jaas_token_is_text(struct jaas_token token)
{
    return token.kind == JAAS_WORD || token.kind == JAAS_QUOTED;
}

/* Resolves the escape at *at, which follows a backslash, into `out`. Returns the number of bytes written. The closing
 * quote ends an octal number, so nothing is read beyond the token. */
static size_t read_escape(const char **at, char *out)
{
    static const char names[] = "abfnrtv";
    static const char values[] = "\a\b\f\n\r\t\v";
    const char *begin = *at;
    uint32_t code = 0;

    while (*at - begin < 3 && **at >= '0' && **at <= '7' && code * 8 + (uint32_t)(**at - '0') <= UINT8_MAX) {
        code = code * 8 + (uint32_t)(*(*at)++ - '0');
    }
    if (*at > begin) {
        char encoded[4];
        const size_t size = utf8_encode(code, encoded);

        memcpy(out, encoded, size);
        return size;
    }
    const char *found = memchr(names, *begin, sizeof(names) - 1);

    *out = found != NULL ? values[found - names] : *begin;
    (*at)++;
    return 1;
}

struct string jaas_token_value(struct jaas_token token, struct arena *arena)
{
    if (token.kind != JAAS_QUOTED) {
        return token.text;
    }
    char *out = arena_alloc(arena, token.text.size);
    const char *last = token.text.data + token.text.size - 1;
    size_t size = 0;

    for (const char *at = token.text.data + 1; out != NULL && at < last;) {
        const char c = *at++;

        if (c == '\\') {
            size += read_escape(&at, out + size);
        } else {
            out[size++] = c;
        }
    }
    return (struct string){out, size};
}

/* Regular expressions in RE2's syntax. Matching takes time linear in the length of the text for any pattern, and a
 * pattern's memory is limited to 2 MiB. Several threads may match with one pattern at a time. */
#ifndef PATTERN_PATTERN_H
#define PATTERN_PATTERN_H

#include <stdbool.h>
#include <stddef.h>

#ifdef __cplusplus
extern "C" {
#endif

struct pattern;

/* Returns NULL if `text` is not a valid expression or is too large; the reason is then written to `problem`, a buffer
 * of `problem_size` bytes. */
struct pattern *pattern_create(const char *text, size_t size, char *problem, size_t problem_size);
void pattern_destroy(struct pattern *pattern); /* NULL is allowed */
/* Whether the whole name matches. */
bool pattern_matches(const struct pattern *pattern, const char *name, size_t size);

#define PATTERN_GROUPS_MAX 32

/* Byte offsets into a text. */
struct pattern_span {
    size_t begin;
    size_t end;
};

/* The number of capturing groups. */
size_t pattern_groups(const struct pattern *pattern);
/* Finds the first match that begins at offset `from` or later; anchors refer to the whole text. spans[0] is the match,
 * and spans[N] is the text of group N, empty if it took no part. The pattern has at most PATTERN_GROUPS_MAX groups. */
bool pattern_find(const struct pattern *pattern, const char *text, size_t size, size_t from,
                  struct pattern_span spans[PATTERN_GROUPS_MAX + 1]);

#ifdef __cplusplus
}
#endif

#endif

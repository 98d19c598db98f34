/* Regular expressions over topic names and transactional ids, in the RE2 syntax that Kafka's clients send. Matching
 * takes time linear in the length of the name for any pattern, and a pattern's memory is limited to 2 MiB. */
#ifndef COORDINATOR_TOPIC_PATTERN_H
#define COORDINATOR_TOPIC_PATTERN_H

#include <stdbool.h>
#include <stddef.h>

#ifdef __cplusplus
extern "C" {
#endif

struct topic_pattern;

/* Returns NULL if `text` is not a valid expression or is too large; the reason is then written to `problem`, a buffer
 * of `problem_size` bytes. */
struct topic_pattern *topic_pattern_create(const char *text, size_t size, char *problem, size_t problem_size);
void topic_pattern_destroy(struct topic_pattern *pattern); /* NULL is allowed */
/* Whether the whole name matches. */
bool topic_pattern_matches(const struct topic_pattern *pattern, const char *name, size_t size);

#ifdef __cplusplus
}
#endif

#endif

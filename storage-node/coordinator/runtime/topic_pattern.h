/* Regular expressions over names, of topics and of transactional ids, in RE2's language, as Kafka's clients send them.
 * Matching takes time in proportion to the name, whatever the pattern; what a pattern may take of memory is bounded. */
#ifndef COORDINATOR_TOPIC_PATTERN_H
#define COORDINATOR_TOPIC_PATTERN_H

#include <stdbool.h>
#include <stddef.h>

#ifdef __cplusplus
extern "C" {
#endif

struct topic_pattern;

/* NULL: `text` is no regular expression, or too large a one; `problem`, of `problem_size` bytes, says why. */
struct topic_pattern *topic_pattern_create(const char *text, size_t size, char *problem, size_t problem_size);
void topic_pattern_destroy(struct topic_pattern *pattern);
/* Whether the whole name matches. */
bool topic_pattern_matches(const struct topic_pattern *pattern, const char *name, size_t size);

#ifdef __cplusplus
}
#endif

#endif

/* How large topics are, and which groups read them, for `millrace topic describe`. Nothing is requested that the user
 * is known to be denied, and no failure is printed: the result is then unknown or partial. */
#ifndef CLI_TOPIC_USAGE_H
#define CLI_TOPIC_USAGE_H

#include "cli/client/session.h"
#include "wire/metadata.h"

/* Owns its memory until topic_usage_deinit. */
struct topic_usage {
    struct arena arena;
    struct buffer topics; /* private: sorted by name */
    bool all_groups;      /* every group was examined */
};

/* Fills `usage` for the topics of `metadata`, which must outlive it. `node` may be NULL. */
void topic_usage_fetch(struct server *node, const struct metadata_response *metadata, struct topic_usage *usage);
void topic_usage_deinit(struct topic_usage *usage);

/* For one of those topics: append the lines "Size" and "Groups", or write the members that correspond to them. */
void topic_usage_append(struct buffer *out, const struct topic_usage *usage, struct string topic);
void topic_usage_json(struct json_writer *json, const struct topic_usage *usage, struct string topic);

#endif

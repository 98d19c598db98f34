/* The warning that the command and the HTTP API give when a topic gets more partitions. A consumer learns of them only
 * at its next metadata refresh, and a group has no offset in them, so with the clients' default
 * auto.offset.reset=latest it skips what was written until then. No server knows that setting. Pure. */
#ifndef KAFKA_GROWTH_H
#define KAFKA_GROWTH_H

#include "common/base/arena.h"
#include "common/json/json.h"

/* The caller sets the first fields, and zeroes the others. */
struct topic_growth {
    struct string topic;
    int32_t partitions_before; /* not positive: unknown */
    int32_t partitions_after;
    bool incomplete;       /* some groups could not be examined */
    struct string *groups; /* that can skip records, ascending; in the arena */
    size_t group_count;
};

/* Takes a group that has offsets on the topic or subscribes to it, and copies its id. `type` is that of ListGroups. */
void topic_growth_add_group(struct topic_growth *growth, struct string id, struct string type, struct arena *arena);
/* Sentences with the groups and the remedy, in `arena`. Null if no group can skip records. */
struct string topic_growth_warning(const struct topic_growth *growth, struct arena *arena);
/* Writes members of an open object: "groups" and "warning", unless there is no warning. */
void topic_growth_json(const struct topic_growth *growth, struct arena *arena, struct json_writer *json);

#endif

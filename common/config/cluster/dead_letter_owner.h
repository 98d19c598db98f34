/* The user for whom the nodes write a share group's dead letters: the one that last named the dead-letter topic.
 *
 * The controller stores it as a group config that clients can neither see nor change. A group has no owner if its topic
 * was named by a client that the ACLs do not restrict, or under a release that stored none. The value includes the
 * topic, so an owner does not count for a topic that a controller of such a release has named since. */
#ifndef CONFIG_DEAD_LETTER_OWNER_H
#define CONFIG_DEAD_LETTER_OWNER_H

#include "common/base/arena.h"
#include "common/metadata/image.h"

#define GROUP_CONFIG_DEAD_LETTER_TOPIC "errors.deadletterqueue.topic.name"
#define GROUP_CONFIG_DEAD_LETTER_OWNER "errors.deadletterqueue.topic.owner"
#define GROUP_CONFIG_RESOLVED_LETTERS "errors.deadletterqueue.resolved"

struct dead_letter_owner {
    struct string topic;
    struct string address;   /* from which the topic was named, for ACLs with a host; may be empty */
    struct string principal; /* "User:alice" */
};

/* The value of GROUP_CONFIG_DEAD_LETTER_OWNER, in `arena`. */
struct string dead_letter_owner_format(const struct dead_letter_owner *owner, struct arena *arena);
/* False if the group has no owner. The strings are borrowed from the image. */
bool dead_letter_owner_find(const struct image *image, struct string group_id, struct dead_letter_owner *owner);

#endif

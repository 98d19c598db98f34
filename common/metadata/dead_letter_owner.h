/* The user for whom the nodes write a share group's dead letters: the one that last named the dead-letter topic.
 *
 * The controller stores it as a group config that clients cannot change, and see only if they ask for it by name. A
 * group has no owner if its topic was named by a client that the ACLs do not restrict, or under a release that stored
 * none. The value includes the topic, so an owner does not count for a topic that a controller of such a release has
 * named since. Every release that stores an owner has checked its Write on that topic in the same decision. */
#ifndef METADATA_DEAD_LETTER_OWNER_H
#define METADATA_DEAD_LETTER_OWNER_H

#include "common/base/arena.h"
#include "common/metadata/acls.h"

#define GROUP_CONFIG_DEAD_LETTER_TOPIC "errors.deadletterqueue.topic.name"
#define GROUP_CONFIG_DEAD_LETTER_OWNER "errors.deadletterqueue.topic.owner"
/* Present if the owner was allowed to describe the topic NAME when it named dlq.NAME. The value is the owner's.
 * It is DEAD_LETTER_UNPROVEN if a link has copied the name from a group that is no share group of the topic NAME. */
#define GROUP_CONFIG_DEAD_LETTER_VERIFIED "errors.deadletterqueue.topic.verified"
#define DEAD_LETTER_UNPROVEN "false"
#define GROUP_CONFIG_RESOLVED_LETTERS "errors.deadletterqueue.resolved"

struct dead_letter_owner {
    struct string topic;
    struct string address;   /* from which the topic was named, for ACLs with a host; may be empty */
    struct string principal; /* "User:alice" */
};

/* The value of GROUP_CONFIG_DEAD_LETTER_OWNER, in `arena`. */
struct string dead_letter_owner_format(const struct dead_letter_owner *owner, struct arena *arena);
/* The reverse. The strings are borrowed from `value`, which may be null. False if it is malformed. */
bool dead_letter_owner_parse(struct string value, struct dead_letter_owner *owner);
/* False if the group has no owner. The strings are borrowed from the image. */
bool dead_letter_owner_find(const struct image *image, struct string group_id, struct dead_letter_owner *owner);

/* Whether `topic` is the group's own dead-letter topic, dlq.GROUP. Writing to it needs no right after the set-up. */
bool dead_letter_topic_is_own(struct string group_id, struct string topic);
/* Whether `reader` may read copies of the records of `topic` in the own dead-letter topic of the queue of that name,
 * and a user with access to `topic` has set up that queue. Names alone prove nothing: other users may be allowed to
 * create a topic dlq.NAME and to configure a group NAME. `reader` is not NULL. */
bool dead_letters_are_readable(const struct image *image, const struct acl_view *reader, struct string topic);

#endif

/* A queue is a share group. `millrace queue create NAME` gives it the topic NAME and the dead-letter topic dlq.NAME;
 * the other commands also work on share groups that were set up otherwise. */
#ifndef CLI_QUEUE_H
#define CLI_QUEUE_H

#include "cli/client/configs.h"
#include "cli/client/routes.h"
#include "cli/client/share_groups.h"
#include "common/client/dead_letter_reader.h"

#define DEAD_LETTER_PREFIX "dlq."
#define DEAD_LETTER_OPT_IN_KEY "errors.deadletterqueue.group.enable"
#define DELIVERY_HEADERS_KEY "delivery.headers.enable"

struct queue {
    struct session *session;
    struct string name; /* borrowed */
    const struct share_group_describe_response_groups *group;
    const struct describe_configs_response_results *configs;
    struct group_positions positions;
    struct reply group_reply;
    struct reply configs_reply;
};

/* Fetches the group, its configs and its start offsets; `group` stays NULL if there is no such share group. False after
 * an error line. queue_deinit must follow in any case. */
bool queue_find(struct queue *queue, struct cli *cli, struct string name);
/* Like queue_find, but a missing group is an error. */
bool queue_load(struct queue *queue, struct cli *cli, struct string name);
void queue_deinit(struct queue *queue);
/* The value of a group config; empty if the cluster does not have it. */
struct string queue_config(const struct queue *queue, const char *key);
/* Whether the config is set on the group, and not a default. */
bool queue_sets(const struct queue *queue, struct string key);
/* Whether the group's dead-letter topic is dlq.NAME. */
bool queue_owns_dead_letter_topic(const struct queue *queue);
/* Whether the group has start offsets in this topic. */
bool queue_reads(const struct queue *queue, struct string topic);

enum part_state {
    PART_FINE,
    PART_MISSING,
    PART_DISABLED, /* the topic exists, but its switch is off */
    PART_UNKNOWN,  /* no node tells; for example, the user may not read the topic's configs */
};

/* Whether one of a queue's topics exists and has the topic config `key` set to true. Prints nothing. */
enum part_state queue_topic_check(struct session *session, struct string topic, const char *key);
/* The same by one node's metadata. A user who may not read the topic's configs never gets PART_MISSING. */
enum part_state queue_topic_check_at(struct server *node, struct string topic, const char *key);

/* The log start and end offsets of each partition of a dead-letter topic. */
struct dead_letters {
    struct routes routes;
    int32_t partition_count; /* of `offsets`; the routes may grow */
    struct partition_offsets *offsets;
    struct resolved_letters resolved; /* borrows from the queue */
    int64_t count;                    /* of the others, in all partitions */
};

/* False after an error line. dead_letters_deinit must follow in any case. */
bool dead_letters_load(struct dead_letters *letters, const struct queue *queue, struct string topic);
void dead_letters_deinit(struct dead_letters *letters);

#endif

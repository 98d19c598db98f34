/* Requests about share groups, for the commands on groups and on queues. */
#ifndef CLI_SHARE_GROUPS_H
#define CLI_SHARE_GROUPS_H

#include "cli/client/groups.h"
#include "cli/client/routes.h"
#include "wire/share_acknowledge.h"
#include "wire/share_group_describe.h"

/* Sets *group to the share group of this name, or to NULL if there is none or the cluster has no share groups. False
 * after an error line "cannot WHAT: ...". *group lives in the reply, which is for reply_deinit in any case. */
bool share_group_describe(struct session *session, struct string name, const char *what, struct reply *reply,
                          const struct share_group_describe_response_groups **group);

/* New start offsets for partitions of one topic. */
struct share_seeks {
    struct string group;
    struct string topic;
    const int32_t *partitions;
    const int64_t *offsets;
    size_t count;
    bool drop_scheduled; /* see alter_share_group_offsets.kmsg */
    const struct lag_position *positions; /* with the present start offsets, for the audit log; may be NULL */
};

/* Sets the start offsets, and creates the group if it does not exist. The group must have no members. False after an
 * error line "cannot WHAT: ...". */
bool share_seeks_apply(struct session *session, const struct share_seeks *seeks, const char *what);

/* What a partition's leader knows of a share group. */
struct share_inspection {
    bool wanted;
    bool seeks; /* asks what `seek` would drop */
    struct share_acknowledge_request_topics_partitions_seek seek;
    /* The results. */
    struct server *leader; /* NULL: it has not told them */
    struct share_acknowledge_response_responses_partitions_counts counts;
    int64_t dropped; /* unfinished records; -1: not known */
};

/* Asks the leaders about the wanted `rows`, which has one for each partition of `routes`. Prints nothing. Apache Kafka
 * refuses the request as a whole, because of its session epoch 0. */
void share_inspect(struct string group, const struct routes *routes, struct share_inspection *rows);

#endif

/* What the console asks the nodes every few seconds, for all users at once: offsets and sizes of all partitions, disks,
 * connections, groups and transactions. Lists are served from the last survey, so their cost does not grow with the
 * cluster, and a slow node delays none of them. */
#ifndef CONSOLE_SURVEY_H
#define CONSOLE_SURVEY_H

#include "common/client/lag_trend.h"
#include "common/rpc/verdict.h"
#include "common/tier/status.h"
#include "controller/console/sample/link.h"
#include "controller/console/sample/rows.h"

#define SURVEY_TIMEOUT_MS 3000

/* Each may be UNKNOWN. */
struct partition_sample {
    int64_t start;
    int64_t end;
    int64_t size;   /* bytes of the leader's log */
    int64_t copied; /* bytes of the replicas that a reassignment is adding */
    double messages_per_second;
    double copied_per_second; /* since `first_ms`: a throttled copy advances in bursts, many surveys apart */
    int64_t first_copied;     /* of the first survey that saw this copy */
    int64_t first_ms;
    const struct tier_partition_status *tier; /* NULL: as in struct topic_sample */
    int32_t blocked_leader; /* the node that leads it and reports that writes fail or wait; -1: none */
};

struct topic_sample {
    struct partition_sample *partitions;
    int32_t partition_count;
    int64_t max_lag;
    const struct tier_topic_view *tier; /* NULL: not tiered, or not reported */
};

struct survey {
    struct dataset dataset;
    int64_t taken_ms;            /* monotonic; 0: this is the empty survey */
    size_t cost;                 /* partitions, committed offsets and transactional ids */
    struct topic_sample *topics; /* by index in the dataset's image */
    struct table *disks;
    struct table *silent_disks;        /* of the nodes that are fenced or have not responded */
    struct problem_list disk_problems; /* the directories that DescribeLogDirs shows to be full or offline */
    struct table *clients; /* connections */
    struct table *client_totals;
    struct table *groups;
    struct table *queues;
    struct table *transactions;
    int64_t rebalancing;          /* groups */
    struct string cleanup_policy; /* a node's defaults for topics; null and UNKNOWN_SIGNED if not known */
    int64_t retention_ms;
    struct tier_view tier;
    struct string upload_problem; /* null: none */
};

struct survey *survey_create_empty(void);
struct survey *survey_take(struct link *link, const struct image *image, const struct survey *previous);
/* `topic` may be of any image. NULL if the survey does not know it. */
struct topic_sample *survey_topic(const struct survey *survey, const struct topic_image *topic);
/* Never NULL; `topic` may be. */
const struct partition_sample *survey_partition(const struct topic_sample *topic, int32_t partition);
/* NULL if the survey does not know the group. */
const struct group_row *survey_group(const struct survey *survey, struct string id);
/* The surveys' measurements of a group's position so far; empty if there are none. */
struct lag_history survey_lag_history(const struct survey *survey, struct string id,
                                      const struct lag_position *position);

/* Internal to the survey. */

/* Sends the request to every node and waits. Returns a call for each node of the image, then NULL. Marks `table` as
 * incomplete if a node that is not fenced has not responded. */
struct call **survey_ask_nodes(struct link *link, struct table *table, int16_t key, int16_t version,
                               const void *request);
/* Fills `client_totals` from the finished `clients`. */
void survey_total_clients(struct survey *survey);
void survey_groups(struct survey *survey, struct link *link, const struct survey *previous);
/* These two complete the rows of `groups`, in whose order the measured positions are. */
void survey_continue_histories(struct survey *survey, const struct survey *previous,
                               const struct lag_position *positions);
void survey_count_queues(struct survey *survey, struct link *link, const struct lag_position *positions);
void survey_count_letters(struct survey *survey, struct link *link, const struct survey *previous);
/* Fills `queues` from the finished `groups`. */
void survey_list_queues(struct survey *survey);
void survey_transactions(struct survey *survey, struct link *link);

#endif

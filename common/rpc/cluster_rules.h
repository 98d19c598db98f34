/* The rules for the problems that follow from the state of the whole cluster. The command, the console and the active
 * controller's metric learn that state in different ways, and all judge it here. Pure. */
#ifndef RPC_CLUSTER_RULES_H
#define RPC_CLUSTER_RULES_H

#include "common/rpc/problems.h"

/* A voter that is silent or behind for longer is a problem. */
#define VOTER_LAG_MAX_MS 3000

struct describe_quorum_response;
struct describe_quorum_response_topics_partitions;
struct partition_image;
struct release_seen;
struct topic_image;

/* In ascending order of severity. */
enum partition_health {
    PARTITION_HEALTH_GOOD,
    PARTITION_HEALTH_UNDER_REPLICATED,
    PARTITION_HEALTH_UNDER_MIN_ISR,
    PARTITION_HEALTH_UNWRITABLE, /* the disk of an in-sync replica is full or hung, or the leader blocks writes */
    PARTITION_HEALTH_OFFLINE,
    PARTITION_HEALTH_STATES
};

struct partition_counts {
    int64_t offline;
    int64_t under_replicated; /* of those with a leader */
    int64_t under_min_isr;    /* of the under-replicated ones */
    int64_t adding;           /* healthy, but a replica that a reassignment adds is not in sync yet */
    int64_t restoring;        /* not counted as offline: see partition_is_restoring */
    bool has_default_min_isr; /* these two are private to partition_counts_add_topic */
    int32_t default_min_isr;
};

/* By the replicas alone, so never PARTITION_HEALTH_UNWRITABLE. Replicas that a reassignment is still adding are not
 * expected to be in sync. */
enum partition_health partition_health_of(const struct partition_image *partition, int32_t min_isr);
/* Whether the disk of an in-sync replica is full or hung, so that writes fail or wait. `reported` has the states of
 * directories that the metadata does not record. The directory is the problem, so such partitions are not counted. */
bool partition_is_unwritable(const struct image *image, const struct partition_image *partition,
                             const struct problem_list *reported);
/* Whether the partition is of a topic that was undeleted or restored, and waits for its first leader. That is work in
 * progress, which the problem restore_waits reports. */
bool partition_is_restoring(const struct image *image, const struct topic_image *topic,
                            const struct partition_image *partition);
void partition_counts_add(struct partition_counts *counts, enum partition_health health);
/* Adds all partitions of a topic. `config` is the server's file, for the default of min.insync.replicas. All calls
 * for one `counts` must pass the same image and file. */
void partition_counts_add_topic(struct partition_counts *counts, const struct image *image, const struct config *config,
                                const struct topic_image *topic);

void problems_add_partitions(struct problems *problems, const struct partition_counts *counts);
/* For the first topic that was undeleted or restored, and still waits for its records. */
void problems_add_restoring_topic(struct problems *problems, const struct image *image);
void problems_add_fenced_node(struct problems *problems, int32_t id);
void problems_add_no_nodes(struct problems *problems);
/* Finds fenced nodes, the lack of any, and the problems of partitions in the metadata. Visits every partition. */
void problems_add_metadata(struct problems *problems, const struct image *image, const struct config *config);

/* The releases that the servers report. All zero: none yet. */
struct releases_seen {
    struct release_seen *first;
};

/* Counts a server, which is named as in "node 1". Both texts are copied into `arena`. */
void releases_seen_add(struct releases_seen *seen, struct arena *arena, struct string version, struct string server);
void problems_add_releases(struct problems *problems, const struct releases_seen *seen);

/* A voter as the active controller sees it. A negative age means never. */
struct voter_progress {
    int32_t id;
    int64_t contact_age_ms;
    bool lacks_entries; /* that are committed */
    int64_t caught_up_age_ms;
};

bool voter_is_heard(const struct voter_progress *voter);
void problems_add_voter(struct problems *problems, const struct voter_progress *voter);
/* Voter number `at` of a DescribeQuorum response of version 1 or later. */
struct voter_progress voter_progress_at(const struct describe_quorum_response_topics_partitions *quorum, int32_t at);
/* What such a response shows: that no controller is active, or voters that are silent or behind. */
void problems_add_quorum(struct problems *problems, const struct describe_quorum_response *response);

/* Whether the quorum can spare a voter. */
struct voter_restart {
    enum voter_restart_verdict {
        VOTER_RESTART_SAFE,        /* a majority remains in sync */
        VOTER_RESTART_UNSAFE,      /* it would not, until another voter returns or catches up */
        VOTER_RESTART_UNAVOIDABLE, /* all voters are in sync, but there are only one or two */
        VOTER_RESTART_NO_LEADER,
        VOTER_RESTART_UNKNOWN_ID
    } verdict;
    int32_t voters;
    int32_t remaining; /* the others that are in sync */
};

/* `quorum` is NULL if no server has described it. */
struct voter_restart voter_restart_of(const struct describe_quorum_response_topics_partitions *quorum, int32_t id);

#endif

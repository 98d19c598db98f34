/* The one judge of a cluster's health (decision 97). `status`, `doctor` and the console put what the servers report and
 * what they observe themselves into a list, and show what cluster_verdict_of makes of it. Pure.
 *
 * The texts quote servers and users, so they are not safe for a terminal. */
#ifndef RPC_VERDICT_H
#define RPC_VERDICT_H

#include "common/rpc/problems.h"

struct describe_cluster_response_problems;

struct problem_reporter {
    struct problem_reporter *next;
    struct string name; /* as in "node 1" */
    int32_t node_id;    /* -1: it is no node */
};

struct listed_problem {
    struct listed_problem *next;
    const struct problem_kind *kind; /* NULL: one of a later release */
    struct string name;
    enum problem_severity severity;
    struct string message;
    struct problem_subject subject;
    struct problem_reporter *reporters; /* NULL: no server has reported it; the owner of the list has found it */
};

/* Empty if `first` is NULL. */
struct problem_list {
    struct arena *arena;          /* borrowed; holds copies of everything that is added */
    struct listed_problem *first; /* in the order in which they were first added */
};

/* For problems_add and the rules of cluster_rules.h. */
static inline struct problems problem_list_sink(struct problem_list *list)
{
    return (struct problems){.arena = list->arena, .list = list};
}

/* `reporter` may be NULL, and its `next` is ignored. A problem that equals an earlier one in name, severity and message
 * only adds its reporter to that one. An unknown severity counts as unhealthy. */
void problem_list_add(struct problem_list *list, const struct problem_reporter *reporter,
                      const struct describe_cluster_response_problems *problem);
void problem_list_add_response(struct problem_list *list, const struct problem_reporter *reporter,
                               const struct describe_cluster_response *response);
/* Adds a problem of another list, with all its reporters. */
void problem_list_copy(struct problem_list *list, const struct listed_problem *problem);
bool problem_list_is_healthy(const struct problem_list *list);

static inline bool listed_problem_is(const struct listed_problem *problem, enum problem_id id)
{
    return problem->kind == problem_kind(id);
}

struct verdict_line {
    const struct listed_problem *problem;
    struct string text; /* its message, after the servers that have the problem */
};

struct cluster_verdict {
    bool healthy;
    struct verdict_line *reasons; /* the unhealthy problems: first those that no server has reported */
    size_t reason_count;
    struct verdict_line *notices;
    size_t notice_count;
};

/* The result lives in the list's arena. */
struct cluster_verdict cluster_verdict_of(const struct problem_list *list);
/* The first `limit` reasons, separated by "; ", and the number of the others. Empty if the cluster is healthy. */
struct string cluster_verdict_reasons(const struct cluster_verdict *verdict, size_t limit, struct arena *arena);

#endif

/* The problems that servers report to `millrace status` (common/rpc/problems.h): collected, merged and printed. */
#ifndef CLI_STATUS_PROBLEMS_H
#define CLI_STATUS_PROBLEMS_H

#include "common/json/json.h"
#include "wire/describe_cluster.h"

struct reported_problem;

struct problem_list {
    struct arena arena;             /* holds copies of everything that was added */
    struct reported_problem *first; /* in the order of their first report */
};

void problem_list_init(struct problem_list *list);
void problem_list_deinit(struct problem_list *list);
/* Copies the problems of one response. `server` names its sender, as in "node 1". A problem that equals an earlier one
 * in name, severity and message only adds the server to that one. An unknown severity counts as unhealthy. */
void problem_list_add(struct problem_list *list, const char *server, const struct describe_cluster_response *response);
bool problem_list_unhealthy(const struct problem_list *list);
/* Whether the message of some problem begins with this text. */
bool problem_list_has(const struct problem_list *list, struct string beginning);
/* Appends the unhealthy problems to `reasons`, a list separated by "; ". The text is not yet safe for a terminal. */
void problem_list_reasons(const struct problem_list *list, struct buffer *reasons);
/* Appends one line for each notice, safe for a terminal. */
void problem_list_notices(const struct problem_list *list, struct buffer *text);
/* Writes the member "problems": an array of {name, severity, message, servers}. */
void problem_list_json(const struct problem_list *list, struct json_writer *json);

#endif

/* The controllers' quorum: its state, and changes (KIP-853), which return false after an error line. `server` is any
 * server of the cluster. */
#ifndef CLI_VOTERS_H
#define CLI_VOTERS_H

#include "cli/client/session.h"
#include "wire/describe_quorum.h"

struct problem_list;
struct releases_seen;

/* The quorum in a response; NULL if that is NULL or has none. */
const struct describe_quorum_response_topics_partitions *quorum_of(const struct describe_quorum_response *response);
/* Whether the active controller has heard from voter `id` in the last seconds. */
bool quorum_hears(const struct describe_quorum_response_topics_partitions *quorum, int32_t id);
/* The problems of a voter, if the request has set `include_problems`. NULL: the voter has not responded to the active
 * controller. */
const struct describe_quorum_response_reports *quorum_report_of(const struct describe_quorum_response *response,
                                                                int32_t id);
/* Adds a voter's problems to `list`, and its release to `releases`. */
void quorum_report_list(const struct describe_quorum_response_reports *report, struct problem_list *list,
                        struct releases_seen *releases);

/* Waits until the controller, which observes the quorum, has caught up and votes. */
bool voters_add(struct server *server, int32_t id);
bool voters_remove(struct server *server, int32_t id);
/* Refuses a controller that still follows the quorum. */
bool voters_unregister(struct server *server, int32_t id);
/* The follower that was caught up most recently; -1 after an error line. */
int32_t voters_successor(struct server *server);
bool voters_transfer(struct server *server, int32_t id);

#endif

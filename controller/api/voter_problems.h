/* The problems of all voters in a response to DescribeQuorum. A node forwards that request to the active controller, so
 * `status` learns them although the controllers' ports may be closed to it. */
#ifndef API_VOTER_PROBLEMS_H
#define API_VOTER_PROBLEMS_H

struct rpc_request;

/* On the active controller. Fills the response's `reports`, and then calls `done`: perhaps at once, and perhaps when
 * this controller is no longer active. Does not wait for a voter that is already known to be silent. */
void voter_problems_collect(struct rpc_request *request, void (*done)(struct rpc_request *request));

#endif

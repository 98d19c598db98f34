/* The requests that controllers answer. routes.c has the table of all of them; each read has a file with its
 * handler. `service` of a request is the machine.
 *
 * Reads are answered by any controller from its committed image. Writes are decided by the active controller and
 * answered when their records are applied; other controllers pass them on (KIP-919). */
#ifndef API_API_H
#define API_API_H

#include "common/env/disk.h"
#include "common/rpc/cluster_rules.h"
#include "common/rpc/problems.h"
#include "common/rpc/server/server.h"
#include "controller/machine/machine.h"

/* What one kind of write does: the `detail` of its route. */
struct api_write {
    /* Decides: adds records, fills request->response. */
    void (*decide)(const struct decision *decision, struct rpc_request *request);
    /* On the loop, before `decide`: adds what the decision needs besides the image. May be NULL. */
    void (*prepare)(struct decision *decision, struct rpc_request *request);
    /* How much there is to look at for the decision: topics, partitions, settings. Above RPC_LOOK_AT_ONCE it is made on
     * a worker: `decide` must not touch the machine. NULL: always little. */
    size_t (*size)(const struct rpc_request *request);
    /* The records are applied; the first is at `offset`. What could not be told before goes into the response. May be
     * NULL. */
    void (*applied)(struct machine *machine, struct rpc_request *request, int64_t offset);
    /* For a decision that takes a struct backup_wait: the timeout in the request. May be NULL. */
    int32_t (*timeout_ms)(const struct rpc_request *request);
    /* For an API that Kafka does not charge to the mutation quota: whether this request is charged. May be NULL. */
    bool (*is_mutation)(const struct rpc_request *request);
    /* Sent with the error if the write fails as a whole (api_fail). May be NULL. */
    const char *error_message;
    /* If no record was decided and nothing else is on its way, the answer needs no proof that this controller still
     * leads, unless it stood still. */
    bool hasty;
    /* Whom it chooses depends on how long logs are: a worker gets what is known of that. */
    bool by_log_ends;
    /* Comes from a node that has to find the active controller itself: not passed on. */
    bool direct;
};

/* Ascending by key. */
const struct rpc_route *api_routes(size_t *count);

/* Whether the request came over the connection of a node or of another controller. These bring the requests of many
 * clients, and the node's heartbeats, which do not wait for each other. */
bool api_is_shared(const struct rpc_request *request);
/* For rpc_server_options: whether `subject` is that of a controller's certificate. */
bool api_is_server_certificate(void *service, uint32_t listener, struct string subject);
/* Discards what the response holds and completes the request with `error`, through the API's error builder. */
void api_fail(struct rpc_request *request, int16_t error);
/* Carries out a write, or passes it on. The handler of all writes. */
void api_write_handle(struct rpc_request *request);
/* Passes a request that only the active controller can answer on to it; `request` is that of a write or of
 * DescribeQuorum. */
void api_pass_on(struct rpc_request *request);
/* Completes a request that only the active controller can answer, once it is certain that this one was it when the
 * response was filled. Only if machine_is_active. `request` is that of DescribeQuorum. */
void api_confirm(struct rpc_request *request);

/* The node `broker_id`, which the active controller knows, was heard on this request's connection: when that breaks,
 * the node is taken for gone. */
void api_bind_node(struct rpc_request *request, int32_t broker_id);

/* The response shows parts of `image`, and answers may wait behind others: keeps it until this one is sent. */
void api_hold_image(struct rpc_request *request, const struct image *image);

static inline struct machine *api_machine(const struct rpc_request *request)
{
    return request->service;
}

/* Adds what this controller finds wrong, for `millrace status`. */
void api_find_problems(const struct machine *machine, struct problems *problems);
/* The same for a scrape, without what costs the loop too much: api_check_disk_space, problems_add_metadata and the
 * shared machines. */
void api_note_problems(const struct machine *machine, struct audit_log *audit, struct problem_set *set);
/* On the active controller. */
struct voter_progress api_voter_progress(const struct machine *machine, const struct quorum_voter_status *voter);
/* On any thread. `space` is that of the metadata's directory. */
void api_check_disk_space(const char *directory, const struct disk_space *space, struct problems *problems);

/* Sets the field `controllers` of a response to a node: where all members are, unless the quorum is static. */
#define API_LIST_CONTROLLERS(request, response)                                                                        \
    do {                                                                                                               \
        const struct quorum_members *members_ = machine_members(api_machine(request));                                 \
                                                                                                                       \
        (response)->controllers_count = members_->lineage != 0 ? members_->count : 0;                                  \
        (response)->controllers =                                                                                      \
            arena_need(&(request)->arena, (size_t)(response)->controllers_count, sizeof(*(response)->controllers));    \
        for (int32_t i_ = 0; i_ < (response)->controllers_count; i_++) {                                               \
            (response)->controllers[i_].host = api_host_of(request, &members_->list[i_]);                              \
            (response)->controllers[i_].port = members_->list[i_].port;                                                \
        }                                                                                                              \
    } while (0)

/* A copy of the host that lives as long as the response. */
static inline struct string api_host_of(struct rpc_request *request, const struct quorum_member *member)
{
    return arena_copy_string(&request->arena, string_of(member->host));
}

/* AddRaftVoter, RemoveRaftVoter and UnregisterController. */
void api_change_quorum(struct rpc_request *request);
void api_register_broker(struct rpc_request *request);
void api_fetch(struct rpc_request *request);
void api_api_versions(struct rpc_request *request);
void api_describe_configs(struct rpc_request *request);
void api_describe_quorum(struct rpc_request *request);
void api_fetch_snapshot(struct rpc_request *request);
void api_describe_cluster(struct rpc_request *request);
void api_describe_user_scram_credentials(struct rpc_request *request);
void api_list_config_resources(struct rpc_request *request);
void api_list_partition_reassignments(struct rpc_request *request);
void api_describe_topic_partitions(struct rpc_request *request);

/* For the writes in routes.c. */
void api_decide_heartbeat(const struct decision *decision, struct rpc_request *request);
void api_decide_registration(const struct decision *decision, struct rpc_request *request);
void api_decide_token(const struct decision *decision, struct rpc_request *request);
size_t api_token_decision_size(const struct rpc_request *request);
void api_registered(struct machine *machine, struct rpc_request *request, int64_t offset);

/* Of CLUSTER_METADATA_TOPIC. */
extern const struct uuid metadata_topic_id;

#endif

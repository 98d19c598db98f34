/* The requests of mirroring (common/mirror/mirror.h). They are private tagged fields of Kafka's requests:
 *
 *     changes   IncrementalAlterConfigs v1: mirror_changes -> mirror_results   decided by the active controller
 *     a task    IncrementalAlterConfigs v1: mirror_task -> mirror_task_result  carried out by the receiving node
 *     a query   DescribeCluster: mirror_query -> mirror_report                 answered by the receiving server */
#ifndef KAFKA_MIRROR_CALLS_H
#define KAFKA_MIRROR_CALLS_H

#include "common/client/call.h"
#include "common/mirror/status.h"

#include "wire/describe_cluster.h"
#include "wire/incremental_alter_configs.h"

#define MIRROR_REQUEST_VERSION 1
#define MIRROR_CHANGES_PER_REQUEST 5000

/* For callers that send the request themselves. The request borrows the changes or the task. */
void mirror_changes_request(struct incremental_alter_configs_request *request, struct mirror_change *changes,
                            int32_t count);
/* `dry_run` applies to MIRROR_TASK_OFFSETS_TO_SOURCE; the other tasks never change anything. */
void mirror_task_request(struct incremental_alter_configs_request *request, struct mirror_task *task, bool dry_run);
/* Both give UNSUPPORTED_VERSION if the server does not know mirroring. A change that did not fit into the metadata
 * batch, and each one after it, has THROTTLING_QUOTA_EXCEEDED and is to be sent again. */
struct mirror_change_result mirror_change_result_of(const struct incremental_alter_configs_response *response,
                                                    int32_t index);
struct mirror_task_result mirror_task_result_of(const struct incremental_alter_configs_response *response);

/* Sends any number of changes, in as many requests as necessary. Embedded in its owner, who zeroes it and sets the
 * first fields. */
struct mirror_changes_call {
    struct kafka_route route;      /* to a node, which forwards the request, or to a controller; zero: any node */
    struct mirror_change *changes; /* borrowed until `done` */
    int32_t count;                 /* at least 1 */
    bool validate_only;
    uint32_t timeout_ms;         /* of each request */
    void (*done)(void *context); /* never called inside mirror_changes_start; may deinit and free the call */
    void *context;
    /* One for each change, until mirror_changes_deinit. NETWORK_EXCEPTION, REQUEST_TIMED_OUT: it may have been made. */
    struct mirror_change_result *results;
    /* Private. */
    struct kafka_client *client;
    struct kafka_call call;
    struct incremental_alter_configs_request request;
    struct arena arena;
    int32_t finished;
};

void mirror_changes_start(struct kafka_client *client, struct mirror_changes_call *call);
/* Cancels a running call and frees the results. Allowed on a zeroed call; afterwards it may be started again. */
void mirror_changes_deinit(struct mirror_changes_call *call);

/* Asks one server for the stored state and the list of nodes, then all unfenced nodes for their live status. The
 * latter needs Describe on the cluster. Embedded in its owner, who zeroes it and sets the first fields. */
struct mirror_status_call {
    struct kafka_route route; /* to the server that is asked first; zero: any node. With `live`, it must be a node. */
    struct string link;       /* null or empty: all. Both strings are borrowed until `done`. */
    struct string topic;
    bool live;                   /* false: only the stored state, so all figures are unknown */
    uint32_t timeout_ms;         /* of each of the two steps */
    void (*done)(void *context); /* never called inside mirror_status_start; may deinit and free the call */
    void *context;
    /* The results, until mirror_status_deinit. */
    int16_t error; /* of the first step, after which the view is empty */
    struct mirror_view view;
    struct mirror_node_report *nodes;
    size_t node_count;
    /* Private. */
    struct kafka_client *client;
    struct kafka_call call;
    struct mirror_query queries[2];
    struct describe_cluster_request requests[2];
    struct kafka_call *node_calls;
    size_t pending;
    struct arena arena;
};

void mirror_status_start(struct kafka_client *client, struct mirror_status_call *call);
/* Like mirror_changes_deinit. */
void mirror_status_deinit(struct mirror_status_call *call);

#endif

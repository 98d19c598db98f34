/* The progress of reassignments; see progress.h. */
#include "cli/reassignment/progress.h"

#include "cli/client/cluster.h"
#include "common/base/ids.h"
#include "common/base/memory.h"
#include "wire/describe_log_dirs.h"

/* The replica sizes that the nodes reported for one partition. */
struct sizes {
    int64_t largest;
    int64_t joined; /* by the joining replicas together */
    bool has_source;
};

/* Adds the sizes that a node reports for one topic; `sizes` begins with the topic's first partition. */
static void take_topic(const struct describe_log_dirs_response_results_topics *reported, int32_t node,
                       const struct list_partition_reassignments_response_topics *topic, struct sizes *sizes)
{
    for (int32_t i = 0; i < reported->partitions_count; i++) {
        for (int32_t j = 0; j < topic->partitions_count; j++) {
            if (topic->partitions[j].partition_index == reported->partitions[i].partition_index) {
                const int64_t size = reported->partitions[i].partition_size;
                const bool joins =
                    ids_have(topic->partitions[j].adding_replicas, topic->partitions[j].adding_replicas_count, node);

                sizes[j].largest = size > sizes[j].largest ? size : sizes[j].largest;
                sizes[j].joined += joins ? size : 0;
                sizes[j].has_source = sizes[j].has_source || !joins;
            }
        }
    }
}

static void take_response(const struct describe_log_dirs_response *body, int32_t node,
                          const struct list_partition_reassignments_response *moves, struct sizes *sizes)
{
    for (int32_t i = 0; i < moves->topics_count; i++) {
        for (int32_t j = 0; j < body->results_count; j++) {
            for (int32_t k = 0; k < body->results[j].topics_count; k++) {
                if (string_equal(body->results[j].topics[k].name, moves->topics[i].name)) {
                    take_topic(&body->results[j].topics[k], node, &moves->topics[i], sizes);
                }
            }
        }
        sizes += moves->topics[i].partitions_count;
    }
}

/* The moving partitions, as the topics of a request, in `arena`. */
static struct describe_log_dirs_request_topics *list_topics(const struct list_partition_reassignments_response *moves,
                                                            struct arena *arena)
{
    struct describe_log_dirs_request_topics *topics =
        arena_need(arena, (size_t)moves->topics_count + 1, sizeof(*topics));

    for (int32_t i = 0; i < moves->topics_count; i++) {
        const struct list_partition_reassignments_response_topics *topic = &moves->topics[i];

        topics[i].topic = topic->name;
        topics[i].partitions_count = topic->partitions_count;
        topics[i].partitions = arena_need(arena, (size_t)topic->partitions_count + 1, sizeof(*topics[i].partitions));
        for (int32_t j = 0; j < topic->partitions_count; j++) {
            topics[i].partitions[j] = topic->partitions[j].partition_index;
        }
    }
    return topics;
}

/* Asks all nodes at once, after connecting to all: the sizes are compared, so they must be of the same moment. */
static void query_nodes(struct cli *cli, const struct describe_cluster_response *cluster,
                        const struct describe_log_dirs_request *request,
                        const struct list_partition_reassignments_response *moves, struct sizes *sizes)
{
    struct {
        struct server *server;
        bool open;
        struct reply reply;
    } *nodes = memory_alloc_zero((size_t)cluster->brokers_count + 1, sizeof(*nodes));

    for (int32_t i = 0; i < cluster->brokers_count; i++) {
        nodes[i].server = server_at_host(cli->session, cluster->brokers[i].host, cluster->brokers[i].port);
    }
    for (int32_t i = 0; i < cluster->brokers_count; i++) {
        nodes[i].open = !cluster->brokers[i].is_fenced && server_wait(nodes[i].server, cli->timeout_ms);
    }
    for (int32_t i = 0; i < cluster->brokers_count; i++) {
        if (nodes[i].open) {
            server_start(nodes[i].server, API_DESCRIBE_LOG_DIRS, 0, request, &nodes[i].reply);
        }
    }
    for (int32_t i = 0; i < cluster->brokers_count; i++) {
        if (nodes[i].open && reply_await(cli->session, &nodes[i].reply) != NULL) {
            take_response(reply_body(&nodes[i].reply), cluster->brokers[i].broker_id, moves, sizes);
        }
        reply_deinit(&nodes[i].reply);
    }
    memory_free(nodes);
}

struct reassignment_progress *reassignments_measure(struct cli *cli, const struct describe_cluster_response *cluster,
                                                    const struct list_partition_reassignments_response *moves,
                                                    size_t *count)
{
    struct describe_log_dirs_request request;
    struct reassignment_progress *rows;
    struct sizes *sizes;
    struct arena arena;
    size_t at = 0;

    arena_init(&arena, SIZE_MAX / 2);
    *count = 0;
    for (int32_t i = 0; i < moves->topics_count; i++) {
        *count += (size_t)moves->topics[i].partitions_count;
    }
    rows = memory_alloc_zero(*count + 1, sizeof(*rows));
    sizes = arena_need(&arena, *count + 1, sizeof(*sizes));
    describe_log_dirs_request_init(&request);
    request.topics_count = moves->topics_count;
    request.topics = list_topics(moves, &arena);
    query_nodes(cli, cluster, &request, moves, sizes);
    for (int32_t i = 0; i < moves->topics_count; i++) {
        for (int32_t j = 0; j < moves->topics[i].partitions_count; j++, at++) {
            rows[at].total = sizes[at].largest * moves->topics[i].partitions[j].adding_replicas_count;
            rows[at].copied = sizes[at].joined < rows[at].total ? sizes[at].joined : rows[at].total;
            rows[at].unknown = !sizes[at].has_source;
        }
    }
    arena_deinit(&arena);
    return rows;
}

int64_t reassignment_seconds_left(struct reassignment_progress before, struct reassignment_progress now,
                                  uint64_t interval_ns)
{
    /* What retention has just deleted is no sign of the rate. */
    const int64_t written = now.total > before.total ? now.total - before.total : 0;
    const int64_t gained = now.copied - before.copied - written;

    if (now.copied > before.copied && now.total - now.copied <= written) {
        return 0;
    }
    if (gained <= 0) {
        return -1;
    }
    return (int64_t)((double)(now.total - now.copied) / (double)gained * (double)interval_ns / NS_PER_SECOND) + 1;
}

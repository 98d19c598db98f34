/* See hanging_transactions.h. */
#include "cli/transaction/hanging_transactions.h"

#include "cli/client/cluster.h"
#include "cli/transaction/overdue.h"
#include "common/base/memory.h"
#include "common/wire/error.h"
#include "wire/describe_producers.h"
#include "wire/write_txn_markers.h"

/* Partitions in one DescribeProducers request, whose response has a limit on the producers that it names. */
#define PARTITIONS_PER_REQUEST 64

struct open_partition {
    struct server *leader;
    char *topic; /* owned */
    int32_t index;
    int16_t producer_epoch;
    int32_t coordinator_epoch;
};

static void open_partitions_add(struct open_partitions *found, struct string topic, struct open_partition partition)
{
    partition.topic = memory_copy_text(topic.data, topic.size);
    partition.coordinator_epoch = partition.coordinator_epoch > 0 ? partition.coordinator_epoch : 0;
    found->rows = memory_resize(found->rows, found->count + 1, sizeof(*found->rows));
    found->rows[found->count++] = partition;
}

void open_partitions_of_overdue(const struct overdue_producer *producer, struct open_partitions *found)
{
    *found = (struct open_partitions){.producer_id = producer->producer_id};
    for (const struct overdue_partition *at = producer->partitions; at != NULL; at = at->next) {
        open_partitions_add(found, at->reported.topic,
                            (struct open_partition){.leader = at->leader,
                                                    .index = at->reported.partition,
                                                    .producer_epoch = at->reported.producer_epoch,
                                                    .coordinator_epoch = at->reported.coordinator_epoch});
    }
}

static void take_partition(struct server *leader, struct string topic,
                           const struct describe_producers_response_topics_partitions *partition,
                           struct open_partitions *found)
{
    if (partition->error_code != ERROR_NONE) {
        cli_partition_error("list the producers of", topic, partition->partition_index, leader->name,
                            partition->error_code, partition->error_message);
        found->incomplete = true;
    }
    for (int32_t i = 0; i < partition->active_producers_count; i++) {
        const struct describe_producers_response_topics_partitions_active_producers *producer =
            &partition->active_producers[i];

        if (producer->producer_id == found->producer_id && producer->current_txn_start_offset >= 0) {
            open_partitions_add(found, topic,
                                (struct open_partition){.leader = leader,
                                                        .index = partition->partition_index,
                                                        .producer_epoch = (int16_t)producer->producer_epoch,
                                                        .coordinator_epoch = producer->coordinator_epoch});
        }
    }
}

/* False after an error line: the leader does not respond. */
static bool find_some(struct server *leader, const struct describe_producers_request *request,
                      struct open_partitions *found)
{
    struct reply reply;
    const struct describe_producers_response *body =
        server_call_or_complain(leader, "list producers", API_DESCRIBE_PRODUCERS, request, &reply);
    const bool done = body != NULL;

    for (int32_t i = 0; done && i < body->topics_count; i++) {
        for (int32_t k = 0; k < body->topics[i].partitions_count; k++) {
            take_partition(leader, body->topics[i].name, &body->topics[i].partitions[k], found);
        }
    }
    reply_deinit(&reply);
    return done;
}

/* Searches the partitions that one node leads. False after an error line. */
static bool find_at(struct session *session, const struct metadata_response *cluster,
                    const struct metadata_response_brokers *node, struct open_partitions *found)
{
    struct server *leader = server_at_host(session, node->host, node->port);
    struct describe_producers_request_topics topics[PARTITIONS_PER_REQUEST];
    struct describe_producers_request request = {.topics = topics, .open_transactions_only = true};

    if (!server_wait(leader, session->cli->timeout_ms)) {
        cli_error("cannot list the producers of node %d: it does not respond", node->node_id);
        return false;
    }
    for (int32_t i = 0; i < cluster->topics_count; i++) {
        const struct metadata_response_topics *topic = &cluster->topics[i];

        for (int32_t k = 0; k < topic->partitions_count; k++) {
            if (topic->partitions[k].leader_id != node->node_id) {
                continue;
            }
            topics[request.topics_count++] = (struct describe_producers_request_topics){
                .name = topic->name,
                .partition_indexes = &topic->partitions[k].partition_index,
                .partition_indexes_count = 1};
            if (request.topics_count == PARTITIONS_PER_REQUEST) {
                if (!find_some(leader, &request, found)) {
                    return false;
                }
                request.topics_count = 0;
            }
        }
    }
    return request.topics_count == 0 || find_some(leader, &request, found);
}

void open_partitions_find(struct session *session, int64_t producer_id, struct open_partitions *found)
{
    struct server *server = session_node(session);
    const struct metadata_response *cluster;
    struct partition_totals totals = {0};
    struct reply reply;

    *found = (struct open_partitions){.producer_id = producer_id, .incomplete = server == NULL};
    if (server == NULL) {
        return;
    }
    cluster = cluster_topics(server, NULL, 0, &reply);
    if (cluster == NULL) {
        server_complain(server, "list topics", reply.call.status);
        found->incomplete = true;
    }
    for (int32_t i = 0; cluster != NULL && i < cluster->brokers_count; i++) {
        if (!find_at(session, cluster, &cluster->brokers[i], found)) {
            found->incomplete = true;
        }
    }
    for (int32_t i = 0; cluster != NULL && i < cluster->topics_count; i++) {
        partition_totals_add(&totals, &cluster->topics[i]);
    }
    if (totals.leaderless > 0) {
        cli_error("cannot list the producers of %lld partition%s without a leader", (long long)totals.leaderless,
                  totals.leaderless == 1 ? "" : "s");
        found->incomplete = true;
    }
    reply_deinit(&reply);
}

static int16_t marker_error(const struct write_txn_markers_response *response)
{
    const struct write_txn_markers_response_markers *row = response->markers;

    if (response->markers_count != 1 || row->topics_count != 1 || row->topics[0].partitions_count != 1) {
        return ERROR_UNKNOWN_SERVER_ERROR;
    }
    return row->topics[0].partitions[0].error_code;
}

static bool abort_in(int64_t producer_id, struct open_partition *partition)
{
    struct write_txn_markers_request_markers_topics topic = {
        .name = string_of(partition->topic), .partition_indexes = &partition->index, .partition_indexes_count = 1};
    struct write_txn_markers_request_markers marker;
    const struct write_txn_markers_request request = {.markers = &marker, .markers_count = 1};
    struct reply reply;
    bool done;

    write_txn_markers_request_markers_init(&marker);
    marker.producer_id = producer_id;
    marker.producer_epoch = partition->producer_epoch;
    marker.coordinator_epoch = partition->coordinator_epoch;
    marker.topics = &topic;
    marker.topics_count = 1;
    done = server_call_or_complain(partition->leader, "abort the transaction", API_WRITE_TXN_MARKERS, &request,
                                   &reply) != NULL;
    if (done) {
        const int16_t error = marker_error(reply_body(&reply));

        /* A stale epoch: the transaction had only just begun, and its coordinator has ended it since. */
        done = error == ERROR_NONE || error == ERROR_INVALID_PRODUCER_EPOCH ||
               error == ERROR_TRANSACTION_COORDINATOR_FENCED;
        if (!done) {
            cli_partition_error("abort the transaction in", topic.name, partition->index, partition->leader->name,
                                error, STRING_NULL);
        }
    }
    reply_deinit(&reply);
    return done;
}

bool open_partitions_abort(const struct open_partitions *found)
{
    bool done = true;

    for (size_t i = 0; i < found->count; i++) {
        done = abort_in(found->producer_id, &found->rows[i]) && done;
    }
    return done;
}

void open_partitions_free(struct open_partitions *found)
{
    for (size_t i = 0; i < found->count; i++) {
        memory_free(found->rows[i].topic);
    }
    memory_free(found->rows);
    *found = (struct open_partitions){0};
}

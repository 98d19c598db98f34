/* See response_builder.h. */
#include "storage-node/server/fetch/response_builder.h"

#include "common/rpc/server/auth/authorizer.h"
#include "common/wire/error.h"
#include "storage-node/server/fetch/fetch_session.h"
#include "storage-node/server/shard/leader_hint.h"
#include "wire/fetch.h"

void read_result_reauthorize(const struct rpc_request *request, struct uuid topic_id, struct read_result *result)
{
    const struct topic_image *topic = image_topic_by_id(shard_of_request(request)->image, topic_id);

    if (result->error != ERROR_NONE || (topic != NULL && rpc_authorize_topic(request, ACL_READ, topic))) {
        return;
    }
    read_result_release(result);
    /* A deleted topic has no name to check. The client refreshes its metadata and learns of the deletion. */
    *result = read_result_of(topic != NULL ? ERROR_TOPIC_AUTHORIZATION_FAILED : ERROR_NOT_LEADER_OR_FOLLOWER);
}

void response_builder_init(struct response_builder *builder, struct rpc_request *request, size_t capacity)
{
    struct fetch_response *response = request->response;

    response->responses = arena_need(&request->arena, capacity, sizeof(*response->responses));
    *builder = (struct response_builder){.request = request,
                                         .next = arena_need(&request->arena, capacity, sizeof(*builder->next))};
}

/* A mirror gets -1 for "nothing", because 0 is not sent and so cannot be told from a source without the field. */
static int64_t purged_end_for(const struct fetch_request *body, const struct read_result *result)
{
    if (body->replica_state.replica_id >= 0) {
        return result->purged_end;
    }
    if (!body->wants_purged_end) {
        return 0;
    }
    return result->purged_end > 0 ? result->purged_end : -1;
}

void response_builder_add(struct response_builder *builder, struct string topic, struct uuid topic_id,
                          int32_t partition, const struct read_result *result)
{
    struct fetch_response *response = builder->request->response;
    struct fetch_response_responses_partitions *entry = builder->next++;
    const struct log_slice *slice = &result->slice;

    if (builder->topic == NULL || !uuid_equal(builder->topic->topic_id, topic_id) ||
        !string_equal(builder->topic->topic, topic)) {
        builder->topic = &response->responses[response->responses_count++];
        fetch_response_responses_init(builder->topic);
        /* The session that owns the name may end while this response waits for earlier ones of its connection. */
        builder->topic->topic = arena_copy_string(&builder->request->arena, topic);
        builder->topic->topic_id = topic_id;
        builder->topic->partitions = entry;
    }
    builder->topic->partitions_count++;
    builder->needs_leader_hints |= leader_hint_wanted(result->error);
    fetch_response_responses_partitions_init(entry);
    entry->partition_index = partition;
    entry->error_code = result->error;
    if (result->error == ERROR_KAFKA_STORAGE_ERROR && builder->request->version < 6) {
        entry->error_code = ERROR_NOT_LEADER_OR_FOLLOWER; /* older clients do not know the storage error */
    }
    entry->high_watermark = result->high_watermark;
    entry->last_stable_offset = result->last_stable_offset;
    entry->log_start_offset = result->log_start_offset;
    entry->diverging_epoch.epoch = result->diverging_epoch;
    entry->diverging_epoch.end_offset = result->diverging_end;
    entry->diverging_epoch.required_offset = result->required_end;
    entry->diverging_epoch.unconfirmed = result->unconfirmed;
    entry->aborted_transactions_count = builder->committed ? result->aborted_count : -1;
    entry->aborted_transactions = result->aborted;
    entry->preferred_read_replica = result->preferred_replica;
    entry->replicated_end = result->replicated_end;
    entry->compacted_end = result->compacted_end;
    entry->recopy_epoch = result->recopy_epoch;
    entry->appended_ms = result->appended_ms;
    entry->tiered = result->tiered;
    entry->purged_end = purged_end_for(builder->request->body, result);
    entry->joining = result->joining;
    entry->first_batch_epoch = result->first_batch_epoch;
    entry->source_verdict = result->source_verdict;
    entry->producers = bytes_of(result->producers.data, result->producers.size);
    entry->records = RECORDS_EMPTY; /* never null: librdkafka treats null records as a malformed response */
    if (slice->size > 0) {
        entry->records = (struct records){.file = slice->file, .offset = slice->position, .size = slice->size};
    }
}

/* KIP-951: names the leaders of the partitions that this node does not lead. */
static void add_leader_hints(struct rpc_request *request)
{
    struct fetch_response *response = request->response;
    struct leader_endpoint endpoints[LEADER_HINT_MAX];
    struct leader_hint hint = {.request = request};

    for (int32_t i = 0; i < response->responses_count; i++) {
        const struct fetch_response_responses *topic = &response->responses[i];

        for (int32_t j = 0; j < topic->partitions_count; j++) {
            struct fetch_response_responses_partitions *entry = &topic->partitions[j];

            leader_hint_partition(&hint, entry->error_code, topic->topic, topic->topic_id, entry->partition_index,
                                  &entry->current_leader.leader_id, &entry->current_leader.leader_epoch);
        }
    }
    response->node_endpoints_count = leader_hint_endpoints(&hint, endpoints);
    response->node_endpoints =
        arena_need(&request->arena, (size_t)response->node_endpoints_count, sizeof(*response->node_endpoints));
    for (int32_t i = 0; i < response->node_endpoints_count; i++) {
        response->node_endpoints[i] = (struct fetch_response_node_endpoints){
            .node_id = endpoints[i].node_id, .host = endpoints[i].host, .port = endpoints[i].port,
            .rack = endpoints[i].rack};
    }
}

void response_builder_complete(struct response_builder *builder, struct fetch_session *session)
{
    struct rpc_request *request = builder->request;

    if (session != NULL) {
        ((struct fetch_response *)request->response)->session_id = session->id;
        fetch_session_end(session);
    }
    if (builder->needs_leader_hints && request->version >= 16) {
        add_leader_hints(request);
    }
    rpc_request_complete(request);
}

/* From what was read to the answer: held within its bytes, read from the disk where the page cache has nothing, and
 * laid out, by a worker where there is much of it. */
#include "common/base/assert.h"
#include "common/base/memory.h"
#include "common/env/disk.h"
#include "common/rpc/server/image_request.h"
#include "common/wire/error.h"
#include "storage-node/server/fetch/fetch.h"
#include "storage-node/server/shard/leader_hint.h"
#include "wire/fetch.h"

void fetch_release(struct rpc_request *request)
{
    struct fetch *fetch = request->release_context;

    for (size_t i = 0; i < fetch->sliced_count; i++) {
        fetch_drop_slice(fetch->sliced[i]);
    }
}

void fetch_drop_slice(struct fetch_item *item)
{
    file_unref(item->slice.file);
    item->slice = (struct log_slice){0};
    memory_free(item->aborted);
    item->aborted = NULL;
    item->aborted_count = 0;
}

/* Brings the items with slices into the order of the request: that of their addresses. */
static void fetch_gather(struct fetch *fetch)
{
    size_t count = 0;

    for (uint32_t i = 0; i < fetch->home->count; i++) {
        count += (size_t)fetch->parts[i].slices;
    }
    fetch->sliced = arena_need(&fetch->request->arena, count, sizeof(struct fetch_item *));
    while (fetch->sliced_count < count) {
        struct fetch_part *first = NULL;

        for (uint32_t i = 0; i < fetch->home->count; i++) {
            struct fetch_part *part = &fetch->parts[i];

            if (part->sliced != NULL && (first == NULL || part->sliced < first->sliced)) {
                first = part;
            }
        }
        ASSERT(first != NULL);
        fetch->sliced[fetch->sliced_count++] = first->sliced;
        first->sliced = first->sliced->next_sliced;
    }
}

/* Holds the answer within its bytes: in the order of the request, the first batch always goes. */
static void fetch_trim(struct fetch *fetch)
{
    int64_t left = fetch->bytes_max;
    bool first = true;

    for (size_t i = 0; i < fetch->sliced_count; i++) {
        struct fetch_item *item = fetch->sliced[i];

        if (item->slice.size == 0) {
            continue;
        }
        if (!first && (int64_t)item->slice.size > left) {
            fetch_drop_slice(item);
            continue;
        }
        left -= (int64_t)item->slice.size;
        first = false;
    }
}

static bool fetch_item_has_news(const struct fetch_item *item)
{
    const struct session_partition *session = item->session;

    return item->slice.size > 0 || item->nearest >= 0 || item->error != ERROR_NONE || item->diverging_epoch >= 0 ||
           session->sent_error ||
           session->sent_high_watermark != item->shown_watermark ||
           session->sent_log_start_offset != item->log_start_offset;
}

/* Whether the answer names the item. Of a partition that is being opened a session has no news: told of an error, its
 * client would look for another leader again and again. */
static bool fetch_tells(const struct fetch *fetch, const struct fetch_item *item)
{
    return fetch->full || (!item->loading && fetch_item_has_news(item));
}

/* Before version 6 clients do not know that a disk may fail: they are to ask who leads now. */
static int16_t fetch_told_error(const struct fetch *fetch, int16_t error)
{
    return error == ERROR_KAFKA_STORAGE_ERROR && fetch->request->version < 6 ? ERROR_NOT_LEADER_OR_FOLLOWER : error;
}

static void fetch_answer_item(const struct fetch *fetch, const struct fetch_item *item,
                              struct fetch_response_responses_partitions *answer)
{
    fetch_response_responses_partitions_init(answer);
    answer->partition_index = item->partition;
    answer->error_code = fetch_told_error(fetch, item->error);
    answer->high_watermark = item->shown_watermark;
    answer->last_stable_offset = item->shown_watermark < 0 ? -1 : item->stable_end;
    answer->log_start_offset = item->log_start_offset;
    answer->aborted_transactions_count = fetch->committed ? item->aborted_count : -1;
    answer->aborted_transactions = item->aborted;
    answer->preferred_read_replica = item->nearest;
    answer->diverging_epoch.epoch = item->diverging_epoch;
    answer->diverging_epoch.end_offset = item->diverging_end;
    /* Never null: librdkafka takes null records for a broken answer. */
    answer->records = RECORDS_EMPTY;
    if (item->slice.size > 0) {
        answer->records = (struct records){
            .file = item->slice.file, .offset = item->slice.position, .size = item->slice.size};
    }
}

static bool fetch_same_topic(const struct fetch_item *a, const struct fetch_item *b)
{
    return uuid_equal(a->topic_id, b->topic_id) && string_equal(a->topic, b->topic);
}

/* How many items from `first` on go into the answer under its topic. */
static size_t fetch_run(const struct fetch *fetch, size_t first)
{
    size_t count = 0;

    for (size_t i = first; i < fetch->item_count; i++) {
        if (fetch_tells(fetch, &fetch->items[i])) {
            if (!fetch_same_topic(&fetch->items[first], &fetch->items[i])) {
                break;
            }
            count++;
        }
    }
    return count;
}

static void fetch_list(struct fetch *fetch)
{
    struct fetch_response *response = fetch->request->response;
    struct arena *arena = &fetch->request->arena;
    struct fetch_response_responses *topic = NULL;
    const struct fetch_item *previous = NULL;

    response->responses = arena_need(arena, fetch->item_count, sizeof(*response->responses));
    for (size_t i = 0; i < fetch->item_count; i++) {
        struct fetch_item *item = &fetch->items[i];

        if (!fetch_tells(fetch, item)) {
            continue;
        }
        if (previous == NULL || !fetch_same_topic(previous, item)) {
            topic = &response->responses[response->responses_count++];
            fetch_response_responses_init(topic);
            /* A session's names may go before the answer does: it waits for those in front of it. */
            topic->topic = arena_copy_string(arena, item->topic);
            topic->topic_id = item->topic_id;
            topic->partitions = arena_need(arena, fetch_run(fetch, i), sizeof(*topic->partitions));
        }
        fetch_answer_item(fetch, item, &topic->partitions[topic->partitions_count++]);
        fetch->leaderless |= leader_hint_wanted(item->error);
        previous = item;
    }
}

/* What the answer says is what the session remembers; partitions that gave data go to the end of its order. Nobody else
 * touches a session that is being answered. */
static void fetch_remember(struct fetch *fetch)
{
    for (size_t i = 0; i < fetch->item_count; i++) {
        struct fetch_item *item = &fetch->items[i];

        item->session->sent_high_watermark = item->shown_watermark;
        item->session->sent_log_start_offset = item->log_start_offset;
        item->session->sent_error = item->error != ERROR_NONE && fetch_tells(fetch, item);
        if (item->slice.size > 0) {
            list_remove(&item->session->link);
            list_append(&fetch->session->partitions, &item->session->link);
        }
    }
}

/* On the home loop, or on a worker. */
static void fetch_fill(struct fetch *fetch)
{
    fetch_list(fetch);
    if (fetch->session != NULL) {
        fetch_remember(fetch);
    }
}

void fetch_name_leaders(struct shard *home, struct rpc_request *request)
{
    struct fetch_response *response = request->response;
    struct leader_endpoint endpoints[LEADER_HINT_MAX];
    struct leader_hint hint;

    if (request->version < 16) {
        return;
    }
    leader_hint_init(&hint, home, request);
    for (int32_t i = 0; i < response->responses_count; i++) {
        const struct fetch_response_responses *topic = &response->responses[i];

        for (int32_t j = 0; j < topic->partitions_count; j++) {
            struct fetch_response_responses_partitions *answer = &topic->partitions[j];

            leader_hint_partition(&hint, answer->error_code, topic->topic, topic->topic_id, answer->partition_index,
                                  &answer->current_leader.leader_id, &answer->current_leader.leader_epoch);
        }
    }
    response->node_endpoints_count = leader_hint_endpoints(&hint, endpoints);
    response->node_endpoints =
        arena_need(&request->arena, (size_t)response->node_endpoints_count, sizeof(*response->node_endpoints));
    for (int32_t i = 0; i < response->node_endpoints_count; i++) {
        response->node_endpoints[i] = (struct fetch_response_node_endpoints){.node_id = endpoints[i].node_id,
                                                                          .host = endpoints[i].host,
                                                                          .port = endpoints[i].port,
                                                                          .rack = endpoints[i].rack};
    }
}

static void fetch_count_item(struct traffic *traffic, const struct fetch_item *item)
{
    struct topic_traffic *topic = traffic_of(traffic, item->real_topic_id);

    topic->fetches++;
    topic->fetches_failed += item->error != ERROR_NONE ? 1 : 0;
    topic->bytes_out += item->slice.size;
}

/* Of a fetch that names very many partitions only those count that gave something. */
static void fetch_count(struct fetch *fetch)
{
    struct traffic *traffic = &fetch->home->traffic;

    if (fetch->item_count > RPC_LOOK_AT_ONCE) {
        for (size_t i = 0; i < fetch->sliced_count; i++) {
            fetch_count_item(traffic, fetch->sliced[i]);
        }
        return;
    }
    for (size_t i = 0; i < fetch->item_count; i++) {
        if (!uuid_is_zero(fetch->items[i].real_topic_id)) {
            fetch_count_item(traffic, &fetch->items[i]);
        }
    }
}

static void fetch_filled(struct rpc_request *request)
{
    struct fetch *fetch = request->release_context;
    struct fetch_response *response = request->response;

    fetch_count(fetch);
    if (fetch->session != NULL) {
        response->session_id = fetch->session->id;
        fetch_session_end(fetch->home->sessions, fetch->session);
    }
    if (fetch->leaderless) {
        fetch_name_leaders(fetch->home, fetch->request);
    }
    rpc_request_complete(request);
}

static void fetch_fill_aside(struct rpc_request *request)
{
    fetch_fill(request->release_context);
    rpc_request_run_on(request, request->env, fetch_filled);
}

static void fetch_complete(struct fetch *fetch)
{
    fetch->state = FETCH_ANSWERED;
    if (fetch->item_count > RPC_LOOK_AT_ONCE) {
        rpc_request_run_aside(fetch->request, fetch_fill_aside);
        return;
    }
    fetch_fill(fetch);
    fetch_filled(fetch->request);
}

static bool fetch_slice_is_cold(const struct log_slice *slice)
{
    return slice->size > 0 && !file_is_cached(slice->file, slice->position, slice->size);
}

/* Brings cold slices into the page cache. A failure shows when they are sent. */
static void fetch_warm(struct env_job *job)
{
    struct fetch *fetch = CONTAINER_OF(job, struct fetch, warming);

    for (size_t i = 0; i < fetch->sliced_count; i++) {
        const struct log_slice *slice = &fetch->sliced[i]->slice;

        if (fetch_slice_is_cold(slice)) {
            file_warm(slice->file, slice->position, slice->size);
        }
    }
}

static void fetch_warmed(struct env_job *job)
{
    fetch_complete(CONTAINER_OF(job, struct fetch, warming));
}

void fetch_answer(struct fetch *fetch)
{
    env_timer_stop(fetch->home->env, &fetch->timer);
    fetch_gather(fetch);
    fetch_trim(fetch);
    for (size_t i = 0; i < fetch->sliced_count; i++) {
        if (fetch_slice_is_cold(&fetch->sliced[i]->slice)) {
            fetch->state = FETCH_WARMING;
            fetch->warming.work = fetch_warm;
            fetch->warming.done = fetch_warmed;
            env_submit_to(fetch->home->env, ENV_LANE_READ, fetch->sliced[i]->slice.file->drive, &fetch->warming);
            return;
        }
    }
    fetch_complete(fetch);
}

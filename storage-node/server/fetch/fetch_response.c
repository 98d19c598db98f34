/* From what was read to the answer: held within its bytes, read from the disk where the page cache has nothing, and
 * laid out, by a worker where there is much of it. */
#include "common/base/assert.h"
#include "common/env/disk.h"
#include "common/rpc/server/auth/reauthorize.h"
#include "common/rpc/server/image_request.h"
#include "common/rpc/server/quota/throttling.h"
#include "common/wire/error.h"
#include "storage-node/log/slice_verify.h"
#include "storage-node/server/fetch/fetch.h"

void fetch_release(struct rpc_request *request)
{
    struct fetch *fetch = request->release_context;

    for (size_t i = 0; i < fetch->sliced_count; i++) {
        read_result_release(&fetch->sliced[i]->result);
    }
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

/* Holds the answer within its bytes: in the order of the request, the first batch always goes, unless the client is in
 * debt. */
static void fetch_trim(struct fetch *fetch)
{
    const bool withheld = rpc_throttle_withholds(fetch->request);
    int64_t left = withheld ? 0 : fetch->bytes_max;
    bool first = !withheld;

    for (size_t i = 0; i < fetch->sliced_count; i++) {
        struct fetch_item *item = fetch->sliced[i];

        if (item->result.slice.size == 0) {
            continue;
        }
        if (!first && (int64_t)item->result.slice.size > left) {
            read_result_release(&item->result);
            continue;
        }
        left -= (int64_t)item->result.slice.size;
        first = false;
    }
}

static bool fetch_item_has_news(const struct fetch_item *item)
{
    const struct session_partition *session = item->session;

    return item->result.slice.size > 0 || item->nearest >= 0 || item->result.error != ERROR_NONE ||
           item->result.diverging_epoch >= 0 || session->sent_error ||
           session->sent_high_watermark != item->result.high_watermark ||
           session->sent_log_start_offset != item->result.log_start_offset;
}

/* Whether the answer names the item. Of a partition that is being opened a session has no news: told of an error, its
 * client would look for another leader again and again. */
static bool fetch_tells(const struct fetch *fetch, const struct fetch_item *item)
{
    return fetch->full || (!item->loading && fetch_item_has_news(item));
}

/* What the answer says is what the session remembers; partitions that gave data go to the end of its order. Nobody else
 * touches a session that is being answered. */
static void fetch_remember(struct fetch *fetch)
{
    for (size_t i = 0; i < fetch->item_count; i++) {
        struct fetch_item *item = &fetch->items[i];

        item->session->sent_high_watermark = item->result.high_watermark;
        item->session->sent_log_start_offset = item->result.log_start_offset;
        item->session->sent_error = item->result.error != ERROR_NONE && fetch_tells(fetch, item);
        if (item->result.slice.size > 0) {
            list_remove(&item->session->link);
            list_append(&fetch->session->partitions, &item->session->link);
        }
    }
}

/* On the home loop, or on a worker. */
static void fetch_fill(struct fetch *fetch)
{
    size_t count = 0;

    for (size_t i = 0; i < fetch->item_count; i++) {
        count += fetch_tells(fetch, &fetch->items[i]) ? 1 : 0;
    }
    response_builder_init(&fetch->builder, fetch->request, count);
    fetch->builder.committed = fetch->committed;
    for (size_t i = 0; i < fetch->item_count; i++) {
        const struct fetch_item *item = &fetch->items[i];

        if (fetch_tells(fetch, item)) {
            response_builder_add(&fetch->builder, item->topic, item->topic_id, item->position.partition, &item->result);
        }
    }
    if (fetch->session != NULL) {
        fetch_remember(fetch);
    }
}

static void fetch_count_item(struct traffic *traffic, const struct fetch_item *item)
{
    struct topic_traffic *topic = traffic_of(traffic, item->position.topic_id);

    topic->fetches++;
    topic->errors += item->result.error != ERROR_NONE ? 1 : 0;
    topic->fetches_failed += traffic_is_failure(item->result.error) ? 1 : 0;
    topic->bytes_out += item->result.slice.size;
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
        if (!uuid_is_zero(fetch->items[i].position.topic_id)) {
            fetch_count_item(traffic, &fetch->items[i]);
        }
    }
}

static void fetch_filled(struct rpc_request *request)
{
    struct fetch *fetch = request->release_context;

    fetch_count(fetch);
    response_builder_complete(&fetch->builder, fetch->session);
}

static void fetch_fill_aside(struct rpc_request *request)
{
    fetch_fill(request->release_context);
    rpc_request_run_on(request, request->env, fetch_filled);
}

static void fetch_complete(struct env_job *job)
{
    struct fetch *fetch = CONTAINER_OF(job, struct fetch, prefetch);

    if (fetch->item_count > RPC_LOOK_AT_ONCE) {
        rpc_request_run_aside(fetch->request, fetch_fill_aside);
        return;
    }
    fetch_fill(fetch);
    fetch_filled(fetch->request);
}

/* On a worker: reads the slices that have left the page cache since their look-up. A damaged one is left out, and the
 * client's next fetch gets the error. */
static void fetch_prefetch(struct env_job *job)
{
    const struct fetch *fetch = CONTAINER_OF(job, struct fetch, prefetch);

    for (size_t i = 0; i < fetch->sliced_count; i++) {
        if (!slice_reload(&fetch->sliced[i]->result.slice)) {
            read_result_release(&fetch->sliced[i]->result);
        }
    }
}

void fetch_answer(struct fetch *fetch)
{
    env_timer_stop(fetch->home->env, &fetch->timer);
    fetch_gather(fetch);
    if (rpc_rights_renew(fetch->request)) {
        for (size_t i = 0; i < fetch->item_count; i++) {
            read_result_reauthorize(fetch->request, fetch->items[i].position.topic_id, &fetch->items[i].result);
        }
    }
    fetch_trim(fetch);
    /* The look-ups have found the slices cached, which need not be asked again after only a moment. */
    const bool waited = env_now_ns(fetch->home->env) > fetch->request->received_ns + (20 * NS_PER_MS);

    for (size_t i = 0; waited && i < fetch->sliced_count; i++) {
        const struct log_slice *slice = &fetch->sliced[i]->result.slice;

        if (cold_slice(slice)) {
            fetch->prefetch = (struct env_job){.work = fetch_prefetch, .done = fetch_complete};
            env_submit_to(fetch->home->env, ENV_LANE_READ, slice->file->drive, &fetch->prefetch);
            return;
        }
    }
    fetch_complete(&fetch->prefetch);
}

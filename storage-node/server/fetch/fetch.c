/* Fetch (KIP-74, KIP-227, KIP-320, KIP-516, KIP-951): batches from log files to sockets.
 *
 *     home loop     session, resolve, split by owning loop
 *     owning loop   READ: what can be had now, as slices of segment files; nothing is copied
 *     home loop     enough (min_bytes), or an error, or time is up?  -> answer: header bytes and sendfile
 *                   What the page cache does not have a worker reads first: the loop waits for no disk
 *                   else WATCH: every share looks out for a higher high watermark; a sign of it, or the timer: READ
 *
 * A partition that is being opened has nothing yet: the fetch waits for it as for data, but at least for a moment, as
 * produce does, even if its client would not wait at all. The same holds for records that are being downloaded from the
 * store, unless the fetch has others. The download goes on after the response, for the next fetch.
 *
 * A share's READ ends its watch first, and a watch that finds data at once wakes at once, so no append between look-up
 * and watch is missed. Wake-ups that arrive while a READ is under way are ignored: that READ sees what they
 * announced. */
#include "common/base/assert.h"
#include "common/rpc/server/image_request.h"
#include "common/wire/error.h"
#include "storage-node/server/fetch/fetch.h"
#include "storage-node/server/fetch/fetch_handlers.h"
#include "storage-node/server/fetch/metadata_prompt.h"
#include "storage-node/server/fetch/subscribed_fetch.h"
#include "storage-node/server/fetch/wakeups.h"
#include "storage-node/server/shard/replica_selector.h"
#include "storage-node/server/shard/service.h"
#include "wire/fetch.h"

/* The default of Kafka's remote.fetch.max.wait.ms. */
#define DOWNLOAD_PATIENCE_NS (500 * NS_PER_MS)

static const struct scatter_parallel fetch_scatter = {
    .part_size = sizeof(struct fetch_part), .direct = true, .run = fetch_part_read};

/* How many bytes must come to one of the partitions at least before there may be enough: a fetch that waits for much is
 * not woken by each record. A partition gives no more than the client allows for it. */
static int64_t fetch_bytes_each(const struct fetch *fetch, int64_t bytes)
{
    int64_t each = (fetch->min_bytes - bytes) / (int64_t)fetch->item_count;

    for (uint32_t i = 0; i < fetch->home->count; i++) {
        const struct fetch_part *part = &fetch->parts[i];

        each = part->base.first != NULL && part->room < each ? part->room : each;
    }
    return each > 1 ? each : 1;
}

/* Nothing was enough: what was found is read again. */
static void fetch_drop_slices(struct fetch_part *part)
{
    for (struct fetch_item *item = part->sliced; item != NULL; item = item->next_sliced) {
        read_result_release(&item->result);
    }
    part->sliced = NULL;
}

/* A client that asks for a single partition without waiting takes an empty response as proof that no record follows its
 * offset. Mirrors do, and would leave a gap. */
static void fetch_fail_probe(struct fetch *fetch)
{
    const struct fetch_request *body = fetch->request->body;

    if (fetch->item_count == 1 && body->max_wait_ms <= 0 && fetch->items[0].downloading) {
        fetch->items[0].result.error = ERROR_KAFKA_STORAGE_ERROR;
    }
}

/* All parts have read: is it enough? */
static void fetch_judge(struct scatter *scatter)
{
    struct fetch *fetch = CONTAINER_OF(scatter, struct fetch, scatter);
    const uint64_t now_ns = env_now_ns(fetch->home->env);
    const uint64_t patience_ns = fetch->request->received_ns + SHARD_LOAD_PATIENCE_NS;
    uint64_t deadline_ns = fetch->deadline_ns;
    int64_t bytes = 0;
    bool urgent = fetch->hurry || fetch->item_count == 0 || fetch->refused;
    bool loading = false;
    bool downloading = false;
    bool good = false;

    for (uint32_t i = 0; i < fetch->home->count; i++) {
        const struct fetch_part *part = &fetch->parts[i];

        bytes += part->bytes;
        loading |= part->loading;
        downloading |= part->downloading;
        good |= part->good;
        /* Where partitions were left out because too many have data, it will not become less by waiting. */
        urgent |= part->urgent || part->slices == FETCH_SLICES_MAX;
    }
    urgent |= !good && fetch->session == NULL;
    if (loading && deadline_ns < patience_ns) {
        deadline_ns = patience_ns;
    }
    if (downloading && bytes == 0 && deadline_ns < fetch->request->received_ns + DOWNLOAD_PATIENCE_NS) {
        deadline_ns = fetch->request->received_ns + DOWNLOAD_PATIENCE_NS;
    }
    if (urgent || (bytes >= fetch->min_bytes && (bytes > 0 || !(loading || downloading))) || now_ns >= deadline_ns) {
        fetch_fail_probe(fetch);
        fetch_answer(fetch);
        return;
    }
    fetch->bytes_each = fetch_bytes_each(fetch, bytes);
    fetch->watching = true;
    env_timer_start(fetch->home->env, &fetch->timer, deadline_ns - now_ns);
    for (uint32_t i = 0; i < fetch->home->count; i++) {
        struct fetch_part *part = &fetch->parts[i];

        if (part->base.first == NULL) {
            continue;
        }
        fetch_drop_slices(part);
        if (part->base.call.shard == fetch->home) {
            fetch_part_watch(&part->watch);
        } else {
            part->watch.deliver = fetch_part_watch;
            env_post(part->base.call.shard->env, &part->watch);
        }
    }
}

static void fetch_read(struct fetch *fetch)
{
    fetch->watching = false;
    shard_scatter(fetch->request, &fetch->scatter);
}

/* A READ's reports overtake no wake-up that another loop sent before; one that is in our own queue could be overtaken,
 * and would then find the request gone. So that one is waited for. */
static void fetch_woken(struct wake *wake)
{
    struct fetch *fetch = CONTAINER_OF(wake, struct fetch, wake);

    if (!fetch->home_wake) {
        fetch_read(fetch);
    }
}

/* The fetch is to look again when its turn comes. */
static void fetch_wake(struct fetch *fetch)
{
    if (fetch->watching && !fetch->home_wake && list_empty(&fetch->wake.link)) {
        wakes_add(fetch->home->wakes, &fetch->wake);
    }
}

void fetch_part_woke(struct env_message *message)
{
    struct fetch_part *part = CONTAINER_OF(message, struct fetch_part, wake);
    struct fetch *fetch = part->fetch;

    if (part->base.call.shard == fetch->home) {
        fetch->home_wake = false;
    }
    fetch_wake(fetch);
}

static void fetch_time_is_up(void *context)
{
    struct fetch *fetch = context;

    fetch->hurry = true;
    fetch_wake(fetch);
}

static void fetch_cancel(struct rpc_request *request)
{
    fetch_time_is_up(request->handler_state);
}

/* What the metadata says of the item's partition. */
static void fetch_resolve(const struct fetch *fetch, const struct image *image, struct fetch_item *item)
{
    struct session_partition *session = item->session;
    const struct topic_image *topic;
    const struct string rack = ((const struct fetch_request *)fetch->request->body)->rack_id;
    const bool nearest = replica_selector_applies(fetch->home, rack);
    struct partition_image row;

    item->nearest = -1;
    if (session != NULL && session->resolved_at == image_offset(image) && !nearest) {
        item->result.error = session->resolved_error;
        return;
    }
    item->result.error =
        shard_resolve_for(fetch->request, ACL_READ, image, fetch->request->version >= 13 ? STRING_NULL : item->topic,
                          item->topic_id, item->position.partition, &topic, &row);
    item->position.topic_id = topic != NULL ? topic_image_id(topic) : UUID_ZERO;
    item->result.error =
        replica_selector_select(fetch->home, image, &row, rack, item->result.error, &item->nearest, &item->follows);
    if (session != NULL) {
        session->resolved_at = image_offset(image);
        session->resolved_error = item->result.error;
        session->position.topic_id = item->position.topic_id;
    }
}

/* Puts one partition to the loop that owns it. `prompts`: the partition carries its topic's metadata prompt. */
static void fetch_add(struct fetch *fetch, const struct image *image, struct fetch_item *item, bool prompts)
{
    item->result = read_result_of(ERROR_NONE);
    if (item->position.bytes_max < 0) {
        item->position.bytes_max = 0;
    }
    if (item->position.bytes_max > fetch->bytes_max) {
        item->position.bytes_max = (int32_t)fetch->bytes_max;
    }
    fetch_resolve(fetch, image, item);
    if (prompts && item->result.error == ERROR_NONE) {
        item->result.error = metadata_prompt_error(image, item->position.topic_id);
    }
    if (item->result.error != ERROR_NONE) {
        fetch->refused |= fetch_error_hurries(item);
        return;
    }
    item->part = scatter_add(&fetch->scatter, &item->link, item->position.topic_id, item->position.partition);
    item->part->fetch = fetch;
}

static void fetch_add_request(struct fetch *fetch, const struct image *image, const struct fetch_request *body)
{
    struct arena *arena = &fetch->request->arena;
    size_t at = 0;

    for (int32_t i = 0; i < body->topics_count; i++) {
        fetch->item_count += (size_t)body->topics[i].partitions_count;
    }
    fetch->items = arena_need(arena, fetch->item_count, sizeof(*fetch->items));
    for (int32_t i = 0; i < body->topics_count; i++) {
        const struct fetch_request_topics *topic = &body->topics[i];

        for (int32_t j = 0; j < topic->partitions_count; j++) {
            struct fetch_item *item = &fetch->items[at++];

            item->topic = topic->topic;
            item->topic_id = topic->topic_id;
            item->position = fetch_position_of(UUID_ZERO, &topic->partitions[j]);
            fetch_add(fetch, image, item, fetch->prompts && j == 0);
        }
    }
}

static void fetch_add_session(struct fetch *fetch, const struct image *image)
{
    size_t at = 0;

    fetch->item_count = fetch->session->by_partition.count;
    fetch->items = arena_need(&fetch->request->arena, fetch->item_count, sizeof(*fetch->items));
    LIST_EACH(link, &fetch->session->partitions)
    {
        struct session_partition *partition = LIST_ENTRY(link, struct session_partition, link);
        struct fetch_item *item = &fetch->items[at++];

        item->session = partition;
        item->topic = partition->topic;
        item->topic_id = partition->topic_id;
        item->position = partition->position;
        fetch_add(fetch, image, item, false);
    }
    ASSERT(at == fetch->item_count);
}

static void fetch_begin(struct rpc_request *request)
{
    struct fetch *fetch = request->release_context;

    fetch->hurry = fetch->hurry || rpc_request_is_deserted(request);
    fetch->wake.partitions = fetch->item_count;
    fetch_read(fetch);
}

/* Puts each partition to the loop that owns it. */
static void fetch_plan(struct rpc_request *request, const struct image *image)
{
    struct fetch *fetch = request->release_context;

    if (fetch->session != NULL) {
        fetch_add_session(fetch, image);
    } else {
        fetch_add_request(fetch, image, request->body);
    }
    rpc_request_run_on(request, request->env, fetch_begin);
}

/* Tells the session what the request changes. */
static void fetch_update(struct rpc_request *request)
{
    struct fetch *fetch = request->release_context;

    switch (fetch_session_update(fetch->home->sessions, fetch->session, request->body, &fetch->place)) {
    case SESSION_UPDATED:
        if (!fetch->full && subscribed_fetch_applies(request, fetch->session)) {
            subscribed_fetch_serve(request, fetch->session, fetch->min_bytes, fetch->bytes_max);
            break;
        }
        fetch_session_set_reader(fetch->session, NULL);
        rpc_request_look(request, fetch->home->image, fetch->session->by_partition.count, fetch_plan);
        break;
    case SESSION_UPDATING:
        rpc_request_run_later(request, fetch_update);
        break;
    case SESSION_FULL:
        fetch->session = NULL;
        if (fetch->full) {
            rpc_request_look(request, fetch->home->image, request->named, fetch_plan);
            break;
        }
        ((struct fetch_response *)request->response)->error_code = ERROR_FETCH_SESSION_ID_NOT_FOUND;
        rpc_request_complete(request);
        break;
    }
}

void handle_fetch(struct rpc_request *request)
{
    const struct fetch_request *body = request->body;
    struct fetch_response *response = request->response;
    struct shard *home = shard_of_request(request);
    struct fetch *fetch;

    if (body->replica_id >= 0 || body->replica_state.replica_id >= 0) {
        handle_replica_fetch(request);
        return;
    }
    const enum metadata_prompt prompt = metadata_prompt_take(request);

    if (prompt == PROMPT_WHOLE_FETCH) {
        response->error_code = ERROR_FETCH_SESSION_TOPIC_ID_ERROR;
        rpc_request_complete(request);
        return;
    }
    fetch = arena_need(&request->arena, 1, sizeof(*fetch));
    fetch->request = request;
    fetch->home = home;
    fetch->prompts = prompt == PROMPT_EACH_TOPIC;
    fetch->owner = read_owner_of(request);
    fetch->committed = body->isolation_level == 1;
    fetch->bytes_max = home->service->fetch_bytes_max;
    fetch->bytes_max = body->max_bytes < fetch->bytes_max ? body->max_bytes : fetch->bytes_max;
    if (fetch->bytes_max < 0) {
        fetch->bytes_max = 0;
    }
    /* Waiting for more than an answer may hold would only ever end with the time. */
    fetch->min_bytes = body->min_bytes < fetch->bytes_max ? body->min_bytes : (int32_t)fetch->bytes_max;
    fetch->deadline_ns = request->received_ns + (body->max_wait_ms > 0 ? (uint64_t)body->max_wait_ms * NS_PER_MS : 0);
    response->error_code = fetch_session_begin(home->sessions, body, request->version, request->principal,
                                               env_now_ns(home->env), &fetch->session, &fetch->full);
    if (response->error_code != ERROR_NONE) {
        rpc_request_complete(request);
        return;
    }
    rpc_request_hold_back(request);
    list_init(&fetch->wake.link);
    fetch->wake.look = fetch_woken;
    env_timer_init(&fetch->timer, fetch_time_is_up, fetch);
    scatter_init(&fetch->scatter, request, &fetch_scatter);
    fetch->scatter.finish = fetch_judge;
    fetch->parts = fetch->scatter.parts;
    request->release = fetch_release;
    request->release_context = fetch;
    request->cancel = fetch_cancel;
    request->handler_state = fetch;
    if (fetch->session != NULL) {
        fetch_session_set_rights(fetch->session, request->rights);
        fetch_update(request);
    } else {
        rpc_request_look(request, home->image, request->named, fetch_plan);
    }
}

/* ShareFetch and ShareAcknowledge (KIP-932, KIP-1206, KIP-1222).
 *
 * The request visits the shard of its session, returns home, and is scattered to the owners of its partitions in up to
 * three rounds:
 *
 *     BEGIN    apply the acknowledgements. One part, a different one each time, queues for records
 *     WATCH    if that brought nothing, the other parts queue too. A part that gets records later wakes the home shard
 *     FINISH   take what is there, leave the queues, and wait until the state writes are committed
 *
 * All parts draw from one budget of records and bytes, so the head start in BEGIN keeps a busy partition from starving
 * the others. A request that does not wait for records has BEGIN and FINISH in one round. No call is direct, so a
 * part's wake-up always arrives before the part returns from FINISH. */
#include "storage-node/server/share/share_request.h"

#include "common/base/fair_limit.h"
#include "common/metadata/features.h"
#include "common/rpc/server/auth/authorizer.h"
#include "common/rpc/server/auth/reauthorize.h"
#include "common/rpc/server/image_request.h"
#include "common/wire/error.h"
#include "storage-node/server/shard/service.h"
#include "storage-node/server/shard/share_connection.h"
#include "storage-node/server/share/handout.h"
#include "storage-node/server/share/seek_preview.h"
#include "storage-node/server/share/share_handlers.h"
#include "storage-node/server/share/share_session.h"

#include <stdlib.h>

/* How long FINISH waits for the share coordinator, as in Kafka. */
#define COMMIT_TIMEOUT_NS (5 * NS_PER_SECOND)
/* How long a description waits for a share-partition to load and to read ahead. */
#define DESCRIBE_TIMEOUT_NS (2 * NS_PER_SECOND)
#define MEMBER_ID_MAX 255
#define ITEM_COST 5

enum { ROUND_BEGIN = 1, ROUND_WATCH = 2, ROUND_FINISH = 4 };

struct share_part {
    struct scatter_part base;
    struct env_message wake;
    bool woken; /* `wake` was sent, or is not needed any more */
};

static struct share_request *request_of_part(const struct scatter_part *part)
{
    return CONTAINER_OF(part->scatter, struct share_request, scatter);
}

int share_partition_compare(const void *left, const void *right)
{
    const struct topic_partition *a = left;
    const struct topic_partition *b = right;
    const int order = uuid_compare(a->topic_id, b->topic_id);

    return order != 0 ? order : (a->index > b->index) - (a->index < b->index);
}

/* An error that lasts does not end the wait: the client would ask again at once, and for ever. */
static bool error_lasts(int16_t error)
{
    return error == ERROR_UNKNOWN_TOPIC_OR_PARTITION || error == ERROR_UNKNOWN_TOPIC_ID ||
           error == ERROR_KAFKA_STORAGE_ERROR || error == ERROR_CORRUPT_MESSAGE;
}

/* --- on the shards that own the partitions --- */

static void request_hurry(void *context);

static void part_woke(struct env_message *message)
{
    request_hurry(request_of_part(&CONTAINER_OF(message, struct share_part, wake)->base));
}

static void item_changed(struct share_item *item)
{
    struct share_part *part = CONTAINER_OF(item->part, struct share_part, base);

    if (item->awaited && !share_item_is_busy(item)) {
        item->awaited = false;
        scatter_part_release(&part->base);
    } else if (!part->woken && item->queued && list_empty(&item->waiting_link) && !error_lasts(item->error)) {
        part->woken = true;
        part->wake.deliver = part_woke;
        env_post(part->base.scatter->home->env, &part->wake);
    }
}

static void item_finish(struct shard *shard, const struct share_request *share, struct share_item *item)
{
    if (share->deserted) {
        share_item_abandon(item);
    } else if (share->demand.describes) {
        share_item_wait(shard, item);
    } else if (item->fetches) {
        share_item_stop_waiting(shard, item);
    }
    item->awaited = share_item_is_busy(item);
    item->part->pending += item->awaited;
}

static void part_run(struct scatter_part *part)
{
    const struct share_request *share = request_of_part(part);
    struct shard *shard = part->call.shard;
    const bool finishes = (share->round & ROUND_FINISH) != 0;
    const bool queues = !finishes && (share->round == ROUND_BEGIN) == (part == share->preferred);

    CONTAINER_OF(part, struct share_part, base)->woken |= finishes;
    for (struct share_item *item; (item = part->next) != NULL;) {
        part->next = item->link.next;
        if ((share->round & ROUND_BEGIN) != 0 && item->batch_count > 0) {
            share_item_acknowledge(shard, item);
        }
        if (queues && item->fetches) {
            item->queued = true;
            share_item_wait(shard, item);
            item_changed(item); /* it may have had an error before */
        } else if (finishes) {
            item_finish(shard, share, item);
        }
        if (part->next != NULL && env_step_spend(shard->env, &part->step, ITEM_COST)) {
            return;
        }
    }
    if (part->pending > 1) {
        env_timer_start(shard->env, &part->timer, share->demand.describes ? DESCRIBE_TIMEOUT_NS : COMMIT_TIMEOUT_NS);
    }
    scatter_part_release(part);
}

static void part_timed_out(void *context)
{
    struct scatter_part *part = context;

    part->pending++;
    for (struct share_item *item = part->first; item != NULL; item = item->link.next) {
        share_item_abandon(item);
        item_changed(item);
    }
    scatter_part_release(part);
}

/* --- on the home shard --- */

static const struct scatter_parallel SHARE_SCATTER = {
    .part_size = sizeof(struct share_part), .run = part_run, .timeout = part_timed_out};

/* Whether a fetch has to be authorized again, because an ACL has changed while it waited. */
static bool request_renew_rights(struct share_request *share)
{
    share->acls_changed |= share->acquires && share->error == ERROR_NONE && rpc_rights_renew(share->request);
    return share->acls_changed;
}

/* The error of an item whose topic the sender could read when the request began. Reads only the item's fixed fields. */
static int16_t item_denial(const struct share_request *share, const struct share_item *item)
{
    const struct topic_image *topic = image_topic_by_id(share->scatter.home->image, item->id.topic_id);

    if (item->part == NULL || (topic != NULL && rpc_authorize_topic(share->request, ACL_READ, topic))) {
        return ERROR_NONE;
    }
    return topic != NULL ? ERROR_TOPIC_AUTHORIZATION_FAILED : ERROR_UNKNOWN_TOPIC_ID;
}

/* Checked before FINISH, which can still give records back without costing them an attempt. */
static bool request_is_revoked(struct share_request *share)
{
    struct rpc_error denial;
    bool revoked;

    if (!request_renew_rights(share)) {
        return false;
    }
    revoked = !rpc_rule_is_met(share->request, &denial);
    for (size_t i = 0; i < share->item_count && !revoked; i++) {
        revoked = item_denial(share, &share->items[i]) != ERROR_NONE;
    }
    return revoked;
}

/* After FINISH: withholds what the sender may no longer read. Records that it still holds wait for their locks. */
static void request_withhold(struct share_request *share)
{
    struct rpc_error denial = {0};

    if (!request_renew_rights(share)) {
        return;
    }
    if (!rpc_rule_is_met(share->request, &denial)) {
        share->error = denial.code;
    }
    for (size_t i = 0; i < share->item_count; i++) {
        struct share_item *item = &share->items[i];
        const int16_t error = item_denial(share, item);

        item->delivers &= share->error == ERROR_NONE && error == ERROR_NONE;
        if (error != ERROR_NONE) {
            item->error = error;
        }
    }
}

static void request_scatter(struct share_request *share, unsigned round)
{
    share->round = round;
    share->waiting = false;
    share->deserted = rpc_request_is_deserted(share->request) || (round == ROUND_FINISH && request_is_revoked(share));
    shard_scatter(share->request, &share->scatter);
}

static void request_hurry(void *context)
{
    struct share_request *share = context;

    share->hurry = true;
    if (share->waiting) {
        env_timer_stop(share->request->env, &share->timer);
        request_scatter(share, ROUND_FINISH);
    }
}

static void request_cancel(struct rpc_request *request)
{
    request_hurry(request->handler_state);
}

static void request_wait(struct share_request *share)
{
    const uint64_t now_ns = env_now_ns(share->request->env);
    const uint64_t end_ns = share->request->received_ns + (uint64_t)share->wait_ms * NS_PER_MS;

    share->waiting = true;
    env_timer_start(share->request->env, &share->timer, end_ns > now_ns ? end_ns - now_ns : 0);
}

static void request_announce_delivery(const struct share_request *share)
{
    const struct shard *home = share->scatter.home;

    for (size_t i = 0; i < share->item_count && share->takes_turns && !home->shares->stopping; i++) {
        if (share->items[i].delivers) {
            busy_notices_send(&home->shares->busy_notices, home, share->demand.group_id, share->member_id,
                              share->items[i].id.topic_id);
            return;
        }
    }
}

static void round_finished(struct scatter *scatter)
{
    struct share_request *share = CONTAINER_OF(scatter, struct share_request, scatter);

    if ((share->round & ROUND_FINISH) != 0) {
        if (share->epoch == SHARE_EPOCH_CLOSE && share->demand.session != 0) {
            share_session_release(scatter->home, share->demand.session);
        }
        request_withhold(share);
        request_announce_delivery(share);
        share_respond(share);
    } else if (share->hurry) {
        request_scatter(share, ROUND_FINISH);
    } else if (share->round == ROUND_BEGIN && share->spread) {
        request_scatter(share, ROUND_WATCH);
    } else {
        request_wait(share);
    }
}

static void request_begin(struct rpc_request *request)
{
    struct share_request *share = request->handler_state;
    /* A client that is refused a session would otherwise ask again at once. */
    const bool waits = share->acquires && (share->error == 0 || share->error == ERROR_SHARE_SESSION_LIMIT_REACHED);

    request->cancel = request_cancel;
    share->hurry |= !waits || share->wait_ms <= 0 || rpc_request_is_deserted(request);
    request_scatter(share, share->hurry && !(waits && share->spread) ? ROUND_BEGIN | ROUND_FINISH : ROUND_BEGIN);
}

/* Resolves and authorizes the partitions, starting with the one whose turn it is. May run on a worker. */
static void request_plan(struct rpc_request *request, const struct image *image)
{
    struct share_request *share = request->handler_state;
    const enum acl_operation operation = share->demand.describes ? ACL_DESCRIBE : ACL_READ;

    for (size_t i = 0; i < share->item_count; i++) {
        struct share_item *item = &share->items[(i + share->turn) % share->item_count];
        const struct topic_image *topic;
        struct partition_image row;

        list_init(&item->waiting_link);
        list_init(&item->commit_link);
        item->demand = &share->demand;
        item->fetches &= share->acquires;
        if (!item->named && !item->fetches) {
            continue;
        }
        item->error =
            shard_resolve_for(request, operation, image, STRING_NULL, item->id.topic_id, item->id.index, &topic, &row);
        if (item->error != ERROR_NONE) {
            item->acknowledge_error = item->batch_count > 0 ? item->error : ERROR_NONE;
            share->hurry |= item->fetches && !error_lasts(item->error);
            continue;
        }
        if (share->demand.describes) {
            item->counts = arena_need(&request->arena, 1, sizeof(*item->counts));
        }
        item->part = scatter_add(&share->scatter, &item->link, item->id.topic_id, item->id.index);
        share->preferred = share->preferred != NULL ? share->preferred : item->part;
        share->spread |= item->part != share->preferred;
    }
    rpc_request_run_on(request, request->env, request_begin);
}

static void request_has_session(struct rpc_request *request)
{
    struct share_request *share = request->handler_state;

    if (share->error != ERROR_NONE) {
        share->item_count = 0;
    }
    rpc_request_look(request, shard_of_request(request)->image, share->item_count, request_plan);
}

/* On the shard of the session. */
static void request_visit_session(struct rpc_request *request)
{
    struct share_request *share = request->handler_state;

    share->error = share_session_apply(share->session_shard->shares, share);
    rpc_request_run_on(request, request->env, request_has_session);
}

static void request_release(struct rpc_request *request)
{
    const struct share_request *share = request->release_context;

    for (size_t i = 0; i < share->item_count; i++) {
        handout_free(share->items[i].handout);
    }
}

static int item_order(const void *left, const void *right)
{
    return share_partition_compare(&((const struct share_item *)left)->id, &((const struct share_item *)right)->id);
}

/* Sorts the items, and returns the error of the request as a whole. */
static int16_t request_check(struct share_request *share)
{
    const struct share_fetch_request *fetch = share->fetch;
    const struct image *image = shard_of_request(share->request)->image;
    bool invalid = share->demand.group_id.size == 0 || share->item_count > SHARE_PARTITIONS_MAX;

    if (image_feature(image, STRING(FEATURE_SHARE_GROUPS)) < SHARE_VERSION_WITH_GROUPS) {
        return ERROR_UNSUPPORTED_VERSION;
    }
    if (!invalid && share->item_count > 1) {
        qsort(share->items, share->item_count, sizeof(*share->items), item_order);
    }
    for (size_t i = 0; i < share->item_count && !invalid; i++) {
        const bool may_acknowledge = !share->demand.describes && !(fetch != NULL && share->epoch == SHARE_EPOCH_OPEN);

        invalid = (i > 0 && item_order(&share->items[i - 1], &share->items[i]) == 0) ||
                  (share->items[i].batch_count > 0 && !may_acknowledge);
    }
    if (share->demand.describes) {
        return invalid ? ERROR_INVALID_REQUEST : ERROR_NONE;
    }
    if (invalid || share->member_id.size == 0 || share->member_id.size > MEMBER_ID_MAX ||
        (fetch != NULL && (fetch->share_acquire_mode < 0 || fetch->share_acquire_mode > 1)) ||
        (fetch != NULL && fetch->is_renew_ack &&
         (fetch->max_wait_ms != 0 || fetch->min_bytes != 0 || fetch->max_bytes != 0 || fetch->max_records != 0))) {
        return ERROR_INVALID_REQUEST;
    }
    return fetch == NULL && share->epoch == SHARE_EPOCH_OPEN ? ERROR_INVALID_SHARE_SESSION_EPOCH : ERROR_NONE;
}

static struct share_request *request_create(struct rpc_request *request, struct string group_id,
                                            struct string member_id, int32_t epoch)
{
    struct share_request *share = arena_need(&request->arena, 1, sizeof(*share));

    share->request = request;
    share->demand.group_id = group_id;
    share->demand.changed = item_changed;
    share->member_id = member_id;
    share->epoch = epoch;
    share->connection = share_connection_id(request);
    env_timer_init(&share->timer, request_hurry, share);
    scatter_init(&share->scatter, request, &SHARE_SCATTER);
    share->scatter.finish = round_finished;
    request->handler_state = share;
    request->release = request_release;
    request->release_context = share;
    return share;
}

/* Makes an item of each partition in the `topics` of either request. Of too many, only their number is set. */
#define REQUEST_NAME_ITEMS(share, body)                                                                                \
    do {                                                                                                               \
        for (int32_t i = 0; i < (body)->topics_count; i++) {                                                           \
            (share)->item_count += (size_t)(body)->topics[i].partitions_count;                                         \
        }                                                                                                              \
        if ((share)->item_count > SHARE_PARTITIONS_MAX) {                                                              \
            break;                                                                                                     \
        }                                                                                                              \
        struct share_item *item = arena_need(&(share)->request->arena, (share)->item_count, sizeof(*item));            \
                                                                                                                       \
        (share)->items = item;                                                                                         \
        for (int32_t i = 0; i < (body)->topics_count; i++) {                                                           \
            for (int32_t j = 0; j < (body)->topics[i].partitions_count; j++, item++) {                                 \
                item->id.topic_id = (body)->topics[i].topic_id;                                                        \
                item->id.index = (body)->topics[i].partitions[j].partition_index;                                      \
                item->batches = (body)->topics[i].partitions[j].acknowledgement_batches;                               \
                item->batch_count = (body)->topics[i].partitions[j].acknowledgement_batches_count;                     \
                item->named = true;                                                                                    \
            }                                                                                                          \
        }                                                                                                              \
    } while (0)

static void request_start(struct share_request *share)
{
    share->error = request_check(share);
    if (share->error != ERROR_NONE || share->demand.describes) {
        request_has_session(share->request);
        return;
    }
    share->session_shard = share_session_route(share);
    rpc_request_run_on(share->request, share->session_shard->env, request_visit_session);
}

void handle_share_fetch(struct rpc_request *request)
{
    const struct share_fetch_request *body = request->body;
    const int32_t bytes_max = shard_of_request(request)->service->fetch_bytes_max;
    struct share_request *share = request_create(request, body->group_id, body->member_id, body->share_session_epoch);
    struct share_demand *demand = &share->demand;

    share->fetch = body;
    share->acquires = body->max_records > 0 && share->epoch != SHARE_EPOCH_CLOSE;
    share->wait_ms = share->acquires ? body->max_wait_ms : 0;
    demand->owner = (struct read_owner){fair_user_id(request->principal), fair_user_id(body->group_id)};
    demand->max_records = body->max_records;
    demand->min_bytes = body->min_bytes < body->max_bytes ? body->min_bytes : body->max_bytes;
    demand->strict = body->share_acquire_mode == 1;
    demand->renews = body->is_renew_ack;
    atomic_init(&demand->records_left, body->max_records);
    atomic_init(&demand->bytes_left, body->max_bytes < bytes_max ? body->max_bytes : bytes_max);
    REQUEST_NAME_ITEMS(share, body);
    request_start(share);
}

void handle_share_acknowledge(struct rpc_request *request)
{
    const struct share_acknowledge_request *body = request->body;
    struct share_request *share;

    for (int32_t i = 0; i < body->busy_members_count; i++) {
        share_session_note_busy(shard_of_request(request), body->busy_members[i].group_id,
                                body->busy_members[i].member_id);
    }
    if (body->busy_members_count > 0) {
        rpc_request_complete(request);
        return;
    }
    share = request_create(request, body->group_id, body->member_id, body->share_session_epoch);
    share->demand.renews = body->is_renew_ack;
    share->demand.describes = body->describe;
    REQUEST_NAME_ITEMS(share, body);
    if (share->items != NULL) {
        seek_preview_read_request(body, share->items);
    }
    request_start(share);
}

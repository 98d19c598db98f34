/* Produce (KIP-98, KIP-951, KIP-516): batches from the socket's memory into logs.
 *
 *     home loop     resolve topics, split by owning loop; the checksums of what another loop owns, unless it is much
 *     owning loop   judge each batch by its header and checksum, append (offsets patched in place), wait as acks asks
 *     turn's end    one write per log, or later for one of thousands; then fsync by group commit; the waits come back
 *     home loop     when every share has reported: answer
 *
 * Partitions of one request go side by side: all are appended in the same turn, none waits for another. Only of very
 * many, or of more than a megabyte, each turn appends a part. What differs while a leader changes is in handover.c. */
#include "common/base/assert.h"
#include "common/base/memory.h"
#include "common/base/threshold.h"
#include "common/batch/compression.h"
#include "common/batch/record_batch.h"
#include "common/metadata/topic_name.h"
#include "common/rpc/server/auth/access.h"
#include "common/rpc/server/image_request.h"
#include "common/wire/error.h"
#include "storage-node/hot_keys/key_sampler.h"
#include "storage-node/schemas/schema_check.h"
#include "storage-node/schemas/schema_view.h"
#include "storage-node/server/produce/batch_order.h"
#include "storage-node/server/produce/convert.h"
#include "storage-node/server/produce/handover.h"
#include "storage-node/server/produce/produce_errors.h"
#include "storage-node/server/produce/produce_handlers.h"
#include "storage-node/server/shard/replica_selector.h"
#include "storage-node/server/shard/service.h"

/* Batches of one request that a loop appends within a turn. If there are more, they are written by and by as well. */
#define PRODUCE_ITEMS_PER_TURN THRESHOLD("produce.batches_per_turn", 64, 1, 2)
/* And their bytes, unless it is one batch: they are read for the checksum, and copied. Clients send a megabyte at most
 * unless they are told otherwise. */
#define PRODUCE_BYTES_PER_TURN THRESHOLD("produce.bytes_per_turn", (size_t)1088 << 10, 1, 1000)

/* Moves the lists of invalid records into the response (KIP-467), whose arena only the home loop may use. A client
 * fails the records that are not listed too, but not as invalid. */
static void produce_name_invalid_records(const struct produce *produce)
{
    const struct produce_part *parts = produce->scatter.parts;
    size_t left = INVALID_RECORDS_MAX;

    for (uint32_t i = 0; i < produce->scatter.home->count; i++) {
        struct produce_item *item = parts[i].invalid_count > 0 ? parts[i].base.first : NULL;

        for (; item != NULL; item = item->link.next) {
            struct produce_response_responses_partition_responses *answer = item->answer;
            const size_t count = item->invalid.count < left ? item->invalid.count : left;

            answer->record_errors =
                arena_alloc_array(&produce->scatter.request->arena, count, sizeof(*answer->record_errors));
            answer->record_errors_count = answer->record_errors != NULL ? (int32_t)count : 0;
            for (int32_t k = 0; k < answer->record_errors_count; k++) {
                const struct invalid_record *row = &item->invalid.rows[k];

                answer->record_errors[k].batch_index = row->index;
                answer->record_errors[k].batch_index_error_message = string_of(batch_error_text(row->error));
            }
            left -= count;
            memory_free(item->invalid.rows);
        }
    }
}

static void produce_finish(struct scatter *scatter)
{
    const struct produce *produce = CONTAINER_OF(scatter, struct produce, scatter);
    struct rpc_request *request = scatter->request;
    const bool failed = produce_errors_count(request);

    produce_name_invalid_records(produce);
    if (produce->acks == 0) {
        /* Nobody reads an answer; closing the connection is the only way to say that something failed. */
        if (failed) {
            rpc_request_complete_by_closing(request);
        } else {
            rpc_request_complete_silently(request);
        }
        return;
    }
    if (failed) {
        handover_respond(produce);
        return;
    }
    rpc_request_complete(request);
}

/* The log does not borrow the batch any more. Not with the last of the request: it may have thousands. */
static void produce_item_drop_copy(struct produce_item *item)
{
    if (item->conversion != NULL) {
        conversion_drop_copy(item->conversion);
        memory_free(item->conversion);
        item->conversion = NULL;
    }
}

void produce_item_refuse(struct produce_item *item, int16_t error)
{
    item->answer->error_code = error;
    batch_order_note_failure(item);
}

static void produce_item_done(struct partition_wait *wait, enum status status)
{
    struct produce_item *item = CONTAINER_OF(wait, struct produce_item, wait);

    item->waiting = false;
    if (status != STATUS_OK) {
        /* Only a batch that no replica can have is relayed. Truncation here does not prove that: a follower that was
         * sent the batch may become leader before it truncates too, and the relayed batch would be a duplicate. */
        const bool gone = status == STATUS_NOT_LEADER && item->partition != NULL &&
                          item->answer->base_offset >= item->partition->lent_end;

        item->answer->error_code = shard_error_of(status);
        batch_order_note_failure(item);
        item->answer->base_offset = -1;
        handover_name_leader(item, item->partition, gone);
    }
    produce_item_drop_copy(item);
    scatter_part_release(&item->part->base);
}

/* Returns what it has cost, roughly in microseconds. */
static uint32_t produce_item_lapse(struct produce_item *item)
{
    uint32_t cost = 1;

    if (item->parked) {
        handover_unpark(item);
    }
    if (item->waiting && partition_is_dirty(item->partition)) {
        /* It may not be written yet: the log borrows the batch until then. Only then: a flush goes over all that
         * wait. */
        cost += partition_flush_cost(item->partition);
        partition_flush(item->partition);
    }
    if (item->waiting) {
        const bool lacking = partition_lacks_replicas(item->partition);

        list_remove(&item->wait.link);
        produce_item_done(&item->wait, STATUS_TIMEOUT);
        if (lacking) {
            item->answer->error_code = ERROR_NOT_ENOUGH_REPLICAS_AFTER_APPEND;
        }
    }
    return cost;
}

static void produce_part_expire(struct env_step *step)
{
    struct produce_part *part = CONTAINER_OF(step, struct produce_part, expiry);

    while (part->lapsing != NULL) {
        const uint32_t cost = produce_item_lapse(part->lapsing);

        part->lapsing = part->lapsing->link.next;
        if (env_step_spend(part->shard->env, step, cost)) {
            return;
        }
    }
    scatter_part_release(&part->base);
}

static void produce_part_timeout(void *context)
{
    struct produce_part *part = context;

    /* The step may also be queued after the last item, only to release the part. It runs once however often it is
     * queued, so it must not be counted in `pending` twice. */
    if (!list_empty(&part->expiry.link)) {
        part->lapsing = part->base.first; /* something was appended after its time */
        return;
    }
    part->base.pending++;
    part->lapsing = part->base.first;
    produce_part_expire(&part->expiry);
}

static int16_t produce_verdict_error(enum append_verdict verdict)
{
    switch (verdict) {
    case APPEND_OK:
    case APPEND_DUPLICATE:
        return ERROR_NONE;
    case APPEND_OUT_OF_ORDER:
        return ERROR_OUT_OF_ORDER_SEQUENCE_NUMBER;
    case APPEND_STALE_EPOCH:
        return ERROR_INVALID_PRODUCER_EPOCH;
    case APPEND_IN_TRANSACTION:
        return ERROR_INVALID_TXN_STATE;
    case APPEND_UNKNOWN_PRODUCER:
        return ERROR_UNKNOWN_PRODUCER_ID;
    case APPEND_FAILED:
        return ERROR_KAFKA_STORAGE_ERROR;
    }
    return ERROR_UNKNOWN_SERVER_ERROR;
}

/* Why the batch may not be stored, as its header tells, or 0. If single records may be to blame, the result is 0 and
 * the error is in *error. */
static int16_t produce_judge(struct produce_item *item, const struct topic_config *config, int64_t now_ms,
                             struct batch_header *header, enum batch_error *error, const char **text)
{
    const struct produce_request *body = item->part->produce->scatter.request->body;
    const struct bytes batch = bytes_of(item->batch.data, item->batch.size);
    struct batch_limits limits = topic_batch_limits(config, now_ms);

    limits.crc_checked = item->crc_checked;
    *error = batch_validate(batch, &limits, header);
    if (batch_error_is_of_records(*error) && batch_header_read(batch, header) == STATUS_OK) {
        return ERROR_NONE;
    }
    if (*error != BATCH_ERROR_NONE) {
        *text = batch_error_text(*error);
        return batch_error_code(*error);
    }
    if (header->compression == COMPRESSION_ZSTD && item->part->produce->scatter.request->version < 7) {
        *text = "zstd requires Produce version 7 or later";
        return ERROR_UNSUPPORTED_COMPRESSION_TYPE;
    }
    if (header->transactional && body->transactional_id.size == 0) {
        *text = "transactional records require a transactional id";
        return ERROR_TRANSACTIONAL_ID_AUTHORIZATION_FAILED;
    }
    return ERROR_NONE;
}

/* Limits how long what was appended is waited for. */
static void produce_part_limit(struct produce_part *part)
{
    if ((part->produce->acks == -1 || part->awaits_commit) && !env_timer_active(&part->base.timer)) {
        env_timer_start(part->shard->env, &part->base.timer, (uint64_t)part->produce->timeout_ms * NS_PER_MS);
    }
}

void produce_item_resumed(struct produce_item *item)
{
    if (item->waiting) {
        produce_part_limit(item->part); /* the time may have run out before */
    }
    scatter_part_release(&item->part->base);
}

static bool produce_paused_lately(const struct shard *shard)
{
    const struct service *service = shard->service;

    return service->paused_lately != NULL && service->paused_lately(service, env_now_ns(shard->env));
}

/* A leader that was replaced during a pause finds requests in its sockets before it learns of that, and would
 * acknowledge records that it is about to truncate. So acks=1 then waits for the commit too, if one is possible. */
static bool produce_awaits_commit(const struct produce_part *part, const struct partition *partition)
{
    if (part->produce->acks != 1) {
        return part->produce->acks == -1;
    }
    return produce_paused_lately(part->shard) && part->produce->timeout_ms > 0 && partition->role.isr_count > 1 &&
           !partition_lacks_replicas(partition);
}

/* A topic that the schema registry manages takes only the batches that a node has decided on from its whole log. */
static int16_t produce_check_condition(const struct produce_item *item, const struct partition *partition)
{
    const bool managed = partition->topic->config.registry_managed;

    if (managed && (item->condition == NULL || !rpc_request_is_from_member(item->part->produce->scatter.request))) {
        item->answer->error_message = STRING(REGISTRY_MANAGED_TEXT);
        return ERROR_POLICY_VIOLATION;
    }
    if (item->condition != NULL && (!managed || item->condition->leader_epoch != partition->role.leader_epoch ||
                                    item->condition->end_offset != partition_log_end_offset(partition->log))) {
        return ERROR_FENCED_LEADER_EPOCH;
    }
    return ERROR_NONE;
}

/* Why the producer is to try again later; NULL if the partition takes its batch now. */
static const char *produce_delay(const struct produce_part *part, const struct partition *partition)
{
    if (partition_awaits_tail(partition)) {
        return "the leader waits for the other replicas after a crash";
    }
    if (part->produce->acks == -1 && partition_lacks_replicas(partition)) {
        return "the partition has fewer in-sync replicas than min.insync.replicas";
    }
    return shard_awaits_deletion(part->shard, partition) ? "the topic is being deleted" : NULL;
}

void produce_item_append(struct produce_item *item, struct partition *partition)
{
    struct produce_part *part = item->part;
    struct produce_response_responses_partition_responses *answer = item->answer;
    int16_t error = produce_check_condition(item, partition);
    struct append_result result;
    enum append_verdict verdict;

    if (error == ERROR_NONE && item->admitted) {
        error = transaction_verifier_check(partition, &item->visitor);
    }
    if (error != ERROR_NONE) {
        produce_item_refuse(item, error);
        return;
    }
    const char *delay = produce_delay(part, partition);

    if (delay != NULL) {
        produce_item_refuse(item, ERROR_NOT_ENOUGH_REPLICAS);
        answer->error_message = string_of(delay);
        return;
    }
    if (batch_order_holds_back(item, partition)) {
        return;
    }
    list_init(&item->wait.link);
    item->wait.event = produce_awaits_commit(part, partition) ? WAIT_COMMITTED : WAIT_WRITTEN;
    part->awaits_commit = part->awaits_commit || item->wait.event == WAIT_COMMITTED;
    item->wait.lasting = true;
    item->wait.bulk = part->count > PRODUCE_ITEMS_PER_TURN;
    item->wait.done = produce_item_done;
    partition->set->producers.sender = part->produce->scatter.request->principal;
    /* acks=0 waits for the write too: the batch is borrowed until then. */
    verdict = partition_append(partition, item->batch, &item->wait, &result);
    partition->set->producers.sender = STRING_NULL;
    if (verdict == APPEND_OK) {
        const struct rpc_request *request = part->produce->scatter.request;
        struct topic_traffic *traffic = traffic_of(&part->shard->traffic, item->topic_id);

        traffic->bytes_in += item->batch.size;
        traffic->records_in += (uint64_t)(result.last_offset - result.base_offset + 1);
        key_sampler_offer(part->shard->keys, item->topic_id, answer->index,
                          bytes_of(item->batch.data, item->batch.size), request->principal,
                          rpc_request_sender_client_id(request));
    }
    answer->error_code = produce_verdict_error(verdict);
    answer->log_start_offset = partition_start_offset(partition);
    if (answer->error_code == ERROR_NONE) {
        answer->base_offset = result.base_offset;
        answer->log_append_time_ms = result.append_time_ms; /* of one that was sent again: when it came first */
        item->partition = partition;
        item->waiting = true;
        part->base.pending++;
    } else {
        batch_order_note_failure(item);
    }
}

static void produce_item_converted(struct conversion *conversion)
{
    struct produce_item *item = conversion->owner;
    struct produce_part *part = item->part;
    struct produce_response_responses_partition_responses *answer = item->answer;
    struct partition *partition;

    /* The partition may have gone meanwhile. */
    answer->error_code = shard_partition(part->shard, item->topic_id, answer->index, &partition);
    if (answer->error_code == ERROR_NONE && conversion->error != BATCH_ERROR_NONE) {
        answer->error_code = batch_error_code(conversion->error);
        answer->error_message = string_of(batch_error_text(conversion->error));
        if (conversion->schemas != NULL) {
            schema_view_note_refusal(conversion->schemas, conversion->error, partition->topic->name,
                                     part->produce->scatter.request);
        }
        if (part->invalid_count < INVALID_RECORDS_MAX) {
            part->invalid_count += conversion->invalid.count;
            item->invalid = conversion->invalid;
            conversion->invalid.rows = NULL;
        }
    }
    memory_free(conversion->invalid.rows);
    if (answer->error_code == ERROR_NONE) {
        if (conversion->copy.data != NULL) {
            item->batch = conversion->copy;
        }
        produce_item_append(item, partition);
    } else {
        batch_order_note_failure(item);
    }
    if (!item->waiting) {
        produce_item_drop_copy(item);
    }
    produce_item_resumed(item);
}

/* The view against which the item's schema ids are checked, or NULL. Dead letters are not checked: a record often dies
 * because it has no valid schema, and its queue would wait for ever. */
static struct schema_view *produce_item_schemas(const struct produce_item *item, const struct topic_state *topic)
{
    const struct rpc_request *request = item->part->produce->scatter.request;

    return topic_config_validates_schemas(&topic->config) &&
                   !(string_is(request->client_id, DEAD_LETTER_CLIENT_ID) && rpc_request_is_from_member(request))
               ? item->part->shard->schemas
               : NULL;
}

/* As conversion_try_on_loop. An unknown schema id is an error of records here, so that the batch goes to a worker. */
static bool produce_item_try_on_loop(const struct produce_item *item, const struct topic_state *topic, int64_t now_ms,
                                     const struct batch_header *header, enum batch_error *error)
{
    const struct schema_view *schemas = produce_item_schemas(item, topic);
    struct schema_check check;

    if (schemas != NULL) {
        schema_check_init(&check, schemas->index, &topic->config, topic->name);
    }
    return conversion_try_on_loop(item->part->shard->conversions, &topic->config, schemas != NULL ? &check.rule : NULL,
                                  now_ms, header, item->batch, error);
}

static void produce_item_convert(struct produce_item *item, const struct topic_state *topic, int64_t now_ms,
                                 const struct batch_header *header, enum batch_error error)
{
    /* Not of the request's arena: that is the home loop's. */
    struct conversion *conversion = memory_alloc(sizeof(*conversion));

    *conversion = (struct conversion){
        .topic_id = item->topic_id,
        .partition = item->answer->index,
        .config = topic->config,
        .now_ms = now_ms,
        .header = *header,
        .batch = item->batch,
        .schemas = produce_item_schemas(item, topic),
        .topic = string_of(topic->name),
        .error = error,
        .owner = item,
        .done = produce_item_converted,
    };
    item->conversion = conversion;
    item->part->base.pending++;
    conversion_start(item->part->shard->conversions, conversion);
}

/* The first version whose clients leave it to us to have partitions join a transaction (KIP-890), and the first that
 * knows the error for one that can only be aborted. */
#define JOINING_VERSION 12
#define ABORTABLE_VERSION 11

static void produce_item_passed(struct verification *visitor, int16_t error)
{
    struct produce_item *item = CONTAINER_OF(visitor, struct produce_item, visitor);
    struct produce_part *part = item->part;

    if (error == ERROR_NONE) {
        item->admitted = true;
        item->crc_checked = true;
        produce_item_start(item);
    } else if (error == ERROR_TRANSACTION_ABORTABLE && part->produce->scatter.request->version < ABORTABLE_VERSION) {
        produce_item_refuse(item, ERROR_INVALID_TXN_STATE);
    } else {
        produce_item_refuse(item, error);
    }
    produce_item_resumed(item);
}

/* The coordinator may have to be asked first. False: the batch can be appended now. */
static bool produce_item_enter(struct produce_item *item, const struct partition *partition,
                               const struct batch_header *header)
{
    struct produce_part *part = item->part;
    const struct produce_request *body = part->produce->scatter.request->body;

    if (!header->transactional) {
        return false;
    }
    if (!item->admitted) {
        item->visitor = (struct verification){.transactional_id = body->transactional_id,
                                              .producer_id = header->producer_id,
                                              .producer_epoch = header->producer_epoch,
                                              .joins = part->produce->scatter.request->version >= JOINING_VERSION,
                                              .passed = produce_item_passed};
        item->admitted =
            transaction_verifier_is_open(&part->shard->gate, partition, header->producer_id, header->producer_epoch);
    }
    if (item->admitted) {
        transaction_verifier_admit(partition, &item->visitor);
        return false;
    }
    part->base.pending++;
    transaction_verifier_enter(&part->shard->gate, partition, &item->visitor);
    return true;
}

void produce_item_start(struct produce_item *item)
{
    struct shard *shard = item->part->shard;
    struct produce_response_responses_partition_responses *answer = item->answer;
    const int64_t now_ms = env_wall_ms(shard->env);
    struct batch_header header;
    struct partition *partition;
    const char *text = NULL;
    enum batch_error error = BATCH_ERROR_NONE;

    answer->error_code = shard_partition(shard, item->topic_id, answer->index, &partition);
    if (answer->error_code == ERROR_NONE) {
        answer->error_code = shard_check_writable(shard, partition, &text);
    }
    if (answer->error_code == ERROR_NONE) {
        answer->error_code = produce_judge(item, &partition->topic->config, now_ms, &header, &error, &text);
    }
    if (answer->error_code != ERROR_NONE) {
        answer->error_message = string_of(text);
        batch_order_note_failure(item);
        handover_name_leader(item, partition, true);
        return;
    }
    if (error != BATCH_ERROR_NONE) {
        produce_item_convert(item, partition->topic, now_ms, &header, error); /* a worker lists the invalid records */
        return;
    }
    if (produce_item_enter(item, partition, &header)) {
        return;
    }
    if (conversion_under_way(shard->conversions, item->topic_id, answer->index) ||
        !produce_item_try_on_loop(item, partition->topic, now_ms, &header, &error) ||
        batch_error_is_of_records(error)) {
        produce_item_convert(item, partition->topic, now_ms, &header, BATCH_ERROR_NONE);
        return;
    }
    if (error != BATCH_ERROR_NONE) {
        answer->error_code = batch_error_code(error);
        answer->error_message = string_of(batch_error_text(error));
        return;
    }
    produce_item_append(item, partition);
}

static void produce_part_run(struct scatter_part *base)
{
    struct produce_part *part = CONTAINER_OF(base, struct produce_part, base);
    struct produce_item *item = base->next;

    do {
        traffic_of(&part->shard->traffic, item->topic_id)->produces++;
        if (!handover_park(item)) {
            produce_item_start(item);
        }
        item = item->link.next;
        base->next = item;
    } while (item != NULL && !item->later);
    if (item != NULL) {
        env_step_later(part->shard->env, &base->step);
        return;
    }
    if (base->pending > 1) {
        produce_part_limit(part);
    }
    scatter_part_release(&part->base);
}

static const struct scatter_parallel produce_scatter = {.part_size = sizeof(struct produce_part),
                                                        .direct = true,
                                                        .run = produce_part_run,
                                                        .timeout = produce_part_timeout,
                                                        .leave = handover_part_leave};

/* Behind the others of its loop, and in a later turn than they if that one has enough to do. */
static void produce_part_add(struct produce *produce, struct produce_item *item)
{
    struct produce_part *part = scatter_add(&produce->scatter, &item->link, item->topic_id, item->answer->index);

    item->part = part;
    if (part->count == 0) {
        part->produce = produce;
        part->shard = part->base.call.shard;
        part->expiry.run = produce_part_expire;
        list_init(&part->expiry.link);
        handover_part_init(part);
    } else {
        item->later = part->turn_count == PRODUCE_ITEMS_PER_TURN ||
                      part->turn_size + item->batch.size > PRODUCE_BYTES_PER_TURN;
    }
    if (item->later) {
        part->turn_count = 0;
        part->turn_size = 0;
    }
    part->count++;
    part->turn_count++;
    part->turn_size += item->batch.size;
}

/* Puts one batch to the loop that owns its partition; an error that is plain already stays here. */
static void produce_add(struct produce *produce, const struct image *image,
                        const struct produce_request_topic_data *topic,
                        const struct produce_request_topic_data_partition_data *data,
                        struct produce_response_responses_partition_responses *answer)
{
    struct rpc_request *request = produce->scatter.request;
    struct shard *home = produce->scatter.home;
    const struct topic_image *found;
    struct partition_image row;
    struct produce_item *item;

    answer->index = data->index;
    answer->base_offset = -1;
    if (produce->acks != 0 && produce->acks != 1 && produce->acks != -1) {
        answer->error_code = ERROR_INVALID_REQUIRED_ACKS;
        return;
    }
    answer->error_code =
        shard_resolve_for(request, ACL_WRITE, image, request->version >= 13 ? STRING_NULL : topic->name,
                          topic->topic_id, data->index, &found, &row);
    if (answer->error_code == ERROR_NOT_LEADER_OR_FOLLOWER && replica_selector_is_local(home, &row)) {
        answer->error_code = ERROR_NONE; /* the replica hears of its election first */
    }
    if (answer->error_code == ERROR_NONE && topic_name_internal(topic_image_name(found)) &&
        !(string_is(request->client_id, ADMIN_CLIENT) && rpc_request_is_from_member(request))) {
        answer->error_code = ERROR_INVALID_TOPIC_EXCEPTION;
    }
    if (answer->error_code != ERROR_NONE) {
        batch_order_note_unrouted(produce, bytes_of(data->records.data, data->records.size), answer->error_code);
        return;
    }
    if (data->records.data == NULL || data->records.size == 0) {
        answer->error_code = ERROR_INVALID_RECORD;
        answer->error_message = STRING("a produce request must contain exactly one batch per partition");
        return;
    }
    item = arena_need(&request->arena, 1, sizeof(*item));
    item->topic_id = topic_image_id(found);
    /* The bytes lie in our receive block: offsets are patched where they are. */
    item->batch = (struct space){(uint8_t *)(uintptr_t)data->records.data, data->records.size};
    item->answer = answer;
    item->condition = data->condition_count > 0 ? data->condition : NULL;
    produce_part_add(produce, item);
    /* The bytes are in this core's caches, not in the owner's. What is too much for this turn is left to the owner, who
     * also knows which batch is too large to be looked at. */
    if (item->part->shard != home && produce->checked_size + item->batch.size <= PRODUCE_BYTES_PER_TURN) {
        produce->checked_size += item->batch.size;
        item->crc_checked = batch_crc_matches(bytes_of(item->batch.data, item->batch.size));
    }
    produce->later |= item->later;
}

static void produce_dispatch(struct rpc_request *request)
{
    struct produce *produce = request->handler_state;

    batch_order_begin(produce);
    if (produce->later) {
        /* Else a batch that its producer sends next could be stored before one of these. */
        rpc_request_hold_back(request);
    }
    shard_scatter(request, &produce->scatter);
}

static void produce_plan(struct rpc_request *request, const struct image *image)
{
    const struct produce_request *body = request->body;
    struct produce_response *response = request->response;
    struct produce *produce = arena_need(&request->arena, 1, sizeof(*produce));

    *produce = (struct produce){.acks = body->acks, .timeout_ms = body->timeout_ms, .unrouted_id = PRODUCER_ID_NONE};
    if (produce->timeout_ms < 0) {
        produce->timeout_ms = 0;
    }
    scatter_init(&produce->scatter, request, &produce_scatter);
    produce->scatter.finish = produce_finish;
    response->responses_count = body->topic_data_count;
    response->responses = arena_need(&request->arena, (size_t)body->topic_data_count, sizeof(*response->responses));
    for (int32_t i = 0; i < body->topic_data_count; i++) {
        const struct produce_request_topic_data *topic = &body->topic_data[i];
        struct produce_response_responses *answer = &response->responses[i];

        produce_response_responses_init(answer);
        answer->name = topic->name;
        answer->topic_id = topic->topic_id;
        answer->partition_responses_count = topic->partition_data_count;
        answer->partition_responses =
            arena_need(&request->arena, (size_t)topic->partition_data_count, sizeof(*answer->partition_responses));
        for (int32_t j = 0; j < topic->partition_data_count; j++) {
            produce_response_responses_partition_responses_init(&answer->partition_responses[j]);
            produce_add(produce, image, topic, &topic->partition_data[j], &answer->partition_responses[j]);
        }
    }
    request->handler_state = produce;
    rpc_request_run_on(request, request->env, produce_dispatch);
}

void handle_produce(struct rpc_request *request)
{
    rpc_request_look(request, shard_of_request(request)->image, request->named, produce_plan);
}

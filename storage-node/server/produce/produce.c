/* Produce (KIP-98, KIP-951, KIP-516): batches from the socket's memory into logs.
 *
 *     home loop     resolve topics, split by owning loop; the checksums of what another loop owns, unless it is much
 *     owning loop   judge each batch by its header and checksum, append (offsets patched in place), wait as acks asks
 *     turn's end    one write per log, or later for one of thousands; then fsync by group commit; the waits come back
 *     home loop     when every share has reported: answer
 *
 * Partitions of one request go side by side: all are appended in the same turn, none waits for another. Only of very
 * many, or of more than a megabyte, each turn appends a part. */
#include "common/base/assert.h"
#include "common/base/memory.h"
#include "common/base/threshold.h"
#include "common/batch/compression.h"
#include "common/batch/record_batch.h"
#include "common/metadata/topic_name.h"
#include "common/rpc/server/access.h"
#include "common/rpc/server/image_request.h"
#include "common/wire/error.h"
#include "storage-node/server/produce/conversion.h"
#include "storage-node/server/produce/convert.h"
#include "storage-node/server/produce/produce_handlers.h"
#include "storage-node/server/produce/produce_relay.h"
#include "storage-node/server/shard/leader_hint.h"
#include "storage-node/server/shard/replica_selector.h"
#include "storage-node/server/shard/shard.h"
#include "wire/produce.h"

/* Batches of one request that a loop appends within a turn. If there are more, they are written by and by as well. */
#define PRODUCE_ITEMS_PER_TURN THRESHOLD("produce.batches_per_turn", 64, 1, 2)
/* And their bytes, unless it is one batch: they are read for the checksum, and copied. Clients send a megabyte at most
 * unless they are told otherwise. */
#define PRODUCE_BYTES_PER_TURN THRESHOLD("produce.bytes_per_turn", (size_t)1088 << 10, 1, 1000)

/* Within that an election that others know of has reached this node. */
#define ELECTION_PATIENCE_NS (50 * NS_PER_MS)
/* A batch whose predecessor was sent to the last leader, and has to come once more, waits for it in such steps; not as
 * long as a back-off, or the producer would know by then that the error is wrong. */
#define GAP_STEP_NS (2 * NS_PER_MS)
#define GAP_PATIENCE_NS (25 * NS_PER_MS)

/* The client id with which Kafka's own tools write to internal topics; everybody else would break what is there. */
#define ADMIN_CLIENT "__admin_client"

struct produce_part;

/* One batch for one partition. Lives in the request's arena. */
struct produce_item {
    struct append_wait wait;
    struct verification visitor; /* of a transaction that the partition may not know yet */
    struct load_watch load;
    struct produce_part *part;
    struct produce_item *next;
    struct uuid topic_id;
    struct space batch;
    struct produce_response_responses_partition_responses *answer;
    struct partition *partition;   /* while `waiting` or `parked` */
    struct conversion *conversion; /* NULL: the producer's bytes are stored */
    struct invalid_records invalid; /* until the response is made */
    bool waiting;
    bool parked; /* its partition is loading */
    bool crc_checked; /* it matches; false: not known */
    bool admitted;    /* the partition takes part in its transaction; checked again at the append */
    bool later;       /* too much for the turn in which the one before it starts */
    bool moved;       /* another node has begun to lead its partition a moment ago */
    struct env_timer gap; /* its producer's batch before it is missing */
    uint64_t gap_since_ns; /* 0: it was not */
};

/* What one loop does of a request. */
struct produce_part {
    struct env_message message;
    struct produce *produce;
    struct shard *shard;
    struct produce_item *items; /* in the request's order: batches of one partition must not overtake each other */
    struct produce_item *last;
    uint32_t count;
    uint32_t turn_count;       /* of those that start in one turn with the last */
    size_t invalid_count;      /* records in the lists of its items */
    size_t turn_size;          /* of their batches */
    struct produce_item *next; /* where the start goes on */
    struct env_step step;      /* does that in a later turn */
    struct env_timer timer;
    struct env_step lapse;        /* the time is up: what still waits is given up by and by */
    struct produce_item *lapsing; /* where that goes on; NULL: no item is left */
    struct env_timer patience; /* with partitions that load */
    uint32_t pending; /* items that wait, and one each while the part is being started and given up */
    bool impatient;   /* partitions were not loaded in time */
};

struct produce {
    struct rpc_request *request;
    struct shard *home;
    uint32_t pending; /* parts */
    int16_t acks;
    int32_t timeout_ms;
    size_t checked_size;        /* of batches whose checksum was computed for other loops */
    bool later;                 /* not all of it starts at once */
    struct produce_part *parts; /* one for each shard, used or not */
};

/* Who leads the partitions that this node does not. */
static void produce_name_leaders(struct shard *home, struct rpc_request *request)
{
    struct produce_response *response = request->response;
    struct leader_endpoint endpoints[LEADER_HINT_MAX];
    struct leader_hint hint;

    if (request->version < 10) {
        return;
    }
    leader_hint_init(&hint, home, request);
    for (int32_t i = 0; i < response->responses_count; i++) {
        const struct produce_response_responses *topic = &response->responses[i];

        for (int32_t j = 0; j < topic->partition_responses_count; j++) {
            struct produce_response_responses_partition_responses *answer = &topic->partition_responses[j];

            leader_hint_partition(&hint, answer->error_code, topic->name, topic->topic_id, answer->index,
                                  &answer->current_leader.leader_id, &answer->current_leader.leader_epoch);
        }
    }
    response->node_endpoints_count = leader_hint_endpoints(&hint, endpoints);
    response->node_endpoints =
        arena_need(&request->arena, (size_t)response->node_endpoints_count, sizeof(*response->node_endpoints));
    for (int32_t i = 0; i < response->node_endpoints_count; i++) {
        response->node_endpoints[i] = (struct produce_response_node_endpoints){.node_id = endpoints[i].node_id,
                                                                          .host = endpoints[i].host,
                                                                          .port = endpoints[i].port,
                                                                          .rack = endpoints[i].rack};
    }
}

/* How many partitions of a topic failed; counted where there is such a topic. */
static uint32_t produce_failures(const struct produce *produce, const struct produce_response_responses *answer)
{
    const struct image *image = produce->home->image;
    const struct topic_image *topic;
    uint32_t count = 0;

    for (int32_t i = 0; i < answer->partition_responses_count; i++) {
        count += answer->partition_responses[i].error_code != ERROR_NONE ? 1 : 0;
    }
    if (count > 0) {
        topic = produce->request->version >= 13 ? image_topic_by_id(image, answer->topic_id)
                                                : image_topic_by_name(image, answer->name);
        if (topic != NULL) {
            traffic_of(&produce->home->traffic, topic_image_id(topic))->produces_failed += count;
        }
    }
    return count;
}

/* The node that leads all that the request names, which this one led a moment ago; -1: it is not so simple. */
static int32_t produce_next_leader(const struct produce *produce)
{
    const struct produce_request *body = produce->request->body;
    int32_t leader = -1;
    int32_t count = 0;

    /* Our word for a transaction of an older version is not the producer's. Kafka's tools are known by their name. */
    if (body->transactional_id.data != NULL || string_is(produce->request->client_id, ADMIN_CLIENT)) {
        return -1;
    }
    for (uint32_t i = 0; i < produce->home->count; i++) {
        for (const struct produce_item *item = produce->parts[i].items; item != NULL; item = item->next) {
            if (!item->moved || (leader >= 0 && item->answer->current_leader.leader_id != leader)) {
                return -1;
            }
            leader = item->answer->current_leader.leader_id;
            count++;
        }
    }
    for (int32_t i = 0; i < body->topic_data_count; i++) {
        count -= body->topic_data[i].partition_data_count;
    }
    return count == 0 ? leader : -1;
}

/* Moves the lists of invalid records into the response (KIP-467), whose arena only the home loop may use. A client
 * fails the records that are not listed too, but not as invalid. */
static void produce_name_invalid_records(const struct produce *produce)
{
    size_t left = INVALID_RECORDS_MAX;

    for (uint32_t i = 0; i < produce->home->count; i++) {
        const struct produce_part *part = &produce->parts[i];

        for (struct produce_item *item = part->items; part->invalid_count > 0 && item != NULL; item = item->next) {
            struct produce_response_responses_partition_responses *answer = item->answer;
            const size_t count = item->invalid.count < left ? item->invalid.count : left;

            answer->record_errors = arena_alloc_array(&produce->request->arena, count, sizeof(*answer->record_errors));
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

static void produce_finish(struct produce *produce)
{
    struct rpc_request *request = produce->request;
    const struct produce_response *response = request->response;
    int32_t leader = -1;
    bool failed = false;

    for (int32_t i = 0; i < response->responses_count; i++) {
        failed |= produce_failures(produce, &response->responses[i]) > 0;
    }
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
        produce_name_leaders(produce->home, request);
        leader = produce_next_leader(produce);
    }
    if (leader >= 0) {
        produce_relay_pass(produce->home->relay, request, produce->home->image, leader);
        return;
    }
    rpc_request_complete(request);
}

static void produce_part_home(struct env_message *message)
{
    struct produce *produce = CONTAINER_OF(message, struct produce_part, message)->produce;

    produce->pending--;
    if (produce->pending == 0) {
        produce_finish(produce);
    }
}

/* One thing less to wait for; the last one reports home. */
static void produce_part_release(struct produce_part *part)
{
    part->pending--;
    if (part->pending > 0) {
        return;
    }
    env_timer_stop(part->shard->env, &part->timer);
    env_timer_stop(part->shard->env, &part->patience);
    if (part->shard == part->produce->home) {
        produce_part_home(&part->message);
        return;
    }
    part->message.deliver = produce_part_home;
    env_post(part->produce->home->env, &part->message);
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

/* The partition hears of its next leader before the loop does. */
static void produce_item_name_leader(struct produce_item *item, const struct partition *partition)
{
    if (item->answer->error_code == ERROR_NOT_LEADER_OR_FOLLOWER && partition != NULL && !partition->role.leader &&
        partition->role.leader_id >= 0) {
        item->answer->current_leader.leader_id = partition->role.leader_id;
        item->answer->current_leader.leader_epoch = partition->role.leader_epoch;
        item->moved = partition_led_lately(partition);
    }
}

/* The batch was not stored. If its producer will send it again and is new to the partition, the log must not take the
 * producer's next batch, which may be in flight, for the first: this one would be out of order for ever. */
static void produce_item_expect_retry(const struct produce_item *item)
{
    struct shard *shard = item->part->shard;
    const struct bytes batch = bytes_of(item->batch.data, item->batch.size);
    struct partition *partition = replica_set_find(&shard->replicas, item->topic_id, item->answer->index);
    struct batch_header header;

    if (!kafka_error_retriable(item->answer->error_code) || partition == NULL || shard->replicas.stopping ||
        batch_header_read(batch, &header) != STATUS_OK || !batch_has_producer(&header) || header.producer_epoch < 0 ||
        header.base_sequence < 0 || item->answer->error_code == ERROR_CORRUPT_MESSAGE) {
        return;
    }
    if (partition->state == PARTITION_ONLINE && !partition_log_stale(partition->log)) {
        partition_log_refuse(partition->log, batch); /* also on a follower: it may be the leader in a moment */
    } else if ((partition->state == PARTITION_ONLINE || partition->state == PARTITION_LOADING) &&
               header.base_sequence == 0) {
        /* The log is being opened, or is about to be, and cannot remember the producer. */
        producer_room_refuse(&shard->replicas.producers, (int64_t)(env_now_ns(shard->env) / NS_PER_MS));
    }
}

/* Ends an item that was not appended. */
static void produce_item_refuse(struct produce_item *item, int16_t error)
{
    item->answer->error_code = error;
    produce_item_expect_retry(item);
}

static void produce_item_done(struct append_wait *wait, enum status status)
{
    struct produce_item *item = CONTAINER_OF(wait, struct produce_item, wait);

    item->waiting = false;
    if (status != STATUS_OK) {
        /* Only a batch that no replica can have is relayed. Truncation here does not prove that: a follower that was
         * sent the batch may become leader before it truncates too, and the relayed batch would be a duplicate. */
        const bool gone = status == STATUS_NOT_LEADER && item->partition != NULL &&
                          item->answer->base_offset >= item->partition->lent_end;

        item->answer->error_code = shard_error_of(status);
        if (item->answer->error_code == ERROR_KAFKA_STORAGE_ERROR) {
            produce_item_expect_retry(item);
        }
        item->answer->base_offset = -1;
        produce_item_name_leader(item, item->partition);
        item->moved = item->moved && gone;
    }
    produce_item_drop_copy(item);
    produce_part_release(item->part);
}

static void produce_item_loaded(struct load_watch *load);

/* Nothing was appended: the producer may try again, here or elsewhere. Who waits behind it for the same partition goes
 * too: were a later batch of its producer stored first, the log would refuse this one for ever. */
static void produce_item_give_up(struct produce_item *item)
{
    struct list *loads = &item->partition->loads->watches;
    struct list *before = item->load.link.previous;

    while (before->next != loads) {
        struct load_watch *load = LIST_ENTRY(before->next, struct load_watch, link);
        struct produce_item *next = CONTAINER_OF(load, struct produce_item, load);

        if (load->loaded != produce_item_loaded) {
            before = before->next; /* no batch */
            continue;
        }
        list_remove(&load->link);
        next->parked = false;
        produce_item_refuse(next, ERROR_NOT_LEADER_OR_FOLLOWER);
        produce_item_name_leader(next, item->partition);
        produce_part_release(next->part);
    }
    partition_end_loads(item->partition);
}

static void produce_part_impatient(void *context)
{
    struct produce_part *part = context;

    part->pending++;
    part->impatient = true;
    for (struct produce_item *item = part->items; item != part->next; item = item->next) {
        if (item->parked) {
            produce_item_give_up(item);
        }
    }
    produce_part_release(part);
}

/* Returns what it has cost, roughly in microseconds. */
static uint32_t produce_item_lapse(struct produce_item *item)
{
    uint32_t cost = 1;

    if (item->parked) {
        item->part->impatient = true;
        produce_item_give_up(item);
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

static void produce_part_lapse(struct env_step *step)
{
    struct produce_part *part = CONTAINER_OF(step, struct produce_part, lapse);

    while (part->lapsing != NULL) {
        const uint32_t cost = produce_item_lapse(part->lapsing);

        part->lapsing = part->lapsing->next;
        if (env_step_spend(part->shard->env, step, cost)) {
            return;
        }
    }
    produce_part_release(part);
}

static void produce_part_timeout(void *context)
{
    struct produce_part *part = context;

    /* The step may also be queued after the last item, only to release the part. It runs once however often it is
     * queued, so it must not be counted in `pending` twice. */
    if (!list_empty(&part->lapse.link)) {
        part->lapsing = part->items; /* something was appended after its time */
        return;
    }
    part->pending++;
    part->lapsing = part->items;
    produce_part_lapse(&part->lapse);
}

static int16_t produce_verdict_error(enum append_verdict verdict)
{
    switch (verdict) {
    case APPEND_OK:
    case APPEND_DUPLICATE:
        return ERROR_NONE;
    case APPEND_OUT_OF_ORDER:
        return ERROR_OUT_OF_ORDER_SEQUENCE_NUMBER;
    case APPEND_EARLY:
        return ERROR_LEADER_NOT_AVAILABLE;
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
    const struct produce_request *body = item->part->produce->request->body;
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
    if (header->compression == COMPRESSION_ZSTD && item->part->produce->request->version < 7) {
        *text = "zstd requires Produce version 7 or later";
        return ERROR_UNSUPPORTED_COMPRESSION_TYPE;
    }
    if (header->transactional && body->transactional_id.size == 0) {
        *text = "transactional records require a transactional id";
        return ERROR_TRANSACTIONAL_ID_AUTHORIZATION_FAILED;
    }
    return ERROR_NONE;
}

static void produce_item_append(struct produce_item *item, struct partition *partition);

/* Limits how long what was appended is waited for. */
static void produce_part_limit(struct produce_part *part)
{
    if (part->produce->acks == -1 && !env_timer_active(&part->timer)) {
        env_timer_start(part->shard->env, &part->timer, (uint64_t)part->produce->timeout_ms * NS_PER_MS);
    }
}

static void produce_item_try_again(void *context)
{
    struct produce_item *item = context;
    struct partition *partition;

    item->answer->error_code = shard_partition(item->part->shard, item->topic_id, item->answer->index, &partition);
    if (item->answer->error_code == ERROR_NONE) {
        produce_item_append(item, partition);
    } else {
        produce_item_expect_retry(item);
        produce_item_name_leader(item, partition);
    }
    if (item->waiting) {
        produce_part_limit(item->part);
    }
    produce_part_release(item->part);
}

/* Where the leader has just changed a producer may still have sent one batch there when it sends the next one here. */
static bool produce_item_await_gap(struct produce_item *item, const struct partition *partition)
{
    struct env *env = item->part->shard->env;
    const uint64_t now_ns = env_now_ns(env);

    if (!partition_leads_newly(partition) || item->conversion != NULL ||
        (item->gap_since_ns > 0 && now_ns - item->gap_since_ns >= GAP_PATIENCE_NS)) {
        return false;
    }
    if (item->gap_since_ns == 0) {
        item->gap_since_ns = now_ns;
        env_timer_init(&item->gap, produce_item_try_again, item);
    }
    item->part->pending++;
    env_timer_start(env, &item->gap, GAP_STEP_NS);
    return true;
}

static void produce_item_append(struct produce_item *item, struct partition *partition)
{
    struct produce_part *part = item->part;
    struct produce_response_responses_partition_responses *answer = item->answer;
    const int16_t error = item->admitted ? transaction_verifier_check(partition, &item->visitor) : ERROR_NONE;
    struct append_result result;
    enum append_verdict verdict;

    if (error != ERROR_NONE) {
        produce_item_refuse(item, error);
        return;
    }
    if (part->produce->acks == -1 && partition_lacks_replicas(partition)) {
        produce_item_refuse(item, ERROR_NOT_ENOUGH_REPLICAS);
        answer->error_message = STRING("the partition has fewer in-sync replicas than min.insync.replicas");
        return;
    }
    list_init(&item->wait.link);
    item->wait.committed = part->produce->acks == -1;
    item->wait.lasting = true;
    item->wait.bulk = part->count > PRODUCE_ITEMS_PER_TURN;
    item->wait.done = produce_item_done;
    /* acks=0 waits for the write too: the batch is borrowed until then. */
    verdict = partition_append(partition, item->batch, &item->wait, &result);
    if (verdict == APPEND_OK) {
        struct topic_traffic *traffic = traffic_of(&part->shard->traffic, item->topic_id);

        traffic->bytes_in += item->batch.size;
        traffic->records_in += (uint64_t)(result.last_offset - result.base_offset + 1);
    }
    if (verdict == APPEND_OUT_OF_ORDER && produce_item_await_gap(item, partition)) {
        return;
    }
    answer->error_code = produce_verdict_error(verdict);
    answer->log_start_offset = partition_log_start_offset(partition->log);
    if (answer->error_code == ERROR_NONE) {
        answer->base_offset = result.base_offset;
        answer->log_append_time_ms = result.append_time_ms; /* of one that was sent again: when it came first */
        item->partition = partition;
        item->waiting = true;
        part->pending++;
    } else {
        produce_item_expect_retry(item);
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
        if (part->invalid_count < INVALID_RECORDS_MAX) {
            part->invalid_count += conversion->invalid.count;
            item->invalid = conversion->invalid;
            conversion->invalid.rows = NULL;
        }
    }
    memory_free(conversion->invalid.rows);
    if (answer->error_code == ERROR_NONE) {
        if (conversion->copy.data != NULL) {
            item->batch = (struct space){conversion->copy.data, conversion->copy.size};
        }
        produce_item_append(item, partition);
    } else {
        produce_item_expect_retry(item);
    }
    if (item->waiting) {
        produce_part_limit(part); /* the time may have run out before */
    } else {
        produce_item_drop_copy(item);
    }
    produce_part_release(part);
}

static void produce_item_convert(struct produce_item *item, const struct topic_config *config, int64_t now_ms,
                                 const struct batch_header *header, enum batch_error error)
{
    /* Not of the request's arena: that is the home loop's. */
    struct conversion *conversion = memory_alloc(sizeof(*conversion));

    *conversion = (struct conversion){
        .topic_id = item->topic_id,
        .partition = item->answer->index,
        .config = *config,
        .now_ms = now_ms,
        .header = *header,
        .batch = item->batch,
        .error = error,
        .owner = item,
        .done = produce_item_converted,
    };
    item->conversion = conversion;
    item->part->pending++;
    conversion_start(item->part->shard->conversions, conversion);
}

static void produce_item_start(struct produce_item *item);

static void produce_item_loaded(struct load_watch *load)
{
    struct produce_item *item = CONTAINER_OF(load, struct produce_item, load);

    item->parked = false;
    produce_item_start(item);
    produce_part_release(item->part);
}

/* A partition that is being opened, or is about to lead, is worth a moment: a client that is sent away comes back after
 * its back-off only. */
static bool produce_item_park(struct produce_item *item)
{
    struct produce_part *part = item->part;
    const struct replica_set *replicas = &part->shard->replicas;
    struct partition *partition = replica_set_find(replicas, item->topic_id, item->answer->index);
    uint64_t patience_ns = SHARD_LOAD_PATIENCE_NS;

    if (partition == NULL || replicas->stopping) {
        return false;
    }
    /* Where the fate of batches before it is open it waits, too: it must not be with the next leader before them. */
    if (!partition_is_awaited(partition) && !partition_awaits_successor(partition)) {
        if (!partition_may_lead_soon(partition)) {
            return false;
        }
        patience_ns = ELECTION_PATIENCE_NS;
    }
    item->load.loaded = produce_item_loaded;
    item->load.size = item->batch.size;
    list_init(&item->load.link);
    partition_watch_load(partition, &item->load);
    item->partition = partition;
    item->parked = true;
    part->pending++;
    if (!env_timer_active(&part->patience)) {
        env_timer_start(part->shard->env, &part->patience, patience_ns);
    }
    return true;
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
    } else if (error == ERROR_TRANSACTION_ABORTABLE && part->produce->request->version < ABORTABLE_VERSION) {
        produce_item_refuse(item, ERROR_INVALID_TXN_STATE);
    } else {
        produce_item_refuse(item, error);
    }
    if (item->waiting) {
        produce_part_limit(part);
    }
    produce_part_release(part);
}

/* The coordinator may have to be asked first. False: the batch can be appended now. */
static bool produce_item_enter(struct produce_item *item, const struct partition *partition,
                               const struct batch_header *header)
{
    struct produce_part *part = item->part;
    const struct produce_request *body = part->produce->request->body;

    if (!header->transactional) {
        return false;
    }
    if (!item->admitted) {
        item->visitor = (struct verification){.transactional_id = body->transactional_id,
                                              .producer_id = header->producer_id,
                                              .producer_epoch = header->producer_epoch,
                                              .joins = part->produce->request->version >= JOINING_VERSION,
                                              .passed = produce_item_passed};
        item->admitted =
            transaction_verifier_is_open(&part->shard->gate, partition, header->producer_id, header->producer_epoch);
    }
    if (item->admitted) {
        transaction_verifier_admit(partition, &item->visitor);
        return false;
    }
    part->pending++;
    transaction_verifier_enter(&part->shard->gate, partition, &item->visitor);
    return true;
}

static void produce_item_start(struct produce_item *item)
{
    struct shard *shard = item->part->shard;
    struct produce_response_responses_partition_responses *answer = item->answer;
    const int64_t now_ms = env_wall_ms(shard->env);
    const struct topic_config *config;
    struct batch_header header;
    struct partition *partition;
    const char *text = NULL;
    enum batch_error error = BATCH_ERROR_NONE;

    traffic_of(&shard->traffic, item->topic_id)->produces++;
    answer->error_code = shard_partition(shard, item->topic_id, answer->index, &partition);
    if (answer->error_code == ERROR_NONE) {
        answer->error_code = produce_judge(item, &partition->topic->config, now_ms, &header, &error, &text);
    }
    if (answer->error_code != ERROR_NONE) {
        answer->error_message = string_of(text);
        produce_item_expect_retry(item);
        produce_item_name_leader(item, partition);
        return;
    }
    config = &partition->topic->config;
    if (error != BATCH_ERROR_NONE) {
        produce_item_convert(item, config, now_ms, &header, error); /* a worker lists the invalid records */
        return;
    }
    if (produce_item_enter(item, partition, &header)) {
        return;
    }
    if (conversion_under_way(shard->conversions, item->topic_id, answer->index) ||
        !batch_convert_quickly(config, now_ms, &header, item->batch, &shard->conversions->lens, &error) ||
        batch_error_is_of_records(error)) {
        produce_item_convert(item, config, now_ms, &header, BATCH_ERROR_NONE);
        return;
    }
    if (error != BATCH_ERROR_NONE) {
        answer->error_code = batch_error_code(error);
        answer->error_message = string_of(batch_error_text(error));
        return;
    }
    produce_item_append(item, partition);
}

static void produce_part_go_on(struct env_step *step)
{
    struct produce_part *part = CONTAINER_OF(step, struct produce_part, step);

    do {
        if (part->impatient) {
            /* It may follow one of its partition that was given up. */
            produce_item_refuse(part->next, ERROR_NOT_LEADER_OR_FOLLOWER);
        } else if (!produce_item_park(part->next)) {
            produce_item_start(part->next);
        }
        part->next = part->next->next;
    } while (part->next != NULL && !part->next->later);
    if (part->next != NULL) {
        env_step_later(part->shard->env, &part->step);
        return;
    }
    if (part->pending > 1) {
        produce_part_limit(part);
    }
    produce_part_release(part);
}

static void produce_part_start(struct env_message *message)
{
    struct produce_part *part = CONTAINER_OF(message, struct produce_part, message);

    part->pending = 1;
    part->next = part->items;
    part->step.run = produce_part_go_on;
    list_init(&part->step.link);
    part->lapse.run = produce_part_lapse;
    list_init(&part->lapse.link);
    env_timer_init(&part->timer, produce_part_timeout, part);
    env_timer_init(&part->patience, produce_part_impatient, part);
    produce_part_go_on(&part->step);
}

/* Behind the others of its loop, and in a later turn than they if that one has enough to do. */
static void produce_part_add(struct produce_part *part, struct produce_item *item)
{
    item->part = part;
    if (part->items == NULL) {
        part->items = item;
    } else {
        part->last->next = item;
        item->later = part->turn_count == PRODUCE_ITEMS_PER_TURN ||
                      part->turn_size + item->batch.size > PRODUCE_BYTES_PER_TURN;
    }
    if (item->later) {
        part->turn_count = 0;
        part->turn_size = 0;
    }
    part->last = item;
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
    struct shard *home = produce->home;
    const struct topic_image *found;
    struct partition_image row;
    struct produce_item *item;
    uint32_t owner;

    answer->index = data->index;
    answer->base_offset = -1;
    if (produce->acks != 0 && produce->acks != 1 && produce->acks != -1) {
        answer->error_code = ERROR_INVALID_REQUIRED_ACKS;
        return;
    }
    answer->error_code = shard_resolve(home, image, produce->request->version >= 13 ? STRING_NULL : topic->name,
                                       topic->topic_id, data->index, &found, &row);
    if (answer->error_code == ERROR_NOT_LEADER_OR_FOLLOWER && replica_selector_is_local(home, &row)) {
        answer->error_code = ERROR_NONE; /* the replica hears of its election first */
    }
    if (answer->error_code == ERROR_NONE && topic_name_internal(topic_image_name(found)) &&
        !(string_is(produce->request->client_id, ADMIN_CLIENT) && rpc_request_is_from_member(produce->request))) {
        answer->error_code = ERROR_INVALID_TOPIC_EXCEPTION;
    }
    if (answer->error_code != ERROR_NONE) {
        return;
    }
    if (data->records.data == NULL || data->records.size == 0) {
        answer->error_code = ERROR_INVALID_RECORD;
        answer->error_message = STRING("a produce request must contain exactly one batch per partition");
        return;
    }
    item = arena_need(&produce->request->arena, 1, sizeof(*item));
    owner = shard_of(home, topic_image_id(found), data->index);
    item->topic_id = topic_image_id(found);
    /* The bytes lie in our receive block: offsets are patched where they are. */
    item->batch = (struct space){(uint8_t *)(uintptr_t)data->records.data, data->records.size};
    item->answer = answer;
    /* The bytes are in this core's caches, not in the owner's. What is too much for this turn is left to the owner, who
     * also knows which batch is too large to be looked at. */
    if (shard_at(home, owner) != home && produce->checked_size + item->batch.size <= PRODUCE_BYTES_PER_TURN) {
        produce->checked_size += item->batch.size;
        item->crc_checked = batch_crc_matches(bytes_of(item->batch.data, item->batch.size));
    }
    produce_part_add(&produce->parts[owner], item);
    produce->later |= item->later;
}

static void produce_dispatch(struct rpc_request *request)
{
    struct produce *produce = request->aside;
    const uint32_t count = produce->home->count;

    if (produce->later) {
        /* Else a batch that its producer sends next could be stored before one of these. */
        rpc_request_hold_back(request);
    }
    produce->pending = 1;
    for (uint32_t i = 0; i < count; i++) {
        struct produce_part *part = &produce->parts[i];

        if (part->items == NULL) {
            continue;
        }
        part->produce = produce;
        part->shard = shard_at(produce->home, i);
        produce->pending++;
        if (part->shard == produce->home) {
            produce_part_start(&part->message);
        } else {
            part->message.deliver = produce_part_start;
            env_post(part->shard->env, &part->message);
        }
    }
    produce->pending--;
    if (produce->pending == 0) {
        produce_finish(produce);
    }
}

static void produce_plan(struct rpc_request *request, const struct image *image)
{
    const struct produce_request *body = request->body;
    struct produce_response *response = request->response;
    struct shard *home = shard_of_request(request);
    struct produce *produce = arena_need(&request->arena, 1, sizeof(*produce));

    *produce = (struct produce){.request = request, .home = home, .acks = body->acks, .timeout_ms = body->timeout_ms};
    if (produce->timeout_ms < 0) {
        produce->timeout_ms = 0;
    }
    produce->parts = arena_need(&request->arena, home->count, sizeof(*produce->parts));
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
    request->aside = produce;
    rpc_request_run_on(request, request->env, produce_dispatch);
}

void handle_produce(struct rpc_request *request)
{
    rpc_request_look(request, shard_of_request(request)->image, request->named, produce_plan);
}

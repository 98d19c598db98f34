/* See queue_clients.h. The consumer keeps a share session with each leader. It accepts most records; it also releases,
 * rejects, renews and forgets them, stalls for longer than its locks last, closes sessions, and may die. It
 * accepts a slow job after its lock has expired. */
#include "tests/sim/queues/queue_clients.h"

#include "common/wire/error.h"
#include "tests/sim/checkers/excuses.h"
#include "tests/sim/queues/queue_meetings.h"
#include "tests/sim/situations.h"
#include "wire/share_acknowledge.h"
#include "wire/share_fetch.h"
#include "wire/share_group_heartbeat.h"

#include <inttypes.h>
#include <stdio.h>

#define PACE_MOST_NS (120 * NS_PER_MS)
#define WAIT_MOST_MS 400
#define FOCUS_WAIT_MS (AGENT_TIMEOUT_MS - 500)
#define SHARE_VERSION_MAX 2
#define RENEW_VERSION 2
#define RECORD_LIMIT_VERSION 2
#define RECORD_LIMIT_MODE 1
/* A slow job takes so much of a lock. */
#define SLOW_LEAST_PERCENT 105
#define SLOW_MOST_PERCENT 150
#define FINAL_EPOCH (-1)
#define RECORDS_BYTES_MAX (1U << 20)

SITUATIONS("queue: session closed", "queue: consumer dies", "error: INVALID_RECORD_STATE",
           "error: SHARE_SESSION_NOT_FOUND");

/* The acknowledgements of one request. */
struct acks {
    struct share_acknowledgement_batch batches[QUEUE_HOLDS_MAX];
    int8_t types[QUEUE_HOLDS_MAX];
    int32_t firsts[QUEUE_PARTITIONS_MAX]; /* each partition's batches */
    int32_t counts[QUEUE_PARTITIONS_MAX];
    int32_t count;
    bool renews;
};

/* What ShareFetch and ShareAcknowledge both answer. */
struct outcome {
    int16_t error;
    int16_t ack_errors[QUEUE_PARTITIONS_MAX];
};

static struct sim_world *world_of(const struct queue_consumer *consumer)
{
    return consumer->queue->scene->world;
}

static struct queue_session *session_of(struct queue_consumer *consumer, int32_t node)
{
    return &consumer->sessions[node - CLUSTER_NODE_ID_FIRST];
}

/* As a new member, without sessions or records. */
static void consumer_begin(void *context)
{
    struct queue_consumer *consumer = context;

    snprintf(consumer->member, sizeof(consumer->member), "member-%u", ++consumer->queue->session_count);
    consumer->era = consumer->group->era;
    consumer->member_epoch = 0;
    consumer->heartbeat_ns = 0;
    consumer->assigned = 0;
    consumer->hold_count = 0;
    consumer->opening_lost = false;
    memset(consumer->sessions, 0, sizeof(consumer->sessions));
}

/* --- membership --- */

static void heartbeat_done(void *context, const void *body)
{
    struct queue_consumer *consumer = context;
    const struct share_group_heartbeat_response *response = body;
    const int16_t error = (int16_t)(response != NULL ? response->error_code : CALLER_NO_RESPONSE);

    if (caller_retries(&consumer->caller, error) || response == NULL) {
        return;
    }
    consumer->member_epoch = error == ERROR_NONE && response->member_epoch > 0 ? response->member_epoch : 0;
    if (error != ERROR_NONE || response->assignment != NULL) {
        consumer->assigned = 0;
    }
    for (int32_t i = 0; response->assignment != NULL && i < response->assignment->topic_partitions_count; i++) {
        for (int32_t k = 0; k < response->assignment->topic_partitions[i].partitions_count; k++) {
            consumer->assigned |= 1U << response->assignment->topic_partitions[i].partitions[k];
        }
    }
}

static bool heartbeat_send(struct queue_consumer *consumer, int32_t epoch)
{
    struct string topic = STRING(QUEUE_TOPIC);
    const struct share_group_heartbeat_request request = {.group_id = string_of(consumer->group->name),
                                                          .member_id = string_of(consumer->member),
                                                          .member_epoch = epoch,
                                                          .subscribed_topic_names = &topic,
                                                          .subscribed_topic_names_count = epoch == 0 ? 1 : -1};
    struct rpc_client *rpc = caller_coordinator(&consumer->caller);
    const uint64_t pause_ns = QUEUE_HEARTBEAT_MS * NS_PER_MS;

    consumer->heartbeat_ns = sim_now_ns(world_of(consumer)) + (rpc != NULL ? pause_ns : pause_ns / 4);
    if (rpc != NULL) {
        caller_send(&consumer->caller, rpc, API_SHARE_GROUP_HEARTBEAT, 1, &request, heartbeat_done);
    }
    return rpc != NULL;
}

/* --- holds --- */

static void hold_add(struct queue_consumer *consumer, const struct queue_hold *hold)
{
    struct queue_hold *holds = consumer->holds;
    int at = 0;

    while (at < consumer->hold_count && (holds[at].partition != hold->partition ? holds[at].partition < hold->partition
                                                                               : holds[at].offset < hold->offset)) {
        at++;
    }
    if (at == consumer->hold_count || holds[at].partition != hold->partition || holds[at].offset != hold->offset) {
        if (consumer->hold_count == QUEUE_HOLDS_MAX) {
            return;
        }
        memmove(&holds[at + 1], &holds[at], (size_t)(consumer->hold_count++ - at) * sizeof(*holds));
    }
    holds[at] = *hold;
}

/* With pacing, the delivery after an expired lock may have the count 1 again. */
static bool hold_is_first(const struct queue_consumer *consumer, const struct queue_hold *hold)
{
    return hold->delivery.count == 1 &&
           hold->delivery.received_ns == consumer->group->fates[hold->number].first_received_ns;
}

/* Decides how long the job takes. A consumer does not poll during a slow one, and the slow jobs of a fetch overlap. */
static void hold_begin_job(struct queue_consumer *consumer, struct queue_hold *hold)
{
    const struct queue_record *record = &consumer->queue->records[hold->number];
    const struct caller *caller = &consumer->caller;
    const uint64_t lock_ns = (uint64_t)consumer->group->lock_ms * NS_PER_MS;

    hold->slow = consumer->queue->calm ? record->slow && consumer->group->paced
                                       : record->habit == QUEUE_NO_ACK && caller_chance(caller, 40);
    if (hold->slow) {
        const uint64_t end_ns = hold->delivery.received_ns +
                                lock_ns * (uint64_t)caller_draw(caller, SLOW_LEAST_PERCENT, SLOW_MOST_PERCENT) / 100;

        consumer->stalled_ns = end_ns > consumer->stalled_ns ? end_ns : consumer->stalled_ns;
    } else if (caller_chance(caller, 40)) {
        hold->busy_ns = hold->delivery.received_ns + lock_ns * 3 / 2;
    }
}

/* QUEUE_NO_ACK: it works on. */
static enum queue_ack hold_decide(const struct queue_consumer *consumer, const struct queue_hold *hold, bool may_renew)
{
    const int32_t choice = caller_draw(&consumer->caller, 0, 99);
    enum queue_ack habit;

    if (hold->number < 0) {
        return QUEUE_GAP;
    }
    if (hold->slow) {
        return QUEUE_ACCEPT;
    }
    habit = consumer->queue->records[hold->number].habit;
    if (consumer->queue->calm) {
        return consumer->focus >= 0 && habit != QUEUE_NO_ACK && hold_is_first(consumer, hold) ? habit : QUEUE_ACCEPT;
    }
    if (choice < 20 || sim_now_ns(world_of(consumer)) < hold->busy_ns) {
        return may_renew ? QUEUE_RENEW : QUEUE_NO_ACK;
    }
    return habit != QUEUE_NO_ACK ? habit : choice < 32 ? QUEUE_RELEASE : QUEUE_ACCEPT;
}

static void acks_add(struct acks *acks, int at, const struct queue_hold *hold)
{
    struct share_acknowledgement_batch *last =
        acks->counts[hold->partition] > 0 ? &acks->batches[acks->count - 1] : NULL;

    acks->types[at] = (int8_t)hold->type;
    acks->renews |= hold->type == QUEUE_RENEW;
    if (last != NULL && last->last_offset + 1 == hold->offset) {
        /* A batch has one type for all of its offsets, or one for each. */
        const bool uniform = last->acknowledge_types_count == 1 && last->acknowledge_types[0] == acks->types[at];

        last->last_offset++;
        last->acknowledge_types_count = uniform ? 1 : (int32_t)(last->last_offset - last->first_offset + 1);
        return;
    }
    if (acks->counts[hold->partition]++ == 0) {
        acks->firsts[hold->partition] = acks->count;
    }
    acks->batches[acks->count++] = (struct share_acknowledgement_batch){.first_offset = hold->offset,
                                                                        .last_offset = hold->offset,
                                                                        .acknowledge_types = &acks->types[at],
                                                                        .acknowledge_types_count = 1};
}

static void acks_collect(struct queue_consumer *consumer, struct acks *acks, bool may_renew)
{
    for (int i = 0; i < consumer->hold_count; i++) {
        struct queue_hold *hold = &consumer->holds[i];

        hold->type = hold->delivery.session == consumer->request.session ? hold_decide(consumer, hold, may_renew)
                                                                         : QUEUE_NO_ACK;
        if (hold->type == QUEUE_NO_ACK) {
            continue;
        }
        acks_add(acks, i, hold);
        if (hold->number >= 0) {
            queue_ack_sent(consumer->group, &hold->delivery, hold->number, hold->type);
        }
        sim_say(world_of(consumer), "acknowledges %d/%" PRId64 " with type %d", hold->partition, hold->offset,
                (int)hold->type);
    }
}

/* Applies the results of the acknowledgements, and drops the holds that have ended with them or with their session. */
static void outcome_take(struct queue_consumer *consumer, const struct outcome *outcome)
{
    struct queue_session *session = session_of(consumer, consumer->request.node);
    const bool lasts = outcome->error == ERROR_NONE && session->epoch != FINAL_EPOCH;
    int kept = 0;

    /* The final epoch also fits a session that has replaced this one: see note_opening. */
    if (outcome->error == ERROR_NONE && session->epoch != 0 && consumer->request.era == consumer->group->era &&
        !(consumer->opening_lost && session->epoch == FINAL_EPOCH)) {
        queue_session_lasted(consumer->queue, &consumer->request);
    }
    for (int i = 0; i < consumer->hold_count; i++) {
        struct queue_hold *hold = &consumer->holds[i];
        const bool answered =
            hold->type != QUEUE_NO_ACK && outcome->error == ERROR_NONE && outcome->ack_errors[hold->partition] == 0;

        if (answered && hold->number >= 0) {
            queue_ack_answered(consumer->queue, consumer->group, &consumer->request, &hold->delivery, hold->number,
                               hold->type);
            nemesis_promised(consumer->queue->scene->nemesis);
        } else if (hold->type == QUEUE_ACCEPT && outcome->error == ERROR_NONE &&
                   outcome->ack_errors[hold->partition] == ERROR_INVALID_RECORD_STATE) {
            queue_accept_refused(consumer->queue, consumer->group, &consumer->request, &hold->delivery, hold->number);
        }
        if (hold->delivery.session != session->id ||
            (lasts && (hold->type == QUEUE_NO_ACK || (answered && hold->type == QUEUE_RENEW)))) {
            consumer->holds[kept++] = *hold;
        }
    }
    consumer->hold_count = kept;
    session->epoch++;
    if (!lasts) {
        *session = (struct queue_session){0};
    }
}

/* Returns whether the request has succeeded for the partition; -1 stands for all of them. */
static bool error_take(struct queue_consumer *consumer, int32_t partition, int16_t error)
{
    if (error == ERROR_NONE) {
        return true;
    }
    if (error == ERROR_INVALID_REQUEST) {
        sim_fail(world_of(consumer), "a valid share request is refused as invalid");
    }
    ledger_error(consumer->caller.agent.ledger, error);
    sim_say(world_of(consumer), "node %d, partition %d: %s", consumer->request.node, partition,
            error == CALLER_NO_RESPONSE ? "no response" : kafka_error_name(error));
    for (int32_t i = 0; i < QUEUE_PARTITIONS_MAX && error != ERROR_INVALID_RECORD_STATE; i++) {
        consumer->leaders[i] = partition < 0 || partition == i ? 0 : consumer->leaders[i];
    }
    return false;
}

/* --- ShareAcknowledge --- */

static void acknowledge_done(void *context, const void *body)
{
    struct queue_consumer *consumer = context;
    const struct share_acknowledge_response *response = body;
    struct outcome outcome = {.error = (int16_t)(response != NULL ? response->error_code : CALLER_NO_RESPONSE),
                              .ack_errors = {CALLER_NO_RESPONSE, CALLER_NO_RESPONSE, CALLER_NO_RESPONSE}};

    (void)error_take(consumer, -1, outcome.error);
    /* A late fetch has taken the session over, and may have used up an attempt. */
    for (int32_t i = 0; i < QUEUE_PARTITIONS_MAX && outcome.error == ERROR_INVALID_SHARE_SESSION_EPOCH; i++) {
        consumer->group->unseen[i]++;
    }
    for (int32_t i = 0; response != NULL && i < response->responses_count; i++) {
        for (int32_t k = 0; k < response->responses[i].partitions_count; k++) {
            const struct share_acknowledge_response_responses_partitions *row = &response->responses[i].partitions[k];

            outcome.ack_errors[row->partition_index] = row->error_code;
            (void)error_take(consumer, row->partition_index, row->error_code);
        }
    }
    outcome_take(consumer, &outcome);
}

static void acknowledge_send(struct queue_consumer *consumer, struct rpc_client *rpc, struct acks *acks,
                             int16_t version)
{
    struct share_acknowledge_request_topics_partitions rows[QUEUE_PARTITIONS_MAX];
    struct share_acknowledge_request_topics topic = {.topic_id = consumer->queue->topic_id, .partitions = rows};
    const struct share_acknowledge_request request = {
        .group_id = string_of(consumer->group->name),
        .member_id = string_of(consumer->member),
        .share_session_epoch = session_of(consumer, consumer->request.node)->epoch,
        .is_renew_ack = acks->renews,
        .topics = &topic,
        .topics_count = acks->count > 0 ? 1 : 0};

    for (int32_t i = 0; i < QUEUE_PARTITIONS_MAX; i++) {
        if (acks->counts[i] > 0) {
            rows[topic.partitions_count++] = (struct share_acknowledge_request_topics_partitions){
                .partition_index = i,
                .acknowledgement_batches = &acks->batches[acks->firsts[i]],
                .acknowledgement_batches_count = acks->counts[i]};
        }
    }
    caller_send(&consumer->caller, rpc, API_SHARE_ACKNOWLEDGE, version, &request, acknowledge_done);
}

/* --- ShareFetch --- */

/* Like Kafka's clients, it drops the records outside the acquired ranges. */
static void record_take(struct queue_consumer *consumer, const struct share_fetch_response_responses_partitions *row,
                        const struct record *record)
{
    struct queue *queue = consumer->queue;
    struct queue_hold hold = {.partition = row->partition_index, .offset = record->offset};

    for (int32_t i = 0; i < row->acquired_records_count; i++) {
        const struct share_fetch_response_responses_partitions_acquired_records *range = &row->acquired_records[i];

        if (record->offset >= range->first_offset && record->offset <= range->last_offset &&
            (hold.number = queue_identify(queue, hold.partition, record)) >= 0) {
            hold.delivery =
                queue_delivered(queue, consumer->group, &consumer->request, hold.number, range->delivery_count);
            hold_begin_job(consumer, &hold);
            hold_add(consumer, &hold);
        }
    }
}

/* False: the batch is damaged. */
static bool batch_take(struct queue_consumer *consumer, const struct share_fetch_response_responses_partitions *row,
                       struct bytes batch)
{
    struct record_iterator iterator;
    struct batch_header header;
    struct buffer scratch;
    struct bytes records;
    struct record record;
    bool whole;

    buffer_init(&scratch);
    whole = batch_header_read(batch, &header) == STATUS_OK && batch_crc_matches(batch) &&
            batch_records(batch, &header, NULL, RECORDS_BYTES_MAX, &scratch, &records) == STATUS_OK;
    if (whole && !header.control) {
        record_iterator_init(&iterator, &header, records);
        while (record_next(&iterator, &record) == STATUS_OK) {
            record_take(consumer, row, &record);
        }
    }
    /* librdkafka does not acknowledge a response without records, so a marker must never take a lock. */
    for (int32_t i = 0; whole && header.control && !consumer->queue->scene->ledger.rot &&
                        i < row->acquired_records_count; i++) {
        if (header.base_offset >= row->acquired_records[i].first_offset &&
            header.base_offset <= row->acquired_records[i].last_offset) {
            sim_fail(world_of(consumer), "a ShareFetch acquires the transaction marker at offset %" PRId64,
                     header.base_offset);
        }
    }
    buffer_deinit(&scratch);
    return whole;
}

static void partition_take(struct queue_consumer *consumer, const struct share_fetch_response_responses_partitions *row)
{
    struct bytes rest = bytes_of(row->records.data, row->records.size);
    struct bytes batch;
    bool whole = true;
    int64_t end = 0;

    for (int32_t i = 0; i < row->acquired_records_count; i++) {
        const struct share_fetch_response_responses_partitions_acquired_records *range = &row->acquired_records[i];
        /* An acquired offset is acknowledged as a gap, unless a record turns up for it. */
        struct queue_hold gap = {.partition = row->partition_index, .number = -1};

        sim_say(world_of(consumer), "acquires %d/%" PRId64 "-%" PRId64 " from node %d, attempt %d",
                row->partition_index, range->first_offset, range->last_offset, consumer->request.node,
                range->delivery_count);
        if (range->first_offset < end || range->last_offset < range->first_offset) {
            sim_fail(world_of(consumer), "the acquired ranges of a response do not ascend");
        }
        end = range->last_offset + 1;
        gap.delivery = (struct queue_delivery){.session = consumer->request.session, .node = consumer->request.node};
        for (gap.offset = range->first_offset; gap.offset < end && gap.offset - range->first_offset < QUEUE_HOLDS_MAX;
             gap.offset++) {
            hold_add(consumer, &gap);
        }
    }
    while (whole && rest.size > 0) {
        whole = batch_next(&rest, &batch) == STATUS_OK && batch_take(consumer, row, batch);
    }
    if (!whole && !consumer->queue->scene->ledger.rot) {
        sim_fail(world_of(consumer), "a ShareFetch response has a damaged batch");
    }
}

/* Now and then it forgets what it holds, and the locks expire. */
static void consumer_forget(struct queue_consumer *consumer)
{
    const struct queue *queue = consumer->queue;
    const struct queue_hold *last = consumer->hold_count > 0 ? &consumer->holds[consumer->hold_count - 1] : NULL;

    if (last != NULL && last->number >= 0 &&
        (queue->calm ? queue->records[last->number].habit == QUEUE_RENEW && hold_is_first(consumer, last)
                     : caller_chance(&consumer->caller, 20))) {
        consumer->hold_count--;
    }
}

/* A lost request to open a session may still arrive. It then replaces the member's next session and releases the
 * records of that one's first fetch, and the epochs do not reveal it. So those records prove no second owner. */
static void note_opening(struct queue_consumer *consumer, bool answered)
{
    if (session_of(consumer, consumer->request.node)->epoch != 0) {
        return;
    }
    for (int32_t i = 0; i < QUEUE_PARTITIONS_MAX && consumer->opening_lost; i++) {
        consumer->request.reigns[i] = -1;
    }
    consumer->opening_lost = consumer->opening_lost || !answered;
}

/* Q9. */
static void check_fetch_size(const struct queue_consumer *consumer,
                             const struct share_fetch_response_responses_partitions *const rows[QUEUE_PARTITIONS_MAX])
{
    int64_t count = 0;

    for (int32_t i = 0; i < QUEUE_PARTITIONS_MAX; i++) {
        for (int32_t k = 0; rows[i] != NULL && k < rows[i]->acquired_records_count; k++) {
            count += rows[i]->acquired_records[k].last_offset - rows[i]->acquired_records[k].first_offset + 1;
        }
    }
    if (count > consumer->records_max) {
        sim_fail(world_of(consumer), "group %s: a fetch for %d records has acquired %" PRId64, consumer->group->name,
                 consumer->records_max, count);
    }
}

/* If a partition's batches were damaged in flight, the consumer drops them, and their locks expire. */
static bool was_damaged_in_flight(const struct queue_consumer *consumer,
                                  const struct share_fetch_response_responses_partitions *row)
{
    const struct received_records received = {
        .topic_id = consumer->queue->topic_id,
        .partition = row->partition_index,
        .offset = row->acquired_records_count > 0 ? row->acquired_records[0].first_offset : -1,
        .sent_ns = consumer->request.sent_ns,
        .batches = bytes_of(row->records.data, row->records.size)};

    return ledger_excuses(&consumer->queue->scene->ledger, &received);
}

static void fetch_done(void *context, const void *body)
{
    struct queue_consumer *consumer = context;
    const struct share_fetch_response *response = body;
    struct outcome outcome = {.error = (int16_t)(response != NULL ? response->error_code : CALLER_NO_RESPONSE),
                              .ack_errors = {CALLER_NO_RESPONSE, CALLER_NO_RESPONSE, CALLER_NO_RESPONSE}};
    const struct share_fetch_response_responses_partitions *rows[QUEUE_PARTITIONS_MAX] = {NULL};
    const bool served = error_take(consumer, -1, outcome.error);
    /* A node leaves records out whose locks have expired while the response waited for another partition. */
    const bool complete =
        consumer->request.era == consumer->group->era &&
        sim_now_ns(world_of(consumer)) < queue_lock_end_ns(consumer->group, consumer->request.sent_ns);

    for (int32_t i = 0; response != NULL && i < response->responses_count; i++) {
        for (int32_t k = 0; k < response->responses[i].partitions_count; k++) {
            const struct share_fetch_response_responses_partitions *row = &response->responses[i].partitions[k];

            rows[row->partition_index] = row;
            outcome.ack_errors[row->partition_index] = row->acknowledge_error_code;
            (void)error_take(consumer, row->partition_index, row->acknowledge_error_code);
        }
    }
    check_fetch_size(consumer, rows);
    note_opening(consumer, response != NULL);
    outcome_take(consumer, &outcome);
    for (int32_t i = 0; i < QUEUE_PARTITIONS_MAX; i++) {
        const bool seen = served && (rows[i] == NULL || (error_take(consumer, i, rows[i]->error_code) &&
                                                         !was_damaged_in_flight(consumer, rows[i])));

        consumer->group->fetching[i] -= consumer->fetched >> i & 1;
        consumer->group->unseen[i] += seen && complete ? 0 : 1;
        if (seen && rows[i] != NULL && response->throttle_time_ms > 0) {
            queue_feature_acts(consumer->queue, i, QUEUE_QUOTAS);
        }
        if (seen && rows[i] != NULL) {
            partition_take(consumer, rows[i]);
        }
    }
    consumer_forget(consumer);
}

static void fetch_draw_limits(const struct queue_consumer *consumer, struct share_fetch_request *request)
{
    const struct caller *caller = &consumer->caller;

    request->max_wait_ms = consumer->focus >= 0 ? FOCUS_WAIT_MS : caller_draw(caller, 0, WAIT_MOST_MS);
    request->min_bytes = 1;
    request->max_bytes = caller_chance(caller, 4) ? caller_draw(caller, 1, 600) : INT32_MAX;
    request->max_records = caller_draw(caller, 1, caller_chance(caller, 3) ? 4 : 100);
    request->batch_size = caller_draw(caller, 1, request->max_records);
    request->share_acquire_mode = (int8_t)caller_draw(caller, 0, 1);
}

static void fetch_send(struct queue_consumer *consumer, struct rpc_client *rpc, struct acks *acks, unsigned wanted,
                       int16_t version)
{
    struct queue_session *session = session_of(consumer, consumer->request.node);
    struct share_fetch_request_topics_partitions rows[QUEUE_PARTITIONS_MAX];
    struct share_fetch_request_topics topic = {.topic_id = consumer->queue->topic_id, .partitions = rows};
    int32_t dropped[QUEUE_PARTITIONS_MAX];
    struct share_fetch_request_forgotten_topics_data forgotten = {.topic_id = topic.topic_id, .partitions = dropped};
    struct share_fetch_request request = {.group_id = string_of(consumer->group->name),
                                          .member_id = string_of(consumer->member),
                                          .share_session_epoch = session->epoch,
                                          .is_renew_ack = acks->renews,
                                          .topics = &topic,
                                          .forgotten_topics_data = &forgotten};

    if (!acks->renews) {
        fetch_draw_limits(consumer, &request);
    }
    for (int32_t i = 0; i < QUEUE_PARTITIONS_MAX; i++) {
        wanted |= acks->counts[i] > 0 ? 1U << i : 0;
        if (acks->counts[i] > 0 || ((wanted & ~session->partitions) >> i & 1) != 0) {
            rows[topic.partitions_count++] = (struct share_fetch_request_topics_partitions){
                .partition_index = i,
                .acknowledgement_batches = &acks->batches[acks->firsts[i]],
                .acknowledgement_batches_count = acks->counts[i]};
        } else if (((session->partitions & ~wanted) >> i & 1) != 0) {
            dropped[forgotten.partitions_count++] = i;
        }
        consumer->group->fetching[i] += wanted >> i & 1;
    }
    request.topics_count = topic.partitions_count > 0 ? 1 : 0;
    request.forgotten_topics_data_count = forgotten.partitions_count > 0 ? 1 : 0;
    session->partitions = wanted;
    consumer->fetched = wanted;
    consumer->records_max =
        consumer->group->paced || (version >= RECORD_LIMIT_VERSION && request.share_acquire_mode == RECORD_LIMIT_MODE)
            ? request.max_records
            : INT32_MAX;
    caller_send(&consumer->caller, rpc, API_SHARE_FETCH, version, &request, fetch_done);
}

/* --- what to do next --- */

/* Sends one request in the session with `node`, whose partitions the consumer believes to be `wanted`. */
static void consumer_visit(struct queue_consumer *consumer, int32_t node, unsigned wanted)
{
    struct caller *caller = &consumer->caller;
    struct queue *queue = consumer->queue;
    struct queue_session *session = session_of(consumer, node);
    struct rpc_client *rpc = agent_reach(&caller->agent, string_of(queue_host(queue, node)), CLUSTER_NODE_PORT);
    const int16_t version = (int16_t)caller_draw(caller, 1, SHARE_VERSION_MAX);
    const bool closes = session->id != 0 && !queue->calm && caller_chance(caller, 40);
    struct acks acks = {.count = 0};

    if (rpc == NULL) {
        consumer->leaders[caller_draw(caller, 0, queue->partition_count - 1)] = 0;
        return;
    }
    session->id = session->id != 0 ? session->id : ++queue->session_count;
    consumer->request = queue_request_begin(queue, consumer->group, node, session->id);
    acks_collect(consumer, &acks, version >= RENEW_VERSION && !closes && caller_chance(caller, 3));
    if (closes) {
        sim_reached(world_of(consumer), "queue: session closed");
        queue_session_closes(consumer->group, session->id);
        session->epoch = FINAL_EPOCH;
    }
    if (closes || (acks.count > 0 && (wanted == 0 || consumer->focus >= 0 || caller_chance(caller, 2)))) {
        acknowledge_send(consumer, rpc, &acks, version);
    } else if (wanted != 0) {
        fetch_send(consumer, rpc, &acks, wanted, version);
    }
}

static void consumer_work(struct queue_consumer *consumer)
{
    struct caller *caller = &consumer->caller;
    const unsigned own = consumer->focus >= 0 ? 1U << consumer->focus : consumer->assigned;
    const int32_t first = caller_draw(caller, 0, QUEUE_PARTITIONS_MAX - 1);
    unsigned wanted = 0;
    int32_t node = 0;

    for (int32_t i = 0; i < QUEUE_PARTITIONS_MAX; i++) {
        const int32_t partition = (first + i) % QUEUE_PARTITIONS_MAX;

        if ((own >> partition & 1) != 0 && consumer->leaders[partition] <= 0) {
            consumer->leaders[partition] = queue_leader(consumer->queue, partition);
        }
        node = node <= 0 && (own >> partition & 1) != 0 ? consumer->leaders[partition] : node;
    }
    if (consumer->hold_count > 0 && (consumer->queue->calm || !caller_chance(caller, 4))) {
        node = consumer->holds[caller_draw(caller, 0, consumer->hold_count - 1)].delivery.node;
    }
    for (int32_t i = 0; i < QUEUE_PARTITIONS_MAX; i++) {
        wanted |= consumer->leaders[i] == node ? own & 1U << i : 0;
    }
    if (node > 0) {
        consumer_visit(consumer, node, wanted);
    }
}

static void consumer_act(void *context)
{
    struct queue_consumer *consumer = context;
    struct caller *caller = &consumer->caller;
    const uint64_t now_ns = sim_now_ns(world_of(consumer));
    const bool storm = !consumer->queue->calm;

    if (consumer->group->resetting || consumer->queue->retired) {
        if (consumer->member_epoch != 0 && heartbeat_send(consumer, -1)) {
            consumer->member_epoch = 0;
        }
        return;
    }
    if (consumer->era != consumer->group->era) {
        consumer_begin(consumer);
    }
    if (storm && consumer->mortal && consumer->hold_count > 0 && caller_chance(caller, 100)) {
        sim_reached(world_of(consumer), "queue: consumer dies");
        caller_die(caller);
    }
    if (storm && consumer->hold_count > 0 && now_ns >= consumer->stalled_ns && caller_chance(caller, 40)) {
        consumer->stalled_ns = now_ns + (uint64_t)caller_draw(caller, 1, 2 * consumer->group->lock_ms) * NS_PER_MS;
    }
    if (now_ns >= consumer->heartbeat_ns && consumer->focus < 0) {
        (void)heartbeat_send(consumer, consumer->member_epoch);
    } else if (now_ns >= consumer->stalled_ns) {
        consumer_work(consumer);
    }
}

void queue_consumer_add(struct queue_consumer *consumer, struct queue *queue, struct queue_group *group,
                        unsigned number)
{
    const struct caller_options options = {.scene = queue->scene,
                                           .pace_most_ns = PACE_MOST_NS,
                                           .client_id = QUEUE_CLIENT_ID,
                                           .begin = consumer_begin,
                                           .act = consumer_act,
                                           .context = consumer};

    consumer->queue = queue;
    consumer->group = group;
    consumer->focus = -1;
    caller_add(&consumer->caller, "queue-consumer", number, &options);
    caller_set_group(&consumer->caller, "%s", group->name);
}
